//! Why the server does not run, in its own words.

use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow, ensure};
use sfha_proto::replication::DriverProblem;

use super::server::Server;
use crate::system::read;

const TAIL_BYTES: u64 = 256 << 10;

/// An error that is logged before one of these lines has not ended the server. The log may be in English or French.
const MILESTONES: [&str; 6] = [
    "starting PostgreSQL",
    "ready to accept",
    "shutdown request",
    "démarrage de PostgreSQL",
    "prêt pour accepter",
    "demande d'arrêt",
];

/// These only end a connection.
const ROUTINE: [&str; 13] = [
    "the database system is",
    "terminating ",
    "primary server",
    "from WAL stream",
    "start WAL streaming",
    "authentication failed",
    "le système de base",
    "arrêt du processus",
    "arrêt des connexions",
    "serveur principal",
    "flux de WAL",
    "l'envoi des WAL",
    "authentification",
];

/// The last error that has ended a server, with its detail.
fn last_error(log: &str) -> Option<String> {
    let mut detail = None;
    for line in log.lines().rev().take_while(|line| !MILESTONES.iter().any(|it| line.contains(it))) {
        // Debian's prefix has USER@DATABASE in the lines of sessions.
        let ends_server =
            |at: &usize| !line[..*at].contains('@') && !ROUTINE.iter().any(|it| line.contains(it));
        if let Some(at) = line.find("PANIC:  ").or(line.find("FATAL:  ").filter(ends_server)) {
            let parts: Vec<&str> = [&line[at..]].into_iter().chain(detail).collect();
            return Some(parts.join(": ").replace("  ", " "));
        }
        detail = line.split_once("DETAIL:  ").or(line.split_once("DÉTAIL:  ")).map(|(_, text)| text);
    }
    None
}

fn tail(path: &Path) -> Result<String> {
    let (mut file, mut bytes) = (File::open(path)?, Vec::new());
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(TAIL_BYTES)))?;
    file.take(TAIL_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

impl Server<'_> {
    /// The value that the files give a setting. Fails if the server cannot read them.
    pub fn next_value(&self, name: &str) -> Result<String> {
        let ended = self.program("postgres").args(["-C", name, "-D"]).arg(&self.config).output()?;
        let said = String::from_utf8_lossy(&ended.stderr);
        let first = said.lines().next().unwrap_or_default();
        ensure!(ended.status.success(), "FATAL: {}", first.split_once(":  ").map_or(first, |(_, text)| text));
        Ok(String::from_utf8_lossy(&ended.stdout).trim().to_owned())
    }

    pub fn log_files(&self) -> impl Iterator<Item = PathBuf> {
        let collected = read(&self.data.join("current_logfiles")).unwrap_or_default();
        let collected =
            collected.lines().find_map(|line| Some(self.data.join(line.strip_prefix("stderr ")?)));
        let cluster = self.call.unit.replacen('@', "-", 1);
        let debian = Path::new("/var/log/postgresql").join(cluster).with_extension("log");
        [self.config.join("log"), debian].into_iter().chain(collected)
    }

    pub fn why_down(&self) -> anyhow::Error {
        if let Err(error) = self.next_value("port") {
            return error;
        }
        match self.log_files().find_map(|path| last_error(&tail(&path).ok()?)) {
            Some(line) => anyhow!(line),
            // The log may be on the same disk.
            None if self.is_short_of_space() => anyhow!(DriverProblem::NoSpace),
            None => anyhow!(DriverProblem::NotRunning),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_error_that_has_ended_the_last_run_is_its_cause() {
        let fatal = "[7] FATAL:  recovery aborted\n[7] DETAIL:  max_connections is low.\n";
        let noise = "[8] app@db FATAL:  no such role\n[9] FATAL:  could not connect to the primary server\n";
        for (log, cause) in [
            (
                "[1] FATAL:  WAL streaming requires more\n".to_owned(),
                Some("FATAL: WAL streaming requires more"),
            ),
            (
                format!("{fatal}{noise}[1] LOG:  shut down\n"),
                Some("FATAL: recovery aborted: max_connections is low."),
            ),
            (
                format!("[8] app@db PANIC:  no space\n[8] STATEMENT:  secret\n{noise}"),
                Some("PANIC: no space"),
            ),
            (
                "[1] LOG:  a reçu une demande d'arrêt rapide\n[9] FATAL:  arrêt du processus walreceiver\n"
                    .to_owned(),
                None,
            ),
            (format!("{fatal}[2] LOG:  starting PostgreSQL 15\n{noise}"), None),
        ] {
            assert_eq!(last_error(&log).as_deref(), cause, "{log}");
        }
    }
}

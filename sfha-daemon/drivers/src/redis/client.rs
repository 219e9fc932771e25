//! Commands to this node's server and to the primary.
//!
//! A password changes on one node after the other, and in the file before the server. So the driver notes the password that its
//! server last accepted, and asks the primary as the user of the replicas.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Error, Result, anyhow, ensure};
use sfha_proto::replication::DriverProblem;

use super::Server;
use super::info::Info;
use crate::system::{self, output_within, read};

pub const LOCAL: &str = "127.0.0.1";

const PRIMARY_TIMEOUT: Duration = Duration::from_secs(4);

/// In the errors of a server that runs, and does not let the driver in.
const REFUSALS: [&str; 5] = ["NOAUTH", "WRONGPASS", "AUTH failed", "NOPERM", "max number of clients"];

fn is_refusal(error: &Error) -> bool {
    REFUSALS.iter().any(|it| error.to_string().contains(it))
}

fn is_hung(error: &Error) -> bool {
    error.downcast_ref() == Some(&DriverProblem::Hung)
}

impl Server<'_> {
    /// In the unit's `RuntimeDirectory`, which ends with the server.
    fn password_note(&self) -> PathBuf {
        format!("/run/{}/sfha-password", self.name).into()
    }

    /// The server has the password of its file. Without this note, only that one is tried.
    pub(super) fn note_password(&self) {
        let _ = system::write(&self.password_note(), self.setting("requirepass", ""), 0o600);
    }

    /// The server's password, if the file has another one by now.
    pub(super) fn earlier_password(&self) -> Option<String> {
        let note = self.password_note();
        read(&note).ok().filter(|it| note.exists() && it != self.setting("requirepass", ""))
    }

    fn client(&self, host: &str, password: &str) -> Command {
        let mut client = Command::new("/usr/bin/redis-cli");
        client.env_clear().args(["-e", "-h", host, "-p", self.port()]);
        client.envs((!password.is_empty()).then_some(("REDISCLI_AUTH", password)));
        client
    }

    pub(super) fn ask(&self, host: &str, command: &[&str]) -> Result<String> {
        if host == LOCAL || host == self.call.address {
            return self.ask_own(host, command, "");
        }
        let ask = |client: &mut Command| output_within(client.args(command), "", PRIMARY_TIMEOUT);
        let answer = match ask(self.client(host, &self.call.password).args(["--user", &self.user()])) {
            // The primary has no ACL, or an older version has promoted it.
            Err(error) if is_refusal(&error) => ask(&mut self.client(host, self.setting("requirepass", ""))),
            answer => answer,
        };
        // A copy that reports a hang is restarted.
        answer.map_err(|error| if is_hung(&error) { anyhow!(DriverProblem::NotConnected) } else { error })
    }

    pub(super) fn ask_own(&self, host: &str, command: &[&str], input: &str) -> Result<String> {
        let ask =
            |password: &str| output_within(self.client(host, password).args(command), input, self.patience);
        match self.earlier_password().map(|password| ask(&password)) {
            Some(answer) if !answer.as_ref().is_err_and(is_refusal) => answer,
            _ => ask(self.setting("requirepass", "")).inspect(|_| self.note_password()),
        }
    }

    /// For a command that operators may have disabled: `None` then.
    pub(super) fn ask_if_enabled(&self, host: &str, command: &[&str]) -> Result<Option<String>> {
        match self.ask(host, command) {
            Err(error) if error.to_string().contains("unknown command") => Ok(None),
            answer => answer.map(Some),
        }
    }

    pub(super) fn info_of(&self, host: &str) -> Result<Info> {
        let info = Info(self.ask(host, &["INFO"])?);
        ensure!(!info.get("role").is_empty(), info.0.lines().next().unwrap_or_default().to_owned());
        Ok(info)
    }

    /// Asked at the address at which the other nodes reach it.
    pub(super) fn info(&self) -> Result<Info> {
        match self.info_of(&self.call.address) {
            Err(error) if !is_hung(&error) => Err(match self.info_of(LOCAL) {
                Ok(_) => anyhow!(DriverProblem::LocalOnly),
                Err(local) if is_refusal(&local) => system::refusal(self.promoted().exists()),
                Err(_) if error.to_string().contains("Connection refused") => {
                    anyhow!(DriverProblem::NotRunning)
                }
                Err(_) => error,
            }),
            answer => answer,
        }
    }
}

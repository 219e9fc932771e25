//! Why the server did not start. An error in its configuration is in the journal, any later one in its log.

use std::process::Command;

use anyhow::Result;

use super::Server;
use crate::system::{output, systemctl};

/// What the unit's last process has printed.
pub struct LastRun {
    pid: String,
    journal: String,
}

impl LastRun {
    /// Needs root. `None` unless the server has exited by itself.
    pub fn of(unit: &str) -> Result<Option<Self>> {
        let show = |property| systemctl(&["show", "-P", property, unit]);
        if show("Result")? != "exit-code" {
            return Ok(None);
        }
        let pid = show("ExecMainPID")?;
        let journal =
            output(Command::new("journalctl").args(["-qb", "-ocat", "-n20", &format!("_PID={pid}")]), "");
        Ok(Some(Self { pid, journal: journal.unwrap_or_default() }))
    }

    /// Without the line itself, or any other quotation: it may have a password.
    fn config_error(&self) -> Option<String> {
        let lines = self.journal.rsplit_once("FATAL CONFIG FILE ERROR")?.1.lines().skip(1);
        let unquoted =
            lines.filter(|line| !line.starts_with(">>>")).filter_map(|line| line.split(" '").next());
        Some(unquoted.collect::<Vec<_>>().join(": "))
    }
}

impl Server<'_> {
    pub(super) fn last_error(&self, run: &LastRun) -> Option<String> {
        run.config_error().or_else(|| {
            let log = output(Command::new("tail").arg("-n200").arg(self.file("logfile", "")), "")
                .unwrap_or_default();
            // `PID:ROLE TIME # TEXT`
            let mut lines = log.lines().chain(run.journal.lines()).rev();
            let (_, text) =
                lines.find_map(|line| line.strip_prefix(&run.pid)?.strip_prefix(':')?.split_once(" # "))?;
            Some(text.to_owned())
        })
    }
}

//! `starting`: every server starts as a replica, with a command line that lets it replay all of its log.

use std::path::PathBuf;

use anyhow::{Result, ensure};
use sfha_proto::replication::DriverProblem;

use super::STANDBY_SIGNAL;
use super::server::Server;
use super::settings::CLOSED;
use crate::plan::postgresql::Stage;
use crate::system;

/// Whatever a restore or an operator has left in the files: a copy replays the primary's log, no other, and all of it.
pub const FORCED: [(&str, &str); 10] = [
    ("hot_standby", "on"),
    ("primary_slot_name", ""),
    ("recovery_min_apply_delay", "0"),
    ("recovery_target", ""),
    ("recovery_target_lsn", ""),
    ("recovery_target_name", ""),
    ("recovery_target_time", ""),
    ("recovery_target_timeline", "latest"),
    ("recovery_target_xid", ""),
    ("restore_command", ""),
];

/// Has the output of [`Server::prepare_start`].
pub fn environment_file(unit: &str) -> PathBuf {
    format!("/run/sfha-{unit}.env").into()
}

/// Debian's command, with the options. `-W`: a replica may not open before it is promoted.
pub fn unit_settings() -> String {
    format!(
        "EnvironmentFile=-{}\nExecStart=\n\
         ExecStart=-/usr/bin/pg_ctlcluster --skip-systemctl-redirect -o ${{SFHA_OPTIONS}} %i start -- -W\n",
        environment_file("%n").display()
    )
}

impl Server<'_> {
    /// Has the server start read-only, and returns the unit's environment. Only a rebuilt copy follows a node: it needs that
    /// to become consistent.
    pub fn prepare_start(&self) -> Result<String> {
        let stage = self.stage()?;
        ensure!(stage != Some(Stage::Rewinding) && self.has_cluster(), DriverProblem::Incomplete);
        if stage.is_none() {
            // Delete a stage that does not apply before the standby signal is written, which would make it apply again.
            self.set_stage(None)?;
        }
        system::write(&self.data.join(STANDBY_SIGNAL), "", 0o600)?;
        if stage.is_none() {
            self.configure(CLOSED)?;
        }
        let mut options = Vec::from(FORCED.map(|(name, value)| format!("--{name}={value}")));
        // If the files cannot be read, the server says why.
        options.extend(self.options_for_limits().unwrap_or_default());
        Ok(format!("SFHA_OPTIONS={}\n", options.join(" ")))
    }

    /// A replica that accepts connections needs the limits of the last primary. So they only ever fall if that primary
    /// itself stays closed until its next promotion.
    fn options_for_limits(&self) -> Result<Vec<String>> {
        let (control, mut raised) = (self.control()?, Vec::new());
        for (name, needed) in control.limits() {
            if self.next_value(name)?.parse::<u64>()? < needed {
                raised.push(format!("--{name}={needed}"));
            }
        }
        let lowers = !raised.is_empty() && control.has_stopped_as_primary();
        Ok(if lowers { vec!["--hot_standby=off".to_owned()] } else { raised })
    }
}

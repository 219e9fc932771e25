//! Units that exist only while they run. None of these calls waits for its unit.

use std::os::fd::OwnedFd;

use zbus::{Fd, OwnedVariant, Variant};

use super::{DAEMON, Systemd, SystemdError};

impl Systemd {
    /// Starts a unit that does nothing, ordered after `units` and before the daemon.
    pub async fn order_before_daemon(&self, name: &str, units: Vec<String>) -> Result<(), SystemdError> {
        let settings = vec![
            ("Description", Variant::from("Lets sfha stop its services at shutdown")),
            ("Type", Variant::from("oneshot")),
            ("RemainAfterExit", Variant::from(true)),
            ("After", Variant::from(units)),
            ("Before", Variant::from(vec![DAEMON.to_owned()])),
        ];
        // If it waited for a unit whose start hangs, so would the next start of the daemon.
        match self.start_transient(name, "ignore-dependencies", vec!["/bin/true".to_owned()], settings).await
        {
            Err(error) if error.refusal().as_deref() != Some("org.freedesktop.systemd1.UnitExists") => {
                Err(error)
            }
            _ => Ok(()),
        }
    }

    /// Runs a command as the unit `name`, outside the daemon's sandbox.
    pub async fn spawn(&self, name: &str, command: Vec<String>) -> Result<(), SystemdError> {
        self.start_transient(name, "fail", command, Vec::new()).await
    }

    /// The same for a command that serves the daemon on its standard input, during a shutdown too.
    pub async fn spawn_helper(
        &self,
        name: &str,
        command: Vec<String>,
        input: OwnedFd,
    ) -> Result<(), SystemdError> {
        let settings = vec![
            ("StandardInputFileDescriptor", Variant::from(Fd::from(input))),
            ("StandardOutput", Variant::from("journal")),
            ("DefaultDependencies", Variant::from(false)),
            ("CollectMode", Variant::from("inactive-or-failed")),
            ("TimeoutStopUSec", Variant::from(1_000_000_u64)),
            ("LimitCORE", Variant::from(0_u64)),
        ];
        self.start_transient(name, "fail", command, settings).await
    }

    async fn start_transient(
        &self,
        name: &str,
        mode: &str,
        command: Vec<String>,
        mut settings: Vec<(&str, Variant<'_>)>,
    ) -> Result<(), SystemdError> {
        settings.push((
            "ExecStart",
            Variant::from(vec![(command.first().cloned().unwrap_or_default(), command, false)]),
        ));
        let start = async {
            let mut properties = Vec::new();
            for (key, value) in settings {
                properties.push((key.to_owned(), OwnedVariant::try_from(value)?));
            }
            let manager = self.manager().await?;
            manager.start_transient_unit(name.to_owned(), mode.to_owned(), properties, Vec::new()).await
        };
        self.call("start", name, start).await.map(drop)
    }
}

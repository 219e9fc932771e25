//! What systemd knows about how a unit has stopped, and the order of stops at shutdown.

use std::collections::BTreeSet;
use std::time::Duration;

use sfha_drivers::volume::DOCKER_STOPPED;
use zbus::proxy::CacheProperties;
use zbus_systemd::systemd1::UnitProxy;

use super::properties::path_of;
use super::{DAEMON, SERVICE, Systemd, SystemdError};

/// `ActiveState` of a unit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Activity {
    /// It runs, or reloads.
    Active,
    /// `ExecStop=` or `ExecStopPost=` is running.
    InStopCommand,
    /// Starting, or stopping otherwise.
    Changing,
    #[default]
    /// It has stopped, or never ran.
    Inactive,
    /// It has stopped with an error.
    Failed,
}

/// How a process has ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum End {
    /// It runs or has not run. For commands, systemd also forgets the end when it reloads.
    #[default]
    Unknown,
    /// With this exit status.
    Exited(i32),
    /// By a signal.
    Killed,
}

impl End {
    /// From `si_code` and `si_status` (waitid(2)).
    fn new(code: i32, status: i32) -> Self {
        match code {
            0 => Self::Unknown,
            nix::libc::CLD_EXITED => Self::Exited(status),
            _ => Self::Killed,
        }
    }
}

/// A line of `ExecStop=` or `ExecStopPost=`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StopCommand {
    /// The program and its arguments.
    pub arguments: Vec<String>,
    /// It has the prefix `-`.
    pub may_fail: bool,
    /// How it ended in the last run of the unit.
    pub end: End,
}

/// The current or last run of a unit. Only services have more than a state and processes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Snapshot {
    /// Its state.
    pub activity: Activity,
    /// Its main process, and those in its control group.
    pub processes: Vec<u32>,
    /// Its last start has succeeded.
    pub was_active: bool,
    /// `Type=oneshot`.
    pub is_oneshot: bool,
    /// `RemainAfterExit=yes`.
    pub remains_after_exit: bool,
    /// How its main process has ended.
    pub main_end: End,
    /// `ExecStop=`.
    pub stop: Vec<StopCommand>,
    /// `ExecStopPost=`.
    pub stop_post: Vec<StopCommand>,
}

impl Snapshot {
    /// It is stopped, and none of its processes is left. With `KillMode=process`, some outlive the unit.
    #[must_use]
    pub fn is_down(&self) -> bool {
        matches!(self.activity, Activity::Inactive | Activity::Failed) && self.processes.is_empty()
    }
}

impl Systemd {
    async fn unit_proxy(&self, unit: &str) -> zbus::Result<UnitProxy<'static>> {
        let manager = self.manager().await?;

        UnitProxy::builder(manager.inner().connection())
            .path(path_of(unit))
            .cache_properties(CacheProperties::No)
            .build()
            .await
    }

    /// Reads the state first: if the unit has stopped, the rest no longer changes.
    pub async fn snapshot(&self, unit: &str) -> Result<Snapshot, SystemdError> {
        let read = async {
            let it = self.properties(unit).await?;
            let activity = match it.active_state.as_str() {
                "active" | "reloading" | "refreshing" => Activity::Active,
                "inactive" => Activity::Inactive,
                "failed" => Activity::Failed,
                _ if matches!(it.sub_state.as_str(), "stop" | "stop-post") => Activity::InStopCommand,
                _ => Activity::Changing,
            };
            if !unit.ends_with(SERVICE) {
                return Ok(Snapshot { activity, ..Snapshot::default() });
            }
            let commands = |lines: Vec<_>| {
                let command = |(_, arguments, may_fail, _, _, _, _, _, code, status)| StopCommand {
                    arguments,
                    may_fail,
                    end: End::new(code, status),
                };
                // The command that sfha adds to Docker's unit stops nothing.
                let is_own = |it: &StopCommand| it.arguments.iter().any(|it| it.contains(DOCKER_STOPPED));
                lines.into_iter().map(command).filter(|it| !is_own(it)).collect()
            };
            let active_at = it.active_enter_timestamp_monotonic;
            Ok(Snapshot {
                activity,
                processes: Vec::new(),
                was_active: active_at > 0 && active_at >= it.inactive_exit_timestamp_monotonic,
                is_oneshot: it.service_type == "oneshot",
                remains_after_exit: it.remain_after_exit,
                main_end: End::new(it.exec_main_code, it.exec_main_status),
                stop: commands(it.exec_stop),
                stop_post: commands(it.exec_stop_post),
            })
        };
        let snapshot = self.call("inspect", unit, read).await?;
        Ok(Snapshot { processes: self.processes(unit).await?, ..snapshot })
    }

    async fn processes(&self, unit: &str) -> Result<Vec<u32>, SystemdError> {
        let processes = async { self.manager().await?.get_unit_processes(unit.to_owned()).await };
        match self.call("inspect", unit, processes).await {
            Ok(processes) => Ok(processes.into_iter().map(|(_, pid, _)| pid).collect()),
            Err(error) if error.refusal().as_deref() == Some("org.freedesktop.systemd1.NoSuchUnit") => {
                Ok(Vec::new())
            }
            Err(error) => Err(error),
        }
    }

    /// Keeps a unit loaded, or no longer: systemd forgets an inactive unit, and with it how it has ended.
    pub async fn pin(&self, unit: &str, pinned: bool) -> Result<(), SystemdError> {
        let pin = async {
            let manager = self.manager().await?;
            match pinned {
                true => manager.ref_unit(unit.to_owned()).await,
                false => manager.unref_unit(unit.to_owned()).await,
            }
        };
        self.call("pin", unit, pin).await
    }

    /// As `systemctl reset-failed`.
    pub async fn reset_failed(&self, unit: &str) -> Result<(), SystemdError> {
        let reset = async { self.manager().await?.reset_failed_unit(unit.to_owned()).await };
        self.call("reset", unit, reset).await
    }

    /// Whether a stop job for this unit would wait for the daemon to end: at shutdown, or if systemd has jobs for both.
    pub async fn is_queued_with_daemon(&self, unit: &str) -> Result<bool, SystemdError> {
        let read = async {
            if self.unit_proxy(DAEMON).await?.job().await?.0 == 0 {
                return Ok(false);
            }
            Ok(self.manager().await?.system_state().await? == "stopping"
                || self.unit_proxy(unit).await?.job().await?.0 != 0)
        };
        self.call("inspect", unit, read).await
    }

    /// As [`Self::stop_within`], but the job does not wait for any other.
    pub async fn stop_out_of_order(&self, unit: &str, limit: Duration) -> Result<(), SystemdError> {
        self.job_in_mode("stop", unit, "ignore-dependencies", limit).await
    }

    /// The daemon's unit, and all that are ordered after it.
    pub async fn daemon_and_later_units(&self) -> Result<BTreeSet<String>, SystemdError> {
        let read = async {
            let (mut all, mut queue) = (BTreeSet::new(), vec![DAEMON.to_owned()]);
            while let Some(unit) = queue.pop() {
                if all.insert(unit.clone()) {
                    queue.extend(self.unit_proxy(&unit).await?.before().await?);
                }
            }
            Ok(all)
        };
        self.call("inspect", DAEMON, read).await
    }

    /// `After=` of a unit.
    pub async fn earlier_units(&self, unit: &str) -> Result<Vec<String>, SystemdError> {
        self.call("inspect", unit, async { self.unit_proxy(unit).await?.after().await }).await
    }

    /// `Before=` of a unit, which has all that name it in their `After=`.
    pub async fn later_units(&self, unit: &str) -> Result<Vec<String>, SystemdError> {
        self.call("inspect", unit, async { self.unit_proxy(unit).await?.before().await }).await
    }

    /// The units that start this one along with them.
    pub async fn wanted_by(&self, unit: &str) -> Result<Vec<String>, SystemdError> {
        let read = async {
            let proxy = self.unit_proxy(unit).await?;
            Ok([proxy.wanted_by().await?, proxy.required_by().await?].concat())
        };
        self.call("inspect", unit, read).await
    }

    /// The active and starting units whose names match a pattern.
    pub async fn running_units(&self, pattern: &str) -> Result<Vec<String>, SystemdError> {
        let list = async {
            let states = vec!["active".to_owned(), "activating".to_owned()];
            let units =
                self.manager().await?.list_units_by_patterns(states, vec![pattern.to_owned()]).await?;
            Ok(units.into_iter().map(|unit| unit.0).collect())
        };
        self.call("list", pattern, list).await
    }
}

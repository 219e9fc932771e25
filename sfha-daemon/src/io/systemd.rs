//! Controls systemd units over D-Bus, never through `systemctl`.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, OnceCell};
use tokio::time::Instant;
use zbus::DBusError as _;
use zbus::proxy::CacheProperties;
use zbus_systemd::systemd1::{ManagerProxy, ServiceProxy, UnitProxy};

mod jobs;
mod listing;
mod parts;
mod properties;
mod stopping;
mod transient;
mod turns;
pub mod watch;

use jobs::Jobs;
pub use listing::Listed;
pub use parts::Part;
pub use stopping::{Activity, End, Snapshot, StopCommand};
use turns::{Turn, unless_silent};

/// The unit of this daemon.
pub const DAEMON: &str = "sfha.service";

/// Corosync's unit.
pub const COROSYNC: &str = "corosync.service";

/// The unit of the userspace WireGuard device.
pub const WG_DEVICE: &str = "sfha-wg.service";

/// The unit of the program that ends services whose leases are over.
pub const GUARD: &str = "sfha-guard.service";

/// The unit that moves the resources away before Corosync stops.
pub const HANDOVER: &str = "sfha-handover.service";

/// Writes the cluster's names to `/etc/hosts`.
pub const HOSTS: &str = "sfha-hosts.service";

/// Suffix of service units.
const SERVICE: &str = ".service";

/// Default time limit for a job.
const JOB_TIMEOUT: Duration = Duration::from_secs(20);

/// A call that starts no job fails when systemd has been silent for so long.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);

const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// An error of a systemd operation.
#[derive(Debug, thiserror::Error)]
pub enum SystemdError {
    /// The bus is unreachable, or systemd returned an error.
    #[error("systemd over D-Bus: {action} {unit}")]
    Bus {
        /// The operation.
        action: &'static str,
        /// The unit.
        unit: String,
        /// The cause.
        #[source]
        source: zbus::Error,
    },
    /// The job ended with a result other than `done` (org.freedesktop.systemd1(5), JobRemoved).
    #[error("{action} {unit}: job {result}")]
    Job {
        /// The operation.
        action: &'static str,
        /// The unit.
        unit: String,
        /// `failed`, `timeout`, `dependency`, `canceled`, …
        result: String,
    },
    /// systemd answers no call.
    #[error("{action} {unit}: systemd does not answer")]
    Silent {
        /// The operation.
        action: &'static str,
        /// The unit.
        unit: String,
    },
    /// The time limit of a job passed.
    #[error("{action} {unit}: not done in {} s", limit.as_secs_f32())]
    Deadline {
        /// The operation.
        action: &'static str,
        /// The unit.
        unit: String,
        /// The time limit.
        limit: Duration,
    },
}

impl SystemdError {
    /// Name of the D-Bus error that systemd returned, e.g. `org.freedesktop.systemd1.NoSuchUnit`.
    #[must_use]
    pub fn refusal(&self) -> Option<String> {
        match self {
            Self::Bus { source: zbus::Error::MethodError(name, _, _), .. } => Some(name.to_string()),
            Self::Bus { source: zbus::Error::FDO(error), .. } => Some(error.name().to_string()),
            Self::Bus { .. } | Self::Job { .. } | Self::Silent { .. } | Self::Deadline { .. } => None,
        }
    }
}

/// Repeats a call that the bus has refused, that systemd has dropped while it re-executed itself, or that found it busy.
pub async fn until_answered<T, F: Future<Output = Result<T, SystemdError>>>(
    call: impl Fn() -> F,
) -> Result<T, SystemdError> {
    let mut deadline = None;
    loop {
        let outcome = call().await;
        let refusal = outcome.as_ref().err().and_then(SystemdError::refusal).unwrap_or_default();
        let may_pass = matches!(outcome, Err(SystemdError::Silent { .. }))
            || matches!(
                refusal.strip_prefix("org.freedesktop.DBus.Error."),
                Some("LimitsExceeded" | "NoMemory" | "NoReply" | "ServiceUnknown" | "NameHasNoOwner")
            );
        if !may_pass || Instant::now() >= *deadline.get_or_insert(Instant::now() + JOB_TIMEOUT) {
            return outcome;
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

/// State of a unit (org.freedesktop.systemd1(5), Unit objects).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unit {
    /// `loaded`, `not-found`, `masked`, `bad-setting`, `error`, …
    pub load: String,
    /// `active`, `reloading`, `inactive`, `failed`, `activating`, `deactivating`, …
    pub active: String,
    /// It is inactive after it has done its work (`Type=oneshot` without `RemainAfterExit=yes`).
    pub is_done: bool,
}

/// A run of a service unit, from a start to its end.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Run {
    /// Invocation id.
    id: Vec<u8>,
    /// How often systemd has restarted the unit by itself (`Restart=`) up to this run.
    restarts: u32,
    /// It has ended, and systemd is about to restart the unit.
    awaits_restart: bool,
}

/// A client of systemd. Connects on first use, and again after the connection was closed.
#[derive(Debug, Clone, Default)]
pub struct Systemd {
    bus: Arc<Mutex<Option<Bus>>>,
    /// systemd's own control group.
    root_group: Arc<OnceCell<String>>,
}

#[derive(Debug, Clone)]
struct Bus {
    manager: ManagerProxy<'static>,
    jobs: Arc<Jobs>,
}

impl Systemd {
    async fn bus(&self) -> zbus::Result<Bus> {
        let mut slot = self.bus.lock().await;
        if let Some(bus) = slot.as_ref().filter(|bus| !bus.manager.inner().connection().is_closed()) {
            return Ok(bus.clone());
        }
        let connection = zbus::Connection::system().await?;
        let manager =
            ManagerProxy::builder(&connection).cache_properties(CacheProperties::No).build().await?;
        // systemd emits JobRemoved only to subscribers.
        manager.subscribe().await?;
        let jobs = Jobs::listen(&manager).await?;
        let bus = Bus { manager, jobs };
        *slot = Some(bus.clone());
        Ok(bus)
    }

    async fn manager(&self) -> zbus::Result<ManagerProxy<'static>> {
        Ok(self.bus().await?.manager)
    }

    /// Starts a unit and waits for its job.
    pub async fn start(&self, unit: &str) -> Result<(), SystemdError> {
        self.start_within(unit, JOB_TIMEOUT).await
    }

    /// As [`Self::start`], with a time limit. The job continues after that.
    pub async fn start_within(&self, unit: &str, limit: Duration) -> Result<(), SystemdError> {
        let turn = self.turn("start", unit, limit).await?;
        let deadline = Instant::now() + limit;
        // systemd does not start a unit that hit its start limit until this reset. The call fails for a unit that is
        // not loaded, which has nothing to reset.
        let reset = async {
            if let Ok(manager) = self.manager().await {
                let _ = manager.reset_failed_unit(unit.to_owned()).await;
            }
        };
        let _ = tokio::time::timeout_at(deadline, reset).await;
        self.job_in_turn("start", unit, "replace", deadline.saturating_duration_since(Instant::now()), turn)
            .await
    }

    /// As [`Self::start`], but fails instead of cancelling a stop.
    pub async fn start_beside_jobs(&self, unit: &str) -> Result<(), SystemdError> {
        self.job_in_mode("start", unit, "fail", JOB_TIMEOUT).await
    }

    /// Stops a unit and waits for its job.
    pub async fn stop(&self, unit: &str) -> Result<(), SystemdError> {
        self.job("stop", unit, JOB_TIMEOUT).await
    }

    /// As [`Self::stop`], with a time limit. The job continues after that.
    pub async fn stop_within(&self, unit: &str, limit: Duration) -> Result<(), SystemdError> {
        self.job("stop", unit, limit).await
    }

    /// Restarts a unit and waits for its job.
    pub async fn restart(&self, unit: &str) -> Result<(), SystemdError> {
        self.restart_within(unit, JOB_TIMEOUT).await
    }

    /// # Errors
    /// As [`Self::restart`].
    pub async fn restart_within(&self, unit: &str, limit: Duration) -> Result<(), SystemdError> {
        self.job("restart", unit, limit).await
    }

    async fn job(&self, action: &'static str, unit: &str, limit: Duration) -> Result<(), SystemdError> {
        self.job_in_mode(action, unit, "replace", limit).await
    }

    async fn job_in_mode(
        &self,
        action: &'static str,
        unit: &str,
        mode: &str,
        limit: Duration,
    ) -> Result<(), SystemdError> {
        self.job_in_turn(action, unit, mode, limit, self.turn(action, unit, limit).await?).await
    }

    /// The turn ends once systemd has the job, so a slow unit delays no other.
    async fn job_in_turn(
        &self,
        action: &'static str,
        unit: &str,
        mode: &str,
        limit: Duration,
        turn: Turn,
    ) -> Result<(), SystemdError> {
        let bus_error = |source| SystemdError::Bus { action, unit: unit.to_owned(), source };
        let work = async {
            let Bus { manager, jobs } = self.bus().await.map_err(bus_error)?;
            let (name, mode) = (unit.to_owned(), mode.to_owned());
            let job = match action {
                "stop" => manager.stop_unit(name, mode).await,
                "restart" => manager.restart_unit(name, mode).await,
                _ => manager.start_unit(name, mode).await,
            };
            turn.end();
            let job = job.map_err(bus_error)?;
            let result = jobs.result_of(&job).await.ok_or_else(|| {
                bus_error(zbus::Error::Failure("the connection ended before the job did".to_owned()))
            })?;
            match result.as_str() {
                "done" | "skipped" => Ok(()),
                _ => Err(SystemdError::Job { action, unit: unit.to_owned(), result }),
            }
        };
        tokio::time::timeout(limit, work)
            .await
            .unwrap_or_else(|_| Err(SystemdError::Deadline { action, unit: unit.to_owned(), limit }))
    }

    /// Runs a oneshot unit to its end and returns the exit status of its program.
    pub async fn run(&self, unit: &str, limit: Duration) -> Result<i32, SystemdError> {
        let failed = match self.start_within(unit, limit).await {
            Ok(()) => return Ok(0),
            Err(error) => error,
        };
        if !matches!(&failed, SystemdError::Job { result, .. } if result == "failed") {
            return Err(failed);
        }
        let read = async {
            let manager = self.manager().await?;
            let path = manager.load_unit(unit.to_owned()).await?;
            let service = service(&manager, path.as_str()).await?;
            let end = (service.exec_main_code().await?, service.exec_main_status().await?);
            // The unit would be listed among the failed units from now on.
            manager.reset_failed_unit(unit.to_owned()).await?;
            Ok(end)
        };
        match self.call("inspect", unit, read).await? {
            (nix::libc::CLD_EXITED, status @ 1..) => Ok(status),
            _ => Err(failed),
        }
    }

    /// Makes unit files from another folder known until the next boot.
    pub async fn link(&self, paths: Vec<String>) -> Result<(), SystemdError> {
        let unit = paths.first().cloned().unwrap_or_default();
        let link = async {
            let manager = self.manager().await?;
            manager.link_unit_files(paths, true, true).await?;
            manager.reload().await
        };
        self.call("link", &unit, link).await
    }

    /// Undoes [`Self::link`], by the names of the units.
    pub async fn unlink(&self, units: Vec<String>) -> Result<(), SystemdError> {
        let unit = units.first().cloned().unwrap_or_default();
        let unlink = async {
            let manager = self.manager().await?;
            manager.disable_unit_files(units, true).await?;
            manager.reload().await
        };
        self.call("unlink", &unit, unlink).await
    }

    /// Sends SIGKILL to all processes of a unit. Succeeds if it has none.
    pub async fn kill(&self, unit: &str) -> Result<(), SystemdError> {
        let kill = async {
            self.manager().await?.kill_unit(unit.to_owned(), "all".to_owned(), nix::libc::SIGKILL).await
        };
        match self.call("kill", unit, kill).await {
            Err(error) if error.refusal().as_deref() == Some("org.freedesktop.systemd1.NoSuchUnit") => Ok(()),
            Err(error) if error.refusal().as_deref() == Some("org.freedesktop.systemd1.NoSuchProcess") => {
                Ok(())
            }
            outcome => outcome,
        }
    }

    /// Removes what systemd has stored for a unit that is stopped: for a timer, when it last ran.
    pub async fn clean_state(&self, unit: &str) -> Result<(), SystemdError> {
        let clean =
            async { self.manager().await?.clean_unit(unit.to_owned(), vec!["state".to_owned()]).await };
        self.call("clean", unit, clean).await
    }

    /// The units that a timer, socket or path unit starts. They run on when it stops.
    pub async fn triggered(&self, unit: &str) -> Result<Vec<String>, SystemdError> {
        if ![".timer", ".socket", ".path"].iter().any(|suffix| unit.ends_with(suffix)) {
            return Ok(Vec::new());
        }
        let read = async {
            let manager = self.manager().await?;
            let path = manager.load_unit(unit.to_owned()).await?;
            let proxy = UnitProxy::builder(manager.inner().connection())
                .path(path)
                .cache_properties(CacheProperties::No)
                .build()
                .await?;
            proxy.triggers().await
        };
        self.call("inspect", unit, read).await
    }

    /// Disables a unit at boot. Succeeds if the unit is not installed. Returns whether a link was removed; systemd does
    /// not sync that removal to disk.
    pub async fn disable(&self, unit: &str) -> Result<bool, SystemdError> {
        let bus = |source| SystemdError::Bus { action: "disable", unit: unit.to_owned(), source };
        let manager = self.manager().await.map_err(bus)?;
        let changes = manager.disable_unit_files(vec![unit.to_owned()], false).await.map_err(bus)?;
        if changes.is_empty() { Ok(false) } else { manager.reload().await.map(|()| true).map_err(bus) }
    }

    /// The unit file's state: `enabled`, `disabled`, `static`, `masked`, …; `None` if the unit is not installed.
    pub async fn file_state(&self, unit: &str) -> Result<Option<String>, SystemdError> {
        let state = async { self.manager().await?.get_unit_file_state(unit.to_owned()).await };
        match self.call("inspect", unit, state).await {
            Ok(state) => Ok(Some(state)),
            Err(error) if error.refusal().as_deref() == Some("org.freedesktop.DBus.Error.FileNotFound") => {
                Ok(None)
            }
            Err(error) if error.refusal().as_deref() == Some("org.freedesktop.systemd1.NoSuchUnit") => {
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    /// `active`, `inactive`, `failed`, `activating`, …
    pub async fn active_state(&self, unit: &str) -> Result<String, SystemdError> {
        Ok(self.unit(unit).await?.active)
    }

    /// The unit's current state.
    pub async fn unit(&self, unit: &str) -> Result<Unit, SystemdError> {
        Ok(self.unit_with_path(unit).await?.1)
    }

    /// The unit's state and its object path, which is the same for all aliases of a unit.
    async fn unit_with_path(&self, unit: &str) -> Result<(String, Unit), SystemdError> {
        let read = async {
            let manager = self.manager().await?;
            let path = manager.load_unit(unit.to_owned()).await?;
            let proxy = UnitProxy::builder(manager.inner().connection())
                .path(path.clone())
                // Each value is read once; a cache could only be stale.
                .cache_properties(CacheProperties::No)
                .build()
                .await?;
            let (load, active) = (proxy.load_state().await?, proxy.active_state().await?);
            let mut is_done = false;
            if active == "inactive" && load == "loaded" && unit.ends_with(SERVICE) {
                let service = service(&manager, path.as_str()).await?;
                is_done = service.type_property().await? == "oneshot" && !service.remain_after_exit().await?;
            }
            Ok((path.to_string(), Unit { load, active, is_done }))
        };
        self.call("inspect", unit, read).await
    }

    /// Whether a oneshot unit has started since the monotonic `time`, and has ended successfully.
    ///
    /// # Errors
    /// systemd does not answer.
    pub async fn has_run_since(&self, unit: &str, time: Duration) -> Result<bool, SystemdError> {
        let (path, state) = self.unit_with_path(unit).await?;
        let started = async {
            service(&self.manager().await?, &path).await?.exec_main_start_timestamp_monotonic().await
        };
        Ok(state.is_done && Duration::from_micros(self.call("inspect", unit, started).await?) >= time)
    }

    /// The current or last run of a service unit.
    async fn last_run(&self, unit: &str, path: &str) -> Result<Run, SystemdError> {
        let read = async {
            let manager = self.manager().await?;
            let proxy = UnitProxy::builder(manager.inner().connection())
                .path(path)
                .cache_properties(CacheProperties::No)
                .build()
                .await?;
            // In this order: if a new run starts and ends in between, its end has a signal of its own.
            let id = proxy.invocation_id().await?;
            let awaits_restart = proxy.sub_state().await?.starts_with("auto-restart");
            let restarts = service(&manager, path).await?.n_restarts().await?;
            Ok(Run { id, restarts, awaits_restart })
        };
        self.call("inspect", unit, read).await
    }

    async fn turn(&self, action: &'static str, unit: &str, limit: Duration) -> Result<Turn, SystemdError> {
        let turn = unless_silent(limit, Turn::take(self)).await;
        turn.ok_or_else(|| SystemdError::Deadline { action, unit: unit.to_owned(), limit })
    }

    /// For calls that start no job.
    async fn call<T>(
        &self,
        action: &'static str,
        unit: &str,
        work: impl Future<Output = zbus::Result<T>>,
    ) -> Result<T, SystemdError> {
        let in_turn = async {
            let turn = Turn::take(self).await;
            let answer = work.await;
            turn.end();
            answer.map_err(|source| SystemdError::Bus { action, unit: unit.to_owned(), source })
        };
        let answer = unless_silent(CALL_TIMEOUT, Box::pin(in_turn)).await;
        answer.unwrap_or_else(|| Err(SystemdError::Silent { action, unit: unit.to_owned() }))
    }
}

/// The properties that only service units have.
async fn service<'a>(manager: &ManagerProxy<'static>, path: &'a str) -> zbus::Result<ServiceProxy<'a>> {
    ServiceProxy::builder(manager.inner().connection())
        .path(path)
        .cache_properties(CacheProperties::No)
        .build()
        .await
}

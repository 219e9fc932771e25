//! Runs the health checks of this node: one task each, one probe at a time, each with a deadline. A target that hangs
//! delays no other check.

use std::collections::BTreeMap;
use std::time::Duration;

use sfha_carriers::resolver;
use sfha_core::agreement::ledger::CheckVerdict;
use sfha_core::config::resources::{HealthCheck, Probe};
use sfha_core::health::{Judge, seed};
use sfha_core::{Event, NodeId, Time};
use sfha_proto::status::CheckError;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, info, warn};

use crate::actuators::ocf;
use crate::error::describe;
use crate::io::systemd::Systemd;

pub(crate) mod http;
pub(crate) mod program;

use http::Http;

/// A check to run on this node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Wanted {
    /// The check.
    pub check: HealthCheck,
    /// Number of starts of its service. Each start resets the check and begins its grace period.
    pub starts: u64,
}

/// Sets which checks run.
#[derive(Debug)]
pub struct Probes {
    wanted: watch::Sender<BTreeMap<String, Wanted>>,
    maintenance: watch::Sender<bool>,
}

impl Probes {
    /// Starts the task that runs the checks. All end when this is dropped.
    pub fn start(me: NodeId, systemd: Systemd, events: mpsc::UnboundedSender<Event>) -> Self {
        let (wanted, receiver) = watch::channel(BTreeMap::new());
        let (maintenance, maintenance_rx) = watch::channel(false);
        let runner = Runner { me, systemd, events, maintenance: maintenance_rx };
        tokio::spawn(runner.follow(receiver));
        Self { wanted, maintenance }
    }

    /// Sets the checks to run. Those that have not changed go on.
    pub fn set(&self, wanted: BTreeMap<String, Wanted>) {
        self.wanted.send_if_modified(|old| {
            let changed = *old != wanted;
            *old = wanted;
            changed
        });
    }

    /// During maintenance a failed check restarts no unit.
    pub fn set_maintenance(&self, on: bool) {
        self.maintenance.send_if_modified(|old| std::mem::replace(old, on) != on);
    }
}

#[derive(Clone)]
struct Runner {
    me: NodeId,
    systemd: Systemd,
    events: mpsc::UnboundedSender<Event>,
    maintenance: watch::Receiver<bool>,
}

/// A check with its task.
struct Running {
    wanted: Wanted,
    _task: AbortOnDropHandle<()>,
}

impl Runner {
    async fn follow(self, mut wanted: watch::Receiver<BTreeMap<String, Wanted>>) {
        let mut running: BTreeMap<String, Running> = BTreeMap::new();
        while wanted.changed().await.is_ok() {
            let now = wanted.borrow_and_update().clone();
            running.retain(|name, running| now.get(name) == Some(&running.wanted));
            for (name, wanted) in now {
                running.entry(name.clone()).or_insert_with(|| {
                    let task = tokio::spawn(self.clone().run(name, wanted.check.clone()));
                    Running { wanted, _task: AbortOnDropHandle::new(task) }
                });
            }
        }
    }

    /// Runs one check until aborted.
    async fn run(self, name: String, check: HealthCheck) {
        let started = Instant::now();
        let now = || Time::from_micros(u64::try_from(started.elapsed().as_micros()).unwrap_or(u64::MAX));
        let limit = Duration::from_millis(check.timeout_ms.max(1));
        let mut judge = Judge::new(&check, seed(self.me, &name), now());
        let mut target = Target::new(&check.probe, &self.systemd);
        loop {
            tokio::time::sleep_until(started + Duration::from_micros(judge.due().as_micros())).await;
            judge.ask(now());
            let outcome = match tokio::time::timeout(limit, target.probe()).await {
                Ok(outcome) => outcome,
                Err(_) => Err(CheckError::TimedOut),
            };
            let outcome = outcome.map_err(|error| error.to_string());
            if let Err(code) = &outcome {
                debug!(check = name, code, "probe failed");
            }
            let before = judge.verdict().healthy;
            if judge.answer(outcome, now()) {
                let verdict = judge.verdict().clone();
                if verdict.healthy != before {
                    info!(check = name, healthy = verdict.healthy, error = verdict.error, "health");
                }
                let CheckVerdict { healthy, error } = verdict;
                // Fails once the event loop has ended.
                let _ = self.events.send(Event::CheckChanged { name: name.clone(), healthy, error });
            }
            if before != Some(false) && judge.verdict().healthy == Some(false) {
                self.restart_unit(&name, &check).await;
            }
        }
    }

    /// Restarts the unit named by a check of a node, once each time the check becomes unhealthy.
    async fn restart_unit(&self, name: &str, check: &HealthCheck) {
        let Some(unit) = check.restart_unit.as_deref().filter(|_| check.service.is_none()) else { return };
        if *self.maintenance.borrow() {
            info!(check = name, unit, "not restarted: maintenance");
            return;
        }
        info!(check = name, unit, "restarting");
        if let Err(error) = self.systemd.restart(unit).await {
            warn!(check = name, unit, error = describe(&error), "not restarted");
        }
    }
}

/// Probes once, as a check does.
pub(crate) async fn once(probe: &Probe, limit: Duration) -> Result<(), CheckError> {
    let mut target = Target::new(probe, &Systemd::default());
    tokio::time::timeout(limit, target.probe()).await.unwrap_or(Err(CheckError::TimedOut))
}

/// The target of a check, with what is kept between two probes.
enum Target {
    Http(Http),
    Tcp { target: String },
    Systemd { unit: String, systemd: Systemd },
    Program { command: Vec<String>, user: Option<String> },
    Ocf { unit: String, systemd: Systemd },
}

impl Target {
    fn new(probe: &Probe, systemd: &Systemd) -> Self {
        match probe {
            Probe::Http { url, status, body, ca_file } => {
                Self::Http(Http::new(url.clone(), *status, body.clone(), ca_file.clone()))
            }
            Probe::Tcp { target } => Self::Tcp { target: target.clone() },
            Probe::Systemd { unit } => Self::Systemd { unit: unit.clone(), systemd: systemd.clone() },
            Probe::Program { command, user } => {
                Self::Program { command: command.clone(), user: user.clone() }
            }
            Probe::Ocf { unit } => Self::Ocf { unit: unit.clone(), systemd: systemd.clone() },
        }
    }

    /// Probes once, until done or dropped. The caller sets the deadline.
    async fn probe(&mut self) -> Result<(), CheckError> {
        match self {
            Self::Http(http) => http.probe().await,
            Self::Tcp { target } => connect(target).await,
            Self::Systemd { unit, systemd } => match systemd.active_state(unit).await {
                Ok(state) if state == "active" => Ok(()),
                Ok(state) => Err(CheckError::Other(format!("unit-{state}"))),
                Err(error) => {
                    debug!(unit, error = describe(&error), "cannot query systemd");
                    Err(CheckError::Systemd)
                }
            },
            Self::Program { command, user } => program::run(command, user.as_deref()).await,
            Self::Ocf { unit, systemd } => ocf::monitor(systemd, unit).await,
        }
    }
}

/// Succeeds if any address of the target accepts a TCP connection.
async fn connect(target: &str) -> Result<(), CheckError> {
    let (host, port) = target.rsplit_once(':').ok_or(CheckError::Target)?;
    let port: u16 = port.parse().map_err(|_| CheckError::Target)?;
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let mut code = CheckError::Name;
    for address in resolver::lookup(host, port).await.map_err(|_| CheckError::Name)? {
        match tokio::net::TcpStream::connect(address).await {
            Ok(_) => return Ok(()),
            Err(error) => code = refusal(&error),
        }
    }
    Err(code)
}

/// The code of a failed connection.
fn refusal(error: &std::io::Error) -> CheckError {
    match error.kind() {
        std::io::ErrorKind::ConnectionRefused => CheckError::Refused,
        std::io::ErrorKind::TimedOut => CheckError::TimedOut,
        _ => CheckError::Unreachable,
    }
}

#[cfg(test)]
mod tests;

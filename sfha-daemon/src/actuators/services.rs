//! Starts and stops the services of this node: one task each, so that a slow one delays no other.
//!
//! ```text
//!  core ──StartService, StopService, RestartService──▶ task of that service ──jobs──▶ systemd
//!  core ◀──────────ActionFinished────────────────────────────┘
//! ```
//!
//! Requests for one service are carried out one after the other. A newer request cancels a start or restart at once,
//! waiting or in progress; a stop or a probe is never cancelled.
//!
//! A service is on a list ([`Kept`]) from before its start until it has stopped for certain. If the daemon dies,
//! `sfhad release` and the next daemon stop what is on the list. What counts as stopped is decided in `proof`.
//!
//! For the same time it has a lease ([`Leases`]), as far as `sfha-guard` can end it.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use sfha_core::config::resources::Service;
use sfha_core::config::{ServiceKind, is_probed};
use sfha_core::driver::{Context, Step};
use sfha_core::state::sharing::Files;
use sfha_core::{ActionId, ClusterState, Event};
use sfha_proto::status::ResourceProblem;
use tokio::sync::{mpsc, watch};
use tokio::task::AbortHandle;
use tracing::{info, warn};

use crate::actuators::compose::Project;
use crate::actuators::driver::Driver;
use crate::actuators::{dockerd, ocf};
use crate::clock;
use crate::error::describe;
use crate::io::systemd::{Systemd, SystemdError, until_answered};
use crate::lock::lock;
use crate::storage::keyring::Keyring;

mod copies;
pub mod kept;
pub mod killable;
mod leases;
mod left_behind;
mod processes;
mod proof;
mod stop;
mod unit;

use kept::is_standby;
pub use kept::{Kept, Started};
use killable::Gap;
pub use leases::Leases;
pub use left_behind::stop_left_behind;
pub use stop::KILL_DEADLINE;

/// Time between the first two checks of whether the guard can end a service. It doubles each time.
const FIRST_KILLABLE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Longest time between two checks of whether the guard can end a service.
const KILLABLE_CHECK_INTERVAL: Duration = Duration::from_secs(15);

/// How soon a lease covers a container that the unit of its service has found in another control group.
const ADOPTION_INTERVAL: Duration = Duration::from_millis(250);

/// How long a start waits for its unit to be in [`OrderedUnits`].
const ORDER_TIMEOUT: Duration = Duration::from_secs(5);

/// Outcome of a request that a newer one has cancelled.
const SUPERSEDED: &str = "superseded";

/// Outcome of a probe that cannot rule out that the service runs.
const MAY_RUN: &str = "may-run";

#[derive(Debug)]
enum Job {
    Promote(Box<Context>),
    Start,
    Stop,
    Restart,
    Probe,
}

#[derive(Debug)]
struct ServiceRequest {
    id: ActionId,
    job: Job,
    service: Service,
    /// [`Leases::ends`] when it was given.
    ends: u64,
}

/// The units that systemd leaves to the daemon at shutdown, as far as it can.
pub type OrderedUnits = watch::Receiver<BTreeSet<String>>;

/// Sends requests to the tasks of the services.
#[derive(Debug)]
pub struct Services {
    systemd: Systemd,
    kept: Kept,
    leases: Leases,
    ordered: OrderedUnits,
    events: mpsc::UnboundedSender<Event>,
    secret: Keyring,
    tasks: Mutex<BTreeMap<String, (Task, mpsc::UnboundedSender<ServiceRequest>)>>,
}

impl Services {
    /// `kept` is normally empty: [`stop_left_behind`] has stopped what an earlier daemon had started.
    pub fn new(
        systemd: Systemd,
        kept: Kept,
        leases: Leases,
        ordered: OrderedUnits,
        events: mpsc::UnboundedSender<Event>,
        secret: Keyring,
    ) -> Self {
        Self { systemd, kept, leases, ordered, events, secret, tasks: Mutex::default() }
    }

    /// The services that an earlier daemon could not stop. The core stops a standby unit before it relies on that.
    pub fn left_behind(&self) -> Vec<Event> {
        let services = self.kept.started().into_iter().filter(|(name, _)| !is_standby(name));
        let event = |(name, started): (String, Started)| {
            let service = Service { stop_timeout_ms: started.stop_timeout_ms, ..Service::new(&started.unit) };
            Event::LeftBehind { name, service: Box::new(service) }
        };
        services.map(event).collect()
    }

    /// With any service, this node has a guard. It ends none that no other node could start.
    pub fn configured(&self, state: &ClusterState) {
        if !state.services.is_empty() {
            self.leases.want_guard(&self.systemd);
        }
        self.leases.set_alone(state.nodes.len() == 1);
        let has_driver = |name: &str| state.is_replicated(name) || state.retired.contains_key(name);
        lock(&self.tasks)
            .iter()
            .filter(|(name, _)| !has_driver(name))
            .for_each(|(_, (task, _))| task.driver.dismiss());
    }

    /// Renews the leases of all services. `delay` is how late this happens, `grace` how much longer they last.
    pub fn renew(&self, delay: Duration, grace: Duration) {
        self.leases.renew(delay, grace);
    }

    /// The units that the guard ends, or has ended.
    pub fn lost_leases(&self) -> Vec<String> {
        self.leases.over()
    }

    /// Renews no lease of a service any more that was asked to start before this.
    pub fn end_leases(&self) {
        self.leases.end_all();
    }

    /// Records which files are replicated with a service, for its next start.
    pub fn set_files(&self, name: &str, files: Files) {
        *lock(&self.task(name).0.files) = files;
    }

    /// Starts a service. The action finishes when its unit is active.
    pub fn start(&self, id: ActionId, name: String, service: Service) {
        self.send(name, id, Job::Start, service);
    }

    /// Stops a service. The action finishes when that is proven, or cannot be.
    pub fn stop(&self, id: ActionId, name: String, service: Service) {
        self.send(name, id, Job::Stop, service);
    }

    /// Makes the running copy of a replicated service the primary.
    pub fn promote(&self, id: ActionId, name: String, service: Service, context: Box<Context>) {
        self.send(name, id, Job::Promote(context), service);
    }

    /// Carries out a step on the copy of a replicated service.
    pub fn step(&self, id: ActionId, name: &str, service: Service, step: Step, context: Box<Context>) {
        self.task(name).0.begin_step(id, step, service, context);
    }

    /// Stops a service and starts it again.
    pub fn restart(&self, id: ActionId, name: String, service: Service) {
        self.send(name, id, Job::Restart, service);
    }

    /// Asks the agent of a service, or Docker, whether it runs. The action succeeds if it does not.
    pub fn probe(&self, id: ActionId, name: String, service: Service) {
        self.send(name, id, Job::Probe, service);
    }

    /// An operator confirms that the failed stops of a service and of its standby unit have left nothing behind.
    pub fn confirm_stopped(&self, name: &str) {
        info!(service = name, "an operator confirms that the service has stopped");
        for name in [name, &kept::standby(name)] {
            self.kept.note(name, proof::Evidence::confirm);
        }
    }

    fn send(&self, name: String, id: ActionId, job: Job, service: Service) {
        let (task, requests) = self.task(&name);
        // The steps of a volume go on beside a probe, or the stop of a stray.
        if service.volume().is_none() {
            task.cancel_step();
        }
        let request = ServiceRequest { id, job, service, ends: self.leases.ends() };
        if requests.send(request).is_err() {
            warn!(service = name, "the task of this service has ended");
        }
    }

    fn task(&self, name: &str) -> (Task, mpsc::UnboundedSender<ServiceRequest>) {
        let start = || {
            let (requests, queue) = mpsc::unbounded_channel();
            let task = Task {
                name: name.to_owned(),
                systemd: self.systemd.clone(),
                kept: self.kept.clone(),
                leases: self.leases.clone(),
                ordered: self.ordered.clone(),
                events: self.events.clone(),
                driver: Arc::new(Driver::new(name.to_owned(), self.systemd.clone(), self.secret.clone())),
                step: Arc::default(),
                files: Arc::default(),
            };
            tokio::spawn(task.clone().run(queue));
            (task, requests)
        };
        lock(&self.tasks).entry(name.to_owned()).or_insert_with(start).clone()
    }
}

#[derive(Debug, Clone)]
struct Task {
    name: String,
    systemd: Systemd,
    kept: Kept,
    leases: Leases,
    ordered: OrderedUnits,
    events: mpsc::UnboundedSender<Event>,
    /// Only used for a replicated service, like the step that runs on its copy.
    driver: Arc<Driver>,
    step: Arc<Mutex<Option<AbortHandle>>>,
    files: Arc<Mutex<Files>>,
}

impl Task {
    /// Runs until [`Services`] is dropped and all requests are carried out.
    async fn run(self, mut requests: mpsc::UnboundedReceiver<ServiceRequest>) {
        let mut next = None;
        loop {
            let request = match next.take() {
                Some(request) => request,
                None => match requests.recv().await {
                    Some(request) => request,
                    None => return,
                },
            };
            if matches!(request.job, Job::Stop | Job::Probe) {
                let outcome = self.execute(&request).await;
                self.finish(request.id, outcome);
                continue;
            }
            let outcome = tokio::select! {
                // A newer request that already waits is received before this one is begun.
                biased;
                Some(newer) = requests.recv() => {
                    info!(service = self.name, cancelled = ?request.job, newer = ?newer.job, "cancelled by a newer request");
                    self.finish(request.id, Err(SUPERSEDED.into()));
                    next = Some(newer);
                    continue;
                }
                outcome = self.execute(&request) => outcome,
            };
            let runs = outcome.is_ok();
            self.finish(request.id, outcome);
            if runs && !is_standby(&self.name) {
                next = tokio::select! {
                    biased;
                    newer = requests.recv() => newer,
                    never = self.watch_killable(&request.service) => match never {},
                };
                if next.is_none() {
                    return;
                }
            }
        }
    }

    fn finish(&self, id: ActionId, outcome: Result<(), ResourceProblem>) {
        // Fails once the event loop has ended.
        let _ = self.events.send(Event::ActionFinished { id, outcome });
    }

    async fn execute(&self, request: &ServiceRequest) -> Result<(), ResourceProblem> {
        let service = &request.service;
        match &request.job {
            Job::Promote(context) => self.promote(service, context, request.ends).await,
            Job::Start => self.start(service, request.ends).await,
            Job::Stop => self.stop(service).await,
            Job::Probe => self.probe(service).await,
            Job::Restart => {
                // Not systemd's restart, which would not kill a unit that does not stop.
                self.stop(service).await?;
                self.start(service, request.ends).await
            }
        }
    }

    /// What has to be done before a service accepts work.
    async fn list_and_lease(&self, service: &Service, ends: u64) -> Result<(), ResourceProblem> {
        let (name, mut ordered) = (&self.name, self.ordered.clone());
        let is_ordered = ordered.wait_for(|units| units.contains(&service.unit));
        if tokio::time::timeout(ORDER_TIMEOUT, is_ordered).await.is_err() {
            warn!(service = name, "starting before its order at shutdown is set");
        }
        clock::give_way().await;
        if let Err(failure) = self.kept.add(name, service) {
            warn!(service = name, %failure, "not started: cannot write the list of started services");
            return Err(ResourceProblem::StartFailed);
        }
        match ServiceKind::of(&service.unit) {
            ServiceKind::Ocf(agent) => ocf::provide(&self.systemd, &self.kept.ocf_folder(), agent).await,
            ServiceKind::Systemd | ServiceKind::Compose(_) | ServiceKind::Docker => {}
        }
        // A standby unit may go on without quorum. What the guard cannot end, or systemd does not describe, starts without
        // a lease, too.
        match until_answered(|| killable::groups(&self.systemd, &service.unit)).await {
            Ok(Ok(groups)) if !is_standby(name) => {
                self.leases.grant(service, self.with_driver(service, groups), ends)
            }
            _ => self.leases.clear(name, &service.unit),
        }
        Ok(())
    }

    fn with_driver(&self, service: &Service, mut groups: Vec<PathBuf>) -> Vec<PathBuf> {
        groups.extend(self.driver.group().filter(|_| service.is_database()));
        groups
    }

    async fn start(&self, service: &Service, ends: u64) -> Result<(), ResourceProblem> {
        let files = lock(&self.files).clone();
        let limit = match Project::of(&service.unit) {
            Some(project) => project.prepare_start(&self.name, service, &files).await,
            None => Duration::from_millis(service.start_timeout_ms),
        };
        self.list_and_lease(service, ends).await?;
        let began = SystemTime::now();
        // If this node is lost once the service is active, the others have to know that the guard covers it.
        let check = async {
            if !is_standby(&self.name) {
                // The next check reports an error.
                let _ = self.check_killable(service).await;
            }
        };
        unit::start(&self.systemd, &service.unit, limit, check)
            .await
            .inspect_err(|_| self.explain(service, began))?;
        info!(service = self.name, unit = service.unit, "service started");
        Ok(())
    }

    /// Reports to the core why a Compose project has failed, if it has.
    fn explain_project(&self, service: &Service) {
        if let Some(reason) = Project::of(&service.unit).and_then(|it| it.take_failure()) {
            // Fails once the event loop has ended.
            let _ = self.events.send(Event::ExitReason { name: self.name.clone(), reason });
        }
    }

    /// Reports to the core why a start has failed. No decision waits for that.
    fn explain(&self, service: &Service, began: SystemTime) {
        self.explain_project(service);
        if let ServiceKind::Ocf(_) = ServiceKind::of(&service.unit) {
            let (name, service, events) = (self.name.clone(), service.clone(), self.events.clone());
            tokio::spawn(async move {
                if let Some(reason) = ocf::exit_reason(&service, began).await {
                    // Fails once the event loop has ended.
                    let _ = events.send(Event::ExitReason { name, reason });
                }
            });
        }
    }

    async fn stop(&self, service: &Service) -> Result<(), ResourceProblem> {
        clock::give_way().await;
        let started = self.kept.add_for_stop(&self.name, service);
        if self.kill_if_stalled(service, self.driver.needs_kill(service)).await {
            return Ok(());
        }
        if let Err(remains) = stop::attempt(&self.systemd, &self.kept, &self.name, &started).await {
            // The disk may have stalled too late for anything to notice it before the stop.
            if self.kill_if_stalled(service, Driver::may_kill(service)).await {
                return Ok(());
            }
            stop::note_failure(&self.kept, &self.name, &remains);
            if !is_standby(&self.name) {
                // Fails once the event loop has ended.
                let _ = self.events.send(Event::StopFailed { name: self.name.clone(), remains });
            }
            return Err(ResourceProblem::StopFailed);
        }
        if service.is_database()
            && let Err(problem) = self.driver.end_call().await
        {
            warn!(service = self.name, %problem, "cannot end the driver");
            return Err(ResourceProblem::StopFailed);
        }
        self.leases.clear(&self.name, &service.unit);
        self.kept.remove(&self.name);
        self.driver.set_stalled(false);
        self.explain_project(service);
        info!(service = self.name, unit = service.unit, "service stopped");
        self.seal_volume(service).await;
        Ok(())
    }

    async fn probe(&self, service: &Service) -> Result<(), ResourceProblem> {
        let (name, folder) = (&self.name, self.kept.ocf_folder());
        let is_listed = self.kept.contains(name);
        if !is_listed && let Err(failure) = ocf::write_environment(&folder, name, service) {
            warn!(service = name, %failure, "cannot probe the service");
            return Err(MAY_RUN.into());
        }
        let may_run = match ServiceKind::of(&service.unit) {
            ServiceKind::Compose(location) => Project::at(location).probe().await,
            ServiceKind::Ocf(_) => ocf::probe(&self.systemd, &folder, &service.unit).await,
            // The core probes neither of these.
            ServiceKind::Systemd | ServiceKind::Docker => true,
        };
        match (may_run, is_listed) {
            (true, true) => {}
            (false, true) => self.kept.remove(name),
            (_, false) => ocf::forget_environment(&folder, name),
        }
        if may_run { Err(MAY_RUN.into()) } else { Ok(()) }
    }

    /// Keeps the core informed whether the guard can end all of a service that runs. Its processes can change: a script
    /// may start a container later.
    async fn watch_killable(&self, service: &Service) -> Infallible {
        let (mut reported, mut interval) = (None, FIRST_KILLABLE_CHECK_INTERVAL);
        let project = Project::of(&service.unit);
        let adopted = || match &project {
            Some(project) => project.adopted_groups().iter().map(PathBuf::from).collect(),
            None if service.is_docker() => dockerd::group_folders(),
            None => Vec::new(),
        };
        loop {
            let groups = adopted();
            // The start has just checked it.
            let is_known = reported.is_none() && self.leases.is_guarded(&self.name) && groups.is_empty();
            let checked = if is_known { Ok(None) } else { self.check_killable(service).await };
            let gap = match checked {
                Ok(gap) => gap,
                Err(error) => {
                    // The guard does not need systemd for what it covers already.
                    warn!(
                        unit = service.unit,
                        error = describe(&error),
                        "cannot inspect the processes of a service"
                    );
                    clock::pause(KILLABLE_CHECK_INTERVAL).await;
                    continue;
                }
            };

            if reported != Some(gap) {
                info!(
                    service = self.name,
                    gap = gap.map_or("none", Gap::code),
                    "checked whether sfha-guard can end the service"
                );
                reported = Some(gap);
            }

            let adoption = async {
                while adopted() == groups {
                    clock::pause(ADOPTION_INTERVAL).await;
                }
            };
            tokio::select! {
                () = clock::pause(interval) => {}
                () = adoption, if ServiceKind::of(&service.unit).has_containers() => {}
            }
            interval = KILLABLE_CHECK_INTERVAL.min(interval * 2);
        }
    }

    /// Returns what keeps the guard from ending the service.
    async fn check_killable(&self, service: &Service) -> Result<Option<Gap>, SystemdError> {
        let parts = self.systemd.parts(&service.unit).await?;
        // After a crash, it is too late to see where its processes were.
        if !is_probed(&service.unit) {
            self.kept.note(&self.name, |evidence| stop::observe(evidence, &parts));
        }
        let found = killable::running_groups(&parts);
        let gap = found.as_ref().err().copied();
        match found {
            Ok(groups) => self.leases.set_guarded(&self.name, service, self.with_driver(service, groups)),
            // systemd may be about to restart the unit.
            Err(Gap::NoProcesses) => self.leases.set_unguarded(&self.name),
            Err(_) => self.leases.clear(&self.name, &service.unit),
        }
        Ok(gap)
    }
}

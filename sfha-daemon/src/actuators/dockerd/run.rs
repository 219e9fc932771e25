//! `sfhad docker-service run`: starts Docker and what ran on the last holder, and notes what runs for the next one.
//!
//! This process can be killed at any time. It stops nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures_util::StreamExt as _;
use sd_notify::NotifyState;
use sfha_drivers::volume::dockerd::{note_running, recall_running};
use sfha_drivers::volume::is_docker_stopped;
use sfha_proto::status::ContainerProblem;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use super::needs::{has_interface, replicated_folders};
use super::readiness::Report;
use super::spares::Spares;
use super::tracker::{Doing, Tracker};
use super::{GROUPS, GROUPS_OF_RUN, MAINTAINED, Needs, Setup, Uses, admission, note};
use crate::actuators::compose::Looks;
use crate::io::cgroups;
use crate::io::docker::{self, Container, Listed, events};
use crate::io::systemd::Systemd;

/// The daemon has the time limit of the service.
const START_TIMEOUT: Duration = Duration::from_mins(10);

/// Longest time between two looks at the containers, and time between two attempts to start one.
const INTERVAL: Duration = Duration::from_secs(5);

/// Events that come within this time share one look.
const EVENT_PAUSE: Duration = Duration::from_millis(100);

/// The service fails once Docker has not answered for this long. Its restart interrupts all containers.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(45);

/// How many containers are started at a time.
const STARTS: usize = 8;

pub async fn run() -> Result<()> {
    let (systemd, setup) = (Systemd::default(), Setup::read()?);
    let root = setup.roots[0].clone();
    // With another `data-root`, Docker would start without containers, and look well.
    ensure!(
        replicated_folders().contains(&root),
        "Docker's data-root is {root} here, which is not replicated"
    );
    let mut needs = Needs::recall(&root).unwrap_or_default();
    let of_containerd = needs.setup.as_ref().map_or(&setup.roots[1], |it| &it.roots[1]);
    ensure!(*of_containerd == setup.roots[1], "the root of containerd has to be {of_containerd} here, too");
    admission::install(&root)?;
    let late_interfaces = needs.absent_interfaces();
    systemd.start_within(docker::UNIT, START_TIMEOUT).await?;
    let found = patiently(docker::info).await.context("Docker has started, but does not answer")?;
    ensure!(found.docker_root_dir == root, "Docker uses {} instead of {root}", found.docker_root_dir);
    ensure!(
        ["", &found.driver].contains(&needs.driver.as_str()),
        "Docker uses the storage driver {}, but {} has the images",
        found.driver,
        needs.driver
    );
    (needs.setup, needs.driver) = (Some(setup), found.driver);
    let mut docker = Docker {
        tracker: Tracker::new(recall_running(&root)?),
        spares: Spares::recall(&root),
        needs,
        root,
        known: BTreeMap::new(),
        refusals: BTreeMap::new(),
        looks: Looks::default(),
        late_interfaces,
    };
    docker.resume().await?;
    docker.tend_spares().await;
    docker.report();
    sd_notify::notify(&[NotifyState::Ready])?;
    docker.follow(&systemd).await
}

/// Docker is slow to answer while all its containers start. The daemon ends a start that takes too long.
async fn patiently<T>(mut ask: impl AsyncFnMut() -> io::Result<T>) -> io::Result<T> {
    loop {
        match ask().await {
            Err(error) if error.kind() == io::ErrorKind::TimedOut => {}
            outcome => return outcome,
        }
    }
}

struct Docker {
    root: String,
    tracker: Tracker,
    needs: Needs,
    /// Each container is only inspected again when its process has ended, or Docker's list says that it does something else.
    known: BTreeMap<String, (Doing, Uses)>,
    /// Why each pending container has not started at the last attempt.
    refusals: BTreeMap<String, String>,
    looks: Looks,
    spares: Spares,
    /// The interfaces that were missing when Docker started.
    late_interfaces: BTreeSet<String>,
}

fn is_maintained() -> bool {
    Path::new(MAINTAINED).exists()
}

impl Docker {
    /// Starts what ran, after a start of Docker.
    async fn resume(&mut self) -> io::Result<()> {
        patiently(async || self.look().await).await?;
        // A container that shares the network of another one only starts after it.
        while patiently(async || self.start_pending().await).await? {}
        Ok(())
    }

    async fn follow(&mut self, systemd: &Systemd) -> Result<()> {
        let (mut changes, mut answered, mut tried) = (None, Instant::now(), Instant::now());
        loop {
            if changes.is_none() {
                changes = events::changes(None).await.ok();
            }
            let mut outcome = self.look().await;
            if outcome.is_ok() && tried.elapsed() >= INTERVAL && !is_maintained() {
                self.restart_held().await;
                let come = BTreeSet::from_iter(self.late_interfaces.extract_if(.., |it| has_interface(it)));
                outcome = self.start_pending().await.map(drop);
                self.restart_for(&come, systemd).await?;
                tried = Instant::now();
            }
            if outcome.is_ok() && !is_maintained() {
                self.tend_spares().await;
            }
            self.report();
            let is_starting =
                async || systemd.active_state(docker::UNIT).await.is_ok_and(|it| it == "activating");
            if outcome.is_ok() || is_docker_stopped() || is_maintained() || docker::ping().await.is_ok() {
                answered = Instant::now();
            } else if answered.elapsed() >= if is_starting().await { START_TIMEOUT } else { SILENCE_TIMEOUT }
            {
                return outcome.context("Docker does not answer");
            }
            match &mut changes {
                Some(stream) => {
                    if let Ok(Err(_)) = timeout(INTERVAL, stream.next()).await {
                        changes = None;
                    }
                    sleep(EVENT_PAUSE).await;
                }
                None => sleep(10 * EVENT_PAUSE).await,
            }
        }
    }

    /// Reads the containers, and brings the notes in the volume up to date.
    async fn look(&mut self) -> io::Result<()> {
        let (mut listed, mut started) = (docker::list_of_all().await?, BTreeSet::new());
        listed.retain(|it| !it.is_keeper());
        self.known.retain(|id, _| listed.iter().any(|it| it.id == *id));
        let mut changed = Vec::new();
        for container in &listed {
            let (doing, before) = (doing(container), self.known.get(&container.id));
            let is_same = |(was, it): &(Doing, Uses)| {
                (*was, it.container.name()) == (doing, container.name())
                    || (*was, doing) == (Doing::Crashed, Doing::Rests)
            };
            // The last inspection may have come in the middle of a restart.
            let is_stale =
                |it: &Container| doing != Doing::Rests && cgroups::of_process(it.state.pid).is_none();
            if before.is_some_and(|it| is_same(it) && !is_stale(&it.1.container)) {
                continue;
            }
            let Some(now) = docker::container(&container.id).await? else { continue };
            let has_crashed = doing == Doing::Rests
                && before.is_some_and(|(_, it)| it.container.state.running)
                && now.has_crashed().await?;
            started.extend(now.state.running.then(|| now.id.clone()));
            let uses = Uses::of(now, &self.root).await?;
            changed.push((container.id.clone(), (if has_crashed { Doing::Crashed } else { doing }, uses)));
        }
        // Only now, so that a look that has failed is repeated in full.
        self.known.extend(changed);
        self.note_groups(&started);
        let lasting = self.known.iter().filter(|(_, (_, it))| !it.container.is_one_off());
        self.tracker.observe(&lasting.map(|(id, (doing, _))| (id.clone(), *doing)).collect(), Instant::now());
        let wanted = self.tracker.wanted();
        if let Err(error) = note_running(&self.root, wanted) {
            warn!(error = format!("{error:#}"), "cannot note which containers run");
        }
        // Docker may have been upgraded, and have converted its data.
        if let Ok(setup) = Setup::read()
            && setup.roots[0] == self.root
        {
            self.needs.setup = Some(setup);
        }
        let all = Vec::from_iter(self.known.values().map(|(_, it)| it));
        self.needs
            .learn(
                &all,
                &replicated_folders(),
                |it| wanted.contains(&it.id),
                |it| started.contains(&it.id),
                &mut self.looks,
            )
            .await;
        self.needs.store(&self.root);
        Ok(())
    }

    /// Notes the control groups that the lease has to name for the containers that have `started`, and for the others.
    fn note_groups(&mut self, started: &BTreeSet<String>) {
        let pattern = |id: &String| {
            Some((id.clone(), pattern_of(&cgroups::of_process(self.known[id].1.container.state.pid)?, id)?))
        };
        self.needs.groups.retain(|id, _| self.known.contains_key(id));
        self.needs.groups.extend(started.iter().filter_map(pattern));
        note(GROUPS_OF_RUN.as_ref(), &self.needs.groups);
    }

    /// Tries to start the containers that ran on the last holder. Returns whether that has worked for some, but not all.
    async fn start_pending(&mut self) -> io::Result<bool> {
        let pending = self.tracker.pending();
        let starts = futures_util::stream::iter(&pending).map(async |id| (id, docker::start(id).await));
        for (id, outcome) in starts.buffered(STARTS).collect::<Vec<_>>().await {
            match outcome.map_err(|it| it.to_string()) {
                Ok(()) => self.tracker.note_start(id),
                Err(cause) if self.refusals.get(id) == Some(&cause) => {}
                Err(cause) => {
                    let container = self.known.get(id).map(|(_, it)| it.container.name());
                    info!(container, cause, "a container does not start yet");
                    self.refusals.insert(id.clone(), cause);
                }
            }
        }
        if !pending.is_empty() {
            self.look().await?;
        }
        Ok((1..pending.len()).contains(&self.tracker.pending().len()))
    }

    /// Docker only sets a macvlan network up when it starts. It restarts if a container still waits for one of these
    /// `interfaces`, which have come since, and all that ran is started again. If that fails, so does the service: its record of
    /// what ran is then still whole.
    async fn restart_for(&mut self, interfaces: &BTreeSet<String>, systemd: &Systemd) -> Result<()> {
        let pending = self.tracker.pending();
        let mut needed =
            pending.iter().filter_map(|id| self.known.get(id)).flat_map(|(_, it)| &it.interfaces);
        let Some(interface) = needed.find(|it| interfaces.contains(*it)) else { return Ok(()) };
        info!(interface, "restarting Docker, which has started without that interface");
        self.tracker = Tracker::new(self.tracker.wanted().to_vec());
        systemd.restart_within(docker::UNIT, START_TIMEOUT).await.context("cannot restart Docker")?;
        // Until then, all containers count as not started, and a report would say so.
        Ok(self.resume().await?)
    }

    async fn tend_spares(&mut self) {
        let pending = self.tracker.pending();
        let pending = Vec::from_iter(pending.iter().filter_map(|id| Some(&self.known.get(id)?.1.container)));
        let all = self.known.values().map(|(_, it)| it.container.name()).collect();
        for id in self.spares.tend(&pending, &all).await {
            self.tracker.expect(id);
        }
    }

    /// Restarts the containers that are held, and whose libraries have come.
    async fn restart_held(&mut self) {
        for (_, Uses { container, binds, .. }) in self.known.values().filter(|(_, it)| is_held(&it.container))
        {
            if self.needs.absent(binds.iter().map(|it| &it.source), &mut self.looks).await.is_empty() {
                let outcome = docker::restart(&container.id).await;
                info!(container = container.name(), ?outcome, "starting a container whose files have come");
            }
        }
    }

    fn report(&self) {
        let mut report = Report::default();
        for (id, (_, Uses { container, binds, .. })) in &self.known {
            let is_wanted = self.tracker.wanted().contains(id);
            let problem = match self.tracker.problem(id) {
                // With `live-restore`, it goes on.
                _ if is_wanted
                    && is_docker_stopped()
                    && cgroups::of_process(container.state.pid).is_none() =>
                {
                    Some(ContainerProblem::DockerStopped)
                }
                _ if is_held(container) => Some(ContainerProblem::NoData),
                problem => problem,
            };
            report.problems.extend(problem.map(|it| (container.name().to_owned(), it)));
            let outside =
                binds.iter().filter(|it| is_wanted && it.is_written && self.needs.is_library(&it.source));
            report.written_outside.extend(outside.map(|it| (container.name().to_owned(), it.path.clone())));
        }
        note(&Report::file(), &report);
    }
}

fn is_held(container: &Container) -> bool {
    container.state.running && admission::is_held(&container.id)
}

fn doing(container: &Listed) -> Doing {
    match container.phase() {
        docker::Phase::Restarting => Doing::Restarts,
        docker::Phase::Paused => Doing::Runs,
        _ if !container.is_running() => Doing::Rests,
        _ if container.is_unhealthy() => Doing::Unhealthy,
        _ => Doing::Runs,
    }
}

/// What a lease has to name for the container `id`, whose main process is in `group`; `None` if each lease does.
/// A scope stands for all that Docker makes beside it.
fn pattern_of(group: &str, id: &str) -> Option<String> {
    let own = Path::new(group).ancestors().filter(|it| it.to_string_lossy().contains(id)).last()?;
    let own = own.to_str()?.trim_start_matches('/');
    let pattern = if own.ends_with(".scope") { own.replace(id, "*") } else { own.to_owned() };
    (!GROUPS.iter().any(|it| Path::new(&pattern).starts_with(it))).then_some(pattern)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_container_outside_the_usual_groups_adds_its_own() {
        for (group, expected) in [
            ("/system.slice/docker-1f.scope", None),
            ("/system.slice/docker-1f.scope/init.scope", None),
            ("/docker/1f", None),
            ("/media.slice/docker-1f.scope/init", Some("media.slice/docker-*.scope")),
            ("/media/1f", Some("media/1f")),
            // The process has ended, and another one has its number.
            ("/user.slice/session-2.scope", None),
        ] {
            assert_eq!(super::pattern_of(group, "1f").as_deref(), expected, "{group}");
        }
    }
}

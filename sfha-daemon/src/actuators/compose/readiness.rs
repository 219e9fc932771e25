//! Watches the Compose projects on this node: what it lacks to start them, what they would leave behind, and their containers.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use sfha_core::ClusterState;
use sfha_core::agreement::ties::{self, Needs};
use sfha_core::config::resources::Service;
use sfha_proto::readiness::{MissingTie, Obstacle};
use tokio::sync::watch;
use tokio::time::Instant;

use super::absence::{Books, Places};
use super::inputs::Inputs;
use super::keeper::Presence;
use super::model::{Model, Unread};
use super::notes::{Note, Report};
use super::obstacles::{Candidate, Lack};
use super::{Project, Version, Versions, data};
use crate::io::docker::{self, Info};

const INTERVAL: Duration = Duration::from_secs(3);

/// How often the problems of containers are read. The interval is short, so that an operator who has just started a
/// project learns of a container that ends at once.
const CONTAINER_INTERVAL: Duration = Duration::from_millis(500);

/// Compose takes up to a second of processor time. It reads a project again when its files have changed, or after this
/// time: they may include others. One that it could not read is tried sooner, because Compose itself may be missing.
const READ_INTERVAL: Duration = Duration::from_secs(600);
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// Pause before a failed read is confirmed.
const SWAP_TIME: Duration = Duration::from_millis(200);

/// By service.
#[derive(Debug, Clone, Default)]
pub struct Findings {
    /// What keeps it from starting here.
    pub lacks: BTreeMap<String, Lack>,
    /// Only where the operator has not set `local_data`.
    pub local_data: BTreeMap<String, Vec<String>>,
    /// What the service shares with another service, from which a move could separate it.
    pub missing_ties: BTreeMap<String, MissingTie>,
    /// Of the projects that run here.
    pub reports: BTreeMap<String, Report>,
    /// The projects that were started here without sfha.
    pub foreign: BTreeSet<String>,
}

/// What Compose found in a folder.
struct Read {
    inputs: Inputs,
    until: Instant,
    model: Result<Model, Unread>,
}

struct Watcher {
    project: Project,
    read: Option<Read>,
    books: Books,
    places: Places,
    /// Kept while Docker answers, until the next read.
    info: Option<Info>,
    /// Whether the project runs here, and since when that has been so. It is not absent while it is left alone,
    /// or has containers that run, as before its import.
    presence: (bool, Instant),
}

/// Runs until the event loop has ended. `wanted` has what other nodes run.
pub async fn watch_projects(
    mut states: watch::Receiver<Arc<ClusterState>>,
    mut wanted: watch::Receiver<Versions>,
    books: Books,
    findings: watch::Sender<Findings>,
) {
    let mut watchers: BTreeMap<String, Watcher> = BTreeMap::new();
    loop {
        let state = Arc::clone(&states.borrow_and_update());
        let versions = wanted.borrow_and_update().clone();
        let (mut found, mut earlier) = (Findings::default(), std::mem::take(&mut watchers));
        let (mut needs, started) = (BTreeMap::new(), started_projects(&state));
        for (name, service) in &state.services {
            let Some(project) = Project::of(&service.unit) else { continue };
            let new = || Watcher {
                project,
                read: None,
                books: books.clone(),
                places: Places::default(),
                info: None,
                presence: (false, Instant::now()),
            };
            let mut watcher = earlier.remove(&service.unit).unwrap_or_else(new);
            let lack = watcher.look(name, service, &state, versions.get(name), &mut found, &mut needs).await;
            if let (Ok(Some((Obstacle::OldCompose | Obstacle::NoRuntime, _))), Some(read)) =
                (&lack, &mut watcher.read)
            {
                // The remedy changes no file of the project.
                read.until = read.until.min(Instant::now() + RETRY_INTERVAL);
            }
            found.lacks.extend(lack.unwrap_or(Some((Obstacle::NoDocker, None))).map(|it| (name.clone(), it)));
            watchers.insert(service.unit.clone(), watcher);
        }
        for removed in earlier.values() {
            removed.project.provide_keeper(BTreeSet::new()).await;
            removed.project.forget(Note::Keeper);
            removed.project.forget(Note::Model);
            removed.project.forget(Note::Networks);
            removed.project.forget(Note::Wanted);
            removed.project.forget_approval().await;
        }
        if !needs.is_empty() {
            found.missing_ties = ties::missing(&state, &needs);
        }
        findings.send_replace(Findings { reports: reports(&state), ..found });
        tokio::select! {
            changed = states.changed() => if changed.is_err() { return },
            Ok(()) = wanted.changed() => {}
            _ = tokio::time::timeout(INTERVAL, watch_containers(&state, &started, &findings)), if !watchers.is_empty() => {}
        }
    }
}

fn reports(state: &ClusterState) -> BTreeMap<String, Report> {
    let noted = |(name, service): (&String, &Service)| {
        Some((name.clone(), Project::of(&service.unit)?.noted(Note::Report)?))
    };
    state.services.iter().filter_map(noted).collect()
}

fn started_projects(state: &ClusterState) -> Vec<&String> {
    let is_started = |it: &Service| Project::of(&it.unit).is_some_and(|it| it.running_version().is_some());
    state.services.iter().filter(|(_, it)| is_started(it)).map(|(name, _)| name).collect()
}

/// Returns when a project has started or stopped, so that the other nodes soon learn where its data is. It also returns
/// when the problems of its containers have changed, so that their volumes soon get a keeper.
async fn watch_containers(state: &ClusterState, started: &[&String], findings: &watch::Sender<Findings>) {
    while started_projects(state) == started {
        tokio::time::sleep(CONTAINER_INTERVAL).await;
        let now = reports(state);
        if findings.send_if_modified(|it| std::mem::replace(&mut it.reports, now) != it.reports) {
            break;
        }
    }
}

impl Watcher {
    async fn look(
        &mut self,
        name: &str,
        service: &Service,
        state: &ClusterState,
        wanted: Option<&Version>,
        found: &mut Findings,
        needs: &mut BTreeMap<String, Needs>,
    ) -> io::Result<Option<Lack>> {
        let Some(terms) = self.books.terms(state, name) else { return Ok(None) };
        if let Err(error) = docker::ping().await {
            self.info = None;
            if !Inputs::of(&self.project.folder).await.has_project || error.kind() == io::ErrorKind::NotFound
            {
                self.books.pass(&terms);
            }
            return Err(error);
        }
        if wanted.or(self.project.running_version().as_ref()).is_some_and(|it| it.is_removed) {
            self.project.provide_keeper(BTreeSet::new()).await;
            return Ok(None);
        }
        self.refresh().await;
        if self.read.as_ref().is_some_and(|it| matches!(it.model, Err(Unread::Invalid | Unread::NoCompose))) {
            self.books.pass(&terms);
        }
        let (project, files) = (&self.project, state.files_of(name));
        if let Some(version) = wanted.filter(|it| it.networks != project.networks()) {
            project.note(Note::Networks, &version.networks);
        }
        let model = match self.read.as_ref().map(|it| &it.model) {
            Some(Ok(model)) => model,
            // The project's files only arrive with the first copy of the volume.
            Some(Err(_)) if files.volume.is_some() && data::is_empty(project.folder.clone()).await => {
                return Ok(Some((Obstacle::NotInSync, None)));
            }
            Some(Err(Unread::NoCompose)) => return Ok(Some((Obstacle::NoProject, None))),
            Some(Err(Unread::Invalid)) => {
                return Ok(Some((Obstacle::NoProject, Some(project.folder.clone()))));
            }
            Some(Err(Unread::TimedOut)) => {
                return Ok(Some((Obstacle::SlowCompose, Some(project.folder.clone()))));
            }
            None => return Ok(None),
        };
        if project.foreign().await?.iter().any(|it| it.state.running && model.has_service(it.service())) {
            found.foreign.insert(name.to_owned());
        }
        let info = match &mut self.info {
            Some(info) => info,
            none => none.insert(docker::info().await?),
        };
        let (replicated, excluded, follows) = (&files.replicated, &service.exclude, files.volume.is_some());
        let stores = data::stores(model, info, replicated).await?;
        let containers = docker::containers_of_name(model.name()).await?;
        let running =
            BTreeSet::from_iter(containers.iter().filter(|it| it.state.running).map(|it| it.service()));
        self.places.read(model, info, &stores, &containers).await?;
        let runs = project.running_version().is_some();
        let absent = self.places.watch(&self.books, &terms, runs, &running).await;
        let is_busy = |it: &str| {
            state.stopped.contains(it) || state.operations.get(it).is_some_and(|it| it.end.is_none())
        };
        let is_left_alone = !runs && (is_busy(name) || files.volume.as_deref().is_some_and(is_busy));
        if self.presence.0 != runs || is_left_alone || (!runs && !running.is_empty()) {
            self.presence = (runs, Instant::now());
        }
        let needs_keeper = project.needs_keeper(match self.presence {
            _ if is_left_alone => Presence::LeftAlone,
            (true, since) => Presence::Runs(since.elapsed()),
            (false, since) => Presence::Absent(since.elapsed()),
        });
        project.provide_keeper(self.places.current_volumes(&self.books, &terms, needs_keeper)).await;
        let left = data::left_behind(&stores, replicated, excluded);
        if !service.local_data && !left.is_empty() {
            found.local_data.insert(name.to_owned(), left);
        }
        let networks = project.networks().into_iter().filter(|it| it.is_bridge()).map(|it| it.name).collect();
        needs.insert(
            name.to_owned(),
            Needs {
                paths: project.paths(model, info, &stores).await?,
                networks,
                containers: model.containers(),
                joined: model.joined_containers(),
            },
        );
        let vips = state.vips.values().map(|it| it.address.addr()).collect();
        Candidate {
            project,
            model,
            info,
            stores: &stores,
            replicated,
            excluded,
            vips,
            follows,
            wanted,
            absent,
        }
        .lack()
        .await
    }

    async fn refresh(&mut self) {
        let mut inputs = Inputs::of(&self.project.folder).await;
        if self.read.as_ref().is_some_and(|read| read.inputs == inputs && Instant::now() < read.until) {
            return;
        }
        let mut model = self.project.read_model().await;
        if matches!(model, Err(Unread::Invalid)) {
            // A replicated folder may have been swapped for a newer snapshot under Compose.
            tokio::time::sleep(SWAP_TIME).await;
            inputs = Inputs::of(&self.project.folder).await;
            model = self.project.read_model().await;
        }
        let until = Instant::now() + if model.is_ok() { READ_INTERVAL } else { RETRY_INTERVAL };
        (self.read, self.info) = (Some(Read { inputs, until, model }), None);
    }
}

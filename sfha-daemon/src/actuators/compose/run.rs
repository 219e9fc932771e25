//! The commands of `sfha-compose@.service`. They run outside the daemon and its sandbox.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail};
use futures_util::future::join_all;
use nix::sys::signal::kill;
use nix::unistd::Pid;
use sd_notify::NotifyState;
use sfha_drivers::volume::is_docker_stopped;
use sfha_proto::status::ProjectFailure;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep};
use tracing::warn;

use self::launch::Slot;
use super::absence::Places;
use super::adoption::{self, Book};
use super::cure::Start;
use super::model::Model;
use super::namesakes::Namesakes;
use super::notes::{Note, Report, Settings};
use super::surroundings::Surroundings;
use super::watched::Watched;
use super::{KILL_INTERVAL, Project, Version, data, plan, reason, unreplicated, version};
use crate::io::cgroups;
use crate::io::docker::{self, Container, Info};

mod dormant;
mod launch;
mod owner;
mod recall;
mod tend;

/// Time between two checks of the containers' processes.
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// What the unit of a project runs.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub enum Step {
    /// Start the containers, and stop them at SIGTERM or when none of them works.
    Run,
    /// Kill what is left of them.
    End,
}

/// Carries out a step for the project of a unit.
///
/// # Errors
/// The project does not start, or none of its containers works.
pub async fn execute(step: Step, unit: &str) -> Result<()> {
    let project =
        Project::of(unit).with_context(|| format!("{unit} is not the unit of a Compose project"))?;
    project.end().await?;
    project.forget(Note::Version);
    project.forget(Note::Report);
    project.forget(Note::Docker);
    match step {
        Step::Run => {
            project.forget(Note::Failure);
            project.run().await.inspect_err(|error| {
                project.note(Note::Failure, &reason::shortened(&format!("{error:#}")));
                // Compose itself may have changed.
                project.forget(Note::Model);
            })
        }
        Step::End => {
            if let Err(error) = project.end_approval().await {
                warn!(%error, "edits of the project's files only apply after `sfha service restart`");
            }
            Ok(())
        }
    }
}

/// A version of the project that is ready to run on this node.
struct Prepared {
    /// As its files have it.
    written: Model,
    /// As Compose gets it.
    model: Model,
    surroundings: Surroundings,
    places: Mutex<Places>,
}

impl Project {
    fn set(&self, file: &str, value: &str) -> Result<()> {
        let folder = self.group_folder().context(ProjectFailure::OldControlGroups)?;
        let path = folder.join(file);
        fs::write(&path, value)
            .with_context(|| format!("{}: {}", path.display(), ProjectFailure::NoControlGroup))
    }

    async fn end(&self) -> Result<()> {
        self.set("cgroup.freeze", "1")?;
        while self.has_processes() {
            self.set("cgroup.kill", "1")?;
            for folder in self.adopted_groups().iter().filter_map(|it| cgroups::folder(it)) {
                // Fails if the container has ended.
                let _ = fs::write(folder.join("cgroup.kill"), "1");
            }
            sleep(KILL_INTERVAL).await;
        }
        self.forget(Note::Adopted);
        Ok(())
    }

    async fn prepare(&self, written: Model, info: &Info, settings: &Settings) -> Result<Prepared> {
        let surroundings = Surroundings::of(&written, &settings.replicated).await?;
        if let Some(file) = &settings.hosts_file {
            unreplicated::claim(file, &surroundings.links, &nix::unistd::gethostname()?.to_string_lossy())?;
        }
        let mut model = written.clone();
        data::adopt_volumes(&mut model, info, settings).await?;
        // A network that is still missing is ignored here, because Compose reports it.
        self.provide_networks(&model, true).await?;
        version::use_fetched(&mut model).await?;
        let places = Mutex::new(Places::at_start(self, &written, info, &settings.replicated).await?);
        recall::keep_readable(&written, settings).await;
        Ok(Prepared { written, model, surroundings, places })
    }

    async fn run(&self) -> Result<()> {
        let (begun, settings) = (Instant::now(), self.noted::<Settings>(Note::Settings));
        let patience = settings.as_ref().map_or(Duration::ZERO, |it| it.start_timeout / 2);
        let start = Start::begin(begun + patience).await?;
        let info = async {
            start.restore_rules().await;
            docker::info().await
        };
        let (model, info) = tokio::join!(self.approved_model(), info);
        let info = info.context(ProjectFailure::NoDocker)?;
        let record = self.record(settings.as_ref())?;
        let written = match model {
            // The owner has deleted the project's files, too.
            Err(_) if record.is_removed() => Model::without_services(&record.project, &self.folder),
            Err(error) => self.last_readable(settings.as_ref(), &error).ok_or(error)?,
            Ok(model) => model,
        };
        let settings = settings.unwrap_or_else(|| Settings {
            start_timeout: plan::start_timeout(&written),
            stop_timeout: plan::stop_timeout(&written),
            ..Settings::default()
        });
        let options: &[&str] = match self.namesakes(&written).await.context(ProjectFailure::NoDocker)? {
            Namesakes::OwnOrphans => &["--remove-orphans"],
            Namesakes::Harmless => &[],
            Namesakes::Clash(other) => bail!("{}: {other}", ProjectFailure::NameTaken),
        };
        let old = self.tidy(&written).await?;
        owner::bring_in_volumes(&written, &info, &settings, &record.adopted).await;
        let book = Mutex::new(Book::new(self, record, settings.record_file.clone(), &old));
        let mut run = Run {
            project: self,
            book: &book,
            prepared: self.prepare(written, &info, &settings).await?,
            parent: if info.uses_systemd() { self.slice.clone() } else { self.group() },
            info,
            settings,
            options,
            begun,
            start: Some(start),
            asked: self.asked(),
            served: BTreeSet::new(),
            old,
            slots: BTreeMap::new(),
            dormant: BTreeMap::new(),
            watched: Vec::new(),
            owner: owner::Traces::default(),
            logged: BTreeSet::new(),
            passed: self.noted(Note::Passed).unwrap_or_default(),
            report: Report::default(),
            published: None,
        };
        run.recall().await.context(ProjectFailure::NoDocker)?;
        let mut terminate = signal(SignalKind::terminate())?;
        self.set("cgroup.freeze", "0")?;
        let (changed, changes) = watch::channel(());
        let outcome = tokio::select! {
            _ = terminate.recv() => Ok(()),
            outcome = run.serve(changes) => outcome,
            never = adoption::follow(&book, &changed) => match never {},
        };
        // What is left is killed.
        let _ = sd_notify::notify(&[NotifyState::Stopping]);
        let stopped = tokio::time::timeout(run.settings.stop_timeout, run.stop()).await.unwrap_or(Ok(()));
        let hidden = |error| anyhow!(reason::without_secrets(&format!("{error:#}"), &run.prepared.model));
        outcome.and(stopped).map_err(hidden)
    }
}

/// A project from its start to its stop.
struct Run<'a> {
    project: &'a Project,
    book: &'a Mutex<Book>,
    prepared: Prepared,
    /// The slice, as Docker names it.
    parent: String,
    info: Info,
    settings: Settings,
    /// For the first call of Compose.
    options: &'static [&'static str],
    begun: Instant,
    /// Until the unit is ready.
    start: Option<Start>,
    /// When an operator has asked for this start, as a Unix time in milliseconds.
    asked: Option<i64>,
    /// The services that have run before with their present image.
    served: BTreeSet<String>,
    /// The containers of earlier runs.
    old: Vec<Container>,
    /// By service.
    slots: BTreeMap<String, Slot>,
    dormant: BTreeMap<String, dormant::Dormant>,
    watched: Vec<Watched>,
    owner: owner::Traces,
    /// The missing images that the log has named.
    logged: BTreeSet<String>,
    passed: BTreeSet<String>,
    /// As they were noted last.
    report: Report,
    published: Option<Version>,
}

impl Run<'_> {
    fn is_ready(&self) -> bool {
        self.start.is_none()
    }

    /// Only returns with an error.
    async fn serve(&mut self, mut changes: watch::Receiver<()>) -> Result<()> {
        let mut has_changed = false;
        loop {
            self.tend(has_changed).await?;
            has_changed = tokio::time::timeout(WATCH_INTERVAL, changes.changed()).await.is_ok();
        }
    }

    /// Whether a service must not start on this node now, because it would not find its data.
    async fn lacks(&self, service: &str) -> bool {
        self.prepared.places.lock().await.lack_for(self.project, service).await
    }

    /// The containers are not removed: that would delete their files, and lose their anonymous volumes.
    async fn stop(&self) -> Result<()> {
        if is_docker_stopped() {
            // With `live-restore`, they still run.
            for Watched { container, .. } in
                self.watched.iter().filter(|it| it.container.state.running && !it.has_ended())
            {
                // Fails if it has just ended.
                let _ = kill(Pid::from_raw(container.state.pid.cast_signed()), container.stop_signal());
            }
            while self.project.has_processes() {
                sleep(WATCH_INTERVAL).await;
            }
            return Ok(());
        }
        let (model, mut book) = (&self.prepared.model, self.book.lock().await);
        let all = book.look().await.context(ProjectFailure::NoDocker)?;
        if model.services().any(|(_, it)| !it["pre_stop"].is_null()) {
            model.run(&self.parent, &["stop"]).await?;
        }
        let (limit, needed) = (self.settings.stop_timeout, plan::stop_timeout(model));
        if limit < needed {
            warn!(?limit, ?needed, "stop_timeout may cut the project's grace periods short");
        }
        let others = Vec::from_iter(all.iter().map(Container::service).filter(|it| !model.has_service(it)));
        for stops in plan::stops(model, limit, &others) {
            let each = all.iter().filter(|it| it.state.running).filter_map(|it| {
                let stop = stops.get(it.service())?;
                Some(async {
                    sleep(stop.delay).await;
                    docker::stop_within(&it.id, stop.grace).await
                })
            });
            for error in join_all(each).await.into_iter().filter_map(Result::err) {
                warn!(%error, "cannot stop a container");
            }
        }
        owner::bring_in_volumes(&self.prepared.written, &self.info, &self.settings, &book.record.adopted)
            .await;
        // Compose would start an adopted container again as it is, without its restart policy, even once sfha is gone.
        let adopted = all.iter().filter(|it| book.record.adopted.contains(&it.id)).map(Container::service);
        let adopted = Vec::from_iter(adopted.filter(|it| model.has_service(it)));
        let model = self.model_for(&adopted, &all).await.context(ProjectFailure::NoDocker)?;
        if !adopted.is_empty()
            && model
                .run(&self.parent, &[&["up", "--no-start", "--no-deps"], &adopted[..]].concat())
                .await
                .is_err()
        {
            warn!(services = ?adopted, "cannot replace the adopted containers");
        }
        Ok(())
    }
}

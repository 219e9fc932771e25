//! The commands of `sfha-compose@.service`. They run outside the daemon and its sandbox.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use futures_util::future::{join_all, try_join_all};
use sd_notify::NotifyState;
use sfha_proto::status::ProjectFailure;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;
use tracing::warn;

use super::model::Model;
use super::namesakes::Namesakes;
use super::notes::{Note, Problems, Settings};
use super::plan::{self, Stage};
use super::surroundings::Surroundings;
use super::watched::Watched;
use super::{KILL_INTERVAL, Project, Version, data, reason, unreplicated, version};
use crate::io::cgroups;
use crate::io::docker::{self, Container, Info};

/// Time between two checks of the containers' processes.
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// What the unit of a project runs.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub enum Step {
    /// Start the containers, and stop them at SIGTERM or when one has failed for good.
    Run,
    /// Kill what is left of them.
    End,
}

/// Carries out a step for the project of a unit.
///
/// # Errors
/// The project does not start, or one of its containers has failed.
pub async fn execute(step: Step, unit: &str) -> Result<()> {
    let project =
        Project::of(unit).with_context(|| format!("{unit} is not the unit of a Compose project"))?;
    project.end().await?;
    project.forget(Note::Version);
    project.forget(Note::Problems);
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
            sleep(KILL_INTERVAL).await;
        }
        Ok(())
    }

    async fn run(&self) -> Result<()> {
        let (model, info) = tokio::join!(self.approved_model(), docker::info());
        let (info, written) = (info.context(ProjectFailure::NoDocker)?, model?);
        let settings = self.noted(Note::Settings).unwrap_or_else(|| Settings {
            start_timeout: plan::start_timeout(&written),
            stop_timeout: plan::stop_timeout(&written),
            replicated: Vec::new(),
            approval_file: None,
            hosts_file: None,
            local_data: false,
            excluded: Vec::new(),
        });
        let options: &[&str] = match self.namesakes(&written).await.context(ProjectFailure::NoDocker)? {
            Namesakes::OwnOrphans => &["--remove-orphans"],
            Namesakes::Harmless => &[],
            Namesakes::Clash(other) => bail!("{}: {other}", ProjectFailure::NameTaken),
        };
        let surroundings = Surroundings::of(&written, &settings.replicated).await?;
        if let Some(file) = &settings.hosts_file {
            let left = data::left_behind(
                &data::stores(&written, &info, &settings.replicated).await?,
                &settings.replicated,
                &settings.excluded,
            );
            unreplicated::claim(
                file,
                &left,
                &surroundings.links,
                &nix::unistd::gethostname()?.to_string_lossy(),
                settings.local_data,
            )?;
        }
        let (old, mut model) = (self.tidy(&written).await?, written.clone());
        data::adopt_volumes(&mut model, &info, &settings.replicated).await?;
        // A network that is still missing is ignored here, because Compose reports it.
        self.provide_networks(&model, true).await?;
        version::use_fetched(&mut model).await?;
        let parent = if info.uses_systemd() { self.slice.clone() } else { self.group() };
        let passed = self.noted(Note::Passed).unwrap_or_default();
        let mut run = Run {
            project: self,
            model: &model,
            parent,
            settings,
            watched: Vec::new(),
            problems: Problems::new(),
            passed,
        };
        let mut terminate = signal(SignalKind::terminate())?;
        self.set("cgroup.freeze", "0")?;
        let serve = async {
            run.start(options, &old).await?;
            run.serve(&written, &info, surroundings).await
        };
        let outcome = tokio::select! {
            _ = terminate.recv() => Ok(()),
            outcome = serve => outcome,
        };
        // What is left is killed.
        let _ = sd_notify::notify(&[NotifyState::Stopping]);
        let stopped = tokio::time::timeout(run.settings.stop_timeout, run.stop()).await.unwrap_or(Ok(()));
        outcome.and(stopped).map_err(|error| anyhow!(reason::without_secrets(&format!("{error:#}"), &model)))
    }

    /// Whether the main process of a container is in the slice; `None` if it has ended.
    pub(super) fn has_in_slice(&self, container: &Container) -> Option<bool> {
        Some(Path::new(&cgroups::of_process(container.state.pid)?).starts_with(self.group()))
    }
}

/// A project from its start to its stop.
struct Run<'a> {
    project: &'a Project,
    model: &'a Model,
    /// The slice, as Docker names it.
    parent: String,
    settings: Settings,
    watched: Vec<Watched>,
    /// As they were noted last.
    problems: Problems,
    passed: BTreeSet<String>,
}

impl Run<'_> {
    /// Compose does not wait for the conditions of `depends_on`: it would give up on a container that is about to be restarted.
    async fn start(&mut self, options: &[&str], old: &[Container]) -> Result<()> {
        let mut stages = plan::stages(self.model);
        while !stages.is_empty() {
            let Some(index) = self.next_stage(&stages).await else {
                sleep(WATCH_INTERVAL).await;
                self.tend().await?;
                continue;
            };
            let Stage { services, .. } = stages.remove(index);
            self.project.forget(Note::Failure);
            self.project.up(self.model, &self.parent, options, &services, old).await?;
            let all =
                docker::containers_of_name(self.model.name()).await.context(ProjectFailure::NoDocker)?;
            for container in all.into_iter().filter(|it| services.contains(&it.service())) {
                let (service, has_passed) =
                    (self.model.service(container.service()), self.passed.contains(&container.id));
                self.watched.push(Watched::new(container, service, has_passed));
            }
            self.tend().await?;
        }
        Ok(())
    }

    /// The first stage that has nothing to wait for.
    async fn next_stage(&mut self, stages: &[Stage<'_>]) -> Option<usize> {
        let mut unmet = BTreeSet::new();
        for need in stages.iter().flat_map(|it| &it.needs).collect::<BTreeSet<_>>() {
            for watched in self.watched.iter_mut().filter(|it| it.container.service() == need.service) {
                if !watched.meets(*need).await {
                    unmet.insert(*need);
                    // For the case that the start times out.
                    let state = watched.problem().map_or_else(|| "starting".to_owned(), String::from);
                    self.project.note(Note::Failure, &format!("{}: {state}", need.service));
                }
            }
        }
        // A stage also has the needs of those before it, so it cannot overtake one that it needs.
        stages.iter().position(|it| it.needs.is_disjoint(&unmet))
    }

    /// Only returns with an error.
    async fn serve(&mut self, written: &Model, info: &Info, surroundings: Surroundings) -> Result<()> {
        let version =
            Version::of(written, info, surroundings, self.watched.iter().map(|it| &it.container)).await;
        let version = version.context(ProjectFailure::NoDocker)?;
        self.project.note(Note::Networks, &version.networks);
        self.project.note(Note::LastVersion, &version);
        self.project.note(Note::Version, &version);
        let mut is_ready = false;
        loop {
            ensure!(!self.watched.iter().all(Watched::is_done), ProjectFailure::NothingRuns);
            if !std::mem::replace(&mut is_ready, true) {
                sd_notify::notify(&[NotifyState::Ready])?;
            }
            sleep(WATCH_INTERVAL).await;
            self.tend().await?;
        }
    }

    async fn tend(&mut self) -> Result<()> {
        // A database that creates its files passes its check for a moment before it serves.
        let is_early = self.watched.iter().any(Watched::is_ahead_of_docker);
        let each =
            self.watched.iter_mut().map(|it| it.tend(self.project, self.settings.start_timeout, is_early));
        try_join_all(each).await?;
        let problems = self
            .watched
            .iter()
            .filter_map(|it| Some((it.container.service().to_owned(), it.problem()?)))
            .collect();
        if self.problems != problems {
            self.problems = problems;
            self.project.note(Note::Problems, &self.problems);
        }
        for watched in self.watched.iter().filter(|it| it.has_passed()) {
            if self.passed.insert(watched.container.id.clone()) {
                self.project.note(Note::Passed, &self.passed);
            }
        }
        Ok(())
    }

    /// The containers are not removed: that would delete their files, and lose their anonymous volumes.
    async fn stop(&self) -> Result<()> {
        if self.model.services().any(|(_, it)| !it["pre_stop"].is_null()) {
            return self.model.run(&self.parent, &["stop"]).await;
        }
        let (limit, needed) = (self.settings.stop_timeout, plan::stop_timeout(self.model));
        if limit < needed {
            warn!(?limit, ?needed, "stop_timeout may cut the project's grace periods short");
        }
        let all = self.project.containers(self.model).await.context(ProjectFailure::NoDocker)?;
        for stops in plan::stops(self.model, limit) {
            let each = all.iter().filter_map(|it| {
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
        Ok(())
    }
}

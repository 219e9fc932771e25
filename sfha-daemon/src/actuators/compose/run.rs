//! The commands of `sfha-compose@.service`. They run outside the daemon and its sandbox.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use sd_notify::NotifyState;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;
use tracing::info;

use super::model::Model;
use super::namesakes::Namesakes;
use super::{KILL_INTERVAL, Project};
use crate::io::docker::{self, Container};

/// Time between two checks of the containers' processes.
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// After one container has failed, the others have this long to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

/// What the unit of a project runs.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub enum Step {
    /// Start the containers, and stop them at SIGTERM or when one fails.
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
    match step {
        Step::Run => project.run().await,
        Step::End => Ok(()),
    }
}

impl Project {
    fn set(&self, file: &str, value: &str) -> Result<()> {
        let folder = self.group_folder().context("Compose projects need version 2 of the control groups")?;
        fs::write(folder.join(file), value).with_context(|| format!("cannot write {file} of {}", self.slice))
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
        let (model, info) = tokio::join!(Model::read(&self.folder), docker::info());
        let info = info.context("Docker does not answer")?;
        let parent = if info.uses_systemd() { self.slice.clone() } else { self.group() };
        let (mut model, mut terminate) = (model?, signal(SignalKind::terminate())?);
        let up: &[&str] = match self.namesakes(&model).await.context("Docker does not answer")? {
            Namesakes::OwnOrphans => &["up", "--detach", "--remove-orphans"],
            Namesakes::Harmless => &["up", "--detach"],
            Namesakes::Clash(other) => bail!("the project in {other} is also named {}", model.name()),
        };
        super::data::adopt_volumes(&mut model, &info).await?;
        self.set("cgroup.freeze", "0")?;
        let failure = tokio::select! {
            _ = terminate.recv() => None,
            outcome = self.serve(&model, &parent, up) => outcome.err(),
        };
        // Not `down`: it would delete the containers' files, and lose their anonymous volumes.
        let stop = model.run(&parent, &["stop"]);
        let Some(failure) = failure else { return stop.await };
        // What is left is killed.
        let _ = sd_notify::notify(&[NotifyState::Stopping]);
        let _ = tokio::time::timeout(STOP_TIMEOUT, stop).await;
        Err(failure)
    }

    /// Only returns with an error. While all containers run, it needs no answer of Docker.
    async fn serve(&self, model: &Model, parent: &str, up: &[&str]) -> Result<()> {
        model.run(parent, up).await?;
        let mut running = docker::containers(&self.folder).await.context("Docker does not answer")?;
        running.retain(|it| model.has_service(it.service()));
        for container in running.iter().filter(|it| it.state.running) {
            let is_outside = self.has_in_slice(container) == Some(false);
            ensure!(!is_outside, "{} runs outside of {}: sfha could not end it", container.name, self.slice);
        }
        let mut is_ready = false;
        loop {
            for ended in running.extract_if(.., |it| self.has_in_slice(it) != Some(true)).collect::<Vec<_>>()
            {
                ensure!(model.may_end(ended.service()), "{} has ended", ended.name);
                match exit_code(&ended).await? {
                    0 => info!(container = ended.name, "done"),
                    code => bail!("{} has ended with status {code}", ended.name),
                }
            }
            ensure!(!running.is_empty(), "no container of the project runs");
            if !std::mem::replace(&mut is_ready, true) {
                sd_notify::notify(&[NotifyState::Ready])?;
            }
            sleep(WATCH_INTERVAL).await;
        }
    }

    /// Whether the main process of a container is in the slice; `None` if it has ended.
    fn has_in_slice(&self, container: &Container) -> Option<bool> {
        let groups = fs::read_to_string(format!("/proc/{}/cgroup", container.state.pid)).ok()?;
        let group = groups.lines().find_map(|line| line.strip_prefix("0::"))?;
        Some(Path::new(group).starts_with(self.group()))
    }
}

/// Docker learns of the end a moment later.
async fn exit_code(ended: &Container) -> Result<i64> {
    loop {
        let now = docker::container(&ended.id).await.context("Docker does not answer")?;
        let state = now.with_context(|| format!("{} was removed", ended.name))?.state;
        if !state.running {
            return Ok(state.exit_code);
        }
        ensure!(state.pid == ended.state.pid, "{} was restarted without sfha", ended.name);
        sleep(WATCH_INTERVAL).await;
    }
}

//! One container of a running project: follows what Docker says of it, and restarts it when its [`Supervision`] says so.
//!
//! Docker's own restarts are turned off, because they would go on after sfha has given the project to another node.

use std::io;

use tokio::time::Instant;
use tracing::{info, warn};

use super::plan::Until;
use super::supervision::{Life, Observation, Supervision};
use crate::io::cgroups;
use crate::io::docker::{self, Container, Health, Phase};

pub struct Watched {
    pub container: Container,
    pub supervision: Supervision,
    /// Its owner has started it while its data was absent. It only sees that data after a restart.
    pub misses_data: bool,
    /// sfha has run its check with success, ahead of Docker.
    has_passed_early: bool,
    /// sfha itself has asked it to stop since its last start.
    is_stopped_by_sfha: bool,
    /// The main process of the other container whose network this one shares.
    network_owner: Option<u32>,
}

impl Watched {
    /// The container counts as running until the first [`Watched::update`].
    pub fn new(container: Container, supervision: Supervision) -> Self {
        Self {
            container,
            supervision,
            misses_data: false,
            has_passed_early: false,
            is_stopped_by_sfha: false,
            network_owner: None,
        }
    }

    /// Compose would still hold back what waits for this container.
    pub fn is_ahead_of_docker(&self) -> bool {
        self.has_passed_early && self.container.health() == Health::Starting
    }

    /// Whether its process has ended since the last update. This needs no answer from Docker.
    pub fn has_ended(&self) -> bool {
        self.container.state.running && cgroups::of_process(self.container.state.pid).is_none()
    }

    pub async fn meets(&mut self, until: Until) -> bool {
        match until {
            Until::Started => true,
            Until::Completed => self.supervision.has_completed,
            Until::Healthy if !self.container.state.running => false,
            Until::Healthy if matches!(self.container.health(), Health::Healthy | Health::Unchecked) => true,
            Until::Healthy => {
                self.has_passed_early =
                    self.has_passed_early || self.container.passes_check().await.unwrap_or(false);
                self.has_passed_early
            }
        }
    }

    /// Takes what Docker says of the container now. Returns whether its owner has started it.
    pub async fn update(&mut self, now: Container, is_early: bool) -> io::Result<bool> {
        let before = std::mem::replace(&mut self.container, now).state;
        let (state, life) = (&self.container.state, self.supervision.life);
        let is_held = matches!(state.status, Phase::Created | Phase::Paused);
        let is_started = state.started_at != before.started_at
            || (state.running && !is_held && !matches!(life, Life::Running { .. }));
        if is_started {
            (self.has_passed_early, self.is_stopped_by_sfha) = (false, false);
            self.observe(Observation::StartedByOwner);
        }
        if is_held {
            self.observe(Observation::StoppedByOwner);
        } else if self.container.state.running {
            self.observe(Observation::Checked(self.container.health()));
        } else if matches!(self.supervision.life, Life::Running { .. }) && !self.notice_stop().await? {
            let code = self.container.state.exit_code;
            info!(service = self.container.service(), code, "a container has ended");
            self.has_passed_early = false;
            self.observe(Observation::Ended { code, is_early });
        }
        Ok(is_started)
    }

    /// Returns whether the owner has stopped the container.
    async fn notice_stop(&mut self) -> io::Result<bool> {
        let is_stopped = !self.is_stopped_by_sfha && self.container.was_asked_to_stop().await?;
        if is_stopped {
            info!(
                service = self.container.service(),
                "a container was stopped outside sfha, so sfha does not restart it"
            );
            self.observe(Observation::StoppedByOwner);
        }
        Ok(is_stopped)
    }

    /// Starts a container that has ended, or stops and starts one that runs.
    pub async fn restart(&mut self, is_early: bool) -> io::Result<()> {
        let outcome = if self.container.state.running {
            info!(service = self.container.service(), "restarting a container");
            self.is_stopped_by_sfha = true;
            docker::restart(&self.container.id).await
        } else if !self.supervision.has_ended_with_docker() && self.notice_stop().await? {
            // Docker reports a stop a moment after the container's end.
            return Ok(());
        } else {
            docker::start(&self.container.id).await
        };
        if let Err(error) = outcome {
            // It may share the network of a container that is restarting, too.
            warn!(service = self.container.service(), %error, "cannot restart a container");
        }
        self.observe(Observation::Restarted);
        if let Some(now) = docker::container(&self.container.id).await? {
            self.is_stopped_by_sfha &= now.state.started_at == self.container.state.started_at;
            self.container.state.started_at.clone_from(&now.state.started_at);
            self.update(now, is_early).await?;
        }
        Ok(())
    }

    /// Whether the container whose network this one shares has restarted. That container gets a new network, and
    /// Docker leaves this one in the old network, without any interface.
    pub async fn notice_lost_network(&mut self) -> bool {
        let name = self.container.host_config.network_mode.strip_prefix("container:");
        let Some(name) = name.filter(|_| matches!(self.supervision.life, Life::Running { .. })) else {
            return false;
        };
        let network = |pid: u32| std::fs::read_link(format!("/proc/{pid}/ns/net")).ok();
        if self.network_owner.is_some_and(|pid| network(pid).is_some()) {
            return false;
        }
        let Ok(Some(owner)) = docker::container(name).await else { return false };
        self.network_owner = Some(owner.state.pid);
        network(owner.state.pid).zip(network(self.container.state.pid)).is_some_and(|(new, own)| new != own)
    }

    pub fn observe(&mut self, observation: Observation) {
        self.supervision.observe(observation, Instant::now());
    }
}

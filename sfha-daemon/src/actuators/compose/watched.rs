//! One container of a running project: asks Docker about it, and restarts it when its [`Supervision`] says so.
//!
//! Docker's own restarts are turned off, because they would go on after sfha has given the project to another node.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use sfha_proto::status::ContainerProblem;
use sfha_proto::status::ProjectFailure;
use tokio::time::Instant;
use tracing::info;

use super::Project;
use super::plan::{Need, Until};
use super::supervision::{Life, Observation, Policy, Supervision};
use crate::io::cgroups;
use crate::io::docker::{self, Container, Health};

const HEALTH_INTERVAL: Duration = Duration::from_secs(2);

pub struct Watched {
    pub container: Container,
    supervision: Supervision,
    /// sfha has run its check with success, ahead of Docker.
    has_passed_early: bool,
    inspected: Instant,
    /// The main process of the other container whose network this one shares.
    network_owner: Option<u32>,
}

impl Watched {
    pub fn new(container: Container, service: &Value, has_passed: bool) -> Self {
        let now = Instant::now();
        Self {
            container,
            supervision: Supervision::new(Policy::of(service), has_passed, now),
            has_passed_early: false,
            inspected: now,
            network_owner: None,
        }
    }

    pub fn has_passed(&self) -> bool {
        self.supervision.has_passed
    }

    pub fn is_done(&self) -> bool {
        self.supervision.life == Life::Done
    }

    /// Compose would still hold back what waits for this container.
    pub fn is_ahead_of_docker(&self) -> bool {
        self.has_passed_early && self.container.health() == Health::Starting
    }

    pub fn problem(&self) -> Option<ContainerProblem> {
        self.supervision.problem(cgroups::is_frozen(self.container.state.pid), Instant::now())
    }

    pub async fn meets(&mut self, need: Need<'_>) -> bool {
        let is_met = match need.until {
            Until::Started => true,
            Until::Completed => self.supervision.has_completed,
            Until::Healthy if matches!(self.container.health(), Health::Healthy | Health::Unchecked) => true,
            Until::Healthy => {
                self.has_passed_early =
                    self.has_passed_early || self.container.passes_check().await.unwrap_or(false);
                self.has_passed_early
            }
        };
        is_met || (!need.is_required && (self.is_done() || self.problem().is_some()))
    }

    /// Looks at the container once, and restarts it when that is due. Fails if the container has failed for good. A
    /// running container needs no answer from Docker.
    pub async fn tend(&mut self, project: &Project, limit: Duration, is_early: bool) -> Result<()> {
        match self.supervision.life {
            Life::Running { .. } if project.has_in_slice(&self.container) == Some(true) => {
                self.observe(Observation::Runs, limit)?;
                self.judge_health(limit).await?;
                self.follow_network(limit).await?;
            }
            Life::Running { since } => {
                self.inspect().await?;
                let is_outside = project.has_in_slice(&self.container) == Some(false);
                ensure!(!is_outside, "{}: {}", self.container.name, ProjectFailure::Escaped);
                // Docker learns of the end a moment later, and an operator may have restarted it.
                if !self.container.state.running {
                    let code = self.container.state.exit_code;
                    info!(service = self.container.service(), code, "a container has ended");
                    self.has_passed_early = false;
                    self.observe(Observation::Ended { code, is_early }, limit)?;
                    if !self.is_done()
                        && docker::was_asked_to_stop(&self.container.id, since.elapsed())
                            .await
                            .unwrap_or(true)
                    {
                        self.observe(Observation::StoppedByOperator, limit)?;
                    }
                }
            }
            Life::Pausing { until } if until <= Instant::now() => {
                let (service, foreign) = (self.container.service(), project.foreign().await?);
                ensure!(
                    foreign.iter().all(|it| it.service() != service),
                    "{service}: {}",
                    ProjectFailure::Replaced
                );
                self.observe(Observation::Restarted, limit)?;
                let started = docker::start(&self.container.id).await;
                // It may share the network of a container that is restarting, too.
                if self.supervision.has_been_ending_for(limit, Instant::now()) {
                    started?;
                }
                self.inspect().await?;
            }
            Life::Pausing { .. } | Life::Done => {}
        }
        Ok(())
    }

    /// Stops this container for a restart if the container whose network it shares has restarted. That container gets a
    /// new network, and Docker leaves this one in the old network, without any interface.
    async fn follow_network(&mut self, limit: Duration) -> Result<()> {
        let Some(name) = self.container.host_config.network_mode.strip_prefix("container:") else {
            return Ok(());
        };
        let network = |pid: u32| std::fs::read_link(format!("/proc/{pid}/ns/net")).ok();
        if self.network_owner.is_some_and(|pid| network(pid).is_some()) {
            return Ok(());
        }
        let Ok(Some(owner)) = docker::container(name).await else { return Ok(()) };
        self.network_owner = Some(owner.state.pid);
        if network(owner.state.pid)
            .zip(network(self.container.state.pid))
            .is_some_and(|(new, own)| new != own)
        {
            info!(service = self.container.service(), "restarting a container that has lost its network");
            docker::stop(&self.container.id, limit).await?;
            self.observe(Observation::LostNetwork, limit)?;
        }
        Ok(())
    }

    async fn inspect(&mut self) -> Result<()> {
        let now = docker::container(&self.container.id).await;
        self.inspected = Instant::now();
        self.container = now
            .context(ProjectFailure::NoDocker)?
            .with_context(|| format!("{}: {}", self.container.service(), ProjectFailure::Removed))?;
        Ok(())
    }

    async fn judge_health(&mut self, limit: Duration) -> Result<()> {
        let is_due =
            self.container.health() != Health::Unchecked && self.inspected.elapsed() >= HEALTH_INTERVAL;
        if !is_due || self.inspect().await.is_err() {
            return Ok(());
        }
        self.observe(Observation::Checked(self.container.health()), limit)
    }

    fn observe(&mut self, observation: Observation, limit: Duration) -> Result<()> {
        self.supervision
            .observe(observation, limit, Instant::now())
            .with_context(|| self.container.service().to_owned())
    }
}

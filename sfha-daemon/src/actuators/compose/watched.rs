//! One container of a running project: restarts it as Docker would, and judges whether it has failed for good.
//!
//! Docker's own restarts are turned off, because they would go on after sfha has given the project to another node.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use sfha_proto::status::ContainerProblem;
use tokio::time::Instant;
use tracing::info;

use super::Project;
use super::plan::{Need, Until};
use crate::io::cgroups;
use crate::io::docker::{self, Container, Health};

/// As in Docker: the pause before a restart doubles, and begins anew after a run of this length.
const STABLE: Duration = Duration::from_secs(10);
const FIRST_PAUSE: Duration = Duration::from_millis(100);

/// Docker goes up to a minute, during which an application would not see that its database is back.
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// Earlier ends no longer count after a run of this length. A large application takes long to fail at its start.
const RECOVERED: Duration = Duration::from_secs(60);

/// An operator's `compose up` stops a container and then starts its successor. The two must not write to one volume.
const OPERATOR_PAUSE: Duration = Duration::from_secs(10);

const HEALTH_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Policy {
    Never,
    OnFailure { attempts: u64 },
    Always,
}

impl Policy {
    fn of(service: &Value) -> Self {
        let deployed = &service["deploy"]["restart_policy"];
        let usual = if deployed.is_object() { "any" } else { "no" };
        let text = deployed["condition"].as_str().or(service["restart"].as_str()).unwrap_or(usual);
        let (name, attempts) = text.split_once(':').unwrap_or((text, ""));
        let attempts = attempts
            .parse()
            .ok()
            .or(deployed["max_attempts"].as_u64())
            .filter(|it| *it > 0)
            .unwrap_or(u64::MAX);
        match name {
            "always" | "unless-stopped" | "any" => Self::Always,
            "on-failure" => Self::OnFailure { attempts },
            _ => Self::Never,
        }
    }

    fn restarts(self, code: i64, restarts: u64) -> bool {
        match self {
            Self::Never => false,
            Self::OnFailure { attempts } => code != 0 && restarts < attempts,
            Self::Always => true,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Life {
    Running { since: Instant },
    Pausing { until: Instant },
    Done,
}

pub struct Watched {
    pub container: Container,
    /// Docker has found it healthy, in this run or an earlier one. A check that never passes is often wrong itself.
    pub has_passed: bool,
    /// sfha has run its check with success, ahead of Docker.
    has_passed_early: bool,
    has_completed: bool,
    policy: Policy,
    life: Life,
    restarts: u64,
    pause: Duration,
    inspected: Instant,
    ending_since: Option<Instant>,
    unhealthy_since: Option<Instant>,
}

impl Watched {
    pub fn new(container: Container, service: &Value, has_passed: bool) -> Self {
        let now = Instant::now();
        Self {
            container,
            has_passed,
            has_passed_early: false,
            has_completed: false,
            policy: Policy::of(service),
            life: Life::Running { since: now },
            restarts: 0,
            pause: FIRST_PAUSE,
            inspected: now,
            ending_since: None,
            unhealthy_since: None,
        }
    }

    fn is_stable(&self) -> bool {
        matches!(self.life, Life::Running { since } if since.elapsed() >= STABLE)
    }

    pub fn is_done(&self) -> bool {
        self.life == Life::Done
    }

    /// Compose would still hold back what waits for this container.
    pub fn is_ahead_of_docker(&self) -> bool {
        self.has_passed_early && self.container.health() == Health::Starting
    }

    pub fn problem(&self) -> Option<ContainerProblem> {
        let restarting =
            self.ending_since.filter(|_| !self.is_stable()).map(|_| ContainerProblem::Restarting);
        let is_unhealthy = self.unhealthy_since.is_some() || cgroups::is_frozen(self.container.state.pid);
        restarting.or(is_unhealthy.then_some(ContainerProblem::Unhealthy)).filter(|_| !self.is_done())
    }

    pub async fn meets(&mut self, need: Need<'_>) -> bool {
        let is_met = match need.until {
            Until::Started => true,
            Until::Completed => self.has_completed,
            Until::Healthy if matches!(self.container.health(), Health::Healthy | Health::Unchecked) => true,
            Until::Healthy => {
                self.has_passed_early =
                    self.has_passed_early || self.container.passes_check().await.unwrap_or(false);
                self.has_passed_early
            }
        };
        is_met || (!need.is_required && (self.is_done() || self.problem().is_some()))
    }

    /// Fails if the container has been in trouble for longer than `limit`, or has failed and is not restarted. One that
    /// `is_early` always is. While it runs, no answer of Docker is needed.
    pub async fn tend(&mut self, project: &Project, limit: Duration, is_early: bool) -> Result<()> {
        match self.life {
            Life::Running { since } if project.has_in_slice(&self.container) == Some(true) => {
                self.ending_since.take_if(|_| since.elapsed() >= RECOVERED);
                self.judge_health(limit).await?;
            }
            Life::Running { since } => {
                self.inspect().await?;
                let is_outside = project.has_in_slice(&self.container) == Some(false);
                ensure!(
                    !is_outside,
                    "{} runs outside of {}: sfha could not end it",
                    self.container.name,
                    project.slice
                );
                // Docker learns of the end a moment later, and an operator may have restarted it.
                if !self.container.state.running {
                    self.ended(limit, is_early)?;
                    if let Life::Pausing { until } = &mut self.life
                        && docker::was_asked_to_stop(&self.container.id, since.elapsed())
                            .await
                            .unwrap_or(true)
                    {
                        *until += OPERATOR_PAUSE;
                    }
                }
            }
            Life::Pausing { until } if until <= Instant::now() => {
                let (service, foreign) = (self.container.service(), project.foreign().await?);
                ensure!(foreign.iter().all(|it| it.service() != service), "{service}: replaced without sfha");
                self.life = Life::Running { since: Instant::now() };
                let started = docker::start(&self.container.id).await;
                // It may share the network of a container that is restarting, too.
                if self.ending_since.is_some_and(|since| since.elapsed() >= limit) {
                    started?;
                }
                self.inspect().await?;
            }
            Life::Pausing { .. } | Life::Done => {}
        }
        Ok(())
    }

    async fn inspect(&mut self) -> Result<()> {
        let now = docker::container(&self.container.id).await;
        self.inspected = Instant::now();
        self.container = now
            .context("Docker does not answer")?
            .with_context(|| format!("{}: removed", self.container.service()))?;
        Ok(())
    }

    async fn judge_health(&mut self, limit: Duration) -> Result<()> {
        let is_due =
            self.container.health() != Health::Unchecked && self.inspected.elapsed() >= HEALTH_INTERVAL;
        if !is_due || self.inspect().await.is_err() {
            return Ok(());
        }
        self.has_passed |= self.container.health() == Health::Healthy;
        let since = self.unhealthy_since.take().unwrap_or_else(Instant::now);
        if self.container.health() == Health::Unhealthy {
            self.unhealthy_since = Some(since);
            ensure!(!self.has_passed || since.elapsed() < limit, "{}: unhealthy", self.container.service());
        }
        Ok(())
    }

    fn ended(&mut self, limit: Duration, is_early: bool) -> Result<()> {
        let (service, code, now) = (self.container.service(), self.container.state.exit_code, Instant::now());
        let restarts = self.policy.restarts(code, self.restarts) || (is_early && code != 0);
        info!(service, code, restarts, "a container has ended");
        // A job may repeat itself by `restart: always`.
        if code != 0 || (restarts && !self.is_stable()) {
            let since = *self.ending_since.get_or_insert(now);
            ensure!(restarts && now - since < limit, "{service}: exited ({code})");
        }
        if self.is_stable() {
            self.pause = FIRST_PAUSE;
        }
        self.has_completed |= code == 0;
        (self.has_passed_early, self.unhealthy_since) = (false, None);
        self.life = if restarts { Life::Pausing { until: now + self.pause } } else { Life::Done };
        self.restarts += u64::from(!is_early);
        self.pause = LONGEST_PAUSE.min(self.pause * 2);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_container_is_restarted_as_its_policy_says() {
        for (service, expected) in [
            (json!({}), [false; 3]),
            (json!({"restart": "unless-stopped"}), [true; 3]),
            (json!({"restart": "on-failure"}), [false, true, true]),
            (json!({"restart": "on-failure:2"}), [false, true, false]),
            (
                json!({"deploy": {"restart_policy": {"condition": "on-failure", "max_attempts": 2}}}),
                [false, true, false],
            ),
        ] {
            assert_eq!(
                [(0, 0), (1, 1), (1, 2)]
                    .map(|(code, restarts)| Policy::of(&service).restarts(code, restarts)),
                expected,
                "{service}"
            );
        }
    }
}

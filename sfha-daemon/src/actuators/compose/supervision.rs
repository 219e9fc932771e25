//! Decides when a container is restarted, and when it has failed for good. The caller supplies observations and the
//! time: this module does no IO.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::Value;
use sfha_proto::status::ContainerProblem;
use tokio::time::Instant;

use crate::io::docker::Health;

/// As in Docker: the pause before a restart doubles, and begins anew after a run of this length.
const STABLE: Duration = Duration::from_secs(10);
const FIRST_PAUSE: Duration = Duration::from_millis(100);

/// Docker pauses for up to a minute, during which an application would not see that its database is back.
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// After a run of this length, the container's earlier exits are forgotten.
/// A large application takes long to fail at its start.
const RECOVERED: Duration = Duration::from_secs(60);

/// Added to the pause of a container that an operator has stopped. An operator's `compose up` stops a container and
/// then starts its successor, and the two must not write to one Docker volume.
const OPERATOR_PAUSE: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Policy {
    Never,
    OnFailure { attempts: u64 },
    Always,
}

impl Policy {
    pub fn of(service: &Value) -> Self {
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
pub enum Life {
    Running { since: Instant },
    Pausing { until: Instant },
    Done,
}

#[derive(Debug, Clone, Copy)]
pub enum Observation {
    /// The container's process is in the project's slice.
    Runs,
    Checked(Health),
    /// The container has exited. If it `is_early`, it was started before Docker had found its dependency healthy, and
    /// it is restarted after any failure.
    Ended {
        code: i64,
        is_early: bool,
    },
    /// A client of Docker has caused the exit that was just observed.
    StoppedByOperator,
    /// sfha has stopped the container, so that its restart joins the new network of another container.
    LostNetwork,
    Restarted,
}

pub struct Supervision {
    pub life: Life,
    /// Docker has found the container healthy, in this run or an earlier one.
    /// A health check that has never passed is often wrong itself.
    pub has_passed: bool,
    pub has_completed: bool,
    policy: Policy,
    restarts: u64,
    pause: Duration,
    ending_since: Option<Instant>,
    unhealthy_since: Option<Instant>,
}

impl Supervision {
    pub fn new(policy: Policy, has_passed: bool, now: Instant) -> Self {
        Self {
            life: Life::Running { since: now },
            has_passed,
            has_completed: false,
            policy,
            restarts: 0,
            pause: FIRST_PAUSE,
            ending_since: None,
            unhealthy_since: None,
        }
    }

    fn has_run_for(&self, length: Duration, now: Instant) -> bool {
        matches!(self.life, Life::Running { since } if now - since >= length)
    }

    pub fn has_been_ending_for(&self, limit: Duration, now: Instant) -> bool {
        self.ending_since.is_some_and(|since| now - since >= limit)
    }

    pub fn problem(&self, is_frozen: bool, now: Instant) -> Option<ContainerProblem> {
        if self.life == Life::Done {
            None
        } else if self.ending_since.is_some() && !self.has_run_for(STABLE, now) {
            Some(ContainerProblem::Restarting)
        } else {
            (self.unhealthy_since.is_some() || is_frozen).then_some(ContainerProblem::Unhealthy)
        }
    }

    /// Records an observation.
    /// Fails if the container has been in trouble for longer than `limit`, or has failed and is not restarted.
    pub fn observe(&mut self, observation: Observation, limit: Duration, now: Instant) -> Result<()> {
        match observation {
            Observation::Runs if self.has_run_for(RECOVERED, now) => self.ending_since = None,
            Observation::Runs => {}
            Observation::Checked(Health::Unhealthy) => {
                let since = *self.unhealthy_since.get_or_insert(now);
                ensure!(!self.has_passed || now - since < limit, "unhealthy");
            }
            Observation::Checked(health) => {
                self.has_passed |= health == Health::Healthy;
                self.unhealthy_since = None;
            }
            Observation::Ended { code, is_early } => self.ended(code, is_early, limit, now)?,
            Observation::StoppedByOperator => {
                if let Life::Pausing { until } = &mut self.life {
                    *until += OPERATOR_PAUSE;
                }
            }
            Observation::LostNetwork => self.life = Life::Pausing { until: now },
            Observation::Restarted => self.life = Life::Running { since: now },
        }
        Ok(())
    }

    fn ended(&mut self, code: i64, is_early: bool, limit: Duration, now: Instant) -> Result<()> {
        let restarts = self.policy.restarts(code, self.restarts) || (is_early && code != 0);
        let was_stable = self.has_run_for(STABLE, now);
        // A clean exit after a stable run is no trouble: a job may repeat itself by `restart: always`.
        if code != 0 || (restarts && !was_stable) {
            self.ending_since.get_or_insert(now);
            ensure!(restarts && !self.has_been_ending_for(limit, now), "exited ({code})");
        }
        if was_stable {
            self.pause = FIRST_PAUSE;
        }
        self.has_completed |= code == 0;
        self.unhealthy_since = None;
        self.life = if restarts { Life::Pausing { until: now + self.pause } } else { Life::Done };
        self.restarts += u64::from(!is_early);
        self.pause = LONGEST_PAUSE.min(self.pause * 2);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Observation::{Checked, Ended, Restarted, Runs, StoppedByOperator};
    use super::*;

    const CRASH: Observation = Ended { code: 1, is_early: false };
    const EXIT: Observation = Ended { code: 0, is_early: false };
    const GOOD: Observation = Checked(Health::Healthy);
    const BAD: Observation = Checked(Health::Unhealthy);

    /// Plays observations, each at its given second, with a limit of 30 s. Describes the container's final state.
    fn outcome(policy: Policy, story: &[(u64, Observation)]) -> String {
        let begun = Instant::now();
        let (mut container, mut now) = (Supervision::new(policy, false, begun), begun);
        for (second, observation) in story {
            now = begun + Duration::from_secs(*second);
            if let Err(error) = container.observe(*observation, Duration::from_secs(30), now) {
                return format!("failed: {error}");
            }
        }
        match container.life {
            Life::Running { .. } => container.problem(false, now).map_or("runs".into(), String::from),
            Life::Pausing { until } => format!("pauses {:?}", until - now),
            Life::Done => "done".into(),
        }
    }

    #[test]
    fn a_container_only_fails_for_good_after_lasting_trouble() {
        use Policy::{Always, Never};
        for (policy, story, expected) in [
            (Never, &[(1, EXIT)][..], "done"),
            (Never, &[(1, CRASH)], "failed: exited (1)"),
            (Never, &[(1, Ended { code: 1, is_early: true })], "pauses 100ms"),
            (Always, &[(1, CRASH), (2, Restarted), (11, Runs)], "restarting"),
            (Always, &[(1, CRASH), (2, Restarted), (12, Runs)], "runs"),
            (Always, &[(1, CRASH), (2, Restarted), (3, CRASH)], "pauses 200ms"),
            (Always, &[(1, CRASH), (2, Restarted), (61, Runs), (61, CRASH)], "failed: exited (1)"),
            (Always, &[(1, CRASH), (2, Restarted), (62, Runs), (62, CRASH)], "pauses 100ms"),
            (Always, &[(20, EXIT), (21, Restarted), (55, EXIT)], "pauses 100ms"),
            (Always, &[(20, EXIT), (20, StoppedByOperator)], "pauses 10.1s"),
            (Always, &[(1, BAD), (99, BAD)], "unhealthy"),
            (Always, &[(1, GOOD), (2, BAD), (32, BAD)], "failed: unhealthy"),
            (Always, &[(1, GOOD), (2, BAD), (3, GOOD), (32, BAD)], "unhealthy"),
        ] {
            assert_eq!(outcome(policy, story), expected, "{policy:?} {story:?}");
        }
    }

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

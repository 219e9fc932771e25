//! Decides when a container is restarted, and when it is broken. The caller supplies observations and the
//! time: this module does no IO.

use std::time::Duration;

use serde_json::Value;
use sfha_proto::status::ContainerProblem;
use tokio::time::Instant;

use super::standing::Standing;
use crate::io::docker::Health;

/// As in Docker: the pause before a restart doubles, and begins anew after a run of this length.
const STABLE: Duration = Duration::from_secs(10);
const FIRST_PAUSE: Duration = Duration::from_millis(100);

/// Docker pauses for up to a minute, during which an application would not see that its database is back.
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// A container that is broken gets Docker's own limit, so that it does not keep a processor busy.
const LONGEST_PAUSE_IF_BROKEN: Duration = Duration::from_secs(60);

/// After a run of this length, the container's earlier exits are forgotten.
/// A large application takes long to fail at its start.
const RECOVERED: Duration = Duration::from_secs(60);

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
        Self::named(name, attempts.parse().ok().or(deployed["max_attempts"].as_u64()))
    }

    pub fn named(name: &str, attempts: Option<u64>) -> Self {
        let attempts = attempts.filter(|it| *it > 0).unwrap_or(u64::MAX);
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
    Running {
        since: Instant,
    },
    /// sfha restarts it at that time.
    Pausing {
        until: Instant,
    },
    /// It has ended, and its policy asks for no restart.
    Ended {
        code: i64,
    },
    /// Only its owner starts it again.
    Stopped,
}

#[derive(Debug, Clone, Copy)]
pub enum Observation {
    /// The container's process still exists.
    Runs,
    Checked(Health),
    /// The container has exited by itself. If it `is_early`, it was started before Docker had found its dependency
    /// healthy, and it is restarted after any failure.
    Ended {
        code: i64,
        is_early: bool,
    },
    /// A client of Docker has stopped or paused the container, or has created it without a start.
    StoppedByOwner,
    StartedByOwner,
    /// It has ended while Docker's owner has stopped Docker. It starts again with Docker, whatever its policy.
    EndedWithDocker,
    /// A restart that is due has to wait for this long, because the container lacks its data.
    Held(Duration),
    Restarted,
}

/// What a restart that is due waits for.
#[derive(Debug, Clone, Copy)]
enum Need {
    Data,
    Docker,
}

pub struct Supervision {
    pub life: Life,
    /// Docker has found the container healthy, in this run or an earlier one.
    /// A health check that has never passed is often wrong itself.
    pub has_passed: bool,
    pub has_completed: bool,
    pub policy: Policy,
    need: Option<Need>,
    /// For how long the container may be in trouble before it is broken.
    limit: Duration,
    restarts: u64,
    pause: Duration,
    ending_since: Option<Instant>,
    /// The last exit code of a container that has kept ending for as long as the limit.
    lasting_exit: Option<i64>,
    unhealthy_since: Option<Instant>,
}

impl Supervision {
    pub fn new(policy: Policy, has_passed: bool, limit: Duration, now: Instant) -> Self {
        Self {
            life: Life::Running { since: now },
            has_passed,
            has_completed: false,
            policy,
            need: None,
            limit,
            restarts: 0,
            pause: FIRST_PAUSE,
            ending_since: None,
            lasting_exit: None,
            unhealthy_since: None,
        }
    }

    fn has_run_for(&self, length: Duration, now: Instant) -> bool {
        matches!(self.life, Life::Running { since } if now - since >= length)
    }

    fn has_lasted(&self, since: Option<Instant>, now: Instant) -> bool {
        since.is_some_and(|since| now - since >= self.limit)
    }

    fn stays_unhealthy(&self, now: Instant) -> bool {
        self.has_passed && self.has_lasted(self.unhealthy_since, now)
    }

    /// The stop that Docker reports of it is then Docker's own.
    pub fn has_ended_with_docker(&self) -> bool {
        matches!(self.need, Some(Need::Docker))
    }

    pub fn is_restart_due(&self, now: Instant) -> bool {
        matches!(self.life, Life::Pausing { until } if until <= now) || self.stays_unhealthy(now)
    }

    pub fn standing(&self, now: Instant) -> Standing {
        let is_restarting = self.ending_since.is_some() && !self.has_run_for(STABLE, now);
        let exited = |problem, code| Standing::Broken(problem, format!("exited ({code})"));
        match (self.life, self.lasting_exit) {
            (Life::Stopped, _) => Standing::Left(ContainerProblem::Stopped),
            (Life::Pausing { .. }, _) if let Some(need) = self.need => match need {
                Need::Data => Standing::Lacking(ContainerProblem::NoData),
                Need::Docker => Standing::Left(ContainerProblem::DockerStopped),
            },
            (Life::Ended { code: 0 }, _) => Standing::Done,
            (Life::Ended { code }, _) => exited(ContainerProblem::Failed, code),
            (_, Some(code)) if is_restarting => exited(ContainerProblem::Restarting, code),
            _ if is_restarting => Standing::Troubled(ContainerProblem::Restarting),
            _ if self.stays_unhealthy(now) => {
                Standing::Broken(ContainerProblem::Unhealthy, "unhealthy".to_owned())
            }
            _ if self.unhealthy_since.is_some() => Standing::Troubled(ContainerProblem::Unhealthy),
            _ => Standing::Runs,
        }
    }

    pub fn observe(&mut self, observation: Observation, now: Instant) {
        match observation {
            Observation::Runs if self.has_run_for(RECOVERED, now) => {
                (self.ending_since, self.lasting_exit) = (None, None);
            }
            Observation::Runs => {}
            Observation::Checked(Health::Unhealthy) => drop(self.unhealthy_since.get_or_insert(now)),
            Observation::Checked(health) => {
                self.has_passed |= health == Health::Healthy;
                self.unhealthy_since = None;
            }
            Observation::Ended { code, is_early } => self.ended(code, is_early, now),
            Observation::StoppedByOwner => (self.life, self.unhealthy_since) = (Life::Stopped, None),
            Observation::StartedByOwner => *self = Self::new(self.policy, self.has_passed, self.limit, now),
            Observation::EndedWithDocker if matches!(self.life, Life::Running { .. }) => {
                (self.life, self.need) = (Life::Pausing { until: now }, Some(Need::Docker));
            }
            Observation::EndedWithDocker => {}
            Observation::Held(time) => {
                (self.life, self.need) = (Life::Pausing { until: now + time }, Some(Need::Data));
            }
            Observation::Restarted => {
                (self.life, self.unhealthy_since, self.need) = (Life::Running { since: now }, None, None);
            }
        }
    }

    fn ended(&mut self, code: i64, is_early: bool, now: Instant) {
        let restarts = self.policy.restarts(code, self.restarts) || (is_early && code != 0);
        let was_stable = self.has_run_for(STABLE, now);
        // A clean exit after a stable run is no trouble: a job may repeat itself by `restart: always`.
        if code != 0 || (restarts && !was_stable) {
            self.ending_since.get_or_insert(now);
            self.lasting_exit = self.has_lasted(self.ending_since, now).then_some(code);
        }
        if was_stable {
            self.pause = FIRST_PAUSE;
        }
        self.has_completed |= code == 0;
        self.unhealthy_since = None;
        self.life = if restarts { Life::Pausing { until: now + self.pause } } else { Life::Ended { code } };
        self.restarts += u64::from(!is_early);
        let longest = if self.lasting_exit.is_some() { LONGEST_PAUSE_IF_BROKEN } else { LONGEST_PAUSE };
        self.pause = longest.min(self.pause * 2);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Observation::{
        Checked, Ended, EndedWithDocker, Restarted, Runs, StartedByOwner, StoppedByOwner,
    };
    use super::*;

    const CRASH: Observation = Ended { code: 1, is_early: false };
    const EXIT: Observation = Ended { code: 0, is_early: false };
    const GOOD: Observation = Checked(Health::Healthy);
    const BAD: Observation = Checked(Health::Unhealthy);

    /// Plays observations, each at its given second, with a limit of 30 s. Describes the container's final state.
    fn outcome(policy: Policy, story: &[(u64, Observation)]) -> String {
        let begun = Instant::now();
        let (mut container, mut now) =
            (Supervision::new(policy, false, Duration::from_secs(30), begun), begun);
        for (second, observation) in story {
            now = begun + Duration::from_secs(*second);
            container.observe(*observation, now);
        }
        match (container.standing(now), container.life) {
            (Standing::Broken(_, reason), _) => format!("broken: {reason}"),
            (Standing::Left(problem), Life::Pausing { .. }) => format!("{problem}, and due"),
            (_, Life::Pausing { until }) => format!("pauses {:?}", until - now),
            (Standing::Done, _) => "done".into(),
            (standing, _) => {
                assert!(!container.is_restart_due(now), "{story:?}");
                standing.problem().map_or("runs".into(), String::from)
            }
        }
    }

    #[test]
    fn a_container_is_only_broken_after_lasting_trouble_and_never_by_its_owner() {
        use Policy::{Always, Never};
        for (policy, story, expected) in [
            (Never, &[(1, EXIT)][..], "done"),
            (Never, &[(1, CRASH)], "broken: exited (1)"),
            (Never, &[(1, CRASH), (2, StartedByOwner)], "runs"),
            (Never, &[(1, Ended { code: 1, is_early: true })], "pauses 100ms"),
            (Always, &[(1, CRASH), (2, Restarted), (11, Runs)], "restarting"),
            (Always, &[(1, CRASH), (2, Restarted), (12, Runs)], "runs"),
            (Always, &[(1, CRASH), (2, Restarted), (3, CRASH)], "pauses 200ms"),
            (Always, &[(1, CRASH), (2, Restarted), (61, Runs), (61, CRASH)], "broken: exited (1)"),
            (Always, &[(1, CRASH), (2, Restarted), (40, CRASH), (41, Restarted), (51, Runs)], "runs"),
            (Always, &[(1, CRASH), (2, Restarted), (62, Runs), (62, CRASH)], "pauses 100ms"),
            (Always, &[(20, EXIT), (21, Restarted), (55, EXIT)], "pauses 100ms"),
            (Always, &[(20, StoppedByOwner), (9999, Runs)], "stopped"),
            (Always, &[(20, CRASH), (20, StoppedByOwner), (9999, Runs)], "stopped"),
            (Always, &[(1, CRASH), (1, StoppedByOwner), (99, StartedByOwner), (99, CRASH)], "pauses 100ms"),
            (Always, &[(1, GOOD), (2, BAD), (3, StoppedByOwner), (99, Runs)], "stopped"),
            (Never, &[(20, EndedWithDocker), (9999, Runs)], "docker-stopped, and due"),
            (Always, &[(20, EndedWithDocker), (99, Restarted)], "runs"),
            (Always, &[(20, StoppedByOwner), (21, EndedWithDocker)], "stopped"),
            (Always, &[(1, BAD), (99, BAD)], "unhealthy"),
            (Always, &[(1, GOOD), (2, BAD), (32, Runs)], "broken: unhealthy"),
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

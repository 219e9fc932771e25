//! Waits for a VIP or a service that was just added, started or stopped.

use std::time::Duration;

use sfha_core::config::ServiceKind;
use sfha_proto::status::{ClusterStatus, ContainerProblem, Phase, ServiceState, ServiceStatus};

use super::Session;
use super::watch::{Look, Verdict};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::start::Start;
use crate::text::words::{Sentence, Tone, remains};

/// After a failure, the cluster tries again or tries the next node within this time.
pub const RETRY_TIMEOUT: Duration = Duration::from_secs(2);
/// systemd calls most units active before their program has read its configuration.
const SETTLING_TIME: Duration = Duration::from_millis(500);
/// A project needs longer to settle, because the exit of a container takes longer to reach the status.
const PROJECT_SETTLING_TIME: Duration = Duration::from_secs(2);
/// How long a resource is watched that no node tries to start.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3);
/// The longest start timeout of a service, and a margin.
const START_TIMEOUT: Duration = Duration::from_secs(620);
/// How long a missing container image may take to come from another node. sfha goes on fetching it after that.
const IMAGE_TIMEOUT: Duration = Duration::from_secs(60);
/// A longer wait is explained.
pub const PROGRESS_DELAY: Duration = Duration::from_secs(1);

/// The last status, and a line about the resource: where it runs, or what it waits for. Both are absent if the daemon
/// has gone or another operator has removed the resource.
type Started = (Option<ClusterStatus>, Option<Sentence>);

/// # Errors
/// `not-started`: no node can start the resource. It remains in the configuration.
pub async fn wait(session: &Session, name: &str) -> Result<Started, Problem> {
    let mut starting = Starting { name, ..Starting::default() };
    session.watch(|look| starting.judge(&look)).await.unwrap_or(Ok((None, None)))
}

/// What has been seen of a start. Its times count from the beginning of the wait.
#[derive(Default)]
struct Starting<'a> {
    name: &'a str,
    is_reported: bool,
    /// When a node last ran the resource, or tried to start it.
    tried: Duration,
    /// The state and the failures with which a service runs, and since when.
    run: Option<((ServiceState, u32), Duration)>,
}

impl Starting<'_> {
    fn judge(
        &mut self,
        &Look { answer: status, waited, now }: &Look<'_>,
    ) -> Verdict<Result<Started, Problem>> {
        let name = self.name;
        let Some(start) = Start::of(status, name, now) else { return Verdict::Done(Ok((None, None))) };
        let service = status.services.iter().find(|it| it.name == name);
        let run_of = |it: &ServiceStatus| (it.state.clone(), it.failures);
        self.run.take_if(|(seen, _)| service.map(run_of).as_ref() != Some(seen));
        let lacks_image = service
            .is_some_and(|it| it.container_problems.values().any(|it| *it == ContainerProblem::NoImage));
        let start = match start {
            Start::Failed { .. } if lacks_image && waited < IMAGE_TIMEOUT => {
                Start::UnderWay(t!("start-fetching-image", name = name))
            }
            other => other,
        };
        let is_over = match &start {
            Start::Active(_) | Start::Degraded(_) => {
                self.tried = waited;
                service.is_none_or(|it| {
                    waited - self.run.get_or_insert((run_of(it), waited)).1 >= settling_time(it)
                })
            }
            Start::UnderWay(_) => {
                self.tried = waited;
                false
            }
            Start::Waiting(_) => status.maintenance || waited - self.tried > IDLE_TIMEOUT,
            Start::Failed { .. } => waited - self.tried > RETRY_TIMEOUT,
        };
        match start {
            Start::Failed { why, remedy } if is_over => {
                let mut problem = Problem::local("not-started", 1, why, Some(remedy));
                problem.details.insert("name".to_owned(), name.into());
                Verdict::Done(Err(problem))
            }
            start if is_over || waited > START_TIMEOUT => {
                Verdict::Done(Ok((Some(status.clone()), Some(start.sentence()))))
            }
            Start::UnderWay(text) if !self.is_reported && waited > PROGRESS_DELAY => {
                self.is_reported = true;
                Verdict::Wait(vec![(Tone::Warn, text)])
            }
            _ => Verdict::QUIET,
        }
    }
}

fn settling_time(service: &ServiceStatus) -> Duration {
    if ServiceKind::of(&service.unit).project().is_some() { PROJECT_SETTLING_TIME } else { SETTLING_TIME }
}

/// Waits until the stop of a service is proven.
///
/// # Errors
/// `not-stopped`: its stop has failed, its node is lost, or another operator has started it.
pub async fn wait_stopped(session: &Session, name: &str) -> Result<(), Problem> {
    session.watch(|look| judge_stop(&look, name)).await?
}

fn judge_stop(&Look { answer: status, waited, .. }: &Look<'_>, name: &str) -> Verdict<Result<(), Problem>> {
    let Some(service) = status.services.iter().find(|it| it.name == name) else {
        return Verdict::Done(Ok(()));
    };
    let is_down = status.phase == Phase::Operational && service.state == ServiceState::Stopped;
    if is_down && service.stopped && service.waits_for.is_none() {
        return Verdict::Done(Ok(()));
    }
    let left = remains::sentences(service);
    // The first status may be older than the request.
    let is_idle = (is_down || !service.stopped) && waited > IDLE_TIMEOUT;
    if left.is_empty() && !is_idle && waited <= START_TIMEOUT {
        return Verdict::QUIET;
    }
    let next = if left.is_empty() { t!("service-not-stopped-next") } else { left.join("\n  ") };
    Verdict::Done(Err(Problem::local("not-stopped", 1, t!("service-not-stopped", name = name), Some(next))))
}

#[cfg(test)]
mod tests {
    use ServiceState::{Active, Failed, Stopped, Stopping};

    use super::*;
    use crate::demo::{Size, World};
    use crate::jobs::watch::tests::look;

    fn status(state: ServiceState, failures: u32, stopped: bool) -> ClusterStatus {
        let mut status = World::new(Size::Small, jiff::Timestamp::UNIX_EPOCH).status();
        let service = status.services.remove(0);
        status.services = vec![ServiceStatus { name: "app".into(), state, failures, stopped, ..service }];
        status
    }

    fn outcome<T>(verdict: Verdict<Result<T, Problem>>) -> String {
        match verdict {
            Verdict::Done(outcome) => outcome.map_or_else(|it| it.code, |_| "done".into()),
            Verdict::Wait(_) | Verdict::Unknown => "waits".into(),
        }
    }

    #[test]
    fn a_start_counts_once_the_same_run_has_settled_and_fails_once_nobody_tries() {
        // Each step has its millisecond, the state and the failures.
        for (story, expected) in [
            (&[(0, Active, 0), (499, Active, 0)][..], "waits"),
            (&[(0, Active, 0), (500, Active, 0)], "done"),
            (&[(0, Active, 0), (400, Active, 1), (800, Active, 1)], "waits"),
            (&[(0, Active, 0), (100, Failed, 1), (2000, Failed, 1)], "waits"),
            (&[(0, Active, 0), (100, Failed, 1), (2001, Failed, 1)], "not-started"),
            (&[(9000, ServiceState::Starting, 0), (9100, Failed, 1)], "waits"),
        ] {
            let mut starting = Starting { name: "app", ..Starting::default() };
            let each = story.iter().map(|(at, state, failures)| {
                outcome(starting.judge(&look(&status(state.clone(), *failures, false), *at)))
            });
            assert_eq!(each.reduce(|_, last| last).unwrap(), expected, "{story:?}");
        }
    }

    #[test]
    fn a_stop_counts_once_it_is_proven_and_fails_if_the_service_is_wanted_again() {
        for (state, stopped, millis, expected) in [
            (Stopped, true, 0, "done"),
            (Stopping, true, 60_000, "waits"),
            (Stopping, true, 621_000, "not-stopped"),
            (Active, false, 3000, "waits"),
            (Active, false, 3001, "not-stopped"),
        ] {
            let status = status(state, 0, stopped);
            assert_eq!(outcome(judge_stop(&look(&status, millis), "app")), expected, "{millis}");
        }
    }
}

//! Waits for a VIP or a service that was just added, started or stopped.

use std::time::Duration;

use jiff::Timestamp;
use sfha_core::config::ServiceKind;
use sfha_proto::status::{ClusterStatus, ContainerProblem, Phase, ServiceState, ServiceStatus};
use tokio::time::{Instant, sleep};

use super::Session;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::start::Start;
use crate::text::words::{Sentence, Tone, remains};

const STATUS_INTERVAL: Duration = Duration::from_millis(50);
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

/// Returns the last status, and a line about the resource: where it runs, or what it waits for. Both are absent if the
/// daemon has gone or another operator has removed it.
///
/// # Errors
/// `not-started`: no node can start it. It remains in the configuration.
pub async fn wait(
    session: &Session,
    name: &str,
) -> Result<(Option<ClusterStatus>, Option<Sentence>), Problem> {
    let (begun, mut is_reported) = (Instant::now(), false);
    let (mut tried, mut running_since) = (begun, None);
    loop {
        let Ok(status) = session.status().await else { return Ok((None, None)) };
        let Some(start) = Start::of(&status, name, Timestamp::now()) else {
            return Ok((None, None));
        };
        let service = status.services.iter().find(|it| it.name == name);
        let run = service.map(|it| (it.state.clone(), it.failures));
        running_since.take_if(|(seen, _)| *seen != run);
        let lacks_image = service
            .is_some_and(|it| it.container_problems.values().any(|it| *it == ContainerProblem::NoImage));
        let start = match start {
            Start::Failed { .. } if lacks_image && begun.elapsed() < IMAGE_TIMEOUT => {
                Start::UnderWay(t!("start-fetching-image", name = name))
            }
            other => other,
        };
        let is_over = match &start {
            Start::Active(_) | Start::Degraded(_) => {
                tried = Instant::now();
                service.is_none_or(|it| {
                    running_since.get_or_insert((run, tried)).1.elapsed() >= settling_time(it)
                })
            }
            Start::UnderWay(_) => {
                tried = Instant::now();
                false
            }
            Start::Waiting(_) => status.maintenance || tried.elapsed() > IDLE_TIMEOUT,
            Start::Failed { .. } => tried.elapsed() > RETRY_TIMEOUT,
        };
        match start {
            Start::Failed { why, remedy } if is_over => {
                let mut problem = Problem::local("not-started", 1, why, Some(remedy));
                problem.details.insert("name".to_owned(), name.into());
                return Err(problem);
            }
            start if is_over || begun.elapsed() > START_TIMEOUT => {
                return Ok((Some(status), Some(start.sentence())));
            }
            Start::UnderWay(text) if !is_reported && begun.elapsed() > PROGRESS_DELAY => {
                is_reported = true;
                session.progress(Tone::Warn, text);
            }
            _ => {}
        }
        sleep(STATUS_INTERVAL).await;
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
    let begun = Instant::now();
    loop {
        let status = session.status().await?;
        let Some(service) = status.services.iter().find(|service| service.name == name) else {
            return Ok(());
        };
        let is_down = status.phase == Phase::Operational && service.state == ServiceState::Stopped;
        if is_down && service.stopped && service.waits_for.is_none() {
            return Ok(());
        }
        let left = remains::sentences(service);
        // The first status may be older than the request.
        let is_idle = (is_down || !service.stopped) && begun.elapsed() > IDLE_TIMEOUT;
        if !left.is_empty() || is_idle || begun.elapsed() > START_TIMEOUT {
            let next = if left.is_empty() { t!("service-not-stopped-next") } else { left.join("\n  ") };
            return Err(Problem::local("not-stopped", 1, t!("service-not-stopped", name = name), Some(next)));
        }
        sleep(STATUS_INTERVAL).await;
    }
}

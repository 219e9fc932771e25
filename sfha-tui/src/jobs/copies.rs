//! Follows the copies of a replicated service until the status shows the result of a request.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use sfha_core::config::volume::Size;
use sfha_proto::message::{NameParams, method};
use sfha_proto::operation::Transfer;
use sfha_proto::replication::{CopyParams, CopyState, CopyStatus, DriverProblem};
use sfha_proto::status::{ServiceState, ServiceStatus, WaitCause};
use sfha_proto::{ErrorCode, Failure};
use tokio::time::{Instant, sleep};

use super::{Session, operation};
use crate::text::escape::visible;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Sentence, Tone, copies, operations};

pub const STATUS_INTERVAL: Duration = Duration::from_millis(200);

/// A job gives up when it has seen nothing but trouble for this long. The cluster keeps trying.
const TROUBLE_TIMEOUT: Duration = Duration::from_secs(30);

/// A job waits this long for a copy that has only its replay left.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(600);

/// The status shows a request within this time.
pub const STATUS_DELAY: Duration = Duration::from_secs(1);

pub async fn find(session: &Session, name: &str) -> Result<ServiceStatus, Problem> {
    let found =
        session.status().await?.services.into_iter().find(|it| it.name == name && it.in_sync.is_some());
    found.ok_or_else(|| sfha_core::refusal::invalid("name", name, "not-replicated").into())
}

/// Shows the progress until the service is active, and the copy of that node or of all is ready.
pub async fn wait(
    session: &Session,
    name: &str,
    node: Option<&str>,
    is_ready: fn(&ServiceStatus, &CopyStatus) -> bool,
) -> Result<Vec<Sentence>, Problem> {
    let (mut shown, mut first_seen, mut hopeful) = (BTreeMap::new(), BTreeMap::new(), Instant::now());
    let (begun, mut failing) = (hopeful, Duration::ZERO);
    loop {
        let (service, now) = (find(session, name).await?, Timestamp::now());
        let watched = || service.copies.iter().filter(|copy| node.is_none_or(|node| node == copy.node));
        let mut missing = watched().filter(|copy| !is_ready(&service, copy)).peekable();
        let is_active =
            service.state == ServiceState::Active && service.holder.iter().all(|it| service.is_in_sync(it));
        let lines = watched().map(|copy| copies::line(&service, copy, now));
        if is_active && missing.peek().is_none() {
            return Ok(lines.collect());
        }
        let advances = |copy: &CopyStatus| {
            copy.state == CopyState::Rebuilding
                || copy.lag_ms > Some(0)
                || copy.problem == Some(DriverProblem::Recovering)
                || (copy.replay_late && begun.elapsed() < REPLAY_TIMEOUT)
        };
        if missing.any(advances) || watched().any(|it| it.percent.is_some()) || service.waits_until.is_some()
        {
            hopeful = Instant::now();
        }
        // A rebuild that fails each time looks like progress in between.
        if watched().any(|copy| copy.state == CopyState::Outdated && copy.problem.is_some()) {
            failing += STATUS_INTERVAL;
        }
        if hopeful.elapsed().max(failing) > TROUBLE_TIMEOUT {
            let lines: Vec<String> = lines.map(|(_, text)| text).chain([t!("copies-missing-next")]).collect();
            return Err(Problem::local(
                "not-in-sync",
                1,
                t!("copies-missing", name = name),
                Some(lines.join("\n  ")),
            ));
        }
        for copy in watched().filter(|copy| copy.state == CopyState::Rebuilding) {
            let percent = copy.percent.unwrap_or(0);
            let before = shown.insert(copy.node.clone(), percent / 5);
            if before > Some(percent / 5) {
                first_seen.remove(&copy.node);
                if service.folders.is_empty() && service.unit.starts_with("postgresql@") {
                    session.progress(Tone::Warn, t!("copy-again", node = copy.node.as_str()));
                }
            }
            let (from, since) = *first_seen.entry(copy.node.clone()).or_insert((percent, Instant::now()));
            if before != Some(percent / 5) {
                let text = t!("copy-progress", node = copy.node.as_str(), percent = percent);
                session.progress(
                    Tone::Warn,
                    text + &operations::transfer(estimate(
                        &service,
                        percent,
                        whole_time(from, percent, since.elapsed()),
                    )),
                );
            }
        }
        sleep(STATUS_INTERVAL).await;
    }
}

/// Estimates how long a copy has run in all, from the time for which it was `watched` between two percentages. Returns
/// zero until the copy has advanced.
fn whole_time(from: u8, to: u8, watched: Duration) -> Duration {
    (watched * to.into()).checked_div(to.saturating_sub(from).into()).unwrap_or_default()
}

/// Estimates the bytes that a full copy of a volume has transferred, since the copy only reports a percentage.
fn estimate(service: &ServiceStatus, percent: u8, elapsed: Duration) -> Transfer {
    let primary =
        service.copies.iter().find(|it| it.state == CopyState::Primary).and_then(|it| it.volume.as_ref());
    let total_bytes =
        primary.map_or(0, |it| it.size_bytes.saturating_sub(it.free_bytes + Size(it.size_bytes).reserve()));
    Transfer {
        bytes: total_bytes / 100 * u64::from(percent),
        total_bytes,
        elapsed_ms: elapsed.as_millis() as u64,
    }
}

/// Has a replica restarted or rebuilt, and waits until it works again.
pub async fn carry_out(
    session: &Session,
    method: &'static str,
    params: &CopyParams,
) -> Result<Vec<Sentence>, Problem> {
    session.change(method, params).await?;
    sleep(STATUS_DELAY).await;
    let lines = wait(session, &params.name, Some(&params.node), ServiceStatus::works).await?;
    // A promotion cancels the request.
    if find(session, &params.name).await?.holder.as_ref() == Some(&params.node) {
        return Err(Failure::new(ErrorCode::AlreadySo).with("what", "is-primary").into());
    }
    Ok(lines)
}

pub async fn restart_all(session: &Session, name: &str) -> Result<Vec<Sentence>, Problem> {
    operation::run(
        session,
        method::OPERATION_RESTART_COPIES,
        name,
        &NameParams { name: name.to_owned() },
        |_| {},
    )
    .await?;
    wait(session, name, None, ServiceStatus::works).await
}

/// What is lost if the copy of that node becomes the primary; `None` if a plain move does it.
pub fn loss(service: &ServiceStatus, node: &str, now: Timestamp) -> Option<String> {
    let is_behind = service
        .waits_for
        .as_ref()
        .is_some_and(|it| it.code == WaitCause::CopyAhead && it.name.as_deref() != Some(node));
    let is_stale = |copy: &&CopyStatus| {
        is_behind
            || !(service.is_in_sync(node) || copy.replay_late || copy.behind)
            || copy.state == CopyState::Foreign
            || copies::problem_code(copy) == Some(DriverProblem::LacksFolder)
    };
    let copy = service.copies.iter().find(|copy| copy.node == node).filter(is_stale)?;
    let since = if copy.state == CopyState::Foreign {
        "none".to_owned()
    } else if copy.is_async {
        "async".to_owned()
    } else {
        copies::stale_since(copy, now)
    };
    let question = t!("ask-accept-loss", name = service.name.as_str(), node = node, since = since);
    Some(match copy.problem.as_ref().map(DriverProblem::parts) {
        Some((DriverProblem::LacksFolder, path)) => {
            format!("{}\n{question}", t!("loss-of-folder", node = node, path = visible(path)))
        }
        Some((DriverProblem::Incomplete, _)) if !service.folders.is_empty() => {
            format!(
                "{}\n{question}",
                t!("loss-of-volume", node = node, paths = visible(&service.folders.join(", ")))
            )
        }
        _ => question,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_only_counts_what_was_watched() {
        let seconds = |(from, to)| whole_time(from, to, Duration::from_secs(2)).as_secs();
        assert_eq!([(0, 10), (60, 80), (66, 66)].map(seconds), [2, 8, 0]);
    }
}

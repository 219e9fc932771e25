//! Follows the copies of a replicated service until the status shows the result of a request.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use sfha_core::config::volume::Size;
use sfha_proto::message::{NameParams, method};
use sfha_proto::operation::Transfer;
use sfha_proto::replication::{CopyParams, CopyState, CopyStatus, DriverProblem};
use sfha_proto::status::{ClusterStatus, ServiceState, ServiceStatus, WaitCause};
use sfha_proto::{ErrorCode, Failure};
use tokio::time::sleep;

use super::watch::{Look, STATUS_DELAY, Verdict};
use super::{Session, operation};
use crate::text::escape::visible;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Sentence, Tone, copies, operations};

/// A job gives up when it has seen nothing but trouble for this long. The cluster keeps trying.
const TROUBLE_TIMEOUT: Duration = Duration::from_secs(30);

/// A job waits this long for a copy that has only its replay left.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(600);

pub async fn find(session: &Session, name: &str) -> Result<ServiceStatus, Problem> {
    replicated(&session.status().await?, name).cloned()
}

pub fn replicated<'a>(status: &'a ClusterStatus, name: &str) -> Result<&'a ServiceStatus, Problem> {
    let found = status.services.iter().find(|it| it.name == name && it.in_sync.is_some());
    found.ok_or_else(|| sfha_core::refusal::invalid("name", name, "not-replicated").into())
}

/// Shows the progress until the service is active, and the copy of that node or of all is ready.
pub async fn wait(
    session: &Session,
    name: &str,
    node: Option<&str>,
    is_ready: fn(&ServiceStatus, &CopyStatus) -> bool,
) -> Result<Vec<Sentence>, Problem> {
    let mut copying = Copying { node, is_ready, seen: Seen::default() };
    let judge = |look: Look<'_>| match replicated(look.answer, name) {
        Ok(service) => copying.judge(service, &look),
        Err(problem) => Verdict::Done(Err(problem)),
    };
    session.watch(judge).await?
}

struct Copying<'a> {
    node: Option<&'a str>,
    is_ready: fn(&ServiceStatus, &CopyStatus) -> bool,
    seen: Seen,
}

/// What has been seen of the copies. Its times count from the beginning of the wait.
#[derive(Default)]
struct Seen {
    last_look: Duration,
    last_progress: Duration,
    /// For how long in all a rebuild has been failing.
    failing: Duration,
    /// By node: the percentage that was shown last, in steps of five.
    shown: BTreeMap<String, u8>,
    /// By node: the first percentage of its present rebuild, and when that was.
    first: BTreeMap<String, (u8, Duration)>,
}

impl Copying<'_> {
    fn judge(&mut self, service: &ServiceStatus, look: &Look<'_>) -> Verdict<Result<Vec<Sentence>, Problem>> {
        let (node, seen, waited) = (self.node, &mut self.seen, look.waited);
        let watched = || service.copies.iter().filter(|copy| node.is_none_or(|node| node == copy.node));
        let mut missing = watched().filter(|copy| !(self.is_ready)(service, copy)).peekable();
        let is_active =
            service.state == ServiceState::Active && service.holder.iter().all(|it| service.is_in_sync(it));
        let lines = watched().map(|copy| copies::line(service, copy, look.now));
        if is_active && missing.peek().is_none() {
            return Verdict::Done(Ok(lines.collect()));
        }
        let advances = |copy: &CopyStatus| {
            copy.state == CopyState::Rebuilding
                || copy.lag_ms > Some(0)
                || copy.problem == Some(DriverProblem::Recovering)
                || (copy.replay_late && waited < REPLAY_TIMEOUT)
        };
        if missing.any(advances) || watched().any(|it| it.percent.is_some()) || service.waits_until.is_some()
        {
            seen.last_progress = waited;
        }
        // A rebuild that fails each time looks like progress in between.
        if watched().any(|copy| copy.state == CopyState::Outdated && copy.problem.is_some()) {
            seen.failing += waited - seen.last_look;
        }
        seen.last_look = waited;
        if (waited - seen.last_progress).max(seen.failing) > TROUBLE_TIMEOUT {
            let lines = Vec::from_iter(lines.map(|(_, text)| text).chain([t!("copies-missing-next")]));
            let text = t!("copies-missing", name = service.name.as_str());
            return Verdict::Done(Err(Problem::local("not-in-sync", 1, text, Some(lines.join("\n  ")))));
        }
        let rebuilding = watched().filter(|copy| copy.state == CopyState::Rebuilding);
        Verdict::Wait(rebuilding.flat_map(|copy| seen.news(service, copy, waited)).collect())
    }
}

impl Seen {
    /// The progress of a rebuild, if that has advanced by a step or begun again.
    fn news(&mut self, service: &ServiceStatus, copy: &CopyStatus, waited: Duration) -> Vec<Sentence> {
        let (node, percent, mut lines) = (copy.node.as_str(), copy.percent.unwrap_or(0), Vec::new());
        let before = self.shown.insert(node.to_owned(), percent / 5);
        if before > Some(percent / 5) {
            self.first.remove(node);
            if service.folders.is_empty() && service.unit.starts_with("postgresql@") {
                lines.push((Tone::Warn, t!("copy-again", node = node)));
            }
        }
        let (from, since) = *self.first.entry(node.to_owned()).or_insert((percent, waited));
        if before != Some(percent / 5) {
            let transfer = estimate(service, percent, whole_time(from, percent, waited - since));
            let text = t!("copy-progress", node = node, percent = percent);
            lines.push((Tone::Warn, text + &operations::transfer(transfer)));
        }
        lines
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

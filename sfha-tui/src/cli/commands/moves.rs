//! `sfha failover` and `sfha standby`: they end when the resources have moved.

use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value;
use sfha_proto::documents;
use sfha_proto::message::{FailoverDone, FailoverParams, Moved, NodeParams, method};
use sfha_proto::replication::{CopyState, CopyStatus, DriverProblem};
use sfha_proto::status::{ClusterStatus, Phase, ResourceProblem, ServiceStatus};
use sfha_proto::{ErrorCode, SCHEMA};
use tokio::time::Instant;

use super::{CHANGE_TIMEOUT, ask, call, end_or_explain, session, show, simulate, status};
use crate::cli::Global;
use crate::jobs::start::PROGRESS_DELAY;
use crate::jobs::watch::{Look, STATUS_DELAY, Verdict};
use crate::jobs::{MOVE_TIMEOUT, copies};
use crate::model::concerns;
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::{t, words};

/// As often as the primary measures the lag of its copies.
const CATCH_UP_INTERVAL: Duration = Duration::from_secs(2);
const CATCH_UP_NOTE_DELAY: Duration = Duration::from_secs(10);
/// The daemon looks for edits of a stopped volume every five seconds, and then has to take a snapshot.
const EDIT_DELAY: Duration = Duration::from_secs(8);

pub async fn failover(global: &Global, params: FailoverParams) -> Result<(), Problem> {
    if ask::asks(global) {
        confirm(global, &params).await?;
    }
    let before = status(global).await.ok();
    let begun = Instant::now();
    let (outcome, takeovers) = explained(global, move_when_caught_up(global, &params)).await;
    let mut done: FailoverDone = match outcome {
        Ok(done) => done,
        Err(problem) if problem.is(ErrorCode::AlreadySo) => {
            let wanted = takeovers.into_iter().filter(|it| params.to.as_ref() == Some(&it.to));
            as_done(wanted.collect(), begun).ok_or(problem)?
        }
        Err(problem)
            if let Some(before) = &before
                && (problem.is(ErrorCode::NoDaemon) || problem == Problem::connection_lost()) =>
        {
            let moves = session(global).watch(|look| moves_since(before, &params, &look)).await?;
            let undone = || Problem { message: t!("failover-interrupted"), ..Problem::connection_lost() };
            as_done(moves, begun).ok_or_else(undone)?
        }
        Err(problem) if problem.is(ErrorCode::StopFailed) => {
            return Err(with_remains(global, problem).await);
        }
        Err(problem) if problem.is(ErrorCode::NoCandidate) || problem.is(ErrorCode::TimedOut) => {
            let problem = super::carriers::explain(global, problem, &params.names).await;
            return Err(with_absence(global, problem, &params).await);
        }
        Err(problem) if problem.is(ErrorCode::NotInSync) => {
            return Err(with_copy_problems(global, problem, &params).await);
        }
        Err(problem) => return Err(for_a_node(global, problem, &params).await),
    };
    let accepted = Instant::now();
    let names: Vec<&str> = done.moves.iter().map(|moved| moved.name.as_str()).collect();
    if !super::carriers::routed(global, &names).await?.is_empty() {
        done.elapsed_ms += u64::try_from(accepted.elapsed().as_millis()).unwrap_or_default();
    }
    // Once a VIP has moved, the status no longer names what has stayed behind. A confirmation has named it already.
    before
        .iter()
        .filter(|_| !ask::asks(global))
        .flat_map(|it| concerns::left_behind(it, |name| names.contains(&name)))
        .for_each(super::note);
    show(global, &done, |done, paint| {
        let lines = words::moved(done, |names| names.join(", "));
        lines.into_iter().map(|line| format!("{} {line}\n", paint.mark(words::Tone::Good))).collect()
    })
}

/// While the copy of a volume receives a large upload, the application keeps running where it is.
async fn move_when_caught_up(global: &Global, params: &FailoverParams) -> Result<FailoverDone, Problem> {
    let (begun, mut is_explained) = (Instant::now(), global.json);
    loop {
        let problem = match call(global, method::FAILOVER, params, MOVE_TIMEOUT).await {
            Err(problem) if problem.is(ErrorCode::NotInSync) && !problem.details.contains_key("what") => {
                problem
            }
            outcome => return outcome,
        };
        let name = problem.details.get("resource").and_then(Value::as_str).unwrap_or_default();
        let is_coming = |copy: &CopyStatus| {
            copy.volume.is_some()
                && copy.state == CopyState::Following
                && !copy.is_async
                && params.to.iter().all(|to| *to == copy.node)
        };
        if begun.elapsed() > MOVE_TIMEOUT
            || !copies::find(&session(global), name).await.is_ok_and(|it| it.copies.iter().any(is_coming))
        {
            return Err(problem);
        }
        if begun.elapsed() > CATCH_UP_NOTE_DELAY && !std::mem::replace(&mut is_explained, true) {
            paint::err(&t!("move-waits-for-copy", name = name));
        }
        tokio::time::sleep(CATCH_UP_INTERVAL).await;
    }
}

/// Waits for a move. Prints a note if the move takes long, and another if a holder's failed disk is the cause. Also
/// returns the services that have left such a disk meanwhile.
async fn explained<T>(global: &Global, moving: impl Future<Output = T>) -> (T, Vec<Moved>) {
    let mut moving = std::pin::pin!(moving);
    if let Some(done) = end_or_explain(global, moving.as_mut(), PROGRESS_DELAY, &t!("moving")).await {
        return (done, Vec::new());
    }
    let services = async || status(global).await.map(|status| status.services).unwrap_or_default();
    let (before, done) = tokio::join!(services(), moving);
    let mut takeovers = Vec::new();
    for service in services().await {
        let holder = before.iter().find(|it| it.name == service.name).and_then(|it| it.holder.clone());
        let lines = failed_disk(&service, holder.as_deref());
        if let Some(to) = service.holder.filter(|it| !lines.is_empty() && holder.as_ref() != Some(it)) {
            takeovers.push(Moved { name: service.name, from: holder, to });
        }
        lines.into_iter().for_each(super::note);
    }
    (done, takeovers)
}

/// Judges a move whose daemon has ended before its answer. The cluster goes on with the move. The result is empty unless
/// all that the operator has named has moved.
fn moves_since(before: &ClusterStatus, params: &FailoverParams, look: &Look<'_>) -> Verdict<Vec<Moved>> {
    let holder = |status: &ClusterStatus, name: &str| status.works_on(name).map(|node| node.to_string());
    let (mut moves, mut is_under_way) = (Vec::new(), false);
    for name in before.readiness().map(|it| it.name) {
        match (holder(before, name), holder(look.answer, name)) {
            (Some(_), None) => is_under_way = true,
            (from, Some(to)) if from.as_ref() != Some(&to) && params.to.iter().all(|it| *it == to) => {
                moves.push(Moved { name: name.to_owned(), from, to });
            }
            _ => {}
        }
    }
    let is_whole =
        !moves.is_empty() && params.names.iter().all(|name| moves.iter().any(|it| it.name == *name));
    match is_under_way {
        false if is_whole => Verdict::Done(moves),
        false if look.waited >= STATUS_DELAY => Verdict::Done(Vec::new()),
        true if look.waited >= MOVE_TIMEOUT => Verdict::Done(Vec::new()),
        _ => Verdict::QUIET,
    }
}

/// `None` without any move.
fn as_done(moves: Vec<Moved>, begun: Instant) -> Option<FailoverDone> {
    Some(FailoverDone {
        schema: SCHEMA,
        moved: moves.iter().map(|it| it.name.clone()).collect(),
        to: moves.first()?.to.clone(),
        elapsed_ms: u64::try_from(begun.elapsed().as_millis()).unwrap_or_default(),
        moves,
    })
}

/// Returns warnings if the disk of the service's `holder` has failed. A service leaves such a disk without a last
/// snapshot, even if an operator has asked for the move.
fn failed_disk(service: &ServiceStatus, holder: Option<&str>) -> Vec<words::Sentence> {
    let has_failed = |copy: &&CopyStatus| {
        holder == Some(&copy.node)
            && matches!(copy.problem, Some(DriverProblem::DiskStalled | DriverProblem::DiskError))
    };
    let Some(copy) = service.copies.iter().find(has_failed) else { return Vec::new() };
    let mut lines = vec![words::copies::line(service, copy, Timestamp::now())];
    if service.holder.as_deref() != holder && !service.folders.is_empty() {
        let (name, node) = (service.name.as_str(), copy.node.as_str());
        lines.push((words::Tone::Bad, t!("moved-from-failed-disk", name = name, node = node)));
    }
    lines
}

/// Adds what a failed stop has left, and what to do.
async fn with_remains(global: &Global, problem: Problem) -> Problem {
    let services = status(global).await.map(|status| status.services).unwrap_or_default();
    let name = problem.details.get("name").and_then(Value::as_str);
    let service = services.iter().find(|service| Some(service.name.as_str()) == name);
    let lines = service.map(words::remains::sentences).filter(|lines| !lines.is_empty());
    let next = lines.map(|lines| lines.join("\n  "));
    Problem { next: next.or(problem.next), ..problem }
}

/// Adds a hint to the problem if the node that the operator has named is offline.
async fn with_absence(global: &Global, problem: Problem, params: &FailoverParams) -> Problem {
    let nodes = status(global).await.map(|status| status.nodes).unwrap_or_default();
    let absent = nodes.iter().find(|it| params.to.as_ref() == Some(&it.name) && !it.online);
    let next = absent.map(|it| t!("failover-offline", node = it.name.as_str()));
    Problem { next: next.or(problem.next), ..problem }
}

/// Adds what is wrong with the copies that could not take over.
async fn with_copy_problems(global: &Global, problem: Problem, params: &FailoverParams) -> Problem {
    let name = problem.details.get("resource").and_then(Value::as_str).unwrap_or_default();
    let Ok(service) = copies::find(&session(global), name).await else { return problem };
    let is_meant = |it: &&CopyStatus| params.to.as_ref().map_or(it.problem.is_some(), |to| *to == it.node);
    let lines = service
        .copies
        .iter()
        .filter(is_meant)
        .map(|it| words::copies::line(&service, it, Timestamp::now()).1);
    Problem { next: Some(Vec::from_iter(lines.chain(problem.next)).join("\n  ")), ..problem }
}

/// Explains `sfha failover node2`, where `--to` or `--from` was forgotten.
async fn for_a_node(global: &Global, problem: Problem, params: &FailoverParams) -> Problem {
    if !problem.is(ErrorCode::NotFound) {
        return problem;
    }
    let nodes = status(global).await.map(|status| status.nodes).unwrap_or_default();
    let Some(node) = nodes.iter().find(|node| params.names.contains(&node.name)) else { return problem };
    let node = node.name.as_str();
    Problem {
        message: t!("failover-node", node = node),
        next: Some(t!("failover-node-next", node = node)),
        ..problem
    }
}

/// Shows what would move, and asks. If nothing would, the daemon's answer has the reason.
async fn confirm(global: &Global, params: &FailoverParams) -> Result<(), Problem> {
    match simulate::forecast(global, params.event()).await {
        Ok(step) if step.refused.is_some() || step.changes.is_empty() => return Ok(()),
        Ok(step) => {
            paint::err(simulate::changes(&step, Paint::stderr()).trim_end());
            // The cluster obeys an operator even if the new node is not ready.
            let status = status(global).await.ok();
            let moved = status
                .iter()
                .flat_map(|it| it.readiness())
                .filter(|it| step.changes.iter().any(|change| change.name == it.name));
            let mut hindered = words::readiness::hindered_in_short(moved);
            hindered.retain(|it| {
                step.changes.iter().flat_map(|change| &change.to).any(|to| it.nodes.contains(&to.as_str()))
            });
            hindered.iter().for_each(|it| super::note(it.advice()));
            let moves = |name: &str| step.changes.iter().any(|it| it.name == name);
            status.iter().flat_map(|it| concerns::left_behind(it, moves)).for_each(super::note);
        }
        Err(problem) => paint::err(&t!("plan-unknown", why = problem.message)),
    }
    ask::confirm(global, &t!("ask-failover"))
}

pub async fn standby(global: &Global, node: Option<String>) -> Result<(), Problem> {
    let _: Value = call(global, method::STANDBY, &NodeParams { node: node.clone() }, CHANGE_TIMEOUT).await?;
    let (text, _) = explained(global, emptied(global, node.as_deref())).await;
    show(global, &documents::done(), |_, _| format!("{text}\n"))
}

/// Waits until the resources of a node in standby have left it, and reports what became of them.
async fn emptied(global: &Global, node: Option<&str>) -> String {
    // The node is in standby, whatever becomes of this daemon.
    let plain = |_| node.map_or_else(|| t!("done-standby-here"), |node| t!("done-standby", node = node));
    session(global).watch(|look| Verdict::of(judge_standby(&look, node))).await.unwrap_or_else(plain)
}

fn judge_standby(&Look { answer: status, waited, .. }: &Look<'_>, node: Option<&str>) -> Option<String> {
    let node = node.unwrap_or(&status.node);
    if !status.nodes.iter().any(|known| known.name == node && known.standby) {
        // The status is older than the request, or another operator has already ended the standby.
        return Some(t!("done-standby", node = node));
    }
    let left = held(status, node);
    let unsent = Vec::from_iter(status.services.iter().filter(|it| it.waits_for_writes_of(node)));
    let may_be_edited = status.services.iter().any(|it| it.stopped && !it.folders.is_empty());
    let is_settled = status.phase == Phase::Operational
        && (!may_be_edited || !unsent.is_empty() || waited > EDIT_DELAY)
        && unsent.iter().all(|it| {
            // The copies of a database are only compared once a node is to take it.
            let is_idle = it.folders.is_empty() && it.holder.is_none() && it.target.is_none();
            is_idle || !it.can_pass_on_writes_of(node) || status.is_maintained(&it.name)
        })
        && left.iter().all(|(name, problem)| {
            status.is_maintained(name) || *problem == Some(&ResourceProblem::StopFailed)
        });
    if !is_settled && waited <= MOVE_TIMEOUT {
        return None;
    }
    let names = Vec::from_iter(left.iter().map(|(name, _)| *name)).join(", ");
    Some(match (left.is_empty(), left.iter().all(|(name, _)| status.is_maintained(name))) {
        (true, _) if unsent.is_empty() => t!("done-standby-empty", node = node),
        (true, _) => {
            let names = Vec::from_iter(unsent.iter().map(|it| it.name.as_str())).join(", ");
            t!("done-standby-unsent", node = node, names = names)
        }
        (false, true) => t!("done-standby-maintenance", node = node, names = names),
        (false, false) => t!("done-standby-left", node = node, names = names),
    })
}

/// The resources that a node holds, and their problems.
fn held<'a>(status: &'a ClusterStatus, node: &str) -> Vec<(&'a str, Option<&'a ResourceProblem>)> {
    let vips = status.vips.iter().map(|vip| (&vip.name, &vip.holder, &vip.problem));
    let services = status.services.iter().map(|service| (&service.name, &service.holder, &service.problem));
    let here = vips.chain(services).filter(|(_, holder, _)| holder.as_deref() == Some(node));
    here.map(|(name, _, problem)| (name.as_str(), problem.as_ref())).collect()
}

#[cfg(test)]
mod tests {
    use sfha_proto::status::VipState::{Active, Stopped};

    use super::*;

    #[test]
    fn a_move_that_has_lost_its_daemon_is_judged_by_the_status() {
        let with = |node: &str, state| {
            let mut status: ClusterStatus = crate::fixtures::fixture("healthy");
            (status.vips[0].holder, status.vips[0].state) = (Some(node.to_owned()), state);
            status
        };
        let (before, params) =
            (with("node1", Active), FailoverParams { to: Some("node2".into()), ..Default::default() });
        let moved =
            Moved { name: before.vips[0].name.clone(), from: Some("node1".into()), to: "node2".into() };
        for (node, state, waited, expected) in [
            ("node2", Active, Duration::ZERO, Verdict::Done(vec![moved])),
            ("node2", Stopped, STATUS_DELAY, Verdict::QUIET),
            ("node2", Stopped, MOVE_TIMEOUT, Verdict::Done(Vec::new())),
            ("node1", Active, Duration::ZERO, Verdict::QUIET),
            ("node1", Active, STATUS_DELAY, Verdict::Done(Vec::new())),
            ("node3", Active, STATUS_DELAY, Verdict::Done(Vec::new())),
        ] {
            let look = Look { answer: &with(node, state), waited, now: Timestamp::UNIX_EPOCH };
            assert_eq!(moves_since(&before, &params, &look), expected, "{node} {waited:?}");
        }
    }
}

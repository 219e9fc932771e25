//! `sfha stonith`

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use sfha_proto::documents::{self, Fenced, sorted};
use sfha_proto::fencing::{
    ConfirmParams, FenceParams, FencedNodeParams, FencingEntry, FencingHappened, FencingHistory,
    FencingHistoryParams, FencingPhase, FencingPlan, FencingStatus, FencingTestParams, FencingTested,
    NodeFencing,
};
use sfha_proto::message::method;
use sfha_proto::{ErrorCode, Failure};

use super::{CHANGE_TIMEOUT, READ_TIMEOUT, ask, call, change, show};
use crate::cli::{Global, StonithTask};
use crate::text::fencing;
use crate::text::paint;
use crate::text::problem::Problem;
use crate::text::t;

pub mod setup;
mod text;

/// Time limit of a test, which tries every level of every node in turn.
const TEST_TIMEOUT: Duration = Duration::from_secs(300);
const STATUS_INTERVAL: Duration = Duration::from_millis(200);
/// How long `sfha stonith fence` waits for the node to be off.
const FENCE_TIMEOUT: Duration = Duration::from_secs(180);
const POLL_INTERVAL: Duration = Duration::from_millis(300);

pub async fn run(global: &Global, task: StonithTask) -> Result<(), Problem> {
    match task {
        StonithTask::Status => {
            let status: FencingStatus =
                call(global, method::STONITH_STATUS, &json!({}), READ_TIMEOUT).await?;
            show(global, &status, text::status)
        }
        StonithTask::Fence { node, dry_run } => fence(global, node, dry_run).await,
        StonithTask::Unfence { node } => {
            ask::confirm(global, &t!("ask-unfence", node = node.as_str()))?;
            unfence(global, node).await
        }
        StonithTask::Confirm { node, reason } => {
            ask::typed(global, &t!("ask-stonith-confirm", node = node.as_str()), &node)?;
            let done = t!("done-stonith-confirm", node = node.as_str());
            change(global, method::STONITH_CONFIRM, &ConfirmParams { node, why: reason }, done).await
        }
        StonithTask::History { limit } => {
            let params = FencingHistoryParams { limit };
            let history: FencingHistory =
                call(global, method::STONITH_HISTORY, &params, READ_TIMEOUT).await?;
            show(global, &history, text::history)
        }
        StonithTask::Test { node } => {
            let params = FencingTestParams { node };
            let tested: FencingTested = call(global, method::STONITH_TEST, &params, TEST_TIMEOUT).await?;
            let outcome = judge(&tested, t!("stonith-test-failed-next"));
            if outcome.is_ok() || !global.json {
                show(global, &tested, text::tested)?;
            }
            outcome
        }
        StonithTask::Setup(task) => setup::run(global, *task).await,
    }
}

/// Reports failed tests as an error; its JSON document has the results, too.
fn judge(tested: &FencingTested, next: String) -> Result<(), Problem> {
    let failed = tested.results.iter().filter(|result| result.error.is_some()).count();
    if failed == 0 {
        return Ok(());
    }
    let problem = Problem::local("test-failed", 1, t!("stonith-test-failed", count = failed), Some(next));
    Err(problem.beside(sorted(tested)))
}

async fn fence(global: &Global, node: String, dry_run: bool) -> Result<(), Problem> {
    if !dry_run {
        ask::destructive(global, &t!("ask-fence", node = node.as_str()))?;
    }
    let params = FenceParams { node: node.clone(), dry_run };
    let plan: FencingPlan = call(global, method::STONITH_FENCE, &params, super::CHANGE_TIMEOUT).await?;
    if dry_run {
        return show(global, &plan, text::plan);
    }
    let fenced = follow(global, &node).await?;
    let document = sorted(Fenced { plan: &plan, phase: fenced.phase, proof: fenced.proof });
    let how = match fenced.phase {
        Some(_) => fencing::details(&fenced, 0),
        None => t!("happened-returned"),
    };
    show(global, &document, |_, paint| text::fenced(&node, &how, paint))
}

/// Waits until the node is fenced, and prints each phase once.
async fn follow(global: &Global, name: &str) -> Result<NodeFencing, Problem> {
    let until = Instant::now() + FENCE_TIMEOUT;
    let quiet = global.json || !std::io::stderr().is_terminal();
    let mut last: Option<NodeFencing> = None;
    loop {
        let status: FencingStatus = call(global, method::STONITH_STATUS, &json!({}), READ_TIMEOUT).await?;
        let node = status.fencing.nodes.into_iter().find(|node| node.name == name);
        match (node, &last) {
            (Some(node), _) if node.phase == Some(FencingPhase::Fenced) => return Ok(node),
            (Some(node), _) if node.phase == Some(FencingPhase::Failed) => {
                let unknown = || {
                    Failure::new(ErrorCode::FenceFailed).with("driver", "stonith").with("cause", "unknown")
                };
                return Err(node.error.unwrap_or_else(unknown).into());
            }
            (Some(node), _) if node.phase.is_some() => {
                let known = last.as_ref().map(|last| (last.phase, last.held));
                if !quiet && known != Some((node.phase, node.held)) {
                    let (_, word) = fencing::phase(node.phase);
                    paint::err(&format!("  {word} {}", fencing::details(&node, 0)));
                }
                last = Some(node);
            }
            // No phase any more: the node is a member again already.
            (Some(node), Some(_)) => return Ok(node),
            _ => {}
        }
        if Instant::now() >= until {
            return Err(timed_out().into());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn timed_out() -> Failure {
    Failure::new(ErrorCode::TimedOut).with("what", "fencing").with("seconds", FENCE_TIMEOUT.as_secs())
}

/// Asks for the node to be switched on, and waits for the answer of its device.
async fn unfence(global: &Global, node: String) -> Result<(), Problem> {
    let params = FencedNodeParams { node: node.clone() };
    let _: Value = call(global, method::STONITH_UNFENCE, &params, CHANGE_TIMEOUT).await?;
    let begun = Instant::now();
    let done = loop {
        let all = FencingHistoryParams { limit: None };
        let history = call::<_, FencingHistory>(global, method::STONITH_HISTORY, &all, READ_TIMEOUT).await;
        let entries = history.map(|history| history.entries).unwrap_or_default();
        let steps = [FencingHappened::SwitchOn, FencingHappened::SwitchedOn, FencingHappened::SwitchOnFailed];
        match entries.into_iter().rfind(|entry| entry.node == node && steps.contains(&entry.what)) {
            Some(FencingEntry { error: Some(failure), .. }) => return Err(failure.into()),
            Some(FencingEntry { what: FencingHappened::SwitchedOn, .. }) => {
                break t!("event-unfence-done", node = node.as_str());
            }
            Some(_) if begun.elapsed() < TEST_TIMEOUT => tokio::time::sleep(STATUS_INTERVAL).await,
            _ => break t!("done-unfence", node = node.as_str()),
        }
    };
    show(global, &documents::done(), |_, _| format!("{done}\n"))
}

//! `sfha stonith`

use std::io::IsTerminal;
use std::time::Duration;

use serde_json::{Value, json};
use sfha_proto::documents::{self, Fenced, sorted};
use sfha_proto::fencing::{
    ConfirmParams, FenceParams, FencedNodeParams, FencingEntry, FencingHappened, FencingHistory,
    FencingHistoryParams, FencingPhase, FencingPlan, FencingStatus, FencingTestParams, FencingTested,
    NodeFencing,
};
use sfha_proto::message::method;
use sfha_proto::{ErrorCode, Failure};

use super::{CHANGE_TIMEOUT, READ_TIMEOUT, ask, call, change, session, show};
use crate::cli::{Global, StonithTask};
use crate::jobs::watch::{Look, Verdict};
use crate::text::fencing;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::Tone;

pub mod setup;
mod text;

/// Time limit of a test, which tries every level of every node in turn.
const TEST_TIMEOUT: Duration = Duration::from_secs(300);
/// How long `sfha stonith fence` waits for the node to be off.
const FENCE_TIMEOUT: Duration = Duration::from_secs(180);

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
    let (is_shown, mut last) = (std::io::stderr().is_terminal(), None);
    let ask = async || call(global, method::STONITH_STATUS, &json!({}), READ_TIMEOUT).await;
    let judge =
        |look: Look<'_, FencingStatus>| match look.answer.fencing.nodes.iter().find(|it| it.name == name) {
            Some(node) if node.phase == Some(FencingPhase::Failed) => {
                let unknown = || {
                    Failure::new(ErrorCode::FenceFailed).with("driver", "stonith").with("cause", "unknown")
                };
                Verdict::Done(Err(node.error.clone().unwrap_or_else(unknown).into()))
            }
            Some(node) if node.phase == Some(FencingPhase::Fenced) => Verdict::Done(Ok(node.clone())),
            // A node that has lost its phase is a member again already.
            Some(node) if node.phase.is_none() && last.is_some() => Verdict::Done(Ok(node.clone())),
            _ if look.waited >= FENCE_TIMEOUT => Verdict::Done(Err(timed_out().into())),
            Some(node)
                if node.phase.is_some() && last.replace((node.phase, node.held)) != last && is_shown =>
            {
                let line = format!("  {} {}", fencing::phase(node.phase).1, fencing::details(node, 0));
                Verdict::Wait(vec![(Tone::Plain, line)])
            }
            _ => Verdict::QUIET,
        };
    session(global).watch_by(ask, judge).await?
}

fn timed_out() -> Failure {
    Failure::new(ErrorCode::TimedOut).with("what", "fencing").with("seconds", FENCE_TIMEOUT.as_secs())
}

/// Asks for the node to be switched on, and waits for the answer of its device.
async fn unfence(global: &Global, node: String) -> Result<(), Problem> {
    let params = FencedNodeParams { node: node.clone() };
    let _: Value = call(global, method::STONITH_UNFENCE, &params, CHANGE_TIMEOUT).await?;
    let all = FencingHistoryParams { limit: None };
    let ask = async || call(global, method::STONITH_HISTORY, &all, READ_TIMEOUT).await;
    let asked = || Ok(t!("done-unfence", node = node.as_str()));
    let judge = |look: Look<'_, FencingHistory>| {
        let steps = [FencingHappened::SwitchOn, FencingHappened::SwitchedOn, FencingHappened::SwitchOnFailed];
        match look.answer.entries.iter().rfind(|entry| entry.node == node && steps.contains(&entry.what)) {
            Some(FencingEntry { error: Some(failure), .. }) => Verdict::Done(Err(failure.clone())),
            Some(FencingEntry { what: FencingHappened::SwitchedOn, .. }) => {
                Verdict::Done(Ok(t!("event-unfence-done", node = node.as_str())))
            }
            Some(_) if look.waited < TEST_TIMEOUT => Verdict::QUIET,
            _ => Verdict::Done(asked()),
        }
    };
    let done = session(global).watch_by(ask, judge).await.unwrap_or_else(|_| asked())?;
    show(global, &documents::done(), |_, _| format!("{done}\n"))
}

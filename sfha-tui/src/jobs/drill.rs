//! Asks for a drill, and waits for its report.

use sfha_proto::drill::{DRILL, DrillParams, DrillReport};
use sfha_proto::history::{History, HistoryParams};
use sfha_proto::message::method;

use super::{CHANGE_TIMEOUT, READ_TIMEOUT, Session, operation};
use crate::model::concerns;
use crate::text::problem::Problem;
use crate::text::words::{self, Sentence};

pub async fn plan(session: &Session, params: &DrillParams) -> Result<(DrillReport, Vec<Sentence>), Problem> {
    let params = DrillParams { dry_run: true, ..params.clone() };
    let plan: DrillReport = session.call(method::OPERATION_DRILL, &params, READ_TIMEOUT).await?;
    let recent = HistoryParams { limit: Some(1000), ..HistoryParams::default() };
    let history: Option<History> = session.call(method::HISTORY, &recent, READ_TIMEOUT).await.ok();
    let mut lines = words::drill::plan(&plan.trials, &history.map(|it| it.events).unwrap_or_default());
    let moves = |name: &str| plan.trials.iter().flat_map(|it| &it.resources).any(|it| it == name);
    lines.extend(session.status().await.iter().flat_map(|status| concerns::left_behind(status, moves)));
    Ok((plan, lines))
}

/// Runs a drill, and returns its report with the reason of a failure.
/// A drill that has begun has a report even if it fails.
pub async fn run(session: &Session, params: &DrillParams) -> Result<(DrillReport, Option<Problem>), Problem> {
    let mut report: DrillReport = session.call(method::OPERATION_DRILL, params, CHANGE_TIMEOUT).await?;
    let end = operation::follow(session, DRILL, report.operation, |status| {
        report.trials = status.operations.iter().flat_map(|it| it.trials.clone()).collect();
    });
    let problem = end.await.err();
    Ok((DrillReport { worked: problem.is_none(), ..report }, problem))
}

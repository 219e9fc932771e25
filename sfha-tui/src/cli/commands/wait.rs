//! `sfha status --wait`

use std::time::Duration;

use sfha_proto::ErrorCode;
use sfha_proto::findings::{Fault, Finding, Severity, findings};
use sfha_proto::readiness::Obstacle;
use sfha_proto::status::ClusterStatus;
use tokio::time::timeout;

use super::{session, show_status, status};
use crate::cli::Global;
use crate::jobs::watch::{Look, Lost, Verdict};
use crate::model::concerns;
use crate::text::problem::Problem;
use crate::text::{format, t};

/// Prints the status once it has no concerns. A daemon that does not answer yet is waited for.
///
/// # Errors
/// `timed-out`, with what is still wrong.
pub async fn until_all_ok(global: &Global, limit: Duration, mixed_versions: bool) -> Result<(), Problem> {
    let judge = |Look { answer: status, .. }: Look<'_>| {
        let is_ok = !awaits_check(status) && concerns(status, mixed_versions).is_empty();
        Verdict::of(is_ok.then(|| status.clone()))
    };
    // The operator's limit also counts for an absent daemon, however long it is.
    let all_ok = async {
        loop {
            match session(global).watch_by(async || status(global).await, judge).await {
                Err(Lost(problem)) if !problem.is(ErrorCode::NotPermitted) => {}
                outcome => return outcome.map_err(Problem::from),
            }
        }
    };
    let wrong = match timeout(limit, all_ok).await {
        Ok(status) => return show_status(global, &status?),
        Err(_) => match status(global).await {
            Ok(status) => match concerns(&status, mixed_versions) {
                // A check that has not failed yet is no error: it may have a long interval.
                wrong if wrong.is_empty() => return show_status(global, &status),
                wrong => wrong,
            },
            Err(problem) if problem.is(ErrorCode::NotPermitted) => return Err(problem),
            Err(problem) => vec![problem.message],
        },
    };
    let time = format::age(i64::try_from(limit.as_secs()).unwrap_or(i64::MAX));
    let message = format!("{}\n  {}", t!("not-all-ok", time = time), wrong.join("\n  "));
    let code = ErrorCode::TimedOut;
    Err(Problem::local(&code.as_str(), code.exit_status(), message, None))
}

fn awaits_check(status: &ClusterStatus) -> bool {
    findings(status).iter().any(|it| matches!(it.fault, Fault::CheckPending(_)))
}

fn concerns(status: &ClusterStatus, mixed_versions: bool) -> Vec<String> {
    let is_awaited = |finding: &Finding<'_>| match finding.fault {
        Fault::MixedVersions => !mixed_versions,
        // Only the operator can settle these, and scripts that add such a project or upgrade its nodes have to go on.
        Fault::NotReady(_, it) if it.reason == Obstacle::LocalData => false,
        Fault::ContainerUncovered(_) => false,
        _ => finding.severity > Severity::Info,
    };
    concerns::selected(status, is_awaited).into_iter().map(|concern| concern.text).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::demo::{Size, World};

    #[test]
    fn a_check_is_awaited_while_a_node_runs_it_without_a_result() {
        let mut status = World::new(Size::Small, jiff::Timestamp::now()).status();
        assert!(!awaits_check(&status));
        status.health[0].healthy = None;
        assert!(awaits_check(&status));
        status.health[0].nodes.clear();
        assert!(!awaits_check(&status));
    }

    #[test]
    fn different_versions_are_a_concern_unless_they_are_expected() {
        let mut status = World::new(Size::Small, jiff::Timestamp::now()).status();
        let before = concerns(&status, false);
        for (index, node) in status.nodes.iter_mut().enumerate() {
            node.program = Some(format!("0.6.{index}"));
        }
        assert_eq!(concerns(&status, false).len(), before.len() + 1);
        assert_eq!(concerns(&status, true), before);
    }
}

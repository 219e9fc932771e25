//! Tries a health check before it counts: one with a typo would take a healthy service down.

use sfha_proto::message::method;
use sfha_proto::settings::{CheckTestParams, CheckTested};

use super::{CHANGE_TIMEOUT, Session};

use crate::text::t;
use crate::text::words::{self, Sentence, Tone};

/// Asks on the holder of the resource, or on this node, with the other settings of `check`. `None` without a target.
pub async fn try_once(
    session: &Session,
    target: Option<&str>,
    resource: Option<&str>,
    check: Option<&str>,
) -> Option<Sentence> {
    let target = target.filter(|it| !it.is_empty())?;
    let params = CheckTestParams {
        target: target.to_owned(),
        resource: resource.filter(|it| !it.is_empty()).map(str::to_owned),
        check: check.map(str::to_owned),
    };
    Some(match session.call(method::CHECK_TEST, &params, CHANGE_TIMEOUT).await {
        Ok(CheckTested { node, error: None }) => (Tone::Good, t!("plan-check-passes", node = node)),
        Ok(CheckTested { node, error: Some(error) }) => {
            (Tone::Bad, t!("plan-check-fails", node = node, why = words::check_error(&error)))
        }
        // The holder may run an older version.
        Err(problem) => (Tone::Warn, t!("set-check-unknown", why = problem.message)),
    })
}

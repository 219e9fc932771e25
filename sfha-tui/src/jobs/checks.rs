//! Tries a health check before it counts: one with a typo would take a healthy service down.

use sfha_proto::message::method;
use sfha_proto::settings::{CheckTestParams, CheckTested};

use super::{CHANGE_TIMEOUT, Session};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Sentence, Tone};

/// Asks on the holder of the resource, or on this node. `None` without a target.
pub async fn try_once(
    session: &Session,
    target: Option<&str>,
    resource: Option<&str>,
) -> Result<Option<Sentence>, Problem> {
    let Some(target) = target.filter(|it| !it.is_empty()) else { return Ok(None) };
    let params = CheckTestParams {
        target: target.to_owned(),
        resource: resource.filter(|it| !it.is_empty()).map(str::to_owned),
    };
    let CheckTested { node, error } = session.call(method::CHECK_TEST, &params, CHANGE_TIMEOUT).await?;
    Ok(Some(match error {
        None => (Tone::Good, t!("plan-check-passes", node = node)),
        Some(error) => (Tone::Bad, t!("plan-check-fails", node = node, why = words::check_error(&error))),
    }))
}

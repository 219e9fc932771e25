//! Tries a health check before it counts: one with a typo would take a healthy service down.

use sfha_proto::message::{ServiceAddParams, method};
use sfha_proto::settings::{CheckTestParams, CheckTested};

use super::{CHANGE_TIMEOUT, Session};

use crate::text::t;
use crate::text::words::{self, Sentence, Tone};

/// The trial of the check of a service that is not added yet, on this node.
pub fn of_new_service(service: &ServiceAddParams) -> CheckTestParams {
    CheckTestParams { target: service.settings.check.clone().unwrap_or_default(), ..Default::default() }
}

/// The trial of a new target for the own check of a service or VIP, on its holder.
pub fn of_resource(name: &str, target: String) -> CheckTestParams {
    CheckTestParams {
        target,
        resource: Some(name.to_owned()),
        check: Some(name.to_owned()),
        timeout_ms: None,
    }
}

/// `None` without a target.
pub async fn try_once(session: &Session, params: CheckTestParams) -> Option<Sentence> {
    if params.target.is_empty() {
        return None;
    }
    Some(match session.call(method::CHECK_TEST, &params, CHANGE_TIMEOUT).await {
        Ok(CheckTested { node, error: None }) => (Tone::Good, t!("plan-check-passes", node = node)),
        Ok(CheckTested { node, error: Some(error) }) => {
            (Tone::Bad, t!("plan-check-fails", node = node, why = words::check_error(&error)))
        }
        Err(problem) => (Tone::Warn, t!("set-check-unknown", why = problem.message)),
    })
}

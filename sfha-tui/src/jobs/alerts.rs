//! Adds a target of alerts, and tests targets.

use std::time::Duration;

use sfha_proto::Secret;
use sfha_proto::alert::{AlertAddParams, AlertTestParams, AlertsTested, Language};
use sfha_proto::config::Applied;
use sfha_proto::message::method;

use super::{CHANGE_TIMEOUT, Session};
use crate::text::i18n::{self, Lang};
use crate::text::problem::Problem;

/// Long enough for sixteen nodes to send one after the other, and for the last one to time out.
const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Adds a target. The first target also sets the language of the messages to that of this program.
pub async fn add(session: &Session, name: String, url: Secret<String>) -> Result<Applied, Problem> {
    let language = if i18n::current() == Lang::French { Language::French } else { Language::English };
    session.call(method::ALERT_ADD, &AlertAddParams { name, url, language }, CHANGE_TIMEOUT).await
}

pub async fn test(session: &Session, name: Option<String>) -> Result<AlertsTested, Problem> {
    session.call(method::ALERT_TEST, &AlertTestParams { name }, TEST_TIMEOUT).await
}

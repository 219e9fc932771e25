//! Renews the cluster's secrets, and names those that only their issuer can renew.

use std::time::Duration;

use serde_json::json;
use sfha_core::config::replicas::redis_instance;
use sfha_proto::message::{Credentials, SecretsRotated, method};

use super::Session;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Sentence, Tone};

/// The daemon waits for a renewal that is under way, then for its own, and then for the ring.
const SECRETS_TIMEOUT: Duration = Duration::from_secs(85);

pub async fn renew(session: &Session) -> Result<(SecretsRotated, Vec<Sentence>), Problem> {
    let done: SecretsRotated = session.call(method::ROTATE_SECRETS, &json!({}), SECRETS_TIMEOUT).await?;
    // The schema of `not_renewed` allows no further value.
    let has_redis = session
        .status()
        .await
        .is_ok_and(|status| status.services.iter().any(|it| redis_instance(&it.unit).is_some()));
    let away = (!done.away.is_empty()).then(|| t!("secrets-away", nodes = done.away.join(", ")));
    let left = done.not_renewed.iter().map(|credentials| match credentials {
        Credentials::Fencing => t!("secrets-left-fencing"),
        Credentials::Providers => t!("secrets-left-providers"),
        Credentials::Qdevice => t!("secrets-left-qdevice"),
    });
    let left = left.chain(has_redis.then(|| t!("secrets-left-redis")));
    let mut lines = vec![(Tone::Good, t!("done-secrets"))];
    lines.extend(away.into_iter().chain(left).map(|note| (Tone::Warn, note)));
    Ok((done, lines))
}

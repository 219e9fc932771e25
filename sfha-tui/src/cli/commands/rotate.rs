//! `sfha mesh rotate-keys`, which prints each step of each node, and `sfha rotate-secrets`.

use std::time::Duration;

use serde_json::json;
use sfha_core::config::replicas::redis_instance;
use sfha_proto::message::{
    Credentials, Notification, NotificationKind, Progress, RotateDone, RotateParams, RotateStep,
    SecretsRotated, method,
};

use super::setup::steps::Steps;
use super::{READ_TIMEOUT, ask, call, show, status};
use crate::cli::Global;
use crate::client::Connection;
use crate::model::peer_config;
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::words::{self, Tone};
use crate::text::{format, t};

/// Time limit for all steps of one node.
const NODE_TIMEOUT: Duration = Duration::from_secs(60);
const MAX_NODES: u32 = 16;

/// The daemon waits for a renewal that is under way, and then for its own.
const SECRETS_TIMEOUT: Duration = Duration::from_secs(70);

pub async fn run(global: &Global, params: RotateParams) -> Result<(), Problem> {
    // If the mesh cannot be read, the rotation says why.
    if params.step != Some(RotateStep::Cleanup)
        && let Ok(mesh) = call(global, method::MESH_STATUS, &json!({}), READ_TIMEOUT).await
        && let Some(warning) = peer_config::cut_off_by_rotation(&mesh)
    {
        paint::err(&warning);
        ask::confirm(global, &t!("ask-rotate"))?;
    }
    let limit = if params.all { NODE_TIMEOUT * MAX_NODES } else { NODE_TIMEOUT };
    let steps = Steps::stderr();
    let on_progress = |notification: Notification| {
        if notification.event == NotificationKind::Progress
            && let Ok(progress) = notification.read::<Progress>()
        {
            let step = words::step(progress.step);
            let node = progress.node.unwrap_or_default();
            steps.note(&t!("step-of-node", node = node, step = step));
        }
    };
    let asked = async {
        let mut connection = Connection::open(&global.socket).await?;
        connection.call(method::MESH_ROTATE_KEYS, &params, limit, on_progress).await
    };
    let outcome: Result<RotateDone, Problem> = asked.await.map_err(Problem::from);
    steps.end(outcome.is_ok());
    show(global, &outcome?, |done, paint| text(done, &params, paint))
}

fn text(done: &RotateDone, params: &RotateParams, paint: Paint) -> String {
    let mut text = String::new();
    for node in &done.nodes {
        let (name, time) = (node.node.as_str(), format::millis(node.elapsed_ms));
        let line = match params.step {
            None => t!("done-rotated", node = name, time = time),
            Some(step) => t!("done-rotate-step", node = name, time = time, step = words::rotate_step(step)),
        };
        text += &format!("{} {line}\n", paint.mark(Tone::Good));
    }
    text
}

pub async fn secrets(global: &Global) -> Result<(), Problem> {
    let done: SecretsRotated = call(global, method::ROTATE_SECRETS, &json!({}), SECRETS_TIMEOUT).await?;
    // The schema of `not_renewed` allows no further value.
    let has_redis = status(global)
        .await
        .is_ok_and(|status| status.services.iter().any(|it| redis_instance(&it.unit).is_some()));
    show(global, &done, |done, paint| {
        let away = (!done.away.is_empty()).then(|| t!("secrets-away", nodes = done.away.join(", ")));
        let left = done.not_renewed.iter().map(|credentials| match credentials {
            Credentials::Fencing => t!("secrets-left-fencing"),
            Credentials::Providers => t!("secrets-left-providers"),
            Credentials::Qdevice => t!("secrets-left-qdevice"),
        });
        let left = left.chain(has_redis.then(|| t!("secrets-left-redis")));
        let notes: String =
            away.into_iter().chain(left).map(|note| format!("{} {note}\n", paint.mark(Tone::Warn))).collect();
        format!("{} {}\n{notes}", paint.mark(Tone::Good), t!("done-secrets"))
    })
}

//! `sfha mesh rotate-keys`, which prints each step of each node, and `sfha rotate-secrets`.

use std::time::Duration;

use serde_json::json;
use sfha_proto::message::{
    Notification, NotificationKind, Progress, RotateDone, RotateParams, RotateStep, method,
};

use super::setup::steps::Steps;
use super::{READ_TIMEOUT, ask, call, session, show};
use crate::cli::Global;
use crate::client::Connection;
use crate::jobs::secrets;
use crate::model::peer_config;
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::words::{self, Tone};
use crate::text::{format, t};

/// Time limit for all steps of one node.
const NODE_TIMEOUT: Duration = Duration::from_secs(60);
const MAX_NODES: u32 = 16;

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
    let (done, lines) = secrets::renew(&session(global)).await?;
    show(global, &done, |_, paint| paint.lines(&lines))
}

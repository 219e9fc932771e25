//! `sfha mesh rotate-keys`: prints each step of each node.

use std::time::Duration;

use sfha_proto::message::{Notification, NotificationKind, Progress, RotateDone, RotateParams, method};

use super::setup::steps::Steps;
use super::show;
use crate::cli::Global;
use crate::client::Connection;
use crate::text::paint::Paint;
use crate::text::problem::Problem;
use crate::text::words::{self, Tone};
use crate::text::{format, t};

/// Time limit for all steps of one node.
const NODE_TIMEOUT: Duration = Duration::from_secs(60);
const MAX_NODES: u32 = 16;

pub async fn run(global: &Global, params: RotateParams) -> Result<(), Problem> {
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

//! `sfha node remove` and `sfha leave`

use std::path::Path;
use std::time::Duration;

use serde_json::Value;
use sfha_proto::SOCKET_PATH;
use sfha_proto::documents;
use sfha_proto::message::{ForceParams, NameParams, method};

use super::{ask, call, change, show};
use crate::cli::Global;
use crate::model::units;
use crate::text::problem::Problem;
use crate::text::{paint, t};

/// Time limit of leaving, the hand-over of the node's resources included.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(90);

pub async fn remove_node(global: &Global, name: String) -> Result<(), Problem> {
    ask::destructive(global, &t!("ask-node-remove", node = name.as_str()))?;
    let done = format!("{}\n{}", t!("done-node-removed", node = name.as_str()), t!("node-removed-secrets"));
    change(global, method::NODE_REMOVE, &NameParams { name }, done).await
}

pub async fn leave(global: &Global, force: bool) -> Result<(), Problem> {
    ask::destructive(global, &if force { t!("ask-leave-force") } else { t!("ask-leave") })?;
    let _: Value = call(global, method::LEAVE, &ForceParams { force }, LEAVE_TIMEOUT).await?;
    // systemd manages only the daemon at the default socket.
    if global.socket == Path::new(SOCKET_PATH) && !units::disable().await {
        paint::err(&t!("not-disabled"));
    }
    let done = t!("done-left");
    show(global, &documents::done(), |_, _| format!("{done}\n"))
}

//! Queries the daemon of this node.

use std::path::Path;
use std::time::Duration;

use serde_json::json;
use sfha_proto::message::method;

use super::facts::Daemon;
use crate::tools::client::Client;

/// Timeout of all requests together.
const REQUESTS_TIMEOUT: Duration = Duration::from_secs(5);

/// `None` if the daemon does not answer.
pub async fn daemon(socket: &Path) -> Option<Daemon> {
    tokio::time::timeout(REQUESTS_TIMEOUT, conversation(socket)).await.ok()?
}

async fn conversation(socket: &Path) -> Option<Daemon> {
    let mut client = Client::open(socket).await?;
    let status = client.ask(method::STATUS, json!({})).await.ok();
    let mesh = client.ask(method::MESH_STATUS, json!({})).await.ok();
    Some(Daemon { version: client.version, status, mesh })
}

//! `sfhad hand-over`: moves this node's resources away, because its Corosync is about to stop.

use std::time::Duration;

use serde_json::{Value, json};
use sfha_proto::message::method;
use sfha_proto::status::ClusterStatus;
use sfha_proto::{ErrorCode, Failure};
use tracing::{info, warn};

use super::client::Client;
use crate::storage::paths::Paths;

/// A daemon that hangs must not keep Corosync from stopping.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);

/// What cannot move is logged. The daemon releases it when Corosync has stopped.
pub async fn run(paths: &Paths) {
    let connect = async {
        let mut client = Client::open(&paths.socket()).await?;
        let status: ClusterStatus = client.ask(method::STATUS, json!({})).await.ok()?;
        Some((client, status))
    };
    let Ok(Some((mut client, status))) = tokio::time::timeout(STATUS_TIMEOUT, connect).await else { return };
    let held = status.readiness().filter(|resource| resource.holder == Some(&status.node));
    let held: Vec<&str> = held.map(|resource| resource.name).collect();
    if held.is_empty() || move_away(&mut client, &status.node, &held).await.is_ok() {
        return;
    }
    // One that no other node can take must not hold up the rest.
    for name in held {
        if let Err(failure) = move_away(&mut client, &status.node, &[name]).await {
            warn!(name, %failure, "not handed over before corosync stops");
        }
    }
}

async fn move_away(client: &mut Client, node: &str, names: &[&str]) -> Result<(), Failure> {
    match client.ask::<Value>(method::FAILOVER, json!({"from": node, "names": names})).await {
        Err(failure) if failure.code != ErrorCode::AlreadySo => return Err(failure),
        _ => info!(?names, "handed over before corosync stops"),
    }
    Ok(())
}

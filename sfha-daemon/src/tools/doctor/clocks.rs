//! Compares the clocks of the other nodes with this one's. That takes this node's key, which only root can read.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::Instant;

use crate::clock::unix_now;
use crate::io::wireguard::PrivateKey;
use crate::peers::client::Server;
use crate::storage::store::Node;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// The names of the nodes that answer, and the seconds by which their clocks are ahead.
pub async fn offsets(here: &Node) -> Vec<(String, i64)> {
    let Some(key) = here.mesh.as_ref().map(|(_, key)| key).or(here.lan_key.as_ref()) else {
        return Vec::new();
    };
    let others = here.state.nodes.iter().filter(|(id, _)| **id != here.me);
    let offsets = others.map(|(_, node)| async move {
        let theirs = clock(&Server::node(node), key).await?;
        Some((node.name.clone(), theirs.saturating_sub(unix_now())))
    });
    join_all(offsets).await.into_iter().flatten().collect()
}

async fn clock(server: &Server, key: &PrivateKey) -> Option<i64> {
    let deadline = Instant::now() + ANSWER_TIMEOUT;
    server.open(key, deadline).await.ok()?.clock(deadline).await.ok()
}

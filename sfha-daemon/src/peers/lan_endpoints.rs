//! Collects the endpoints of the members on their LANs, for a node that joins.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use sfha_core::NodeId;
use tokio::time::Instant;

use crate::peers::api::Api;
use crate::peers::client::Server;

/// A member that takes longer to answer is left out. Its probes invite the new node to its LAN a few seconds later.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(1500);

pub(super) async fn collect(api: Api) -> BTreeMap<NodeId, SocketAddr> {
    let Some(mesh) = &api.mesh else { return BTreeMap::new() };
    let (state, status) = (api.core.state(), api.core.watch_status().borrow().clone());
    let (state, key, deadline) = (&state, &mesh.key(), Instant::now() + ANSWER_TIMEOUT);
    let mut asks = Vec::new();
    for node in status.nodes.iter().filter(|node| node.daemon && node.id != api.node.me) {
        asks.push(async move {
            let server = Server::node(state.nodes.get(&node.id)?);
            let connection = server.open(key, deadline).await.ok()?;
            Some((node.id, connection.lan_endpoint(deadline).await.ok()??))
        });
    }
    let own = mesh.lan_endpoint().map(|endpoint| (api.node.me, endpoint));
    join_all(asks).await.into_iter().flatten().chain(own).collect()
}

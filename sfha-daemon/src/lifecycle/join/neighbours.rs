//! A joining node calls its neighbours on their LAN before it starts Corosync. Its membership then never depends on a
//! path that would fail with the line of their router.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use sfha_core::NodeId;
use sfha_core::probing::path::lan::may_be_neighbour;
use sfha_core::state::mesh::{KEEPALIVE_S, host};
use sfha_proto::Failure;
use tokio::time::Instant;
use tracing::info;

use crate::error::internal;
use crate::io::netlink::Netlink;
use crate::io::systemd::Systemd;
use crate::io::wireguard::{Device, Peer, WireguardError};
use crate::mesh::{self, endpoints};
use crate::storage::store::Node;

/// How often a neighbour is called. A busy one may not know the new key at the first call, and WireGuard itself would
/// only call again after 5 s.
const CALLS: usize = 3;
const CALL_TIMEOUT: Duration = Duration::from_millis(300);

/// Opens a WireGuard session with each neighbour that answers, and saves the neighbour's endpoint for the next boot.
pub async fn meet(
    node: &Node,
    lan_endpoints: &BTreeMap<NodeId, SocketAddr>,
    netlink: &Netlink,
    systemd: &Systemd,
) -> Result<(), Failure> {
    let Some((file, key)) = &node.mesh else { return Ok(()) };
    let addresses = netlink.local_addresses().await.map_err(|error| internal("addresses", &error))?;
    let networks = Vec::from_iter(addresses.iter().map(|it| it.address).filter(|it| *it != file.address));
    let endpoint_of = |id: &NodeId| node.state.nodes.get(id)?.endpoint.as_ref()?.parse().ok();
    let candidate = |(id, lan): (&NodeId, &SocketAddr)| {
        let member = node.state.nodes.get(id)?;
        let peer = Peer {
            public_key: member.public_key.as_ref()?.parse().ok()?,
            endpoint: Some(*lan),
            allowed_ips: vec![host(member.address)],
            keepalive: Some(KEEPALIVE_S),
        };
        may_be_neighbour(*lan, &networks, endpoint_of(&node.me), endpoint_of(id)).then_some((*id, peer))
    };
    let candidates: BTreeMap<NodeId, Peer> = lan_endpoints.iter().filter_map(candidate).collect();
    if candidates.is_empty() {
        return Ok(());
    }
    let device = mesh::bring_up(file, key, netlink, systemd).await?;
    let neighbours = call(&device, &candidates).await.map_err(|error| mesh::failure(&error))?;
    info!(?neighbours, "looked for neighbours on the LAN");
    endpoints::save(&node.paths, neighbours)
}

/// Calls the candidates, and returns the endpoints of those that have answered. Only they stay on the device as peers.
async fn call(
    device: &Device,
    candidates: &BTreeMap<NodeId, Peer>,
) -> Result<BTreeMap<NodeId, SocketAddr>, WireguardError> {
    let all = Vec::from_iter(candidates.values().cloned());
    let mut answered = BTreeMap::new();
    // Drop all sessions first:
    // the member that has admitted this node may be a neighbour, with a session through the router.
    device.sync_peers(&[]).await?;
    for _ in 0..CALLS {
        device.sync_peers(&all).await?;
        let deadline = Instant::now() + CALL_TIMEOUT;
        for (id, peer) in candidates {
            if device.wait_for_handshake(peer.public_key, deadline - Instant::now()).await? {
                answered.insert(*id, peer.clone());
            }
        }
        device.sync_peers(&Vec::from_iter(answered.values().cloned())).await?;
        if answered.len() == candidates.len() {
            break;
        }
    }
    Ok(answered.into_iter().filter_map(|(id, peer)| Some((id, peer.endpoint?))).collect())
}

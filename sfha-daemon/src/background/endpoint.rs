//! Notifies the cluster when this node's endpoint has changed.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use sfha_core::{Command, NodeId};
use tracing::{debug, info};

use crate::clock;
use crate::engine::event_loop::CoreHandle;
use crate::io::netlink::Netlink;
use crate::mesh::MeshHandle;

/// A new address counts once two checks in a row have found it.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Runs until the daemon ends.
pub async fn follow(me: NodeId, core: CoreHandle, mesh: MeshHandle, netlink: Netlink) {
    let mut before = None;
    loop {
        clock::pause(CHECK_INTERVAL).await;
        let (state, view) = (core.state(), mesh.view());
        let heard = view.peers.iter().filter_map(|peer| peer.heard_at.as_ref()?.parse::<SocketAddr>().ok());
        let heard: Vec<IpAddr> = heard.map(|at| at.ip()).collect();
        let mut moved = state.moved_endpoint(me, &heard, |_| false);
        // Only then, since a node may have hundreds of addresses.
        if moved.is_some() {
            let Ok(own) = netlink.local_addresses().await else { continue };
            moved = state.moved_endpoint(me, &heard, |ip| own.iter().any(|own| own.address.addr() == ip));
        }
        if let Some(endpoint) =
            std::mem::replace(&mut before, moved).filter(|earlier| Some(*earlier) == moved)
        {
            match core.propose(Command::SetEndpoint { node: me, endpoint: Some(endpoint.to_string()) }).await
            {
                Ok(()) => info!(%endpoint, "the endpoint of this node has changed"),
                Err(failure) => debug!(%failure, "cannot report the new endpoint yet"),
            }
        }
    }
}

//! The WireGuard peers of a node, derived from the replicated state.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;

use crate::ids::NodeId;
use crate::state::mesh_vips::{Holders, addresses_of};
use crate::state::rotation::{self, keys_of};
use crate::state::{ClusterState, Node};

/// MTUs that a mesh may have, in bytes. Links have 9000 at most.
pub const MTU: std::ops::RangeInclusive<u32> = sfha_proto::mesh::MIN_MTU..=9000;

/// WireGuard's persistent keepalive in seconds, short enough to keep NAT mappings open (wg(8)).
pub const KEEPALIVE_S: u16 = 25;

/// The keepalive towards a new node that the members call.
/// It is short, so that WireGuard does not pause between its rounds of handshakes.
const CALL_KEEPALIVE_S: u16 = 1;

/// Configuration of a WireGuard peer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WantedPeer {
    pub public_key: String,
    /// `HOST:PORT`; `None`: only the peer connects.
    pub endpoint: Option<String>,
    /// Networks that are routed to the peer and accepted from it.
    pub allowed_ips: Vec<IpNet>,
    /// Seconds; `None`: off.
    pub keepalive: Option<u16>,
}

/// The peers of node `me`.
///
/// Every node accepts the one-time key of an unused invite for the reserved address. A node that has had a handshake
/// with it goes on until the new node's own key appears in `handshaken`: until then the new node may need that tunnel to
/// receive the answer or to repeat the request.
///
/// During a key rotation, the key in `handshaken` ([`rotation::current`]) gets the node's addresses.
#[must_use]
pub fn wanted_peers(
    state: &ClusterState,
    me: NodeId,
    handshaken: &BTreeSet<String>,
    holders: &Holders,
    now: i64,
) -> Vec<WantedPeer> {
    let mut peers = Vec::new();
    let mut on_invite_key: BTreeSet<NodeId> = BTreeSet::new();
    for invite in state.invites.values().filter(|invite| !invite.closed) {
        let is_over = invite.redeemed.as_ref().is_some_and(|node| {
            handshaken.contains(&node.public_key) || !handshaken.contains(&invite.public_key)
        });
        if is_over || invite.expires <= now {
            continue;
        }
        on_invite_key.extend(invite.redeemed.as_ref().map(|redeemed| redeemed.node));
        peers.push(WantedPeer {
            public_key: invite.public_key.clone(),
            endpoint: invite.endpoint.clone(),
            allowed_ips: invite.ip.map(host).into_iter().collect(),
            keepalive: invite.endpoint.is_some().then_some(CALL_KEEPALIVE_S),
        });
    }
    for (id, node) in state.nodes.iter().filter(|(id, _)| **id != me) {
        let Some(public_key) = &node.public_key else { continue };
        let allowed_ips =
            if on_invite_key.contains(id) { Vec::new() } else { addresses_of(state, holders, *id) };
        let in_use = WantedPeer {
            public_key: public_key.clone(),
            endpoint: node.endpoint.clone(),
            allowed_ips,
            keepalive: Some(KEEPALIVE_S),
        };
        peers.extend(rotation::peers(node, &in_use, handshaken));
    }
    peers.extend(state.peers.values().map(|peer| WantedPeer {
        public_key: peer.public_key.clone(),
        endpoint: peer.endpoint.clone(),
        allowed_ips: vec![host(peer.address)],
        keepalive: peer.endpoint.is_some().then_some(KEEPALIVE_S),
    }));
    peers
}

/// Moves the networks of relayed nodes to the peers of their relays. `relays` maps nodes to relays.
#[must_use]
pub fn relayed(
    mut peers: Vec<WantedPeer>,
    state: &ClusterState,
    relays: &BTreeMap<NodeId, NodeId>,
) -> Vec<WantedPeer> {
    for (node, relay) in relays {
        let (Some(node), Some(relay)) = (state.nodes.get(node), state.nodes.get(relay)) else { continue };
        let is_of = |peer: &WantedPeer, node: &Node| keys_of(node).any(|key| key == peer.public_key);
        // During a key rotation the relay has several peers; one of them has its address.
        let carrier = |peer: &WantedPeer| is_of(peer, relay) && !peer.allowed_ips.is_empty();
        let Some(to) = peers.iter().position(carrier) else { continue };
        let from = peers.iter_mut().filter(|peer| is_of(peer, node));
        let moved: Vec<IpNet> = from.flat_map(|peer| std::mem::take(&mut peer.allowed_ips)).collect();
        peers[to].allowed_ips.extend(moved);
    }
    peers
}

/// Returns the relay of each relayed node: a node is relayed if its address belongs to the peer of another node.
/// `owner` returns the key of the peer to which an address belongs.
#[must_use]
pub fn relays_of(
    state: &ClusterState,
    me: NodeId,
    owner: impl Fn(IpAddr) -> Option<String>,
) -> BTreeMap<NodeId, NodeId> {
    let relay = |(id, node): (&NodeId, &Node)| {
        let key = owner(node.address)?;
        let (relay, _) = state.nodes.iter().find(|(_, node)| keys_of(node).any(|own| own == key))?;
        (relay != id).then_some((*id, *relay))
    };
    state.nodes.iter().filter(|(id, _)| **id != me).filter_map(relay).collect()
}

/// The network that contains only this address.
#[must_use]
pub fn host(ip: IpAddr) -> IpNet {
    IpNet::from(ip)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::MeshSettings;
    use crate::state::command::Command;

    fn cluster() -> ClusterState {
        let mesh = MeshSettings {
            network: "10.100.0.0/24".parse().unwrap(),
            port: 51820,
            mtu: 1420,
            links: crate::state::links::mesh_only(),
        };
        let first = Node {
            public_key: Some("key1".into()),
            endpoint: Some("192.0.2.1:51820".into()),
            ..Node::new("node1", "10.100.0.1".parse().unwrap())
        };
        let mut state = ClusterState::new("prod", "lan", Some(mesh), first);
        let invite = Command::AddInvite {
            id: "i".into(),
            public_key: "once".into(),
            ip: None,
            expires: 100,
            endpoint: None,
            initiator: 1,
        };
        state.apply(&invite).unwrap();
        state
    }

    fn redeem(state: &mut ClusterState) {
        let add = Command::AddNode {
            invite: "i".into(),
            name: "node2".into(),
            public_key: "key2".into(),
            endpoint: None,
            lan_address: None,
            witness: false,
            now: 50,
        };
        state.apply(&add).unwrap();
    }

    fn allowed(peers: &[WantedPeer], key: &str) -> Option<usize> {
        peers.iter().find(|peer| peer.public_key == key).map(|peer| peer.allowed_ips.len())
    }

    #[test]
    fn every_node_accepts_the_invite_key_until_it_expires() {
        let state = cluster();
        assert_eq!(allowed(&wanted_peers(&state, 1, &BTreeSet::new(), &Holders::new(), 99), "once"), Some(1));
        assert_eq!(allowed(&wanted_peers(&state, 1, &BTreeSet::new(), &Holders::new(), 100), "once"), None);
        assert_eq!(allowed(&wanted_peers(&state, 7, &BTreeSet::new(), &Holders::new(), 99), "once"), Some(1));
    }

    #[test]
    fn a_new_node_is_called_at_the_endpoint_of_its_invite() {
        let (mut state, endpoint) = (cluster(), Some("192.0.2.9:51820".to_owned()));
        let (id, public_key) = ("i".to_owned(), "once".to_owned());
        state.apply(&Command::RevokeInvite { id: id.clone() }).unwrap();
        let invite = Command::AddInvite {
            id,
            public_key,
            ip: None,
            expires: 100,
            endpoint: endpoint.clone(),
            initiator: 1,
        };
        state.apply(&invite).unwrap();
        let called = wanted_peers(&state, 7, &BTreeSet::new(), &Holders::new(), 60).remove(0);
        assert_eq!(
            (called.public_key.as_str(), called.endpoint, called.keepalive),
            ("once", endpoint, Some(1))
        );
        redeem(&mut state);
    }

    #[test]
    fn the_address_moves_to_the_nodes_own_key_after_its_first_handshake() {
        let mut state = cluster();
        redeem(&mut state);
        let before = wanted_peers(&state, 1, &BTreeSet::from(["once".to_owned()]), &Holders::new(), 60);
        assert_eq!((allowed(&before, "once"), allowed(&before, "key2")), (Some(1), Some(0)));
        let seen = BTreeSet::from(["once", "key2"].map(str::to_owned));
        let after = wanted_peers(&state, 1, &seen, &Holders::new(), 60);
        assert_eq!((allowed(&after, "once"), allowed(&after, "key2")), (None, Some(1)));
        assert_eq!(allowed(&wanted_peers(&state, 3, &BTreeSet::new(), &Holders::new(), 60), "key2"), Some(1));
    }

    #[test]
    fn peers_that_are_not_nodes_are_configured_on_every_node() {
        let mut state = cluster();
        let add = Command::AddPeer {
            name: "laptop".into(),
            address: "10.100.0.9".parse().unwrap(),
            public_key: "key9".into(),
            endpoint: None,
        };
        state.apply(&add).unwrap();
        for me in [1, 7] {
            assert_eq!(
                allowed(&wanted_peers(&state, me, &BTreeSet::new(), &Holders::new(), 60), "key9"),
                Some(1)
            );
        }
        state.apply(&Command::RemovePeer { name: "laptop".into() }).unwrap();
        assert_eq!(allowed(&wanted_peers(&state, 1, &BTreeSet::new(), &Holders::new(), 60), "key9"), None);
    }

    #[test]
    fn a_closed_invite_leaves_no_peer() {
        let mut state = cluster();
        redeem(&mut state);
        state.apply(&Command::CloseInvite { id: "i".into() }).unwrap();
        let peers = wanted_peers(&state, 1, &BTreeSet::new(), &Holders::new(), 60);
        assert_eq!((allowed(&peers, "once"), allowed(&peers, "key2")), (None, Some(1)));
    }

    #[test]
    fn a_relay_gets_the_networks_of_the_nodes_it_relays() {
        let mut state = cluster();
        redeem(&mut state);
        state.apply(&Command::CloseInvite { id: "i".into() }).unwrap();
        let third =
            Node { public_key: Some("key3".into()), ..Node::new("node3", "10.100.0.3".parse().unwrap()) };
        state.nodes.insert(3, third);
        let direct = wanted_peers(&state, 3, &BTreeSet::new(), &Holders::new(), 60);
        let relays = BTreeMap::from([(2, 1)]);
        let peers = relayed(direct.clone(), &state, &relays);
        assert_eq!((allowed(&peers, "key1"), allowed(&peers, "key2")), (Some(2), Some(0)));
        let owner = |ip| {
            let has = |peer: &&WantedPeer| peer.allowed_ips.contains(&host(ip));
            peers.iter().find(has).map(|peer| peer.public_key.clone())
        };
        assert_eq!(relays_of(&state, 3, owner), relays, "read back from the device");
        assert_eq!(relayed(direct.clone(), &state, &BTreeMap::from([(2, 9)])), direct, "no such relay");
    }
}

//! VIPs inside the mesh network. ARP does not reach into the mesh: every node routes such a VIP to the WireGuard peer
//! that holds it.
//!
//! A peer's allowed IPs are both the route to it and the filter for packets from it, so one change moves a VIP in
//! both directions. The holders come from the ledger, which is the same on all members.

use std::collections::BTreeMap;

use ipnet::IpNet;
use sfha_proto::Failure;

use crate::config::resources::Vip;
use crate::ids::NodeId;
use crate::refusal::invalid;
use crate::state::ClusterState;
use crate::state::mesh::host;

pub const INTERFACE: &str = "wg-sfha";

/// Holders of VIPs, by the name of the VIP.
pub type Holders = BTreeMap<String, NodeId>;

/// Whether a VIP is in the mesh network.
#[must_use]
pub fn is_mesh_vip(state: &ClusterState, vip: &Vip) -> bool {
    state.mesh.as_ref().is_some_and(|mesh| mesh.network.contains(&vip.address.addr()))
}

/// Whether nodes forward packets from peers that are no nodes to VIPs: such a peer does not learn of a move.
#[must_use]
pub fn leads_peers_to_vips(state: &ClusterState) -> bool {
    !state.peers.is_empty() && state.vips.values().any(|vip| is_mesh_vip(state, vip))
}

/// Allowed IPs of a node's peer: the node's own address and the mesh VIPs that it holds.
#[must_use]
pub fn addresses_of(state: &ClusterState, holders: &Holders, id: NodeId) -> Vec<IpNet> {
    let own = state.nodes.get(&id).map(|node| host(node.address));
    let held = state
        .vips
        .iter()
        .filter(|(name, vip)| holders.get(*name) == Some(&id) && is_mesh_vip(state, vip))
        .map(|(_, vip)| host(vip.address.addr()));
    own.into_iter().chain(held).collect()
}

/// Returns the interface of a VIP: `wg-sfha` for an address of the mesh network, otherwise the requested one.
///
/// # Errors
/// `invalid-parameter`: the VIP is not a host address, or unreachable on the requested interface.
pub fn interface_of(
    state: &ClusterState,
    address: IpNet,
    interface: Option<&str>,
) -> Result<Option<String>, Failure> {
    let ip = address.addr();
    let Some(mesh) = state.mesh.as_ref().filter(|mesh| mesh.network.contains(&ip)) else {
        return match interface {
            Some(INTERFACE) => Err(invalid("address", &address.to_string(), "outside-network")),
            other => Ok(other.map(str::to_owned)),
        };
    };
    if ip == mesh.network.network() || ip == mesh.network.broadcast() {
        return Err(invalid("address", &address.to_string(), "network-address"));
    }
    match interface {
        None | Some(INTERFACE) => Ok(Some(INTERFACE.to_owned())),
        Some(other) => Err(invalid("interface", other, "mesh-interface")),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::state::command::Command;
    use crate::state::mesh::wanted_peers;
    use crate::state::{MeshSettings, Node};

    fn cluster(network: &str, first: &str) -> ClusterState {
        let mesh = MeshSettings {
            network: network.parse().unwrap(),
            port: 51820,
            mtu: 1420,
            links: crate::state::links::mesh_only(),
        };
        let node = |id: NodeId, address: String| Node {
            public_key: Some(format!("key{id}")),
            ..Node::new(format!("n{id}"), address.parse().unwrap())
        };
        let mut state = ClusterState::new("c", "lan", Some(mesh), node(1, format!("{first}1")));
        for id in 2..=3 {
            state.nodes.insert(id, node(id, format!("{first}{id}")));
        }
        state
    }

    fn add(state: &mut ClusterState, name: &str, address: &str, on: Option<&str>) -> Result<(), Failure> {
        let interface = on.map(str::to_owned);
        state.apply(&Command::AddVip { name: name.into(), address: address.parse().unwrap(), interface })
    }

    fn reason(outcome: Result<(), Failure>) -> String {
        outcome.unwrap_err().details["reason"].as_str().unwrap().to_owned()
    }

    fn allowed(state: &ClusterState, me: NodeId, holders: &[(&str, NodeId)]) -> Vec<(String, Vec<String>)> {
        let holders = holders.iter().map(|(name, id)| ((*name).to_owned(), *id)).collect();
        wanted_peers(state, me, &BTreeSet::new(), &holders, 0)
            .into_iter()
            .map(|peer| (peer.public_key, peer.allowed_ips.iter().map(ToString::to_string).collect()))
            .collect()
    }

    #[test]
    fn a_mesh_vip_is_routed_to_its_holder_only() {
        for (network, first, vip, length) in [
            ("10.100.0.0/24", "10.100.0.", "10.100.0.50", 32),
            ("fd00:1::/64", "fd00:1::", "fd00:1::50", 128),
        ] {
            let mut state = cluster(network, first);
            add(&mut state, "db", &format!("{vip}/24"), None).unwrap();
            add(&mut state, "web", "192.0.2.80/24", Some("eth0")).unwrap();
            let own = |id: NodeId| format!("{first}{id}/{length}");
            let moved = format!("{vip}/{length}");
            let both = [("db", 2), ("web", 2)];
            assert_eq!(
                allowed(&state, 1, &both),
                [("key2".into(), vec![own(2), moved.clone()]), ("key3".into(), vec![own(3)])]
            );
            assert_eq!(
                allowed(&state, 2, &both),
                [("key1".into(), vec![own(1)]), ("key3".into(), vec![own(3)])],
                "the holder routes it to no peer"
            );
            assert_eq!(
                allowed(&state, 1, &[("db", 3)]),
                [("key2".into(), vec![own(2)]), ("key3".into(), vec![own(3), moved])]
            );
            assert_eq!(
                allowed(&state, 1, &[]),
                [("key2".into(), vec![own(2)]), ("key3".into(), vec![own(3)])]
            );
        }
    }

    #[test]
    fn a_mesh_vip_is_a_host_address_on_the_mesh_interface() {
        let mut state = cluster("10.100.0.0/24", "10.100.0.");
        for edge in ["10.100.0.0/32", "10.100.0.255/32", "10.100.0.255/16"] {
            assert_eq!(reason(add(&mut state, "v", edge, None)), "network-address", "{edge}");
        }
        assert_eq!(reason(add(&mut state, "v", "10.100.0.50/24", Some("eth0"))), "mesh-interface");
        assert_eq!(reason(add(&mut state, "v", "192.0.2.1/24", Some("wg-sfha"))), "outside-network");
        for (name, on) in [("a", None), ("b", Some("wg-sfha"))] {
            let address = format!("10.100.0.5{}/24", name.len() + usize::from(on.is_some()));
            add(&mut state, name, &address, on).unwrap();
            assert_eq!(state.vips[name].interface.as_deref(), Some("wg-sfha"));
        }
        add(&mut state, "lan", "192.0.2.1/24", None).unwrap();
        assert_eq!(state.vips["lan"].interface, None);
    }

    #[test]
    fn nodes_invites_and_vips_never_share_an_address() {
        let mut state = cluster("10.100.0.0/29", "10.100.0.");
        assert!(add(&mut state, "v", "10.100.0.2/29", None).is_err(), "a node's");
        let invite = |id: &str, ip: Option<&str>| Command::AddInvite {
            id: id.into(),
            public_key: "once".into(),
            ip: ip.map(|ip| ip.parse().unwrap()),
            expires: 100,
            endpoint: None,
            initiator: 1,
        };
        state.apply(&invite("i", Some("10.100.0.4"))).unwrap();
        assert!(add(&mut state, "v", "10.100.0.4/29", None).is_err(), "an invite's");
        add(&mut state, "v", "10.100.0.5/29", None).unwrap();
        assert!(state.apply(&invite("j", Some("10.100.0.5"))).is_err(), "a vip's");
        state.apply(&invite("j", None)).unwrap();
        assert_eq!(state.invites["j"].ip, Some("10.100.0.6".parse::<std::net::IpAddr>().unwrap()));
    }
}

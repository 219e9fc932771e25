//! Proposes addresses for a new VIP, and tries those that an operator has chosen.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;
use sfha_core::{ClusterState, NodeId};
use sfha_proto::status::ResourceProblem;

use crate::io::conflict;
use crate::io::netlink::Netlink;

/// So many addresses are probed for.
const TRIED: usize = 8;

pub fn in_mesh(state: &ClusterState) -> Option<IpNet> {
    let network = state.mesh.as_ref()?.network;
    IpNet::new(unused(state, network).next()?, network.prefix_len()).ok()
}

/// The nodes that are `online` have to answer on the same link: two sites may use the same private network.
pub async fn on_lan(state: &ClusterState, me: NodeId, online: &BTreeSet<NodeId>) -> Option<IpNet> {
    let netlink = Netlink::open_quiet().ok()?;
    let local = netlink.local_addresses().await.ok()?;
    let (own, nodes) =
        local.iter().filter(|it| !it.ours).find_map(|it| Some((it, neighbours(state, me, it.address)?)))?;
    let mac = netlink.link_info(&own.interface).await.ok()??.mac?;
    let nodes: Vec<IpAddr> =
        nodes.into_iter().filter(|(id, _)| online.contains(id)).map(|(_, ip)| ip).collect();
    let tried: Vec<IpAddr> = unused(state, own.address)
        .filter(|ip| local.iter().all(|it| it.address.addr() != *ip))
        .take(TRIED)
        .collect();
    let asked = nodes.iter().chain(&tried).copied().collect();
    let answered = conflict::probe(own.index, mac, Some(own.address.addr()), &asked).await.ok()?;
    let free = tried.into_iter().find(|ip| !answered.contains_key(ip))?;
    IpNet::new(free, own.address.prefix_len())
        .ok()
        .filter(|_| nodes.iter().all(|ip| answered.contains_key(ip)))
}

/// Why this node could not serve a VIP on its LAN; `None` also if it cannot tell. Unless the address `is_new`, the
/// cluster itself answers for it.
pub async fn obstacle(ip: IpAddr, interface: Option<String>, is_new: bool) -> Option<ResourceProblem> {
    let netlink = Netlink::open_quiet().ok()?;
    let interface = match interface {
        None => netlink.interface_for(&netlink.snapshot().await.ok()?, ip).await.ok()?,
        named => named,
    };
    let Some(interface) = interface else { return Some(ResourceProblem::NoInterface) };
    let Some(link) = netlink.link_info(&interface).await.ok()? else {
        return Some(ResourceProblem::NoInterface);
    };
    if !is_new {
        return None;
    }
    let local = netlink.local_addresses().await.ok()?;
    let own = local.iter().find(|it| !it.ours && it.index == link.index && it.address.contains(&ip));
    let own = own.map(|it| it.address.addr());
    let is_used = local.iter().any(|it| it.address.addr() == ip)
        || !conflict::probe(link.index, link.mac?, own, &[ip].into()).await.ok()?.is_empty();
    is_used.then_some(ResourceProblem::DuplicateAddress)
}

/// The addresses of the other nodes in the network of `own`, if it is private and all have one.
fn neighbours(state: &ClusterState, me: NodeId, own: IpNet) -> Option<Vec<(NodeId, IpAddr)>> {
    let is_private = matches!(own, IpNet::V4(it) if it.addr().is_private() && it.prefix_len() < 30);
    let is_mesh = state.mesh.as_ref().is_some_and(|it| it.network.contains(&own.addr()));
    // A single node has no neighbour that tells its LAN from a bridge of containers.
    let is_known = state.nodes.values().filter(|it| !it.witness).count() > 1
        || state.nodes.get(&me)?.addresses().any(|ip| ip == own.addr());
    if !is_private || is_mesh || !is_known {
        return None;
    }
    let others = state.nodes.iter().filter(|(id, node)| **id != me && !node.witness);
    others.map(|(id, node)| Some((*id, node.addresses().find(|ip| own.contains(ip))?))).collect()
}

/// Among the 256 addresses around one, downwards from .240: nodes and DHCP count upwards, and routers take the last ones.
fn unused(state: &ClusterState, around: IpNet) -> impl Iterator<Item = IpAddr> {
    let near =
        IpNet::new(around.addr(), around.prefix_len().max(around.max_prefix_len() - 8)).unwrap_or(around);
    let hosts = near.hosts().rev().skip(near.hosts().count() / 18).filter(move |ip| *ip != near.network());
    hosts.filter(|ip| {
        state.address_user(*ip).is_none()
            && !state.nodes.values().flat_map(|it| it.addresses()).any(|it| it == *ip)
    })
}

#[cfg(test)]
mod tests {
    use sfha_core::config::resources::Vip;
    use sfha_core::state::Node;

    use super::*;

    fn two_nodes(own: IpNet, other: &str) -> ClusterState {
        let mut state = ClusterState::new("c", "lan", None, Node::new("a", own.addr()));
        state.nodes.insert(
            2,
            Node { endpoint: Some(format!("{other}:51820")), ..Node::new("b", [10, 100, 0, 2].into()) },
        );
        state
    }

    #[test]
    fn only_a_private_network_of_all_nodes_is_a_lan() {
        for (own, other, is_lan) in [
            ("192.168.1.1/24", "192.168.1.2", true),
            ("192.168.1.1/24", "192.168.2.2", false),
            ("192.168.1.1/32", "192.168.1.2", false),
            ("203.0.113.1/24", "203.0.113.2", false),
        ] {
            let own = own.parse().unwrap();
            assert_eq!(neighbours(&two_nodes(own, other), 1, own).is_some(), is_lan, "{own} {other}");
        }
    }

    #[test]
    fn no_address_of_the_cluster_is_proposed() {
        let own = "10.1.7.240/16".parse().unwrap();
        let mut state = two_nodes(own, "10.1.7.239");
        state.vips.insert("web".into(), Vip::new("10.1.7.238/16".parse().unwrap()));
        assert_eq!(unused(&state, own).next(), Some([10, 1, 7, 237].into()));
    }
}

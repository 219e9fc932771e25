//! Whether a node's endpoint has changed, judged by where the other nodes receive its packets from.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use crate::ids::NodeId;
use crate::state::ClusterState;

impl ClusterState {
    /// The endpoint that should replace that of node `me`. `heard`: its source addresses, as the others see them.
    ///
    /// A host name stays, and so does an address that the node still has or uses. The port may be a forwarded one, and
    /// stays too.
    #[must_use]
    pub fn moved_endpoint(
        &self,
        me: NodeId,
        heard: &[IpAddr],
        is_own: impl Fn(IpAddr) -> bool,
    ) -> Option<SocketAddr> {
        let known: SocketAddr = self.nodes.get(&me)?.endpoint.as_ref()?.parse().ok()?;
        if is_own(known.ip()) || heard.contains(&known.ip()) {
            return None;
        }
        // With `routes: [default]`, a holder sends from its VIP.
        let is_vip = |ip: &IpAddr| self.vips_with(*ip).next().is_some();
        let is_heard_by_all = heard.len() + 1 >= self.nodes.len();
        let heard = || heard.iter().copied().filter(|ip| ip.is_ipv4() == known.is_ipv4() && !is_vip(ip));
        // A neighbour on the LAN cannot tell that a public address has changed, so private addresses are usually
        // ignored. Behind two routers the outer address is private too, and a silent node may be the only one that uses
        // it. Private addresses therefore only count if all nodes have reported.
        let needs_public = !is_heard_by_all || !is_private(known.ip()) || heard().any(|ip| !is_private(ip));
        let new: BTreeSet<IpAddr> = heard().filter(|ip| !(needs_public && is_private(*ip))).collect();
        new.first().filter(|_| new.len() == 1).map(|ip| SocketAddr::new(*ip, known.port()))
    }
}

/// Whether the address is private, unique local or link-local. The Internet routes none of these.
#[must_use]
pub fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_private() || ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unique_local() || ip.is_unicast_link_local(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Command;
    use crate::state::Node;

    #[test]
    fn an_endpoint_follows_the_one_address_at_which_the_node_is_heard() {
        for (known, heard, wanted) in [
            ("192.0.2.1:7", "192.0.2.2 192.0.2.2", Some("192.0.2.2:7")),
            ("192.0.2.1:7", "192.168.1.2 192.0.2.2", Some("192.0.2.2:7")),
            ("10.0.0.1:7", "10.0.0.2 10.0.0.2", Some("10.0.0.2:7")),
            ("10.0.0.1:7", "192.168.1.2", None),
            ("192.0.2.1:7", "192.0.2.2", Some("192.0.2.2:7")),
            ("192.0.2.1:7", "192.168.1.2 192.168.1.2", None),
            ("192.0.2.1:7", "192.0.2.2 192.0.2.3", None),
            ("192.0.2.1:7", "192.0.2.2 192.0.2.1", None),
            ("192.0.2.1:7", "2001:db8::1", None),
            ("192.0.2.1:7", "", None),
            ("192.0.2.1:7", "192.0.2.100", None),
            ("192.0.2.9:7", "192.0.2.2", None),
            ("home.example.org:7", "192.0.2.2", None),
        ] {
            let node = Node { endpoint: Some(known.to_owned()), ..Node::new("n1", [10, 100, 0, 1].into()) };
            let mut state = ClusterState::new("prod", "lan", None, node);
            state.nodes.extend(
                [2_u8, 3].map(|id| (id.into(), Node::new(format!("n{id}"), [10, 100, 0, id].into()))),
            );
            let address = "192.0.2.100/24".parse().unwrap();
            state.apply(&Command::AddVip { name: "web".to_owned(), address, interface: None }).unwrap();
            let ips: Vec<IpAddr> = heard.split_whitespace().map(|ip| ip.parse().unwrap()).collect();
            let moved = state.moved_endpoint(1, &ips, |ip| ip == IpAddr::from([192, 0, 2, 9]));
            assert_eq!(moved.map(|it| it.to_string()).as_deref(), wanted, "{known}, heard at {heard}");
        }
    }
}

//! The packets that have to reach a node.

use ipnet::IpNet;

use super::databases::Databases;
use super::nftables::Protocol::{Tcp, Udp};
use super::nftables::{Arrival, Packet, Protocol};
use crate::storage::paths::MESH_API_PORT;

/// Corosync's default for link 0. It adds the number of any other link.
pub const COROSYNC_PORT: u16 = 5405;

/// The ports of the daemons and of Corosync: in the tunnel, or on the LAN if there is no mesh.
const CLUSTER_PORTS: [(Protocol, u16); 3] =
    [(Tcp, MESH_API_PORT), (Udp, MESH_API_PORT), (Udp, COROSYNC_PORT)];

const LAN_LINK_PORTS: [(Protocol, u16); 2] = [(Udp, MESH_API_PORT), (Udp, COROSYNC_PORT + 1)];

/// How the nodes of a cluster reach each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layout {
    /// Through a mesh.
    Mesh {
        /// WireGuard's port.
        port: u16,
        /// `None` if it is not known yet.
        network: Option<IpNet>,
        /// The family of this node's endpoint.
        is_ipv6: bool,
        /// Corosync has a second link.
        has_lan_link: bool,
    },
    /// At their own addresses.
    Lan {
        /// The family of these.
        is_ipv6: bool,
    },
}

impl Layout {
    pub(in crate::tools) fn packets_with(self, databases: &Databases) -> Vec<Packet> {
        let arrival = match self {
            Self::Mesh { network, .. } => Arrival::Tunnel(network),
            Self::Lan { .. } => Arrival::Outside,
        };
        let mut packets = self.packets();
        for &port in &databases.ports {
            for &ends in &databases.ends {
                packets.push(Packet {
                    arrival,
                    ipv6: ends.to.is_ipv6(),
                    protocol: Tcp,
                    port,
                    ends: Some(ends),
                });
            }
        }
        packets
    }

    pub(in crate::tools) fn packets(self) -> Vec<Packet> {
        let at = |arrival, ipv6, ports: &[(Protocol, u16)]| -> Vec<Packet> {
            ports
                .iter()
                .map(|&(protocol, port)| Packet { arrival, ipv6, protocol, port, ends: None })
                .collect()
        };
        match self {
            Self::Lan { is_ipv6 } => at(Arrival::Outside, is_ipv6, &CLUSTER_PORTS),
            Self::Mesh { port, network, is_ipv6, has_lan_link } => {
                let has_ipv6_inside = matches!(network, Some(IpNet::V6(_)));
                [
                    at(Arrival::Outside, is_ipv6, &[(Udp, port)]),
                    at(Arrival::Outside, is_ipv6, if has_lan_link { &LAN_LINK_PORTS } else { &[] }),
                    at(Arrival::Tunnel(network), has_ipv6_inside, &CLUSTER_PORTS),
                    at(Arrival::Relayed(network), has_ipv6_inside, &[(Udp, COROSYNC_PORT)]),
                ]
                .concat()
            }
        }
    }
}

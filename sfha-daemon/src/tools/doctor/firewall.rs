//! Whether the firewall lets the other nodes reach sfha's ports, outside the tunnel and inside.

use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;
use sfha_proto::doctor::{Level, Observation, Symptom};

use super::facts::Facts;
use super::judge::{COROSYNC_PORT, DEFAULT_MESH_PORT, lan_address};
use super::nftables::Protocol::{Tcp, Udp};
use super::nftables::{Arrival, Packet, Protocol, Ruleset};
use crate::storage::paths::MESH_API_PORT;

/// The ports of the daemons and of Corosync: in the tunnel, or on the LAN if there is no mesh.
const CLUSTER_PORTS: [(Protocol, u16); 3] =
    [(Tcp, MESH_API_PORT), (Udp, MESH_API_PORT), (Udp, COROSYNC_PORT)];

/// The ports of a second link on the LAN. Corosync adds the link's number to its port.
const SECOND_LINK_PORTS: [(Protocol, u16); 2] = [(Udp, MESH_API_PORT), (Udp, COROSYNC_PORT + 1)];

/// A port that no firewall opens on purpose (discard).
const UNUSED_PORT: u16 = 9;

pub fn judge(facts: &Facts) -> Vec<Observation> {
    let Some(rules) = &facts.firewall else {
        return Vec::from_iter(facts.root.then(|| Observation::new(Level::Unknown, Symptom::FirewallUnread)));
    };
    let (outside, tunnel) = needed(facts);
    let dropped = |packets: &[Packet]| -> Vec<(Packet, String)> {
        packets.iter().filter_map(|packet| Some((*packet, rules.dropped_by(packet)?))).collect()
    };
    let warning = |code, chain: &str| {
        Observation::new(Level::Warning, code).with("chain", chain).with("tool", tool(rules))
    };
    let about = |found: Observation, packet: &Packet| {
        found.with("port", packet.port).with("protocol", packet.protocol.name().to_uppercase())
    };
    let mut found = Vec::new();
    for (packet, chain) in dropped(&outside) {
        found.push(about(warning(Symptom::FirewallDrops, &chain), &packet));
    }
    let in_tunnel = dropped(&tunnel);
    if let Some((_, chain)) = in_tunnel.first() {
        let ports = in_tunnel.iter().map(|(packet, _)| format!("{}/{}", packet.port, packet.protocol.name()));
        found.push(
            warning(Symptom::FirewallDropsTunnel, chain).with("ports", ports.collect::<Vec<_>>().join(", ")),
        );
    }
    if let (true, Some(first)) = (found.is_empty(), outside.first()) {
        found.push(match rules.dropped_by(&Packet { port: UNUSED_PORT, ..*first }) {
            Some(chain) => {
                about(Observation::new(Level::Ok, Symptom::FirewallMentions).with("chain", chain), first)
            }
            None => Observation::new(Level::Ok, Symptom::FirewallOpen),
        });
    }
    found
}

/// The packets that must pass, outside the tunnel and inside. A node without a cluster is expected to get a mesh.
fn needed(facts: &Facts) -> (Vec<Packet>, Vec<Packet>) {
    let packets = |arrival, address: Option<IpAddr>, ports: &[(Protocol, u16)]| -> Vec<Packet> {
        let ipv6 = address.is_some_and(|address| address.is_ipv6());
        ports.iter().map(|&(protocol, port)| Packet { arrival, ipv6, protocol, port }).collect()
    };
    let mesh = facts.mesh.as_ref();
    if facts.configured && mesh.is_none() {
        return (packets(Arrival::Outside, lan_address(facts), &CLUSTER_PORTS), Vec::new());
    }
    let mut ports = vec![(Udp, mesh.map_or(DEFAULT_MESH_PORT, |mesh| mesh.port))];
    if facts.daemon.as_ref().and_then(|daemon| daemon.mesh.as_ref()).is_some_and(|mesh| mesh.links.len() > 1)
    {
        ports.extend(SECOND_LINK_PORTS);
    }
    let endpoint = mesh.and_then(|mesh| mesh.endpoint.as_ref()?.parse::<SocketAddr>().ok());
    let network: Option<IpNet> = mesh.map(|mesh| mesh.network);
    (
        packets(Arrival::Outside, endpoint.map(|endpoint| endpoint.ip()), &ports),
        packets(Arrival::Tunnel(network), mesh.map(|mesh| mesh.ip), &CLUSTER_PORTS),
    )
}

/// The program with which rules have to be added: ufw and firewalld overwrite or lock their chains.
fn tool(rules: &Ruleset) -> &'static str {
    ["firewalld", "ufw"].into_iter().find(|name| rules.has_name(name)).unwrap_or("nftables")
}

//! What the rules of this node's firewall let pass, and what they keep from the mesh.

use std::net::SocketAddr;

use sfha_proto::doctor::{Level, Observation, Symptom};
use sfha_proto::firewall::Way;

use super::facts::Facts;
use super::judge::lan_address;
use crate::control::isolation;
use crate::lifecycle::init::DEFAULT_PORT;
use crate::tools::firewall::Layout;
use crate::tools::firewall::nftables::Packet;

/// A port that no firewall opens on purpose (discard).
const UNUSED_PORT: u16 = 9;

pub fn judge(facts: &Facts) -> Vec<Observation> {
    let Some(rules) = &facts.firewall else {
        return Vec::from_iter(facts.root.then(|| Observation::new(Level::Unknown, Symptom::FirewallUnread)));
    };
    let packets = layout(facts).packets_with(&facts.peers.databases);
    let dropped = |way: Way| -> Vec<(Packet, String)> {
        let ports = packets.chunk_by(Packet::is_like).filter(|alike| alike[0].way() == way);
        ports.filter_map(|alike| alike.iter().find_map(|it| Some((*it, rules.dropped_by(it)?)))).collect()
    };
    let warning = |code, chain: &str| {
        Observation::new(Level::Warning, code).with("chain", chain).with("tool", rules.tool().as_str())
    };
    let about = |found: Observation, packet: &Packet| {
        found.with("port", packet.port).with("protocol", packet.protocol.name().to_uppercase())
    };
    let mut found = Vec::new();
    for (packet, chain) in dropped(Way::Outside) {
        found.push(about(warning(Symptom::FirewallDrops, &chain), &packet));
    }
    let in_tunnel = dropped(Way::Tunnel);
    if let Some((_, chain)) = in_tunnel.first() {
        let ports: Vec<String> = in_tunnel.iter().filter_map(|(packet, _)| packet.port_name()).collect();
        found.push(warning(Symptom::FirewallDropsTunnel, chain).with("ports", ports.join(", ")));
    }
    if let (true, Some(first)) = (found.is_empty(), packets.first()) {
        found.push(match rules.dropped_by(&Packet { port: UNUSED_PORT, ..*first }) {
            Some(chain) => {
                about(Observation::new(Level::Ok, Symptom::FirewallMentions).with("chain", chain), first)
            }
            None => Observation::new(Level::Ok, Symptom::FirewallOpen),
        });
    }
    if let Some((_, chain)) = dropped(Way::Relay).first().filter(|_| needs_relay(facts)) {
        found.push(
            Observation::new(Level::Warning, Symptom::FirewallDropsRelay).with("chain", chain.as_str()),
        );
    }
    found
}

/// Whether the addresses of the mesh can be reached from outside of it.
pub fn judge_isolation(facts: &Facts) -> Option<Observation> {
    let mesh = facts.mesh.as_ref().filter(|_| facts.root && facts.daemon.is_some())?;
    let has_rules = facts.firewall.as_ref().is_some_and(|rules| rules.has_name(isolation::CHAIN));
    Some(match mesh.is_isolated {
        Some(false) => return None,
        Some(true) if has_rules => Observation::new(Level::Ok, Symptom::MeshIsolated),
        Some(true) => Observation::new(Level::Warning, Symptom::MeshIsolationFails),
        None => Observation::new(Level::Warning, Symptom::MeshExposed),
    })
}

/// A node without a cluster is expected to get a mesh.
fn layout(facts: &Facts) -> Layout {
    let mesh = facts.mesh.as_ref();
    if facts.configured && mesh.is_none() {
        return Layout::Lan { is_ipv6: lan_address(facts).is_some_and(|address| address.is_ipv6()) };
    }
    let endpoint = mesh.and_then(|mesh| mesh.endpoint.as_ref()?.parse::<SocketAddr>().ok());
    let status = facts.daemon.as_ref().and_then(|daemon| daemon.mesh.as_ref());
    Layout::Mesh {
        port: mesh.map_or(DEFAULT_PORT, |mesh| mesh.port),
        network: mesh.map(|mesh| mesh.network),
        is_ipv6: endpoint.is_some_and(|endpoint| endpoint.is_ipv6()),
        has_lan_link: status.is_some_and(|mesh| mesh.links.len() > 1),
    }
}

/// Two other nodes have no direct path to each other.
fn needs_relay(facts: &Facts) -> bool {
    let mut pairs = facts.daemon.iter().flat_map(|daemon| &daemon.mesh).flat_map(|mesh| &mesh.pairs);
    pairs.any(|pair| pair.rtt_ms.is_none() || pair.path != "direct")
}

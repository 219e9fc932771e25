//! The WireGuard configuration of a peer that is not a node, in the format of wg-quick(8), and as a QR code.

use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;
use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use sfha_core::state::own_endpoint::is_private;
use sfha_proto::Secret;
use sfha_proto::mesh::{MeshStatus, PeerStatus};
use sfha_proto::status::ClusterStatus;

use crate::text::t;

/// Seconds between keepalives: a peer behind NAT has to keep its path open.
const KEEPALIVE_S: u16 = 25;
/// Stands for the private key of a peer that has its own keys.
const KEY_PLACEHOLDER: &str = "PRIVATE_KEY";

/// New keys for a peer. The cluster only learns the public one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Keys {
    pub private: Secret<String>,
    pub public: String,
}

impl Keys {
    pub fn generate() -> Self {
        let pair = wireguard_control::KeyPair::generate();
        Self { private: Secret::new(pair.private.to_base64()), public: pair.public.to_base64() }
    }
}

/// The highest free address of the mesh. Tokens reserve addresses from the lowest one upwards.
pub fn free_address(mesh: &MeshStatus, status: &ClusterStatus) -> Option<IpAddr> {
    let network: IpNet = mesh.address.parse().ok()?;
    let used = mesh.peers.iter().map(|peer| &peer.ip).chain(status.vips.iter().map(|vip| &vip.address));
    let used: Vec<IpAddr> = used.filter_map(|text| text.split('/').next()?.parse().ok()).collect();
    network.hosts().rev().find(|ip| *ip != network.addr() && *ip != network.broadcast() && !used.contains(ip))
}

/// The configuration, with a tunnel to each node. This node's also leads to the rest of the mesh: its VIPs. `here`: an
/// address of this machine, for a node whose endpoint the cluster does not know.
pub fn text(mesh: &MeshStatus, ip: &str, keys: Option<&Keys>, here: Option<IpAddr>) -> Secret<String> {
    let nodes = || mesh.peers.iter().filter(|peer| peer.member);
    let heard = || nodes().filter_map(|peer| peer.heard_at.as_ref());
    let ip_of = |endpoint: &String| endpoint.parse::<SocketAddr>().ok().map(|it| it.ip());
    // Prefer the stored endpoint if a node confirms its address: a router may have changed the port for one node alone.
    let confirmed = mesh.endpoint.as_ref().filter(|stored| heard().any(|at| ip_of(at) == ip_of(stored)));
    // No node hears this one while it is alone or relayed.
    let known = confirmed.or(heard().next()).or(mesh.endpoint.as_ref()).cloned();
    let endpoint = known.or_else(|| Some(SocketAddr::new(here?, mesh.port).to_string()));
    let network = mesh.address.parse().map(|own: IpNet| own.trunc().to_string()).unwrap_or_default();
    let own = (&mesh.public_key, network.as_str(), endpoint.as_ref());
    let others = nodes().map(|peer| (&peer.public_key, peer.ip.as_str(), endpoint_for_peers(peer)));
    let key = keys.map_or(KEY_PLACEHOLDER, |keys| keys.private.reveal());
    // Without spaces, the QR code for three nodes fits into 80 columns.
    let mut text = format!("[Interface]\nPrivateKey={key}\nAddress={ip}\nMTU={}\n", mesh.mtu);
    for (key, ip, endpoint) in std::iter::once(own).chain(others) {
        text.push_str(&format!("[Peer]\nPublicKey={key}\nAllowedIPs={ip}\n"));
        if let Some(endpoint) = endpoint {
            text.push_str(&format!("Endpoint={endpoint}\nPersistentKeepalive={KEEPALIVE_S}\n"));
        }
    }
    Secret::new(text)
}

/// The endpoint at which a peer should call `node`: the stored one, unless the node has moved to another public
/// address. This node may itself reach it on their LAN, or at a port that a router has opened for this node alone.
fn endpoint_for_peers(node: &PeerStatus) -> Option<&String> {
    let ip_of = |endpoint: &Option<String>| Some(endpoint.as_ref()?.parse::<SocketAddr>().ok()?.ip());
    let both = ip_of(&node.endpoint).zip(ip_of(&node.stored_endpoint));
    let has_moved = both.is_some_and(|(used, stored)| used != stored && !is_private(used));
    node.stored_endpoint.as_ref().filter(|_| !has_moved).or(node.endpoint.as_ref())
}

/// Warns of the nodes that a peer on the Internet cannot call. The packets of such a peer are not relayed.
pub fn hidden_nodes(mesh: &MeshStatus) -> Option<String> {
    let nodes = || mesh.peers.iter().filter(|peer| peer.member);
    let is_local =
        |peer: &PeerStatus| Some(is_private(peer.endpoint.as_ref()?.parse::<SocketAddr>().ok()?.ip()));
    // If no node has a public address, the peer is on the nodes' own network, and reaches their private addresses.
    let has_public = nodes().any(|peer| is_local(peer) == Some(false));
    let hidden = nodes().filter(|peer| peer.behind_nat || (has_public && is_local(peer) == Some(true)));
    let names = Vec::from_iter(hidden.map(|peer| peer.name.as_str()));
    (!names.is_empty()).then(|| t!("peer-hidden-nodes", names = names.join(", ")))
}

/// Warns of the peers that lose their tunnel when a node changes its key.
pub fn cut_off_by_rotation(mesh: &MeshStatus) -> Option<String> {
    let names: Vec<&str> =
        mesh.peers.iter().filter(|peer| !peer.member).map(|peer| peer.name.as_str()).collect();
    (!names.is_empty()).then(|| t!("rotate-cuts-off", names = names.join(", ")))
}

/// The lines of a QR code for light text on a dark background; `None` if the text is too long for one.
pub fn qr_code(text: &str) -> Option<Vec<String>> {
    let code = QrCode::with_error_correction_level(text, EcLevel::L).ok()?;
    let mut render = code.render::<Dense1x2>();
    let drawn = render.quiet_zone(false).dark_color(Dense1x2::Light).light_color(Dense1x2::Dark).build();
    // A border of one module instead of four. The width is odd, so the last line has its lower half free for it.
    let above = "▄".repeat(code.width() + 2);
    let mut lines: Vec<String> = drawn.lines().map(|line| format!("█{line}█")).collect();
    if let Some(last) = lines.last_mut() {
        *last = last.replace('▀', "█").replace(' ', "▄");
    }
    Some(std::iter::once(above).chain(lines).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::fixture;

    #[test]
    fn the_free_address_is_the_highest_that_no_peer_and_no_vip_has() {
        let mut status = fixture("healthy");
        let mut mesh = status.mesh_detail.take().unwrap();
        assert_eq!(free_address(&mesh, &status), "10.100.0.254".parse().ok());
        (mesh.peers[0].ip, status.vips[0].address) = ("10.100.0.254".into(), "10.100.0.253/24".into());
        assert_eq!(free_address(&mesh, &status), "10.100.0.252".parse().ok());
        (mesh.address, mesh.peers[0].ip) = ("10.100.0.1/30".into(), "10.100.0.2".into());
        assert_eq!(free_address(&mesh, &status), None);
    }

    #[test]
    fn the_configuration_has_a_tunnel_to_each_node_and_none_to_other_peers() {
        let mut mesh = fixture("healthy").mesh_detail.unwrap();
        mesh.peers[1].member = false;
        mesh.peers.iter_mut().for_each(|peer| peer.heard_at = None);
        let keys = Keys::generate();
        let config = text(&mesh, "10.100.0.254", Some(&keys), "2001:db8::1".parse().ok());
        let values = |key: &str| -> Vec<&str> {
            config.reveal().lines().filter_map(|it| it.strip_prefix(key)).collect()
        };
        assert_eq!(values("PrivateKey="), [keys.private.reveal()]);
        assert_eq!(values("AllowedIPs="), ["10.100.0.0/24", "10.100.0.2"]);
        assert_eq!(values("Endpoint="), ["[2001:db8::1]:51820", mesh.peers[0].endpoint.as_deref().unwrap()]);
        assert!(!format!("{keys:?} {config:?}").contains(keys.private.reveal()));
    }

    #[test]
    fn a_peer_calls_another_node_at_its_forwarded_port() {
        let mut mesh = fixture("healthy").mesh_detail.unwrap();
        for (stored, used, expected) in [
            ("192.0.2.7:51821", "192.168.1.3:51820", "192.0.2.7:51821"),
            ("192.0.2.7:51821", "192.0.2.7:4000", "192.0.2.7:51821"),
            ("home.example.org:51821", "192.0.2.7:4000", "home.example.org:51821"),
            ("192.168.1.3:51820", "192.0.2.7:4000", "192.0.2.7:4000"),
        ] {
            (mesh.peers[1].stored_endpoint, mesh.peers[1].endpoint) =
                (Some(stored.into()), Some(used.into()));
            let config = text(&mesh, "10.100.0.254", None, None);
            assert_eq!(
                config.reveal().lines().rev().find_map(|it| it.strip_prefix("Endpoint=")),
                Some(expected)
            );
        }
    }

    #[test]
    fn a_node_gives_its_stored_endpoint_unless_it_is_heard_at_another_address() {
        let mut mesh = fixture("healthy").mesh_detail.unwrap();
        for (stored, heard, expected) in [
            ("vpn.example.org:51820", None, "vpn.example.org:51820"),
            ("vpn.example.org:51820", Some("192.0.2.7:4000"), "192.0.2.7:4000"),
            ("192.168.1.2:51820", Some("192.0.2.7:4000"), "192.0.2.7:4000"),
            ("192.0.2.7:51820", Some("192.0.2.7:4000"), "192.0.2.7:51820"),
        ] {
            mesh.endpoint = Some(stored.into());
            mesh.peers.iter_mut().for_each(|peer| peer.heard_at = heard.map(String::from));
            let config = text(&mesh, "10.100.0.254", None, "192.168.1.2".parse().ok());
            assert_eq!(config.reveal().lines().find_map(|it| it.strip_prefix("Endpoint=")), Some(expected));
        }
    }
}

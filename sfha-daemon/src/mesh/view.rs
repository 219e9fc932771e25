//! The mesh status, as shown by `sfha mesh status`.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use sfha_core::probing::path::{Health, ReportedPath, Route};
use sfha_core::state::rotation::keys_of;
use sfha_core::{ClusterState, NodeId};
use sfha_proto::mesh::{Backend, MeshStatus, PairStatus, PeerState, PeerStatus};

use super::paths::{PathSeen, Views};
use crate::io::wireguard::{self, Device, DeviceStatus, PrivateKey, PublicKey};
use crate::storage::mesh_file::MeshFile;

/// Maximum age of the last handshake of a connected peer that answers no probes: Reject-After-Time of the WireGuard
/// paper, § 6.1.
const SESSION_LIFETIME: Duration = Duration::from_secs(180);

/// Adds all peers with the state of their device entry and path.
pub(super) fn fill(
    view: &mut MeshStatus,
    state: &ClusterState,
    me: NodeId,
    status: &DeviceStatus,
    paths: &Views,
    at_key_change: Option<&DeviceStatus>,
) {
    view.up = true;
    view.endpoint = state.nodes.get(&me).and_then(|node| node.endpoint.clone());
    view.auto_remove_after_s = state.auto_remove_after_s;
    let (on_device, ended) = (by_key(status), at_key_change.map(by_key).unwrap_or_default());
    for (id, node) in state.nodes.iter().filter(|(id, _)| **id != me) {
        let Some(public_key) = &node.public_key else { continue };
        let keys: Vec<&str> = keys_of(node).collect();
        let seen = seen(&on_device, &keys);
        let mut peer = peer(&node.name, node.address, public_key, &node.endpoint, seen);
        if let Some(PathSeen { view: path, problem, largest }) = paths.get(id) {
            peer.state = match path.health {
                Health::Connected => PeerState::Connected,
                Health::Stale => PeerState::Stale,
                // Only for a node that was just admitted: after the daemon's start, nothing is shown until probed.
                Health::Unknown | Health::Never => PeerState::Never,
            };
            if let Route::Via(relay) = path.route {
                peer.path = state.node_name(relay);
            }
            peer.rtt_ms = path.rtt.map(milliseconds);
            peer.loss = path.loss_permille.map(|loss| f64::from(loss) / 1000.0);
            (peer.endpoint_problem, peer.path_mtu) = (*problem, *largest);
            // Nodes of different sites are not neighbours, although two homes behind one CGNAT look like one home.
            let sites = state.nodes.get(&me).and_then(|own| own.site.as_ref()).zip(node.site.as_ref());
            peer.needs_line = path.needs_line && sites.is_none_or(|(own, theirs)| own == theirs);
            peer.behind_nat = path.is_behind_nat;
            peer.heard_at = path.heard_at.map(|at| at.to_string());
        }
        view.peers.push(peer);
    }
    for (name, other) in &state.peers {
        let seen = seen(&on_device, &[&other.public_key]);
        let mut peer = peer(name, other.address, &other.public_key, &other.endpoint, seen);
        peer.member = false;
        // Peers that are not nodes answer no probes.
        if let Some(seen) = seen {
            peer.state = by_session(seen, ended.get(&seen.public_key).copied(), view.backend);
        }
        view.peers.push(peer);
    }
    view.rotating = super::keys::under_way(state);
    view.peers.sort_by(|a, b| a.name.cmp(&b.name));
}

/// The paths that other nodes have reported.
pub(super) fn pairs(state: &ClusterState, reported_paths: &[ReportedPath]) -> Vec<PairStatus> {
    let known = |report: &&ReportedPath| {
        state.nodes.contains_key(&report.from) && state.nodes.contains_key(&report.to)
    };
    let pair = |report: &ReportedPath| PairStatus {
        from: state.node_name(report.from),
        to: state.node_name(report.to),
        path: report.via.map_or_else(|| "direct".to_owned(), |relay| state.node_name(relay)),
        rtt_ms: report.rtt.map(milliseconds),
    };
    reported_paths.iter().filter(known).map(pair).collect()
}

/// `ended`: the same peer when this node changed its key.
fn by_session(
    peer: &wireguard::PeerStatus,
    ended: Option<&wireguard::PeerStatus>,
    backend: Backend,
) -> PeerState {
    let is_cut_off = ended.is_some_and(|ended| match backend {
        // The kernel still receives with the old session.
        Backend::Kernel => peer.latest_handshake == ended.latest_handshake,
        // sfha-wg's handshakes have whole seconds, so the old and the new one may look the same.
        Backend::Userspace => peer.rx_bytes == ended.rx_bytes,
    });
    match peer.latest_handshake {
        None => PeerState::Never,
        Some(at) if !is_cut_off && at.elapsed().unwrap_or_default() <= SESSION_LIFETIME => {
            PeerState::Connected
        }
        Some(_) => PeerState::Stale,
    }
}

/// Peers by key, since there may be hundreds.
type OnDevice<'a> = BTreeMap<PublicKey, &'a wireguard::PeerStatus>;

fn by_key(status: &DeviceStatus) -> OnDevice<'_> {
    status.peers.iter().map(|peer| (peer.public_key, peer)).collect()
}

/// The device entry of a node. During a key rotation, the one with the latest handshake.
fn seen<'a>(on_device: &OnDevice<'a>, keys: &[&str]) -> Option<&'a wireguard::PeerStatus> {
    let of = |key: &&str| on_device.get(&key.parse().ok()?).copied();
    keys.iter().filter_map(of).rev().max_by_key(|peer| peer.latest_handshake)
}

fn peer(
    name: &str,
    address: std::net::IpAddr,
    public_key: &str,
    configured: &Option<String>,
    seen: Option<&wireguard::PeerStatus>,
) -> PeerStatus {
    let endpoint = seen.and_then(|seen| seen.endpoint).map(|endpoint| endpoint.to_string());
    PeerStatus {
        name: name.to_owned(),
        member: true,
        ip: address.to_string(),
        public_key: public_key.to_owned(),
        stored_endpoint: configured.clone().filter(|_| endpoint.is_some() && endpoint != *configured),
        endpoint: endpoint.or_else(|| configured.clone()),
        state: PeerState::Never,
        path: "direct".to_owned(),
        latest_handshake: seen.and_then(|seen| seen.latest_handshake).and_then(rfc3339),
        rx_bytes: seen.map_or(0, |seen| seen.rx_bytes),
        tx_bytes: seen.map_or(0, |seen| seen.tx_bytes),
        rtt_ms: None,
        loss: None,
        path_mtu: None,
        needs_line: false,
        behind_nat: false,
        endpoint_problem: None,
        heard_at: None,
        keepalive: seen.and_then(|seen| seen.keepalive),
    }
}

/// The status of a device without peers.
pub(super) fn empty(file: &MeshFile, key: &PrivateKey, device: &Device) -> MeshStatus {
    MeshStatus {
        schema: sfha_proto::SCHEMA,
        interface: file.interface.clone(),
        address: file.address.to_string(),
        port: file.port,
        endpoint: None,
        public_key: key.public().to_string(),
        backend: match device.backend() {
            wireguard::Backend::Kernel => Backend::Kernel,
            wireguard::Backend::Userspace => Backend::Userspace,
        },
        mtu: file.mtu,
        peers: Vec::new(),
        up: false,
        links: Vec::new(),
        rotating: Vec::new(),
        pairs: Vec::new(),
        auto_remove_after_s: None,
    }
}

fn rfc3339(time: SystemTime) -> Option<String> {
    let seconds = time.duration_since(UNIX_EPOCH).ok()?.as_secs();
    Some(sfha_core::state::command::rfc3339(i64::try_from(seconds).ok()?))
}

/// Rounded to microseconds.
fn milliseconds(time: Duration) -> f64 {
    (time.as_secs_f64() * 1_000_000.0).round() / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_a_key_change_a_peer_is_connected_only_with_a_new_session() {
        let (now, public_key) = (SystemTime::now(), PrivateKey::generate().unwrap().public());
        let peer = |age_s: Option<u64>, rx_bytes| wireguard::PeerStatus {
            public_key,
            endpoint: None,
            allowed_ips: Vec::new(),
            latest_handshake: age_s.map(|age| now - Duration::from_secs(age)),
            rx_bytes,
            tx_bytes: 0,
            keepalive: None,
        };
        let ended = peer(Some(1), 100);
        for (backend, age_s, rx_bytes, expected) in [
            (Backend::Userspace, Some(1), 100, PeerState::Stale),
            (Backend::Userspace, Some(1), 248, PeerState::Connected),
            (Backend::Userspace, Some(181), 248, PeerState::Stale),
            (Backend::Kernel, Some(1), 248, PeerState::Stale),
            (Backend::Kernel, Some(0), 248, PeerState::Connected),
            (Backend::Kernel, None, 0, PeerState::Never),
        ] {
            let state = by_session(&peer(age_s, rx_bytes), Some(&ended), backend);
            assert_eq!(state, expected, "{backend:?} {age_s:?} {rx_bytes}");
        }
    }
}

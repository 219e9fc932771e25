//! The made-up mesh between the nodes: all paths are direct, and one site is far from the others.

use jiff::SignedDuration;
use sfha_core::NodeId;
use sfha_core::state::ExtraPeer;
use sfha_core::state::mesh::KEEPALIVE_S;
use sfha_proto::SCHEMA;
use sfha_proto::mesh::{Backend, EndpointProblem, MeshStatus, PairStatus, PeerState, PeerStatus};

use super::start::{FAR_SITE, endpoint, site};
use super::world::{HERE, World};

/// Seconds between two WireGuard handshakes.
const HANDSHAKE_S: i64 = 120;

impl World {
    pub fn mesh(&self) -> MeshStatus {
        let state = self.state();
        let nodes = state.nodes.keys().copied().filter(|id| *id != HERE).map(|id| self.peer(id));
        let peers = state.peers.iter().map(|(name, peer)| other_peer(name, peer));
        MeshStatus {
            schema: SCHEMA,
            interface: "wg-sfha".to_owned(),
            address: "10.100.0.1/24".to_owned(),
            port: 51820,
            public_key: state.nodes.get(&HERE).and_then(|node| node.public_key.clone()).unwrap_or_default(),
            backend: Backend::Kernel,
            mtu: 1420,
            peers: nodes.chain(peers).collect(),
            up: true,
            links: Vec::new(),
            endpoint: Some(endpoint(HERE)),
            auto_remove_after_s: None,
            rotating: Vec::new(),
            pairs: self.pairs(),
        }
    }

    fn peer(&self, id: NodeId) -> PeerStatus {
        let node = self.state().nodes.get(&id);
        let since = (self.now.as_second() + 37 * i64::from(id)).rem_euclid(HANDSHAKE_S);
        let seen = self.off.get(&id).copied().unwrap_or(self.now) - SignedDuration::from_secs(since);
        let (online, traffic) = (self.answers(id), self.traffic.get(&id).copied().unwrap_or_default());
        PeerStatus {
            name: self.state().node_name(id),
            ip: node.map(|node| node.address.to_string()).unwrap_or_default(),
            public_key: node.and_then(|node| node.public_key.clone()).unwrap_or_default(),
            endpoint: node.and_then(|node| node.endpoint.clone()),
            state: if online { PeerState::Connected } else { PeerState::Stale },
            path: "direct".to_owned(),
            latest_handshake: Some(seen.to_string()),
            rx_bytes: traffic.0 as u64,
            tx_bytes: traffic.1 as u64,
            rtt_ms: online.then(|| self.rtt(HERE, id)),
            loss: Some(if online { 0.0 } else { 1.0 }),
            path_mtu: None,
            needs_line: false,
            behind_nat: false,
            endpoint_problem: (!online).then_some(EndpointProblem::Unreachable),
            stored_endpoint: None,
            heard_at: online.then(|| endpoint(HERE)),
            keepalive: Some(KEEPALIVE_S),
            member: true,
        }
    }

    /// The paths that the other nodes report.
    fn pairs(&self) -> Vec<PairStatus> {
        let nodes = || self.state().nodes.iter();
        let from = nodes().filter(|(id, _)| **id != HERE && self.runs(**id));
        let pairs = from.flat_map(|from| nodes().filter(move |to| to.0 != from.0).map(move |to| (from, to)));
        let pair = |((from, from_node), (to, to_node)): ((&NodeId, &_), (&NodeId, &_))| PairStatus {
            from: name(from_node),
            to: name(to_node),
            path: "direct".to_owned(),
            rtt_ms: self.answers(*to).then(|| self.rtt(*from, *to)),
        };
        pairs.map(pair).collect()
    }

    /// All times vary a little.
    fn rtt(&self, from: NodeId, to: NodeId) -> f64 {
        let wave = (self.now.as_second() as f64 / 5.0 + f64::from(from * 3 + to)).sin();
        let ms = if (site(from) == FAR_SITE) != (site(to) == FAR_SITE) {
            24.3 + 2.0 * wave
        } else {
            0.8 + 0.15 * wave
        };
        (ms * 1000.0).round() / 1000.0
    }
}

fn name(node: &sfha_core::state::Node) -> String {
    node.name.clone()
}

/// A peer that is not a node.
fn other_peer(name: &str, peer: &ExtraPeer) -> PeerStatus {
    PeerStatus {
        name: name.to_owned(),
        ip: peer.address.to_string(),
        public_key: peer.public_key.clone(),
        endpoint: peer.endpoint.clone(),
        state: PeerState::Never,
        path: "direct".to_owned(),
        latest_handshake: None,
        rx_bytes: 0,
        tx_bytes: 0,
        rtt_ms: None,
        loss: None,
        path_mtu: None,
        needs_line: false,
        behind_nat: false,
        endpoint_problem: None,
        stored_endpoint: None,
        heard_at: None,
        keepalive: Some(KEEPALIVE_S),
        member: false,
    }
}

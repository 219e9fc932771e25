//! Chooses the path of the mesh's packets to each node: direct, or through a relay that both ends reach.
//!
//! Every daemon sends every other one a probe per second inside the tunnel (see [`wire`]), which is answered. This
//! serves three purposes:
//!
//! * **Liveness.** A path is alive while its probes are answered. If only the remote daemon is down, its probes stop,
//!   but packets of its host still arrive: a direct path is dead only when WireGuard receives nothing either.
//! * **Reports.** Each probe contains the sender's view of all nodes: their WireGuard endpoints, whether the direct
//!   path works, its round-trip time, and their claims about their paths to the receiver. So two nodes without a
//!   working path know of each other, without Corosync.
//! * **Path selection**, with the same result on both ends. WireGuard accepts a source address from one peer only, so
//!   both ends must use the same relay. The node with the lower id decides and claims its choice in its reports; the
//!   other one follows the newest claim that it has received, directly or from a third node.
//!
//! ```text
//!            either end: nothing received for SILENCE, then a relay has fresh reports of both for SETTLE
//!   Direct ───────────────────────────────────────────────────────────────────────────▶ Via(relay)
//!      ▲                                                                                    │   │
//!      ├── both ends: repeated successful handshakes over the direct path ──────────────────┘   │
//!      └── the relay is lost and there is no other, or it does not forward ◀────────────────────┘
//! ```
//!
//! While a relay is used, the WireGuard peer of the direct path carries no traffic, so its session can be reset at
//! any time ([`Action::Reset`]): a completed handshake proves that both directions work, with any WireGuard backend.
//!
//! A repeated datagram changes nothing: an answer counts once, for the probe whose number and time it repeats, and also
//! carries the time of its sender. The report of a probe counts if it was sent after the latest one known.
//!
//! Routing loops are impossible: a node accepts a source address only from the peer to which it would send packets
//! for that address, so it drops a packet that it has forwarded before.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use self::lan::OwnLan;
use self::peer::Peer;
use self::wire::{Claim, Datagram, Entry, Kind};
use crate::ids::NodeId;
use crate::time::Time;

mod choice;
pub mod lan;
mod peer;
mod probing;
pub mod proof;
#[cfg(test)]
mod tests;
pub mod wire;

/// A direct path over which nothing is received for this long is dead.
pub const SILENCE: Duration = Duration::from_millis(2500);

/// Delay between the death of a path and the choice of a relay. If the node itself died, the others notice it in this
/// time.
pub const SETTLE: Duration = Duration::from_millis(1200);

/// A path is connected if it answered within this time.
const CONNECTED_TIMEOUT: Duration = Duration::from_secs(3);

/// A claim of another node is valid for this long after it was received.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(5);

/// After this time without answers a relay counts as lost, or as not forwarding.
const RELAY_TIMEOUT: Duration = Duration::from_secs(4);

/// How long such a relay is not chosen again.
const RELAY_PENALTY: Duration = Duration::from_secs(60);

/// If the wall clock gains more than this between two readings, it has been set.
const CLOCK_STEP_S: i64 = 3;

/// Addresses of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    /// Its mesh address.
    pub address: IpAddr,
    /// Possible endpoints, most likely first: configured, resolved or used before.
    pub endpoints: Vec<SocketAddr>,
}

/// WireGuard's view of a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Observation {
    /// Destination of the packets to the peer.
    pub endpoint: Option<SocketAddr>,
    /// Time of the last handshake.
    pub handshake: Option<Time>,
    pub rx_bytes: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Route {
    Direct,
    /// Through this relay.
    Via(NodeId),
}

/// Whether a node answers its probes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Health {
    /// There has been a handshake, and the first probe is in flight; for at most a quarter of a second.
    Unknown,
    /// It answers.
    Connected,
    /// It does not answer, but did before or had a handshake.
    Stale,
    /// It has never answered.
    Never,
}

/// The path to a node, for display and configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct View {
    pub health: Health,
    pub route: Route,
    /// Smoothed round-trip time, while the node answers.
    pub rtt: Option<Duration>,
    /// Share of unanswered probes among the last sixty, in thousandths; `None` before the first answer.
    pub loss_permille: Option<u16>,
    /// The direct path does not work with any known endpoint.
    pub direct_dead: bool,
    /// The other node is behind the same router as this one, but only answers at a public address.
    pub needs_line: bool,
    /// The other node has named a private address, and this node does not reach it there.
    pub is_behind_nat: bool,
    /// This node's endpoint as seen by the other node's WireGuard; `None` while the path is not direct.
    pub heard_at: Option<SocketAddr>,
}

/// A node's claim about its path to a third one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReportedPath {
    /// The node that made the claim.
    pub from: NodeId,
    /// The other end of its path.
    pub to: NodeId,
    /// The relay, if the path is not direct.
    pub via: Option<NodeId>,
    /// Round-trip time, while the other end answers.
    pub rtt: Option<Duration>,
}

/// Actions to carry out, in this order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Send the datagram to the node's mesh address.
    Send(NodeId, Datagram),
    /// Change the endpoint of the node's WireGuard peer.
    Try(NodeId, SocketAddr),
    /// Try `endpoint` in place of a working one, and return to `fallback` unless the node answers at once.
    Prefer { node: NodeId, endpoint: SocketAddr, fallback: SocketAddr },
    /// Reset the node's WireGuard session, and change its endpoint if one is given.
    /// A session that carries traffic is not reset.
    Reset(NodeId, Option<SocketAddr>),
}

/// All paths from one node.
#[derive(Debug)]
pub struct Paths {
    me: NodeId,
    /// Wall-clock time at [`Time`] 0, in seconds since 1970. Versions of claims are based on it, so that they
    /// increase across restarts.
    unix: i64,
    /// Like `unix`, but computed from the last reading of the wall clock.
    last_unix: i64,
    lan: OwnLan,
    /// This node's own [`Member::endpoints`].
    endpoints: Vec<SocketAddr>,
    peers: BTreeMap<NodeId, Peer>,
    actions: VecDeque<Action>,
}

impl Paths {
    /// `unix`: seconds since 1970 at [`Time`] 0.
    #[must_use]
    pub fn new(me: NodeId, unix: i64) -> Self {
        Self {
            me,
            unix,
            last_unix: unix,
            lan: OwnLan::default(),
            endpoints: Vec::new(),
            peers: BTreeMap::new(),
            actions: VecDeque::new(),
        }
    }

    /// Sets the nodes of the cluster.
    pub fn set_members(&mut self, members: BTreeMap<NodeId, Member>, now: Time) {
        self.endpoints = members.get(&self.me).map(|it| it.endpoints.clone()).unwrap_or_default();
        self.peers.retain(|id, _| members.contains_key(id));
        for (id, member) in members.into_iter().filter(|(id, _)| *id != self.me) {
            match self.peers.get_mut(&id) {
                Some(peer) => peer.member = member,
                None => {
                    let version = self.version(now);
                    self.peers.insert(id, Peer::new(member, version, now));
                }
            }
        }
    }

    /// Takes a reading of the wall clock. If the clock has been set forward, resets the peers that have no handshake. A
    /// peer refuses handshakes that are older than its last one, and userspace WireGuard reads the clock only once for
    /// each peer.
    pub fn read_clock(&mut self, unix: i64, now: Time) {
        let unix = unix.saturating_sub_unsigned(now.as_micros() / 1_000_000);
        if unix.saturating_sub(std::mem::replace(&mut self.last_unix, unix)) > CLOCK_STEP_S {
            let silent = self.peers.iter().filter(|(_, peer)| peer.observed.handshake.is_none());
            self.actions.extend(silent.map(|(node, _)| Action::Reset(*node, None)));
        }
    }

    /// Takes over a route that the WireGuard device, which outlives the daemon, already uses.
    pub fn adopt(&mut self, node: NodeId, relay: NodeId, now: Time) {
        if self.peers.contains_key(&relay) && relay != node {
            self.switch(node, Route::Via(relay), now);
        }
    }

    /// Updates WireGuard's view of the peers.
    pub fn observe(&mut self, observed: &BTreeMap<NodeId, Observation>, now: Time) {
        for (id, peer) in &mut self.peers {
            if let Some(observation) = observed.get(id) {
                peer.observe(*observation, now);
            }
        }
        self.decide(now);
    }

    /// Handles a datagram from the node's mesh address that has a valid [`proof`].
    pub fn receive(&mut self, from: NodeId, datagram: &Datagram, now: Time) {
        match datagram.kind {
            Kind::Probe => {
                let answer = Datagram {
                    kind: Kind::Answer,
                    number: datagram.number,
                    stamp: datagram.stamp,
                    answered_at: Some(self.stamp(now)),
                    report: Vec::new(),
                    local: None,
                    neighbours: BTreeMap::new(),
                };
                let Some(peer) = self.peers.get_mut(&from) else { return };
                self.actions.push_back(Action::Send(from, answer));
                if peer.accept_stamp(datagram.stamp) {
                    peer.lan.heard(datagram.local);
                    self.meet(&datagram.neighbours, now);
                    self.heard_report(from, &datagram.report, now);
                } else {
                    // Repeated, or the node has started again with an earlier clock: its answer shows which.
                    peer.probing.hurry(now);
                }
            }
            Kind::Answer => {
                let sent_at = self.peers.get(&from).and_then(|peer| peer.probing.sent_at(datagram.number));
                let stamp = sent_at.map(|at| self.stamp(at));
                let Some(peer) = self.peers.get_mut(&from) else { return };
                if stamp != Some(datagram.stamp) {
                    return;
                }
                peer.answered(datagram.number, now);
                peer.latest_stamp = datagram.answered_at;
            }
        }
        self.decide(now);
    }

    fn heard_report(&mut self, from: NodeId, report: &[Entry], now: Time) {
        let entries: BTreeMap<NodeId, Entry> =
            report.iter().map(|entry| (entry.node, entry.clone())).collect();
        let Some(peer) = self.peers.get_mut(&from) else { return };
        let before = peer.report.replace((now, entries.clone()));
        let before = before.map(|(_, entries)| entries).unwrap_or_default();
        for (node, entry) in &entries {
            if *node == self.me {
                if let Some(peer) = self.peers.get_mut(&from) {
                    peer.heard_claim(entry.claim, now);
                }
                continue;
            }
            let Some(other) = self.peers.get_mut(node).filter(|_| *node != from) else { continue };
            if let Some(reported) = entry.reported {
                other.heard_claim(reported, now);
            }
            // The node concerned may receive this change only through this node.
            if before.get(node).is_none_or(|before| before.claim != entry.claim) {
                other.probing.hurry(now);
            }
        }
    }

    pub fn handle_timeout(&mut self, now: Time) {
        self.decide(now);
    }

    pub fn poll_action(&mut self) -> Option<Action> {
        self.actions.pop_front()
    }

    /// Deadline for the next call of [`Paths::handle_timeout`].
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Time> {
        self.peers.values().map(|peer| peer.probing.due()).min()
    }

    #[must_use]
    pub fn views(&self, now: Time) -> BTreeMap<NodeId, View> {
        self.peers.iter().map(|(id, peer)| (*id, peer.view(self.me, now))).collect()
    }

    /// Recent claims of the other nodes about their paths, including those to this node.
    #[must_use]
    pub fn reported(&self, now: Time) -> Vec<ReportedPath> {
        let reports = self.peers.iter().filter_map(|(id, peer)| Some((*id, peer.recent_report(now)?)));
        let reported = |from: NodeId, entry: &Entry| ReportedPath {
            from,
            to: entry.node,
            via: entry.claim.via,
            rtt: entry.rtt_us.map(|us| Duration::from_micros(us.into())),
        };
        reports.flat_map(|(from, report)| report.values().map(move |entry| reported(from, entry))).collect()
    }

    /// The relayed nodes and their relays.
    #[must_use]
    pub fn relays(&self) -> BTreeMap<NodeId, NodeId> {
        let via = |(id, peer): (&NodeId, &Peer)| match peer.route {
            Route::Direct => None,
            Route::Via(relay) => Some((*id, relay)),
        };
        self.peers.iter().filter_map(via).collect()
    }

    /// Whether another node uses this one as a relay.
    #[must_use]
    pub fn is_relay(&self, now: Time) -> bool {
        let mut reports = self.peers.values().filter_map(|peer| peer.recent_report(now));
        reports.any(|report| report.values().any(|entry| entry.claim.via == Some(self.me)))
    }

    /// Endpoints of working direct paths, to be remembered across restarts.
    #[must_use]
    pub fn good_endpoints(&self, now: Time) -> BTreeMap<NodeId, SocketAddr> {
        let good = |(id, peer): (&NodeId, &Peer)| {
            let good = peer.route == Route::Direct && peer.is_connected(now);
            Some((*id, peer.observed.endpoint.filter(|_| good)?))
        };
        self.peers.iter().filter_map(good).collect()
    }

    /// Runs after every input: evaluates the paths, chooses routes, then sends what is due.
    fn decide(&mut self, now: Time) {
        let ids: Vec<NodeId> = self.peers.keys().copied().collect();
        for id in &ids {
            let Some(peer) = self.peers.get_mut(id) else { continue };
            peer.judge(now);
            let route = self.choose(*id, now);
            self.switch(*id, route, now);
        }
        for id in &ids {
            self.claim(*id, now);
        }
        for id in &ids {
            self.prefer_lan(*id, now);
            self.seek(*id, now);
        }
        for id in ids {
            self.probe(id, now);
        }
    }

    fn switch(&mut self, node: NodeId, route: Route, now: Time) {
        let Some(peer) = self.peers.get_mut(&node).filter(|peer| peer.route != route) else { return };
        peer.switch(route, now);
        if self.me > node {
            // Simultaneous handshakes from both ends can both fail.
            peer.next_attempt = peer.next_attempt + choice::DIRECT_CHECK_INTERVAL / 2;
        }
    }

    /// Updates the claim about a node, and sends it to all nodes at once if it has changed.
    fn claim(&mut self, node: NodeId, now: Time) {
        let version = self.version(now);
        let Some(peer) = self.peers.get_mut(&node) else { return };
        let via = match peer.route {
            Route::Direct => None,
            Route::Via(relay) => Some(relay),
        };
        if (peer.claim.via, peer.claim.direct) == (via, peer.direct) {
            return;
        }
        let version = version.max(peer.claim.version + 1);
        peer.claim = Claim { via, direct: peer.direct, version };
        self.peers.values_mut().for_each(|peer| peer.probing.hurry(now));
    }

    fn version(&self, now: Time) -> u64 {
        let elapsed = i64::try_from(now.as_micros() / 1_000_000).unwrap_or(i64::MAX);
        u64::try_from(self.unix.saturating_add(elapsed)).unwrap_or(0)
    }

    /// The wall-clock time in microseconds, for other nodes to tell late datagrams from new ones, also across restarts.
    fn stamp(&self, at: Time) -> u64 {
        u64::try_from(self.unix).unwrap_or(0).saturating_mul(1_000_000).saturating_add(at.as_micros())
    }

    fn probe(&mut self, node: NodeId, now: Time) {
        let Some(number) = self.peers.get_mut(&node).and_then(|peer| peer.probing.send(now)) else { return };
        let report = self.report_for(node, now);
        let stamp = self.stamp(now);
        let (local, neighbours) = (self.invitation(node, now), self.introductions(node, now));
        let datagram =
            Datagram { kind: Kind::Probe, number, stamp, answered_at: None, report, local, neighbours };
        self.actions.push_back(Action::Send(node, datagram));
    }

    fn report_for(&self, receiver: NodeId, now: Time) -> Vec<Entry> {
        let entry = |(id, peer): (&NodeId, &Peer)| {
            let direct = peer.route == Route::Direct && peer.is_connected(now);
            Entry {
                node: *id,
                claim: peer.claim,
                rtt_us: peer.rtt(now).map(|rtt| u32::try_from(rtt.as_micros()).unwrap_or(u32::MAX)),
                reported: peer.news_about(receiver, now).filter(|_| *id != receiver),
                endpoint: peer.observed.endpoint.filter(|_| direct),
            }
        };
        let mut report: Vec<Entry> = self.peers.iter().map(entry).collect();
        // The entry about the receiver is of no use for routing, so it comes last: the end of a long report is cut
        // off.
        report.sort_by_key(|entry| entry.node == receiver);
        report
    }

    /// The mesh addresses. They cannot be endpoints, since the tunnel cannot run through itself.
    fn mesh_addresses(&self) -> BTreeSet<IpAddr> {
        self.peers.values().map(|peer| peer.member.address).collect()
    }
}

//! A quorum device: corosync-qnetd on another machine, and the connection of every node to it.
//!
//! The device votes for one ring (ffsplit): that with at least half of all nodes; of two such rings, the one with more
//! connected nodes, then the one with the lowest id. It decides once all connected nodes have reported their rings. It
//! withdraws its vote before it gives it to another ring, unless the connection to the old one is lost. Each end of a
//! connection detects its loss by heartbeats, one earlier than the other: a node that is cut off may believe for
//! seconds that it has the vote after others got it.
//!
//! A connected node waits for the device's decision on a new ring. Its quorum service reports nothing meanwhile.

use std::collections::{BTreeMap, BTreeSet};

use sfha_core::config::qdevice::{Algorithm, QDEVICE_PORT, Qdevice, Tls};
use sfha_core::ids::Ring;
use sfha_core::{Event, NodeId};

use super::world::{MS, Scheduled, World, micros};

/// A node's connection, as the device sees it.
#[derive(Debug, Default)]
struct Client {
    connection: u64,
    /// Its ring, and the members of that.
    ring: Option<(Ring, BTreeSet<NodeId>)>,
    /// The last decision sent to it, and for which ring.
    reported: Option<(Ring, bool)>,
    /// Number of decisions sent.
    decisions: u64,
    /// It has the vote, or has not acknowledged its withdrawal.
    votes: bool,
}

/// A node's connection, as the node sees it.
#[derive(Debug, Default)]
struct Link {
    /// 0: no connection.
    connection: u64,
    /// Since when nothing arrives.
    cut: Option<u64>,
    /// The last decision received.
    last_decision: u64,
    /// The ring for which it waits for a decision.
    waits: Option<Ring>,
    /// What was reported to the daemon.
    reported: Option<bool>,
}

/// The device and all connections to it.
#[derive(Debug, Default)]
pub(super) struct Device {
    down: bool,
    last: u64,
    clients: BTreeMap<NodeId, Client>,
    links: BTreeMap<NodeId, Link>,
    /// The last report of each node's quorum service.
    pub(super) last_report: BTreeMap<NodeId, [Event; 2]>,
}

/// A message between the two ends, or a timeout of one of them.
#[derive(Debug)]
pub(super) enum Step {
    /// A node without a connection tries to connect.
    Connect(NodeId),
    /// The device receives a node's ring.
    Report(NodeId, u64, Ring, BTreeSet<NodeId>),
    /// A node receives a decision, with its number on the connection.
    Decision(NodeId, u64, u64, Ring, bool),
    /// The device receives the acknowledgement that a node no longer has the vote.
    Withdrawn(NodeId, u64, u64),
    /// The device detects that a node was cut off at that time, if it still is.
    ClientTimedOut(NodeId, u64, Option<u64>),
    /// A node detects the loss of the device.
    DeviceTimedOut(NodeId, u64, Option<u64>),
    /// The device runs again.
    Up,
}

/// The configured device.
pub(super) fn settings() -> Qdevice {
    let (host, algorithm, tls) = ("witness".to_owned(), Algorithm::Ffsplit, Tls::Off);
    Qdevice { host, port: QDEVICE_PORT, algorithm, tls }
}

impl World {
    /// No message is ordered before the nodes have the device's decision, or at random before it.
    pub(super) fn synchronises(&self, ring: Ring) -> bool {
        let waits = |node: &NodeId| {
            self.net.ring(*node).is_some_and(|(own, _)| own == ring) && self.waits_for_device(*node)
        };
        self.device.is_some() && !(ring.seq / 4).is_multiple_of(4) && self.net.configured.iter().any(waits)
    }

    fn device(&mut self) -> Option<&mut Device> {
        self.device.as_mut()
    }

    fn time_to_miss_a_node(&mut self) -> u64 {
        let timeout = micros(self.net.timing().device_timeout());
        self.rng.range(timeout / 2, timeout * 2)
    }

    fn time_to_miss_the_device(&mut self) -> u64 {
        let timeout = micros(self.net.timing().device_timeout());
        self.rng.range(timeout / 4, timeout * 2)
    }

    fn transmit(&mut self, step: Step) {
        let wait = if self.rng.chance(50) { self.rng.millis(30, 300) } else { self.rng.range(300, 20 * MS) };
        self.after(wait, Scheduled::Device(step));
    }

    /// A node's Corosync is in a new ring.
    pub(super) fn device_ring(&mut self, node: NodeId) {
        let Some((ring, members)) = self.net.ring(node).map(|(ring, members)| (ring, members.clone())) else {
            return;
        };
        let Some(device) = self.device() else { return };
        let link = device.links.entry(node).or_default();
        let connection = link.connection;
        link.waits = (connection != 0).then_some(ring);
        self.net.device_votes.insert(node, false);
        if connection == 0 {
            self.push_quorum(node);
        } else {
            self.transmit(Step::Report(node, connection, ring, members));
        }
    }

    /// It waits for the device's decision.
    pub(super) fn waits_for_device(&self, node: NodeId) -> bool {
        let link = self.device.as_ref().and_then(|device| device.links.get(&node));
        link.is_some_and(|link| {
            link.waits.is_some() && link.waits == self.net.ring(node).map(|(ring, _)| ring)
        })
    }

    /// A node's Corosync starts.
    pub(super) fn device_start(&mut self, node: NodeId) {
        if let Some(device) = self.device() {
            device.last_report.remove(&node);
            let cut = device.links.remove(&node).and_then(|link| link.cut);
            device.links.insert(node, Link { cut, ..Link::default() });
            self.net.device_votes.insert(node, false);
            self.transmit(Step::Connect(node));
        }
    }

    /// A node's Corosync stops. If it is powered and connected, the device learns of it at once.
    pub(super) fn device_stop(&mut self, node: NodeId, at_once: bool) {
        let Some(device) = self.device() else { return };
        let Some(link) = device.links.get_mut(&node) else { return };
        let connection = std::mem::take(&mut link.connection);
        let cut = link.cut;
        (link.waits, link.reported) = (None, None);
        self.net.device_votes.insert(node, false);
        if connection == 0 {
            return;
        }
        if at_once && cut.is_none() {
            self.transmit(Step::ClientTimedOut(node, connection, None));
        } else if cut.is_none() {
            let wait = self.time_to_miss_a_node();
            self.after(wait, Scheduled::Device(Step::ClientTimedOut(node, connection, None)));
        }
    }

    /// These nodes can no longer reach the device.
    pub(super) fn cut_from_device(&mut self, nodes: &BTreeSet<NodeId>) {
        self.log(|| format!("-- cut off from the device: {nodes:?}"));
        let now = self.now;
        for node in nodes {
            let (early, late) = (self.time_to_miss_a_node(), self.time_to_miss_the_device());
            let Some(device) = self.device() else { return };
            let link = device.links.entry(*node).or_default();
            if link.cut.is_some() {
                continue;
            }
            link.cut = Some(now);
            let own = link.connection;
            let theirs = device.clients.get(node).map_or(0, |client| client.connection);
            self.after(early, Scheduled::Device(Step::ClientTimedOut(*node, theirs, Some(now))));
            self.after(late, Scheduled::Device(Step::DeviceTimedOut(*node, own, Some(now))));
        }
    }

    /// All nodes can reach the device.
    pub(super) fn heal_device(&mut self) {
        let nodes: Vec<NodeId> = self.net.configured.iter().copied().collect();
        for node in nodes {
            let wait = self.rng.millis(1, 1600);
            let Some(device) = self.device() else { return };
            let link = device.links.entry(node).or_default();
            link.cut = None;
            // One end has given up the connection: the other one learns of it now.
            let (own, theirs) =
                (link.connection, device.clients.get(&node).map_or(0, |client| client.connection));
            if own != theirs {
                self.after(wait, Scheduled::Device(Step::DeviceTimedOut(node, own, None)));
                self.after(wait, Scheduled::Device(Step::ClientTimedOut(node, theirs, None)));
            }
        }
    }

    /// The device's machine is switched off, and on again later.
    pub(super) fn device_dies(&mut self) {
        let Some(device) = self.device().filter(|device| !device.down) else { return };
        device.down = true;
        device.clients.clear();
        self.log(|| "-- the device is gone".to_owned());
        let nodes: Vec<NodeId> = self.net.configured.iter().copied().collect();
        let abrupt = self.rng.chance(500);
        for node in nodes {
            let late = if abrupt { self.time_to_miss_the_device() } else { self.rng.millis(1, 30) };
            let Some(link) = self.device().and_then(|device| device.links.get(&node)) else { continue };
            let connection = link.connection;
            self.after(late, Scheduled::Device(Step::DeviceTimedOut(node, connection, None)));
        }
        let wait = self.rng.millis(200, 8000);
        self.after(wait, Scheduled::Device(Step::Up));
    }

    pub(super) fn device_step(&mut self, step: Step) {
        match step {
            Step::Up => {
                if let Some(device) = self.device() {
                    device.down = false;
                    self.log(|| "-- the device runs".to_owned());
                }
            }
            Step::Connect(node) => self.connect_device(node),
            Step::Report(node, connection, ring, members) => {
                if self.is_delayed(node) {
                    let wait = self.rng.millis(50, 200);
                    return self
                        .after(wait, Scheduled::Device(Step::Report(node, connection, ring, members)));
                }
                let Some(client) = self.device().and_then(|device| device.clients.get_mut(&node)) else {
                    return;
                };
                let newer = client.ring.as_ref().is_none_or(|(known, _)| known.seq < ring.seq);
                if client.connection == connection && newer {
                    client.ring = Some((ring, members));
                    self.device_decides();
                }
            }
            Step::Withdrawn(node, connection, decision) => {
                if self.is_delayed(node) {
                    let wait = self.rng.millis(50, 200);
                    return self.after(wait, Scheduled::Device(Step::Withdrawn(node, connection, decision)));
                }
                let Some(client) = self.device().and_then(|device| device.clients.get_mut(&node)) else {
                    return;
                };
                if (client.connection, client.decisions) == (connection, decision) {
                    client.votes = false;
                    self.device_decides();
                }
            }
            Step::Decision(node, connection, decision, ring, votes) => {
                self.decision_received(node, connection, decision, ring, votes);
            }
            Step::ClientTimedOut(node, connection, since) => {
                let Some(device) = self.device() else { return };
                let cut = device.links.get(&node).and_then(|link| link.cut);
                let same = device.clients.get(&node).is_some_and(|client| client.connection == connection);
                if same && (since.is_none() || cut == since) {
                    device.clients.remove(&node);
                    let own = device.links.get(&node).map_or(0, |link| link.connection);
                    self.log(|| format!("-- the device has lost node {node}"));
                    if cut.is_none() && own == connection {
                        self.transmit(Step::DeviceTimedOut(node, connection, None));
                    }
                    self.device_decides();
                }
            }
            Step::DeviceTimedOut(node, connection, since) => {
                if !self.net.is_live(node) && self.net.is_up(node) {
                    // It is frozen.
                    let wait = self.rng.millis(5, 100);
                    return self
                        .after(wait, Scheduled::Device(Step::DeviceTimedOut(node, connection, since)));
                }
                let Some(link) = self.device().and_then(|device| device.links.get_mut(&node)) else { return };
                if connection == 0 || link.connection != connection || (since.is_some() && link.cut != since)
                {
                    return;
                }
                (link.connection, link.waits) = (0, None);
                let cut = link.cut.is_some();
                self.log(|| format!("-- node {node} has lost the device"));
                self.set_vote(node, false);
                if !cut {
                    self.transmit(Step::ClientTimedOut(node, connection, None));
                }
                self.transmit(Step::Connect(node));
            }
        }
    }

    /// Nothing arrives in either direction at the moment.
    fn is_delayed(&self, node: NodeId) -> bool {
        let cut = self.device.as_ref().is_some_and(|device| {
            device.links.get(&node).is_some_and(|link| link.cut.is_some()) || device.down
        });
        cut && self.net.is_up(node)
    }

    fn connect_device(&mut self, node: NodeId) {
        let ring = self.net.ring(node).map(|(ring, members)| (ring, members.clone()));
        let live = self.net.is_live(node);
        if !self.net.is_up(node) {
            return;
        }
        let Some(device) = self.device() else { return };
        let down = device.down;
        // The device has one connection for each node.
        let busy = device.clients.contains_key(&node);
        device.last += 1;
        let connection = device.last;
        let link = device.links.entry(node).or_default();
        if link.connection != 0 {
            return;
        }
        if down || busy || link.cut.is_some() || !live || ring.is_none() {
            let wait = self.rng.millis(100, 800);
            return self.after(wait, Scheduled::Device(Step::Connect(node)));
        }
        (link.connection, link.last_decision) = (connection, 0);
        device.clients.insert(node, Client { connection, ..Client::default() });
        self.log(|| format!("-- node {node} reaches the device"));
        self.push_device_vote(node, false);
        if let Some((ring, members)) = ring {
            self.transmit(Step::Report(node, connection, ring, members));
        }
    }

    /// The ring that has the vote, as far as the device knows.
    fn device_decides(&mut self) {
        let nodes = self.net.configured.len();
        let Some(device) = self.device().filter(|device| !device.down) else { return };
        let mut rings: BTreeMap<Ring, BTreeSet<NodeId>> = BTreeMap::new();
        for (node, client) in &device.clients {
            let Some((ring, members)) = &client.ring else { return };
            let other = |member: &NodeId| {
                let known = device.clients.get(member).and_then(|client| client.ring.as_ref());
                known.is_some_and(|(known, _)| known != ring)
            };
            if members.iter().any(other) {
                // A node has not reported this ring yet.
                return;
            }
            rings.entry(*ring).or_default().insert(*node);
        }
        // A ring with fewer than half of all nodes gets no vote.
        let size = |ring: &Ring| {
            let known = device.clients.values().filter_map(|client| client.ring.as_ref());
            known.filter(|(known, _)| known == ring).map(|(_, members)| members.len()).max().unwrap_or(0)
        };
        let best = rings
            .iter()
            .filter(|(ring, _)| 2 * size(ring) >= nodes)
            .max_by_key(|(ring, here)| (size(ring), here.len(), std::cmp::Reverse(here.first().copied())))
            .map(|(ring, _)| *ring);
        let elsewhere = |client: &Client| client.ring.as_ref().is_none_or(|(ring, _)| Some(*ring) != best);
        let taken = device.clients.values().any(|client| elsewhere(client) && client.votes);
        let mut decisions = Vec::new();
        for (node, client) in &mut device.clients {
            let Some((ring, _)) = &client.ring else { continue };
            let votes = Some(*ring) == best;
            if client.reported == Some((*ring, votes)) || (votes && taken) {
                continue;
            }
            client.reported = Some((*ring, votes));
            client.votes |= votes;
            client.decisions += 1;
            decisions.push(Step::Decision(*node, client.connection, client.decisions, *ring, votes));
        }
        decisions.into_iter().for_each(|decision| self.transmit(decision));
    }

    fn decision_received(&mut self, node: NodeId, connection: u64, decision: u64, ring: Ring, votes: bool) {
        if self.is_delayed(node) || (self.net.is_up(node) && !self.net.is_live(node)) {
            let wait = self.rng.millis(50, 200);
            return self
                .after(wait, Scheduled::Device(Step::Decision(node, connection, decision, ring, votes)));
        }
        let now_in = self.net.ring(node).map(|(ring, _)| ring);
        let Some(link) = self.device().and_then(|device| device.links.get_mut(&node)) else { return };
        if link.connection != connection || link.last_decision >= decision {
            return;
        }
        link.last_decision = decision;
        if now_in == Some(ring) {
            link.waits = None;
            self.log(|| format!("-- the device's vote at node {node}: {votes}"));
            self.set_vote(node, votes);
        }
        if !votes {
            self.transmit(Step::Withdrawn(node, connection, decision));
        }
    }

    /// Corosync receives the decision that it waited for, or another one.
    fn set_vote(&mut self, node: NodeId, votes: bool) {
        self.net.device_votes.insert(node, votes);
        if !self.net.votes(node).0 {
            self.observer.without_quorum.insert(node, self.now);
        }
        self.push_device_vote(node, votes);
        self.push_quorum(node);
    }

    fn push_device_vote(&mut self, node: NodeId, votes: bool) {
        let connected = self.daemon(node).is_some_and(|daemon| daemon.connected);
        let Some(link) = self.device().and_then(|device| device.links.get_mut(&node)) else { return };
        if connected && link.reported != Some(votes) {
            link.reported = Some(votes);
            self.push(node, 1, 10, Event::Device { votes: Some(votes) });
        }
    }

    /// A daemon asks its quorum service for the first time.
    pub(super) fn push_first_device_vote(&mut self, node: NodeId) {
        let votes = self.net.device_votes.get(&node).copied().unwrap_or(false);
        if let Some(link) = self.device().and_then(|device| device.links.get_mut(&node)) {
            link.reported = None;
            self.push_device_vote(node, votes);
        }
    }
}

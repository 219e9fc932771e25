//! What Corosync reports to the daemons, and when: new rings, messages, quorum.

use sfha_core::ids::Ring;
use sfha_core::{Event, Member, NodeId};

use super::corosync::{Item, Out};
use super::machine::Daemon;
use super::world::{Scheduled, World, micros};

impl World {
    /// After every change of running nodes and of the network.
    pub(super) fn replan(&mut self) {
        self.note_partition();
        for (at, nodes) in self.net.plan(self.now, &mut self.rng) {
            let wait = at.saturating_sub(self.now);
            self.after(wait, Scheduled::Form(nodes));
        }
        for ring in self.net.busy_rings() {
            self.order_soon(ring);
        }
    }

    pub(super) fn order_soon(&mut self, ring: Ring) {
        if self.ordering.insert(ring) {
            let wait = match self.rng.below(1000) {
                // Any later, the ring would break.
                0 => self.rng.millis(50, 600).min(micros(self.net.timing().token())),
                1..10 => self.rng.millis(2, 30),
                _ => self.rng.range(200, 1500),
            };
            self.after(wait, Scheduled::Order(ring));
        }
    }

    pub(super) fn send(&mut self, from: Member, what: Item) {
        if let Some(ring) = self.net.send(from, what, self.now) {
            self.order_soon(ring);
        }
    }

    pub(super) fn pass(&mut self, out: Vec<Out>) {
        for item in out {
            match item {
                Out::Group(to, event) => {
                    let listens = |daemon: &Daemon| daemon.connected && daemon.pid == to.pid;
                    if self.daemon(to.node).is_some_and(listens) {
                        let lag = self.rng.range(50, 2000) + micros(self.net.line(to.node).down);
                        self.push(to.node, 0, lag, event);
                    }
                }
                Out::Left(member) => self.left(member),
                Out::Ring(node) => {
                    self.note_quorum(node);
                    self.note_left_out(node);
                    if self.device.is_some() {
                        self.device_ring(node);
                    } else {
                        self.push_quorum(node);
                    }
                }
            }
        }
    }

    /// A ring was formed: records the nodes that have no quorum now.
    fn note_quorum(&mut self, node: NodeId) {
        let Some((_, members)) = self.net.ring(node) else { return };
        let quorate = self.net.votes(node).0;
        let without = self.machines.keys().filter(|other| members.contains(other) != quorate);
        self.observer.without_quorum.extend(without.map(|other| (*other, self.now)));
    }

    /// The quorum service reports the present situation, unless it waits for the device.
    pub(super) fn push_quorum(&mut self, node: NodeId) {
        let Some((ring, members)) = self.net.ring(node).filter(|_| !self.waits_for_device(node)) else {
            return;
        };
        let (quorate, total, needed) = self.net.votes(node);
        let quorum = Event::Quorum { quorate, ring, members: members.clone() };
        let expected = self.net.configured.len() + usize::from(self.net.has_device);
        let expected = u32::try_from(expected).unwrap_or(0);
        let report = [quorum, Event::Votes { total, expected, needed }];
        if let Some(device) = &mut self.device {
            device.last_report.insert(node, report.clone());
        }
        self.send_quorum(node, report);
    }

    /// A daemon asks its quorum service for the first time. While the ring waits for the device, the answer is that of
    /// the last ring.
    pub(super) fn push_first_quorum(&mut self, node: NodeId) {
        let waits = self.waits_for_device(node)
            && self.net.ring(node).is_some_and(|(ring, _)| self.synchronises(ring));
        let device = self.device.as_ref().filter(|_| waits);
        match device.and_then(|device| device.last_report.get(&node)).cloned() {
            Some(report) => self.send_quorum(node, report),
            None => self.push_quorum(node),
        }
    }

    fn send_quorum(&mut self, node: NodeId, [quorum, votes]: [Event; 2]) {
        if self.daemon(node).is_some_and(|daemon| daemon.connected) {
            let lag = self.rng.range(50, self.scenario.quorum_lag) + micros(self.net.line(node).down);
            self.push(node, 1, lag, quorum);
            self.push(node, 1, 10, votes);
        }
    }
}

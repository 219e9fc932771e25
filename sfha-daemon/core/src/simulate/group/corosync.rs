//! Simulates Corosync: forms rings of the nodes that reach each other, and reports rings and quorum.

use std::collections::{BTreeMap, BTreeSet};

use super::{Group, Machine};
use crate::event::{Event, LeaveReason};
use crate::ids::{Member, NodeId, Ring};

impl Group {
    pub(super) fn report_quorum(&mut self, node: NodeId) {
        let nodes = self.counted.len();
        let Some(machine) = self.machines.get(&node).filter(|machine| machine.core.is_some()) else { return };
        let (ring, members) = machine.ring.clone();
        if members.is_empty() {
            return;
        }
        let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let expected = nodes + usize::from(self.device);
        // Of two nodes without a quorum device, one can continue alone.
        let needed = if nodes == 2 && !self.device { 1 } else { expected / 2 + 1 };
        let total = members.len() + usize::from(self.device && self.has_device_vote(&members));
        let votes = Event::Votes { total: count(total), expected: count(expected), needed: count(needed) };
        let quorate = total >= needed && !self.no_quorum;
        self.queue.extend([(node, votes), (node, Event::Quorum { quorate, ring, members })]);
    }

    /// The device's vote goes to the larger side or, if both are equal, to the one with the lowest node id.
    fn has_device_vote(&self, members: &BTreeSet<NodeId>) -> bool {
        let size =
            |machine: &Machine| (machine.ring.1.len(), std::cmp::Reverse(machine.ring.1.first().copied()));
        let best = self.machines.values().filter(|machine| machine.powered).map(size).max();
        best.is_some_and(|(_, first)| first.0 == members.first().copied())
    }

    pub(super) fn report_members(&mut self, near: NodeId, left: &[(Member, LeaveReason)]) {
        let members = self.group_of(near);
        for member in &members {
            let event = Event::Membership { members: members.clone(), left: left.to_vec() };
            self.queue.push_back((member.node, event));
        }
    }

    /// One end of every path whose last possible relay is off.
    fn without_relay(&self) -> BTreeSet<NodeId> {
        let is_on = |node: &NodeId| self.machines.get(node).is_some_and(|machine| machine.powered);
        let mut out = BTreeSet::new();
        for (a, b) in self.relayed.iter().filter(|(a, b)| a < b && is_on(a) && is_on(b)) {
            let reaches =
                |relay: &NodeId, end: &NodeId| relay != end && !self.relayed.contains(&(*relay, *end));
            let mut relays = self.machines.keys().filter(|relay| reaches(relay, a) && reaches(relay, b));
            if !relays.any(is_on) && !out.contains(a) {
                out.insert(*b);
            }
        }
        out
    }

    pub(super) fn form_rings(&mut self) {
        let out = self.without_relay();
        let mut sides: BTreeMap<(usize, Option<NodeId>), BTreeSet<NodeId>> = BTreeMap::new();
        for (id, machine) in self.machines.iter().filter(|(_, machine)| machine.powered) {
            sides.entry((machine.side, out.get(id).copied())).or_default().insert(*id);
        }
        for nodes in sides.into_values() {
            let same = |id: &NodeId| self.machines.get(id).is_some_and(|machine| machine.ring.1 == nodes);
            let Some(first) = nodes.first().copied().filter(|_| !nodes.iter().all(same)) else { continue };
            self.rings += 4;
            self.form(Ring { node: first, seq: self.rings }, &nodes);
        }
        for machine in self.machines.values_mut().filter(|machine| machine.core.is_none()) {
            machine.joined = false;
        }
    }

    /// Every member receives first the members that left, then those that joined, then the ring.
    fn form(&mut self, ring: Ring, nodes: &BTreeSet<NodeId>) {
        let before: BTreeMap<NodeId, (Ring, BTreeSet<NodeId>)> =
            nodes.iter().filter_map(|id| Some((*id, self.machines.get(id)?.ring.clone()))).collect();
        for id in nodes {
            if let Some(machine) = self.machines.get_mut(id) {
                machine.ring = (ring, nodes.clone());
            }
        }
        for id in nodes {
            let (Some((old, was)), Some(_)) = (before.get(id), self.member(*id)) else { continue };
            let together = |other: &&NodeId| {
                nodes.contains(*other) && before.get(other).is_some_and(|(ring, _)| ring == old)
            };
            let stay: BTreeSet<Member> =
                was.iter().filter(together).filter_map(|id| self.member(*id)).collect();
            let gone = was.iter().filter(|other| !together(other));
            let left: Vec<_> = gone
                .filter_map(|other| {
                    let machine = self.machines.get(other)?;
                    machine
                        .joined
                        .then_some((Member { node: *other, pid: machine.pid }, LeaveReason::NodeDown))
                })
                .collect();
            if !left.is_empty() {
                self.noticed = Some(self.now);
                self.queue.push_back((*id, Event::Membership { members: stay.clone(), left }));
            }
            let members = self.group_of(*id);
            if members != stay {
                self.queue.push_back((*id, Event::Membership { members, left: Vec::new() }));
            }
            self.queue.push_back((*id, Event::Ring { ring, members: nodes.clone() }));
            self.report_quorum(*id);
        }
    }
}

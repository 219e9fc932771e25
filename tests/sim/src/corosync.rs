//! Corosync as a daemon sees it: rings, quorum, and ordered messages.
//!
//! A ring whose members all run and reach each other orders messages. When a member is lost, the ring stalls. After
//! token plus consensus the sides form rings of their own. Then, as in totemsrp and cpg.c of Corosync 3.1:
//!
//! * What was broadcast before the break is delivered on the sender's side, still in the old view. The other sides
//!   deliver it up to a point that differs between them.
//! * What was not is sent again in the sender's next ring.
//! * Each node first learns which members left, relative to its own last ring: a node that was frozen during a ring
//!   sees the others leave and return. Then it learns of each process that joined, then of the ring.

use std::collections::{BTreeMap, BTreeSet};

use sfha_core::ids::Ring;
use sfha_core::timing::{Profile, Timing};
use sfha_core::{Member, NodeId};

use super::rng::Rng;
use super::world::{MS, micros};

mod order;

pub use order::{Item, Out};

use order::{Pending, announce, interleave};

#[derive(Debug, Default)]
struct RingState {
    members: BTreeSet<NodeId>,
    /// The group as all nodes of this ring see it.
    view: BTreeSet<Member>,
    pending: Vec<Pending>,
    /// Since when the token has been lost.
    stalled: Option<u64>,
    /// How many of `pending` had been broadcast when the ring broke.
    broadcast: Option<usize>,
    /// The node that had the token last.
    token: Option<NodeId>,
    /// Until when a node may have had it after the ring stalled.
    token_until: u64,
}

#[derive(Debug)]
struct Process {
    ring: Option<Ring>,
    frozen: bool,
    /// It was frozen, and still has to read what arrived meanwhile, including the token.
    thawed: bool,
    /// It has seen all nodes since its start (`wait_for_all`).
    seen_all: bool,
    /// Messages that daemons of this node sent before the first ring.
    unsent: Vec<Pending>,
}

/// Which nodes reach each other.
#[derive(Debug, Default, PartialEq)]
struct Shape {
    sides: BTreeMap<NodeId, u64>,
    cuts: BTreeSet<(NodeId, NodeId)>,
    live: BTreeSet<NodeId>,
}

/// The Corosync of all nodes, and the network between them.
#[derive(Debug, Default)]
pub struct Net {
    /// Nodes in `corosync.conf`.
    pub configured: BTreeSet<NodeId>,
    /// `two_node: 1` when there are two.
    pub two_node: bool,
    sides: BTreeMap<NodeId, u64>,
    /// Pairs on one side that do not reach each other, the lower id first.
    cuts: BTreeSet<(NodeId, NodeId)>,
    /// A node whose large packets are lost: rings with it form, and deliver nothing.
    pub narrow: Option<NodeId>,
    /// Lines that are not perfect.
    pub lines: BTreeMap<NodeId, crate::Line>,
    /// A node whose `corosync.conf` has no other node: it forms rings alone, with quorum.
    pub single: Option<NodeId>,
    /// A node that gets no notices.
    pub unnotified: Option<NodeId>,
    /// The survey's datagrams are lost, until the first path breaks.
    pub drops_surveys: bool,
    /// When it was planned last.
    shape: Shape,
    /// The nodes that find the others first, if not all nodes fit in one ring.
    first: Vec<NodeId>,
    up: BTreeMap<NodeId, Process>,
    rings: BTreeMap<Ring, RingState>,
    last_seq: u64,
    /// Planned rings, and when they form unless something changes before.
    plans: BTreeMap<BTreeSet<NodeId>, u64>,
    /// Plans that take long because of nodes that are heard and will not be in the ring.
    disturbed: BTreeSet<BTreeSet<NodeId>>,
    /// Nodes that are cut off from those that disturbed them, and have no plan yet.
    abandoned: BTreeSet<BTreeSet<NodeId>>,
    /// Nodes whose ring was left by others before they could notice it, without a message that would tell the others: a
    /// known node without a daemon restarted, or they were cut off again while they looked for a ring. Since when they
    /// know.
    pub unseen: BTreeMap<NodeId, Option<u64>>,
    profile: Profile,
    /// There is a quorum device, with one vote.
    pub has_device: bool,
    /// The side that it votes for, as each node knows it.
    pub device_votes: BTreeMap<NodeId, bool>,
    /// Nodes that are no longer in the `corosync.conf` of the others, and the nodes that are in theirs: no node answers
    /// them.
    removed: BTreeMap<NodeId, BTreeSet<NodeId>>,
}

impl Net {
    /// Puts each node on a side. Nodes on different sides do not reach each other.
    pub fn partition(&mut self, sides: BTreeMap<NodeId, u64>) {
        self.sides = sides;
    }

    /// All nodes reach each other.
    pub fn heal(&mut self) {
        self.sides.clear();
        self.cuts.clear();
        self.narrow = None;
        self.lines.clear();
        self.unnotified = None;
        self.first.clear();
    }

    /// These pairs, lower id first, no longer reach each other.
    pub fn cut(&mut self, pairs: impl IntoIterator<Item = (NodeId, NodeId)>) {
        self.cuts.extend(pairs);
        self.drops_surveys = false;
    }

    /// Some pairs do not reach each other.
    #[must_use]
    pub fn is_partial(&self) -> bool {
        !self.cuts.is_empty()
    }

    /// If not all nodes fit in one ring, these find the others first.
    pub fn favour(&mut self, first: Vec<NodeId>) {
        self.first = first;
    }

    /// Packets pass between them in both directions.
    #[must_use]
    pub fn reach(&self, a: NodeId, b: NodeId) -> bool {
        self.side(a) == self.side(b) && !self.cuts.contains(&(a.min(b), a.max(b)))
    }

    /// The network between these nodes, complete, without any Corosync running.
    #[must_use]
    pub fn new(configured: BTreeSet<NodeId>, two_node: bool, profile: Profile) -> Self {
        Self { configured, two_node, profile, ..Self::default() }
    }

    /// The times that follow from `corosync.conf`.
    #[must_use]
    pub fn timing(&self) -> Timing {
        Timing { profile: self.profile, nodes: self.configured.len(), has_device: self.has_device }
    }

    /// Starts a node's Corosync.
    pub fn start(&mut self, node: NodeId) {
        let process =
            Process { ring: None, frozen: false, thawed: false, seen_all: false, unsent: Vec::new() };
        self.up.insert(node, process);
    }

    /// Ends a node's Corosync.
    pub fn stop(&mut self, node: NodeId) {
        self.up.remove(&node);
    }

    /// Freezes a node's Corosync, or lets it continue.
    pub fn freeze(&mut self, node: NodeId, frozen: bool) {
        if let Some(process) = self.up.get_mut(&node) {
            process.frozen = frozen;
            process.thawed |= !frozen;
        }
    }

    /// Whether it runs and is not frozen.
    #[must_use]
    pub fn is_live(&self, node: NodeId) -> bool {
        self.up.get(&node).is_some_and(|process| !process.frozen)
    }

    /// Whether it runs.
    #[must_use]
    pub fn is_up(&self, node: NodeId) -> bool {
        self.up.contains_key(&node)
    }

    /// The node's ring and its members.
    #[must_use]
    pub fn ring(&self, node: NodeId) -> Option<(Ring, &BTreeSet<NodeId>)> {
        let ring = self.up.get(&node)?.ring?;
        Some((ring, &self.rings.get(&ring)?.members))
    }

    /// Two nodes are in the same ring.
    #[must_use]
    pub fn share_ring(&self, a: NodeId, b: NodeId) -> bool {
        self.ring(a).is_some() && self.ring(a) == self.ring(b)
    }

    /// Two nodes are in the same ring, and that has its token.
    #[must_use]
    pub fn orders(&self, a: NodeId, b: NodeId) -> bool {
        self.share_ring(a, b) && self.ring(a).is_some_and(|(ring, _)| self.is_whole(ring))
    }

    /// What votequorum reports on a node: quorate, votes, votes needed.
    #[must_use]
    pub fn votes(&self, node: NodeId) -> (bool, u32, u32) {
        if self.single == Some(node) {
            return (true, 1, 1);
        }
        let configured = self.removed.get(&node).unwrap_or(&self.configured);
        let total = self.ring(node).map_or(0, |(_, members)| members.intersection(configured).count());
        let two = self.two_node && configured.len() == 2;
        let total = total + usize::from(self.has_device && self.device_votes.get(&node) == Some(&true));
        let needed = if two { 1 } else { (configured.len() + usize::from(self.has_device)) / 2 + 1 };
        let waits = two && !self.up.get(&node).is_some_and(|process| process.seen_all);
        let count = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
        (total >= needed && !waits, count(total), count(needed))
    }

    /// Removes a node from the others' `corosync.conf`.
    pub fn remove(&mut self, node: NodeId) {
        let before = self.configured.clone();
        self.configured.remove(&node);
        self.removed.insert(node, before);
    }

    /// Whether the others' `corosync.conf` no longer has the node.
    #[must_use]
    pub fn is_removed(&self, node: NodeId) -> bool {
        self.removed.contains_key(&node)
    }

    fn side(&self, node: NodeId) -> u64 {
        if self.is_removed(node) {
            return 1000 + u64::from(node);
        }
        self.sides.get(&node).copied().unwrap_or(0)
    }

    fn is_whole(&self, ring: Ring) -> bool {
        let Some(state) = self.rings.get(&ring) else { return false };
        state.members.iter().all(|node| {
            self.is_live(*node)
                && state.members.iter().all(|other| self.reach(*node, *other))
                && self.up.get(node).is_some_and(|process| process.ring == Some(ring))
        })
    }

    /// The token may still be passed between remaining nodes of that ring, or be read by a node that was frozen.
    fn has_token(&self, ring: Ring) -> bool {
        let Some(state) = self.rings.get(&ring) else { return false };
        let left = |node: &&NodeId| {
            self.is_live(**node) && self.up.get(*node).is_some_and(|process| process.ring == Some(ring))
        };
        let left: Vec<NodeId> = state.members.iter().filter(left).copied().collect();
        let thawed = |node: &NodeId| self.up.get(node).is_some_and(|process| process.thawed);
        left.iter()
            .any(|node| thawed(node) || left.iter().any(|other| other > node && self.reach(*node, *other)))
    }

    fn components(&self) -> Vec<BTreeSet<NodeId>> {
        let place = |node: &NodeId| self.first.iter().position(|first| first == node).unwrap_or(usize::MAX);
        let mut live: Vec<NodeId> = self.up.keys().copied().filter(|node| self.is_live(*node)).collect();
        live.sort_by_key(|node| (place(node), *node));
        let mut found: Vec<BTreeSet<NodeId>> = Vec::new();
        for node in live {
            let meets = |other: &NodeId| {
                self.reach(node, *other) && self.single.is_none_or(|it| it != node && it != *other)
            };
            let fits = |nodes: &&mut BTreeSet<NodeId>| nodes.iter().all(meets);
            match found.iter_mut().find(fits) {
                Some(nodes) => drop(nodes.insert(node)),
                None => found.push(BTreeSet::from([node])),
            }
        }
        found.sort_by_key(|nodes| nodes.first().map(|first| (self.side(*first), *first)));
        found
    }

    /// After every change of running nodes and of the network: plans the next rings.
    pub fn plan(&mut self, now: u64, rng: &mut Rng) -> Vec<(u64, BTreeSet<NodeId>)> {
        let timing = self.timing();
        let (hold, consensus) = (micros(timing.token_hold()), micros(timing.consensus()));
        let (low, high) = (micros(timing.detection()), micros(timing.detection()) + hold);
        let rings: Vec<Ring> = self.rings.keys().copied().collect();
        let live = self.up.keys().copied().filter(|node| self.is_live(*node)).collect();
        let shape = Shape { sides: self.sides.clone(), cuts: self.cuts.clone(), live };
        // A lost token stays where it is until a new node is reached.
        let moves = std::mem::replace(&mut self.shape, shape) != self.shape;
        for ring in rings {
            let (whole, token) = (self.is_whole(ring), moves && self.has_token(ring));
            if let Some(state) = self.rings.get_mut(&ring) {
                // Between nodes that are all alone it goes nowhere, and no message is sent any more.
                if token || state.stalled.is_none() {
                    state.token_until = if token { now + hold } else { now };
                }
                state.stalled = if whole { None } else { state.stalled.or(Some(now)) };
                if whole {
                    state.pending.iter_mut().for_each(|pending| pending.late = false);
                }
            }
        }
        self.up.values_mut().for_each(|process| process.thawed = false);
        let components = self.components();
        self.note_abandoned(&components);
        self.plans.retain(|nodes, _| components.contains(nodes));
        self.release_disturbed();
        let mut made = Vec::new();
        for nodes in components {
            if self.plans.contains_key(&nodes) || !self.needs_ring(&nodes) {
                continue;
            }
            let rings: BTreeSet<Option<Ring>> =
                nodes.iter().map(|node| self.up.get(node).and_then(|process| process.ring)).collect();
            let states = rings.iter().flatten().filter_map(|ring| self.rings.get(ring));
            let stalled = states.filter_map(|state| state.stalled).min();
            let at = match stalled {
                // Each member waits for the token, and then for the missing members.
                Some(since) if rings.len() == 1 => {
                    let at = since + rng.range(low, high);
                    // It waits again for nodes that it can no longer reach while it looks for a ring with them.
                    let looks = now + consensus > since + low;
                    if looks && self.is_minority(&nodes) {
                        self.unseen.extend(nodes.iter().map(|node| (*node, None)));
                    }
                    if looks { at.max(now + rng.range(20 * MS, consensus + 20 * MS)) } else { at }
                }
                // A node that looks for a new ring makes those it reaches do the same: only consensus is needed.
                Some(_) => now + rng.range(20 * MS, consensus.min(140 * MS)),
                None => now + rng.millis(20, 300),
            };
            // A node is disturbed by nodes that it hears and that will not be in its ring.
            let disturbed = self.is_partial() && self.hears_others(&nodes) && rng.chance(330);
            let at = if self.abandoned.remove(&nodes) {
                now + rng.range(low, high)
            } else if disturbed {
                self.disturbed.insert(nodes.clone());
                at + rng.millis(500, 6000)
            } else {
                at
            };
            self.plans.insert(nodes.clone(), at);
            made.push((at, nodes));
        }
        made
    }

    /// A node that was left without a ring, and is then cut off from the nodes that disturbed it and could have
    /// notified it, starts again.
    fn release_disturbed(&mut self) {
        let plans = &self.plans;
        self.disturbed.retain(|nodes| plans.contains_key(nodes));
        let alone: Vec<BTreeSet<NodeId>> =
            self.disturbed.iter().filter(|nodes| !self.hears_others(nodes)).cloned().collect();
        for nodes in alone {
            self.disturbed.remove(&nodes);
            self.plans.remove(&nodes);
            self.unseen.extend(nodes.iter().map(|node| (*node, None)));
            self.abandoned.insert(nodes);
        }
    }

    /// Nodes that were left without a ring together, and are now cut off from all others: they cannot be notified.
    fn note_abandoned(&mut self, components: &[BTreeSet<NodeId>]) {
        let alone = components.iter().filter(|nodes| self.is_minority(nodes) && !self.hears_others(nodes));
        let parted =
            |nodes: &&BTreeSet<NodeId>| self.plans.contains_key(*nodes) && !components.contains(nodes);
        let parted: BTreeSet<NodeId> = self.disturbed.iter().filter(parted).flatten().copied().collect();
        let abandoned: Vec<NodeId> = alone.flatten().filter(|node| parted.contains(node)).copied().collect();
        self.unseen.extend(abandoned.into_iter().map(|node| (node, None)));
    }

    fn is_minority(&self, nodes: &BTreeSet<NodeId>) -> bool {
        nodes.len() * 2 <= self.configured.len()
    }

    fn hears_others(&self, nodes: &BTreeSet<NodeId>) -> bool {
        let mut others = self.up.keys().filter(|node| self.is_live(**node) && !nodes.contains(node));
        others.any(|other| nodes.iter().any(|node| self.reach(*node, *other)))
    }

    fn needs_ring(&self, nodes: &BTreeSet<NodeId>) -> bool {
        let rings: BTreeSet<Option<Ring>> =
            nodes.iter().map(|node| self.up.get(node).and_then(|process| process.ring)).collect();
        match rings.first() {
            Some(Some(ring)) if rings.len() == 1 => {
                self.rings.get(ring).is_none_or(|state| state.members != *nodes)
            }
            _ => true,
        }
    }

    /// Forms a planned ring, unless the plan was replaced.
    pub fn form_planned(&mut self, nodes: &BTreeSet<NodeId>, at: u64, rng: &mut Rng) -> Vec<Out> {
        if self.plans.get(nodes) != Some(&at) {
            return Vec::new();
        }
        self.form_now(nodes, at, rng)
    }

    /// Forms a ring, and drops its plan.
    pub fn form_now(&mut self, nodes: &BTreeSet<NodeId>, now: u64, rng: &mut Rng) -> Vec<Out> {
        self.plans.remove(nodes);
        self.form(nodes, now, rng)
    }

    /// Forms a ring.
    pub fn form(&mut self, nodes: &BTreeSet<NodeId>, now: u64, rng: &mut Rng) -> Vec<Out> {
        let mut out = Vec::new();
        let mut from_ring: BTreeMap<Option<Ring>, BTreeSet<NodeId>> = BTreeMap::new();
        for node in nodes {
            from_ring.entry(self.up.get(node).and_then(|process| process.ring)).or_default().insert(*node);
        }
        self.last_seq += 4;
        let new = Ring { node: nodes.first().copied().unwrap_or_default(), seq: self.last_seq };
        let mut parts = Vec::new();
        let mut resent: Vec<Vec<Pending>> = Vec::new();
        for (old, part) in from_ring {
            let (before, after) = match old {
                Some(old) => self.leave_ring(old, &part, rng, &mut out, &mut resent),
                None => (BTreeSet::new(), BTreeSet::new()),
            };
            self.note_unseen(nodes, old, &part, &before);
            for node in &part {
                if let Some(process) = self.up.get_mut(node) {
                    resent.push(std::mem::take(&mut process.unsent));
                }
            }
            parts.push((part, before, after));
        }
        let view: BTreeSet<Member> = parts.iter().flat_map(|(_, _, after)| after.iter().copied()).collect();
        for (part, before, after) in &parts {
            for me in after.iter().filter(|me| part.contains(&me.node)) {
                announce(*me, before, after, &view, (new, nodes), rng, &mut out);
            }
        }
        for node in nodes {
            let all = self.configured.is_subset(nodes);
            if let Some(process) = self.up.get_mut(node) {
                process.ring = Some(new);
                process.seen_all |= all;
            }
            if let Some(since @ None) = self.unseen.get_mut(node) {
                *since = Some(now);
            }
            out.push(Out::Ring(*node));
        }
        let mut pending = interleave(resent, rng);
        pending.iter_mut().for_each(|pending| pending.late = false);
        self.rings.insert(new, RingState { members: nodes.clone(), view, pending, ..RingState::default() });
        let up = &self.up;
        self.rings.retain(|ring, _| up.values().any(|process| process.ring == Some(*ring)));
        out
    }

    fn note_unseen(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        old: Option<Ring>,
        part: &BTreeSet<NodeId>,
        before: &BTreeSet<Member>,
    ) {
        let Some(members) = old.and_then(|old| self.rings.get(&old)).map(|old| old.members.clone()) else {
            return;
        };
        let grew = nodes.difference(&members).next().is_some();
        let mut restarted = nodes.difference(part).filter(|node| members.contains(node)).peekable();
        let hidden = restarted.peek().is_some()
            && restarted.all(|node| !before.iter().any(|member| member.node == *node));
        // A node from that ring has no daemon that could report the other members.
        let unreported = !before.iter().any(|member| part.contains(&member.node));
        if unreported || hidden && !grew {
            for node in members.difference(nodes) {
                self.unseen.insert(*node, None);
            }
        }
    }
}

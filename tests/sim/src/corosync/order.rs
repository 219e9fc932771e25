//! The order of messages in a ring, and which of them are delivered when the ring breaks.
//!
//! Only the node with the token sends. After the token was lost, only nodes that it reaches once more can send, and
//! only their side receives it. If the remaining nodes of the ring have not reached each other for longer than a node
//! keeps the token, nothing is sent.

use std::collections::{BTreeMap, BTreeSet};

use sfha_core::ids::Ring;
use sfha_core::{Event, GroupMessage, LeaveReason, Member, NodeId};

use super::{Net, RingState};
use crate::rng::Rng;

/// An entry in a ring's order.
#[derive(Debug, Clone)]
pub enum Item {
    /// A message.
    Say(Box<GroupMessage>),
    /// The process joins the group.
    Join,
    /// It leaves.
    Leave,
    /// It died.
    Dead,
}

/// What a process receives.
#[derive(Debug)]
#[allow(clippy::large_enum_variant, reason = "nearly all of them are events")]
pub enum Out {
    /// An event of the group's stream.
    Group(Member, Event),
    /// Its leave has been ordered.
    Left(Member),
    /// The node is in a new ring.
    Ring(NodeId),
}

#[derive(Debug, Clone)]
pub(super) struct Pending {
    from: Member,
    what: Item,
    /// It was requested after the token was lost.
    pub(super) late: bool,
    /// When it was requested.
    asked: u64,
}

impl Net {
    /// The end of an old ring, for members that form a new one together: their group before and after the other nodes
    /// have gone.
    pub(super) fn leave_ring(
        &mut self,
        old: Ring,
        part: &BTreeSet<NodeId>,
        rng: &mut Rng,
        out: &mut Vec<Out>,
        resent: &mut Vec<Vec<Pending>>,
    ) -> (BTreeSet<Member>, BTreeSet<Member>) {
        let Some(state) = self.rings.get_mut(&old) else { return Default::default() };
        let in_time = state.pending.iter().filter(|pending| !pending.late).count();
        let draw = |rng: &mut Rng, n: usize| usize::try_from(rng.below(n as u64 + 1)).unwrap_or(0);
        let broadcast = *state.broadcast.get_or_insert_with(|| draw(rng, in_time));
        let received = draw(rng, broadcast);
        let members: Vec<NodeId> = state.members.iter().copied().collect();
        let token = *state.token.get_or_insert_with(|| rng.pick(&members).unwrap_or_default());
        let with_token = broadcast == in_time && part.contains(&token);
        let token_until = state.token_until;
        let sayable = |pending: &Pending| pending.late && pending.asked <= token_until;
        let sayable_late = state.pending.iter().filter(|pending| sayable(pending)).count();
        let mut late = if with_token { draw(rng, sayable_late) } else { 0 };
        let mut view = state.view.clone();
        let mut kept = Vec::new();
        for (index, pending) in std::mem::take(&mut state.pending).into_iter().enumerate() {
            let own = part.contains(&pending.from.node);
            if index < broadcast {
                if own || index < received {
                    deliver(&pending, &mut view, |node| part.contains(&node), old, &state.members, out);
                }
                // An own message may still be delivered on other sides.
                kept.push(pending);
            } else if own && sayable(&pending) && late > 0 {
                late -= 1;
                deliver(&pending, &mut view, |node| part.contains(&node), old, &state.members, out);
            } else if own {
                resent.push(vec![pending]);
            } else {
                kept.push(pending);
            }
        }
        state.pending = kept;
        let after = view.iter().copied().filter(|member| part.contains(&member.node)).collect();
        (view, after)
    }

    /// A process requests an entry. Returns the ring that has work now.
    ///
    /// If a process joins and ends while the ring is stalled, its end is ordered before its join, and it stays a member
    /// for good: what is requested during synchronisation is sent first (`new_message_queue_trans` in totemsrp.c).
    pub fn send(&mut self, from: Member, what: Item, now: u64) -> Option<Ring> {
        let process = self.up.get_mut(&from.node)?;
        let Some(ring) = process.ring else {
            process.unsent.push(Pending { from, what, late: false, asked: now });
            return None;
        };
        let state = self.rings.get_mut(&ring)?;
        let late = state.stalled.is_some();
        let joins =
            |pending: &Pending| pending.from == from && pending.late && matches!(pending.what, Item::Join);
        let before = state.pending.iter().position(joins).filter(|_| matches!(what, Item::Dead));
        let index = before.unwrap_or(state.pending.len());
        state.pending.insert(index, Pending { from, what, late, asked: now });
        Some(ring)
    }

    /// Rings that have entries to order and can.
    #[must_use]
    pub fn busy_rings(&self) -> Vec<Ring> {
        let busy = |(ring, state): (&Ring, &RingState)| {
            (!state.pending.is_empty() && self.delivers(*ring)).then_some(*ring)
        };
        self.rings.iter().filter_map(busy).collect()
    }

    /// The token comes round: orders up to `most` waiting entries, and delivers them to all members.
    pub fn order(&mut self, ring: Ring, most: usize) -> Vec<Out> {
        let mut out = Vec::new();
        if !self.delivers(ring) {
            return out;
        }
        let Some(state) = self.rings.get_mut(&ring) else { return out };
        let most = most.min(state.pending.len());
        for pending in state.pending.drain(..most).collect::<Vec<_>>() {
            deliver(&pending, &mut state.view, |_| true, ring, &state.members, &mut out);
        }
        out
    }

    /// Whether more entries wait.
    #[must_use]
    pub fn has_more(&self, ring: Ring) -> bool {
        self.rings.get(&ring).is_some_and(|state| !state.pending.is_empty()) && self.delivers(ring)
    }

    fn delivers(&self, ring: Ring) -> bool {
        let has_bad_path = |state: &RingState| {
            state.members.len() > 1
                && state.members.iter().any(|node| self.narrow == Some(*node) || self.is_too_slow(*node))
        };
        self.is_whole(ring) && !self.rings.get(&ring).is_some_and(has_bad_path)
    }
}

fn deliver(
    pending: &Pending,
    view: &mut BTreeSet<Member>,
    hears: impl Fn(NodeId) -> bool,
    ring: Ring,
    nodes: &BTreeSet<NodeId>,
    out: &mut Vec<Out>,
) {
    let from = pending.from;
    let membership = |view: &BTreeSet<Member>, left: Vec<(Member, LeaveReason)>, out: &mut Vec<Out>| {
        for to in view.iter().filter(|to| hears(to.node)) {
            let event = Event::Membership { members: view.clone(), left: left.clone() };
            out.push(Out::Group(*to, event));
        }
    };
    match &pending.what {
        Item::Say(message) => {
            if !view.contains(&from) {
                return;
            }
            for to in view.iter().filter(|to| hears(to.node)) {
                out.push(Out::Group(*to, Event::Delivered { from, message: (**message).clone() }));
            }
        }
        Item::Join => {
            if view.insert(from) {
                membership(view, Vec::new(), out);
            }
            // `CPG_MODEL_V1_DELIVER_INITIAL_TOTEM_CONF`: a process learns of the ring after its first membership.
            if hears(from.node) {
                out.push(Out::Group(from, Event::Ring { ring, members: nodes.clone() }));
            }
        }
        Item::Leave => {
            if view.remove(&from) {
                membership(view, vec![(from, LeaveReason::Leave)], out);
            }
            if hears(from.node) {
                out.push(Out::Left(from));
            }
        }
        Item::Dead => {
            if view.remove(&from) {
                membership(view, vec![(from, LeaveReason::ProcessDown)], out);
            }
        }
    }
}

/// Of a thousand nodes that were alone for a moment, this many never learn that the others left and returned.
const UNREPORTED_PER_MILLE: u64 = 250;

/// Tells a process about a new ring.
pub(super) fn announce(
    me: Member,
    before: &BTreeSet<Member>,
    after: &BTreeSet<Member>,
    view: &BTreeSet<Member>,
    (ring, nodes): (Ring, &BTreeSet<NodeId>),
    rng: &mut Rng,
    out: &mut Vec<Out>,
) {
    let left: Vec<_> = before.difference(after).map(|member| (*member, LeaveReason::NodeDown)).collect();
    // If the next ring forms before the services of this one are synchronised, a node that left and returned is not
    // reported.
    if !left.is_empty() && view == before && rng.chance(UNREPORTED_PER_MILLE) {
        out.push(Out::Group(me, Event::Ring { ring, members: nodes.clone() }));
        return;
    }
    let mut members = after.clone();
    if !left.is_empty() {
        out.push(Out::Group(me, Event::Membership { members: members.clone(), left }));
    }
    let mut joined: Vec<Member> = view.difference(after).copied().collect();
    while !joined.is_empty() {
        let index = usize::try_from(rng.below(joined.len() as u64)).unwrap_or(0);
        members.insert(joined.swap_remove(index));
        out.push(Out::Group(me, Event::Membership { members: members.clone(), left: Vec::new() }));
    }
    out.push(Out::Group(me, Event::Ring { ring, members: nodes.clone() }));
}

/// Merges queues in a random order that keeps each queue's own (first in, first out per sender).
pub(super) fn interleave(queues: Vec<Vec<Pending>>, rng: &mut Rng) -> Vec<Pending> {
    let mut by_sender: BTreeMap<NodeId, std::collections::VecDeque<Pending>> = BTreeMap::new();
    for pending in queues.into_iter().flatten() {
        by_sender.entry(pending.from.node).or_default().push_back(pending);
    }
    let mut merged = Vec::new();
    while !by_sender.is_empty() {
        let senders: Vec<NodeId> = by_sender.keys().copied().collect();
        let Some(sender) = rng.pick(&senders) else { break };
        if let Some(queue) = by_sender.get_mut(&sender) {
            merged.extend(queue.pop_front());
            if queue.is_empty() {
                by_sender.remove(&sender);
            }
        }
    }
    merged
}

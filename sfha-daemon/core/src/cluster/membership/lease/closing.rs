//! When this node closes one that is missing from its group. The keeper leaves it open while it still asks.

use std::collections::{BTreeMap, BTreeSet};

use super::can_lease;
use crate::action::Action;
use crate::agreement::message::GroupMessage;
use crate::agreement::vouching::LeaseMessage;
use crate::cluster::local_state::NodeContext;
use crate::cluster::membership::Membership;
use crate::cluster::outbox::Outbox;
use crate::ids::{NodeId, Round};
use crate::lease::{Closing, Promises};
use crate::time::Time;
use crate::timing::MAX_OUTSIDE;

#[derive(Debug, Clone, Default)]
pub(super) struct Closings {
    /// The round of this node's last `Hello`, and how many it has sent.
    round: Option<Round>,
    count: u64,
    /// The count at which each node was closed last.
    closed: BTreeMap<NodeId, u64>,
    /// The nodes that it has reported as heard in this round.
    heard: BTreeSet<NodeId>,
    /// Since when this node has had quorum without each of them.
    outside_since: BTreeMap<NodeId, Time>,
    next_try: Option<Time>,
}

impl Closings {
    /// Returns its number.
    pub(super) fn begin_round(&mut self, round: Round, is_new_issuer: bool) -> u64 {
        self.closed.retain(|_, _| !is_new_issuer);
        self.heard.clear();
        (self.round, self.count, self.next_try) = (Some(round), self.count + 1, None);
        self.count
    }

    /// A group without leases may take anything. Returns the number of the round.
    pub(super) fn close_all(&mut self, cx: &NodeContext<'_>) -> u64 {
        self.closed = cx.state.nodes.keys().map(|node| (*node, self.count)).collect();
        self.count
    }

    pub(super) fn met(&mut self, nodes: &BTreeSet<NodeId>) {
        self.outside_since.retain(|node, _| !nodes.contains(node));
    }

    pub(super) fn closed(&self) -> &BTreeMap<NodeId, u64> {
        &self.closed
    }

    pub(super) fn next_try(&self) -> Option<Time> {
        self.next_try
    }
}

impl Membership {
    /// The nodes that may have a lease outside this group.
    pub(crate) fn outside_nodes(&self, cx: &NodeContext<'_>) -> impl Iterator<Item = NodeId> {
        cx.state.nodes.keys().chain(&cx.state.removing).copied().filter(|node| !self.daemons().contains(node))
    }

    /// This node has sent its `Hello` for that round, and the members have not changed since.
    pub(crate) fn is_in_round(&self, round: Round) -> bool {
        self.lease.closings.round == Some(round) && !self.rounds.is_waiting()
    }

    /// Usually right after the `Hello`, so that a takeover needs no further turn of the token.
    pub(super) fn close_missing(&mut self, cx: &NodeContext<'_>, out: &mut Outbox, now: Time) {
        if !self.is_quorate() {
            self.lease.closings.outside_since.clear();
        }
        let has_quorum = self.is_quorate() && (self.group.ring_agrees() || self.group.ring_keeps_quorum());
        let is_understood = self.rounds.members().is_subset(&self.lease.members);
        let may = has_quorum
            && is_understood
            && !self.rounds.is_waiting()
            && can_lease(cx)
            && self.lease.own.is_some();
        let round = self.lease.closings.count;
        let is_open = |node: &NodeId| may && self.lease.closings.closed.get(node) != Some(&round);
        let nodes: BTreeSet<NodeId> = self.outside_nodes(cx).filter(is_open).collect();
        let Closings { outside_since, next_try, .. } = &mut self.lease.closings;
        next_try.take_if(|at| nodes.is_empty() || *at <= now);
        if nodes.is_empty() || next_try.is_some() {
            return;
        }
        *next_try = Some(now + cx.state.timing().ask_interval());
        let is_mute = |node: &NodeId| self.rounds.muted().iter().any(|member| member.node == *node);
        let is_overdue =
            |node: &NodeId| *outside_since.entry(*node).or_insert(now) + MAX_OUTSIDE <= now || is_mute(node);
        let overdue = nodes.iter().copied().filter(is_overdue).collect();
        out.push(Action::Close(Closing { round, nodes, overdue }));
    }

    /// The keeper has answered. After the next `Hello` it is too late: that has called these nodes open.
    pub(crate) fn report_closed(&mut self, out: &mut Outbox, count: u64, mut promises: Promises, now: Time) {
        let own = &mut self.lease.closings;
        let Some(round) = own.round.filter(|_| count == own.count && !self.rounds.is_waiting()) else {
            return;
        };
        for (node, promise) in &mut promises {
            if let Some(ms) = promise {
                *ms = (*ms).max(self.lease.ring.promise_to(*node).ms_from(now));
                own.closed.insert(*node, count);
            }
        }
        promises.retain(|node, promise| promise.is_some() || own.heard.insert(*node));
        if !promises.is_empty() {
            out.multicast(GroupMessage::Lease(LeaseMessage::Closed { round, promises }));
        }
    }
}

//! Votes for the other nodes, and remembers what that has promised.

use std::collections::BTreeMap;

use super::{Ask, Closing, Promises, Terms};
use crate::ids::NodeId;
use crate::time::Time;
use crate::timing::Timing;

#[derive(Debug, Clone, Default)]
pub(super) struct Voter {
    /// What an earlier daemon, or Corosync alone, may have promised to any node. Nothing is stored.
    assumed: Time,
    promises: BTreeMap<NodeId, Promise>,
    /// The last round in which each node was closed.
    closed: BTreeMap<NodeId, u64>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Promise {
    given: Time,
    until: Time,
}

impl Voter {
    pub(super) fn new(timing: Timing, now: Time) -> Self {
        Self { assumed: now + timing.ring_loan(), ..Self::default() }
    }

    /// Returns whether the asker gets the vote.
    pub(super) fn vote(&mut self, terms: &Terms, ask: &Ask, now: Time) -> bool {
        let is_own = terms.issuer == Some(ask.ticket.issuer) && ask.ticket.round > terms.unleased_round;
        let is_closed = self.closed.get(&ask.from).is_some_and(|round| ask.ticket.round <= *round);
        if !is_own || is_closed || ask.config < terms.config {
            return false;
        }
        let promise = self.promises.entry(ask.from).or_default();
        let until = now + Timing::new(ask.profile, terms.nodes).loan();
        *promise = Promise { given: now, until: promise.until.max(until) };
        true
    }

    pub(super) fn close(&mut self, closing: &Closing, timing: Timing, now: Time) -> Promises {
        let mut close = |node: NodeId| {
            let promise = self.promises.get(&node);
            let is_heard = promise.is_some_and(|it| now < it.given + timing.lease() / 2);
            if is_heard && !closing.overdue.contains(&node) {
                return None;
            }
            self.closed.insert(node, closing.round);
            Some(promise.map_or(self.assumed, |it| it.until).ms_from(now))
        };
        closing.nodes.iter().map(|node| (*node, close(*node))).collect()
    }
}

//! Asks the other nodes, and counts their votes.

use std::collections::{BTreeMap, BTreeSet};

use super::{Ask, Terms};
use crate::ids::NodeId;
use crate::time::Time;
use crate::timing::Timing;

/// Without a majority, it asks this many times as often.
const RETRIES: u32 = 4;

#[derive(Debug, Clone, Default)]
pub(super) struct Asker {
    /// Until when the vote of each node counts.
    votes: BTreeMap<NodeId, Time>,
    /// The end of the lease, and the last one that the cluster was told.
    end: Time,
    reported: Time,
    next: Option<Time>,
    /// New daemons, and until when they are asked although no lease is wanted. That ends the long promise that they assume.
    new: (BTreeSet<NodeId>, Time),
}

impl Asker {
    pub(super) fn follow(&mut self, old: &Terms, new: &Terms, now: Time) {
        let issuer = |terms: &Terms, node| terms.tickets.get(node).map(|ticket| ticket.issuer);
        self.votes.retain(|node, _| new.tickets.contains_key(node));
        for node in new.tickets.keys().filter(|node| issuer(old, node) != issuer(new, node)) {
            self.new.0.insert(*node);
            self.new.1 = now + new.timing().lease();
        }
        self.next = Some(now);
    }

    pub(super) fn next(&self) -> Option<Time> {
        self.next
    }

    pub(super) fn asks(&mut self, from: NodeId, terms: &Terms, now: Time) -> Vec<Ask> {
        if self.next.is_none_or(|next| now < next) {
            return Vec::new();
        }
        let (new, until) = &mut self.new;
        new.retain(|_| now < *until);
        let Terms { profile, config, .. } = *terms;
        let voters = terms.tickets.iter().filter(|(node, _)| terms.is_wanted || new.contains(node));
        let asks: Vec<Ask> =
            voters.map(|(&to, &ticket)| Ask { from, to, ticket, sent: now, profile, config }).collect();
        let interval = terms.timing().ask_interval();
        let was_answered = now + terms.timing().lease() < self.end + interval * 2;
        self.next =
            (!asks.is_empty()).then(|| now + if was_answered { interval } else { interval / RETRIES });
        asks
    }

    pub(super) fn count(&mut self, terms: &Terms, ask: &Ask, now: Time) {
        // A vote from before a reboot has a time of another clock, and an older ticket.
        if terms.tickets.get(&ask.to) != Some(&ask.ticket) || ask.sent > now {
            return;
        }
        self.new.0.remove(&ask.to);
        let vote = self.votes.entry(ask.to).or_default();
        *vote = (*vote).max(ask.sent + Timing::new(ask.profile, terms.nodes).lease());
        let mut ends: Vec<Time> = self.votes.values().copied().collect();
        ends.sort_unstable();
        // This node's own vote completes the majority.
        let last_needed = ends.len().checked_sub(terms.nodes / 2).and_then(|index| ends.get(index));
        self.end = self.end.max(last_needed.copied().unwrap_or_default());
    }

    /// Not each vote is worth a turn of the cluster.
    pub(super) fn has_news(&self, timing: Timing, now: Time) -> bool {
        self.end > self.reported && self.reported.since(now) < timing.lease() * 3 / 4
    }

    pub(super) fn report(&mut self) -> Time {
        self.reported = self.end;
        self.end
    }
}

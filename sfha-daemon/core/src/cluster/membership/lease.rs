//! This node's [lease](crate::lease): whether it needs one, and whether it has one.
//!
//! Each round decides anew:
//!
//! | cluster | a holder needs |
//! |---|---|
//! | fewer than three nodes, a quorum device, or a member without leases | quorum |
//! | a node was too old when it last reported, and may not wait for a lease | quorum and a lease |
//! | any other | a lease |

mod closing;
mod ring;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::status::HoldRule;

use self::closing::Closings;
use self::ring::RingLease;
use super::Membership;
use crate::action::Action;
use crate::agreement::message::{GroupMessage, Hello};
use crate::agreement::vouching::{LeaseMessage, LeaseReport, Verdict, verdict};
use crate::cluster::local_state::NodeContext;
use crate::cluster::outbox::Outbox;
use crate::ids::{Member, NodeId, Round};
use crate::lease::{Terms, Ticket};
use crate::time::Time;

#[derive(Debug, Clone, Default)]
pub(crate) struct Lease {
    /// The last issuer that this daemon has used; `None` if it has no keeper.
    last_issuer: Option<u64>,
    /// This node's ticket for the present round.
    own: Option<Ticket>,
    /// Those of the other nodes, while leases are in use.
    tickets: Option<BTreeMap<NodeId, Ticket>>,
    /// The last round, until its quorum is confirmed.
    offer: Option<Offer>,
    /// The members of the last round that use leases.
    members: BTreeSet<Member>,
    /// The nodes that have not left this node's ring since its last round. Sent as [`LeaseReport::stayed`].
    stayed: BTreeSet<NodeId>,
    /// The end of the lease that the keeper has obtained, while it lasts.
    until: Option<Time>,
    /// A node that has no lease yet keeps its resources by quorum until then.
    first_by: Option<Time>,
    /// The lease alone lets this node keep its resources.
    suffices: bool,
    /// It has begun to release everything.
    has_lapsed: bool,
    /// The members that have a lease and keep it, and what this one has told them.
    ready: BTreeSet<NodeId>,
    is_reported_ready: bool,
    /// Leases are no longer in use. A node that has missed that may have one until then.
    last_promise: Time,
    unleased_round: u64,
    terms: Terms,
    closings: Closings,
    ring: RingLease,
}

#[derive(Debug, Clone)]
struct Offer {
    /// `None` if a member uses no leases.
    tickets: Option<BTreeMap<NodeId, Ticket>>,
    verdict: Verdict,
}

/// A device gives no timed promise, and of two nodes the only other voter is the rival.
pub(super) fn can_lease(cx: &NodeContext<'_>) -> bool {
    cx.state.nodes.len() > 2 && cx.state.corosync.qdevice.is_none()
}

impl Lease {
    pub(crate) fn keeper_started(&mut self, seed: u64) {
        self.last_issuer = Some(seed);
    }

    pub(crate) fn set_end(&mut self, until: Time) {
        self.until = Some(until);
    }

    pub(crate) fn is_in_use(&self) -> bool {
        self.tickets.is_some()
    }

    pub(crate) fn suffices(&self) -> bool {
        self.suffices
    }

    /// This node has a lease, or needs none.
    pub(crate) fn allows_start(&self) -> bool {
        !self.is_in_use() || self.end().is_some()
    }

    /// The same for another member.
    pub(crate) fn is_ready(&self, node: NodeId) -> bool {
        !self.is_in_use() || self.ready.contains(&node)
    }

    pub(crate) fn last_promise(&self) -> Time {
        self.last_promise
    }

    fn end(&self) -> Option<Time> {
        self.until.max(self.ring.end())
    }

    /// The others may have counted on this node's Corosync alone meanwhile, so it votes as a new daemon.
    pub(crate) fn connected(&mut self) {
        self.own = None;
    }

    pub(crate) fn keep_stayed(&mut self, has_stayed: impl FnMut(&NodeId) -> bool) {
        self.stayed.retain(has_stayed);
    }

    /// This node is about to send its `Hello`.
    pub(super) fn begin_round(&mut self, round: Round) {
        let Some(issuer) = &mut self.last_issuer else { return };
        if self.own.is_none() {
            *issuer = issuer.wrapping_add(1);
        }
        self.own =
            Some(Ticket { issuer: *issuer, round: self.closings.begin_round(round, self.own.is_none()) });
        (self.offer, self.ready, self.is_reported_ready) = Default::default();
        self.ring.cancel_ask();
    }

    pub(crate) fn report(
        &self,
        cx: &NodeContext<'_>,
        owns: BTreeSet<String>,
        ends: BTreeMap<NodeId, i64>,
        harmless: BTreeSet<NodeId>,
    ) -> Option<LeaseReport> {
        Some(LeaseReport {
            ticket: self.own?,
            closed: self.closings.closed().clone(),
            nodes: cx.state.nodes.keys().copied().collect(),
            upgraded: cx.state.nodes.keys().copied().collect(),
            harmless,
            tickets: self.tickets.clone(),
            stayed: self.stayed.clone(),
            owns,
            ends,
        })
    }

    pub(crate) fn merge(&mut self, cx: &NodeContext<'_>, hellos: &BTreeMap<Member, Hello>) {
        let reports = || hellos.iter().filter_map(|(member, hello)| Some((*member, hello.lease.as_ref()?)));
        self.members = reports().map(|(member, _)| member).collect();
        let tickets = reports().map(|(member, report)| (member.node, report.ticket)).collect();
        let tickets = (self.members.len() == hellos.len()).then_some(tickets);
        self.offer = Some(Offer { tickets, verdict: verdict(cx.me, hellos) });
    }

    fn stop(&mut self, cx: &NodeContext<'_>, now: Time) {
        if self.tickets.take().is_some() {
            self.last_promise = now + cx.state.timing().loan();
        }
        self.unleased_round = self.closings.close_all(cx);
    }

    fn follow_terms(&mut self, cx: &NodeContext<'_>, out: &mut Outbox, is_wanted: bool) {
        let tickets = self
            .tickets
            .iter()
            .flatten()
            .filter(|(node, _)| **node != cx.me && cx.state.nodes.contains_key(node));
        let terms = Terms {
            profile: cx.state.timing().profile,
            nodes: cx.state.nodes.len(),
            config: cx.state.corosync.config_version,
            issuer: self.own.map(|ticket| ticket.issuer),
            unleased_round: self.unleased_round,
            tickets: tickets.map(|(node, ticket)| (*node, *ticket)).collect(),
            is_wanted,
        };
        if terms != self.terms {
            self.terms = terms.clone();
            out.push(Action::SetLeaseTerms(terms));
        }
    }

    pub(crate) fn deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> {
        let ends = [self.until, self.ring.end(), self.first_by].into_iter().filter(|_| self.terms.is_wanted);
        let others = [(self.ring.next_ask(), "ask-the-ring"), (self.closings.next_try(), "close")];
        ends.map(|at| (at, "lease")).chain(others).filter_map(|(at, why)| Some((at?, why)))
    }
}

impl Membership {
    /// Whether a node was too old when it last reported, be it a member or not.
    pub(super) fn knows_old_node(&self, cx: &NodeContext<'_>) -> bool {
        self.rounds.old_nodes().any(|(node, _)| cx.state.nodes.contains_key(&node))
    }

    pub(crate) fn hold_rule(&self, cx: &NodeContext<'_>) -> HoldRule {
        match (self.lease.is_in_use(), self.knows_old_node(cx)) {
            (false, _) => HoldRule::Quorum,
            (true, true) => HoldRule::QuorumAndLease,
            (true, false) => HoldRule::Lease,
        }
    }

    /// Quorum is confirmed: this node names the tickets of the round from now on. Returns whether that is news.
    pub(crate) fn accept_tickets(&mut self, cx: &NodeContext<'_>, holds: usize, now: Time) -> bool {
        let Some(Offer { tickets, verdict }) = self.lease.offer.take() else { return false };
        if verdict == Verdict::Closed && holds > 0 {
            self.lapse();
        }
        let Some(new) = tickets.filter(|_| can_lease(cx)) else {
            self.lease.stop(cx, now);
            return true;
        };
        let timing = cx.state.timing();
        self.lease.stayed = self.group.ring_nodes();
        self.lease.closings.met(self.rounds.daemons());
        if !self.lease.is_in_use() || self.lease.has_lapsed {
            self.lease.first_by = Some(now + timing.ring_lease());
        }
        for (node, ticket) in new {
            let old = self.lease.tickets.get_or_insert_default().insert(node, ticket);
            // The first ask with this ticket ends the long promise that the new daemon assumes.
            if old.is_none_or(|old| old.issuer != ticket.issuer) {
                self.lease.ring.end_by(now + timing.lease());
            }
        }
        true
    }

    /// Follows the passing of time and the loss of quorum.
    pub(super) fn review_lease(&mut self, cx: &NodeContext<'_>, holds: usize, now: Time) {
        let (has_quorum, is_operational) = (self.is_quorate_throughout(), self.is_operational());
        let knows_old_node = self.knows_old_node(cx);
        let lease = &mut self.lease;
        if lease.is_in_use() && !can_lease(cx) && is_operational {
            lease.stop(cx, now);
        }
        if !has_quorum {
            lease.stayed.clear();
            lease.ring.end_by(now);
        }
        // Nothing renews the lease of an idle node. After a start, its rest has to last until the next votes arrive.
        let is_idle = holds == 0 && !lease.terms.is_wanted;
        let margin = if is_idle { cx.state.timing().lease() } else { Duration::ZERO };
        lease.until.take_if(|until| *until <= now + margin / 2);
        lease.ring.expire(now + margin);
        let has_lease = lease.allows_start();
        lease.first_by.take_if(|by| has_lease || *by <= now);
        lease.has_lapsed &= !is_operational;
        lease.suffices = lease.is_in_use() && lease.until.is_some() && !lease.has_lapsed && !knows_old_node;
        lease.has_lapsed |= !has_quorum && !lease.suffices;
        if holds > 0 && !has_lease && lease.first_by.is_none() && !lease.has_lapsed {
            self.lapse();
        }
    }

    /// As after a loss of quorum, a round has to show what the others have taken.
    fn lapse(&mut self) {
        (self.lease.has_lapsed, self.lease.suffices) = (true, false);
        self.give_up_quorum();
    }

    /// This node keeps what it has, whatever its ledger says: that may be lost, or merged with those of a minority.
    pub(crate) fn is_between_rounds(&self) -> bool {
        self.lease.is_in_use() && !self.lease.has_lapsed && self.may_hold() && !self.is_operational()
    }

    /// Asks, closes and reports as needed. `is_needed`: this node holds something, or is about to.
    pub(crate) fn follow_lease(
        &mut self,
        cx: &NodeContext<'_>,
        out: &mut Outbox,
        is_needed: bool,
        now: Time,
    ) {
        if self.lease.last_issuer.is_none() {
            return;
        }
        let is_wanted = is_needed && self.lease.is_in_use() && !self.lease.has_lapsed;
        self.lease.follow_terms(cx, out, is_wanted);
        self.close_missing(cx, out, now);
        self.ask_ring(cx, out, now);
        let is_ready = is_wanted && self.lease.allows_start();
        if self.is_operational() && std::mem::replace(&mut self.lease.is_reported_ready, is_ready) != is_ready
        {
            out.multicast(GroupMessage::Lease(LeaseMessage::Ready(is_ready)));
        }
    }

    pub(crate) fn lease_message(
        &mut self,
        cx: &NodeContext<'_>,
        out: &mut Outbox,
        from: Member,
        message: &LeaseMessage,
        now: Time,
    ) {
        match *message {
            _ if !self.rounds.is_confirmed() || !self.lease.is_in_use() => {}
            LeaseMessage::Ready(true) => drop(self.lease.ready.insert(from.node)),
            LeaseMessage::Ready(false) => drop(self.lease.ready.remove(&from.node)),
            LeaseMessage::Ask { sent } => self.lease.ring.vote(cx, out, from, sent, now),
            LeaseMessage::Vote { to, sent } if self.is_from_me(to) => {
                self.count_ring_vote(cx, from.node, sent)
            }
            LeaseMessage::Vote { .. } | LeaseMessage::Closed { .. } => {}
        }
    }

    /// How much longer than usual VIPs and services may last without a renewal: no other node can take them in that time.
    pub(crate) fn grace(&self, cx: &NodeContext<'_>, now: Time) -> Duration {
        let timing = cx.state.timing();
        let has_most_nodes = self.group.ring_agrees() && self.online().len() > timing.nodes / 2;
        let end = match self.lease.is_in_use() {
            true => self.lease.end(),
            false => self.heartbeat.proven().filter(|_| has_most_nodes).map(|sent| sent + timing.detection()),
        };
        // A node that is too old would not wait for the VIPs of a dead daemon for that long.
        let end =
            end.filter(|_| self.may_hold() && self.lease.last_issuer.is_some() && !self.knows_old_node(cx));
        end.map_or(Duration::ZERO, |end| end.since(now).min(timing.max_grace()))
    }
}

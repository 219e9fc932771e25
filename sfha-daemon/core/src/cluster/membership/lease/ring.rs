//! A lease by messages of the group, if datagrams bring no majority: daemons are stopped, or a firewall drops the datagrams.
//!
//! A node without a daemon votes by passing the token: the ask and the asker's own vote come back, one after the other. Such a
//! lease is long, since no message is delivered while a ring forms, and it ends with quorum.

use std::collections::{BTreeMap, BTreeSet};

use crate::agreement::message::GroupMessage;
use crate::agreement::vouching::LeaseMessage;
use crate::cluster::local_state::NodeContext;
use crate::cluster::membership::Membership;
use crate::cluster::outbox::Outbox;
use crate::ids::{Member, NodeId};
use crate::time::Time;
use crate::timing::HEARTBEAT_INTERVAL;

#[derive(Debug, Clone, Default)]
pub(super) struct RingLease {
    end: Option<Time>,
    /// Since when this node wants a lease.
    wanted_since: Option<Time>,
    /// When the ask that is under way was sent, and its votes.
    ask: Option<(Time, BTreeSet<NodeId>)>,
    /// When the last ask of this round was sent.
    last_ask: Option<Time>,
    next_ask: Option<Time>,
    /// What this node has promised to others in this way.
    promises: BTreeMap<NodeId, Time>,
}

impl RingLease {
    pub(super) fn end(&self) -> Option<Time> {
        self.end
    }

    pub(super) fn next_ask(&self) -> Option<Time> {
        self.next_ask
    }

    pub(super) fn end_by(&mut self, latest: Time) {
        self.end = self.end.map(|end| end.min(latest));
    }

    pub(super) fn expire(&mut self, now: Time) {
        self.end.take_if(|end| *end <= now);
    }

    pub(super) fn cancel_ask(&mut self) {
        (self.ask, self.last_ask) = (None, None);
    }

    pub(super) fn promise_to(&self, node: NodeId) -> Time {
        self.promises.get(&node).copied().unwrap_or_default()
    }

    pub(super) fn vote(&mut self, cx: &NodeContext<'_>, out: &mut Outbox, to: Member, sent: Time, now: Time) {
        self.promises.insert(to.node, self.promise_to(to.node).max(now + cx.state.timing().ring_loan()));
        out.multicast(GroupMessage::Lease(LeaseMessage::Vote { to, sent }));
    }
}

impl Membership {
    pub(super) fn ask_ring(&mut self, cx: &NodeContext<'_>, out: &mut Outbox, now: Time) {
        let (length, is_operational) = (cx.state.timing().lease(), self.is_operational());
        let has_few_daemons = self.daemons().len() <= cx.state.nodes.len() / 2;
        let ring = &mut self.lease.ring;
        ring.wanted_since = self.lease.terms.is_wanted.then(|| ring.wanted_since.unwrap_or(now));
        ring.next_ask = ring.wanted_since.filter(|_| is_operational && ring.ask.is_none()).map(|since| {
            let datagrams_fail = match self.lease.until {
                _ if has_few_daemons => now,
                Some(until) => (now + until.since(now + length / 3)).max(since + length / 4),
                None => since + length / 2,
            };
            ring.last_ask.map_or(datagrams_fail, |last| datagrams_fail.max(last + HEARTBEAT_INTERVAL))
        });
        if ring.next_ask.take_if(|at| *at <= now).is_some() {
            (ring.ask, ring.last_ask) = (Some((now, BTreeSet::new())), Some(now));
            out.multicast(GroupMessage::Lease(LeaseMessage::Ask { sent: now }));
        }
    }

    pub(super) fn count_ring_vote(&mut self, cx: &NodeContext<'_>, from: NodeId, sent: Time) {
        let ring = &mut self.lease.ring;
        let Some((_, votes)) = ring.ask.as_mut().filter(|(own, _)| *own == sent) else { return };
        votes.insert(from);
        if from == cx.me {
            votes.extend(self.group.without_daemon());
        }
        if cx.state.nodes.keys().filter(|node| votes.contains(node)).count() > cx.state.nodes.len() / 2 {
            (ring.ask, ring.end) = (None, Some(sent + cx.state.timing().ring_lease()));
        }
    }
}

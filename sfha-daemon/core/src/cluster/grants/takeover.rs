//! Resources of lost nodes, and when this node may take them.
//!
//! Without fencing, time decides: after a lost node must have noticed that it has no quorum, and its addresses and
//! services are gone, other nodes take them. With fencing, they take them as soon as the node is harmless and not
//! before.

pub(crate) mod free;

use std::collections::{BTreeMap, BTreeSet};

use super::Grants;
use crate::agreement::ledger::Slot;
use crate::agreement::message::{GroupMessage, Hello};
use crate::cluster::membership::GroupContext;
use crate::cluster::membership::group::Loss;
use crate::cluster::outbox::Outbox;
use crate::ids::NodeId;
use crate::probing::silence::Lost;
use crate::time::Time;
use crate::timing::{DAEMON_LOST_DELAY, Timing};

/// Nodes that are missing, and takeovers in progress.
#[derive(Debug, Clone, Default)]
pub(crate) struct Takeovers {
    /// When each missing node certainly holds nothing any more, fencing aside.
    lost: BTreeMap<NodeId, Time>,
    /// Until then a node that the ring lost may have VIPs that it took with a message only it received. The others may
    /// not know that these were given out at all.
    strayed_until: Option<Time>,
    /// Nodes that left without releasing everything since this node last agreed on a ledger.
    unannounced: BTreeSet<NodeId>,
    /// Since when this daemon has seen every change of its node's group.
    watched_since: Option<Time>,
    /// The same for all members; `None` if one does not report it.
    all_watched_since: Option<Time>,
    /// Resources for which this node has sent `Take` in this view.
    requested: BTreeSet<String>,
    /// When this node may take the next resource.
    next: Option<Time>,
    /// When this node may [record](super::absent) that a missing one holds nothing.
    pub(crate) next_absence: Option<Time>,
}

impl Takeovers {
    /// Corosync is gone. `strayed_until` stays: only time ends it.
    pub(crate) fn reset(&mut self) {
        *self = Self { strayed_until: self.strayed_until, next: self.next, ..Self::default() };
    }

    pub(crate) fn new_view(&mut self) {
        self.requested.clear();
    }

    /// The members have agreed on a ledger.
    pub(crate) fn agreed(&mut self) {
        self.unannounced.clear();
    }

    pub(crate) fn lost(&mut self, node: NodeId, until: Time) {
        let known = self.lost.entry(node).or_insert(until);
        *known = (*known).max(until);
    }

    /// The node is no longer in the ring.
    fn lost_with_ring(&mut self, node: NodeId, until: Time) {
        self.strayed_until = self.strayed_until.max(Some(until));
        self.lost(node, until);
    }

    pub(crate) fn returned(&mut self, has_daemon: impl Fn(&NodeId) -> bool) {
        self.lost.retain(|node, _| !has_daemon(node));
    }

    fn left_without_notice(&mut self, node: NodeId) {
        self.unannounced.insert(node);
    }

    pub(crate) fn unannounced(&self) -> &BTreeSet<NodeId> {
        &self.unannounced
    }

    pub(crate) fn strayed_until(&self) -> Option<Time> {
        self.strayed_until
    }

    /// For [`Hello::waits`].
    pub(crate) fn waits(&self, now: Time) -> BTreeMap<NodeId, i64> {
        self.lost.iter().map(|(node, until)| (*node, until.ms_from(now))).collect()
    }

    /// Another member may know better when nodes were lost.
    pub(crate) fn add_waits(&mut self, hello: &Hello, is_here: impl Fn(NodeId) -> bool, now: Time) {
        self.strayed_until = self.strayed_until.max(hello.strayed.map(|wait| now.offset_ms(wait)));
        for (node, wait) in hello.waits.iter().filter(|(node, _)| !is_here(**node)) {
            self.lost(*node, now.offset_ms(*wait));
        }
    }

    pub(crate) fn watch_from(&mut self, now: Time) {
        self.watched_since.get_or_insert(now);
    }

    pub(crate) fn watched_since(&self) -> Option<Time> {
        self.watched_since
    }

    pub(super) fn all_watched_since(&self) -> Option<Time> {
        self.all_watched_since
    }

    pub(super) fn add_watches<'a>(&mut self, hellos: impl Iterator<Item = &'a Hello>, now: Time) {
        let shortest = hellos.map(|hello| hello.watched_ms).min().flatten();
        self.all_watched_since = shortest.map(|ms| now.offset_ms(ms.saturating_neg()));
    }

    /// That missing node may have a resource of this lost holder: it is the holder, or was lost with or after it.
    pub(super) fn may_have(&self, node: NodeId, holder: Option<NodeId>, timing: Timing) -> bool {
        match holder.and_then(|holder| self.lost.get(&holder)) {
            Some(since) => {
                Some(node) == holder
                    || self.lost.get(&node).is_some_and(|at| *at + timing.same_loss() >= *since)
            }
            None => true,
        }
    }

    /// This node's `Take` was delivered.
    pub(crate) fn delivered(&mut self, name: &str) {
        self.requested.remove(name);
    }

    /// From when no missing node can have a VIP. If most nodes are here, it needed one of them for quorum, which then saw
    /// it go. If its Corosync did not notice, it gave up when its heartbeat did not come back.
    pub(super) fn nothing_runs_elsewhere_from(&self, cx: &GroupContext<'_>) -> Option<Time> {
        let here = cx.state.nodes.keys().filter(|node| cx.membership.daemons().contains(node)).count();
        let needs_a_member = here > cx.state.nodes.len() / 2
            && cx.state.corosync.qdevice.is_none()
            && cx.state.removing.is_empty();
        let watched_since = self.all_watched_since.filter(|_| needs_a_member)?;
        let last_seen = self.lost.values().copied().fold(watched_since, Time::max);
        let gave_up = last_seen + cx.state.timing().proof_lifetime();
        Some(gave_up + cx.state.timing().node_lost_delay() + DAEMON_LOST_DELAY)
    }

    /// Until when a missing node may have VIPs that no member knows it has.
    fn unknown_vips_until(&self, cx: &GroupContext<'_>) -> Option<Time> {
        let here = cx.membership.daemons();
        let all_here = cx.state.nodes.keys().all(|node| here.contains(node));
        // A node that was removed may have been lost a moment ago.
        if all_here { self.lost.values().copied().max() } else { self.strayed_until }
    }

    pub(crate) fn deadline(&self) -> Option<(Time, &'static str)> {
        self.next.map(|at| (at, "takeover"))
    }
}

impl Grants {
    /// Notes from when each of these nodes can no longer have a VIP.
    pub(crate) fn date_losses(&mut self, cx: &GroupContext<'_>, losses: &[(NodeId, Loss)], now: Time) {
        let timing = cx.state.timing();
        for &(node, loss) in losses {
            match loss {
                Loss::WithRing => self.takeovers.lost_with_ring(node, now + timing.node_lost_delay()),
                Loss::Early => self.takeovers.lost_with_ring(node, now + timing.early_loss_delay()),
                Loss::Outvoted => self.takeovers.lost_with_ring(node, now + timing.device_skew()),
                Loss::Daemon => {
                    self.ledger.daemon_died(node);
                    self.takeovers.lost(node, now + timing.daemon_lost_delay());
                }
                Loss::Mute => {
                    self.takeovers.left_without_notice(node);
                    self.takeovers.lost(node, now + timing.daemon_lost_delay());
                }
            }
        }
    }

    /// A node whose daemon has left `in_order` is not fenced.
    pub(crate) fn daemon_left(
        &mut self,
        cx: &GroupContext<'_>,
        node: NodeId,
        loss: Loss,
        in_order: bool,
        now: Time,
    ) {
        if in_order {
            self.fencing.node_left(node, cx.state, now);
        } else {
            self.takeovers.left_without_notice(node);
        }
        self.missing_leases.daemon_left(node, &self.ledger, loss, in_order);
        self.date_losses(cx, &[(node, loss)], now);
    }

    /// Sends `Take` for resources of lost nodes that belong on this node, as soon as it may have them.
    pub(super) fn take_lost(&mut self, cx: &GroupContext<'_>, out: &mut Outbox, now: Time) {
        let (due, later): (Vec<_>, Vec<_>) = self.own_takeovers(cx).partition(|(_, at)| *at <= now);
        let due: Vec<String> = due.into_iter().map(|(name, _)| name.clone()).collect();
        self.takeovers.next = later.into_iter().map(|(_, at)| at).min();
        for name in due {
            self.takeovers.requested.insert(name.clone());
            out.multicast(GroupMessage::Take { name });
        }
    }

    fn own_takeovers(&self, cx: &GroupContext<'_>) -> impl Iterator<Item = (&String, Time)> {
        let may = self.may_acquire(cx);
        let me = cx.me;
        let cleans_up = self.ledger.known.first() == Some(&me);
        self.ledger.slots.iter().filter(move |_| may).filter_map(move |(name, slot)| {
            let Slot::Lost { node } = slot else { return None };
            // The slot of a resource that was removed is taken in order to delete it.
            let mine = match cx.state.has_resource(name) {
                true => self.ledger.target(name) == Some(me),
                false => cleans_up,
            };
            if !mine || self.takeovers.requested.contains(name) {
                return None;
            }
            let (at, _) = self.free_at(cx, name, *node).ok()?;
            Some((name, at))
        })
    }

    /// Whether the kernel of a lost node may still have addresses. That of a node whose daemon alone died has not: the
    /// others waited for it.
    pub(crate) fn may_linger(&self, cx: &GroupContext<'_>, now: Time) -> Option<Lost> {
        // A lease that has yet to end is of no concern to a VIP that may start now.
        let lease_end = self.last_lease_end(cx).ok().flatten().filter(|end| *end <= now);
        let since = self.takeovers.unknown_vips_until(cx).max(lease_end)?;
        let lost = Lost { since, until: since + cx.state.timing().address_lingers() };
        // A node that was fenced is off.
        let until = if cx.state.stonith.gates() { lost.until } else { lost.answers_until() };
        (now < until).then_some(lost)
    }

    /// From when each missing node can no longer have a VIP, by its loss and by its lease.
    pub(super) fn losses(&self, cx: &GroupContext<'_>) -> BTreeMap<NodeId, Time> {
        let mut losses = self.takeovers.lost.clone();
        for (node, end) in self.lease_ends(cx).into_iter().filter_map(|(node, end)| Some((node, end?))) {
            losses.entry(node).and_modify(|lost| *lost = end.max(*lost)).or_insert(end);
        }
        losses
    }

    /// That missing node may have taken a resource of this lost holder with its last messages. It needed a lease for that.
    pub(super) fn may_have_taken(&self, cx: &GroupContext<'_>, node: NodeId, holder: NodeId) -> bool {
        let (timing, end) = (cx.state.timing(), |node| self.missing_leases.end_of(cx, node));
        match (end(node), end(holder).min(self.takeovers.lost.get(&holder).copied())) {
            (Some(end), Some(lost)) => end + timing.same_loss() >= lost,
            _ if node != holder && self.missing_leases.assumed_idle.contains(&node) => false,
            _ => self.takeovers.may_have(node, Some(holder), timing),
        }
    }

    /// Leases are no longer in use, and the missing nodes do not know.
    pub(crate) fn await_last_promises(&mut self, cx: &GroupContext<'_>, now: Time) {
        let until = cx.membership.lease.last_promise();
        for node in cx.membership.outside_nodes(cx).filter(|_| now < until) {
            if self.missing_leases.may_last(node, now) {
                self.takeovers.lost_with_ring(node, until);
            }
        }
    }
}

//! When the [lease](crate::lease) of a missing node ends: once a majority has closed it, and their promises have ended.
//!
//! All other waits for that node count from then at the earliest. Until then, only that starts which a member has owned.

use std::collections::{BTreeMap, BTreeSet};

use super::Grants;
use crate::agreement::ledger::{Ledger, Slot};
use crate::agreement::message::Hello;
use crate::agreement::vouching::{Verdict, verdict};
use crate::cluster::membership::GroupContext;
use crate::cluster::membership::group::Loss;
use crate::ids::{Member, NodeId};
use crate::lease::Promises;
use crate::time::Time;

#[derive(Debug, Clone, Default)]
pub(crate) struct MissingLeases {
    /// The ends of the promises that were reported in this round, by missing node and member.
    promises: BTreeMap<NodeId, BTreeMap<NodeId, Time>>,
    /// The ends of the leases. No missing node can get a new ticket while this ring lasts.
    ends: BTreeMap<NodeId, Time>,
    /// Resources that no missing node can have: a member has owned them, or has taken them in this round.
    cleared: BTreeSet<String>,
    /// Missing nodes, and the members that still hear them.
    heard: BTreeSet<(NodeId, NodeId)>,
    /// Resources that were active on a node when it went missing, unless its daemon has ended.
    served: BTreeMap<String, NodeId>,
    /// Only in `sfha simulate`, which runs no keepers: the nodes that would have no lease.
    pub(super) assumed_idle: BTreeSet<NodeId>,
}

impl MissingLeases {
    pub(crate) fn new_round(&mut self) {
        self.promises.clear();
    }

    /// A node that was removed is not closed again.
    pub(crate) fn new_ring(&mut self, cx: &GroupContext<'_>) {
        self.ends.retain(|node, _| !cx.state.nodes.contains_key(node));
    }

    pub(super) fn daemon_left(&mut self, node: NodeId, ledger: &Ledger, loss: Loss, in_order: bool) {
        self.ends.remove(&node);
        self.ends.extend(in_order.then_some((node, Time::default())));
        let active =
            ledger.slots.keys().filter(|name| ledger.is_held_by(name, node) && ledger.is_active(name));
        self.served.extend(active.map(|name| (name.clone(), node)));
        self.served.retain(|_, holder| *holder != node || loss != Loss::Daemon);
    }

    pub(crate) fn reported(&mut self, by: NodeId, promises: Promises, now: Time) {
        for (node, promise) in promises {
            if let Some(ms) = promise {
                self.promises.entry(node).or_default().insert(by, now.offset_ms(ms));
                self.heard.remove(&(node, by));
            } else {
                self.heard.insert((node, by));
            }
        }
    }

    /// For [`LeaseReport::ends`](crate::agreement::vouching::LeaseReport::ends).
    pub(crate) fn report(&self, now: Time) -> BTreeMap<NodeId, i64> {
        self.ends.iter().map(|(node, end)| (*node, end.ms_from(now))).collect()
    }

    /// `ledger` was just merged from these.
    pub(super) fn merge(
        &mut self,
        cx: &GroupContext<'_>,
        hellos: &BTreeMap<Member, Hello>,
        ledger: &Ledger,
        now: Time,
    ) {
        self.cleared.clear();
        for (member, hello) in hellos {
            let Some(report) = &hello.lease else { continue };
            report.ends.iter().for_each(|(node, ms)| self.ends_by(*node, now.offset_ms(*ms)));
            let verdict = verdict(member.node, hellos);
            let is_cleared = |name: &&String| match verdict {
                Verdict::Vouched => hello.owns(name),
                Verdict::ByLedger => ledger.is_held_by(name, member.node),
                Verdict::Closed => false,
            };
            self.cleared.extend(hello.holds.keys().filter(is_cleared).cloned());
        }
        let here = cx.membership.daemons();
        self.ends.retain(|node, _| !here.contains(node));
        self.heard.retain(|(node, by)| !here.contains(node) && here.contains(by));
        self.served.retain(|_, node| !here.contains(node));
    }

    pub(crate) fn taken(&mut self, name: &str) {
        self.cleared.insert(name.to_owned());
    }

    pub(super) fn end_of(&self, cx: &GroupContext<'_>, node: NodeId) -> Option<Time> {
        self.ends.get(&node).copied().filter(|_| cx.membership.lease.is_in_use())
    }

    fn ends_by(&mut self, node: NodeId, latest: Time) {
        self.ends.entry(node).and_modify(|end| *end = latest.min(*end)).or_insert(latest);
    }

    pub(super) fn may_last(&self, node: NodeId, now: Time) -> bool {
        self.ends.get(&node).is_none_or(|end| now < *end)
    }
}

impl Grants {
    /// For `sfha simulate`.
    pub(crate) fn assume_leases(&mut self, cx: &GroupContext<'_>) {
        let is_idle = |node: &NodeId| cx.membership.lease.is_in_use() && !self.ledger.gives_any_to(*node);
        let assumed_idle = cx.membership.daemons().iter().copied().filter(is_idle).collect();
        self.missing_leases = MissingLeases { assumed_idle, ..MissingLeases::default() };
    }

    /// A node in the ring without a daemon has closed all missing nodes, and may have promised them a lease of the ring.
    pub(crate) fn count_promises(&mut self, cx: &GroupContext<'_>) {
        if !cx.membership.rounds.is_confirmed() || !cx.membership.lease.is_in_use() {
            return;
        }
        let without_daemon = cx.membership.group.without_daemon();
        let assumed = self.ledger.agreed_at() + cx.state.timing().ring_loan();
        for node in cx.membership.outside_nodes(cx) {
            let reported = |voter| self.missing_leases.promises.get(&node)?.get(voter).copied();
            let promise = |voter| reported(voter).or(without_daemon.contains(voter).then_some(assumed));
            let mut ends: Vec<Time> = cx.state.nodes.keys().filter_map(promise).collect();
            ends.sort_unstable();
            if let Some(end) = ends.get(cx.state.nodes.len() / 2) {
                self.missing_leases.ends_by(node, *end);
            }
        }
    }

    /// The missing nodes that may hold something by a lease, and its end; `None`: no majority has closed that node.
    pub(super) fn lease_ends(&self, cx: &GroupContext<'_>) -> BTreeMap<NodeId, Option<Time>> {
        let nodes = cx.membership.outside_nodes(cx).chain(self.missing_leases.ends.keys().copied());
        let counts =
            |node: &NodeId| cx.membership.lease.is_in_use() && !self.fencing.view(cx).is_harmless(*node);
        nodes.filter(counts).map(|node| (node, self.missing_leases.end_of(cx, node))).collect()
    }

    /// No majority has closed a removed node yet. It is only closed while the state remembers its removal.
    pub(crate) fn is_removed_node_open(&self, cx: &GroupContext<'_>) -> bool {
        cx.state.removing.iter().any(|node| self.lease_ends(cx).get(node) == Some(&None))
    }

    /// The last of them, or a node that is not closed.
    pub(super) fn last_lease_end(&self, cx: &GroupContext<'_>) -> Result<Option<Time>, NodeId> {
        self.lease_ends(cx)
            .into_iter()
            .try_fold(None, |last, (node, end)| Ok(last.max(Some(end.ok_or(node)?))))
    }

    /// Until when a missing node may have that resource, whatever the ledger says; or a node that is not closed.
    pub(crate) fn leased_until(&self, cx: &GroupContext<'_>, name: &str) -> Result<Option<Time>, NodeId> {
        if self.missing_leases.cleared.contains(name) {
            return Ok(None);
        }
        Ok(self.last_lease_end(cx)?.map(|end| end + self.unit_delay(name)))
    }

    /// The node outside the group that still serves that resource, as far as the members know.
    pub(crate) fn outside_holder(&self, name: &str) -> Option<NodeId> {
        let MissingLeases { served, heard, ends, .. } = &self.missing_leases;
        let is_lost = matches!(self.ledger.slots.get(name), Some(Slot::Lost { .. }));
        let is_heard = |node: &NodeId| !ends.contains_key(node) && heard.iter().any(|(it, _)| it == node);
        served.get(name).copied().filter(|node| is_lost && is_heard(node))
    }
}

//! Nodes that no ring takes in.
//!
//! When two nodes cannot reach each other and both reach others, Corosync can leave some of them without a ring for
//! seconds. Its quorum service keeps reporting their last ring, with quorum, while the others have formed a new ring
//! and have quorum, too (docs/decisions/0010). The members of a ring with quorum therefore notify every node outside it
//! before they take over its resources: it has lost quorum, whatever its own Corosync reports. Each notified node
//! passes the notice on, because a node may reach only others that are left out. It also answers the members, which then
//! give it time to return before they fence it: its Corosync may only be restarting.

use std::collections::BTreeSet;

use super::Membership;
use super::group::Votes;
use crate::action::Action;
use crate::cluster::local_state::NodeContext;
use crate::cluster::outbox::Outbox;
use crate::ids::{NodeId, Ring};
use crate::probing::notice::{Presence, RingNotice};
use crate::time::Time;
use crate::timing::{NEW_RING_NOTICE_INTERVAL, NEW_RING_TIME, NOTICE_INTERVAL, NOTICE_LIFETIME};

/// Rings that leave nodes out, this one included.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Excluded {
    /// The newest ring with quorum that is reported to be without this node, and until when that counts.
    by: Option<(RingNotice, Time)>,
    /// Since when that notice is passed on, and when it may be passed on again.
    passing: (Time, Time),
    /// This node has no quorum because of it.
    here: bool,
    /// The ring that nodes outside are notified of, since when, and when they are notified again.
    notified: Option<(Ring, Time, Time)>,
}

impl Excluded {
    pub(super) fn is_excluded(&self) -> bool {
        self.here
    }

    /// Another node has just reported a ring without this one.
    pub(super) fn is_left_out(&self) -> bool {
        self.by.is_some()
    }

    /// This node has missed a join, or was put back to a snapshot from before one.
    pub(crate) fn is_outdated(&self, cx: &NodeContext<'_>) -> bool {
        self.by.as_ref().is_some_and(|(notice, _)| names_later_nodes(cx, notice))
    }

    pub(crate) fn deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> {
        let notified = self.notified.map(|(_, _, again)| (again, "tell-excluded"));
        let by = self.by.as_ref().map(|(_, until)| (*until, "excluded"));
        notified.into_iter().chain(by)
    }
}

impl Membership {
    /// Another node reports the members of a ring that has quorum.
    pub(crate) fn notice_received(
        &mut self,
        cx: &NodeContext<'_>,
        out: &mut Outbox,
        notice: RingNotice,
        now: Time,
    ) {
        let known = self.excluded.by.as_ref().map(|(known, _)| known.ring.seq);
        let old = known.is_some_and(|seq| notice.ring.seq < seq);
        let counts = has_one_quorum(cx) || names_later_nodes(cx, &notice);
        if old || !counts || notice.members.contains(&cx.me) {
            return;
        }
        if known != Some(notice.ring.seq) {
            self.excluded.passing = (now, now);
        }
        // For a limited time, or two nodes that are left out would notify each other for ever.
        let (since, again) = self.excluded.passing;
        if now.since(since) < NEW_RING_TIME && again <= now {
            self.excluded.passing.1 = now + NEW_RING_NOTICE_INTERVAL;
            notify_others(cx, out, notice.clone());
            if !self.stepping_out.is_awaited_in_vain() {
                let presence = Presence { ring: notice.ring, node: cx.me };
                out.push(Action::ReportPresence { nodes: notice.members.clone(), presence });
            }
        }
        self.excluded.by = Some((notice, now + NOTICE_LIFETIME));
    }

    /// Compares the reported ring with this node's own. Returns whether this node has just lost quorum by it.
    pub(crate) fn judge_excluded(&mut self, cx: &NodeContext<'_>, now: Time) -> bool {
        self.excluded.by = self.excluded.by.take().filter(|(_, until)| *until > now);
        let own = self.group.quorum_ring();
        let here = match (&self.excluded.by, own) {
            (Some((notice, _)), Some(own)) => notice.ring.seq > own.seq || names_later_nodes(cx, notice),
            _ => false,
        };
        let is_news = !std::mem::replace(&mut self.excluded.here, here) && here;
        if is_news {
            self.give_up_quorum();
        }
        is_news
    }

    /// Others may have quorum without this node, whatever its Corosync reports.
    pub(super) fn give_up_quorum(&mut self) {
        self.group.interrupt();
        if let Some(own) = self.group.quorum_ring() {
            self.rounds.withdraw_confirmation(own);
        }
    }

    /// The votes on this side; `None` until Corosync has reported them. A node that is left out is told those of its
    /// last ring, of which only the nodes left out with it remain.
    pub(crate) fn votes(&self) -> Option<Votes> {
        let votes = self.group.votes()?;
        let (Some((notice, _)), Some(quorum), true) =
            (&self.excluded.by, self.group.quorum(), self.excluded.here)
        else {
            return Some(votes);
        };
        let left = quorum.members.difference(&notice.members).count();
        Some(Votes { present: votes.present.min(u32::try_from(left).unwrap_or(u32::MAX)), ..votes })
    }

    /// Notifies nodes outside this node's ring.
    pub(crate) fn notify_excluded(&mut self, cx: &NodeContext<'_>, out: &mut Outbox, now: Time) {
        let quorum = self.group.quorum().filter(|_| self.is_quorate() && has_one_quorum(cx));
        let missing = |members: &BTreeSet<NodeId>| cx.state.nodes.keys().any(|id| !members.contains(id));
        let Some(quorum) = quorum.filter(|quorum| missing(&quorum.members)) else {
            self.excluded.notified = None;
            return;
        };
        let since = match self.excluded.notified {
            Some((ring, _, again)) if ring == quorum.ring && again > now => return,
            Some((ring, since, _)) if ring == quorum.ring => since,
            _ => now,
        };
        let interval =
            if now.since(since) < NEW_RING_TIME { NEW_RING_NOTICE_INTERVAL } else { NOTICE_INTERVAL };
        let notice = RingNotice { ring: quorum.ring, members: quorum.members.clone() };
        self.excluded.notified = Some((notice.ring, since, now + interval));
        notify_others(cx, out, notice);
    }
}

/// The ring has nodes that joined after this node's state was written.
fn names_later_nodes(cx: &NodeContext<'_>, notice: &RingNotice) -> bool {
    notice.members.iter().any(|node| *node >= cx.state.next_node_id && !cx.state.nodes.contains_key(node))
}

/// Only one side of a split can have quorum.
fn has_one_quorum(cx: &NodeContext<'_>) -> bool {
    cx.state.nodes.len() > 2 || cx.state.corosync.qdevice.is_some()
}

fn notify_others(cx: &NodeContext<'_>, out: &mut Outbox, notice: RingNotice) {
    let me = cx.me;
    let is_outside = |node: &NodeId| *node != me && !notice.members.contains(node);
    let nodes: BTreeSet<NodeId> = cx.state.nodes.keys().copied().filter(is_outside).collect();
    if !nodes.is_empty() {
        out.push(Action::Notify { nodes, notice });
    }
}

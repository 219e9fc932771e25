//! Direct handover: a moving VIP reaches its next holder before the group has delivered the message about it.
//!
//! ```text
//!   holder   releases ──Released { to }──▶ the group, in order ──▶ all members: it belongs to the next holder
//!                 └─────HandedOver─────▶ the next holder takes it
//! ```
//!
//! An ordered message waits for Corosync's token, up to a whole round of it; a datagram does not. The next holder may
//! act on the datagram before the other members know of it (docs/decisions/0013), because:
//!
//! - The ordered message names the next holder, and all members give it the VIP, whatever the plan says by then.
//! - The datagram counts only while the ledger gives the VIP to its sender, with the same count in the same round. That
//!   ordered message is then the next change of the VIP.
//! - If the members change before it is delivered, the next holder reports the VIP in its `Hello`. If the next holder
//!   is lost, free resources may be on it, as after any loss.

use std::collections::BTreeMap;

use super::holding::Held;
use crate::action::Action;
use crate::agreement::message::{GroupMessage, Outcome};
use crate::cluster::grants::GrantContext;
use crate::cluster::outbox::Outbox;
use crate::ids::{NodeId, Round};
use crate::probing::notice::Handover;

/// Handovers since the members agreed last.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Handovers {
    /// The round in which they agreed.
    round: Option<Round>,
    /// How often each resource was released since then.
    releases: BTreeMap<String, u64>,
    /// VIPs that this node has because of a datagram alone.
    early: BTreeMap<String, Early>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Early {
    handover: Handover,
    /// It is active, and the other members have yet to be told.
    unreported: bool,
}

impl Handovers {
    /// The members have agreed on a ledger.
    pub(crate) fn new_ledger(&mut self, round: Round) {
        self.round = Some(round);
        self.releases.clear();
    }

    /// Counts the release of a resource, as all members do.
    pub(crate) fn count(&mut self, message: &GroupMessage) {
        if let GroupMessage::Released { name, .. }
        | GroupMessage::Report { name, outcome: Outcome::Failed(_) } = message
        {
            *self.releases.entry(name.clone()).or_default() += 1;
        }
    }

    /// This node has that VIP, and the other members do not know yet.
    pub(crate) fn is_early(&self, name: &str) -> bool {
        self.early.contains_key(name)
    }

    fn releases(&self, name: &str) -> u64 {
        self.releases.get(name).copied().unwrap_or_default()
    }

    /// Hands a VIP that this node has just released to its next holder, and returns that node.
    pub(super) fn hand_over(&self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str) -> Option<NodeId> {
        let me = cx.me;
        let (ring, round) = (cx.membership.rounds.confirmed_ring()?, self.round?);
        let to = cx.ledger.target(name).filter(|to| *to != me)?;
        let moves = cx.membership.is_operational() && !cx.state.is_maintained(name);
        let mine = cx.ledger.is_held_by(name, me) && !cx.ledger.is_stale(name);
        // Until the message is delivered, the next node can be given something that has to be elsewhere.
        let is_planned = cx.state.order().never_with(name).next().is_some();
        if !moves || !mine || is_planned || !cx.state.vips.contains_key(name) {
            return None;
        }
        let count = self.releases(name);
        let handover = Handover { ring, round, from: me, name: name.to_owned(), count };
        out.push(Action::HandOver { to, handover });
        Some(to)
    }

    /// Another node hands a VIP to this one. Returns whether this node accepts it.
    pub(crate) fn handed_over(
        &mut self,
        cx: &GrantContext<'_>,
        held: &Held,
        out: &mut Outbox,
        handover: Handover,
    ) -> bool {
        let may_take = cx.grants.may_acquire(cx)
            && cx.membership.rounds.confirmed_ring() == Some(handover.ring)
            && cx.grants.candidates(cx).contains(&cx.me)
            && !cx.state.is_maintained(&handover.name);
        let accepts = may_take && !held.contains(&handover.name) && self.is_current(cx, &handover);
        if accepts {
            let name = handover.name.clone();
            out.dirty.mark(&name);
            self.early.insert(name, Early { handover, unreported: false });
        }
        accepts
    }

    /// The next change of that VIP in the ledger will be that it belongs to this node.
    fn is_current(
        &self,
        cx: &GrantContext<'_>,
        Handover { round, from, name, count, .. }: &Handover,
    ) -> bool {
        self.round == Some(*round) && self.releases(name) == *count && cx.ledger.is_held_by(name, *from)
    }

    /// Reports a resource as active, once the other members know that it belongs to this node.
    pub(super) fn report_active(&mut self, out: &mut Outbox, name: String) {
        match self.early.get_mut(&name) {
            Some(early) => early.unreported = true,
            None => out.multicast(GroupMessage::Report { name, outcome: Outcome::Active }),
        }
    }

    /// Ends handovers that the group has delivered, or that a new round has replaced.
    pub(crate) fn end(&mut self, cx: &GrantContext<'_>, held: &Held, out: &mut Outbox) {
        let early = std::mem::take(&mut self.early);
        let (current, over): (BTreeMap<_, _>, BTreeMap<_, _>) =
            early.into_iter().partition(|(_, early)| self.is_current(cx, &early.handover));
        self.early = current;
        for (name, early) in over {
            out.dirty.mark(&name);
            if early.unreported && held.is_active(&name) {
                self.report_active(out, name);
            }
        }
    }
}

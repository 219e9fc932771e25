//! A VIP that has to move stays until its next holder can take it at once, for the time of a lease at most.

use super::{Held, Phase};
use crate::agreement::ledger::Slot;
use crate::cluster::grants::GrantContext;
use crate::ids::NodeId;
use crate::time::Time;

/// Most VIPs that are between two nodes at a time. Each is unavailable until the next holder has added those before it.
const MAX_UNDER_WAY: usize = 32;

impl Held {
    /// Counts the VIPs that this node is releasing, or that another node is acquiring.
    pub(super) fn count_under_way(&mut self, cx: &GrantContext<'_>) {
        self.under_way = 0;
        if self.is_empty() || cx.state.vips.len() <= MAX_UNDER_WAY {
            return;
        }
        let releasing = self
            .iter()
            .filter(|(_, hold)| matches!(hold.phase, Phase::Releasing { .. }))
            .map(|(name, _)| name);
        let acquiring = cx
            .ledger
            .slots
            .iter()
            .filter(|(_, slot)| matches!(slot, Slot::Held { node, active: false, .. } if *node != cx.me));
        let names = releasing.chain(&self.given_back).chain(acquiring.map(|(name, _)| name));
        self.under_way = names
            .filter(|name| cx.state.vips.contains_key(*name) && cx.state.order().is_independent(name))
            .count();
    }

    /// Returns whether a VIP stays for now: its next holder could not take it at once.
    pub(super) fn await_next_holder(
        &mut self,
        cx: &GrantContext<'_>,
        name: &str,
        until: Option<Time>,
        now: Time,
    ) -> bool {
        let moves = cx.membership.is_operational()
            && cx.ledger.is_held_by(name, cx.me)
            && self.get(name).is_some_and(|hold| hold.is_vip() && hold.is_active());
        let is_crowded = self.under_way >= MAX_UNDER_WAY
            && cx.state.order().is_independent(name)
            && cx.ledger.impairment(cx.state.order(), name, cx.me).is_none();
        let is_unready = |next: NodeId| next != cx.me && (is_crowded || !cx.membership.lease.is_ready(next));
        let until = until.unwrap_or(now + cx.state.timing().lease());
        let stays = moves && now < until && cx.ledger.target(name).is_some_and(is_unready);
        self.under_way += usize::from(moves && !stays);
        self.moving.extend(stays.then(|| (name.to_owned(), until)));
        stays
    }
}

//! VIPs that this node will probably take soon. The daemon can ask the network about them in advance.
//!
//! This is a guess: a wrong one only costs the time that a right one saves. All members usually know the same about
//! lost nodes and placement even before a round has confirmed it.

use std::collections::BTreeSet;

use crate::action::Action;
use crate::agreement::ledger::Slot;
use crate::agreement::placement::{Plan, Ranks};
use crate::cluster::Cluster;
use crate::probing::silence::Lost;
use crate::time::Time;

/// VIPs that belong on this node and that their holders are about to release.
#[derive(Debug, Clone, Default)]
pub(crate) struct Expected(BTreeSet<String>);

impl Cluster {
    /// Nodes went down with the ring. Before this node may take their VIPs, a round and the wait for the other side of
    /// a split have to pass.
    pub(crate) fn expect_lost(&mut self, now: Time) {
        let here = self.daemons();
        let enough = |needed: u32| u32::try_from(here.len()).is_ok_and(|votes| votes >= needed);
        let has_votes = self.membership.group.votes().is_none_or(|votes| enough(votes.needed));
        if !has_votes || !self.is_quorate() || self.membership.leaving.has_begun() {
            return;
        }
        let is_lost = |name: &String| match self.grants.ledger.slots.get(name) {
            Some(Slot::Held { node, .. }) => !here.contains(node),
            Some(Slot::Lost { .. }) => true,
            Some(Slot::Free) | None => false,
        };
        let ranks =
            Ranks::of(&self.state, &self.grants.ledger, &self.grants.candidates(group_context!(self)));
        let plan = Plan::of(&self.state, self.state.order(), &self.grants.ledger, &ranks);
        let is_mine = |name: &String| plan.targets.get(name) == Some(&self.settings.me);
        let names = self
            .state
            .vips
            .keys()
            .filter(|name| is_lost(name) && is_mine(name) && !self.state.is_maintained(name));
        let names: Vec<String> = names.cloned().collect();
        let lost = self.grants.takeovers.may_linger(group_context!(self), now);
        for name in names {
            self.expect(name, lost);
        }
    }

    pub(crate) fn expect_moved(&mut self, names: &BTreeSet<String>) {
        let (me, may) = (self.settings.me, self.grants.may_acquire(group_context!(self)));
        for name in names {
            let elsewhere = self.grants.ledger.holder(name).is_some_and(|holder| holder != me);
            let mine = self.state.vips.contains_key(name) && self.grants.ledger.target(name) == Some(me);
            if !elsewhere || !mine || !may {
                self.expected.0.remove(name);
            } else if self.expected.0.insert(name.clone()) {
                self.expect(name.clone(), None);
            }
        }
    }

    pub(crate) fn expect(&mut self, name: String, lost: Option<Lost>) {
        if let Some(vip) = self.state.vips.get(&name).cloned() {
            self.outbox.push(Action::Expect { name, vip, lost });
        }
    }
}

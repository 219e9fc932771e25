//! VIPs that this node will probably take soon. The daemon can ask the network about them in advance.
//!
//! This is a guess: a wrong one only costs the time that a right one saves. All members usually know the same about
//! lost nodes and placement even before a round has confirmed it.

use std::collections::BTreeSet;

use crate::action::Action;
use crate::agreement::ledger::Slot;
use crate::agreement::placement::{Plan, Ranks};
use crate::cluster::grants::GrantContext;
use crate::cluster::outbox::Outbox;
use crate::probing::silence::Lost;
use crate::time::Time;

/// VIPs that belong on this node and that their holders are about to release.
#[derive(Debug, Clone, Default)]
pub(crate) struct Expected(BTreeSet<String>);

impl Expected {
    pub(super) fn expect_moved(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, names: &BTreeSet<String>) {
        let (me, may) = (cx.me, cx.grants.may_acquire(cx));
        for name in names {
            let elsewhere = cx.ledger.holder(name).is_some_and(|holder| holder != me);
            let mine = cx.state.vips.contains_key(name) && cx.ledger.target(name) == Some(me);
            if !elsewhere || !mine || !may {
                self.0.remove(name);
            } else if self.0.insert(name.clone()) {
                expect(cx, out, name.clone(), None);
            }
        }
    }
}

/// Nodes went down with the ring. Before this node may take their VIPs, a round and the wait for the other side of
/// a split have to pass.
pub(crate) fn expect_lost(cx: &GrantContext<'_>, out: &mut Outbox, now: Time) {
    let here = cx.membership.daemons();
    let enough = |needed: u32| u32::try_from(here.len()).is_ok_and(|votes| votes >= needed);
    let has_votes = cx.membership.group.votes().is_none_or(|votes| enough(votes.needed));
    if !has_votes || !cx.membership.is_quorate() || cx.membership.leaving.has_begun() {
        return;
    }
    let is_lost = |name: &String| match cx.ledger.slots.get(name) {
        Some(Slot::Held { node, .. }) => !here.contains(node),
        Some(Slot::Lost { .. }) => true,
        Some(Slot::Free) | None => false,
    };
    let ranks = Ranks::of(cx.state, cx.ledger, &cx.grants.candidates(cx));
    let plan = Plan::of(cx.state, cx.state.order(), cx.ledger, &ranks);
    let is_mine = |name: &String| plan.targets.get(name) == Some(&cx.me);
    let names =
        cx.state.vips.keys().filter(|name| is_lost(name) && is_mine(name) && !cx.state.is_maintained(name));
    let names: Vec<String> = names.cloned().collect();
    let lost = cx.grants.may_linger(cx, now);
    for name in names {
        expect(cx, out, name, lost);
    }
}

fn expect(cx: &GrantContext<'_>, out: &mut Outbox, name: String, lost: Option<Lost>) {
    if let Some(vip) = cx.state.vips.get(&name).cloned() {
        out.push(Action::Expect { name, vip, lost });
    }
}

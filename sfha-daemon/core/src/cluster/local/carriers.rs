//! VIPs whose address a provider moves: when this node calls, and when it leaves a VIP to another node.
//!
//! The members' reports are not part of the ledger and place nothing. A node that cannot have the address routed to it
//! gives the VIP back, as it does if it cannot add an address to an interface.

use std::collections::BTreeMap;

use sfha_proto::carrier::{CarrierErrorKind, CarrierReport, CarrierState};
use sfha_proto::status::ResourceProblem;

use super::Local;
use crate::action::Action;
use crate::agreement::ledger::ResourceKey;
use crate::agreement::message::{Failures, GroupMessage};
use crate::carrier::budget::Budgets;
use crate::carrier::{Answer, Carrier, Outcome};
use crate::cluster::grants::GrantContext;
use crate::cluster::outbox::Outbox;
use crate::ids::{ActionId, NodeId};
use crate::time::Time;

#[derive(Debug, Clone, Default)]
pub(crate) struct Carriers {
    /// The configuration that `vips` follows.
    revision: Option<u64>,
    vips: BTreeMap<String, Carried>,
    budgets: Budgets,
    deadline: Option<Time>,
}

#[derive(Debug, Clone)]
struct Carried {
    key: ResourceKey,
    own: Carrier,
    /// What the group was told since the last round.
    sent: Option<CarrierReport>,
    reports: BTreeMap<NodeId, CarrierReport>,
}

impl Carriers {
    /// The members have agreed, perhaps on another state. New ones know no reports.
    pub(super) fn new_round(&mut self) {
        self.revision = None;
        self.vips.values_mut().for_each(|vip| vip.sent = None);
    }

    pub(crate) fn test(&mut self, name: &str, number: u32) {
        if let Some(vip) = self.vips.get_mut(name) {
            vip.own.ask_for_test(number);
        }
    }

    pub(crate) fn answered(&mut self, name: &str, id: ActionId, outcome: Outcome, now: Time) {
        if let Ok(Answer::Listed { server, here, .. }) = &outcome {
            self.vips.values_mut().for_each(|vip| vip.own.listed(server, here, now));
        }
        if let Some(vip) = self.vips.get_mut(name) {
            vip.own.answered(id, outcome, now);
        }
    }

    /// The provider has not accepted to route that VIP to this node.
    pub(super) fn holds_back(&self, name: &str) -> bool {
        self.vips.get(name).is_some_and(|vip| !vip.own.may_serve())
    }

    pub(crate) fn deadline(&self) -> Option<(Time, &'static str)> {
        self.deadline.map(|at| (at, "carrier"))
    }

    fn configure_carriers(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, now: Time) {
        let mut old = std::mem::take(&mut self.vips);
        for (name, vip) in &cx.state.vips {
            let Some(target) = cx.state.target(vip, cx.me) else { continue };
            let key = ResourceKey::of_vip(vip);
            let same = old.remove(name).filter(|old| old.key == key && old.own.target().via == vip.via);
            let mut carried = same.unwrap_or_else(|| {
                let own = Carrier::new(target.clone(), now);
                Carried { key, own, sent: None, reports: BTreeMap::new() }
            });
            if *carried.own.target() != target {
                carried.own.change_target(target, now);
            }
            self.vips.insert(name.clone(), carried);
        }
        old.into_keys().for_each(|name| out.push(Action::CancelCarrier { name }));
    }

    pub(crate) fn carrier_reported(
        &mut self,
        cx: &GrantContext<'_>,
        from: NodeId,
        name: &str,
        report: CarrierReport,
    ) {
        let Some(vip) = self.vips.get_mut(name) else { return };
        if from != cx.me && report.routed_here && report.state.is_some() {
            vip.own.went_elsewhere();
        }
        vip.reports.insert(from, report);
    }

    /// What the members have reported about a VIP, by their names.
    pub(crate) fn carrier_reports(
        &self,
        cx: &GrantContext<'_>,
        name: &str,
    ) -> BTreeMap<String, CarrierReport> {
        let Some(vip) = self.vips.get(name).filter(|_| cx.membership.is_quorate()) else {
            return BTreeMap::new();
        };
        let named = |node| Some((cx.state.node_name(node), vip.reports.get(&node)?.clone()));
        cx.membership.daemons().iter().copied().filter_map(named).collect()
    }

    pub(crate) fn carrier_state(&self, cx: &GrantContext<'_>, name: &str) -> CarrierState {
        match (cx.ledger.holder(name).filter(|_| cx.membership.is_quorate()), self.vips.get(name)) {
            (None, _) => CarrierState::Unknown,
            (Some(node), Some(vip)) => vip.reports.get(&node).and_then(|it| it.state).unwrap_or_default(),
            (Some(_), None) if cx.ledger.is_active(name) => CarrierState::Here,
            (Some(_), None) => CarrierState::Moving,
        }
    }
}

impl Local {
    /// Must come before `reconcile`, which takes and releases VIPs according to it.
    pub(super) fn follow_carriers(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, now: Time) {
        if self.carriers.revision.replace(cx.state.revision) != Some(cx.state.revision) {
            self.carriers.configure_carriers(cx, out, now);
        }
        let mut vips = std::mem::take(&mut self.carriers.vips);
        for (name, vip) in &mut vips {
            self.follow_claim(cx, out, name, vip, now);
        }
        self.carriers.budgets.share(vips.values().map(|vip| &vip.own), cx.state.nodes.len(), now);
        let mut in_turn: Vec<_> = vips.iter_mut().collect();
        in_turn.sort_by_key(|(_, vip)| vip.own.rank());
        for (name, vip) in in_turn {
            self.follow_carrier(cx, out, name, vip, now);
            report_carrier(cx, out, name, vip);
        }
        self.carriers.deadline = vips.values().map(|vip| vip.own.deadline(&self.carriers.budgets, now)).min();
        self.carriers.vips = vips;
    }

    fn follow_claim(
        &self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        name: &str,
        vip: &mut Carried,
        now: Time,
    ) {
        let is_mine = self.is_to_serve(cx, name);
        if is_mine && !vip.own.is_claimed() {
            vip.own.claim(now);
        } else if !is_mine && vip.own.is_claimed() {
            vip.own.drop_claim(now);
            out.push(Action::CancelCarrier { name: name.to_owned() });
        }
    }

    fn follow_carrier(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        name: &str,
        vip: &mut Carried,
        now: Time,
    ) {
        let may_move =
            cx.grants.may_acquire(cx) && cx.membership.lease.allows_start() && !cx.state.is_maintained(name);
        if let Some((id, call)) = vip.own.call(may_move, &mut self.carriers.budgets, || out.new_id(), now) {
            let target = Box::new(vip.own.target().clone());
            out.push(Action::CallCarrier { id, name: name.to_owned(), target, call });
        }
        let is_acquiring = self.held.contains(name) && !self.held.is_active(name);
        match vip.own.obstacle(now).filter(|_| may_move && !is_acquiring) {
            Some(kind) if kind.is_temporary() && !has_better_node(cx, name, vip, kind) => {
                vip.own.serve_anyway()
            }
            Some(_) => {
                vip.own.give_up(now);
                self.give_up(cx, out, name, &ResourceProblem::CarrierFailed);
            }
            None => {}
        }
        if vip.own.may_serve() && !self.held.contains(name) {
            out.dirty.mark(name);
        }
    }
}

/// Another node that could take the VIP has the address, or reached the provider when it tried last. A rate
/// limit is the same for all nodes.
fn has_better_node(cx: &GrantContext<'_>, name: &str, vip: &Carried, kind: CarrierErrorKind) -> bool {
    let can_take = |node: &NodeId| {
        *node != cx.me
            && !cx.ledger.is_unable(name, *node)
            && !cx.ledger.is_barred(cx.state, cx.state.order(), name, *node)
    };
    let mut reports =
        cx.grants.candidates(cx).into_iter().filter(can_take).filter_map(|node| vip.reports.get(&node));
    reports
        .any(|report| report.routed_here || (report.error.is_none() && kind != CarrierErrorKind::RateLimited))
}

fn report_carrier(cx: &GrantContext<'_>, out: &mut Outbox, name: &str, vip: &mut Carried) {
    let report = vip.own.report();
    if !cx.membership.is_operational() || vip.sent.as_ref() == Some(report) {
        return;
    }
    let may_try_again = match vip.sent.replace(report.clone()) {
        Some(before) => before.error.is_some() && report.error.is_none(),
        // The holder may just have been lost.
        None => report.error.is_none() || cx.ledger.holder(name).is_none(),
    };
    cx.send(out, GroupMessage::Carrier { name: name.to_owned(), report: Box::new(report.clone()) });
    if may_try_again && cx.ledger.is_unable(name, cx.me) {
        cx.send(out, GroupMessage::Failures { name: name.to_owned(), failures: Failures::default() });
    }
}

//! The ledger that the members have agreed on, and where each resource belongs.
//!
//! Read it like a [`Ledger`]. Only ordered messages and rounds change it, in the same way on every member.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use crate::agreement::ledger::{Ledger, Slot};
use crate::agreement::message::{Failures, GroupMessage, Hello};
use crate::agreement::placement::{Plan, Ranks};
use crate::cluster::local_state::LocalState;
use crate::ids::{Member, NodeId};
use crate::time::Time;

#[derive(Debug, Clone, Default)]
pub(crate) struct AgreedLedger {
    ledger: Ledger,
    /// This process has agreed on it with the others at least once.
    is_agreed: bool,
    /// When the members agreed last.
    agreed_at: Time,
    plan: Plan,
    ranks: Ranks,
    /// Services that were added since: a node lost before may have them although no member knows it.
    new_services: BTreeSet<String>,
}

impl Deref for AgreedLedger {
    type Target = Ledger;

    fn deref(&self) -> &Ledger {
        &self.ledger
    }
}

impl AgreedLedger {
    /// Corosync is gone: this node no longer knows who holds what.
    pub(crate) fn reset(&mut self) {
        self.ledger = Ledger::default();
        self.is_agreed = false;
    }

    pub(crate) fn is_agreed(&self) -> bool {
        self.is_agreed
    }

    pub(super) fn agreed_at(&self) -> Time {
        self.agreed_at
    }

    pub(crate) fn plan(&self) -> &Plan {
        &self.plan
    }

    pub(crate) fn ranks(&self) -> &Ranks {
        &self.ranks
    }

    /// The node on which a resource belongs.
    pub(crate) fn target(&self, name: &str) -> Option<NodeId> {
        self.plan.targets.get(name).copied()
    }

    pub(crate) fn is_new(&self, service: &str) -> bool {
        self.new_services.contains(service)
    }

    /// Replaces the ledger by what all members have reported.
    pub(crate) fn merge(&mut self, hellos: &BTreeMap<Member, Hello>, unit_margin_ms: u64) {
        self.ledger = Ledger::merge(hellos, unit_margin_ms);
    }

    /// The members have agreed on the state, too.
    pub(crate) fn agreed(&mut self, state: &LocalState, present: &BTreeSet<NodeId>, now: Time) {
        self.is_agreed = true;
        self.agreed_at = now;
        self.new_services.clear();
        self.ledger.complete(state, state.order(), present);
    }

    /// The daemon of that node has died. What stops its services there also renews their leases.
    pub(super) fn daemon_died(&mut self, node: NodeId) {
        self.ledger.leases.end_all_of(node);
    }

    /// Resources that were just added are free.
    pub(crate) fn add_resources(&mut self, state: &LocalState) {
        for name in state.vips.keys().chain(state.services.keys()) {
            if !self.ledger.slots.contains_key(name) {
                self.ledger.slots.insert(name.clone(), Slot::Free);
                if state.services.contains_key(name) {
                    self.new_services.insert(name.clone());
                }
            }
        }
    }

    /// Decides where every resource belongs.
    pub(super) fn place_all(&mut self, state: &LocalState, members: &BTreeSet<Member>) {
        let candidates = self.ledger.candidates(members, state);
        self.ledger.tidy(state, &candidates);
        self.ranks = Ranks::of(state, &self.ledger, &candidates);
        self.plan = Plan::of(state, state.order(), &self.ledger, &self.ranks);
    }

    /// Decides where these resources belong. Returns those that changed.
    pub(crate) fn place(&mut self, names: &BTreeSet<String>, state: &LocalState) -> Vec<String> {
        self.plan.update(names, state, state.order(), &self.ledger, &self.ranks)
    }

    /// Gives out what is free. Returns what it gave out.
    pub(super) fn give_out(&mut self, state: &LocalState) -> Vec<String> {
        self.ledger.assign(state, state.order(), &self.plan)
    }

    pub(crate) fn is_same(&self, other: &Self) -> bool {
        (&self.ledger, &self.plan, &self.ranks) == (&other.ledger, &other.plan, &other.ranks)
    }

    /// Applies a message that changes the ledger.
    pub(crate) fn apply(
        &mut self,
        from: NodeId,
        message: GroupMessage,
        state: &LocalState,
        members: &BTreeSet<Member>,
        confirmed: bool,
    ) {
        let candidates = self.ledger.candidates(members, state);
        match message {
            GroupMessage::Released { name, to } => {
                // Only the plan knows whether a resource that is kept apart from others may go to a node now.
                let is_planned = state.order().never_with(&name).next().is_some();
                let candidates = (confirmed && !is_planned).then_some(&candidates);
                self.ledger.released(&name, from, to, candidates);
            }
            GroupMessage::Take { name } => {
                if confirmed && candidates.contains(&from) && !state.is_maintained(&name) {
                    self.ledger.taken(&name, from, state, state.order());
                }
            }
            GroupMessage::Report { name, outcome } => self.ledger.reported(&name, from, &outcome),
            GroupMessage::Retry => self.ledger.retry(state),
            GroupMessage::Move { names, to } => {
                for name in names.into_iter().filter(|_| confirmed) {
                    self.move_to(name, to);
                }
            }
            GroupMessage::CleanUp { name } if confirmed => self.ledger.clean_up(&name),
            GroupMessage::Restart { name } if confirmed && !state.is_maintained(&name) => {
                // What depends on it stops first, and no status shows it as active before it is again.
                if let Some(Slot::Held { active, .. }) = self.ledger.slots.get_mut(&name) {
                    *active = false;
                }
            }
            GroupMessage::Leaving => drop(self.ledger.leaving.insert(from)),
            GroupMessage::Failures { name, failures } => {
                self.ledger.failed(&name, from, failures);
                // The service is kept where it is. Otherwise it would move to the preferred node with its group, fail
                // there again, and bring the group back.
                let is_critical = state.services.get(&name).is_some_and(|it| it.critical);
                if is_critical && self.ledger.rests_on(state, &name, from) {
                    self.ledger.kept.insert(name);
                }
            }
            GroupMessage::Checked { name, verdict } => {
                let verdicts = self.ledger.verdicts.entry(name).or_default();
                match verdict {
                    Some(verdict) => drop(verdicts.insert(from, verdict)),
                    None => drop(verdicts.remove(&from)),
                }
            }
            GroupMessage::Conflict { name, by } => self.ledger.claimed(&name, by),
            GroupMessage::Impaired { name, impairment } => {
                self.ledger.impairments.set(&name, from, impairment)
            }
            GroupMessage::Guarded { name, lease_ms } => {
                if self.ledger.is_held_by(&name, from) {
                    self.ledger.leases.set(&name, from, lease_ms);
                }
            }
            GroupMessage::StandbyUnit { name, state } => {
                let nodes = self.ledger.standby_units.entry(name).or_default();
                match state {
                    Some(state) => drop(nodes.insert(from, state)),
                    None => drop(nodes.remove(&from)),
                }
            }
            GroupMessage::Copy { name, report } if state.retired.contains_key(&name) => {
                self.ledger.handed_back.entry(name).or_default().extend(report.percent.map(|it| (from, it)));
            }
            GroupMessage::Copy { name, report } => {
                self.ledger.copies.entry(name).or_default().insert(from, *report);
            }
            GroupMessage::Followers { name, nodes } => {
                if self.ledger.is_held_by(&name, from) && state.has_two_roles(&name) {
                    self.ledger.followers.insert(name, nodes);
                }
            }
            GroupMessage::Condition(condition) => match condition.weakness() {
                Some(weakness) => drop(self.ledger.weak.insert(from, weakness)),
                None => drop(self.ledger.weak.remove(&from)),
            },
            GroupMessage::Stray { name, runs: true, .. } => drop(self.ledger.strays.insert((name, from))),
            GroupMessage::Stray { name, runs: false, .. } => drop(self.ledger.strays.remove(&(name, from))),
            GroupMessage::SyncStart { .. }
            | GroupMessage::Hello(_)
            | GroupMessage::Lease(_)
            | GroupMessage::Mute { .. }
            | GroupMessage::Quorate { .. }
            | GroupMessage::Snapshot { .. }
            | GroupMessage::Command { .. }
            | GroupMessage::Apply { .. }
            | GroupMessage::Ack { .. }
            | GroupMessage::CleanUp { .. }
            | GroupMessage::Restart { .. }
            | GroupMessage::Carrier { .. }
            | GroupMessage::TestCarrier { .. }
            | GroupMessage::Announce { .. } => {}
        }
    }

    /// An operator moves a resource. What failed on that node before no longer counts.
    fn move_to(&mut self, name: String, to: NodeId) {
        self.ledger.impairments.recovered(&name, to);
        self.ledger.failed(&name, to, Failures::default());
        match self.ledger.slots.get_mut(&name) {
            Some(Slot::Held { node, to: goal, .. }) => *goal = (*node != to).then_some(to),
            Some(Slot::Free) => drop(self.ledger.goals.insert(name.clone(), to)),
            Some(Slot::Lost { .. }) | None => {}
        }
        self.ledger.kept.insert(name);
    }

    pub(crate) fn gives_any_to(&self, node: NodeId) -> bool {
        self.slots.keys().any(|name| self.is_held_by(name, node))
    }
}

//! What resources wait for before they start, and until when: for the status.

use sfha_proto::simulate::Unserved;
use sfha_proto::status::{ClusterStatus, LongerWait, ResourceProblem, WaitCause, WaitsFor};

use super::View;
use crate::agreement::ledger::{ResourceKey, Slot};
use crate::cluster::local::order::doubted_vip;
use crate::ids::NodeId;
use crate::time::Time;

impl View<'_> {
    /// What a resource waits for, if it does.
    pub(crate) fn waits_for(&self, name: &str) -> Option<WaitsFor> {
        let waits = |code, name, longer| Some(WaitsFor { code, name, longer });
        if !self.membership.is_operational() {
            return None;
        }
        if let Some(waits) = self.waits_for_copy(name).filter(|_| !self.state.is_maintained(name)) {
            return Some(waits);
        }
        match self.ledger.slots.get(name)? {
            Slot::Lost { .. } | Slot::Held { active: false, .. } if self.state.is_maintained(name) => {
                waits(WaitCause::Maintenance, None, None)
            }
            Slot::Lost { node } => {
                let named = node.map(|node| self.state.node_name(node));
                let is_gated = self.state.stonith.gates() || self.ledger.stuck.contains_key(name);
                match is_gated {
                    true => waits(WaitCause::Fencing, named, None),
                    false => waits(WaitCause::NodeMayStillRunIt, named, self.why_longer(name, *node)),
                }
            }
            Slot::Held { active: false, .. } => {
                let mut firsts = self.state.order().firsts(name).iter();
                let doubted = || doubted_vip(self, name).filter(|_| self.state.services.contains_key(name));
                let first = firsts.find(|first| !self.ledger.is_active(first)).or_else(doubted)?;
                waits(WaitCause::Dependency, Some(first.clone()), None)
            }
            Slot::Held { .. } | Slot::Free => None,
        }
    }

    /// Why the others wait until a service must have been stopped, instead of the end of its lease.
    pub(crate) fn why_longer(&self, name: &str, holder: Option<NodeId>) -> Option<LongerWait> {
        let is_unit = matches!(self.ledger.given.get(name)?.key, ResourceKey::Unit(_));
        let Some(leases) = self.ledger.leases.as_ref().filter(|_| is_unit) else {
            return is_unit.then_some(LongerWait::OldVersion);
        };
        let is_covered = holder.is_some_and(|holder| leases.get(name, holder).is_some());
        (!is_covered).then_some(LongerWait::NotCovered)
    }

    /// When a resource that waits may start; `None` if that does not depend on time.
    pub(crate) fn waits_until(&self, name: &str, depth: usize) -> Option<Time> {
        let waits = self.waits_for(name).filter(|_| depth <= self.state.constraints.len())?;
        match (waits.code, self.ledger.slots.get(name)) {
            (WaitCause::NodeMayStillRunIt, Some(Slot::Lost { node })) => {
                self.grants.takeover_at(self, name, *node)
            }
            (WaitCause::Dependency, _) => self.waits_until(&waits.name?, depth + 1),
            _ => None,
        }
    }

    pub(crate) fn add_waits(&self, status: &mut ClusterStatus, began: i64) {
        let until =
            |name: &str| Some(self.waits_until(name, 0)?.ms_from(Time::default()).saturating_add(began));
        for vip in status.vips.iter_mut().filter(|vip| vip.waits_for.is_some()) {
            vip.waits_until = until(&vip.name);
        }
        for service in status.services.iter_mut().filter(|service| service.waits_for.is_some()) {
            service.waits_until = until(&service.name);
        }
    }

    /// What has the nodes that this resource could use, if it has none for that reason alone.
    pub(crate) fn apart_from(&self, name: &str) -> Vec<String> {
        let order = self.state.order();
        if order.never_with(name).next().is_none()
            || !self.membership.is_operational()
            || self.state.is_maintained(name)
            || self.state.stopped.contains(name)
            || self.ledger.target(name).is_some()
        {
            return Vec::new();
        }
        let works = |node: &NodeId| self.ledger.can_take(self.state, order, name, *node);
        let nodes: Vec<NodeId> = self.grants.candidates(self).into_iter().filter(works).collect();
        let has_one = |other: &&String| {
            let node = self.ledger.holder(other).or(self.ledger.target(other));
            node.is_some_and(|node| nodes.contains(&node))
        };
        order.never_with(name).filter(has_one).cloned().collect()
    }

    pub(crate) fn why_not(&self, name: &str) -> (Option<Unserved>, Option<String>) {
        let code = |code| (Some(code), None);
        if !self.membership.is_operational() {
            return code(Unserved::NoQuorum);
        }
        if self.state.is_maintained(name) {
            return code(Unserved::Maintenance);
        }
        if self.state.stopped.contains(name) {
            return code(Unserved::Stopped);
        }
        if self.ledger.stuck.contains_key(name) {
            return code(Unserved::Stuck);
        }
        if matches!(self.ledger.slots.get(name), Some(Slot::Lost { .. })) && self.state.stonith.gates() {
            return code(Unserved::NotHarmless);
        }
        let mut firsts = self.state.order().firsts(name).iter();
        if let Some(first) = firsts.find(|first| !self.ledger.is_active(first)) {
            return (Some(Unserved::Waits), Some(first.clone()));
        }
        if let Some(nodes) = self.waits_for_copy(name).and_then(|waits| waits.name) {
            return (Some(Unserved::Waits), Some(nodes));
        }
        if let Some(problem) = self.ledger.problems.get(name) {
            return code(problem.as_str().into());
        }
        if self.is_unhealthy_everywhere(name) {
            return code(ResourceProblem::Unhealthy.as_str().into());
        }
        let apart_from = self.apart_from(name);
        if !apart_from.is_empty() {
            return (Some(Unserved::Apart), Some(apart_from.join(", ")));
        }
        if self.ledger.target(name).is_none() {
            return code(Unserved::NoCandidate);
        }
        (None, None)
    }
}

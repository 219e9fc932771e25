//! What resources wait for before they start, and until when: the answers of the functions that decide, as codes.

use sfha_proto::simulate::Unserved;
use sfha_proto::status::{ClusterStatus, LongerWait, ResourceProblem, WaitCause, WaitsFor};

use super::View;
use crate::agreement::ledger::Slot;
use crate::cluster::grants::fencing::awaits_power_off;
use crate::cluster::grants::takeover::free::{Basis, Gate};
use crate::cluster::local::holding::start::Blocked;
use crate::ids::NodeId;
use crate::time::Time;

/// What a resource waits for, and until when if time ends the wait.
type Wait = (WaitsFor, Option<Time>);

fn wait_for(code: WaitCause, name: Option<String>) -> Wait {
    (WaitsFor { code, name, longer: None }, None)
}

impl View<'_> {
    pub(crate) fn waits_for(&self, name: &str) -> Option<WaitsFor> {
        self.wait(name).map(|(waits, _)| waits)
    }

    fn wait(&self, name: &str) -> Option<Wait> {
        if !self.membership.is_operational() || self.grants.outside_holder(name).is_some() {
            return None;
        }
        if let Some(waits) = self.waits_for_copy(name).filter(|_| !self.state.is_maintained(name)) {
            return Some((waits, None));
        }
        match self.ledger.slots.get(name)? {
            Slot::Lost { node } => Some(self.wait_for_lost_node(name, *node)),
            Slot::Held { node, active: false, .. } => {
                self.wait_for_start(name, *node).or_else(|| self.wait_for_target(name))
            }
            Slot::Held { .. } | Slot::Free => None,
        }
    }

    fn wait_for_lost_node(&self, name: &str, holder: Option<NodeId>) -> Wait {
        let lost = holder.map(|node| self.state.node_name(node));
        match self.grants.free_at(self, name, holder) {
            Err(Gate::Maintenance) => wait_for(WaitCause::Maintenance, None),
            Err(Gate::Release(node) | Gate::Lease(node)) => {
                wait_for(WaitCause::NodeMayStillRunIt, Some(self.state.node_name(node)))
            }
            Err(Gate::Fencing) | Ok((_, Basis::Fenced)) => wait_for(WaitCause::Fencing, lost),
            Ok(_) if self.membership.may_have_missed_its_record(self) => {
                wait_for(WaitCause::NodeRecord, Some(self.state.node_name(self.me)))
            }
            Ok((at, basis)) => {
                let longer = (basis == Basis::Timeout && self.state.services.contains_key(name))
                    .then_some(LongerWait::NotCovered);
                (WaitsFor { code: WaitCause::NodeMayStillRunIt, name: lost, longer }, Some(at))
            }
        }
    }

    fn wait_for_start(&self, name: &str, holder: NodeId) -> Option<Wait> {
        let on = |code, node| wait_for(code, Some(self.state.node_name(node)));
        Some(match self.local.blocked(self, name, holder, self.now)? {
            Blocked::Maintenance => wait_for(WaitCause::Maintenance, None),
            Blocked::Dependency(first) | Blocked::DoubtedVip(first) => {
                wait_for(WaitCause::Dependency, Some(first.to_owned()))
            }
            Blocked::StillRuns(node) | Blocked::OpenNode(node) => on(WaitCause::NodeMayStillRunIt, node),
            Blocked::LostNode(until) => (wait_for(WaitCause::NodeMayStillRunIt, None).0, Some(until)),
            Blocked::PowerOff => on(WaitCause::Fencing, holder),
            Blocked::Probe(node) => on(WaitCause::Probe, node),
            Blocked::Standing | Blocked::NotEntitled | Blocked::Proof | Blocked::Lease => {
                on(WaitCause::Agreement, holder)
            }
            Blocked::NodeRecord => on(WaitCause::NodeRecord, holder),
            Blocked::Provider => wait_for(WaitCause::Provider, None),
            Blocked::StandbyUnit => on(WaitCause::StandbyUnit, holder),
            Blocked::RunRecord => wait_for(WaitCause::Record, None),
            Blocked::Promotion => wait_for(WaitCause::Promotion, None),
            // The status shows it as failed, with its problem.
            Blocked::Resting if self.ledger.problems.contains_key(name) => return None,
            Blocked::Resting => on(WaitCause::FailureExpiry, holder),
        })
    }

    /// The wait of a resource whose next holder may be about to be powered off. Meanwhile the resource stays with its
    /// present node, even if it has not started there yet.
    fn wait_for_target(&self, name: &str) -> Option<Wait> {
        let target = self.ledger.target(name).filter(|node| awaits_power_off(self.state, *node))?;
        Some(wait_for(WaitCause::Fencing, Some(self.state.node_name(target))))
    }

    /// When a resource that waits may start; `None` if that does not depend on time.
    fn waits_until(&self, name: &str, depth: usize) -> Option<Time> {
        match self.wait(name).filter(|_| depth <= self.state.constraints.len())? {
            (WaitsFor { code: WaitCause::Dependency, name, .. }, _) => self.waits_until(&name?, depth + 1),
            (_, until) => until,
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
    pub(super) fn apart_from(&self, name: &str) -> Vec<String> {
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
        if let Some(Slot::Lost { node }) = self.ledger.slots.get(name)
            && self.grants.free_at(self, name, *node) == Err(Gate::Fencing)
        {
            return code(Unserved::NotHarmless);
        }
        if let Some(first) = self.local.awaited_dependency(self, name) {
            return (Some(Unserved::Waits), Some(first.to_owned()));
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

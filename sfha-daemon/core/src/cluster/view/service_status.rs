//! The status of services and health checks. It is the same on all members that agree, but for some reasons to wait,
//! which only the holder knows.

use std::collections::BTreeMap;

use sfha_proto::status::{
    HealthStatus, ResourceProblem, ServiceState, ServiceStatus, StandbyUnitState, StandbyUnitStatus,
};

use super::View;
use crate::agreement::condition::Proof;
use crate::agreement::ledger::Slot;
use crate::agreement::message::StandbyUnit;
use crate::cluster::local::runs::behind;
use crate::config::resources::Service;
use crate::ids::NodeId;
use crate::state::command::rfc3339;

impl View<'_> {
    pub(super) fn service_statuses(&self) -> Vec<ServiceStatus> {
        self.state.services.iter().map(|(name, service)| self.service_status(name, service)).collect()
    }

    pub(super) fn service_status(&self, name: &str, service: &Service) -> ServiceStatus {
        let named = |id: NodeId| self.state.node_name(id);
        let without_unit: Vec<NodeId> = self
            .state
            .nodes
            .keys()
            .copied()
            .filter(|id| self.ledger.lacks_unit(name, *id) && !self.state.is_witness(*id))
            .collect();
        let mut problem = self.ledger.problems.get(name).cloned();
        let stopped = self.state.stopped.contains(name);
        let is_missing = without_unit.iter().any(|id| self.state.allows(name, *id)) && !service.is_database();
        if self.ledger.target(name).is_none() && is_missing && !stopped && self.membership.is_operational() {
            problem = problem.or(Some(ResourceProblem::NoSuchUnit));
        }
        if self.membership.is_operational() && self.writes_wait(name) {
            problem = problem.or(Some(ResourceProblem::WritesWait));
        }
        let stuck = self.ledger.stuck.contains_key(name);
        let mut holder = self.served_by_lease(name);
        let state = match self.ledger.slots.get(name) {
            _ if holder.is_some() => ServiceState::Active,
            // Even without quorum this node knows what it is stopping.
            _ if !self.membership.is_quorate() => {
                let mine = self.local.held.contains(name);
                holder = mine.then_some(self.me);
                if mine { ServiceState::Stopping } else { ServiceState::Stopped }
            }
            Some(Slot::Held { node, active, .. }) => {
                holder = (*active || stuck).then_some(*node);
                match (self.grants.is_given_to(self, name, *node), active) {
                    _ if stuck => ServiceState::Failed,
                    (true, true)
                        if self
                            .local
                            .conditions
                            .condition_of(self, *node)
                            .is_some_and(|it| it.stopped.contains(name)) =>
                    {
                        ServiceState::Stopped
                    }
                    (true, true) => ServiceState::Active,
                    (false, true) => ServiceState::Stopping,
                    (true, false) if problem.is_some() => ServiceState::Failed,
                    (true, false) if !self.local.dependencies_are_active(self, name) => ServiceState::Stopped,
                    (true, false) => ServiceState::Starting,
                    (false, false) => ServiceState::Stopped,
                }
            }
            Some(Slot::Lost { .. } | Slot::Free) if problem.is_some() && !stopped => ServiceState::Failed,
            Some(Slot::Lost { .. } | Slot::Free) => ServiceState::Stopped,
            None => ServiceState::Unknown,
        };
        let target = self.ledger.target(name);
        let target = target.filter(|target| self.membership.is_operational() && Some(*target) != holder);
        let failures = self.ledger.failures.get(name).into_iter().flatten();
        let strays = self.ledger.strays.iter().filter(|(stray, _)| stray == name);
        let remains = self.local.services.findings.reported_remains(name);
        let retrying = state == ServiceState::Failed
            && !stuck
            && target.is_some_and(|node| !self.ledger.has_given_up(self.state, name, node));
        let has_failed_drill = |id: &NodeId| {
            self.local.conditions.condition_of(self, *id).is_some_and(|it| it.failed_drills.contains(name))
        };
        ServiceStatus {
            name: name.to_owned(),
            unit: service.unit.clone(),
            state,
            holder: holder.map(named),
            healthy: holder.and_then(|holder| self.healthy(name, holder)),
            failures: failures.map(|(_, failures)| failures.count).fold(0, u32::saturating_add),
            target: target.map(named),
            problem,
            elsewhere: strays.map(|(_, id)| named(*id)).collect(),
            remains: remains.map(|(id, remains)| (named(id), remains.clone())).collect(),
            exit_reasons: self.exit_reasons(name),
            container_problems: holder
                .and_then(|id| self.local.conditions.condition_of(self, id)?.containers.get(name).cloned())
                .unwrap_or_default(),
            missing_tie: holder
                .and_then(|id| self.local.conditions.condition_of(self, id)?.missing_ties.get(name).cloned()),
            without_unit: without_unit.into_iter().map(named).collect(),
            ready_on: Vec::new(),
            not_ready: Vec::new(),
            prefer: service.prefer.clone(),
            only: service.only.clone(),
            maintenance: self.state.order().maintained_by(name).is_some(),
            stopped,
            retrying,
            apart_from: self.apart_from(name),
            standby_unit: service.standby_unit.clone(),
            standby: self.standby_unit_statuses(name),
            behind: behind(self, name).map(named).collect(),
            in_sync: self.in_sync(name),
            folders: service.replicated_folders().to_vec(),
            proven_on: self
                .state
                .nodes
                .keys()
                .filter_map(|id| Some((named(*id), rfc3339(self.proof(name, *id)?.at))))
                .collect(),
            failed_drill_on: self.state.nodes.keys().copied().filter(has_failed_drill).map(named).collect(),
            copies: self.copy_statuses(name),
            waits_for: self.waits_for(name),
            waits_until: None,
        }
    }

    pub(crate) fn proof(&self, service: &str, node: NodeId) -> Option<Proof> {
        self.local.conditions.condition_of(self, node)?.proofs.get(service).copied()
    }

    /// Of the nodes whose failures have not expired.
    pub(crate) fn exit_reasons(&self, service: &str) -> BTreeMap<String, String> {
        let failed = self.ledger.failures.get(service).into_iter().flat_map(BTreeMap::keys);
        let reason =
            |id: NodeId| self.local.conditions.condition_of(self, id)?.exit_reasons.get(service).cloned();
        failed.filter_map(|id| Some((self.state.node_name(*id), reason(*id)?))).collect()
    }

    fn standby_unit_statuses(&self, service: &str) -> BTreeMap<String, StandbyUnitStatus> {
        let status = |(id, standby): (&NodeId, &StandbyUnit)| {
            let (state, problem) = match standby {
                StandbyUnit::Active => (StandbyUnitState::Active, None),
                StandbyUnit::Failed(code) => (StandbyUnitState::Failed, Some(code.clone())),
            };
            (self.state.node_name(*id), StandbyUnitStatus { state, problem })
        };
        self.ledger.standby_units.get(service).into_iter().flatten().map(status).collect()
    }

    /// The verdict of all checks of a service on the node where it runs.
    pub(crate) fn healthy(&self, service: &str, holder: NodeId) -> Option<bool> {
        let verdict = |name: &String| self.ledger.verdicts.get(name)?.get(&holder)?.healthy;
        together(self.state.order().checks(service).iter().map(verdict))
    }

    pub(super) fn health_statuses(&self) -> Vec<HealthStatus> {
        let check = |(name, check): (&String, &crate::config::resources::HealthCheck)| {
            // The check of a service runs on its holder, any other check on every node but the witnesses.
            let asked: Vec<NodeId> = match &check.service {
                None => self
                    .membership
                    .daemons()
                    .iter()
                    .copied()
                    .filter(|id| self.state.nodes.get(id).is_some_and(|node| !node.witness))
                    .collect(),
                Some(service) => self.ledger.holder(service).into_iter().collect(),
            };
            let verdicts = self.ledger.verdicts.get(name);
            let verdict = |id: &NodeId| verdicts.and_then(|verdicts| verdicts.get(id));
            let healthy = |id: &NodeId| verdict(id).and_then(|verdict| verdict.healthy);
            let error = |id: &NodeId| verdict(id).and_then(|verdict| verdict.error.clone());
            HealthStatus {
                name: name.clone(),
                kind: check.probe.kind().into(),
                healthy: together(asked.iter().map(healthy)),
                last_error: asked.iter().find_map(error).map(Into::into),
                service: check.service.clone(),
                vip: check.vip.clone(),
                nodes: asked.iter().map(|id| (self.state.node_name(*id), healthy(id))).collect(),
            }
        };
        self.state.checks.iter().map(check).collect()
    }
}

/// Unhealthy if one verdict is, healthy if all are, otherwise unknown.
fn together(verdicts: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let verdicts: Vec<Option<bool>> = verdicts.collect();
    if verdicts.contains(&Some(false)) {
        return Some(false);
    }
    (!verdicts.is_empty() && verdicts.iter().all(|verdict| *verdict == Some(true))).then_some(true)
}

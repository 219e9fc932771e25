//! Which node may hold which resource: the same on all members that agree.
//!
//! ```text
//!            assigned to the target                   released (reported by the holder)
//!   Free ───────────────────────────▶ Held by a node ───────────────────────────────▶ Free
//!    ▲                                     │ the holder is no longer in the group
//!    │ the lost holder is back             ▼
//!    └── and reports that it has nothing ── Lost ──Take, sent by the target after its wait──▶ Held
//! ```
//!
//! Every transition follows an ordered message or a change of the members, so all members make it at the same point.
//! *Held* is a permission: the holder still needs quorum to act on it, and reports when the address is on its interface
//! or the unit runs.
//!
//! [`placement`](crate::agreement::placement) decides where a resource belongs. The ledger gives it out only when no
//! other node can have it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use sfha_proto::readiness::Obstacle;
use sfha_proto::status::ResourceProblem;

use crate::agreement::condition::Weakness;
use crate::agreement::impairments::Impairments;
use crate::agreement::leases::Leases;
use crate::agreement::message::{Failures, Outcome, StandbyUnit};
use crate::agreement::placement::{Constraints, Plan};
use crate::agreement::replication::CopyReport;
use crate::config::resources::HealthCheck;
use crate::ids::{Member, NodeId};
use crate::state::ClusterState;

pub use given::{Given, ResourceKey};

/// Which node may hold which resource, and what the members have reported about them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ledger {
    /// A member of its round was too old. That member places resources by other rules, so this ledger does not show
    /// what it has taken.
    #[serde(skip)]
    pub is_disputed: bool,
    /// Slots by name of the resource.
    pub slots: BTreeMap<String, Slot>,
    /// Nodes whose daemon is about to stop.
    pub leaving: BTreeSet<NodeId>,
    /// Nodes that could not take or keep a resource.
    pub unable: BTreeMap<String, BTreeSet<NodeId>>,
    /// Code of the last failure to take or release a resource.
    pub problems: BTreeMap<String, ResourceProblem>,
    /// The address or unit that each slot was given out for. While a node may have it under one name, it is not given
    /// out under another.
    pub given: BTreeMap<String, Given>,
    /// Nodes that still have a resource given to another node. It is not given out before they release it.
    pub stale: BTreeSet<(String, NodeId)>,
    /// With fencing on: missing nodes that may have taken a resource with their last messages, besides the node in the
    /// slot. The slot does not become free before they are back or harmless.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub doubts: BTreeMap<String, BTreeSet<NodeId>>,
    /// Where an operator moves resources whose holder released them during a round.
    pub goals: BTreeMap<String, NodeId>,
    /// Services that their holder could not stop. No other node takes them, even if the holder is lost, unless it is
    /// fenced.
    #[serde(default)]
    pub stuck: BTreeMap<String, NodeId>,
    /// The last leader.
    #[serde(default)]
    pub leader: Option<NodeId>,
    /// Resources that an operator has moved, or that have failed on every node.
    /// They stay where they are until a node returns.
    #[serde(default)]
    pub kept: BTreeSet<String>,
    /// The candidates of the last assignment.
    #[serde(default)]
    pub known: BTreeSet<NodeId>,
    /// Failures of services that have not expired, by service and node.
    #[serde(default)]
    pub failures: BTreeMap<String, BTreeMap<NodeId, Failures>>,
    /// Verdicts of health checks, by check and node.
    #[serde(default)]
    pub verdicts: BTreeMap<String, BTreeMap<NodeId, CheckVerdict>>,
    /// Services, and nodes on which their unit runs and should not.
    #[serde(default)]
    pub strays: BTreeSet<(String, NodeId)>,
    /// VIPs that were active with their present address: no other host had it then.
    #[serde(default)]
    pub served: BTreeMap<String, IpAddr>,
    /// VIPs whose address another host on the network uses, and its Ethernet address.
    #[serde(default)]
    pub conflicts: BTreeMap<String, String>,
    /// What nodes lack to serve VIPs. Every member reports its own.
    #[serde(skip)]
    pub impairments: Impairments,
    /// Services whose holder's guard ends them soon after the node is cut off.
    #[serde(default)]
    pub leases: Leases,
    /// Standby units of services, by service and node. Every member reports its own.
    #[serde(skip)]
    pub standby_units: BTreeMap<String, BTreeMap<NodeId, StandbyUnit>>,
    /// The copies of replicated services, by service and node. Every member reports its own.
    #[serde(skip)]
    pub copies: BTreeMap<String, BTreeMap<NodeId, CopyReport>>,
    /// For each removed service: the percentage of its files that each node has handed back. Only the status uses it.
    #[serde(skip)]
    pub handed_back: BTreeMap<String, BTreeMap<NodeId, u8>>,
    /// What each node should only get if no other can take it. Every member reports its own.
    #[serde(skip)]
    pub weak: BTreeMap<NodeId, Weakness>,
    /// The services with two roles that have run since the members agreed, and the nodes that they may fail back to.
    #[serde(skip)]
    pub followers: BTreeMap<String, BTreeSet<NodeId>>,
}

/// Verdict of a health check on one node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckVerdict {
    /// `None` until enough probes agree.
    pub healthy: Option<bool>,
    /// Code of the last failure; `None` while healthy.
    pub error: Option<String>,
}

/// Which node may hold a resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Slot {
    /// Certainly no node.
    Free,
    /// One node may have it.
    Held {
        /// The node.
        node: NodeId,
        /// The node to which an operator moves it.
        to: Option<NodeId>,
        /// The node has reported it as active.
        active: bool,
    },
    /// A node that is not in the group.
    Lost {
        /// The node; `None` if no member knows it.
        node: Option<NodeId>,
    },
}

impl Slot {
    /// Given to that node and not yet active.
    #[must_use]
    pub fn held(node: NodeId) -> Self {
        Self::Held { node, to: None, active: false }
    }
}

impl Ledger {
    /// Nodes that may take resources: in the group, no witness, not in standby, not about to stop.
    #[must_use]
    pub fn candidates(&self, view: &BTreeSet<Member>, state: &ClusterState) -> BTreeSet<NodeId> {
        view.iter()
            .map(|member| member.node)
            .filter(|id| !self.leaving.contains(id))
            .filter(|id| state.nodes.get(id).is_some_and(|node| !node.standby && !node.witness))
            .collect()
    }

    /// The node that may hold a resource.
    #[must_use]
    pub fn holder(&self, name: &str) -> Option<NodeId> {
        match self.slots.get(name)? {
            Slot::Held { node, .. } => Some(*node),
            Slot::Free | Slot::Lost { .. } => None,
        }
    }

    /// That node may hold the resource.
    #[must_use]
    pub fn is_held_by(&self, name: &str, node: NodeId) -> bool {
        self.holder(name) == Some(node)
    }

    /// That node may have the resource, or has not released it yet.
    #[must_use]
    pub fn may_be_on(&self, name: &str, node: NodeId) -> bool {
        self.is_held_by(name, node) || self.is_stale_on(name, node)
    }

    /// That node still has the resource, and is not its holder.
    #[must_use]
    pub fn is_stale_on(&self, name: &str, node: NodeId) -> bool {
        self.stale.iter().any(|(stale, by)| stale == name && *by == node)
    }

    /// Its holder has reported it as active.
    #[must_use]
    pub fn is_active(&self, name: &str) -> bool {
        matches!(self.slots.get(name), Some(Slot::Held { active: true, .. }))
    }

    /// That node could not take or keep the resource.
    #[must_use]
    pub fn is_unable(&self, name: &str, node: NodeId) -> bool {
        self.unable.get(name).is_some_and(|nodes| nodes.contains(&node))
    }

    /// Nothing rules that node out for the resource.
    #[must_use]
    pub fn can_take(&self, state: &ClusterState, order: &Constraints, name: &str, node: NodeId) -> bool {
        self.obstacle(state, order, name, node).is_none()
    }

    /// What rules that node out for the resource, in placement and in the status alike.
    #[must_use]
    pub fn obstacle(
        &self,
        state: &ClusterState,
        order: &Constraints,
        name: &str,
        node: NodeId,
    ) -> Option<Obstacle> {
        if !state.allows(name, node) {
            Some(if state.is_witness(node) { Obstacle::Witness } else { Obstacle::Excluded })
        } else if self.is_barred(state, order, name, node) {
            Some(Obstacle::CheckFailed)
        } else if self.is_unable(name, node) {
            Some(Obstacle::Failed)
        } else {
            (state.is_replicated(name) && !self.may_lead(state, name, node)).then_some(Obstacle::NotInSync)
        }
    }

    /// The node to which an operator moves a resource.
    #[must_use]
    pub fn goal(&self, name: &str) -> Option<NodeId> {
        match self.slots.get(name) {
            Some(Slot::Held { to: Some(to), .. }) => Some(*to),
            _ => self.goals.get(name).copied(),
        }
    }

    /// A critical check of the node itself that fails there.
    #[must_use]
    pub fn failing_check(&self, state: &ClusterState, node: NodeId) -> Option<&String> {
        let failing = self.verdicts.iter().find(|(name, verdicts)| {
            let critical = |check: &HealthCheck| check.critical && check.is_of_nodes();
            verdicts.get(&node).is_some_and(|verdict| verdict.healthy == Some(false))
                && state.checks.get(*name).is_some_and(critical)
        });
        failing.map(|(name, _)| name)
    }

    /// That node should not get the services of this group.
    #[must_use]
    pub fn is_weak_for(&self, state: &ClusterState, group: &[String], node: NodeId) -> bool {
        let Some(weak) = self.weak.get(&node) else {
            return false;
        };
        group
            .iter()
            .any(|name| weak.services.contains(name) || (weak.all && state.services.contains_key(name)))
    }

    /// Removes what no longer applies: slots of removed resources and moves to missing nodes. When a node returns, also
    /// the moves of operators and the VIPs that it could not take.
    pub fn tidy(&mut self, state: &ClusterState, candidates: &BTreeSet<NodeId>) {
        let configured = |name: &String| state.vips.contains_key(name) || state.services.contains_key(name);
        // The slot of a removed resource stays as long as a node may have it.
        self.slots.retain(|name, slot| configured(name) || *slot != Slot::Free);
        self.given.retain(|name, _| self.slots.contains_key(name));
        self.doubts.retain(|name, _| matches!(self.slots.get(name), Some(Slot::Lost { .. })));
        self.stuck.retain(|name, _| self.slots.contains_key(name));
        self.problems.retain(|name, _| configured(name));
        self.goals.retain(|name, _| configured(name));
        self.kept.retain(configured);
        self.failures.retain(|name, _| state.services.contains_key(name));
        self.strays.retain(|(name, _)| state.services.contains_key(name));
        self.copies.retain(|name, _| state.is_replicated(name));
        self.handed_back.retain(|name, _| state.retired.contains_key(name));
        self.standby_units.retain(|name, _| state.services.contains_key(name));
        self.followers.retain(|name, _| state.has_two_roles(name));
        self.verdicts.retain(|name, _| state.checks.contains_key(name));
        self.served.retain(|name, ip| state.vips.get(name).is_some_and(|vip| vip.address.addr() == *ip));
        self.conflicts.retain(|name, _| state.vips.contains_key(name));
        let back: Vec<NodeId> = candidates.difference(&self.known).copied().collect();
        if !back.is_empty() {
            self.kept.clear();
        }
        self.unable.retain(|name, nodes| {
            let service = state.services.contains_key(name);
            nodes.retain(|node| state.nodes.contains_key(node) && (service || !back.contains(node)));
            configured(name) && !nodes.is_empty()
        });
        self.known.clone_from(candidates);
        if state.maintenance {
            return;
        }
        for slot in self.slots.values_mut() {
            // A move to a missing node does not resume when the node returns.
            if let Slot::Held { to, .. } = slot {
                *to = to.filter(|to| candidates.contains(to));
            }
        }
    }

    /// Gives every free resource to the node on which it belongs. Returns those that it gave out.
    pub fn assign(&mut self, state: &ClusterState, order: &Constraints, plan: &Plan) -> Vec<String> {
        self.leader = plan.leader;
        if state.maintenance || !self.slots.values().any(|slot| *slot == Slot::Free) {
            return Vec::new();
        }
        let free = self.slots.iter().filter(|(_, slot)| **slot == Slot::Free).map(|(name, _)| name);
        let (vips, services): (Vec<&String>, Vec<&String>) =
            free.partition(|name| state.vips.contains_key(*name));
        let wanted = vips.into_iter().chain(services);
        let wanted: Vec<(String, Given)> =
            wanted.filter_map(|name| Some((name.clone(), Given::of(state, order, name)?))).collect();
        let mut elsewhere = self.given_out(wanted.iter().map(|(_, given)| &given.key).collect());
        let mut assigned = Vec::new();
        for (name, given) in &wanted {
            let is_out = elsewhere.contains(&given.key) && !self.is_only_on_other_links(state, name);
            if self.is_stale(name) || is_out || order.maintained_by(name).is_some() {
                continue;
            }
            let target = plan.targets.get(name).copied();
            if target.is_some() {
                self.goals.remove(name);
                elsewhere.insert(&given.key);
                assigned.push(name.clone());
            }
            self.slots.insert(name.clone(), target.map_or(Slot::Free, Slot::held));
            self.given.insert(name.clone(), given.clone());
        }
        assigned
    }

    /// Those of the addresses and units that a node may have, under any name.
    fn given_out<'a>(&self, keys: BTreeSet<&'a ResourceKey>) -> BTreeSet<&'a ResourceKey> {
        let out = |name: &String| self.slots.get(name).is_some_and(|slot| *slot != Slot::Free);
        let same = self.given.iter().filter_map(|(name, given)| Some((name, *keys.get(&given.key)?)));
        same.filter(|(name, _)| out(name)).map(|(_, key)| key).collect()
    }

    /// Whether the address of that VIP is link-local, and only given out for VIPs that have it on other links.
    fn is_only_on_other_links(&self, state: &ClusterState, name: &str) -> bool {
        let Some(vip) = state.vips.get(name).filter(|vip| vip.link().is_some()) else { return false };
        let key = ResourceKey::of_vip(vip);
        let is_out = |name: &String| self.slots.get(name).is_some_and(|slot| *slot != Slot::Free);
        let mut others = self.given.iter().filter(|(other, given)| given.key == key && is_out(other));
        others.all(|(other, _)| state.vips.get(other).is_some_and(|other| ResourceKey::of_vip(other) == key))
    }

    /// A node that is not entitled to the resource has not released it.
    #[must_use]
    pub fn is_stale(&self, resource: &str) -> bool {
        self.stale_holder(resource).is_some()
    }

    /// Such a node.
    #[must_use]
    pub fn stale_holder(&self, resource: &str) -> Option<NodeId> {
        self.stale.iter().find(|(name, _)| name == resource).map(|(_, node)| *node)
    }

    fn is_able(&self, name: &str, node: NodeId, candidates: &BTreeSet<NodeId>) -> bool {
        candidates.contains(&node) && !self.is_unable(name, node)
    }

    /// The service does not run on that node, or its guard no longer covers it.
    pub fn end_lease(&mut self, name: &str, node: NodeId) {
        self.leases.end(name, node);
    }

    /// The holder has released a resource. If it `named` the next holder, the resource is given to that node, which may
    /// have it already. Otherwise a move of an operator continues at once if the candidates are known; during a round
    /// the members do not agree on them.
    pub fn released(
        &mut self,
        name: &str,
        by: NodeId,
        named: Option<NodeId>,
        candidates: Option<&BTreeSet<NodeId>>,
    ) {
        self.stale.remove(&(name.to_owned(), by));
        self.end_lease(name, by);
        if self.stuck.get(name) == Some(&by) {
            self.stuck.remove(name);
            self.problems.remove(name);
        }
        let Some(Slot::Held { node, to, .. }) = self.slots.get(name) else { return };
        if *node != by {
            return;
        }
        let to = *to;
        let able = to.filter(|to| candidates.is_some_and(|candidates| self.is_able(name, *to, candidates)));
        // Another node may still have it. It is given out when that node has released it, too.
        let stale = self.is_stale(name);
        let next = named.or(able).filter(|_| !stale);
        if let (None, Some(to)) = (next, to.filter(|_| stale || candidates.is_none())) {
            self.goals.insert(name.to_owned(), to);
        }
        let held = |node| Slot::Held { node, to: to.filter(|to| *to != node), active: false };
        self.slots.insert(name.to_owned(), next.map_or(Slot::Free, held));
    }

    /// A node takes a lost resource after its wait.
    pub fn taken(&mut self, name: &str, by: NodeId, state: &ClusterState, order: &Constraints) {
        if self.is_stale(name) || !matches!(self.slots.get(name), Some(Slot::Lost { .. })) {
            return;
        }
        // Since the node asked for it, it was given something that has to be elsewhere.
        if order.never_with(name).any(|other| self.may_be_on(other, by)) {
            return;
        }
        // The slot of a removed resource becomes free and is deleted. A resource that a node may have under another
        // name waits.
        self.slots.insert(name.to_owned(), Slot::Free);
        if let Some(given) = Given::of(state, order, name)
            && self.given_out(BTreeSet::from([&given.key])).is_empty()
        {
            self.given.insert(name.to_owned(), given);
            self.slots.insert(name.to_owned(), Slot::held(by));
        }
        // The lost node is harmless.
        self.doubts.remove(name);
        self.stuck.remove(name);
    }

    /// A node reports the state of a resource that it holds.
    pub fn reported(&mut self, name: &str, by: NodeId, outcome: &Outcome) {
        if matches!(outcome, Outcome::Failed(_)) {
            self.stale.remove(&(name.to_owned(), by));
        }
        if !matches!(outcome, Outcome::Active | Outcome::Stuck(_)) {
            self.end_lease(name, by);
        }
        let Some(Slot::Held { node, active, .. }) = self.slots.get_mut(name) else { return };
        if *node != by {
            return;
        }
        *active = *outcome == Outcome::Active;
        if let (true, Some(Given { key: ResourceKey::Address(ip), .. })) = (*active, self.given.get(name)) {
            self.served.insert(name.to_owned(), *ip);
            self.conflicts.remove(name);
        }
        match outcome {
            Outcome::Active | Outcome::Idle(None) => {
                self.problems.remove(name);
            }
            Outcome::Idle(Some(code)) => {
                self.problems.insert(name.to_owned(), code.clone());
            }
            Outcome::Failed(code) => {
                self.slots.insert(name.to_owned(), Slot::Free);
                self.unable.entry(name.to_owned()).or_default().insert(by);
                self.problems.insert(name.to_owned(), code.clone());
            }
            Outcome::Stuck(code) => {
                self.stuck.insert(name.to_owned(), by);
                self.problems.insert(name.to_owned(), code.clone());
                return;
            }
        }
        self.stuck.remove(name);
    }

    /// Another host on the network uses the address of a VIP, or no longer does.
    pub fn claimed(&mut self, name: &str, by: Option<String>) {
        match by {
            Some(by) => drop(self.conflicts.insert(name.to_owned(), by)),
            None => drop(self.conflicts.remove(name)),
        }
    }

    /// A node reports its failures of a service, or that it can take a VIP again.
    pub fn failed(&mut self, name: &str, by: NodeId, failures: Failures) {
        if failures.unable {
            self.unable.entry(name.to_owned()).or_default().insert(by);
        } else if let Some(nodes) = self.unable.get_mut(name) {
            nodes.remove(&by);
            self.unable.retain(|_, nodes| !nodes.is_empty());
        }
        if failures != Failures::default() {
            self.failures.entry(name.to_owned()).or_default().insert(by, failures);
        } else if let Some(counts) = self.failures.get_mut(name) {
            counts.remove(&by);
        }
    }

    /// An operator has the failures of a service forgotten. A node without its unit still cannot take it.
    pub fn clean_up(&mut self, name: &str) {
        let failed: Vec<NodeId> = (self.failures.get(name).into_iter().flatten())
            .filter(|(_, failures)| **failures != Failures::NO_UNIT)
            .map(|(node, _)| *node)
            .collect();
        for node in failed {
            self.failed(name, node, Failures::default());
        }
        // While its holder cannot stop it, that remains the problem.
        if !self.stuck.contains_key(name) {
            self.problems.remove(name);
        }
    }

    /// That node does not have the service's unit, or has it masked.
    #[must_use]
    pub fn lacks_unit(&self, name: &str, node: NodeId) -> bool {
        self.failures.get(name).and_then(|nodes| nodes.get(&node)) == Some(&Failures::NO_UNIT)
    }

    /// A service that is not active because it has failed.
    #[must_use]
    pub fn has_failed(&self, state: &ClusterState, name: &str) -> bool {
        state.services.contains_key(name) && self.problems.contains_key(name) && !self.is_active(name)
    }

    /// That node has restarted the service as often as it may.
    #[must_use]
    pub fn has_given_up(&self, state: &ClusterState, name: &str, node: NodeId) -> bool {
        let failures = self.failures.get(name).and_then(|nodes| nodes.get(&node)).map(|it| it.count);
        self.has_failed(state, name) && failures > state.services.get(name).map(|service| service.restarts)
    }

    /// Whether `node` has given up restarting the service, but remains its holder.
    #[must_use]
    pub fn rests_on(&self, state: &ClusterState, name: &str, node: NodeId) -> bool {
        self.is_held_by(name, node) && !self.is_unable(name, node) && self.has_given_up(state, name, node)
    }

    /// VIPs that no node could take may be tried again. Services are tried again when their failures expire.
    pub fn retry(&mut self, state: &ClusterState) {
        let waits = self.waiting_for_a_node(state);
        self.unable.retain(|name, _| !waits.contains(name));
    }

    /// VIPs that no node has because some could not take them.
    #[must_use]
    pub fn waiting_for_a_node(&self, state: &ClusterState) -> BTreeSet<String> {
        let free = |name: &&String| {
            state.vips.contains_key(*name) && matches!(self.slots.get(*name), None | Some(Slot::Free))
        };
        self.unable.keys().filter(free).cloned().collect()
    }

    /// The members have agreed on a state: every resource gets a slot. A missing node may have a resource that no
    /// member knows. If all nodes are here, it is free.
    pub fn complete(&mut self, state: &ClusterState, order: &Constraints, present: &BTreeSet<NodeId>) {
        for name in state.vips.keys().chain(state.services.keys()) {
            if !self.slots.contains_key(name) {
                self.slots.insert(name.clone(), Slot::Lost { node: None });
            }
            if let Some(given) = Given::of(state, order, name) {
                let known = self.given.entry(name.clone()).or_insert_with(|| given.clone());
                known.gone_ms = known.gone_ms.max(given.gone_ms);
            }
        }
        if state.nodes.keys().all(|node| present.contains(node)) {
            for slot in self.slots.values_mut().filter(|slot| **slot == Slot::Lost { node: None }) {
                *slot = Slot::Free;
            }
        }
    }
}

mod given;
mod merge;
#[cfg(test)]
mod tests;

//! Where each resource belongs, and in which order resources start and stop.
//!
//! Every member computes the same plan from the same arguments. The plan does not permit anything: the
//! [`ledger`](crate::agreement::ledger) gives resources out. A resource moves when its holder sees that it belongs on
//! another node and releases it.
//!
//! Colocated resources form a group on one node. The leading resource decides:
//!
//! ```text
//!   able: candidates on which no resource of the group failed, and without those it is kept apart from
//!     ─▶ those that lack least for its VIPs (links, gateways, checks)
//!     ─▶ without those whose critical check fails, if others are left
//!     ├─ an operator moves it to one of them ───────────────────────▶ there
//!     ├─ its service with two roles is down, and last ran on an able node ─▶ there
//!     ─▶ those with the best copy of such a service
//!     ├─ it has a replicated service, whose holder or last primary is left ─▶ there
//!     ─▶ for services, without those with a bad disk or no guard, except the holder, if others are left
//!     ├─ no other one is preferred to the present holder, or
//!     │  all of them lack something: a move would gain nothing, or
//!     │  `failback` is off, or an operator has moved it, or
//!     │  one of its resources is in maintenance ────────────────────▶ it stays
//!     └─ the best: by `prefer`, then the leader, then priority and id
//!          ─▶ in a takeover, a node at the lost holder's site, if `prefer` and priority rate it as high
//! ```
//!
//! Groups that are kept apart from each other are placed one after the other ([`apart`]).

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::agreement::ledger::{Ledger, Slot};
use crate::config::resources::{Constraint, Service};
use crate::ids::NodeId;
use crate::state::ClusterState;

mod apart;

/// The node on which each resource belongs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Plan {
    /// The best candidate. Without `failback` the last leader stays as long as it is a candidate.
    pub leader: Option<NodeId>,
    /// Nodes by resource. Resources that no node can take are missing.
    pub targets: BTreeMap<String, NodeId>,
}

/// The configured constraints, indexed by resource. Valid until the configuration changes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Constraints {
    /// What must be active before a resource starts.
    firsts: BTreeMap<String, Vec<String>>,
    /// What must be gone before it is released.
    thens: BTreeMap<String, Vec<String>>,
    /// Longest time in milliseconds that a service runs on a node that has lost quorum: the stop timeouts of what
    /// depends on it, and its own.
    stops: BTreeMap<String, u64>,
    /// Groups of colocated resources. Those that are kept apart from each other are in one area.
    areas: Vec<Vec<Vec<String>>>,
    /// Number of each resource's area.
    area_of: BTreeMap<String, usize>,
    /// From which others each resource is kept apart, and whether strictly.
    aparts: BTreeMap<String, BTreeMap<String, bool>>,
    /// Resources that depend on each other, directly or not. Those without dependencies are in none.
    chains: Vec<Vec<String>>,
    chain_of: BTreeMap<String, usize>,
    /// The checks of a service.
    checks: BTreeMap<String, Vec<String>>,
    /// The checks of a VIP.
    vip_checks: BTreeMap<String, Vec<String>>,
    /// Resources in a maintenance of their own, and the services that these need; each with the one that it was set for.
    maintained: BTreeMap<String, String>,
}

impl Constraints {
    /// The constraints of a state.
    #[must_use]
    pub fn of(state: &ClusterState) -> Self {
        let mut order = Self::default();
        let known = |name: &String| state.vips.contains_key(name) || state.services.contains_key(name);
        let rules = state.rules();
        for rule in &rules {
            match rule {
                Constraint::Order { first, then } if known(first) && known(then) => {
                    order.firsts.entry(then.clone()).or_default().push(first.clone());
                    order.thens.entry(first.clone()).or_default().push(then.clone());
                }
                Constraint::Apart { resources, strict } => order.keep_apart(resources, *strict),
                _ => {}
            }
        }
        for name in state.services.keys() {
            order.count_stop(state, name, &mut BTreeSet::new());
        }
        order.maintained = state.under_maintenance();
        let owned = |group: Vec<&String>| group.into_iter().cloned().collect();
        order.areas = order.areas_of(groups(state, &rules).into_iter().map(owned).collect());
        order.area_of = index(order.areas.iter().map(|area| area.iter().flatten()));
        order.chains = order.connected();
        order.chain_of = index(order.chains.iter());
        for (name, check) in &state.checks {
            if let Some(service) = &check.service {
                order.checks.entry(service.clone()).or_default().push(name.clone());
            } else if let Some(vip) = &check.vip {
                order.vip_checks.entry(vip.clone()).or_default().push(name.clone());
            }
        }
        order
    }

    /// The resource whose own maintenance covers this one.
    #[must_use]
    pub fn maintained_by(&self, name: &str) -> Option<&str> {
        self.maintained.get(name).map(String::as_str)
    }

    fn connected(&self) -> Vec<Vec<String>> {
        let mut seen: BTreeSet<&String> = BTreeSet::new();
        let mut chains = Vec::new();
        for name in self.firsts.keys().chain(self.thens.keys()) {
            let mut chain = Vec::new();
            let mut next = vec![name];
            while let Some(name) = next.pop() {
                if seen.insert(name) {
                    chain.push(name.clone());
                    next.extend(self.firsts(name).iter().chain(self.thens(name)));
                }
            }
            if !chain.is_empty() {
                chains.push(chain);
            }
        }
        chains
    }

    /// All resources on which a resource depends or that depend on it, directly or not. Includes itself if there are any.
    #[must_use]
    pub fn chain(&self, name: &str) -> &[String] {
        let chain = self.chain_of.get(name).and_then(|number| self.chains.get(*number));
        chain.map_or(&[], Vec::as_slice)
    }

    /// The resource itself, everything that it needs, and everything that needs it. Unlike the resource's chain, this
    /// leaves out resources that merely need the same things.
    #[must_use]
    pub fn ordered_with<'a>(&'a self, name: &'a str) -> BTreeSet<&'a str> {
        let mut all = reachable(&self.firsts, name);
        all.append(&mut reachable(&self.thens, name));
        all
    }

    /// Whether an operator has stopped this resource, one that it needs, or one that it is colocated with.
    #[must_use]
    pub fn is_stopped_on_purpose(&self, state: &ClusterState, name: &str) -> bool {
        let is_bound = |it: &Constraint| matches!(it, Constraint::Colocation { resource, with } if resource == name && state.stopped.contains(with));
        reachable(&self.firsts, name).iter().any(|it| state.stopped.contains(*it))
            || state.constraints.iter().any(is_bound)
    }

    /// Groups of colocated resources, the leading one first. Every resource is in one group.
    pub fn groups(&self) -> impl Iterator<Item = &Vec<String>> {
        self.areas.iter().flatten()
    }

    /// The group that contains the resource, with the leading resource first.
    #[must_use]
    pub fn group_of(&self, name: &str) -> &[String] {
        let mut area =
            self.area_of.get(name).and_then(|number| self.areas.get(*number)).into_iter().flatten();
        area.find(|group| group.iter().any(|it| it == name)).map_or(&[], Vec::as_slice)
    }

    /// The checks of a service.
    #[must_use]
    pub fn checks(&self, service: &str) -> &[String] {
        self.checks.get(service).map_or(&[], Vec::as_slice)
    }

    /// The checks of a VIP.
    #[must_use]
    pub fn vip_checks(&self, vip: &str) -> &[String] {
        self.vip_checks.get(vip).map_or(&[], Vec::as_slice)
    }

    /// What must be active before it starts.
    #[must_use]
    pub fn firsts(&self, name: &str) -> &[String] {
        self.firsts.get(name).map_or(&[], Vec::as_slice)
    }

    /// What must be gone before it is released.
    #[must_use]
    pub fn thens(&self, name: &str) -> &[String] {
        self.thens.get(name).map_or(&[], Vec::as_slice)
    }

    /// Longest time in milliseconds that a service runs on a node that has lost quorum; 0 for a VIP.
    #[must_use]
    pub fn stops_within_ms(&self, name: &str) -> u64 {
        self.stops.get(name).copied().unwrap_or_default()
    }

    fn count_stop(&mut self, state: &ClusterState, name: &str, above: &mut BTreeSet<String>) -> u64 {
        let Some(Service { stop_timeout_ms, .. }) = state.services.get(name) else { return 0 };
        if let Some(known) = self.stops.get(name) {
            return *known;
        }
        // An old state may contain a cycle, which was not refused then.
        if !above.insert(name.to_owned()) {
            return 0;
        }
        let thens = self.thens(name).to_vec();
        let longest = thens.iter().map(|then| self.count_stop(state, then, above)).max().unwrap_or_default();
        above.remove(name);
        let all = stop_timeout_ms.saturating_add(longest);
        self.stops.insert(name.to_owned(), all);
        all
    }

    /// No constraint names that resource.
    #[must_use]
    pub fn is_independent(&self, name: &str) -> bool {
        let area = self.area_of.get(name).and_then(|number| self.areas.get(*number));
        area.is_some_and(|area| area.iter().flatten().count() == 1)
            && self.firsts(name).is_empty()
            && self.thens(name).is_empty()
    }
}

/// The candidates in order of rank; the same for all resources.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ranks {
    leader: Option<NodeId>,
    /// Nodes that may take resources, the best first.
    ranked: Vec<NodeId>,
    /// Those of them whose critical checks do not fail.
    sound: Vec<NodeId>,
}

impl Ranks {
    /// `candidates` are the nodes that may take resources.
    #[must_use]
    pub fn of(state: &ClusterState, ledger: &Ledger, candidates: &BTreeSet<NodeId>) -> Self {
        let mut ranked: Vec<NodeId> = candidates.iter().copied().collect();
        ranked.sort_by_key(|id| (Reverse(state.nodes.get(id).map_or(0, |node| node.priority)), *id));
        let mut sound: Vec<NodeId> =
            ranked.iter().copied().filter(|id| ledger.failing_check(state, *id).is_none()).collect();
        let pool = if sound.is_empty() { &ranked } else { &sound };
        let stays = |id: &NodeId| !state.policy.failback && pool.contains(id);
        let leader = ledger.leader.filter(stays).or(pool.first().copied());
        if let Some(leader) = leader {
            ranked.sort_by_key(|id| *id != leader);
        }
        // A node that was fenced takes nothing before all members have recorded its return.
        let may = |id: &NodeId| match state.stonith.gates() {
            true => !state.fencing.is_known_harmless(*id),
            false => !state.fencing.excused.contains(id),
        };
        ranked.retain(may);
        sound.retain(may);
        Self { leader, ranked, sound }
    }

    /// Resources may be placed on that node.
    #[must_use]
    pub fn contains(&self, node: NodeId) -> bool {
        self.ranked.contains(&node)
    }
}

impl Plan {
    /// Decides where each resource belongs.
    #[must_use]
    pub fn of(state: &ClusterState, order: &Constraints, ledger: &Ledger, ranks: &Ranks) -> Self {
        let mut plan = Self { leader: ranks.leader, targets: BTreeMap::new() };
        for area in &order.areas {
            let targets = apart::place(area, state, order, ledger, ranks);
            plan.targets.extend(targets.into_iter().map(|(name, node)| (name.clone(), node)));
        }
        plan
    }

    /// Decides again where these resources, those colocated with them and those kept apart from them belong. Returns
    /// those that changed.
    pub fn update(
        &mut self,
        names: &BTreeSet<String>,
        state: &ClusterState,
        order: &Constraints,
        ledger: &Ledger,
        ranks: &Ranks,
    ) -> Vec<String> {
        let mut changed = Vec::new();
        let numbers: BTreeSet<usize> =
            names.iter().filter_map(|name| order.area_of.get(name).copied()).collect();
        for area in numbers.into_iter().filter_map(|number| order.areas.get(number)) {
            let targets = apart::place(area, state, order, ledger, ranks);
            for name in area.iter().flatten() {
                let target = targets.get(name).copied();
                if self.targets.get(name).copied() != target {
                    match target {
                        Some(node) => drop(self.targets.insert(name.clone(), node)),
                        None => drop(self.targets.remove(name)),
                    }
                    changed.push(name.clone());
                }
            }
        }
        changed
    }
}

/// All names that can be reached from `start` along `edges`, including `start`.
fn reachable<'a>(edges: &'a BTreeMap<String, Vec<String>>, start: &'a str) -> BTreeSet<&'a str> {
    let (mut seen, mut next) = (BTreeSet::new(), vec![start]);
    while let Some(name) = next.pop() {
        if seen.insert(name) {
            next.extend(edges.get(name).into_iter().flatten().map(String::as_str));
        }
    }
    seen
}

/// The number of the list that contains each name.
fn index<'a>(lists: impl Iterator<Item: IntoIterator<Item = &'a String>>) -> BTreeMap<String, usize> {
    let numbered = lists.enumerate();
    numbered.flat_map(|(number, list)| list.into_iter().map(move |name| (name.clone(), number))).collect()
}

/// The best of these nodes for a group that an operator moves. Nodes on which it failed before come last: the operator
/// wants them tried again if there is no other.
#[must_use]
pub fn best_of(
    nodes: impl Iterator<Item = NodeId>,
    state: &ClusterState,
    order: &Constraints,
    ledger: &Ledger,
    ranks: &Ranks,
    group: &[String],
) -> Option<NodeId> {
    let place = Placing { state, order, ledger, ranks, group, placed: &Targets::new() };
    let wishes = place.wishes();
    let failed = |id: NodeId| {
        let leading = group.first().is_some_and(|name| ledger.is_unable(name, id));
        (leading, group.iter().any(|name| ledger.is_unable(name, id)))
    };
    let rank = |id: NodeId| ranks.ranked.iter().position(|ranked| *ranked == id).unwrap_or(usize::MAX);
    nodes.min_by_key(|id| {
        let is_weak = ledger.is_weak_for(state, group, *id);
        (failed(*id), ledger.staleness(state, group, *id), is_weak, place.preference(wishes, *id), rank(*id))
    })
}

/// Groups of colocated resources, the leading one first.
fn groups<'a>(state: &'a ClusterState, rules: &'a [Constraint]) -> Vec<Vec<&'a String>> {
    let mut near: BTreeMap<&String, Vec<&String>> = BTreeMap::new();
    let mut follows: BTreeSet<&String> = BTreeSet::new();
    for rule in rules {
        if let Constraint::Colocation { resource, with } = rule {
            near.entry(resource).or_default().push(with);
            near.entry(with).or_default().push(resource);
            follows.insert(resource);
        }
    }
    let mut placed: BTreeSet<&String> = BTreeSet::new();
    let mut groups = Vec::new();
    for name in state.vips.keys().chain(state.services.keys()) {
        let mut group = Vec::new();
        let mut next = vec![name];
        while let Some(name) = next.pop() {
            let known = state.vips.contains_key(name) || state.services.contains_key(name);
            if known && placed.insert(name) {
                group.push(name);
                next.extend(near.get(name).into_iter().flatten());
            }
        }
        group.sort_by_key(|name| (follows.contains(name), *name));
        if !group.is_empty() {
            groups.push(group);
        }
    }
    groups
}

/// Nodes by resource.
type Targets<'a> = BTreeMap<&'a String, NodeId>;

/// A group to be placed.
struct Placing<'a, 'p> {
    state: &'a ClusterState,
    order: &'a Constraints,
    ledger: &'a Ledger,
    ranks: &'a Ranks,
    group: &'a [String],
    /// Where the groups belong that were placed before this one.
    placed: &'p Targets<'a>,
}

impl<'a> Placing<'a, '_> {
    /// The node of the group for each resource that this node is able to take.
    fn targets(&self) -> impl Iterator<Item = (&'a String, NodeId)> + '_ {
        let able = move |node| {
            // The others stay where a stopped service can start again.
            let wanted = self.group.iter().filter(|name| !self.state.stopped.contains(*name));
            // Only VIPs leave a service in maintenance behind.
            let is_maintained = |name: &str| self.order.maintained_by(name).is_some();
            let is_elsewhere = |name: &String| self.ledger.holder(name).is_some_and(|holder| holder != node);
            let is_split = self.group.iter().any(|name| is_maintained(name) && is_elsewhere(name));
            let may_go =
                move |name: &&String| !is_split || is_maintained(name) || self.state.vips.contains_key(*name);
            wanted.filter(may_go).filter(move |name| self.can_have(name, node)).map(move |name| (name, node))
        };
        self.node().into_iter().flat_map(able)
    }

    /// Whether the resource works on that node, and what it is kept apart from is elsewhere.
    fn can_have(&self, name: &str, node: NodeId) -> bool {
        self.works(name, node) && !self.meets(name, node, true)
    }

    fn works(&self, name: &str, node: NodeId) -> bool {
        self.ledger.can_take(self.state, self.order, name, node)
    }

    fn node(&self) -> Option<NodeId> {
        let able = self.able();
        let restart = self.ledger.restart_node(self.state, self.group);
        // That node was fenced or had left. It is back, and has no rank until its return is recorded.
        if restart.is_some_and(|node| self.ledger.known.contains(&node) && !self.ranks.ranked.contains(&node))
        {
            return None;
        }
        let restart = restart.filter(|node| able.contains(node));
        let (mut able, lacking) = self.fittest(able);
        if let Some(node) = self.goal().filter(|goal| able.contains(goal)).or(restart) {
            return Some(node);
        }
        self.ledger.keep_current(self.state, self.group, &mut able);
        let there = self.group.iter().find_map(|name| self.ledger.holder(name));
        let there = there.filter(|there| able.contains(there));
        if let Some(record) = self.group.iter().find_map(|name| self.state.copies.get(name))
            && let Some(node) = there.or(Some(record.primary).filter(|node| able.contains(node)))
        {
            return Some(node);
        }
        let is_fit =
            |id: &NodeId| there == Some(*id) || !self.ledger.is_weak_for(self.state, self.group, *id);
        if able.iter().any(is_fit) {
            able.retain(is_fit);
        }
        let kept = self
            .group
            .iter()
            .any(|name| self.ledger.kept.contains(name) || self.order.maintained_by(name).is_some());
        if there.is_some() && (kept || lacking || !self.state.policy.failback) {
            return there;
        }
        let (able, wishes) = (self.alone(able), self.wishes());
        let best = able.iter().copied().min_by_key(|id| self.preference(wishes, *id))?;
        let is_as_good = |there: &NodeId| {
            able.contains(there) && self.preference(wishes, *there) == self.preference(wishes, best)
        };
        let near = || self.near_lost_holder(able.iter().copied().filter(is_as_good), best);
        there.filter(is_as_good).or_else(near).or(Some(best))
    }

    /// The first of these nodes that is at the site of the group's lost holder, and has no lower priority than `best`.
    fn near_lost_holder(&self, mut nodes: impl Iterator<Item = NodeId>, best: NodeId) -> Option<NodeId> {
        let node = |id: &NodeId| self.state.nodes.get(id);
        let site = self.group.iter().find_map(|name| match self.ledger.slots.get(name)? {
            Slot::Lost { node: Some(lost) } => node(lost)?.site.as_ref(),
            _ => None,
        })?;
        let priority = node(&best)?.priority;
        nodes.find(|id| node(id).is_some_and(|it| it.site.as_ref() == Some(site) && it.priority >= priority))
    }

    /// Where an operator moves it.
    fn goal(&self) -> Option<NodeId> {
        self.group.iter().find_map(|name| self.ledger.goal(name))
    }

    /// The nodes that can take the whole group; if there is none, those that can take the leading resource.
    fn able(&self) -> Vec<NodeId> {
        let can = |names: &[String]| -> Vec<NodeId> {
            let able = |id: &&NodeId| names.iter().all(|name| self.can_have(name, **id));
            self.ranks.ranked.iter().filter(able).copied().collect()
        };
        let able = can(self.group);
        if able.is_empty() { can(self.group.get(..1).unwrap_or_default()) } else { able }
    }

    /// Those of the nodes that lack least and pass their checks. And whether all of them lack something to serve the
    /// group's VIPs.
    fn fittest(&self, mut able: Vec<NodeId>) -> (Vec<NodeId>, bool) {
        let lacking = self.ledger.keep_best(self.order, self.group, &mut able) > 0;
        let sound: Vec<NodeId> = able.iter().copied().filter(|id| self.ranks.sound.contains(id)).collect();
        (if sound.is_empty() { able } else { sound }, lacking)
    }

    /// Names of the preferred nodes, the best first, from the first resource of the group that has any.
    fn wishes(&self) -> &'a [String] {
        let of = |name: &'a String| {
            let vip = self.state.vips.get(name).map(|vip| &vip.prefer);
            vip.or_else(|| self.state.services.get(name).map(|service| &service.prefer))
                .filter(|prefer| !prefer.is_empty())
        };
        self.group.iter().find_map(of).map_or(&[], Vec::as_slice)
    }

    /// Lower is better. All nodes without a preference are equal.
    fn preference(&self, wishes: &[String], id: NodeId) -> usize {
        let Some(node) = self.state.nodes.get(&id).filter(|_| !wishes.is_empty()) else {
            return wishes.len();
        };
        wishes.iter().position(|preferred| *preferred == node.name).unwrap_or(wishes.len())
    }
}

#[cfg(test)]
mod tests;

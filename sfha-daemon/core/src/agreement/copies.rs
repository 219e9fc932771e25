//! Which nodes are likely to have the data of a service with two roles.
//!
//! sfha does not see the data. It knows where the service last ran, and whose standby unit has run beside it.

use crate::agreement::ledger::Ledger;
use crate::agreement::message::StandbyUnit;
use crate::ids::NodeId;
use crate::state::ClusterState;

/// How old a node's copy may be, the best first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Staleness {
    /// The service runs there or did last, or may fail back to it.
    #[default]
    Current,
    /// The node has missed nothing that is known of.
    Unproven,
    /// Its standby unit has just failed.
    Failed,
    /// It has missed something while the service ran.
    Behind,
    BehindAndFailed,
}

impl Ledger {
    /// The worst that a node has of the services with two roles in a group.
    #[must_use]
    pub fn staleness(&self, state: &ClusterState, group: &[String], node: NodeId) -> Staleness {
        let of = |name: &String| {
            let followers = self.followers.get(name);
            let follows = followers.is_some_and(|nodes| nodes.contains(&node));
            let is_behind = state.last_runs.get(name).is_some_and(|run| run.behind.contains(&node));
            match (is_behind && !follows, self.standby_unit_has_failed(name, node)) {
                _ if self.home(state, name) == Some(node) => Staleness::Current,
                (false, false) if follows => Staleness::Current,
                (false, false) => Staleness::Unproven,
                (false, true) => Staleness::Failed,
                (true, false) => Staleness::Behind,
                (true, true) => Staleness::BehindAndFailed,
            }
        };
        group.iter().filter(|name| state.has_two_roles(name)).map(of).max().unwrap_or_default()
    }

    /// Keeps the nodes with the best copies for a group.
    pub fn keep_current(&self, state: &ClusterState, group: &[String], nodes: &mut Vec<NodeId>) {
        if group.iter().any(|name| state.has_two_roles(name)) {
            let best = nodes.iter().map(|node| self.staleness(state, group, *node)).min();
            nodes.retain(|node| Some(self.staleness(state, group, *node)) == best);
        }
    }

    /// Where a group starts if its service has not run since the members agreed. Links and checks do not count then: a
    /// check fails on that node because it runs neither unit, and its copy may be the only complete one.
    #[must_use]
    pub fn restart_node(&self, state: &ClusterState, group: &[String]) -> Option<NodeId> {
        let is_down = |name: &&String| !self.is_active(name) && !self.followers.contains_key(*name);
        let mut services = group.iter().filter(|name| state.last_runs.contains_key(*name)).filter(is_down);
        services.find_map(|name| self.home(state, name))
    }

    /// The node on which a service runs, to which an operator has moved it, or on which it last ran.
    fn home(&self, state: &ClusterState, name: &str) -> Option<NodeId> {
        let holder = self.holder(name);
        let settled = holder.filter(|_| self.is_active(name) || self.kept.contains(name));
        settled.or(state.last_runs.get(name).map(|run| run.node)).or(holder)
    }

    #[must_use]
    pub fn standby_unit(&self, name: &str, node: NodeId) -> Option<&StandbyUnit> {
        self.standby_units.get(name)?.get(&node)
    }

    #[must_use]
    pub fn standby_unit_has_failed(&self, name: &str, node: NodeId) -> bool {
        matches!(self.standby_unit(name, node), Some(StandbyUnit::Failed(_)))
    }
}

//! A service with a standby unit, and how much of its data each node has.
//!
//! The service writes all the time, so data is counted in microseconds. A standby unit that reaches it copies twice as
//! fast.

use std::collections::BTreeMap;

use sfha_core::config::resources::Service;
use sfha_core::{ActionId, Event, NodeId, UnitState};

use super::world::{MS, World};

/// A copy that lacks more than this is stale.
const MAX_LOSS: u64 = 2000 * MS;

#[derive(Debug, Default)]
pub(super) struct Roles {
    /// The unit of the service, once it has run.
    unit: Option<String>,
    /// The nodes on which the standby unit runs, and until when.
    standbys: BTreeMap<NodeId, u64>,
    data: BTreeMap<NodeId, u64>,
    /// When `data` was last brought up to date.
    updated: u64,
}

impl World {
    /// The standby unit only starts once systemd has reported that the service does not run.
    pub(super) fn report_inactive_roles(&mut self, node: NodeId) {
        let Some(machine) = self.machines.get(&node) else { return };
        let is_inactive = |it: &Service| it.standby_unit.is_some() && !machine.units.contains(&it.unit);
        if let Some((name, _)) = machine.disk.services.iter().find(|(_, service)| is_inactive(service)) {
            self.push(node, 2, 0, Event::UnitChanged { name: name.clone(), state: UnitState::Inactive });
        }
    }

    /// Starts or stops the standby unit.
    pub(super) fn set_standby_unit(&mut self, node: NodeId, id: ActionId, runs: bool) {
        let lag = self.hang_of_units(node) + self.rng.millis(1, 50);
        let roles = &mut self.units.roles;
        if runs {
            roles.standbys.insert(node, u64::MAX);
        } else {
            roles.standbys.entry(node).and_modify(|until| *until = self.now + lag);
        }
        if runs && roles.unit.as_ref().is_some_and(|unit| self.machines[&node].units.contains(unit)) {
            self.violate(|| format!("node {node} starts the standby unit beside the service"));
        }

        self.push(node, 2, lag, Event::ActionFinished { id, outcome: Ok(()) });
    }

    /// A service is about to start: its standby unit is stopped, and no member has much more of its data.
    pub(super) fn check_roles(&mut self, node: NodeId, service: &Service) {
        if service.standby_unit.is_none() {
            return;
        }
        self.units.roles.unit = Some(service.unit.clone());
        if self.units.roles.standbys.contains_key(&node) {
            self.violate(|| format!("node {node} starts the service beside its standby unit"));
        }
        let data = |node: &NodeId| self.units.roles.data.get(node).copied().unwrap_or_default();
        let members = self.daemon(node).map(|daemon| daemon.core.daemons()).unwrap_or_default();
        if let Some(other) = members.iter().find(|other| data(other) > data(&node) + MAX_LOSS) {
            self.violate(|| format!("node {node} starts on a stale copy, and node {other} has a newer one"));
        }
    }

    /// Before every step: what was written and copied since the last one.
    pub(super) fn copy_to_standbys(&mut self) {
        let Roles { unit, standbys, data, updated } = &mut self.units.roles;
        let elapsed = self.now - std::mem::replace(updated, self.now);
        let Some(unit) = unit else { return };
        standbys.retain(|node, until| {
            self.now < *until && self.machines.get(node).is_some_and(|machine| machine.powered)
        });
        let Some(holder) = self.machines.values().find(|it| it.runs_unit(unit, self.now)) else { return };
        let written = *data.entry(holder.id).and_modify(|own| *own += elapsed).or_default();
        for node in standbys.keys().copied() {
            if self.net.reach(node, holder.id) && !self.database.is_lagging(node, self.now) {
                data.entry(node).and_modify(|own| *own = written.min(*own + 2 * elapsed)).or_default();
            }
        }
    }
}

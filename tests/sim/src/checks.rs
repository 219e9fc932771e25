//! What must hold after every step and at the end.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use sfha_core::{Command, NodeId};
use sfha_proto::status::{ClusterStatus, ServiceState, VipState};

use super::machine::Machine;
use super::world::{MS, Scheduled, World};

/// How long a healed cluster may take to settle, including one retry after ten seconds.
const SETTLE_TIME: u64 = 45_000 * MS;

/// A node that has stepped out may stay out for this long first (`docs/en/degraded.md`).
const LONGEST_PROBATION: u64 = 64_000 * MS;

/// How long it must then stay unchanged.
const QUIET_TIME: u64 = 5000 * MS;

impl World {
    /// After every turn of a node.
    pub(super) fn check_turn(&mut self, node: NodeId) {
        self.note_accepted_loss(node);
        let Some(daemon) = self.daemon(node) else { return };
        let core = &daemon.core;
        if !core.is_quorate() && !daemon.wanted.is_empty() && !self.has_leases_among(core.state().nodes.len())
        {
            let held: Vec<String> = daemon.wanted.keys().cloned().collect();
            self.violate(|| format!("node {node} has no quorum and keeps {held:?}"));
            return;
        }
        let age = (core.state().epoch, core.state().version);
        // A node that was cut off and has not received the news is checked when it has.
        let heard = daemon.inbox.is_empty() && self.net.votes(node).0;
        if !core.is_established() || !heard || daemon.checked == Some(age) {
            return;
        }
        let state = core.state().clone();
        let endpoint = state.nodes.get(&1).and_then(|node| node.endpoint.clone());
        if self.scenario.two_node || (self.scenario.device && state.nodes.len() == 2) {
            // Both sides of a split continue; the changes of one of them are lost.
            return;
        }
        if let Err(why) = self.observer.check_register(endpoint.as_deref()) {
            self.violate(|| format!("node {node}, epoch {} version {}: {why}", age.0, age.1));
        }
        if let Err(why) = super::keys::check(&state, &self.keys) {
            self.violate(|| format!("node {node}, epoch {} version {}: {why}", age.0, age.1));
        }
        let known: BTreeSet<NodeId> = state.nodes.keys().copied().collect();
        self.check_removed(&known);
        let other = self.observer.states.entry(age).or_insert_with(|| state.clone());
        if *other != state {
            let other = other.clone();
            self.violate(|| format!("two states of epoch {} version {}: {other:?}, {state:?}", age.0, age.1));
        }
        if let Some(daemon) = self.daemon_mut(node) {
            daemon.checked = Some(age);
        }
        if !known.is_subset(&self.net.configured) {
            self.admit(&known, &state);
        }
    }

    /// A node was admitted: its disk gets the state, and every node reads `corosync.conf` again.
    fn admit(&mut self, known: &BTreeSet<NodeId>, state: &sfha_core::ClusterState) {
        let new: Vec<NodeId> =
            known.difference(&self.net.configured).copied().filter(|id| !self.net.is_removed(*id)).collect();
        for id in new {
            self.net.configured.insert(id);
            let stays = self.settling;
            self.machines.entry(id).or_insert_with(|| Machine::new(id, state.clone()));
            let wait = if stays { 10 * MS } else { self.rng.millis(10, 3000) };
            self.after(wait, Scheduled::Boot(id));
        }
        let nodes: Vec<NodeId> = self.machines.keys().copied().collect();
        for node in nodes {
            self.push_quorum(node);
        }
    }

    /// At each renewal: the status of a node names a reason for each resource that it was given and has not started.
    pub(super) fn check_waits_are_explained(&mut self, node: NodeId) {
        let Some(core) = self.daemon(node).map(|daemon| &daemon.core) else { return };
        if !core.is_operational() || !core.is_holder() || self.is_all_served(core.state()) {
            return;
        }
        let (status, held) = (core.status(), core.held());
        let vips = status.vips.iter().filter(|it| it.target.as_ref() == Some(&status.node));
        let vips = vips.filter(|it| it.state == VipState::Acquiring);
        let vips = vips.map(|it| (&it.name, it.waits_for.is_some() || it.problem.is_some()));
        let services = status.services.iter().filter(|it| it.target.as_ref() == Some(&status.node));
        let services = services.filter(|it| it.state == ServiceState::Starting);
        let services = services.map(|it| (&it.name, it.waits_for.is_some() || it.problem.is_some()));
        if let Some((name, _)) =
            vips.chain(services).find(|(name, has_reason)| !has_reason && !held.contains(*name))
        {
            self.violate(|| format!("node {node} does not start {name}, and its status names no reason"));
        }
    }

    fn is_all_served(&self, state: &sfha_core::ClusterState) -> bool {
        let machines = || self.machines.values();
        state.vips.values().all(|vip| machines().any(|it| it.answers(vip.address.addr(), self.now).is_some()))
            && state.services.values().all(|service| machines().any(|it| it.units.contains(&service.unit)))
    }

    /// A node is about to take a resource.
    pub(super) fn check_acquire(&mut self, node: NodeId, name: &str) {
        let Some(daemon) = self.daemon(node) else { return };
        let core = &daemon.core;
        let standby = core.state().nodes.get(&node).is_none_or(|node| node.standby);
        if !core.is_quorate() || (standby && !core.state().maintenance) || daemon.stopping {
            let quorate = core.is_quorate();
            self.violate(|| format!("node {node} takes {name}: quorate {quorate}, standby {standby}"));
        }
    }

    /// A node has left in order: it must have nothing.
    pub(super) fn check_left(&mut self, node: NodeId) {
        let now = self.now;
        let Some(machine) = self.machines.get(&node) else { return };
        let held: Vec<IpAddr> =
            machine.addresses.iter().filter(|(_, a)| a.expiry > now).map(|(ip, _)| *ip).collect();
        let units = machine.units.clone();
        if !held.is_empty() || !units.is_empty() {
            self.violate(|| format!("node {node} left and keeps {held:?}, {units:?}"));
        }
    }

    /// Faults end, and everything is repaired.
    pub(super) fn settle(&mut self) {
        self.log(|| "-- faults are over".to_owned());
        self.settling = true;
        let probation =
            if self.machines.values().any(|machine| machine.stays_out) { LONGEST_PROBATION } else { 0 };
        self.observer.end = self.now + probation + SETTLE_TIME + super::lasting::slowness(self.net.timing());
        self.net.heal();
        self.heal_device();
        let nodes: Vec<NodeId> = self.machines.keys().copied().collect();
        for node in nodes {
            self.resume(node);
            self.boot(node);
            self.corosync_start(node);
            if self.daemon(node).is_none() {
                self.start_again(node, 100, 300);
            }
        }
        self.replan();
        self.after(3000 * MS, Scheduled::EndMaintenance);
    }

    /// Operators end maintenance and standby: every VIP must become active.
    pub(super) fn end_maintenance_and_standby(&mut self) {
        let busy = self.machines.values().find_map(|machine| {
            let core = &machine.daemon.as_ref()?.core;
            if !core.is_established() {
                return None;
            }
            let standby = core.state().nodes.iter().find(|(_, node)| node.standby).map(|(id, _)| *id);
            if core.state().maintenance {
                Some((machine.id, Command::SetMaintenance { on: false, until: None }))
            } else if let Some(name) = core.state().maintained.first().cloned() {
                Some((machine.id, Command::SetMaintained { name, on: false }))
            } else if let Some(name) = core.state().stopped.first().cloned() {
                Some((machine.id, Command::SetStopped { name, stopped: false }))
            } else {
                standby.map(|node| (machine.id, Command::SetStandby { node, standby: false }))
            }
        });
        let wait = if busy.is_some() { 500 * MS } else { 3000 * MS };
        if let Some((node, command)) = busy {
            self.command(Some(node), command);
        }
        self.upgrade_old_nodes();
        self.heal_checks();
        self.rescue_database();
        if self.now + QUIET_TIME + 15_000 * MS < self.observer.end {
            self.after(wait, Scheduled::EndMaintenance);
        }
    }

    /// The end of a run: everything is healed, agreed and active.
    pub(super) fn check_end(&mut self) -> Result<(), String> {
        if let Some(number) = self.observer.overdue(self.now) {
            return Err(format!("request {number} was never answered"));
        }
        if self.now - self.last_change < QUIET_TIME {
            return Err("resources still move at the end".to_owned());
        }
        let mut statuses: BTreeMap<NodeId, ClusterStatus> = BTreeMap::new();
        self.check_removed_at_the_end()?;
        for machine in self.machines.values().filter(|machine| self.is_a_member(machine.id)) {
            let node = machine.id;
            let daemon = machine.daemon.as_ref().ok_or(format!("node {node} has no daemon at the end"))?;
            if !daemon.core.is_established() {
                return Err(format!("node {node} is not established at the end: {:?}", daemon.core));
            }
            if machine.disk != *daemon.core.state() {
                return Err(format!("node {node}: the disk is behind at the end"));
            }
            let mut status = daemon.core.status();
            status.node = String::new();
            // Each node reports the others.
            status.fencing = Default::default();
            statuses.insert(node, status);
        }
        let Some(first) = statuses.values().next() else { return Ok(()) };
        if let Some((node, status)) = statuses.iter().find(|(_, status)| *status != first) {
            return Err(format!("node {node} reports another status: {status:#?}\n{first:#?}"));
        }
        for vip in &first.vips {
            let ip: IpAddr = vip.address.split('/').next().and_then(|ip| ip.parse().ok()).ok_or("address")?;
            let holders: Vec<NodeId> = self
                .machines
                .values()
                .filter(|machine| machine.answers(ip, self.now).is_some())
                .map(|machine| machine.id)
                .collect();
            let name =
                |id: &NodeId| self.machines.get(id)?.daemon.as_ref().map(|d| d.core.state().node_name(*id));
            if holders.len() != 1 || holders.first().and_then(name) != vip.holder {
                return Err(format!(
                    "at the end {} is on {holders:?}, and the status says {vip:?}",
                    vip.name
                ));
            }
            self.check_route(vip, ip, holders[0])?;
        }
        self.check_services_at_the_end(first)?;
        let extra = self.machines.values().find_map(|machine| {
            machine.addresses.iter().find(|(ip, address)| {
                address.expiry > self.now
                    && !first.vips.iter().any(|vip| vip.address.starts_with(&format!("{ip}/")))
            })
        });
        if let Some((ip, address)) = extra {
            return Err(format!("at the end {ip} of {} is still on an interface", address.name));
        }
        Ok(())
    }
}

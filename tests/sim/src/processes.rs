//! The daemon's processes: start, connection and end.

use std::sync::Arc;

use sfha_core::record::{FORMAT, Log, Start};
use sfha_core::timing::RENEWAL_INTERVAL;
use sfha_core::{Cluster, Event, Member, NodeId, Settings};

use super::corosync::Item;
use super::machine::Daemon;
use super::world::{MS, Scheduled, World, micros};

impl World {
    pub(super) fn daemon_start(&mut self, node: NodeId) {
        let record = self.story.is_some();
        let Some(machine) = self.machines.get_mut(&node) else { return };
        machine.starting = false;
        if !machine.powered || machine.daemon.is_some() || machine.frozen {
            return;
        }
        // What an earlier process left is removed first.
        machine.addresses.clear();
        if !machine.units.is_empty() {
            let wait = self.stop_leftovers(node);
            return self.start_again(node, wait / MS + 1, wait / MS + 50);
        }
        let Some(machine) = self.machines.get_mut(&node) else { return };
        if !machine.disk.nodes.contains_key(&node) {
            return self.retire(node);
        }
        machine.next_pid += 1;
        let pid = machine.next_pid;
        let settings = Settings { me: node, program: env!("CARGO_PKG_VERSION").to_owned() };
        let log = record.then(|| {
            let (settings, state) = (settings.clone(), machine.disk.clone());
            let start = Start { format: FORMAT, began: 0, settings, state };
            Log { start, turns: Vec::new(), cut: false }
        });
        machine.daemon = Some(Daemon::new(pid, self.now, Cluster::new(settings, machine.disk.clone()), log));
        let (leases, stops) = (machine.notes.last_leases.clone(), machine.notes.clean_stops.clone());
        if !leases.is_empty() {
            self.push(node, 0, 0, Event::LastLeases { leases });
        }
        if !stops.is_empty() {
            self.push(node, 0, 0, Event::CleanStops { stops });
        }
        if self.scenario.leased && self.version(node).has_leases() {
            let seed = self.rng.below(u64::MAX);
            self.push(node, 0, 0, Event::KeeperStarted { seed });
        }
        self.report_inactive_roles(node);
        if self.database.restored.contains(&node) {
            self.push(node, 0, 0, Event::Restored);
        }
        self.log(|| format!("node {node} starts its daemon, {pid}"));
        self.set_stays_out(node, false);
        let wait = self.rng.millis(5, 50);
        self.after(wait, Scheduled::Connect(node, pid));
        self.after(micros(RENEWAL_INTERVAL), Scheduled::Renew(node, pid));
    }

    pub(super) fn connect(&mut self, node: NodeId, pid: u32) {
        if !self.net.is_up(node) || self.process(node, pid).is_none_or(|daemon| daemon.connected) {
            return;
        }
        if self.stands_still(node) || !self.net.is_live(node) {
            self.after(100 * MS, Scheduled::Connect(node, pid));
            return;
        }
        let member = Member { node, pid };
        if let Some(daemon) = self.daemon_mut(node) {
            daemon.connected = true;
        }
        self.push(node, 0, 10, Event::Connected { member });
        if let Some(daemon) = self.daemon_mut(node) {
            daemon.newest[1] = daemon.newest[0] + 10;
        }
        self.send(member, Item::Join);
        self.push_first_device_vote(node);
        self.push_first_quorum(node);
    }

    pub(super) fn left(&mut self, member: Member) {
        if self.process(member.node, member.pid).is_none() {
            return;
        }
        self.log(|| format!("node {} has left", member.node));
        if let Some(machine) = self.machines.get_mut(&member.node) {
            // All remaining members saw it leave with nothing held.
            machine.had.clear();
        }
        self.over(member.node);
    }

    /// A daemon ended in order.
    pub(super) fn over(&mut self, node: NodeId) {
        self.check_left(node);
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.watchdog.fed = None;
        }
        let removed = self.daemon(node).is_some_and(|daemon| daemon.core.is_removed());
        self.end_process(node);
        if removed {
            self.retire(node);
        } else {
            self.start_again(node, 200, 4000);
        }
    }

    /// The process is gone; its addresses are still on the interfaces.
    pub(super) fn end_process(&mut self, node: NodeId) {
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let Some(daemon) = machine.daemon.take() else { return };
        // A write in progress may or may not complete when its process dies.
        if self.rng.chance(500)
            && let Some((_, state)) = daemon.writes.states.into_iter().next()
        {
            machine.disk = Arc::unwrap_or_clone(state);
        }
        self.observer.process_ended(node, daemon.pid);
        self.old_logs.extend(daemon.log.map(|log| (node, log)));
        self.draw_upgrade(node);
    }

    pub(super) fn start_again(&mut self, node: NodeId, low: u64, high: u64) {
        let wait = self.rng.millis(low, high);
        let Some(machine) = self.machines.get_mut(&node) else { return };
        if !machine.starting {
            machine.starting = true;
            self.after(wait, Scheduled::DaemonStart(node));
        }
    }

    pub(super) fn kill(&mut self, node: NodeId) {
        let Some(pid) = self.daemon(node).map(|daemon| daemon.pid) else { return };
        self.log(|| format!("-- node {node}'s daemon is killed"));
        let connected = self.daemon(node).is_some_and(|daemon| daemon.connected);
        self.end_process(node);
        if let Some(machine) = self.machines.get_mut(&node) {
            // Until `ExecStopPost=` has finished.
            machine.left_over = true;
        }
        if connected && self.net.is_up(node) {
            self.send(Member { node, pid }, Item::Dead);
        }
        let wait = self.rng.millis(20, 80);
        self.after(wait, Scheduled::ReleaseAfterDeath(node));
    }

    /// Leaving takes too long: the process ends without leaving the group.
    pub(super) fn leave_deadline(&mut self, node: NodeId, pid: u32) {
        if self.process(node, pid).is_some() {
            self.check_left(node);
            self.kill(node);
        }
    }

    pub(super) fn watchdog_kill(&mut self, node: NodeId, pid: u32) {
        if self.process(node, pid).is_some_and(|daemon| daemon.paused) {
            self.kill(node);
        }
    }

    /// `ExecStopPost=`, then systemd's `Restart=`.
    pub(super) fn release_after_death(&mut self, node: NodeId) {
        let fails = self.scenario.bad_release_after_death && !self.settling && self.rng.chance(300);
        let Some(machine) = self.machines.get_mut(&node) else { return };
        if !machine.powered || machine.daemon.is_some() {
            return;
        }
        if machine.frozen {
            self.after(100 * MS, Scheduled::ReleaseAfterDeath(node));
            return;
        }
        machine.left_over = fails;
        if !fails {
            machine.addresses.clear();
        }
        let units = self.stop_leftovers(node) / MS;
        let slow = self.rng.chance(300);
        self.start_again(node, units + 100, units + if slow { 6000 } else { 600 });
    }
}

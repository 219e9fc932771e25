//! Power and Corosync of a node: it is switched on and off, crashes, freezes and continues.

use std::collections::BTreeSet;

use sfha_core::timing::RENEWAL_INTERVAL;
use sfha_core::{Event, NodeId};

use super::machine::Hangs;
use super::world::{MS, Scheduled, World, micros};

impl World {
    pub(super) fn power_cut(&mut self, node: NodeId) {
        let Some(machine) = self.machines.get_mut(&node) else { return };
        if !machine.powered {
            return;
        }
        machine.powered = false;
        machine.frozen = false;
        machine.starting = false;
        machine.power_loss.held = std::mem::take(&mut machine.units);
        machine.power_loss.at = self.now;
        machine.guard.leases.clear();
        for (ip, address) in std::mem::take(&mut machine.addresses) {
            if address.expiry > self.now {
                machine.power_loss.held.insert(ip.to_string());
            }
        }
        machine.foreign.clear();
        machine.watchdog.fed = None;
        self.power_offs.remove(&node);
        self.log(|| format!("-- node {node} loses power"));
        self.crash_copy(node);
        self.end_process(node);
        self.device_stop(node, false);
        self.net.stop(node);
        self.replan();
    }

    pub(super) fn boot(&mut self, node: NodeId) {
        let Some(machine) = self.machines.get_mut(&node) else { return };
        if machine.powered {
            return;
        }
        machine.powered = true;
        machine.thawed = None;
        machine.stays_out = false;
        machine.had.clear();
        machine.hangs = Hangs::default();
        self.log(|| format!("-- node {node} boots"));
        let wait = self.rng.millis(10, 300);
        self.after(wait, Scheduled::CorosyncStart(node));
        self.start_again(node, 10, 1500);
    }

    /// A daemon has asked for its Corosync to be killed, or to be started again.
    pub(super) fn set_stays_out(&mut self, node: NodeId, stays_out: bool) {
        let Some(machine) = self.machines.get_mut(&node) else { return };
        if std::mem::replace(&mut machine.stays_out, stays_out) != stays_out {
            self.observer.rings_left += u64::from(stays_out);
            let wait = self.rng.millis(5, if stays_out { 100 } else { 600 });
            self.after(
                wait,
                if stays_out { Scheduled::CorosyncStop(node) } else { Scheduled::CorosyncStart(node) },
            );
        }
    }

    pub(super) fn leave_ring(&mut self, node: NodeId) {
        if self.machines.get(&node).is_some_and(|machine| machine.stays_out) {
            self.corosync_crash(node);
        }
    }

    pub(super) fn corosync_crash(&mut self, node: NodeId) {
        if !self.net.is_up(node) {
            return;
        }
        self.log(|| format!("-- node {node}'s Corosync crashes"));
        self.device_stop(node, true);
        self.net.stop(node);
        self.observer.without_quorum.insert(node, self.now);
        let now = self.now;
        if let Some(daemon) = self.daemon_mut(node).filter(|daemon| daemon.deaf_until > now) {
            // What Corosync had not delivered is lost.
            let until = std::mem::take(&mut daemon.deaf_until);
            let of_group = |event: &Event| {
                matches!(event, Event::Delivered { .. } | Event::Membership { .. } | Event::Ring { .. })
            };
            daemon.inbox.retain(|(at, _), event| *at < until.min(now) || !of_group(event));
            daemon.newest[0] = now;
        }
        if let Some(daemon) = self.daemon_mut(node)
            && daemon.connected
        {
            daemon.connected = false;
            daemon.newest[0] = daemon.newest[0].max(daemon.newest[1]) + 1;
            let lag = self.rng.range(50, 20 * MS);
            self.push(node, 0, lag, Event::Disconnected);
        }
        self.replan();
    }

    pub(super) fn corosync_start(&mut self, node: NodeId) {
        let ready = self
            .machines
            .get(&node)
            .is_some_and(|machine| machine.powered && !machine.frozen && !machine.stays_out);
        if self.net.is_up(node) || !ready {
            return;
        }
        self.net.start(node);
        self.device_start(node);
        if self.rng.chance(500) {
            let wait = self.rng.millis(1, 15);
            self.after(wait, Scheduled::FormAlone(node));
        }
        self.replan();
        if let Some(pid) = self.daemon(node).map(|daemon| daemon.pid) {
            let wait = self.rng.millis(100, 1000);
            self.after(wait, Scheduled::Connect(node, pid));
        }
    }

    /// A node's daemon is about to stand still, unless it does already.
    pub(super) fn note_stall(&mut self, node: NodeId) {
        let now = self.now;
        if let Some(daemon) = self.daemon_mut(node) {
            daemon.stalled.get_or_insert(now);
        }
    }

    pub(super) fn resume(&mut self, node: NodeId) {
        let now = self.now;
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let was_frozen = std::mem::take(&mut machine.frozen);
        let was_paused = machine.daemon.as_mut().is_some_and(|daemon| std::mem::take(&mut daemon.paused));
        if !was_frozen && !was_paused {
            return;
        }
        machine.thawed = Some(now);
        let stalled = machine.daemon.as_mut().and_then(|daemon| daemon.stalled.take());
        // At worst, the standstill began just after a renewal.
        let unnoticed = micros(RENEWAL_INTERVAL + self.net.timing().standstill());
        if stalled.is_some_and(|since| now - since > unnoticed) {
            self.push(node, 3, 10, Event::StoodStill);
        }
        self.log(|| format!("-- node {node} continues"));
        if was_frozen {
            self.guard_continues(node);
            self.net.freeze(node, false);
            if !self.net.is_up(node) {
                let wait = self.rng.millis(1, 100);
                self.after(wait, Scheduled::CorosyncStart(node));
            } else if self
                .net
                .ring(node)
                .is_some_and(|(_, members)| members.iter().any(|other| !self.net.share_ring(node, *other)))
                && self.rng.chance(500)
            {
                let wait = self.rng.millis(5, 150);
                self.after(wait, Scheduled::FormAlone(node));
            }
            self.replan();
        }
        let Some(daemon) = self.daemon_mut(node) else {
            self.start_again(node, 10, 300);
            return;
        };
        let pid = daemon.pid;
        let deadline = daemon.tick;
        self.ask(node);
        self.after(0, Scheduled::Wake(node, pid));
        let ready: BTreeSet<u64> = self
            .daemon(node)
            .map(|daemon| daemon.inbox.keys().map(|(at, _)| *at).filter(|at| *at > now).collect())
            .unwrap_or_default();
        for at in ready {
            self.after(at - now, Scheduled::Wake(node, pid));
        }
        if let Some(at) = deadline {
            let wait = at.saturating_sub(now) + self.rng.range(0, 2000);
            self.after(wait, Scheduled::Tick(node, pid, at));
        }
    }
}

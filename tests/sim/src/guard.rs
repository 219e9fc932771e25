//! The guard of each node: it ends a unit some time after the last renewal of its lease.
//!
//! Leases and guard outlive the daemon. The daemon writes a lease before it starts a unit, and renews it with its VIPs.
//! After its death, `ExecStopPost=` renews leases while it stops the units, as long as Corosync reports quorum.

use sfha_core::config::resources::Service;
use sfha_core::event::UnitState;
use sfha_core::timing::{MAX_RENEWAL_DELAY, RENEWAL_INTERVAL, measured};
use sfha_core::{Event, NodeId};

use super::machine::{Machine, STOPS};
use super::world::{MS, Scheduled, World, micros};

/// Until the guard has acted on a node that continues after a freeze.
const GUARD_TIME: u64 = 12 * MS;

/// With a guard, stop timeouts are this much longer, so that they outlast the leases.
pub(super) const SLOWER_STOP_MS: u64 = 3000;

/// The lease of a unit.
#[derive(Debug, Clone, Copy)]
pub struct Lease {
    pub(super) end: u64,
    length: u64,
    /// Its node has had quorum since it began.
    is_renewed: bool,
}

impl Machine {
    /// The unit runs, or will run before the guard ends it.
    pub(super) fn runs_unit(&self, unit: &str, now: u64) -> bool {
        let stands = self.frozen || self.thawed.is_some_and(|at| now < at + GUARD_TIME);
        let is_over = self.guard.leases.get(unit).is_some_and(|lease| lease.end <= now);
        self.powered && self.units.contains(unit) && !(stands && is_over)
    }
}

impl World {
    /// Longer than any unit takes to stop.
    pub(super) fn longest_stop(&self) -> u64 {
        STOPS + if self.scenario.guarded { SLOWER_STOP_MS * MS } else { 0 }
    }

    /// Many services stop only when they are killed, later than the end of their lease.
    pub(super) fn time_to_stop(&mut self, wait: u64) -> u64 {
        if self.scenario.guarded && self.rng.chance(600) {
            wait.max(self.rng.millis(1400, 5000))
        } else {
            wait
        }
    }

    /// A unit is about to start. No guard covers the second one.
    pub(super) fn begin_lease(&mut self, node: NodeId, service: &Service) {
        let (now, length) = (self.now, service.cut_off_timeout_ms * MS);
        let Some(machine) = self.machines.get_mut(&node).filter(|_| self.scenario.guarded) else { return };
        if service.unit == "u1.service" {
            return;
        }
        let lease = Lease { end: now + length, length, is_renewed: true };
        machine.guard.leases.insert(service.unit.clone(), lease);
        self.after(length, Scheduled::LeaseOver(node, service.unit.clone()));
    }

    /// The daemon reports whether the guard covers a service.
    pub(super) fn report_guard(&mut self, node: NodeId, name: &str, unit: &str) {
        if self.scenario.guarded {
            let lease = self.machines.get(&node).and_then(|machine| machine.guard.leases.get(unit));
            let lease_ms = lease.map(|lease| lease.length / MS);
            let lag = self.rng.range(100, 50 * MS);
            self.push(node, 2, lag, Event::Guarded { name: name.to_owned(), lease_ms });
        }
    }

    /// A disk that is full or hangs keeps what it has.
    pub(super) fn remember(&mut self, node: NodeId, write: impl FnOnce(&mut Machine)) {
        let now = self.now;
        let writes = |machine: &&mut Machine| now >= machine.disk_full.max(machine.hangs.disk);
        if let Some(machine) = self.machines.get_mut(&node).filter(writes) {
            write(machine);
        }
    }

    pub(super) fn end_leases(&mut self, node: NodeId) {
        if let Some(machine) = self.machines.get_mut(&node) {
            for lease in machine.guard.leases.values_mut() {
                (lease.end, lease.is_renewed) = (lease.end.min(self.now + lease.length), false);
            }
        }
    }

    /// After the ring check, when no renewal is due and none can be late.
    pub(super) fn renew_leases_at_once(&mut self, node: NodeId) {
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.guard.renewed = self.now;
        }
        self.renew_leases(node);
    }

    pub(super) fn renew_leases(&mut self, node: NodeId) {
        let now = self.now;
        let due = micros(RENEWAL_INTERVAL + MAX_RENEWAL_DELAY);
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let is_late = now > machine.guard.renewed + due
            && !machine.daemon.as_ref().is_some_and(|it| it.core.has_lease());
        machine.guard.renewed = now;
        let grace = machine.daemon.as_ref().map_or(0, |daemon| micros(daemon.grace(now)));
        let mut renewed = Vec::new();
        for (unit, lease) in &mut machine.guard.leases {
            let is_valid = lease.end > now && !is_late;
            if is_valid && lease.is_renewed {
                lease.end = now + lease.length + grace;
                renewed.push(unit.clone());
            }
        }
        // Others may have taken over what ran on a node that stood still.
        if machine.thawed.is_some_and(|at| now - at < 3000 * MS) {
            for unit in renewed {
                self.check_runs_once(node, &unit, "renews the lease of");
            }
        }
    }

    /// `ExecStopPost=` renews the leases of the units that it stops.
    pub(super) fn renew_for_dead_daemon(&mut self, node: NodeId) {
        let quorate = self.net.is_up(node) && self.net.votes(node).0;
        let Some(machine) = self.machines.get(&node) else { return };
        if !machine.powered || machine.daemon.is_some() || machine.guard.leases.is_empty() {
            return;
        }
        if machine.frozen {
            return self.after(10 * MS, Scheduled::RenewForDead(node));
        }
        if !quorate {
            return self.end_leases(node);
        }
        self.renew_leases(node);
        self.after(micros(RENEWAL_INTERVAL), Scheduled::RenewForDead(node));
    }

    /// All processes continue after a freeze, the guard first.
    pub(super) fn guard_continues(&mut self, node: NodeId) {
        let units =
            self.machines.get(&node).map(|machine| machine.guard.leases.keys().cloned().collect::<Vec<_>>());
        for unit in units.unwrap_or_default() {
            self.after(0, Scheduled::LeaseOver(node, unit));
        }
    }

    /// systemd starts it again at once.
    pub(super) fn kill_guard(&mut self, node: NodeId) {
        let back = self.now + self.rng.millis(1, 20);
        self.log(|| format!("-- node {node}'s guard is killed"));
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.guard.back = back;
        }
    }

    /// The lease of a unit ends, unless it was renewed.
    pub(super) fn lease_over(&mut self, node: NodeId, unit: String) {
        let now = self.now;
        let Some(machine) = self.machines.get(&node).filter(|machine| machine.powered) else { return };
        let Some(lease) = machine.guard.leases.get(&unit).copied() else { return };
        let next = lease.end.max(machine.guard.back);
        if machine.frozen {
            return;
        }
        if next > now {
            // Its end may be brought forward.
            return self.after((next - now).min(lease.length), Scheduled::LeaseOver(node, unit));
        }
        // Large processes take longer to end, but none that has just stood still runs on meanwhile.
        let is_large = machine.thawed.is_none() && self.rng.chance(50);
        let wait = if is_large {
            self.rng.range(10 * MS, micros(measured::KILL))
        } else {
            self.rng.range(100, 10 * MS)
        };
        self.after(wait, Scheduled::EndedByGuard(node, unit));
    }

    pub(super) fn ended_by_guard(&mut self, node: NodeId, unit: &str) {
        let now = self.now;
        let Some(machine) = self.machines.get_mut(&node).filter(|machine| !machine.frozen) else { return };
        if machine.guard.leases.get(unit).is_none_or(|lease| lease.end > now) {
            return;
        }
        machine.guard.leases.remove(unit);
        machine.stuck.remove(unit);
        if machine.units.remove(unit) {
            machine.died.insert(unit.to_owned(), now);
            self.services_of(node, unit)
                .into_iter()
                .for_each(|name| self.report_unit(node, Event::LeaseOver { name }));
            self.observer.guarded += 1;
            self.log(|| format!("node {node}'s guard ends {unit}"));
            self.unit_changed(node, unit, UnitState::Failed);
        }
        for name in self.services_of(node, unit) {
            self.report_guard(node, &name, unit);
        }
    }

    fn services_of(&self, node: NodeId, unit: &str) -> Vec<String> {
        let services = self.daemon(node).into_iter().flat_map(|daemon| &daemon.core.state().services);
        services.filter(|(_, service)| service.unit == unit).map(|(name, _)| name.clone()).collect()
    }

    /// A unit starts on a node: how long ago its last holder lost power.
    pub(super) fn measure_takeover(&mut self, unit: &str) {
        let lost = self
            .machines
            .values()
            .filter(|machine| !machine.powered && machine.power_loss.held.contains(unit));
        let waited = lost.map(|machine| self.now - machine.power_loss.at).min();
        let quickest = self.observer.quickest_takeover.into_iter().chain(waited).min();
        self.observer.quickest_takeover = quickest;
    }
}

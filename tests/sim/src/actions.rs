//! Carries out the actions of a core: messages, the disk, and addresses with a lifetime.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use sfha_core::config::resources::Vip;
use sfha_core::probing::notice::Handover;
use sfha_core::probing::silence::Lost;
use sfha_core::probing::survey::{Datagram, Report};
use sfha_core::timing::{ADDRESS_LAPSE, RENEWAL_INTERVAL};
use sfha_core::{Action, ActionId, ClusterState, Event, Member, NodeId};

use super::copies::DriverCall;
use super::corosync::Item;
use super::machine::Address;
use super::provider::Request;
use super::world::{MS, Scheduled, World, micros};

/// An action that takes time.
#[derive(Debug)]
pub(super) enum Work {
    Acquire {
        name: String,
        vip: Vip,
        fails: bool,
        /// Until when it waits for neighbours that answer for the address.
        asks_until: u64,
    },
    Release {
        name: String,
        vip: Vip,
        fails: bool,
    },
    Persist {
        state: Arc<ClusterState>,
        fails: bool,
    },
    Reload {
        fails: bool,
    },
    Start {
        name: String,
        unit: String,
        fails: bool,
    },
    Stop {
        name: String,
        unit: String,
        fails: bool,
    },
    /// An order that a later one replaced.
    Superseded,
}

impl Work {
    fn resource(&self) -> Option<&str> {
        match self {
            Self::Acquire { name, .. } | Self::Release { name, .. } => Some(name),
            Self::Persist { .. } | Self::Reload { .. } => None,
            Self::Start { .. } | Self::Stop { .. } | Self::Superseded => None,
        }
    }
}

impl World {
    pub(super) fn act(&mut self, node: NodeId, action: Action) {
        let action = self.version(node).carry_out(action);
        self.log(|| {
            let text: String = format!("{action:?}").chars().take(300).collect();
            format!("node {node} -> {text}")
        });
        let Some(pid) = self.daemon(node).map(|daemon| daemon.pid) else { return };
        match action {
            Action::Multicast(message) => {
                if self.daemon(node).is_some_and(|daemon| daemon.connected) && self.net.is_up(node) {
                    self.send(Member { node, pid }, Item::Say(Box::new(message)));
                }
            }
            Action::Persist { id, state } => self.persist(node, pid, id, state),
            Action::Expect { name, lost, .. } => {
                let now = self.now;
                if let (Some(_), Some(daemon)) = (lost, self.daemon_mut(node)) {
                    daemon.expected.insert(name, now);
                }
            }
            // The probe finds only another cluster. Within one, it would hide the errors of other rules.
            Action::Acquire { id, name, vip, probe: true, .. }
                if self.net.single == Some(node) && self.a_neighbour_answers(node, vip.address.addr()) =>
            {
                self.push(node, 2, MS, Event::Conflict { name, by: Some("02:00:00:00:00:02".to_owned()) });
                let outcome = Err("duplicate-address".into());
                self.push(node, 2, MS, Event::ActionFinished { id, outcome });
            }
            Action::Acquire { id, name, vip, lost, .. } => self.acquire(node, pid, id, name, vip, lost),
            Action::Release { id, name, vip } => self.release(node, pid, id, name, vip),
            Action::StartService { id, name, service } => self.start_unit(node, pid, id, name, service),
            Action::RestartService { id, name, service } => self.start_unit(node, pid, id, name, service),
            Action::StopService { id, name, service } => self.stop_unit(node, pid, id, name, service),
            Action::Promote { id, name, service, context } => {
                self.start_unit(node, pid, id, name, service);
                self.promote(node, &context);
            }
            Action::Copy { id, step, context, .. } => {
                self.begin_step(DriverCall { node, pid, id, step, context })
            }
            Action::CallCarrier { id, name, target, call } => {
                self.call_provider(Request { node, pid, id, name, address: target.address, call });
            }
            // A request that was sent cannot be called back.
            Action::CancelCarrier { .. } | Action::Announce { .. } => {}
            Action::Notify { mut nodes, notice } => {
                nodes.retain(|to| self.net.unnotified != Some(*to));
                for to in nodes {
                    self.send_datagram(node, to, Event::Notice { notice: notice.clone() });
                }
            }
            Action::ProbeService { id, service, .. } => self.probe(node, id, &service.unit),
            Action::ConfirmStopped { .. } => {}
            Action::EndLeases => self.end_leases(node),
            Action::EndRestore => drop(self.database.restored.remove(&node)),
            Action::StoreLeases { leases } => {
                self.remember(node, |machine| machine.notes.last_leases = leases)
            }
            Action::StoreCleanStops { stops } => {
                self.remember(node, |machine| machine.notes.clean_stops = stops)
            }
            Action::StartStandbyUnit { id, .. } => self.set_standby_unit(node, id, true),
            Action::StopStandbyUnit { id, .. } => self.set_standby_unit(node, id, false),
            Action::ReportPresence { nodes, presence } => {
                for to in nodes {
                    self.send_datagram(node, to, Event::Present { presence });
                }
            }
            Action::HandOver { to, handover } => self.hand_over(node, to, &handover),
            Action::ReloadCorosync { id } => {
                let (wait, fails) = (self.rng.millis(1, 50), self.rng.chance(200));
                self.after(wait, Scheduled::Done(node, pid, id, Work::Reload { fails }));
            }
            Action::Answer { request, result } => {
                match self.observer.answered(request, node, pid, self.now, &result) {
                    Ok(prepared) => {
                        prepared.iter().for_each(|(key, version)| self.check_prepared(key, *version))
                    }
                    Err(why) => self.violate(|| why),
                }
            }
            Action::Fence { id, node: target, call, .. } => self.call_driver(node, pid, id, target, call),
            Action::Record(_) => {}
            Action::SetLeaseTerms(terms) => self.set_terms(node, terms),
            Action::Close(closing) => self.close(node, &closing),
            Action::Survey { .. } if self.net.drops_surveys => {}
            Action::Survey { report, nodes, unconfirmed } => self.survey(node, &report, &nodes, &unconfirmed),
            Action::LeaveRing => self.set_stays_out(node, true),
            Action::ReturnToRing => self.set_stays_out(node, false),
            Action::Leave => {
                if self.daemon(node).is_some_and(|daemon| daemon.connected) && self.net.is_up(node) {
                    self.send(Member { node, pid }, Item::Leave);
                    self.after(1000 * MS, Scheduled::LeaveDeadline(node, pid));
                } else {
                    self.over(node);
                }
            }
        }
    }

    fn survey(
        &mut self,
        node: NodeId,
        report: &Report,
        nodes: &BTreeSet<NodeId>,
        unconfirmed: &BTreeSet<NodeId>,
    ) {
        for to in nodes {
            let is_full = self.net.narrow.is_none_or(|narrow| narrow != node && narrow != *to);
            if is_full || unconfirmed.contains(to) {
                let datagram = Box::new(Datagram { report: report.clone(), instance: 0, is_full });
                self.send_datagram(node, *to, Event::Surveyed { datagram });
            }
        }
    }

    /// Datagrams mostly arrive at once; some are late, lost or repeated.
    fn hand_over(&mut self, node: NodeId, to: NodeId, handover: &Handover) {
        let times = if self.rng.chance(100) { self.rng.below(3) } else { 1 };
        for _ in 0..times {
            let late = self.rng.chance(100);
            let lag = if late { self.rng.millis(1, 3000) } else { self.rng.range(50, 1000) };
            if self.net.reach(node, to) {
                self.after(lag, Scheduled::HandedOver(to, handover.clone()));
            }
        }
    }

    fn persist(&mut self, node: NodeId, pid: u32, id: ActionId, state: Arc<ClusterState>) {
        let bad = self.scenario.bad_disks && !self.settling;
        let takes =
            if bad && self.rng.chance(100) { self.rng.millis(20, 800) } else { self.rng.range(200, 15 * MS) };
        let now = self.now;
        let full = self.machines.get(&node).is_some_and(|machine| machine.disk_full > now) && !self.settling;
        let fails = full || (bad && self.rng.chance(60));
        let hangs = self.machines.get(&node).map_or(0, |machine| machine.hangs.disk);
        let Some(daemon) = self.daemon_mut(node) else { return };
        let done = daemon.writes.end.max(now).max(hangs) + takes;
        daemon.writes.end = done;
        daemon.writes.order.push_back(id);
        if !fails {
            daemon.writes.states.push_back((id, state.clone()));
        }
        self.after(done - now, Scheduled::Done(node, pid, id, Work::Persist { state, fails }));
    }

    /// How long an action on an interface takes, and whether it fails.
    fn interface(&mut self) -> (u64, bool) {
        let bad = self.scenario.bad_interfaces && !self.settling;
        let takes =
            if bad && self.rng.chance(200) { self.rng.millis(20, 300) } else { self.rng.range(300, 8 * MS) };
        (takes, bad && self.rng.chance(100))
    }

    /// When all actions requested for a resource so far are done, and one more.
    fn in_turn(&mut self, node: NodeId, id: ActionId, name: &str, takes: u64) -> u64 {
        let now = self.now;
        let hangs = self.machines.get(&node).map_or(0, |machine| machine.hangs.interfaces);
        let Some(daemon) = self.daemon_mut(node) else { return now };
        daemon.under_way.entry(name.to_owned()).or_default().insert(id);
        let busy = daemon.busy.entry(name.to_owned()).or_default();
        *busy = (*busy).max(now).max(hangs) + takes;
        *busy - now
    }

    fn acquire(&mut self, node: NodeId, pid: u32, id: ActionId, name: String, vip: Vip, lost: Option<Lost>) {
        self.check_acquire(node, &name);
        self.check_harmless(node, &vip.address.addr().to_string());
        self.last_change = self.now;
        let (takes, fails) = self.interface();
        let now = self.now;
        let (mut asks, mut asks_until) = (0, now);
        if let (Some(lost), Some(daemon)) = (lost, self.daemon_mut(node)) {
            let silent = daemon.expected.remove(&name).unwrap_or(now);
            asks = daemon.when(lost.free_at(Some(daemon.clock(silent)))).saturating_sub(now);
            asks_until = daemon.when(lost.answers_until());
        }
        let wait = self.in_turn(node, id, &name, asks + takes);
        let heard = now + wait - takes;
        if let Some(daemon) = self.daemon_mut(node) {
            daemon.wanted.insert(name.clone(), vip.clone());
            if lost.is_some() {
                daemon.asking.insert(name.clone(), (id, heard));
            }
        }
        self.after(wait, Scheduled::Done(node, pid, id, Work::Acquire { name, vip, fails, asks_until }));
    }

    /// Another node on this side of the split has that address.
    fn a_neighbour_answers(&self, node: NodeId, ip: IpAddr) -> bool {
        let others =
            self.machines.iter().filter(|(other, _)| **other != node && self.net.reach(node, **other));
        others.into_iter().any(|(_, machine)| machine.answers(ip, self.now).is_some())
    }

    /// An address that is released before the neighbours have been asked long enough is not taken at all.
    fn cancel_query(&mut self, node: NodeId, pid: u32, name: &str) {
        let now = self.now;
        let Some(daemon) = self.daemon_mut(node) else { return };
        let Some((id, _)) = daemon.asking.remove(name).filter(|(_, heard)| now < *heard) else { return };
        daemon.under_way.entry(name.to_owned()).or_default().remove(&id);
        daemon.busy.remove(name);
        self.after(100, Scheduled::Done(node, pid, id, Work::Superseded));
    }

    fn release(&mut self, node: NodeId, pid: u32, id: ActionId, name: String, vip: Vip) {
        self.last_change = self.now;
        self.cancel_query(node, pid, &name);
        let (takes, fails) = self.interface();
        let wait = self.in_turn(node, id, &name, takes);
        if let Some(daemon) = self.daemon_mut(node) {
            // Not renewed from this turn on.
            daemon.wanted.remove(&name);
            if fails || wait > 20 * MS {
                daemon.bad_release.insert(name.clone(), id);
            }
        }
        self.after(wait, Scheduled::Done(node, pid, id, Work::Release { name, vip, fails }));
    }

    pub(super) fn done(&mut self, node: NodeId, pid: u32, id: ActionId, work: Work) {
        if self.process(node, pid).is_none() {
            return;
        }
        if self.stands_still(node) {
            // It is tried again when the process continues.
            let wait = self.rng.millis(5, 15);
            self.after(wait, Scheduled::Done(node, pid, id, work));
            return;
        }
        if let Work::Acquire { vip, asks_until, .. } = &work
            && self.now < *asks_until
            && self.a_neighbour_answers(node, vip.address.addr())
        {
            let again = self.now + 10 * MS;
            let asking = self.daemon_mut(node).and_then(|daemon| daemon.asking.get_mut(work.resource()?));
            if let Some((_, heard)) = asking.filter(|(of, _)| *of == id) {
                *heard = again;
            } else if let (Some(daemon), Some(name)) = (self.daemon_mut(node), work.resource())
                && daemon.under_way.get_mut(name).is_some_and(|actions| actions.remove(&id))
            {
                // It was released after a standstill, which ends the query.
                return self.after(100, Scheduled::Done(node, pid, id, Work::Superseded));
            }
            return self.after(10 * MS, Scheduled::Done(node, pid, id, work));
        }
        if let (Work::Persist { .. }, Some(daemon)) = (&work, self.daemon_mut(node)) {
            if daemon.writes.order.front() != Some(&id) {
                // A process that was frozen finishes an earlier action late.
                return self.after(MS, Scheduled::Done(node, pid, id, work));
            }
            daemon.writes.order.pop_front();
        }
        if let Some(name) = work.resource().map(str::to_owned)
            && let Some(daemon) = self.daemon_mut(node)
        {
            let under_way = daemon.under_way.entry(name).or_default();
            if !under_way.contains(&id) {
                return;
            }
            if under_way.first() != Some(&id) {
                // A process that was frozen finishes an earlier action late.
                return self.after(MS, Scheduled::Done(node, pid, id, work));
            }
            under_way.remove(&id);
        }
        let name = match &work {
            Work::Start { name, .. } | Work::Stop { name, .. } => Some(name.clone()),
            _ => None,
        };
        if let Some(name) = name {
            match self.finish_order(node, id, &name) {
                None => return,
                Some(false) => return self.after(5 * MS, Scheduled::Done(node, pid, id, work)),
                Some(true) => {}
            }
        }
        if let Some(failed) = self.finish(node, id, work) {
            let outcome = if failed { Err("failed".into()) } else { Ok(()) };
            self.feed(node, Event::ActionFinished { id, outcome });
        }
    }

    /// Carries out what an action leads to. Returns whether it failed, or `None` if its node is gone.
    fn finish(&mut self, node: NodeId, id: ActionId, work: Work) -> Option<bool> {
        let failed;
        match work {
            Work::Persist { state, fails } => {
                failed = fails;
                if !fails && let Some(machine) = self.machines.get_mut(&node) {
                    machine.disk = Arc::unwrap_or_clone(state);
                    if let Some(daemon) = &mut machine.daemon {
                        daemon.writes.states.retain(|(other, _)| *other != id);
                    }
                }
            }
            Work::Reload { fails } => {
                failed = fails;
                if !fails {
                    self.reload(node);
                }
            }
            // A failed start may leave the unit running.
            Work::Start { name, unit, fails } => {
                let machine = self.machines.get_mut(&node)?;
                failed = fails || !machine.units.contains(&unit);
                if !failed {
                    machine.unserved.remove(&unit);
                    self.report_guard(node, &name, &unit);
                }
            }
            Work::Stop { name, unit, fails } => {
                failed = fails;
                if !fails {
                    self.unit_stopped(node, &name, &unit);
                    self.report_guard(node, &name, &unit);
                }
            }
            Work::Superseded => failed = true,
            Work::Acquire { name, vip, fails, .. } => {
                failed = fails;
                // A failed action may have added the address.
                if !fails || self.rng.chance(300) {
                    let address = Address::new(name, self.now, &mut self.rng);
                    self.put(node, vip.address.addr(), address);
                }
            }
            Work::Release { name, vip, fails } => {
                failed = fails;
                if !fails && let Some(machine) = self.machines.get_mut(&node) {
                    machine.addresses.remove(&vip.address.addr());
                    // An earlier action says nothing about an address added after it.
                    if let Some(daemon) = &mut machine.daemon
                        && daemon.bad_release.get(&name) == Some(&id)
                    {
                        daemon.bad_release.remove(&name);
                    }
                }
            }
        }
        Some(failed)
    }

    fn put(&mut self, node: NodeId, ip: IpAddr, address: Address) {
        self.log(|| format!("node {node} has {ip} ({})", address.name));
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.addresses.insert(ip, address);
        }
        self.check_holders(node, ip);
    }

    pub(super) fn renew(&mut self, node: NodeId, pid: u32) {
        if self.process(node, pid).is_none() {
            return;
        }
        let renewal = micros(RENEWAL_INTERVAL);
        if self.stands_still(node) {
            self.after(10 * MS, Scheduled::Renew(node, pid));
            return;
        }
        self.attend_keeper(node);
        if self.daemon(node).is_some_and(|daemon| daemon.tick.is_some_and(|due| due <= self.now)) {
            self.feed(node, Event::Tick);
        }
        if self.daemon(node).is_some_and(|daemon| daemon.core.is_heartbeat_due(daemon.clock(self.now))) {
            self.feed(node, Event::Heartbeat);
        }
        self.feed_watchdog(node);
        self.check_waits_are_explained(node);
        if self.daemon(node).is_some_and(|daemon| daemon.core.may_renew()) {
            self.renew_leases(node);
        }
        let now = self.now;
        let Some(machine) = self.machines.get_mut(&node) else { return };
        if machine.hangs.interfaces > now {
            return self.after(renewal, Scheduled::Renew(node, pid));
        }
        let Some(daemon) = &mut machine.daemon else { return };
        let mut renewed = Vec::new();
        let mut vanished = Vec::new();
        for (name, vip) in &daemon.wanted {
            if daemon.busy.get(name).is_some_and(|until| *until > now) {
                continue;
            }
            let ip = vip.address.addr();
            match machine.addresses.get_mut(&ip) {
                Some(address) if now < address.renewed + micros(ADDRESS_LAPSE) => {
                    *address = Address::new(
                        name.clone(),
                        now + daemon.grace(now).as_secs() * 1000 * MS,
                        &mut self.rng,
                    );
                    renewed.push(ip);
                }
                // The kernel may have removed it: the daemon gives it up.
                Some(_) => vanished.push((name.clone(), ip)),
                None => {}
            }
        }
        for (_, ip) in &vanished {
            machine.addresses.remove(ip);
        }
        for ip in renewed {
            self.check_holders(node, ip);
        }
        for (name, ip) in vanished {
            self.log(|| format!("node {node} has lost {ip} ({name})"));
            self.vanished(node, name);
        }
        self.after(renewal, Scheduled::Renew(node, pid));
    }

    fn vanished(&mut self, node: NodeId, name: String) {
        if let Some(daemon) = self.daemon_mut(node) {
            daemon.wanted.remove(&name);
        }
        self.feed(node, Event::Vanished { name });
    }
}

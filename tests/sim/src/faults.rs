//! Faults, and what operators do.

use std::collections::{BTreeMap, BTreeSet};

use sfha_core::timing::DAEMON_WATCHDOG;
use sfha_core::{Command, Event, Member, NodeId};

use super::corosync::Item;
use super::machine::{Machine, STOPS};
use super::scenario::Fault;
use super::world::{MS, Scheduled, World, micros};

/// A VIP with one of a few names and addresses.
#[must_use]
pub fn add_vip(name: u64, address: u64) -> Command {
    let address = format!("10.0.0.{}/24", 100 + address);
    Command::AddVip {
        name: format!("v{name}"),
        address: address.parse().unwrap_or_default(),
        interface: None,
    }
}

fn is_on(machine: &Machine) -> bool {
    machine.powered && !machine.frozen
}

fn runs(machine: &Machine) -> bool {
    is_on(machine) && machine.daemon.is_some() && !machine.stands_still()
}

impl World {
    pub(super) fn next_fault(&mut self) {
        if self.settling {
            return;
        }
        let faults = self.scenario.faults;
        let total = faults.iter().map(|(_, weight)| weight).sum();
        let mut draw = self.rng.below(total);
        for (fault, weight) in faults {
            if draw < *weight {
                self.inflict(*fault);
                break;
            }
            draw -= weight;
        }
        // Sometimes many faults happen at once.
        let (shortest, longest) = self.scenario.pause;
        let longest = if shortest == 0 && self.rng.chance(300) { 100 * MS } else { longest };
        let wait = self.rng.range(shortest, longest);
        self.after(wait, Scheduled::Fault);
    }

    fn some_node(&mut self, which: impl Fn(&Machine) -> bool) -> Option<NodeId> {
        let nodes: Vec<NodeId> =
            self.machines.values().filter(|machine| which(machine)).map(|machine| machine.id).collect();
        self.rng.pick(&nodes)
    }

    fn on_some_node(&mut self, fault: impl FnOnce(&mut Self, NodeId)) {
        if let Some(node) = self.some_node(runs) {
            fault(self, node);
        }
    }

    fn toggle_standby(&mut self, node: NodeId) {
        let resting = self.machines[&node].disk.nodes.iter().find(|(_, it)| it.standby).map(|(id, _)| *id);
        self.command(None, Command::SetStandby { node: resting.unwrap_or(node), standby: resting.is_none() });
    }

    fn inflict(&mut self, fault: Fault) {
        match fault {
            Fault::PowerCut => self.power_cut_for_a_while(),
            Fault::PowerCutAll => {
                for node in self.nodes() {
                    self.power_cut(node);
                    let wait = self.rng.millis(500, 8000);
                    self.after(wait, Scheduled::Boot(node));
                }
            }
            Fault::Kill => {
                let Some(node) = self.some_node(runs) else { return };
                self.kill(node);
            }
            Fault::KillSeveral => {
                let nodes: Vec<NodeId> = self.machines.values().filter(|m| runs(m)).map(|m| m.id).collect();
                for node in nodes {
                    if self.rng.chance(600) {
                        self.kill(node);
                    }
                }
            }
            Fault::KillGuard => {
                let Some(node) = self.some_node(is_on) else { return };
                self.kill_guard(node);
            }
            Fault::Pause => self.pause_some_daemon(),
            Fault::Freeze => {
                let Some(node) = self.some_node(is_on) else { return };
                self.freeze_for(node, (100, 6000));
            }
            Fault::Suspend => {
                let Some(node) = self.some_node(is_on) else { return };
                self.freeze_for(node, (1000, 1600));
                self.cut(BTreeMap::from([(node, 9)]));
            }
            Fault::Partition => {
                let most = self.rng.range(2, 3);
                let sides = self.nodes().into_iter().map(|node| (node, self.rng.below(most))).collect();
                self.cut(sides);
            }
            Fault::Isolate => {
                let Some(node) = self.some_node(|_| true) else { return };
                self.cut(BTreeMap::from([(node, 9)]));
            }
            Fault::Partial => self.cut_some_pairs(),
            Fault::Line => self.draw_line(),
            Fault::Deaf => self.deafen_some_node(),
            Fault::DiskFull => self.fill_disk(),
            Fault::Hang => self.hang(),
            Fault::SetClock => {
                let Some(node) = self.some_node(runs) else { return };
                let wall = i64::try_from(self.rng.below(4_000_000_000)).unwrap_or_default();
                self.feed(node, Event::Clock { wall });
            }
            Fault::Heal => self.heal(),
            Fault::CutFromDevice => {
                let nodes = self.nodes().into_iter().filter(|_| self.rng.chance(600)).collect();
                self.cut_from_device(&nodes);
            }
            Fault::HealDevice => self.heal_device(),
            Fault::DeviceDies => self.device_dies(),
            Fault::CorosyncCrash => {
                let Some(node) = self.some_node(is_on) else { return };
                self.corosync_crash(node);
                let wait = self.rng.millis(100, 3000);
                self.after(wait, Scheduled::CorosyncStart(node));
            }
            Fault::ForeignProcess => self.foreign_process(),
            Fault::Shutdown => {
                let Some(node) = self.some_node(runs) else { return };
                self.shut_down(node);
            }
            Fault::Command => {
                let command = self.some_command();
                self.command(None, command);
            }
            Fault::Move => self.move_resources(),
            Fault::Maintenance => {
                let on = self.rng.chance(500);
                self.command(None, Command::SetMaintenance { on, until: None });
            }
            Fault::KeepAtHome => self.keep_at_home(),
            Fault::OneResource => self.handle_one_resource(),
            Fault::KillUnit => self.kill_unit(),
            Fault::Lag => {
                let Some(node) = self.some_node(runs) else { return };
                let until = self.now + self.rng.millis(100, 6000);
                self.lag(node, until);
            }
            Fault::SwapDisk => self.some_node(|_| true).into_iter().for_each(|node| self.swap_disk(node)),
            Fault::Copy(mishap) => self.on_some_node(|world, node| world.draw_mishap(node, mishap)),
            Fault::AskOfCopy => self.on_some_node(Self::ask_of_copy),
            Fault::AcceptLoss => self.on_some_node(Self::accept_loss),
            Fault::Restore => self.on_some_node(Self::back_up_or_restore),
            Fault::Standby => self.on_some_node(Self::toggle_standby),
            Fault::StartByHand => {
                let Some(node) = self.some_node(runs) else { return };
                self.start_by_hand(node);
            }
            Fault::Check => {
                let Some(node) = self.some_node(runs) else { return };
                let healthy = self.rng.chance(400);
                self.set_check(node, Some(healthy));
            }
            Fault::Configure => {
                let Some(node) = self.some_node(runs) else { return };
                if let Some(command) = self.some_configuration(node) {
                    self.command(Some(node), command);
                }
            }
            Fault::Confirm => self.confirm(),
            Fault::Grow => self.grow(),
            Fault::Remove => self.remove_some_node(),
        }
    }

    pub(super) fn heal(&mut self) {
        self.log(|| "-- healed".to_owned());
        self.net.heal();
        self.heal_device();
        self.replan();
    }

    pub(super) fn shut_down(&mut self, node: NodeId) {
        self.log(|| format!("-- node {node} is asked to stop"));
        if let Some(daemon) = self.daemon_mut(node) {
            daemon.stopping = true;
        }
        self.feed(node, Event::Shutdown);
    }

    fn move_resources(&mut self) {
        let Some(node) = self.some_node(runs) else { return };
        let to = if self.rng.chance(500) { self.some_node(|_| true) } else { None };
        self.request_move(node, to, BTreeSet::new());
    }

    pub(super) fn request_move(&mut self, node: NodeId, to: Option<NodeId>, names: BTreeSet<String>) {
        let Some(pid) = self.daemon(node).map(|daemon| daemon.pid) else { return };
        let request = self.observer.ask(node, pid, self.now, None);
        self.feed(node, Event::Move { request, to, names });
    }

    fn handle_one_resource(&mut self) {
        let Some(node) = self.some_node(runs) else { return };
        let Some((pid, state)) = self.daemon(node).map(|it| (it.pid, it.core.state().clone())) else {
            return;
        };
        let names: Vec<String> = state.services.keys().chain(state.vips.keys()).cloned().collect();
        let Some(name) = self.rng.pick(&names) else { return };
        let command = match self.rng.below(7) {
            0 | 1 => Command::SetMaintained { on: !state.maintained.contains(&name), name },
            2 | 3 => Command::SetStopped { stopped: !state.stopped.contains(&name), name },
            4 => {
                let mut configured = Box::new(state.configured());
                // All resources keep the first two nodes, so that those that belong together have some.
                configured
                    .services
                    .entry(name)
                    .and_modify(|it| it.only = vec!["node1".into(), "node2".into()]);
                Command::Configure { revision: state.revision, configured }
            }
            _ => {
                let request = self.observer.ask(node, pid, self.now, None);
                return self.feed(node, Event::Restart { request, name });
            }
        };
        self.command(Some(node), command);
    }

    fn keep_at_home(&mut self) {
        let Some(node) = self.some_node(runs) else { return };
        let Some(state) = self.daemon(node).map(|it| it.core.state()) else { return };
        let (revision, mut configured) = (state.revision, Box::new(state.configured()));
        let only = if self.rng.chance(800) { vec!["node1".into(), "node2".into()] } else { Vec::new() };
        configured.vips.values_mut().for_each(|vip| vip.only.clone_from(&only));
        configured.services.values_mut().for_each(|service| service.only.clone_from(&only));
        self.command(Some(node), Command::Configure { revision, configured });
    }

    /// Not node 1, which holds the register. Only with `two_node` may one of two nodes continue alone.
    fn remove_some_node(&mut self) {
        let enough = |machine: &Machine| {
            let daemon = machine.daemon.as_ref();
            runs(machine) && daemon.is_some_and(|daemon| daemon.core.state().nodes.len() > 2)
        };
        let Some(asked) = self.some_node(enough) else { return };
        let Some(node) = self.some_node(|machine| machine.id != 1) else { return };
        self.command(Some(asked), Command::RemoveNode { node });
    }

    pub(super) fn nodes(&self) -> Vec<NodeId> {
        self.machines.keys().copied().collect()
    }

    /// Mostly, the node is switched on again.
    fn power_cut_for_a_while(&mut self) {
        let Some(node) = self.some_node(is_on) else { return };
        self.power_cut(node);
        if self.rng.chance(800) {
            let wait = self.rng.millis(500, 10_000);
            self.after(wait, Scheduled::Boot(node));
        }
    }

    fn pause_some_daemon(&mut self) {
        let Some(node) = self.some_node(runs) else { return };
        let wait = self.rng.millis(100, 6000);
        self.after(wait, Scheduled::Resume(node));
        self.pause(node);
    }

    pub(super) fn pause(&mut self, node: NodeId) {
        self.log(|| format!("-- node {node}'s daemon stands still"));
        self.note_stall(node);
        let Some(daemon) = self.daemon_mut(node) else { return };
        daemon.paused = true;
        let pid = daemon.pid;

        self.after(micros(DAEMON_WATCHDOG), Scheduled::WatchdogKill(node, pid));
    }

    fn freeze_for(&mut self, node: NodeId, (shortest_ms, longest_ms): (u64, u64)) {
        self.freeze(node);
        let wait = self.rng.millis(shortest_ms, longest_ms);
        self.after(wait, Scheduled::Resume(node));
    }

    pub(super) fn freeze(&mut self, node: NodeId) {
        self.log(|| format!("-- node {node} freezes"));
        self.note_stall(node);
        let now = self.now;
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.frozen = true;
            machine.addresses.values_mut().for_each(|address| address.freeze(now));
            machine.froze_again = machine.thawed.is_some_and(|at| now - at < STOPS);
        }
        self.net.freeze(node, true);
        self.replan();
    }

    fn cut_some_pairs(&mut self) {
        let nodes = self.nodes();
        let mut pairs = Vec::new();
        for (index, a) in nodes.iter().enumerate() {
            for b in nodes.iter().skip(index + 1) {
                if self.rng.chance(250) {
                    pairs.push((*a, *b));
                }
            }
        }
        self.log(|| format!("-- do not reach each other: {pairs:?}"));
        self.net.cut(pairs);
        self.find_each_other();
    }

    fn deafen_some_node(&mut self) {
        let connected = |machine: &Machine| machine.daemon.as_ref().is_some_and(|daemon| daemon.connected);
        let Some(node) = self.some_node(|machine| runs(machine) && connected(machine)) else { return };
        let until = self.now + self.rng.millis(1000, 25_000);
        self.deafen(node, until);
    }

    pub(super) fn deafen(&mut self, node: NodeId, until: u64) {
        self.log(|| format!("-- node {node} is delivered nothing until {} ms", until / MS));
        if let Some(daemon) = self.daemon_mut(node) {
            daemon.deaf_until = daemon.deaf_until.max(until);
        }
    }

    fn fill_disk(&mut self) {
        let Some(node) = self.some_node(is_on) else { return };
        let wait = self.rng.millis(200, 8000);
        self.log(|| format!("-- node {node}'s disk is full for {} ms", wait / MS));
        let until = self.now + wait;
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.disk_full = until;
        }
    }

    fn hang(&mut self) {
        let Some(node) = self.some_node(is_on) else { return };
        let until = self.now + self.rng.millis(500, 12_000);
        let what = self.rng.below(3);
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let (hangs, name) = match what {
            0 => (&mut machine.hangs.interfaces, "interfaces hang"),
            1 => (&mut machine.hangs.units, "systemd hangs"),
            _ => (&mut machine.hangs.disk, "disk hangs"),
        };
        *hangs = (*hangs).max(until);
        self.log(|| format!("-- node {node}'s {name} until {} ms", until / MS));
    }

    fn foreign_process(&mut self) {
        let Some(node) = self.some_node(is_on) else { return };
        let pid = if self.rng.chance(500) { 0 } else { u32::MAX };
        let joins = self.rng.chance(600);
        let text = if joins { "joins" } else { "leaves" };
        self.log(|| format!("-- a foreign process on node {node}, {pid}, {text}"));
        self.send(Member { node, pid }, if joins { Item::Join } else { Item::Dead });
    }

    /// An operator's command on some node.
    pub(super) fn command(&mut self, node: Option<NodeId>, command: Command) {
        let runs = |machine: &Machine| machine.daemon.is_some() && !machine.stands_still();
        let Some(node) = node.or_else(|| self.some_node(runs)) else { return };
        let Some(pid) = self.daemon(node).map(|daemon| daemon.pid) else { return };
        let request = self.observer.ask(node, pid, self.now, Some(&command));
        self.feed(node, Event::Propose { request, command });
    }

    fn some_command(&mut self) -> Command {
        let (name, address) = (self.rng.below(4), self.rng.below(4));
        match self.rng.below(14) {
            0..2 => add_vip(name, address),
            2..4 => Command::RemoveVip { name: format!("v{name}") },
            4..6 => {
                let nodes: Vec<NodeId> = self.machines.keys().copied().collect();
                let node = self.rng.pick(&nodes).unwrap_or(1);
                Command::SetStandby { node, standby: self.rng.chance(400) }
            }
            6..10 => self.some_key_command(),
            _ => Command::SetEndpoint { node: 1, endpoint: Some(self.observer.fresh_value()) },
        }
    }

    /// A node is invited, or an invited one joins.
    fn grow(&mut self) {
        let runs = |machine: &Machine| machine.daemon.is_some() && !machine.stands_still();
        let Some(node) = self.some_node(runs) else { return };
        let Some(daemon) = self.daemon(node) else { return };
        let open = daemon.core.state().invites.iter().find(|(_, invite)| invite.redeemed.is_none());
        let count = daemon.core.state().invites.len();
        let command = match open {
            None => Command::AddInvite {
                id: format!("i{count}"),
                public_key: "once".to_owned(),
                ip: None,
                expires: 1000,
                endpoint: None,
                initiator: node,
            },
            Some((id, _)) => Command::AddNode {
                invite: id.clone(),
                name: format!("new-{id}"),
                public_key: format!("key-{id}"),
                endpoint: None,
                lan_address: None,
                witness: false,
                now: 0,
            },
        };
        self.command(Some(node), command);
    }

    /// If not all nodes reach each other, another ring forms from time to time.
    pub(super) fn find_each_other(&mut self) {
        if !self.net.is_partial() {
            return;
        }
        let mut nodes: Vec<NodeId> = self.machines.keys().copied().collect();
        let mut first = Vec::new();
        while !nodes.is_empty() {
            let index = usize::try_from(self.rng.below(nodes.len() as u64)).unwrap_or(0);
            first.push(nodes.swap_remove(index));
        }
        self.net.favour(first);
        self.replan();
        let wait = self.rng.millis(500, 6000);
        self.after(wait, Scheduled::FindEachOther);
    }

    fn cut(&mut self, sides: BTreeMap<NodeId, u64>) {
        // Some of them lose the device together with the others.
        if self.device.is_some() && self.rng.chance(500) {
            let side = self.rng.pick(&sides.values().copied().collect::<Vec<_>>()).unwrap_or_default();
            let nodes = sides.iter().filter(|(_, of)| **of == side).map(|(node, _)| *node).collect();
            self.cut_from_device(&nodes);
        }
        self.split(sides);
    }

    pub(super) fn split(&mut self, sides: BTreeMap<NodeId, u64>) {
        self.log(|| format!("-- sides {sides:?}"));
        self.net.partition(sides);
        self.replan();
    }
}

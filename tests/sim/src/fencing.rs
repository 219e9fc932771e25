//! Simulated fencing: drivers that are slow, fail or cannot tell, an API that is down, operators who confirm that a
//! node is off, and real power cuts.

use sfha_core::fencing::{
    FencingCommand, FencingSettings, FencingState, Level, Phase, Power, PowerCall, Problem, RunId,
};
use sfha_core::state::fencing_state::{Entry, Happened};
use sfha_core::{Command, Event, NodeId};
use sfha_proto::ErrorCode;

use super::world::{MS, Scheduled, World};

/// A fencing that nothing holds back starts within this time after the loss of its node, on a side without further
/// changes. A node that may return by itself has 10 s.
const MAX_UNREPORTED: u64 = 12_000 * MS;

const CONNECT_TIME: u64 = 5000 * MS;

/// Fencing in a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fencing {
    /// How drivers behave.
    pub drivers: Drivers,
    /// Most fencings that may start automatically in five minutes, which is longer than a run.
    pub limit: u32,
    /// Timeout of every node's watchdog in microseconds.
    pub watchdog: Option<u64>,
    /// Milliseconds between a loss and its fencing; `None`: only a node that may return by itself has time to do so.
    pub delay_ms: Option<u64>,
    /// Least time between two fencings of one node, in milliseconds.
    pub min_delay_ms: u64,
}

impl Fencing {
    /// Such drivers, no watchdogs, no limit in effect.
    #[must_use]
    pub const fn with(drivers: Drivers) -> Self {
        Self { drivers, limit: 64, watchdog: None, delay_ms: Some(400), min_delay_ms: 0 }
    }
}

/// How drivers behave.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Drivers {
    /// They answer in time and correctly.
    Good,
    /// Slow, failing, wrong, silent, or unreachable for seconds.
    Bad,
    /// The device accepts an order at once, and cuts the power 4 to 8 s later. Some of its answers are lost.
    Late,
    /// There are none.
    None,
    /// They never answer while faults continue.
    Silent,
}

/// The result of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CallResult {
    /// Done.
    Done,
    /// Not done, and reported as failed.
    Fails,
    /// Done, and reported as failed.
    DoneAndFails,
    /// Not done, and reported as done; a status call cannot tell.
    WrongSuccess,
}

/// A call in progress.
#[derive(Debug)]
pub(super) struct FenceCall {
    pub by: NodeId,
    pub pid: u32,
    pub id: RunId,
    pub target: NodeId,
    pub call: PowerCall,
    pub result: CallResult,
}

/// The fencing settings of these runs: all times are short.
pub fn settings(fencing: Fencing) -> FencingSettings {
    let mut settings = FencingSettings { enabled: true, ..FencingSettings::off() };
    if fencing.drivers != Drivers::None {
        settings.levels.push(Level::Proxmox);
    }
    if let Some(timeout) = fencing.watchdog {
        settings.levels.push(Level::Watchdog);
        settings.watchdog.timeout_ms = timeout / MS;
    }
    let safety = &mut settings.safety;
    safety.watchdog_margin_ms = 2000;
    safety.min_delay_between_fence_ms = fencing.min_delay_ms;
    safety.max_fences_per_5min = fencing.limit;
    safety.startup_grace_ms = 5000;
    safety.delay_ms = fencing.delay_ms.unwrap_or(safety.delay_ms);
    safety.head_start_ms = 2500;
    safety.retry_ms = 200;
    safety.backoff_ms = 500;
    safety.backoff_max_ms = 2000;
    safety.call_ms = 2000;
    safety.verify_ms = if fencing.drivers == Drivers::Late { 10_000 } else { 2000 };
    safety.verify_every_ms = 200;
    settings
}

/// Whether the history contains that start.
fn knows(state: &FencingState, (node, episode): &(NodeId, u64)) -> bool {
    let begins = |entry: &Entry| entry.what == Happened::Begun && entry.episode == *episode;
    state.history.iter().any(|entry| entry.node == *node && begins(entry))
}

impl World {
    pub(super) fn call_driver(&mut self, by: NodeId, pid: u32, id: RunId, target: NodeId, call: PowerCall) {
        let drivers = self.scenario.fencing.map(|fencing| fencing.drivers).filter(|_| !self.settling);
        if call == PowerCall::Off {
            self.check_storm(by, target);
        }
        let bad = drivers == Some(Drivers::Bad);
        if call == PowerCall::Reach || self.now < self.devices_cut_until {
            let (wait, result) = self.connect_to_device(bad);
            return self.after(wait, Scheduled::Fence(FenceCall { by, pid, id, target, call, result }));
        }
        if drivers == Some(Drivers::Silent) || (bad && self.rng.chance(30)) {
            return;
        }
        let down = bad && self.now < self.api_down_until;
        if bad && !down && self.rng.chance(60) {
            let time = self.rng.millis(1000, 6000);
            self.api_down_until = self.now + time;
        }
        let result = match self.rng.below(100) {
            _ if down => CallResult::Fails,
            0..20 if drivers == Some(Drivers::Late) => CallResult::DoneAndFails,
            _ if !bad => CallResult::Done,
            0..60 => CallResult::Done,
            60..80 => CallResult::Fails,
            80..90 => CallResult::DoneAndFails,
            _ => CallResult::WrongSuccess,
        };
        let slow = bad && self.rng.chance(150);
        let wait = if slow { self.rng.millis(1500, 9000) } else { self.rng.millis(5, 500) };
        self.after(wait, Scheduled::Fence(FenceCall { by, pid, id, target, call, result }));
    }

    /// Returns how long a connection to the device takes, and its result.
    /// TCP retries each second, and the driver gives up after five seconds.
    fn connect_to_device(&self, is_bad: bool) -> (u64, CallResult) {
        let wait = self.devices_cut_until.saturating_sub(self.now).next_multiple_of(1000 * MS);
        let fails = wait >= CONNECT_TIME || (is_bad && self.now < self.api_down_until);
        (wait.min(CONNECT_TIME) + MS, if fails { CallResult::Fails } else { CallResult::Done })
    }

    pub(super) fn driver_answers(&mut self, call: FenceCall) {
        let FenceCall { by, pid, id, target, call, result } = call;
        let does = matches!(result, CallResult::Done | CallResult::DoneAndFails);
        let is_late = self.scenario.fencing.is_some_and(|fencing| fencing.drivers == Drivers::Late);
        match call {
            PowerCall::Off if does && is_late => self.accept_order(target),
            PowerCall::Off if does => self.fenced(target),
            PowerCall::On if does => self.boot(target),
            _ => {}
        }
        let powered = self.machines.get(&target).is_some_and(|machine| machine.powered);
        let power = match (call, result) {
            (PowerCall::Status, CallResult::WrongSuccess) | (PowerCall::Reach, _) => Power::Unknown,
            (PowerCall::Off, _) => Power::Off,
            (PowerCall::On, _) => Power::On,
            (PowerCall::Status, _) if powered => Power::On,
            (PowerCall::Status, _) => Power::Off,
        };
        let failed = matches!(result, CallResult::Fails | CallResult::DoneAndFails);
        let problem = Problem { code: ErrorCode::FenceUnreachable, details: Default::default() };
        let outcome = if failed { Err(problem) } else { Ok(power) };
        if self.process(by, pid).is_none() {
            return;
        }
        if (call, &outcome) == (PowerCall::Status, &Ok(Power::Off))
            && let Some(machine) = self.machines.get_mut(&target)
        {
            machine.had.clear();
        }
        // A frozen process reads the answer later.
        self.push(by, 2, 10, Event::FenceFinished { id, outcome });
    }

    fn accept_order(&mut self, target: NodeId) {
        if self.machines.get(&target).is_some_and(|it| it.powered) && !self.power_offs.contains_key(&target) {
            self.log(|| format!("-- the device accepts to power node {target} off"));
            let wait = self.rng.millis(4000, 8000);
            self.power_offs.insert(target, self.now + wait);
            self.after(wait, Scheduled::PowerOff(target));
        }
    }

    pub(super) fn carry_out_order(&mut self, target: NodeId) {
        if self.power_offs.get(&target).is_some_and(|due| *due <= self.now) {
            self.fenced(target);
        }
    }

    fn fenced(&mut self, target: NodeId) {
        if !self.machines.get(&target).is_some_and(|machine| machine.powered) {
            return;
        }
        self.log(|| format!("-- node {target} is fenced"));
        self.observer.fenced += 1;
        self.power_cut(target);
        let alive = self.machines.values().any(|machine| machine.powered);
        if self.scenario.two_node && !alive {
            self.violate(|| format!("node {target} is fenced, and no node is left"));
        }
        if self.settling || self.rng.chance(850) {
            let wait = self.rng.millis(500, 5000);
            // On a path that is still broken, its return is another fault.
            let lasts = if self.scenario.lasting.is_empty() { 0 } else { self.scenario.duration };
            self.after(wait + lasts, Scheduled::Boot(target));
        }
    }

    /// No more fencings start automatically than allowed, as far as the node can know. A start does not count if only
    /// few nodes had recorded it and they were lost before they could report it.
    fn check_storm(&mut self, by: NodeId, target: NodeId) {
        let Some(limit) = self.scenario.fencing.map(|fencing| fencing.limit) else { return };
        let Some(daemon) = self.daemon(by) else { return };
        let here = daemon.core.fencing().state();
        let record = here.records.get(&target);
        let Some(record) = record.filter(|record| !record.cause.is_requested()) else { return };
        let disks = || self.machines.values().map(|machine| &machine.disk.fencing);
        let known = |begun: &&(NodeId, u64)| {
            knows(here, begun) || 2 * disks().filter(|disk| knows(disk, begun)).count() > disks().count()
        };
        let known = self.observer.begun.iter().filter(known).count();
        if self.observer.begun.insert((target, record.episode))
            && known >= usize::try_from(limit).unwrap_or(usize::MAX)
        {
            self.violate(|| {
                format!("node {by} begins to fence node {target}: more than {limit} in five minutes")
            });
        }
    }

    /// A node that is not fenced although it should be: the status must report why.
    pub(super) fn check_delay_is_reported(&mut self, node: NodeId) {
        if self.scenario.fencing.is_none() {
            return;
        }
        let now = self.now;
        let Some(daemon) = self.daemon(node) else { return };
        let (pid, core) = (daemon.pid, &daemon.core);
        if core.fencing().state().records.is_empty() && self.observer.unreported.is_empty() {
            return;
        }
        let status = core.fencing().status(daemon.clock(now));
        let rest = core.is_established() && core.leader() == Some(node);
        let silent: Vec<(NodeId, u64)> = (status.nodes.iter().filter(|_| rest))
            .filter(|other| matches!(other.phase, Some(Phase::Suspected { held: None } | Phase::Delayed)))
            .filter_map(|other| Some((other.node, core.fencing().state().records.get(&other.node)?.episode)))
            .collect();
        self.observer.storm |= status.storm;
        self.observer.unreported.retain(|(by, id, target, episode), _| {
            (*by, *id) != (node, pid) || silent.contains(&(*target, *episode))
        });
        for (target, episode) in silent {
            let since = *self.observer.unreported.entry((node, pid, target, episode)).or_insert(now);
            if now - since > MAX_UNREPORTED {
                self.violate(|| format!("node {node} neither fences node {target} nor reports why"));
            }
        }
    }

    /// An operator switches a node off and confirms it.
    pub(super) fn confirm(&mut self) {
        let waits = self.machines.values().find_map(|machine| {
            let core = machine.daemon.as_ref().filter(|daemon| !daemon.paused).map(|daemon| &daemon.core)?;
            let here = core.daemons();
            let open = |phase: &Phase| !matches!(phase, Phase::Fenced(_));
            let records = core.fencing().state().records.iter().filter(|_| core.is_established());
            let mut lost = records.filter(|(id, record)| !here.contains(id) && open(&record.phase));
            lost.next().map(|(target, _)| (machine.id, *target))
        });
        let Some((node, target)) = waits else { return };
        self.power_cut(target);
        self.log(|| format!("-- an operator confirms that node {target} is off"));
        if let Some(machine) = self.machines.get_mut(&target) {
            machine.had.clear();
        }
        self.observer.confirmed += 1;
        let command = FencingCommand::Confirm { node: target, by: "ann".to_owned(), at: 0, why: None };
        self.command(Some(node), Command::Fencing { command: Box::new(command) });
        let wait = self.rng.millis(0, 8000);
        self.after(wait, Scheduled::Boot(target));
    }

    /// No node outside this node's group has that thing, as far as the group can know: it was released in order, the
    /// node was seen off or confirmed by an operator, or its watchdog must have reset it. Also checks that no device is
    /// still due to cut this node's power.
    pub(super) fn check_harmless(&mut self, node: NodeId, thing: &str) {
        let Some(fencing) = self.scenario.fencing else { return };
        let now = self.now;
        if self.power_offs.get(&node).is_some_and(|due| now <= *due) {
            self.violate(|| format!("node {node} takes {thing} while its power-off is under way"));
        }
        let Some(daemon) = self.daemon(node) else { return };
        let members = daemon.core.daemons();
        let dangerous = self.machines.values().find(|machine| {
            let was_reset =
                fencing.watchdog.is_some_and(|timeout| machine.is_harmless_by(timeout, thing, now));
            machine.id != node && !members.contains(&machine.id) && machine.had.contains(thing) && !was_reset
        });
        if let Some(other) = dangerous.map(|machine| machine.id) {
            self.violate(|| format!("node {node} takes {thing}, and node {other}, which had it, is not off"));
        }
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.had.insert(thing.to_owned());
        }
    }

    /// What it released as an agreed member is known to all. A node that is about to step out is not operational, although
    /// its round `is_confirmed` in this turn.
    pub(super) fn forget_released(&mut self, node: NodeId, is_confirmed: bool) {
        let Some(machine) = self.machines.get_mut(&node).filter(|machine| !machine.had.is_empty()) else {
            return;
        };
        let Some(daemon) =
            machine.daemon.as_ref().filter(|daemon| is_confirmed || daemon.core.is_operational())
        else {
            return;
        };
        let state = daemon.core.state();
        let held = daemon.core.held();
        let thing = |name: &String| {
            let vip = state.vips.get(name).map(|vip| vip.address.addr().to_string());
            vip.or_else(|| state.services.get(name).map(|service| service.unit.clone()))
        };
        // A resource that is held but no longer configured, of any kind.
        if held.iter().any(|name| thing(name).is_none()) {
            return;
        }
        let keeps: Vec<String> = held.iter().filter_map(thing).collect();
        machine.had.retain(|had| keeps.contains(had));
    }
}

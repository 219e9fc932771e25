//! The main loop of a run: handles the next event.

mod turns;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, VecDeque};
use std::time::Duration;

use sfha_core::ids::Ring;
use sfha_core::probing::notice::Handover;
use sfha_core::record::Log;
use sfha_core::{ActionId, ClusterState, Event, NodeId};

use super::actions::Work;
use super::copies::{self, Database, DriverCall};
use super::corosync::Net;
use super::device::{Device, Step};
use super::fencing::FenceCall;
use super::guard::SLOWER_STOP_MS;
use super::keys::Keys;
use super::lasting::{self, Availability};
use super::machine::{Daemon, Machine};
use super::observer::Observer;
use super::overlaps::Overlaps;
use super::provider;
use super::rng::Rng;
use super::scenario::Scenario;
use super::services::Units;

pub(super) const MS: u64 = 1000;

/// A time of the product in microseconds, in which the simulation counts.
pub(super) const fn micros(time: Duration) -> u64 {
    sfha_core::timing::millis(time) * MS
}

/// After this many turns the simulation checks that a core overlooked nothing, which costs as much as some turns. A
/// prime, so that it is not always after the same ones.
const OVERLOOKED_INTERVAL: u64 = 199;

/// The slowest calls of drivers and providers have ended this long after the faults.
const AFTERMATH: u64 = 10_000 * MS;

/// These runs go on although all is well, for what a late timer may do.
const FULL_RUNS_PER_MILLE: u64 = 100;

/// The survey's datagrams would be half of all events, and decide nothing until a path is broken. Only these runs
/// deliver them from the start.
const SURVEYS_PER_MILLE: u64 = 100;

/// Lines of the log that a failure shows.
const SHOWN_LINES: usize = 60;

/// A future event.
#[derive(Debug)]
pub(super) enum Scheduled {
    Fault,
    Lasting(lasting::Step),
    Wake(NodeId, u32),
    /// A datagram reaches the daemon that runs then.
    HandedOver(NodeId, Handover),
    Datagram(NodeId, Box<Event>),
    ForKeeper(sfha_core::lease::Datagram),
    WakeKeeper(NodeId),
    Line(NodeId, crate::Line),
    Tick(NodeId, u32, u64),
    Done(NodeId, u32, ActionId, Work),
    Renew(NodeId, u32),
    RenewForDead(NodeId),
    LeaseOver(NodeId, String),
    EndedByGuard(NodeId, String),
    Order(Ring),
    Form(BTreeSet<NodeId>),
    FormAlone(NodeId),
    Boot(NodeId),
    CorosyncStart(NodeId),
    CorosyncStop(NodeId),
    ReleaseAfterDeath(NodeId),
    DaemonStart(NodeId),
    Connect(NodeId, u32),
    Resume(NodeId),
    LeaveDeadline(NodeId, u32),
    WatchdogKill(NodeId, u32),
    UnitGone(NodeId, String),
    Retire(NodeId),
    Fence(FenceCall),
    PowerOff(NodeId),
    Provider(Box<provider::Request>),
    Driver(Box<DriverCall>),
    Write,
    WatchdogReset(NodeId, u64),
    Device(Step),
    FindEachOther,
    Settle,
    EndMaintenance,
}

struct Entry(u64, u64, Scheduled);

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        (self.0, self.1) == (other.0, other.1)
    }
}
impl Eq for Entry {}
impl PartialOrd for Entry {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Entry {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.0, self.1).cmp(&(other.0, other.1))
    }
}

/// The simulated cluster and its faults.
pub struct World {
    pub(super) now: u64,
    pub(super) rng: Rng,
    pub(super) scenario: Scenario,
    scheduled: BinaryHeap<Reverse<Entry>>,
    count: u64,
    pub(super) ordering: BTreeSet<Ring>,
    pub(super) net: Net,
    pub(super) machines: BTreeMap<NodeId, Machine>,
    pub(super) observer: Observer,
    pub(super) availability: Availability,
    pub(super) overlaps: Overlaps,
    pub(super) keys: Keys,
    pub(super) routes: provider::Routes,
    pub(super) database: Database,
    pub(super) units: Units,
    pub(super) device: Option<Device>,
    /// Until then no driver reaches anything.
    pub(super) api_down_until: u64,
    /// The line to the fencing devices is broken until then.
    pub(super) devices_cut_until: u64,
    /// When a late fencing device will cut the power of each node.
    /// The device forgets the order if the node goes off earlier.
    pub(super) power_offs: BTreeMap<NodeId, u64>,
    /// No more faults.
    pub(super) settling: bool,
    /// When a node last took or released something.
    pub(super) last_change: u64,
    pub(super) story: Option<VecDeque<String>>,
    /// Logs of processes that ended, if logs are kept.
    pub(super) old_logs: Vec<(NodeId, Log)>,
    pub(super) violation: Option<String>,
    /// Turns of all cores.
    turns: u64,
}

impl World {
    /// A cluster whose nodes are all about to boot.
    #[must_use]
    pub fn new(seed: u64, scenario: Scenario, record: bool) -> Self {
        let mut rng = Rng::new(seed);
        let count = super::initial_state::draw_count(&scenario, &mut rng);
        let mut state = super::initial_state::draw(count, scenario.services, &mut rng);
        state.corosync.profile = rng.pick(scenario.profiles).unwrap_or_default().name().to_owned();
        if scenario.database.is_some() {
            copies::configure(&mut state, &scenario, &mut rng);
        }
        if scenario.guarded {
            state.services.values_mut().for_each(|service| service.stop_timeout_ms += SLOWER_STOP_MS);
        }
        let lasting = if scenario.lasting.is_empty() { None } else { rng.pick(scenario.lasting) };
        if lasting.is_some() {
            // One node holds everything, and any other can take it.
            state.constraints.clear();
            state.vips.values_mut().for_each(|vip| vip.prefer.clear());
            state.services.values_mut().for_each(|service| service.prefer.clear());
        }
        let mut world = Self::with_state(rng, scenario, state, record);
        world.turns = seed % OVERLOOKED_INTERVAL;
        world.draw_versions();
        world.net.drops_surveys = !world.rng.chance(SURVEYS_PER_MILLE);
        world.switch_on();
        let timing = world.net.timing();
        world.log(|| format!("-- {timing:?}"));
        world.scenario.duration += lasting.map_or(0, |_| lasting::slowness(timing));
        let end = world.scenario.duration;
        let (begin, first) = match lasting {
            Some(fault) => (lasting::fault_begins(timing), Scheduled::Lasting(lasting::Step::Begin(fault))),
            None => (3000 * MS, Scheduled::Fault),
        };
        world.after(begin, first);
        world.after(begin + end, Scheduled::Settle);
        world
    }

    /// Nodes without power that have this state on their disks. Draws nothing, and plans no fault.
    pub(super) fn with_state(rng: Rng, scenario: Scenario, mut state: ClusterState, record: bool) -> Self {
        if scenario.provider {
            provider::configure(&mut state);
        }
        if let Some(fencing) = scenario.fencing {
            state.stonith = super::fencing::settings(fencing);
        }
        let mut net =
            Net::new(state.nodes.keys().copied().collect(), scenario.two_node, state.timing().profile);
        net.has_device = scenario.device;
        let scenario_device = scenario.device.then(Device::default);
        state.corosync.qdevice = scenario.device.then(super::device::settings);
        let machines = state.nodes.keys().map(|id| (*id, Machine::new(*id, state.clone()))).collect();
        Self {
            now: 1_000_000,
            rng,
            scenario,
            scheduled: BinaryHeap::new(),
            count: 0,
            ordering: BTreeSet::new(),
            net,
            machines,
            observer: Observer::default(),
            availability: Availability::default(),
            overlaps: Overlaps::default(),
            keys: Keys::default(),
            routes: provider::Routes::new(),
            database: Database::default(),
            units: Units::default(),
            device: scenario_device,
            api_down_until: 0,
            devices_cut_until: 0,
            power_offs: BTreeMap::new(),
            settling: false,
            last_change: 0,
            story: record.then(VecDeque::new),
            old_logs: Vec::new(),
            violation: None,
            turns: 0,
        }
    }

    pub(super) fn switch_on(&mut self) {
        self.overlaps.has_only_leases = self.has_leases();
        if self.scenario.database.is_some() {
            self.after(0, Scheduled::Write);
        }
        for node in self.nodes() {
            let wait = self.rng.millis(0, 500);
            self.after(wait, Scheduled::Boot(node));
        }
    }

    /// Runs to the end or to the first violation.
    ///
    /// # Errors
    /// What was violated.
    pub fn run(&mut self) -> Result<(), String> {
        let mut steps = 0_u64;
        let mut next_look = None;
        while let Some(scheduled) = self.advance(u64::MAX) {
            self.step(scheduled)?;
            steps += 1;
            if steps > 1_000_000 {
                return Err("more than 1,000,000 steps".to_owned());
            }
            if !self.settling {
                continue;
            }
            // A primary records its floor at intervals, also in a quiet cluster.
            let end = self.observer.end + if self.is_writing_floor() { 1000 * MS } else { 0 };
            if self.now >= end {
                return self.check_end();
            }
            if self.now >= *next_look.get_or_insert_with(|| self.earliest_end()) {
                if self.observer.overdue(u64::MAX).is_none() && self.check_end().is_ok() {
                    return Ok(());
                }
                next_look = Some(self.now + 2000 * MS);
            }
        }
        Err("no events left".to_owned())
    }

    /// Faults have just ended: from when the run may end if all is well.
    fn earliest_end(&mut self) -> u64 {
        if self.rng.chance(FULL_RUNS_PER_MILLE) {
            return self.observer.end;
        }
        let impaired_until = self.machines.values().flat_map(|Machine { hangs, daemon, .. }| {
            [hangs.interfaces, hangs.units, hangs.disk, daemon.as_ref().map_or(0, |it| it.deaf_until)]
        });
        impaired_until.fold(self.now, u64::max) + AFTERMATH
    }

    /// Sets the clock to the next event and returns it, unless it is later than `end`.
    pub(super) fn advance(&mut self, end: u64) -> Option<Scheduled> {
        self.scheduled.peek().filter(|Reverse(Entry(at, ..))| *at <= end)?;
        let Reverse(Entry(at, _, scheduled)) = self.scheduled.pop()?;
        self.now = at;
        Some(scheduled)
    }

    /// Handles one event, and checks what must hold after each.
    pub(super) fn step(&mut self, scheduled: Scheduled) -> Result<(), String> {
        self.copy_to_standbys();
        self.happen(scheduled);
        self.check_overlaps();
        self.violation.take().map_or(Ok(()), Err)
    }

    pub(super) fn after(&mut self, wait: u64, scheduled: Scheduled) {
        self.count += 1;
        self.scheduled.push(Reverse(Entry(self.now + wait, self.count, scheduled)));
    }

    pub(super) fn log(&mut self, line: impl FnOnce() -> String) {
        if let Some(story) = &mut self.story {
            let at = self.now;
            story.push_back(format!(
                "{:>10.3} ms  {}",
                Duration::from_micros(at).as_secs_f64() * 1e3,
                line()
            ));
            if story.len() > SHOWN_LINES * 40 {
                story.pop_front();
            }
        }
    }

    /// The last lines of the log.
    #[must_use]
    pub fn story(&self, all: bool) -> String {
        let Some(story) = &self.story else { return String::new() };
        let skip = if all { 0 } else { story.len().saturating_sub(SHOWN_LINES) };
        story.iter().skip(skip).map(|line| format!("{line}\n")).collect()
    }

    /// The logs of all processes, oldest first.
    #[must_use]
    pub fn logs(&self) -> Vec<(NodeId, Log)> {
        let running = self.machines.values().filter_map(|machine| {
            machine.daemon.as_ref().and_then(|daemon| daemon.log.clone()).map(|log| (machine.id, log))
        });
        self.old_logs.iter().cloned().chain(running).collect()
    }

    pub(super) fn violate(&mut self, what: impl FnOnce() -> String) {
        if self.violation.is_none() {
            self.violation = Some(what());
        }
    }

    pub(super) fn summary(&mut self) -> super::Summary {
        super::Summary {
            seeds: 1,
            overlaps: self.overlaps.longest.clone(),
            answers: self.observer.outcomes.clone(),
            guarded: self.observer.guarded,
            quickest_takeover: self.observer.quickest_takeover,
            fenced: self.observer.fenced,
            confirmed: self.observer.confirmed,
            batches: self.observer.batches,
            watchdog_resets: self.observer.watchdog_resets,
            rings_left: self.observer.rings_left,
            storms: self.observer.storm.into(),
            promotions: self.database.promotions,
            rebuilds: self.database.rebuilds,
        }
    }

    fn happen(&mut self, scheduled: Scheduled) {
        match scheduled {
            Scheduled::Fault => self.next_fault(),
            Scheduled::Lasting(step) => self.lasting_step(step),
            Scheduled::FindEachOther => self.find_each_other(),
            Scheduled::Settle => self.settle(),
            Scheduled::Datagram(node, event) => self.push(node, 3, 10, *event),
            Scheduled::ForKeeper(datagram) => self.keeper_receives(datagram),
            Scheduled::WakeKeeper(node) => self.wake_keeper(node),
            Scheduled::Line(..) if self.settling => {}
            Scheduled::Line(node, line) => self.set_line(node, line),
            Scheduled::Fence(call) => self.driver_answers(call),
            Scheduled::PowerOff(node) => self.carry_out_order(node),
            Scheduled::Provider(request) => self.provider_answers(*request),
            Scheduled::Driver(call) => self.end_step(*call),
            Scheduled::Write => self.write(),
            Scheduled::WatchdogReset(node, fed) => self.reset_by_watchdog(node, fed),
            Scheduled::Device(step) => self.device_step(step),
            Scheduled::EndMaintenance => self.end_maintenance_and_standby(),
            Scheduled::Wake(node, pid) => self.wake(node, pid),
            Scheduled::HandedOver(node, handover) => self.push(node, 3, 10, Event::HandedOver { handover }),
            Scheduled::Tick(node, pid, at) => self.tick(node, pid, at),
            Scheduled::Done(node, pid, id, work) => self.done(node, pid, id, work),
            Scheduled::Renew(node, pid) => self.renew(node, pid),
            Scheduled::RenewForDead(node) => self.renew_for_dead_daemon(node),
            Scheduled::LeaseOver(node, unit) => self.lease_over(node, unit),
            Scheduled::EndedByGuard(node, unit) => self.ended_by_guard(node, &unit),
            Scheduled::Order(ring) => {
                self.ordering.remove(&ring);
                if self.synchronises(ring) {
                    return self.order_soon(ring);
                }
                let most = if self.rng.chance(300) { 1 } else { 100 };
                let out = self.net.order(ring, most);
                self.pass(out);
                if self.net.has_more(ring) {
                    self.order_soon(ring);
                }
            }
            Scheduled::Form(nodes) => {
                let out = self.net.form_planned(&nodes, self.now, &mut self.rng);
                if !out.is_empty() {
                    self.log(|| format!("ring {nodes:?}"));
                    self.pass(out);
                    self.replan();
                }
            }
            Scheduled::FormAlone(node) => {
                if self.net.is_live(node) {
                    let out = self.net.form(&BTreeSet::from([node]), self.now, &mut self.rng);
                    self.log(|| format!("ring {{{node}}}, alone first"));
                    self.pass(out);
                    self.replan();
                }
            }
            Scheduled::Boot(node) => self.boot(node),
            Scheduled::CorosyncStart(node) => self.corosync_start(node),
            Scheduled::CorosyncStop(node) => self.leave_ring(node),
            Scheduled::ReleaseAfterDeath(node) => self.release_after_death(node),
            Scheduled::DaemonStart(node) => self.daemon_start(node),
            Scheduled::Connect(node, pid) => self.connect(node, pid),
            Scheduled::Resume(node) => self.resume(node),
            Scheduled::LeaveDeadline(node, pid) => self.leave_deadline(node, pid),
            Scheduled::WatchdogKill(node, pid) => self.watchdog_kill(node, pid),
            Scheduled::UnitGone(node, unit) => self.unit_gone(node, &unit),
            Scheduled::Retire(node) => self.end_corosync(node),
        }
    }

    pub(super) fn daemon(&self, node: NodeId) -> Option<&Daemon> {
        self.machines.get(&node)?.daemon.as_ref()
    }

    pub(super) fn daemon_mut(&mut self, node: NodeId) -> Option<&mut Daemon> {
        self.machines.get_mut(&node)?.daemon.as_mut()
    }

    /// The daemon, if it is that process.
    pub(super) fn process(&mut self, node: NodeId, pid: u32) -> Option<&mut Daemon> {
        self.daemon_mut(node).filter(|daemon| daemon.pid == pid)
    }
}

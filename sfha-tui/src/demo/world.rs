//! The simulated cluster in real time, and what happens to it by itself.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use sfha_core::history::{Moment, Tracker};
use sfha_core::simulate::Group;
use sfha_core::{Cluster, ClusterState, Command, Event, NodeId, Settings, Time};
use sfha_proto::history::HistoryEvent;
use sfha_proto::mesh::PeerState;
use sfha_proto::status::{ClusterStatus, Load, MeshSummary};

use super::joining::Joining;
use super::log::changes;
use super::requests::Pending;
use super::rotation::Rotation;
use super::start::{Size, state};
use crate::client::link::LinkEvent;

/// The node that the console is connected to. It never fails by itself.
pub const HERE: NodeId = 1;

/// Length of one cycle, in seconds. In each, a check fails and a node is lost, at these seconds.
const CYCLE_S: i64 = 50;
const CHECK_FAILS_S: std::ops::Range<i64> = 7..12;
const NODE_LOST_S: std::ops::Range<i64> = 20..38;
const FAILING_CHECK: &str = "web-http";

const WATCHDOG_MS: u64 = 15_000;

const PROBE_TIMEOUT: SignedDuration = SignedDuration::from_millis(1500);

/// Simulated time until a cluster that starts serves all its resources.
const STARTUP_TIME: Duration = Duration::from_secs(5);
/// Simulated time in which the members agree on a command. A request is answered at once; the cluster is ahead of the
/// clock by so much then.
const AGREEMENT_TIME: Duration = Duration::from_millis(30);

pub struct World {
    pub group: Group,
    /// The wall-clock time, and that of the group, when the demo started.
    pub started: (Timestamp, Time),
    pub now: Timestamp,
    last_report: Timestamp,
    /// The part of the cycle in which a node is lost.
    lost: bool,
    /// Since when nodes are off.
    pub off: BTreeMap<NodeId, Timestamp>,
    /// Bytes received from each node and sent to it.
    pub traffic: BTreeMap<NodeId, (f64, f64)>,
    /// Requests that the cores have yet to answer, by their number there.
    pub pending: BTreeMap<u64, Pending>,
    pub last_request: u64,
    pub joining: Vec<Joining>,
    pub rotation: Option<Rotation>,
    /// Number of keys that were made.
    pub keys: u64,
    out: Vec<LinkEvent>,
    events: Vec<HistoryEvent>,
    /// Makes the events, with the code of the daemon.
    tracker: Tracker,
    /// The last status that the log and the history know.
    pub seen: Arc<ClusterStatus>,
}

impl World {
    /// A healthy cluster.
    pub fn new(size: Size, now: Timestamp) -> Self {
        let state = state(size);
        let settings = Settings { me: HERE, program: env!("CARGO_PKG_VERSION").to_owned() };
        let mut group = Group::off(&state, &settings, Time::BEGIN);
        for node in state.nodes.keys() {
            boot(&mut group, *node, &state, now);
        }
        group.run_until(Time::BEGIN + STARTUP_TIME);
        let (started, here) = ((now, group.now()), state.node_name(HERE));
        let seen = Arc::new(status(&group));
        let mut world = Self {
            group,
            started,
            now,
            last_report: now - SignedDuration::from_secs(60),
            lost: false,
            off: BTreeMap::new(),
            traffic: BTreeMap::from([(2, (48_213_004.0, 112_904_337.0))]),
            pending: BTreeMap::new(),
            last_request: 0,
            joining: Vec::new(),
            rotation: None,
            keys: 1000,
            out: Vec::new(),
            events: Vec::new(),
            tracker: Tracker::new(&here, 0),
            seen,
        };
        world.events = world.tracker.started(env!("CARGO_PKG_VERSION"), world.moment());
        world.report_checks();
        world.agree();
        world.observe_mesh();
        world
    }

    pub fn core(&self) -> &Cluster {
        core(&self.group)
    }

    pub fn state(&self) -> &ClusterState {
        self.core().state()
    }

    pub fn runs(&self, node: NodeId) -> bool {
        self.group.core(node).is_some()
    }

    /// Whether a node answers in the mesh. The probes notice after a while that it does not.
    pub fn answers(&self, node: NodeId) -> bool {
        let since = self.off.get(&node).map(|since| self.now.duration_since(*since));
        self.runs(node) || since.is_some_and(|since| since < PROBE_TIMEOUT)
    }

    /// Moves on to `now`, and returns whether there is something to show.
    pub fn step(&mut self, now: Timestamp) -> bool {
        let elapsed = (now.as_millisecond() - self.now.as_millisecond()).clamp(0, 5000) as f64 / 1000.0;
        self.now = now;
        let passed = now.as_millisecond() - self.started.0.as_millisecond();
        let seen = Arc::clone(&self.seen);
        self.run_until(self.started.1 + Duration::from_millis(u64::try_from(passed).unwrap_or(0)));
        self.add_traffic(elapsed);
        self.lose_a_node();
        self.report_checks();
        self.let_nodes_join();
        self.rotate_keys();
        self.observe_mesh();
        let due = now.as_millisecond() - self.last_report.as_millisecond() >= 1000;
        let changed = due || !Arc::ptr_eq(&seen, &self.seen);
        if changed {
            self.last_report = now;
        }
        changed
    }

    /// Takes the messages since the last call; if the cluster changed, also its status and the new events.
    pub fn messages(&mut self, changed: bool) -> Vec<LinkEvent> {
        let mut messages = std::mem::take(&mut self.out);
        if changed {
            messages.push(LinkEvent::Status(Box::new(self.status())));
            if !self.events.is_empty() {
                messages.push(LinkEvent::Happened(std::mem::take(&mut self.events)));
            }
        }
        messages
    }

    pub fn send(&mut self, event: LinkEvent) {
        self.out.push(event);
    }

    /// The document of `status`: that of the core, with what the daemon adds.
    pub fn status(&self) -> ClusterStatus {
        let mesh = self.mesh();
        let members = mesh.peers.iter().filter(|peer| peer.member);
        let connected = members.clone().filter(|peer| peer.state == PeerState::Connected);
        let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let (peers, connected) = (count(members.clone().count()), count(connected.count()));
        let uptime_s = u64::try_from(self.now.as_second() - self.started.0.as_second()).unwrap_or(0);
        let mut status = status(&self.group);
        super::services::add_copies(&mut status, self.state(), self.now);
        ClusterStatus {
            mesh: MeshSummary { enabled: true, peers, connected },
            fencing: self.core().fencing().summary(Some(self.group.now())),
            load: Some(Load { cpu: Some(0.002), memory_bytes: Some(5_120_000), uptime_s: uptime_s + 11_520 }),
            mesh_detail: Some(mesh),
            ..status
        }
    }

    /// Sends a command to the members and waits until they agree.
    pub fn propose(&mut self, command: Command) -> u64 {
        self.ask(|request| Event::Propose { request, command })
    }

    /// Sends an operator's request to this node's core. Returns its number.
    pub fn ask(&mut self, event: impl FnOnce(u64) -> Event) -> u64 {
        self.last_request += 1;
        let node = self.core().me();
        self.group.push(node, event(self.last_request));
        self.last_request
    }

    /// Lets the members agree on what was sent to them.
    pub fn agree(&mut self) {
        self.run_until(self.group.now() + AGREEMENT_TIME);
    }

    /// Lets time pass in the cluster, and observes every change at its time.
    fn run_until(&mut self, end: Time) {
        while let Some(at) = self.group.next_at().filter(|at| *at <= end) {
            self.group.run_until(at);
            self.observe();
        }
        self.group.run_until(end);
    }

    fn observe(&mut self) {
        self.answer_requests();
        let status = status(&self.group);
        if status != *self.seen {
            let (status, moment) = (Arc::new(status), self.moment());
            let before = std::mem::replace(&mut self.seen, Arc::clone(&status));
            self.out.extend(changes(&before, &status, moment.clock).into_iter().map(LinkEvent::Log));
            let state = core(&self.group).state();
            let name = |node| state.node_name(node);
            self.events.extend(self.tracker.fencings(&state.fencing, status.phase, name, moment));
            self.events.extend(self.tracker.status(&status, moment));
        }
    }

    fn observe_mesh(&mut self) {
        let (mesh, moment) = (Arc::new(self.mesh()), self.moment());
        self.events.extend(self.tracker.mesh(&mesh, moment));
    }

    /// The time of the cluster.
    fn moment(&self) -> Moment {
        let (clock, time) = self.started;
        let at = self.group.now();
        let passed = SignedDuration::from_millis(at.ms_from(time));
        Moment { at, clock: clock + passed }
    }

    /// Loses a node in every cycle: node2, then node3. At the end, all nodes that are off return.
    fn lose_a_node(&mut self) {
        let since = self.now.as_second() - self.started.0.as_second();
        let due = NODE_LOST_S.contains(&(since % CYCLE_S));
        let all: Vec<NodeId> = self.state().nodes.keys().copied().collect();
        if due && !self.lost {
            let victim = if since / CYCLE_S % 2 == 0 { 2 } else { 3 };
            // Not if an operator has switched off another node: the rest may need it for quorum.
            if all.contains(&victim) && all.iter().all(|node| self.runs(*node)) {
                self.group.cut_power(victim);
            }
        }
        let returns = |node: &NodeId| *node == HERE || (self.lost && !due && !self.is_joining(*node));
        for node in all.iter().copied().filter(returns).collect::<Vec<_>>() {
            self.boot(node);
        }
        self.lost = due;
        self.off.retain(|node, _| all.contains(node));
        for node in all {
            if self.runs(node) {
                self.off.remove(&node);
            } else {
                self.off.entry(node).or_insert(self.now);
            }
        }
    }

    /// Switches a node on, if it is off.
    pub fn boot(&mut self, node: NodeId) {
        if !self.runs(node) {
            let state = self.state().clone();
            boot(&mut self.group, node, &state, self.now);
        }
    }

    /// Reports the results of the health checks to the cores, as the daemons of their nodes do. One check fails now and
    /// then.
    fn report_checks(&mut self) {
        let since = self.now.as_second() - self.started.0.as_second();
        let fails = CHECK_FAILS_S.contains(&(since % CYCLE_S));
        for check in &Arc::clone(&self.seen).health {
            let healthy = !(fails && check.name == FAILING_CHECK);
            let new = check.nodes.iter().filter(|(_, known)| **known != Some(healthy));
            for node in new.filter_map(|(node, _)| self.state().node_id(node)).collect::<Vec<_>>() {
                let error = (!healthy).then(|| "status-503".to_owned());
                let (name, healthy) = (check.name.clone(), Some(healthy));
                self.group.push(node, Event::CheckChanged { name, healthy, error });
            }
        }
    }

    /// Adds traffic that rises and falls.
    fn add_traffic(&mut self, seconds: f64) {
        let t = self.now.as_millisecond() as f64 / 1000.0;
        let nodes: Vec<NodeId> = self.state().nodes.keys().copied().filter(|node| self.runs(*node)).collect();
        for node in nodes {
            let scale = if node == 2 { 60_000.0 } else { 9_000.0 };
            let phase = t / (3.0 + 4.0 * f64::from(node));
            let wave = 1.2 + phase.sin() + 0.4 * (phase * 3.7).sin();
            let traffic = self.traffic.entry(node).or_insert((1_204_113.0, 933_201.0));
            traffic.0 += seconds * scale * wave.max(0.1);
            traffic.1 += seconds * scale * 2.3 * (1.3 + (phase * 1.3).cos()).max(0.1);
        }
    }
}

/// This node's core. While the node is off, that of another one.
fn core(group: &Group) -> &Cluster {
    let here = group.core(HERE).or_else(|| group.cores().next().map(|(_, core)| core));
    here.expect("most of the nodes are on, or nothing could switch one off")
}

/// The status of the core, with the timers of failure detection.
fn status(group: &Group) -> ClusterStatus {
    let core = core(group);
    ClusterStatus { detection: Some(core.state().timing().summary()), ..core.status() }
}

fn boot(group: &mut Group, node: NodeId, state: &ClusterState, now: Timestamp) {
    group.boot(node, state.clone());
    group.push(node, Event::Clock { wall: now.as_second() });
    group.push(node, Event::Watchdog { timeout_ms: Some(WATCHDOG_MS) });
}

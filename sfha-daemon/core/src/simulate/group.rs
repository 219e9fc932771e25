//! A simulated group of cores with one agreed message order. Actions take as long as they may, and succeed
//! unless they are known to fail.
//!
//! ```text
//!   advance() ──a node and an event──▶ the node's core ──actions──▶ carry_out() ──▶ further events, by their time
//! ```
//!
//! The cores alone decide which node holds what. Unlike in the seeded simulation of the tests, the only failures are
//! the requested events.

mod actions;
mod corosync;
mod gone;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use sfha_proto::status::ResourceProblem;

use crate::action::{Action, Answered};
use crate::agreement::message::GroupMessage;
use crate::cluster::{Cluster, Settings};
use crate::event::{Event, LeaveReason};
use crate::fencing::{PowerCall, RunId};
use crate::ids::{ActionId, Member, NodeId, Ring};
use crate::state::ClusterState;
use crate::time::Time;

/// Delivery of a message to the group, on a LAN.
const MESSAGE_TIME: Duration = Duration::from_millis(1);
/// Adding an address to an interface, or removing it.
const ADDRESS_TIME: Duration = Duration::from_millis(10);
/// Check for other users of an address before it is added.
const PROBE_TIME: Duration = Duration::from_millis(300);
/// Writing the state to disk.
const DISK_TIME: Duration = Duration::from_millis(5);

/// State of a resource on a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ResourceState {
    Starting,
    Active,
    Stopping,
    Stopped,
}

/// A change of a resource's state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transition {
    pub at: Time,
    pub node: NodeId,
    pub name: String,
    pub state: ResourceState,
}

#[derive(Debug)]
enum Scheduled {
    /// A message is delivered, in the order of the sender's ring.
    Ordered(Member, Box<GroupMessage>),
    /// The process leaves the group.
    Left(Member),
    /// An action ends. On success, the resource is in the given state.
    Ended(Member, ActionId, Option<(String, ResourceState)>, Result<(), ResourceProblem>),
    /// A driver call ends.
    Fenced(Member, RunId, NodeId, PowerCall),
    /// Corosync reloads its configuration on all nodes, according to this node's state.
    Reloaded(Member, ActionId),
    /// A removed node stops its Corosync.
    CorosyncStops(NodeId),
    /// A deadline of a core.
    Deadline(Member, Time),
    /// Nodes that reach each other form a ring.
    FormRings,
    /// `ExecStopPost=` has released a resource of a dead daemon.
    Leftovers(NodeId, String),
}

#[derive(Debug)]
struct Machine {
    core: Option<Cluster>,
    pid: u32,
    powered: bool,
    /// The other nodes have seen its process join the group.
    joined: bool,
    side: usize,
    ring: (Ring, BTreeSet<NodeId>),
    deadline: Option<Time>,
    /// Resources that are active on the node.
    active: BTreeSet<String>,
    /// When it stopped to renew the leases of its services.
    leases_ended: Option<Time>,
}

impl Machine {
    fn off(node: NodeId) -> Self {
        Self {
            core: None,
            pid: 0,
            powered: false,
            joined: false,
            side: 0,
            ring: (Ring { node, seq: 0 }, BTreeSet::new()),
            deadline: None,
            active: BTreeSet::new(),
            leases_ended: None,
        }
    }
}

#[derive(Debug)]
pub struct Group {
    /// From the loss of a node to the new ring without it.
    detection: Duration,
    settings: Settings,
    now: Time,
    count: u64,
    rings: u64,
    scheduled: BTreeMap<(Time, u64), Scheduled>,
    queue: VecDeque<(NodeId, Event)>,
    machines: BTreeMap<NodeId, Machine>,
    /// The nodes in Corosync's configuration.
    counted: BTreeSet<NodeId>,
    /// Whether there is a quorum device.
    device: bool,
    /// No node has quorum, whatever the membership.
    no_quorum: bool,
    /// When nodes began to probe for the VIPs of a lost node, before they may take them.
    expected: BTreeMap<(NodeId, String), Time>,
    /// Services that a guard covers, on any node, with their leases.
    pub(super) guarded: BTreeMap<String, Duration>,
    /// Services that cannot be stopped.
    pub(super) stuck: BTreeSet<(NodeId, String)>,
    /// VIPs that a node would fail to acquire, and why.
    pub(super) refused: BTreeMap<(NodeId, String), ResourceProblem>,
    /// Nodes without a direct path to each other, in both orders.
    pub(super) relayed: BTreeSet<(NodeId, NodeId)>,
    /// Time of the last simulated event, and of the first detected loss since.
    pub(super) begin: Time,
    pub(super) noticed: Option<Time>,
    /// Time since then at which a driver switched a node off.
    pub(super) switched_off: Option<Time>,
    pub(super) transitions: Vec<Transition>,
    pub(super) answers: BTreeMap<u64, Result<Answered, sfha_proto::Failure>>,
}

impl Group {
    /// A group of the nodes in `state`, all switched off.
    #[must_use]
    pub fn off(state: &ClusterState, settings: &Settings, now: Time) -> Self {
        Self {
            detection: state.timing().detection(),
            settings: settings.clone(),
            now,
            count: 0,
            rings: 0,
            scheduled: BTreeMap::new(),
            queue: VecDeque::new(),
            machines: state.nodes.keys().map(|id| (*id, Machine::off(*id))).collect(),
            counted: state.nodes.keys().copied().collect(),
            device: state.corosync.qdevice.is_some(),
            no_quorum: false,
            expected: BTreeMap::new(),
            guarded: BTreeMap::new(),
            stuck: BTreeSet::new(),
            refused: BTreeMap::new(),
            relayed: BTreeSet::new(),
            begin: now,
            noticed: None,
            switched_off: None,
            transitions: Vec::new(),
            answers: BTreeMap::new(),
        }
    }

    /// Adds a running node that is in this ring and holds its current resources.
    pub(super) fn running(&mut self, core: Cluster, ring: Ring, nodes: &BTreeSet<NodeId>, pid: u32) {
        self.rings = self.rings.max(ring.seq);
        if let Some(machine) = self.machines.get_mut(&core.me()) {
            (machine.powered, machine.joined) = (true, true);
            machine.pid = pid;
            machine.ring = (ring, nodes.clone());
            machine.active = core.active();
            machine.core = Some(core);
        }
    }

    /// Adds a running node without a daemon.
    pub(super) fn without_daemon(&mut self, node: NodeId, ring: Ring, nodes: &BTreeSet<NodeId>) {
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.powered = true;
            machine.ring = (ring, nodes.clone());
        }
    }

    /// Adds a node that was admitted to the cluster, switched off.
    pub fn add(&mut self, node: NodeId) {
        self.machines.entry(node).or_insert_with(|| Machine::off(node));
        self.counted.insert(node);
        for node in self.machines.keys().copied().collect::<Vec<_>>() {
            self.report_quorum(node);
        }
    }

    #[must_use]
    pub fn now(&self) -> Time {
        self.now
    }

    /// A node's core, if its daemon is running.
    #[must_use]
    pub fn core(&self, node: NodeId) -> Option<&Cluster> {
        self.machines.get(&node)?.core.as_ref()
    }

    pub fn core_mut(&mut self, node: NodeId) -> Option<&mut Cluster> {
        self.machines.get_mut(&node)?.core.as_mut()
    }

    pub fn cores(&self) -> impl Iterator<Item = (NodeId, &Cluster)> + '_ {
        self.machines.iter().filter_map(|(id, machine)| Some((*id, machine.core.as_ref()?)))
    }

    /// The nodes on which a resource is active.
    #[must_use]
    pub fn holders(&self, name: &str) -> Vec<NodeId> {
        self.machines.iter().filter(|(_, machine)| machine.active.contains(name)).map(|(id, _)| *id).collect()
    }

    fn after(&mut self, wait: Duration, scheduled: Scheduled) {
        self.count += 1;
        self.scheduled.insert((self.now + wait, self.count), scheduled);
    }

    fn member(&self, node: NodeId) -> Option<Member> {
        let machine = self.machines.get(&node)?;
        machine.core.as_ref().map(|_| Member { node, pid: machine.pid })
    }

    /// The daemons in the ring of a node.
    fn group_of(&self, node: NodeId) -> BTreeSet<Member> {
        let nodes = self.machines.get(&node).map(|machine| machine.ring.1.clone()).unwrap_or_default();
        nodes.into_iter().filter_map(|id| self.member(id)).collect()
    }

    /// Switches a node on. Its daemon reads `disk` and joins at once.
    pub fn boot(&mut self, node: NodeId, disk: ClusterState) {
        if self.machines.get(&node).is_none_or(|machine| machine.core.is_some()) {
            return;
        }
        let settings = Settings { me: node, ..self.settings.clone() };
        if let Some(machine) = self.machines.get_mut(&node) {
            (machine.powered, machine.joined) = (true, true);
            machine.side = 0;
            machine.pid += 1;
            machine.active.clear();
            machine.deadline = None;
            machine.core = Some(Cluster::new(settings, disk));
        }
        if let Some(member) = self.member(node) {
            self.queue.push_back((node, Event::Connected { member }));
        }
        // A node that is still in its ring only joins the group.
        self.report_quorum(node);
        self.report_members(node, &[]);
        self.after(MESSAGE_TIME, Scheduled::FormRings);
    }

    pub fn cut_power(&mut self, node: NodeId) {
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.powered = false;
            machine.core = None;
            machine.ring = (Ring { node, seq: 0 }, BTreeSet::new());
            machine.active.clear();
        }
        self.after(self.detection, Scheduled::FormRings);
    }

    /// Kills a daemon without a restart. Its node keeps running and releases the daemon's resources.
    pub fn kill_daemon(&mut self, node: NodeId) {
        let Some(gone) = self.member(node) else { return };
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let state = machine.core.take().map(|core| core.state().clone());
        machine.joined = false;
        self.noticed = Some(self.now);
        for name in machine.active.clone() {
            let services = state.as_ref().map(|state| &state.services);
            let service = services.and_then(|services| services.get(&name));
            let takes = service.map_or(ADDRESS_TIME, |service| ms(service.stop_timeout_ms));
            self.after(takes, Scheduled::Leftovers(node, name));
        }
        self.report_members(node, &[(gone, LeaveReason::ProcessDown)]);
    }

    pub(super) fn lose_unit(&mut self, node: NodeId, name: &str) {
        self.set_state(node, name, ResourceState::Stopped);
    }

    /// Splits the network into sides. Nodes that are not listed are on the first one.
    pub fn split(&mut self, sides: &BTreeMap<NodeId, usize>) {
        for (id, machine) in &mut self.machines {
            machine.side = sides.get(id).copied().unwrap_or_default();
        }
        self.after(self.detection, Scheduled::FormRings);
    }

    /// Takes quorum from all nodes, or restores the normal rules.
    pub fn lose_quorum(&mut self, lost: bool) {
        self.no_quorum = lost;
        for node in self.machines.keys().copied().collect::<Vec<_>>() {
            self.report_quorum(node);
        }
    }

    /// Queues an event for a node's core.
    pub fn push(&mut self, node: NodeId, event: Event) {
        self.queue.push_back((node, event));
    }

    /// Makes all members start a new round of synchronisation.
    pub(super) fn begin_round(&mut self) {
        for node in self.cores().map(|(node, _)| node).collect::<Vec<_>>() {
            let members = self.group_of(node);
            self.queue.push_back((node, Event::Membership { members, left: Vec::new() }));
        }
    }

    /// The next event at [`Group::now`], and the node that receives it; `None` if there are no more.
    pub fn advance(&mut self) -> Option<(NodeId, Event)> {
        loop {
            if let Some((node, event)) = self.queue.pop_front() {
                if self.core(node).is_some() {
                    return Some((node, event));
                }
                continue;
            }
            let ((at, _), scheduled) = self.scheduled.pop_first()?;
            self.now = self.now.max(at);
            self.happen(scheduled);
        }
    }

    /// Time of the next event.
    #[must_use]
    pub fn next_at(&self) -> Option<Time> {
        if self.queue.is_empty() { self.scheduled.keys().next().map(|(at, _)| *at) } else { Some(self.now) }
    }

    /// Lets time pass until `end`.
    pub fn run_until(&mut self, end: Time) {
        while self.next_at().is_some_and(|at| at <= end) {
            if let Some((node, event)) = self.queue.pop_front() {
                self.handle_event(node, event);
            } else if let Some(((at, _), scheduled)) = self.scheduled.pop_first() {
                self.now = self.now.max(at);
                self.happen(scheduled);
            }
        }
        self.now = self.now.max(end);
    }

    /// The answers to requests since the last call, by request.
    pub fn take_answers(&mut self) -> BTreeMap<u64, Result<Answered, sfha_proto::Failure>> {
        std::mem::take(&mut self.answers)
    }

    /// Whether only deadlines of cores are left.
    #[must_use]
    pub fn is_quiet(&self) -> bool {
        self.queue.is_empty()
            && self.scheduled.values().all(|scheduled| matches!(scheduled, Scheduled::Deadline(..)))
    }

    fn happen(&mut self, scheduled: Scheduled) {
        match scheduled {
            Scheduled::Ordered(from, message) => {
                if self.member(from.node) == Some(from) {
                    for to in self.group_of(from.node) {
                        let message = (*message).clone();
                        self.queue.push_back((to.node, Event::Delivered { from, message }));
                    }
                }
            }
            Scheduled::Left(member) => {
                if self.member(member.node) == Some(member) {
                    self.stop_removed(member.node);
                    if let Some(machine) = self.machines.get_mut(&member.node) {
                        (machine.core, machine.joined) = (None, false);
                    }
                    self.report_members(member.node, &[(member, LeaveReason::Leave)]);
                }
            }
            Scheduled::Ended(member, id, what, outcome) => {
                if self.member(member.node) != Some(member) {
                    return;
                }
                let what = what.filter(|_| outcome.is_ok());
                if let Some((name, state)) = &what {
                    self.set_state(member.node, name, *state);
                }
                self.queue.push_back((member.node, Event::ActionFinished { id, outcome }));
                if let Some((name, ResourceState::Active)) = what
                    && let Some(lease) = self.guarded.get(&name)
                {
                    let lease_ms = u64::try_from(lease.as_millis()).ok();
                    self.queue.push_back((member.node, Event::Guarded { name, lease_ms }));
                }
            }
            Scheduled::Fenced(member, id, node, call) => self.fenced(member, id, node, call),
            Scheduled::Reloaded(member, id) => {
                self.reload(member.node);
                self.happen(Scheduled::Ended(member, id, None, Ok(())));
            }
            Scheduled::CorosyncStops(node) => self.stop_corosync(node),
            Scheduled::Deadline(member, at) => {
                let due = self.member(member.node) == Some(member);
                if let Some(machine) = self.machines.get_mut(&member.node)
                    && due
                    && machine.deadline == Some(at)
                {
                    machine.deadline = None;
                    self.queue.push_back((member.node, Event::Tick));
                }
            }
            Scheduled::FormRings => self.form_rings(),
            Scheduled::Leftovers(node, name) => {
                if self.core(node).is_none() {
                    self.set_state(node, &name, ResourceState::Stopped);
                }
            }
        }
    }

    fn set_state(&mut self, node: NodeId, name: &str, state: ResourceState) {
        if let Some(machine) = self.machines.get_mut(&node) {
            match state {
                ResourceState::Active => drop(machine.active.insert(name.to_owned())),
                ResourceState::Stopped => drop(machine.active.remove(name)),
                ResourceState::Starting | ResourceState::Stopping => {}
            }
        }
        self.transitions.push(Transition { at: self.now, node, name: name.to_owned(), state });
    }

    /// Passes an event to a core and carries out the resulting actions.
    pub fn handle_event(&mut self, node: NodeId, event: Event) {
        let now = self.now;
        let Some(core) = self.core_mut(node) else { return };
        core.handle_event(event, now);
        let actions: Vec<Action> = std::iter::from_fn(|| core.poll_action()).collect();
        self.carry_out(node, actions);
    }

    /// Schedules the effects of a core's actions, and its next deadline.
    pub fn carry_out(&mut self, node: NodeId, actions: Vec<Action>) {
        for action in actions {
            self.act(node, action);
        }
        let Some(member) = self.member(node) else { return };
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let deadline = machine.core.as_ref().and_then(Cluster::poll_timeout).map(|(at, _)| at);
        if let Some(at) = deadline.filter(|at| machine.deadline != Some(*at)) {
            machine.deadline = Some(at);
            self.after(at - self.now, Scheduled::Deadline(member, at));
        }
    }
}

fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

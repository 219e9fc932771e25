//! Fencing: a lost node is switched off before another node takes its resources.
//!
//! Every member runs a [`Fencing`] coordinator. It decides by the replicated [`FencingState`], which only ordered
//! commands change, and by what this node has seen. One member acts: the leader of the side that has quorum, or the
//! lowest other member if the leader itself is to be fenced. It proposes each step and calls a fence driver only once
//! the step is applied. A new leader finds the phase in the state and continues from there.
//!
//! Rules that must never be broken:
//!
//! * A node counts as harmless ([`FencingView::is_harmless`]) only if it was seen off, if the answer of its driver is
//!   configured as proof, if an operator confirmed that it is off, or if its watchdog must have reset it.
//! * A member is fenced only if an operator asks for it or if a service on it does not stop.
//! * Neither is a node that may still have a lease, until a majority has closed it.
//! * No more fencings start in five minutes than configured: a flapping network must not take the cluster down.
//!
//! A node without a sign of life is fenced at once. One that may return by itself has time to do so
//! (`fence_delay_on_node_left`): its daemon or its Corosync is restarting, or it was lost and came back a short while
//! ago, as in a network that keeps failing. An operator can set this delay for every fencing.
//!
//! A node that may hold no resource is not fenced until a resource waits for that fencing:
//! the broken line may be this side's own.
//!
//! For the same reason, an order to power off is only sent once the device accepts connections. If connecting has
//! failed or was slow, the line may just have come back, and the node gets time to return.
//!
//! An order to power a node off cannot be withdrawn. If the node returns, its fencing pauses and the node takes
//! nothing. The fencing ends once the order has timed out, and goes on if the node is lost again before that. The order
//! has probably caused this second loss, so the next order waits for the node to be reported off. It would otherwise
//! hit a node that has started again by itself.
//!
//! With two nodes both sides of a split keep quorum (`two_node`). The side that holds fewer resources then waits
//! longer, so that only one node fences the other. A watchdog proves nothing there: it is fed as long as there is
//! quorum.

mod event;
mod lines;
mod orders;
pub mod outlook;
mod progress;
mod status;
pub mod summary;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use sfha_proto::{ErrorCode, Failure};

use crate::ids::NodeId;
use crate::time::Time;

pub use crate::config::fencing_settings::{FencingSettings, Level};
pub use crate::state::fencing_command::FencingCommand;
pub use crate::state::fencing_state::{Cause, FencingState, Held, Phase, Problem, Proof, Record, Try};
pub use event::{FencingAction, FencingEvent, Outcome, Power, PowerCall, RunId};
pub use status::{FencingStatus, NodeFencing, Plan};

use lines::Lines;
use orders::Orders;
use progress::Run;

/// Fencings that started within this time count against the limit.
pub const STORM_WINDOW: Duration = Duration::from_secs(300);

/// How long a lost node can answer before it counts as one without a sign of life. Its ring notifies it every 20 ms.
const LISTENING_TIME: Duration = Duration::from_millis(300);

/// A node that was lost and came back may be lost again without having failed, for this long.
const UNSTABLE_TIME: Duration = Duration::from_secs(300);

/// A driver call without an answer is given up this long after its own deadline.
const CALL_GRACE: Duration = Duration::from_secs(5);

/// What the cluster last reported to the coordinator.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct GroupReport {
    pub(crate) nodes: BTreeMap<NodeId, String>,
    pub(crate) members: BTreeSet<NodeId>,
    pub(crate) without_daemon: BTreeSet<NodeId>,
    pub(crate) quorate: bool,
    pub(crate) leader: Option<NodeId>,
    pub(crate) two_node: bool,
    pub(crate) holding: BTreeMap<NodeId, u32>,
    pub(crate) maintenance: bool,
    pub(crate) stuck: BTreeMap<NodeId, String>,
    pub(crate) unheard: BTreeSet<NodeId>,
    /// Missing nodes that may hold no resource, and whose fencing no resource waits for.
    bystanders: BTreeSet<NodeId>,
    /// Where leases are in use: their ends on missing nodes; `None` if no majority has closed that node.
    lease_ends: BTreeMap<NodeId, Option<Time>>,
}

/// The fencing coordinator of one node: what this node has seen and started itself. What all members know is in
/// [`FencingState`], which every call is given.
#[derive(Debug, Clone)]
pub struct Fencing {
    me: NodeId,
    settings: FencingSettings,
    group: GroupReport,
    /// Wall-clock time in seconds since 1970, and when it was reported.
    clock: Option<(Time, i64)>,

    /// Since when this side has had quorum without interruption and without that node. From then on the node cannot
    /// have quorum, except with `two_node`.
    lost_at: BTreeMap<NodeId, Time>,
    /// Nodes that have been members since this daemon started.
    seen: BTreeSet<NodeId>,
    /// When nodes were last members again after a loss.
    returned: BTreeMap<NodeId, Time>,
    /// Missing nodes that have answered since their loss.
    heard: BTreeSet<NodeId>,
    /// Nodes that stopped in order, before the group has recorded it.
    left: BTreeSet<NodeId>,
    /// Last episode of nodes that were members again after it: it no longer proves that they are off.
    outdated: BTreeMap<NodeId, u64>,
    /// Nodes that were members again after they stopped in order.
    outdated_excuses: BTreeSet<NodeId>,
    /// When each node's phase changed, as seen by this member.
    entered: BTreeMap<NodeId, Time>,
    /// Fencings that started within [`STORM_WINDOW`].
    begun: Vec<(NodeId, Time)>,
    /// Own proposals that are neither applied nor refused; one for each node.
    proposed: BTreeMap<NodeId, FencingCommand>,
    /// Driver calls in progress; one for each node.
    runs: BTreeMap<NodeId, Run>,
    /// The member that acts on each fencing in progress, as seen by this member.
    acting: BTreeMap<NodeId, NodeId>,
    /// When the power state of a node was last asked for in the present phase.
    asked: BTreeMap<NodeId, Time>,
    /// Why asking for the power state failed.
    status_problems: BTreeMap<NodeId, Problem>,
    lines: Lines,
    orders: Orders,
    /// Nodes that a device has reported as off while their fencing, or its next order, was held back.
    found_off: BTreeSet<NodeId>,

    next_run: u64,
    actions: VecDeque<FencingAction>,
    wake: Option<(Time, &'static str)>,
}

/// A coordinator together with the replicated state, for reading.
#[derive(Debug, Clone, Copy)]
pub struct FencingView<'a> {
    own: &'a Fencing,
    state: &'a FencingState,
}

impl Fencing {
    /// A coordinator that has seen nothing yet.
    #[must_use]
    pub fn new(me: NodeId, settings: FencingSettings) -> Self {
        Self {
            me,
            settings,
            group: GroupReport::default(),
            clock: None,
            lost_at: BTreeMap::new(),
            seen: BTreeSet::new(),
            returned: BTreeMap::new(),
            heard: BTreeSet::new(),
            left: BTreeSet::new(),
            outdated: BTreeMap::new(),
            outdated_excuses: BTreeSet::new(),
            entered: BTreeMap::new(),
            begun: Vec::new(),
            proposed: BTreeMap::new(),
            runs: BTreeMap::new(),
            acting: BTreeMap::new(),
            asked: BTreeMap::new(),
            status_problems: BTreeMap::new(),
            lines: Lines::default(),
            orders: Orders::default(),
            found_off: BTreeSet::new(),
            next_run: 0,
            actions: VecDeque::new(),
            wake: None,
        }
    }

    /// Changes the settings. A driver call in progress continues.
    pub fn configure(&mut self, settings: FencingSettings, state: &FencingState, now: Time) {
        self.settings = settings;
        self.settle(state, now);
    }

    /// The state was replaced by a snapshot, and with it the settings.
    pub fn replace(&mut self, settings: FencingSettings, state: &FencingState, now: Time) {
        self.settings = settings;
        self.handle(FencingEvent::Restored, state, now);
    }

    /// The coordinator with the replicated state, for reading.
    #[must_use]
    pub fn with<'a>(&'a self, state: &'a FencingState) -> FencingView<'a> {
        FencingView { own: self, state }
    }

    pub(crate) fn group(&self) -> &GroupReport {
        &self.group
    }

    /// As [`FencingEvent::Unheard`], just before a command is reported as applied.
    pub(crate) fn set_unheard(&mut self, nodes: BTreeSet<NodeId>) {
        self.group.unheard = nodes;
    }

    /// Returns whether they have changed. They count from the next event on.
    pub(crate) fn set_lease_ends(&mut self, ends: BTreeMap<NodeId, Option<Time>>) -> bool {
        std::mem::replace(&mut self.group.lease_ends, ends) != self.group.lease_ends
    }

    /// Returns whether the bystanders have changed.
    /// As with [`Self::set_lease_ends`], they count from the next event on.
    pub(crate) fn set_bystanders(&mut self, nodes: BTreeSet<NodeId>) -> bool {
        std::mem::replace(&mut self.group.bystanders, nodes) != self.group.bystanders
    }

    /// `None` while that node may still serve outside the group.
    fn lease_end(&self, node: NodeId) -> Option<Time> {
        self.group.lease_ends.get(&node).copied().unwrap_or(Some(Time::default()))
    }

    /// Handles one event. `state` is the replicated state after it.
    pub fn handle(&mut self, event: FencingEvent, state: &FencingState, now: Time) {
        match event {
            FencingEvent::Clock { wall } => self.set_clock(wall, state, now),
            FencingEvent::Nodes { nodes } => self.group.nodes = nodes,
            FencingEvent::View { members, without_daemon, quorate, leader, two_node, holding } => {
                self.group.without_daemon = without_daemon;
                self.group.leader = leader;
                self.group.two_node = two_node;
                self.group.holding = holding;
                self.change_view(members, quorate, state, now);
            }
            // Without quorum the node may join others that have it.
            FencingEvent::Left { node } => {
                if self.group.quorate {
                    self.left.insert(node);
                }
            }
            FencingEvent::Heard { node } => {
                if self.group.quorate && !self.group.members.contains(&node) {
                    self.heard.insert(node);
                }
            }
            FencingEvent::Stuck { nodes } => self.group.stuck = nodes,
            FencingEvent::Unheard { nodes } => self.group.unheard = nodes,
            FencingEvent::Maintenance { on } => self.group.maintenance = on,
            FencingEvent::Applied { command, before } => self.applied(&command, before, state, now),
            FencingEvent::Refused { command } => self.answered(&command),
            FencingEvent::Restored => self.restore(state, now),
            FencingEvent::Finished { id, outcome } => self.finished(id, outcome, state, now),
            FencingEvent::Tick => {}
        }
        self.settle(state, now);
    }

    /// The next action.
    pub fn poll_action(&mut self) -> Option<FencingAction> {
        self.actions.pop_front()
    }

    /// When to send [`FencingEvent::Tick`], and why.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<(Time, &'static str)> {
        self.wake
    }

    fn is_excused(&self, state: &FencingState, node: NodeId) -> bool {
        state.excused.contains(&node) && !self.outdated_excuses.contains(&node)
    }

    fn is_outdated(&self, node: NodeId, episode: u64) -> bool {
        self.outdated.get(&node).is_some_and(|known| episode <= *known)
    }

    fn change_view(&mut self, members: BTreeSet<NodeId>, quorate: bool, state: &FencingState, now: Time) {
        if !quorate {
            // Others may have quorum meanwhile: waits and calls of this side no longer count.
            self.lost_at.clear();
            self.heard.clear();
            self.left.clear();
            self.proposed.clear();
            self.runs.clear();
            self.lines.forget_connections();
            self.actions.clear();
        }
        // A node that comes back may have been restarted: what a driver has seen until now says nothing about it.
        for node in &members {
            let joined = !self.group.members.is_empty() && !self.group.members.contains(node);
            if let Some(record) = state.records.get(node)
                && (joined || matches!(record.phase, Phase::Fenced(_)))
            {
                self.found_off.remove(node);
                self.runs.retain(|of, run| of != node || run.call == PowerCall::On);
                // A fencing that only pauses can still end with the answer to a new call.
                if !record.phase.is_under_way() || record.cause.concerns_members() {
                    self.outdated.insert(*node, record.episode);
                }
            }
            if joined
                && self.seen.contains(node)
                && !self.left.contains(node)
                && !state.excused.contains(node)
            {
                self.returned.insert(*node, now);
            }
        }
        self.heard.retain(|node| !members.contains(node));
        self.outdated_excuses.extend(state.excused.intersection(&members));
        self.seen.extend(&members);
        if quorate {
            self.lost_at.retain(|node, _| !members.contains(node));
            self.left.retain(|node| !members.contains(node) || self.group.members.contains(node));
        }
        self.group.members = members;
        self.group.quorate = quorate;
        self.note_lost(now);
    }

    /// Starts the wait for each missing node once this side has quorum.
    fn note_lost(&mut self, now: Time) {
        if self.group.quorate {
            for node in self.group.nodes.keys().filter(|node| !self.group.members.contains(node)) {
                self.lost_at.entry(*node).or_insert(now);
            }
        }
    }

    fn answered(&mut self, command: &FencingCommand) {
        if self.proposed.get(&command.node()) == Some(command) {
            self.proposed.remove(&command.node());
        }
    }

    fn applied(
        &mut self,
        command: &FencingCommand,
        before: Option<(u64, Phase)>,
        state: &FencingState,
        now: Time,
    ) {
        self.answered(command);
        let node = command.node();
        let member = self.group.members.contains(&node);
        if matches!(command, FencingCommand::Excuse { .. } | FencingCommand::Forget { .. }) {
            self.left.remove(&node);
        }
        let excuse = matches!(command, FencingCommand::Excuse { .. });
        if excuse && member {
            self.outdated_excuses.insert(node);
        } else if excuse || !state.excused.contains(&node) {
            self.outdated_excuses.remove(&node);
        }
        if let FencingCommand::HandOver { to, .. } = command {
            self.acting.insert(node, *to);
        }
        if let Some((_, phase)) = &before {
            self.orders.applied(command, phase, now);
        }
        let after = phase_of(state, node);
        if before != after {
            self.entered.insert(node, now);
            self.asked.remove(&node);
            self.lines.next_phase(node, after.as_ref().map(|(episode, _)| *episode));
            // A call of the last phase is of no use in the next one.
            self.runs.retain(|of, run| *of != node || run.call == PowerCall::On);
            self.status_problems.remove(&node);
            if !matches!(after, Some((_, Phase::Delayed))) {
                self.found_off.remove(&node);
            }
        }
        match after {
            Some((_, Phase::Fencing(_))) if matches!(before, Some((_, Phase::Delayed))) => {
                self.begun.push((node, now));
            }
            None if before.is_some()
                && matches!(command, FencingCommand::Clear { is_unordered: true, .. }) =>
            {
                if let Some(last) = self.begun.iter().rposition(|(of, _)| *of == node) {
                    self.begun.remove(last);
                }
            }
            Some((episode, Phase::Fenced(_))) if member => {
                self.outdated.insert(node, episode);
            }
            _ => {}
        }
    }

    /// Until the wall-clock time is known, every recorded start counts as recent.
    fn set_clock(&mut self, wall: i64, state: &FencingState, now: Time) {
        if self.clock.replace((now, wall)).is_none() {
            self.begun = self.recently_begun(state, now);
        }
    }

    /// Recorded starts that count against the limit, as if they had happened now: clocks differ between nodes, and
    /// waiting too long is safer than too many fencings. A start without a known time counts, too.
    fn recently_begun(&self, state: &FencingState, now: Time) -> Vec<(NodeId, Time)> {
        let (wall, window) = (self.wall(now), i64::try_from(STORM_WINDOW.as_secs()).unwrap_or(i64::MAX));
        let recent = |at: i64| wall == 0 || at == 0 || wall.saturating_sub(at) < window;
        state.begun.iter().filter(|begun| recent(begun.at)).map(|begun| (begun.node, now)).collect()
    }

    fn restore(&mut self, state: &FencingState, now: Time) {
        self.begun = self.recently_begun(state, now);
        self.entered = state.records.keys().map(|node| (*node, now)).collect();
        // The snapshot includes what this node missed. Only records of current members are outdated.
        let here = |node: &NodeId| self.group.members.contains(node);
        let fenced = |record: &Record| matches!(record.phase, Phase::Fenced(_));
        let records = state.records.iter().filter(|(node, record)| here(node) && fenced(record));
        self.outdated = records.map(|(node, record)| (*node, record.episode)).collect();
        self.outdated_excuses = state.excused.iter().copied().filter(here).collect();
        self.proposed.clear();
        self.runs.clear();
        self.lines.forget_connections();
        self.acting.clear();
        self.asked.clear();
        self.status_problems.clear();
        self.found_off.clear();
        self.orders.restored(state, now);
    }

    pub(crate) fn wall(&self, now: Time) -> i64 {
        self.clock
            .map_or(0, |(read_at, wall)| wall + i64::try_from(now.since(read_at).as_secs()).unwrap_or(0))
    }

    /// The member that fences that node: the leader, or the lowest other member if the leader is to be fenced.
    fn actor(&self, node: NodeId) -> Option<NodeId> {
        match self.group.leader {
            Some(leader) if leader != node => Some(leader),
            Some(_) => self.group.members.iter().copied().find(|member| *member != node),
            None => None,
        }
    }

    fn name(&self, node: NodeId) -> String {
        self.group.nodes.get(&node).cloned().unwrap_or_default()
    }

    fn levels(&self, node: NodeId) -> &[Level] {
        self.group.nodes.get(&node).map_or(&[], |name| self.settings.levels_of(name))
    }

    /// The levels that have a driver, with their index.
    fn drivers(&self, node: NodeId) -> impl Iterator<Item = (usize, &Level)> {
        self.levels(node).iter().enumerate().filter(|(_, level)| **level != Level::Watchdog)
    }

    /// When the node's watchdog must have reset it, unless it had released everything before.
    fn watchdog_over_at(&self, state: &FencingState, node: NodeId) -> Option<Time> {
        if self.group.two_node || !self.levels(node).contains(&Level::Watchdog) {
            return None;
        }
        let timeout = *state.watchdogs.get(&node)?;
        let wait = timeout.saturating_add(self.settings.safety.watchdog_margin_ms);
        Some(self.lease_end(node)?.max(*self.lost_at.get(&node)?) + Duration::from_millis(wait))
    }
}

impl<'a> FencingView<'a> {
    /// The replicated state.
    #[must_use]
    pub fn state(&self) -> &'a FencingState {
        self.state
    }

    /// Whether other nodes may take the resources of a lost node: it was fenced, or it stopped in order. Always false
    /// without quorum, when the state may be old, and for members, which release their resources when asked.
    #[must_use]
    pub fn is_harmless(&self, node: NodeId) -> bool {
        self.own.group.quorate && !self.own.group.members.contains(&node) && self.is_recorded_harmless(node)
    }

    /// Whether the state records `node` as harmless, and this node has not met it since.
    /// Unlike `is_harmless`, this needs no quorum.
    pub(crate) fn is_recorded_harmless(&self, node: NodeId) -> bool {
        match self.state.records.get(&node) {
            Some(record) => {
                matches!(record.phase, Phase::Fenced(_)) && !self.own.is_outdated(node, record.episode)
            }
            None => self.own.is_excused(self.state, node),
        }
    }

    /// Checks a command that an operator asks for.
    ///
    /// # Errors
    /// `not-found`, `already-so`, `node-online` (confirming or switching on a member), `no-candidate` (no other node
    /// could fence it), `fence-target` (no driver is configured for it), `no-quorum`.
    pub fn may_propose(&self, command: &FencingCommand) -> Result<(), Failure> {
        let node = command.node();
        let Some(name) = self.own.group.nodes.get(&node) else {
            return Err(Failure::new(ErrorCode::NotFound)
                .with("kind", "node")
                .with("name", node.to_string()));
        };
        if !self.own.group.quorate {
            return Err(ErrorCode::NoQuorum.into());
        }
        let online = self.own.group.members.contains(&node);
        match command {
            FencingCommand::Confirm { .. } | FencingCommand::SwitchOn { .. } if online => {
                return Err(Failure::new(ErrorCode::NodeOnline).with("name", name.clone()));
            }
            FencingCommand::Suspect { .. } | FencingCommand::SwitchOn { .. } => {
                if self.own.actor(node).is_none() {
                    return Err(Failure::new(ErrorCode::NoCandidate)
                        .with("name", name.clone())
                        .with("what", "fencing"));
                }
                if self.own.drivers(node).next().is_none() {
                    return Err(no_driver(name));
                }
            }
            FencingCommand::Step { .. }
            | FencingCommand::Confirm { .. }
            | FencingCommand::HandOver { .. }
            | FencingCommand::Clear { .. }
            | FencingCommand::Excuse { .. }
            | FencingCommand::Watchdog { .. }
            | FencingCommand::SwitchedOn { .. }
            | FencingCommand::Forget { .. } => {}
        }
        self.state.clone().apply(command)
    }
}

/// Episode and phase of a node's fencing.
pub(crate) fn phase_of(state: &FencingState, node: NodeId) -> Option<(u64, Phase)> {
    state.records.get(&node).map(|record| (record.episode, record.phase.clone()))
}

/// No driver is configured that could switch that node.
fn no_driver(name: &str) -> Failure {
    Failure::new(ErrorCode::FenceTarget)
        .with("driver", "stonith")
        .with("name", name)
        .with("value", "stonith.nodes")
}

#[cfg(test)]
mod tests;

//! Connects the fencing coordinator ([`crate::fencing`]) with the cluster.
//!
//! The coordinator is told of a change of members at once, before the members agree. Its proposals wait until they do.
//! With fencing on, no resource of a lost node is taken before that node is harmless.

use std::collections::{BTreeMap, BTreeSet};

use sfha_proto::{ErrorCode, Failure};

use super::Grants;
use crate::action::Action;
use crate::agreement::ledger::Slot;
use crate::cluster::log::proposals::{Proposals, Unapplied};
use crate::cluster::membership::{GroupContext, is_removed};
use crate::cluster::outbox::Outbox;
use crate::config::fencing_settings::{FencingSettings, OnStopFailure};
use crate::fencing::{Fencing, FencingAction, FencingEvent, FencingView, Outcome, Phase, RunId, phase_of};
use crate::ids::{Member, NodeId};
use crate::probing::notice::Presence;
use crate::state::ClusterState;
use crate::state::command::Command;
use crate::state::fencing_command::FencingCommand;
use crate::time::Time;
use crate::timing::millis;

/// The coordinator, and what this node reports to it or to the group.
#[derive(Debug, Clone)]
pub(crate) struct ClusterFencing {
    coordinator: Fencing,
    /// Number of resources on each node when it was last a member of an operational group.
    holding: BTreeMap<NodeId, u32>,
    /// Timeout of this node's watchdog in milliseconds, `None` if it does not run; unknown until the daemon reports it.
    watchdog: Option<Option<u64>>,
    /// The command that recorded this node's return, and the nodes that have written it, until they are enough. If it
    /// were lost, this node would count as harmless again.
    unwritten_return: Option<((Member, u64), BTreeSet<NodeId>)>,
}

/// The fencing state before a command.
#[derive(Debug)]
pub(crate) struct Before {
    /// Episode and phase of the node that the command is about.
    phase: Option<(u64, Phase)>,
    excused: BTreeSet<NodeId>,
}

impl Before {
    pub(crate) fn of(command: &Command, state: &ClusterState) -> Self {
        let node = match command {
            Command::Fencing { command } => Some(command.node()),
            Command::RemoveNode { node } => Some(*node),
            _ => None,
        };
        let phase = node.and_then(|node| phase_of(&state.fencing, node));
        Self { phase, excused: state.fencing.excused.clone() }
    }
}

/// With a quorum device a lost node notices later that it has lost quorum, and feeds its watchdog until then.
pub(crate) fn settings(state: &ClusterState) -> FencingSettings {
    let mut settings = state.stonith.clone();
    let margin = &mut settings.safety.watchdog_margin_ms;
    *margin = margin.saturating_add(millis(state.timing().device_skew()));
    settings
}

/// Whether a fencing device may be about to power `node` off. Placement ignores this, because it has to give the same
/// result as in the previous release.
pub(crate) fn awaits_power_off(state: &ClusterState, node: NodeId) -> bool {
    let record = state.fencing.records.get(&node).filter(|_| state.stonith.gates());
    record.is_some_and(|record| match record.phase {
        // The fencing of a member is retried for as long as it fails, so a wait for it would never end.
        Phase::Failed { .. } => !record.cause.concerns_members(),
        _ => record.phase.is_under_way(),
    })
}

impl ClusterFencing {
    pub(crate) fn new(me: NodeId, state: &ClusterState) -> Self {
        let mut coordinator = Fencing::new(me, settings(state));
        coordinator.handle(FencingEvent::Restored, &state.fencing, Time::BEGIN);
        Self { coordinator, holding: BTreeMap::new(), watchdog: None, unwritten_return: None }
    }

    /// The same on another node, as far as it has reported. `now` is the time at which it starts.
    pub(crate) fn as_member(&self, me: NodeId, state: &ClusterState, now: Time) -> Self {
        let mut coordinator = Fencing::new(me, state.stonith.clone());
        coordinator.handle(FencingEvent::Restored, &state.fencing, now);
        let watchdog = Some(state.fencing.watchdogs.get(&me).copied());
        Self { coordinator, holding: self.holding.clone(), watchdog, unwritten_return: None }
    }

    /// Corosync is gone.
    pub(crate) fn reset(&mut self) {
        self.holding.clear();
    }

    pub(crate) fn set_watchdog(&mut self, timeout_ms: Option<u64>) {
        self.watchdog = Some(timeout_ms);
    }

    /// This command has recorded that this node is no longer harmless.
    pub(crate) fn returned(&mut self, command: (Member, u64)) {
        self.unwritten_return = Some((command, BTreeSet::new()));
    }

    /// A node has written a command. Once an epoch is established, its whole state is on enough disks.
    pub(crate) fn written(&mut self, by: NodeId, command: (Member, u64), needed: usize, establishes: bool) {
        self.unwritten_return.take_if(|(own, nodes)| {
            nodes.extend((*own == command).then_some(by));
            establishes || nodes.len() >= needed
        });
    }

    pub(super) fn is_return_written(&self) -> bool {
        self.unwritten_return.is_none()
    }

    /// In seconds since 1970.
    pub(crate) fn wall(&self, now: Time) -> i64 {
        self.coordinator.wall(now)
    }

    pub(crate) fn set_clock(&mut self, wall: i64, state: &ClusterState, now: Time) {
        self.handle(FencingEvent::Clock { wall }, state, now);
    }

    pub(crate) fn finished(&mut self, id: RunId, outcome: Outcome, state: &ClusterState, now: Time) {
        self.handle(FencingEvent::Finished { id, outcome }, state, now);
    }

    pub(crate) fn node_left(&mut self, node: NodeId, state: &ClusterState, now: Time) {
        self.handle(FencingEvent::Left { node }, state, now);
    }

    pub(crate) fn refused(&mut self, commands: Unapplied, state: &ClusterState, now: Time) {
        for command in commands {
            self.handle(FencingEvent::Refused { command }, state, now);
        }
    }

    /// A snapshot replaced the state.
    pub(crate) fn state_replaced(&mut self, state: &ClusterState, now: Time) {
        self.coordinator.replace(settings(state), &state.fencing, now);
    }

    pub(crate) fn deadline(&self) -> Option<(Time, &'static str)> {
        self.coordinator.poll_timeout()
    }

    fn handle(&mut self, event: FencingEvent, state: &ClusterState, now: Time) {
        self.coordinator.handle(event, &state.fencing, now);
    }

    /// Fencings, as this node knows them.
    pub(crate) fn view<'a>(&'a self, cx: &GroupContext<'a>) -> FencingView<'a> {
        self.coordinator.with(&cx.state.fencing)
    }

    /// A node outside a ring has answered its members.
    pub(crate) fn presence_reported(&mut self, cx: &GroupContext<'_>, presence: Presence, now: Time) {
        if cx.membership.group.quorum_ring() == Some(presence.ring) {
            self.handle(FencingEvent::Heard { node: presence.node }, cx.state, now);
        }
    }

    /// Fencing is on, and that node is harmless.
    pub(super) fn is_fenced(&self, cx: &GroupContext<'_>, node: NodeId) -> bool {
        cx.state.stonith.gates() && self.view(cx).is_harmless(node)
    }

    pub(crate) fn applied(
        &mut self,
        cx: &GroupContext<'_>,
        proposals: &Proposals,
        command: &Command,
        before: Before,
        now: Time,
    ) {
        let unheard = unheard_nodes(cx, proposals);
        self.coordinator.set_unheard(unheard);
        let applied = |command, before| FencingEvent::Applied { command, before };
        match command {
            Command::Fencing { command } => {
                self.handle(applied((**command).clone(), before.phase), cx.state, now);
            }
            Command::RemoveNode { node } => {
                let command = FencingCommand::Forget { node: *node };
                self.handle(applied(command, before.phase), cx.state, now);
            }
            Command::AddNode { .. } => {
                for node in cx.state.fencing.excused.difference(&before.excused) {
                    let command = FencingCommand::Excuse { node: *node };
                    self.handle(applied(command, None), cx.state, now);
                }
            }
            Command::Configure { .. } => {
                self.coordinator.configure(settings(cx.state), &cx.state.fencing, now);
            }
            _ => {}
        }
    }

    /// Why a command of an operator that concerns fencing is refused.
    pub(crate) fn cannot_fence(&self, cx: &GroupContext<'_>, command: &Command) -> Option<Failure> {
        match command {
            Command::Fencing { command } => self.view(cx).may_propose(command).err(),
            // Once it is removed, nothing checks any more whether it is off.
            Command::RemoveNode { node } => {
                let known = cx.state.nodes.get(node)?;
                let dangerous = cx.membership.is_quorate() && self.unfenced(cx).contains(node);
                dangerous.then(|| Failure::new(ErrorCode::NotFenced).with("name", known.name.clone()))
            }
            _ => None,
        }
    }

    /// With fencing on: nodes that are missing and may still hold resources.
    pub(crate) fn unfenced(&self, cx: &GroupContext<'_>) -> BTreeSet<NodeId> {
        if !cx.state.stonith.gates() {
            return BTreeSet::new();
        }
        let here = cx.membership.daemons();
        let away = cx.state.nodes.keys().filter(|node| !here.contains(*node));
        away.filter(|node| !self.view(cx).is_harmless(**node)).copied().collect()
    }

    /// The missing nodes that hold nothing, with or without fencing.
    pub(crate) fn harmless(&self, cx: &GroupContext<'_>) -> BTreeSet<NodeId> {
        cx.state.nodes.keys().copied().filter(|node| self.view(cx).is_recorded_harmless(*node)).collect()
    }

    /// The group knows this node's watchdog timeout, or waits longer. Before that this node takes nothing: the others
    /// would not wait for the watchdog.
    pub(super) fn watchdog_is_known(&self, cx: &GroupContext<'_>) -> bool {
        let known = cx.state.fencing.watchdogs.get(&cx.me);
        match (known, self.watchdog.flatten()) {
            (Some(known), Some(timeout)) => timeout <= *known,
            (Some(_), None) => false,
            (None, _) => true,
        }
    }

    fn report_watchdog(&self, cx: &GroupContext<'_>, proposals: &mut Proposals, out: &mut Outbox, now: Time) {
        let node = cx.me;
        let may = cx.membership.is_established() && !is_removed(cx);
        let Some(timeout_ms) = self.watchdog.filter(|_| may) else { return };
        if cx.state.fencing.watchdogs.get(&node).copied() == timeout_ms {
            return;
        }
        let command = Command::Fencing { command: Box::new(FencingCommand::Watchdog { node, timeout_ms }) };
        if !proposals.has_own(|own| *own == command) {
            proposals.propose(cx, out, None, command, now);
        }
    }
}

impl Grants {
    /// Reports changes to the coordinator, and carries out its actions.
    pub(super) fn fence(
        &mut self,
        cx: &GroupContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        now: Time,
    ) {
        self.count_holdings(cx);
        self.report_to_fencing(cx, proposals, now);
        self.fencing.report_watchdog(cx, proposals, out, now);
        while let Some(action) = self.fencing.coordinator.poll_action() {
            match action {
                FencingAction::Propose(command) => {
                    proposals.propose(cx, out, None, Command::Fencing { command: Box::new(command) }, now);
                }
                FencingAction::Run { id, node, name, level, call, deadline_ms } => {
                    out.push(Action::Fence { id, node, name, level, call, deadline_ms });
                }
            }
        }
    }

    pub(crate) fn report_to_fencing(&mut self, cx: &GroupContext<'_>, proposals: &Proposals, now: Time) {
        let known = &self.fencing.coordinator.group().nodes;
        let nodes = &cx.state.nodes;
        if known.len() != nodes.len() || !nodes.iter().all(|(id, node)| known.get(id) == Some(&node.name)) {
            let nodes = nodes.iter().map(|(id, node)| (*id, node.name.clone())).collect();
            self.fencing.handle(FencingEvent::Nodes { nodes }, cx.state, now);
        }
        let maintenance = cx.state.maintenance;
        if self.fencing.coordinator.group().maintenance != maintenance {
            self.fencing.handle(FencingEvent::Maintenance { on: maintenance }, cx.state, now);
        }
        // First: the view may name a node that has just gone.
        let ends = cx.membership.outside_nodes(cx).map(|node| (node, self.missing_leases.end_of(cx, node)));
        let ends = ends.filter(|_| cx.membership.lease.is_in_use()).collect();
        let bystanders = self.bystanders(cx);
        let has_changed = self.fencing.coordinator.set_lease_ends(ends)
            | self.fencing.coordinator.set_bystanders(bystanders);
        self.report_view(cx, now);
        let stuck = self.stuck_members(cx);
        if self.fencing.coordinator.group().stuck != stuck {
            self.fencing.handle(FencingEvent::Stuck { nodes: stuck }, cx.state, now);
        }
        let unheard = unheard_nodes(cx, proposals);
        if self.fencing.coordinator.group().unheard != unheard {
            self.fencing.handle(FencingEvent::Unheard { nodes: unheard }, cx.state, now);
        }
        if has_changed || self.fencing.deadline().is_some_and(|(at, _)| at <= now) {
            self.fencing.handle(FencingEvent::Tick, cx.state, now);
        }
    }

    /// The missing nodes that `only` bars from all resources. The set is empty while a lost resource waits for its
    /// takeover, because one of these nodes may still have that resource.
    pub(super) fn bystanders(&self, cx: &GroupContext<'_>) -> BTreeSet<NodeId> {
        let names = || cx.state.vips.keys().chain(cx.state.services.keys());
        if !cx.state.stonith.enabled || names().next().is_none() {
            return BTreeSet::new();
        }
        let is_lost = |name: &String| matches!(self.ledger.slots.get(name), Some(Slot::Lost { .. }));
        let waits = |name: &String| is_lost(name) && !cx.state.stopped.contains(name);
        let is_idle = |node: &NodeId| {
            self.fencing.holding.get(node).is_none_or(|count| *count == 0)
                && !names().any(|name| cx.state.allows(name, *node) || waits(name))
        };
        cx.state
            .nodes
            .keys()
            .copied()
            .filter(|it| !cx.membership.daemons().contains(it))
            .filter(is_idle)
            .collect()
    }

    fn report_view(&mut self, cx: &GroupContext<'_>, now: Time) {
        let (members, quorate) = (cx.membership.daemons(), cx.membership.is_quorate_throughout());
        // If no node may take resources, one must fence all the same. Not if its state may be old: a fencing that is in
        // progress there may be over.
        let may_fence =
            cx.membership.is_established() || (cx.membership.is_operational() && cx.state.is_provisional());
        let first = || cx.membership.rounds.first().map(|member| member.node);
        let leader = self.leader(cx).or_else(first).filter(|_| may_fence);
        let two_node = cx.state.nodes.len() == 2 && cx.state.corosync.qdevice.is_none();
        let down = cx.membership.group.down();
        let is_in_ring = |id: &NodeId| cx.membership.group.is_online(*id) && !down.contains(id);
        let may_restart = |id: &NodeId| !members.contains(id) && is_in_ring(id);
        let without_daemon = cx.state.nodes.keys().copied().filter(may_restart).collect();
        let known = self.fencing.coordinator.group();
        let same = (&known.members, known.quorate, known.leader, known.two_node, &known.holding)
            == (members, quorate, leader, two_node, &self.fencing.holding)
            && known.without_daemon == without_daemon;
        if !same {
            let (members, holding) = (members.clone(), self.fencing.holding.clone());
            let view = FencingEvent::View { members, without_daemon, quorate, leader, two_node, holding };
            self.fencing.handle(view, cx.state, now);
        }
    }

    /// A missing node keeps its last count, so that both sides of a split compare the same numbers.
    fn count_holdings(&mut self, cx: &GroupContext<'_>) {
        if !cx.membership.is_operational() || !cx.state.stonith.enabled {
            return;
        }
        let mut counts: BTreeMap<NodeId, u32> =
            cx.membership.daemons().iter().copied().map(|node| (node, 0)).collect();
        // A member that is too old takes what is free, although this ledger gives it to no node.
        let old = cx.membership.rounds.old_member().map(|(node, _)| node);
        for name in self.ledger.slots.keys() {
            if let Some(count) = self.ledger.holder(name).or(old).and_then(|node| counts.get_mut(&node)) {
                *count += 1;
            }
        }
        self.fencing.holding.extend(counts);
        self.fencing.holding.retain(|node, _| cx.state.nodes.contains_key(node));
    }

    /// Members to be fenced because a resource on them does not stop, with that resource.
    pub(crate) fn stuck_members(&self, cx: &GroupContext<'_>) -> BTreeMap<NodeId, String> {
        if !cx.membership.is_operational() {
            return self.fencing.coordinator.group().stuck.clone();
        }
        let is_critical = |name: &String| cx.state.services.get(name).is_some_and(|found| found.critical);
        let stuck = self.ledger.stuck.iter().filter(|(name, _)| match cx.state.stonith.on_stop_failure {
            OnStopFailure::Fence => true,
            OnStopFailure::FenceCritical => is_critical(name),
            OnStopFailure::Wait => false,
        });
        stuck.map(|(name, node)| (*node, name.clone())).collect()
    }

    /// That node has announced its end, and no member knows of anything that it still holds.
    pub(crate) fn has_released_all(&self, cx: &GroupContext<'_>, node: NodeId) -> bool {
        cx.membership.rounds.is_in_step()
            && self.ledger.leaving.contains(&node)
            && !self.ledger.gives_any_to(node)
            && !self.ledger.stale.iter().any(|(_, by)| *by == node)
            && !self.ledger.stuck.values().any(|by| *by == node)
    }

    /// Fencing commands are not repeated after the situation has changed.
    pub(crate) fn drop_fencing_proposals(
        &mut self,
        cx: &GroupContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        code: ErrorCode,
        now: Time,
    ) {
        // The coordinator needs the new situation first: it may propose something else at once.
        self.report_to_fencing(cx, proposals, now);
        let dropped = proposals.drop_unapplied_fencings(out, code);
        self.fencing.refused(dropped, cx.state, now);
    }
}

/// Nodes about which this one has applied fencing commands that too few other members have acknowledged.
fn unheard_nodes(cx: &GroupContext<'_>, proposals: &Proposals) -> BTreeSet<NodeId> {
    let node = |command: &Command| match command {
        Command::Fencing { command } => Some(command.node()),
        _ => None,
    };
    proposals.unheard(cx).filter_map(node).collect()
}

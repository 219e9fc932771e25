//! Coordinators of one group with ordered commands. The tests answer the driver calls.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::ErrorCode;

use crate::fencing::*;
use crate::ids::NodeId;
use crate::state::fencing_state::Happened;
use crate::time::Time;

pub fn settings(levels: &[Level]) -> FencingSettings {
    FencingSettings { enabled: true, levels: levels.to_vec(), ..FencingSettings::off() }
}

pub fn problem(code: ErrorCode) -> Problem {
    Problem { code, details: BTreeMap::new() }
}

pub fn watchdog(node: NodeId, timeout_ms: Option<u64>) -> FencingCommand {
    FencingCommand::Watchdog { node, timeout_ms }
}

/// A coordinator with its replicated state.
#[derive(Debug, Clone)]
pub struct Machine {
    fencing: Fencing,
    state: FencingState,
}

impl Machine {
    pub fn new(node: NodeId, settings: FencingSettings) -> Self {
        Self { fencing: Fencing::new(node, settings), state: FencingState::default() }
    }

    pub fn handle(&mut self, event: FencingEvent, now: Time) {
        self.fencing.handle(event, &self.state, now);
    }

    pub fn apply(&mut self, command: &FencingCommand, now: Time) {
        let before = phase_of(&self.state, command.node());
        let command = command.clone();
        let event = match self.state.apply(&command) {
            Ok(()) => FencingEvent::Applied { command, before },
            Err(_) => FencingEvent::Refused { command },
        };
        self.handle(event, now);
    }

    pub fn restore(&mut self, state: FencingState, now: Time) {
        self.state = state;
        self.handle(FencingEvent::Restored, now);
    }

    pub fn poll_action(&mut self) -> Option<FencingAction> {
        self.fencing.poll_action()
    }

    pub fn poll_timeout(&self) -> Option<(Time, &'static str)> {
        self.fencing.poll_timeout()
    }

    pub fn view(&self) -> FencingView<'_> {
        self.fencing.with(&self.state)
    }
}

/// A driver call without an answer.
#[derive(Debug, Clone)]
pub struct Pending {
    pub by: NodeId,
    pub node: NodeId,
    pub id: RunId,
    pub call: PowerCall,
    pub at: Time,
    /// Episode of its fencing, and whether an operator requested it.
    pub episode: Option<(u64, bool)>,
}

#[derive(Debug)]
pub struct Group {
    pub now: Time,
    pub holding: BTreeMap<NodeId, u32>,
    pub two_node: bool,
    /// Devices accept connections at once.
    pub has_line: bool,
    settings: FencingSettings,
    quorate: bool,
    machines: BTreeMap<NodeId, Machine>,
    pub members: BTreeSet<NodeId>,
    pending: Vec<Pending>,
    /// Lost members whose Corosync is still in the ring.
    pub without_daemon: BTreeSet<NodeId>,
    /// A split of two nodes, both with quorum.
    halves: bool,
}

impl Group {
    pub fn new(nodes: NodeId, settings: &FencingSettings) -> Self {
        let mut group = Self {
            now: Time::from_micros(1_000_000),
            holding: BTreeMap::new(),
            two_node: false,
            has_line: true,
            settings: settings.clone(),
            quorate: true,
            machines: BTreeMap::new(),
            members: (1..=nodes).collect(),
            pending: Vec::new(),
            without_daemon: BTreeSet::new(),
            halves: false,
        };
        for node in 1..=nodes {
            group.start(node);
        }
        group.view();
        group
    }

    fn start(&mut self, node: NodeId) {
        let mut machine = Machine::new(node, self.settings.clone());
        let names = (1..=self.machines.len().max(self.members.len()))
            .map(|id| NodeId::try_from(id).unwrap())
            .map(|id| (id, format!("n{id}")))
            .collect();
        machine.handle(FencingEvent::Clock { wall: 1_700_000_000 }, self.now);
        machine.handle(FencingEvent::Nodes { nodes: names }, self.now);
        self.machines.insert(node, machine);
    }

    pub fn machine(&self, node: NodeId) -> FencingView<'_> {
        self.machines[&node].view()
    }

    pub fn copy(&self, node: NodeId) -> Machine {
        self.machines[&node].clone()
    }

    fn sides(&self) -> Vec<BTreeSet<NodeId>> {
        if self.halves {
            self.members.iter().map(|node| BTreeSet::from([*node])).collect()
        } else {
            vec![self.members.clone()]
        }
    }

    fn each(&mut self, event: &FencingEvent) {
        for node in self.members.clone() {
            self.machines.get_mut(&node).unwrap().handle(event.clone(), self.now);
        }
        self.run();
    }

    pub fn view(&mut self) {
        for side in self.sides() {
            let event = FencingEvent::View {
                members: side.clone(),
                without_daemon: self.without_daemon.clone(),
                quorate: self.quorate,
                leader: side.first().copied(),
                two_node: self.two_node,
                holding: self.holding.clone(),
            };
            for node in side {
                self.machines.get_mut(&node).unwrap().handle(event.clone(), self.now);
            }
        }
        self.run();
    }

    /// Carries out all actions.
    pub fn run(&mut self) {
        loop {
            let mut quiet = true;
            for side in self.sides() {
                for node in &side {
                    while let Some(action) = self.machines.get_mut(node).unwrap().poll_action() {
                        quiet = false;
                        match action {
                            FencingAction::Propose(command) => {
                                for member in &side {
                                    self.machines.get_mut(member).unwrap().apply(&command, self.now);
                                }
                            }
                            FencingAction::Run { id, call: PowerCall::Reach, .. } if self.has_line => {
                                let reached = FencingEvent::Finished { id, outcome: Ok(Power::Unknown) };
                                self.machines.get_mut(node).unwrap().handle(reached, self.now);
                            }
                            FencingAction::Run { id, node: target, call, .. } => {
                                let record = self.machines[node].view().state().records.get(&target);
                                let episode =
                                    record.map(|record| (record.episode, record.cause.is_requested()));
                                let at = self.now;
                                self.pending.push(Pending { by: *node, node: target, id, call, at, episode });
                            }
                        }
                    }
                }
                let states: Vec<_> = side.iter().map(|node| self.machines[node].view().state()).collect();
                assert!(states.windows(2).all(|pair| pair[0] == pair[1]), "all know the same");
            }
            if quiet {
                return;
            }
        }
    }

    /// Lets time pass, and ticks at every deadline.
    pub fn pass(&mut self, time: Duration) {
        let end = self.now + time;
        loop {
            let next = self
                .members
                .iter()
                .filter_map(|node| self.machines[node].poll_timeout())
                .map(|(at, _)| at)
                .min();
            let at = next.map_or(end, |at| at.min(end));
            assert!(at > self.now || at == end || next == Some(self.now), "deadlines lie ahead");
            let stuck = at == self.now && at != end;
            self.now = at;
            self.each(&FencingEvent::Tick);
            assert!(
                !stuck
                    || self
                        .members
                        .iter()
                        .all(|node| self.machines[node].poll_timeout().is_none_or(|(at, _)| at > self.now)),
                "a deadline that does not move"
            );
            if at == end {
                return;
            }
        }
    }

    pub fn lose(&mut self, node: NodeId) {
        self.members.remove(&node);
        self.pending.retain(|pending| pending.by != node);
        self.view();
    }

    /// The node answers outside the group.
    pub fn hear(&mut self, node: NodeId) {
        self.each(&FencingEvent::Heard { node });
    }

    pub fn leave(&mut self, node: NodeId) {
        self.each(&FencingEvent::Left { node });
        self.lose(node);
    }

    /// Restarts a process, which receives the state of the others.
    pub fn come_back(&mut self, node: NodeId) {
        let state = self.machine(*self.members.first().unwrap()).state().clone();
        self.start(node);
        self.members.insert(node);
        self.machines.get_mut(&node).unwrap().restore(state, self.now);
        self.view();
    }

    /// Stops all nodes and starts the given ones, which remember nothing but their state.
    pub fn restart(&mut self, nodes: &[NodeId]) {
        self.pending.clear();
        self.members = nodes.iter().copied().collect();
        for node in nodes {
            self.start(*node);
        }
        self.view();
    }

    pub fn split(&mut self) {
        self.halves = true;
        self.view();
    }

    pub fn set_quorum(&mut self, quorate: bool) {
        self.quorate = quorate;
        self.view();
    }

    pub fn maintenance(&mut self, on: bool) {
        self.each(&FencingEvent::Maintenance { on });
    }

    /// Delivers a command of an operator to all members.
    pub fn tell(&mut self, command: &FencingCommand) {
        for node in self.members.clone() {
            self.machines.get_mut(&node).unwrap().apply(command, self.now);
        }
        self.run();
    }

    pub fn request(&mut self, node: NodeId) {
        let cause = Cause::Requested { by: "root".into() };
        self.tell(&FencingCommand::Suspect { node, cause, at: 0 });
    }

    /// Calls without an answer: caller, node, call.
    pub fn calls(&self) -> Vec<(NodeId, NodeId, PowerCall)> {
        self.pending.iter().map(|pending| (pending.by, pending.node, pending.call)).collect()
    }

    pub fn pending(&self) -> &[Pending] {
        &self.pending
    }

    /// Answers the last call for a node. Earlier ones get no answer.
    pub fn answer(&mut self, node: NodeId, outcome: Outcome) {
        let last = self.pending.iter().rposition(|pending| pending.node == node).expect("no call");
        let pending = self.pending[last].clone();
        self.pending.retain(|other| other.node != node);
        let event = FencingEvent::Finished { id: pending.id, outcome };
        self.machines.get_mut(&pending.by).unwrap().handle(event, self.now);
        self.run();
    }

    pub fn phase(&self, node: NodeId) -> Option<Phase> {
        let state = self.machine(*self.members.first().unwrap()).state();
        state.records.get(&node).map(|record| record.phase.clone())
    }

    /// Whether a node counts as harmless. All members must agree.
    pub fn harmless(&self, node: NodeId) -> bool {
        let mut told = self.members.iter().map(|member| self.machine(*member).is_harmless(node));
        let first = told.next().unwrap();
        assert!(told.all(|other| other == first), "members disagree about {node}");
        first
    }

    pub fn status(&self, of: NodeId, node: NodeId) -> NodeFencing {
        let status = self.machine(of).status(self.now);
        status.nodes.into_iter().find(|other| other.node == node).unwrap()
    }

    pub fn history(&self, node: NodeId) -> Vec<Happened> {
        let state = self.machine(*self.members.first().unwrap()).state();
        state.history.iter().filter(|entry| entry.node == node).map(|entry| entry.what).collect()
    }
}

//! Clusters whose messages are delivered one after the other and whose actions succeed at once, unless
//! a test holds them back.
//!
//! Not built on [`crate::simulate`]'s group, which ships with the product and lets every action succeed in its time.
//! These tests stop single actions and messages, and report what Corosync should not.

mod actions;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use sfha_proto::status::ResourceProblem;
use sfha_proto::{ErrorCode, Failure};

use crate::action::{Answered, OperatorAction};
use crate::agreement::leases::UnitLeases;
use crate::fencing::{PowerCall, RunId};
use crate::ids::Ring;
use crate::probing::notice::{Handover, Presence, RingNotice};
use crate::probing::silence::Lost;
use crate::probing::survey::Datagram;
use crate::state::Node;
use crate::timing::{DAEMON_LOST_DELAY, Profile, STOP_MARGIN, Timing, millis};
use crate::{
    Action, ActionId, Cluster, ClusterState, Command, Event, GroupMessage, LeaveReason, Member, NodeId,
    Settings, Time,
};

const LAN: Timing = Timing::new(Profile::Lan, 3);
/// Corosync notices a loss after this time.
pub(super) const DETECTION: u64 = millis(LAN.detection());
pub(super) const DETECTION_OF_MANY: u64 = millis(Timing { nodes: 9, ..LAN }.detection());
pub(super) const NODE_LOST: u64 = millis(LAN.node_lost_delay());
pub(super) const LINGERS: u64 = millis(LAN.address_lingers());
pub(super) const DAEMON_LOST: u64 = millis(DAEMON_LOST_DELAY);
pub(super) const UNIT_MARGIN: u64 = millis(STOP_MARGIN);

/// Which actions do not end by themselves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Slow {
    Acquire,
    Start,
    Stop,
    StopStandby,
    Probe,
    Release,
    Persist,
    Reload,
}

/// What nodes did against a second holder before they took VIPs.
#[derive(Default)]
pub(super) struct VipPrecautions {
    /// VIPs that were asked for before they were taken, in order.
    pub(super) probed: Vec<String>,
    /// VIPs that were expected, by whom, and whether from a lost node.
    pub(super) expected: Vec<(NodeId, String, bool)>,
    /// VIPs that the kernel of a lost node may still have had when they were taken, and for how long.
    pub(super) lingering: Vec<(String, u64)>,
}

/// Messages that nodes sent outside the group.
#[derive(Default)]
pub(super) struct DirectMessages {
    /// What members told those that are not in their ring: when, who, whom, what.
    pub(super) notices: Vec<(u64, NodeId, BTreeSet<NodeId>, RingNotice)>,
    /// Answers of nodes that are not in a ring, and to whom.
    pub(super) presences: Vec<(BTreeSet<NodeId>, Presence)>,
    /// Handovers of VIPs to their next holders, delivered when a test says so.
    pub(super) handovers: Vec<(NodeId, Handover)>,
}

/// What passes between the nodes.
#[derive(Default)]
pub(super) struct Network {
    sent: VecDeque<(Member, GroupMessage)>,
    /// Nothing is delivered.
    pub(super) hold_messages: bool,
    /// Nodes that stay in their ring and are delivered nothing, and the events that wait for them.
    pub(super) deaf: BTreeMap<NodeId, Vec<Event>>,
    /// Pairs of nodes, the lower id first, between which the datagrams of the survey pass.
    pub(super) paths: Option<BTreeSet<(NodeId, NodeId)>>,
    datagrams: VecDeque<(NodeId, Event)>,
    /// Nodes whose daemon is in the group, as far as the others are told, whether there is one or not.
    pub(super) ghosts: BTreeSet<NodeId>,
    /// Which nodes are in a ring with which.
    rings: BTreeMap<NodeId, (Ring, BTreeSet<NodeId>)>,
    seq: u64,
}

pub(super) struct Lab {
    pub(super) net: Network,
    pub(super) nodes: BTreeMap<NodeId, Cluster>,
    pub(super) now_ms: u64,
    /// When each daemon was started: its own clock began then.
    began_ms: BTreeMap<NodeId, u64>,
    pub(super) slow: BTreeSet<(NodeId, Slow)>,
    pub(super) waiting: Vec<(NodeId, Slow, ActionId)>,
    /// What is on each node's interface.
    pub(super) on: BTreeMap<NodeId, BTreeSet<String>>,
    /// Units that may run on each node, and the service they belong to.
    pub(super) units: BTreeMap<NodeId, BTreeMap<String, String>>,
    /// The units that are being stopped.
    stops: BTreeMap<(NodeId, ActionId), String>,
    /// Everything that was done, in order: `2 acquire v`.
    pub(super) done: Vec<String>,
    pub(super) vips: VipPrecautions,
    /// When nodes stopped to renew the leases of their services.
    pub(super) leases_ended: Vec<(u64, NodeId)>,
    pub(super) answers: BTreeMap<u64, Result<Answered, Failure>>,
    /// What each node has told its history.
    pub(super) operator_actions: Vec<(NodeId, OperatorAction)>,
    pub(super) left: BTreeSet<NodeId>,
    pub(super) disks: BTreeMap<NodeId, ClusterState>,
    pub(super) last_leases: BTreeMap<NodeId, UnitLeases>,
    /// Calls of drivers that were not answered: who called, for which node, and what for.
    pub(super) calls: Vec<(NodeId, RunId, NodeId, PowerCall)>,
    pub(super) direct: DirectMessages,
    /// Nodes that introduce themselves as sfha 0.4.0.
    pub(super) old: BTreeSet<NodeId>,
    pub(super) provider: super::carriers::Provider,
    pub(super) copies: super::replication::Copies,
    /// Holders send heartbeats while time passes.
    pub(super) heartbeats: bool,
}

pub(super) fn node(id: NodeId) -> Node {
    Node {
        public_key: Some(format!("key{id}")),
        ..Node::new(format!("n{id}"), [10, 100, 0, u8::try_from(id).unwrap()].into())
    }
}

pub(super) fn add_vip(name: &str, last: u8) -> Command {
    let address = format!("10.0.0.{last}/24").parse().unwrap();
    Command::AddVip { name: name.into(), address, interface: None }
}

/// A cluster of so many nodes with the VIPs `a` and `b`.
pub(super) fn state(nodes: NodeId) -> ClusterState {
    let mut state = ClusterState::new("c", "lan", None, node(1));
    for id in 2..=nodes {
        state.nodes.insert(id, node(id));
    }
    state.next_node_id = nodes + 1;
    state.apply(&add_vip("a", 100)).unwrap();
    state.apply(&add_vip("b", 101)).unwrap();
    state
}

impl Lab {
    /// All nodes with their daemons, in one ring, settled.
    pub(super) fn new(nodes: NodeId) -> Self {
        let mut lab = Self::off(nodes);
        let ids: Vec<NodeId> = (1..=nodes).collect();
        lab.form(&ids);
        for id in ids {
            lab.start(id);
        }
        lab
    }

    /// Nothing runs yet.
    pub(super) fn off(nodes: NodeId) -> Self {
        let disks = (1..=nodes).map(|id| (id, state(nodes))).collect();
        Self {
            nodes: BTreeMap::new(),
            now_ms: 1000,
            net: Network::default(),
            began_ms: BTreeMap::new(),
            slow: BTreeSet::new(),
            waiting: Vec::new(),
            on: BTreeMap::new(),
            units: BTreeMap::new(),
            stops: BTreeMap::new(),
            done: Vec::new(),
            vips: VipPrecautions::default(),
            leases_ended: Vec::new(),
            last_leases: BTreeMap::new(),
            answers: BTreeMap::new(),
            operator_actions: Vec::new(),
            left: BTreeSet::new(),
            disks,
            calls: Vec::new(),
            direct: DirectMessages::default(),
            old: BTreeSet::new(),
            provider: Default::default(),
            copies: Default::default(),
            heartbeats: false,
        }
    }

    fn member(id: NodeId) -> Member {
        Member { node: id, pid: 100 + id }
    }

    fn group(&self, id: NodeId) -> BTreeSet<Member> {
        let ring = self.net.rings.get(&id).map(|(_, nodes)| nodes.clone()).unwrap_or_default();
        let known = |id: &NodeId| self.nodes.contains_key(id) || self.net.ghosts.contains(id);
        ring.into_iter().filter(known).map(Self::member).collect()
    }

    /// A fresh daemon joins the group.
    pub(super) fn start(&mut self, id: NodeId) {
        self.begin(id);
        self.tell_members(id, &[]);
        self.settle();
    }

    /// The same, after it has handled an event.
    pub(super) fn start_after(&mut self, id: NodeId, event: Event) {
        self.begin(id);
        self.tell(id, event);
        self.tell_members(id, &[]);
        self.settle();
    }

    /// The same where the others have it for a member already, and hear of nothing.
    pub(super) fn come_unnoticed(&mut self, id: NodeId) {
        self.begin(id);
        self.tell(id, Event::Membership { members: self.group(id), left: Vec::new() });
        self.settle();
    }

    fn begin(&mut self, id: NodeId) {
        let settings = Settings { me: id, program: "test".into() };
        self.nodes.insert(id, Cluster::new(settings, self.disks[&id].clone()));
        self.began_ms.insert(id, self.now_ms);
        self.on.insert(id, BTreeSet::new());
        self.units.remove(&id);
        self.stops.retain(|(node, _), _| *node != id);
        self.tell(id, Event::LastLeases { leases: self.last_leases.get(&id).cloned().unwrap_or_default() });
        self.tell(id, Event::Connected { member: Self::member(id) });
        self.tell_quorum(id);
    }

    /// A daemon is gone: killed, its node still in the ring.
    pub(super) fn kill(&mut self, id: NodeId) {
        self.nodes.remove(&id);
        self.tell_members(id, &[(Self::member(id), LeaveReason::ProcessDown)]);
        self.settle();
    }

    /// A daemon ends after it has left in order.
    pub(super) fn leave(&mut self, id: NodeId) {
        self.nodes.remove(&id);
        self.tell_members(id, &[(Self::member(id), LeaveReason::Leave)]);
        self.settle();
    }

    fn tell_members(&mut self, near: NodeId, left: &[(Member, LeaveReason)]) {
        let members = self.group(near);
        for member in members.clone() {
            self.tell(member.node, Event::Membership { members: members.clone(), left: left.to_vec() });
        }
    }

    pub(super) fn tell_quorum(&mut self, id: NodeId) {
        let (ring, members) = self.net.rings[&id].clone();
        let all = self.disks.len();
        let quorate = members.len() > all / 2 || (all == 2 && !members.is_empty());
        self.tell(id, Event::Quorum { quorate, ring, members });
    }

    /// These nodes form a ring; the quorum service is told before the group when `quorum_first`.
    pub(super) fn form(&mut self, ids: &[NodeId]) {
        let members: BTreeSet<NodeId> = ids.iter().copied().collect();
        self.net.seq += 4;
        let ring = Ring { node: ids[0], seq: self.net.seq };
        let before: BTreeMap<NodeId, BTreeSet<NodeId>> = ids
            .iter()
            .map(|id| (*id, self.net.rings.get(id).map(|(_, ids)| ids.clone()).unwrap_or_default()))
            .collect();
        for id in ids {
            self.net.rings.insert(*id, (ring, members.clone()));
        }
        for id in ids.iter().filter(|id| self.nodes.contains_key(id)).copied().collect::<Vec<_>>() {
            let stay: BTreeSet<Member> = before[&id]
                .intersection(&members)
                .filter(|other| self.nodes.contains_key(other) && before[other] == before[&id])
                .map(|other| Self::member(*other))
                .collect();
            let left: Vec<_> = before[&id]
                .iter()
                .filter(|other| !members.contains(other) && self.nodes.contains_key(other))
                .map(|other| (Self::member(*other), LeaveReason::NodeDown))
                .collect();
            if !left.is_empty() {
                self.tell(id, Event::Membership { members: stay.clone(), left });
            }
            let group = self.group(id);
            if group != stay {
                self.tell(id, Event::Membership { members: group, left: Vec::new() });
            }
            self.tell(id, Event::Ring { ring, members: members.clone() });
            self.tell_quorum(id);
        }
        self.settle();
    }

    /// A node never runs the unit and the standby unit of a service at the same time.
    fn unit_starts(&mut self, id: NodeId, unit: &str, service: &str) {
        let units = self.units.entry(id).or_default();
        let other = units.iter().find(|(other, of)| *other != unit && *of == service);
        assert!(other.is_none(), "node {id} starts {unit} while it may run {other:?}: {:?}", self.done);
        units.insert(unit.to_owned(), service.to_owned());
    }

    /// An action has ended.
    fn end(&mut self, id: NodeId, action: ActionId, outcome: Result<(), ResourceProblem>) {
        if let Some(unit) = self.stops.remove(&(id, action))
            && outcome.is_ok()
            && let Some(units) = self.units.get_mut(&id)
        {
            units.remove(&unit);
        }
        self.tell(id, Event::ActionFinished { id: action, outcome });
    }

    /// What the clock of that daemon says.
    pub(super) fn clock(&self, id: NodeId) -> Time {
        Time::BEGIN + Duration::from_millis(self.now_ms - self.began_ms.get(&id).copied().unwrap_or_default())
    }

    pub(super) fn tell(&mut self, id: NodeId, event: Event) {
        if let (Some(backlog), Event::Delivered { .. } | Event::Membership { .. }) =
            (self.net.deaf.get_mut(&id), &event)
        {
            return backlog.push(event);
        }
        let now = self.clock(id);
        let Some(cluster) = self.nodes.get_mut(&id) else { return };
        cluster.handle_event(event, now);
        while let Some(action) = self.nodes.get_mut(&id).and_then(Cluster::poll_action) {
            self.act(id, action);
        }
        let deadline = self.nodes.get(&id).and_then(Cluster::poll_timeout);
        assert!(deadline.is_none_or(|(at, _)| at > now), "node {id}: {deadline:?}");
    }

    /// Delivers and finishes until nothing more happens at this time.
    pub(super) fn settle(&mut self) {
        for _ in 0..10_000 {
            if let Some(index) =
                self.waiting.iter().position(|(id, slow, _)| !self.slow.contains(&(*id, *slow)))
            {
                let (id, _, action) = self.waiting.remove(index);
                self.end(id, action, Ok(()));
            } else if let Some((id, answer)) =
                self.provider.answers.pop_front().or_else(|| self.net.datagrams.pop_front())
            {
                self.tell(id, answer);
            } else if self.net.hold_messages || !self.deliver_next() {
                return;
            }
        }
        panic!("no end");
    }

    /// Delivers the oldest message. Returns whether there was one.
    fn deliver_next(&mut self) -> bool {
        let Some((from, message)) = self.net.sent.pop_front() else { return false };
        for to in self.group(from.node) {
            self.tell(to.node, Event::Delivered { from, message: message.clone() });
        }
        true
    }

    /// A deaf node is delivered what it has missed.
    pub(super) fn catch_up(&mut self, id: NodeId) {
        for event in self.net.deaf.remove(&id).unwrap_or_default() {
            self.tell(id, event);
        }
        self.settle();
    }

    /// The token comes round once: what has been sent so far is delivered, and nothing that follows from it.
    pub(super) fn pass_token(&mut self) {
        for _ in 0..self.net.sent.len() {
            self.deliver_next();
        }
    }

    /// What was held back ends so; nothing more is held back.
    pub(super) fn finish(&mut self, slow: Slow, outcome: Result<(), ResourceProblem>) {
        self.slow.retain(|(_, other)| *other != slow);
        let (over, rest) = std::mem::take(&mut self.waiting).into_iter().partition(|(_, s, _)| *s == slow);
        self.waiting = rest;
        let over: Vec<(NodeId, Slow, ActionId)> = over;
        for (id, _, action) in over {
            self.end(id, action, outcome.clone());
        }
        self.settle();
    }

    /// Time goes by, deadlines are kept.
    pub(super) fn pass(&mut self, ms: u64) {
        let (end, mut step) = (self.now_ms + ms, 1);
        while self.now_ms < end {
            self.now_ms = end.min(self.now_ms + step);
            let due = |(id, cluster): &(&NodeId, &Cluster)| {
                cluster.poll_timeout().is_some_and(|(at, _)| at <= self.clock(**id))
            };
            let ids: Vec<NodeId> = self.nodes.iter().filter(due).map(|(id, _)| *id).collect();
            for id in ids {
                self.tell(id, Event::Tick);
            }
            let beats = |id: &NodeId| self.heartbeats && self.nodes[id].is_heartbeat_due(self.clock(*id));
            for id in self.nodes.keys().copied().filter(beats).collect::<Vec<_>>() {
                self.tell(id, Event::Heartbeat);
            }
            self.settle();
            step = self.quiet_ms().max(1);
        }
    }

    /// The time until the next deadline of any node.
    /// 0 if heartbeats are on: they have no deadline, so one may be due at any time.
    fn quiet_ms(&self) -> u64 {
        let left =
            |(id, cluster): (&NodeId, &Cluster)| Some(cluster.poll_timeout()?.0.since(self.clock(*id)));
        let left = self.nodes.iter().filter_map(left).min().unwrap_or(Duration::from_secs(3600));
        if self.heartbeats { 0 } else { left.as_millis().try_into().unwrap() }
    }

    pub(super) fn propose(&mut self, id: NodeId, request: u64, command: Command) {
        self.tell(id, Event::Propose { request, command });
        self.settle();
    }

    /// Who has it on an interface.
    pub(super) fn holders(&self, vip: &str) -> Vec<NodeId> {
        self.on.iter().filter(|(_, vips)| vips.contains(vip)).map(|(id, _)| *id).collect()
    }

    pub(super) fn code(&self, request: u64) -> Option<ErrorCode> {
        self.answers.get(&request)?.as_ref().err().map(|failure| failure.code)
    }

    pub(super) fn applied(&self, request: u64) -> bool {
        matches!(self.answers.get(&request), Some(Ok(Answered::Applied(_))))
    }
}

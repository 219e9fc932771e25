//! Derives events from the differences between consecutive statuses, with their causes and durations.
//!
//! A chain starts with an external event (the loss of a node, an operator's command) and continues with its
//! consequences, so that the report that a VIP moved in 412 ms includes the reason. The cause of an event is, in this
//! order:
//!
//! 1. the event that started the condition which this one ends (`vip-lost` before `vip-moved`);
//! 2. the latest recent event about something it depends on: the service's check, the node that ran it;
//! 3. a recent loss of quorum.
//!
//! Not reported: changes that this node sees only because it has just started or joined, and unknown states of short
//! duration (no connection to Corosync, members agreeing on the state).

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use sfha_proto::history::{Author, EventKind, HistoryEvent};
use sfha_proto::mesh::{LinkStatus, MeshStatus};
use sfha_proto::status::{ClusterStatus, NodeStatus, Phase, ServiceStatus, VipState, VipStatus};

use crate::state::ClusterState;
use crate::state::fencing_state::FencingState;
use crate::time::Time;

pub mod absence;
mod carriers;
mod copies;
mod departures;
mod differences;
mod fencings;
mod machines;
mod network;
mod operations;
mod operator_actions;
mod resources;
#[cfg(test)]
mod tests;

pub use crate::cluster::Departures;

/// An event can be the cause of events up to this much later.
const MAX_CAUSE_AGE: Duration = Duration::from_secs(60);

/// Number of events that are searched for a cause.
const MAX_RECENT_EVENTS: usize = 256;

/// Time of an observation.
#[derive(Debug, Clone, Copy)]
pub struct Moment {
    /// For durations.
    pub at: Time,
    /// For display.
    pub clock: Timestamp,
}

/// A condition that lasts until an event ends it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Condition {
    NodeAway,
    DaemonAway,
    SteppedOut,
    Cloned,
    Outdated,
    DiskBad,
    SinglePoint,
    Standby,
    CorosyncAway,
    NoQuorum,
    NoDeviceVote,
    Maintenance,
    VipAway,
    VipConflict,
    VipDegraded,
    ServiceAway,
    CheckBad,
    PeerAway,
    LinkAway,
    Fencing,
    FencingUntested,
}

/// Start of a condition.
#[derive(Debug, Clone)]
struct Start {
    at: Time,
    /// This node can know how long the condition lasts.
    is_timed: bool,
    /// The event that reported the start; `None` if there was none, as for an orderly move.
    event: Option<u64>,
    /// The node that held the resource.
    from: Option<String>,
    cause: Option<u64>,
}

#[derive(Debug, Clone)]
struct Draft {
    kind: EventKind,
    node: Option<String>,
    resource: Option<String>,
    from: Option<String>,
    to: Option<String>,
    detail: Option<String>,
    duration: Option<Duration>,
    cause: Option<u64>,
}

impl Draft {
    fn new(kind: EventKind) -> Self {
        let (node, resource, from, to) = (None, None, None, None);
        Self { kind, node, resource, from, to, detail: None, duration: None, cause: None }
    }

    fn node(self, node: &str) -> Self {
        Self { node: Some(node.to_owned()), ..self }
    }

    fn resource(self, name: &str) -> Self {
        Self { resource: Some(name.to_owned()), ..self }
    }

    fn moved(self, from: Option<&str>, to: Option<&str>) -> Self {
        Self { from: from.map(str::to_owned), to: to.map(str::to_owned), ..self }
    }

    fn detail(self, detail: impl Into<String>) -> Self {
        Self { detail: Some(detail.into()), ..self }
    }

    fn cause(self, cause: Option<u64>) -> Self {
        Self { cause: self.cause.or(cause), ..self }
    }

    /// Marks the event as the end of a condition.
    fn ending(self, begin: Option<&Start>, now: Time) -> Self {
        let Some(begin) = begin else { return self };
        Self {
            duration: begin.is_timed.then(|| now.since(begin.at)),
            cause: begin.event.or(begin.cause),
            ..self
        }
    }
}

/// A recent event that can be a cause.
#[derive(Debug, Clone)]
struct Recent {
    id: u64,
    chain: u64,
    /// For the loss of a node the time of the loss, not of its detection.
    at: Time,
    /// Its node has kept serving afterwards, by its lease.
    is_outlived: bool,
    kind: EventKind,
    node: Option<String>,
    resource: Option<String>,
}

/// Compares the statuses of one node.
#[derive(Debug)]
pub struct Tracker {
    me: String,
    last: u64,
    /// The last status for nodes, quorum and leader.
    group: Option<Arc<ClusterStatus>>,
    /// The last status for VIPs, services, checks and flags.
    resources: Option<Arc<ClusterStatus>>,
    mesh: Option<Arc<MeshStatus>>,
    links: Option<Vec<LinkStatus>>,
    /// Length of the fencing history when this node was last operational; `None` if it has lost quorum since.
    fencing_steps: Option<u64>,
    /// The replicated state of fencing in the last status.
    fencing_state: FencingState,
    /// The state's version has changed because of a step of a fencing.
    fencing_changed: bool,
    /// The state of the last status, and that of `resources`.
    state: Option<Arc<ClusterState>>,
    compared_state: Option<Arc<ClusterState>>,
    unreported: Vec<operator_actions::Unreported>,
    absence: absence::Absence,
    departures: Departures,
    /// The last loss of each node that no status showed, and when it was reported.
    unnoticed_losses: BTreeMap<String, (u64, Time)>,
    /// What each copy had kept when that was last known, by service and node.
    kept: BTreeMap<(String, String), Vec<String>>,
    /// The deletions of snapshots that each volume has last reported, by service and node.
    deletions: BTreeMap<(String, String), Vec<sfha_proto::volume::Deletion>>,
    /// By service and node.
    troubles: BTreeMap<(String, String), Vec<copies::Trouble>>,
    conditions: BTreeMap<(Condition, String), Start>,
    recent: VecDeque<Recent>,
    events: Vec<HistoryEvent>,
    now: Moment,
    /// Time that Corosync needs to detect the loss of a node, in milliseconds.
    detection_ms: i64,
}

impl Tracker {
    /// For the node `me`, whose last event had the number `last`.
    #[must_use]
    pub fn new(me: &str, last: u64) -> Self {
        Self {
            me: me.to_owned(),
            last,
            group: None,
            resources: None,
            mesh: None,
            links: None,
            fencing_steps: None,
            fencing_state: FencingState::default(),
            fencing_changed: false,
            state: None,
            compared_state: None,
            unreported: Vec::new(),
            absence: absence::Absence::default(),
            departures: Departures::default(),
            unnoticed_losses: BTreeMap::new(),
            kept: BTreeMap::new(),
            deletions: BTreeMap::new(),
            troubles: BTreeMap::new(),
            conditions: BTreeMap::new(),
            recent: VecDeque::new(),
            events: Vec::new(),
            now: Moment { at: Time::default(), clock: Timestamp::UNIX_EPOCH },
            detection_ms: 0,
        }
    }

    /// Reports the start of the daemon.
    pub fn started(&mut self, version: &str, now: Moment) -> Vec<HistoryEvent> {
        self.now = now;
        let me = self.me.clone();
        self.emit(Draft::new(EventKind::DaemonStarted).node(&me).detail(version));
        std::mem::take(&mut self.events)
    }

    /// The same for a start that an operator has asked for.
    pub fn started_by(&mut self, version: &str, by: Option<&Author>, now: Moment) -> Vec<HistoryEvent> {
        let events = self.started(version, now).into_iter();
        events.map(|event| HistoryEvent { by: by.cloned(), ..event }).collect()
    }

    /// Reports what has changed in the status, in fencing and in the state of the same moment.
    pub fn observe(
        &mut self,
        status: &Arc<ClusterStatus>,
        state: &Arc<ClusterState>,
        departures: Departures,
        now: Moment,
    ) -> Vec<HistoryEvent> {
        self.state = Some(Arc::clone(state));
        self.events = self.fencings(&state.fencing, status.phase, |node| state.node_name(node), now);
        self.report_departures(departures);
        self.status(status, now)
    }

    /// Reports what has changed in the cluster's status.
    pub fn status(&mut self, status: &Arc<ClusterStatus>, now: Moment) -> Vec<HistoryEvent> {
        self.now = now;
        self.detection_ms = status.detection.as_ref().map_or(0, |detection| detection.detection_ms.into());
        self.track_absence(status);
        self.machines(status);
        match status.phase {
            Phase::Unconfigured | Phase::Leaving => {}
            Phase::Disconnected => self.disconnected(),
            Phase::Synchronising | Phase::Inquorate | Phase::Operational => self.connected(status),
        }
        self.name_authors();
        self.finish()
    }

    fn finish(&mut self) -> Vec<HistoryEvent> {
        self.mark_missed();
        self.end_absence();
        std::mem::take(&mut self.events)
    }

    /// Without Corosync the state of the other nodes is unknown and stays as it was.
    fn disconnected(&mut self) {
        if self.group.is_none() || self.has_begun(Condition::CorosyncAway, "") {
            return;
        }
        let me = self.me.clone();
        let id = self.emit(Draft::new(EventKind::CorosyncLost).node(&me));
        self.begin(Condition::CorosyncAway, "", Some(id), None, None);
        self.quorum_lost(Some(id));
    }

    fn connected(&mut self, status: &Arc<ClusterStatus>) {
        let settled = status.phase != Phase::Synchronising;
        if self.has_begun(Condition::CorosyncAway, "") && settled {
            let begin = self.end(Condition::CorosyncAway, "");
            let me = self.me.clone();
            let back = Draft::new(EventKind::CorosyncBack).node(&me).ending(begin.as_ref(), self.now.at);
            self.emit(back);
        }
        match self.group.clone() {
            Some(before) => self.nodes(&before, status),
            // After its start a node sees the others appear one by one: these are no events.
            None if status.phase != Phase::Operational => return,
            None => {}
        }
        if settled {
            if let Some(before) = self.group.clone() {
                self.quorum(status);
                self.quorum_device(status);
                self.leader(&before, status);
            }
            self.fencing(status);
            self.fencing_alerts(status);
            match self.resources.clone() {
                Some(before) => self.compare_resources(&before, status),
                None => self.first_resources(status),
            }
            self.note_outlived_losses(status);
            self.single_points(status);
            self.resources = Some(Arc::clone(status));
            self.compared_state.clone_from(&self.state);
            self.group = Some(Arc::clone(status));
        } else if let Some(before) = self.group.take() {
            // Only the nodes are known until the members agree on the state.
            let mut known = (**status).clone();
            known.leader.clone_from(&before.leader);
            self.group = Some(Arc::new(known));
        }
    }

    fn nodes(&mut self, before: &ClusterStatus, status: &ClusterStatus) {
        let state = |node: &NodeStatus| (node.online, node.online && node.daemon);
        for node in &status.nodes {
            let name = node.name.as_str();
            let Some(was) = before.nodes.iter().find(|was| was.name == node.name) else {
                self.emit(Draft::new(EventKind::NodeAdded).node(name));
                continue;
            };
            match (state(was), state(node)) {
                // After a restart of Corosync a node is in no ring for a moment; that has its own event.
                _ if name == self.me => {}
                ((true, _), (false, _)) => {
                    self.end(Condition::DaemonAway, name);
                    self.lost(EventKind::NodeLost, Condition::NodeAway, name);
                }
                ((_, true), (true, false)) => {
                    self.lost(EventKind::DaemonLost, Condition::DaemonAway, name);
                }
                ((_, false), (true, true)) => {
                    let node = self.end(Condition::NodeAway, name);
                    let (kind, begin) = match (node, self.end(Condition::DaemonAway, name)) {
                        (None, begin @ Some(_)) => (EventKind::DaemonBack, begin),
                        (begin, _) => (EventKind::NodeBack, begin),
                    };
                    let back = Draft::new(kind).node(name).ending(begin.as_ref(), self.now.at);
                    self.emit(back);
                }
                _ => {}
            }
            match (was.standby, node.standby) {
                (false, true) => {
                    self.lost(EventKind::StandbyOn, Condition::Standby, name);
                }
                (true, false) => {
                    let begin = self.end(Condition::Standby, name);
                    let over = Draft::new(EventKind::StandbyOff).node(name);
                    self.emit(over.ending(begin.as_ref(), self.now.at));
                }
                _ => {}
            }
        }
        for node in before.nodes.iter().filter(|node| status.nodes.iter().all(|is| is.name != node.name)) {
            let draft = Draft::new(EventKind::NodeRemoved).node(&node.name);
            let begin = self.end(Condition::NodeAway, &node.name);
            self.emit(draft.cause(begin.and_then(|begin| begin.event)));
        }
    }

    fn lost(&mut self, kind: EventKind, condition: Condition, node: &str) {
        let id = match condition {
            Condition::Standby => self.emit(Draft::new(kind).node(node)),
            _ => self.departed(kind, node),
        };
        self.begin(condition, node, Some(id), None, None);
    }

    fn quorum(&mut self, status: &ClusterStatus) {
        if !status.quorum.quorate {
            let cause = status.nodes.iter().filter(|node| !node.online);
            let cause = cause.filter_map(|node| self.loss_of_node(Some(&node.name))).max();
            self.quorum_lost(cause);
        } else if let Some(begin) = self.end(Condition::NoQuorum, "") {
            self.emit(Draft::new(EventKind::QuorumRegained).ending(Some(&begin), self.now.at));
        }
    }

    fn quorum_lost(&mut self, cause: Option<u64>) {
        if !self.has_begun(Condition::NoQuorum, "") {
            let id = self.emit(Draft::new(EventKind::QuorumLost).cause(cause));
            self.begin(Condition::NoQuorum, "", Some(id), None, None);
        }
    }

    fn quorum_device(&mut self, status: &ClusterStatus) {
        let problem = status.quorum.device.as_ref().and_then(|device| device.problem.as_ref());
        match (problem, self.has_begun(Condition::NoDeviceVote, "")) {
            (Some(problem), false) => {
                let id = self.emit(Draft::new(EventKind::DeviceLost).detail(problem.as_str()));
                self.begin(Condition::NoDeviceVote, "", Some(id), None, None);
            }
            (None, true) => {
                let begin = self.end(Condition::NoDeviceVote, "");
                // An operator may have removed it.
                if status.quorum.device.is_some() {
                    self.emit(Draft::new(EventKind::DeviceBack).ending(begin.as_ref(), self.now.at));
                }
            }
            _ => {}
        }
    }

    fn leader(&mut self, before: &ClusterStatus, status: &ClusterStatus) {
        let (from, to) = (before.leader.as_deref(), status.leader.as_deref());
        if from != to {
            let cause = self.loss_of_node(from).or_else(|| self.recent_quorum_event());
            let draft = Draft::new(EventKind::LeaderChanged).moved(from, to).cause(cause);
            self.emit(Draft { node: to.map(str::to_owned), ..draft });
        }
    }

    /// The latest event that matches and is recent enough to be a cause.
    fn recent_event(&self, is: impl Fn(&Recent) -> bool) -> Option<u64> {
        let now = self.now.at;
        let fresh = self.recent.iter().rev().take_while(|event| now.since(event.at) <= MAX_CAUSE_AGE);
        fresh.filter(|event| is(event)).map(|event| event.id).next()
    }

    /// The same, unless a later event has ended it. An end that is reported together with the consequences is ignored:
    /// they were noticed late.
    fn lasting_event(&self, is: impl Fn(&Recent) -> bool, ends: impl Fn(&Recent) -> bool) -> Option<u64> {
        let event = self.recent_event(is)?;
        let first_new = self.events.first().map_or(u64::MAX, |event| event.id);
        let end = self.recent_event(|other| other.id > event && other.id < first_new && ends(other));
        end.is_none().then_some(event)
    }

    /// The latest recent event that makes a node lose its resources, if the node has not returned since.
    fn loss_of_node(&self, node: Option<&str>) -> Option<u64> {
        let node = node?;
        let losses: [(EventKind, &[EventKind]); 5] = [
            (EventKind::NodeLost, &[EventKind::NodeBack]),
            (EventKind::DaemonLost, &[EventKind::DaemonBack, EventKind::NodeBack]),
            (EventKind::StandbyOn, &[EventKind::StandbyOff]),
            (EventKind::NodeRemoved, &[EventKind::NodeAdded]),
            (EventKind::CorosyncLost, &[EventKind::CorosyncBack]),
        ];
        let is = |event: &Recent, kinds: &[EventKind]| {
            kinds.contains(&event.kind) && event.node.as_deref() == Some(node)
        };
        let lasting = losses.iter().filter_map(|(loss, ends)| {
            self.lasting_event(|event| is(event, &[*loss]), |event| is(event, ends))
        });
        lasting.chain(self.unnoticed_loss(node)).max()
    }

    fn recent_quorum_event(&self) -> Option<u64> {
        let kinds = [EventKind::QuorumLost, EventKind::QuorumRegained];
        self.recent_event(|event| kinds.contains(&event.kind))
    }

    /// When an event interrupted what depends on it; `None` for events after which resources stay active until their
    /// holder releases them.
    fn interruption(&self, id: u64) -> Option<Time> {
        let event = self.recent.iter().find(|event| event.id == id)?;
        use EventKind::{CheckFailed, FailoverRequested, RestartRequested, ServiceFailed, StandbyOn};
        let orderly = [StandbyOn, FailoverRequested, RestartRequested, CheckFailed, ServiceFailed];
        (!orderly.contains(&event.kind) && !event.is_outlived && !self.is_unnoticed_loss(id))
            .then_some(event.at)
    }

    fn has_begun(&self, what: Condition, name: &str) -> bool {
        self.conditions.contains_key(&(what, name.to_owned()))
    }

    fn begin(
        &mut self,
        what: Condition,
        name: &str,
        event: Option<u64>,
        from: Option<&str>,
        cause: Option<u64>,
    ) {
        // A loss counts from its cause, unless the resource stayed active after that.
        let at = cause.or(event).and_then(|cause| self.interruption(cause)).unwrap_or(self.now.at);
        let is_own = matches!(
            what,
            Condition::CorosyncAway
                | Condition::NodeAway
                | Condition::DaemonAway
                | Condition::PeerAway
                | Condition::LinkAway
        );
        let began_unseen = self.absence.is_late || cause.is_some_and(|cause| self.is_unnoticed_loss(cause));
        let is_timed = is_own || !began_unseen;
        let begin = Start { at, is_timed, event, from: from.map(str::to_owned), cause };
        self.conditions.insert((what, name.to_owned()), begin);
    }

    fn end(&mut self, what: Condition, name: &str) -> Option<Start> {
        self.conditions.remove(&(what, name.to_owned()))
    }

    fn emit(&mut self, draft: Draft) -> u64 {
        self.last += 1;
        let id = self.last;
        let root = draft.cause.and_then(|cause| self.recent.iter().find(|event| event.id == cause));
        let chain = root.map(|event| event.chain).or(draft.cause).unwrap_or(id);
        let detected_after = if draft.kind == EventKind::NodeLost { self.detection_ms } else { 0 };
        self.recent.push_back(Recent {
            id,
            chain,
            at: self.now.at.offset_ms(-detected_after),
            is_outlived: false,
            kind: draft.kind,
            node: draft.node.clone(),
            resource: draft.resource.clone(),
        });
        if self.recent.len() > MAX_RECENT_EVENTS {
            self.recent.pop_front();
        }
        self.events.push(HistoryEvent {
            node: draft.node,
            resource: draft.resource,
            from: draft.from,
            to: draft.to,
            detail: draft.detail,
            duration_ms: draft.duration.map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX)),
            cause: draft.cause,
            chain,
            ..HistoryEvent::new(id, format!("{:.3}", self.now.clock), draft.kind, self.me.clone())
        });
        id
    }
}

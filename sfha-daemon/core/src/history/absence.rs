//! Fills the gap in the history of a node that was off or cut off.
//!
//! 1. A node with quorum marks each event with the nodes that are away, and with the epoch ([`Missed`]).
//! 2. A node that meets others again ([`Witnesses`]) asks them for the events that it has missed, in later epochs than
//!    any that it has fetched before. No clocks are compared. An answer can arrive during the next absence, so the node
//!    only keeps the epochs that were over when it asked.
//! 3. It takes the longest answer: two nodes word the same incident differently, so answers are not mixed.
//! 4. What it saw itself without quorum stays. What it only noticed on its return has no author, no duration and the
//!    wrong time: the fetched event replaces it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::history::{EventKind, HistoryEvent, Missed};
use sfha_proto::status::{ClusterStatus, Phase};

use super::{Condition, MAX_RECENT_EVENTS, Tracker};
use crate::time::Time;

/// Most events that a node fetches after an absence: the newest.
pub const MAX_FETCHED: usize = 500;

/// If the membership has been stable for this long, its next change is not part of the same absence.
const STABLE_TIME: Duration = Duration::from_secs(5);

/// What a [`Tracker`] knows about its own absence and that of others.
#[derive(Debug, Default)]
pub(super) struct Absence {
    /// The nodes that miss what this one sees now; none without quorum.
    away: Vec<String>,
    /// Epochs of the status before the last one, and of the last one.
    epochs: (u64, u64),
    /// The status shows what happened while this node had no quorum, at some unknown time.
    pub(super) is_late: bool,
    /// Since when this node is operational.
    operational: Option<Time>,
    /// The phase of the status, while its events may also be in another node's history as missed by this one.
    unsettled: Option<Phase>,
    /// Those events.
    noticed: Vec<Noticed>,
    /// The epoch in which this node was last operational.
    last_epoch: u64,
}

/// An event that this node has reported during an absence, or on its return.
#[derive(Debug)]
struct Noticed {
    event: HistoryEvent,
    /// This node was without quorum.
    is_first_hand: bool,
    /// The epoch in which the absence began.
    epoch: u64,
}

/// What other nodes have answered about the epochs before `epoch`.
#[derive(Debug)]
pub struct Answers {
    epoch: u64,
    /// For each node, the events that this node has missed.
    events: Vec<Vec<HistoryEvent>>,
}

impl Tracker {
    /// Must be called before the status is compared.
    pub(super) fn track_absence(&mut self, status: &ClusterStatus) {
        let is_late = self.has_begun(Condition::NoQuorum, "");
        let (absence, now) = (&mut self.absence, self.now.at);
        let is_operational = status.phase == Phase::Operational;
        // A node that is cut off can learn that the others are gone before it learns that it has no quorum.
        let is_half = status.nodes.iter().filter(|node| node.online).count() * 2 >= status.nodes.len();
        let has_quorum = is_operational || (status.phase == Phase::Synchronising && is_half);
        let away = status
            .nodes
            .iter()
            .filter(|node| !node.daemon || !node.online || self.departures.stopping.contains(&node.name));
        absence.away = away.filter(|_| has_quorum).map(|node| node.name.clone()).collect();
        let epoch = status.state.as_ref().map_or(0, |state| state.epoch);
        absence.epochs = (absence.epochs.1, epoch);
        absence.is_late = is_late;
        absence.unsettled = (!is_operational || absence.operational.is_none()).then_some(status.phase);
        if is_operational {
            absence.operational.get_or_insert(now);
        } else if absence.operational.take().is_some_and(|since| now.since(since) >= STABLE_TIME) {
            absence.noticed.clear();
        }
        if is_late {
            // Other nodes may have served them long before this one learns of it.
            let is_resource = |what| matches!(what, Condition::VipAway | Condition::ServiceAway);
            let resources = self.conditions.iter_mut().filter(|((what, _), _)| is_resource(*what));
            resources.for_each(|(_, start)| start.is_timed = false);
        }
    }

    /// What comes after an operational status is neither late nor part of an absence.
    pub(super) fn end_absence(&mut self) {
        if self.absence.operational.is_some() {
            (self.absence.is_late, self.absence.unsettled) = (false, None);
            self.absence.last_epoch = self.absence.epochs.1;
        }
    }

    /// Marks the new events for the nodes that miss them.
    pub(super) fn mark_missed(&mut self) {
        let absence = &mut self.absence;
        for event in self.events.iter_mut().filter(|event| !event.kind.is_local()) {
            let is_return = matches!(event.kind, EventKind::NodeBack | EventKind::DaemonBack);
            if absence.is_late && !is_return && event.kind != EventKind::CarrierMoved {
                event.duration_ms = None;
            }
            if let Some(phase) = absence.unsettled
                && absence.noticed.len() < MAX_RECENT_EVENTS * 4
            {
                let (is_first_hand, epoch) = (phase == Phase::Inquorate, absence.last_epoch);
                absence.noticed.push(Noticed { event: event.clone(), is_first_hand, epoch });
            }
            // A node does not see its own return. Each node sees new keys by itself when it returns.
            let nodes: BTreeSet<_> =
                absence.away.iter().chain(event.node.iter().filter(|_| is_return)).collect();
            let is_witness = !absence.is_late && absence.unsettled != Some(Phase::Inquorate);
            if is_witness && !nodes.is_empty() && event.kind != EventKind::PeerKey {
                let nodes = nodes.into_iter().cloned().collect();
                event.missed = Some(Missed { nodes, epoch: absence.epochs.0 });
            }
        }
    }

    /// Numbers the events that this node has missed, from the answers of the nodes that it has asked.
    pub fn fetched(&mut self, answers: Answers) -> Vec<HistoryEvent> {
        let mut events = answers.events.into_iter().max_by_key(Vec::len).unwrap_or_default();
        events.drain(..events.len().saturating_sub(MAX_FETCHED));
        if events.is_empty() {
            return events;
        }
        // By the number on the other node.
        let (mut numbers, mut replaced) = (BTreeMap::new(), BTreeMap::new());
        let mut open: Vec<&HistoryEvent> = events.iter().collect();
        let answered = self.absence.noticed.extract_if(.., |noticed| noticed.epoch < answers.epoch);
        for Noticed { event: own, is_first_hand, .. } in answered {
            // A node sees the beginning of its absence, and on its return how things have ended.
            let mut same = (0..open.len()).filter(|at| subject(open[*at]) == subject(&own));
            let Some(at) = (if is_first_hand { same.next() } else { same.next_back() }) else { continue };
            let other = open.remove(at);
            if is_first_hand && other.by.is_none() {
                numbers.insert(other.id, own.id);
            } else {
                replaced.insert(other.id, own.id);
            }
        }
        events.retain(|event| !numbers.contains_key(&event.id));
        let mut chains = BTreeMap::new();
        for event in &mut events {
            self.last += 1;
            event.replaces = replaced.get(&event.id).copied();
            event.cause = event.cause.and_then(|cause| numbers.get(&cause).copied());
            numbers.insert(event.id, self.last);
            event.chain = *chains.entry(event.chain).or_insert(self.last);
            (event.id, event.fetched) = (self.last, true);
        }
        events
    }
}

/// Equal for two nodes' reports of the same fact. A node that was away may not know where a resource came from.
fn subject(event: &HistoryEvent) -> (EventKind, &Option<String>, &Option<String>, Option<&String>) {
    let kind = match event.kind {
        EventKind::VipMoved => EventKind::VipServed,
        EventKind::ServiceMoved => EventKind::ServiceStarted,
        kind => kind,
    };
    let version = event.detail.as_ref().filter(|_| kind == EventKind::ConfigChanged);
    (kind, &event.resource, &event.node, version)
}

/// The last epoch of which a history has fetched events.
pub fn fetched_epoch<'a>(history: impl Iterator<Item = &'a HistoryEvent>) -> Option<u64> {
    history.filter(|event| event.fetched).filter_map(|event| Some(event.missed.as_ref()?.epoch)).max()
}

/// Whether `node` has missed the event, and has not fetched it with those up to the epoch `after`.
#[must_use]
pub fn is_missed(event: &HistoryEvent, node: &str, after: Option<u64>) -> bool {
    let is_for = |missed: &Missed| Some(missed.epoch) > after && missed.nodes.iter().any(|name| name == node);
    event.missed.as_ref().is_some_and(is_for)
}

/// Decides whom a node asks for missed events: the nodes that it has met since it last asked.
#[derive(Debug, Default)]
pub struct Witnesses {
    /// The nodes that were in the group in every status since then.
    stayed: BTreeSet<u32>,
    /// The epoch at that time.
    epoch: u64,
    /// An answer had events of an epoch that was not over.
    has_left_events: bool,
}

impl Witnesses {
    /// Follows the status. Returns whether the membership has changed since the last [`Witnesses::take`].
    pub fn observe(&mut self, status: &ClusterStatus) -> bool {
        let present = present(status);
        self.stayed.retain(|id| present.contains(id));
        status.phase == Phase::Operational && (self.stayed != present || self.epoch != epoch(status))
    }

    /// The nodes to ask now.
    pub fn take(&mut self, status: &ClusterStatus) -> BTreeSet<u32> {
        // A node that was suspended may never see the others go, but they have begun an epoch without it.
        let was_left_out = epoch(status) > self.epoch + 1;
        if std::mem::take(&mut self.has_left_events) || was_left_out {
            self.stayed.clear();
        }
        let stayed = std::mem::replace(&mut self.stayed, present(status));
        self.epoch = epoch(status);
        status
            .nodes
            .iter()
            .map(|node| node.id)
            .filter(|id| self.stayed.contains(id) && !stayed.contains(id))
            .collect()
    }

    /// Keeps the events of the epochs that were over at the last [`Witnesses::take`]. The next one asks for the rest.
    pub fn answered(&mut self, mut events: Vec<Vec<HistoryEvent>>) -> Answers {
        let epoch = self.epoch;
        let is_over = |event: &HistoryEvent| event.missed.as_ref().is_some_and(|it| it.epoch < epoch);
        self.has_left_events = !events.iter().flatten().all(is_over);
        events.iter_mut().for_each(|answer| answer.retain(is_over));
        Answers { epoch, events }
    }
}

/// The other nodes in the group.
fn present(status: &ClusterStatus) -> BTreeSet<u32> {
    let others = status.nodes.iter().filter(|node| node.name != status.node);
    others.filter(|node| node.online && node.daemon).map(|node| node.id).collect()
}

fn epoch(status: &ClusterStatus) -> u64 {
    status.state.as_ref().map_or(0, |state| state.epoch)
}

//! The events that the dashboard shows: the daemon's history, and losses of the connection to the daemon.

use std::collections::{BTreeSet, VecDeque};

use jiff::Timestamp;
use sfha_proto::history::{EventKind, HistoryEvent};

use crate::text::words::Tone;
use crate::text::{happened, t};

const MAX_EVENTS: usize = 500;
/// First id of the events that this program makes itself. Those of the daemon are lower.
const FIRST_OWN_ID: u64 = 1 << 63;

/// What an event is about. The list of events can be limited to one topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Topic {
    /// Quorum, leader, maintenance, configuration, the connection to the daemon.
    Cluster,
    Node,
    Vip,
    Service,
    /// A health check.
    Check,
    /// A path of the mesh, or a link of Corosync.
    Mesh,
    Fencing,
}

impl Topic {
    const ALL: [Self; 7] =
        [Self::Cluster, Self::Node, Self::Vip, Self::Service, Self::Check, Self::Mesh, Self::Fencing];

    pub fn label(self) -> String {
        match self {
            Self::Cluster => t!("kind-cluster"),
            Self::Node => t!("kind-node"),
            Self::Vip => t!("kind-vip"),
            Self::Service => t!("kind-service"),
            Self::Check => t!("kind-check"),
            Self::Mesh => t!("kind-mesh"),
            Self::Fencing => t!("kind-fencing"),
        }
    }

    fn of(kind: EventKind) -> Self {
        use EventKind as E;
        match kind {
            E::DaemonStarted
            | E::NodeAdded
            | E::NodeRemoved
            | E::NodeLost
            | E::NodeBack
            | E::NodeSteppedOut
            | E::NodeCloned
            | E::NodePaused
            | E::NodeOutdated
            | E::DiskFailed
            | E::DiskRecovered
            | E::SinglePoint
            | E::SinglePointOver
            | E::DaemonLost
            | E::DaemonBack
            | E::MeshDownRequested
            | E::StandbyOn
            | E::StandbyOff => Self::Node,
            E::CorosyncLost
            | E::CorosyncBack
            | E::QuorumLost
            | E::QuorumRegained
            | E::DeviceLost
            | E::DeviceBack
            | E::LeaderChanged
            | E::MaintenanceOn
            | E::MaintenanceOff
            | E::ConfigChanged
            | E::FailoverRequested
            | E::RoleChanged
            | E::Other => Self::Cluster,
            E::VipAdded
            | E::CarrierMoved
            | E::CarrierDiverted
            | E::CarrierFailed
            | E::CarrierRecovered
            | E::VipRemoved
            | E::VipLost
            | E::VipServed
            | E::VipMoved
            | E::VipProblem
            | E::VipDegraded
            | E::VipRecovered
            | E::VipConflict
            | E::VipConflictOver => Self::Vip,
            E::ServiceAdded
            | E::CleanupRequested
            | E::RestartRequested
            | E::ServiceRemoved
            | E::ServiceStarted
            | E::ServiceMoved
            | E::ServiceStopped
            | E::CopyStale
            | E::CopyInSync
            | E::CopyKept
            | E::VolumeResumed
            | E::SnapshotsDeleted
            | E::OperationBegun
            | E::OperationDone
            | E::OperationFailed
            | E::CopyProblem
            | E::CopyWarning
            | E::ProjectProblem
            | E::ServiceFailed => Self::Service,
            E::CheckFailed | E::CheckRecovered => Self::Check,
            E::PeerLost | E::PeerConnected | E::PeerPath | E::PeerKey | E::LinkLost | E::LinkBack => {
                Self::Mesh
            }
            E::FencingStarted
            | E::FencingBegun
            | E::FencingTryFailed
            | E::FencingFailed
            | E::FencingHeld
            | E::FencingStorm
            | E::FencingConfirmed
            | E::FencingHandedOver
            | E::FencingOver
            | E::UnfenceBegun
            | E::UnfenceDone
            | E::UnfenceFailed
            | E::FencingTestFailed
            | E::FencingTestGood => Self::Fencing,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// The daemon's id, rising; from [`FIRST_OWN_ID`] on, one of this program.
    pub id: u64,
    pub at: Timestamp,
    pub tone: Tone,
    pub topic: Topic,
    /// Name of the resource or node.
    pub subject: String,
    /// The event as a sentence.
    pub text: String,
    /// How long the state lasted that the event ends.
    pub lasted: Option<String>,
    /// Id of the event that caused it.
    pub cause: Option<u64>,
}

/// The latest events, in order, and which of them are shown.
#[derive(Debug, Clone, Default)]
pub struct Events {
    events: VecDeque<Event>,
    /// Number of events that this program has made.
    own: u64,
    /// Ids of the daemon's events that are placed by their time, because it has fetched them afterwards.
    fetched: BTreeSet<u64>,
    /// Only this topic is shown.
    topic: Option<Topic>,
    /// Only this tone and worse ones are shown.
    severity: Option<Tone>,
}

impl Events {
    /// All events, the oldest first.
    pub fn all(&self) -> impl DoubleEndedIterator<Item = &Event> + ExactSizeIterator {
        self.events.iter()
    }

    pub fn shown(&self) -> impl DoubleEndedIterator<Item = &Event> {
        let (topic, severity) = (self.topic, self.severity);
        self.events.iter().filter(move |event| {
            topic.is_none_or(|topic| event.topic == topic) && severity.is_none_or(|tone| event.tone >= tone)
        })
    }

    /// The filters that are on, as text.
    pub fn filters(&self) -> Vec<String> {
        let severity = self.severity.map(|tone| match tone {
            Tone::Bad => t!("events-bad"),
            _ => t!("events-warn"),
        });
        self.topic.map(Topic::label).into_iter().chain(severity).collect()
    }

    /// Shows the topic that many places further on; after the last one, all topics.
    pub(super) fn next_topic(&mut self, by: i32) {
        let places = Topic::ALL.len() + 1;
        let here =
            self.topic.and_then(|topic| Topic::ALL.iter().position(|t| *t == topic)).map_or(0, |at| at + 1);
        let by = usize::try_from(by.rem_euclid(places as i32)).unwrap_or(0);
        self.topic = ((here + by) % places).checked_sub(1).map(|at| Topic::ALL[at]);
    }

    /// Shows all events, then only warnings and errors, then only errors.
    pub(super) fn next_severity(&mut self) {
        self.severity = match self.severity {
            None => Some(Tone::Warn),
            Some(Tone::Bad) => None,
            Some(_) => Some(Tone::Bad),
        };
    }

    /// Switches the filters off; returns whether one was on.
    pub(super) fn show_all(&mut self) -> bool {
        let filtered = self.topic.is_some() || self.severity.is_some();
        (self.topic, self.severity) = (None, None);
        filtered
    }

    pub fn get(&self, id: u64) -> Option<&Event> {
        self.events.iter().rev().find(|event| event.id == id)
    }

    /// The event with its causes and its consequences, each with its depth in the chain.
    pub fn chain(&self, id: u64) -> Vec<(usize, &Event)> {
        let mut root = id;
        // A cause has a lower id. Checked, because a damaged history must not cause an endless loop.
        while let Some(cause) = self.get(root).and_then(|event| event.cause).filter(|cause| *cause < root)
            && self.get(cause).is_some()
        {
            root = cause;
        }
        let mut chain = Vec::new();
        self.follow(root, 0, &mut chain);
        chain
    }

    fn follow<'a>(&'a self, id: u64, depth: usize, into: &mut Vec<(usize, &'a Event)>) {
        into.extend(self.get(id).map(|event| (depth, event)));
        let next = self.events.iter().filter(|event| event.cause == Some(id) && event.id > id);
        next.for_each(|event| self.follow(event.id, depth + 1, into));
    }

    /// Inserts an event of the daemon in its place, unless it is there already.
    pub fn insert(&mut self, event: &HistoryEvent) {
        let Ok(at) = event.time.parse::<Timestamp>() else { return };
        let newest = self.events.iter().rev().find(|event| self.is_placed_by_id(event));
        let is_new_cluster = match (self.get(event.id), newest) {
            (Some(known), _) if known.at == at => return,
            // The ids start again.
            (Some(_), _) => true,
            (None, newest) => !event.fetched && newest.is_some_and(|it| it.id > event.id && it.at < at),
        };
        if is_new_cluster {
            self.events.clear();
            self.fetched.clear();
        }
        if let Some(replaced) = event.replaces {
            self.events.retain(|other| other.id != replaced);
        }
        self.fetched.extend(event.fetched.then_some(event.id));
        let new = Event {
            id: event.id,
            at,
            tone: happened::tone(event),
            topic: Topic::of(event.kind),
            subject: event.resource.clone().or_else(|| event.node.clone()).unwrap_or_default(),
            text: happened::sentence(event),
            lasted: happened::lasted(event),
            cause: event.cause,
        };
        let by_id = |other: &Event| !event.fetched && self.is_placed_by_id(other);
        let before = |other: &Event| if by_id(other) { other.id < new.id } else { other.at <= new.at };
        let place = self.events.iter().rposition(before).map_or(0, |at| at + 1);
        self.events.insert(place, new);
        self.drop_oldest();
    }

    /// Ids keep their order when the time of day is set.
    fn is_placed_by_id(&self, event: &Event) -> bool {
        event.id < FIRST_OWN_ID && !self.fetched.contains(&event.id)
    }

    /// Adds an event of this program.
    pub fn note(&mut self, at: Timestamp, tone: Tone, text: String) {
        let (id, subject) = (FIRST_OWN_ID + self.own, String::new());
        self.own += 1;
        let event = Event { id, at, tone, topic: Topic::Cluster, subject, text, lasted: None, cause: None };
        self.events.push_back(event);
        self.drop_oldest();
    }

    fn drop_oldest(&mut self) {
        if self.events.len() > MAX_EVENTS
            && let Some(oldest) = self.events.pop_front()
        {
            self.fetched.remove(&oldest.id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(id: u64, second: i64, kind: EventKind, cause: Option<u64>) -> HistoryEvent {
        HistoryEvent {
            node: Some("n2".into()),
            cause,
            chain: cause.unwrap_or(id),
            ..HistoryEvent::new(id, Timestamp::from_second(second).unwrap().to_string(), kind, "n1".into())
        }
    }

    fn ids(events: &Events) -> Vec<u64> {
        events.all().map(|event| event.id & !FIRST_OWN_ID).collect()
    }

    #[test]
    fn a_repeated_event_is_kept_once_and_a_gap_is_filled_in_place() {
        let mut events = Events::default();
        let received: Vec<_> =
            (1..=6).map(|id| event(id, id as i64 * 10, EventKind::NodeLost, None)).collect();
        received[..3].iter().for_each(|event| events.insert(event));
        events.note(Timestamp::from_second(35).unwrap(), Tone::Bad, "lost".into());
        events.note(Timestamp::from_second(55).unwrap(), Tone::Good, "back".into());
        // The whole history again, as after a new connection.
        received.iter().for_each(|event| events.insert(event));
        assert_eq!(ids(&events), [1, 2, 3, 0, 4, 5, 1, 6]);
        received.iter().for_each(|event| events.insert(event));
        assert_eq!(events.all().len(), 8);
    }

    #[test]
    fn a_fetched_event_is_placed_by_its_time_instead_of_the_one_that_it_replaces() {
        let own = |id, second| event(id, second, EventKind::VipMoved, None);
        let fetched = |id, second, replaces| HistoryEvent { fetched: true, replaces, ..own(id, second) };
        let received =
            [own(1, 10), own(2, 50), own(3, 50), fetched(4, 20, None), fetched(5, 30, Some(3)), own(6, 60)];
        let mut events = Events::default();
        received.iter().for_each(|event| events.insert(event));
        assert_eq!(ids(&events), [1, 4, 5, 2, 6]);
    }

    #[test]
    fn of_another_cluster_nothing_old_stays() {
        let mut events = Events::default();
        (1..=4).for_each(|id| events.insert(&event(id, id as i64, EventKind::NodeLost, None)));
        events.insert(&event(1, 100, EventKind::DaemonStarted, None));
        events.insert(&event(2, 101, EventKind::NodeAdded, None));
        assert_eq!(ids(&events), [1, 2]);
        // Even if the first ids of the old one are forgotten.
        let mut events = Events::default();
        (5..=8).for_each(|id| events.insert(&event(id, id as i64, EventKind::NodeLost, None)));
        events.insert(&event(1, 100, EventKind::DaemonStarted, None));
        assert_eq!(ids(&events), [1]);
    }

    #[test]
    fn kinds_and_levels_are_left_out_and_come_back() {
        let mut events = Events::default();
        events.insert(&event(1, 1, EventKind::NodeLost, None));
        events.insert(&event(2, 2, EventKind::VipMoved, Some(1)));
        events.insert(&event(3, 3, EventKind::NodeBack, None));
        let shown = |events: &Events| events.shown().map(|event| event.id).collect::<Vec<_>>();
        events.next_severity();
        assert_eq!(shown(&events), [1, 2]);
        events.next_severity();
        assert_eq!(shown(&events), [1]);
        events.next_severity();
        events.next_topic(1);
        events.next_topic(1);
        assert_eq!((shown(&events), events.filters()), (vec![1, 3], vec![t!("kind-node")]));
        events.next_topic(-2);
        assert_eq!((shown(&events), events.show_all()), (vec![1, 2, 3], false));
    }

    #[test]
    fn every_event_about_fencing_is_under_fencing() {
        let fencing =
            |kind: &&EventKind| ["fencing", "unfence"].iter().any(|word| kind.as_str().starts_with(word));
        let kinds: Vec<&EventKind> = EventKind::ALL.iter().filter(fencing).collect();
        assert!(kinds.len() == 14 && kinds.iter().all(|kind| Topic::of(**kind) == Topic::Fencing));
    }

    #[test]
    fn the_past_is_bounded_and_chains_end() {
        let mut events = Events::default();
        (1..=600).for_each(|id| events.insert(&event(id, id as i64, EventKind::NodeLost, Some(id))));
        assert_eq!((events.all().len(), events.chain(600).len()), (MAX_EVENTS, 1));
    }
}

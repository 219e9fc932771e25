//! The history of events as this node saw or fetched them, in memory and in `/var/lib/sfha/history.jsonl`.
//!
//! ```text
//!   event loop ──Observer (bounded, never waits)──▶ task: Tracker ──▶ ring ──▶ socket, hooks, metrics
//!   mesh, links ───────────────────────────────────▲     └──────────▶ thread: file
//! ```
//!
//! The event loop only hands over a pointer. If the task falls behind, statuses are dropped and counted. The next one
//! is compared with the last that the task has seen, so only changes that were reverted in between are missing.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use jiff::Timestamp;
use sfha_core::action::OperatorAction;
use sfha_core::history::absence::{Answers, MAX_FETCHED, fetched_epoch, is_missed};
use sfha_core::history::{Departures, Moment, Tracker};
use sfha_core::{ClusterState, Time};
use sfha_proto::history::{Author, EventKind, History as Document, HistoryEvent, HistoryParams, Level};
use sfha_proto::mesh::MeshStatus;
use sfha_proto::status::ClusterStatus;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use tracing::{info, warn};

use crate::engine::author;
use crate::io::corosync::Links;
use crate::lock::lock;
use crate::storage::paths::Paths;

mod file;
#[cfg(test)]
mod tests;

pub use file::{KEPT_EVENTS, MAX_BYTES};

/// Statuses that can wait for the task.
const STATUS_QUEUE: usize = 256;

/// Upper bounds of the histogram of the time that a VIP had no holder, in milliseconds.
pub const FAILOVER_ENDS_MS: [u64; 10] = [10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 30_000];

/// Most events in one answer, which has to fit in a line of the socket.
pub(crate) const MAX_ANSWER_EVENTS: usize = 1000;

/// The same in bytes.
const MAX_ANSWER_BYTES: usize = sfha_proto::MAX_LINE * 3 / 4;

/// Longest detail of an event, in bytes: it may hold the output of a program.
const MAX_DETAIL_BYTES: usize = 300;

/// `MESSAGE_ID` of these events in the journal (systemd.journal-fields(7)).
pub const MESSAGE_ID: &str = "8d1c5a0e6f7b4c33a2f94e0b7d615f2a";

/// What the event loop hands over.
#[derive(Debug)]
enum Seen {
    /// A published status, the state it was made from, and the nodes whose daemon is about to stop.
    Status(Arc<ClusterStatus>, Arc<ClusterState>, Departures),
    OperatorAction(OperatorAction),
    Pause(Duration),
}

/// The event loop's end of the queue to the task.
#[derive(Debug, Clone)]
pub struct Observer {
    queue: mpsc::Sender<(Instant, Seen)>,
    shared: Arc<Shared>,
}

impl Observer {
    /// Queues a status; drops it if the queue is full.
    pub fn observe(&self, status: Arc<ClusterStatus>, state: Arc<ClusterState>, departures: Departures) {
        self.send(Seen::Status(status, state, departures));
    }

    /// Queues what an operator has done, likewise.
    pub fn record(&self, operator_action: OperatorAction) {
        self.send(Seen::OperatorAction(operator_action));
    }

    /// Queues that this daemon has stood still, likewise.
    pub fn paused(&self, length: Duration) {
        self.send(Seen::Pause(length));
    }

    fn send(&self, seen: Seen) {
        if self.queue.try_send((Instant::now(), seen)).is_err() {
            self.shared.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// The events that are kept.
#[derive(Debug, Clone)]
pub struct History {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    ring: Mutex<VecDeque<Arc<HistoryEvent>>>,
    last: watch::Sender<u64>,
    fetched: mpsc::Sender<Answers>,
    /// Number of the last event before this start of the daemon.
    begun: u64,
    counted: Mutex<Counted>,
    dropped: AtomicU64,
    not_written: Arc<AtomicU64>,
}

/// Counts of the events since the start.
#[derive(Debug, Clone)]
pub struct Counted {
    /// Events by kind.
    pub kinds: BTreeMap<EventKind, u64>,
    /// Failovers of VIPs by cause (`loss`, `order`): the count of each bucket (the last has no upper bound), and the
    /// sum of the durations in milliseconds.
    pub failovers: [(&'static str, Vec<u64>, u64); 2],
}

impl Default for Counted {
    fn default() -> Self {
        let empty = |reason| (reason, vec![0; FAILOVER_ENDS_MS.len() + 1], 0);
        Self { kinds: BTreeMap::new(), failovers: ["loss", "order"].map(empty) }
    }
}

impl Counted {
    fn count(&mut self, event: &HistoryEvent, was_lost: bool) {
        *self.kinds.entry(event.kind).or_default() += 1;
        let Some(ms) = event.duration_ms.filter(|_| event.kind == EventKind::VipMoved) else { return };
        let (_, counts, sum) = &mut self.failovers[usize::from(!was_lost)];
        let bucket = FAILOVER_ENDS_MS.iter().position(|end| ms <= *end).unwrap_or(FAILOVER_ENDS_MS.len());
        counts[bucket] += 1;
        *sum += ms;
    }
}

impl History {
    /// Reads the file. The task has to be [run](Follower::run) and ends when the last [`Observer`] is dropped.
    pub fn start(paths: &Paths, me: &str) -> (Self, Observer, Follower) {
        let kept = file::read(&paths.history());
        let last = kept.last().map_or(0, |event| event.id);
        let not_written = Arc::new(AtomicU64::new(0));
        let (fetched, answers) = mpsc::channel(1);
        let shared = Arc::new(Shared {
            fetched,
            ring: Mutex::new(kept.into_iter().map(Arc::new).collect()),
            last: watch::channel(last).0,
            begun: last,
            counted: Mutex::default(),
            dropped: AtomicU64::new(0),
            not_written: Arc::clone(&not_written),
        });
        let (queue, statuses) = mpsc::channel(STATUS_QUEUE);
        let observer = Observer { queue, shared: Arc::clone(&shared) };
        let follower = Follower {
            tracker: Tracker::new(me, last),
            statuses,
            answers,
            started_by: author::current(me),
            started: Instant::now(),
            shared: Arc::clone(&shared),
            file: file::Writer::start(paths.history(), not_written),
            logged_drops: 0,
        };
        (Self { shared }, observer, follower)
    }

    /// Answers a `history` request.
    pub fn answer(&self, params: &HistoryParams) -> Document {
        let ring = lock(&self.shared.ring);
        let events = select(ring.iter().map(AsRef::as_ref), params);
        Document { schema: sfha_proto::SCHEMA, events, dropped: self.dropped() }
    }

    /// The newest events that `node` has missed in epochs after `after`, oldest first.
    pub fn missed_by(&self, node: &str, after: Option<u64>) -> Vec<HistoryEvent> {
        let ring = lock(&self.shared.ring);
        newest(ring.iter().map(AsRef::as_ref), MAX_FETCHED, |event| is_missed(event, node, after))
    }

    /// The last epoch of which this node has fetched events.
    pub fn fetched_epoch(&self) -> Option<u64> {
        fetched_epoch(lock(&self.shared.ring).iter().map(AsRef::as_ref))
    }

    /// Adds the events that this node has missed.
    pub async fn add_fetched(&self, answers: Answers) {
        // Fails once the event loop has ended.
        let _ = self.shared.fetched.send(answers).await;
    }

    /// The events after that one, oldest first.
    pub fn after(&self, id: u64) -> Vec<Arc<HistoryEvent>> {
        lock(&self.shared.ring).iter().filter(|event| event.id > id).map(Arc::clone).collect()
    }

    /// Subscribes to the number of the last event.
    pub fn watch(&self) -> watch::Receiver<u64> {
        self.shared.last.subscribe()
    }

    /// Whether both are of the same start of the daemon.
    pub fn is(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.shared, &other.shared)
    }

    /// Number of the last event before the daemon started.
    pub fn begun(&self) -> u64 {
        self.shared.begun
    }

    /// Counts of the events since the start.
    pub fn counted(&self) -> Counted {
        lock(&self.shared.counted).clone()
    }

    /// Statuses that were dropped because the queue was full.
    pub fn dropped(&self) -> u64 {
        self.shared.dropped.load(Ordering::Relaxed)
    }

    /// Events that could not be written to the file.
    pub fn not_written(&self) -> u64 {
        self.shared.not_written.load(Ordering::Relaxed)
    }
}

/// Answers a `history` request from the file, for a daemon that runs no cluster.
pub fn stored(paths: &Paths, params: &HistoryParams) -> Document {
    let events = select(file::read(&paths.history()).iter(), params);
    Document { schema: sfha_proto::SCHEMA, events, dropped: 0 }
}

/// The newest events that match, oldest first.
fn select<'a>(
    events: impl DoubleEndedIterator<Item = &'a HistoryEvent>,
    params: &HistoryParams,
) -> Vec<HistoryEvent> {
    let limit = usize::try_from(params.limit.unwrap_or(HistoryParams::LIMIT))
        .unwrap_or(MAX_ANSWER_EVENTS)
        .min(MAX_ANSWER_EVENTS);
    let late_enough = |event: &HistoryEvent| match (params.since_ms, event.time.parse::<Timestamp>()) {
        (Some(since), Ok(time)) => time.as_millisecond() >= since,
        _ => true,
    };
    // Not only up to the first event that is too old: the time of day may have been set.
    newest(events, limit, |event| late_enough(event) && params.wants(event))
}

/// The newest wanted events that fit in an answer and that no later one replaces, oldest first.
fn newest<'a>(
    events: impl DoubleEndedIterator<Item = &'a HistoryEvent>,
    limit: usize,
    is_wanted: impl Fn(&HistoryEvent) -> bool,
) -> Vec<HistoryEvent> {
    let (mut replaced, mut bytes) = (BTreeSet::new(), 0);
    let wanted = events.rev().filter(|event| {
        replaced.extend(event.replaces);
        !replaced.contains(&event.id) && is_wanted(event)
    });
    let fitting = wanted.take(limit).take_while(|event| {
        bytes += serde_json::to_vec(event).map_or(0, |json| json.len());
        bytes <= MAX_ANSWER_BYTES
    });
    let mut newest: Vec<HistoryEvent> = fitting.cloned().collect();
    newest.reverse();
    newest
}

/// The task that turns statuses into events.
#[derive(Debug)]
pub struct Follower {
    tracker: Tracker,
    statuses: mpsc::Receiver<(Instant, Seen)>,
    answers: mpsc::Receiver<Answers>,
    /// The operator who ran `init`, `join` or `mesh up`.
    started_by: Option<Author>,
    started: Instant,
    shared: Arc<Shared>,
    file: file::Writer,
    /// How many dropped statuses were logged.
    logged_drops: u64,
}

impl Follower {
    /// Runs until the event loop has ended.
    pub async fn run(
        mut self,
        mut mesh: Option<watch::Receiver<Arc<MeshStatus>>>,
        mut links: watch::Receiver<Links>,
    ) {
        let now = self.moment(Instant::now());
        let events = self.tracker.started_by(env!("CARGO_PKG_VERSION"), self.started_by.as_ref(), now);
        self.keep(events);
        let mut links_live = true;
        loop {
            tokio::select! {
                biased;
                seen = self.statuses.recv() => {
                    let Some((at, seen)) = seen else { return };
                    let now = self.moment(at);
                    let events = match seen {
                        Seen::Status(status, state, departures) => {
                            self.tracker.observe(&status, &state, departures, now)
                        }
                        Seen::Pause(length) => self.tracker.paused(length, now),
                        Seen::OperatorAction(operator_action) => self.tracker.operator_action(operator_action, now),
                    };
                    self.keep(events);
                }
                Some(answers) = self.answers.recv() => {
                    let events = self.tracker.fetched(answers);
                    if !events.is_empty() {
                        info!(count = events.len(), "fetched the events that this node has missed");
                    }
                    self.keep(events);
                }
                view = changed(&mut mesh) => {
                    let now = self.moment(Instant::now());
                    let events = self.tracker.mesh(&view, now);
                    self.keep(events);
                }
                changed = links.changed(), if links_live => match changed {
                    Ok(()) => {
                        let seen = links.borrow_and_update().to_vec();
                        let now = self.moment(Instant::now());
                        let events = self.tracker.links(&seen, now);
                        self.keep(events);
                    }
                    Err(_) => links_live = false,
                }
            }
        }
    }

    fn moment(&self, at: Instant) -> Moment {
        let micros = at.saturating_duration_since(self.started).as_micros();
        let clock = Timestamp::now() - at.elapsed();
        Moment { at: Time::from_micros(u64::try_from(micros).unwrap_or(u64::MAX)), clock }
    }

    fn keep(&mut self, events: Vec<HistoryEvent>) {
        let dropped = self.shared.dropped.load(Ordering::Relaxed);
        if dropped > self.logged_drops {
            warn!(dropped = dropped - self.logged_drops, "the history misses changes: they came too fast");
            self.logged_drops = dropped;
        }
        let Some(last) = events.last().map(|event| event.id) else { return };
        for mut event in events {
            if let Some(detail) = &mut event.detail {
                detail.truncate(detail.floor_char_boundary(MAX_DETAIL_BYTES));
            }
            self.file.write(&event);
            // Journals and metrics are collected from all nodes, and those that saw the event have it already.
            if !event.fetched {
                log(&event);
                let was_lost = follows_from_a_loss(&lock(&self.shared.ring), &event);
                lock(&self.shared.counted).count(&event, was_lost);
            }
            let mut ring = lock(&self.shared.ring);
            ring.push_back(Arc::new(event));
            if ring.len() > KEPT_EVENTS {
                ring.pop_front();
            }
        }
        self.shared.last.send_replace(last);
    }
}

/// Whether a failure caused the event, not an operator. If the VIP was taken over before this node saw it without a
/// holder, the cause is the loss of the node.
fn follows_from_a_loss(ring: &VecDeque<Arc<HistoryEvent>>, event: &HistoryEvent) -> bool {
    let cause = event.cause.and_then(|cause| ring.iter().rev().find(|other| other.id == cause));
    cause.is_some_and(|cause| match cause.kind {
        EventKind::StandbyOn | EventKind::NodeRemoved | EventKind::FailoverRequested => false,
        EventKind::VipLost if cause.cause.is_some() => follows_from_a_loss(ring, cause),
        _ => true,
    })
}

async fn changed(mesh: &mut Option<watch::Receiver<Arc<MeshStatus>>>) -> Arc<MeshStatus> {
    if let Some(receiver) = mesh
        && receiver.changed().await.is_ok()
    {
        return Arc::clone(&receiver.borrow_and_update());
    }
    *mesh = None;
    std::future::pending().await
}

fn log(event: &HistoryEvent) {
    let HistoryEvent { id, node, resource, from, to, detail, duration_ms, cause, chain, .. } = event;
    let kind = event.kind.as_str();
    let about = || (node.as_deref(), resource.as_deref(), from.as_deref(), to.as_deref(), detail.as_deref());
    let (node, resource, from, to, detail) = about();
    let by = event.by.as_ref();
    let (by_user, by_node) = by.map(|by| (by.user.as_str(), by.node.as_str())).unzip();
    let by_login = by.and_then(|by| by.login.as_deref());
    let changes = serde_json::to_string(&event.changes).ok().filter(|_| !event.changes.is_empty());
    // Names of peers and paths are no secrets: all users may read these fields.
    macro_rules! log_event {
        ($level:ident) => {
            $level!(
                message_id = MESSAGE_ID,
                event = kind,
                event_id = id,
                node,
                resource,
                from,
                to,
                detail,
                duration_ms,
                cause,
                chain,
                by_user,
                by_login,
                by_node,
                changes,
                "happened"
            )
        };
    }
    match (event.level, event.kind) {
        (Level::Info, _) | (_, EventKind::VipMoved | EventKind::ServiceMoved) => log_event!(info),
        (Level::Warning | Level::Critical, _) => log_event!(warn),
    }
}

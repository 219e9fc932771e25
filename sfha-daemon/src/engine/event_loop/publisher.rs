//! Publishes the core's state and status to their subscribers.

use std::sync::Arc;
use std::time::Duration;

use sfha_core::fencing::Level;
use sfha_core::state::mesh_vips::Holders;
use sfha_core::{Cluster, ClusterState, Time};
use sfha_proto::fencing::{FencingAlert, FencingSummary, WatchdogStatus};
use sfha_proto::status::{ClusterStatus, DeviceProblem, RoundTrip};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use super::changes::log_changes;
use super::handle::{CoreHandle, FencingSeen, LoopMessage};
use crate::actuators::fencing::calls;
use crate::actuators::fencing::own_watchdog::OwnWatchdog;
use crate::engine::history::Observer;

/// Shortest time between two publications of the status, unless a request was answered.
const STATUS_INTERVAL: Duration = Duration::from_millis(5);

/// A large status is published less often: its subscribers need several times as long as it took to build.
const PAUSE_PER_COST: u32 = 20;
const MAX_STATUS_INTERVAL: Duration = Duration::from_millis(500);

/// If the wall clock moves further than this against the core's, it was set.
const CLOCK_TOLERANCE_MS: i64 = 100;

/// What the watch on the quorum device found ([`QuorumDevice`](sfha_proto::status::QuorumDevice)).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DeviceSeen {
    /// Why this node is without its vote.
    pub problem: Option<DeviceProblem>,
    /// All nodes that are.
    pub without: Vec<String>,
    /// The round trip to it, if that is too long.
    pub too_far: Option<RoundTrip>,
}

/// The senders behind a [`CoreHandle`].
pub(super) struct Publisher {
    state: watch::Sender<Arc<ClusterState>>,
    holders: watch::Sender<Option<Holders>>,
    status: watch::Sender<Arc<ClusterStatus>>,
    coordinator: watch::Sender<bool>,
    fencing: watch::Sender<FencingSeen>,
    /// Corosync must not run.
    pub out_of_ring: watch::Sender<bool>,
    is_holder: watch::Sender<bool>,
    alerts: watch::Receiver<Vec<FencingAlert>>,
    pub device: watch::Receiver<DeviceSeen>,
    pub history: Observer,
    /// The core has handled an event since the state was published.
    pub state_pending: bool,
    /// The same for the status.
    pub status_pending: bool,
    /// Earliest time of the next publication of the status.
    pub next_status: Instant,
    /// How long the last one took.
    last_cost: Duration,
    /// [`Publisher::core_began`] when it was calculated last.
    began: i64,
}

fn status_of(core: &Cluster) -> ClusterStatus {
    ClusterStatus { detection: Some(core.state().timing().summary()), ..core.status() }
}

impl Publisher {
    pub fn new(
        core: &Cluster,
        messages: mpsc::Sender<LoopMessage>,
        alerts: watch::Receiver<Vec<FencingAlert>>,
        device: watch::Receiver<DeviceSeen>,
        history: Observer,
    ) -> (Self, CoreHandle) {
        let publisher = Self {
            state: watch::Sender::new(Arc::clone(core.shared_state())),
            holders: watch::Sender::new(None),
            status: watch::Sender::new(Arc::new(status_of(core))),
            coordinator: watch::Sender::new(false),
            fencing: watch::Sender::new((Instant::now(), FencingSummary::default())),
            out_of_ring: watch::Sender::new(false),
            is_holder: watch::Sender::new(false),
            alerts,
            device,
            history,
            began: 0,
            last_cost: Duration::ZERO,
            state_pending: false,
            status_pending: false,
            next_status: Instant::now(),
        };
        let handle = CoreHandle {
            messages,
            state: publisher.state.subscribe(),
            status: publisher.status.subscribe(),
            coordinator: publisher.coordinator.subscribe(),
            holders: publisher.holders.subscribe(),
            fencing: publisher.fencing.subscribe(),
            out_of_ring: publisher.out_of_ring.subscribe(),
            is_holder: publisher.is_holder.subscribe(),
            turns: Arc::default(),
            late: Arc::default(),
        };
        (publisher, handle)
    }

    /// Publishes who holds which VIP, then the state: a subscriber to both that sees a new VIP knows its holder.
    pub fn publish_state(&mut self, core: &Cluster) {
        self.state_pending = false;
        let holders = core.holders();
        self.holders.send_if_modified(|old| {
            let changed = *old != holders;
            *old = holders;
            changed
        });
        if *self.state.borrow() != *core.shared_state() {
            self.state.send_replace(Arc::clone(core.shared_state()));
        }
    }

    /// A VIP is moving. The status and its subscribers would run between two of its requests to the kernel.
    pub fn postpone_status(&mut self) {
        self.next_status = self.next_status.max(Instant::now() + STATUS_INTERVAL);
    }

    /// Publishes the state, the status, and whether this node is the coordinator.
    pub fn publish_status(&mut self, core: &Cluster, watchdog: &OwnWatchdog, now: Time) {
        let begun = Instant::now();
        self.publish_state(core);
        let mut status = status_of(core);
        core.add_waits(&mut status, self.core_began(now));
        if core.state().stonith.enabled {
            self.publish_fencing(&mut status, core, watchdog, now);
        }
        if let Some(device) = &mut status.quorum.device {
            let seen = self.device.borrow().clone();
            (device.problem, device.without, device.too_far) = (seen.problem, seen.without, seen.too_far);
        }
        let state = Arc::clone(&self.state.borrow());
        self.status.send_if_modified(|old| {
            if **old == status {
                return false;
            }
            log_changes(old, &status);
            *old = Arc::new(status);
            self.history.observe(Arc::clone(old), state, core.departures());
            true
        });
        let is_holder = core.state().corosync.qdevice.is_some() && core.is_holder();
        self.is_holder.send_if_modified(|old| std::mem::replace(old, is_holder) != is_holder);
        let coordinator = core.is_coordinator() && core.is_operational();
        self.coordinator.send_if_modified(|old| std::mem::replace(old, coordinator) != coordinator);
        // One long time alone may be the scheduler's doing.
        let cost = std::mem::replace(&mut self.last_cost, begun.elapsed()).min(self.last_cost);
        let pause = (cost * PAUSE_PER_COST).clamp(STATUS_INTERVAL, MAX_STATUS_INTERVAL);
        (self.status_pending, self.next_status) = (false, Instant::now() + pause);
    }

    /// Whether the last test showed that this level reports the running node as off.
    pub fn is_doubted(&self, node: &str, level: &Level) -> bool {
        calls::is_doubted(&self.alerts.borrow(), node, level)
    }

    /// Unix time in milliseconds at which the core's clock was zero. It changes only when the wall clock is set: otherwise
    /// each status would differ from the last one.
    fn core_began(&mut self, now: Time) -> i64 {
        let began = jiff::Timestamp::now().as_millisecond() - now.ms_from(Time::default());
        if (began - self.began).abs() > CLOCK_TOLERANCE_MS {
            self.began = began;
        }
        self.began
    }

    /// Countdowns are published apart from the status, which would otherwise change all the time.
    fn publish_fencing(&self, status: &mut ClusterStatus, core: &Cluster, watchdog: &OwnWatchdog, now: Time) {
        let alerts = self.alerts.borrow().clone();
        let watchdog = watchdog.status(core.is_trustworthy());
        let summary = core.fencing().summary(Some(now));
        let summary = FencingSummary { alerts: alerts.clone(), watchdog: watchdog.clone(), ..summary };
        self.fencing.send_replace((Instant::now(), summary));
        status.fencing.alerts = alerts;
        status.fencing.watchdog = watchdog.map(|watchdog| WatchdogStatus { reset_ms: None, ..watchdog });
    }
}

//! Connects the core to the machine: waits for an event, passes it to the core, carries out the core's actions and
//! publishes what changed. Nothing else calls the core.

mod batches;
mod changes;
mod handle;
mod publisher;
mod renewal;
mod services;
mod translate;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use sfha_core::cluster::is_heartbeat;
use sfha_core::overload::Overload;
use sfha_core::probing::survey::Datagram;
use sfha_core::timing::{RENEWAL_INTERVAL, Timing};
use sfha_core::{Action, ActionId, Cluster, ClusterState, Event, GroupMessage, Member, NodeId, Time};
use sfha_proto::fencing::FencingAlert;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use tracing::{error, info, warn};

use crate::actuators::carriers::Carriers;
use crate::actuators::disk::Disk;
use crate::actuators::fencing::calls::{self, DriverCall};
use crate::actuators::fencing::own_watchdog::OwnWatchdog;
use crate::actuators::keeper::SharedKeeper;
use crate::actuators::notices::Notices;
use crate::actuators::probes::Probes;
use crate::actuators::services::{Services, kept};
use crate::actuators::vips::{Ask, Vips};
use crate::clock::{self, unix_now};
use crate::engine::fatal::ExitOnPanic;
use crate::engine::history::Observer;
use crate::engine::recorder::Recorder;
use crate::engine::turns::Turns;
use crate::io::corosync::{Corosync, CorosyncEvent};

use batches::Inbox;
pub use handle::{CoreHandle, FencingSeen};
use handle::{LoopMessage, Requests};
pub use publisher::DeviceSeen;
use publisher::Publisher;
use services::ServiceStarts;
use translate::translate;

/// Deadline for leaving the group.
const LEAVE_DEADLINE: Duration = Duration::from_secs(1);

/// How often the core is given the time of day.
const WALL_CLOCK_INTERVAL: Duration = Duration::from_secs(60);

/// After turns of this length in all, other tasks run.
const MAX_BUSY_TIME: Duration = Duration::from_millis(10);

/// Most VIPs of one turn that are handed over by a datagram each. For more, the group's one message is faster.
const MAX_HANDOVERS: usize = 4;

/// A daemon stops taking part in the survey while it has more unread datagrams than this number per node.
const MAX_UNREAD_SURVEYS: usize = 2;

/// What one turn sends to other nodes.
#[derive(Default)]
struct Outgoing {
    messages: Vec<GroupMessage>,
    handovers: usize,
}

/// Runs the core.
pub struct EventLoop {
    core: Cluster,
    /// The core's time 0.
    started: Instant,
    corosync: Arc<Corosync>,
    corosync_events: Inbox<CorosyncEvent>,
    surveys: mpsc::Receiver<Box<Datagram>>,
    /// Members whose messages could not be parsed.
    unparsable: BTreeSet<Member>,
    messages: mpsc::Receiver<LoopMessage>,
    requests: Requests,
    actuators: Actuators,
    events: Inbox<Event>,
    events_tx: mpsc::UnboundedSender<Event>,
    watchdog: OwnWatchdog,
    units: watch::Sender<BTreeMap<String, String>>,
    standby_units: watch::Sender<BTreeMap<String, String>>,
    service_starts: ServiceStarts,
    suspends: clock::Suspends,
    /// The last renewal, counted from the boot, if this node held something then.
    held_at: Option<Duration>,
    /// The times of the current state.
    timing: Timing,
    publisher: Publisher,
    recorder: Option<Recorder>,
    turns: Arc<Turns>,
    late: Arc<Turns>,
    overload: Overload,
    left: bool,
}

/// The tasks that carry out the core's actions.
pub(crate) struct Actuators {
    pub disk: Disk,
    pub vips: Vips,
    pub carriers: Carriers,
    pub services: Services,
    pub probes: Probes,
    pub keeper: Arc<SharedKeeper>,
    pub notices: Arc<Notices>,
    /// For the LAN, if the cluster has a mesh and a second link.
    pub lan_notices: Option<Arc<Notices>>,
}

/// What an [`EventLoop`] is made of.
pub(crate) struct Parts {
    pub core: Cluster,
    pub corosync: Arc<Corosync>,
    pub corosync_events: mpsc::UnboundedReceiver<CorosyncEvent>,
    pub surveys: mpsc::Receiver<Box<Datagram>>,
    pub actuators: Actuators,
    /// Events from the actuators, for the core.
    pub events: mpsc::UnboundedReceiver<Event>,
    pub events_tx: mpsc::UnboundedSender<Event>,
    /// Failures of the last fencing tests.
    pub alerts: watch::Receiver<Vec<FencingAlert>>,
    /// Who gets the vote of the quorum device.
    pub device: watch::Receiver<DeviceSeen>,
    /// The units of all services, by service name, to be watched.
    pub units: watch::Sender<BTreeMap<String, String>>,
    /// The same for their standby units.
    pub standby_units: watch::Sender<BTreeMap<String, String>>,
    pub recorder: Option<Recorder>,
    pub history: Observer,
}

impl EventLoop {
    /// Makes an event loop, to be [run](Self::run), and the handle to it.
    pub(crate) fn new(parts: Parts) -> (Self, CoreHandle) {
        let (messages_tx, messages) = mpsc::channel(64);
        let Parts { core, alerts, device, history, .. } = parts;
        let (publisher, handle) = Publisher::new(&core, messages_tx, alerts, device, history);
        let this = Self {
            timing: core.state().timing(),
            core,
            started: Instant::now(),
            corosync: parts.corosync,
            corosync_events: Inbox::new(parts.corosync_events),
            surveys: parts.surveys,
            unparsable: BTreeSet::new(),
            messages,
            requests: Requests::default(),
            actuators: parts.actuators,
            events: Inbox::new(parts.events),
            events_tx: parts.events_tx,
            watchdog: OwnWatchdog::default(),
            units: parts.units,
            standby_units: parts.standby_units,
            service_starts: ServiceStarts::default(),
            suspends: clock::Suspends::from_now(),
            held_at: None,
            publisher,
            recorder: parts.recorder,
            turns: Arc::clone(&handle.turns),
            late: Arc::clone(&handle.late),
            overload: Overload::default(),
            left: false,
        };
        (this, handle)
    }

    /// Runs until this node has left the group. Once the loop is dropped, VIPs are not renewed and expire.
    pub async fn run(mut self) {
        let _exit = ExitOnPanic;
        let (mut renewal, mut wall_clock) =
            (clock::every(RENEWAL_INTERVAL), clock::every(WALL_CLOCK_INTERVAL));
        // The first tick was due before the loop began, and would count as late.
        renewal.tick().await;
        let _asking = self.start_keeper();
        self.handle(Event::LastLeases { leases: self.actuators.disk.leases.get() });
        self.handle(Event::CleanStops { stops: self.actuators.disk.clean_stops.get() });
        if self.actuators.disk.is_restored() {
            self.handle(Event::Restored);
        }
        for event in self.actuators.services.left_behind() {
            self.handle(event);
        }
        let (mut idle, mut busy, mut was_survey) = (false, Duration::ZERO, false);
        while !self.left {
            // Timers and the task of the VIPs share this thread.
            if busy >= MAX_BUSY_TIME {
                busy = Duration::ZERO;
                tokio::task::yield_now().await;
            }
            // Without a lease, the loss of quorum may be among the events that wait, so they come first.
            if self.core.has_lease()
                && let Some(due) = renewal.tick().now_or_never()
                && let Some(event) = self.renew_when_due(due, &mut renewal, idle)
            {
                self.take_turn(event);
                continue;
            }
            let deadline = self.core.poll_timeout().map(|(at, _)| self.instant(at));
            if std::mem::replace(&mut idle, self.core.is_idle()) && !idle {
                renewal.reset_at(clock::after(RENEWAL_INTERVAL));
                if self.core.may_renew() {
                    self.actuators.carriers.permit(RENEWAL_INTERVAL * 2);
                }
            }
            let event = tokio::select! {
                biased;
                () = self.actuators.keeper.news() => {
                    self.catch_up();
                    None
                }
                // Survey datagrams get at most every other turn: they could take all the time of a starved daemon.
                Some(datagram) = self.surveys.recv(), if !was_survey => Some(Event::Surveyed { datagram }),
                Some(event) = self.corosync_events.recv(|event| translate(event, self.core.me(), &mut self.unparsable)) => Some(event),
                Some(event) = self.events.recv(Some) => {
                    self.service_starts.observe(&event);
                    Some(event)
                }
                due = renewal.tick() => self.renew_when_due(due, &mut renewal, idle),
                _ = wall_clock.tick() => Some(Event::Clock { wall: unix_now() }),
                Some(message) = self.messages.recv() => self.accept(message),
                () = sleep_until(deadline) => Some(Event::Tick),
                Ok(()) = self.publisher.device.changed() => {
                    self.publisher.status_pending = true;
                    None
                }
                // The mesh needs the state at once: a peer may be about to use a new key.
                () = std::future::ready(()), if self.publisher.state_pending => {
                    self.publisher.publish_state(&self.core);
                    None
                }
                () = after_other_tasks(self.publisher.next_status), if self.publisher.status_pending => {
                    self.publish();
                    None
                }
                () = std::future::ready(()), if was_survey => None,
            };
            was_survey = matches!(event, Some(Event::Surveyed { .. }));
            if let Some(event) = event {
                let begun = Instant::now();
                self.take_turn(event);
                busy += begun.elapsed();
            }
        }
        self.corosync.leave(LEAVE_DEADLINE).await;
        if self.core.held().is_empty() {
            self.watchdog.disarm();
        }
        info!("left the group");
        self.actuators.disk.clean_stops.flush().await;
    }

    fn take_turn(&mut self, event: Event) {
        self.catch_up();
        self.overload.observe(&event, self.now());
        self.report_lost_leases(&event);
        let (begun, was_checking) = (Instant::now(), !self.core.may_renew());
        self.handle(event);
        if was_checking && self.core.may_renew() {
            self.renew(clock::since_boot(), Duration::ZERO);
        }
        self.update_timing();
        self.turns.record(begun.elapsed());
    }

    fn update_timing(&mut self) {
        let timing = self.core.state().timing();
        if std::mem::replace(&mut self.timing, timing) != timing {
            self.corosync.set_answer_deadline(timing.answer_deadline());
        }
    }

    fn multicast(&self, messages: &[GroupMessage]) {
        for payload in batches::encode(messages, self.core.may_batch()) {
            match payload.map(|payload| self.corosync.multicast(payload)) {
                Ok(Ok(())) => {}
                // The loss of the connection arrives as an event.
                Ok(Err(error)) => warn!(%error, "message not sent"),
                Err(error) => error!(%error, "message cannot be encoded"),
            }
        }
    }

    fn now(&self) -> Time {
        Time::BEGIN + self.started.elapsed()
    }

    fn instant(&self, time: Time) -> Instant {
        self.started + time.since(Time::BEGIN)
    }

    fn accept(&mut self, message: LoopMessage) -> Option<Event> {
        match message {
            LoopMessage::Request(event, reply) => Some(self.requests.register(event, reply)),
            LoopMessage::Event(event) => Some(*event),
            LoopMessage::Inspect(inspect) => {
                inspect(&self.core, self.now());
                None
            }
        }
    }

    fn handle(&mut self, event: Event) {
        let now = self.now();
        let recorded = self.recorder.is_some().then(|| event.clone());
        // Heartbeats arrive every second, and a status of many resources is costly.
        let mut is_routine = self.is_routine(&event, now);
        self.core.handle_event(event, now);
        let (mut answered, mut actions) = (false, Vec::new());
        let mut outgoing = Outgoing::default();
        while let Some(action) = self.core.poll_action() {
            is_routine &= matches!(&action, Action::Multicast(message) if is_heartbeat(message));
            answered |= matches!(action, Action::Answer { .. });
            if recorded.is_some() {
                actions.push(action.clone());
            }
            self.carry_out(action, &mut outgoing);
        }
        self.multicast(&outgoing.messages);
        if let (Some(recorder), Some(event)) = (&mut self.recorder, recorded) {
            recorder.record(now, event, actions);
        }
        if !is_routine {
            (self.publisher.state_pending, self.publisher.status_pending) = (true, true);
        }
        // The sender of a request sees its effect in the status as soon as it has the answer.
        if answered || self.left {
            self.publish();
        }
    }

    /// Whether the event is a heartbeat, a longer lease or a datagram of the survey, and nothing else is due.
    fn is_routine(&self, event: &Event, now: Time) -> bool {
        let is_frequent = match event {
            Event::Heartbeat | Event::Leased { .. } => self.core.is_operational(),
            Event::Delivered { message, .. } => is_heartbeat(message) && self.core.is_operational(),
            // The next round of the survey publishes what it has changed.
            Event::Surveyed { .. } => true,
            _ => false,
        };
        is_frequent && self.core.poll_timeout().is_none_or(|(at, _)| at > now)
    }

    fn carry_out(&mut self, action: Action, outgoing: &mut Outgoing) {
        if matches!(action, Action::Expect { .. } | Action::Acquire { .. } | Action::Release { .. }) {
            self.publisher.postpone_status();
        }
        let Actuators { disk, vips, services, notices, lan_notices, .. } = &self.actuators;
        match action {
            Action::Multicast(message) => outgoing.messages.push(message),
            Action::Persist { id, state } => disk.persist(id, state),
            Action::Expect { name, vip, lost } => {
                vips.expect(name, vip, lost.map(|lost| self.instant(lost.until)));
            }
            Action::Acquire { id, vip, .. } if !vip.is_on_interface(&self.core.state().providers) => {
                // The receiver is part of this loop.
                let _ = self.events_tx.send(Event::ActionFinished { id, outcome: Ok(()) });
            }
            Action::Acquire { id, name, vip, probe, lost } => {
                let ask = Ask { probe, lost: lost.map(|lost| lost.by(|time| self.instant(time))) };
                vips.acquire(id, name, vip, ask);
            }
            Action::Release { id, name, vip } => vips.release(id, name, vip),
            Action::CallCarrier { id, name, target, call } => {
                self.actuators.carriers.call(id, name, *target, call)
            }
            Action::CancelCarrier { name } => self.actuators.carriers.cancel(&name),
            Action::StartService { id, name, service } => {
                self.service_starts.begin(id, name.clone());
                services.set_files(&name, self.core.state().files_of(&name));
                services.start(id, name, service);
            }
            Action::RestartService { id, name, service } => {
                self.service_starts.begin(id, name.clone());
                services.set_files(&name, self.core.state().files_of(&name));
                services.restart(id, name, service);
            }
            Action::Promote { id, name, service, context } => {
                self.service_starts.begin(id, name.clone());
                services.set_files(&name, self.core.state().files_of(&name));
                services.promote(id, name, service, context);
            }
            Action::Copy { id, name, service, step, context } => {
                services.step(id, &name, service, step, context)
            }
            Action::StopService { id, name, service } => services.stop(id, name, service),
            Action::ProbeService { id, name, service } => services.probe(id, name, service),
            Action::ConfirmStopped { name } => services.confirm_stopped(&name),
            Action::EndLeases => services.end_leases(),
            Action::SetLeaseTerms(terms) => self.actuators.keeper.set_terms(terms, self.core.state()),
            Action::Close(closing) => {
                let promises = self.actuators.keeper.close(&closing);
                // The receiver is part of this loop.
                let _ = self.events_tx.send(Event::Closed { round: closing.round, promises });
            }
            Action::EndRestore => disk.end_restore(),
            Action::StoreLeases { leases } => disk.leases.store(leases),
            Action::StoreCleanStops { stops } => disk.clean_stops.store(stops),
            Action::StartStandbyUnit { id, name, service } => {
                services.start(id, kept::standby(&name), service)
            }
            Action::StopStandbyUnit { id, name, service } => services.stop(id, kept::standby(&name), service),
            Action::Announce { name } => vips.announce(name),
            Action::Notify { nodes, notice } => {
                let (mesh, lan) = addresses(self.core.state(), &nodes);
                notices.notify(mesh, &notice);
                if let Some(notices) = lan_notices {
                    notices.notify(lan, &notice);
                }
            }
            Action::ReportPresence { nodes, presence } => {
                let (mesh, lan) = addresses(self.core.state(), &nodes);
                notices.report_presence(mesh, &presence);
                if let Some(notices) = lan_notices {
                    notices.report_presence(lan, &presence);
                }
            }
            Action::HandOver { .. } if outgoing.handovers == MAX_HANDOVERS => {}
            Action::HandOver { to, handover } => {
                outgoing.handovers += 1;
                if let Some(node) = self.core.state().nodes.get(&to) {
                    notices.hand_over(node.address, &handover);
                }
            }
            Action::Answer { request, result } => self.requests.answer(request, result),
            Action::Record(operator_action) => self.publisher.history.record(operator_action),
            Action::ReloadCorosync { id } => {
                tokio::spawn(reload_corosync(Arc::clone(&self.corosync), id, self.events_tx.clone()));
            }
            Action::Fence { id, name, level, call, deadline_ms, .. } => {
                let deadline = Duration::from_millis(deadline_ms);
                let is_doubted = self.publisher.is_doubted(&name, &level);
                let request = DriverCall { id, name, level, call, deadline, is_doubted };
                calls::start(request, &self.core.state().stonith, self.events_tx.clone());
            }
            // The paths of a daemon that reports nothing are not judged.
            Action::Survey { .. } if self.is_behind() => {}
            Action::Survey { report, nodes, unconfirmed } => {
                let (mesh, lan) = addresses(self.core.state(), &nodes);
                let (mesh_unconfirmed, lan_unconfirmed) = addresses(self.core.state(), &unconfirmed);
                notices.survey(mesh, mesh_unconfirmed, &report);
                if let Some(notices) = lan_notices {
                    notices.survey(lan, lan_unconfirmed, &report);
                }
            }
            Action::LeaveRing => {
                warn!("packets between this node and others are lost or late; leaving the ring");
                self.publisher.out_of_ring.send_replace(true);
            }
            Action::ReturnToRing => {
                info!("returning to the ring");
                self.publisher.out_of_ring.send_replace(false);
            }
            Action::Leave => self.left = true,
        }
    }

    /// Whether this daemon is too slow to take part in the survey.
    /// Other nodes would mistake its delay for that of their paths.
    fn is_behind(&self) -> bool {
        self.overload.is_late(self.now())
            || self.surveys.len() > MAX_UNREAD_SURVEYS * self.core.state().nodes.len()
    }

    fn publish(&mut self) {
        let state = self.core.state();
        services::watch_units(&self.units, state, |service| Some(&service.unit));
        services::watch_units(&self.standby_units, state, |service| service.standby_unit.as_ref());
        self.actuators.vips.watch(&state.vips);
        self.actuators.services.configured(state);
        self.actuators.probes.set(self.service_starts.checks(&self.core));
        self.actuators.probes.set_maintenance(state.maintenance);
        self.publisher.publish_status(&self.core, &self.watchdog, self.now());
    }

    /// Feeds this node's watchdog. Returns an event if its timeout has changed.
    fn feed_watchdog(&mut self) -> Option<Event> {
        self.watchdog.feed(self.core.is_trustworthy());
        let state = self.core.state();
        let timeout_ms = self.watchdog.follow(&state.stonith, &state.node_name(self.core.me()))?;
        Some(Event::Watchdog { timeout_ms })
    }
}

/// Addresses of these nodes in the mesh, or the only ones that they have, and on the LAN.
fn addresses(state: &ClusterState, nodes: &BTreeSet<NodeId>) -> (Vec<IpAddr>, Vec<IpAddr>) {
    let known = || nodes.iter().filter_map(|id| state.nodes.get(id));
    (known().map(|node| node.address).collect(), known().filter_map(|node| node.lan_address).collect())
}

/// Makes Corosync read its configuration again on all nodes.
async fn reload_corosync(corosync: Arc<Corosync>, id: ActionId, events: mpsc::UnboundedSender<Event>) {
    let outcome = match corosync.reload().await {
        Ok(()) => {
            info!("corosync reads its configuration again");
            Ok(())
        }
        Err(error) => {
            warn!(error = crate::error::describe(&error), "corosync not reloaded");
            Err("corosync-failed".into())
        }
    };
    // Fails once the event loop has ended.
    let _ = events.send(Event::ActionFinished { id, outcome });
}

/// Waits until `at`, and until other tasks have run: moving a VIP is more urgent than publishing the status.
async fn after_other_tasks(at: Instant) {
    tokio::time::sleep_until(at).await;
    tokio::task::yield_now().await;
}

async fn sleep_until(deadline: Option<Instant>) {
    match deadline {
        Some(at) => tokio::time::sleep_until(at).await,
        None => std::future::pending().await,
    }
}

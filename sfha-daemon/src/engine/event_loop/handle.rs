//! Access to the core for the rest of the daemon: requests, and subscriptions to what is published.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use sfha_core::action::Answered;
use sfha_core::agreement::condition::Condition;
use sfha_core::state::mesh_vips::Holders;
use sfha_core::{Cluster, ClusterState, Command, Event, NodeId, Time};
use sfha_proto::fencing::FencingSummary;
use sfha_proto::history::Author;
use sfha_proto::message::Moved;
use sfha_proto::status::ClusterStatus;
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::Instant;

use crate::engine::author;
use crate::engine::turns::Turns;

pub(super) type Reply = oneshot::Sender<Result<Answered, Failure>>;

/// Makes the event of a request, which the core answers under this number.
pub(super) type RequestEvent = Box<dyn FnOnce(u64) -> Event + Send>;

/// Runs on the core between two events.
pub(super) type Inspection = Box<dyn FnOnce(&Cluster, Time) + Send>;

pub(super) enum LoopMessage {
    Request(RequestEvent, Reply),
    Inspect(Inspection),
    /// An event that has no answer.
    Event(Box<Event>),
}

/// Requests that the core has not answered yet.
#[derive(Default)]
pub(super) struct Requests {
    replies: BTreeMap<u64, Reply>,
    last: u64,
}

impl Requests {
    pub fn register(&mut self, event: RequestEvent, reply: Reply) -> Event {
        self.last += 1;
        self.replies.insert(self.last, reply);
        event(self.last)
    }

    pub fn answer(&mut self, request: u64, result: Result<Answered, Failure>) {
        if let Some(reply) = self.replies.remove(&request) {
            // Fails if the sender of the request no longer waits.
            let _ = reply.send(result);
        }
    }
}

/// The state of fencing at a time. Its countdowns run from that time on.
pub type FencingSeen = (Instant, FencingSummary);

/// Access to the core.
#[derive(Clone)]
pub struct CoreHandle {
    pub(super) messages: mpsc::Sender<LoopMessage>,
    pub(super) state: watch::Receiver<Arc<ClusterState>>,
    pub(super) status: watch::Receiver<Arc<ClusterStatus>>,
    pub(super) coordinator: watch::Receiver<bool>,
    pub(super) holders: watch::Receiver<Option<Holders>>,
    pub(super) fencing: watch::Receiver<FencingSeen>,
    pub(super) out_of_ring: watch::Receiver<bool>,
    pub(super) is_holder: watch::Receiver<bool>,
    /// How long the event loop takes for each event.
    pub turns: Arc<Turns>,
    /// How late it renews the VIPs.
    pub late: Arc<Turns>,
}

impl CoreHandle {
    /// Runs a closure on the core.
    ///
    /// # Errors
    /// `no-daemon`: the event loop has ended.
    pub async fn inspect<T: Send + 'static>(
        &self,
        at: impl FnOnce(&Cluster, Time) -> T + Send + 'static,
    ) -> Result<T, Failure> {
        let (reply, answer) = oneshot::channel();
        let inspect = Box::new(move |core: &Cluster, now: Time| {
            // Fails if the caller no longer waits.
            let _ = reply.send(at(core, now));
        });
        self.messages
            .send(LoopMessage::Inspect(inspect))
            .await
            .map_err(|_| Failure::new(ErrorCode::NoDaemon))?;
        answer.await.map_err(|_| ErrorCode::NoDaemon.into())
    }

    /// The state of fencing, with all countdowns up to date.
    pub fn fencing(&self) -> FencingSummary {
        let (at, mut summary) = self.fencing.borrow().clone();
        let passed = u64::try_from(at.elapsed().as_millis()).unwrap_or(u64::MAX);
        let nodes = summary.nodes.iter_mut().flat_map(|node| [&mut node.next_ms, &mut node.watchdog_ms]);
        let storm = summary.storm.as_mut().map(|storm| &mut storm.next_ms);
        let watchdog = summary.watchdog.as_mut().map(|watchdog| &mut watchdog.reset_ms);
        for countdown in nodes.chain(storm).chain(watchdog) {
            *countdown = countdown.map(|ms| ms.saturating_sub(passed));
        }
        summary
    }

    /// Proposes a command; returns when every member has the result on disk.
    ///
    /// # Errors
    /// Why it was refused, or `timed-out`.
    pub async fn propose(&self, command: Command) -> Result<(), Failure> {
        self.request(|request| Event::Propose { request, command }).await.map(|_| ())
    }

    /// Moves resources, or all of one node if `names` is empty; returns when they are active on their new nodes.
    ///
    /// # Errors
    /// Why it was refused, or `timed-out`.
    pub async fn move_resources(
        &self,
        from: Option<NodeId>,
        to: Option<NodeId>,
        names: BTreeSet<String>,
    ) -> Result<Vec<Moved>, Failure> {
        let event = move |request| match from {
            Some(from) => Event::MoveFrom { request, from, to, names },
            None => Event::Move { request, to, names },
        };
        match self.request(event).await? {
            Answered::Moved { moves } => Ok(moves),
            Answered::Applied(_) | Answered::Announced { .. } | Answered::Delivered => {
                Err(ErrorCode::Internal.into())
            }
        }
    }

    /// Has all nodes forget the failures of a service and try it again.
    ///
    /// # Errors
    /// Why it was refused.
    pub async fn clean_up(&self, name: String) -> Result<(), Failure> {
        self.request(|request| Event::CleanUp { request, name }).await.map(|_| ())
    }

    /// Has a service restarted on its node.
    ///
    /// # Errors
    /// Why it was refused.
    pub async fn restart(&self, name: String) -> Result<(), Failure> {
        self.request(|request| Event::Restart { request, name }).await.map(|_| ())
    }

    /// Makes the holders of VIPs announce them, all VIPs if `names` is empty; returns their names.
    ///
    /// # Errors
    /// Why it was refused.
    pub async fn announce(&self, names: BTreeSet<String>) -> Result<Vec<String>, Failure> {
        match self.request(|request| Event::Announce { request, names }).await? {
            Answered::Announced { vips } => Ok(vips),
            Answered::Applied(_) | Answered::Moved { .. } | Answered::Delivered => {
                Err(ErrorCode::Internal.into())
            }
        }
    }

    async fn request(&self, event: impl FnOnce(u64) -> Event + Send + 'static) -> Result<Answered, Failure> {
        let (reply, answer) = oneshot::channel();
        let author = self.author();
        let event = move |request| match author {
            Some(author) => Event::By { author, request: Box::new(event(request)) },
            None => event(request),
        };
        let message = LoopMessage::Request(Box::new(event), reply);
        self.messages.send(message).await.map_err(|_| Failure::new(ErrorCode::NoDaemon))?;
        answer.await.map_err(|_| Failure::new(ErrorCode::NoDaemon))?
    }

    /// The operator for whom the current task works.
    pub fn author(&self) -> Option<Author> {
        author::current(&self.status.borrow().node)
    }

    /// Reports to all members which user is about to take the mesh of this node down.
    pub async fn report_mesh_down(&self) {
        if let Some(by) = self.author() {
            self.send(Event::MeshDown { by }).await;
        }
    }

    /// Makes this node release all resources and leave the group.
    pub async fn shut_down(&self) {
        self.send(Event::Shutdown).await;
    }

    /// Has all members test their access to the provider of a VIP.
    pub async fn test_carrier(&self, name: String, number: u32) {
        self.send(Event::TestCarrier { name, number }).await;
    }

    /// Passes on the condition of this node.
    pub async fn condition_changed(&self, condition: Condition) {
        self.send(Event::Condition { condition: Box::new(condition) }).await;
    }

    /// A service seems to have been started on this node without sfha.
    pub async fn found_running(&self, name: String) {
        self.send(Event::Found { name }).await;
    }

    /// Passes on the state of another node, fetched while Corosync does not run.
    pub async fn state_fetched(&self, state: ClusterState) {
        self.send(Event::Fetched { state: Box::new(state) }).await;
    }

    async fn send(&self, event: Event) {
        // Fails if the event loop has ended: nothing is left to do.
        let _ = self.messages.send(LoopMessage::Event(Box::new(event))).await;
    }

    /// The replicated state on this node.
    pub fn state(&self) -> Arc<ClusterState> {
        self.state.borrow().clone()
    }

    /// Subscribes to the replicated state.
    pub fn watch_state(&self) -> watch::Receiver<Arc<ClusterState>> {
        self.state.clone()
    }

    /// Subscribes to who may hold which VIP; `None` while the group has not agreed on it.
    pub fn watch_holders(&self) -> watch::Receiver<Option<Holders>> {
        self.holders.clone()
    }

    /// Subscribes to the status.
    pub fn watch_status(&self) -> watch::Receiver<Arc<ClusterStatus>> {
        self.status.clone()
    }

    /// Subscribes to whether this node stays out of the ring.
    pub fn watch_out_of_ring(&self) -> watch::Receiver<bool> {
        self.out_of_ring.clone()
    }

    /// Subscribes to whether the quorum device should prefer this node's side.
    pub fn watch_is_holder(&self) -> watch::Receiver<bool> {
        self.is_holder.clone()
    }

    /// Whether this node is the one that does what a single node has to do for the cluster.
    pub fn is_coordinator(&self) -> bool {
        *self.coordinator.borrow()
    }
}

//! The core's input. A recording of events as JSON lines replays a fault from the field.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use sfha_proto::history::Author;
use sfha_proto::status::{Remains, ResourceProblem};

use crate::agreement::condition::Condition;
use crate::agreement::impairments::Impairment;
use crate::agreement::leases::UnitLeases;
use crate::agreement::message::GroupMessage;
use crate::agreement::replication::CleanStops;
use crate::carrier;
use crate::config::resources::Service;
use crate::driver;
use crate::fencing::{Outcome as FencingOutcome, RunId};
use crate::ids::{ActionId, Member, NodeId, Ring};
use crate::lease::Promises;
use crate::probing::notice::{Handover, Presence, RingNotice};
use crate::probing::survey::Datagram;
use crate::state::ClusterState;
use crate::state::command::Command;
use crate::time::Time;

/// Most events of one turn, during which nothing is renewed.
const MAX_BATCH: usize = 256;

/// Why a process is no longer in the group (cpg_initialize(3)).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LeaveReason {
    Leave,
    /// Its node is no longer in Corosync's membership.
    NodeDown,
    /// The process ended without leaving; its node is alive.
    ProcessDown,
    Undefined,
}

/// State of a systemd unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum UnitState {
    Active,
    Inactive,
    Failed,
    /// Starting or stopping.
    Changing,
    Missing,
    /// The unit has done its work and ended successfully (`Type=oneshot` without `RemainAfterExit=yes`), or has not
    /// started yet.
    Done,
    /// The unit died and systemd restarts it (`Restart=`). Sent once per death, in addition to the unit's state.
    Died,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Event {
    /// Connected to Corosync and joined the group.
    Connected { member: Member },
    /// The connection to Corosync is lost.
    Disconnected,
    /// The state of another node, fetched while Corosync does not run.
    Fetched { state: Box<ClusterState> },
    /// A datagram of the survey of paths.
    Surveyed { datagram: Box<Datagram> },
    /// Report of Corosync's quorum service.
    Quorum {
        /// Whether this node's partition has quorum.
        quorate: bool,
        /// The ring that the report is about.
        ring: Ring,
        /// The nodes of this partition.
        members: BTreeSet<NodeId>,
    },
    /// Votequorum's vote counts.
    Votes {
        /// Present.
        total: u32,
        /// Expected.
        expected: u32,
        /// Needed for quorum.
        needed: u32,
    },
    /// Whether the quorum device votes for this partition; `None`: there is no device, or it gave no answer.
    Device { votes: Option<bool> },
    /// The ring to which the following messages and membership changes of the group belong.
    Ring {
        ring: Ring,
        /// Its nodes; empty if unknown.
        #[serde(default)]
        members: BTreeSet<NodeId>,
    },
    /// A member of a quorate ring lists the ring's members.
    Notice { notice: RingNotice },
    /// A node outside this ring is alive.
    Present { presence: Presence },
    /// The holder of a VIP has released it and names this node as the next one.
    HandedOver { handover: Handover },
    Membership {
        /// The current members.
        members: BTreeSet<Member>,
        /// The members that left, and why.
        left: Vec<(Member, LeaveReason)>,
    },
    /// A message to the group.
    Delivered { from: Member, message: GroupMessage },
    /// A request, by an operator or by the daemon itself, to change the state.
    Propose {
        /// Matches the request of `Answer`.
        request: u64,
        command: Command,
    },
    /// An operator's request to move resources.
    Move {
        /// Matches the request of `Answer`.
        request: u64,
        /// The target; if absent, the best other node for each resource.
        to: Option<NodeId>,
        /// The resources to move, with those colocated with them; if empty, those of the leader.
        #[serde(default)]
        names: BTreeSet<String>,
    },
    /// An operator's request to forget the failures of a service and to start it again.
    CleanUp {
        /// Matches the request of `Answer`.
        request: u64,
        /// Name of the service.
        name: String,
    },
    /// An operator has a service restarted on its node. The answer comes when that has begun.
    Restart { request: u64, name: String },
    /// An operator's request to move what one node holds.
    MoveFrom {
        /// Matches the request of `Answer`.
        request: u64,
        /// The node.
        from: NodeId,
        /// The target; if absent, the best other node for each resource.
        to: Option<NodeId>,
        /// Only these of its resources, with those colocated with them; all if empty.
        names: BTreeSet<String>,
    },
    /// An operator's request to announce VIPs again.
    Announce {
        /// Matches the request of `Answer`.
        request: u64,
        /// The VIPs to announce; all active ones if empty.
        names: BTreeSet<String>,
    },
    /// A request whose author the history of all members is to name.
    By { author: Author, request: Box<Event> },
    /// An operator is about to take the mesh of this node down.
    MeshDown { by: Author },
    ActionFinished {
        id: ActionId,
        /// The core ignores why a write, a reload or a probe has failed.
        outcome: Result<(), ResourceProblem>,
    },
    /// This daemon has not run for so long that the others may have formed a ring without its node.
    StoodStill,
    /// This daemon has a [`Keeper`](crate::lease::Keeper). Sent before `Connected`, with a random number.
    KeeperStarted { seed: u64 },
    /// The end of this node's lease.
    Leased { until: Time },
    /// The answer to [`Close`](crate::Action::Close).
    Closed { round: u64, promises: Promises },
    /// The lease of a service was not renewed in time, and the guard ends it. Sent before what follows from that.
    LeaseOver { name: String },
    /// A renewal is due, and so is a heartbeat ([`Cluster::is_heartbeat_due`](crate::Cluster::is_heartbeat_due)).
    Heartbeat,
    /// An acquired VIP is no longer on its interface, and the daemon did not remove it: its lifetime expired in the
    /// kernel because the daemon was suspended for too long. The VIP must not be put back.
    Vanished { name: String },
    /// This node lacks something else than before to serve a VIP, whether it holds it or not.
    #[serde(rename = "lacks")]
    Impaired {
        name: String,
        #[serde(rename = "lack")]
        impairment: Option<Impairment>,
    },
    /// The condition of this node has changed.
    Condition { condition: Box<Condition> },
    /// An OCF agent has reported why it could not start a service.
    ExitReason { name: String, reason: String },
    /// Containers of a Compose project run on this node, and sfha has not started them.
    Found { name: String },
    /// The guard of this node ends a service this long after its last renewal; `None`: it cannot, or no longer does.
    Guarded { name: String, lease_ms: Option<u64> },
    /// The unit of a configured service has changed state, for whatever reason. Sent on every node, and in order with
    /// the outcomes of the service's actions.
    UnitChanged { name: String, state: UnitState },
    /// The same for the standby unit of a service.
    StandbyUnitChanged { name: String, state: UnitState },
    /// A step on the copy of a replicated service has ended, or reports its progress.
    CopyAnswered { id: ActionId, name: String, answer: driver::Answer },
    /// Why the stop of a service fails. Sent before the outcome of the action.
    StopFailed { name: String, remains: Remains },
    /// An earlier daemon could not stop this service. Sent before `Connected`.
    LeftBehind { name: String, service: Box<Service> },
    /// What the last [`StoreLeases`](crate::Action::StoreLeases) has written. Sent before `Connected`.
    LastLeases { leases: UnitLeases },
    /// What the last [`StoreCleanStops`](crate::Action::StoreCleanStops) has written. Sent before `Connected`.
    CleanStops { stops: CleanStops },
    /// This node was restored from a backup, and no [`EndRestore`](crate::Action::EndRestore) has followed. Sent before
    /// `Connected`.
    Restored,
    /// The result of a health check on this node has changed.
    CheckChanged {
        name: String,
        /// `None`: unknown.
        healthy: Option<bool>,
        /// Error code of the probe.
        error: Option<String>,
    },
    /// Another host on the network uses the address of a VIP of this node.
    Conflict {
        name: String,
        /// Its MAC address; `None`: the conflict is over.
        by: Option<String>,
    },
    /// Wall-clock time, for the fencing history and for counting fencings after a restart.
    Clock {
        /// Seconds since 1970.
        wall: i64,
    },
    /// The watchdog of this node was started or stopped.
    Watchdog {
        /// Effective timeout in milliseconds; `None`: the watchdog is not running.
        timeout_ms: Option<u64>,
    },
    /// A call to a fencing driver has finished.
    FenceFinished { id: RunId, outcome: FencingOutcome },
    /// A call to the provider of a VIP has finished.
    CarrierAnswered { id: ActionId, name: String, outcome: carrier::Outcome },
    /// An operator wants every member to test its access to the provider of a VIP. The results appear in the status.
    TestCarrier { name: String, number: u32 },
    /// Events that have waited together, and that [may share a turn](Self::is_batchable).
    Batch { events: Vec<Event> },
    /// A deadline has passed, or a periodic check is due.
    Tick,
    /// The daemon is to stop.
    Shutdown,
}

impl Event {
    /// It concerns one resource, and needs no action before the next event. Hundreds of these arrive when all resources move.
    #[must_use]
    pub fn is_batchable(&self) -> bool {
        match self {
            Self::Delivered { message, .. } => message.is_batchable(),
            Self::ActionFinished { outcome, .. } => outcome.is_ok(),
            Self::HandedOver { .. }
            | Self::Vanished { .. }
            | Self::Impaired { .. }
            | Self::Guarded { .. } => true,
            _ => false,
        }
    }

    /// This event, with those that may share its turn. `next` takes the next waiting event if it passes the test.
    #[must_use]
    pub fn batched(self, mut next: impl FnMut(fn(&Self) -> bool) -> Option<Self>) -> Self {
        if !self.is_batchable() {
            return self;
        }
        let mut rest = std::iter::from_fn(|| next(Self::is_batchable)).take(MAX_BATCH - 1).peekable();
        if rest.peek().is_none() {
            return self;
        }
        Self::Batch { events: std::iter::once(self).chain(rest).collect() }
    }
}

//! The core's output.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Serialize, Serializer};
use sfha_proto::Failure;
use sfha_proto::history::Author;
use sfha_proto::message::Moved;

use crate::agreement::leases::UnitLeases;
use crate::agreement::message::{GroupMessage, Note};
use crate::agreement::replication::CleanStops;
use crate::carrier;
use crate::config::fencing_settings::Level;
use crate::config::provider::Target;
use crate::config::resources::{Service, Vip};
use crate::driver::{Context, Step};
use crate::fencing::{PowerCall, RunId};
use crate::ids::{ActionId, NodeId};
use crate::lease::{Closing, Terms};
use crate::probing::notice::{Handover, Presence, RingNotice};
use crate::probing::silence::Lost;
use crate::probing::survey::Report;
use crate::state::ClusterState;

fn serialize_inner<S: Serializer>(state: &Arc<ClusterState>, serializer: S) -> Result<S::Ok, S::Error> {
    state.as_ref().serialize(serializer)
}

/// One thing to do. Actions on the same subject (a VIP, a service, the disk, the group) are carried out in the
/// order in which they are returned; others may run in parallel.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// Send to all members of the group, including this node, in agreed order.
    Multicast(GroupMessage),
    /// Write the state, and the files generated from it, to disk. Answered by `ActionFinished`.
    Persist {
        id: ActionId,
        #[serde(serialize_with = "serialize_inner")]
        state: Arc<ClusterState>,
    },
    /// A VIP will probably be acquired soon: prepare for it. `Acquire` may not follow.
    Expect {
        name: String,
        vip: Vip,
        /// Set if its holder was lost: start to probe the neighbours for the address.
        lost: Option<Lost>,
    },
    /// Put a VIP on its interface, announce it, and renew it until `Release`. Answered by `ActionFinished`.
    Acquire {
        id: ActionId,
        name: String,
        vip: Vip,
        /// Check first whether another host on the network uses the address. An
        /// [`Event::Conflict`](crate::Event::Conflict) precedes a failure with the code `duplicate-address`.
        probe: bool,
        /// Set if the kernel of a lost node may still have the address. The address is then added once the neighbours
        /// have been silent for [`SILENCE`](crate::timing::SILENCE) or, if there are no neighbours to ask or
        /// they keep answering, once its lifetime on the lost node must have expired.
        lost: Option<Lost>,
    },
    /// Remove a VIP from its interface. Renewal stops in the same turn, even if the removal fails.
    /// Answered by `ActionFinished`.
    Release { id: ActionId, name: String, vip: Vip },
    /// Call the provider of a VIP, instead of any call for it that is still running. Answered by `CarrierAnswered`.
    CallCarrier { id: ActionId, name: String, target: Box<Target>, call: carrier::ProviderCall },
    /// Break off the call for this VIP: it must send no further request.
    CancelCarrier { name: String },
    /// Start a service's unit. Succeeds once the unit is active, at once if it was already; fails with `start-failed`,
    /// `start-timed-out` or `no-such-unit`. Answered by `ActionFinished`.
    StartService { id: ActionId, name: String, service: Service },
    /// Stop a service's unit, cancelling a start in progress. Succeeds once it is proven to have stopped; after the stop
    /// timeout its processes are killed. Without proof the code is `stop-failed`. Answered by `ActionFinished`.
    StopService { id: ActionId, name: String, service: Service },
    /// Ask the OCF agent of a service whether it runs on this node. Answered by `ActionFinished`, with success if it
    /// certainly does not.
    ProbeService { id: ActionId, name: String, service: Service },
    /// An operator confirms that the failed stop of a service, or of its standby unit, has left nothing behind. The next
    /// stop only checks what can be checked.
    ConfirmStopped { name: String },
    /// Restart a service's unit, whatever its state. Outcomes as for `StartService`.
    RestartService { id: ActionId, name: String, service: Service },
    /// Start the standby unit of a service, which is the unit of `service` here. Outcomes as for `StartService`. Other
    /// nodes run it, too: it needs no lease, and goes on without quorum.
    StartStandbyUnit { id: ActionId, name: String, service: Service },
    /// Stop the standby unit of a service, which is the unit of `service` here. Outcomes as for `StopService`.
    StopStandbyUnit { id: ActionId, name: String, service: Service },
    /// Give the running unit of a replicated service a lease, and have its driver lead. Outcomes as for `StartService`.
    /// `StopService` ends it.
    Promote { id: ActionId, name: String, service: Service, context: Box<Context> },
    /// Carry out a step on this node's copy of a replicated service. Answered by `CopyAnswered`, unless a stop ends it.
    Copy { id: ActionId, name: String, service: Service, step: Step, context: Box<Context> },
    /// This node may no longer hold: renew no lease of a service any more. Services started later get new ones.
    EndLeases,
    /// Pass these to the keeper of the holder's lease.
    SetLeaseTerms(Terms),
    /// Have the keeper close nodes. Answered by `Closed`.
    Close(Closing),
    /// Write to disk which units the guard covered when they last ran. Nothing waits for it.
    StoreLeases { leases: UnitLeases },
    /// Write to disk the last positions of the primaries that have stopped cleanly. Only the daemon's end waits for it.
    StoreCleanStops { stops: CleanStops },
    /// The disk of this restored node counts again. Nothing waits for it.
    EndRestore,
    /// Send these nodes a datagram: a quorate ring exists without them.
    Notify { nodes: BTreeSet<NodeId>, notice: RingNotice },
    /// Send the members of a quorate ring a datagram: this node, which is not in it, is alive.
    ReportPresence { nodes: BTreeSet<NodeId>, presence: Presence },
    /// Send the next holder of a VIP a datagram: the VIP is released. The ordered message of the group arrives later.
    HandOver { to: NodeId, handover: Handover },
    /// Announce a VIP that this node already holds, in case another host has announced it meanwhile.
    Announce { name: String },
    /// The result of an operator's request.
    Answer { request: u64, result: Result<Answered, Failure> },
    /// Record in the history what an operator has done, on whichever node.
    Record(OperatorAction),
    /// Call a fencing driver. This must not block anything else. Answered by `FenceFinished`.
    Fence {
        id: RunId,
        node: NodeId,
        name: String,
        level: Level,
        call: PowerCall,
        /// Timeout of the call, in milliseconds.
        deadline_ms: u64,
    },
    /// A node was removed: make Corosync reload `corosync.conf` on all nodes. Answered by `ActionFinished`.
    ReloadCorosync { id: ActionId },
    /// Send all these `nodes` a datagram of full size, and the `unconfirmed` ones a small one as well.
    Survey { report: Box<Report>, nodes: BTreeSet<NodeId>, unconfirmed: BTreeSet<NodeId> },
    /// This node harms the group: end Corosync, and do not start it.
    LeaveRing,
    /// Start Corosync again.
    ReturnToRing,
    /// All resources are released: leave the group and exit.
    Leave,
}

/// What an operator has done.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum OperatorAction {
    /// A command was applied. Recordings leave the states out: they follow from the events.
    Changed {
        by: Author,
        #[serde(skip)]
        before: Arc<ClusterState>,
        #[serde(skip)]
        after: Arc<ClusterState>,
    },
    /// A request that does not change the state.
    Asked(Note),
}

/// Result of an operator's request that succeeded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Answered {
    /// Most nodes have written the command to disk. The value is the state's version.
    Applied(u64),
    /// The holders of these VIPs were asked to announce them.
    Announced { vips: Vec<String> },
    /// All members have received a cleanup or a restart.
    Delivered,
    /// The resources are active on their new nodes.
    Moved { moves: Vec<Moved> },
}

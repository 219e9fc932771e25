//! Status of the cluster as seen by one node.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::carrier::{CarrierReport, CarrierState, Via};
use crate::config::FileState;
use crate::fencing::FencingSummary;
use crate::mesh::{LinkStatus, MeshStatus};
use crate::operation::OperationStatus;
use crate::readiness::NotReady;
use crate::replication::{CopyState, CopyStatus};
use crate::safety::Safety;

mod codes;

pub use codes::{
    CheckError, CheckKind, DeviceProblem, DiskFault, LackCode, LongerWait, ResourceProblem, ServiceState,
    StandbyUnitState, WaitCause,
};

/// The cluster as seen by one node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterStatus {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    pub cluster: String,
    /// Name of the node that answers.
    pub node: String,
    /// Version of its daemon.
    pub version: String,
    /// While on, nothing is moved, started or stopped.
    pub maintenance: bool,
    pub quorum: QuorumStatus,
    /// Name of the leader; `null` without quorum or while the members are synchronising.
    pub leader: Option<String>,
    /// All nodes, by id.
    pub nodes: Vec<NodeStatus>,
    /// By name.
    pub vips: Vec<VipStatus>,
    /// By name.
    pub services: Vec<ServiceStatus>,
    /// By name.
    pub health: Vec<HealthStatus>,
    /// Summary; `sfha mesh status` has the details.
    pub mesh: MeshSummary,
    pub fencing: FencingSummary,

    /// When maintenance ends automatically, in seconds since 1970.
    #[serde(default)]
    pub maintenance_until: Option<i64>,
    #[serde(default)]
    pub phase: Phase,
    /// This node has left Corosync's ring because its messages were not delivered, and is not back yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub left_ring: bool,
    /// Nodes that this one does not know have quorum: its state is from before they joined.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub outdated: bool,
    /// The secrets are being renewed: the nodes that the present step waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rotating_secrets: Option<Vec<String>>,
    /// Replicated services that were removed, and the nodes that still have sfha's settings for them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub releasing: BTreeMap<String, Vec<String>>,
    /// The operations that are under way or have just ended. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub operations: Vec<OperationStatus>,
    /// The targets of alerts. Absent if none is configured.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub alerts: Vec<crate::alert::AlertStatus>,
    /// Corosync's timeouts.
    #[serde(default)]
    pub detection: Option<Detection>,
    /// Absent while no round trip between online nodes is known to take 5 ms or more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latency: Option<Latency>,
    /// Version of the replicated state on this node.
    #[serde(default)]
    pub state: Option<StateVersion>,
    /// State of this node's `config.yml` at the last comparison; `null` if unknown.
    #[serde(default)]
    pub config_file: Option<FileState>,
    /// What the cluster still survives.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub safety: Option<Safety>,
    /// Corosync's links, by number, if there is more than one.
    #[serde(default)]
    pub links: Vec<LinkStatus>,
    /// In the order of the configuration.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub constraints: Vec<ConstraintStatus>,
    /// Resource usage of the daemon that answers; only in the `subscribe` stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load: Option<Load>,
    /// Same as `sfha mesh status`; only in the `subscribe` stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mesh_detail: Option<MeshStatus>,
}

/// What happens to a cluster without a quorum device when it splits into equal halves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MissingVote {
    /// Of two nodes both continue.
    Both,
    Neither,
}

impl ClusterStatus {
    /// Why the cluster lacks a quorum device; `None` if it has one or needs none. With fencing, one of two nodes powers
    /// the other off.
    #[must_use]
    pub fn missing_vote(&self) -> Option<MissingVote> {
        match self.nodes.len() {
            _ if self.quorum.device.is_some() => None,
            2 => (!self.fencing.enabled || self.fencing.dry_run).then_some(MissingVote::Both),
            nodes => (nodes > 0 && nodes % 2 == 0).then_some(MissingVote::Neither),
        }
    }
}

/// The daemon's relation to the group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// This node has no cluster.
    Unconfigured,
    /// There is no connection to Corosync.
    #[default]
    Disconnected,
    /// The members are agreeing on the state.
    Synchronising,
    /// In sync with the group, without quorum.
    Inquorate,
    /// In sync with the group, with quorum.
    Operational,
    /// Shutting down and releasing resources.
    Leaving,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct QuorumStatus {
    /// Whether votequorum reports quorum and the group's membership confirms it.
    pub quorate: bool,
    /// Votes present; `null` without a connection to Corosync.
    pub votes: Option<u32>,
    /// Expected votes.
    pub expected: Option<u32>,
    /// Votes needed for quorum.
    pub needed: Option<u32>,
    /// Absent if none is configured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("nullable" = true))]
    pub device: Option<QuorumDevice>,
    /// What a node needs to keep its resources. Absent if the daemon is too old to report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub holds_by: Option<HoldRule>,
}

crate::code::codes! {
    /// What a node needs to keep its resources.
    HoldRule {
        /// A holder needs quorum. This rule applies if the cluster has fewer than three nodes, a quorum device, or a
        /// member whose release has no leases.
        Quorum = "quorum",
        /// A holder needs both quorum and the holder's lease, because a missing node may run a release without leases.
        QuorumAndLease = "quorum-and-lease",
        /// A holder needs the holder's lease: a majority must have answered it recently, whatever Corosync reports.
        Lease = "lease",
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QuorumDevice {
    pub host: String,
    /// Whether it votes for this node's side; `null` if it is unreachable or has not decided yet.
    pub votes: Option<bool>,
    /// Why nodes have not had its vote for some seconds. Absent if they have it, or if the other side of a split has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<DeviceProblem>,
    /// Names of the online nodes that do not have its vote now.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<String>,
    /// The round trip from this node. Absent unless it is too long for the device's timeout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub too_far: Option<RoundTrip>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodeStatus {
    pub name: String,
    /// Corosync's node id, never reused.
    pub id: u32,
    /// Whether it is in Corosync's membership.
    pub online: bool,
    /// Whether its daemon is in the group.
    pub daemon: bool,
    /// Whether it may run no resources.
    pub standby: bool,
    /// Whether the node is a witness, which only votes and relays.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_5))]
    pub witness: bool,
    pub leader: bool,
    /// Address on Corosync's link 0.
    pub address: String,
    /// `null` if it has none.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_4))]
    pub site: Option<String>,
    /// Version of its daemon; `null` if unknown.
    #[serde(default)]
    pub program: Option<String>,
    /// `null` if unknown.
    #[serde(default)]
    pub state: Option<StateVersion>,
    /// It stays out of the ring because its paths to these nodes are broken.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stepped_out: Vec<String>,
    /// What is wrong with the disk that has its copy of the cluster's state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<DiskFault>,
    /// Two machines have run as this node in the last minute.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cloned: bool,
    /// The nodes that it only reaches through another one, and that relay.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub relayed: BTreeMap<String, String>,
    /// The nodes to which packets as large as the mesh's MTU are lost, and the largest that arrive, in bytes.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub narrow_paths: BTreeMap<String, u32>,
    /// The nodes that are behind the same router as this node, but that it only reaches at a public address. It would
    /// lose them if its line to the Internet failed. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needs_line_for: Vec<String>,
}

impl NodeStatus {
    /// Whether the cluster may currently give resources to this node.
    #[must_use]
    pub fn is_in_service(&self) -> bool {
        self.online && self.daemon && !self.standby && !self.witness
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct VipStatus {
    pub name: String,
    /// `ADDRESS/PREFIX`; or the name of a DNS record.
    pub address: String,
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_2))]
    pub via: Via,
    /// Whether the address is routed to the holder.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_2))]
    pub carrier_state: CarrierState,
    /// What the nodes have learned from its provider, by node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub carrier: BTreeMap<String, CarrierReport>,
    /// Interface on the holder; `null` if each node determines its own.
    pub interface: Option<String>,
    pub state: VipState,
    /// The node that has the address; `null` if there is none.
    pub holder: Option<String>,
    /// The node to which it is moving.
    #[serde(default)]
    pub target: Option<String>,
    /// The last failure to acquire it, until it succeeds.
    #[serde(default)]
    pub problem: Option<ResourceProblem>,
    /// MAC address of another host with this address.
    #[serde(default)]
    pub conflict_with: Option<String>,
    /// Preferred nodes, best first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prefer: Vec<String>,
    /// The only nodes that may have it; all if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<String>,
    /// It is in a maintenance of its own, or is a service that such a resource needs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub maintenance: bool,
    /// What nodes lack to serve it. It is on one of these only if no node is better.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lacking: Vec<Lacking>,
    /// The nodes that could run it now; empty without quorum.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_3))]
    pub ready_on: Vec<String>,
    /// The other nodes, each with its reason; empty without quorum.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_3))]
    pub not_ready: Vec<NotReady>,
    /// It has no node because these resources, from which it is kept apart, have all that it could use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub apart_from: Vec<String>,
    /// What it waits for before it starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<WaitsFor>,
    /// Until when, as Unix time in milliseconds; absent if that does not depend on time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_until: Option<i64>,
}

impl VipStatus {
    /// What the node that has the VIP, or is taking it, has learned from the provider.
    #[must_use]
    pub fn holder_report(&self) -> Option<&CarrierReport> {
        self.carrier.get(self.holder.as_ref().or(self.target.as_ref())?)
    }
}

/// What a resource waits for before it starts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WaitsFor {
    pub code: WaitCause,
    /// The node or the resource; `null` if unknown.
    pub name: Option<String>,
    /// Why the wait for a lost node is not shorter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub longer: Option<LongerWait>,
}

/// What a node lacks to serve a VIP.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Lacking {
    pub node: String,
    pub code: LackCode,
    /// The interface, the gateway or the check.
    pub name: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum VipState {
    /// Active on its holder.
    Active,
    /// Its new holder is adding it.
    Acquiring,
    /// Its holder is removing it.
    Releasing,
    /// Its last holder was lost; the next one waits until the address must be gone there.
    Waiting,
    /// No node may have it: there is no quorum, or no suitable node.
    Stopped,
    /// Its holder cannot add it to an interface.
    Failed,
    /// Another host uses the address. The VIP is not acquired, or its holder defends it.
    Conflict,
    /// Unknown to this node.
    Unknown,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceStatus {
    pub name: String,
    /// Systemd unit.
    pub unit: String,
    pub state: ServiceState,
    /// The node that runs it.
    pub holder: Option<String>,
    /// Result of its health check; `null` if there is none yet.
    pub healthy: Option<bool>,
    /// Number of recent failures.
    pub failures: u32,
    /// The node on which it should run, while it does not.
    #[serde(default)]
    pub target: Option<String>,
    /// The problem that prevents it from running.
    #[serde(default)]
    pub problem: Option<ResourceProblem>,
    /// Nodes on which its unit was started by something other than sfha.
    #[serde(default)]
    pub elsewhere: Vec<String>,
    /// What a failed stop has left, by node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub remains: BTreeMap<String, Remains>,
    /// An operator has stopped it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stopped: bool,
    /// It has failed, and `target` is trying again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retrying: bool,
    /// Why it has failed, in the words of its OCF agent or of Docker, by node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub exit_reasons: BTreeMap<String, String>,
    /// The containers of its Compose project that are in trouble, by their service in the project.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub container_problems: BTreeMap<String, ContainerProblem>,
    /// Present if the service's Compose project shares a folder, a network or a container with another service, and no
    /// setting keeps the two on the same node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing_tie: Option<crate::readiness::MissingTie>,
    /// Nodes that do not have its unit, or have it masked. It never runs there.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without_unit: Vec<String>,
    /// The nodes that could run it now; empty without quorum.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_3))]
    pub ready_on: Vec<String>,
    /// The other nodes, each with its reason; empty without quorum.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_3))]
    pub not_ready: Vec<NotReady>,
    /// Preferred nodes, best first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prefer: Vec<String>,
    /// The only nodes that may have it; all if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<String>,
    /// It is in a maintenance of its own, or is a service that such a resource needs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub maintenance: bool,
    /// It has no node because these resources, from which it is kept apart, have all that it could use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub apart_from: Vec<String>,
    /// The unit that runs on the other nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standby_unit: Option<String>,
    /// The standby unit, by node: where it runs, has failed or cannot be stopped.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub standby: BTreeMap<String, StandbyUnitStatus>,
    /// Nodes that get it last, because they were away or their standby unit failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub behind: Vec<String>,
    /// Only of a replicated service: the nodes that have every acknowledged write, the primary included. Beside an
    /// active primary, only those that could take over now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_sync: Option<Vec<String>>,
    /// The copies of a replicated service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<CopyStatus>,
    /// The folders that its volume replicates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub folders: Vec<String>,
    /// When the service last ran well with its current version on each node (RFC 3339), by node name. A node is left
    /// out if it is offline or has no such run. While the service keeps running, the time is updated once an hour.
    #[serde(default)]
    pub proven_on: BTreeMap<String, String>,
    /// What it waits for before it starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<WaitsFor>,
    /// Until when, as Unix time in milliseconds; absent if that does not depend on time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_until: Option<i64>,
}

crate::code::codes! {
    /// What sfha itself puts into the reason why a Compose project has failed. A reason has parts, separated by `: `.
    /// These codes are English phrases, because scripts and older consoles show them as they are.
    ProjectFailure {
        NoDocker = "Docker does not answer",
        NoCompose = "cannot run Compose",
        Unreadable = "Compose is missing or cannot read the project; in its folder, run",
        TimedOut = "timed out",
        OldControlGroups = "Compose projects need version 2 of the control groups",
        NameTaken = "another project has the same name",
        NothingRuns = "no container of the project runs",
        Escaped = "runs outside of its slice, where sfha could not end it",
        Replaced = "replaced without sfha",
        Removed = "removed",
        DataElsewhere = "this folder is not replicated, and its files are on",
        NoSymlink = "this path has to be a symbolic link to",
        NotMounted = "Docker's volume does not have the replicated files",
        DamagedApproval = "the record of the project's approved version is damaged",
        NoControlGroup = "cannot write to the project's control group",
    }
}

crate::code::codes! {
    /// What is wrong with a container of a project that runs.
    ContainerProblem {
        /// It has ended, and has not run for ten seconds since.
        Restarting = "restarting",
        /// Its `healthcheck` fails.
        Unhealthy = "unhealthy",
    }
}

/// The lag from which a far copy does not count as keeping up. The alert `SfhaCopyStale` has the same limit.
const MAX_ASYNC_LAG_MS: u64 = 60_000;

impl ServiceStatus {
    /// Whether the copy is as current as it is meant to be: in sync or, for a far copy, less than a minute behind. A
    /// far copy of a stopped service also counts. A copy with a pending task does not.
    #[must_use]
    pub fn keeps_up(&self, copy: &CopyStatus) -> bool {
        let follows = copy.state == CopyState::Following
            && copy.lag_ms.max(copy.replay_lag_ms).is_none_or(|ms| ms < MAX_ASYNC_LAG_MS);
        copy.pending.is_none()
            && (self.is_in_sync(&copy.node) || (copy.is_async && (follows || self.stopped)))
    }

    /// Whether the copy is the primary or follows it, and also keeps up.
    #[must_use]
    pub fn works(&self, copy: &CopyStatus) -> bool {
        matches!(copy.state, CopyState::Primary | CopyState::Following) && self.keeps_up(copy)
    }

    /// Whether the service is not active, and that node has writes that no other copy has received.
    #[must_use]
    pub fn waits_for_writes_of(&self, node: &str) -> bool {
        let (own, others): (Vec<_>, Vec<_>) = self.copies.iter().partition(|it| it.node == node);
        let receives = |it: &&&CopyStatus| {
            matches!(it.state, CopyState::Primary | CopyState::Following | CopyState::Waiting)
                || self.is_in_sync(&it.node)
        };
        let received = others.iter().filter(receives).filter_map(|it| it.position).max();
        let is_ahead = |own: &&CopyStatus| own.state == CopyState::Primary || own.position > received;
        self.state != ServiceState::Active && self.is_in_sync(node) && own.iter().any(is_ahead)
    }

    /// Whether the writes of that node can still reach another copy without an operator. No copy follows a stopped
    /// service, and a database that has stopped sends nothing more. A volume goes on sending.
    #[must_use]
    pub fn can_pass_on_writes_of(&self, node: &str) -> bool {
        use CopyState::{Following, Primary, Starting, Waiting};
        let runs = |it: &CopyStatus| matches!(it.state, Primary | Starting | Following | Waiting);
        let is_ahead = |it: &WaitsFor| it.code == WaitCause::CopyAhead && it.name.as_deref() == Some(node);
        self.copies.iter().any(|it| it.node != node && runs(it))
            && !(self.folders.is_empty() && self.waits_for.as_ref().is_some_and(is_ahead))
    }

    #[must_use]
    pub fn is_in_sync(&self, node: &str) -> bool {
        self.in_sync.iter().flatten().any(|other| other == node)
    }
}

/// What may still run of a service after a failed stop.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Remains {
    /// The service's unit, or one that has to stop with it.
    pub unit: String,
    pub reason: RemainsReason,
    /// The first few processes that are left.
    #[serde(default)]
    pub processes: Vec<Process>,
}

/// Why a stop does not count.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = crate::code::allow_others)]
pub enum RemainsReason {
    /// The unit is still active, or processes of it are left.
    Running,
    /// Its stop command has not ended yet.
    Stopping,
    /// Its stop command has failed. Only an operator can confirm the stop.
    CommandFailed,
    /// The client of a container was killed, and no stop command ran. Only an operator can confirm the stop.
    ClientKilled,
    /// Its OCF agent cannot stop it.
    Agent,
    /// systemd does not answer, or a reason of a newer version.
    #[serde(other)]
    Unknown,
}

/// A process on a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Process {
    pub pid: u32,
    /// Its name, without arguments.
    pub name: String,
}

/// The standby unit of a service on one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StandbyUnitStatus {
    pub state: StandbyUnitState,
    pub problem: Option<ResourceProblem>,
}

/// A rule for the placement or the start order of resources. What a service goes with, and groups, are reported as rules
/// for two resources each.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", tag = "type")]
pub enum ConstraintStatus {
    /// `resource` runs only on the node of `with`.
    Colocation { resource: String, with: String },
    /// `then` starts after `first`, and stops before it.
    Order { first: String, then: String },
    /// On different nodes; if not `strict`, only as long as enough nodes are available.
    Apart { resources: Vec<String>, strict: bool },
    /// A type of a newer version.
    #[serde(other)]
    Other,
}

/// Resource usage of a daemon.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Load {
    /// CPU time as a share of one core during the last seconds; `null` before the first measurement.
    pub cpu: Option<f64>,
    /// Private memory in use.
    pub memory_bytes: Option<u64>,
    /// Time since its start, in seconds.
    pub uptime_s: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct HealthStatus {
    pub name: String,
    #[serde(rename = "type")]
    pub kind: CheckKind,
    /// `null` until enough probes agree.
    pub healthy: Option<bool>,
    /// The last error, while it persists.
    pub last_error: Option<CheckError>,
    /// The service to which it belongs.
    #[serde(default)]
    pub service: Option<String>,
    /// The only VIP for which it counts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vip: Option<String>,
    /// Results by node, for the nodes that run the check.
    #[serde(default)]
    pub nodes: BTreeMap<String, Option<bool>>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MeshSummary {
    /// Whether the cluster has a mesh.
    pub enabled: bool,
    /// Number of configured peers.
    pub peers: u32,
    /// Number of peers that answer.
    pub connected: u32,
}

/// Time that Corosync needs to detect the loss of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Detection {
    /// `metal`, `fast`, `lan` or `wan`.
    pub profile: String,
    /// Token timeout, in milliseconds.
    pub token_ms: u32,
    /// Consensus timeout, in milliseconds.
    pub consensus_ms: u32,
    /// Token and consensus timeout: time from a power cut until the survivors know, in milliseconds.
    pub detection_ms: u32,
    /// Further delay before the takeover if fencing is off, in milliseconds.
    pub takeover_delay_ms: u32,
}

/// The distance between the online nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Latency {
    /// The two nodes with the longest round trip.
    pub between: [String; 2],
    #[serde(flatten)]
    pub longest: RoundTrip,
    /// An estimate of what the round trips add to a takeover, in milliseconds.
    pub takeover_ms: u32,
    /// Groups of nodes that are near each other. Absent once all nodes have a site.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub proposed_sites: Vec<Vec<String>>,
}

/// A round trip, compared with the timeouts of the cluster's profile.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RoundTrip {
    /// The shortest of several samples, in milliseconds.
    pub round_trip_ms: u32,
    pub profile: String,
    pub fits: bool,
    /// The profile to change to. Absent if the present one fits, or is the slowest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advised_profile: Option<String>,
}

/// Version of a node's replicated state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StateVersion {
    /// Incremented when a quorate group has agreed on its state.
    pub epoch: u64,
    /// Incremented by every command.
    pub version: u64,
    /// First 16 hexadecimal digits of the SHA-256 of the state.
    pub hash: String,
}

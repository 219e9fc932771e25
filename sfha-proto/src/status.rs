//! Status of the cluster as seen by one node.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::carrier::{CarrierError, CarrierErrorKind, CarrierReport, CarrierState, Via};
use crate::config::FileState;
use crate::fencing::FencingSummary;
use crate::mesh::{LinkStatus, MeshStatus};
use crate::operation::OperationStatus;
use crate::readiness::NotReady;
use crate::safety::Safety;

mod codes;
mod service;

pub use codes::{
    CheckError, CheckKind, DeviceProblem, DiskFault, LackCode, LongerWait, ResourceProblem, ServiceState,
    StandbyUnitState, WaitCause,
};
pub use service::{
    ContainerProblem, Process, ProjectFailure, Remains, RemainsReason, ServiceStatus, StandbyUnitStatus,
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
    /// Whether this node has no quorum. The other nodes may then be up and serve, without its knowledge.
    #[must_use]
    pub fn is_cut_off(&self) -> bool {
        matches!(self.phase, Phase::Inquorate | Phase::Disconnected)
    }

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
    /// The containers that run on this node outside any service, each with the addresses on which it publishes ports,
    /// except the loopback. Absent if there are none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub uncovered_containers: PublishedPorts,
}

/// By the name of their container.
pub type PublishedPorts = BTreeMap<String, BTreeSet<SocketAddr>>;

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

    /// What the holder lacks to serve the VIP.
    #[must_use]
    pub fn holder_lack(&self) -> Option<&Lacking> {
        self.lacking.iter().find(|it| Some(&it.node) == self.holder.as_ref())
    }

    /// The nodes that cannot use the provider, each with its error. A lock at the provider passes by itself.
    pub fn provider_errors(&self) -> impl Iterator<Item = (&str, &CarrierError)> {
        let errors = self.carrier.iter().filter_map(|(node, it)| Some((node.as_str(), it.error.as_ref()?)));
        errors.filter(|(_, it)| it.kind != CarrierErrorKind::Locked)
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

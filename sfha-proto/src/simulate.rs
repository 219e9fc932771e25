//! `sfha simulate`: predicts the effect of events on the cluster in its current state, with the same decision code as
//! in production. It changes nothing.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Failure;
use crate::code::codes;

/// Parameters of [`crate::message::method::SIMULATE`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SimulateParams {
    /// Events, each of which happens once the cluster has settled after the previous one: `node-lost:NAME`,
    /// `node-back:NAME`, `daemon-dead:NAME`, `quorum-lost`, `standby:NAME`, `unstandby:NAME`, `failover[:NODE]`,
    /// `failover:from=NODE,to=NODE,name=NAME` (each part is optional, and `name` can be repeated),
    /// `maintenance:on|off[:NAME]`, `service-stop:NAME`, `service-start:NAME`,
    /// `service-failed:NAME`, `check-failed:NAME`, `link-lost:NODE[:INTERFACE]`,
    /// `gateway-lost:NODE`, `site-lost:NAME`, `partition:NODE,…/NODE,…`,
    /// `vip-add:NAME=ADDRESS/PREFIX`, `vip-remove:NAME`, `service-add:NAME=UNIT[,with=NAME]`, `service-remove:NAME`,
    /// `node-remove:NAME`, `fence:NAME`, `unfence:NAME`, `confirm:NAME`.
    pub events: Vec<String>,
}

/// The prediction.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Simulation {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// Name of the node whose view of the cluster is the starting point.
    pub node: String,
    /// State before the first event.
    pub start: Standing,
    /// Effects of each event.
    pub steps: Vec<Step>,
}

/// State of the cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Standing {
    /// Names of the nodes with quorum.
    pub quorate: Vec<String>,
    pub leader: Option<String>,
    pub resources: Vec<Place>,
}

/// Location of a resource.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Place {
    pub name: String,
    pub kind: ResourceKind,
    /// Names of the nodes on which it is active: at most one, except in a split of two nodes without fencing, where
    /// both can keep it.
    pub holders: Vec<String>,
}

/// Effects of one event.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Step {
    /// The event as in the parameters.
    pub event: String,
    /// Why an operator's request would be refused.
    pub refused: Option<Failure>,
    /// Name of the leader before the event.
    pub leader_before: Option<String>,
    /// State after the cluster has settled.
    pub after: Standing,
    /// Resources that move, start, stop or are interrupted.
    pub changes: Vec<Change>,
    /// Maximum time until the cluster has settled, in milliseconds.
    pub within_ms: u64,
    /// Whether the cluster settles. If not, `after` is its state after half an hour.
    pub settled: bool,
}

/// Effect on one resource.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Change {
    pub name: String,
    pub kind: ResourceKind,
    /// Name of the previous holder.
    pub from: Option<String>,
    /// Name of the new holder; the first, if there are several.
    pub to: Option<String>,
    /// Names of all new holders.
    pub holders: Vec<String>,
    /// Maximum duration of the change, in milliseconds.
    pub within_ms: u64,
    /// Parts of that time.
    pub waits: Vec<Wait>,
    /// Why no node has the resource in the end; `null` if a node has it or the reason is unknown.
    pub why: Option<Unserved>,
    /// The resource for which it waits.
    pub waits_for: Option<String>,
}

/// A part of a duration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Wait {
    pub reason: WaitReason,
    /// Maximum, in milliseconds.
    pub ms: u64,
}

codes! {
    /// Type of a resource.
    ResourceKind {
        Vip = "vip",
        Service = "service",
    }
}

codes! {
    /// Why no node has a resource. The `problem` of a VIP or service in the status can stand here, too.
    Unserved {
        Removed = "removed",
        NoQuorum = "no-quorum",
        Maintenance = "maintenance",
        /// An operator has stopped it.
        Stopped = "stopped",
        NoCandidate = "no-candidate",
        /// Its holder cannot stop it.
        Stuck = "stuck",
        /// Its holder is lost and not confirmed to be off.
        NotHarmless = "not-harmless",
        /// It waits for the resource `waits_for`.
        Waits = "waits",
        /// The resources in `waits_for`, from which it is kept apart, have all nodes.
        Apart = "apart",
    }
}

codes! {
    /// What takes time.
    WaitReason {
        /// Until the loss is detected.
        Detection = "detection",
        /// Until a lost holder must have released the resource.
        Takeover = "takeover",
        /// Until the lost holder is fenced.
        Fencing = "fencing",
        /// Stopping a service, or removing an address.
        Stop = "stop",
        /// Starting a service, or adding an address.
        Start = "start",
        /// Start or stop of another resource that comes first.
        Order = "order",
        /// Messages and disk writes.
        Agreement = "agreement",
    }
}

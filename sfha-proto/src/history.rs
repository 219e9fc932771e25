//! Events: the documents of `sfha history --json` and `sfha events --json`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::config::EntryKind;

/// An event as recorded by one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryEvent {
    /// Number in the history of this node; increases, also across restarts of the daemon.
    pub id: u64,
    /// RFC 3339 with milliseconds.
    #[schemars(extend("format" = "date-time"))]
    pub time: String,
    /// The kinds are listed in docs/en/observability.md; new ones may be added.
    #[schemars(with = "String")]
    pub kind: EventKind,
    pub level: Level,
    /// Name of the node that saw it.
    pub seen_by: String,
    /// Name of the node concerned.
    #[serde(default)]
    pub node: Option<String>,
    /// Name of the VIP, service, check or link concerned.
    #[serde(default)]
    pub resource: Option<String>,
    /// Previous node or path.
    #[serde(default)]
    pub from: Option<String>,
    /// New node or path.
    #[serde(default)]
    pub to: Option<String>,
    /// A code or value whose meaning depends on the kind.
    #[serde(default)]
    pub detail: Option<String>,
    /// Duration of the condition that this event ends, in milliseconds: for `vip-moved`, the time during which the
    /// address was not served. The loss of a node is assumed to precede its detection by Corosync's detection time.
    #[serde(default)]
    pub duration_ms: Option<u64>,
    /// Number of the event that caused this one.
    #[serde(default)]
    pub cause: Option<u64>,
    /// Number of the first event of the causal chain; its own number if it has no cause.
    pub chain: u64,
    /// The operator who asked for it; absent if there is none, or none is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<Author>,
    /// What has changed in the configuration.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Difference>,
    /// Number of further differences, which are not listed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub more_changes: Option<usize>,
    /// The nodes that could not see it. They fetch it when they return.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed: Option<Missed>,
    /// This node was away and has fetched the event afterwards: it is older than its number suggests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fetched: bool,
    /// Number of the event in which this node reported the same on its return. That one is no longer listed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<u64>,
}

impl HistoryEvent {
    /// An event without a cause or any details.
    #[must_use]
    pub fn new(id: u64, time: String, kind: EventKind, seen_by: String) -> Self {
        Self {
            id,
            time,
            kind,
            level: kind.level(),
            seen_by,
            node: None,
            resource: None,
            from: None,
            to: None,
            detail: None,
            duration_ms: None,
            cause: None,
            chain: id,
            by: None,
            changes: Vec::new(),
            more_changes: None,
            missed: None,
            fetched: false,
            replaces: None,
        }
    }
}

/// The operator who sent a request, according to the kernel of the node that received it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Author {
    /// Name of the user, or its id if the name is not in `/etc/passwd`.
    pub user: String,
    /// The user who logged in, if that is another one, as with sudo.
    #[serde(default)]
    pub login: Option<String>,
    /// Name of the node.
    pub node: String,
}

/// One difference between two states of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Difference {
    pub kind: EntryKind,
    /// Name of the entry, if there can be several of its kind.
    #[serde(default)]
    pub name: Option<String>,
    pub action: Edit,
    /// The setting that has changed, as named in `state.json`; dots separate its levels.
    #[serde(default)]
    pub field: Option<String>,
    /// Old value; `null` if there was none, or if it could be a secret.
    #[serde(default)]
    pub from: Option<String>,
    /// New value, likewise. For an entry that is added or removed, these are its address or unit.
    #[serde(default)]
    pub to: Option<String>,
}

/// What was done to an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Edit {
    Added,
    Removed,
    #[serde(other)]
    Changed,
}

/// Who was away when a node with quorum saw an event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Missed {
    /// Names of the nodes.
    pub nodes: Vec<String>,
    /// Epoch of the state just before the event. Unlike times and numbers, all nodes can compare it.
    pub epoch: u64,
}

/// Severity of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Level {
    /// Normal or intended.
    Info,
    /// Should be looked at.
    Warning,
    /// A resource is unavailable or at risk.
    Critical,
}

/// Declares [`EventKind`] with the level of each kind.
macro_rules! event_kinds {
    ($($(#[$doc:meta])* $kind:ident: $level:ident,)*) => {
        /// Types of events. New ones may be added; unknown ones are read as [`EventKind::Other`].
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum EventKind {
            $($(#[$doc])* $kind,)*
            /// A type of a newer version.
            #[serde(other)]
            Other,
        }

        impl EventKind {
            /// Every kind but [`EventKind::Other`].
            pub const ALL: [Self; [$(stringify!($kind)),*].len()] = [$(Self::$kind),*];

            /// Severity of events of this kind.
            #[must_use]
            pub fn level(self) -> Level {
                match self {
                    $(Self::$kind => Level::$level,)*
                    Self::Other => Level::Info,
                }
            }
        }
    };
}

event_kinds! {
    /// The daemon of `node` has started. `detail`: its version.
    DaemonStarted: Info,
    NodeAdded: Info,
    NodeRemoved: Warning,
    /// A node has left Corosync's membership.
    NodeLost: Critical,
    /// A node has returned to Corosync's membership. `duration_ms`: time of its absence.
    NodeBack: Info,
    /// A node's daemon has left the group, but its Corosync is still a member.
    DaemonLost: Critical,
    DaemonBack: Info,
    /// A node stays out of the ring. `detail`: the nodes to which its paths are broken.
    NodeSteppedOut: Critical,
    /// Two machines run as this node.
    NodeCloned: Critical,
    /// A node that held something has stood still for at least `duration_ms`.
    NodePaused: Warning,
    /// This node's state is from before other nodes joined, and these have quorum.
    NodeOutdated: Critical,
    /// A node's disk is bad. `detail`: `write-failed`, `stalled`, `full` or `read-only`.
    DiskFailed: Warning,
    DiskRecovered: Info,
    /// The failure of `node` would not be survived. `detail`: `resource` or `relay`; `resource`: the first one concerned.
    SinglePoint: Warning,
    /// It would be survived again.
    SinglePointOver: Info,
    StandbyOn: Warning,
    StandbyOff: Info,
    /// This node has lost its connection to Corosync.
    CorosyncLost: Critical,
    CorosyncBack: Info,
    /// This node has lost quorum.
    QuorumLost: Critical,
    QuorumRegained: Info,
    /// Nodes have not had the quorum device's vote for some seconds. `detail`: why, as in the status.
    DeviceLost: Warning,
    /// All nodes have the quorum device's vote again.
    DeviceBack: Info,
    /// `from` and `to`: nodes; `to` is `null` if there is no leader.
    LeaderChanged: Info,
    MaintenanceOn: Warning,
    MaintenanceOff: Info,
    /// A change of the configuration that has no event of its own. `detail`: version of the state.
    ConfigChanged: Info,
    /// An operator moves the VIP or service `resource`. `node`, `to`: its new node.
    FailoverRequested: Info,
    /// An operator has the failures of the service `resource` forgotten.
    CleanupRequested: Info,
    /// An operator has asked to restart the service `resource`.
    RestartRequested: Info,
    /// An operator takes the mesh of `node` down.
    MeshDownRequested: Warning,
    VipAdded: Info,
    VipRemoved: Warning,
    /// A VIP is no longer served. `node`: its last holder; `detail`: its state.
    VipLost: Critical,
    /// A VIP is served, for the first time or again by the same node. `node`: its holder.
    VipServed: Info,
    /// A VIP is served by another node. `from`, `to`: nodes; `node`: same as `to`.
    VipMoved: Warning,
    /// A VIP cannot be acquired. `detail`: the error code.
    VipProblem: Critical,
    /// The holder of a VIP has lost a link or a gateway. `node`: the holder; `detail`: `no-link:INTERFACE`,
    /// `no-gateway:ADDRESS` or `no-interface`.
    VipDegraded: Warning,
    /// The holder has it again, and the VIP has not moved. `node`: the holder.
    VipRecovered: Info,
    /// Another host uses the address of a VIP. `detail`: its MAC address.
    VipConflict: Critical,
    VipConflictOver: Info,
    /// The provider has moved the address to `node`. `detail`: the carrier; `duration_ms`: how long it took.
    CarrierMoved: Info,
    /// The address was routed away from its holder, `node`. `detail`: the carrier; `to`: the server, if any.
    CarrierDiverted: Critical,
    /// `node` cannot use the provider. `detail`: the kind of error and, after a colon, the provider's answer.
    CarrierFailed: Warning,
    CarrierRecovered: Info,
    ServiceAdded: Info,
    ServiceRemoved: Warning,
    /// `node`: the node that runs the service.
    ServiceStarted: Info,
    /// A service runs on another node. `from`, `to`: nodes; `node`: same as `to`.
    ServiceMoved: Warning,
    /// `node`: the node that ran the service.
    ServiceStopped: Warning,
    /// `detail`: the error code, or the number of failures.
    ServiceFailed: Critical,
    /// `detail`: what is wrong with the Compose project `resource` on `node`, in Docker's words.
    ProjectProblem: Warning,
    /// The copy of the replicated service `resource` on `node` has left those in sync. `detail`: its state, or `replay-late`.
    CopyStale: Warning,
    CopyInSync: Info,
    /// A rebuild of that copy has kept its earlier data, which may have writes that the primary lacks. `detail`: the path.
    CopyKept: Warning,
    /// `node` has taken a volume over after a failure. `detail`: the Unix time of its files.
    VolumeResumed: Warning,
    /// `node` has deleted snapshots of a volume early. `detail`: the reason, a space, and the name of the oldest
    /// deleted snapshot.
    SnapshotsDeleted: Info,
    /// An operation on the service `resource` has begun. `detail`: the kind of the operation, followed for a restore by
    /// a space and the name of the snapshot.
    OperationBegun: Info,
    /// An operation on the service `resource` has succeeded. `detail`: as for `operation-begun`.
    OperationDone: Info,
    /// An operation on the service `resource` has failed. `detail`: the operation's `kind`, `problem` and `nodes`,
    /// separated by spaces.
    OperationFailed: Warning,
    /// `detail`: the `problem` of that copy, often in the words of the database.
    CopyProblem: Warning,
    /// `detail`: the code of a warning about that copy, a space, and its names.
    CopyWarning: Warning,
    /// `detail`: the error code.
    CheckFailed: Critical,
    CheckRecovered: Info,
    /// A peer of the mesh no longer answers.
    PeerLost: Warning,
    /// A peer of the mesh answers, for the first time or again.
    PeerConnected: Info,
    /// The path to a peer has changed. `from`, `to`: `direct`, or the relay.
    PeerPath: Info,
    /// The key of a peer has changed.
    PeerKey: Info,
    /// A node is no longer connected over a link of Corosync. `resource`: the link.
    LinkLost: Warning,
    /// A node is connected over the link again.
    LinkBack: Info,
    /// A node is to be fenced. `detail`: why (`lost`, `unseen`, `requested`, `stop-failed`).
    FencingStarted: Critical,
    /// The first driver was called. `resource`: the fencing level.
    FencingBegun: Warning,
    /// An attempt has failed, and another one follows. `resource`: the fencing level; `detail`: the error code.
    FencingTryFailed: Warning,
    /// All levels have failed; they are tried again later. `detail`: the last error code.
    FencingFailed: Critical,
    /// The fencing is on hold, other than by the rate limit. `detail`: why (`too-soon`, `maintenance`, `no-driver`).
    FencingHeld: Warning,
    /// The fencing is on hold because of the rate limit: too many fencings in five minutes.
    FencingStorm: Critical,
    /// An operator confirmed that the node is off. `detail`: the operator and, after a colon, the comment, if any.
    FencingConfirmed: Warning,
    /// Another node continues the fencing. `to`: that node.
    FencingHandedOver: Warning,
    /// The fencing has ended. `detail`: why the node counts as fenced (`off`, `answer`, `confirmed`, `watchdog`);
    /// `null` if it has returned or the reason is unknown.
    FencingOver: Warning,
    /// A node is to be switched on. `detail`: the operator who asked for it.
    UnfenceBegun: Info,
    UnfenceDone: Info,
    /// `detail`: the error code.
    UnfenceFailed: Warning,
    /// A fencing level failed its test. `node`: the node that could not be fenced; `resource`: the level;
    /// `detail`: the error code.
    FencingTestFailed: Warning,
    /// The fencing level works again.
    FencingTestGood: Info,
    /// The role of `node`, which records it, for the VIP or service `resource`. `to`: `primary`, `backup` or `stopped`.
    /// Only for hooks that name this kind; never in the history.
    RoleChanged: Info,
}

impl EventKind {
    /// The name as in JSON, for example `vip-moved`.
    #[must_use]
    pub fn as_str(self) -> String {
        match serde_json::to_value(self) {
            Ok(serde_json::Value::String(text)) => text,
            _ => "other".to_owned(),
        }
    }

    /// Whether each node sees events of this kind only for itself.
    #[must_use]
    pub fn is_local(self) -> bool {
        matches!(
            self,
            Self::DaemonStarted
                | Self::CorosyncLost
                | Self::CorosyncBack
                | Self::QuorumLost
                | Self::QuorumRegained
                | Self::PeerLost
                | Self::PeerConnected
                | Self::PeerPath
                | Self::LinkLost
                | Self::LinkBack
                | Self::FencingTestFailed
                | Self::FencingTestGood
        )
    }

    /// The kind with this name in JSON.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.as_str() == name)
    }
}

/// Parameters of `history`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryParams {
    /// Maximum number of events, counted from the newest; [`HistoryParams::LIMIT`] if absent.
    #[serde(default)]
    pub limit: Option<u32>,
    /// Only events since this time, in milliseconds since 1970.
    #[serde(default)]
    pub since_ms: Option<i64>,
    /// Only events about this VIP, service, check or link.
    #[serde(default)]
    pub resource: Option<String>,
    /// Only events about this node.
    #[serde(default)]
    pub node: Option<String>,
}

impl HistoryParams {
    /// Default for the maximum number of events.
    pub const LIMIT: u32 = 100;

    /// Whether an event matches the filters; the limit is ignored.
    #[must_use]
    pub fn wants(&self, event: &HistoryEvent) -> bool {
        let is = |wanted: &Option<String>, found: &[&Option<String>], kinds: &[EntryKind]| {
            let is_changed = |it: &Difference| kinds.contains(&it.kind) && it.name == *wanted;
            wanted.is_none() || found.contains(&wanted) || event.changes.iter().any(is_changed)
        };
        is(&self.resource, &[&event.resource], &[EntryKind::Vip, EntryKind::Service, EntryKind::HealthCheck])
            && is(&self.node, &[&event.node, &event.from, &event.to], &[EntryKind::Node])
    }
}

/// Document of `sfha history --json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct History {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// In the order of their numbers: oldest first, except for those that were fetched.
    pub events: Vec<HistoryEvent>,
    /// Number of status changes since the daemon's start that were too fast to be examined individually.
    pub dropped: u64,
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn a_filter_finds_changes_of_settings() {
        for (kind, filter, name, is_found) in [
            ("service", "resource", "web", true),
            ("service", "resource", "db", false),
            ("service", "node", "web", false),
            ("node", "node", "web", true),
            ("node", "resource", "web", false),
        ] {
            let changes = from_value(json!([{"kind": kind, "name": "web", "action": "changed"}])).unwrap();
            let event = HistoryEvent {
                changes,
                ..HistoryEvent::new(1, String::new(), EventKind::ConfigChanged, String::new())
            };
            let params: HistoryParams = from_value(json!({filter: name})).unwrap();
            assert_eq!(params.wants(&event), is_found, "{kind} --{filter} {name}");
        }
    }

    #[test]
    fn every_kind_has_a_unique_name_and_unknown_ones_are_recognised() {
        let names: std::collections::BTreeSet<String> =
            EventKind::ALL.iter().map(|kind| kind.as_str()).collect();
        assert_eq!(names.len(), EventKind::ALL.len());
        assert!(!names.contains("other"));
        assert_eq!(EventKind::named("vip-moved"), Some(EventKind::VipMoved));
        assert_eq!(EventKind::named("other"), None);
        assert_eq!(serde_json::from_str::<EventKind>("\"from-the-future\"").unwrap(), EventKind::Other);
    }
}

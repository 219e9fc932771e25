//! The replicated files of an application.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::Transfer;
use crate::replication::{CopyStatus, DriverProblem};

/// A volume on one node. Times are Unix times in seconds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VolumeStatus {
    pub size_bytes: u64,
    /// What the application can still write. Snapshots and sfha's reserve do not count as free.
    pub free_bytes: u64,
    /// When the primary took the newest snapshot that this node has. It takes none while nothing changes.
    pub changed_at: i64,
    /// When this copy was last found equal to the primary's.
    pub verified_at: Option<i64>,
    /// This primary took over after a failure, with the files of that time.
    pub resumed_from: Option<i64>,
    /// The service runs nowhere, and its folders are writable on this node.
    pub editable: bool,
    /// Names of the snapshots to which the application can return, the oldest first.
    pub snapshots: Vec<String>,
    /// Each of these snapshots was the last one before its primary failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub before_crashes: Vec<String>,
    /// What this node would write to its disk in a day like the last hour. It is absent for the first three minutes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub written_bytes_per_day: Option<u64>,
    /// That wear is high, and this `interval` would lower it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advised_interval_ms: Option<u64>,
    /// This copy writes more than a new one would, and syncs more slowly. `service rebuild` converts it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub outdated_layout: bool,
    /// The host's disk lacks this much room for that conversion, rounded up to whole gigabytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conversion_lacks_bytes: Option<u64>,
    /// This primary is copying a new folder into the volume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub precopy: Option<Transfer>,
    /// The last few times that this node has deleted snapshots before their time, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deletions: Vec<Deletion>,
}

/// A node has deleted snapshots that an operator could miss.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Deletion {
    /// Unix time in seconds.
    pub at: i64,
    pub reason: DeletionReason,
    /// The name of the oldest one.
    pub snapshot: String,
}

crate::code::codes! {
    /// Why snapshots were deleted.
    DeletionReason {
        /// An operator has deleted a kept snapshot.
        Forgotten = "forgotten",
        /// The volume is almost full. This is reported once a day.
        NoRoom = "no-room",
        /// A full copy takes their place.
        Replaced = "replaced",
    }
}

/// `sfha volume list --json`
#[derive(Debug, Serialize, JsonSchema)]
pub struct Volumes<'a> {
    pub volumes: Vec<ListedVolume<'a>>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ListedVolume<'a> {
    /// Of its service.
    pub name: &'a str,
    pub holder: Option<&'a str>,
    pub folders: &'a [String],
    pub in_sync: &'a [String],
    pub copies: &'a [CopyStatus],
}

/// In the parameters of `service.add`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Replicate {
    /// Those of a Compose project are added.
    pub folders: Vec<String>,
    /// Without one, the volume has a third more than its data, and grows by itself.
    pub size_bytes: Option<u64>,
    pub max_lag_ms: Option<u64>,
}

/// What `service.check` has found for a new volume.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumePlan {
    /// Each with its bytes.
    pub folders: Vec<(String, u64)>,
    pub size_bytes: u64,
    #[serde(default)]
    pub auto_grow: bool,
    pub max_lag_ms: u64,
    /// The entries of all folders.
    #[serde(default)]
    pub files: u64,
    /// Their file system does not show each change, so all contents are compared while the application is stopped.
    #[serde(default)]
    pub compares: bool,
    /// All that get a copy.
    pub nodes: Vec<String>,
    #[serde(default)]
    pub users: Vec<FolderUsers>,
}

/// What uses a folder on one node, besides the service that is to replicate it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FolderUsers {
    pub node: String,
    pub folder: String,
    /// Docker's containers. sfha stops them while it replaces the folder, and starts them again.
    pub containers: Vec<String>,
    /// Other processes. They see the old files, read-only, until they open the folder again.
    pub programs: Vec<String>,
}

/// How far a node is with turning the volume of a removed service into plain folders.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {
    pub is_copying: bool,
    /// Why its last attempt has failed.
    pub problem: Option<DriverProblem>,
}

/// Result of `volume.releases`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Releases {
    /// By name, the nodes that are not done and can tell.
    pub nodes: std::collections::BTreeMap<String, Release>,
}

/// Parameters of `volume.grow`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrowParams {
    pub name: String,
    pub size_bytes: u64,
}

/// Parameters of `volume.restore` and `volume.forget`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotParams {
    pub name: String,
    pub snapshot: String,
    /// Only check that the snapshot is there. For a restore, it then stays for half an hour.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
}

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
    /// The names of the snapshots that were each the last one before a primary failed, the newest first. Absent if
    /// there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub before_crashes: Vec<String>,
    /// An estimate of the bytes that this copy writes to its node's disk per day, based on the last hour. Absent during
    /// the first three minutes of measurement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub written_bytes_per_day: Option<u64>,
    /// A longer `interval` between snapshots that would lower `written_bytes_per_day`, in milliseconds. Absent unless
    /// that figure is high and sfha has a longer interval to advise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advised_interval_ms: Option<u64>,
    /// `true` if this copy has an outdated layout, with which it writes more and syncs more slowly than a new copy
    /// would. Absent otherwise. `sfha service rebuild` converts the copy.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub outdated_layout: bool,
    /// The bytes that the node's disk lacks to convert a copy with `outdated_layout`, rounded up to whole gibibytes.
    /// Absent if there is enough room, or nothing to convert.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conversion_lacks_bytes: Option<u64>,
    /// The progress of copying a newly added folder into the volume. Only present on the primary, during that copying.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub precopy: Option<Transfer>,
    /// The last few occasions on which this node deleted snapshots early, the oldest first. Absent if there were none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deletions: Vec<Deletion>,
}

/// One occasion on which a node deleted snapshots that an operator could otherwise have restored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Deletion {
    /// When the snapshots were deleted, as Unix time in seconds.
    pub at: i64,
    pub reason: DeletionReason,
    /// The name of the oldest deleted snapshot.
    pub snapshot: String,
}

crate::code::codes! {
    /// Why snapshots were deleted.
    DeletionReason {
        /// An operator has deleted a kept snapshot.
        Forgotten = "forgotten",
        /// The volume was almost full. This reason is reported at most once a day.
        NoRoom = "no-room",
        /// The snapshots were replaced by a full copy of the primary's data.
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
    /// The size of the volume. By default, the volume gets at least a third more than its data, and grows by itself. If
    /// a node is too old for that, the default is a fixed size of three times the data.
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
    /// The number of entries in all `folders`.
    #[serde(default)]
    pub files: u64,
    /// Whether the import has to compare the contents of all files while the application is stopped. That is needed if
    /// the timestamps of their file system do not show every change.
    #[serde(default)]
    pub compares: bool,
    /// All that get a copy.
    pub nodes: Vec<String>,
    #[serde(default)]
    pub users: Vec<FolderUsers>,
}

/// The containers and programs that use a folder on one node, apart from the service that is to replicate the folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FolderUsers {
    pub node: String,
    pub folder: String,
    /// The Docker containers that use the folder. sfha stops them while it replaces the folder, then starts them again.
    pub containers: Vec<String>,
    /// The other programs that use the folder. They see the old files, read-only, until they open the folder again.
    pub programs: Vec<String>,
}

/// How far a node is with turning the volume of a removed service into plain folders.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {
    pub is_copying: bool,
    /// Why the node's last attempt failed, if it did.
    pub problem: Option<DriverProblem>,
}

/// Result of `volume.releases`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Releases {
    /// The progress of each node that has not finished yet, by node name. A node that does not answer is left out.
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
    /// Only check that the snapshot exists. For a restore, the check also keeps the snapshot for half an hour.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
}

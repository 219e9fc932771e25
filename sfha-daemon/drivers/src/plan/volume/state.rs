//! `state.json` of a volume.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::PathBuf;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use sfha_proto::volume::Deletion;

use super::disk::Subvolume;

pub const FORMAT: u32 = 1;

/// Every so many snapshots is a mark. No copy skips the newest one, so that any two copies have one in common.
const MARK: u64 = 30;

/// What a node has from an earlier era counts as not replicated, and is kept.
const MAX_ERAS: usize = 16;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    pub generation: u64,
    /// One more than the snapshot before it.
    pub number: u64,
    /// Random, and new with each promotion and each start of the unit. No two snapshots have the same era and number.
    pub era: u32,
    pub time: i64,
    /// The application had stopped, after so many seconds; 0 if it had not started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ran: Option<u32>,
}

impl Snapshot {
    /// As operators know it.
    pub fn label(&self) -> String {
        let time = Timestamp::from_second(self.time).unwrap_or_default();
        format!(
            "{}-{}{}",
            time.strftime("%Y%m%dT%H%M%SZ"),
            self.number,
            if self.ran > Some(0) { "-stop" } else { "" }
        )
    }

    pub fn name(&self) -> String {
        format!("{}-{:08x}", self.label(), self.era)
    }

    /// Below 2⁵³ for the first half million generations, so that any reader of JSON gets it right.
    pub fn position(&self) -> u64 {
        (self.generation << 34) + self.number
    }

    pub fn is_mark(&self) -> bool {
        self.number.is_multiple_of(MARK)
    }
}

/// What travels with the snapshots.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage {
    pub data_id: String,
    /// Each with its last number.
    eras: Vec<(u32, u64)>,
    /// The numbers of the snapshots from which each node can go on.
    pub pins: BTreeMap<IpAddr, BTreeSet<u64>>,
    /// The users who own the folders on the primary.
    pub owners: BTreeMap<String, u32>,
    /// The folders above the replicated ones, as the first primary had them, or as an operator has last changed them on a
    /// primary.
    #[serde(default)]
    pub parents: Parents,
}

impl Lineage {
    /// Whether this snapshot is the last of an era that another era has followed.
    pub fn has_ended_at(&self, snapshot: &Snapshot) -> bool {
        self.eras.iter().rev().skip(1).any(|it| *it == (snapshot.era, snapshot.number))
    }

    /// The primary's files descend from this snapshot.
    pub fn includes(&self, snapshot: &Snapshot) -> bool {
        self.eras.iter().any(|(era, last)| *era == snapshot.era && snapshot.number <= *last)
    }
}

/// The version of a subvolume. Comparing two versions shows whether it was written to in between.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    pub id: u64,
    /// The last transaction that changed the contents of the subvolume.
    pub changed_in: u64,
}

/// What the subvolume `live` is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Live {
    /// The service has left no unsnapshotted data in `live`. Other programs may have, so `live` is examined
    /// before it is deleted.
    #[default]
    Unused,
    /// It may have more than the newest snapshot.
    Open,
    /// The same, while the service runs nowhere: an operator may be repairing it.
    Editable,
    /// It is read-only, and the same as the newest snapshot.
    Sealed,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    pub format: u32,
    pub lineage: Lineage,
    /// Those that are complete and on disk, the oldest first.
    pub snapshots: Vec<Snapshot>,
    pub live: Live,
    /// The version of `live` when its last snapshot was taken.
    #[serde(default)]
    pub snapshotted: Option<Version>,
    /// The generation of the cluster's record in which this node has last led.
    pub led: u64,
    pub resumed_from: Option<i64>,
    /// When it was last compared with the primary, and last found equal.
    pub compared_at: i64,
    pub verified_at: Option<i64>,
    /// The label of a snapshot on which nothing can be built. It takes a full copy.
    pub damaged: Option<String>,
    /// The labels of the snapshots that an operator wants to restore, each with the time until which it is protected.
    #[serde(default)]
    pub chosen: BTreeMap<String, i64>,
    /// The last deletions of snapshots, which the daemon reports in the history.
    #[serde(default)]
    pub deletions: Vec<Deletion>,
    /// The folders of this node that were moved aside. Each is listed until nothing is left to do about it.
    #[serde(default)]
    pub originals: Vec<Original>,
    /// The IDs of other containers that were stopped to replace a folder. Each is listed until it is started again.
    #[serde(default)]
    pub stopped_containers: Vec<String>,
    /// The inodes of the plain folders that a release has made.
    #[serde(default)]
    pub released: BTreeMap<String, u64>,
    /// The folders above the replicated ones, as this node had them when it was last the primary.
    #[serde(default)]
    pub own_parents: Parents,
    /// The mount points above the replicated folders that this node has had as the primary.
    #[serde(default)]
    pub own_disks: BTreeSet<PathBuf>,
    /// The containers that have an older mount of a folder, and that a restart would delete.
    #[serde(default)]
    pub outdated_containers: Vec<OutdatedContainer>,
}

pub type Parents = BTreeMap<PathBuf, Rights>;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rights {
    pub user: u32,
    pub group: u32,
    pub mode: u32,
    pub acl: Vec<u8>,
    /// The names of `user` and `group`, which may have other numbers on another node. The number stands for a
    /// missing name. An older release records none.
    #[serde(default)]
    pub names: [Option<String>; 2],
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutdatedContainer {
    pub id: String,
    pub name: String,
    /// Stays open as long as the container runs.
    pub root: Handle,
}

/// What a node had at a path before the volume took its place.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Original {
    pub folder: String,
    pub kept: PathBuf,
    /// The handles that programs have in the original. It stays locked as long as any of them is open.
    pub handles: Vec<Handle>,
}

/// A way for a process to write without a path: a file open for writing, or a folder that the process has open, has
/// mounted or uses as its working directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handle {
    pub pid: u32,
    /// The link to the handle in `/proc`.
    pub link: PathBuf,
    /// The device and the inode of the file or folder.
    pub target: (u64, u64),
    pub is_folder: bool,
}

impl State {
    pub fn newest(&self) -> Option<Snapshot> {
        self.snapshots.last().copied()
    }

    /// The subvolume that has the newest files.
    pub fn current(&self) -> Option<Subvolume> {
        self.newest().map(|newest| if self.live == Live::Unused { newest.into() } else { Subvolume::Live })
    }

    /// Adds a snapshot that this node has taken.
    pub fn extend(&mut self, snapshot: Snapshot) {
        let (before, eras) = (self.newest(), &mut self.lineage.eras);
        // The last primary may have announced more than this node has received.
        if let Some(before) = before {
            eras.truncate(eras.iter().position(|(era, _)| *era == before.era).unwrap_or(0));
            eras.extend((before.era != snapshot.era).then_some((before.era, before.number)));
        }
        eras.push((snapshot.era, snapshot.number));
        eras.drain(..eras.len().saturating_sub(MAX_ERAS));
        self.snapshots.push(snapshot);
    }

    /// The newest snapshot that a copy has, too.
    pub fn shared_with(&self, has: &[Snapshot]) -> Option<Snapshot> {
        self.snapshots.iter().rfind(|it| has.contains(it)).copied()
    }

    /// What that copy gets next, if it has `begun` a full copy or otherwise.
    pub fn next_for(&self, has: &[Snapshot], begun: Option<&str>) -> Option<Snapshot> {
        let reached = has
            .iter()
            .filter(|it| self.lineage.includes(it) || self.snapshots.contains(it))
            .map(|it| it.number)
            .max();
        let newer = || self.snapshots.iter().rev().filter(|it| Some(it.number) > reached);
        newer()
            .find(|it| Some(it.name().as_str()) == begun)
            .or(self.before_crashes().find(|it| reached.is_some_and(|number| number < it.number)))
            .or(newer().find(|it| it.is_mark()))
            .or(newer().next())
            .copied()
    }
}

//! The facts that the planner can ask of a volume, and the steps that it can order.

use std::sync::MutexGuard;
use std::time::Instant;

use anyhow::Result;

use super::memory::Memory;
use super::state::{Snapshot, State, Version};
use crate::plan::Reason;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subvolume {
    /// The subvolume that the application writes to.
    Live,
    /// Holds folders on their way into the volume. If the volume already has files, this is a plain folder in `live`.
    Import,
    Snapshot(String),
    /// Kept data, which only an operator deletes.
    Kept(String),
}

impl From<Snapshot> for Subvolume {
    fn from(snapshot: Snapshot) -> Self {
        Self::Snapshot(snapshot.name())
    }
}

/// The suffix of the name under which `live` is kept because of [`Extra::OpenFiles`].
pub const OPEN_FILES: &str = "-open-files";

/// What `live` can hold that no snapshot of it captures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extra {
    Subvolumes,
    /// Files that are open for writing. btrfs accepts writes to them even once `live` is read-only.
    OpenFiles,
}

#[derive(Debug)]
pub enum Step<'a> {
    /// Replaces `state.json` durably, without syncing anything else.
    Record(&'a State),
    Sync,
    /// Takes a snapshot, which also syncs. The result is read-only unless `to` is `live`.
    Snapshot {
        from: &'a Subvolume,
        to: &'a Subvolume,
    },
    Rename {
        from: &'a Subvolume,
        to: &'a Subvolume,
    },
    Delete(&'a Subvolume, Reason),
    /// Syncs, and has the room of deleted subvolumes freed.
    Reclaim,
    SetLiveWritable(bool),
    /// Gives `live` a folder of `from`, either whole or not at all.
    CopyFolder {
        from: &'a Subvolume,
        folder: &'a str,
    },
    /// Notes in `live` the Compose files with which that generation starts.
    NoteProject(u64),
    /// Marks a restore in `live`, and puts back the Compose files that were noted for a generation.
    RestoreProject(Option<u64>),
    /// Mounts the folders of the subvolume at their usual paths.
    Mount(&'a Subvolume),
    Unmount,
    /// Reserves room for snapshots, so that the application cannot use it up.
    FillReserve,
    ReleaseReserve,
}

pub struct Usage {
    pub percent: u64,
    pub free_bytes: u64,
}

/// The btrfs of a volume, or a model of it. Besides the planner, only the application and an incoming stream change
/// its subvolumes.
pub trait Disk {
    fn apply(&self, step: Step<'_>) -> Result<()>;

    fn memory(&self) -> MutexGuard<'_, Memory>;
    fn instant(&self) -> Instant;
    fn unix_time(&self) -> i64;
    fn random(&self) -> Result<u64>;

    /// Reads `state.json` from the disk.
    fn read_state(&self) -> Result<State>;
    fn usage(&self) -> Result<Usage>;
    /// Whether the subvolume has that folder. For the folder `/`, this tells whether the subvolume exists.
    fn has(&self, subvolume: &Subvolume, folder: &str) -> Result<bool>;
    /// Lists all snapshots on the disk, complete or not.
    fn snapshots(&self) -> Result<Vec<Subvolume>>;
    /// Returns the version of a subvolume as of the last sync.
    fn version(&self, subvolume: &Subvolume) -> Result<Version>;
    fn have_same_files(&self, one: &Subvolume, other: &Subvolume) -> Result<bool>;
    fn extra_in_live(&self) -> Result<Option<Extra>>;
    /// The names of the kept subvolumes.
    fn kept_names(&self) -> Vec<String>;

    fn recorded(&self) -> State {
        self.memory().state.clone()
    }

    fn folders(&self) -> Vec<String> {
        self.memory().settings.volume.folders.clone()
    }
}

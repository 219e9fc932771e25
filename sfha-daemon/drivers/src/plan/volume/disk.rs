//! All that the planner can ask of a volume, and do to it.

use std::sync::MutexGuard;
use std::time::Instant;

use anyhow::Result;

use super::memory::Memory;
use super::state::{Snapshot, State, Version};
use crate::plan::Reason;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subvolume {
    /// The application writes to it.
    Live,
    /// Folders on their way into the volume. If that has files already, this is a folder in `live`.
    Import,
    Snapshot(String),
    /// Only an operator deletes it.
    Kept(String),
}

impl From<Snapshot> for Subvolume {
    fn from(snapshot: Snapshot) -> Self {
        Self::Snapshot(snapshot.name())
    }
}

/// Ends the name under which `live` is kept for its [`Extra::OpenFiles`].
pub const OPEN_FILES: &str = "-open-files";

/// What no snapshot of `live` can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extra {
    Subvolumes,
    /// btrfs accepts writes to them even once `live` is read-only.
    OpenFiles,
}

#[derive(Debug)]
pub enum Step<'a> {
    /// Replaces `state.json`, durably. It syncs nothing else.
    Record(&'a State),
    Sync,
    /// Also syncs. Only `live` is created writable.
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
    /// Gives `live` a folder, whole or not at all.
    CopyFolder {
        from: &'a Subvolume,
        folder: &'a str,
    },
    /// Notes in `live` with which Compose files that generation starts.
    NoteProject(u64),
    /// Puts those files back.
    RestoreProject(u64),
    /// Mounts the folders that it has at their usual paths.
    Mount(&'a Subvolume),
    Unmount,
    /// Takes the room for snapshots from the application.
    FillReserve,
    ReleaseReserve,
}

pub struct Usage {
    pub percent: u64,
    pub free_bytes: u64,
}

/// A btrfs, or its model. Nothing else changes its subvolumes meanwhile, except the application and an incoming stream.
pub trait Disk {
    fn apply(&self, step: Step<'_>) -> Result<()>;

    fn memory(&self) -> MutexGuard<'_, Memory>;
    fn instant(&self) -> Instant;
    fn unix_time(&self) -> i64;
    fn random(&self) -> Result<u64>;

    /// What `state.json` has.
    fn read_state(&self) -> Result<State>;
    fn usage(&self) -> Result<Usage>;
    /// With `folder` = `/`: whether the subvolume exists.
    fn has(&self, subvolume: &Subvolume, folder: &str) -> Result<bool>;
    /// All that are on disk, complete or not.
    fn snapshots(&self) -> Result<Vec<Subvolume>>;
    /// As of the last sync.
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

//! What the process of a volume knows. A restart loses all of it but the state.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Instant;

use serde::{Deserialize, Serialize};
use sfha_core::config::volume::Volume;
use sfha_proto::replication::DriverProblem;

use super::activity::Activity;
use super::state::{Snapshot, State};

/// Each order of the daemon carries them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// As the operator has configured it.
    pub volume: Volume,
    /// The first folder is that of a Compose project, and the owners of files are no users of the host.
    pub is_project: bool,
    /// Of the service. An older daemon leaves it out.
    #[serde(default)]
    pub unit: String,
}

/// What a volume does by itself.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Chore {
    Snapshots,
    Size,
    Room,
    Watching,
    Sending,
    /// The primary reads a snapshot for a comparison.
    Reading,
}

#[derive(Clone)]
pub struct Memory {
    /// As it is on disk.
    pub state: State,
    pub settings: Settings,
    pub era: u32,
    /// When `live` was last known to have no more than the newest snapshot.
    pub looked: Instant,
    /// The next snapshot is taken even if nothing seems to have changed. After a power cut, btrfs replays synced writes
    /// without counting them as a change.
    pub snapshot_required: bool,
    /// When the application was first known to have started.
    pub active_since: Option<Instant>,
    pub fed: BTreeMap<IpAddr, Fed>,
    /// What is mounted on the folders of a copy, and since when.
    pub shown: Option<(Snapshot, Instant)>,
    /// Containers that were started before these times have an older mount of these folders.
    pub remounted: BTreeMap<String, jiff::Timestamp>,
    /// Why the last attempt at each has failed.
    pub troubles: BTreeMap<Chore, DriverProblem>,
    pub activity: Activity,
    /// The last snapshot that this primary could not send. A copy gets the newest in its place.
    pub unsendable: Option<Snapshot>,
    /// Snapshots that btrfs could not compare with a newer one. They serve as no parent.
    pub bad_parents: Vec<Snapshot>,
    /// When this copy has last failed to apply a stream.
    pub rejected: Option<Instant>,
    /// The last stream has not fitted into this copy.
    pub lacks_room: bool,
    /// Snapshots that are being sent, received or read.
    pub in_use: Vec<Snapshot>,
}

impl Memory {
    pub fn new(state: State, settings: Settings, era: u32, now: Instant) -> Self {
        let (active_since, fed, shown, remounted, troubles, activity, in_use) = Default::default();
        Self {
            state,
            settings,
            era,
            looked: now,
            snapshot_required: true,
            active_since,
            fed,
            shown,
            remounted,
            troubles,
            activity,
            unsendable: None,
            bad_parents: Vec::new(),
            rejected: None,
            lacks_room: false,
            in_use,
        }
    }

    /// The snapshots that stay on disk, whatever the state says.
    pub fn held(&self) -> Vec<Snapshot> {
        self.in_use.iter().copied().chain(self.shown.map(|(snapshot, _)| snapshot)).collect()
    }
}

/// A copy that has followed this node.
#[derive(Clone)]
pub struct Fed {
    pub pins: BTreeSet<u64>,
    pub max_size: Option<u64>,
    pub newest: Option<Snapshot>,
    /// When it last got anything; `None` without a connection.
    pub active: Option<Instant>,
}

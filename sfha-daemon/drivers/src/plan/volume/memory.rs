//! What the process of a volume keeps in memory. A restart loses everything except the state.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Instant;

use serde::{Deserialize, Serialize};
use sfha_core::config::volume::Volume;
use sfha_proto::replication::DriverProblem;

use super::activity::Activity;
use super::state::{Snapshot, State};

/// The settings of a volume. The daemon sends them with each order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// The volume as the operator has configured it.
    pub volume: Volume,
    /// The service is a Compose project: the first folder is the project's, and the owners of files are not
    /// users of the host.
    pub is_project: bool,
    /// The unit of the service. The first release with volumes did not store it.
    #[serde(default)]
    pub unit: String,
}

impl Settings {
    /// Whether the service is Docker itself.
    #[must_use]
    pub fn is_docker(&self) -> bool {
        self.unit == sfha_core::config::docker::UNIT
    }
}

/// A task that a volume does by itself.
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
    /// The state as it is on disk.
    pub state: State,
    pub settings: Settings,
    pub era: u32,
    /// When `live` was last known to have no changes since the newest snapshot.
    pub looked: Instant,
    /// The next snapshot is taken even if nothing seems to have changed. After a power cut, btrfs replays synced writes
    /// without counting them as a change.
    pub snapshot_required: bool,
    /// When the application was first known to have started.
    pub active_since: Option<Instant>,
    pub fed: BTreeMap<IpAddr, Fed>,
    /// The snapshot that is mounted on the folders of a replica, and since when.
    pub shown: Option<(Snapshot, Instant)>,
    /// The folders that a replica does not show, because a parent would open them to more users.
    pub hidden: Vec<String>,
    /// The added folders whose import has failed, and why. They stay plain folders until the next start of the service.
    pub unimported: BTreeMap<String, DriverProblem>,
    /// When each folder was mounted again. A container that was started earlier still has the previous mount.
    pub remounted: BTreeMap<String, jiff::Timestamp>,
    /// The error of each chore whose last attempt has failed.
    pub troubles: BTreeMap<Chore, DriverProblem>,
    pub activity: Activity,
    /// The last snapshot that this primary could not send. Copies are offered the newest one instead.
    pub unsendable: Option<Snapshot>,
    /// Snapshots that btrfs could not compare with a newer one. They are not offered as parents.
    pub bad_parents: Vec<Snapshot>,
    /// When this copy last failed to apply a stream.
    pub rejected: Option<Instant>,
    /// This copy had no room for the last stream.
    pub lacks_room: bool,
    /// Snapshots that are being sent, received or read.
    pub in_use: Vec<Snapshot>,
    /// Whether the cluster has ordered the release of a replica, or of the last primary. `None` before that order.
    pub is_released_as_replica: Option<bool>,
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
            hidden: Vec::new(),
            unimported: BTreeMap::new(),
            in_use,
            is_released_as_replica: None,
        }
    }

    /// The snapshots that stay on disk, whatever the state says.
    pub fn held(&self) -> Vec<Snapshot> {
        self.in_use.iter().copied().chain(self.shown.map(|(snapshot, _)| snapshot)).collect()
    }
}

/// What the primary knows about a copy that has followed it.
#[derive(Clone)]
pub struct Fed {
    pub pins: BTreeSet<u64>,
    pub max_size: Option<u64>,
    pub newest: Option<Snapshot>,
    /// When the copy was last sent anything; `None` while it is not connected.
    pub active: Option<Instant>,
}

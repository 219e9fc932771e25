//! What the unit of a volume is asked, by its own daemon or through it by other nodes. Each message is a line of JSON.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use sfha_proto::operation::Transfer;
use sfha_proto::replication::DriverProblem;
use sfha_proto::volume::FolderUsers;

use crate::plan::volume::folder::Content;
use crate::plan::volume::memory::Settings;
use crate::plan::volume::size::BYTES_PER_ENTRY;
use crate::plan::volume::state::Parents;

/// The daemon's socket. After a [`Destination`], it leads to the unit of that node.
pub const RELAY: &str = "/run/sfha/volumes.sock";

/// The socket of a volume's unit.
#[must_use]
pub fn socket(name: &str) -> PathBuf {
    format!("/run/sfha/volume-{name}.sock").into()
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Destination {
    pub address: IpAddr,
    pub name: String,
}

/// From which primary the copy on the node `me` receives.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Source {
    pub me: IpAddr,
    pub primary: IpAddr,
    pub generation: u64,
}

/// The reply is an [`Answer`](sfha_core::driver::Answer), unless stated.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Request {
    Order(Order, Settings),
    /// Changes nothing. The reply is a [`Survey`], or [`Unfit`].
    Survey {
        folders: Vec<String>,
        /// The unit of the service. Its processes do not count as other users of a folder.
        unit: String,
    },
    /// A copy wants the snapshots of the primary of that generation.
    Feed {
        copy: IpAddr,
        generation: u64,
    },
    /// The reply is the checksum of a snapshot, if it can be read.
    Digest {
        snapshot: String,
        /// The snapshots that the copy has. The primary may compare one of them instead.
        #[serde(default)]
        others: Vec<String>,
    },
    /// Keeps this snapshot for a restore.
    Choose {
        snapshot: String,
    },
    /// Keeps the present, and makes the files of this snapshot the newest.
    Restore {
        snapshot: String,
    },
    /// Deletes a kept snapshot.
    Forget {
        snapshot: String,
    },
    /// Waits at most this long until that copy, or any, has all that was written so far.
    Flush {
        copy: Option<IpAddr>,
        wait_ms: u64,
    },
    /// Fails if [`Order::Release`] would fail. Changes nothing.
    CheckRelease,
    /// The reply is a [`Release`](sfha_proto::volume::Release).
    WatchRelease,
    /// Starts or watches the precopy for a service that is about to be added. The reply is [`Precopied`].
    PrecopyIn {
        settings: Settings,
        origins: BTreeMap<String, String>,
    },
    /// Starts or watches the precopy for a service that is about to be removed. The reply is `Precopied`.
    PrecopyOut,
    DropPrecopy,
    /// Takes a snapshot for that process. The reply is its path and the folders, or a problem.
    Lend {
        pid: u32,
    },
    /// Fails if the disk has stalled.
    CheckDisk,
    End,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Order {
    /// Creates the volume if there is none. The first primary imports its folders, some from other places.
    Start {
        import: Option<BTreeMap<String, String>>,
        /// Whether the record names this node as the primary, which then imports added folders.
        is_primary: bool,
    },
    /// As `Start`, after an operator has declared the data of this node to be the service's.
    StartChosen,
    Position {
        is_idle: bool,
        /// The record names this node as the primary.
        #[serde(default)]
        is_primary: bool,
        /// The service runs nowhere. From now on, this copy receives what is edited on that last primary.
        edits: Option<Source>,
    },
    Lead {
        generation: u64,
    },
    /// Fails unless it leads, and all folders are mounted. The core then restarts the service.
    Confirm,
    /// The application has stopped. Waits at most this long until a copy has its last writes.
    Seal {
        wait_ms: u64,
    },
    Follow {
        me: IpAddr,
        primary: IpAddr,
        generation: u64,
    },
    Rebuild {
        me: IpAddr,
        primary: IpAddr,
        generation: u64,
        replace: bool,
    },
    Release,
    /// As `Release`, for Docker on a node that is not the last primary, whatever its disk says.
    ReleaseReplica,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Precopied {
    Partly(Transfer),
    /// The precopy has caught up, so the application may stop.
    Ready,
    Failed(DriverProblem),
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Survey {
    /// Of each folder.
    pub bytes: Vec<u64>,
    /// The number of entries in all folders.
    pub files: u64,
    /// The last pass of an import would have to read every file, because the times of some folder's files
    /// are unreliable.
    pub compares: bool,
    /// The folders that do not exist.
    pub absent: Vec<String>,
    /// What is at the path of each folder.
    pub contents: Vec<Content>,
    pub users: Vec<FolderUsers>,
    /// The rights of the folders and of their parents, as far as they exist.
    pub rights: Parents,
    /// The node has a volume of that name.
    pub has_image: bool,
    /// The largest volume that fits.
    pub room: u64,
}

impl Survey {
    /// The bytes that all folders would take in a volume.
    #[must_use]
    pub fn needed_bytes(&self) -> u64 {
        self.bytes.iter().sum::<u64>() + self.files * BYTES_PER_ENTRY
    }
}

/// Why a node cannot have a volume.
#[derive(Debug, Serialize, Deserialize)]
pub struct Unfit {
    pub problem: DriverProblem,
    pub path: Option<String>,
}

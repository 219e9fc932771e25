//! `sfha protect`: the Compose projects of one node become replicated services of one group.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Failure;
use crate::code::codes;
use crate::volume::FolderUsers;

/// Parameters of `operation.protect`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProtectParams {
    /// Those of the projects; default: all projects that run on this node.
    pub folders: Vec<String>,
    /// The VIP that they go with.
    pub with: Option<String>,
    /// Or the address of a new one, as `ADDRESS/PREFIX`.
    pub address: Option<String>,
    /// Of each volume.
    pub size_bytes: Option<u64>,
    /// Folders that stay on each node.
    pub exclude: Vec<String>,
    pub dry_run: bool,
}

/// What `sfha protect` does, or would do.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ProtectPlan {
    pub dry_run: bool,
    /// The `id` of the operation on each of the services; `null` if none has begun.
    pub operation: Option<u64>,
    /// The node that runs the projects.
    pub node: String,
    /// `null` if there is nothing to add.
    pub vip: Option<PlannedVip>,
    /// In the order in which they are added.
    pub services: Vec<PlannedService>,
    /// The nodes that get a copy of each volume.
    pub nodes: Vec<String>,
    /// What does not follow the projects to another node.
    pub left_behind: Vec<LeftBehind>,
    /// The projects that cannot be protected as they are.
    pub skipped: Vec<Skipped>,
    /// What else uses the replicated folders.
    pub folder_users: Vec<FolderUsers>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedVip {
    pub name: String,
    pub address: String,
    pub new: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedService {
    pub name: String,
    /// The folder of its project; `null` if it only replicates a folder that projects share.
    pub project: Option<String>,
    /// The other services whose folders it uses.
    pub needs: Vec<String>,
    /// Its failure moves the whole group.
    pub critical: bool,
    /// Those of its own volume.
    pub folders: Vec<String>,
    pub data_bytes: u64,
    /// Of that volume.
    pub size_bytes: u64,
    /// All its files are compared while it is stopped, because their file system does not show each change.
    pub compares: bool,
    /// Another node, on which a service with this name last ran. It may have newer data.
    pub last_holder: Option<String>,
    /// A path through which another user than root can change what the project runs.
    pub writable_by_others: Option<String>,
    /// The same for its own containers.
    pub writable_by_containers: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeftBehind {
    pub kind: LeftKind,
    /// A path, or the name of a unit or a container.
    pub name: String,
    /// The service that uses it.
    pub service: Option<String>,
}

codes! {
    /// What stays on its node.
    LeftKind {
        /// A project writes to it, and no volume can have it: a whole disk, or a folder of the system.
        Data = "data",
        Excluded = "excluded",
        /// A project only reads it. Each node needs its own.
        ReadOnly = "read-only",
        Device = "device",
        /// What a container creates through Docker's socket.
        DockerSocket = "docker-socket",
        /// A project that runs, and was not chosen.
        Project = "project",
        /// A container that Compose has not started.
        Container = "container",
        CronJob = "cron-job",
        Timer = "timer",
        /// A unit or a database that runs, and is no service.
        Unit = "unit",
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Skipped {
    pub project: String,
    pub error: Failure,
}

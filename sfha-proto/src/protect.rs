//! `sfha protect`: Docker becomes a replicated service, or each Compose project of one node does.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Failure;
use crate::code::codes;
use crate::readiness::NotReady;
use crate::volume::FolderUsers;

/// Parameters of `operation.protect`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProtectParams {
    /// The folders of the projects that each become a service.
    pub folders: Vec<String>,
    /// The name of an existing VIP that the projects go with.
    pub with: Option<String>,
    /// The address of a new VIP for the projects, as `ADDRESS/PREFIX`. Ignored if `with` is given.
    pub address: Option<String>,
    /// The size of each new volume.
    pub size_bytes: Option<u64>,
    /// Folders that are not replicated: each node has its own.
    pub exclude: Vec<String>,
    /// Each project that runs on this node becomes a service. That is the default if the cluster has such services.
    /// Otherwise the default is to protect Docker itself, as the service `docker`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub each: bool,
    /// The service `docker` takes the place of the services of single projects.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub whole: bool,
    /// Folders that the service `docker` replicates whatever their size, also if no container mounts them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub include: Vec<String>,
    pub dry_run: bool,
}

/// What `sfha protect` does, or would do.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ProtectPlan {
    pub dry_run: bool,
    /// The `id` that the additions of all `services` share in the `operations` of the status; `null` for a dry run, or
    /// if there is nothing to add.
    pub operation: Option<u64>,
    /// The node that runs the projects.
    pub node: String,
    /// The VIP that the services go with; `null` if there is nothing to add.
    pub vip: Option<PlannedVip>,
    /// The new services, in the order in which they are added.
    pub services: Vec<PlannedService>,
    /// The nodes that get a copy of each volume.
    pub nodes: Vec<String>,
    /// The things on this node that do not follow the projects to another node.
    pub left_behind: Vec<LeftBehind>,
    /// The projects that cannot be protected as they are.
    pub skipped: Vec<Skipped>,
    /// The containers and programs outside the projects that use the replicated folders.
    pub folder_users: Vec<FolderUsers>,
    /// The Docker networks that a new service shares with another service. After a failure, the volumes of these
    /// services can return to different moments.
    #[serde(default)]
    pub shared_networks: Vec<SharedNetwork>,
    /// Only for the service `docker`; `null` for single projects.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_6))]
    pub verdict: Option<ProtectVerdict>,
    /// The services that are removed, because the service `docker` takes their place.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_6))]
    pub replaces: Vec<String>,
    /// What the other nodes lack for some containers of the service `docker`.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_6))]
    pub not_ready: Vec<NotReady>,
    /// The commands that are left to the operator, in their order.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_6))]
    pub steps: Vec<OperatorStep>,
}

impl ProtectPlan {
    /// Why nothing can be protected, if that is the verdict.
    #[must_use]
    pub fn refusal(&self) -> Option<&Failure> {
        self.skipped.first().filter(|_| self.verdict == Some(ProtectVerdict::Refused)).map(|it| &it.error)
    }
}

codes! {
    /// How much of a server its plan protects.
    ProtectVerdict {
        /// Each container runs on another node, with all that it has written.
        Whole = "whole",
        /// Something stays behind, or another node lacks it.
        Partly = "partly",
        /// Nothing can be protected. `skipped` has the reason.
        Refused = "refused",
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OperatorStep {
    /// The node on which to type it, as root.
    pub node: String,
    pub command: String,
}

/// A Docker network of several projects whose files are in different volumes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SharedNetwork {
    pub name: String,
    /// The services of these projects.
    pub services: Vec<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedVip {
    pub name: String,
    pub address: String,
    /// `true` if `sfha protect` adds this VIP; `false` if the cluster already has it.
    pub new: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedService {
    pub name: String,
    /// The folder of the service's Compose project; `null` if the service only replicates a folder that projects share.
    pub project: Option<String>,
    /// The other services whose volumes contain folders that this project uses.
    pub needs: Vec<String>,
    /// Whether a failure of this service moves the whole group to another node.
    pub critical: bool,
    /// The folders that the service's own volume replicates; empty if the service has no volume.
    pub folders: Vec<String>,
    /// The size of the data in `folders`, in bytes.
    pub data_bytes: u64,
    /// The size of the service's volume, in bytes; 0 if the service has no volume.
    pub size_bytes: u64,
    /// Whether the import has to compare the contents of all files while the application is stopped. That is needed if
    /// the timestamps of their file system do not show every change.
    pub compares: bool,
    /// Another node on which a service with this name last ran, and which may have newer data; `null` if there is none.
    pub last_holder: Option<String>,
    /// A path through which a user other than root can change what the project runs; `null` if there is none.
    pub writable_by_others: Option<String>,
    /// A mount through which the project's own containers can change what the project runs; `null` if there is none.
    pub writable_by_containers: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeftBehind {
    pub kind: LeftKind,
    /// A path, or the name of a unit or a container, depending on `kind`.
    pub name: String,
    /// The new service that uses this item; `null` if the item belongs to none of the new services.
    pub service: Option<String>,
}

codes! {
    /// The kind of an item that does not follow the projects to another node.
    LeftKind {
        /// Data that a project writes and that no volume can contain, such as a whole disk or a folder of the system.
        Data = "data",
        Excluded = "excluded",
        /// A file or folder that a project only reads. Each node needs its own copy.
        ReadOnly = "read-only",
        /// A share, a disk or a large folder that stays outside the service `docker`.
        Library = "library",
        /// The folder of a Compose project whose containers the service `docker` has, but not its Compose file.
        ProjectFolder = "project-folder",
        /// A container that Docker deletes when it stops, as after `docker run --rm`.
        Temporary = "temporary",
        Device = "device",
        /// A project mounts Docker's socket. Whatever its containers create through the socket stays on this node.
        DockerSocket = "docker-socket",
        /// A running Compose project that was not chosen for protection.
        Project = "project",
        /// A container that Compose has not started.
        Container = "container",
        CronJob = "cron-job",
        Timer = "timer",
        /// A running systemd unit or database that is not a service of sfha.
        Unit = "unit",
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Skipped {
    /// The folder of the Compose project.
    pub project: String,
    /// Why the project cannot be protected.
    pub error: Failure,
}

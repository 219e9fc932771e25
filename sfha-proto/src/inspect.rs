//! What runs on a node: services that could be protected, and the log and the containers of one that is.
//!
//! All texts come from other programs. Secrets are masked, but a client has to escape control characters.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::code::codes;

/// Result of `service.find`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Found {
    /// Projects first, then databases, then units. None is in the cluster yet.
    pub candidates: Vec<Candidate>,
    /// How many containers run; `null` if Docker does not answer.
    pub containers: Option<usize>,
    /// For a new VIP: an address of the nodes' common network for which no host answers, as `ADDRESS/PREFIX`.
    pub lan_address: Option<String>,
    /// The same in the mesh.
    pub mesh_address: Option<String>,
}

/// Something on this node that could become a service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Candidate {
    /// A valid name that no resource has.
    pub name: String,
    /// As `service.add` takes it: `nginx.service`, `compose:/srv/wiki`, `postgresql:15/main`.
    pub unit: String,
    pub running: bool,
    /// The TCP ports that it listens on or publishes.
    pub ports: Vec<u16>,
    /// It listens on the loopback or on this node's own address only, so a VIP would not reach it.
    pub bound_to_node: bool,
    /// The target of a health check that passes now.
    pub check: Option<String>,
    /// The folders and volumes in which a unit or a project keeps data.
    pub data: Vec<String>,
}

/// Parameters of `service.logs`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LogParams {
    pub name: String,
    /// Default: the node that runs it, or that last did or tried to.
    pub node: Option<String>,
    /// Without a cursor, at most this many of the last lines; default: 200.
    pub lines: Option<u32>,
    /// The `cursor` of an earlier result: only what came since. It remembers each node that was read.
    pub after: Option<String>,
}

/// Result of `service.logs`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceLog {
    pub node: String,
    /// The oldest first.
    pub lines: Vec<ServiceLogLine>,
    /// Marks the end of these lines.
    pub cursor: String,
    /// The services of a Compose project whose output could not be read; `docker` if it does not answer at all.
    #[serde(default)]
    pub unread: Vec<String>,
    /// The lines after the cursor did not all fit into this answer.
    #[serde(default)]
    pub more: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceLogLine {
    /// Unix time in milliseconds.
    pub time_ms: i64,
    /// The program, or the service of a Compose project.
    pub source: String,
    pub text: String,
}

/// Result of `service.inspect`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Inspected {
    /// Those of a Compose project or of the service `docker`, on its holder.
    pub containers: Vec<Container>,
    /// The last one in the history, even if the service has started since.
    pub last_failure: Option<LastFailure>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Container {
    /// Its service in the project, or its name in the service `docker`.
    pub service: String,
    /// In the service `docker`, the name of its Compose project; `null` if it has none.
    pub project: Option<String>,
    pub image: String,
    pub state: ContainerState,
    /// Unix time in seconds.
    pub started_at: Option<i64>,
    pub exit_code: Option<i32>,
    /// The TCP ports that the container publishes.
    #[serde(default)]
    pub ports: Vec<u16>,
    /// The processor time that the container has used since its start, in milliseconds; `null` if unknown.
    pub cpu_ms: Option<u64>,
    /// The memory that the container uses, in bytes; `null` if unknown. As in `docker stats`, cached files that the
    /// kernel can drop at once do not count.
    pub memory_bytes: Option<u64>,
}

codes! {
    /// What a container does.
    ContainerState {
        /// Created, or waiting for its files or its first `healthcheck`.
        Starting = "starting",
        Running = "running",
        Unhealthy = "unhealthy",
        Restarting = "restarting",
        Paused = "paused",
        Exited = "exited",
    }
}

/// A failed start or run of a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastFailure {
    pub node: String,
    /// Unix time in milliseconds.
    pub time_ms: i64,
    pub problem: Option<crate::status::ResourceProblem>,
    /// The end of its log at that time. Empty if that node does not answer.
    pub lines: Vec<ServiceLogLine>,
}

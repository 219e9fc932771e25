//! Settings of this node alone: access to the socket and to the mesh, metrics, and hooks.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;

use sfha_proto::Secret;
use sfha_proto::history::EventKind;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Local {
    pub access: Access,
    pub metrics: Option<Listen>,
    pub hooks: Vec<Hook>,
    /// `mesh.isolated`: the addresses of the mesh can only be reached through it.
    pub isolated: Option<bool>,
}

/// `logging:`; read when the daemon starts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Logging {
    /// `error`, `warn`, `info`, `debug` or `trace`.
    pub level: Option<String>,
    /// Whether to record the events and actions of the core.
    pub record: bool,
}

/// Access to the socket for users other than root.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Access {
    /// Read access; `None`: all users who can open the socket.
    pub read: Option<Vec<Principal>>,
    /// Read access, failover, standby, maintenance and cleanup.
    pub operate: Vec<Principal>,
    /// Read and write access.
    pub write: Vec<Principal>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Principal {
    User(String),
    Group(String),
}

/// Listening address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Listen {
    Address(SocketAddr),
    Path(PathBuf),
}

/// What the template of a hook can contain, as `{{name}}`.
pub const PLACEHOLDERS: [&str; 11] =
    ["text", "cluster", "kind", "level", "time", "node", "resource", "from", "to", "detail", "duration_ms"];

/// A program or webhook that is called for events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hook {
    /// Used in the log.
    pub name: String,
    /// The events; `None`: all.
    pub on: Option<BTreeSet<EventKind>>,
    pub target: HookTarget,
    /// What it is sent, with [placeholders](PLACEHOLDERS), instead of the event as JSON. May contain a key.
    pub body_template: Option<Secret<String>>,
    /// Timeout of one attempt, in milliseconds.
    pub timeout_ms: u64,
    /// Further attempts after a failure.
    pub retries: u32,
    /// Call it on every node that records the event, not only on one.
    pub everywhere: bool,
}

/// Where a hook delivers its events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HookTarget {
    Program {
        /// The program, with its full path, and its arguments.
        command: Vec<String>,
        /// The user that runs it; root if absent.
        user: Option<String>,
    },
    /// HTTP POST to a URL, which may contain a key.
    Webhook {
        url: Secret<String>,
        /// File with further headers, one `Name: value` a line.
        headers_file: Option<String>,
        /// PEM file with the trusted certificates.
        ca_file: Option<String>,
    },
}

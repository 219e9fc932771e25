//! The documents of `--json` that `sfha` puts together itself. All others are results of the daemon.
//!
//! `tests/schemas.rs` generates `docs/json/` from these types, with their comments as descriptions.

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::{Map, Value};

use crate::config::Finding;
use crate::doctor::{Level, Symptom};
use crate::fencing::{FencingPhase, FencingPlan, FencingProof, FencingTest};
use crate::findings::{ListedFinding, listed};
use crate::mesh::TokenListed;
use crate::status::{
    ClusterStatus, ConstraintStatus, HealthStatus, NodeStatus, QuorumDevice, ServiceStatus, VipStatus,
};

/// A document as it is printed: with its keys in alphabetical order, at all levels.
pub fn sorted(document: impl Serialize) -> Value {
    serde_json::to_value(document).unwrap_or_default()
}

/// The same, with the version of the document added.
pub fn versioned(content: impl Serialize) -> Value {
    sorted(Versioned { schema: crate::SCHEMA, content })
}

/// The document of a change that has no result.
#[must_use]
pub fn done() -> Value {
    versioned(Done { done: true })
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Versioned<T> {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    #[serde(flatten)]
    pub content: T,
}

/// The cluster as seen by one node.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Status<'a> {
    #[serde(flatten)]
    pub status: &'a ClusterStatus,
    /// What is wrong, or worth knowing. "All OK" means that all findings have the severity `info`. Only the
    /// documents of earlier releases lack this field.
    #[schemars(default, skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<ListedFinding>,
}

impl<'a> Status<'a> {
    #[must_use]
    pub fn of(status: &'a ClusterStatus) -> Self {
        Self { status, findings: listed(status) }
    }
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Done {
    #[schemars(extend("const" = true))]
    pub done: bool,
}

/// A failure, with the results that the command has all the same.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Failed<'a, T> {
    #[serde(flatten)]
    pub results: T,
    pub error: ErrorReport<'a>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ErrorReport<'a> {
    /// Stable; new codes may be added.
    pub code: &'a str,
    /// A sentence in the language of `--lang`.
    pub message: &'a str,
    /// The values that belong to the code.
    pub details: &'a Map<String, Value>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Version<'a> {
    /// Version of `sfha`.
    pub version: &'a str,
    /// Version of the protocol on the daemon's socket.
    pub protocol: u32,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Nodes<'a> {
    /// By id.
    pub nodes: &'a [NodeStatus],
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Vips<'a> {
    /// By name.
    pub vips: &'a [VipStatus],
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Services<'a> {
    /// By name.
    pub services: &'a [ServiceStatus],
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Health<'a> {
    /// By name.
    pub health: &'a [HealthStatus],
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Resources<'a> {
    /// By name.
    pub vips: &'a [VipStatus],
    /// By name.
    pub services: &'a [ServiceStatus],
    /// What keeps VIPs and services together or apart.
    #[schemars(extend("since" = crate::compat::V0_2))]
    pub constraints: &'a [ConstraintStatus],
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Tokens<'a> {
    pub tokens: &'a [TokenListed],
}

/// A new cluster without a join token: its mesh has no endpoint that other nodes could reach.
#[derive(Debug, Serialize, JsonSchema)]
pub struct NoToken<'a> {
    pub token: (),
    pub id: (),
    pub ip: (),
    pub expires: (),
    pub cluster: &'a str,
    pub node: &'a str,
}

#[derive(Serialize, JsonSchema)]
pub struct PeerAdded<'a> {
    #[schemars(extend("const" = true))]
    pub done: bool,
    /// Address of the peer in the mesh.
    pub ip: &'a str,
    /// Its configuration for wg-quick. Without `--pubkey` it contains the new private key, which is kept nowhere else.
    pub config: &'a str,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct DeviceStatus<'a> {
    /// Name of the node that answers.
    pub node: &'a str,
    /// The quorum device; `null` if there is none.
    pub device: Option<&'a QuorumDevice>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct DeviceSetup<'a> {
    /// Without a host: the script to run on the device's machine.
    pub script: Option<&'a str>,
    /// The quorum device; `null` if there is none.
    pub device: Option<&'a QuorumDevice>,
}

/// A fencing that was carried out.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Fenced<'a> {
    #[serde(flatten)]
    pub plan: &'a FencingPlan,
    /// `null` if the node has returned.
    pub phase: Option<FencingPhase>,
    pub proof: Option<FencingProof>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct FencingSetup<'a> {
    /// `false` with `--dry-run`.
    pub done: bool,
    pub tested: &'a [FencingTest],
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ConfigExample<'a> {
    /// A `config.yml` with every key and its meaning.
    pub yaml: &'a str,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ConfigChecked<'a> {
    pub file: &'a str,
    #[schemars(extend("const" = true))]
    pub valid: bool,
    pub warnings: Vec<ExplainedFinding<'a>>,
}

/// A finding in `config.yml`, with its sentences.
#[derive(Debug, Serialize, JsonSchema)]
pub struct ExplainedFinding<'a> {
    #[serde(flatten)]
    pub finding: &'a Finding,
    /// A sentence in the language of `--lang`.
    pub message: String,
    /// What to do, in the same language.
    pub next: Option<String>,
}

/// A warning about the file, with its sentences.
#[derive(Debug, Serialize, JsonSchema)]
pub struct ReloadWarning {
    #[serde(flatten)]
    pub finding: Finding,
    /// A sentence in the language of `--lang`.
    #[schemars(extend("since" = crate::compat::V0_4))]
    pub message: String,
    /// What to do, in the same language.
    #[schemars(extend("since" = crate::compat::V0_4))]
    pub next: Option<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Doctor<'a> {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// Version of the installed programs.
    pub version: &'a str,
    /// Name of this node; `null` if it has no cluster.
    pub node: Option<&'a str>,
    pub worst: Level,
    /// The results of all checks, prerequisites first.
    pub findings: Vec<ExplainedObservation<'a>>,
}

/// Result of one check, with its sentences.
#[derive(Debug, Serialize, JsonSchema)]
pub struct ExplainedObservation<'a> {
    pub level: Level,
    /// Stable; new codes may be added.
    #[schemars(with = "String")]
    pub code: Symptom,
    /// A sentence in the language of `--lang`.
    pub message: String,
    /// Why it matters, in the same language.
    pub why: Option<String>,
    /// What to do, in the same language.
    pub next: Option<String>,
    /// The values that belong to the code.
    pub details: &'a Map<String, Value>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Import<'a> {
    /// Sections for `config.yml`.
    pub yaml: &'a str,
    pub vips: usize,
    pub checks: usize,
    /// What was not converted, or not exactly.
    pub left_out: Vec<NotImported<'a>>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct NotImported<'a> {
    /// The given file, or one that it includes.
    #[schemars(extend("since" = crate::compat::V0_2))]
    pub file: &'a str,
    #[schemars(range(min = 1))]
    pub line: usize,
    /// The statement on that line.
    pub what: &'a str,
    /// Stable; new codes may be added.
    pub reason: String,
    /// Worst first: `unread`, `traffic`, `failover`, `behaviour`, `nothing`. Stable; new codes may be added.
    #[schemars(extend("since" = crate::compat::V0_2))]
    pub cost: String,
    /// The reason as a sentence in the language of `--lang`.
    pub message: String,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Report<'a> {
    /// Where it was written.
    pub path: &'a str,
    /// Number of files in it.
    pub parts: u64,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Backup<'a> {
    /// Where it was written.
    pub path: &'a str,
    pub cluster: &'a str,
    pub node: &'a str,
    /// Files outside `/etc/sfha` that `config.yml` names for fencing.
    pub left_out: &'a [&'a str],
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Restore<'a> {
    pub cluster: &'a str,
    pub node: &'a str,
    /// Names of the nodes that the cluster has now.
    pub nodes: &'a [&'a str],
}

/// An event in words: a line of `sfha describe --json`.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Description<'a> {
    /// A sentence in the language of `--lang`.
    pub text: &'a str,
}

//! Findings in `config.yml`, the result of a reload, and the configuration versions of the nodes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::code::codes;
use crate::status::StateVersion;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// The file cannot be used.
    Error,
    /// The file can be used, but the operator should know.
    Warning,
}

/// Types of findings in `config.yml`.
///
/// The meaning of a code never changes; new codes may be added. Unknown codes are read as [`FindingCode::Unknown`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum FindingCode {
    // --- syntax ---
    /// Invalid YAML. Details: `cause` (English, technical).
    Syntax,
    /// A line is indented with a tab character.
    Tab,
    /// A character that word processors and web pages leave behind. Details: `value` (such as `U+00A0`), `kind`
    /// (`space`, `quote`, `invisible`).
    StrayCharacter,
    /// A value that YAML only reads in quotes.
    NeedsQuotes,
    /// An anchor or alias, which sfha does not support.
    Alias,
    /// A tag, which sfha does not support.
    Tag,
    /// More than one YAML document.
    SecondDocument,
    /// The nesting is too deep. Details: `limit`.
    TooDeep,
    /// The file is too large. Details: `limit` (bytes).
    TooLarge,

    // --- keys and types ---
    /// Unknown key. Details: `name`, `suggestion`, `allowed` (separated by commas).
    UnknownKey,
    /// Duplicate key. Details: `name`, `first` (line).
    DuplicateKey,
    /// A key is missing. Details: `name`.
    MissingKey,
    /// Two keys for the same setting. Details: `name`, `other`.
    ConflictingKeys,
    /// A section of one node, in a file for all nodes. Details: `name`.
    LocalSection,
    /// A file for all nodes has no section.
    NoSection,
    /// The key is not valid for this `type`. Details: `name`, `kind`.
    NotForType,
    /// Wrong type. Details: `wanted`, `found` (each `map`, `list`, `text`, `number`, `bool`).
    WrongType,

    // --- values ---
    /// Not an allowed value. Details: `value`, `suggestion`, `allowed`.
    NotAllowed,
    /// Out of range. Details: `value`, `least`, `most`.
    OutOfRange,
    /// Not a duration. Details: `value`.
    BadDuration,
    /// Out of range. Details: `value`, `least`, `most` (durations).
    DurationRange,
    /// Not a valid name. Details: `value`.
    BadName,
    /// Not an IP address. Details: `value`.
    BadAddress,
    /// Not a host address. Details: `value`.
    NotAHost,
    /// Not a valid interface name. Details: `value`.
    BadInterface,
    /// Neither the address of a gateway nor `auto`. Details: `value`.
    BadGateway,
    /// Not a route, or one of another address family than the VIP. Details: `value`.
    BadRoute,
    /// Not a valid systemd unit. Details: `value`.
    BadUnit,
    /// Not a URL. Details: `value`.
    BadUrl,
    /// The URL of an alert is unusable.
    BadAlert,
    /// A URL with `http` where only `https` works.
    NeedsHttps,
    /// Not `HOST:PORT`. Details: `value`.
    BadTarget,
    /// Neither an address nor a host name. Details: `value`.
    BadHost,
    /// Not an absolute path. Details: `value`.
    BadPath,
    /// Neither `ADDRESS:PORT` nor an absolute path. Details: `value`.
    BadListen,
    /// The command is empty.
    EmptyCommand,
    /// Not a SHA-256 fingerprint. Details: `value`.
    BadFingerprint,
    /// Not the name of a fence agent. Details: `value`.
    BadAgent,
    /// Not the name of an OCF resource agent. Details: `value`.
    BadResourceAgent,
    /// Not the driver of a replicated service. Details: `value`.
    BadDriver,
    /// Not a size with its unit. Details: `value`.
    BadSize,
    /// Does not fit the driver or the other settings of a replicated service. Details: `parameter`, `value`.
    BadReplicas,
    /// A secret in the part that is shared with all nodes. Details: `name`.
    SharedSecret,
    /// `config.export` has masked this value, and there is no secret to put in its place.
    Masked,
    /// A placeholder in a URL or body of the fencing webhook without a value. Details: `name`, `nodes` (those without
    /// the value, separated by commas; absent if no node uses the webhook).
    UnknownPlaceholder,

    /// The provider of a VIP needs a setting. Details: `name`, `kind` (the carrier).
    ProviderNeeds,
    /// Two nodes have the same id at a provider. Details: `value`.
    DuplicateServer,

    // --- consistency ---
    /// Two entries have the same name. Details: `name`, `first` (line).
    DuplicateName,
    /// Two VIPs have the same address. Details: `value`, `first` (line).
    DuplicateAddress,
    /// Two services have the same unit. Details: `value`, `first` (line).
    DuplicateUnit,
    /// The same constraint twice. Details: `first` (line).
    DuplicateConstraint,
    /// The template of a hook has a placeholder that does not exist. Details: `name`, `allowed`.
    BadPlaceholder,
    /// A template begins like JSON and is none. Details: `cause`.
    BadJson,
    /// No VIP or service has this name. Details: `name`, `suggestion`.
    UnknownResource,
    /// No service has this name. Details: `name`, `suggestion`.
    UnknownService,
    /// No node of the cluster has this name. Details: `name`, `suggestion`.
    UnknownNode,
    /// A constraint between a resource and itself. Details: `name`.
    TiedToItself,
    /// The constraints form a cycle. Details: `names` (separated by ` → `).
    Cycle,
    /// Two resources are kept together and apart. Details: `name`, `other`.
    ApartTogether,
    /// A group of less than two resources.
    TooFew,
    /// Too many entries. Details: `what`, `limit`.
    TooMany,
    /// The file belongs to another cluster. Details: `value`, `wanted`.
    OtherCluster,
    /// The file belongs to another node. Details: `value`, `wanted`.
    OtherNode,

    // --- warnings ---
    /// An obsolete key without effect. Details: `name`.
    Ignored,
    /// A service is neither restarted nor moved after a failure, and the file does not say whether that is intended.
    /// Details: `name`.
    NoRemedy,
    /// A critical node check asks a VIP: it has the same result on all nodes, and moves nothing. Details: `value`.
    AsksVip,
    /// A check that should move a VIP names the address of one node. Details: `value`.
    AsksNode,
    /// The provider moves these VIPs together, and no constraint says so. Details: `names`, `kind`.
    NeedsGroup,
    /// The provider routes only one of these VIPs to a server, and no constraint says so. Details: `names`, `kind`.
    NeedsApart,
    /// `ip` and `cidr` have different prefix lengths. Details: `value` (that of `cidr`, which counts), `other`.
    TwoPrefixes,
    /// The network of a VIP is larger than any real one. Details: `network`, `suggestion`.
    WidePrefix,
    /// Without quorum no resource ever runs, whatever this key is set to.
    QuorumAlways,
    /// Certificates are not verified.
    Unverified,
    /// The fencing webhook never shows that a node is off, so its resources are never taken over.
    NothingProvesOff,
    /// A secret in a file that other users can read. Details: `name`.
    SecretInFile,
    /// Users with write access can become root on every node. Details: `names` (separated by commas).
    WriteIsRoot,
    /// The watchdog timeout is too short to restart the daemon. Details: `seconds`, `least`.
    WatchdogShort,
    /// The watchdog timeout is too short to stop a service. Details: `name` (of the service), `stop` (its stop
    /// timeout in seconds), `seconds`, `least`.
    WatchdogBeforeStop,

    /// A code of a newer version.
    #[serde(other)]
    Unknown,
}

/// A finding in `config.yml`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    pub severity: Severity,
    /// Stable; new codes may be added.
    #[schemars(with = "String")]
    pub code: FindingCode,
    /// Path of the setting, such as `vips[1].ip`; empty for the whole file.
    pub key: String,
    /// From 1.
    pub line: usize,
    /// In characters, from 1.
    pub column: usize,
    /// The line with its secrets removed.
    pub excerpt: String,
    /// The details listed for the code.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub details: Map<String, Value>,
}

/// Parameters of `reload`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReloadParams {
    /// Only report the changes.
    #[serde(default)]
    pub dry_run: bool,
}

/// Result of `reload`, and the document of `sfha reload --json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Reloaded<Warning = Finding> {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// The changes were only reported.
    pub dry_run: bool,
    /// Empty if there was nothing to do.
    pub changes: Vec<Change>,
    pub warnings: Vec<Warning>,
    /// The other containers and programs that use the folders which these changes add to a volume. Absent if there are
    /// none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub folder_users: Vec<crate::volume::FolderUsers>,
}

/// Parameters of `apply`.
#[derive(Clone, Serialize, Deserialize)]
pub struct ApplyParams {
    /// Name of the file, for errors.
    pub path: String,
    /// Its content, which may have passwords.
    #[serde(serialize_with = "crate::secret::reveal")]
    pub text: crate::Secret<String>,
    /// Only report the changes.
    #[serde(default)]
    pub dry_run: bool,
}

/// Result of `apply`, and the document of `sfha apply --json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Applied<Warning = Finding> {
    /// This command has changed the cluster; with `--dry-run`, it would.
    pub changed: bool,
    #[serde(flatten)]
    pub done: Reloaded<Warning>,
}

/// Result of `config.export`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Exported {
    /// YAML.
    pub text: String,
    /// The keys whose secret values are masked.
    pub masked: Vec<String>,
}

/// A difference between two configurations.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Change {
    pub kind: EntryKind,
    /// Name of the entry, or description of the constraint.
    pub name: String,
    /// Old value; `null` for a new entry.
    pub from: Option<Value>,
    /// New value; `null` for a removed entry.
    pub to: Option<Value>,
}

codes! {
    /// A part of the configuration, or the type of one of its entries.
    EntryKind {
        Cluster = "cluster",
        Node = "node",
        Peer = "peer",
        Token = "token",
        Vip = "vip",
        Service = "service",
        HealthCheck = "health-check",
        Constraint = "constraint",
        Failback = "failback",
        Providers = "providers",
        Alerts = "alerts",
        Qdevice = "qdevice",
        Stonith = "stonith",
        Priority = "priority",
    }
}

/// State of a node's `config.yml` in relation to the shared configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = crate::code::allow_others)]
pub enum FileState {
    /// Both are equal.
    InStep,
    /// The file was edited but not reloaded.
    Edited,
    /// The file is invalid and was not changed.
    Invalid,
    /// A state of a newer version.
    #[serde(other)]
    Unknown,
}

/// Result of `propagate`, and the document of `sfha propagate --json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Propagated {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// All online nodes have the same configuration.
    pub in_step: bool,
    /// State of `config.yml` on the node that answers.
    pub file: Option<FileState>,
    /// All nodes of the cluster, by id.
    pub nodes: Vec<NodeVersion>,
}

/// Configuration version of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeVersion {
    pub name: String,
    pub id: u32,
    /// Whether its daemon is in the group.
    pub online: bool,
    /// `null` if unknown.
    pub state: Option<StateVersion>,
    /// Version of the daemon; `null` if unknown.
    pub program: Option<String>,
    /// Whether its configuration equals that of the node that answers; `null` if unknown.
    pub in_step: Option<bool>,
}

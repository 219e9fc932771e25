//! Fencing: status, history, and the parameters and results of the `stonith.*` methods.
//!
//! Remaining times (`…_ms`) are relative to the creation of the document; a client has to count them down.

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::error::{ErrorCode, Failure};
use crate::secret::{self, Secret};

/// State and settings of fencing.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FencingSummary {
    pub enabled: bool,
    /// Name of the first level: `proxmox`, `webhook`, `watchdog`, or the name of an agent.
    pub provider: Option<String>,
    /// Nodes whose fencing has not ended.
    pub pending: Vec<String>,

    /// Fencing levels in the order in which they are tried, for nodes without levels of their own.
    #[serde(default)]
    pub levels: Vec<String>,
    /// Fencing decides and reports, but switches nothing off.
    #[serde(default)]
    pub dry_run: bool,
    /// Rate limit; `null` if fencing is off or the limit unknown.
    #[serde(default)]
    pub storm: Option<FencingStorm>,
    /// The other nodes, by id.
    #[serde(default)]
    pub nodes: Vec<NodeFencing>,
    /// What happens if the fencing of a node fails, for every node and each failure that concerns it.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_2))]
    pub outlook: Vec<FencingOutlook>,
    /// Failures of the last tests.
    #[serde(default)]
    pub alerts: Vec<FencingAlert>,
    /// Watchdog of the node that answers; `null` if none is configured.
    #[serde(default)]
    pub watchdog: Option<WatchdogStatus>,
}

/// Rate limit of automatic fencings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FencingStorm {
    /// Number of fencings started in the last five minutes.
    pub begun: u32,
    /// Maximum of that number.
    pub limit: u32,
    /// Whether a fencing is on hold because of the limit.
    pub holding: bool,
    /// Time until the next fencing may start, in milliseconds; `null` if one may start now.
    #[serde(default)]
    pub next_ms: Option<u64>,
}

/// Fencing status of a node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodeFencing {
    pub name: String,
    /// `null` if it is not being fenced.
    pub phase: Option<FencingPhase>,
    /// Whether other nodes may take over its resources.
    #[serde(default)]
    pub harmless: bool,
    /// It left in an orderly way, so its absence is no reason to fence it.
    #[serde(default)]
    pub excused: bool,
    /// Its fencing levels, in the order in which they are tried.
    #[serde(default)]
    pub levels: Vec<String>,
    /// Why its fencing is on hold, in phase `suspected`.
    #[serde(default)]
    pub held: Option<FencingHeld>,
    /// The current level, or the one that succeeded.
    #[serde(default)]
    pub level: Option<String>,
    /// Attempt number with this level, from 1.
    #[serde(default)]
    pub attempt: Option<u32>,
    /// Number of rounds in which all levels failed.
    #[serde(default)]
    pub rounds: u32,
    /// Why it counts as fenced, in phase `fenced`.
    #[serde(default)]
    pub proof: Option<FencingProof>,
    #[serde(default)]
    pub cause: Option<FencingCause>,
    /// The operator who requested the fencing or confirmed that the node is off.
    #[serde(default)]
    pub by: Option<String>,
    /// Start of the current phase, in seconds since 1970.
    #[serde(default)]
    pub since: Option<i64>,
    /// Time until the next step, in milliseconds, if only that is waited for.
    #[serde(default)]
    pub next_ms: Option<u64>,
    /// Time until its watchdog must have reset it, in milliseconds.
    #[serde(default)]
    pub watchdog_ms: Option<u64>,
    /// Timeout of its watchdog, in milliseconds; `null` if it is not running.
    #[serde(default)]
    pub watchdog_timeout_ms: Option<u64>,
    /// Whether it is about to be switched on.
    #[serde(default)]
    pub switching_on: bool,
    /// The last error.
    #[serde(default)]
    pub error: Option<Failure>,
}

/// Progress of a node's fencing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = crate::code::allow_others)]
pub enum FencingPhase {
    /// Lost; the fencing has not started.
    Suspected,
    /// The fencing starts after a delay.
    Delayed,
    /// A driver was called to switch the node off.
    Fencing,
    /// The driver has answered; the status is not confirmed yet.
    Verifying,
    /// Other nodes may take over its resources.
    Fenced,
    /// All levels have failed; they are tried again later.
    Failed,
    /// A phase of a newer version.
    #[serde(other)]
    Unknown,
}

/// Why the fencing of a suspected node is on hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = crate::code::allow_others)]
pub enum FencingHeld {
    /// Too many fencings in five minutes.
    Storm,
    /// The node was fenced a short time ago.
    TooSoon,
    Maintenance,
    /// No driver is configured for the node.
    NoDriver,
    /// A reason of a newer version.
    #[serde(other)]
    Unknown,
}

/// Why a node counts as fenced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = crate::code::allow_others)]
pub enum FencingProof {
    /// The driver reports its status as off.
    Off,
    /// The driver reported success and offers no status query.
    Answer,
    /// An operator confirmed that it is off.
    Confirmed,
    /// Its watchdog must have reset it.
    Watchdog,
    /// A reason of a newer version.
    #[serde(other)]
    Unknown,
}

/// Why a node is to be fenced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = crate::code::allow_others)]
pub enum FencingCause {
    /// It was a member and disappeared without leaving.
    Lost,
    /// It has not appeared since this side gained quorum.
    Unseen,
    /// An operator requested it.
    Requested,
    /// One of its resources cannot be stopped.
    StopFailed,
    /// A cause of a newer version.
    #[serde(other)]
    Unknown,
}

/// What happens to the resources of a lost node if something fails that its fencing depends on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FencingOutlook {
    /// Name of the node.
    pub node: String,
    pub failure: FencingFailure,
    /// The level after which other nodes take over; `null`: the resources remain stopped until an operator confirms that
    /// the node is off.
    pub freed_by: Option<String>,
    /// Time between the loss and the takeover, in milliseconds, if only the watchdog is left.
    #[serde(default)]
    pub after_ms: Option<u64>,
}

/// A failure at the same time as the loss of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = crate::code::allow_others)]
pub enum FencingFailure {
    /// The machine has no power, or its virtualisation host has failed.
    Host,
    /// The first fencing device does not answer.
    Device,
    /// The virtual machine is locked, for example by its backup.
    Lock,
    /// A failure of a newer version.
    #[serde(other)]
    Unknown,
}

/// A fencing level that failed its test, and so would fail when the node is lost.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FencingAlert {
    /// Name of the node that could not be fenced.
    pub node: String,
    pub level: String,
    /// Name of the node that ran the test.
    pub by: String,
    /// Time of the first failure, in seconds since 1970.
    pub since: i64,
    pub error: Failure,
}

/// Watchdog of the node that answers.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct WatchdogStatus {
    pub device: String,
    /// Effective timeout, in milliseconds; `null` if it is not running.
    pub timeout_ms: Option<u64>,
    /// If the watchdog is no longer triggered: time until it resets the node, in milliseconds.
    #[serde(default)]
    pub reset_ms: Option<u64>,
    /// Why it is not running.
    #[serde(default)]
    pub error: Option<Failure>,
}

/// Result of `stonith.status`, and the document of `sfha stonith status --json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FencingStatus {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// Name of the node that answers.
    pub node: String,
    #[serde(flatten)]
    pub fencing: FencingSummary,
}

/// Parameters of `stonith.fence`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FenceParams {
    pub node: String,
    /// Only report what would be done.
    #[serde(default)]
    pub dry_run: bool,
}

/// Result of `stonith.fence`, and the document of `sfha stonith fence --json`. It is sent once all members know of
/// the request; the node is switched off later, which `status` shows.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FencingPlan {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    pub node: String,
    /// The plan was only reported.
    pub dry_run: bool,
    /// Name of the node that will carry it out; `null` if none can.
    pub actor: Option<String>,
    /// Levels in the order in which they will be tried.
    pub levels: Vec<String>,
    /// Delay before the fencing starts, in milliseconds.
    pub delay_ms: u64,
    /// Why the fencing would be on hold.
    pub held: Option<FencingHeld>,
}

/// Parameters of `stonith.confirm`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmParams {
    pub node: String,
    /// The operator's comment; truncated to 200 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
}

/// Parameters of `stonith.unfence`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FencedNodeParams {
    pub node: String,
}

/// Parameters of `stonith.history`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FencingHistoryParams {
    /// Maximum number of entries, counted from the newest; all if absent.
    #[serde(default)]
    pub limit: Option<usize>,
}

/// Result of `stonith.history`, and the document of `sfha stonith history --json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FencingHistory {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// Oldest first.
    pub entries: Vec<FencingEntry>,
}

/// An entry of the fencing history.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FencingEntry {
    /// Seconds since 1970, by the clock of the node that recorded it.
    pub at: i64,
    pub node: String,
    /// Number of the fencing; 0 for none.
    pub episode: u64,
    pub what: FencingHappened,
    #[serde(default)]
    pub cause: Option<FencingCause>,
    /// The operator, if one was involved.
    #[serde(default)]
    pub by: Option<String>,
    /// The operator's comment.
    #[serde(default)]
    pub why: Option<String>,
    /// Name of the member that continues the fencing.
    #[serde(default)]
    pub actor: Option<String>,
    #[serde(default)]
    pub level: Option<String>,
    /// Attempt number with this level, from 1.
    #[serde(default)]
    #[schemars(range(min = 1))]
    pub attempt: Option<u32>,
    #[serde(default)]
    pub held: Option<FencingHeld>,
    #[serde(default)]
    pub proof: Option<FencingProof>,
    #[serde(default)]
    pub error: Option<Failure>,
}

/// Types of history entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = crate::code::allow_others)]
pub enum FencingHappened {
    /// The node is to be fenced.
    Suspected,
    /// The fencing is on hold.
    Held,
    /// The first driver was called.
    Begun,
    /// An attempt failed.
    TryFailed,
    /// All levels failed.
    Failed,
    /// Another member continues the fencing.
    HandedOver,
    Fenced,
    /// The node is a member again.
    Returned,
    /// An operator asked to switch the node on.
    SwitchOn,
    SwitchedOn,
    SwitchOnFailed,
    /// A type of a newer version.
    #[serde(other)]
    Unknown,
}

/// Parameters of `stonith.test`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FencingTestParams {
    /// Name of the node to test; if absent, all nodes but the one that runs the test.
    #[serde(default)]
    pub node: Option<String>,
}

/// Result of `stonith.test` and `stonith.check`, and the document of `sfha stonith test --json`. A test switches
/// nothing.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FencingTested {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// Name of the node that ran the test.
    pub by: String,
    /// By node and level.
    pub results: Vec<FencingTest>,
}

/// Test result of one fencing level of one node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FencingTest {
    pub node: String,
    pub level: String,
    /// Power state as reported by the driver; `null` if it gave no answer.
    #[schemars(extend("enum" = ["on", "off", "unknown", null]))]
    pub power: Option<FencingPower>,
    pub error: Option<Failure>,
    /// Duration of the test, in milliseconds.
    pub elapsed_ms: u64,
    /// The URL that was tested, if the level has several: each has its own result.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// Name of the node in Proxmox's HA manager (`vm:101`), if that looks after it: then fencing is slow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ha_name: Option<String>,
}

impl FencingTest {
    /// Whether only this URL is unreachable: the node can be fenced through another one.
    #[must_use]
    pub fn is_covered(&self, all: &[Self]) -> bool {
        let is_unreachable =
            self.error.as_ref().is_some_and(|error| error.code == ErrorCode::FenceUnreachable);
        let works =
            |other: &Self| other.error.is_none() && (&other.node, &other.level) == (&self.node, &self.level);
        is_unreachable && all.iter().any(works)
    }
}

/// Power state of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FencingPower {
    On,
    Off,
    /// The driver does not know.
    #[serde(other)]
    Unknown,
}

/// Parameters of `stonith.check`, which tests the settings without storing them, and of `stonith.configure`, whose
/// result is `{}` once every member has stored them.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct FencingSettingsParams {
    /// `FencingSettings` of `sfha-core` as JSON, without secrets.
    pub settings: Value,
    /// New contents of files with secrets, by path, on this node only. The settings must name the files, and each
    /// must be directly in [`SECRETS_DIR`]. Other files stay unchanged.
    #[serde(default, serialize_with = "secret::reveal")]
    pub secrets: BTreeMap<String, Secret<String>>,
}

/// The only directory in which the daemon writes files with secrets.
pub const SECRETS_DIR: &str = "/etc/sfha";

impl fmt::Debug for FencingSettingsParams {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let files: Vec<&String> = self.secrets.keys().collect();
        f.debug_struct("FencingSettingsParams").field("secrets", &files).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summaries_with_only_the_documented_fields_and_unknown_phases_are_accepted() {
        let text = r#"{"enabled":false,"provider":null,"pending":[]}"#;
        assert_eq!(serde_json::from_str::<FencingSummary>(text).unwrap(), FencingSummary::default());
        let node: NodeFencing = serde_json::from_str(r#"{"name":"node2","phase":"thawing"}"#).unwrap();
        assert_eq!(node.phase, Some(FencingPhase::Unknown));
    }

    #[test]
    fn an_unreachable_url_matters_only_if_no_other_one_works() {
        let test = |level: &str, code: Option<ErrorCode>| FencingTest {
            node: "node2".into(),
            level: level.into(),
            power: None,
            error: code.map(Failure::new),
            elapsed_ms: 1,
            endpoint: None,
            ha_name: None,
        };
        let (gone, refused) = (Some(ErrorCode::FenceUnreachable), Some(ErrorCode::FenceCertificate));
        let covered = |all: &[FencingTest]| all[0].is_covered(all);
        assert!(covered(&[test("proxmox", gone), test("proxmox", None)]));
        assert!(!covered(&[test("proxmox", gone), test("proxmox", gone)]));
        assert!(!covered(&[test("proxmox", gone), test("ipmi", None)]));
        assert!(!covered(&[test("proxmox", refused), test("proxmox", None)]), "it will be refused for ever");
    }

    #[test]
    fn secrets_do_not_print() {
        let secrets = BTreeMap::from([("/etc/sfha/proxmox.secret".to_owned(), "hunter2".into())]);
        let printed = format!("{:?}", FencingSettingsParams { settings: "hunter2".into(), secrets });
        assert!(!printed.contains("hunter2") && printed.contains("proxmox.secret"), "{printed}");
    }
}

//! Alerts: one message when an incident begins, and one when it is over.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Secret;
use crate::code::codes;
use crate::history::HistoryEvent;
use crate::status::{CheckError, ClusterStatus};

codes! {
    /// How a target gets its messages.
    TargetKind {
        Webhook = "webhook",
        Ntfy = "ntfy",
        Slack = "slack",
        Telegram = "telegram",
        Mail = "mail",
        /// It gets no messages, but a request each minute.
        Heartbeat = "heartbeat",
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Language {
    #[default]
    #[serde(rename = "fr")]
    French,
    #[serde(rename = "en")]
    English,
}

/// Parameters of `alert.add`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertAddParams {
    pub name: String,
    #[serde(serialize_with = "crate::secret::reveal")]
    pub url: Secret<String>,
    /// It only counts for the first target of a cluster.
    #[serde(default)]
    pub language: Language,
}

/// Parameters of `alert.test`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertTestParams {
    /// Default: all targets.
    pub name: Option<String>,
}

/// A target of alerts. Any part of its URL may be a secret, so none is shown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AlertStatus {
    pub name: String,
    pub kind: TargetKind,
    /// The number of messages that it has yet to get.
    pub waiting: usize,
    /// Why the last attempt has failed.
    pub error: Option<CheckError>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AlertList {
    pub alerts: Vec<AlertStatus>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AlertsTested {
    pub results: Vec<AlertTested>,
}

/// The test message from one node to one target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AlertTested {
    pub name: String,
    pub node: String,
    /// Whether that node could be asked.
    pub tested: bool,
    pub error: Option<CheckError>,
}

/// What an incident is about, the most urgent first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "kind", content = "name", rename_all = "kebab-case")]
pub enum Trouble {
    /// The sender has no quorum.
    Quorum,
    Node(String),
    /// A VIP or a service does not work.
    Resource(String),
    /// A check that belongs to no service fails.
    Check(String),
    /// The drill with this id has failed.
    Drill(u64),
    /// The disk of this node fails.
    Disk(String),
    /// The volume or the disk of this service is almost full.
    Space(String),
    /// A copy of this service is behind, or is unfit.
    Copy(String),
    /// This resource would not survive the loss of its node.
    Unprotected(String),
    /// The quorum device does not vote.
    Device,
    /// A fencing device has failed its test.
    Fencing,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Occasion {
    Begin,
    End,
    Test,
}

/// What the daemon gives `sfha describe --alert`, which answers with a title and, below it, the text.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Notice {
    pub occasion: Occasion,
    pub language: Language,
    pub troubles: BTreeSet<Trouble>,
    /// Unix times.
    pub began: i64,
    pub ended: Option<i64>,
    pub status: ClusterStatus,
    /// Those since it began.
    pub events: Vec<HistoryEvent>,
}

//! Alerts: one message when an incident begins, and one when it is over.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Secret;
use crate::code::codes;
use crate::history::HistoryEvent;
use crate::status::{CheckError, ClusterStatus};

codes! {
    /// The kind of a target of alerts, which decides how messages are sent to it.
    TargetKind {
        Webhook = "webhook",
        Ntfy = "ntfy",
        Slack = "slack",
        Telegram = "telegram",
        Mail = "mail",
        /// The target gets no messages. Instead, it gets a request each minute as a sign of life.
        Heartbeat = "heartbeat",
    }
}

/// The error of a target whose monitor has no check with that URL.
pub const UNKNOWN_TO_MONITOR: &str = "unknown-to-monitor";

/// The beginning of the error of a group of Telegram that has a new id, which follows. The message has arrived there.
pub const CHAT_MOVED: &str = "chat-moved:";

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
    /// The language of the messages to all targets. Ignored if the cluster already has settings for alerts.
    #[serde(default)]
    pub language: Language,
}

/// Parameters of `alert.test`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertTestParams {
    /// The name of the target to test; default: all targets.
    pub name: Option<String>,
}

/// A target of alerts. Its URL is not shown, because any part of the URL may be a secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AlertStatus {
    pub name: String,
    pub kind: TargetKind,
    /// The number of messages that have not been delivered to this target yet.
    pub waiting: usize,
    /// Why the last attempt to send to this target failed; `null` if it succeeded, or if there was none. With
    /// `chat-moved:ID`, the message has arrived, but the URL should name that chat of Telegram.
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

/// The result of sending a test message from one node to one target.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AlertTested {
    /// The name of the target.
    pub name: String,
    /// The node that was to send the message.
    pub node: String,
    /// Whether `node` has run the test; `false` if its daemon could not be asked.
    pub tested: bool,
    /// Why the message was not delivered; `null` if it was delivered, or if `tested` is `false`. With
    /// `chat-moved:ID`, it was delivered, but the URL should name that chat of Telegram.
    pub error: Option<CheckError>,
}

/// What an incident is about. The variants are sorted by urgency, the most urgent first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "kind", content = "name", rename_all = "kebab-case")]
pub enum Trouble {
    /// The node that sends the alert has no quorum.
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
    /// This resource would not survive the loss of its node. Or this node is too old, so that nothing is taken over.
    Unprotected(String),
    /// The quorum device does not vote.
    Device,
    /// A fencing device has failed its test.
    Fencing,
}

impl Trouble {
    /// The VIP or the service that the trouble is about.
    #[must_use]
    pub fn resource(&self) -> Option<&str> {
        match self {
            Self::Resource(name) | Self::Copy(name) | Self::Space(name) | Self::Unprotected(name) => {
                Some(name)
            }
            _ => None,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Occasion {
    Begin,
    End,
    Test,
}

/// The input that the daemon passes to `sfha describe --alert`. That command prints the title of the message, followed
/// by its text.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Notice {
    pub occasion: Occasion,
    pub language: Language,
    pub troubles: BTreeSet<Trouble>,
    /// When the incident began, as Unix time in seconds. `ended` has the same unit.
    pub began: i64,
    pub ended: Option<i64>,
    /// All nodes were down. `began` is when one of them was last known to run.
    #[serde(default)]
    pub is_outage: bool,
    pub status: ClusterStatus,
    /// The events of the history since shortly before the incident began.
    pub events: Vec<HistoryEvent>,
}

//! The replicated state of fencing, changed only by
//! [`FencingCommand`](crate::state::fencing_command::FencingCommand)s.
//!
//! ```text
//!            Suspect                              switched off        status is off
//!  (nothing) ──────▶ Suspected ──▶ Delayed ──▶ Fencing ──▶ Verifying ──────────────▶ Fenced
//!      ▲                 ▲            │         ▲ │ ▲          │                        ▲
//!      │                 └── on hold ─┘         │ ▼ └─ retry ──┤                        │
//!      │                                      Failed ◀─────────┘                        │
//!      │                                                        Confirm, or the watchdog │
//!      └── Clear (from any phase: a member again)       from any phase but Fenced ──────┘
//! ```
//!
//! The resources of a node may be taken over only in `Fenced`. All members know the phase, so a new leader can
//! continue a fencing; each member records for itself when the phase began ([`Fencing`](crate::fencing::Fencing)).

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};
use sfha_proto::{ErrorCode, Failure};

use crate::config::fencing_settings::Level;
use crate::ids::NodeId;

pub const MAX_HISTORY: usize = 100;

/// Number of recent fencings that are kept for the rate limit, and so the highest possible limit.
pub const MAX_BEGUN: usize = 64;

/// Why a node is to be fenced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// It was a member and disappeared without leaving.
    Lost,
    /// It has not appeared since this side gained quorum.
    Unseen,
    /// At the request of an operator.
    Requested { by: String },
    /// It is a member, but one of its resources cannot be stopped, so that no other node can take it over.
    StopFailed { resource: String },
}

impl Cause {
    /// Whether the cause also applies to a current member.
    #[must_use]
    pub const fn concerns_members(&self) -> bool {
        matches!(self, Self::Requested { .. } | Self::StopFailed { .. })
    }

    /// Whether an operator requested the fencing; it then has no delay and no rate limit.
    #[must_use]
    pub const fn is_requested(&self) -> bool {
        matches!(self, Self::Requested { .. })
    }
}

/// Why the fencing of a suspected node is on hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Held {
    /// The rate limit is reached: too many fencings in five minutes.
    Storm,
    /// The node was fenced a short time ago.
    TooSoon,
    /// Maintenance is on.
    Maintenance,
    /// No driver is configured for the node: only its watchdog or an operator can end the wait.
    NoDriver,
}

/// An attempt to fence a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Try {
    /// Index among the levels of the node.
    pub index: usize,
    pub level: Level,
    /// Attempt number with this level, from 1.
    pub attempt: u32,
}

/// Why a node counts as fenced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Proof {
    /// The driver reported its status as off.
    Off(Level),
    /// The driver reported success and offers no status query.
    Answer(Level),
    /// An operator confirmed that it is off.
    Confirmed { by: String },
    /// Its watchdog must have reset it.
    Watchdog,
}

/// Progress of a node's fencing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// The node is lost, but its fencing has not started.
    Suspected {
        /// Why not; `None` until that has been checked.
        held: Option<Held>,
    },
    /// The fencing starts after a delay.
    Delayed,
    /// A driver was called to switch the node off.
    Fencing(Try),
    /// The driver has answered; the status is not confirmed yet.
    Verifying(Try),
    /// The node can do no harm: its resources may be taken over.
    Fenced(Proof),
    /// All levels have failed; they are tried again later.
    Failed {
        /// Number of rounds in which all levels failed.
        round: u32,
    },
}

/// An error code and its details.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    pub code: ErrorCode,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub details: BTreeMap<String, String>,
}

impl From<Failure> for Problem {
    fn from(failure: Failure) -> Self {
        let text = |value: serde_json::Value| match value {
            serde_json::Value::String(text) => text,
            other => other.to_string(),
        };
        let details = failure.details.into_iter().map(|(name, value)| (name, text(value))).collect();
        Self { code: failure.code, details }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// Unique number of this fencing.
    pub episode: u64,
    pub cause: Cause,
    pub phase: Phase,
    /// The last error.
    pub error: Option<Problem>,
    /// Number of rounds in which all levels failed.
    pub rounds: u32,
}

/// Types of history entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Happened {
    Suspected,
    /// The fencing is on hold.
    Held,
    /// The first driver was called.
    Begun,
    /// An attempt failed.
    TryFailed,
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
}

/// An entry of the fencing history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// Seconds since 1970, by the clock of the member that sent the command.
    pub at: i64,
    pub node: NodeId,
    /// Number of the fencing; 0 for none.
    pub episode: u64,
    pub what: Happened,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<Cause>,
    /// The operator, if one was involved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The operator's comment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// The member that continues the fencing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub actor: Option<NodeId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level: Option<Level>,
    /// Attempt number with this level, from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attempt: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held: Option<Held>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proof: Option<Proof>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<Problem>,
}

/// A started fencing, recorded for the rate limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Begun {
    pub node: NodeId,
    /// Seconds since 1970.
    pub at: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct FencingState {
    /// Number of fencings so far.
    pub episodes: u64,
    /// Fencings that have not ended, and nodes that are fenced.
    pub records: BTreeMap<NodeId, Record>,
    /// Nodes that hold nothing because they left in an orderly way or are new; their absence is no reason to fence
    /// them.
    pub excused: BTreeSet<NodeId>,
    /// Timeouts of the running watchdogs, in milliseconds.
    pub watchdogs: BTreeMap<NodeId, u64>,
    /// Nodes to be switched on, and the operator who asked for it.
    pub switching_on: BTreeMap<NodeId, String>,
    /// The most recent fencings.
    pub begun: VecDeque<Begun>,
    /// Oldest first.
    pub history: VecDeque<Entry>,
    /// Number of entries that the history has ever had.
    pub told: u64,
}

impl FencingState {
    /// Whether the state on disk proves that the node holds nothing. After a power cut the others then take over from
    /// it without fencing.
    #[must_use]
    pub fn is_known_harmless(&self, node: NodeId) -> bool {
        let fenced = |record: &Record| matches!(record.phase, Phase::Fenced(_));
        self.excused.contains(&node) || self.records.get(&node).is_some_and(fenced)
    }

    #[must_use]
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

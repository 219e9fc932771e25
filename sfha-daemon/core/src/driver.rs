//! What the core asks of the copy of a replicated service on its node, and the answers.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use sfha_proto::replication::DriverProblem;

/// Begins a line of `position` that names data which a rebuild has kept.
pub const KEPT: &str = "kept ";

/// Most paths in [`Position::kept`].
pub const MAX_KEPT: usize = 8;

/// All steps may be repeated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Step {
    /// Start the unit. It is read-only, and follows no node.
    Start,
    /// End any other step, then stop the unit.
    Stop,
    Position,
    /// Be primary, and wait for exactly [`Context::wait_for`].
    Lead,
    Follow,
    /// Make the stopped copy one that can follow the primary.
    Rebuild,
    /// The service was removed: undo the driver's settings.
    Release,
}

/// The input of a driver.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Context {
    /// This node.
    pub node: String,
    pub address: Option<IpAddr>,
    /// Of all nodes that are to have a copy.
    pub addresses: Vec<IpAddr>,
    pub generation: u64,
    pub primary_address: Option<IpAddr>,
    pub data_id: Option<String>,
    /// Names of nodes.
    pub wait_for: Vec<String>,
    /// An operator has agreed that this copy is replaced.
    pub replace: bool,
    /// This copy may have acknowledged writes that no other has.
    pub keep: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Answer {
    Done,
    At(Position),
    /// Of `Follow`: not before a rebuild.
    Outdated,
    /// Of `Follow`: this node has other data.
    Foreign,
    /// Of `Lead`: done, but the operator should know this.
    Warning(DriverProblem),
    Failed(DriverProblem),
    /// Of `Rebuild`, in percent. Another answer follows.
    Progress(u8),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    pub data_id: String,
    pub number: u64,
    /// Stands for settings that all copies have to share, such as who may connect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<String>,
    /// The paths under which rebuilds have kept earlier data, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<String>,
}

impl Position {
    #[must_use]
    pub fn new(data_id: impl Into<String>, number: u64) -> Self {
        Self { data_id: data_id.into(), number, settings: None, kept: Vec::new() }
    }

    /// Reads `IDENTITY NUMBER [SETTINGS]`, and `kept PATH` in the lines before.
    #[must_use]
    pub fn parse(before: &[String], line: &str) -> Option<Self> {
        let mut words = line.split_whitespace().map(str::to_owned);
        let (data_id, number) = (words.next()?, words.next()?.parse().ok()?);
        let mut kept: Vec<String> =
            before.iter().filter_map(|it| Some(it.strip_prefix(KEPT)?.to_owned())).collect();
        kept.drain(..kept.len().saturating_sub(MAX_KEPT));
        Some(Self { data_id, number, settings: words.next(), kept }).filter(|_| words.next().is_none())
    }
}

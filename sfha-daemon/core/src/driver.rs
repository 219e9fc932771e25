//! What the core asks of the copy of a replicated service on its node, and the answers.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use sfha_proto::replication::{CopyWarning, DriverProblem};
use sfha_proto::volume::VolumeStatus;

/// Begins a line of `position` that names data which a rebuild has kept.
pub const KEPT: &str = "kept ";

/// Most paths in [`Position::kept`].
pub const MAX_KEPT: usize = 8;

/// Most [`Position::warnings`].
pub const MAX_WARNINGS: usize = 12;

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
    /// This is the last primary of a volume, and no node is about to start the service.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_idle: bool,
    /// The last primary of a volume is another node, and runs no service. This copy receives what is edited there.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub follows_edits: bool,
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
    /// Of `Rebuild`, `Start` and `Release`: the percentage that is done. Another answer follows.
    Progress(u8),
}

impl Answer {
    #[must_use]
    pub fn problem(&self) -> Option<&DriverProblem> {
        if let Self::Failed(problem) = self { Some(problem) } else { None }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    pub data_id: String,
    /// What it has received.
    pub number: u64,
    /// What a replica has applied; `None`: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replayed: Option<u64>,
    /// What no crash or restart can take back; `None`: as before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stored: Option<u64>,
    /// Before a restart, this replica can neither replay nor be promoted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_restart: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<CopyWarning>,
    /// Stands for settings that all copies have to share, such as who may connect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<String>,
    /// A fingerprint of the settings that the primary has passed on, or that a replica has received from the primary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub carried: Option<String>,
    /// The paths under which rebuilds have kept earlier data, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume: Option<Box<VolumeStatus>>,
}

impl Position {
    #[must_use]
    pub fn new(data_id: impl Into<String>, number: u64) -> Self {
        Self { data_id: data_id.into(), number, ..Self::default() }
    }

    /// What it has received and not replayed.
    #[must_use]
    pub fn backlog(&self) -> u64 {
        self.replayed.map_or(0, |replayed| self.number.saturating_sub(replayed))
    }

    /// Reads `IDENTITY NUMBER [SETTINGS]`, and in the lines before `kept PATH`, `replayed NUMBER`, `stored NUMBER`,
    /// `carried WORD`, `restart` and `warning CODE NAMES`.
    #[must_use]
    pub fn parse(before: &[String], line: &str) -> Option<Self> {
        let mut words = line.split_whitespace().map(str::to_owned);
        let (data_id, number) = (words.next()?, words.next()?.parse().ok()?);
        let all = |start: &'static str| before.iter().filter_map(move |it| it.strip_prefix(start));
        let number_of = |start| all(start).next_back()?.trim().parse::<u64>().ok().map(|it| it.min(number));
        let mut kept: Vec<String> = all(KEPT).map(str::to_owned).collect();
        kept.drain(..kept.len().saturating_sub(MAX_KEPT));
        let position = Self {
            data_id,
            number,
            replayed: number_of("replayed "),
            stored: number_of("stored "),
            needs_restart: before.iter().any(|it| it.trim() == "restart"),
            warnings: all("warning ").take(MAX_WARNINGS).map(CopyWarning::parse).collect(),
            settings: words.next(),
            carried: all("carried ").next_back().map(|it| it.trim().to_owned()),
            kept,
            volume: None,
        };
        words.next().is_none().then_some(position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lines_before_the_position_are_optional_and_claim_no_more_than_it() {
        let lines =
            ["replayed 5", "stored 9", "restart", "warning bad-lines a b:3", "noise"].map(String::from);
        let warnings = vec![CopyWarning { code: "bad-lines".into(), names: "a b:3".into() }];
        let full = Position {
            replayed: Some(5),
            stored: Some(7),
            needs_restart: true,
            warnings,
            ..Position::new("x", 7)
        };
        assert_eq!(Position::parse(&lines, "x 7"), Some(full));
        assert_eq!(
            Position::parse(&["replayed all".into(), "restarting".into()], "x 7"),
            Some(Position::new("x", 7))
        );
    }
}

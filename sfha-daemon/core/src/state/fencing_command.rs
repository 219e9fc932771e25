//! Commands that change the replicated state of fencing. Every member applies them with the same result.

use serde::{Deserialize, Serialize};
use sfha_proto::{ErrorCode, Failure};

use crate::ids::NodeId;
use crate::state::fencing_state::{
    Begun, Cause, Entry, FencingState, Happened, MAX_BEGUN, MAX_HISTORY, Phase, Problem, Proof, Record, Try,
};

/// A change of [`FencingState`]. `at` is in seconds since 1970, used for display and for the rate limit after a
/// restart.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "do")]
pub enum FencingCommand {
    Suspect {
        node: NodeId,
        cause: Cause,
        at: i64,
    },
    /// The fencing of a node enters its next phase.
    Step {
        node: NodeId,
        episode: u64,
        to: Phase,
        error: Option<Problem>,
        at: i64,
    },
    /// An operator confirms that a node is off.
    Confirm {
        node: NodeId,
        by: String,
        /// The operator's comment.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        why: Option<String>,
        at: i64,
    },
    /// Another member continues a fencing.
    HandOver {
        node: NodeId,
        episode: u64,
        to: NodeId,
        at: i64,
    },
    /// A node is a member again.
    Clear {
        node: NodeId,
        at: i64,
        /// The node's fencing had begun, but no order was sent. Such a fencing does not count towards the limits.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_unordered: bool,
    },
    /// A node that holds nothing: it left in an orderly way, or it is new. Its absence is no reason to fence it.
    Excuse {
        node: NodeId,
    },
    /// A node's watchdog was started or stopped.
    Watchdog {
        node: NodeId,
        /// Timeout after which the watchdog resets the node, in milliseconds; `None`: it is not running.
        timeout_ms: Option<u64>,
    },
    /// A node is to be switched on.
    SwitchOn {
        node: NodeId,
        by: String,
        at: i64,
    },
    /// The attempt to switch a node on has ended.
    SwitchedOn {
        node: NodeId,
        error: Option<Problem>,
        at: i64,
    },
    /// A node was removed from the cluster.
    Forget {
        node: NodeId,
    },
}

impl FencingCommand {
    #[must_use]
    pub const fn node(&self) -> NodeId {
        match self {
            Self::Suspect { node, .. }
            | Self::Step { node, .. }
            | Self::Confirm { node, .. }
            | Self::HandOver { node, .. }
            | Self::Clear { node, .. }
            | Self::Excuse { node }
            | Self::Watchdog { node, .. }
            | Self::SwitchOn { node, .. }
            | Self::SwitchedOn { node, .. }
            | Self::Forget { node } => *node,
        }
    }
}

/// The change does not match the current state: the sender had an older one.
fn outdated() -> Failure {
    Failure::new(ErrorCode::AlreadySo).with("what", "fencing")
}

impl Phase {
    /// Whether a driver has been called and the fencing has not ended.
    #[must_use]
    pub const fn is_under_way(&self) -> bool {
        matches!(self, Self::Fencing(_) | Self::Verifying(_) | Self::Failed { .. })
    }

    const fn tried(&self) -> Option<&Try> {
        match self {
            Self::Fencing(tried) | Self::Verifying(tried) => Some(tried),
            Self::Suspected { .. } | Self::Delayed | Self::Fenced(_) | Self::Failed { .. } => None,
        }
    }

    /// Whether `to` is a valid next phase.
    #[must_use]
    pub fn may_become(&self, to: &Self) -> bool {
        match (self, to) {
            (Self::Fenced(_), _) | (_, Self::Fenced(Proof::Confirmed { .. })) => false,
            (_, Self::Fenced(Proof::Watchdog)) => true,
            (Self::Suspected { held }, Self::Suspected { held: new }) => new.is_some() && new != held,
            (Self::Suspected { .. }, Self::Delayed) | (Self::Delayed, Self::Suspected { held: Some(_) }) => {
                true
            }
            (Self::Delayed | Self::Failed { .. }, Self::Fencing(to)) => to.attempt == 1,
            (Self::Fencing(from), Self::Verifying(to)) => from == to,
            (Self::Fencing(from) | Self::Verifying(from), Self::Fenced(Proof::Answer(level)))
            | (Self::Verifying(from), Self::Fenced(Proof::Off(level))) => from.level == *level,
            (Self::Fencing(from) | Self::Verifying(from), Self::Fencing(to)) => to.follows(from),
            (Self::Fencing(_) | Self::Verifying(_), Self::Failed { .. }) => true,
            _ => false,
        }
    }
}

impl Try {
    fn follows(&self, from: &Self) -> bool {
        if self.index == from.index {
            self.level == from.level && self.attempt == from.attempt + 1
        } else {
            self.index > from.index && self.attempt == 1
        }
    }
}

impl Entry {
    fn of(self, tried: Option<&Try>) -> Self {
        Self {
            level: tried.map(|tried| tried.level.clone()),
            attempt: tried.map(|tried| tried.attempt),
            ..self
        }
    }
}

impl FencingState {
    /// Applies a change, or refuses it and leaves the state unchanged.
    ///
    /// # Errors
    /// `already-so` if the change does not match the current state, `not-found` for an unknown fencing.
    pub fn apply(&mut self, command: &FencingCommand) -> Result<(), Failure> {
        match command {
            FencingCommand::Suspect { node, cause, at } => self.suspect(*node, cause, *at),
            FencingCommand::Step { node, episode, to, error, at } => {
                self.step(*node, *episode, to, error.as_ref(), *at)
            }
            FencingCommand::Confirm { node, by, why, at } => self.confirm(*node, by, why.as_deref(), *at),
            FencingCommand::HandOver { node, episode, to, at } => {
                let same = |record: &&Record| record.episode == *episode && record.phase.is_under_way();
                let record = self.records.get(node).filter(same).ok_or_else(outdated)?;
                let tried = record.phase.tried().cloned();
                let entry = self.entry(*node, Happened::HandedOver, *at);
                self.remember(Entry { actor: Some(*to), ..entry.of(tried.as_ref()) });
                Ok(())
            }
            FencingCommand::Clear { node, at, is_unordered } => self.clear(*node, *at, *is_unordered),
            FencingCommand::Excuse { node } => {
                // A node that is about to be fenced did not leave in an orderly way.
                if self.records.contains_key(node) || !self.excused.insert(*node) {
                    return Err(outdated());
                }
                Ok(())
            }
            FencingCommand::Watchdog { node, timeout_ms } => {
                let before = match timeout_ms {
                    Some(timeout) => self.watchdogs.insert(*node, *timeout),
                    None => self.watchdogs.remove(node),
                };
                if before == *timeout_ms { Err(outdated()) } else { Ok(()) }
            }
            FencingCommand::SwitchOn { node, by, at } => {
                if self.switching_on.contains_key(node) {
                    return Err(outdated());
                }
                self.switching_on.insert(*node, by.clone());
                let entry = self.entry(*node, Happened::SwitchOn, *at);
                self.remember(Entry { by: Some(by.clone()), ..entry });
                Ok(())
            }
            FencingCommand::SwitchedOn { node, error, at } => {
                if self.switching_on.remove(node).is_none() {
                    return Err(outdated());
                }
                let what = if error.is_none() { Happened::SwitchedOn } else { Happened::SwitchOnFailed };
                let entry = self.entry(*node, what, *at);
                self.remember(Entry { error: error.clone(), ..entry });
                Ok(())
            }
            FencingCommand::Forget { node } => {
                self.records.remove(node);
                self.excused.remove(node);
                self.watchdogs.remove(node);
                self.switching_on.remove(node);
                Ok(())
            }
        }
    }

    fn suspect(&mut self, node: NodeId, cause: &Cause, at: i64) -> Result<(), Failure> {
        let busy = match self.records.get(&node).map(|record| (&record.phase, &record.cause)) {
            Some((Phase::Fencing(_) | Phase::Verifying(_), _)) => true,
            // The node was fenced, returned and is lost again.
            Some((Phase::Fenced(_), _)) | None => false,
            Some((_, known)) => !cause.is_requested() || known.is_requested(),
        };
        if busy || (!cause.is_requested() && self.excused.contains(&node)) {
            return Err(outdated());
        }
        self.excused.remove(&node);
        self.open(node, cause.clone(), Phase::Suspected { held: None });
        let by = if let Cause::Requested { by } = cause { Some(by.clone()) } else { None };
        let entry = self.entry(node, Happened::Suspected, at);
        self.remember(Entry { cause: Some(cause.clone()), by, ..entry });
        Ok(())
    }

    fn open(&mut self, node: NodeId, cause: Cause, phase: Phase) {
        self.episodes += 1;
        let record = Record { episode: self.episodes, cause, phase, error: None, rounds: 0 };
        self.records.insert(node, record);
    }

    fn step(
        &mut self,
        node: NodeId,
        episode: u64,
        to: &Phase,
        error: Option<&Problem>,
        at: i64,
    ) -> Result<(), Failure> {
        let Some(record) = self.records.get_mut(&node) else {
            return Err(Failure::new(ErrorCode::NotFound)
                .with("kind", "node")
                .with("name", node.to_string()));
        };
        if record.episode != episode || !record.phase.may_become(to) {
            return Err(outdated());
        }
        let from = std::mem::replace(&mut record.phase, to.clone());
        if error.is_some() {
            record.error = error.cloned();
        }
        if let Phase::Failed { round } = to {
            record.rounds = *round;
        }
        if matches!((&from, to), (Phase::Delayed, Phase::Fencing(_))) {
            self.begun.push_back(Begun { node, at });
            while self.begun.len() > MAX_BEGUN {
                self.begun.pop_front();
            }
        }
        self.remember_step(node, &from, to, error, at);
        Ok(())
    }

    fn remember_step(&mut self, node: NodeId, from: &Phase, to: &Phase, error: Option<&Problem>, at: i64) {
        let again = self.records.get(&node).is_some_and(|record| record.rounds > 0);
        let what = match to {
            Phase::Suspected { .. } => Happened::Held,
            Phase::Delayed | Phase::Verifying(_) => return,
            Phase::Fencing(_) if matches!(from, Phase::Delayed) => Happened::Begun,
            Phase::Fencing(_) if error.is_some() && !again => Happened::TryFailed,
            // Failures of repeated rounds would displace the rest of the history.
            Phase::Fencing(_) => return,
            Phase::Failed { .. } => Happened::Failed,
            Phase::Fenced(_) => Happened::Fenced,
        };
        // The error belongs to the previous attempt.
        let tried = from.tried().or(to.tried());
        let entry = self.entry(node, what, at).of(tried);
        self.remember(Entry {
            held: if let Phase::Suspected { held } = to { *held } else { None },
            proof: if let Phase::Fenced(proof) = to { Some(proof.clone()) } else { None },
            error: error.cloned(),
            ..entry
        });
    }

    fn confirm(&mut self, node: NodeId, by: &str, why: Option<&str>, at: i64) -> Result<(), Failure> {
        let proof = Proof::Confirmed { by: by.to_owned() };
        match self.records.get_mut(&node) {
            Some(record) if matches!(record.phase, Phase::Fenced(_)) => return Err(outdated()),
            Some(record) => record.phase = Phase::Fenced(proof.clone()),
            None if self.excused.contains(&node) => return Err(outdated()),
            None => self.open(node, Cause::Requested { by: by.to_owned() }, Phase::Fenced(proof.clone())),
        }
        let entry = self.entry(node, Happened::Fenced, at);
        let why = why.map(str::to_owned);
        self.remember(Entry { by: Some(by.to_owned()), why, proof: Some(proof), ..entry });
        Ok(())
    }

    fn clear(&mut self, node: NodeId, at: i64, is_unordered: bool) -> Result<(), Failure> {
        let entry = self.entry(node, Happened::Returned, at);
        let excused = self.excused.remove(&node);
        let record = self.records.remove(&node).is_some();
        if record {
            self.remember(entry);
            if is_unordered && let Some(last) = self.begun.iter().rposition(|begun| begun.node == node) {
                self.begun.remove(last);
            }
        }
        if record || excused { Ok(()) } else { Err(outdated()) }
    }

    fn entry(&self, node: NodeId, what: Happened, at: i64) -> Entry {
        Entry {
            at,
            node,
            episode: self.records.get(&node).map_or(0, |record| record.episode),
            what,
            cause: None,
            by: None,
            why: None,
            actor: None,
            level: None,
            attempt: None,
            held: None,
            proof: None,
            error: None,
        }
    }

    fn remember(&mut self, entry: Entry) {
        // For a repeated failure, only the time of the last entry is updated.
        let same =
            |last: &Entry| entry.what == Happened::Failed && Entry { at: entry.at, ..last.clone() } == entry;
        if let Some(last) = self.history.back_mut().filter(|last| same(last)) {
            last.at = entry.at;
            return;
        }
        self.told += 1;
        self.history.push_back(entry);
        while self.history.len() > MAX_HISTORY {
            self.history.pop_front();
        }
    }
}

//! Tracks the orders to power a node off.
//! An order cannot be withdrawn, and a device may carry it out long after it has answered.

use std::collections::BTreeMap;

use sfha_proto::ErrorCode;

use super::{FencingCommand, FencingState, Level, Phase, Problem, RunId};
use crate::ids::NodeId;
use crate::time::Time;

/// What one member knows about the orders that devices may have accepted.
#[derive(Debug, Clone, Default)]
pub(super) struct Orders {
    /// This member's unanswered calls, with their deadlines.
    /// A call stays here even if its answer would come too late to count as proof.
    sent: BTreeMap<NodeId, (RunId, Level, Time)>,
    accepted: BTreeMap<NodeId, Time>,
    /// For each node: the episode whose orders were given before this member got its state.
    inherited: BTreeMap<NodeId, u64>,
    /// For each node: the episode in which it was a member while an order could still be carried out.
    overtaken: BTreeMap<NodeId, u64>,
}

impl Orders {
    pub(super) fn sent(&mut self, node: NodeId, id: RunId, level: Level, deadline: Time) {
        self.sent.insert(node, (id, level, deadline));
    }

    pub(super) fn answered(&mut self, id: RunId, error: Option<&Problem>, now: Time) {
        for (node, (_, level, _)) in self.sent.extract_if(.., |_, (sent, ..)| *sent == id) {
            self.accepted.extend(may_be_accepted(&level, error).then_some((node, now)));
        }
    }

    /// Notes the order that an applied command implies: the other members only learn of a call from the command that
    /// follows it. `before` is the phase before that command.
    pub(super) fn applied(&mut self, command: &FencingCommand, before: &Phase, now: Time) {
        let Phase::Fencing(tried) = before else { return };
        let is_order = match command {
            FencingCommand::Step { error, .. } => may_be_accepted(&tried.level, error.as_ref()),
            command => matches!(command, FencingCommand::HandOver { .. }),
        };
        self.accepted.extend(is_order.then_some((command.node(), now)));
    }

    /// Assumes that each fencing under way has just given an order. Called when the state is replaced by a snapshot,
    /// which does not say when its orders were given.
    pub(super) fn restored(&mut self, state: &FencingState, now: Time) {
        let open = state.records.iter().filter(|(_, record)| record.phase.is_under_way());
        self.inherited = open.clone().map(|(node, record)| (*node, record.episode)).collect();
        self.accepted.extend(open.map(|(node, _)| (*node, now)));
    }

    /// Whether the episode began before this member got its state.
    /// This member then cannot know whether `node` has been off since the order.
    pub(super) fn is_inherited(&self, node: NodeId, episode: u64) -> bool {
        self.inherited.get(&node) == Some(&episode)
    }

    pub(super) fn overtake(&mut self, node: NodeId, episode: u64) {
        self.overtaken.insert(node, episode);
    }

    /// Whether `node` has returned in this episode before an order had timed out.
    pub(super) fn is_overtaken(&self, node: NodeId, episode: u64) -> bool {
        self.overtaken.get(&node) == Some(&episode)
    }

    /// The latest time at which a device may have accepted an order for that node, or may still do so.
    pub(super) fn latest(&self, node: NodeId) -> Option<Time> {
        self.sent.get(&node).map(|(.., deadline)| *deadline).max(self.accepted.get(&node).copied())
    }
}

/// The key of the detail that marks a problem which occurred before any order was sent.
const UNSENT: &str = "unsent";

pub(super) fn unsent(mut problem: Problem) -> Problem {
    problem.details.insert(UNSENT.to_owned(), true.to_string());
    problem
}

/// Whether a device may have accepted an order that ended with `error`. Most errors leave this open: the answer may
/// have been lost, or another device of the group may have accepted.
fn may_be_accepted(level: &Level, error: Option<&Problem>) -> bool {
    const REFUSALS: [ErrorCode; 3] =
        [ErrorCode::FenceDenied, ErrorCode::FenceCertificate, ErrorCode::FenceTarget];
    error.is_none_or(|problem| {
        !problem.details.contains_key(UNSENT) && (level.is_group() || !REFUSALS.contains(&problem.code))
    })
}

//! Orders to power a node off. None can be withdrawn, and a device may carry one out long after its answer.

use std::collections::BTreeMap;

use sfha_proto::ErrorCode;

use super::{FencingCommand, FencingState, Level, Phase, Problem, RunId};
use crate::ids::NodeId;
use crate::time::Time;

/// What one member knows about the orders that devices may have accepted.
#[derive(Debug, Clone, Default)]
pub(super) struct Orders {
    /// Own calls without an answer, with their deadlines. They stay here when their answer no longer counts as proof.
    sent: BTreeMap<NodeId, (RunId, Level, Time)>,
    accepted: BTreeMap<NodeId, Time>,
    /// The episodes whose orders were given before this member got its state.
    inherited: BTreeMap<NodeId, u64>,
    /// The episodes in which the node was a member while an order could still be carried out.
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

    /// The other members learn of a call from the command that follows it. `before` is the phase until that command.
    pub(super) fn applied(&mut self, command: &FencingCommand, before: &Phase, now: Time) {
        let Phase::Fencing(tried) = before else { return };
        let is_order = match command {
            FencingCommand::Step { error, .. } => may_be_accepted(&tried.level, error.as_ref()),
            command => matches!(command, FencingCommand::HandOver { .. }),
        };
        self.accepted.extend(is_order.then_some((command.node(), now)));
    }

    /// A snapshot does not say when its orders were given.
    pub(super) fn restored(&mut self, state: &FencingState, now: Time) {
        let open = state.records.iter().filter(|(_, record)| record.phase.is_under_way());
        self.inherited = open.clone().map(|(node, record)| (*node, record.episode)).collect();
        self.accepted.extend(open.map(|(node, _)| (*node, now)));
    }

    /// This member cannot know whether that node has been off since the order.
    pub(super) fn is_inherited(&self, node: NodeId, episode: u64) -> bool {
        self.inherited.get(&node) == Some(&episode)
    }

    pub(super) fn overtake(&mut self, node: NodeId, episode: u64) {
        self.overtaken.insert(node, episode);
    }

    /// That node has returned before an order had timed out.
    pub(super) fn is_overtaken(&self, node: NodeId, episode: u64) -> bool {
        self.overtaken.get(&node) == Some(&episode)
    }

    /// The latest time at which a device may have accepted an order for that node, or may still do so.
    pub(super) fn latest(&self, node: NodeId) -> Option<Time> {
        self.sent.get(&node).map(|(.., deadline)| *deadline).max(self.accepted.get(&node).copied())
    }
}

/// The detail of a problem that came before any order.
const UNSENT: &str = "unsent";

pub(super) fn unsent(mut problem: Problem) -> Problem {
    problem.details.insert(UNSENT.to_owned(), true.to_string());
    problem
}

/// Most errors leave this open: the answer may have been lost, or another device of the group may have accepted.
fn may_be_accepted(level: &Level, error: Option<&Problem>) -> bool {
    const REFUSALS: [ErrorCode; 3] =
        [ErrorCode::FenceDenied, ErrorCode::FenceCertificate, ErrorCode::FenceTarget];
    error.is_none_or(|problem| {
        !problem.details.contains_key(UNSENT) && (level.is_group() || !REFUSALS.contains(&problem.code))
    })
}

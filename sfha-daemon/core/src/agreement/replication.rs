//! What the members report about their copies of a replicated service, and which of them may be promoted.

use serde::{Deserialize, Serialize};
use sfha_proto::replication::{CopyState, DriverProblem};

use crate::agreement::ledger::Ledger;
use crate::driver::Position;
use crate::ids::{ActionId, NodeId};
use crate::state::ClusterState;

/// The holder wants all copies read again. No two questions are equal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    pub by: NodeId,
    pub epoch: u64,
    pub id: ActionId,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyReport {
    pub state: CopyState,
    /// `None`: it is unfit.
    pub position: Option<Position>,
    /// It was read after this question.
    pub answers: Option<Question>,
    pub problem: Option<DriverProblem>,
    pub percent: Option<u8>,
    /// [`Position::kept`] of the last position that it had.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<Vec<String>>,
    /// Only of the holder.
    pub asks: Option<Question>,
    /// Only of the primary: the lag of the copies that follow it, in milliseconds.
    pub lags: Vec<(NodeId, u64)>,
    /// Only of the holder: it is not promoted, because the copy of this node is ahead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behind: Option<NodeId>,
}

impl CopyReport {
    #[must_use]
    pub fn new(state: CopyState) -> Self {
        Self {
            state,
            position: None,
            answers: None,
            problem: None,
            percent: None,
            kept: None,
            asks: None,
            lags: Vec::new(),
            behind: None,
        }
    }

    #[must_use]
    pub fn number(&self) -> Option<u64> {
        self.position.as_ref().map(|position| position.number)
    }
}

impl Ledger {
    #[must_use]
    pub fn copy(&self, name: &str, node: NodeId) -> Option<&CopyReport> {
        self.copies.get(name)?.get(&node)
    }

    /// The node is in sync, and has the data of the service.
    #[must_use]
    pub fn may_lead(&self, state: &ClusterState, name: &str, node: NodeId) -> bool {
        let Some(own) = self.copy(name, node).and_then(|copy| copy.position.as_ref()) else { return false };
        let Some(record) = state.copies.get(name) else {
            if state.is_async(name, node) {
                return false;
            }
            // The service has never run, and has no `source`: all nodes that have data must have the same.
            let agrees = |copy: &CopyReport| {
                copy.state != CopyState::Starting && copy.position.iter().all(|it| it.data_id == own.data_id)
            };
            return state.data_nodes(name).all(|other| self.copy(name, other).is_some_and(agrees));
        };
        let is_in_sync = record.in_sync.contains(&node);
        is_in_sync && record.data_id.as_ref().is_none_or(|id| *id == own.data_id)
    }
}

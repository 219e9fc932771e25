//! What the members report about their copies of a replicated service, and which of them may be promoted.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sfha_proto::replication::{CopyState, DriverProblem};
use sfha_proto::volume::VolumeStatus;

use crate::agreement::ledger::Ledger;
use crate::driver::Position;
use crate::ids::{ActionId, NodeId};
use crate::state::ClusterState;

/// A copy that is behind for this long could not take over at once. It is a little less than the time between two reads.
pub const LATE_MS: u64 = 1800;

/// How soon a copy could accept writes, the worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fitness {
    NeedsRestart,
    ReplaysLate,
    Ready,
}

/// The holder wants all copies read again. No two questions are equal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    pub by: NodeId,
    pub epoch: u64,
    pub id: ActionId,
}

/// The last position of a primary that was put in standby or shut down, and may not have waited for its copies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CleanStop {
    pub generation: u64,
    pub number: u64,
}

/// By the name of the service.
pub type CleanStops = BTreeMap<String, CleanStop>;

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
    /// For how long it has had something that it has not replayed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replay_lag_ms: Option<u64>,
    /// It has followed a primary since it last started. A restart may have cost it any part of its data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_followed: bool,
    /// The [request](crate::state::in_sync::Request) that it has carried out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub done: Option<u64>,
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
            replay_lag_ms: None,
            has_followed: false,
            done: None,
        }
    }

    #[must_use]
    pub fn fitness(&self) -> Fitness {
        match &self.position {
            _ if self.state == CopyState::Primary => Fitness::Ready,
            Some(position) if position.needs_restart => Fitness::NeedsRestart,
            _ if self.replay_lag_ms >= Some(LATE_MS) => Fitness::ReplaysLate,
            _ => Fitness::Ready,
        }
    }

    #[must_use]
    pub fn volume(&self) -> Option<&VolumeStatus> {
        self.position.as_ref()?.volume.as_deref()
    }

    #[must_use]
    pub fn is_editable(&self) -> bool {
        self.volume().is_some_and(|it| it.editable)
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

    /// The copy has less than the record says that it once had on disk.
    #[must_use]
    pub fn is_below_floor(&self, state: &ClusterState, name: &str, node: NodeId) -> bool {
        let floor = state.copies.get(name).and_then(|record| record.floor);
        let number = self.copy(name, node).and_then(CopyReport::number);
        number.is_some() && number < floor
    }

    /// Beside an active primary, the copy has yet to replay what it has, or to restart.
    #[must_use]
    pub fn replays_late(&self, name: &str, node: NodeId) -> bool {
        self.is_active(name)
            && !self.is_held_by(name, node)
            && self.copy(name, node).is_some_and(|copy| copy.fitness() != Fitness::Ready)
    }

    /// The copy of a volume would take over, and lose more than a few seconds.
    #[must_use]
    pub fn is_behind(&self, state: &ClusterState, name: &str, node: NodeId) -> bool {
        let lags = match self.copy(name, node) {
            Some(_) if self.is_active(name) => !self.follows_closely(name, node),
            copy => copy.and_then(CopyReport::number).is_some() && self.may_lack_edits(name, node),
        };
        state.volume_of(name).is_some()
            && state.is_in_sync(name, node)
            && !self.is_held_by(name, node)
            && lags
    }

    /// Whether the service runs nowhere, and the copy on `node` is behind one that is editable, or that the holder waits
    /// for. The files of such a service can be edited or restored on its last primary.
    #[must_use]
    pub fn may_lack_edits(&self, name: &str, node: NodeId) -> bool {
        let own = self.copy(name, node).and_then(CopyReport::number);
        let awaited = self.holder(name).and_then(|holder| self.copy(name, holder)?.behind);
        let has_more = |(other, it): (&NodeId, &CopyReport)| {
            (it.is_editable() || (it.volume().is_some() && awaited == Some(*other))) && it.number() > own
        };
        !self.is_active(name) && self.copies.get(name).into_iter().flatten().any(has_more)
    }

    /// Whether `node` has a replica of a volume, and that replica has failed. The record of copies may still list it,
    /// because the record only drops a failed copy while the service runs.
    #[must_use]
    pub fn has_failed_volume(&self, state: &ClusterState, name: &str, node: NodeId) -> bool {
        state.volume_of(name).is_some()
            && state.copies.get(name).is_some_and(|it| it.primary != node)
            && self.copy(name, node).is_some_and(|it| it.state == CopyState::Failed)
    }

    /// The copy would get the last writes of a primary that stops now.
    #[must_use]
    pub fn follows_closely(&self, name: &str, node: NodeId) -> bool {
        let primary = self.holder(name).and_then(|holder| self.copy(name, holder));
        let lags = primary.iter().flat_map(|it| &it.lags).any(|(id, ms)| *id == node && *ms >= LATE_MS);
        !lags && self.copy(name, node).is_some_and(|copy| copy.state == CopyState::Following)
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
        if self.is_below_floor(state, name, node) {
            return false;
        }
        let is_in_sync = record.in_sync.contains(&node);
        is_in_sync && record.data_id.as_ref().is_none_or(|id| *id == own.data_id)
    }
}

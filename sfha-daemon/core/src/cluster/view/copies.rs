//! What operators see of the copies, and which of their requests are refused.

use std::collections::BTreeMap;

use sfha_proto::readiness::Obstacle;
use sfha_proto::replication::{CopyState, CopyStatus, CopyWarningCode, DriverProblem};
use sfha_proto::status::{WaitCause, WaitsFor};

use super::View;
use crate::cluster::log::majority::{can_record_copies, may_begin};
use crate::config::replicas::MIN_NODES;
use crate::driver::{Answer, Position, Step};
use crate::ids::NodeId;

impl View<'_> {
    pub(crate) fn in_sync(&self, name: &str) -> Option<Vec<String>> {
        let is_known = self.log.restored.doubted_nodes(self).is_none();
        let counts = |node: NodeId| {
            self.state.is_in_sync(name, node)
                && !self.ledger.is_below_floor(self.state, name, node)
                && !self.ledger.replays_late(name, node)
                && !self.ledger.is_behind(self.state, name, node)
                && !self.ledger.may_lack_edits(name, node)
                && !self.ledger.has_failed_volume(self.state, name, node)
        };
        let nodes = self.state.nodes.iter().filter(|(id, _)| is_known && counts(**id));
        self.state.is_replicated(name).then(|| nodes.map(|(_, node)| node.name.clone()).collect())
    }

    pub(super) fn copy_statuses(&self, name: &str) -> Vec<CopyStatus> {
        if !self.state.is_replicated(name) {
            return Vec::new();
        }
        let primary = self.ledger.holder(name).and_then(|node| self.ledger.copy(name, node));
        let record = self.state.copies.get(name);
        let status = |node: NodeId| {
            let copy = self.ledger.copy(name, node);
            let is_replaced = record.is_some_and(|record| record.may_replace(node));
            let is_async = self.state.is_async(name, node);
            CopyStatus {
                node: self.state.node_name(node),
                state: match copy.map(|copy| copy.state.clone()) {
                    Some(CopyState::Foreign) if is_replaced => CopyState::Outdated,
                    state => state.unwrap_or(CopyState::Unknown),
                },
                position: copy.and_then(|copy| copy.number()),
                lag_ms: primary.and_then(|primary| of_node(&primary.lags, node)),
                replay_lag_ms: copy
                    .filter(|it| matches!(it.state, CopyState::Following | CopyState::Waiting))
                    .map(|it| it.replay_lag_ms.unwrap_or(0)),
                replay_late: self.state.is_in_sync(name, node) && self.ledger.replays_late(name, node),
                pending: record.and_then(|record| Some(record.request(node)?.task.clone())),
                is_async,
                stale_since: record
                    .filter(|_| !is_async)
                    .and_then(|record| of_node(&record.stale_since, node)),
                behind: self.ledger.is_behind(self.state, name, node)
                    && !self.ledger.has_failed_volume(self.state, name, node),
                volume: copy.and_then(|copy| copy.volume().cloned()),
                percent: copy.and_then(|copy| copy.percent),
                problem: copy.and_then(|copy| copy.problem.clone()),
                kept: copy.and_then(|copy| copy.kept.clone()),
                warnings: copy
                    .and_then(|copy| Some(copy.position.as_ref()?.warnings.clone()))
                    .unwrap_or_default(),
            }
        };
        self.state.data_nodes(name).map(status).collect()
    }

    /// Too few copies follow for `min_copies`, or the loss of one cannot be recorded.
    pub(super) fn writes_wait(&self, name: &str) -> bool {
        let replicas =
            self.state.replicas_of(name).filter(|it| !it.is_asynchronous() && self.ledger.is_active(name));
        let Some(replicas) = replicas else { return false };
        let receives =
            |node: &NodeId| self.ledger.copy(name, *node).is_some_and(|it| it.state == CopyState::Following);
        let in_sync = self.state.data_nodes(name).filter(|node| self.state.is_in_sync(name, *node));
        let (receiving, silent): (Vec<NodeId>, Vec<NodeId>) =
            in_sync.filter(|node| !self.ledger.is_held_by(name, *node)).partition(receives);
        receiving.len() + 1 < replicas.min_copies || (!silent.is_empty() && self.lacks_disks_for_records())
    }

    /// No record can be written, and not just because the epoch is about to begin.
    fn lacks_disks_for_records(&self) -> bool {
        !can_record_copies(self)
            && (self.membership.is_established() || !may_begin(self) || self.log.failed_disk(self).is_some())
    }

    pub(super) fn releasing(&self) -> BTreeMap<String, Vec<String>> {
        let named = |node: &NodeId| self.state.node_name(*node);
        self.state
            .retired
            .iter()
            .map(|(name, it)| (name.clone(), it.nodes.iter().map(named).collect()))
            .collect()
    }

    /// Why the copy of that node could not replace the primary.
    pub(super) fn copy_obstacle(&self, name: &str, node: NodeId) -> Option<Obstacle> {
        let in_record = self.state.nodes.keys().filter(|node| self.state.is_in_sync(name, **node));
        let has_spare = self.state.replicas_of(name)?.min_copies < in_record.count();
        let settings = |node| Some(&self.ledger.copy(name, node)?.position.as_ref()?.settings);
        let holder = self.ledger.holder(name).filter(|holder| *holder != node);
        if self.state.stopped.contains(name) && self.state.is_in_sync(name, node) {
            None
        } else if self.state.is_async(name, node) && !self.state.is_in_sync(name, node) {
            Some(Obstacle::Async)
        } else if !self.ledger.may_lead(self.state, name, node)
            || self.log.restored.doubted_nodes(self).is_some()
        {
            Some(Obstacle::NotInSync)
        } else if holder.is_some() && (self.state.nodes.len() < MIN_NODES || !has_spare) {
            Some(Obstacle::TooFewNodes)
        } else if self.ledger.replays_late(name, node) {
            Some(Obstacle::ReplayLate)
        } else {
            let mut warnings = self.ledger.copy(name, node)?.position.iter().flat_map(|it| &it.warnings);
            let has_other_owners = warnings.any(|it| it.code == CopyWarningCode::OtherOwners);
            (settings(holder?)? != settings(node)? || has_other_owners).then_some(Obstacle::OtherSettings)
        }
    }

    /// The node that the holder waits for.
    pub(super) fn copy_ahead(&self, name: &str) -> Option<NodeId> {
        self.ledger.copy(name, self.ledger.holder(name)?)?.behind
    }

    /// No node that is here may be promoted, or its promotion cannot be recorded.
    pub(super) fn waits_for_copy(&self, name: &str) -> Option<WaitsFor> {
        let nodes = self
            .in_sync(name)
            .filter(|_| !self.state.stopped.contains(name) && !self.ledger.is_active(name))?;
        if let Some(restored) = self.log.restored.doubted_nodes(self) {
            return Some(WaitsFor { code: WaitCause::IntactDisks, name: Some(restored), longer: None });
        }
        if !self.grants.candidates(self).iter().any(|node| self.ledger.may_lead(self.state, name, *node)) {
            let is_below = |node: &NodeId| {
                self.state.is_in_sync(name, *node) && self.ledger.is_below_floor(self.state, name, *node)
            };
            let below: Vec<String> =
                self.state.data_nodes(name).filter(is_below).map(|node| self.state.node_name(node)).collect();
            if !below.is_empty() {
                return Some(WaitsFor {
                    code: WaitCause::BelowFloor,
                    name: Some(below.join(", ")),
                    longer: None,
                });
            }
            let name = (!nodes.is_empty()).then(|| nodes.join(", "));
            return Some(WaitsFor { code: WaitCause::CurrentCopy, name, longer: None });
        }
        if let Some(ahead) = self.copy_ahead(name) {
            let name = Some(self.state.node_name(ahead));
            return Some(WaitsFor { code: WaitCause::CopyAhead, name, longer: None });
        }
        let is_stuck = self.ledger.holder(name).is_some() && self.lacks_disks_for_records();
        is_stuck.then_some(WaitsFor { code: WaitCause::Record, name: None, longer: None })
    }

    pub(crate) fn assumed_answer(&self, name: &str, step: Step) -> Option<Answer> {
        let data_id = self.state.copies.get(name).and_then(|record| record.data_id.clone());
        let is_well = |state: &CopyState| {
            use CopyState::{Following, Primary, Starting, Stopped, Waiting};
            matches!(state, Primary | Starting | Stopped | Waiting | Following)
        };
        match step {
            Step::Stop => Some(Answer::Done),
            _ if !self.ledger.copy(name, self.me).is_none_or(|copy| is_well(&copy.state)) => None,
            // It takes nothing over. As a follower, it would keep the simulation waiting for it to get in sync.
            _ if self.copy_obstacle(name, self.me) == Some(Obstacle::Async) => {
                Some(Answer::Failed(DriverProblem::NotConnected))
            }
            Step::Position => Some(Answer::At(Position::new(data_id?, u64::MAX))),
            _ => Some(Answer::Done),
        }
    }
}

fn of_node<T: Copy>(values: &[(NodeId, T)], node: NodeId) -> Option<T> {
    values.iter().find(|(other, _)| *other == node).map(|(_, value)| *value)
}

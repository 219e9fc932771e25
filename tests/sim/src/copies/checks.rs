//! What must hold of the writes.

use std::collections::BTreeSet;

use sfha_core::{ClusterState, NodeId};

use super::{Commit, Database, NAME, WRITE_INTERVAL};
use crate::world::{MS, World};

/// Beyond `max_lag`: the time between two reads, and that in which a primary records a change or steps down.
const LAG_MARGIN: u64 = 4000 * MS;

impl World {
    /// After each turn. Only the record of `--accept-loss` has no identity.
    pub(crate) fn note_accepted_loss(&mut self, node: NodeId) {
        let record = self.record(node).filter(|record| record.data_id.is_none());
        let accepted = record.map(|record| (record.primary, record.generation));
        if let Some((chosen, generation)) =
            accepted.filter(|(_, generation)| *generation >= self.database.generation)
        {
            // A disk may still have the record of the first of two such commands.
            self.database.accepted.entry(chosen).or_insert(generation);
        }
    }

    pub(super) fn check_promotion(&mut self, node: NodeId, generation: u64) {
        let data = self.data(node).clone();
        let floor = self.record(node).and_then(|record| record.floor);
        let max_lag = self.machines[&node].disk.replicas_of(NAME).map_or(0, |it| it.max_lag_ms * MS);
        let database = &mut self.database;
        let common = data.log.iter().zip(&database.acknowledged).take_while(|(a, b)| a == b).count();
        let lost = database.acknowledged.split_off(common);
        let is_accepted = std::mem::take(&mut database.accepted).contains_key(&node);
        database.generation = generation;
        let is_allowed = match self.scenario.database {
            _ if is_accepted => {
                database.given_up.extend(&lost);
                true
            }
            // Nothing shows such a loss above the floor, unless another copy is there to compare.
            _ if data.has_forgotten && database.may_forget_unseen => true,
            Some(Commit::Volatile) => {
                data.has_forgotten || lost.len() as u64 * WRITE_INTERVAL <= max_lag + LAG_MARGIN
            }
            _ => lost.is_empty(),
        };
        if data.is_foreign || !is_allowed {
            self.violate(|| format!("node {node} is promoted without {} acknowledged writes", lost.len()));
        }
        if Some(data.log.len() as u64) < floor {
            self.violate(|| format!("node {node} is promoted below the floor"));
        }
        if data.has_asked_for_restart {
            self.violate(|| format!("node {node} is promoted before its restart"));
        }
    }

    /// A rebuild begins. It must not delete the last trace of an acknowledged write, even one that an operator gave up.
    pub(super) fn discard(&mut self, node: NodeId, keep: bool) {
        let data = self.data(node).clone();
        let Database { copies, acknowledged, given_up, kept, .. } = &mut self.database;
        if data.is_foreign || data.is_incomplete || self.scenario.database != Some(Commit::Synchronous) {
            return;
        }
        if keep {
            return kept.extend(data.log);
        }
        let others = copies.iter().filter(|(other, it)| **other != node && !it.is_incomplete);
        let elsewhere: BTreeSet<&u64> = others.flat_map(|(_, it)| &it.log).chain(&*kept).collect();
        let counts = |write: &u64| acknowledged.contains(write) || given_up.contains(write);
        if data.log.iter().any(|write| !elsewhere.contains(write) && counts(write)) {
            self.violate(|| format!("node {node} deletes an acknowledged write that no other disk has"));
        }
    }

    /// If all nodes lost power now, the newest disk of any majority of intact ones would decide.
    pub(super) fn check_records(&mut self) {
        let Some(newest) = self.machines.values().map(|it| &it.disk).max_by_key(|disk| disk.age()) else {
            return;
        };
        let members = self.machines.values().filter(|machine| newest.nodes.contains_key(&machine.id));
        let intact = members.filter(|machine| !self.database.restored.contains(&machine.id));
        let mut disks: Vec<&ClusterState> = intact.map(|machine| &machine.disk).collect();
        disks.sort_by_key(|disk| disk.age());
        let records = disks.iter().skip(newest.nodes.len() / 2).filter_map(|disk| disk.copies.get(NAME));
        let Database { copies, acknowledged, accepted, .. } = &self.database;
        let records =
            records.filter(|it| accepted.get(&it.primary).is_none_or(|since| it.generation < *since));
        let lacks = |node: &NodeId| {
            copies
                .get(node)
                .is_some_and(|it| !it.is_incomplete && !it.has_forgotten && !it.log.starts_with(acknowledged))
        };
        if let Some(node) = records.flat_map(|record| record.in_sync.iter().copied()).find(lacks) {
            self.violate(|| format!("node {node} is recorded as in sync, and lacks an acknowledged write"));
        }
    }

    /// At the end all copies are in sync, and no write waits.
    pub(crate) fn check_copies_at_the_end(&self, state: &ClusterState) -> Result<(), String> {
        let Database { copies, acknowledged, .. } = &self.database;
        let is_current = |node: &NodeId| {
            state.is_in_sync(NAME, *node)
                && !acknowledged.is_empty()
                && copies.get(node).is_some_and(|it| it.log == *acknowledged)
        };
        let behind = state.data_nodes(NAME).find(|node| state.is_replicated(NAME) && !is_current(node));
        behind
            .map_or(Ok(()), |node| Err(format!("at the end node {node} is not in sync: {:?}", state.copies)))
    }
}

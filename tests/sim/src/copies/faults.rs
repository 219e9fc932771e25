//! What happens to a copy, and what its administrator does.

use sfha_core::event::UnitState;
use sfha_core::state::in_sync::CopyCommand;
use sfha_core::{Command, NodeId};
use sfha_proto::replication::CopyTask;

use super::data::{Data, Server};
use super::{NAME, UNIT};
use crate::world::{Scheduled, World};

/// What happens to the copy of one node, for a while or until sfha repairs it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mishap {
    /// It receives nothing.
    Stall,
    /// It receives, and does not replay.
    PausedReplay,
    /// The same until it restarts.
    NeedsRestart,
    /// Its server neither works nor answers.
    Hang,
    /// Its server runs, and refuses all connections with an error that the driver does not know.
    Errors,
    /// If it starts meanwhile, it does not open.
    SlowStart,
    /// Its server crashes, and does not open after its start.
    Crash,
    /// Its server is stopped cleanly, and cannot start.
    Upgrade,
    /// Its server crashes, and its data is gone.
    Wipe,
    /// Its server crashes, and its disk is as it was that long ago.
    BackInTime,
}

impl World {
    pub(crate) fn draw_mishap(&mut self, node: NodeId, mishap: Mishap) {
        // No product survives the loss of the only copy.
        let is_spare = |(other, it): (&NodeId, &Data)| {
            *other != node
                && it.server.runs()
                && !it.has_forgotten
                && it.log.starts_with(&self.database.acknowledged)
        };
        let destroys = matches!(mishap, Mishap::Wipe | Mishap::BackInTime);
        if self.database.promotions > 0 && (!destroys || self.database.copies.iter().any(is_spare)) {
            self.database.may_forget_unseen |= mishap == Mishap::BackInTime;
            let time = self.rng.millis(100, 15_000);
            self.befall(node, mishap, time);
        }
    }

    pub(crate) fn befall(&mut self, node: NodeId, mishap: Mishap, time: u64) {
        self.log(|| format!("-- node {node}'s copy: {mishap:?}, {} ms", time / 1000));
        let (now, until) = (self.now, self.now + time);
        let data = self.data(node);
        match mishap {
            Mishap::Stall => data.lags_until = until,
            Mishap::PausedReplay => data.pauses_until = until,
            Mishap::NeedsRestart => data.needs_restart = true,
            Mishap::Hang => data.hangs_until = until,
            Mishap::Errors => data.errs_until = until,
            Mishap::SlowStart | Mishap::Crash => data.recovers_until = until,
            Mishap::Upgrade => data.starts_fail_until = until,
            Mishap::Wipe => data.is_incomplete = true,
            Mishap::BackInTime => data.go_back_to(data.log.partition_point(|write| write / 100 + time < now)),
        }
        match mishap {
            Mishap::Upgrade => self.primary_stopped(node, UNIT),
            Mishap::Crash | Mishap::Wipe | Mishap::BackInTime => self.crash_copy(node),
            _ => return,
        }
        if let Some(machine) = self.machines.get_mut(&node)
            && machine.units.remove(UNIT)
        {
            machine.died.insert(UNIT.to_owned(), now);
        }
        self.unit_changed(node, UNIT, UnitState::Failed);
    }

    pub(crate) fn restart_empty(&mut self, node: NodeId) {
        self.log(|| format!("-- node {node}'s copy restarts without its data"));
        let data = self.data(node);
        data.go_back_to(0);
        data.server = Server::Replica(None);
    }

    pub(crate) fn lag(&mut self, node: NodeId, until: u64) {
        self.data(node).lags_until = until;
    }

    /// A replica crashes, and its node gets another disk or its own one back. Before the first promotion, no data is foreign.
    pub(crate) fn swap_disk(&mut self, node: NodeId) {
        if self.database.promotions == 0 {
            return;
        }
        let data = self.data(node);
        if !matches!(data.server, Server::Primary(_)) && !data.is_incomplete && data.step.is_none() {
            (data.is_foreign, data.server) = (!data.is_foreign, Server::Down);
        }
    }

    pub(crate) fn ask_of_copy(&mut self, node: NodeId) {
        let task = if self.rng.chance(500) { CopyTask::Rebuild } else { CopyTask::Restart };
        self.command(
            None,
            Command::Copies { service: NAME.to_owned(), command: CopyCommand::Ask(node, task) },
        );
    }

    pub(crate) fn accept_loss(&mut self, node: NodeId) {
        self.command(
            None,
            Command::Copies { service: NAME.to_owned(), command: CopyCommand::AcceptLoss(node) },
        );
    }

    /// The first time, a backup is made. Later it replaces the state of a node, one node at a time.
    pub(crate) fn back_up_or_restore(&mut self, node: NodeId) {
        let Some(mut backup) = self.database.backup.clone() else {
            self.database.backup =
                self.machines.get(&node).map(|it| it.disk.clone()).filter(|it| !it.copies.is_empty());
            return;
        };
        if self.database.restored.is_empty() {
            self.power_cut(node);
            self.log(|| format!("-- node {node} is restored from a backup"));
            backup.distrust_copies();
            self.machines.entry(node).and_modify(|machine| machine.disk = backup);
            self.database.restored.insert(node);
            let wait = self.rng.millis(500, 5000);
            self.after(wait, Scheduled::Boot(node));
        }
    }

    /// After the faults, an operator only chooses a copy if none in the record is intact.
    pub(crate) fn rescue_database(&mut self) {
        let copies = &self.database.copies;
        let is_damaged =
            |node: &NodeId| copies.get(node).is_some_and(|it| it.is_incomplete || it.has_forgotten);
        let is_allowed =
            |node: NodeId| self.is_a_member(node) && self.machines[&node].disk.allows(NAME, node);
        let usable = copies.iter().filter(|(node, it)| !it.is_incomplete && is_allowed(**node));
        if self.record(1).is_some_and(|record| record.in_sync.iter().all(is_damaged))
            && let Some((node, _)) = usable.max_by_key(|(_, it)| it.log.len())
        {
            self.accept_loss(*node);
        }
    }
}

//! Writes of the state to disk, the commands that they acknowledge, and whose disk does not work.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use sfha_proto::status::DiskFault;

use crate::action::Action;
use crate::agreement::message::{GroupMessage, Unwritten};
use crate::cluster::Cluster;
use crate::ids::{ActionId, Member, NodeId};
use crate::time::Time;

/// Time before a failed write is repeated.
const WRITE_RETRY: Duration = Duration::from_secs(1);

/// The other members do not wait longer for a write.
const STALLED_AFTER: Duration = Duration::from_secs(1);

/// Most commands that are acknowledged once the disk works again, besides the begin of the epoch.
const MAX_OWED: usize = 64;

/// A command: the member that proposed it, and its number.
type CommandId = (Member, u64);

#[derive(Debug, Clone, Default)]
pub(crate) struct Disk {
    /// Writes in progress.
    writing: BTreeMap<ActionId, Write>,
    /// Commands whose result could not be written.
    owed: Vec<CommandId>,
    /// When that is tried again.
    retry: Option<Time>,
    /// What this node knows of its own disk, and what the other members have reported.
    faults: BTreeMap<NodeId, DiskFault>,
}

#[derive(Debug, Clone)]
struct Write {
    commands: Vec<CommandId>,
    /// `None` once it has been reported as stalled.
    stalls_at: Option<Time>,
}

impl Disk {
    /// Corosync is gone: no command is acknowledged any more. The writes continue.
    pub(crate) fn reset(&mut self) {
        self.writing.values_mut().for_each(|write| write.commands.clear());
        self.owed.clear();
    }

    pub(crate) fn fault(&self, node: NodeId) -> Option<DiskFault> {
        self.faults.get(&node).cloned()
    }

    /// The disk of this node has its present state.
    pub(crate) fn is_written(&self, me: NodeId) -> bool {
        self.writing.is_empty() && self.fault(me).is_none()
    }

    pub(crate) fn set_fault(&mut self, node: NodeId, fault: Option<DiskFault>) {
        match fault {
            Some(fault) => drop(self.faults.insert(node, fault)),
            None => drop(self.faults.remove(&node)),
        }
    }

    pub(crate) fn keep_faults_of(&mut self, is_kept: impl Fn(NodeId) -> bool) {
        self.faults.retain(|node, _| is_kept(*node));
    }

    /// Another member has reported the result of a write.
    pub(crate) fn reported(&mut self, node: NodeId, result: Result<(), Option<Unwritten>>) {
        match result {
            Ok(()) => self.set_fault(node, None),
            Err(None) => self.set_fault(node, Some(DiskFault::WriteFailed)),
            Err(Some(Unwritten::Stalled)) => self.set_fault(node, Some(DiskFault::Stalled)),
            Err(Some(Unwritten::Provisional)) => {}
        }
    }
}

impl Cluster {
    /// Writes the state, and everything that an earlier write could not.
    pub(crate) fn persist(&mut self, commands: Vec<CommandId>, now: Time) {
        self.disk.retry = None;
        let id = self.outbox.new_id();
        self.disk.writing.insert(id, Write { commands, stalls_at: Some(now + STALLED_AFTER) });
        self.outbox.push(Action::Persist { id, state: Arc::clone(self.state.shared()) });
    }

    pub(crate) fn check_writes(&mut self, now: Time) {
        if self.disk.retry.is_some_and(|at| at <= now) {
            self.persist(Vec::new(), now);
        }
        let mut stalled = Vec::new();
        for write in self.disk.writing.values_mut() {
            if write.stalls_at.take_if(|at| *at <= now).is_some() {
                self.disk.faults.insert(self.settings.me, DiskFault::Stalled);
                stalled.extend(&write.commands);
            }
        }
        for command in stalled {
            self.acknowledge(command, Err(Some(Unwritten::Stalled)));
        }
    }

    pub(crate) fn write_finished(&mut self, id: ActionId, written: bool, now: Time) {
        let Some(Write { commands, .. }) = self.disk.writing.remove(&id) else { return };
        self.disk.set_fault(self.settings.me, (!written).then_some(DiskFault::WriteFailed));
        if written {
            // Writes end in their order, so this state includes what earlier ones could not write.
            self.disk.retry = None;
            for command in std::mem::take(&mut self.disk.owed).into_iter().chain(commands) {
                self.acknowledge(command, Ok(()));
            }
            return;
        }
        for command in &commands {
            self.acknowledge(*command, Err(None));
        }
        self.disk.retry.get_or_insert(now + WRITE_RETRY);
        self.disk.owed.extend(commands);
        let old = self.disk.owed.len().saturating_sub(MAX_OWED);
        self.disk.owed.extract_if(..old, |command| !self.membership.rounds.is_begin(*command)).for_each(drop);
    }

    /// Reports to the group whether a command is on disk. An error without a reason is a write that failed.
    pub(crate) fn acknowledge(&mut self, (of, seq): CommandId, result: Result<(), Option<Unwritten>>) {
        self.membership.send(
            &mut self.outbox,
            GroupMessage::Ack { of, seq, written: result.is_ok(), reason: result.err().flatten() },
        );
    }

    pub(crate) fn write_deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> + '_ {
        let stalls = self.disk.writing.values().find_map(|write| write.stalls_at);
        stalls.map(|at| (at, "write-stalls")).into_iter().chain(self.disk.retry.map(|at| (at, "write-again")))
    }
}

//! Writes of the state to disk, the commands that they acknowledge, and whose disk does not work.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use sfha_proto::status::DiskFault;

use crate::action::Action;
use crate::agreement::message::{GroupMessage, Unwritten};
use crate::cluster::membership::GroupContext;
use crate::cluster::outbox::Outbox;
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

    fn set_fault(&mut self, node: NodeId, fault: Option<DiskFault>) {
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

    /// Writes the state, and everything that an earlier write could not.
    pub(crate) fn persist(
        &mut self,
        cx: &GroupContext<'_>,
        out: &mut Outbox,
        commands: Vec<CommandId>,
        now: Time,
    ) {
        self.retry = None;
        let id = out.new_id();
        self.writing.insert(id, Write { commands, stalls_at: Some(now + STALLED_AFTER) });
        out.push(Action::Persist { id, state: Arc::clone(cx.state.shared()) });
    }

    pub(super) fn check_writes(&mut self, cx: &GroupContext<'_>, out: &mut Outbox, now: Time) {
        if self.retry.is_some_and(|at| at <= now) {
            self.persist(cx, out, Vec::new(), now);
        }
        let mut stalled = Vec::new();
        for write in self.writing.values_mut() {
            if write.stalls_at.take_if(|at| *at <= now).is_some() {
                self.faults.insert(cx.me, DiskFault::Stalled);
                stalled.extend(&write.commands);
            }
        }
        for command in stalled {
            acknowledge(cx, out, command, Err(Some(Unwritten::Stalled)));
        }
    }

    pub(crate) fn write_finished(
        &mut self,
        cx: &GroupContext<'_>,
        out: &mut Outbox,
        id: ActionId,
        written: bool,
        now: Time,
    ) {
        let Some(Write { commands, .. }) = self.writing.remove(&id) else { return };
        self.set_fault(cx.me, (!written).then_some(DiskFault::WriteFailed));
        if written {
            // Writes end in their order, so this state includes what earlier ones could not write.
            self.retry = None;
            for command in std::mem::take(&mut self.owed).into_iter().chain(commands) {
                acknowledge(cx, out, command, Ok(()));
            }
            return;
        }
        for command in &commands {
            acknowledge(cx, out, *command, Err(None));
        }
        self.retry.get_or_insert(now + WRITE_RETRY);
        self.owed.extend(commands);
        let old = self.owed.len().saturating_sub(MAX_OWED);
        self.owed.extract_if(..old, |command| !cx.membership.rounds.is_begin(*command)).for_each(drop);
    }

    pub(crate) fn deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> {
        let stalls = self.writing.values().find_map(|write| write.stalls_at);
        stalls.map(|at| (at, "write-stalls")).into_iter().chain(self.retry.map(|at| (at, "write-again")))
    }
}

/// Reports to the group whether a command is on disk. An error without a reason is a write that failed.
pub(crate) fn acknowledge(
    cx: &GroupContext<'_>,
    out: &mut Outbox,
    (of, seq): CommandId,
    result: Result<(), Option<Unwritten>>,
) {
    cx.send(out, GroupMessage::Ack { of, seq, written: result.is_ok(), reason: result.err().flatten() });
}

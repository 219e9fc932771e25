//! Commands that operators or this daemon itself propose, from the request to its answer.
//!
//! A command is answered as done once it is on enough disks: those of most nodes. A minority could otherwise lose it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::history::Author;
use sfha_proto::{ErrorCode, Failure};

use super::authors::{Authors, note};
use super::majority::{disks_needed, may_begin, nodes_away, own_members};
use super::provisional::applies;
use crate::action::Answered;
use crate::agreement::message::{Asked, GroupMessage, Unwritten};
use crate::cluster::membership::GroupContext;
use crate::cluster::outbox::Outbox;
use crate::ids::{Member, NodeId};
use crate::state::command::Command;
use crate::state::fencing_command::FencingCommand;
use crate::state::in_sync::CopyCommand;
use crate::time::Time;

/// A request without an answer fails after this time.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// Commands of this node that are not answered yet, by their number.
#[derive(Debug, Clone, Default)]
pub(crate) struct Proposals {
    pub(crate) authors: Authors,
    last_seq: u64,
    open: BTreeMap<u64, Proposal>,
}

#[derive(Debug, Clone)]
struct Proposal {
    /// `None` if this daemon proposed it.
    request: Option<u64>,
    by: Option<Author>,
    command: Command,
    /// It was sent and not rejected.
    sent: bool,
    applied: Option<Applied>,
    deadline: Time,
}

#[derive(Debug, Clone)]
struct Applied {
    /// Version of the state after the command.
    version: u64,
    /// Members that have not reported whether they wrote it.
    waiting: BTreeSet<Member>,
    /// Nodes that have.
    heard: BTreeSet<NodeId>,
    /// Nodes that have it on disk.
    written: BTreeSet<NodeId>,
    /// How many of these are needed.
    needed: usize,
    /// Nodes that may still write it.
    stalled: BTreeSet<NodeId>,
    failed: Option<NodeId>,
}

/// Commands of the fencing coordinator that have ended without being applied. It has to learn of them.
pub(crate) type Unapplied = Vec<FencingCommand>;

impl Proposal {
    /// Answers the operator, or returns the command if the fencing coordinator has proposed it.
    fn fail(self, failure: Failure, out: &mut Outbox) -> Option<FencingCommand> {
        match (self.request, self.command) {
            (Some(request), _) => out.answer(request, Err(failure)),
            (None, Command::Fencing { command }) => return Some(*command),
            (None, _) => {}
        }
        None
    }
}

impl Proposals {
    /// Drops all commands; numbers are not used again.
    pub(crate) fn reset(&mut self) {
        self.open.clear();
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// This node has sent, or is about to send, such a command.
    pub(crate) fn has_own(&self, such: impl Fn(&Command) -> bool) -> bool {
        self.open.values().any(|proposal| such(&proposal.command))
    }

    /// The same, and it has not been applied yet.
    pub(crate) fn has_unapplied(&self, such: impl Fn(&Command) -> bool) -> bool {
        self.open.values().any(|proposal| proposal.applied.is_none() && such(&proposal.command))
    }

    /// Own commands that are on enough disks, whatever the other disks do.
    pub(crate) fn stored(&self) -> impl Iterator<Item = &Command> {
        let is_stored = |applied: &Applied| applied.written.len() >= applied.needed;
        let proposals = self.open.values();
        proposals.filter(move |own| own.applied.as_ref().is_some_and(is_stored)).map(|own| &own.command)
    }

    /// Drops such commands without an answer: only for those that the daemon proposes by itself.
    pub(crate) fn drop_own(&mut self, such: impl Fn(&Command) -> bool) {
        self.open.retain(|_, proposal| !such(&proposal.command));
    }

    /// The group did not apply a command because its members did not agree: it is sent again when they do.
    pub(crate) fn rejected(&mut self, seq: u64) {
        if let Some(proposal) = self.open.get_mut(&seq) {
            proposal.sent = false;
        }
    }

    /// The members agree again. What was sent before and not applied is lost: each member sends its `Hello` after it.
    pub(crate) fn send_again(&mut self) {
        // These were true of the last view only.
        self.drop_own(|command| matches!(command, Command::BeginEpoch { .. } | Command::RecordRun { .. }));
        self.open.retain(|_, own| own.request.is_some() || !matches!(own.command, Command::Copies { .. }));
        for proposal in self.open.values_mut().filter(|proposal| proposal.applied.is_none()) {
            proposal.sent = false;
        }
    }

    /// Members that left will not acknowledge anything.
    pub(crate) fn forget_acks(&mut self, members: &BTreeSet<Member>) {
        self.authors.keep_only(members);
        for applied in self.open.values_mut().filter_map(|proposal| proposal.applied.as_mut()) {
            applied.waiting.retain(|member| members.contains(member));
        }
    }

    pub(crate) fn acknowledged(&mut self, by: Member, seq: u64, result: Result<(), Option<Unwritten>>) {
        if let Some(Proposal { applied: Some(applied), .. }) = self.open.get_mut(&seq) {
            applied.waiting.remove(&by);
            applied.heard.insert(by.node);
            applied.stalled.remove(&by.node);
            match result {
                Ok(()) | Err(Some(Unwritten::Provisional)) => drop(applied.written.insert(by.node)),
                Err(Some(Unwritten::Stalled)) => drop(applied.stalled.insert(by.node)),
                Err(None) => applied.failed = Some(by.node),
            }
        }
    }

    pub(crate) fn propose(
        &mut self,
        cx: &GroupContext<'_>,
        out: &mut Outbox,
        request: Option<u64>,
        command: Command,
        now: Time,
    ) {
        self.last_seq += 1;
        // This daemon may propose commands of its own in the turn of an operator's request.
        let by = request.and(self.authors.current());
        let proposal =
            Proposal { request, by, command, sent: false, applied: None, deadline: now + REQUEST_TIMEOUT };
        self.open.insert(self.last_seq, proposal);
        self.send(cx, out);
    }

    /// Sends waiting commands once the group can apply them.
    pub(crate) fn send(&mut self, cx: &GroupContext<'_>, out: &mut Outbox) {
        let Some(me) = cx.membership.group.member().filter(|_| cx.membership.rounds.is_in_step()) else {
            return;
        };
        // A node that is too old may have joined since the operator asked.
        if let Some(failure) = cx.membership.old_member(cx) {
            for (_, own) in self.open.extract_if(.., |_, own| !own.sent && own.request.is_some()) {
                own.request.into_iter().for_each(|request| out.answer(request, Err(failure.clone())));
            }
        }
        let coordinates = cx.membership.is_coordinator();
        let unsent = self.open.iter().filter(|(_, own)| !own.sent && applies(cx, &own.command));
        let due: Vec<u64> = unsent.map(|(seq, _)| *seq).collect();
        for (seq, proposal) in &mut self.open {
            if due.contains(seq) {
                if let Some(by) = proposal.by.clone() {
                    out.multicast(note(by, Asked::Command { seq: *seq }));
                }
                proposal.sent = true;
                let (seq, command) = (*seq, proposal.command.clone());
                out.multicast(if coordinates {
                    GroupMessage::Apply { of: me, seq, command }
                } else {
                    GroupMessage::Command { seq, command }
                });
            }
        }
    }

    /// The state refused a command.
    pub(crate) fn refused(&mut self, out: &mut Outbox, seq: u64, failure: Failure) -> Unapplied {
        self.open.remove(&seq).and_then(|own| own.fail(failure, out)).into_iter().collect()
    }

    pub(crate) fn fail(&mut self, out: &mut Outbox, code: ErrorCode) -> Unapplied {
        let all = std::mem::take(&mut self.open).into_values();
        all.filter_map(|own| own.fail(code.into(), out)).collect()
    }

    pub(crate) fn drop_unapplied_fencings(&mut self, out: &mut Outbox, code: ErrorCode) -> Unapplied {
        let is_waiting = |proposal: &Proposal| {
            proposal.applied.is_none() && matches!(proposal.command, Command::Fencing { .. })
        };
        let dropped = self.open.extract_if(.., |_, proposal| is_waiting(proposal));
        dropped.filter_map(|(_, proposal)| proposal.fail(code.into(), out)).collect()
    }

    /// A command of this node was applied.
    pub(crate) fn applied(&mut self, cx: &GroupContext<'_>, seq: u64, now: Time) {
        let (all, needed) = (cx.state.nodes.len(), disks_needed(cx));
        let (version, waiting) = (cx.state.version, own_members(cx));
        if let Some(proposal) = self.open.get_mut(&seq) {
            // A node that does not know the next key could be locked out when it takes effect.
            let needed = if matches!(proposal.command, Command::PrepareKey { .. }) { all } else { needed };
            // Either of two nodes can continue alone, and must not find itself in an old record.
            let is_record =
                matches!(proposal.command, Command::Copies { command: CopyCommand::Record(_), .. });
            let needed = if is_record { needed.max(all / 2 + 1) } else { needed };
            let (heard, written, stalled) = Default::default();
            proposal.applied =
                Some(Applied { version, waiting, heard, written, needed, stalled, failed: None });
            proposal.deadline = now + REQUEST_TIMEOUT;
        }
    }

    /// Own commands that were applied here and that too few members have acknowledged. The last messages of a node that
    /// is cut off are delivered to that node alone.
    pub(crate) fn unheard(&self, cx: &GroupContext<'_>) -> impl Iterator<Item = &Command> {
        let needed = disks_needed(cx);
        let is_unheard = move |applied: &Applied| applied.heard.len() < needed;
        let proposals = self.open.values();
        proposals.filter(move |own| own.applied.as_ref().is_some_and(is_unheard)).map(|own| &own.command)
    }

    /// Answers commands that are done, have failed or are too late.
    pub(crate) fn answer(&mut self, cx: &GroupContext<'_>, out: &mut Outbox, now: Time) -> Unapplied {
        if self.is_empty() {
            return Unapplied::new();
        }
        let away = nodes_away(cx);
        // One of two nodes may have gone meanwhile. The other then needs no disk but its own.
        let alone = cx.membership.is_established() && disks_needed(cx) == 1;
        let mut ended = Vec::new();
        self.open.retain(|_, proposal| {
            let prepares = matches!(proposal.command, Command::PrepareKey { .. });
            let enough = |applied: &Applied| {
                applied.written.len() >= if alone && !prepares { 1 } else { applied.needed }
            };
            let result = match &proposal.applied {
                Some(applied) if applied.waiting.is_empty() && enough(applied) => {
                    Ok(Answered::Applied(applied.version))
                }
                Some(Applied { stalled, .. }) if let Some(node) = stalled.first() => {
                    if now < proposal.deadline {
                        return true;
                    }
                    Err(not_written(cx.state.node_name(*node)))
                }
                Some(Applied { waiting, failed: Some(node), .. }) if waiting.is_empty() => {
                    Err(not_written(cx.state.node_name(*node)))
                }
                Some(Applied { waiting, .. }) if waiting.is_empty() && prepares => {
                    Err(away.clone().unwrap_or_else(|| timed_out("command")))
                }
                _ if proposal.deadline <= now => Err(timed_out("command")),
                _ => return true,
            };
            ended.push((proposal.clone(), result));
            false
        });
        let mut late = Unapplied::new();
        for (proposal, result) in ended {
            match (proposal.request, proposal.command) {
                (Some(request), _) => out.answer(request, result),
                (None, Command::Fencing { command }) if proposal.applied.is_none() => late.push(*command),
                (None, _) => {}
            }
        }
        late
    }

    pub(crate) fn deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> {
        self.open.values().map(|proposal| (proposal.deadline, "request"))
    }

    /// Begins an epoch if most nodes are here.
    pub(crate) fn propose_epoch(&mut self, cx: &GroupContext<'_>, out: &mut Outbox, now: Time) {
        let is_begin = |command: &Command| matches!(command, Command::BeginEpoch { .. });
        if !self.has_own(is_begin) && may_begin(cx) {
            self.propose(cx, out, None, Command::BeginEpoch { after: cx.state.epoch }, now);
        }
    }

    /// The coordinator puts commands in order.
    pub(crate) fn command_received(
        &mut self,
        cx: &GroupContext<'_>,
        out: &mut Outbox,
        from: Member,
        seq: u64,
        command: Command,
    ) {
        if applies(cx, &command) && !matches!(command, Command::BeginEpoch { .. }) {
            if cx.membership.is_coordinator() {
                out.multicast(GroupMessage::Apply { of: from, seq, command });
            }
        } else if cx.membership.is_from_me(from) {
            self.rejected(seq);
        }
    }
}

pub(super) fn not_written(node: String) -> Failure {
    Failure::new(ErrorCode::FileWrite).with("node", node)
}

pub(crate) fn timed_out(what: &str) -> Failure {
    Failure::new(ErrorCode::TimedOut).with("what", what).with("seconds", REQUEST_TIMEOUT.as_secs())
}

//! Removing nodes from the cluster.
//!
//! ```text
//!   RemoveNode, ordered ─▶ the removed node: releases everything, leaves the group, stops its Corosync
//!                    └───▶ the others: on most disks ─▶ it is gone, or 2 s have passed ─▶ one reload
//!                                                                        RemovalTold, ordered ◀─┘
//! ```
//!
//! The reload makes every Corosync count without the node. It must wait until the remaining nodes have the removal on
//! disk. Otherwise one of them could have quorum alone, while the others restart, know nothing of the removal, and form
//! a second cluster. For the same reason, and so that Corosync is never two nodes behind, only one removal runs at a
//! time.

use std::collections::BTreeSet;
use std::time::Duration;

use sfha_proto::{ErrorCode, Failure};

use super::Log;
use crate::action::Action;
use crate::cluster::membership::{GroupContext, is_removed};
use crate::cluster::outbox::Outbox;
use crate::ids::{ActionId, Member, NodeId};
use crate::state::command::Command;
use crate::time::Time;

/// How long the others wait for a removed node to be gone before they reload Corosync, and the time between two
/// attempts to reload it.
const RELOAD_DELAY: Duration = Duration::from_secs(2);

/// A removal that Corosync has not been told of.
#[derive(Debug, Clone)]
pub(crate) struct Removal {
    /// The command, if it was applied in this epoch. Older ones are on disk with the begin of the epoch.
    command: Option<(Member, u64)>,
    /// Nodes that have it on disk.
    written: BTreeSet<NodeId>,
    since: Time,
    next_check: Time,
    /// The reload in progress, or done.
    reload: Option<ActionId>,
}

/// Whether a removed node may stop its Corosync before the others are told of its removal: the others that are online
/// must keep quorum among as many nodes as there were with it.
#[must_use]
pub fn may_stop_first(nodes_left: usize, others_online: usize) -> bool {
    match nodes_left + 1 {
        // `two_node`: one may continue alone.
        2 => others_online >= 1,
        before => others_online > before / 2,
    }
}

/// The node that a command removes.
pub(crate) fn removed_node(command: &Command) -> Option<NodeId> {
    if let Command::RemoveNode { node } = command { Some(*node) } else { None }
}

fn is_told(command: &Command) -> bool {
    matches!(command, Command::RemovalTold)
}

impl Log {
    /// All members have applied a command.
    pub(crate) fn follow_removal(
        &mut self,
        cx: &GroupContext<'_>,
        of: Member,
        seq: u64,
        command: &Command,
        now: Time,
    ) {
        let begins = matches!(command, Command::BeginEpoch { .. });
        if begins {
            // The command names no node, and the others may have begun another removal without this one.
            self.proposals.drop_own(is_told);
        }
        if cx.state.removing.is_empty() {
            self.removal = None;
            return;
        }
        if !begins && removed_node(command).is_none() {
            return;
        }
        let since = self.removal.take().map_or(now, |removal| removal.since);
        self.removal = Some(Removal {
            command: (!begins).then_some((of, seq)),
            written: BTreeSet::new(),
            since,
            next_check: now + RELOAD_DELAY,
            reload: None,
        });
    }

    /// A node has the result of a command, and of all before it, on disk.
    pub(crate) fn removal_written(&mut self, cx: &GroupContext<'_>, by: NodeId, command: (Member, u64)) {
        let begins = cx.membership.rounds.is_begin(command);
        if let Some(removal) = &mut self.removal
            && removal.command.map_or(begins, |removing| removing == command)
        {
            removal.written.insert(by);
        }
    }

    /// One member reloads Corosync on all nodes, once the removal is on most disks. `may_have_lease`: the members do not know
    /// yet when the lease of the removed node ends, and `RemovalTold` would make them forget it.
    pub(crate) fn reload_corosync(
        &mut self,
        cx: &GroupContext<'_>,
        may_have_lease: bool,
        out: &mut Outbox,
        now: Time,
    ) {
        let Some(removal) = &mut self.removal else { return };
        let again = removal.next_check <= now;
        if again {
            removal.next_check = now + RELOAD_DELAY;
        }
        let late = now.since(removal.since) >= RELOAD_DELAY;
        let waits = removal.reload.is_some() && !again;
        let written = removal.written.clone();
        if waits || !cx.membership.is_established() || is_removed(cx) {
            return;
        }
        let daemons = cx.membership.daemons();
        let mut here = cx.state.nodes.keys().filter(|id| daemons.contains(id));
        let is_first = here.clone().next() == Some(&cx.me);
        let all_here = here.all(|id| written.contains(id));
        let known = cx.state.nodes.keys().filter(|id| written.contains(id)).count();
        let gone =
            !cx.state.removing.iter().any(|id| daemons.contains(id) || cx.membership.group.is_online(*id));
        if !is_first || !all_here || known <= cx.state.nodes.len() / 2 || !(gone || late) || may_have_lease {
            return;
        }
        let id = out.new_id();
        out.push(Action::ReloadCorosync { id });
        if let Some(removal) = &mut self.removal {
            removal.reload = Some(id);
        }
    }

    /// Handles the end of a reload. Returns false if it was another action.
    pub(crate) fn corosync_reloaded(
        &mut self,
        cx: &GroupContext<'_>,
        out: &mut Outbox,
        id: ActionId,
        done: bool,
        now: Time,
    ) -> bool {
        if self.removal.as_ref().is_none_or(|removal| removal.reload != Some(id)) {
            return false;
        }
        if done && !self.proposals.has_own(is_told) {
            self.proposals.propose(cx, out, None, Command::RemovalTold, now);
        }
        true
    }

    pub(crate) fn removal_deadline(&self) -> Option<(Time, &'static str)> {
        self.removal.as_ref().map(|removal| (removal.next_check, "removed"))
    }
}

/// Why the others need that node. Depends only on what all members see alike, because all of them check it when
/// the command is applied.
pub(crate) fn cannot_go(cx: &GroupContext<'_>, node: NodeId) -> Option<Failure> {
    let name = cx.state.nodes.get(&node)?.name.clone();
    let left = cx.state.nodes.len() - 1;
    let daemons = cx.membership.daemons();
    let here = cx.state.nodes.keys().filter(|id| **id != node && daemons.contains(id)).count();
    let needed = left / 2 + 1;
    (left > 0 && here < needed).then(|| {
        Failure::new(ErrorCode::WouldLoseQuorum).with("name", name).with("votes", here).with("needed", needed)
    })
}

/// One of two nodes whose Corosync runs without a daemon does not learn that it was removed. Alone it would have
/// quorum (`two_node`).
pub(super) fn continues_alone(cx: &GroupContext<'_>, node: NodeId) -> Option<Failure> {
    let known = cx.state.nodes.get(&node)?;
    let alone = cx.state.nodes.len() == 2
        && cx.membership.group.is_online(node)
        && !cx.membership.daemons().contains(&node);
    alone.then(|| Failure::new(ErrorCode::DaemonMissing).with("name", known.name.clone()))
}

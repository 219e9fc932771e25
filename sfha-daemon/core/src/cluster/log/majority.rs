//! How many disks and nodes a command needs, and why it is refused if they are not there.

use std::collections::BTreeSet;

use sfha_proto::{ErrorCode, Failure};

use super::Log;
use super::proposals::not_written;
use super::provisional::applies;
use super::removal::{cannot_go, continues_alone, removed_node};
use crate::cluster::membership::GroupContext;
use crate::config::replicas::MIN_NODES;
use crate::ids::{Member, NodeId};
use crate::state::command::Command;

impl Log {
    /// A member whose disk keeps the epoch from being established.
    pub(crate) fn failed_disk(&self, cx: &GroupContext<'_>) -> Option<NodeId> {
        let (failed, working): (Vec<NodeId>, Vec<NodeId>) =
            cx.membership.daemons().iter().copied().partition(|node| self.disk.fault(*node).is_some());
        let needed = disks_needed(cx);
        failed.first().copied().filter(|_| cx.membership.rounds.lacks_disks(needed) && working.len() < needed)
    }

    /// Why a command is refused before it is sent: too few nodes would know of it, or it would cost quorum.
    pub(crate) fn cannot_be_kept(&self, cx: &GroupContext<'_>, command: &Command) -> Option<Failure> {
        let (here, nodes) = (cx.membership.daemons().len(), cx.state.nodes.len());
        let failure = |needed: usize| {
            Some(Failure::new(ErrorCode::NoQuorum).with("votes", here).with("needed", needed))
        };
        if let Some(node) = self.failed_disk(cx).filter(|_| !applies(cx, command)) {
            return Some(not_written(cx.state.node_name(node)));
        }
        if cx.membership.is_operational() && !cx.membership.rounds.is_established() && !may_begin(cx) {
            return failure(nodes / 2 + 1);
        }
        // A node that does not know the new quorum device could get quorum with the old one.
        let needs_all = match command {
            Command::PrepareKey { .. } => true,
            Command::Configure { configured, .. } => cx.state.replaces_device(configured),
            _ => false,
        };
        if needs_all && let Some(failure) = nodes_away(cx) {
            return Some(failure);
        }
        if let Some(node) = removed_node(command).filter(|_| cx.membership.is_operational()) {
            return cannot_go(cx, node).or_else(|| continues_alone(cx, node));
        }
        if let Command::AddNode { invite, .. } = command {
            let known = cx.state.invites.get(invite).is_some_and(|invite| invite.redeemed.is_some());
            // The new node counts before it has started.
            if cx.membership.is_operational() && !known && nodes >= 2 && here <= nodes.div_ceil(2) {
                return failure(nodes.div_ceil(2) + 1);
            }
        }
        None
    }
}

/// How many disks must have a command: those of most nodes. One of two nodes may continue alone (`two_node`), so
/// there it is those of the nodes present.
pub(crate) fn disks_needed(cx: &GroupContext<'_>) -> usize {
    match cx.state.nodes.len() {
        0..=2 if corosync_is_current(cx) => own_members(cx).len(),
        nodes => nodes / 2 + 1,
    }
}

/// Corosync counts the same nodes as the state. Before it is told of a removed one, one of two nodes may not
/// continue alone: the other may have quorum with the removed one.
fn corosync_is_current(cx: &GroupContext<'_>) -> bool {
    cx.state.removing.is_empty()
}

/// The members without those whose node was just removed.
pub(super) fn own_members(cx: &GroupContext<'_>) -> BTreeSet<Member> {
    let members = cx.membership.rounds.members().iter();
    members.filter(|member| cx.state.nodes.contains_key(&member.node)).copied().collect()
}

/// Enough nodes that know the newest state are here to begin an epoch: most of all nodes. Of two nodes one is
/// enough if the other cannot know more: they were together before, or the other one is not running.
pub(crate) fn may_begin(cx: &GroupContext<'_>) -> bool {
    let daemons = cx.membership.daemons();
    let here = cx.state.nodes.keys().filter(|id| daemons.contains(id)).count();
    let mut away = cx.state.nodes.keys().filter(|id| !daemons.contains(id));
    match cx.state.nodes.len() {
        2 if corosync_is_current(cx) => {
            here == 2
                || cx.membership.rounds.was_established()
                || !away.any(|id| cx.membership.group.is_online(*id))
        }
        nodes => here > nodes / 2,
    }
}

/// Either of two nodes can have quorum alone, so a record needs the disks of both.
pub(crate) fn can_record_copies(cx: &GroupContext<'_>) -> bool {
    let nodes = cx.state.nodes.len();
    cx.membership.is_established() && (nodes >= MIN_NODES || cx.membership.daemons().len() >= nodes)
}

pub(super) fn nodes_away(cx: &GroupContext<'_>) -> Option<Failure> {
    let daemons = cx.membership.daemons();
    let away: Vec<&str> = (cx.state.nodes.iter())
        .filter(|(id, _)| !daemons.contains(id))
        .map(|(_, node)| node.name.as_str())
        .collect();
    (!away.is_empty()).then(|| Failure::new(ErrorCode::NodesAway).with("nodes", away.join(", ")))
}

/// Why this node accepts no request now.
pub(crate) fn refusal(cx: &GroupContext<'_>) -> Option<Failure> {
    if cx.membership.leaving.has_begun() {
        return Some(ErrorCode::NoDaemon.into());
    }
    if cx.membership.is_quorate() {
        return cx.membership.old_member(cx);
    }
    let failure = Failure::new(ErrorCode::NoQuorum);
    Some(match cx.membership.votes() {
        Some(votes) => failure.with("votes", votes.present).with("needed", votes.needed),
        None => failure,
    })
}

/// A node that keeps other timeouts would notice a split at another time than the rest.
pub(crate) fn cannot_change_profile(cx: &GroupContext<'_>, command: &Command) -> Option<Failure> {
    let Command::SetProfile { .. } = command else { return None };
    nodes_away(cx).map(|away| Failure { code: ErrorCode::NeedsAllNodes, ..away })
}

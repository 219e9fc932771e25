//! How many disks and nodes a command needs, and why it is refused if they are not there.

use std::collections::BTreeSet;

use sfha_proto::{ErrorCode, Failure};

use super::proposals::not_written;
use super::removal::removed_node;
use crate::cluster::Cluster;
use crate::config::replicas::MIN_NODES;
use crate::ids::{Member, NodeId};
use crate::state::command::Command;

impl Cluster {
    /// How many disks must have a command: those of most nodes. One of two nodes may continue alone (`two_node`), so
    /// there it is those of the nodes present.
    pub(crate) fn disks_needed(&self) -> usize {
        match self.state.nodes.len() {
            0..=2 if self.corosync_is_current() => self.own_members().len(),
            nodes => nodes / 2 + 1,
        }
    }

    /// Corosync counts the same nodes as the state. Before it is told of a removed one, one of two nodes may not
    /// continue alone: the other may have quorum with the removed one.
    pub(crate) fn corosync_is_current(&self) -> bool {
        self.state.removing.is_empty()
    }

    /// The members without those whose node was just removed.
    pub(crate) fn own_members(&self) -> BTreeSet<Member> {
        let members = self.membership.rounds.members().iter();
        members.filter(|member| self.state.nodes.contains_key(&member.node)).copied().collect()
    }

    /// Enough nodes that know the newest state are here to begin an epoch: most of all nodes. Of two nodes one is
    /// enough if the other cannot know more: they were together before, or the other one is not running.
    pub(crate) fn may_begin(&self) -> bool {
        let daemons = self.daemons();
        let here = self.state.nodes.keys().filter(|id| daemons.contains(id)).count();
        let mut away = self.state.nodes.keys().filter(|id| !daemons.contains(id));
        match self.state.nodes.len() {
            2 if self.corosync_is_current() => {
                here == 2
                    || self.membership.rounds.was_established()
                    || !away.any(|id| self.membership.group.is_online(*id))
            }
            nodes => here > nodes / 2,
        }
    }

    /// Either of two nodes can have quorum alone, so a record needs the disks of both.
    pub(crate) fn can_record_copies(&self) -> bool {
        let nodes = self.state.nodes.len();
        self.is_established() && (nodes >= MIN_NODES || self.daemons().len() >= nodes)
    }

    /// A member whose disk keeps the epoch from being established.
    pub(crate) fn failed_disk(&self) -> Option<NodeId> {
        let (failed, working): (Vec<NodeId>, Vec<NodeId>) =
            self.daemons().into_iter().partition(|node| self.disk.fault(*node).is_some());
        let needed = self.disks_needed();
        failed
            .first()
            .copied()
            .filter(|_| self.membership.rounds.lacks_disks(needed) && working.len() < needed)
    }

    pub(crate) fn nodes_away(&self) -> Option<Failure> {
        let daemons = self.daemons();
        let away: Vec<&str> = (self.state.nodes.iter())
            .filter(|(id, _)| !daemons.contains(id))
            .map(|(_, node)| node.name.as_str())
            .collect();
        (!away.is_empty()).then(|| Failure::new(ErrorCode::NodesAway).with("nodes", away.join(", ")))
    }

    /// Why this node accepts no request now.
    pub(crate) fn refusal(&self) -> Option<Failure> {
        if self.membership.leaving.has_begun() {
            return Some(ErrorCode::NoDaemon.into());
        }
        if self.is_quorate() {
            return None;
        }
        let failure = Failure::new(ErrorCode::NoQuorum);
        Some(match self.membership.votes() {
            Some(votes) => failure.with("votes", votes.present).with("needed", votes.needed),
            None => failure,
        })
    }

    /// Why a command is refused before it is sent: too few nodes would know of it, or it would cost quorum.
    pub(crate) fn cannot_be_kept(&self, command: &Command) -> Option<Failure> {
        let (here, nodes) = (self.daemons().len(), self.state.nodes.len());
        let failure = |needed: usize| {
            Some(Failure::new(ErrorCode::NoQuorum).with("votes", here).with("needed", needed))
        };
        if let Some(node) = self.failed_disk().filter(|_| !self.applies(command)) {
            return Some(not_written(self.state.node_name(node)));
        }
        if self.is_operational() && !self.membership.rounds.is_established() && !self.may_begin() {
            return failure(nodes / 2 + 1);
        }
        // A node that does not know the new quorum device could get quorum with the old one.
        let needs_all = match command {
            Command::PrepareKey { .. } => true,
            Command::Configure { configured, .. } => self.state.replaces_device(configured),
            _ => false,
        };
        if needs_all && let Some(failure) = self.nodes_away() {
            return Some(failure);
        }
        if let Some(node) = removed_node(command).filter(|_| self.is_operational()) {
            return self.cannot_go(node).or_else(|| self.continues_alone(node));
        }
        if let Command::AddNode { invite, .. } = command {
            let known = self.state.invites.get(invite).is_some_and(|invite| invite.redeemed.is_some());
            // The new node counts before it has started.
            if self.is_operational() && !known && nodes >= 2 && here <= nodes.div_ceil(2) {
                return failure(nodes.div_ceil(2) + 1);
            }
        }
        None
    }

    /// A node that keeps other timeouts would notice a split at another time than the rest.
    pub(crate) fn cannot_change_profile(&self, command: &Command) -> Option<Failure> {
        let Command::SetProfile { .. } = command else { return None };
        self.nodes_away().map(|away| Failure { code: ErrorCode::NeedsAllNodes, ..away })
    }
}

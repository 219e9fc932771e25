//! Nodes that were restored from a backup. Such a disk has forgotten which records of replicated services it acknowledged.
//!
//! It counts again once it has met a majority of intact disks, or all nodes. Until then its group establishes no epoch, as
//! if the disk were read-only: resources are given out and nodes are fenced, but no copy is promoted. A missing node with a
//! newer state therefore still wins when it returns. An operator who accepts the loss ends the wait.

use std::collections::{BTreeMap, BTreeSet};

use sfha_proto::{ErrorCode, Failure};

use super::Log;
use crate::action::Action;
use crate::agreement::message::Hello;
use crate::cluster::membership::GroupContext;
use crate::cluster::outbox::Outbox;
use crate::ids::{Member, NodeId};
use crate::state::ClusterState;
use crate::state::command::Command;
use crate::state::in_sync::CopyCommand;

#[derive(Debug, Clone, Default)]
pub(crate) struct Restored {
    /// This node is one of them.
    pub(crate) is_own: bool,
    /// Those among the members of the last round.
    members: BTreeSet<NodeId>,
    /// In that round, an operator has accepted the loss.
    is_loss_accepted: bool,
    /// Those whose disks do not count in this view.
    doubted: BTreeSet<NodeId>,
}

impl Restored {
    /// Returns whether the round has to end with a snapshot.
    pub(crate) fn merge(&mut self, hellos: &BTreeMap<Member, Hello>) -> bool {
        let restored = hellos.iter().filter(|(_, hello)| hello.restored);
        self.members = restored.map(|(member, _)| member.node).collect();
        self.is_loss_accepted = !self.members.is_empty() && hellos.values().any(|hello| hello.accepts_loss);
        self.is_loss_accepted
    }

    pub(crate) fn counts(&self, node: NodeId) -> bool {
        !self.doubted.contains(&node)
    }

    /// Whether a missing node may have a record that no member has.
    fn may_lack_records(&self, cx: &GroupContext<'_>) -> bool {
        let (daemons, nodes) = (cx.membership.daemons(), cx.state.nodes.len());
        let here = || cx.state.nodes.keys().filter(|node| daemons.contains(node));
        let intact = here().filter(|node| !self.members.contains(node)).count();
        !cx.state.copies.is_empty() && intact <= nodes / 2 && here().count() < nodes
    }

    /// The operator has chosen a copy of one service. Any other must not be promoted by its old record.
    pub(crate) fn distrust_if_accepted(&self, cx: &GroupContext<'_>, snapshot: &mut ClusterState) {
        if self.is_loss_accepted && self.may_lack_records(cx) {
            snapshot.distrust_copies();
        }
    }

    /// The members have agreed on the state.
    pub(crate) fn judge(&mut self, cx: &GroupContext<'_>) {
        let is_doubted = !self.is_loss_accepted && self.may_lack_records(cx);
        self.doubted = self.members.iter().copied().filter(|_| is_doubted).collect();
    }

    /// The names of the restored nodes, while the group waits for more intact disks.
    pub(crate) fn doubted_nodes(&self, cx: &GroupContext<'_>) -> Option<String> {
        let names: Vec<String> = self.doubted.iter().map(|node| cx.state.node_name(*node)).collect();
        (!names.is_empty()).then(|| names.join(", "))
    }

    pub(crate) fn cannot_trust_disks(&self, cx: &GroupContext<'_>, command: &Command) -> Option<Failure> {
        let is_refused = !is_accept_loss(command) && !matches!(command, Command::Fencing { .. });
        let nodes = self.doubted_nodes(cx).filter(|_| is_refused)?;
        Some(Failure::new(ErrorCode::DiskRestored).with("nodes", nodes))
    }
}

pub(crate) fn is_accept_loss(command: &Command) -> bool {
    matches!(command, Command::Copies { command: CopyCommand::AcceptLoss(_), .. })
}

impl Log {
    /// An operator accepts the loss, which the members only learn in a round.
    pub(crate) fn needs_round(&self, cx: &GroupContext<'_>) -> bool {
        !self.restored.doubted.is_empty()
            && cx.membership.rounds.is_in_step()
            && self.proposals.has_unapplied(is_accept_loss)
    }

    pub(super) fn end_restore(&mut self, cx: &GroupContext<'_>, out: &mut Outbox) {
        if self.restored.is_own && cx.membership.is_established() && self.disk.is_written(cx.me) {
            self.restored.is_own = false;
            out.push(Action::EndRestore);
        }
    }
}

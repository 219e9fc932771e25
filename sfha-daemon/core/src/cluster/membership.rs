//! Whether this node is in a group that has quorum and agrees, and so what it may do: its [`Standing`](standing::Standing).

pub(super) mod excluded;
pub(super) mod group;
pub(super) mod heartbeat;
pub(super) mod leaving;
pub(super) mod ring_check;
pub(super) mod rounds;
pub(super) mod standing;
pub(super) mod stepping_out;

use std::collections::BTreeSet;

use sfha_proto::{ErrorCode, Failure};

use crate::agreement::message::GroupMessage;
use crate::cluster::Cluster;
use crate::ids::{Member, NodeId, Ring};
use crate::time::Time;

use group::GroupView;
use heartbeat::Heartbeat;
use leaving::Leaving;

impl Cluster {
    /// This node does the work that one member does for all: it is the member with the lowest id.
    #[must_use]
    pub fn is_coordinator(&self) -> bool {
        self.group.member().is_some() && self.rounds.first() == self.group.member()
    }

    pub(crate) fn is_from_me(&self, member: Member) -> bool {
        self.group.member() == Some(member)
    }

    /// Nodes whose daemon is in the group.
    #[must_use]
    pub fn daemons(&self) -> BTreeSet<NodeId> {
        self.rounds.members().iter().map(|member| member.node).collect()
    }

    pub(crate) fn missing_nodes(&self) -> BTreeSet<NodeId> {
        let here = self.daemons();
        self.state.nodes.keys().copied().filter(|node| !here.contains(node)).collect()
    }

    /// This node's ring, and the nodes in it.
    pub(crate) fn online_ring(&self) -> Option<(Ring, &BTreeSet<NodeId>)> {
        let quorum = self.group.quorum().filter(|_| self.group.member().is_some())?;
        Some((quorum.ring, &quorum.members))
    }

    /// Nodes in the ring. The group reports a node that went down before the quorum service does. Without that report
    /// the node would seem to be online without its daemon for some milliseconds.
    pub(crate) fn online(&self) -> BTreeSet<NodeId> {
        let Some((_, members)) = self.online_ring() else { return BTreeSet::new() };
        let (down, daemons) = (self.group.down(), self.daemons());
        members.iter().copied().filter(|node| !down.contains(node) || daemons.contains(node)).collect()
    }

    /// Why a request is refused that needs this format: a node reads only older ones. It would lose settings, and the
    /// members' states would differ. A node that is away counts with what it announced last.
    pub(crate) fn outdated_node(&self, format: u32) -> Option<Failure> {
        self.state.nodes.iter().find_map(|(id, node)| {
            let old = self.rounds.version(*id).filter(|versions| versions.format < format)?;
            let failure = Failure::new(ErrorCode::NodeOutdated).with("name", node.name.clone());
            Some(failure.with("program", old.program.clone()))
        })
    }

    /// This node was removed from the cluster.
    #[must_use]
    pub fn is_removed(&self) -> bool {
        !self.state.nodes.contains_key(&self.settings.me)
    }

    /// Sends a message if this node is in the group. A node that joins later reports everything in its `Hello`.
    pub(crate) fn send(&mut self, message: GroupMessage) {
        if self.group.member().is_some() {
            self.outbox.multicast(message);
        }
    }

    /// Corosync is gone.
    pub(crate) fn forget_group(&mut self) {
        self.group = GroupView::default();
        self.excluded = Default::default();
        self.heartbeat.reset();
        self.rounds.reset();
    }

    /// For `sfha simulate`: sees the ring as that member does.
    pub(crate) fn assume_member(&mut self, member: Member, is_leaving: bool, now: Time) {
        self.group = self.group.seen_by(member);
        (self.excluded, self.stepping_out) = Default::default();
        self.heartbeat = Heartbeat::proven_at(now);
        self.leaving = Leaving::announced_at(is_leaving.then_some(now));
        self.rounds.send_again();
    }
}

//! Whether this node is in a group that has quorum and agrees, and so what it may do: its [`Standing`](standing::Standing).

pub(super) mod excluded;
pub(super) mod group;
pub(super) mod heartbeat;
pub(super) mod lease;
pub(super) mod leaving;
pub(super) mod ring_check;
pub(super) mod rounds;
pub(super) mod standing;
pub(super) mod stepping_out;

use std::collections::BTreeSet;
use std::ops::Deref;

use sfha_proto::{ErrorCode, Failure};

use crate::agreement::message::GroupMessage;
use crate::cluster::local_state::NodeContext;
use crate::cluster::outbox::Outbox;
use crate::ids::{Member, NodeId, Ring};
use crate::time::Time;

use excluded::Excluded;
use group::GroupView;
use heartbeat::Heartbeat;
use leaving::Leaving;
use rounds::Rounds;
use stepping_out::SteppingOut;

#[derive(Debug, Clone, Default)]
pub(crate) struct Membership {
    pub(crate) group: GroupView,
    pub(crate) excluded: Excluded,
    pub(crate) heartbeat: Heartbeat,
    pub(crate) stepping_out: SteppingOut,
    pub(crate) rounds: Rounds,
    pub(crate) leaving: Leaving,
    pub(crate) lease: lease::Lease,
    /// This node has agreed with the daemons of most nodes, and its quorum has not been in doubt since.
    has_met_most_daemons: bool,
}

/// What the log and the grants read of the floors below them.
#[derive(Clone, Copy)]
pub(crate) struct GroupContext<'a> {
    pub(crate) node: NodeContext<'a>,
    pub(crate) membership: &'a Membership,
}

impl<'a> Deref for GroupContext<'a> {
    type Target = NodeContext<'a>;

    fn deref(&self) -> &Self::Target {
        &self.node
    }
}

impl GroupContext<'_> {
    pub(super) fn send(&self, out: &mut Outbox, message: GroupMessage) {
        self.membership.send(out, message);
    }
}

impl Membership {
    /// This node does the work that one member does for all: it is the member with the lowest id.
    pub(super) fn is_coordinator(&self) -> bool {
        self.group.member().is_some() && self.rounds.first() == self.group.member()
    }

    pub(super) fn is_from_me(&self, member: Member) -> bool {
        self.group.member() == Some(member)
    }

    /// Nodes whose daemon is in the group.
    pub(super) fn daemons(&self) -> &BTreeSet<NodeId> {
        self.rounds.daemons()
    }

    pub(super) fn missing_nodes(&self, cx: &NodeContext<'_>) -> BTreeSet<NodeId> {
        let here = self.daemons();
        cx.state.nodes.keys().copied().filter(|node| !here.contains(node)).collect()
    }

    /// This node's ring, and the nodes in it.
    pub(super) fn online_ring(&self) -> Option<(Ring, &BTreeSet<NodeId>)> {
        let quorum = self.group.quorum().filter(|_| self.group.member().is_some())?;
        Some((quorum.ring, &quorum.members))
    }

    /// Nodes in the ring. The group reports a node that went down before the quorum service does. Without that report
    /// the node would seem to be online without its daemon for some milliseconds.
    pub(super) fn online(&self) -> BTreeSet<NodeId> {
        let Some((_, members)) = self.online_ring() else { return BTreeSet::new() };
        let (down, daemons) = (self.group.down(), self.daemons());
        members.iter().copied().filter(|node| !down.contains(node) || daemons.contains(node)).collect()
    }

    /// Why every request is refused: a member is too old. It would lose settings, and the members' states would differ.
    pub(super) fn old_member(&self, cx: &NodeContext<'_>) -> Option<Failure> {
        let (node, versions) = self.rounds.old_member()?;
        let failure = Failure::new(ErrorCode::NodeOutdated).with("name", cx.state.node_name(node));
        Some(failure.with("program", versions.program.clone()))
    }

    /// Sends a message if this node is in the group. A node that joins later reports everything in its `Hello`.
    pub(super) fn send(&self, out: &mut Outbox, message: GroupMessage) {
        if self.group.member().is_some() {
            out.multicast(message);
        }
    }

    pub(super) fn connected(&mut self, member: Member) {
        self.group.connected(member);
        self.heartbeat.come_back();
        self.lease.connected();
    }

    /// Corosync is gone.
    pub(super) fn disconnected(&mut self) {
        self.group = GroupView::default();
        self.excluded = Default::default();
        self.heartbeat.reset();
        self.rounds.reset();
    }

    /// For `sfha simulate`: sees the ring as that member does. It plays no delay, so quorum alone gives the same result.
    pub(super) fn assume_member(&mut self, member: Member, is_leaving: bool, now: Time) {
        self.group = self.group.seen_by(member);
        (self.excluded, self.stepping_out, self.lease) = Default::default();
        self.heartbeat = Heartbeat::proven_at(now);
        self.leaving = Leaving::announced_at(is_leaving.then_some(now));
        self.rounds.send_again();
    }
}

/// This node was removed from the cluster.
pub(super) fn is_removed(cx: &NodeContext<'_>) -> bool {
    !cx.state.nodes.contains_key(&cx.me)
}

//! What Corosync reports: quorum, rings, and who is in the group.
//!
//! The quorum service and the group report the same change separately, and either may come first. Until both have
//! reported the same ring, this node takes nothing new ([`GroupView::ring_agrees`]).

use std::collections::{BTreeMap, BTreeSet};

use super::Membership;
use super::ring_check::RingCheck;
use crate::cluster::local_state::NodeContext;
use crate::event::LeaveReason;
use crate::ids::{Member, NodeId, Ring};

/// What the quorum service reported last.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct QuorumView {
    pub(crate) quorate: bool,
    pub(crate) ring: Ring,
    pub(crate) members: BTreeSet<NodeId>,
}

/// Votequorum's counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Votes {
    pub(crate) present: u32,
    pub(crate) expected: u32,
    pub(crate) needed: u32,
}

/// The state of Corosync as this node knows it. All of it is void once Corosync cannot be reached.
#[derive(Debug, Clone, Default)]
pub(crate) struct GroupView {
    /// This process in the group.
    member: Option<Member>,
    quorum: Option<QuorumView>,
    votes: Option<Votes>,
    /// Whether the quorum device votes for this side.
    device: Option<bool>,
    /// This node had quorum, then a node was lost, and the quorum device has not decided yet. True if a vote for this
    /// side, should that be its first decision, proves that no other side had quorum in between.
    awaits_device: Option<bool>,
    /// Nodes whose daemon stopped in order after it had released everything, and that are still in the ring of the
    /// quorum service. When they go, this side need not wait for the device.
    departed: BTreeSet<NodeId>,
    /// Ring of the last change of the group. Corosync does not report the ring in which the group is joined.
    ring: Option<Ring>,
    /// Its nodes; empty if Corosync did not report them.
    ring_members: BTreeSet<NodeId>,
    /// The group lost a node and the next ring has not been reported yet.
    ring_pending: bool,
    /// Members that went down since the last ring was reported.
    gone: BTreeSet<Member>,
    /// Members that went down with the last ring, until the quorum service reports the new one.
    left_behind: BTreeSet<Member>,
    /// All processes in the group.
    processes: BTreeSet<Member>,
    /// Another side may have had quorum since quorum was last confirmed: it may have taken what this node holds, and
    /// what the ledger calls free.
    interrupted: bool,
    pub(crate) ring_check: RingCheck,
    /// For the history: [`Departures::stopped`] and [`Departures::unnoticed`].
    stopped: BTreeSet<NodeId>,
    unnoticed: BTreeMap<NodeId, u32>,
}

/// How a node was lost. That decides how long it may still hold resources.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Loss {
    /// The ring missed its token, so the node has noticed the loss at about the same time.
    WithRing,
    /// Other nodes made this side form a ring at once, whereas the lost one has yet to miss the token.
    Early,
    /// It may have had the vote of the quorum device until now.
    Outvoted,
    /// Its daemon has ended, and its kernel runs.
    Daemon,
    /// Its daemon has not answered in a round.
    Mute,
}

pub(crate) type Losses = Vec<(NodeId, Loss)>;

/// How nodes have left, by their names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Departures {
    /// Their daemon is about to stop, and no longer records anything.
    pub stopping: BTreeSet<String>,
    /// Their last daemon stopped in order.
    pub stopped: BTreeSet<String>,
    /// How often they left the ring and were back before a ring without them was reported.
    pub unnoticed: BTreeMap<String, u32>,
}

impl GroupView {
    pub(crate) fn connected(&mut self, member: Member) {
        self.member = Some(member);
    }

    pub(crate) fn set_votes(&mut self, votes: Votes) {
        self.votes = Some(votes);
    }

    pub(crate) fn set_device_vote(&mut self, votes: Option<bool>) {
        self.device = votes;
    }

    pub(super) fn interrupt(&mut self) {
        self.interrupted = true;
    }

    pub(super) fn resume(&mut self) {
        self.interrupted = false;
    }

    /// As another member of this ring sees it. `sfha simulate` has no quorum device: its quorum includes the vote.
    pub(super) fn seen_by(&self, member: Member) -> Self {
        let ring_check = RingCheck::default();
        Self { member: Some(member), device: None, awaits_device: None, ring_check, ..self.clone() }
    }

    pub(crate) fn member(&self) -> Option<Member> {
        self.member
    }

    pub(crate) fn quorum(&self) -> Option<&QuorumView> {
        self.quorum.as_ref()
    }

    pub(crate) fn has_quorum(&self) -> bool {
        self.member.is_some() && self.quorum.as_ref().is_some_and(|quorum| quorum.quorate)
    }

    pub(crate) fn is_alone_without_quorum(&self) -> bool {
        self.quorum.as_ref().is_some_and(|quorum| !quorum.quorate && quorum.members.len() == 1)
    }

    pub(crate) fn quorum_ring(&self) -> Option<Ring> {
        self.quorum.as_ref().map(|quorum| quorum.ring)
    }

    pub(crate) fn votes(&self) -> Option<Votes> {
        self.votes
    }

    pub(crate) fn device_vote(&self) -> Option<bool> {
        self.device.filter(|_| self.member.is_some())
    }

    pub(crate) fn was_interrupted(&self) -> bool {
        self.interrupted
    }

    /// The quorum device has yet to decide. If it votes for this side, no other side has had quorum.
    pub(crate) fn may_keep_quorum(&self) -> bool {
        self.awaits_device == Some(true)
    }

    pub(crate) fn is_online(&self, node: NodeId) -> bool {
        self.quorum.as_ref().is_some_and(|quorum| quorum.members.contains(&node))
    }

    pub(crate) fn has_process(&self, member: &Member) -> bool {
        self.processes.contains(member)
    }

    /// Nodes that went down before the quorum service reported it.
    pub(crate) fn down(&self) -> BTreeSet<NodeId> {
        self.gone.iter().chain(&self.left_behind).map(|member| member.node).collect()
    }

    /// The quorum service and the group have reported the same ring.
    pub(crate) fn ring_agrees(&self) -> bool {
        let Some(quorum) = &self.quorum else { return false };
        !self.ring_pending && self.ring.is_none_or(|ring| ring == quorum.ring)
    }

    /// The quorum service has not reported the present ring, but quorum cannot change with it: no node was added, and
    /// those left have enough votes without a quorum device.
    pub(crate) fn ring_keeps_quorum(&self) -> bool {
        let (Some(quorum), Some(votes)) = (&self.quorum, self.votes) else { return false };
        let enough = u32::try_from(self.ring_members.len()).is_ok_and(|nodes| nodes >= votes.needed);
        !self.ring_pending && enough && self.ring_members.is_subset(&quorum.members)
    }

    /// After the loss of nodes Corosync keeps reporting the old quorum until the quorum device decides. This side has
    /// none meanwhile, unless its own votes are enough or all these nodes had stopped in order.
    fn await_device(&mut self, gone: &BTreeSet<NodeId>, had_ledger: bool) {
        if gone.is_subset(&self.departed) {
            return;
        }
        let (Some(quorum), Some(votes), Some(_)) = (&mut self.quorum, self.votes, self.device) else {
            return;
        };
        let left = quorum.members.difference(gone).count();
        // While the device does not answer, the last report may be from before these nodes came.
        let is_old = self.ring.is_some_and(|ring| quorum.ring.seq < ring.seq);
        let is_reported = quorum.members.is_disjoint(gone) && !is_old;
        if quorum.quorate && !is_reported && u32::try_from(left).is_ok_and(|left| left < votes.needed) {
            quorum.quorate = false;
            self.awaits_device = Some(!self.interrupted && had_ledger);
            self.interrupted = true;
        }
    }

    pub(crate) fn grows_to(&self, members: &BTreeSet<Member>) -> bool {
        !members.is_subset(&self.processes)
    }

    pub(crate) fn departures(&self, cx: &NodeContext<'_>, stopping: &BTreeSet<NodeId>) -> Departures {
        let name = |id: &NodeId| cx.state.node_name(*id);
        Departures {
            stopping: stopping.iter().map(name).collect(),
            stopped: self.stopped.iter().map(name).collect(),
            unnoticed: self.unnoticed.iter().map(|(id, count)| (name(id), *count)).collect(),
        }
    }

    pub(crate) fn set_ring(&mut self, ring: Ring, members: BTreeSet<NodeId>, had_ledger: bool) -> Losses {
        self.ring = Some(ring);
        self.ring_pending = false;
        if let Some(quorum) = self.quorum()
            && quorum.ring != ring
            && !members.is_empty()
        {
            // The group does not report the loss of nodes without a daemon.
            let gone = quorum.members.difference(&members).copied().collect();
            self.await_device(&gone, had_ledger);
        }
        let before = std::mem::replace(&mut self.ring_members, members);
        self.left_behind = std::mem::take(&mut self.gone);
        let mut losses = self.judge_left_behind();
        // While it waits for the device, the quorum service skips rings, and would not show that a node has joined.
        if self.device.is_some() && !self.ring_members.is_subset(&before) {
            losses.extend(before.difference(&self.ring_members).map(|node| (*node, Loss::Early)));
        }
        losses
    }

    /// If a node that went down is in the next ring, it was only restarted. This side then formed the ring because of
    /// that node, before it noticed the loss of the others.
    fn judge_left_behind(&mut self) -> Losses {
        // The group reports the nodes of its ring before the quorum service does, and `Hello` is sent in between.
        let quorum = self.quorum().filter(|_| self.ring_agrees()).map(|quorum| &quorum.members);
        let ring = Some(&self.ring_members).filter(|ring| !ring.is_empty()).or(quorum);
        let Some(ring) = ring.cloned() else { return Losses::new() };
        let gone = std::mem::take(&mut self.left_behind);
        let (back, missing): (Vec<NodeId>, Vec<NodeId>) =
            gone.iter().map(|member| member.node).partition(|node| ring.contains(node));
        let early = missing.into_iter().filter(|_| !back.is_empty()).map(|node| (node, Loss::Early));
        // The daemon of such a node may have died a moment ago in another ring. Its addresses last until their
        // lifetime ends.
        let dead = back.iter().filter(|node| !self.processes.iter().any(|member| member.node == **node));
        early.chain(dead.map(|node| (*node, Loss::Daemon))).collect()
    }

    /// `in_order`: it has announced its end, and has released everything.
    pub(crate) fn member_left(&mut self, member: Member, reason: LeaveReason, in_order: bool) -> Loss {
        if in_order {
            self.departed.insert(member.node);
            self.stopped.insert(member.node);
        } else {
            self.stopped.remove(&member.node);
        }
        if reason != LeaveReason::NodeDown {
            return Loss::Daemon;
        }
        // This may cost quorum. Nothing new is taken until the quorum service reports the next ring.
        self.ring_pending = true;
        self.gone.insert(member);
        Loss::WithRing
    }

    /// The nodes of the group's ring.
    pub(super) fn ring_nodes(&self) -> BTreeSet<NodeId> {
        match &self.quorum {
            Some(quorum) if self.ring_members.is_empty() && self.ring_agrees() => quorum.members.clone(),
            _ => self.ring_members.clone(),
        }
    }

    /// Those of them without any process in the group.
    pub(crate) fn without_daemon(&self) -> BTreeSet<NodeId> {
        &self.ring_nodes() - &self.processes.iter().map(|member| member.node).collect()
    }
}

impl Membership {
    /// `had_ledger`: this daemon has agreed with the others at least once.
    pub(crate) fn set_quorum(
        &mut self,
        cx: &NodeContext<'_>,
        quorum: QuorumView,
        had_ledger: bool,
    ) -> Losses {
        let mut losses = Losses::new();
        let awaited = self.group.awaits_device.take();
        // Before its first agreement this daemon may be unknown to the others. If they lost its node, they did not wait
        // for the device and may go on until they notice that they have lost the device, too.
        if quorum.quorate && (!self.is_quorate() || !had_ledger) {
            if awaited == Some(true) {
                // The device would have refused this side before it voted for another one.
                self.group.interrupted = false;
            } else {
                losses = outvoted(cx, &quorum.members);
            }
        }
        if !quorum.quorate {
            self.group.interrupted = true;
            self.rounds.withdraw_confirmation(quorum.ring);
        }
        let members = quorum.members.clone();
        if let Some(before) = self.group.quorum.replace(quorum)
            && !members.is_subset(&before.members)
        {
            losses.extend(before.members.difference(&members).map(|node| (*node, Loss::Early)));
        }
        self.group.departed.retain(|node| members.contains(node));
        losses.extend(self.group.judge_left_behind());
        losses
    }

    pub(crate) fn set_members(
        &mut self,
        cx: &NodeContext<'_>,
        members: BTreeSet<Member>,
        left: &[(Member, LeaveReason)],
        had_ledger: bool,
    ) -> Losses {
        let has_daemon = |node: &NodeId| members.iter().any(|member| member.node == *node);
        let gone: BTreeSet<NodeId> = self.group.gone.iter().map(|member| member.node).collect();
        self.group.departed.retain(|node| !has_daemon(node));
        // The device may have voted for another side before it decides for this one.
        self.group.awaits_device = self.group.awaits_device.map(|_| false);
        self.group.await_device(&gone, had_ledger);
        // A member that left and is back before a ring without it was reported has been in another ring. If most nodes
        // went with it, this side was cut off, and is the last to be told.
        let stayed = members.difference(&self.group.gone).filter(|member| self.group.has_process(member));
        let is_minority = 2 * stayed.count() < cx.state.nodes.len();
        self.group.interrupted |= is_minority && !self.group.gone.is_disjoint(&members);
        let is_news =
            |member: &&Member| left.iter().any(|(it, _)| it == *member) || !self.group.has_process(member);
        let back = self.group.gone.intersection(&members).filter(is_news);
        let cut_off: BTreeSet<NodeId> =
            back.map(|member| if is_minority { cx.me } else { member.node }).collect();
        for node in cut_off {
            *self.group.unnoticed.entry(node).or_default() += 1;
        }
        let is_early = self.group.ring_pending && self.group.grows_to(&members);
        self.group.processes.clone_from(&members);
        self.rounds.set_members(members);
        gone.into_iter().filter(|_| is_early).map(|node| (node, Loss::Early)).collect()
    }
}

/// This side has quorum by the vote of a device. Another side may have had that vote until a moment ago, and takes
/// longer than the device to notice that it lost it. That only matters if the vote is enough for the missing nodes.
fn outvoted(cx: &NodeContext<'_>, members: &BTreeSet<NodeId>) -> Losses {
    let Some(device) = &cx.state.corosync.qdevice else { return Losses::new() };
    let nodes = cx.state.nodes.len();
    let missing: Vec<NodeId> =
        cx.state.nodes.keys().copied().filter(|node| !members.contains(node)).collect();
    if cx.state.removing.is_empty() && !device.gives_quorum(missing.len(), nodes) {
        return Losses::new();
    }
    missing.into_iter().map(|node| (node, Loss::Outvoted)).collect()
}

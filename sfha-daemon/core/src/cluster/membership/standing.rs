//! What this node may do with resources, from all that it knows of its ring and its group.

use super::Membership;
use super::lease::can_lease;
use crate::cluster::local_state::NodeContext;
use crate::cluster::outbox::Outbox;
use crate::time::Time;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Standing {
    /// Others may have quorum. Unless its [lease](super::lease) suffices, it releases everything in this turn.
    Out(Cause),
    /// It keeps what it has, and takes nothing.
    Keep(Doubt),
    /// It takes what the ledger gives it.
    Take,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    /// Corosync cannot be reached.
    Disconnected,
    NoQuorum,
    /// A newer ring has quorum [without it](super::excluded).
    Excluded,
    /// Its [heartbeat](super::heartbeat) has not come back.
    NoProof,
    /// It [stays out](super::stepping_out) because of a broken path.
    Evicted,
    /// It has quorum again, and no round has shown yet what the others took meanwhile.
    Interrupted,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Doubt {
    /// The members have not [agreed](super::rounds), or not confirmed quorum.
    Round,
    /// The quorum service has yet to report the ring of the group.
    NewRing,
    /// The daemon has [stood still](super::ring_check).
    StoodStill,
    /// The daemon is about to stop.
    Leaving,
    /// This node may be the one that has to [step out](super::stepping_out).
    BrokenPath,
    /// A member runs a release that is too old, and may take what the ledger gives to this node.
    OldMember,
}

impl Membership {
    pub(crate) fn standing(&self) -> Standing {
        if self.group.member().is_none() {
            Standing::Out(Cause::Disconnected)
        } else if !self.group.has_quorum() {
            Standing::Out(Cause::NoQuorum)
        } else if self.excluded.is_excluded() {
            Standing::Out(Cause::Excluded)
        } else if self.heartbeat.is_out() {
            Standing::Out(Cause::NoProof)
        } else if self.stepping_out.is_evicted() {
            Standing::Out(Cause::Evicted)
        } else if self.group.was_interrupted() {
            Standing::Out(Cause::Interrupted)
        } else if !self.rounds.is_confirmed() {
            Standing::Keep(Doubt::Round)
        } else if !self.group.ring_agrees() {
            Standing::Keep(Doubt::NewRing)
        } else if !self.group.has_passed_ring_check() {
            Standing::Keep(Doubt::StoodStill)
        } else if self.leaving.has_begun() {
            Standing::Keep(Doubt::Leaving)
        } else if self.stepping_out.awaits_verdict() {
            Standing::Keep(Doubt::BrokenPath)
        } else if self.rounds.old_member().is_some() {
            Standing::Keep(Doubt::OldMember)
        } else {
            Standing::Take
        }
    }

    /// This node may keep what it has. The end of a lease that it needs counts as a loss of quorum.
    pub(crate) fn may_hold(&self) -> bool {
        self.lease.suffices() || self.is_quorate_throughout()
    }

    /// This node has quorum now, whatever happened before.
    pub(crate) fn is_quorate(&self) -> bool {
        !matches!(self.standing(), Standing::Out(cause) if cause != Cause::Interrupted)
    }

    /// This node has had quorum without interruption since the members agreed.
    pub(crate) fn is_quorate_throughout(&self) -> bool {
        !matches!(self.standing(), Standing::Out(_))
    }

    /// The members agree and quorum was confirmed among them: resources are given out.
    pub(crate) fn is_operational(&self) -> bool {
        !matches!(self.standing(), Standing::Out(_) | Standing::Keep(Doubt::Round))
    }

    /// Operational, and the begin of the epoch is on most disks: commands are applied.
    pub(crate) fn is_established(&self) -> bool {
        self.is_operational() && self.rounds.is_established()
    }

    /// Whether this node reports that it is about to stop. Beside a member that is too old, an idle node does so, too.
    /// That member would otherwise release its resources for a node that takes none.
    pub(crate) fn wants_nothing(&self, holds: usize) -> bool {
        self.leaving.has_begun() || (holds == 0 && self.rounds.old_member().is_some())
    }

    /// Whether the other nodes may have recorded, unknown to this node, that it holds nothing. They would then not wait
    /// for it. Corosync alone can give this node quorum again, but only the other daemons can tell it about the record.
    pub(crate) fn may_have_missed_its_record(&self, cx: &NodeContext<'_>) -> bool {
        can_lease(cx) && !self.has_met_most_daemons && !self.has_most_daemons(cx)
    }

    fn has_most_daemons(&self, cx: &NodeContext<'_>) -> bool {
        self.is_operational() && self.daemons().len() > cx.state.nodes.len() / 2
    }

    /// Follows the passing of time. Returns whether this node has to step out.
    pub(crate) fn review_standing(
        &mut self,
        cx: &NodeContext<'_>,
        holds: usize,
        out: &mut Outbox,
        now: Time,
    ) -> bool {
        self.has_met_most_daemons &= self.is_quorate_throughout() && self.group.has_passed_ring_check();
        self.has_met_most_daemons |= self.has_most_daemons(cx);
        self.stepping_out.end_eviction(cx, now);
        self.follow_own_removal(cx, out, now);
        self.check_leaving_timeout(now);
        self.group.end_ring_check();
        self.end_interruption(out);
        self.review_lease(cx, holds, now);
        self.review_paths(cx, now);
        self.check_heartbeat(cx, holds, now)
    }
}

//! What this node may do with resources, from all that it knows of its ring and its group.

use super::Membership;
use crate::cluster::local_state::NodeContext;
use crate::cluster::outbox::Outbox;
use crate::time::Time;

impl Membership {
    /// The quorum service reports quorum, no ring without this node has it, and this node has not stepped out.
    pub(crate) fn is_quorate(&self) -> bool {
        let is_out = self.heartbeat.is_out() || self.stepping_out.is_evicted();
        self.group.has_quorum() && !self.excluded.is_excluded() && !is_out
    }

    /// This side has quorum and has had it without interruption since the members agreed.
    pub(crate) fn is_quorate_throughout(&self) -> bool {
        self.is_quorate() && !self.group.was_interrupted()
    }

    /// The members agree and quorum was confirmed among them: resources are given out.
    pub(crate) fn is_operational(&self) -> bool {
        self.rounds.is_confirmed() && self.is_quorate_throughout()
    }

    /// Operational, and the begin of the epoch is on most disks: commands are applied.
    pub(crate) fn is_established(&self) -> bool {
        self.is_operational() && self.rounds.is_established()
    }

    /// Follows the passing of time. Returns whether this node has to step out.
    pub(crate) fn review_standing(
        &mut self,
        cx: &NodeContext<'_>,
        holds: usize,
        out: &mut Outbox,
        now: Time,
    ) -> bool {
        self.stepping_out.end_eviction(cx, now);
        self.follow_own_removal(cx, out, now);
        self.check_leaving_timeout(now);
        self.group.end_ring_check();
        self.end_interruption(out);
        self.check_heartbeat(cx, holds, now)
    }
}

//! What this node may do with resources, from all that it knows of its ring and its group.

use crate::cluster::Cluster;
use crate::time::Time;

impl Cluster {
    /// The quorum service reports quorum, no ring without this node has it, and this node has not stepped out.
    #[must_use]
    pub fn is_quorate(&self) -> bool {
        let is_out = self.heartbeat.is_out() || self.stepping_out.is_evicted();
        self.group.has_quorum() && !self.excluded.is_excluded() && !is_out
    }

    /// This side has quorum and has had it without interruption since the members agreed.
    pub(crate) fn is_quorate_throughout(&self) -> bool {
        self.is_quorate() && !self.group.was_interrupted()
    }

    /// The members agree and quorum was confirmed among them: resources are given out.
    #[must_use]
    pub fn is_operational(&self) -> bool {
        self.rounds.is_confirmed() && self.is_quorate_throughout()
    }

    /// Operational, and the begin of the epoch is on most disks: commands are applied.
    #[must_use]
    pub fn is_established(&self) -> bool {
        self.is_operational() && self.rounds.is_established()
    }

    /// Follows the passing of time. Returns whether this node has to step out.
    pub(crate) fn review_standing(&mut self, now: Time) -> bool {
        self.end_eviction(now);
        self.follow_own_removal(now);
        self.check_leaving_timeout(now);
        self.end_ring_check();
        self.end_interruption();
        self.check_heartbeat(now)
    }
}

//! Which node each resource is given to, and from when that of a lost node is free.

pub(super) mod absent;
pub(super) mod fencing;
pub(super) mod last_leases;
pub(super) mod leases;
pub(super) mod ledger;
pub(super) mod placing;
pub(super) mod takeover;

use std::collections::{BTreeMap, BTreeSet};

use crate::agreement::message::Hello;
use crate::cluster::Cluster;
use crate::ids::{Member, NodeId};
use crate::time::Time;
use crate::timing::{STOP_MARGIN, millis};

impl Cluster {
    /// Whether this node may take anything now.
    pub(crate) fn may_acquire(&self) -> bool {
        self.is_operational()
            && self.membership.group.ring_agrees()
            && self.has_passed_ring_check()
            && !self.membership.leaving.has_begun()
            && self.watchdog_is_known()
            && self.fencing.is_return_written()
    }

    /// The node holds that resource and need not release it.
    pub(crate) fn is_given_to(&self, name: &str, node: NodeId) -> bool {
        // Nothing moves in maintenance, or while the members do not agree.
        let stays = self.state.is_maintained(name) || !self.is_operational();
        self.ledger.is_held_by(name, node) && (stays || self.ledger.target(name) == Some(node))
    }

    pub(crate) fn candidates(&self) -> BTreeSet<NodeId> {
        self.ledger.candidates(self.membership.rounds.members(), &self.state)
    }

    /// The leader: the best node of those that may take resources.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.ledger.plan().leader.filter(|_| self.is_operational())
    }

    /// Replaces what this node knows by what all members have reported.
    pub(crate) fn merge_hellos(&mut self, hellos: &BTreeMap<Member, Hello>, now: Time) {
        self.ledger.merge(hellos, millis(STOP_MARGIN));
        // A member that comes from another ring knows less about when nodes were lost.
        let here = self.daemons();
        for hello in hellos.values() {
            self.takeovers.add_waits(hello, |node| here.contains(&node), now);
        }
        self.takeovers.add_watches(hellos.values(), now);
        self.last_leases.merge(hellos.values());
    }

    /// Fences lost nodes, and asks for their resources once these are free.
    pub(crate) fn follow_losses(&mut self, now: Time) {
        self.fence(now);
        self.take_lost(now);
        self.record_absences(now);
    }

    /// Corosync is gone.
    pub(crate) fn forget_grants(&mut self) {
        self.ledger.reset();
        self.takeovers.reset();
        self.fencing.reset();
    }
}

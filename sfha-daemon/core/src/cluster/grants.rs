//! Which node each resource is given to, and from when that of a lost node is free.

pub(super) mod absent;
pub(super) mod fencing;
pub(super) mod last_leases;
pub(super) mod leases;
pub(super) mod ledger;
pub(super) mod placing;
pub(super) mod promises;
pub(super) mod takeover;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use crate::agreement::message::Hello;
use crate::cluster::log::proposals::Proposals;
use crate::cluster::membership::GroupContext;
use crate::cluster::membership::standing::Standing;
use crate::cluster::outbox::Outbox;
use crate::ids::{Member, NodeId};
use crate::state::ClusterState;
use crate::time::Time;
use crate::timing::{STOP_MARGIN, millis};

use fencing::ClusterFencing;
use last_leases::LastLeases;
use ledger::AgreedLedger;
use takeover::Takeovers;

#[derive(Debug, Clone)]
pub(crate) struct Grants {
    pub(crate) ledger: AgreedLedger,
    pub(crate) takeovers: Takeovers,
    pub(crate) last_leases: LastLeases,
    pub(crate) missing_leases: promises::MissingLeases,
    pub(crate) fencing: ClusterFencing,
    /// When VIPs that no node could take are tried again.
    pub(crate) retry_unable_at: Option<Time>,
}

/// What local resources and requests read of the floors below them.
#[derive(Clone, Copy)]
pub(crate) struct GrantContext<'a> {
    pub(crate) group: GroupContext<'a>,
    pub(crate) grants: &'a Grants,
    pub(crate) ledger: &'a AgreedLedger,
}

impl<'a> Deref for GrantContext<'a> {
    type Target = GroupContext<'a>;

    fn deref(&self) -> &Self::Target {
        &self.group
    }
}

impl Grants {
    pub(super) fn new(me: NodeId, state: &ClusterState) -> Self {
        let (ledger, takeovers, last_leases, missing_leases) = Default::default();
        Self {
            ledger,
            takeovers,
            last_leases,
            missing_leases,
            fencing: ClusterFencing::new(me, state),
            retry_unable_at: None,
        }
    }

    /// Whether this node may take anything now.
    pub(super) fn may_acquire(&self, cx: &GroupContext<'_>) -> bool {
        cx.membership.standing() == Standing::Take
            && self.fencing.watchdog_is_known(cx)
            && self.fencing.is_return_written()
            && !cx.membership.may_have_missed_its_record(cx)
            && !fencing::awaits_power_off(cx.state, cx.me)
    }

    /// The node holds that resource and need not release it.
    pub(super) fn is_given_to(&self, cx: &GroupContext<'_>, name: &str, node: NodeId) -> bool {
        // Nothing moves in maintenance, or while the members do not agree.
        let stays =
            cx.state.is_maintained(name) || !cx.membership.is_operational() || self.ledger.is_disputed;
        // Nor does anything move to a node that may be about to lose its power, unless the holder is shutting down.
        let waits = |next| fencing::awaits_power_off(cx.state, next) && !self.ledger.leaving.contains(&node);
        self.ledger.is_held_by(name, node)
            && (stays || self.ledger.target(name).is_some_and(|next| next == node || waits(next)))
    }

    /// This node is given something, or is about to be.
    pub(super) fn expects_any(&self, cx: &GroupContext<'_>) -> bool {
        cx.membership.is_operational()
            && (self.ledger.plan().targets.values().any(|node| *node == cx.me)
                || self.ledger.gives_any_to(cx.me))
    }

    pub(super) fn candidates(&self, cx: &GroupContext<'_>) -> BTreeSet<NodeId> {
        self.ledger.candidates(cx.membership.rounds.members(), cx.state)
    }

    /// The leader: the best node of those that may take resources.
    pub(super) fn leader(&self, cx: &GroupContext<'_>) -> Option<NodeId> {
        self.ledger.plan().leader.filter(|_| cx.membership.is_operational())
    }

    /// Replaces what this node knows by what all members have reported.
    pub(super) fn merge_hellos(
        &mut self,
        cx: &GroupContext<'_>,
        hellos: &BTreeMap<Member, Hello>,
        now: Time,
    ) {
        self.ledger.merge(hellos, millis(STOP_MARGIN));
        // A member that comes from another ring knows less about when nodes were lost.
        let here = cx.membership.daemons();
        for hello in hellos.values() {
            self.takeovers.add_waits(hello, |node| here.contains(&node), now);
        }
        self.takeovers.add_watches(hellos.values(), now);
        self.last_leases.merge(hellos.values());
        self.missing_leases.merge(cx, hellos, &self.ledger, now);
    }

    /// Fences lost nodes, and asks for their resources once these are free. Returns whether that has changed the wait for
    /// their leases: a node only counts as harmless once the coordinator knows of quorum.
    pub(super) fn follow_losses(
        &mut self,
        cx: &GroupContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        now: Time,
    ) -> bool {
        let lease_end = |grants: &Self| cx.state.stonith.enabled.then(|| grants.last_lease_end(cx));
        let before = lease_end(self);
        self.fence(cx, proposals, out, now);
        self.take_lost(cx, out, now);
        self.record_absences(cx, proposals, out, now);
        lease_end(self) != before
    }

    /// Corosync is gone.
    pub(super) fn disconnected(&mut self) {
        self.ledger.reset();
        self.takeovers.reset();
        self.missing_leases = Default::default();
        self.fencing.reset();
    }
}

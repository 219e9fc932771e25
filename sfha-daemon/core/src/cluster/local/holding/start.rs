//! When this node starts a resource that the ledger has given to it. The status shows the same reasons.

use std::collections::BTreeSet;

use super::{Hold, Phase, Resource, resource_to_start};
use crate::action::Action;
use crate::cluster::grants::GrantContext;
use crate::cluster::grants::fencing::awaits_power_off;
use crate::cluster::local::Local;
use crate::cluster::local::findings::stray_node;
use crate::cluster::local::order::doubted_vip;
use crate::cluster::log::proposals::Proposals;
use crate::cluster::membership::standing::Standing;
use crate::cluster::outbox::Outbox;
use crate::ids::NodeId;
use crate::time::Time;

/// What keeps a resource from starting on the node that it is given to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Blocked<'a> {
    Maintenance,
    /// A fencing device may be about to power the node off.
    PowerOff,
    /// That resource has to be active first.
    Dependency(&'a str),
    /// That member has yet to stop the service.
    StillRuns(NodeId),
    /// That member has not reported whether the service runs there.
    Probe(NodeId),
    /// The [`Standing`] of the node allows no start.
    Standing,
    /// Most disks have yet to record the node's return, or its watchdog.
    NodeRecord,
    /// It belongs elsewhere or was changed, and the node gives it back.
    NotEntitled,
    /// The provider has not accepted to route the VIP to the node.
    Provider,
    /// The service has failed too often.
    Resting,
    /// Its standby unit may still run on the node.
    StandbyUnit,
    /// Until then a lost node may have it without any member knowing.
    LostNode(Time),
    /// No majority has closed that missing node, which may have it without any member knowing.
    OpenNode(NodeId),
    /// Another machine may have that VIP, and the service with it.
    DoubtedVip(&'a str),
    /// The node's ledger may be old.
    Proof,
    /// The node has no lease yet.
    Lease,
    /// Most disks have yet to record where a service with two roles runs.
    RunRecord,
    /// The copies have yet to be compared, or the promotion to be recorded.
    Promotion,
}

impl Local {
    /// The first condition of a start on `node` that is not met. For another node than this one, only the conditions that
    /// all members know are checked.
    pub(crate) fn blocked<'a>(
        &self,
        cx: &GrantContext<'a>,
        name: &str,
        node: NodeId,
        now: Time,
    ) -> Option<Blocked<'a>> {
        let is_service = cx.state.services.contains_key(name);
        let is_here = node == cx.me && !self.held.contains(name);
        (is_service && cx.state.is_maintained(name))
            .then_some(Blocked::Maintenance)
            .or_else(|| awaits_power_off(cx.state, node).then_some(Blocked::PowerOff))
            .or_else(|| self.awaited_dependency(cx, name).map(Blocked::Dependency))
            .or_else(|| is_service.then(|| self.blocked_by_members(cx, name, node))?)
            .or_else(|| is_here.then(|| self.blocked_here(cx, name, is_service))?)
            .or_else(|| {
                cx.grants.may_stray_until(cx, name).filter(|until| now < *until).map(Blocked::LostNode)
            })
            .or_else(|| blocked_by_leases(cx, name, now))
            .or_else(|| is_service.then(|| doubted_vip(cx, name, node))?.map(|vip| Blocked::DoubtedVip(vip)))
            .or_else(|| is_here.then(|| self.next_preparation(cx, name, now))?)
    }

    fn blocked_by_members(
        &self,
        cx: &GrantContext<'_>,
        service: &str,
        node: NodeId,
    ) -> Option<Blocked<'static>> {
        let runs_on = cx.ledger.stale_holder(service).or_else(|| stray_node(cx, service, node));
        runs_on
            .map(Blocked::StillRuns)
            .or_else(|| self.services.findings.unprobed_node(cx, service).map(Blocked::Probe))
    }

    fn blocked_here(&self, cx: &GrantContext<'_>, name: &str, is_service: bool) -> Option<Blocked<'static>> {
        if cx.membership.standing() != Standing::Take {
            Some(Blocked::Standing)
        } else if !cx.grants.may_acquire(cx) {
            Some(Blocked::NodeRecord)
        } else if !self.may_be_taken(cx, name) {
            Some(Blocked::NotEntitled)
        } else if !is_service {
            self.carriers.holds_back(name).then_some(Blocked::Provider)
        } else if self.services.is_resting(name) {
            Some(Blocked::Resting)
        } else if self.services.is_stopping_stray(name) {
            Some(Blocked::StillRuns(cx.me))
        } else {
            (!self.standby_units.is_stopped(cx, name)).then_some(Blocked::StandbyUnit)
        }
    }

    /// What this node has to obtain once nothing else is in the way.
    fn next_preparation(&self, cx: &GrantContext<'_>, name: &str, now: Time) -> Option<Blocked<'static>> {
        if !cx.membership.heartbeat.has_fresh_proof(now) {
            Some(Blocked::Proof)
        } else if !cx.membership.lease.allows_start() {
            Some(Blocked::Lease)
        } else if !self.runs.is_start_recorded(cx, name) {
            Some(Blocked::RunRecord)
        } else {
            (!self.is_promotion_recorded(cx, name)).then_some(Blocked::Promotion)
        }
    }

    /// Starts or prepares what is given to this node, VIPs first. Returns whether a start needs a heartbeat.
    pub(crate) fn acquire(
        &mut self,
        cx: &GrantContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        names: &BTreeSet<String>,
        now: Time,
    ) -> bool {
        self.held.next_acquire = None;
        let is_new = |name: &&String| self.is_granted(cx, name) && !self.held.contains(name);
        let (vips, services): (Vec<_>, Vec<_>) =
            names.iter().filter(is_new).partition(|name| cx.state.vips.contains_key(*name));
        let mut needs_proof = false;
        for name in vips.into_iter().chain(services) {
            if cx.membership.is_operational() && blocked_by_leases(cx, name, now).is_none() {
                self.held.owned.insert(name.clone());
            }
            match self.blocked(cx, name, cx.me, now) {
                None => self.start(cx, out, name, now),
                Some(Blocked::Promotion) => self.replication.ask_copies(cx, out, name, now),
                Some(Blocked::RunRecord) => self.runs.record_start(cx, proposals, out, name, now),
                Some(Blocked::Proof) => needs_proof = true,
                Some(Blocked::DoubtedVip(_) | Blocked::OpenNode(_) | Blocked::Lease) => {}
                Some(Blocked::LostNode(until)) => {
                    self.held.next_acquire =
                        Some(self.held.next_acquire.map_or(until, |other| other.min(until)));
                    continue;
                }
                // The event that ends such a wait marks the resource.
                Some(_) => continue,
            }
            out.dirty.mark(name);
        }
        needs_proof
    }

    /// Whether the ledger gives the resource to this node, or is about to after a direct handover. A handover only
    /// counts while this node is a candidate: the node may have gone into standby since it accepted.
    fn is_granted(&self, cx: &GrantContext<'_>, name: &str) -> bool {
        cx.ledger.is_held_by(name, cx.me)
            || (self.handovers.is_early(name) && cx.grants.candidates(cx).contains(&cx.me))
    }

    fn start(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str, now: Time) {
        assert!(cx.membership.is_operational() && self.is_granted(cx, name), "{name} starts without a grant");
        assert!(!self.held.contains(name), "{name} starts twice");
        let Some(what) = resource_to_start(cx, name) else { return };
        let (id, name) = (out.new_id(), name.to_owned());
        self.held.resources.insert(name.clone(), Hold { what: what.clone(), phase: Phase::Acquiring(id) });
        self.leases.begin(&name);
        self.runs.started(&name);
        out.push(match what {
            Resource::Vip(vip) => {
                // An address that a member has just released is free. Asking the network would delay the move.
                let probe = cx.ledger.served.get(&name) != Some(&vip.address.addr());
                Action::Acquire { id, name, vip, probe, lost: cx.grants.may_linger(cx, now) }
            }
            Resource::Service { service, .. } => self.replication.start_or_promote(cx, id, name, service),
        });
    }
}

pub(super) fn blocked_by_leases(cx: &GrantContext<'_>, name: &str, now: Time) -> Option<Blocked<'static>> {
    match cx.grants.leased_until(cx, name) {
        Ok(until) => until.filter(|until| now < *until).map(Blocked::LostNode),
        Err(node) => Some(Blocked::OpenNode(node)),
    }
}

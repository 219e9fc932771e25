//! When this node starts a resource that the ledger has given to it.

use std::collections::BTreeSet;

use super::{Hold, Phase, Resource, service_to_start};
use crate::action::Action;
use crate::cluster::grants::GrantContext;
use crate::cluster::local::Local;
use crate::cluster::local::order::doubted_vip;
use crate::cluster::log::proposals::Proposals;
use crate::cluster::outbox::Outbox;
use crate::time::Time;

impl Local {
    /// Takes everything that is given to this node and that it does not have yet. Returns whether that needs fresh proof.
    pub(crate) fn acquire(
        &mut self,
        cx: &GrantContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        names: &BTreeSet<String>,
        now: Time,
    ) -> bool {
        self.held.next_acquire = None;
        if !cx.grants.may_acquire(cx) {
            return false;
        }
        let mut needs_proof = false;
        let me = cx.me;
        let is_new = |name: &String| {
            let given = cx.ledger.is_held_by(name, me) || self.handovers.is_early(name);
            given && !self.held.contains(name) && !self.carriers.holds_back(name)
        };
        let new: Vec<&String> = names.iter().filter(|name| is_new(name)).collect();
        let vips =
            new.iter().filter_map(|name| Some((*name, Resource::Vip(cx.state.vips.get(*name)?.clone()))));
        // Another node that took a service over may still have to stop it.
        let may_start = |name: &&&String| {
            let is_alone = !cx.ledger.is_stale(name) && self.runs_nowhere_else(cx, name);
            self.services.may_start(cx, name)
                && self.standby_units.standby_unit_is_stopped(cx, name)
                && is_alone
        };
        let services = new.iter().filter(may_start);
        let services = services.filter_map(|name| Some((*name, service_to_start(cx, name)?)));
        let mut next: Option<Time> = None;
        let mut wanted = Vec::new();
        for (name, what) in vips.chain(services).filter(|(name, what)| self.may_keep(cx, name, what)) {
            match cx.grants.may_stray_until(cx, name).filter(|until| now < *until) {
                Some(until) => next = Some(next.map_or(until, |other| other.min(until))),
                None => wanted.push((name.clone(), what)),
            }
        }
        self.held.next_acquire = next;
        let lost = cx.grants.takeovers.may_linger(cx, now);
        for (name, what) in wanted {
            out.dirty.mark(&name);
            let is_doubted = matches!(what, Resource::Service { .. }) && doubted_vip(cx, &name).is_some();
            needs_proof |= !is_doubted && !cx.membership.heartbeat.has_fresh_proof(now);
            if is_doubted
                || !cx.membership.heartbeat.has_fresh_proof(now)
                || !self.runs.is_start_recorded(cx, proposals, out, &name, now)
            {
                continue;
            }
            if !self.is_promotion_recorded(cx, out, &name, now) {
                continue;
            }
            let id = out.new_id();
            let hold = Hold { what: what.clone(), phase: Phase::Acquiring(id) };
            self.held.resources.insert(name.clone(), hold);
            self.leases.begin(&name);
            let action = match what {
                Resource::Vip(vip) => {
                    // An address that a member has just released is free. Asking the network would delay the move.
                    let probe = cx.ledger.served.get(&name) != Some(&vip.address.addr());
                    Action::Acquire { id, name, vip, probe, lost }
                }
                Resource::Service { service, .. } => self.replication.start_or_promote(cx, id, name, service),
            };
            out.push(action);
        }
        needs_proof
    }
}

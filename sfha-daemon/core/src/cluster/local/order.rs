//! In which order resources start and stop.
//!
//! A resource starts only when everything that must come first is active. It is released before what it depends on.
//! A resource counts as active once its holder has reported it, need not release it, and its own dependencies are
//! active. So a chain is stopped from its end, even across nodes.
//!
//! Without quorum a node knows only its own resources. It releases addresses at once. A service waits for those that
//! depend on it only as long as it can still be stopped within the time that the other nodes wait.
//!
//! A node may find in a round that it has what is given to another one. The other members see that resource as active, and
//! release nothing for it. So this node releases such a VIP at once, and stops such a service after its own dependents only.

use std::time::Duration;

use sfha_proto::carrier::Via;

use super::Local;
use super::holding::{Hold, Resource};
use crate::agreement::ledger::{ResourceKey, Slot};
use crate::cluster::grants::GrantContext;
use crate::config::resources::Vip;
use crate::ids::NodeId;
use crate::time::Time;

impl Local {
    pub(crate) fn dependencies_are_active(&self, cx: &GrantContext<'_>, name: &str) -> bool {
        self.inactive_dependency(cx, name).is_none()
    }

    /// A resource that has to become active before this one starts.
    pub(crate) fn awaited_dependency<'a>(&self, cx: &GrantContext<'a>, name: &str) -> Option<&'a str> {
        let mut firsts = cx.state.order().firsts(name).iter().map(String::as_str);
        self.inactive_dependency(cx, name)
            .or_else(|| firsts.find(|first| self.is_down_in_maintenance(cx, first)))
    }

    /// A resource that must be active before this one, and is not. One that is down in maintenance stops nothing.
    fn inactive_dependency<'a>(&self, cx: &GrantContext<'a>, name: &str) -> Option<&'a str> {
        if cx.state.is_maintained(name) {
            return None;
        }
        let mut firsts = cx.state.order().firsts(name).iter().map(String::as_str);
        firsts.find(|first| !self.is_active_with_dependencies(cx, first, 0))
    }

    fn is_active_with_dependencies(&self, cx: &GrantContext<'_>, name: &str, depth: usize) -> bool {
        // An old state may contain a cycle, which was not refused then.
        if depth > cx.state.vips.len() + cx.state.services.len() {
            return false;
        }
        let Some(Slot::Held { node, active: true, .. }) = cx.ledger.slots.get(name) else {
            return cx.grants.outside_holder(name).is_some();
        };
        // This node knows of its own failures before the group does.
        if *node == cx.me && (!self.held.is_active(name) || self.leases.is_over(name)) {
            return false;
        }
        if cx.ledger.is_stale_on(name, cx.me) && cx.state.services.contains_key(name) {
            return false;
        }
        let given = cx.ledger.given.get(name).map(|given| &given.key);
        let mut firsts = cx.state.order().firsts(name).iter();
        given == ResourceKey::of(cx.state, name).as_ref()
            && cx.grants.is_given_to(cx, name, *node)
            && firsts.all(|first| self.is_active_with_dependencies(cx, first, depth + 1))
    }

    /// Everything that depends on this resource is gone, or it can wait no longer.
    pub(super) fn may_release(&self, cx: &GrantContext<'_>, name: &str, now: Time) -> bool {
        let mut thens = cx.state.order().thens(name).iter();
        if self.held.without_quorum_since().is_none() {
            // The order has forgotten removed services, but these may write to a removed folder until they have stopped.
            let removed = || self.held.removed_services(cx);
            if !cx.state.services.contains_key(name)
                && removed().any(|(it, service)| it == name && service.is_shared_folder())
            {
                return removed().all(|(_, service)| service.is_shared_folder());
            }
            let is_vip = self.held.get(name).is_some_and(Hold::is_vip);
            let is_stale = |name: &str| cx.ledger.is_stale_on(name, cx.me);
            if cx.state.order().chain(name).iter().any(|other| is_stale(other)) || is_stale(name) {
                let is_awaited = |then: &String| self.held.contains(then) && !cx.state.is_maintained(then);
                return is_vip || !thens.any(is_awaited);
            }
            // Other nodes release what depends on it only while maintenance covers neither.
            let others_release = cx.membership.is_operational() && !cx.state.is_maintained(name);
            let is_elsewhere = |then: &str| {
                cx.ledger.is_active(then)
                    && !cx.ledger.is_held_by(then, cx.me)
                    && !cx.state.is_maintained(then)
            };
            // A VIP does not wait for a service that is left alone.
            let stays = |then: &str| {
                cx.state.order().maintained_by(then).is_some() && !cx.membership.leaving.is_announced()
            };
            let mut thens = thens.filter(|then| !(is_vip && stays(then)));
            return !thens.any(|then| self.held.contains(then) || (others_release && is_elsewhere(then)));
        }
        let is_service = |name: &String| self.held.get(name).is_some_and(|hold| !hold.is_vip());
        self.held.get(name).is_some_and(Hold::is_vip)
            || self.must_release_at(name).is_some_and(|at| at <= now)
            || !thens.any(is_service)
    }

    /// Without quorum: the latest time to stop a service.
    pub(super) fn must_release_at(&self, name: &str) -> Option<Time> {
        let since = self.held.without_quorum_since()?;
        match &self.held.get(name)?.what {
            Resource::Vip(_) => None,
            Resource::Service { service, gone_within } => {
                let stop = Duration::from_millis(service.stop_timeout_ms);
                let wait = gone_within.saturating_sub(stop);
                // The guard ends it at the end of its lease. It has half of that time to stop in order.
                Some(since + self.leases.of_service(name).map_or(wait, |lease| wait.min(lease / 2)))
            }
        }
    }
}

/// A VIP beside this service that another machine has, or may have: that machine may run the service, too. In a
/// cluster of one, which may be an old snapshot of a member, all VIPs count.
pub(super) fn doubted_vip<'a>(cx: &GrantContext<'a>, service: &str, holder: NodeId) -> Option<&'a String> {
    let order = cx.state.order();
    let group = order.groups().find(|group| group.iter().any(|name| name == service));
    let is_beside = |vip: &String| cx.state.nodes.len() == 1 || group.is_some_and(|it| it.contains(vip));
    let is_to_be_probed = |name: &String, vip: &Vip| {
        let is_new = !cx.ledger.served.contains_key(name) && !cx.ledger.problems.contains_key(name);
        let is_next = cx.ledger.target(name) == Some(holder) && order.firsts(name).is_empty();
        vip.via == Via::Lan && is_new && is_next
    };
    let mut vips = cx.state.vips.iter().filter(|(name, _)| is_beside(name));
    let is_refused = |name: &String| cx.ledger.conflicts.contains_key(name) && !cx.ledger.is_active(name);
    vips.find(|(name, vip)| is_refused(name) || is_to_be_probed(name, vip)).map(|(name, _)| name)
}

//! The units that the guard covered when they last ran.
//!
//! After a cold start or a loss of quorum, no member knows who had a service. If all of them remember that the guard
//! covered it, it has ended on a missing node at the end of its lease. Each node keeps this on its own disk: it is not
//! part of the state, so it needs no majority of disks and no newer format.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::Grants;
use crate::action::Action;
use crate::agreement::leases::UnitLeases;
use crate::agreement::ledger::Slot;
use crate::agreement::message::Hello;
use crate::cluster::membership::GroupContext;
use crate::cluster::outbox::Outbox;
use crate::time::Time;
use crate::timing::{GUARD_MARGIN, MAX_LEASE_GAP};

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct LastLeases {
    /// What this node remembers.
    own: UnitLeases,
    /// What all members remembered when they agreed.
    common: UnitLeases,
    /// When a unit is forgotten, unless it has a lease or no holder by then.
    doubted: BTreeMap<String, Time>,
}

impl LastLeases {
    pub(crate) fn read(&mut self, stored: UnitLeases) {
        self.own = stored;
    }

    /// For [`Hello::last_leases`].
    pub(crate) fn report(&self) -> UnitLeases {
        let mut certain = self.own.clone();
        certain.retain(|unit, _| !self.doubted.contains_key(unit));
        certain
    }

    /// A member that was away remembers an older run. Another one has seen the last.
    pub(crate) fn merge<'a>(&mut self, hellos: impl Iterator<Item = &'a Hello>) {
        let in_both = |mut common: UnitLeases, other: UnitLeases| {
            common.retain(|unit, ms| other.get(unit).inspect(|other| *ms = (*ms).max(**other)).is_some());
            common
        };
        self.common = hellos.map(|hello| hello.last_leases.clone()).reduce(in_both).unwrap_or_default();
    }

    /// A service is given to a node, which has reported this lease. Returns whether that is news.
    fn given(&mut self, unit: &String, lease_ms: Option<u64>, now: Time) -> bool {
        let Some(ms) = lease_ms else {
            if self.own.contains_key(unit) && !self.doubted.contains_key(unit) {
                self.doubted.insert(unit.clone(), now + MAX_LEASE_GAP);
            }
            return false;
        };
        self.doubted.remove(unit);
        let is_news = self.own.get(unit) != Some(&ms);
        if is_news {
            self.own.insert(unit.clone(), ms);
        }
        is_news
    }

    pub(crate) fn deadline(&self) -> Option<(Time, &'static str)> {
        self.doubted.values().min().map(|at| (*at, "unguarded"))
    }
}

impl Grants {
    /// Follows these resources in the ledger, and has what changes written.
    pub(crate) fn remember_leases(
        &mut self,
        cx: &GroupContext<'_>,
        out: &mut Outbox,
        names: &BTreeSet<String>,
        now: Time,
    ) {
        let is_operational = cx.membership.is_operational();
        let (last, ledger, state) = (&mut self.last_leases, &self.ledger, cx.state);
        let mut has_changed = false;
        let services = names.iter().filter_map(|name| state.services.get_key_value(name));
        for (name, service) in services.filter(|_| is_operational) {
            match ledger.slots.get(name) {
                Some(Slot::Held { node, .. } | Slot::Lost { node: Some(node) }) => {
                    let lease_ms = ledger.leases.get(name, *node).filter(|_| !ledger.is_disputed);
                    has_changed |= last.given(&service.unit, lease_ms, now);
                }
                Some(Slot::Free) => drop(last.doubted.remove(&service.unit)),
                Some(Slot::Lost { node: None }) | None => {}
            }
        }
        let remembered = last.own.len();
        for (unit, _) in last.doubted.extract_if(.., |_, at| *at <= now) {
            last.own.remove(&unit);
        }
        // A member that is too old may run any service without a guard.
        if is_operational && (ledger.is_disputed || last.own.len() > state.services.len()) {
            let is_used = |unit: &String| state.services.values().any(|service| service.unit == *unit);
            last.own.retain(|unit, _| !ledger.is_disputed && is_used(unit));
        }
        if has_changed || last.own.len() != remembered {
            out.push(Action::StoreLeases { leases: self.last_leases.own.clone() });
        }
    }

    /// How much longer than a VIP a service may keep running on a missing node. `None` unless the guard covered the
    /// service and all services that are ordered with it.
    pub(super) fn remembered_delay(&self, cx: &GroupContext<'_>, name: &str) -> Option<Duration> {
        if !self.has_seen_last_runs(cx) {
            return None;
        }
        // What stops the services of a dead daemon renews their leases while its node is in the ring.
        if cx.membership.missing_nodes(cx).iter().any(|node| cx.membership.group.is_online(*node)) {
            return None;
        }
        let chain = cx.state.order().ordered_with(name).into_iter();
        let mut services = chain.filter_map(|name| cx.state.services.get(name));
        let longest = services.try_fold(0, |longest, service| {
            Some(service.cut_off_timeout_ms.max(longest).max(*self.last_leases.common.get(&service.unit)?))
        })?;
        Some(Duration::from_millis(longest) + GUARD_MARGIN)
    }

    /// The missing nodes had no quorum without one of the members, which has therefore seen the last run of each service.
    fn has_seen_last_runs(&self, cx: &GroupContext<'_>) -> bool {
        let corosync = &cx.state.corosync;
        let Some(device) = &corosync.qdevice else {
            return self.takeovers.nothing_runs_elsewhere_from(cx).is_some();
        };
        let needs_a_member = !device
            .gives_quorum(cx.membership.missing_nodes(cx).len(), cx.state.nodes.len())
            && corosync.old_device.is_empty()
            && cx.state.removing.is_empty();
        // If a member's last daemon stopped in order, a missing node does not wait for the device when it loses that
        // member. It keeps its services until its heartbeat does not come back.
        let Some(watched_since) = self.takeovers.all_watched_since() else { return false };
        let gave_up = watched_since + cx.state.timing().proof_lifetime();
        needs_a_member && gave_up <= self.ledger.agreed_at()
    }
}

//! When the guard of a lost node has ended a service. One that it does not cover may run until it must have been stopped.

use std::time::Duration;

use super::Grants;
use crate::agreement::ledger::{ResourceKey, Slot};
use crate::cluster::membership::GroupContext;
use crate::ids::NodeId;
use crate::time::Time;
use crate::timing::GUARD_MARGIN;

impl Grants {
    /// When a service may be taken over from a lost holder whose guard covers it. Everything on lost nodes that the
    /// service needs, or that needs the service, must have ended too.
    pub(super) fn guarded_takeover_at(&self, cx: &GroupContext<'_>, name: &str) -> Option<Time> {
        let holder = self.lost_holder(name)?;
        self.lease_on(cx, name, holder)?;
        let chain = cx.state.order().ordered_with(name).into_iter();
        let lost = chain.filter_map(|name| Some((name, self.lost_holder(name)?)));
        lost.map(|(name, holder)| self.ended_at(cx, name, holder)).max()
    }

    /// The lost node that had a service.
    fn lost_holder(&self, name: &str) -> Option<NodeId> {
        let is_unit = matches!(self.ledger.given.get(name)?.key, ResourceKey::Unit(_));
        match self.ledger.slots.get(name)? {
            Slot::Lost { node } if is_unit => *node,
            _ => None,
        }
    }

    /// When a service has certainly ended on its lost holder, and on any node that may have taken it with its last
    /// messages. That node may not have been able to report that its guard covers the service.
    fn ended_at(&self, cx: &GroupContext<'_>, name: &str, holder: NodeId) -> Time {
        let ended = |(node, lost): (NodeId, Time)| {
            let lease = self.lease_on(cx, name, node).filter(|_| node == holder);
            lost + lease.map_or_else(|| self.unit_delay(name), |lease| lease + GUARD_MARGIN)
        };
        let losses = self.losses(cx).into_iter().filter(|(node, _)| self.may_have_taken(cx, *node, holder));
        losses.map(ended).max().unwrap_or_default()
    }

    /// The lease of a service on a node that is not in the ring. On others, what stops the services of a dead daemon
    /// renews their leases.
    fn lease_on(&self, cx: &GroupContext<'_>, name: &str, node: NodeId) -> Option<Duration> {
        let lease = self.ledger.leases.get(name, node)?;
        (!cx.membership.group.is_online(node)).then(|| Duration::from_millis(lease))
    }
}

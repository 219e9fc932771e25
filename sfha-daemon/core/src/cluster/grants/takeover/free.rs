//! From when no lost node can have a resource.

use std::time::Duration;

use crate::agreement::ledger::ResourceKey;
use crate::cluster::grants::Grants;
use crate::cluster::membership::GroupContext;
use crate::ids::NodeId;
use crate::time::Time;
use crate::timing::STOP_MARGIN;

/// Why a resource of a lost node is free at a certain time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Basis {
    /// All nodes that may have had it are harmless.
    Fenced,
    /// The state [records](crate::cluster::grants::absent) that the missing nodes hold nothing.
    Absent,
    /// The guard has ended it.
    Lease,
    /// The node has noticed the loss, and has had the time to release or stop it.
    Timeout,
}

/// What has to end first, if time alone does not free it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Gate {
    Maintenance,
    /// That member has yet to release it.
    Release(NodeId),
    /// No majority has closed that missing node.
    Lease(NodeId),
    Fencing,
}

impl Grants {
    /// When a resource of a lost node may be taken. Without fencing this follows the last loss of any node, since that
    /// node may have taken the resource with its last message.
    pub(crate) fn free_at(
        &self,
        cx: &GroupContext<'_>,
        name: &str,
        holder: Option<NodeId>,
    ) -> Result<(Time, Basis), Gate> {
        if cx.state.is_maintained(name) {
            return Err(Gate::Maintenance);
        }
        if self.ledger.stuck.get(name).is_some_and(|by| !self.fencing.is_fenced(cx, *by)) {
            return Err(Gate::Fencing);
        }
        if let Some(node) = self.ledger.stale_holder(name) {
            return Err(Gate::Release(node));
        }
        // A node that was removed is not fenced any more: time decides.
        let configured = holder.is_none_or(|node| cx.state.nodes.contains_key(&node));
        if cx.state.stonith.gates() && configured {
            return self
                .is_free_of(cx, holder)
                .then_some((self.ledger.agreed_at(), Basis::Fenced))
                .ok_or(Gate::Fencing);
        }
        self.last_lease_end(cx).map_err(Gate::Lease)?;
        let (unit_delay, losses) = (self.unit_delay(name), self.losses(cx));
        let last_loss = losses.values().copied().max().unwrap_or_default();
        if holder.is_some_and(|id| self.takeovers.lost.contains_key(&id)) {
            return Ok(earlier(last_loss + unit_delay, self.guarded_takeover_at(cx, name)));
        }
        if self.are_absences_recorded(cx) {
            // A node that was removed has no record.
            let removed = losses.into_iter().filter(|(node, _)| !cx.state.nodes.contains_key(node));
            let at = removed.map(|(_, lost)| lost + unit_delay).fold(self.ledger.agreed_at(), Time::max);
            return Ok((at, Basis::Absent));
        }
        // No member saw the holder go. It may have had quorum until a moment ago, with members that have left it
        // behind; or its daemon died a moment ago.
        let unseen = self.ledger.agreed_at() + cx.state.timing().unseen_loss_delay();
        let unseen = self.takeovers.nothing_runs_elsewhere_from(cx).map_or(unseen, |from| from.min(unseen));
        let remembered = self.remembered_delay(cx, name).filter(|_| holder.is_none());
        let since = last_loss.max(unseen);
        Ok(earlier(since + unit_delay, remembered.map(|delay| since + delay)))
    }

    /// With fencing: neither the lost holder has the resource, nor a node lost with or after it, which may have taken
    /// it with its last message. If the holder or its loss is unknown, every missing node must be harmless.
    fn is_free_of(&self, cx: &GroupContext<'_>, holder: Option<NodeId>) -> bool {
        let here = cx.membership.daemons();
        let may_have_it = |node: &&NodeId| self.takeovers.may_have(**node, holder, cx.state.timing());
        let mut away = cx.state.nodes.keys().filter(|node| !here.contains(node)).filter(may_have_it);
        away.all(|node| self.fencing.view(cx).is_harmless(*node))
    }

    /// How much longer than an address a service may run on a lost node.
    pub(crate) fn unit_delay(&self, name: &str) -> Duration {
        match self.ledger.given.get(name) {
            Some(given) if matches!(given.key, ResourceKey::Unit(_)) => {
                Duration::from_millis(given.gone_ms) + STOP_MARGIN
            }
            _ => Duration::ZERO,
        }
    }

    /// Until when a lost node may have a resource that no member knows it has. The ledger that the members agreed on
    /// since the loss covers services, except those created since.
    pub(crate) fn may_stray_until(&self, cx: &GroupContext<'_>, name: &str) -> Option<Time> {
        if cx.state.vips.contains_key(name) {
            return self.takeovers.unknown_vips_until(cx);
        }
        let strayed = self.takeovers.unknown_vips_until(cx).filter(|_| self.ledger.is_new(name))?;
        Some(strayed + self.unit_delay(name))
    }
}

fn earlier(timeout: Time, lease_end: Option<Time>) -> (Time, Basis) {
    lease_end.map_or((timeout, Basis::Timeout), |end| (end.min(timeout), Basis::Lease))
}

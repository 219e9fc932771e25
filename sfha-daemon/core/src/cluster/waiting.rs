//! What resources wait for before they start, and until when: for the status.

use sfha_proto::status::{ClusterStatus, LongerWait, WaitCause, WaitsFor};

use crate::agreement::ledger::{ResourceKey, Slot};
use crate::cluster::Cluster;
use crate::ids::NodeId;
use crate::time::Time;

impl Cluster {
    /// What a resource waits for, if it does.
    pub(crate) fn waits_for(&self, name: &str) -> Option<WaitsFor> {
        let waits = |code, name, longer| Some(WaitsFor { code, name, longer });
        if !self.is_operational() {
            return None;
        }
        if let Some(waits) = self.waits_for_copy(name).filter(|_| !self.state.is_maintained(name)) {
            return Some(waits);
        }
        match self.ledger.slots.get(name)? {
            Slot::Lost { .. } | Slot::Held { active: false, .. } if self.state.is_maintained(name) => {
                waits(WaitCause::Maintenance, None, None)
            }
            Slot::Lost { node } => {
                let named = node.map(|node| self.state.node_name(node));
                let is_gated = self.state.stonith.gates() || self.ledger.stuck.contains_key(name);
                match is_gated {
                    true => waits(WaitCause::Fencing, named, None),
                    false => waits(WaitCause::NodeMayStillRunIt, named, self.why_longer(name, *node)),
                }
            }
            Slot::Held { active: false, .. } => {
                let mut firsts = self.state.order().firsts(name).iter();
                let doubted = || self.doubted_vip(name).filter(|_| self.state.services.contains_key(name));
                let first = firsts.find(|first| !self.ledger.is_active(first)).or_else(doubted)?;
                waits(WaitCause::Dependency, Some(first.clone()), None)
            }
            Slot::Held { .. } | Slot::Free => None,
        }
    }

    /// Why the others wait until a service must have been stopped, instead of the end of its lease.
    pub(crate) fn why_longer(&self, name: &str, holder: Option<NodeId>) -> Option<LongerWait> {
        let is_unit = matches!(self.ledger.given.get(name)?.key, ResourceKey::Unit(_));
        let Some(leases) = self.ledger.leases.as_ref().filter(|_| is_unit) else {
            return is_unit.then_some(LongerWait::OldVersion);
        };
        let is_covered = holder.is_some_and(|holder| leases.get(name, holder).is_some());
        (!is_covered).then_some(LongerWait::NotCovered)
    }

    /// When a resource that waits may start; `None` if that does not depend on time.
    pub(crate) fn waits_until(&self, name: &str, depth: usize) -> Option<Time> {
        let waits = self.waits_for(name).filter(|_| depth <= self.state.constraints.len())?;
        match (waits.code, self.ledger.slots.get(name)) {
            (WaitCause::NodeMayStillRunIt, Some(Slot::Lost { node })) => self.takeover_at(name, *node),
            (WaitCause::Dependency, _) => self.waits_until(&waits.name?, depth + 1),
            _ => None,
        }
    }

    /// Adds these times to a status of this node. `began` is the Unix time in milliseconds at which the core's clock was
    /// zero.
    pub fn add_waits(&self, status: &mut ClusterStatus, began: i64) {
        let until =
            |name: &str| Some(self.waits_until(name, 0)?.ms_from(Time::default()).saturating_add(began));
        for vip in status.vips.iter_mut().filter(|vip| vip.waits_for.is_some()) {
            vip.waits_until = until(&vip.name);
        }
        for service in status.services.iter_mut().filter(|service| service.waits_for.is_some()) {
            service.waits_until = until(&service.name);
        }
    }
}

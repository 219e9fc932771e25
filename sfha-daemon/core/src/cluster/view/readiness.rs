//! Which nodes could take each resource now, from all that the members report about themselves.
//!
//! A node that placement rules out is not ready. This file adds the details, and what placement only avoids.

use sfha_proto::readiness::{NotReady, Obstacle};
use sfha_proto::status::ClusterStatus;

use super::View;
use crate::agreement::impairments::Impairment;
use crate::agreement::message::StandbyUnit;
use crate::ids::NodeId;

/// A reason, and what it is about.
type Found = Option<(Obstacle, Option<String>)>;

impl View<'_> {
    /// Fills in `ready_on` and `not_ready`. Without an agreed ledger nothing is known.
    pub(super) fn add_readiness(&self, status: &mut ClusterStatus) {
        if !self.membership.is_operational() {
            return;
        }
        let ClusterStatus { nodes, vips, services, .. } = status;
        for node in nodes.iter() {
            let general = match (node.online, node.daemon, node.standby) {
                (false, ..) => Some((Obstacle::Offline, None)),
                (_, false, _) => Some((Obstacle::NoDaemon, None)),
                (.., true) => Some((Obstacle::Standby, None)),
                _ => self.unranked(node.id).or_else(|| self.failing_check(node.id)),
            };
            let of_services = match self.local.conditions.condition_of(self, node.id) {
                _ if node.disk.is_some() => Some((Obstacle::Disk, None)),
                Some(condition) if condition.is_guard_down => Some((Obstacle::NoGuard, None)),
                _ => None,
            };
            let note =
                |resource: &str, found: Found, ready_on: &mut Vec<_>, not_ready: &mut Vec<_>| match found {
                    Some((reason, name)) => {
                        let starts_partly = self.is_partial(resource, &reason);
                        not_ready.push(NotReady { node: node.name.clone(), reason, name, starts_partly });
                    }
                    None => ready_on.push(node.name.clone()),
                };

            for vip in vips.iter_mut() {
                let is_refused = vip.carrier.get(&node.name).is_some_and(|report| report.error.is_some());
                let detail = general.clone().or_else(|| self.vip_obstacle(&vip.name, node.id, is_refused));
                note(
                    &vip.name,
                    self.obstacle(&vip.name, node.id, detail),
                    &mut vip.ready_on,
                    &mut vip.not_ready,
                );
            }
            for service in services.iter_mut() {
                let detail = general.clone().or_else(|| self.service_obstacle(&service.name, node.id));
                let found = self.obstacle(&service.name, node.id, detail).or_else(|| of_services.clone());
                let found = found.or_else(|| self.data_left_behind(&service.name, node.id));
                note(&service.name, found, &mut service.ready_on, &mut service.not_ready);
            }
        }
    }

    fn is_partial(&self, name: &str, obstacle: &Obstacle) -> bool {
        self.state.services.get(name).is_some_and(|it| obstacle.is_partial(it.is_docker()))
    }

    /// The verdict of placement, unless `detail` says more.
    fn obstacle(&self, name: &str, node: NodeId, detail: Found) -> Found {
        match self.ledger.obstacle(self.state, self.state.order(), name, node) {
            Some(meant @ (Obstacle::Excluded | Obstacle::Witness)) => Some((meant, None)),
            // The copies of a stopped service report no position.
            Some(Obstacle::NotInSync) if self.state.stopped.contains(name) => detail,
            Some(Obstacle::Failed) if self.state.services.contains_key(name) => {
                detail.or_else(|| Some((Obstacle::Failed, Some(name.to_owned()))))
            }
            verdict => detail.or(verdict.map(|obstacle| (obstacle, None))),
        }
    }

    /// Why placement gives nothing to a member that is not in standby.
    fn unranked(&self, node: NodeId) -> Found {
        if self.ledger.ranks().contains(node) {
            None
        } else if self.ledger.leaving.contains(&node) {
            Some((Obstacle::NoDaemon, None))
        } else {
            // With working disks, its return is recorded within moments.
            self.log.failed_disk(self).map(|_| (Obstacle::NotRecorded, None))
        }
    }

    fn failing_check(&self, node: NodeId) -> Found {
        let check = self.ledger.failing_check(self.state, node)?;
        Some((Obstacle::CheckFailed, Some(check.clone())))
    }

    /// `is_refused`: the node's last call to the provider has failed.
    fn vip_obstacle(&self, vip: &str, node: NodeId, is_refused: bool) -> Found {
        match self.ledger.impairment(self.state.order(), vip, node) {
            Some(Impairment::Interface) => {
                Some((Obstacle::NoInterface, self.state.vips.get(vip).and_then(|vip| vip.interface.clone())))
            }
            Some(Impairment::Link(name) | Impairment::Tracked(name)) => Some((Obstacle::NoLink, Some(name))),
            Some(Impairment::Gateway(address)) => Some((Obstacle::NoGateway, Some(address.to_string()))),
            Some(Impairment::Check(name)) => Some((Obstacle::CheckFailed, Some(name))),
            _ if is_refused => Some((Obstacle::Provider, None)),
            Some(Impairment::Unchecked(name))
                if self.ledger.is_barred(self.state, self.state.order(), vip, node) =>
            {
                Some((Obstacle::CheckPending, Some(name)))
            }
            // It would get the VIP if the holder failed.
            Some(Impairment::Unchecked(_) | Impairment::Recovering(_)) | None => None,
        }
    }

    fn service_obstacle(&self, name: &str, node: NodeId) -> Found {
        let service = self.state.services.get(name)?;
        let standby_unit = self.ledger.standby_units.get(name).and_then(|nodes| nodes.get(&node));
        let lack = self.local.conditions.condition_of(self, node).and_then(|it| it.lacks.get(name)).cloned();
        if self.ledger.lacks_unit(name, node) {
            Some((Obstacle::NoUnit, Some(service.unit.clone())))
        } else if lack.as_ref().is_some_and(|(it, _)| !self.is_partial(name, it)) {
            lack
        } else if let Some(obstacle) = self.copy_obstacle(name, node) {
            Some((obstacle, None))
        } else if matches!(standby_unit, Some(StandbyUnit::Failed(_))) {
            Some((Obstacle::StandbyUnit, service.standby_unit.clone()))
        } else {
            // This comes last, because such a node counts as one that takes over.
            lack
        }
    }

    /// What a takeover by that node would leave behind. Only the holder knows: a share may be mounted there alone.
    fn data_left_behind(&self, name: &str, node: NodeId) -> Found {
        self.state.services.get(name).filter(|service| !service.local_data)?;
        let holder = self.ledger.holder(name).filter(|holder| *holder != node)?;
        Some((
            Obstacle::LocalData,
            Some(self.local.conditions.condition_of(self, holder)?.local_data.get(name)?.join(", ")),
        ))
    }
}

//! What will become of something that does not work: whether that is intended, passes by itself, or needs an operator.

use crate::carrier::CarrierState;
use crate::fencing::{FencingPhase, NodeFencing};
use crate::readiness::Obstacle;
use crate::replication::{CopyState, CopyStatus, DriverProblem};
use crate::status::{
    ClusterStatus, ConstraintStatus, HealthStatus, ResourceProblem, ServiceState, ServiceStatus, VipState,
    VipStatus, WaitCause, WaitsFor,
};

/// The longest chain of dependencies that is followed.
const MAX_DEPTH: usize = 16;

/// What will become of a resource that is not active.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Prospect {
    /// An operator has stopped it, or a service that it needs.
    Intended,
    /// The cluster starts, moves or retries it.
    Coming,
    NeedsOperator,
}

impl Prospect {
    #[must_use]
    pub fn is_urgent(self) -> bool {
        self == Self::NeedsOperator
    }

    fn coming_if(is_coming: bool) -> Self {
        if is_coming { Self::Coming } else { Self::NeedsOperator }
    }
}

#[must_use]
pub fn service(service: &ServiceStatus, status: &ClusterStatus) -> Prospect {
    of_service(service, status, MAX_DEPTH)
}

#[must_use]
pub fn vip(vip: &VipStatus, status: &ClusterStatus) -> Prospect {
    of_vip(vip, status, MAX_DEPTH)
}

/// The failed check of a service that is being restarted or moved needs no operator.
#[must_use]
pub fn failed_check(check: &HealthStatus, status: &ClusterStatus) -> Prospect {
    let checked = status.services.iter().find(|it| Some(&it.name) == check.service.as_ref());
    checked
        .filter(|it| it.state != ServiceState::Active)
        .map_or(Prospect::NeedsOperator, |it| service(it, status))
}

/// `None` unless a provider has yet to confirm that it routes the VIP to its holder.
#[must_use]
pub fn route(vip: &VipStatus) -> Option<Prospect> {
    vip.holder.as_ref().filter(|_| vip.via.has_provider())?;
    match vip.carrier_state {
        CarrierState::Here => None,
        CarrierState::Moving => Some(Prospect::Coming),
        CarrierState::Elsewhere => Some(Prospect::NeedsOperator),
        CarrierState::Unknown => {
            Some(Prospect::coming_if(vip.holder_report().is_some_and(|it| it.routed_here)))
        }
    }
}

/// `None` if the copy works and keeps up. The cluster never replaces other data by itself.
#[must_use]
pub fn copy(service: &ServiceStatus, copy: &CopyStatus) -> Option<Prospect> {
    let is_well =
        copy.problem.is_none() && (service.works(copy) || service.stopped && service.keeps_up(copy));
    (!is_well).then(|| Prospect::coming_if(copy.state != CopyState::Foreign))
}

/// What an operator has to do for a replicated service that no copy can serve.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rescue {
    RestoreFiles,
    AcceptLoss,
}

/// `None` unless the service waits for a copy that will not come by itself.
#[must_use]
pub fn rescue(service: &ServiceStatus) -> Option<Rescue> {
    use DriverProblem::{FolderChanged, FolderInUse, Incomplete, ReplicaRefusesLogin};
    let may_come = |copy: &CopyStatus| {
        let problem = copy.problem.as_ref().map(|it| it.parts().0);
        let is_intact = matches!(problem, Some(ReplicaRefusesLogin | FolderInUse | FolderChanged));
        let is_held_back =
            service.not_ready.iter().any(|it| it.node == copy.node && it.reason == Obstacle::Standby);
        service.is_in_sync(&copy.node) && (copy.state == CopyState::Starting || is_intact || is_held_back)
    };
    // Before the first copy exists, no node could take over, even if a loss of data were accepted.
    let has_data = |copy: &CopyStatus| copy.state != CopyState::Unknown && copy.problem != Some(Incomplete);
    let is_restored = !service.folders.is_empty() && service.in_sync.as_ref().is_some_and(Vec::is_empty);
    if !service.waits_for_copy() {
        None
    } else if is_restored && service.copies.iter().all(|it| it.problem == Some(Incomplete)) {
        Some(Rescue::RestoreFiles)
    } else {
        let could_serve = service.folders.is_empty() || service.copies.iter().any(has_data);
        (could_serve && !service.copies.iter().any(may_come)).then_some(Rescue::AcceptLoss)
    }
}

/// Whether a fencing goes no further without an operator.
#[must_use]
pub fn is_fencing_stuck(status: &ClusterStatus) -> bool {
    status.fencing.nodes.iter().any(|node: &NodeFencing| {
        node.watchdog_ms.is_none()
            && (node.phase == Some(FencingPhase::Failed) || node.held.is_some() && node.next_ms.is_none())
    })
}

fn of_service(service: &ServiceStatus, status: &ClusterStatus, depth: usize) -> Prospect {
    let is_stuck = !service.remains.is_empty() || service.problem == Some(ResourceProblem::StopFailed);
    let is_maintained = status.maintenance || service.maintenance;
    match (&service.state, &service.waits_for) {
        _ if is_stuck || status.is_cut_off() => Prospect::NeedsOperator,
        _ if service.stopped => Prospect::Intended,
        // During a maintenance, the unit belongs to the operator.
        (ServiceState::Stopped, _) if is_maintained && service.holder.is_some() => Prospect::Intended,
        (ServiceState::Stopping | ServiceState::Unknown | ServiceState::Other(_), _) => Prospect::Coming,
        _ if rescue(service).is_some() => Prospect::NeedsOperator,
        (_, Some(waits)) => of_wait(waits, status, depth),
        (ServiceState::Failed, None) => Prospect::coming_if(!is_maintained && service.retrying),
        (ServiceState::Stopped, None) if service.target.is_none() => without_node(&service.name, status),
        (ServiceState::Stopped, None) => Prospect::coming_if(!is_maintained),
        _ => Prospect::Coming,
    }
}

fn of_vip(vip: &VipStatus, status: &ClusterStatus, depth: usize) -> Prospect {
    match (vip.state, &vip.waits_for) {
        (VipState::Releasing | VipState::Unknown, _) => Prospect::Coming,
        _ if status.is_cut_off() => Prospect::NeedsOperator,
        (VipState::Failed | VipState::Conflict, _) => Prospect::NeedsOperator,
        (VipState::Stopped, _) if depth > 0 && goes_with_coming_copy(&vip.name, status, depth - 1) => {
            Prospect::Coming
        }
        (VipState::Stopped, _) => without_node(&vip.name, status),
        (_, Some(waits)) => of_wait(waits, status, depth),
        (VipState::Acquiring, None) => Prospect::coming_if(!status.maintenance),
        (VipState::Waiting, None) => Prospect::coming_if(!status.maintenance && !is_fencing_stuck(status)),
        _ => Prospect::Coming,
    }
}

fn of_wait(waits: &WaitsFor, status: &ClusterStatus, depth: usize) -> Prospect {
    match waits.code {
        WaitCause::Dependency if depth > 0 => {
            let name = waits.name.as_deref().unwrap_or_default();
            let service = status.services.iter().find(|it| it.name == name);
            let vip = status.vips.iter().find(|it| it.name == name);
            (service.map(|it| of_service(it, status, depth - 1)))
                .or_else(|| vip.map(|it| of_vip(it, status, depth - 1)))
                .unwrap_or(Prospect::Coming)
        }
        WaitCause::Fencing => Prospect::coming_if(!is_fencing_stuck(status)),
        // The nodes that have the data are lost or on standby, unless a copy is starting.
        WaitCause::CurrentCopy => {
            let named = |name: &str| waits.name.iter().flat_map(|it| it.split(", ")).any(|it| it == name);
            Prospect::coming_if(status.nodes.iter().any(|it| named(&it.name) && it.is_in_service()))
        }
        WaitCause::Record => Prospect::coming_if(status.nodes.iter().all(|node| node.disk.is_none())),
        WaitCause::Dependency | WaitCause::Maintenance | WaitCause::FailureExpiry => Prospect::NeedsOperator,
        _ => Prospect::Coming,
    }
}

/// The VIP of a replicated service has no node until a copy is ready.
fn goes_with_coming_copy(vip: &str, status: &ClusterStatus, depth: usize) -> bool {
    let goes_with = |service: &&ServiceStatus| {
        status.constraints.iter().any(|it| matches!(it, ConstraintStatus::Colocation { resource, with } if *resource == service.name && with == vip))
    };
    let mut replicated =
        status.services.iter().filter(|it| it.in_sync.is_some() && it.state == ServiceState::Stopped);
    replicated.find(goes_with).is_some_and(|it| of_service(it, status, depth) == Prospect::Coming)
}

/// A resource without a node is down on purpose if it goes with a service that is.
fn without_node(name: &str, status: &ClusterStatus) -> Prospect {
    let mut bound: Vec<&str> =
        status.services.iter().filter(|it| it.stopped).map(|it| it.name.as_str()).collect();
    let mut done = 0;
    while let Some(stopped) = bound.get(done).copied() {
        for constraint in &status.constraints {
            if let ConstraintStatus::Colocation { resource: then, with: first }
            | ConstraintStatus::Order { first, then } = constraint
                && first == stopped
                && !bound.contains(&then.as_str())
            {
                bound.push(then);
            }
        }
        done += 1;
    }
    if bound.contains(&name) { Prospect::Intended } else { Prospect::NeedsOperator }
}

//! Red means that an operator has to act. What is intended, or what the cluster mends by itself, is a warning.

use sfha_proto::fencing::{FencingPhase, NodeFencing};
use sfha_proto::status::{
    ClusterStatus, ConstraintStatus, HealthStatus, ResourceProblem, ServiceState, ServiceStatus, VipState,
    VipStatus, WaitCause, WaitsFor,
};

use super::{Tone, copies, is_cut_off};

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
    pub fn tone(self) -> Tone {
        if self == Self::NeedsOperator { Tone::Bad } else { Tone::Warn }
    }

    fn coming_if(is_coming: bool) -> Self {
        if is_coming { Self::Coming } else { Self::NeedsOperator }
    }
}

pub fn service(service: &ServiceStatus, status: &ClusterStatus) -> Prospect {
    of_service(service, status, MAX_DEPTH)
}

pub fn vip(vip: &VipStatus, status: &ClusterStatus) -> Prospect {
    of_vip(vip, status, MAX_DEPTH)
}

/// The tone of a check that fails. That of a service which is being restarted or moved needs no operator.
pub fn failed_check(check: &HealthStatus, status: &ClusterStatus) -> Tone {
    let checked = status.services.iter().find(|it| Some(&it.name) == check.service.as_ref());
    checked.filter(|it| it.state != ServiceState::Active).map_or(Tone::Bad, |it| service(it, status).tone())
}

/// Whether a fencing goes no further without an operator.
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
        _ if is_stuck || is_cut_off(status) => Prospect::NeedsOperator,
        _ if service.stopped => Prospect::Intended,
        // During a maintenance, the unit belongs to the operator.
        (ServiceState::Stopped, _) if is_maintained && service.holder.is_some() => Prospect::Intended,
        _ if copies::advice(service).iter().any(|(tone, _)| *tone == Tone::Bad) => Prospect::NeedsOperator,
        (_, Some(waits)) => of_wait(waits, status, depth),
        (ServiceState::Failed, None) => Prospect::coming_if(!is_maintained && service.retrying),
        (ServiceState::Stopped, None) if service.target.is_none() => without_node(&service.name, status),
        (ServiceState::Stopped, None) => Prospect::coming_if(!is_maintained),
        _ => Prospect::Coming,
    }
}

fn of_vip(vip: &VipStatus, status: &ClusterStatus, depth: usize) -> Prospect {
    match (vip.state, &vip.waits_for) {
        _ if is_cut_off(status) => Prospect::NeedsOperator,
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

//! Which findings count as trouble, and for how long they have to last. Planned work is no trouble.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::alert::Trouble;
use sfha_proto::findings::{Fault, findings};
use sfha_proto::history::{EventKind, HistoryEvent};
use sfha_proto::operation::OperationKind;
use sfha_proto::readiness::{NotReady, Obstacle, Readiness};
use sfha_proto::replication::{CopyStatus, CopyWarningCode};
use sfha_proto::status::{ClusterStatus, ContainerProblem, Phase, ServiceState, ServiceStatus};

use crate::agreement::placement::Constraints;
use crate::state::ClusterState;

/// The wait before a lost node is reported. It is longer than a restart of Corosync.
const LOST: Duration = Duration::from_secs(5);

/// The wait before a failed or unhealthy service is reported. It is longer than one restart of a service.
const BROKEN: Duration = Duration::from_secs(15);

/// The wait for troubles that may pass.
/// It is longer than an upgrade of the daemon, a join, or the gap between the boots of two nodes.
const PASSING: Duration = Duration::from_secs(60);

/// The wait before a loss of protection, or a start that does not end, is reported.
const LASTING: Duration = Duration::from_secs(300);

/// The wait before a node that does not return from planned work is reported.
const OVERDUE: Duration = Duration::from_secs(3600);

pub(super) type Troubles = BTreeMap<Trouble, Duration>;

/// Returns the present troubles, each with the time that it has to last before it is reported. `met` names the nodes
/// whose daemons this node has seen since it gained quorum.
pub(super) fn find(state: &ClusterState, status: &ClusterStatus, met: &BTreeSet<String>) -> Troubles {
    if status.phase != Phase::Operational {
        return [(Trouble::Quorum, if is_planned(status, &status.node) { OVERDUE } else { PASSING })].into();
    }
    let order = Constraints::of(state);
    let is_left_alone = |name: &str| {
        let has_holder = status.readiness().any(|it| it.name == name && it.holder.is_some());
        is_worked_on(status, name) || (!has_holder && order.is_stopped_on_purpose(state, name))
    };
    let troubles = findings(status).into_iter().filter_map(|it| trouble(&it.fault, status, met));
    troubles.filter(|(it, _)| !it.resource().is_some_and(is_left_alone)).collect()
}

/// The trouble that a fault is while this node is operational; `None` if the fault sends no alert.
fn trouble(fault: &Fault<'_>, status: &ClusterStatus, met: &BTreeSet<String>) -> Option<(Trouble, Duration)> {
    use CopyWarningCode::{ArchiveFails, Differs, LowSpace, VolumeFails, VolumeFilling};
    match *fault {
        Fault::Offline(node) | Fault::NoDaemon(node) => {
            let time = if node.online || !met.contains(&node.name) { PASSING } else { LOST };
            Some((
                Trouble::Node(node.name.clone()),
                if is_planned(status, &node.name) { OVERDUE } else { time },
            ))
        }
        Fault::TooOld(node) => Some((Trouble::Unprotected(node.name.clone()), PASSING)),
        Fault::DiskFull(node) | Fault::DiskFailed(node) | Fault::DiskStalled(node) => {
            Some((Trouble::Disk(node.name.clone()), PASSING))
        }
        Fault::OperationFailed(it) => {
            it.id.filter(|_| it.kind == OperationKind::Drill).map(|id| (Trouble::Drill(id), Duration::ZERO))
        }
        Fault::DeviceSilent(..) => Some((Trouble::Device, LASTING)),
        Fault::FencingTestFails => Some((Trouble::Fencing, LASTING)),
        Fault::VipDown(vip, _)
        | Fault::VipConflict(vip, _)
        | Fault::VipDegraded(vip, _)
        | Fault::NotRouted(vip) => outage(status, &vip.name),
        Fault::ServiceDown(service, _)
        | Fault::WritesWait(service)
        | Fault::ContainersDown(service)
        | Fault::ServiceProblem(service)
        | Fault::StopFailed(service) => outage(status, &service.name),
        Fault::CheckFails(check) | Fault::CheckPending(check) if let Some(name) = &check.service => {
            outage(status, name)
        }
        Fault::CheckFails(check) | Fault::CheckPending(check) => {
            let fails =
                check.nodes.iter().any(|(node, passes)| *passes == Some(false) && !is_planned(status, node));
            fails.then(|| (Trouble::Check(check.name.clone()), PASSING))
        }
        Fault::CopyUnfit(service, copy) => {
            late_copy(status, service, copy).filter(|_| !service.keeps_up(copy))
        }
        Fault::CopyWarns(service, copy, warning) => match warning.code {
            LowSpace | VolumeFilling => {
                is_in_service(status, copy).then(|| (Trouble::Space(service.name.clone()), PASSING))
            }
            ArchiveFails | Differs | VolumeFails => late_copy(status, service, copy),
            _ => None,
        },
        Fault::MissingTie(service, _) => Some((Trouble::Unprotected(service.name.clone()), LASTING)),
        Fault::NotReady(resource, obstacle) => leaves_alone(status, resource, obstacle)
            .then(|| (Trouble::Unprotected(resource.name.to_owned()), LASTING)),
        // These come with a loss of quorum, of a node or of a resource, which is reported instead.
        Fault::Outdated | Fault::Cloned(_) | Fault::SteppedOut(_) | Fault::LeftRing | Fault::NoQuorum => None,
        Fault::NotOperational | Fault::CutOff | Fault::ServesByLease | Fault::Unseen | Fault::NoLeader => {
            None
        }
        Fault::WatchdogExpires(_) | Fault::FencingFailed(_) | Fault::FencingStorm | Fault::FencingPending => {
            None
        }
        Fault::AloneInConflict | Fault::PeersSilent | Fault::SinglePoint(_) | Fault::LastNode => None,
        Fault::ProviderFails(_) | Fault::StandbyUnitFailed(..) => None,
        // This one ends when the VIP moves away, which an alert would report as a repair.
        Fault::ContainerUncovered(_) => None,
        // The drill has sent its own alert.
        Fault::DrillFailed(..) => None,
        // An operator has asked for these.
        Fault::RotatingSecrets(_) | Fault::Maintenance | Fault::Maintained | Fault::OperationRuns(_) => None,
        Fault::MixedVersions | Fault::Standby | Fault::FencingDryRun | Fault::ServiceStopped(_) => None,
        // These can wait until an operator reads the status.
        Fault::AlertsFail(_) | Fault::ConfigInvalid | Fault::LinkDown(_) | Fault::NeedsLine(..) => None,
        Fault::NarrowPath(..) | Fault::OnlyServer | Fault::OneNode | Fault::TwoVotes | Fault::EvenVotes => {
            None
        }
        Fault::FencingGap(_) | Fault::CriticalSite(_) | Fault::NodesTooFar(_) | Fault::DeviceTooFar(..) => {
            None
        }
    }
}

/// Whether an operator has prepared the cluster for the absence of that node.
pub(super) fn is_planned(status: &ClusterStatus, node: &str) -> bool {
    status.maintenance || status.nodes.iter().any(|it| it.name == node && it.standby)
}

/// Whether an operator or an operation is at work on a resource.
pub(super) fn is_worked_on(status: &ClusterStatus, name: &str) -> bool {
    let mut running = status.operations.iter().filter(|it| it.id.is_some() && !it.has_ended());
    status.is_maintained(name)
        || running
            .any(|it| it.name == name || it.trials.iter().flat_map(|it| &it.resources).any(|it| it == name))
}

fn outage(status: &ClusterStatus, name: &str) -> Option<(Trouble, Duration)> {
    let service = status.services.iter().find(|it| it.name == name);
    status
        .works_on(name)
        .is_none()
        .then(|| (Trouble::Resource(name.to_owned()), service.map_or(PASSING, patience)))
}

/// Whether a resource works, but has no other node because of that obstacle.
fn leaves_alone(status: &ClusterStatus, resource: Readiness<'_>, found: &NotReady) -> bool {
    // A missing node, a failure and a copy that is behind are reported as separate troubles.
    !matches!(found.reason, Obstacle::NotInSync | Obstacle::TooFewNodes | Obstacle::Disk | Obstacle::Failed)
        && status.works_on(resource.name).is_some_and(|holder| *holder != found.node)
        && resource.ready_on.iter().all(|node| resource.holder == Some(node))
}

fn patience(service: &ServiceStatus) -> Duration {
    let problems = &service.container_problems;
    if service.problem.is_none() && problems.values().any(ContainerProblem::is_meant) {
        // As for a nightly backup. Checks and other containers may fail meanwhile.
        OVERDUE
    } else if service.state == ServiceState::Failed || service.healthy == Some(false) {
        BROKEN
    } else if service.problem.is_some()
        || !problems.is_empty()
        || (service.holder.is_none() && service.target.is_none())
    {
        PASSING
    } else {
        LASTING
    }
}

fn is_in_service(status: &ClusterStatus, copy: &CopyStatus) -> bool {
    status.nodes.iter().any(|it| it.name == copy.node && it.is_in_service())
}

fn late_copy(
    status: &ClusterStatus,
    service: &ServiceStatus,
    copy: &CopyStatus,
) -> Option<(Trouble, Duration)> {
    // The first copy of many files takes a long time, so it gets a day.
    let is_first = status.operations.iter().any(|it| it.name == service.name && !it.has_ended());
    (service.holder.is_some() && is_in_service(status, copy))
        .then(|| (Trouble::Copy(service.name.clone()), if is_first { 24 * OVERDUE } else { LASTING }))
}

/// Returns the trouble that made a resource change its holder in `event`. Such a failure is an incident, however short
/// it was. `root` is the first event in the chain of causes.
#[must_use]
pub fn cause_of_move(status: &ClusterStatus, event: &HistoryEvent, root: &HistoryEvent) -> Option<Trouble> {
    let is_move = matches!(event.kind, EventKind::VipMoved | EventKind::ServiceMoved) && !event.fetched;
    // A later move back to the failed node is in the same chain, so only a move away from that node counts.
    let node =
        event.from.as_ref().filter(|from| is_move && root.node.as_ref().is_none_or(|it| it == *from))?;
    let name = event.resource.as_ref()?;
    match root.kind {
        EventKind::NodeLost | EventKind::DaemonLost => Some(Trouble::Node(node.clone())),
        _ if is_worked_on(status, name) => None,
        EventKind::ServiceFailed | EventKind::VipDegraded => root.resource.clone().map(Trouble::Resource),
        EventKind::CheckFailed => {
            let check = status.health.iter().find(|it| root.resource.as_ref() == Some(&it.name))?;
            Some(check.service.clone().map_or_else(|| Trouble::Check(check.name.clone()), Trouble::Resource))
        }
        _ => None,
    }
}

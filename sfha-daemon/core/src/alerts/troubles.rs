//! What counts as trouble, and for how long it has to last. Planned work is no trouble.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::alert::Trouble;
use sfha_proto::history::{EventKind, HistoryEvent};
use sfha_proto::operation::{OperationKind, OperationProblem};
use sfha_proto::readiness::Obstacle;
use sfha_proto::replication::CopyWarningCode;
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
    let is_planned =
        |name: &str| status.maintenance || status.nodes.iter().any(|it| it.name == name && it.standby);
    if status.phase != Phase::Operational {
        return [(Trouble::Quorum, if is_planned(&status.node) { OVERDUE } else { PASSING })].into();
    }
    let mut found = Troubles::new();
    for node in &status.nodes {
        let time = match () {
            () if is_planned(&node.name) => OVERDUE,
            () if node.online || !met.contains(&node.name) => PASSING,
            () => LOST,
        };
        found.extend((!node.online || !node.daemon).then(|| (Trouble::Node(node.name.clone()), time)));
        found.extend(node.disk.is_some().then(|| (Trouble::Disk(node.name.clone()), PASSING)));
    }
    let drills = status.operations.iter().filter(|it| it.kind == OperationKind::Drill);
    let failed = drills.filter(|it| it.problem.as_ref().is_some_and(|it| *it != OperationProblem::Cancelled));
    found.extend(failed.filter_map(|it| Some((Trouble::Drill(it.id?), Duration::ZERO))));
    found.extend(status.quorum.device.iter().flat_map(|it| &it.problem).map(|_| (Trouble::Device, LASTING)));
    found.extend(status.fencing.alerts.first().map(|_| (Trouble::Fencing, LASTING)));
    for check in status.health.iter().filter(|it| it.service.is_none()) {
        let fails = check.nodes.iter().any(|(node, passes)| *passes == Some(false) && !is_planned(node));
        found.extend(fails.then(|| (Trouble::Check(check.name.clone()), PASSING)));
    }
    add_resources(state, status, &mut found);
    found
}

/// Whether an operator or an operation is at work on a resource.
pub(super) fn is_worked_on(status: &ClusterStatus, name: &str) -> bool {
    let mut running = status.operations.iter().filter(|it| it.id.is_some() && !it.has_ended());
    status.is_maintained(name)
        || running
            .any(|it| it.name == name || it.trials.iter().flat_map(|it| &it.resources).any(|it| it == name))
}

fn add_resources(state: &ClusterState, status: &ClusterStatus, found: &mut Troubles) {
    let order = Constraints::of(state);
    for it in status.readiness().filter(|it| !is_worked_on(status, it.name)) {
        let service = status.services.iter().find(|service| service.name == it.name);
        if it.holder.is_none() && order.is_stopped_on_purpose(state, it.name) {
            continue;
        }
        if status.works_on(it.name).is_none() {
            found.insert(Trouble::Resource(it.name.to_owned()), service.map_or(PASSING, patience));
        }
        // A missing node and a copy that is behind are reported as separate troubles, so they do not count here.
        let mut others = it
            .not_ready
            .iter()
            .filter(|node| it.holder != Some(&node.node) && status.works_on(it.name).is_some());
        let has_obstacle = others.any(|it| {
            !it.reason.is_expected()
                && !matches!(
                    it.reason,
                    Obstacle::NotInSync | Obstacle::TooFewNodes | Obstacle::Disk | Obstacle::Failed
                )
        });
        let is_alone = it.ready_on.iter().all(|node| it.holder == Some(node));
        if (has_obstacle && is_alone) || service.is_some_and(|it| it.missing_tie.is_some()) {
            found.insert(Trouble::Unprotected(it.name.to_owned()), LASTING);
        }
        service.into_iter().for_each(|it| add_copies(status, it, found));
    }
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

fn add_copies(status: &ClusterStatus, service: &ServiceStatus, found: &mut Troubles) {
    use CopyWarningCode::{ArchiveFails, Differs, LowSpace, VolumeFails, VolumeFilling};
    for copy in service
        .copies
        .iter()
        .filter(|copy| status.nodes.iter().any(|it| it.name == copy.node && it.is_in_service()))
    {
        let has = |codes: &[CopyWarningCode]| copy.warnings.iter().any(|it| codes.contains(&it.code));
        found
            .extend(has(&[LowSpace, VolumeFilling]).then(|| (Trouble::Space(service.name.clone()), PASSING)));
        if service.holder.is_some() && (!service.keeps_up(copy) || has(&[ArchiveFails, Differs, VolumeFails]))
        {
            // The first copy of many files takes a long time, so it gets a day.
            let is_first = status.operations.iter().any(|it| it.name == service.name && !it.has_ended());
            found.insert(Trouble::Copy(service.name.clone()), if is_first { 24 * OVERDUE } else { LASTING });
        }
    }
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

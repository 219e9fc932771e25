//! The rules about the cluster as a whole, its nodes, its network and its fencing.

use std::collections::BTreeSet;

use super::Subject::{Cluster, Fencing, Mesh, Node};
use super::{Fault, Findings, Severity};
use crate::compat::Release;
use crate::config::FileState;
use crate::fencing::FencingPhase;
use crate::operation::{OperationProblem, OperationStep};
use crate::prospect::is_fencing_stuck;
use crate::status::{ClusterStatus, DiskFault, Phase, ServiceState, VipState};

/// Finds what may explain the state of the resources.
pub(super) fn find_causes<'a>(status: &'a ClusterStatus, found: &mut Findings<'a>) {
    membership(status, found);
    planned_work(status, found);
    stuck_fencing(status, found);
    nodes(status, found);
}

pub(super) fn find_others<'a>(status: &'a ClusterStatus, found: &mut Findings<'a>) {
    if status.mesh.enabled && status.mesh.connected < status.mesh.peers {
        found.warning(&Mesh, Fault::PeersSilent);
    }
    for link in status.links.iter().filter(|it| !it.down.is_empty()) {
        found.warning(&Mesh, Fault::LinkDown(link));
    }
    if BTreeSet::from_iter(status.nodes.iter().flat_map(|it| &it.program)).len() > 1 {
        found.warning(&Cluster, Fault::MixedVersions);
    }
    for target in status.alerts.iter().filter(|it| it.error.is_some()) {
        found.warning(&Cluster, Fault::AlertsFail(target));
    }
    if status.config_file == Some(FileState::Invalid) {
        found.warning(&Cluster, Fault::ConfigInvalid);
    }
    for node in status.fencing.pending.iter().filter(|it| !has_fencing_failed(status, it)) {
        found.add(&Node(node.clone()), Fault::FencingPending, Severity::Error, is_fencing_stuck(status));
    }
    if !status.fencing.alerts.is_empty() {
        found.warning(&Fencing, Fault::FencingTestFails);
    }
    if status.fencing.enabled && status.fencing.dry_run {
        found.warning(&Fencing, Fault::FencingDryRun);
    }
}

fn membership<'a>(status: &'a ClusterStatus, found: &mut Findings<'a>) {
    if status.outdated {
        found.error(&Cluster, Fault::Outdated);
    }
    for node in status.nodes.iter().filter(|it| it.cloned) {
        found.error(&Node(node.name.clone()), Fault::Cloned(node));
    }
    for node in status.nodes.iter().filter(|it| !it.stepped_out.is_empty()) {
        found.error(&Node(node.name.clone()), Fault::SteppedOut(node));
    }
    for node in &status.nodes {
        if node.program.as_deref().is_some_and(|it| Release::of_program(it).is_too_old()) {
            found.error(&Node(node.name.clone()), Fault::TooOld(node));
        }
    }
    match status.phase {
        Phase::Operational if status.leader.is_none() => found.warning(&Cluster, Fault::NoLeader),
        Phase::Operational => {}
        _ if status.left_ring => found.error(&Cluster, Fault::LeftRing),
        Phase::Inquorate => found.error(&Cluster, Fault::NoQuorum),
        Phase::Disconnected => found.error(&Cluster, Fault::NotOperational),
        Phase::Unconfigured | Phase::Synchronising | Phase::Leaving => {
            found.warning(&Cluster, Fault::NotOperational);
        }
    }
    if status.is_cut_off() && status.readiness().next().is_some() {
        let serves = status.vips.iter().any(|it| it.state == VipState::Active)
            || status.services.iter().any(|it| it.state == ServiceState::Active);
        found.error(&Cluster, if serves { Fault::ServesByLease } else { Fault::CutOff });
    }
    if let Some(device) = &status.quorum.device
        && let Some(problem) = &device.problem
    {
        found.warning(&Cluster, Fault::DeviceSilent(device, problem));
    }
}

fn planned_work<'a>(status: &'a ClusterStatus, found: &mut Findings<'a>) {
    if let Some(nodes) = &status.rotating_secrets {
        found.warning(&Cluster, Fault::RotatingSecrets(nodes));
    }
    if status.maintenance {
        found.warning(&Cluster, Fault::Maintenance);
    }
    if status.maintained().next().is_some() {
        found.warning(&Cluster, Fault::Maintained);
    }
    let mut has_queue = false;
    for operation in &status.operations {
        // One finding stands for the whole queue.
        if operation.step == OperationStep::Queued && std::mem::replace(&mut has_queue, true) {
            continue;
        }
        if !operation.has_ended() {
            found.warning(&Cluster, Fault::OperationRuns(operation));
        } else if operation.problem.as_ref().is_some_and(|it| *it != OperationProblem::Cancelled) {
            found.info(&Cluster, Fault::OperationFailed(operation));
        }
    }
}

fn has_fencing_failed(status: &ClusterStatus, node: &str) -> bool {
    status.fencing.nodes.iter().any(|it| it.name == node && it.phase == Some(FencingPhase::Failed))
}

/// Finds the fencing that waits for an operator.
fn stuck_fencing<'a>(status: &'a ClusterStatus, found: &mut Findings<'a>) {
    if let Some(ms) = status.fencing.watchdog.as_ref().and_then(|it| it.reset_ms) {
        found.error(&Fencing, Fault::WatchdogExpires(ms));
    }
    let pending = status.fencing.pending.iter().map(String::as_str);
    let failed = Vec::from_iter(pending.filter(|it| has_fencing_failed(status, it)));
    if !failed.is_empty() {
        found.error(&Fencing, Fault::FencingFailed(failed));
    }
    if status.fencing.storm.is_some_and(|it| it.holding) {
        found.error(&Fencing, Fault::FencingStorm);
    }
}

fn nodes<'a>(status: &'a ClusterStatus, found: &mut Findings<'a>) {
    let is_unseen = matches!(status.phase, Phase::Unconfigured | Phase::Disconnected);
    for node in &status.nodes {
        let subject = &Node(node.name.clone());
        match (node.online, node.daemon) {
            (true, true) if node.standby && !is_unseen => found.warning(subject, Fault::Standby),
            (true, true) => {}
            _ if is_unseen => found.info(subject, Fault::Unseen),
            (true, false) => found.error(subject, Fault::NoDaemon(node)),
            (false, _) => found.error(subject, Fault::Offline(node)),
        }
        match node.disk {
            None => {}
            Some(DiskFault::Full) => found.warning(subject, Fault::DiskFull(node)),
            Some(DiskFault::Stalled) => found.warning(subject, Fault::DiskStalled(node)),
            Some(_) => found.warning(subject, Fault::DiskFailed(node)),
        }
    }
    if let Some(server) = only_server(status).filter(|_| !is_unseen) {
        found.warning(&Node(server.to_owned()), Fault::OnlyServer);
    }
}

/// The name of the only node that is not a witness, if the cluster has witnesses and just one such node.
pub(super) fn only_server(status: &ClusterStatus) -> Option<&str> {
    let mut servers = status.nodes.iter().filter(|it| !it.witness);
    servers.next().filter(|_| status.nodes.len() > 1 && servers.next().is_none()).map(|it| it.name.as_str())
}

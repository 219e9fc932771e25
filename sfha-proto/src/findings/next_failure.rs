//! The rules about what works now, but would not survive the next failure.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::Subject::{Cluster, Mesh, Node, Service, Vip};
use super::cluster::only_server;
use super::{Fault, Findings, Severity};
use crate::readiness::{NotReady, Obstacle, Readiness};
use crate::safety::SinglePointCause;
use crate::status::{ClusterStatus, MissingVote, Phase};

pub(super) fn find<'a>(status: &'a ClusterStatus, found: &mut Findings<'a>) {
    for service in &status.services {
        let subject = &Service(service.name.clone());
        if let Some(tie) = &service.missing_tie {
            found.warning(subject, Fault::MissingTie(service, tie));
        }
        let is_left_out =
            |node: &str| service.not_ready.iter().any(|it| it.node == node && it.reason.is_expected());
        for node in service.failed_drill_on.iter().filter(|it| !is_left_out(it)) {
            found.warning(subject, Fault::DrillFailed(service, node));
        }
    }
    takeovers(status, found);
    paths(status, found);
    if status.phase == Phase::Operational {
        layout(status, found);
    }
}

fn takeovers<'a>(status: &'a ClusterStatus, found: &mut Findings<'a>) {
    // A service without some of its data or devices does fail over, and has a finding of its own.
    let points = ignoring_data(status).assess_safety().single_points;
    for point in &points {
        found.warning(&Node(point.node.clone()), Fault::SinglePoint(point.clone()));
    }
    let of_resources = points.iter().filter(|it| it.cause == SinglePointCause::Resource);
    let at_risk = BTreeSet::from_iter(of_resources.flat_map(|it| &it.names).map(String::as_str));
    for (index, resource) in status.readiness().enumerate() {
        let subject = if index < status.vips.len() { Vip } else { Service }(resource.name.to_owned());
        for obstacle in resource.not_ready.iter().filter(|it| !it.reason.is_expected()) {
            let counts = resource.is_hindered_by(obstacle)
                && needs_repair(status, resource, obstacle, at_risk.contains(resource.name));
            let severity = if counts { Severity::Warning } else { Severity::Info };
            found.add(&subject, Fault::NotReady(resource, obstacle), severity, false);
        }
    }
}

/// The status in which a node is ready although a takeover would leave data behind, or have containers wait.
fn ignoring_data(status: &ClusterStatus) -> Cow<'_, ClusterStatus> {
    let is_it = |found: &NotReady| found.reason == Obstacle::LocalData || found.starts_partly;
    let mut status = Cow::Borrowed(status);
    if status.services.iter().flat_map(|it| &it.not_ready).any(is_it) {
        for service in &mut status.to_mut().services {
            service.ready_on.extend(service.not_ready.extract_if(.., |it| is_it(it)).map(|it| it.node));
        }
    }
    status
}

/// `is_at_risk`: no other node could take the resource over.
fn needs_repair(status: &ClusterStatus, resource: Readiness<'_>, found: &NotReady, is_at_risk: bool) -> bool {
    let mut copies = status.services.iter().filter(|it| it.name == resource.name).flat_map(|it| &it.copies);
    match found.reason {
        _ if found.starts_partly => true,
        Obstacle::NoLink
        | Obstacle::NoGateway
        | Obstacle::NoGuard
        | Obstacle::LocalData
        | Obstacle::OldDocker
        | Obstacle::OtherDockerSetting
        | Obstacle::OtherSettings
        | Obstacle::TooFewNodes => true,
        // These obstacles have findings of their own.
        Obstacle::CheckFailed
        | Obstacle::Provider
        | Obstacle::StandbyUnit
        | Obstacle::Disk
        | Obstacle::ReplayLate
        | Obstacle::NotInSync => false,
        // A node that keeps a copy of the files is meant to run the service, too.
        Obstacle::NoDocker | Obstacle::NoUnit => {
            is_at_risk || copies.any(|it| it.volume.is_some() && it.node == found.node)
        }
        // A node that only votes lacks units and interfaces on purpose.
        _ => is_at_risk,
    }
}

fn paths<'a>(status: &'a ClusterStatus, found: &mut Findings<'a>) {
    if let Some((node, other)) = status.nodes.iter().find_map(|it| Some((it, it.needs_line_for.first()?))) {
        found.warning(&Mesh, Fault::NeedsLine(node, other));
    }
    let paths = status.nodes.iter().flat_map(|node| node.narrow_paths.iter().map(move |path| (node, path)));
    if let Some((node, (other, mtu))) = paths.min_by_key(|(_, (_, mtu))| **mtu) {
        found.warning(&Mesh, Fault::NarrowPath(node, other, *mtu));
    }
}

/// Finds the risks that follow from the number of the nodes and from where they are. The operator has chosen these.
fn layout<'a>(status: &'a ClusterStatus, found: &mut Findings<'a>) {
    let last = match status.nodes.len() {
        0 => None,
        1 => Some(Fault::OneNode),
        _ => (status.spare_nodes() == Some(0)).then_some(Fault::LastNode),
    };
    let vote = match status.missing_vote() {
        Some(MissingVote::Both) => only_server(status).is_none().then_some(Fault::TwoVotes),
        Some(MissingVote::Neither) => Some(Fault::EvenVotes),
        None => None,
    };
    let unfreed = status.fencing.outlook.iter().filter(|it| it.freed_by.is_none());
    let unfreed = Vec::from_iter(BTreeSet::from_iter(unfreed.map(|it| it.node.as_str())));
    let gap = (!unfreed.is_empty()).then_some(Fault::FencingGap(unfreed));
    // If any node is one too many, so is any site.
    let sites = if last.is_some() { Vec::new() } else { status.assess_safety().critical_sites };
    let nodes = status.latency.as_ref().filter(|it| !it.longest.fits).map(Fault::NodesTooFar);
    let device =
        status.quorum.device.as_ref().and_then(|it| Some(Fault::DeviceTooFar(it, it.too_far.as_ref()?)));
    let sites = sites.into_iter().map(Fault::CriticalSite);
    for fault in [last, vote, gap].into_iter().flatten().chain(sites).chain(nodes).chain(device) {
        found.info(&Cluster, fault);
    }
}

//! The sentences of each finding.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use sfha_proto::findings::{Fault, Finding, Subject, Uncovered};
use sfha_proto::status::{ClusterStatus, ServiceStatus, VipStatus};

use super::{alerts, carrier, copies, latency, operations, readiness, remains, safety, waiting};
use crate::text::escape::visible;
use crate::text::{format, t};

/// Whether two findings share their sentences, as those about several offline nodes do.
pub fn are_told_together(one: &Finding<'_>, other: &Finding<'_>) -> bool {
    match (&one.fault, &other.fault) {
        (Fault::CopyWarns(_, _, a), Fault::CopyWarns(_, _, b)) => one.subject == other.subject && a == b,
        (Fault::Cloned(_) | Fault::SteppedOut(_) | Fault::SinglePoint(_), _) => one == other,
        (Fault::NotReady(..), Fault::NotReady(..)) => true,
        (Fault::ContainerUncovered(a), Fault::ContainerUncovered(b)) => a.vips == b.vips,
        (a, b) if matches!(one.subject, Subject::Node(_)) => a.code() == b.code(),
        _ => one == other,
    }
}

/// Describes findings that [are told together](are_told_together).
pub fn sentences(alike: &[Finding<'_>], status: &ClusterStatus) -> Vec<String> {
    let Some(Finding { fault, .. }) = alike.first() else { return Vec::new() };
    let nodes = alike.iter().filter_map(|it| match (&it.subject, &it.fault) {
        (_, Fault::CopyWarns(_, copy, _)) => Some(copy.node.as_str()),
        (Subject::Node(name), _) => Some(name.as_str()),
        _ => None,
    });
    let nodes = list(nodes);
    let command = fault.remedy().map(|it| it.to_string()).unwrap_or_default();
    let text = match fault {
        Fault::Outdated => t!("concern-outdated"),
        Fault::Cloned(_) => t!("concern-cloned", node = nodes),
        Fault::TooOld(_) => t!("concern-too-old", names = nodes),
        Fault::SteppedOut(node) => {
            t!("concern-stepped-out", node = nodes, names = node.stepped_out.join(", "))
        }
        Fault::LeftRing => t!("concern-left-ring"),
        Fault::NoQuorum if let (Some(votes), Some(needed)) = (status.quorum.votes, status.quorum.needed) => {
            t!("concern-no-quorum", votes = votes, needed = needed)
        }
        Fault::NoQuorum | Fault::NotOperational => super::phase(status.phase).1,
        Fault::CutOff | Fault::Unseen => t!("concern-cut-off"),
        Fault::ServesByLease => t!("concern-serves-by-lease"),
        Fault::DeviceSilent(device, problem) => {
            let (host, why) = (device.host.as_str(), super::device_problem(problem));
            t!("concern-device", host = host, nodes = device.without.join(", "), why = why)
        }
        Fault::NoLeader => t!("concern-no-leader"),
        Fault::RotatingSecrets(names) => t!("concern-secrets", count = names.len(), names = names.join(", ")),
        Fault::Maintenance => maintenance(status),
        Fault::Maintained => t!("concern-maintained", names = list(status.maintained())),
        Fault::OperationRuns(operation) => operations::progress(operation),
        Fault::OperationFailed(operation) => return Vec::from_iter(operations::failure(operation)),
        Fault::MixedVersions => versions(status),
        Fault::AlertsFail(target) => alerts::target(target).1,
        Fault::ConfigInvalid => t!("concern-config", node = status.node.as_str()),

        Fault::Offline(_) if status.is_cut_off() => t!("concern-unreachable", names = nodes),
        Fault::Offline(_) => t!("concern-offline", count = alike.len(), names = nodes),
        Fault::NoDaemon(_) => t!("concern-no-daemon", names = nodes),
        Fault::DiskFull(_) => t!("concern-disk-full", names = nodes),
        Fault::DiskFailed(_) => t!("concern-disk-failed", names = nodes),
        Fault::DiskStalled(_) => t!("concern-disk-stalled", names = nodes),
        Fault::Standby => t!("concern-standby", names = nodes),
        Fault::OnlyServer => t!("concern-only-server", node = nodes, command = command),

        Fault::PeersSilent => {
            t!(
                "concern-mesh",
                missing = (status.mesh.peers - status.mesh.connected),
                peers = status.mesh.peers
            )
        }
        Fault::LinkDown(link) => t!("concern-link", name = link.name.as_str(), names = link.down.join(", ")),
        &Fault::NeedsLine(node, other) => t!("concern-needs-line", node = node.name.as_str(), other = other),
        &Fault::NarrowPath(node, other, mtu) if command.is_empty() => {
            t!("concern-too-narrow", node = node.name.as_str(), other = other, mtu = mtu.to_string())
        }
        &Fault::NarrowPath(node, other, _) => {
            t!("concern-narrow", node = node.name.as_str(), other = other, command = command)
        }

        Fault::WatchdogExpires(ms) => t!("concern-watchdog", time = format::millis(*ms)),
        Fault::FencingFailed(names) => t!("concern-fencing-failed", names = names.join(", ")),
        Fault::FencingStorm => t!("concern-fencing-storm"),
        Fault::FencingPending => t!("concern-fencing", names = nodes),
        Fault::FencingTestFails => {
            let names = BTreeSet::from_iter(status.fencing.alerts.iter().map(|it| it.node.as_str()));
            t!("concern-fencing-alert", names = list(names))
        }
        Fault::FencingDryRun => t!("concern-fencing-dry-run"),

        Fault::VipDown(vip, _) => vip_state(vip, status),
        &Fault::VipConflict(vip, by) => {
            let address = vip.address.split('/').next().unwrap_or_default();
            let holder = vip.holder.as_deref().unwrap_or("no-value");
            t!("concern-vip-conflict", name = vip.name.as_str(), address = address, by = by, holder = holder)
        }
        Fault::AloneInConflict => t!("concern-alone-in-conflict"),
        Fault::VipDegraded(vip, lack) => {
            let why = super::lack(&lack.code, lack.name.as_deref().unwrap_or_default());
            t!("concern-vip-lacking", name = vip.name.as_str(), why = why, node = lack.node.as_str())
        }
        Fault::NotRouted(vip) => return Vec::from_iter(carrier::state(vip).map(|(_, text)| text)),
        Fault::ProviderFails(vip) => return carrier::problems(vip),

        Fault::ServiceStopped(it) => t!("concern-stopped", name = it.name.as_str(), command = command),
        Fault::ServiceDown(service, _)
        | Fault::WritesWait(service)
        | Fault::ContainersDown(service)
        | Fault::ServiceProblem(service) => service_state(service, status),
        Fault::StopFailed(service) => return remains::sentences(service),
        Fault::StandbyUnitFailed(service, node, problem) => {
            super::standby_unit_failed(service, node, problem)
        }
        Fault::CopyUnfit(service, copy) => copies::unfit(service, copy, Timestamp::now()),
        Fault::CopyWarns(service, _, warning) => copies::warning(&service.name, &nodes, warning),
        Fault::CheckFails(check) => {
            let failing = check.nodes.iter().filter(|(_, healthy)| **healthy == Some(false));
            let nodes = list(failing.map(|(node, _)| node.as_str()));
            let nodes = if nodes.is_empty() { "no-value" } else { &nodes };
            t!("concern-health", name = check.name.as_str(), nodes = nodes)
        }
        Fault::CheckPending(check) => {
            let why = check.last_error.as_ref().map_or_else(|| t!("health-none"), super::check_error);
            t!("concern-health-pending", name = check.name.as_str(), why = why)
        }

        Fault::MissingTie(service, tie) => readiness::missing_tie(&service.name, tie),
        &Fault::DrillFailed(service, node) => {
            t!("concern-drill-failed", name = service.name.as_str(), node = node, command = command)
        }
        Fault::ContainerUncovered(first) => uncovered(first, alike),
        Fault::SinglePoint(point) => readiness::single_point(point),
        Fault::NotReady(..) => return not_ready(alike),
        Fault::OneNode => t!("advice-one-node"),
        Fault::LastNode => t!("advice-last-node"),
        Fault::TwoVotes => t!("advice-two-votes"),
        Fault::EvenVotes => t!("advice-even-votes", count = status.nodes.len()),
        Fault::FencingGap(names) => t!("advice-fencing-gap", names = names.join(", ")),
        Fault::CriticalSite(site) => safety::critical_site(site),
        Fault::NodesTooFar(far) => latency::nodes_too_far(far, status.quorum.device.is_some()),
        Fault::DeviceTooFar(device, line) => latency::device_too_far(&device.host, line),
    };
    vec![text]
}

fn list<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    Vec::from_iter(names).join(", ")
}

fn maintenance(status: &ClusterStatus) -> String {
    match status.maintenance_until.and_then(|until| Timestamp::from_second(until).ok()) {
        // With the date: the status may be read on another day.
        Some(until) => {
            t!(
                "concern-maintenance-until",
                at = format::moment(until, Timestamp::UNIX_EPOCH, &format::zone())
            )
        }
        None => t!("concern-maintenance"),
    }
}

fn versions(status: &ClusterStatus) -> String {
    let versions =
        BTreeMap::from_iter(status.nodes.iter().filter_map(|it| Some((&it.name, it.program.as_ref()?))));
    let each = Vec::from_iter(versions.iter().map(|(node, version)| format!("{node} ({version})")));
    t!("concern-versions", nodes = each.join(", "))
}

fn vip_state(vip: &VipStatus, status: &ClusterStatus) -> String {
    let (name, state) = (vip.name.as_str(), super::vip(vip, status).1);
    match super::vip_problem(vip) {
        Some(why) => t!("concern-vip-problem", name = name, state = state, why = why),
        None => t!("concern-vip", name = name, state = state),
    }
}

fn service_state(service: &ServiceStatus, status: &ClusterStatus) -> String {
    let (name, state) = (service.name.as_str(), super::service_phrase(service, status));
    match (super::service_problem(service), waiting::service(service, Timestamp::now())) {
        (Some(why), _) => t!("concern-service-problem", name = name, state = state, why = why),
        (None, Some(waits)) => format!("{waits}."),
        (None, None) => t!("concern-service", name = name, state = state),
    }
}

fn not_ready(alike: &[Finding<'_>]) -> Vec<String> {
    let obstacles = alike.iter().filter_map(|it| match it.fault {
        Fault::NotReady(resource, obstacle) => Some((resource.name, obstacle)),
        _ => None,
    });
    readiness::shortened(&readiness::grouped(obstacles)).iter().map(readiness::Hindered::text).collect()
}

fn uncovered(first: &Uncovered<'_>, alike: &[Finding<'_>]) -> String {
    let each = alike.iter().filter_map(|it| match &it.fault {
        Fault::ContainerUncovered(it) => Some(format!("{} ({})", visible(it.container), it.port_list())),
        _ => None,
    });
    let (names, vips) = (Vec::from_iter(each).join(", "), list(first.vips.iter().copied()));
    t!("concern-uncovered", count = alike.len(), names = names, vips = vips, node = first.node)
}

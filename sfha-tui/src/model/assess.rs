//! Finds what an operator should know first about a cluster.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use sfha_core::state::mesh::MTU;
use sfha_proto::config::FileState;
use sfha_proto::fencing::{FencingPhase, FencingSummary};
use sfha_proto::operation::{OperationProblem, OperationStep};
use sfha_proto::readiness::{NotReady, Obstacle};
use sfha_proto::safety::SinglePointCause;
use sfha_proto::status::{
    ClusterStatus, DiskFault, MissingVote, Phase, ResourceProblem, ServiceState, ServiceStatus, VipState,
};

use super::repeats;
use crate::text::words::{self, Tone, urgency};
use crate::text::{format, t};

/// A problem, or something unusual.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Concern {
    /// [`Tone::Bad`] or [`Tone::Warn`].
    pub tone: Tone,
    /// Monitoring reports an outage as critical, whether or not the cluster ends it by itself.
    pub is_critical: bool,
    pub text: String,
    pub about: About,
}

/// What a concern is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum About {
    Cluster,
    Mesh,
    Fencing,
    /// That node, or the first of several.
    Node(String),
    Vip(String),
    Service(String),
    Check(String),
}

/// All problems, the worst first; none if the cluster is healthy.
pub fn concerns(status: &ClusterStatus) -> Vec<Concern> {
    let mut found = Vec::new();
    group(status, &mut found);
    waiting_fencing(&status.fencing, &mut found);
    maintained(status, &mut found);
    operations(status, &mut found);
    nodes(status, &mut found);
    vips(status, &mut found);
    others(status, &mut found);
    next_failure(status, &mut found);
    found.sort_by_key(|concern| std::cmp::Reverse((concern.tone, concern.is_critical)));
    found
}

/// Shortens the concerns for a human reader: what many services have in common takes one line.
pub fn in_short(concerns: &[Concern]) -> Vec<(Tone, String)> {
    repeats::folded(concerns.iter().map(|it| match &it.about {
        About::Service(name) => (Some(name.as_str()), it.tone, it.text.clone()),
        _ => (None, it.tone, it.text.clone()),
    }))
}

/// Lists what a single further failure would bring about, the worst first, and the operations that have just failed.
/// Monitoring reports neither.
pub fn risks(status: &ClusterStatus) -> Vec<String> {
    if status.phase != Phase::Operational {
        return Vec::new();
    }
    let last = match status.nodes.len() {
        0 => None,
        1 => Some(t!("advice-one-node")),
        _ => (status.spare_nodes() == Some(0)).then(|| t!("advice-last-node")),
    };
    // If any node is one too many, so is any site.
    let sites = if last.is_some() { Vec::new() } else { status.assess_safety().critical_sites };
    let sites = sites.iter().map(words::safety::critical_site);
    let uncancelled = status.operations.iter().filter(|it| it.problem != Some(OperationProblem::Cancelled));
    [last, advice(status), fencing_gap(status)]
        .into_iter()
        .flatten()
        .chain(sites)
        .chain(words::latency::risks(status))
        .chain(uncancelled.filter_map(words::operations::failure))
        .collect()
}

/// All problems, then the risks.
pub fn concerns_and_risks(status: &ClusterStatus) -> Vec<Concern> {
    let risks = risks(status).into_iter();
    let risks = risks.map(|text| Concern {
        tone: Tone::Warn,
        is_critical: false,
        text: text.replace('\n', " "),
        about: About::Cluster,
    });
    concerns(status).into_iter().chain(risks).collect()
}

/// What would make a healthy cluster safer. It is no problem, and monitoring does not report it.
pub fn advice(status: &ClusterStatus) -> Option<String> {
    if status.phase != Phase::Operational {
        return None;
    }
    Some(match status.missing_vote()? {
        MissingVote::Both if only_server(status).is_some() => return None,
        MissingVote::Both => t!("advice-two-votes"),
        MissingVote::Neither => t!("advice-even-votes", count = status.nodes.len()),
    })
}

/// The name of the only node that is not a witness, if the cluster has witnesses and just one such node.
fn only_server(status: &ClusterStatus) -> Option<&str> {
    let mut servers = status.nodes.iter().filter(|it| !it.witness);
    servers.next().filter(|_| status.nodes.len() > 1 && servers.next().is_none()).map(|it| it.name.as_str())
}

/// Warns of nodes whose resources a single failure leaves stopped, in spite of fencing.
fn fencing_gap(status: &ClusterStatus) -> Option<String> {
    let outlook = status.fencing.outlook.iter().filter(|one| one.freed_by.is_none());
    let names: BTreeSet<&str> = outlook.map(|one| one.node.as_str()).collect();
    let names: Vec<&str> = names.into_iter().collect();
    (!names.is_empty()).then(|| t!("advice-fencing-gap", names = names.join(", ")))
}

fn push(found: &mut Vec<Concern>, about: &About, tone: Tone, text: String) {
    found.push(Concern { tone, is_critical: tone == Tone::Bad, text, about: about.clone() });
}

fn group(status: &ClusterStatus, found: &mut Vec<Concern>) {
    let quorum = &status.quorum;
    // The cause comes before its effects.
    if status.outdated {
        push(found, &About::Cluster, Tone::Bad, t!("concern-outdated"));
    }
    for node in status.nodes.iter().filter(|node| node.cloned) {
        let text = t!("concern-cloned", node = node.name.as_str());
        push(found, &About::Node(node.name.clone()), Tone::Bad, text);
    }
    for node in status.nodes.iter().filter(|node| !node.stepped_out.is_empty()) {
        let text = t!("concern-stepped-out", node = node.name.as_str(), names = node.stepped_out.join(", "));
        push(found, &About::Node(node.name.clone()), Tone::Bad, text);
    }
    match status.phase {
        Phase::Operational => {}
        _ if status.left_ring => push(found, &About::Cluster, Tone::Bad, t!("concern-left-ring")),
        Phase::Inquorate => match (quorum.votes, quorum.needed) {
            (Some(votes), Some(needed)) => {
                push(
                    found,
                    &About::Cluster,
                    Tone::Bad,
                    t!("concern-no-quorum", votes = votes, needed = needed),
                );
            }
            _ => push(found, &About::Cluster, Tone::Bad, words::phase(status.phase).1),
        },
        phase => {
            let (tone, text) = words::phase(phase);
            push(found, &About::Cluster, tone, text);
        }
    }
    if words::is_cut_off(status) && !(status.vips.is_empty() && status.services.is_empty()) {
        let serves = status.vips.iter().any(|vip| vip.state == VipState::Active)
            || status.services.iter().any(|service| service.state == ServiceState::Active);
        let text = if serves { t!("concern-serves-by-lease") } else { t!("concern-cut-off") };
        push(found, &About::Cluster, Tone::Bad, text);
    }
    if let Some(device) = &quorum.device
        && let Some(problem) = &device.problem
    {
        let (host, why) = (device.host.as_str(), words::device_problem(problem));
        let nodes = device.without.join(", ");
        push(found, &About::Cluster, Tone::Warn, t!("concern-device", host = host, nodes = nodes, why = why));
    }
    if status.phase == Phase::Operational && status.leader.is_none() {
        push(found, &About::Cluster, Tone::Warn, t!("concern-no-leader"));
    }
    if let Some(names) = &status.rotating_secrets {
        let text = t!("concern-secrets", count = names.len(), names = names.join(", "));
        push(found, &About::Cluster, Tone::Warn, text);
    }
    if status.maintenance {
        let until = status.maintenance_until.and_then(|until| Timestamp::from_second(until).ok());
        let text = match until {
            // With the date: the status may be read on another day.
            Some(until) => {
                let at = format::moment(until, Timestamp::UNIX_EPOCH, &format::zone());
                t!("concern-maintenance-until", at = at)
            }
            None => t!("concern-maintenance"),
        };
        push(found, &About::Cluster, Tone::Warn, text);
    }
}

fn maintained(status: &ClusterStatus, found: &mut Vec<Concern>) {
    let names: Vec<&str> = status.maintained().collect();
    if !names.is_empty() {
        push(found, &About::Cluster, Tone::Warn, t!("concern-maintained", names = names.join(", ")));
    }
}

fn nodes(status: &ClusterStatus, found: &mut Vec<Concern>) {
    if matches!(status.phase, Phase::Unconfigured | Phase::Disconnected) {
        return;
    }
    let named = |wanted: &dyn Fn(&&sfha_proto::status::NodeStatus) -> bool| {
        status.nodes.iter().filter(wanted).map(|n| n.name.as_str()).collect::<Vec<_>>()
    };
    let mut report = |names: Vec<&str>, tone, text: &dyn Fn(usize, String) -> String| {
        if let Some(first) = names.first() {
            push(found, &About::Node((*first).to_owned()), tone, text(names.len(), names.join(", ")));
        }
    };
    report(named(&|n| !n.online), Tone::Bad, &|count, names| match words::is_cut_off(status) {
        true => t!("concern-unreachable", names = names),
        false => t!("concern-offline", count = count, names = names),
    });
    report(named(&|n| n.online && !n.daemon), Tone::Bad, &|_, names| t!("concern-no-daemon", names = names));
    let full = named(&|n| n.disk == Some(DiskFault::Full));
    report(full, Tone::Warn, &|_, names| t!("concern-disk-full", names = names));
    let failed = named(&|n| !matches!(n.disk, None | Some(DiskFault::Stalled | DiskFault::Full)));
    report(failed, Tone::Warn, &|_, names| t!("concern-disk-failed", names = names));
    let stalled = named(&|n| n.disk == Some(DiskFault::Stalled));
    report(stalled, Tone::Warn, &|_, names| t!("concern-disk-stalled", names = names));
    let standby = named(&|n| n.online && n.daemon && n.standby);
    report(standby, Tone::Warn, &|_, names| t!("concern-standby", names = names));
    report(Vec::from_iter(only_server(status)), Tone::Warn, &|_, node| {
        t!("concern-only-server", node = node)
    });
}

fn vips(status: &ClusterStatus, found: &mut Vec<Concern>) {
    let is_unknown = |state| words::is_cut_off(status) && state == VipState::Stopped;
    for vip in status.vips.iter().filter(|vip| !is_unknown(vip.state)) {
        let (tone, state) = words::vip(vip, status);
        let (name, about) = (vip.name.as_str(), About::Vip(vip.name.clone()));
        if let Some((tone, text)) = words::carrier::state(vip).filter(|(tone, _)| *tone != Tone::Good) {
            push(found, &about, tone, text);
        }
        for text in words::carrier::problems(vip) {
            push(found, &about, Tone::Warn, text);
        }
        if let Some(by) = vip.conflict_with.as_deref() {
            let address = vip.address.split('/').next().unwrap_or_default();
            let holder = vip.holder.as_deref().unwrap_or("no-value");
            push(
                found,
                &about,
                Tone::Bad,
                t!("concern-vip-conflict", name = name, address = address, by = by, holder = holder),
            );
            if status.nodes.len() == 1 && vip.holder.is_none() {
                push(found, &about, Tone::Bad, t!("concern-alone-in-conflict"));
            }
            continue;
        }
        match words::vip_problem(vip) {
            Some(why) => {
                let text = t!("concern-vip-problem", name = name, state = state, why = why);
                found.push(Concern { tone: tone.max(Tone::Warn), is_critical: true, text, about });
            }
            None if vip.state != VipState::Active => {
                let is_critical =
                    matches!(vip.state, VipState::Stopped | VipState::Failed | VipState::Conflict);
                found.push(Concern {
                    tone,
                    is_critical,
                    text: t!("concern-vip", name = name, state = state),
                    about,
                });
            }
            None => {
                let holder = vip.holder.as_deref().unwrap_or_default();
                if let Some(why) = words::lacking(vip).get(holder) {
                    let why = why.as_str();
                    push(
                        found,
                        &about,
                        Tone::Bad,
                        t!("concern-vip-lacking", name = name, why = why, node = holder),
                    );
                }
            }
        }
    }
}

fn operations(status: &ClusterStatus, found: &mut Vec<Concern>) {
    let mut has_queue = false;
    for operation in status.operations.iter().filter(|it| !it.has_ended()) {
        // One line stands for the whole queue.
        if operation.step == OperationStep::Queued && std::mem::replace(&mut has_queue, true) {
            continue;
        }
        push(found, &About::Cluster, Tone::Warn, words::operations::progress(operation));
    }
}

/// That a service is not active, or has a problem.
fn of_service(service: &ServiceStatus, status: &ClusterStatus) -> Option<Concern> {
    let (name, state) = (service.name.as_str(), || words::service_phrase(service, status));
    let text = match words::service_problem(service) {
        _ if service.stopped
            && status
                .operations
                .iter()
                .any(|it| it.name == name && it.snapshot.is_some() && !it.has_ended()) =>
        {
            return None;
        }
        _ if service.stopped && service.state == ServiceState::Stopped => t!("concern-stopped", name = name),
        Some(why) => t!("concern-service-problem", name = name, state = state(), why = why),
        None if service.state == ServiceState::Active => return None,
        None => match words::waiting::service(service, Timestamp::now()) {
            Some(waits) => format!("{waits}."),
            None => t!("concern-service", name = name, state = state()),
        },
    };
    let is_critical = match service.state {
        ServiceState::Active => service.problem == Some(ResourceProblem::WritesWait),
        ServiceState::Stopped => !service.stopped,
        _ => service.state == ServiceState::Failed,
    };
    let tone = words::service(service, status).0.max(Tone::Warn);
    Some(Concern { tone, is_critical, text, about: About::Service(name.to_owned()) })
}

fn others(status: &ClusterStatus, found: &mut Vec<Concern>) {
    let mesh = &status.mesh;
    if mesh.enabled && mesh.connected < mesh.peers {
        let missing = mesh.peers - mesh.connected;
        push(found, &About::Mesh, Tone::Warn, t!("concern-mesh", missing = missing, peers = mesh.peers));
    }
    for link in status.links.iter().filter(|link| !link.down.is_empty()) {
        let (name, names) = (link.name.as_str(), link.down.join(", "));
        push(found, &About::Mesh, Tone::Warn, t!("concern-link", name = name, names = names));
    }
    for service in
        status.services.iter().filter(|it| !(words::is_cut_off(status) && it.state == ServiceState::Stopped))
    {
        let about = About::Service(service.name.clone());
        found.extend(of_service(service, status));
        if let Some(tie) = &service.missing_tie {
            push(found, &about, Tone::Warn, words::readiness::missing_tie(&service.name, tie));
        }
        for text in words::remains::sentences(service) {
            push(found, &about, Tone::Bad, text);
        }
        let standby = words::standby_units(service).into_iter().filter(|(tone, _)| *tone == Tone::Warn);
        for (tone, text) in standby.chain(words::copies::troubles(service, Timestamp::now())) {
            found.push(Concern { tone, is_critical: false, text, about: about.clone() });
        }
    }
    // The operations already report a release of data, but an older daemon lists none.
    for (name, nodes) in status.releasing.iter().filter(|_| status.operations.is_empty()) {
        push(
            found,
            &About::Cluster,
            Tone::Warn,
            t!("concern-releasing", name = name.as_str(), nodes = nodes.join(", ")),
        );
    }
    let programs: BTreeMap<&str, &str> =
        status.nodes.iter().filter_map(|node| Some((node.name.as_str(), node.program.as_deref()?))).collect();
    if programs.values().collect::<BTreeSet<_>>().len() > 1 {
        let each: Vec<String> =
            programs.iter().map(|(node, version)| format!("{node} ({version})")).collect();
        push(found, &About::Cluster, Tone::Warn, t!("concern-versions", nodes = each.join(", ")));
    }
    for check in status.health.iter().filter(|check| check.healthy == Some(false)) {
        let failing = check.nodes.iter().filter(|(_, healthy)| **healthy == Some(false));
        let nodes = failing.map(|(node, _)| node.as_str()).collect::<Vec<_>>().join(", ");
        let nodes = if nodes.is_empty() { "no-value" } else { &nodes };
        found.push(Concern {
            tone: urgency::failed_check(check, status),
            is_critical: true,
            text: t!("concern-health", name = check.name.as_str(), nodes = nodes),
            about: About::Check(check.name.clone()),
        });
    }
    // During the grace after a start, which can last minutes.
    for check in status.health.iter().filter(|check| check.healthy.is_none() && check.service.is_some()) {
        if let Some(error) = &check.last_error {
            let text =
                t!("concern-health-pending", name = check.name.as_str(), why = words::check_error(error));
            push(found, &About::Check(check.name.clone()), Tone::Warn, text);
        }
    }
    for target in status.alerts.iter().filter(|it| it.error.is_some()) {
        push(found, &About::Cluster, Tone::Warn, words::alerts::target(target).1);
    }
    if status.config_file == Some(FileState::Invalid) {
        push(found, &About::Cluster, Tone::Warn, t!("concern-config", node = status.node.as_str()));
    }
    fencing(status, found);
}

/// The status in which a node is ready although a takeover would leave data behind.
pub fn ignoring_local_data(status: &ClusterStatus) -> Cow<'_, ClusterStatus> {
    let is_it = |found: &NotReady| found.reason == Obstacle::LocalData;
    let mut status = Cow::Borrowed(status);
    if status.services.iter().flat_map(|it| &it.not_ready).any(is_it) {
        for service in &mut status.to_mut().services {
            service.ready_on.extend(service.not_ready.extract_if(.., |it| is_it(it)).map(|it| it.node));
        }
    }
    status
}

/// What serves now, and would not survive a failure.
fn next_failure(status: &ClusterStatus, found: &mut Vec<Concern>) {
    // Such a project does fail over, and has a concern of its own.
    let points = ignoring_local_data(status).assess_safety().single_points;
    for point in &points {
        push(found, &About::Node(point.node.clone()), Tone::Warn, words::readiness::single_point(point));
    }
    let of_resources = points.iter().filter(|point| point.cause == SinglePointCause::Resource);
    let at_risk: BTreeSet<&str> = of_resources.flat_map(|point| &point.names).map(String::as_str).collect();
    for hindered in words::readiness::hindered_in_short(status.readiness()) {
        let counts = match hindered.reason {
            Obstacle::NoLink
            | Obstacle::NoGateway
            | Obstacle::NoGuard
            | Obstacle::LocalData
            | Obstacle::NoData
            | Obstacle::VolumeElsewhere
            | Obstacle::OtherSettings
            | Obstacle::TooFewNodes => true,
            // These obstacles have concerns of their own.
            Obstacle::CheckFailed
            | Obstacle::Provider
            | Obstacle::StandbyUnit
            | Obstacle::Disk
            | Obstacle::ReplayLate
            | Obstacle::NotInSync => false,
            Obstacle::NoDocker | Obstacle::NoUnit if has_volume_there(status, &hindered) => true,
            // A node that only votes lacks units and interfaces on purpose.
            _ => hindered.resources.iter().any(|name| at_risk.contains(name)),
        };
        if let (true, Some(node)) = (counts, hindered.nodes.first()) {
            push(found, &About::Node((*node).to_owned()), Tone::Warn, hindered.text());
        }
    }
    if let Some((node, other)) =
        status.nodes.iter().find_map(|it| Some((&it.name, it.needs_line_for.first()?)))
    {
        let text = t!("concern-needs-line", node = node.as_str(), other = other.as_str());
        push(found, &About::Mesh, Tone::Warn, text);
    }
    let paths = status.nodes.iter().flat_map(|node| node.narrow_paths.iter().map(move |path| (node, path)));
    if let Some((node, (other, mtu))) = paths.min_by_key(|(_, (_, mtu))| **mtu) {
        let (node, other) = (node.name.as_str(), other.as_str());
        let text = match MTU.contains(mtu) {
            true => t!("concern-narrow", node = node, other = other, mtu = mtu.to_string()),
            false => t!("concern-too-narrow", node = node, other = other, mtu = mtu.to_string()),
        };
        push(found, &About::Mesh, Tone::Warn, text);
    }
}

/// A node that keeps a copy of the files is meant to run the service, too.
fn has_volume_there(status: &ClusterStatus, hindered: &words::readiness::Hindered<'_>) -> bool {
    let services = status.services.iter().filter(|it| hindered.resources.contains(&it.name.as_str()));
    services
        .flat_map(|it| &it.copies)
        .any(|it| it.volume.is_some() && hindered.nodes.contains(&it.node.as_str()))
}

fn has_failed(fencing: &FencingSummary, name: &str) -> bool {
    let node = fencing.nodes.iter().find(|node| node.name == name);
    node.is_some_and(|node| node.phase == Some(FencingPhase::Failed))
}

/// Fencing that waits for the operator.
fn waiting_fencing(fencing: &FencingSummary, found: &mut Vec<Concern>) {
    if let Some(ms) = fencing.watchdog.as_ref().and_then(|watchdog| watchdog.reset_ms) {
        push(found, &About::Fencing, Tone::Bad, t!("concern-watchdog", time = format::millis(ms)));
    }
    let failed: Vec<&str> =
        fencing.pending.iter().map(String::as_str).filter(|name| has_failed(fencing, name)).collect();
    if !failed.is_empty() {
        push(found, &About::Fencing, Tone::Bad, t!("concern-fencing-failed", names = failed.join(", ")));
    }
    if fencing.storm.is_some_and(|storm| storm.holding) {
        push(found, &About::Fencing, Tone::Bad, t!("concern-fencing-storm"));
    }
}

fn fencing(status: &ClusterStatus, found: &mut Vec<Concern>) {
    let fencing = &status.fencing;
    let under_way: Vec<&str> =
        fencing.pending.iter().map(String::as_str).filter(|name| !has_failed(fencing, name)).collect();
    if let Some(first) = under_way.first() {
        let text = t!("concern-fencing", names = under_way.join(", "));
        let tone = if urgency::is_fencing_stuck(status) { Tone::Bad } else { Tone::Warn };
        found.push(Concern { tone, is_critical: true, text, about: About::Node((*first).to_owned()) });
    }
    if !fencing.alerts.is_empty() {
        let alerted: BTreeSet<&str> = fencing.alerts.iter().map(|alert| alert.node.as_str()).collect();
        let alerted = alerted.into_iter().collect::<Vec<_>>().join(", ");
        push(found, &About::Fencing, Tone::Warn, t!("concern-fencing-alert", names = alerted));
    }
    if fencing.enabled && fencing.dry_run {
        push(found, &About::Fencing, Tone::Warn, t!("concern-fencing-dry-run"));
    }
}

#[cfg(test)]
mod tests;

//! Short names for the states of the protocol, each with its tone.

use std::collections::{BTreeMap, BTreeSet};

use sfha_proto::inspect::ServiceLog;
use sfha_proto::mesh::{Backend, EndpointProblem, LinkStatus, PeerState, PeerStatus, Rotating, TokenState};
use sfha_proto::message::{FailoverDone, RotateStep, Step};
use sfha_proto::prospect::{self, Prospect};
use sfha_proto::simulate::{Change, Unserved};
use sfha_proto::status::{
    CheckKind, ClusterStatus, ConstraintStatus, HealthStatus, Lacking, Load, NodeStatus, Phase,
    ResourceProblem, ServiceState, ServiceStatus, StandbyUnitState, VipState, VipStatus,
};

use crate::text::escape::visible;
use crate::text::{format, t};

pub mod alerts;
pub mod carrier;
pub mod changes;
pub mod containers;
pub mod conversion;
pub mod copies;
pub mod drill;
pub mod findings;
pub mod latency;
pub mod operations;
mod problems;
pub mod project;
pub mod readiness;
pub mod remains;
pub mod safety;
pub mod server;
pub mod start;
pub mod waiting;

pub use problems::{check_error, device_problem, lack, problem};

/// How good or bad something is. Decides its mark and colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    Good,
    Plain,
    /// Less important.
    Dim,
    /// In progress, or intended.
    Warn,
    /// An operator has to act.
    Bad,
}

impl From<Prospect> for Tone {
    fn from(prospect: Prospect) -> Self {
        if prospect.is_urgent() { Self::Bad } else { Self::Warn }
    }
}

/// A line of a plan, of progress or of an outcome.
pub type Sentence = (Tone, String);

/// The mark of a tone, for screens without colours.
pub fn mark(tone: Tone, utf8: bool) -> &'static str {
    match (tone, utf8) {
        (Tone::Good, true) => "●",
        (Tone::Good, false) => "*",
        (Tone::Warn, true) => "○",
        (Tone::Warn, false) => "o",
        (Tone::Bad, true) => "✗",
        (Tone::Bad, false) => "x",
        (Tone::Plain | Tone::Dim, true) => "·",
        (Tone::Plain | Tone::Dim, false) => ".",
    }
}

pub fn node(node: &NodeStatus, status: &ClusterStatus) -> (Tone, String) {
    match node {
        NodeStatus { online: false, .. } if status.is_cut_off() => (Tone::Bad, t!("node-unknown")),
        NodeStatus { online: false, .. } => (Tone::Bad, t!("node-offline")),
        NodeStatus { daemon: false, .. } => (Tone::Bad, t!("node-no-daemon")),
        NodeStatus { standby: true, .. } => (Tone::Warn, t!("node-standby")),
        NodeStatus { .. } => (Tone::Good, t!("node-online")),
    }
}

/// What a failover has moved: one sentence for each new node. `list` joins the names.
pub fn moved(done: &FailoverDone, list: impl Fn(Vec<String>) -> String) -> Vec<String> {
    let mut nodes: Vec<(&str, Vec<String>)> = Vec::new();
    for moved in &done.moves {
        match nodes.iter_mut().find(|(to, _)| *to == moved.to) {
            Some((_, names)) => names.push(moved.name.clone()),
            None => nodes.push((&moved.to, vec![moved.name.clone()])),
        }
    }
    let time = format::millis(done.elapsed_ms);
    let sentence = |(to, names): (&str, Vec<String>)| {
        t!("done-failover", count = names.len(), to = to, time = time.as_str(), names = list(names))
    };
    nodes.into_iter().map(sentence).collect()
}

/// The first `most` names, and the number of the others.
pub fn some_of(mut names: Vec<String>, most: usize) -> String {
    let more = names.len().saturating_sub(most);
    names.truncate(most);
    let names = names.join(", ");
    if more > 0 { t!("plan-and-more", names = names, more = more) } else { names }
}

/// Confirms that a node has become a witness, or has ceased to be one.
pub fn witness(node: &str, is_witness: bool) -> String {
    if is_witness { t!("done-witness", node = node) } else { t!("done-no-witness", node = node) }
}

/// The roles of a node: leader, and the node that answered.
pub fn roles(node: &NodeStatus, status: &ClusterStatus) -> String {
    let mut roles = Vec::new();
    if node.leader {
        roles.push(t!("role-leader"));
    }
    if node.witness {
        roles.push(t!("role-witness"));
    }
    if node.standby && !(node.online && node.daemon) {
        roles.push(t!("node-standby"));
    }
    if node.name == status.node {
        roles.push(t!("role-here"));
    }
    roles.join(", ")
}

pub fn vip(vip: &VipStatus, status: &ClusterStatus) -> (Tone, String) {
    let state = match vip.state {
        VipState::Active if let Some(route) = prospect::route(vip) => {
            return (route.into(), t!("vip-unconfirmed"));
        }
        VipState::Active => return (Tone::Good, t!("vip-active")),
        VipState::Stopped if status.is_cut_off() => t!("vip-unknown"),
        VipState::Acquiring => t!("vip-acquiring"),
        VipState::Releasing => t!("vip-releasing"),
        VipState::Waiting => t!("vip-waiting"),
        VipState::Stopped => t!("vip-stopped"),
        VipState::Failed => t!("vip-failed"),
        VipState::Conflict => t!("vip-conflict"),
        VipState::Unknown => t!("vip-unknown"),
    };
    (prospect::vip(vip, status).into(), state)
}

/// The node that holds a VIP, or that takes it over.
pub fn vip_place(vip: &VipStatus, utf8: bool) -> String {
    place(vip.holder.as_ref(), vip.target.as_ref(), utf8)
}

/// The node that runs a service, or that takes it over.
pub fn service_place(service: &ServiceStatus, utf8: bool) -> String {
    place(service.holder.as_ref(), service.target.as_ref(), utf8)
}

/// The maintenance of one resource has begun or ended.
pub fn maintained(name: &str, on: bool) -> String {
    if on { t!("done-maintained-on", name = name) } else { t!("done-maintained-off", name = name) }
}

/// The problem of a VIP, if it has one.
pub fn vip_problem(vip: &VipStatus) -> Option<String> {
    vip.problem.as_ref().map(problem).or_else(|| apart_from(&vip.apart_from))
}

/// Why a resource that is kept apart from these has no node.
pub fn apart_from(names: &[String]) -> Option<String> {
    (!names.is_empty()).then(|| t!("problem-apart", names = names.join(", ")))
}

/// The problem of a service, if it has one.
pub fn service_problem(service: &ServiceStatus) -> Option<String> {
    let elsewhere = (!service.elsewhere.is_empty())
        .then(|| t!("service-elsewhere", names = service.elsewhere.join(", ")));
    let own = service.problem.as_ref().map(problem);
    let containers = service.container_problems.iter().map(|(name, problem)| {
        t!("service-container", name = visible(name), problem = visible(problem.as_str()))
    });
    let said = service.exit_reason().map(|(node, reason)| {
        t!(
            "service-exit-reason",
            node = node.as_str(),
            reason = copies::problem(&project::reason(reason).into())
        )
    });
    let found: Vec<String> = own
        .into_iter()
        .chain(said)
        .chain(containers)
        .chain(project::remedy(service))
        .chain(apart_from(&service.apart_from))
        .chain(elsewhere)
        .collect();
    (!found.is_empty()).then(|| found.join(", "))
}

/// Where the standby unit of a service runs, and why it does not run on other nodes.
pub fn standby_units(service: &ServiceStatus) -> Vec<(Tone, String)> {
    let Some(unit) = service.standby_unit.as_deref() else { return Vec::new() };
    let active = service.standby.iter().filter(|(_, standby)| standby.state == StandbyUnitState::Active);
    let nodes = active.map(|(node, _)| node.as_str()).collect::<Vec<_>>().join(", ");
    let runs = (!nodes.is_empty()).then(|| (Tone::Good, t!("standby-unit-runs", unit = unit, nodes = nodes)));
    let failed = service
        .standby_unit_problems()
        .map(|(node, it)| (Tone::Warn, standby_unit_failed(service, node, it)));
    let (name, nodes) = (service.name.as_str(), service.behind.join(", "));
    let behind =
        (!nodes.is_empty()).then(|| (Tone::Plain, t!("standby-unit-behind", name = name, nodes = nodes)));
    runs.into_iter().chain(failed).chain(behind).collect()
}

fn standby_unit_failed(service: &ServiceStatus, node: &str, why: &ResourceProblem) -> String {
    let (name, unit) = (service.name.as_str(), service.standby_unit.as_deref().unwrap_or_default());
    t!("standby-unit-failed", name = name, unit = unit, node = node, why = problem(why))
}

/// What an operator can do for a service that has failed.
pub fn service_advice(service: &ServiceStatus) -> Vec<(Tone, String)> {
    let name = service.name.as_str();
    let remains = remains::sentences(service);
    let failed = service.state == ServiceState::Failed && remains.is_empty() && !service.retrying;
    let failed = failed.then(|| t!("service-cleanup", name = name));
    remains.into_iter().chain(failed).map(|text| (Tone::Bad, text)).chain(copies::advice(service)).collect()
}

/// The nodes on which a health check fails; if there is none, the nodes that run it.
pub fn check_place(check: &HealthStatus, utf8: bool) -> String {
    let named = |fails: bool| {
        let those = check.nodes.iter().filter(|(_, healthy)| !fails || **healthy == Some(false));
        those.map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(", ")
    };
    [named(true), named(false)].into_iter().find(|names| !names.is_empty()).unwrap_or_else(|| none(utf8))
}

fn place(holder: Option<&String>, target: Option<&String>, utf8: bool) -> String {
    let arrow = if utf8 { "→" } else { ">" };
    match (holder, target) {
        (Some(from), Some(to)) if from != to => format!("{from} {arrow} {to}"),
        (Some(at), _) => at.clone(),
        (None, Some(to)) => format!("{arrow} {to}"),
        (None, None) => none(utf8),
    }
}

/// What each node lacks to serve a VIP, by node.
pub fn lacking(vip: &VipStatus) -> BTreeMap<&str, String> {
    let one = |lacking: &Lacking| lack(&lacking.code, lacking.name.as_deref().unwrap_or_default());
    vip.lacking.iter().map(|lacking| (lacking.node.as_str(), one(lacking))).collect()
}

/// Shown in a column that has no value.
pub fn none(utf8: bool) -> String {
    if utf8 { "–" } else { "-" }.to_owned()
}

/// The name of a peer, marked if it is not a node.
pub fn peer_name(peer: &PeerStatus) -> String {
    if peer.member { peer.name.clone() } else { t!("peer-foreign", name = peer.name.as_str()) }
}

/// State of a peer. One that is not a node may be off.
pub fn peer_state(peer: &PeerStatus) -> (Tone, String) {
    let (tone, state) = self::peer(peer.state);
    (if peer.member || tone == Tone::Good { tone } else { Tone::Dim }, state)
}

pub fn peer(state: PeerState) -> (Tone, String) {
    match state {
        PeerState::Connected => (Tone::Good, t!("peer-connected")),
        PeerState::Stale => (Tone::Bad, t!("peer-stale")),
        PeerState::Never => (Tone::Bad, t!("peer-never")),
    }
}

pub fn service(service: &ServiceStatus, status: &ClusterStatus) -> (Tone, String) {
    let tone = || prospect::service(service, status).into();
    match service.state {
        ServiceState::Stopped if status.is_cut_off() => (Tone::Bad, t!("service-unknown")),
        ServiceState::Stopped if service.stopped => (Tone::Warn, t!("service-stopped-by-operator")),
        ServiceState::Active if service.problem == Some(ResourceProblem::WritesWait) => {
            (Tone::Bad, t!("service-active"))
        }
        ServiceState::Active if service.healthy == Some(false) => (Tone::Bad, t!("service-degraded")),
        ServiceState::Active if !service.container_problems.is_empty() => {
            (Tone::Warn, t!("service-degraded"))
        }
        ServiceState::Active if pending_checks(service, status).any(|it| it.last_error.is_some()) => {
            (Tone::Warn, t!("service-starting"))
        }
        ServiceState::Active => (Tone::Good, t!("service-active")),
        ServiceState::Starting => (tone(), t!("service-starting")),
        ServiceState::Stopping => (tone(), t!("service-stopping")),
        ServiceState::Stopped => (tone(), t!("service-stopped")),
        ServiceState::Failed => (tone(), t!("service-failed")),
        ServiceState::Unknown | ServiceState::Other(_) => (tone(), t!("service-unknown")),
    }
}

/// The checks of a service that have no verdict yet.
pub fn pending_checks<'a>(
    service: &'a ServiceStatus,
    status: &'a ClusterStatus,
) -> impl Iterator<Item = &'a HealthStatus> {
    status.health.iter().filter(|it| it.healthy.is_none() && it.service.as_ref() == Some(&service.name))
}

/// The state of a service within a sentence.
pub fn service_phrase(service: &ServiceStatus, status: &ClusterStatus) -> String {
    match service.state {
        ServiceState::Starting => t!("service-being-started"),
        ServiceState::Stopping => t!("service-being-stopped"),
        ServiceState::Failed if prospect::service(service, status) == Prospect::Coming => {
            t!("service-being-retried")
        }
        _ => self::service(service, status).1,
    }
}

/// What a service is, as an operator types it.
pub fn unit(service: &ServiceStatus) -> String {
    let is_database = service.in_sync.is_some() && service.folders.is_empty();
    visible(&sfha_core::config::spelled(&service.unit, is_database))
}

/// The result of a service's checks. They only run while it is active.
pub fn service_health(service: &ServiceStatus, status: &ClusterStatus) -> (Tone, String) {
    let is_checked = || status.health.iter().any(|it| it.service.as_ref() == Some(&service.name));
    match (service.healthy, service.state == ServiceState::Active) {
        (None, _) if !is_checked() => (Tone::Plain, t!("health-unchecked")),
        (None, false) => (Tone::Plain, t!("health-idle")),
        (Some(false), false) => (prospect::service(service, status).into(), t!("health-bad")),
        (healthy, _) => health(healthy),
    }
}

pub fn check(check: &HealthStatus, status: &ClusterStatus) -> (Tone, String) {
    match check.healthy {
        Some(false) => (prospect::failed_check(check, status).into(), t!("health-bad")),
        None if check.service.is_some() && check.nodes.is_empty() => (Tone::Plain, t!("health-idle")),
        healthy => health(healthy),
    }
}

pub fn health(healthy: Option<bool>) -> (Tone, String) {
    match healthy {
        Some(true) => (Tone::Good, t!("health-good")),
        Some(false) => (Tone::Bad, t!("health-bad")),
        None => (Tone::Plain, t!("health-none")),
    }
}

/// The kind of a health check. Unknown ones are shown as they are.
pub fn probe(kind: &CheckKind) -> String {
    match kind {
        CheckKind::Http => t!("probe-http"),
        CheckKind::Tcp => t!("probe-tcp"),
        CheckKind::Systemd => t!("probe-systemd"),
        CheckKind::Program => t!("probe-program"),
        CheckKind::Ocf => t!("probe-ocf"),
        CheckKind::Other(code) => code.clone(),
    }
}

/// State of a token.
pub fn token(state: &TokenState) -> (Tone, String) {
    match state {
        TokenState::Open => (Tone::Good, t!("token-open")),
        TokenState::Redeemed => (Tone::Dim, t!("token-redeemed")),
        TokenState::Expired => (Tone::Warn, t!("token-expired")),
        TokenState::Other(state) => (Tone::Plain, state.clone()),
    }
}

/// State of the daemon in its group.
pub fn phase(phase: Phase) -> (Tone, String) {
    match phase {
        Phase::Unconfigured => (Tone::Warn, t!("phase-unconfigured")),
        Phase::Disconnected => (Tone::Bad, t!("phase-disconnected")),
        Phase::Synchronising => (Tone::Warn, t!("phase-synchronising")),
        Phase::Inquorate => (Tone::Bad, t!("phase-inquorate")),
        Phase::Operational => (Tone::Good, t!("phase-operational")),
        Phase::Leaving => (Tone::Warn, t!("phase-leaving")),
    }
}

/// The kind of WireGuard implementation.
pub fn backend(backend: Backend) -> String {
    match backend {
        Backend::Kernel => t!("backend-kernel"),
        Backend::Userspace => t!("backend-userspace"),
    }
}

/// How packets reach a peer.
pub fn path(path: &str) -> String {
    if path == "direct" { t!("path-direct") } else { t!("path-relay", node = path) }
}

/// Corosync's links, each with the number of online nodes that it reaches.
pub fn links(links: &[LinkStatus]) -> String {
    let one = |link: &LinkStatus| {
        t!("link-summary", name = link.name.as_str(), connected = link.connected, peers = link.peers)
    };
    links.iter().map(one).collect::<Vec<_>>().join(", ")
}

/// Share of lost probes from which on a warning is shown.
pub const LOSS_WARNING_SHARE: f64 = 0.05;

/// Why there is no direct path.
pub fn endpoint_problem(problem: EndpointProblem) -> String {
    match problem {
        EndpointProblem::Unresolved => t!("endpoint-unresolved"),
        EndpointProblem::Unreachable => t!("endpoint-unreachable"),
        EndpointProblem::Unknown => t!("endpoint-unknown"),
    }
}

/// A step of `init` or `join`.
pub fn step(step: Step) -> String {
    match step {
        Step::Checking => t!("step-checking"),
        Step::Keys => t!("step-keys"),
        Step::Interface => t!("step-interface"),
        Step::Contacting => t!("step-contacting"),
        Step::Admission => t!("step-admission"),
        Step::Files => t!("step-files"),
        Step::Corosync => t!("step-corosync"),
        Step::Membership => t!("step-membership"),
        Step::KeyPrepare => t!("step-key-prepare"),
        Step::KeyCommit => t!("step-key-commit"),
        Step::KeyCleanup => t!("step-key-cleanup"),
        Step::Other => t!("step-other"),
    }
}

/// A node whose key is being changed.
pub fn rotating(rotating: &Rotating) -> String {
    let node = rotating.node.as_str();
    match rotating.next {
        RotateStep::Prepare => t!("rotating-prepare", node = node),
        RotateStep::Commit => t!("rotating-commit", node = node),
        RotateStep::Cleanup => t!("rotating-cleanup", node = node),
    }
}

/// A single step of a key rotation.
pub fn rotate_step(step: RotateStep) -> String {
    match step {
        RotateStep::Prepare => t!("step-key-prepare"),
        RotateStep::Commit => t!("step-key-commit"),
        RotateStep::Cleanup => t!("step-key-cleanup"),
    }
}

/// Why no node runs a resource after a simulation, if that is known.
pub fn why_unserved(change: &Change) -> Option<String> {
    Some(match (change.why.as_ref()?, &change.waits_for) {
        (Unserved::Removed, _) => t!("simulate-why-removed"),
        (Unserved::NoQuorum, _) => t!("simulate-why-no-quorum"),
        (Unserved::Stopped, _) => t!("simulate-why-stopped"),
        (Unserved::Maintenance, _) => t!("simulate-why-maintenance"),
        (Unserved::NoCandidate, _) => t!("simulate-why-no-candidate"),
        (Unserved::Stuck, _) => t!("simulate-why-stuck"),
        (Unserved::NotHarmless, _) => t!("simulate-why-not-harmless"),
        (Unserved::Apart, Some(names)) => t!("simulate-why-apart", names = names.as_str()),
        (Unserved::Waits, Some(first)) => t!("simulate-why-waits", first = first.as_str()),
        (code @ (Unserved::Apart | Unserved::Waits), None) => code.to_string(),
        (Unserved::Other(code), _) => problem(&code.as_str().into()),
    })
}

/// The resource that a constraint is about, and the rule.
pub fn constraint(constraint: &ConstraintStatus) -> Option<(&str, String)> {
    match constraint {
        ConstraintStatus::Colocation { resource, with } => {
            Some((resource, t!("constraint-with", name = with.as_str())))
        }
        ConstraintStatus::Order { first, then } => {
            Some((then, t!("constraint-after", name = first.as_str())))
        }
        ConstraintStatus::Apart { resources, .. } => {
            let (first, others) = resources.split_first()?;
            Some((first, t!("constraint-apart", names = others.join(", "))))
        }
        ConstraintStatus::Other => None,
    }
}

/// Whether a constraint is satisfied.
pub fn kept(status: &ClusterStatus, constraint: &ConstraintStatus) -> (Tone, String) {
    let holder = |name: &str| {
        let vip = status.vips.iter().find(|vip| vip.name == name).and_then(|vip| vip.holder.as_deref());
        let service = || status.services.iter().find(|s| s.name == name).and_then(|s| s.holder.as_deref());
        vip.or_else(service)
    };
    let (bound, to, together) = match constraint {
        ConstraintStatus::Apart { resources, strict } => {
            let holders: Vec<&str> = resources.iter().filter_map(|name| holder(name)).collect();
            let nodes: BTreeSet<&str> = holders.iter().copied().collect();
            let is_kept = nodes.len() == if *strict { resources.len() } else { holders.len() };
            return match is_kept {
                true => (Tone::Good, t!("constraint-kept")),
                false => (Tone::Warn, t!("constraint-broken")),
            };
        }
        ConstraintStatus::Colocation { resource, with } => (holder(resource), holder(with), true),
        ConstraintStatus::Order { first, then } => (holder(then), holder(first), false),
        ConstraintStatus::Other => return (Tone::Dim, t!("constraint-idle")),
    };
    match (bound, to) {
        (None, _) => (Tone::Dim, t!("constraint-idle")),
        (Some(bound), Some(to)) if bound == to || !together => (Tone::Good, t!("constraint-kept")),
        (Some(_), _) => (Tone::Warn, t!("constraint-broken")),
    }
}

/// Memory and processor time of the daemon.
pub fn load(load: &Load) -> String {
    let cpu = load.cpu.map(|share| t!("load-cpu", share = format::share(share)));
    let memory = load.memory_bytes.map(format::bytes);
    let age = format::age(i64::try_from(load.uptime_s).unwrap_or(i64::MAX));
    let since = t!("load-since", age = age);
    cpu.into_iter().chain(memory).chain([since]).collect::<Vec<_>>().join(", ")
}

/// Names the containers whose lines a log lacks.
pub fn unread_log(log: &ServiceLog) -> Option<String> {
    let sources = visible(&log.unread.join(", "));
    (!sources.is_empty()).then(|| t!("log-unread", sources = sources, node = visible(&log.node)))
}

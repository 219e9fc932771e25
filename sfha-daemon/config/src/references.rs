//! Consistency checks: unique names and addresses, known references, no cycles.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::net::{IpAddr, SocketAddr};

use sfha_core::config::resources::{Constraint, HealthCheck, Probe, Vip};
use sfha_core::state::command::contradiction;
use sfha_proto::config::FindingCode;

use crate::findings::{Findings, MAX_FINDINGS};
use crate::places::{Placed, Places};
use crate::reader::closest;
use crate::yaml::Mark;
use crate::{Config, Context, Shared, ties};

pub fn check(config: &Config, places: &Places, context: &Context<'_>, findings: &mut Findings<'_>) {
    names(places, findings);
    let without_link = config.shared.vips.values().filter(|vip| vip.link().is_none());
    let without_link: BTreeSet<IpAddr> = without_link.map(|vip| vip.address.addr()).collect();
    let vips = places.vips.iter().filter_map(|(name, at)| {
        let vip = config.shared.vips.get(name)?;
        let ip = vip.address.addr();
        let link = vip.link().filter(|_| !without_link.contains(&ip)).map(|link| format!("%{link}"));
        Some((
            name,
            vip.record().cloned().unwrap_or_else(|| format!("{ip}{}", link.unwrap_or_default())),
            *at,
        ))
    });
    unique(vips, FindingCode::DuplicateAddress, "vips", findings);
    let units = places.services.iter().filter_map(|(name, at)| {
        let managed = config.shared.services.get(name)?;
        Some(managed.service.units().enumerate().map(move |(role, unit)| ((name, role), unit.clone(), *at)))
    });
    unique(units.flatten(), FindingCode::DuplicateUnit, "services", findings);
    constraints(places, findings);
    let services: BTreeSet<&str> = places.services.iter().map(|(name, _)| name.as_str()).collect();
    for (key, name, at) in
        places.references.iter().filter(|(_, name, _)| !services.contains(name.as_str())).take(MAX_FINDINGS)
    {
        findings
            .error(FindingCode::UnknownService, key, *at)
            .with("name", name.as_str())
            .with_some("suggestion", closest(name, services.iter().copied()));
    }
    let vips: BTreeSet<&str> = places.vips.iter().map(|(name, _)| name.as_str()).collect();
    for (key, name, at) in
        places.vip_references.iter().filter(|(_, name, _)| !vips.contains(name.as_str())).take(MAX_FINDINGS)
    {
        findings
            .error(FindingCode::UnknownResource, key, *at)
            .with("name", name.as_str())
            .with_some("suggestion", closest(name, vips.iter().copied()));
    }
    asking_others(&config.shared, places, context.addresses, findings);
    providers(&config.shared, places, findings);
    if let Some(nodes) = context.nodes {
        let unknown = places.nodes.iter().filter(|(_, name, _)| nodes.iter().all(|node| node != name));
        for (key, name, at) in unknown.take(MAX_FINDINGS) {
            findings
                .error(FindingCode::UnknownNode, key, *at)
                .with("name", name.as_str())
                .with_some("suggestion", closest(name, nodes.iter().map(String::as_str)));
        }
    }
    let whose = [
        (FindingCode::OtherCluster, "cluster.name", &config.cluster, context.cluster, places.cluster),
        (FindingCode::OtherNode, "node.name", &config.node, context.node, places.node),
    ];
    for (code, key, value, wanted, place) in whose {
        if let (Some(wanted), Some(at)) = (wanted.filter(|wanted| wanted != value), place) {
            findings.error(code, key, at).with("value", value.as_str()).with("wanted", wanted);
        }
    }
    // Errors come first.
    if !findings.has_errors() {
        for (key, name, at) in &places.without_remedy {
            findings.warning(FindingCode::NoRemedy, key, *at).with("name", name.as_str());
        }
    }
}

/// The provider of each VIP has the settings and the constraints that it needs.
fn providers(shared: &Shared, places: &Places, findings: &mut Findings<'_>) {
    for (name, at) in &places.vips {
        let Some(vip) = shared.vips.get(name) else { continue };
        let provider = shared.providers.get(&vip.via).cloned().unwrap_or_default();
        for key in provider.missing(vip.via, &vip.via_options) {
            findings
                .error(FindingCode::ProviderNeeds, "vips", *at)
                .with("name", key)
                .with("kind", vip.via.as_str());
        }
    }
    if shared.vips.values().all(|vip| !vip.via.has_provider()) {
        return;
    }
    for tie in ties::unmet(&shared.into()) {
        let code = if tie.is_together { FindingCode::NeedsGroup } else { FindingCode::NeedsApart };
        if let Some((_, at)) = places.vips.iter().rfind(|(name, _)| tie.names.contains(name)) {
            findings
                .warning(code, "vips", *at)
                .with("names", tie.names.join(", "))
                .with("kind", tie.via.as_str());
        }
    }
}

/// Warns of checks that should move a VIP and ask a VIP or one node: they have the same result on all nodes.
fn asking_others(shared: &Shared, places: &Places, of_nodes: &[IpAddr], findings: &mut Findings<'_>) {
    let own = places.vip_checks.iter().map(|(name, at)| ("vips", shared.vip_checks.get(name), at));
    let others = places.checks.iter().map(|(name, at)| ("health_checks", shared.checks.get(name), at));
    for (list, check, at) in own.chain(others) {
        let moves = |check: &&HealthCheck| check.vip.is_some() || check.critical && check.is_of_nodes();
        let asked = check.filter(moves).and_then(|check| asked_address(&check.probe));
        let is_asked = |vip: &&Vip| Some(vip.address.addr()) == asked;
        if let Some(vip) = shared.vips.values().find(is_asked) {
            let address = vip.address.addr().to_string();
            findings.warning(FindingCode::AsksVip, list, *at).with("value", address);
        }
        // The holder has the VIPs among its addresses.
        let is_node = |ip: &IpAddr| {
            of_nodes.contains(ip)
                && !ip.is_loopback()
                && shared.vips.values().all(|vip| vip.address.addr() != *ip)
        };
        if let Some(address) =
            check.filter(moves).and_then(|check| named_addresses(&check.probe).find(is_node))
        {
            findings.warning(FindingCode::AsksNode, list, *at).with("value", address.to_string());
        }
    }
}

/// The addresses that a check connects to, or has among its arguments.
pub fn named_addresses(probe: &Probe) -> impl Iterator<Item = IpAddr> {
    let arguments = match probe {
        Probe::Program { command, .. } => command.as_slice(),
        _ => &[],
    };
    let is_text = |c: char| c.is_ascii_alphanumeric() || c == '.';
    let words = arguments.iter().flat_map(move |argument| {
        argument.split(move |c| !is_text(c)).chain(argument.split(move |c| !is_text(c) && c != ':'))
    });
    asked_address(probe).into_iter().chain(words.filter_map(|word| word.parse().ok()))
}

/// The address that a check connects to; `None` if it is given by name, or not in the file.
fn asked_address(probe: &Probe) -> Option<IpAddr> {
    let authority = match probe {
        Probe::Http { url, .. } => url.split_once("://")?.1.split(['/', '?', '#']).next()?,
        Probe::Tcp { target } => target,
        Probe::Systemd { .. } | Probe::Program { .. } | Probe::Ocf { .. } => return None,
    };
    let host = authority.rsplit_once('@').map_or(authority, |(_, host)| host);
    let address = host.parse::<SocketAddr>().map(|address| address.ip());
    address.ok().or_else(|| host.trim_matches(['[', ']']).parse().ok())
}

/// VIPs and services share a namespace; the check of a service has the service's name.
fn names(places: &Places, findings: &mut Findings<'_>) {
    let resources = places.vips.iter().map(|named| ("vips", named));
    let resources = resources.chain(places.services.iter().map(|named| ("services", named)));
    let mut first: BTreeMap<&str, Mark> = BTreeMap::new();
    for (list, (name, at)) in resources {
        duplicate(&mut first, name, *at, list, findings);
    }
    // The own check of a VIP has the VIP's name.
    let mut first: BTreeMap<&str, Mark> =
        places.vip_checks.iter().map(|(name, at)| (name.as_str(), *at)).collect();
    for (name, at) in &places.checks {
        duplicate(&mut first, name, *at, "health_checks", findings);
    }
}

fn duplicate<'n>(
    first: &mut BTreeMap<&'n str, Mark>,
    name: &'n str,
    at: Mark,
    list: &str,
    findings: &mut Findings<'_>,
) {
    match first.get(name) {
        None => drop(first.insert(name, at)),
        Some(first) => drop(
            findings.error(FindingCode::DuplicateName, list, at).with("name", name).with("first", first.line),
        ),
    }
}

fn unique<N: Ord>(
    values: impl Iterator<Item = (N, String, Mark)>,
    code: FindingCode,
    list: &str,
    findings: &mut Findings<'_>,
) {
    let mut seen: BTreeMap<String, Mark> = BTreeMap::new();
    let mut names = BTreeSet::new();
    for (name, value, at) in values {
        // A duplicate name is reported as such only.
        if !names.insert(name) {
            continue;
        }
        match seen.get(&value) {
            None => drop(seen.insert(value, at)),
            Some(first) => {
                findings.error(code, list, at).with("value", value.as_str()).with("first", first.line);
            }
        }
    }
}

fn constraints(places: &Places, findings: &mut Findings<'_>) {
    let known: BTreeSet<&str> =
        places.vips.iter().chain(&places.services).map(|(name, _)| name.as_str()).collect();
    let mut seen: BTreeMap<&Constraint, Mark> = BTreeMap::new();
    let mut rules: Vec<(Constraint, &Placed)> = Vec::new();
    let mut unknown = 0;
    let listed = places.constraints.iter().map(|placed| (placed, true));
    for (placed, is_listed) in listed.chain(places.ties.iter().map(|tie| (tie, false))) {
        let names = placed.constraint.names();
        for (name, at) in names.iter().zip(&placed.names).filter(|(name, _)| !known.contains(*name)) {
            unknown += 1;
            if unknown > MAX_FINDINGS {
                return;
            }
            findings
                .error(FindingCode::UnknownResource, &placed.key, *at)
                .with("name", *name)
                .with_some("suggestion", closest(name, known.iter().copied()));
        }
        if let Some(first) = seen.insert(&placed.constraint, placed.at).filter(|_| is_listed) {
            let first = first.line;
            findings.error(FindingCode::DuplicateConstraint, &placed.key, placed.at).with("first", first);
        } else if names[0] == names[1] {
            findings.error(FindingCode::TiedToItself, &placed.key, placed.at).with("name", names[0]);
        } else {
            rules.extend(placed.constraint.in_pairs().into_iter().map(|rule| (rule, placed)));
        }
    }
    let (mut order, mut colocation) = (Graph::default(), Graph::default());
    for (rule, placed) in &rules {
        match rule {
            Constraint::Order { first, then } => order.add(first, then, placed),
            Constraint::Colocation { resource, with } => colocation.add(resource, with, placed),
            Constraint::Group { .. } | Constraint::Apart { .. } => {}
        }
    }
    let mut reported = BTreeSet::new();
    for graph in [order, colocation] {
        for (names, placed) in graph.cycles() {
            // A group has both an order and a colocation.
            if reported.insert(names.iter().copied().collect::<BTreeSet<&str>>()) {
                findings
                    .error(FindingCode::Cycle, &placed.key, placed.at)
                    .with("names", Joined(&names).to_string());
            }
        }
    }
    let rules: Vec<Constraint> = rules.into_iter().map(|(rule, _)| rule).collect();
    if let Some([one, other]) = contradiction(&rules) {
        let both = |placed: &&Placed| {
            let names = placed.constraint.names();
            matches!(placed.constraint, Constraint::Apart { .. })
                && names.contains(&one)
                && names.contains(&other)
        };
        if let Some(placed) = places.constraints.iter().find(both) {
            findings
                .error(FindingCode::ApartTogether, &placed.key, placed.at)
                .with("name", one)
                .with("other", other);
        }
    }
}

struct Joined<'a>(&'a [&'a str]);

impl Display for Joined<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0.join(" → "))
    }
}

#[derive(Default)]
struct Graph<'n> {
    edges: BTreeMap<&'n str, Vec<(&'n str, &'n Placed)>>,
}

impl<'n> Graph<'n> {
    fn add(&mut self, from: &'n str, to: &'n str, by: &'n Placed) {
        self.edges.entry(from).or_default().push((to, by));
    }

    /// The first cycles found by a depth-first search, each with the constraint that closes it.
    fn cycles(&self) -> Vec<(Vec<&'n str>, &'n Placed)> {
        let mut found = Vec::new();
        let mut done: BTreeSet<&str> = BTreeSet::new();
        for start in self.edges.keys() {
            // An explicit stack, because a path can be as long as the number of constraints. With each node, the
            // number of its edges that were followed.
            let mut walk: Vec<(&'n str, usize)> = vec![(start, 0)];
            while let Some((node, followed)) = walk.last_mut() {
                let (node, edge) = (*node, *followed);
                *followed += 1;
                let next = self.edges.get(node).and_then(|edges| edges.get(edge));
                match next {
                    _ if found.len() >= MAX_FINDINGS => return found,
                    _ if done.contains(node) => drop(walk.pop()),
                    None => {
                        done.insert(node);
                        walk.pop();
                    }
                    Some((next, by)) => match walk.iter().position(|(node, _)| node == next) {
                        Some(first) => {
                            let mut names: Vec<&str> = walk[first..].iter().map(|(name, _)| *name).collect();
                            names.push(next);
                            found.push((names, *by));
                        }
                        None => walk.push((next, 0)),
                    },
                }
            }
        }
        found
    }
}

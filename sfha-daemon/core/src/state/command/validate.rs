//! Validation of the configuration as a whole: known names, ranges, no cycles.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::ops::RangeInclusive;

use sfha_proto::Failure;

use super::check_interface;
use crate::config::ServiceKind;
use crate::config::resources::{
    Constraint, Gateway, HealthCheck, MAX_SERVICE_TIMEOUT_MS, MAX_TRACKED, MIN_CUT_OFF_TIMEOUT_MS, Service,
    Vip,
};
use crate::config::volume::is_inside;
use crate::refusal::invalid;
use crate::state::ClusterState;
use crate::unit;

/// Start and stop timeouts of a service, timeout of a probe.
const TIMEOUT_RANGE_MS: RangeInclusive<u64> = 1..=MAX_SERVICE_TIMEOUT_MS;

/// Interval between two probes: 100 ms to 1 day.
const INTERVAL_RANGE_MS: RangeInclusive<u64> = 100..=86_400_000;

/// Consecutive results of a health check.
const COUNT_RANGE: RangeInclusive<u32> = 1..=1000;

impl ClusterState {
    pub(super) fn check_service(&self, service: &Service) -> Result<(), Failure> {
        check_unit("unit", &service.unit)?;
        if let Some(standby) = &service.standby_unit {
            check_unit("standby_unit", standby)?;
            if *standby == service.unit {
                return Err(invalid("standby_unit", standby, "same-unit"));
            }
        }
        for folder in &service.exclude {
            if !folder.starts_with('/') || !ServiceKind::of(&service.unit).has_containers() {
                return Err(invalid("exclude", folder, "exclude"));
            }
            if is_inside(folder, service.replicated_folders()) {
                return Err(invalid("exclude", folder, "exclude-replicated"));
            }
        }
        in_range("start_timeout_ms", service.start_timeout_ms, &TIMEOUT_RANGE_MS)?;
        in_range("stop_timeout_ms", service.stop_timeout_ms, &TIMEOUT_RANGE_MS)?;
        let cut_off_range = MIN_CUT_OFF_TIMEOUT_MS..=MAX_SERVICE_TIMEOUT_MS;
        in_range("cut_off_timeout_ms", service.cut_off_timeout_ms, &cut_off_range)
    }

    /// Each name must be that of a node, or one of `removed`.
    pub(super) fn check_nodes(
        &self,
        prefer: &[String],
        only: &[String],
        removed: &[String],
    ) -> Result<(), Failure> {
        if !only.is_empty()
            && only.iter().all(|name| self.node_id(name).is_some_and(|id| self.is_witness(id)))
        {
            return Err(invalid("only", &only.join(", "), "only-witnesses"));
        }
        let mut named =
            prefer.iter().map(|name| ("prefer", name)).chain(only.iter().map(|name| ("only", name)));
        let unknown = named.find(|(_, name)| self.node_id(name).is_none() && !removed.contains(name));
        unknown.map_or(Ok(()), |(key, name)| Err(invalid(key, name, "unknown-node")))
    }

    /// Nodes that were removed, and that `prefer`, `only` or `async` still name. They may stay there: a machine that is
    /// rebuilt joins with its old name.
    #[must_use]
    pub fn removed_but_named(&self) -> Vec<String> {
        let of_vips = self.vips.values().flat_map(|vip| vip.prefer.iter().chain(&vip.only));
        let of_services = self
            .services
            .values()
            .flat_map(|service| service.prefer.iter().chain(&service.only).chain(service.async_nodes()));
        of_vips.chain(of_services).filter(|name| self.node_id(name).is_none()).cloned().collect()
    }

    pub(super) fn check_check(&self, check: &HealthCheck) -> Result<(), Failure> {
        if let Some(service) = check.service.as_ref().filter(|name| !self.services.contains_key(*name)) {
            return Err(invalid("service", service, "unknown-service"));
        }
        if let Some(vip) = check.vip.as_ref().filter(|name| !self.vips.contains_key(*name)) {
            return Err(invalid("vip", vip, "unknown-resource"));
        }
        if let Some(unit) = &check.restart_unit {
            check_unit("unit", unit)?;
        }
        in_range("interval_ms", check.interval_ms, &INTERVAL_RANGE_MS)?;
        in_range("timeout_ms", check.timeout_ms, &TIMEOUT_RANGE_MS)?;
        in_range("fall", check.fall, &COUNT_RANGE)?;
        in_range("rise", check.rise, &COUNT_RANGE)
    }

    pub(super) fn check_constraints(&self) -> Result<(), Failure> {
        let rules = self.rules();
        let known = |name: &&str| self.vips.contains_key(*name) || self.services.contains_key(*name);
        let names = self.constraints.iter().chain(&rules).flat_map(Constraint::names);
        if let Some(name) = names.into_iter().find(|name| !known(name)) {
            return Err(invalid("constraints", name, "unknown-resource"));
        }
        let has_few = |constraint: &&Constraint| !constraint.is_pair() && constraint.names().len() < 2;
        if let Some(constraint) = self.constraints.iter().find(has_few) {
            return Err(invalid("constraints", &constraint.names().join(", "), "too-few"));
        }
        for (reason, edges) in [("order-circle", orders(&rules)), ("colocation-circle", colocations(&rules))]
        {
            if let Some(cycle) = find_cycle(edges.into_iter()) {
                return Err(invalid("constraints", &cycle.join(" → "), reason).with("circle", cycle));
            }
        }
        match contradiction(&rules) {
            None => Ok(()),
            Some([one, other]) => Err(invalid("constraints", &format!("{one}, {other}"), "apart-together")),
        }
    }
}

/// The pairs of first and then.
fn orders(rules: &[Constraint]) -> Vec<[&str; 2]> {
    let orders = rules.iter().filter_map(|rule| match rule {
        Constraint::Order { first, then } => Some([first.as_str(), then.as_str()]),
        _ => None,
    });
    orders.collect()
}

/// The pairs of a resource and what it goes with.
fn colocations(rules: &[Constraint]) -> Vec<[&str; 2]> {
    let colocations = rules.iter().filter_map(|rule| match rule {
        Constraint::Colocation { resource, with } => Some([resource.as_str(), with.as_str()]),
        _ => None,
    });
    colocations.collect()
}

/// Two resources that these rules keep together and apart at once. Groups have been replaced by pairs.
#[must_use]
pub fn contradiction(rules: &[Constraint]) -> Option<[&str; 2]> {
    let mut near: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for [resource, with] in colocations(rules) {
        near.entry(resource).or_default().push(with);
        near.entry(with).or_default().push(resource);
    }
    let together = |one: &str| -> BTreeSet<&str> {
        let mut found = BTreeSet::new();
        let mut next: Vec<&str> = near.get(one).cloned().unwrap_or_default();
        while let Some(name) = next.pop() {
            if found.insert(name) {
                next.extend(near.get(name).into_iter().flatten());
            }
        }
        found
    };
    rules.iter().find_map(|rule| {
        let Constraint::Apart { resources, .. } = rule else { return None };
        resources.iter().enumerate().find_map(|(index, one)| {
            let bound = together(one);
            let other = resources
                .iter()
                .skip(index + 1)
                .find(|other| *other == one || bound.contains(other.as_str()));
            other.map(|other| [one.as_str(), other])
        })
    })
}

/// Checks the interfaces and the gateway that a VIP needs.
pub(super) fn check_needs(vip: &Vip) -> Result<(), Failure> {
    if vip.track.len() > MAX_TRACKED {
        return Err(invalid("track", &vip.track.len().to_string(), "too-many"));
    }
    vip.track.iter().try_for_each(|interface| check_interface(interface))?;
    match vip.gateway {
        Some(Gateway::Address(address)) if !is_gateway(vip.address.addr(), address) => {
            Err(invalid("gateway", &address.to_string(), "gateway"))
        }
        _ => Ok(()),
    }
}

/// Whether an address can be the gateway of a VIP.
#[must_use]
pub fn is_gateway(vip: IpAddr, address: IpAddr) -> bool {
    !(address == vip || address.is_unspecified() || address.is_multicast() || address.is_loopback())
}

fn check_unit(parameter: &str, name: &str) -> Result<(), Failure> {
    if unit::whole_name(name).as_deref() != Some(name) {
        return Err(invalid(parameter, name, "unit"));
    }
    if unit::is_own(name) {
        return Err(invalid(parameter, name, "unit-of-the-cluster"));
    }
    Ok(())
}

fn in_range<T: PartialOrd + ToString>(
    parameter: &str,
    value: T,
    range: &RangeInclusive<T>,
) -> Result<(), Failure> {
    if range.contains(&value) {
        return Ok(());
    }
    let failure = invalid(parameter, &value.to_string(), "range");
    Err(failure.with("least", range.start().to_string()).with("most", range.end().to_string()))
}

/// Depth-first search. Returns the names along a cycle; the first one is repeated at the end.
fn find_cycle<'a>(edges: impl Iterator<Item = [&'a str; 2]>) -> Option<Vec<String>> {
    let mut next: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for [from, to] in edges {
        next.entry(from).or_default().push(to);
    }
    let mut done = BTreeSet::new();
    let starts: Vec<&str> = next.keys().copied().collect();
    starts.into_iter().find_map(|start| search_from(start, &next, &mut Vec::new(), &mut done))
}

fn search_from<'a>(
    name: &'a str,
    next: &BTreeMap<&'a str, Vec<&'a str>>,
    path: &mut Vec<&'a str>,
    done: &mut BTreeSet<&'a str>,
) -> Option<Vec<String>> {
    if let Some(begin) = path.iter().position(|other| *other == name) {
        let cycle = path.iter().skip(begin).chain([&name]);
        return Some(cycle.map(|name| (*name).to_owned()).collect());
    }
    if !done.insert(name) {
        return None;
    }
    path.push(name);
    let found = next.get(name).into_iter().flatten().find_map(|to| search_from(to, next, path, done));
    path.pop();
    found
}

//! `vips:`, `services:`, `health_checks:` and `constraints:`.

mod checks;
mod constraints;

use std::collections::{BTreeMap, BTreeSet};

use ipnet::IpNet;
use sfha_core::config::ocf;
use sfha_core::config::resources::{
    Elsewhere, Gateway, HealthCheck, MAX_CHECKS, MAX_CONSTRAINTS, MAX_LABEL, MAX_ROUTES,
    MAX_SERVICE_TIMEOUT_MS, MAX_SERVICES, MAX_TRACKED, MIN_CUT_OFF_TIMEOUT_MS, Service, Vip, WhenUnhealthy,
};
use sfha_core::config::route::Route;
use sfha_core::state::MAX_VIPS;
use sfha_core::state::command::{check_name, is_gateway};
use sfha_proto::config::FindingCode;

use super::address::{interface, vip_address};
use super::stonith::texts;
use super::{Decoded, Placed, Places, keys, name, not_for, providers};
use crate::reader::{Fields, Reader, Unit};
use crate::secret_names::is_secret;
use crate::shared::{Managed, Shared};
use crate::values;
use crate::yaml::{Mark, Node};

/// Maximum of most durations, in milliseconds: one day.
const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Maximum number of consecutive results, and of restarts.
const MAX_COUNT: u64 = 1000;

pub fn decode(top: &Fields<'_>, reader: &mut Reader<'_>, decoded: &mut Decoded) {
    type Decode = fn(&Fields<'_>, &mut Reader<'_>, &mut Decoded);
    let lists: [(&str, usize, Decode); 4] = [
        ("vips", MAX_VIPS, decode_vip),
        ("services", MAX_SERVICES, decode_service),
        ("health_checks", MAX_CHECKS, checks::decode),
        ("constraints", MAX_CONSTRAINTS, constraints::decode),
    ];
    for (list, limit, decode) in lists {
        let keys = keys(&format!("{list}[]"));
        for (path, node) in items(top, list, limit, reader) {
            if let Some(fields) = reader.fields(node, &path, keys) {
                decode(&fields, reader, decoded);
            }
        }
    }
}

fn decode_vip(fields: &Fields<'_>, reader: &mut Reader<'_>, decoded: &mut Decoded) {
    let prefer = prefer(fields, reader, &mut decoded.places);
    let (via, via_options) = providers::via(fields, reader);
    let (name, address, interface) =
        (required_name(fields, reader), vip_address(fields, via, reader), interface(fields, reader));
    let track = track(fields, interface.as_deref(), reader);
    let gateway = gateway(fields, address, reader);
    let wanted = [("move", WhenUnhealthy::Move), ("nowhere", WhenUnhealthy::Nowhere)];
    let when_unhealthy = reader.choice(fields, "when_unhealthy", &wanted).unwrap_or_default();
    let check = checks::own(fields, "check", "vips[].check", None, reader);
    let Some(name) = name else { return };
    decoded.places.vips.push((name.clone(), fields.place("name")));
    let Some(address) = address else { return };
    let Shared { vips, vip_checks, .. } = &mut decoded.config.shared;
    if let Some(check) = check {
        decoded.places.vip_checks.push((name.clone(), fields.place("check")));
        let check = HealthCheck { vip: Some(name.clone()), ..check };
        vip_checks.entry(name.clone()).or_insert(check);
    }
    let routes = routes(fields, address, reader);
    let label = reader.parsed(fields, "label", FindingCode::BadName, label);
    let nonlocal_bind = reader.boolean(fields, "nonlocal_bind").unwrap_or_default();
    let vip = Vip {
        address,
        interface,
        prefer,
        track,
        gateway,
        when_unhealthy,
        routes,
        label,
        nonlocal_bind,
        via,
        via_options,
    };
    vips.entry(name).or_insert(vip);
}

fn decode_service(fields: &Fields<'_>, reader: &mut Reader<'_>, decoded: &mut Decoded) {
    let Some(name) = required_name(fields, reader) else { return };
    decoded.places.services.push((name.clone(), fields.place("name")));
    let service = service(fields, &name, reader, &mut decoded.places);
    let with = constraints::resources(fields, "with", reader);
    if ["critical", "restarts", "restart_service"].iter().all(|key| fields.get(key).is_none()) {
        decoded.places.without_remedy.push((fields.path.clone(), name.clone(), fields.place("name")));
    }
    let unit = service.as_ref().map(|service| service.unit.as_str());
    let agent_unit = unit.filter(|unit| ocf::agent_of(unit).is_some());
    let check = checks::own(fields, "healthcheck", "services[].healthcheck", agent_unit, reader);
    let check = check.map(|check| HealthCheck { service: Some(name.clone()), ..check });
    let (names, places): (Vec<String>, Vec<Mark>) = with.into_iter().unzip();
    // Its agent monitors a service that has no check of its own.
    let monitor = agent_unit.filter(|_| fields.get("healthcheck").is_none());
    let check = check.or_else(|| monitor.map(|unit| ocf::monitor(&name, unit)));
    if let Some(service) = service {
        let service = Service { with: names, ..service };
        decoded.places.ties.extend(service.ties(&name).zip(places).map(|(constraint, at)| {
            let (key, names) = (fields.path_of("with"), vec![at, fields.place("name")]);
            Placed { constraint, key, at, names }
        }));
        decoded.config.shared.services.entry(name).or_insert(Managed { service, check });
    }
}

/// The items of a list with their paths, up to `limit`.
fn items<'n>(
    top: &Fields<'n>,
    list: &'static str,
    limit: usize,
    reader: &mut Reader<'_>,
) -> Vec<(String, &'n Node)> {
    let items = reader.list(top, list);
    if items.len() > limit {
        reader
            .findings
            .error(FindingCode::TooMany, list, items[limit].at)
            .with("what", list)
            .with("limit", limit);
    }
    items
        .into_iter()
        .take(limit)
        .enumerate()
        .map(|(index, node)| (format!("{list}[{index}]"), node))
        .collect()
}

fn required_name(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<String> {
    reader.required(fields, "name")?;
    name(fields, "name", reader)
}

fn prefer(fields: &Fields<'_>, reader: &mut Reader<'_>, places: &mut Places) -> Vec<String> {
    let path = fields.path_of("prefer");
    let mut nodes: Vec<String> = Vec::new();
    let mut seen = BTreeSet::new();
    for (node, at) in reader.texts(fields, "prefer") {
        if check_name("prefer", node).is_err() {
            reader.findings.error(FindingCode::BadName, &path, at).with("value", node);
        } else if !seen.insert(node) {
            reader
                .findings
                .error(FindingCode::DuplicateName, &path, at)
                .with("name", node)
                .with("first", at.line);
        } else {
            places.nodes.push((path.clone(), node.to_owned(), at));
            nodes.push(node.to_owned());
        }
    }
    nodes
}

/// Reads `track`. The VIP's own `interface` always counts and is left out.
fn track(fields: &Fields<'_>, own: Option<&str>, reader: &mut Reader<'_>) -> Vec<String> {
    let path = fields.path_of("track");
    let mut interfaces: Vec<String> = Vec::new();
    for (text, at) in reader.texts(fields, "track") {
        match values::interface(text).filter(|name| !values::has_leftovers(name)) {
            _ if interfaces.len() > MAX_TRACKED => break,
            None => drop(reader.findings.error(FindingCode::BadInterface, &path, at).with("value", text)),
            Some(name) if own == Some(name.as_str()) || interfaces.contains(&name) => {}
            Some(name) => interfaces.push(name),
        }
    }
    if interfaces.len() > MAX_TRACKED {
        let place = fields.place("track");
        reader
            .findings
            .error(FindingCode::TooMany, &path, place)
            .with("what", "track")
            .with("limit", MAX_TRACKED);
    }
    interfaces
}

fn routes(fields: &Fields<'_>, vip: IpNet, reader: &mut Reader<'_>) -> Vec<Route> {
    let path = fields.path_of("routes");
    let mut routes: Vec<Route> = Vec::new();
    for (text, at) in reader.texts(fields, "routes") {
        match text.parse::<Route>().ok().filter(|route| route.suits(vip.addr())) {
            _ if routes.len() > MAX_ROUTES => break,
            None => drop(reader.findings.error(FindingCode::BadRoute, &path, at).with("value", text)),
            Some(route) if routes.contains(&route) => {}
            Some(route) => routes.push(route),
        }
    }
    if routes.len() > MAX_ROUTES {
        let finding = reader.findings.error(FindingCode::TooMany, &path, fields.place("routes"));
        finding.with("what", "routes").with("limit", MAX_ROUTES);
    }
    routes
}

/// With or without the interface, as in `eth0:web`.
fn label(text: &str) -> Option<String> {
    let label = text.rsplit(':').next().unwrap_or_default();
    let is_valid =
        (1..=MAX_LABEL).contains(&label.len()) && label.chars().all(|c| c.is_ascii_graphic() && c != '/');
    is_valid.then(|| label.to_owned())
}

fn gateway(fields: &Fields<'_>, vip: Option<IpNet>, reader: &mut Reader<'_>) -> Option<Gateway> {
    reader.parsed(fields, "gateway", FindingCode::BadGateway, |text| {
        text.parse().ok().filter(|gateway| match (gateway, vip) {
            (Gateway::Address(address), Some(vip)) => is_gateway(vip.addr(), *address),
            _ => true,
        })
    })
}

fn service(fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>, places: &mut Places) -> Option<Service> {
    let is_agent = reader.choice(fields, "type", &[("systemd", false), ("ocf", true)]).unwrap_or_default();
    match is_agent {
        true => not_for("ocf", &["unit"], fields, reader),
        false => not_for("systemd", &["agent", "parameters"], fields, reader),
    }
    let unit = match fields.get("unit") {
        _ if is_agent => agent_unit(fields, name, reader),
        Some(_) => reader.parsed(fields, "unit", FindingCode::BadUnit, unit),
        None => unit(name),
    };
    let standby_unit = reader.parsed(fields, "standby_unit", FindingCode::BadUnit, self::unit);
    let restarts = match reader.one_of(fields, &["restarts", "restart_service"]) {
        Some("restarts") => reader.number(fields, "restarts", 0..=MAX_COUNT),
        Some(_) => reader.boolean(fields, "restart_service").map(u64::from),
        None => None,
    };
    let elsewhere = [("stop", Elsewhere::Stop), ("report", Elsewhere::Report)];
    let expiry = [("failure_expiry", Unit::Seconds), ("failure_expiry_ms", Unit::Milliseconds)];
    let start = [("start_timeout", Unit::Seconds), ("start_timeout_ms", Unit::Milliseconds)];
    let stop = [("stop_timeout", Unit::Seconds), ("stop_timeout_ms", Unit::Milliseconds)];
    let cut_off = [("cut_off_timeout", Unit::Seconds), ("cut_off_timeout_ms", Unit::Milliseconds)];
    let mut service = Service {
        parameters: if is_agent { parameters(fields, reader) } else { BTreeMap::new() },
        standby_unit,
        prefer: prefer(fields, reader, places),
        critical: reader.boolean(fields, "critical").unwrap_or_default(),
        restarts: restarts.and_then(|restarts| u32::try_from(restarts).ok()).unwrap_or_default(),
        elsewhere: reader.choice(fields, "elsewhere", &elsewhere).unwrap_or_default(),
        ..Service::new("")
    };
    if let Some(expiry) = reader.duration(fields, &expiry, 1000..=7 * DAY_MS) {
        // Stored in seconds.
        service.failure_expiry_s = expiry.div_ceil(1000);
    }
    if let Some(start) = reader.duration(fields, &start, 100..=MAX_SERVICE_TIMEOUT_MS) {
        service.start_timeout_ms = start;
    }
    if let Some(stop) = reader.duration(fields, &stop, 100..=MAX_SERVICE_TIMEOUT_MS) {
        service.stop_timeout_ms = stop;
    }
    if let Some(cut_off) = reader.duration(fields, &cut_off, MIN_CUT_OFF_TIMEOUT_MS..=MAX_SERVICE_TIMEOUT_MS)
    {
        service.cut_off_timeout_ms = cut_off;
    }
    service.unit = unit?;
    Some(service)
}

/// Reads the OCF agent of a service.
fn agent_unit(fields: &Fields<'_>, service: &str, reader: &mut Reader<'_>) -> Option<String> {
    reader.required(fields, "agent")?;
    reader.parsed(fields, "agent", FindingCode::BadResourceAgent, |text| {
        ocf::agent_name(text).map(|agent| ocf::unit(agent, service))
    })
}

/// Reads the parameters of an OCF agent. Whether it accepts them is known only on a node that has it.
fn parameters(fields: &Fields<'_>, reader: &mut Reader<'_>) -> BTreeMap<String, String> {
    let parameters = texts(fields, "parameters", reader);
    let path = fields.path_of("parameters");
    if let Some(name) = parameters.keys().find(|name| !ocf::is_parameter(name)) {
        let finding = reader.findings.error(FindingCode::BadName, &path, fields.place("parameters"));
        finding.with("value", name.as_str());
    }
    if let Some(name) = parameters.keys().find(|name| is_secret(name)) {
        let finding = reader.findings.warning(FindingCode::SecretInFile, &path, fields.place("parameters"));
        finding.with("name", name.as_str());
    }
    parameters
}

/// The full name of a unit that can be a service.
fn unit(text: &str) -> Option<String> {
    sfha_core::unit::whole_name(text).filter(|name| !sfha_core::unit::is_own(name))
}

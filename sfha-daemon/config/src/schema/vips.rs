//! `vips:`

use std::sync::LazyLock;

use ipnet::IpNet;
use sfha_core::config::provider::RECORD;
use sfha_core::config::resources::{
    Gateway, HealthCheck, MAX_LABEL, MAX_ROUTES, MAX_TRACKED, Vip, WhenUnhealthy,
};
use sfha_core::config::route::Route;
use sfha_core::state::command::is_gateway;
use sfha_proto::carrier::Via;
use sfha_proto::config::FindingCode;

use super::common::{name, nodes};
use super::{checks, providers};
use crate::reader::{Fields, Reader};
use crate::reference::{Kind, Need};
use crate::render::{Field, Written};
use crate::shared::Shared;
use crate::table::value::{Value, choice, flag, parsed};
use crate::table::{Key, Table};
use crate::values;

/// An item of the list.
#[derive(Clone)]
pub struct Item {
    name: Option<String>,
    /// Replaces that of `vip`; `None` if it is invalid.
    address: Option<IpNet>,
    vip: Vip,
    check: Option<HealthCheck>,
}

impl Item {
    fn is_valid(&self) -> bool {
        self.name.is_some() && self.address.is_some()
    }
}

const WHEN_UNHEALTHY: &[(&str, WhenUnhealthy)] =
    &[("move", WhenUnhealthy::Move), ("nowhere", WhenUnhealthy::Nowhere)];

/// The keys that say where the VIP is; they are written before the others.
const LEADING: [&str; 6] = ["name", "ip", RECORD, "cidr", "via", "via_options"];

const BY_RECORD: &[&str] = &["via: dns", "via: cloudflare", "via: route53"];

type Row = Key<Item>;

pub static KEYS: LazyLock<Table<Item>> = LazyLock::new(|| {
    let label = parsed(Kind::Name, FindingCode::BadName, label);
    let keys = [
        Row::field("name", name().optional(), |it| &mut it.name).required(),
        Row::custom("ip", Kind::Address)
            .needed(Need::Without(BY_RECORD))
            .reads(|it, fields, reader| it.address = address(fields, it.vip.via, reader))
            .writes(|it| it.vip.record().is_none().then(|| Written::text(&it.vip.address.addr()))),
        Row::custom("cidr", Kind::Number(0..=32)).default("24").writes(|it| {
            let Vip { address, via, .. } = &it.vip;
            let is_one_address = address.prefix_len() == address.max_prefix_len();
            (via.is_default() || !is_one_address).then(|| Written::bare(&address.prefix_len()))
        }),
        Row::field("interface", Value::new(Kind::Interface, interface, Written::text).optional(), |it| {
            &mut it.vip.interface
        }),
        Row::field("prefer", nodes(), |it| &mut it.vip.prefer),
        Row::field("only", nodes(), |it| &mut it.vip.only),
        Row::custom("track", Kind::List)
            .default("[]")
            .reads(|it, fields, reader| it.vip.track = track(fields, it.vip.interface.as_deref(), reader))
            .writes(|it| Written::texts(&it.vip.track).non_empty()),
        Row::custom("gateway", Kind::Address)
            .reads(|it, fields, reader| it.vip.gateway = gateway(fields, it.address, reader))
            .writes(|it| it.vip.gateway.as_ref().map(Written::text)),
        Row::custom("check", Kind::Section(checks::OF_VIP.describe()))
            .reads(|it, fields, reader| {
                it.check = match fields.get("check").and_then(|node| node.text()) {
                    Some(_) => checks::read_target(fields, None, reader),
                    None => checks::read_own(fields, "check", None, reader),
                };
            })
            .writes(|it| it.check.as_ref().map(checks::write_own)),
        Row::field("when_unhealthy", choice(WHEN_UNHEALTHY), |it| &mut it.vip.when_unhealthy),
        Row::custom("routes", Kind::List)
            .default("[]")
            .reads(|it, fields, reader| {
                if let Some(address) = it.address.filter(|_| it.is_valid()) {
                    it.vip.routes = routes(fields, address, reader);
                }
            })
            .writes(|it| Written::texts(&it.vip.routes).non_empty()),
        Row::field("label", label.optional(), |it| &mut it.vip.label).read_if(Item::is_valid),
        Row::field("nonlocal_bind", flag(), |it| &mut it.vip.nonlocal_bind).read_if(Item::is_valid),
        Row::custom("via", Kind::Words(Via::ALL.map(Via::as_str).into()))
            .default(Via::default().as_str())
            .read_first()
            .reads(|it, fields, reader| (it.vip.via, it.vip.via_options) = providers::via(fields, reader))
            .writes(|it| (!it.vip.via.is_default()).then(|| Written::text(it.vip.via.as_str()))),
        Row::custom("via_options", Kind::TextsByName).writes(|it| {
            Written::Named(providers::write_options(it.vip.via, &it.vip.via_options)).non_empty()
        }),
        Row::custom(RECORD, Kind::Host)
            .needed(Need::With(BY_RECORD))
            .writes(|it| it.vip.record().map(Written::text)),
    ];
    let blank = Item { name: None, address: None, vip: Vip::new(providers::no_address()), check: None };
    Table::new(blank, keys)
        .written_by_rank(|(name, _)| LEADING.iter().position(|key| key == name).unwrap_or(usize::MAX))
});

pub fn read(fields: &Fields<'_>, shared: &mut Shared, reader: &mut Reader<'_>) {
    let Some(Item { name: Some(name), address, vip, check }) = KEYS.read(fields, reader) else { return };
    reader.places.vips.push((name.clone(), fields.place("name")));
    let Some(address) = address else { return };
    if let Some(check) = check {
        reader.places.vip_checks.push((name.clone(), fields.place("check")));
        shared.vip_checks.entry(name.clone()).or_insert(HealthCheck { vip: Some(name.clone()), ..check });
    }
    shared.vips.entry(name).or_insert(Vip { address, ..vip });
}

pub fn fields(name: &str, vip: &Vip, check: Option<&HealthCheck>) -> Vec<Field> {
    let (name, address) = (Some(name.to_owned()), Some(vip.address));
    KEYS.write(Item { name, address, vip: vip.clone(), check: check.cloned() })
}

/// Reads `ip`, with the prefix length after a slash or in `cidr`.
fn address(fields: &Fields<'_>, via: Via, reader: &mut Reader<'_>) -> Option<IpNet> {
    if via.is_record() {
        return Some(providers::no_address());
    }
    reader.required(fields, "ip")?;
    let (ip, own) = reader.parsed(fields, "ip", FindingCode::BadAddress, values::address)?;
    // Same defaults as in the original program.
    let (shortest, default, longest) = if ip.is_ipv4() { (8, 24, 32) } else { (33, 64, 128) };
    let default: u8 = if via.is_default() { default } else { longest };
    let cidr = fields.get("cidr").and_then(|node| values::prefix(node.text()?, ip));
    if cidr.is_none() && fields.get("cidr").is_some() {
        // For its error.
        reader.number(fields, "cidr", 0..=u64::from(longest));
        return None;
    }
    let address = IpNet::new(ip, cidr.or(own).unwrap_or(default)).ok()?;
    if !values::is_host(address) {
        reader.bad(fields, "ip", FindingCode::NotAHost);
        return None;
    }
    let key = if cidr.is_some() { "cidr" } else { "ip" };
    let (path, at) = (fields.path_of(key), fields.place(key));
    if let Some((cidr, own)) = cidr.zip(own).filter(|(cidr, own)| cidr != own) {
        reader.findings.warning(FindingCode::TwoPrefixes, &path, at).with("value", cidr).with("other", own);
    } else if address.prefix_len() < shortest {
        let finding = reader.findings.warning(FindingCode::WidePrefix, &path, at);
        finding.with("network", address.trunc().to_string()).with("suggestion", default);
    }
    Some(address)
}

fn interface(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Option<String> {
    let name = reader.parsed(fields, key, FindingCode::BadInterface, values::interface)?;
    // No error, because Linux permits such names.
    if values::has_leftovers(&name) {
        let (path, at) = (fields.path_of(key), fields.place(key));
        reader.findings.warning(FindingCode::BadInterface, &path, at).with("value", name.as_str());
    }
    Some(name)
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

fn gateway(fields: &Fields<'_>, vip: Option<IpNet>, reader: &mut Reader<'_>) -> Option<Gateway> {
    reader.parsed(fields, "gateway", FindingCode::BadGateway, |text| {
        text.parse().ok().filter(|gateway| match (gateway, vip) {
            (Gateway::Address(address), Some(vip)) => is_gateway(vip.addr(), *address),
            _ => true,
        })
    })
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

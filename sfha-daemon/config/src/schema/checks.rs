//! `health_checks:`, and the check that is part of a VIP or service.

use std::ops::RangeInclusive;
use std::sync::LazyLock;

use sfha_core::config::ocf;
use sfha_core::config::resources::{
    HealthCheck, Probe, Service, default_fall, default_interval_ms, default_rise, default_timeout_ms,
};
use sfha_proto::config::FindingCode;

use super::common::{
    DAY_MS, MAX_COUNT, is_unusable_url, is_url, name, not_for, read_command, read_path, read_required_name,
    read_user, unit, unit_name, warn_about_url,
};
use crate::reader::{Fields, Reader};
use crate::reference::{Kind, Need};
use crate::render::{Field, Written};
use crate::shared::Shared;
use crate::table::value::{duration, flag, number};
use crate::table::{Key, Table};

const STATUS: RangeInclusive<u64> = 100..=599;

/// Of `interval` and `timeout`.
pub const TIME_RANGE_MS: RangeInclusive<u64> = 100..=DAY_MS;

/// systemd reports most units as started long before they listen.
const MIN_START_GRACE_MS: u64 = 60_000;

type Row = Key<HealthCheck>;

/// An item of `health_checks:`.
pub static KEYS: LazyLock<Table<HealthCheck>> = LazyLock::new(|| {
    let more = [
        Row::field("service", name().optional(), |it| &mut it.service).reads(|it, fields, reader| {
            let place = |name| (fields.path_of("service"), name, fields.place("service"));
            reader.places.references.extend(it.service.clone().map(place));
        }),
        Row::field("vip", name().optional(), |it| &mut it.vip).reads(|it, fields, reader| {
            if let Some(vip) = it.vip.clone() {
                reader.one_of(fields, &["service", "vip"]);
                reader.places.vip_references.push((fields.path_of("vip"), vip, fields.place("vip")));
            }
        }),
        Row::field("critical", flag(), |it| &mut it.critical),
        Row::field("restart_service", unit().optional(), |it| &mut it.restart_unit),
    ];
    let keys = [Row::custom("name", Kind::Name).required()].into_iter().chain(common_keys(false)).chain(more);
    Table::new(HealthCheck { interval_ms: 10_000, timeout_ms: 5_000, ..own_defaults(None) }, keys)
});

pub static OF_VIP: LazyLock<Table<HealthCheck>> =
    LazyLock::new(|| Table::new(own_defaults(None), common_keys(false)));

pub static OF_SERVICE: LazyLock<Table<HealthCheck>> =
    LazyLock::new(|| Table::new(own_defaults(None), common_keys(true)));

/// The keys of every check. [`probe`] reads `type` and those that depend on it.
fn common_keys(has_agent: bool) -> Vec<Row> {
    vec![
        Row::custom("type", Kind::words_of(types(has_agent)))
            .writes(|it| Some(Written::text(it.probe.kind()))),
        Row::custom("target", Kind::Text).needed(Need::With(&["type: tcp", "type: systemd"])).writes(|it| {
            match &it.probe {
                Probe::Tcp { target } | Probe::Systemd { unit: target } => Some(Written::text(target)),
                _ => None,
            }
        }),
        Row::custom("url", Kind::Url).needed(Need::With(&["type: http"])).writes(|it| match &it.probe {
            Probe::Http { url, .. } => Some(Written::text(url)),
            _ => None,
        }),
        Row::custom("status", Kind::Number(STATUS)).writes(|it| match &it.probe {
            Probe::Http { status, .. } => status.as_ref().map(Written::bare),
            _ => None,
        }),
        Row::custom("body", Kind::Text).writes(|it| match &it.probe {
            Probe::Http { body, .. } => body.as_ref().map(Written::text),
            _ => None,
        }),
        Row::custom("ca_file", Kind::Path).writes(|it| match &it.probe {
            Probe::Http { ca_file, .. } => ca_file.as_ref().map(Written::text),
            _ => None,
        }),
        Row::custom("command", Kind::List).needed(Need::With(&["type: program"])).writes(|it| {
            match &it.probe {
                Probe::Program { command, .. } => Some(Written::texts(command)),
                _ => None,
            }
        }),
        Row::custom("user", Kind::Name).writes(|it| match &it.probe {
            Probe::Program { user, .. } => user.as_ref().map(Written::text),
            _ => None,
        }),
        Row::field("interval", duration(TIME_RANGE_MS), |it| &mut it.interval_ms).or_in_ms("interval_ms"),
        Row::field("timeout", duration(TIME_RANGE_MS), |it| &mut it.timeout_ms).or_in_ms("timeout_ms"),
        Row::field("failures_before_unhealthy", number(1..=MAX_COUNT), |it| &mut it.fall),
        Row::field("successes_before_healthy", number(1..=MAX_COUNT), |it| &mut it.rise),
        Row::field("start_grace", duration(0..=DAY_MS), |it| &mut it.start_grace_ms)
            .or_in_ms("start_grace_ms"),
    ]
}

/// The defaults of a check that is part of a VIP or service. An agent's monitor has others.
fn own_defaults(probe: Option<&Probe>) -> HealthCheck {
    if let Some(Probe::Ocf { unit }) = probe {
        return HealthCheck { service: None, ..ocf::monitor("", unit) };
    }
    HealthCheck {
        probe: Probe::Tcp { target: String::new() },
        interval_ms: default_interval_ms(),
        timeout_ms: default_timeout_ms(),
        fall: default_fall(),
        rise: default_rise(),
        start_grace_ms: 0,
        service: None,
        vip: None,
        critical: false,
        restart_unit: None,
    }
}

/// Reads a URL, or `tcp:HOST:PORT`.
pub fn parse_target(text: &str) -> Option<Probe> {
    let text = crate::text::trim(text);
    match text.strip_prefix("tcp:") {
        Some(rest) => Some(Probe::Tcp { target: target(rest.trim_prefix("//"))? }),
        None => (is_url(text) && !is_unusable_url(text)).then(|| Probe::Http {
            url: text.to_owned(),
            status: None,
            body: None,
            ca_file: None,
        }),
    }
}

/// The reverse of [`parse_target`].
pub fn target_of(probe: &Probe) -> Option<String> {
    match probe {
        Probe::Http { url, .. } => Some(url.clone()),
        Probe::Tcp { target } => Some(format!("tcp:{target}")),
        Probe::Systemd { .. } | Probe::Program { .. } | Probe::Ocf { .. } => None,
    }
}

/// A check of which only the target is given. The caller names its resource.
pub fn with_defaults(probe: Probe, service: Option<&Service>) -> HealthCheck {
    HealthCheck { probe, start_grace_ms: service.map_or(0, start_grace_ms), ..own_defaults(None) }
}

pub fn start_grace_ms(service: &Service) -> u64 {
    service.start_timeout_ms.max(MIN_START_GRACE_MS)
}

/// Reads an item of `health_checks:`.
pub fn read(fields: &Fields<'_>, shared: &mut Shared, reader: &mut Reader<'_>) {
    let (name, probe) = (read_required_name(fields, reader), probe(fields, None, reader));
    let check = KEYS.read(fields, reader);
    let Some(name) = name else { return };
    reader.places.checks.push((name.clone(), fields.place("name")));
    if let Some((check, probe)) = check.zip(probe) {
        shared.checks.entry(name).or_insert(HealthCheck { probe, ..check });
    }
}

pub fn fields(name: &str, check: &HealthCheck) -> Vec<Field> {
    [("name", Written::text(name))].into_iter().chain(KEYS.write(check.clone())).collect()
}

/// Reads the check that is part of a VIP or service. `agent_unit`: the unit of a service that an OCF agent runs, which
/// can also check it.
pub fn read_own(
    parent: &Fields<'_>,
    key: &str,
    agent_unit: Option<&str>,
    reader: &mut Reader<'_>,
) -> Option<HealthCheck> {
    let fields = OF_SERVICE.open(parent, key, reader)?;
    let probe = probe(&fields, agent_unit, reader);
    let mut check = own_defaults(probe.as_ref());
    OF_SERVICE.read_into(&mut check, &fields, reader);
    Some(HealthCheck { probe: probe?, ..check })
}

/// Reads `check: TARGET`.
pub fn read_target(
    fields: &Fields<'_>,
    service: Option<&Service>,
    reader: &mut Reader<'_>,
) -> Option<HealthCheck> {
    let text = reader.text(fields, "check")?;
    let probe = parse_target(text);
    if probe.is_none() {
        let code = if text.starts_with("tcp:") { FindingCode::BadTarget } else { FindingCode::BadUrl };
        reader.bad(fields, "check", code);
    }
    Some(with_defaults(probe?, service))
}

pub fn write_own(check: &HealthCheck) -> Written {
    Written::Map(OF_SERVICE.write_differences(check.clone(), own_defaults(Some(&check.probe))))
}

#[derive(Clone, Copy, PartialEq)]
enum Type {
    Http,
    Tcp,
    Systemd,
    Program,
    Ocf,
}

fn types(has_agent: bool) -> &'static [(&'static str, Type)] {
    let all = &[
        ("http", Type::Http),
        ("tcp", Type::Tcp),
        ("systemd", Type::Systemd),
        ("program", Type::Program),
        ("ocf", Type::Ocf),
    ];
    if has_agent { all } else { &all[..all.len() - 1] }
}

fn probe(fields: &Fields<'_>, agent_unit: Option<&str>, reader: &mut Reader<'_>) -> Option<Probe> {
    let kinds = types(agent_unit.is_some());
    // Same default as in the original program.
    let kind = match fields.get("type") {
        Some(_) => reader.choice(fields, "type", kinds)?,
        None => Type::Tcp,
    };
    let foreign = [
        ("target", [Type::Program, Type::Ocf].contains(&kind)),
        ("url", kind != Type::Http),
        ("status", kind != Type::Http),
        ("body", kind != Type::Http),
        ("ca_file", kind != Type::Http),
        ("command", kind != Type::Program),
        ("user", kind != Type::Program),
    ];
    let foreign: Vec<&str> = foreign.into_iter().filter_map(|(key, wrong)| wrong.then_some(key)).collect();
    let word = kinds.iter().find(|(_, other)| *other == kind).map_or("", |(word, _)| word);
    not_for(word, &foreign, fields, reader);
    match kind {
        Type::Http => {
            let status = reader.number(fields, "status", STATUS);
            let body = reader.text(fields, "body").map(str::to_owned);
            let ca_file = read_path(fields, "ca_file", reader);
            let Some(key) = reader.one_of(fields, &["url", "target"]) else {
                reader.missing(fields, "url");
                return None;
            };
            let url = reader
                .parsed(fields, key, FindingCode::BadUrl, |text| is_url(text).then(|| text.to_owned()))?;
            warn_about_url(&url, &fields.path_of(key), fields.place(key), reader);
            Some(Probe::Http {
                url,
                status: status.and_then(|status| u16::try_from(status).ok()),
                body,
                ca_file,
            })
        }
        Type::Tcp => {
            reader.required(fields, "target")?;
            let target = reader.parsed(fields, "target", FindingCode::BadTarget, target)?;
            Some(Probe::Tcp { target })
        }
        Type::Systemd => {
            reader.required(fields, "target")?;
            Some(Probe::Systemd { unit: reader.parsed(fields, "target", FindingCode::BadUnit, unit_name)? })
        }
        Type::Program => program(fields, reader),
        Type::Ocf => Some(Probe::Ocf { unit: agent_unit?.to_owned() }),
    }
}

/// Accepts `HOST:PORT`, with IPv6 addresses in brackets.
fn target(text: &str) -> Option<String> {
    let (host, port) = text.rsplit_once(':')?;
    port.parse::<u16>().ok().filter(|port| *port > 0)?;
    let v6 = host.strip_circumfix('[', ']');
    let fits = match v6 {
        Some(v6) => v6.parse::<std::net::Ipv6Addr>().is_ok(),
        None => {
            (1..=253).contains(&host.len())
                && host.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c))
        }
    };
    fits.then(|| text.to_owned())
}

fn program(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<Probe> {
    if fields.get("command").is_none() {
        reader.missing(fields, "command");
        return None;
    }
    let user = read_user(fields, reader);
    Some(Probe::Program { command: read_command(fields, "command", reader)?, user })
}

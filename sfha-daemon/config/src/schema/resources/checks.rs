//! `health_checks:`, and the check that is part of a VIP or service.

use sfha_core::config::resources::{HealthCheck, Probe};
use sfha_proto::config::FindingCode;

use super::{DAY_MS, MAX_COUNT, required_name, unit};
use crate::reader::{Fields, Reader, Unit};
use crate::schema::{self, Decoded, Defaults, command, is_url, keys, not_for, path, user, warn_about_url};

/// Reads an item of `health_checks:`.
pub fn decode(fields: &Fields<'_>, reader: &mut Reader<'_>, decoded: &mut Decoded) {
    let name = required_name(fields, reader);
    let service = schema::name(fields, "service", reader);
    if let Some(service) = &service {
        let place = (fields.path_of("service"), service.clone(), fields.place("service"));
        decoded.places.references.push(place);
    }
    let vip = schema::name(fields, "vip", reader);
    if let Some(vip) = &vip {
        reader.one_of(fields, &["service", "vip"]);
        let place = (fields.path_of("vip"), vip.clone(), fields.place("vip"));
        decoded.places.vip_references.push(place);
    }
    let checked = check(fields, false, None, reader);
    let critical = reader.boolean(fields, "critical").unwrap_or_default();
    let restart_unit = reader.parsed(fields, "restart_service", FindingCode::BadUnit, unit);
    if let Some(name) = name {
        decoded.places.checks.push((name.clone(), fields.place("name")));
        if let Some(check) = checked {
            let check = HealthCheck { service, vip, critical, restart_unit, ..check };
            decoded.config.shared.checks.entry(name).or_insert(check);
        }
    }
}

/// Reads the check that is part of a VIP or service.
pub fn own(
    fields: &Fields<'_>,
    key: &str,
    map: &str,
    agent_unit: Option<&str>,
    reader: &mut Reader<'_>,
) -> Option<HealthCheck> {
    let fields = reader.fields(fields.get(key)?, &fields.path_of(key), keys(map))?;
    check(&fields, true, agent_unit, reader)
}

/// `agent_unit`: the unit of a service that an OCF agent runs, which can also check it.
fn check(
    fields: &Fields<'_>,
    nested: bool,
    agent_unit: Option<&str>,
    reader: &mut Reader<'_>,
) -> Option<HealthCheck> {
    let probe = probe(fields, agent_unit, reader);
    let Defaults { interval, timeout, fall, rise } = Defaults::new(probe.as_ref(), nested);
    let both = |a, b| [(a, Unit::Seconds), (b, Unit::Milliseconds)];
    let least = 100;
    let interval =
        reader.duration(fields, &both("interval", "interval_ms"), least..=DAY_MS).unwrap_or(interval);
    let timeout = reader.duration(fields, &both("timeout", "timeout_ms"), least..=DAY_MS).unwrap_or(timeout);
    let grace = reader.duration(fields, &both("start_grace", "start_grace_ms"), 0..=DAY_MS).unwrap_or(0);
    let mut count = |name, default| {
        let number = reader.number(fields, name, 1..=MAX_COUNT);
        number.and_then(|number| u32::try_from(number).ok()).unwrap_or(default)
    };
    let fall = count("failures_before_unhealthy", fall);
    let rise = count("successes_before_healthy", rise);
    Some(HealthCheck {
        probe: probe?,
        interval_ms: interval,
        timeout_ms: timeout,
        fall,
        rise,
        start_grace_ms: grace,
        service: None,
        vip: None,
        critical: false,
        restart_unit: None,
    })
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Http,
    Tcp,
    Systemd,
    Program,
    Ocf,
}

fn probe(fields: &Fields<'_>, agent_unit: Option<&str>, reader: &mut Reader<'_>) -> Option<Probe> {
    let mut kinds = vec![
        ("http", Kind::Http),
        ("tcp", Kind::Tcp),
        ("systemd", Kind::Systemd),
        ("program", Kind::Program),
    ];
    kinds.extend(agent_unit.map(|_| ("ocf", Kind::Ocf)));
    // Same default as in the original program.
    let kind = match fields.get("type") {
        Some(_) => reader.choice(fields, "type", &kinds)?,
        None => Kind::Tcp,
    };
    let foreign = [
        ("target", [Kind::Program, Kind::Ocf].contains(&kind)),
        ("url", kind != Kind::Http),
        ("status", kind != Kind::Http),
        ("body", kind != Kind::Http),
        ("ca_file", kind != Kind::Http),
        ("command", kind != Kind::Program),
        ("user", kind != Kind::Program),
    ];
    let foreign: Vec<&str> = foreign.into_iter().filter_map(|(key, wrong)| wrong.then_some(key)).collect();
    let word = kinds.iter().find(|(_, other)| *other == kind).map_or("", |(word, _)| word);
    not_for(word, &foreign, fields, reader);
    match kind {
        Kind::Http => {
            let status = reader.number(fields, "status", 100..=599);
            let body = reader.text(fields, "body").map(str::to_owned);
            let ca_file = path(fields, "ca_file", reader);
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
        Kind::Tcp => {
            reader.required(fields, "target")?;
            let target = reader.parsed(fields, "target", FindingCode::BadTarget, target)?;
            Some(Probe::Tcp { target })
        }
        Kind::Systemd => {
            reader.required(fields, "target")?;
            Some(Probe::Systemd { unit: reader.parsed(fields, "target", FindingCode::BadUnit, unit)? })
        }
        Kind::Program => program(fields, reader),
        Kind::Ocf => Some(Probe::Ocf { unit: agent_unit?.to_owned() }),
    }
}

/// Accepts `HOST:PORT`, with IPv6 addresses in brackets.
fn target(text: &str) -> Option<String> {
    let (host, port) = text.rsplit_once(':')?;
    port.parse::<u16>().ok().filter(|port| *port > 0)?;
    let v6 = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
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
    let user = user(fields, reader);
    Some(Probe::Program { command: command(fields, "command", reader)?, user })
}

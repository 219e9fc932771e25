//! Health checks. The *own* check of a service or VIP has its name.

use sfha_core::config::resources::{Configured, HealthCheck, Probe, Service};
use sfha_core::config::{ServiceKind, ocf};
use sfha_core::refusal::{invalid, not_found};
use sfha_core::state::command::check_name;
use sfha_proto::Failure;
use sfha_proto::settings::CheckSettings;

use super::{set_count, set_duration};
use crate::schema::checks::{TIME_RANGE_MS, parse_target, start_grace_ms, target_of, with_defaults};
use crate::schema::common::{DAY_MS, MAX_COUNT};
use crate::shown::{HIDDEN, public_url};

/// Reads a URL, or `tcp:HOST:PORT`.
///
/// # Errors
/// `invalid-parameter`
pub fn probe(target: &str) -> Result<Probe, Failure> {
    let probe = parse_target(target).filter(|_| !target.contains(HIDDEN));
    probe.ok_or_else(|| invalid("check", &public_url(target), "check-target"))
}

/// Adds the check if there is none of that name.
///
/// # Errors
/// `invalid-parameter`
pub fn set_check(configured: &mut Configured, name: &str, asked: &CheckSettings) -> Result<(), Failure> {
    check_name("name", name)?;
    let old = configured.checks.get(name);
    let resource = asked.resource.as_deref().or_else(|| resource_of(old?)).filter(|it| !it.is_empty());
    let service = resource.and_then(|it| configured.services.get(it));
    if let Some(unknown) = resource.filter(|it| service.is_none() && !configured.vips.contains_key(*it)) {
        return Err(invalid("resource", unknown, "unknown-resource"));
    }
    if monitor(configured, name).is_some() && resource != Some(name) {
        return Err(invalid("name", name, "check-monitor"));
    }
    let mut check = match &asked.target {
        Some(target) => with_target(old, target, service)?,
        None => old.cloned().ok_or_else(|| invalid("check", name, "check-target"))?,
    };
    if resource != resource_of(&check) {
        check.service = resource.filter(|_| service.is_some()).map(str::to_owned);
        check.vip = resource.filter(|_| service.is_none()).map(str::to_owned);
        check.start_grace_ms = check.start_grace_ms.max(service.map_or(0, start_grace_ms));
        (check.critical, check.restart_unit) = (false, None);
    }
    if asked.critical == Some(true) && resource.is_some() {
        return Err(invalid("critical", name, "check-critical"));
    }
    check.critical = asked.critical.unwrap_or(check.critical);
    set_duration("interval", &mut check.interval_ms, asked.interval_ms, TIME_RANGE_MS)?;
    set_duration("timeout", &mut check.timeout_ms, asked.timeout_ms, TIME_RANGE_MS)?;
    set_duration("start_grace", &mut check.start_grace_ms, asked.start_grace_ms, 0..=DAY_MS)?;
    set_count("failures_before_unhealthy", &mut check.fall, asked.fall, 1..=MAX_COUNT)?;
    configured.checks.insert(name.to_owned(), check);
    Ok(())
}

/// An OCF agent then monitors its service again.
///
/// # Errors
/// `not-found`; `invalid-parameter` for that monitor.
pub fn remove_check(configured: &mut Configured, name: &str) -> Result<(), Failure> {
    if is_monitor(configured.checks.get(name).ok_or_else(|| not_found("check", name))?) {
        return Err(invalid("name", name, "check-monitor"));
    }
    match monitor(configured, name) {
        Some(monitor) => configured.checks.insert(name.to_owned(), monitor),
        None => configured.checks.remove(name),
    };
    Ok(())
}

pub(super) fn read(check: &HealthCheck) -> CheckSettings {
    CheckSettings {
        target: shown_target(check),
        resource: (!is_monitor(check)).then(|| resource_of(check).unwrap_or_default().to_owned()),
        critical: check.is_of_nodes().then_some(check.critical),
        interval_ms: Some(check.interval_ms),
        timeout_ms: Some(check.timeout_ms),
        fall: Some(check.fall),
        start_grace_ms: Some(check.start_grace_ms),
    }
}

/// Empty without a check; `None` for a type that has no target, such as a program.
pub(super) fn own_target(configured: &Configured, resource: &str) -> Option<String> {
    own(configured, resource).filter(|it| !is_monitor(it)).map_or(Some(String::new()), shown_target)
}

/// An empty target removes the check.
pub(super) fn set_own(
    configured: &mut Configured,
    resource: &str,
    target: Option<&str>,
) -> Result<(), Failure> {
    match (target, own(configured, resource)) {
        (Some(""), Some(check)) if !is_monitor(check) => remove_check(configured, resource),
        (None | Some(""), _) => Ok(()),
        (Some(_), None) if configured.checks.contains_key(resource) => {
            Err(invalid("check", resource, "check-name"))
        }
        (Some(target), _) => {
            let asked = CheckSettings {
                target: Some(target.into()),
                resource: Some(resource.into()),
                ..Default::default()
            };
            set_check(configured, resource, &asked)
        }
    }
}

/// A start grace that was derived from the start timeout changes with it.
pub(super) fn follow_start_timeout(configured: &mut Configured, name: &str, old: &Service, new: &Service) {
    if let Some(check) = configured.checks.get_mut(name)
        && resource_of(check) == Some(name)
        && check.start_grace_ms == start_grace_ms(old)
    {
        check.start_grace_ms = start_grace_ms(new);
    }
}

/// The other settings stay, except those of an agent's monitor, for which one failure is enough.
///
/// # Errors
/// `invalid-parameter`
pub fn with_target(
    old: Option<&HealthCheck>,
    target: &str,
    service: Option<&Service>,
) -> Result<HealthCheck, Failure> {
    let Some(mut check) = old.filter(|it| !is_monitor(it)).cloned() else {
        return Ok(with_defaults(probe(target)?, service));
    };
    if shown_target(&check).as_deref() != Some(target) {
        match (&mut check.probe, probe(target)?) {
            (Probe::Http { url, .. }, Probe::Http { url: new, .. }) => *url = new,
            (old, new) => *old = new,
        }
    }
    Ok(check)
}

fn shown_target(check: &HealthCheck) -> Option<String> {
    target_of(&check.probe).as_deref().map(public_url)
}

fn own<'c>(configured: &'c Configured, resource: &str) -> Option<&'c HealthCheck> {
    configured.checks.get(resource).filter(|check| resource_of(check) == Some(resource))
}

fn resource_of(check: &HealthCheck) -> Option<&str> {
    check.service.as_deref().or(check.vip.as_deref())
}

fn is_monitor(check: &HealthCheck) -> bool {
    matches!(check.probe, Probe::Ocf { .. })
}

fn monitor(configured: &Configured, service: &str) -> Option<HealthCheck> {
    let unit = &configured.services.get(service)?.unit;
    ServiceKind::of(unit).agent().map(|_| ocf::monitor(service, unit))
}

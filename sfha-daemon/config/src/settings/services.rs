//! Services, with their copies and their volume.

use std::collections::BTreeMap;
use std::path::Path;

use sfha_core::config::replicas::{Driver, Replicas};
use sfha_core::config::resources::{
    Configured, HealthCheck, MAX_SERVICE_TIMEOUT_MS, MIN_CUT_OFF_TIMEOUT_MS, Service,
};
use sfha_core::config::volume::Size;
use sfha_core::config::{ServiceKind, ocf};
use sfha_core::refusal::{invalid, not_found};
use sfha_core::{Command, unit};
use sfha_proto::Failure;
use sfha_proto::settings::ServiceSettings;

use super::{checks, set_count, set_duration, set_names};
use crate::schema::common::MAX_COUNT;
use crate::schema::services::MIN_TIMEOUT_MS;

pub(super) fn read(service: &Service, check: Option<String>) -> ServiceSettings {
    let replicas = service.replicas.as_deref();
    ServiceSettings {
        prefer: Some(service.prefer.clone()),
        only: Some(service.only.clone()),
        with: Some(service.with.clone()),
        critical: (!service.is_database()).then_some(service.critical),
        restarts: Some(service.restarts),
        start_timeout_ms: Some(service.start_timeout_ms),
        stop_timeout_ms: Some(service.stop_timeout_ms),
        cut_off_timeout_ms: Some(service.cut_off_timeout_ms),
        parameters: [].into(),
        standby_unit: replicas.is_none().then(|| service.standby_unit.clone().unwrap_or_default()),
        async_nodes: replicas.map(|it| it.async_nodes.clone()),
        local_data: is_project(service).then_some(service.local_data),
        exclude: ServiceKind::of(&service.unit).has_containers().then(|| service.exclude.clone()),
        folders: service.volume().map(|it| it.folders.clone()),
        size_bytes: service.volume().map(|it| it.size.0),
        max_lag_ms: replicas.map(|it| it.max_lag_ms),
        check,
    }
}

/// Builds the command that adds a service. It starts from `defaults` and from the `monitor` of the OCF agent, and
/// applies `asked` as [`set_service`] does.
///
/// # Errors
/// `invalid-parameter`
pub fn add_service(
    name: &str,
    mut defaults: Service,
    monitor: Option<HealthCheck>,
    mut asked: ServiceSettings,
) -> Result<Command, Failure> {
    // These two settings bypass `set_service`, which would drop an empty parameter and refuse `critical: no` for a
    // database. A new service may have both, as it may in a file.
    defaults.critical = asked.critical.take().unwrap_or(defaults.critical);
    parameters_of(&mut defaults).append(&mut asked.parameters);
    let mut alone = Configured { services: [(name.to_owned(), defaults)].into(), ..Configured::default() };
    set_service(&mut alone, name, &asked)?;
    let (name, service) = alone.services.pop_first().ok_or_else(|| not_found("service", name))?;
    let check = alone.checks.remove(&name).or(monitor).map(Box::new);
    Ok(Command::AddService { name, service: Box::new(service), check })
}

/// # Errors
/// `not-found`, `invalid-parameter`
pub fn set_service(configured: &mut Configured, name: &str, asked: &ServiceSettings) -> Result<(), Failure> {
    let old = configured.services.get(name).ok_or_else(|| not_found("service", name))?;
    let mut service = old.clone();
    set_names(&mut service.prefer, asked.prefer.as_deref());
    set_names(&mut service.only, asked.only.as_deref());
    set_names(&mut service.with, asked.with.as_deref());
    if service.is_database() && asked.critical == Some(false) {
        return Err(invalid("critical", "no", "replicated-critical"));
    }
    service.critical = asked.critical.unwrap_or(service.critical);
    set_count("restarts", &mut service.restarts, asked.restarts, 0..=MAX_COUNT)?;
    for (key, field, asked, least) in [
        ("start_timeout", &mut service.start_timeout_ms, asked.start_timeout_ms, MIN_TIMEOUT_MS),
        ("stop_timeout", &mut service.stop_timeout_ms, asked.stop_timeout_ms, MIN_TIMEOUT_MS),
        (
            "cut_off_timeout",
            &mut service.cut_off_timeout_ms,
            asked.cut_off_timeout_ms,
            MIN_CUT_OFF_TIMEOUT_MS,
        ),
    ] {
        set_duration(key, field, asked, least..=MAX_SERVICE_TIMEOUT_MS)?;
    }
    if let Some(text) = &asked.standby_unit {
        let whole = || unit::whole_name(text).ok_or_else(|| invalid("standby_unit", text, "unit"));
        service.standby_unit = (!text.is_empty()).then(whole).transpose()?;
    }
    service.local_data = asked.local_data.unwrap_or(service.local_data);
    if service.local_data && !is_project(&service) {
        return Err(invalid("name", name, "local-data"));
    }
    set_names(&mut service.exclude, asked.exclude.as_deref());
    service.exclude.iter_mut().for_each(|it| it.truncate(it.trim_end_matches('/').len()));
    set_parameters(&mut service, asked);
    set_replicas(service.replicas.as_deref_mut(), name, asked)?;
    ocf::check(name, &service)?;
    service.replicas.iter().try_for_each(|it| it.check(&service))?;

    let mut next = configured.clone();
    checks::follow_start_timeout(&mut next, name, old, &service);
    next.services.insert(name.to_owned(), service);
    checks::set_own(&mut next, name, asked.check.as_deref())?;
    *configured = next;
    Ok(())
}

fn is_project(service: &Service) -> bool {
    ServiceKind::of(&service.unit).project().is_some()
}

/// Those of a database go to its driver.
fn parameters_of(service: &mut Service) -> &mut BTreeMap<String, String> {
    match &mut service.replicas {
        Some(replicas) if replicas.driver != Driver::Volume => &mut replicas.options,
        _ => &mut service.parameters,
    }
}

fn set_parameters(service: &mut Service, asked: &ServiceSettings) {
    let parameters = parameters_of(service);
    for (name, value) in &asked.parameters {
        match value.is_empty() {
            true => parameters.remove(name),
            false => parameters.insert(name.clone(), value.clone()),
        };
    }
}

fn set_replicas(replicas: Option<&mut Replicas>, name: &str, asked: &ServiceSettings) -> Result<(), Failure> {
    let needs_volume = asked.folders.is_some() || asked.size_bytes.is_some();
    let Some(replicas) = replicas else {
        let needs_copies =
            asked.max_lag_ms.is_some() || asked.async_nodes.iter().flatten().any(|it| !it.is_empty());
        return if needs_volume || needs_copies {
            Err(invalid("name", name, "replicate-later"))
        } else {
            Ok(())
        };
    };
    if needs_volume && replicas.driver != Driver::Volume {
        return Err(invalid("name", name, "no-volume"));
    }
    set_names(&mut replicas.async_nodes, asked.async_nodes.as_deref());
    replicas.max_lag_ms = asked.max_lag_ms.unwrap_or(replicas.max_lag_ms);
    let volume = &mut replicas.volume;
    volume.size = asked.size_bytes.map_or(volume.size, Size::at_least);
    for folder in asked.folders.iter().flatten() {
        if !volume.folders.iter().any(|it| Path::new(folder).starts_with(it)) {
            volume.folders.push(folder.trim_end_matches('/').to_owned());
        }
    }
    Ok(())
}

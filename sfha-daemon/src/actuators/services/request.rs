//! Turns the parameters of `service.add` into a command.

use sfha_config::settings;
use sfha_core::Command;
use sfha_core::config::replicas::{Driver, Replicas};
use sfha_core::config::resources::Service;
use sfha_core::config::{compose, ocf};
use sfha_core::refusal::invalid;
use sfha_core::state::Node;
use sfha_core::unit;
use sfha_proto::message::{ServiceAddParams, ServiceChecked};
use sfha_proto::{ErrorCode, Failure};

use crate::actuators::compose::Project;
use crate::actuators::driver;
use crate::actuators::ocf::Described;

/// The command of a `service.add` request, and what was found. An OCF agent of this node checks its parameters, and suggests the timeouts.
///
/// # Errors
/// `invalid-parameter` for an impossible unit name, or as [`Described::new`] and [`Described::check`]. The core checks
/// the rest.
pub async fn add(mut params: ServiceAddParams, here: &Node) -> Result<(Command, ServiceChecked), Failure> {
    if params.local_data && !params.unit.starts_with(compose::PREFIX) {
        return Err(invalid("unit", &params.unit, "local-data"));
    }
    if !params.async_nodes.is_empty()
        && params.replicate.is_none()
        && Driver::with_unit(&params.unit).is_none()
    {
        return Err(invalid("unit", &params.unit, "async-unit"));
    }
    let probe = params.check.as_deref().map(settings::probe).transpose()?;
    let mut found = ServiceChecked::default();
    let replicas = take_over_database(&mut params, here, &mut found).await?;
    let (unit, described) = match (params.unit.strip_prefix(compose::PREFIX), ocf::agent_name(&params.unit)) {
        (Some(folder), _) => (project_unit(folder, &mut found).await?, None),
        (_, Some(agent)) => (ocf::unit(agent, &params.name), Some(Described::new(agent).await?)),
        _ => (unit::whole_name(&params.unit).ok_or_else(|| invalid("unit", &params.unit, "unit"))?, None),
    };
    let mut service = Service::restarted_then_moved(&unit);
    if let Some(project) = Project::of(&unit) {
        project.suggest_timeouts(&mut service).await?;
    }
    let mut check = None;
    if let Some(described) = described {
        described.check(&params.parameters)?;
        service.start_timeout_ms = described.timeout_ms("start").unwrap_or(service.start_timeout_ms);
        service.stop_timeout_ms = described.timeout_ms("stop").unwrap_or(service.stop_timeout_ms);
        check = Some(Box::new(described.monitor(&params.name)));
    }
    service.parameters = params.parameters;
    service.replicas = replicas.map(Box::new);
    let standby =
        |text: String| unit::whole_name(&text).ok_or_else(|| invalid("standby_unit", &text, "unit"));
    service.standby_unit = params.standby_unit.map(standby).transpose()?;
    service.local_data = params.local_data;
    service.prefer = params.prefer;
    service.only = params.only;
    service.with = params.with;
    service.critical = params.critical.unwrap_or(service.critical);
    service.restarts = params.restarts.unwrap_or(service.restarts);
    service.start_timeout_ms = params.start_timeout_ms.unwrap_or(service.start_timeout_ms);
    service.stop_timeout_ms = params.stop_timeout_ms.unwrap_or(service.stop_timeout_ms);
    service.cut_off_timeout_ms = params.cut_off_timeout_ms.unwrap_or(service.cut_off_timeout_ms);
    if let Some(probe) = probe {
        check = Some(Box::new(settings::new_service_check(&params.name, &service, probe)));
    }
    Ok((Command::AddService { name: params.name, service: Box::new(service), check }, found))
}

/// For `postgresql:` and `redis:`: checks the server on this node, and puts its unit into the parameters.
async fn take_over_database(
    params: &mut ServiceAddParams,
    here: &Node,
    found: &mut ServiceChecked,
) -> Result<Option<Replicas>, Failure> {
    let Some((driver, unit)) = Driver::with_unit(&params.unit) else { return Ok(None) };
    if !params.replace_copies {
        return Err(invalid("unit", &params.unit, "needs-consent"));
    }
    let (source, options) = (Some(here.name.clone()), std::mem::take(&mut params.parameters));
    let mut replicas =
        Replicas { source, options, async_nodes: params.async_nodes.clone(), ..Replicas::new(driver) };
    replicas.check(&Service::new(&unit))?;
    let checked = driver::check(&unit, &replicas, here.address).await.map_err(|problem| {
        Failure::new(ErrorCode::NotReplicable).with("name", unit.as_str()).with("problem", problem.as_str())
    })?;
    replicas.options.extend(checked.options);
    found.unlogged_tables = checked.unlogged_tables;
    params.unit = unit;
    Ok(Some(replicas))
}

async fn project_unit(folder: &str, found: &mut ServiceChecked) -> Result<String, Failure> {
    let unit = compose::unit(folder).ok_or_else(|| invalid("folder", folder, "project-path"))?;
    let project = Project::of(&unit).ok_or_else(|| invalid("folder", folder, "project"))?;
    found.local_data = project.check().await?;
    found.writable_by_others = project.writable_by_others().map(|path| path.display().to_string());
    found.writable_by_containers = project.writable_by_containers().await;
    Ok(unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn add(params: ServiceAddParams) -> Result<Command, Failure> {
        super::add(params, &Node::new("node1", [10, 100, 0, 1].into())).await.map(|(command, _)| command)
    }

    #[tokio::test]
    async fn no_database_is_taken_over_without_consent() {
        assert_eq!(add(asked("postgresql:15/main")).await.unwrap_err().details["reason"], "needs-consent");
    }

    #[tokio::test]
    async fn only_a_database_has_async_copies() {
        let params = ServiceAddParams { async_nodes: vec!["node3".to_owned()], ..asked("nginx") };
        assert_eq!(add(params).await.unwrap_err().details["reason"], "async-unit");
    }

    fn asked(unit: &str) -> ServiceAddParams {
        ServiceAddParams { name: "web".to_owned(), unit: unit.to_owned(), ..ServiceAddParams::default() }
    }

    #[tokio::test]
    async fn missing_parameters_have_their_defaults() {
        let Ok(Command::AddService { service, .. }) = add(asked("nginx")).await else { panic!() };
        let expected = Service { critical: true, restarts: 2, ..Service::new("nginx.service") };
        assert_eq!(*service, expected);
        let params = ServiceAddParams {
            standby_unit: Some("replica".to_owned()),
            prefer: vec!["node2".to_owned()],
            with: vec!["vip".to_owned()],
            critical: Some(false),
            restarts: Some(3),
            start_timeout_ms: Some(60_000),
            stop_timeout_ms: Some(5_000),
            cut_off_timeout_ms: Some(4_000),
            ..asked("nginx")
        };
        let Ok(Command::AddService { service, .. }) = add(params).await else { panic!() };
        let expected = Service {
            standby_unit: Some("replica.service".to_owned()),
            prefer: vec!["node2".to_owned()],
            with: vec!["vip".to_owned()],
            critical: false,
            restarts: 3,
            start_timeout_ms: 60_000,
            stop_timeout_ms: 5_000,
            cut_off_timeout_ms: 4_000,
            ..Service::new("nginx.service")
        };
        assert_eq!(*service, expected);
        assert_eq!(add(asked("a b")).await.unwrap_err().details["reason"], "unit");
    }
}

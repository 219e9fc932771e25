//! `service.add`:
//! this node supplies the defaults, and the command is then examined like any other change of the settings.

use sfha_config::settings;
use sfha_core::config::replicas::{Driver, Replicas};
use sfha_core::config::resources::{HealthCheck, Service};
use sfha_core::config::{compose, docker, ocf};
use sfha_core::refusal::invalid;
use sfha_core::state::Node;
use sfha_core::state::sharing::Limits;
use sfha_core::{ClusterState, Command, unit};
use sfha_proto::message::{ServiceAddParams, ServiceChecked};
use sfha_proto::{ErrorCode, Failure};

use super::examine::{examine, last_primary, not_replicable};
use super::{shared_networks, volume_requests};
use crate::actuators::compose::{Data, Project};
use crate::actuators::driver;
use crate::actuators::ocf::Described;
use crate::lifecycle::runtime::Runtime;

pub async fn add(runtime: &Runtime, params: ServiceAddParams) -> Result<(), Failure> {
    runtime.core.propose(plan(runtime, &runtime.core.state(), params).await?.0).await
}

pub async fn check(runtime: &Runtime, params: ServiceAddParams) -> Result<ServiceChecked, Failure> {
    let (state, is_replicated) = (runtime.core.state(), params.replicate.is_some());
    let (command, mut found) = plan(runtime, &state, params).await?;
    if is_replicated {
        found.shared_networks = shared_networks::find(&state, &state.after(&command)?).await;
    }
    Ok(found)
}

/// Returns the command that adds a service to `state`, and what an operator should know before it is applied.
pub async fn plan(
    runtime: &Runtime,
    state: &ClusterState,
    mut params: ServiceAddParams,
) -> Result<(Command, ServiceChecked), Failure> {
    let (name, here) = (params.name.as_str(), state.nodes.get(&runtime.node.me).ok_or(ErrorCode::NoDaemon)?);
    let Defaults { mut service, monitor, mut found } = Defaults::of(&params, here).await?;
    if let Some(asked) = &params.replicate {
        let mut folders = Vec::new();
        if let Some(project) = Project::of(&service.unit) {
            let Data { paths, unmovable, mounts, .. } = project.data().await?;
            let excluded = params.settings.exclude.as_deref().unwrap_or_default();
            let limits = Limits { state, mounts: &mounts, excluded };
            (folders, found.local_data) = (limits.folders(&paths), limits.left_behind(&paths));
            found.local_data.extend(unmovable);
            found.lenders.extend(state.lenders(&paths).map(|(lender, _)| lender.clone()));
            params.settings.with.get_or_insert_default().extend(found.lenders.clone());
        }
        if !(folders.is_empty() && asked.folders.is_empty()) || found.lenders.is_empty() {
            service.replicas = Some(Box::new(volume_requests::new_volume(here, folders, asked).await?));
        }
    }
    if service.replicas.is_some() {
        found.last_holder = last_primary(runtime, name).filter(|it| *it != here.name);
    }
    let mut command = settings::add_service(name, service, monitor, params.settings)?;
    // Let the core refuse the command first, because the survey for the size can take minutes.
    state.after(&command)?;
    let mut survey = None;
    if let Command::AddService { service, .. } = &mut command
        && service.volume().is_some()
        && params.replicate.is_some_and(|it| it.size_bytes.is_none())
    {
        survey = Some(volume_requests::choose_size(runtime, name, service).await?);
    }
    found.volume = examine(runtime, state, &command, survey).await?.volumes.pop();
    Ok((command, found))
}

#[derive(Debug)]
struct Defaults {
    service: Service,
    monitor: Option<HealthCheck>,
    found: ServiceChecked,
}

impl Defaults {
    async fn of(params: &ServiceAddParams, here: &Node) -> Result<Self, Failure> {
        let (refused, asked) = (|reason| invalid("unit", &params.unit, reason), &params.settings);
        let (database, folder) = (Driver::with_unit(&params.unit), params.unit.strip_prefix(compose::PREFIX));
        let has_async_copies = asked.async_nodes.iter().flatten().any(|it| !it.is_empty());
        if asked.local_data == Some(true) && folder.is_none() {
            Err(refused("local-data"))
        } else if params.replicate.is_some() && database.is_some() {
            Err(refused("volume-unit"))
        } else if let Some((driver, unit)) = database {
            Self::of_database(params, here, driver, &unit).await
        } else if has_async_copies && params.replicate.is_none() {
            Err(refused("async-unit"))
        } else if let Some(folder) = folder {
            Self::of_project(folder, asked.exclude.as_deref().unwrap_or_default()).await
        } else if params.unit == docker::TYPED {
            Ok(Self::of_unit(docker::UNIT))
        } else if let Some(agent) = ocf::agent_name(&params.unit) {
            Self::of_agent(&params.name, agent).await
        } else {
            Ok(Self::of_unit(&unit::whole_name(&params.unit).ok_or_else(|| refused("unit"))?))
        }
    }

    fn of_unit(unit: &str) -> Self {
        Self { service: Service::restarted_then_moved(unit), monitor: None, found: ServiceChecked::default() }
    }

    async fn of_agent(name: &str, agent: &str) -> Result<Self, Failure> {
        let (described, mut new) = (Described::new(agent).await?, Self::of_unit(&ocf::unit(agent, name)));
        new.service.start_timeout_ms = described.timeout_ms("start").unwrap_or(new.service.start_timeout_ms);
        new.service.stop_timeout_ms = described.timeout_ms("stop").unwrap_or(new.service.stop_timeout_ms);
        Ok(Self { monitor: Some(described.monitor(name)), ..new })
    }

    async fn of_project(folder: &str, excluded: &[String]) -> Result<Self, Failure> {
        let unit = compose::unit(folder).ok_or_else(|| invalid("folder", folder, "project-path"))?;
        let project = Project::of(&unit).ok_or_else(|| invalid("folder", folder, "project"))?;
        let mut new = Self::of_unit(&unit);
        project.suggest_timeouts(&mut new.service).await?;
        new.found.local_data = project.local_data(excluded).await?;
        new.found.writable_by_containers = project.writable_by_containers().await;
        let writable = tokio::task::spawn_blocking(move || project.writable_by_others()).await;
        new.found.writable_by_others = writable.ok().flatten().map(|path| path.display().to_string());
        Ok(new)
    }

    async fn of_database(
        params: &ServiceAddParams,
        here: &Node,
        driver: Driver,
        unit: &str,
    ) -> Result<Self, Failure> {
        if !params.replace_copies {
            return Err(invalid("unit", &params.unit, "needs-consent"));
        }
        let (source, options) = (Some(here.name.clone()), params.settings.parameters.clone());
        let (mut replicas, mut new) =
            (Replicas { source, options, ..Replicas::new(driver) }, Self::of_unit(unit));
        replicas.check(&new.service)?;
        let checked = driver::check(unit, &replicas, here.address)
            .await
            .map_err(|problem| not_replicable(unit, &problem))?;
        replicas.options.extend(checked.options);
        new.service.replicas = Some(Box::new(replicas));
        new.found.unlogged_tables = checked.unlogged_tables;
        Ok(new)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    async fn add(mut params: Value) -> Result<Command, Failure> {
        params["name"] = "web".into();
        let params: ServiceAddParams = serde_json::from_value(params).unwrap();
        let defaults = Defaults::of(&params, &Node::new("node1", [10, 100, 0, 1].into())).await?;
        settings::add_service("web", defaults.service, defaults.monitor, params.settings)
    }

    #[tokio::test]
    async fn a_new_service_is_refused_with_a_reason() {
        for (params, reason) in [
            (json!({"unit": "postgresql:15/main"}), "needs-consent"),
            (json!({"unit": "nginx", "async": ["node3"]}), "async-unit"),
            (json!({"unit": "a b"}), "unit"),
            // These values would make config.yml invalid.
            (json!({"unit": "nginx", "restarts": 1_000_000}), "range"),
            (json!({"unit": "nginx", "start_timeout_ms": 1}), "range"),
        ] {
            assert_eq!(add(params).await.unwrap_err().details["reason"], reason);
        }
    }

    #[tokio::test]
    async fn missing_parameters_have_their_defaults() {
        let Ok(Command::AddService { service, .. }) = add(json!({"unit": "nginx"})).await else { panic!() };
        assert_eq!(*service, Service { critical: true, restarts: 2, ..Service::new("nginx.service") });
        let params = json!({
            "unit": "nginx", "standby_unit": "replica", "prefer": ["node2", "node2"], "with": ["vip"], "critical": false,
            "restarts": 3, "start_timeout_ms": 60_000, "stop_timeout_ms": 5_000, "cut_off_timeout_ms": 4_000,
        });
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
    }
}

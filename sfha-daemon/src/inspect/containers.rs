//! The containers of a service.

use std::collections::BTreeSet;

use jiff::Timestamp;
use sfha_core::config::ServiceKind;
use sfha_proto::inspect::{self, ContainerState};

use super::DOCKER_TIMEOUT;
use crate::actuators::dockerd::is_held;
use crate::io::cgroups;
use crate::io::docker::{self, Container, Health, Phase};

/// A cursor has a position for each, and has to fit into a request between nodes.
const MAX_CONTAINERS: usize = 200;

/// Sorted by their projects and their titles. `None` if Docker does not answer.
pub async fn of(unit: &str) -> Option<Vec<Container>> {
    let read = async {
        match ServiceKind::of(unit) {
            ServiceKind::Compose(project) => docker::containers(&project.folder).await,
            ServiceKind::Docker => docker::all_containers().await,
            ServiceKind::Systemd | ServiceKind::Ocf(_) => Ok(Vec::new()),
        }
    };
    let mut all = tokio::time::timeout(DOCKER_TIMEOUT, read).await.ok()?.ok()?;
    all.retain(|it| !it.is_keeper());
    all.truncate(MAX_CONTAINERS);
    all.sort_by(|a, b| {
        (a.project(), title(unit, a), a.number()).cmp(&(b.project(), title(unit, b), b.number()))
    });
    Some(all)
}

/// What the status calls a container of the service with that unit.
pub fn title<'a>(unit: &str, container: &'a Container) -> &'a str {
    if ServiceKind::of(unit) == ServiceKind::Docker { container.name() } else { container.service() }
}

pub async fn described(unit: &str) -> Vec<inspect::Container> {
    of(unit).await.iter().flatten().map(|it| describe(unit, it)).collect()
}

fn describe(unit: &str, container: &Container) -> inspect::Container {
    let seen = &container.state;
    let state = match (&seen.status, container.health()) {
        (Phase::Created, _) => ContainerState::Starting,
        (Phase::Restarting, _) => ContainerState::Restarting,
        (Phase::Paused, _) => ContainerState::Paused,
        _ if !seen.running => ContainerState::Exited,
        _ if is_held(&container.id) => ContainerState::Starting,
        (_, Health::Starting) => ContainerState::Starting,
        (_, Health::Unhealthy) => ContainerState::Unhealthy,
        (_, Health::Healthy | Health::Unchecked) => ContainerState::Running,
    };
    let group = cgroups::of_process(seen.pid);
    inspect::Container {
        service: title(unit, container).to_owned(),
        project: Some(container.project().to_owned())
            .filter(|it| !it.is_empty() && ServiceKind::of(unit) == ServiceKind::Docker),
        image: container.image_name().to_owned(),
        // Docker writes the year 1 for "never".
        started_at: seen.started_at.parse().ok().map(Timestamp::as_second).filter(|it| *it > 0),
        exit_code: seen.exit_code.try_into().ok().filter(|_| state == ContainerState::Exited),
        state,
        ports: BTreeSet::from_iter(container.published().map(|it| it.port())).into_iter().collect(),
        cpu_ms: group.as_deref().and_then(cgroups::cpu_ms),
        memory_bytes: group.as_deref().and_then(cgroups::memory_bytes),
    }
}

//! Which of the things that run on this node are protected, and which stay behind.

use std::collections::BTreeSet;

use sfha_core::ClusterState;
use sfha_core::config::compose;
use sfha_core::refusal::invalid;
use sfha_core::state::sharing::Limits;
use sfha_proto::Failure;
use sfha_proto::inspect::Candidate;
use sfha_proto::protect::{LeftBehind, LeftKind, ProtectParams, ProtectPlan, Skipped};

use crate::actuators::compose::{Data, Project};
use crate::inspect::jobs;
use crate::io::docker::{self, Container};
use crate::storage::files;

const WEB_PORTS: [u16; 2] = [80, 443];

pub struct Chosen {
    pub folder: String,
    pub data: Data,
    /// The names of the project's running containers.
    pub containers: Vec<String>,
    pub devices: Vec<(LeftKind, String)>,
    /// The project serves the web ports of the node, so clients reach the other projects only through it.
    pub is_entrance: bool,
}

/// Chooses the projects to protect among those that are not services yet. A proxy comes after its applications, because
/// it may only look them up when it starts.
pub async fn choose(
    state: &ClusterState,
    candidates: &[Candidate],
    params: &ProtectParams,
    plan: &mut ProtectPlan,
) -> Result<Vec<Chosen>, Failure> {
    // Ask Docker directly: `candidates` lacks the projects if Docker was slow.
    let silent = |_| invalid("node", &plan.node, "project-docker");
    let mut containers = docker::containers_of_all_projects().await.map_err(silent)?;
    let others = docker::containers_without_project().await.map_err(silent)?;
    containers.retain(|it| it.state.running);
    let is_service = |unit: &str| state.services.values().any(|it| it.unit == unit);
    let is_new = |folder: &&str| compose::unit(folder).is_none_or(|unit| !is_service(&unit));
    let running = BTreeSet::from_iter(containers.iter().map(|it| it.folder()).filter(is_new));
    let wanted = match params.folders.as_slice() {
        [] => running.clone(),
        named => named.iter().map(|it| it.trim_end_matches('/')).filter(is_new).collect(),
    };
    let mut chosen = Vec::new();
    for folder in &wanted {
        let own = Vec::from_iter(containers.iter().filter(|it| it.folder() == *folder));
        match examine(state, folder, &own).await {
            Err(error) if params.folders.is_empty() => {
                plan.skipped.push(Skipped { project: (*folder).to_owned(), error })
            }
            outcome => chosen.push(outcome?),
        }
    }
    // A project that joins another project's container comes last:
    // it can only be tied to that project once the latter is a service.
    chosen.sort_by_key(|it| (!it.data.joined.is_empty(), it.is_entrance));

    let units = candidates.iter().filter(|it| it.running && !it.unit.starts_with(compose::PREFIX));
    let left = (running.difference(&wanted).map(|it| (LeftKind::Project, (*it).to_owned())))
        .chain(others.into_iter().map(|it| (LeftKind::Container, it)))
        .chain(units.map(|it| (LeftKind::Unit, it.unit.clone())));
    plan.left_behind.extend(left.map(|(kind, name)| LeftBehind { kind, name, service: None }));
    let jobs = files::off_loop(|| Ok(jobs::find())).await?;
    plan.left_behind.extend(jobs.into_iter().filter(|it| !is_service(&it.name)));
    Ok(chosen)
}

async fn examine(state: &ClusterState, folder: &str, running: &[&Container]) -> Result<Chosen, Failure> {
    let project = compose::unit(folder).and_then(|unit| Project::of(&unit));
    let project = project.ok_or_else(|| invalid("folder", folder, "project-path"))?;
    project.check().await?;
    let data = project.data().await?;
    let limits = Limits { state, mounts: &data.mounts, excluded: &[] };
    if !limits.can_follow(&data.paths.folder) {
        return Err(invalid("folder", folder, "protect-folder"));
    }
    let is_entrance = running.iter().flat_map(|it| it.published()).any(|it| WEB_PORTS.contains(&it.port()));
    let containers = running.iter().map(|it| it.name.trim_start_matches('/').to_owned()).collect();
    Ok(Chosen { folder: folder.to_owned(), data, containers, devices: project.devices().await, is_entrance })
}

//! What a plan has to know about this node.

use std::collections::{BTreeMap, BTreeSet};

use sfha_core::ClusterState;
use sfha_core::config::compose;
use sfha_core::refusal::invalid;
use sfha_proto::Failure;
use sfha_proto::inspect::Found;
use sfha_proto::protect::{LeftBehind, LeftKind, ProtectParams};
use sfha_proto::status::ClusterStatus;

use super::projects;
use super::refusal::Refusal;
use crate::actuators::compose::{Data, Project};
use crate::control::inspect_requests;
use crate::inspect::jobs;
use crate::io::docker::{self, Container};
use crate::io::systemd::Systemd;
use crate::lifecycle::runtime::Runtime;
use crate::storage::files;

pub struct Facts {
    pub status: ClusterStatus,
    pub found: Found,
    /// The folders of the running projects.
    pub running: BTreeSet<String>,
    /// The projects that the operator wants, by their folders.
    pub projects: BTreeMap<String, Result<ProjectFacts, Failure>>,
    /// The names of the containers of each service. They are only read if a project joins a container.
    pub container_names: BTreeMap<String, BTreeSet<String>>,
    pub containers_without_project: Vec<String>,
    pub jobs: Vec<LeftBehind>,
    /// Why the examination has refused the earlier plans.
    pub refusals: Vec<Refusal>,
}

pub struct ProjectFacts {
    pub folder: String,
    pub data: Data,
    /// The names of the project's running containers.
    pub containers: Vec<String>,
    /// The TCP ports that these containers publish.
    pub ports: Vec<u16>,
    pub devices: Vec<(LeftKind, String)>,
}

pub async fn gather(
    runtime: &Runtime,
    state: &ClusterState,
    wishes: &ProtectParams,
) -> Result<Facts, Failure> {
    let found = inspect_requests::find(runtime, &Systemd::default()).await?;
    // Ask Docker directly: `found` lacks the projects if Docker was slow.
    let silent = |_| invalid("node", &state.node_name(runtime.node.me), "project-docker");
    let mut containers = docker::containers_of_all_projects().await.map_err(silent)?;
    let containers_without_project = docker::containers_without_project().await.map_err(silent)?;
    containers.retain(|it| it.state.running);
    let running = containers.iter().map(|it| it.folder().to_owned()).collect();
    let mut projects = BTreeMap::new();
    for folder in projects::wanted(state, &running, wishes) {
        projects.insert(folder.to_owned(), read_project(folder, &containers).await);
        // One such project refuses the whole plan if the operator has named it.
        if projects[folder].is_err() && !wishes.folders.is_empty() {
            break;
        }
    }
    let mut container_names = BTreeMap::new();
    let any_joins = projects.values().flatten().any(|it| !it.data.joined.is_empty());
    for (name, service) in &state.services {
        if any_joins && let Some(project) = Project::of(&service.unit) {
            container_names.insert(name.clone(), project.container_names().await);
        }
    }
    let jobs = files::off_loop(|| Ok(jobs::find())).await?;
    let (status, refusals) = (runtime.status(), Vec::new());
    Ok(Facts {
        status,
        found,
        running,
        projects,
        container_names,
        containers_without_project,
        jobs,
        refusals,
    })
}

async fn read_project(folder: &str, running: &[Container]) -> Result<ProjectFacts, Failure> {
    let project = compose::unit(folder).and_then(|unit| Project::of(&unit));
    let project = project.ok_or_else(|| invalid("folder", folder, "project-path"))?;
    project.check().await?;
    let own = Vec::from_iter(running.iter().filter(|it| it.folder() == folder));
    Ok(ProjectFacts {
        folder: folder.to_owned(),
        data: project.data().await?,
        containers: own.iter().map(|it| it.name.trim_start_matches('/').to_owned()).collect(),
        ports: own.iter().flat_map(|it| it.published()).map(|it| it.port()).collect(),
        devices: project.devices().await,
    })
}

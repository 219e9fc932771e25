//! `operation.protect`: plans a service for each project of this node and for each folder that they share, as
//! `service.add` would, and queues their additions.

mod address;
mod projects;
mod room;

use std::collections::BTreeSet;

use sfha_core::config::compose;
use sfha_core::config::volume::{FOLDER_UNIT, Size, is_inside};
use sfha_core::refusal::invalid;
use sfha_core::state::operation::{Addition, Task};
use sfha_core::state::sharing::Limits;
use sfha_core::{ClusterState, Command, operation};
use sfha_proto::message::ServiceAddParams;
use sfha_proto::protect::{LeftBehind, LeftKind, PlannedService, ProtectParams, ProtectPlan, Skipped};
use sfha_proto::settings::ServiceSettings;
use sfha_proto::volume::Replicate;
use sfha_proto::{ErrorCode, Failure};

use self::projects::Chosen;
use super::{inspect_requests, new_service, operations, shared_networks, volume_requests};
use crate::actuators::compose::Project;
use crate::inspect::find::names;
use crate::io::systemd::Systemd;
use crate::lifecycle::runtime::Runtime;

pub async fn run(runtime: &Runtime, params: ProtectParams) -> Result<ProtectPlan, Failure> {
    let state = runtime.core.state();
    let mut plan = ProtectPlan {
        dry_run: params.dry_run,
        node: state.node_name(runtime.node.me),
        ..ProtectPlan::default()
    };
    check_node(runtime, &state)?;
    let found = inspect_requests::find(runtime, &Systemd::default()).await?;
    let mut projects = projects::choose(&state, &found.candidates, &params, &mut plan).await?;
    if projects.is_empty() {
        return Ok(plan);
    }
    let (vip, first) = address::choose(runtime, &state, &params, found.lan_address)?;
    let next = first.as_ref().map_or_else(|| Ok((*state).clone()), |it| state.after(it))?;
    plan.vip = Some(vip.clone());
    let mut first_failure = None;
    // A project that cannot be added is skipped. The others are then planned again, because they may share its folders.
    let mut planner = loop {
        let mut planner = Planner {
            runtime,
            params: &params,
            next: next.clone(),
            commands: Vec::new(),
            largest: Vec::new(),
            plan: plan.clone(),
        };
        let Err(Refusal { folders, failure }) = planner.add_all(&projects).await else { break planner };
        let is_hit = |it: &mut Chosen| it.data.paths.all().any(|path| is_inside(path, &folders));
        let hit = Vec::from_iter(projects.extract_if(.., is_hit));
        if hit.is_empty() || !params.folders.is_empty() {
            return Err(failure);
        }
        let first_failure = first_failure.get_or_insert(failure.clone());
        if projects.is_empty() {
            return Err(first_failure.clone());
        }
        plan.skipped.extend(hit.into_iter().map(|it| Skipped { project: it.folder, error: failure.clone() }));
    };
    planner.plan.shared_networks = shared_networks::find(&state, &planner.next).await;
    if !params.dry_run {
        planner.begin(first).await?;
    }
    Ok(planner.plan)
}

/// Refuses if this node could not start a service, or if an addition is under way. A project stops when it is added,
/// and only this node has the files to start it again.
fn check_node(runtime: &Runtime, state: &ClusterState) -> Result<(), Failure> {
    if state.maintenance {
        return Err(ErrorCode::Maintenance.into());
    }
    if let Some(node) = state.nodes.get(&runtime.node.me).filter(|it| it.standby || it.witness) {
        return Err(invalid("node", &node.name, "protect-node"));
    }
    match state.operations.iter().find(|(_, it)| it.end.is_none() && matches!(it.task, Task::Add(_))) {
        Some((name, _)) => Err(Failure::new(ErrorCode::OperationRunning).with("name", name.as_str())),
        None => Ok(()),
    }
}

/// Derives a name from the last part of a path, such that no resource and no health check has that name.
fn free_name(state: &ClusterState, path: &str) -> String {
    let taken = BTreeSet::from_iter(
        state.services.keys().chain(state.vips.keys()).chain(state.checks.keys()).cloned(),
    );
    names::propose(&format!("{}{path}", compose::PREFIX), &taken)
}

/// Why a plan fails.
struct Refusal {
    /// Another plan may succeed without the projects that use these folders.
    folders: Vec<String>,
    failure: Failure,
}

impl Refusal {
    fn about(folder: &str, failure: Failure) -> Self {
        Self { folders: vec![folder.to_owned()], failure: room::name_folder(failure) }
    }
}

impl From<Failure> for Refusal {
    fn from(failure: Failure) -> Self {
        Self { folders: Vec::new(), failure }
    }
}

struct Planner<'a> {
    runtime: &'a Runtime,
    params: &'a ProtectParams,
    /// The state as it will be after the `commands`.
    next: ClusterState,
    /// One command for each service of the plan.
    commands: Vec<Command>,
    /// The largest folder of each service of the plan, with its bytes.
    largest: Vec<(String, u64)>,
    plan: ProtectPlan,
}

impl Planner<'_> {
    async fn add_all(&mut self, projects: &[Chosen]) -> Result<(), Refusal> {
        let paths = Vec::from_iter(projects.iter().map(|it| &it.data.paths));
        let limits =
            Limits { state: &self.next, mounts: &projects[0].data.mounts, excluded: &self.params.exclude };
        for folder in limits.shared(&paths) {
            let name = free_name(&self.next, &format!("{}-files", folder.trim_end_matches("/_data")));
            let unit = format!("{FOLDER_UNIT}{name}.service");
            let added = self.add(name, unit, vec![folder.clone()], ServiceSettings::default()).await;
            added.map_err(|failure| Refusal::about(&folder, failure))?;
        }
        for project in projects {
            self.add_project(project)
                .await
                .map_err(|failure| Refusal::about(&project.data.paths.folder, failure))?;
        }
        for users in self.plan.folder_users.iter_mut().filter(|it| it.node == self.plan.node) {
            users.containers.retain(|name| projects.iter().all(|it| !it.containers.contains(name)));
        }
        self.plan.folder_users.retain(|it| !it.containers.is_empty() || !it.programs.is_empty());
        // An operator who excludes a folder counts on it not being copied.
        for folder in &self.params.exclude {
            if self.plan.services.iter().any(|it| is_inside(folder, &it.folders)) {
                return Err(invalid("exclude", folder, "exclude-replicated").into());
            }
            let is_used = self.next.services.values().any(|it| is_inside(folder, &it.exclude));
            // A project that is skipped may use it.
            if !is_used && self.plan.skipped.is_empty() {
                return Err(invalid("exclude", folder, "exclude").into());
            }
        }
        self.plan.vip.iter().try_for_each(|vip| address::check_group(self.runtime, &self.next, &vip.name))?;
        self.check_room().await
    }

    async fn add_project(&mut self, chosen: &Chosen) -> Result<(), Failure> {
        let (name, paths) = (free_name(&self.next, &chosen.folder), &chosen.data.paths);
        let mut excluded = self.params.exclude.clone();
        let mounted = paths.written.iter().chain(&paths.read).chain(&chosen.data.of_node);
        excluded.retain(|folder| mounted.clone().any(|it| is_inside(it, std::slice::from_ref(folder))));
        let mut with = Vec::new();
        for (other, service) in &self.next.services {
            if let Some(project) = Project::of(&service.unit)
                && project.has_any_of(&chosen.data.joined).await
            {
                with.push(other.clone());
            }
        }
        let settings = ServiceSettings {
            with: Some(with),
            critical: Some(chosen.is_entrance),
            exclude: Some(excluded.clone()),
            ..ServiceSettings::default()
        };
        self.add(name.clone(), format!("{}{}", compose::PREFIX, chosen.folder), Vec::new(), settings).await?;

        let settled = [self.next.files_of(&name).replicated, excluded.clone()].concat();
        let read = paths
            .read
            .iter()
            .filter(|it| !is_inside(it, &settled))
            .map(|it| (LeftKind::ReadOnly, it.clone()));
        let left = read.chain(excluded.into_iter().map(|it| (LeftKind::Excluded, it)));
        self.leave(&name, left.chain(chosen.devices.clone()));
        Ok(())
    }

    async fn add(
        &mut self,
        name: String,
        unit: String,
        folders: Vec<String>,
        mut settings: ServiceSettings,
    ) -> Result<(), Failure> {
        settings.with.get_or_insert_default().splice(..0, self.plan.vip.iter().map(|it| it.name.clone()));
        settings.only =
            self.plan.vip.as_ref().and_then(|it| Some(self.next.vips.get(&it.name)?.only.clone()));
        let (project, critical) =
            (unit.strip_prefix(compose::PREFIX).map(str::to_owned), settings.critical == Some(true));
        let replicate = Some(Replicate { folders, size_bytes: self.params.size_bytes, max_lag_ms: None });
        let asked = ServiceAddParams { name: name.clone(), unit, replace_copies: false, replicate, settings };
        let (command, found) = Box::pin(new_service::plan(self.runtime, &self.next, asked)).await?;
        self.next.apply(&command)?;
        self.commands.push(command);
        self.leave(&name, found.local_data.into_iter().map(|it| (LeftKind::Data, it)));
        let volume = found.volume.unwrap_or_default();
        self.largest.push(volume.folders.iter().max_by_key(|(_, bytes)| *bytes).cloned().unwrap_or_default());
        self.plan.folder_users.extend(volume.users);
        self.plan.services.push(PlannedService {
            name,
            project,
            needs: found.lenders,
            critical,
            data_bytes: volume.folders.iter().map(|(_, bytes)| bytes).sum(),
            folders: volume.folders.into_iter().map(|(path, _)| path).collect(),
            size_bytes: volume.size_bytes,
            compares: volume.compares,
            last_holder: found.last_holder,
            writable_by_others: found.writable_by_others,
            writable_by_containers: found.writable_by_containers,
        });
        Ok(())
    }

    fn leave(&mut self, service: &str, things: impl Iterator<Item = (LeftKind, String)>) {
        self.plan.left_behind.extend(things.map(|(kind, name)| LeftBehind {
            kind,
            name,
            service: Some(service.to_owned()),
        }));
    }

    /// Checks that each node has room for all new volumes together. Each one fits alone, but they all lie on one disk.
    async fn check_room(&mut self) -> Result<(), Refusal> {
        let name = &self.plan.services[0].name;
        let nodes = Vec::from_iter(self.next.data_nodes(name));
        self.plan.nodes = nodes.iter().map(|it| self.next.node_name(*it)).collect();
        let bytes = self.plan.services.iter().map(|it| sfha_drivers::volume::length_for(it.size_bytes)).sum();
        let Err(failure) = volume_requests::check_room(self.runtime, name, &nodes, bytes).await else {
            return Ok(());
        };
        let Some(node) = failure.details.get("node").filter(|_| volume_requests::lacks_room(&failure)) else {
            return Err(failure.into());
        };
        let sizes = Vec::from_iter(self.plan.services.iter().map(|it| it.size_bytes));
        Err(
            match room::first_to_leave(&sizes, self.params.size_bytes.is_some()).map(|it| &self.largest[it]) {
                Some((folder, bytes)) => {
                    Refusal::about(folder, room::too_large(folder, *bytes, node.clone()))
                }
                None => invalid("size", &Size(bytes).to_string(), "protect-room")
                    .with("node", node.clone())
                    .into(),
            },
        )
    }

    /// Queues the additions, one after the other. `first` is the command that adds the new VIP, if there is one.
    async fn begin(&mut self, mut first: Option<Command>) -> Result<(), Failure> {
        let vip = self.plan.vip.as_ref().filter(|it| it.new).map(|it| it.name.clone());
        let (mut tasks, mut before) = (Vec::new(), None);
        for (service, command) in self.plan.services.iter().zip(self.commands.drain(..)) {
            let follows = before.replace(service.name.clone());
            tasks.push((
                &service.name,
                Task::Add(Addition { follows, ..operations::addition(vip.clone(), command).await }),
            ));
        }
        let (state, by) = (self.runtime.core.state(), self.runtime.core.author());
        // Check again, because the survey may have taken minutes.
        check_node(self.runtime, &state)?;
        let begin = |(name, task): (&String, _)| {
            operation::begin(&state, name, state.operations.get(name), by.clone(), (task, first.take()))
        };
        let changes: Vec<_> = tasks.into_iter().map(begin).collect::<Result<_, _>>()?;
        self.plan.operation = changes.iter().filter_map(|it| Some(it.operation.as_ref()?.id)).min();
        self.runtime.core.propose(Command::Operations { changes }).await
    }
}

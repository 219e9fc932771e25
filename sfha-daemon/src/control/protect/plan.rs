//! Plans a service for each project of this node, and for each folder that they share.

use sfha_core::config::compose;
use sfha_core::config::volume::{FOLDER_UNIT, is_inside};
use sfha_core::refusal::invalid;
use sfha_core::state::operation::Task;
use sfha_core::state::sharing::Limits;
use sfha_core::{ClusterState, Command, NodeId};
use sfha_proto::message::ServiceAddParams;
use sfha_proto::protect::{ProtectParams, ProtectPlan, Skipped};
use sfha_proto::settings::ServiceSettings;
use sfha_proto::volume::Replicate;
use sfha_proto::{ErrorCode, Failure};

use super::facts::{Facts, ProjectFacts};
use super::refusal::Refusal;
use super::{address, projects};
use crate::inspect::find::Taken;

pub struct Plan<'a> {
    /// What the operator sees. It only lists the services once they have been examined.
    pub shown: ProtectPlan,
    pub add_vip: Option<Command>,
    /// The services to add, in their order.
    pub services: Vec<NewService<'a>>,
    /// The state with the new VIP, and with the services that have been examined.
    pub next: ClusterState,
}

pub struct NewService<'a> {
    pub params: ServiceAddParams,
    /// The folder of its project, or the folder that projects share.
    pub folder: String,
    pub project: Option<&'a ProjectFacts>,
}

/// Refuses if this node could not start a service, or if an addition is under way. A project stops when it is added,
/// and only this node has the files to start it again.
pub fn check_node(state: &ClusterState, me: NodeId) -> Result<(), Failure> {
    if state.maintenance {
        return Err(ErrorCode::Maintenance.into());
    }
    if let Some(node) = state.nodes.get(&me).filter(|it| it.standby || it.witness) {
        return Err(invalid("node", &node.name, "protect-node"));
    }
    let adds = |task: &Task| matches!(task, Task::Add(_) | Task::Convert(_));
    match state.operations.iter().find(|(_, it)| it.end.is_none() && adds(&it.task)) {
        Some((name, _)) => Err(Failure::new(ErrorCode::OperationRunning).with("name", name.as_str())),
        None => Ok(()),
    }
}

/// The plan has no services if there is nothing to protect.
pub fn plan<'a>(state: &ClusterState, facts: &'a Facts, wishes: &ProtectParams) -> Result<Plan<'a>, Failure> {
    let mut shown = ProtectPlan {
        dry_run: wishes.dry_run,
        node: facts.status.node.clone(),
        left_behind: projects::left_behind(state, facts),
        ..ProtectPlan::default()
    };
    let mut projects = projects::choose(state, facts, wishes, &mut shown.skipped)?;
    if projects.is_empty() {
        return Ok(Plan { shown, add_vip: None, services: Vec::new(), next: state.clone() });
    }
    let (vip, add_vip) = address::choose(state, &facts.status, &facts.found, wishes)?;
    let next = add_vip.as_ref().map_or_else(|| Ok(state.clone()), |it| state.after(it))?;
    // Each refusal skips the projects that use its folder, or ends the planning. The others are planned without them.
    for Refusal { folder, failure } in &facts.refusals {
        let is_hit =
            |it: &mut &ProjectFacts| it.data.paths.all().any(|path| is_inside(path, folder.as_slice()));
        let hit = Vec::from_iter(projects.extract_if(.., is_hit));
        if hit.is_empty() || !wishes.folders.is_empty() {
            return Err(failure.clone());
        }
        if projects.is_empty() {
            return Err(facts.refusals[0].failure.clone());
        }
        let skipped = hit.iter().map(|it| Skipped { project: it.folder.clone(), error: failure.clone() });
        shown.skipped.extend(skipped);
    }
    let services = services(&next, &vip.name, &projects, facts, wishes);
    Ok(Plan { shown: ProtectPlan { vip: Some(vip), ..shown }, add_vip, services, next })
}

/// The services of the shared folders come first, because the projects go with them.
fn services<'a>(
    state: &ClusterState,
    vip: &str,
    projects: &[&'a ProjectFacts],
    facts: &Facts,
    wishes: &ProtectParams,
) -> Vec<NewService<'a>> {
    let only = state.vips.get(vip).map(|it| it.only.clone());
    let params = |name, unit, folders| ServiceAddParams {
        name,
        unit,
        replace_copies: false,
        replicate: Some(Replicate { folders, size_bytes: wishes.size_bytes, max_lag_ms: None }),
        settings: ServiceSettings {
            with: Some(vec![vip.to_owned()]),
            only: only.clone(),
            ..Default::default()
        },
    };
    let (mut services, mut taken) = (Vec::new(), Taken::of(state));
    let limits = Limits { state, mounts: &projects[0].data.mounts, excluded: &wishes.exclude };
    for folder in limits.shared(&Vec::from_iter(projects.iter().map(|it| &it.data.paths))) {
        let name =
            taken.take_name(&format!("{}{}-files", compose::PREFIX, folder.trim_end_matches("/_data")));
        let unit = format!("{FOLDER_UNIT}{name}.service");
        services.push(NewService { params: params(name, unit, vec![folder.clone()]), folder, project: None });
    }
    let mut container_names = facts.container_names.clone();
    for project in projects {
        let (unit, data) = (format!("{}{}", compose::PREFIX, project.folder), &project.data);
        let mut params = params(taken.take_name(&unit), unit, Vec::new());
        let joined = container_names.iter().filter(|(_, names)| !names.is_disjoint(&data.joined));
        params.settings.with.get_or_insert_default().extend(joined.map(|(service, _)| service.clone()));
        params.settings.critical = Some(projects::is_entrance(project));
        let mounted = data.paths.written.iter().chain(&data.paths.read).chain(&data.of_node);
        let is_mounted =
            |folder: &&String| mounted.clone().any(|it| is_inside(it, std::slice::from_ref(folder)));
        params.settings.exclude = Some(wishes.exclude.iter().filter(is_mounted).cloned().collect());
        container_names.insert(params.name.clone(), data.container_names.clone());
        services.push(NewService { params, folder: data.paths.folder.clone(), project: Some(project) });
    }
    services
}

//! What the examination of the new services adds to a plan.

use sfha_core::ClusterState;
use sfha_core::config::volume::is_inside;
use sfha_core::refusal::invalid;
use sfha_proto::Failure;
use sfha_proto::message::ServiceChecked;
use sfha_proto::protect::{LeftBehind, LeftKind, PlannedService, ProtectParams};
use sfha_proto::status::ClusterStatus;

use super::address;
use super::plan::{NewService, Plan};

/// Shows what was `found` for each service, and refuses a plan whose services do not fit together.
pub fn complete(
    Plan { shown, services, next, .. }: &mut Plan<'_>,
    found: &[ServiceChecked],
    status: &ClusterStatus,
    wishes: &ProtectParams,
) -> Result<(), Failure> {
    for (service, found) in services.iter().zip(found.iter().cloned()) {
        shown.left_behind.extend(left_behind(next, service, found.local_data));
        let volume = found.volume.unwrap_or_default();
        shown.folder_users.extend(volume.users);
        shown.services.push(PlannedService {
            name: service.params.name.clone(),
            project: service.project.map(|it| it.folder.clone()),
            needs: found.lenders,
            critical: service.params.settings.critical == Some(true),
            data_bytes: volume.folders.iter().map(|(_, bytes)| bytes).sum(),
            folders: volume.folders.into_iter().map(|(path, _)| path).collect(),
            size_bytes: volume.size_bytes,
            compares: volume.compares,
            last_holder: found.last_holder,
            writable_by_others: found.writable_by_others,
            writable_by_containers: found.writable_by_containers,
        });
    }
    shown.nodes = next.data_nodes(&services[0].params.name).map(|it| next.node_name(it)).collect();
    let own = Vec::from_iter(services.iter().filter_map(|it| it.project).flat_map(|it| &it.containers));
    for users in shown.folder_users.iter_mut().filter(|it| it.node == shown.node) {
        users.containers.retain(|name| !own.contains(&name));
    }
    shown.folder_users.retain(|it| !it.containers.is_empty() || !it.programs.is_empty());
    // An operator who excludes a folder counts on it not being copied.
    for folder in &wishes.exclude {
        if shown.services.iter().any(|it| is_inside(folder, &it.folders)) {
            return Err(invalid("exclude", folder, "exclude-replicated"));
        }
        let is_used = next.services.values().any(|it| is_inside(folder, &it.exclude));
        // A project that is skipped may use it.
        if !is_used && shown.skipped.is_empty() {
            return Err(invalid("exclude", folder, "exclude"));
        }
    }
    shown.vip.iter().try_for_each(|vip| address::check_group(next, status, &vip.name))
}

fn left_behind(next: &ClusterState, service: &NewService<'_>, local_data: Vec<String>) -> Vec<LeftBehind> {
    let mut left = Vec::from_iter(local_data.into_iter().map(|it| (LeftKind::Data, it)));
    if let Some(project) = service.project {
        let excluded = service.params.settings.exclude.clone().unwrap_or_default();
        let settled = [next.files_of(&service.params.name).replicated, excluded.clone()].concat();
        let read = project.data.paths.read.iter().filter(|it| !is_inside(it, &settled));
        left.extend(read.map(|it| (LeftKind::ReadOnly, it.clone())));
        left.extend(excluded.into_iter().map(|it| (LeftKind::Excluded, it)));
        left.extend(project.devices.clone());
    }
    let service = Some(service.params.name.clone());
    left.into_iter().map(|(kind, name)| LeftBehind { kind, name, service: service.clone() }).collect()
}

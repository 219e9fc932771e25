//! Requests about the replicated files of a service.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::future::try_join_all;
use serde::de::DeserializeOwned;
use sfha_core::agreement::placement::Constraints;
use sfha_core::config::replicas::{Driver, Replicas};
use sfha_core::config::resources::Service;
use sfha_core::config::volume::{HOME, Size, Volume};
use sfha_core::driver::Answer;
use sfha_core::refusal::invalid;
use sfha_core::state::Node;
use sfha_core::state::sharing::Limits;
use sfha_core::{ClusterState, NodeId};
use sfha_drivers::volume::{Content, Request, Survey, Unfit, first_unrestored, open_parent};
use sfha_proto::message::NameParams;
use sfha_proto::replication::{CopyParams, CopyState, CopyStatus, DriverProblem};
use sfha_proto::status::ServiceStatus;
use sfha_proto::volume::{FolderUsers, Releases, Replicate, SnapshotParams, VolumePlan};
use sfha_proto::{ErrorCode, Failure};

use super::cluster_requests::find_node;
use crate::actuators::compose::Project;
use crate::actuators::volume;
use crate::lifecycle::runtime::Runtime;
use crate::peers::stream::{self, Purpose};
use crate::peers::volumes::connect_here;

/// By then the core knows that a copy is behind, and refuses the move.
const FLUSH_MS: u64 = 10_000;

const REPORT_TIMEOUT: Duration = Duration::from_secs(10);

/// Builds the volume settings of a new service from the `folders` of its Compose project and the
/// folders that were `asked` for.
pub async fn new_volume(source: &Node, folders: Vec<String>, asked: &Replicate) -> Result<Replicas, Failure> {
    let mut replicas = Replicas { source: Some(source.name.clone()), ..Replicas::new(Driver::Volume) };
    let volume = &mut replicas.volume;
    volume.folders = folders;
    for folder in &asked.folders {
        let path = resolve(folder).await?;
        if !volume.folders.iter().any(|it| Path::new(&path).starts_with(it)) {
            volume.folders.push(path);
        }
    }
    volume.size = asked.size_bytes.map_or(volume.size, Size::at_least);
    Ok(Replicas { max_lag_ms: asked.max_lag_ms.unwrap_or(replicas.max_lag_ms), ..replicas })
}

/// Gives a new volume the default size for the files on this node, and returns the survey of these files.
pub async fn choose_size(runtime: &Runtime, name: &str, service: &mut Service) -> Result<Survey, Failure> {
    let own = survey(runtime, runtime.node.me, name, &service.unit, origins(service).await).await?;
    if let Some(replicas) = &mut service.replicas {
        (replicas.volume.size, replicas.volume.auto_grow) = (Size::with_margin(own.needed_bytes()), true);
    }
    Ok(own)
}

/// For each replicated folder, the path at which this node has its files before the import.
/// The two differ for an anonymous Docker volume.
async fn origins(service: &Service) -> Vec<String> {
    let origins = volume::origins(service).await.unwrap_or_default();
    service.replicated_folders().iter().map(|it| origins.get(it).unwrap_or(it).clone()).collect()
}

/// The folders that a volume does not have yet. If none is named, those of its Compose project.
pub async fn new_folders(
    runtime: &Runtime,
    name: &str,
    named: &[String],
    excluded: Option<&[String]>,
) -> Result<Vec<String>, Failure> {
    let (state, mut folders) = (runtime.core.state(), named.to_vec());
    let Some(service) = state.services.get(name).filter(|it| it.volume().is_some()) else {
        return Ok(folders);
    };
    if let Some(project) = Project::of(&service.unit).filter(|_| named.is_empty()) {
        let (data, excluded) = (project.data().await?, excluded.unwrap_or(&service.exclude));
        folders = Limits { state: &state, mounts: &data.mounts, excluded }.folders(&data.paths);
    }
    folders.retain(|folder| !service.replicated_folders().iter().any(|it| Path::new(folder).starts_with(it)));
    for folder in &mut folders {
        if let Some(record) = state.copies.get(name).filter(|it| it.primary != runtime.node.me) {
            return Err(
                invalid("folders", folder, "volume-holder").with("node", state.node_name(record.primary))
            );
        }
        *folder = resolve(folder).await?;
    }
    Ok(folders)
}

/// Checks the new folders, the new size and the new nodes of a volume, which may itself be new. Returns the plan of the
/// import, if folders are added.
pub async fn check_change(
    runtime: &Runtime,
    name: &str,
    now: &ClusterState,
    next: &ClusterState,
    surveyed: Option<&Survey>,
) -> Result<Option<VolumePlan>, Failure> {
    let (old, Some(new)) = (now.volume_of(name), next.volume_of(name)) else { return Ok(None) };
    let mut added = new.folders.clone();
    added.retain(|it| old.is_none_or(|old| !old.folders.contains(it)));
    let mut nodes = Vec::from_iter(next.data_nodes(name));
    nodes.retain(|node| old != Some(new) || !now.allows(name, *node));
    if added.is_empty() {
        return check_nodes(runtime, name, &nodes, None, new.size).await.map(|_| None);
    }
    let (source, unit) =
        (next.copies.get(name).map_or(runtime.node.me, |it| it.primary), &next.services[name].unit);
    let own = match surveyed {
        Some(own) => own.clone(),
        None if old.is_none() && source == runtime.node.me => {
            survey(runtime, source, name, unit, origins(&next.services[name]).await).await?
        }
        None => survey(runtime, source, name, unit, added.clone()).await?,
    };
    // A new project may lack folders: Docker only creates them at its first run.
    if let Some(folder) = own.absent.first().filter(|_| old.is_some() || Project::of(unit).is_none()) {
        return Err(match source == runtime.node.me {
            true => invalid("folders", folder, "volume-folder"),
            false => invalid("folders", folder, "volume-absent").with("node", next.node_name(source)),
        });
    }
    let volumes = find(runtime, name).into_iter().flat_map(|it| it.copies).filter_map(|it| it.volume);
    let used = volumes.map(|it| it.size_bytes.saturating_sub(it.free_bytes)).max();
    let largest = added.iter().zip(own.bytes.clone()).max_by_key(|(_, bytes)| *bytes);
    let with_largest = |failure: Failure| match largest {
        Some((folder, bytes)) if lacks_room(&failure) => {
            failure.with(LARGEST, folder.as_str()).with("bytes", bytes)
        }
        _ => failure,
    };
    let size = fitting_size(new, used.unwrap_or_default(), own.needed_bytes()).map_err(with_largest)?;
    let (files, compares) = (own.files, own.compares);
    let sizes = added.iter().cloned().zip(own.bytes.clone()).collect();
    let folders = NewFolders { paths: &added, unit, source, own };
    folders.check_source(runtime, name)?;
    let users = check_nodes(runtime, name, &nodes, Some(folders), size).await.map_err(|failure| {
        let failure = with_largest(failure);
        let is_of_copy = failure.details.get("node").is_some_and(|it| *it != next.node_name(source));
        if old.is_none() && is_of_copy && failure.code == ErrorCode::VolumeFailed {
            failure.with("what", "copy")
        } else {
            failure
        }
    })?;
    // The service may have moved during a long survey.
    match runtime.core.state().copies.get(name).filter(|it| it.primary != source) {
        Some(record) => {
            Err(invalid("folders", &added[0], "volume-holder").with("node", next.node_name(record.primary)))
        }
        None => Ok(Some(VolumePlan {
            users,
            files,
            compares,
            folders: sizes,
            size_bytes: size.0,
            auto_grow: new.auto_grow,
            max_lag_ms: next.replicas_of(name).map_or(0, |it| it.max_lag_ms),
            nodes: nodes.into_iter().map(|node| next.node_name(node)).collect(),
        })),
    }
}

/// The detail of a refusal for lack of room that names the largest of the new folders.
pub const LARGEST: &str = "largest";

/// Whether a volume is refused because it is too small for its files, or too large for a disk.
pub fn lacks_room(failure: &Failure) -> bool {
    let has = |key: &str, value: &str| failure.details.get(key).is_some_and(|it| it == value);
    has("problem", DriverProblem::DiskFull.as_str()) || has("reason", "volume-size")
}

/// Folders that are to be imported, and what their source has in them.
struct NewFolders<'a> {
    paths: &'a [String],
    unit: &'a str,
    source: NodeId,
    own: Survey,
}

impl NewFolders<'_> {
    /// Refuses folders that conflict with a volume left over on the source. A node keeps its volumes when it leaves a
    /// cluster, and a new service may resume from such a volume, but not from a part of it.
    fn check_source(&self, runtime: &Runtime, name: &str) -> Result<(), Failure> {
        let state = runtime.core.state();
        let resumes = self.own.has_image && !state.services.contains_key(name);
        let hidden = if resumes { Content::Files } else { Content::Volume };
        match self.paths.iter().zip(&self.own.contents).find(|(_, it)| **it == hidden) {
            Some((path, _)) => {
                Err(invalid("folders", path, "volume-left-over").with("node", state.node_name(self.source)))
            }
            None => Ok(()),
        }
    }

    fn first_empty(&self) -> Option<&String> {
        self.paths
            .get(self.own.contents.iter().position(|it| matches!(it, Content::Absent | Content::Empty))?)
    }

    /// Finds a folder in which the source has nothing, while the node of the `other` survey has files.
    fn only_in(&self, other: &Survey) -> Option<&String> {
        let mut both = self.own.contents.iter().zip(&other.contents);
        self.paths.get(both.position(|it| {
            matches!(it, (Content::Absent | Content::Empty, Content::Files | Content::Volume))
        })?)
    }
}

/// Returns the size that a volume will have with its new folders. Fails if its size is fixed and too small.
fn fitting_size(volume: &Volume, used_bytes: u64, new_bytes: u64) -> Result<Size, Failure> {
    match volume.size {
        size if volume.auto_grow => Ok(size.max(Size::with_margin(used_bytes + new_bytes))),
        size if size.0 < used_bytes + new_bytes + new_bytes / 4 => {
            Err(invalid("size", &size.to_string(), "volume-size"))
        }
        size => Ok(size),
    }
}

/// Without symbolic links.
async fn resolve(folder: &str) -> Result<String, Failure> {
    let path = PathBuf::from(folder);
    let resolved =
        tokio::task::spawn_blocking(move || path.canonicalize().ok().filter(|_| path.is_absolute())).await;
    let text = resolved.ok().flatten().and_then(|path| path.into_os_string().into_string().ok());
    text.ok_or_else(|| invalid("folders", folder, "volume-folder"))
}

/// Before a move: sends what the application has written while it still runs. The core then judges the move as always.
pub async fn flush(runtime: &Runtime, from: Option<NodeId>, to: Option<NodeId>, names: &BTreeSet<String>) {
    let state = runtime.core.state();
    let copy = to.and_then(|to| Some(state.nodes.get(&to)?.address));
    for (name, record) in state.copies.iter().filter(|(name, _)| state.volume_of(name).is_some()) {
        let is_named = Constraints::of(&state)
            .groups()
            .any(|group| group.contains(name) && group.iter().any(|it| names.contains(it)));
        let is_here = runtime.status().nodes.iter().any(|it| it.id == record.primary && it.daemon);
        if is_here && (is_named || names.is_empty()) && from.is_none_or(|from| from == record.primary) {
            let flushed = change(runtime, record.primary, name, Request::Flush { copy, wait_ms: FLUSH_MS });
            if !matches!(tokio::time::timeout(Duration::from_millis(FLUSH_MS), flushed).await, Ok(Ok(()))) {
                tracing::info!(service = name, "the copies have not caught up before the move");
            }
        }
    }
}

pub async fn restore(runtime: &Runtime, params: SnapshotParams) -> Result<(), Failure> {
    if params.dry_run {
        return pin(runtime, &params).await.map(drop);
    }
    let service = find(runtime, &params.name)?;
    if !service.stopped || service.holder.is_some() {
        return Err(invalid("name", &params.name, "volume-in-use"));
    }
    restore_on(runtime, primary(runtime, &params.name)?, &params.name, params.snapshot).await
}

pub async fn restore_on(
    runtime: &Runtime,
    node: NodeId,
    name: &str,
    snapshot: String,
) -> Result<(), Failure> {
    change(runtime, node, name, Request::Restore { snapshot }).await
}

/// Has the primary keep a snapshot for a restore, and returns the primary's node.
pub async fn pin(runtime: &Runtime, params: &SnapshotParams) -> Result<NodeId, Failure> {
    let (service, primary) = (find(runtime, &params.name)?, primary(runtime, &params.name)?);
    let has_it = |copy: &&CopyStatus| {
        has_kept(copy, &params.snapshot)
            || copy.volume.as_ref().is_some_and(|it| it.snapshots.contains(&params.snapshot))
    };
    let nodes = Vec::from_iter(service.copies.iter().filter(has_it).map(|it| &it.node));
    if !nodes.contains(&&runtime.core.state().node_name(primary)) {
        let reason = if nodes.is_empty() { "no-snapshot" } else { "snapshot-elsewhere" };
        return Err(invalid("snapshot", &params.snapshot, reason));
    }
    choose(runtime, primary, &service, &params.snapshot).await.map(|()| primary)
}

fn primary(runtime: &Runtime, name: &str) -> Result<NodeId, Failure> {
    runtime
        .core
        .state()
        .copies
        .get(name)
        .map(|it| it.primary)
        .ok_or_else(|| invalid("name", name, "no-primary"))
}

async fn choose(
    runtime: &Runtime,
    primary: NodeId,
    service: &ServiceStatus,
    snapshot: &str,
) -> Result<(), Failure> {
    match ask_if_known(runtime, primary, &service.name, Request::Choose { snapshot: snapshot.to_owned() })
        .await?
    {
        Some(Answer::Failed(problem)) => Err(failed(runtime, primary, &problem)),
        None if !service.stopped => Err(invalid("name", &service.name, "volume-in-use")),
        _ => Ok(()),
    }
}

pub async fn forget(runtime: &Runtime, params: SnapshotParams) -> Result<(), Failure> {
    let mut copies = find(runtime, &params.name)?.copies;
    copies.retain(|copy| has_kept(copy, &params.snapshot));
    if copies.is_empty() {
        return Err(invalid("snapshot", &params.snapshot, "not-kept"));
    }
    for copy in copies.iter().filter(|_| !params.dry_run) {
        let request = Request::Forget { snapshot: params.snapshot.clone() };
        change(runtime, find_node(runtime, &copy.node)?, &params.name, request).await?;
    }
    Ok(())
}

/// Refuses to make a node the primary if it has no copy and lacks a folder that it would import. The node would
/// otherwise import that folder as soon as a backup begins to be unpacked there.
pub async fn check_restored(runtime: &Runtime, params: &CopyParams) -> Result<(), Failure> {
    let node = find_node(runtime, &params.node)?;
    let state = runtime.core.state();
    if state.volume_of(&params.name).is_none() || !state.allows(&params.name, node) {
        return Ok(());
    }
    let Some((service, copy)) = reported_copy(runtime, params).await else {
        let failure = Failure::new(ErrorCode::NoCandidate).with("what", "copy");
        let failure = failure.with("name", params.node.as_str()).with("resource", params.name.as_str());
        // The core has its own refusal for a node without quorum.
        return if runtime.status().quorum.quorate { Err(failure) } else { Ok(()) };
    };
    if copy.position.is_some() {
        return Ok(());
    }
    let found = survey(runtime, node, &params.name, &service.unit, service.folders.clone()).await?;
    let missing = match found.contents.contains(&Content::Volume) {
        true => found.absent.first(),
        false => first_unrestored(&found.contents).and_then(|index| service.folders.get(index)),
    };
    missing.map_or(Ok(()), |folder| Err(failed(runtime, node, &DriverProblem::NoFolder.about(folder))))
}

/// Waits for the node in `params` to report its copy.
/// A daemon that has just started needs a moment for its first report.
async fn reported_copy(runtime: &Runtime, params: &CopyParams) -> Option<(ServiceStatus, CopyStatus)> {
    let is_reported = |it: &&CopyStatus| it.node == params.node && it.state != CopyState::Unknown;
    let reported = async {
        loop {
            if let Ok(service) = find(runtime, &params.name)
                && let Some(copy) = service.copies.iter().find(is_reported).cloned()
            {
                return (service, copy);
            }
            tokio::time::sleep(REPORT_TIMEOUT / 100).await;
        }
    };
    tokio::time::timeout(REPORT_TIMEOUT, reported).await.ok()
}

/// Refuses to remove a service whose files a node could not turn into plain folders.
pub async fn check_removal(runtime: &Runtime, name: &str) -> Result<(), Failure> {
    let (state, mut nodes) = (runtime.core.state(), runtime.status().nodes);
    nodes.retain(|it| it.daemon && state.volume_of(name).is_some() && state.allows(name, it.id));
    let checks = nodes.into_iter().map(|node| async move {
        match ask_if_known(runtime, node.id, name, Request::CheckRelease).await? {
            Some(Answer::Failed(problem)) => Err(failed(runtime, node.id, &problem)),
            _ => Ok(()),
        }
    });
    try_join_all(checks).await.map(drop)
}

pub async fn releases(runtime: &Runtime, params: NameParams) -> Result<Releases, Failure> {
    let (state, mut found) = (runtime.core.state(), Releases::default());
    let retired = state.retired.get(&params.name).filter(|it| it.service.volume().is_some());
    for node in runtime.status().nodes {
        if node.daemon
            && retired.is_some_and(|it| it.nodes.contains(&node.id))
            && let Ok(release) = ask(runtime, node.id, &params.name, Request::WatchRelease).await
        {
            found.nodes.insert(node.name, release);
        }
    }
    Ok(found)
}

fn find(runtime: &Runtime, name: &str) -> Result<ServiceStatus, Failure> {
    let found = runtime.status().services.into_iter().find(|it| it.name == name && !it.folders.is_empty());
    found.ok_or_else(|| invalid("name", name, "no-volume"))
}

fn has_kept(copy: &CopyStatus, name: &str) -> bool {
    copy.kept.iter().flatten().any(|path| path.rsplit('/').next() == Some(name))
}

/// Checks that each of the `nodes` has room for `bytes` of new volumes. `name` is the service of one of these volumes.
pub async fn check_room(runtime: &Runtime, name: &str, nodes: &[NodeId], bytes: u64) -> Result<(), Failure> {
    check_nodes(runtime, name, nodes, None, Size(bytes)).await.map(drop)
}

/// A node that is away shows its problems in the status when it returns.
/// Returns the other containers and programs that use the new folders.
async fn check_nodes(
    runtime: &Runtime,
    name: &str,
    nodes: &[NodeId],
    new: Option<NewFolders<'_>>,
    size: Size,
) -> Result<Vec<FolderUsers>, Failure> {
    let mut here = runtime.status().nodes;
    let away = here.iter().find(|it| !it.daemon && nodes.contains(&it.id));
    if let Some((folder, node)) = new.as_ref().and_then(NewFolders::first_empty).zip(away) {
        return Err(invalid("folders", folder, "volume-unknown").with("node", node.name.clone()));
    }
    here.retain(|it| it.daemon && nodes.contains(&it.id));
    let new = new.as_ref();
    let checks = here.into_iter().map(|node| async move {
        let found = match new {
            Some(new) if new.source == node.id => new.own.clone(),
            Some(new) => survey(runtime, node.id, name, new.unit, new.paths.to_vec()).await?,
            None => survey(runtime, node.id, name, "", Vec::new()).await?,
        };
        if found.room < size.0 {
            return Err(failed(runtime, node.id, &DriverProblem::DiskFull).with("path", HOME));
        }
        if let Some(folder) = new.and_then(|it| it.only_in(&found)) {
            return Err(invalid("folders", folder, "volume-elsewhere").with("node", node.name));
        }
        let mut folders = new.iter().flat_map(|new| new.paths.iter().map(|it| (it, &new.own.rights)));
        if let Some(parent) =
            folders.find_map(|(it, own)| open_parent(it.as_ref(), own.get(Path::new(it)), own, &found.rights))
        {
            return Err(failed(runtime, node.id, &DriverProblem::OpenParent.about(&parent)));
        }
        Ok(Vec::from_iter(found.users.into_iter().map(|it| FolderUsers { node: node.name.clone(), ..it })))
    });
    Ok(try_join_all(checks).await?.concat())
}

async fn survey(
    runtime: &Runtime,
    node: NodeId,
    name: &str,
    unit: &str,
    folders: Vec<String>,
) -> Result<Survey, Failure> {
    let request = || Request::Survey { folders: folders.clone(), unit: unit.to_owned() };
    let found: Result<Survey, Unfit> = match ask_if_known(runtime, node, name, request()).await? {
        Some(found) => found,
        // A daemon that has just started ends the volume's process once, whatever that is doing.
        None => ask(runtime, node, name, request()).await?,
    };
    found.map_err(|Unfit { problem, path }| {
        path.into_iter().fold(failed(runtime, node, &problem), |it, path| it.with("path", path))
    })
}

async fn change(runtime: &Runtime, node: NodeId, name: &str, request: Request) -> Result<(), Failure> {
    let answer: Answer = ask(runtime, node, name, request).await?;
    answer.problem().map_or(Ok(()), |problem| Err(failed(runtime, node, problem)))
}

async fn ask<T: DeserializeOwned>(
    runtime: &Runtime,
    node: NodeId,
    name: &str,
    request: Request,
) -> Result<T, Failure> {
    ask_if_known(runtime, node, name, request)
        .await?
        .ok_or_else(|| failed(runtime, node, &DriverProblem::Killed))
}

/// Sends a request to the volume's unit on a node. Returns `None` if the unit hangs up.
pub(super) async fn ask_if_known<T: DeserializeOwned>(
    runtime: &Runtime,
    node: NodeId,
    name: &str,
    request: Request,
) -> Result<Option<T>, Failure> {
    let state = runtime.core.state();
    let opened = match node == runtime.node.me {
        true => connect_here(name).await,
        false => stream::open(&state, runtime.key(), node, Purpose::Volume(name.to_owned())).await,
    };
    let stream = opened.map_err(|failure| failure.with("node", state.node_name(node)))?;
    Ok(volume::ask(stream, &request, |_| {}).await.ok())
}

pub(super) fn failed(runtime: &Runtime, node: NodeId, problem: &DriverProblem) -> Failure {
    Failure::new(ErrorCode::VolumeFailed)
        .with("node", runtime.core.state().node_name(node))
        .with("problem", problem.as_str())
}

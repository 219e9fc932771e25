//! `sfha protect`: Docker itself becomes a service. Once it is one, the same command adds the new folders.

mod folders;
mod steps;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use sfha_core::config::docker::{NAME, TYPED};
use sfha_core::config::resources::{MAX_SERVICE_TIMEOUT_MS, Service};
use sfha_core::config::volume::{HOME, is_inside};
use sfha_core::refusal::invalid;
use sfha_core::state::operation::{Conversion, ConversionStep, Precopy, Task};
use sfha_core::{ClusterState, Command};
use sfha_proto::inspect::Found;
use sfha_proto::message::ServiceAddParams;
use sfha_proto::protect::{
    LeftBehind, LeftKind, OperatorStep, PlannedService, ProtectParams, ProtectPlan, ProtectVerdict, Skipped,
};
use sfha_proto::readiness::{NotReady, Obstacle};
use sfha_proto::settings::{ServiceSettings, SetParams};
use sfha_proto::volume::{Replicate, VolumePlan};
use sfha_proto::{ErrorCode, Failure};

use self::folders::{Choice, Disks, Facts};
use self::steps::Source;
use super::plan::{Plan, check_node};
use super::refusal::Refusal;
use super::{address, begin};
use crate::actuators::compose::{Looks, on_host, resolved};
use crate::actuators::dockerd::{Needs, Setup, Uses};
use crate::control::{docker_nodes, examine, inspect_requests, new_service, operations, settings_requests};
use crate::inspect::jobs;
use crate::io::docker;
use crate::io::systemd::Systemd;
use crate::lifecycle::runtime::Runtime;
use crate::storage::files;

/// Forty containers on one slow processor need minutes.
const START_TIMEOUT: Duration = Duration::from_mins(5);

/// Docker gives a container this long to stop, unless it has a limit of its own. Docker itself needs the margin.
const USUAL_STOP_TIMEOUT: Duration = Duration::from_secs(10);
const STOP_MARGIN: Duration = Duration::from_secs(20);

/// A dry run answers a refusal with a plan that has that verdict.
pub async fn run(
    runtime: &Runtime,
    state: &ClusterState,
    wishes: &ProtectParams,
) -> Result<ProtectPlan, Failure> {
    let blank =
        ProtectPlan { dry_run: wishes.dry_run, node: runtime.status().node, ..ProtectPlan::default() };
    match Box::pin(protect(runtime, state, wishes, blank.clone())).await {
        Err(error) if wishes.dry_run => Ok(ProtectPlan {
            verdict: Some(ProtectVerdict::Refused),
            skipped: vec![Skipped { project: TYPED.to_owned(), error }],
            ..blank
        }),
        outcome => outcome,
    }
}

async fn protect(
    runtime: &Runtime,
    state: &ClusterState,
    wishes: &ProtectParams,
    mut shown: ProtectPlan,
) -> Result<ProtectPlan, Failure> {
    check_node(state, runtime.node.me)?;
    if let Some(folder) = wishes.folders.first() {
        return Err(invalid("folder", folder, "protect-whole"));
    }
    if wishes.each {
        return Err(invalid("name", NAME, "docker-beside-project"));
    }
    let (existing, replaced) = (state.docker(), state.project_services());
    check_replaced(runtime, state, &replaced)?;
    let old = || replaced.iter().map(|it| &state.services[it]);
    shown.replaces = replaced.iter().cloned().collect();
    let name = existing.map_or(NAME, |(name, _)| name);
    if let Some(record) =
        state.copies.get(name).filter(|it| existing.is_some() && it.primary != runtime.node.me)
    {
        return Err(
            invalid("node", &shown.node, "docker-holder").with("node", state.node_name(record.primary))
        );
    }
    let server = Server::read(&shown.node).await?;
    let found = inspect_requests::find(runtime, &Systemd::default()).await?;
    let mut exclude = wishes.exclude.clone();
    exclude.extend(old().chain(existing.map(|(_, it)| it)).flat_map(|it| it.exclude.clone()));
    exclude.retain(|it| !is_inside(it, &server.roots) || wishes.exclude.contains(it));
    exclude.retain(|it| !is_inside(it, &wishes.include) || wishes.exclude.contains(it));
    // What has been replicated stays so, whatever its size.
    let include = old().flat_map(Service::replicated_folders).chain(&wishes.include).cloned().collect();
    let choice = server.choose(&state.without(&replaced)?.1, include, exclude.clone()).await?;
    shown.left_behind = server.left_behind(state, &found, &choice, &exclude).await?;
    exclude = BTreeSet::from_iter(exclude.into_iter().chain(choice.libraries)).into_iter().collect();

    let mut plan = Plan { shown, add_vip: None, services: Vec::new(), next: state.clone() };
    let mut settings = ServiceSettings { exclude: Some(exclude), ..ServiceSettings::default() };
    let (command, volume) = if existing.is_some() {
        settings.folders = Some(choice.folders);
        let mut configured = Box::new(state.configured());
        sfha_config::settings::set_service(&mut configured, name, &settings)?;
        let command = Command::Configure { revision: state.revision, configured };
        let examined = examine::examine(runtime, state, &command, None).await;
        (command, examined.map_err(too_large)?.volumes.pop())
    } else {
        let (vip, add_vip) = address::choose(state, &runtime.status(), &found, wishes)?;
        add_vip.iter().try_for_each(|it| plan.next.apply(it))?;
        plan.next = plan.next.without(&replaced)?.1;
        let folders = [server.roots.clone(), choice.folders].concat();
        let with = old().flat_map(|it| &it.with).filter(|it| !replaced.contains(*it)).chain([&vip.name]);
        settings.with = Some(BTreeSet::from_iter(with).into_iter().cloned().collect());
        let params = server.service(&plan.next, &vip.name, settings.clone(), folders, wishes);
        (plan.shown.vip, plan.add_vip) = (Some(vip), add_vip);
        let (command, checked) = new_service::plan(runtime, &plan.next, params).await.map_err(too_large)?;
        (command, checked.volume)
    };
    // The examination has passed, so the only refusal that is left says that nothing changes.
    plan.next = plan.next.after(&command).unwrap_or(plan.next);
    plan.shown
        .vip
        .iter()
        .try_for_each(|vip| address::check_group(&plan.next, &runtime.status(), &vip.name))?;
    show_volume(&mut plan.shown, name, volume);
    server.compare_with_others(runtime, &plan.next, name, &mut plan.shown).await?;
    if !replaced.is_empty() {
        let examined = examine::examine(runtime, state, &state.without(&replaced)?.0, None).await?;
        if !wishes.dry_run {
            examined.remember_primaries(runtime).await?;
        }
    }
    match existing {
        _ if wishes.dry_run => {}
        None if !replaced.is_empty() => {
            let (node, step) = (runtime.node.me, ConversionStep::Precopy(Precopy::default()));
            let task = Conversion { node, replaced, command: Box::new(command), projects: Vec::new(), step };
            plan.shown.operation =
                operations::begin(runtime, name, (Task::Convert(task), plan.add_vip)).await?.id;
        }
        None => plan.shown.operation = begin(runtime, &plan, vec![command]).await?,
        Some(_) => {
            let params = SetParams { name: name.to_owned(), settings, dry_run: false };
            settings_requests::set_service(runtime, params).await?;
        }
    }
    Ok(plan.shown)
}

/// Only this node's Docker goes on, so it needs all projects, with their newest files.
fn check_replaced(
    runtime: &Runtime,
    state: &ClusterState,
    replaced: &BTreeSet<String>,
) -> Result<(), Failure> {
    let status = runtime.status();
    for service in status.services.iter().filter(|it| replaced.contains(&it.name)) {
        let primary = state.copies.get(&service.name).map(|it| state.node_name(it.primary));
        if service.holder.iter().chain(&primary).any(|it| *it != status.node) {
            let refusal = invalid("name", &service.name, "docker-elsewhere");
            return Err(refusal.with("name", service.name.as_str()).with("node", status.node.as_str()));
        }
        if status.is_maintained(&service.name) {
            return Err(ErrorCode::Maintenance.into());
        }
    }
    Ok(())
}

/// A refusal for lack of room names the largest folder.
fn too_large(failure: Failure) -> Failure {
    Refusal::about("", failure).failure
}

fn show_volume(shown: &mut ProtectPlan, name: &str, volume: Option<VolumePlan>) {
    let Some(volume) = volume else { return };
    shown.folder_users = volume.users;
    shown.services.push(PlannedService {
        name: name.to_owned(),
        critical: true,
        data_bytes: volume.folders.iter().map(|(_, bytes)| bytes).sum(),
        folders: volume.folders.into_iter().map(|(path, _)| path).collect(),
        size_bytes: volume.size_bytes,
        compares: volume.compares,
        ..PlannedService::default()
    });
}

/// This node's Docker.
struct Server {
    setup: Setup,
    /// The folders of Docker's data that exist, its `data-root` first.
    roots: Vec<String>,
    /// All containers, also those that do not run.
    containers: Vec<Uses>,
}

impl Server {
    async fn read(node: &str) -> Result<Self, Failure> {
        let (setup, rootless) = files::off_loop(|| Ok((Setup::read().ok(), rootless_socket()))).await?;
        if let Some(socket) = rootless {
            return Err(invalid("node", node, "docker-rootless").with("name", socket));
        }
        let setup = setup.ok_or_else(|| invalid("node", node, "docker-missing"))?;
        let (silent, mut containers) = (|_| invalid("node", node, "project-docker"), Vec::new());
        let all = docker::all_containers().await.map_err(silent)?;
        for container in all.into_iter().filter(|it| !it.is_keeper()) {
            containers.push(Uses::of(container, &setup.roots[0]).await.map_err(silent)?);
        }
        let roots = setup.roots.iter().filter(|it| Path::new(it).exists()).cloned().collect();
        Ok(Self { setup, roots, containers })
    }

    async fn choose(
        &self,
        state: &ClusterState,
        include: Vec<String>,
        exclude: Vec<String>,
    ) -> Result<Choice, Failure> {
        let replicated = state.services.values().flat_map(|it| it.replicated_folders());
        let (taken, containers) =
            (self.roots.iter().chain(replicated).cloned().collect(), self.containers.clone());
        files::off_loop(move || {
            let include = Vec::from_iter(include.iter().map(|it| resolved(it)));
            folders::choose(&facts(&containers, taken), &OwnDisks, &include, &exclude)
        })
        .await
    }

    fn running(&self) -> impl Iterator<Item = &docker::Container> {
        self.containers.iter().map(|it| &it.container).filter(|it| it.state.running)
    }

    async fn left_behind(
        &self,
        state: &ClusterState,
        found: &Found,
        choice: &Choice,
        excluded: &[String],
    ) -> Result<Vec<LeftBehind>, Failure> {
        let kind = |it: &String| if is_inside(it, excluded) { LeftKind::Excluded } else { LeftKind::Library };
        let mut left = Vec::from_iter(choice.libraries.iter().map(|it| (kind(it), it.as_str())));
        left.extend(choice.left_projects.iter().map(|it| (LeftKind::ProjectFolder, it.as_str())));
        if state.docker().is_none() || !choice.folders.is_empty() {
            left.extend(
                self.running().filter(|it| it.is_one_off()).map(|it| (LeftKind::Temporary, it.name())),
            );
        }
        let units = found
            .candidates
            .iter()
            .filter(|it| it.running && !it.unit.starts_with(sfha_core::config::compose::PREFIX));
        left.extend(units.map(|it| (LeftKind::Unit, it.unit.as_str())));
        let mut all = files::off_loop(|| Ok(jobs::find())).await?;
        all.retain(|job| state.services.values().all(|it| it.unit != job.name));
        all.extend(left.into_iter().map(|(kind, name)| LeftBehind {
            kind,
            name: name.to_owned(),
            service: None,
        }));
        Ok(all)
    }

    fn service(
        &self,
        state: &ClusterState,
        vip: &str,
        settings: ServiceSettings,
        folders: Vec<String>,
        wishes: &ProtectParams,
    ) -> ServiceAddParams {
        let slowest = self
            .running()
            .filter_map(docker::Container::stop_timeout)
            .fold(USUAL_STOP_TIMEOUT, Duration::max);
        let in_ms =
            |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX).min(MAX_SERVICE_TIMEOUT_MS);
        ServiceAddParams {
            name: NAME.to_owned(),
            unit: TYPED.to_owned(),
            replace_copies: false,
            replicate: Some(Replicate { folders, size_bytes: wishes.size_bytes, max_lag_ms: None }),
            settings: ServiceSettings {
                only: state.vips.get(vip).map(|it| it.only.clone()),
                restarts: Some(1),
                start_timeout_ms: Some(in_ms(START_TIMEOUT)),
                stop_timeout_ms: Some(in_ms(slowest.saturating_add(STOP_MARGIN))),
                ..settings
            },
        }
    }

    /// Adds to the plan what the other nodes lack, the commands that provide it, and the verdict.
    async fn compare_with_others(
        &self,
        runtime: &Runtime,
        next: &ClusterState,
        name: &str,
        shown: &mut ProtectPlan,
    ) -> Result<(), Failure> {
        let (mut needs, all) = (Needs::default(), Vec::from_iter(&self.containers));
        needs.setup = Some(self.setup.clone());
        let replicated =
            Vec::from_iter(next.services.values().flat_map(|it| it.replicated_folders()).cloned());
        needs.learn(&all, &replicated, |it| it.state.running, |_| true, &mut Looks::default()).await;
        shown.nodes = next.data_nodes(name).map(|it| next.node_name(it)).collect();
        let status = runtime.status();
        let others =
            status.nodes.iter().filter(|it| it.daemon && it.name != shown.node && next.allows(name, it.id));
        for node in Vec::from_iter(others.map(|it| it.name.clone())) {
            let mut absent = Vec::new();
            for (reason, subject) in docker_nodes::survey(runtime, &node, &needs).await?.lacks {
                absent.extend((reason == Obstacle::NoData).then(|| subject.clone()));
                let (name, starts_partly) = (Some(subject), reason.is_partial(true));
                shown.not_ready.push(NotReady { node: node.clone(), reason, name, starts_partly });
            }
            let commands = steps::commands(&absent, &shown.node, &sources());
            shown
                .steps
                .extend(commands.into_iter().map(|command| OperatorStep { node: node.clone(), command }));
        }
        // A share that all nodes have leaves nothing behind.
        let shares = shares();
        let is_written =
            |path: &str| all.iter().flat_map(|it| &it.binds).any(|it| it.is_written && it.path == path);
        let is_lost = |it: &LeftBehind| match it.kind {
            LeftKind::Library => is_written(&it.name) && !is_inside(&it.name, &shares),
            LeftKind::ProjectFolder => true,
            _ => false,
        };
        let is_whole = shown.not_ready.is_empty() && !shown.left_behind.iter().any(is_lost);
        shown.verdict = Some(if is_whole { ProtectVerdict::Whole } else { ProtectVerdict::Partly });
        Ok(())
    }
}

/// The data disks and the shares of this node, by their mount points.
fn sources() -> BTreeMap<String, Source> {
    let mut mounts = on_host();
    mounts.retain(|it| !it.is_of_volume && !it.is_transient() && !Path::new(HOME).starts_with(&it.point));
    let all = mounts.into_iter().map(|it| {
        let source = match it.is_share() {
            true if it.kind.starts_with("nfs") => Source::Nfs(it.device),
            true => Source::OtherShare,
            false => Source::Disk,
        };
        (it.point.display().to_string(), source)
    });
    all.collect()
}

/// The containers of a rootless Docker would stay behind, although the verdict says that all is protected.
fn rootless_socket() -> Option<String> {
    let all =
        fs::read_dir("/run/user").into_iter().flatten().flatten().map(|it| it.path().join("docker.sock"));
    let is_socket = |it: &PathBuf| it.symlink_metadata().is_ok_and(|it| it.file_type().is_socket());
    all.filter(is_socket).min().map(|it| it.display().to_string())
}

fn shares() -> Vec<String> {
    on_host().iter().filter(|it| it.is_share()).map(|it| it.point.display().to_string()).collect()
}

/// This function blocks, but not for a share.
fn facts(containers: &[Uses], taken: Vec<String>) -> Facts {
    let mounts = Vec::from_iter(on_host().into_iter().filter(|it| !it.is_of_volume && !it.is_transient()));
    let mounts = Vec::from_iter(mounts.iter().map(|it| it.point.display().to_string()));
    let data_disks = sources().into_keys().collect();
    let mut facts = Facts { taken, shares: shares(), data_disks, mounts, ..Facts::default() };
    // A socket cannot be replicated, and a path that does not exist is one inside a manager or of a stopped container.
    let real = |path: &str| match is_inside(path, &facts.shares) {
        true => Some(path.to_owned()),
        false => Some(resolved(path)).filter(|it| {
            is_inside(it, &facts.shares) || fs::metadata(it).is_ok_and(|it| it.is_dir() || it.is_file())
        }),
    };
    let binds = || containers.iter().flat_map(|it| &it.binds);
    let projects = containers.iter().map(|it| it.container.folder()).filter(|it| it.starts_with('/'));
    let projects = projects.filter_map(real).collect();
    let written = binds().filter(|it| it.is_written).filter_map(|it| real(&it.path)).collect();
    let read = binds().filter_map(|it| real(&it.path)).collect();
    (facts.projects, facts.written, facts.read) = (projects, written, read);
    facts
}

struct OwnDisks;

impl Disks for OwnDisks {
    fn subfolders(&self, folder: &str) -> Vec<String> {
        let all = fs::read_dir(folder).into_iter().flatten().flatten();
        let folders = all.filter(|it| it.file_type().is_ok_and(|it| it.is_dir()));
        folders.map(|it| it.path().display().to_string()).collect()
    }

    fn has_compose_file(&self, folder: &str) -> bool {
        let names = ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml"];
        names.iter().any(|it| Path::new(folder).join(it).exists())
    }

    fn is_larger(&self, path: &str, bytes: u64) -> bool {
        sfha_drivers::volume::is_larger(path.as_ref(), bytes)
    }
}

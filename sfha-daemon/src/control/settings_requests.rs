//! Requests that read the shared configuration, or change it by a file or by single settings.

use std::time::Duration;

use futures_util::future::join_all;
use sfha_config::shared::Change;
use sfha_config::{Shared, settings};
use sfha_core::config::resources::{Configured, Vip};
use sfha_core::refusal::invalid;
use sfha_core::{ClusterState, Command};
use sfha_proto::carrier::Via;
use sfha_proto::config::{Applied, ApplyParams, Exported, Reloaded};
use sfha_proto::message::NameParams;
use sfha_proto::settings::{CheckSettings, ServiceSettings, SetParams, Settings, VipSettings};
use sfha_proto::status::ResourceProblem;
use sfha_proto::volume::FolderUsers;
use sfha_proto::{ErrorCode, Failure, SCHEMA};
use tokio::time::{Instant, timeout_at};

use super::inspect_requests::{ask, last_holder};
use super::volume_requests;
use crate::actuators::ocf;
use crate::background::members::propose;
use crate::lifecycle::runtime::Runtime;
use crate::peers::inspect::Question;

/// How long a change is tried while other changes come first, or the members synchronise.
const DEADLINE: Duration = Duration::from_secs(15);

pub fn read(runtime: &Runtime) -> Settings {
    settings::read(&runtime.core.state().configured())
}

/// The source of a replicated service is its present primary: a cluster that is built from the file starts with that data.
pub fn export(runtime: &Runtime) -> Exported {
    let state = runtime.core.state();
    let mut configured = state.configured();
    for (name, service) in &mut configured.services {
        let source = service.replicas.as_mut().and_then(|it| it.source.as_mut());
        if let Some((source, record)) = source.zip(state.copies.get(name)) {
            *source = state.node_name(record.primary);
        }
    }
    sfha_config::export(&state.cluster, &Shared::from(&configured))
}

pub async fn apply(runtime: &Runtime, file: ApplyParams) -> Result<Applied, Failure> {
    let folder_users = examine_file(runtime, Some(file.clone())).await?;
    let Applied { changed, done } = runtime.config.apply(file).await?;
    Ok(Applied { changed, done: Reloaded { folder_users, ..done } })
}

pub async fn reload(runtime: &Runtime, dry_run: bool) -> Result<Reloaded, Failure> {
    let folder_users = examine_file(runtime, None).await?;
    Ok(Reloaded { folder_users, ..runtime.config.reload(dry_run).await? })
}

/// Refuses what would harm replicated data: taking it out of the file again would not undo that.
async fn examine_file(runtime: &Runtime, file: Option<ApplyParams>) -> Result<Vec<FolderUsers>, Failure> {
    let Some((state, next)) = runtime.config.outcome(file.clone()).await else { return Ok(Vec::new()) };
    for (name, record) in &next.copies {
        let source = next.node_name(record.primary);
        if !state.services.contains_key(name)
            && let Some(last) = last_holder(runtime, name).filter(|it| *it != source)
        {
            return Err(invalid("source", &source, "source-is-old")
                .with("name", name.as_str())
                .with("node", last));
        }
    }
    match examine_volumes(runtime, &state, &next).await {
        // Another node may have applied the same file, and begun the import.
        Err(_) if runtime.core.state().revision != state.revision => {
            Box::pin(examine_file(runtime, file)).await
        }
        outcome => outcome,
    }
}

async fn examine_volumes(
    runtime: &Runtime,
    now: &ClusterState,
    next: &ClusterState,
) -> Result<Vec<FolderUsers>, Failure> {
    for name in now.services.keys().filter(|name| !next.services.contains_key(*name)) {
        volume_requests::check_removal(runtime, name).await?;
    }
    let mut users = Vec::new();
    for name in next.services.keys() {
        users.extend(volume_requests::check_change(runtime, name, now, next).await?);
    }
    Ok(users)
}

pub async fn set_service(runtime: &Runtime, params: SetParams<ServiceSettings>) -> Result<Applied, Failure> {
    let SetParams { name, settings: mut asked, dry_run } = params;
    if let Some(folders) = &asked.folders {
        asked.folders = Some(volume_requests::new_folders(runtime, &name, folders).await?);
    }
    change(runtime, dry_run, |it| settings::set_service(it, &name, &asked)).await
}

pub async fn set_vip(runtime: &Runtime, params: SetParams<VipSettings>) -> Result<Applied, Failure> {
    change(runtime, params.dry_run, |it| settings::set_vip(it, &params.name, &params.settings)).await
}

pub async fn set_check(runtime: &Runtime, params: SetParams<CheckSettings>) -> Result<Applied, Failure> {
    change(runtime, params.dry_run, |it| settings::set_check(it, &params.name, &params.settings)).await
}

pub async fn remove_check(runtime: &Runtime, params: NameParams) -> Result<(), Failure> {
    change(runtime, false, |it| settings::remove_check(it, &params.name)).await.map(drop)
}

/// If another change comes first, `edit` runs again on its result.
async fn change(
    runtime: &Runtime,
    dry_run: bool,
    edit: impl Fn(&mut Configured) -> Result<(), Failure>,
) -> Result<Applied, Failure> {
    let (mut until, mut states) = (None, runtime.core.watch_state());
    loop {
        let state = runtime.core.state();
        let mut configured = Box::new(state.configured());
        edit(&mut configured)?;
        let command = Command::Configure { revision: state.revision, configured };
        let (changes, folder_users) = examine(runtime, &state, &command).await?;
        // From here: the survey of a large folder takes longer than that.
        let until = *until.get_or_insert_with(|| Instant::now() + DEADLINE);
        let changes = Vec::from_iter(changes.iter().map(Change::report));
        let changed = !changes.is_empty();
        if changed && !dry_run {
            match propose(&runtime.core, command, until).await {
                Err(failure) if failure.code == ErrorCode::ConfigChanged && Instant::now() < until => {
                    drop(timeout_at(until, states.wait_for(|now| now.revision != state.revision)).await);
                    continue;
                }
                outcome => outcome?,
            }
            runtime.config.write_back().await;
        }
        return Ok(Applied {
            changed,
            done: Reloaded { schema: SCHEMA, dry_run, changes, warnings: Vec::new(), folder_users },
        });
    }
}

/// What the command would change, if the core, the OCF agents, the disks and the network permit it.
async fn examine(
    runtime: &Runtime,
    state: &ClusterState,
    command: &Command,
) -> Result<(Vec<Change>, Vec<FolderUsers>), Failure> {
    let mut next = state.clone();
    if let Err(failure) = next.apply(command) {
        return if failure.code == ErrorCode::AlreadySo { Ok(Default::default()) } else { Err(failure) };
    }
    ocf::check_changed(&state.services, next.services.iter()).await?;
    let users = examine_volumes(runtime, state, &next).await?;
    for (name, new) in &next.vips {
        if let Some(old) = state.vips.get(name) {
            check_address(runtime, old, new).await?;
        }
    }
    Ok((Shared::from(&state.configured()).changes_to(&Shared::from(&next.configured())), users))
}

/// Refuses to change a VIP so that no online node could serve it: a typo would take it down.
async fn check_address(runtime: &Runtime, old: &Vip, new: &Vip) -> Result<(), Failure> {
    let (ip, is_new) = (new.address.addr(), new.address.addr() != old.address.addr());
    if new.via != Via::Lan || !is_new && new.interface == old.interface {
        return Ok(());
    }
    let status = runtime.core.watch_status().borrow().clone();
    let nodes =
        status.nodes.iter().filter(|it| it.daemon && (new.only.is_empty() || new.only.contains(&it.name)));
    let question = Question::Address { ip, interface: new.interface.clone(), is_new };
    let answers = join_all(nodes.map(|it| ask(runtime, &it.name, question.clone()))).await;
    let obstacles: Vec<Option<ResourceProblem>> =
        answers.into_iter().map(Result::unwrap_or_default).collect();
    if obstacles.contains(&Some(ResourceProblem::DuplicateAddress)) {
        return Err(invalid("address", &ip.to_string(), "address-answers"));
    }
    match &new.interface {
        _ if obstacles.is_empty() || obstacles.contains(&None) => Ok(()),
        Some(name) => Err(invalid("interface", name, "interface-nowhere")),
        None => Err(invalid("address", &ip.to_string(), "network-nowhere")),
    }
}

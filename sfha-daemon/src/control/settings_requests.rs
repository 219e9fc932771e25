//! Requests that read the shared configuration, or change it by a file or by single settings.

use std::sync::Arc;
use std::time::Duration;

use sfha_config::{Shared, alerts, settings};
use sfha_core::Command;
use sfha_core::config::resources::Configured;
use sfha_proto::alert::AlertAddParams;
use sfha_proto::config::{Applied, ApplyParams, Exported, Reloaded};
use sfha_proto::message::NameParams;
use sfha_proto::settings::{CheckSettings, ServiceSettings, SetParams, Settings, VipSettings};
use sfha_proto::{ErrorCode, Failure, SCHEMA};
use tokio::time::{Instant, timeout_at};

use super::examine::{Examined, examine};
use super::volume_requests;
use crate::background::members::propose;
use crate::lifecycle::runtime::Runtime;

/// How long a change is tried while other changes come first, or the members synchronise.
const DEADLINE: Duration = Duration::from_secs(15);

/// How many attempts are made to apply a file while the state keeps changing.
const MAX_FILE_ATTEMPTS: usize = 5;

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
    let done = send_file(runtime, file.dry_run, Some(Arc::new(file))).await?;
    Ok(Applied { changed: !done.changes.is_empty(), done })
}

pub async fn reload(runtime: &Runtime, dry_run: bool) -> Result<Reloaded, Failure> {
    send_file(runtime, dry_run, None).await
}

/// Applies what `config.yml`, or the `other` file, would change. If another change comes first, the file is read again.
async fn send_file(
    runtime: &Runtime,
    dry_run: bool,
    other: Option<Arc<ApplyParams>>,
) -> Result<Reloaded, Failure> {
    for _ in 0..MAX_FILE_ATTEMPTS {
        let (state, plan) = runtime.config.plan(other.clone()).await?;
        let examined = match plan.command(&state) {
            Some(command) => examine(runtime, &state, &command, None).await,
            None => Ok(Examined::default()),
        };
        if let Some(command) = plan.command(&state).filter(|_| examined.is_ok() && !dry_run) {
            super::precopy::complete(runtime, &state, &command).await?;
        }
        // Another node may have applied the same file, and begun the import.
        if runtime.core.state().revision != state.revision {
            continue;
        }
        let examined = examined?;
        if !dry_run {
            examined.remember_primaries(runtime).await?;
            match runtime.config.carry_out(&plan, &state).await {
                Err(failure) if failure.code == ErrorCode::ConfigChanged => continue,
                outcome => outcome?,
            }
        }
        let folder_users = examined.folder_users();
        return Ok(Reloaded {
            schema: SCHEMA,
            dry_run,
            changes: plan.changes,
            warnings: plan.warnings,
            folder_users,
        });
    }
    Err(Failure::new(ErrorCode::ConfigChanged).with("revision", runtime.core.state().revision))
}

pub async fn set_service(runtime: &Runtime, params: SetParams<ServiceSettings>) -> Result<Applied, Failure> {
    let SetParams { name, settings: mut asked, dry_run } = params;
    if let Some(folders) = &asked.folders {
        asked.folders =
            Some(volume_requests::new_folders(runtime, &name, folders, asked.exclude.as_deref()).await?);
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

pub async fn add_alert(runtime: &Runtime, params: AlertAddParams) -> Result<Applied, Failure> {
    change(runtime, false, |it| alerts::add(&mut it.alerts, &params)).await
}

pub async fn remove_alert(runtime: &Runtime, params: NameParams) -> Result<Applied, Failure> {
    change(runtime, false, |it| alerts::remove(&mut it.alerts, &params.name)).await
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
        let examined = examine(runtime, &state, &command, None).await?;
        // The deadline only begins here, because the survey of a large folder takes longer than `DEADLINE`.
        let until = *until.get_or_insert_with(|| Instant::now() + DEADLINE);
        let changed = !examined.changes.is_empty();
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
        let (folder_users, changes) = (examined.folder_users(), examined.changes);
        return Ok(Applied {
            changed,
            done: Reloaded { schema: SCHEMA, dry_run, changes, warnings: Vec::new(), folder_users },
        });
    }
}

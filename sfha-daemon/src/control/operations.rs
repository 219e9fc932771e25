//! Requests that begin an operation. Every check that can refuse the operation runs here, before anything stops.

mod runner;

use sfha_config::settings::set_vip;
use sfha_core::operation::{self, begin_restore, begin_rolling};
use sfha_core::refusal::invalid;
use sfha_core::state::operation::{Addition, Change, End, Precopy, Task};
use sfha_core::{Command, NodeId};
use sfha_proto::drill::{DRILL, DrillParams, DrillReport};
use sfha_proto::message::{AdditionParams, Begun, NameParams};
use sfha_proto::operation::OperationKind;
use sfha_proto::settings::VipSettings;
use sfha_proto::volume::SnapshotParams;
use sfha_proto::{ErrorCode, Failure};

pub use self::runner::keep;
use super::inspect_requests::ask;
use super::{cluster_requests, examine, new_service, precopy, volume_requests};
use crate::actuators::volume;
use crate::io::docker::images::Image;
use crate::lifecycle::runtime::Runtime;
use crate::peers::inspect::Question;

pub(super) async fn restore(runtime: &Runtime, params: SnapshotParams) -> Result<Begun, Failure> {
    let node = volume_requests::pin(runtime, &params).await?;
    check_images(runtime, node, &params).await?;
    let task = begin_restore(&runtime.core.state(), &params.name, node, params.snapshot)?;
    if params.dry_run { Ok(Begun::default()) } else { begin(runtime, &params.name, task).await }
}

/// Refuses to stop a project for a snapshot whose image is gone. A node that is older or cannot tell refuses nothing.
async fn check_images(runtime: &Runtime, primary: NodeId, params: &SnapshotParams) -> Result<(), Failure> {
    let (state, status) = (runtime.core.state(), runtime.status());
    if state.stopped.contains(&params.name) {
        return Ok(());
    }
    let question = Question::BuiltImages { volume: params.name.clone(), snapshot: params.snapshot.clone() };
    let built: Vec<(String, Box<Image>)> =
        ask(runtime, &state.node_name(primary), question).await.unwrap_or_default();
    'images: for (name, image) in built {
        for node in status.nodes.iter().filter(|it| it.daemon && state.allows(&params.name, it.id)) {
            if !ask(runtime, &node.name, Question::LacksImage(image.clone())).await.unwrap_or(false) {
                continue 'images;
            }
        }
        return Err(invalid("image", &name, "snapshot-image"));
    }
    Ok(())
}

pub(super) async fn restart_copies(runtime: &Runtime, params: NameParams) -> Result<Begun, Failure> {
    let name = params.name.clone();
    begin(runtime, &params.name, runtime.core.inspect(move |core, _| begin_rolling(core, &name)).await??)
        .await
}

pub(super) async fn drill(runtime: &Runtime, params: DrillParams) -> Result<DrillReport, Failure> {
    let (state, status) = (runtime.core.state(), runtime.status());
    if !status.quorum.quorate {
        return Err(ErrorCode::NoQuorum.into());
    }
    let task = operation::plan_drill(&state, &status, &params.names)?;
    let mut report = DrillReport { trials: task.trials.clone(), ..DrillReport::default() };
    if !params.dry_run {
        report.operation = begin(runtime, DRILL, (Task::Drill(task), None)).await?.id;
    }
    Ok(report)
}

pub(super) async fn add(
    runtime: &Runtime,
    AdditionParams { mut service, vip }: AdditionParams,
) -> Result<Begun, Failure> {
    let Some(vip) = vip else {
        let (name, (command, _)) =
            (service.name.clone(), new_service::plan(runtime, &runtime.core.state(), service).await?);
        return begin(runtime, &name, (Task::Add(addition(None, command).await), None)).await;
    };
    // In maintenance, the new VIP would not start.
    if runtime.core.state().maintenance {
        return Err(ErrorCode::Maintenance.into());
    }
    let (name, settings) = (
        service.name.clone(),
        VipSettings { prefer: service.settings.prefer.clone(), ..VipSettings::default() },
    );
    let with_vip = || runtime.core.state().after(&cluster_requests::add_vip(runtime, vip.clone())?);
    service.settings.with.get_or_insert_default().push(vip.name.clone());
    let (command, _) = new_service::plan(runtime, &with_vip()?, service).await?;
    let task = Task::Add(addition(Some(vip.name.clone()), command).await);
    // Read the settings again: they may have changed during a long survey.
    let (revision, mut configured) = (runtime.core.state().revision, Box::new(with_vip()?.configured()));
    set_vip(&mut configured, &vip.name, &settings)?;
    begin(runtime, &name, (task, Some(Command::Configure { revision, configured }))).await
}

pub(super) async fn addition(vip: Option<String>, command: Command) -> Addition {
    let origins = match &command {
        Command::AddService { service, .. } if service.volume().is_some() => volume::origins(service).await,
        _ => None,
    };
    Addition {
        vip,
        command: Box::new(command),
        origins: origins.unwrap_or_default(),
        precopy: None,
        follows: None,
    }
}

pub(super) async fn remove(runtime: &Runtime, params: NameParams) -> Result<Begun, Failure> {
    let (state, status, name) = (runtime.core.state(), runtime.status(), &params.name);
    let runs = status.services.iter().any(|it| it.name == *name && it.holder.is_some());
    // A removal ends any other operation on the service.
    match status.operations.iter().find(|it| it.name == *name && it.id.is_some() && !it.has_ended()) {
        Some(running) if running.kind == OperationKind::Remove => return Ok(Begun { id: running.id }),
        None if runs && state.files_of(name).volume.is_some() => {}
        _ => return remove_at_once(runtime, params).await.map(|()| Begun::default()),
    }
    let command = Command::RemoveService { name: name.clone() };
    examine::examine(runtime, &state, &command, None).await?.remember_primaries(runtime).await?;
    let precopy = Precopy { nodes: state.data_nodes(name).collect(), ..Precopy::default() };
    begin(runtime, name, (Task::Remove(precopy), None)).await
}

pub(super) async fn remove_at_once(runtime: &Runtime, params: NameParams) -> Result<(), Failure> {
    if cancel(runtime, &params.name, Task::is_addition).await? {
        return Ok(());
    }
    examine::submit(runtime, Command::RemoveService { name: params.name }).await
}

/// Starts a service, or cancels its removal if one is under way.
pub(super) async fn start_service(runtime: &Runtime, params: NameParams) -> Result<(), Failure> {
    if cancel(runtime, &params.name, |task| matches!(task, Task::Remove(_))).await? {
        return Ok(());
    }
    cluster_requests::start_service(runtime, params).await
}

/// Cancels the running operation on a service if `is_meant` accepts its task. Returns whether there was one.
async fn cancel(runtime: &Runtime, name: &str, is_meant: fn(&Task) -> bool) -> Result<bool, Failure> {
    loop {
        let state = runtime.core.state();
        let Some(running) = state.operations.get(name).filter(|it| it.end.is_none() && is_meant(&it.task))
        else {
            return Ok(false);
        };
        match record(runtime, Box::new(operation::cancel(&state, name, running))).await {
            // The operation has recorded progress meanwhile, so read it again and retry.
            Err(failure) if failure.code == ErrorCode::ConfigChanged => {}
            outcome => return outcome.map(|()| true),
        }
    }
}

pub(super) async fn begin(
    runtime: &Runtime,
    name: &str,
    task: (Task, Option<Command>),
) -> Result<Begun, Failure> {
    let state = runtime.core.state();
    let change = operation::begin(&state, name, state.operations.get(name), runtime.core.author(), task)?;
    let id = change.operation.as_ref().map(|it| it.id);
    record(runtime, Box::new(change)).await.map(|()| Begun { id })
}

/// Stores a step of an operation. The precopy of one that has failed is given up.
async fn record(runtime: &Runtime, change: Box<Change>) -> Result<(), Failure> {
    let failed = change.operation.as_ref().filter(|it| matches!(it.end, Some(End::Failed { .. })));
    let (unwanted, name) = (failed.and_then(|it| it.task.precopy().cloned()), change.service.clone());
    runtime.core.propose(Command::Operation { change }).await?;
    if let Some(unwanted) = unwanted {
        precopy::give_up(runtime, &name, &unwanted).await;
    }
    Ok(())
}

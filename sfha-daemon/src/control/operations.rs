//! Requests that begin an operation. Whatever can refuse it does so here, before anything stops.

mod book;
mod runner;

use sfha_config::settings::set_vip;
use sfha_core::Command;
use sfha_core::operation::{self, begin_restore, begin_rolling};
use sfha_core::state::operation::{Addition, Task};
use sfha_proto::compat::Feature;
use sfha_proto::message::{AddWithVipParams, Begun, NameParams};
use sfha_proto::settings::VipSettings;
use sfha_proto::volume::SnapshotParams;
use sfha_proto::{ErrorCode, Failure};

use self::book::Book;
pub use self::runner::keep;
use super::{cluster_requests, new_service, volume_requests};
use crate::lifecycle::runtime::Runtime;

pub(super) async fn restore(runtime: &Runtime, params: SnapshotParams) -> Result<Begun, Failure> {
    let node = volume_requests::pin(runtime, &params).await?;
    let task = begin_restore(&runtime.core.state(), &params.name, node, params.snapshot)?;
    if params.dry_run { Ok(Begun::default()) } else { begin(runtime, &params.name, task).await }
}

pub(super) async fn restart_copies(runtime: &Runtime, params: NameParams) -> Result<Begun, Failure> {
    let name = params.name.clone();
    begin(runtime, &params.name, runtime.core.inspect(move |core, _| begin_rolling(core, &name)).await??)
        .await
}

pub(super) async fn add(
    runtime: &Runtime,
    AddWithVipParams { mut service, vip }: AddWithVipParams,
) -> Result<Begun, Failure> {
    // The VIP would not start.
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
    // The settings may have changed during a long survey.
    let (revision, mut configured) = (runtime.core.state().revision, Box::new(with_vip()?.configured()));
    set_vip(&mut configured, &vip.name, &settings)?;
    let task = Task::Add(Addition { vip: vip.name, command: Box::new(command) });
    begin(runtime, &name, (task, Some(Command::Configure { revision, configured }))).await
}

async fn begin(runtime: &Runtime, name: &str, task: (Task, Option<Command>)) -> Result<Begun, Failure> {
    let (book, other) = match runtime.core.inspect(|core, _| core.all_nodes_have(Feature::Operations)).await?
    {
        true => (Book::State, Book::Memory),
        false => (Book::Memory, Book::State),
    };
    if other.read(runtime).get(name).is_some_and(|it| it.end.is_none()) {
        return Err(Failure::new(ErrorCode::OperationRunning).with("name", name));
    }
    let change = operation::begin(
        &runtime.core.state(),
        name,
        book.read(runtime).get(name),
        runtime.core.author(),
        task,
    )?;
    let id = change.operation.as_ref().map(|it| it.id);
    book.write(runtime, Box::new(change)).await.map(|()| Begun { id })
}

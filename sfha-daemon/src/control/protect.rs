//! `operation.protect`: gathers facts, has them turned into a plan, examines its services as `service.add` would, and
//! queues their additions. Only this file, `facts` and `whole` do IO.

mod address;
mod facts;
mod findings;
mod plan;
mod projects;
mod refusal;
#[cfg(test)]
mod tests;
mod whole;

use sfha_core::state::operation::{Addition, Task};
use sfha_core::{Command, operation};
use sfha_proto::Failure;
use sfha_proto::protect::{ProtectParams, ProtectPlan};

use self::plan::{Plan, check_node, plan};
use self::refusal::Refusal;
use super::{new_service, operations, shared_networks, volume_requests};
use crate::lifecycle::runtime::Runtime;

pub async fn run(runtime: &Runtime, wishes: ProtectParams) -> Result<ProtectPlan, Failure> {
    let state = runtime.core.state();
    let is_each = wishes.each || !wishes.folders.is_empty() || !state.project_services().is_empty();
    if wishes.whole || state.docker().is_some() || !is_each {
        return whole::run(runtime, &state, &wishes).await;
    }
    if let Some(folder) = wishes.include.first() {
        return Err(sfha_core::refusal::invalid("include", folder, "include"));
    }
    check_node(&state, runtime.node.me)?;
    let mut facts = facts::gather(runtime, &state, &wishes).await?;
    loop {
        let mut plan = plan(&state, &facts, &wishes)?;
        if plan.services.is_empty() {
            return Ok(plan.shown);
        }
        match examine(runtime, &mut plan, &wishes).await {
            Err(refusal) => facts.refusals.push(refusal),
            Ok(commands) => {
                plan.shown.shared_networks = shared_networks::find(&state, &plan.next).await;
                if !wishes.dry_run {
                    plan.shown.operation = begin(runtime, &plan, commands).await?;
                }
                return Ok(plan.shown);
            }
        }
    }
}

/// Asks Docker and the nodes about each service, then about room for all of them. Returns the commands that add them.
async fn examine(
    runtime: &Runtime,
    plan: &mut Plan<'_>,
    wishes: &ProtectParams,
) -> Result<Vec<Command>, Refusal> {
    let (mut commands, mut found) = (Vec::new(), Vec::new());
    for service in &plan.services {
        let examined = Box::pin(new_service::plan(runtime, &plan.next, service.params.clone())).await;
        let (command, checked) = examined.map_err(|failure| Refusal::about(&service.folder, failure))?;
        plan.next.apply(&command)?;
        commands.push(command);
        found.push(checked);
    }
    findings::complete(plan, &found, &runtime.status(), wishes)?;
    let name = &plan.services[0].params.name;
    let nodes = Vec::from_iter(plan.next.data_nodes(name));
    let room = volume_requests::check_room(runtime, name, &nodes, refusal::needed_bytes(&found)).await;
    room.map(|()| commands).map_err(|failure| Refusal::of_room(failure, &found, wishes))
}

/// Queues the additions, one after the other, and returns their common id.
async fn begin(runtime: &Runtime, plan: &Plan<'_>, commands: Vec<Command>) -> Result<Option<u64>, Failure> {
    let vip = plan.shown.vip.as_ref().filter(|it| it.new).map(|it| it.name.clone());
    let (mut tasks, mut before) = (Vec::new(), None);
    for (service, command) in plan.shown.services.iter().zip(commands) {
        let follows = before.replace(service.name.clone());
        let addition = Addition { follows, ..operations::addition(vip.clone(), command).await };
        tasks.push((&service.name, Task::Add(addition)));
    }
    let (state, by) = (runtime.core.state(), runtime.core.author());
    // Check again, because the survey may have taken minutes.
    check_node(&state, runtime.node.me)?;
    let mut add_vip = plan.add_vip.clone();
    let begin = |(name, task): (&String, _)| {
        operation::begin(&state, name, state.operations.get(name), by.clone(), (task, add_vip.take()))
    };
    let changes: Vec<_> = tasks.into_iter().map(begin).collect::<Result<_, _>>()?;
    let id = changes.iter().filter_map(|it| Some(it.operation.as_ref()?.id)).min();
    runtime.core.propose(Command::Operations { changes }).await.map(|()| id)
}

//! Carries out the orders of the operations that this daemon runs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use sfha_core::NodeId;
use sfha_core::operation::{Order, Runner, is_run_by};
use sfha_proto::message::{FailoverParams, NameParams};
use sfha_proto::{ErrorCode, Failure};
use tokio::time::sleep;
use tracing::{info, warn};

use crate::actuators::compose::Project;
use crate::actuators::dockerd;
use crate::control::daemon::{Daemon, Mode};
use crate::control::{cluster_requests, precopy, volume_requests};
use crate::engine::author;
use crate::lifecycle::runtime::Runtime;

/// Time between two checks of an operation that is waiting.
const INTERVAL: Duration = Duration::from_millis(100);

/// Time between two checks of an operation that has ended, and the pause after an order has failed.
const SLOW_INTERVAL: Duration = Duration::from_secs(1);

/// Runs the operations whenever the daemon is in the mode `Running`, and starts over when the mode changes.
pub async fn keep(daemon: Arc<Daemon>) {
    let mut modes = daemon.watch_mode();
    loop {
        modes.mark_unchanged();
        let work = async {
            if let Mode::Running(runtime) = daemon.mode() {
                run_all(&runtime).await;
            }
            std::future::pending().await
        };
        tokio::select! {
            () = work => {}
            _ = modes.changed() => {}
        }
    }
}

/// Runs each operation, until the event loop has ended.
async fn run_all(runtime: &Runtime) {
    let mut states = runtime.core.watch_state();
    let (mut known, mut running) = (BTreeSet::new(), FuturesUnordered::new());
    loop {
        let state = runtime.core.state();
        for name in state.operations.keys().filter(|name| known.insert((*name).clone())).cloned() {
            running.push(async move { run(runtime, &name).await.map(|()| name) });
        }
        tokio::select! {
            changed = states.changed() => if changed.is_err() { return },
            Some(ended) = running.next() => match ended {
                Ok(name) => drop(known.remove(&name)),
                Err(_) => return,
            },
        }
    }
}

/// Carries out the orders of one operation until its record is gone. Fails when the event loop has ended.
async fn run(runtime: &Runtime, name: &str) -> Result<(), Failure> {
    let mut runner = Runner::default();
    while let Some(operation) = runtime.core.state().operations.get(name).cloned() {
        let pause = if operation.end.is_none() { INTERVAL } else { SLOW_INTERVAL };
        let (operator, service) = (operation.by.clone().map(Into::into), name.to_owned());
        let decide = move |core: &sfha_core::Cluster, now| {
            // Compare with the core's own record: the published state may be a turn behind.
            if is_run_by(core, &operation) && core.state().operations.get(&service) == Some(&operation) {
                (runner.next(core, &service, &operation, now), runner)
            } else {
                (None, Runner::default())
            }
        };
        let order;
        (order, runner) = runtime.core.inspect(decide).await?;
        let Some(order) = order else {
            sleep(pause).await;
            continue;
        };
        let result = author::on_behalf_of(operator, carry_out(runtime, name, order, &mut runner)).await;
        if let Err(failure) = &result {
            warn!(service = name, %failure, "a step of an operation has failed");
            sleep(SLOW_INTERVAL).await;
        }
        runner.answered(result);
    }
    Ok(())
}

async fn carry_out(runtime: &Runtime, name: &str, order: Order, runner: &mut Runner) -> Result<(), Failure> {
    match order {
        Order::Record(change) => {
            if let Some(next) = change.operation.as_ref().map(|it| it.status(name, &runtime.core.state())) {
                info!(service = name, kind = %next.kind, step = %next.step, problem = ?next.problem, "next step of an operation");
            }
            super::record(runtime, change).await
        }
        Order::Restore { node, snapshot } => {
            let mut statuses = runtime.core.watch_status();
            let is_gone =
                statuses.wait_for(|status| !status.nodes.iter().any(|it| it.id == node && it.daemon));
            tokio::select! {
                result = restore(runtime, node, name, snapshot) => result,
                _ = is_gone => Err(ErrorCode::Unreachable.into()),
            }
        }
        Order::Precopy { command, origins } => {
            precopy::poll(runtime, &runtime.core.state().after(&command)?, &origins)
                .await
                .map(|it| runner.precopied(it))
        }
        Order::PrecopyBoth(task) => {
            let next = runtime.core.state().without(&task.replaced)?.1.after(&task.command)?;
            precopy::poll(runtime, &next, &BTreeMap::new()).await.map(|it| runner.precopied(it))
        }
        Order::CreateContainers { units, starts } => dockerd::take_projects(&units, starts).await,
        Order::Resume { unit } => Project::of(&unit).ok_or(ErrorCode::NotFound)?.resume().await,
        Order::Move { names, to } => {
            let (names, to) = (BTreeSet::from_iter(names), Some(cluster_requests::find_node(runtime, &to)?));
            volume_requests::flush(runtime, None, to, &names).await;
            // Wait only for a refusal, which comes at once, and not for the end of the move.
            tokio::time::timeout(INTERVAL, runtime.core.move_resources(None, to, names))
                .await
                .map_or(Ok(()), |it| it.map(drop))
        }
        Order::MovePrimary => {
            let params = FailoverParams { names: [name.to_owned()].into(), ..FailoverParams::default() };
            cluster_requests::fail_over(runtime, params).await.map(drop)
        }
        Order::RestartPrimary => {
            cluster_requests::restart_service(runtime, NameParams { name: name.to_owned() }).await
        }
    }
}

async fn restore(runtime: &Runtime, node: NodeId, name: &str, snapshot: String) -> Result<(), Failure> {
    // Clear the service's failures: only `node` will have the restored files, so it must not be ruled out.
    runtime.core.clean_up(name.to_owned()).await?;
    volume_requests::restore_on(runtime, node, name, snapshot).await?;
    // The files are already replaced, so the restore goes on even if this check fails.
    if let Err(failure) = cluster_requests::approve_start(runtime, name).await {
        warn!(service = name, %failure, "the restored project would be refused at an operator's start");
    }
    Ok(())
}

//! A running node gives its services to the others before it is removed. [`removal`] decides when it has.

use std::time::Duration;

use sfha_core::{Command, NodeId, removal};
use sfha_proto::status::Phase;
use sfha_proto::{ErrorCode, Failure};
use tokio::time::Instant;
use tracing::warn;

use crate::background::members;
use crate::lifecycle::runtime::Runtime;

/// How long the standby is retried while the members are busy.
const STANDBY_TIMEOUT: Duration = Duration::from_secs(10);

/// How long the other nodes may take to acquire the VIPs, once the services are handed over.
const VIPS_TIMEOUT: Duration = Duration::from_secs(10);

const STATUS_INTERVAL: Duration = Duration::from_millis(100);

/// Removes another node. If the removal fails, the node keeps the mode that it had.
pub(super) async fn remove(runtime: &Runtime, node: NodeId) -> Result<(), Failure> {
    let was_standby = runtime.core.state().is_standby(node);
    let attempt = async {
        if needs_hand_over(runtime, node).await? {
            hand_over(runtime, node).await?;
        }
        members::remove(&runtime.core, node).await
    };
    let outcome = attempt.await;
    if outcome.is_err() && !was_standby {
        end_standby(runtime, node).await;
    }
    outcome
}

/// Waits until the members agree, and returns whether the node has something to hand over.
pub(super) async fn needs_hand_over(runtime: &Runtime, node: NodeId) -> Result<bool, Failure> {
    let mut status = runtime.core.watch_status();
    let agreed = status.wait_for(|it| it.phase != Phase::Synchronising);
    let Ok(Ok(status)) = tokio::time::timeout(STANDBY_TIMEOUT, agreed).await else {
        return Err(ErrorCode::Synchronising.into());
    };
    Ok(removal::needs_hand_over(&runtime.core.state(), &status, node))
}

/// Puts the node in standby, and waits until no resource depends on it.
pub(super) async fn hand_over(runtime: &Runtime, node: NodeId) -> Result<(), Failure> {
    let look = || (runtime.core.state(), runtime.core.watch_status().borrow().clone());
    let (state, status) = look();
    removal::check(&state, &status, node)?;
    let begun = Instant::now();
    members::propose(&runtime.core, Command::SetStandby { node, standby: true }, begun + STANDBY_TIMEOUT)
        .await
        .or_else(|failure| if failure.code == ErrorCode::AlreadySo { Ok(()) } else { Err(failure) })?;
    let mut services_moved = None;
    loop {
        let (state, status) = look();
        if runtime.has_ended() {
            return Err(ErrorCode::NoDaemon.into());
        }
        if removal::is_handed_over(&state, &status, node, begun.elapsed())? {
            if removal::have_vips_moved(&status, &state.node_name(node)) {
                return Ok(());
            }
            if services_moved.get_or_insert_with(Instant::now).elapsed() > VIPS_TIMEOUT {
                warn!(node, "not all VIPs were taken over by other nodes; the removal goes on");
                return Ok(());
            }
        }
        tokio::time::sleep(STATUS_INTERVAL).await;
    }
}

/// Returns the node to service after a removal has failed.
pub(super) async fn end_standby(runtime: &Runtime, node: NodeId) {
    if runtime.core.state().is_standby(node)
        && let Err(failure) = runtime.core.propose(Command::SetStandby { node, standby: false }).await
        && failure.code != ErrorCode::AlreadySo
    {
        warn!(%failure, node, "the node stays in standby");
    }
}

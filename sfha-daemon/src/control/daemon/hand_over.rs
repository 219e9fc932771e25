//! A running node gives its services to the others before it is removed. A removed node kills what still runs after a
//! few seconds, and sends no more writes to the other copies.

use std::time::Duration;

use sfha_core::{ClusterState, Command, NodeId};
use sfha_proto::replication::{CopyState, CopyStatus};
use sfha_proto::status::{ClusterStatus, Phase, ResourceProblem, ServiceStatus};
use sfha_proto::{ErrorCode, Failure};
use tokio::time::Instant;
use tracing::warn;

use crate::background::members;
use crate::lifecycle::runtime::Runtime;

/// How long the standby is retried while the members are busy.
const STANDBY_TIMEOUT: Duration = Duration::from_secs(10);

/// How long the services may take to stop and to send their last writes.
const SERVICES_TIMEOUT: Duration = Duration::from_secs(540);

const STATUS_INTERVAL: Duration = Duration::from_millis(100);

/// Removes another node. If the removal fails, the node keeps the mode that it had.
pub(super) async fn remove(runtime: &Runtime, node: NodeId) -> Result<(), Failure> {
    let state = runtime.core.state();
    let was_standby = is_standby(&state, node);
    let removal = async {
        if has_services(runtime, node).await? {
            hand_over(runtime, node).await?;
        }
        members::remove(&runtime.core, node).await
    };
    let outcome = removal.await;
    if outcome.is_err() && !was_standby {
        end_standby(runtime, node).await;
    }
    outcome
}

/// Whether the node runs, and has something to hand over. The status only tells that once the members agree.
async fn has_services(runtime: &Runtime, node: NodeId) -> Result<bool, Failure> {
    let mut status = runtime.core.watch_status();
    let agreed = status.wait_for(|it| it.phase != Phase::Synchronising);
    let Ok(Ok(status)) = tokio::time::timeout(STANDBY_TIMEOUT, agreed).await else {
        return Err(ErrorCode::Synchronising.into());
    };
    Ok(has_daemon(&status, node) && !waited_for(&runtime.core.state(), &status, node).is_empty())
}

/// Puts the node in standby, and waits until no service depends on it.
pub(super) async fn hand_over(runtime: &Runtime, node: NodeId) -> Result<(), Failure> {
    let look = || (runtime.core.state(), runtime.core.watch_status().borrow().clone());
    let (state, status) = look();
    // Nothing is stopped for a removal that is known to fail.
    match ClusterState::clone(&state).apply(&Command::RemoveNode { node }) {
        Err(failure) if failure.code != ErrorCode::Synchronising => return Err(failure),
        _ if status.phase == Phase::Operational && is_stuck(&state, &status, node) => {
            return Err(not_handed_over(&state, node));
        }
        _ => {}
    }
    let begun = Instant::now();
    members::propose(&runtime.core, Command::SetStandby { node, standby: true }, begun + STANDBY_TIMEOUT)
        .await
        .or_else(|failure| if failure.code == ErrorCode::AlreadySo { Ok(()) } else { Err(failure) })?;
    loop {
        let (state, status) = look();
        if runtime.has_ended() {
            return Err(ErrorCode::NoDaemon.into());
        }
        if is_handed_over(&state, &status, node, begun.elapsed())? {
            return Ok(());
        }
        tokio::time::sleep(STATUS_INTERVAL).await;
    }
}

/// Returns the node to service after a removal has failed.
pub(super) async fn end_standby(runtime: &Runtime, node: NodeId) {
    if is_standby(&runtime.core.state(), node)
        && let Err(failure) = runtime.core.propose(Command::SetStandby { node, standby: false }).await
        && failure.code != ErrorCode::AlreadySo
    {
        warn!(%failure, node, "the node stays in standby");
    }
}

/// Whether the node may be removed now. Fails if waiting longer is of no use, or if an operator has ended the standby.
fn is_handed_over(
    state: &ClusterState,
    status: &ClusterStatus,
    node: NodeId,
    waited: Duration,
) -> Result<bool, Failure> {
    let is_late = waited > SERVICES_TIMEOUT;
    match status.phase {
        Phase::Operational => {}
        Phase::Synchronising if is_late => return Err(ErrorCode::Synchronising.into()),
        Phase::Synchronising => return Ok(false),
        Phase::Leaving | Phase::Unconfigured => return Err(ErrorCode::NoDaemon.into()),
        Phase::Inquorate | Phase::Disconnected => return Err(ErrorCode::NoQuorum.into()),
    }
    let is_done = waited_for(state, status, node).is_empty();
    // The status does not show how far the copy of an absent node is.
    let is_interrupted = !is_standby(state, node) || !has_daemon(status, node);
    if is_interrupted || is_stuck(state, status, node) || (is_late && !is_done) {
        return Err(not_handed_over(state, node));
    }
    Ok(is_done)
}

/// Whether a service cannot leave the node, with all its writes, until an operator acts.
fn is_stuck(state: &ClusterState, status: &ClusterStatus, node: NodeId) -> bool {
    waited_for(state, status, node).iter().any(|it| {
        status.is_maintained(&it.name)
            || it.problem == Some(ResourceProblem::StopFailed)
            || (it.in_sync.is_some() && !it.can_pass_on_writes_of(&state.node_name(node)))
    })
}

fn not_handed_over(state: &ClusterState, node: NodeId) -> Failure {
    Failure::new(ErrorCode::NotHandedOver).with("name", state.node_name(node))
}

/// The services that run on the node, or whose last writes may be there alone. A service in maintenance does not move,
/// so it only counts if it is replicated.
fn waited_for<'a>(state: &ClusterState, status: &'a ClusterStatus, node: NodeId) -> Vec<&'a ServiceStatus> {
    let name = state.node_name(node);
    let depends = |it: &&ServiceStatus| {
        // The files of a stopped service can be edited, and only the next snapshot shows that.
        let may_have_more = |copy: &CopyStatus| {
            copy.node == name
                && (copy.position.is_none() || (copy.volume.is_some() && copy.state == CopyState::Stopped))
        };
        // Only the promotion of its successor shows that the copies have been compared.
        let awaits_promotion =
            (it.holder.is_some() || it.target.is_some() || it.copies.iter().any(may_have_more))
                && state.copies.get(&it.name).is_some_and(|record| record.primary == node);
        it.holder.as_ref() == Some(&name) || awaits_promotion || it.waits_for_writes_of(&name)
    };
    let counts = |it: &&ServiceStatus| it.in_sync.is_some() || !status.is_maintained(&it.name);
    status.services.iter().filter(depends).filter(counts).collect()
}

fn is_standby(state: &ClusterState, node: NodeId) -> bool {
    state.nodes.get(&node).is_some_and(|it| it.standby)
}

fn has_daemon(status: &ClusterStatus, node: NodeId) -> bool {
    status.nodes.iter().any(|it| it.id == node && it.daemon)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_status_shows_who_alone_has_the_last_writes_and_whether_they_can_still_arrive() {
        let (volume, database): (&[&str], &[&str]) = (&["/srv/app"], &[]);
        // n1 is at position 5. Then: the copy on n2, whether n1 alone has writes, and whether they can arrive.
        for (case, state, folders, other, position, expected) in [
            ("a replica of an active service", "active", volume, "primary", Some(4), (false, true)),
            ("a transfer", "stopped", volume, "waiting", Some(4), (true, true)),
            ("a finished transfer", "stopped", volume, "waiting", Some(5), (false, true)),
            ("edits of a stopped service", "stopped", volume, "stopped", Some(4), (true, false)),
            ("a stopped service", "stopped", volume, "stopped", Some(5), (false, false)),
            ("a dead second server", "stopped", volume, "unknown", None, (true, false)),
            ("a database that is ahead", "stopped", database, "waiting", Some(4), (true, false)),
        ] {
            let service: ServiceStatus = serde_json::from_value(json!({
                "name": "app", "unit": "app.service", "state": state, "failures": 0, "folders": folders,
                "in_sync": ["n1", "n2"],
                "waits_for": {"code": "copy-ahead", "name": "n1"},
                "copies": [
                    {"node": "n1", "state": "waiting", "position": 5},
                    {"node": "n2", "state": other, "position": position},
                ],
            }))
            .unwrap();
            assert_eq!(
                (service.waits_for_writes_of("n1"), service.can_pass_on_writes_of("n1")),
                expected,
                "{case}"
            );
        }
    }
}

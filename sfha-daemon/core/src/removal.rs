//! Decides when a running node may be removed.
//!
//! A removed node kills what still runs after a few seconds, and sends no more writes to the other copies. So the daemon
//! that was asked puts it in standby first, and waits until [`is_handed_over`].

use std::time::Duration;

use sfha_proto::replication::{CopyState, CopyStatus};
use sfha_proto::status::{ClusterStatus, Phase, ResourceProblem, ServiceState, ServiceStatus, VipState};
use sfha_proto::{ErrorCode, Failure};

use crate::ids::NodeId;
use crate::state::ClusterState;
use crate::state::command::Command;

/// How long the services may take to stop and to send their last writes.
pub(crate) const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(540);

/// Whether the node runs, and has something to hand over. The status only tells that once the members agree.
#[must_use]
pub fn needs_hand_over(state: &ClusterState, status: &ClusterStatus, node: NodeId) -> bool {
    has_daemon(status, node) && !waited_for(state, status, node).is_empty()
}

/// Refuses a removal that is known to fail, so that nothing is stopped for it.
pub fn check(state: &ClusterState, status: &ClusterStatus, node: NodeId) -> Result<(), Failure> {
    match state.clone().apply(&Command::RemoveNode { node }) {
        Err(failure) if failure.code != ErrorCode::Synchronising => Err(failure),
        _ if status.phase == Phase::Operational && is_stuck(state, status, node) => {
            Err(not_handed_over(state, node))
        }
        _ => Ok(()),
    }
}

/// Whether the node may be removed now. Fails if waiting longer is of no use, or if an operator has ended the standby.
pub fn is_handed_over(
    state: &ClusterState,
    status: &ClusterStatus,
    node: NodeId,
    waited: Duration,
) -> Result<bool, Failure> {
    let is_late = waited > HAND_OVER_TIMEOUT;
    match status.phase {
        Phase::Operational => {}
        Phase::Synchronising if is_late => return Err(ErrorCode::Synchronising.into()),
        Phase::Synchronising => return Ok(false),
        Phase::Leaving | Phase::Unconfigured => return Err(ErrorCode::NoDaemon.into()),
        Phase::Inquorate | Phase::Disconnected => return Err(ErrorCode::NoQuorum.into()),
    }
    let is_done = waited_for(state, status, node).is_empty();
    // The status does not show how far the copy of an absent node is.
    let is_interrupted = !state.is_standby(node) || !has_daemon(status, node);
    if is_interrupted || is_stuck(state, status, node) || (is_late && !is_done) {
        return Err(not_handed_over(state, node));
    }
    Ok(is_done)
}

/// Whether the node has no VIP left, and no other node is about to acquire one. After a removal, as after any loss of a
/// node, such a VIP would wait for the takeover delay.
#[must_use]
pub fn have_vips_moved(status: &ClusterStatus, node: &str) -> bool {
    let is_starting = status.services.iter().any(|it| it.state == ServiceState::Starting);
    !status.vips.iter().any(|vip| {
        [&vip.holder, &vip.target].iter().any(|it| it.as_deref() == Some(node))
            || (vip.state == VipState::Acquiring && (is_starting || vip.waits_for.is_none()))
    })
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
        // A stopped database may have no position, and only the next snapshot shows the edits of a stopped volume.
        let may_have_more = |copy: &CopyStatus| {
            copy.node == name && (copy.position.is_none() || copy.state == CopyState::Stopped)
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

fn has_daemon(status: &ClusterStatus, node: NodeId) -> bool {
    status.nodes.iter().any(|it| it.id == node && it.daemon)
}

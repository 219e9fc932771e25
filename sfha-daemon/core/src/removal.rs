//! Decides when a running node may be removed.
//!
//! A removed node kills what still runs after a few seconds, and sends no more writes to the other copies. So the daemon
//! that was asked puts it in standby first, and waits until [`is_handed_over`].

use std::time::Duration;

use sfha_proto::replication::{CopyState, CopyStatus};
use sfha_proto::status::{ClusterStatus, Phase, ResourceProblem, ServiceState, ServiceStatus, VipState};
use sfha_proto::{ErrorCode, Failure};

use crate::agreement::replication::LATE_MS;
use crate::ids::NodeId;
use crate::state::ClusterState;
use crate::state::command::Command;

/// How long the services may take to stop and to send their last writes.
pub(crate) const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(540);

/// Why a node was not handed over.
#[derive(Debug, Clone, Copy)]
enum Reason {
    Cancelled,
    Offline,
    Maintenance,
    StopFailed,
    Stopped,
    CopiesBehind,
    TimedOut,
}

impl Reason {
    fn failure(self, node: &str) -> Failure {
        let reason = match self {
            Self::Cancelled => "cancelled",
            Self::Offline => "offline",
            Self::Maintenance => "maintenance",
            Self::StopFailed => "stop-failed",
            Self::Stopped => "stopped",
            Self::CopiesBehind => "copies-behind",
            Self::TimedOut => "timed-out",
        };
        Failure::new(ErrorCode::NotHandedOver).with("name", node).with("reason", reason)
    }

    fn of(self, service: &ServiceStatus, node: &str) -> Failure {
        self.failure(node).with("resource", service.name.as_str())
    }
}

/// Whether the node runs, and has something to hand over. The status only tells that once the members agree.
#[must_use]
pub fn needs_hand_over(state: &ClusterState, status: &ClusterStatus, node: NodeId) -> bool {
    has_daemon(status, node) && !waited_for(state, status, node).is_empty()
}

/// Refuses a removal that is known to fail, so that nothing is stopped for it.
pub fn check(state: &ClusterState, status: &ClusterStatus, node: NodeId) -> Result<(), Failure> {
    match state.clone().apply(&Command::RemoveNode { node }) {
        Err(failure) if failure.code != ErrorCode::Synchronising => return Err(failure),
        _ if status.phase != Phase::Operational => return Ok(()),
        _ => {}
    }
    let name = state.node_name(node);
    for service in waited_for(state, status, node) {
        let is_ahead = || is_ahead_of_its_replicas(service, &name).then_some(Reason::CopiesBehind);
        if let Some(reason) = obstacle(status, service, &name).or_else(is_ahead) {
            return Err(reason.of(service, &name));
        }
    }
    Ok(())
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
    let name = state.node_name(node);
    if !state.is_standby(node) {
        return Err(Reason::Cancelled.failure(&name));
    }
    // The status does not show how far the copy of an absent node is.
    if !has_daemon(status, node) {
        return Err(Reason::Offline.failure(&name));
    }
    let services = waited_for(state, status, node);
    for service in &services {
        if let Some(reason) = obstacle(status, service, &name).or(is_late.then_some(Reason::TimedOut)) {
            return Err(reason.of(service, &name));
        }
    }
    Ok(services.is_empty())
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

/// Why the service cannot leave the node, with all its writes, until an operator acts.
fn obstacle(status: &ClusterStatus, service: &ServiceStatus, node: &str) -> Option<Reason> {
    if status.is_maintained(&service.name) {
        Some(Reason::Maintenance)
    } else if service.problem == Some(ResourceProblem::StopFailed) {
        Some(Reason::StopFailed)
    } else if service.in_sync.is_none() {
        None
    } else if service.stopped {
        Some(Reason::Stopped)
    } else {
        (!service.can_pass_on_writes_of(node)).then_some(Reason::CopiesBehind)
    }
}

/// Whether the node runs a database that would stop before any replica has its last writes.
fn is_ahead_of_its_replicas(service: &ServiceStatus, node: &str) -> bool {
    let is_close = |copy: &CopyStatus| {
        copy.state == CopyState::Following
            && service.is_in_sync(&copy.node)
            && copy.lag_ms.is_none_or(|ms| ms < LATE_MS)
    };
    let is_database = service.in_sync.is_some() && service.folders.is_empty();
    let runs_there = service.state == ServiceState::Active && service.holder.as_deref() == Some(node);
    is_database && runs_there && !service.copies.iter().any(is_close)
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

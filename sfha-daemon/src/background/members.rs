//! Requests that add or remove nodes and peers, and the removal of nodes that are away.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::{Duration, SystemTime};

use sfha_core::refusal::invalid;
use sfha_core::state::absence;
use sfha_core::{Command, NodeId};
use sfha_proto::message::{AutoRemoveParams, PeerAddParams};
use sfha_proto::status::Phase;
use sfha_proto::{ErrorCode, Failure};
use tokio::time::Instant;
use tracing::warn;

use crate::clock::{self, unix_now};
use crate::engine::event_loop::CoreHandle;
use crate::io::wireguard::PublicKey;
use crate::mesh::own_endpoint;

/// How long a removal is retried while the members synchronise their states.
const SYNC_DEADLINE: Duration = Duration::from_secs(10);

/// How long a removal waits until Corosync has read the new node list.
const RELOAD_DEADLINE: Duration = Duration::from_secs(8);

const ABSENCE_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The time of day counts as set if it moves this much more or less than the monotonic clock.
const MIN_CLOCK_STEP: Duration = Duration::from_secs(60);

/// Proposes a command, again while the members synchronise their states.
///
/// # Errors
/// As `CoreHandle::propose`.
pub async fn propose(core: &CoreHandle, command: Command, until: Instant) -> Result<(), Failure> {
    loop {
        match core.propose(command.clone()).await {
            Err(failure) if failure.code == ErrorCode::Synchronising && Instant::now() < until => {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            other => return other,
        }
    }
}

/// Removes a node; returns when every member has that on disk and Corosync has read the new node list.
///
/// # Errors
/// `would-lose-quorum`, `last-node`, `daemon-missing`, …
pub async fn remove(core: &CoreHandle, node: NodeId) -> Result<(), Failure> {
    match propose(core, Command::RemoveNode { node }, Instant::now() + SYNC_DEADLINE).await {
        // Another request has removed it meanwhile.
        Err(failure) if failure.code == ErrorCode::NotFound => {}
        other => other?,
    }
    let mut state = core.watch_state();
    let reloaded = state.wait_for(|state| !state.removing.contains(&node));
    if tokio::time::timeout(RELOAD_DEADLINE, reloaded).await.is_err() {
        warn!(node, "corosync still has the node; the coordinator will reload it");
    }
    Ok(())
}

/// Adds a peer that is not a node.
///
/// # Errors
/// `invalid-parameter`, `already-exists`, …
pub async fn add_peer(core: &CoreHandle, params: PeerAddParams) -> Result<(), Failure> {
    let PeerAddParams { name, ip, public_key, endpoint } = params;
    let address: IpAddr = ip.parse().map_err(|_| invalid("ip", &ip, "address"))?;
    let key: PublicKey = public_key.parse().map_err(|_| invalid("pubkey", &public_key, "key"))?;
    let port = core.state().mesh.as_ref().map_or(0, |mesh| mesh.port);
    let endpoint = endpoint.map(|endpoint| own_endpoint::complete(&endpoint, port)).transpose()?;
    core.propose(Command::AddPeer { name, address, public_key: key.to_string(), endpoint }).await
}

/// Removes a peer that is not a node. Returns the id if it is a node, which the caller has to remove.
///
/// # Errors
/// `not-found`.
pub async fn remove_peer(core: &CoreHandle, name: String) -> Result<Option<NodeId>, Failure> {
    let state = core.state();
    if let Some(node) = state.node_id(&name) {
        return Ok(Some(node));
    }
    core.propose(Command::RemovePeer { name }).await.map(|()| None)
}

/// Sets after which time away nodes are removed.
///
/// # Errors
/// `invalid-parameter`, `already-so`.
pub async fn auto_remove(core: &CoreHandle, params: AutoRemoveParams) -> Result<(), Failure> {
    core.propose(Command::SetAutoRemove { after_s: params.after_s }).await
}

/// Records which nodes are away, and removes those that are away for too long if that is configured.
pub async fn watch_absence(core: CoreHandle) {
    let mut clock = Clock::new();
    loop {
        clock::pause(ABSENCE_CHECK_INTERVAL).await;
        let jumped = clock.jumped();
        let status = core.watch_status().borrow().clone();
        if !core.is_coordinator() || status.phase != Phase::Operational {
            continue;
        }
        let online: BTreeSet<NodeId> =
            status.nodes.iter().filter(|node| node.online).map(|node| node.id).collect();
        for command in absence::duties(&core.state(), &online, unix_now(), jumped) {
            if let Command::RemoveNode { node } = &command {
                warn!(node = core.state().node_name(*node), "away for too long; removing it");
            }
            if let Err(failure) = core.propose(command).await {
                warn!(%failure, "cannot record or remove a node that is away");
            }
        }
    }
}

/// Detects that the time of day was set.
struct Clock {
    wall: SystemTime,
    passed: Instant,
}

impl Clock {
    fn new() -> Self {
        Self { wall: SystemTime::now(), passed: Instant::now() }
    }

    /// Whether it was set since the last call.
    fn jumped(&mut self) -> bool {
        let now = Self::new();
        let went = now.passed - self.passed;
        let shown = now.wall.duration_since(self.wall);
        *self = now;
        shown.is_err() || shown.is_ok_and(|shown| shown.abs_diff(went) > MIN_CLOCK_STEP)
    }
}

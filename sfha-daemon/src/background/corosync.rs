//! Keeps Corosync running, with the same configuration on all nodes.

use std::sync::Arc;
use std::time::Duration;

use sfha_core::probing::packet::MAX_PACKET;
use sfha_core::state::secrets::Stage;
use sfha_core::{ClusterState, NodeId};
use sfha_proto::status::Phase;
use tokio::time::Instant;
use tracing::{info, warn};

use crate::clock;
use crate::engine::event_loop::CoreHandle;
use crate::error::describe;
use crate::io::corosync::{Corosync, remove_leftovers};
use crate::io::systemd::{COROSYNC, HANDOVER, Systemd};

const UNIT_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// A running Corosync counts as hung if it accepts no connection for this long. Forming a large ring takes seconds.
const HANG_TIMEOUT: Duration = Duration::from_secs(30);

const VERSION_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Time for all members to write a new `corosync.conf`.
const WRITE_TIME: Duration = Duration::from_millis(500);

/// Starts Corosync again after it has ended or hung, and keeps it stopped while this node stays out of the ring.
///
/// A node without quorum may have missed a change of the node list: its Corosync then exits, or hangs the others' ring.
/// So it asks `newer_state` what the others have.
pub async fn keep_running<F: Future<Output = Option<ClusterState>>>(
    systemd: Systemd,
    core: CoreHandle,
    newer_state: impl Fn() -> F,
) {
    let mut out_of_ring = core.watch_out_of_ring();
    let phase = || core.watch_status().borrow().phase;
    let lacks_quorum = || !core.watch_status().borrow().quorum.quorate && phase() != Phase::Leaving;
    let mut silent_since = None;
    loop {
        let check = async {
            clock::pause(UNIT_CHECK_INTERVAL).await;
            if lacks_quorum() { newer_state().await } else { None }
        };
        // A node that returns may be needed for quorum at once, and has its `corosync.conf` up to date.
        let newer = tokio::select! {
            newer = check => newer,
            Ok(()) = out_of_ring.changed() => None,
        };
        if let Some(state) = newer.filter(|_| lacks_quorum()) {
            adopt(state, &systemd, &core).await;
        }
        let stays_out = *out_of_ring.borrow_and_update();
        if !stays_out && phase() != Phase::Disconnected {
            silent_since = None;
            continue;
        }
        let state = systemd.active_state(COROSYNC).await;
        let is_active = state.as_ref().is_ok_and(|it| it == "active");
        silent_since = is_active.then(|| silent_since.unwrap_or_else(Instant::now));
        let hangs = silent_since.take_if(|it| it.elapsed() >= HANG_TIMEOUT).is_some();
        if hangs {
            warn!("corosync does not answer; killing it");
        }
        match (state.map(|it| it == "inactive" || it == "failed"), stays_out || hangs) {
            (Ok(true), false) => start(&systemd).await,
            (Ok(false), true) => kill(&systemd).await,
            (Ok(_), _) => {}
            (Err(error), _) => warn!(error = describe(&error), "cannot query the state of corosync"),
        }
    }
}

/// Starts the unit whose stop moves the resources away, whenever Corosync is back.
pub async fn hand_over_before_stops(systemd: Systemd, core: CoreHandle) {
    let mut status = core.watch_status();
    while status.wait_for(|status| status.phase == Phase::Operational).await.is_ok() {
        if let Err(error) = systemd.start_beside_jobs(HANDOVER).await {
            warn!(error = describe(&error), "resources will not move before corosync is stopped");
        }
        // If the event loop has ended, so does this loop.
        if status.wait_for(|status| status.phase == Phase::Disconnected).await.is_err() {
            return;
        }
    }
}

/// Takes a state with another `corosync.conf`, for which Corosync has to end. The group brings all other changes.
async fn adopt(state: ClusterState, systemd: &Systemd, core: &CoreHandle) {
    if state.corosync.config_version <= core.state().corosync.config_version {
        return;
    }
    info!(version = state.corosync.config_version, "other nodes have a newer corosync.conf; taking it");
    let mut status = core.watch_status();
    if status.borrow().phase != Phase::Disconnected {
        kill(systemd).await;
        let ended = status.wait_for(|status| status.phase == Phase::Disconnected);
        // If it lives on, the core ignores the state, and the next check tries again.
        let _ = tokio::time::timeout(UNIT_CHECK_INTERVAL, ended).await;
    }
    core.state_fetched(state).await;
    clock::pause(WRITE_TIME).await;
}

async fn start(systemd: &Systemd) {
    warn!("corosync is not running; starting it");
    if let Err(error) = remove_leftovers() {
        warn!(%error, "cannot remove the shared memory of an earlier corosync");
    }
    if let Err(error) = systemd.start(COROSYNC).await {
        warn!(error = describe(&error), "cannot start corosync");
    }
}

/// A Corosync that stops in order makes the others form a ring at once. They could then take over from a third node
/// that has just been cut off, before that node notices.
async fn kill(systemd: &Systemd) {
    if let Err(error) = systemd.kill(COROSYNC).await {
        warn!(error = describe(&error), "cannot stop corosync");
    }
}

/// Corosync outlives an upgrade of sfha, with the `knet_mtu` that the old version gave it.
async fn renew_mtu(corosync: &Corosync, core: &CoreHandle) {
    let is_operational =
        core.watch_status().wait_for(|status| status.phase == Phase::Operational).await.is_ok();
    let Ok(Some(mtu)) = corosync.mtu().await else { return };
    if is_operational && mtu != u32::from(MAX_PACKET) && core.state().removing.is_empty() {
        info!(mtu, "corosync runs with another knet_mtu; reloading");
        if let Err(error) = corosync.reload().await {
            warn!(error = describe(&error), "corosync not reloaded");
        }
    }
}

/// Reloads Corosync's configuration if a member runs with an older one: a node that was away during the last reload has
/// received its `corosync.conf` since. Reloads only if two checks in a row find the same nodes behind, or at once for
/// another quorum device or profile.
pub async fn keep_versions(corosync: Arc<Corosync>, core: CoreHandle) {
    renew_mtu(&corosync, &core).await;
    let mut behind_before = None;
    let mut states = core.watch_state();
    let urgent = |ClusterState { corosync, .. }: &ClusterState| {
        (corosync.qdevice.clone(), corosync.certificate.clone(), corosync.profile.clone())
    };
    let mut known = urgent(&core.state());
    loop {
        let is_urgent = tokio::select! {
            () = clock::pause(VERSION_CHECK_INTERVAL) => false,
            changed = states.wait_for(|state| urgent(state) != known) => match changed {
                Ok(_) => true,
                Err(_) => return,
            }
        };
        if is_urgent {
            known = urgent(&core.state());
            clock::pause(WRITE_TIME).await;
        }
        let (state, status) = (core.state(), core.watch_status().borrow().clone());
        let settled = status.phase == Phase::Operational && core.is_coordinator();
        // The renewal of the secret reloads by itself, once all members have the new key.
        if !settled || !state.removing.is_empty() || state.secrets.stage() == Some(Stage::Writing) {
            behind_before = None;
            continue;
        }
        let wanted = state.corosync.config_version;
        let Ok(versions) = corosync.config_versions().await else { continue };
        let behind: Vec<NodeId> = versions
            .into_iter()
            .filter(|(node, version)| state.nodes.contains_key(node) && *version < wanted)
            .map(|(node, _)| node)
            .collect();
        if behind.is_empty() {
            behind_before = None;
        } else if is_urgent || behind_before.as_ref() == Some(&(wanted, behind.clone())) {
            behind_before = None;
            info!(?behind, wanted, "corosync runs with an older configuration there; reloading");
            if let Err(error) = corosync.reload().await {
                warn!(error = describe(&error), "corosync not reloaded");
            }
        } else {
            behind_before = Some((wanted, behind));
        }
    }
}

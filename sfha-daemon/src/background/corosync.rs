//! Keeps Corosync running, with the same configuration on all nodes.

use std::sync::Arc;
use std::time::Duration;

use sfha_core::probing::packet::MAX_PACKET;
use sfha_core::{ClusterState, NodeId};
use sfha_proto::status::Phase;
use tokio::time::Instant;
use tracing::{info, warn};

use crate::clock;
use crate::engine::event_loop::CoreHandle;
use crate::error::describe;
use crate::io::corosync::{Corosync, remove_leftovers};
use crate::io::systemd::{COROSYNC, Systemd};

const UNIT_CHECK_INTERVAL: Duration = Duration::from_secs(2);

const VERSION_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Time for all members to write a new `corosync.conf`.
const WRITE_TIME: Duration = Duration::from_millis(500);

/// Time for Corosync to leave its ring in order, after which it is killed.
const STOP_TIMEOUT: Duration = Duration::from_millis(300);

/// Starts Corosync again after it has ended, and keeps it stopped while this node stays out of the ring.
pub async fn keep_running(systemd: Systemd, core: CoreHandle) {
    let mut out_of_ring = core.watch_out_of_ring();
    loop {
        tokio::select! {
            () = clock::pause(UNIT_CHECK_INTERVAL) => {}
            Ok(()) = out_of_ring.changed() => {}
        }
        let stays_out = Instant::now() < *out_of_ring.borrow();
        if !stays_out && core.watch_status().borrow().phase != Phase::Disconnected {
            continue;
        }
        let is_stopped =
            systemd.active_state(COROSYNC).await.map(|state| state == "inactive" || state == "failed");
        match (is_stopped, stays_out) {
            (Ok(true), false) => {
                warn!("corosync is not running; starting it");
                if let Err(error) = remove_leftovers() {
                    warn!(%error, "cannot remove the shared memory of an earlier corosync");
                }
                if let Err(error) = systemd.start(COROSYNC).await {
                    warn!(error = describe(&error), "cannot start corosync");
                }
            }
            (Ok(false), true) => stop(&systemd).await,
            (Ok(_), _) => {}
            (Err(error), _) => warn!(error = describe(&error), "cannot query the state of corosync"),
        }
    }
}

async fn stop(systemd: &Systemd) {
    if systemd.stop_within(COROSYNC, STOP_TIMEOUT).await.is_err()
        && let Err(error) = systemd.kill(COROSYNC).await
    {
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
        if !settled || !state.removing.is_empty() {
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

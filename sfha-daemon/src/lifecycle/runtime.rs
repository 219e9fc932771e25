//! A node that has a cluster: mesh, Corosync, core, node-to-node API and background tasks.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use sfha_proto::mesh::{MeshStatus, PeerState};
use sfha_proto::status::{ClusterStatus, MeshSummary, Phase};
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::Instant;
use tracing::warn;

use crate::actuators::services::{self, KILL_DEADLINE, Kept};
use crate::background::config_sync::ConfigSync;
use crate::engine::event_loop::CoreHandle;
use crate::engine::history::History;
use crate::io::corosync::Links;
use crate::io::systemd::Systemd;
use crate::io::wireguard::PrivateKey;
use crate::lifecycle::depart::Rest;
use crate::lock::lock;
use crate::mesh::MeshHandle;
use crate::peers::alerts::Alerts;
use crate::peers::rotation::Rotator;
use crate::storage::store::Node;

mod catch_up;
mod start;

/// Deadline for releasing all VIPs and leaving the group, without the time that services have to stop.
const SHUTDOWN_DEADLINE: Duration = Duration::from_secs(4);

/// The same for a node that other nodes removed: it may wait for their answer.
const REMOVAL_DEADLINE: Duration = Duration::from_secs(12);

/// How long after the start requests for the mesh's status wait for its first observation.
const FIRST_MESH_VIEW_DEADLINE: Duration = Duration::from_secs(1);

/// Why a node stops taking part in its cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ShutdownReason {
    /// The daemon stops, an operator takes the node out, or `init` or `join` failed.
    Requested,
    /// The cluster removed the node. The core releases everything by itself.
    Removed,
}

/// A node that has a cluster.
pub struct Runtime {
    /// The node as loaded at the start.
    pub node: Arc<Node>,
    /// Access to the core.
    pub core: CoreHandle,
    /// The mesh; `None` for a cluster on the LAN.
    pub mesh: Option<MeshHandle>,
    /// Keeps `config.yml` and the state in step.
    pub config: Arc<ConfigSync>,
    /// Changes this node's key; `None` without a mesh.
    pub rotator: Option<Arc<Rotator>>,
    /// Past events.
    pub history: History,
    pub(crate) alerts: Alerts,
    links: watch::Receiver<Links>,
    started: Instant,
    /// Services that this node has started and not stopped.
    kept: Kept,
    systemd: Systemd,
    event_loop: JoinHandle<()>,
    tasks: Mutex<JoinSet<()>>,
}

impl Runtime {
    /// Waits until the mesh was observed once; returns at once later than a second after the start.
    pub async fn seen(&self) {
        if let Some(mesh) = &self.mesh {
            mesh.seen(self.started + FIRST_MESH_VIEW_DEADLINE).await;
        }
    }

    /// The status as `sfha` shows it: that of the core, with mesh, links and `config.yml`.
    pub fn status(&self) -> ClusterStatus {
        let mut status = (**self.core.watch_status().borrow()).clone();
        if let Some(mesh) = &self.mesh {
            status.mesh = summary(&mesh.view());
        }
        status.links = self.links.borrow().to_vec();
        status.alerts = self.alerts.targets_status();
        status.config_file = self.config.file_state();
        if status.fencing.enabled {
            status.fencing = self.core.fencing();
        }
        status.safety = Some(status.assess_safety());
        status
    }

    /// The mesh as this node sees it; `None` for a cluster on the LAN.
    pub fn mesh_status(&self) -> Option<MeshStatus> {
        let view = self.mesh.as_ref()?.view();
        Some(MeshStatus { links: self.links.borrow().to_vec(), ..(*view).clone() })
    }

    /// Subscribes to the state of Corosync's links.
    pub fn watch_links(&self) -> watch::Receiver<Links> {
        self.links.clone()
    }

    /// Waits until this node is a member of a quorate group whose states are the same.
    ///
    /// # Errors
    /// `timed-out`, with the phase that was reached.
    pub async fn wait_operational(&self, deadline: Instant) -> Result<(), Failure> {
        let mut status = self.core.watch_status();
        let reached = status.wait_for(|status| status.phase == Phase::Operational);
        match tokio::time::timeout_at(deadline, reached).await {
            Ok(Ok(_)) => Ok(()),
            _ => {
                let phase = self.core.watch_status().borrow().phase;
                Err(Failure::new(ErrorCode::TimedOut)
                    .with("what", "membership")
                    .with("phase", serde_json::to_value(phase).unwrap_or_default()))
            }
        }
    }

    /// Releases all VIPs, stops the services, leaves the group and ends all tasks.
    pub async fn shut_down(&self, reason: ShutdownReason) {
        let deadline = match reason {
            ShutdownReason::Requested => {
                self.core.shut_down().await;
                SHUTDOWN_DEADLINE
            }
            ShutdownReason::Removed => REMOVAL_DEADLINE,
        };
        // Services that depend on each other stop one after the other, also those of other nodes that are stopping.
        let state = self.core.watch_state().borrow().clone();
        let each =
            state.services.values().map(|it| Duration::from_millis(it.stop_timeout_ms) + KILL_DEADLINE);
        let deadline = Instant::now() + deadline + self.kept.stop_time() + each.sum();
        while !self.has_ended() && Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
        if !self.has_ended() {
            warn!("the event loop did not end in time; its VIPs will expire");
            self.event_loop.abort();
        }
        lock(&self.tasks).abort_all();
        let left = services::stop_left_behind(&self.kept, &self.systemd, &self.node.paths).await;
        if !left.is_empty() {
            warn!(?left, "these services may still run");
        }
    }

    /// Waits until the cluster has removed this node, and shuts down.
    pub async fn removed(&self) {
        let (mut state, me) = (self.core.watch_state(), self.node.me);
        if state.wait_for(|state| !state.nodes.contains_key(&me)).await.is_err() {
            // The event loop ended on request: the node was not removed.
            return std::future::pending().await;
        }
        self.shut_down(ShutdownReason::Removed).await;
    }

    /// The other nodes, which may need this node's Corosync for their quorum.
    pub fn rest(&self) -> Rest {
        let status = self.core.watch_status().borrow().clone();
        let others = status.nodes.iter().filter(|node| node.id != self.node.me);
        Rest::Nodes { all: others.clone().count(), online: others.filter(|node| node.online).count() }
    }

    /// Whether the event loop has ended.
    pub fn has_ended(&self) -> bool {
        self.event_loop.is_finished()
    }

    /// By which other daemons know this one.
    pub fn key(&self) -> Option<PrivateKey> {
        self.mesh.as_ref().map(MeshHandle::key).or_else(|| self.node.lan_key.clone())
    }
}

/// Counts the nodes of the mesh. Other peers, such as laptops, may be off and do not count.
fn summary(view: &MeshStatus) -> MeshSummary {
    let nodes = view.peers.iter().filter(|peer| peer.member);
    let connected = nodes.clone().filter(|peer| peer.state == PeerState::Connected).count();
    let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
    MeshSummary { enabled: true, peers: count(nodes.count()), connected: count(connected) }
}

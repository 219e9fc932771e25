//! How this node leaves its cluster (`leave`, removal by other nodes), and `mesh down` and `mesh up`.

use std::sync::Arc;
use std::time::Duration;

use sfha_proto::{ErrorCode, Failure};
use tracing::{error, info, warn};

use super::hand_over::{end_standby, hand_over, needs_hand_over};
use super::{Daemon, Mode, RETRY_INTERVAL};
use crate::background::members;
use crate::error::{describe, internal};
use crate::io::netlink::Netlink;
use crate::io::systemd::COROSYNC;
use crate::lifecycle::depart::{Rest, clean_up};
use crate::lifecycle::runtime::{Runtime, ShutdownReason};
use crate::mesh::take_down;
use crate::storage::files;
use crate::storage::leaving::{Marker, Stage};

/// Longest time for the clean-up after `leave`.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(40);

impl Daemon {
    /// Cleans up whenever this node has been removed from its cluster, by itself or by other nodes. Never returns.
    pub async fn watch_removal(self: Arc<Self>) {
        let mut changes = self.watch_mode();
        loop {
            changes.borrow_and_update();
            let mode = self.mode();
            let removed = async {
                match &mode {
                    Mode::Running(runtime) => runtime.removed().await,
                    _ => std::future::pending().await,
                }
            };
            tokio::select! {
                () = removed => {}
                changed = changes.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    continue;
                }
            }
            if let Mode::Running(runtime) = mode {
                self.set_mode(Mode::Leaving);
                let (cluster, node) = (&runtime.node.state.cluster, &runtime.node.config.node.name);
                let marker = Marker::out(&self.paths, cluster, node).unwrap_or_else(|failure| {
                    error!(%failure, "cannot record the removal; after a restart this node would rejoin");
                    Marker { removed: true, ..Marker::new(Stage::Out, cluster, node) }
                });
                if marker.removed {
                    warn!(cluster, node, "this node was removed from its cluster");
                }
                let rest = runtime.rest();
                drop(runtime);
                self.clean_up(&marker, rest).await;
            }
        }
    }

    async fn clean_up(&self, marker: &Marker, rest: Rest) {
        while let Err(failure) = clean_up(marker, rest, &self.paths, &self.systemd).await {
            error!(%failure, "clean-up after leaving failed; trying again");
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
        self.set_mode(Mode::Unconfigured);
    }

    pub(super) async fn leave(&self, force: bool) -> Result<(), Failure> {
        match self.started().await {
            Mode::Running(runtime) if !force && runtime.core.state().nodes.len() > 1 => {
                self.ask_to_leave(&runtime).await?;
            }
            Mode::Running(runtime) => {
                let state = runtime.core.state();
                let marker = Marker::new(Stage::Out, &state.cluster, &runtime.node.config.node.name);
                marker.save(&self.paths)?;
                self.set_mode(Mode::Leaving);
                runtime.shut_down(ShutdownReason::Requested).await;
                drop(runtime);
                self.clean_up(&marker, Rest::None).await;
            }
            Mode::MeshDown if force => {
                let marker = Marker::new(Stage::Out, "", "");
                marker.save(&self.paths)?;
                files::remove(&self.paths.mesh_down())?;
                self.set_mode(Mode::Leaving);
                self.clean_up(&marker, Rest::None).await;
            }
            Mode::Broken(_) if force => {
                // The next attempt to start finds the marker and cleans up.
                Marker::new(Stage::Out, "", "").save(&self.paths)?;
                self.reload();
            }
            Mode::Leaving => {}
            other => return Err(self.refusal(&other)),
        }
        let mut changes = self.watch_mode();
        let left =
            async { while !matches!(self.mode(), Mode::Unconfigured) && changes.changed().await.is_ok() {} };
        let timed_out = |_| {
            Failure::new(ErrorCode::TimedOut).with("what", "leave").with("seconds", LEAVE_TIMEOUT.as_secs())
        };
        tokio::time::timeout(LEAVE_TIMEOUT, left).await.map_err(timed_out)
    }

    /// Asks the other nodes to remove this one; then [`Self::watch_removal`] cleans up.
    async fn ask_to_leave(&self, runtime: &Runtime) -> Result<(), Failure> {
        let state = runtime.core.state();
        let was_standby = state.is_standby(runtime.node.me);
        let name = runtime.node.config.node.name.clone();
        let marker = match Marker::load(&self.paths)? {
            Some(asked) => asked,
            None => Marker { was_standby, ..Marker::new(Stage::Asked, &state.cluster, &name) },
        };
        let attempt = async {
            // After a crash during this wait, only this node may have the last writes. So the marker, with which the
            // next start would complete the leave, comes afterwards.
            if needs_hand_over(runtime, runtime.node.me).await? {
                hand_over(runtime, runtime.node.me).await?;
            }
            marker.save(&self.paths)?;
            hand_over_and_go(runtime).await
        };
        let Err(failure) = attempt.await else { return Ok(()) };
        if !runtime.core.state().nodes.contains_key(&runtime.node.me) {
            return Ok(());
        }
        if failure.code == ErrorCode::NoDaemon {
            // The daemon is stopping. Its next start goes on if it finds the marker.
            return Err(failure);
        }
        // Restore the state before the request.
        files::remove(&self.paths.leaving())?;
        if !marker.was_standby {
            end_standby(runtime, runtime.node.me).await;
        }
        Err(failure)
    }

    /// Continues a `leave` that was interrupted by a restart.
    pub(super) async fn resume_leaving(&self, runtime: &Runtime) {
        while let Ok(Some(Marker { stage: Stage::Asked, .. })) = Marker::load(&self.paths) {
            info!("continuing to leave the cluster");
            match hand_over_and_go(runtime).await {
                Ok(()) => return,
                // The others had removed it before the restart; `watch_removal` cleans up.
                Err(_) if !runtime.core.state().nodes.contains_key(&runtime.node.me) => return,
                Err(failure) if is_temporary(failure.code) => tokio::time::sleep(RETRY_INTERVAL).await,
                Err(failure) => {
                    warn!(%failure, "this node stays in its cluster, on standby");
                    if let Err(failure) = files::remove(&self.paths.leaving()) {
                        warn!(%failure, "marker not removed");
                    }
                    return;
                }
            }
            if runtime.has_ended() {
                return;
            }
        }
    }

    pub(super) async fn mesh_down(&self, force: bool) -> Result<(), Failure> {
        let runtime = match self.started().await {
            Mode::Running(runtime) => runtime,
            Mode::MeshDown => return Err(Failure::new(ErrorCode::AlreadySo).with("what", "mesh-down")),
            other => return Err(self.refusal(&other)),
        };
        if runtime.mesh.is_none() {
            return Err(Failure::new(ErrorCode::NotFound).with("kind", "mesh").with("name", "mesh"));
        }
        let (state, status) = (runtime.core.state(), runtime.status());
        if !force && status.quorum.quorate && state.nodes.len() > 1 {
            return Err(Failure::new(ErrorCode::WouldLoseQuorum)
                .with("name", status.node)
                .with("votes", 1)
                .with("needed", state.nodes.len() / 2 + 1));
        }
        files::write_atomic(&self.paths.mesh_down(), b"", 0o644)?;
        self.set_mode(Mode::MeshDown);
        runtime.core.report_mesh_down().await;
        runtime.shut_down(ShutdownReason::Requested).await;
        drop(runtime);
        if let Err(error) = self.systemd.stop(COROSYNC).await {
            warn!(error = describe(&error), "corosync not stopped");
        }
        let (netlink, _) = Netlink::open().await.map_err(|error| internal("netlink", &error))?;
        take_down(&netlink, &self.systemd).await;
        info!("mesh taken down by an operator");
        Ok(())
    }

    pub(super) async fn mesh_up(&self) -> Result<(), Failure> {
        match self.started().await {
            Mode::MeshDown => {}
            Mode::Running(_) => return Err(Failure::new(ErrorCode::AlreadySo).with("what", "mesh-up")),
            other => return Err(self.refusal(&other)),
        }
        self.set_mode(Mode::Starting);
        files::remove(&self.paths.mesh_down())?;
        match self.bring_up().await {
            Ok(mode) => {
                self.set_mode(mode);
                Ok(())
            }
            Err(failure) => {
                files::write_atomic(&self.paths.mesh_down(), b"", 0o644)?;
                self.set_mode(Mode::MeshDown);
                Err(failure)
            }
        }
    }
}

/// Whether a later attempt can succeed.
fn is_temporary(code: ErrorCode) -> bool {
    use ErrorCode::{FileWrite, NoDaemon, NoQuorum, Synchronising, TimedOut, WouldLoseQuorum};
    matches!(code, FileWrite | NoDaemon | NoQuorum | Synchronising | TimedOut | WouldLoseQuorum)
}

async fn hand_over_and_go(runtime: &Runtime) -> Result<(), Failure> {
    let me = runtime.node.me;
    hand_over(runtime, me).await?;
    members::remove(&runtime.core, me).await
}

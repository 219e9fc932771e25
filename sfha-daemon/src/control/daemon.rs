//! The daemon: which mode it is in and how it changes mode. Requests are served in [`requests`].

use std::sync::{Arc, Mutex};
use std::time::Duration;

use sfha_proto::config::ReloadParams;
use sfha_proto::fencing::FencingSummary;
use sfha_proto::status::{ClusterStatus, MeshSummary, Phase, QuorumStatus};
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::{Notify, watch};
use tracing::{error, info, warn};

use crate::control::load::LoadMeter;
use crate::control::local::LocalSettings;
use crate::control::simulate::Simulator;
use crate::io::systemd::Systemd;
use crate::lifecycle::depart::{Rest, clean_up};
use crate::lifecycle::join::clear_broken_off;
use crate::lifecycle::runtime::{Runtime, ShutdownReason};
use crate::lock::lock;
use crate::storage::leaving::{Marker, Removed, Stage};
use crate::storage::paths::Paths;
use crate::storage::store::Node;

mod departure;
mod hand_over;
mod requests;
#[cfg(test)]
mod tests;

pub(crate) use requests::decode;

/// How long a request waits for the daemon to start.
const START_TIMEOUT: Duration = Duration::from_secs(5);

/// Time between two attempts to start the cluster services, or to clean up after leaving.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// What the daemon is doing.
#[derive(Clone)]
pub enum Mode {
    /// Starting what the files on disk describe.
    Starting,
    /// This node has no cluster.
    Unconfigured,
    /// `init` or `join` is running.
    SettingUp,
    /// The files of this node are invalid, or the start failed.
    Broken(Failure),
    /// The cluster services are running.
    Running(Arc<Runtime>),
    /// An operator took the mesh down on this node.
    MeshDown,
    /// This node has left its cluster and is cleaning up.
    Leaving,
}

/// The daemon.
pub struct Daemon {
    paths: Paths,
    systemd: Systemd,
    mode: Mutex<Mode>,
    /// Number of mode changes, for subscribers.
    mode_changes: watch::Sender<u64>,
    reload: Notify,
    pub(super) local: LocalSettings,
    load: LoadMeter,
    simulator: Simulator,
}

impl Daemon {
    /// A daemon in [`Mode::Starting`]; call [`Daemon::start`].
    #[must_use]
    pub fn new(paths: Paths, systemd: Systemd) -> Arc<Self> {
        let (mode_changes, _) = watch::channel(0);
        let local = LocalSettings::new(paths.clone());
        let (mode, reload) = (Mutex::new(Mode::Starting), Notify::new());
        let (load, simulator) = (LoadMeter::start(), Simulator::default());
        Arc::new(Self { paths, systemd, mode, mode_changes, reload, local, load, simulator })
    }

    /// Starts what the files on disk describe. If that fails (an invalid file, a port in use, D-Bus not running yet),
    /// requests get the error, and the daemon tries again every [`RETRY_INTERVAL`] and on reload.
    pub async fn start(&self) {
        self.local.load().await;
        let mut reported = None;
        loop {
            match self.bring_up().await {
                Ok(mode) => {
                    self.set_mode(mode.clone());
                    if let Mode::Running(runtime) = mode {
                        self.resume_leaving(&runtime).await;
                    }
                    return;
                }
                Err(failure) => {
                    if reported.as_ref() != Some(&failure) {
                        error!(%failure, "cannot start cluster services");
                        self.set_mode(Mode::Broken(failure.clone()));
                        reported = Some(failure);
                    }
                }
            }
            let _ = tokio::time::timeout(RETRY_INTERVAL, self.reload.notified()).await;
        }
    }

    async fn bring_up(&self) -> Result<Mode, Failure> {
        if let Some(marker) = Marker::load(&self.paths)?.filter(|marker| marker.stage == Stage::Out) {
            self.set_mode(Mode::Leaving);
            clean_up(&marker, Rest::Unknown, &self.paths, &self.systemd).await?;
            return Ok(Mode::Unconfigured);
        }
        if self.paths.mesh_down().exists() {
            info!("mesh was taken down by an operator");
            return Ok(Mode::MeshDown);
        }
        match Node::load(&self.paths)? {
            None => {
                clear_broken_off(&self.paths, &self.systemd).await;
                info!("this node has no cluster");
                Ok(Mode::Unconfigured)
            }
            Some(node) => {
                let runtime = Runtime::start(node, self.systemd.clone(), None).await?;
                Ok(Mode::Running(Arc::new(runtime)))
            }
        }
    }

    /// Retries a failed start at once.
    pub fn reload(&self) {
        self.reload.notify_one();
    }

    /// Handles SIGHUP like the request `reload` and logs the outcome.
    pub async fn hang_up(self: Arc<Self>) {
        match self.read_files(ReloadParams::default()).await {
            Ok(_) => info!("configuration reloaded"),
            Err(failure) => {
                warn!(
                    code = failure.code.as_str(),
                    "configuration not reloaded; run sfha reload for details"
                );
            }
        }
    }

    /// Releases VIPs and services. The mode stays [`Mode::Running`]: this node still belongs to its cluster.
    pub async fn stop(&self) {
        if let Mode::Running(runtime) = self.mode() {
            runtime.shut_down(ShutdownReason::Requested).await;
        }
    }

    /// The current mode.
    #[must_use]
    pub fn mode(&self) -> Mode {
        lock(&self.mode).clone()
    }

    fn set_mode(&self, mode: Mode) {
        *lock(&self.mode) = mode;
        self.mode_changes.send_modify(|count| *count += 1);
    }

    /// Notifies of mode changes.
    #[must_use]
    pub fn watch_mode(&self) -> watch::Receiver<u64> {
        self.mode_changes.subscribe()
    }

    /// Waits until the daemon has started. A `join` before that could set up a second cluster over the existing one.
    async fn started(&self) -> Mode {
        let mut changes = self.watch_mode();
        loop {
            let mode = self.mode();
            if !matches!(mode, Mode::Starting) || changes.changed().await.is_err() {
                return mode;
            }
        }
    }

    async fn running(&self) -> Result<Arc<Runtime>, Failure> {
        match tokio::time::timeout(START_TIMEOUT, self.started()).await {
            Ok(Mode::Running(runtime)) => Ok(runtime),
            Ok(Mode::Starting) | Err(_) => Err(Failure::new(ErrorCode::TimedOut)
                .with("what", "start")
                .with("seconds", START_TIMEOUT.as_secs())),
            Ok(mode) => Err(self.refusal(&mode)),
        }
    }

    /// Why requests for the cluster are refused in this mode.
    fn refusal(&self, mode: &Mode) -> Failure {
        match mode {
            Mode::Broken(failure) => failure.clone(),
            Mode::MeshDown => ErrorCode::MeshDown.into(),
            Mode::Leaving => ErrorCode::Leaving.into(),
            Mode::Unconfigured | Mode::SettingUp | Mode::Starting | Mode::Running(_) => {
                Removed::load(&self.paths)
                    .map_or_else(|| ErrorCode::NotConfigured.into(), |removed| removed.failure())
            }
        }
    }

    /// The status for subscribers and metrics, available in every mode.
    #[must_use]
    pub fn any_status(&self) -> ClusterStatus {
        match self.mode() {
            Mode::Running(runtime) => {
                let mut status = runtime.status();
                status.mesh_detail = runtime.mesh_status();
                status.load = Some(self.load.read());
                status
            }
            Mode::Unconfigured | Mode::SettingUp => blank_status(Phase::Unconfigured),
            Mode::Starting | Mode::Broken(_) | Mode::MeshDown => blank_status(Phase::Disconnected),
            Mode::Leaving => blank_status(Phase::Leaving),
        }
    }
}

fn blank_status(phase: Phase) -> ClusterStatus {
    ClusterStatus {
        schema: sfha_proto::SCHEMA,
        cluster: String::new(),
        node: String::new(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        maintenance: false,
        maintenance_until: None,
        quorum: QuorumStatus {
            quorate: false,
            votes: None,
            expected: None,
            needed: None,
            device: None,
            holds_by: None,
        },
        leader: None,
        nodes: Vec::new(),
        vips: Vec::new(),
        services: Vec::new(),
        health: Vec::new(),
        mesh: MeshSummary { enabled: false, peers: 0, connected: 0 },
        fencing: FencingSummary::default(),
        phase,
        detection: None,
        latency: None,
        state: None,
        config_file: None,
        safety: None,
        links: Vec::new(),
        constraints: Vec::new(),
        load: None,
        left_ring: false,
        outdated: false,
        rotating_secrets: None,
        releasing: Default::default(),
        operations: Vec::new(),
        alerts: Vec::new(),
        mesh_detail: None,
    }
}

//! What each request does.

use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sfha_core::refusal::invalid;
use sfha_core::{Command, NodeId};
use sfha_proto::config::{ReloadParams, Reloaded};
use sfha_proto::history::{History, HistoryParams};
use sfha_proto::mesh::Joined;
use sfha_proto::message::{InitParams, Initialised, JoinParams, Params, Request};
use sfha_proto::{ErrorCode, Failure};

use super::{Daemon, Mode, hand_over};
use crate::background::members;
use crate::control::{
    carrier_requests as carrier, cluster_requests as cluster, device_requests as device,
    fencing_requests as fencing, inspect_requests as inspect, new_service, operations, protect,
    settings_requests as settings, volume_requests as volume,
};
use crate::engine::history;
use crate::lifecycle::init::init;
use crate::lifecycle::join::{finish, join};
use crate::lifecycle::runtime::Runtime;
use crate::lifecycle::tokens;
use crate::lock::lock;
use crate::progress::Progress;
use crate::storage::leaving::Removed;
use crate::storage::store::Node;

impl Daemon {
    /// Serves one request, except [`Request::Subscribe`], which needs its connection.
    ///
    /// # Errors
    /// The request was refused or failed.
    pub async fn serve(&self, request: Request, progress: Progress) -> Result<Value, Failure> {
        match request {
            Request::Init(params) => answer(self.init(decode(params)?, &progress).await),
            Request::Join(params) => answer(self.join(decode(params)?, &progress).await),
            Request::Leave(params) => answer(self.leave(decode(params)?.force).await),
            Request::MeshUp => answer(self.mesh_up().await),
            Request::MeshDown(params) => answer(self.mesh_down(decode(params)?.force).await),
            Request::History(params) => answer(self.history(decode(params)?).await),
            Request::Reload(params) => answer(self.read_files(decode(params)?).await),
            Request::MeshRotateKeys(params) => {
                let params = decode(params)?;
                answer(cluster::rotate_keys(&*self.running().await?, params, &progress).await)
            }
            Request::NodeRemove(params) => {
                let (runtime, params) = (self.running().await?, decode(params)?);
                let node = cluster::find_node(&runtime, &params.name)?;
                answer(self.remove(runtime, node, params.force).await)
            }
            Request::NodeSetSite(params) => self.propose(params, cluster::set_site).await,
            Request::NodeSetWitness(params) => self.on_cluster(params, cluster::set_witness).await,
            Request::MeshRemovePeer(params) => {
                let runtime = self.running().await?;
                match members::remove_peer(&runtime.core, decode(params)?.name).await? {
                    Some(node) => answer(self.remove(runtime, node, false).await),
                    None => answer(Ok(())),
                }
            }
            Request::Status => answer(Ok(cluster::status(&*self.running().await?).await)),
            Request::Propagate => answer(Ok(self.running().await?.config.propagated().await)),
            Request::Apply(params) => self.on_cluster(params, settings::apply).await,
            Request::ConfigExport => answer(Ok(settings::export(&*self.running().await?))),
            Request::Settings => answer(Ok(settings::read(&*self.running().await?))),
            Request::ServiceSet(params) => self.on_cluster(params, settings::set_service).await,
            Request::VipSet(params) => self.on_cluster(params, settings::set_vip).await,
            Request::CheckSet(params) => self.on_cluster(params, settings::set_check).await,
            Request::CheckRemove(params) => self.on_cluster(params, settings::remove_check).await,
            Request::Profile(params) => self.on_cluster(params, cluster::set_profile).await,
            Request::MeshStatus => answer(cluster::mesh_status(&*self.running().await?).await),
            Request::MeshToken(params) => {
                self.on_cluster(params, async |runtime, params| tokens::make(runtime, &params).await).await
            }
            Request::MeshTokens => answer(Ok(tokens::list(&*self.running().await?))),
            Request::MeshRevoke(params) => {
                self.propose(params, |_, it| Ok(Command::RevokeInvite { id: it.name })).await
            }
            Request::MeshAddPeer(params) => self.on_cluster(params, cluster::add_peer).await,
            Request::MeshSetMtu(params) => self.on_cluster(params, cluster::set_mtu).await,
            Request::MeshSetEndpoint(params) => {
                self.on_cluster(params, crate::control::endpoint_requests::set).await
            }
            Request::MeshHosts(params) => self.on_cluster(params, cluster::set_hosts).await,
            Request::RotateSecrets => answer(cluster::rotate_secrets(&*self.running().await?).await),
            Request::MeshAutoRemove(params) => self.on_cluster(params, cluster::set_auto_remove).await,
            Request::QdeviceRequest => answer(device::request(&*self.running().await?).await),
            Request::QdeviceSet(params) => self.on_cluster(params, device::set).await,
            Request::QdeviceRemove => answer(device::remove(&*self.running().await?).await),
            Request::VipAdd(params) => self.propose(params, cluster::add_vip).await,
            Request::VipAddVia(params) => self.on_cluster(params, carrier::add).await,
            Request::VipTest(params) => self.on_cluster(params, carrier::test).await,
            Request::VipRemove(params) => {
                self.propose(params, |_, it| Ok(Command::RemoveVip { name: it.name })).await
            }
            Request::VipAnnounce(params) => self.on_cluster(params, cluster::announce_vips).await,
            Request::ServiceAdd(params) => self.on_cluster(params, new_service::add).await,
            Request::ServiceCheck(params) => self.on_cluster(params, new_service::check).await,
            Request::ServiceRebuild(params) => self.propose(params, cluster::rebuild_copy).await,
            Request::ServiceRestartCopy(params) => self.propose(params, cluster::restart_copy).await,
            Request::ServiceAcceptLoss(params) => self.on_cluster(params, cluster::accept_loss).await,
            Request::ServiceRemove(params) => self.on_cluster(params, operations::remove_at_once).await,
            Request::ServiceCleanup(params) => {
                self.on_cluster(params, async |runtime, it| runtime.core.clean_up(it.name).await).await
            }
            Request::ServiceStop(params) => {
                self.propose(params, |_, it| Ok(Command::SetStopped { name: it.name, stopped: true })).await
            }
            Request::ServiceStart(params) => self.on_cluster(params, operations::start_service).await,
            Request::ServiceRestart(params) => self.on_cluster(params, cluster::restart_service).await,
            Request::ServiceFind => answer(inspect::find(&*self.running().await?, &self.systemd).await),
            Request::ServiceLogs(params) => self.on_cluster(params, inspect::log).await,
            Request::ServiceInspect(params) => self.on_cluster(params, inspect::service).await,
            Request::CheckTest(params) => self.on_cluster(params, inspect::test_check).await,
            Request::OperationAdd(params) => self.on_cluster(params, operations::add).await,
            Request::AlertAdd(params) => self.on_cluster(params, settings::add_alert).await,
            Request::AlertRemove(params) => self.on_cluster(params, settings::remove_alert).await,
            Request::AlertTest(params) => {
                self.on_cluster(params, async |runtime, it| runtime.alerts.test(it.name).await).await
            }
            Request::OperationDrill(params) => self.on_cluster(params, operations::drill).await,
            Request::OperationProtect(params) => self.on_cluster(params, protect::run).await,
            Request::OperationRemove(params) => self.on_cluster(params, operations::remove).await,
            Request::OperationRestore(params) => self.on_cluster(params, operations::restore).await,
            Request::OperationRestartCopies(params) => {
                self.on_cluster(params, operations::restart_copies).await
            }
            Request::VolumeGrow(params) => self.on_cluster(params, cluster::grow_volume).await,
            Request::VolumeRestore(params) => self.on_cluster(params, volume::restore).await,
            Request::VolumeForget(params) => self.on_cluster(params, volume::forget).await,
            Request::VolumeReleases(params) => self.on_cluster(params, volume::releases).await,
            Request::ResourceMaintenance(params) => {
                self.propose(params, |_, it| Ok(Command::SetMaintained { name: it.name, on: it.on })).await
            }
            Request::Standby(params) => {
                self.propose(params, |runtime, it| cluster::set_standby(runtime, it, true)).await
            }
            Request::Unstandby(params) => {
                self.propose(params, |runtime, it| cluster::set_standby(runtime, it, false)).await
            }
            Request::Maintenance(params) => {
                self.propose(params, |_, it| Ok(Command::SetMaintenance { on: it.on, until: it.until })).await
            }
            Request::Failover(params) => self.on_cluster(params, cluster::fail_over).await,
            Request::Simulate(params) => {
                let simulate = async |runtime: &Runtime, params| self.simulator.run(runtime, params).await;
                self.on_cluster(params, simulate).await
            }
            Request::StonithStatus => answer(Ok(fencing::status(&*self.running().await?))),
            Request::StonithFence(params) => self.on_cluster(params, fencing::fence).await,
            Request::StonithUnfence(params) => self.on_cluster(params, fencing::switch_on).await,
            Request::StonithConfirm(params) => self.on_cluster(params, fencing::confirm).await,
            Request::StonithHistory(params) => {
                let runtime = self.running().await?;
                answer(Ok(fencing::history(&runtime, decode(params)?)))
            }
            Request::StonithTest(params) => self.on_cluster(params, fencing::test).await,
            Request::StonithCheck(params) => self.on_cluster(params, fencing::check).await,
            Request::StonithConfigure(params) => self.on_cluster(params, fencing::configure).await,
            Request::Subscribe(_) => Err(ErrorCode::UnknownMethod.into()),
            Request::Unknown(method) => {
                self.running().await?;
                Err(Failure::new(ErrorCode::UnknownMethod).with("method", method))
            }
        }
    }

    /// Runs a handler that needs a running cluster.
    async fn on_cluster<P: DeserializeOwned, T: Serialize>(
        &self,
        params: Params<P>,
        handler: impl AsyncFnOnce(&Runtime, P) -> Result<T, Failure>,
    ) -> Result<Value, Failure> {
        let runtime = self.running().await?;
        answer(Box::pin(handler(&runtime, decode(params)?)).await)
    }

    /// Proposes a command to the cluster.
    async fn propose<P: DeserializeOwned>(
        &self,
        params: Params<P>,
        command: impl FnOnce(&Runtime, P) -> Result<Command, Failure>,
    ) -> Result<Value, Failure> {
        self.on_cluster(params, async |runtime, it| runtime.core.propose(command(runtime, it)?).await).await
    }

    async fn init(&self, params: InitParams, progress: &Progress) -> Result<Initialised, Failure> {
        self.set_up(async || init(params, &self.paths, &self.systemd, progress).await).await
    }

    async fn join(&self, params: JoinParams, progress: &Progress) -> Result<Joined, Failure> {
        if let Mode::Running(runtime) = self.started().await
            && let Some(joined) = finish(&params, &runtime, &self.paths, progress).await?
        {
            return Ok(joined);
        }
        self.set_up(async || join(params, &self.paths, &self.systemd, progress).await).await
    }

    async fn set_up<T>(
        &self,
        work: impl AsyncFnOnce() -> Result<(Runtime, T), Failure>,
    ) -> Result<T, Failure> {
        self.started().await;
        {
            let mut mode = lock(&self.mode);
            match &*mode {
                Mode::Unconfigured => *mode = Mode::SettingUp,
                Mode::Starting | Mode::SettingUp | Mode::Leaving => {
                    return Err(ErrorCode::AlreadyConfigured.into());
                }
                Mode::MeshDown => return Err(ErrorCode::MeshDown.into()),
                Mode::Broken(failure) => return Err(failure.clone()),
                Mode::Running(runtime) => {
                    return Err(Failure::new(ErrorCode::AlreadyConfigured)
                        .with("cluster", runtime.core.state().cluster.clone())
                        .with("node", runtime.node.config.node.name.clone()));
                }
            }
        }
        match work().await {
            Ok((runtime, done)) => {
                Removed::forget(&self.paths);
                self.local.load().await;
                self.set_mode(Mode::Running(Arc::new(runtime)));
                Ok(done)
            }
            Err(failure) => {
                self.set_mode(Mode::Unconfigured);
                Err(failure)
            }
        }
    }

    /// Removes a node from the cluster; this node leaves.
    async fn remove(&self, runtime: Arc<Runtime>, node: NodeId, force: bool) -> Result<(), Failure> {
        if force {
            return members::remove(&runtime.core, node).await;
        }
        if node != runtime.node.me {
            return hand_over::remove(&runtime, node).await;
        }
        if runtime.core.state().nodes.len() == 1 {
            let name = runtime.node.config.node.name.clone();
            return Err(Failure::new(ErrorCode::LastNode).with("name", name));
        }
        drop(runtime);
        self.leave(false).await
    }

    /// Events are also available while the cluster is down.
    async fn history(&self, params: HistoryParams) -> Result<History, Failure> {
        match self.mode() {
            Mode::Running(runtime) => Ok(runtime.history.answer(&params)),
            mode @ (Mode::Broken(_) | Mode::MeshDown | Mode::Starting) => {
                let paths = self.paths.clone();
                let read = tokio::task::spawn_blocking(move || history::stored(&paths, &params)).await;
                read.map_err(|_| self.refusal(&mode))
            }
            mode @ (Mode::Unconfigured | Mode::SettingUp | Mode::Leaving) => Err(self.refusal(&mode)),
        }
    }

    /// Reads this node's files again, retries a failed start, and applies changes of `config.yml` to the cluster.
    pub(super) async fn read_files(&self, params: ReloadParams) -> Result<Reloaded, Failure> {
        self.reload();
        if !params.dry_run {
            self.local.load().await;
        }
        match self.mode() {
            mode @ (Mode::Unconfigured | Mode::SettingUp | Mode::Leaving | Mode::Starting) => {
                Err(self.refusal(&mode))
            }
            Mode::Running(runtime) => {
                self.check_files().await?;
                settings::reload(&runtime, params.dry_run).await
            }
            Mode::Broken(_) | Mode::MeshDown => {
                self.check_files().await?;
                let (dry_run, changes, warnings) = (params.dry_run, Vec::new(), Vec::new());
                Ok(Reloaded {
                    schema: sfha_proto::SCHEMA,
                    dry_run,
                    changes,
                    warnings,
                    folder_users: Vec::new(),
                })
            }
        }
    }

    /// Checks that the files can be read; in a thread, because a hanging disk must not block the event loop.
    async fn check_files(&self) -> Result<(), Failure> {
        let paths = self.paths.clone();
        let loaded = tokio::task::spawn_blocking(move || Node::load(&paths)).await;
        loaded.map_err(|error| crate::error::internal("files", &error))??.ok_or(ErrorCode::NotConfigured)?;
        Ok(())
    }
}

pub(crate) fn decode<T: DeserializeOwned>(params: Params<T>) -> Result<T, Failure> {
    params.decode().map_err(|error| {
        let (text, place) =
            (error.to_string(), format!(" at line {} column {}", error.line(), error.column()));
        invalid("params", "", text.strip_suffix(&place).unwrap_or(&text))
    })
}

/// Encodes a result; `()` becomes `{}`.
fn answer<T: Serialize>(outcome: Result<T, Failure>) -> Result<Value, Failure> {
    match serde_json::to_value(outcome?) {
        Ok(Value::Null) => Ok(json!({})),
        Ok(value) => Ok(value),
        Err(error) => Err(crate::error::internal("encode", &error)),
    }
}

//! Requests that change or show the cluster.

use std::net::IpAddr;
use std::time::Duration;

use ipnet::IpNet;
use sfha_core::config::volume::Size;
use sfha_core::refusal::invalid;
use sfha_core::state::command::bare_interface;
use sfha_core::state::in_sync::CopyCommand;
use sfha_core::timing::Profile;
use sfha_core::{Command, NodeId};
use sfha_proto::mesh::MeshStatus;
use sfha_proto::message::{
    AutoRemoveParams, Credentials, FailoverDone, FailoverParams, HostsParams, MtuParams, NameParams,
    NodeParams, PeerAddParams, RotateDone, RotateParams, SecretsRotated, SiteParams, VipAddParams,
    VipAnnounceParams, VipsAnnounced, WitnessParams,
};
use sfha_proto::replication::{CopyParams, CopyTask};
use sfha_proto::status::{ClusterStatus, ServiceState, ServiceStatus};
use sfha_proto::volume::GrowParams;
use sfha_proto::{ErrorCode, Failure, SCHEMA};
use tokio::time::Instant;

use crate::actuators::compose::Project;
use crate::background::members;
use crate::control::inspect_requests::ask;
use crate::control::{examine, hosts, volume_requests};
use crate::io::systemd::Systemd;
use crate::lifecycle::runtime::Runtime;
use crate::peers::inspect::Question;
use crate::peers::rotation::rotate;
use crate::peers::secrets;
use crate::progress::Progress;

/// Time for this node's interface to get a new MTU.
const MTU_TIMEOUT: Duration = Duration::from_secs(5);

pub async fn status(runtime: &Runtime) -> ClusterStatus {
    runtime.seen().await;
    runtime.status()
}

pub async fn mesh_status(runtime: &Runtime) -> Result<MeshStatus, Failure> {
    runtime.seen().await;
    runtime.mesh_status().ok_or_else(no_mesh)
}

pub async fn rotate_keys(
    runtime: &Runtime,
    params: RotateParams,
    progress: &Progress,
) -> Result<RotateDone, Failure> {
    rotate(runtime.rotator.as_ref().ok_or_else(no_mesh)?, &params, progress).await
}

pub async fn rotate_secrets(runtime: &Runtime) -> Result<SecretsRotated, Failure> {
    secrets::rotate(&runtime.node, &runtime.core).await?;
    let (state, status) = (runtime.core.state(), runtime.status());
    let credentials = [
        (Credentials::Fencing, status.fencing.enabled),
        (Credentials::Providers, state.vips.values().any(|vip| vip.via.has_provider())),
        (Credentials::Qdevice, state.corosync.qdevice.is_some()),
    ];
    Ok(SecretsRotated {
        schema: SCHEMA,
        away: status.nodes.into_iter().filter(|node| !node.online).map(|node| node.name).collect(),
        not_renewed: credentials.into_iter().filter_map(|(kind, is_used)| is_used.then_some(kind)).collect(),
    })
}

pub async fn set_profile(runtime: &Runtime, params: NameParams) -> Result<(), Failure> {
    let is_default = params.name == Profile::default().name();
    runtime.core.propose(Command::SetProfile { profile: params.name }).await?;
    // The profile has changed, even if the pin fails.
    if is_default && let Err(failure) = runtime.core.propose(Command::PinProfile { on: true }).await {
        tracing::warn!(%failure, "a distant node that joins may change the profile again");
    }
    Ok(())
}

pub fn set_site(runtime: &Runtime, params: SiteParams) -> Result<Command, Failure> {
    Ok(Command::SetSite { node: find_node(runtime, &params.node)?, site: params.site })
}

pub async fn set_witness(runtime: &Runtime, params: WitnessParams) -> Result<(), Failure> {
    let command = Command::SetWitness { node: find_node(runtime, &params.node)?, witness: params.witness };
    examine::submit(runtime, command).await
}

pub async fn set_hosts(runtime: &Runtime, params: HostsParams) -> Result<(), Failure> {
    match runtime.core.propose(Command::SetHosts { on: params.on }).await {
        Err(failure) if failure.code != ErrorCode::AlreadySo => Err(failure),
        _ => {
            hosts::write(&runtime.node.paths, &Systemd::default(), &runtime.core.state().hosts_block()).await
        }
    }
}

pub async fn add_peer(runtime: &Runtime, params: PeerAddParams) -> Result<(), Failure> {
    members::add_peer(&runtime.core, params).await
}

pub async fn set_mtu(runtime: &Runtime, params: MtuParams) -> Result<(), Failure> {
    runtime.core.propose(Command::SetMtu { mtu: params.mtu }).await?;
    let Some(mesh) = &runtime.mesh else { return Ok(()) };
    let late =
        || Failure::new(ErrorCode::TimedOut).with("what", "mtu").with("seconds", MTU_TIMEOUT.as_secs());
    tokio::time::timeout(MTU_TIMEOUT, mesh.wait_for_mtu(params.mtu)).await.map_err(|_| late())
}

pub async fn set_auto_remove(runtime: &Runtime, params: AutoRemoveParams) -> Result<(), Failure> {
    members::auto_remove(&runtime.core, params).await
}

/// An address without a prefix length is its own network.
pub fn vip_address(text: &str) -> Result<IpNet, Failure> {
    let network = text.parse::<IpNet>().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
    network.map_err(|_| invalid("address", text, "cidr"))
}

pub fn add_vip(runtime: &Runtime, params: VipAddParams) -> Result<Command, Failure> {
    let VipAddParams { name, address, interface, only } = params;
    let address = vip_address(&address)?;
    let interface = interface.map(|interface| bare_interface(&interface).to_owned());
    runtime.core.state().with_only(Command::AddVip { name, address, interface }, only)
}

pub async fn grow_volume(runtime: &Runtime, params: GrowParams) -> Result<(), Failure> {
    examine::submit(
        runtime,
        Command::GrowVolume { name: params.name, size: Size::at_least(params.size_bytes) },
    )
    .await
}

pub async fn restart_service(runtime: &Runtime, params: NameParams) -> Result<(), Failure> {
    approve_start(runtime, &params.name).await?;
    // An operator who has corrected a mistake repeats the restart, so a failed service without a holder is cleaned up.
    // A service with remains is not: a restart must never confirm a stop that has failed.
    let is_down = |it: &ServiceStatus| {
        it.state == ServiceState::Failed
            && it.holder.is_none()
            && it.remains.is_empty()
            && it.standby_unit.is_none()
    };
    if runtime.status().services.iter().any(|it| it.name == params.name && is_down(it)) {
        return runtime.core.clean_up(params.name).await;
    }
    runtime.core.restart(params.name).await
}

pub async fn start_service(runtime: &Runtime, params: NameParams) -> Result<(), Failure> {
    if runtime.core.state().stopped.contains(&params.name) {
        approve_start(runtime, &params.name).await?;
    }
    runtime.core.propose(Command::SetStopped { name: params.name, stopped: false }).await
}

/// Asks each node on which an operator can edit the project to check and approve its files before a start.
pub async fn approve_start(runtime: &Runtime, name: &str) -> Result<(), Failure> {
    let (state, mut nodes) = (runtime.core.state(), runtime.status().nodes);
    let is_project = state.services.get(name).is_some_and(|it| Project::of(&it.unit).is_some());
    nodes.retain(|node| {
        is_project
            && state.allows(name, node.id)
            && state.copies.get(name).is_none_or(|it| it.primary == node.id)
    });
    let answers = nodes.into_iter().map(|node| async move {
        match ask(runtime, &node.name, Question::Restart(name.to_owned())).await {
            Ok(Some::<Failure>(obstacle)) => Err(obstacle.with("node", node.name)),
            // A node that is older or away cannot tell, and does not block the start.
            _ => Ok(()),
        }
    });
    futures_util::future::try_join_all(answers).await.map(drop)
}

pub async fn accept_loss(runtime: &Runtime, params: CopyParams) -> Result<(), Failure> {
    super::volume_requests::check_restored(runtime, &params).await?;
    let outcome = runtime.core.propose(change_copy(runtime, params, CopyCommand::AcceptLoss)?).await;
    outcome.map_err(|it| if it.code == ErrorCode::NoCandidate { it.with("what", "copy") } else { it })
}

fn change_copy(
    runtime: &Runtime,
    params: CopyParams,
    change: fn(NodeId) -> CopyCommand,
) -> Result<Command, Failure> {
    Ok(Command::Copies { command: change(find_node(runtime, &params.node)?), service: params.name })
}

pub fn rebuild_copy(runtime: &Runtime, params: CopyParams) -> Result<Command, Failure> {
    change_copy(runtime, params, |node| CopyCommand::Ask(node, CopyTask::Rebuild))
}

pub fn restart_copy(runtime: &Runtime, params: CopyParams) -> Result<Command, Failure> {
    change_copy(runtime, params, |node| CopyCommand::Ask(node, CopyTask::Restart))
}

pub fn set_standby(runtime: &Runtime, params: NodeParams, standby: bool) -> Result<Command, Failure> {
    let node = params.node.map_or(Ok(runtime.node.me), |name| find_node(runtime, &name))?;
    Ok(Command::SetStandby { node, standby })
}

pub async fn announce_vips(runtime: &Runtime, params: VipAnnounceParams) -> Result<VipsAnnounced, Failure> {
    let announced = runtime.core.announce(params.names).await?;
    Ok(VipsAnnounced { schema: SCHEMA, announced })
}

pub async fn fail_over(runtime: &Runtime, params: FailoverParams) -> Result<FailoverDone, Failure> {
    let node = |name: Option<String>| name.map(|name| find_node(runtime, &name)).transpose();
    let (from, to) = (node(params.from)?, node(params.to)?);
    volume_requests::flush(runtime, from, to, &params.names).await;
    let started = Instant::now();
    let moves = runtime.core.move_resources(from, to, params.names).await?;
    let elapsed_ms = u64::try_from(started.elapsed().as_millis()).unwrap_or(u64::MAX);
    let moved = moves.iter().map(|moved| moved.name.clone()).collect();
    let to = moves.first().map(|moved| moved.to.clone()).unwrap_or_default();
    Ok(FailoverDone { schema: SCHEMA, moved, to, elapsed_ms, moves })
}

pub fn no_mesh() -> Failure {
    Failure::new(ErrorCode::NotFound).with("kind", "mesh").with("name", "mesh")
}

pub fn find_node(runtime: &Runtime, name: &str) -> Result<NodeId, Failure> {
    let unknown = || Failure::new(ErrorCode::NotFound).with("kind", "node").with("name", name);
    runtime.core.state().node_id(name).ok_or_else(unknown)
}

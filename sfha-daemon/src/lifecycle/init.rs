//! `sfha init`: a cluster of one node.

use std::time::Duration;

use ipnet::IpNet;
use sfha_core::refusal::invalid;
use sfha_core::state::command::check_name;
use sfha_core::state::links::{self, Link};
use sfha_core::state::{MeshSettings, Node as StateNode};
use sfha_core::timing::Profile;
use sfha_core::{ClusterState, Command};
use sfha_proto::message::{InitParams, Initialised, Step, TokenParams};
use sfha_proto::{ErrorCode, Failure};
use tokio::time::Instant;

use crate::error::internal;
use crate::io::netlink::Netlink;
use crate::io::systemd::Systemd;
use crate::io::wireguard::PrivateKey;
use crate::lifecycle::runtime::{Runtime, ShutdownReason};
use crate::lifecycle::setup::{
    Undo, check_corosync, check_mesh, check_numbers, check_prepared, node_name, written_files,
};
use crate::lifecycle::tokens;
use crate::mesh::{own_endpoint, underlay};
use crate::progress::Progress;
use crate::storage::config_file::ConfigFile;
use crate::storage::files;
use crate::storage::mesh_file::MeshFile;
use crate::storage::paths::{INTERFACE, Paths};
use crate::storage::store::{self, Node};

/// Default UDP port of the mesh.
pub const DEFAULT_PORT: u16 = 51820;

/// Length of a new Corosync key, in bytes (corosync-keygen(8)).
const COROSYNC_KEY_BYTES: usize = 256;

/// Time for Corosync to form a ring of one node.
const MEMBERSHIP_DEADLINE: Duration = Duration::from_secs(20);

/// Creates a cluster. On failure all changes are reverted.
///
/// # Errors
/// Why the node cannot be set up, or what failed.
pub async fn init(
    params: InitParams,
    paths: &Paths,
    systemd: &Systemd,
    progress: &Progress,
) -> Result<(Runtime, Initialised), Failure> {
    progress.step(Step::Checking);
    let plan = Plan::check(&params, paths).await?;
    let (netlink, _) = Netlink::open().await.map_err(|error| internal("netlink", &error))?;
    let mut undo = Undo::new(paths);
    match plan.carry_out(paths, systemd, progress, &mut undo).await {
        Ok(done) => Ok(done),
        Err(failure) => {
            undo.roll_back(&netlink, systemd).await;
            Err(failure)
        }
    }
}

struct Plan {
    cluster: String,
    /// `None` unless the operator has named one.
    profile: Option<Profile>,
    name: String,
    mesh: Option<MeshFile>,
    links: Vec<Link>,
    lan_address: Option<std::net::IpAddr>,
    address: std::net::IpAddr,
}

impl Plan {
    async fn check(params: &InitParams, paths: &Paths) -> Result<Self, Failure> {
        check_name("cluster", &params.cluster)?;
        let name = node_name(params.name.as_deref())?;
        let named = |name| Profile::named(name).ok_or_else(|| invalid("profile", name, "profile"));
        let profile = params.profile.as_deref().map(named).transpose()?;
        check_corosync(paths, params.force)?;
        check_prepared(paths, &params.cluster, &name, params.force)?;
        let (netlink, _) = Netlink::open().await.map_err(|error| internal("netlink", &error))?;
        let detected = own_endpoint::detect(&netlink).await?;
        let Some(mesh) = &params.mesh else {
            let address = detected.ok_or_else(|| invalid("address", "", "no-address"))?;
            let (cluster, links) = (params.cluster.clone(), Vec::new());
            return Ok(Self { cluster, profile, name, mesh: None, links, lan_address: None, address });
        };
        let port = mesh.port.unwrap_or(DEFAULT_PORT);
        check_numbers(port, mesh.mtu)?;
        let links = links::parse(mesh.links.as_deref().unwrap_or(&[Link::Mesh.name().to_owned()]))?;
        let address: IpNet = mesh.ip.parse().map_err(|_| invalid("ip", &mesh.ip, "cidr"))?;
        let edge = address.addr() == address.network() || address.addr() == address.broadcast();
        if address.max_prefix_len() - address.prefix_len() < 2 || edge {
            return Err(invalid("ip", &mesh.ip, "host-in-network"));
        }
        check_mesh(&netlink, address, port).await?;
        let endpoint = match &mesh.endpoint {
            Some(endpoint) => Some(own_endpoint::complete(endpoint, port)?),
            None => detected.map(|ip| std::net::SocketAddr::new(ip, port).to_string()),
        };
        let mtu = match mesh.mtu {
            Some(mtu) => mtu,
            None => underlay::mesh_mtu(&netlink, endpoint.as_deref()).await?,
        };
        underlay::warn_if_tight(&netlink, endpoint.as_deref(), mtu).await;
        let lan_address = match links.contains(&Link::Lan) {
            true => Some(
                underlay::lan_address(&netlink, mesh.lan_ip.as_deref())
                    .await?
                    .ok_or(ErrorCode::NoLanAddress)?,
            ),
            false => None,
        };
        let file = MeshFile::new(INTERFACE, address, port, mtu, endpoint);
        Ok(Self {
            cluster: params.cluster.clone(),
            profile,
            name,
            mesh: Some(file),
            links,
            lan_address,
            address: address.addr(),
        })
    }

    async fn carry_out(
        self,
        paths: &Paths,
        systemd: &Systemd,
        progress: &Progress,
        undo: &mut Undo,
    ) -> Result<(Runtime, Initialised), Failure> {
        progress.step(Step::Keys);
        let secret = store::random(store::SECRET_BYTES)?;
        let corosync_key = store::random(COROSYNC_KEY_BYTES)?;
        let key = PrivateKey::generate().map_err(|error| internal("getrandom", &error))?;
        let settings = self.mesh.as_ref().map(|file| MeshSettings {
            network: file.address.trunc(),
            port: file.port,
            mtu: file.mtu,
            links: self.links.clone(),
        });
        let first = StateNode {
            public_key: Some(key.public().to_string()),
            endpoint: self.mesh.as_ref().and_then(|file| file.endpoint.clone()),
            lan_address: self.lan_address,
            ..StateNode::new(self.name.clone(), self.address)
        };
        let mut state =
            ClusterState::new(&self.cluster, self.profile.unwrap_or_default().name(), settings, first);
        if self.profile == Some(Profile::default()) {
            state.apply(&Command::PinProfile { on: true })?;
        }

        progress.step(Step::Files);
        undo.will_write(&written_files(paths))?;
        store::save_secret(paths, &secret)?;
        files::write_atomic(&paths.corosync_authkey(), &corosync_key, 0o400)?;
        store::save_keys(paths, &key)?;
        if let Some(file) = &self.mesh {
            file.save(paths)?;
        }
        store::persist(paths, &state, 1)?;
        let isolated = self.mesh.is_some().then_some(true);
        let config =
            ConfigFile { isolated, ..ConfigFile::new(&self.cluster, &self.name, self.mesh.is_some()) };
        config.save(paths)?;

        if self.mesh.is_some() {
            progress.step(Step::Interface);
            undo.will_make_interface();
        }
        undo.will_start_corosync();
        stop_stale_corosync(systemd).await?;
        let (mesh, lan_key) = match self.mesh {
            Some(file) => (Some((file, key)), None),
            None => (None, Some(key)),
        };
        let secret = secret.into();
        let node = Node { paths: paths.clone(), me: 1, config, mesh, lan_key, secret, state };
        let runtime = Runtime::start(node, systemd.clone(), Some(progress)).await?;

        progress.step(Step::Membership);
        let outcome = finish(&runtime).await;
        match outcome {
            Ok(token) => {
                let done = Initialised { token, cluster: self.cluster, node: self.name };
                Ok((runtime, done))
            }
            Err(failure) => {
                runtime.shut_down(ShutdownReason::Requested).await;
                Err(failure)
            }
        }
    }
}

async fn finish(runtime: &Runtime) -> Result<Option<sfha_proto::mesh::TokenMade>, Failure> {
    runtime.wait_operational(Instant::now() + MEMBERSHIP_DEADLINE).await?;
    let has_endpoint = runtime.node.mesh.as_ref().is_none_or(|(file, _)| file.endpoint.is_some());
    if has_endpoint { tokens::make(runtime, &TokenParams::default()).await.map(Some) } else { Ok(None) }
}

/// Stops a Corosync that runs with another configuration. Debian starts one at installation.
pub async fn stop_stale_corosync(systemd: &Systemd) -> Result<(), Failure> {
    use crate::io::systemd::COROSYNC;
    if systemd.active_state(COROSYNC).await.is_ok_and(|state| state != "inactive") {
        systemd.stop(COROSYNC).await.map_err(|error| {
            Failure::new(ErrorCode::CorosyncFailed).with("cause", crate::error::describe(&error))
        })?;
    }
    Ok(())
}

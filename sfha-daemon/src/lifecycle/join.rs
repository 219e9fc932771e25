//! `sfha join TOKEN`: makes this node a member of the cluster.
//!
//! The node generates its own key pair first. With the token's one-time key it makes a tunnel to a member and a
//! [`channel`](crate::peers::channel) inside it, and asks for admission; the answer holds everything that a member
//! knows. Then it changes to its own key, writes its files and starts Corosync. On a LAN there is no tunnel.
//!
//! After an interruption the same token can be used again: until the node is a member, its key is stored with the
//! invite's id.

use std::net::{IpAddr, SocketAddr};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use sfha_core::refusal::invalid;
use sfha_core::state::own_endpoint::is_private;
use sfha_core::state::token::{Claims, Initiator, Token};
use sfha_core::{ClusterState, NodeId};
use sfha_proto::compat::Release;
use sfha_proto::mesh::Joined;
use sfha_proto::message::{JoinParams, Step};
use sfha_proto::{ErrorCode, Failure, Secret};
use tokio::time::Instant;
use tracing::{info, warn};
use zeroize::Zeroizing;

use crate::background::latency;
use crate::clock::unix_now;
use crate::engine::author;
use crate::error::internal;
use crate::io::echo;
use crate::io::netlink::Netlink;
use crate::io::systemd::Systemd;
use crate::io::wireguard::PrivateKey;
use crate::lifecycle::init::stop_stale_corosync;
use crate::lifecycle::runtime::{Runtime, ShutdownReason};
use crate::lifecycle::setup::{
    Undo, check_corosync, check_mesh, check_numbers, check_prepared, node_name, written_files,
};
use crate::mesh;
use crate::mesh::{own_endpoint, underlay};
use crate::peers::api::{Admission, JoinRequest};
use crate::peers::client::{NotOpened, Server};
use crate::peers::join_turn;
use crate::progress::Progress;
use crate::storage::config_file::ConfigFile;
use crate::storage::files;
use crate::storage::mesh_file::MeshFile;
use crate::storage::paths::{INTERFACE, MESH_API_PORT, Paths};
use crate::storage::store::{self, Node};

mod contact;
mod lan;
mod neighbours;

/// Deadline of a join if the request has none.
const DEFAULT_DEADLINE: Duration = Duration::from_secs(60);

/// Time for a connection to the initiator through the tunnel, half of it for each key.
const CONTACT_DEADLINE: Duration = Duration::from_secs(20);

/// Pause between two requests while another node joins.
const TURN_INTERVAL: Duration = Duration::from_millis(500);

/// No request is repeated this close to the deadline: the refusal says more than a timeout.
const TURN_MARGIN: Duration = Duration::from_secs(3);

/// The own key of a join in progress.
#[derive(Serialize, Deserialize)]
struct Joining {
    invite: String,
    private_key: String,
    /// Whether the join makes the mesh interface.
    #[serde(default = "yes")]
    mesh: bool,
}

fn yes() -> bool {
    true
}

/// Joins. On failure all changes are reverted. The own key stays if the cluster may have admitted it.
///
/// # Errors
/// Why the node cannot join, or what failed.
pub async fn join(
    params: JoinParams,
    paths: &Paths,
    systemd: &Systemd,
    progress: &Progress,
) -> Result<(Runtime, Joined), Failure> {
    progress.step(Step::Checking);
    let token = Token::decode(&params.token)?;
    token.check_expiry(unix_now())?;
    let name = node_name(params.name.as_deref())?;
    check_corosync(paths, params.force)?;
    check_prepared(paths, &token.claims.cluster, &name, params.force)?;
    let (netlink, _) = Netlink::open().await.map_err(|error| internal("netlink", &error))?;
    let mut endpoint = None;
    let lan_address = match &token.claims.mesh {
        Some(mesh) => {
            check_numbers(mesh.port, Some(mesh.mtu))?;
            if let Some(given) = &params.endpoint {
                endpoint = Some(own_endpoint::complete(given, mesh.port)?);
            }
            check_mesh(&netlink, mesh.network, mesh.port)
                .await
                .map_err(|failure| failure.with("kind", "join"))?;
            underlay::warn_if_tight(&netlink, endpoint.as_deref(), mesh.mtu).await;
            underlay::lan_address(&netlink, params.lan_ip.as_deref()).await?
        }
        None => {
            if let Some(given) = &params.endpoint {
                return Err(invalid("endpoint", given, "no-mesh"));
            }
            lan::address(&netlink, &token.claims.initiator, params.lan_ip.as_deref()).await?
        }
    };
    let timeout = params.timeout_ms.map_or(DEFAULT_DEADLINE, Duration::from_millis);
    let known = paths.joining().exists();
    let attempt = Attempt {
        token,
        name,
        endpoint,
        lan_address,
        witness: params.witness,
        timeout,
        deadline: Instant::now() + timeout,
        asked: AtomicBool::new(false),
        path_mtu: OnceLock::new(),
    };
    let mut undo = Undo::new(paths);
    match attempt.carry_out(paths, &netlink, systemd, progress, &mut undo).await {
        Ok(done) => Ok(done),
        Err(failure) => {
            undo.roll_back(&netlink, systemd).await;
            // The cluster may have admitted the key, unless it refused or was never asked.
            if is_refusal(failure.code) || !(known || attempt.asked.load(Ordering::Relaxed)) {
                files::remove(&paths.joining())?;
            }
            Err(failure)
        }
    }
}

/// Whether the cluster will never admit the key with this token.
fn is_refusal(code: ErrorCode) -> bool {
    use ErrorCode::{TokenDamaged, TokenExpired, TokenForeign, TokenUnknown, TokenUsed};
    matches!(code, TokenDamaged | TokenExpired | TokenForeign | TokenUnknown | TokenUsed)
}

/// Finishes a join with this token that was interrupted after the files were written: waits until the node is a member.
/// `None` if there was none.
///
/// # Errors
/// `timed-out`.
pub async fn finish(
    params: &JoinParams,
    runtime: &Runtime,
    paths: &Paths,
    progress: &Progress,
) -> Result<Option<Joined>, Failure> {
    let Ok(token) = Token::decode(&params.token) else { return Ok(None) };
    if read_joining(paths)?.is_none_or(|joining| joining.invite != token.claims.invite) {
        return Ok(None);
    }
    info!(invite = token.claims.invite, "finishing an interrupted join");
    progress.step(Step::Membership);
    let timeout = params.timeout_ms.map_or(DEFAULT_DEADLINE, Duration::from_millis);
    runtime.wait_operational(Instant::now() + timeout).await?;
    files::remove(&paths.joining())?;
    Ok(Some(Joined {
        schema: sfha_proto::SCHEMA,
        cluster: runtime.core.state().cluster.clone(),
        node: runtime.node.config.node.name.clone(),
        id: runtime.node.me,
        ip: address_of(&runtime.core.state(), runtime.node.me),
        elapsed_ms: progress.elapsed_ms(),
        path_mtu: None,
        latency: latency::after_join(&runtime.core).await,
    }))
}

/// Reverts a join during which the daemon was killed, before the node was a member. The own key stays for the next
/// attempt with the same token.
pub async fn clear_broken_off(paths: &Paths, systemd: &Systemd) {
    if !paths.joining().exists() {
        return;
    }
    warn!("reverting an interrupted join");
    let Ok((netlink, _)) = Netlink::open().await else { return };
    let mut undo = Undo::new(paths);
    // A join without a mesh makes no interface: an existing one is not ours.
    if !read_joining(paths).is_ok_and(|joining| joining.is_some_and(|joining| !joining.mesh)) {
        undo.will_make_interface();
    }
    undo.wrote(&written_files(paths));
    undo.roll_back(&netlink, systemd).await;
}

struct Attempt {
    token: Token,
    name: String,
    endpoint: Option<String>,
    lan_address: Option<IpAddr>,
    witness: bool,
    timeout: Duration,
    deadline: Instant,
    /// Whether the cluster was asked for admission. It may have admitted the own key then.
    asked: AtomicBool,
    /// The largest packet that reaches the initiator, if that is less than the MTU of the mesh.
    path_mtu: OnceLock<u32>,
}

impl Attempt {
    async fn carry_out(
        &self,
        paths: &Paths,
        netlink: &Netlink,
        systemd: &Systemd,
        progress: &Progress,
        undo: &mut Undo,
    ) -> Result<(Runtime, Joined), Failure> {
        progress.step(Step::Keys);
        let key = own_key(paths, &self.token.claims)?;

        let (file, admission) = match &self.token.claims.mesh {
            Some(mesh) => {
                progress.step(Step::Interface);
                let address = ipnet::IpNet::new(mesh.assigned_ip, mesh.network.prefix_len())
                    .map_err(|_| damaged("mesh"))?;
                let file = MeshFile::new(INTERFACE, address, mesh.port, mesh.mtu, self.endpoint.clone());
                undo.will_make_interface();
                let admission = self.request_admission(&file, &key, netlink, systemd, progress).await?;
                (Some(file), admission)
            }
            None => (None, self.request_on_lan(&key, progress).await?),
        };
        info!(node = admission.node, "admitted");

        progress.step(Step::Files);
        undo.will_write(&written_files(paths))?;
        let node = write_files(paths, &self.name, file, key, &admission)?;
        neighbours::meet(&node, &admission.lan_endpoints, netlink, systemd).await?;

        undo.will_start_corosync();
        stop_stale_corosync(systemd).await?;
        let id = node.me;
        let joined = Joined {
            schema: sfha_proto::SCHEMA,
            cluster: node.state.cluster.clone(),
            node: self.name.clone(),
            id,
            ip: address_of(&node.state, id),
            elapsed_ms: 0,
            path_mtu: self.path_mtu.get().copied(),
            latency: None,
        };
        let runtime = Runtime::start(node, systemd.clone(), Some(progress)).await?;

        progress.step(Step::Membership);
        if let Err(failure) = runtime.wait_operational(self.deadline).await {
            runtime.shut_down(ShutdownReason::Requested).await;
            return Err(failure);
        }
        files::remove(&paths.joining())?;
        let elapsed_ms = progress.elapsed_ms();
        let latency = latency::after_join(&runtime.core).await;
        Ok((runtime, Joined { elapsed_ms, latency, ..joined }))
    }

    /// Makes the tunnel and asks for admission, first with the invite's key. If that gets no answer, the own key is
    /// tried: after an interrupted attempt the cluster may have switched to it, or may do so now, when a late packet of
    /// that attempt arrives.
    async fn request_admission(
        &self,
        file: &MeshFile,
        key: &PrivateKey,
        netlink: &Netlink,
        systemd: &Systemd,
        progress: &Progress,
    ) -> Result<Admission, Failure> {
        let invite_key = self.invite_key()?;
        let members = contact::members(&self.token).await?;
        if members.is_empty() {
            return Err(self.unreachable(NotOpened::NoResponse, Duration::ZERO));
        }
        let mut failure = self.unreachable(NotOpened::NoResponse, CONTACT_DEADLINE);
        let half = Instant::now() + (self.deadline - Instant::now()) / 2;
        let keys = [(&invite_key, half), (key, self.deadline)];
        for (attempt, (tunnel_key, until)) in keys.into_iter().enumerate() {
            let device = mesh::bring_up(file, tunnel_key, netlink, systemd).await?;
            if attempt == 0 {
                progress.step(Step::Contacting);
            }
            let contact = (Instant::now() + CONTACT_DEADLINE / 2).min(until);
            let Some(member) = contact::reach(&device, &members, contact).await? else { continue };
            match self.ask(member, tunnel_key, key, contact, until, progress).await {
                Err(Unanswered::NotOpened(NotOpened::NoResponse)) => {
                    // The endpoint's port is open: a firewall on the interface or a stopped daemon is left.
                    if failure.code == ErrorCode::Unreachable {
                        failure = failure.with("kind", "in-tunnel").with("port", MESH_API_PORT);
                    }
                }
                Err(Unanswered::NotOpened(other)) => return Err(self.unreachable(other, CONTACT_DEADLINE)),
                Err(Unanswered::Failure(late)) if late.code == ErrorCode::TimedOut => failure = late,
                Err(Unanswered::Failure(failure)) => return Err(failure),
                Ok(admission) => return Ok(admission),
            }
        }
        Err(failure)
    }

    /// Asks a member for admission, as the owner of the key `caller`. If the token is used, this node may have
    /// been admitted by an earlier request whose answer was lost. The answer can be repeated for its own key only.
    async fn ask(
        &self,
        member: &Server,
        caller: &PrivateKey,
        key: &PrivateKey,
        contact: Instant,
        until: Instant,
        progress: &Progress,
    ) -> Result<Admission, Unanswered> {
        let connection = member.open(caller, contact).await.map_err(Unanswered::NotOpened)?;
        let mtu = self.token.claims.mesh.as_ref().map(|mesh| mesh.mtu);
        let narrow = async { echo::narrow_path(member.address, mtu?).await };
        let (narrow, round_trip_ms) = tokio::join!(narrow, echo::round_trip(member.address));
        let request = self.request(key, round_trip_ms);
        if let Some(largest) = narrow {
            warn!(largest, mtu, "large packets to the cluster are lost");
            self.path_mtu.get_or_init(|| largest);
        }
        progress.step(Step::Admission);
        self.asked.store(true, Ordering::Relaxed);
        let mut answer = connection.join(&request, until).await;
        while answer.as_ref().is_err_and(join_turn::will_pass) && Instant::now() + TURN_MARGIN < self.deadline
        {
            tokio::time::sleep(TURN_INTERVAL).await;
            let connection = member.open(caller, self.deadline).await.map_err(Unanswered::NotOpened)?;
            answer = connection.join(&request, self.deadline).await;
        }
        match answer {
            Err(used) if used.code == ErrorCode::TokenUsed && caller.public() != key.public() => {
                let connection = member.open(key, until).await.map_err(Unanswered::NotOpened)?;
                connection.join(&request, until).await.map_err(Unanswered::Failure)
            }
            answer => answer.map_err(Unanswered::Failure),
        }
    }

    fn invite_key(&self) -> Result<PrivateKey, Failure> {
        self.token.invite_key.reveal().parse().map_err(|_| damaged("inviteKey"))
    }

    fn request(&self, key: &PrivateKey, round_trip_ms: Option<u32>) -> JoinRequest {
        JoinRequest {
            claims: self.token.claims.clone(),
            signature: self.token.signature.clone(),
            public_key: key.public().to_string(),
            name: self.name.clone(),
            endpoint: self.endpoint.clone(),
            lan_address: self.lan_address,
            by: author::current(&self.name),
            round_trip_ms,
            format: Release::CURRENT.format(),
            witness: self.witness,
        }
    }

    fn unreachable(&self, error: NotOpened, timeout: Duration) -> Failure {
        let Initiator { name, endpoint, .. } = &self.token.claims.initiator;
        let is_hidden = matches!(error, NotOpened::NoResponse)
            && self.token.claims.mesh.is_some()
            && endpoint.parse::<SocketAddr>().is_ok_and(|at| is_private(at.ip()));
        let failure = error.failure(name, endpoint, timeout.min(self.timeout));
        if is_hidden { failure.with("kind", "private") } else { failure }
    }
}

/// Why a request for admission has no answer.
enum Unanswered {
    /// It was not sent.
    NotOpened(NotOpened),
    /// The initiator refused, or the answer was lost.
    Failure(Failure),
}

fn address_of(state: &ClusterState, node: NodeId) -> String {
    state.nodes.get(&node).map(|node| node.address.to_string()).unwrap_or_default()
}

fn damaged(field: &str) -> Failure {
    Failure::new(ErrorCode::TokenDamaged).with("reason", "field").with("field", field)
}

/// Reads the file of a join in progress; `None` if it is missing or damaged.
fn read_joining(paths: &Paths) -> Result<Option<Joining>, Failure> {
    let bytes = files::read_secret(&paths.joining())?;
    Ok(bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()))
}

/// The own key: that of an earlier attempt with this token, or a new one.
fn own_key(paths: &Paths, claims: &Claims) -> Result<PrivateKey, Failure> {
    let (path, invite) = (paths.joining(), &claims.invite);
    if let Some(joining) = read_joining(paths)?
        && joining.invite == *invite
        && let Ok(key) = joining.private_key.parse()
    {
        info!(invite, "continuing an earlier attempt with this token");
        return Ok(key);
    }
    let key = PrivateKey::generate().map_err(|error| internal("getrandom", &error))?;
    let joining = Joining {
        invite: invite.clone(),
        private_key: key.to_base64().to_string(),
        mesh: claims.mesh.is_some(),
    };
    let text = Zeroizing::new(serde_json::to_vec(&joining).map_err(|error| internal("joining", &error))?);
    files::write_atomic(&path, &text, 0o600)?;
    Ok(key)
}

/// Writes the files of a member. `config.yml` is last, since its presence makes the node one.
fn write_files(
    paths: &Paths,
    name: &str,
    file: Option<MeshFile>,
    key: PrivateKey,
    admission: &Admission,
) -> Result<Node, Failure> {
    let decode = |text: &Secret<String>| {
        STANDARD.decode(text.reveal()).map(Secret::new).map_err(|error| internal("admission", &error))
    };
    let secret = decode(&admission.secret)?;
    let corosync_key = decode(&admission.corosync_key)?;
    store::save_secret(paths, secret.reveal())?;
    files::write_atomic(&paths.corosync_authkey(), corosync_key.reveal(), 0o400)?;
    store::save_keys(paths, &key)?;
    let (mesh, lan_key) = match file {
        Some(mut file) => {
            if file.endpoint.is_none() {
                let own = admission.state.nodes.get(&admission.node);
                file.endpoint = own.and_then(|node| node.endpoint.clone());
            }
            file.save(paths)?;
            (Some((file, key)), None)
        }
        None => (None, Some(key)),
    };
    store::persist(paths, &admission.state, admission.node)?;
    let isolated = (admission.isolated && mesh.is_some()).then_some(true);
    let config = ConfigFile { isolated, ..ConfigFile::new(&admission.state.cluster, name, mesh.is_some()) };
    config.save(paths)?;
    Ok(Node {
        paths: paths.clone(),
        me: admission.node,
        config,
        mesh,
        lan_key,
        secret: secret.into(),
        state: admission.state.clone(),
    })
}

#[cfg(test)]
mod tests;

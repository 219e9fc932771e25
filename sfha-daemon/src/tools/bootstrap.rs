//! `sfhad bootstrap`: the listed hosts find each other on the mesh's UDP port, and members pass on join tokens.
//!
//! Every host keeps asking the others. Only a host without a cluster listens, since WireGuard has that port on a member.
//! An answer therefore proves that its sender has no cluster, and the first host creates one only if all others answer.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use ipnet::IpNet;
use sfha_core::refusal::invalid;
use sfha_core::state::MAX_NODES;
use sfha_core::state::bootstrap_secret::BootstrapSecret;
use sfha_core::state::command::check_name;
use sfha_proto::bootstrap::{BootstrapParams, NextStep};
use sfha_proto::{ErrorCode, Failure};
use socket2::{Domain, Socket, Type};
use tokio::net::UdpSocket;
use tokio::time::Instant;

use crate::clock::unix_now;
use crate::error::internal;
use crate::lifecycle::init::DEFAULT_PORT;
use crate::lifecycle::setup::node_name;
use crate::mesh::{self, own_endpoint};
use crate::storage::paths::Paths;
use crate::storage::store::Node;

mod asking;
mod exchange;
mod member;
mod newcomer;

/// Time between two questions to the same host.
const ASK_INTERVAL: Duration = Duration::from_millis(500);

/// What all hosts agree on, and this host's deadline.
struct Plan {
    /// Endpoints, sorted: the first host creates the cluster.
    hosts: Vec<String>,
    /// The endpoint of the witness, which is also the last of the `hosts`.
    witness: Option<String>,
    port: u16,
    secret: BootstrapSecret,
    key: exchange::Key,
    deadline: Instant,
}

/// Returns once this host knows its next step. A member first admits the listed hosts that the cluster lacks.
///
/// # Errors
/// `hosts-missing`, `known-host`, `secret-expired`, `already-configured` for another cluster, or a wrong parameter.
pub async fn run(paths: &Paths, params: &BootstrapParams) -> Result<NextStep, Failure> {
    let plan = Plan::new(params)?;
    // The files decide, not the daemon: a member whose daemon is stopped must not answer.
    let Some(node) = Node::load(paths)? else {
        return newcomer::run(&plan, node_name(params.name.as_deref())?).await;
    };
    let name = node.config.node.name;
    if node.state.cluster != params.cluster || node.mesh.is_none() {
        return Err(Failure::new(ErrorCode::AlreadyConfigured)
            .with("cluster", node.state.cluster)
            .with("node", name));
    }
    member::run(&plan, paths).await?;
    Ok(NextStep::Nothing { node: name })
}

impl Plan {
    fn new(params: &BootstrapParams) -> Result<Self, Failure> {
        check_name("cluster", &params.cluster)?;
        let secret = BootstrapSecret::decode(params.secret.reveal())?;
        let network: IpNet = params.network.parse().map_err(|_| invalid("mesh", &params.network, "cidr"))?;
        let port = params.port.unwrap_or(DEFAULT_PORT);
        let endpoint = |host: &String| own_endpoint::complete(&host.trim().to_lowercase(), port);
        let witness = params.witness.as_ref().map(endpoint).transpose()?;
        let listed = params.hosts.iter().filter(|host| !host.trim().is_empty());
        let mut hosts = listed.map(endpoint).collect::<Result<Vec<_>, _>>()?;
        hosts.retain(|host| Some(host) != witness.as_ref());
        hosts.sort_by_key(|host| (host.parse::<SocketAddr>().ok(), host.clone()));
        hosts.dedup();
        if hosts.is_empty() {
            return Err(invalid("hosts", "", "host"));
        }
        hosts.extend(witness.clone());
        if hosts.len() > MAX_NODES {
            return Err(Failure::new(ErrorCode::TooManyNodes).with("limit", MAX_NODES));
        }
        let key = secret.key_for(&format!("{} {} {}", params.cluster, network.trunc(), hosts.join(",")));
        let deadline = Instant::now() + Duration::from_millis(params.timeout_ms.min(u32::MAX.into()));
        Ok(Self { hosts, witness, port, secret, key, deadline })
    }

    fn check_expiry(&self) -> Result<(), Failure> {
        self.secret.check_expiry(unix_now())
    }

    fn missing(&self, hosts: impl IntoIterator<Item = usize>) -> Failure {
        let own_port = format!(":{}", self.port);
        let name = |index: usize| self.hosts[index].strip_suffix(&own_port).unwrap_or(&self.hosts[index]);
        let names: Vec<&str> = hosts.into_iter().map(name).collect();
        Failure::new(ErrorCode::HostsMissing).with("names", names.join(", ")).with("port", self.port)
    }
}

/// A socket for both address families, or for IPv4 if the host has no IPv6. Port 0 is any.
fn open_socket(port: u16) -> Result<UdpSocket, Failure> {
    let bind = |ip: IpAddr| {
        let address = SocketAddr::new(ip, port);
        let socket = Socket::new(Domain::for_address(address), Type::DGRAM, None)?;
        if ip.is_ipv6() {
            socket.set_only_v6(false)?;
        }
        socket.set_nonblocking(true)?;
        socket.bind(&address.into())?;
        UdpSocket::from_std(socket.into())
    };
    let socket = bind(Ipv6Addr::UNSPECIFIED.into()).or_else(|_| bind(Ipv4Addr::UNSPECIFIED.into()));
    socket.map_err(|error| match error.kind() {
        std::io::ErrorKind::AddrInUse => Failure::new(ErrorCode::PortBusy).with("port", port),
        _ => internal("socket", &error),
    })
}

/// The address of a host. A name may not exist yet while its machine is created.
async fn resolve(host: &str) -> Option<SocketAddr> {
    tokio::time::timeout(Duration::from_secs(2), mesh::lookup(host)).await.ok().flatten()
}

#[cfg(test)]
mod tests;

//! The state of this node as far as it can be read. What cannot be read is `None` or missing from its list.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use ipnet::IpNet;
use sfha_proto::Failure;
use sfha_proto::fencing::FencingTest;
use sfha_proto::mesh::MeshStatus;
use sfha_proto::status::ClusterStatus;

use super::packets::Reached;
use super::services::ServiceUnit;
use crate::tools::firewall::databases::Databases;
use crate::tools::firewall::nftables::Ruleset;

#[derive(Debug, Clone, PartialEq)]
pub struct Facts {
    /// Version of this program.
    pub version: String,
    /// Whether this program runs as root.
    pub root: bool,
    /// Name of this node, if it has a cluster.
    pub node: Option<String>,
    /// Whether `config.yml` exists.
    pub configured: bool,
    /// Version of Corosync; `None` if it is not installed.
    pub corosync: Option<String>,
    pub kernel: Kernel,
    pub files: Vec<OwnFile>,
    /// Number of errors in `config.yml`.
    pub config_errors: Option<(PathBuf, usize)>,
    /// `config.yml` with its mode, if other users can read a secret in it.
    pub open_config: Option<(PathBuf, u32)>,
    /// `corosync.conf`, if sfha did not write it.
    pub foreign_corosync_conf: Option<PathBuf>,
    pub disks: Vec<Disk>,
    /// Units, or why systemd does not answer.
    pub units: Result<Vec<Unit>, String>,
    /// What root runs, and other users can change.
    pub open_programs: std::collections::BTreeSet<PathBuf>,
    /// Units of the cluster's services.
    pub services: Vec<ServiceUnit>,
    /// If networkd runs: the file that makes it keep foreign addresses.
    pub networkd: Option<Option<PathBuf>>,
    pub daemon: Option<Daemon>,
    /// Path of the daemon's socket.
    pub socket: PathBuf,
    pub ports: Option<Ports>,
    /// `None` if `nft` is missing or fails.
    pub firewall: Option<Ruleset>,
    /// The hosts file, if it does not have exactly the cluster's names.
    pub outdated_hosts: Option<PathBuf>,
    pub mesh: Option<Mesh>,
    /// Addresses of this node.
    pub addresses: Vec<IpAddr>,
    /// Whether a time service synchronises the clock (adjtimex(2)).
    pub clock_synchronised: Option<bool>,
    /// `None` if fencing is off.
    pub fencing: Option<Fencing>,
    pub peers: Peers,
}

/// The other nodes, and the paths to them.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Peers {
    /// The ports of the other nodes that answer.
    pub reached: Vec<Reached>,
    /// The databases that this node shares with them.
    pub databases: Databases,
    /// MTU of the path to each peer's endpoint.
    pub path_mtus: Vec<(String, u32)>,
    /// Round-trip time to each other node in milliseconds, if Corosync uses only the LAN.
    pub lan_rtts: Vec<(String, f64)>,
    /// Seconds by which each other node's clock is ahead.
    pub clock_offsets: Vec<(String, i64)>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Kernel {
    pub release: String,
    /// Addresses can be tagged (`IFA_PROTO`).
    pub address_tags: bool,
    pub wireguard: bool,
    /// `/dev/net/tun` exists.
    pub tun: bool,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Fencing {
    /// Nodes without a fencing level.
    pub without_levels: Vec<String>,
    /// Nodes whose resources one failure would leave stopped, in spite of their levels.
    pub gaps: Vec<String>,
    /// Test results of all levels of the other nodes.
    pub tests: Vec<FencingTest>,
    /// URLs with certificates, and the days until these expire.
    pub certificates: Vec<(String, i64)>,
    /// The watchdog of this node.
    pub watchdog: Option<Watchdog>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Watchdog {
    pub path: PathBuf,
    pub exists: bool,
    pub timeout_ms: u64,
    /// Why the daemon cannot use it.
    pub failure: Option<Failure>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwnFile {
    pub path: PathBuf,
    /// Whether it contains a secret.
    pub secret: bool,
    /// Whether a node with a cluster needs it.
    pub needed: bool,
    /// Its mode and owner, if it exists.
    pub found: Option<(u32, u32)>,
}

/// A file system that sfha writes to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Disk {
    /// A folder on it.
    pub path: PathBuf,
    /// Free space for root.
    pub free_mib: u64,
    pub read_only: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unit {
    pub name: String,
    /// `active`, `inactive`, `failed`, …
    pub active: String,
    /// `enabled`, `disabled`, …; `None` if it is not installed.
    pub at_boot: Option<String>,
}

/// Answers of the daemon.
#[derive(Debug, Clone, PartialEq)]
pub struct Daemon {
    pub version: String,
    pub status: Option<ClusterStatus>,
    pub mesh: Option<MeshStatus>,
}

/// Local addresses and ports in use.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ports {
    pub udp: Vec<SocketAddr>,
    /// Listening sockets only.
    pub tcp: Vec<SocketAddr>,
    /// Other programs on the port of the daemon.
    pub taken: Vec<Taken>,
}

/// A port that another program uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Taken {
    pub address: SocketAddr,
    /// `UDP` or `TCP`.
    pub protocol: &'static str,
    /// Its name, if it could be read.
    pub program: Option<String>,
}

/// The mesh settings on disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mesh {
    /// Mesh address of this node.
    pub ip: IpAddr,
    pub network: IpNet,
    /// UDP port.
    pub port: u16,
    /// MTU of `wg-sfha`.
    pub mtu: u32,
    /// `HOST:PORT` at which other nodes reach this node.
    pub endpoint: Option<String>,
    /// `mesh.isolated` of `config.yml`.
    pub is_isolated: Option<bool>,
}

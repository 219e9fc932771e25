//! Renders `corosync.conf` from the cluster's state, and parses it. Reads and writes no files.
//!
//! Fixed settings, and why (sources: corosync.conf(5), votequorum(5), and tests with Corosync 3.1.7):
//!
//! - `two_node: 1` with two nodes only. A running Corosync adopts a change of it at a reload.
//! - `wait_for_all` is never written. Without it, it follows `two_node` at every reload. If written, its value at
//!   *start-up* stays until Corosync restarts: two nodes that started with `wait_for_all: 1` keep it when a third
//!   joins, which does not have it. After a loss of quorum, members of the same partition then disagree on whether they
//!   are quorate.
//! - `token_coefficient: 0`: the token timeout does not depend on the number of nodes.
//! - With one link, knet gives it up only after twice the token timeout. Corosync's default is half of the token
//!   timeout: a node that pauses for 0.6 token timeouts loses its link, although it could still have passed the token
//!   on in time. In tests the ring broke in 16 of 40 such pauses, and in none with this setting. There is no other link
//!   to fail over to, and the token timeout detects a dead node.
//! - With two links, `link_mode: active`: both carry all traffic, so no failover has to be detected. In passive mode
//!   the ring broke in 3 of 7 cuts of the first link, with a timeout of half and of a quarter of the token timeout; in
//!   active mode in none of 16.
//! - `knet_mtu` is the size of the largest IP packet: knet subtracts the headers of IP, UDP and its own, and its encryption.
//! - `config_version` must increase with every change: a node that first meets others after its start with a version
//!   below the highest is terminated by its own Corosync.
//! - `state_dir` is in `/run`: see [`super::ring_number`].
//! - The quorum device's heuristics pass on nodes that have resources, so their half wins a split. Not with `lms`, where
//!   they would also let one holder outvote a larger side.
//! - The `name` of the local node is that of the host (`uname -n`). Those of the others begin with `@`, which no host
//!   name does: see [`node_name`].
//!
//! Corosync's parser has no quoting, so values that could end a line are refused, not escaped.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use sfha_core::config::qdevice::{Algorithm, Qdevice, Tls};
use sfha_core::timing::FEW_NODES;

use crate::storage::paths::Paths;

mod parse;
#[cfg(test)]
mod tests;

pub use parse::{ParseError, is_ours, parse};

/// The first characters of every `corosync.conf` that sfha writes.
const HEADER: &str = "# Written by sfha";

/// Longest name of a cluster, in bytes.
pub const MAX_NAME_LEN: usize = 63;

/// Longest name of a node in the file, in bytes. Linux allows 64 for a host name; ours have up to 63 after the `@`.
const MAX_NODE_NAME_LEN: usize = 64;

/// Shortest token timeout, in milliseconds. Corosync requires more than 126 ms with its default of four
/// retransmissions. Below 200 ms, rings were seen to re-form without any fault.
pub const MIN_TOKEN_MS: u32 = 200;

/// Shortest consensus timeout, in milliseconds. It must exceed [`join_ms`].
pub const MIN_CONSENSUS_MS: u32 = 60;

/// Time between two pings of a link by knet, in milliseconds: just below the 200 ms of its timer
/// (`KNET_THREADS_TIMERES`), so that it pings at every tick.
///
/// With a longer interval the links of a node come up at different ticks. When a node comes back, one member then hears
/// it and another does not for longer than the consensus timeout, and the ring of the other members breaks.
const PING_INTERVAL_MS: u32 = 190;

/// Longest token or consensus timeout, in milliseconds.
pub const MAX_TIMEOUT_MS: u32 = 60_000;

/// How fast the loss of a node is detected. A faster profile more easily takes a slow network for a loss.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Profile {
    /// Token 200 ms, consensus 60 ms with few nodes. For physical machines on one switch: a pause of 200 ms, as a
    /// virtual machine has them, costs a node its membership.
    Metal,
    /// Token 300 ms, consensus 100 ms with few nodes. For nodes on one switch with little load.
    Fast,
    /// Token 850 ms, consensus 250 ms with few nodes.
    #[default]
    Lan,
    /// Token 3000 ms, consensus 600 ms with few nodes.
    Wan,
    /// Timeouts set by the operator.
    Custom {
        /// Token timeout in milliseconds, [`MIN_TOKEN_MS`] to [`MAX_TIMEOUT_MS`].
        token_ms: u32,
        /// Consensus timeout in milliseconds, [`MIN_CONSENSUS_MS`] to [`MAX_TIMEOUT_MS`].
        consensus_ms: u32,
    },
}

impl Profile {
    /// The profile that has these timeouts, in milliseconds, in a cluster of `nodes`; `Custom` if no named one has.
    pub fn from_timeouts(token_ms: u32, consensus_ms: u32, nodes: usize) -> Self {
        [Self::Metal, Self::Fast, Self::Lan, Self::Wan]
            .into_iter()
            .find(|p| (p.token_ms(), p.consensus_ms(nodes)) == (token_ms, consensus_ms))
            .unwrap_or(Self::Custom { token_ms, consensus_ms })
    }

    /// Time without the token after which a node counts as lost, in milliseconds.
    pub fn token_ms(self) -> u32 {
        match self {
            Self::Metal => 200,
            Self::Fast => 300,
            Self::Lan => 850,
            Self::Wan => 3000,
            Self::Custom { token_ms, .. } => token_ms,
        }
    }

    /// Time that the survivors in a cluster of `nodes` then have to agree on the new membership, in milliseconds.
    ///
    /// With `lan`, a lost token is resent and the links to a node that comes back are up before that time is over, so
    /// that the ring of the others does not break (docs/decisions/0016).
    pub fn consensus_ms(self, nodes: usize) -> u32 {
        let (few, many) = match self {
            Self::Metal => (60, 240),
            Self::Fast => (100, 360),
            Self::Lan => (250, 1200),
            Self::Wan => (600, 3600),
            Self::Custom { consensus_ms, .. } => (consensus_ms, consensus_ms),
        };
        if nodes > FEW_NODES { many } else { few }
    }

    /// Time from the sudden death of a node to the quorum callback on the survivors, in milliseconds, to within a few
    /// percent.
    pub fn detection_ms(self, nodes: usize) -> u32 {
        self.token_ms().saturating_add(self.consensus_ms(nodes))
    }

    /// By how much the two sides of a split may differ in detecting it, in milliseconds. Before the VIPs of a node that
    /// was not fenced are taken over, this time has to pass.
    pub fn skew_ms(self) -> u32 {
        match self {
            // Its token is held for a shorter time (`hold_ms`), so the two sides differ less.
            Self::Metal => 65,
            Self::Fast | Self::Lan => 80,
            Self::Wan => 300,
            Self::Custom { consensus_ms, .. } => (consensus_ms / 2).clamp(80, 300),
        }
    }

    /// How long the first node of an idle ring holds the token, in milliseconds. The node that had it last misses it
    /// later than the others by up to this time. Corosync's default is 150 ms with a token timeout of 850. A shorter
    /// time costs each node half a percent of a core.
    pub fn hold_ms(self) -> u32 {
        let usual = (self.token_ms() / 21 * 4).saturating_sub(10);
        usual.min(self.skew_ms() - 20)
    }
}

/// Corosync's default consensus timeout for a token timeout, both in milliseconds (corosync.conf(5)).
fn usual_consensus_ms(token_ms: u32) -> u32 {
    token_ms.saturating_add(token_ms / 5)
}

/// Time between two join messages of a node while a ring forms, in milliseconds. Each node sends them to all others:
/// with Corosync's default of 50 ms, sixteen nodes send 4800 messages a second. Shorter than the consensus timeout,
/// after which nodes that have sent none are left out.
fn join_ms(nodes: usize, consensus_ms: u32) -> u32 {
    if nodes > FEW_NODES { 200.min(consensus_ms / 3 * 2) } else { 50 }
}

/// Time without an answer after which knet gives a link up, in milliseconds.
///
/// Links come up again at different times, which breaks a ring whose consensus timeout is shorter than that difference
/// (docs/decisions/0016). Such a profile keeps a single link through short absences.
fn ping_timeout_ms(profile: Profile, has_two_links: bool) -> u32 {
    let usual = profile.token_ms() * 2;
    if has_two_links || profile.consensus_ms(1) > PING_INTERVAL_MS { usual } else { usual.max(30_000) }
}

/// One node of the node list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfNode {
    /// Corosync's node id: not 0, and never reused for another node.
    pub id: u32,
    /// Its name in the file: see [`node_name`].
    pub name: String,
    /// Address on link 0 (the mesh).
    pub ring0: IpAddr,
    /// Address on link 1. Either all nodes have one or none has.
    pub ring1: Option<IpAddr>,
}

/// The variable part of the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CorosyncConf {
    /// Name of the cluster. It allows the same characters as a node's name.
    pub cluster_name: String,
    /// Version of this file; increases with every change. Not 0, which Corosync does not compare.
    pub config_version: u64,
    /// All nodes, in the order in which they are written.
    pub nodes: Vec<ConfNode>,
    /// Timeouts.
    pub profile: Profile,
    /// `knet_mtu` in bytes. `None`: knet detects it.
    pub mtu: Option<u16>,
    /// The quorum device. Written only if the cluster has two nodes or more.
    pub device: Option<ConfDevice>,
}

/// `quorum.device`, of model `net`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfDevice {
    /// Its settings.
    #[serde(flatten)]
    pub qdevice: Qdevice,
    /// Time without an answer after which its vote is lost, in milliseconds.
    pub timeout_ms: u32,
}

/// Why a configuration cannot be rendered.
#[allow(missing_docs, reason = "the messages describe the variants")]
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidConf {
    #[error("no node")]
    NoNode,
    #[error("bad host or port of the quorum device: {0:?}")]
    BadDevice(String),
    #[error("config_version is 0")]
    NoVersion,
    #[error("bad name {0:?}")]
    BadName(String),
    #[error("node {0} has the id 0")]
    ZeroId(String),
    #[error("{0} occurs twice")]
    Duplicate(String),
    #[error("{0} cannot be the address of a node")]
    BadAddress(IpAddr),
    #[error("node {0} differs from the others in having an address on link 1 or not")]
    UnevenLinks(String),
    #[error("node {0} has an address of another family than the others on link {1}")]
    MixedFamilies(String, u8),
    #[error("token timeout of {0} ms is out of range")]
    Token(u32),
    #[error("consensus timeout of {0} ms is out of range")]
    Consensus(u32),
    #[error("MTU of {0} is too small")]
    Mtu(u16),
}

impl CorosyncConf {
    /// Checks everything that Corosync would refuse or misread.
    pub fn validate(&self) -> Result<(), InvalidConf> {
        check_name(&self.cluster_name)?;
        if self.config_version == 0 {
            return Err(InvalidConf::NoVersion);
        }
        let first = self.nodes.first().ok_or(InvalidConf::NoNode)?;
        let mut seen = BTreeSet::new();
        for node in &self.nodes {
            if !is_node_name(&node.name) {
                return Err(InvalidConf::BadName(node.name.clone()));
            }
            if node.id == 0 {
                return Err(InvalidConf::ZeroId(node.name.clone()));
            }
            if node.ring1.is_some() != first.ring1.is_some() {
                return Err(InvalidConf::UnevenLinks(node.name.clone()));
            }
            let links = [(Some(node.ring0), Some(first.ring0), 0), (node.ring1, first.ring1, 1)];
            for (address, reference, link) in links {
                if address.map(|a| a.is_ipv4()) != reference.map(|a| a.is_ipv4()) {
                    return Err(InvalidConf::MixedFamilies(node.name.clone(), link));
                }
            }
            let addresses = [Some(node.ring0), node.ring1].into_iter().flatten();
            for address in addresses.clone() {
                if address.is_unspecified() || address.is_multicast() {
                    return Err(InvalidConf::BadAddress(address));
                }
            }
            let keys = [format!("id {}", node.id), format!("name {}", node.name)].into_iter();
            for key in keys.chain(addresses.map(|a| format!("address {a}"))) {
                if !seen.insert(key.clone()) {
                    return Err(InvalidConf::Duplicate(key));
                }
            }
        }
        let (token, consensus) = (self.profile.token_ms(), self.profile.consensus_ms(self.nodes.len()));
        if !(MIN_TOKEN_MS..=MAX_TIMEOUT_MS).contains(&token) {
            return Err(InvalidConf::Token(token));
        }
        if !(MIN_CONSENSUS_MS..=MAX_TIMEOUT_MS).contains(&consensus) {
            return Err(InvalidConf::Consensus(consensus));
        }
        if let Some(device) = &self.device
            && device.qdevice.check().is_err()
        {
            return Err(InvalidConf::BadDevice(device.qdevice.host.clone()));
        }
        match self.mtu {
            Some(mtu) if mtu < 576 => Err(InvalidConf::Mtu(mtu)),
            _ => Ok(()),
        }
    }

    /// Whether one of two nodes may go on alone once both have met. The vote of a quorum device replaces this rule.
    pub fn two_node(&self) -> bool {
        self.nodes.len() == 2 && self.device.is_none()
    }

    /// The device, unless the node is alone: it then has quorum by itself, and must not lose it with the device.
    fn device(&self) -> Option<&ConfDevice> {
        self.device.as_ref().filter(|_| self.nodes.len() > 1)
    }

    /// `ip_version`: exactly the families in use, since it also restricts literal addresses.
    fn ip_version(&self) -> &'static str {
        let mut addresses = self.nodes.iter().flat_map(|n| [Some(n.ring0), n.ring1]).flatten();
        match (addresses.clone().any(|a| a.is_ipv4()), addresses.any(|a| a.is_ipv6())) {
            (true, false) => "ipv4",
            (false, true) => "ipv6",
            _ => "ipv4-6",
        }
    }
}

/// The `name` of a node in the file of the host `host`. `local`: the node is this host.
///
/// Corosync takes the first node with the host's name for the local one. If there is none it looks for the local
/// address, but first does a reverse lookup of every local address, which takes up to 20 s if the DNS server is silent
/// (`find_local_node` in totemconfig.c). Node names are free here, and cloned machines share a host name.
pub fn node_name(name: &str, local: bool, host: &str) -> String {
    if local && !host.starts_with('@') && is_node_name(host) { host.to_owned() } else { format!("@{name}") }
}

/// Renders the file. The same input gives the same text.
pub fn render(conf: &CorosyncConf) -> Result<String, InvalidConf> {
    conf.validate()?;
    let mut out = format!("{HEADER} from the cluster's state; changes made here are overwritten.\n");
    // Writing to a String cannot fail.
    let _ = write_sections(&mut out, conf);
    Ok(out)
}

fn write_sections(out: &mut String, conf: &CorosyncConf) -> std::fmt::Result {
    writeln!(out, "totem {{")?;
    writeln!(out, "    version: 2")?;
    writeln!(out, "    cluster_name: {}", conf.cluster_name)?;
    writeln!(out, "    config_version: {}", conf.config_version)?;
    writeln!(out, "    transport: knet")?;
    writeln!(out, "    crypto_cipher: aes256")?;
    writeln!(out, "    crypto_hash: sha256")?;
    let two_links = conf.nodes.iter().any(|node| node.ring1.is_some());
    writeln!(out, "    link_mode: {}", if two_links { "active" } else { "passive" })?;
    writeln!(out, "    ip_version: {}", conf.ip_version())?;
    writeln!(out, "    token: {}", conf.profile.token_ms())?;
    writeln!(out, "    token_coefficient: 0")?;
    let consensus = conf.profile.consensus_ms(conf.nodes.len());
    writeln!(out, "    consensus: {consensus}")?;
    writeln!(out, "    join: {}", join_ms(conf.nodes.len(), consensus))?;
    writeln!(out, "    hold: {}", conf.profile.hold_ms())?;
    if let Some(mtu) = conf.mtu {
        writeln!(out, "    knet_mtu: {mtu}")?;
    }
    for link in 0..=u8::from(two_links) {
        // Both must be set, or neither.
        writeln!(out, "    interface {{")?;
        writeln!(out, "        linknumber: {link}")?;
        writeln!(out, "        knet_ping_interval: {PING_INTERVAL_MS}")?;
        writeln!(out, "        knet_ping_timeout: {}", ping_timeout_ms(conf.profile, two_links))?;
        writeln!(out, "    }}")?;
    }
    writeln!(out, "}}\n\nquorum {{")?;
    writeln!(out, "    provider: corosync_votequorum")?;
    if conf.two_node() {
        writeln!(out, "    two_node: 1")?;
    }
    if let Some(device) = conf.device() {
        write_device(out, device, conf.nodes.len())?;
    }
    writeln!(out, "}}\n\nnodelist {{")?;
    for node in &conf.nodes {
        writeln!(out, "    node {{")?;
        writeln!(out, "        nodeid: {}", node.id)?;
        writeln!(out, "        name: {}", node.name)?;
        writeln!(out, "        ring0_addr: {}", node.ring0)?;
        if let Some(ring1) = node.ring1 {
            writeln!(out, "        ring1_addr: {ring1}")?;
        }
        writeln!(out, "    }}")?;
    }
    writeln!(out, "}}\n\nsystem {{")?;
    writeln!(out, "    state_dir: {}", Paths::system().corosync_state().display())?;
    writeln!(out, "}}\n\nlogging {{")?;
    writeln!(out, "    to_stderr: no")?;
    writeln!(out, "    to_logfile: no")?;
    writeln!(out, "    to_syslog: yes")?;
    writeln!(out, "}}")
}

fn write_device(out: &mut String, device: &ConfDevice, nodes: usize) -> std::fmt::Result {
    let ConfDevice { qdevice, timeout_ms } = device;
    let algorithm = match qdevice.algorithm {
        Algorithm::Ffsplit => "ffsplit",
        Algorithm::Lms => "lms",
    };
    let tls = match qdevice.tls {
        Tls::Off => "off",
        Tls::On => "on",
        Tls::Required => "required",
    };
    writeln!(out, "    device {{")?;
    writeln!(out, "        model: net")?;
    writeln!(out, "        votes: {}", qdevice.votes(nodes))?;
    writeln!(out, "        timeout: {timeout_ms}")?;
    writeln!(out, "        net {{")?;
    writeln!(out, "            host: {}", qdevice.host)?;
    writeln!(out, "            port: {}", qdevice.port)?;
    writeln!(out, "            algorithm: {algorithm}")?;
    writeln!(out, "            tls: {tls}")?;
    writeln!(out, "        }}")?;
    if qdevice.algorithm == Algorithm::Ffsplit {
        writeln!(out, "        heuristics {{")?;
        writeln!(out, "            mode: sync")?;
        writeln!(out, "            exec_holder: /usr/bin/test -e {}", Paths::system().holder().display())?;
        writeln!(out, "        }}")?;
    }
    writeln!(out, "    }}")
}

/// Whether the file can hold this name. Host names can contain almost any character (sethostname(2)).
fn is_node_name(name: &str) -> bool {
    let fits = (1..=MAX_NODE_NAME_LEN).contains(&name.len());
    fits && name.bytes().all(|b| b.is_ascii_graphic() && b != b'{')
}

fn check_name(name: &str) -> Result<(), InvalidConf> {
    let fits = !name.is_empty() && name.len() <= MAX_NAME_LEN;
    let clean = name.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'_' | b'-'));
    if fits && clean { Ok(()) } else { Err(InvalidConf::BadName(name.to_owned())) }
}

//! Renders `corosync.conf` from the cluster's state. Reads and writes no files.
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
//! - `merge`: the first node of a ring looks for other rings at this interval, also if none is missing.
//! - `blackbox: off` saves 8 MiB of locked memory, and the trace that `corosync-blackbox` would show.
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

use sfha_core::config::qdevice::{Algorithm, Qdevice, Tls};
use sfha_core::timing::{FEW_NODES, Profile, Timing, millis};

use crate::storage::paths::Paths;

#[cfg(test)]
mod tests;

/// The first characters of every `corosync.conf` that sfha writes.
const HEADER: &str = "# Written by sfha";

/// Longest name of a cluster, in bytes.
pub const MAX_NAME_LEN: usize = 63;

/// Longest name of a node in the file, in bytes. Linux allows 64 for a host name; ours have up to 63 after the `@`.
const MAX_NODE_NAME_LEN: usize = 64;

/// Largest message of Corosync's flow control, which knet splits into packets. By default it has 64 KiB.
const MESSAGE_BYTES: usize = 8192;

/// What a node sends to all others together before it passes the token on: half of the 500 packets of a tunnel's queue.
const BURST_BYTES: usize = 280 << 10;

/// The token follows these messages, and is dropped if they fill a queue. Each new ring would then repeat them, and fail.
fn max_messages(timing: Timing) -> usize {
    BURST_BYTES / MESSAGE_BYTES / (timing.nodes.max(3) - 1)
}

/// knet's timer, in milliseconds (`KNET_THREADS_TIMERES`).
const KNET_TICK_MS: u64 = 200;

/// After a message, the token goes round this often before it rests. Corosync's default is 30.
const IDLE_ROUNDS: u32 = 2;

/// knet pings each link at one of this many ticks.
///
/// The links of a node that comes back are up at times that differ by as much. If one member hears it and another does
/// not for longer than the consensus timeout, the ring of the other members breaks.
fn ping_ticks(timing: Timing) -> u64 {
    (millis(timing.consensus()) * 2 / 3 / KNET_TICK_MS).clamp(1, 4)
}

/// Time between two join messages of a node while a ring forms, in milliseconds. Each node sends them to all others:
/// with Corosync's default of 50 ms, sixteen nodes send 4800 messages a second. Shorter than the consensus timeout,
/// after which nodes that have sent none are left out.
fn join_ms(timing: Timing) -> u64 {
    if timing.nodes > FEW_NODES { 200.min(millis(timing.consensus()) / 3 * 2) } else { 50 }
}

/// Time without an answer after which knet gives a link up, in milliseconds.
///
/// Links come up again at different times, which breaks a ring whose consensus timeout is shorter than that difference
/// (docs/decisions/0016). Such a profile keeps a single link through short absences.
fn ping_timeout_ms(timing: Timing, has_two_links: bool) -> u64 {
    // A link outlasts as many lost pings as with `lan` and few nodes.
    let lost_pings = if ping_ticks(timing) > 1 { 8 * ping_ticks(timing) * KNET_TICK_MS } else { 0 };
    let usual = lost_pings.max(millis(timing.token()) * 2);
    if has_two_links || millis(timing.with_few_nodes().consensus()) > KNET_TICK_MS {
        usual
    } else {
        usual.max(30_000)
    }
}

/// One node of the node list.
#[derive(Debug, Clone, PartialEq, Eq)]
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
#[derive(Debug, Clone, PartialEq, Eq)]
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
    pub device: Option<Qdevice>,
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
        if let Some(device) = &self.device
            && device.check().is_err()
        {
            return Err(InvalidConf::BadDevice(device.host.clone()));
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
    fn device(&self) -> Option<&Qdevice> {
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

/// Whether sfha wrote this file.
pub fn is_ours(text: &str) -> bool {
    text.starts_with(HEADER)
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
    let timing = Timing { profile: conf.profile, nodes: conf.nodes.len(), has_device: conf.device.is_some() };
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
    writeln!(out, "    token: {}", millis(timing.token()))?;
    writeln!(out, "    token_coefficient: 0")?;
    writeln!(out, "    consensus: {}", millis(timing.consensus()))?;
    writeln!(out, "    join: {}", join_ms(timing))?;
    writeln!(out, "    hold: {}", millis(timing.token_hold()))?;
    writeln!(out, "    seqno_unchanged_const: {IDLE_ROUNDS}")?;
    writeln!(out, "    merge: {}", ping_ticks(timing).max(2) * KNET_TICK_MS)?;
    writeln!(out, "    netmtu: {MESSAGE_BYTES}")?;
    writeln!(out, "    max_messages: {}", max_messages(timing))?;
    if let Some(mtu) = conf.mtu {
        writeln!(out, "    knet_mtu: {mtu}")?;
    }
    for link in 0..=u8::from(two_links) {
        // Both must be set, or neither. The interval ends just before a tick.
        writeln!(out, "    interface {{")?;
        writeln!(out, "        linknumber: {link}")?;
        writeln!(out, "        knet_ping_interval: {}", ping_ticks(timing) * KNET_TICK_MS - 10)?;
        writeln!(out, "        knet_ping_timeout: {}", ping_timeout_ms(timing, two_links))?;
        if ping_ticks(timing) > 1 {
            writeln!(out, "        knet_pong_count: 1")?;
        }
        writeln!(out, "    }}")?;
    }
    writeln!(out, "}}\n\nquorum {{")?;
    writeln!(out, "    provider: corosync_votequorum")?;
    if conf.two_node() {
        writeln!(out, "    two_node: 1")?;
    }
    if let Some(device) = conf.device() {
        write_device(out, device, timing)?;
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
    writeln!(out, "    blackbox: off")?;
    writeln!(out, "}}")
}

fn write_device(out: &mut String, qdevice: &Qdevice, timing: Timing) -> std::fmt::Result {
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
    writeln!(out, "        votes: {}", qdevice.votes(timing.nodes))?;
    writeln!(out, "        timeout: {}", millis(timing.device_timeout()))?;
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

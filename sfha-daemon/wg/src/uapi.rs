//! The configuration protocol of userspace WireGuard devices.
//!
//! Source: "Configuration Protocol" in <https://www.wireguard.com/xplatform/>. A client sends an operation (`get=1`
//! or `set=1`), further lines, and an empty line. The answer consists of lines, `errno=N` and an empty line.
//!
//! [`parse`] and [`render`] are pure functions, so that they can be fuzzed, and never panic. Errors do not contain
//! the invalid value, because it may be a key.

use std::fmt::{self, Write as _};
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, SystemTime};

use ipnet::IpNet;
use zeroize::Zeroizing;

/// Maximum size of a request, in bytes: about 4000 peers with two networks each.
pub const MAX_REQUEST_BYTES: usize = 1 << 20;

/// A private or preshared key.
pub type Secret = sfha_proto::Secret<[u8; 32]>;

/// The public key of a peer, which identifies it.
pub type PublicKey = [u8; 32];

/// A request.
#[derive(Debug, PartialEq, Eq)]
pub enum Request {
    /// `get=1`: read the device's state.
    Get,
    /// `set=1`: change the given settings.
    Set(Set),
}

/// The changes of a `set=1` request. `None` keeps the current value.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Set {
    /// A new private key, or its removal.
    pub private_key: Option<KeyChange>,
    /// UDP port; 0 lets the kernel choose.
    pub listen_port: Option<u16>,
    /// `SO_MARK` of outgoing datagrams; 0 removes it.
    pub fwmark: Option<u32>,
    /// Remove all peers that are not in the request.
    pub replace_peers: bool,
    /// In the order of the request: a network listed for several peers goes to the last one.
    pub peers: Vec<PeerChange>,
}

/// A change of a key.
#[derive(Debug, PartialEq, Eq)]
pub enum KeyChange {
    /// All zeros in the protocol.
    Remove,
    /// A new key.
    Set(Secret),
}

/// Changes to one peer.
#[derive(Debug, PartialEq, Eq)]
pub struct PeerChange {
    /// The peer.
    pub public_key: PublicKey,
    /// Remove the peer; all other fields are ignored.
    pub remove: bool,
    /// Ignore the change if the peer does not exist.
    pub update_only: bool,
    /// The preshared key, or its removal.
    pub preshared_key: Option<KeyChange>,
    /// The address to use until packets arrive from another one.
    pub endpoint: Option<SocketAddr>,
    /// Keepalive interval in seconds; 0 disables keepalives.
    pub keepalive: Option<u16>,
    /// Remove the peer's current networks first.
    pub replace_allowed_ips: bool,
    /// In the order of the request.
    pub allowed_ips: Vec<AllowedIpChange>,
}

/// An `allowed_ip=` line. The host bits of the network are zero.
#[derive(Debug, PartialEq, Eq)]
pub enum AllowedIpChange {
    /// Route the network to this peer only.
    Add(IpNet),
    /// `allowed_ip=-…`: remove the network from this peer, if it has it.
    Remove(IpNet),
}

impl PeerChange {
    fn new(public_key: PublicKey) -> Self {
        Self {
            public_key,
            remove: false,
            update_only: false,
            preshared_key: None,
            endpoint: None,
            keepalive: None,
            replace_allowed_ips: false,
            allowed_ips: Vec::new(),
        }
    }
}

/// Why a request is invalid. For the log; the answer contains only `errno=22` (`EINVAL`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ParseError {
    /// Not UTF-8.
    #[error("not text")]
    Encoding,
    /// The first line is neither `get=1` nor `set=1`.
    #[error("unknown operation")]
    Operation,
    /// A `get=1` request has further lines.
    #[error("line {line}: a get request has no further lines")]
    Trailing {
        /// Line number, from 1.
        line: usize,
    },
    /// The line contains no `=`.
    #[error("line {line}: no key and value")]
    NoPair {
        /// Line number, from 1.
        line: usize,
    },
    /// The key is unknown or not allowed here.
    #[error("line {line}: unknown or misplaced key")]
    Key {
        /// Line number, from 1.
        line: usize,
    },
    /// The value is invalid for its key.
    #[error("line {line}: invalid {key}")]
    Value {
        /// Line number, from 1.
        line: usize,
        /// The key.
        key: &'static str,
    },
}

/// Parses a request, with or without the empty line at its end.
///
/// # Errors
/// The first error. An invalid request is rejected completely.
pub fn parse(request: &[u8]) -> Result<Request, ParseError> {
    let text = std::str::from_utf8(request).map_err(|_| ParseError::Encoding)?;
    let text = text.trim_end_matches('\n');
    let mut lines = text.split('\n').zip(1..);
    match lines.next() {
        Some(("get=1", _)) => match lines.next() {
            Some((_, line)) => Err(ParseError::Trailing { line }),
            None => Ok(Request::Get),
        },
        Some(("set=1", _)) => parse_set(lines).map(Request::Set),
        _ => Err(ParseError::Operation),
    }
}

fn parse_set<'a>(lines: impl Iterator<Item = (&'a str, usize)>) -> Result<Set, ParseError> {
    let mut set = Set::default();
    for (text, line) in lines {
        let (key, value) = text.split_once('=').ok_or(ParseError::NoPair { line })?;
        let bad = |key| ParseError::Value { line, key };
        if key == "public_key" {
            set.peers.push(PeerChange::new(*key_bytes(value).ok_or(bad("public_key"))?));
        } else if let Some(peer) = set.peers.last_mut() {
            parse_peer(peer, key, value, line)?;
        } else {
            match key {
                "private_key" => set.private_key = Some(key_change(value).ok_or(bad("private_key"))?),
                "listen_port" => set.listen_port = Some(number(value).ok_or(bad("listen_port"))?),
                "fwmark" => set.fwmark = Some(number(value).ok_or(bad("fwmark"))?),
                "replace_peers" => set.replace_peers = flag(value).ok_or(bad("replace_peers"))?,
                _ => return Err(ParseError::Key { line }),
            }
        }
    }
    Ok(set)
}

fn parse_peer(peer: &mut PeerChange, key: &str, value: &str, line: usize) -> Result<(), ParseError> {
    let bad = |key| ParseError::Value { line, key };
    match key {
        "remove" => peer.remove = flag(value).ok_or(bad("remove"))?,
        "update_only" => peer.update_only = flag(value).ok_or(bad("update_only"))?,
        "preshared_key" => peer.preshared_key = Some(key_change(value).ok_or(bad("preshared_key"))?),
        "endpoint" => peer.endpoint = Some(value.parse().map_err(|_| bad("endpoint"))?),
        "persistent_keepalive_interval" => {
            peer.keepalive = Some(number(value).ok_or(bad("persistent_keepalive_interval"))?);
        }
        "replace_allowed_ips" => peer.replace_allowed_ips = flag(value).ok_or(bad("replace_allowed_ips"))?,
        "allowed_ip" => peer.allowed_ips.push(allowed_ip(value).ok_or(bad("allowed_ip"))?),
        "protocol_version" if value == "1" => {}
        "protocol_version" => return Err(bad("protocol_version")),
        _ => return Err(ParseError::Key { line }),
    }
    Ok(())
}

fn allowed_ip(value: &str) -> Option<AllowedIpChange> {
    let (remove, value) = match value.strip_prefix('-') {
        Some(rest) => (true, rest),
        None => (false, value),
    };
    let (address, length) = value.split_once('/')?;
    let network = IpNet::new(address.parse::<IpAddr>().ok()?, number(length)?).ok()?.trunc();
    Some(if remove { AllowedIpChange::Remove(network) } else { AllowedIpChange::Add(network) })
}

/// The protocol allows only `true`.
fn flag(value: &str) -> Option<bool> {
    (value == "true").then_some(true)
}

/// Accepts decimal digits only: no sign, no space.
fn number<N: std::str::FromStr>(value: &str) -> Option<N> {
    value.bytes().all(|b| b.is_ascii_digit()).then(|| value.parse().ok())?
}

fn key_change(value: &str) -> Option<KeyChange> {
    let bytes = key_bytes(value)?;
    Some(if *bytes == [0; 32] { KeyChange::Remove } else { KeyChange::Set(bytes.into()) })
}

fn key_bytes(hex: &str) -> Option<Zeroizing<[u8; 32]>> {
    let digit = |byte: u8| char::from(byte).to_digit(16).and_then(|d| u8::try_from(d).ok());
    let hex = hex.as_bytes();
    if hex.len() != 64 {
        return None;
    }
    let mut bytes = Zeroizing::new([0; 32]);
    for (byte, &[high, low]) in bytes.iter_mut().zip(hex.as_chunks().0) {
        *byte = digit(high)? << 4 | digit(low)?;
    }
    Some(bytes)
}

/// The answer to `get=1` about a device.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct DeviceInfo {
    /// The private key, if set.
    pub private_key: Option<Secret>,
    /// The UDP port, if open.
    pub listen_port: Option<u16>,
    /// `SO_MARK`, if set.
    pub fwmark: Option<u32>,
    /// All peers.
    pub peers: Vec<PeerInfo>,
}

/// The answer to `get=1` about a peer.
#[derive(Debug, PartialEq, Eq)]
pub struct PeerInfo {
    /// The peer's key.
    pub public_key: PublicKey,
    /// The preshared key, if set.
    pub preshared_key: Option<Secret>,
    /// Source address of its last packet, or the configured address.
    pub endpoint: Option<SocketAddr>,
    /// Keepalive interval in seconds.
    pub keepalive: Option<u16>,
    /// Time of the last handshake.
    pub last_handshake: Option<SystemTime>,
    /// Bytes received.
    pub rx_bytes: u64,
    /// Bytes sent.
    pub tx_bytes: u64,
    /// Networks routed to it.
    pub allowed_ips: Vec<IpNet>,
}

/// Renders the complete answer to `get=1`.
pub fn render(device: &DeviceInfo) -> Zeroizing<String> {
    // Reserve enough memory: growing the string would leave copies of keys in freed memory.
    let networks: usize = device.peers.iter().map(|peer| peer.allowed_ips.len()).sum();
    let mut out = Zeroizing::new(String::with_capacity(256 + 640 * device.peers.len() + 64 * networks));
    if let Some(key) = &device.private_key {
        pair(&mut out, "private_key", Hex(key.reveal()));
    }
    if let Some(port) = device.listen_port {
        pair(&mut out, "listen_port", port);
    }
    if let Some(mark) = device.fwmark {
        pair(&mut out, "fwmark", mark);
    }
    for peer in &device.peers {
        pair(&mut out, "public_key", Hex(&peer.public_key));
        if let Some(key) = &peer.preshared_key {
            pair(&mut out, "preshared_key", Hex(key.reveal()));
        }
        pair(&mut out, "protocol_version", 1);
        if let Some(endpoint) = peer.endpoint {
            pair(&mut out, "endpoint", endpoint);
        }
        let since_epoch = peer.last_handshake.and_then(|at| at.duration_since(SystemTime::UNIX_EPOCH).ok());
        let since_epoch = since_epoch.unwrap_or(Duration::ZERO);
        pair(&mut out, "last_handshake_time_sec", since_epoch.as_secs());
        pair(&mut out, "last_handshake_time_nsec", since_epoch.subsec_nanos());
        pair(&mut out, "tx_bytes", peer.tx_bytes);
        pair(&mut out, "rx_bytes", peer.rx_bytes);
        pair(&mut out, "persistent_keepalive_interval", peer.keepalive.unwrap_or(0));
        for network in &peer.allowed_ips {
            pair(&mut out, "allowed_ip", network);
        }
    }
    out.push_str(&errno(0));
    out
}

/// The answer to a `set=1` or invalid request: 0, or an error number (errno(3)).
///
/// The number is negated, as in wireguard-go and as expected by `wg`.
pub fn errno(number: i32) -> String {
    format!("errno={}\n\n", number.saturating_neg())
}

fn pair(out: &mut String, key: &str, value: impl fmt::Display) {
    // Writing to a String cannot fail.
    let _ = writeln!(out, "{key}={value}");
}

struct Hex<'a>(&'a [u8; 32]);

impl fmt::Display for Hex<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

#[cfg(test)]
mod tests;

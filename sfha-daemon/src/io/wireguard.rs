//! The mesh interface: provided by the kernel if it supports WireGuard, otherwise by a separate process (`sfha-wg`).
//!
//! Both are configured through `wireguard-control`, whose calls block without a timeout and may start programs. So
//! every call runs on a blocking thread with a time limit, one at a time per [`Device`], and [`forbid_programs`] must
//! be called first.
//!
//! The data plane outlives the daemon: [`Device::ensure`] adopts an interface that is up, and [`Device::sync_peers`]
//! changes only what differs, so that a restart of sfhad interrupts no traffic.
//!
//! No send through the interface fails, whichever peers it has: see `placeholders`.
//!
//! To rotate a node's key, the other nodes first add the new key as a peer with an endpoint, *without* keepalive and
//! allowed IPs. Then call [`Device::set_private_key`] on the node. When that has returned (or, on the other nodes,
//! when [`Device::wait_for_handshake`] has seen the new key), call [`Device::sync_peers`] with the allowed IPs moved
//! to the new key. The node whose key changes must initiate the handshakes. If its peer does so at the same time,
//! because of a keepalive or traffic, both may have to wait for 5 s (`REKEY_TIMEOUT` of the WireGuard paper, §6.1).

use std::net::SocketAddr;
use std::time::SystemTime;

use ipnet::IpNet;

mod changes;
mod convert;
mod device;
mod error;
mod key;
mod link;
mod placeholders;

pub use self::changes::{AllowedIps, Changes, PeerChange};
pub use self::device::Device;
pub use self::error::WireguardError;
pub use self::key::{KeyError, PrivateKey, PublicKey};

/// Read by `wireguard-control` and by `wg-quick`.
const PROGRAM_VARIABLE: &str = "WG_USERSPACE_IMPLEMENTATION";
const NO_PROGRAM: &str = "/nonexistent/sfha-starts-no-program";

/// Prevents `wireguard-control` from starting `wireguard-go`, which it does if the socket of a userspace device is
/// missing.
///
/// # Safety
/// As [`std::env::set_var`]: call it at the beginning of `main`, before starting any thread.
pub unsafe fn forbid_programs() {
    // SAFETY: guaranteed by the caller.
    unsafe { std::env::set_var(PROGRAM_VARIABLE, NO_PROGRAM) };
}

/// The WireGuard implementation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Backend {
    /// The kernel module.
    Kernel,
    /// The process `sfha-wg`.
    Userspace,
}

/// The desired configuration of a peer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Peer {
    /// The peer's key, which identifies it.
    pub public_key: PublicKey,
    /// Its address, if known.
    pub endpoint: Option<SocketAddr>,
    /// Networks routed to it. Each network belongs to one peer; if listed for several, to the last one.
    pub allowed_ips: Vec<IpNet>,
    /// Keepalive interval in seconds.
    pub keepalive: Option<u16>,
}

/// The current state of a peer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerStatus {
    /// The peer's key, which identifies it.
    pub public_key: PublicKey,
    /// Source address of its last packet, or the configured address.
    pub endpoint: Option<SocketAddr>,
    /// Networks routed to it.
    pub allowed_ips: Vec<IpNet>,
    /// Time of the last handshake, with a resolution of a second for [`Backend::Userspace`].
    pub latest_handshake: Option<SystemTime>,
    /// Bytes received.
    pub rx_bytes: u64,
    /// Bytes sent.
    pub tx_bytes: u64,
    /// Keepalive interval in seconds.
    pub keepalive: Option<u16>,
}

/// The current state of a device.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeviceStatus {
    /// The public key, if a private key is set.
    pub public_key: Option<PublicKey>,
    /// The UDP port, if the device listens.
    pub port: Option<u16>,
    /// All peers, sorted by key.
    pub peers: Vec<PeerStatus>,
}

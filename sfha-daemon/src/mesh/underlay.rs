//! The network below the mesh: its MTU, and this node's address on it.

use std::net::{IpAddr, SocketAddr};

use sfha_core::refusal::invalid;
use sfha_proto::Failure;
use tracing::warn;

use crate::error::internal;
use crate::io::netlink::Netlink;
use crate::io::wireguard::{Backend, Device};
use crate::mesh::own_endpoint;
use crate::storage::paths::INTERFACE;

/// Bytes that WireGuard adds to a packet over IPv6: 40 for IPv6, 8 for UDP, 16 for its header and 16 for the tag.
/// Over IPv4, it is 20 less, but a peer may be reached by either.
pub const WIREGUARD_OVERHEAD_BYTES: u32 = 80;

/// Largest default MTU of the mesh. It suits an MTU of 1500, the usual one on the Internet, even if this node's link
/// has a larger one.
const MAX_DEFAULT_MTU: u32 = 1420;

/// Minimum MTU for IPv6 (RFC 8200 § 5).
const MIN_MTU: u32 = 1280;

/// Largest MTU of the userspace device: its buffers of 4096 bytes also contain WireGuard's header and tag.
const MAX_USERSPACE_MTU: u32 = 4000;

/// Rejects an MTU that is too large for the device.
///
/// # Errors
/// `invalid-parameter`.
pub fn check_backend(device: &Device, mtu: u32) -> Result<(), Failure> {
    match device.backend() {
        Backend::Userspace if mtu > MAX_USERSPACE_MTU => {
            Err(invalid("mtu", &mtu.to_string(), "mtu-userspace"))
        }
        Backend::Userspace | Backend::Kernel => Ok(()),
    }
}

/// As much of that MTU as the device can have.
#[must_use]
pub fn supported(device: &Device, mtu: u32) -> u32 {
    match device.backend() {
        Backend::Userspace => mtu.min(MAX_USERSPACE_MTU),
        Backend::Kernel => mtu,
    }
}

/// The mesh MTU for an underlay with this MTU.
#[must_use]
pub fn fitting(underlay: u32) -> u32 {
    underlay.saturating_sub(WIREGUARD_OVERHEAD_BYTES).clamp(MIN_MTU, MAX_DEFAULT_MTU)
}

/// The default MTU of the mesh.
pub async fn mesh_mtu(netlink: &Netlink, endpoint: Option<&str>) -> Result<u32, Failure> {
    Ok(mtu(netlink, endpoint).await?.map_or(MAX_DEFAULT_MTU, fitting))
}

/// Logs a warning if packets of the mesh are too large for this node's link.
pub async fn warn_if_tight(netlink: &Netlink, endpoint: Option<&str>, mesh_mtu: u32) {
    if let Ok(Some(underlay)) = mtu(netlink, endpoint).await
        && underlay < mesh_mtu.saturating_add(WIREGUARD_OVERHEAD_BYTES)
    {
        warn!(
            underlay,
            mesh = mesh_mtu,
            overhead = WIREGUARD_OVERHEAD_BYTES,
            "the mesh's packets are too large for this link and will be fragmented"
        );
    }
}

/// MTU of the interface with the endpoint's address, or of the one used for connections to the outside.
async fn mtu(netlink: &Netlink, endpoint: Option<&str>) -> Result<Option<u32>, Failure> {
    let own = match endpoint.and_then(|endpoint| endpoint.parse::<SocketAddr>().ok()) {
        Some(endpoint) => interface_with(netlink, endpoint.ip()).await?,
        None => None,
    };
    let interface = match (own, own_endpoint::detect(netlink).await?) {
        (Some(own), _) => Some(own),
        (None, Some(ip)) => interface_with(netlink, ip).await?,
        (None, None) => None,
    };
    let Some(interface) = interface else { return Ok(None) };
    let link = netlink.link_info(&interface).await.map_err(|error| internal("link", &error))?;
    Ok(link.map(|link| link.mtu))
}

async fn interface_with(netlink: &Netlink, ip: IpAddr) -> Result<Option<String>, Failure> {
    let all = netlink.local_addresses().await.map_err(|error| internal("addresses", &error))?;
    let mut having = all.into_iter().filter(|entry| entry.address.addr() == ip && !entry.ours);
    Ok(having.find(|entry| entry.interface != INTERFACE).map(|entry| entry.interface))
}

/// This node's address on the LAN: `given`, which must be a local address, or the address used for connections to the
/// outside.
///
/// # Errors
/// `invalid-parameter`.
pub async fn lan_address(netlink: &Netlink, given: Option<&str>) -> Result<Option<IpAddr>, Failure> {
    let Some(text) = given else { return own_endpoint::detect(netlink).await };
    let ip: IpAddr = text.parse().map_err(|_| invalid("lan-ip", text, "address"))?;
    match interface_with(netlink, ip).await? {
        Some(_) => Ok(Some(ip)),
        None => Err(invalid("lan-ip", text, "not-local")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mesh_mtu_leaves_room_for_wireguard_and_is_sufficient_for_ipv6() {
        for (underlay, mesh) in
            [(1500, 1420), (1492, 1412), (1400, 1320), (1360, 1280), (1280, 1280), (9000, 1420), (0, 1280)]
        {
            assert_eq!(fitting(underlay), mesh, "{underlay}");
        }
    }
}

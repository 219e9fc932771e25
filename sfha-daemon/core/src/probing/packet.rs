//! Sizes of what the nodes send each other.
//!
//! A path that loses large packets stalls the group while Corosync's token still passes. So all traffic of the cluster
//! fits a path of 1280 bytes, the least that IPv6 allows, whatever the MTU of the mesh.

/// Largest IP packet, in bytes. WireGuard over IPv6 adds 80.
pub const MAX_PACKET: u16 = 1200;

/// Largest payload of a UDP datagram, after the headers of IPv6 and UDP.
pub const MAX_UDP_PAYLOAD: u16 = MAX_PACKET - 48;

/// Largest TCP segment, after the headers of IPv6 and TCP.
pub const MAX_TCP_SEGMENT: u16 = MAX_PACKET - 60;

//! Reads ports in use, and path MTUs.

use std::mem::size_of;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::os::fd::AsRawFd as _;

use super::facts::{Ports, Taken};
use crate::io::sockets::{self, Socket};
use crate::storage::paths::MESH_API_PORT;

/// The daemon's process name.
const DAEMON: &str = "sfhad";

/// Ports in use.
pub fn ports() -> Option<Ports> {
    std::fs::metadata("/proc/net/udp").ok()?;
    let (udp, tcp) = (sockets::udp(), sockets::tcp());
    let of_api = |all: &[Socket], protocol| {
        let on_port = all.iter().filter(|socket| socket.address.port() == MESH_API_PORT);
        let users = on_port.map(|socket| (socket.address, socket.user()));
        let others = users.filter(|(_, user)| match &user.program {
            Some(program) => program != DAEMON,
            None => user.uid != 0,
        });
        others.map(|(address, user)| Taken { address, protocol, program: user.program }).collect::<Vec<_>>()
    };
    let taken = [of_api(&udp, "UDP"), of_api(&tcp, "TCP")].concat();
    let addresses = |all: Vec<Socket>| all.into_iter().map(|socket| socket.address).collect();
    Some(Ports { udp: addresses(udp), tcp: addresses(tcp), taken })
}

/// The path MTU that the kernel has stored for an address (ip(7) and ipv6(7), `IP_MTU`): from routers on the path,
/// otherwise from the interface. Sends no packet.
pub fn path_mtu(to: SocketAddr) -> Option<u32> {
    let any = if to.is_ipv4() { IpAddr::from(Ipv4Addr::UNSPECIFIED) } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect(to).ok()?;
    let (level, option) = match to {
        SocketAddr::V4(_) => (libc::IPPROTO_IP, libc::IP_MTU),
        SocketAddr::V6(_) => (libc::IPPROTO_IPV6, libc::IPV6_MTU),
    };
    let mut mtu: libc::c_int = 0;
    let mut length = libc::socklen_t::try_from(size_of::<libc::c_int>()).ok()?;
    // SAFETY: the descriptor is open, both pointers are valid, and `length` is the size of `mtu`.
    let done = unsafe {
        libc::getsockopt(socket.as_raw_fd(), level, option, (&raw mut mtu).cast(), &raw mut length)
    };
    (done == 0).then(|| u32::try_from(mtu).ok()).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_path_to_this_machine_has_the_mtu_of_the_loopback() {
        assert!(path_mtu("127.0.0.1:9".parse().unwrap()).is_some_and(|mtu| mtu >= 1500));
    }
}

//! Ports in use and their programs, from `/proc` (proc(5)).

use std::collections::BTreeSet;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;

/// `TCP_LISTEN` in `/proc/net/tcp` (include/net/tcp_states.h of the kernel).
const LISTEN: &str = "0A";

/// A socket with its local address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Socket {
    /// The local address.
    pub address: SocketAddr,
    /// The user whose program opened it.
    pub uid: u32,
    inode: u64,
}

/// The program that uses a port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    /// Its user.
    pub uid: u32,
    /// Its name; `None` if this process may not read it.
    pub program: Option<String>,
}

/// All UDP sockets.
pub fn udp() -> Vec<Socket> {
    [read("udp", None), read("udp6", None)].concat()
}

/// All TCP sockets that listen.
pub fn tcp() -> Vec<Socket> {
    [read("tcp", Some(LISTEN)), read("tcp6", Some(LISTEN))].concat()
}

/// The program that keeps others from listening on an address.
pub fn tcp_user(address: SocketAddr) -> Option<User> {
    tcp().iter().find(|socket| socket.conflicts_with(address)).map(Socket::user)
}

impl Socket {
    /// Whether no other program can use this address because of the socket.
    pub fn conflicts_with(&self, address: SocketAddr) -> bool {
        let ip = self.address.ip();
        self.address.port() == address.port() && (ip.is_unspecified() || ip == address.ip())
    }

    /// The program that has the socket open.
    pub fn user(&self) -> User {
        User { uid: self.uid, program: self.program() }
    }

    fn program(&self) -> Option<String> {
        let has_it = |process: &fs::DirEntry| inodes(&process.path()).any(|it| it == self.inode);
        let process = fs::read_dir("/proc").ok()?.flatten().find(has_it)?;
        let name = fs::read_to_string(process.path().join("comm")).ok()?;
        Some(name.trim_end().to_owned())
    }
}

/// Those of the sockets that one of these processes has open. Needs `CAP_SYS_PTRACE`.
pub fn held_by(sockets: &[Socket], processes: &[u32]) -> Vec<Socket> {
    let open: BTreeSet<u64> =
        processes.iter().flat_map(|pid| inodes(format!("/proc/{pid}").as_ref())).collect();
    sockets.iter().filter(|it| open.contains(&it.inode)).cloned().collect()
}

/// The sockets of the process with this folder in `/proc`.
fn inodes(process: &Path) -> impl Iterator<Item = u64> + use<> {
    fs::read_dir(process.join("fd")).into_iter().flatten().flatten().filter_map(|file| {
        fs::read_link(file.path()).ok()?.to_str()?.strip_circumfix("socket:[", ']')?.parse().ok()
    })
}

/// Reads a table; the ones for IPv6 may be missing.
fn read(name: &str, state: Option<&str>) -> Vec<Socket> {
    parse(&fs::read_to_string(format!("/proc/net/{name}")).unwrap_or_default(), state)
}

fn parse(table: &str, state: Option<&str>) -> Vec<Socket> {
    let socket = |line: &str| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let [_, local, _, found, _, _, _, uid, _, inode, ..] = fields[..] else { return None };
        if state.is_some_and(|state| state != found) {
            return None;
        }
        Some(Socket { address: address(local)?, uid: uid.parse().ok()?, inode: inode.parse().ok()? })
    };
    table.lines().skip(1).filter_map(socket).collect()
}

/// Parses `0100007F:1538`: the address as 32-bit words in host byte order, the port in hexadecimal.
fn address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    let port = u16::from_str_radix(port, 16).ok()?;
    let word = |at: usize| {
        let word = u32::from_str_radix(ip.get(at * 8..at * 8 + 8)?, 16).ok()?;
        Some(word.to_ne_bytes())
    };
    let ip = match ip.len() {
        8 => IpAddr::from(Ipv4Addr::from(word(0)?)),
        32 => {
            let mut bytes = [0; 16];
            for at in 0..4 {
                bytes[at * 4..at * 4 + 4].copy_from_slice(&word(at)?);
            }
            IpAddr::from(Ipv6Addr::from(bytes)).to_canonical()
        }
        _ => return None,
    };
    Some(SocketAddr::new(ip, port))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn socket_tables_of_the_kernel_are_parsed() {
        let rest = "00000000:00000000 00:00000000 00000000  1000        0 4711 2 0";
        let udp = format!(
            "  sl  local_address rem_address   st tx_queue rx_queue\n\
             1: 00000000:CA6C 00000000:0000 07 {rest}\n\
             2: 0100640A:1E61 00000000:0000 0A {rest}\n"
        );
        let all: Vec<String> = parse(&udp, None).iter().map(|socket| socket.address.to_string()).collect();
        assert_eq!(all, ["0.0.0.0:51820", "10.100.0.1:7777"]);
        let listening = parse(&udp, Some(LISTEN));
        assert_eq!(
            listening.iter().map(|socket| (socket.uid, socket.inode)).collect::<Vec<_>>(),
            [(1000, 4711)]
        );
        let six = format!("sl\n 1: 000080FE00000000FF005450F4FE1234:1E61 0:0 0A {rest}");
        assert_eq!(parse(&six, None)[0].address.to_string(), "[fe80::5054:ff:3412:fef4]:7777");
        assert!(parse("sl\n 1: xyz 0:0 0A\n 2:\n", None).is_empty());
    }

    #[test]
    fn the_program_that_uses_a_port_is_found() {
        let own = fs::read_to_string("/proc/self/comm").unwrap();
        for (bound, needed) in [("127.0.0.1:0", [127, 0, 0, 1]), ("0.0.0.0:0", [127, 0, 0, 9])] {
            let listener = TcpListener::bind(bound).unwrap();
            let port = listener.local_addr().unwrap().port();
            let user = tcp_user(SocketAddr::from((needed, port))).unwrap();
            assert_eq!(user.program.as_deref(), Some(own.trim_end()), "{bound}");
            let other = tcp_user(SocketAddr::from(([127, 0, 0, 8], port)));
            assert_eq!(other.is_some(), bound == "0.0.0.0:0");
        }
    }
}

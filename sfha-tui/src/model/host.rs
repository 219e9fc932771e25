//! What can be read from this machine, without the daemon.

use std::net::{IpAddr, UdpSocket};
use std::path::Path;
use std::process::Stdio;

use ipnet::IpNet;
use nix::sys::socket::SockaddrStorage;
use sfha_proto::SOCKET_PATH;

use crate::text::t;

/// If this file exists, the node is a member of a cluster.
pub const CONFIG: &str = "/etc/sfha/config.yml";

/// Whether this machine belongs to a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Membership {
    Member,
    None,
    /// The daemon is not that of this machine's unit, or the user may not look.
    Unknown,
}

pub fn membership(socket: &Path) -> Membership {
    match Path::new(CONFIG).try_exists() {
        Ok(true) if socket == Path::new(SOCKET_PATH) => Membership::Member,
        Ok(false) if socket == Path::new(SOCKET_PATH) => Membership::None,
        _ => Membership::Unknown,
    }
}

/// What a new resource needs of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Need {
    Address { ip: IpAddr, interface: Option<String> },
    Unit(String),
}

impl Need {
    /// Why this machine could not run the resource. Other nodes may differ, so it is only a warning.
    pub async fn unmet(&self) -> Option<String> {
        match self {
            Self::Address { ip, interface } => address_problem(*ip, interface.as_deref(), &interfaces()?),
            Self::Unit(unit) => {
                let mut systemctl = tokio::process::Command::new("systemctl");
                systemctl.args(["show", "--value", "--property=LoadState", "--", unit]).stdin(Stdio::null());
                match systemctl.output().await.ok()?.stdout.trim_ascii() {
                    b"not-found" => Some(t!("need-unit", unit = unit.as_str())),
                    b"masked" => Some(t!("need-unmasked", unit = unit.as_str())),
                    _ => None,
                }
            }
        }
    }
}

/// Each interface, once for each of its addresses and once without.
type Interfaces = Vec<(String, Option<IpNet>)>;

fn interfaces() -> Option<Interfaces> {
    let ip = |address: Option<SockaddrStorage>| -> Option<IpAddr> {
        let address = address?;
        let v4 = address.as_sockaddr_in().map(|it| it.ip().into());
        v4.or_else(|| address.as_sockaddr_in6().map(|it| it.ip().into()))
    };
    let entry = |it: nix::ifaddrs::InterfaceAddress| {
        let network =
            ip(it.address).zip(ip(it.netmask)).and_then(|(ip, mask)| IpNet::with_netmask(ip, mask).ok());
        (it.interface_name, network)
    };
    Some(nix::ifaddrs::getifaddrs().ok()?.map(entry).collect())
}

fn address_problem(ip: IpAddr, interface: Option<&str>, interfaces: &Interfaces) -> Option<String> {
    let networks = || interfaces.iter().filter_map(|(_, network)| *network);
    let address = ip.to_string();
    match interface.map(sfha_core::state::command::bare_interface) {
        _ if networks().any(|network| network.addr() == ip) => {
            Some(t!("need-free-address", address = address))
        }
        Some(name) if interfaces.iter().all(|(known, _)| known != name) => {
            Some(t!("need-interface", name = name))
        }
        None if !networks().any(|network| network.contains(&ip)) => {
            Some(t!("need-network", address = address))
        }
        _ => None,
    }
}

/// The source address of the default route. Connecting a UDP socket sends nothing.
pub fn own_address() -> Option<IpAddr> {
    [("0.0.0.0:0", "192.0.2.1:9"), ("[::]:0", "[2001:db8::1]:9")].into_iter().find_map(|(any, beyond)| {
        let socket = UdpSocket::bind(any).ok()?;
        socket.connect(beyond).ok()?;
        Some(socket.local_addr().ok()?.ip())
    })
}

/// The addresses of this machine's interfaces.
pub fn addresses() -> Vec<(String, IpNet)> {
    interfaces().into_iter().flatten().filter_map(|(name, address)| Some((name, address?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_needs_a_network_or_an_interface_and_is_not_the_nodes_own() {
        let here = vec![("eth0".to_owned(), "192.0.2.1/24".parse().ok()), ("eth1".to_owned(), None)];
        for (ip, interface, problem) in [
            ("192.0.2.80", None, None),
            ("198.51.100.7", Some("eth1@if3"), None),
            ("198.51.100.7", None, Some(t!("need-network", address = "198.51.100.7"))),
            ("192.0.2.80", Some("eth9"), Some(t!("need-interface", name = "eth9"))),
            ("192.0.2.1", Some("eth0"), Some(t!("need-free-address", address = "192.0.2.1"))),
        ] {
            assert_eq!(address_problem(ip.parse().unwrap(), interface, &here), problem, "{ip}");
        }
    }
}

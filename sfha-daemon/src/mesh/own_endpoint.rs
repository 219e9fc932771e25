//! The endpoint of this node.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use sfha_core::refusal::invalid;
use sfha_proto::Failure;

use crate::error::internal;
use crate::io::netlink::Netlink;
use crate::storage::paths::INTERFACE;

/// Completes `HOST[:PORT]` with the mesh's port and validates it.
///
/// # Errors
/// `invalid-parameter`.
pub fn complete(endpoint: &str, port: u16) -> Result<String, Failure> {
    let error = |reason| invalid("endpoint", endpoint, reason);
    if endpoint.parse::<SocketAddr>().is_ok() {
        return Ok(endpoint.to_owned());
    }
    let bare = endpoint.trim_start_matches('[').trim_end_matches(']');
    if let Ok(ip) = bare.parse::<IpAddr>() {
        return Ok(SocketAddr::new(ip, port).to_string());
    }
    let (host, port) = match endpoint.rsplit_once(':') {
        Some((host, port)) => (host, port.parse::<u16>().map_err(|_| error("port"))?),
        None => (endpoint, port),
    };
    let label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_')
            && !label.starts_with('-')
    };
    let valid = host.len() <= 253 && host.trim_end_matches('.').split('.').all(label);
    if !valid || port == 0 {
        return Err(error("host"));
    }
    Ok(format!("{host}:{port}"))
}

/// Documentation addresses (RFC 5737, RFC 3849): nothing is sent to them, but the default route leads there.
const OUTSIDE: [IpAddr; 2] =
    [IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)), IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1))];

/// Types of interfaces that lead to other machines only through something else: another VPN.
const TUNNELS: [&str; 4] = ["wireguard", "tun", "ipip", "gre"];

/// This node's address for connections to the outside: the source address of the default route. Without such a route,
/// an address of an interface; those of bridges last, since containers and virtual machines use them.
pub async fn detect(netlink: &Netlink) -> Result<Option<IpAddr>, Failure> {
    let all = netlink.local_addresses().await.map_err(|error| internal("addresses", &error))?;
    let usable = |ip: &IpAddr| match ip {
        IpAddr::V4(ip) => !ip.is_loopback() && !ip.is_link_local(),
        IpAddr::V6(ip) => !ip.is_loopback() && !ip.is_unicast_link_local(),
    };
    let mut candidates = Vec::new();
    for entry in all.iter().filter(|entry| !entry.ours && usable(&entry.address.addr())) {
        let link = netlink.link_info(&entry.interface).await.map_err(|error| internal("links", &error))?;
        let kind = link.and_then(|link| link.kind).unwrap_or_default();
        let is_tunnel = entry.interface == INTERFACE || TUNNELS.contains(&kind.as_str());
        if entry.interface != "lo" && !is_tunnel {
            let ip = entry.address.addr();
            candidates.push((kind == "bridge", ip.is_ipv6(), ip));
        }
    }
    for outside in OUTSIDE {
        let route = netlink.next_hop(outside).await.map_err(|error| internal("routes", &error))?;
        let source = route.and_then(|route| route.source);
        if let Some(source) = source.filter(|source| candidates.iter().any(|(.., ip)| ip == source)) {
            return Ok(Some(source));
        }
    }
    candidates.sort();
    Ok(candidates.first().map(|(_, _, ip)| *ip))
}

#[cfg(test)]
mod tests {
    use super::*;
    use sfha_netns::{in_namespace, ip, veth};

    /// As Hetzner's images configure it: a host address, and a gateway on the interface.
    #[test]
    #[ignore = "needs root"]
    fn the_address_of_the_default_route_is_found_beside_those_of_containers() {
        in_namespace(async || {
            veth("v0", "v1");
            ip("link add docker0 type bridge");
            ip("addr add 172.17.0.1/16 dev docker0");
            ip("link set docker0 up");
            let netlink = Netlink::open_quiet().unwrap();
            let own = |text: &str| Some(text.parse::<IpAddr>().unwrap());
            assert_eq!(detect(&netlink).await.unwrap(), own("172.17.0.1"), "better than none");
            ip("addr add 10.9.0.1/24 dev v1");
            assert_eq!(detect(&netlink).await.unwrap(), own("10.9.0.1"));
            ip("addr add 203.0.113.7/32 dev v0");
            ip("addr add 2001:db8:1::1/64 dev v0 nodad");
            ip("route add 172.31.1.1 dev v0");
            ip("route add default via 172.31.1.1 dev v0 src 203.0.113.7");
            assert_eq!(detect(&netlink).await.unwrap(), own("203.0.113.7"));
        });
    }

    #[test]
    fn an_endpoint_is_completed_with_the_port_of_the_mesh() {
        for (given, whole) in [
            ("192.0.2.1", "192.0.2.1:51820"),
            ("192.0.2.1:7", "192.0.2.1:7"),
            ("2001:db8::1", "[2001:db8::1]:51820"),
            ("[2001:db8::1]", "[2001:db8::1]:51820"),
            ("[2001:db8::1]:7", "[2001:db8::1]:7"),
            ("node1.example.org", "node1.example.org:51820"),
            ("node1:7", "node1:7"),
        ] {
            assert_eq!(complete(given, 51820).unwrap(), whole);
        }
        for wrong in ["", ":7", "a b", "node1:x", "node1:0", "-a", "a..b", "http://x"] {
            assert!(complete(wrong, 51820).is_err(), "{wrong:?}");
        }
    }
}

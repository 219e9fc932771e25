//! Routes of VIPs and of the mesh. Those of VIPs have the protocol number [`TAG`], by which sfha knows its own.
//!
//! The VIP is their source address. An IPv4 route of the main table goes with it by itself; the kernel keeps all others.

use std::net::IpAddr;

use ipnet::IpNet;
use netlink_packet_core::NLM_F_CREATE;
use netlink_packet_route::route::{
    RouteAddress, RouteAttribute, RouteFlags, RouteHeader, RouteMessage, RouteMetric, RouteProtocol,
    RouteScope, RouteType,
};
use netlink_packet_route::{AddressFamily, RouteNetlinkMessage};
use sfha_core::config::route::Route;

use super::{Netlink, NetlinkError, TAG};

/// IPv6 routes have 1024 without a metric, and the first one would win.
const IPV6_METRIC: u32 = 512;

/// The kernel's route to the network of an IPv6 address has 256.
const IPV6_NETWORK_METRIC: u32 = 255;

impl Netlink {
    /// Adds a route of a VIP, unless it exists. It is preferred to others with the same destination and metric.
    ///
    /// # Errors
    /// [`NetlinkError::Request`]: `ENETUNREACH` if there is no gateway for a default route.
    pub async fn route_add(&self, interface: &str, vip: IpAddr, route: &Route) -> Result<(), NetlinkError> {
        let gateway = match (route.via, route.to) {
            (None, None) => Some(self.default_gateway(interface, vip).await?),
            (via, _) => via,
        };
        let mut inner = self.lock().await;
        let mut message = message(inner.index(interface)?, vip, route, gateway);
        message.attributes.push(RouteAttribute::PrefSource(address(vip)));
        inner.add(message)
    }

    /// Has new TCP connections with the network of `own`, an address of that interface, use this congestion control.
    ///
    /// The route comes before the kernel's. It has no tag: it outlives the daemon, and goes with the interface.
    ///
    /// # Errors
    /// [`NetlinkError::Request`]: `EINVAL` if the kernel neither has the algorithm nor can load it.
    pub async fn set_congestion_control(
        &self,
        interface: &str,
        own: IpNet,
        algorithm: &str,
    ) -> Result<(), NetlinkError> {
        let (ip, mut inner) = (own.addr(), self.lock().await);
        let metric = ip.is_ipv6().then_some(IPV6_NETWORK_METRIC);
        let route = Route { to: Some(own.trunc()), via: None, table: None, metric };
        let mut message = message(inner.index(interface)?, ip, &route, None);
        message.header.protocol = RouteProtocol::Static;
        message.attributes.extend(ip.is_ipv4().then(|| RouteAttribute::PrefSource(address(ip))));
        message.attributes.push(RouteAttribute::Metrics(vec![RouteMetric::CcAlgo(algorithm.to_owned())]));
        inner.add(message)
    }

    /// Removes a route of a VIP, if it exists.
    pub async fn route_remove(
        &self,
        interface: &str,
        vip: IpAddr,
        route: &Route,
    ) -> Result<(), NetlinkError> {
        let mut inner = self.lock().await;
        let mut message = message(inner.index(interface)?, vip, route, route.via);
        // Any.
        message.header.scope = RouteScope::Nowhere;
        inner.delete(message)
    }

    /// Removes what remains of the routes of all VIPs, including those added by another sfha process.
    pub async fn routes_remove_all(&self) -> Result<(), NetlinkError> {
        let mut inner = self.lock().await;
        let routes = inner.connection.route_messages(AddressFamily::Unspec).await?;
        let ours = |message: &RouteMessage| message.header.protocol == RouteProtocol::from(TAG);
        routes.into_iter().filter(ours).try_for_each(|message| inner.delete(message))
    }

    async fn default_gateway(&self, interface: &str, vip: IpAddr) -> Result<IpAddr, NetlinkError> {
        let routes = self.routes().await?;
        let is_default = |route: &super::Route| {
            let found = (route.destination.prefix_len(), route.interface.as_deref());
            found == (0, Some(interface)) && route.destination.addr().is_ipv4() == vip.is_ipv4()
        };
        let best = routes.into_iter().filter(is_default).min_by_key(|route| route.metric);
        best.and_then(|route| route.gateway).ok_or_else(|| NetlinkError::Request {
            operation: "find a default gateway",
            source: std::io::Error::from_raw_os_error(libc::ENETUNREACH),
        })
    }
}

impl super::Inner {
    fn add(&mut self, message: RouteMessage) -> Result<(), NetlinkError> {
        match self.requests.send("add route", RouteNetlinkMessage::NewRoute(message), NLM_F_CREATE) {
            Err(NetlinkError::Request { source, .. }) if source.raw_os_error() == Some(libc::EEXIST) => {
                Ok(())
            }
            added => added,
        }
    }

    fn delete(&mut self, message: RouteMessage) -> Result<(), NetlinkError> {
        match self.requests.send("remove route", RouteNetlinkMessage::DelRoute(message), 0) {
            Err(NetlinkError::Request { source, .. }) if source.raw_os_error() == Some(libc::ESRCH) => Ok(()),
            removed => removed,
        }
    }
}

fn address(address: IpAddr) -> RouteAddress {
    match address {
        IpAddr::V4(address) => RouteAddress::Inet(address),
        IpAddr::V6(address) => RouteAddress::Inet6(address),
    }
}

fn message(index: u32, vip: IpAddr, route: &Route, gateway: Option<IpAddr>) -> RouteMessage {
    let table = route.table.unwrap_or(RouteHeader::RT_TABLE_MAIN.into());
    let mut message = RouteMessage::default();
    let header = &mut message.header;
    header.address_family = if vip.is_ipv4() { AddressFamily::Inet } else { AddressFamily::Inet6 };
    header.destination_prefix_length = route.to.as_ref().map_or(0, IpNet::prefix_len);
    header.table = u8::try_from(table).unwrap_or(RouteHeader::RT_TABLE_UNSPEC);
    header.protocol = RouteProtocol::from(TAG);
    header.scope = if gateway.is_some() { RouteScope::Universe } else { RouteScope::Link };
    header.kind = RouteType::Unicast;
    // The gateway's network need not be on the interface: a VIP has none of its own.
    header.flags = if gateway.is_some() { RouteFlags::OnLink } else { RouteFlags::empty() };
    let metric = route.metric.or((!vip.is_ipv4()).then_some(IPV6_METRIC));
    message.attributes.extend(route.to.map(|to| RouteAttribute::Destination(address(to.addr()))));
    message.attributes.extend(gateway.map(|gateway| RouteAttribute::Gateway(address(gateway))));
    message.attributes.extend(metric.map(RouteAttribute::Priority));
    message.attributes.extend([RouteAttribute::Oif(index), RouteAttribute::Table(table)]);
    message
}

#[cfg(test)]
mod tests {
    use super::*;
    use sfha_netns::{in_namespace, ip, veth};

    fn routes(options: &str) -> Vec<String> {
        ip(&format!("{options} route show proto {TAG} table all"))
            .lines()
            .map(|line| line.trim().to_owned())
            .collect()
    }

    #[test]
    #[ignore = "needs root"]
    fn routes_come_and_go_with_their_vip() {
        in_namespace(async || {
            veth("v0", "v1");
            ip("addr add 192.0.2.1/24 dev v0");
            ip("route add default via 192.0.2.254 dev v0");
            let folder = tempfile::tempdir().unwrap();
            let (netlink, _events) = Netlink::open_with(&folder.path().join("vips")).await.unwrap();
            let vip: IpAddr = "192.0.2.100".parse().unwrap();
            let mut seen = netlink.snapshot().await.unwrap();
            netlink.vip_put(&mut seen, "v0", vip, None, 30).await.unwrap();
            for route in ["default", "10.0.0.0/8 via 192.0.2.253 table 1000 metric 5", "198.51.100.7"] {
                // Again after a renewal: nothing changes.
                for _ in 0..2 {
                    netlink.route_add("v0", vip, &route.parse().unwrap()).await.unwrap();
                }
            }
            assert_eq!(
                routes("-4"),
                [
                    "10.0.0.0/8 via 192.0.2.253 dev v0 table 1000 src 192.0.2.100 metric 5 onlink",
                    "default via 192.0.2.254 dev v0 src 192.0.2.100 onlink",
                    "198.51.100.7 dev v0 scope link src 192.0.2.100",
                ]
            );
            let chosen = ip("route get 203.0.113.1");
            assert!(chosen.contains("src 192.0.2.100"), "{chosen}");
            netlink.route_remove("v0", vip, &"default".parse().unwrap()).await.unwrap();
            assert_eq!(routes("-4").len(), 2);
            netlink.vip_remove(&mut seen, "v0", vip).await.unwrap();
            assert_eq!(routes("-4").len(), 1, "that of the other table");
            netlink.routes_remove_all().await.unwrap();
            assert_eq!(routes("-4"), Vec::<String>::new());
            assert!(ip("route get 203.0.113.1").contains("src 192.0.2.1"));
        });
    }

    #[test]
    #[ignore = "needs root"]
    fn a_network_keeps_its_congestion_control_when_the_vips_are_released() {
        in_namespace(async || {
            veth("v0", "v1");
            let folder = tempfile::tempdir().unwrap();
            let (netlink, _events) = Netlink::open_with(&folder.path().join("vips")).await.unwrap();
            for (own, other) in [("192.0.2.1/24", "192.0.2.2"), ("2001:db8::1/64", "2001:db8::2")] {
                let own = own.parse().unwrap();
                netlink.ensure_address("v0", own).await.unwrap();
                netlink.set_congestion_control("v0", own, "missing").await.unwrap_err();
                for _ in 0..2 {
                    netlink.set_congestion_control("v0", own, "reno").await.unwrap();
                }
                netlink.routes_remove_all().await.unwrap();
                let chosen = ip(&format!("route get {other} fibmatch"));
                assert!(chosen.contains("congctl reno"), "{chosen}");
            }
            assert_eq!(ip("route show table all").matches("congctl").count(), 2);
        });
    }

    #[test]
    #[ignore = "needs root"]
    fn routes_for_ipv6_are_removed_one_by_one_or_all() {
        in_namespace(async || {
            veth("v0", "v1");
            ip("addr add 2001:db8::1/64 dev v0 nodad");
            let folder = tempfile::tempdir().unwrap();
            let (netlink, _events) = Netlink::open_with(&folder.path().join("vips")).await.unwrap();
            let vip: IpAddr = "2001:db8::100".parse().unwrap();
            let mut seen = netlink.snapshot().await.unwrap();
            netlink.vip_put(&mut seen, "v0", vip, None, 30).await.unwrap();
            let [one, other] = ["default via 2001:db8::fe", "2001:db8:1::/48 via 2001:db8::fe"];
            for route in [one, other] {
                netlink.route_add("v0", vip, &route.parse().unwrap()).await.unwrap();
            }
            assert_eq!(routes("-6").len(), 2);
            netlink.vip_remove(&mut seen, "v0", vip).await.unwrap();
            netlink.route_remove("v0", vip, &one.parse().unwrap()).await.unwrap();
            assert_eq!(routes("-6").len(), 1);
            netlink.routes_remove_all().await.unwrap();
            assert_eq!(routes("-6"), Vec::<String>::new());
        });
    }
}

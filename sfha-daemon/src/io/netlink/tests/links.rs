use super::*;

#[test]
#[ignore = "needs root"]
fn a_missing_interface_is_an_error() {
    in_namespace(async || {
        let (netlink, _events, _directory) = open().await;
        let error = put(&netlink, "nowhere", V4, LIFETIME).await.unwrap_err();
        assert_eq!(error.to_string(), "no interface nowhere");
        assert_eq!(netlink.link_index("nowhere").await.unwrap(), None);
        assert_eq!(netlink.link_index("a name that is far too long").await.unwrap(), None);
        assert!(!netlink.link_delete("nowhere").await.unwrap());
        assert!(netlink.link_up("nowhere", None).await.is_err());
    });
}

#[test]
#[ignore = "needs root"]
fn a_link_can_be_read_set_up_and_deleted() {
    in_namespace(async || {
        ip("link add v0 type veth peer name v1");
        let (netlink, _events, _directory) = open().await;
        let link = netlink.link_info("v0").await.unwrap().unwrap();
        let seen: serde_json::Value = serde_json::from_str(&ip("-j link show dev v0")).unwrap();
        assert_eq!(seen[0]["ifindex"], link.index);
        let mac = link.mac.unwrap().map(|byte| format!("{byte:02x}")).join(":");
        assert_eq!(seen[0]["address"], mac);
        assert_eq!(
            (link.kind.as_deref(), link.mtu, link.up, link.carrier),
            (Some("veth"), 1500, false, false)
        );

        netlink.link_up("v0", Some(1400)).await.unwrap();
        netlink.link_up("v1", None).await.unwrap();
        let link = netlink.link_info("v0").await.unwrap().unwrap();
        assert_eq!((link.mtu, link.up, link.carrier), (1400, true, true));

        assert!(netlink.link_delete("v0").await.unwrap());
        assert_eq!(netlink.link_info("v1").await.unwrap(), None);
        let loopback = netlink.link_info("lo").await.unwrap().unwrap();
        assert_eq!((loopback.kind, loopback.up), (None, true));
    });
}

#[test]
#[ignore = "needs root"]
fn a_wireguard_link_is_created_if_the_kernel_supports_it() {
    in_namespace(async || {
        let (netlink, _events, _directory) = open().await;
        match netlink.link_add_wireguard("wg0").await {
            Ok(()) => assert_eq!(
                netlink.link_info("wg0").await.unwrap().unwrap().kind.as_deref(),
                Some("wireguard")
            ),
            Err(NetlinkError::Request { source, .. }) => {
                assert_eq!(source.raw_os_error(), Some(libc::EOPNOTSUPP));
            }
            Err(other) => panic!("{other:?}"),
        }
    });
}

#[test]
#[ignore = "needs root"]
fn the_mesh_address_is_permanent_and_added_once() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, _events, _directory) = open().await;
        for text in ["10.100.0.1/24", "fd10::1/64"] {
            let network: IpNet = text.parse().unwrap();
            assert!(netlink.ensure_address("v0", network).await.unwrap());
            assert!(!netlink.ensure_address("v0", network).await.unwrap());
            let seen = address("v0", network.addr()).unwrap();
            assert_eq!(seen["valid_life_time"], u32::MAX, "{seen}");
            assert_eq!(seen["prefixlen"], network.prefix_len(), "{seen}");
        }
        assert!(ip("route show dev v0").contains("10.100.0.0/24"));
        assert_eq!(netlink.vip_list().await.unwrap(), []);
    });
}

#[test]
#[ignore = "needs root"]
fn an_interface_is_found_by_subnet_and_by_default_route() {
    in_namespace(async || {
        veth("v0", "v1");
        veth("v2", "v3");
        let (netlink, _events, _directory) = open().await;
        let outside = async || netlink.next_hop([198, 51, 100, 1].into()).await.unwrap();
        assert_eq!(outside().await, None);
        ip("addr add 10.0.0.1/8 dev v0");
        ip("addr add 10.1.0.1/16 dev v2");
        ip("addr add fd00::1/64 dev v2 nodad");
        let find = async |address: &str| {
            let seen = netlink.snapshot().await.unwrap();
            netlink.interface_for(&seen, address.parse().unwrap()).await.unwrap()
        };
        assert_eq!(find("10.2.0.1").await.as_deref(), Some("v0"));
        assert_eq!(find("10.1.0.9").await.as_deref(), Some("v2"));
        assert_eq!(find("fd00::9").await.as_deref(), Some("v2"));
        assert_eq!(find("192.0.2.1").await, None);
        // A VIP has no subnet, not even for itself.
        put(&netlink, "v3", V4, LIFETIME).await.unwrap();
        assert_eq!(find("192.0.2.100").await, None);

        ip("route add default via 10.0.0.254 metric 200");
        ip("-6 route add default via fd00::2 metric 10");
        let route = |interface: &str, source: [u8; 4]| {
            Some(NextHop { interface: interface.to_owned(), on_link: false, source: Some(source.into()) })
        };
        assert_eq!(outside().await, route("v0", [10, 0, 0, 1]));
        ip("route add default via 10.1.0.254 metric 100");
        assert_eq!(outside().await, route("v2", [10, 1, 0, 1]));
        ip("route add blackhole 10.9.0.0/16");
        ip("route add 10.8.0.0/16 via 10.0.0.254 table 77");
        let routes = netlink.routes().await.unwrap();
        let seen: Vec<_> = routes.iter().map(|route| route.destination.to_string()).collect();
        assert!(seen.contains(&"10.1.0.0/16".to_owned()), "{seen:?}");
        assert!(!seen.contains(&"10.8.0.0/16".to_owned()), "{seen:?}");
        assert!(!seen.contains(&"10.9.0.0/16".to_owned()), "{seen:?}");
        let via = routes.iter().find(|route| route.metric == 100).unwrap();
        assert_eq!(via.gateway, Some("10.1.0.254".parse().unwrap()));
        assert_eq!(via.interface.as_deref(), Some("v2"));
    });
}

#[test]
#[ignore = "needs root"]
fn the_kernels_route_decides_between_two_cards_in_one_network_and_without_a_subnet() {
    in_namespace(async || {
        veth("v0", "v1");
        veth("v2", "v3");
        let (netlink, _events, _directory) = open().await;
        let find = async |address: &str| {
            let seen = netlink.snapshot().await.unwrap();
            netlink.interface_for(&seen, address.parse().unwrap()).await.unwrap()
        };
        ip("addr add 192.0.2.1/24 dev v0 noprefixroute");
        ip("addr add 192.0.2.2/24 dev v2 noprefixroute");
        for (metrics, wanted) in [([10, 20], "v0"), ([20, 10], "v2")] {
            for (interface, metric) in ["v0", "v2"].into_iter().zip(metrics) {
                ip(&format!("route add 192.0.2.0/24 dev {interface} metric {metric}"));
            }
            assert_eq!(find("192.0.2.9").await.as_deref(), Some(wanted));
            for metric in metrics {
                ip(&format!("route del 192.0.2.0/24 metric {metric}"));
            }
        }
        // As DHCPv6 and router advertisements configure it.
        ip("addr add 2001:db8::5/128 dev v2 nodad");
        ip("-6 route add 2001:db8::/64 dev v2");
        ip("-6 route add default via 2001:db8::1 dev v2");
        assert_eq!(find("2001:db8::9").await.as_deref(), Some("v2"));
        assert_eq!(find("2001:db8:1::9").await, None, "behind the gateway");

        let mac = netlink.link_info("v2").await.unwrap().unwrap().mac.unwrap();
        assert!(netlink.has_mac(mac).await.unwrap());
        assert!(!netlink.has_mac([2, 0, 0, 0, 0, 1]).await.unwrap());
    });
}

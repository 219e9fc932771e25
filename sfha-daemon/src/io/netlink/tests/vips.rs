use std::collections::BTreeSet;
use std::time::Instant;

use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};
use tokio::time::sleep;

use super::*;

#[test]
#[ignore = "needs root"]
fn a_vip_has_the_tag_a_lifetime_and_no_route() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, _events, _directory) = open().await;
        for vip in [V4, V6] {
            assert_eq!(put(&netlink, "v0", vip, LIFETIME).await.unwrap(), VipPut::Added);
            let seen = address("v0", vip).unwrap();
            assert_eq!(seen["prefixlen"], if vip.is_ipv4() { 32 } else { 128 }, "{seen}");
            assert_eq!(seen["noprefixroute"], true, "{seen}");
            assert!([LIFETIME, LIFETIME - 1].iter().any(|left| seen["valid_life_time"] == *left), "{seen}");
            let preferred = if vip.is_ipv4() { &seen["valid_life_time"] } else { &0.into() };
            assert_eq!(seen["preferred_life_time"], *preferred, "{seen}");
            assert_eq!(tags().get(&vip), Some(&0x5f));
            assert_eq!(seen["tentative"], serde_json::Value::Null, "{seen}");
        }
        assert_eq!(netlink.vip_list().await.unwrap(), [("v0".to_owned(), V4), ("v0".to_owned(), V6)]);
        assert_eq!(ip("route show dev v0"), "");
        assert!(!ip("-6 route show dev v0").contains("fd00::"), "{}", ip("-6 route show dev v0"));
    });
}

#[test]
#[ignore = "needs root"]
fn one_snapshot_serves_several_vips_and_other_addresses_are_not_touched() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, _events, _directory) = open().await;
        let mut seen = netlink.snapshot().await.unwrap();
        for vip in [V4, V6] {
            assert_eq!(netlink.vip_put(&mut seen, "v0", vip, None, LIFETIME).await.unwrap(), VipPut::Added);
            assert_eq!(netlink.vip_put(&mut seen, "v0", vip, None, LIFETIME).await.unwrap(), VipPut::Renewed);
            assert!(netlink.vip_remove(&mut seen, "v0", vip).await.unwrap());
            assert!(!netlink.vip_remove(&mut seen, "v0", vip).await.unwrap());
            assert_eq!(address("v0", vip), None);
        }
        // Another program adds the address after the snapshot.
        ip(&format!("addr add {V4}/32 dev v0"));
        let refused = netlink.vip_put(&mut seen, "v0", V4, None, LIFETIME).await;
        std::assert_matches!(refused, Err(NetlinkError::AddressTaken { .. }));
        assert_eq!(address("v0", V4).unwrap()["valid_life_time"], u32::MAX);
        // Another program removes the VIP after the snapshot.
        netlink.vip_put(&mut seen, "v0", V6, None, LIFETIME).await.unwrap();
        ip(&format!("addr del {V6}/128 dev v0"));
        assert!(!netlink.vip_remove(&mut seen, "v0", V6).await.unwrap());
    });
}

#[test]
#[ignore = "needs root"]
fn one_request_renews_only_vips_and_reports_any_failure() {
    in_namespace(async || {
        veth("v0", "v1");
        veth("w0", "w1");
        ip("addr add 198.51.100.1/32 dev v0");
        let (netlink, _events, _directory) = open().await;
        let vips = [("w0", V6), ("v0", V4)];
        for (interface, vip) in vips {
            put(&netlink, interface, vip, LIFETIME).await.unwrap();
        }
        let seen = netlink.snapshot().await.unwrap();
        let renew = async |is_in_time| {
            let mut renewal = netlink.renewal(Some(&seen)).await;
            assert!(!renewal.add("v0", "198.51.100.1".parse().unwrap(), None, 9000));
            assert!(vips.iter().all(|(interface, vip)| renewal.add(interface, *vip, None, 9000)));
            renewal.send_if(is_in_time)
        };
        let are_renewed = || {
            vips.map(|(interface, vip)| {
                address(interface, vip).unwrap()["valid_life_time"].as_u64() > Some(8000)
            })
        };
        assert_eq!((renew(false).await, are_renewed()), (false, [false; 2]));
        assert_eq!((renew(true).await, are_renewed()), (true, [true; 2]));
        ip("link del w0");
        assert!(!renew(true).await);
    });
}

#[test]
#[ignore = "needs root"]
fn a_vip_is_not_used_as_source_address() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, _events, _directory) = open().await;
        ip("addr add 192.0.2.10/24 dev v0");
        ip("addr add fd00::10/64 dev v0 nodad");
        // Both VIPs have a longer common prefix with the destination than the node's own address.
        put(&netlink, "v0", "192.0.2.21".parse().unwrap(), LIFETIME).await.unwrap();
        put(&netlink, "v0", "fd00::21".parse().unwrap(), LIFETIME).await.unwrap();
        assert!(ip("route get 192.0.2.20").contains("src 192.0.2.10 "), "{}", ip("route get 192.0.2.20"));
        assert!(ip("route get fd00::20").contains("src fd00::10 "), "{}", ip("route get fd00::20"));
    });
}

#[test]
#[ignore = "needs root"]
fn a_renewal_keeps_the_address_and_causes_no_event() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, mut events, _directory) = open().await;
        for vip in [V4, V6] {
            put(&netlink, "v0", vip, LIFETIME).await.unwrap();
            let added = NetEvent::AddressAdded { interface: "v0".into(), address: vip.into(), ours: true };
            assert_eq!(next(&mut events).await, Some(added));
            assert_eq!(put(&netlink, "v0", vip, 2 * LIFETIME).await.unwrap(), VipPut::Renewed);
            let seen = address("v0", vip).unwrap();
            assert!(seen["valid_life_time"].as_u64() > Some(LIFETIME.into()), "{seen}");
            assert_eq!(next(&mut events).await, None);
        }
        assert_eq!(addresses("v0").len(), 2);
    });
}

#[test]
#[ignore = "needs root"]
fn a_lifetime_lasts_while_it_is_renewed_and_then_expires() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, mut events, _directory) = open().await;
        let lifetime = Duration::from_secs(2);
        for vip in [V4, V6] {
            put(&netlink, "v0", vip, 2).await.unwrap();
        }
        // In total longer than one lifetime.
        for _ in 0..10 {
            sleep(lifetime / 8).await;
            for vip in [V4, V6] {
                assert_eq!(put(&netlink, "v0", vip, 2).await.unwrap(), VipPut::Renewed);
            }
        }
        let renewed = Instant::now();
        for vip in [V4, V6] {
            let added = NetEvent::AddressAdded { interface: "v0".into(), address: vip.into(), ours: true };
            assert_eq!(next(&mut events).await, Some(added));
        }
        let mut gone = Vec::new();
        while gone.len() < 2 {
            // The kernel may be a second late.
            match timeout(2 * lifetime, events.recv()).await.expect("the lifetime to end") {
                Some(NetEvent::AddressRemoved { address, ours: true, .. }) => gone.push(address.addr()),
                other => panic!("{other:?}"),
            }
        }
        assert!(renewed.elapsed() > lifetime - Duration::from_millis(100), "{:?}", renewed.elapsed());
        gone.sort();
        assert_eq!(gone, [V4, V6]);
        assert_eq!(addresses("v0"), Vec::<serde_json::Value>::new());
        assert_eq!(put(&netlink, "v0", V4, 2).await.unwrap(), VipPut::Added);
    });
}

#[test]
#[ignore = "needs root"]
fn a_vip_is_removed_once_and_only_from_its_interface() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, mut events, directory) = open().await;
        // The state file of an older kernel.
        let file = directory.path().join("vips");
        std::fs::write(&file, format!("v0 {V4}\nv0 {V6}\n")).unwrap();
        netlink.inner.lock().await.vips = StateFile::load(&file);
        for vip in [V4, V6] {
            put(&netlink, "v0", vip, LIFETIME).await.unwrap();
            next(&mut events).await;
            assert!(!remove(&netlink, "v1", vip).await.unwrap());
            assert!(!remove(&netlink, "nowhere", vip).await.unwrap());
            assert!(remove(&netlink, "v0", vip).await.unwrap());
            assert_eq!(address("v0", vip), None);
            assert!(matches!(next(&mut events).await, Some(NetEvent::AddressRemoved { ours: true, .. })));
            assert!(!remove(&netlink, "v0", vip).await.unwrap());
        }
        assert_eq!(std::fs::read_to_string(file).unwrap(), "");
    });
}

#[test]
#[ignore = "needs root"]
fn a_foreign_address_is_not_taken_and_keeps_its_lifetime() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, _events, _directory) = open().await;
        // The last but one differs from a VIP only by its tag, the last by its interface.
        for (vip, foreign) in [
            (V4, format!("{V4}/32 dev v0")),
            (V4, format!("{V4}/24 dev v0")),
            (V6, format!("{V6}/64 dev v0 nodad")),
            (V6, format!("{V6}/128 dev v0 nodad noprefixroute")),
            (V4, format!("{V4}/32 dev v0 noprefixroute valid_lft 50 preferred_lft 50")),
            (V4, format!("{V4}/32 dev v1")),
        ] {
            ip(&format!("addr add {foreign}"));
            let before = addresses("v0");
            let refused = put(&netlink, "v0", vip, 1).await;
            assert!(matches!(refused, Err(NetlinkError::AddressTaken { .. })), "{foreign}: {refused:?}");
            assert!(!remove(&netlink, "v0", vip).await.unwrap());
            assert_eq!(netlink.vip_remove_all().await.unwrap(), []);
            assert_eq!(addresses("v0"), before, "{foreign}");
            ip("addr flush dev v0");
            ip("addr flush dev v1");
        }
    });
}

#[test]
#[ignore = "needs root"]
fn another_process_can_remove_the_vips_of_a_dead_one() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, _events, _directory) = open().await;
        put(&netlink, "v0", V4, LIFETIME).await.unwrap();
        put(&netlink, "v1", V6, LIFETIME).await.unwrap();
        drop(netlink);
        ip("addr add 192.0.2.1/24 dev v0");
        let (after, _events, _other_directory) = open().await;
        let removed = after.vip_remove_all().await.unwrap();
        assert_eq!(removed, [("v0".to_owned(), V4), ("v1".to_owned(), V6)]);
        assert_eq!(addresses("v0").len(), 1);
        assert_eq!(addresses("v1").len(), 0);
    });
}

/// An address that sfha did not add.
#[derive(Debug, Clone)]
struct Foreign {
    host: u8,
    v6: bool,
    short_prefix: bool,
    noprefixroute: bool,
    lifetime: Option<u8>,
}

fn foreign() -> impl Strategy<Value = Foreign> {
    (0..12u8, any::<bool>(), any::<bool>(), any::<bool>(), proptest::option::of(60..200u8)).prop_map(
        |(host, v6, short_prefix, noprefixroute, lifetime)| Foreign {
            host,
            v6,
            short_prefix,
            noprefixroute,
            lifetime,
        },
    )
}

/// The addresses of an interface without their remaining lifetimes.
fn addresses_without_lifetimes(interface: &str) -> BTreeSet<String> {
    let mut all = addresses(interface);
    for info in &mut all {
        let permanent = info["valid_life_time"].as_u64() == Some(u32::MAX.into());
        let long = info["valid_life_time"].as_u64() > Some(30);
        info["valid_life_time"] = format!("permanent {permanent}, long {long}").into();
        info["preferred_life_time"].take();
    }
    all.iter().map(ToString::to_string).collect()
}

#[test]
#[ignore = "needs root"]
fn foreign_addresses_are_never_changed() {
    let others = proptest::collection::vec(foreign(), 0..8);
    let vips = proptest::collection::vec((0..12u8, any::<bool>()), 0..8);
    let config = Config { cases: 24, failure_persistence: None, ..Config::default() };
    blocking_in_namespace(|| {
        let runtime = runtime();
        let (netlink, _events, _directory) = runtime.block_on(open());
        let outcome = TestRunner::new(config).run(&(others, vips), |(others, vips)| {
            veth("v0", "v1");
            others.iter().for_each(configure);
            let before = addresses_without_lifetimes("v0");
            let held = runtime.block_on(put_and_remove(&netlink, &vips));
            prop_assert_eq!(addresses_without_lifetimes("v0"), before);
            // Exactly the VIPs without a foreign address were added.
            for (number, v6) in &vips {
                let taken = others.iter().any(|other| (other.host, other.v6) == (*number, *v6));
                prop_assert_eq!(held.contains(&("v0".to_owned(), host(*number, *v6))), !taken);
            }
            ip("link del v0");
            Ok(())
        });
        outcome.unwrap();
    });
}

/// Adds the address, if it does not exist yet.
fn configure(other: &Foreign) {
    let prefix = match (other.v6, other.short_prefix) {
        (false, false) => 32,
        (false, true) => 24,
        (true, false) => 128,
        (true, true) => 64,
    };
    let mut command = format!("addr add {}/{prefix} dev v0", host(other.host, other.v6));
    if other.v6 {
        command += " nodad";
    }
    if other.noprefixroute {
        command += " noprefixroute";
    }
    if let Some(seconds) = other.lifetime {
        command += &format!(" valid_lft {seconds} preferred_lft {seconds}");
    }
    let _ = try_run("ip", &command);
}

/// Adds, renews and removes VIPs; returns those present after adding.
async fn put_and_remove(netlink: &Netlink, vips: &[(u8, bool)]) -> Vec<(String, IpAddr)> {
    for (number, v6) in vips {
        let vip = host(*number, *v6);
        let _ = put(netlink, "v0", vip, 20).await;
        let _ = put(netlink, "v0", vip, 20).await;
        let _ = remove(netlink, "v1", vip).await;
    }
    let held = netlink.vip_list().await.unwrap();
    for (number, v6) in vips.iter().step_by(2) {
        let _ = remove(netlink, "v0", host(*number, *v6)).await;
    }
    netlink.vip_remove_all().await.unwrap();
    held
}

#[test]
#[ignore = "needs root"]
fn concurrent_callers_are_served_in_turn() {
    in_namespace(async || {
        veth("v0", "v1");
        let (netlink, _events, _directory) = open().await;
        let all = (0..50).map(|number| {
            let netlink = netlink.clone();
            async move { put(&netlink, "v0", host(number, number % 2 == 0), LIFETIME).await.unwrap() }
        });
        let all = futures_util::future::join_all(all).await;
        assert_eq!(all, [VipPut::Added; 50]);
        assert_eq!(netlink.vip_list().await.unwrap().len(), 50);
    });
}

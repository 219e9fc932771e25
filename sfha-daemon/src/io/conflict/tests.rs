use std::net::Ipv4Addr;

use proptest::prelude::*;
use socket2::{Domain, Protocol, Socket, Type};

use super::super::announce::{
    ArpOperation, Speaker, arp_probe, gratuitous_arp, neighbour_advertisement, neighbour_solicitation,
};
use super::*;
use sfha_netns::{Namespace, in_namespace, ip, runtime, veth};

const MAC: Mac = [2, 0, 0, 0xaa, 0xbb, 0xcc];
const OTHER: Mac = [2, 0, 0, 0, 0, 1];
const V4: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 100);
const V6: Ipv6Addr = Ipv6Addr::new(0xfd00, 0, 0, 0, 0, 0, 0, 0x100);

#[test]
fn announcements_are_claims_and_probes_are_not() {
    let claim = |frame: &[u8]| Claim::read(frame).map(|claim| (claim.address, claim.mac));
    for operation in [ArpOperation::Request, ArpOperation::Reply] {
        assert_eq!(claim(&gratuitous_arp(MAC, V4, operation)), Some((V4.into(), MAC)));
    }
    assert_eq!(claim(&neighbour_advertisement(MAC, V6, false)), Some((V6.into(), MAC)));
    // Without the link-layer option, the frame's source address counts.
    assert_eq!(claim(&neighbour_advertisement(MAC, V6, true)[..78]), Some((V6.into(), MAC)));
    assert_eq!(claim(&arp_probe(MAC, V4)), None);
    assert_eq!(claim(&neighbour_solicitation(MAC, V6)), None);
}

proptest! {
    #[test]
    fn malformed_frames_do_not_panic(bytes in proptest::collection::vec(any::<u8>(), 0..120), cut in 0usize..90) {
        let _ = Claim::read(&bytes);
        let _ = Claim::read(&neighbour_advertisement(MAC, V6, true)[..cut.min(86)]);
        let _ = Claim::read(&gratuitous_arp(MAC, V4, ArpOperation::Reply)[..cut.min(42)]);
    }
}

fn index(interface: &str) -> u32 {
    nix::net::if_::if_nametoindex(interface).unwrap()
}

/// A node with `v0`, and a neighbour with `v1` and both addresses.
fn neighbours() -> (Namespace, Namespace) {
    let (node, neighbour) = (Namespace::new(), Namespace::new());
    let task = neighbour.task;
    node.run(move || {
        ip("link add v0 type veth peer name v1");
        ip(&format!("link set v1 netns {task}"));
        ip("link set v0 up");
    });
    neighbour.run(|| {
        ip("link set v1 address 02:00:00:00:00:01 up");
        ip("addr add 192.0.2.100/24 dev v1");
        ip("addr add fd00::100/64 dev v1 nodad");
    });
    (node, neighbour)
}

#[test]
#[ignore = "needs root"]
fn a_probe_finds_addresses_in_use() {
    let (node, _neighbour) = neighbours();
    node.run(|| {
        runtime().block_on(async {
            for (taken, free) in [
                (IpAddr::from(V4), Ipv4Addr::new(192, 0, 2, 101).into()),
                (V6.into(), "fd00::101".parse().unwrap()),
            ] {
                let answers = async |asked: &[IpAddr]| {
                    probe(index("v0"), MAC, None, &asked.iter().copied().collect()).await.unwrap()
                };
                assert_eq!(answers(&[taken]).await, [(taken, OTHER)].into());
                assert_eq!(answers(&[free]).await, [].into());
                assert_eq!(answers(&[taken, free]).await, [(taken, OTHER)].into(), "probed together");
            }
        });
    });
}

#[test]
#[ignore = "needs root"]
fn a_node_with_an_address_asks_as_any_neighbour_does() {
    let ((node, neighbour), own) = (neighbours(), Ipv4Addr::new(192, 0, 2, 7));
    let ask = async move || probe(index("v0"), MAC, Some(own.into()), &[V4.into()].into()).await.unwrap();
    assert_eq!(node.run(move || runtime().block_on(ask())), [(V4.into(), OTHER)].into());
    // A kernel learns nothing from a probe.
    assert!(neighbour.run(|| ip("neighbour show dev v1")).contains("192.0.2.7"));
}

#[test]
#[ignore = "needs root"]
fn an_address_counts_as_free_once_no_neighbour_answers_for_it() {
    let (node, neighbour) = neighbours();
    // The addresses that neighbours still answer for when `free` counts as free.
    let still_answered = |addresses: &[IpAddr], free: IpAddr| -> Vec<IpAddr> {
        let addresses = addresses.to_vec();
        let ask = async move || {
            let all = addresses.iter().copied().collect();
            let mut questions = Questions::about_lost(index("v0"), MAC, &all).unwrap();
            loop {
                let asked = tokio::time::timeout(Duration::from_millis(20), questions.follow()).await;
                assert!(asked.is_err(), "{asked:?}");
                let (silence, now) = (questions.silence(), Instant::now());
                if silence.since(free, now) + SILENCE <= now {
                    return addresses.into_iter().filter(|address| silence.is_broken(*address)).collect();
                }
            }
        };
        node.run(move || runtime().block_on(ask()))
    };
    for (there, gone) in
        [(IpAddr::from(V4), Ipv4Addr::new(192, 0, 2, 101).into()), (V6.into(), "fd00::101".parse().unwrap())]
    {
        assert_eq!(still_answered(&[there, gone], gone), [there]);
    }
    // The lifetime expires in the neighbour's kernel.
    neighbour.run(|| ip("addr change 192.0.2.100/24 dev v1 valid_lft 1 preferred_lft 1"));
    assert_eq!(still_answered(&[V4.into()], V4.into()), [IpAddr::from(V4)]);
    assert!(!neighbour.run(|| ip("addr show dev v1")).contains("192.0.2.100"));
}

#[test]
#[ignore = "needs root"]
fn claims_of_other_hosts_are_received_and_other_traffic_is_not() {
    in_namespace(async || {
        veth("v0", "v1");
        let arp = Listener::open(index("v0"), V4.into()).unwrap();
        let advertisements = Listener::open(index("v0"), V6.into()).unwrap();
        // Other ICMPv6 traffic first: a solicitation.
        let frame = neighbour_solicitation(OTHER, V6);
        let socket = Socket::new(Domain::PACKET, Type::RAW, Some(Protocol::from(0))).unwrap();
        socket.send_to(&frame, &link_layer_address(index("v1"), &frame)).unwrap();
        for address in [IpAddr::from(V4), V6.into()] {
            Speaker::open().unwrap().announce(index("v1"), OTHER, address).unwrap();
        }
        assert_eq!(arp.next().await.unwrap(), Claim { address: V4.into(), mac: OTHER });
        assert_eq!(advertisements.next().await.unwrap(), Claim { address: V6.into(), mac: OTHER });
    });
}

#[test]
#[ignore = "needs root"]
fn removing_the_interface_is_an_error() {
    in_namespace(async || {
        veth("v0", "v1");
        let gone = index("v0");
        let listener = Listener::open(gone, V4.into()).unwrap();
        ip("link delete v0");
        assert!(listener.next().await.is_err());
        assert!(probe(gone, MAC, None, &[V4.into()].into()).await.is_err());
    });
}

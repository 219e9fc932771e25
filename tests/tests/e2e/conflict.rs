//! A VIP whose address a machine outside the cluster also has.

use std::net::IpAddr;
use std::time::Duration;

use sfha_proto::status::{ResourceProblem, VipState, VipStatus};
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::wait_until;

use crate::common::stays;

const TAKEN: [(&str, &str, &str); 2] = [("four", "10.77.0.150", "24"), ("six", "fd00:77::150", "64")];

fn seen(cluster: &Cluster, node: usize, name: &str) -> VipStatus {
    let status = cluster.status(node).unwrap();
    status.vips.into_iter().find(|vip| vip.name == name).unwrap()
}

fn client(cluster: &Cluster, verb: &str, address: &str, prefix: &str) {
    let mut command = vec!["ip", "address", verb];
    let cidr = format!("{address}/{prefix}");
    command.extend([cidr.as_str(), "dev", "eth0"]);
    if verb == "add" && address.contains(':') {
        command.push("nodad");
    }
    cluster.lab().client().exec_ok(&command).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn an_address_in_use_is_not_activated_and_a_later_conflict_is_reported() {
    let cluster = Cluster::formed("conflict", 2).unwrap();
    for (name, address, prefix) in TAKEN {
        client(&cluster, "add", address, prefix);
        let ip: IpAddr = address.parse().unwrap();
        let cidr = format!("{address}/{prefix}");
        let added = cluster.sfha(1, &["--lang", "en", "vip", "add", name, &cidr, "eth0"]).unwrap();
        assert!(added.code == 1 && added.stderr.contains("free it on the other machine"), "{added:?}");
        let conflict = || seen(&cluster, 0, name).state == VipState::Conflict;
        wait_until("the conflict to be reported", MAX_WAIT, conflict).unwrap();
        for node in cluster.all() {
            assert!(!cluster.node(node).has_address(ip).unwrap(), "{name}: activated despite the conflict");
        }
        let vip = seen(&cluster, 1, name);
        let claimant = vip.conflict_with.unwrap();
        assert_eq!((vip.holder, vip.problem.as_ref()), (None, Some(&ResourceProblem::DuplicateAddress)));
        let text = cluster.sfha(0, &["--lang", "en", "status"]).unwrap().stdout;
        assert!(text.contains(&format!("{address} is already in use by {claimant}")), "{text}");

        // The other machine releases the address; the next attempt succeeds.
        client(&cluster, "del", address, prefix);
        let holder = cluster.wait_active(name, &cluster.all(), MAX_WAIT).unwrap();
        assert_eq!(seen(&cluster, 1, name).conflict_with, None);

        if ip.is_ipv6() {
            continue;
        }
        // It takes the address again while the VIP is active, and reveals that in an ARP request for another address.
        client(&cluster, "add", address, prefix);
        cluster.lab().client().forget_neighbours().unwrap();
        let other = cluster.node(1 - holder).ip().to_string();
        cluster.lab().client().exec(&["ping", "-c", "1", "-W", "1", "-I", address, &other]).unwrap();
        wait_until("the claim to be reported", MAX_WAIT, conflict).unwrap();
        let vip = seen(&cluster, 1, name);
        assert_eq!((vip.holder, vip.conflict_with), (Some(cluster.node(holder).name()), Some(claimant)));
        assert!(cluster.node(holder).has_address(ip).unwrap());
        client(&cluster, "del", address, prefix);
    }
    cluster.down().unwrap();
}

/// A packet sent from the second card has the VIP as its source, and the first card receives the ARP request for its
/// destination.
#[test]
#[ignore = "needs the lab"]
fn of_two_cards_in_one_network_one_has_the_address_and_the_other_claims_nothing() {
    let cluster = Cluster::formed("cards", 2).unwrap();
    for node in cluster.all() {
        cluster.lab().add_card(node).unwrap();
    }
    let _: serde_json::Value = cluster.ask(0, &["vip", "add", "web", "10.77.0.100/24"]).unwrap();
    let holder = cluster.wait_active("web", &cluster.all(), MAX_WAIT).unwrap();
    let node = cluster.node(holder);
    let on = |card: &str| node.exec_ok(&["ip", "-o", "address", "show", "dev", card]).unwrap();
    assert!(on("eth0").contains("10.77.0.100/") && !on("eth2").contains("10.77.0.100/"), "not on the route");
    node.sh("ip route add 10.77.0.99 dev eth2; ping -c 2 -W 1 -I 10.77.0.100 10.77.0.99 || true").unwrap();
    stays("the VIP", Duration::from_secs(1), || seen(&cluster, holder, "web").state == VipState::Active);
    let log = node.journal(&["-u", "sfha", "-o", "cat"]).unwrap();
    assert!(!log.contains("vip-conflict"), "{log}");
}

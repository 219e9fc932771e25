//! Several IPv4 and IPv6 VIPs on one interface, and on a macvlan that stands in for a VLAN: they are moved and
//! restored, and no other address is touched.

use std::net::IpAddr;

use serde_json::Value;
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::{Node, wait_until};

use crate::common::configure;

/// Name, address, prefix and interface.
const VIPS: [(&str, &str, &str, &str); 4] = [
    ("one", "10.77.0.141", "24", "eth0"),
    ("two", "10.77.0.142", "24", "eth0"),
    ("six", "fd00:77::141", "64", "eth0"),
    ("tagged", "10.78.0.141", "24", "eth0.7"),
];

fn has(node: &Node, address: &str) -> bool {
    let ip: IpAddr = address.parse().unwrap();
    node.has_address(ip).unwrap()
}

/// Waits until every node reports that this one holds all VIPs, and only its interfaces have them.
fn wait_all_on(cluster: &Cluster, on: usize) {
    for (name, address, _, interface) in VIPS {
        assert_eq!(cluster.wait_active(name, &[on], MAX_WAIT).unwrap(), on);
        for node in cluster.all() {
            assert_eq!(has(cluster.node(node), address), node == on, "{name} on node {node}");
        }
        let there = cluster.node(on).addresses(interface).unwrap();
        assert!(there.iter().any(|known| known.ip.to_string() == address), "{name}: {there:?}");
    }
}

/// All addresses in the kernel that are not VIPs.
fn rest(node: &Node) -> Vec<String> {
    let text = node.exec_ok(&["ip", "-o", "address", "show"]).unwrap();
    let ours = |line: &&str| VIPS.iter().any(|(_, address, ..)| line.contains(&format!(" {address}/")));
    let words = |line: &str| line.split_whitespace().take(4).collect::<Vec<_>>().join(" ");
    text.lines().filter(|line| !ours(line)).map(words).collect()
}

#[test]
#[ignore = "needs the lab"]
fn addresses_of_both_families_and_on_stacked_interfaces_move_together_and_are_restored() {
    let cluster = Cluster::formed("addresses", 3).unwrap();
    for node in cluster.lab().nodes() {
        let own = 1 + node.index();
        node.sh(&format!(
            "ip link add link eth0 name eth0.7 type macvlan mode bridge; ip link set eth0.7 up; \
             ip address add 10.78.0.{own}/24 dev eth0.7; ip address add fd00:77::{own}/64 dev eth0 nodad; \
             ip address add 10.77.0.16{own}/32 dev eth0"
        ))
        .unwrap();
    }
    let before: Vec<_> = cluster.lab().nodes().iter().map(rest).collect();
    let lines: String = VIPS
        .iter()
        .map(|(name, ip, cidr, interface)| {
            format!("  - {{name: {name}, ip: '{ip}', cidr: {cidr}, interface: {interface}}}\n")
        })
        .collect();
    configure(&cluster, 0, &format!("vips:\n{lines}"));
    wait_all_on(&cluster, 0);

    let to = cluster.node(1).name();
    let _: Value = cluster.ask(2, &["failover", "--to", &to]).unwrap();
    wait_all_on(&cluster, 1);
    // The announcements reach an IPv6 client and a client on the other interface.
    let neighbour = cluster.node(2);
    for address in ["10.78.0.141", "fd00:77::141"] {
        let output = neighbour.exec(&["ping", "-c", "1", "-W", "5", address]).unwrap();
        assert!(output.success(), "{output:?}");
    }

    // Deleted by hand one by one, each is restored and logged.
    for (name, address, _, interface) in VIPS {
        let prefix = if address.contains(':') { 128 } else { 32 };
        let node = cluster.node(1);
        node.exec_ok(&["ip", "address", "del", &format!("{address}/{prefix}"), "dev", interface]).unwrap();
        wait_until("the address to be back", MAX_WAIT, || has(node, address)).unwrap();
        let journal = || node.journal(&["-u", "sfha.service", "-o", "cat"]).unwrap();
        let told = || journal().lines().any(|line| line.contains("it is back") && line.contains(name));
        wait_until("the log line", MAX_WAIT, told).unwrap_or_else(|error| panic!("{error:#}\n{}", journal()));
    }
    wait_all_on(&cluster, 1);

    cluster.node(1).cut().unwrap();
    let left = [0, 2];
    for (name, ..) in VIPS {
        assert_eq!(cluster.wait_active(name, &left, MAX_WAIT).unwrap(), 0);
    }
    cluster.node(0).exec_ok(&["systemctl", "restart", "sfha"]).unwrap();
    cluster.wait_in_step(&left, MAX_WAIT).unwrap();
    for node in left {
        assert_eq!(rest(cluster.node(node)), before[node], "other addresses are untouched");
    }
    cluster.check_journals(&left).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_link_local_address_is_served_on_each_of_its_links() {
    let cluster = Cluster::formed("link-local", 3).unwrap();
    cluster.lab().add_second_network().unwrap();
    let vips = [("lan", "eth0"), ("dmz", "eth1")];
    let lines =
        vips.map(|(name, link)| format!("  - {{name: {name}, ip: 'fe80::1/64', interface: {link}}}\n"));
    configure(&cluster, 0, &format!("vips:\n{}", lines.concat()));
    let wait_on = |holders: [usize; 2], up: &[usize]| {
        for ((name, link), holder) in vips.into_iter().zip(holders) {
            assert_eq!(cluster.wait_active(name, up, MAX_WAIT).unwrap(), holder, "{name}");
            let has = |node: &usize| {
                cluster.node(*node).addresses(link).unwrap().iter().any(|it| it.ip.to_string() == "fe80::1")
            };
            assert_eq!(up.iter().copied().filter(has).collect::<Vec<_>>(), [holder], "{name}");
            // With a deadline, ping also waits for the client's own address on a new link.
            let ping = ["ping", "-c", "1", "-w", "20", &format!("fe80::1%{link}")];
            cluster.lab().client().exec_ok(&ping).unwrap();
        }
    };
    wait_on([0, 0], &cluster.all());
    let _: Value = cluster.ask(2, &["failover", "dmz", "--to", "node2"]).unwrap();
    wait_on([0, 1], &cluster.all());
    cluster.node(0).cut().unwrap();
    wait_on([1, 1], &[1, 2]);
    cluster.check_journals(&[1, 2]).unwrap();
}

//! A VIP on a separate network: its cables, the holder's own address, a tracked interface and its gateway fail, while
//! Corosync's network works.

use std::net::IpAddr;
use std::time::Duration;

use serde_json::Value;
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::{wait_for, wait_until};

use crate::common::{WEB, configure, stays};

#[test]
#[ignore = "needs the lab"]
fn a_vip_leaves_a_node_without_link_or_gateway_unless_all_nodes_lose_them() {
    let cluster = Cluster::formed("cable", 3).unwrap();
    let lab = cluster.lab();
    lab.add_second_network().unwrap();
    for node in lab.nodes() {
        // The client is the gateway.
        node.sh("ip link add extra type veth peer name other; ip link set other up; ip link set extra up; \
             ip route add default via 10.79.0.250 dev eth1 metric 500")
            .unwrap();
    }
    let vip: IpAddr = "10.79.0.100".parse().unwrap();
    let (watcher, prober) = (lab.watch_address(vip).unwrap(), lab.probe_second(vip).unwrap());
    let needs = "track: [extra], gateway: auto";
    configure(&cluster, 0, &format!("vips:\n  - {{name: {WEB}, ip: {vip}/24, {needs}}}\n"));
    let first = cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap();
    prober.wait_answered_by(first, MAX_WAIT).unwrap();

    // The end of a DHCP lease.
    let own = format!("10.79.0.{}/24 dev eth1", first + 1);
    cluster.node(first).sh(&format!("ip address del {own}")).unwrap();
    prober.wait_answered_by(wait_served(&cluster, &others(&cluster, first)), MAX_WAIT).unwrap();
    assert_eq!(lacking(&cluster, first), ["no-interface"]);
    cluster.node(first).sh(&format!("ip address add {own}")).unwrap();
    wait_until("the node to recover", MAX_WAIT, || lacking(&cluster, first) == ["recovering"]).unwrap();
    let _: Value = cluster.ask(first, &["failover", WEB, "--to", &cluster.node(first).name()]).unwrap();
    prober.wait_answered_by(first, MAX_WAIT).unwrap();

    lab.plug_second(first, false).unwrap();
    let second = wait_served(&cluster, &others(&cluster, first));
    prober.wait_answered_by(second, MAX_WAIT).unwrap();
    let gap = prober.report().gap;
    println!("cable out: interrupted for {gap:?}");
    assert!(gap < Duration::from_secs(4), "{gap:?}");

    // A flapping link causes no further move.
    for plugged in [true, false, true, false, true] {
        lab.plug_second(first, plugged).unwrap();
        stays("the holder", Duration::from_millis(700), || watcher.holders() == [second]);
    }

    for node in cluster.all() {
        lab.plug_second(node, false).unwrap();
    }
    wait_all_lack(&cluster, "no-link");
    let text = cluster.sfha(0, &["--lang", "en", "status"]).unwrap().stdout;
    assert!(text.contains("no link on eth1") && text.contains("no other node is better"), "{text}");
    // The watcher does not count an address behind a dead link.
    let served_by = || cluster.active_on(WEB, &cluster.all());
    stays("the holder", Duration::from_secs(2), || served_by() == Some(second));
    lab.plug_second(first, true).unwrap();
    assert_eq!(wait_served(&cluster, &others(&cluster, second)), first);
    prober.wait_answered_by(first, MAX_WAIT).unwrap();
    assert_eq!(prober.finish().unwrap().last_node(), Some(first));
    for node in cluster.all() {
        lab.plug_second(node, true).unwrap();
    }

    cluster.node(first).exec_ok(&["ip", "link", "set", "extra", "down"]).unwrap();
    let third = wait_served(&cluster, &others(&cluster, first));
    let history = cluster.sfha(third, &["--lang", "en", "history"]).unwrap().stdout;
    assert!(history.contains("no link on extra"), "{history}");

    // An unused address.
    let elsewhere = "ip route replace default via 10.79.0.249 dev eth1 metric 500";
    cluster.node(third).sh(elsewhere).unwrap();
    let last = wait_served(&cluster, &others(&cluster, third));
    assert_ne!(last, first, "it lacks a link");

    let address = ["10.79.0.250/24", "dev", "eth1"];
    lab.client().exec_ok(&[&["ip", "address", "del"], &address[..]].concat()).unwrap();
    wait_until("the loss of the gateway", MAX_WAIT, || lacking(&cluster, 0).len() == 3)
        .unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
    stays("the holder", Duration::from_secs(3), || watcher.holders() == [last]);
    assert_eq!(watcher.finish().unwrap().two_holders, Duration::ZERO);
}

fn others(cluster: &Cluster, node: usize) -> Vec<usize> {
    cluster.all().into_iter().filter(|other| *other != node).collect()
}

/// The links and gateways that each node lacks for the VIP, as one node reports them.
fn lacking(cluster: &Cluster, node: usize) -> Vec<String> {
    let vip = cluster.look(node).and_then(|status| status.vips.into_iter().next());
    vip.into_iter().flat_map(|vip| vip.lacking).map(|lacking| String::from(lacking.code)).collect()
}

fn wait_all_lack(cluster: &Cluster, code: &str) {
    let all = || cluster.all().into_iter().all(|node| lacking(cluster, node) == [code; 3]);
    wait_until("all nodes to report the loss", MAX_WAIT, all)
        .unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
}

/// Waits until all nodes report one of these as the holder.
fn wait_served(cluster: &Cluster, among: &[usize]) -> usize {
    let served = || cluster.active_on(WEB, &cluster.all()).filter(|holder| among.contains(holder));
    wait_for("the VIP to be served", MAX_WAIT, served)
        .unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()))
}

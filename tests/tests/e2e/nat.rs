//! Nodes that cannot be reached directly: behind NAT, cut off from each other, or known only by name.

use std::time::{Duration, Instant};

use serde_json::Value;
use sfha_proto::mesh::EndpointProblem;
use sfha_tests::cluster::{Cluster, MAX_WAIT, UnixSignal, VIP};
use sfha_tests::lab::{Endpoint, LabOptions, Nat, wait_until};

use crate::common::{WEB, stays, vip};

/// Longest time until a relay takes over.
const RELAY_TAKEOVER_LIMIT: Duration = Duration::from_secs(10);

/// Longest time until a path recovers after its NAT has dropped the mapping.
const NAT_RECOVERY_LIMIT: Duration = Duration::from_secs(30);

fn behind(label: &str, nats: [Option<Nat>; 2]) -> Cluster {
    let mut options = LabOptions::unique(label).nodes(3);
    for (node, nat) in nats.into_iter().enumerate() {
        if let Some(nat) = nat {
            options = options.behind_nat(node + 1, nat);
        }
    }
    let start = Instant::now();
    let cluster = Cluster::formed_in(options).unwrap_or_else(|error| panic!("{error:#}"));
    println!("{nats:?}: formed in {:?}", start.elapsed());
    cluster
}

/// Pings inside the tunnel, with packets of the maximum size.
fn pings(cluster: &Cluster, from: usize, to: usize) -> bool {
    let target = format!("10.100.0.{}", to + 1);
    let ping = ["ping", "-n", "-q", "-c", "3", "-i", "0.2", "-W", "2", "-M", "do", "-s", "1392", &target];
    cluster.node(from).exec(&ping).unwrap().success()
}

fn serves(cluster: &Cluster) {
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    let watcher = cluster.lab().watch_address(vip()).unwrap();
    cluster.vip_add(2, WEB, VIP).unwrap();
    let holder = cluster.wait_active(WEB, &[0, 1, 2], MAX_WAIT).unwrap();
    watcher.wait_holders(&[holder], MAX_WAIT).unwrap();
    watcher.finish().unwrap();
}

/// Waits until `sfha doctor` reports this type of NAT on a node, and returns the details.
fn wait_nat_report(cluster: &Cluster, node: usize, code: &str) -> Value {
    let mut found = Value::Null;
    let told = wait_until(&format!("node{} to tell {code}", node + 1), MAX_WAIT, || {
        let diagnosis = cluster.sfha(node, &["doctor", "--json"]).unwrap().json().unwrap();
        let all = diagnosis["findings"].as_array().cloned().unwrap_or_default();
        let of_nat = |finding: &Value| finding["code"].as_str().is_some_and(|code| code.starts_with("nat-"));
        found = all.into_iter().find(of_nat).unwrap_or_default();
        found["code"] == code
    });
    told.unwrap_or_else(|error| panic!("{error:#}: {found}"));
    found["details"].take()
}

#[test]
#[ignore = "needs the lab"]
fn two_cones_find_the_direct_path_by_what_the_third_node_sees() {
    let cluster = behind("cones", [Some(Nat::Cone), Some(Nat::Cone)]);
    let took = cluster.wait_path(1, 2, "direct", MAX_WAIT).unwrap();
    println!("direct after {took:?}");
    assert!(pings(&cluster, 1, 2) && pings(&cluster, 2, 1));
    let mesh = cluster.mesh(1).unwrap();
    let endpoint = mesh.peers[1].endpoint.as_deref().unwrap();
    assert!(endpoint.starts_with(&format!("{}:", cluster.node(2).outside_ip())), "{endpoint}");
    serves(&cluster);
    for node in [1, 2] {
        let told = wait_nat_report(&cluster, node, "nat-same");
        assert_eq!(told["endpoint"], format!("{}:51820", cluster.node(node).outside_ip()), "{told}");
        assert_eq!(told["count"], 2);
    }
    wait_nat_report(&cluster, 0, "nat-none");

    // The router of node3 is restarted: its packets now come from another port.
    cluster.node(2).rebind(52_001).unwrap();
    let start = Instant::now();
    cluster.wait_path(0, 2, "direct", NAT_RECOVERY_LIMIT).unwrap();
    let what = "the direct path to heal";
    wait_until(what, NAT_RECOVERY_LIMIT, || {
        let peer = cluster.mesh(1).unwrap().peers.remove(1);
        peer.endpoint.is_some_and(|endpoint| endpoint.ends_with(":52001"))
            && cluster.path(1, 2).as_deref() == Some("direct")
            && cluster.path(2, 1).as_deref() == Some("direct")
    })
    .unwrap();
    println!("healed {:?} after the NAT was rebound", start.elapsed());
    assert!(start.elapsed() < NAT_RECOVERY_LIMIT);
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    cluster.check_journals(&[0, 1, 2]).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn one_side_behind_nat_calls_the_other() {
    let cluster = behind("oneside", [None, Some(Nat::Symmetric)]);
    cluster.wait_path(1, 2, "direct", MAX_WAIT).unwrap();
    cluster.wait_path(0, 2, "direct", MAX_WAIT).unwrap();
    serves(&cluster);
    let told = wait_nat_report(&cluster, 2, "nat-differs");
    assert_ne!(told["endpoint"], told["other_endpoint"], "{told}");
    let outside = format!("{}:", cluster.node(2).outside_ip());
    assert!(told["endpoint"].as_str().is_some_and(|at| at.starts_with(&outside)), "{told}");
    assert_eq!(wait_nat_report(&cluster, 0, "nat-none")["count"], 2);
    cluster.check_journals(&[0, 1, 2]).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn two_symmetric_nats_are_relayed_by_the_node_that_both_reach() {
    let cluster = behind("symmetric", [Some(Nat::Symmetric), Some(Nat::Symmetric)]);
    let took = cluster.wait_path(1, 2, "node1", MAX_WAIT).unwrap();
    println!("relayed after {took:?}");
    assert!(pings(&cluster, 1, 2) && pings(&cluster, 2, 1), "whole packets pass the relay");
    let mesh = cluster.mesh(1).unwrap();
    let peer = mesh.peers.iter().find(|peer| peer.name == "node3").unwrap();
    assert!(peer.rtt_ms.is_some() && peer.loss.is_some(), "{peer:?}");
    assert_eq!(peer.endpoint_problem, Some(EndpointProblem::Unreachable));
    assert_eq!(cluster.status(1).unwrap().mesh.connected, 2);
    let text = cluster.sfha(1, &["mesh", "status"]).unwrap().ok().unwrap();
    assert!(text.contains("via node1"), "{text}");
    serves(&cluster);
    // Only node1 has a direct path to it.
    assert_eq!(wait_nat_report(&cluster, 1, "nat-unclear")["node"], "node1");

    // A VIP in the mesh is reached over the relay, on either end.
    let _: Value = cluster.ask(0, &["vip", "add", "db", "10.100.0.50/24"]).unwrap();
    for holder in [2, 1] {
        if cluster.wait_active("db", &[0, 1, 2], MAX_WAIT).unwrap() != holder {
            let to = cluster.node(holder).name();
            let _: Value = cluster.ask(0, &["failover", "--to", &to, "db"]).unwrap();
        }
        assert_eq!(cluster.wait_active("db", &[0, 1, 2], MAX_WAIT).unwrap(), holder);
        for from in [0, 1, 2] {
            let ping = ["ping", "-n", "-q", "-c", "1", "-W", "2", "10.100.0.50"];
            let answers = || cluster.node(from).exec(&ping).unwrap().success();
            wait_until("the address to answer", MAX_WAIT, answers)
                .unwrap_or_else(|error| panic!("node{} to node{}: {error:#}", from + 1, holder + 1));
        }
    }

    // Only the relay forwards, and only what comes out of the tunnel.
    let forwarding = |node: usize, interface: &str| {
        let file = format!("/proc/sys/net/ipv4/conf/{interface}/forwarding");
        cluster.node(node).exec_ok(&["cat", &file]).unwrap().trim().to_owned()
    };
    assert_eq!([forwarding(0, "wg-sfha"), forwarding(0, "eth0")], ["1", "0"]);
    assert_eq!(forwarding(1, "wg-sfha"), "0");

    // A relay carries Corosync without a change of membership, and a restart of a daemon changes nothing.
    let before = cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap().epoch;
    stays("the relayed path", Duration::from_secs(20), || cluster.path(1, 2).as_deref() == Some("node1"));
    assert_eq!(cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap().epoch, before, "the membership changed");
    let mut ping = cluster
        .node(1)
        .spawn(&["sh", "-c", "exec ping -n -q -i 0.05 -c 160 -W 1 10.100.0.3 >/run/ping.log 2>&1"])
        .unwrap();
    for node in [2, 1, 0] {
        cluster.node(node).exec_ok(&["systemctl", "restart", "sfha.service"]).unwrap();
        cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
        cluster.wait_path(1, 2, "node1", MAX_WAIT).unwrap();
    }
    // The ping runs to its end: if it were interrupted, it would count a packet in flight as lost.
    ping.wait(MAX_WAIT).unwrap();
    let told = cluster.node(1).read_file("/run/ping.log").unwrap();
    assert!(told.contains(" 0% packet loss"), "{told}");

    // The device is recreated: the probes continue over the new one.
    cluster.signal(1, "sfha-wg.service", UnixSignal::SIGKILL).unwrap();
    let killed = Instant::now();
    // An earlier reply still counts for 3 s.
    std::thread::sleep(Duration::from_secs(5));
    cluster.wait_path(0, 1, "direct", MAX_WAIT).unwrap();
    cluster.wait_path(1, 2, "node1", MAX_WAIT).unwrap();
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    println!("all paths back {:?} after the end of the device", killed.elapsed());
    cluster.check_journals(&[0, 1, 2]).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_relay_takes_over_when_the_direct_path_breaks_and_is_given_up_when_it_is_back() {
    let cluster = behind("relay", [None, None]);
    for (one, other) in [(0, 1), (0, 2), (1, 2)] {
        cluster.wait_path(one, other, "direct", MAX_WAIT).unwrap();
    }
    serves(&cluster);
    cluster.lab().block(Endpoint::Node(1), Endpoint::Node(2)).unwrap();
    let broken = Instant::now();
    // Until the loss is detected, the last reply looks recent.
    let took = cluster.wait_path(1, 2, "node1", RELAY_TAKEOVER_LIMIT).unwrap();
    println!("relayed {took:?} after the break");
    assert!(pings(&cluster, 1, 2));
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    println!("three members {:?} after the break", broken.elapsed());
    stays("the relayed path", Duration::from_secs(5), || cluster.path(2, 1).as_deref() == Some("node1"));

    cluster.lab().heal().unwrap();
    let took = cluster.wait_path(1, 2, "direct", MAX_WAIT).unwrap();
    println!("direct {took:?} after the repair");
    stays("the direct path", Duration::from_secs(10), || cluster.path(1, 2).as_deref() == Some("direct"));
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    cluster.check_journals(&[0, 1, 2]).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_name_that_does_not_resolve_delays_nothing() {
    let cluster = Cluster::fresh(LabOptions::unique("names").nodes(3)).unwrap();
    let made: sfha_proto::mesh::TokenMade = cluster
        .ask(0, &["init", "--cluster", "prod", "--mesh", "--ip", "10.100.0.1/24", "--endpoint", "node1"])
        .unwrap();
    let join = |node: usize, token: &str, endpoint: &str| {
        let _: sfha_proto::mesh::Joined =
            cluster.ask(node, &["join", token, "--endpoint", endpoint]).unwrap();
    };
    join(1, &made.token, "node2");
    join(2, &cluster.token(0).unwrap().token, "node3");
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    cluster.wait_path(1, 2, "direct", MAX_WAIT).unwrap();
    let kept = "the endpoints to be on disk";
    wait_until(kept, MAX_WAIT, || {
        let file = cluster.node(2).read_file("/var/lib/sfha/endpoints.json").unwrap_or_default();
        file.contains("10.77.0.1:51820") && file.contains("10.77.0.2:51820")
    })
    .unwrap();

    // Unknown names, and a name server that never responds.
    let usual = cluster.boot_after_power_cut(2).unwrap();
    let node = cluster.node(2);
    node.write_file("/etc/hosts", "127.0.0.1 localhost\n").unwrap();
    node.write_file("/etc/resolv.conf", "nameserver 10.77.0.99\n").unwrap();
    let without = cluster.boot_after_power_cut(2).unwrap();
    println!("operational after {usual:?}, without names after {without:?}");
    // One time-out of the resolver is 5 s, and two names would ask twice each.
    assert!(without < usual + Duration::from_secs(4), "{usual:?} {without:?}");
    cluster.wait_path(1, 2, "direct", MAX_WAIT).unwrap();
    cluster.check_journals(&[0, 1, 2]).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn two_nodes_behind_one_router_use_their_lan_and_their_tokens_work_from_outside() {
    let cluster = Cluster::fresh(LabOptions::unique("home").nodes(4).behind_nat(1, Nat::Cone)).unwrap();
    cluster.lab().share_router(2, 1).unwrap();
    cluster.join(1, &cluster.init(0).unwrap().token).unwrap();
    cluster.join(2, &cluster.token(0).unwrap().token).unwrap();
    let peer = || cluster.mesh(1).unwrap().peers.remove(1);
    wait_until("the path on the LAN", 2 * NAT_RECOVERY_LIMIT, || {
        peer().endpoint.as_deref() == Some("192.168.100.2:51820")
            && [cluster.path(1, 2), cluster.path(2, 1)].iter().all(|path| path.as_deref() == Some("direct"))
    })
    .unwrap_or_else(|error| panic!("{error:#}: {:?}", peer()));
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    cluster.node(0).cut().unwrap();
    cluster.wait_in_step(&[1, 2], MAX_WAIT).unwrap();

    cluster.node(0).boot().unwrap();
    cluster.wait_in_step(&[0, 1, 2], 2 * NAT_RECOVERY_LIMIT).unwrap();
    cluster.join(3, &cluster.token(1).unwrap().token).unwrap();
    cluster.wait_in_step(&cluster.all(), 2 * NAT_RECOVERY_LIMIT).unwrap();
}

//! Nodes as routers: the routes of a VIP, and the recipe with conntrackd.
//!
//! In the recipe the client is at both ends of a connection. That is translated to a random port, which the next router
//! can only know from conntrackd.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};

use sfha_tests::cluster::{Cluster, MAX_WAIT, VIP};
use sfha_tests::lab::{Node, wait_until};

use crate::common::configure;
use crate::recipes::follow;

const FIREWALL: &str = "table ip router {
  chain before { type nat hook prerouting priority dstnat; tcp dport 7000 dnat to 198.51.100.250; }
  chain after { type nat hook postrouting priority srcnat; tcp dport 7000 snat to 198.51.100.15 random; }
  chain own { type filter hook input priority filter; ct state invalid drop; }
}";

fn addresses(host: usize) -> String {
    format!("ip addr add 192.0.2.{host}/24 dev eth0; ip addr add 198.51.100.{host}/24 dev eth1")
}

/// Setup that the page assumes.
fn make_router(node: &Node, other: &Node) {
    let conntrackd = format!(
        "Sync {{\n Mode FTFW {{\n }}\n UDP {{\n  IPv4_address {}\n  IPv4_Destination_Address {}\n  \
         Port 3780\n  Interface eth0\n }}\n}}\n\
         General {{\n Systemd on\n Syslog on\n LockFile /run/conntrackd.lock\n \
         UNIX {{\n  Path /run/conntrackd.ctl\n }}\n}}\n",
        node.ip(),
        other.ip()
    );
    node.write_file("/etc/conntrackd/conntrackd.conf", &conntrackd).unwrap();
    node.sh(&addresses(node.index() + 1)).unwrap();
    node.exec_ok(&["nft", FIREWALL]).unwrap();
    node.sh("sysctl net.ipv4.ip_forward=1 net.netfilter.nf_conntrack_tcp_loose=0").unwrap();
}

/// Both ends of a connection through the gateway.
fn connect(cluster: &Cluster) -> [TcpStream; 2] {
    let connect = || {
        let listener = TcpListener::bind("198.51.100.250:7000")?;
        let near = TcpStream::connect_timeout(&"192.0.2.15:7000".parse()?, MAX_WAIT)?;
        Ok([near, listener.accept()?.0])
    };
    cluster.lab().client().within_network(connect).unwrap()
}

/// Sends a byte each way.
fn carries_data(ends: &[TcpStream; 2]) {
    for mut end in ends {
        end.write_all(b"x").unwrap();
    }
    for mut end in ends {
        end.set_read_timeout(Some(MAX_WAIT)).unwrap();
        end.read_exact(&mut [0]).unwrap();
    }
}

fn wait_copied(node: &Node, [near, _]: &[TcpStream; 2]) {
    let port = near.local_addr().unwrap().port();
    let is_copied = || node.sh(&format!("conntrackd -e | grep 'ESTABLISHED.*sport={port} '")).is_ok();
    wait_until("the connection on the other router", MAX_WAIT, is_copied).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_connection_through_two_routers_outlives_a_move_and_a_power_cut() {
    let cluster = Cluster::formed("routers", 2).unwrap();
    cluster.lab().add_second_network().unwrap();
    cluster.lab().client().exec_ok(&["sh", "-ec", &addresses(250)]).unwrap();
    for node in cluster.all() {
        make_router(cluster.node(node), cluster.node(1 - node));
    }
    follow(&cluster, "Deux routeurs qui gardent leurs connexions");
    let holders = || ["gateway", "outside"].map(|vip| cluster.active_on(vip, &cluster.all()));
    let first = cluster.wait_active("gateway", &cluster.all(), MAX_WAIT).unwrap();
    let second = 1 - first;
    wait_until("both VIPs on one router", MAX_WAIT, || holders() == [Some(first); 2]).unwrap();

    let old = connect(&cluster);
    wait_copied(cluster.node(second), &old);
    let _: serde_json::Value = cluster.ask(0, &["failover", "gateway"]).unwrap();
    wait_until("both VIPs on the other router", MAX_WAIT, || holders() == [Some(second); 2]).unwrap();
    carries_data(&old);

    // The first router's kernel still has the old connection, with outdated sequence numbers. The second router sends
    // its copy at the end of its hook.
    wait_copied(cluster.node(first), &old);
    let new = connect(&cluster);
    wait_copied(cluster.node(first), &new);
    cluster.node(second).cut().unwrap();
    carries_data(&new);
    carries_data(&old);
}

#[test]
#[ignore = "needs the lab"]
fn a_route_moves_with_its_vip_and_every_node_may_bind_to_it() {
    let cluster = Cluster::formed("routes", 2).unwrap();
    let route = "203.0.113.0/24 via 10.77.0.250";
    let vips = format!("vips: [{{name: web, ip: {VIP}/24, routes: [{route}], nonlocal_bind: true}}]\n");
    configure(&cluster, 0, &vips);
    let has_route = |node: usize| {
        let routes = cluster.node(node).sh("ip route").unwrap();
        routes.lines().any(|line| line.starts_with(route) && line.contains(&format!("src {VIP}")))
    };
    let first = cluster.wait_active("web", &cluster.all(), MAX_WAIT).unwrap();
    let second = 1 - first;
    wait_until("the route on the holder", MAX_WAIT, || has_route(first) && !has_route(second)).unwrap();
    let binds = || cluster.node(second).within_network(|| Ok(TcpListener::bind((VIP, 80))?)).is_ok();
    wait_until("a socket on the other node", MAX_WAIT, binds).unwrap();
    let _: serde_json::Value = cluster.ask(0, &["failover", "web"]).unwrap();
    wait_until("the route on the next holder", MAX_WAIT, || has_route(second) && !has_route(first)).unwrap();
}

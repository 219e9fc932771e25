//! A VIP that Debian's BIRD and FRR announce, as the page sets them up, to a router with BIRD.

use serde_json::Value;
use sfha_tests::cluster::{Cluster, MAX_WAIT, UnixSignal};
use sfha_tests::lab::wait_until;
use sfha_tests::pages::root;
use sfha_tests::recipe::follow;

use crate::internet::{Server, on_router};

const VIP: &str = "203.0.113.7";

const ROUTER: &str = "protocol device {}
protocol kernel { ipv4 { export all; }; }
template bgp node { local as 65000; connect delay time 1; error wait time 1,1; ipv4 { import all; export none; }; }
protocol bgp from node { neighbor 192.0.2.1 as 65001; }
protocol bgp from node { neighbor 192.0.2.2 as 65001; }
";

fn the_route_follows_the_vip(heading: &str) {
    let cluster = Cluster::formed("bgp", 2).unwrap();
    on_router(&cluster, "ip addr add 192.0.2.250/24 dev eth0");
    for node in cluster.lab().nodes() {
        node.sh(&format!("ip addr add 192.0.2.{}/24 dev eth0", node.index() + 1)).unwrap();
    }
    let _router = Server::start(&cluster, &[("bird.conf", ROUTER)], "bird -f -l");
    follow(&cluster, &std::fs::read_to_string(root().join("docs/fr/bgp.md")).unwrap(), heading).unwrap();
    let routed_to = |node: usize| {
        let is_routed = || {
            on_router(&cluster, &format!("ip route show {VIP}"))
                .contains(&format!("via 192.0.2.{} ", node + 1))
        };
        let answers = || cluster.lab().client().can_ping(VIP.parse().unwrap()).unwrap();
        wait_until("the route", MAX_WAIT, || is_routed() && answers()).unwrap();
    };
    routed_to(0);
    let address = cluster.node(0).sh(&format!("ip -o addr show dev lo to {VIP}")).unwrap();
    assert!(address.contains("dynamic") && !address.contains("noprefixroute"), "{address}");
    let _: Value = cluster.ask(0, &["failover", "web", "--to", "node2"]).unwrap();
    routed_to(1);
    // The session stays up: the route is withdrawn because the address expires.
    cluster.signal(1, "sfha.service", UnixSignal::SIGSTOP).unwrap();
    routed_to(0);
}

#[test]
#[ignore = "needs the lab"]
fn bird_announces_a_vip_where_it_is() {
    the_route_follows_the_vip("BIRD");
}

#[test]
#[ignore = "needs the lab"]
fn frr_announces_a_vip_where_it_is() {
    the_route_follows_the_vip("FRR");
}

//! Two nodes at home keep working when their line to the Internet fails.

use std::time::Duration;

use sfha_proto::mesh::TokenMade;
use sfha_providers::proxmox::FaultKind;
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::home::{Endpoints, HOME, form, outlive_break, set_clock, wait_for_lan, with_home};
use sfha_tests::lab::{LabOptions, Nat, wait_until};

use crate::common::{rounds, stays};

/// The length of a break, which is longer than any failure takes to be detected.
const BREAK: Duration = Duration::from_secs(8);

fn fresh() -> Cluster {
    Cluster::fresh(with_home(LabOptions::unique("home"), Nat::Cone)).unwrap()
}

fn formed(endpoints: Endpoints) -> Cluster {
    let cluster = fresh();
    form(&cluster, endpoints, "lan").unwrap();
    cluster
}

#[test]
#[ignore = "needs the lab"]
fn a_joining_node_sends_its_first_packet_to_its_neighbour_over_the_lan() {
    let cluster = fresh();
    // WireGuard's messages of type 4 carry data. The router is 10.77.0.52.
    let rules = "table ip detour { chain output { type filter hook output priority 0; \
        ip daddr 10.77.0.52 udp sport 51820 @th,64,8 4 counter; }; }";
    HOME.iter().try_for_each(|it| cluster.node(*it).exec_ok(&["nft", rules]).map(drop)).unwrap();
    form(&cluster, Endpoints::Forwarded, "lan").unwrap();
    for node in HOME {
        let counted = cluster.node(node).sh("nft list table ip detour").unwrap();
        assert!(counted.contains("counter packets 0 "), "{counted}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn nodes_with_forwarded_ports_outlive_their_line_and_boot_without_it() {
    let cluster = formed(Endpoints::Forwarded);
    outlive_break(&cluster, BREAK).unwrap();
    cluster.boot_after_power_cut(2).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    outlive_break(&cluster, BREAK).unwrap();

    cluster.node(1).set_online(false).unwrap();
    HOME.iter().try_for_each(|it| cluster.node(*it).cut().map(drop)).unwrap();
    HOME.iter().try_for_each(|it| cluster.node(*it).boot().map(drop)).unwrap();
    cluster.wait_active("web", &HOME, MAX_WAIT).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn nodes_with_ipv6_endpoints_outlive_their_prefix() {
    outlive_break(&formed(Endpoints::Ipv6), BREAK).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_blocked_lan_is_named_and_its_trials_interrupt_nothing() {
    let cluster = fresh();
    let rules =
        "table ip lan { chain input { type filter hook input priority 0; ip saddr 192.168.2.0/24 drop; }; }";
    HOME.iter().try_for_each(|it| cluster.node(*it).exec_ok(&["nft", rules]).map(drop)).unwrap();
    form(&cluster, Endpoints::Forwarded, "lan").unwrap();
    let epoch = || cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap().epoch;
    let before = epoch();
    let warns = || {
        cluster
            .node(0)
            .sh("sleep 0.5; sfha --lang en status")
            .unwrap()
            .contains("needs the Internet to reach")
    };
    wait_until("the warning", MAX_WAIT, warns).unwrap();

    HOME.iter().try_for_each(|it| cluster.node(*it).sh("nft delete table ip lan").map(drop)).unwrap();
    wait_for_lan(&cluster).unwrap();
    wait_until("the end of the warning", MAX_WAIT, || !warns()).unwrap();
    assert_eq!(epoch(), before);
}

#[test]
#[ignore = "needs the lab"]
fn a_node_that_boots_with_a_late_clock_returns_once_it_is_set() {
    let cluster = formed(Endpoints::Detected);
    let nodes = HOME.map(|it| cluster.node(it));
    for node in nodes {
        set_clock(node, "-30m").unwrap();
        node.cut().unwrap();
    }
    // The router forgets its mappings, so that the rented node cannot call the nodes at home.
    nodes[0].rebind(52_001).unwrap();
    nodes[0].boot().unwrap();
    stays("the refusal", BREAK, || cluster.agreed(&[0, 1]).is_none());
    set_clock(nodes[0], "+0").unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn no_break_at_home_powers_off_the_rented_node() {
    let cluster = formed(Endpoints::Detected);
    let provider = cluster.fence_by_stand_in("{}").unwrap();
    provider.fault("/", FaultKind::Slow(Duration::from_secs(1)), None);
    for seconds in [5, 10, 1, 3, 7, 2, 9, 4, 8, 6].into_iter().cycle().take(rounds("SFHA_BREAK_ROUNDS", 4)) {
        outlive_break(&cluster, Duration::from_secs(seconds)).unwrap();
        assert_eq!(provider.runs(101), Some(true), "after {seconds} s");
        assert_eq!(cluster.status(1).unwrap().fencing.pending, [""; 0], "after {seconds} s");
    }
}

/// Gives the rented node another address on the same interface.
fn move_rented(cluster: &Cluster, from: &str, to: &str) {
    let script = format!(
        "sysctl -qw net.ipv4.conf.eth0.promote_secondaries=1; ip addr add {to}/24 dev eth0; ip addr del {from}/24 dev eth0"
    );
    cluster.node(0).sh(&script).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_rented_node_joins_a_home_that_lets_nothing_in_and_changes_its_address() {
    let cluster = fresh();
    let token = cluster.init(1).unwrap().token;
    cluster.join(2, &token).unwrap();
    let refused = cluster.sfha(0, &["join", &cluster.token(1).unwrap().token, "--timeout", "4s"]).unwrap();
    assert!(refused.stderr.contains("sfha mesh token --endpoint"), "{refused:?}");
    let made: TokenMade = cluster.ask(1, &["mesh", "token", "--endpoint", "10.77.0.1"]).unwrap();
    cluster.join(0, &made.token).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    let laptop = cluster.sfha(0, &["--lang", "en", "mesh", "add-peer", "--name", "laptop"]).unwrap();
    let names_both = || {
        let config = cluster.sfha(0, &["--lang", "en", "mesh", "peer-config", "laptop"]).unwrap();
        config.stderr.contains("Behind NAT: node2, node3.")
    };
    wait_until("the warning", MAX_WAIT, names_both).unwrap_or_else(|_| panic!("{laptop:?}"));

    let has_quorum = |node| cluster.look(node).is_some_and(|status| status.quorum.quorate);
    move_rented(&cluster, "10.77.0.1", "10.77.0.41");
    wait_until("the loss of the rented node", MAX_WAIT, || !has_quorum(0)).unwrap();
    let own = cluster.sfha(0, &["mesh", "set-endpoint", "10.77.0.41"]).unwrap();
    let advice = "sfha mesh set-endpoint 10.77.0.41:51820 --node node1";
    assert!(own.stderr.contains(advice), "{own:?}");
    cluster.node(1).sh(advice).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();

    // This time, the change costs the quorum.
    cluster.node(2).cut().unwrap();
    move_rented(&cluster, "10.77.0.41", "10.77.0.42");
    wait_until("the loss of quorum", MAX_WAIT, || !has_quorum(0) && !has_quorum(1)).unwrap();
    cluster.node(1).sh("sfha mesh set-endpoint 10.77.0.42 --node node1").unwrap();
    let is_stored = || cluster.mesh(0).unwrap().endpoint.as_deref() == Some("10.77.0.42:51820");
    wait_until("the stored endpoint", MAX_WAIT, is_stored).unwrap();
    cluster.node(2).boot().unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
}

//! "All OK" means that the next failure is survived: what would prevent that is named on all nodes, until it is repaired.
//!
//! The tests print how long each report took.

use std::time::Instant;

use serde_json::Value;
use sfha_tests::cluster::{Cluster, MAX_WAIT, NOTED_UNIT};
use sfha_tests::lab::{LabOptions, Nat, wait_until};

use crate::common::{WEB, diagnosis};

const STATE_FOLDER: &str = "/var/lib/sfha";

/// Waits until the line for monitoring has this state and this text on all nodes.
fn wait_for_text(cluster: &Cluster, code: i32, text: &str) {
    let began = Instant::now();
    for node in cluster.all() {
        let mut last = None;
        let says = || {
            let said = last.insert(cluster.sfha(node, &["--lang", "en", "status", "--exit-code"]).unwrap());
            said.code == code && said.stdout.contains(text)
        };
        wait_until(text, MAX_WAIT, says).unwrap_or_else(|error| panic!("{error:#}: {last:?}"));
    }
    println!("{text}: after {:?}", began.elapsed());
}

fn wait_ok(cluster: &Cluster) {
    wait_for_text(cluster, 0, "All OK");
}

fn on_nodes(cluster: &Cluster, nodes: &[usize], script: &str) {
    for node in nodes {
        cluster.node(*node).sh(script).unwrap();
    }
}

/// Where `simulate` expects the first resource after the loss of the first node.
fn predicted_holder(cluster: &Cluster) -> Value {
    let mut simulated: Value = cluster.ask(1, &["simulate", "node-lost:node1"]).unwrap();
    simulated["steps"][0]["changes"][0]["to"].take()
}

#[test]
#[ignore = "needs the lab"]
fn whatever_keeps_idle_nodes_from_taking_over_is_named_until_it_is_repaired() {
    let cluster = Cluster::formed_in(LabOptions::unique("readiness").disk(STATE_FOLDER, 1 << 20)).unwrap();
    cluster.install_noted().unwrap();
    let add_card = "ip link add eth7 type veth peer name cable; ip link set eth7 up; ip link set cable up";
    on_nodes(&cluster, &[0], add_card);
    let _: Value = cluster.ask(0, &["vip", "add", WEB, "192.0.2.7/24", "eth7"]).unwrap();
    let _: Value = cluster.ask(0, &["service", "add", "app", NOTED_UNIT, "--with", WEB]).unwrap();

    wait_for_text(&cluster, 1, "node2, node3 cannot take over web: no interface eth7");
    wait_for_text(&cluster, 1, "If node1 fails, no other node can run app, web");
    assert_eq!(cluster.status(2).unwrap().safety.unwrap().failures_survived, Some(0));
    assert_eq!(predicted_holder(&cluster), Value::Null);
    let found = diagnosis(&cluster, 2, "");
    assert!(["only-node", "not-ready"].iter().all(|code| found.contains(&(*code).to_owned())), "{found:?}");
    on_nodes(&cluster, &[2], add_card);
    wait_ok(&cluster);
    assert_eq!(cluster.status(0).unwrap().vips[0].ready_on, ["node1", "node3"]);
    assert_eq!(predicted_holder(&cluster), "node3");

    let unit = format!("/etc/systemd/system/{NOTED_UNIT}");
    let rename = |from: &str, to: &str| format!("mv {from} {to}; systemctl daemon-reload");
    let faults = [
        ("ip link set cable down".to_owned(), "ip link set cable up".to_owned(), "no link on eth7"),
        (rename(&unit, "/root/unit"), rename("/root/unit", &unit), "lab-app.service missing or masked"),
        ("systemctl stop sfha-guard".into(), "systemctl start sfha-guard".into(), "sfha-guard not running"),
        (
            format!("cat /dev/zero >{STATE_FOLDER}/filling || true"),
            format!("rm {STATE_FOLDER}/filling"),
            "Disk full on node3",
        ),
    ];
    for (fault, repair, text) in faults {
        on_nodes(&cluster, &[2], &fault);
        wait_for_text(&cluster, 1, text);
        assert_eq!(cluster.status(1).unwrap().safety.unwrap().single_points[0].node, "node1", "{text}");
        on_nodes(&cluster, &[2], &repair);
        wait_ok(&cluster);
    }
    let history = cluster.sfha(1, &["history", "--json"]).unwrap().stdout;
    assert!(history.contains("\"single-point\"") && history.contains("\"single-point-over\""), "{history}");

    // The promise holds. The VIP is the only address of its network, and brings the route to it.
    cluster.node(0).cut().unwrap();
    assert_eq!(cluster.wait_active(WEB, &[1, 2], MAX_WAIT).unwrap(), 2);
    let is_true = |script: &str| cluster.node(2).sh(script).is_ok();
    wait_until("the service", MAX_WAIT, || is_true(&format!("systemctl is-active {NOTED_UNIT}"))).unwrap();
    let is_routed = || is_true("ip route get 192.0.2.99 | grep 'dev eth7 src 192.0.2.7'");
    assert!(is_routed());
    on_nodes(&cluster, &[2], "ip route del 192.0.2.0/24");
    wait_until("the route to be restored", MAX_WAIT, is_routed).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_narrow_path_is_measured_and_the_mesh_gets_a_smaller_mtu_and_keeps_its_interface() {
    let cluster = Cluster::formed("narrow", 3).unwrap();
    wait_ok(&cluster);
    let passes = |bytes: u32| {
        let ping = format!("ping -n -q -c 2 -i 0.2 -W 1 -M do -s {} 10.100.0.3", bytes - 28);
        cluster.node(0).sh(&ping).is_ok()
    };
    cluster.lab().lose_larger_than(1400, &[(0, 2)]).unwrap();
    wait_for_text(&cluster, 1, "Large packets from node1 to node3 are lost. Run: sfha mesh set-mtu 1328");
    assert!(passes(1328) && !passes(1344));
    assert!(diagnosis(&cluster, 0, "").contains(&"mtu-loses".to_owned()));

    let _: Value = cluster.ask(1, &["mesh", "set-mtu", "1328"]).unwrap();
    wait_ok(&cluster);
    cluster.node(2).cut().unwrap();
    cluster.boot_operational(2, MAX_WAIT).unwrap();
    for node in cluster.lab().nodes() {
        wait_until("the MTU", MAX_WAIT, || node.sh("ip link show wg-sfha | grep 'mtu 1328'").is_ok())
            .unwrap();
    }

    for fault in ["ip link set wg-sfha down", "ip addr flush dev wg-sfha"] {
        on_nodes(&cluster, &[2], fault);
        wait_until(&format!("the repair after {fault}"), MAX_WAIT, || passes(1328)).unwrap();
        wait_ok(&cluster);
    }
}

#[test]
#[ignore = "needs the lab"]
fn the_only_relay_is_named_and_no_takeover_is_promised_after_its_loss() {
    let options =
        LabOptions::unique("only-relay").behind_nat(1, Nat::Symmetric).behind_nat(2, Nat::Symmetric);
    let cluster = Cluster::formed_in(options).unwrap();
    cluster.vip_add(0, WEB, "10.100.0.100").unwrap();
    cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap();
    wait_for_text(&cluster, 1, "If node1 fails, node2, node3 lose their only relay");
    assert_eq!(predicted_holder(&cluster), Value::Null);
    assert!(diagnosis(&cluster, 0, "").contains(&"only-relay".to_owned()));
}

#[test]
#[ignore = "needs the lab"]
fn a_node_that_joins_over_a_narrow_path_is_told_so() {
    let cluster = Cluster::fresh(LabOptions::unique("narrow-join").nodes(2)).unwrap();
    let token = cluster.init(0).unwrap().token;
    cluster.lab().lose_larger_than(1400, &[(1, 0)]).unwrap();
    assert_eq!(cluster.join(1, &token).unwrap().path_mtu, Some(1328));
}

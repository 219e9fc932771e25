//! A cluster on a LAN, without a mesh: nodes join, serve, miss changes, and leave.

use serde_json::Value;
use sfha_proto::mesh::{Joined, TokenMade};
use sfha_tests::cluster::{CLUSTER, Cluster, MAX_WAIT};
use sfha_tests::lab::{LabOptions, Output, wait_until};

use crate::common::{WEB, Watched, vip};

#[test]
#[ignore = "needs the lab"]
fn nodes_join_and_leave_a_cluster_without_a_mesh() {
    let cluster = Cluster::fresh(LabOptions::unique("lan").nodes(5)).unwrap();
    let first: TokenMade = cluster.ask(0, &["init", "--cluster", CLUSTER]).unwrap();
    assert_eq!(first.ip, None, "without a mesh, a token reserves no address");
    let joined: Joined = cluster.ask(1, &["join", &first.token]).unwrap();
    assert_eq!((joined.id, joined.ip), (2, cluster.node(1).ip().to_string()));
    let used = cluster.sfha(2, &["--json", "join", &first.token]).unwrap();
    assert_eq!(code(&used), "token-used", "{used:?}");
    let revoked = cluster.token(1).unwrap();
    let _: Value = cluster.ask(0, &["mesh", "revoke", &revoked.id]).unwrap();
    let refused = cluster.sfha(2, &["--json", "join", &revoked.token]).unwrap();
    assert_eq!(code(&refused), "token-unknown", "{refused:?}");
    let made = cluster.token(1).unwrap();
    cluster.join(2, &made.token).unwrap();
    cluster.join(3, &cluster.token(2).unwrap().token).unwrap();
    let members = [0, 1, 2, 3];
    cluster.wait_in_step(&members, MAX_WAIT).unwrap();
    assert!(!cluster.node(2).exec(&["ip", "link", "show", "wg-sfha"]).unwrap().success(), "no mesh");
    let mut told = Value::Null;
    let measured = wait_until("the latency to be known", MAX_WAIT, || {
        told = cluster.sfha(1, &["doctor", "--json"]).unwrap().json().unwrap();
        let all = told["findings"].as_array().cloned().unwrap_or_default();
        let latency = all.iter().find(|found| found["code"] == "latency");
        latency.is_some_and(|found| {
            let ms: Option<f64> = found["details"]["milliseconds"].as_str().and_then(|ms| ms.parse().ok());
            ms.is_some_and(|ms| ms < 1000.0) && found["details"]["token"] == 850
        })
    });
    measured.unwrap_or_else(|error| panic!("{error:#}: {told}"));

    let watcher = cluster.lab().watch_address(vip()).unwrap();
    let prober = cluster.lab().client().probe(vip()).unwrap();
    cluster.vip_add(2, WEB, sfha_tests::cluster::VIP).unwrap();
    prober.wait_answered(MAX_WAIT).unwrap();
    let watched = Watched { cluster, watcher, prober };
    let cluster = &watched.cluster;
    let gone = cluster.wait_active(WEB, &members, MAX_WAIT).unwrap();

    // Its power is cut, another node takes over, and a new node joins meanwhile: its Corosync must start with the new
    // configuration.
    let left: Vec<usize> = members.into_iter().filter(|node| *node != gone).collect();
    cluster.node(gone).cut().unwrap();
    watched.served_by_one_of(&left);
    let made: TokenMade =
        cluster.ask(left[0], &["mesh", "token", "--ip", &cluster.node(4).ip().to_string()]).unwrap();
    let joined: Joined = cluster.ask(4, &["join", &made.token]).unwrap();
    assert_eq!(joined.id, 5);
    cluster.boot_operational(gone, MAX_WAIT).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    let restarts = cluster.node(gone).journal(&["-b", "-u", "corosync", "-o", "cat"]).unwrap();
    assert!(!restarts.contains("config version"), "it was up to date: {restarts}");

    let holder = watched.holder();
    let name = cluster.node(holder).name();
    let rest = watched.others(holder);
    let _: Value = cluster.ask(rest[0], &["--yes", "node", "remove", &name]).unwrap();
    watched.served_by_one_of(&rest);
    cluster.wait_in_step(&rest, MAX_WAIT).unwrap();
    let told = || code(&cluster.sfha(holder, &["--json", "status"]).unwrap());
    wait_until("the node to know that it was removed", MAX_WAIT, || told() == "removed").unwrap();
    // It joins again, with the same address.
    cluster.join(holder, &cluster.token(rest[0]).unwrap().token).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    watched.survives_a_partial_cut(watched.holder());
    cluster.check_journals(&rest).unwrap();
    watched.finish();
}

fn code(output: &Output) -> String {
    let json = output.json().unwrap();
    json["error"]["code"].as_str().unwrap_or_default().to_owned()
}

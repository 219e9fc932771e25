//! Nodes that are far from each other.

use std::time::Duration;

use serde_json::{Value, json};
use sfha_proto::mesh::{Joined, TokenMade};
use sfha_tests::cluster::{CLUSTER, Cluster, MAX_WAIT, MESH_IP};
use sfha_tests::lab::{LabOptions, Line, wait_until};

use crate::common::{WEB, Watched};

/// From the switch to the second and the third node and back. Only the round trip between these two is too long for `lan`.
const ROUND_TRIPS: [Duration; 2] = [Duration::from_millis(40), Duration::from_millis(100)];

/// The first and the third node are declared to be at one site.
fn form(options: LabOptions) -> Cluster {
    let cluster = Cluster::fresh(options).unwrap();
    let init = ["init", "--cluster", CLUSTER, "--mesh", "--ip", MESH_IP, "--site", "paris"];
    let first: TokenMade = cluster.ask(0, &init).unwrap();
    assert_eq!(cluster.join(1, &first.token).unwrap().latency.unwrap().profile, "lan");
    let joined: Joined =
        cluster.ask(2, &["join", &cluster.token(0).unwrap().token, "--site", "paris"]).unwrap();
    assert_eq!(joined.latency.unwrap().profile, "wan");
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    let latency = || cluster.status(0).unwrap().latency;
    wait_until("three proposed sites", MAX_WAIT, || latency().is_some_and(|it| it.proposed_sites.len() == 3))
        .unwrap();
    assert_eq!(latency().unwrap().between, ["node2", "node3"]);
    let status: Value = cluster.ask(1, &["status"]).unwrap();
    assert_eq!(
        status["safety"]["critical_sites"],
        json!([{"site": "paris", "cause": "quorum", "names": []}])
    );
    cluster
}

#[test]
#[ignore = "needs the lab"]
fn a_cluster_of_distant_sites_moves_rotates_and_survives_a_loss() {
    let [second, third] = ROUND_TRIPS.map(Line::round_trip);
    let options = LabOptions::unique("sites").site(&[1], second).site(&[2], third);
    let watched = Watched::over(form(options));
    let cluster = &watched.cluster;
    let text = cluster.node(0).exec_ok(&["ping", "-n", "-c", "1", "-W", "2", "10.100.0.2"]).unwrap();
    let (_, time) = text.split_once("time=").unwrap();
    let rtt: f64 = time.split_whitespace().next().unwrap().parse().unwrap();
    assert!(rtt > 35.0, "the link adds no delay: {text}");

    let first = watched.holder();
    let ring = |node: usize| cluster.node(node).exec_ok(&["corosync-quorumtool", "-s"]).unwrap();
    let before = cluster.all().into_iter().map(ring).collect::<Vec<_>>();
    for to in [1, 2, 0] {
        let begin = watched.prober.started().elapsed();
        let name = cluster.node(to).name();
        let _: Value = cluster.ask(first, &["failover", WEB, "--to", &name]).unwrap();
        watched.served_by_one_of(&[to]);
        println!("to {name}: interrupted for {:?}", watched.gap_since(begin));
    }
    for node in cluster.all() {
        let _: Value = cluster.ask(node, &["mesh", "rotate-keys"]).unwrap();
    }
    let ring_id = |text: &String| text.lines().find(|line| line.starts_with("Ring ID")).unwrap().to_owned();
    let after: Vec<_> = cluster.all().into_iter().map(ring).collect();
    assert!(before.iter().map(ring_id).eq(after.iter().map(ring_id)), "a new ring was formed");

    cluster.node(0).cut().unwrap();
    let next = watched.served_by_one_of(&[1, 2]);
    assert_eq!(next, 2, "the VIP has left its site");
    cluster.boot_operational(0, MAX_WAIT).unwrap();
    watched.settled_on(next);

    let _: Value = cluster.ask(0, &["node", "set", "node2", "--site", "lyon"]).unwrap();
    let _: Value = cluster.ask(0, &["node", "set", "node3", "--site", "oslo"]).unwrap();
    let _: Value = cluster.ask(0, &["profile", "lan"]).unwrap();
    assert_eq!(cluster.status(0).unwrap().safety.unwrap().site_loss_survived, Some(true));
    let text = cluster.sfha(0, &["status"]).unwrap().stdout;
    assert!(text.contains("sfha profile wan"), "{text}");
    watched.finish().0.down().unwrap();
}

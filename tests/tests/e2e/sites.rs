//! Nodes that are far from each other.

use std::time::Duration;

use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::{LabOptions, Line};

use crate::common::{WEB, Watched};

/// From the switch to each of two nodes and back, which makes 80 ms between the two.
const ROUND_TRIP: Duration = Duration::from_millis(40);

#[test]
fn a_cluster_of_distant_sites_moves_rotates_and_survives_a_loss() {
    let line = Line::round_trip(ROUND_TRIP);
    let options = LabOptions::unique("sites").site(&[1], line).site(&[2], line);
    let watched = Watched::over(Cluster::formed_in(options).unwrap());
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
        let _: serde_json::Value = cluster.ask(first, &["failover", WEB, "--to", &name]).unwrap();
        watched.served_by_one_of(&[to]);
        println!("to {name}: interrupted for {:?}", watched.gap_since(begin));
    }
    for node in cluster.all() {
        let _: serde_json::Value = cluster.ask(node, &["mesh", "rotate-keys"]).unwrap();
    }
    let ring_id = |text: &String| text.lines().find(|line| line.starts_with("Ring ID")).unwrap().to_owned();
    let after: Vec<_> = cluster.all().into_iter().map(ring).collect();
    assert!(before.iter().map(ring_id).eq(after.iter().map(ring_id)), "a new ring was formed");

    cluster.node(0).cut().unwrap();
    let next = watched.served_by_one_of(&[1, 2]);
    cluster.boot_operational(0, MAX_WAIT).unwrap();
    watched.settled_on(next);
    watched.finish().0.down().unwrap();
}

//! Clones of one machine: all have the same host name, which Corosync tries first to find its own node.

use sfha_proto::mesh::{Joined, TokenMade};
use sfha_tests::cluster::{CLUSTER, Cluster, MAX_WAIT, MESH_IP};
use sfha_tests::lab::LabOptions;

/// Forms a cluster of three clones, one of which uses its host name as node name. The name server stops responding
/// before the third joins: a Corosync that resolved addresses to find its node would block.
fn clones_form_a_cluster(label: &str, init: &[&str], join: &[&str]) {
    let cluster = Cluster::fresh(LabOptions::unique(label).nodes(3).host_name("debian")).unwrap();
    assert_eq!(cluster.node(1).sh("uname -n").unwrap(), "debian\n");
    let first = ["init", "--cluster", CLUSTER, "--mesh", "--ip", MESH_IP];
    let token: TokenMade = cluster.ask(0, &[&first, init].concat()).unwrap();
    let _: Joined = cluster.ask(1, &[&["join", &token.token], join].concat()).unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();

    for node in cluster.lab().nodes() {
        node.write_file("/etc/resolv.conf", "nameserver 10.77.0.99\n").unwrap();
    }
    let token = cluster.token(0).unwrap().token;
    let _: Joined = cluster.ask(2, &["join", &token, "--name", "node3"]).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    for node in [0, 1] {
        let log = cluster.node(node).journal(&["-u", "corosync", "-o", "cat"]).unwrap();
        assert!(log.contains("A new membership") && !log.contains("A processor failed"), "{log}");
    }

    // It still works after a reboot.
    for node in [0, 1] {
        cluster.node(node).shutdown().unwrap();
        cluster.node(node).boot().unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    }
    cluster.check_journals(&cluster.all()).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_clone_joins_the_machine_whose_host_name_it_has() {
    clones_form_a_cluster("clone-joins", &[], &["--name", "node2"]);
}

#[test]
#[ignore = "needs the lab"]
fn a_clone_under_its_host_name_does_not_take_the_first_nodes_identity() {
    clones_form_a_cluster("clone-first", &["--name", "node1"], &[]);
}

//! Nodes added and removed at run time, which the join and removal procedures of sfha rely on.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use sfha_core::timing::Profile;
use sfha_daemon::storage::corosync_conf::{node_name, render};
use sfha_daemon::storage::store;

use super::lab::{Known, Lab, TIMEOUT};

fn start(lab: &mut Lab, id: u32) {
    lab.node(id).start_corosync();
    lab.node(id).start_agent();
}

/// Node 1 alone, configured and quorate.
fn one_node(nodes: u32) -> Lab {
    let mut lab = Lab::new(nodes, Profile::Lan);
    lab.configure(1, 1, &[1]);
    start(&mut lab, 1);
    lab.node(1).wait_until("quorum", |known| known.quorate == Some(true));
    lab
}

/// `votes`: expected, total, needed. `two_node` also implies `wait_for_all`.
fn votes(known: &Known, votes: (u64, u64, u64), two_node: bool) -> bool {
    known.votes == Some(votes) && known.two_node == two_node && known.wait_for_all == two_node
}

/// Waits until these versions are in effect on the nodes.
fn wait_for_versions(lab: &mut Lab, id: u32, versions: &Value) {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let seen = lab.node(id).ask("versions").unwrap();
        if seen == *versions {
            return;
        }
        assert!(Instant::now() < deadline, "{seen} instead of {versions}");
    }
}

#[test]
#[ignore = "needs root and corosync"]
fn a_cluster_grows_to_three_nodes_and_shrinks_again_without_losing_quorum() {
    let mut lab = one_node(3);

    // 1 to 2: first the file and the reload. Node 1 remains quorate alone: with two_node it needs one vote, and
    // wait_for_all, which two_node implies, does not affect a node that is already quorate.
    lab.configure(1, 2, &[1, 2]);
    lab.node(1).ask("reload").unwrap();
    lab.node(1).wait_until("two_node in effect", |known| votes(known, (2, 1, 1), true));
    lab.configure(2, 2, &[1, 2]);
    start(&mut lab, 2);
    for id in [1, 2] {
        lab.node(id).wait_until("both", |known| votes(known, (2, 2, 1), true) && known.group == [1, 2]);
    }

    // 2 to 3: two of three votes are sufficient, and two_node is off before the third node joins.
    for id in [1, 2] {
        lab.configure(id, 3, &[1, 2, 3]);
    }
    lab.node(1).ask("reload").unwrap();
    for id in [1, 2] {
        lab.node(id).wait_until("three expected", |known| votes(known, (3, 2, 2), false));
    }
    lab.configure(3, 3, &[1, 2, 3]);
    start(&mut lab, 3);
    for id in [1, 2, 3] {
        lab.node(id).wait_until("all three", |known| {
            votes(known, (3, 3, 2), false) && known.quorate == Some(true) && known.group == [1, 2, 3]
        });
    }
    wait_for_versions(&mut lab, 1, &json!([[1, 3], [2, 3], [3, 3]]));
    let link = lab.node(1).ask("links 2").unwrap();
    assert_eq!(link[0]["connected"], true, "{link}");

    // 3 to 2: the node stops before the reload.
    lab.node(3).ask("leave").unwrap();
    lab.node(3).stop_corosync();
    for id in [1, 2] {
        lab.node(id).wait_until("node 3 gone", |known| known.ring == [1, 2]);
        lab.configure(id, 4, &[1, 2]);
    }
    lab.node(2).ask("reload").unwrap();
    for id in [1, 2] {
        lab.node(id).wait_until("two_node in effect", |known| votes(known, (2, 2, 1), true));
    }
    wait_for_versions(&mut lab, 1, &json!([[1, 4], [2, 4]]));

    // 2 to 1.
    lab.node(2).ask("leave").unwrap();
    lab.node(2).stop_corosync();
    lab.node(1).wait_until("node 2 gone", |known| known.ring == [1]);
    lab.configure(1, 5, &[1]);
    lab.node(1).ask("reload").unwrap();
    lab.node(1).wait_until("one vote", |known| votes(known, (1, 1, 1), false));
    assert_eq!(lab.node(1).known().quorate, Some(true));
    assert_eq!(lab.node(1).known().losses, 0, "quorum was never lost");
}

#[test]
#[ignore = "needs root and corosync"]
fn the_second_node_may_start_before_the_reload() {
    let mut lab = one_node(2);
    lab.configure(2, 2, &[1, 2]);
    start(&mut lab, 2);
    lab.node(2)
        .wait_until("waiting for all", |known| votes(known, (2, 1, 1), true) && known.quorate == Some(false));
    lab.configure(1, 2, &[1, 2]);
    lab.node(1).ask("reload").unwrap();
    for id in [1, 2] {
        lab.node(id).wait_until("both", |known| {
            votes(known, (2, 2, 1), true) && known.quorate == Some(true) && known.group == [1, 2]
        });
    }
    assert_eq!(lab.node(1).known().losses, 0);
}

#[test]
#[ignore = "needs root and corosync"]
fn after_the_reload_a_restart_needs_the_second_node() {
    let mut lab = one_node(2);
    lab.configure(1, 2, &[1, 2]);
    lab.node(1).ask("reload").unwrap();
    lab.node(1).wait_until("two_node in effect", |known| votes(known, (2, 1, 1), true));
    lab.node(1).stop_corosync();
    lab.node(1).start_corosync();
    lab.node(1).wait_until("waiting for all", |known| known.quorate == Some(false) && known.ring == [1]);
    lab.configure(2, 2, &[1, 2]);
    start(&mut lab, 2);
    lab.node(1).wait_until("quorum", |known| known.quorate == Some(true) && known.ring == [1, 2]);
}

#[test]
#[ignore = "needs root and corosync"]
fn adding_a_third_node_costs_quorum_if_one_of_two_is_down() {
    let mut lab = Lab::cluster(2, Profile::Lan);
    lab.cut_power(2);
    lab.node(1).wait_until("node 2 gone", |known| known.ring == [1]);
    assert_eq!(lab.node(1).known().quorate, Some(true));
    lab.configure(1, 2, &[1, 2, 3]);
    lab.node(1).ask("reload").unwrap();
    lab.node(1)
        .wait_until("no quorum", |known| votes(known, (3, 1, 2), false) && known.quorate == Some(false));
    // And back.
    lab.configure(1, 3, &[1, 2]);
    lab.node(1).ask("reload").unwrap();
    lab.node(1).wait_until("quorum", |known| votes(known, (2, 1, 1), true) && known.quorate == Some(true));
}

#[test]
#[ignore = "needs root and corosync"]
fn a_node_removed_while_its_corosync_runs_forms_a_cluster_of_its_own() {
    let mut lab = Lab::cluster(2, Profile::Lan);
    lab.configure(1, 2, &[1]);
    lab.node(1).ask("reload").unwrap();
    lab.node(1).wait_until("being alone", |known| known.ring == [1] && votes(known, (1, 1, 1), false));
    lab.node(2).wait_until("being alone", |known| known.ring == [2] && votes(known, (2, 1, 1), true));
    for id in [1, 2] {
        assert_eq!(lab.node(id).known().quorate, Some(true), "node {id}: so it must be stopped first");
    }
}

/// The reason why sfha never writes `wait_for_all`.
#[test]
#[ignore = "needs root and corosync"]
fn an_explicit_wait_for_all_makes_members_of_one_ring_disagree_on_quorum() {
    let mut lab = Lab::new(3, Profile::Lan);
    let text =
        render(&lab.conf(1, &[1, 2])).unwrap().replace("two_node: 1", "two_node: 1\n    wait_for_all: 1");
    for id in [1, 2] {
        lab.node(id).write_conf(&text);
        start(&mut lab, id);
    }
    lab.node(1).wait_until("quorum", |known| known.quorate == Some(true));
    for id in [1, 2, 3] {
        lab.configure(id, 2, &[1, 2, 3]);
    }
    lab.node(2).wait_until("quorum", |known| known.quorate == Some(true));
    lab.node(1).ask("reload").unwrap();
    start(&mut lab, 3);
    lab.node(3).wait_until("quorum", |known| known.quorate == Some(true));
    lab.node(1).wait_until("three", |known| known.votes == Some((3, 3, 2)));
    assert!(lab.node(1).known().wait_for_all, "the reload does not disable it");
    assert!(!lab.node(3).known().wait_for_all, "a new node does not use it");

    lab.node(2).kill_corosync();
    lab.node(3).kill_corosync();
    lab.node(1).wait_until("no quorum", |known| known.quorate == Some(false) && known.ring == [1]);
    lab.node(2).start_corosync();
    lab.node(2).wait_until("quorum", |known| known.quorate == Some(true) && known.ring == [1, 2]);
    lab.node(1).wait_until("the same ring", |known| known.ring == [1, 2]);
    assert_eq!(lab.node(1).known().quorate, Some(false));
}

/// The same steps with the file as written by sfha.
#[test]
#[ignore = "needs root and corosync"]
fn three_nodes_grown_from_two_agree_on_quorum_after_losing_it() {
    let mut lab = Lab::cluster_with_spares(2, 1, Profile::Lan);
    for id in [1, 2, 3] {
        lab.configure(id, 2, &[1, 2, 3]);
    }
    lab.node(1).ask("reload").unwrap();
    start(&mut lab, 3);
    lab.node(1).wait_until("three", |known| votes(known, (3, 3, 2), false));
    lab.node(2).kill_corosync();
    lab.node(3).kill_corosync();
    lab.node(1).wait_until("no quorum", |known| known.quorate == Some(false) && known.ring == [1]);
    lab.node(2).start_corosync();
    for id in [1, 2] {
        lab.node(id).wait_until("quorum", |known| known.quorate == Some(true) && known.ring == [1, 2]);
    }
}

#[test]
#[ignore = "needs root and corosync"]
fn a_node_with_an_outdated_file_exits_and_the_others_are_not_affected() {
    // Corosync compares the versions only once, when it forms its first ring apart from the initial one. If the first
    // attempt to join the others fails, that is a ring of its own, and the node keeps running with its old file
    // (sfhad detects that and reloads the file). With a consensus timeout longer than links need to come up on both
    // ends (200 ms), the first attempt succeeds. That takes a single peer: of two, one may hear the node too late.
    let mut lab = Lab::cluster(2, Profile::Wan);
    lab.configure(1, 5, &[1, 2]);
    lab.node(2).stop_corosync();
    lab.node(1).wait_until("its stop", |known| known.ring == [1]);
    lab.node(1).ask("reload").unwrap();
    lab.configure(2, 4, &[1, 2]);
    lab.node(2).start_corosync();
    lab.node(2).wait_for_corosync_to_exit();
    let node = lab.node(1);
    node.wait_until("its end", |known| known.ring == [1]);
    assert_eq!((node.known().quorate, node.known().losses), (Some(true), 0));
    lab.configure(2, 5, &[1, 2]);
    lab.node(2).start_corosync();
    for id in [1, 2] {
        lab.node(id).wait_until("all", |known| known.quorate == Some(true) && known.group == [1, 2]);
    }
}

#[test]
#[ignore = "needs root and corosync"]
fn a_failed_reload_on_another_node_is_visible_only_in_the_versions() {
    let mut lab = Lab::cluster(2, Profile::Lan);
    lab.configure(1, 2, &[1, 2]);
    lab.node(2).write_conf("totem {\n    nonsense\n");
    lab.node(1).ask("reload").unwrap();
    wait_for_versions(&mut lab, 1, &json!([[1, 2], [2, 1]]));
    let error = lab.node(2).ask("reload").unwrap_err();
    assert!(error.contains("refused"), "{error}");
    lab.configure(2, 2, &[1, 2]);
    lab.node(2).ask("reload").unwrap();
    wait_for_versions(&mut lab, 1, &json!([[1, 2], [2, 2]]));
    for id in [1, 2] {
        let losses = lab.node(id).events_for(Duration::ZERO);
        assert!(losses.iter().all(|e| e["event"] != "quorum"), "{losses:?}");
    }
}

/// In this lab, all nodes run on one host and have the same host name.
#[test]
#[ignore = "needs root and corosync"]
fn node_names_can_be_changed_by_a_reload_and_nodes_with_the_same_host_name_start() {
    // Versions before 0.2 wrote names such as `n1`, which match no host name.
    let mut lab = Lab::cluster(2, Profile::Lan);
    let rings =
        |lab: &mut Lab| [1, 2].map(|id| lab.node(id).corosync_log().matches("A new membership").count());
    let before = rings(&mut lab);
    for id in [1, 2] {
        let mut conf = lab.conf(2, &[1, 2]);
        for node in &mut conf.nodes {
            node.name = node_name(&node.name, node.id == id, &store::host_name());
        }
        lab.node(id).write_conf(&render(&conf).unwrap());
        // One node after the other, as in an upgrade.
        lab.node(1).ask("reload").unwrap();
    }
    wait_for_versions(&mut lab, 1, &json!([[1, 2], [2, 2]]));
    lab.node(1).events_for(Duration::from_secs(2));
    assert_eq!(rings(&mut lab), before);
    for id in [2, 1] {
        lab.node(id).stop_corosync();
        lab.node(id).start_corosync();
        for id in [1, 2] {
            lab.node(id).wait_until("both", |known| known.quorate == Some(true) && known.group == [1, 2]);
        }
    }
}

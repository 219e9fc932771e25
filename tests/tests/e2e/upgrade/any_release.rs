//! What holds for every release, also for 0.1.0, whose daemon cannot authenticate itself.

use std::time::Duration;

use serde_json::Value;
use sfha_tests::cluster::{MAX_WAIT, VIP};
use sfha_tests::lab::wait_until;

use super::{add_two_roles, old_nodes, stored_state, upgrade};
use crate::common::{WEB, stays, vip};
use crate::recipes::{holder, on_all};

#[test]
#[ignore = "needs the lab"]
fn a_cluster_that_is_stopped_upgraded_and_started_keeps_what_it_has_stored() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = old_nodes("upgrade-stopped", folder.path());
    cluster.form().unwrap();
    cluster.vip_add(0, WEB, VIP).unwrap();
    on_all(&cluster, |node| {
        node.write_file("/etc/systemd/system/site.service", "[Service]\nExecStart=sleep infinity\n").unwrap();
        node.exec_ok(&["systemctl", "daemon-reload"]).unwrap();
    });
    cluster.node(0).sh(&format!("sfha service add site site.service --with {WEB}")).unwrap();
    cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap();
    let watcher = cluster.lab().watch_address(vip()).unwrap();
    let before = stored_state(&cluster, 0);

    on_all(&cluster, |node| drop(node.sh("systemctl stop sfha").unwrap()));
    on_all(&cluster, upgrade);
    on_all(&cluster, |node| drop(node.sh("systemctl start sfha").unwrap()));
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    let active = cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap();
    assert_eq!(holder(&cluster, "site", &[]), active);
    for node in cluster.all() {
        let after = stored_state(&cluster, node);
        assert!(
            ["cluster", "vips", "services", "constraints"].iter().all(|it| after[it] == before[it]),
            "{after}"
        );
        let said = cluster.sfha(node, &["status", "--wait", "30s", "--lang", "en"]).unwrap().ok().unwrap();
        assert!(said.contains("All OK"), "{said}");
    }
    // The daemons know each other by the stored keys, and the state takes what is newer.
    let _: Value = cluster.ask(0, &["rotate-secrets"]).unwrap();
    add_two_roles(&cluster);
    holder(&cluster, "app", &[]);
    assert_eq!(watcher.finish().unwrap().two_holders, Duration::ZERO);
    cluster.check_journals(&cluster.all()).unwrap();
    cluster.down().unwrap();
}

/// Longer than it takes a daemon to give up a path whose probes it ignores.
const PATHS_GIVEN_UP: Duration = Duration::from_secs(15);

#[test]
#[ignore = "needs the lab"]
fn a_node_that_was_left_running_is_never_a_second_holder() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = old_nodes("upgrade-left", folder.path());
    cluster.form().unwrap();
    cluster.vip_add(0, WEB, VIP).unwrap();
    let watcher = cluster.lab().watch_address(vip()).unwrap();
    watcher.wait_one_holder(MAX_WAIT).unwrap();

    // The old nodes are the majority, then the minority. The holder of each version is cut off in turn.
    for upgraded in [0, 1] {
        upgrade(cluster.node(upgraded));
        stays("at most one holder", PATHS_GIVEN_UP, || watcher.holders().len() < 2);
        for away in [2, 0] {
            cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
            if cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap() != away {
                cluster.node(away).sh(&format!("sfha failover {WEB} --to node{}", away + 1)).unwrap();
            }
            watcher.wait_holders(&[away], MAX_WAIT).unwrap();
            cluster.lab().isolate(away).unwrap();
            wait_until("a takeover", MAX_WAIT, || watcher.holders().iter().any(|it| *it != away)).unwrap();
            cluster.lab().heal().unwrap();
        }
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    }
    assert_eq!(watcher.finish().unwrap().two_holders, Duration::ZERO);
    cluster.down().unwrap();
}

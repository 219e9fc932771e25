//! Releases that are too old to run beside this one.

use std::fs;
use std::time::Duration;

use serde_json::Value;
use sfha_tests::cluster::{Cluster, MAX_WAIT, package};
use sfha_tests::database::{self, sql, wait_in_sync};
use sfha_tests::lab::{Debian, Lab, LabOptions, Node, wait_until};

use super::{add_two_roles, old_nodes, previous, stored_state, upgrade};
use crate::common::{WEB, stays};
use crate::disaster::WIPE_NODE;
use crate::recipes::{holder, on_all};
use crate::redis;

/// The database has the usual one.
const ADDRESS: &str = "10.77.0.101";

fn sh(node: &Node, script: &str) -> String {
    node.exec_within(4 * MAX_WAIT, &["sh", "-ec", script]).unwrap().ok().unwrap()
}

#[test]
#[ignore = "needs the lab"]
fn a_cluster_that_is_stopped_upgraded_and_started_keeps_what_it_has_stored() {
    let options = LabOptions::unique("upgrade-stopped").with_volatile_disks().package(previous());
    let cluster = Cluster::on(Lab::up(&options).unwrap());
    cluster.form().unwrap();
    let (first, from) = (cluster.node(0), cluster.look(0).unwrap().version);
    let (has_database, has_volume) = (from.as_str() >= "0.3", from.as_str() >= "0.4");
    cluster.vip_add(0, WEB, ADDRESS).unwrap();
    on_all(&cluster, |node| {
        node.write_file("/etc/systemd/system/site.service", "[Service]\nExecStart=sleep infinity\n").unwrap();
        node.exec_ok(&["systemctl", "daemon-reload"]).unwrap();
    });
    let folder = if has_volume { "--replicate /srv/site --size 512M --yes" } else { "" };
    sh(
        first,
        &format!("mkdir /srv/site; echo kept >/srv/site/a; sfha service add blog site.service {folder}"),
    );
    if has_database {
        on_all(&cluster, |node| database::install(node, "--wal-segsize=1").unwrap());
        database::replicate(&cluster, "").unwrap();
        sql(cluster.node(wait_in_sync(&cluster, &cluster.all()).unwrap()), "create table kept as select 7")
            .unwrap();
        redis::replicate(&cluster, Debian::Bookworm, "save 3600 1");
    }
    cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap();
    holder(&cluster, "blog", &[]);
    let watcher = cluster.lab().watch_address(ADDRESS.parse().unwrap()).unwrap();
    let history = || cluster.ask::<Value>(0, &["history", "--limit", "1000"]).unwrap()["events"].clone();
    let before = stored_state(&cluster, 0);
    sh(first, "sfha backup /root/old.backup");
    let events: Value = serde_json::from_str(&sh(first, "sfha --json history --limit 1000")).unwrap();

    fs::copy(package().unwrap(), first.disk().join("root/new.deb")).unwrap();
    let said = sh(first, "! dpkg --install /root/new.deb 2>&1; sfha --version; sfha status || true");
    assert!(said.contains("only upgraded from 0.5.0") && said.contains(&format!("sfha {from}")), "{said}");

    on_all(&cluster, |node| drop(sh(node, "systemctl stop sfha")));
    on_all(&cluster, upgrade);
    on_all(&cluster, |node| drop(sh(node, "systemctl start sfha")));
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    for node in cluster.all() {
        let said = sh(cluster.node(node), "sfha status --wait 90s --lang en");
        assert!(said.contains("All OK"), "{said}");
        let after = stored_state(&cluster, node);
        for key in ["cluster", "nodes", "mesh", "vips", "services", "checks", "constraints", "stonith"] {
            assert_eq!(after[key], before[key], "{key}");
        }
    }
    let (now, events) = (history(), events["events"].as_array().unwrap());
    let is_kept = |old: &Value| {
        now.as_array().unwrap().iter().any(|it| ["time", "kind"].iter().all(|key| it[key] == old[key]))
    };
    assert!(!events.is_empty() && events.iter().all(is_kept), "{events:?}\n{now}");
    if has_volume {
        assert_eq!(sh(first, "sfha failover blog --to node3 >&2; sfha status --wait 60s >&2"), "");
        assert_eq!(sh(cluster.node(2), "cat /srv/site/a"), "kept\n");
    }
    if has_database {
        sh(first, "sfha failover db --to node2");
        assert_eq!(
            sql(cluster.node(wait_in_sync(&cluster, &cluster.all()).unwrap()), "table kept").unwrap(),
            "7"
        );
        assert_eq!([0, 1].map(|node| redis::redis(cluster.node(node), "get first100")), ["x"; 2]);
    }
    // The daemons know each other by the stored keys, and the state takes what is newer.
    let _: Value = cluster.ask(0, &["rotate-secrets"]).unwrap();
    add_two_roles(&cluster);
    holder(&cluster, "app", &[]);
    assert_eq!(watcher.finish().unwrap().two_holders, Duration::ZERO);

    // All machines lose their cluster, and the first one gets it back from the old release's backup.
    [1, 2].into_iter().for_each(|node| cluster.node(node).cut().unwrap());
    first.sh(WIPE_NODE).unwrap();
    sh(first, "sfha restore /root/old.backup --alone --yes");
    cluster.wait_active(WEB, &[0], MAX_WAIT).unwrap();
    let names = |state: &Value| Vec::from_iter(state["services"].as_object().unwrap().keys().cloned());
    assert_eq!(names(&stored_state(&cluster, 0)), names(&before));
    cluster.down().unwrap();
}

/// Longer than it takes a daemon to give up a path whose probes it ignores.
const PATHS_GIVEN_UP: Duration = Duration::from_secs(15);

#[test]
#[ignore = "needs the lab"]
fn a_node_that_was_left_running_is_named_and_never_a_second_holder() {
    let cluster = old_nodes("upgrade-left");
    cluster.form().unwrap();
    cluster.vip_add(0, WEB, ADDRESS).unwrap();
    let watcher = cluster.lab().watch_address(ADDRESS.parse().unwrap()).unwrap();
    watcher.wait_one_holder(MAX_WAIT).unwrap();
    let upgrade_alone = |index| {
        sh(cluster.node(index), "systemctl stop sfha");
        upgrade(cluster.node(index));
        sh(cluster.node(index), "systemctl start sfha");
    };
    let says = |script: &str, text: &str| {
        let has_said = || sh(cluster.node(0), &format!("{script} --lang en 2>&1 || true")).contains(text);
        wait_until(text, MAX_WAIT, has_said).unwrap();
    };

    // The old nodes go on serving, although the first node is the preferred one.
    upgrade_alone(0);
    says("sfha status", "too old");
    says("sfha vip add other 10.77.0.102/24", "too old");
    watcher.wait_holders(&[1], MAX_WAIT).unwrap();
    stays("the old holder", PATHS_GIVEN_UP, || watcher.holders() == [1]);
    upgrade_alone(1);
    watcher.wait_holders(&[2], MAX_WAIT).unwrap();
    says("sfha status", "node3");

    // The last old node is cut off with the address, and then returns.
    cluster.lab().isolate(2).unwrap();
    watcher.wait_holders(&[0], MAX_WAIT).unwrap();
    cluster.lab().heal().unwrap();
    says("sfha status", "too old");
    stays("the new holder", PATHS_GIVEN_UP, || watcher.holders() == [0]);

    upgrade_alone(2);
    says("sfha status", "All OK");
    assert_eq!(watcher.finish().unwrap().two_holders, Duration::ZERO);
    cluster.down().unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_node_that_returns_too_old_costs_no_setting_that_it_does_not_know() {
    let cluster = old_nodes("upgrade-return");
    cluster.form().unwrap();
    let upgrade_stopped = |nodes: &[usize]| {
        let each = || nodes.iter().map(|it| cluster.node(*it));
        each().for_each(|node| drop(sh(node, "systemctl stop sfha")));
        each().for_each(upgrade);
        each().for_each(|node| drop(sh(node, "systemctl start sfha")));
    };
    cluster.node(1).cut().unwrap();
    upgrade_stopped(&[0, 2]);
    cluster.wait_in_step(&[0, 2], MAX_WAIT).unwrap();
    sh(cluster.node(0), "sfha alert add hook http://10.77.0.3:8099/");
    cluster.node(1).boot().unwrap();
    let is_named = || sh(cluster.node(2), "sfha status --lang en || true").contains("too old");
    wait_until("the old node", MAX_WAIT, is_named).unwrap();

    // The old node leads from now on.
    cluster.node(0).cut().unwrap();
    stays("the old node", Duration::from_secs(8), is_named);
    upgrade_stopped(&[1]);
    cluster.wait_in_step(&[1, 2], MAX_WAIT).unwrap();
    for node in [1, 2] {
        sh(cluster.node(node), "sfha alert list | grep hook");
    }
    cluster.down().unwrap();
}

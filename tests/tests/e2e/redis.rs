//! Debian's Redis as a replicated service, and a driver that an operator has written.

use sfha_tests::cluster::{Cluster, MAX_WAIT, install_in};
use sfha_tests::database::wait_in_sync;
use sfha_tests::lab::{Debian, Node, wait_until};
use sfha_tests::pages::root;
use sfha_tests::recipe;

use crate::common::lab_of;
use crate::postgresql::follow;

fn redis(node: &Node, command: &str) -> String {
    node.sh(&format!("REDISCLI_AUTH=SECRET redis-cli {command} 2>/dev/null | tail -n 1"))
        .unwrap()
        .trim_end()
        .to_owned()
}

#[test]
fn redis_loses_nothing_in_a_move_or_when_its_primary_restarts_empty() {
    check_redis(Debian::Bookworm);
}

#[test]
fn redis_loses_nothing_on_debian_13() {
    check_redis(Debian::Trixie);
}

fn check_redis(debian: Debian) {
    let cluster = Cluster::fresh(lab_of(debian, "redis")).unwrap();
    for node in cluster.lab().nodes() {
        if debian == Debian::Bookworm {
            install_in(node, "redis-server").unwrap();
        } else {
            // systemctl fails on an init script whose links the lab has removed.
            node.sh("rm -f /etc/init.d/redis-server").unwrap();
        }
        node.sh("systemctl start redis-server; redis-cli set origin only-on-$(hostname)").unwrap();
    }
    cluster.form().unwrap();
    let [first, second] = [0, 1].map(|node| cluster.node(node));
    let refused = cluster.sfha(0, &["service", "add", "cache", "redis:default", "--yes", "--json"]).unwrap();
    assert_eq!(refused.json().unwrap()["error"]["details"]["problem"], "local-only");
    follow(&cluster, "Redis");
    assert_eq!(redis(second, "get origin"), "only-on-node1");
    second.sh("grep -q only-on-node2 /var/lib/redis/dump.rdb.sfha-old-*").unwrap();

    let script = "REDISCLI_AUTH=SECRET redis-cli -r -1 -i 0.005 incr count >/root/counted";
    let mut counter = first.spawn(&["sh", "-c", script]).unwrap();
    wait_until("a write", MAX_WAIT, || !redis(first, "get count").is_empty()).unwrap();
    first.sh("sfha failover cache --to node2").unwrap();
    counter.wait(MAX_WAIT).unwrap();
    assert_eq!(
        redis(second, "get count"),
        first.sh("grep '^[0-9]' /root/counted | tail -n 1").unwrap().trim_end()
    );

    assert_eq!(wait_in_sync(&cluster, &[0, 1]).unwrap(), 1);
    second.sh("rm -f /var/lib/redis/dump.rdb; pkill -KILL -x redis-server").unwrap();
    wait_until("the replica to take over", MAX_WAIT, || redis(first, "set last yes") == "OK").unwrap();
    assert_eq!(wait_in_sync(&cluster, &[0, 1]).unwrap(), 0);
    wait_until("its last write on the replica", MAX_WAIT, || redis(second, "get last") == "yes").unwrap();

    first.cut().unwrap();
    wait_in_sync(&cluster, &[1]).unwrap();
    second.sh("sfha service remove cache").unwrap();
    assert_eq!(redis(second, "getset origin plain"), "only-on-node1");
    cluster.down().unwrap();
}

#[test]
fn the_driver_of_the_page_replicates_its_log() {
    let cluster = Cluster::formed("driver", 3).unwrap();
    let page = std::fs::read_to_string(root().join("docs/fr/pilotes.md")).unwrap();
    recipe::follow(&cluster, &page, "Exemple").unwrap();
    let primary = cluster.node(wait_in_sync(&cluster, &[0, 1]).unwrap());
    let replica = cluster.node(1 - primary.index());
    primary.sh("test -e /run/ledger/primary && echo entry >>/var/lib/ledger/log").unwrap();
    wait_until("the copy", MAX_WAIT, || replica.sh("grep -q entry /var/lib/ledger/log").is_ok()).unwrap();
    replica.sh("test ! -e /run/ledger/primary").unwrap();
    primary.cut().unwrap();
    wait_in_sync(&cluster, &[replica.index()]).unwrap();
    replica.sh("test -e /run/ledger/primary").unwrap();
    cluster.down().unwrap();
}

//! Debian's Redis as a replicated service, and a driver that an operator has written.

use sfha_proto::replication::DriverProblem;
use sfha_proto::status::WaitCause;
use sfha_tests::cluster::{Cluster, MAX_WAIT, install_in};
use sfha_tests::database::{wait_in_sync, wait_service};
use sfha_tests::lab::{Debian, LabOptions, Node, wait_until};
use sfha_tests::pages::root;
use sfha_tests::recipe;

use crate::common::{lab_of, unblock};
use crate::postgresql::{follow, read_kept, wait_kept};

/// A replica with this rule receives nothing from its primary.
const STALL: &str =
    "table inet sfhatest { chain in { type filter hook input priority 0; iif != lo tcp sport 6379 drop; }; }";

pub fn redis(node: &Node, command: &str) -> String {
    node.sh(&format!("REDISCLI_AUTH=SECRET redis-cli {command} 2>/dev/null | tail -n 1"))
        .unwrap()
        .trim_end()
        .to_owned()
}

#[test]
#[ignore = "needs the lab"]
fn redis_loses_nothing_in_a_move_or_when_its_primary_restarts_empty() {
    check_redis(Debian::Bookworm);
}

#[test]
#[ignore = "needs the lab"]
fn redis_loses_nothing_on_debian_13() {
    check_redis(Debian::Trixie);
}

fn install(node: &Node, debian: Debian) {
    if debian == Debian::Bookworm {
        install_in(node, "redis-server").unwrap();
    } else {
        // systemctl fails on an init script whose links the lab has removed.
        node.sh("rm -f /etc/init.d/redis-server").unwrap();
    }
}

fn check_redis(debian: Debian) {
    let cluster = Cluster::fresh(lab_of(debian, "redis").with_volatile_disks()).unwrap();
    for node in cluster.lab().nodes() {
        install(node, debian);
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

/// Makes a Redis without persistence on the first two nodes the service `cache`. It has 100 keys.
pub fn replicate_volatile(cluster: &Cluster, debian: Debian) {
    replicate(cluster, debian, "save \"\"");
}

/// Makes a Redis with one more `setting` on the first two nodes the service `cache`. It has 100 keys.
pub fn replicate(cluster: &Cluster, debian: Debian, setting: &str) {
    for node in &cluster.lab().nodes()[..2] {
        install(node, debian);
        node.sh(&format!("printf 'bind * -::*\\nrequirepass SECRET\\n{setting}\\n' >>/etc/redis/redis.conf; systemctl start redis-server")).unwrap();
        node.sync_disk().unwrap();
    }
    add_keys(cluster.node(0), "first");
    cluster.node(0).sh("sfha service add cache redis:default --only node1,node2 --restarts 9 --yes").unwrap();
}

pub fn add_keys(node: &Node, name: &str) {
    assert_eq!(redis(node, &format!("mset $(seq -f '{name}%g x' 100)")), "OK");
}

pub fn wait_keys(node: &Node, count: usize) {
    wait_until(&format!("{count} keys"), MAX_WAIT, || redis(node, "dbsize") == count.to_string()).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn no_restart_of_redis_erases_the_only_good_copy() {
    check_restarts(Debian::Bookworm);
}

#[test]
#[ignore = "needs the lab"]
fn no_restart_of_redis_erases_a_copy_on_debian_13() {
    check_restarts(Debian::Trixie);
}

fn check_restarts(debian: Debian) {
    let cluster = Cluster::formed_in(lab_of(debian, "redis-restart").with_volatile_disks()).unwrap();
    let [first, second] = [0, 1].map(|node| cluster.node(node));
    let crash = |node: &Node| node.sh("rm -f /var/lib/redis/dump.rdb; pkill -KILL -x redis-server").unwrap();
    let kept = |node: &Node| node.sh("ls /var/lib/redis | grep -c sfha-old || true").unwrap();
    replicate_volatile(&cluster, debian);
    wait_keys(second, 100);
    let before = kept(second);
    first.sh("sfha service stop cache --yes && sfha service start cache").unwrap();
    assert_eq!((wait_in_sync(&cluster, &[0, 1]).unwrap(), redis(first, "dbsize")), (0, "100".into()));
    assert_eq!(kept(second), before, "a clean restart discards nothing");

    // The only good copy is in standby.
    first.sh("sfha standby node2 --yes").unwrap();
    add_keys(first, "second");
    wait_keys(second, 200);
    crash(first);
    wait_service(&cluster, 2, "the wait", |it| {
        it.waits_for.as_ref().is_some_and(|it| it.code == WaitCause::CopyAhead)
    })
    .unwrap();
    first.sh("sfha unstandby node2").unwrap();
    assert_eq!(wait_in_sync(&cluster, &[0, 1]).unwrap(), 1);
    wait_keys(first, 200);

    // It hangs meanwhile, and reconnects by itself.
    first.sh("pkill -STOP -x redis-server").unwrap();
    wait_in_sync(&cluster, &[1]).unwrap();
    crash(second);
    wait_until("the empty primary", MAX_WAIT, || redis(second, "set empty yes") == "OK").unwrap();
    first.sh("pkill -CONT -x redis-server").unwrap();
    wait_in_sync(&cluster, &[0, 1]).unwrap();
    wait_kept(&cluster, 0, "/var/lib/redis/dump.rdb");
    read_kept(first, 1);
    assert_eq!(first.read_file("/root/kept.txt").unwrap().lines().count(), 200);

    // An append-only file has no position.
    for node in [first, second] {
        node.sh("echo appendonly yes >>/etc/redis/redis.conf").unwrap();
        assert_eq!(redis(node, "config set appendonly yes"), "OK");
        wait_until("the file", MAX_WAIT, || node.sh("ls /var/lib/redis/appendonlydir/*.base.rdb").is_ok())
            .unwrap();
    }
    first.sh("sfha failover cache --to node1").unwrap();
    assert_eq!(wait_in_sync(&cluster, &[0, 1]).unwrap(), 0);
    second.exec_ok(&["nft", STALL]).unwrap();
    add_keys(first, "third");
    assert!(!cluster.sfha(0, &["failover", "cache", "--to", "node2"]).unwrap().success());
    wait_until("the old primary", MAX_WAIT, || redis(first, "set empty no") == "OK").unwrap();
    unblock(second);
    assert_eq!(wait_in_sync(&cluster, &[0, 1]).unwrap(), 0);
    wait_keys(second, 101);
    assert_eq!(kept(second), before);

    redis(first, "config set requirepass OTHER");
    wait_service(&cluster, 2, "the refusal", |it| {
        it.copies[0].problem == Some(DriverProblem::PrimaryRefusesLogin)
    })
    .unwrap();
    cluster.down().unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_primary_of_redis_is_only_removed_once_a_replica_has_its_last_writes() {
    let cluster = Cluster::formed_in(LabOptions::unique("redis-removal").with_volatile_disks()).unwrap();
    let [first, second, third] = [0, 1, 2].map(|node| cluster.node(node));
    let remove = |name| {
        let command = ["sfha", "--json", "node", "remove", name, "--yes"];
        third.exec_within(2 * MAX_WAIT, &command).unwrap().json().unwrap()["error"]["code"].clone()
    };
    replicate_volatile(&cluster, Debian::Bookworm);
    assert_eq!(wait_in_sync(&cluster, &[0, 1]).unwrap(), 0);

    second.exec_ok(&["nft", STALL]).unwrap();
    add_keys(first, "second");
    assert_eq!(remove("node1"), "not-handed-over");
    wait_until("the old primary", MAX_WAIT, || redis(first, "set back yes") == "OK").unwrap();
    unblock(second);
    assert_eq!(wait_in_sync(&cluster, &[0, 1]).unwrap(), 0);
    wait_keys(second, 201);

    let script = "REDISCLI_AUTH=SECRET redis-cli -r -1 -i 0.001 incr count >/root/counted";
    let mut counter = first.spawn(&["sh", "-c", script]).unwrap();
    wait_keys(first, 202);
    assert_eq!(remove("node1"), serde_json::Value::Null);
    counter.wait(MAX_WAIT).unwrap();
    assert_eq!(wait_in_sync(&cluster, &[1]).unwrap(), 1);
    let counted = first.sh("grep '^[0-9]' /root/counted | tail -n 1").unwrap();
    assert_eq!(redis(second, "get count"), counted.trim_end());
    wait_keys(second, 202);
}

#[test]
#[ignore = "needs the lab"]
fn the_driver_of_the_page_replicates_its_log() {
    let cluster = Cluster::formed_in(LabOptions::unique("driver").with_volatile_disks()).unwrap();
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

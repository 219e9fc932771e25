//! What an administrator does to a replicated Redis.

use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::database::wait_in_sync;
use sfha_tests::lab::{Debian, LabOptions, wait_until};

use crate::redis::{add_keys, redis, replicate_volatile, wait_keys};

fn replicated(label: &str) -> Cluster {
    let cluster = Cluster::formed_in(LabOptions::unique(label).with_volatile_disks()).unwrap();
    replicate_volatile(&cluster, Debian::Bookworm);
    cluster
}

/// Waits until the status has this text, and returns the status.
fn wait_shown(cluster: &Cluster, text: &str) -> String {
    let said = || cluster.sfha(2, &["status", "--lang", "en"]).unwrap().stdout;
    let is_shown =
        || cluster.look(2).is_some_and(|it| serde_json::to_string(&it.services).unwrap().contains(text));
    wait_until(text, MAX_WAIT, is_shown).unwrap_or_else(|_| panic!("{text}: {}", said()));
    said()
}

#[test]
#[ignore = "needs the lab"]
fn the_password_changes_on_one_node_after_the_other() {
    let cluster = replicated("redis-password");
    let [first, second] = [0, 1].map(|node| cluster.node(node));
    // As `CONFIG REWRITE` spells "né".
    let change = r#"cd /etc/redis; mkdir conf.d; printf '%s\n' 'requirepass "n\xc3\xa9"' >conf.d/password.conf
        echo 'include /etc/redis/conf.d/*.conf' >>redis.conf"#;
    let has_keys =
        |count: &str| second.sh("REDISCLI_AUTH=né redis-cli dbsize").is_ok_and(|it| it.trim() == count);
    second.sh(&format!("{change}; systemctl restart redis-server")).unwrap();
    add_keys(first, "second");
    wait_until("the replica to follow", MAX_WAIT, || has_keys("200")).unwrap();
    wait_in_sync(&cluster, &[0, 1]).unwrap();

    first.sh(change).unwrap();
    wait_shown(&cluster, "requirepass");
    first.sh("sfha service restart cache --all-copies --yes").unwrap();
    wait_in_sync(&cluster, &[0, 1]).unwrap();
    assert!(has_keys("200"));
    assert!(first.sh("sfha rotate-secrets").unwrap().contains("Redis"));
}

#[test]
#[ignore = "needs the lab"]
fn a_rewritten_configuration_keeps_nothing_of_sfha_after_the_removal() {
    let cluster = replicated("redis-rewrite");
    let [first, second] = [0, 1].map(|node| cluster.node(node));
    assert_eq!([first, second].map(|node| redis(node, "config rewrite")), ["OK"; 2]);
    first.sh("sfha failover cache --to node2").unwrap();
    wait_in_sync(&cluster, &[0, 1]).unwrap();
    first.sh("sfha service remove cache").unwrap();
    add_keys(second, "plain");
    wait_keys(second, 200);
    for node in [first, second] {
        node.sh("! grep -E '^(replicaof|masterauth)|sfha-replication' /etc/redis/redis.conf").unwrap();
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_stop_during_a_background_save_loses_nothing_and_a_slow_save_is_named() {
    let cluster = replicated("redis-save");
    let [first, second] = [0, 1].map(|node| cluster.node(node));
    let save_slowly = |node, microseconds_a_key: u32| {
        assert_eq!(redis(node, &format!("config set rdb-key-save-delay {microseconds_a_key}")), "OK");
        redis(node, "bgsave");
        redis(node, "config set rdb-key-save-delay 0");
    };
    for node in [first, second] {
        save_slowly(node, 900_000);
    }
    add_keys(first, "second");
    first.sh("sfha service stop cache --yes && sfha service start cache").unwrap();
    let primary = cluster.node(wait_in_sync(&cluster, &[0, 1]).unwrap());
    assert_eq!(redis(primary, "dbsize"), "200");

    save_slowly(primary, 60_000);
    assert!(wait_shown(&cluster, "slow-save").contains("stop_timeout"));
    let run = || redis(primary, "info | grep run_id");
    let before = run();
    first
        .sh(r"sed -i 's/^\( *\)unit: redis.*/&\n\1stop_timeout: 2m/' /etc/sfha/config.yml; sfha reload --yes")
        .unwrap();
    wait_until("no warning", MAX_WAIT, || {
        !cluster.sfha(0, &["status"]).unwrap().stdout.contains("stop_timeout")
    })
    .unwrap();
    assert_eq!(run(), before);
}

#[test]
#[ignore = "needs the lab"]
fn a_broken_copy_names_its_trouble_and_is_rebuilt() {
    let cluster = replicated("redis-broken");
    let [first, second] = [0, 1].map(|node| cluster.node(node));
    second
        .sh("echo requirepass TWO WORDS >>/etc/redis/redis.conf; systemctl kill -s KILL redis-server")
        .unwrap();
    assert!(!wait_shown(&cluster, "wrong number of arguments").contains("WORDS"));
    second.sh("echo damaged-dump >/var/lib/redis/dump.rdb; sed -i '$d' /etc/redis/redis.conf").unwrap();
    wait_shown(&cluster, "Fatal error loading the DB");
    first.sh("sfha service rebuild cache node2 --yes").unwrap();
    wait_keys(second, 100);

    // Damage that replication does not see.
    redis(second, "config set replica-read-only no");
    add_keys(second, "stray");
    first.sh("sfha service rebuild cache node2 --yes").unwrap();
    assert_eq!(redis(second, "dbsize"), "100");
    second.sh("cd /var/lib/redis; grep -q damaged-dump *.sfha-old-*; grep -q stray7 *.sfha-old-*").unwrap();

    second.sh("p=$(realpath /usr/bin/redis-server); cp $p $p.new; mv $p.new $p").unwrap();
    wait_shown(&cluster, "old-program");
    second.fill_disk().unwrap();
    wait_shown(&cluster, "low-space");
    second.free_disk().unwrap();
    second.sh("systemctl kill -s STOP redis-server").unwrap();
    let asked =
        second.sh("! SFHA_ADDRESS=10.100.0.2 sfhad driver position redis-server.service 2>&1").unwrap();
    assert_eq!(asked.trim(), "hung");
    wait_in_sync(&cluster, &[0, 1]).unwrap();
}

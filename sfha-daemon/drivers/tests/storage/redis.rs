//! Two servers of Redis.

use crate::database::{Database, FOREIGN, OUTDATED};
use crate::host::wait_for;

const DUMP: &str = "/var/lib/redis/dump.rdb";
const CLIENT: &str = "REDISCLI_AUTH=clients redis-cli";

#[track_caller]
fn ask(server: &Database, command: &str) -> String {
    server.host.sh(&format!("{CLIENT} -e {command}"))
}

fn start(server: &Database) {
    server.call("starting", "");
    server.host.sh(
        "setpriv --reuid redis redis-server /etc/redis/redis.conf --daemonize yes --replicaof 127.0.0.1 0",
    );
    wait_for("PONG", || server.host.attempt(&format!("{CLIENT} ping")).1);
}

fn kill(server: &Database, signal: &str) {
    server.host.sh(&format!("pkill -{signal} redis-server"));
    wait_for(1, || server.host.attempt("pgrep redis-server").0);
}

fn stop(server: &Database) {
    server.call("stopping", "");
    kill(server, "TERM");
}

/// Returns two servers that both have the key `common`. The first leads, and the second follows.
fn replicated(setting: &str) -> [Database; 2] {
    let [first, second] = Database::pair("redis-server.service");
    for Database { host, .. } in [&first, &second] {
        host.unpack("redis-server");
        host.sh(&format!(
            r"id redis || useradd --system redis; mkdir -p {DUMP}.sfha-notes /run/redis; echo {} >{DUMP}.sfha-notes/sfha.id
              printf '%s\n' 'dir /var/lib/redis' 'requirepass clients' 'repl-diskless-sync-delay 0' '{setting}' >/etc/redis/redis.conf
              chown -R redis /var/lib/redis /run/redis /etc/redis",
            host.address
        ));
    }
    start(&first);
    first.call("lead", "");
    ask(&first, "set common 1");
    second.follow_until(FOREIGN);
    assert_eq!(second.attempt("rebuild", ""), (1, "other-data".into()));
    second.call("rebuild", "SFHA_REPLACE=yes");
    start(&second);
    assert_eq!(second.attempt("position", ""), (1, "incomplete".into()));
    second.follow_until(0);
    [first, second]
}

#[test]
#[ignore = "needs root"]
fn a_planned_move_needs_no_rebuild_with_any_persistence() {
    for setting in ["save 3600 1", r#"save """#, "appendonly yes"] {
        let [first, second] = replicated(setting);
        ask(&first, "set last 2");
        stop(&first);
        wait_for("2", || ask(&second, "get last"));
        second.take_over_from(&first);
        start(&first);
        assert_eq!(ask(&first, "get last"), "2", "{setting}");
        first.follow_until(0);
    }
}

#[test]
#[ignore = "needs root"]
fn a_replica_keeps_its_keys_before_it_follows_a_primary_that_has_restarted_empty() {
    let [first, second] = replicated(r#"save """#);
    ask(&first, "set precious 2");
    wait_for("2", || ask(&second, "get precious"));
    kill(&first, "KILL");
    start(&first);
    first.take_over_from(&second);
    second.follow_until(OUTDATED);
    // The stop may leave no time for a save.
    kill(&second, "KILL");
    second.call("rebuild", "");
    start(&second);
    second.follow_until(0);
    assert_eq!(ask(&second, "dbsize"), "0");
    second.host.sh(&format!("grep precious {DUMP}.sfha-old-*"));
}

#[test]
#[ignore = "needs root"]
fn each_reason_why_a_server_does_not_answer_is_named() {
    let [first, second] = replicated("");
    let problem = |server: &Database| server.attempt("position", "").1;
    ask(&first, "config set bind 127.0.0.1");
    assert_eq!(problem(&first), "local-only");
    ask(&first, "config set requirepass other");
    assert_eq!(problem(&first), "primary-refuses-login");
    kill(&first, "KILL");
    assert_eq!(problem(&first), "not-running");

    second.host.sh("sed -i s/clients/next/ /etc/redis/redis.conf");
    assert!(second.call("position", "").contains("restart-pending requirepass"));
    ask(&second, "config set maxclients 1");
    second.host.sh(&format!("(until {CLIENT} -e subscribe x; do :; done) >/dev/null 2>&1 &"));
    wait_for("replica-refuses-login", || problem(&second));
    second.host.sh("pkill -STOP redis-server");
    assert_eq!(problem(&second), "hung");
}

#[test]
#[ignore = "needs root"]
fn a_replica_follows_although_acl_is_disabled() {
    let [_first, second] = replicated(r#"rename-command ACL """#);
    assert_eq!(ask(&second, "get common"), "1");
}

#[test]
#[ignore = "needs root"]
fn a_promotion_with_an_old_dump_is_announced() {
    let [first, second] = replicated("save 3600 1");
    // A power cut, a clean stop, and a stop that leaves no time to save.
    for (is_stopped, signal, has_lost) in [(false, "KILL", true), (true, "TERM", false), (true, "KILL", true)]
    {
        // The transfer to the replica counts as a save.
        wait_for(true, || ask(&first, "info").contains("rdb_bgsave_in_progress:0"));
        ask(&first, "save");
        let count = ask(&first, "incr count");
        if is_stopped {
            first.call("stopping", "");
        }
        kill(&first, signal);
        start(&first);
        first.take_over_from(&second);
        let warns = first.call("position", "").contains("warning old-dump 2");
        assert_eq!([ask(&first, "get count") != count, warns], [has_lost; 2], "{is_stopped} {signal}");
        stop(&second);
        second.call("rebuild", "");
        start(&second);
        second.follow_until(0);
    }
}

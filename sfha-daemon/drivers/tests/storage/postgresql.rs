//! Two servers of PostgreSQL.

use crate::database::{DATA_ID, Database, FOREIGN, OUTDATED};
use crate::host::wait_for;

const DATA: &str = "/var/lib/postgresql/15/main";
const RULES: &str = "/etc/postgresql/15/main/pg_hba.conf";
const UNIT: &str = "postgresql@15-main.service";
const CONTROL: &str = "pg_ctlcluster --skip-systemctl-redirect 15 main";
const PSQL: &str = "setpriv --reuid postgres /usr/lib/postgresql/15/bin/psql -XqAt";

fn start(server: &Database) {
    server.call("starting", "");
    run(server);
}

/// Starts the server without the driver, which would make it a replica.
fn run(server: &Database) {
    server.host.sh(&format!(r#"{CONTROL} -o "$(cut -d= -f2- /run/sfha-{UNIT}.env)" start"#));
}

fn stop(server: &Database) {
    server.host.sh(&format!("{CONTROL} stop"));
}

#[track_caller]
fn sql(server: &Database, statement: &str) -> String {
    server.host.sh(&format!(r#"{PSQL} -c "{statement}""#))
}

fn rows(server: &Database) -> String {
    sql(server, "select string_agg(word, ' ') from words")
}

fn checksum(server: &Database, folder: &str) -> String {
    server.host.sh(&format!("tar --sort=name --mtime=@0 -cC {folder} . | cksum"))
}

/// Returns two servers. The first leads. The second is stopped, and has a database of its own.
fn installed() -> [Database; 2] {
    let servers = Database::pair(UNIT);
    for Database { host, .. } in &servers {
        host.sh(&format!(
            "mount -t tmpfs none /etc/postgresql; install -do postgres /run/postgresql /var/lib/postgresql
             pg_createcluster -p 5432 -o ssl=off -o shared_buffers=8MB 15 main -- --no-sync --wal-segsize=1
             echo {} >{DATA}/sfha.id; chown postgres {DATA}/sfha.id",
            host.address
        ));
    }
    start(&servers[0]);
    servers[0].call("lead", "");
    sql(&servers[0], "create table words as select 'common' as word");
    servers
}

fn rebuild(server: &Database, more: &str) -> String {
    server.call("rebuild", more);
    let stage = server.host.sh(&format!("cat {DATA}.sfha-rebuild"));
    start(server);
    server.follow_until(0);
    stage
}

fn replicated() -> [Database; 2] {
    let [first, second] = installed();
    rebuild(&second, "SFHA_REPLACE=yes");
    [first, second]
}

/// Returns two servers. The second leads. The first is stopped, and has a row that the second lacks.
fn diverged() -> [Database; 2] {
    let [first, second] = replicated();
    stop(&second);
    sql(&first, "insert into words values ('unsent')");
    stop(&first);
    start(&second);
    second.take_over_from(&first);
    sql(&second, "insert into words values ('newer')");
    start(&first);
    first.follow_until(OUTDATED);
    stop(&first);
    [first, second]
}

#[test]
#[ignore = "needs root"]
fn another_database_is_only_replaced_on_request_and_is_kept() {
    let [first, second] = installed();
    let before = checksum(&second, DATA);
    second.follow_until(FOREIGN);
    for verb in ["rebuild", "lead"] {
        assert_eq!(second.attempt(verb, ""), (1, "other-data".into()));
    }
    assert_eq!(rebuild(&second, "SFHA_REPLACE=yes"), "Copied");
    assert_eq!(rows(&second), "common");
    assert_eq!(checksum(&second, &format!("{DATA}.sfha-old-*")), before);
    assert!(second.call("position", "").lines().last().unwrap().starts_with(DATA_ID));

    let carried = |it: &Database| {
        it.call("position", "").lines().find(|it| it.starts_with("carried")).unwrap().to_owned()
    };
    sql(&first, "alter system set work_mem = '8MB'");
    first.call("lead", "");
    assert_ne!(carried(&first), carried(&second));
    wait_for(carried(&first), || second.call("follow", "") + &carried(&second));
    second.host.sh(&format!("grep work_mem {DATA}/postgresql.auto.conf"));

    // The primary goes back in time on its timeline, as after the rollback of a virtual machine.
    stop(&first);
    first.host.sh(&format!("rm -f {DATA}/standby.signal; cp -a {DATA} {DATA}.earlier"));
    run(&first);
    sql(
        &first,
        "create table filler as select generate_series(1, 30000); insert into words values ('later')",
    );
    second.follow_until(0);
    wait_for("common later", || rows(&second));
    stop(&first);
    first.host.sh(&format!("rm -r {DATA}; mv {DATA}.earlier {DATA}"));
    run(&first);
    second.follow_until(OUTDATED);
}

#[test]
#[ignore = "needs root"]
fn a_primary_that_has_diverged_is_left_alone_without_room_and_is_kept_when_it_is_rewound() {
    let [first, _second] = diverged();
    let before = checksum(&first, DATA);
    first.host.sh("mount -o remount,size=200M /var/lib");
    let (status, printed) = first.attempt("rebuild", "");
    assert!(status == 1 && printed.ends_with("no-space"), "{printed}");
    assert_eq!([checksum(&first, DATA), first.host.sh(&format!("ls -d {DATA}*"))], [&before, DATA]);

    first.host.sh("mount -o remount,size=2G /var/lib");
    assert_eq!(rebuild(&first, ""), "Rewound");
    wait_for("common newer", || rows(&first));
    assert_eq!(checksum(&first, &format!("{DATA}.sfha-old-*")), before);

    first.host.sh(&format!(
        "rm {DATA}/global/pg_internal.init {DATA}/base/*/pg_internal.init; ! cat /dev/zero >/var/lib/filler 2>&-"
    ));
    assert_eq!(first.attempt("position", ""), (1, "no-space".into()), "it refuses each login");
}

#[test]
#[ignore = "needs root"]
fn the_primary_holds_its_log_until_a_new_copy_streams_and_only_up_to_a_limit() {
    let [first, second] = installed();
    let slots = || sql(&first, "select count(*) from pg_replication_slots");
    let write = |megabytes: u32| {
        sql(&first, &format!("select pg_logical_emit_message(true, '', repeat('x', {megabytes} << 20))"));
        sql(&first, "checkpoint; checkpoint");
    };
    sql(&first, "alter system set wal_keep_size = 0");
    sql(&first, "select pg_reload_conf()");
    second.call("rebuild", "SFHA_REPLACE=yes");
    write(5);
    start(&second);
    second.follow_until(0);
    wait_for("0", slots);

    stop(&second);
    second.call("rebuild", "SFHA_REPLACE=yes SFHA_KEEP=yes");
    assert_eq!(slots(), "1");
    write(65);
    wait_for("0", slots);

    write(5);
    start(&second);
    second.follow_until(OUTDATED);
    stop(&second);
    let kept = || second.host.sh(&format!("ls -d {DATA}.sfha-old-*"));
    let before = kept();
    assert_eq!(rebuild(&second, ""), "Copied");
    assert_eq!(kept(), before, "the failed attempt takes no room");

    // An administrator opens the next attempt by hand.
    stop(&second);
    second.call("rebuild", "SFHA_REPLACE=yes SFHA_KEEP=yes");
    second.host.sh(&format!("rm {DATA}/standby.signal"));
    run(&second);
    sql(&second, "set synchronous_commit = local; insert into words values ('by-hand')");
    stop(&second);
    write(65);
    wait_for("0", slots);
    write(5);
    start(&second);
    second.follow_until(OUTDATED);
    stop(&second);
    rebuild(&second, "");
    second.host.sh(&format!("grep -rqF by-hand {DATA}.sfha-old-*"));
}

/// As `diverged`, but the first database is larger than the free room on its disk.
fn crowded() -> [Database; 2] {
    let [first, second] = diverged();
    first.host.sh(&format!(
        "fallocate -l 500M {DATA}/ballast; echo 'work_mem = 9MB' >>{DATA}/postgresql.auto.conf
         mount -o remount,size=950M /var/lib"
    ));
    [first, second]
}

#[test]
#[ignore = "needs root"]
fn a_database_that_fills_half_its_disk_is_rewound_and_its_log_is_kept() {
    let [first, _second] = crowded();
    let before = checksum(&first, &format!("{DATA}/pg_wal"));
    assert_eq!(rebuild(&first, ""), "Rewound");
    wait_for("common newer", || rows(&first));
    assert_eq!(sql(&first, "show work_mem"), "9MB");
    assert_eq!(checksum(&first, &format!("{DATA}.sfha-old-*.wal/pg_wal")), before);
    first.host.sh(&format!("grep -r unsent {DATA}.sfha-old-*.wal"));
    assert!(first.call("position", "").contains("Z.wal\n"));
}

#[test]
#[ignore = "needs root"]
fn a_copy_that_is_half_rewound_never_starts_and_is_copied_again() {
    let [first, _second] = crowded();
    first.host.sh(&format!("chmod a-w {DATA}/pg_xact/0000"));
    assert_eq!(first.attempt("rebuild", "").0, 1);
    for verb in ["starting", "position"] {
        assert_eq!(first.attempt(verb, ""), (1, "incomplete".into()));
    }
    assert_eq!(rebuild(&first, ""), "Copied");
    assert_eq!(rows(&first), "common newer");
}

#[test]
#[ignore = "needs root"]
fn a_failed_rewind_is_followed_by_a_full_copy() {
    let [first, _second] = diverged();
    first.host.sh(&format!("rm {DATA}/pg_wal/????????????????????????"));
    let before = checksum(&first, DATA);
    assert_eq!(rebuild(&first, ""), "Copied");
    assert_eq!(rows(&first), "common newer");
    assert_eq!(checksum(&first, &format!("{DATA}.sfha-old-*")), before);
}

/// Returns two servers, of which the first was lost while it sent a large record. The second has not replayed the write
/// before that record, and lets no superuser in.
fn lost_within_a_record() -> [Database; 2] {
    let [first, second] = replicated();
    first.call("lead", &format!("SFHA_WAIT_FOR={}", second.host.address));
    sql(&second, "select pg_wal_replay_pause()");
    // The filler keeps the next write out of the replay's read-ahead, which is up to 512 kB.
    sql(&first, "create table filler as select generate_series(1, 30000)");
    sql(&first, "insert into words values ('acknowledged')");
    // With these processes stopped, only full segments are flushed.
    first.host.sh("pkill -STOP -f '^postgres.*(writer|autovacuum|checkpointer)'");
    let end =
        sql(&first, "select div(pg_logical_emit_message(false, '', repeat('x', 1500000)) - '0/0', 8192)");
    let is_within = format!(
        "select at % 8192 = 0 and at <= {end} * 8192 from pg_wal_lsn_diff(pg_last_wal_receive_lsn(), '0/0') at"
    );
    // This wakes the sender.
    sql(&first, "select pg_reload_conf()");
    wait_for("t", || sql(&second, &is_within));
    first.host.sh("pkill -KILL postgres");
    second.host.sh(&format!("sed -i '1i local all postgres reject' {RULES}; {CONTROL} reload"));
    wait_for(2, || second.host.attempt(&format!("{PSQL} -c ''")).0);
    [first, second]
}

fn admit_superuser(server: &Database) {
    server.host.sh(&format!("sed -i '/^local all postgres reject/d' {RULES}; {CONTROL} reload"));
    wait_for(0, || server.host.attempt(&format!("{PSQL} -c ''")).0);
}

#[test]
#[ignore = "needs root"]
fn half_a_record_keeps_no_replica_from_leading() {
    let [_first, second] = lost_within_a_record();
    second.call("lead", "");
    admit_superuser(&second);
    assert_eq!(rows(&second), "common acknowledged");
}

#[test]
#[ignore = "needs root"]
fn a_replica_that_cannot_replay_an_acknowledged_write_does_not_lead() {
    let [first, second] = lost_within_a_record();
    second.host.sh(&format!("sed -i s/acknowledged/rotten-bytes/ {DATA}/pg_wal/0*"));
    let position = || second.call("position", "").rsplit(' ').nth(1).unwrap().parse::<u64>().unwrap();
    let received = position();
    assert_eq!(second.attempt("lead", ""), (1, "damaged-log".into()));
    wait_for(true, || second.call("position", "").lines().any(|it| it == "restart"));

    // The core would prefer an intact copy at this point, and the damaged one gets the rest from it.
    admit_superuser(&second);
    stop(&second);
    start(&second);
    assert!(position() < received);
    stop(&second);
    start(&first);
    first.take_over_from(&second);
    sql(&first, "insert into words values ('newer')");
    start(&second);
    // Whether the replica gets past the half record without a rebuild depends on the version of PostgreSQL.
    wait_for(0, || {
        let (status, _) = second.attempt("follow", "");
        if status == OUTDATED {
            stop(&second);
            second.call("rebuild", "");
            start(&second);
        }
        status
    });
    wait_for("common acknowledged newer", || rows(&second));
}

#[test]
#[ignore = "needs root"]
fn a_locked_catalog_costs_no_administrator_a_session() {
    let [first, _] = installed();
    first.host.sh(&format!(
        r"printf '%s\n' 'begin; lock pg_class;' '\! touch /dev/shm/locked; sleep 600' | {PSQL} >/dev/null 2>&1 &"
    ));
    wait_for(0, || first.host.attempt("test -e /dev/shm/locked").0);
    assert_eq!(first.attempt("position", "").1, "primary-refuses-login");
    wait_for(1, || first.host.attempt("pgrep -f '^postgres.*waiting'").0);

    // An administrator logs in just before the driver does.
    first.host.sh(
        r#"cd /usr/lib/postgresql/15/bin; mv psql real; printf '%s\n' '#!/bin/sh' \
           "$PWD/real -XAtc 'select 42' </dev/null >/dev/shm/answer 2>&1 &" \
           "until pgrep -f '^postgres.*waiting' >/dev/null; do :; done; sleep 0.02; exec $PWD/real \"\$@\"" >psql; chmod +x psql"#,
    );
    assert_eq!(first.attempt("position", "").1, "primary-refuses-login");
    first.host.sh("pkill sleep");
    wait_for("42", || first.host.sh("cat /dev/shm/answer"));
}

#[test]
#[ignore = "needs root"]
fn a_primary_whose_disk_stalls_counts_as_hung_although_it_answers() {
    let [first, _] = installed();
    stop(&first);
    first.host.sh(&format!(
        "truncate -s 200M /srv/disk; mkfs.btrfs -q /srv/disk; mv {DATA}/pg_wal /srv; mkdir {DATA}/pg_wal
         mount -o loop /srv/disk {DATA}/pg_wal; cp -a /srv/pg_wal/. {DATA}/pg_wal"
    ));
    start(&first);
    first.call("lead", "");
    let (_, printed) = first.host.attempt(&format!(
        r#"fsfreeze --freeze {DATA}/pg_wal; {PSQL} -c "insert into words values ('late')" >/dev/null 2>&1 &
           timeout 30 sh -c "until {PSQL} -c 'select wait_event from pg_stat_activity' | grep -x WALWrite; do :; done""#
    ));
    let answer = first.attempt("position", "");
    // Thaw before any assertion, because nothing could end the frozen processes after a failure.
    first.host.sh(&format!("fsfreeze --unfreeze {DATA}/pg_wal"));
    assert_eq!(answer, (1, "hung".into()), "{printed}");
    first.call("position", "");
    a_primary_says_that_it_recovers_from_a_crash(&first);
}

fn a_primary_says_that_it_recovers_from_a_crash(first: &Database) {
    let writer = sql(first, "select pid from pg_stat_activity where backend_type = 'walwriter'");
    // The recovery waits for this pipe, as the recovery of a large database waits for its disk.
    first.host.sh(&format!(
        "mkfifo -m 644 {DATA}/backup_label; kill -KILL {writer}
         timeout 30 sh -c 'until grep -q was.interrupted /var/log/postgresql/*main.log; do sleep 0.05; done'"
    ));
    for step in ["position", "lead"] {
        assert_eq!(first.attempt(step, ""), (1, "recovering".into()), "{step}");
    }
}

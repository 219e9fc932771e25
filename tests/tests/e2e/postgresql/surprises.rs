//! Set-ups that differ from the package's defaults, and what the status says about them.

use sfha_tests::application::stall::{Stall, add_disk};
use sfha_tests::cluster::{MAX_WAIT, VIP};
use sfha_tests::database::{self, DATA, UNIT, sql, wait_in_sync};
use sfha_tests::lab::{Debian, Node};

use super::{ALL, Logs, all_ok, installed, kept, run, wait_answer, wait_said, writer};
use crate::recipes::on_all;

const CONFIG: &str = "/etc/postgresql/15/main";

#[test]
#[ignore = "needs the lab"]
fn what_voids_the_promise_is_named_and_the_settings_of_a_node_survive_its_rewind() {
    let cluster = &installed(Debian::Bookworm, "pg-warnings", |lab| {
        for setting in ["archive_mode = on", "archive_command = 'test ! -e /srv/fast'"] {
            sql(lab.node(0), &format!("alter system set {setting}")).unwrap();
        }
    });
    let (_logs, [first, second, third]) = (Logs(cluster), ALL.map(|node| cluster.node(node)));
    database::replicate(cluster, "").unwrap();
    let writer = writer(cluster);
    // Only the first node has the certificate and the library.
    run(
        first,
        &format!(
            "cp /etc/ssl/certs/ssl-cert-snakeoil.pem {CONFIG}/db.crt; touch /usr/lib/postgresql/15/lib/gis.so"
        ),
    );
    on_all(cluster, |node| drop(run(node, "install -d -o postgres /srv/fast")));
    sql(first, &format!("alter system set ssl_cert_file = '{CONFIG}/db.crt'")).unwrap();
    sql(first, "create tablespace fast_disk location '/srv/fast'").unwrap();
    sql(first, "create role hasty; alter role hasty set synchronous_commit = off").unwrap();
    run(third, &format!("echo 'temp_buffers = 1MB' >{CONFIG}/conf.d/small.conf"));
    wait_said(second, "status", &["db.crt", "gis.so", "fast_disk", "hasty", "temp_buffers"]);
    for statement in
        ["alter system set port = 5499", "alter system set wal_level = minimal", "select pg_switch_wal()"]
    {
        sql(first, statement).unwrap();
    }
    wait_said(second, "status", &["port 5499", "postgresql.auto.conf:", "archive_command"]);
    assert!(run(first, "! sfha --lang en service restart db --all-copies 2>&1").contains("would not work"));
    for setting in ["reset port", "reset wal_level", "set archive_command = true"] {
        sql(first, &format!("alter system {setting}")).unwrap();
    }
    sql(first, "select pg_reload_conf(), pg_switch_wal()").unwrap();
    on_all(cluster, |node| {
        run(
            node,
            &format!(
                "cp /etc/ssl/certs/ssl-cert-snakeoil.pem {CONFIG}/db.crt; touch /usr/lib/postgresql/15/lib/gis.so"
            ),
        );
    });
    sql(first, "drop tablespace fast_disk").unwrap();
    sql(first, "drop role hasty").unwrap();
    run(third, &format!("cd {CONFIG}/conf.d; mv small.conf node.conf"));
    all_ok(cluster);
    assert_eq!(
        sql(first, "select count(*) from pg_stat_replication join pg_stat_ssl using (pid) where ssl")
            .unwrap(),
        "2"
    );

    sql(second, "alter system set work_mem = '7MB'").unwrap();
    run(first, "sfha failover db --to node2");
    wait_in_sync(cluster, &ALL).unwrap();
    second.sync_disk().unwrap();
    second.unplug().unwrap();
    sql(second, "set synchronous_commit = local; create table late as select 'unconfirmed-row'").unwrap();
    second.cut().unwrap();
    let primary = cluster.node(wait_in_sync(cluster, &[0, 2]).unwrap());
    sql(primary, "alter system set lock_timeout = '9s'").unwrap();
    second.boot().unwrap();
    second.plug().unwrap();
    wait_in_sync(cluster, &ALL).unwrap();
    run(second, &format!("grep pg_rewind {DATA}/backup_label.old"));
    assert_eq!(kept(second, "unconfirmed-row"), 1);
    wait_answer(second, "select current_setting('work_mem'), current_setting('lock_timeout')", "7MB|9s");
    assert_eq!(sql(primary, "show work_mem").unwrap(), "4MB");
    writer.check(primary).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_second_instance_subscribes_to_the_first_and_a_node_leaves_and_joins() {
    let cluster = &installed(Debian::Bookworm, "pg-two", |lab| {
        sql(lab.node(0), "alter system set wal_level = logical").unwrap();
        run(
            lab.node(0),
            &format!(
                "echo 'host all postgres samenet trust' >>{CONFIG}/pg_hba.conf; systemctl restart {UNIT}"
            ),
        );
        run(lab.node(0), "pg_createcluster 15 books; systemctl start postgresql@15-books");
    });
    let (_logs, [first, second, third]) = (Logs(cluster), ALL.map(|node| cluster.node(node)));
    let books = |node: &Node, statement: &str| {
        run(node, &format!("runuser -u postgres -- psql -p 5433 -qAtc \"{statement}\""))
    };
    database::replicate(cluster, "").unwrap();
    run(first, "sfha service add books postgresql:15/books --yes");
    let writer = writer(cluster);
    sql(first, "create publication everything for all tables").unwrap();
    books(first, database::TABLE);
    books(
        first,
        &format!("create subscription reader connection 'host={VIP} port=5432' publication everything"),
    );
    wait_answer(first, "select string_agg(slot_name, ',') from pg_replication_slots", "reader");
    wait_said(second, "status", &["reader", "All OK"]);
    run(first, "sfha failover db --to node2");
    wait_answer(first, "select count(*) from pg_replication_slots", "0");

    run(third, "sfha leave --yes");
    wait_in_sync(cluster, &[0, 1]).unwrap();
    writer.wait_written().unwrap();
    cluster.join(2, &cluster.token(0).unwrap().token).unwrap();
    all_ok(cluster);
    first.cut().unwrap();
    writer.wait_written().unwrap();
    writer.check(second).unwrap();
    run(
        second,
        "until sfha --json status | jq -e '.services[0] | .state == \"active\" and .holder != \"node1\"'; do sleep 1; done",
    );
    assert_eq!(books(second, "select count(*) > 0 from writes"), "t\n");
}

/// The primary's processes hang in their writes, and cannot end.
#[test]
#[ignore = "needs the lab"]
fn a_primary_leaves_a_stalled_disk_and_returns_later() {
    let disk = "/var/lib/postgresql";
    let cluster = &installed(Debian::Bookworm, "pg-stall", |lab| {
        run(lab.node(0), &format!("systemctl stop {UNIT}"));
        add_disk(lab.node(0), disk).unwrap();
        run(lab.node(0), &format!("systemctl start {UNIT}"));
    });
    let (_logs, first) = (Logs(cluster), cluster.node(0));
    database::replicate(cluster, "").unwrap();
    let writer = writer(cluster);
    assert_eq!(all_ok(cluster)[0].index(), 0);
    let stall = Stall::begin(first, disk).unwrap();
    database::wait_service(cluster, 1, "the disk's name", |it| {
        it.copies[0].problem == Some("disk-stalled".into())
    })
    .unwrap();
    assert_ne!(wait_in_sync(cluster, &[1, 2]).unwrap(), 0);
    writer.wait_written().unwrap();
    drop(stall);
    all_ok(cluster);
    run(first, "sfha failover db --to node1");
    writer.wait_written().unwrap();

    // This time, the primary begins to stop before anything has noticed the stalled disk.
    all_ok(cluster);
    let stall = Stall::begin(first, disk).unwrap();
    let moved = first.exec_within(3 * MAX_WAIT, &["sfha", "failover", "db", "--to", "node2"]).unwrap();
    assert!(moved.success(), "{moved:?}");
    writer.wait_written().unwrap();
    drop(stall);
    writer.check(all_ok(cluster)[0]).unwrap();
}

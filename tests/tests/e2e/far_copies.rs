//! Copies of PostgreSQL at other sites. The tests print times, and assert none.

use std::time::{Duration, Instant};

use serde_json::Value;
use sfha_proto::readiness::Obstacle;
use sfha_tests::cluster::{Cluster, MAX_WAIT, VIP};
use sfha_tests::database::{self, DATA, UNIT, Writer, sql, wait_in_sync, wait_service};
use sfha_tests::lab::{LabOptions, Lane, Line, Node, wait_until};

use crate::common::{rounds, vip};
use crate::recipes::on_all;

fn installed(options: LabOptions) -> Cluster {
    let cluster = Cluster::fresh(options.with_volatile_disks()).unwrap();
    on_all(&cluster, |node| database::install(node, "--wal-segsize=1").unwrap());
    database::admit_client(cluster.node(0)).unwrap();
    cluster.form_as("10.100.0.1/24", &["--profile", "lan"]).unwrap();
    cluster
}

#[test]
#[ignore = "needs the lab"]
fn an_async_copy_holds_up_no_commit_and_is_promoted_only_on_request() {
    let cluster = installed(LabOptions::unique("async"));
    let (near, far) = (cluster.node(0), cluster.node(2));
    for wrong in ["node9", "node1,node2,node3", "node3 --only node1,node2"] {
        let said =
            near.sh(&format!("! sfha service add db postgresql:15/main -y -j --async {wrong}")).unwrap();
        assert_eq!(serde_json::from_str::<Value>(&said).unwrap()["error"]["details"]["parameter"], "async");
    }
    database::replicate(&cluster, "--async node3").unwrap();
    near.sh("sfha status --wait 20s && grep 'async:' /etc/sfha/config.yml").unwrap();
    let state: Value = serde_json::from_str(&near.sh("cat /var/lib/sfha/state.json").unwrap()).unwrap();
    assert_eq!(state["format"], 4);
    assert_eq!(cluster.status(0).unwrap().services[0].not_ready[0].reason, Obstacle::Async);
    assert_eq!(sql(near, "show synchronous_standby_names").unwrap(), r#"ANY 1 ("node2")"#);
    sql(near, "insert into writes values (7)").unwrap();
    wait_until("the write", MAX_WAIT, || sql(far, "table writes").is_ok_and(|rows| rows == "7")).unwrap();
    println!("{}", near.sh("sfha status").unwrap());
    let played: Value = cluster.ask(0, &["simulate", "node-lost:node1"]).unwrap();
    assert_eq!(played["steps"][0]["settled"], true);

    assert!(near.sh("! sfha failover db --to node3 -y -j").unwrap().contains("not-in-sync"));
    let _: Value = cluster.ask(0, &["failover", "db", "--to", "node3", "--accept-loss", "-y"]).unwrap();
    assert_eq!(wait_in_sync(&cluster, &[0, 1, 2]).unwrap(), 2);
    let _: Value = cluster.ask(0, &["failover", "db", "--to", "node1"]).unwrap();
    assert_eq!(wait_in_sync(&cluster, &[0, 1]).unwrap(), 0);
    near.sh("sfha status --wait 20s").unwrap();
    assert_eq!(sql(near, "table writes").unwrap(), "7");
}

/// As on Debian. A namespace may not choose cubic as its default, so the kernel's route to the mesh gets it.
fn default_to_cubic(node: &Node) {
    let route = format!("10.100.0.0/24 dev wg-sfha src 10.100.0.{}", node.index() + 1);
    node.sh(&format!("ip route append {route} congctl cubic && ip route del {route} proto kernel")).unwrap();
}

/// Prints how long a transfer from the first node takes, and the round trips beside it. No new ring may form.
fn transfer(cluster: &Cluster, what: &str, start: impl FnOnce()) {
    let (primary, began) = (cluster.node(0), Instant::now());
    let epoch = cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap().epoch;
    let ping = "systemd-run -u ping -p KillSignal=INT -p StandardOutput=truncate:/run/ping ping -qi 0.1";
    primary.sh(&format!("{ping} {}", cluster.node(1).ip())).unwrap();
    start();
    let is_undisturbed = || cluster.agreed(&[0, 1, 2]).is_none_or(|it| it.epoch == epoch);
    let end = sql(primary, "select pg_current_wal_lsn()").unwrap_or_default();
    let arrived = format!("select count(*) from pg_stat_replication where replay_lsn >= '{end}'");
    wait_until(what, 10 * MAX_WAIT, || {
        std::thread::sleep(Duration::from_secs(2));
        !is_undisturbed() || sql(primary, &arrived).is_ok_and(|count| count == "2")
    })
    .unwrap();
    let round_trips = primary.sh("systemctl stop ping; tail -n 2 /run/ping").unwrap();
    println!("{what}: {:.0?}\n{round_trips}", began.elapsed());
    assert!(is_undisturbed(), "{}", primary.sh("sfha history").unwrap());
    assert_eq!(wait_in_sync(cluster, &cluster.all()).unwrap(), 0);
}

fn narrow_line() -> Line {
    let up = "delay=10ms,kbit=10000,queue=1s".parse().unwrap();
    Line { up, down: Lane::delayed(Duration::from_millis(10)) }
}

fn import(node: &Node, table: &str, megabytes: usize) -> anyhow::Result<()> {
    let rows = 1000 * megabytes;
    sql(node, &format!("create table {table} as select repeat('x', 1000) from generate_series(1, {rows})"))
        .map(drop)
}

#[test]
#[ignore = "needs the lab"]
fn an_import_behind_a_narrow_line_moves_nothing() {
    let cluster = installed(LabOptions::unique("import").site(&[0], narrow_line()));
    on_all(&cluster, default_to_cubic);
    let primary = cluster.node(0);
    // It would send the imported pages a second time.
    sql(primary, "alter system set autovacuum = off").unwrap();
    transfer(&cluster, "two first copies", || database::replicate(&cluster, "").unwrap());
    let watcher = cluster.lab().watch_address(vip()).unwrap();
    let started = || sql(primary, "select pg_postmaster_start_time()").unwrap();
    let before = started();
    transfer(&cluster, "a rebuild", || {
        cluster.node(2).sh(&format!("mv {DATA} {DATA}.gone; systemctl kill -s KILL {UNIT}")).unwrap();
        wait_service(&cluster, 0, "the loss of the copy", |it| !it.is_in_sync("node3")).unwrap();
    });
    transfer(&cluster, "the import", || import(primary, "import", rounds("SFHA_IMPORT_MB", 100)).unwrap());
    assert_eq!((watcher.holders(), watcher.report().holdings.len(), started()), (vec![0], 1, before));
}

/// TCP keeps the window of the wide line, and that window fills the queue of the narrow one.
#[test]
#[ignore = "needs the lab"]
fn a_line_that_narrows_moves_nothing_with_wan_and_loses_no_write_with_lan() {
    let wide = Line::round_trip(Duration::from_millis(20));
    let cluster = installed(LabOptions::unique("narrows").site(&[0], wide));
    on_all(&cluster, default_to_cubic);
    let primary = cluster.node(0);
    sql(primary, "alter system set autovacuum = off").unwrap();
    database::replicate(&cluster, "").unwrap();
    let writer = Writer::start(cluster.lab(), &[VIP.parse().unwrap()]).unwrap();
    let narrow_with = |profile: &str| {
        cluster.lab().set_line(0, wide).unwrap();
        primary.sh(&format!("sfha profile {profile}")).unwrap();
        transfer(&cluster, "the wide line", || import(primary, profile, 30).unwrap());
        cluster.lab().set_line(0, narrow_line()).unwrap();
    };
    narrow_with("wan");
    transfer(&cluster, "the narrowed line", || import(primary, "first", 10).unwrap());

    narrow_with("lan");
    let since = Instant::now();
    // The import fails if the primary is taken for lost.
    println!("with lan: {:?}", import(primary, "second", 10));
    writer.wait_written().unwrap();
    if wait_in_sync(&cluster, &cluster.all()).unwrap() != 0 {
        primary.sh("sfha failover db --to node1 -y").unwrap();
        wait_in_sync(&cluster, &cluster.all()).unwrap();
    }
    println!("writes stopped for {:?}", writer.longest_silence(since));
    transfer(&cluster, "the same line again", || import(primary, "third", 10).unwrap());
    writer.check(primary).unwrap();
}

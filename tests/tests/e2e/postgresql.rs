//! Debian's PostgreSQL as a replicated service, with a client that writes all the time.

use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;
use sfha_proto::readiness::Obstacle;
use sfha_proto::replication::{CopyState, DriverProblem};
use sfha_proto::status::WaitCause;
use sfha_tests::cluster::{Cluster, MAX_WAIT, UnixSignal, VIP};
use sfha_tests::database::{self, DATA, Primaries, UNIT, Writer, sql, wait_in_sync, wait_service};
use sfha_tests::lab::{Debian, Endpoint, Lab, Node, wait_until};
use sfha_tests::pages::root;
use sfha_tests::recipe;
use sfha_tests::rng::Rng;

use crate::common::{lab_of, rounds};
use crate::recipes::on_all;

const ALL: [usize; 3] = [0, 1, 2];

/// Follows a section of the page, with the lab's VIP and packages. There is no terminal to answer on.
pub fn follow(cluster: &Cluster, heading: &str) {
    let page = std::fs::read_to_string(root().join("docs/fr/bases-de-donnees.md")).unwrap();
    let page =
        page.replace("apt install ", "true ").replace("192.0.2.20", VIP).replace("\nsfha ", "\nsfha --yes ");
    recipe::follow(cluster, &page, heading).unwrap();
}

/// Types the commands of the page that read kept data: those of PostgreSQL (0) or of Redis (1).
pub fn read_kept(node: &Node, block: usize) {
    let page = std::fs::read_to_string(root().join("docs/fr/bases-de-donnees.md")).unwrap();
    let section = page.split_once("\n## Données conservées\n").unwrap().1;
    let commands = section.split("```").skip(1).step_by(2).nth(block).unwrap();
    node.exec_ok(&["sh", "-ec", commands.trim_start_matches("sh")]).unwrap();
}

/// Waits until the status and the history of the first node name the newest data that this node has kept.
pub fn wait_kept(cluster: &Cluster, node: usize, path: &str) {
    let newest = cluster.node(node).sh(&format!("ls -d {path}.sfha-old-* | tail -n 1")).unwrap();
    for command in ["status", "history"] {
        let said = || cluster.sfha(0, &[command]).unwrap().stdout;
        wait_until(command, MAX_WAIT, || said().contains(newest.trim_end()))
            .unwrap_or_else(|_| panic!("{}", said()));
    }
}

fn installed(debian: Debian, label: &str, prepare: impl FnOnce(&Lab)) -> Cluster {
    let cluster = Cluster::fresh(lab_of(debian, label)).unwrap();
    // Each promotion leaves a segment of the log behind, and each rewind fetches them all.
    on_all(&cluster, |node| database::install(node, "--wal-segsize=1").unwrap());
    database::admit_client(cluster.node(0)).unwrap();
    prepare(cluster.lab());
    cluster.form().unwrap();
    cluster
}

fn writer(cluster: &Cluster) -> Writer {
    Writer::start(cluster.lab(), &[VIP.parse().unwrap()]).unwrap()
}

/// The data directories that were moved aside and contain that text.
fn kept(node: &Node, text: &str) -> usize {
    node.sh(&format!("for old in {DATA}.sfha-old-*; do ! grep -rqs {text} $old || echo $old; done"))
        .unwrap()
        .lines()
        .count()
}

#[derive(Debug, Clone, Copy)]
enum Fault {
    PrimaryLosesPower,
    PlannedMove,
    HungAndCutOff,
    LagThenPowerCut,
    ColdStart,
    CutDuringPromotion,
    ReplicaLosesPower,
    CutOff,
    HungDaemon,
    ServerKilled,
}

const FAULTS: [Fault; 10] = {
    use Fault::*;
    [
        PrimaryLosesPower,
        PlannedMove,
        HungAndCutOff,
        LagThenPowerCut,
        ColdStart,
        CutDuringPromotion,
        ReplicaLosesPower,
        CutOff,
        HungDaemon,
        ServerKilled,
    ]
};

const ORDERS: [[usize; 3]; 6] = [[1, 2, 0], [2, 1, 0], [1, 0, 2], [2, 0, 1], [0, 1, 2], [0, 2, 1]];

/// `nodes` has the primary first. Returns once writes are acknowledged in spite of the fault.
fn strike(cluster: &Cluster, writer: &Writer, round: usize, nodes: [usize; 3]) {
    let [primary, replica, third] = nodes.map(|node| cluster.node(node));
    let without = |gone: &Node| {
        wait_in_sync(cluster, &Vec::from_iter(ALL.into_iter().filter(|it| *it != gone.index()))).unwrap()
    };
    let hang = || cluster.signal(primary.index(), "sfha", UnixSignal::SIGSTOP).unwrap();
    let cut_off = || {
        // The client still reaches it.
        for other in [replica, third] {
            cluster.lab().block(Endpoint::Node(primary.index()), Endpoint::Node(other.index())).unwrap();
        }
        without(primary);
    };
    let interrupted = || {
        wait_service(cluster, third.index(), "the primary's end", |it| it.holder != Some(primary.name()))
            .unwrap()
    };
    match FAULTS[round % FAULTS.len()] {
        Fault::PrimaryLosesPower => primary.cut().unwrap(),
        Fault::ReplicaLosesPower => replica.cut().unwrap(),
        Fault::PlannedMove => {
            drop(cluster.ask::<Value>(0, &["failover", "db", "--to", &replica.name()]).unwrap())
        }
        Fault::CutOff => cut_off(),
        Fault::HungAndCutOff => {
            hang();
            cut_off();
        }
        Fault::HungDaemon => {
            hang();
            interrupted();
        }
        Fault::ServerKilled => drop(primary.sh("pkill -KILL -x postgres").unwrap()),
        Fault::LagThenPowerCut => {
            replica.sh("pkill -STOP -f 'walreceive[r]'").unwrap();
            without(replica);
            writer.wait_written().unwrap();
            primary.cut().unwrap();
            wait_in_sync(cluster, &[third.index()]).unwrap();
            replica.sh("pkill -CONT -x postgres").unwrap();
        }
        Fault::CutDuringPromotion => {
            let _moving = third.spawn(&["sfha", "failover", "db", "--to", &replica.name()]).unwrap();
            interrupted();
            // Somewhere between its question to the copies and its first write.
            thread::sleep(Duration::from_millis(Rng::new(round as u64).below(700)));
            replica.cut().unwrap();
        }
        Fault::ColdStart => {
            replica.cut().unwrap();
            writer.wait_written().unwrap();
            [primary, third].iter().for_each(|node| node.cut().unwrap());
            for index in &ORDERS[round / FAULTS.len() % ORDERS.len()][..2] {
                cluster.node(nodes[*index]).boot().unwrap();
            }
        }
    }
    writer.wait_written().unwrap();
}

/// `make soak-postgresql` runs all faults, ten times each.
#[test]
fn no_acknowledged_write_is_lost_and_no_two_nodes_accept_writes() {
    check_faults(Debian::Bookworm);
}

#[test]
fn no_write_is_lost_on_debian_13() {
    check_faults(Debian::Trixie);
}

fn check_faults(debian: Debian) {
    let cluster = installed(debian, "pg-faults", |lab| {
        let rows = rounds("SFHA_DATABASE_MB", 1) * 900;
        sql(
            lab.node(0),
            &format!("create table ballast as select repeat('x', 1000) from generate_series(1, {rows})"),
        )
        .unwrap();
    });
    database::replicate(&cluster, "--stop-timeout 10s").unwrap();
    println!(
        "size: {}",
        sql(cluster.node(0), "select pg_size_pretty(pg_database_size('postgres'))").unwrap()
    );
    let (writer, primaries) = (writer(&cluster), Primaries::watch(cluster.lab()).unwrap());
    let mut primary = wait_in_sync(&cluster, &ALL).unwrap();
    for round in 0..rounds("SFHA_DATABASE_ROUNDS", 5) {
        let (begun, next) = (Instant::now(), 1 + round / 3 % 2);
        strike(&cluster, &writer, round, [0, next, 3 - next].map(|step| (primary + step) % 3));
        cluster.lab().heal().unwrap();
        for node in cluster.lab().nodes().iter().filter(|node| !node.is_running()) {
            node.boot().unwrap();
        }
        cluster.wait_in_step(&ALL, MAX_WAIT).unwrap();
        primary = wait_in_sync(&cluster, &ALL).unwrap();
        writer.wait_written().unwrap();
        let (count, silence) = (writer.check(cluster.node(primary)).unwrap(), writer.longest_silence(begun));
        primaries.check().unwrap();
        println!(
            "round {}, {:?}: {count} writes, none for {silence:.1?}",
            round + 1,
            FAULTS[round % FAULTS.len()]
        );
        cluster.node(primary).sh("sfha service cleanup db").unwrap();
        on_all(&cluster, |node| drop(node.sh("rm -rf /var/lib/postgresql/*/main.sfha-old-*").unwrap()));
    }
    cluster.down().unwrap();
}

#[test]
fn a_server_is_taken_over_and_given_back_and_no_data_is_deleted() {
    let cluster = installed(Debian::Bookworm, "pg-life", |lab| {
        sql(lab.node(1), "create table own as select 'only-on-node2'").unwrap();
        sql(lab.node(0), "alter system set wal_keep_size = 0").unwrap();
        sql(lab.node(0), "create database \"l'app\"").unwrap();
        lab.node(0)
            .sh("runuser -u postgres -- psql \"l'app\" -c 'create unlogged table sessions ()'")
            .unwrap();
        lab.node(2).sh("pg_dropcluster --stop 15 main").unwrap();
    });
    let [first, second, third] = ALL.map(|node| cluster.node(node));
    let refusal = |node, more: &[&str]| {
        let command = [&["service", "add", "db", "postgresql:15/main", "--json"], more].concat();
        cluster.sfha(node, &command).unwrap().json().unwrap()["error"]["code"].clone()
    };
    assert_eq!([refusal(0, &[]), refusal(2, &["--yes"])], ["needs-yes", "not-replicable"]);
    let plan = cluster.sfha(0, &["service", "add", "db", "postgresql:15/main"]).unwrap().stderr;
    assert!(plan.contains("\"l'app\".public.sessions"), "{plan}");
    follow(&cluster, "PostgreSQL");
    assert_eq!((wait_in_sync(&cluster, &ALL).unwrap(), kept(second, "only-on-node2")), (0, 1));
    let writer = writer(&cluster);
    first.sh("sfha status --wait 60s").unwrap();

    let change_login = |from: &str, to: &str| {
        first.sh(&format!("sed -i '/^local/s/{from}$/{to}/' /etc/postgresql/15/main/pg_hba.conf; systemctl reload {UNIT}")).unwrap()
    };
    change_login("peer", "scram-sha-256");
    wait_service(&cluster, 1, "the refusal", |it| {
        it.copies[0].problem == Some(DriverProblem::PrimaryRefusesLogin)
    })
    .unwrap();
    writer.wait_written().unwrap();
    change_login("scram-sha-256", "peer");
    first.sh("sfha status --wait 60s").unwrap();

    third.sh("echo 'host all all 10.9.0.0/16 reject' >>/etc/postgresql/15/main/pg_hba.conf").unwrap();
    let differs = wait_service(&cluster, 0, "other rules", |it| !it.not_ready.is_empty()).unwrap();
    assert_eq!(
        (differs.not_ready[0].node.as_str(), &differs.not_ready[0].reason),
        ("node3", &Obstacle::OtherSettings)
    );

    // It is away until the log that it needs is gone, and misses a new password.
    let password =
        || first.sh("cut -d: -f5 /etc/postgresql/15/main/sfha.pgpass").unwrap().trim_end().to_owned();
    let old_password = password();
    third.cut().unwrap();
    wait_in_sync(&cluster, &[0, 1]).unwrap();
    for _ in 0..3 {
        sql(first, "insert into writes values (0); select pg_switch_wal()").unwrap();
        sql(first, "checkpoint").unwrap();
    }
    first.sh("sfha rotate-secrets --yes").unwrap();
    third.boot().unwrap();
    wait_in_sync(&cluster, &ALL).unwrap();
    assert_eq!(kept(third, "sfha_replication"), 1);
    assert_ne!(password(), old_password);
    let logs = first.sh("journalctl; cat /var/log/postgresql/*; ps axww; sfha status --json").unwrap();
    assert!(!logs.contains(&password()) && !logs.contains(&old_password));

    follow(&cluster, "Bascule planifiée");
    writer.wait_written().unwrap();
    follow(&cluster, "Retirer le service");
    writer.check(second).unwrap();
    assert_eq!(
        sql(second, "insert into writes values (0) returning to_regrole('sfha_replication') is null")
            .unwrap(),
        "t"
    );
    first.sh(&format!("! systemctl is-active {UNIT} && systemctl start {UNIT}")).unwrap();
    assert_eq!(sql(first, "select pg_is_in_recovery()").unwrap(), "t");
    cluster.down().unwrap();
}

#[test]
fn a_stale_copy_is_only_promoted_by_an_operator_and_the_lost_writes_are_kept() {
    let cluster = installed(Debian::Bookworm, "pg-loss", |_| {});
    database::replicate(&cluster, "--only node1,node2 --stop-timeout 2s").unwrap();
    a_restored_disk_promotes_no_stale_copy_and_a_snapshot_erases_nothing(&cluster);
    cluster.node(0).sh("sfha failover db --to node1").unwrap();
    assert_eq!(wait_in_sync(&cluster, &[0, 1]).unwrap(), 0);
    an_operator_accepts_the_loss(&cluster);
    cluster.down().unwrap();
}

fn an_operator_accepts_the_loss(cluster: &Cluster) {
    let [first, second, third] = ALL.map(|node| cluster.node(node));
    second.cut().unwrap();
    sql(first, "create table late as select 'only-on-node1'").unwrap();
    first.cut().unwrap();
    second.boot().unwrap();
    let waiting =
        wait_service(cluster, 1, "the stale copy", |it| it.copies[1].state == CopyState::Waiting).unwrap();
    assert_eq!(
        waiting.waits_for.map(|it| (it.code, it.name)),
        Some((WaitCause::CurrentCopy, Some("node1".into())))
    );
    let said = cluster.sfha(2, &["status", "--lang", "en"]).unwrap().stdout;
    assert!(
        ["waits for node1", "not in sync since", "--accept-loss"].iter().all(|it| said.contains(it)),
        "{said}"
    );
    assert_eq!(cluster.sfha(2, &["failover", "db", "--to", "node2"]).unwrap().code, 4);

    cluster.ask::<Value>(2, &["failover", "db", "--to", "node2", "--accept-loss", "--yes"]).unwrap();
    let writer = writer(cluster);
    first.boot().unwrap();
    assert_eq!((wait_in_sync(cluster, &[0, 1]).unwrap(), kept(first, "only-on-node1")), (1, 1));

    // The third node's own server was left alone so far.
    sql(third, "create table own as select 'only-on-node3'").unwrap();
    first.sh("sed -i '/^ *only:/d' /etc/sfha/config.yml; sfha reload").unwrap();
    wait_service(cluster, 0, "other data", |it| {
        it.copies.get(2).is_some_and(|it| it.state == CopyState::Foreign)
    })
    .unwrap();
    assert_eq!(sql(third, "table own").unwrap(), "only-on-node3");
    follow(cluster, "Ajouter ou reconstruire une copie");
    assert_eq!(kept(third, "only-on-node3"), 1);
    assert_eq!(
        cluster.sfha(0, &["service", "rebuild", "db", "node3", "--yes"]).unwrap().code,
        4,
        "it is in sync"
    );
    writer.check(second).unwrap();
}

fn a_restored_disk_promotes_no_stale_copy_and_a_snapshot_erases_nothing(cluster: &Cluster) {
    let [first, second, third] = ALL.map(|node| cluster.node(node));
    // Only node1 has the write, and only node3 knew that.
    let forget = |table: &str, save: &str, go_back: &str| {
        third.sh(save).unwrap();
        second.cut().unwrap();
        sql(first, &format!("create table {table} as select 'in-{table}'")).unwrap();
        first.cut().unwrap();
        third.sh(go_back).unwrap();
        second.boot().unwrap();
    };
    forget("before_restore", "sfha backup /root/backup", "sfha restore /root/backup --yes");
    wait_service(cluster, 1, "the wait for intact disks", |it| {
        it.copies[1].state == CopyState::Waiting
            && it.waits_for.as_ref().is_some_and(|it| it.code == WaitCause::IntactDisks)
    })
    .unwrap();
    let refused = cluster.sfha(1, &["standby", "--yes", "--json"]).unwrap();
    assert_eq!(refused.json().unwrap()["error"]["code"], "disk-restored");
    first.boot().unwrap();
    assert_eq!(wait_in_sync(cluster, &[0, 1]).unwrap(), 0);
    assert_eq!(sql(first, "table before_restore").unwrap(), "in-before_restore");
    cluster.wait_in_step(&ALL, MAX_WAIT).unwrap();

    let go_back = "systemctl stop sfha; cp /root/state.json /var/lib/sfha/; systemctl start sfha";
    forget(
        "before_snapshot",
        "test ! -e /var/lib/sfha/restored && cp /var/lib/sfha/state.json /root/",
        go_back,
    );
    assert_eq!(wait_in_sync(cluster, &[1]).unwrap(), 1);
    first.boot().unwrap();
    wait_in_sync(cluster, &[0, 1]).unwrap();
    assert_eq!(sql(first, "select to_regclass('before_snapshot') is null").unwrap(), "t");
    wait_kept(cluster, 0, DATA);
    read_kept(first, 0);
    assert!(first.read_file("/root/kept.sql").unwrap().contains("in-before_snapshot"));
}

#[test]
fn a_surviving_replica_serves_alone_once_an_operator_has_chosen_it() {
    let cluster = installed(Debian::Bookworm, "pg-alone", |_| {});
    let [first, second, third] = ALL.map(|node| cluster.node(node));
    database::replicate(&cluster, "--stop-timeout 5s").unwrap();
    sql(first, "create table last as select 'acknowledged'").unwrap();
    third.cut().unwrap();
    sql(first, "create table late as select 'not-on-node3'").unwrap();
    [first, second].iter().for_each(|node| node.cut().unwrap());
    third.boot().unwrap();
    wait_until("the survivor", MAX_WAIT, || cluster.look(2).is_some_and(|it| !it.quorum.quorate)).unwrap();

    third.sh("sfha backup /root/survivor; sfha restore /root/survivor --alone --yes").unwrap();
    wait_service(&cluster, 2, "the wait for a copy", |it| {
        it.copies.iter().any(|it| it.state == CopyState::Waiting)
            && it.waits_for.as_ref().is_some_and(|it| it.code == WaitCause::CurrentCopy)
    })
    .unwrap();
    assert_eq!(sql(third, "select pg_is_in_recovery()").unwrap(), "t");
    third.sh("sfha failover db --to node3 --accept-loss --yes").unwrap();
    let writer = writer(&cluster);
    assert_eq!(sql(third, "table last").unwrap(), "acknowledged");

    // The old primary returns as a new node.
    first.boot().unwrap();
    wait_until("its daemon", MAX_WAIT, || cluster.look(0).is_some()).unwrap();
    first.sh("sfha leave --force --yes").unwrap();
    cluster.join(0, &cluster.token(2).unwrap().token).unwrap();
    assert_eq!((wait_in_sync(&cluster, &[2, 0]).unwrap(), kept(first, "not-on-node3")), (2, 1));
    writer.wait_written().unwrap();
    writer.check(third).unwrap();
    cluster.down().unwrap();
}

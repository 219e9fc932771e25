//! Debian's PostgreSQL as a replicated service, with a client that writes all the time.

#[path = "postgresql/faults.rs"]
mod faults;
#[path = "postgresql/operating.rs"]
mod operating;
#[path = "postgresql/rounds.rs"]
mod rounds;
#[path = "postgresql/surprises.rs"]
mod surprises;

use serde_json::Value;
use sfha_proto::readiness::Obstacle;
use sfha_proto::replication::CopyState;
use sfha_proto::status::WaitCause;
use sfha_tests::cluster::{Cluster, MAX_WAIT, VIP};
use sfha_tests::database::{self, DATA, UNIT, Writer, sql, wait_in_sync, wait_service};
use sfha_tests::lab::{Debian, Lab, Node, wait_until};
use sfha_tests::pages::root;
use sfha_tests::recipe;

use crate::common::{lab_of, rejoin};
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
    let options = lab_of(debian, label).with_volatile_disks();
    let cluster = Cluster::fresh(
        std::env::var("SFHA_DATABASE_DISK").into_iter().fold(options, |it, folder| it.with_data_in(folder)),
    )
    .unwrap();
    // Each promotion leaves a segment of the log behind, and each rewind fetches them all.
    on_all(&cluster, |node| database::install(node, "--wal-segsize=1").unwrap());
    database::admit_client(cluster.node(0)).unwrap();
    prepare(cluster.lab());
    on_all(&cluster, |node| node.sync_disk().unwrap());
    cluster.form().unwrap();
    cluster
}

/// Runs a script that may take minutes.
fn run(node: &Node, script: &str) -> String {
    let output = node.exec_within(4 * MAX_WAIT, &["sh", "-ec", script]).unwrap();
    assert_eq!(output.code, 0, "{script}\n{}\n{}", output.stdout, output.stderr);
    output.stdout
}

/// Waits until that command of sfha prints all these texts.
fn wait_said(node: &Node, command: &str, texts: &[&str]) {
    let said = || node.sh(&format!("sleep 0.3; sfha --lang en {command} || true")).unwrap();
    let has_all = |said: String| texts.iter().all(|it| said.contains(it));
    wait_until(command, MAX_WAIT, || has_all(said())).unwrap_or_else(|_| panic!("{texts:?}\n{}", said()));
}

/// Waits until the server is open, and gives that answer.
fn wait_answer(node: &Node, query: &str, answer: &str) {
    let is_so = || node.sh("sleep 0.2").and_then(|_| sql(node, query)).is_ok_and(|it| it == answer);
    wait_until(query, MAX_WAIT + database::copy_time(), is_so)
        .unwrap_or_else(|_| panic!("{}: {query}: {:?}", node.name(), sql(node, query)));
}

/// Returns the nodes, the primary first, once the status says "All OK".
fn all_ok(cluster: &Cluster) -> [&Node; 3] {
    wait_in_sync(cluster, &ALL).unwrap();
    run(cluster.node(0), "sfha service cleanup db; sfha --lang en status --wait 90s");
    let primary = wait_in_sync(cluster, &ALL).unwrap();
    ALL.map(|step| cluster.node((primary + step) % 3))
}

/// Prints the logs of the servers if the test fails.
struct Logs<'a>(&'a Cluster);

impl Drop for Logs<'_> {
    fn drop(&mut self) {
        for node in self.0.lab().nodes().iter().filter(|_| std::thread::panicking()) {
            let log = node.sh(
                "cat /var/log/postgresql/*.log | grep -avE 'postgres@postgres|waiting for WAL' | tail -n 40",
            );
            eprintln!("PostgreSQL on {}:\n{}", node.name(), log.unwrap_or_default());
        }
    }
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

#[test]
#[ignore = "needs the lab"]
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
    third.cut().unwrap();
    writer.wait_written().unwrap();
    third.boot().unwrap();
    wait_in_sync(&cluster, &ALL).unwrap();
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
#[ignore = "needs the lab"]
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
        cluster.sfha(0, &["service", "rebuild", "db", "node2", "--yes"]).unwrap().code,
        4,
        "it is the primary"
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
#[ignore = "needs the lab"]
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

#[test]
#[ignore = "needs the lab"]
fn a_node_that_never_had_the_server_holds_up_no_removal() {
    let cluster = installed(Debian::Bookworm, "pg-absent", |lab| {
        lab.nodes()[2].sh(&format!("systemctl stop {UNIT}; rm /usr/lib/postgresql/*/bin/postgres")).unwrap();
    });
    let add = ["sfha", "service", "add", "db", "postgresql:15/main", "--yes"];
    let added = cluster.node(0).exec_within(5 * MAX_WAIT, &add).unwrap();
    assert!(added.stderr.contains("node3"), "{added:?}");
    cluster.sfha(0, &["service", "remove", "db", "--yes"]).unwrap().ok().unwrap();
    assert!(cluster.status(0).unwrap().releasing.is_empty());
}

#[test]
#[ignore = "needs the lab"]
fn a_primary_is_removed_while_clients_write_and_loses_no_commit() {
    let cluster = &installed(Debian::Bookworm, "pg-removal", |_| {});
    let _logs = Logs(cluster);
    database::replicate(cluster, "").unwrap();
    let writer = writer(cluster);
    let (mut members, mut primary) = (ALL, wait_in_sync(cluster, &ALL).unwrap());
    for is_synchronous in [true, false] {
        if !is_synchronous {
            let edit = r"sed -i 's/^\( *\)options:$/&\n\1  synchronous: false/' /etc/sfha/config.yml";
            run(cluster.node(primary), &format!("{edit}; sfha reload --yes"));
            wait_answer(cluster.node(primary), "show synchronous_standby_names", "");
        }
        for asked in [1, 0] {
            run(cluster.node((primary + asked) % 3), &format!("sfha node remove node{} --yes", primary + 1));
            writer.wait_written().unwrap();
            primary = rejoin(cluster, &mut members, primary);
            writer.check(cluster.node(primary)).unwrap();
        }
    }

    // Only a start compares the copies of a stopped database.
    let last = cluster.node(primary);
    let refusal = run(last, "sfha service stop db --yes; ! sfha --json leave --yes");
    assert!(refusal.contains("not-handed-over"), "{refusal}");
    run(last, "sfha service start db");
    assert_eq!(wait_in_sync(cluster, &members).unwrap(), primary);
    writer.check(last).unwrap();
}

//! The page "Operating PostgreSQL".

use std::path::Path;
use std::process::Command;

use sfha_tests::cluster::{Cluster, VIP, install_in};
use sfha_tests::database::{self, UNIT, sql, wait_in_sync};
use sfha_tests::lab::{Debian, Node};
use sfha_tests::pages::root;
use sfha_tests::recipe;

use super::{ALL, Logs, all_ok, installed, run, wait_answer, wait_said, writer};
use crate::recipes::on_all;

/// The lab has no repository of packages.
const UPGRADE: &str = "dpkg -i --force-depends --no-triggers /root/postgresql-15_*.deb";

fn page() -> String {
    let page = std::fs::read_to_string(root().join("docs/fr/postgresql.md")).unwrap();
    let page =
        page.replace("192.0.2.20", VIP).replace("192.0.2.", "10.77.0.").replace("\nsfha ", "\nsfha --yes ");
    page.replace("apt install --only-upgrade postgresql-15", UPGRADE)
        .replace("\npsql ", "\nPGPASSWORD=app psql ")
}

/// The page takes node1 for the primary.
fn follow(cluster: &Cluster, page: &str, heading: &str) {
    if all_ok(cluster)[0].index() != 0 {
        run(cluster.node(0), "sfha failover db --to node1");
        all_ok(cluster);
    }
    recipe::follow(cluster, page, heading).unwrap();
}

fn on_host(script: &str) {
    assert!(Command::new("sh").args(["-ec", script]).status().unwrap().success(), "{script}");
}

fn root_of(node: &Node) -> String {
    format!("/proc/{}/root", node.pid().unwrap())
}

#[test]
#[ignore = "needs the lab"]
fn settings_change_and_the_package_is_upgraded_while_clients_write() {
    let cluster = &installed(Debian::Bookworm, "pg-settings", |_| {});
    let _logs = Logs(cluster);
    database::replicate(cluster, "").unwrap();
    let writer = writer(cluster);
    follow(cluster, &page(), "Modifier un paramètre");
    on_all(cluster, |node| assert_eq!(sql(node, "show max_connections").unwrap(), "300"));

    let [primary, replica, _] = all_ok(cluster);
    sql(primary, "alter system set shared_preload_libraries = 'nowhere'").unwrap();
    wait_said(replica, "status", &["restart pending", "nowhere.so"]);
    let said = run(primary, "! sfha service restart db --all-copies --yes 2>&1");
    assert!(said.contains("FATAL: could not access file \"nowhere\""), "{said}");
    wait_said(primary, "history", &["FATAL: could not access file"]);
    sql(primary, "alter system reset shared_preload_libraries").unwrap();
    assert_eq!(all_ok(cluster)[0].index(), primary.index());

    let download = tempfile::tempdir_in(Path::new(env!("CARGO_TARGET_TMPDIR"))).unwrap();
    on_host(&format!("cd {}; apt-get -qq download postgresql-15", download.path().display()));
    on_all(cluster, |node| {
        on_host(&format!("cp {}/*.deb {}/root/", download.path().display(), root_of(node)));
        run(node, "rm -f /usr/sbin/policy-rc.d");
    });
    follow(cluster, &page(), "Mise à jour mineure");
    // Unattended.
    let [primary, replica, _] = all_ok(cluster);
    run(primary, UPGRADE);
    assert_ne!(all_ok(cluster)[0].index(), primary.index());
    run(primary, "cmp /proc/$(pgrep -ox postgres)/exe /usr/lib/postgresql/15/bin/postgres");
    run(replica, "cd /usr/lib/postgresql/15/bin; cp postgres new; mv new postgres");
    wait_said(primary, "status", &["restart pending", "/usr/lib/postgresql/15/bin/postgres"]);
    writer.check(cluster.node(wait_in_sync(cluster, &ALL).unwrap())).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_backup_is_restored_to_a_point_in_time_after_a_failover() {
    let cluster = &installed(Debian::Bookworm, "pg-backup", |_| {});
    let (_logs, [first, second, _]) = (Logs(cluster), ALL.map(|node| cluster.node(node)));
    on_all(cluster, |node| install_in(node, "pgbackrest").unwrap());
    database::replicate(cluster, "").unwrap();
    follow(cluster, &page(), "Sauvegarder");
    // The nodes have no share, so the repository is carried along.
    for (from, to) in [(first, second), (second, first)] {
        all_ok(cluster);
        sql(from, "insert into writes values (0)").unwrap();
        run(from, &format!("sfha failover db --to {}", to.name()));
        on_host(&format!("cp -aT {}/var/lib/pgbackrest {}/var/lib/pgbackrest", root_of(from), root_of(to)));
        run(
            to,
            "runuser -u postgres -- psql -c checkpoint; runuser -u postgres -- pgbackrest --stanza=db check",
        );
    }
    let moment = sql(first, "select now()").unwrap();
    sql(first, "drop table writes").unwrap();
    follow(cluster, &page().replace("2026-03-01 09:30:00+01", &moment), "Restaurer à un instant donné");
    on_all(cluster, |node| wait_answer(node, "select count(*) from writes", "2"));
    let writer = writer(cluster);
    all_ok(cluster)[0].cut().unwrap();
    writer.check(cluster.node(wait_in_sync(cluster, &[1, 2]).unwrap())).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn an_application_behind_ufw_writes_and_reads_and_a_full_disk_is_named() {
    let cluster = &installed(Debian::Bookworm, "pg-app", |lab| {
        for statement in ["create role app login password 'app'", "create database app owner app"] {
            sql(lab.node(0), statement).unwrap();
        }
    });
    let (_logs, [first, second, third]) = (Logs(cluster), ALL.map(|node| cluster.node(node)));
    database::replicate(cluster, "").unwrap();
    on_all(cluster, |node| {
        install_in(node, "ufw").unwrap();
        run(node, "ufw allow 51820/udp; ufw allow in on wg-sfha; ufw --force enable");
    });
    run(second, &format!("! pg_isready -t 2 -h {VIP}"));
    follow(cluster, &page(), "Application sur les mêmes nœuds");
    let on_replica = page().replace("SELECT 1", "SELECT 1 / pg_is_in_recovery()::int");
    follow(cluster, &on_replica, "Lire sur un réplica");

    // The primary has to drop a replica while it can write no new file.
    first.fill_disk().unwrap();
    wait_said(second, "status --json", &["low-space"]);
    run(third, "pkill -STOP -x postgres");
    wait_answer(first, "show synchronous_standby_names", "ANY 1 (\"node2\")");
    run(third, "pkill -CONT -x postgres");
    first.free_disk().unwrap();
    recipe::follow(cluster, &page(), "Disque plein").unwrap();
}

/// As after an upgrade of Debian, which leaves the old programs installed.
#[test]
#[ignore = "needs the lab"]
fn version_15_is_upgraded_to_17_on_debian_13() {
    let cluster = &installed(Debian::Trixie, "pg-major", |lab| {
        for node in lab.nodes() {
            run(node, "pg_dropcluster --stop 17 main");
            on_host(&format!(
                "cp -a --parents /usr/lib/postgresql/15 /usr/share/postgresql/15 {0}/
                 cp -a --parents /usr/lib/*/libicu*.so.72* /usr/lib/*/libl[db][ae][pr]-2.5.so* {0}/",
                root_of(node)
            ));
            database::install(node, "").unwrap();
        }
        database::admit_client(lab.node(0)).unwrap();
    });
    let _logs = Logs(cluster);
    database::replicate(cluster, "").unwrap();
    sql(cluster.node(0), "insert into writes values (0)").unwrap();
    follow(cluster, &page(), "Changer de version majeure");
    let [primary, replica, _] = all_ok(cluster);
    replica.shutdown().unwrap();
    replica.boot().unwrap();
    all_ok(cluster);
    run(replica, &format!("! systemctl is-active {UNIT}"));
    primary.cut().unwrap();
    writer(cluster);
    let query = "select current_setting('server_version') ~ '^17' from writes where id = 0 limit 1";
    assert_eq!(
        run(replica, &format!("runuser -u postgres -- psql --cluster 17/main -Atc \"{query}\"")),
        "t\n"
    );
}

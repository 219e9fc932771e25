//! One fault after the other, while a client writes and a batch job runs. Nobody helps the cluster.

use std::time::Instant;

use clap::ValueEnum as _;
use sfha_proto::replication::{CopyStatus, CopyWarning};
use sfha_tests::cluster::{Cluster, MAX_WAIT, VIP};
use sfha_tests::database::{self, Batch, Primaries, sql};
use sfha_tests::lab::{Debian, Node};
use sfha_tests::rng::Rng;

use super::faults::{Action, Failure, Scene};
use super::{ALL, Logs, all_ok, installed, run, writer};
use crate::common::rounds;
use crate::recipes::on_all;

#[derive(Debug, Clone, Copy)]
enum Round {
    Failure(Failure),
    /// Once the status says "All OK" again, the primary loses power.
    Action(Action),
}

fn named(names: &str) -> Vec<Round> {
    let round = |name| {
        Failure::from_str(name, false)
            .map(Round::Failure)
            .or(Action::from_str(name, false).map(Round::Action))
    };
    names.split(',').map(|name| round(name).unwrap()).collect()
}

fn rng() -> Rng {
    Rng::new(rounds("SFHA_DATABASE_SEED", 1) as u64)
}

/// Each comes once before any comes again.
fn drawn() -> Vec<Round> {
    let failures = Failure::value_variants().iter().copied().map(Round::Failure);
    let mut all: Vec<Round> =
        failures.chain(Action::value_variants().iter().copied().map(Round::Action)).collect();
    let (count, mut rng) = (rounds("SFHA_DATABASE_ROUNDS", all.len()), rng());
    let shuffled = || {
        all.sort_by_cached_key(|_| rng.below(1 << 32));
        all.clone()
    };
    std::iter::repeat_with(shuffled).flatten().take(count).collect()
}

#[test]
#[ignore = "needs the lab"]
fn no_acknowledged_write_is_lost_and_no_two_nodes_accept_writes() {
    let cluster =
        play(Debian::Bookworm, &named("planned-move,hung-and-cut-off,raises-limit,blackout-in-batch"));
    a_copy_needs_the_locales_of_the_databases(&cluster);
}

fn a_copy_needs_the_locales_of_the_databases(cluster: &Cluster) {
    let [primary, fit, lacking] = all_ok(cluster);
    let install = "localedef -i C -f UTF-8 xx_XX.UTF-8";
    // A running server only finds a new locale if it is outside the locale archive.
    for node in [primary, fit] {
        run(node, &format!("{install} --no-archive"));
    }
    sql(
        primary,
        "create database app locale 'xx_XX.UTF-8' template template0 encoding utf8 strategy file_copy",
    )
    .unwrap();
    let wait_copy = |what, is_so: &dyn Fn(&CopyStatus) -> bool| {
        database::wait_service(cluster, primary.index(), what, |it| is_so(&it.copies[lacking.index()]))
            .unwrap()
    };
    wait_copy("the locale", &|it| it.problem == Some("no-locale: xx_XX.UTF-8".into()));
    run(primary, &format!("! sfha failover db --to {}", lacking.name()));
    run(lacking, install);
    all_ok(cluster);
    run(lacking, "runuser -u postgres -- psql app -c select");
    sql(primary, "update pg_database set datcollversion = '2.1' where datname = 'app'").unwrap();
    wait_copy("the version", &|it| it.warnings == [CopyWarning::parse("other-collation app")]);
}

#[test]
#[ignore = "needs the lab"]
fn no_write_is_lost_on_debian_13() {
    play(
        Debian::Trixie,
        &named("hung-and-cut-off,raises-limit,lowers-limit,long-report,makes-typo,blackout-in-batch"),
    );
}

/// `make soak-postgresql`
#[test]
#[ignore = "needs the lab"]
fn no_failure_and_no_administrator_stops_the_database() {
    play(
        Debian::Bookworm,
        &std::env::var("SFHA_DATABASE_FAULTS").map_or_else(|_| drawn(), |names| named(&names)),
    );
}

fn repaired(cluster: &Cluster) -> [&Node; 3] {
    cluster.lab().heal().unwrap();
    for node in cluster.lab().nodes().iter().filter(|node| !node.is_running()) {
        node.boot().unwrap();
    }
    cluster.wait_in_step(&ALL, MAX_WAIT).unwrap();
    all_ok(cluster)
}

fn play(debian: Debian, all: &[Round]) -> Cluster {
    let cluster = installed(debian, "pg-faults", |lab| {
        let megabytes = rounds("SFHA_DATABASE_MB", 1);
        let rows = megabytes * 900;
        // Autovacuum is off, because the first vacuum would write the whole table to the log again.
        let ballast = format!(
            "create table ballast with (autovacuum_enabled = off) as select repeat('x', 1000) from generate_series(1, {rows})"
        );
        lab.node(0)
            .exec_within(20 * MAX_WAIT, &["runuser", "-u", "postgres", "--", "psql", "-c", &ballast])
            .unwrap()
            .ok()
            .unwrap();
        let keep = format!("alter system set wal_keep_size = '{}MB'", (megabytes / 5).max(32));
        for statement in [Batch::TABLE, &keep, "alter system set min_wal_size = '4MB'"] {
            sql(lab.node(0), statement).unwrap();
        }
    });
    play_in(&cluster, all);
    cluster
}

fn play_in(cluster: &Cluster, all: &[Round]) {
    let (_logs, mut rng) = (Logs(cluster), rng());
    database::replicate(cluster, "--stop-timeout 10s").unwrap();
    let (writer, primaries) = (&writer(cluster), Primaries::watch(cluster.lab()).unwrap());
    let batch = &Batch::start(cluster.lab(), VIP.parse().unwrap()).unwrap();
    let mut nodes = all_ok(cluster);
    for (round, number) in all.iter().zip(1..) {
        on_all(cluster, |node| drop(run(node, "rm -rf /var/lib/postgresql/*/main.sfha-old-*")));
        nodes.swap(1, 1 + usize::from(rng.chance(500)));
        print!("round {number}, {round:?}: ");
        let (scene, begun) = (Scene { cluster, writer, batch, nodes }, Instant::now());
        match round {
            Round::Failure(failure) => scene.fail(*failure, &mut rng),
            Round::Action(action) => scene.act(*action),
        }
        writer.wait_written().unwrap();
        on_all(cluster, |node| {
            if node.is_running() && matches!(round, Round::Action(_)) {
                node.sync_disk().unwrap()
            }
        });
        nodes = repaired(cluster);
        print!("no write for {:.1?}; ", writer.longest_silence(begun));
        if let Round::Action(_) = round {
            let cut = Instant::now();
            nodes[0].cut().unwrap();
            writer.wait_written().unwrap();
            print!("power cut: {:.1?}; ", writer.longest_silence(cut));
            nodes = repaired(cluster);
        }
        primaries.check().unwrap();
        println!("{} writes, {:.0?}", writer.check(nodes[0]).unwrap(), begun.elapsed());
    }
}

//! A cluster in service is upgraded node by node from the previous release, as on the page on versions.
//! `make upgrade-from REV=…` passes its package in `SFHA_OLD_DEB`. The tests in [`older`] are for the releases before it.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use serde_json::Value;
use sfha_core::state::token::Token;
use sfha_tests::cluster::{Cluster, MAX_WAIT, VIP, package};
use sfha_tests::database::{self, Primaries, Writer, wait_in_sync};
use sfha_tests::lab::{Debian, Lab, LabOptions, Node, ProbeReport, Silence, wait_until};

use crate::common::{WEB, vip};
use crate::containers;
use crate::recipes::{holder, on_all};
use crate::redis::{redis, replicate_volatile};

#[path = "upgrade/older.rs"]
mod older;

/// The package to upgrade from.
pub fn previous() -> PathBuf {
    std::env::var_os("SFHA_OLD_DEB").expect("no old package: run `make upgrade-from REV=…`").into()
}

/// Interruptions that have ended; the last probes may still be answered.
fn ended(report: &ProbeReport) -> impl Iterator<Item = &Silence> {
    report.silences.iter().filter(|silence| silence.ended)
}

/// Every unanswered probe was sent during a move. The duration is printed here, and measured by `sfha-bench`.
fn lost_in_moves_only(report: &ProbeReport) {
    let moves: Vec<Duration> = report
        .runs
        .windows(2)
        .filter(|pair| pair[0].node != pair[1].node)
        .map(|pair| pair[0].until)
        .collect();
    assert!(!moves.is_empty(), "the holder's daemon was restarted: {:#?}", report.runs);
    for silence in ended(report) {
        assert!(moves.contains(&silence.from), "no move: {silence:?}\n{:#?}", report.runs);
        println!("handover: interrupted for {:?}", silence.length);
    }
}

/// The state records where such a service last ran.
fn add_two_roles(cluster: &Cluster) {
    for node in cluster.lab().nodes() {
        for unit in ["app", "app-standby"] {
            let file = format!("/etc/systemd/system/{unit}.service");
            node.write_file(&file, "[Service]\nExecStart=/usr/bin/sleep infinity\n").unwrap();
        }
        node.exec_ok(&["systemctl", "daemon-reload"]).unwrap();
    }
    cluster.node(0).sh("sfha service add app app --standby-unit app-standby").unwrap();
}

fn stored_state(cluster: &Cluster, node: usize) -> Value {
    serde_json::from_str(&cluster.node(node).read_file("/var/lib/sfha/state.json").unwrap()).unwrap()
}

#[test]
#[ignore = "needs the lab"]
fn an_upgrade_node_by_node_loses_no_packet_but_while_an_address_is_handed_over() {
    let cluster = old_nodes("upgrade");
    cluster.form().unwrap();
    cluster.vip_add(0, WEB, VIP).unwrap();
    let first = cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap();
    add_two_roles(&cluster);

    let watcher = cluster.lab().watch_address(vip()).unwrap();
    let prober = cluster.lab().client().probe(vip()).unwrap();
    let mesh: Vec<_> = (0..3)
        .map(|node| {
            let ip = format!("10.100.0.{}", (node + 1) % 3 + 1).parse().unwrap();
            cluster.node(node).probe_mesh(ip, Duration::from_millis(5)).unwrap()
        })
        .collect();
    prober.wait_answered_by(first, MAX_WAIT).unwrap();
    mesh.iter().for_each(|prober| prober.wait_answered(MAX_WAIT).unwrap());

    for node in cluster.all() {
        let server = cluster.node(node);
        let pids = || ["sfha", "sfha-wg", "corosync"].map(|unit| cluster.unit_pid(node, unit).unwrap());
        let before = pids();
        fs::copy(package().unwrap(), server.disk().join("root/new.deb")).unwrap();
        let said = server.sh("dpkg --force-unsafe-io --install /root/new.deb").unwrap();
        assert!(said.contains("systemctl try-restart sfha"), "{said}");
        assert_eq!(pids(), before, "an upgrade restarts nothing");

        server.exec_ok(&["systemctl", "try-restart", "sfha"]).unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
        cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap();
        prober.wait_answered_again(MAX_WAIT).unwrap();
        let after = pids();
        assert_ne!(after[0], before[0], "the daemon is a new one");
        assert_eq!(after[1..], before[1..], "mesh and Corosync go on");
    }
    wait_until("all disks to know where the service runs", MAX_WAIT, || {
        let holder = cluster.look(0).and_then(|status| status.services[0].holder.clone());
        cluster.all().into_iter().map(|node| stored_state(&cluster, node)).all(|state| {
            let recorded = &state["nodes"][state["last_runs"]["app"]["node"].to_string()]["name"];
            holder.as_deref().is_some_and(|holder| recorded == holder)
        })
    })
    .unwrap();

    for node in cluster.all() {
        let said = cluster.sfha(node, &["status", "--wait", "30s", "--lang", "en"]).unwrap().ok().unwrap();
        assert!(said.contains("All OK"), "{said}");
    }
    for prober in mesh {
        let report = prober.finish().unwrap();
        assert_eq!(ended(&report).count(), 0, "the mesh lost packets: {:#?}", report.silences);
    }
    let report = prober.finish().unwrap();
    lost_in_moves_only(&report);
    // After the probes: unlike an upgrade, a change of keys may drop the packets in flight.
    let _: Value = cluster.ask(0, &["rotate-secrets"]).unwrap();
    assert_eq!(watcher.finish().unwrap().two_holders, Duration::ZERO);
    cluster.check_journals(&cluster.all()).unwrap();
    cluster.down().unwrap();
}

/// Nodes with the package to upgrade from, and no cluster yet.
fn old_nodes(label: &str) -> Cluster {
    Cluster::on(Lab::up(&LabOptions::unique(label).package(previous())).unwrap())
}

fn upgrade(node: &Node) {
    fs::copy(package().unwrap(), node.disk().join("root/new.deb")).unwrap();
    node.sh("dpkg --force-unsafe-io --install /root/new.deb; systemctl try-restart sfha").unwrap();
}

/// Only the first node is upgraded.
fn mixed_cluster() -> Cluster {
    let cluster = old_nodes("mixed");
    cluster.form().unwrap();
    upgrade(cluster.node(0));
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    cluster
}

#[test]
#[ignore = "needs the lab"]
fn each_version_joins_the_other_and_the_doctor_reads_the_clocks_afterwards() {
    let cluster = old_nodes("mixed-join");
    upgrade(cluster.node(1));
    let token = cluster.init(0).unwrap().token;
    let altered = Token { channel: false, ..Token::decode(&token).unwrap() }.encode();
    let refused = cluster.sfha(1, &["--lang", "en", "join", &altered]).unwrap();
    assert!(
        refused.stderr.contains("was altered") && refused.stderr.contains("sfha mesh token"),
        "{refused:?}"
    );
    cluster.join(1, &token).unwrap();
    cluster.join(2, &cluster.token(1).unwrap().token).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();

    upgrade(cluster.node(0));
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    cluster.wait_path(1, 2, "direct", MAX_WAIT).unwrap();
    upgrade(cluster.node(2));
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    let doctor = |environment: &str| {
        cluster.node(1).sh(&format!("{environment} sfha --lang en doctor || true")).unwrap()
    };
    let said = doctor("");
    assert!(said.contains("2 other nodes have the same time"), "{said}");
    let said = doctor(
        "LD_PRELOAD='/usr/$LIB/faketime/libfaketimeMT.so.1' FAKETIME=-150 FAKETIME_DONT_FAKE_MONOTONIC=1",
    );
    assert!(["node1", "node3"].iter().all(|it| said.contains(&format!("difference with {it}: 1"))), "{said}");
    cluster.check_journals(&cluster.all()).unwrap();
    cluster.down().unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_service_on_an_old_node_is_changed_from_a_new_one_and_its_log_is_read() {
    let cluster = mixed_cluster();
    let sh = |node, script: &str| cluster.node(node).sh(script).unwrap();
    on_all(&cluster, |node| {
        node.write_file("/etc/systemd/system/app.service", "[Service]\nExecStart=busybox httpd -f -p 8080\n")
            .unwrap();
        node.exec_ok(&["systemctl", "daemon-reload"]).unwrap();
    });
    sh(0, "sfha service add app app --prefer node2");
    sh(0, "sfha service set app --restarts 4 --check tcp:127.0.0.1:8080 --yes");
    let is_healthy = || cluster.look(1).is_some_and(|it| it.services[0].healthy == Some(true));
    wait_until("the check to pass", MAX_WAIT, is_healthy).unwrap();
    assert_eq!(holder(&cluster, "app", &[]), 1);
    assert_eq!(stored_state(&cluster, 1)["services"]["app"]["restarts"], 4);

    let said = sh(0, "sfha --lang en service logs app");
    assert!(said.contains("Started"), "{said}");

    cluster.check_journals(&cluster.all()).unwrap();
    cluster.down().unwrap();
}

/// Each of the two is away for a change, and asks the only daemon of the other version when it boots.
#[test]
#[ignore = "needs the lab"]
fn nodes_of_both_versions_catch_up_from_each_other() {
    let cluster = mixed_cluster();
    for (away, name, ip) in [(2, "one", "10.77.0.101"), (0, "two", "10.77.0.102")] {
        cluster.node(away).cut().unwrap();
        let rest = if away == 2 { [0, 1] } else { [1, 2] };
        cluster.wait_in_step(&rest, MAX_WAIT).unwrap();
        cluster.vip_add(rest[0], name, ip).unwrap();
        cluster.wait_in_step(&rest, MAX_WAIT).unwrap();
        cluster.node(1).exec_ok(&["systemctl", "stop", "sfha"]).unwrap();
        // While the second node is tried as a relay to the missing one, that one's request would get no answer.
        wait_until("the second node to be no relay", MAX_WAIT, || {
            let mesh: Value = cluster.ask(2 - away, &["mesh", "status"]).unwrap();
            let mut peers = mesh["peers"].as_array().unwrap().iter();
            peers.all(|peer| peer["state"] != "connected" && peer["path"] == "direct")
        })
        .unwrap();
        cluster.node(away).boot().unwrap();
        let log = || cluster.node(away).journal(&["-b", "-u", "sfha", "-o", "cat"]).unwrap();
        wait_until("the node to catch up", MAX_WAIT, || log().contains("a peer has a newer state")).unwrap();
        cluster.node(1).exec_ok(&["systemctl", "start", "sfha"]).unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    }
    cluster.down().unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn databases_and_a_compose_project_keep_their_data_through_an_upgrade() {
    let old = previous();
    let options = LabOptions::unique("upgrade-data").with_volatile_disks().package(old);
    let cluster = Cluster::on(Lab::up(&options).unwrap());
    cluster.form().unwrap();
    let cluster =
        containers::prepared_in(cluster, Debian::Bookworm, "docker", &["docker.io", "docker-compose"]);
    on_all(&cluster, |node| database::install(node, "--wal-segsize=1").unwrap());
    database::admit_client(cluster.node(0)).unwrap();
    database::replicate(&cluster, "--stop-timeout 10s").unwrap();
    replicate_volatile(&cluster, Debian::Bookworm);
    assert_eq!(redis(cluster.node(0), "set before yes"), "OK");
    containers::follow(&cluster, "Un projet Compose");
    let (writer, primaries) = (
        Writer::start(cluster.lab(), &[VIP.parse().unwrap()]).unwrap(),
        Primaries::watch(cluster.lab()).unwrap(),
    );

    for server in cluster.lab().nodes() {
        upgrade(server);
        server.sync_disk().unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
        server
            .exec_within(3 * MAX_WAIT, &["sfha", "status", "--wait", "60s", "--mixed-versions"])
            .unwrap()
            .ok()
            .unwrap();
        writer.wait_written().unwrap();
        containers::wait_writes(&cluster, holder(&cluster, "wiki", &[]));
        assert_eq!([0, 1].map(|node| redis(cluster.node(node), "get before")), ["yes"; 2]);
    }
    let project = holder(&cluster, "wiki", &[]);
    cluster.node(project).cut().unwrap();
    containers::wait_writes(&cluster, 1 - project);
    writer.wait_written().unwrap();
    cluster.node(project).boot().unwrap();
    cluster.node(2).sh("sfha service remove wiki --yes").unwrap();
    writer.check(cluster.node(wait_in_sync(&cluster, &cluster.all()).unwrap())).unwrap();
    primaries.check().unwrap();
    cluster.down().unwrap();
}

/// A unit that stores each number that a client sends, and then confirms it.
const UPLOADS: &str =
    "[Service]\nExecStart=busybox nc -ll -p 8080 -e sh -c 'read n; echo >/srv/alice/app/$$n && echo $$n'\n";

#[test]
#[ignore = "needs the lab"]
fn a_volume_and_a_database_lose_no_write_of_their_clients_in_an_upgrade() {
    let old = previous();
    let cluster = Cluster::on(
        Lab::up(&LabOptions::unique("upgrade-volume").with_volatile_disks().package(old)).unwrap(),
    );
    cluster.form().unwrap();
    let sh = |node, script: &str| {
        cluster.node(node).exec_within(4 * MAX_WAIT, &["sh", "-ec", script]).unwrap().ok().unwrap()
    };
    on_all(&cluster, |node| {
        database::install(node, "--wal-segsize=1").unwrap();
        node.write_file("/etc/systemd/system/app.service", UPLOADS).unwrap();
        node.sh("systemctl daemon-reload; mkdir -m 755 /var/lib/sfha-volumes").unwrap();
    });
    database::admit_client(cluster.node(0)).unwrap();
    database::replicate(&cluster, "--stop-timeout 10s").unwrap();
    cluster.vip_add(0, WEB, "10.77.0.101").unwrap();
    sh(0, "install -d -o 33 -m 700 /srv/alice; mkdir /srv/alice/app; echo secret >/srv/alice/app/old");
    sh(
        0,
        &format!(
            "sfha service add app app --with {WEB} --replicate /srv/alice/app --size 512M; sfha failover app --to node2"
        ),
    );
    let writer = Writer::start(cluster.lab(), &[VIP.parse().unwrap()]).unwrap();
    sh(
        0,
        "systemd-run -u client sh -c 'while sleep 0.1; do date +%s%N | timeout 1 busybox nc 10.77.0.101 8080 >>/root/confirmed; done'",
    );
    let confirmed = || sh(0, "cat /root/confirmed || true");

    for server in cluster.lab().nodes() {
        upgrade(server);
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
        // Each version sends its snapshots to the other.
        let wait = "sfha status --wait 60s --mixed-versions";
        sh(0, &format!("{wait}; sfha failover app --to {}; {wait}", server.name()));
        if server.index() == 0 {
            sh(0, "sfha service restart db --all-copies; mkdir /srv/more; touch /srv/more/file");
            sh(0, "sfha service set app --replicate /srv/more --yes");
        }
        writer.wait_written().unwrap();
        let before = confirmed();
        wait_until("an upload", MAX_WAIT, || confirmed() != before).unwrap();
    }
    sh(0, "systemctl stop client");
    for node in cluster.all() {
        assert_eq!(sh(node, "stat -c '%u %a' /var/lib/sfha-volumes/app /srv/alice"), "0 700\n33 700\n");
    }
    sh(
        2,
        &format!(
            "sfha service remove app --yes; cd /srv/alice/app; ls old {}",
            confirmed().replace('\n', " ")
        ),
    );
    writer.check(cluster.node(wait_in_sync(&cluster, &cluster.all()).unwrap())).unwrap();
}

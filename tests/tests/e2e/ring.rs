//! Corosync dies, hangs or delivers nothing, and disks return to an old state: the VIP never has two holders.

use std::time::Duration;

use serde_json::Value;
use sfha_proto::status::Phase;
use sfha_tests::cluster::{Cluster, MAX_WAIT, NOTED_UNIT, UnixSignal, at_once};
use sfha_tests::lab::wait_until;

use crate::common::{WEB, Watched, stays};

const COROSYNC: &str = "corosync.service";

/// Longer than any detection.
const HANG_DURATION: Duration = Duration::from_secs(10);

#[test]
#[ignore = "needs the lab"]
fn a_corosync_that_dies_or_hangs_costs_its_node_no_more_than_its_address() {
    let watched = Watched::new("ring", 3);
    let cluster = &watched.cluster;
    let all = cluster.all();
    for holds in [true, false] {
        // Killed: started again, and a member again.
        let holder = watched.holder();
        let node = if holds { holder } else { watched.others(holder)[0] };
        let before = cluster.unit_pid(node, COROSYNC).unwrap();
        cluster.signal(node, COROSYNC, UnixSignal::SIGKILL).unwrap();
        wait_until("another corosync", MAX_WAIT, || {
            cluster.unit_pid(node, COROSYNC).is_ok_and(|now| now != before)
        })
        .unwrap();
        cluster.wait_in_step(&all, MAX_WAIT).unwrap();
        let now = watched.served_by_one_of(&all);
        assert!(holds || now == holder, "the VIP moved for another node's Corosync: {holder} {now}");

        // Stopped for longer than the others wait, then resumed.
        let holder = watched.holder();
        let node = if holds { holder } else { watched.others(holder)[0] };
        cluster.signal(node, COROSYNC, UnixSignal::SIGSTOP).unwrap();
        let rest = watched.others(node);
        let now = watched.served_by_one_of(&rest);
        assert_eq!(now == holder, !holds);
        stays("the holder", HANG_DURATION, || watched.watcher.holders() == [now]);
        cluster.signal(node, COROSYNC, UnixSignal::SIGCONT).unwrap();
        cluster.wait_in_step(&all, MAX_WAIT).unwrap();
        watched.served_by_one_of(&all);
        watched.never_two_holders();
    }

    // In maintenance, lost resources are not taken over; but an isolated node still releases its own.
    let holder = watched.holder();
    let rest = watched.others(holder);
    let _: Value = cluster.ask(holder, &["maintenance", "on"]).unwrap();
    cluster.lab().isolate(holder).unwrap();
    watched.watcher.wait_holders(&[], MAX_WAIT).unwrap();
    wait_until("the loss to be seen", MAX_WAIT, || cluster.agreed(&rest).is_some()).unwrap();
    stays("no holder", Duration::from_secs(3), || watched.watcher.holders().is_empty());
    let _: Value = cluster.ask(rest[0], &["maintenance", "off"]).unwrap();
    let now = watched.served_by_one_of(&rest);
    assert!(
        cluster.look(holder).is_some_and(|status| status.maintenance),
        "the node has not learned of the end"
    );
    stays("the new holder", Duration::from_secs(1), || watched.watcher.holders() == [now]);
    cluster.lab().heal().unwrap();
    cluster.wait_in_step(&all, MAX_WAIT).unwrap();
    assert!(!cluster.look(holder).unwrap().maintenance);

    // Maintenance survives a power cut of all nodes, and enabling it twice changes nothing.
    let away = cluster.node(2).name();
    let _: Value = cluster.ask(0, &["standby", &away]).unwrap();
    let _: Value = cluster.ask(1, &["maintenance", "on", "--until", "1h"]).unwrap();
    let before = cluster.wait_in_step(&all, MAX_WAIT).unwrap();
    let again = cluster.sfha(1, &["--json", "standby", &away]).unwrap();
    let code = crate::contract::error_code(&again.json().unwrap());
    assert_eq!((again.code, code.as_str()), (4, "already-so"), "{again:?}");
    assert_eq!(cluster.agreed(&all), Some(before));
    let until = cluster.look(0).unwrap().maintenance_until;
    assert!(until.is_some());
    for node in cluster.lab().nodes() {
        node.cut().unwrap();
    }
    cluster.lab().boot_all().unwrap();
    cluster.wait_in_step(&all, MAX_WAIT).unwrap();
    for node in &all {
        let status = cluster.look(*node).unwrap();
        assert!(status.nodes[2].standby && status.maintenance && status.maintenance_until == until);
    }
    let refused = cluster.sfha(0, &["--json", "failover", "--to", &cluster.node(1).name()]).unwrap();
    let code = crate::contract::error_code(&refused.json().unwrap());
    assert_eq!((refused.code, code.as_str()), (4, "maintenance"), "{refused:?}");
    let _: Value = cluster.ask(2, &["maintenance", "off"]).unwrap();
    let _: Value = cluster.ask(2, &["unstandby", &away]).unwrap();
    watched.served_by_one_of(&all);
    cluster.check_journals(&all).unwrap();
    watched.finish();
}

/// Corosync's token is small: the ring and its quorum stay while messages are lost.
#[test]
#[ignore = "needs the lab"]
fn a_holder_that_loses_large_packets_holds_nothing_beside_another_node() {
    let watched = Watched::new("large-packets", 3);
    let cluster = &watched.cluster;
    let all = cluster.all();
    cluster.install_noted().unwrap();
    let _: Value = cluster.ask(0, &["service", "add", "app", NOTED_UNIT, "--with", WEB]).unwrap();
    let pairs = |holder: usize, both_ways: bool| -> Vec<(usize, usize)> {
        let towards = watched.others(holder).into_iter().map(|other| (other, holder));
        towards
            .flat_map(|(other, holder)| [Some((other, holder)), both_ways.then_some((holder, other))])
            .flatten()
            .collect()
    };
    // The members exchange their ledgers, which are large.
    let start_round = |holder: usize| {
        let idle = cluster.node(watched.others(holder)[1]);
        idle.exec_ok(&["systemctl", "restart", "--no-block", "sfha"]).unwrap();
    };
    let runs_on = |node: usize| {
        let runs = || {
            cluster.noted_runs(&[]).unwrap().last().is_some_and(|run| run.node == node && run.until.is_none())
        };
        wait_until("the service to run", MAX_WAIT, runs).unwrap();
    };

    // A path of 1280 bytes is enough.
    let holder = watched.holder();
    cluster.lab().lose_larger_than(1280, &pairs(holder, true)).unwrap();
    start_round(holder);
    stays("the holder", Duration::from_secs(7), || watched.watcher.holders() == [holder]);
    cluster.wait_in_step(&all, MAX_WAIT).unwrap();
    assert_eq!(cluster.noted_runs(&[]).unwrap().len(), 1);

    for both_ways in [false, true] {
        let holder = watched.holder();
        cluster.lab().lose_larger_than(700, &pairs(holder, both_ways)).unwrap();
        start_round(holder);
        let next = watched.served_by_one_of(&watched.others(holder));
        runs_on(next);
        watched.never_two_holders();
        let status = cluster.status(holder).unwrap();
        assert!(status.left_ring || !status.nodes[holder].stepped_out.is_empty());
        if !both_ways {
            cluster.lab().heal().unwrap();
            cluster.wait_in_step(&all, MAX_WAIT).unwrap();
            let left = cluster.node(holder).sh("ls /dev/shm | cut -d- -f2 | uniq").unwrap();
            assert_eq!(
                left,
                cluster.node(holder).sh("pidof corosync").unwrap(),
                "the owners of shared memory"
            );
        }
    }
    let runs = cluster.noted_runs(&[]).unwrap();
    assert_eq!((at_once(&runs, &[]), runs.len()), (Vec::new(), 3), "{runs:#?}");
    watched.finish();
}

#[test]
#[ignore = "needs the lab"]
fn two_nodes_serve_only_after_they_have_met_and_old_disks_only_lose_what_they_never_had() {
    let watched = Watched::new("pair", 2);
    let cluster = &watched.cluster;

    // Each node alone after a power cut of both: the other one may be serving.
    for alone in [0, 1] {
        cut_both(cluster);
        cluster.node(alone).boot().unwrap();
        cluster.wait_phase(alone, Phase::Inquorate, MAX_WAIT).unwrap();
        stays("no holder", Duration::from_secs(3), || watched.watcher.holders().is_empty());
        cluster.node(1 - alone).boot().unwrap();
        cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
        watched.served_by_one_of(&[0, 1]);
    }

    // One node's disk, with `corosync.conf`, is restored to its state before twenty changes.
    let old = ["var/lib/sfha", "etc/sfha", "etc/corosync"];
    let keep = format!("mkdir -p /root/old && cd / && tar cf /root/old/disk.tar {}", old.join(" "));
    for node in cluster.lab().nodes() {
        node.sh(&keep).unwrap();
    }
    for number in 0..20 {
        cluster.vip_add(number % 2, &format!("v{number}"), &format!("10.77.0.{}", 110 + number)).unwrap();
    }
    let now = cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    restore(cluster, 1);
    cluster.node(1).boot().unwrap();
    let after = cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    assert!(after.version >= now.version, "{now:?} {after:?}");
    assert_eq!(cluster.look(1).unwrap().vips.len(), 21);

    // Both disks: the cluster returns to the old state, agrees, and serves.
    for node in [0, 1] {
        restore(cluster, node);
    }
    cluster.lab().boot_all().unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    watched.served_by_one_of(&[0, 1]);
    for node in [0, 1] {
        let names: Vec<_> = cluster.look(node).unwrap().vips.into_iter().map(|vip| vip.name).collect();
        assert_eq!(names, [WEB]);
    }
    watched.finish();
}

fn cut_both(cluster: &Cluster) {
    for node in cluster.lab().nodes() {
        node.cut().unwrap();
    }
}

/// Cuts a node's power and restores its disk from its copy.
fn restore(cluster: &Cluster, node: usize) {
    let node = cluster.node(node);
    node.cut().unwrap();
    let disk = node.disk();
    let archive = disk.join("root/old/disk.tar");
    for folder in ["var/lib/sfha", "etc/sfha", "etc/corosync"] {
        for entry in std::fs::read_dir(disk.join(folder)).unwrap().flatten() {
            let path = entry.path();
            let removed =
                if path.is_dir() { std::fs::remove_dir_all(&path) } else { std::fs::remove_file(&path) };
            removed.unwrap();
        }
    }
    let status = std::process::Command::new("tar").arg("xf").arg(&archive).arg("-C").arg(&disk).status();
    assert!(status.unwrap().success());
}

#[test]
#[ignore = "needs the lab"]
fn a_hung_corosync_is_named_and_replaced() {
    let cluster = Cluster::formed("hung", 3).unwrap();
    cluster.signal(2, COROSYNC, UnixSignal::SIGSTOP).unwrap();
    cluster.wait_phase(2, Phase::Disconnected, MAX_WAIT).unwrap();
    let doctor = cluster.sfha(2, &["doctor", "--json"]).unwrap();
    let has = |code| doctor.stdout.contains(code);
    assert!(!doctor.success() && has("corosync-silent") && !has("port-silent"), "{}", doctor.stdout);
    cluster.wait_in_step(&cluster.all(), 2 * MAX_WAIT).unwrap();
}

//! Services on a node that is cut off: `sfha-guard` kills them before they start elsewhere, even if other processes
//! hang.

use std::thread;
use std::time::Duration;

use nix::sys::signal::kill;
use nix::unistd::Pid;
use serde_json::Value;
use sfha_proto::status::{ServiceState, ServiceStatus};
use sfha_tests::cluster::{Cluster, MAX_WAIT, UnixSignal};
use sfha_tests::lab::{wait_for, wait_until};

use crate::common::{configure, diagnosis, rounds, stays};

const APP: &str = "app";
const UNIT: &str = "lab-beats.service";

/// Logs a heartbeat every few milliseconds, ignores SIGTERM, and is restarted at once.
const UNIT_FILE: &str = "[Unit]\nStartLimitIntervalSec=0\n\
    [Service]\nExecStart=/root/beats\nRestart=always\nRestartSec=0\n";
const HEARTBEATS: &str =
    "#!/bin/sh\ntrap '' TERM\nwhile :; do date +%s%N >>/root/beats.log; sleep 0.01; done\n";

/// Which processes also hang on the node that is cut off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Hangs {
    Nothing,
    Daemon,
    Systemd,
    /// Both, while more processes spin than there are processors.
    BothWhileBusy,
}

fn formed(label: &str) -> Cluster {
    let cluster = Cluster::formed(label, 3).unwrap();
    for node in cluster.lab().nodes() {
        node.write_file("/root/beats", HEARTBEATS).unwrap();
        node.write_file(&format!("/etc/systemd/system/{UNIT}"), UNIT_FILE).unwrap();
        node.sh("chmod 755 /root/beats; systemctl daemon-reload").unwrap();
    }
    configure(&cluster, 0, &format!("services:\n  - {{name: {APP}, unit: {UNIT}, stop_timeout: 5s}}\n"));
    cluster
}

fn status_on(cluster: &Cluster, node: usize) -> Option<ServiceStatus> {
    cluster.look(node)?.services.into_iter().find(|service| service.name == APP)
}

fn others(cluster: &Cluster, node: usize) -> Vec<usize> {
    cluster.all().into_iter().filter(|other| *other != node).collect()
}

/// Waits until all of these nodes report it as active on one of them.
fn active_on(cluster: &Cluster, nodes: &[usize]) -> usize {
    let holder = wait_for("the service to be active", MAX_WAIT, || {
        let mut seen = nodes
            .iter()
            .map(|node| status_on(cluster, *node).filter(|seen| seen.state == ServiceState::Active));
        let holder = seen.next()??.holder?;
        let index = cluster.lab().find_node(&holder).ok()?.index();
        (seen.all(|other| other.is_some_and(|other| other.holder.as_ref() == Some(&holder)))
            && nodes.contains(&index))
        .then_some(index)
    });
    holder.unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()))
}

/// Waits until the node's guard can end the service.
pub fn covered(cluster: &Cluster, node: usize, service: &str) {
    let found = |code: &str| diagnosis(cluster, node, "").iter().any(|found| found == code);
    wait_until("the guard", MAX_WAIT, || found("service-guard")).unwrap_or_else(|error| {
        panic!("{error:#}\n{}", guard_journal(cluster, node));
    });
    assert!(!found("service-unguarded"));
    wait_until("the daemon to report the guard", MAX_WAIT, || {
        let journal = cluster.node(node).journal(&["-u", "sfha.service", "-o", "cat"]).unwrap();
        journal
            .contains(&format!("checked whether sfha-guard can end the service service={service} gap=none"))
    })
    .unwrap();
}

fn guard_journal(cluster: &Cluster, node: usize) -> String {
    cluster.node(node).journal(&["-u", "sfha-guard.service", "-o", "cat"]).unwrap()
}

/// All heartbeats in order: nanoseconds since 1970, and the node.
pub fn heartbeats(cluster: &Cluster) -> Vec<(u128, usize)> {
    let mut beats: Vec<(u128, usize)> = Vec::new();
    for node in cluster.all() {
        let log = cluster.node(node).read_file("/root/beats.log").unwrap_or_default();
        // A power cut can leave part of a line.
        let whole = log.lines().filter(|line| line.len() == 19).filter_map(|line| line.parse().ok());
        beats.extend(whole.map(|at| (at, node)));
    }
    beats.sort_unstable();
    beats
}

/// The nodes on which it ran, one after the other. Had it run on two at once, they would alternate.
pub fn ran_on(cluster: &Cluster) -> Vec<usize> {
    let mut nodes: Vec<usize> = heartbeats(cluster).into_iter().map(|(_, node)| node).collect();
    nodes.dedup();
    nodes
}

#[test]
#[ignore = "needs the lab"]
fn a_service_runs_elsewhere_after_a_power_cut_and_never_twice() {
    let cluster = formed("guard-power");
    let first = active_on(&cluster, &cluster.all());
    covered(&cluster, first, APP);
    cluster.node(first).cut().unwrap();
    let second = active_on(&cluster, &others(&cluster, first));
    cluster.boot_operational(first, MAX_WAIT).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    stays("the service", Duration::from_secs(2), || active_on(&cluster, &cluster.all()) == second);
    assert_eq!(ran_on(&cluster), [first, second]);
}

/// Cuts the holder off until the service runs on another node, which is returned, then repairs everything.
fn cut_off(cluster: &Cluster, holder: usize, hangs: Hangs) -> usize {
    let node = cluster.node(holder);
    let [daemon, systemd] = [cluster.unit_pid(holder, "sfha.service"), node.pid()]
        .map(|pid| Pid::from_raw(i32::try_from(pid.unwrap()).unwrap()));
    let (stopped, spinners) = match hangs {
        Hangs::Nothing => (vec![], 0),
        Hangs::Daemon => (vec![daemon], 0),
        Hangs::Systemd => (vec![systemd], 0),
        Hangs::BothWhileBusy => (vec![daemon, systemd], thread::available_parallelism().unwrap().get() + 1),
    };
    let load: Vec<_> =
        (0..spinners).map(|_| node.spawn(&["sh", "-c", "while :; do :; done"]).unwrap()).collect();
    let ends = || guard_journal(cluster, holder).matches("its lease is over").count();
    let before = ends();
    node.unplug().unwrap();
    for pid in &stopped {
        kill(*pid, UnixSignal::SIGSTOP).unwrap();
    }
    let next = active_on(cluster, &others(cluster, holder));
    // A unit is active before its program has done anything.
    wait_until("a heartbeat", MAX_WAIT, || ran_on(cluster).last() == Some(&next)).unwrap();
    drop(load);
    wait_until("the guard's line in the journal", MAX_WAIT, || ends() > before).unwrap();
    for pid in stopped {
        // systemd may have killed a daemon that hangs.
        let _ = kill(pid, UnixSignal::SIGCONT);
    }
    node.plug().unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    next
}

/// A hundred times in `make soak-services`.
#[test]
#[ignore = "needs the lab"]
fn a_service_on_a_node_that_is_cut_off_ends_before_it_runs_elsewhere() {
    let cluster = formed("guard-cable");
    let mut holders = vec![active_on(&cluster, &cluster.all())];
    let worst = std::iter::repeat_n(Hangs::BothWhileBusy, rounds("SFHA_ISOLATION_ROUNDS", 1));
    for (round, hangs) in (1..).zip(worst.chain([Hangs::Nothing, Hangs::Daemon, Hangs::Systemd])) {
        let holder = holders[holders.len() - 1];
        covered(&cluster, holder, APP);
        let next = cut_off(&cluster, holder, hangs);
        holders.push(next);
        let beats = heartbeats(&cluster);
        let change = beats.windows(2).rfind(|pair| pair[0].1 != pair[1].1).unwrap();
        println!("round {round}, {hangs:?}: on no node for {} ms", (change[1].0 - change[0].0) / 1_000_000);
        assert_eq!(ran_on(&cluster), holders, "round {round}, {hangs:?}");
        assert_eq!(active_on(&cluster, &cluster.all()), next, "round {round}, {hangs:?}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_daemon_that_dies_or_is_upgraded_does_not_have_its_services_killed() {
    let cluster = Cluster::formed("guard-release", 2).unwrap();
    let (unit, note) = ("lab-slow-stop.service", "/root/stopped");
    // Its stop takes longer than its lease, and leaves a mark if it completes.
    let file = format!(
        "[Service]\nExecStart=/bin/sleep infinity\nExecStop=/bin/sh -c 'sleep 3; echo in order >>{note}'\n"
    );
    for node in cluster.lab().nodes() {
        node.write_file(&format!("/etc/systemd/system/{unit}"), &file).unwrap();
        node.exec_ok(&["systemctl", "daemon-reload"]).unwrap();
    }
    configure(&cluster, 0, &format!("services:\n  - {{name: {APP}, unit: {unit}}}\n"));
    let first = active_on(&cluster, &cluster.all());
    covered(&cluster, first, APP);
    cluster.signal(first, "sfha.service", UnixSignal::SIGKILL).unwrap();
    let stopped = |node: usize| cluster.node(node).read_file(note).unwrap_or_default().lines().count();
    wait_until("the service to stop cleanly", MAX_WAIT, || stopped(first) == 1).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    let second = active_on(&cluster, &cluster.all());
    covered(&cluster, second, APP);
    let before = stopped(second);
    cluster.node(second).exec_ok(&["systemctl", "restart", "sfha.service"]).unwrap();
    assert_eq!(stopped(second), before + 1);
    for node in cluster.all() {
        assert!(
            !guard_journal(&cluster, node).contains("its lease is over"),
            "{}",
            guard_journal(&cluster, node)
        );
    }
}

/// Its `postgresql.service` does nothing; the server runs in another unit.
#[test]
#[ignore = "needs the lab"]
fn the_server_of_debians_postgresql_ends_with_its_lease() {
    let cluster = Cluster::formed("guard-postgresql", 3).unwrap();
    for node in cluster.lab().nodes() {
        node.sh("systemctl unmask postgresql; \
                 pg_lsclusters -h | grep -q . || pg_createcluster $(ls /usr/lib/postgresql | tail -n 1) main; \
                 systemctl daemon-reload")
            .unwrap();
    }
    configure(&cluster, 0, &format!("services:\n  - {{name: {APP}, unit: postgresql}}\n"));
    let first = active_on(&cluster, &cluster.all());
    let runs = |node: usize| {
        let servers = cluster.node(node).exec(&["pgrep", "-x", "postgres"]).unwrap();
        servers.success()
    };
    wait_until("the server", MAX_WAIT, || runs(first)).unwrap();
    covered(&cluster, first, APP);
    let daemon = Pid::from_raw(i32::try_from(cluster.unit_pid(first, "sfha.service").unwrap()).unwrap());
    cluster.node(first).unplug().unwrap();
    kill(daemon, UnixSignal::SIGSTOP).unwrap();
    wait_until("the server to stop", MAX_WAIT, || !runs(first)).unwrap();
    assert!(guard_journal(&cluster, first).contains("postgresql.service: its lease is over"));
    let second = active_on(&cluster, &others(&cluster, first));
    wait_until("the server elsewhere", MAX_WAIT, || runs(second)).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_service_that_the_guard_cannot_end_is_named_with_the_reason() {
    let cluster = Cluster::formed("guard-gap", 2).unwrap();
    let file = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/touch /root/done\n";
    for node in cluster.lab().nodes() {
        node.write_file("/etc/systemd/system/lab-once.service", file).unwrap();
        node.exec_ok(&["systemctl", "daemon-reload"]).unwrap();
    }
    configure(&cluster, 0, &format!("services:\n  - {{name: {APP}, unit: lab-once}}\n"));
    let first = active_on(&cluster, &cluster.all());
    let output: Value = cluster.sfha(first, &["--json", "doctor"]).unwrap().json().unwrap();
    let findings = output["findings"].as_array().unwrap();
    let found = findings.iter().find(|found| found["code"] == "service-unguarded").unwrap();
    assert_eq!((&found["details"]["name"], &found["details"]["why"]), (&APP.into(), &"oneshot".into()));
}

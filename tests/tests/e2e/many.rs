//! As many VIPs and services as sfha allows, on nodes that are short of something.

use std::thread::sleep;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use sfha_core::config::resources::MAX_SERVICES;
use sfha_core::state::MAX_VIPS;
use sfha_tests::cluster::{Cluster, MAX_WAIT, many_addresses};
use sfha_tests::lab::{LabOptions, limit_cpu_of, wait_until};

use crate::common::rounds;
use crate::lines::formed_without_mesh;

/// The first node takes new resources, and the third only watches.
fn formed(label: &str) -> Cluster {
    let cluster = Cluster::formed(label, 3).unwrap();
    cluster.install_sleepers().unwrap();
    cluster.node(2).sh("sfha standby node3").unwrap();
    cluster
}

fn move_to_second(cluster: &Cluster, count: usize) {
    cluster.wait_all_on(0, count).unwrap();
    cluster.node(2).sh("sfha failover --to node2 -y").unwrap();
    cluster.wait_all_on(1, count).unwrap();
}

/// The journals without their lines about VIPs.
/// A failed test only prints the end of each journal, which those lines would fill.
fn journals_without_vips(cluster: &Cluster) -> String {
    let journals = cluster.lab().nodes().iter().map(|node| node.journal(&["-o", "short-precise"]).unwrap());
    journals.collect::<String>().split_inclusive('\n').filter(|line| !line.contains("vip")).collect()
}

/// The lab's daemon is not optimised, and needs more than the release.
#[test]
#[ignore = "needs the lab"]
fn all_vips_start_move_and_are_taken_over_on_a_starved_node() {
    let cluster = formed("many-vips");
    let percent = rounds("SFHA_STARVED_PERCENT", 15).try_into().unwrap();
    limit_cpu_of(cluster.unit_pid(0, "sfha.service").unwrap(), Some(percent)).unwrap();
    cluster.set_vips(MAX_VIPS).unwrap();
    move_to_second(&cluster, MAX_VIPS);
    cluster.node(1).cut().unwrap();
    cluster.wait_all_on(0, MAX_VIPS).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_holder_that_is_too_slow_for_its_vips_leaves_them_to_another_node() {
    let cluster = formed_without_mesh(LabOptions::unique("many-slow"));
    cluster.set_vips(MAX_VIPS).unwrap();
    cluster.wait_all_on(0, MAX_VIPS).unwrap();
    let journal = || cluster.node(0).journal(&["-u", "sfha"]).unwrap();
    wait_until("a line for each VIP", MAX_WAIT, || journal().matches("vip acquired").count() == MAX_VIPS)
        .unwrap();
    cluster.node(0).limit_cpu(Some(1)).unwrap();
    cluster.wait_all_on(1, MAX_VIPS).unwrap();
    for healthy in [1, 2] {
        let journal = cluster.node(healthy).journal(&["-u", "sfha"]).unwrap();
        assert!(!journal.contains("leaving the ring"), "{}", journals_without_vips(&cluster));
    }
}

#[test]
#[ignore = "needs the lab"]
fn all_services_start_move_and_are_taken_over() {
    let cluster = formed("many-services");
    cluster.set_services(MAX_SERVICES).unwrap();
    move_to_second(&cluster, MAX_SERVICES);
    let running = |node| {
        cluster
            .node(node)
            .sh("pgrep -cfx '/bin/sleep infinity' || true")
            .unwrap()
            .trim()
            .parse::<usize>()
            .unwrap()
    };
    assert_eq!((running(0), running(1)), (0, MAX_SERVICES));
    // Only the guard can end them in time.
    cluster.node(1).sh("pkill -STOP -x sfhad").unwrap();
    cluster.lab().isolate(1).unwrap();
    wait_until("the first start", MAX_WAIT, || running(0) > 0).unwrap();
    assert_eq!(running(1), 0);
    cluster.wait_all_on(0, MAX_SERVICES).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn all_services_start_on_a_starved_node() {
    let cluster = formed("many-starved");
    cluster.node(0).limit_cpu(Some(rounds("SFHA_STARVED_PERCENT", 20).try_into().unwrap())).unwrap();
    cluster.set_services(MAX_SERVICES).unwrap();
    cluster.wait_all_on(0, MAX_SERVICES).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn calls_that_the_bus_refuses_fail_no_service() {
    let cluster = formed("many-calls");
    cluster.set_services(12).unwrap();
    cluster.wait_all_on(0, 12).unwrap();
    let limit = r#"<busconfig><limit name="max_replies_per_connection">2</limit></busconfig>"#;
    cluster.node(1).write_file("/etc/dbus-1/system-local.conf", limit).unwrap();
    cluster.node(1).sh("systemctl reload dbus").unwrap();
    move_to_second(&cluster, 12);
    assert!(cluster.node(1).journal(&["-u", "dbus"]).unwrap().contains("max_replies_per_connection=2"));
}

#[test]
#[ignore = "needs the lab"]
fn a_oneshot_runs_once_although_systemd_answers_too_late() {
    let cluster = Cluster::formed("no-reply", 1).unwrap();
    let node = cluster.node(0);
    let unit = "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo once >>/run/once'\n";
    node.write_file("/etc/systemd/system/once.service", unit).unwrap();
    let limit = r#"<busconfig><limit name="reply_timeout">1000</limit></busconfig>"#;
    node.write_file("/etc/dbus-1/system-local.conf", limit).unwrap();
    node.sh("systemctl restart dbus; systemctl daemon-reload; systemctl restart sfha").unwrap();
    cluster.wait_in_step(&[0], MAX_WAIT).unwrap();
    node.sh("sfha service add once once.service; sfha service stop once --yes; rm /run/once").unwrap();
    let wait_for = |test: &str| wait_until(test, 2 * MAX_WAIT, || node.sh(test).is_ok()).unwrap();
    let _monitor = node.spawn(&["sh", "-c", "dbus-monitor --system member=StartUnit >/run/calls"]).unwrap();
    wait_for("test -s /run/calls");

    let [daemon, systemd] = [cluster.unit_pid(0, "sfha.service"), node.pid()]
        .map(|pid| Pid::from_raw(i32::try_from(pid.unwrap()).unwrap()));
    kill(systemd, Signal::SIGSTOP).unwrap();
    let _start = node.spawn(&["sfha", "service", "start", "once"]).unwrap();
    wait_for("grep -q once /run/calls");
    // The bus gives up on the call, and the unit runs before the daemon can repeat it.
    kill(daemon, Signal::SIGSTOP).unwrap();
    sleep(Duration::from_millis(1200));
    kill(systemd, Signal::SIGCONT).unwrap();
    wait_for("test -s /run/once && systemctl is-active once | grep -x inactive");
    kill(daemon, Signal::SIGCONT).unwrap();
    wait_for("journalctl -u sfha | grep -c 'service started' | grep -x 2");
    assert_eq!(node.read_file("/run/once").unwrap(), "once\n");
}

#[test]
#[ignore = "needs the lab"]
fn a_daemon_without_free_descriptors_keeps_and_releases_its_vip() {
    let cluster = formed("no-descriptors");
    cluster.set_vips(1).unwrap();
    cluster.wait_all_on(0, 1).unwrap();
    let (daemon, watcher) = (
        cluster.unit_pid(0, "sfha.service").unwrap(),
        cluster.lab().watch_address(many_addresses(1)[0]).unwrap(),
    );
    cluster.node(0).sh("prlimit --nofile=4: --pid $(systemctl show -P MainPID sfha)").unwrap();
    // Longer than systemd's watchdog waits, and than a list of the addresses is used.
    sleep(Duration::from_secs(13));
    move_to_second(&cluster, 1);
    let seen = watcher.finish().unwrap();
    assert_eq!((seen.holdings.len(), seen.two_holders), (2, Duration::ZERO));
    assert_eq!(cluster.unit_pid(0, "sfha.service").unwrap(), daemon);
    assert_eq!(cluster.node(0).sh("systemctl show -P OOMScoreAdjust corosync").unwrap().trim(), "-900");
}

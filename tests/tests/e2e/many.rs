//! As many VIPs and services as sfha allows, on nodes that are short of something.

use std::thread::sleep;
use std::time::Duration;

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

/// The lab's daemon is not optimised, and needs more than the release.
#[test]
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
        assert!(!cluster.node(healthy).journal(&["-u", "sfha"]).unwrap().contains("leaving the ring"));
    }
}

#[test]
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
fn all_services_start_on_a_starved_node() {
    let cluster = formed("many-starved");
    cluster.node(0).limit_cpu(Some(rounds("SFHA_STARVED_PERCENT", 20).try_into().unwrap())).unwrap();
    cluster.set_services(MAX_SERVICES).unwrap();
    cluster.wait_all_on(0, MAX_SERVICES).unwrap();
}

#[test]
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

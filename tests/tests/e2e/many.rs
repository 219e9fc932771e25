//! As many VIPs and services as sfha allows. The tests print times, and assert none.

use std::thread::sleep;
use std::time::{Duration, Instant};

use sfha_core::config::resources::MAX_SERVICES;
use sfha_core::state::MAX_VIPS;
use sfha_proto::status::{ClusterStatus, ServiceState, VipState};
use sfha_tests::cluster::{Cluster, MAX_WAIT, lapsed_at};
use sfha_tests::lab::{LabOptions, wait_until};

use crate::common::rounds;
use crate::lines::formed_without_mesh;
use crate::recipes::on_all;

fn active_on(status: &ClusterStatus, node: &String) -> usize {
    let vips = status.vips.iter().filter(|it| it.state == VipState::Active).map(|it| &it.holder);
    let services = status.services.iter().filter(|it| it.state == ServiceState::Active).map(|it| &it.holder);
    vips.chain(services).filter(|holder| holder.as_ref() == Some(node)).count()
}

/// After `act`, all resources must become active on that node, and none may fail or lapse.
fn all_arrive(cluster: &Cluster, count: usize, node: usize, what: &str, act: impl FnOnce()) {
    let (began, mut active) = (Instant::now(), 0);
    act();
    let arrived = wait_until(what, 2 * MAX_WAIT, || {
        sleep(Duration::from_millis(250));
        active = cluster.look(2).map_or(0, |status| active_on(&status, &cluster.node(node).name()));
        active == count
    });
    println!("{what}: {active} active after {:.1?}", began.elapsed());
    arrived.unwrap();
    for viewer in [node, 2] {
        let journal = cluster.node(viewer).journal(&["-u", "sfha", "-o", "short-unix"]).unwrap();
        assert_eq!((lapsed_at(&journal).len(), journal.matches("service-failed").count()), (0, 0), "{what}");
    }
}

/// `entries` are the lines of that section of `config.yml`.
fn start_move_and_take_over(cluster: &Cluster, section: &str, entries: &[String]) {
    let (operator, count) = (cluster.node(2), entries.len());
    let run = |command: &str| drop(operator.sh(command).unwrap());
    run("sfha standby node2 && sfha standby node3");
    operator.write_file("/root/many.yml", &format!("{section}:\n{}", entries.concat())).unwrap();
    all_arrive(cluster, count, 0, "start", || run("sfha apply /root/many.yml"));
    run("sfha unstandby node2");
    all_arrive(cluster, count, 1, "move", || run("sfha failover --to node2 -y"));
    all_arrive(cluster, count, 0, "takeover", || {
        cluster.node(1).cut().unwrap();
    });
}

/// Without a mesh, whose tunnel would starve too. The lab's daemon is not optimised, and needs more than the release.
#[test]
fn all_vips_start_move_and_are_taken_over_on_a_starved_node() {
    let cluster = formed_without_mesh(LabOptions::unique("many-vips"));
    cluster.node(0).limit_cpu(Some(rounds("SFHA_STARVED_PERCENT", 25).try_into().unwrap())).unwrap();
    let entry = |n| format!("  - {{name: v{n}, ip: 10.78.1.{n}/32, interface: eth0}}\n");
    start_move_and_take_over(&cluster, "vips", &(0..MAX_VIPS).map(entry).collect::<Vec<_>>());
}

#[test]
fn all_services_start_move_and_are_taken_over() {
    let cluster = Cluster::formed("many-services", 3).unwrap();
    let unit = "[Service]\nExecStart=/bin/sleep infinity\n";
    on_all(&cluster, |node| node.write_file("/etc/systemd/system/many@.service", unit).unwrap());
    let entry = |n| format!("  - {{name: s{n}, unit: many@{n}.service}}\n");
    start_move_and_take_over(&cluster, "services", &(0..MAX_SERVICES).map(entry).collect::<Vec<_>>());
}

//! Stop, restart and maintenance of one service, while the others keep failing over.

use std::time::Duration;

use serde_json::Value;
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::wait_until;

use crate::common::stays;
use crate::recipes::{holder, on_all};

#[test]
#[ignore = "needs the lab"]
fn one_service_is_stopped_restarted_and_left_alone() {
    let cluster = Cluster::formed("one", 3).unwrap();
    on_all(&cluster, |node| {
        node.write_file("/etc/systemd/system/app@.service", "[Service]\nExecStart=/bin/sleep infinity\n")
            .unwrap();
    });
    let run = |line: &str| drop::<Value>(cluster.ask(2, &line.split(' ').collect::<Vec<_>>()).unwrap());
    let runs_on = |unit: &str| -> Vec<usize> {
        let is_active = |node: &usize| cluster.node(*node).sh(&format!("systemctl is-active {unit}")).is_ok();
        cluster.all().into_iter().filter(|node| cluster.node(*node).is_running()).filter(is_active).collect()
    };
    run("service add db app@db --prefer node1 --only node1,node2");
    run("service add web app@web --prefer node1");
    assert_eq!([holder(&cluster, "db", &["app@db"]), holder(&cluster, "web", &["app@web"])], [0, 0]);
    assert!(!cluster.sfha(0, &["failover", "db", "--to", "node3"]).unwrap().success());

    let pids = || ["app@db", "app@web"].map(|unit| cluster.unit_pid(0, unit).ok());
    let before = pids();
    run("service restart db");
    wait_until("the restart", MAX_WAIT, || pids()[0].is_some() && pids() != before).unwrap();
    assert_eq!(pids()[1], before[1]);

    run("service stop db --yes");
    stays("the stop", Duration::from_secs(1), || runs_on("app@db").is_empty());
    run("service start db");
    assert_eq!(holder(&cluster, "db", &["app@db"]), 0);

    run("maintenance on db");
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    cluster.node(0).sh("systemctl stop app@db").unwrap();
    stays("the stop by hand", Duration::from_secs(2), || runs_on("app@db").is_empty());
    cluster.node(0).sh("systemctl start app@db").unwrap();
    cluster.node(0).cut().unwrap();
    wait_until("the other service's failover", MAX_WAIT, || runs_on("app@web").len() == 1).unwrap();
    stays("no failover", Duration::from_secs(2), || runs_on("app@db").is_empty());
    run("maintenance off db");
    wait_until("the failover", 2 * MAX_WAIT, || runs_on("app@db") == [1]).unwrap();
}

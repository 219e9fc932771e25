//! A service that goes with its address, and services that are kept apart.

use serde_json::Value;
use sfha_proto::status::{ServiceState, ServiceStatus};
use sfha_tests::cluster::{Cluster, MAX_WAIT, NOTED_UNIT, VIP, at_once, now};
use sfha_tests::lab::{wait_for, wait_until};

use crate::common::{WEB, configure};

const APP: &str = "app";

/// Another service, a plain process.
const OTHER: &str = "other";

fn service(cluster: &Cluster, node: usize, name: &str) -> Option<ServiceStatus> {
    cluster.look(node)?.services.into_iter().find(|service| service.name == name)
}

/// Waits until a service is active on one of these nodes, and returns that node.
fn active_on(cluster: &Cluster, name: &str, nodes: &[usize]) -> usize {
    let holder = wait_for("the service to be active", MAX_WAIT, || {
        let service =
            service(cluster, nodes[0], name).filter(|service| service.state == ServiceState::Active)?;
        let index = cluster.lab().find_node(&service.holder?).ok()?.index();
        nodes.contains(&index).then_some(index)
    });
    holder.unwrap_or_else(|error| panic!("{name}: {error:#}\n{}", cluster.describe()))
}

#[test]
#[ignore = "needs the lab"]
fn a_service_follows_its_address_after_a_power_cut_and_others_stay_apart() {
    let cluster = Cluster::formed("with", 3).unwrap();
    cluster.install_noted().unwrap();
    for node in cluster.lab().nodes() {
        let unit = "[Service]\nExecStart=/usr/bin/sleep infinity\n";
        node.write_file("/etc/systemd/system/other.service", unit).unwrap();
        node.exec_ok(&["systemctl", "daemon-reload"]).unwrap();
    }
    cluster.vip_add(0, WEB, VIP).unwrap();
    let _: Value =
        cluster.ask(1, &["service", "add", APP, NOTED_UNIT, "--with", WEB, "--stop-timeout", "2s"]).unwrap();
    let first = active_on(&cluster, APP, &cluster.all());
    assert_eq!(cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap(), first);

    // Every node writes it into its file, and the address stays as long as the service.
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    wait_until("the key in all files", MAX_WAIT, || {
        let written = |node: usize| cluster.node(node).read_file("/etc/sfha/config.yml");
        cluster.all().into_iter().all(|node| written(node).is_ok_and(|text| text.contains("with: web")))
    })
    .unwrap();
    let refused = cluster.sfha(0, &["vip", "remove", WEB, "--yes"]).unwrap();
    assert_eq!(refused.code, 4, "{refused:?}");
    assert!(refused.stderr.contains(APP), "{refused:?}");

    // A new rule separates two services, wherever they are.
    let _: Value = cluster.ask(2, &["service", "add", OTHER, "other", "--stop-timeout", "1s"]).unwrap();
    active_on(&cluster, OTHER, &cluster.all());
    configure(&cluster, 2, &format!("constraints:\n  - apart: [{APP}, {OTHER}]\n"));
    let parted = wait_for("two nodes", MAX_WAIT, || {
        let at = |name| service(&cluster, 0, name).filter(|seen| seen.state == ServiceState::Active)?.holder;
        at(APP).zip(at(OTHER)).filter(|(app, other)| app != other)
    });
    parted.unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
    let (first, other) =
        (active_on(&cluster, APP, &cluster.all()), active_on(&cluster, OTHER, &cluster.all()));

    cluster.node(first).cut().unwrap();
    let cut = (first, now());
    let rest: Vec<usize> = cluster.all().into_iter().filter(|node| *node != first).collect();
    let second = active_on(&cluster, APP, &rest);
    assert_eq!(cluster.wait_active(WEB, &rest, MAX_WAIT).unwrap(), second);
    assert_eq!(active_on(&cluster, OTHER, &rest), other);
    assert_ne!(second, other);

    // The last node has room for one of them.
    let _: Value = cluster.ask(other, &["standby"]).unwrap();
    wait_until("a reason", MAX_WAIT, || {
        service(&cluster, second, OTHER).is_some_and(|seen| seen.holder.is_none() && seen.apart_from == [APP])
    })
    .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", service(&cluster, second, OTHER)));
    assert_eq!(active_on(&cluster, APP, &rest), second);
    let _: Value = cluster.ask(other, &["unstandby"]).unwrap();
    assert_eq!(active_on(&cluster, OTHER, &rest), other);

    let runs = cluster.noted_runs(&[cut]).unwrap();
    assert!(at_once(&runs, &[]).is_empty(), "{runs:#?}");
    assert!(runs.iter().all(|run| run.with_address), "it starts after its address: {runs:#?}");
}

//! A service that cannot be stopped: it is killed, then its node is fenced, or it stays down and is reported.

use std::time::Duration;

use sfha_proto::status::{ResourceProblem, ServiceState, ServiceStatus};
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::wait_until;

use crate::common::{configure, stays};
use crate::fencing::{Plant, quick};

const APP: &str = "app";
const UNIT: &str = "lab-undying.service";

/// systemd refuses to stop it, and starts it again whenever it was killed.
const UNSTOPPABLE_UNIT: &str = "[Unit]\nRefuseManualStop=yes\nStartLimitIntervalSec=0\n\
                       [Service]\nExecStart=/bin/sleep infinity\nRestart=always\nRestartSec=1ms\n";

fn status_on(cluster: &Cluster, node: usize) -> Option<ServiceStatus> {
    cluster.look(node)?.services.into_iter().find(|service| service.name == APP)
}

fn runs(cluster: &Cluster, node: usize) -> bool {
    cluster.node(node).exec(&["systemctl", "is-active", UNIT]).is_ok_and(|output| output.success())
}

#[test]
#[ignore = "needs the lab"]
fn a_service_that_survives_being_killed_is_reported_and_its_node_fenced_if_possible() {
    let cluster = Cluster::formed("stuck", 3).unwrap();
    for node in cluster.lab().nodes() {
        node.write_file(&format!("/etc/systemd/system/{UNIT}"), UNSTOPPABLE_UNIT).unwrap();
        node.exec_ok(&["systemctl", "daemon-reload"]).unwrap();
    }
    let what = format!("services:\n  - {{name: {APP}, unit: {UNIT}, critical: true, stop_timeout: 1s}}\n");
    configure(&cluster, 1, &what);
    wait_until("the service", MAX_WAIT, || {
        cluster
            .all()
            .into_iter()
            .all(|node| status_on(&cluster, node).is_some_and(|seen| seen.state == ServiceState::Active))
    })
    .unwrap();
    let holder = status_on(&cluster, 0).unwrap().holder.unwrap();
    let first = cluster.lab().find_node(&holder).unwrap().index();
    let others: Vec<usize> = cluster.all().into_iter().filter(|node| *node != first).collect();
    let to = cluster.node(others[0]).name();

    // Without fencing: killing it fails, and no other node starts it.
    let moved = cluster.sfha(others[1], &["--json", "failover", APP, "--to", &to]).unwrap();
    assert!(!moved.success(), "{moved:?}");
    let stuck = |node: usize| {
        status_on(&cluster, node).is_some_and(|seen| {
            seen.state == ServiceState::Failed
                && seen.problem.as_ref() == Some(&ResourceProblem::StopFailed)
                && seen.holder == Some(holder.clone())
        })
    };
    wait_until("the failure to be reported", MAX_WAIT, || cluster.all().into_iter().all(stuck))
        .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", status_on(&cluster, others[0])));
    let journal = cluster.node(first).journal(&["-u", "sfha.service", "-o", "cat"]).unwrap();
    for line in ["its processes are killed", "the unit runs in spite of being killed"] {
        assert!(journal.contains(line), "no {line} in\n{journal}");
    }
    stays("no other node starts it", Duration::from_secs(3), || {
        others.iter().all(|node| !runs(&cluster, *node)) && stuck(others[0])
    });
    let text = cluster.sfha(others[0], &["--lang", "en", "resources"]).unwrap().stdout;
    assert!(text.contains("failed to stop"), "{text}");

    // With fencing: the node is powered off, and only then does the service start elsewhere.
    let plant = Plant::build(&cluster);
    plant.configure(&cluster, quick());
    wait_until("its node to be powered off", MAX_WAIT, || !cluster.node(first).is_running())
        .unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
    assert_eq!(plant.cuts().len(), 1);
    assert_eq!(plant.cuts()[0].node, first);
    wait_until("the service to run elsewhere", MAX_WAIT, || {
        let on: Vec<usize> = others.iter().copied().filter(|node| runs(&cluster, *node)).collect();
        on.len() == 1
            && others.iter().all(|node| {
                status_on(&cluster, *node).is_some_and(|seen| {
                    seen.state == ServiceState::Active && seen.holder == Some(cluster.node(on[0]).name())
                })
            })
    })
    .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", status_on(&cluster, others[0])));
}

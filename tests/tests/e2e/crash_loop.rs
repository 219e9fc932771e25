//! A unit with `Restart=`, which systemd starts again by itself whenever it dies.

use std::time::Duration;

use sfha_proto::status::{ServiceState, ServiceStatus};
use sfha_tests::cluster::{Cluster, MAX_WAIT, UnixSignal};
use sfha_tests::lab::wait_until;

use crate::common::{configure, stays};

const UNIT: &str = "lab-loop.service";

const UNIT_FILE: &str = "[Service]\n\
    ExecStart=/bin/sh -c 'test -e /root/well || { sleep 1; exit 1; }; exec sleep infinity'\n\
    Restart=always\n\
    RestartSec=5\n";

/// Restarted without limit, and so quickly that its state hardly shows it.
const QUICK_UNIT: &str = "lab-quick.service";

const QUICK_UNIT_FILE: &str = "[Unit]\n\
    StartLimitIntervalSec=0\n\
    [Service]\n\
    ExecStart=/bin/sh -c 'test -e /root/well || { sleep 1; exit 1; }; exec sleep infinity'\n\
    Restart=always\n\
    RestartSec=0\n";

fn status_on(cluster: &Cluster, name: &str) -> Option<ServiceStatus> {
    cluster.look(2)?.services.into_iter().find(|service| service.name == name)
}

fn runs_on(cluster: &Cluster, name: &str, node: usize) -> bool {
    let holder = Some(cluster.node(node).name());
    status_on(cluster, name).is_some_and(|seen| seen.state == ServiceState::Active && seen.holder == holder)
}

#[test]
#[ignore = "needs the lab"]
fn a_service_that_dies_again_and_again_moves_though_systemd_restarts_it() {
    let cluster = Cluster::formed("crash-loop", 3).unwrap();
    for node in cluster.lab().nodes() {
        for (unit, text) in [(UNIT, UNIT_FILE), (QUICK_UNIT, QUICK_UNIT_FILE)] {
            node.write_file(&format!("/etc/systemd/system/{unit}"), text).unwrap();
        }
        node.sh("systemctl daemon-reload").unwrap();
    }
    for node in [1, 2] {
        cluster.node(node).write_file("/root/well", "").unwrap();
    }
    let services = [("app", UNIT), ("quick", QUICK_UNIT)];
    let each = services.map(|(name, unit)| format!("  - {{name: {name}, unit: {unit}, critical: true}}\n"));
    configure(&cluster, 0, &format!("services:\n{}", each.concat()));
    for (name, _) in services {
        wait_until("the service to move", MAX_WAIT, || runs_on(&cluster, name, 1))
            .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", status_on(&cluster, name)));
    }
    let state = cluster.node(0).exec(&["systemctl", "is-active", UNIT]).unwrap();
    assert_eq!(state.stdout.trim(), "inactive");

    // After one kill, systemd restarts it and it does not move.
    let before = cluster.unit_pid(1, UNIT).unwrap();
    cluster.signal(1, UNIT, UnixSignal::SIGKILL).unwrap();
    wait_until("systemd to start it again", MAX_WAIT, || {
        cluster.unit_pid(1, UNIT).is_ok_and(|now| now != before)
    })
    .unwrap();
    stays("the service", Duration::from_secs(2), || runs_on(&cluster, "app", 1));
    let restarts = cluster.node(1).exec_ok(&["systemctl", "show", "-P", "NRestarts", UNIT]).unwrap();
    assert_eq!(restarts.trim(), "1");
}

//! Misbehaving units, and a restart of systemd while the daemon runs.

use std::time::Duration;

use serde_json::Value;
use sfha_proto::status::{ResourceProblem, ServiceState, ServiceStatus};
use sfha_tests::cluster::{Cluster, MAX_WAIT, UnixSignal};
use sfha_tests::lab::wait_until;

use crate::common::{configure, stays};

/// Ignores SIGTERM, and systemd alone would wait forever.
const STUBBORN: &str =
    "[Service]\nExecStart=/bin/sh -c 'trap \"\" TERM; while :; do sleep 1; done'\nTimeoutStopSec=infinity\n";

/// Never finishes starting.
const SLOW: &str =
    "[Service]\nExecStartPre=/bin/sleep infinity\nExecStart=/bin/sleep infinity\nTimeoutStartSec=infinity\n";

/// A well-behaved unit.
const PLAIN: &str = "[Service]\nExecStart=/bin/sleep infinity\n";

/// Repairs what the check tests, and counts its runs.
const HELPER: &str =
    "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo once >>/root/helped; touch /root/well'\n";

const CONFIG: &str = "\
services:
  - {name: stubborn, unit: lab-stubborn, stop_timeout: 1s}
  - {name: slow, unit: lab-slow, start_timeout: 1s, stop_timeout: 1s}
  - {name: tolerated, unit: lab-tolerated, elsewhere: report}
health_checks:
  - {name: well, type: program, command: [/usr/bin/test, -e, /root/well], restart_service: lab-helper,
     interval: 200ms, successes_before_healthy: 1, failures_before_unhealthy: 2}
";

fn status_on(cluster: &Cluster, node: usize, name: &str) -> Option<ServiceStatus> {
    cluster.look(node)?.services.into_iter().find(|service| service.name == name)
}

fn runs(cluster: &Cluster, node: usize, unit: &str) -> bool {
    cluster.node(node).exec(&["systemctl", "is-active", unit]).is_ok_and(|output| output.success())
}

/// Waits until all nodes report a service as active on this node, and its unit runs there and nowhere else.
fn wait_on(cluster: &Cluster, name: &str, unit: &str, on: usize) {
    let holder = Some(cluster.node(on).name());
    let so = || {
        cluster.all().into_iter().all(|node| {
            status_on(cluster, node, name)
                .is_some_and(|seen| seen.state == ServiceState::Active && seen.holder == holder)
                && runs(cluster, node, unit) == (node == on)
        })
    };
    wait_until(&format!("{name} on {holder:?}"), MAX_WAIT, so)
        .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", status_on(cluster, on, name)));
}

#[test]
#[ignore = "needs the lab"]
fn misbehaving_units_are_killed_reported_or_left_alone_as_configured() {
    let cluster = Cluster::formed("units", 3).unwrap();
    for node in cluster.lab().nodes() {
        for (unit, text) in [("stubborn", STUBBORN), ("slow", SLOW), ("tolerated", PLAIN), ("helper", HELPER)]
        {
            node.write_file(&format!("/etc/systemd/system/lab-{unit}.service"), text).unwrap();
        }
        node.sh("touch /root/well; systemctl daemon-reload").unwrap();
    }
    configure(&cluster, 1, CONFIG);
    wait_on(&cluster, "stubborn", "lab-stubborn", 0);
    wait_on(&cluster, "tolerated", "lab-tolerated", 0);

    // A service that does not start in time fails, is reported, and does not run.
    wait_until("the start to time out", MAX_WAIT, || {
        status_on(&cluster, 2, "slow").is_some_and(|seen| {
            seen.state == ServiceState::Failed
                && seen.problem.as_ref() == Some(&ResourceProblem::StartTimedOut)
        })
    })
    .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", status_on(&cluster, 2, "slow")));
    let idle = ["systemctl", "show", "-P", "ActiveState", "lab-slow"];
    wait_until("its processes to be gone", MAX_WAIT, || {
        cluster.all().into_iter().all(|node| {
            let state = cluster.node(node).exec(&idle).unwrap().stdout;
            ["inactive", "failed"].contains(&state.trim())
        })
    })
    .unwrap();
    let text = cluster.sfha(0, &["--lang", "en", "resources"]).unwrap().stdout;
    assert!(text.contains("slow"), "{text}");

    // A service that ignores its stop is killed after its stop timeout, and only then starts elsewhere.
    let _: Value = cluster.ask(2, &["failover", "stubborn", "--to", "node2"]).unwrap();
    wait_on(&cluster, "stubborn", "lab-stubborn", 1);
    let journal = cluster.node(0).journal(&["-u", "sfha.service", "-o", "cat"]).unwrap();
    assert!(journal.contains("its processes are killed"), "{journal}");

    // With `elsewhere: report`, a unit that is started on another node is reported and keeps running.
    cluster.node(2).exec_ok(&["systemctl", "start", "lab-tolerated"]).unwrap();
    let elsewhere = |nodes: &[&str]| {
        cluster
            .all()
            .into_iter()
            .all(|node| status_on(&cluster, node, "tolerated").is_some_and(|seen| seen.elsewhere == nodes))
    };
    wait_until("the stray unit to be reported", MAX_WAIT, || elsewhere(&["node3"])).unwrap();
    stays("the stray", Duration::from_secs(1), || runs(&cluster, 2, "lab-tolerated"));
    cluster.node(2).exec_ok(&["systemctl", "stop", "lab-tolerated"]).unwrap();
    wait_until("the stray to be forgotten", MAX_WAIT, || elsewhere(&[])).unwrap();

    // A check that fails has its unit restarted, once.
    cluster.node(1).exec_ok(&["rm", "/root/well"]).unwrap();
    let helped = |node: usize| cluster.node(node).read_file("/root/helped").unwrap_or_default();
    wait_until("the unit to be restarted", MAX_WAIT, || helped(1) == "once\n").unwrap();
    stays("once", Duration::from_secs(1), || helped(1) == "once\n" && helped(0).is_empty());

    // systemd and D-Bus are restarted: nothing stops, and later changes are detected.
    for command in [&["systemctl", "daemon-reexec"][..], &["systemctl", "restart", "dbus"]] {
        let before = cluster.unit_pid(0, "lab-tolerated").unwrap();
        let _ = cluster.node(0).exec(command).unwrap();
        stays("the service", Duration::from_secs(1), || {
            status_on(&cluster, 2, "tolerated").is_some_and(|seen| seen.state == ServiceState::Active)
        });
        assert_eq!(cluster.unit_pid(0, "lab-tolerated").unwrap(), before, "{command:?}");
        let failures = || status_on(&cluster, 2, "tolerated").map_or(0, |seen| seen.failures);
        let count = failures();
        cluster.signal(0, "lab-tolerated", UnixSignal::SIGKILL).unwrap();
        wait_until("the crash to be detected", MAX_WAIT, || failures() > count).unwrap_or_else(|error| {
            panic!("after {command:?}: {error:#}\n{:#?}", status_on(&cluster, 2, "tolerated"));
        });
        // An operator has repaired it.
        let _: Value = cluster.ask(2, &["failover", "tolerated", "--to", "node3"]).unwrap();
        wait_on(&cluster, "tolerated", "lab-tolerated", 2);
        let _: Value = cluster.ask(2, &["failover", "tolerated", "--to", "node1"]).unwrap();
        wait_on(&cluster, "tolerated", "lab-tolerated", 0);
    }
    cluster.check_journals(&cluster.all()).unwrap();
}

/// Units of every common kind, with a way to break the first.
const KINDS: [(&str, &str); 4] = [
    (
        "lab-web.service",
        "[Service]\nExecStart=/bin/sh -c 'test ! -e /root/broken && exec sleep infinity'\n\
         [Install]\nWantedBy=multi-user.target\n",
    ),
    ("lab-once.service", "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo once >>/root/once'\n"),
    (
        "lab-fork.service",
        "[Service]\nType=forking\nPIDFile=/run/lab-fork.pid\n\
         ExecStart=/bin/sh -c 'sleep infinity & echo $! >/run/lab-fork.pid'\n",
    ),
    ("lab-each@.service", "[Service]\nExecStart=/bin/sleep infinity\n"),
];

#[test]
#[ignore = "needs the lab"]
fn services_added_by_command_survive_crashes_and_can_be_cleaned_up() {
    let cluster = Cluster::formed("kinds", 3).unwrap();
    for node in cluster.lab().nodes() {
        for (unit, text) in KINDS {
            node.write_file(&format!("/etc/systemd/system/{unit}"), text).unwrap();
        }
        node.sh("systemctl daemon-reload; systemctl enable lab-web").unwrap();
    }
    let removed =
        "systemctl disable lab-web; rm /etc/systemd/system/lab-web.service; systemctl daemon-reload";
    cluster.node(2).sh(removed).unwrap();

    // It never runs on a node without its unit, and systemd starts it at boot on no node.
    let told = cluster.sfha(0, &["--lang", "en", "service", "add", "web", "lab-web"]).unwrap().stdout;
    assert!(told.contains("running on node1") && told.contains("at boot"), "{told}");
    wait_on(&cluster, "web", "lab-web", 0);
    wait_until("the missing unit to be reported", MAX_WAIT, || {
        status_on(&cluster, 1, "web").is_some_and(|seen| seen.without_unit == ["node3"])
    })
    .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", status_on(&cluster, 1, "web")));
    let at_boot = |node: usize| {
        cluster.node(node).exec(&["systemctl", "is-enabled", "lab-web"]).unwrap().stdout.trim().to_owned()
    };
    wait_until("the unit to be disabled", MAX_WAIT, || {
        [0, 1].iter().all(|node| at_boot(*node) == "disabled")
    })
    .unwrap();
    cluster.node(0).exec_ok(&["systemctl", "enable", "lab-web"]).unwrap();
    let doctor = cluster.node(0).exec(&["sfha", "--lang", "en", "doctor"]).unwrap().stdout;
    assert!(doctor.contains("lab-web.service is enabled at boot."), "{doctor}");

    // It is restarted after a crash. Broken everywhere, it fails on both nodes that have it.
    let pid = cluster.unit_pid(0, "lab-web").unwrap();
    cluster.signal(0, "lab-web", UnixSignal::SIGKILL).unwrap();
    wait_until("the restart", MAX_WAIT, || {
        cluster.unit_pid(0, "lab-web").is_ok_and(|now| now != 0 && now != pid)
            && status_on(&cluster, 1, "web")
                .is_some_and(|seen| seen.state == ServiceState::Active && seen.failures == 1)
    })
    .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", status_on(&cluster, 1, "web")));
    for node in cluster.lab().nodes() {
        node.write_file("/root/broken", "").unwrap();
    }
    cluster.signal(0, "lab-web", UnixSignal::SIGKILL).unwrap();
    wait_until("the service to fail", MAX_WAIT, || {
        status_on(&cluster, 2, "web").is_some_and(|seen| {
            seen.state == ServiceState::Failed && seen.holder.is_none() && seen.failures >= 6
        })
    })
    .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", status_on(&cluster, 2, "web")));
    let told = cluster.sfha(1, &["--lang", "en", "status"]).unwrap().stdout;
    assert!(told.contains("sfha service cleanup web"), "{told}");
    for node in cluster.lab().nodes() {
        node.sh("rm /root/broken").unwrap();
    }
    let _: Value = cluster.ask(2, &["service", "cleanup", "web"]).unwrap();
    wait_on(&cluster, "web", "lab-web", 0);
    assert_eq!(status_on(&cluster, 1, "web").unwrap().failures, 0);

    a_oneshot_unit_runs_once_at_each_start(&cluster);

    // One that may not move stays down where it failed, until an operator starts it there.
    let stays_down = ["service", "add", "fork", "lab-fork", "--critical=no", "--restarts", "0"];
    let _: Value = cluster.ask(0, &stays_down).unwrap();
    let _: Value = cluster.ask(0, &["service", "add", "each", "lab-each@one"]).unwrap();
    wait_on(&cluster, "fork", "lab-fork", 0);
    wait_on(&cluster, "each", "lab-each@one", 0);
    cluster.signal(0, "lab-fork", UnixSignal::SIGKILL).unwrap();
    wait_until("the forking unit to fail", MAX_WAIT, || {
        status_on(&cluster, 2, "fork").is_some_and(|seen| seen.state == ServiceState::Failed)
    })
    .unwrap();
    let _: Value = cluster.ask(2, &["failover", "fork", "--to", "node1"]).unwrap();
    wait_on(&cluster, "fork", "lab-fork", 0);
    cluster.check_journals(&cluster.all()).unwrap();
}

fn a_oneshot_unit_runs_once_at_each_start(cluster: &Cluster) {
    let _: Value = cluster.ask(1, &["service", "add", "once", "lab-once"]).unwrap();
    let once = |node: usize| {
        let holder = Some(cluster.node(node).name());
        let runs = cluster.node(node).read_file("/root/once").unwrap_or_default();
        let seen = status_on(cluster, 2, "once");
        runs == "once\n"
            && seen.is_some_and(|seen| seen.state == ServiceState::Active && seen.holder == holder)
    };
    wait_until("the oneshot unit", MAX_WAIT, || once(0)).unwrap();
    stays("once", Duration::from_secs(1), || once(0));
    let _: Value = cluster.ask(1, &["failover", "once", "--to", "node2"]).unwrap();
    wait_until("the oneshot unit to move", MAX_WAIT, || once(1)).unwrap();
}

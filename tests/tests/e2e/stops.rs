//! A service starts on another node only after its stop is proven, and stops in order when its node shuts down.

use std::collections::BTreeMap;

use serde_json::Value;
use sfha_proto::status::ServiceStatus;
use sfha_tests::cluster::{Cluster, MAX_WAIT, UnixSignal};
use sfha_tests::lab::wait_until;

use crate::common::configure;

/// Name, unit, and a command that succeeds while its work runs on a node.
const HARD_TO_STOP: [(&str, &str, &str); 5] = [
    (
        "client",
        "ExecStart=systemd-run --wait --unit=client-work sleep infinity",
        "systemctl is-active client-work",
    ),
    (
        "disk",
        "Type=oneshot\nRemainAfterExit=yes\nExecStart=mount -t tmpfs tmpfs /mnt\nExecStop=umount /mnt",
        "mountpoint /mnt",
    ),
    (
        "project",
        "ExecStart=systemd-run --wait --unit=project-work sleep infinity\n\
         ExecStop=sh -c 'until test -e /root/ended; do sleep 0.1; done; systemctl stop project-work'",
        "systemctl is-active project-work",
    ),
    (
        "session",
        "ExecStart=su - daemon -s /bin/sh -c 'setsid /usr/local/bin/in-session infinity & wait'",
        "pgrep -x in-session",
    ),
    (
        "workers",
        "KillMode=process\nExecStart=sh -c '/usr/local/bin/worker infinity & wait'",
        "pgrep -x worker",
    ),
];

/// Ends by itself, so that its `ExecStop=` fails.
const QUITS: &str = "ExecStart=sh -c 'until test -e /root/quit; do sleep 0.1; done'\nExecStop=kill $MAINPID";

fn install(cluster: &Cluster, name: &str, lines: &str) {
    for node in cluster.lab().nodes() {
        node.write_file(&format!("/etc/systemd/system/{name}.service"), &format!("[Service]\n{lines}\n"))
            .unwrap();
    }
}

fn services(cluster: &Cluster, node: usize) -> Vec<ServiceStatus> {
    cluster.look(node).map(|status| status.services).unwrap_or_default()
}

/// Waits until `node` reports this for the services: state and holder, then why a stop has failed.
fn wait_seen(cluster: &Cluster, node: usize, expected: &[(&str, &str)]) {
    let seen = || -> BTreeMap<String, String> {
        let line = |service: ServiceStatus| {
            let reasons = service.remains.values().map(|remains| format!(" {:?}", remains.reason));
            let (holder, reasons) = (service.holder.unwrap_or_default(), reasons.collect::<String>());
            (service.name, format!("{} {holder}{reasons}", service.state))
        };
        services(cluster, node).into_iter().map(line).collect()
    };
    let fits = || {
        let seen = seen();
        expected.iter().all(|(name, line)| seen.get(*name).is_some_and(|seen| seen == line))
    };
    wait_until("the services", MAX_WAIT, fits)
        .unwrap_or_else(|error| panic!("{error:#}\nexpected {expected:?}\nseen {:#?}", seen()));
}

/// The services of [`HARD_TO_STOP`] whose work runs on a node.
fn at_work(cluster: &Cluster, node: usize) -> Vec<&'static str> {
    let runs = HARD_TO_STOP.iter().filter(|(_, _, runs)| cluster.node(node).sh(runs).is_ok());
    runs.map(|(name, ..)| *name).collect()
}

#[test]
#[ignore = "needs the lab"]
fn a_service_whose_stop_is_not_proven_starts_nowhere_else_until_it_is() {
    let cluster = Cluster::formed("stops", 2).unwrap();
    let (first, all) = (cluster.node(0), HARD_TO_STOP.map(|(name, ..)| name));
    let mut config = "services:\n  - {name: quits, unit: quits, critical: true, restarts: 0}\n".to_owned();
    install(&cluster, "quits", QUITS);
    for (name, lines, _) in HARD_TO_STOP {
        install(&cluster, name, lines);
        config += &format!("  - {{name: {name}, unit: {name}, stop_timeout: 1s}}\n");
    }
    for node in cluster.lab().nodes() {
        node.sh("cp /bin/sleep /usr/local/bin/worker; cp /bin/sleep /usr/local/bin/in-session; \
                 systemctl unmask systemd-logind; systemctl daemon-reload; systemctl start systemd-logind")
            .unwrap();
    }
    configure(&cluster, 0, &config);
    wait_seen(&cluster, 1, &all.map(|name| (name, "active node1")));
    wait_until("their work", MAX_WAIT, || at_work(&cluster, 0) == all).unwrap();

    // A service that fails by itself and leaves nothing behind moves.
    wait_seen(&cluster, 1, &[("quits", "active node1")]);
    first.write_file("/root/quit", "").unwrap();
    wait_seen(&cluster, 1, &[("quits", "active node2")]);

    first.sh("systemd-run --unit=busy --service-type=exec --working-directory=/mnt sleep infinity").unwrap();
    let doctor = cluster.sfha(0, &["--json", "doctor"]).unwrap().json().unwrap();
    let moved = cluster.sfha(1, &["--lang", "en", "failover", "disk"]).unwrap();
    let _: Value = cluster.ask(1, &["standby", "node1"]).unwrap();
    // The workers were killed. The other services still run.
    let stuck = [
        ("client", "failed node1 ClientKilled"),
        ("disk", "failed node1 CommandFailed"),
        ("project", "failed node1 Stopping"),
        ("session", "failed node1 Running"),
        ("workers", "active node2"),
    ];
    wait_seen(&cluster, 1, &stuck);
    assert_eq!(at_work(&cluster, 0), all[..4]);
    assert!(!moved.success() && moved.stderr.contains("sfha service cleanup disk"), "{moved:?}");
    let status = cluster.sfha(1, &["--lang", "en", "status"]).unwrap().stdout;
    assert!(status.contains("in-session") && status.contains("sfha service cleanup client"), "{status}");
    let is_uncovered =
        |found: &Value| found["details"]["name"] == "session" && found["details"]["why"] == "escaped";
    assert!(doctor["findings"].as_array().unwrap().iter().any(is_uncovered), "{doctor:#}");

    // Neither systemd nor the daemon remembers the failure now. A cleanup does not make processes end.
    first.sh("systemctl reset-failed").unwrap();
    let daemon = cluster.unit_pid(0, "sfha.service").unwrap();
    cluster.signal(0, "sfha.service", UnixSignal::SIGKILL).unwrap();
    wait_until("another daemon", MAX_WAIT, || {
        cluster.unit_pid(0, "sfha.service").is_ok_and(|now| now != 0 && now != daemon)
    })
    .unwrap();
    wait_seen(&cluster, 0, &stuck);
    let _: Value = cluster.ask(1, &["service", "cleanup", "project"]).unwrap();
    wait_until("the workers", MAX_WAIT, || at_work(&cluster, 1) == ["workers"]).unwrap();

    // If sfha can verify the stop, the service moves by itself. The others need an operator's confirmation.
    first.sh("touch /root/ended; pkill -x in-session; systemctl stop busy client-work; umount /mnt").unwrap();
    wait_seen(&cluster, 1, &[("project", "active node2"), ("session", "active node2"), stuck[0], stuck[1]]);
    for name in ["client", "disk"] {
        let _: Value = cluster.ask(1, &["service", "cleanup", name]).unwrap();
    }
    wait_seen(&cluster, 1, &all.map(|name| (name, "active node2")));
    assert_eq!(at_work(&cluster, 0), [] as [&str; 0]);
    cluster.down().unwrap();
}

/// Like `drbdadm secondary`, it cannot stop while the file system is mounted.
const DEVICE: &str = "Type=oneshot\nRemainAfterExit=yes\nExecStart=true\n\
    ExecStop=sh -c 'if mountpoint -q /srv; then echo device in use; false; else echo device; fi >>/root/stops'";

/// Its server is in another unit, as that of Debian's `postgresql.service`.
const APP: &str = "Type=oneshot\nRemainAfterExit=yes\nExecStart=true\n[Unit]\nWants=server.service";
const SERVER: &str = "WorkingDirectory=/srv\nExecStart=sleep infinity\n\
    ExecStop=sh -c 'echo server >>/root/stops'\n[Unit]\nPartOf=app.service\nBefore=app.service";

/// Stops before the others, the timer too, and takes its time.
const FRONT: &str = "ExecStart=sleep infinity\n\
    ExecStop=sh -c 'sleep 0.5; systemctl is-active job.timer && echo front >>/root/stops'";

#[test]
#[ignore = "needs the lab"]
fn a_node_that_shuts_down_stops_its_services_in_order_and_hands_them_over() {
    let cluster = Cluster::formed("shutdown", 2).unwrap();
    for (name, lines) in
        [("device", DEVICE), ("app", APP), ("server", SERVER), ("front", FRONT), ("job", "ExecStart=true")]
    {
        install(&cluster, name, lines);
    }
    // Its socket never starts it, so systemd has no job for it at shutdown.
    install(&cluster, "idle", "ExecStart=sleep infinity");
    for node in cluster.lab().nodes() {
        node.write_file("/etc/systemd/system/srv.mount", "[Mount]\nWhat=tmpfs\nWhere=/srv\nType=tmpfs\n")
            .unwrap();
        node.write_file("/etc/systemd/system/idle.socket", "[Socket]\nListenDatagram=7007\n").unwrap();
        node.write_file("/etc/systemd/system/job.timer", "[Timer]\nOnActiveSec=1d\n").unwrap();
        node.sh("systemctl daemon-reload").unwrap();
    }
    configure(
        &cluster,
        0,
        "services:\n  - {name: device, unit: device}\n  - {name: files, unit: srv.mount, stop_timeout: 2s, with: [device]}\n  \
         - {name: app, unit: app, with: [files]}\n  - {name: front, unit: front, with: [app, job]}\n  \
         - {name: idle, unit: idle.socket, stop_timeout: 2s}\n  - {name: job, unit: job.timer, with: [device]}\n",
    );
    let all = ["device", "files", "app", "front", "idle", "job"];
    wait_seen(&cluster, 1, &all.map(|name| (name, "active node1")));
    cluster.node(0).shutdown().unwrap();
    let stops = std::fs::read_to_string(cluster.node(0).disk().join("root/stops")).unwrap();
    assert_eq!(stops, "front\nserver\ndevice\n", "{:#?}", services(&cluster, 1));
    wait_seen(&cluster, 1, &all.map(|name| (name, "active node2")));

    // A mount that fstab has at boot cannot be disabled, so it is reported.
    let reported = |options: &str| {
        let line = format!("echo 'tmpfs /mnt tmpfs {options}' >/etc/fstab; systemctl daemon-reload");
        cluster.node(1).sh(&line).unwrap();
        cluster.sfha(1, &["--json", "doctor"]).unwrap().stdout.contains("service-unit-generated")
    };
    assert!(!reported("noauto"));
    let _: Value = cluster.ask(1, &["service", "add", "more", "mnt.mount"]).unwrap();
    wait_until("the report", MAX_WAIT, || reported("defaults")).unwrap();
    assert!(!reported("noauto"));
    cluster.down().unwrap();
}

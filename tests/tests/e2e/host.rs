//! What other programs of a server do to a node: NetworkManager, needrestart, upgrades of packages, a boot.

use serde_json::Value;
use sfha_tests::cluster::{Cluster, MAX_WAIT, NOTED_UNIT, VIP, install_in};
use sfha_tests::lab::wait_until;

use crate::common::{WEB, Watched, configure};

/// The VIP, and a service beside it.
fn with_service(label: &str) -> Watched {
    let watched = Watched::new(label, 3);
    watched.cluster.install_noted().unwrap();
    let _: Value = watched.cluster.ask(0, &["service", "add", "app", NOTED_UNIT, "--with", WEB]).unwrap();
    watched
}

#[test]
#[ignore = "needs the lab"]
fn network_manager_and_needrestart_keep_off() {
    let watched = with_service("keep-off");
    let (cluster, holder) = (&watched.cluster, watched.holder());
    let node = cluster.node(holder);
    install_in(node, "network-manager").unwrap();
    let own = "[main]\ndns=none\n[keyfile]\nunmanaged-devices+=interface-name:eth0\n";
    node.write_file("/etc/NetworkManager/conf.d/lab.conf", own).unwrap();
    node.sh("systemctl start NetworkManager; nm-online --quiet --wait-for-startup").unwrap();
    assert!(node.sh("nmcli --terse --fields DEVICE,STATE device").unwrap().contains("wg-sfha:unmanaged"));
    node.sh("nmcli networking off; nmcli networking on").unwrap();

    install_in(node, "needrestart").unwrap();
    node.write_file("/etc/systemd/system/other.service", "[Service]\nExecStart=/usr/bin/sleep infinity\n")
        .unwrap();
    node.sh("systemctl start other").unwrap();
    let units = ["sfha", "sfha-guard", "corosync", NOTED_UNIT];
    let pids = || {
        (
            units.map(|unit| cluster.unit_pid(holder, unit).unwrap()),
            cluster.unit_pid(holder, "other").unwrap(),
        )
    };
    let before = pids();
    node.sh("cd /usr/lib/$(uname -m)-linux-gnu; cp -a libc.so.6 new; mv new libc.so.6; needrestart -l -r a")
        .unwrap();
    wait_until("needrestart to restart another service", MAX_WAIT, || {
        cluster.unit_pid(holder, "other").is_ok_and(|pid| pid != before.1)
    })
    .unwrap();
    assert_eq!(pids().0, before.0);
    assert_eq!(watched.finish().1.holdings.len(), 1, "the VIP never moved");
}

#[test]
#[ignore = "needs the lab"]
fn a_restart_of_corosync_hands_the_resources_over_first() {
    let watched = with_service("corosync-up");
    let (cluster, holder) = (&watched.cluster, watched.holder());
    // As the package's postinst does.
    cluster.node(holder).sh("systemctl restart corosync").unwrap();
    let next = watched.served_by_one_of(&watched.others(holder));
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    let history: Value = cluster.ask(next, &["history"]).unwrap();
    let kinds: Vec<&str> =
        history["events"].as_array().unwrap().iter().filter_map(|it| it["kind"].as_str()).collect();
    let last = |kind| kinds.iter().rposition(|it| *it == kind);
    let loss = last("node-lost").or(last("daemon-lost")).unwrap_or(kinds.len());
    assert!(
        ["vip-moved", "service-moved"].iter().all(|kind| last(kind).is_some_and(|at| at < loss)),
        "{kinds:?}"
    );
    let is_ready = || cluster.node(holder).sh("systemctl is-active sfha-handover").is_ok();
    wait_until("the next handover to be prepared", MAX_WAIT, is_ready).unwrap();
    watched.finish();
}

#[test]
#[ignore = "needs the lab"]
fn nonlocal_bind_applies_at_boot_and_an_upgrade_does_not_start_a_service() {
    let cluster = Cluster::formed("at-boot", 1).unwrap();
    let node = cluster.node(0);
    cluster.install_noted().unwrap();
    let script = NOTED_UNIT.trim_end_matches(".service");
    let header = "#!/bin/sh\n### BEGIN INIT INFO\n# Provides: app\n# Default-Start: 2 3 4 5\n# Default-Stop:\n### END INIT INFO\n";
    node.write_file(&format!("/etc/init.d/{script}"), header).unwrap();
    node.sh(&format!(
        "chmod 755 /etc/init.d/{script}; update-rc.d {script} defaults; ls /etc/rc5.d/S??{script}"
    ))
    .unwrap();
    let _: Value = cluster.ask(0, &["service", "add", "app", NOTED_UNIT]).unwrap();
    let is_disabled = || node.sh(&format!("ls /etc/rc5.d/K??{script}")).is_ok();
    wait_until("the init script to be disabled", MAX_WAIT, is_disabled).unwrap();

    configure(&cluster, 0, &format!("vips:\n  - {{name: web, ip: {VIP}, nonlocal_bind: true}}\n"));
    let has_file = || node.read_file("/etc/sysctl.d/60-sfha.conf").is_ok();
    wait_until("the file for the next boot", MAX_WAIT, has_file).unwrap();
    // It matters most on a node that does not have the VIP.
    node.sh("sfha standby --yes").unwrap();
    let is_set = || node.sh("cat /proc/sys/net/ipv4/ip_nonlocal_bind").unwrap().trim() == "1";
    let clear = "echo 0 >/proc/sys/net/ipv4/ip_nonlocal_bind";
    node.sh(clear).unwrap();
    wait_until("the setting to be restored", MAX_WAIT, is_set).unwrap();
    node.sh(&format!(
        "systemctl stop sfha; {clear}; /lib/systemd/systemd-sysctl --prefix=/net/ipv4/ip_nonlocal_bind"
    ))
    .unwrap();
    assert!(is_set(), "without the daemon");
    node.sh("systemctl start sfha").unwrap();
    cluster.wait_in_step(&[0], MAX_WAIT).unwrap();
    node.sh("sfha vip remove web").unwrap();
    wait_until("the file to be removed", MAX_WAIT, || !has_file()).unwrap();
}

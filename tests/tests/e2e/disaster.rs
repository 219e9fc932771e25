//! `sfha doctor`, `report` and `backup`: diagnosing a node, and recovering a cluster that has lost most or all nodes.

use std::time::Duration;

use serde_json::Value;
use sfha_tests::cluster::{Cluster, MAX_WAIT, VIP};
use sfha_tests::lab::wait_until;

const BACKUP: &str = "/root/node1.backup";

/// Deletes all cluster files of a node, as the loss of its disk would.
pub const WIPE_NODE: &str = "systemctl disable --quiet --now sfha; systemctl stop corosync sfha-wg
    ip link del wg-sfha 2>/dev/null || true
    rm -rf /etc/sfha /var/lib/sfha /run/sfha/* /etc/corosync/corosync.conf /etc/corosync/authkey /var/lib/corosync/*";

#[test]
#[ignore = "needs the lab"]
fn a_cluster_that_lost_every_node_comes_back_from_the_backup_of_one() {
    let cluster = Cluster::formed("disaster", 3).unwrap();
    cluster.vip_add(0, "web", VIP).unwrap();
    cluster.wait_active("web", &[0, 1, 2], MAX_WAIT).unwrap();
    check_doctor(&cluster);
    check_report(&cluster);
    check_log(&cluster);

    let made: Value = cluster.ask(0, &["backup", BACKUP]).unwrap();
    assert_eq!((&made["cluster"], &made["node"]), (&"prod".into(), &"node1".into()));
    let node = cluster.node(0);
    assert_eq!(node.sh(&format!("stat -c %a {BACKUP}")).unwrap().trim(), "600");
    let _: Value = cluster.ask(0, &["backup", BACKUP]).unwrap();
    let again = cluster.sfha(0, &["backup", "/etc/sfha/config.yml", "--json"]).unwrap();
    assert_eq!((again.code, again.json().unwrap()["error"]["code"].as_str()), (1, Some("file-write")));
    // Another node's backup is refused.
    let strange = node.read_file(BACKUP).unwrap();
    cluster.node(1).write_file(BACKUP, &strange).unwrap();
    let refused = cluster.sfha(1, &["restore", BACKUP, "--yes", "--json"]).unwrap();
    assert_eq!(refused.json().unwrap()["error"]["code"], "already-configured", "{refused:?}");

    for lost in cluster.all() {
        cluster.node(lost).sh(WIPE_NODE).unwrap();
    }
    let unasked = cluster.sfha(0, &["restore", BACKUP, "--alone", "--json"]).unwrap();
    assert_eq!(unasked.json().unwrap()["error"]["code"], "needs-yes");
    let restored: Value = cluster.ask(0, &["restore", BACKUP, "--alone", "--yes"]).unwrap();
    assert_eq!(restored["nodes"], serde_json::json!(["node1"]));
    // It serves before any other node is back.
    assert_eq!(cluster.wait_active("web", &[0], MAX_WAIT).unwrap(), 0);
    for back in [1, 2] {
        let token = cluster.token(0).unwrap().token;
        cluster.join(back, &token).unwrap();
    }
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    let status = cluster.status(2).unwrap();
    assert_eq!((status.quorum.votes, status.quorum.expected), (Some(3), Some(3)));
    // Node ids are never reused.
    let ids: Vec<u32> = status.nodes.iter().map(|node| node.id).collect();
    assert_eq!(ids, [1, 4, 5]);

    check_restore_in_place(&cluster);
    cluster.down().unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn the_last_surviving_node_continues_alone_and_readmits_the_others() {
    let cluster = Cluster::formed("survivor", 3).unwrap();
    cluster.vip_add(0, "web", VIP).unwrap();
    cluster.wait_active("web", &[0, 1, 2], MAX_WAIT).unwrap();
    let watcher = cluster.lab().watch_address(crate::common::vip()).unwrap();
    for lost in [0, 1] {
        cluster.node(lost).cut().unwrap();
    }
    let without = || cluster.look(2).is_some_and(|status| !status.quorum.quorate);
    wait_until("the survivor to have no quorum", MAX_WAIT, without).unwrap();

    // As on the page on operations.
    let _: Value = cluster.ask(2, &["backup", "/root/survivor"]).unwrap();
    let restored: Value = cluster.ask(2, &["restore", "/root/survivor", "--alone", "--yes"]).unwrap();
    assert_eq!(restored["nodes"], serde_json::json!(["node3"]));
    assert_eq!(cluster.wait_active("web", &[2], MAX_WAIT).unwrap(), 2);
    for back in [0, 1] {
        // It returns with the old cluster's state: alone it has no quorum, and the survivor does not know it.
        cluster.node(back).boot().unwrap();
        wait_until("the machine's daemon", MAX_WAIT, || cluster.look(back).is_some()).unwrap();
        let _: Value = cluster.ask(back, &["leave", "--force", "--yes"]).unwrap();
        let token = cluster.token(2).unwrap().token;
        cluster.join(back, &token).unwrap();
    }
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    assert_eq!(cluster.wait_active("web", &[0, 1, 2], MAX_WAIT).unwrap(), 2, "nothing moved");
    assert_eq!(watcher.finish().unwrap().two_holders, Duration::ZERO);
    cluster.down().unwrap();
}

/// One node of a running cluster loses its disk and is restored.
fn check_restore_in_place(cluster: &Cluster) {
    let _: Value = cluster.ask(1, &["backup", "/root/again"]).unwrap();
    cluster.node(1).sh(WIPE_NODE).unwrap();
    let _: Value = cluster.ask(1, &["restore", "/root/again", "--yes"]).unwrap();
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    assert_eq!(cluster.status(1).unwrap().nodes.len(), 3);
}

/// Checks the daemon's log, in the journal and on a terminal.
fn check_log(cluster: &Cluster) {
    let logs = cluster.sfha(1, &["logs"]).unwrap().ok().unwrap();
    assert!(logs.contains("sfhad"), "{logs}");
    let node = cluster.node(1);
    node.exec_ok(&["systemctl", "stop", "sfha"]).unwrap();
    assert!(cluster.look(1).is_none());
    let mut run = node.spawn(&["timeout", "20", "sfha", "run"]).unwrap();
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    run.wait(MAX_WAIT).unwrap();
    node.exec_ok(&["systemctl", "start", "sfha"]).unwrap();
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
}

fn check_doctor(cluster: &Cluster) {
    let doctor = || -> Value {
        let output = cluster.sfha(1, &["doctor", "--json"]).unwrap();
        output.json().unwrap_or_else(|error| panic!("{error}: {output:?}"))
    };
    let errors = |found: &Value| -> Vec<String> {
        let all = found["findings"].as_array().unwrap();
        all.iter().filter(|f| f["level"] == "error").map(|f| f["code"].as_str().unwrap().to_owned()).collect()
    };
    // Paths are measured for some seconds before all of them are known.
    let well = wait_until("node2 has no error", Duration::from_secs(20), || errors(&doctor()).is_empty());
    assert!(well.is_ok(), "{}", doctor());
    let codes = doctor()["findings"].to_string();
    for code in
        ["corosync", "files", "units", "daemon", "quorum", "port-ours", "paths-direct", "clocks-agree", "mtu"]
    {
        assert!(codes.contains(&format!("\"code\":\"{code}\"")), "no {code} in {codes}");
    }
    let node = cluster.node(1);
    node.sh("chmod 644 /etc/sfha/cluster.key").unwrap();
    assert_eq!(errors(&doctor()), ["file-open"]);
    let said = cluster.sfha(1, &["doctor", "--lang", "en"]).unwrap();
    assert_eq!(said.code, 1);
    assert!(said.stdout.contains("chmod 0600 /etc/sfha/cluster.key"), "{said:?}");
    node.sh("chmod 600 /etc/sfha/cluster.key").unwrap();
}

/// The secret part of a webhook's URL.
const HOOK_PATH: &str = "/services/T024BE7LD/Zx81Kq";

fn check_report(cluster: &Cluster) {
    let node = cluster.node(0);
    // Even a key that was pasted in the wrong place stays out of the report.
    let hook =
        format!("hooks: [{{name: chat, on: [fencing-storm], webhook: 'https://127.0.0.1:9{HOOK_PATH}'}}]");
    node.sh(&format!("echo \"{hook}\" >>/etc/sfha/config.yml")).unwrap();
    node.sh("printf '# %s\n' $(cat /etc/sfha/cluster.key) >>/etc/sfha/config.yml").unwrap();
    for command in [&["status", "--json"][..], &["reload", "--json"]] {
        let shown = cluster.sfha(0, command).unwrap();
        assert!(shown.code == 0 && !shown.stdout.contains(HOOK_PATH), "{shown:?}");
    }
    let written: Value = cluster.ask(0, &["report", "/root/report.tar.gz"]).unwrap();
    assert!(written["parts"].as_u64().unwrap() > 20, "{written}");
    let list =
        node.sh("cd /root; stat -c %a report.tar.gz; tar tzf report.tar.gz; tar xzf report.tar.gz").unwrap();
    for part in
        ["600", "sfha-report-node1/doctor.json", "files/config.yml", "files/state.json", "journal.txt"]
    {
        assert!(list.contains(part), "no {part} in {list}");
    }
    let status: Value =
        serde_json::from_str(&node.read_file("/root/sfha-report-node1/status.json").unwrap()).unwrap();
    assert_eq!(status["quorum"]["quorate"], true, "{status}");
    let found = node
        .sh("cd /root/sfha-report-node1
             for key in $(cat /etc/sfha/cluster.key /etc/sfha/wireguard/private.key) $(base64 -w0 /etc/corosync/authkey); do
                 grep -rlF -e \"$key\" . || true
             done
             grep -rlF HOOK_PATH . || true
             grep -c . journal.txt"
            .replace("HOOK_PATH", HOOK_PATH)
            .as_str())
        .unwrap();
    let lines: Vec<&str> = found.lines().collect();
    assert_eq!(lines.len(), 1, "a secret is in {lines:?}");
    assert!(lines[0].parse::<u32>().unwrap() > 10, "the journal is empty");
    node.sh("sed -i '$d' /etc/sfha/config.yml && sed -i '$d' /etc/sfha/config.yml").unwrap();
}

/// Settings with passwords. All begin with `pw-`, and are too short to be searched for in the output of programs.
const WITH_PASSWORDS: &str = "
logging: {level: debug}
health_checks:
  - {name: runs, type: program, command: [/bin/sh, -c, 'sleep 600; :', -ppw-arg], timeout: 10m, interval: 100ms}
  - {name: prints, type: program, command: [/bin/ls, /pw-out], interval: 1s}
  - {name: page, type: http, url: 'http://127.0.0.1:9/pw-path?p=pw-get', body: pw-body}
services:
  - {name: db, type: ocf, agent: 'heartbeat:Dummy', parameters: {fake: pw-ocf}} # was pw-old
";

#[test]
#[ignore = "needs the lab"]
fn a_report_has_no_password_wherever_it_was_written() {
    let cluster = Cluster::formed("report", 1).unwrap();
    let node = cluster.node(0);
    let config = node.read_file("/etc/sfha/config.yml").unwrap() + WITH_PASSWORDS;
    node.write_file("/etc/sfha/config.yml", &config).unwrap();
    node.sh("mkdir /etc/systemd/system/sfha.service.d
             printf '[Service]\\nEnvironment=DB=pw-env\\n' >/etc/systemd/system/sfha.service.d/own.conf
             systemctl daemon-reload; sfha reload; systemctl restart sfha
             ! systemd-run --wait /bin/false -ppw-unit")
        .unwrap();
    let checked = "pgrep -f 'p[w]-arg' && journalctl -u sfha | grep -q 'program failed'";
    wait_until("the checks to run", MAX_WAIT, || node.sh(checked).is_ok()).unwrap();
    let leaks = || {
        let script = "cd /root; rm -rf r.tgz sfha-report-*; sfha report r.tgz >/dev/null; tar xzf r.tgz
                      grep -ro 'pw-[a-z]*' sfha-report-* | sort -u";
        node.sh(script).unwrap()
    };
    assert_eq!(leaks(), "");
    for file in ["config.yml", "state.json", "config-base.json"] {
        let text = node.read_file(&format!("/root/sfha-report-node1/files/{file}")).unwrap();
        for stays in ["/bin/ls", "http://127.0.0.1:9/", "heartbeat:Dummy", "fake"] {
            assert!(text.contains(stays), "no {stays} in {file}: {text}");
        }
    }

    // The daemon logs why it cannot use the file.
    node.write_file("/etc/sfha/config.yml", &config.replace("-ppw-arg]", "-ppw-arg")).unwrap();
    node.sh("systemctl restart sfha || true").unwrap();
    wait_until("the error", MAX_WAIT, || node.sh("journalctl -u sfha | grep -q file-invalid").is_ok())
        .unwrap();
    assert_eq!(leaks(), "");
    cluster.down().unwrap();
}

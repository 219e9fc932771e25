//! Settings that are changed by commands, exported, and applied again.

use std::collections::BTreeSet;

use serde_json::Value;
use sfha_tests::cluster::{Cluster, MAX_WAIT, VIP};
use sfha_tests::database::wait_in_sync;
use sfha_tests::lab::{LabOptions, wait_until};

const CONFIG: &str = "/etc/sfha/config.yml";

const PREPARE: &str = r"mkdir /srv/app /srv/more; hostname >/srv/more/origin
    printf '[Service]\nExecStart=/usr/bin/python3 -m http.server 8080 -b 127.0.0.1 -d /srv/app\n' \
        >/etc/systemd/system/app.service; systemctl daemon-reload";

fn changes(cluster: &Cluster, node: usize, line: &str) -> bool {
    cluster.ask::<Value>(node, &Vec::from_iter(line.split(' '))).unwrap()["changed"].as_bool().unwrap()
}

#[track_caller]
fn refused(cluster: &Cluster, node: usize, line: &str, why: &str) {
    let said = cluster.node(node).sh(&format!("! sfha --lang en {line} 2>&1")).unwrap();
    assert!(said.contains(why), "{said}");
}

#[test]
#[ignore = "needs the lab"]
fn a_running_service_is_changed_exported_and_applied_again() {
    let cluster = &Cluster::formed_in(LabOptions::unique("settings").with_volatile_disks()).unwrap();
    let sh = |node, script: &str| cluster.node(node).sh(script).unwrap();
    (0..3).for_each(|node| drop(sh(node, PREPARE)));
    cluster.vip_add(0, "web", VIP).unwrap();
    refused(cluster, 0, "service add app app --check 8080", "expected a URL");
    sh(0, "sfha service add app app --replicate /srv/app --size 512M --check tcp:127.0.0.1:8080");
    let is_healthy = || cluster.look(1).is_some_and(|it| it.health.iter().any(|it| it.healthy == Some(true)));
    wait_until("the check to pass", MAX_WAIT, is_healthy).unwrap();
    let pid = cluster.unit_pid(0, "app.service").unwrap();

    sh(2, &format!(r"sed -i 's/- name: app/& # ours\n    elsewhere: report/' {CONFIG}"));
    let options =
        ["restarts 5", "stop-timeout 9s", "start-timeout 2m", "max-lag 1m", "cut-off-timeout 3s", "size 1G"];
    std::thread::scope(|scope| {
        for (index, option) in options.iter().enumerate() {
            scope.spawn(move || assert!(changes(cluster, index % 3, &format!("service set app --{option}"))));
        }
    });
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    assert!(!changes(cluster, 1, &format!("service set app --{}", options.join(" --"))));
    refused(cluster, 1, "service set app --check http://127.0.0.1:8081/", "fails on node1");
    refused(cluster, 1, "service set app --prefer node9 --dry-run", "no node has this name");
    refused(cluster, 1, "service set app --size 1T", "Volume on");
    assert!(changes(cluster, 2, "service set app --check http://127.0.0.1:8080/?key=hush"));
    let file = cluster.node(2).read_file(CONFIG).unwrap();
    for text in ["# ours", "elsewhere: report", "restarts: 5", "start_grace: 2m", "key=hush"] {
        assert!(file.contains(text), "{text}: {file}");
    }
    let history = sh(2, "sfha --lang en history");
    assert!(
        history.lines().any(|it| it.contains("timeout") && it.contains("root on node3"))
            && !history.contains("hush"),
        "{history}"
    );
    assert!(sh(1, "sfha service logs app").contains("GET /"));

    sh(
        2,
        "sfha config-export >/root/all.yml && ! grep hush /root/all.yml && sfha config-check /root/all.yml",
    );
    assert!(!changes(cluster, 2, "apply /root/all.yml"));
    for (typo, why) in [
        ("--interface eht0", "has this interface"),
        ("--address 10.78.0.101", "is in this network"),
        ("--address 10.77.0.250", "already has"),
        ("--address 10.77.0.2", "10.77.0.2"),
    ] {
        refused(cluster, 1, &format!("vip set web {typo}"), why);
    }
    for (edit, why) in [("s/10.77.0.100/10.77.0.250/", "already has"), ("s/size: .*/size: 1T/", "Volume on")]
    {
        sh(2, &format!("sed '{edit}' /root/all.yml >/root/edited.yml"));
        refused(cluster, 2, "apply /root/edited.yml", why);
    }
    sh(1, "sfha vip add front 10.77.0.102/24");
    refused(cluster, 1, "vip set front --address 10.77.0.100", "in use (web)");
    sh(1, "sfha vip remove front --yes");
    assert!(changes(cluster, 1, "vip set web --interface eth0 --dry-run"));
    assert!(changes(cluster, 1, "vip set web --address 10.77.0.101 --prefer node2"));
    assert!(!changes(cluster, 1, &format!("apply {CONFIG}")));
    wait_until("the new address", MAX_WAIT, || sh(1, "ip address").contains("10.77.0.101/")).unwrap();
    assert_eq!(cluster.unit_pid(0, "app.service").unwrap(), pid);

    refused(cluster, 1, "service set app --replicate /srv/more", "on node1");
    refused(cluster, 0, "service set app --replicate /srv/none", "existing folder");
    assert!(changes(cluster, 0, "service set app --replicate /srv/more"));
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    refused(cluster, 2, "apply /root/all.yml --dry-run", "cannot leave its volume");
    let has_arrived = || cluster.node(1).sh("grep node1 /srv/more/origin").is_ok();
    wait_until("the new folder", 2 * MAX_WAIT, has_arrived).unwrap();
    wait_until("the check to pass again", MAX_WAIT, is_healthy).unwrap();
    // A new target is tried with what else the check expects.
    sh(0, &format!(r"sed -i 's/^\( *\)url: .*/&\n\1body: Directory/' {CONFIG}; sfha reload"));
    sh(0, "echo other >/srv/app/page");
    refused(cluster, 1, "service set app --check http://127.0.0.1:8080/page", "fails on node1");
    assert!(changes(cluster, 0, "service set app --no-check"));
    wait_in_sync(cluster, &cluster.all()).unwrap();

    // Files do no harm to the data, whatever their age.
    sh(2, "sfha config-export >/root/old.yml; sfha failover app --to node2 --yes");
    for (edit, why) in
        [("s,/srv/more,&\\, /srv/typo,", "existing folder"), ("s/size: .*/size: 512M/", "cannot shrink")]
    {
        sh(2, &format!("sed '{edit}' /root/old.yml >/root/edited.yml"));
        refused(cluster, 2, "apply /root/edited.yml", why);
    }
    sh(2, "sfha config-export >/root/new.yml; grep 'source: node2' /root/new.yml");
    assert!(!changes(cluster, 2, "apply /root/new.yml"));
    sh(1, "echo later >/srv/app/page; sfha service remove app --yes");
    let is_released = || cluster.node(2).sh("sfha apply /root/new.yml --dry-run").is_ok();
    wait_until("the release of the volume", MAX_WAIT, is_released).unwrap();
    refused(cluster, 2, "apply /root/old.yml", "last ran on node2");
    assert!(changes(cluster, 2, "apply /root/new.yml"));
    wait_in_sync(cluster, &cluster.all()).unwrap();
    cluster.sfha(2, &["failover", "app", "--to", "node1", "--yes"]).unwrap();
    sh(0, "grep later /srv/app/page; sfha service remove app --yes");
    wait_until("the second release", MAX_WAIT, || {
        let said = sh(2, "sfha --lang en service add app app --replicate /srv/app --size 512M 2>&1 || true");
        assert!(said.contains("still has the volume") || said.contains("last ran on node1"), "{said}");
        said.contains("last ran on node1")
    })
    .unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_followed_log_has_each_line_once_through_a_move_and_back() {
    const COUNTER: &str = r#"cat >/etc/systemd/system/app.service <<'END'
[Service]
ExecStart=sh -c 'for i in `seq 9999`; do echo "run $INVOCATION_ID line $$i"; sleep 0.2; done'
END
systemctl daemon-reload"#;
    let cluster = &Cluster::formed("follow", 3).unwrap();
    let sh = |node, script: &str| cluster.node(node).sh(script).unwrap();
    (0..3).for_each(|node| drop(sh(node, COUNTER)));
    sh(0, "sfha service add app app --prefer node1");
    sh(2, "systemd-run -p StandardOutput=file:/root/followed sfha service logs app -f -n 1");
    let lines = || {
        let text = sh(2, "cat /root/followed");
        Vec::from_iter(text.lines().filter_map(|it| Some(it.split_once("  run ")?.1.to_owned())))
    };
    for (runs, next) in [(1, Some("node2")), (2, Some("node1")), (3, None)] {
        let seen = || BTreeSet::from_iter(lines().into_iter().filter(|it| it.ends_with(" 15"))).len();
        wait_until("the lines of the next run", MAX_WAIT, || seen() == runs).unwrap();
        next.map(|node| sh(0, &format!("sfha failover app --to {node} --yes")));
    }
    let lines = lines();
    assert!(lines.iter().filter(|it| it.ends_with(" 1")).count() >= 2, "{lines:?}");
    assert_eq!(BTreeSet::from_iter(&lines).len(), lines.len(), "{lines:?}");
}

//! Nodes that run and are impaired: a broken path, a bad disk, an old `corosync.conf`, a clone. A majority serves meanwhile.
//!
//! Faults last `SFHA_FAULT_SECONDS`. The tests print how long the client was without an answer.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use sfha_proto::mesh::TokenMade;
use sfha_proto::status::{DiskFault, NodeStatus, Phase, VipState};
use sfha_tests::cluster::{CLUSTER, Cluster, MAX_WAIT, NOTED_UNIT, VIP, at_once};
use sfha_tests::lab::{Endpoint, LabOptions, wait_until};

use crate::common::{WEB, Watched, rounds, stays};
use crate::fencing::Plant;

const STATE_FOLDER: &str = "/var/lib/sfha";

/// Everything that a member writes.
const FOLDERS: &str = "etc/sfha etc/corosync var/lib/sfha var/lib/corosync";

fn fault_time() -> Duration {
    Duration::from_secs(rounds("SFHA_FAULT_SECONDS", 5) as u64)
}

/// Runs a script on this machine, in the root folder of a node.
fn on_disk(cluster: &Cluster, node: usize, script: &str) {
    let output =
        Command::new("sh").args(["-ec", script]).current_dir(cluster.node(node).disk()).output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
}

fn take_snapshot(cluster: &Cluster, node: usize) -> String {
    on_disk(cluster, node, &format!("tar -cf root/snapshot.tar {FOLDERS} etc/systemd/system"));
    cluster.node(node).disk().join("root/snapshot.tar").display().to_string()
}

fn boot_from(cluster: &Cluster, node: usize, snapshot: &str) {
    cluster.node(node).cut().unwrap();
    restore(cluster, node, snapshot);
}

/// Boots a node that is off.
fn restore(cluster: &Cluster, node: usize, snapshot: &str) {
    on_disk(cluster, node, &format!("rm -rf {FOLDERS}; tar -xf {snapshot}"));
    cluster.node(node).boot().unwrap();
}

fn wait_for_text(cluster: &Cluster, node: usize, text: &str) {
    let says = || cluster.sfha(node, &["--lang", "en", "status"]).is_ok_and(|it| it.stdout.contains(text));
    wait_until(text, MAX_WAIT, says).unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
}

/// A cluster of the first `members` nodes, without a mesh.
fn on_lan(options: LabOptions, members: usize) -> Cluster {
    let cluster = Cluster::fresh(options).unwrap();
    let _: TokenMade = cluster.ask(0, &["init", "--cluster", CLUSTER]).unwrap();
    for node in 1..members {
        cluster.join(node, &cluster.token(0).unwrap().token).unwrap();
    }
    cluster.wait_in_step(&(0..members).collect::<Vec<_>>(), MAX_WAIT).unwrap();
    cluster
}

fn with_service(cluster: Cluster) -> Watched {
    let watched = Watched::over(cluster);
    watched.cluster.install_noted().unwrap();
    let _: Value = watched
        .cluster
        .ask(0, &["service", "add", "app", NOTED_UNIT, "--with", WEB, "--stop-timeout", "2s"])
        .unwrap();
    wait_running(&watched.cluster, watched.holder());
    watched
}

fn wait_running(cluster: &Cluster, node: usize) {
    let runs = || cluster.node(node).exec(&["systemctl", "is-active", NOTED_UNIT]).unwrap().success();
    wait_until("the service to run", MAX_WAIT, runs)
        .unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
}

/// Waits until the status on `viewer` shows that about `node`.
fn wait_reported(cluster: &Cluster, viewer: usize, node: usize, holds: impl Fn(&NodeStatus) -> bool) {
    wait_until("the status", MAX_WAIT, || {
        cluster.look(viewer).is_some_and(|status| holds(&status.nodes[node]))
    })
    .unwrap_or_else(|error| panic!("{error:#}, node {node} on node {viewer}\n{}", cluster.describe()));
}

fn wait_event(cluster: &Cluster, node: usize, kind: &str) {
    wait_until(kind, MAX_WAIT, || cluster.sfha(node, &["history", "--json"]).unwrap().stdout.contains(kind))
        .unwrap();
}

/// Runs a fault, after which `serving` names the nodes that are left. The VIP and the service must move at most once,
/// and then stay. Returns whether the VIP was interrupted.
fn survives(watched: &Watched, what: &str, fault: impl FnOnce() -> Vec<usize>) -> bool {
    let (began, before) = (watched.prober.started().elapsed(), watched.watcher.report().holdings.len());
    let serving = fault();
    let holder = watched.served_by_one_of(&serving);
    wait_running(&watched.cluster, holder);
    let recovered = watched.prober.started().elapsed() - began;
    stays("the holder", fault_time(), || watched.watcher.holders() == [holder]);
    watched.never_two_holders();
    let holdings = watched.watcher.report().holdings;
    let moves = holdings[before - 1..].windows(2).filter(|two| two[0].node != two[1].node).count();
    println!(
        "{what}: {moves} moves, VIP silent for {:?}, all seen active after {recovered:?}",
        watched.gap_since(began)
    );
    assert!(moves <= 1, "{what}: {holdings:#?}");
    holdings.len() > before
}

/// Waits until all nodes agree that one of these has stepped out, and returns the others.
fn without_one_of(watched: &Watched, ends: &[usize]) -> Vec<usize> {
    let cluster = &watched.cluster;
    let is_out =
        |node: &usize| cluster.look(*node).is_some_and(|status| !status.nodes[*node].stepped_out.is_empty());
    let out = sfha_tests::lab::wait_for("a node to step out", MAX_WAIT, || ends.iter().copied().find(is_out));
    let out = out.unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
    for viewer in cluster.all() {
        wait_reported(cluster, viewer, out, |node| !node.stepped_out.is_empty() && !node.online);
    }
    watched.others(out)
}

fn heal(watched: &Watched) {
    let cluster = &watched.cluster;
    cluster.lab().heal().unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    watched.settled_on(watched.served_by_one_of(&cluster.all()));
    wait_running(cluster, watched.holder());
}

/// The members exchange their ledgers, which are large.
fn start_round(cluster: &Cluster, node: usize) {
    cluster.node(node).exec_ok(&["systemctl", "restart", "--no-block", "sfha"]).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn on_a_lan_one_end_of_a_broken_path_steps_out_and_the_others_serve() {
    let watched = with_service(on_lan(LabOptions::unique("broken-pair"), 3));
    let (cluster, lab) = (&watched.cluster, watched.cluster.lab());
    let block = |one: usize, other: usize| {
        lab.block(Endpoint::Node(one), Endpoint::Node(other)).unwrap();
        without_one_of(&watched, &[one, other])
    };

    let idle = watched.others(watched.holder());
    survives(&watched, "idle to idle", || block(idle[0], idle[1]));
    for node in cluster.all() {
        wait_event(cluster, node, "node-stepped-out");
        let status = cluster.sfha(node, &["--lang", "en", "status", "--exit-code"]).unwrap();
        assert!(status.code != 0 && status.stdout.contains("stays out of the ring"), "{status:?}");
    }
    heal(&watched);

    let holder = watched.holder();
    let mut serving = Vec::new();
    survives(&watched, "holder to idle", || {
        serving = block(holder, watched.others(holder)[0]);
        serving.clone()
    });

    // The end that is in the ring loses power: the other one is needed at once.
    let (middle, out) =
        (watched.others(holder)[1], cluster.all().into_iter().find(|node| !serving.contains(node)));
    let end = serving.into_iter().find(|node| *node != middle).unwrap();
    survives(&watched, "power cut of the other end", || {
        cluster.node(end).cut().unwrap();
        vec![middle, out.unwrap()]
    });
    watched.finish();
}

/// The default wait for a service that the guard does not cover would outlast this test.
#[test]
#[ignore = "needs the lab"]
fn two_of_three_nodes_start_a_guarded_service_soon_after_a_power_failure() {
    let cluster = Cluster::formed("cold-start", 3).unwrap();
    cluster.install_noted().unwrap();
    let _: Value = cluster.ask(0, &["service", "add", "app", NOTED_UNIT, "--stop-timeout", "5m"]).unwrap();
    for node in cluster.lab().nodes() {
        let stored = || node.read_file(&format!("{STATE_FOLDER}/last-leases.json")).unwrap_or_default();
        wait_until("the lease on disk", MAX_WAIT, || stored().contains(NOTED_UNIT)).unwrap();
    }
    cluster.lab().nodes().iter().for_each(|node| node.cut().unwrap());
    let began = Instant::now();
    for node in [1, 2] {
        cluster.node(node).boot().unwrap();
    }
    wait_running(&cluster, 1);
    println!("cold start: the service runs after {:?}", began.elapsed());
}

#[test]
#[ignore = "needs the lab"]
fn in_a_mesh_a_broken_path_is_relayed_and_a_node_that_loses_large_packets_steps_out() {
    let watched = with_service(Cluster::formed("lossy-node", 3).unwrap());
    let (cluster, lab) = (&watched.cluster, watched.cluster.lab());

    let holder = watched.holder();
    let [lossy, other] = watched.others(holder)[..] else { panic!() };
    let interrupted = survives(&watched, "large packets from an idle node", || {
        lab.lose_larger_than(700, &[(lossy, holder), (lossy, other)]).unwrap();
        start_round(cluster, lossy);
        without_one_of(&watched, &[lossy])
    });
    assert!(!interrupted, "{:#?}", watched.watcher.report());
    heal(&watched);

    // Both ends are back once the relay works, and resources may then fail back.
    let began = watched.prober.started().elapsed();
    lab.block(Endpoint::Node(holder), Endpoint::Node(lossy)).unwrap();
    cluster.wait_path(holder, lossy, &cluster.node(other).name(), MAX_WAIT).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    survives(&watched, "relayed", || cluster.all());
    println!("holder to idle: VIP silent for {:?}", watched.gap_since(began));
    assert_eq!(at_once(&cluster.noted_runs(&[]).unwrap(), &[]), []);
    watched.finish();
}

#[test]
#[ignore = "needs the lab"]
fn a_node_with_a_full_or_read_only_disk_starts_votes_fences_and_holds() {
    let cluster = Cluster::formed_in(LabOptions::unique("bad-disk").disk(STATE_FOLDER, 1 << 20)).unwrap();
    let plant = Plant::build(&cluster);
    plant.configure(&cluster, json!({}));
    let watched = with_service(cluster);
    let cluster = &watched.cluster;
    let holder = watched.holder();
    let [bad, good] = watched.others(holder)[..] else { panic!() };
    let restart_after = |change: &dyn Fn()| {
        cluster.node(bad).exec_ok(&["systemctl", "stop", "sfha", "corosync"]).unwrap();
        change();
        cluster.node(bad).exec_ok(&["systemctl", "start", "sfha"]).unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    };

    // The reserve takes the state, again and again.
    let fill = || {
        let filled =
            cluster.node(bad).exec(&["dd", "if=/dev/zero", &format!("of={STATE_FOLDER}/filling"), "bs=4k"]);
        assert!(filled.unwrap().stderr.contains("No space left"));
    };
    restart_after(&fill);
    for number in 0..3 {
        cluster.vip_add(good, &format!("v{number}"), &format!("10.77.0.{}", 110 + number)).unwrap();
        let state = cluster.node(bad).read_file(&format!("{STATE_FOLDER}/state.json")).unwrap();
        assert!(serde_json::from_str::<Value>(&state).unwrap()["vips"][format!("v{number}")].is_object());
    }

    let remount = |how: &str| on_disk(cluster, bad, &format!("mount -o remount,{how} .{STATE_FOLDER}"));
    restart_after(&|| {
        remount("ro");
        cluster.node(bad).sh("mount --bind -o ro /var/lib/corosync /var/lib/corosync").unwrap();
    });
    wait_reported(cluster, good, bad, |node| node.disk == Some(DiskFault::WriteFailed));
    wait_event(cluster, good, "disk-failed");
    cluster.vip_add(good, "on-two-disks", "10.77.0.120").unwrap();

    survives(&watched, "power cut beside a read-only disk", || {
        cluster.node(holder).cut().unwrap();
        vec![bad, good]
    });
    assert_eq!(plant.cuts().iter().map(|cut| cut.node).collect::<Vec<_>>(), [holder]);
    if watched.holder() != bad {
        let _: Value = cluster.ask(good, &["failover", "--to", &cluster.node(bad).name()]).unwrap();
    }
    wait_running(cluster, bad);
    let refused =
        cluster.sfha(good, &["--json", "vip", "add", "on-one-disk", "10.77.0.121"]).unwrap().json().unwrap();
    assert_eq!(refused["error"]["code"], "file-write", "{refused}");
    assert!(refused["error"]["message"].as_str().unwrap().contains(&cluster.node(bad).name()), "{refused}");

    remount("rw");
    cluster.node(bad).exec_ok(&["rm", &format!("{STATE_FOLDER}/filling")]).unwrap();
    wait_reported(cluster, good, bad, |node| node.disk.is_none());
    cluster.vip_add(good, "on-one-disk", "10.77.0.121").unwrap();
    assert_eq!(plant.cuts().len(), 1);
    watched.finish();
}

#[test]
#[ignore = "needs the lab"]
fn a_node_with_a_stalled_disk_votes_and_takes_over() {
    let cluster = Cluster::fresh(LabOptions::unique("stalled").switched_off()).unwrap();
    let bad = 1;
    let script = format!(
        "truncate -s 16M root/disk; mkfs.ext4 -q root/disk; mount -o loop root/disk mnt
        for it in {FOLDERS}; do mkdir -p $it mnt/$it; cp -a $it/. mnt/$it; mount --bind mnt/$it $it; done"
    );
    on_disk(&cluster, bad, &script);
    cluster.lab().boot_all().unwrap();
    cluster.form().unwrap();
    let watched = with_service(cluster);
    let cluster = &watched.cluster;
    let (holder, good) = (watched.holder(), 2);
    assert_eq!(holder, 0);

    // In a session of its own, so that it thaws the disk even if this test is killed.
    let mut frozen = Command::new("setsid")
        .args(["sh", "-c", "fsfreeze -f mnt && cat; fsfreeze -u mnt"])
        .current_dir(cluster.node(bad).disk())
        .stdin(Stdio::piped())
        .spawn()
        .unwrap();
    let mut number = 110;
    wait_until("the disk to be reported", MAX_WAIT, || {
        number += 1;
        cluster.vip_add(good, &format!("v{number}"), &format!("10.77.0.{number}")).unwrap();
        cluster.status(good).unwrap().nodes[bad].disk == Some(DiskFault::Stalled)
    })
    .unwrap();
    survives(&watched, "power cut beside a stalled disk", || {
        cluster.node(holder).cut().unwrap();
        vec![bad, good]
    });
    assert_eq!(watched.holder(), bad);

    drop(frozen.stdin.take());
    assert!(frozen.wait().unwrap().success());
    wait_reported(cluster, good, bad, |node| node.disk.is_none());
    cluster.vip_add(good, "afterwards", "10.77.0.150").unwrap();
    watched.finish();
}

#[test]
#[ignore = "needs the lab"]
fn a_node_that_missed_a_join_returns_and_one_from_before_all_joins_gives_up_its_quorum() {
    let cluster = on_lan(LabOptions::unique("old-conf").nodes(5), 1);
    let snapshot = take_snapshot(&cluster, 0);
    let join = |node| cluster.join(node, &cluster.token(0).unwrap().token).unwrap();
    for node in 1..4 {
        join(node);
    }
    cluster.wait_in_step(&[0, 1, 2, 3], MAX_WAIT).unwrap();
    cluster.node(3).cut().unwrap();
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    join(4);
    cluster.lab().isolate(3).unwrap();
    cluster.node(3).boot().unwrap();
    cluster.wait_phase(3, Phase::Inquorate, MAX_WAIT).unwrap();
    assert_eq!(cluster.status(3).unwrap().nodes.len(), 4);
    // The others have no quorum without it.
    for node in [1, 2] {
        cluster.node(node).cut().unwrap();
    }
    cluster.wait_phase(0, Phase::Inquorate, MAX_WAIT).unwrap();
    cluster.lab().heal().unwrap();
    cluster.wait_in_step(&[0, 3, 4], MAX_WAIT).unwrap();

    cluster.node(1).boot().unwrap();
    cluster.wait_in_step(&[0, 1, 3, 4], MAX_WAIT).unwrap();
    boot_from(&cluster, 0, &snapshot);
    wait_for_text(&cluster, 0, "Nodes unknown to this one have quorum");
    assert!(!cluster.status(0).unwrap().quorum.quorate);
    wait_event(&cluster, 0, "node-outdated");
}

/// A cluster of its own: a clone takes over the tunnels of its original, which stay down for up to 15 s after it.
#[test]
#[ignore = "needs the lab"]
fn in_a_mesh_a_clone_is_named() {
    let cluster = Cluster::fresh(LabOptions::unique("clone").nodes(4)).unwrap();
    cluster.init(0).unwrap();
    cluster.vip_add(0, WEB, VIP).unwrap();
    for node in [1, 2] {
        cluster.join(node, &cluster.token(0).unwrap().token).unwrap();
    }
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();

    boot_from(&cluster, 3, &take_snapshot(&cluster, 2));
    for node in [0, 1] {
        wait_for_text(&cluster, node, "Two machines are running as node3");
        wait_event(&cluster, node, "node-cloned");
    }
}

#[test]
#[ignore = "needs the lab"]
fn in_a_mesh_an_old_snapshot_starts_no_service() {
    let cluster = Cluster::fresh(LabOptions::unique("snapshot")).unwrap();
    cluster.install_noted().unwrap();
    cluster.init(0).unwrap();
    cluster.vip_add(0, WEB, VIP).unwrap();
    let _: Value = cluster.ask(0, &["service", "add", "app", NOTED_UNIT, "--stop-timeout", "2s"]).unwrap();
    let alone = take_snapshot(&cluster, 0);
    for node in [1, 2] {
        cluster.join(node, &cluster.token(0).unwrap().token).unwrap();
    }
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    for (node, other) in [(1, 2), (2, 1)] {
        cluster.wait_path(node, other, "direct", MAX_WAIT).unwrap();
    }

    let _: Value = cluster.ask(0, &["standby", "node1"]).unwrap();
    let runs = || cluster.node(0).exec(&["systemctl", "is-active", NOTED_UNIT]).unwrap().success();
    wait_until("the service to stop", MAX_WAIT, || !runs()).unwrap();
    cluster.node(0).cut().unwrap();
    cluster.wait_in_step(&[1, 2], MAX_WAIT).unwrap();
    cluster.wait_active(WEB, &[1, 2], MAX_WAIT).unwrap();
    restore(&cluster, 0, &alone);
    wait_for_text(&cluster, 0, "restored from a snapshot");
    assert_eq!(cluster.status(0).unwrap().vips[0].state, VipState::Conflict);
    stays("the stopped service", fault_time(), || !runs());
}

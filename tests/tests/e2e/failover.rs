//! Failover of a VIP: after a power cut, on an operator's request, and after the daemon's death.

use std::time::Duration;

use sfha_proto::message::FailoverDone;
use sfha_proto::status::Phase;
use sfha_tests::cluster::{Cluster, MAX_WAIT, MESH_IP, UnixSignal};
use sfha_tests::lab::{LabOptions, wait_until};

use crate::common::{CUT_LIMIT, WEB, Watched, vip};

/// Longest interruption of a planned move; `sfha-bench` checks the real target.
const MOVE_LIMIT: Duration = Duration::from_millis(500);

/// After this time the kernel has removed an address that is not renewed: 1 s, 250 ms of rounding, and the time to
/// poll.
const LIFETIME_LIMIT: Duration = Duration::from_millis(1750);

#[test]
#[ignore = "needs the lab"]
fn an_address_survives_the_power_cut_of_its_holder_and_a_clean_stop() {
    let watched = Watched::new("cut", 3);
    let cluster = &watched.cluster;
    let first = watched.holder();
    let cut_at = watched.prober.started().elapsed();
    cluster.node(first).cut().unwrap();
    let second = watched.served_by_one_of(&watched.others(first));
    let gap = watched.gap_since(cut_at);
    println!("power cut: interrupted for {gap:?}");
    assert!(gap < CUT_LIMIT, "{gap:?}");

    cluster.boot_operational(first, MAX_WAIT).unwrap();
    watched.settled_on(second);
    same_state_on_disk(&watched);

    // A clean stop hands the VIP over first.
    let before = watched.prober.started().elapsed();
    cluster.node(second).exec_ok(&["systemctl", "stop", "sfha.service"]).unwrap();
    let third = watched.served_by_one_of(&watched.others(second));
    let gap = watched.gap_since(before);
    println!("clean stop: interrupted for {gap:?}");
    assert!(gap < MOVE_LIMIT, "{gap:?}");
    cluster.node(second).exec_ok(&["systemctl", "start", "sfha.service"]).unwrap();
    watched.settled_on(third);

    // A planned move, there and back.
    let before = watched.prober.started().elapsed();
    let to = cluster.node(second).name();
    let done: FailoverDone = cluster.ask(first, &["failover", "--to", &to]).unwrap();
    assert_eq!((done.moved, done.to), (vec![WEB.to_owned()], to));
    watched.served_by_one_of(&[second]);
    let gap = watched.gap_since(before);
    println!("planned move: interrupted for {gap:?}");
    assert!(gap < MOVE_LIMIT, "{gap:?}");

    only_the_leader_is_emptied(&watched, second);

    cluster.check_journals(&cluster.all()).unwrap();
    let (_cluster, seen, _) = watched.finish();
    let nodes: Vec<_> = seen.holdings.iter().map(|holding| holding.node).collect();
    assert_eq!(nodes, [first, second, third, second], "{seen:#?}");
}

/// The main VIP is not on the leader, which gets a second one.
fn only_the_leader_is_emptied(watched: &Watched, elsewhere: usize) {
    let cluster = &watched.cluster;
    cluster.vip_add(elsewhere, "db", "10.77.0.101").unwrap();
    let leader = cluster.wait_active("db", &cluster.all(), MAX_WAIT).unwrap();
    let name = cluster.node(leader).name();
    assert_eq!(cluster.status(elsewhere).unwrap().leader.as_ref(), Some(&name));
    assert_ne!(leader, elsewhere);
    let done: FailoverDone = cluster.ask(elsewhere, &["failover"]).unwrap();
    assert_eq!(done.moved, ["db"]);
    assert_eq!(done.moves[0].from.as_ref(), Some(&name));
    assert_ne!(cluster.wait_active("db", &cluster.all(), MAX_WAIT).unwrap(), leader);
    assert_eq!(cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap(), elsewhere);
}

fn same_state_on_disk(watched: &Watched) {
    let state = |node: usize| {
        let text = watched.cluster.node(node).read_file("/var/lib/sfha/state.json").unwrap_or_default();
        serde_json::from_str::<serde_json::Value>(&text).unwrap_or_default()
    };
    wait_until("the same state on every disk", MAX_WAIT, || {
        state(0).is_object() && watched.cluster.all().into_iter().all(|node| state(node) == state(0))
    })
    .unwrap();
}

/// Drop-ins that disable the unit's safeguards.
const NO_RESTART: &str = "[Service]\nRestart=no\n";
const ONLY_THE_LIFETIME: &str = "[Service]\nRestart=no\nExecStopPost=\n";

#[test]
#[ignore = "needs the lab"]
fn a_daemon_that_dies_or_hangs_leaves_no_address_behind() {
    let watched = Watched::new("kill", 3);
    let cluster = &watched.cluster;
    // A second address with a lifetime: the kernel checks all lifetimes together, at most once a second.
    let companion = |host: u8| {
        let ip = format!("10.77.0.{host}");
        cluster.vip_add(0, &format!("v{host}"), &ip).unwrap();
        cluster.lab().watch_address(ip.parse().unwrap()).unwrap()
    };
    let companions: Vec<_> = (101..=108).map(companion).collect();

    // On a busy machine the address may expire first. `sfha-bench` measures how long it stays.
    let releases = |node: usize| {
        let journal = cluster.node(node).journal(&["-u", "sfha.service", "-o", "cat"]).unwrap();
        // A daemon logs the same line at its start.
        let ends = journal.split("Main process exited").skip(1);
        ends.filter_map(|end| end.split_once("Failed with result"))
            .filter(|(stop, _)| stop.contains("released removed="))
            .count()
    };

    // As shipped: systemd removes the address and restarts the daemon.
    let holder = watched.holder();
    let before = releases(holder);
    let gone = kill_holder(&watched, holder, UnixSignal::SIGKILL);
    println!("kill -9: gone after {gone:?}");
    wait_until("sfhad release", MAX_WAIT, || releases(holder) > before).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    let holder = watched.served_by_one_of(&cluster.all());
    watched.settled_on(holder);

    // Without a restart.
    let before = releases(holder);
    let gone = kill_without_safeguards(&watched, holder, NO_RESTART);
    println!("kill -9, no restart: gone after {gone:?}");
    wait_until("sfhad release", MAX_WAIT, || releases(holder) > before).unwrap();

    // Without the stop hook either: the kernel removes the address.
    let holder = watched.holder();
    let gone = kill_without_safeguards(&watched, holder, ONLY_THE_LIFETIME);
    println!("kill -9, only the lifetime: gone after {gone:?}");
    assert!(gone < LIFETIME_LIMIT, "{gone:?}");
    assert!(gone > Duration::from_millis(500), "something else removed it: {gone:?}");

    // A hung daemon stays in the group until systemd's watchdog kills it.
    let holder = watched.holder();
    let gone = kill_holder(&watched, holder, UnixSignal::SIGSTOP);
    println!("SIGSTOP: gone after {gone:?}");
    assert!(gone < LIFETIME_LIMIT, "{gone:?}");
    let next = watched.served_by_one_of(&cluster.all());
    watched.settled_on(next);
    let journal = cluster.node(holder).journal(&["-u", "sfha.service", "-o", "cat"]).unwrap();
    assert!(journal.contains("Watchdog timeout"), "{journal}");
    for companion in companions {
        let report = companion.finish().unwrap();
        assert_eq!(report.two_holders, Duration::ZERO, "two holders: {report:#?}");
    }
    watched.finish();
}

/// With this profile Corosync detects the loss after 0.4 s, and the node's kernel answers for the address for up to
/// 1.25 s.
#[test]
#[ignore = "needs the lab"]
fn a_frozen_holder_keeps_its_address_until_its_kernel_stops_answering() {
    let cluster = Cluster::fresh(LabOptions::unique("still").nodes(3)).unwrap();
    cluster.form_as(MESH_IP, &["--profile", "fast"]).unwrap();
    let watched = Watched::over(cluster);
    for _ in 0..3 {
        let holder = watched.holder();
        let node = watched.cluster.node(holder);
        node.pause().unwrap();
        watched.served_by_one_of(&watched.others(holder));
        node.resume().unwrap();
        watched.cluster.wait_in_step(&watched.cluster.all(), MAX_WAIT).unwrap();
    }
    watched.finish();
}

/// The other nodes cannot probe the holder, so only the filter keeps it from answering clients. Before Linux 6.6,
/// `test.sh` skips this test.
#[test]
#[ignore = "needs the lab"]
fn a_frozen_holder_that_is_cut_off_stops_answering_before_another_takes_over() {
    let cluster = Cluster::fresh(LabOptions::unique("silent").nodes(3)).unwrap();
    cluster.form_as(MESH_IP, &["--profile", "fast"]).unwrap();
    let watched = Watched::over(cluster);
    let cluster = &watched.cluster;
    for _ in 0..3 {
        let holder = watched.served_by_one_of(&cluster.all());
        // The filter is attached shortly after a move.
        let has_filter = || cluster.node(holder).sh("grep -qs tcx /proc/$(pgrep -x sfhad)/fdinfo/*").is_ok();
        wait_until("the filter", MAX_WAIT, has_filter).unwrap();
        cluster.node(holder).pause().unwrap();
        cluster.lab().partition(&[&[holder], &watched.others(holder)]).unwrap();
        watched.served_by_one_of(&watched.others(holder));
        cluster.node(holder).resume().unwrap();
        cluster.lab().heal().unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    }
    watched.finish();
}

/// Kills the holder's daemon with this drop-in, waits until another node serves, and restarts it.
fn kill_without_safeguards(watched: &Watched, holder: usize, drop_in: &str) -> Duration {
    let cluster = &watched.cluster;
    let node = cluster.node(holder);
    let path = "/etc/systemd/system/sfha.service.d/test.conf";
    node.write_file(path, drop_in).unwrap();
    node.exec_ok(&["systemctl", "daemon-reload"]).unwrap();
    let gone = kill_holder(watched, holder, UnixSignal::SIGKILL);
    let others = watched.others(holder);
    let next = watched.served_by_one_of(&others);
    cluster.wait_in_step(&others, MAX_WAIT).unwrap();
    assert!(cluster.look(holder).is_none(), "it stays down");
    assert!(!node.has_address(vip()).unwrap());
    node.sh(&format!(
        "rm {path}; systemctl daemon-reload; systemctl reset-failed sfha; systemctl start sfha"
    ))
    .unwrap();
    cluster.wait_phase(holder, Phase::Operational, MAX_WAIT).unwrap();
    watched.settled_on(next);
    gone
}

/// Sends the signal and returns how long the address then stayed.
fn kill_holder(watched: &Watched, holder: usize, signal: UnixSignal) -> Duration {
    let of_holder = || {
        let mut all = watched.watcher.report().holdings;
        all.retain(|holding| holding.node == holder);
        all
    };
    let before = of_holder();
    let at = watched.cluster.signal(holder, "sfha.service", signal).unwrap();
    let ended = || {
        let now = of_holder();
        now.len() > before.len() || !watched.watcher.holders().contains(&holder)
    };
    wait_until("the address to be removed", MAX_WAIT, ended).unwrap();
    let until = of_holder()[before.len() - 1].until;
    until.saturating_sub(at - watched.watcher.started())
}

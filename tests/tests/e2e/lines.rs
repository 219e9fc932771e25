//! Late packets, idle nodes in trouble, pauses and lost sites: a holder that a majority hears keeps serving, and no
//! delay makes two. The tests print times, and assert none.

use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use serde_json::Value;
use sfha_proto::status::ServiceState;
use sfha_tests::cluster::{
    CLUSTER, Cluster, MAX_WAIT, MESH_IP, NOTED_UNIT, UnixSignal, at_once, killed_at, lapsed_at, now,
};
use sfha_tests::lab::{Endpoint, LabOptions, Lane, Line, wait_for, wait_until};

use crate::common::{WEB, Watched};
use crate::guard::covered;

const APP: &str = "app";

const WITH_THE_VIP: &[&str] = &["--with", WEB, "--stop-timeout", "2s"];

/// A service is stopped when its VIP lapses, which would hide how a kill by the guard is counted.
const BESIDE_THE_VIP: &[&str] = &["--prefer", "node1", "--stop-timeout", "2s"];

/// Longer than any lease of the profile `lan`, so that one that is no longer renewed runs out.
const OUTLASTS_LEASES: Duration = ms(8000);

/// A node that has stepped out several times waits this long before it returns (`docs/en/degraded.md`).
const LONGEST_PROBATION: Duration = ms(64_000);

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn in_mesh(label: &str, profile: &str, service: &[&str]) -> Watched {
    let cluster = Cluster::fresh(LabOptions::unique(label).with_lines()).unwrap();
    cluster.form_as(MESH_IP, &["--profile", profile]).unwrap();
    // Until then the first node relays, and its line would be that of the other two.
    cluster.wait_path(1, 2, "direct", MAX_WAIT).unwrap();
    with_service(cluster, service)
}

/// No relay mends a broken path here, and the packets of a starved node's Corosync wait for no other process.
fn without_mesh(label: &str) -> Watched {
    with_service(formed_without_mesh(LabOptions::unique(label).with_lines()), WITH_THE_VIP)
}

pub fn formed_without_mesh(options: LabOptions) -> Cluster {
    let cluster = Cluster::fresh(options).unwrap();
    let _: Value = cluster.ask(0, &["init", "--cluster", CLUSTER, "--profile", "lan"]).unwrap();
    for node in [1, 2] {
        cluster.join(node, &cluster.token(0).unwrap().token).unwrap();
    }
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    cluster
}

/// Adds a VIP, and a guarded service on the same node.
fn with_service(cluster: Cluster, options: &[&str]) -> Watched {
    let watched = Watched::over(cluster);
    let cluster = &watched.cluster;
    cluster.install_noted().unwrap();
    let add = ["service", "add", APP, NOTED_UNIT];
    let _: Value = cluster.ask(0, &[&add, options].concat()).unwrap();
    covered(cluster, serving(cluster, &cluster.all()), APP);
    watched
}

/// Waits until exactly these nodes are in step and report VIP and service as active on one of them, which is returned.
fn serving(cluster: &Cluster, nodes: &[usize]) -> usize {
    let found = wait_for("the VIP and the service to be active", MAX_WAIT, || {
        cluster.agreed(nodes)?;
        let holder = cluster.active_on(WEB, nodes)?;
        let service = cluster.look(holder)?.services.pop()?;
        let is_there = service.holder == Some(cluster.node(holder).name());
        (is_there && service.state == ServiceState::Active).then_some(holder)
    });
    found.unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()))
}

/// Changes whenever the unit stops or starts on that node.
fn invocation(cluster: &Cluster, node: usize) -> String {
    cluster.node(node).exec_ok(&["systemctl", "show", "-p", "InvocationID,ActiveState", NOTED_UNIT]).unwrap()
}

/// When the unit was killed on that node, which may keep it from noting its end.
fn kills(cluster: &Cluster, node: usize) -> Vec<(usize, u128)> {
    let journal =
        cluster.node(node).journal(&["-u", "sfha", "-u", "sfha-guard", "-o", "short-unix"]).unwrap();
    killed_at(&journal).into_iter().map(|at| (node, at)).collect()
}

/// Brings a fault about and ends it; gets the holder and an idle node.
type Fault = fn(&Cluster, usize, usize) -> Result<()>;

/// Fails if a fault, or the recovery from it, takes the address out of the holder's kernel or stops its service. All
/// faults run first, so that one run names all that do.
fn interrupts_nothing(watched: Watched, faults: &[(&str, Fault)]) {
    let cluster = &watched.cluster;
    let mut failed = Vec::new();
    for (what, fault) in faults {
        let (holder, began) = (watched.holder(), Instant::now());
        let (before, unit) = (watched.watcher.report(), invocation(cluster, holder));
        let outcome = fault(cluster, holder, watched.others(holder)[0]).map_err(|error| format!("{error:#}"));
        cluster.wait_in_step(&cluster.all(), LONGEST_PROBATION + MAX_WAIT).unwrap();
        serving(cluster, &cluster.all());
        let after = watched.watcher.report();
        let losses = after.holdings.len() - before.holdings.len();
        let stopped = invocation(cluster, holder) != unit;
        println!(
            "{what}: VIP lost {losses} times, for {:.2?} of {:.0?}; service stopped: {stopped}; {outcome:?}",
            after.no_holder - before.no_holder,
            began.elapsed()
        );
        if losses > 0 || watched.watcher.holders() != [holder] || stopped || outcome.is_err() {
            println!("{}", cluster.lab().diagnostics());
            failed.push(what);
        }
    }
    assert!(failed.is_empty(), "{failed:?}");
    watched.finish();
}

/// Waits until the other nodes name this one as staying out, then runs commands without it.
fn stays_out(cluster: &Cluster, out: usize) -> Result<()> {
    let others: Vec<_> = cluster.all().into_iter().filter(|node| *node != out).collect();
    let is_named = || {
        let mut seen = others.iter().map(|viewer| cluster.look(*viewer)?.nodes.into_iter().nth(out));
        seen.all(|node| node.is_some_and(|node| !node.online && !node.stepped_out.is_empty()))
    };
    wait_until("the node to be named as staying out", MAX_WAIT, is_named)?;
    cluster.wait_in_step(&others, MAX_WAIT)?;
    cluster.vip_add(others[0], "meanwhile", "10.77.0.101")?;
    let _: Value = cluster.ask(others[1], &["vip", "remove", "meanwhile", "--yes"])?;
    let returned = wait_until("its return", ms(5000), || !is_named());
    returned.err().map(drop).context("the node did not stay out")
}

/// The break makes Corosync form a new ring, for which the node's messages come too late.
fn slow_with_a_break(cluster: &Cluster, _holder: usize, idle: usize) -> Result<()> {
    let (lab, slow) = (cluster.lab(), Line::round_trip(ms(1500)));
    for (line, time) in [(slow, ms(2000)), (Line::broken(), ms(5000)), (slow, ms(3000))] {
        lab.set_line(idle, line)?;
        sleep(time);
    }
    let outcome = stays_out(cluster, idle);
    lab.set_line(idle, Line::default())?;
    outcome
}

/// The breaks are shorter and longer than Corosync's timeouts, and some begin while a ring forms.
fn flapping(cluster: &Cluster, _holder: usize, idle: usize) -> Result<()> {
    for (away, back) in
        [(1500, 300), (700, 700), (1100, 1500), (2000, 500), (900, 200), (1200, 1000), (1000, 0)]
    {
        cluster.lab().set_line(idle, Line::broken())?;
        sleep(ms(away));
        cluster.lab().set_line(idle, Line::default())?;
        sleep(ms(back));
    }
    Ok(())
}

/// The load has the daemon's own priority, and begins once the limit is there.
fn starved(cluster: &Cluster, _holder: usize, idle: usize) -> Result<()> {
    let node = cluster.node(idle);
    let load = "sleep 1; for i in 1 2 3 4; do (while :; do :; done) & done; wait";
    node.exec_ok(&["systemd-run", "--unit=load", "--nice=-10", "sh", "-c", load])?;
    node.limit_cpu(Some(1))?;
    sleep(OUTLASTS_LEASES * 2);
    // Before the limit ends, or the load would take the processors of all nodes.
    node.write_file("/sys/fs/cgroup/system.slice/load.service/cgroup.kill", "1")?;
    node.limit_cpu(None)
}

fn cut_from_the_holder(cluster: &Cluster, holder: usize, idle: usize) -> Result<()> {
    cluster.lab().block(Endpoint::Node(holder), Endpoint::Node(idle))?;
    let outcome = stays_out(cluster, idle);
    cluster.lab().heal()?;
    outcome
}

/// Killed, because `systemctl restart` hands the resources over first.
fn corosync_restarts(cluster: &Cluster, holder: usize, _idle: usize) -> Result<()> {
    let pid = || cluster.unit_pid(holder, "corosync.service");
    let old = pid()?;
    cluster.signal(holder, "corosync.service", UnixSignal::SIGKILL)?;
    wait_until("a new Corosync", MAX_WAIT, || pid().is_ok_and(|new| new != old)).map(drop)
}

fn needed_daemon_restarts_and_stops(cluster: &Cluster, holder: usize, idle: usize) -> Result<()> {
    let third =
        cluster.all().into_iter().find(|node| ![holder, idle].contains(node)).context("a third node")?;
    cluster.node(third).cut()?;
    cluster.wait_in_step(&[holder, idle], MAX_WAIT)?;
    cluster.node(idle).sh("systemctl restart sfha")?;
    cluster.wait_in_step(&[holder, idle], MAX_WAIT)?;
    cluster.node(idle).sh("systemctl stop sfha")?;
    sleep(OUTLASTS_LEASES);
    cluster.node(idle).sh("systemctl start sfha")?;
    cluster.wait_in_step(&[holder, idle], MAX_WAIT)?;
    cluster.node(third).boot().map(drop)
}

/// As behind a full queue: the holder still hears the others when they have not heard it for a while.
#[test]
#[ignore = "needs the lab"]
fn a_holder_that_hears_late_ends_before_its_successor_begins() {
    let watched = in_mesh("late-holder", "wan", WITH_THE_VIP);
    let (cluster, holder) = (&watched.cluster, watched.holder());
    // The worst service does not stop when asked, and runs until the guard kills it.
    let drop_in = format!("/etc/systemd/system/{NOTED_UNIT}.d/deaf.conf");
    cluster.node(holder).write_file(&drop_in, "[Service]\nKillSignal=SIGCONT\n").unwrap();
    cluster.node(holder).sh("systemctl daemon-reload").unwrap();
    cluster.lab().set_line(holder, Line { down: Lane::delayed(ms(1300)), ..Line::default() }).unwrap();
    sleep(ms(2000));
    cluster.lab().set_line(holder, Line::broken()).unwrap();
    serving(cluster, &watched.others(holder));
    watched.served_by_one_of(&watched.others(holder));
    let runs = wait_for("the end of the first run", MAX_WAIT, || {
        cluster.noted_runs(&kills(cluster, holder)).ok().filter(|runs| runs[0].until.is_some())
    })
    .unwrap();
    let twice = runs[0].until.unwrap().saturating_sub(runs[1].from) / 1_000_000;
    println!(
        "on two nodes: the VIP for {:.0?}, the service for {twice} ms",
        watched.watcher.report().two_holders
    );
    assert_eq!(at_once(&runs, &[]), []);
    watched.finish();
}

#[test]
#[ignore = "needs the lab"]
fn a_slow_idle_site_stays_out_and_interrupts_nothing() {
    interrupts_nothing(in_mesh("slow-site", "wan", WITH_THE_VIP), &[("slow", slow_with_a_break)]);
}

#[test]
#[ignore = "needs the lab"]
fn an_idle_node_that_flaps_starves_or_loses_the_holder_interrupts_nothing() {
    let faults: [(_, Fault); _] = [
        ("cut from the holder", cut_from_the_holder),
        ("starved", starved),
        ("flapping", flapping),
        ("slow", slow_with_a_break),
    ];
    interrupts_nothing(without_mesh("idle-node"), &faults);
}

#[test]
#[ignore = "needs the lab"]
fn restarts_of_the_holders_corosync_and_of_a_needed_daemon_interrupt_nothing() {
    let faults: [(_, Fault); _] =
        [("the holder's Corosync", corosync_restarts), ("a needed daemon", needed_daemon_restarts_and_stops)];
    interrupts_nothing(in_mesh("restarts", "lan", WITH_THE_VIP), &faults);
}

/// Pauses a node, and fails if that counts against the service.
fn pause_is_no_failure(cluster: &Cluster, node: usize, time: Duration) {
    cluster.node(node).pause().unwrap();
    sleep(time);
    cluster.node(node).resume().unwrap();
    let has_failed = |viewer| cluster.look(viewer).is_some_and(|status| status.services[0].failures > 0);
    let counted = wait_until("a failure", ms(5000), || cluster.all().into_iter().any(has_failed)).is_ok();
    println!("a pause of {time:?}: {} kills; a failure is counted: {counted}", kills(cluster, node).len());
    assert!(!counted, "{:#?}", cluster.status(node).unwrap().services);
}

#[test]
#[ignore = "needs the lab"]
fn a_pause_within_the_profile_leaves_the_service_running() {
    let watched = in_mesh("short-pause", "wan", BESIDE_THE_VIP);
    let (cluster, holder) = (&watched.cluster, watched.holder());
    let unit = invocation(cluster, holder);
    pause_is_no_failure(cluster, holder, ms(2000));
    assert_eq!(serving(cluster, &cluster.all()), holder);
    assert_eq!(invocation(cluster, holder), unit);
    let journal = cluster.node(holder).journal(&["-u", "sfha", "-o", "short-unix"]).unwrap();
    assert!(lapsed_at(&journal).is_empty(), "the VIP has lapsed");
    assert!(cluster.sfha(holder, &["history", "--json"]).unwrap().stdout.contains("node-paused"));
    watched.finish();
}

#[test]
#[ignore = "needs the lab"]
fn a_service_that_is_killed_after_a_pause_has_not_failed_and_comes_back() {
    let watched = in_mesh("long-pause", "lan", BESIDE_THE_VIP);
    let (cluster, holder) = (&watched.cluster, watched.holder());
    // It has to come back where it was killed: another node would start it even after a failure.
    for other in watched.others(holder) {
        let _: Value = cluster.ask(holder, &["standby", &cluster.node(other).name()]).unwrap();
    }
    let unit = invocation(cluster, holder);
    pause_is_no_failure(cluster, holder, ms(3000));
    assert_eq!(serving(cluster, &cluster.all()), holder);
    assert_ne!(invocation(cluster, holder), unit, "the pause was too short");
    assert_eq!(cluster.status(holder).unwrap().services[0].failures, 0);
    watched.finish();
}

/// The sites are 10, 25 and 35 ms apart. A wait for the service's stop timeout would outlast this test.
#[test]
#[ignore = "needs the lab"]
fn the_loss_of_the_holders_site_of_two_nodes_is_survived() {
    let (lost, left) = ([0, 1], [2, 3, 4]);
    let options = LabOptions::unique("lost-site").nodes(5);
    let options = options.site(&[2, 3], Line::round_trip(ms(10))).site(&[4], Line::round_trip(ms(25)));
    let watched =
        with_service(Cluster::formed_in(options).unwrap(), &["--with", WEB, "--stop-timeout", "5m"]);
    let cluster = &watched.cluster;
    assert!(lost.contains(&watched.holder()));
    assert_eq!(name_sites(cluster, &["paris", "paris", "lyon", "lyon", "oslo"]), Some(true));
    // What was promised while the cluster formed is not to be measured.
    sleep(OUTLASTS_LEASES);

    let (began, cut_at) = (watched.prober.started().elapsed(), now());
    thread::scope(|scope| {
        for node in lost {
            scope.spawn(move || cluster.node(node).cut().unwrap());
        }
    });
    watched.served_by_one_of(&left);
    println!("the VIP is back after {:.2?}", watched.gap_since(began));
    serving(cluster, &left);
    let runs = cluster.noted_runs(&[]).unwrap();
    assert_eq!(runs.len(), 2, "{runs:#?}");
    println!("the service is back after {} ms", (runs[1].from - cut_at) / 1_000_000);
    watched.finish();
}

/// Returns whether the loss of any one of them is survived.
fn name_sites(cluster: &Cluster, sites: &[&str]) -> Option<bool> {
    for (node, site) in sites.iter().enumerate() {
        let _: Value = cluster.ask(0, &["node", "set", &cluster.node(node).name(), "--site", site]).unwrap();
    }
    cluster.status(0).unwrap().safety.unwrap().site_loss_survived
}

#[test]
#[ignore = "needs the lab"]
fn two_nodes_at_home_outlast_the_line_to_a_rented_one_and_each_other() {
    let line = Line::both("delay=15ms,jitter=5ms,kbit=10000,queue=1s".parse().unwrap());
    let cluster = Cluster::formed_in(LabOptions::unique("home").site(&[2], line)).unwrap();
    let watched = with_service(cluster, &["--with", WEB, "--only", "node1,node2"]);
    let (cluster, holder) = (&watched.cluster, watched.holder());
    assert_eq!(name_sites(cluster, &["home", "home", "rented"]), Some(false));
    let unit = invocation(cluster, holder);
    cluster.lab().set_line(2, Line::broken()).unwrap();
    serving(cluster, &[0, 1]);
    cluster.lab().set_line(2, line).unwrap();
    serving(cluster, &cluster.all());
    assert_eq!(invocation(cluster, holder), unit);
    cluster.wait_path(1 - holder, 2, "direct", MAX_WAIT).unwrap();
    cluster.node(holder).cut().unwrap();
    assert_eq!(serving(cluster, &watched.others(holder)), 1 - holder);
    watched.finish();
}

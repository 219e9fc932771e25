//! Two nodes and a quorum device: in any split, one of them continues, never both.

use std::time::Duration;

use sfha_proto::config::Reloaded;
use sfha_proto::status::{ClusterStatus, DeviceProblem, HoldRule, Phase, QuorumDevice, QuorumStatus};
use sfha_tests::cluster::{CLUSTER, Cluster, MAX_WAIT, NOTED_UNIT, VIP, now};
use sfha_tests::lab::{Endpoint, LabOptions, Line, wait_until};

use crate::common::{WEB, Watched, stays, vip};

/// The third machine of the lab: not a node of the cluster.
const WITNESS: usize = 2;

fn votes(cluster: &Cluster, node: usize) -> Option<QuorumStatus> {
    cluster.look(node).map(|status| status.quorum)
}

/// Waits until these nodes are a cluster by themselves, with the device's vote.
fn wait_voted(cluster: &Cluster, nodes: &[usize]) {
    wait_voted_by(cluster, WITNESS, nodes);
}

fn wait_voted_by(cluster: &Cluster, witness: usize, nodes: &[usize]) {
    let host = cluster.node(witness).ip().to_string();
    let present = u32::try_from(nodes.len()).unwrap() + 1;
    let wanted = QuorumStatus {
        quorate: true,
        votes: Some(present),
        expected: Some(3),
        needed: Some(2),
        holds_by: Some(HoldRule::Quorum),
        device: Some(QuorumDevice {
            host,
            votes: Some(true),
            problem: None,
            without: Vec::new(),
            too_far: None,
        }),
    };
    // For a moment, Corosync counts the votes of a smaller ring with the vote that the device gave to the previous one.
    let has_voted = |status: ClusterStatus| {
        let online = status.nodes.iter().filter(|it| it.online).count();
        status.quorum == wanted && online == nodes.len() && status.phase == Phase::Operational
    };
    for node in nodes {
        wait_until("the device's vote", MAX_WAIT, || cluster.look(*node).is_some_and(has_voted))
            .unwrap_or_else(|error| panic!("{error:#}: {:?}\n{}", votes(cluster, *node), cluster.describe()));
    }
}

/// Two nodes without a device yet; these machines of the lab are witnesses.
fn two_nodes(label: &str, witnesses: &[usize]) -> Cluster {
    two_nodes_in(LabOptions::unique(label).nodes(2 + witnesses.len()), witnesses)
}

fn two_nodes_in(options: LabOptions, witnesses: &[usize]) -> Cluster {
    let cluster = Cluster::fresh(options).unwrap();
    for witness in witnesses {
        let witness = cluster.node(*witness);
        witness.write_file("/etc/default/corosync-qnetd", "COROSYNC_QNETD_OPTIONS=\"-s off\"\n").unwrap();
        witness.exec_ok(&["systemctl", "start", "corosync-qnetd"]).unwrap();
    }
    let token: sfha_proto::mesh::TokenMade = cluster.ask(0, &["init", "--cluster", CLUSTER]).unwrap();
    cluster.join(1, &token.token).unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    cluster
}

/// Replaces the device with one that has these settings.
fn set_device(cluster: &Cluster, settings: &str) {
    let path = "/etc/sfha/config.yml";
    let text = cluster.node(0).read_file(path).unwrap();
    let device = format!("  qdevice: {{{settings}}}");
    let text = match text.lines().find(|line| line.starts_with("  qdevice:")) {
        Some(old) => text.replace(old, &device),
        None => format!("{text}\ncorosync:\n{device}\n"),
    };
    cluster.node(0).write_file(path, &text).unwrap();
    let done: Reloaded = cluster.ask(0, &["reload"]).unwrap();
    assert_eq!(done.changes[0].kind.as_str(), "qdevice");
}

#[test]
#[ignore = "needs the lab"]
fn with_a_quorum_device_one_of_two_nodes_goes_on_and_only_one() {
    let cluster = two_nodes("qdevice", &[WITNESS]);
    let witness = cluster.node(WITNESS);

    // Written into one node's file, it reaches both and takes effect without a restart.
    let path = "/etc/sfha/config.yml";
    let old = cluster.node(1).read_file(path).unwrap();
    let host = witness.ip();
    let section = format!("\ncorosync:\n  qdevice:\n    host: {host}   # by hand\n    tls: 'off'\n");
    cluster.node(1).write_file(path, &format!("{old}{section}")).unwrap();
    let done: Reloaded = cluster.ask(1, &["reload"]).unwrap();
    assert_eq!(done.changes[0].kind.as_str(), "qdevice");
    wait_voted(&cluster, &[0, 1]);
    wait_until("the device in the other file", MAX_WAIT, || {
        cluster.node(0).read_file(path).is_ok_and(|text| text.contains(&format!("host: {host}\n")))
    })
    .unwrap();
    let text = cluster.sfha(0, &["--lang", "en", "status"]).unwrap().stdout;
    assert!(text.contains(&format!("qdevice {host}: voting for this side")), "{text}");

    let watcher = cluster.lab().watch_address(vip()).unwrap();
    let prober = cluster.lab().client().probe(vip()).unwrap();
    cluster.vip_add(1, WEB, VIP).unwrap();
    let watched = Watched { cluster, watcher, prober };
    let cluster = &watched.cluster;
    assert_eq!(watched.served_by_one_of(&[0, 1]), 0, "the lowest id");

    // The holder is cut off from the other node and from the device, and keeps running.
    let lab = cluster.lab();
    lab.block(Endpoint::Node(0), Endpoint::Node(1)).unwrap();
    lab.block(Endpoint::Node(0), Endpoint::Node(WITNESS)).unwrap();
    watched.served_by_one_of(&[1]);
    cluster.wait_phase(0, Phase::Inquorate, MAX_WAIT).unwrap();
    stays("the holder", Duration::from_secs(3), || watched.watcher.holders() == [1]);
    lab.heal().unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    wait_voted(cluster, &[0, 1]);

    // They are cut off from each other only: the device votes for the holder.
    let failover = ["failover", "--to", "node2"];
    if cluster.wait_active(WEB, &[0, 1], MAX_WAIT).unwrap() != 1 {
        let _: serde_json::Value = cluster.ask(0, &failover).unwrap();
    }
    watched.served_by_one_of(&[1]);
    lab.block(Endpoint::Node(0), Endpoint::Node(1)).unwrap();
    cluster.wait_phase(0, Phase::Inquorate, MAX_WAIT).unwrap();
    watched.served_by_one_of(&[1]);
    // The holder loses the device too, and the VIP with it; only then does the other node get both.
    lab.block(Endpoint::Node(1), Endpoint::Node(WITNESS)).unwrap();
    watched.served_by_one_of(&[0]);
    lab.heal().unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    wait_voted(cluster, &[0, 1]);

    one_node_serves_only_with_the_device(&watched);

    // Removed from the file, it is removed from Corosync and its program stops.
    let text = cluster.node(1).read_file(path).unwrap();
    cluster.node(1).write_file(path, &text.replace(&section[1..], "")).unwrap();
    let _: Reloaded = cluster.ask(1, &["reload"]).unwrap();
    for node in [0, 1] {
        let without = QuorumStatus {
            quorate: true,
            votes: Some(2),
            expected: Some(2),
            needed: Some(1),
            device: None,
            holds_by: Some(HoldRule::Quorum),
        };
        wait_until("the votes of two nodes", MAX_WAIT, || votes(cluster, node).as_ref() == Some(&without))
            .unwrap_or_else(|error| panic!("{error:#}: {:?}", votes(cluster, node)));
        let active = ["systemctl", "is-active", "corosync-qdevice"];
        wait_until("its program to end", MAX_WAIT, || {
            cluster.node(node).exec(&active).is_ok_and(|output| output.stdout.trim() != "active")
        })
        .unwrap();
    }
    cluster.check_journals(&[0, 1]).unwrap();
    watched.finish();
}

fn one_node_serves_only_with_the_device(watched: &Watched) {
    let cluster = &watched.cluster;
    // Without the device, two votes of three remain and nothing changes; a single node has no quorum.
    let holder = watched.served_by_one_of(&[0, 1]);
    cluster.node(WITNESS).cut().unwrap();
    for node in [0, 1] {
        let gone = || {
            votes(cluster, node).is_some_and(|quorum| {
                quorum.quorate
                    && quorum.votes == Some(2)
                    && quorum.device.is_some_and(|device| device.votes != Some(true))
            })
        };
        wait_until("the loss of the device to be reported", MAX_WAIT, gone).unwrap();
    }
    assert_eq!(watched.watcher.holders(), [holder]);
    cluster.node(1 - holder).cut().unwrap();
    cluster.wait_phase(holder, Phase::Inquorate, MAX_WAIT).unwrap();
    wait_until("the address to be gone", MAX_WAIT, || watched.watcher.holders().is_empty()).unwrap();

    // It comes back alone, with the device: that is enough.
    cluster.node(WITNESS).boot().unwrap();
    cluster.node(WITNESS).exec_ok(&["systemctl", "start", "corosync-qnetd"]).unwrap();
    wait_voted(cluster, &[holder]);
    watched.served_by_one_of(&[holder]);
    cluster.boot_operational(1 - holder, MAX_WAIT).unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    wait_voted(cluster, &[0, 1]);
}

/// When each node last logged this about corosync-qdevice, in microseconds.
fn logged(cluster: &Cluster, what: &str) -> Vec<u64> {
    let last = |node: usize| {
        let pattern = format!("corosync-qdevice {what}");
        let args = ["-u", "sfha.service", "-o", "json", "--output-fields=MESSAGE", "-n", "1", "-g", &pattern];
        let line: serde_json::Value =
            serde_json::from_str(&cluster.node(node).journal(&args).unwrap()).unwrap();
        line["__REALTIME_TIMESTAMP"].as_str().unwrap().parse().unwrap()
    };
    [0, 1].map(last).to_vec()
}

#[test]
#[ignore = "needs the lab"]
fn a_changed_quorum_device_is_asked_by_no_node_while_another_one_asks_the_old_one() {
    const NEW_WITNESS: usize = 3;
    let cluster = two_nodes("new-device", &[WITNESS, NEW_WITNESS]);
    let host = |witness: usize| format!("host: {}, tls: 'off'", cluster.node(witness).ip());
    set_device(&cluster, &host(WITNESS));
    wait_voted(&cluster, &[0, 1]);
    cluster.vip_add(1, WEB, VIP).unwrap();
    let watcher = cluster.lab().watch_address(vip()).unwrap();
    let holder = watcher.wait_one_holder(MAX_WAIT).unwrap();

    // A daemon that has just started does not know the settings of the running program.
    cluster.node(1).exec_ok(&["systemctl", "restart", "sfha"]).unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    set_device(&cluster, &host(NEW_WITNESS));
    let asks = |node: usize, witness: usize| {
        let status = cluster.node(node).exec(&["corosync-qdevice-tool", "-s"]).unwrap().stdout;
        status.contains(&cluster.node(witness).ip().to_string()) && status.contains("Connected")
    };
    wait_until("the new device", MAX_WAIT, || [0, 1].iter().all(|node| asks(*node, NEW_WITNESS))).unwrap();
    wait_voted_by(&cluster, NEW_WITNESS, &[0, 1]);
    let (stopped, started) = (logged(&cluster, "stopped"), logged(&cluster, "started"));
    assert!(stopped.iter().max() < started.iter().min(), "stopped {stopped:?}, started {started:?}");
    assert_eq!(watcher.holders(), [holder]);

    // Each reaches both devices, and only one has quorum.
    cluster.lab().block(Endpoint::Node(0), Endpoint::Node(1)).unwrap();
    cluster.wait_phase(1, Phase::Inquorate, MAX_WAIT).unwrap();
    watcher.wait_holders(&[0], MAX_WAIT).unwrap();
    stays("one holder", Duration::from_secs(5), || watcher.holders() == [0]);
    assert_eq!(watcher.finish().unwrap().two_holders, Duration::ZERO);
    cluster.lab().heal().unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();

    // One node is rebooted before it has left the old device, and comes back cut off from the other. Each reaches both
    // devices. The other one may still have quorum with the old one.
    set_device(&cluster, &host(WITNESS));
    cluster.node(1).cut().unwrap();
    cluster.lab().block(Endpoint::Node(0), Endpoint::Node(1)).unwrap();
    let watcher = cluster.lab().watch_address(vip()).unwrap();
    cluster.node(1).boot().unwrap();
    cluster.wait_phase(1, Phase::Inquorate, MAX_WAIT).unwrap();
    stays("no quorum for it", Duration::from_secs(8), || {
        votes(&cluster, 1).is_none_or(|quorum| !quorum.quorate) && !watcher.holders().contains(&1)
    });
    assert_eq!(watcher.finish().unwrap().two_holders, Duration::ZERO);
    cluster.lab().heal().unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    wait_voted_by(&cluster, WITNESS, &[0, 1]);

    // A device that cannot work, because its certificate is missing. systemd does not reload its units for it.
    set_device(&cluster, &format!("host: {}", cluster.node(NEW_WITNESS).ip()));
    wait_problem(&cluster, 0, Some("no-certificate"));
    let lines = || cluster.node(0).journal(&["_PID=1", "-o", "cat", "-g", "^Reloading"]);
    let reloads = || lines().map_or(0, |lines| lines.lines().count());
    let before = reloads();
    stays("units that were read once", Duration::from_secs(7), || reloads() == before);
}

/// Waits until this node reports that problem with the device.
fn wait_problem(cluster: &Cluster, node: usize, problem: Option<&str>) {
    let found = || votes(cluster, node).and_then(|quorum| quorum.device?.problem);
    wait_until("the problem", MAX_WAIT, || found().as_ref().map(DeviceProblem::as_str) == problem)
        .unwrap_or_else(|error| panic!("{error:#}: {:?} instead of {problem:?}", found()));
}

/// Starts the device, and gives the first node the certificates, as for a machine without SSH.
pub fn sign(cluster: &Cluster, witness: usize) {
    let witness = cluster.node(witness);
    // A frozen device would soon fill the default backlog, and be unreachable.
    let options = "COROSYNC_QNETD_OPTIONS=\"-S listen_backlog=128\"\n";
    witness.write_file("/etc/default/corosync-qnetd", options).unwrap();
    witness.exec_ok(&["systemctl", "restart", "corosync-qnetd"]).unwrap();
    let asked: serde_json::Value = cluster.ask(0, &["qdevice", "setup"]).unwrap();
    witness.write_file("/root/sign.sh", asked["script"].as_str().unwrap()).unwrap();
    let signed = witness.exec_ok(&["sh", "/root/sign.sh"]).unwrap();
    cluster.node(0).write_file("/root/qdevice.pem", &signed).unwrap();
}

fn set_up(cluster: &Cluster, witness: usize) {
    sign(cluster, witness);
    let host = cluster.node(witness).ip().to_string();
    let args = ["qdevice", "setup", &host, "--certificate", "/root/qdevice.pem"];
    let done: serde_json::Value = cluster.ask(0, &args).unwrap();
    assert_eq!(done["device"]["votes"], true, "{done}");
}

#[test]
#[ignore = "needs the lab"]
fn a_distant_device_gets_a_timeout_that_fits_its_line() {
    let line = |lane: &str| Line::both(lane.parse().unwrap());
    let cluster =
        two_nodes_in(LabOptions::unique("far-device").site(&[WITNESS], line("delay=90ms")), &[WITNESS]);
    set_up(&cluster, WITNESS);
    assert_eq!(cluster.status(1).unwrap().detection.unwrap().profile, "wan");
    cluster.node(1).cut().unwrap();
    wait_voted(&cluster, &[0]);
    cluster.lab().set_line(WITNESS, line("delay=90ms,loss=3")).unwrap();
    stays("quorum", Duration::from_secs(30), || votes(&cluster, 0).is_some_and(|votes| votes.quorate));
}

#[test]
#[ignore = "needs the lab"]
fn with_two_nodes_and_a_device_shutting_down_the_idle_one_interrupts_nothing() {
    let cluster = two_nodes("idle", &[WITNESS]);
    let said = cluster.sfha(0, &["status"]).unwrap().stdout;
    assert!(said.contains("sfha qdevice setup"), "{said}");
    set_up(&cluster, WITNESS);
    wait_voted(&cluster, &[0, 1]);
    cluster.vip_add(1, WEB, VIP).unwrap();
    let watcher = cluster.lab().watch_address(vip()).unwrap();
    let holder = watcher.wait_one_holder(MAX_WAIT).unwrap();
    cluster.wait_active(WEB, &[0, 1], MAX_WAIT).unwrap();
    let prober = cluster.lab().client().probe(vip()).unwrap();
    prober.wait_answered(MAX_WAIT).unwrap();
    for _ in 0..3 {
        cluster.node(1 - holder).shutdown().unwrap();
        wait_voted(&cluster, &[holder]);
        stays("the holder", Duration::from_secs(3), || watcher.holders() == [holder]);
        cluster.boot_operational(1 - holder, MAX_WAIT).unwrap();
        cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
        wait_voted(&cluster, &[0, 1]);
    }
    let report = prober.finish().unwrap();
    assert!(report.gap < Duration::from_millis(300), "{report:?}");
    assert_eq!(report.nodes(), [holder]);

    // Its kernel accepts connections, and no certificate is refused.
    let signal =
        |name| cluster.node(WITNESS).exec_ok(&["systemctl", "kill", "-s", name, "corosync-qnetd"]).unwrap();
    signal("STOP");
    wait_problem(&cluster, 0, Some("timed-out"));
    signal("KILL");

    // Without the device the next loss would stop everything: every node warns.
    cluster.node(WITNESS).exec_ok(&["systemctl", "stop", "corosync-qnetd"]).unwrap();
    for node in [0, 1] {
        wait_problem(&cluster, node, Some("unreachable"));
        let check = cluster.sfha(node, &["status", "--exit-code"]).unwrap();
        assert_eq!(check.code, 1, "{check:?}");
        let told = cluster.sfha(node, &["doctor", "--json"]).unwrap().json().unwrap();
        assert!(told["findings"].to_string().contains("qdevice-silent"), "{told}");
        let past = || cluster.sfha(node, &["history", "--json"]).unwrap().stdout;
        wait_until("the event", MAX_WAIT, || past().contains("device-lost")).unwrap();
    }
    cluster.node(WITNESS).exec_ok(&["systemctl", "start", "corosync-qnetd"]).unwrap();
    wait_problem(&cluster, 0, None);
    let _: serde_json::Value = cluster.ask(0, &["qdevice", "remove", "--yes"]).unwrap();
    wait_until("no device", MAX_WAIT, || votes(&cluster, 1).is_some_and(|quorum| quorum.device.is_none()))
        .unwrap();
    cluster.check_journals(&[0, 1]).unwrap();
}

/// The stop timeout is longer than this test may take: no node waits for it.
#[test]
#[ignore = "needs the lab"]
fn of_two_nodes_with_a_device_the_holder_wins_a_split_and_does_not_wait_for_the_idle_one() {
    let cluster = two_nodes("holder-wins", &[WITNESS]);
    set_device(&cluster, &format!("host: {}, tls: off", cluster.node(WITNESS).ip()));
    wait_voted(&cluster, &[0, 1]);
    cluster.install_noted().unwrap();
    let _: serde_json::Value =
        cluster.ask(0, &["service", "add", "app", NOTED_UNIT, "--stop-timeout", "10m"]).unwrap();
    // Of two equal sides the device prefers the lower id.
    let _: serde_json::Value = cluster.ask(0, &["failover", "--to", &cluster.node(1).name()]).unwrap();
    let restarts_on_holder = |what: &str, fault: &dyn Fn()| {
        let began = now();
        fault();
        let last_run = || {
            let log = cluster.node(1).read_file("/root/app.log").unwrap();
            log.lines().last()?.strip_prefix("up ")?.split(' ').next()?.parse::<u128>().ok()
        };
        wait_until("the service", MAX_WAIT, || last_run() > Some(began))
            .unwrap_or_else(|error| panic!("{what}: {error:#}\n{}", cluster.describe()));
        println!("{what}: the service is back after {} ms", (last_run().unwrap() - began) / 1_000_000);
        wait_voted(&cluster, &[1]);
    };
    restarts_on_holder("split", &|| cluster.lab().block(Endpoint::Node(0), Endpoint::Node(1)).unwrap());
    cluster.wait_phase(0, Phase::Inquorate, MAX_WAIT).unwrap();

    cluster.lab().heal().unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    wait_voted(&cluster, &[0, 1]);
    let _: serde_json::Value = cluster.ask(0, &["standby", &cluster.node(0).name()]).unwrap();
    let is_on_second =
        |status: sfha_proto::status::ClusterStatus| status.services[0].holder == Some(cluster.node(1).name());
    wait_until("the second node", MAX_WAIT, || cluster.look(1).is_some_and(is_on_second)).unwrap();
    restarts_on_holder("power cut", &|| cluster.node(0).cut().unwrap());
}

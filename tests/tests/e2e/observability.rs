//! History, live events, metrics and hooks, and the permissions to read them.

use std::time::Duration;

use serde_json::Value;
use sfha_proto::history::{Author, EventKind, History, HistoryEvent};
use sfha_tests::cluster::{CLUSTER, Cluster, MAX_WAIT, UnixSignal, VIP};
use sfha_tests::lab::wait_until;

use crate::common::{WEB, Watched};
use crate::slow::LoopTimes;

const CONFIG: &str = "/etc/sfha/config.yml";

/// The hook's output file; the unit permits writing nowhere else.
const HOOK_OUTPUT: &str = "/run/sfha/told";

/// A hook that gets keepalived's arguments, and logs its role and the event's sentence.
const ROLE: &str = "#!/bin/sh\necho \"$1 $2 $3: $(cat)\" >> /run/sfha/roles\n";

const HOOK: &str = "#!/bin/sh\nread -r event\necho \"$event\" >> /run/sfha/told\n";

fn configure(cluster: &Cluster, node: usize, text: &str) {
    let old = cluster.node(node).read_file(CONFIG).unwrap();
    cluster.node(node).write_file(CONFIG, &format!("{old}\n{text}")).unwrap();
    let done = cluster.sfha(node, &["reload"]).unwrap();
    assert_eq!(done.code, 0, "{done:?}");
}

fn history(cluster: &Cluster, node: usize) -> Vec<HistoryEvent> {
    cluster.ask::<History>(node, &["history", "--limit", "1000"]).unwrap().events
}

fn events_in(text: &str) -> Vec<HistoryEvent> {
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
#[ignore = "needs the lab"]
fn the_history_has_a_power_cut_with_its_effects_and_survives_a_killed_daemon() {
    let watched = Watched::new("observe", 3);
    let cluster = &watched.cluster;
    for node in cluster.all() {
        cluster.node(node).write_file("/usr/local/bin/tell", HOOK).unwrap();
        cluster.node(node).write_file("/usr/local/bin/role", ROLE).unwrap();
        cluster.node(node).sh("chmod 755 /usr/local/bin/tell /usr/local/bin/role").unwrap();
        let hook = "metrics: {listen: '127.0.0.1:9777'}\n\
                    hooks:\n- {name: tell, on: [vip-moved], program: [/usr/local/bin/tell]}\n\
                    - {name: role, on: [role-changed], program: [/usr/local/bin/role], body_template: '{{text}}'}\n";
        configure(cluster, node, hook);
    }
    let first = watched.holder();
    let others = watched.others(first);
    let follow = "systemd-run --quiet --unit=follow sh -c 'exec sfha events --json > /run/followed'";
    for node in &others {
        cluster.node(*node).sh(follow).unwrap();
    }
    // `sfha events` receives events once it is connected.
    for node in &others {
        let node = cluster.node(*node);
        wait_until("the follower", MAX_WAIT, || node.sh("ss -xp | grep -q '\"sfha\"'").is_ok()).unwrap();
    }

    // A node without a VIP to renew wakes up less often.
    let strikes = || [first, others[0]].map(|node| LoopTimes::read(cluster, node).all("late"));
    let before = strikes();
    std::thread::sleep(Duration::from_secs(4));
    let after = strikes();
    let (holder, idle) = (after[0] - before[0], after[1] - before[1]);
    assert!(idle > 0 && idle * 2 < holder, "{idle} of an idle node, {holder} of the holder");

    cluster.node(first).cut().unwrap();
    let second = watched.served_by_one_of(&others);
    let moved = |node: usize| {
        let events = history(cluster, node);
        let moved = events.iter().find(|event| event.kind == EventKind::VipMoved).cloned();
        moved.map(|moved| (moved, events))
    };
    for node in &others {
        wait_until("the move is reported", MAX_WAIT, || moved(*node).is_some()).unwrap();
        let (moved, events) = moved(*node).unwrap();
        println!("{} saw the VIP unserved for {:?} ms", cluster.node(*node).name(), moved.duration_ms);
        assert_eq!(moved.resource.as_deref(), Some(WEB));
        assert_eq!(moved.from, Some(cluster.node(first).name()));
        assert_eq!(moved.to, Some(cluster.node(second).name()));
        assert!(moved.duration_ms.is_some_and(|ms| (1..10_000).contains(&ms)), "{moved:?}");
        let root = events.iter().find(|event| event.id == moved.chain).unwrap();
        assert_eq!(
            (root.kind, root.node.as_ref()),
            (EventKind::NodeLost, moved.from.as_ref()),
            "{events:#?}"
        );
        let followed = || events_in(&cluster.node(*node).sh("cat /run/followed").unwrap());
        wait_until("the event stream runs", MAX_WAIT, || followed().contains(&moved)).unwrap();
    }

    // The hook ran once, where the VIP is now.
    let told = |node: usize| {
        events_in(&cluster.node(node).sh(&format!("cat {HOOK_OUTPUT} 2>/dev/null || true")).unwrap())
    };
    wait_until("the hook", MAX_WAIT, || !told(second).is_empty()).unwrap();
    for node in &others {
        let kinds: Vec<EventKind> = told(*node).iter().map(|event| event.kind).collect();
        let wanted = if *node == second { vec![EventKind::VipMoved] } else { Vec::new() };
        assert_eq!(kinds, wanted);
    }

    hooks_know_each_role(cluster, &others, second);

    metrics_count_the_move(cluster, first, second);

    history_survives_a_killed_daemon(cluster, *others.iter().find(|node| **node != second).unwrap());

    let journal = cluster.node(second).journal(&["-o", "json", "SFHA_EVENT=vip-moved"]).unwrap();
    let line: Value = serde_json::from_str(journal.lines().next().unwrap()).unwrap();
    assert_eq!(line["SFHA_RESOURCE"], WEB);
    assert_eq!(line["MESSAGE_ID"], sfha_daemon::engine::history::MESSAGE_ID);
    cluster.check_journals(&others).unwrap();
}

/// Each node's hook got its role when it was configured, and at each change since.
fn hooks_know_each_role(cluster: &Cluster, nodes: &[usize], holder: usize) {
    let role = |state: &str| format!("INSTANCE {WEB} {state}: ");
    for node in nodes {
        let told = || cluster.node(*node).sh("cat /run/sfha/roles").unwrap_or_default();
        let last = if *node == holder { "MASTER" } else { "BACKUP" };
        let is_told = || told().lines().last().is_some_and(|line| line.starts_with(&role(last)));
        wait_until("the node's role", MAX_WAIT, is_told).unwrap();
        assert!(told().starts_with(&role("BACKUP")), "{}", told());
        assert!(told().lines().all(|line| line.contains(&cluster.node(*node).name())), "{}", told());
    }
}

fn metrics_count_the_move(cluster: &Cluster, from: usize, to: usize) {
    let ask = "exec 3<>/dev/tcp/127.0.0.1/9777; printf 'GET /metrics HTTP/1.1\\r\\n\\r\\n' >&3; cat <&3";
    let metrics = cluster.node(to).exec_ok(&["bash", "-c", ask]).unwrap();
    let of = format!("cluster=\"{CLUSTER}\"");
    for sample in [
        format!("sfha_quorate{{{of}}} 1"),
        format!("sfha_vip_holder{{vip=\"{WEB}\",node=\"{}\",{of}}} 1", cluster.node(to).name()),
        format!("sfha_node_online{{node=\"{}\",{of}}} 0", cluster.node(from).name()),
        format!("sfha_events_total{{kind=\"vip-moved\",{of}}} 1"),
        format!("sfha_failover_duration_seconds_count{{reason=\"loss\",{of}}} 1"),
        format!("sfha_hook_calls_total{{hook=\"tell\",outcome=\"done\",{of}}} 1"),
    ] {
        assert!(metrics.lines().any(|line| line == sample), "no {sample} in\n{metrics}");
    }
}

/// `sfha events` continues across the restart.
fn history_survives_a_killed_daemon(cluster: &Cluster, node: usize) {
    let before = history(cluster, node);
    cluster.signal(node, "sfha.service", UnixSignal::SIGKILL).unwrap();
    let restarted = || {
        let done = cluster.sfha(node, &["history", "--json"]).ok()?;
        let history: History = serde_json::from_str(&done.stdout).ok()?;
        let last = history.events.iter().rev().find(|event| event.kind == EventKind::DaemonStarted)?;
        (last.id > before.last()?.id).then_some(history.events)
    };
    wait_until("the daemon is back", MAX_WAIT, || restarted().is_some()).unwrap();
    let after = history(cluster, node);
    assert_eq!(after[..before.len()], before, "no event is lost");
    let followed = || events_in(&cluster.node(node).sh("cat /run/followed").unwrap());
    let started = after.iter().rev().find(|event| event.kind == EventKind::DaemonStarted).unwrap();
    wait_until("the event stream runs again", MAX_WAIT, || followed().contains(started)).unwrap();
    let ids: Vec<u64> = followed().iter().map(|event| event.id).collect();
    assert!(ids.windows(2).all(|pair| pair[0] < pair[1]), "{ids:?}");
}

/// Runs a command as root, with `alice` as the login user. This replaces the login that the tests inherit.
fn as_alice(cluster: &Cluster, node: usize, command: &str) {
    let login =
        "id alice 2>/dev/null || useradd alice; uid=$(id -u alice); printf $uid > /proc/self/loginuid";
    cluster.node(node).sh(&format!("{login} && SUDO_USER=mallory sfha {command}")).unwrap();
}

/// Waits until the node has an event of that kind, and returns all of that kind.
fn wait_for(cluster: &Cluster, node: usize, kind: EventKind, fetched: bool) -> Vec<HistoryEvent> {
    let found = || Vec::from_iter(history(cluster, node).into_iter().filter(|event| event.kind == kind));
    let what = format!("{kind:?} on node{}", node + 1);
    wait_until(&what, MAX_WAIT, || found().iter().any(|event| event.fetched == fetched))
        .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", history(cluster, node)));
    found()
}

#[test]
#[ignore = "needs the lab"]
fn every_node_reports_who_changed_what_even_after_an_absence() {
    let cluster = &Cluster::formed("who", 3).unwrap();
    let alice = Some(Author { user: "root".into(), login: Some("alice".into()), node: "node2".into() });
    cluster.node(2).write_file("/usr/local/bin/tell", HOOK).unwrap();
    cluster.node(2).sh("chmod 755 /usr/local/bin/tell").unwrap();
    let on = "[failover-requested, config-changed, maintenance-on]";
    configure(
        cluster,
        2,
        &format!("hooks: [{{name: t, on: {on}, everywhere: true, program: [/usr/local/bin/tell]}}]"),
    );
    as_alice(cluster, 1, &format!("vip add {WEB} {VIP}"));
    cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap();
    as_alice(cluster, 1, "failover --yes --to node3");
    for node in cluster.all() {
        for kind in [EventKind::VipAdded, EventKind::FailoverRequested] {
            assert_eq!(wait_for(cluster, node, kind, false)[0].by, alice);
        }
    }
    let joined = wait_for(cluster, 0, EventKind::NodeAdded, false).remove(0);
    assert_eq!(joined.by.map(|by| by.node), joined.node);
    let logged =
        || cluster.node(0).journal(&["-o", "cat", "SFHA_EVENT=vip-added", "SFHA_BY_LOGIN=alice"]).unwrap();
    wait_until("the author in the journal", MAX_WAIT, || !logged().is_empty()).unwrap();

    cluster.node(2).unplug().unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    cluster.wait_active(WEB, &[0, 1], MAX_WAIT).unwrap();
    wait_for(cluster, 2, EventKind::QuorumLost, false);
    as_alice(cluster, 1, "standby --yes node3");
    as_alice(cluster, 1, "mesh token");
    cluster.node(2).plug().unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    let standby = wait_for(cluster, 2, EventKind::StandbyOn, true);
    assert_eq!(Vec::from_iter(standby.iter().map(|event| &event.by)), [&alice], "once");
    let moves = wait_for(cluster, 2, EventKind::VipMoved, true);
    let away: Vec<_> = moves.iter().filter(|event| event.from.as_deref() == Some("node3")).collect();
    assert!(
        matches!(away[..], [moved] if moved.seen_by != "node3" && moved.duration_ms.is_some()),
        "{moves:#?}"
    );
    let text = cluster.sfha(2, &["--lang", "en", "history"]).unwrap().stdout;
    assert!(text.contains("node3 was put in standby. By alice (as root) on node2. Seen by node"), "{text}");

    // Hooks run in order: the one for the token would come before this one.
    as_alice(cluster, 1, "maintenance on --yes");
    let told = || events_in(&cluster.node(2).sh(&format!("cat {HOOK_OUTPUT} 2>/dev/null || true")).unwrap());
    let is_last = |event: &HistoryEvent| event.kind == EventKind::MaintenanceOn && event.by == alice;
    wait_until("the hook", MAX_WAIT, || told().iter().any(is_last)).unwrap();
    assert!(!told().iter().any(|event| event.fetched), "{:#?}", told());

    // The user who takes the mesh down is named on the other nodes; the user who brings it up, on that node.
    cluster.node(2).sh("sfha mesh down --yes").unwrap();
    assert!(wait_for(cluster, 0, EventKind::MeshDownRequested, false)[0].by.is_some());
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    as_alice(cluster, 1, "maintenance off");
    cluster.node(2).sh("sfha mesh up").unwrap();
    assert_eq!(wait_for(cluster, 2, EventKind::MaintenanceOff, true)[0].by, alice);
    assert_eq!(wait_for(cluster, 2, EventKind::StandbyOn, true), standby, "not fetched again");
    assert!(wait_for(cluster, 2, EventKind::DaemonStarted, false).last().unwrap().by.is_some());
    cluster.check_journals(&cluster.all()).unwrap();
}

/// Node 3 asks what it has missed, and has left the ring again when the answer arrives.
#[test]
#[ignore = "needs the lab"]
fn an_answer_during_the_next_absence_doubles_and_hides_no_event() {
    let cluster = &Cluster::formed("late-answer", 3).unwrap();
    let nft = |command: &str| cluster.node(2).sh(&format!("nft '{command}'")).unwrap();
    let close = |table: &str, packets: &str| {
        let chain = format!("add chain inet {table} in {{ type filter hook input priority 0; }}");
        nft(&format!("add table inet {table}; {chain}; add rule inet {table} in {packets} drop"));
    };
    let miss = |command: &str| {
        close("ring", "udp dport 5405");
        cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
        as_alice(cluster, 1, command);
    };
    let come_back = || {
        nft("delete table inet ring");
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    };
    // The request that follows its join is over.
    wait_for(cluster, 2, EventKind::NodeAdded, true);
    close("answers", "tcp sport 7777");
    miss(&format!("vip add {WEB} {VIP}"));
    come_back();
    // A node asks a second after its return, and nothing shows that it has.
    std::thread::sleep(Duration::from_secs(3));
    miss("standby --yes node3");
    nft("delete table inet answers");
    wait_for(cluster, 2, EventKind::VipAdded, true);
    as_alice(cluster, 1, "maintenance on --yes");
    come_back();
    for kind in [EventKind::StandbyOn, EventKind::MaintenanceOn] {
        let events = wait_for(cluster, 2, kind, true);
        assert!(matches!(&events[..], [event] if event.by.is_some()), "{events:#?}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn users_have_only_their_permissions_and_are_refused_clearly() {
    let cluster = Cluster::formed("access", 1).unwrap();
    let node = cluster.node(0);
    node.sh("groupadd ops; for user in alice bob carol dave; do useradd -G sfha $user; done; usermod -aG ops carol; useradd mallory")
        .unwrap();
    let may = |user: &str, command: &[&str]| {
        let whole = [&["runuser", "-u", user, "--", "sfha"], command].concat();
        let output = node.exec_within(Duration::from_secs(30), &whole).unwrap();
        assert!(output.code == 0 || output.stderr.contains(user), "the refused user is named: {output:?}");
        output.code
    };
    // By default, the group may read and root may write.
    for user in ["alice", "bob", "carol"] {
        assert_eq!((may(user, &["status"]), may(user, &["history"])), (0, 0), "{user}");
        assert_eq!((may(user, &["standby"]), may(user, &["mesh", "tokens"])), (5, 5), "{user}");
    }
    assert_eq!(may("mallory", &["status"]), 5);
    configure(&cluster, 0, "access: {read: [alice], operate: [dave], write: ['@ops']}\n");
    assert_eq!((may("alice", &["status"]), may("alice", &["maintenance", "on"])), (0, 5));
    assert_eq!((may("carol", &["status"]), may("carol", &["maintenance", "on"])), (0, 0));
    assert_eq!((may("bob", &["status"]), may("bob", &["events"])), (5, 5));
    assert_eq!((may("dave", &["maintenance", "off"]), may("dave", &["maintenance", "on"])), (0, 0));
    assert_eq!((may("dave", &["reload"]), may("dave", &["mesh", "token"])), (5, 5));
    assert_eq!(cluster.sfha(0, &["maintenance", "off"]).unwrap().code, 0, "root has full access");
}

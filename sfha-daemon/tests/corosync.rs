//! Tests of the connection to Corosync, with real processes: `cargo test -p sfha-daemon --test corosync --
//! --ignored`.
//!
//! Needs root, corosync, iproute2 and util-linux.

#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

#[path = "corosync/agent.rs"]
mod agent;
#[path = "corosync/joining.rs"]
mod joining;
#[path = "corosync/lab.rs"]
mod lab;
#[path = "corosync/resize.rs"]
mod resize;

use std::time::{Duration, Instant};

use lab::{Lab, member_nodes};
use nix::sys::signal::Signal;
use serde_json::{Value, json};
use sfha_core::timing::{Profile, Timing};

#[test]
#[ignore = "not a test: the process that the tests start in their nodes"]
fn agent_process() {
    match (std::env::var(agent::GROUP), std::env::var(agent::ONCE)) {
        (Ok(group), Err(_)) => agent::run(&group),
        (Ok(group), Ok(message)) => agent::run_once(&group, &message),
        (Err(_), _) => {}
    }
}

#[test]
#[ignore = "needs root and corosync"]
fn all_nodes_deliver_all_messages_in_the_same_order() {
    let mut lab = Lab::cluster(3, Profile::Lan);
    let sizes = [10, 70_000, 0, 1000, 3 << 20, 5, 200_000, 65_536, 65_537, 1];
    for (index, size) in sizes.iter().enumerate() {
        for id in 1..=3u64 {
            let seed = id * 100 + u64::try_from(index).unwrap();
            lab.node(u32::try_from(id).unwrap()).send(&format!("multicast {size} {seed}"));
        }
    }
    let mut seen = Vec::new();
    for id in 1..=3 {
        let mut messages = Vec::new();
        while messages.len() < 3 * sizes.len() {
            let (_, message) = lab.node(id).wait("a message", |e| e["event"] == "message");
            messages.push((message["from"]["node"].as_u64().unwrap(), message["payload"].clone()));
        }
        seen.push(messages);
    }
    assert_eq!(seen[0], seen[1]);
    assert_eq!(seen[0], seen[2]);
    for id in 1..=3u64 {
        let expected = sizes.iter().enumerate().map(|(index, size)| {
            agent::digest(&agent::payload(*size, id * 100 + u64::try_from(index).unwrap()))
        });
        let got = seen[0].iter().filter(|(from, _)| *from == id).map(|(_, payload)| payload.clone());
        assert!(got.eq(expected), "messages of node {id} arrive in the order in which they were sent");
    }
}

/// The messages and membership events of a node in order, up to the message `last`.
fn events_until(lab: &mut Lab, id: u32, last: &Value) -> Vec<Value> {
    let events = lab.node(id).collect("the last message", |e| e["payload"] == *last);
    events.into_iter().filter(|e| e["event"] == "message" || e["event"] == "membership").collect()
}

/// The messages after the last change to a membership of all three nodes.
fn messages_since_merge(events: &[Value]) -> Vec<&Value> {
    let merged = events.iter().rposition(|e| member_nodes(e) == Some(vec![1, 2, 3])).unwrap();
    events[merged + 1..].iter().map(|e| &e["payload"]).collect()
}

/// Size of a message of many frames.
const LARGE_BYTES: usize = 4 << 20;
/// Size of a message of one frame.
const SMALL_BYTES: usize = 30_000;

/// Node 1 sends messages of this size continuously, and `join` adds node 3 to the group after some of them.
fn join_during_messages(lab: &mut Lab, len: usize, join: impl Fn(&mut Lab)) {
    let ahead = 4 * LARGE_BYTES / len;
    let message = |seed| agent::digest(&agent::payload(len, seed));
    let (mut sent, mut received, mut merged_at) = (0, Vec::new(), None);
    while merged_at.is_none_or(|merged| received.len() < merged + 2 * ahead) {
        while sent < received.len() + ahead {
            sent += 1;
            lab.node(1).send(&format!("multicast {len} {sent}"));
        }
        let (_, event) =
            lab.node(1).wait("the next message", |e| e["event"] == "message" || e["event"] == "membership");
        if event["event"] == "membership" {
            merged_at = (member_nodes(&event) == Some(vec![1, 2, 3])).then_some(received.len());
        } else {
            received.push(event["payload"].clone());
            if received.len() == ahead {
                join(lab);
            }
        }
    }
    let last = agent::digest(&agent::payload(10, 0));
    lab.node(1).send("multicast 10 0");
    received.extend(events_until(lab, 1, &last).iter().map(|e| e["payload"].clone()));
    let mut expected: Vec<_> = (1..).map(message).take(sent).collect();
    expected.push(last.clone());
    assert!(received == expected, "node 1 receives its own messages once and in order");
    let since_merge: Vec<_> = received[merged_at.unwrap()..].iter().collect();
    for id in [2, 3] {
        let events = events_until(lab, id, &last);
        assert_eq!(messages_since_merge(&events), since_merge, "nodes {id} and 1");
    }
}

#[test]
#[ignore = "needs root and corosync"]
fn a_process_that_joins_between_the_frames_of_a_message_delivers_the_same_messages() {
    let mut lab = Lab::cluster(3, Profile::Lan);
    lab.node(3).kill_agent();
    for id in [1, 2] {
        lab.node(id).wait_until("a group of two", |known| known.group == [1, 2]);
    }
    join_during_messages(&mut lab, LARGE_BYTES, |lab| lab.node(3).start_agent());
}

#[test]
#[ignore = "needs root and corosync"]
fn a_node_that_returns_between_the_frames_of_a_message_delivers_the_same_messages() {
    // On a busy machine and under this traffic, a ring with a consensus timeout of 100 ms may need half a minute to
    // form again, which is not the subject of this test.
    let mut lab = Lab::cluster(3, Profile::Wan);
    for len in [LARGE_BYTES, SMALL_BYTES] {
        lab.cable(3, false);
        let alone = |known: &lab::Known| known.quorate == Some(false) && known.group == [3];
        lab.node(3).wait_until("being alone", alone);
        for id in [1, 2] {
            lab.node(id).wait_until("a group of two", |known| known.group == [1, 2]);
        }
        join_during_messages(&mut lab, len, |lab| lab.cable(3, true));
        let quorate = |known: &lab::Known| known.quorate == Some(true) && known.ring == [1, 2, 3];
        lab.node(3).wait_until("quorum again", quorate);
    }
}

#[test]
#[ignore = "needs root and corosync"]
fn a_power_cut_is_detected_in_time() {
    for profile in [Profile::Fast, Profile::Lan] {
        let mut lab = Lab::cluster(3, profile);
        let at = lab.cut_power(3);
        for id in [1, 2] {
            let node = lab.node(id);
            let in_quorum = node.wait_until("the new ring", |known| known.ring == [1, 2]);
            let in_group = node.wait_until("the new group", |known| known.group == [1, 2]);
            assert_eq!(node.known().quorate, Some(true));
            assert_eq!(node.known().losses, 0);
            let (quorum, group) = (in_quorum - at, in_group - at);
            eprintln!("{profile:?}: node {id} detected it after {quorum:?} (quorum) and {group:?} (group)");
            // Allows for a busy machine, but not for additional delays of seconds.
            let limit = Timing::new(profile, 3).detection() + Duration::from_millis(700);
            assert!(quorum.max(group) < limit);
        }
    }
}

#[test]
#[ignore = "needs root and corosync"]
fn membership_events_contain_the_reasons() {
    let mut lab = Lab::cluster(3, Profile::Fast);
    let pids: Vec<_> = (1..=3).map(|id| lab.node(id).agent_pid()).collect();
    let left = |node: u32, reason: &str| json!([[{ "node": node, "pid": pids[node as usize - 1] }, reason]]);

    lab.node(3).send("multicast 100000 7");
    lab.node(3).send("multicast 10 8");
    lab.node(3).ask("leave").unwrap();
    let events = lab.node(1).collect("node 3 leaving", |e| e["left"] == left(3, "leave"));
    let received: Vec<_> =
        events.iter().filter(|e| e["event"] == "message").map(|e| &e["payload"]["len"]).collect();
    assert_eq!(received, [100_000, 10]);

    lab.node(3).kill_agent();
    lab.node(3).start_agent();
    let joined = json!([[{ "node": 3, "pid": lab.node(3).agent_pid() }, "proc_up"]]);
    lab.node(1).wait("node 3 joining", |e| e["joined"] == joined);

    lab.node(2).kill_agent();
    lab.node(1).wait("the agent of node 2 dying", |e| e["left"] == left(2, "proc_down"));

    lab.cable(3, false);
    lab.node(1).wait("node 3 being lost", |e| e["left"][0][1] == "node_down");
    lab.node(1).wait("a ring without it", |e| e["event"] == "ring" && e["members"] == json!([1, 2]));
    lab.node(3).wait_until("no quorum", |known| known.quorate == Some(false) && known.ring == [3]);
    lab.cable(3, true);
    lab.node(1).wait("node 3 back", |e| e["joined"][0][1] == "node_up" && e["joined"][0][0]["node"] == 3);
}

#[test]
#[ignore = "needs root and corosync"]
fn a_helper_sends_a_message_for_a_dead_daemon() {
    let mut lab = Lab::cluster(2, Profile::Lan);
    lab.node(1).kill_agent();
    lab.node(2).wait("the death", |e| e["left"][0][1] == "proc_down");
    let pid = lab.node(1).send_once("300000 5");
    let helper = json!({ "node": 1, "pid": pid });
    let events = lab.node(2).collect("the helper leaving", |e| e["left"] == json!([[helper, "leave"]]));
    let messages: Vec<_> = events.iter().filter(|e| e["event"] == "message").collect();
    assert_eq!(messages.len(), 1);
    assert_eq!(messages[0]["from"], helper);
    assert_eq!(messages[0]["payload"], agent::digest(&agent::payload(300_000, 5)));
}

#[test]
#[ignore = "needs root and corosync"]
fn the_loss_of_corosync_is_reported_once_and_the_connection_restored() {
    let mut lab = Lab::cluster(2, Profile::Lan);
    let node = lab.node(1);
    // Stopped, so that the messages are not delivered.
    node.signal_corosync(Signal::SIGSTOP);
    for seed in 1..=3 {
        node.send(&format!("multicast 10 {seed}"));
    }
    node.send("multicast 300000 4");
    // The answer shows that the messages were accepted.
    node.ask("answer_deadline_ms 60000").unwrap();
    let at = Instant::now();
    node.kill_corosync();
    let (seen, lost) = node.wait("the loss", |e| e["event"] == "disconnected");
    eprintln!("loss detected after {:?}: {}", seen - at, lost["error"]);
    assert_eq!(lost["undelivered"], 4);
    let error = node.ask("multicast 10 5").unwrap_err();
    assert!(error.contains("not connected"), "{error}");
    node.ask("reload").unwrap_err();

    let at = Instant::now();
    node.start_corosync();
    let events = node.collect("the new connection", |e| e["event"] == "connected");
    eprintln!("connected {:?} after the start", at.elapsed());
    assert!(events.iter().all(|e| e["event"] != "disconnected"), "{events:?}");
    node.wait_until("quorum", |known| known.quorate == Some(true) && known.group == [1, 2]);
    node.send("multicast 10 6");
    lab.node(2).wait("a message", |e| e["payload"] == agent::digest(&agent::payload(10, 6)));
}

#[test]
#[ignore = "needs root and corosync"]
fn a_hanging_corosync_counts_as_lost() {
    let mut lab = Lab::cluster(2, Profile::Lan);
    let node = lab.node(1);
    node.ask("answer_deadline_ms 500").unwrap();
    let at = Instant::now();
    node.signal_corosync(Signal::SIGSTOP);
    let (seen, lost) = node.wait("the loss", |e| e["event"] == "disconnected");
    eprintln!("hang detected after {:?}: {}", seen - at, lost["error"]);
    assert!(seen - at < Duration::from_millis(1500));
    lab.node(2).wait_until("node 1 gone", |known| known.ring == [2] && known.quorate == Some(true));
    let node = lab.node(1);
    node.signal_corosync(Signal::SIGCONT);
    node.wait_until("quorum again", |known| known.quorate == Some(true) && known.group == [1, 2]);
    lab.node(2).wait_until("quorum again", |known| known.quorate == Some(true) && known.group == [1, 2]);
}

#[test]
#[ignore = "needs root and corosync"]
fn a_missing_corosync_is_reported_once() {
    let mut lab = Lab::new(1, Profile::Lan);
    let node = lab.node(1);
    node.start_agent();
    let (_, lost) = node.wait("the event", |e| e["event"] == "disconnected");
    assert_eq!(lost["undelivered"], 0);
    // Long enough for several attempts to connect.
    assert_eq!(node.events_for(Duration::from_secs(3)), [Value::Null; 0]);
    let at = Instant::now();
    node.ask("leave").unwrap();
    assert!(at.elapsed() < Duration::from_secs(2), "leaving without a connection takes no time");
}

#[test]
#[ignore = "needs root and corosync"]
fn an_idle_connection_needs_hardly_any_cpu_time() {
    let mut lab = Lab::cluster(2, Profile::Lan);
    let node = lab.node(1);
    let before = node.agent_cpu_ticks();
    node.events_for(Duration::from_secs(4));
    let ticks = node.agent_cpu_ticks() - before;
    eprintln!("{ticks} ticks of 10 ms in 4 s");
    assert!(ticks <= 4);
}

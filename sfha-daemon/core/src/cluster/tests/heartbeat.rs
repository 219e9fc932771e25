//! Nodes that stay in the ring and are delivered nothing.

use super::harness::{DAEMON_LOST, Lab, Slow};
use crate::config::resources::Service;
use crate::ids::NodeId;
use crate::{Command, Event};

/// Node 1 has the VIPs and the service `db`, and has just had a heartbeat back.
fn lab(nodes: NodeId, profile: &str) -> Lab {
    let mut lab = Lab::off(nodes);
    lab.disks.values_mut().for_each(|state| profile.clone_into(&mut state.corosync.profile));
    let ids: Vec<NodeId> = (1..=nodes).collect();
    lab.form(&ids);
    ids.into_iter().for_each(|id| lab.start(id));
    let service = Box::new(Service::restarted_then_moved("db.service"));
    lab.propose(1, 900, Command::AddService { name: "db".into(), service, check: None });
    lab.heartbeats = true;
    lab.pass(3000);
    assert_eq!((lab.holders("a"), lab.holders("db")), (vec![1], vec![1]));
    lab.done.clear();
    lab
}

fn departures(lab: &Lab) -> Vec<&str> {
    lab.done.iter().map(String::as_str).filter(|line| line.contains("ring")).collect()
}

/// Its Corosync is stopped.
fn leave_ring(lab: &mut Lab, id: NodeId, others: &[NodeId]) {
    lab.net.deaf.remove(&id);
    lab.tell(id, Event::Disconnected);
    lab.form(others);
}

#[test]
fn a_holder_releases_and_leaves_before_the_others_continue_without_it() {
    for (nodes, profile, lifetime) in [(3, "lan", 5000), (3, "wan", 8000), (9, "lan", 5950)] {
        let mut lab = lab(nodes, profile);
        lab.net.deaf.insert(1, Vec::new());
        lab.kill(3);
        lab.pass(lifetime - 1);
        assert_eq!(lab.done, [] as [&str; 0], "{profile}");
        lab.pass(1);
        let expected = ["1 release a", "1 release b", "1 stop db", "1 leave the ring"];
        assert_eq!(lab.done, expected, "{profile}");
        assert_eq!(lab.leases_ended, [(lab.now_ms, 1)]);
        assert!(lab.nodes[&1].status().left_ring && !lab.nodes[&2].status().left_ring);
        // Even if its Corosync cannot be stopped.
        lab.pass(50_000);
        assert_eq!((lab.holders("a"), lab.holders("db")), (vec![2], vec![2]), "{profile}");
    }
}

#[test]
fn the_watchdog_is_not_fed_until_everything_is_released() {
    let mut lab = lab(3, "lan");
    lab.slow.insert((1, Slow::Stop));
    lab.net.deaf.insert(1, Vec::new());
    lab.pass(4999);
    assert!(lab.nodes[&1].is_trustworthy());
    lab.pass(1);
    assert!(!lab.nodes[&1].is_trustworthy());
    lab.finish(Slow::Stop, Ok(()));
    assert!(lab.nodes[&1].is_trustworthy());
}

#[test]
fn proof_counts_from_when_the_heartbeat_was_sent() {
    let mut lab = lab(3, "lan");
    lab.net.deaf.insert(1, Vec::new());
    // The heartbeat is sent after one second, and takes three.
    lab.pass(4000);
    lab.catch_up(1);
    lab.net.deaf.insert(1, Vec::new());
    lab.pass(1999);
    assert_eq!(lab.holders("a"), [1]);
    lab.pass(1);
    assert_eq!(lab.holders("a"), [] as [NodeId; 0]);
}

#[test]
fn a_node_takes_nothing_on_messages_that_it_gets_late() {
    let mut lab = lab(3, "lan");
    lab.net.deaf.insert(2, Vec::new());
    lab.tell(1, Event::Move { request: 1, to: Some(2), names: ["db".to_owned()].into() });
    lab.settle();
    lab.kill(3);
    lab.start(3);
    lab.pass(10_000 + DAEMON_LOST + 30_000);
    assert_eq!(lab.holders("db"), [1]);
    lab.catch_up(2);
    lab.pass(1000);
    assert!(!lab.done.contains(&"2 start db".to_owned()), "{:?}", lab.done);
    assert!(lab.nodes[&2].is_operational());
}

#[test]
fn a_node_that_holds_nothing_sends_no_heartbeats_and_stays() {
    let mut lab = lab(3, "lan");
    lab.net.deaf.insert(2, Vec::new());
    lab.pass(20_000);
    assert_eq!(lab.done, [] as [&str; 0]);
    assert!(!lab.nodes[&2].is_heartbeat_due(lab.clock(2)));
}

#[test]
fn a_standstill_of_the_daemon_does_not_count_against_the_group() {
    let mut lab = lab(3, "lan");
    lab.now_ms += 4900;
    lab.net.deaf.insert(1, Vec::new());
    lab.tell(1, Event::StoodStill);
    lab.pass(3000);
    lab.catch_up(1);
    assert_eq!(departures(&lab), [] as [&str; 0]);
}

#[test]
fn a_node_that_returns_deaf_leaves_sooner_and_for_longer_until_it_has_agreed() {
    let mut lab = lab(3, "lan");
    lab.net.deaf.insert(1, Vec::new());
    lab.pass(5000);
    let member = lab.nodes[&1].membership.group.member().unwrap();
    let stays_out_for = |lab: &mut Lab, seconds: u64| {
        leave_ring(lab, 1, &[2, 3]);
        // It has left in the last second.
        lab.pass(seconds * 1000 - 1001);
        assert_eq!(departures(lab), ["1 leave the ring"], "{seconds} s");
        lab.pass(1001);
        assert_eq!(departures(lab), ["1 leave the ring", "1 return to the ring"], "{seconds} s");
        lab.done.clear();
    };
    for seconds in [10, 20, 40] {
        stays_out_for(&mut lab, seconds);
        lab.net.deaf.insert(1, Vec::new());
        lab.tell(1, Event::Connected { member });
        lab.pass(1251);
    }
    stays_out_for(&mut lab, 40);
    lab.tell(1, Event::Connected { member });
    lab.form(&[1, 2, 3]);
    lab.pass(2000);
    lab.tell(1, Event::Move { request: 1, to: Some(1), names: ["a".to_owned()].into() });
    lab.pass(1000);
    lab.net.deaf.insert(1, Vec::new());
    lab.pass(5000);
    stays_out_for(&mut lab, 10);
}

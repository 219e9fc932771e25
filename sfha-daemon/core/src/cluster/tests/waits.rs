//! No wait for a node that cannot have the resource.

use super::harness::{DAEMON_LOST, Lab, NODE_LOST, Slow, UNIT_MARGIN};
use crate::config::resources::Service;
use crate::{Command, Event, NodeId};

const STOP_TIMEOUT: u64 = 20_000;

/// The longest that a service may run on a node that no member has seen go.
const WAIT: u64 = NODE_LOST + DAEMON_LOST + STOP_TIMEOUT + UNIT_MARGIN;

/// Node 1 has the service `db`, and node 3 has been off for that long.
fn third_node_off_for(ms: u64) -> Lab {
    let mut lab = Lab::new(3);
    let service = Box::new(Service { stop_timeout_ms: STOP_TIMEOUT, ..Service::new("db.service") });
    lab.propose(1, 900, Command::AddService { name: "db".into(), service, check: None });
    lab.form(&[1, 2]);
    lab.nodes.remove(&3);
    lab.pass(ms);
    lab
}

fn lose_each_other(lab: &mut Lab) {
    lab.form(&[1]);
    lab.form(&[2]);
    lab.pass(500);
    assert_eq!(lab.holders("db"), [] as [NodeId; 0]);
    lab.form(&[1, 2]);
}

fn assert_starts_after(lab: &mut Lab, ms: u64) {
    lab.pass(ms - 10);
    assert_eq!(lab.holders("db"), [] as [NodeId; 0]);
    lab.pass(20);
    assert_eq!(lab.holders("db"), [1]);
}

#[test]
fn a_node_that_is_long_dead_is_not_waited_for() {
    let mut lab = third_node_off_for(60_000);
    lose_each_other(&mut lab);
    assert_eq!(lab.holders("db"), [1]);
}

/// It may have kept a ring that Corosync had given up, until its heartbeat did not come back.
#[test]
fn the_wait_counts_from_the_loss_and_not_from_the_last_agreement() {
    let mut lab = third_node_off_for(10_000);
    lose_each_other(&mut lab);
    assert_starts_after(&mut lab, NODE_LOST + 5000 + WAIT - 10_500);
}

/// Nodes 1 and 2 start again at the same time.
fn cold_start(lab: &mut Lab) {
    lab.form(&[1]);
    lab.form(&[2]);
    for node in [1, 2] {
        lab.kill(node);
        lab.start(node);
    }
    lab.form(&[1, 2]);
}

#[test]
fn a_cold_start_waits_for_a_node_that_may_have_run_until_then() {
    let mut lab = third_node_off_for(10_000);
    cold_start(&mut lab);
    assert_starts_after(&mut lab, WAIT);
}

/// The same for a service that the guard covers: its lease and the margin.
const GUARDED_WAIT: u64 = NODE_LOST + DAEMON_LOST + 1500 + 250;

fn guard(lab: &mut Lab, lease_ms: Option<u64>, for_ms: u64) {
    lab.tell(1, Event::Guarded { name: "db".into(), lease_ms });
    lab.settle();
    lab.pass(for_ms);
}

#[test]
fn a_cold_start_waits_only_for_the_lease_if_the_guard_covered_the_last_run() {
    for (unguarded_ms, wait) in [(990, GUARDED_WAIT), (1010, WAIT)] {
        let mut lab = third_node_off_for(5000);
        guard(&mut lab, Some(1500), 5000);
        guard(&mut lab, None, unguarded_ms);
        cold_start(&mut lab);
        assert_starts_after(&mut lab, wait);
    }
}

#[test]
fn the_last_run_counts_only_if_all_members_remember_it_and_the_missing_node_is_out_of_the_ring() {
    let remembered = || {
        let mut lab = third_node_off_for(5000);
        guard(&mut lab, Some(1500), 5000);
        lab
    };
    let mut lab = remembered();
    lab.last_leases.remove(&2);
    cold_start(&mut lab);
    assert_starts_after(&mut lab, WAIT);

    let mut lab = remembered();
    cold_start(&mut lab);
    lab.form(&[1, 2, 3]);
    lab.pass(GUARDED_WAIT + 1000);
    assert_eq!(lab.holders("db"), [] as [NodeId; 0]);
}

#[test]
fn a_member_that_has_just_seen_the_service_without_a_lease_does_not_vouch_for_it() {
    for (lease_ms, wait) in [(Some(1500), GUARDED_WAIT), (None, WAIT)] {
        let mut lab = third_node_off_for(0);
        guard(&mut lab, Some(1500), 0);
        guard(&mut lab, lease_ms, 0);
        lab.form(&[1]);
        lab.form(&[2]);
        lab.kill(1);
        lab.start(1);
        lab.form(&[1, 2]);
        assert_starts_after(&mut lab, wait);
    }
}

#[test]
fn a_unit_is_forgotten_with_its_service() {
    let mut lab = third_node_off_for(5000);
    guard(&mut lab, Some(1500), 10);
    assert_eq!(lab.last_leases[&2], [("db.service".to_owned(), 1500)].into());
    lab.propose(1, 901, Command::RemoveService { name: "db".into() });
    assert_eq!(lab.last_leases[&2], [].into());
}

#[test]
fn a_cold_start_does_not_wait_for_a_node_that_was_dead_before() {
    let mut lab = third_node_off_for(60_000);
    cold_start(&mut lab);
    assert_eq!(lab.holders("db"), [1]);
}

#[test]
fn a_node_that_was_long_dead_gets_nothing_before_most_disks_know_of_its_return() {
    let mut lab = third_node_off_for(60_000);
    let mut service = lab.disks[&1].services["db"].clone();
    service.prefer = vec!["n3".into()];
    lab.propose(1, 901, Command::RemoveService { name: "db".into() });
    lab.propose(1, 902, Command::AddService { name: "db".into(), service: Box::new(service), check: None });
    lab.slow.extend([(2, Slow::Persist), (3, Slow::Persist)]);
    lab.form(&[3]);
    lab.start(3);
    lab.form(&[1, 2, 3]);
    lab.form(&[2, 3]);
    lab.form(&[1]);
    lab.pass(WAIT);
    assert_eq!(lab.holders("db"), [2]);
    lab.finish(Slow::Persist, Ok(()));
    lab.pass(10);
    assert!([2, 3].iter().all(|node| !lab.disks[node].fencing.excused.contains(&3)));
}

/// The disks fail after the epoch has begun. Nodes 1 and 2 then restart with a record that node 3 holds nothing.
#[test]
fn a_service_does_not_run_twice_if_the_return_of_a_long_dead_node_is_on_one_disk_only() {
    let mut lab = third_node_returns_with_failing_disks();
    lab.form(&[3]);
    cold_start(&mut lab);
    assert_eq!(lab.holders("db"), [1]);
}

#[test]
fn a_node_that_was_long_dead_takes_its_service_once_its_return_is_written() {
    let mut lab = third_node_returns_with_failing_disks();
    assert_eq!(lab.holders("db"), [] as [NodeId; 0]);
    lab.finish(Slow::Persist, Ok(()));
    assert_eq!(lab.holders("db"), [3]);
}

/// `db` prefers node 3, where it is slow to stop. All members know that this node is back, but only its own disk does.
fn third_node_returns_with_failing_disks() -> Lab {
    let mut lab = third_node_off_for(60_000);
    let state = lab.nodes[&1].state().clone();
    let mut configured = Box::new(state.configured());
    configured.services.get_mut("db").unwrap().prefer = vec!["n3".into()];
    lab.propose(1, 901, Command::Configure { revision: state.revision, configured });
    lab.form(&[3]);
    lab.start(3);
    lab.net.hold_messages = true;
    lab.form(&[1, 2, 3]);
    while !lab.nodes.values().all(|node| node.is_established()) {
        lab.pass_token();
        lab.settle();
    }
    lab.slow.extend([(1, Slow::Persist), (2, Slow::Persist), (3, Slow::Stop)]);
    lab.net.hold_messages = false;
    lab.pass(1000);
    assert!(lab.nodes.values().all(|node| node.state().fencing.excused.is_empty()));
    assert_eq!([1, 2, 3].map(|node| lab.disks[&node].fencing.excused.contains(&3)), [true, true, false]);
    lab
}

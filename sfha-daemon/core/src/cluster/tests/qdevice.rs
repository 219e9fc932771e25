//! What a quorum device's vote changes: who waits for it, and for how long.

use std::collections::BTreeSet;

use sfha_proto::ErrorCode;

use super::harness::{DAEMON_LOST, Lab, NODE_LOST};
use crate::config::qdevice::{Algorithm, Qdevice, Tls};
use crate::config::resources::Service;
use crate::ids::Ring;
use crate::{Command, Event, LeaveReason, Member, NodeId};

/// A cluster with a device that votes, in which so many votes are needed.
fn with_device(nodes: NodeId, needed: u32) -> Lab {
    with_algorithm(Algorithm::Ffsplit, nodes, needed)
}

fn with_algorithm(algorithm: Algorithm, nodes: NodeId, needed: u32) -> Lab {
    let mut lab = Lab::off(nodes);
    let host = "q".to_owned();
    for state in lab.disks.values_mut() {
        state.corosync.qdevice = Some(Qdevice { host: host.clone(), port: 5403, algorithm, tls: Tls::Off });
    }
    let ids: Vec<NodeId> = (1..=nodes).collect();
    lab.form(&ids);
    for id in &ids {
        lab.start(*id);
        lab.tell(*id, Event::Device { votes: Some(true) });
        lab.tell(*id, Event::Votes { total: nodes + 1, expected: nodes + 1, needed });
    }
    lab
}

/// What the group says at once when a node is lost; the quorum service is not heard before the device.
fn lose(lab: &mut Lab, id: NodeId, lost: NodeId, members: &[NodeId]) {
    let member = |node: NodeId| Member { node, pid: 100 + node };
    let group = members.iter().copied().map(member).collect();
    lab.tell(id, Event::Membership { members: group, left: vec![(member(lost), LeaveReason::NodeDown)] });
    let members = members.iter().copied().collect();
    lab.tell(id, Event::Ring { ring: Ring { node: id, seq: 50 }, members });
}

fn quorum(lab: &mut Lab, id: NodeId, quorate: bool, members: &[NodeId]) {
    let members: BTreeSet<NodeId> = members.iter().copied().collect();
    lab.tell(id, Event::Quorum { quorate, ring: Ring { node: id, seq: 50 }, members });
}

#[test]
fn whoever_waits_for_the_device_has_no_quorum_meanwhile() {
    let mut lab = with_device(2, 2);
    assert_eq!(lab.holders("a"), [1]);
    lose(&mut lab, 1, 2, &[1]);
    assert!(lab.holders("a").is_empty());
    assert!(!lab.nodes[&1].is_quorate());
}

#[test]
fn a_partner_without_a_daemon_is_missed_by_its_ring_alone() {
    let mut lab = with_device(2, 2);
    lab.kill(2);
    assert_eq!(lab.holders("a"), [1]);
    lab.tell(1, Event::Ring { ring: Ring { node: 1, seq: 50 }, members: [1].into() });
    assert!(lab.holders("a").is_empty());
    assert!(!lab.nodes[&1].is_quorate());
    // No: the other one had the vote, and a round has to tell what became of everything.
    quorum(&mut lab, 1, false, &[1]);
    assert!(!lab.nodes[&1].is_quorate());
}

/// The daemon of node 2 leaves in order; its Corosync is still in the ring.
fn stop_second(lab: &mut Lab) {
    lab.tell(2, Event::Shutdown);
    lab.settle();
    assert!(lab.left.contains(&2));
    lab.leave(2);
}

#[test]
fn a_partner_that_left_in_order_is_not_missed_when_its_node_goes() {
    let mut lab = with_device(2, 2);
    stop_second(&mut lab);
    lab.tell(1, Event::Ring { ring: Ring { node: 1, seq: 50 }, members: [1].into() });
    assert_eq!(lab.holders("a"), [1]);
    assert!(lab.nodes[&1].is_quorate());
    quorum(&mut lab, 1, true, &[1]);
    lab.pass(2000);
    assert_eq!(lab.holders("a"), [1]);
    assert!(!lab.done.iter().any(|done| done.starts_with("1 release")), "{:?}", lab.done);
    // The quorum service has the last word.
    quorum(&mut lab, 1, false, &[1]);
    assert!(lab.holders("a").is_empty());
}

#[test]
fn a_partner_that_is_back_after_leaving_in_order_is_missed_again() {
    let mut lab = with_device(2, 2);
    stop_second(&mut lab);
    lab.start(2);
    lose(&mut lab, 1, 2, &[1]);
    assert!(lab.holders("a").is_empty());
}

#[test]
fn a_daemon_that_nobody_knew_of_waits_until_the_others_must_have_missed_the_device() {
    let mut lab = with_device(2, 2);
    stop_second(&mut lab);
    // Cut off from node 1, it is started before the quorum service has heard the device.
    lab.nodes.remove(&1);
    lab.on.remove(&1);
    lab.net.hold_messages = true;
    lab.start(2);
    quorum(&mut lab, 2, true, &[2]);
    lab.net.hold_messages = false;
    lab.pass(3999);
    assert!(lab.holders("a").is_empty());
    lab.pass(2);
    assert_eq!(lab.holders("a"), [2]);
}

#[test]
fn enough_votes_of_its_own_need_no_device() {
    let mut lab = with_device(4, 3);
    lose(&mut lab, 1, 4, &[1, 2, 3]);
    assert_eq!(lab.holders("a"), [1]);
    assert!(lab.nodes[&1].is_quorate());
}

#[test]
fn a_quorum_service_that_has_spoken_of_the_loss_is_believed() {
    let mut lab = with_device(2, 2);
    quorum(&mut lab, 1, true, &[1]);
    lose(&mut lab, 1, 2, &[1]);
    assert_eq!(lab.holders("a"), [1]);
}

#[test]
fn without_a_device_at_work_corosync_does_not_wait() {
    let mut lab = with_device(2, 2);
    lab.tell(1, Event::Device { votes: None });
    lose(&mut lab, 1, 2, &[1]);
    assert_eq!(lab.holders("a"), [1]);
}

/// The other node is gone, with its addresses.
fn cut_power(lab: &mut Lab, lost: NodeId, left: NodeId) {
    lab.nodes.remove(&lost);
    lab.on.remove(&lost);
    lose(lab, left, lost, &[left]);
    lab.settle();
}

#[test]
fn a_guarded_service_waits_for_its_lease_alone() {
    let mut lab = with_device(2, 2);
    let state = lab.nodes[&1].state().clone();
    let mut configured = state.configured();
    configured.services.insert("app".into(), Service::new("app.service"));
    let change = Command::Configure { revision: state.revision, configured: Box::new(configured) };
    lab.propose(1, 900, change);
    assert_eq!(lab.holders("app"), [1]);
    lab.tell(1, Event::Guarded { name: "app".into(), lease_ms: Some(1500) });
    lab.settle();
    lab.net.hold_messages = true;
    cut_power(&mut lab, 1, 2);
    quorum(&mut lab, 2, true, &[2]);
    lab.net.hold_messages = false;
    lab.pass(1700);
    assert!(lab.holders("app").is_empty());
    lab.pass(300);
    assert_eq!(lab.holders("app"), [2]);
}

#[test]
fn a_yes_that_is_the_first_word_costs_no_further_wait() {
    let mut lab = with_device(2, 2);
    // Corosync lets nobody send before it has synchronised, which the device's word is a part of.
    lab.net.hold_messages = true;
    cut_power(&mut lab, 1, 2);
    lab.pass(2000);
    assert!(lab.holders("a").is_empty());
    quorum(&mut lab, 2, true, &[2]);
    lab.net.hold_messages = false;
    lab.pass(1);
    assert_eq!(lab.holders("a"), [2]);
}

#[test]
fn a_yes_after_a_no_waits_until_the_others_must_have_missed_the_device() {
    let mut lab = with_device(2, 2);
    cut_power(&mut lab, 1, 2);
    quorum(&mut lab, 2, false, &[2]);
    lab.pass(2000);
    quorum(&mut lab, 2, true, &[2]);
    lab.pass(3999);
    assert!(lab.holders("a").is_empty());
    lab.pass(2);
    assert_eq!(lab.holders("a"), [2]);
}

#[test]
fn another_device_needs_all_nodes() {
    let mut lab = with_device(3, 3);
    let configure = |lab: &Lab, host: Option<&str>| {
        let state = &lab.disks[&1];
        let mut configured = state.configured();
        let device = state.corosync.qdevice.clone();
        configured.qdevice = host.and_then(|host| Some(Qdevice { host: host.to_owned(), ..device? }));
        Command::Configure { revision: state.revision, configured: Box::new(configured) }
    };
    lab.kill(3);
    lab.propose(1, 1, configure(&lab, Some("new")));
    assert_eq!(lab.code(1), Some(ErrorCode::NodesAway));
    lab.start(3);
    lab.propose(1, 2, configure(&lab, Some("new")));
    assert!(lab.applied(2));
    assert_eq!(lab.disks[&3].corosync.old_device, [1, 2, 3].into());
    lab.kill(3);
    lab.propose(1, 3, configure(&lab, None));
    assert!(lab.applied(3), "it can be removed without them");
}

#[test]
fn a_holder_that_keeps_the_vote_starts_its_service_again_at_once() {
    let mut lab = with_device(2, 2);
    let service = Box::new(Service::new("db.service"));
    lab.propose(1, 1, Command::AddService { name: "db".into(), service, check: None });
    lab.pass(5000);
    assert_eq!(lab.holders("db"), [1]);
    assert!(lab.nodes[&1].is_holder() && !lab.nodes[&2].is_holder());
    lab.nodes.remove(&2);
    lose(&mut lab, 1, 2, &[1]);
    lab.pass(3000);
    assert!(lab.holders("db").is_empty() && lab.nodes[&1].is_holder());
    quorum(&mut lab, 1, true, &[1]);
    lab.settle();
    assert_eq!(lab.holders("db"), [1]);
}

#[test]
fn a_holder_that_is_refused_the_vote_no_longer_asks_to_be_preferred() {
    let mut lab = with_device(2, 2);
    lose(&mut lab, 1, 2, &[1]);
    quorum(&mut lab, 1, false, &[1]);
    assert!(!lab.nodes[&1].is_holder());
}

/// Four nodes that have run for a while. Node 1 has the service `db`, which its guard covers.
fn four_with_a_guarded_service(algorithm: Algorithm, needed: u32) -> Lab {
    let mut lab = with_algorithm(algorithm, 4, needed);
    let service = Box::new(Service::new("db.service"));
    lab.propose(1, 1, Command::AddService { name: "db".into(), service, check: None });
    lab.tell(1, Event::Guarded { name: "db".into(), lease_ms: Some(1500) });
    lab.pass(10_000);
    assert_eq!(lab.holders("db"), [1]);
    lab
}

/// The path between nodes 2 and 3 breaks. Corosync leaves node 2 out just as node 3 steps out, so node 2 is back at
/// once. In between, the holder has too few votes and stops its service.
fn swap_ends_of_a_broken_path(lab: &mut Lab) {
    lab.form(&[2]);
    lab.form(&[1, 3, 4]);
    lab.tell(3, Event::Disconnected);
    lab.form(&[1, 2, 4]);
}

#[test]
fn a_missing_node_that_the_vote_gives_no_quorum_is_awaited_only_for_the_lease() {
    let mut lab = four_with_a_guarded_service(Algorithm::Ffsplit, 3);
    swap_ends_of_a_broken_path(&mut lab);
    lab.pass(NODE_LOST + DAEMON_LOST + 1500 + 250 - 10);
    assert!(lab.holders("db").is_empty());
    lab.pass(20);
    assert_eq!(lab.holders("db"), [1]);
}

fn assert_waits_for_the_stop_timeout(mut lab: Lab) {
    swap_ends_of_a_broken_path(&mut lab);
    lab.pass(lab.disks[&1].services["db"].stop_timeout_ms);
    assert!(lab.holders("db").is_empty());
    lab.pass(11_000);
    assert_eq!(lab.holders("db"), [1]);
}

#[test]
fn the_last_run_does_not_count_if_the_vote_gives_the_missing_node_quorum() {
    assert_waits_for_the_stop_timeout(four_with_a_guarded_service(Algorithm::Lms, 4));
}

#[test]
fn the_last_run_does_not_count_while_the_missing_node_may_use_another_device() {
    let mut lab = four_with_a_guarded_service(Algorithm::Lms, 4);
    let state = lab.nodes[&1].state().clone();
    let mut configured = Box::new(state.configured());
    configured.qdevice.as_mut().unwrap().algorithm = Algorithm::Ffsplit;
    lab.propose(1, 2, Command::Configure { revision: state.revision, configured });
    assert_waits_for_the_stop_timeout(lab);
}

#[test]
fn with_a_device_the_last_run_does_not_count_if_a_daemon_has_just_started() {
    let mut lab = four_with_a_guarded_service(Algorithm::Ffsplit, 3);
    stop_second(&mut lab);
    lab.start(2);
    assert_waits_for_the_stop_timeout(lab);
}

//! How members come to agree.

use std::collections::BTreeSet;

use sfha_proto::status::Phase;

use super::harness::{DAEMON_LOST, Lab, add_vip};
use crate::config::qdevice::{Algorithm, Qdevice, Tls};
use crate::ids::Ring;
use crate::{Command, Event, GroupMessage, LeaveReason, Member, NodeId};

#[test]
fn a_member_that_was_away_receives_what_the_others_did() {
    let mut lab = Lab::new(3);
    lab.form(&[1, 2]);
    lab.propose(1, 1, add_vip("c", 102));
    lab.form(&[1, 2, 3]);
    assert_eq!(lab.nodes[&3].state(), lab.nodes[&1].state());
    assert_eq!(lab.disks[&3], lab.disks[&1]);
}

#[test]
fn every_change_of_a_quorate_group_begins_an_epoch() {
    let mut lab = Lab::new(3);
    let before = lab.nodes[&1].state().epoch;
    lab.form(&[1, 2]);
    assert_eq!(lab.nodes[&1].state().epoch, before + 1);
    lab.form(&[1]);
    assert_eq!(lab.nodes[&1].state().epoch, before + 1);
}

#[test]
fn commands_of_members_that_do_not_order_them_are_wishes() {
    let mut lab = Lab::new(3);
    let command = Command::SetMaintenance { on: true, until: None };
    let from = crate::Member { node: 3, pid: 103 };
    let version = lab.nodes[&2].state().version;
    let message = GroupMessage::Apply { of: from, seq: 77, command };
    lab.tell(2, Event::Delivered { from, message });
    assert_eq!(lab.nodes[&2].state().version, version);
}

#[test]
fn the_begin_of_an_epoch_that_comes_too_late_begins_nothing() {
    let mut lab = Lab::new(3);
    let before = lab.nodes[&2].state().clone();
    let from = crate::Member { node: 1, pid: 101 };
    let members = [1, 2].map(|id| crate::Member { node: id, pid: 100 + id }).into();
    lab.tell(2, Event::Membership { members, left: Vec::new() });
    let command = Command::BeginEpoch { after: before.epoch };
    lab.tell(2, Event::Delivered { from, message: GroupMessage::Apply { of: from, seq: 78, command } });
    assert_eq!(lab.nodes[&2].state(), &before);
}

#[test]
fn quorum_that_comes_back_in_the_same_group_is_agreed_on_anew() {
    let mut lab = Lab::off(3);
    lab.form(&[1, 3]);
    lab.start(1);
    lab.pass(5000);
    let is_operational = |lab: &Lab| lab.nodes[&1].status().phase == Phase::Operational;
    assert!(is_operational(&lab));
    // Node 3, which has no daemon, goes to the other side, where somebody takes the VIPs, and comes back.
    lab.form(&[1]);
    assert!(!is_operational(&lab));
    lab.form(&[1, 3]);
    lab.pass(DAEMON_LOST + 300);
    assert!(is_operational(&lab));
    // Node 1 takes nothing yet: only another daemon can tell it what the other side has recorded.
    assert!(lab.holders("a").is_empty());
    lab.start(3);
    lab.pass(10_000);
    assert_eq!(lab.holders("a").len(), 1);
}

/// With a quorum device, a lone daemon may take resources, so only the new round makes it wait.
#[test]
fn a_lone_daemon_whose_quorum_comes_back_waits_for_the_other_side() {
    let mut lab = Lab::off(3);
    for state in lab.disks.values_mut() {
        state.corosync.qdevice =
            Some(Qdevice { host: "q".into(), port: 5403, algorithm: Algorithm::Lms, tls: Tls::Off });
    }
    lab.form(&[1, 3]);
    lab.start(1);
    lab.pass(30_000);
    assert_eq!(lab.holders("a"), [1]);
    lab.form(&[1]);
    lab.pass(30_000);
    lab.form(&[1, 3]);
    assert!(lab.holders("a").is_empty());
    lab.pass(30_000);
    assert_eq!(lab.holders("a"), [1]);
}

#[test]
fn nothing_is_taken_before_quorum_and_group_speak_of_the_same_ring() {
    let mut lab = Lab::new(3);
    let ring = Ring { node: 1, seq: 1000 };
    lab.tell(1, Event::Ring { ring, members: BTreeSet::new() });
    lab.propose(2, 1, add_vip("c", 102));
    assert!(lab.holders("c").is_empty());
    lab.tell(1, Event::Quorum { quorate: true, ring, members: [1, 2, 3].into() });
    lab.settle();
    assert!(lab.applied(1));
    assert_eq!(lab.holders("c"), [1]);
}

#[test]
fn a_ring_that_came_without_a_word_about_its_members_is_agreed_on_anew_by_whoever_is_awake() {
    let mut lab = Lab::new(3);
    let ring = Ring { node: 1, seq: 1000 };
    let quorum = || Event::Quorum { quorate: true, ring, members: [1, 2, 3].into() };
    let member = |id| Member { node: id, pid: 100 + id };
    let gone = vec![(member(1), LeaveReason::NodeDown)];
    // Node 1 was alone for a moment and has not been told; the others have.
    for id in [2, 3] {
        lab.tell(id, Event::Membership { members: [1, 2, 3].map(member).into(), left: gone.clone() });
        lab.tell(id, Event::Ring { ring, members: BTreeSet::new() });
        lab.tell(id, quorum());
    }
    lab.settle();
    assert!(!lab.nodes[&2].is_operational(), "the lowest id has not begun a round");
    lab.tell(1, Event::Ring { ring, members: BTreeSet::new() });
    lab.tell(1, quorum());
    lab.settle();
    assert!([1, 2, 3].iter().all(|id| lab.nodes[id].is_established()));
    assert_eq!(lab.holders("a"), [1], "nobody had quorum without it");
    // All of them, and who is to begin a round stands still: another one does, after a while.
    let ring = Ring { node: 1, seq: 1004 };
    lab.tell(3, Event::Ring { ring, members: BTreeSet::new() });
    assert!(!lab.nodes[&3].is_operational());
    assert!(lab.nodes[&3].deadlines().any(|(_, why)| why == "silent-ring"));
    lab.pass(100);
    assert!(lab.nodes[&2].is_operational(), "it asked the others, too");
}

#[test]
fn whoever_agrees_before_the_quorum_service_speaks_waits_no_longer() {
    let mut lab = Lab::new(3);
    let member = |node: NodeId| Member { node, pid: 100 + node };
    for id in [1, 2, 3] {
        lab.tell(id, Event::Votes { total: 3, expected: 3, needed: 2 });
    }
    assert_eq!(lab.holders("a"), [1]);
    lab.nodes.remove(&1);
    lab.on.remove(&1);
    let ring = Ring { node: 2, seq: 50 };
    for id in [2, 3] {
        let members = [2, 3].map(member).into();
        lab.tell(id, Event::Membership { members, left: vec![(member(1), LeaveReason::NodeDown)] });
        lab.tell(id, Event::Ring { ring, members: [2, 3].into() });
    }
    lab.settle();
    for id in [2, 3] {
        lab.tell(id, Event::Quorum { quorate: true, ring, members: [2, 3].into() });
    }
    lab.settle();
    lab.pass(super::harness::NODE_LOST + 1);
    assert_eq!(lab.holders("a"), [2]);
}

#[test]
fn whoever_is_back_in_the_second_of_a_split_waits_until_the_other_side_has_noticed() {
    let mut lab = Lab::new(3);
    let member = |node: NodeId| Member { node, pid: 100 + node };
    let ring = Ring { node: 2, seq: 50 };
    let quorum = || Event::Quorum { quorate: true, ring, members: [2, 3].into() };
    lab.tell(3, Event::Votes { total: 3, expected: 3, needed: 2 });
    // Node 1 is cut off with what it holds; its token is not lost yet. The Corosync of node 2 has crashed, and is back.
    lab.tell(2, Event::Disconnected);
    let left = [1, 2].map(|node| (member(node), LeaveReason::NodeDown)).into();
    lab.tell(3, Event::Membership { members: [member(3)].into(), left });
    lab.tell(3, Event::Ring { ring, members: [2, 3].into() });
    lab.tell(2, Event::Connected { member: member(2) });
    lab.tell(2, quorum());
    for id in [2, 3] {
        lab.tell(id, Event::Membership { members: [2, 3].map(member).into(), left: Vec::new() });
    }
    lab.tell(2, Event::Ring { ring, members: [2, 3].into() });
    lab.settle();
    // Node 3 hears last what it is asked about first.
    lab.tell(3, quorum());
    lab.settle();
    lab.pass(super::harness::DETECTION);
    assert_eq!(lab.holders("a"), [1]);
    lab.pass(super::harness::NODE_LOST + 10);
    assert_eq!(lab.holders("a"), [1, 2], "by now it has to know");
}

#[test]
fn nobody_waits_for_a_lost_node_when_all_are_back() {
    let mut lab = Lab::new(3);
    let member = |node: NodeId| Member { node, pid: 100 + node };
    lab.form(&[1, 3]);
    lab.form(&[2]);
    lab.pass(2000);
    assert_eq!(lab.holders("a"), [1]);
    // Node 2 is back, and node 3 was alone for a moment over it: node 1 hears of both at once.
    lab.form(&[3]);
    let left = vec![(member(3), LeaveReason::NodeDown)];
    lab.tell(1, Event::Membership { members: [member(1)].into(), left });
    lab.form(&[1, 2, 3]);
    assert_eq!(lab.holders("a"), [1], "all said what they have");
}

#[test]
fn whoever_joins_without_a_daemon_may_end_a_ring_before_its_token_is_missed() {
    for (last, detection) in [(4, super::harness::DETECTION), (9, super::harness::DETECTION_OF_MANY)] {
        let mut lab = Lab::new(last);
        lab.kill(last);
        let nodes: Vec<NodeId> = (1..=last).collect();
        lab.form(&nodes[..nodes.len() - 1]);
        lab.pass(super::harness::DAEMON_LOST + 10);
        assert_eq!(lab.holders("a"), [1]);
        // Node 1 is cut off, and has not noticed: the others look for a new ring because the last node is there again.
        lab.form(&nodes[1..]);
        lab.pass(detection);
        assert_eq!(lab.holders("a"), [1], "{last} nodes");
        lab.pass(super::harness::NODE_LOST + 10);
        assert_eq!(lab.holders("a"), [1, 2], "by now it has to know");
    }
}

#[test]
fn whoever_is_back_without_its_daemon_may_have_lost_it_a_moment_ago() {
    let mut lab = Lab::new(3);
    let member = |node: NodeId| Member { node, pid: 100 + node };
    lab.tell(2, Event::Votes { total: 3, expected: 3, needed: 2 });
    // Nodes 1 and 3 had a ring of their own, and their daemons were killed in it.
    lab.nodes.retain(|node, _| *node == 2);
    let ring = Ring { node: 1, seq: 50 };
    let left = [1, 3].map(|node| (member(node), LeaveReason::NodeDown)).into();
    lab.tell(2, Event::Membership { members: [member(2)].into(), left });
    lab.tell(2, Event::Ring { ring, members: [1, 2, 3].into() });
    lab.tell(2, Event::Quorum { quorate: true, ring, members: [1, 2, 3].into() });
    lab.settle();
    lab.pass(super::harness::DAEMON_LOST - 10);
    assert_eq!(lab.holders("a"), [1], "its addresses have their lease");
    lab.pass(20);
    assert_eq!(lab.holders("a"), [1, 2], "by now they are over");
}

#[test]
fn two_nodes_go_on_apart_and_end_with_one_holder() {
    let mut lab = Lab::new(2);
    lab.form(&[1]);
    lab.form(&[2]);
    lab.pass(2000);
    assert_eq!(lab.holders("a"), [1, 2]);
    lab.form(&[1, 2]);
    assert_eq!(lab.holders("a").len(), 1);
    assert_eq!(lab.nodes[&1].state(), lab.nodes[&2].state());
}

#[test]
fn what_corosync_does_not_answer_for_is_let_go() {
    let mut lab = Lab::new(3);
    lab.tell(1, Event::Disconnected);
    lab.settle();
    assert!(lab.holders("a").is_empty());
    assert!(!lab.nodes[&1].is_quorate());
}

#[test]
fn a_node_that_went_down_is_not_said_to_have_lost_its_daemon_first() {
    let mut lab = Lab::new(3);
    let member = |node: NodeId| Member { node, pid: 100 + node };
    let seen = |lab: &Lab| {
        let nodes = lab.nodes[&1].status().nodes;
        nodes.iter().map(|node| (node.online, node.daemon)).collect::<Vec<_>>()
    };
    let rest = [(true, true), (true, true), (false, false)];
    // In the order of Corosync: the group, its ring, the quorum service.
    let members: BTreeSet<Member> = [1, 2].into_iter().map(member).collect();
    lab.tell(1, Event::Membership { members, left: vec![(member(3), LeaveReason::NodeDown)] });
    assert_eq!(seen(&lab), rest);
    let ring = Ring { node: 1, seq: 50 };
    lab.tell(1, Event::Ring { ring, members: BTreeSet::new() });
    assert_eq!(seen(&lab), rest);
    lab.tell(1, Event::Quorum { quorate: true, ring, members: [1, 2].into() });
    assert_eq!(seen(&lab), rest);
    // Back in the ring, and its daemon not yet in the group.
    let ring = Ring { node: 1, seq: 54 };
    lab.tell(1, Event::Ring { ring, members: BTreeSet::new() });
    lab.tell(1, Event::Quorum { quorate: true, ring, members: [1, 2, 3].into() });
    assert_eq!(seen(&lab)[2], (true, false));
}

#[test]
fn a_process_that_is_no_daemon_is_in_nobodys_way() {
    let mut lab = Lab::new(3);
    lab.propose(2, 1, add_vip("c", 102));
    // The lowest of all, and one in between: they say nothing that anybody understands.
    for stranger in [Member { node: 1, pid: 7 }, Member { node: 2, pid: 7000 }] {
        let mut members: BTreeSet<Member> = (1..=3).map(|node| Member { node, pid: 100 + node }).collect();
        members.insert(stranger);
        for id in 1..=3 {
            lab.tell(id, Event::Membership { members: members.clone(), left: Vec::new() });
        }
        lab.settle();
        assert!((1..=3).all(|id| lab.nodes[&id].is_established()), "{stranger:?}");
        lab.propose(3, u64::from(stranger.pid), Command::SetStandby { node: stranger.node, standby: true });
        assert!(lab.applied(u64::from(stranger.pid)));
        assert!(!lab.holders("a").contains(&stranger.node));
    }
    // One speaks although nobody waits for it: what it says does not count.
    let command = Command::SetMaintenance { on: true, until: None };
    let (from, version) = (Member { node: 1, pid: 7 }, lab.nodes[&3].state().version);
    lab.tell(3, Event::Delivered { from, message: GroupMessage::Apply { of: from, seq: 1, command } });
    assert_eq!(lab.nodes[&3].state().version, version);
}

/// Corosync 3.1 can tell of a daemon's end first, and of its coming then.
#[test]
fn a_member_that_is_none_holds_nothing_up_for_good() {
    let mut lab = Lab::new(3);
    lab.propose(1, 1, Command::SetStandby { node: 1, standby: true });
    lab.propose(1, 2, Command::SetStandby { node: 2, standby: true });
    assert_eq!(lab.holders("a"), [3]);
    lab.kill(3);
    lab.on.remove(&3);
    lab.propose(1, 3, Command::SetStandby { node: 1, standby: false });
    lab.net.ghosts.insert(3);
    lab.form(&[1, 2, 3]);
    lab.pass(9990);
    assert!(!lab.nodes[&1].is_operational(), "a daemon that hangs is killed first");
    lab.pass(20);
    assert!([1, 2].iter().all(|id| lab.nodes[id].is_established()));
    assert!(lab.holders("a").is_empty(), "it may have had it until a moment ago");
    lab.pass(DAEMON_LOST);
    assert_eq!(lab.holders("a"), [1]);
    lab.kill(2);
    lab.start(2);
    assert!([1, 2].iter().all(|id| lab.nodes[id].is_established()), "it is known to be none");

    // Its next daemon has the same process id: the others are not told that it joins.
    lab.come_unnoticed(3);
    assert!(!lab.nodes[&3].is_operational());
    lab.pass(1000);
    assert!([1, 2, 3].iter().all(|id| lab.nodes[id].is_established()));
    lab.propose(3, 4, add_vip("c", 102));
    assert!(lab.applied(4));
}

#[test]
fn who_was_taken_for_silent_comes_in_again() {
    let mut lab = Lab::new(3);
    lab.net.hold_messages = true;
    let member = |id| Member { node: id, pid: 100 + id };
    let left = vec![(Member { node: 3, pid: 7 }, LeaveReason::ProcessDown)];
    for id in [1, 2, 3] {
        lab.tell(id, Event::Membership { members: [1, 2, 3].map(member).into(), left: left.clone() });
    }
    let round = crate::ids::Round { by: member(1), count: 77 };
    for id in [1, 2, 3] {
        lab.tell(id, Event::Delivered { from: member(1), message: GroupMessage::SyncStart { round } });
    }
    for id in [1, 2, 3] {
        let message = GroupMessage::Mute { round, members: [member(3)].into() };
        lab.tell(id, Event::Delivered { from: member(1), message });
    }
    lab.net.hold_messages = false;
    lab.settle();
    assert!([1, 2, 3].iter().all(|id| lab.nodes[id].is_established()));
    assert_eq!(lab.nodes[&3].status(), {
        let mut status = lab.nodes[&1].status();
        status.node = "n3".into();
        status
    });
}

#[test]
fn a_node_that_missed_an_epoch_unawares_releases_before_the_round_ends() {
    for (others_went_on, keeps) in [(true, false), (false, true)] {
        let mut lab = Lab::new(3);
        if others_went_on {
            lab.form(&[2, 3]);
        }
        // Corosync tells node 1 of the new ring, but of no change of the group.
        let unaware = lab.nodes[&1].clone();
        lab.net.hold_messages = true;
        lab.form(&[1, 2, 3]);
        lab.nodes.insert(1, unaware);
        let ring = lab.nodes[&2].membership.group.quorum_ring().unwrap();
        lab.tell(1, Event::Ring { ring, members: [1, 2, 3].into() });
        lab.tell_quorum(1);
        // Without its `Hello` the round cannot end.
        lab.nodes.remove(&3);
        lab.net.hold_messages = false;
        lab.settle();
        assert!(!lab.nodes[&1].is_operational());
        assert_eq!(lab.nodes[&1].active().contains("a"), keeps, "{:?}", lab.done);
    }
}

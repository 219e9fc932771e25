//! VIPs that are handed over before the group has heard of it.

use std::collections::BTreeSet;

use super::harness::{DAEMON_LOST, Lab, NODE_LOST, Slow, add_vip};
use crate::probing::notice::Handover;
use crate::{Command, Event};

/// Three nodes, and the first has let go of `a` and `b` for the second: nobody has heard so.
fn moving() -> (Lab, Vec<Handover>) {
    let mut lab = Lab::new(3);
    lab.slow.insert((1, Slow::Release));
    lab.tell(3, Event::Move { request: 1, to: Some(2), names: BTreeSet::new() });
    lab.settle();
    assert_eq!(lab.direct.handovers, [], "it still has them");
    lab.on.clear();
    lab.net.hold_messages = true;
    lab.finish(Slow::Release, Ok(()));
    let told = std::mem::take(&mut lab.direct.handovers);
    assert!(told.iter().all(|(to, _)| *to == 2), "{told:?}");
    (lab, told.into_iter().map(|(_, handover)| handover).collect())
}

/// Something that happens to a cluster.
type Change = fn(&mut Lab);

fn hand(lab: &mut Lab, to: u32, handovers: &[Handover]) {
    for handover in handovers {
        lab.tell(to, Event::HandedOver { handover: handover.clone() });
    }
    lab.settle();
}

fn hear(lab: &mut Lab) {
    lab.net.hold_messages = false;
    lab.settle();
}

#[test]
fn the_next_one_takes_a_vip_when_it_is_told_and_the_move_is_over_when_all_have_heard() {
    let (mut lab, told) = moving();
    assert_eq!(told.iter().map(|handover| &*handover.name).collect::<Vec<_>>(), ["a", "b"]);
    assert!(lab.holders("a").is_empty());
    hand(&mut lab, 2, &told);
    assert_eq!((lab.holders("a"), lab.holders("b")), (vec![2], vec![2]));
    assert!(lab.answers.is_empty(), "the others do not know");
    hear(&mut lab);
    assert!(lab.answers[&1].is_ok());
    assert_eq!(&lab.done[2..], ["1 release a", "1 release b", "2 acquire a", "2 acquire b"], "once");
    assert!(
        lab.nodes.values().all(|node| node
            .status()
            .vips
            .iter()
            .all(|vip| vip.holder.as_deref() == Some("n2")))
    );
}

#[test]
fn whoever_is_told_nothing_takes_it_when_the_group_says_so() {
    let (mut lab, told) = moving();
    hear(&mut lab);
    assert_eq!(lab.holders("a"), [2]);
    // What comes late says nothing new, on whichever node.
    let before = lab.done.clone();
    for node in 1..=3 {
        hand(&mut lab, node, &told);
    }
    assert_eq!(lab.done, before);
}

/// There and back again: the first word is about another time that the same node had it.
#[test]
fn a_hand_over_counts_once() {
    let (mut lab, told) = moving();
    hear(&mut lab);
    for (request, to) in [(2, 1), (3, 2), (4, 1)] {
        lab.tell(3, Event::Move { request, to: Some(to), names: BTreeSet::new() });
        lab.settle();
        assert_eq!(lab.holders("a"), [to]);
        hand(&mut lab, 3 - to, &told);
        assert_eq!(lab.holders("a"), [to], "told again of a hand-over that is long over");
    }
}

#[test]
fn a_word_of_another_round_does_not_count() {
    let rounds: [Change; 2] = [
        |lab| {
            lab.form(&[1, 2]);
            lab.form(&[1, 2, 3]);
        },
        // In the same ring.
        |lab| {
            lab.kill(3);
            lab.start(3);
        },
    ];
    for begin in rounds {
        let (mut lab, told) = moving();
        hear(&mut lab);
        lab.tell(3, Event::Move { request: 2, to: Some(1), names: BTreeSet::new() });
        lab.settle();
        // Nothing has been let go in the new round: its counts are those of the first time.
        begin(&mut lab);
        assert_eq!(lab.holders("a"), [1]);
        hand(&mut lab, 2, &told);
        assert_eq!(lab.holders("a"), [1]);
    }
}

/// What is said in order before the release is may want it elsewhere: nobody else takes what may have been taken.
#[test]
fn whoever_was_named_has_it_whatever_belongs_where_by_then() {
    for early in [true, false] {
        let mut lab = Lab::new(3);
        lab.slow.insert((1, Slow::Release));
        lab.tell(3, Event::Move { request: 1, to: Some(2), names: BTreeSet::new() });
        lab.settle();
        lab.on.clear();
        lab.net.hold_messages = true;
        // In order, this comes before the release.
        lab.tell(3, Event::Move { request: 2, to: Some(3), names: BTreeSet::new() });
        lab.finish(Slow::Release, Ok(()));
        let told: Vec<Handover> = lab.direct.handovers.iter().map(|(_, handover)| handover.clone()).collect();
        if early {
            hand(&mut lab, 2, &told);
        }
        lab.slow.insert((2, Slow::Release));
        hear(&mut lab);
        assert_eq!(lab.holders("a"), [if early { 2 } else { 3 }], "{:?}", lab.done);
        lab.on.entry(2).or_default().clear();
        lab.finish(Slow::Release, Ok(()));
        assert_eq!(lab.holders("a"), [3], "then it goes where it belongs");
    }
}

#[test]
fn a_node_that_may_take_nothing_on_waits_for_the_group() {
    let cases: [(&str, Change); 3] = [
        ("standby", |lab| {
            lab.net.hold_messages = false;
            lab.propose(3, 9, Command::SetStandby { node: 2, standby: true });
        }),
        ("without quorum", |lab| {
            let ring = crate::ids::Ring { node: 2, seq: 99 };
            lab.tell(2, Event::Quorum { quorate: false, ring, members: [2].into() });
        }),
        ("about to stop", |lab| lab.tell(2, Event::Shutdown)),
    ];
    for (case, change) in cases {
        let (mut lab, told) = moving();
        change(&mut lab);
        hand(&mut lab, 2, &told);
        assert!(!lab.holders("a").contains(&2), "{case}");
    }
}

#[test]
fn in_maintenance_nobody_is_handed_anything() {
    let mut lab = Lab::new(3);
    lab.propose(2, 1, Command::SetMaintenance { on: true, until: None });
    lab.tell(1, Event::Shutdown);
    lab.settle();
    assert_eq!((lab.holders("a"), &*lab.direct.handovers), (vec![], &[][..]));
}

/// Node 1 was cut off and has still to let go when it is back; node 2 has the VIP, and is to give it to node 3.
#[test]
fn what_somebody_else_still_has_is_handed_to_nobody() {
    let mut lab = Lab::new(3);
    lab.slow.insert((1, Slow::Release));
    lab.form(&[2, 3]);
    lab.form(&[1]);
    lab.pass(NODE_LOST);
    lab.form(&[1, 2, 3]);
    assert_eq!(lab.holders("a"), [1, 2]);
    lab.tell(3, Event::Move { request: 1, to: Some(3), names: BTreeSet::new() });
    lab.settle();
    assert_eq!((lab.holders("a"), &*lab.direct.handovers), (vec![1], &[][..]));
    lab.on.clear();
    lab.finish(Slow::Release, Ok(()));
    assert_eq!(lab.holders("a"), [3]);
}

#[test]
fn a_vip_that_was_taken_early_stays_when_another_node_is_lost() {
    let (mut lab, told) = moving();
    hand(&mut lab, 2, &told);
    lab.net.hold_messages = false;
    lab.form(&[1, 2]);
    assert_eq!(lab.holders("a"), [2]);
    assert_eq!(&lab.done[2..], ["1 release a", "1 release b", "2 acquire a", "2 acquire b"]);
}

/// Its taker is cut off before anybody heard: it may have it, and others wait.
#[test]
fn a_vip_that_a_lost_node_may_have_been_handed_is_not_free() {
    let (mut lab, told) = moving();
    hand(&mut lab, 2, &told);
    lab.net.hold_messages = false;
    lab.form(&[1, 3]);
    lab.pass(NODE_LOST - 1);
    assert_eq!(lab.holders("a"), [2]);
    lab.pass(DAEMON_LOST);
    assert_eq!(lab.holders("a"), [1, 2], "the lease is over by then");
}

#[test]
fn of_many_vips_only_some_are_between_two_nodes_unless_the_next_one_hangs() {
    let mut lab = Lab::new(3);
    for last in 120..218 {
        lab.propose(1, last.into(), add_vip(&format!("v{last}"), last));
    }
    lab.slow.insert((2, Slow::Acquire));
    lab.tell(3, Event::Move { request: 1, to: Some(2), names: BTreeSet::new() });
    lab.settle();
    let staying = |lab: &Lab| lab.nodes[&1].active().len();
    assert_eq!(staying(&lab), 68);
    for (node, _, id) in std::mem::take(&mut lab.waiting) {
        lab.tell(node, Event::ActionFinished { id, outcome: Ok(()) });
    }
    lab.settle();
    assert_eq!(staying(&lab), 36);
    lab.pass(1000);
    assert_eq!(staying(&lab), 0);
}

//! A node that no ring takes in, and whose Corosync goes on telling of the last one.

use std::collections::BTreeSet;

use super::harness::{Lab, NODE_LOST};
use crate::probing::notice::RingNotice;
use crate::timing::{SILENCE, millis};
use crate::{Event, NodeId};

/// Node 1 holds everything and is left out of the ring of the others.
fn left_out() -> (Lab, RingNotice) {
    let mut lab = Lab::new(4);
    assert_eq!(lab.holders("a"), [1]);
    lab.form(&[2, 3, 4]);
    assert_eq!(lab.holders("a"), [1], "its own Corosync says nothing");
    let notice = lab.direct.notices[0].3.clone();
    (lab, notice)
}

#[test]
fn a_node_outside_a_ring_with_quorum_is_notified_several_times_before_a_takeover() {
    let (mut lab, notice) = left_out();
    assert_eq!(notice.members, BTreeSet::from([2, 3, 4]));
    lab.pass(NODE_LOST - 1);
    assert_eq!(lab.holders("a"), [1]);
    // The daemon asks the neighbours before it adds the address.
    lab.pass(millis(SILENCE));
    for from in [2, 3, 4] {
        let told =
            lab.direct.notices.iter().filter(|(_, by, to, said)| (*by, to.len(), said) == (from, 1, &notice));
        assert!(told.count() >= 4, "{from}");
    }
    // As long as it is away, and no longer.
    lab.direct.notices.clear();
    lab.pass(10_000);
    assert!((20..80).contains(&lab.direct.notices.len()), "{}", lab.direct.notices.len());
    lab.form(&[1, 2, 3, 4]);
    lab.direct.notices.clear();
    lab.pass(10_000);
    assert_eq!(lab.direct.notices, []);
}

#[test]
fn it_lets_go_in_the_same_turn_and_passes_it_on() {
    let (mut lab, notice) = left_out();
    lab.direct.notices.clear();
    lab.tell(1, Event::Votes { total: 4, expected: 4, needed: 3 });
    lab.tell(1, Event::Notice { notice: notice.clone() });
    assert_eq!(lab.holders("a"), Vec::<NodeId>::new());
    assert!(!lab.nodes[&1].is_quorate());
    let quorum = lab.nodes[&1].status().quorum;
    assert_eq!((quorum.votes, quorum.needed), (Some(1), Some(3)), "its own Corosync still says 4");
    assert_eq!(lab.direct.notices, [], "nobody else is left out");
    let fewer = RingNotice {
        members: [3, 4].into(),
        ring: crate::ids::Ring { seq: notice.ring.seq + 4, ..notice.ring },
    };
    for _ in 0..2 {
        lab.tell(1, Event::Notice { notice: fewer.clone() });
    }
    assert_eq!(lab.direct.notices, [(lab.now_ms, 1, BTreeSet::from([2]), fewer.clone())], "once at a time");
    for _ in 0..50 {
        lab.pass(20);
        lab.tell(1, Event::Notice { notice: fewer.clone() });
    }
    let passed_on = lab.direct.notices.iter().filter(|(_, by, ..)| *by == 1).count();
    assert!((10..=20).contains(&passed_on), "{passed_on}: and not for ever");
    // The word wears off: what it had it does not take again by itself.
    lab.pass(10_000);
    assert!(lab.nodes[&1].is_quorate());
    assert!(!lab.holders("a").contains(&1));
    lab.form(&[1, 2, 3, 4]);
    lab.pass(1000);
    assert!(lab.nodes[&1].is_operational());
    assert_eq!(lab.holders("a").len(), 1);
}

#[test]
fn a_ring_that_is_over_and_one_that_it_is_in_do_not_concern_it() {
    let (mut lab, notice) = left_out();
    let mine = RingNotice { members: [1, 2, 3, 4].into(), ..notice.clone() };
    lab.tell(1, Event::Notice { notice: mine });
    assert_eq!(lab.holders("a"), [1]);
    let mut old = notice;
    old.ring.seq = 4;
    lab.tell(1, Event::Notice { notice: old });
    assert_eq!(lab.holders("a"), [1]);
}

#[test]
fn two_nodes_alone_have_quorum_each_and_say_nothing() {
    let mut lab = Lab::new(2);
    lab.form(&[2]);
    lab.pass(2000);
    assert_eq!(lab.direct.notices, []);
    let notice = RingNotice { ring: crate::ids::Ring { node: 2, seq: 1000 }, members: [2].into() };
    lab.tell(1, Event::Notice { notice });
    assert!(lab.nodes[&1].is_quorate());
}

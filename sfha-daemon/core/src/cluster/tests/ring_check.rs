//! What a node may do after it has stood still.

use std::collections::BTreeSet;

use super::harness::Lab;
use crate::config::resources::Service;
use crate::event::UnitState;
use crate::ids::Ring;
use crate::{Command, Event};

/// Node 1 runs the service `db`. It has stood still, and no token has come since.
fn after_a_standstill() -> Lab {
    let mut lab = Lab::new(3);
    let state = lab.nodes[&1].state().clone();
    let mut configured = Box::new(state.configured());
    configured.services.insert("db".into(), Service::restarted_then_moved("db.service"));
    lab.propose(1, 900, Command::Configure { revision: state.revision, configured });
    assert_eq!(lab.holders("db"), [1]);
    lab.done.clear();
    lab.net.hold_messages = true;
    lab.tell(1, Event::StoodStill);
    lab
}

/// How often the token has to come round until node 1 has passed the check.
fn tokens_needed(lab: &mut Lab) -> Option<usize> {
    (0..10).find(|_| {
        let has_passed = lab.nodes[&1].may_renew();
        lab.pass_token();
        has_passed
    })
}

#[test]
fn a_service_that_the_guard_ended_is_not_restarted_on_one_token() {
    let mut lab = after_a_standstill();
    lab.tell(1, Event::UnitChanged { name: "db".into(), state: UnitState::Failed });
    lab.pass_token();
    assert_eq!(lab.done, [] as [&str; 0]);
    lab.pass_token();
    assert_eq!(lab.done, ["1 restart db"]);
}

#[test]
fn only_own_messages_from_after_the_last_standstill_count() {
    assert_eq!(tokens_needed(&mut after_a_standstill()), Some(2));

    let mut lab = after_a_standstill();
    lab.tell(2, Event::StoodStill);
    assert_eq!(tokens_needed(&mut lab), Some(2), "with those of another node");

    let mut lab = after_a_standstill();
    lab.pass_token();
    lab.tell(1, Event::StoodStill);
    assert_eq!(tokens_needed(&mut lab), Some(3), "one was under way during the second standstill");
}

#[test]
fn messages_in_a_new_ring_prove_nothing_before_its_quorum_is_known() {
    let mut lab = after_a_standstill();
    let (ring, members) = (Ring { node: 1, seq: 1000 }, BTreeSet::from([1]));
    lab.tell(1, Event::Ring { ring, members: members.clone() });
    assert_eq!(tokens_needed(&mut lab), None);
    lab.tell(1, Event::Quorum { quorate: false, ring, members });
    assert_eq!(lab.leases_ended, [(lab.now_ms, 1)]);
    assert!(lab.nodes[&1].may_renew());
}

#[test]
fn without_corosync_there_is_nothing_to_wait_for() {
    let mut lab = after_a_standstill();
    lab.tell(1, Event::Disconnected);
    assert!(lab.nodes[&1].may_renew());
    lab.tell(1, Event::StoodStill);
    assert!(lab.nodes[&1].may_renew());
}

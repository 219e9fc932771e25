//! Disks that fail or do not answer.

use sfha_proto::ErrorCode;
use sfha_proto::status::DiskFault;

use super::fencing::{answer, calls, confirm, cut_off, lab, off};
use super::harness::{Lab, Slow, add_vip};
use crate::NodeId;
use crate::fencing::PowerCall;

fn faults(lab: &Lab, on: NodeId) -> Vec<Option<DiskFault>> {
    lab.nodes[&on].status().nodes.iter().map(|node| node.disk.clone()).collect()
}

#[test]
fn a_command_on_most_disks_succeeds_and_the_other_disk_is_reported_until_it_has_it() {
    let mut lab = Lab::new(3);
    lab.slow.insert((3, Slow::Persist));
    lab.propose(2, 1, add_vip("c", 102));
    lab.pass(1000);
    assert!(lab.applied(1));
    assert_eq!(faults(&lab, 1), [None, None, Some(DiskFault::Stalled)]);
    lab.finish(Slow::Persist, Err("no-space".into()));
    assert_eq!(faults(&lab, 1), [None, None, Some(DiskFault::WriteFailed)]);
    assert!(!lab.disks[&3].vips.contains_key("c"));
    lab.pass(1000);
    assert!(lab.disks[&3].vips.contains_key("c"));
    assert_eq!((faults(&lab, 1), faults(&lab, 3)), (vec![None; 3], vec![None; 3]));
}

#[test]
fn a_command_waits_for_slow_disks_that_it_needs_and_names_one_that_fails() {
    for (outcome, code) in [(Ok(()), None), (Err("no-space".into()), Some(ErrorCode::FileWrite))] {
        let mut lab = Lab::new(3);
        lab.slow.extend([(2, Slow::Persist), (3, Slow::Persist)]);
        lab.propose(1, 1, add_vip("c", 102));
        lab.pass(5000);
        assert!(lab.answers.is_empty());
        lab.finish(Slow::Persist, outcome);
        assert_eq!((lab.applied(1), lab.code(1)), (code.is_none(), code));
    }
}

/// Node 1 had everything and is lost. The disk of node 3 does not answer.
fn one_disk_left() -> Lab {
    let mut lab = lab(3);
    lab.slow.insert((3, Slow::Persist));
    cut_off(&mut lab, 1, &[2, 3]);
    lab.pass(1400);
    assert_eq!(calls(&lab), [(2, 1, PowerCall::Off)]);
    lab
}

#[test]
fn one_disk_of_three_is_enough_to_fence_and_not_to_change_anything() {
    let mut lab = one_disk_left();
    answer(&mut lab, 3, off);
    assert_eq!(lab.holders("db"), [2]);
    lab.propose(2, 1, add_vip("c", 102));
    assert_eq!(lab.code(1), Some(ErrorCode::FileWrite));
    for state in [&lab.disks[&2], &**lab.nodes[&2].shared_state()] {
        assert!(state.fencing.records.is_empty() && !state.vips.contains_key("c"));
    }
    lab.finish(Slow::Persist, Ok(()));
    assert!([2, 3].iter().all(|node| lab.disks[node].fencing.is_known_harmless(1)));
}

#[test]
fn what_no_disk_has_is_forgotten_in_the_next_round_and_the_node_is_fenced_again() {
    let mut lab = one_disk_left();
    lab.propose(3, 1, confirm(1));
    assert!(lab.applied(1) && lab.nodes[&2].fencing().is_harmless(1));
    lab.calls.clear();
    lab.form(&[2, 3]);
    assert!(!lab.nodes[&2].fencing().is_harmless(1));
    lab.pass(12_000);
    assert_eq!((calls(&lab), lab.holders("db")), (vec![(2, 1, PowerCall::Off)], vec![2]));
}

#[test]
fn a_node_that_left_in_order_is_not_fenced_when_that_is_forgotten() {
    let mut lab = lab(3);
    lab.slow.insert((3, Slow::Persist));
    lab.tell(1, crate::Event::Shutdown);
    lab.pass(100);
    lab.leave(1);
    for _ in 0..2 {
        lab.pass(15_000);
        lab.form(&[2, 3]);
    }
    lab.pass(15_000);
    assert_eq!(calls(&lab), []);
}

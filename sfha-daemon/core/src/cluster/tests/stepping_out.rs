//! A node that the survey evicts.

use super::harness::Lab;
use crate::ids::Ring;
use crate::probing::notice::RingNotice;
use crate::{Event, NodeId};

/// Node 1 has the VIPs. Only the paths to node 3 work, and nothing is delivered.
fn broken_pair() -> Lab {
    let mut lab = Lab::new(3);
    (lab.heartbeats, lab.net.paths) = (true, Some([(1, 3), (2, 3)].into()));
    lab.pass(3000);
    assert_eq!(departures(&mut lab), [] as [&str; 0], "a path that harms nothing is not tested");
    lab.net.hold_messages = true;
    lab.pass(2000);
    assert_eq!(departures(&mut lab), ["2 leave the ring"]);
    lab.net.hold_messages = false;
    lab.tell(2, Event::Disconnected);
    lab.form(&[1, 3]);
    lab
}

fn departures(lab: &mut Lab) -> Vec<String> {
    std::mem::take(&mut lab.done).into_iter().filter(|line| line.contains("ring")).collect()
}

fn set_paths(lab: &mut Lab, paths: &[(NodeId, NodeId)]) {
    lab.net.paths = Some(paths.iter().copied().collect());
}

#[test]
fn the_idle_end_stays_out_while_the_path_is_broken_and_all_nodes_report_it() {
    let mut lab = broken_pair();
    lab.pass(20_000);
    assert_eq!((departures(&mut lab), lab.holders("a")), (Vec::new(), vec![1]));
    for node in lab.nodes.values() {
        let out: Vec<Vec<String>> = node.status().nodes.into_iter().map(|node| node.stepped_out).collect();
        assert_eq!(out, [vec![], vec!["n1"], vec![]]);
    }
}

#[test]
fn it_returns_after_a_probation_that_doubles_and_the_survey_ends() {
    let mut lab = broken_pair();
    for probation in [2000, 4000] {
        set_paths(&mut lab, &[(1, 2), (1, 3), (2, 3)]);
        lab.pass(probation - 100);
        assert_eq!(departures(&mut lab), [] as [&str; 0]);
        lab.pass(700);
        assert_eq!(departures(&mut lab), ["2 return to the ring"]);
        if probation == 2000 {
            set_paths(&mut lab, &[(1, 3), (2, 3)]);
            lab.pass(1000);
            assert_eq!(departures(&mut lab), ["2 leave the ring"]);
        }
    }
    lab.kill(2);
    lab.form(&[1, 2, 3]);
    lab.start(2);
    lab.pass(5000);
    assert_eq!([2, 3].map(|node| lab.nodes[&node].poll_timeout()), [None; 2]);
}

#[test]
fn it_returns_without_probation_if_the_others_have_lost_quorum() {
    let mut lab = broken_pair();
    lab.nodes.remove(&1);
    lab.form(&[3]);
    lab.pass(1200);
    assert_eq!(departures(&mut lab), ["2 return to the ring"]);
}

#[test]
fn an_evicted_holder_releases_before_its_corosync_is_ended() {
    let mut lab = Lab::new(5);
    lab.heartbeats = true;
    let all = (1..=5).flat_map(|a| (a + 1..=5).map(move |b| (a, b)));
    lab.net.paths = Some(all.filter(|pair| ![(1, 2), (1, 3)].contains(pair)).collect());
    lab.done.clear();
    lab.net.hold_messages = true;
    lab.pass(3000);
    assert_eq!(lab.done, ["1 release a", "1 release b", "1 leave the ring"]);
}

#[test]
fn a_node_outside_the_group_takes_a_newer_state_and_no_other() {
    let mut lab = broken_pair();
    let old = Box::new(lab.disks[&2].clone());
    lab.propose(1, 1, super::harness::add_vip("c", 102));
    let new = Box::new(lab.disks[&1].clone());
    for state in [new, old] {
        lab.tell(2, Event::Fetched { state });
        assert!(lab.disks[&2].vips.contains_key("c"));
    }
}

/// An answer would give it time to return before it is fenced.
#[test]
fn only_an_idle_node_that_is_out_answers_the_notices_of_the_others() {
    let notice =
        |members: [NodeId; 2]| RingNotice { ring: Ring { node: 3, seq: 1000 }, members: members.into() };
    let mut lab = broken_pair();
    lab.tell(2, Event::Notice { notice: notice([1, 3]) });
    assert_eq!(lab.direct.presences.len(), 1);

    let mut lab = Lab::new(3);
    (lab.heartbeats, lab.net.hold_messages) = (true, true);
    lab.pass(7000);
    assert_eq!(departures(&mut lab), ["1 leave the ring"]);
    lab.tell(1, Event::Notice { notice: notice([2, 3]) });
    assert_eq!(lab.direct.presences.len(), 0);
}

//! VIPs whose nodes lose links and gateways, and get them back.

use proptest::prelude::*;

use sfha_proto::status::ResourceProblem;

use super::harness::{Lab, Slow, add_vip};
use crate::agreement::impairments::{Impairment, severity};
use crate::{Command, Event, NodeId};

fn impairments(lab: &mut Lab, id: NodeId, impairment: Option<Impairment>) {
    lab.tell(id, Event::Impaired { name: "a".into(), impairment });
    lab.settle();
}

fn link(lab: &mut Lab, id: NodeId, up: bool) {
    impairments(lab, id, (!up).then(|| Impairment::Link("eth0".into())));
}

fn gateway(lab: &mut Lab, id: NodeId, answers: bool) {
    impairments(lab, id, (!answers).then(|| Impairment::Gateway([10, 0, 0, 1].into())));
}

/// How often the VIP was taken.
fn taken(lab: &Lab) -> usize {
    lab.done.iter().filter(|done| done.ends_with("acquire a")).count()
}

fn prefer_the_first(lab: &mut Lab) {
    let state = lab.nodes[&1].state().clone();
    let mut configured = state.configured();
    configured.vips.get_mut("a").unwrap().prefer = vec!["n1".into()];
    let revision = state.revision;
    lab.propose(1, 1, Command::Configure { revision, configured: Box::new(configured) });
}

#[test]
fn a_vip_leaves_a_node_without_a_link_and_a_moment_moves_nothing() {
    let mut lab = Lab::new(3);
    link(&mut lab, 1, false);
    lab.pass(299);
    link(&mut lab, 1, true);
    lab.pass(1000);
    assert_eq!(lab.holders("a"), [1]);
    link(&mut lab, 1, false);
    lab.pass(299);
    assert_eq!(lab.holders("a"), [1]);
    lab.pass(1);
    assert_eq!((lab.holders("a"), lab.holders("b")), (vec![2], vec![1]));
    let lacking = &lab.nodes[&3].status().vips[0].lacking;
    assert_eq!((lacking.len(), lacking[0].node.as_str(), lacking[0].code.as_str()), (1, "n1", "no-link"));
}

#[test]
fn an_unstable_link_moves_a_vip_once_and_it_returns_when_the_link_is_stable() {
    let mut lab = Lab::new(3);
    prefer_the_first(&mut lab);
    for _ in 0..10 {
        link(&mut lab, 1, false);
        lab.pass(1000);
        link(&mut lab, 1, true);
        lab.pass(3000);
    }
    assert_eq!((lab.holders("a"), taken(&lab)), (vec![2], 2));
    lab.pass(41_999);
    assert_eq!(lab.holders("a"), [2]);
    lab.pass(1);
    assert_eq!((lab.holders("a"), taken(&lab)), (vec![1], 3));
}

#[test]
fn if_all_nodes_lose_the_same_nothing_moves_and_the_holder_has_time_to_recover_first() {
    for lose in [link, gateway] {
        let mut lab = Lab::new(3);
        prefer_the_first(&mut lab);
        lose(&mut lab, 1, false);
        lab.pass(1000);
        assert_eq!(lab.holders("a"), [2]);
        let before = taken(&lab);
        for id in [2, 3] {
            lose(&mut lab, id, false);
            lab.pass(200);
        }
        lab.pass(60_000);
        for id in [1, 3, 2] {
            lose(&mut lab, id, true);
            lab.pass(900);
        }
        lab.pass(30_000);
        assert_eq!((lab.holders("a"), taken(&lab)), (vec![2], before));

        // Only one of them recovers.
        for id in [1, 2, 3] {
            lose(&mut lab, id, false);
        }
        lab.pass(5000);
        lose(&mut lab, 3, true);
        lab.pass(1999);
        assert_eq!(lab.holders("a"), [2]);
        lab.pass(1);
        assert_eq!(lab.holders("a"), [3]);
    }
}

#[test]
fn a_node_that_only_lacks_the_gateway_is_better_than_one_without_a_link() {
    let mut lab = Lab::new(3);
    link(&mut lab, 3, false);
    gateway(&mut lab, 2, false);
    gateway(&mut lab, 1, false);
    lab.pass(5000);
    assert_eq!(lab.holders("a"), [1]);
    link(&mut lab, 1, false);
    lab.pass(300);
    assert_eq!(lab.holders("a"), [2]);
}

#[test]
fn a_node_that_lacks_something_takes_the_vip_of_a_lost_node_only_if_no_other_can() {
    let mut lab = Lab::new(3);
    gateway(&mut lab, 2, false);
    lab.kill(1);
    lab.pass(10_000);
    assert_eq!(lab.holders("a"), [1, 3], "the dead daemon's address is not removed here");
    lab.on.remove(&1);
    lab.kill(3);
    lab.on.remove(&3);
    lab.pass(10_000);
    assert_eq!(lab.holders("a"), [2]);
}

#[test]
fn an_operator_cannot_move_a_vip_to_a_node_that_is_worse() {
    let mut lab = Lab::new(3);
    link(&mut lab, 2, false);
    lab.tell(1, Event::Move { request: 1, to: Some(2), names: ["a".to_owned()].into() });
    lab.settle();
    assert_eq!(lab.code(1), Some(sfha_proto::ErrorCode::NoCandidate));
    lab.tell(1, Event::Move { request: 2, to: None, names: ["a".to_owned()].into() });
    lab.settle();
    assert_eq!(lab.holders("a"), [3]);
}

#[test]
fn an_operator_need_not_wait_until_a_link_is_stable() {
    let mut lab = Lab::new(2);
    link(&mut lab, 1, false);
    lab.pass(300);
    link(&mut lab, 1, true);
    lab.pass(5000);
    assert_eq!(lab.nodes[&2].status().vips[0].lacking[0].code.as_str(), "recovering");
    lab.tell(2, Event::Move { request: 1, to: Some(1), names: ["a".to_owned()].into() });
    lab.settle();
    lab.pass(1000);
    assert_eq!(lab.holders("a"), [1]);
    assert_eq!(lab.nodes[&2].status().vips[0].lacking, []);
}

#[test]
fn a_vip_that_no_node_could_add_is_taken_as_soon_as_there_is_an_interface() {
    let mut lab = Lab::new(1);
    lab.slow.insert((1, Slow::Acquire));
    lab.propose(1, 1, add_vip("c", 102));
    let tell = |lab: &mut Lab, impairment| {
        lab.tell(1, Event::Impaired { name: "c".into(), impairment });
        lab.settle();
    };
    tell(&mut lab, Some(Impairment::Interface));
    lab.on.clear();
    lab.finish(Slow::Acquire, Err("no-interface".into()));
    assert_eq!(lab.holders("c"), [] as [NodeId; 0]);
    assert_eq!(lab.nodes[&1].status().vips[2].problem.as_ref(), Some(&ResourceProblem::NoInterface));
    tell(&mut lab, None);
    assert_eq!(lab.holders("c"), [1]);
}

#[test]
fn in_maintenance_a_vip_without_a_link_stays() {
    let mut lab = Lab::new(3);
    lab.propose(1, 1, Command::SetMaintenance { on: true, until: None });
    link(&mut lab, 1, false);
    lab.pass(1000);
    assert_eq!(lab.holders("a"), [1]);
    lab.propose(1, 2, Command::SetMaintenance { on: false, until: None });
    assert_eq!(lab.holders("a"), [2]);
}

fn any_lack() -> impl Strategy<Value = Option<Impairment>> {
    prop_oneof![
        3 => Just(None),
        2 => Just(Some(Impairment::Link("eth0".into()))),
        1 => Just(Some(Impairment::Tracked("eth1".into()))),
        1 => Just(Some(Impairment::Gateway([10, 0, 0, 1].into()))),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 8, failure_persistence: None, ..ProptestConfig::default() })]

    /// Whatever the nodes lose and regain, and when.
    #[test]
    fn a_vip_only_moves_to_a_better_node_and_ends_on_one_of_the_best(
        changes in prop::collection::vec((1..=3_u32, any_lack(), 0..2500_u64), 1..10),
    ) {
        let mut lab = Lab::new(3);
        let mut now = [0; 3];
        let mut holder = 1;
        let rest = std::iter::once((0, None, 50_000));
        for (id, impairment, pause) in changes.into_iter().chain(rest) {
            if id > 0 {
                now[id as usize - 1] = severity(impairment.as_ref());
                impairments(&mut lab, id, impairment);
            }
            for pause in [0, pause] {
                lab.pass(pause);
                let there = lab.holders("a");
                prop_assert_eq!(there.len(), 1);
                if there[0] != holder {
                    prop_assert!(now[there[0] as usize - 1] < now[holder as usize - 1], "{:?}", now);
                    holder = there[0];
                }
            }
        }
        prop_assert_eq!(Some(&now[holder as usize - 1]), now.iter().min());
    }
}

//! VIPs with a check of their own.

use sfha_proto::status::ResourceProblem;

use super::harness::Lab;
use crate::agreement::impairments::Impairment;
use crate::config::resources::WhenUnhealthy;
use crate::{Command, Event, NodeId};

use WhenUnhealthy::{Move, Nowhere};

/// Three nodes with a check of VIP `a`, which has no result yet. The first node has the VIPs `a` and `b`.
fn lab(when_unhealthy: WhenUnhealthy) -> Lab {
    let mut lab = Lab::new(3);
    let mut configured = lab.nodes[&1].state().configured();
    configured.vips.get_mut("a").unwrap().when_unhealthy = when_unhealthy;
    let check = serde_json::json!({"probe": {"type": "tcp", "target": "localhost:80"}, "vip": "a"});
    configured.checks.insert("ask".into(), serde_json::from_value(check).unwrap());
    let revision = lab.nodes[&1].state().revision;
    lab.propose(1, 1, Command::Configure { revision, configured: Box::new(configured) });
    lab
}

fn judge(lab: &mut Lab, id: NodeId, healthy: bool) {
    let error = (!healthy).then(|| "refused".to_owned());
    lab.tell(id, Event::CheckChanged { name: "ask".into(), healthy: Some(healthy), error });
    lab.settle();
    lab.pass(100);
}

/// What the nodes find, one after the other, and which node has the VIP then. Only this VIP ever moves.
#[test]
fn only_the_vip_whose_check_fails_moves() {
    type Steps<'a> = &'a [(NodeId, bool, Option<NodeId>)];
    let cases: [(WhenUnhealthy, Steps<'_>); 7] = [
        // Without any result it stays. A node without a result does not get it.
        (Move, &[(2, true, Some(1)), (1, true, Some(1)), (1, false, Some(2)), (1, true, Some(2))]),
        (Move, &[(1, false, Some(1)), (3, true, Some(3)), (2, true, Some(3))]),
        // All fail; the first that recovers gets it.
        (Move, &[(1, false, Some(1)), (2, false, Some(1)), (3, false, Some(1)), (3, true, Some(3))]),
        (Nowhere, &[(2, true, Some(1)), (1, true, Some(1)), (1, false, Some(2))]),
        (Nowhere, &[(1, false, None), (2, false, None), (3, false, None), (3, true, Some(3))]),
        (Nowhere, &[(1, true, Some(1)), (1, false, None), (1, true, Some(1))]),
        (Nowhere, &[(3, true, Some(1)), (1, false, Some(3)), (3, false, None), (1, true, Some(1))]),
    ];
    for (when_unhealthy, steps) in cases {
        let mut lab = lab(when_unhealthy);
        for (number, (node, healthy, holder)) in steps.iter().enumerate() {
            judge(&mut lab, *node, *healthy);
            let wanted: Vec<NodeId> = holder.iter().copied().collect();
            assert_eq!(lab.holders("a"), wanted, "{when_unhealthy:?} {steps:?}, step {number}");
            assert_eq!(lab.holders("b"), [1]);
        }
    }
}

#[test]
fn the_status_says_why_no_node_has_a_vip() {
    let mut lab = lab(Nowhere);
    judge(&mut lab, 1, false);
    judge(&mut lab, 2, false);
    let vip = &lab.nodes[&3].status().vips[0];
    assert_eq!((vip.holder.as_deref(), vip.problem.as_ref()), (None, Some(&ResourceProblem::Unhealthy)));
    let lacking: Vec<_> = vip.lacking.iter().map(|it| (it.node.as_str(), it.code.as_str())).collect();
    assert_eq!(lacking, [("n1", "check-failed"), ("n2", "check-failed"), ("n3", "unchecked")]);
    judge(&mut lab, 3, true);
    let vip = &lab.nodes[&1].status().vips[0];
    assert_eq!((vip.holder.as_deref(), vip.problem.as_ref()), (Some("n3"), None));
}

/// After a power cut no check has a result.
#[test]
fn a_cluster_that_boots_serves_a_vip_at_once_unless_it_must_be_healthy() {
    for (when_unhealthy, first) in [(Move, vec![1]), (Nowhere, vec![])] {
        let mut lab = lab(when_unhealthy);
        for id in 1..=3 {
            lab.kill(id);
        }
        lab.on.clear();
        lab.form(&[1, 2, 3]);
        for id in 1..=3 {
            lab.start(id);
        }
        lab.pass(100);
        assert_eq!(lab.holders("a"), first);
        judge(&mut lab, 1, false);
        judge(&mut lab, 2, true);
        assert_eq!(lab.holders("a"), [2]);
    }
}

/// A check may itself be wrong, so a dead link is worse.
#[test]
fn a_vip_leaves_a_dead_link_although_the_check_fails_on_all_nodes() {
    let mut lab = lab(Move);
    for id in 1..=3 {
        judge(&mut lab, id, false);
    }
    let link = |lab: &mut Lab, id: NodeId| {
        lab.tell(id, Event::Impaired { name: "a".into(), impairment: Some(Impairment::Link("eth0".into())) });
        lab.settle();
        lab.pass(1000);
    };
    link(&mut lab, 2);
    assert_eq!(lab.holders("a"), [1]);
    link(&mut lab, 1);
    assert_eq!(lab.holders("a"), [3]);
    // A node that passes is no better without a link.
    judge(&mut lab, 2, true);
    assert_eq!(lab.holders("a"), [3]);
}

#[test]
fn an_operator_cannot_move_a_vip_to_a_node_that_fails_its_check() {
    let mut lab = lab(Nowhere);
    for id in 1..=3 {
        judge(&mut lab, id, id != 2);
    }
    let to = |lab: &mut Lab, request, to| {
        lab.tell(1, Event::Move { request, to, names: ["a".to_owned()].into() });
        lab.settle();
    };
    to(&mut lab, 5, Some(2));
    assert_eq!(lab.code(5), Some(sfha_proto::ErrorCode::NoCandidate));
    to(&mut lab, 6, None);
    assert_eq!(lab.holders("a"), [3]);
}

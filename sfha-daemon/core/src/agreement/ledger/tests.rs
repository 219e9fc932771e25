use super::*;
use crate::agreement::message::Hello;
use crate::ids::Round;
use crate::state::Age;

fn member(node: NodeId) -> Member {
    Member { node, pid: 7 }
}

fn hello(version: u64, holds: &[&str], slot: Option<Slot>) -> Hello {
    let ledger =
        slot.map(|slot| Ledger { slots: BTreeMap::from([("v".to_owned(), slot)]), ..Ledger::default() });
    let key = ResourceKey::Address([10, 0, 0, 1].into());
    Hello {
        round: Round { by: member(1), count: 1 },
        program: String::new(),
        format: 5,
        state_format: Some(5),
        age: Age { epoch: 1, commands: version, begun: 1, version },
        hash: String::new(),
        holds: holds.iter().map(|name| ((*name).to_owned(), key.clone())).collect(),
        active: BTreeSet::new(),
        unbroken: ledger.is_some(),
        broken: false,
        ledger,
        waits: BTreeMap::new(),
        strayed: None,
        watched_ms: None,
        last_leases: BTreeMap::new(),
        gone: BTreeSet::new(),
        unfenced: BTreeSet::new(),
        failures: BTreeMap::new(),
        verdicts: BTreeMap::new(),
        strays: BTreeSet::new(),
        leaving: false,
        hands_over: true,
        weakness: None,
        restored: false,
        accepts_loss: false,
        copies: BTreeMap::new(),
        impairments: BTreeMap::new(),
        guarded: BTreeMap::new(),
        standby_units: BTreeMap::new(),
        mute: BTreeSet::new(),
        lease: None,
    }
}

fn merged(hellos: &[(NodeId, Hello)]) -> Ledger {
    Ledger::merge(&hellos.iter().map(|(node, hello)| (member(*node), hello.clone())).collect(), 6000)
}

/// Case, reports of the members, merged slots.
#[test]
fn a_slot_is_merged_from_the_reports_of_all_members() {
    let held = |node| Some(Slot::held(node));
    let lost = |node| Slot::Lost { node };
    let cases = [
        (
            "the holder is here",
            vec![(1, hello(1, &["v"], held(1))), (2, hello(1, &[], held(1)))],
            Slot::held(1),
        ),
        (
            "the holder has released it",
            vec![(1, hello(1, &[], held(1))), (2, hello(1, &[], held(1)))],
            Slot::Free,
        ),
        ("it is not here", vec![(2, hello(1, &[], held(1)))], lost(Some(1))),
        ("no member knows", vec![(2, hello(1, &[], Some(lost(None))))], lost(None)),
        (
            "two have it: the newer ledger",
            vec![(1, hello(1, &["v"], held(1))), (2, hello(2, &["v"], held(2)))],
            Slot::held(2),
        ),
        (
            "two have it, none knows",
            vec![(2, hello(1, &["v"], None)), (3, hello(1, &["v"], None))],
            Slot::held(2),
        ),
        (
            "who has it is not who should",
            vec![(1, hello(1, &["v"], None)), (2, hello(2, &[], held(3)))],
            lost(Some(3)),
        ),
    ];
    for (case, hellos, expected) in cases {
        assert_eq!(merged(&hellos).slots.get("v"), Some(&expected), "{case}");
    }
}

#[test]
fn after_a_loss_of_quorum_nothing_is_free() {
    let mut one = hello(1, &[], Some(Slot::Free));
    one.unbroken = false;
    assert_eq!(merged(&[(1, one)]).slots["v"], Slot::Lost { node: None });
}

#[test]
fn a_resource_being_released_after_a_loss_of_quorum_may_be_elsewhere() {
    let mut one = hello(1, &["v"], Some(Slot::held(1)));
    (one.unbroken, one.broken) = (false, true);
    let ledger = merged(&[(1, one.clone())]);
    assert_eq!(ledger.slots["v"], Slot::Lost { node: None });
    assert_eq!(ledger.stale, [("v".to_owned(), 1)].into(), "given to no node before its release");
    // The holder serves: it never had to release the VIP.
    one.active = ["v".to_owned()].into();
    assert!(matches!(merged(&[(1, one.clone())]).slots["v"], Slot::Held { node: 1, .. }));
    // A member had quorum all the time, and knows.
    one.active.clear();
    let other = hello(1, &[], Some(Slot::held(1)));
    assert_eq!(merged(&[(1, one), (2, other)]).slots["v"], Slot::held(1));
}

#[test]
fn resources_of_a_node_that_was_just_lost_are_not_free() {
    let mut one = hello(1, &[], Some(Slot::Free));
    one.waits.insert(3, 200);
    assert_eq!(merged(&[(1, one.clone())]).slots["v"], Slot::Lost { node: Some(3) });
    one.waits.insert(3, 0);
    assert_eq!(merged(&[(1, one)]).slots["v"], Slot::Free);
}

#[test]
fn either_of_two_nodes_lost_together_may_have_a_resource() {
    for slot in [Slot::held(2), Slot::Free] {
        let mut one = hello(1, &[], Some(slot));
        (one.gone, one.unfenced) = ([2, 3].into(), [2, 3].into());
        let ledger = merged(&[(1, one)]);
        assert_eq!(ledger.slots["v"], Slot::Lost { node: Some(2) });
        // The one that is named is back, and has nothing.
        let mut one = hello(2, &[], Some(Slot::Free));
        (one.ledger, one.unfenced) = (Some(ledger), [3, 4].into());
        let ledger = merged(&[(1, one.clone()), (2, hello(1, &[], None))]);
        assert_eq!(ledger.slots["v"], Slot::Lost { node: Some(3) });
        (one.ledger, one.unfenced) = (Some(ledger), [4].into());
        let ledger = merged(&[(1, one), (2, hello(1, &[], None)), (3, hello(1, &[], None))]);
        assert_eq!((&ledger.slots["v"], ledger.doubts.len()), (&Slot::Free, 0));
    }
}

#[test]
fn a_vip_is_not_assigned_while_another_node_still_has_it() {
    let ledger = merged(&[(1, hello(1, &["v"], None)), (2, hello(2, &["v"], Some(Slot::held(2))))]);
    assert!(ledger.is_stale("v"));
    let mut after = ledger;
    after.released("v", 1, None, None);
    assert!(!after.is_stale("v"));
    assert_eq!(after.slots["v"], Slot::held(2));
}

#[test]
fn if_all_nodes_are_present_and_hold_nothing_everything_is_free() {
    let mut ledger = Ledger::default();
    let mut state = ClusterState::new("c", "lan", None, crate::state::Node::new("n", [10, 0, 0, 1].into()));
    let address = "10.0.0.9/24".parse().unwrap();
    state.apply(&crate::Command::AddVip { name: "v".into(), address, interface: None }).unwrap();
    ledger.complete(&state, &Constraints::of(&state), &BTreeSet::new());
    assert_eq!(ledger.slots["v"], Slot::Lost { node: None });
    ledger.complete(&state, &Constraints::of(&state), &BTreeSet::from([1]));
    assert_eq!(ledger.slots["v"], Slot::Free);
}

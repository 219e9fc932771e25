use super::*;
use crate::ids::Round;
use crate::state::Age;

fn hello(epoch: u64, commands: u64, hash: &str) -> Hello {
    Hello {
        round: Round { by: Member { node: 1, pid: 1 }, count: 1 },
        program: String::new(),
        format: 5,
        state_format: Some(5),
        age: Age { epoch, commands, begun: epoch, version: 10 },
        hash: hash.to_owned(),
        holds: BTreeMap::new(),
        active: BTreeSet::new(),
        ledger: None,
        unbroken: false,
        broken: false,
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

fn judged(hellos: &[Hello]) -> Option<(u32, bool)> {
    let member = |index: usize| Member { node: u32::try_from(index).unwrap() + 1, pid: 1 };
    let view = (0..hellos.len()).map(member).collect();
    let hellos = hellos.iter().cloned().enumerate().map(|(index, hello)| (member(index), hello)).collect();
    judge(&view, &hellos).map(|verdict| (verdict.donor.node, verdict.snapshot_needed))
}

#[test]
fn the_newest_state_wins_and_is_sent_to_the_others() {
    assert_eq!(judged(&[hello(1, 1, "x"), hello(1, 1, "x")]), Some((1, false)));
    assert_eq!(judged(&[hello(1, 1, "x"), hello(1, 2, "y")]), Some((2, true)));
    assert_eq!(judged(&[hello(2, 0, "x"), hello(1, 9, "y")]), Some((1, true)));
    assert_eq!(judged(&[hello(1, 1, "x"), hello(1, 1, "y")]), Some((1, true)));
}

#[test]
fn a_state_without_newer_settings_does_not_win() {
    let old = Hello { format: 4, state_format: None, ..hello(1, 1, "x") };
    assert_eq!(judged(&[old.clone(), hello(1, 1, "y"), hello(1, 1, "y")]), Some((2, true)));
    assert_eq!(judged(&[old, hello(0, 9, "y")]), Some((1, true)));
}

#[test]
fn a_state_that_an_old_release_has_written_does_not_win_after_its_upgrade() {
    let reduced = |commands| Hello { state_format: Some(4), ..hello(1, commands, "x") };
    let mut begun_alone = reduced(1);
    (begun_alone.age.begun, begun_alone.age.version) = (2, 11);
    let of_previous = Hello { state_format: None, ..hello(1, 1, "y") };
    for (hellos, donor) in [
        ([reduced(1), hello(1, 1, "y")], 2),
        ([begun_alone, hello(1, 1, "y")], 2),
        ([reduced(2), hello(1, 1, "y")], 1),
        ([reduced(1), of_previous], 1),
    ] {
        assert_eq!(judged(&hellos), Some((donor, true)), "{hellos:?}");
    }
}

#[test]
fn a_round_waits_for_every_member() {
    let view = BTreeSet::from([Member { node: 1, pid: 1 }, Member { node: 2, pid: 1 }]);
    let hellos = BTreeMap::from([(Member { node: 1, pid: 1 }, hello(1, 1, "x"))]);
    assert_eq!(judge(&view, &hellos), None);
}

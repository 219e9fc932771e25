//! Random faults against a whole cluster. `SFHA_CHAOS_SECONDS` (60), `SFHA_CHAOS_SEED`, `SFHA_CHAOS_NODES` (3).

use std::time::Duration;

use sfha_tests::chaos::{Fault, Options, Schedule, Step, homes, replay, run};

fn number(name: &str, otherwise: u64) -> u64 {
    std::env::var(name).map_or(otherwise, |text| text.parse().unwrap_or_else(|_| panic!("{name}: {text}")))
}

#[test]
#[ignore = "needs the lab"]
fn random_faults_break_nothing_and_are_survived() {
    let options = Options {
        seed: number("SFHA_CHAOS_SEED", 1),
        nodes: usize::try_from(number("SFHA_CHAOS_NODES", 3)).unwrap(),
        time: Duration::from_secs(number("SFHA_CHAOS_SECONDS", 60)),
    };
    let summary = run(options).unwrap_or_else(|error| panic!("{error:#}"));
    println!("{summary:?}");
}

/// This test takes a quarter of `SFHA_CHAOS_SECONDS`.
#[test]
#[ignore = "needs the lab"]
fn random_faults_of_a_home_are_survived() {
    let time = Duration::from_secs(number("SFHA_CHAOS_SECONDS", 60)) / 4;
    let summary = homes::run(number("SFHA_CHAOS_SEED", 1), time).unwrap_or_else(|error| panic!("{error:#}"));
    println!("{summary:?}");
}

/// A step of a recorded round: its start and its duration, in milliseconds.
fn step(at: u64, lasts: u64, fault: Fault) -> Step {
    Step { at: Duration::from_millis(at), lasts: Duration::from_millis(lasts), fault }
}

/// The rounds are spelled out, because the round that a seed produces changes with every new kind of fault.
#[test]
#[ignore = "needs the lab"]
fn rounds_that_failed_once_pass() {
    // A node is isolated briefly and returns before its Corosync has notified the group. The others must not wait for a
    // round that it never starts.
    let alone_for_a_moment = vec![
        step(0, 5255, Fault::Maintenance(1)),
        step(1631, 385, Fault::Unplug(0)),
        step(4999, 387, Fault::Freeze(0, "sfha-wg.service")),
        step(6619, 2843, Fault::Add(1, 1001)),
        step(8836, 386, Fault::Partition(vec![0, 2], vec![1])),
        step(12_000, 1000, Fault::Add(2, 1002)),
    ];
    // Two nodes cannot reach each other but both reach the third, so one is left without a ring and is not notified.
    let not_heard = vec![
        step(0, 5000, Fault::OneWay(0, 1)),
        step(6000, 5000, Fault::OneWay(1, 2)),
        step(12_000, 5000, Fault::OneWay(2, 0)),
    ];
    // A node that freezes while it is cut off keeps its address until the lifetime expires.
    let still_and_cut_off =
        vec![step(1000, 4000, Fault::Partition(vec![1, 2], vec![0])), step(1900, 800, Fault::Pause(0))];
    // The holder freezes just before it would detect the cut, and is reachable again when the others take over.
    let apart = |node: usize| (0..3).filter(|other| *other != node).collect();
    let reached_again = (0..3)
        .flat_map(|node| {
            let at = 7000 * node as u64;
            [
                step(at + 1000, 1050, Fault::Partition(apart(node), vec![node])),
                step(at + 1950, 3000, Fault::Pause(node)),
            ]
        })
        .collect();
    let rounds = [
        ("frozen, then reachable again", reached_again),
        ("alone for a moment", alone_for_a_moment),
        ("partial cut", not_heard),
        ("frozen and cut off", still_and_cut_off),
    ];
    let rounds =
        rounds.map(|(name, steps)| (name.to_owned(), Schedule { steps, is_survivable: false })).into();
    let summary = replay(3, rounds).unwrap_or_else(|error| panic!("{error:#}"));
    assert!(summary.acknowledged > 0, "{summary:?}");
}

//! With fencing on, no excuse lets a resource be on two nodes.

use super::*;

const LOSSES: &[(Fault, u64)] = &[
    (Fault::Partition, 4),
    (Fault::Isolate, 4),
    (Fault::Heal, 5),
    (Fault::PowerCut, 2),
    (Fault::PowerCutAll, 1),
    (Fault::Kill, 3),
    (Fault::Pause, 2),
    (Fault::Freeze, 2),
    (Fault::Shutdown, 3),
    (Fault::CorosyncCrash, 2),
    (Fault::KillUnit, 2),
    (Fault::Move, 3),
    (Fault::Maintenance, 1),
];

/// With fencing on, no resource of a lost node is taken before that node is off, however its drivers behave. At the end
/// all nodes are back and everything runs.
#[test]
fn nothing_of_a_lost_node_is_taken_before_it_is_off() {
    let scenario = Scenario {
        services: (0, 2),
        bad_units: true,
        bad_disks: true,
        fencing: Some(Fencing::with(Drivers::Bad)),
        ..Scenario::strict((3, 5), LOSSES)
    };
    let summary = check("nothing_of_a_lost_node_is_taken_before_it_is_off", 110_000, 1500, &scenario);
    summary.no_overlap().includes(|runs| runs.fenced > 0);
}

/// A node without a sign of life is fenced at once, one whose daemon or Corosync restarts is not.
#[test]
fn nothing_is_taken_too_early_when_fencing_waits_only_for_nodes_that_may_return() {
    let scenario = Scenario {
        services: (0, 2),
        fencing: Some(Fencing { delay_ms: None, ..Fencing::with(Drivers::Good) }),
        ..Scenario::strict((3, 5), LOSSES)
    };
    let test = "nothing_is_taken_too_early_when_fencing_waits_only_for_nodes_that_may_return";
    let summary = check(test, 190_000, 500, &scenario);
    summary.no_overlap().includes(|runs| runs.fenced > 0);
}

/// A node that may hold no resource is not fenced.
/// The settings change while the faults go on, so the node may have held something before.
#[test]
fn nothing_is_taken_from_a_node_that_is_left_running() {
    const FAULTS: &[(Fault, u64)] = &[
        (Fault::KeepAtHome, 8),
        (Fault::Isolate, 2),
        (Fault::Heal, 1),
        (Fault::PowerCut, 1),
        (Fault::Freeze, 1),
        (Fault::CorosyncCrash, 1),
        (Fault::Move, 8),
    ];
    let scenario = Scenario {
        services: (0, 1),
        duration: 60_000_000,
        fencing: Some(Fencing::with(Drivers::Good)),
        ..Scenario::strict((3, 5), FAULTS)
    };
    sfha_sim::check_at_least(
        30,
        "nothing_is_taken_from_a_node_that_is_left_running",
        5_900_000,
        200,
        &scenario,
    )
    .no_overlap()
    .includes(|runs| runs.fenced > 0);
}

/// The device accepts an order at once and acts seconds later, when the node may be a member again.
#[test]
fn a_node_takes_nothing_before_a_late_device_has_acted() {
    let scenario = Scenario {
        services: (0, 2),
        fencing: Some(Fencing { min_delay_ms: 15_000, ..Fencing::with(Drivers::Late) }),
        ..Scenario::strict((3, 5), LOSSES)
    };
    let test = "a_node_takes_nothing_before_a_late_device_has_acted";
    let summary = sfha_sim::check_at_least(40, test, 690_000, 400, &scenario);
    summary.no_overlap().includes(|runs| runs.fenced > 0);
}

/// However the network flaps, no more fencings start automatically than allowed, and the status reports what delays the
/// others.
#[test]
fn a_storm_of_fencings_stops_at_the_limit_and_is_reported() {
    let summary = check("a_storm_of_fencings_stops_at_the_limit_and_is_reported", 130_000, 500, &storms());
    summary.no_overlap().includes(|runs| runs.fenced > 0 && runs.storms > 0);
}

pub(super) fn storms() -> Scenario {
    Scenario {
        services: (0, 1),
        fencing: Some(Fencing { limit: 2, ..Fencing::with(Drivers::Good) }),
        ..Scenario::strict((3, 5), LOSSES)
    }
}

/// Without drivers: a node that may not keep its resources, or whose daemon hangs, resets itself. The others wait as
/// long as that may take.
#[test]
fn a_watchdog_resets_a_node_before_others_take_over() {
    let scenario = Scenario {
        services: (0, 2),
        bad_units: true,
        fencing: Some(Fencing { watchdog: Some(3_000_000), ..Fencing::with(Drivers::None) }),
        ..Scenario::strict((3, 5), LOSSES)
    };
    let summary = check("a_watchdog_resets_a_node_before_others_take_over", 140_000, 700, &scenario);
    summary.no_overlap().includes(|runs| runs.watchdog_resets > 0);
    assert_eq!(summary.fenced, 0);
}

const SILENCE: &[(Fault, u64)] = &[
    (Fault::Confirm, 5),
    (Fault::Isolate, 4),
    (Fault::Partition, 2),
    (Fault::Heal, 3),
    (Fault::PowerCut, 3),
    (Fault::Kill, 2),
    (Fault::Shutdown, 2),
    (Fault::Pause, 1),
    (Fault::CorosyncCrash, 1),
    (Fault::Move, 2),
];

/// Drivers that never answer: the resources of a lost node are taken once an operator has confirmed that it is off.
#[test]
fn without_a_driver_takeover_waits_for_an_operator() {
    let scenario = Scenario {
        services: (0, 2),
        fencing: Some(Fencing::with(Drivers::Silent)),
        ..Scenario::strict((3, 5), SILENCE)
    };
    let test = "without_a_driver_takeover_waits_for_an_operator";
    let summary = check(test, 150_000, 500, &scenario);
    summary.no_overlap().includes(|runs| runs.confirmed > 0);
}

const CABLE: &[(Fault, u64)] = &[(Fault::Isolate, 1), (Fault::Move, 2)];

/// Two nodes with quorum on both sides of a cut cable: exactly one survives, and serves.
#[test]
fn of_two_nodes_one_fences_the_other() {
    let scenario = Scenario {
        two_node: true,
        fencing: Some(Fencing::with(Drivers::Good)),
        pause: (6_000_000, 9_000_000),
        duration: 40_000_000,
        ..Scenario::strict((2, 2), CABLE)
    };
    let summary = check("of_two_nodes_one_fences_the_other", 120_000, 1000, &scenario);
    summary.no_overlap().includes(|runs| runs.fenced > 0);
}

/// Nodes that reach only some others, and disks that are full for a while.
#[test]
fn nothing_is_taken_too_early_when_paths_and_disks_fail() {
    let scenario = Scenario {
        services: (0, 2),
        fencing: Some(Fencing::with(Drivers::Good)),
        ..Scenario::strict((3, 5), HALF_BROKEN)
    };
    check("nothing_is_taken_too_early_when_paths_and_disks_fail", 240_000, 500, &scenario)
        .includes(|runs| runs.fenced > 0 && runs.rings_left > 0);
}

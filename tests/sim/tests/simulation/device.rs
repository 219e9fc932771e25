//! Clusters with a quorum device.

use super::*;

const DEVICE: &[(Fault, u64)] = &[
    (Fault::CutFromDevice, 4),
    (Fault::HealDevice, 4),
    (Fault::DeviceDies, 2),
    (Fault::Partition, 3),
    (Fault::Isolate, 3),
    (Fault::Heal, 4),
    (Fault::PowerCut, 3),
    (Fault::PowerCutAll, 1),
    (Fault::Kill, 2),
    (Fault::Shutdown, 1),
    (Fault::CorosyncCrash, 2),
    (Fault::Command, 2),
    (Fault::Move, 2),
];

/// Two nodes that lose each other, and then the device, one earlier than the other.
const VOTES: &[(Fault, u64)] = &[
    (Fault::Isolate, 4),
    (Fault::CutFromDevice, 5),
    (Fault::HealDevice, 4),
    (Fault::Heal, 1),
    (Fault::Move, 1),
];

/// The device's vote changes sides, is lost, and is still claimed by nodes that have lost it. No address is on two
/// nodes, except what a dead daemon leaves on a node that is cut off.
#[test]
fn with_a_quorum_device_one_side_continues() {
    let scenario = Scenario { device: true, services: (0, 1), ..Scenario::strict((2, 4), DEVICE) };
    check("with_a_quorum_device_one_side_continues", 160_000, 1500, &scenario);
}

/// No excuse: a side that gets the vote waits until the other side must have noticed that it lost the device.
#[test]
fn a_vote_that_changes_sides_is_not_used_twice() {
    let scenario = Scenario { device: true, ..Scenario::strict((2, 2), VOTES) };
    let summary = check("a_vote_that_changes_sides_is_not_used_twice", 180_000, 1000, &scenario);
    summary.no_overlap();
}

/// Daemons that stop in order and start again while the nodes are cut off from each other and from the device.
const DEPARTURES: &[(Fault, u64)] = &[
    (Fault::Shutdown, 6),
    (Fault::CorosyncCrash, 1),
    (Fault::Isolate, 4),
    (Fault::CutFromDevice, 4),
    (Fault::HealDevice, 3),
    (Fault::Heal, 3),
    (Fault::Move, 1),
];

/// No excuse: no node waits for the device because of a node that stopped in order, and a node that starts later waits.
#[test]
fn a_node_that_returns_after_a_stop_waits_for_the_device() {
    let scenario = Scenario { device: true, ..Scenario::strict((2, 3), DEPARTURES) };
    let test = "a_node_that_returns_after_a_stop_waits_for_the_device";
    let summary = check(test, 230_000, 1000, &scenario);
    summary.no_overlap();
}

#[test]
fn with_a_quorum_device_one_side_continues_when_paths_and_disks_fail() {
    let scenario = Scenario { device: true, services: (0, 1), ..Scenario::strict((4, 4), HALF_BROKEN) };
    check("with_a_quorum_device_one_side_continues_when_paths_and_disks_fail", 250_000, 300, &scenario);
}

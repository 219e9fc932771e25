//! Faults that stay. Every resource is active again within 5 s, a service after its start, and moves at most once.

use sfha_sim::Lasting;

use super::*;

pub(super) fn scenario(nodes: (u64, u64), faults: &'static [Lasting]) -> Scenario {
    Scenario { lasting: faults, services: (0, 1), guarded: true, ..Scenario::strict(nodes, &[]) }
}

pub(super) const PATHS: &[Lasting] = &[Lasting::BrokenPair, Lasting::LargePacketsLost];
const MACHINES: &[Lasting] = &[Lasting::ReadOnlyDisk, Lasting::StalledDisk, Lasting::IdleNodeOff];

#[test]
fn a_majority_serves_while_paths_are_broken() {
    check("a_majority_serves_while_paths_are_broken", 1_100_000, 500, &scenario((3, 5), PATHS))
        .no_overlap()
        .includes(|runs| runs.rings_left > 0);
}

#[test]
fn a_majority_serves_while_three_nodes_do_not_reach_each_other() {
    let scenario = scenario((5, 6), &[Lasting::BrokenTriple]);
    check("a_majority_serves_while_three_nodes_do_not_reach_each_other", 1_200_000, 200, &scenario)
        .no_overlap();
}

#[test]
fn a_majority_serves_with_a_bad_disk_or_without_an_idle_node() {
    let test = "a_majority_serves_with_a_bad_disk_or_without_an_idle_node";
    check(test, 1_300_000, 300, &scenario((3, 5), MACHINES)).no_overlap();
}

#[test]
fn with_fencing_a_majority_serves_whatever_lasts() {
    let fencing = Some(Fencing::with(Drivers::Good));
    for (first, faults) in [(1_400_000, PATHS), (1_500_000, MACHINES)] {
        let scenario = Scenario { fencing, ..scenario((3, 4), faults) };
        check("with_fencing_a_majority_serves_whatever_lasts", first, 300, &scenario)
            .no_overlap()
            .includes(|runs| runs.fenced > 0);
    }
}

#[test]
fn with_a_quorum_device_a_majority_serves_whatever_lasts() {
    let cases = [(1_600_000, (2, 2), &[Lasting::IdleNodeOff][..]), (1_700_000, (4, 4), PATHS)];
    for (first, nodes, faults) in cases {
        let scenario = Scenario { device: true, ..scenario(nodes, faults) };
        check("with_a_quorum_device_a_majority_serves_whatever_lasts", first, 300, &scenario).no_overlap();
    }
}

#[test]
fn two_nodes_do_not_wait_for_a_third_that_is_long_dead() {
    let scenario = Scenario { duration: 50_000_000, ..scenario((3, 3), &[Lasting::Glitches]) };
    check("two_nodes_do_not_wait_for_a_third_that_is_long_dead", 1_800_000, 300, &scenario).no_overlap();
}

#[test]
fn an_idle_node_that_is_slow_or_flaps_interrupts_nothing() {
    let faults = &[Lasting::IdleNodeSlow, Lasting::IdleNodeFlaps];
    let scenario = Scenario { may_mix_releases: false, ..scenario((3, 5), faults) };
    check("an_idle_node_that_is_slow_or_flaps_interrupts_nothing", 3_000_000, 200, &scenario)
        .no_overlap()
        .includes(|runs| runs.rings_left > 0);
}

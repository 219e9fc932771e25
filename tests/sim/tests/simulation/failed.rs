//! Schedules that failed before.

use sfha_sim::Lasting;

use super::fencing::storms;
use super::lasting::{PATHS, scenario};
use super::*;

/// Their scenarios at that time.
#[test]
fn seeds_that_have_failed_pass() {
    let failed = [
        // An error of the simulation: a node sent in its old ring 600 ms after the token was lost.
        ("no_address_is_on_two_nodes_whatever_is_cut", Scenario::strict((3, 3), CUTS), 12_769),
        ("services_run_once_and_in_order_whatever_happens", ordered(), 103_536),
        ("any_number_of_nodes_survives_worse", worse(), 210_198),
        ("any_number_of_nodes_survives_worse", worse(), 200_472),
        ("services_run_once_when_nodes_freeze", still(), 301_239),
        ("services_run_once_when_nodes_freeze", still(), 310_180),
        ("services_run_once_and_in_order_whatever_happens", ordered(), 121_006),
        // The same: a machine froze, ran for 6 ms, and froze again.
        ("services_run_once_when_nodes_freeze", still(), 313_198),
        // Cut off, and killed before it released anything: systemd takes longer than the others wait.
        ("removed_nodes_leave_in_order_and_never_return", removals(), 117_973),
        // Left without a ring, and the only daemon that could notify it has just started.
        ("services_run_once_when_nodes_freeze", still(), 326_055),
        // A node whose Corosync had crashed returned in the second of a split and took over at once.
        ("many_nodes_survive_everything", everything((4, 7)), 53_447),
        ("no_address_is_on_two_nodes_whatever_dies", Scenario::strict((3, 3), DEATHS), 21_634),
        // The same: the daemon of a node that had been away was killed in another ring, just before it returned.
        ("three_nodes_survive_everything", everything((3, 3)), 48_211),
        // The same: a node that had lost quorum and was slow to release regained quorum, and kept what others had
        // taken.
        ("three_nodes_survive_everything", everything((3, 3)), 65_786),
        // An error of the simulation: an address released while its neighbours are asked is never taken.
        ("a_node_without_a_ring_releases_before_others_take_over", Scenario::strict((3, 7), PARTS), 228_728),
        // An error of the simulation: a node sent when the token could no longer reach it.
        ("no_address_is_on_two_nodes_whatever_is_cut", Scenario::strict((3, 3), CUTS), 19_188),
        // Cut off from one node, and from the other a tenth of a second before it would have known.
        ("no_address_is_on_two_nodes_whatever_is_cut", Scenario::strict((3, 3), CUTS), 5448),
        // Left without a ring, and the only daemon that could notify it had just started, in no ring itself.
        ("services_run_once_when_nodes_freeze", still(), 303_873),
        // Left without a ring, and the only node that it reaches was left out, too.
        ("any_number_of_nodes_survives_worse", worse(), 212_649),
        // Cut off from the only node with which it had quorum, and that one has no daemon.
        ("no_address_is_on_two_nodes_whatever_is_cut", Scenario::strict((3, 3), CUTS), 70_420),
        // An error of the simulation: a lost token was passed on because a daemon had started.
        ("services_run_once_when_nodes_freeze", still(), 307_199),
        // Left without a ring together with another node, and cut off from that one 21 ms before the rest had theirs.
        ("a_node_without_a_ring_releases_before_others_take_over", Scenario::strict((3, 7), PARTS), 221_264),
        // Cut off from all but a node that has just booted.
        ("a_node_without_a_ring_releases_before_others_take_over", Scenario::strict((3, 7), PARTS), 371_017),
        ("a_storm_of_fencings_stops_at_the_limit_and_is_reported", storms(), 132_319),
        ("a_storm_of_fencings_stops_at_the_limit_and_is_reported", storms(), 136_811),
        ("a_storm_of_fencings_stops_at_the_limit_and_is_reported", storms(), 137_909),
        // A node that had reloaded Corosync for one removal was cut off, and reported it during the next one.
        ("removed_nodes_leave_in_order_and_never_return", removals(), 241_142),
        // An error of the simulation: the lease of a unit that had died outlived its daemon.
        ("guarded_services_run_once_and_are_back_soon", guarded(), 512_291),
        // The holder froze while a ring was formed for another reason, and the next one did not ask its neighbours.
        ("a_provider_ends_up_routing_to_the_holder", with_provider(), 900_757),
        // The holder was alone for 60 ms, just as the other end of the broken path stepped out.
        ("a_majority_serves_while_paths_are_broken", scenario((3, 5), PATHS), 1_100_435),
        // The arbiter evicted a member of its own new ring, by a report from before that ring.
        (
            "a_majority_serves_while_three_nodes_do_not_reach_each_other",
            scenario((5, 6), &[Lasting::BrokenTriple]),
            1_200_187,
        ),
        (
            "with_a_quorum_device_a_majority_serves_whatever_lasts",
            Scenario { device: true, ..scenario((4, 4), PATHS) },
            1_700_166,
        ),
        // One end of the broken path stepped out as Corosync left the other out. The rest had no quorum for a moment,
        // and did not go by the last run of the service.
        (
            "with_a_quorum_device_a_majority_serves_whatever_lasts",
            Scenario { device: true, ..scenario((4, 4), PATHS) },
            1_700_218,
        ),
        // An error of the simulation: it took one of two nodes for idle.
        (
            "with_a_quorum_device_a_majority_serves_whatever_lasts",
            Scenario { device: true, ..scenario((2, 2), &[Lasting::IdleNodeOff]) },
            1_600_650,
        ),
    ];
    for (test, faults, seed) in failed {
        if let Err(report) = run(test, seed, &faults) {
            panic!("{report}");
        }
    }
}

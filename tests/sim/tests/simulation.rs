//! The decisions of sfha under simulated faults. One seed: `SFHA_SIM_SEED=N`; more: `SFHA_SIM_SEEDS=N`.

#[path = "simulation/copies.rs"]
mod copies;
#[path = "simulation/device.rs"]
mod device;
#[path = "simulation/fencing.rs"]
mod fencing;
#[path = "simulation/lasting.rs"]
mod lasting;

use std::time::Duration;

use sfha_core::record::{Log, replay};
use sfha_core::timing::{FEW_NODES, Profile, Timing};
use sfha_sim::{Drivers, Excuse, Fault, Fencing, Scenario, World, check};

/// The C library's allocator took a third of the time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const CUTS: &[(Fault, u64)] =
    &[(Fault::Partition, 4), (Fault::Isolate, 3), (Fault::Heal, 5), (Fault::PowerCut, 3), (Fault::Move, 2)];

const DEATHS: &[(Fault, u64)] = &[
    (Fault::Kill, 5),
    (Fault::KillSeveral, 1),
    (Fault::Shutdown, 3),
    (Fault::CorosyncCrash, 3),
    (Fault::Isolate, 1),
    (Fault::Heal, 1),
    (Fault::Move, 3),
    (Fault::Command, 3),
];

const COMMANDS: &[(Fault, u64)] = &[
    (Fault::Command, 20),
    (Fault::Move, 4),
    (Fault::Maintenance, 3),
    (Fault::Grow, 2),
    (Fault::PowerCut, 2),
    (Fault::PowerCutAll, 1),
    (Fault::Kill, 2),
    (Fault::Shutdown, 1),
    (Fault::Partition, 2),
    (Fault::Heal, 3),
];

const EVERYTHING: &[(Fault, u64)] = &[
    (Fault::Command, 6),
    (Fault::Move, 3),
    (Fault::Maintenance, 1),
    (Fault::PowerCut, 2),
    (Fault::PowerCutAll, 1),
    (Fault::Kill, 2),
    (Fault::KillSeveral, 1),
    (Fault::Pause, 2),
    (Fault::Freeze, 2),
    (Fault::Shutdown, 2),
    (Fault::CorosyncCrash, 2),
    (Fault::Partition, 3),
    (Fault::Isolate, 2),
    (Fault::Heal, 4),
];

/// One excuse: a node is cut off while the others form a ring for another reason.
#[test]
fn no_address_is_on_two_nodes_whatever_is_cut() {
    let summary =
        check("no_address_is_on_two_nodes_whatever_is_cut", 0, 2000, &Scenario::strict((3, 3), CUTS));
    assert!(summary.overlaps.keys().all(|excuse| *excuse == Excuse::Unnoticed), "{summary:?}");
}

/// Two excuses. A node is cut off while the Corosync of another one, whose daemon is stopped, restarts: the others then
/// look for a new ring before they notice the loss. Or its daemon is killed while it is cut off, and only the lifetime
/// of its addresses ends them.
#[test]
fn no_address_is_on_two_nodes_whatever_dies() {
    check("no_address_is_on_two_nodes_whatever_dies", 10_000, 2500, &Scenario::strict((3, 3), DEATHS));
}

#[test]
fn what_was_applied_is_never_lost() {
    let scenario = Scenario { bad_disks: true, pause: (0, 1_000_000), ..Scenario::strict((3, 5), COMMANDS) };
    check("what_was_applied_is_never_lost", 20_000, 1500, &scenario);
}

/// Interfaces that are slow and fail: a VIP may be on two nodes while a node that was cut off cannot release it.
#[test]
fn bad_interfaces_end_in_one_holder() {
    let scenario =
        Scenario { bad_interfaces: true, impaired_may_overlap: true, ..Scenario::strict((3, 3), DEATHS) };
    check("bad_interfaces_end_in_one_holder", 30_000, 1000, &scenario);
}

#[test]
fn three_nodes_survive_everything() {
    check("three_nodes_survive_everything", 40_000, 1000, &everything((3, 3)));
}

#[test]
fn many_nodes_survive_everything() {
    check("many_nodes_survive_everything", 50_000, 1000, &everything((4, 7)));
}

#[test]
fn a_provider_ends_up_routing_to_the_holder() {
    check("a_provider_ends_up_routing_to_the_holder", 900_000, 1000, &with_provider());
}

fn with_provider() -> Scenario {
    Scenario { provider: true, ..everything((3, 5)) }
}

fn everything(nodes: (u64, u64)) -> Scenario {
    Scenario {
        bad_interfaces: true,
        bad_disks: true,
        impaired_may_overlap: true,
        ..Scenario::strict(nodes, EVERYTHING)
    }
}

/// Without fencing both sides of a split continue (documented). Once it is healed, one does.
#[test]
fn two_nodes_settle_after_a_split() {
    let scenario =
        Scenario { two_node: true, impaired_may_overlap: true, ..Scenario::strict((2, 2), EVERYTHING) };
    check("two_nodes_settle_after_a_split", 60_000, 1100, &scenario);
}

const DEAFNESS: &[(Fault, u64)] =
    &[(Fault::Deaf, 3), (Fault::Kill, 2), (Fault::Shutdown, 2), (Fault::Move, 3), (Fault::Command, 1)];

/// Without any excuse.
#[test]
fn a_node_that_is_delivered_nothing_holds_nothing_beside_another() {
    let scenario = Scenario { services: (0, 2), guarded: true, ..Scenario::strict((3, 5), DEAFNESS) };
    check("a_node_that_is_delivered_nothing_holds_nothing_beside_another", 1_000_000, 1000, &scenario)
        .no_overlap()
        .includes(|summary| summary.rings_left > 0);
}

const LINES: &[(Fault, u64)] = &[
    (Fault::Line, 8),
    (Fault::Isolate, 3),
    (Fault::Partition, 2),
    (Fault::Partial, 2),
    (Fault::Heal, 5),
    (Fault::PowerCut, 1),
    (Fault::Shutdown, 2),
    (Fault::CorosyncCrash, 1),
    (Fault::Move, 3),
    (Fault::Command, 1),
];

/// Without any excuse.
#[test]
fn no_delay_puts_a_resource_on_two_nodes() {
    let scenario = Scenario {
        services: (0, 2),
        guarded: true,
        may_mix_releases: false,
        duration: 30_000_000,
        ..Scenario::strict((3, 5), LINES)
    };
    check("no_delay_puts_a_resource_on_two_nodes", 3_100_000, 1000, &scenario).no_overlap();
}

const STRANGERS: &[(Fault, u64)] = &[
    (Fault::ForeignProcess, 10),
    (Fault::Command, 5),
    (Fault::Move, 3),
    (Fault::PowerCut, 1),
    (Fault::Kill, 3),
    (Fault::Shutdown, 1),
    (Fault::CorosyncCrash, 1),
    (Fault::Partition, 2),
    (Fault::Isolate, 2),
    (Fault::Heal, 4),
];

/// Processes that are not daemons join and leave the group, and send nothing that a daemon understands.
#[test]
fn foreign_processes_in_the_group_change_nothing() {
    let scenario = Scenario { bad_disks: true, ..Scenario::strict((3, 5), STRANGERS) };
    check("foreign_processes_in_the_group_change_nothing", 190_000, 800, &scenario);
}

const REMOVALS: &[(Fault, u64)] = &[
    (Fault::Remove, 4),
    (Fault::Grow, 4),
    (Fault::Command, 4),
    (Fault::Move, 3),
    (Fault::Maintenance, 1),
    (Fault::PowerCut, 2),
    (Fault::PowerCutAll, 1),
    (Fault::Kill, 3),
    (Fault::Shutdown, 2),
    (Fault::CorosyncCrash, 1),
    (Fault::Partition, 2),
    (Fault::Isolate, 2),
    (Fault::Heal, 4),
];

/// Running, dead and unreachable nodes are removed during other faults. No address is on two nodes, applied changes are
/// kept, removed nodes never return, and the rest keeps serving.
#[test]
fn removed_nodes_leave_in_order_and_never_return() {
    check("removed_nodes_leave_in_order_and_never_return", 90_000, 1500, &removals());
}

fn removals() -> Scenario {
    Scenario { bad_disks: true, ..Scenario::strict((3, 6), REMOVALS) }
}

const SERVICES: &[(Fault, u64)] = &[
    (Fault::KillUnit, 8),
    (Fault::Check, 8),
    (Fault::StartByHand, 2),
    (Fault::Configure, 4),
    (Fault::Command, 2),
    (Fault::Move, 4),
    (Fault::Maintenance, 2),
    (Fault::PowerCut, 3),
    (Fault::PowerCutAll, 1),
    (Fault::Kill, 3),
    (Fault::Pause, 1),
    (Fault::Shutdown, 2),
    (Fault::CorosyncCrash, 2),
    (Fault::Partition, 3),
    (Fault::Isolate, 3),
    (Fault::Heal, 6),
];

/// No unit starts while it runs on another node, or before its dependencies. None stops before what depends on it. At
/// the end everything runs, colocated as configured.
#[test]
fn services_run_once_and_in_order_whatever_happens() {
    check("services_run_once_and_in_order_whatever_happens", 100_000, 3000, &ordered());
}

#[test]
fn services_run_once_when_events_share_turns() {
    let scenario = Scenario { busy: Some(4000), guarded: true, ..ordered() };
    check("services_run_once_when_events_share_turns", 4_000_000, 600, &scenario)
        .includes(|runs| runs.batches > runs.seeds);
}

#[test]
fn no_address_is_on_two_nodes_when_events_share_turns() {
    let scenario = Scenario { busy: Some(4000), ..Scenario::strict((3, 4), DEATHS) };
    check("no_address_is_on_two_nodes_when_events_share_turns", 4_100_000, 600, &scenario)
        .includes(|runs| runs.batches > runs.seeds);
}

const ONE_RESOURCE: &[(Fault, u64)] = &[
    (Fault::OneResource, 16),
    (Fault::KillUnit, 3),
    (Fault::Configure, 2),
    (Fault::Command, 2),
    (Fault::Move, 3),
    (Fault::PowerCut, 3),
    (Fault::Kill, 2),
    (Fault::Shutdown, 2),
    (Fault::Isolate, 2),
    (Fault::Heal, 4),
];

/// The same rules hold, and nothing starts that is stopped, in maintenance or not allowed on its node.
#[test]
fn operators_stop_restart_and_maintain_single_resources() {
    let scenario = Scenario { services: (1, 3), ..Scenario::strict((3, 4), ONE_RESOURCE) };
    check("operators_stop_restart_and_maintain_single_resources", 420_000, 1000, &scenario);
}

fn ordered() -> Scenario {
    Scenario {
        services: (1, 3),
        bad_units: true,
        impaired_may_overlap: true,
        ..Scenario::strict((3, 4), SERVICES)
    }
}

const WORSE: &[(Fault, u64)] = &[
    (Fault::Partial, 4),
    (Fault::DiskFull, 3),
    (Fault::SetClock, 2),
    (Fault::Command, 6),
    (Fault::Move, 4),
    (Fault::Maintenance, 1),
    (Fault::PowerCut, 2),
    (Fault::PowerCutAll, 1),
    (Fault::Kill, 3),
    (Fault::Pause, 2),
    (Fault::Shutdown, 2),
    (Fault::CorosyncCrash, 1),
    (Fault::Partition, 2),
    (Fault::Isolate, 2),
    (Fault::Heal, 5),
];

/// Nodes that reach only some others, full disks, changed clocks; clusters of one to sixteen nodes.
#[test]
fn any_number_of_nodes_survives_worse() {
    check("any_number_of_nodes_survives_worse", 200_000, 400, &worse());
}

fn worse() -> Scenario {
    Scenario {
        bad_interfaces: true,
        bad_disks: true,
        impaired_may_overlap: true,
        ..Scenario::strict((1, 16), WORSE)
    }
}

const PARTS: &[(Fault, u64)] = &[
    (Fault::Partial, 5),
    (Fault::Heal, 4),
    (Fault::PowerCut, 1),
    (Fault::Isolate, 1),
    (Fault::Command, 2),
    (Fault::Move, 2),
];

/// Nodes that reach only some others are left without a ring for seconds, while Corosync reports their last one. Nodes
/// with quorum notify them in time. One excuse: the node was cut off by then and cannot be notified.
#[test]
fn a_node_without_a_ring_releases_before_others_take_over() {
    check(
        "a_node_without_a_ring_releases_before_others_take_over",
        220_000,
        1000,
        &Scenario::strict((3, 7), PARTS),
    );
}

const HALF_BROKEN: &[(Fault, u64)] = &[
    (Fault::Partial, 3),
    (Fault::DiskFull, 8),
    (Fault::Heal, 4),
    (Fault::Isolate, 2),
    (Fault::PowerCut, 2),
    (Fault::Kill, 2),
    (Fault::Shutdown, 1),
    (Fault::Command, 2),
    (Fault::Move, 2),
];

const STANDSTILLS: &[(Fault, u64)] = &[
    (Fault::Pause, 6),
    (Fault::Freeze, 3),
    (Fault::Partial, 2),
    (Fault::DiskFull, 2),
    (Fault::SetClock, 1),
    (Fault::KillUnit, 4),
    (Fault::Check, 4),
    (Fault::Configure, 2),
    (Fault::Move, 3),
    (Fault::PowerCut, 2),
    (Fault::Kill, 2),
    (Fault::Isolate, 2),
    (Fault::Heal, 5),
];

/// Services on frozen nodes, until their watchdog resets them or they continue.
#[test]
fn services_run_once_when_nodes_freeze() {
    check("services_run_once_when_nodes_freeze", 300_000, 1500, &still());
}

fn still() -> Scenario {
    Scenario {
        services: (1, 3),
        bad_units: true,
        impaired_may_overlap: true,
        ..Scenario::strict((3, 5), STANDSTILLS)
    }
}

const GUARDED: &[(Fault, u64)] = &[
    (Fault::Isolate, 6),
    (Fault::Partition, 3),
    (Fault::Heal, 8),
    (Fault::PowerCut, 4),
    (Fault::Freeze, 4),
    (Fault::Pause, 3),
    (Fault::Kill, 2),
    (Fault::KillGuard, 3),
    (Fault::KillUnit, 2),
    (Fault::Shutdown, 1),
    (Fault::CorosyncCrash, 1),
    (Fault::Configure, 2),
    (Fault::Move, 3),
];

/// A service starts elsewhere as soon as the guard of a lost node has ended it, whatever hangs there; without a guard,
/// after the time in which it is stopped.
#[test]
fn guarded_services_run_once_and_are_back_soon() {
    let summary = check("guarded_services_run_once_and_are_back_soon", 310_000, 2000, &guarded());
    let quickest = summary.quickest_takeover.map(Duration::from_micros);
    let is_soon = quickest.is_some_and(|time| time < Duration::from_millis(3200));
    summary.includes(|runs| runs.guarded > 0 && is_soon);
}

const SUSPENDS: &[(Fault, u64)] = &[(Fault::Suspend, 1), (Fault::Heal, 1)];

/// A node that continues just before its leases end must not renew them: the others no longer wait for that.
#[test]
fn services_run_once_when_a_node_continues_at_the_end_of_their_leases() {
    let scenario = Scenario { faults: SUSPENDS, nodes: (3, 3), pause: (3_000_000, 5_000_000), ..guarded() };
    check("services_run_once_when_a_node_continues_at_the_end_of_their_leases", 320_000, 1000, &scenario)
        .includes(|runs| runs.guarded > 0);
}

fn guarded() -> Scenario {
    Scenario {
        guarded: true,
        services: (1, 3),
        impaired_may_overlap: true,
        ..Scenario::strict((3, 5), GUARDED)
    }
}

const HANGS: &[(Fault, u64)] = &[
    (Fault::Hang, 8),
    (Fault::Command, 3),
    (Fault::Configure, 2),
    (Fault::Move, 4),
    (Fault::Maintenance, 1),
    (Fault::KillUnit, 2),
    (Fault::Check, 2),
    (Fault::Kill, 2),
    (Fault::Shutdown, 2),
    (Fault::PowerCut, 2),
    (Fault::Isolate, 3),
    (Fault::Heal, 4),
];

/// A node's interfaces, systemd or disk do not answer for up to twelve seconds. Nothing is on two nodes for longer than
/// a lease, and everything recovers afterwards.
#[test]
fn a_cluster_recovers_from_hung_interfaces_units_and_disks() {
    let scenario = Scenario {
        services: (0, 2),
        bad_interfaces: true,
        bad_units: true,
        bad_disks: true,
        impaired_may_overlap: true,
        ..Scenario::strict((3, 4), HANGS)
    };
    check("a_cluster_recovers_from_hung_interfaces_units_and_disks", 170_000, 700, &scenario);
}

const FREEZES: &[(Fault, u64)] = &[(Fault::Freeze, 1)];

/// A node whose processes are all frozen keeps its addresses until their lifetime ends. No other node takes them
/// before, even if Corosync has detected the loss by then.
#[test]
fn a_frozen_node_has_lost_its_addresses_when_they_are_taken_over() {
    let scenario = Scenario {
        pause: (10_000_000, 12_000_000),
        duration: 30_000_000,
        ..Scenario::strict((3, 3), FREEZES)
    };
    check("a_frozen_node_has_lost_its_addresses_when_they_are_taken_over", 70_000, 1000, &scenario);
}

/// A fresh core repeats what was recorded of another one: this is how a failure becomes a test.
#[test]
fn a_recording_replays_to_the_same_actions() {
    let scenario = Scenario::strict((3, 3), EVERYTHING);
    for seed in 80_000..80_010 {
        let mut world = World::new(seed, scenario.clone(), true);
        let _ = world.run();
        for (node, log) in world.logs() {
            let lines = log.to_lines().unwrap();
            let read = Log::from_lines(&lines).unwrap();
            assert!(read == log, "seed {seed}, node {node}");
            if let Err(error) = replay(&read) {
                panic!("seed {seed}, node {node}: {error:#}");
            }
        }
    }
}

/// The rows of the table whose first row begins like this.
fn table<'a>(page: &'a str, first: &str) -> Vec<Vec<&'a str>> {
    let lines = page.lines().skip_while(|line| !line.starts_with(first));
    let rows = lines.take_while(|line| line.starts_with('|'));
    rows.map(|row| row.trim_matches('|').split('|').map(str::trim).collect()).collect()
}

/// The first table has the default profile. The second has all limits that depend on the cluster.
#[test]
fn the_manual_lists_exactly_the_cases_of_two_holders_and_their_limits() {
    let pages = [
        (include_str!("../../../docs/en/security.md"), ".", "its stop timeout"),
        (include_str!("../../../docs/fr/securite.md"), ",", "son délai d’arrêt"),
    ];
    for (page, point, stop_timeout) in pages {
        let page = page.replace('\u{a0}', " ");
        let seconds = |time: Duration| format!("{} s", time.as_secs_f64()).replace('.', point);
        let limit = |excuse: Excuse, timing| excuse.limit(timing).map_or(stop_timeout.to_owned(), seconds);
        let usual = Timing::new(Profile::default(), FEW_NODES);
        let rows = table(&page, "| `two-nodes`");
        assert_eq!(rows.len(), Excuse::ALL.len(), "{rows:#?}");
        for (row, excuse) in rows.into_iter().zip(Excuse::ALL) {
            assert_eq!(row[0], format!("`{}`", excuse.name()));
            assert!(row[2].starts_with(&limit(excuse, usual)), "{row:?}: {}", limit(excuse, usual));
        }
        let by_profile = Profile::ALL.map(|profile| {
            let mut row = vec![format!("`{}`", profile.name())];
            for excuse in Excuse::ALL {
                let cell = |has_device| {
                    [FEW_NODES, FEW_NODES + 1]
                        .map(|nodes| limit(excuse, Timing { profile, nodes, has_device }))
                };
                let mut cells = vec![cell(false), cell(true)];
                cells.dedup();
                cells.retain(|cell| cell.iter().any(|it| *it != limit(excuse, usual)));
                row.extend(cells.iter().map(|[few, many]| format!("{few} ({many})")));
            }
            row
        });
        assert_eq!(table(&page, "| `metal`"), by_profile);
    }
}

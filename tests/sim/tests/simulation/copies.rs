//! A replicated service. No overlap of two holders excuses a lost write.

use sfha_sim::{Commit, Mishap, check_at_least};

use super::*;

const FAILURES: &[(Fault, u64)] = &[
    (Fault::Lag, 5),
    (Fault::Move, 4),
    (Fault::PowerCut, 4),
    (Fault::PowerCutAll, 1),
    (Fault::Isolate, 2),
    (Fault::Partition, 1),
    (Fault::Heal, 6),
    (Fault::Kill, 1),
    (Fault::Pause, 1),
    (Fault::Freeze, 1),
    (Fault::Shutdown, 1),
    (Fault::CorosyncCrash, 1),
    (Fault::KillUnit, 2),
    (Fault::DiskFull, 1),
    (Fault::SwapDisk, 1),
    (Fault::OneResource, 1),
];

fn scenario(commit: Commit, faults: &'static [(Fault, u64)]) -> Scenario {
    let (pause, duration) = ((0, 6_000_000), 60_000_000);
    Scenario { database: Some(commit), guarded: true, pause, duration, ..Scenario::strict((3, 5), faults) }
}

#[test]
fn no_acknowledged_write_is_lost() {
    let scenario = Scenario {
        bad_disks: true,
        bad_units: true,
        impaired_may_overlap: true,
        ..scenario(Commit::Synchronous, FAILURES)
    };
    check("no_acknowledged_write_is_lost", 2_000_000, 1000, &scenario)
        .includes(|runs| runs.promotions > 2 * runs.seeds && 3 * runs.rebuilds > runs.seeds);
}

#[test]
fn a_planned_move_loses_no_asynchronous_write() {
    let scenario = Scenario {
        duration: 30_000_000,
        ..scenario(Commit::Asynchronous, &[(Fault::Move, 3), (Fault::Lag, 3), (Fault::Standby, 1)])
    };
    check("a_planned_move_loses_no_asynchronous_write", 2_100_000, 300, &scenario)
        .no_overlap()
        .includes(|runs| runs.promotions > 2 * runs.seeds);
}

#[test]
fn no_write_is_lost_when_events_share_turns() {
    let scenario =
        Scenario { busy: Some(4000), impaired_may_overlap: true, ..scenario(Commit::Synchronous, FAILURES) };
    check("no_write_is_lost_when_events_share_turns", 4_200_000, 200, &scenario)
        .includes(|runs| runs.batches > runs.seeds);
}

/// Of each of the following scenarios in `make test`.
const SEEDS: u64 = 10;

const ADMINISTRATION: &[(Fault, u64)] = &[
    (Fault::Copy(Mishap::PausedReplay), 3),
    (Fault::Copy(Mishap::NeedsRestart), 2),
    (Fault::Copy(Mishap::Hang), 2),
    (Fault::Copy(Mishap::SlowStart), 1),
    (Fault::Copy(Mishap::Crash), 2),
    (Fault::Copy(Mishap::Upgrade), 2),
    (Fault::Copy(Mishap::Wipe), 1),
    (Fault::AskOfCopy, 4),
    (Fault::Standby, 2),
    (Fault::Move, 3),
    (Fault::Lag, 2),
    (Fault::OneResource, 1),
    (Fault::PowerCut, 3),
    (Fault::PowerCutAll, 1),
    (Fault::Shutdown, 1),
    (Fault::Kill, 1),
];

#[test]
fn no_write_is_lost_whatever_happens_to_the_servers() {
    let scenario = scenario(Commit::Synchronous, ADMINISTRATION);
    check_at_least(SEEDS, "no_write_is_lost_whatever_happens_to_the_servers", 5_000_000, 100, &scenario)
        .includes(|runs| runs.promotions > 2 * runs.seeds && runs.rebuilds > runs.seeds);
}

const RESCUES: &[(Fault, u64)] = &[
    (Fault::AcceptLoss, 6),
    (Fault::Restore, 3),
    (Fault::Copy(Mishap::BackInTime), 2),
    (Fault::Copy(Mishap::Stall), 4),
    (Fault::AskOfCopy, 1),
    (Fault::PowerCut, 4),
    (Fault::PowerCutAll, 1),
    (Fault::Isolate, 1),
    (Fault::Heal, 3),
    (Fault::Move, 1),
];

#[test]
fn no_rescue_deletes_an_acknowledged_write() {
    let scenario = scenario(Commit::Synchronous, RESCUES);
    check_at_least(SEEDS, "no_rescue_deletes_an_acknowledged_write", 5_100_000, 100, &scenario)
        .includes(|runs| runs.promotions > runs.seeds);
}

const SPLITS: &[(Fault, u64)] = &[
    (Fault::Isolate, 3),
    (Fault::Partition, 2),
    (Fault::Heal, 6),
    (Fault::CutFromDevice, 1),
    (Fault::PowerCut, 3),
    (Fault::PowerCutAll, 1),
    (Fault::Kill, 1),
    (Fault::Lag, 3),
    (Fault::Copy(Mishap::PausedReplay), 1),
    (Fault::AskOfCopy, 1),
    (Fault::Standby, 1),
    (Fault::Move, 2),
];

#[test]
fn no_write_is_lost_with_a_quorum_device() {
    let scenario = Scenario {
        device: true,
        nodes: (4, 4),
        large_per_mille: 0,
        duration: 30_000_000,
        ..scenario(Commit::Synchronous, SPLITS)
    };
    check_at_least(SEEDS, "no_write_is_lost_with_a_quorum_device", 5_200_000, 100, &scenario)
        .includes(|runs| runs.promotions > runs.seeds);
}

#[test]
fn no_write_is_lost_with_fencing() {
    let scenario = Scenario {
        fencing: Some(Fencing::with(Drivers::Good)),
        duration: 30_000_000,
        ..scenario(Commit::Synchronous, SPLITS)
    };
    check_at_least(SEEDS, "no_write_is_lost_with_fencing", 5_300_000, 100, &scenario)
        .includes(|runs| runs.fenced > 0);
}

const CHANGES: &[(Fault, u64)] = &[
    (Fault::Grow, 4),
    (Fault::Remove, 3),
    (Fault::PowerCut, 2),
    (Fault::Isolate, 1),
    (Fault::Heal, 3),
    (Fault::Lag, 3),
    (Fault::AskOfCopy, 1),
    (Fault::Move, 2),
];

#[test]
fn no_write_is_lost_when_nodes_come_and_go() {
    let scenario = Scenario { duration: 30_000_000, ..scenario(Commit::Synchronous, CHANGES) };
    check_at_least(SEEDS, "no_write_is_lost_when_nodes_come_and_go", 5_400_000, 100, &scenario)
        .includes(|runs| runs.promotions > runs.seeds);
}

const CRASHES: &[(Fault, u64)] = &[
    (Fault::Copy(Mishap::Stall), 6),
    (Fault::Copy(Mishap::Crash), 2),
    (Fault::KillUnit, 2),
    (Fault::PowerCut, 3),
    (Fault::Standby, 1),
    (Fault::Shutdown, 1),
    (Fault::Move, 1),
];

#[test]
fn asynchronous_loss_keeps_its_bound() {
    let scenario = scenario(Commit::Volatile, CRASHES);
    check_at_least(SEEDS, "asynchronous_loss_keeps_its_bound", 5_500_000, 100, &scenario)
        .includes(|runs| runs.promotions > runs.seeds);
}

#[test]
fn a_volume_moves_without_loss_and_fails_within_its_bound() {
    let moves: &[_] = &[(Fault::Move, 3), (Fault::Lag, 3), (Fault::Standby, 1)];
    for (commit, faults) in [(Commit::Asynchronous, moves), (Commit::Volatile, CRASHES)] {
        let scenario = Scenario { is_volume: true, ..scenario(commit, faults) };
        check_at_least(
            SEEDS,
            "a_volume_moves_without_loss_and_fails_within_its_bound",
            5_600_000,
            100,
            &scenario,
        )
        .includes(|runs| runs.promotions > runs.seeds);
    }
}

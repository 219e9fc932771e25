//! A replicated service. No overlap of two holders excuses a lost write.

use sfha_sim::Commit;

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
        ..scenario(Commit::Asynchronous, &[(Fault::Move, 1), (Fault::Lag, 1)])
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

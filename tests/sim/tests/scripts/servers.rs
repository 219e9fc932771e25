//! What happens to the servers of a database, and what their administrator does.

use sfha_core::NodeId;
use sfha_core::config::replicas::Driver;
use sfha_core::state::in_sync::CopyCommand;
use sfha_proto::readiness::Obstacle;
use sfha_proto::replication::{CopyState, CopyTask};
use sfha_sim::Commit::{Asynchronous, Synchronous, Volatile};
use sfha_sim::Mishap;

use super::*;

fn postgresql() -> Script {
    Script::nodes(3).db_on(1, Synchronous).seeds(2).with(|db| {
        (db.restarts, db.start_timeout_ms) = (2, 30_000);
        db.replicas.iter_mut().for_each(|it| (it.driver, it.max_lag_ms) = (Driver::Postgresql, 5000));
    })
}

fn two_copies(script: Script) -> Script {
    script.with(|db| db.only = vec!["node1".into(), "node2".into()])
}

fn is_recorded(s: &Run, node: NodeId) -> bool {
    s.core(3, |core| core.state().is_in_sync("db", node))
}

fn is_shown(s: &Run, node: NodeId) -> bool {
    s.shows(3, |status| status.services[0].is_in_sync(&format!("node{node}")))
}

fn has_moved(s: &Run) -> bool {
    s.holds(2, "db") || s.holds(3, "db")
}

fn ask(s: &mut Run, command: CopyCommand) {
    s.command(3, Command::Copies { service: "db".into(), command });
}

#[test]
fn a_copy_that_does_not_replay_stays_in_the_record_and_gets_no_planned_move() {
    postgresql().run(|s| {
        s.befall(2, Mishap::PausedReplay, secs(20));
        s.within(secs(7), |s| !is_shown(s, 2));
        assert!(s.shows(3, |status| status.services[0].not_ready[0].reason == Obstacle::ReplayLate));
        s.wait(secs(1));
        s.move_to(2, "db");
        s.throughout(secs(10), |s| s.holds(1, "db") && is_recorded(s, 2));
        s.until(|s| is_shown(s, 2));
    });
}

#[test]
fn a_copy_that_has_replayed_comes_before_one_that_has_received_more() {
    postgresql().run(|s| {
        s.befall(2, Mishap::PausedReplay, secs(20));
        s.wait(secs(6));
        s.lag(3, secs(1));
        s.wait(secs(1));
        s.power_off(&[1]);
        s.within(secs(7), |s| s.holds(3, "db"));
    });
}

#[test]
fn the_last_copy_is_promoted_although_its_replay_stands_still() {
    two_copies(postgresql()).run(|s| {
        s.befall(2, Mishap::PausedReplay, secs(20));
        s.wait(secs(6));
        s.power_off(&[1]);
        s.within(secs(7), has_moved);
    });
}

#[test]
fn a_long_replay_ends_before_the_promotion_begins() {
    two_copies(postgresql()).run(|s| {
        s.befall(2, Mishap::PausedReplay, secs(120));
        s.wait(secs(120));
        s.power_off(&[1]);
        s.throughout(secs(10), |s| !has_moved(s));
        s.within(secs(10), has_moved);
    });
}

#[test]
fn a_copy_that_needs_a_restart_gets_one_also_without_a_primary() {
    two_copies(postgresql()).run(|s| {
        let starts = s.starts(2);
        s.befall(2, Mishap::NeedsRestart, secs(0));
        s.throughout(secs(10), |s| is_recorded(s, 2));
        s.throughout(secs(1), |s| s.starts(2) == starts + 1);
        s.power_off(&[1]);
        s.until(|s| s.waits_for(2, WaitCause::Promotion));
        s.befall(2, Mishap::NeedsRestart, secs(0));
        s.within(secs(5), has_moved);
    });
}

#[test]
fn no_copy_is_restarted_in_maintenance() {
    postgresql().run(|s| {
        s.command(1, Command::SetMaintenance { on: true, until: None });
        s.wait(secs(1));
        let starts = s.starts(2);
        s.befall(2, Mishap::NeedsRestart, secs(0));
        s.throughout(secs(10), |s| s.starts(2) == starts);
    });
}

#[test]
fn a_copy_below_the_floor_waits_for_an_operator_and_the_lost_writes_are_kept() {
    two_copies(postgresql()).run(|s| {
        s.wait(secs(35));
        s.power_off(&[1]);
        s.befall(2, Mishap::BackInTime, secs(40));
        s.throughout(secs(15), |s| !has_moved(s));
        assert!(s.waits_for(3, WaitCause::BelowFloor) && !is_shown(s, 2));
        ask(s, CopyCommand::AcceptLoss(2));
        s.within(secs(5), has_moved);
    });
}

#[test]
fn each_request_is_carried_out_once_and_outside_the_record() {
    postgresql().run(|s| {
        for (task, rebuilds) in [(CopyTask::Rebuild, 1), (CopyTask::Restart, 1), (CopyTask::Rebuild, 2)] {
            let starts = s.starts(2);
            ask(s, CopyCommand::Ask(2, task));
            s.within(secs(5), |s| s.starts(2) > starts && !is_recorded(s, 2));
            s.within(secs(10), |s| is_shown(s, 2));
            s.throughout(secs(5), |s| (s.starts(2), s.rebuilds()) == (starts + 1, rebuilds));
        }
    });
}

#[test]
fn a_hung_primary_is_replaced_within_15_s_and_may_lead_again_later() {
    two_copies(postgresql()).run(|s| {
        s.befall(1, Mishap::Hang, secs(60));
        s.within(secs(15), has_moved);
        s.wait(secs(15));
        s.power_off(&[2]);
        s.within(secs(7), |s| s.holds(1, "db"));
    });
}

#[test]
fn a_hung_primary_gets_time_if_it_is_alone_or_has_a_longer_start_timeout() {
    let alone = postgresql().with(|db| db.only = vec!["node1".into()]);
    for script in [alone, postgresql().with(|db| db.start_timeout_ms = 60_000)] {
        script.run(|s| {
            s.befall(1, Mishap::Hang, secs(25));
            s.throughout(secs(30), |s| s.holds(1, "db"));
        });
    }
}

#[test]
fn the_errors_of_a_primary_cost_no_synchronous_copy_its_place() {
    for mishap in [Mishap::Errors, Mishap::Hang] {
        postgresql().with(|db| db.start_timeout_ms = 60_000).run(|s| {
            s.befall(1, mishap, secs(20));
            // The copies take a moment to connect again.
            s.lag(2, secs(23));
            s.lag(3, secs(23));
            s.throughout(secs(30), |s| is_recorded(s, 2) && is_recorded(s, 3));
            s.befall(1, Mishap::Errors, secs(60));
            s.wait(secs(20));
            s.power_off(&[1]);
            s.within(secs(7), has_moved);
        });
    }
}

#[test]
fn a_primary_that_cannot_start_or_does_not_open_holds_up_no_other_copy() {
    for mishap in [Mishap::Upgrade, Mishap::Crash] {
        postgresql().run(|s| {
            s.befall(1, mishap, secs(15));
            s.within(ms(4500), has_moved);
        });
    }
}

#[test]
fn a_replica_whose_unit_has_ended_is_started_although_it_has_a_position() {
    postgresql().run(|s| {
        let starts = s.starts(2);
        s.befall(2, Mishap::Upgrade, secs(3));
        s.within(secs(15), |s| s.starts(2) > starts);
    });
}

#[test]
fn a_primary_keeps_its_role_through_a_slow_restart() {
    postgresql().run(|s| {
        s.befall(1, Mishap::SlowStart, secs(8));
        s.restart("db");
        s.until(|s| !s.holds(1, "db"));
        s.within(secs(12), |s| s.holds(1, "db"));
    });
}

#[test]
fn neither_standby_nor_a_shutdown_loses_an_asynchronous_write() {
    let standby = |s: &mut Run| s.command(1, Command::SetStandby { node: 1, standby: true });
    for leave in [standby, |s: &mut Run| s.stop_daemon(1)] {
        two_copies(Script::nodes(3).db_on(1, Asynchronous).seeds(2)).run(|s| {
            s.lag(2, secs(5));
            s.wait(ms(500));
            leave(s);
            s.wait(secs(10));
            assert!(s.waits_for(3, WaitCause::CopyAhead));
        });
    }
}

/// Otherwise it would be promoted if it returned before the primary.
#[test]
fn an_asynchronous_copy_that_shuts_down_leaves_the_record_first() {
    let script = Script::nodes(3).db_on(1, Asynchronous).seeds(8);
    two_copies(script).run(|s| {
        s.deafen(1, secs(2));
        s.ask_to_stop(2);
        s.within(secs(3), |s| s.core(2, |core| !core.state().is_in_sync("db", 2)));
    });
}

#[test]
fn a_copy_that_shuts_down_with_its_primary_runs_until_that_has_stopped() {
    let script = Script::nodes(3).db_on(1, Asynchronous).with(|db| db.stop_timeout_ms = 8000);
    two_copies(script).run(|s| {
        s.hang_systemd(1, secs(8));
        (1..=3).for_each(|node| s.ask_to_stop(node));
        s.throughout(secs(7), |s| s.has_running_copy(2));
    });
}

/// Its primary cannot know that it is about to stop, too. The order of the two notices is left to chance when all nodes shut down.
#[test]
fn a_copy_that_shuts_down_just_before_its_primary_waits_for_it_afterwards() {
    two_copies(Script::nodes(3).db_on(1, Asynchronous).seeds(4)).run(|s| {
        s.ask_to_stop(2);
        s.within(secs(1), |s| s.core(3, |core| !core.state().is_in_sync("db", 2)));
        (1..=3).for_each(|node| s.stop_daemon(node));
        s.power_off(&[1, 2, 3]);
        (1..=3).for_each(|node| s.allow(Delay::Daemon(node)));
        s.start_together(&[2, 3]);
        s.throughout(secs(60), |s| !s.holds(2, "db"));
        assert!(s.core(2, |core| !core.state().is_in_sync("db", 2)));
    });
}

/// Without a lag, the copy gets the last writes in most seeds.
#[test]
fn after_a_shutdown_of_all_only_a_copy_with_the_last_writes_takes_over() {
    for (first, lag) in [(1..=3, secs(8)), (1..=1, secs(8)), (1..=3, secs(0))] {
        two_copies(Script::nodes(3).db_on(1, Asynchronous).seeds(4)).run(|s| {
            s.lag(2, lag);
            s.wait(ms(500));
            first.clone().for_each(|node| s.ask_to_stop(node));
            (1..=3).for_each(|node| s.stop_daemon(node));
            let is_behind = !s.has_all_writes(2);
            s.power_off(&[1, 2, 3]);
            (1..=3).for_each(|node| s.allow(Delay::Daemon(node)));
            s.start_together(&[2, 3]);
            if is_behind {
                s.throughout(secs(90), |s| !s.holds(2, "db"));
                assert!(s.waits_for(3, WaitCause::CopyAhead));
                ask(s, CopyCommand::AcceptLoss(2));
            }
            s.until(|s| s.holds(2, "db"));
        });
    }
}

/// The move fails for lack of the last writes. Node 1 has started its copy, and is not promoted again yet.
#[test]
fn standby_loses_no_asynchronous_write_just_after_a_move_has_come_back() {
    two_copies(Script::nodes(3).db_on(1, Asynchronous).seeds(2)).run(|s| {
        s.lag(2, secs(20));
        s.wait(ms(500));
        s.move_to(2, "db");
        s.until(|s| s.shows(3, |status| status.services[0].copies[0].state == CopyState::Waiting));
        s.command(1, Command::SetStandby { node: 1, standby: true });
        s.wait(secs(10));
        assert!(s.waits_for(3, WaitCause::CopyAhead));
    });
}

#[test]
fn after_a_blackout_no_copy_waits_for_one_that_recovers() {
    postgresql().run(|s| {
        s.power_off(&[1, 2, 3]);
        s.befall(1, Mishap::SlowStart, secs(20));
        s.start_together(&[1, 2, 3]);
        s.until(|s| s.waits_for(2, WaitCause::Promotion) || s.waits_for(3, WaitCause::Promotion));
        s.within(secs(4), has_moved);
    });
}

#[test]
fn an_asynchronous_copy_that_has_lagged_for_too_long_is_not_promoted() {
    two_copies(Script::nodes(3).db_on(1, Volatile).seeds(2)).run(|s| {
        s.lag(2, secs(10));
        s.wait(secs(9));
        s.power_off(&[1]);
        s.throughout(secs(10), |s| !has_moved(s));
    });
}

#[test]
fn the_status_counts_on_a_late_replica_because_it_takes_over() {
    two_copies(postgresql()).run(|s| {
        s.befall(2, Mishap::PausedReplay, secs(20));
        s.until(|s| !is_shown(s, 2));
        s.throughout(secs(1), |s| s.shows(3, |status| status.assess_safety().failures_survived == Some(1)));
        s.power_off(&[1]);
        s.until(|s| s.holds(2, "db"));
    });
}

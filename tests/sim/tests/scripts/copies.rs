//! A replicated service. The world fails a promotion that loses an acknowledged write.

use sfha_sim::Commit::{Asynchronous, Synchronous, Volatile};

use super::*;

fn two_copies() -> Script {
    Script::nodes(3).db_on(1, Synchronous).with(|db| {
        db.only = vec!["node1".into(), "node2".into()];
        db.restarts = 2;
    })
}

#[test]
fn the_most_advanced_copy_takes_over() {
    Script::nodes(3).db_on(1, Asynchronous).run(|s| {
        s.lag(2, secs(1));
        s.wait(secs(1));
        s.power_off(&[1]);
        s.until(|s| s.holds(3, "db"));
    });
}

#[test]
fn a_primary_that_restarts_empty_does_not_lead_again() {
    two_copies().run(|s| {
        s.restart_empty(1);
        s.until(|s| s.holds(2, "db"));
    });
}

#[test]
fn an_empty_copy_waits_for_a_full_one_in_standby() {
    two_copies().run(|s| {
        s.command(1, Command::SetStandby { node: 2, standby: true });
        s.wait(secs(2));
        s.restart_empty(1);
        s.wait(secs(15));
        s.command(1, Command::SetStandby { node: 2, standby: false });
        s.until(|s| s.holds(2, "db"));
    });
}

#[test]
fn a_restored_disk_does_not_vouch_for_a_stale_copy() {
    two_copies().run(|s| {
        let backup = s.back_up(3);
        s.power_off(&[2]);
        s.wait(secs(8));
        // Only node 1 still knows that node 2 is no longer in sync.
        s.power_off(&[1, 3]);
        s.restore(3, backup);
        s.start_together(&[2, 3]);
        s.throughout(secs(20), |s| !s.is_served("db"));
        s.power_on(1);
        s.until(|s| s.holds(1, "db"));
    });
}

#[test]
fn a_primary_that_refuses_the_login_keeps_serving() {
    two_copies().run(|s| {
        s.refuse_logins(secs(10));
        s.throughout(secs(12), |s| s.holds(1, "db"));
    });
}

#[test]
fn the_primary_waits_for_a_lost_copy_until_most_disks_have_dropped_it() {
    two_copies().run(|s| {
        s.fill_disks(&[3], secs(9));
        s.power_off(&[2]);
        s.wait(secs(8));
        s.power_off(&[1, 3]);
        s.start_together(&[2, 3]);
        s.until(|s| s.holds(2, "db"));
    });
}

/// Node 3 receives nothing. Neither primary runs for as long as `max_lag`, but the two together do.
#[test]
fn a_promotion_makes_no_stalled_copy_younger() {
    for is_restart in [true, false] {
        let script = Script::nodes(3).db_on(1, Volatile);
        script.with(|db| db.replicas.iter_mut().for_each(|it| it.max_lag_ms = 20_000)).run(|s| {
            let is_in_sync = |s: &Run| s.core(2, |it| it.state().is_in_sync("db", 3));
            s.lag(3, secs(45));
            s.throughout(secs(16), is_in_sync);
            if is_restart {
                s.restart("db");
            } else {
                s.move_to(2, "db");
            }
            s.until(|s| !s.is_served("db"));
            s.until(|s| s.is_served("db"));
            s.throughout(secs(2), is_in_sync);
            s.within(secs(7), |s| !is_in_sync(s));
        });
    }
}

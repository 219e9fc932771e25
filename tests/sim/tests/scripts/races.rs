//! Races that long runs of the scenarios have found.

use super::*;

#[test]
fn a_node_that_returns_during_a_split_does_not_hasten_the_takeover() {
    Script::nodes(3).vip_on(1).run(|s| {
        s.crash_corosync(3);
        s.wait(secs(3));
        // Nodes 2 and 3 form a ring long before node 1 misses the token.
        s.isolate(&[1]);
        s.start_corosync(3);
        s.until(|s| s.holds(2, "vip"));
    });
}

#[test]
fn a_corosync_that_restarts_during_a_split_does_not_hasten_the_takeover() {
    Script::nodes(3).vip_on(1).run(|s| {
        s.isolate(&[1]);
        s.crash_corosync(3);
        s.delay(Delay::Rings);
        s.wait(ms(100));
        s.start_corosync(3);
        s.form_ring(&[2, 3]);
        s.allow(Delay::Rings);
        s.until(|s| s.holds(2, "vip"));
    });
}

#[test]
fn a_holder_whose_daemon_died_in_another_ring_is_waited_for() {
    Script::nodes(3).vip_on(1).run(|s| {
        s.delay(Delay::Rings);
        s.delay(Delay::Cleanup(1));
        s.form_ring(&[1]);
        s.kill_daemon(1);
        s.wait(ms(20));
        s.form_ring(&[1, 2, 3]);
        // Node 2 cannot hear its kernel answer.
        s.wait(ms(40));
        s.break_paths(1, &[2]);
        s.wait(secs(1));
        s.heal();
        s.until(|s| s.holds(2, "vip"));
    });
}

#[test]
fn a_node_that_was_slow_to_release_does_not_keep_what_others_have_taken() {
    Script::nodes(3).vip_on(1).run(|s| {
        s.delay(Delay::Release(1));
        s.delay(Delay::Rings);
        s.isolate(&[1]);
        s.form_ring(&[1]);
        s.wait(secs(2));
        s.form_ring(&[2, 3]);
        s.until(|s| s.holds(2, "vip"));
        // Node 3 forgets that, and gives node 1 quorum again.
        s.isolate(&[2]);
        s.crash_corosync(3);
        s.wait(ms(50));
        s.start_corosync(3);
        s.form_ring(&[1, 3]);
        s.allow(Delay::Rings);
        s.wait(ms(100));
        s.allow(Delay::Release(1));
        s.until(|s| s.holds(1, "vip"));
    });
}

#[test]
fn the_neighbours_are_asked_for_a_holder_that_froze_while_a_ring_was_formed() {
    Script::nodes(5).vip_on(1).run(|s| {
        s.delay(Delay::Rings);
        s.power_off(&[5]);
        s.wait(secs(1));
        s.freeze(1);
        s.wait(ms(100));
        s.form_ring(&[2, 3, 4]);
        s.delay(Delay::Ordering);
        s.wait(ms(500));
        s.allow(Delay::Ordering);
        s.until(|s| s.holds(2, "vip"));
        s.power_off(&[1]);
    });
}

#[test]
fn a_holder_that_was_alone_for_a_moment_does_not_wait_for_a_node_lost_beside_it() {
    Script::nodes(5).app_on(1).with(|app| app.stop_timeout_ms = 50).guarded().run(|s| {
        s.delay(Delay::Rings);
        s.power_off(&[5]);
        s.form_ring(&[1]);
        s.until(|s| !s.holds(1, "app"));
        s.wait(ms(20));
        s.form_ring(&[1, 2, 3, 4]);
        s.within(secs(3), |s| s.holds(1, "app"));
    });
}

#[test]
fn the_arbiter_does_not_evict_a_member_of_its_new_ring_by_an_older_report() {
    Script::nodes(3).vip_on(1).run(|s| {
        s.delay(Delay::Rings);
        s.break_paths(1, &[2]);
        s.delay_quorum_reports(2, secs(2));
        s.form_ring(&[2, 3]);
        s.within(secs(4), |s| s.holds(2, "vip"));
    });
}

#[test]
fn with_a_device_a_short_loss_of_quorum_costs_a_guarded_service_only_its_lease() {
    Script::nodes(4).device().app_on(4).guarded().run(|s| {
        s.power_off(&[4]);
        s.break_paths(1, &[2, 3]);
        s.break_paths(2, &[3]);
        s.wait(secs(5));
        s.heal();
        s.within(secs(10), |s| s.is_served("app"));
    });
}

#[test]
fn a_reload_for_one_removal_does_not_count_for_the_next() {
    Script::nodes(6).run(|s| {
        s.delay(Delay::Reloads);
        s.command(2, Command::RemoveNode { node: 6 });
        s.wait(ms(2500));
        // Node 1 reloads Corosync, and cannot report it.
        s.isolate(&[1]);
        s.wait(ms(300));
        s.allow(Delay::Reloads);
        s.until(|s| s.core(2, |core| core.state().removing.is_empty()));
        s.delay(Delay::Reloads);
        s.command(2, Command::RemoveNode { node: 5 });
        s.wait(ms(100));
        s.heal();
        s.wait(secs(2));
        s.allow(Delay::Reloads);
        s.until(|s| s.shows(2, |status| status.quorum.expected == Some(4)));
    });
}

/// The VIP waits for its database.
/// Putting node 3 in standby ends that wait, because the database then stays where it is.
#[test]
fn a_node_that_goes_into_standby_does_not_start_the_vip_that_it_was_just_handed() {
    for delay in 0..12 {
        let script = Script::nodes(3).leased().vip_on(2).db_on(2, sfha_sim::Commit::Asynchronous);
        script.with(|db| db.with = vec!["vip".to_owned()]).seeds(8).run(|s| {
            s.move_to(3, "vip");
            s.wait(ms(delay));
            s.command(3, Command::SetStandby { node: 3, standby: true });
            s.wait(ms(500));
            s.until(|s| s.holds(1, "vip") || s.holds(2, "vip"));
        });
    }
}

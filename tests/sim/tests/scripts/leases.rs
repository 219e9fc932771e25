//! When a resource has ended on a holder that is lost.

use sfha_core::timing::Profile;
use sfha_core::timing::measured;

use super::*;

#[test]
fn the_others_wait_for_a_large_process_to_end() {
    Script::nodes(3).app_on(1).guarded().slow_stops().seeds(12).run(|s| {
        s.delay(Delay::Exit(1));
        s.isolate(&[1]);
        s.until(|s| s.is_lease_over(1));
        s.wait(measured::KILL);
        s.allow(Delay::Exit(1));
        s.within(secs(3), |s| s.holds(2, "app"));
    });
}

#[test]
fn without_a_guard_the_others_wait_for_the_stop_timeout() {
    Script::nodes(3).app_on(1).slow_stops().run(|s| {
        s.isolate(&[1]);
        s.until(|s| s.holds(2, "app"));
    });
}

#[test]
fn a_holder_that_thaws_alone_does_not_restart_its_service() {
    Script::nodes(3).app_on(1).with(|app| (app.restarts, app.stop_timeout_ms) = (3, 500)).run(|s| {
        // Its report of the failure comes back just after the thaw.
        s.deafen(1, secs(10));
        s.kill_unit();
        s.wait(ms(50));
        s.freeze(1);
        s.isolate(&[1]);
        s.wait(ms(9900));
        s.delay(Delay::Rings);
        s.thaw(1);
        s.throughout(secs(1), |s| s.holds(2, "app"));
    });
}

#[test]
fn a_holder_that_thaws_in_a_ring_of_its_own_renews_no_lease() {
    Script::nodes(3).app_on(1).with(|app| app.cut_off_timeout_ms = 3000).guarded().slow_stops().run(|s| {
        s.freeze(1);
        s.isolate(&[1]);
        s.wait(ms(2500));
        s.thaw(1);
        s.wait(ms(1));
        s.delay_quorum_reports(1, ms(20));
        s.form_ring(&[1]);
        s.until(|s| s.holds(2, "app"));
    });
}

#[test]
fn a_holder_releases_when_it_loses_quorum() {
    Script::nodes(3).vip_on(1).run(|s| {
        s.isolate(&[1]);
        s.within(secs(2), |s| s.holds(2, "vip"));
    });
}

#[test]
fn the_others_wait_for_the_kernel_to_remove_the_vip_of_a_dead_daemon() {
    Script::nodes(3).vip_on(1).run(|s| {
        s.delay(Delay::Cleanup(1));
        s.kill_daemon(1);
        s.within(secs(4), |s| s.holds(2, "vip"));
    });
}

#[test]
fn the_others_wait_for_systemd_to_kill_a_hung_daemon() {
    Script::nodes(3).app_on(1).with(|app| app.stop_timeout_ms = 500).run(|s| {
        s.hang_daemon(1);
        s.isolate(&[1]);
        s.until(|s| s.holds(2, "app"));
    });
}

#[test]
fn the_others_wait_for_a_node_that_was_lost_with_the_holder() {
    Script::nodes(5).app_on(1).with(|app| app.stop_timeout_ms = 5000).guarded().slow_stops().run(|s| {
        s.move_to(2, "app");
        s.wait(ms(4900));
        // Only nodes 1 and 2 see the move end.
        (3..=5).for_each(|node| s.deafen(node, secs(2)));
        s.until(|s| s.holds(2, "app"));
        s.lose_guard(2);
        s.isolate(&[1, 2]);
        (3..=5).for_each(|node| s.lose_unread_messages(node));
        s.until(|s| s.holds(3, "app"));
    });
}

#[test]
fn time_does_not_free_a_service_whose_stop_has_failed() {
    Script::nodes(3).app_on(1).with(|app| app.stop_timeout_ms = 500).run(|s| {
        s.hang_systemd(1, secs(20));
        s.move_to(2, "app");
        s.wait(secs(7));
        s.isolate(&[1]);
        s.throughout(secs(13), |s| !s.holds(2, "app"));
    });
}

#[test]
fn with_wan_a_freeze_of_a_second_is_a_standstill() {
    let script = Script::nodes(3).profile(Profile::Wan).app_on(1).with(|app| app.restarts = 1);
    script.guarded().slow_stops().run(|s| {
        // The ring has stalled long before, so the next one forms during the freeze.
        s.delay(Delay::Rings);
        s.freeze(1);
        s.isolate(&[1]);
        s.wait(ms(500));
        s.form_ring(&[2, 3]);
        s.wait(ms(500));
        s.thaw(1);
        s.wait(s.timing().consensus());
        s.form_ring(&[1]);
        s.allow(Delay::Rings);
        s.until(|s| s.holds(2, "app"));
    });
}

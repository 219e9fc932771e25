//! When a service has ended on a holder that is cut off.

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
fn a_holder_that_thaws_alone_does_not_restart_what_its_guard_has_ended() {
    Script::nodes(3).app_on(1).with(|app| app.restarts = 3).guarded().seeds(12).run(|s| {
        s.freeze(1);
        s.isolate(&[1]);
        s.wait(ms(1500));
        s.delay(Delay::Rings);
        s.thaw(1);
        s.wait(secs(1));
        s.allow(Delay::Rings);
        s.until(|s| s.holds(2, "app"));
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
        s.form_ring(&[1]);
        s.until(|s| s.holds(2, "app"));
    });
}

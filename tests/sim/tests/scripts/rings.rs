//! Corosync leaves a node without a ring, or does not report all that happened.

use super::*;

#[test]
fn a_holder_without_a_ring_is_notified_before_the_others_take_over() {
    Script::nodes(3).vip_on(1).run(|s| {
        s.delay(Delay::Rings);
        s.break_paths(1, &[2]);
        s.wait(ms(300));
        s.form_ring(&[2, 3]);
        s.within(secs(2), |s| s.holds(2, "vip"));
    });
}

#[test]
fn a_holder_that_returns_unawares_does_not_take_its_vip_again() {
    Script::nodes(3).vip_on(1).run(|s| {
        s.freeze(1);
        s.isolate(&[1]);
        s.until(|s| s.holds(2, "vip"));
        s.wait(ms(500));
        s.delay(Delay::Rings);
        s.heal();
        s.thaw(1);
        s.form_ring(&[1, 2, 3]);
        s.hide_membership_from(1);
        s.wait(secs(3));
    });
}

#[test]
fn a_holder_that_has_missed_an_epoch_releases_before_the_round_ends() {
    Script::nodes(5).vip_on(1).excusing(Excuse::NoRing).run(|s| {
        // The holder reaches only a node that cannot notify it.
        s.stop_daemon(5);
        s.wait(secs(3));
        s.delay(Delay::Rings);
        s.break_paths(1, &[2, 3, 4]);
        s.wait(ms(1100));
        s.form_ring(&[2, 3, 4, 5]);
        s.until(|s| s.holds(2, "vip"));
        s.wait(ms(400));
        // The round waits for node 3.
        s.deafen(3, secs(3));
        s.heal();
        s.form_ring(&[1, 2, 3, 4, 5]);
        s.hide_membership_from(1);
        s.within(secs(1), |s| !s.holds(1, "vip"));
    });
}

#[test]
fn a_service_starts_beside_a_vip_that_has_first_become_active_during_a_round() {
    Script::nodes(3).vip_on(1).app_on(1).with(|app| app.with = vec!["vip".to_owned()]).seeds(6).run(|s| {
        s.power_off(&[1, 2, 3]);
        s.start_together(&[1, 2, 3]);
        s.until(|s| s.core(1, |core| core.held().contains("vip")));
        s.delay(Delay::Ordering);
        s.form_ring(&[1, 2, 3]);
        s.until(|s| s.holds(1, "vip"));
        s.allow(Delay::Ordering);
        s.within(secs(3), |s| s.holds(1, "app"));
    });
}

#[test]
fn an_end_of_a_broken_path_takes_nothing_before_the_other_has_stepped_out() {
    Script::nodes(3).vip_on(1).run(|s| {
        s.wait(secs(5));
        s.delay(Delay::Rings);
        s.break_paths(1, &[2]);
        // The late heartbeat starts the survey.
        s.observe(1, sfha_core::Event::Heartbeat);
        s.wait(ms(200));
        s.form_ring(&[2, 3]);
        s.throughout(ms(150), |s| !s.holds(2, "vip"));
        s.within(secs(1), |s| s.holds(2, "vip"));
    });
}

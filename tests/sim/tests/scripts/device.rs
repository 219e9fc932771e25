//! The vote of a quorum device changes sides.

use sfha_core::config::qdevice::Algorithm;
use sfha_core::config::resources::Service;
use sfha_core::timing::Profile;

use super::*;

/// Node 1 notices it as late as it can.
fn cut_node_1_from_the_device(s: &mut Run) {
    s.delay(Delay::DeviceTimeout(1));
    s.cut_from_device(1);
    s.wait(s.timing().device_skew());
    s.allow(Delay::DeviceTimeout(1));
}

#[test]
fn a_node_that_gets_the_vote_waits_until_the_other_has_noticed() {
    Script::nodes(2).device().profile(Profile::Wan).vip_on(1).run(|s| {
        s.isolate(&[1]);
        s.wait(secs(8));
        cut_node_1_from_the_device(s);
        s.until(|s| s.holds(2, "vip"));
    });
}

#[test]
fn a_holder_that_is_cut_off_releases_before_the_device_decides() {
    Script::nodes(2).device().vip_on(1).run(|s| {
        s.isolate(&[1]);
        cut_node_1_from_the_device(s);
        s.until(|s| s.holds(2, "vip"));
    });
}

fn give_the_vote_to_node_2(s: &mut Run) {
    s.isolate(&[1]);
    s.wait(secs(20));
    s.cut_from_device(1);
    s.until(|s| s.holds(2, "app"));
}

#[test]
fn a_node_that_gets_the_vote_back_does_not_trust_its_ledger() {
    Script::nodes(2).device().app_on(1).slow_stops().run(|s| {
        give_the_vote_to_node_2(s);
        s.cut_from_device(2);
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn the_last_lease_does_not_count_if_the_other_node_had_quorum_alone() {
    Script::nodes(2).device().app_on(1).guarded().slow_stops().run(|s| {
        give_the_vote_to_node_2(s);
        s.lose_guard(2);
        s.wait(secs(2));
        s.cut_from_device(2);
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn the_last_lease_does_not_count_if_a_daemon_has_just_started() {
    Script::nodes(3).device().app_on(1).guarded().slow_stops().seeds(12).run(|s| {
        s.isolate(&[3]);
        s.wait(secs(5));
        s.until(|s| s.holds(1, "app"));
        s.wait(secs(1));
        s.stop_daemon(2);
        s.wait(secs(1));
        // Node 1 loses only a node that has stopped in order, so it keeps its quorum until it misses the device.
        s.isolate(&[1]);
        s.delay(Delay::DeviceTimeout(1));
        s.cut_from_device(1);
        s.start_daemon(2);
        s.wait(secs(7));

        s.allow(Delay::DeviceTimeout(1));
        s.until(|s| s.holds(2, "app"));
    });
}

/// The world has one device, so this checks the wait and not the overlap that it prevents.
#[test]
fn the_last_lease_does_not_count_while_a_node_may_use_another_device() {
    Script::nodes(4).device().app_on(4).guarded().run(|s| {
        for algorithm in [Algorithm::Lms, Algorithm::Ffsplit] {
            s.configure(1, |it| it.qdevice.as_mut().unwrap().algorithm = algorithm);
            s.wait(secs(1));
        }
        s.power_off(&[4]);
        s.break_paths(1, &[2, 3]);
        s.break_paths(2, &[3]);
        s.wait(secs(5));
        s.heal();
        s.throughout(secs(15), |s| !s.is_served("app"));
    });
}

#[test]
fn a_new_service_waits_for_a_lost_node_that_may_have_it_too() {
    Script::nodes(2).device().slow_stops().run(|s| {
        s.isolate(&[1]);
        s.wait(secs(8));
        // An operator adds it on each side while that has the vote.
        for (node, other) in [(1, 2), (2, 1)] {
            s.cut_from_device(other);
            s.until(|s| s.core(node, Cluster::is_established));
            let service = Box::new(Service { stop_timeout_ms: 15_000, ..Service::new("app.service") });
            s.command(node, Command::AddService { name: "app".to_owned(), service, check: None });
            s.wait(secs(1));
            s.until(|s| s.holds(node, "app"));
        }
    });
}

#[test]
fn a_holder_releases_if_a_node_comes_and_goes_before_quorum_is_reported() {
    Script::nodes(2).device().vip_on(2).run(|s| {
        s.power_off(&[1]);
        s.wait(secs(15));
        s.delay_quorum_reports(2, secs(12));
        s.power_on(1);
        s.until(|s| s.core(1, Cluster::is_established));
        s.isolate(&[2]);
        s.within(ms(1300), |s| !s.holds(2, "vip"));
    });
}

#[test]
fn a_ring_that_a_returning_node_forms_is_early_although_its_loss_was_never_reported() {
    Script::nodes(4).device().vip_on(2).run(|s| {
        s.stop_daemon(4);
        s.cut_from_device(2);
        s.wait(secs(8));
        s.delay(Delay::Rings);
        (1..=3).for_each(|node| s.delay_quorum_reports(node, ms(510)));
        s.form_ring(&[1, 2, 3]);
        s.wait(ms(500));
        (1..=3).for_each(|node| s.skip_quorum_reports(node));
        s.isolate(&[2]);
        s.form_ring(&[1, 3, 4]);
        s.throughout(s.timing().detection(), |s| !s.holds(1, "vip"));
        s.form_ring(&[2]);
        s.until(|s| s.holds(1, "vip"));
    });
}

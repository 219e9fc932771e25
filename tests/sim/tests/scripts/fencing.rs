//! With fencing, a takeover waits until the holder is off, and no longer.

use sfha_core::timing::Profile;

use super::*;

#[test]
fn a_holder_that_has_stepped_out_is_given_no_time_to_return() {
    Script::nodes(3).vip_on(1).fencing(Fencing { delay_ms: None, ..Fencing::with(Drivers::Good) }).run(|s| {
        s.lose_large_packets(1);
        s.within(secs(7), |s| s.holds(2, "vip"));
    });
}

#[test]
fn the_others_wait_for_the_watchdog_of_a_frozen_holder() {
    Script::nodes(3)
        .app_on(1)
        .fencing(Fencing { watchdog: Some(10_000_000), ..Fencing::with(Drivers::None) })
        .run(|s| {
            s.delay(Delay::Boot(1));
            s.freeze(1);
            s.until(|s| s.holds(2, "app"));
        });
}

#[test]
fn a_node_starts_nothing_while_the_others_rely_on_a_watchdog_that_it_has_lost() {
    Script::nodes(3)
        .vip_on(2)
        .app_on(1)
        .slow_stops()
        .fencing(Fencing { watchdog: Some(3_000_000), ..Fencing::with(Drivers::None) })
        .run(|s| {
            s.move_to(2, "app");
            s.until(|s| !s.holds(1, "app"));
            // Node 2 reads that the service is its own when it can no longer report anything.
            s.deafen(2, ms(700));
            s.wait(ms(650));
            s.isolate(&[2]);
            s.delay(Delay::Reset(2));
            s.observe(2, Event::Watchdog { timeout_ms: None });
            s.until(|s| s.waits_for(2, WaitCause::NodeRecord));
            s.until(|s| s.holds(1, "app"));
        });
}

const LATE: Fencing = Fencing { delay_ms: None, min_delay_ms: 60_000, ..Fencing::with(Drivers::Late) };

/// Node 1 is cut off until the device has accepted to power it off. The script decides when the device acts.
fn return_after_the_order(s: &mut Run) {
    s.delay(Delay::Boot(1));
    s.delay(Delay::PowerOff(1));
    s.isolate(&[1]);
    s.until(|s| s.is_ordered_off(1));
    s.heal();
    s.until(|s| s.core(2, |core| core.is_established() && core.daemons().contains(&1)));
}

/// The limit allows no second fencing: the first one has to go on.
#[test]
fn a_node_that_returns_takes_nothing_while_its_power_off_is_under_way() {
    Script::nodes(3).leased().vip_on(1).app_on(1).fencing(Fencing { limit: 1, ..LATE }).run(|s| {
        return_after_the_order(s);
        s.within(secs(2), |s| {
            s.shows(2, |it| it.vips[0].waits_for.iter().any(|it| it.code == WaitCause::Fencing))
        });
        s.allow(Delay::PowerOff(1));
        s.until(|s| !s.is_ordered_off(1));
        s.within(secs(8), |s| s.holds(2, "vip") && s.holds(2, "app"));
    });
}

#[test]
fn nothing_moves_to_a_node_whose_power_off_is_under_way() {
    Script::nodes(3).leased().vip_on(2).app_on(2).fencing(LATE).run(|s| {
        return_after_the_order(s);
        s.move_to(1, "vip");
        s.move_to(1, "app");
        s.throughout(secs(3), |s| s.holds(2, "vip") && s.holds(2, "app"));
        s.within(secs(12), |s| s.holds(1, "vip"));
        s.until(|s| s.holds(1, "app"));
        s.power_off(&[1]);
    });
}

#[test]
fn a_service_that_has_not_started_names_the_power_off_that_holds_up_its_move() {
    Script::nodes(3).leased().app_on(3).fencing(LATE).run(|s| {
        return_after_the_order(s);
        s.hang_systemd(2, secs(6));
        s.move_to(2, "app");
        s.until(|s| s.core(2, |it| it.held().contains("app")));
        s.move_to(1, "app");
        s.within(secs(1), |s| s.waits_for(1, WaitCause::Fencing));
        s.power_off(&[1]);
    });
}

#[test]
fn a_node_that_goes_off_after_its_order_has_timed_out_is_replaced_despite_the_minimum_delay() {
    Script::nodes(3).leased().vip_on(1).fencing(LATE).run(|s| {
        return_after_the_order(s);
        s.within(secs(14), |s| s.holds(1, "vip"));
        s.allow(Delay::PowerOff(1));
        s.within(secs(8), |s| s.holds(2, "vip"));
    });
}

/// The node's host starts it again at once.
/// A second order would again be carried out after the node's return, and so on.
#[test]
fn a_node_that_starts_by_itself_after_a_late_power_off_gets_no_second_order() {
    Script::nodes(3).leased().vip_on(1).fencing(LATE).run(|s| {
        return_after_the_order(s);
        s.allow(Delay::PowerOff(1));
        s.until(|s| !s.is_ordered_off(1));
        s.delay(Delay::Daemon(1));
        s.power_on(1);
        s.throughout(secs(9), |s| !s.is_ordered_off(1));
        s.start_daemon(1);
        s.until(|s| s.holds(1, "vip"));
    });
}

fn keep_from_node_3(s: &mut Run) {
    let home = vec!["node1".to_owned(), "node2".to_owned()];
    s.configure(1, |it| {
        it.vips.values_mut().for_each(|vip| vip.only.clone_from(&home));
        it.services.values_mut().for_each(|service| service.only.clone_from(&home));
    });
    s.wait(secs(1));
}

#[test]
fn a_node_that_may_hold_nothing_is_not_powered_off_for_a_broken_line() {
    Script::nodes(3).leased().vip_on(1).app_on(1).fencing(LATE).run(|s| {
        keep_from_node_3(s);
        s.isolate(&[3]);
        s.throughout(secs(60), |s| !s.is_ordered_off(3) && s.holds(1, "vip"));
        s.move_to(2, "app");
        s.until(|s| s.holds(2, "app"));
        s.heal();
        s.throughout(secs(20), |s| !s.is_ordered_off(3));
    });
}

#[test]
fn a_node_that_may_hold_nothing_is_fenced_once_a_resource_waits_for_that() {
    Script::nodes(5).leased().vip_on(1).fencing(LATE).run(|s| {
        keep_from_node_3(s);
        s.isolate(&[1, 3]);
        s.until(|s| s.holds(2, "vip"));
    });
}

#[test]
fn a_home_without_its_line_needs_no_fencing_of_a_node_that_may_hold_nothing() {
    Script::nodes(3).leased().vip_on(1).fencing(LATE).run(|s| {
        keep_from_node_3(s);
        s.isolate(&[3]);
        s.cut_fencing_devices(secs(60));
        s.wait(secs(15));
        s.crash_corosync(2);
        s.throughout(secs(2), |s| s.holds(1, "vip"));
        s.start_corosync(2);
        s.throughout(secs(10), |s| s.holds(1, "vip"));
        s.power_off(&[1, 2]);
        s.power_on(1);
        s.power_on(2);
        s.within(secs(15), |s| s.is_served("vip"));
    });
}

/// A break of the other nodes' line cuts them off from both node 1 and its fencing device.
#[test]
fn a_node_that_returns_with_the_line_to_its_device_is_not_powered_off() {
    for profile in [Profile::Lan, Profile::Wan] {
        for time in (1..=20).map(|halves| ms(500 * halves + 300)) {
            Script::nodes(3).leased().profile(profile).vip_on(1).fencing(LATE).seeds(1).run(|s| {
                s.isolate(&[1]);
                s.cut_fencing_devices(time);
                s.wait(time);
                s.heal();
                s.within(secs(5), |s| s.is_served("vip"));
                s.throughout(secs(15), |s| !s.is_ordered_off(1));
            });
        }
    }
}

/// ARP and WireGuard retry each path on its own schedule.
#[test]
fn a_node_whose_paths_return_one_after_the_other_is_not_powered_off() {
    Script::nodes(3).leased().vip_on(1).fencing(LATE).seeds(2).run(|s| {
        for _ in 0..5 {
            s.isolate(&[1]);
            s.cut_fencing_devices(secs(15));
            s.wait(secs(15));
            s.heal();
            s.break_paths(1, &[2]);
            s.wait(ms(1500));
            s.heal();
            s.within(secs(6), |s| s.shows(1, |it| it.nodes.iter().all(|node| node.daemon)));
            s.throughout(secs(10), |s| !s.is_ordered_off(1));
        }
    });
}

#[test]
fn breaks_of_the_line_to_the_device_use_up_no_limit() {
    let fencing = Fencing { limit: 1, min_delay_ms: 60_000, ..Fencing::with(Drivers::Good) };
    Script::nodes(3).leased().vip_on(1).fencing(fencing).run(|s| {
        for _ in 0..2 {
            s.isolate(&[1]);
            s.cut_fencing_devices(secs(8));
            s.wait(secs(8));
            s.heal();
            s.wait(secs(8));
        }
        s.move_to(1, "vip");
        s.until(|s| s.holds(1, "vip"));
        s.power_off(&[1]);
        s.within(secs(8), |s| s.holds(2, "vip"));
    });
}

#[test]
fn a_dead_node_is_fenced_once_the_line_to_its_device_has_been_back_for_a_while() {
    let fencing = Fencing { delay_ms: None, ..Fencing::with(Drivers::Good) };
    for time in [secs(4), secs(7), secs(20)] {
        Script::nodes(3).leased().vip_on(1).fencing(fencing).seeds(1).run(|s| {
            s.power_off(&[1]);
            s.cut_fencing_devices(time);
            s.throughout(time + secs(5), |s| !s.holds(2, "vip"));
            s.within(secs(6), |s| s.holds(2, "vip"));
        });
    }
}

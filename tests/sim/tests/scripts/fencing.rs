//! With fencing, a takeover waits until the holder is off, and no longer.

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

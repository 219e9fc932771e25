//! A node that is in the ring and is delivered nothing. The death of another daemon starts a round without it.

use sfha_core::timing::Profile;

use super::*;

#[test]
fn a_deaf_holder_releases_before_the_others_continue_without_it() {
    Script::nodes(3).vip_on(3).run(|s| {
        s.deafen(3, secs(30));
        s.kill_daemon(2);
        s.until(|s| s.holds(1, "vip"));
    });
}

#[test]
fn a_node_starts_nothing_on_messages_that_it_gets_late() {
    Script::nodes(3).app_on(1).with(|app| app.stop_timeout_ms = 500).run(|s| {
        s.deafen(3, secs(30));
        s.move_to(3, "app");
        s.wait(secs(2));
        s.kill_daemon(2);
        s.within(secs(25), |s| s.holds(1, "app"));
        // Node 3 now reads that the service was given to it.
        s.throughout(secs(15), |s| !s.holds(3, "app"));
    });
}

#[test]
fn a_heartbeat_that_comes_back_late_gains_the_holder_no_time() {
    Script::nodes(3).profile(Profile::Wan).vip_on(3).run(|s| {
        s.deafen(3, ms(6700));
        s.wait(ms(1300));
        // One heartbeat is under way, and is the last message to arrive.
        s.deafen(3, secs(30));
        s.kill_daemon(2);
        s.within(s.timing().proof_lifetime() + ms(100), |s| !s.holds(3, "vip"));
        s.until(|s| s.holds(1, "vip"));
    });
}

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

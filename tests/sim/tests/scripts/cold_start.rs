//! Nodes 1 and 2 start again and know no holder. How long do they wait for node 3?

use super::*;

fn app_on_node_3() -> Script {
    Script::nodes(3).app_on(3).slow_stops()
}

fn restart_without_node_3(s: &mut Run) {
    s.isolate(&[3]);
    s.power_off(&[1, 2]);
    s.start_together(&[1, 2]);
}

#[test]
fn they_wait_for_a_node_that_may_still_run_the_service() {
    app_on_node_3().run(|s| {
        restart_without_node_3(s);
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn they_do_not_wait_for_a_node_that_was_long_dead() {
    app_on_node_3().run(|s| {
        s.power_off(&[3]);
        s.wait(secs(40));
        restart_without_node_3(s);
        s.within(secs(3), |s| s.is_served("app"));
    });
}

#[test]
fn a_node_that_was_long_dead_gets_nothing_while_no_disk_knows_of_its_return() {
    app_on_node_3().run(|s| {
        s.power_off(&[3]);
        s.wait(secs(40));
        s.fill_disks(&[1, 2], secs(22));
        s.power_on(3);
        s.wait(secs(22));
        restart_without_node_3(s);
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn a_node_that_was_long_dead_takes_nothing_before_its_return_is_written() {
    app_on_node_3().run(|s| {
        s.power_off(&[3]);
        s.wait(secs(40));
        s.power_on(3);
        // The epoch has begun, and the return is the next command.
        s.until(|s| s.core(3, Cluster::is_established));
        s.fill_disks(&[1, 2], secs(18));
        s.wait(secs(18));
        restart_without_node_3(s);
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn they_wait_only_for_the_lease_if_the_guard_covered_the_last_run() {
    app_on_node_3().guarded().run(|s| {
        restart_without_node_3(s);
        s.within(secs(7), |s| s.holds(1, "app"));
    });
}

#[test]
fn they_forget_a_lease_that_the_holder_has_lost() {
    app_on_node_3().guarded().run(|s| {
        s.lose_guard(3);
        s.wait(secs(2));
        restart_without_node_3(s);
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn a_lease_that_only_one_of_them_remembers_does_not_count() {
    app_on_node_3().guarded().run(|s| {
        s.power_off(&[1]);
        s.wait(secs(2));
        s.lose_guard(3);
        s.wait(secs(2));
        restart_without_node_3(s);
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn a_lease_that_was_lost_a_moment_ago_does_not_count() {
    app_on_node_3().guarded().run(|s| {
        s.lose_guard(3);
        s.wait(ms(200));
        s.isolate(&[3]);
        s.crash_corosync(1);
        s.crash_corosync(2);
        s.wait(ms(50));
        s.start_corosync(1);
        s.start_corosync(2);
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn with_wan_new_daemons_wait_until_a_node_that_they_have_never_seen_has_missed_the_token() {
    Script::nodes(3).profile(sfha_core::timing::Profile::Wan).vip_on(1).run(|s| {
        s.isolate(&[1]);
        s.form_ring(&[2, 3]);
        for node in [2, 3] {
            s.kill_daemon(node);
            s.start_daemon(node);
        }
        s.until(|s| s.holds(2, "vip"));
    });
}

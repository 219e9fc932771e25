//! The holder's lease: no delay gives two holders, and one that a majority hears keeps serving.

use sfha_core::NodeId;
use sfha_core::timing::{MAX_OUTSIDE, Profile};
use sfha_proto::status::HoldRule;
use sfha_sim::script::Version;
use sfha_sim::{Commit, Line};

use super::*;

fn cluster(nodes: u64) -> Script {
    Script::nodes(nodes).leased().vip_on(1).app_on(1).guarded().seeds(3)
}

fn serves(s: &Run) -> bool {
    s.holds(1, "vip") && s.holds(1, "app")
}

fn is_taken_over(s: &Run) -> bool {
    !s.holds(1, "app") && s.is_served("vip") && s.is_served("app")
}

fn late(down_ms: u64) -> Line {
    Line { down: ms(down_ms), spares_ring: true, ..Line::default() }
}

/// Nodes 2 and 3 have quorum, and still hear the holder.
fn leave_holder_outside(s: &mut Run) {
    s.delay(Delay::Rings);
    s.form_ring(&[2, 3]);
    s.form_ring(&[1]);
}

fn break_a_late_line(s: &mut Run) {
    s.set_line(1, late(1300));
    s.lose_surveys();
    s.throughout(secs(5), serves);
    s.isolate(&[1]);
    s.within(secs(7), is_taken_over);
}

#[test]
fn a_holder_whose_packets_come_late_has_stopped_before_the_takeover() {
    cluster(3).profile(Profile::Wan).slow_stops().run(break_a_late_line);
}

#[test]
#[should_panic(expected = "which is on node 1")]
fn without_a_lease_it_runs_beside_its_successor() {
    Script::nodes(3).profile(Profile::Wan).vip_on(1).app_on(1).guarded().run(break_a_late_line);
}

#[test]
fn a_holder_outside_the_ring_keeps_serving_and_returns_without_a_gap() {
    cluster(3).run(|s| {
        leave_holder_outside(s);
        s.throughout(secs(1), serves);
        let is_shown =
            |s: &Run, node| s.shows(node, |status| status.vips[0].holder.as_deref() == Some("node1"));
        s.throughout(secs(7), |s| serves(s) && (1..=3).all(|node| is_shown(s, node)));
        s.allow(Delay::Rings);
        s.throughout(secs(15), serves);
    });
}

#[test]
fn a_holder_that_stays_outside_is_closed_and_taken_over() {
    cluster(3).slow_stops().run(|s| {
        leave_holder_outside(s);
        s.throughout(MAX_OUTSIDE, serves);
        s.within(secs(5), is_taken_over);
    });
}

#[test]
fn one_member_that_does_not_hear_the_holder_does_not_replace_it() {
    cluster(3).run(|s| {
        s.break_paths(1, &[2]);

        s.lose_surveys();
        leave_holder_outside(s);
        s.throughout(secs(8), serves);
    });
}

#[test]
fn a_holder_that_was_closed_keeps_nothing_when_a_voter_returns_to_it() {
    cluster(3).slow_stops().run(|s| {
        leave_holder_outside(s);
        s.wait(MAX_OUTSIDE + ms(400));
        // Node 2 counts on the end of the lease, and learns nothing of the next ring.
        s.form_ring(&[1, 3]);
        s.within(ms(200), |s| !s.holds(1, "vip"));
        s.wait(secs(5));
    });
}

#[test]
fn a_node_starts_nothing_without_a_lease() {
    Script::nodes(3).leased().app_on(1).with(|app| app.stop_timeout_ms = 50).seeds(3).run(|s| {
        s.set_line(2, Line { lost: 1000, ..late(0) });
        s.move_to(2, "app");
        s.throughout(ms(450), |s| s.core(2, |core| core.held().is_empty() && core.is_operational()));
        s.within(secs(3), |s| s.holds(2, "app"));
    });
}

#[test]
fn a_vip_that_only_the_holder_outside_knows_of_is_not_started_again() {
    let add = || Command::AddVip {
        name: "new".to_owned(),
        address: "10.0.0.101/24".parse().unwrap(),
        interface: None,
    };
    Script::nodes(3).leased().vip_on(1).seeds(3).run(|s| {
        s.deafen(2, ms(500));
        s.deafen(3, ms(500));
        s.command(1, add());
        s.until(|s| s.core(1, |core| core.active().contains("new")));
        [2, 3].into_iter().for_each(|node| s.lose_unread_messages(node));
        leave_holder_outside(s);
        s.wait(secs(3));
        s.command(2, add());
        s.until(|s| s.core(2, |core| core.active().contains("new")));
    });
}

#[test]
fn a_restart_of_the_holders_corosync_interrupts_nothing() {
    cluster(3).run(|s| {
        s.crash_corosync(1);
        s.throughout(secs(2), serves);
        s.start_corosync(1);
        s.throughout(secs(10), serves);
    });
}

#[test]
fn a_holder_without_corosync_gives_up_soon() {
    cluster(3).run(|s| {
        s.crash_corosync(1);
        s.within(secs(6), |s| s.holds(2, "vip"));
    });
}

#[test]
fn the_last_other_daemon_may_stop_and_start() {
    for profile in Profile::ALL {
        cluster(3).profile(profile).seeds(1).run(|s| {
            s.power_off(&[3]);
            s.throughout(secs(8), serves);
            s.kill_daemon(2);
            s.throughout(secs(12), serves);
            s.start_daemon(2);
            s.throughout(secs(12), serves);
        });
    }
}

fn restart_corosync(s: &mut Run, node: NodeId) {
    s.crash_corosync(node);
    s.throughout(secs(2), |s| s.holds(1, "vip"));
    s.start_corosync(node);
    s.throughout(secs(10), |s| s.holds(1, "vip"));
}

#[test]
fn the_corosync_of_the_last_other_node_may_restart() {
    let fenced = cluster(3).fencing(Fencing::with(Drivers::Good));
    let only_a_vip = || Script::nodes(3).leased().vip_on(1).seeds(3);
    for script in [fenced, only_a_vip(), only_a_vip().profile(Profile::Wan)] {
        script.run(|s| {
            s.power_off(&[3]);
            s.wait(secs(20));
            restart_corosync(s, 2);
        });
    }
}

/// Node 3 takes the Corosync of node 2 for a node without a daemon, and counts on the end of the holder's lease. This
/// is why a daemon cannot vouch for the holder after a restart of its Corosync, although it has closed no node.
#[test]
fn a_daemon_takes_back_its_votes_when_its_corosync_has_run_without_it() {
    Script::nodes(3).leased().vip_on(1).seeds(3).run(|s| {
        s.delay(Delay::Rings);
        s.crash_corosync(2);
        s.break_paths(1, &[3]);
        s.lose_surveys();
        s.start_corosync_alone(2);
        s.form_ring(&[2, 3]);
        s.form_ring(&[1]);
        s.throughout(secs(1), |s| s.holds(1, "vip"));
        s.allow(Delay::Connection(2));
        s.within(secs(7), |s| s.holds(2, "vip") || s.holds(3, "vip"));
    });
}

/// Node 3 does not know that the others have recorded it as holding nothing.
#[test]
fn a_node_that_was_long_dead_takes_nothing_beside_a_corosync_without_a_daemon() {
    for hidden in [secs(1), secs(3), secs(8), secs(14)] {
        Script::nodes(3).leased().vip_on(1).seeds(3).run(|s| {
            s.power_off(&[3]);
            s.wait(secs(20));
            s.stop_daemon(2);
            s.isolate(&[1]);
            s.power_on(3);
            s.wait(hidden);
            s.delay(Delay::Rings);
            s.heal();
            s.isolate(&[3]);
            s.form_ring(&[1, 2]);
            s.start_daemon(2);
            s.within(secs(15), |s| s.holds(1, "vip") || s.holds(2, "vip"));
            s.wait(secs(10));
        });
    }
}

#[test]
fn a_node_that_was_long_frozen_takes_nothing_beside_a_corosync_without_a_daemon() {
    Script::nodes(3).leased().vip_on(1).seeds(3).run(|s| {
        s.freeze(3);
        s.wait(secs(20));
        s.stop_daemon(2);
        s.delay(Delay::Rings);
        s.isolate(&[1]);
        s.thaw(3);
        s.form_ring(&[2, 3]);
        s.throughout(secs(14), |s| !s.holds(3, "vip"));
        s.within(ms(1), |s| {
            s.shows(3, |it| it.vips[0].waits_for.iter().any(|it| it.code == WaitCause::NodeRecord))
        });
        s.start_daemon(2);
        s.within(secs(15), |s| s.holds(2, "vip") || s.holds(3, "vip"));
    });
}

#[test]
fn a_holder_that_has_missed_the_return_of_a_node_keeps_nothing_by_its_record() {
    cluster(3).slow_stops().run(|s| {
        s.power_off(&[3]);
        s.wait(secs(30));
        s.delay(Delay::Rings);
        // Otherwise the broken path could make the holder release, whatever the round decides.
        s.lose_surveys();
        s.form_ring(&[1]);
        s.power_on(3);
        s.wait(secs(2));
        s.form_ring(&[2, 3]);
        s.until(|s| s.shows(2, |status| status.quorum.quorate));
        s.break_paths(1, &[3]);
        s.wait(MAX_OUTSIDE + ms(200));
        s.form_ring(&[1, 2]);
        s.within(ms(200), |s| !s.holds(1, "vip"));
        s.wait(secs(5));
    });
}

fn holds_by(s: &Run, rule: &HoldRule) -> bool {
    s.shows(1, |status| status.quorum.holds_by.as_ref() == Some(rule))
}

fn start_cold_without_node_3(s: &mut Run) {
    s.power_off(&[1, 2, 3]);
    s.power_on(1);
    s.power_on(2);
    s.until(|s| s.is_served("vip"));
    s.wait(secs(20));
    s.move_to(1, "vip");
    s.until(|s| s.holds(1, "vip"));
    s.wait(secs(1));
}

#[test]
fn the_lease_keeps_a_holder_after_a_cold_start_without_a_node() {
    Script::nodes(3).leased().vip_on(1).seeds(3).run(|s| {
        start_cold_without_node_3(s);
        s.within(ms(1), |s| holds_by(s, &HoldRule::Lease));
        restart_corosync(s, 1);
    });
}

#[test]
fn a_lease_of_the_ring_is_waited_for_by_new_daemons() {
    for delay in [secs(0), secs(10)] {
        Script::nodes(3).leased().vip_on(1).seeds(3).run(|s| {
            s.stop_daemon(2);
            s.stop_daemon(3);
            s.wait(secs(3));
            s.delay(Delay::Rings);
            s.isolate(&[1]);
            s.form_ring(&[2, 3]);
            s.start_daemon(2);
            s.throughout(delay, |s| !s.holds(2, "vip"));
            s.start_daemon(3);
            s.within(secs(7), |s| s.holds(2, "vip"));
        });
    }
}

#[test]
fn a_node_without_a_daemon_may_have_given_the_holder_a_lease() {
    Script::nodes(3).leased().vip_on(1).seeds(3).run(|s| {
        s.stop_daemon(3);
        s.wait(secs(1));
        s.deafen(2, secs(2));
        s.set_line(2, Line { lost: 1000, ..late(0) });
        s.wait(ms(1900));
        s.lose_unread_messages(2);
        s.delay(Delay::Rings);
        s.isolate(&[1]);
        s.form_ring(&[2, 3]);
        s.within(secs(7), |s| s.holds(2, "vip"));
    });
}

#[test]
fn a_firewall_that_drops_the_datagrams_only_delays_a_takeover() {
    cluster(3).run(|s| {
        (1..=3).for_each(|node| s.set_line(node, Line { lost: 1000, ..late(0) }));
        s.throughout(secs(15), serves);
        s.delay(Delay::Rings);
        s.isolate(&[1]);
        s.form_ring(&[2, 3]);
        s.within(secs(9), is_taken_over);
    });
}

#[test]
fn a_holder_needs_quorum_while_a_missing_node_may_run_an_older_release() {
    cluster(3).run(|s| {
        s.stop_daemon(2);
        s.install(2, Version::TooOld);
        s.start_daemon(2);
        s.throughout(secs(3), serves);
        s.isolate(&[2]);
        s.throughout(secs(5), serves);
        s.heal();
        leave_holder_outside(s);
        s.within(ms(100), |s| !s.holds(1, "vip"));
        s.until(is_taken_over);
    });
}

#[test]
fn a_holder_that_is_removed_while_it_is_outside_is_waited_for() {
    Script::nodes(3).leased().vip_on(3).seeds(3).run(|s| {
        s.delay(Delay::Rings);
        s.break_paths(1, &[3]);
        s.lose_surveys();
        s.form_ring(&[1, 2]);
        s.wait(secs(4));
        s.command(2, Command::RemoveNode { node: 3 });
        s.within(secs(3), |s| s.holds(1, "vip"));
    });
}

/// The three other nodes go on with leases, and have not closed the holder when Corosync could be reloaded.
#[test]
fn a_removal_ends_only_once_the_lease_of_that_node_is_known() {
    Script::nodes(4).leased().vip_on(4).seeds(3).run(|s| {
        s.delay(Delay::Rings);
        s.form_ring(&[1, 2, 3]);
        s.wait(secs(3));
        assert!(s.holds(4, "vip"));
        s.command(2, Command::RemoveNode { node: 4 });
        s.within(secs(3), |s| s.holds(1, "vip") && s.core(1, |core| core.state().removing.is_empty()));
    });
}

#[test]
fn a_vip_moves_once_its_next_holder_has_a_lease() {
    Script::nodes(3).leased().vip_on(1).seeds(3).run(|s| {
        s.set_line(2, Line { up: ms(100), ..late(0) });
        s.move_to(2, "vip");
        s.within(ms(300), |s| !s.holds(1, "vip"));
        s.within(ms(50), |s| s.holds(2, "vip"));
    });
}

/// Node 2 still has the end of its last lease, by datagrams or through the ring, when the VIP returns to it.
#[test]
fn a_lease_that_was_left_over_does_not_end_just_after_a_start() {
    for lost in [0, 1000] {
        Script::nodes(3).leased().vip_on(2).seeds(1).run(|s| {
            s.set_line(2, Line { up: ms(100), lost, ..late(0) });
            let length = if lost == 0 { s.timing().lease() } else { s.timing().ring_lease() };
            for sixteenths in 1..=16 {
                s.move_to(1, "vip");
                s.within(secs(3), |s| s.holds(1, "vip"));
                s.wait(length * sixteenths / 16);
                s.move_to(2, "vip");
                s.within(secs(3), |s| s.holds(2, "vip"));
                s.throughout(secs(2), |s| s.holds(2, "vip") && s.core(2, Cluster::is_established));
            }
        });
    }
}

#[test]
fn an_idle_node_that_is_lost_with_the_holder_costs_no_time() {
    cluster(5).run(|s| {
        s.power_off(&[1, 2]);
        s.within(secs(4), is_taken_over);
    });
}

#[test]
fn a_power_cut_costs_no_more_than_the_new_ring_and_the_wait() {
    for profile in Profile::ALL {
        cluster(3).profile(profile).seeds(1).run(|s| {
            let timing = s.timing();
            s.power_off(&[1]);
            s.within(timing.detection() + timing.token_hold() + timing.takeover_delay() + ms(50), |s| {
                s.holds(2, "vip")
            });
        });
    }
}

#[test]
fn a_holder_that_is_heard_is_not_fenced() {
    cluster(3).fencing(Fencing::with(Drivers::Good)).run(|s| {
        s.lose_notices_to(1);
        leave_holder_outside(s);
        s.throughout(secs(9), serves);
        s.until(is_taken_over);
    });
}

#[test]
fn the_watchdog_counts_from_the_end_of_the_lease() {
    let fencing = Fencing { watchdog: Some(5_000_000), ..Fencing::with(Drivers::None) };
    Script::nodes(3).leased().app_on(1).slow_stops().fencing(fencing).seeds(3).run(|s| {
        leave_holder_outside(s);
        s.until(|s| s.holds(2, "app"));
    });
}

#[test]
fn a_primary_outside_the_ring_stays_the_primary() {
    Script::nodes(3).leased().db_on(1, Commit::Synchronous).seeds(3).run(|s| {
        leave_holder_outside(s);
        s.throughout(secs(8), |s| s.holds(1, "db"));
        s.allow(Delay::Rings);
        s.throughout(secs(8), |s| s.holds(1, "db"));
    });
}

#[test]
fn with_wan_a_pause_of_two_seconds_interrupts_nothing() {
    for nodes in [2, 3] {
        cluster(nodes).profile(Profile::Wan).run(|s| {
            s.freeze(1);
            s.throughout(secs(2), serves);
            s.thaw(1);
            s.throughout(secs(10), serves);
        });
    }
}

#[test]
fn a_kill_by_the_guard_does_not_count_against_the_service() {
    for nodes in [2, 3] {
        cluster(nodes)
            .with(|app| (app.restarts, app.critical, app.stop_timeout_ms) = (0, false, 500))
            .web_on(2)
            .run(|s| {
                s.hang_daemon(1);
                s.until(|s| !s.holds(1, "app"));
                s.thaw(1);
                s.until(serves);
                s.throughout(secs(1), |s| s.shows(2, |status| status.services[0].failures == 0));
            });
    }
}

fn is_named(s: &Run) -> bool {
    s.shows(1, |status| !status.nodes[2].stepped_out.is_empty() && !status.nodes[2].online)
}

#[test]
fn a_slow_node_stays_out_and_is_named() {
    cluster(3).run(|s| {
        s.set_line(3, Line { down: ms(750), up: ms(750), ..Line::default() });
        s.within(secs(10), |s| is_named(s) && s.core(1, Cluster::is_established));
        s.throughout(secs(10), |s| serves(s) && is_named(s));
    });
}

fn is_holder_named(s: &Run) -> bool {
    s.shows(2, |status| !status.nodes[0].stepped_out.is_empty())
}

/// The holder's own transfer fills the queue of its line for some seconds.
#[test]
fn a_slow_holder_stays_in_a_ring_that_works() {
    cluster(3).profile(Profile::Wan).run(|s| {
        for delay in [1100, 700, 0] {
            s.set_line(1, late(delay));
            s.throughout(secs(8), |s| serves(s) && !is_holder_named(s));
        }
    });
}

/// Only the holder's path to node 2 counts as broken, so the verdict is on node 2.
#[test]
fn the_peers_of_a_slow_holder_stay_in_a_ring_that_works() {
    cluster(3).profile(Profile::Wan).run(|s| {
        let all_stay =
            |s: &Run| s.shows(1, |status| status.nodes.iter().all(|node| node.stepped_out.is_empty()));
        s.set_line(1, late(750));
        s.set_line(2, late(350));
        s.throughout(secs(15), |s| serves(s) && all_stay(s));
    });
}

#[test]
fn a_peer_makes_room_for_a_slow_holder_that_is_outside_its_ring() {
    cluster(3).profile(Profile::Wan).run(|s| {
        s.set_line(1, late(750));
        s.set_line(2, late(350));
        leave_holder_outside(s);
        s.within(secs(8), |s| s.shows(3, |status| !status.nodes[1].stepped_out.is_empty()));
        assert!(serves(s));
    });
}

#[test]
fn a_slow_holder_steps_out_once_its_ring_delivers_nothing() {
    cluster(3).profile(Profile::Wan).run(|s| {
        s.set_line(1, late(1100));
        s.throughout(secs(8), |s| !is_holder_named(s));
        s.delay(Delay::Rings);
        s.set_line(1, Line { spares_ring: false, ..late(1100) });
        s.within(secs(6), is_holder_named);
    });
}

#[test]
fn a_node_that_flaps_stays_out_until_it_is_needed() {
    cluster(3).run(|s| {
        for _ in 0..5 {
            s.isolate(&[3]);
            s.throughout(secs(2), serves);
            s.heal();
            s.throughout(secs(2), serves);
        }
        s.throughout(secs(2), is_named);
        s.power_off(&[1]);
        s.within(secs(10), |s| s.is_served("vip"));
    });
}

#[test]
fn a_minority_gives_no_lease() {
    cluster(5).run(|s| {
        s.isolate(&[1, 2]);
        s.within(secs(4), is_taken_over);
    });
}

#[test]
fn a_holder_keeps_serving_through_a_ring_without_quorum() {
    cluster(5).run(|s| {
        s.power_off(&[5]);
        s.throughout(secs(3), serves);
        s.delay(Delay::Rings);
        (1..=4).for_each(|node| s.form_ring(&[node]));
        s.throughout(secs(15), serves);
        s.allow(Delay::Rings);
        s.throughout(secs(10), serves);
    });
}

#[test]
fn a_vip_that_has_lapsed_while_corosync_was_down_is_taken_again() {
    Script::nodes(3).leased().vip_on(1).seeds(1).run(|s| {
        s.crash_corosync(1);
        s.wait(ms(100));
        s.hang_daemon(1);
        s.wait(secs(2));
        s.thaw(1);
        s.wait(ms(100));
        s.start_corosync(1);
        s.within(secs(5), |s| s.holds(1, "vip"));
    });
}

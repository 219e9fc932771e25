//! Nodes that stop, step out or step down.

use sfha_core::NodeId;
use sfha_core::config::resources::Constraint;
use sfha_core::timing::Profile;

use super::*;

fn order(s: &mut Run, first: &str, then: &str) {
    s.configure(1, |it| it.constraints.push(Constraint::Order { first: first.into(), then: then.into() }));
    s.wait(secs(1));
}

#[test]
fn a_stopping_daemon_does_not_wait_for_what_maintenance_keeps_on_another_node() {
    for (first, then, node) in [("app", "vip", 1), ("vip", "app", 2)] {
        Script::nodes(3).app_on(1).vip_on(2).seeds(1).run(|s| {
            order(s, first, then);
            s.command(1, Command::SetMaintained { name: "app".to_owned(), on: true });
            s.throughout(secs(1), |s| s.holds(1, "app") && s.holds(2, "vip"));
            s.stop_daemon(node);
        });
    }
}

fn runs(s: &Run, node: NodeId) -> bool {
    s.core(node, |_| true)
}

#[test]
fn nodes_that_shut_down_together_keep_their_quorum_until_the_service_has_stopped() {
    for skew in [ms(0), secs(2)] {
        Script::nodes(3)
            .app_on(1)
            .with(|app| app.stop_timeout_ms = 8000)
            .slow_stops()
            .guarded()
            .leased()
            .run(|s| {
                s.ask_to_stop(2);
                s.ask_to_stop(3);
                s.wait(skew);
                s.ask_to_stop(1);
                s.throughout(secs(7), |s| runs(s, 2) || runs(s, 3));
                s.within(secs(3), |s| !(1..=3).any(|node| runs(s, node)));
            });
    }
}

#[test]
fn a_daemon_whose_vote_is_needed_soon_stops_although_the_holder_goes_on() {
    Script::nodes(3).app_on(1).run(|s| {
        s.ask_to_stop(2);
        s.within(secs(1), |s| !runs(s, 2));
        s.ask_to_stop(3);
        s.within(secs(6), |s| !runs(s, 3));
    });
}

#[test]
fn a_service_that_stops_at_once_on_an_evicted_node_waits_only_for_its_lease() {
    Script::nodes(3).app_on(1).with(|app| app.stop_timeout_ms = 2).guarded().seeds(20).run(|s| {
        // Its last messages may still be delivered when the others form their ring.
        s.lose_large_packets(1);
        s.within(secs(7), |s| s.holds(2, "app") || s.holds(3, "app"));
    });
}

#[test]
fn an_old_primary_whose_start_has_failed_is_started_again() {
    Script::nodes(3).db_on(1, sfha_sim::Commit::Synchronous).seeds(1).run(|s| {
        s.fail_starts(secs(20));
        s.move_to(2, "db");
        s.until(|s| s.core(2, |core| !core.state().is_in_sync("db", 1)));
        s.until(|s| s.core(2, |core| core.state().is_in_sync("db", 1)));
    });
}

#[test]
fn a_holder_that_was_replaced_releases_its_vip_although_it_keeps_what_depends_on_it() {
    let script = Script::nodes(3).profile(Profile::Metal).vip_on(1).app_on(1);
    script.excusing(Excuse::NotReleased).seeds(30).run(|s| {
        order(s, "vip", "app");
        // Otherwise the VIP would end by moving back.
        s.configure(1, |it| it.policy.failback = false);
        s.wait(secs(1));
        s.isolate(&[2]);
        s.wait(secs(2));
        s.freeze(1);
        s.isolate(&[1]);
        s.until(|s| s.holds(2, "vip") || s.holds(3, "vip"));
        // If node 2 is reported before node 3, node 1 never sees that it was in the minority.
        s.heal();
        s.thaw(1);
        s.form_ring(&[1, 2, 3]);
        s.within(secs(1), |s| !s.holds(1, "vip"));
    });
}

#[test]
fn after_a_split_one_of_two_nodes_stops_the_service_wherever_its_dependent_vip_is() {
    for node in ["node1", "node2"] {
        let script = Script::nodes(2).app_on(1).vip_on(1).with(|app| app.stop_timeout_ms = 200);
        script.excusing(Excuse::TwoNodes).seeds(16).run(|s| {
            order(s, "app", "vip");
            s.configure(1, |it| {
                it.policy.failback = false;
                it.vips.values_mut().for_each(|vip| vip.only = vec![node.to_owned()]);
            });
            s.wait(secs(1));
            s.isolate(&[1]);
            s.until(|s| s.holds(1, "app") && s.holds(2, "app"));
            s.wait(secs(1));
            s.heal();
            s.within(secs(2), |s| s.holds(1, "app") != s.holds(2, "app") && s.is_served("vip"));
        });
    }
}

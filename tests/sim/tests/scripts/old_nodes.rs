//! A node whose release is too old joins all the same.

use sfha_core::NodeId;
use sfha_sim::script::Version;

use super::*;

fn install(s: &mut Run, node: NodeId, version: Version) {
    s.stop_daemon(node);
    s.install(node, version);
    s.start_daemon(node);
    s.wait(secs(2));
}

#[test]
fn what_runs_stays_where_it_is_and_nothing_starts_until_the_old_node_has_gone() {
    // The first node holds something, or the VIP would have no reason to return to it.
    Script::nodes(3).leased().vip_on(1).app_on(1).seeds(3).run(|s| {
        s.move_to(2, "vip");
        s.until(|s| s.holds(2, "vip"));
        // The return of a node ends an operator's move.
        install(s, 3, Version::TooOld);
        s.throughout(secs(3), |s| s.holds(2, "vip"));
        s.stop_daemon(2);
        s.throughout(secs(10), |s| !s.holds(1, "vip"));
        s.start_daemon(2);
        install(s, 3, Version::Current);
        s.within(secs(10), |s| s.holds(1, "vip"));
    });
}

#[test]
fn old_nodes_give_nothing_back_to_a_preferred_node_that_is_upgraded_first() {
    Script::nodes(3).vip_on(1).app_on(1).seeds(3).run(|s| {
        s.stop_daemon(1);
        [3, 2].into_iter().for_each(|node| install(s, node, Version::TooOld));
        s.until(|s| s.holds(3, "vip") && s.holds(3, "app"));
        s.start_daemon(1);
        s.throughout(secs(5), |s| s.holds(3, "vip") && s.holds(3, "app"));
    });
}

#[test]
fn what_an_old_node_may_have_taken_is_waited_for() {
    Script::nodes(3).app_on(2).seeds(3).run(|s| {
        install(s, 1, Version::TooOld);
        s.stop_daemon(2);
        s.until(|s| s.holds(1, "app"));
        // The other two never see the old node's claim in a round.
        s.delay(Delay::Rings);
        s.isolate(&[1]);
        s.form_ring(&[2, 3]);
        s.start_daemon(2);
        s.until(|s| s.holds(2, "app") || s.holds(3, "app"));
    });
}

#[test]
fn the_guard_of_an_old_node_shortens_no_wait() {
    Script::nodes(3).app_on(2).guarded().seeds(3).run(|s| {
        install(s, 1, Version::TooOld);
        s.stop_daemon(2);
        s.start_daemon(2);
        s.until(|s| s.holds(1, "app"));
        s.wait(secs(30));
        s.isolate(&[1]);
        s.throughout(secs(15), |s| !s.holds(2, "app") && !s.holds(3, "app"));
        s.until(|s| s.holds(2, "app") || s.holds(3, "app"));
    });
}

#[test]
fn a_waiting_command_is_refused_if_an_old_node_joins() {
    Script::nodes(3).app_on(1).seeds(2).run(|s| {
        s.stop_daemon(3);
        s.install(3, Version::TooOld);
        s.delay(Delay::Ordering);
        s.start_daemon(3);
        s.wait(ms(100));
        s.command(2, Command::SetStopped { name: "app".to_owned(), stopped: true });
        s.allow(Delay::Ordering);
        s.throughout(secs(3), |s| s.holds(1, "app") && s.core(1, |core| core.state().stopped.is_empty()));
    });
}

#[test]
fn no_epoch_begins_beside_an_old_node() {
    Script::nodes(3).vip_on(1).seeds(2).run(|s| {
        s.stop_daemon(3);
        s.wait(secs(2));
        let mut before = None;
        assert!(s.core(1, |core| before.replace(core.state().age()).is_none()));
        s.install(3, Version::TooOld);
        s.start_daemon(3);
        s.throughout(secs(3), |s| s.core(1, |core| Some(core.state().age()) == before));
    });
}

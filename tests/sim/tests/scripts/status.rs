//! The status does not promise a takeover by a node that is not ready.

use sfha_core::agreement::condition::Condition;
use sfha_proto::readiness::Obstacle;

use super::*;

fn no_guard() -> Event {
    Event::Condition { condition: Box::new(Condition { is_guard_down: true, ..Condition::default() }) }
}

#[test]
fn a_new_daemon_learns_that_another_node_has_no_guard() {
    Script::nodes(3).app_on(1).run(|s| {
        s.observe(3, no_guard());
        s.stop_daemon(2);
        s.start_daemon(2);
        s.within(secs(3), |s| s.shows(2, |status| status.services[0].ready_on == ["node1", "node2"]));
    });
}

#[test]
fn a_node_whose_interface_returns_without_a_link_is_not_ready() {
    Script::nodes(3).vip_on(1).run(|s| {
        for impairment in [Some(Impairment::Interface), None, Some(Impairment::Link("eth0".to_owned()))] {
            s.observe(3, lacks(impairment));
            s.wait(secs(1));
        }
        s.throughout(secs(1), |s| s.shows(1, |status| status.vips[0].ready_on == ["node1", "node2"]));
    });
}

#[test]
fn a_node_whose_return_cannot_be_written_is_not_ready() {
    Script::nodes(3).app_on(1).run(|s| {
        s.power_off(&[3]);
        s.wait(secs(40));
        s.fill_disks(&[1, 2], secs(10));
        s.power_on(3);
        s.within(secs(8), |s| {
            s.shows(1, |status| {
                status.services[0]
                    .not_ready
                    .iter()
                    .any(|it| it.node == "node3" && it.reason == Obstacle::NotRecorded)
            })
        });
    });
}

#[test]
fn a_node_whose_heartbeat_is_late_shows_why_it_starts_nothing() {
    Script::nodes(3).app_on(1).run(|s| {
        s.move_to(2, "app");
        s.until(|s| s.core(2, Cluster::is_holder));
        s.deafen(2, secs(3));
        s.throughout(secs(2), |s| s.waits_for(2, WaitCause::Agreement));
        s.until(|s| s.holds(2, "app"));
    });
}

#[test]
fn a_service_is_tried_again_if_its_failure_expires_while_it_stops() {
    let script = Script::nodes(3).app_on(1).slow_stops().seeds(1).with(|app| {
        (app.critical, app.restarts, app.failure_expiry_s) = (true, 0, 2);
        app.only = vec!["node1".to_owned()];
    });
    script.run(|s| {
        s.kill_unit();
        s.within(secs(20), |s| s.holds(1, "app"));
    });
}

#[test]
fn a_service_waits_for_a_dependency_that_has_died_in_maintenance() {
    for node in [1, 2] {
        Script::nodes(3).app_on(1).web_on(node).with(|it| it.restarts = 1).seeds(1).run(|s| {
            s.command(1, Command::SetStopped { name: "web".to_owned(), stopped: true });
            s.until(|s| !s.is_served("web"));
            s.command(1, Command::SetMaintained { name: "app".to_owned(), on: true });
            s.wait(secs(1));
            s.kill_unit();
            s.wait(secs(1));
            s.command(1, Command::SetStopped { name: "web".to_owned(), stopped: false });
            s.throughout(secs(5), |s| !s.is_served("web"));
            s.command(1, Command::SetMaintained { name: "app".to_owned(), on: false });
            s.until(|s| s.is_served("web"));
        });
    }
}

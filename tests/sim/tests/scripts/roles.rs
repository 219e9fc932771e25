//! A service with a standby unit. The world fails a start on a copy that is older than a member's.

use super::*;

fn two_roles() -> Script {
    Script::nodes(3).app_on(1).guarded().with(|app| {
        app.standby_unit = Some("standby.service".to_owned());
        app.stop_timeout_ms = 1000;
    })
}

#[test]
fn it_does_not_run_where_no_disk_would_remember() {
    two_roles().run(|s| {
        s.power_off(&[1]);
        s.fill_disks(&[2, 3], secs(15));
        s.wait(secs(15));
        s.power_off(&[2, 3]);
        s.start_together(&[1, 2, 3]);
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn it_fails_back_once_the_standby_unit_has_caught_up() {
    two_roles().run(|s| {
        s.power_off(&[1]);
        s.wait(secs(20));
        s.power_on(1);
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn a_node_that_was_away_comes_last() {
    two_roles().run(|s| {
        s.power_off(&[2]);
        s.wait(secs(15));
        s.power_on(2);
        s.wait(secs(4));
        s.power_off(&[1]);
        s.until(|s| s.holds(3, "app"));
        s.power_on(1);
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn it_restarts_where_it_last_ran_whatever_that_node_lacks() {
    two_roles().vip_on(1).with(|app| app.with = vec!["vip".to_owned()]).run(|s| {
        s.lag(2, secs(5));
        s.wait(secs(5));
        s.power_off(&[1, 2, 3]);
        s.start_together(&[1, 2]);
        s.observe(1, lacks(Some(Impairment::Tracked("eth1".to_owned()))));
        s.until(|s| s.core(1, |core| core.held().contains("app")));
        s.observe(1, lacks(None));
    });
}

#[test]
fn it_waits_until_the_return_of_its_fenced_node_is_recorded() {
    two_roles().fencing(Fencing::with(Drivers::Good)).run(|s| {
        s.lag(2, secs(7));
        s.wait(secs(5));
        // Node 1 is fenced while no other node may start the service.
        s.command(2, Command::SetStandby { node: 2, standby: true });
        s.command(2, Command::SetStandby { node: 3, standby: true });
        s.wait(secs(1));
        s.power_off(&[1]);
        s.wait(secs(5));
        s.command(2, Command::SetStandby { node: 2, standby: false });
        s.until(|s| s.core(2, |core| !core.state().nodes[&2].standby));
        s.fill_disks(&[2, 3], secs(1));
        s.wait(secs(1));
        s.power_off(&[2, 3]);
        s.start_together(&[1, 2, 3]);
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn it_starts_once_its_standby_unit_has_stopped() {
    two_roles().run(|s| {
        s.hang_systemd(2, secs(3));
        s.move_to(2, "app");
        s.until(|s| s.waits_for(2, WaitCause::StandbyUnit));
        s.until(|s| s.holds(2, "app"));
    });
}

//! A service runs on a member to which the ledger does not give it.

use sfha_core::config::ocf;

use super::*;

#[test]
fn a_service_waits_for_a_unit_that_was_started_by_hand() {
    Script::nodes(3).app_on(1).slow_stops().run(|s| {
        s.move_to(2, "app");
        s.wait(secs(10));
        s.start_by_hand(3);
        s.wait(secs(6));
        s.throughout(secs(8), |s| !s.holds(2, "app") && s.waits_for(2, WaitCause::NodeMayStillRunIt));
        s.until(|s| s.holds(2, "app"));
    });
}

#[test]
fn a_service_waits_until_all_members_have_asked_its_agent() {
    Script::nodes(3).app_on(1).with(|app| app.unit = ocf::unit("heartbeat:Dummy", "app")).run(|s| {
        s.power_off(&[1, 2, 3]);
        s.power_on(3);
        s.start_without_systemd(3);
        s.hang_systemd(3, secs(10));
        s.start_together(&[1, 2, 3]);
        s.wait(secs(2));
        s.throughout(secs(4), |s| !s.holds(1, "app") && s.waits_for(1, WaitCause::Probe));
        s.until(|s| s.holds(1, "app"));
    });
}

#[test]
fn a_service_waits_for_a_former_holder_that_returns_with_it() {
    Script::nodes(3).app_on(1).slow_stops().run(|s| {
        // Node 2 takes the service over, and a unit on node 3 delays its start.
        s.freeze(1);
        s.wait(secs(12));
        s.start_by_hand(3);
        s.until(|s| s.core(2, Cluster::is_holder));
        s.command(2, Command::SetStandby { node: 1, standby: true });
        s.wait(secs(1));
        s.thaw(1);
        s.throughout(secs(14), |s| !s.holds(2, "app"));
    });
}

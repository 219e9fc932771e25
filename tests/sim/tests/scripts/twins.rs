//! Snapshots and clones of a node.

use super::*;

#[test]
fn an_old_snapshot_gives_up_its_quorum_when_it_hears_of_later_nodes() {
    Script::nodes(3).app_on(2).run(|s| {
        s.power_off(&[1]);
        let disk = s.revert_first_node();
        // A notice arrives before its Corosync runs.
        s.delay(Delay::Corosync(1));
        s.power_on(1);
        s.wait(secs(4));
        s.allow(Delay::Corosync(1));
        s.throughout(secs(30), |s| !s.holds(1, "app"));
        s.undo_revert(disk);
    });
}

#[test]
fn an_old_snapshot_starts_no_service_while_another_machine_has_its_vip() {
    Script::nodes(3).vip_on(2).app_on(2).run(|s| {
        s.power_off(&[1]);
        let disk = s.revert_first_node();
        s.lose_notices_to(1);
        s.power_on(1);
        s.throughout(secs(30), |s| !s.holds(1, "app"));
        s.undo_revert(disk);
    });
}

#[test]
fn all_nodes_report_a_clone_that_one_of_them_hears() {
    Script::nodes(3).vip_on(1).run(|s| {
        // Its Corosync disturbs the ring, so the nodes survey their paths.
        s.deafen(1, secs(3));
        s.wait(secs(2));
        s.send_from_clone(2, 1);
        s.within(secs(1), |s| (1..=3).all(|node| s.shows(node, |status| status.nodes[1].cloned)));
        s.wait(secs(30));
    });
}

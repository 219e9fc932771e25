//! A copy in `replicas.async`. After each write, the world checks that all nodes in any record have those acknowledged.
//!
//! It expects all copies in sync at the end, so each script ends by emptying `async`.

use sfha_core::NodeId;
use sfha_core::config::resources::Service;
use sfha_core::state::in_sync::CopyCommand;
use sfha_proto::replication::CopyTask;
use sfha_sim::Commit::Synchronous;

use super::*;

fn name_async(db: &mut Service, nodes: &[NodeId]) {
    if let Some(replicas) = &mut db.replicas {
        replicas.async_nodes = nodes.iter().map(|node| format!("node{node}")).collect();
    }
}

fn set_async(s: &mut Run, nodes: &[NodeId]) {
    s.until(|s| s.core(2, Cluster::is_established));
    s.configure(2, |it| it.services.values_mut().for_each(|db| name_async(db, nodes)));
}

fn in_sync(s: &Run, nodes: &[NodeId]) -> bool {
    s.core(2, |core| core.state().copies["db"].in_sync.iter().eq(nodes))
}

/// Node 3 is far, and would otherwise be the first choice.
fn far_third() -> Script {
    Script::nodes(3).db_on(1, Synchronous).with(|db| {
        db.prefer.insert(0, "node3".into());
        name_async(db, &[3]);
    })
}

#[test]
fn the_consent_to_replace_a_far_copy_ends_once_it_follows() {
    far_third().run(|s| {
        let may_replace = |s: &Run| s.core(2, |core| core.state().copies["db"].may_replace(3));
        s.power_off(&[3]);
        s.wait(secs(8));
        s.command(
            2,
            Command::Copies { service: "db".into(), command: CopyCommand::Ask(3, CopyTask::Rebuild) },
        );
        s.until(may_replace);
        s.throughout(secs(8), may_replace);
        s.power_on(3);
        s.until(|s| !may_replace(s));
        set_async(s, &[]);
    });
}

#[test]
fn a_far_copy_is_passed_over_even_if_it_is_ahead() {
    far_third().run(|s| {
        s.throughout(secs(5), |s| in_sync(s, &[1, 2]));
        s.lag(2, secs(1));
        s.wait(secs(1));
        s.power_off(&[1]);
        s.until(|s| s.holds(2, "db") && in_sync(s, &[2]));
        s.throughout(secs(15), |s| in_sync(s, &[2]));
        set_async(s, &[]);
    });
}

#[test]
fn the_service_waits_if_only_a_far_copy_is_left() {
    far_third().with(|db| db.only = vec!["node1".into(), "node3".into()]).run(|s| {
        s.power_off(&[1]);
        s.throughout(secs(30), |s| !s.holds(3, "db"));
        assert!(s.waits_for(2, WaitCause::CurrentCopy));
        s.power_on(1);
        s.until(|s| s.holds(1, "db"));
        set_async(s, &[]);
    });
}

#[test]
fn a_copy_that_becomes_far_is_waited_for_until_most_disks_have_dropped_it() {
    Script::nodes(3).db_on(1, Synchronous).run(|s| {
        set_async(s, &[3]);
        s.until(|s| s.core(1, |core| core.state().is_async("db", 3)));
        s.fill_disks(&[2, 3], secs(5));
        s.lag(3, secs(5));
        s.wait(secs(20));
        s.throughout(secs(10), |s| in_sync(s, &[1, 2]));
        s.lag(3, secs(1));
        set_async(s, &[]);
    });
}

#[test]
fn a_primary_that_becomes_far_serves_until_it_is_moved() {
    Script::nodes(3).db_on(1, Synchronous).run(|s| {
        set_async(s, &[1]);
        s.throughout(secs(10), |s| s.holds(1, "db") && in_sync(s, &[1, 2, 3]));
        // A move fails if node 2 misses the last write.
        for _ in 0..10 {
            if !s.holds(2, "db") {
                s.move_to(2, "db");
                s.wait(secs(8));
            }
        }
        s.until(|s| s.holds(2, "db") && in_sync(s, &[2, 3]));
        s.throughout(secs(10), |s| in_sync(s, &[2, 3]));
        set_async(s, &[]);
    });
}

//! Where a volume differs from a database.

use sfha_proto::volume::VolumeStatus;

use super::*;
use crate::config::volume::Size;
use crate::event::UnitState;

pub(super) fn application(folder: &str) -> Service {
    let mut replicas = Replicas { source: Some("n2".into()), ..Replicas::new(Driver::Volume) };
    replicas.volume.folders = vec![folder.into()];
    Service {
        unit: format!("{}.service", folder.replace('/', "")),
        replicas: Some(Box::new(replicas)),
        ..service(&[], 1)
    }
}

#[test]
fn an_application_starts_after_its_vip_and_its_copies_follow_meanwhile() {
    let mut lab = lab(application("/srv/a"));
    lab.copies.of(3).number = 1;
    lab.slow.insert((3, Slow::Start));
    lab.done.clear();
    keep(&mut lab, &[1, 3]);
    lab.done.retain(|it| ["3 acquire a", "3 promote db", "1 Follow db"].contains(&it.as_str()));
    lab.done.dedup();
    assert_eq!(lab.done[lab.done.len().saturating_sub(3)..], ["3 acquire a", "3 promote db", "1 Follow db"]);
}

#[test]
fn a_copy_that_is_behind_is_named_and_takes_over_until_max_lag() {
    for (lag_ms, is_young) in [(100_000, true), (130_000, false)] {
        let mut lab = lab(application("/srv/a"));
        lab.copies.of(2).number = 1;
        lab.pass(lag_ms);
        assert_eq!((in_sync(&lab), status(&lab, 1).copies[0].behind), ("n2".into(), is_young));
        keep(&mut lab, &[1, 3]);
        assert_eq!(lab.holders("db").len(), usize::from(is_young));
    }
}

#[test]
fn a_restart_of_the_primary_makes_no_copy_younger() {
    let mut lab = lab(Service { restarts: 2, ..application("/srv/a") });
    for (node, number, changed_at) in [(1, 0, 0), (2, 1, 100), (3, 0, 0)] {
        lab.copies.of(node).number = number;
        lab.copies.of(node).volume = Some(Box::new(VolumeStatus { changed_at, ..VolumeStatus::default() }));
    }
    lab.pass(100_000);
    lab.tell(2, Event::UnitChanged { name: "db".into(), state: UnitState::Failed });
    lab.pass(30_000);
    let record = &lab.nodes[&1].state().copies["db"];
    assert_eq!((record.generation, &record.in_sync), (2, &[2].into()));
}

#[test]
fn a_new_folder_restarts_the_service_in_place_and_is_no_failure() {
    let mut lab = lab(application("/srv/a"));
    lab.copies.next_lead = Some(Answer::Failed(DriverProblem::NewFolder));
    lab.done.clear();
    lab.pass(10_000);
    lab.done.retain(|it| ["stop db", "Start db", "promote db"].iter().any(|step| it.ends_with(step)));
    assert_eq!(lab.done, ["2 stop db", "2 Start db", "2 promote db"]);
    assert_eq!(status(&lab, 1).failures, 0);
}

#[test]
fn a_service_leaves_a_stalled_or_broken_disk_at_once_and_its_copies_stay_in_sync() {
    for problem in [DriverProblem::DiskStalled, DriverProblem::DiskError] {
        let mut lab = lab(Service { start_timeout_ms: 600_000, restarts: 2, ..application("/srv/a") });
        lab.copies.next_lead = Some(Answer::Failed(problem));
        lab.pass(10_000);
        assert_eq!((lab.holders("db"), in_sync(&lab)), (vec![1], "n1 n2 n3".into()));
    }
}

#[test]
fn a_copy_that_lacks_the_edits_of_a_stopped_service_is_not_shown_in_sync() {
    let mut lab = lab(application("/srv/a"));
    lab.tell(
        1,
        Event::Propose { request: 90, command: Command::SetStopped { name: "db".into(), stopped: true } },
    );
    lab.copies.of(2).volume = Some(Box::new(VolumeStatus { editable: true, ..VolumeStatus::default() }));
    lab.pass(10_000);
    assert_eq!(in_sync(&lab), "n1 n2 n3");
    lab.copies.of(2).number += 1;
    lab.pass(10_000);
    assert_eq!((in_sync(&lab), status(&lab, 1).copies[0].behind), ("n2".into(), true));
}

fn set_stopped(lab: &mut Lab, stopped: bool) {
    let command = Command::SetStopped { name: "db".into(), stopped };
    lab.tell(1, Event::Propose { request: 90 + u64::from(stopped), command });
    lab.pass(10_000);
}

/// A stopped service whose files are editable on node 2.
fn editable() -> Lab {
    let mut lab = lab(application("/srv/a"));
    for node in 1..=3 {
        lab.copies.of(node).volume =
            Some(Box::new(VolumeStatus { editable: node == 2, ..VolumeStatus::default() }));
    }
    set_stopped(&mut lab, true);
    lab
}

#[test]
fn a_service_that_was_edited_on_a_node_in_standby_starts_elsewhere_once_the_edits_have_arrived() {
    let mut lab = editable();
    lab.copies.of(2).number += 1;
    lab.propose(1, 2, Command::SetStandby { node: 2, standby: true });
    lab.pass(10_000);
    lab.copies.of(2).volume = Some(Box::default());
    set_stopped(&mut lab, false);
    assert_eq!((lab.holders("db"), in_sync(&lab)), (vec![], "n2".into()));
    lab.copies.edited_on = Some(2);
    lab.pass(20_000);
    assert_eq!((lab.holders("db"), lab.copies.of(3).number), (vec![3], 1));
}

#[test]
fn a_copy_that_misses_edits_leaves_the_record_until_it_has_them() {
    let mut lab = editable();
    let recorded = |lab: &Lab| Vec::from_iter(lab.nodes[&1].state().copies["db"].in_sync.clone());
    lab.copies.edited_on = Some(2);
    lab.kill(3);
    lab.pass(200_000);
    assert_eq!(recorded(&lab), [1, 2, 3]);
    lab.copies.of(2).number += 1;
    lab.pass(20_000);
    assert_eq!((recorded(&lab), in_sync(&lab)), (vec![1, 2], "n1 n2".into()));
    lab.start(3);
    lab.pass(20_000);
    assert_eq!(in_sync(&lab), "n1 n2 n3");

    lab.copies.edited_on = None;
    lab.copies.of(2).number += 1;
    lab.pass(130_000);
    assert_eq!(recorded(&lab), [2]);
    keep(&mut lab, &[1, 3]);
    set_stopped(&mut lab, false);
    assert!(lab.holders("db").is_empty());
}

#[test]
fn a_first_import_that_fails_removes_its_service_and_says_why() {
    for (problem, is_kept) in
        [("volume-full", [false, false]), ("killed", [true, false]), ("no-folder: /a", [true, true])]
    {
        let mut lab = Lab::new(3);
        lab.copies.failing_start = Some((2, problem.into()));
        lab.propose(1, 1, add(application("/srv/a")));
        let mut is_there_after = |ms| {
            lab.pass(ms);
            lab.nodes[&1].state().services.contains_key("db")
        };
        assert_eq!([is_there_after(5000), is_there_after(50_000)], is_kept, "{problem}");
        let error = lab.nodes[&3].status().operations.remove(0).error;
        assert_eq!(error.is_some_and(|it| it.details["problem"] == problem), !is_kept[1]);
        assert_eq!(lab.done.contains(&"2 Release db".into()), !is_kept[1]);
    }
}

#[test]
fn no_other_failure_of_a_copy_removes_a_service() {
    let mut lab = Lab::new(3);
    lab.copies.failing_start = Some((1, DriverProblem::DiskFull));
    lab.propose(1, 1, add(application("/srv/a")));
    lab.pass(60_000);
    lab.copies.failing_start = Some((2, DriverProblem::DiskFull));
    lab.kill(2);
    lab.start(2);
    lab.pass(60_000);
    assert!(lab.nodes[&1].state().services.contains_key("db"));
}

#[test]
fn the_unit_is_stopped_on_a_copy() {
    let mut lab = lab(application("/srv/a"));
    lab.done.clear();
    lab.tell(1, Event::UnitChanged { name: "db".into(), state: UnitState::Active });
    lab.pass(10_000);
    assert!(lab.done.contains(&"1 stop db".into()), "{:?}", lab.done);
    assert_eq!(in_sync(&lab), "n1 n2 n3");
}

#[test]
fn no_configuration_shrinks_a_volume() {
    let mut lab = lab(application("/srv/a"));
    let state = lab.nodes[&1].state().clone();
    let mut configured = Box::new(state.configured());
    configured.services.get_mut("db").unwrap().replicas.as_mut().unwrap().volume.size = Size(1 << 30);
    lab.propose(1, 2, Command::Configure { revision: state.revision, configured });
    lab.pass(1000);
    assert_eq!(reason(&lab, 2), "volume-shrinks");
}

#[test]
fn a_folder_has_one_volume_until_all_nodes_have_handed_it_back() {
    let mut lab = lab(application("/srv/a"));
    let inner =
        Command::AddService { name: "inner".into(), service: Box::new(application("/srv/a/b")), check: None };
    lab.propose(1, 2, inner.clone());
    lab.propose(1, 3, Command::GrowVolume { name: "db".into(), size: Size(1 << 30) });
    keep(&mut lab, &[1, 2]);
    lab.propose(1, 4, Command::RemoveService { name: "db".into() });
    lab.pass(10_000);
    lab.propose(1, 5, inner.clone());
    lab.pass(1000);
    assert_eq!(
        [2, 3, 5].map(|request| reason(&lab, request)),
        ["volume-nested", "volume-shrinks", "volume-releasing"]
    );
    keep(&mut lab, &[1, 2, 3]);
    lab.propose(1, 6, inner);
    lab.pass(10_000);
    assert!(lab.applied(6));
}

#[test]
fn a_service_without_a_successor_waits_for_its_stalled_disk() {
    let mut lab = lab(Service { only: vec!["n2".into()], ..application("/srv/a") });
    lab.copies.problem = Some(DriverProblem::DiskStalled);
    lab.pass(200_000);
    assert_eq!((lab.holders("db"), status(&lab, 1).failures), (vec![2], 0));
}

#[test]
fn a_node_without_a_copy_is_only_chosen_in_a_cluster_from_a_backup() {
    for (is_restored, refusal) in [(false, Some(ErrorCode::NoCandidate)), (true, None)] {
        let mut lab = lab(application("/srv/a"));
        lab.nodes.clear();
        lab.on.clear();
        lab.disks.values_mut().filter(|_| is_restored).for_each(|it| it.distrust_copies());
        lab.copies.problem = Some(DriverProblem::Incomplete);
        lab.form(&[1, 2, 3]);
        (1..=3).for_each(|node| lab.start(node));
        lab.pass(40_000);
        ask(&mut lab, 2, CopyCommand::AcceptLoss(1));
        assert_eq!(lab.code(2), refusal);
    }
}

#[test]
fn a_witness_gets_no_copy_and_no_resource_but_its_vote_counts() {
    let mut lab = Lab::new(3);
    lab.propose(2, 1, Command::SetWitness { node: 1, witness: true });
    lab.done.clear();
    lab.propose(1, 2, add(application("/srv/a")));
    lab.pass(10_000);
    let shown = lab.nodes[&1].status();
    assert_eq!((in_sync(&lab), shown.leader.as_deref()), ("n2 n3".into(), Some("n2")));
    assert_eq!(shown.services[0].not_ready[0].reason, Obstacle::Witness);
    keep(&mut lab, &[1, 3]);
    assert_eq!(["a", "b", "db"].map(|name| lab.holders(name)), [[3]; 3]);
    assert!(!lab.done.iter().any(|it| it.starts_with("1 ")), "{:?}", lab.done);
}

#[test]
fn a_node_that_is_needed_does_not_become_a_witness() {
    let mut lab = lab(application("/srv/a"));
    configure(&mut lab, 2, |it| it.vips.get_mut("b").unwrap().only = vec!["n3".into()]);
    for (node, expected) in [(2, "witness-primary"), (3, "witness-needed")] {
        lab.propose(1, 10 + u64::from(node), Command::SetWitness { node, witness: true });
        assert_eq!(reason(&lab, 10 + u64::from(node)), expected);
    }
    lab.propose(1, 3, Command::SetWitness { node: 1, witness: true });
    configure(&mut lab, 4, |it| it.vips.get_mut("b").unwrap().only = vec!["n1".into()]);
    assert_eq!((reason(&lab, 4), in_sync(&lab)), ("only-witnesses", "n2 n3".into()));
}

#[test]
fn a_group_settles_although_each_replica_is_ahead_with_another_volume() {
    for (ahead, holder) in [([(1, "db"), (3, "web")], 1), ([(3, "db"), (3, "web")], 3)] {
        let mut lab = lab(application("/srv/a"));
        lab.propose(
            1,
            2,
            Command::AddService { name: "web".into(), service: Box::new(application("/srv/b")), check: None },
        );
        lab.pass(10_000);
        lab.copies.ahead = ahead.into();
        lab.done.clear();
        keep(&mut lab, &[1, 3]);
        assert_eq!(["db", "web"].map(|name| lab.holders(name)), [[holder]; 2]);
        assert_eq!(lab.done.iter().filter(|it| it.contains("promote")).count(), 2);
    }
}

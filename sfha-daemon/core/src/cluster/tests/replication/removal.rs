//! When a running node may be removed. Node 2 has the service, and node 3 is asked for the removal.

use std::time::Duration;

use sfha_proto::Failure;

use super::volumes::application;
use super::*;
use crate::removal::{HAND_OVER_TIMEOUT, check, have_vips_moved, is_handed_over, needs_hand_over};

const WAITS: Result<bool, String> = Ok(false);
const MAY_GO: Result<bool, String> = Ok(true);

/// The reason of a refusal and the service that it names, or else its code.
fn cause(failure: Failure) -> String {
    let details = ["reason", "resource"].into_iter().filter_map(|key| failure.details.get(key)?.as_str());
    Some(Vec::from_iter(details).join(" "))
        .filter(|it| !it.is_empty())
        .unwrap_or_else(|| failure.code.as_str())
}

fn plain() -> Service {
    Service { prefer: vec!["n2".into()], ..Service::new("app.service") }
}

fn set(lab: &mut Lab, command: Command) {
    let request = 100 + lab.now_ms;
    lab.propose(3, request, command);
    assert!(lab.applied(request), "{:?}", lab.answers.get(&request));
    lab.pass(1000);
}

fn needs_it(lab: &Lab, node: NodeId) -> bool {
    needs_hand_over(lab.nodes[&3].state(), &lab.nodes[&3].status(), node)
}

fn refusal(lab: &Lab, node: NodeId) -> Option<String> {
    check(lab.nodes[&3].state(), &lab.nodes[&3].status(), node).err().map(cause)
}

fn verdict(lab: &Lab, waited: Duration) -> Result<bool, String> {
    is_handed_over(lab.nodes[&3].state(), &lab.nodes[&3].status(), 2, waited).map_err(cause)
}

fn begin(lab: &mut Lab) {
    assert_eq!((lab.holders("db"), needs_it(lab, 2), refusal(lab, 2)), (vec![2], true, None));
    set(lab, Command::SetStandby { node: 2, standby: true });
}

/// The service of node 2 has stopped, and its volume has a write that no other copy has received.
fn transferring() -> Lab {
    let mut lab = lab(application("/srv/a"));
    lab.copies.of(2).number = 1;
    begin(&mut lab);
    lab.pass(60_000);
    lab
}

#[test]
fn a_holder_goes_once_its_service_has_stopped() {
    for service in [plain(), service(&[], 1), redis(&[]), application("/srv/a")] {
        let (unit, mut lab) = (service.unit.clone(), lab(service));
        assert!(!needs_it(&lab, 1), "{unit}");
        lab.slow.insert((2, Slow::Stop));
        begin(&mut lab);
        assert_eq!(verdict(&lab, Duration::ZERO), WAITS, "{unit}");
        lab.finish(Slow::Stop, Ok(()));
        lab.pass(1000);
        let holder = status(&lab, 3).holder;
        assert_eq!((verdict(&lab, Duration::ZERO), holder.as_deref()), (MAY_GO, Some("n1")), "{unit}");
    }
}

#[test]
fn a_holder_stays_until_another_copy_has_the_last_writes_of_its_volume() {
    let mut lab = transferring();
    assert_eq!((verdict(&lab, HAND_OVER_TIMEOUT), lab.holders("db")), (WAITS, vec![]));
    lab.copies.of(1).number = 1;
    lab.pass(10_000);
    assert_eq!((verdict(&lab, 2 * HAND_OVER_TIMEOUT), lab.holders("db")), (MAY_GO, vec![1]));
}

#[test]
fn a_removal_waits_for_the_vip_that_starts_after_its_database() {
    let have_moved = |lab: &Lab| have_vips_moved(&lab.nodes[&3].status(), "n2");
    let mut lab = lab(service(&[], 1));
    assert!(!have_moved(&lab));
    lab.slow.extend([(1, Slow::Start), (1, Slow::Acquire)]);
    begin(&mut lab);
    for step in [Slow::Start, Slow::Acquire] {
        assert_eq!((verdict(&lab, Duration::ZERO), have_moved(&lab)), (MAY_GO, false), "{step:?}");
        lab.finish(step, Ok(()));
    }
    assert_eq!((have_moved(&lab), lab.holders("a")), (true, vec![1]));
    set(&mut lab, Command::SetStopped { name: "db".into(), stopped: true });
    assert_eq!((have_moved(&lab), lab.holders("a")), (true, vec![]));
}

#[test]
fn a_wait_that_cannot_succeed_ends_with_a_refusal() {
    type Change = fn(&mut Lab);
    let cases: [(&str, Change, _); 5] = [
        ("a cancellation", |lab| set(lab, Command::SetStandby { node: 2, standby: false }), "cancelled"),
        (
            "a maintenance",
            |lab| set(lab, Command::SetMaintenance { on: true, until: None }),
            "maintenance db",
        ),
        ("the end of its daemon", |lab| lab.kill(2), "offline"),
        ("the loss of the node", |lab| keep(lab, &[1, 3]), "offline"),
        ("the loss of quorum", |lab| keep(lab, &[]), "no-quorum"),
    ];
    for (case, change, expected) in cases {
        let mut lab = transferring();
        change(&mut lab);
        lab.pass(1000);
        assert_eq!(verdict(&lab, Duration::ZERO), Err(expected.into()), "{case}");
    }
    assert_eq!(verdict(&transferring(), 2 * HAND_OVER_TIMEOUT), Err("timed-out db".into()));
}

#[test]
fn a_holder_whose_service_does_not_stop_is_refused() {
    let mut lab = lab(plain());
    lab.slow.insert((2, Slow::Stop));
    begin(&mut lab);
    lab.finish(Slow::Stop, Err(ResourceProblem::StopFailed));
    assert_eq!(verdict(&lab, Duration::ZERO), Err("stop-failed db".into()));
}

#[test]
fn a_stopped_redis_with_writes_that_no_replica_has_is_refused() {
    let mut lab = lab(redis(&[]));
    lab.copies.of(2).number = 1;
    begin(&mut lab);
    lab.pass(60_000);
    assert_eq!((verdict(&lab, Duration::ZERO), lab.holders("db")), (Err("copies-behind db".into()), vec![]));
}

#[test]
fn a_replica_is_refused_while_it_alone_has_what_its_primary_has_lost() {
    let mut lab = lab(redis(&["n1", "n2"]));
    set(&mut lab, Command::SetStandby { node: 1, standby: true });
    (lab.copies.of(1).number, lab.copies.of(2).number) = (100, 100);
    lab.pass(3000);
    assert!(!needs_it(&lab, 1));
    lab.copies.of(2).number = 0;
    lab.pass(60_000);
    assert_eq!((needs_it(&lab, 1), refusal(&lab, 1)), (true, Some("copies-behind db".into())));
}

#[test]
fn nothing_is_stopped_for_a_removal_that_is_known_to_fail() {
    let maintenance = || Command::SetMaintenance { on: true, until: None };
    let stop = || Command::SetStopped { name: "db".into(), stopped: true };
    for (case, service, command, expected) in [
        ("a plain service in maintenance", plain(), maintenance(), None),
        ("a database in maintenance", service(&[], 1), maintenance(), Some("maintenance db")),
        ("a stopped plain service", plain(), stop(), None),
        ("a stopped database", service(&[], 1), stop(), Some("stopped db")),
        ("a stopped volume, which may have been edited", application("/srv/a"), stop(), Some("stopped db")),
    ] {
        let mut lab = lab(service);
        lab.slow.insert((2, Slow::Stop));
        set(&mut lab, command);
        assert_eq!(refusal(&lab, 2).as_deref(), expected, "{case}, at once");
        lab.finish(Slow::Stop, Ok(()));
        lab.pass(10_000);
        assert_eq!(
            (needs_it(&lab, 2), refusal(&lab, 2).as_deref()),
            (expected.is_some(), expected),
            "{case}"
        );
    }
    let only_copy = lab(Service { only: vec!["n2".into()], ..application("/srv/a") });
    assert_eq!(refusal(&only_copy, 2).as_deref(), Some("last-copy"));
}

#[test]
fn a_database_is_not_stopped_while_all_its_replicas_lag() {
    let mut lab = lab(redis(&[]));
    lab.copies.of(2).number = 1;
    lab.pass(4500);
    assert_eq!((in_sync(&lab), refusal(&lab, 2)), ("n1 n2 n3".into(), Some("copies-behind db".into())));
    lab.copies.of(3).number = 1;
    lab.pass(4500);
    assert_eq!(refusal(&lab, 2), None);
}

#[test]
fn a_dead_node_hands_nothing_over() {
    let mut lab = lab(service(&[], 1));
    lab.kill(2);
    lab.form(&[1, 3]);
    assert!(!needs_it(&lab, 2));
}

//! Probes of OCF resources, and what failed stops leave behind.

use sfha_proto::ErrorCode;
use sfha_proto::status::{Remains, RemainsReason};

use super::harness::{Lab, Slow};
use super::services::{clean_up, lab, move_to, service, since, state_of, status, unit};
use crate::config::ocf;
use crate::config::resources::{Elsewhere, Service};
use crate::{Command, Event, UnitState};

fn add_fs(lab: &mut Lab, request: u64, device: &str, elsewhere: Elsewhere) {
    let state = lab.nodes[&1].state().clone();
    let mut configured = state.configured();
    let (unit, parameters) =
        (ocf::unit("heartbeat:Filesystem", "fs"), [("device".into(), device.into())].into());
    configured.services.insert("fs".into(), Service { unit, parameters, elsewhere, ..service("fs") });
    lab.propose(
        1,
        request,
        Command::Configure { revision: state.revision, configured: Box::new(configured) },
    );
    assert!(lab.applied(request), "{:?}", lab.answers);
}

pub(super) fn remains() -> Remains {
    Remains { unit: "db.service".into(), reason: RemainsReason::CommandFailed, processes: Vec::new() }
}

#[test]
fn a_resource_starts_when_all_members_have_probed_it_and_stopped_what_they_found() {
    let mut lab = lab(|_| {});
    for (request, device) in [(1, "/dev/a"), (2, "/dev/b")] {
        lab.slow.insert((3, Slow::Probe));
        add_fs(&mut lab, request, device, Elsewhere::Stop);
        // A round does not replace the missing answer.
        lab.form(&[1, 2, 3]);
        assert_eq!(lab.holders("fs"), [] as [u32; 0], "{device}");
        let from = lab.done.len();
        lab.slow.insert((3, Slow::Stop));
        lab.finish(Slow::Probe, Err("may-run".into()));
        assert_eq!(since(&lab, from), ["3 stop fs"]);
        lab.finish(Slow::Stop, Err("stop-failed".into()));
        assert_eq!((lab.holders("fs"), status(&lab, "fs").elsewhere), (vec![], vec!["n3".to_owned()]));
        lab.pass(10_000);
        assert_eq!((lab.holders("fs"), status(&lab, "fs").elsewhere), (vec![1], vec![]));
    }
}

#[test]
fn a_new_daemon_probes_and_learns_the_results_of_the_others() {
    let mut lab = lab(|_| {});
    add_fs(&mut lab, 1, "/dev/a", Elsewhere::Stop);
    lab.leave(2);
    let from = lab.done.len();
    lab.start(2);
    move_to(&mut lab, 2, 2, &["fs"]);
    let done: Vec<&str> = since(&lab, from).into_iter().filter(|line| line.ends_with("fs")).collect();
    assert_eq!(done, ["2 probe fs", "1 stop fs", "2 start fs"]);
}

#[test]
fn a_resource_that_is_found_where_it_belongs_is_not_stopped() {
    let mut lab = lab(|_| {});
    let from = lab.done.len();
    lab.slow.insert((1, Slow::Probe));
    add_fs(&mut lab, 1, "/dev/a", Elsewhere::Stop);
    lab.finish(Slow::Probe, Err("may-run".into()));
    assert_eq!(since(&lab, from), ["1 probe fs", "2 probe fs", "3 probe fs", "1 start fs"]);
}

#[test]
fn a_tolerated_resource_is_reported_until_a_probe_no_longer_finds_it() {
    let mut lab = lab(|_| {});
    lab.slow.insert((3, Slow::Probe));
    add_fs(&mut lab, 1, "/dev/a", Elsewhere::Report);
    lab.finish(Slow::Probe, Err("may-run".into()));
    assert_eq!((lab.holders("fs"), status(&lab, "fs").elsewhere), (vec![1], vec!["n3".to_owned()]));
    lab.pass(10_000);
    assert!(status(&lab, "fs").elsewhere.is_empty() && !lab.done.contains(&"3 stop fs".to_owned()));
}

#[test]
fn a_stray_unit_that_fails_to_stop_remains_one() {
    let mut lab = lab(|_| {});
    lab.slow.insert((3, Slow::Stop));
    unit(&mut lab, 3, "db", UnitState::Active);
    unit(&mut lab, 3, "db", UnitState::Failed);
    lab.tell(3, Event::StopFailed { name: "db".into(), remains: remains() });
    lab.finish(Slow::Stop, Err("stop-failed".into()));
    move_to(&mut lab, 1, 2, &["db"]);
    assert_eq!((lab.holders("db"), status(&lab, "db").elsewhere), (vec![], vec!["n3".to_owned()]));
    let from = lab.done.len();
    clean_up(&mut lab, 2, "db");
    assert_eq!(since(&lab, from), ["3 confirm db", "3 stop db", "2 start db"]);
}

#[test]
fn a_failed_stop_ends_the_move_is_shown_everywhere_and_can_be_confirmed() {
    let mut lab = lab(|_| {});
    lab.slow.insert((1, Slow::Stop));
    move_to(&mut lab, 1, 2, &["db"]);
    lab.tell(1, Event::StopFailed { name: "db".into(), remains: remains() });
    lab.finish(Slow::Stop, Err("stop-failed".into()));
    assert_eq!(lab.code(1), Some(ErrorCode::StopFailed));
    lab.leave(3);
    lab.start(3);
    assert_eq!(status(&lab, "db").remains, [("n1".to_owned(), remains())].into());
    let from = lab.done.len();
    clean_up(&mut lab, 2, "db");
    assert_eq!(since(&lab, from)[..2], ["1 confirm db", "1 stop db"]);
    assert_eq!(state_of(&lab, "db").0, "active");
    assert!(status(&lab, "db").remains.is_empty());
}

#[test]
fn a_new_daemon_keeps_what_the_last_one_could_not_stop() {
    let mut lab = lab(|_| {});
    lab.kill(1);
    let from = lab.done.len();
    lab.slow.insert((1, Slow::Stop));
    lab.start_after(1, Event::LeftBehind { name: "db".into(), service: Box::new(service("db")) });
    lab.finish(Slow::Stop, Err("stop-failed".into()));
    lab.slow.insert((1, Slow::Stop));
    lab.pass(20_000);
    assert_eq!(state_of(&lab, "db"), ("failed".to_owned(), Some("n1".to_owned())));
    assert!(!since(&lab, from).iter().any(|line| line.ends_with("start db")));
    lab.finish(Slow::Stop, Ok(()));
    assert_eq!(state_of(&lab, "db").0, "active");
}

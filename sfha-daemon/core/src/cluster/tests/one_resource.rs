//! Stop, start, restart, maintenance and `only`, for one resource.

use sfha_proto::ErrorCode;

use super::harness::Lab;
use crate::config::resources::Service;
use crate::{Command, Event, NodeId, UnitState};

/// On the first node: the VIP `a`, then the services `fs`, `db` and `app` in that order. `other` is on its own.
fn lab(only: &[&str]) -> Lab {
    let mut lab = Lab::new(3);
    let mut configured = lab.nodes[&1].state().configured();
    configured.vips.remove("b");
    for (name, with) in [("fs", "a"), ("db", "fs"), ("app", "db"), ("other", "")] {
        let with = Vec::from_iter((!with.is_empty()).then(|| with.to_owned()));
        let only = only.iter().filter(|_| name == "db").map(|node| (*node).to_owned()).collect();
        let service = Service { with, only, ..Service::restarted_then_moved(&format!("{name}.service")) };
        configured.services.insert(name.into(), service);
    }
    let revision = lab.nodes[&1].state().revision;
    lab.propose(1, 1, Command::Configure { revision, configured: Box::new(configured) });
    lab
}

/// What is active on each node.
fn active(lab: &Lab, nodes: &[NodeId]) -> String {
    let of = |id: &NodeId| Vec::from_iter(lab.nodes[id].active()).join(" ");
    nodes.iter().map(of).collect::<Vec<_>>().join("|")
}

fn stop(name: &str, stopped: bool) -> Command {
    Command::SetStopped { name: name.into(), stopped }
}

fn maintain(on: bool) -> Command {
    Command::SetMaintained { name: "db".into(), on }
}

fn ask(lab: &mut Lab, event: Event) {
    lab.tell(2, event);
    lab.settle();
}

#[test]
fn a_stopped_service_takes_along_what_needs_it_and_stays_stopped_through_a_failover() {
    let mut lab = lab(&[]);
    lab.propose(2, 2, stop("db", true));
    assert_eq!(active(&lab, &[1, 2, 3]), "a fs other||");
    ask(&mut lab, Event::Restart { request: 3, name: "db".into() });
    assert_eq!(lab.code(3), Some(ErrorCode::AlreadySo));
    lab.form(&[2, 3]);
    lab.pass(120_000);
    assert_eq!(active(&lab, &[2, 3]), "a fs other|");
    lab.propose(2, 4, stop("db", false));
    assert_eq!(active(&lab, &[2, 3]), "a app db fs other|");
}

#[test]
fn a_restart_stays_on_its_node_stops_what_needs_it_first_and_is_no_failure() {
    let mut lab = lab(&[]);
    ask(&mut lab, Event::Move { request: 2, to: Some(3), names: ["db".to_owned()].into() });
    lab.slow.insert((3, super::harness::Slow::Stop));
    ask(&mut lab, Event::Restart { request: 3, name: "db".into() });
    assert_eq!(active(&lab, &[1, 2, 3]), "other||a fs");
    lab.slow.clear();
    lab.finish(super::harness::Slow::Stop, Ok(()));
    assert_eq!(active(&lab, &[1, 2, 3]), "other||a app db fs");
    assert!(lab.nodes[&1].status().services.iter().all(|service| service.failures == 0));
}

#[test]
fn a_shared_folder_that_is_removed_with_its_users_stops_after_them() {
    let mut lab = lab(&[]);
    let service = Box::new(Service { with: vec!["a".into()], ..Service::new("sfha-folder@files.service") });
    lab.propose(1, 2, Command::AddService { name: "files".into(), service, check: None });
    lab.slow.insert((1, super::harness::Slow::Stop));
    let (removal, _) = lab.nodes[&1].state().without(&["app".into(), "files".into()].into()).unwrap();
    lab.propose(1, 3, removal);
    assert_eq!(active(&lab, &[1]), "a db files fs other");
    lab.slow.clear();
    lab.finish(super::harness::Slow::Stop, Ok(()));
    assert_eq!(active(&lab, &[1]), "a db fs other");
}

#[test]
fn a_service_in_maintenance_is_left_alone_with_what_it_needs_while_others_fail_over() {
    let mut lab = lab(&[]);
    lab.propose(2, 2, maintain(true));
    lab.tell(2, Event::Votes { total: 3, expected: 3, needed: 2 });
    let status = lab.nodes[&2].status();
    assert_eq!(
        (Vec::from_iter(status.maintained()), status.assess_safety().failures_survived),
        (vec!["db", "fs"], Some(0))
    );
    lab.tell(1, Event::UnitChanged { name: "db".into(), state: UnitState::Inactive });
    lab.propose(2, 3, stop("fs", true));
    ask(&mut lab, Event::Move { request: 4, to: Some(2), names: ["a".to_owned()].into() });
    ask(&mut lab, Event::Restart { request: 5, name: "db".into() });
    assert_eq!([3, 4, 5].map(|request| lab.code(request)), [Some(ErrorCode::Maintenance); 3]);
    assert!(lab.nodes[&2].status().services.iter().all(|service| service.failures == 0));

    lab.form(&[2, 3]);
    lab.pass(120_000);
    assert_eq!(active(&lab, &[2, 3]), "a other|");
    lab.propose(2, 6, maintain(false));
    assert_eq!(active(&lab, &[2, 3]), "a app db fs other|");
}

#[test]
fn a_vip_leaves_a_node_in_standby_although_its_service_is_in_maintenance() {
    let mut lab = lab(&[]);
    lab.propose(2, 2, maintain(true));
    lab.propose(2, 3, Command::SetStandby { node: 1, standby: true });
    assert_eq!(active(&lab, &[1, 2, 3]), "db fs|a other|");
    lab.propose(2, 4, maintain(false));
    assert_eq!(active(&lab, &[1, 2, 3]), "|a app db fs other|");
}

#[test]
fn a_group_only_goes_to_the_nodes_that_all_its_resources_allow() {
    let mut lab = lab(&["n1", "n3"]);
    ask(&mut lab, Event::Move { request: 2, to: Some(2), names: ["a".to_owned()].into() });
    assert_eq!(lab.code(2), Some(ErrorCode::NoCandidate));
    assert_eq!(lab.nodes[&1].status().services[1].ready_on, ["n1", "n3"]);
    lab.propose(2, 3, Command::SetStandby { node: 1, standby: true });
    assert_eq!(active(&lab, &[1, 2, 3]), "|other|a app db fs");
    lab.propose(2, 4, Command::SetStandby { node: 3, standby: true });
    assert_eq!(active(&lab, &[1, 2, 3]), "|a fs other|");
}

//! Which nodes could take a resource over, as every member reports it.

use sfha_proto::status::{DiskFault, ServiceState, ServiceStatus};

use super::harness::Lab;
use crate::agreement::condition::Condition;
use crate::agreement::impairments::Impairment;
use crate::config::resources::{Service, WhenUnhealthy};
use crate::{Command, Event, NodeId, UnitState};

fn add_service(lab: &mut Lab) {
    let service = Box::new(Service::new("s.service"));
    lab.propose(1, 1, Command::AddService { name: "s".into(), service, check: None });
}

fn obstacles(lab: &Lab, viewer: NodeId) -> String {
    let status = lab.nodes[&viewer].status();
    let mut all = Vec::new();
    for resource in status.readiness() {
        assert_eq!(resource.ready_on.len() + resource.not_ready.len(), status.nodes.len());
        all.extend(
            resource.not_ready.iter().map(|it| format!("{} {} {}", resource.name, it.node, it.to_text())),
        );
    }
    all.join(", ")
}

fn condition(condition: Condition) -> Event {
    Event::Condition { condition: Box::new(condition) }
}

fn guard_down() -> Event {
    condition(Condition { is_guard_down: true, ..Condition::default() })
}

#[test]
fn all_members_name_what_an_idle_node_lacks_until_it_is_repaired() {
    let lacks = |impairment| Event::Impaired { name: "a".into(), impairment };
    let unit = |state| Event::UnitChanged { name: "s".into(), state };
    let full = Condition { disk: Some(DiskFault::Full), ..Condition::default() };
    for (fault, repair, expected) in [
        (lacks(Some(Impairment::Interface)), lacks(None), "a n3 no-interface"),
        (lacks(Some(Impairment::Link("eth1".into()))), lacks(None), "a n3 no-link:eth1"),
        (lacks(Some(Impairment::Gateway([10, 0, 0, 1].into()))), lacks(None), "a n3 no-gateway:10.0.0.1"),
        (unit(UnitState::Missing), unit(UnitState::Inactive), "s n3 no-unit:s.service"),
        (guard_down(), condition(Condition::default()), "s n3 no-guard"),
        (condition(full), condition(Condition::default()), "s n3 disk"),
    ] {
        let mut lab = Lab::new(3);
        add_service(&mut lab);
        for (event, expected) in [(fault, expected), (repair, "")] {
            lab.tell(3, event);
            lab.settle();
            assert_eq!([1, 2, 3].map(|viewer| obstacles(&lab, viewer)), [expected; 3]);
        }
    }
}

#[test]
fn a_node_that_is_recovering_reports_a_lesser_fault_at_once() {
    let mut lab = Lab::new(3);
    for impairment in [Some(Impairment::Interface), None, Some(Impairment::Link("eth1".into()))] {
        lab.tell(3, Event::Impaired { name: "a".into(), impairment });
        lab.settle();
    }
    assert_eq!(obstacles(&lab, 1), "a n3 no-link:eth1");
}

#[test]
fn a_new_member_learns_the_conditions_and_that_of_a_lost_one_is_forgotten() {
    let mut lab = Lab::new(3);
    add_service(&mut lab);
    lab.tell(3, guard_down());
    lab.kill(2);
    assert_eq!(obstacles(&lab, 1), "a n2 no-daemon, b n2 no-daemon, s n2 no-daemon, s n3 no-guard");
    lab.start(2);
    assert_eq!(obstacles(&lab, 2), "s n3 no-guard");
    lab.kill(3);
    lab.start(3);
    assert_eq!(obstacles(&lab, 1), "");
}

fn service(lab: &Lab, viewer: NodeId) -> ServiceStatus {
    lab.nodes[&viewer].status().services.remove(0)
}

#[test]
fn a_node_without_its_guard_keeps_its_service_and_gets_another_one_last() {
    for (weak, expected) in [(&[][..], "n2"), (&[2], "n3"), (&[1, 2], "n3"), (&[2, 3], "n2")] {
        let mut lab = Lab::new(3);
        add_service(&mut lab);
        weak.iter().for_each(|node| lab.tell(*node, guard_down()));
        lab.settle();
        assert_eq!(service(&lab, 2).holder.unwrap(), "n1");
        lab.form(&[2, 3]);
        assert_eq!(service(&lab, 2).target.unwrap(), expected, "{weak:?}");
        lab.pass(60_000);
        assert_eq!(service(&lab, 2).holder.unwrap(), expected, "{weak:?}");
        assert_eq!(lab.holders("a").last(), Some(&2), "a VIP needs neither");
    }
}

#[test]
fn failed_checks_starts_and_standby_units_are_named() {
    let mut lab = Lab::new(3);
    let mut configured = lab.nodes[&1].state().configured();
    configured.vips.get_mut("a").unwrap().when_unhealthy = WhenUnhealthy::Nowhere;
    let check = serde_json::json!({"probe": {"type": "tcp", "target": "localhost:80"}, "vip": "a"});
    configured.checks.insert("ask".into(), serde_json::from_value(check).unwrap());
    let service =
        Service { standby_unit: Some("r.service".into()), critical: true, ..Service::new("s.service") };
    configured.services.insert("s".into(), service);
    let revision = lab.nodes[&1].state().revision;
    lab.propose(1, 1, Command::Configure { revision, configured: Box::new(configured) });
    lab.tell(2, Event::CheckChanged { name: "ask".into(), healthy: Some(false), error: None });
    lab.tell(3, Event::UnitChanged { name: "s".into(), state: UnitState::Inactive });
    lab.settle();
    lab.tell(3, Event::StandbyUnitChanged { name: "s".into(), state: UnitState::Failed });
    lab.settle();
    assert_eq!(
        obstacles(&lab, 2),
        "a n2 check-failed:ask, a n3 check-pending:ask, s n3 standby-unit:r.service"
    );
    lab.tell(1, Event::UnitChanged { name: "s".into(), state: UnitState::Failed });
    lab.settle();
    assert!(obstacles(&lab, 2).contains("s n1 failed:s"));
}

#[test]
fn a_service_that_is_stopped_by_hand_in_maintenance_is_not_shown_as_active() {
    let mut lab = Lab::new(3);
    add_service(&mut lab);
    lab.propose(1, 2, Command::SetMaintenance { on: true, until: None });
    for (state, shown) in
        [(UnitState::Inactive, ServiceState::Stopped), (UnitState::Active, ServiceState::Active)]
    {
        lab.tell(1, Event::UnitChanged { name: "s".into(), state });
        lab.settle();
        assert_eq!([1, 2].map(|viewer| service(&lab, viewer).state), [shown.clone(), shown]);
    }
}

#[test]
fn data_that_stays_on_the_holder_makes_the_others_unready_until_it_is_meant_and_moves_nothing() {
    for (local_data, expected) in
        [(false, "s n2 local-data:db, /srv/a, s n3 local-data:db, /srv/a"), (true, "")]
    {
        let mut lab = Lab::new(3);
        let service = Box::new(Service { local_data, ..Service::new("s.service") });
        lab.propose(1, 1, Command::AddService { name: "s".into(), service, check: None });
        let found = [("s".to_owned(), vec!["db".to_owned(), "/srv/a".to_owned()])].into();
        lab.tell(1, condition(Condition { local_data: found, ..Condition::default() }));
        lab.settle();
        assert_eq!([1, 2, 3].map(|viewer| obstacles(&lab, viewer)), [expected; 3]);
        lab.kill(1);
        lab.pass(60_000);
        assert!(lab.holders("s").contains(&2));
    }
}

//! A service that fails beside one that works. Both go with the VIP `a`, on node 2.

use super::volumes::application;
use super::*;
use crate::agreement::condition::Condition;
use crate::cluster::tests::services::unit;
use crate::event::UnitState;

const EXPIRY_S: u64 = 20;

fn beside_a_neighbour(service: Service) -> Lab {
    let mut lab =
        lab(Service { restarts: 1, failure_expiry_s: EXPIRY_S, prefer: vec!["n2".into()], ..service });
    let neighbour = Service { with: vec!["a".into()], ..Service::new("web.service") };
    configure(&mut lab, 2, |it| drop(it.services.insert("web".into(), neighbour)));
    lab.done.clear();
    lab
}

fn critical() -> Service {
    Service { critical: true, ..application("/srv/a") }
}

/// For `seconds`, makes `db` fail wherever it starts. Returns how often its neighbour `web` has been stopped so far.
fn keep_failing(lab: &mut Lab, seconds: u64) -> usize {
    for _ in 0..seconds {
        lab.holders("db").into_iter().for_each(|node| unit(lab, node, "db", UnitState::Failed));
        lab.pass(1000);
    }
    lab.done.iter().filter(|it| it.ends_with("stop web")).count()
}

fn restart(lab: &mut Lab) {
    lab.tell(1, Event::Restart { request: 3, name: "db".into() });
    lab.pass(1000);
}

#[test]
fn a_failure_after_an_operators_change_moves_nothing() {
    let stop_and_start = |lab: &mut Lab| {
        for (request, stopped) in [(3, true), (4, false)] {
            lab.propose(1, request, Command::SetStopped { name: "db".into(), stopped });
            lab.pass(3000);
        }
    };
    for change in [restart, stop_and_start] {
        let mut lab = beside_a_neighbour(critical());
        change(&mut lab);
        assert_eq!(keep_failing(&mut lab, 10 * EXPIRY_S), 0);
        lab.pass(2000 * EXPIRY_S);
        assert_eq!(lab.holders("db"), [2]);
    }
}

#[test]
fn a_failure_long_after_a_change_moves_the_group() {
    let mut lab = beside_a_neighbour(critical());
    restart(&mut lab);
    lab.pass(151_000);
    assert_ne!(keep_failing(&mut lab, 5), 0);
}

#[test]
fn a_service_that_has_failed_on_all_nodes_is_tried_again_in_place() {
    for service in [critical(), Service { replicas: None, ..critical() }] {
        let mut lab = beside_a_neighbour(service);
        assert_eq!(keep_failing(&mut lab, 5 * EXPIRY_S), 2);
        lab.pass(2000 * EXPIRY_S);
        assert_eq!(lab.holders("db"), lab.holders("web"));
    }
}

#[test]
fn services_that_fail_on_both_servers_do_not_take_their_group_back_and_forth() {
    let names = ["db", "one", "two", "web"];
    // Whether they are critical, how many of them fail, and how often the group moves.
    for (critical, failing, moves) in [(true, 3, 1), (false, 3, 0), (false, 4, 1)] {
        let only = vec!["n1".to_owned(), "n2".to_owned()];
        let project = |name| Service {
            critical,
            restarts: 2,
            only: only.clone(),
            ..application(&format!("/srv/{name}"))
        };
        let mut lab = lab(project("db"));
        for (request, name) in (10..).zip(&names[1..]) {
            configure(&mut lab, request, |it| drop(it.services.insert(name.to_string(), project(name))));
        }
        lab.done.clear();
        for name in names[..failing].iter().cycle().take(100) {
            lab.holders(name).into_iter().for_each(|node| unit(&mut lab, node, name, UnitState::Failed));
            lab.pass(1000);
        }
        assert_eq!(
            lab.done.iter().filter(|it| it.ends_with("acquire a")).count(),
            moves,
            "{critical} {failing}"
        );
    }
}

#[test]
fn a_service_that_is_not_critical_only_moves_if_its_node_is_at_fault_or_nothing_else_runs() {
    let without_docker = |lab: &mut Lab| {
        let condition =
            Condition { lacks: [("db".into(), (Obstacle::NoDocker, None))].into(), ..Condition::default() };
        lab.tell(2, Event::Condition { condition: Box::new(condition) });
    };
    let alone = |lab: &mut Lab| lab.propose(1, 3, Command::SetStopped { name: "web".into(), stopped: true });
    for cause in [without_docker, alone] {
        let mut lab = beside_a_neighbour(application("/srv/a"));
        assert_eq!(keep_failing(&mut lab, 5), 0);
        cause(&mut lab);
        keep_failing(&mut lab, 2 * EXPIRY_S);
        assert!(lab.done.contains(&"1 promote db".into()));
    }
}

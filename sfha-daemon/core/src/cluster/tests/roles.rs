//! Services with two units: one runs on a single node, the other one on all others. [`Lab`] checks at every start that
//! no node runs both.

use std::collections::BTreeMap;

use proptest::prelude::*;

use sfha_proto::status::ResourceProblem;

use super::harness::{Lab, NODE_LOST, Slow, UNIT_MARGIN};
use crate::config::resources::Service;
use crate::ids::NodeId;
use crate::{Cluster, Command, Event, UnitState};

const STOP: u64 = 500;
const UNIT: &str = "app.service";
const STANDBY: &str = "replica.service";

pub(super) fn service() -> Service {
    Service {
        standby_unit: Some(STANDBY.into()),
        critical: true,
        stop_timeout_ms: STOP,
        failure_expiry_s: 20,
        ..Service::new(UNIT)
    }
}

/// systemd has reported the units of all nodes.
pub(super) fn report_units(lab: &mut Lab) {
    for id in 1..=3 {
        let runs = lab.units.get(&id).is_some_and(|units| units.contains_key(UNIT));
        let state = if runs { UnitState::Active } else { UnitState::Inactive };
        lab.tell(id, Event::UnitChanged { name: "app".into(), state });
    }
    lab.settle();
}

/// Three nodes with the service `app`, which node 1 has.
pub(super) fn lab() -> Lab {
    let mut lab = Lab::new(3);
    lab.propose(
        1,
        900,
        Command::AddService { name: "app".into(), service: Box::new(service()), check: None },
    );
    assert!(lab.applied(900), "{:?}", lab.answers);
    report_units(&mut lab);
    assert_eq!(running(&lab), [(1, UNIT), (2, STANDBY), (3, STANDBY)]);
    lab
}

/// The units that run, by node.
pub(super) fn running(lab: &Lab) -> Vec<(NodeId, &str)> {
    let alive = lab.units.iter().filter(|(id, _)| lab.nodes.contains_key(id));
    alive.flat_map(|(id, units)| units.keys().map(|unit| (*id, unit.as_str()))).collect()
}

pub(super) fn since(lab: &Lab, from: usize) -> Vec<&str> {
    lab.done[from..].iter().map(String::as_str).filter(|line| line.contains("app")).collect()
}

fn move_to(lab: &mut Lab, request: u64, to: NodeId) {
    lab.tell(3, Event::Move { request, to: Some(to), names: ["app".to_owned()].into() });
    lab.settle();
}

/// State and problem of the standby unit by node, which is the same in every status.
fn shown(lab: &Lab) -> BTreeMap<String, (String, Option<String>)> {
    let shown = |id: &NodeId| {
        let service = lab.nodes[id].status().services.remove(0);
        let nodes = service.standby.into_iter();
        nodes
            .map(|(name, seen)| (name, (seen.state.into(), seen.problem.map(String::from))))
            .collect::<BTreeMap<_, _>>()
    };
    let mut all: Vec<_> = lab.nodes.keys().map(shown).collect();
    all.dedup();
    assert_eq!(all.len(), 1, "{all:?}");
    all.remove(0)
}

fn active() -> (String, Option<String>) {
    ("active".to_owned(), None)
}

#[test]
fn in_a_move_the_standby_unit_of_the_target_runs_until_the_service_has_stopped() {
    let mut lab = lab();
    let from = lab.done.len();
    lab.slow.extend([(1, Slow::Stop), (2, Slow::StopStandby)]);
    move_to(&mut lab, 1, 2);
    assert_eq!(since(&lab, from), ["1 stop app"]);
    lab.finish(Slow::Stop, Ok(()));
    assert_eq!(since(&lab, from), ["1 stop app", "2 stop standby of app"]);
    lab.finish(Slow::StopStandby, Ok(()));
    assert_eq!(since(&lab, from)[2..], ["2 start app", "1 start standby of app"]);
    assert_eq!(running(&lab), [(1, STANDBY), (2, UNIT), (3, STANDBY)]);
    assert!(lab.answers[&1].is_ok());
    assert_eq!(shown(&lab), BTreeMap::from([("n1".into(), active()), ("n3".into(), active())]));
}

#[test]
fn a_standby_unit_goes_on_until_its_node_takes_the_lost_service() {
    let mut lab = lab();
    let from = lab.done.len();
    lab.form(&[2, 3]);
    lab.pass(NODE_LOST + STOP + UNIT_MARGIN - 1);
    assert_eq!(since(&lab, from), [] as [&str; 0]);
    lab.pass(1);
    assert_eq!(since(&lab, from), ["2 stop standby of app", "2 start app"]);
}

#[test]
fn a_node_that_returns_starts_the_standby_unit() {
    let mut lab = lab();
    lab.kill(1);
    lab.pass(20_000);
    assert_eq!(running(&lab), [(2, UNIT), (3, STANDBY)]);
    // Node 1 stays in standby, so that the service does not return.
    lab.propose(2, 1, Command::SetStandby { node: 1, standby: true });
    lab.start(1);
    report_units(&mut lab);
    assert_eq!(running(&lab), [(2, UNIT), (3, STANDBY)]);
    lab.propose(2, 2, Command::SetPriority { node: 1, priority: 1 });
    lab.propose(2, 3, Command::SetStandby { node: 1, standby: false });
    assert_eq!(running(&lab), [(1, STANDBY), (2, UNIT), (3, STANDBY)]);
}

#[test]
fn without_quorum_a_standby_unit_goes_on_and_none_is_started() {
    let mut lab = lab();
    let from = lab.done.len();
    lab.form(&[3]);
    lab.form(&[1]);
    lab.pass(1000);
    assert_eq!(since(&lab, from), ["1 stop app"]);
}

#[test]
fn maintenance_changes_nothing() {
    let mut lab = lab();
    lab.propose(1, 1, Command::SetMaintenance { on: true, until: None });
    let from = lab.done.len();
    lab.propose(1, 2, Command::SetStandby { node: 2, standby: true });
    lab.tell(3, Event::StandbyUnitChanged { name: "app".into(), state: UnitState::Failed });
    lab.pass(2000);
    assert_eq!(since(&lab, from), [] as [&str; 0]);
    lab.propose(1, 3, Command::SetMaintenance { on: false, until: None });
    assert_eq!(since(&lab, from), ["2 stop standby of app", "3 start standby of app"]);
}

#[test]
fn a_node_without_the_unit_runs_neither() {
    let mut lab = lab();
    lab.tell(2, Event::UnitChanged { name: "app".into(), state: UnitState::Missing });
    lab.settle();
    assert_eq!(running(&lab), [(1, UNIT), (3, STANDBY)]);
}

#[test]
fn a_standby_unit_that_dies_is_restarted_and_reported_and_moves_nothing() {
    let mut lab = lab();
    let from = lab.done.len();
    for wait in [1000, 2000, 4000] {
        lab.tell(2, Event::StandbyUnitChanged { name: "app".into(), state: UnitState::Failed });
        lab.settle();
        lab.pass(wait - 1);
        let failed = ("failed".to_owned(), Some("unit-failed".to_owned()));
        assert_eq!(shown(&lab), BTreeMap::from([("n2".into(), failed), ("n3".into(), active())]));
        lab.pass(1);
        assert_eq!(shown(&lab)["n2"], active());
    }
    assert_eq!(since(&lab, from), ["2 start standby of app"; 3]);
}

#[test]
fn a_standby_unit_that_cannot_be_stopped_sends_the_service_elsewhere() {
    let mut lab = lab();
    lab.slow.extend([(2, Slow::StopStandby), (3, Slow::StopStandby)]);
    lab.kill(1);
    lab.pass(10_000);
    lab.finish(Slow::StopStandby, Err("stop-failed".into()));
    assert_eq!(running(&lab), [(2, STANDBY), (3, UNIT)]);
    assert_eq!(shown(&lab), BTreeMap::from([("n2".into(), ("failed".into(), Some("stop-failed".into())))]));
    // Once it has stopped, the node has a standby unit again, and can take the service.
    lab.pass(1000);
    assert_eq!(shown(&lab), BTreeMap::from([("n2".into(), active())]));
    move_to(&mut lab, 1, 2);
    assert_eq!(running(&lab), [(2, UNIT), (3, STANDBY)]);
}

#[test]
fn the_status_says_why_a_service_starts_nowhere() {
    let mut lab = lab();
    lab.propose(1, 1, Command::SetStandby { node: 3, standby: true });
    lab.slow.insert((2, Slow::StopStandby));
    lab.kill(1);
    lab.pass(10_000);
    lab.finish(Slow::StopStandby, Err("stop-failed".into()));
    let service = lab.nodes[&3].status().services.remove(0);
    assert_eq!(
        (service.state.as_str(), service.problem.as_ref()),
        ("failed", Some(&ResourceProblem::StandbyUnitRuns))
    );
    lab.pass(1000);
    assert_eq!(running(&lab), [(2, UNIT)]);
}

#[test]
fn a_daemon_leaves_once_its_standby_unit_has_stopped() {
    let mut lab = lab();
    lab.slow.insert((2, Slow::StopStandby));
    lab.tell(2, Event::Shutdown);
    lab.settle();
    lab.pass(1000);
    assert!(lab.left.is_empty());
    lab.finish(Slow::StopStandby, Ok(()));
    assert_eq!(lab.left, [2].into());
}

#[test]
fn a_change_of_the_configuration_stops_the_old_standby_unit() {
    let mut lab = lab();
    let state = lab.nodes[&1].state().clone();
    let mut configured = state.configured();
    configured.services.get_mut("app").unwrap().standby_unit = Some("cache.service".into());
    lab.propose(1, 1, Command::Configure { revision: state.revision, configured: Box::new(configured) });
    assert_eq!(running(&lab), [(1, UNIT), (2, "cache.service"), (3, "cache.service")]);
    lab.propose(1, 2, Command::RemoveService { name: "app".into() });
    assert!(running(&lab).is_empty(), "{:?}", lab.done);
}

#[derive(Debug, Clone)]
enum Op {
    Split(NodeId),
    Join,
    Kill(NodeId),
    Start(NodeId),
    Move(NodeId),
    Standby(NodeId, bool),
    Maintenance(bool),
    /// From now on these actions wait until they are told to end, well or not.
    Slow(NodeId, Slow),
    Finish(Slow, bool),
    UnitDies(NodeId),
    StandbyUnitDies(NodeId),
    Pass(u64),
}

fn op() -> impl Strategy<Value = Op> {
    let node = || 1..=3_u32;
    let slow = || prop::sample::select(vec![Slow::Start, Slow::Stop, Slow::StopStandby]);
    prop_oneof![
        2 => node().prop_map(Op::Split),
        2 => Just(Op::Join),
        1 => node().prop_map(Op::Kill),
        2 => node().prop_map(Op::Start),
        4 => node().prop_map(Op::Move),
        2 => (node(), any::<bool>()).prop_map(|(node, on)| Op::Standby(node, on)),
        1 => any::<bool>().prop_map(Op::Maintenance),
        3 => (node(), slow()).prop_map(|(node, slow)| Op::Slow(node, slow)),
        4 => (slow(), prop::bool::weighted(0.7)).prop_map(|(slow, well)| Op::Finish(slow, well)),
        1 => node().prop_map(Op::UnitDies),
        1 => node().prop_map(Op::StandbyUnitDies),
        4 => prop::sample::select(vec![1, 100, 1000, 8000]).prop_map(Op::Pass),
    ]
}

fn apply(lab: &mut Lab, op: Op, request: u64) {
    let name = || "app".to_owned();
    match op {
        Op::Split(node) => {
            let others: Vec<NodeId> = (1..=3).filter(|id| *id != node).collect();
            lab.form(&others);
            lab.form(&[node]);
        }
        Op::Join => lab.form(&[1, 2, 3]),
        Op::Kill(node) => {
            lab.kill(node);
            lab.waiting.retain(|(id, ..)| *id != node);
        }
        Op::Start(node) if !lab.nodes.contains_key(&node) => {
            lab.start(node);
            report_units(lab);
        }
        Op::Start(_) => {}
        Op::Move(node) => {
            lab.tell(1, Event::Move { request, to: Some(node), names: [name()].into() });
            lab.settle();
        }
        Op::Standby(node, standby) => {
            lab.propose(2, request, Command::SetStandby { node, standby });
        }
        Op::Maintenance(on) => lab.propose(2, request, Command::SetMaintenance { on, until: None }),
        Op::Slow(node, slow) => drop(lab.slow.insert((node, slow))),
        Op::Finish(slow, true) => lab.finish(slow, Ok(())),
        Op::Finish(slow, false) => lab.finish(slow, Err("stop-failed".into())),
        Op::UnitDies(id) => unit_dies(lab, id, UNIT),
        Op::StandbyUnitDies(id) => unit_dies(lab, id, STANDBY),
        Op::Pass(ms) => lab.pass(ms),
    }
}

fn unit_dies(lab: &mut Lab, id: NodeId, unit: &str) {
    // The start of a unit that dies meanwhile does not succeed.
    let is_starting = lab.waiting.iter().any(|(node, slow, _)| (*node, *slow) == (id, Slow::Start));
    if !is_starting && lab.units.get_mut(&id).and_then(|units| units.remove(unit)).is_some() {
        let (name, state) = ("app".to_owned(), UnitState::Failed);
        let event = match unit == STANDBY {
            true => Event::StandbyUnitChanged { name, state },
            false => Event::UnitChanged { name, state },
        };
        lab.tell(id, event);
        lab.settle();
    }
}

/// As [`Lab::pass`], from one deadline to the next.
pub(super) fn pass_quickly(lab: &mut Lab, ms: u64) {
    let end = lab.now_ms + ms;
    while lab.now_ms < end {
        let until = |(id, cluster): (&NodeId, &Cluster)| Some(cluster.poll_timeout()?.0 - lab.clock(*id));
        let next = lab.nodes.iter().filter_map(until).min();
        let next = next.map_or(ms, |wait| u64::try_from(wait.as_millis()).unwrap());
        lab.now_ms = (lab.now_ms + next.max(1)).min(end) - 1;
        lab.pass(1);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn no_node_ever_runs_both_units_and_in_the_end_every_node_runs_one(
        ops in prop::collection::vec(op(), 1..30),
    ) {
        let mut lab = lab();
        for (request, op) in (1000..).zip(ops) {
            apply(&mut lab, op, request);
        }
        for slow in [Slow::Start, Slow::Stop, Slow::StopStandby] {
            lab.finish(slow, Ok(()));
        }
        lab.form(&[1, 2, 3]);
        for id in 1..=3 {
            apply(&mut lab, Op::Start(id), 0);
        }
        lab.pass(100);
        lab.propose(1, 1, Command::SetMaintenance { on: false, until: None });
        for id in 1..=3 {
            lab.propose(1, 1 + u64::from(id), Command::SetStandby { node: id, standby: false });
        }
        // Failures have expired by then, and everything was tried again.
        pass_quickly(&mut lab, 200_000);
        let running = running(&lab);
        let nodes: Vec<NodeId> = running.iter().map(|(id, _)| *id).collect();
        prop_assert_eq!(&nodes, &[1, 2, 3], "{:?}: {:?}", &running, &lab.done);
        let holders = running.iter().filter(|(_, unit)| *unit == UNIT).count();
        prop_assert_eq!(holders, 1, "{:?}", &running);
    }
}

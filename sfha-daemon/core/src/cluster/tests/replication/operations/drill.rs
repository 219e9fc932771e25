//! A drill of the group that runs on node 2.

use sfha_proto::drill::TrialOutcome::{self, NotReady, NotTried, Worked};

use super::*;
use crate::agreement::condition::{Condition, Proof};
use crate::cluster::tests::services::unit;
use crate::event::UnitState;

fn drill(service: Service) -> Scene {
    let plan = |core: &crate::Cluster| {
        operation::plan_drill(core.state(), &core.status(), &["db".into()].into()).unwrap()
    };
    Scene::new(lab(service), |core| (Task::Drill(plan(core)), None))
}

/// Plays the drill to its end, and returns the outcomes of its trials. The service proves itself wherever it runs,
/// except on the `broken` node, where it dies. A slow start fails.
fn play(scene: &mut Scene, broken: Option<NodeId>) -> Vec<TrialOutcome> {
    for _ in 0..300 {
        scene.run(1);
        if scene.shown().has_ended() {
            return scene.shown().trials.into_iter().map(|it| it.outcome).collect();
        }
        if !scene.lab.waiting.is_empty() {
            scene.lab.finish(Slow::Start, Err(ResourceProblem::StartFailed));
        }
        for node in scene.lab.holders("db") {
            if broken == Some(node) {
                unit(&mut scene.lab, node, "db", UnitState::Failed);
            } else {
                let condition = Condition {
                    proofs: [("db".into(), Proof { at: 1, lasts: true })].into(),
                    ..Condition::default()
                };
                scene.lab.tell(node, Event::Condition { condition: Box::new(condition) });
            }
        }
    }
    panic!("{:?} {:?}", scene.steps, scene.core().status());
}

fn starts(scene: &Scene) -> String {
    scene.lab.done.iter().filter_map(|it| it.strip_suffix(" promote db")).collect()
}

#[test]
fn a_drill_stays_on_each_node_until_the_service_has_proven_itself_and_returns() {
    let mut scene = drill(application("/srv/a"));
    scene.run(60);
    assert_eq!(scene.steps, ["move n1", "observe n1"]);
    assert_eq!(play(&mut scene, None), [Worked, Worked]);
    assert_eq!((scene.end(), starts(&scene).as_str()), (None, "1232"));
    assert_eq!(scene.core().status().services[0].proven_on.len(), 3);
}

#[test]
fn a_failure_brings_the_group_home_and_ends_the_drill() {
    for (critical, restarts) in [(false, 2), (true, 2), (true, 0)] {
        let mut scene = drill(Service { critical, restarts, ..application("/srv/a") });
        assert_eq!(play(&mut scene, Some(1)), [TrialOutcome::Failed, NotTried], "{critical} {restarts}");
        assert_eq!((scene.end(), scene.lab.holders("db")), (Some(TrialFailed), vec![2]));
    }
}

#[test]
fn a_node_that_is_not_ready_fails_the_drill_without_an_interruption() {
    let mut scene = drill(application("/srv/a"));
    let condition =
        Condition { lacks: [("db".into(), (Obstacle::NoImage, None))].into(), ..Condition::default() };
    scene.lab.tell(1, Event::Condition { condition: Box::new(condition) });
    scene.lab.pass(1000);
    assert_eq!(play(&mut scene, None), [NotReady, Worked]);
    assert_eq!((scene.end(), starts(&scene).as_str()), (Some(TrialFailed), "32"));
}

#[test]
fn after_a_fault_at_any_step_the_drill_ends_and_the_service_runs() {
    for (fault, when) in FAULTS.into_iter().flat_map(|fault| (0..12).map(move |when| (fault, when))) {
        let mut scene = drill(application("/srv/a"));
        scene.fault = Some((when, fault));
        let outcomes = play(&mut scene, None);
        let expected = if outcomes == [Worked, Worked] { None } else { Some(TrialFailed) };
        let end = scene.end();
        assert!(
            end == expected || (fault == Fault::NodeLost(2) && end == Some(NotReturned)),
            "{fault:?} {when}"
        );
        assert_eq!(scene.lab.holders("db").len(), 1, "{fault:?} {when}");
    }
}

#[test]
fn a_service_that_stays_failed_at_home_soon_ends_the_drill() {
    let mut scene = drill(Service { with: vec!["a".into()], critical: false, ..Service::new("web.service") });
    let home = scene.lab.holders("db").pop();
    scene.run(5);
    scene.lab.slow.insert((home.unwrap(), Slow::Start));
    assert_eq!(play(&mut scene, None), [Worked, NotTried]);
    assert_eq!(scene.shown().problem, Some(NotReturned));
}

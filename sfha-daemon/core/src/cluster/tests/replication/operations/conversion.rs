//! The service `docker`, here named `db`, takes the place of the project `app`.

use super::*;
use crate::config::{compose, docker};
use crate::state::operation::{Conversion, ConversionStep};

fn conversion() -> Scene {
    let mut lab = Lab::new(3);
    let service = Box::new(Service { unit: compose::unit("/srv/a").unwrap(), ..application("/srv/a") });
    lab.propose(1, 1, Command::AddService { name: "app".into(), service, check: None });
    lab.pass(10_000);
    let task = Conversion {
        node: 2,
        replaced: ["app".into()].into(),
        command: Box::new(add(Service { unit: docker::UNIT.into(), ..application("/srv") })),
        projects: Vec::new(),
        step: ConversionStep::Precopy(Precopy::default()),
    };
    // The precopy is nearly done.
    Scene { precopied: 8, ..Scene::new(lab, |_| (Task::Convert(task), None)) }
}

impl Scene {
    /// The services, and the orders that have created or started the project's containers.
    fn outcome(&self) -> (String, String) {
        let mut orders = self.lab.done.clone();
        orders.retain(|it| it.starts_with("create") || it.starts_with("start"));
        orders.dedup();
        (self.core().state().services.keys().cloned().collect(), orders.join(", "))
    }

    fn run_until(&mut self, step: &str) {
        while self.steps.last().is_none_or(|it| it != step) {
            assert!(!self.shown().has_ended(), "{:?}", self.steps);
            self.run(1);
        }
    }
}

#[test]
fn a_converted_project_is_only_started_by_the_new_service() {
    let mut scene = conversion();
    assert_eq!((scene.end(), scene.outcome()), (None, ("db".into(), "create 1".into())));
    assert_eq!(scene.lab.holders("db"), [2]);
}

#[test]
fn whatever_interrupts_a_conversion_the_project_has_a_service_or_is_started() {
    for fault in FAULTS {
        for moment in 0.. {
            let mut scene = Scene { fault: Some((moment, fault)), ..conversion() };
            scene.run(300);
            if scene.fault.is_some() {
                break;
            } else if !scene.shown().has_ended() {
                assert_eq!(fault, Fault::NodeLost(2), "{:?}", scene.steps);
                scene.lab.form(&[1, 2, 3]);
                scene.lab.start(2);
                scene.run(300);
            }
            let (services, orders) = scene.outcome();
            let expected = match scene.shown().problem {
                None => ("db", "create 1"),
                Some(NotConverted) => ("", "create 1, start 1"),
                Some(_) => ("app", ""),
            };
            assert!(scene.shown().has_ended());
            assert_eq!(
                (services.as_str(), orders.as_str()),
                expected,
                "{fault:?} at {moment}: {:?}",
                scene.steps
            );
        }
    }
}

#[test]
fn a_project_starts_without_sfha_if_the_new_service_is_refused_in_the_pause() {
    let mut scene = conversion();
    scene.lab.slow.insert((2, Slow::Stop));
    scene.run_until("hand-back n2");
    scene.lab.propose(1, 2, add(Service::new("other.service")));
    scene.lab.on.clear();
    scene.lab.finish(Slow::Stop, Ok(()));
    assert_eq!((scene.end(), scene.outcome().1), (Some(NotConverted), "create 1, start 1".into()));
}

//! Operations on real cores, with a fault before and after each of their orders.

mod conversion;
mod drill;

use sfha_proto::Failure;
use sfha_proto::operation::OperationProblem::{self, *};
use sfha_proto::operation::{OperationStatus, OperationStep, Transfer};
use sfha_proto::replication::CopyWarning;
use sfha_proto::volume::VolumeStatus;

use super::volumes::application;
use super::*;
use crate::cluster::tests::harness::add_vip;
use crate::config::volume::Size;
use crate::operation::{self, Order, Runner, begin_restore, begin_rolling};
use crate::state::operation::{Addition, Change, Precopy, Task};

const TICK_MS: u64 = 500;

/// The position of a copy that has the restored files.
const RESTORED: u64 = 100;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Fault {
    DaemonRestarts(NodeId),
    NodeLost(NodeId),
    PowerCut,
}

/// Node 1 is the coordinator, and node 2 the primary.
const FAULTS: [Fault; 6] = [
    Fault::DaemonRestarts(1),
    Fault::DaemonRestarts(2),
    Fault::NodeLost(1),
    Fault::NodeLost(2),
    Fault::NodeLost(3),
    Fault::PowerCut,
];

/// Plays the part of the daemons.
struct Scene {
    lab: Lab,
    runner: Runner,
    requests: u64,
    steps: Vec<String>,
    /// The fault, and how many beginnings and ends of orders pass before it strikes.
    fault: Option<(usize, Fault)>,
    restore_result: Result<(), Failure>,
    are_copies_fed: bool,
    /// The bytes that a precopy has copied, out of ten. Each request for its progress adds one.
    precopied: u64,
}

impl Scene {
    fn new(mut lab: Lab, task: impl FnOnce(&crate::Cluster) -> (Task, Option<Command>)) -> Self {
        lab.done.clear();
        let change = operation::begin(lab.nodes[&1].state(), "db", None, None, task(&lab.nodes[&1])).unwrap();
        let (runner, steps, fault) = Default::default();
        let mut scene = Self {
            lab,
            runner,
            requests: 100,
            steps,
            fault,
            restore_result: Ok(()),
            are_copies_fed: true,
            precopied: 0,
        };
        scene.carry_out(Order::Record(Box::new(change))).unwrap();
        scene
    }

    fn restore_in(lab: Lab) -> Self {
        Self::new(lab, |core| begin_restore(core.state(), "db", 2, "old".into()).unwrap())
    }

    fn restore() -> Self {
        Self::restore_in(lab(application("/srv/a")))
    }

    fn rolling() -> Self {
        Self::new(lab(service(&[], 1)), |core| begin_rolling(core, "db").unwrap())
    }

    fn addition_in(lab: Lab) -> Self {
        let command = Box::new(add(Service { with: vec!["c".into()], ..Service::new("web.service") }));
        Self::new(lab, |_| {
            (
                Task::Add(Addition {
                    vip: Some("c".into()),
                    command,
                    origins: [].into(),
                    precopy: None,
                    follows: None,
                }),
                Some(add_vip("c", 102)),
            )
        })
    }

    fn core(&self) -> &crate::Cluster {
        self.lab.nodes.values().next().unwrap()
    }

    fn shown(&self) -> OperationStatus {
        self.core().status().operations.remove(0)
    }

    fn carry_out(&mut self, order: Order) -> Result<(), Failure> {
        self.requests += 1;
        let request = self.requests;
        let event = match order {
            Order::Record(change) => Event::Propose { request, command: Command::Operation { change } },
            Order::Precopy { .. } | Order::PrecopyBoth(_) => {
                self.precopied += 1;
                let transfer = Transfer { bytes: self.precopied, total_bytes: 10, elapsed_ms: 1 };
                self.runner.precopied(Precopy {
                    nodes: (self.precopied < 10).then_some(2).into_iter().collect(),
                    transfer,
                });
                return Ok(());
            }
            Order::Resume { .. } => {
                assert!(self.lab.holders("db").is_empty() && self.lab.done.contains(&"2 Release db".into()));
                self.lab.done.push("resume".into());
                return Ok(());
            }
            Order::CreateContainers { units, starts } => {
                let state = self.core().state();
                assert!(self.lab.holders("app").is_empty() && !state.services.contains_key("app"));
                assert!(state.retired.get("app").is_none_or(|it| !it.nodes.contains(&2)));
                self.lab.done.push(format!("{} {}", if starts { "start" } else { "create" }, units.len()));
                return Ok(());
            }
            Order::Move { names, to } => {
                let to = self.core().state().node_id(&to);
                self.lab
                    .tell(self.core().me(), Event::Move { request, to, names: names.into_iter().collect() });
                self.lab.settle();
                return Ok(());
            }
            Order::MovePrimary => Event::Move { request, to: None, names: ["db".into()].into() },
            Order::RestartPrimary => Event::Restart { request, name: "db".into() },
            Order::Restore { node, .. } => {
                assert_eq!(
                    (self.lab.holders("db"), self.core().state().copies["db"].primary),
                    (vec![], node)
                );
                return self.restore_result.clone().map(|()| self.lab.copies.of(node).number = RESTORED);
            }
        };
        self.lab.tell(self.core().me(), event);
        self.lab.settle();
        while !self.lab.answers.contains_key(&request) {
            self.lab.pass(TICK_MS);
        }
        self.lab.answers[&request].clone().map(drop)
    }

    /// Brings about the fault if it is due, and returns whether it was.
    fn strike(&mut self) -> bool {
        let Some((_, fault)) =
            self.fault.take_if(|(left, _)| std::mem::replace(left, left.saturating_sub(1)) == 0)
        else {
            return false;
        };
        match fault {
            Fault::DaemonRestarts(node) => {
                self.lab.kill(node);
                self.lab.start(node);
            }
            Fault::NodeLost(node) => {
                self.lab.form(&Vec::from_iter((1..=3).filter(|it| *it != node)));
                self.lab.nodes.remove(&node);
                self.lab.on.remove(&node);
            }
            Fault::PowerCut => {
                self.lab.nodes.clear();
                self.lab.on.clear();
                self.lab.form(&[1, 2, 3]);
                (1..=3).for_each(|node| self.lab.start(node));
            }
        }
        self.runner = Runner::default();
        true
    }

    fn next_order(&mut self) -> Option<Order> {
        let operation = self.lab.nodes.values().next()?.state().operations.get("db")?;
        let own = self.lab.nodes.values().find(|it| operation::is_run_by(it, operation));
        let core = own.or(self.lab.nodes.values().next())?;
        self.runner.next(core, "db", core.state().operations.get("db")?, self.lab.clock(core.me()))
    }

    /// Runs until the operation ends, but for at most `seconds`.
    fn run(&mut self, seconds: u64) {
        for _ in 0..seconds * 1000 / TICK_MS {
            let shown = self.shown();
            self.steps.push(format!("{} {}", shown.step, shown.nodes.join(" ")).trim().to_owned());
            self.steps.dedup();
            if shown.has_ended() {
                return;
            }
            if let Some(order) = self.next_order()
                && !self.strike()
            {
                let result = self.carry_out(order);
                self.runner.answered(result);
                self.strike();
                continue;
            }
            self.lab.pass(TICK_MS);
            if let Some(holder) = self.lab.holders("db").pop().filter(|_| self.are_copies_fed) {
                let number = self.lab.copies.of(holder).number;
                self.lab.nodes.keys().for_each(|node| self.lab.copies.of(*node).number = number);
            }
        }
    }

    /// Runs the operation to its end, and gives the service time to start. Returns the operation's problem, if any.
    fn end(&mut self) -> Option<OperationProblem> {
        self.run(300);
        assert!(self.shown().has_ended(), "{:?} {:?}", self.steps, self.core().status());
        for _ in 0..60 {
            if self.lab.holders("db").is_empty() {
                self.lab.pass(1000);
            }
        }
        self.shown().problem
    }

    fn runs_restored(&mut self) -> bool {
        let [holder] = self.lab.holders("db")[..] else {
            panic!("the service is down after {:?}", self.steps)
        };
        self.lab.copies.of(holder).number == RESTORED
    }

    fn has_restarted(&self, node: NodeId) -> bool {
        self.lab.done.contains(&format!("{node} Start db"))
    }
}

fn with_each_fault(begin: fn() -> Scene, check: fn(&mut Scene, Fault, Option<OperationProblem>)) {
    for fault in FAULTS {
        for moment in 0.. {
            let mut scene = Scene { fault: Some((moment, fault)), ..begin() };
            let problem = scene.end();
            println!("{fault:?} at {moment}: {:?} {problem:?}", scene.steps);
            if scene.fault.is_some() {
                assert!(moment >= 2 && problem.is_none());
                break;
            }
            check(&mut scene, fault, problem);
        }
    }
}

#[test]
fn a_restore_only_fails_if_its_primary_is_lost_and_never_leaves_the_service_stopped() {
    with_each_fault(Scene::restore, |scene, fault, problem| {
        assert!(scene.core().state().stopped.is_empty());
        // The service waits for a primary that is known to be ahead of all others.
        if fault == Fault::NodeLost(2) && scene.lab.holders("db").is_empty() {
            scene.lab.form(&[1, 2, 3]);
            scene.lab.start(2);
            scene.end();
            assert!(scene.runs_restored());
        }
        match (problem, scene.runs_restored()) {
            (None, true) => {}
            (Some(PrimaryLost), false) | (Some(Unconfirmed), _) => {
                assert!(matches!(fault, Fault::NodeLost(2) | Fault::DaemonRestarts(2) | Fault::PowerCut))
            }
            other => panic!("{other:?}"),
        }
    });
}

#[test]
fn a_restore_waits_for_the_stop_and_for_a_copy_and_is_then_forgotten() {
    let mut lab = lab(application("/srv/a"));
    lab.slow.insert((2, Slow::Stop));
    let mut scene = Scene { are_copies_fed: false, ..Scene::restore_in(lab) };
    scene.run(10);
    assert_eq!(scene.steps, ["stop n2"]);
    scene.lab.finish(Slow::Stop, Ok(()));
    scene.lab.on.get_mut(&2).unwrap().remove("db");
    scene.run(20);
    assert_eq!(scene.steps, ["stop n2", "restore n2", "start n2", "replicate"]);
    scene.are_copies_fed = true;
    assert_eq!((scene.end(), scene.next_order()), (None, None));
    scene.lab.pass(60_000);
    scene.next_order().map(|forget| scene.carry_out(forget)).unwrap().unwrap();
    assert!(scene.core().state().operations.is_empty());
}

#[test]
fn a_restore_is_not_done_while_only_a_copy_that_cannot_take_over_has_the_files() {
    let mut service = application("/srv/a");
    service.replicas.as_mut().unwrap().async_nodes = vec!["n3".into()];
    let mut scene = Scene { are_copies_fed: false, ..Scene::restore_in(lab(service)) };
    // A copy stays in sync if it has started before the application.
    scene.lab.slow.insert((2, Slow::Start));
    scene.run(10);
    scene.lab.finish(Slow::Start, Ok(()));
    scene.lab.copies.of(3).number = RESTORED;
    scene.run(10);
    assert_eq!(scene.core().state().copies["db"].in_sync, [1, 2].into());
    assert_eq!((scene.steps.last().unwrap().as_str(), scene.shown().has_ended()), ("replicate", false));
    scene.lab.copies.of(1).number = RESTORED;
    assert_eq!(scene.end(), None);
}

#[test]
fn a_restore_succeeds_although_its_vip_has_moved_to_another_node() {
    let mut scene = Scene { fault: Some((0, Fault::DaemonRestarts(2))), ..Scene::restore() };
    assert_eq!((scene.end(), scene.runs_restored()), (None, true));
}

#[test]
fn a_refused_restore_starts_the_service_again_even_after_a_maintenance() {
    let mut scene = Scene { restore_result: Err(ErrorCode::VolumeFailed.into()), ..Scene::restore() };
    scene.lab.propose(1, 2, Command::SetMaintenance { on: true, until: None });
    scene.run(60);
    scene.lab.propose(1, 3, Command::SetMaintenance { on: false, until: None });
    assert_eq!((scene.end(), scene.runs_restored()), (Some(Refused), false));
    assert_eq!(scene.shown().error, scene.restore_result.err());
}

#[test]
fn a_restore_respects_an_operators_stop_and_start() {
    let set_stopped = |stopped| Command::SetStopped { name: "db".into(), stopped };
    let mut lab = lab(application("/srv/a"));
    lab.propose(1, 2, set_stopped(true));
    let mut scene = Scene::restore_in(lab);
    assert_eq!(
        (scene.end(), scene.lab.holders("db"), scene.lab.copies.of(2).number),
        (None, vec![], RESTORED)
    );

    let mut scene = Scene::restore();
    scene.lab.propose(1, 2, set_stopped(false));
    assert_eq!((scene.end(), scene.runs_restored()), (Some(Cancelled), false));
}

#[test]
fn a_second_operation_a_late_step_and_a_backup_change_nothing() {
    let mut scene = Scene::restore();
    let mut state = scene.core().state().clone();
    let (first, task) = (state.operations.get("db"), begin_restore(&state, "db", 2, "other".into()).unwrap());
    assert_eq!(
        operation::begin(&state, "db", first, None, task).unwrap_err().code,
        ErrorCode::OperationRunning
    );
    assert_eq!(scene.end(), None);
    let command = Some(Command::SetStopped { name: "db".into(), stopped: true });
    let late = Change {
        service: "db".into(),
        after: first.map(|it| it.version),
        operation: first.cloned(),
        command,
    };
    assert!(scene.carry_out(Order::Record(Box::new(late))).is_err() && scene.runs_restored());
    state.distrust_copies();
    assert!(state.operations.is_empty());
}

#[test]
fn all_copies_restart_unless_a_node_stays_away() {
    with_each_fault(Scene::rolling, |scene, fault, problem| {
        match problem {
            None => assert!((1..=3).all(|node| scene.has_restarted(node))),
            Some(problem) => assert!(matches!((problem, fault), (CopyDown, Fault::NodeLost(_)))),
        }
        assert_eq!(scene.lab.holders("db").len(), 1);
    });
}

#[test]
fn no_copy_that_works_restarts_while_another_is_down() {
    // The fault strikes once the first replica has restarted.
    let mut scene = Scene { fault: Some((4, Fault::NodeLost(1))), ..Scene::rolling() };
    assert_eq!((scene.end(), scene.has_restarted(2)), (Some(CopyDown), false));
    assert_eq!(scene.steps, ["settings", "restart-replica n1", "restart-replica n3", "failed n1"]);
}

#[test]
fn the_primarys_settings_decide_the_order_of_the_restarts() {
    let replicas = "settings, restart-replica n1, restart-replica n3";
    for (warning, steps) in [
        ("restart-pending", format!("{replicas}, move-primary n2, catch-up, done")),
        ("lowering-pending", format!("{replicas}, restart-primary n2, {replicas}, catch-up, done")),
        ("bad-lines", "settings, failed n2".to_owned()),
    ] {
        let mut scene = Scene::rolling();
        scene.lab.copies.of(2).warnings.push(CopyWarning::parse(warning));
        scene.end();
        assert_eq!(scene.steps.join(", "), steps);
    }
}

#[test]
fn no_replica_restarts_before_all_have_the_settings() {
    for (last, problem) in [("new", None), ("old", Some(SettingsMissing))] {
        let mut scene = Scene::rolling();
        for (node, carried) in [(1, "new"), (2, "new"), (3, "old")] {
            scene.lab.copies.of(node).carried = Some(carried.into());
        }
        scene.run(20);
        assert_eq!(scene.steps, ["settings"]);
        scene.lab.copies.of(3).carried = Some(last.into());
        assert_eq!(scene.end(), problem);
    }
}

#[test]
fn a_service_and_its_vip_are_added_both_or_neither() {
    let check = |scene: &mut Scene, _, problem: Option<OperationProblem>| {
        assert_eq!(
            ["c", "db"].map(|name| scene.lab.holders(name).len()),
            [usize::from(problem.is_none()); 2]
        );
    };
    with_each_fault(|| Scene::addition_in(Lab::new(3)), check);

    let mut on_standby = Lab::new(3);
    (1..=3).for_each(|node| on_standby.propose(1, node.into(), Command::SetStandby { node, standby: true }));
    for (lab, problem) in [(on_standby, NoAddress), (lab(service(&[], 1)), Refused)] {
        let mut scene = Scene::addition_in(lab);
        assert_eq!((scene.end(), scene.core().state().vips.contains_key("c")), (Some(problem), false));
    }
}

#[test]
fn every_node_shows_which_copies_have_yet_to_grow() {
    let (mut lab, size_bytes) = (lab(application("/srv/a")), 1 << 40);
    lab.propose(1, 2, Command::GrowVolume { name: "db".into(), size: Size(size_bytes) });
    for (node, size_bytes) in [(2, size_bytes), (3, 1)] {
        lab.copies.of(node).volume = Some(Box::new(VolumeStatus { size_bytes, ..VolumeStatus::default() }));
    }
    lab.pass(10_000);
    for core in lab.nodes.values() {
        let shown = core.status().operations.remove(0);
        assert_eq!((shown.step, shown.nodes), (OperationStep::Grow, vec!["n3".to_owned()]));
    }
}

#[test]
fn an_import_stays_in_the_status_while_its_source_is_away() {
    let mut lab = Lab::new(3);
    lab.kill(2);
    lab.propose(1, 1, add(application("/srv/a")));
    let shown = lab.nodes[&3].status().operations.remove(0);
    assert_eq!((shown.step, shown.nodes), (OperationStep::Import, vec!["n2".to_owned()]));
}

#[test]
fn a_service_is_only_removed_once_its_precopy_is_ready_whichever_daemon_ends() {
    for fault in [2, 11].into_iter().flat_map(|moment| FAULTS.map(|it| Some((moment, it)))).chain([None]) {
        let mut scene = Scene::new(lab(application("/srv/a")), |_| (Task::Remove(Precopy::default()), None));
        scene.fault = fault;
        scene.run(7);
        assert!(scene.core().state().services.contains_key("db"), "{fault:?}");
        assert!(fault.is_some() || (scene.shown().percent > Some(0) && scene.lab.holders("db") == [2]));
        assert_eq!((scene.end(), scene.precopied), (None, 10), "{fault:?}");
        assert!(scene.core().state().services.is_empty());
    }
}

#[test]
fn a_cancelled_removal_leaves_the_service_running() {
    let mut scene = Scene::new(lab(application("/srv/a")), |_| (Task::Remove(Precopy::default()), None));
    scene.run(4);
    let state = scene.core().state().clone();
    scene
        .carry_out(Order::Record(Box::new(operation::cancel(&state, "db", &state.operations["db"]))))
        .unwrap();
    assert_eq!((scene.end(), scene.lab.holders("db")), (Some(Cancelled), vec![2]));
}

#[test]
fn a_queued_service_is_only_added_once_what_it_needs_runs() {
    for (starts, problem) in [(true, None), (false, Some(NoDependency))] {
        let mut lab = Lab::new(3);
        lab.slow.insert((1, Slow::Start));
        let service = Box::new(Service::new("files.service"));
        lab.propose(1, 1, Command::AddService { name: "files".into(), service, check: None });
        let command = Box::new(add(Service { with: vec!["files".into()], ..Service::new("web.service") }));
        let task =
            Addition { vip: None, command, origins: [].into(), precopy: None, follows: Some("files".into()) };
        let mut scene = Scene::new(lab, |_| (Task::Add(task), None));
        scene.run(60);
        assert_eq!(scene.steps, ["queued"]);
        if starts {
            scene.lab.finish(Slow::Start, Ok(()));
        }
        assert_eq!((scene.end(), scene.core().state().services.contains_key("db")), (problem, starts));
    }
}

#[test]
fn a_removed_project_only_resumes_on_its_last_holder_once_it_has_its_files_back() {
    for (is_lost, problem) in [(false, None), (true, Some(NotResumed))] {
        let project =
            Service { unit: crate::config::compose::unit("/srv/a").unwrap(), ..application("/srv/a") };
        let mut scene = Scene::new(lab(project), |_| (Task::Remove(Precopy::default()), None));
        scene.lab.slow.insert((2, Slow::Stop));
        scene.run(60);
        assert_eq!(scene.steps.last().unwrap(), "resume n2");
        if is_lost {
            scene.fault = Some((0, Fault::NodeLost(2)));
            scene.strike();
        } else {
            scene.lab.on.clear();
            scene.lab.finish(Slow::Stop, Ok(()));
        }
        assert_eq!((scene.end(), scene.lab.done.contains(&"resume".into())), (problem, !is_lost));
    }
}

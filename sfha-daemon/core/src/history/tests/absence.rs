//! `n2`, which has the VIP, is away; `n1` stays.

use super::*;
use crate::history::absence::{Answers, MAX_FETCHED, Witnesses, fetched_epoch, is_missed};

type Changes = Vec<(&'static str, Value)>;

fn vip(holder: Option<&str>) -> Changes {
    let state = if holder.is_some() { "active" } else { "stopped" };
    vec![("/vips/0/state", json!(state)), ("/vips/0/holder", json!(holder))]
}

fn phase(phase: &str, epoch: u64) -> Changes {
    vec![
        ("/phase", json!(phase)),
        ("/quorum/quorate", json!(phase != "inquorate")),
        ("/state/epoch", json!(epoch)),
    ]
}

fn n2_online(is: bool) -> Changes {
    vec![("/nodes/1/online", json!(is))]
}

fn others_online(are: bool) -> Changes {
    vec![("/nodes/0/online", json!(are)), ("/nodes/2/online", json!(are))]
}

impl Scene {
    fn of_n2() -> Self {
        let mut scene = Self { tracker: Tracker::new("n2", 100), ..Self::new() };
        assert_eq!(scene.after(0, &[("/node", json!("n2"))]), []);
        scene
    }

    fn steps(&mut self, steps: &[(u64, &[Changes])]) -> Vec<HistoryEvent> {
        steps.iter().flat_map(|(ms, changes)| self.after(*ms, &changes.concat())).collect()
    }

    fn cluster_status(&self) -> ClusterStatus {
        serde_json::from_value(self.status.clone()).unwrap()
    }

    /// As `n1` sees an absence that begins in this epoch.
    fn n2_goes_and_returns(&mut self, epoch: u64, holder: &str) -> Vec<HistoryEvent> {
        self.steps(&[
            (10_000, &[n2_online(false), phase("synchronising", epoch)]),
            (20, &[phase("operational", epoch + 1), vip(None)]),
            (80, &[vip(Some(holder))]),
            (5700, &[n2_online(true), phase("operational", epoch + 2)]),
        ])
    }
}

fn missed(history: &[HistoryEvent], node: &str, after: Option<u64>) -> Vec<HistoryEvent> {
    history.iter().filter(|event| is_missed(event, node, after)).cloned().collect()
}

/// The answers to a node that has asked in that epoch.
fn asked_in(epoch: u64, events: Vec<Vec<HistoryEvent>>) -> Answers {
    let (mut scene, mut witnesses) = (Scene::of_n2(), Witnesses::default());
    scene.after(0, &phase("operational", epoch));
    witnesses.take(&scene.cluster_status());
    witnesses.answered(events)
}

#[test]
fn a_node_that_was_cut_off_gets_the_duration_that_it_could_not_know_and_no_duplicates() {
    let witness = Scene::new().n2_goes_and_returns(1, "n3");
    let mut scene = Scene::of_n2();
    let own = scene.steps(&[
        (10_000, &[others_online(false), phase("synchronising", 1)]),
        (1, &[phase("inquorate", 1), vip(None)]),
        (5800, &[others_online(true), phase("operational", 2), vip(Some("n3"))]),
    ]);
    assert!(own.iter().all(|event| event.missed.is_none()), "the others have missed nothing: {own:#?}");
    let find = |kind| own.iter().find(|event| event.kind == kind).unwrap();
    assert_eq!(find(EventKind::VipMoved).duration_ms, None);
    assert_eq!(find(EventKind::QuorumRegained).duration_ms, Some(5800));

    let answer = missed(&witness, "n2", None);
    let fetched = scene.tracker.fetched(asked_in(3, vec![answer[..1].to_vec(), answer, Vec::new()]));
    assert_eq!(kinds(&fetched), [EventKind::NodeLost, EventKind::VipMoved, EventKind::NodeBack]);
    assert!(fetched.iter().all(|event| event.fetched && event.seen_by == "n1"));
    let first = own.last().unwrap().id + 1;
    assert_eq!(
        fetched.iter().map(|it| (it.id, it.chain)).collect::<Vec<_>>(),
        [0, 1, 2].map(|n| (first + n, first))
    );
    let moved = &fetched[1];
    assert_eq!((moved.duration_ms, moved.replaces), (Some(1200), Some(find(EventKind::VipMoved).id)));
    assert_eq!(moved.cause, Some(find(EventKind::VipLost).id));
}

#[test]
fn a_resource_that_returns_after_the_node_has_no_duration_either() {
    let events = Scene::of_n2().steps(&[
        (10_000, &[others_online(false), phase("inquorate", 1), vip(None)]),
        (5800, &[others_online(true), phase("operational", 2)]),
        (10, &[vip(Some("n2"))]),
        (10, &[vip(None)]),
        (10, &[vip(Some("n2"))]),
    ]);
    let served = events.iter().filter(|event| event.kind == EventKind::VipServed);
    let durations: Vec<bool> = served.map(|event| event.duration_ms.is_some()).collect();
    assert_eq!(durations, [false, true], "only the second interruption was seen whole");
}

#[test]
fn each_absence_is_fetched_once_and_only_by_the_node_that_was_away() {
    let mut witness = Scene::new();
    let first = witness.n2_goes_and_returns(1, "n3");
    let second = witness.n2_goes_and_returns(3, "n1");
    let between = witness.after(10, &[("/maintenance", json!(true))]);
    let all = [first.clone(), second.clone(), between].concat();
    assert_eq!(missed(&all, "n3", None), []);
    assert_eq!(missed(&all, "n2", None), [first.clone(), second.clone()].concat());
    let fetched = Tracker::new("n2", 0).fetched(asked_in(3, vec![first]));
    assert_eq!(missed(&all, "n2", fetched_epoch(fetched.iter())), second);
    let many = second.iter().cycle().take(MAX_FETCHED + 1).cloned().collect();
    assert_eq!(Tracker::new("n2", 0).fetched(asked_in(5, vec![many])).len(), MAX_FETCHED);
}

#[test]
fn an_answer_that_arrives_during_or_after_the_next_absence_doubles_and_hides_no_event() {
    let standby = || vec![("/nodes/1/standby", json!(true))];
    let maintenance = || vec![("/maintenance", json!(true))];
    let mut witness = Scene::new();
    let first = witness.n2_goes_and_returns(1, "n3");
    let second = witness.steps(&[
        (10, &[n2_online(false), phase("operational", 4)]),
        (10, &[standby()]),
        (10, &[maintenance()]),
        (10, &[n2_online(true), phase("operational", 5)]),
    ]);
    let own_steps = [
        [others_online(false), phase("inquorate", 3), vec![], vec![]],
        [others_online(true), phase("operational", 5), standby(), maintenance()],
    ];
    for (written, own_before) in (0..=second.len()).flat_map(|n| (0..=2).map(move |own| (n, own))) {
        let case = format!("an answer with {written} events of the next absence, after {own_before} steps");
        let (mut scene, mut history) = (Scene::of_n2(), Vec::new());
        scene.after(10, &phase("operational", 3));
        for step in &own_steps[..own_before] {
            history.extend(scene.after(10, &step.concat()));
        }
        history.extend(scene.tracker.fetched(asked_in(3, vec![[&first, &second[..written]].concat()])));
        for step in &own_steps[own_before..] {
            history.extend(scene.after(10, &step.concat()));
        }
        let rest = missed(&[&first[..], &second].concat(), "n2", fetched_epoch(history.iter()));
        history.extend(scene.tracker.fetched(asked_in(5, vec![rest])));

        let is_shown = |event: &&HistoryEvent| history.iter().all(|it| it.replaces != Some(event.id));
        for kind in [EventKind::StandbyOn, EventKind::MaintenanceOn] {
            let shown = history.iter().filter(is_shown).filter(|event| event.kind == kind);
            assert_eq!(Vec::from_iter(shown.map(|event| &event.seen_by)), ["n1"], "{kind:?}: {case}");
        }
    }
}

/// A node is operational a moment before the epoch of its return begins.
#[test]
fn a_node_that_has_asked_too_early_asks_again_in_the_next_epoch() {
    let events = Scene::new().n2_goes_and_returns(1, "n3");
    for (epoch, wanted) in [(2, &[1, 3][..]), (3, &[])] {
        let (mut scene, mut witnesses) = (Scene::of_n2(), Witnesses::default());
        scene.after(10, &phase("operational", epoch));
        witnesses.take(&scene.cluster_status());
        witnesses.answered(vec![events.clone()]);
        assert!(!witnesses.observe(&scene.cluster_status()), "not before the epoch is over");
        scene.after(10, &phase("operational", epoch + 1));
        assert!(witnesses.observe(&scene.cluster_status()));
        assert_eq!(Vec::from_iter(witnesses.take(&scene.cluster_status())), wanted, "epoch {epoch}");
    }
}

#[test]
fn a_node_whose_daemon_is_stopping_misses_the_handover() {
    let mut scene = Scene::new();
    scene.tracker.departures.stopping = ["n2".to_owned()].into();
    assert_eq!(kinds(&missed(&scene.after(10, &vip(Some("n3"))), "n2", None)), [EventKind::VipMoved]);
}

#[test]
fn a_node_asks_those_that_it_has_met_since_it_last_asked() {
    let table: [(_, _, Option<&[u32]>); 5] = [
        ("nothing happens", vec![vec![]], None),
        ("no quorum", vec![n2_online(false), phase("inquorate", 1)], None),
        ("n2 goes", vec![n2_online(false), phase("operational", 2)], Some(&[])),
        ("n2 returns", vec![n2_online(false), n2_online(true)], Some(&[2])),
        ("this node was suspended", vec![phase("operational", 3)], Some(&[2, 3])),
    ];
    for (case, steps, wanted) in table {
        let (mut scene, mut witnesses) = (Scene::new(), Witnesses::default());
        let mut after = |changes: &Changes| {
            scene.after(1, changes);
            scene.cluster_status()
        };
        let start = after(&vec![]);
        assert!(witnesses.observe(&start));
        assert_eq!(witnesses.take(&start), [2, 3].into(), "after its start");
        let statuses: Vec<_> = steps.iter().map(after).collect();
        let due: Vec<bool> = statuses.iter().map(|status| witnesses.observe(status)).collect();
        let asked = due.last().unwrap().then(|| Vec::from_iter(witnesses.take(statuses.last().unwrap())));
        assert_eq!(asked.as_deref(), wanted, "{case}");
    }
}

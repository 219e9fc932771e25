//! Events about fencing.

use super::*;

/// Applies steps of a fencing and reports them together with the resulting status.
struct Fencings {
    scene: Scene,
    state: FencingState,
    version: u64,
}

impl Fencings {
    fn new() -> Self {
        let mut fencings = Self { scene: Scene::new(), state: FencingState::default(), version: 7 };
        assert_eq!(fencings.look(), []);
        fencings
    }

    /// Returns the events of what was applied since the last call.
    fn look(&mut self) -> Vec<HistoryEvent> {
        let open = |record: &Record| !matches!(record.phase, FencingPhase::Fenced(_));
        let pending: Vec<String> =
            self.state.records.iter().filter(|(_, r)| open(r)).map(|(id, _)| format!("n{id}")).collect();
        let now = self.scene.now(5);
        let phase: Phase = serde_json::from_value(self.scene.status["phase"].clone()).unwrap();
        let mut events = self.scene.tracker.fencings(&self.state, phase, |id| format!("n{id}"), now);
        let version = json!(self.version);
        events.extend(
            self.scene.after(0, &[("/fencing/pending", json!(pending)), ("/state/version", version)]),
        );
        events
    }

    fn apply(&mut self, command: FencingCommand) -> Vec<HistoryEvent> {
        self.state.apply(&command).unwrap();
        self.version += 1;
        self.look()
    }

    fn step(&mut self, to: FencingPhase, code: Option<ErrorCode>) -> Vec<HistoryEvent> {
        let error = code.map(|code| sfha_proto::Failure::new(code).into());
        let episode = self.state.episodes;
        self.apply(FencingCommand::Step { node: 2, episode, to, error, at: 0 })
    }
}

#[test]
fn every_step_of_a_fencing_is_reported_once_and_not_as_a_configuration_change() {
    let mut fencings = Fencings::new();
    let tried = |level, attempt| Try { index: usize::from(level != Level::Proxmox), level, attempt };
    fencings.scene.after(10, &[("/nodes/1/online", json!(false))]);
    let started = fencings.apply(FencingCommand::Suspect { node: 2, cause: Cause::Lost, at: 0 });
    assert_eq!(kinds(&started), [EventKind::FencingStarted]);
    assert_eq!((started[0].detail.as_deref(), started[0].cause), (Some("lost"), Some(41)));
    let storm = fencings.step(FencingPhase::Suspected { held: Some(Held::Storm) }, None);
    assert_eq!(kinds(&storm), [EventKind::FencingStorm]);
    assert_eq!((storm[0].level, storm[0].node.as_deref()), (LevelOfEvent::Critical, Some("n2")));
    let held = fencings.step(FencingPhase::Suspected { held: Some(Held::TooSoon) }, None);
    assert_eq!((kinds(&held), held[0].detail.as_deref()), (vec![EventKind::FencingHeld], Some("too-soon")));
    assert_eq!(fencings.step(FencingPhase::Delayed, None), []);
    let begun = fencings.step(FencingPhase::Fencing(tried(Level::Proxmox, 1)), None);
    assert_eq!(
        (kinds(&begun), begun[0].resource.as_deref()),
        (vec![EventKind::FencingBegun], Some("proxmox"))
    );
    let next = FencingPhase::Fencing(tried(Level::Webhook, 1));
    let failed = fencings.step(next, Some(ErrorCode::FenceDenied));
    assert_eq!(kinds(&failed), [EventKind::FencingTryFailed]);
    assert_eq!(
        (failed[0].resource.as_deref(), failed[0].detail.as_deref()),
        (Some("proxmox"), Some("fence-denied"))
    );
    let over = fencings.apply(FencingCommand::HandOver { node: 2, episode: 1, to: 3, at: 0 });
    assert_eq!((kinds(&over), over[0].to.as_deref()), (vec![EventKind::FencingHandedOver], Some("n3")));
    let none = fencings.step(FencingPhase::Failed { round: 1 }, Some(ErrorCode::FenceUnreachable));
    assert_eq!(
        (kinds(&none), none[0].detail.as_deref()),
        (vec![EventKind::FencingFailed], Some("fence-unreachable"))
    );
    let why = Some("seen it".to_owned());
    let confirmed = fencings.apply(FencingCommand::Confirm { node: 2, by: "ann".into(), why, at: 0 });
    assert_eq!(kinds(&confirmed), [EventKind::FencingConfirmed, EventKind::FencingOver]);
    assert_eq!(confirmed[0].detail.as_deref(), Some("ann: seen it"));
    assert_eq!(confirmed[1].detail.as_deref(), Some("confirmed"));
    let reported = [&storm, &held, &begun, &failed, &over, &none, &confirmed];
    assert!(reported.iter().all(|events| events.iter().all(|event| event.cause == Some(started[0].id))));
    let on = fencings.apply(FencingCommand::SwitchOn { node: 2, by: "bob".into(), at: 0 });
    assert_eq!((kinds(&on), on[0].detail.as_deref()), (vec![EventKind::UnfenceBegun], Some("bob")));
    let done = fencings.apply(FencingCommand::SwitchedOn { node: 2, error: None, at: 0 });
    assert_eq!(kinds(&done), [EventKind::UnfenceDone]);
    assert_eq!(fencings.apply(FencingCommand::Clear { node: 2, at: 0, is_unordered: false }), []);
    // Other changes are still reported.
    assert_eq!(
        kinds(&fencings.scene.after(1, &[("/state/version", json!(900))])),
        [EventKind::ConfigChanged]
    );
}

#[test]
fn steps_of_a_fencing_that_a_node_missed_are_not_reported_by_it() {
    let mut fencings = Fencings::new();
    fencings.scene.after(1, &[("/phase", json!("inquorate")), ("/quorum/quorate", json!(false))]);
    assert_eq!(fencings.look(), []);
    let begun = FencingPhase::Fencing(Try { index: 0, level: Level::Proxmox, attempt: 1 });
    fencings.state.apply(&FencingCommand::Suspect { node: 2, cause: Cause::Lost, at: 0 }).unwrap();
    for to in [FencingPhase::Delayed, begun] {
        fencings.state.apply(&FencingCommand::Step { node: 2, episode: 1, to, error: None, at: 0 }).unwrap();
    }
    fencings.version += 3;
    fencings.scene.status["phase"] = json!("operational");
    fencings.scene.status["quorum"]["quorate"] = json!(true);
    let reported = kinds(&fencings.look());
    assert!(
        reported.contains(&EventKind::FencingStarted),
        "the pending fencing itself is reported: {reported:?}"
    );
    assert!(!reported.contains(&EventKind::FencingBegun), "{reported:?}");
}

#[test]
fn steps_of_a_fencing_that_come_with_the_end_of_a_synchronisation_are_reported() {
    let mut fencings = Fencings::new();
    fencings.scene.status["phase"] = json!("synchronising");
    assert_eq!(fencings.look(), []);
    fencings.state.apply(&FencingCommand::Suspect { node: 2, cause: Cause::Lost, at: 0 }).unwrap();
    fencings.scene.status["phase"] = json!("operational");
    let reported = kinds(&fencings.step(FencingPhase::Suspected { held: Some(Held::Storm) }, None));
    assert_eq!(reported, [EventKind::FencingStarted, EventKind::FencingStorm]);
}

#[test]
fn a_failed_test_of_a_fencing_level_is_reported_until_it_succeeds() {
    let mut scene = Scene::new();
    scene.status["fencing"]["alerts"] = json!([]);
    let alert = json!([{"node": "n2", "level": "proxmox", "by": "n1", "since": 1,
                        "error": {"code": "fence-denied", "details": {}}}]);
    let bad = scene.after(5, &[("/fencing/alerts", alert.clone())]);
    assert_eq!(kinds(&bad), [EventKind::FencingTestFailed]);
    let reported = (bad[0].node.as_deref(), bad[0].resource.as_deref(), bad[0].detail.as_deref());
    assert_eq!(reported, (Some("n2"), Some("proxmox"), Some("fence-denied")));
    assert_eq!(scene.after(5, &[("/fencing/alerts", alert)]), []);
    let good = scene.after(5, &[("/fencing/alerts", json!([]))]);
    assert_eq!((kinds(&good), good[0].duration_ms), (vec![EventKind::FencingTestGood], Some(10)));
}

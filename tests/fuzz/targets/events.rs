//! Any sequence of events, one JSON document per line as recorded by `sfhad --record`: the core does not panic, and
//! never takes an address without quorum.
#![no_main]

use std::time::Duration;

use libfuzzer_sys::fuzz_target;
use sfha_core::{Action, Cluster, ClusterState, Event, Settings, Time};

fuzz_target!(|text: &str| {
    let state: ClusterState =
        serde_json::from_str(include_str!("../seeds/mesh-api/state.json")).expect("the seed is a state");
    let settings = Settings { me: 1, program: "fuzz".into() };
    let mut core = Cluster::new(settings, state);
    let mut now = Time::default();
    for event in text.lines().take(64).filter_map(|line| serde_json::from_str::<Event>(line).ok()) {
        now = now + Duration::from_millis(100);
        core.handle_event(event, now);
        while let Some(action) = core.poll_action() {
            if let Action::Acquire { .. } = action {
                assert!(core.is_quorate(), "an address was taken without quorum");
            }
        }
        let _ = (core.status(), core.poll_timeout(), core.state().hash());
    }
});

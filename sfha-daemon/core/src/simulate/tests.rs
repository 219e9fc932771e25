use std::collections::BTreeSet;

use sfha_proto::simulate::{Change, Unserved};

use super::*;
use crate::action::Action;
use crate::cluster::Settings;
use crate::config::fencing_settings::{FencingSettings, Level};
use crate::config::resources::{Constraint, HealthCheck, Probe, Service, Vip};
use crate::state::Node;

const DETECTION: u64 = 1100;

fn settings() -> Settings {
    Settings { me: 1, program: "test".into() }
}

/// The VIP `v`; the service `s`, colocated with it and started after it; the critical service `t`, which prefers n2.
fn state(nodes: NodeId) -> ClusterState {
    let node = |id: NodeId| Node::new(format!("n{id}"), [10, 0, 0, u8::try_from(id).unwrap()].into());
    let mut state = ClusterState::new("c", "lan", None, node(1));
    state.nodes.extend((2..=nodes).map(|id| (id, node(id))));
    let vip = Vip::new("10.1.0.1/24".parse().unwrap());
    state.vips.insert("v".into(), vip);
    let times = |unit: &str| Service { start_timeout_ms: 3000, stop_timeout_ms: 2000, ..Service::new(unit) };
    state.services.insert("s".into(), times("s.service"));
    let t = Service { prefer: vec!["n2".into()], critical: true, ..times("t.service") };
    state.services.insert("t".into(), t);
    state.constraints = vec![
        Constraint::Order { first: "v".into(), then: "s".into() },
        Constraint::Colocation { resource: "s".into(), with: "v".into() },
    ];
    let check = HealthCheck {
        probe: Probe::Tcp { target: "h:1".into() },
        interval_ms: 1000,
        timeout_ms: 1000,
        fall: 1,
        rise: 1,
        start_grace_ms: 0,
        service: None,
        vip: None,
        critical: true,
        restart_unit: None,
    };
    state.checks.insert("gateway".into(), check);
    state
}

/// The core of node 1, and the time, after the given nodes have started and settled.
fn seen(all: NodeId, running: &[NodeId]) -> (Cluster, Time) {
    let state = state(all);
    let mut group = Group::off(&state, &settings(), Time::BEGIN + Duration::from_secs(1));
    running.iter().for_each(|id| group.boot(*id, state.clone()));
    assert!(settle(&mut group, &|| true).unwrap());
    (group.core(1).unwrap().clone(), group.now())
}

fn seen_with_fencing(all: NodeId) -> (Cluster, Time) {
    let mut state = state(all);
    let levels = vec![Level::Proxmox];
    state.stonith = FencingSettings { enabled: true, levels, ..FencingSettings::off() };
    let mut group = Group::off(&state, &settings(), Time::BEGIN + Duration::from_secs(1));
    (1..=all).for_each(|id| group.boot(id, state.clone()));
    assert!(settle(&mut group, &|| true).unwrap());
    (group.core(1).unwrap().clone(), group.now())
}

fn predict(seen: &(Cluster, Time), events: &[&str]) -> Simulation {
    let event = |text: &&str| ((*text).to_owned(), SimEvent::read(text, seen.0.state()).unwrap());
    let events: Vec<_> = events.iter().map(event).collect();
    simulate(&seen.0, seen.1, &events, &|| true).unwrap()
}

fn of<'a>(step: &'a Step, name: &str) -> &'a Change {
    step.changes.iter().find(|change| change.name == name).unwrap()
}

fn ends(change: &Change) -> (Option<&str>, Option<&str>) {
    (change.from.as_deref(), change.to.as_deref())
}

/// Three nodes that have settled after these events.
fn seen_after(events: Vec<(NodeId, Event)>) -> (Cluster, Time) {
    let state = state(3);
    let mut group = Group::off(&state, &settings(), Time::BEGIN + Duration::from_secs(1));
    (1..=3).for_each(|id| group.boot(id, state.clone()));
    assert!(settle(&mut group, &|| true).unwrap());
    events.into_iter().for_each(|(id, event)| group.push(id, event));
    assert!(settle(&mut group, &|| true).unwrap());
    (group.core(1).unwrap().clone(), group.now())
}

#[test]
fn no_takeover_is_promised_by_a_node_without_the_interface_or_after_the_loss_of_the_only_relay() {
    let lacks = |id| (id, Event::Impaired { name: "v".into(), impairment: Some(Impairment::Interface) });
    let condition = crate::agreement::condition::Condition {
        relayed: [("n3".to_owned(), "n1".to_owned())].into(),
        ..Default::default()
    };
    let relayed = (2, Event::Condition { condition: Box::new(condition) });
    for (events, next, why) in [
        (vec![lacks(2)], Some("n3"), None),
        (vec![lacks(2), lacks(3)], None, Some("no-interface")),
        (vec![relayed], None, Some("no-quorum")),
    ] {
        let seen = seen_after(events);
        let result = predict(&seen, &["node-lost:n1"]);
        let change = of(&result.steps[0], "v");
        assert_eq!((change.to.as_deref(), change.why.as_ref().map(Unserved::as_str)), (next, why));
        assert_eq!(seen.0.status().assess_safety().failures_survived, Some(next.is_some().into()));
    }
}

#[test]
fn the_loss_of_a_site_is_played_as_the_status_predicts_it() {
    for (sites, event, next) in [
        ("xyzyx", "node-lost:n1", Some("n5")),
        ("xxyyz", "site-lost:x", Some("n3")),
        ("xxxyz", "site-lost:x", None),
    ] {
        let mut state = state(5);
        state.nodes.values_mut().zip(sites.chars()).for_each(|(node, site)| node.site = Some(site.into()));
        let mut group = Group::off(&state, &settings(), Time::BEGIN + Duration::from_secs(1));
        (1..=5).for_each(|id| group.boot(id, state.clone()));
        assert!(settle(&mut group, &|| true).unwrap());
        let seen = (group.core(1).unwrap().clone(), group.now());
        let result = predict(&seen, &[event]);
        assert_eq!(
            ["v", "s"].map(|name| ends(of(&result.steps[0], name))),
            [(Some("n1"), next); 2],
            "{sites}"
        );
        assert_eq!(seen.0.status().assess_safety().site_loss_survived, Some(next.is_some()), "{sites}");
        let unknown = SimEvent::read("site-lost:w", &state).unwrap_err();
        assert_eq!(unknown.details["choices"], serde_json::json!(["x", "y", "z"]));
    }
}

#[test]
fn resources_of_a_lost_node_move_after_detection_and_a_delay() {
    let result = predict(&seen(3, &[1, 2, 3]), &["node-lost:n1"]);
    let step = &result.steps[0];
    assert!(step.settled);
    assert_eq!((step.leader_before.as_deref(), step.after.leader.as_deref()), (Some("n1"), Some("n2")));
    assert_eq!(step.after.quorate, ["n2", "n3"]);
    let (v, s) = (of(step, "v"), of(step, "s"));
    assert_eq!((ends(v), ends(s)), ((Some("n1"), Some("n2")), (Some("n1"), Some("n2"))));
    assert_eq!((v.waits[0].reason.as_str(), v.waits[0].ms), ("detection", DETECTION));
    assert_eq!(v.waits[1].reason.as_str(), "takeover");
    assert!((20..50).contains(&v.waits[1].ms), "{v:?}");
    // The delay covers a service's stop timeout and the time to kill a hung daemon.
    assert!((8020..8120).contains(&s.waits[1].ms), "{s:?}");
    assert!(step.changes.iter().all(|change| change.name != "t"), "it ran on another node: {step:?}");
    let all: u64 = s.waits.iter().map(|wait| wait.ms).sum();
    assert_eq!((all, step.within_ms), (s.within_ms, s.within_ms));
}

#[test]
fn a_service_with_a_guard_moves_after_its_lease() {
    let (mut core, now) = seen(3, &[1, 2, 3]);
    let guarded = Event::Guarded { name: "s".into(), lease_ms: Some(1500) };
    core.handle_event(guarded, now);
    let message = std::iter::from_fn(|| core.poll_action()).find_map(|action| match action {
        Action::Multicast(message) => Some(message),
        _ => None,
    });
    let from = core.members().first().copied().unwrap();
    core.handle_event(Event::Delivered { from, message: message.unwrap() }, now);
    let result = predict(&(core, now), &["node-lost:n1", "node-back:n1", "partition:n2/n1,n3"]);
    for step in &result.steps[..1] {
        let s = of(step, "s");
        assert_eq!(ends(s), (Some("n1"), Some("n2")));
        assert!((1770..1900).contains(&s.waits[1].ms), "{s:?}");
    }
    let s = of(&result.steps[2], "s");
    assert!(s.holders != ["n2"] && s.waits.iter().map(|wait| wait.ms).sum::<u64>() < 7000, "{s:?}");
}

#[test]
fn a_vip_whose_node_loses_its_link_moves_unless_all_nodes_lose_it() {
    let seen = seen(2, &[1, 2]);
    let result = predict(&seen, &["link-lost:n1", "gateway-lost:n2", "link-lost:n2"]);
    assert_eq!(ends(of(&result.steps[0], "v")), (Some("n1"), Some("n2")));
    for step in &result.steps[1..] {
        assert_eq!(step.changes, [], "{step:?}");
    }
}

#[test]
fn events_are_simulated_one_after_the_other() {
    let seen = seen(3, &[1, 2, 3]);
    let result = predict(&seen, &["standby:n2", "node-lost:n1", "node-back:n1", "unstandby:n2"]);
    let holders = |step: &Step, name: &str| {
        step.after.resources.iter().find(|place| place.name == name).unwrap().holders.clone()
    };
    let t: Vec<_> = result.steps.iter().map(|step| holders(step, "t")).collect();
    assert_eq!(t, [["n1"], ["n3"], ["n3"], ["n2"]]);
    let v: Vec<_> = result.steps.iter().map(|step| holders(step, "v")).collect();
    assert_eq!(v, [["n1"], ["n3"], ["n3"], ["n3"]]);
    assert_eq!(
        of(&result.steps[0], "t").waits.iter().map(|wait| wait.reason.as_str()).collect::<Vec<_>>(),
        ["agreement", "stop", "agreement", "start"]
    );
}

#[test]
fn without_quorum_everything_stops_and_requests_are_refused() {
    let result = predict(&seen(3, &[1, 2, 3]), &["quorum-lost", "failover"]);
    let step = &result.steps[0];
    assert_eq!((step.after.quorate.len(), step.after.leader.clone()), (0, None));
    for name in ["v", "s", "t"] {
        let change = of(step, name);
        assert_eq!((change.to.as_deref(), change.why.as_ref()), (None, Some(&Unserved::NoQuorum)), "{name}");
    }
    let refused = result.steps[1].refused.as_ref().unwrap();
    assert_eq!(refused.code, sfha_proto::ErrorCode::NoQuorum);
    assert!(result.steps[1].changes.is_empty());
}

#[test]
fn in_a_split_the_quorate_side_takes_over() {
    let result = predict(&seen(3, &[1, 2, 3]), &["partition:n1/n2,n3"]);
    assert_eq!(result.steps[0].after.quorate, ["n2", "n3"]);
    assert_eq!(ends(of(&result.steps[0], "v")), (Some("n1"), Some("n2")));
    assert_eq!(of(&result.steps[0], "v").holders, ["n2"]);
}

#[test]
fn only_critical_services_move_after_a_failure() {
    let seen = seen(3, &[1, 2, 3]);
    let result = predict(&seen, &["service-failed:t", "service-failed:s"]);
    assert_eq!(ends(of(&result.steps[0], "t")), (Some("n2"), Some("n1")));
    let s = of(&result.steps[1], "s");
    assert_eq!((ends(s), s.why.as_ref().map(Unserved::as_str)), ((Some("n1"), None), Some("unit-failed")));
}

#[test]
fn a_failed_check_moves_the_resources_of_the_leader() {
    let result = predict(&seen(3, &[1, 2, 3]), &["check-failed:gateway"]);
    assert_eq!(result.steps[0].after.leader.as_deref(), Some("n2"));
    assert_eq!(ends(of(&result.steps[0], "v")), (Some("n1"), Some("n2")));
}

#[test]
fn in_maintenance_nothing_moves() {
    let result = predict(&seen(3, &[1, 2, 3]), &["maintenance:on", "node-lost:n1", "maintenance:off"]);
    assert!(result.steps[0].changes.is_empty());
    let lost = of(&result.steps[1], "v");
    assert_eq!((lost.to.as_deref(), lost.why.as_ref()), (None, Some(&Unserved::Maintenance)));
    assert_eq!(of(&result.steps[2], "v").to.as_deref(), Some("n2"));
}

#[test]
fn a_node_without_quorum_can_simulate_the_return_of_another_one() {
    let result = predict(&seen(3, &[1]), &["node-lost:n3", "node-back:n2"]);
    assert_eq!((result.start.quorate.len(), result.start.leader.clone()), (0, None));
    assert!(result.steps[0].changes.is_empty());
    assert_eq!(result.steps[1].after.quorate, ["n1", "n2"]);
    assert_eq!(of(&result.steps[1], "v").to.as_deref(), Some("n1"));
}

#[test]
fn takeover_from_a_dead_daemon_waits_for_the_release_of_its_resources() {
    let result = predict(&seen(3, &[1, 2, 3]), &["daemon-dead:n1"]);
    let v = of(&result.steps[0], "v");
    assert_eq!((ends(v), v.holders.len()), ((Some("n1"), Some("n2")), 1));
    assert!(v.within_ms >= 1200, "{v:?}");
}

#[test]
fn added_resources_are_placed_and_removed_ones_disappear() {
    let seen = seen(3, &[1, 2, 3]);
    let events =
        ["vip-add:w=10.1.0.9/24", "service-add:u=u", "standby:n1", "vip-remove:v", "service-remove:t"];
    let result = predict(&seen, &events);
    let places = |step: usize| -> Vec<&str> {
        result.steps[step].after.resources.iter().map(|place| place.name.as_str()).collect()
    };
    assert_eq!(ends(of(&result.steps[0], "w")), (None, Some("n1")));
    assert_eq!((result.start.resources.len(), places(0)), (3, vec!["v", "w", "s", "t"]));
    assert_eq!((of(&result.steps[0], "w").kind.as_str(), result.steps[0].changes.len()), ("vip", 1));
    let u = of(&result.steps[1], "u");
    assert_eq!((ends(u), u.kind.as_str()), ((None, Some("n1")), "service"));
    assert!(u.within_ms >= 30_000, "the start timeout counts: {u:?}");
    // Later events include the added resources.
    assert_eq!(ends(of(&result.steps[2], "w")), (Some("n1"), Some("n2")));
    let v = of(&result.steps[3], "v");
    assert_eq!((ends(v), v.why.as_ref()), ((Some("n2"), None), Some(&Unserved::Removed)));
    // The service that was colocated with it can now run on any node.
    assert_eq!(places(4), ["w", "s", "u"]);
    assert_eq!(of(&result.steps[4], "t").why, Some(Unserved::Removed));
}

#[test]
fn events_that_the_state_would_refuse_are_refused() {
    let seen = seen(3, &[1, 2, 3]);
    let events = ["vip-add:v=10.1.0.9/24", "vip-add:w=10.1.0.1/24", "service-add:s=x", "fence:n2"];
    let result = predict(&seen, &events);
    let codes: Vec<_> = result.steps.iter().map(|step| step.refused.as_ref().unwrap().code).collect();
    use sfha_proto::ErrorCode::{AlreadyExists, NotFound};
    assert_eq!(codes, [AlreadyExists, AlreadyExists, AlreadyExists, NotFound]);
    assert!(result.steps.iter().all(|step| step.changes.is_empty()));
}

#[test]
fn a_removed_node_hands_over_its_resources_and_has_no_vote() {
    let result = predict(&seen(3, &[1, 2, 3]), &["node-remove:n1", "node-lost:n2"]);
    let step = &result.steps[0];
    assert!(step.refused.is_none() && step.settled, "{step:?}");
    assert_eq!(
        (step.after.quorate.clone(), step.after.leader.as_deref()),
        (vec!["n2".into(), "n3".into()], Some("n2"))
    );
    let v = of(step, "v");
    assert_eq!(ends(v), (Some("n1"), Some("n2")));
    assert!(v.waits.iter().all(|wait| wait.reason.as_str() != "detection"), "an orderly leave: {v:?}");
    // One of the two remaining nodes is quorate alone.
    assert_eq!(result.steps[1].after.quorate, ["n3"]);
    assert_eq!(of(&result.steps[1], "v").to.as_deref(), Some("n3"));
}

#[test]
fn a_node_that_is_needed_for_quorum_cannot_be_removed() {
    let result = predict(&seen(3, &[1, 2]), &["node-remove:n2"]);
    let refused = result.steps[0].refused.as_ref().unwrap();
    assert_eq!(refused.code, sfha_proto::ErrorCode::WouldLoseQuorum);
}

#[test]
fn takeover_follows_the_fencing_of_a_node_which_returns_when_switched_on() {
    let result = predict(&seen_with_fencing(3), &["fence:n1", "unfence:n1"]);
    let v = of(&result.steps[0], "v");
    assert_eq!((ends(v), result.steps[0].after.quorate.len()), ((Some("n1"), Some("n2")), 2));
    assert_eq!(v.waits[0].reason.as_str(), "fencing", "{v:?}");
    assert!(v.waits.iter().any(|wait| (wait.reason.as_str(), wait.ms) == ("detection", DETECTION)), "{v:?}");
    assert!(result.steps[1].refused.is_none(), "{:?}", result.steps[1]);
    assert_eq!(result.steps[1].after.quorate, ["n1", "n2", "n3"]);
}

#[test]
fn takeover_follows_the_confirmation_that_a_lost_node_is_off() {
    let mut seen = seen_with_fencing(3);
    // No driver can fence it.
    let mut state = seen.0.state().clone();
    state.stonith.levels = Vec::new();
    let mut group = Group::off(&state, &settings(), Time::BEGIN + Duration::from_secs(1));
    (1..=3).for_each(|id| group.boot(id, state.clone()));
    assert!(settle(&mut group, &|| true).unwrap());
    seen = (group.core(1).unwrap().clone(), group.now());
    let result = predict(&seen, &["node-lost:n2", "confirm:n2"]);
    let t = of(&result.steps[0], "t");
    assert_eq!((t.to.as_deref(), t.why.as_ref()), (None, Some(&Unserved::NotHarmless)));
    assert_eq!(of(&result.steps[1], "t").to.as_deref(), Some("n1"));
}

#[test]
fn a_confirmation_is_predicted_while_the_fencing_is_in_progress() {
    let seen = seen_with_fencing(3);
    let mut group = Group::seen_by(&seen.0, seen.1);
    group.cut_power(2);
    group.run_until(seen.1 + Duration::from_secs(15));
    let core = group.core(1).unwrap().clone();
    let phase = core.fencing().status(group.now()).nodes[1].phase.clone();
    std::assert_matches!(phase, Some(crate::fencing::Phase::Fencing(_)));
    let result = predict(&(core, group.now()), &["confirm:n2"]);
    assert!(result.steps[0].refused.is_none(), "{:?}", result.steps[0]);
    assert_eq!(of(&result.steps[0], "t").to.as_deref(), Some("n1"));
}

/// The simulation predicts what the members actually do after a loss.
#[test]
fn the_prediction_matches_what_happens() {
    let state = state(4);
    let mut group = Group::off(&state, &settings(), Time::BEGIN + Duration::from_secs(1));
    (1..=4).for_each(|id| group.boot(id, state.clone()));
    assert!(settle(&mut group, &|| true).unwrap());
    for lost in 1..=4 {
        let seen = (group.core(1).or_else(|| group.core(2)).unwrap().clone(), group.now());
        let result = predict(&seen, &[&format!("node-lost:n{lost}")]);
        group.transitions.clear();
        group.cut_power(lost);
        assert!(settle(&mut group, &|| true).unwrap());
        for place in &result.steps[0].after.resources {
            let holders: BTreeSet<String> =
                group.holders(&place.name).into_iter().map(|id| format!("n{id}")).collect();
            assert_eq!(holders, place.holders.iter().cloned().collect(), "{} after n{lost}", place.name);
        }
        group.boot(lost, state.clone());
        assert!(settle(&mut group, &|| true).unwrap());
    }
}

#[test]
fn unknown_names_are_refused_with_the_known_ones() {
    let state = state(2);
    for (text, reason, choices) in [
        ("node-lost:n9", "unknown-node", 2),
        ("node-lost", "unknown-node", 2),
        ("service-failed:v", "unknown-service", 2),
        ("check-failed:s", "unknown-check", 1),
        ("link-lost", "event", FORMS.len()),
        ("link-lost:n9", "unknown-node", 2),
        ("link-lost:n1:eth9", "unknown-interface", 0),
        ("gateway-lost", "unknown-node", 2),
        ("maintenance", "on-off", 2),
        ("partition:n1/n3", "unknown-node", 2),
        ("vip-remove:s", "unknown-vip", 1),
        ("service-remove:v", "unknown-service", 2),
        ("node-remove:v", "unknown-node", 2),
        ("vip-add:w", "event", 1),
        ("vip-add:w=10.1.0.9", "cidr", 0),
        ("service-add:w", "event", 1),
        ("service-add:w=a b", "unit", 0),
        ("service-add:w=a,v", "event", 1),
        ("earthquake", "event", FORMS.len()),
        ("quorum-lost:n1", "event", FORMS.len()),
    ] {
        let failure = SimEvent::read(text, &state).unwrap_err();
        assert_eq!(failure.details["reason"], reason, "{text}");
        assert_eq!(failure.details["choices"].as_array().unwrap().len(), choices, "{text}");
    }
}

#[test]
fn a_simulation_ends_when_its_time_is_over() {
    let seen = seen(3, &[1, 2, 3]);
    let events = [("quorum-lost".to_owned(), SimEvent::QuorumLost)];
    for turns in [0_u32, 10] {
        let left = std::cell::Cell::new(turns);
        let has_time = || left.replace(left.get().saturating_sub(1)) > 0;
        assert_eq!(simulate(&seen.0, seen.1, &events, &has_time), None);
    }
}

mod moves;

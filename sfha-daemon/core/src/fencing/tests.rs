//! Chosen sequences of events. `property` tests random ones.

pub(super) mod harness;
mod operators;
mod orders;
mod property;
mod table;

use std::collections::BTreeMap;
use std::time::Duration;

use sfha_proto::ErrorCode;

use super::*;
use crate::config::fencing_settings::{Level, Safety, StatusAnswer, Target, Webhook};
use crate::state::fencing_state::{Begun, Happened};
use harness::{Group, Machine, problem, settings, watchdog};

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn a_lost_node_without_a_sign_of_life_is_fenced_at_once_and_harmless_once_it_is_seen_off() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox]));
    group.lose(3);
    assert_eq!(group.phase(3), Some(Phase::Delayed));
    group.pass(LISTENING_TIME / 2);
    assert!(group.calls().is_empty());
    group.pass(LISTENING_TIME / 2);
    assert_eq!(group.calls(), [(1, 3, PowerCall::Off)], "the leader alone acts");
    group.answer(3, Ok(Power::Unknown));
    assert!(!group.harmless(3), "switched off is not seen off");
    assert_eq!(group.calls(), [(1, 3, PowerCall::Status)]);
    group.answer(3, Ok(Power::On));
    assert!(!group.harmless(3) && group.calls().is_empty());
    group.pass(SECOND / 10);
    group.answer(3, Ok(Power::Off));
    assert!(group.harmless(3));
    group.come_back(3);
    assert!(!group.harmless(3) && group.phase(3).is_none());
    assert!(group.history(3).ends_with(&[Happened::Fenced, Happened::Returned]));
}

/// What happened to the node, the settings, how it happened, and the delay in milliseconds.
type Case = (&'static str, FencingSettings, fn(&mut Group), u64);

/// Its daemon or its Corosync is restarting, its network fails again and again, or the operator wants it so.
#[test]
fn a_node_that_may_return_has_time_to_do_so() {
    let set = |delay_ms, always_delay| {
        let mut set = settings(&[Level::Proxmox]);
        (set.safety.delay_ms, set.safety.always_delay) = (delay_ms, always_delay);
        set
    };
    let lose = |group: &mut Group| group.lose(3);
    let cases: [Case; 6] = [
        ("no sign of life", set(10_000, false), lose, 300),
        ("the default set by the operator", set(10_000, true), lose, 10_000),
        ("another delay set by the operator", set(4000, false), lose, 4000),
        (
            "its daemon died",
            set(10_000, false),
            |group| {
                group.without_daemon.insert(3);
                group.lose(3);
            },
            10_000,
        ),
        (
            "it answers outside the group",
            set(10_000, false),
            |group| {
                group.lose(3);
                group.pass(LISTENING_TIME / 2);
                group.hear(3);
            },
            10_000,
        ),
        (
            "it came back a minute ago",
            set(10_000, false),
            |group| {
                group.lose(3);
                group.come_back(3);
                group.pass(Duration::from_secs(60));
                group.lose(3);
            },
            10_000,
        ),
    ];
    for (name, settings, lose, delay_ms) in cases {
        let mut group = Group::new(3, &settings);
        lose(&mut group);
        let left = group.status(1, 3).next_ms.unwrap();
        assert!(left <= delay_ms && left + 150 >= delay_ms, "{name}: {left}");
        group.pass(Duration::from_millis(left - 1));
        assert!(group.calls().is_empty(), "{name}");
        group.pass(Duration::from_millis(1));
        assert_eq!(group.calls(), [(1, 3, PowerCall::Off)], "{name}");
    }
}

#[test]
fn a_return_long_ago_and_an_orderly_one_delay_nothing() {
    let returns: [fn(&mut Group); 2] = [
        |group| {
            group.lose(3);
            group.come_back(3);
            group.pass(UNSTABLE_TIME);
        },
        |group| {
            group.leave(3);
            group.come_back(3);
        },
    ];
    for returns in returns {
        let mut group = Group::new(3, &settings(&[Level::Proxmox]));
        returns(&mut group);
        group.lose(3);
        group.pass(LISTENING_TIME);
        assert_eq!(group.calls(), [(1, 3, PowerCall::Off)]);
    }
}

#[test]
fn a_node_that_comes_back_within_the_delay_is_not_fenced() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox]));
    group.without_daemon.insert(3);
    group.lose(3);
    group.pass(Duration::from_secs(9));
    group.come_back(3);
    group.pass(Duration::from_secs(60));
    assert!(group.calls().is_empty());
    assert!(group.phase(3).is_none());
}

#[test]
fn levels_are_tried_in_order_and_again_after_growing_pauses() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox, Level::Webhook]));
    group.lose(3);
    group.pass(Duration::from_secs(10));
    let mut tried = Vec::new();
    for _ in 0..4 {
        let Some(Phase::Fencing(now)) = group.phase(3) else { panic!("{:?}", group.phase(3)) };
        tried.push((now.level.name(), now.attempt));
        group.pass(Duration::from_secs(2));
        group.answer(3, Err(problem(ErrorCode::FenceUnreachable)));
    }
    let expected = [("proxmox", 1), ("proxmox", 2), ("webhook", 1), ("webhook", 2)];
    assert_eq!(tried, expected.map(|(name, attempt)| (name.to_owned(), attempt)));
    assert_eq!(group.phase(3), Some(Phase::Failed { round: 1 }));
    let status = group.status(1, 3);
    assert_eq!(status.error.unwrap().code, ErrorCode::FenceUnreachable);
    assert_eq!(status.next_ms, Some(10_000));
    assert!(!status.harmless);
    assert_eq!(
        [1, 2, 3, 9, 60].map(|round| Safety::default().backoff(round).as_secs()),
        [10, 20, 40, 300, 300]
    );
    group.pass(Duration::from_secs(10));
    group.answer(3, Ok(Power::Unknown));
    group.answer(3, Ok(Power::Off));
    assert!(group.harmless(3));
}

#[test]
fn an_attempt_fails_if_the_node_is_not_reported_off_in_time() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox]));
    group.lose(3);
    group.pass(Duration::from_secs(10));
    group.answer(3, Ok(Power::Unknown));
    for _ in 0..19 {
        group.answer(3, Ok(Power::On));
        group.pass(SECOND);
    }
    for _ in 0..2 {
        assert!(matches!(group.phase(3), Some(Phase::Verifying(_))));
        group.answer(3, Err(problem(ErrorCode::FenceDenied)));
        group.pass(SECOND);
    }
    assert!(matches!(group.phase(3), Some(Phase::Fencing(Try { attempt: 2, .. }))), "{:?}", group.phase(3));
    assert_eq!(group.status(1, 3).error.unwrap().code, ErrorCode::FenceDenied);
}

#[test]
fn a_driver_that_never_answers_is_given_up() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox]));
    group.lose(3);
    group.pass(Duration::from_secs(10));
    group.pass(Duration::from_secs(35));
    assert!(matches!(group.phase(3), Some(Phase::Fencing(Try { attempt: 2, .. }))));
    assert_eq!(group.status(1, 3).error.unwrap().code, ErrorCode::TimedOut);
}

#[test]
fn a_new_leader_continues_a_fencing() {
    let mut group = Group::new(5, &settings(&[Level::Proxmox]));
    group.lose(5);
    group.pass(Duration::from_secs(10));
    group.answer(5, Ok(Power::Unknown));
    group.lose(1);
    assert_eq!(group.calls().last(), Some(&(2, 5, PowerCall::Status)));
    group.answer(5, Ok(Power::Off));
    assert!(group.harmless(5) && !group.harmless(1));
    group.pass(Duration::from_secs(10));
    assert_eq!(group.calls(), [(2, 1, PowerCall::Off)], "and fences the one before");
}

/// The history of a node: what happened, level, attempt and actor.
fn told(group: &Group, node: NodeId) -> Vec<(Happened, Option<u32>, Option<NodeId>)> {
    let history = group.machine(*group.members.first().unwrap()).state().history.clone();
    let about = history.into_iter().filter(|entry| entry.node == node);
    about.map(|entry| (entry.what, entry.attempt, entry.actor)).collect()
}

#[test]
fn every_attempt_and_every_hand_over_is_in_the_history() {
    let mut group = Group::new(5, &settings(&[Level::Proxmox, Level::Webhook]));
    group.lose(5);
    group.pass(Duration::from_secs(10));
    group.answer(5, Err(problem(ErrorCode::FenceUnreachable)));
    group.pass(Duration::from_secs(10));
    group.lose(1);
    group.answer(5, Err(problem(ErrorCode::FenceDenied)));
    assert_eq!(group.calls(), [(2, 5, PowerCall::Off)], "the next level, by the next leader");
    // The acting node is reported only once.
    group.answer(5, Ok(Power::Unknown));
    group.answer(5, Ok(Power::Off));
    assert_eq!(
        told(&group, 5),
        [
            (Happened::Suspected, None, None),
            (Happened::Begun, Some(1), None),
            (Happened::TryFailed, Some(1), None),
            (Happened::HandedOver, Some(2), Some(2)),
            (Happened::TryFailed, Some(2), None),
            (Happened::Fenced, Some(1), None),
        ]
    );
    let state = group.machine(2).state();
    assert_eq!(state.told, state.history.len() as u64);
    let failed: Vec<ErrorCode> =
        state.history.iter().filter_map(|entry| Some(entry.error.as_ref()?.code)).collect();
    assert_eq!(failed, [ErrorCode::FenceUnreachable, ErrorCode::FenceDenied]);
}

#[test]
fn a_storm_stops_at_the_limit_and_an_operator_may_still_fence() {
    let mut group = Group::new(7, &settings(&[Level::Proxmox]));
    for node in [5, 6, 7] {
        group.lose(node);
    }
    group.pass(LISTENING_TIME);
    let fenced: Vec<NodeId> = group.calls().iter().map(|(_, node, _)| *node).collect();
    assert_eq!(fenced, [5, 6]);
    assert_eq!(group.phase(7), Some(Phase::Suspected { held: Some(Held::Storm) }));
    let status = group.machine(1).status(group.now);
    assert!(status.storm && status.begun == 2 && status.limit == 2);
    assert_eq!(group.status(1, 7).next_ms, Some(300_000));
    group.request(7);
    assert!(group.calls().contains(&(1, 7, PowerCall::Off)));
    group.pass(Duration::from_secs(10));
    for node in [5, 6] {
        group.come_back(node);
    }
    group.lose(4);
    assert_eq!(group.phase(4), Some(Phase::Suspected { held: Some(Held::Storm) }));
    group.pass(Duration::from_secs(291));
    group.pass(Duration::from_secs(10));
    assert!(matches!(group.phase(4), Some(Phase::Fencing(_))), "{:?}", group.phase(4));
}

#[test]
fn after_a_restart_recent_fencings_count_against_the_limit() {
    let begun = |node, at| Begun { node, at };
    let state =
        FencingState { begun: [begun(5, 1_000_000), begun(6, 1_000_200)].into(), ..Default::default() };
    let counted = |wall: Option<i64>| {
        let mut machine = Machine::new(1, settings(&[Level::Proxmox]));
        machine.restore(state.clone(), Time::default());
        if let Some(wall) = wall {
            machine.handle(FencingEvent::Clock { wall }, Time::from_micros(10));
        }
        machine.view().status(Time::from_micros(10)).begun
    };
    assert_eq!(counted(None), 2, "it may have been a moment ago");
    assert_eq!(counted(Some(1_000_210)), 2);
    assert_eq!(counted(Some(1_000_310)), 1);
    assert_eq!(counted(Some(1_086_400)), 0);
}

#[test]
fn of_two_nodes_the_one_with_more_resources_fences_first() {
    for (holding, first) in
        [([(1, 0), (2, 3)], 2), ([(1, 2), (2, 1)], 1), ([(1, 1), (2, 1)], 1), ([(1, 0), (2, 0)], 1)]
    {
        let mut group = Group::new(2, &settings(&[Level::Proxmox]));
        group.holding = BTreeMap::from(holding);
        group.two_node = true;
        group.split();
        group.pass(Duration::from_secs(10));
        let other = 3 - first;
        assert_eq!(group.calls(), [(first, other, PowerCall::Off)], "{holding:?}");
        group.pass(Duration::from_secs(10));
        assert!(group.calls().contains(&(other, first, PowerCall::Off)), "should it still live: {holding:?}");
    }
}

#[test]
fn a_node_is_harmless_after_its_watchdog_timeout_and_a_margin() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox, Level::Watchdog]));
    group.tell(&watchdog(3, Some(15_000)));
    group.lose(3);
    assert_eq!(group.status(2, 3).watchdog_ms, Some(20_000));
    group.pass(Duration::from_secs(10));
    group.answer(3, Err(problem(ErrorCode::FenceUnreachable)));
    group.pass(Duration::from_secs(9));
    assert!(!group.harmless(3));
    group.pass(SECOND);
    assert!(group.harmless(3));
    assert_eq!(group.phase(3), Some(Phase::Fenced(Proof::Watchdog)));
}

#[test]
fn a_watchdog_proves_nothing_if_it_is_off_or_both_sides_keep_quorum() {
    let mut group = Group::new(3, &settings(&[Level::Watchdog]));
    group.lose(3);
    group.pass(Duration::from_secs(3600));
    assert_eq!(group.phase(3), Some(Phase::Suspected { held: Some(Held::NoDriver) }));
    assert!(!group.harmless(3));

    let mut group = Group::new(2, &settings(&[Level::Watchdog]));
    group.tell(&watchdog(1, Some(15_000)));
    group.tell(&watchdog(2, Some(15_000)));
    group.two_node = true;
    group.split();
    group.pass(Duration::from_secs(3600));
    assert!(!group.machine(1).is_harmless(2) && !group.machine(2).is_harmless(1));
}

#[test]
fn the_watchdog_timeout_counts_from_quorum_on_this_side() {
    let mut group = Group::new(3, &settings(&[Level::Watchdog]));
    group.tell(&watchdog(3, Some(15_000)));
    group.lose(3);
    group.pass(Duration::from_secs(19));
    group.set_quorum(false);
    group.pass(Duration::from_secs(100));
    assert!(!group.harmless(3), "the others may have had quorum");
    group.set_quorum(true);
    group.pass(Duration::from_secs(19));
    assert!(!group.harmless(3));
    group.pass(SECOND);
    assert!(group.harmless(3));
    group.set_quorum(false);
    assert!(!group.harmless(3), "what this side knows may be old");
}

#[test]
fn after_a_start_nodes_have_time_to_appear() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox]));
    group.restart(&[1, 2]);
    group.pass(Duration::from_secs(119));
    assert!(group.phase(3).is_none() && !group.harmless(3));
    group.pass(SECOND);
    assert_eq!(group.phase(3), Some(Phase::Delayed));
    assert_eq!(group.machine(1).state().records[&3].cause, Cause::Unseen);
}

#[test]
fn a_node_that_left_in_order_is_harmless_and_is_not_fenced() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox]));
    group.leave(3);
    assert!(group.harmless(3));
    group.pass(Duration::from_secs(3600));
    assert!(group.calls().is_empty());
    group.come_back(3);
    group.lose(3);
    assert!(!group.harmless(3) && group.phase(3) == Some(Phase::Delayed));
}

#[test]
fn maintenance_holds_back_automatic_fencings() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox]));
    group.maintenance(true);
    group.lose(3);
    group.pass(Duration::from_secs(60));
    assert_eq!(group.phase(3), Some(Phase::Suspected { held: Some(Held::Maintenance) }));
    group.maintenance(false);
    group.pass(Duration::from_secs(10));
    assert_eq!(group.calls(), [(1, 3, PowerCall::Off)]);
}

#[test]
fn a_snapshot_replaces_what_a_returning_member_had_seen() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox]));
    group.leave(3);
    group.set_quorum(false);
    group.come_back(3);
    group.lose(3);
    let known = group.machine(1).state().clone();
    let mut machine = group.copy(1);
    let members = [1, 2].into();
    let holding = BTreeMap::new();
    let (without_daemon, leader) = (BTreeSet::new(), Some(2));
    let view =
        FencingEvent::View { members, without_daemon, quorate: true, leader, two_node: false, holding };
    machine.handle(view, group.now);
    assert!(!machine.view().is_harmless(3), "it was here after it had left");
    machine.restore(known, group.now);
    assert!(machine.view().is_harmless(3));
}

#[test]
fn with_fencing_off_nothing_happens() {
    let mut group = Group::new(3, &FencingSettings::off());
    group.lose(3);
    group.pass(Duration::from_secs(3600));
    assert!(group.phase(3).is_none() && group.calls().is_empty());
}

/// A node that stopped in order and has not returned holds nothing. Once it has been a member again, it may.
#[test]
fn a_node_that_returns_is_no_longer_excused_even_if_fencing_is_turned_on_later() {
    for settings in [settings(&[Level::Proxmox]), FencingSettings::off()] {
        let mut group = Group::new(3, &settings);
        group.restart(&[1, 2]);
        group.tell(&FencingCommand::Excuse { node: 3 });
        group.pass(Duration::from_secs(3600));
        assert!(group.calls().is_empty() && group.phase(3).is_none() && group.harmless(3));
        group.come_back(3);
        assert!(!group.harmless(3));
        assert!(group.machine(1).state().excused.is_empty(), "every member forgets it at once");
        group.lose(3);
        assert!(!group.harmless(3));
    }
}

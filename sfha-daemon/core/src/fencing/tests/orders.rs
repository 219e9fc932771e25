//! A node returns after the order to power it off.

use super::*;

/// A group that has ordered node 3 off. The call has no answer yet.
fn ordered() -> Group {
    let mut group = Group::new(3, &settings(&[Level::Proxmox]));
    group.lose(3);
    group.pass(LISTENING_TIME);
    group
}

#[test]
fn the_fencing_of_a_member_ends_when_its_order_is_refused_or_times_out() {
    let cases = [(None, true), (Some(ErrorCode::TimedOut), true), (Some(ErrorCode::FenceDenied), false)];
    for ((error, waits), returns_first) in cases.into_iter().flat_map(|case| [(case, true), (case, false)]) {
        let mut group = ordered();
        let outcome = error.map(problem).map_or(Ok(Power::Unknown), Err);
        if returns_first {
            group.come_back(3);
            group.pass(25 * SECOND);
            group.answer(3, outcome);
        } else {
            group.answer(3, outcome);
            group.come_back(3);
        }
        assert_eq!(group.phase(3).is_some(), waits, "{error:?}");
        group.pass(19 * SECOND);
        assert_eq!(group.phase(3).is_some(), waits, "{error:?}");
        group.pass(SECOND);
        assert!(group.phase(3).is_none() && !group.calls().contains(&(1, 3, PowerCall::Off)), "{error:?}");
    }
}

#[test]
fn an_answer_from_before_the_return_proves_nothing() {
    let mut group = ordered();
    group.answer(3, Ok(Power::Unknown));
    group.come_back(3);
    group.lose(3);
    group.answer(3, Ok(Power::Off));
    assert!(!group.harmless(3));
    group.pass(SECOND);
    group.answer(3, Ok(Power::Off));
    assert!(group.harmless(3));
}

#[test]
fn the_order_after_a_return_waits_until_the_node_is_seen_off_or_the_time_is_over() {
    for (power, answers) in [(Power::Off, 1), (Power::On, 20)] {
        let mut group = ordered();
        group.come_back(3);
        group.answer(3, Ok(Power::Unknown));
        group.lose(3);
        for _ in 0..answers {
            assert_eq!(group.calls(), [(1, 3, PowerCall::Status)]);
            group.answer(3, Ok(power));
            group.pass(SECOND);
        }
        assert_eq!(group.calls(), [(1, 3, PowerCall::Off)]);
    }
}

#[test]
fn a_node_that_is_left_alone_ends_its_own_fencing() {
    let mut group = ordered();
    group.answer(3, Ok(Power::Unknown));
    group.come_back(3);
    group.leave(1);
    group.leave(2);
    assert!(group.phase(3).is_some());
    group.pass(20 * SECOND);
    assert!(group.phase(3).is_none());
}

#[test]
fn the_minimum_delay_only_protects_a_node_that_is_not_seen_off() {
    for power in [Power::On, Power::Unknown, Power::Off] {
        let mut group = ordered();
        group.come_back(3);
        group.answer(3, Ok(Power::Unknown));
        group.pass(20 * SECOND);
        group.lose(3);
        group.answer(3, Ok(Power::On));
        group.pass(SECOND);
        group.answer(3, Ok(power));
        if power != Power::Off {
            group.pass(38 * SECOND);
            assert_eq!(group.phase(3), Some(Phase::Suspected { held: Some(Held::TooSoon) }));
            group.pass(11 * SECOND);
        }
        assert_eq!(group.calls().last(), Some(&(1, 3, PowerCall::Off)), "{power:?}");
    }
}

#[test]
fn an_order_waits_if_the_line_to_its_device_has_just_come_back() {
    // How long the connection takes, whether one has failed before, whether the node is heard, and the wait.
    for (connecting, has_failed, is_heard, wait) in [
        (0, false, false, 0),
        (0, false, true, 0),
        (1, false, false, 6),
        (0, true, false, 6),
        (3, false, true, 10),
    ] {
        let mut group = Group::new(3, &settings(&[Level::Proxmox]));
        group.has_line = false;
        group.lose(3);
        group.pass(LISTENING_TIME);
        if has_failed {
            group.answer(3, Err(problem(ErrorCode::FenceUnreachable)));
            group.pass(2 * SECOND);
        }
        assert_eq!(group.calls(), [(1, 3, PowerCall::Reach)]);
        group.pass(connecting * SECOND);
        if is_heard {
            group.hear(3);
        }
        group.answer(3, Ok(Power::Unknown));
        for _ in 0..wait {
            assert_eq!(group.calls(), []);
            group.pass(SECOND);
        }
        assert_eq!(group.calls(), [(1, 3, PowerCall::Off)]);
    }
}

#[test]
fn a_fencing_whose_order_has_not_left_ends_when_its_node_returns() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox]));
    group.has_line = false;
    group.lose(3);
    group.pass(LISTENING_TIME);
    group.answer(3, Err(problem(ErrorCode::FenceUnreachable)));
    group.come_back(3);
    assert!(group.phase(3).is_none());
}

//! What operators ask for and configure.

use super::*;

#[test]
fn an_operator_can_confirm_that_a_lost_node_is_off_but_not_a_member() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox]));
    let why = Some("its plug is in my hand".to_owned());
    let confirm = FencingCommand::Confirm { node: 3, by: "root".into(), why: why.clone(), at: 0 };
    let refused = |group: &Group| group.machine(2).may_propose(&confirm).unwrap_err().code;
    assert_eq!(refused(&group), ErrorCode::NodeOnline);
    group.lose(3);
    group.pass(Duration::from_secs(10));
    group.answer(3, Err(problem(ErrorCode::FenceUnreachable)));
    assert!(group.machine(2).may_propose(&confirm).is_ok());
    group.tell(&confirm);
    assert!(group.harmless(3));
    assert_eq!(refused(&group), ErrorCode::AlreadySo);
    let last = group.machine(1).state().history.back().unwrap();
    assert_eq!((last.what, last.by.as_deref()), (Happened::Fenced, Some("root")));
    assert_eq!(last.why, why);
}

#[test]
fn a_member_fenced_on_request_is_harmless_once_it_has_left_the_group() {
    let mut group = Group::new(3, &settings(&[Level::Proxmox]));
    group.request(1);
    assert_eq!(group.calls(), [(2, 1, PowerCall::Off)], "the leader is fenced by another one");
    group.answer(1, Ok(Power::Unknown));
    group.answer(1, Ok(Power::Off));
    assert!(!group.harmless(1), "off, and still a member: perhaps another machine was switched off");
    group.lose(1);
    group.pass(SECOND);
    group.answer(1, Ok(Power::Off));
    assert!(group.harmless(1));
}

#[test]
fn a_node_is_switched_on_by_request_or_by_configuration() {
    let mut wanted = settings(&[Level::Proxmox]);
    wanted.safety.power_on = true;
    let mut group = Group::new(3, &wanted);
    group.lose(3);
    group.pass(Duration::from_secs(10));
    group.answer(3, Ok(Power::Unknown));
    group.answer(3, Ok(Power::Off));
    assert_eq!(group.calls(), [(1, 3, PowerCall::On)]);
    group.answer(3, Err(problem(ErrorCode::FenceDenied)));
    assert!(group.harmless(3) && group.calls().is_empty(), "once is enough");
    assert_eq!(group.history(3).last(), Some(&Happened::SwitchOnFailed));
    group.tell(&FencingCommand::SwitchOn { node: 3, by: "root".into(), at: 0 });
    group.answer(3, Ok(Power::On));
    assert_eq!(group.history(3).last(), Some(&Happened::SwitchedOn));
}

#[test]
fn the_answer_of_a_driver_without_status_is_proof_only_if_configured() {
    for answer_is_proof in [false, true] {
        let mut with = settings(&[Level::Webhook]);
        with.webhook = Some(Webhook {
            fence_url: "https://x".into(),
            unfence_url: None,
            status_url: None,
            method: "POST".into(),
            headers: BTreeMap::new(),
            headers_file: None,
            body_template: None,
            timeout_ms: 1000,
            trust: crate::config::fencing_settings::Trust::System,
            answer_is_proof,
            status_answer: StatusAnswer::default(),
        });
        let mut group = Group::new(3, &with);
        group.lose(3);
        group.pass(Duration::from_secs(10));
        group.answer(3, Ok(Power::Unknown));
        assert_eq!(group.harmless(3), answer_is_proof);
    }
}

#[test]
fn a_plan_shows_the_next_fencing_without_starting_it() {
    let mut with = settings(&[Level::Proxmox]);
    with.nodes.insert("n2".into(), Target { levels: vec![Level::Agent("ilo".into())], ..Target::default() });
    let group = Group::new(3, &with);
    let plan = group.machine(1).plan(2, false, group.now);
    assert_eq!(plan, Plan { actor: Some(1), levels: vec!["ilo".into()], delay_ms: 300, held: None });
    assert_eq!(group.machine(1).plan(1, true, group.now).actor, Some(2));
    assert_eq!(group.machine(1).plan(3, true, group.now).delay_ms, 0);
    assert!(group.calls().is_empty());
    let mut group = Group::new(2, &settings(&[Level::Proxmox]));
    group.holding = BTreeMap::from([(1, 1), (2, 2)]);
    group.two_node = true;
    group.view();
    let delays = [(1, 2), (2, 1)].map(|(by, of)| group.machine(by).plan(of, false, group.now).delay_ms);
    assert_eq!(delays, [20_000, 10_000]);
}

#[test]
fn requests_for_nodes_without_a_driver_are_refused() {
    let group = Group::new(3, &settings(&[Level::Watchdog]));
    let by = || "root".to_owned();
    for command in [
        FencingCommand::Suspect { node: 3, cause: Cause::Requested { by: by() }, at: 0 },
        FencingCommand::Suspect { node: 9, cause: Cause::Requested { by: by() }, at: 0 },
    ] {
        let code = group.machine(1).may_propose(&command).unwrap_err().code;
        let known = command.node() == 3;
        assert_eq!(code, if known { ErrorCode::FenceTarget } else { ErrorCode::NotFound });
    }
}

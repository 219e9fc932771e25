//! Tokens, and how the first and the later nodes join a cluster.

use serde_json::Value;

use super::*;
use crate::console::app::wizard::Name;

fn token() -> Value {
    json!({"schema": 1, "token": "sfha-join://secret", "id": "ab", "ip": "10.100.0.4", "expires": at(3600).to_string()})
}

fn redeemed() -> Value {
    json!([{"id": "ab", "ip": "10.100.0.4", "expires": at(3600).to_string(), "initiator": "node1",
        "state": "redeemed", "node": "node4"}])
}

/// A machine without a daemon.
fn without_a_daemon() -> App {
    let mut app = App::new(at(0), TimeZone::UTC, Look { palette: Palette::Sixteen, utf8: true }, false);
    receive(&mut app, LinkEvent::Lost(Failure::new(ErrorCode::NoDaemon).into()), 0);
    app
}

#[test]
fn a_token_is_copied_and_watched() {
    let mut app = app("healthy");
    begin(&mut app, Kind::Token);
    (0..2).for_each(|_| drop(press(&mut app, Msg::Next)));
    let effects = press(&mut app, Msg::Next);
    let request = sent(&effects);
    assert_eq!((request.method, &request.params), ("mesh.token", &json!({"expires_s": 3600, "ip": null})));
    let effects = receive(&mut app, LinkEvent::Answer { tag: request.tag, outcome: Ok(token()) }, 1);
    assert_eq!(effects, [Effect::Copy("sfha-join://secret".into())]);
    assert!(!format!("{app:?}").contains("://secret"), "a token in debug output");
    assert_eq!(app.update(Msg::Tick(at(2))), []);
    let effects = app.update(Msg::Tick(at(3)));
    let request = sent(&effects);
    assert_eq!(request.method, "mesh.tokens");
    assert_eq!(app.update(Msg::Tick(at(9))), [], "one question at a time");
    receive(&mut app, LinkEvent::Answer { tag: request.tag, outcome: Ok(redeemed()) }, 10);
    assert_eq!(notice(&app), Some("node4 a rejoint le cluster avec son jeton."));
    assert_eq!(app.update(Msg::Tick(at(20))), [], "nothing is left to ask");
    app.update(Msg::Close);
    begin(&mut app, Kind::Token);
    assert!(matches!(stage(&app), Stage::Form), "the next one is a new one");
}

#[test]
fn an_invitation_that_was_left_ends_with_its_joiner() {
    let mut app = app("healthy");
    begin(&mut app, Kind::Token);
    (0..2).for_each(|_| drop(press(&mut app, Msg::Next)));
    let effects = press(&mut app, Msg::Next);
    let request = sent(&effects);
    receive(&mut app, LinkEvent::Answer { tag: request.tag, outcome: Ok(token()) }, 1);
    app.update(Msg::Close);
    assert!(app.wizards.open.is_none() && app.wizards.parked.len() == 1);
    let effects = app.update(Msg::Tick(at(3)));
    let request = sent(&effects);
    receive(&mut app, LinkEvent::Answer { tag: request.tag, outcome: Ok(redeemed()) }, 4);
    assert_eq!(notice(&app), Some("node4 a rejoint le cluster avec son jeton."));
    assert!(app.wizards.parked.is_empty());
}

#[test]
fn an_invitation_ends_when_its_token_is_deleted() {
    let mut app = app("healthy");
    begin(&mut app, Kind::Token);
    (0..2).for_each(|_| drop(press(&mut app, Msg::Next)));
    let tag = sent(&press(&mut app, Msg::Next)).tag;
    receive(&mut app, LinkEvent::Answer { tag, outcome: Ok(token()) }, 1);
    let tag = sent(&app.update(Msg::Tick(at(3)))).tag;
    receive(&mut app, LinkEvent::Answer { tag, outcome: Ok(json!([])) }, 4);
    assert!(matches!(stage(&app), Stage::Token(invite) if !invite.is_open()));
}

#[test]
fn a_rotation_is_refused_at_once_while_a_node_is_away() {
    let mut app = app("healthy");
    let mut away = status("healthy");
    away.nodes[2].daemon = false;
    receive(&mut app, LinkEvent::Status(Box::new(away)), 1);
    begin(&mut app, Kind::Rotate);
    assert!(app.wizards.open.is_none() && notice(&app).is_some_and(|text| text.contains("node3")));
}

#[test]
fn a_first_node_starts_its_daemon_then_its_cluster() {
    let mut app = without_a_daemon();
    begin(&mut app, Kind::Init);
    write(&mut app, "prod");
    (0..5).for_each(|_| drop(press(&mut app, Msg::Next)));
    assert_eq!(press(&mut app, Msg::Next), [Effect::Unit(UnitAction::Start)]);
    app.update(Msg::UnitAnswer(UnitAction::Start, Ok(())));
    let effects = receive(&mut app, LinkEvent::Connected { right: sfha_proto::message::Right::Root }, 1);
    let request = sent(&effects);
    assert_eq!((request.method, &request.params["cluster"]), ("init", &json!("prod")));
    assert_eq!(request.params["mesh"]["ip"], "10.100.0.1/24");
    let done = json!({"token": null, "cluster": "prod", "node": "node1"});
    let effects = receive(&mut app, LinkEvent::Answer { tag: request.tag, outcome: Ok(done) }, 2);
    assert_eq!(effects, [Effect::Unit(UnitAction::Enable)]);
    assert!(matches!(stage(&app), Stage::Done { .. }));
}

#[test]
fn creating_a_cluster_shows_the_token_for_the_second_node() {
    let mut app = App::new(at(0), TimeZone::UTC, Look { palette: Palette::Sixteen, utf8: true }, false);
    receive(&mut app, LinkEvent::Connected { right: sfha_proto::message::Right::Root }, 0);
    begin(&mut app, Kind::Init);
    write(&mut app, "prod");
    (0..5).for_each(|_| drop(press(&mut app, Msg::Next)));
    let effects = press(&mut app, Msg::Next);
    let request = sent(&effects);
    let done = json!({"token": token(), "cluster": "prod", "node": "node1"});
    let effects = receive(&mut app, LinkEvent::Answer { tag: request.tag, outcome: Ok(done) }, 1);
    assert_eq!(effects, [Effect::Copy("sfha-join://secret".into()), Effect::Unit(UnitAction::Enable)]);
    assert_eq!(notice(&app), Some("Cluster prod créé\u{a0}; node1 en est le premier nœud."));
    assert!(matches!(stage(&app), Stage::Token(_)));
    assert_eq!(sent(&app.update(Msg::Tick(at(3)))).method, "mesh.tokens");
    // After it is closed, the menu opens it again.
    app.update(Msg::Close);
    begin(&mut app, Kind::Token);
    assert!(matches!(stage(&app), Stage::Token(_)));
}

#[test]
fn a_daemon_that_does_not_start_ends_the_wizard() {
    let mut app = without_a_daemon();
    begin(&mut app, Kind::Join);
    write(&mut app, "sfha-join://abc");
    (0..5).for_each(|_| drop(press(&mut app, Msg::Next)));
    assert!(matches!(stage(&app), Stage::Running { tag: None, .. }));
    let refused = Failure::new(ErrorCode::NotPermitted).with("user", "alice");
    app.update(Msg::UnitAnswer(UnitAction::Start, Err(refused.into())));
    assert!(matches!(stage(&app), Stage::Failed(_)));
}

#[test]
fn a_member_without_its_daemon_is_offered_to_start_it_and_no_second_cluster() {
    for known in [None, Some("healthy"), Some("unconfigured")] {
        let mut app = known.map_or_else(without_a_daemon, app);
        app.feed.membership = crate::model::host::Membership::Member;
        receive(&mut app, LinkEvent::Lost(Failure::new(ErrorCode::NoDaemon).into()), 1);
        assert_eq!(
            app.offered(),
            [Kind::Start, Kind::Doctor, Kind::Firewall, Kind::Backup, Kind::Report],
            "{known:?}"
        );
        begin(&mut app, Kind::Start);
        assert_eq!(press(&mut app, Msg::Next), [Effect::Unit(UnitAction::Start)]);
        let effects = receive(&mut app, LinkEvent::Connected { right: sfha_proto::message::Right::Root }, 3);
        let request = sent(&effects);
        assert_eq!(request.method, "status");
        receive(&mut app, LinkEvent::Answer { tag: request.tag, outcome: Ok(json!({})) }, 3);
        assert_eq!((notice(&app), app.wizards.open.is_none()), (Some("Démon démarré."), true));
    }
}

/// The copied lines have the frame of the window, and what stands beside it.
#[test]
fn of_lines_copied_from_a_screen_only_the_token_is_pasted() {
    let mut app = without_a_daemon();
    begin(&mut app, Kind::Join);
    let lines = "▸●│ sfha-join://eyJjbHVzdGVyIjoi │──\n 2│ cHJvZCJ9 │──\n──│ Copié │";
    for msg in crate::console::app::keymap::paste(&app, lines) {
        app.update(msg);
    }
    let token = app.wizards.open.as_ref().and_then(|wizard| wizard.value(Name::Token));
    assert_eq!(token.as_deref(), Some("sfha-join://eyJjbHVzdGVyIjoicHJvZCJ9"));
}

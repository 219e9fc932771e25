use tui_input::InputRequest;

use crate::client::ClientError;
use crate::client::link::Request;
use crate::fixtures::fixture as status;
use crate::text::t;
use serde_json::json;
use sfha_proto::message::{LogLine, Progress, Step, method};
use sfha_proto::simulate::{Change, SimulateParams, Simulation, Standing};
use sfha_proto::{ErrorCode, Failure};

use super::*;

mod events;
mod joining;

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(1_795_370_400 + second).unwrap()
}

fn receive(app: &mut App, event: LinkEvent, second: i64) -> Vec<Effect> {
    app.update(Msg::Received(event, at(second)))
}

fn app(fixture: &str) -> App {
    let mut app = App::new(at(0), TimeZone::UTC, Look { palette: Palette::Sixteen, utf8: true }, false);
    receive(&mut app, LinkEvent::Connected { right: sfha_proto::message::Right::Root }, 0);
    receive(&mut app, LinkEvent::Status(Box::new(status(fixture))), 0);
    app
}

fn sent(effects: &[Effect]) -> &Request {
    let [Effect::Send(request)] = effects else { panic!("{effects:?}") };
    request
}

fn standing() -> Standing {
    Standing { quorate: vec!["node1".into()], leader: Some("node1".into()), resources: Vec::new() }
}

/// The simulator's answer with these changes.
fn simulated(changes: Vec<Change>) -> serde_json::Value {
    let step = sfha_proto::simulate::Step {
        event: String::new(),
        refused: None,
        leader_before: Some("node1".into()),
        after: standing(),
        changes,
        within_ms: 0,
        settled: true,
    };
    let simulation = Simulation { schema: 1, node: "node1".into(), start: standing(), steps: vec![step] };
    serde_json::to_value(simulation).unwrap()
}

/// Waits until the plan may be confirmed, sends the message, has the simulator answer that nothing moves, and returns
/// the other effects.
fn press(app: &mut App, msg: Msg) -> Vec<Effect> {
    if app.wizards.in_review() {
        app.update(Msg::Tick(app.wizards.review_since + jiff::SignedDuration::from_secs(1)));
    }
    let mut effects = app.update(msg);
    let of = |effect: &Effect| match effect {
        Effect::Send(request) if request.method == method::SIMULATE => Some(request.tag),
        _ => None,
    };
    for tag in effects.iter().filter_map(of) {
        app.update(Msg::Received(LinkEvent::Answer { tag, outcome: Ok(simulated(Vec::new())) }, app.now));
    }
    effects.retain(|effect| of(effect).is_none());
    effects
}

fn begin(app: &mut App, kind: Kind) {
    assert_eq!(press(app, Msg::Begin(kind)), []);
}

fn write(app: &mut App, text: &str) {
    text.chars().for_each(|c| {
        app.update(Msg::Edit(InputRequest::InsertChar(c)));
    });
}

fn stage(app: &App) -> &Stage {
    &app.wizards.open.as_ref().expect("a wizard").stage
}

fn notice(app: &App) -> Option<&str> {
    app.notice.as_ref().map(|notice| notice.text.as_str())
}

#[test]
fn a_change_is_confirmed_then_sent_and_its_outcome_is_shown() {
    let mut app = app("healthy");
    app.update(Msg::Move(1));
    begin(&mut app, Kind::Standby);
    assert!(matches!(stage(&app), Stage::Review { .. }));
    let effects = press(&mut app, Msg::Next);
    let request = sent(&effects);
    assert_eq!((request.method, &request.params), ("standby", &json!({"node": "node2"})));
    receive(&mut app, LinkEvent::Answer { tag: request.tag, outcome: Ok(json!({})) }, 1);
    assert!(app.wizards.open.is_none());
    assert_eq!(notice(&app), Some("node2 est en veille."));
    app.update(Msg::Tick(at(1 + NOTICE_S)));
    assert_eq!(app.notice, None);
}

fn plan(app: &App) -> Vec<String> {
    let wizard = app.wizards.open.as_ref().unwrap();
    app.plan(wizard).into_iter().map(|(_, text)| text).collect()
}

#[test]
fn nothing_is_confirmed_before_the_simulator_has_answered() {
    let mut app = app("healthy");
    app.update(Msg::Begin(Kind::Maintenance));
    let effects = app.update(Msg::Next);
    let asked = sent(&effects).clone();
    let wanted = SimulateParams { events: vec!["maintenance:on".into()] };
    assert_eq!((asked.method, asked.params), ("simulate", serde_json::to_value(wanted).unwrap()));
    assert_eq!(app.update(Msg::Next), [], "it has not answered");
    assert!(plan(&app).contains(&t!("plan-asked")));
    let change = |name: &str, to: Option<&str>, ms| Change {
        name: name.into(),
        kind: "vip".into(),
        from: Some("node1".into()),
        to: to.map(str::to_owned),
        holders: to.into_iter().map(str::to_owned).collect(),
        within_ms: ms,
        waits: Vec::new(),
        why: to.is_none().then(|| "no-candidate".into()),
        waits_for: None,
    };
    let changes =
        vec![change("web", Some("node2"), 12), change("db", None, 3), change("mail", Some("node2"), 480)];
    receive(&mut app, LinkEvent::Answer { tag: asked.tag, outcome: Ok(simulated(changes)) }, 1);
    let lines = plan(&app);
    assert!(
        lines.contains(
            &"2 ressources basculent de node1 à node2 en 480\u{a0}ms au plus\u{a0}: web, mail.".to_owned()
        ),
        "{lines:?}"
    );
    assert!(lines.iter().any(|line| line.starts_with("Aucun nœud de reprise pour db\u{a0}:")), "{lines:?}");
    assert_eq!(sent(&app.update(Msg::Next)).method, "maintenance");
}

#[test]
fn a_simulator_that_does_not_answer_times_out() {
    let mut app = app("healthy");
    app.update(Msg::Begin(Kind::Maintenance));
    app.update(Msg::Next);
    assert_eq!(app.update(Msg::Next), []);
    app.update(Msg::Tick(at(11)));
    assert!(plan(&app).iter().any(|line| line.contains("ne répond pas")), "{:?}", plan(&app));
    assert_eq!(sent(&app.update(Msg::Next)).method, "maintenance");
}

#[test]
fn each_wizard_asks_about_what_it_brings_about() {
    let mut app = app("healthy");
    app.update(Msg::Show(View::Nodes));
    app.update(Msg::Move(1));
    let mut next = status("healthy");
    next.fencing.enabled = true;
    next.version = "0.2.0".to_owned();
    receive(&mut app, LinkEvent::Status(Box::new(next)), 1);
    let mut asked = |kind: Kind, keys: &[&str]| -> String {
        let mut effects = app.update(Msg::Begin(kind));
        for text in keys {
            write(&mut app, text);
            effects = app.update(Msg::Next);
        }
        effects.retain(|effect| !matches!(effect, Effect::Check(_)));
        let params = sent(&effects).params["events"][0].as_str().unwrap().to_owned();
        (app.wizards.open, app.wizards.parked) = (None, Vec::new());
        params
    };
    assert_eq!(asked(Kind::Standby, &[]), "standby:node2");
    assert_eq!(asked(Kind::Remove, &[]), "node-remove:node2");
    assert_eq!(asked(Kind::Fence, &[]), "fence:node2");
    // The choice begins with the selected node.
    assert_eq!(asked(Kind::Failover, &["", ""]), "failover:from=node2");
    assert_eq!(asked(Kind::Failover, &[" ", "t"]), "failover:node1");
    assert_eq!(asked(Kind::Failover, &[" ", "w"]), "failover:to=node1,name=web");
    assert_eq!(asked(Kind::VipAdd, &["blog", "10.77.0.9/24", ""]), "vip-add:blog=10.77.0.9/24");
    assert_eq!(asked(Kind::VipRemove, &[""]), "vip-remove:web");
    assert_eq!(asked(Kind::Maintenance, &[""]), "maintenance:on");
}

#[test]
fn a_plan_is_made_anew_when_the_cluster_is_not_as_it_was() {
    let mut app = app("healthy");
    begin(&mut app, Kind::Maintenance);
    press(&mut app, Msg::Next);
    let mut next = status("healthy");
    assert_eq!(receive(&mut app, LinkEvent::Status(Box::new(next.clone())), 1), []);
    next.nodes[1].online = false;
    let effects = receive(&mut app, LinkEvent::Status(Box::new(next)), 2);
    assert_eq!(sent(&effects).method, "simulate");
    // The old forecast stays until then.
    assert_eq!(sent(&app.update(Msg::Next)).method, "maintenance");
}

#[test]
fn a_cancelled_change_is_not_sent() {
    let mut app = app("healthy");
    begin(&mut app, Kind::Standby);
    app.update(Msg::Close);
    assert!(app.wizards.open.is_none() && app.wizards.parked.is_empty());
    assert_eq!(press(&mut app, Msg::Next), []);
}

#[test]
fn a_refusal_is_shown_until_it_is_closed() {
    let mut app = app("healthy");
    begin(&mut app, Kind::Standby);
    let effects = press(&mut app, Msg::Next);
    let tag = sent(&effects).tag;
    let refused = Failure::new(ErrorCode::NotPermitted).with("user", "alice");
    receive(&mut app, LinkEvent::Answer { tag, outcome: Err(refused.into()) }, 1);
    assert!(matches!(stage(&app), Stage::Failed(problem) if problem.code == "not-permitted"));
    app.update(Msg::Leave);
    assert!(app.wizards.open.is_none() && app.wizards.parked.is_empty());
}

#[test]
fn repeated_and_unrequested_answers_are_ignored() {
    let mut app = app("healthy");
    receive(&mut app, LinkEvent::Answer { tag: 99, outcome: Err(ClientError::Lost) }, 1);
    assert_eq!((&app.nav.popup, &app.notice), (&None, &None));
}

#[test]
fn maintenance_is_turned_to_what_it_is_not() {
    for (fixture, on) in [("failing-over", false), ("healthy", true)] {
        let mut app = app(fixture);
        begin(&mut app, Kind::Maintenance);
        if on {
            press(&mut app, Msg::Next);
        }
        // Another operator was quicker.
        app.feed.status.as_mut().unwrap().maintenance = on;
        assert_eq!(sent(&press(&mut app, Msg::Next)).params, json!({"on": on, "until": null}));
    }
}

#[test]
fn only_what_makes_sense_is_asked() {
    let mut app = app("failing-over");
    app.update(Msg::Show(View::Nodes));
    app.update(Msg::Move(1));
    begin(&mut app, Kind::Standby);
    assert_eq!(notice(&app), Some("node2 est déjà en veille."));
    begin(&mut app, Kind::Unstandby);
    assert_eq!(sent(&press(&mut app, Msg::Next)).params, json!({"node": "node2"}));
    app.update(Msg::Leave);
    app.update(Msg::Show(View::Resources));
    assert_eq!(app.nav.selected(), Some(&Item::Vip("db".into())));
    // No node has that VIP, so the node has to be chosen.
    begin(&mut app, Kind::Standby);
    assert!(matches!(stage(&app), Stage::Form));
}

#[test]
fn a_peer_stands_for_its_node() {
    let mut app = app("healthy");
    app.update(Msg::Last);
    assert_eq!(app.nav.selected(), Some(&Item::Peer("node3".into())));
    begin(&mut app, Kind::Standby);
    assert_eq!(sent(&press(&mut app, Msg::Next)).params, json!({"node": "node3"}));
}

#[test]
fn what_destroys_wants_the_name_typed() {
    let mut app = app("healthy");
    app.update(Msg::Show(View::Nodes));
    app.update(Msg::Move(1));
    begin(&mut app, Kind::Remove);
    assert_eq!(press(&mut app, Msg::Next), []);
    write(&mut app, "node");
    assert_eq!(press(&mut app, Msg::Next), []);
    write(&mut app, "2");
    let effects = press(&mut app, Msg::Next);
    let request = sent(&effects);
    assert_eq!((request.method, &request.params), ("mesh.remove-peer", &json!({"name": "node2"})));
}

#[test]
fn a_form_goes_on_only_with_good_answers() {
    let mut app = app("healthy");
    app.update(Msg::Show(View::Resources));
    begin(&mut app, Kind::VipAdd);
    press(&mut app, Msg::Next);
    assert!(app.wizards.open.as_ref().is_some_and(|wizard| wizard.focus == 0 && wizard.complaining));
    write(&mut app, "blog");
    press(&mut app, Msg::Next);
    write(&mut app, "10.77.0.");
    press(&mut app, Msg::Next);
    assert!(app.wizards.open.as_ref().is_some_and(|wizard| wizard.focus == 1), "no address");
    write(&mut app, "200/24");
    press(&mut app, Msg::Next);
    press(&mut app, Msg::Next);
    assert!(matches!(stage(&app), Stage::Review { .. }));
    let effects = press(&mut app, Msg::Next);
    let request = sent(&effects);
    assert_eq!(request.params, json!({"name": "blog", "address": "10.77.0.200/24", "interface": null}));
}

#[test]
fn what_is_left_is_there_again_and_goes_on_meanwhile() {
    let mut app = app("healthy");
    begin(&mut app, Kind::VipAdd);
    write(&mut app, "blog");
    app.update(Msg::Close);
    assert!(app.wizards.open.is_none());
    begin(&mut app, Kind::VipAdd);
    assert_eq!(app.wizards.open.as_ref().map(|wizard| wizard.fields[0].input.value()), Some("blog"));
    app.update(Msg::Close);
    begin(&mut app, Kind::Rotate);
    press(&mut app, Msg::Next);
    let effects = press(&mut app, Msg::Next);
    let tag = sent(&effects).tag;
    app.update(Msg::Leave);
    let progress = Progress { id: 1, step: Step::KeyPrepare, node: Some("node1".into()), elapsed_ms: 5 };
    receive(&mut app, LinkEvent::Progress { tag, progress }, 1);
    begin(&mut app, Kind::Rotate);
    assert!(matches!(stage(&app), Stage::Running { steps, .. } if steps.len() == 1));
    app.update(Msg::Leave);
    receive(
        &mut app,
        LinkEvent::Answer {
            tag,
            outcome: Ok(json!({"schema": 1, "nodes": [
        {"node": "node1", "public_key": "k", "elapsed_ms": 1500}]})),
        },
        2,
    );
    assert_eq!(notice(&app), Some("node1 a changé de clé en 1,5\u{a0}s."));
    assert_eq!(app.wizards.parked.iter().map(|wizard| wizard.kind).collect::<Vec<_>>(), [Kind::VipAdd]);
}

#[test]
fn lists_are_sorted_and_searched() {
    let mut app = app("failing-over");
    app.update(Msg::Show(View::Nodes));
    let names = |app: &App| -> Vec<String> {
        app.listing(View::Nodes).iter().filter_map(|item| item.node().map(str::to_owned)).collect()
    };
    let by_name = names(&app);
    app.update(Msg::Reverse);
    assert_eq!(names(&app), by_name.iter().rev().cloned().collect::<Vec<_>>());
    app.update(Msg::Sort);
    assert_eq!(names(&app)[0], "node3", "the worst first");
    app.update(Msg::Search);
    write(&mut app, "VEILLE");
    assert_eq!(names(&app), ["node2"]);
    assert_eq!(app.nav.selected(), Some(&Item::Node("node2".into())));
    press(&mut app, Msg::Next);
    assert!(app.nav.search.is_none() && names(&app).len() == 1);
    app.update(Msg::Close);
    assert_eq!(names(&app).len(), 3);
}

#[test]
fn a_click_selects_and_a_second_one_opens() {
    let mut app = app("healthy");
    let item = Item::Vip("web".into());
    app.update(Msg::Select(item.clone()));
    assert_eq!((app.nav.selected(), &app.nav.popup), (Some(&item), &None));
    app.update(Msg::Select(item.clone()));
    assert_eq!(app.nav.popup, Some(Popup::Details(item)));
}

#[test]
fn a_lost_connection_keeps_what_was_known_and_since_when() {
    let mut app = app("healthy");
    let gone = || LinkEvent::Lost(Failure::new(ErrorCode::NoDaemon).with("socket", "/s").into());
    receive(&mut app, gone(), 5);
    receive(&mut app, gone(), 9);
    assert!(matches!(&app.feed.link, Link::Lost { since, .. } if *since == at(5)));
    assert_eq!((app.feed.received, app.feed.status.is_some()), (Some(at(0)), true));
    begin(&mut app, Kind::Maintenance);
    assert!(app.wizards.open.is_none());
    receive(&mut app, LinkEvent::Connected { right: sfha_proto::message::Right::Root }, 10);
    assert_eq!(app.feed.link, Link::Up);
}

#[test]
fn the_selection_stays_with_its_thing_and_falls_back_to_the_first() {
    let mut app = app("healthy");
    app.update(Msg::Move(2));
    let mut next = status("healthy");
    next.nodes.remove(0);
    receive(&mut app, LinkEvent::Status(Box::new(next.clone())), 1);
    assert_eq!(app.nav.selected(), Some(&Item::Node("node3".into())));
    next.nodes.pop();
    receive(&mut app, LinkEvent::Status(Box::new(next)), 2);
    assert_eq!(app.nav.selected(), Some(&Item::Node("node2".into())));
    app.update(Msg::Move(-5));
    assert_eq!(app.nav.selected(), Some(&Item::Node("node2".into())));
}

#[test]
fn rates_follow_from_successive_states() {
    let mut app = app("healthy");
    let mut next = status("healthy");
    if let Some(mesh) = &mut next.mesh_detail {
        mesh.peers[0].rx_bytes += 20_000;
    }
    receive(&mut app, LinkEvent::Status(Box::new(next)), 2);
    let rate = app.feed.rates.current("node2", app.now).map(|rate| rate.rx);
    assert_eq!(rate, Some(10_000.0));
    app.update(Msg::Tick(at(60)));
    assert_eq!(app.feed.rates.current("node2", app.now), None);
}

#[test]
fn the_mesh_is_forgotten_with_the_cluster_that_had_it() {
    let mut app = app("healthy");
    receive(&mut app, LinkEvent::Status(Box::new(status("unconfigured"))), 1);
    assert_eq!((app.feed.mesh.is_none(), app.nav.selected()), (true, None));
}

#[test]
fn views_turn_both_ways_and_escape_leads_home() {
    let mut app = app("healthy");
    app.update(Msg::NextView);
    assert_eq!(app.nav.view, View::Mesh);
    app.update(Msg::PreviousView);
    app.update(Msg::PreviousView);
    assert_eq!(app.nav.view, View::Logs);
    app.update(Msg::Show(View::Help));
    app.update(Msg::Close);
    assert_eq!(app.nav.view, View::Logs);
    app.update(Msg::Close);
    assert_eq!(app.nav.view, View::Overview);
}

#[test]
fn lines_of_the_log_are_for_the_console_to_record() {
    let mut app = app("healthy");
    let line = LogLine { time: String::new(), level: "INFO".into(), target: "a".into(), message: "b".into() };
    let effects = receive(&mut app, LinkEvent::Log(line.clone()), 1);
    assert_eq!((effects, app.logs.count), (vec![Effect::Record(line)], 1));
}

#[test]
fn leaving_and_stopping_are_the_consoles_business() {
    let mut app = app("healthy");
    assert_eq!(app.update(Msg::Quit), [Effect::Quit]);
    assert_eq!(app.update(Msg::Suspend), [Effect::Suspend]);
    assert_eq!(app.update(Msg::Redraw), [Effect::Redraw]);
}

//! What keys do: never harm, always to what is selected, and as the users of other programs expect.

use crossterm::event::{KeyCode, KeyEvent};
use sfha_proto::message::Right;

use super::stage::{Stage, fixture, look, small};
use crate::client::link::LinkEvent;
use crate::console::app::keymap;
use crate::console::app::{App, Effect, Item, Kind, Msg, View};
use crate::model::host::Need;

fn demo(keys: &str) -> Stage {
    let mut stage = Stage::demo(small(), look(), 1);
    stage.press(keys);
    stage
}

fn assert_shows(stage: &Stage, text: &str) {
    assert!(stage.screen(120, 40).contains(text), "{text:?} is not in\n{}", stage.screen(120, 40));
}

/// All that a word can consist of, and the keys that are pressed around it.
fn typed_keys() -> Vec<KeyCode> {
    let others = [KeyCode::Enter, KeyCode::Tab, KeyCode::Esc, KeyCode::Backspace];
    (' '..='~').chain("éèàç".chars()).map(KeyCode::Char).chain(others).collect()
}

/// Presses the key after a pause, and fails if that changes anything.
fn harmless(app: &App, code: KeyCode) -> Option<App> {
    let msg = keymap::dispatch(app, KeyEvent::from(code))?;
    let mut app = app.clone();
    // Long enough for any plan to become confirmable.
    app.update(Msg::Tick(app.now + jiff::SignedDuration::from_secs(20)));
    for effect in app.update(msg) {
        match effect {
            Effect::Send(request) => {
                assert!(super::input::READ_ONLY_METHODS.contains(&request.method), "{code}: {request:?}")
            }
            Effect::Run(_, job) => assert!(job.is_read_only(), "{code}: {job:?}"),
            Effect::Unit(action) => panic!("{code}: {action:?}"),
            _ => {}
        }
    }
    Some(app)
}

/// Presses every key on every screen that keys lead to, until no new screen appears. So no word of any length, with or
/// without Enter, changes a cluster.
#[test]
fn no_sequence_of_typed_keys_changes_the_cluster() {
    let mut stopped = Stage::without_daemon(look());
    stopped.app.feed.membership = crate::model::host::Membership::Member;
    let starts =
        [demo("js<yes><1s>"), Stage::of(&fixture("fencing"), look()), Stage::new_server(look()), stopped];
    let mut reviewed = Vec::new();
    for start in starts {
        let mut seen = std::collections::BTreeSet::new();
        let mut open = vec![start.app];
        while let Some(app) = open.pop() {
            for next in typed_keys().into_iter().filter_map(|code| harmless(&app, code)) {
                let wizard = next.wizards.open.as_ref().map(|it| (it.kind, it.focus));
                let context = keymap::context(&next);
                let place = match (wizard, &next.nav.popup) {
                    (Some(_), _) => String::new(),
                    (None, Some(crate::console::app::Popup::Menu(line))) => line.to_string(),
                    (None, _) if next.nav.view == View::Events => String::new(),
                    (None, _) => format!("{:?} {:?}", next.nav.view, next.nav.selected()),
                };
                if seen.insert(format!("{context:?} {wizard:?} {place}")) {
                    let is_review = matches!(context, keymap::Context::Confirm | keymap::Context::Typed);
                    reviewed.extend(wizard.filter(|_| is_review).map(|(kind, _)| kind));
                    open.push(next);
                }
            }
        }
    }
    for kind in [Kind::Maintenance, Kind::Standby, Kind::Failover, Kind::VipRemove, Kind::Fence, Kind::Start]
    {
        assert!(reviewed.contains(&kind), "the walk never came to the confirmation of {kind:?}");
    }
}

#[test]
fn a_key_acts_on_what_the_selected_row_is_about() {
    // mail is on node3; web and nginx with its check are on node2.
    for (keys, plan) in [
        ("3js", "node3 "),
        ("1jjjjs", "node3 "),
        ("3j<enter>s", "node3 "),
        ("2jf<enter><enter>", "de node3 à"),
        ("3/web-http<enter>f<enter><enter>", "de node2 à"),
        ("1jjjjd", "192.0.2.25/24 ne répond plus"),
        ("3j<do:VipRemove><enter>", "192.0.2.25/24 ne répond plus"),
    ] {
        let stage = demo(keys);
        let wizard = stage.app.wizards.open.as_ref().unwrap_or_else(|| panic!("{keys}"));
        let lines = stage.app.plan(wizard);
        assert!(lines.iter().any(|(_, line)| line.contains(plan)), "{keys}: {lines:?}");
    }
}

#[test]
fn an_order_is_undone_after_a_confirmation_of_its_own() {
    let standing = |stage: &Stage| {
        let status = stage.app.feed.status.as_ref().unwrap();
        let nodes: Vec<bool> = status.nodes.iter().map(|node| node.standby).collect();
        let vips: Vec<_> = status.vips.iter().map(|vip| (vip.name.clone(), vip.holder.clone())).collect();
        (status.maintenance, nodes, vips)
    };
    for (operation, confirmation) in [
        ("m<enter><yes><1s>", "<yes><1s>"),
        ("3jf<enter><enter><yes><1s><esc>", "<yes><1s>"),
        ("3nblog<enter>192.0.2.90<enter><enter><yes><1s><esc>", "blog<yes><1s>"),
    ] {
        let mut stage = demo("");
        let before = standing(&stage);
        stage.press(operation);
        stage.press("z<enter>");
        assert_ne!(standing(&stage), before, "{operation}");
        stage.press(confirmation);
        assert_eq!(standing(&stage), before, "{operation}\n{}", stage.screen(80, 24));
    }
    let stage = demo("js<yes><1s>u<yes><1s>");
    assert_eq!(standing(&stage).1, [false; 3]);
    assert_shows(&demo("z"), "Aucune action à annuler");
}

#[test]
fn keys_of_other_programs_do_what_they_do_there() {
    assert_eq!(demo("3<f1>").app.nav.view, View::Help);
    assert_eq!(demo("3?q").app.nav.view, View::Resources);
    let quit = keymap::dispatch(&demo("?").app, KeyEvent::from(KeyCode::F(10)));
    assert_eq!(quit, Some(Msg::Quit));
    let selected = |keys| demo(keys).app.nav.selected().cloned();
    assert_eq!(selected("3/web<enter>n"), Some(Item::Check("web-http".into())));
    assert_eq!(selected("3/node3<enter>nN"), Some(Item::Vip("mail".into())));
    assert!(demo("3/web<enter>n").app.wizards.open.is_none());
    assert!(demo("js<esc>").app.wizards.open.is_none(), "no form was shown before the plan");
    assert!(demo("m<enter><esc>").app.wizards.open.is_some(), "back to the form");
}

#[test]
fn a_maintenance_can_have_an_end() {
    let stage = demo("m18:30<enter><yes><1s>");
    assert_eq!(stage.app.feed.status.unwrap().maintenance_until, Some(super::stage::at(1800).as_second()));
}

#[test]
fn a_user_is_offered_only_what_the_daemon_would_permit() {
    let mut stage = demo("");
    stage.receive(LinkEvent::Connected { right: Right::Write });
    assert!(stage.app.offers(Kind::VipAdd) && !stage.app.offers(Kind::VipAddVia));
    stage.receive(LinkEvent::Connected { right: Right::Operate });
    assert!([Kind::Failover, Kind::Standby, Kind::Maintenance].iter().all(|kind| stage.app.offers(*kind)));
    assert!(!stage.app.offers(Kind::VipAdd));
    stage.receive(LinkEvent::Connected { right: Right::Read });
    assert_shows(&stage, "lecture seule");
    assert!(!stage.screen(120, 40).contains("veille"));
    for key in ["w", "s", "m", "f", "3n", "3d"] {
        stage.app.notice = None;
        stage.press(key);
        assert!(stage.app.wizards.open.is_none() && stage.app.nav.popup.is_none(), "{key}");
        assert_shows(&stage, "Lecture seule");
    }
}

#[test]
fn a_new_resource_is_checked_before_and_followed_after() {
    let mut stage = demo("3nblog<enter>198.51.100.7<enter><enter>");
    let need = |ip: &str| Need::Address { ip: ip.parse().unwrap(), interface: None };
    stage.app.update(Msg::Unmet(need("198.51.100.9"), "of an earlier answer".into()));
    assert_shows(&stage, "sera activée sur");
    stage.app.update(Msg::Unmet(need("198.51.100.7"), "no such network".into()));
    assert_shows(&stage, "✗ no such network");
    stage.press("<yes><1s>");
    assert_shows(&stage, "● blog est active sur node");
    let mut status = stage.app.feed.status.clone().unwrap();
    let vip = status.vips.iter_mut().find(|vip| vip.name == "blog").unwrap();
    (vip.state, vip.holder) = (sfha_proto::status::VipState::Failed, None);
    vip.problem = Some("no-interface".into());
    stage.receive(LinkEvent::Status(Box::new(status)));
    assert_shows(&stage, "✗ blog figure dans la configuration, mais ne démarre pas");
}

#[test]
fn the_qr_code_of_a_peer_is_shown_if_it_fits() {
    let stage = demo("<do:PeerAdd>laptop<enter><enter><enter><enter><yes><1s>x");
    assert!(stage.screen(80, 50).starts_with("▄▄▄▄"), "{}", stage.screen(80, 50));
    assert!(stage.screen(80, 24).starts_with("Le code QR demande un terminal"), "{}", stage.screen(80, 24));
}

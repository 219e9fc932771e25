//! Authors and differences.

use sfha_proto::history::Difference;

use super::*;
use crate::action::OperatorAction;
use crate::agreement::message::{Asked, Note};
use crate::config::resources::Vip;
use crate::history::differences::differences;
use crate::state::Node;

fn author(user: &str) -> Author {
    Author { user: user.into(), login: None, node: "n3".into() }
}

/// The state of a [`Scene`], with the values at these places replaced or added.
fn state(changes: &[(&str, Value)]) -> Arc<ClusterState> {
    let mut state = ClusterState::new("prod", "lan", None, Node::new("n1", [10, 0, 0, 1].into()));
    state.nodes.insert(2, Node::new("n2", [10, 0, 0, 2].into()));
    state.vips.insert("web".into(), Vip::new("10.0.0.9/24".parse().unwrap()));
    let mut state = json!(state);
    for (place, value) in changes {
        *place.split('/').skip(1).fold(&mut state, |within, key| &mut within[key]) = value.clone();
    }
    Arc::new(serde_json::from_value(state).unwrap())
}

fn text(differences: &[Difference]) -> String {
    let one = |Difference { kind, name, action, field, from, to }: &Difference| {
        let [name, field, from, to] = [name, field, from, to].map(|text| text.as_deref().unwrap_or("-"));
        format!("{action:?} {kind} {name} {field} {from}>{to}")
    };
    differences.iter().map(one).collect::<Vec<_>>().join(", ")
}

fn told(events: &[HistoryEvent]) -> Vec<String> {
    let user = |event: &HistoryEvent| event.by.clone().map_or("nobody".into(), |by| by.user);
    events.iter().map(|it| format!("{} by {}: {}", it.kind.as_str(), user(it), text(&it.changes))).collect()
}

impl Scene {
    fn command(&mut self, user: &str, changes: &[(&str, Value)]) {
        let operator_action =
            OperatorAction::Changed { by: author(user), before: state(&[]), after: state(changes) };
        let now = self.now(1);
        assert_eq!(self.tracker.operator_action(operator_action, now), [], "it waits for the status");
    }
}

#[test]
fn differences_name_entry_setting_and_values() {
    let invite = json!({"public_key": "k", "ip": "10.1.0.2", "expires": 9, "initiator": 1, "closed": false});
    let table = [
        ("/version", json!(99), ""),
        ("/corosync/profile", json!("wan"), "Changed cluster - profile lan>wan"),
        ("/auto_remove_after_s", json!(600), "Changed cluster - auto_remove_after_s ->600"),
        ("/nodes/2/priority", json!(50), "Changed node n2 priority 100>50"),
        ("/vips/web/prefer", json!(["n2", "n1"]), "Changed vip web prefer ->n2 n1"),
        ("/vips", json!({}), "Removed vip web - 10.0.0.9/24>-"),
        ("/services/db", json!({"unit": "db.service"}), "Added service db - ->db.service"),
        ("/peers/pc", json!({"address": "10.1.0.9", "public_key": "k"}), "Added peer pc - ->10.1.0.9"),
        ("/invites/k7", invite, "Added token k7 - ->-"),
        (
            "/constraints",
            json!([{"type": "order", "first": "a", "then": "b"}]),
            "Added constraint order a b - ->-",
        ),
        ("/corosync/qdevice", json!({"host": "q"}), "Added qdevice - - ->q"),
        ("/stonith/enabled", json!(true), "Changed stonith - enabled false>true"),
    ];
    for (place, value, wanted) in table {
        assert_eq!(text(&differences(&state(&[]), &state(&[(place, value)]))), wanted);
    }
}

#[test]
fn no_difference_has_a_value_that_could_be_secret() {
    let with = |secret: &str| {
        let webhook = json!({"fence_url": secret, "method": "POST", "headers": {"host": secret},
                             "body_template": secret, "timeout_ms": 1});
        state(&[
            ("/stonith/webhook", webhook),
            ("/stonith/agents/ipmi", json!({"program": "fence_ipmilan", "parameters": {"address": secret}})),
            ("/services/db", json!({"unit": "db.service", "parameters": {"unit": secret}})),
            ("/checks/http", json!({"probe": {"type": "http", "url": secret, "body": secret}})),
            ("/checks/run", json!({"probe": {"type": "program", "command": ["/bin/ask", secret]}})),
            ("/vips/web/via_options", json!({"assign_url": secret})),
            ("/providers/webhook", json!({"options": {"holder_url": secret}})),
            ("/corosync/qdevice", json!({"host": "q"})),
            ("/corosync/certificate", json!({"authority": "a", "private_key": secret})),
        ])
    };
    let (none, one, other) = (state(&[]), with("hunter1"), with("hunter2"));
    assert_eq!(differences(&one, &other).len(), 11, "each is reported");
    for (before, after) in [(&none, &one), (&one, &other), (&other, &none)] {
        let found = text(&differences(before, after));
        assert!(!found.contains("hunter"), "{found}");
    }
}

#[test]
fn each_change_in_one_status_has_its_own_author() {
    let mut scene = Scene::new();
    scene.command("alice", &[("/nodes/2/standby", json!(true))]);
    scene.command("bob", &[("/maintenance", json!(true)), ("/maintenance_until", json!(60))]);
    scene.command("carol", &[("/vips", json!({})), ("/policy/failback", json!(false))]);
    let shown = [
        ("/nodes/0/standby", json!(true)),
        ("/nodes/1/standby", json!(true)),
        ("/maintenance", json!(true)),
        ("/vips", json!([])),
        ("/state/version", json!(11)),
    ];
    let wanted = [
        "standby-on by nobody: ",
        "standby-on by alice: Changed node n2 standby false>true",
        "maintenance-on by bob: Changed cluster - maintenance false>true, \
         Changed cluster - maintenance_until ->1970-01-01T00:01:00Z",
        "vip-removed by carol: Removed vip web - 10.0.0.9/24>-",
        "config-changed by carol: Changed cluster - failback true>false",
    ];
    assert_eq!(told(&scene.after(1, &shown)), wanted);
    assert_eq!(told(&scene.after(1, &[("/nodes/1/standby", json!(false))])), ["standby-off by nobody: "]);
}

#[test]
fn a_change_without_an_author_has_its_differences_up_to_a_limit() {
    let mut scene = Scene::new();
    let mut observe = |version: u64, state: Arc<ClusterState>| {
        scene.status["state"]["version"] = json!(version);
        let (status, now) = (Arc::new(serde_json::from_value(scene.status.clone()).unwrap()), scene.now(1));
        scene.tracker.observe(&status, &state, Departures::default(), now)
    };
    assert_eq!(observe(7, state(&[])), []);
    assert_eq!(observe(70, state(&[("/last_runs/db", json!({"node": 2}))])), [], "a record is no change");
    let peer = |number| (format!("pc{number}"), json!({"address": "10.1.0.9", "public_key": "k"}));
    let events = observe(8, state(&[("/peers", (0..23).map(peer).collect())]));
    assert_eq!(kinds(&events), [EventKind::ConfigChanged]);
    assert_eq!((&events[0].by, events[0].changes.len(), events[0].more_changes), (&None, 20, Some(3)));
}

#[test]
fn a_failover_is_the_cause_of_one_move_but_not_its_interruption() {
    let mut scene = Scene::new();
    let asked = Asked::Move { names: ["web".to_owned()].into(), to: "n3".into() };
    let now = scene.now(1);
    let requested =
        scene.tracker.operator_action(OperatorAction::Asked(Note { by: author("alice"), asked }), now);
    assert_eq!(told(&requested), ["failover-requested by alice: "]);
    scene.after(900, &[("/vips/0/state", json!("releasing"))]);
    let moved = scene.after(4, &[("/vips/0/state", json!("active")), ("/vips/0/holder", json!("n3"))]);
    assert_eq!((moved[0].cause, moved[0].duration_ms), (Some(requested[0].id), Some(4)));
    assert_eq!(scene.after(4, &[("/vips/0/holder", json!("n1"))])[0].cause, None);
}

//! Red means that an operator has to act, on every screen alike.

use ratatui::style::Color;
use serde_json::{Value, from_value, json};
use sfha_core::config::resources::Service;
use sfha_core::{Command, Event, UnitState};
use sfha_proto::findings::{Severity, verdict};

use super::*;
use crate::model::concerns;
use crate::text::words::{self, Tone};

/// Whether the screens have red, whether there is an incident, and whether monitoring reports it as critical.
fn judged(mut service: Value) -> (bool, bool, bool) {
    (service["name"], service["unit"], service["failures"]) = (json!("app"), json!("app.service"), json!(2));
    let stopped =
        json!({"name": "store", "unit": "store.service", "failures": 0, "state": "stopped", "stopped": true});
    let mut status = fixture("healthy");
    status.services = from_value(json!([service, stopped])).unwrap();
    let mut stage = Stage::of(&status, look());
    let is_incident = stage.app.shows_incident();
    let has_red = ["1", "2", "3/app<enter>", "<enter>"].map(|keys| {
        stage.press(keys);
        stage.buffer(120, 40).content().iter().any(|cell| cell.fg == Color::Red)
    });
    assert_eq!(has_red, [has_red[0]; 4], "{service}");
    (has_red[0], is_incident, verdict(&status) == Severity::Error)
}

#[test]
fn a_service_is_red_only_if_it_stays_down_without_an_operator() {
    let waiting = |code, name| json!({"state": "stopped", "waits_for": {"code": code, "name": name}});
    for (service, expected) in [
        (json!({"state": "stopped", "stopped": true}), (false, false, false)),
        (json!({"state": "starting", "target": "node1"}), (false, false, false)),
        (json!({"state": "stopped", "target": "node2"}), (false, false, true)),
        (json!({"state": "stopped", "holder": "node1", "maintenance": true}), (false, false, true)),
        (waiting("dependency", "store"), (false, false, true)),
        (waiting("node-may-still-run-it", "node2"), (false, false, true)),
        (
            json!({"state": "failed", "problem": "start-failed", "target": "node2", "retrying": true}),
            (false, true, true),
        ),
        (json!({"state": "failed", "problem": "start-failed"}), (true, true, true)),
        (json!({"state": "failed", "problem": "start-failed", "target": "node1"}), (true, true, true)),
        (json!({"state": "failed", "problem": "stop-failed", "stopped": true}), (true, true, true)),
        (json!({"state": "active", "problem": "writes-wait", "holder": "node1"}), (true, true, true)),
        (waiting("current-copy", "node2"), (true, true, true)),
        (json!({"state": "stopped"}), (true, true, true)),
    ] {
        assert_eq!(judged(service.clone()), expected, "{service}");
    }
}

#[test]
fn the_cluster_reports_a_retry_until_it_gives_up() {
    i18n::set(Lang::English);
    let mut stage = Stage::demo(stage::small(), look(), 1);
    let service = Service {
        restarts: 1,
        only: vec!["node1".into()],
        start_timeout_ms: 1200,
        stop_timeout_ms: 100,
        ..Service::new("app.service")
    };
    let added = Command::AddService { name: "app".into(), service: Box::new(service), check: None };
    stage.world.as_mut().unwrap().propose(added);
    for outlook in ["○ Recovering automatically: app.", "✗ You have to act. Out of service: app."] {
        stage.wait(2);
        for state in [UnitState::Active, UnitState::Failed] {
            stage.world.as_mut().unwrap().group.push(1, Event::UnitChanged { name: "app".into(), state });
        }
        stage.wait_half();
        super::incident::assert_shows(&stage, &[outlook]);
    }
}

#[test]
fn a_check_that_fails_during_its_grace_is_a_warning() {
    let mut status = stage::small().status();
    (status.health[0].healthy, status.health[0].last_error) = (None, Some("refused".into()));
    let tones = Vec::from_iter(concerns::concerns(&status).iter().map(|it| it.tone));
    assert_eq!((tones, verdict(&status)), (vec![Tone::Warn], Severity::Warning));
}

#[test]
fn the_vip_of_a_database_is_red_only_if_no_copy_is_coming() {
    for (copy, tone) in [("starting", Tone::Warn), ("failed", Tone::Bad)] {
        let mut status = stage::small().status();
        status.vips[0].state = sfha_proto::status::VipState::Stopped;
        let database = &mut status.services[1];
        database.state = "stopped".into();
        database.waits_for = from_value(json!({"code": "current-copy", "name": "node1"})).unwrap();
        database.copies.iter_mut().for_each(|it| it.state = copy.into());
        assert_eq!(words::vip(&status.vips[0], &status).0, tone);
    }
}

#[test]
fn a_copy_with_other_data_is_red_and_its_alert_has_the_remedy() {
    for (state, tone, has_remedy) in
        [("foreign", Tone::Bad, true), ("failed", Tone::Warn, true), ("rebuilding", Tone::Warn, false)]
    {
        let mut status = stage::small().status();
        let database = &mut status.services[1];
        let copy = database.copies.iter_mut().find(|it| Some(&it.node) != database.holder.as_ref()).unwrap();
        copy.state = state.into();
        let remedy = format!("sfha service rebuild {} {}", database.name, copy.node);
        let found = concerns::concerns(&status);
        let found =
            Vec::from_iter(found.iter().map(|it| (it.tone, it.text.contains(&remedy), verdict(&status))));
        assert_eq!(found, [(tone, has_remedy, Severity::Warning)], "{state}");
    }
}

#[test]
fn a_node_may_lack_a_program_unless_it_has_a_copy_of_its_files() {
    for (service, concerns) in [("nginx", 0), ("wiki", 1)] {
        let mut status = stage::small().status();
        let service = status.services.iter_mut().find(|it| it.name == service).unwrap();
        service.not_ready = from_value(json!([{"node": "node1", "reason": "no-unit"}])).unwrap();
        assert_eq!(concerns::concerns(&status).len(), concerns);
    }
}

#[test]
fn a_running_service_that_does_not_work_is_neither_green_nor_in_service() {
    i18n::set(Lang::English);
    let check = json!({"name": "nginx", "type": "http", "healthy": null, "last_error": "refused", "service": "nginx"});
    for (containers, checks, state) in
        [(json!({"web": "restarting"}), json!([]), "degraded"), (json!({}), json!([check]), "starting")]
    {
        let mut status = stage::small().status();
        status.health = from_value(checks).unwrap();
        status.services.retain(|it| it.name == "nginx");
        status.services[0].container_problems = from_value(containers).unwrap();
        assert_eq!(words::service(&status.services[0], &status), (Tone::Warn, state.to_owned()));
        status.nodes[2].online = false;
        let shown = super::incident::words(&Stage::of(&status, look()), 120, 40);
        let (troubles, served) = shown.split_once("In service:").unwrap();
        assert!(troubles.contains("not working properly: nginx.") && !served.contains("nginx on"), "{shown}");
    }
}

#[test]
fn a_container_that_keeps_ending_is_an_incident_except_in_maintenance_and_stays_on_its_node() {
    for maintenance in [false, true] {
        let mut status = stage::small().status();
        let wiki = status.services.iter_mut().find(|it| it.name == "wiki").unwrap();
        wiki.container_problems = from_value(json!({"web": "restarting"})).unwrap();
        wiki.maintenance = maintenance;
        let stage = Stage::of(&status, look());
        assert_eq!(stage.app.shows_incident(), !maintenance);
        let placed = crate::console::ui::placement::lines(&stage.app, 120);
        assert!(placed.iter().any(|line| line.to_string().split(' ').any(|it| it == "wiki")), "{placed:?}");
    }
}

//! Commands that change settings or show the log of a service.

use std::sync::atomic::{AtomicUsize, Ordering};

use super::*;

/// Each request makes `to` of a service. Only the target `tcp:h:1` passes.
fn changing(to: Value) -> Fake {
    let mut status = fixture("healthy");
    status["vips"][0]["name"] = json!("web");
    Fake::start(move |request| match (request["method"].as_str().unwrap(), &request["params"]) {
        ("status", _) => result(request, status.clone()),
        ("check.test", params) => result(
            request,
            json!({"node": "node2", "error": (params["target"] != "tcp:h:1").then_some("refused")}),
        ),
        (_, params) => {
            let changes = json!([{"kind": "service", "name": "app", "from": {}, "to": to}]);
            let dry_run = &params["dry_run"];
            result(
                request,
                json!({"schema": 1, "changed": true, "dry_run": dry_run, "changes": changes, "warnings": []}),
            )
        }
    })
}

fn has_changed(fake: &Fake) -> bool {
    fake.requests().iter().any(|request| request["params"]["dry_run"] == false)
}

#[test]
fn only_the_named_settings_are_sent() {
    let fake = changing(json!({"restarts": 3}));
    let output =
        run(fake.socket(), "service set app --restarts 3 --prefer= --no-check --critical=no --max-lag 1m");
    assert!(stdout(&output).contains("redémarrages"), "{}", stderr(&output));
    let mut sent = fake.requests().pop().unwrap()["params"]["settings"].take();
    sent.as_object_mut().unwrap().retain(|_, value| !value.is_null());
    let wanted = json!({"restarts": 3, "prefer": [""], "check": "", "critical": false, "max_lag_ms": 60_000,
                        "parameters": {}});
    assert_eq!(sent, wanted);
}

#[test]
fn a_check_that_fails_on_a_running_resource_needs_consent() {
    for (line, outcome) in [
        ("vip set web --check tcp:h:1", (0, true)),
        ("vip set web --check tcp:h:2", (2, false)),
        ("vip set web --check tcp:h:2 --yes", (0, true)),
        ("vip set web --check tcp:h:2 --dry-run", (0, false)),
        ("service set idle --check tcp:h:2", (0, true)),
        ("vip set web --check=", (2, false)),
        ("vip set web", (2, false)),
    ] {
        let fake = changing(json!({"restarts": 3}));
        assert_eq!((code(&run(fake.socket(), line)), has_changed(&fake)), outcome, "{line}");
    }
}

#[test]
fn a_removal_or_a_restart_is_confirmed_on_a_terminal_only() {
    for (line, to, question) in [
        ("apply /dev/null", Value::Null, "Appliquer ce fichier"),
        ("service set app --parameter a=b", json!({"parameters": {"a": "b"}}), "Modifier app"),
    ] {
        for (answer, outcome) in [("n", (1, false)), ("o", (0, true))] {
            let fake = changing(to.clone());
            let mut dialogue = terminal::start(&fake, line);
            dialogue.answer(question, answer);
            assert_eq!((dialogue.end().0, has_changed(&fake)), outcome, "{line}");
        }
        let (script, harmless) = (changing(to), changing(json!({"restarts": 3})));
        assert_eq!((code(&run(script.socket(), line)), has_changed(&script)), (0, true));
        assert_eq!((terminal::start(&harmless, line).end().0, has_changed(&harmless)), (0, true));
    }
}

#[test]
fn apply_asks_again_about_a_resource_that_was_added_during_its_question() {
    let trials = AtomicUsize::new(0);
    let fake = Fake::start(move |request| {
        let count = if trials.fetch_add(1, Ordering::Relaxed) == 0 { 1 } else { 2 };
        let removal = |name| json!({"kind": "vip", "name": name, "from": {}, "to": null});
        let changes = Value::from_iter(["old", "late"].into_iter().take(count).map(removal));
        result(
            request,
            json!({"schema": 1, "changed": true, "dry_run": true, "changes": changes, "warnings": []}),
        )
    });
    let mut dialogue = terminal::start(&fake, "apply /dev/null");
    dialogue.answer("Appliquer ce fichier", "o");
    dialogue.expect("late");
    dialogue.answer("Appliquer ce fichier", "n");
    assert_eq!((dialogue.end().0, has_changed(&fake)), (1, false));
}

#[test]
fn a_log_is_followed_through_a_failover_and_stays_text() {
    let calls = AtomicUsize::new(0);
    let fake = Fake::start(move |request| {
        let lines = json!([{"time_ms": 1, "source": "app", "text": "\x1b[31mred\nforged"}]);
        let log = |node| result(request, json!({"node": node, "lines": lines, "cursor": node}));
        match calls.fetch_add(1, Ordering::Relaxed) {
            0 => log("node1"),
            1 => error(request, "timed-out", json!({})),
            2 => log("node2"),
            _ => error(request, "not-found", json!({})),
        }
    });
    let shown = stdout(&run(fake.socket(), "service logs app -f -n 5"));
    let ends = Vec::from_iter(shown.lines().map(|line| line.split_once(" node").unwrap().1));
    assert_eq!(ends, [1, 2].map(|node| format!(r"{node} app  \u001B[31mred\u000Aforged")));
    let cursors = Value::from_iter(fake.requests().iter().map(|it| it["params"]["after"].clone()));
    assert_eq!(cursors, json!([null, "node1", "node1", "node2"]));
}

#[test]
fn the_restart_of_a_program_that_ends_at_once_is_no_success() {
    let asked = AtomicUsize::new(0);
    let fake = Fake::start(move |request| {
        if request["method"] != "status" {
            return result(request, json!({}));
        }
        let state = if asked.fetch_add(1, Ordering::Relaxed) == 0 { "active" } else { "failed" };
        let mut status = fixture("healthy");
        status["services"] =
            json!([{"name": "app", "unit": "app.service", "state": state, "holder": "node1", "failures": 0}]);
        result(request, status)
    });
    let output = run(fake.socket(), "service restart app --json");
    assert_eq!(output.status.code(), Some(1));
    assert!((stdout(&output) + &stderr(&output)).contains("not-started"), "{}", stdout(&output));
}

//! Replicated services: their warnings, and their operations.

use std::sync::atomic::{AtomicUsize, Ordering};

use super::*;

fn database(warning: &str) -> Fake {
    let mut status = fixture("healthy");
    let nodes = ["node1", "node2", "node3"];
    status["services"] = json!([{
        "name": "db", "unit": "db.service", "state": "active", "holder": "node1", "failures": 0,
        "in_sync": nodes, "ready_on": nodes,
        "copies": [
            {"node": "node1", "state": "primary", "warnings": [{"code": warning, "names": "some_name"}]},
            {"node": "node2", "state": "following"},
            {"node": "node3", "state": "following"},
        ],
    }]);
    Fake::start(move |request| {
        result(request, if request["method"] == "status" { status.clone() } else { json!({}) })
    })
}

#[test]
fn every_warning_is_shown_and_all_but_slots_end_all_ok() {
    for (warning, is_ok) in [("old-program", false), ("from-the-future", false), ("slots", true)] {
        let text = stdout(&run(database(warning).socket(), "status --lang en"));
        assert!(text.contains("some_name") && text.contains("All OK") == is_ok, "{text}");
    }
}

#[test]
fn a_client_shows_the_steps_of_its_operation_through_a_lost_answer_and_names_the_failure() {
    let polls = AtomicUsize::new(0);
    let fake = Fake::start(move |request| {
        let (id, step, problem) = match polls.fetch_add(1, Ordering::Relaxed) {
            0 => return result(request, json!({"id": 7})),
            1 => (3, "done", None),
            2 => (7, "restart-replica", None),
            3 => return error(request, "no-daemon", json!({})),
            _ => (7, "failed", Some("copy-down")),
        };
        let mut status = fixture("healthy");
        status["operations"] = json!([{"name": "db", "kind": "restart-copies", "id": id, "step": step, "nodes": ["node2"], "problem": problem}]);
        result(request, status)
    });
    let output = run(fake.socket(), "service restart db --all-copies --lang en");
    let said = stderr(&output);
    assert!(
        code(&output) == 1 && said.contains("node2 restarts") && said.contains("node2 is not back"),
        "{said}"
    );
}

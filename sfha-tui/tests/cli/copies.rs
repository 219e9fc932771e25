//! Replicated services: their warnings, and the order of restarts.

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
fn all_copies_restart_in_the_order_that_the_change_needs() {
    let order = |warning| {
        let fake = database(warning);
        let output = run(fake.socket(), "service restart db --all-copies");
        assert_eq!(code(&output), 0, "{}", stderr(&output));
        let requests = fake.requests();
        let changes = requests.iter().filter(|it| it["method"] != "status");
        changes
            .filter_map(|it| it["params"]["node"].as_str().or(it["method"].as_str()))
            .collect::<Vec<_>>()
            .join(" ")
    };
    std::thread::scope(|scope| {
        scope.spawn(|| assert_eq!(order("restart-pending"), "node2 node3 failover"));
        assert_eq!(order("lowering-pending"), "node2 node3 service.restart node2 node3");
    });
}

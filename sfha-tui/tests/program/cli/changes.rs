//! Commands that change the cluster: what they send, ask and wait for.

use std::sync::atomic::{AtomicUsize, Ordering};

use super::*;

#[test]
fn changes_are_sent_as_the_protocol_wants_them() {
    let fake = cluster("healthy");
    for (line, method, params) in [
        ("standby node2", "standby", json!({"node": "node2"})),
        ("unstandby", "unstandby", json!({"node": null})),
        ("maintenance on", "maintenance", json!({"on": true, "until": null})),
        ("maintenance off", "maintenance", json!({"on": false, "until": null})),
        ("mesh revoke k7f2", "mesh.revoke", json!({"name": "k7f2"})),
        ("node set node2 --site paris", "node.set-site", json!({"node": "node2", "site": "paris"})),
        ("node set node2 --no-site", "node.set-site", json!({"node": "node2", "site": null})),
        ("node set node3 --witness", "node.set-witness", json!({"node": "node3", "witness": true})),
        ("node set node3 --witness=no", "node.set-witness", json!({"node": "node3", "witness": false})),
        ("profile wan", "profile", json!({"name": "wan"})),
        ("vip announce", "vip.announce", json!({"names": []})),
        ("vip announce web blog", "vip.announce", json!({"names": ["blog", "web"]})),
        ("mesh token --expires 90s", "mesh.token", json!({"expires_s": 90, "ip": null})),
        (
            "vip add web 10.77.0.100/24 eth1",
            "vip.add",
            json!({"name": "web", "address": "10.77.0.100/24", "interface": "eth1"}),
        ),
        (
            "service add db pg --prefer node2,node1 --critical --restarts 1 --stop-timeout 1min --cut-off-timeout 2s",
            "service.add",
            json!({"name": "db", "unit": "pg", "prefer": ["node2", "node1"], "critical": true, "restarts": 1,
                   "stop_timeout_ms": 60_000, "cut_off_timeout_ms": 2_000}),
        ),
        (
            "service add app app --with web",
            "service.add",
            json!({"name": "app", "unit": "app", "with": ["web"]}),
        ),
        ("service remove db --yes", "service.remove", json!({"name": "db"})),
        ("failover --to node2", "failover", json!({"to": "node2", "names": []})),
        ("failover web", "failover", json!({"to": null, "names": ["web"]})),
    ] {
        let output = run(fake.socket(), line);
        assert_eq!(code(&output), 0, "{line}: {}", stderr(&output));
        let request = fake.requests().into_iter().rfind(|request| request["method"] != "status").unwrap();
        assert_eq!((&request["method"], &request["params"]), (&json!(method), &params), "{line}");
        assert!(stdout(&output).len() > 10, "{line}");
    }
}

#[test]
fn a_daemon_that_is_too_old_is_asked_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let socket = folder.path().join("old.sock");
    let old =
        Fake::listen(&socket, json!({"sfha": "0.4.0", "protocol": 1}), |request| result(request, json!({})));
    let output = run(old.socket(), "failover --from node2 --lang en");
    assert_eq!((code(&output), old.requests()), (1, Vec::new()));
    assert!(stderr(&output).contains("0.4.0, which is too old"), "{}", stderr(&output));
}

#[test]
fn a_daemon_of_the_previous_release_is_asked_to_empty_a_node() {
    let folder = tempfile::tempdir().unwrap();
    let socket = folder.path().join("sfhad.sock");
    let new = Fake::listen(&socket, json!({"sfha": "0.5.0", "protocol": 1}), |request| {
        let way = |name: &str, to: &str| json!({"name": name, "from": "node2", "to": to});
        let moves = [way("db", "node3"), way("mail", "node1"), way("web", "node3")];
        let moved = json!({"schema": 1, "moved": ["db", "mail", "web"], "to": "node3", "elapsed_ms": 4,
                           "moves": moves});
        result(request, moved)
    });
    let output = run(&socket, "failover --from node2 --lang en");
    assert_eq!(code(&output), 0, "{}", stderr(&output));
    let request = new.requests().into_iter().find(|it| it["method"] == "failover").unwrap();
    assert_eq!(request["params"], json!({"from": "node2", "to": null, "names": []}));
    let told = stdout(&output);
    assert!(told.contains("2 resources moved to node3") && told.contains("mail."), "{told}");
}

#[test]
fn on_a_terminal_a_failover_shows_what_moves_and_asks() {
    let fake = Fake::start(|request| {
        let standing = json!({"quorate": ["node1", "node2"], "leader": "node1", "resources": []});
        let change = json!({"name": "web", "kind": "vip", "from": "node1", "to": "node2", "holders": ["node2"],
                            "within_ms": 33, "waits": [], "why": null, "waits_for": null});
        let step = json!({"event": "failover", "refused": null, "leader_before": "node1", "after": standing,
                          "changes": [change], "within_ms": 33, "settled": true});
        match request["method"].as_str() {
            Some("simulate") => {
                result(request, json!({"schema": 1, "node": "node1", "start": standing, "steps": [step]}))
            }
            Some("status") => result(request, fixture("healthy")),
            _ => result(request, json!({"schema": 1, "moved": ["web"], "to": "node2", "elapsed_ms": 4})),
        }
    });
    for (answer, exit, methods) in [
        ("n", 1, vec!["simulate", "status"]),
        ("o", 0, vec!["simulate", "status", "status", "failover", "status"]),
    ] {
        let before = fake.requests().len();
        let mut dialogue = terminal::start(&fake, "failover");
        dialogue.expect("web");
        dialogue.expect("node2");
        dialogue.answer("Basculer ces ressources", answer);
        assert_eq!(dialogue.end().0, exit);
        let asked = fake.requests().split_off(before);
        assert_eq!(asked.iter().map(|request| &request["method"]).collect::<Vec<_>>(), methods);
    }
}

/// A fake whose node2 is in standby, and holds a VIP until it was asked for the third time.
/// Puts node2 in standby. `change` edits each status, and learns whether that is one of the first two. Returns the
/// output and the number of requests.
fn standby(change: fn(&mut serde_json::Value, bool)) -> (String, usize) {
    let looks = AtomicUsize::new(0);
    let fake = Fake::start(move |request| {
        if request["method"] != "status" {
            return result(request, json!({}));
        }
        let mut status = fixture("healthy");
        status["nodes"][1]["standby"] = json!(true);
        status["vips"].as_array_mut().unwrap().iter_mut().for_each(|vip| vip["holder"] = json!("node3"));
        change(&mut status, looks.fetch_add(1, Ordering::Relaxed) < 2);
        result(request, status)
    });
    let output = run(fake.socket(), "standby node2 --lang en");
    (stdout(&output) + &stderr(&output), fake.requests().len())
}

const EMPTIED: &str = "node2 is in standby and holds no resources.\n";

#[test]
fn a_standby_ends_when_the_node_holds_nothing() {
    let (said, requests) = standby(|status, is_early| {
        status["vips"][0]["holder"] = json!(if is_early { "node2" } else { "node3" });
    });
    assert!(said.starts_with(EMPTIED) && requests == 4, "{said}, {requests}");
}

#[test]
fn a_standby_waits_for_the_promotion_of_a_database_that_was_ahead() {
    let (said, _) = standby(|status, is_early| {
        status["services"] = json!([{
            "name": "cache", "unit": "redis-server.service", "failures": 0, "in_sync": ["node1", "node2"],
            "state": if is_early { "starting" } else { "active" }, "target": "node1",
            "copies": [
                {"node": "node1", "state": "waiting", "position": 5},
                {"node": "node2", "state": "stopped", "position": 6},
            ],
        }]);
    });
    assert!(said.starts_with(EMPTIED), "{said}");
}

#[test]
fn a_standby_warns_of_an_edit_that_the_status_shows_late() {
    let (said, _) = standby(|status, is_early| {
        status["services"] = json!([{
            "name": "app", "unit": "app.service", "state": "stopped", "stopped": true, "failures": 0,
            "folders": ["/srv/app"], "in_sync": ["node1", "node2"],
            "copies": [
                {"node": "node1", "state": "stopped", "position": 5},
                {"node": "node2", "state": "stopped", "position": if is_early { 5 } else { 6 }},
            ],
        }]);
    });
    assert!(said.contains("only this node has the last writes of: app"), "{said}");
}

#[test]
fn a_rotation_shows_each_step_of_each_node_and_then_the_result() {
    let fake = Fake::start(|request| {
        let mut lines = Vec::new();
        for node in ["node1", "node2"] {
            for step in ["key-prepare", "key-commit", "key-cleanup"] {
                let mut line = progress(request, step, 5);
                line["data"]["node"] = node.into();
                lines.push(line);
            }
        }
        let nodes =
            ["node1", "node2"].map(|node| json!({"node": node, "public_key": "k", "elapsed_ms": 270}));
        lines.extend(result(request, json!({"schema": 1, "nodes": nodes})));
        lines
    });
    let output = run(fake.socket(), "mesh rotate-keys --all");
    assert_eq!(code(&output), 0);
    let told = stderr(&output);
    assert_eq!(told.lines().count(), 6, "{told}");
    assert!(told.contains("node2\u{a0}: Passage à la nouvelle clé"), "{told}");
    assert!(stdout(&output).contains("node2 a changé de clé en 270"), "{}", stdout(&output));
    let json = run(fake.socket(), "mesh rotate-keys -j --lang en --commit");
    assert_eq!(document(&json)["nodes"][1]["node"], "node2");
    let refused = Fake::start(|request| error(request, "nodes-away", json!({"nodes": "node3"})));
    let output = run(refused.socket(), "mesh rotate-keys");
    assert_eq!(code(&output), 4);
    assert!(stderr(&output).contains("node3"), "{}", stderr(&output));
}

#[test]
fn a_failover_and_a_drill_name_the_container_that_stays_behind() {
    let mut status: serde_json::Value =
        serde_json::from_str(include_str!("../../fixtures/healthy.json")).unwrap();
    status["vips"][0]["holder"] = json!("node1");
    status["nodes"][0]["uncovered_containers"] = json!({"forgotten": ["0.0.0.0:8091"]});
    let vip = status["vips"][0]["name"].clone();
    let trial =
        json!({"resources": [vip], "node": "node2", "outcome": "not-tried", "down_ms": 0, "unchecked": []});
    let moves = json!([{"name": vip, "from": "node1", "to": "node2"}]);
    let folder = tempfile::tempdir().unwrap();
    let (socket, greeting) =
        (folder.path().join("sfhad.sock"), json!({"sfha": env!("CARGO_PKG_VERSION"), "protocol": 1}));
    let _daemon = Fake::listen(&socket, greeting, move |request| match request["method"].as_str() {
        Some("failover") => {
            result(request, json!({"schema": 1, "moved": [], "to": "node2", "elapsed_ms": 4, "moves": moves}))
        }
        Some("operation.drill") => result(request, json!({"worked": false, "trials": [trial]})),
        _ => result(request, status.clone()),
    });
    for line in ["failover --lang en", "drill --dry-run --lang en"] {
        let output = run(&socket, line);
        let told = stdout(&output) + &stderr(&output);
        assert!(
            code(&output) == 0 && told.contains("would stay on node1: forgotten (8091)."),
            "{line}: {told}"
        );
    }
}

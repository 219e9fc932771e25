use serde_json::{Value, json};

use super::*;
use crate::safety::tests::cluster;

/// Three nodes. The first has the VIP `web` and the service `db`, which all could take over.
fn healthy() -> Value {
    let (mut status, all) = (serde_json::to_value(cluster(3, 0, 2)).unwrap(), ["node1", "node2", "node3"]);
    status["leader"] = json!("node1");
    status["vips"] = json!([{"name": "web", "address": "10.0.0.9/24", "state": "active", "holder": "node1", "ready_on": all}]);
    status["services"] = json!([
        {"name": "db", "unit": "db.service", "state": "active", "holder": "node1", "failures": 0, "ready_on": all},
    ]);
    status
}

/// Each key of `changes` is the path of a field, such as `nodes/1/online`.
fn changed(changes: &Value) -> ClusterStatus {
    let mut status = healthy();
    for (path, value) in changes.as_object().unwrap() {
        let field = path.split('/').fold(&mut status, |it, key| match key.parse::<usize>() {
            Ok(index) => &mut it[index],
            Err(_) => &mut it[key],
        });
        *field = value.clone();
    }
    serde_json::from_value(status).unwrap()
}

/// Compares the findings, each as `SEVERITY CODE SUBJECT`.
fn check(table: &[(Value, &str)]) {
    for (changes, expected) in table {
        let found = listed(&changed(changes)).into_iter();
        let found = found.map(|it| format!("{} {} {}", it.severity.as_str(), it.code, it.subject));
        assert_eq!(Vec::from_iter(found).join(", "), *expected, "{changes}");
    }
}

#[test]
fn the_cluster_and_its_nodes() {
    let failed =
        |problem| json!([{"name": "db", "kind": "add", "step": "failed", "nodes": [], "problem": problem}]);
    check(&[
        (json!({}), ""),
        (json!({"leader": null}), "warning no-leader prod"),
        (json!({"phase": "synchronising"}), "warning not-operational prod"),
        (json!({"phase": "inquorate"}), "error no-quorum prod, error serves-by-lease prod"),
        (
            json!({"phase": "disconnected", "left_ring": true, "vips/0/state": "stopped", "services": []}),
            "error left-ring prod, error cut-off prod, info unseen web",
        ),
        (json!({"maintenance": true}), "warning maintenance prod"),
        (json!({"operations": failed("refused")}), "info operation-failed prod"),
        (json!({"operations": failed("cancelled")}), ""),
        (json!({"nodes/2/daemon": false}), "error no-daemon node3"),
        (json!({"nodes/2/online": false, "quorum/votes": 2}), "error offline node3, info last-node prod"),
        (
            json!({"nodes/1/standby": true, "nodes/1/disk": "full"}),
            "warning standby node2, warning disk-full node2",
        ),
        (json!({"nodes/0/program": "0.5.0", "nodes/1/program": "0.6.0"}), "warning mixed-versions prod"),
        (json!({"nodes/1/program": "0.4.0"}), "error too-old node2"),
        (json!({"fencing/pending": ["node2"]}), "error fencing-pending node2"),
        (
            json!({"fencing/pending": ["node2"], "fencing/nodes": [{"name": "node2", "phase": "failed"}]}),
            "error fencing-failed prod",
        ),
    ]);
}

#[test]
fn resources_and_their_checks() {
    let check_of = |healthy: Option<bool>, error: Option<&str>| {
        json!({"health": [{"name": "ping", "type": "tcp", "service": "db", "healthy": healthy, "last_error": error,
                           "nodes": {"node1": healthy}}]})
    };
    let copy = |state, warning| {
        json!({"services/0/in_sync": ["node2"],
               "services/0/copies": [{"node": "node2", "state": state, "warnings": [{"code": warning, "names": ""}]}]})
    };
    check(&[
        (json!({"vips/0/state": "acquiring"}), "warning vip-down web"),
        (json!({"vips/0/state": "stopped"}), "error vip-down web"),
        (json!({"vips/0/state": "conflict", "vips/0/conflict_with": "02:00"}), "error vip-conflict web"),
        (json!({"vips/0/lacking": [{"node": "node1", "code": "no-link"}]}), "error vip-degraded web"),
        (json!({"vips/0/lacking": [{"node": "node2", "code": "no-link"}]}), ""),
        (json!({"vips/0/via": "dns", "vips/0/carrier_state": "moving"}), "warning not-routed web"),
        (json!({"vips/0/via": "dns", "vips/0/carrier_state": "elsewhere"}), "error not-routed web"),
        (json!({"services/0/state": "stopped", "services/0/stopped": true}), "warning service-stopped db"),
        (json!({"services/0/state": "starting"}), "warning service-down db"),
        (json!({"services/0/state": "failed"}), "error service-down db"),
        (json!({"services/0/problem": "writes-wait"}), "error writes-wait db"),
        (json!({"services/0/container_problems": {"app": "unhealthy"}}), "warning containers-down db"),
        (json!({"services/0/elsewhere": ["node2"]}), "warning service-problem db"),
        (copy("following", "slots"), ""),
        (copy("failed", "low-space"), "warning copy-unfit db, warning copy-warns db"),
        (check_of(Some(true), None), ""),
        (check_of(None, None), "info check-pending ping"),
        (check_of(None, Some("refused")), "warning check-pending ping"),
        (check_of(Some(false), Some("refused")), "error check-fails ping"),
    ]);
}

#[test]
fn an_obstacle_is_a_warning_if_it_is_a_fault_or_leaves_no_other_node() {
    let lacking = |ready: &[&str], others: &[&str], reason: &str| {
        let starts_partly = crate::readiness::Obstacle::from(reason).is_partial(true);
        let one = |node| json!({"node": node, "reason": reason, "starts_partly": starts_partly});
        let not_ready = Vec::from_iter(others.iter().map(one));
        json!({"services/0/ready_on": ready, "services/0/not_ready": not_ready})
    };
    check(&[
        (lacking(&["node1", "node2"], &["node3"], "witness"), ""),
        (lacking(&["node1", "node2"], &["node3"], "no-unit"), "info not-ready db"),
        (lacking(&["node1", "node2"], &["node3"], "no-guard"), "warning not-ready db"),
        (lacking(&["node2", "node3"], &["node1"], "no-guard"), "info not-ready db"),
        (
            lacking(&["node1"], &["node2", "node3"], "no-unit"),
            "warning single-point node1, warning not-ready db",
        ),
        (lacking(&["node1"], &["node2", "node3"], "local-data"), "warning not-ready db"),
        (lacking(&["node1"], &["node2", "node3"], "no-data"), "warning not-ready db"),
        (lacking(&["node1"], &["node2", "node3"], "no-device"), "warning not-ready db"),
        (lacking(&["node2", "node3"], &["node1"], "no-device"), "warning not-ready db"),
    ]);
}

#[test]
fn a_failed_drill_is_a_warning_while_that_node_may_take_the_service() {
    let excluded = json!([{"node": "node2", "reason": "excluded"}]);
    check(&[
        (json!({"services/0/failed_drill_on": ["node2"]}), "warning drill-failed db"),
        (json!({"services/0/failed_drill_on": ["node2"], "services/0/not_ready": excluded}), ""),
    ]);
}

#[test]
fn a_container_is_a_warning_if_a_move_takes_its_port_from_the_clients_of_a_vip() {
    const WARNING: &str = "warning container-uncovered app";
    let on = |nodes: &[usize], socket: &str| {
        Value::from_iter(
            nodes.iter().map(|it| (format!("nodes/{it}/uncovered_containers"), json!({"app": [socket]}))),
        )
    };
    let with = |mut changes: Value, path: &str, value: Value| {
        changes[path] = value;
        changes
    };
    check(&[
        (on(&[0], "0.0.0.0:80"), WARNING),
        (on(&[0], "[::]:80"), WARNING),
        (on(&[0], "10.0.0.9:80"), WARNING),
        (on(&[0], "10.0.0.1:80"), ""),
        (on(&[1], "0.0.0.0:80"), ""),
        (on(&[0, 1], "0.0.0.0:80"), WARNING),
        (on(&[0, 1, 2], "0.0.0.0:80"), ""),
        (
            with(on(&[0, 1], "0.0.0.0:80"), "nodes/2/uncovered_containers", json!({"app": ["0.0.0.0:81"]})),
            WARNING,
        ),
        (with(on(&[0, 1], "0.0.0.0:80"), "nodes/2/witness", json!(true)), ""),
        (
            with(
                on(&[0, 1], "0.0.0.0:80"),
                "vips/0/not_ready",
                json!([{"node": "node3", "reason": "excluded"}]),
            ),
            "",
        ),
        (with(on(&[0], "0.0.0.0:80"), "vips", json!([])), ""),
    ]);
}

#[test]
fn a_remedy_is_a_command_that_the_cluster_accepts() {
    for (changes, expected) in [
        (json!({"services/0/state": "stopped", "services/0/stopped": true}), Some("sfha service start db")),
        (json!({"nodes/0/narrow_paths": {"node2": 1300}}), Some("sfha mesh set-mtu 1300")),
        (json!({"nodes/0/narrow_paths": {"node2": 900}}), None),
    ] {
        assert_eq!(listed(&changed(&changes))[0].remedy.as_deref(), expected, "{changes}");
    }
}

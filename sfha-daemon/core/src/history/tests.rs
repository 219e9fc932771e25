use serde_json::{Value, json};
use sfha_proto::ErrorCode;
use sfha_proto::history::Level as LevelOfEvent;

use super::*;
use crate::config::fencing_settings::Level;
use crate::state::fencing_command::FencingCommand;
use crate::state::fencing_state::{Cause, Held, Phase as FencingPhase, Record, Try};

mod absence;
mod fencings;
mod operator_actions;

/// The statuses of node `n1` in a cluster of three nodes with a VIP, a service and its check.
struct Scene {
    tracker: Tracker,
    status: Value,
    at: u64,
}

impl Scene {
    fn new() -> Self {
        let node = |name: &str, id: u32| {
            json!({"name": name, "id": id, "online": true, "daemon": true, "standby": false,
                   "leader": id == 1, "address": "10.0.0.1"})
        };
        let status = json!({
            "schema": 1, "cluster": "prod", "node": "n1", "version": "0.1.0", "maintenance": false,
            "quorum": {"quorate": true, "votes": 3, "expected": 3, "needed": 2}, "leader": "n1",
            "nodes": [node("n1", 1), node("n2", 2), node("n3", 3)],
            "vips": [{"name": "web", "address": "10.0.0.9/24", "interface": null, "state": "active", "holder": "n2",
                      "lacking": []}],
            "services": [{"name": "db", "unit": "db.service", "state": "active", "holder": "n2", "healthy": true,
                          "failures": 0}],
            "health": [{"name": "ask", "type": "tcp", "healthy": true, "last_error": null, "service": "db",
                        "nodes": {"n2": true}}],
            "mesh": {"enabled": false, "peers": 0, "connected": 0},
            "fencing": {"enabled": false, "provider": null, "pending": []},
            "phase": "operational", "state": {"epoch": 1, "version": 7, "hash": "00"},
            "detection": {"profile": "lan", "token_ms": 850, "consensus_ms": 250, "detection_ms": 1100,
                          "takeover_delay_ms": 80},
        });
        let mut scene = Self { tracker: Tracker::new("n1", 40), status, at: 0 };
        assert_eq!(scene.after(0, &[]), [], "the first status causes no events");
        scene
    }

    fn now(&mut self, ms: u64) -> Moment {
        self.at += ms;
        let clock = Timestamp::from_millisecond(1_800_000_000_000 + i64::try_from(self.at).unwrap()).unwrap();
        Moment { at: Time::BEGIN + Duration::from_millis(self.at), clock }
    }

    /// Applies changes to the status after `ms` milliseconds and returns the resulting events.
    fn after(&mut self, ms: u64, changes: &[(&str, Value)]) -> Vec<HistoryEvent> {
        for (place, value) in changes {
            *self.status.pointer_mut(place).unwrap_or_else(|| panic!("{place}")) = value.clone();
        }
        let status = Arc::new(serde_json::from_value(self.status.clone()).unwrap());
        let now = self.now(ms);
        self.tracker.status(&status, now)
    }
}

fn kinds(events: &[HistoryEvent]) -> Vec<EventKind> {
    events.iter().map(|event| event.kind).collect()
}

#[test]
fn a_single_point_of_failure_is_reported_once_and_ends_when_a_failure_is_survived_again() {
    let mut scene = Scene::new();
    scene.status["vips"][0]["ready_on"] = json!([]);
    let found = scene.after(10, &[("/vips/0/ready_on", json!(["n2"]))]);
    assert_eq!(kinds(&found), [EventKind::SinglePoint]);
    let values = [&found[0].node, &found[0].resource, &found[0].detail].map(Option::as_deref);
    assert_eq!(values, [Some("n2"), Some("web"), Some("resource")]);
    assert_eq!(kinds(&scene.after(10, &[("/quorum/votes", json!(2))])), [], "it has only become worse");
    assert_eq!(kinds(&scene.after(10, &[("/quorum/votes", json!(3))])), []);
    let over = scene.after(10, &[("/vips/0/ready_on", json!(["n2", "n3"]))]);
    assert_eq!((kinds(&over), over[0].duration_ms), (vec![EventKind::SinglePointOver], Some(30)));
}

/// The move may be over before this node sees anything of it.
#[test]
fn a_lost_link_is_the_cause_of_a_move_and_its_return_is_reported_only_by_a_vip_that_stayed() {
    let impairments = json!([{"node": "n2", "code": "no-link", "name": "eth0"}]);
    let mut scene = Scene::new();
    let events =
        scene.after(100, &[("/vips/0/lacking", impairments.clone()), ("/vips/0/holder", json!("n3"))]);
    assert_eq!(kinds(&events), [EventKind::VipDegraded, EventKind::VipMoved]);
    assert_eq!((events[0].node.as_deref(), events[0].detail.as_deref()), (Some("n2"), Some("no-link:eth0")));
    assert_eq!(events[1].cause, Some(events[0].id));
    assert_eq!(scene.after(60_000, &[("/vips/0/lacking", json!([]))]), []);

    let mut scene = Scene::new();
    assert_eq!(kinds(&scene.after(100, &[("/vips/0/lacking", impairments)])), [EventKind::VipDegraded]);
    let back = scene.after(5000, &[("/vips/0/lacking", json!([]))]);
    assert_eq!((kinds(&back), back[0].duration_ms), (vec![EventKind::VipRecovered], Some(5000)));
}

#[test]
fn a_power_cut_and_its_consequences_are_one_chain_with_durations() {
    let mut scene = Scene::new();
    let lost = scene.after(1000, &[("/nodes/1/online", json!(false)), ("/phase", json!("synchronising"))]);
    assert_eq!(kinds(&lost), [EventKind::NodeLost]);
    let root = lost[0].clone();
    assert_eq!((root.id, root.chain, root.cause), (41, 41, None), "numbering continues");
    assert_eq!((root.node.as_deref(), root.level), (Some("n2"), LevelOfEvent::Critical));
    assert_eq!(root.time, "2027-01-15T08:00:01.000Z");
    let gone = scene.after(
        20,
        &[
            ("/phase", json!("operational")),
            ("/vips/0/state", json!("waiting")),
            ("/vips/0/holder", json!(null)),
            ("/services/0/state", json!("stopped")),
            ("/services/0/holder", json!(null)),
        ],
    );
    assert_eq!(kinds(&gone), [EventKind::VipLost, EventKind::ServiceStopped]);
    assert_eq!(gone[0].node.as_deref(), Some("n2"));
    assert!(gone.iter().all(|event| event.chain == 41 && event.cause == Some(41)), "{gone:?}");
    let back = scene.after(
        390,
        &[
            ("/vips/0/state", json!("active")),
            ("/vips/0/holder", json!("n3")),
            ("/services/0/state", json!("active")),
            ("/services/0/holder", json!("n3")),
        ],
    );
    assert_eq!(kinds(&back), [EventKind::VipMoved, EventKind::ServiceMoved]);
    let moved = &back[0];
    assert_eq!((moved.from.as_deref(), moved.to.as_deref()), (Some("n2"), Some("n3")));
    assert_eq!((moved.cause, moved.chain), (Some(gone[0].id), 41));
    assert_eq!(moved.duration_ms, Some(1510), "counted from the loss of the node, not from its detection");
    let there = scene.after(5000, &[("/nodes/1/online", json!(true))]);
    assert_eq!(kinds(&there), [EventKind::NodeBack]);
    assert_eq!((there[0].duration_ms, there[0].cause), (Some(6510), Some(41)));
}

#[test]
fn the_time_that_a_lost_node_keeps_serving_is_no_interruption() {
    let mut scene = Scene::new();
    let lost = scene.after(1000, &[("/nodes/1/online", json!(false)), ("/nodes/1/daemon", json!(false))]);
    scene.after(10_000, &[("/vips/0/state", json!("waiting")), ("/vips/0/holder", json!(null))]);
    let moved = scene.after(900, &[("/vips/0/state", json!("active")), ("/vips/0/holder", json!("n3"))]);
    assert_eq!((moved[0].chain, moved[0].duration_ms), (lost[0].id, Some(900)));
}

#[test]
fn a_node_without_quorum_only_knows_that_its_own_resources_stop() {
    for (holder, detail) in [("n1", "stopped"), ("n2", "no-quorum")] {
        let mut scene = Scene::new();
        scene.after(10, &[("/vips/0/holder", json!(holder))]);
        let events = scene.after(
            10,
            &[
                ("/phase", json!("inquorate")),
                ("/quorum/quorate", json!(false)),
                ("/vips/0/state", json!("stopped")),
            ],
        );
        let lost = events.iter().find(|event| event.kind == EventKind::VipLost).unwrap();
        assert_eq!(lost.detail.as_deref(), Some(detail));
    }
}

#[test]
fn a_loss_and_a_takeover_in_one_status_have_a_duration() {
    let changes = [
        ("/nodes/1/online", json!(false)),
        ("/vips/0/holder", json!("n3")),
        ("/services/0/holder", json!("n3")),
    ];
    let events = Scene::new().after(5000, &changes);
    assert_eq!(kinds(&events), [EventKind::NodeLost, EventKind::VipMoved, EventKind::ServiceMoved]);
    assert_eq!([events[1].duration_ms, events[2].duration_ms], [Some(1100); 2]);
}

#[test]
fn the_first_appearance_of_the_other_nodes_causes_no_events() {
    let mut scene = Scene::new();
    scene.tracker = Tracker::new("n1", 40);
    let alone = [
        ("/phase", json!("inquorate")),
        ("/quorum/quorate", json!(false)),
        ("/leader", json!(null)),
        ("/nodes/1/online", json!(false)),
        ("/nodes/2/daemon", json!(false)),
    ];
    assert_eq!(scene.after(10, &alone), []);
    assert_eq!(scene.after(10, &[("/nodes/1/online", json!(true)), ("/phase", json!("synchronising"))]), []);
    let there = [
        ("/phase", json!("operational")),
        ("/quorum/quorate", json!(true)),
        ("/leader", json!("n1")),
        ("/nodes/2/daemon", json!(true)),
    ];
    assert_eq!(scene.after(10, &there), []);
    assert_eq!(kinds(&scene.after(10, &[("/nodes/1/online", json!(false))])), [EventKind::NodeLost]);
}

#[test]
fn an_orderly_move_is_one_event_with_the_duration_of_the_interruption() {
    let mut scene = Scene::new();
    let releasing = [("/vips/0/state", json!("releasing")), ("/vips/0/target", json!("n3"))];
    scene.status["vips"][0]["target"] = json!(null);
    assert_eq!(scene.after(1000, &releasing), []);
    let acquiring = [("/vips/0/state", json!("acquiring")), ("/vips/0/holder", json!(null))];
    assert_eq!(scene.after(3, &acquiring), []);
    let moved = scene.after(4, &[("/vips/0/state", json!("active")), ("/vips/0/holder", json!("n3"))]);
    assert_eq!(kinds(&moved), [EventKind::VipMoved]);
    assert_eq!((moved[0].duration_ms, moved[0].cause, moved[0].chain), (Some(7), None, moved[0].id));
}

#[test]
fn a_standby_is_the_cause_of_the_moves_after_it() {
    let mut scene = Scene::new();
    let standby = scene.after(10, &[("/nodes/1/standby", json!(true)), ("/state/version", json!(8))]);
    assert_eq!(kinds(&standby), [EventKind::StandbyOn], "the version has changed because of it");
    let moved = scene.after(10, &[("/vips/0/holder", json!("n1"))]);
    assert_eq!(kinds(&moved), [EventKind::VipMoved]);
    assert_eq!(moved[0].cause, Some(standby[0].id));
}

/// Each row: what happened 20 s before an operator moves the VIP and the service from `n2`, which takes 11 ms, and
/// whether it was over by then.
#[test]
fn a_move_is_not_counted_from_a_cause_that_is_over() {
    type Changes<'a> = &'a [(&'a str, Value)];
    let standby = |on: bool| [("/nodes/1/standby", json!(on))];
    let online = |on: bool| [("/nodes/1/online", json!(on))];
    let daemon = |on: bool| [("/nodes/1/daemon", json!(on))];
    let check =
        |healthy: bool| [("/health/0/healthy", json!(healthy)), ("/health/0/nodes/n2", json!(healthy))];
    let restarting = |state: &str, failures: u32| {
        [("/services/0/state", json!(state)), ("/services/0/failures", json!(failures))]
    };
    let table: [(&str, Changes<'_>, Changes<'_>); 6] = [
        ("standby", &standby(true), &standby(false)),
        ("node lost", &online(false), &online(true)),
        ("daemon lost", &daemon(false), &daemon(true)),
        ("check failed", &check(false), &check(true)),
        ("restarted by sfha", &restarting("starting", 1), &restarting("active", 1)),
        ("restarted by systemd", &restarting("active", 1), &restarting("active", 1)),
    ];
    for (what, begins, ends) in table {
        let mut scene = Scene::new();
        assert!(!scene.after(1000, begins).is_empty(), "{what}");
        scene.after(300, ends);
        let moving = |state: &str, service: &str| {
            [("/vips/0/state", json!(state)), ("/services/0/state", json!(service))]
        };
        assert_eq!(scene.after(20_000, &moving("releasing", "stopping")), [], "{what}");
        let there = [("/vips/0/holder", json!("n3")), ("/services/0/holder", json!("n3"))];
        let moved = scene.after(11, &[moving("active", "active"), there].concat());
        assert_eq!(kinds(&moved), [EventKind::VipMoved, EventKind::ServiceMoved], "{what}");
        assert!(moved.iter().all(|event| event.duration_ms == Some(11)), "{what}: {moved:?}");
        // A unit that systemd restarts has not started for sfha: its failure remains the likely cause.
        let caused = moved.iter().any(|event| event.cause.is_some());
        assert_eq!(caused, what == "restarted by systemd", "{what}: {moved:?}");
    }
}

#[test]
fn a_standby_that_stops_a_service_slowly_is_its_cause_but_not_its_interruption() {
    let mut scene = Scene::new();
    let standby = scene.after(10, &[("/nodes/1/standby", json!(true))]);
    scene.after(5000, &[("/vips/0/state", json!("releasing"))]);
    let moved = scene.after(4, &[("/vips/0/state", json!("active")), ("/vips/0/holder", json!("n3"))]);
    assert_eq!((moved[0].duration_ms, moved[0].cause), (Some(4), Some(standby[0].id)));
}

#[test]
fn a_loss_of_quorum_is_one_event_and_its_end_has_the_duration() {
    let mut scene = Scene::new();
    let none = [
        ("/nodes/1/online", json!(false)),
        ("/nodes/2/online", json!(false)),
        ("/phase", json!("inquorate")),
        ("/quorum/quorate", json!(false)),
        ("/leader", json!(null)),
        ("/vips/0/state", json!("stopped")),
        ("/vips/0/holder", json!(null)),
    ];
    let lost = scene.after(100, &none);
    let wanted = [
        EventKind::NodeLost,
        EventKind::NodeLost,
        EventKind::QuorumLost,
        EventKind::LeaderChanged,
        EventKind::VipLost,
    ];
    assert_eq!(kinds(&lost), wanted);
    assert_eq!(lost[2].cause, Some(lost[1].id));
    assert_eq!(scene.after(100, &[]), []);
    let back = scene.after(
        100,
        &[
            ("/nodes/1/online", json!(true)),
            ("/phase", json!("operational")),
            ("/quorum/quorate", json!(true)),
        ],
    );
    assert_eq!(kinds(&back), [EventKind::NodeBack, EventKind::QuorumRegained]);
    assert_eq!((back[1].duration_ms, back[1].cause), (Some(200), Some(lost[2].id)));
}

#[test]
fn the_loss_of_corosync_is_not_the_loss_of_the_other_nodes() {
    let mut scene = Scene::new();
    let nodes = scene.status["nodes"].clone();
    for node in 0..3 {
        scene.status["nodes"][node]["online"] = json!(false);
    }
    let gone = scene.after(10, &[("/phase", json!("disconnected")), ("/quorum/quorate", json!(false))]);
    assert_eq!(kinds(&gone), [EventKind::CorosyncLost, EventKind::QuorumLost]);
    assert_eq!(scene.after(10, &[]), []);
    let back = scene
        .after(500, &[("/phase", json!("operational")), ("/quorum/quorate", json!(true)), ("/nodes", nodes)]);
    assert_eq!(kinds(&back), [EventKind::CorosyncBack, EventKind::QuorumRegained]);
    assert_eq!(back[0].duration_ms, Some(510));
}

/// The first ring after the restart is empty: not even the node itself is in it.
#[test]
fn a_restart_of_corosync_does_not_report_the_node_itself_as_lost() {
    let mut scene = Scene::new();
    let gone = [("/phase", json!("disconnected")), ("/quorum/quorate", json!(false))];
    let gone = scene.after(10, &gone);
    let alone = [0, 1, 2].map(|node| (format!("/nodes/{node}/online"), json!(false)));
    let mut alone: Vec<_> = alone.iter().map(|(place, no)| (place.as_str(), no.clone())).collect();
    alone.extend([
        ("/phase", json!("inquorate")),
        ("/vips/0/holder", json!(null)),
        ("/vips/0/state", json!("stopped")),
    ]);
    let back = scene.after(500, &alone);
    let wanted = [EventKind::CorosyncBack, EventKind::NodeLost, EventKind::NodeLost, EventKind::VipLost];
    assert_eq!(kinds(&back), wanted);
    assert_eq!([1, 2].map(|event: usize| back[event].node.as_deref()), [Some("n2"), Some("n3")]);
    assert_eq!(kinds(&scene.after(10, &[("/nodes/0/online", json!(true))])), []);
    assert_eq!(kinds(&gone), [EventKind::CorosyncLost, EventKind::QuorumLost]);
}

#[test]
fn a_failed_check_is_the_cause_of_its_services_move() {
    let mut scene = Scene::new();
    let failed = scene.after(
        10,
        &[
            ("/health/0/healthy", json!(false)),
            ("/health/0/last_error", json!("refused")),
            ("/health/0/nodes/n2", json!(false)),
        ],
    );
    assert_eq!(kinds(&failed), [EventKind::CheckFailed]);
    assert_eq!((failed[0].detail.as_deref(), failed[0].node.as_deref()), (Some("refused"), Some("n2")));
    let stops =
        scene.after(10, &[("/services/0/failures", json!(1)), ("/services/0/state", json!("stopping"))]);
    assert_eq!(kinds(&stops), [EventKind::ServiceFailed]);
    assert_eq!(stops[0].cause, Some(failed[0].id));
    let moved = scene.after(
        90,
        &[
            ("/services/0/state", json!("active")),
            ("/services/0/holder", json!("n1")),
            ("/health/0/healthy", json!(true)),
        ],
    );
    assert_eq!(kinds(&moved), [EventKind::CheckRecovered, EventKind::ServiceMoved]);
    assert_eq!((moved[1].cause, moved[1].chain), (Some(stops[0].id), failed[0].id));
    assert_eq!(moved[1].duration_ms, Some(90));
}

#[test]
fn a_service_that_starts_on_no_node_fails_once_on_each() {
    let mut scene = Scene::new();
    let service = |state: &str, target: Option<&str>, failures: u32, problem: Option<&str>| {
        json!([{"name": "db", "unit": "db.service", "state": state, "holder": null, "healthy": null,
            "failures": failures, "target": target, "problem": problem}])
    };
    let masked = Some("unit-masked");
    scene.after(10, &[("/services", service("stopped", None, 0, None))]);
    for (failures, node) in [(1, "n1"), (2, "n3")] {
        scene.after(10, &[("/services", service("starting", Some(node), failures - 1, masked))]);
        let reported = scene.after(10, &[("/services", service("stopped", None, failures, masked))]);
        let failed = reported.iter().find(|event| event.kind == EventKind::ServiceFailed).unwrap();
        assert_eq!((failed.node.as_deref(), failed.detail.as_deref()), (Some(node), Some("unit-masked")));
    }
    assert_eq!(scene.after(10, &[("/services", service("failed", None, 2, masked))]), []);
}

#[test]
fn changes_by_operators_are_reported() {
    let mut scene = Scene::new();
    let vip = json!({"name": "new", "address": "10.0.0.10/24", "interface": null, "state": "stopped", "holder": null});
    let vips = json!([scene.status["vips"][0], vip]);
    let added = scene.after(1, &[("/vips", vips), ("/state/version", json!(8))]);
    assert_eq!(kinds(&added), [EventKind::VipAdded]);
    let served = scene.after(2, &[("/vips/1/state", json!("active")), ("/vips/1/holder", json!("n1"))]);
    assert_eq!(kinds(&served), [EventKind::VipServed]);
    assert_eq!((served[0].cause, served[0].duration_ms), (Some(added[0].id), Some(2)));
    let on = scene.after(3, &[("/maintenance", json!(true)), ("/state/version", json!(9))]);
    assert_eq!(kinds(&on), [EventKind::MaintenanceOn]);
    let other = scene.after(4, &[("/state/version", json!(10))]);
    assert_eq!(kinds(&other), [EventKind::ConfigChanged]);
    assert_eq!(other[0].detail.as_deref(), Some("10"));
    let round = [("/state/version", json!(11)), ("/state/epoch", json!(2))];
    assert_eq!(scene.after(0, &round), [], "epochs are not begun by operators");
    let off = scene.after(5, &[("/maintenance", json!(false)), ("/vips/1/conflict_with", json!(null))][..1]);
    assert_eq!((kinds(&off), off[0].duration_ms), (vec![EventKind::MaintenanceOff], Some(9)));
    let fencing = scene.after(6, &[("/fencing/pending", json!(["n2"]))]);
    assert_eq!(kinds(&fencing), [EventKind::FencingStarted]);
    let over = scene.after(700, &[("/fencing/pending", json!([]))]);
    assert_eq!((kinds(&over), over[0].duration_ms), (vec![EventKind::FencingOver], Some(700)));
    let removed = scene.after(1, &[("/vips", json!([]))]);
    assert_eq!(kinds(&removed), [EventKind::VipRemoved, EventKind::VipRemoved]);
}

#[test]
fn the_loss_of_a_mesh_peer_and_its_new_path_are_reported() {
    let mesh = |state: &str, path: &str| {
        let peer = json!({"name": "n2", "ip": "10.1.0.2", "public_key": "k", "endpoint": null, "state": state,
            "path": path, "latest_handshake": null, "rx_bytes": 0, "tx_bytes": 0, "rtt_ms": null, "keepalive": null});
        Arc::new(
            serde_json::from_value::<MeshStatus>(json!({"schema": 1, "interface": "wg-sfha",
                "address": "10.1.0.1/24", "port": 51820, "public_key": "m", "backend": "kernel", "mtu": 1420,
                "peers": [peer]}))
            .unwrap(),
        )
    };
    let mut scene = Scene::new();
    let now = scene.now(0);
    assert_eq!(scene.tracker.mesh(&mesh("connected", "direct"), now), []);
    let now = scene.now(100);
    let lost = scene.tracker.mesh(&mesh("stale", "direct"), now);
    assert_eq!(kinds(&lost), [EventKind::PeerLost]);
    let now = scene.now(100);
    let back = scene.tracker.mesh(&mesh("connected", "n3"), now);
    assert_eq!(kinds(&back), [EventKind::PeerConnected, EventKind::PeerPath]);
    assert_eq!((back[0].duration_ms, back[0].cause), (Some(100), Some(lost[0].id)));
    assert_eq!((back[1].from.as_deref(), back[1].to.as_deref()), (Some("direct"), Some("n3")));
}

#[test]
fn a_link_that_does_not_reach_a_node_is_reported() {
    let link = |down: &[&str]| LinkStatus {
        name: "lan".into(),
        number: 1,
        connected: 0,
        peers: 2,
        down: down.iter().map(|node| (*node).to_owned()).collect(),
    };
    let mut scene = Scene::new();
    let now = scene.now(0);
    assert_eq!(scene.tracker.links(&[link(&[])], now), []);
    let now = scene.now(10);
    let lost = scene.tracker.links(&[link(&["n3"])], now);
    assert_eq!((kinds(&lost), lost[0].resource.as_deref()), (vec![EventKind::LinkLost], Some("lan")));
    let now = scene.now(10);
    let back = scene.tracker.links(&[link(&[])], now);
    assert_eq!((kinds(&back), back[0].duration_ms), (vec![EventKind::LinkBack], Some(10)));
}

#[test]
fn a_quorum_device_that_does_not_vote_is_reported_once() {
    let mut scene = Scene::new();
    let device = |problem: Option<&str>| {
        let device = json!({"host": "q", "votes": problem.is_none(), "problem": problem});
        json!({"quorate": true, "votes": 3, "expected": 4, "needed": 3, "device": device})
    };
    let mut seen = |problem| scene.after(1000, &[("/quorum", device(problem))]);
    assert_eq!(seen(None), []);
    let lost = seen(Some("unreachable"));
    assert_eq!(kinds(&lost), [EventKind::DeviceLost]);
    assert_eq!(lost[0].detail.as_deref(), Some("unreachable"));
    assert_eq!(seen(Some("certificate")), []);
    let back = seen(None);
    assert_eq!((kinds(&back), back[0].duration_ms), (vec![EventKind::DeviceBack], Some(2000)));
}

impl Scene {
    fn after_departures(&mut self, departures: Departures, changes: &[(&str, Value)]) -> Vec<HistoryEvent> {
        self.tracker.report_departures(departures);
        self.after(10, changes)
    }
}

#[test]
fn a_shutdown_does_not_read_like_a_crash() {
    for (stopped, expected) in [
        (vec!["n3".to_owned()], (Some("stopped"), LevelOfEvent::Warning)),
        (vec![], (None, LevelOfEvent::Critical)),
    ] {
        let mut scene = Scene::new();
        let departures = Departures { stopped: stopped.into_iter().collect(), ..Departures::default() };
        for (field, kind) in
            [("/nodes/2/daemon", EventKind::DaemonLost), ("/nodes/2/online", EventKind::NodeLost)]
        {
            let event = &scene.after_departures(departures.clone(), &[(field, json!(false))])[0];
            assert_eq!((event.kind, (event.detail.as_deref(), event.level)), (kind, expected));
        }
    }
}

#[test]
fn a_holder_that_was_back_before_it_was_missed_is_the_cause_of_a_move_of_unknown_length() {
    let mut scene = Scene::new();
    let departures =
        Departures { unnoticed: [("n2".into(), 1), ("n3".into(), 1)].into(), ..Departures::default() };
    let lost = scene.after_departures(departures.clone(), &[]);
    assert_eq!(kinds(&lost), [EventKind::NodeLost, EventKind::NodeBack], "n3 holds nothing");
    assert_eq!(scene.after_departures(departures, &[("/vips/0/state", json!("releasing"))]), []);
    let moved = scene.after(6, &[("/vips/0/state", json!("active")), ("/vips/0/holder", json!("n1"))]);
    assert_eq!(
        (moved[0].kind, moved[0].cause, moved[0].duration_ms),
        (EventKind::VipMoved, Some(lost[0].id), None)
    );
}

#[test]
fn the_service_of_a_lost_node_is_not_said_to_have_stopped() {
    for (is_online, detail) in [(true, None), (false, Some("node-lost"))] {
        let changes = [("/nodes/1/online", json!(is_online)), ("/services/0/state", json!("stopped"))];
        let event = Scene::new().after(10, &changes).pop().unwrap();
        assert_eq!((event.kind, event.detail.as_deref()), (EventKind::ServiceStopped, detail));
    }
}

#[test]
fn the_problem_of_a_copy_is_reported_once_until_it_has_worked_for_a_while() {
    let mut scene = Scene::new();
    let mut count = |ms, state: &str, problem: Option<&str>| {
        scene.status["services"][0]["copies"] = json!([{"node": "n3", "state": state, "problem": problem}]);
        scene.after(ms, &[]).iter().filter(|event| event.kind == EventKind::CopyProblem).count()
    };
    let fatal = Some("FATAL: no space");
    assert_eq!(
        [count(0, "failed", fatal), count(1, "starting", Some("recovering")), count(60_000, "failed", fatal)],
        [1, 0, 0]
    );
    assert_eq!([count(1, "following", None), count(5000, "failed", fatal)], [0, 0]);
    assert_eq!([count(1, "following", None), count(60_000, "failed", fatal)], [0, 1]);
}

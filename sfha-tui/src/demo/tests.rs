use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use sfha_proto::message::method;
use sfha_proto::simulate::Simulation;
use sfha_proto::status::{ClusterStatus, VipState};

use super::*;

fn at(ms: i64) -> Timestamp {
    Timestamp::from_millisecond(1_795_370_400_000 + ms).unwrap()
}

fn small() -> World {
    World::new(Size::Small, at(0))
}

/// Lets time pass until this second.
fn pass_until(world: &mut World, now: &mut i64, second: i64) {
    while *now < second * 1000 {
        *now += 500;
        world.step(at(*now));
    }
}

/// Sends a request and lets time pass until the answer; `None` if it is refused.
fn ask(world: &mut World, now: &mut i64, method: &'static str, params: Value) -> Option<Value> {
    world.take(Request { tag: 7, method, params });
    loop {
        for event in world.messages(false) {
            if let LinkEvent::Answer { tag: 7, outcome } = event {
                return outcome.ok();
            }
        }
        *now += 500;
        world.step(at(*now));
    }
}

/// Names of the resources on each node, in the order of the status.
fn placement(status: &ClusterStatus) -> Vec<(String, Option<String>)> {
    let vips = status.vips.iter().map(|vip| (vip.name.clone(), vip.holder.clone()));
    vips.chain(status.services.iter().map(|service| (service.name.clone(), service.holder.clone()))).collect()
}

#[test]
fn a_node_is_lost_in_every_cycle_and_its_vips_are_taken_over() {
    let (mut world, mut now) = (small(), 0);
    let (mut lost, mut unserved_ms) = (BTreeSet::new(), 0);
    while now < 200_000 {
        now += 500;
        world.step(at(now));
        let status = world.status();
        lost.extend(status.nodes.iter().filter(|node| !node.online).map(|node| node.name.clone()));
        let served = status.vips.iter().all(|vip| vip.state == VipState::Active);
        unserved_ms = if served { 0 } else { unserved_ms + 500 };
        assert!(unserved_ms <= 4000, "{now}: {:?}", status.vips);
        assert!(status.quorum.quorate && status.fencing.storm.is_some_and(|storm| !storm.holding));
    }
    assert_eq!(lost.into_iter().collect::<Vec<_>>(), ["node2", "node3"]);
}

#[test]
fn a_failed_check_is_reported_and_moves_nothing() {
    let (mut world, mut now) = (small(), 0);
    let before = placement(&world.status());
    pass_until(&mut world, &mut now, 10);
    let status = world.status();
    let nginx = status.services.iter().find(|service| service.name == "nginx").unwrap();
    assert_eq!((nginx.healthy, nginx.failures, nginx.state.as_str()), (Some(false), 1, "active"));
    pass_until(&mut world, &mut now, 15);
    assert!(world.status().health.iter().all(|check| check.healthy == Some(true)));
    assert_eq!(placement(&world.status()), before);
}

#[test]
fn requests_are_carried_out() {
    let (mut world, mut now) = (small(), 0);
    let node1_holds = |world: &World| {
        placement(&world.status()).iter().any(|(_, holder)| holder.as_deref() == Some("node1"))
    };
    assert!(node1_holds(&world));
    ask(&mut world, &mut now, method::STANDBY, json!({"node": "node1"})).unwrap();
    pass_until(&mut world, &mut now, 3);
    assert!(!node1_holds(&world));
    assert_eq!(world.status().leader.as_deref(), Some("node2"));
    assert_eq!(ask(&mut world, &mut now, method::STANDBY, json!({"node": "node1"})), None);
    assert_eq!(ask(&mut world, &mut now, method::STANDBY, json!({"node": "node9"})), None);
    let done = ask(&mut world, &mut now, method::FAILOVER, json!({"to": "node3"})).unwrap();
    assert_eq!(done["to"], "node3");
    ask(&mut world, &mut now, method::VIP_ADD, json!({"name": "blog", "address": "192.0.2.9/24"})).unwrap();
    assert!(world.status().vips.iter().any(|vip| vip.name == "blog"));
    ask(&mut world, &mut now, method::VIP_REMOVE, json!({"name": "blog"})).unwrap();
    let key = |world: &World| world.state().nodes[&2].public_key.clone();
    let before = key(&world);
    let done = ask(&mut world, &mut now, method::MESH_ROTATE_KEYS, json!({"node": "node2"})).unwrap();
    assert_eq!(done["nodes"][0]["node"], "node2");
    assert_ne!(key(&world), before);
    ask(&mut world, &mut now, method::MAINTENANCE, json!({"on": true})).unwrap();
    assert!(world.status().maintenance);
}

#[test]
fn a_failover_moves_colocated_resources_as_forecast() {
    let (mut world, mut now) = (small(), 0);
    let forecast = json!({"events": ["failover:to=node3,name=nginx"]});
    let forecast = ask(&mut world, &mut now, method::SIMULATE, forecast).unwrap();
    let forecast: Simulation = serde_json::from_value(forecast).unwrap();
    ask(&mut world, &mut now, method::FAILOVER, json!({"to": "node3", "names": ["nginx"]})).unwrap();
    pass_until(&mut world, &mut now, 5);
    let expected = forecast.steps[0].after.resources.iter();
    let expected: BTreeMap<_, _> =
        expected.map(|place| (place.name.clone(), place.holders.first().cloned())).collect();
    assert_eq!(placement(&world.status()).into_iter().collect::<BTreeMap<_, _>>(), expected);
    let holders = ["web", "nginx", "db"].map(|name| expected[name].as_deref().unwrap());
    assert_eq!(holders, ["node3", "node3", "node1"]);
}

/// Of three nodes, one can be removed while the other two are online.
#[test]
fn a_node_is_removed_or_kept_as_forecast() {
    for (second, can_be_removed) in [(2, true), (25, false)] {
        let (mut world, mut now) = (small(), 0);
        pass_until(&mut world, &mut now, second);
        let forecast = json!({"events": ["node-remove:node3"]});
        let forecast = ask(&mut world, &mut now, method::SIMULATE, forecast).unwrap();
        assert_eq!(forecast["steps"][0]["refused"].is_null(), can_be_removed, "{forecast}");
        let gone = ask(&mut world, &mut now, method::MESH_REMOVE_PEER, json!({"name": "node3"}));
        assert_eq!(gone.is_some(), can_be_removed);
    }
}

#[test]
fn a_fenced_node_returns_when_it_is_switched_on() {
    let (mut world, mut now) = (small(), 0);
    let online = |world: &World| world.status().nodes[1].online;
    ask(&mut world, &mut now, method::STONITH_FENCE, json!({"node": "node2"})).unwrap();
    pass_until(&mut world, &mut now, 5);
    assert!(!online(&world) && world.status().vips.iter().all(|vip| vip.state == VipState::Active));
    ask(&mut world, &mut now, method::STONITH_UNFENCE, json!({"node": "node2"})).unwrap();
    pass_until(&mut world, &mut now, 10);
    assert!(online(&world));
}

#[test]
fn a_node_joins_with_each_token() {
    let (mut world, mut now) = (small(), 0);
    let made = ask(&mut world, &mut now, method::MESH_TOKEN, json!({"expires_s": 600})).unwrap();
    let state = |world: &mut World, now: &mut i64| {
        let listed = ask(world, now, method::MESH_TOKENS, json!({})).unwrap();
        (listed[0]["state"].clone(), listed[0]["id"] == made["id"])
    };
    assert_eq!(state(&mut world, &mut now), (json!("open"), true));
    pass_until(&mut world, &mut now, 15);
    assert_eq!(state(&mut world, &mut now), (json!("redeemed"), true));
    assert!(world.status().nodes.iter().any(|node| node.name == "node4" && node.online));
}

#[tokio::test]
async fn it_sends_what_a_daemon_sends() {
    let (events_tx, mut events) = tokio::sync::mpsc::channel(16);
    let (requests, requests_rx) = tokio::sync::mpsc::channel(16);
    tokio::spawn(run(Size::Small, events_tx, requests_rx, tokio::sync::mpsc::channel(1).1));
    assert!(matches!(events.recv().await, Some(LinkEvent::Connected { .. })));
    requests
        .send(Request { tag: 3, method: method::MAINTENANCE, params: json!({"on": true}) })
        .await
        .unwrap();
    let mut seen = (false, false);
    while seen != (true, true) {
        match events.recv().await.unwrap() {
            LinkEvent::Answer { tag: 3, outcome: Ok(_) } => seen.0 = true,
            LinkEvent::Status(status) => seen.1 |= status.maintenance,
            _ => {}
        }
    }
}

use serde_json::{from_value, json};
use sfha_proto::mesh::LinkStatus;
use sfha_proto::status::{Lacking, Phase, VipState};

use super::*;
use crate::text::t;

fn advice(status: &ClusterStatus) -> Option<String> {
    risks(status).into_iter().map(|it| it.text).find(|it| it.contains("sfha qdevice setup"))
}

#[test]
fn the_end_of_maintenance_and_an_outdated_node_are_reported() {
    let mut status: ClusterStatus = crate::fixtures::fixture("healthy");
    (status.maintenance, status.maintenance_until) = (true, Some(1_800_000_000));
    let versions = ["0.5.0", "0.6.0", "0.5.0"];
    for (node, version) in status.nodes.iter_mut().zip(versions) {
        node.program = Some(version.to_owned());
    }
    let found: Vec<String> = concerns(&status).into_iter().map(|concern| concern.text).collect();
    assert_eq!(found.len(), 2, "{found:?}");
    assert!(found[0].contains("15/01/2027"), "{found:?}");
    assert!(found[1].contains("node2 (0.6.0)"), "{found:?}");
    status.nodes[1].program = Some("0.5.0".to_owned());
    assert_eq!(concerns(&status).len(), 1);
}

#[test]
fn a_holder_without_quorum_does_not_claim_to_serve_nothing() {
    let mut status: ClusterStatus = crate::fixtures::fixture("no-quorum");
    let says = |status: &ClusterStatus| {
        [t!("concern-cut-off"), t!("concern-serves-by-lease")]
            .map(|text| concerns(status).iter().any(|it| it.text == text))
    };
    assert_eq!(says(&status), [true, false]);
    (status.vips[0].state, status.vips[0].holder) = (VipState::Active, Some(status.node.clone()));
    assert_eq!(says(&status), [false, true]);
}

#[test]
fn a_node_that_has_left_the_ring_reports_why() {
    let mut status: ClusterStatus = crate::fixtures::fixture("no-quorum");
    (status.phase, status.left_ring) = (Phase::Disconnected, true);
    assert_eq!(concerns(&status)[0].text, t!("concern-left-ring"));
}

#[test]
fn a_vip_whose_holder_has_no_link_is_a_concern() {
    let mut status: ClusterStatus = crate::fixtures::fixture("healthy");
    let lacks =
        |node: &str| Lacking { node: node.to_owned(), code: "no-link".into(), name: Some("eth7".to_owned()) };
    let holder = status.vips[0].holder.clone().unwrap();
    status.vips[0].lacking = vec![lacks("another")];
    assert_eq!(concerns(&status), []);
    status.vips[0].lacking.push(lacks(&holder));
    let found = concerns(&status);
    assert_eq!((found.len(), found[0].tone), (1, Tone::Bad));
    assert!(found[0].text.contains("eth7") && found[0].text.contains(&holder), "{found:?}");
}

#[test]
fn a_node_that_could_not_take_over_is_a_concern_if_it_is_broken_or_no_other_one_could() {
    crate::text::i18n::set(crate::text::i18n::Lang::English);
    let said = |not_ready: &[(&str, &str)]| -> Vec<String> {
        let mut status: ClusterStatus = crate::fixtures::fixture("healthy");
        let (vip, all) = (&mut status.vips[0], ["node1", "node2", "node3"]);
        (vip.name, vip.holder) = ("ip".to_owned(), Some("node1".to_owned()));
        let is_ready = |node: &&str| not_ready.iter().all(|(other, _)| other != node);
        vip.ready_on = all.into_iter().filter(is_ready).map(str::to_owned).collect();
        let one = |(node, reason): &(&str, &str)| sfha_proto::readiness::NotReady {
            node: (*node).to_owned(),
            reason: (*reason).into(),
            name: Some("eth7".to_owned()),
            starts_partly: false,
        };
        vip.not_ready = not_ready.iter().map(one).collect();
        concerns(&status).into_iter().map(|concern| concern.text).collect()
    };
    assert_eq!(said(&[("node3", "no-interface")]), [""; 0]);
    assert_eq!(said(&[("node3", "no-link")]), ["node3 cannot take over ip: no link on eth7."]);
    assert_eq!(
        said(&[("node2", "no-interface"), ("node3", "no-interface")]),
        ["If node1 fails, no other node can run ip.", "node2, node3 cannot take over ip: no interface eth7."]
    );
}

#[test]
fn the_remedy_for_a_volume_on_another_node_names_its_service() {
    let obstacle =
        from_value(json!({"node": "node2", "reason": "volume-elsewhere", "name": "data"})).unwrap();
    let (_, advice) = words::readiness::grouped([("wiki", &obstacle)].into_iter())[0].advice();
    assert!(advice.contains("sfha service set wiki --replicate"), "{advice}");
}

#[test]
fn one_server_with_a_witness_needs_another_server_and_no_quorum_device() {
    let mut status: ClusterStatus = crate::fixtures::fixture("healthy");
    let asks_for_one =
        |status: &ClusterStatus| concerns(status).iter().any(|it| it.text.contains("sfha mesh token"));
    status.nodes[2].witness = true;
    assert!(!asks_for_one(&status));
    status.nodes.remove(1);
    assert!(asks_for_one(&status));
    assert_eq!(advice(&status), None);
}

#[test]
fn a_failed_fencing_shows_the_next_step() {
    let mut status: ClusterStatus = crate::fixtures::fixture("healthy");
    let node = |name: &str, phase: &str| {
        serde_json::from_value(serde_json::json!({"name": name, "phase": phase})).unwrap()
    };
    status.fencing.pending = vec!["node2".to_owned(), "node3".to_owned()];
    status.fencing.nodes = vec![node("node2", "failed"), node("node3", "delayed")];
    let found: Vec<String> = concerns(&status).into_iter().map(|concern| concern.text).collect();
    assert_eq!(found.len(), 2, "{found:?}");
    assert!(found[0].contains("node2") && found[0].contains("sfha stonith confirm"), "{found:?}");
    assert!(found[1].contains("node3") && !found[1].contains("confirm"), "{found:?}");
}

#[test]
fn a_link_that_does_not_reach_a_node_is_a_concern() {
    let text = include_str!("../../../tests/fixtures/healthy.json");
    let mut status: ClusterStatus = serde_json::from_str(text).unwrap();
    assert_eq!(concerns(&status), []);
    let link = |name: &str, number, down: &[&str]| LinkStatus {
        name: name.to_owned(),
        number,
        connected: 2 - u32::try_from(down.len()).unwrap(),
        peers: 2,
        down: down.iter().map(|name| (*name).to_owned()).collect(),
    };
    status.links = vec![link("mesh", 0, &[]), link("lan", 1, &["node3"])];
    let found = concerns(&status);
    assert_eq!(found.len(), 1, "{found:?}");
    assert_eq!(found[0].tone, Tone::Warn);
    assert!(found[0].text.contains("node3"), "{found:?}");
    assert!(words::links(&status.links).ends_with(" 1/2"), "{}", words::links(&status.links));
}

#[test]
fn a_silent_quorum_device_is_a_concern_and_a_missing_one_only_advice() {
    let mut status: ClusterStatus = crate::fixtures::fixture("healthy");
    assert_eq!(advice(&status), None, "three nodes");
    status.nodes.pop();
    assert!(advice(&status).is_some());
    assert_eq!(concerns(&status), []);
    let device = serde_json::json!({"host": "192.0.2.9", "votes": false, "problem": "unreachable", "without": ["node1"]});
    status.quorum.device = serde_json::from_value(device).unwrap();
    let found = concerns(&status);
    assert_eq!((found.len(), found[0].tone), (1, Tone::Warn), "{found:?}");
    assert!(found[0].text.contains("192.0.2.9") && found[0].text.contains("node1"), "{found:?}");
    assert_eq!(advice(&status), None);
}

#[test]
fn a_line_that_is_too_slow_is_named_with_its_remedy() {
    crate::text::i18n::set(crate::text::i18n::Lang::English);
    let mut status = crate::fixtures::fixture("healthy");
    let line = json!({"between": ["a", "c"], "round_trip_ms": 180, "profile": "lan", "fits": false,
                      "advised_profile": "wan", "takeover_ms": 3240, "proposed_sites": [["a", "b"], ["c"]]});
    status.latency = from_value(line.clone()).unwrap();
    let text = risks(&status).remove(0).text;
    assert!(text.starts_with("a and c are too far apart") && text.ends_with("sfha profile wan"), "{text}");
    assert!(words::latency::proposed_sites(&status).unwrap().contains("2 sites: a + b, c."));
    status.latency.as_mut().unwrap().longest.fits = true;
    status.quorum.device = from_value(json!({"host": "q", "votes": true, "too_far": line})).unwrap();
    let text = risks(&status).pop().unwrap().text;
    assert!(text.starts_with("Qdevice q is too far") && text.contains("remove; sfha profile wan"), "{text}");
}

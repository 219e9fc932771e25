//! One finding arrives everywhere. The daemon's tests follow the same status into the metrics.

use std::time::Duration;

use serde_json::json;
use sfha_core::Time;
use sfha_core::alerts::{Book, Step, Tracker};
use sfha_proto::alert::{Language, Notice, Occasion, Trouble};
use sfha_proto::documents;
use sfha_proto::status::ClusterStatus;

use super::*;
use crate::cli::commands::{check, show};
use crate::model::{concerns, notice};
use crate::text::paint::Paint;

fn alert(status: &ClusterStatus, troubles: &[Trouble], occasion: Occasion, is_outage: bool) -> String {
    notice::write(&Notice {
        occasion,
        language: Language::English,
        troubles: troubles.iter().cloned().collect(),
        began: 0,
        ended: Some(90),
        is_outage,
        status: status.clone(),
        events: serde_json::from_value(json!([{
            "id": 1, "time": "1970-01-01T00:00:00Z", "kind": "vip-moved", "level": "info", "seen_by": "a",
            "chain": 1, "resource": "moved", "from": "a", "to": "b",
        }]))
        .unwrap(),
    })
}

fn first_alert(status: &ClusterStatus) -> String {
    let (world, book, mut tracker) = (stage::small(), Book::default(), Tracker::default());
    let step = (0..100).find_map(|second| {
        let now = Time::default() + Duration::from_secs(second);
        tracker.observe(world.state(), status, &book, now);
        tracker.next(status, &book, now)
    });
    let Some(Step::Begin { troubles, .. }) = step else { panic!("no incident: {step:?}") };
    alert(status, &Vec::from_iter(troubles), Occasion::Begin, false)
}

#[test]
fn a_node_that_is_too_old_is_not_reported_as_lost() {
    i18n::set(Lang::English);
    let mut status = fixture("healthy");
    status.nodes[1].program = Some("0.4.0".to_owned());
    let message = first_alert(&status);
    assert!(message.contains("Incident: no safe takeover") && message.contains("upgrade it"), "{message}");
    assert!(!show::status(&status, Paint { colour: false, utf8: true }).contains("Tolerates"));
}

#[test]
fn writes_that_wait_are_in_the_status_the_console_and_an_alert() {
    i18n::set(Lang::English);
    let mut status = fixture("healthy");
    status.services =
        serde_json::from_str(include_str!("../../../../tests/fixtures/services/writes-wait.json")).unwrap();
    let sentence = &concerns::concerns(&status)[0].text;

    let listed = json!([{"code": "writes-wait", "severity": "error", "subject": "ledger"}]);
    assert_eq!(json!(documents::Status::of(&status))["findings"], listed);
    assert!(show::status(&status, Paint { colour: false, utf8: true }).starts_with(&format!("✗ {sentence}")));
    assert_eq!(check::judge(&status).0.exit(), 2);

    let console = super::incident::words(&Stage::of(&status, look()), 160, 40);
    assert!(console.contains("You have to act. Out of service: ledger."), "{console}");

    let message = first_alert(&status);
    assert!(message.contains("Incident: failure of ledger") && message.contains(sentence), "{message}");
}

#[test]
fn containers_that_stay_behind_are_named_together_when_their_vip_moves() {
    i18n::set(Lang::English);
    let mut status = fixture("healthy");
    let (vip, holder) = (status.vips[0].name.clone(), status.vips[0].holder.clone().unwrap());
    status.vips.truncate(1);
    status.nodes.iter_mut().find(|it| it.name == holder).unwrap().uncovered_containers =
        serde_json::from_value(json!({"a": ["0.0.0.0:80", "[::]:80"], "b": ["0.0.0.0:81"]})).unwrap();
    let lines = concerns::left_behind(&status, |name| name == vip);
    let expected =
        format!("2 containers answer at the VIP {vip}, and would stay on {holder}: a (80), b (81).");
    assert!(lines.len() == 1 && lines[0].1.starts_with(&expected), "{lines:?}");
    assert_eq!(concerns::left_behind(&status, |name| name != vip), []);
}

#[test]
fn the_alert_of_an_outage_says_how_long_it_has_lasted() {
    i18n::set(Lang::English);
    let message = alert(&fixture("healthy"), &[Trouble::Quorum], Occasion::End, true);
    assert!(
        message.contains("outage of the whole cluster\n") && message.contains("up to 1m 30s"),
        "{message}"
    );
    // A move before the outage may have been planned.
    let other = alert(&fixture("healthy"), &[Trouble::Quorum], Occasion::End, false);
    assert!(other.contains("moved") && !message.contains("moved"), "{other}{message}");
}

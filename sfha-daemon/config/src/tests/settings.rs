//! Single settings, and what becomes of the file.

use serde_json::{Value, from_value, json};
use sfha_core::config::resources::Configured;
use sfha_proto::Failure;

use super::{HEAD, shared_of};
use crate::edit::edit;
use crate::settings::*;

const FILE: &str = "vips:
  - name: web
    ip: 10.0.0.9/24 # public
    check: tcp:127.0.0.1:80 # nginx
  - {name: cloud, ip: 203.0.113.7, via: hetzner-cloud}
services:
  - name: app # ours
    stop_timeout_ms: 5000 # measured
    healthcheck:
      type: http
      url: http://127.0.0.1/?key=hush # cheap
      status: 204
      interval_ms: 1000 # often
  - name: wiki # theirs
    unit: compose:/srv/wiki
    check: http://127.0.0.1:81/
    replicas:
      driver: volume # nightly backup
      folders: [/srv/wiki]
  - name: fs
    unit: ocf:heartbeat:Filesystem
    parameters: {device: a, password: hush}
  - name: db
    unit: postgresql:15/main
health_checks:
  - {name: db, target: '127.0.0.1:22', critical: true}
";

fn configured() -> Configured {
    (&shared_of(FILE)).into()
}

fn set(configured: &mut Configured, what: &str, asked: Value) -> Result<(), Failure> {
    match what.split_once(' ').unwrap() {
        ("service", name) => set_service(configured, name, &from_value(asked).unwrap()),
        ("vip", name) => set_vip(configured, name, &from_value(asked).unwrap()),
        ("check", name) => set_check(configured, name, &from_value(asked).unwrap()),
        (_, name) => remove_check(configured, name),
    }
}

#[test]
fn what_is_read_has_no_secret_and_can_be_sent_back_without_a_change() {
    let (all, mut next) = (json!(read(&configured())), configured());
    assert!(!all.to_string().contains("hush"), "{all}");
    assert_eq!(all["vips"]["web"]["check"], "tcp:127.0.0.1:80");
    for kind in ["service", "vip", "check"] {
        for (name, settings) in all[format!("{kind}s")].as_object().unwrap() {
            set(&mut next, &format!("{kind} {name}"), settings.clone()).unwrap();
        }
    }
    assert_eq!(next, configured());
}

#[test]
fn a_change_touches_only_its_lines_of_the_file() {
    for (what, asked, old, new) in [
        ("service app", json!({"check": "http://h/"}), "http://127.0.0.1/?key=hush", "http://h/"),
        ("service app", json!({"stop_timeout_ms": 9000}), "5000", "9s"),
        ("service app", json!({"restarts": 1}), "often", "often\n    restarts: 1"),
        ("service app", json!({"prefer": ["a", "", "a"]}), "often", "often\n    prefer: [a]"),
        ("check app", json!({"interval_ms": 2000}), "1000", "2s"),
        ("service wiki", json!({"restarts": 0}), "wiki]", "wiki]\n    restarts: 0"),
        ("service wiki", json!({"start_timeout_ms": 300_000}), "wiki]", "wiki]\n    start_timeout: 5m"),
        ("service wiki", json!({"check": "tcp:h:1"}), "http://127.0.0.1:81/", "tcp:h:1"),
        ("service wiki", json!({"check": ""}), "    check: http://127.0.0.1:81/\n", ""),
        ("service wiki", json!({"folders": ["/srv/wiki/a", "/srv/b/"]}), "wiki]", "wiki, /srv/b]"),
        ("vip web", json!({"address": "10.0.0.8"}), "10.0.0.9/24", "10.0.0.8/24"),
        ("vip web", json!({"check": "tcp:h:1"}), "tcp:127.0.0.1:80", "tcp:h:1"),
    ] {
        let mut next = configured();
        set(&mut next, what, asked).unwrap();
        let edited = edit(&format!("{HEAD}{FILE}"), &shared_of(FILE).changes_to(&(&next).into()));
        assert_eq!(edited.unwrap().replace(HEAD, ""), FILE.replace(old, new));
    }
}

#[test]
fn a_refusal_has_its_reason_and_changes_nothing() {
    for (what, asked, reason) in [
        ("service app", json!({"restarts": 1001}), "range"),
        ("service app", json!({"start_timeout_ms": 99}), "range"),
        ("service app", json!({"restarts": 1, "check": "http://a:hush@h/"}), "check-target"),
        ("service app", json!({"check": "http://h:80800/"}), "check-target"),
        ("service app", json!({"check": "http://h/?…"}), "check-target"),
        ("service app", json!({"folders": []}), "replicate-later"),
        ("service app", json!({"local_data": true}), "local-data"),
        ("service app", json!({"parameters": {"a": "hush"}}), "without-agent"),
        ("service wiki", json!({"folders": ["/etc"]}), "volume-folder"),
        ("service db", json!({"size_bytes": 1}), "no-volume"),
        ("service db", json!({"critical": false}), "replicated-critical"),
        ("service db", json!({"check": "tcp:h:1"}), "check-name"),
        ("vip cloud", json!({"address": "203.0.113.8"}), "provider-address"),
        ("vip web", json!({"address": "10.0.0.255"}), "not-a-host-address"),
        ("check new", json!({}), "check-target"),
        ("check db", json!({"resource": "none"}), "unknown-resource"),
        ("check app", json!({"critical": true}), "check-critical"),
        ("check fs", json!({"resource": ""}), "check-monitor"),
        ("remove fs", json!({}), "check-monitor"),
    ] {
        let mut next = configured();
        let details = json!(set(&mut next, what, asked).unwrap_err().details);
        assert_eq!((&details["reason"], next), (&json!(reason), configured()));
        assert!(!details.to_string().contains("hush"), "{details}");
    }
}

#[test]
fn a_check_waits_for_a_slow_start_and_an_agent_monitors_again_without_it() {
    let mut next = configured();
    set(&mut next, "service fs", json!({"check": "tcp:h:1"})).unwrap();
    assert_eq!((next.checks["fs"].start_grace_ms, next.checks["fs"].fall), (60_000, 3));
    set(&mut next, "service fs", json!({"check": ""})).unwrap();
    assert_eq!(next, configured());
}

#[test]
fn an_unreloaded_edit_survives_a_change_to_another_key_of_its_entry() {
    let with = |status, timeout, interval| {
        shared_of(&FILE.replace("204", status).replace("5000", timeout).replace("1000", interval))
    };
    let mut file = with("200", "6000", "1000");
    for change in file.follow(&shared_of(FILE), &with("204", "7000", "2000")) {
        file.apply(&change);
    }
    assert_eq!(file, with("200", "7000", "2000"));
}

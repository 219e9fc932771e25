use sfha_core::config::fencing_settings::FencingSettings;
use sfha_core::config::qdevice::{Algorithm, Qdevice, Tls};
use sfha_core::config::resources::{Constraint, HealthCheck, Service, Vip, WhenUnhealthy};

use super::*;
use crate::shared::Managed;
use crate::{Context, check};

mod property;

const FILE: &str = "\
# The head.
cluster:
  name: prod   # ours

node: {name: node1}

vips:
  # The web's.
  - name: web
    ip: 10.0.0.1   # as in DNS
    cidr: 24

  # The mail's.
  - name: mail
    ip: 10.0.0.2/24
    # At home.
    prefer: [node1]
  # No more.

# Services.
services:
- name: nginx
  unit: nginx
  healthcheck:
    type: tcp      # quick
    target: x:80
constraints: []
# The end.
";

fn shared(text: &str) -> Shared {
    let checked = check(text, &Context::default());
    checked.config.unwrap_or_else(|| panic!("{text}\n{:?}", checked.findings)).shared
}

fn vip(address: &str) -> Vip {
    Vip::new(address.parse().unwrap())
}

/// The lines that a change removes (`-`) and adds (`+`).
fn differs(text: &str, change: impl FnOnce(&mut Shared)) -> Vec<String> {
    let mut wanted = shared(text);
    change(&mut wanted);
    let edited = edit(text, &shared(text).changes_to(&wanted)).unwrap();
    assert_eq!(shared(&edited), wanted, "{edited}");
    diff(text, &edited)
}

/// The differing lines, without the common beginning and end.
fn diff(old: &str, new: &str) -> Vec<String> {
    let (mut old, mut new): (Vec<&str>, Vec<&str>) = (old.lines().collect(), new.lines().collect());
    while !old.is_empty() && !new.is_empty() && old[0] == new[0] {
        old.remove(0);
        new.remove(0);
    }
    while !old.is_empty() && old.last() == new.last() {
        old.pop();
        new.pop();
    }
    old.iter().map(|line| format!("-{line}")).chain(new.iter().map(|line| format!("+{line}"))).collect()
}

#[test]
fn a_quorum_device_can_be_added_changed_and_removed() {
    let device = |algorithm| Qdevice { host: "10.0.0.9".to_owned(), port: 5403, algorithm, tls: Tls::Off };
    let added =
        ["+", "+corosync:", "+  qdevice:", "+    model: net", "+    host: 10.0.0.9", "+    tls: \"off\""];
    assert_eq!(differs(FILE, |wanted| wanted.qdevice = Some(device(Algorithm::Ffsplit))), added);
    let with = format!("{FILE}\ncorosync:\n  qdevice: {{host: 10.0.0.9, tls: 'off'}}   # outside\n# More.\n");
    let changed = differs(&with, |wanted| wanted.qdevice = Some(device(Algorithm::Lms)));
    assert!(changed.contains(&"+    algorithm: lms".to_owned()), "{changed:?}");
    let gone = differs(&with, |wanted| wanted.qdevice = None);
    assert_eq!(gone, ["-corosync:", "-  qdevice: {host: 10.0.0.9, tls: 'off'}   # outside"]);
}

#[test]
fn a_new_entry_follows_the_last_one_and_nothing_else_changes() {
    let added = differs(FILE, |shared| {
        shared.vips.insert("new".into(), Vip { interface: Some("eth1".into()), ..vip("fd00::5/64") });
    });
    assert_eq!(added, ["+  - name: new", "+    ip: fd00::5", "+    cidr: 64", "+    interface: eth1"]);
    let added = differs(FILE, |shared| {
        shared.services.insert("db".into(), Managed { service: Service::new("db.service"), check: None });
    });
    assert_eq!(added, ["+- name: db", "+  type: systemd", "+  unit: db.service", "+  critical: false"]);
    let order = Constraint::Order { first: "web".into(), then: "nginx".into() };
    let added = differs(FILE, |shared| {
        shared.constraints.insert(order);
    });
    assert_eq!(
        added,
        ["-constraints: []", "+constraints:", "+  - type: order", "+    first: web", "+    then: nginx"]
    );
    let added = differs(FILE, |shared| {
        shared.checks.insert(
            "ssh".into(),
            shared.services["nginx"]
                .check
                .clone()
                .map(|check| HealthCheck { service: None, ..check })
                .unwrap(),
        );
    });
    assert_eq!(
        added,
        [
            "+",
            "+health_checks:",
            "+  - name: ssh",
            "+    type: tcp",
            "+    target: x:80",
            "+    interval: 5s",
            "+    timeout: 2s"
        ]
    );
}

#[test]
fn a_removed_entry_leaves_the_comments_around_it() {
    let gone = differs(FILE, |shared| drop(shared.vips.remove("web")));
    assert_eq!(gone, ["-  - name: web", "-    ip: 10.0.0.1   # as in DNS", "-    cidr: 24"]);
    let gone = differs(FILE, |shared| drop(shared.vips.remove("mail")));
    assert_eq!(gone, ["-  - name: mail", "-    ip: 10.0.0.2/24", "-    # At home.", "-    prefer: [node1]"]);
    let gone = differs(FILE, |shared| drop(shared.services.remove("nginx")));
    assert_eq!(
        gone,
        [
            "-- name: nginx",
            "-  unit: nginx",
            "-  healthcheck:",
            "-    type: tcp      # quick",
            "-    target: x:80"
        ]
    );
}

#[test]
fn a_changed_entry_keeps_its_unchanged_lines() {
    let changed = differs(FILE, |shared| {
        shared.vips.get_mut("web").unwrap().address = "10.0.0.9/24".parse().unwrap();
    });
    assert_eq!(changed, ["-    ip: 10.0.0.1   # as in DNS", "+    ip: 10.0.0.9   # as in DNS"]);
    let changed = differs(FILE, |shared| shared.vips.get_mut("web").unwrap().prefer = vec!["node2".into()]);
    assert_eq!(changed, ["+    prefer: [node2]"]);
    let changed = differs(FILE, |shared| shared.vips.get_mut("mail").unwrap().prefer.clear());
    assert_eq!(changed, ["-    prefer: [node1]"]);
    let changed = differs(FILE, |shared| {
        shared.vips.get_mut("mail").unwrap().address = "10.0.0.2/25".parse().unwrap();
    });
    assert_eq!(changed, ["-    ip: 10.0.0.2/24", "+    ip: 10.0.0.2/25"]);
    let changed = differs(FILE, |shared| {
        let managed = shared.services.get_mut("nginx").unwrap();
        managed.service.critical = true;
        managed.check = None;
    });
    assert_eq!(
        changed,
        ["-  healthcheck:", "-    type: tcp      # quick", "-    target: x:80", "+  critical: true"]
    );
    let changed = differs(FILE, |shared| {
        shared.vips.get_mut("mail").unwrap().when_unhealthy = WhenUnhealthy::Nowhere;
        let check = shared.services["nginx"].check.clone().unwrap();
        let check = HealthCheck { service: None, vip: Some("mail".into()), ..check };
        shared.vip_checks.insert("mail".into(), check);
    });
    assert_eq!(
        changed,
        ["+    check:", "+      type: tcp", "+      target: x:80", "+    when_unhealthy: nowhere"]
    );
    // The check is one value of its service and is replaced as a whole.
    let changed = differs(FILE, |shared| {
        shared.services.get_mut("nginx").unwrap().check.as_mut().unwrap().fall = 5;
    });
    assert_eq!(changed, ["+    failures_before_unhealthy: 5"]);
}

#[test]
fn failback_is_changed_in_place_or_added_to_its_section() {
    assert_eq!(differs(FILE, |shared| shared.failback = false), ["+  failback: false"]);
    let there = FILE.replace("  name: prod   # ours\n", "  failback: false # no\n  name: prod\n");
    assert_eq!(
        differs(&there, |shared| shared.failback = true),
        ["-  failback: false # no", "+  failback: true # no"]
    );
}

#[test]
fn files_with_any_layout_can_be_edited() {
    let head = "cluster: {name: prod}\nnode: {name: node1}";
    for (layout, rest) in [
        ("no list", ""),
        ("no last line end", "\nvips:\n- name: a\n  ip: 10.1.0.1"),
        ("no value", "\nvips:\nlogging: {level: info}\n"),
        ("no value but a comment", "\nvips: # none yet\n  # - name: x\nlogging: {level: info}\n"),
        ("a null", "\nvips: ~   # none\n"),
        ("brackets", "\nvips: [{name: a, ip: 10.1.0.1}, {name: b, ip: 10.1.0.2}]\nmesh: {enabled: true}\n"),
        ("brackets over lines", "\nvips: [\n  {name: a,\n   ip: 10.1.0.1}\n  ]\nmesh: {enabled: true}\n"),
        ("a dash on its own line", "\nvips:\n  -\n    # its name\n    name: a\n    ip: 10.1.0.1\n"),
        ("an item in braces", "\nvips:\n  - {name: a, ip: 10.1.0.1} # small\n  - {name: b, ip: 10.1.0.2}\n"),
        ("windows", "\r\nvips:\r\n  - name: a\r\n    ip: 10.1.0.1\r\n# end\r\n"),
        (
            "another key first",
            "\nvips:\n  - ip: 10.1.0.1\n    name: a\n    prefer:\n      - node1\n      # two\n      - node2\n",
        ),
        ("a folded text", "\nvips:\n  - name: >-\n      a\n    ip: 10.1.0.1\n\n  # tail\n"),
    ] {
        let text = format!("{head}{rest}");
        let mut wanted = shared(&text);
        wanted.vips.insert("a".into(), vip("10.1.0.9/16"));
        wanted.vips.insert("new".into(), vip("10.2.0.1/24"));
        wanted.failback = true;
        let edited = edit(&text, &shared(&text).changes_to(&wanted));
        let edited = edited.unwrap_or_else(|Stuck| panic!("{layout}: stuck"));
        assert_eq!(shared(&edited), wanted, "{layout}:\n{edited}");
        if rest.contains('\r') {
            assert_eq!(edited.matches('\n').count() - 1, edited.matches("\r\n").count(), "{edited}");
        }
        let mut less = wanted.clone();
        less.vips.remove("a");
        let edited = edit(&edited, &wanted.changes_to(&less)).unwrap();
        assert_eq!(shared(&edited), less, "{layout}:\n{edited}");
        less.vips.clear();
        let edited = edit(&edited, &shared(&edited).changes_to(&less)).unwrap();
        assert_eq!(shared(&edited), less, "{layout}:\n{edited}");
        assert!(check(&edited, &Context::default()).valid().is_some(), "{layout}:\n{edited}");
    }
}

#[test]
fn an_invalid_text_is_not_changed() {
    let new = Shared { failback: false, ..Shared::default() };
    for text in [
        "cluster: {name: prod\n",
        "",
        "cluster: {name: prod, failback: maybe}\nnode: {name: a}\n",
        "[]",
        "cluster: {name: prod}\nnode: {name: a}\n...\nx",
    ] {
        assert_eq!(edit(text, &Shared::default().changes_to(&new)), Err(Stuck), "{text}");
    }
    assert_eq!(edit("[", &[]).as_deref(), Ok("["), "no change to make");
}

#[test]
fn only_changed_fencing_settings_are_replaced_and_secrets_stay() {
    let text = "\
cluster: {name: prod}
node: {name: node1}
stonith:
  enabled: false   # not yet
  provider: proxmox
  proxmox:
    # The first host.
    api_url: https://pve1:8006
    token_id: a@pve!b
    token_secret: hush # ours
  nodes:
    node1: {type: qemu, vmid: 101}
    # The second.
    node2: {type: qemu, vmid: 102}
  safety:
    backoff: 10s # as usual
# The end.
";
    let changed = differs(text, |shared| {
        shared.stonith.enabled = true;
        shared.stonith.proxmox.as_mut().unwrap().api_urls = vec!["https://pve2:8006".into()];
        shared.stonith.nodes.get_mut("node2").unwrap().vmid = Some(202);
        shared.stonith.safety.backoff_ms = 20_000;
        shared.stonith.test_interval_s = 0;
    });
    assert_eq!(
        changed,
        [
            "-  enabled: false   # not yet",
            "-  provider: proxmox",
            "-  proxmox:",
            "-    # The first host.",
            "-    api_url: https://pve1:8006",
            "-    token_id: a@pve!b",
            "-    token_secret: hush # ours",
            "-  nodes:",
            "-    node1: {type: qemu, vmid: 101}",
            "-    # The second.",
            "-    node2: {type: qemu, vmid: 102}",
            "-  safety:",
            "-    backoff: 10s # as usual",
            "+  enabled: true   # not yet",
            "+  provider: proxmox",
            "+  proxmox:",
            "+    # The first host.",
            "+    api_url: https://pve2:8006",
            "+    token_id: a@pve!b",
            "+    token_secret: hush # ours",
            "+  nodes:",
            "+    node1: {type: qemu, vmid: 101}",
            "+    # The second.",
            "+    node2:",
            "+      type: qemu",
            "+      vmid: 202",
            "+  safety:",
            "+    backoff: 20s # as usual",
            "+  test_interval: 0s",
        ]
    );
    let gone = differs(text, |shared| shared.stonith = FencingSettings::off());
    assert_eq!(gone.len(), 14, "{gone:#?}");
}

#[test]
fn what_runs_together_stays_as_it_was_written() {
    let text = "cluster: {name: prod}\nnode: {name: node1}\nservices:\n  - name: fs\n  - name: db\n    with: [fs] # data\n\
                \x20 - name: web\n    restarts: 2\nconstraints:\n  # All of it.\n  - group: [fs, db, web] # in this order\n  \
                - {apart: [web, db, fs], strict: false}\n";
    let before = shared(text);
    // Another node changes something else.
    let mut after = before.clone();
    after.services.get_mut("web").unwrap().service.restarts = 3;
    let edited = edit(text, &before.changes_to(&after)).unwrap();
    assert_eq!(edited, text.replace("restarts: 2", "restarts: 3"));
    // A group that loses a resource keeps its place and its comment.
    let mut after = before.clone();
    after.services.remove("web");
    after.constraints = before.constraints.iter().filter_map(|group| group.clone().without("web")).collect();
    let edited = edit(text, &before.changes_to(&after)).unwrap();
    let wanted = text
        .replace("  - name: web\n    restarts: 2\n", "")
        .replace("[fs, db, web]", "[fs, db]")
        .replace("[web, db, fs]", "[db, fs]");
    assert_eq!(edited, wanted);
    // A service that another node adds.
    let mut after = before.clone();
    let service = Service { with: vec!["web".into()], ..Service::restarted_then_moved("app.service") };
    after.services.insert("app".into(), Managed { service, check: None });
    let edited = edit(text, &before.changes_to(&after)).unwrap();
    assert!(edited.contains("    restarts: 2\n    with: web\nconstraints:\n"), "{edited}");
}

use serde_json::json;
use sfha_proto::config::Change as ReportedChange;

use super::*;

fn vip(address: &str) -> Vip {
    let address = if address.contains('/') { address.to_owned() } else { format!("{address}/24") };
    Vip::new(address.parse().unwrap())
}

fn with_vips(vips: &[(&str, &str)]) -> Shared {
    let vips = vips.iter().map(|(name, address)| ((*name).to_owned(), vip(address))).collect();
    Shared { vips, ..Shared::default() }
}

#[test]
fn a_state_can_be_converted_to_entries_and_back() {
    let mut configured = Configured::default();
    configured.services.insert("a".into(), Service::new("a.service"));
    let tcp = |service: Option<&str>| HealthCheck {
        probe: sfha_core::config::resources::Probe::Tcp { target: "x:1".into() },
        interval_ms: 1,
        timeout_ms: 1,
        fall: 1,
        rise: 1,
        start_grace_ms: 0,
        service: service.map(str::to_owned),
        vip: None,
        critical: false,
        restart_unit: None,
    };
    configured.checks.insert("a".into(), tcp(Some("a")));
    configured.checks.insert("b".into(), tcp(Some("a")));
    configured.checks.insert("c".into(), tcp(None));
    configured.vips.insert("v".into(), vip("10.0.0.1"));
    configured.checks.insert("v".into(), HealthCheck { vip: Some("v".into()), ..tcp(None) });
    configured.checks.insert("w".into(), HealthCheck { vip: Some("v".into()), ..tcp(None) });
    let shared = Shared::from(&configured);
    assert_eq!(shared.vip_checks.keys().collect::<Vec<_>>(), ["v"]);
    assert!(shared.services["a"].check.is_some());
    assert_eq!(shared.checks.keys().collect::<Vec<_>>(), ["b", "c", "w"]);
    assert_eq!(Configured::from(&shared), configured);

    // References to a removed VIP or service are dropped, since a file with them would be invalid.
    configured.constraints.push(Constraint::Order { first: "c".into(), then: "a".into() });
    configured.services.clear();
    configured.vips.clear();
    let shared = Shared::from(&configured);
    assert_eq!(shared.checks.keys().collect::<Vec<_>>(), ["c"]);
    assert!(shared.constraints.is_empty() && shared.vip_checks.is_empty());
}

#[test]
fn a_file_receives_the_changes_of_the_state_and_keeps_its_own_edits() {
    let base = with_vips(&[
        ("same", "10.0.0.1"),
        ("theirs", "10.0.0.2"),
        ("gone", "10.0.0.3"),
        ("mine", "10.0.0.4"),
    ]);
    let file = with_vips(&[
        ("same", "10.0.0.1"),
        ("theirs", "10.0.0.2"),
        ("gone", "10.0.0.3"),
        ("mine", "10.0.1.4"),
        ("new here", "10.0.0.5"),
    ]);
    let state = with_vips(&[
        ("same", "10.0.0.1"),
        ("theirs", "10.0.1.2"),
        ("mine", "10.0.0.4"),
        ("new there", "10.0.0.6"),
    ]);
    let mut followed = file.clone();
    file.follow(&base, &state).iter().for_each(|change| followed.apply(change));
    let wanted = with_vips(&[
        ("same", "10.0.0.1"),
        ("theirs", "10.0.1.2"),
        ("mine", "10.0.1.4"),
        ("new here", "10.0.0.5"),
        ("new there", "10.0.0.6"),
    ]);
    assert_eq!(followed, wanted);
    // The state has not changed: the edits of the file stay.
    assert_eq!(file.follow(&base, &base), []);
    // The changes are already in the file.
    assert_eq!(followed.follow(&base, &state), []);
}

#[test]
fn a_change_reports_the_old_and_the_new_value() {
    let changes = with_vips(&[("a", "10.0.0.1/24")]).changes_to(&with_vips(&[("b", "10.0.0.2/24")]));
    let reported: Vec<ReportedChange> = changes.iter().map(Change::report).collect();
    assert_eq!(reported.len(), 2);
    assert_eq!((reported[0].kind.as_str(), reported[0].name.as_str(), &reported[0].to), ("vip", "a", &None));
    assert_eq!(reported[0].from, Some(json!({"ip": "10.0.0.1", "cidr": 24})));
    assert_eq!(
        (&reported[1].from, reported[1].to.clone()),
        (&None, Some(json!({"ip": "10.0.0.2", "cidr": 24})))
    );
}

#[test]
fn a_reported_change_has_no_secrets() {
    let text = "cluster: {name: a}\nnode: {name: b}\nstonith:\n  levels: [webhook, pdu]\n  webhook:\n    \
                fence_url: 'https://x.example/hush'\n    status_url: 'https://x.example/?key=hush'\n    \
                headers: {X-Auth-Key: hush, Authorization: hush}\n    body_template: hush\n  fence_agents:\n    \
                pdu: {agent: fence_apc_snmp, options: {ip: 10.0.0.9, community: hush}}\n";
    let shared = crate::check(text, &crate::Context::default()).config.unwrap().shared;
    let changes = Shared::default().changes_to(&shared);
    let reported = serde_json::to_string(&changes.iter().map(Change::report).collect::<Vec<_>>()).unwrap();
    assert!(reported.contains("10.0.0.9") && reported.contains("X-Auth-Key"), "{reported}");
    assert!(!reported.contains("hush"), "{reported}");
    let webhook = shared.stonith.webhook.unwrap();
    assert!(!format!("{webhook:?}").contains("hush"));
}

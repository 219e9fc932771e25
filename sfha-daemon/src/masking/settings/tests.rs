use sfha_config::{Context, EXAMPLE};

use super::*;

fn redacted(text: &str, format: Format) -> String {
    Values::default().redact(text, format)
}

#[test]
fn only_the_values_of_public_settings_are_shown() {
    for (text, stays) in [
        ("health_checks: [{name: db, command: [/usr/bin/mysqladmin, -phush, ping]}]", "/usr/bin/mysqladmin"),
        ("command: [/bin/x, 4711, {name: hush}, /hush]", "/bin/x"),
        ("command: /usr/bin/mysqladmin -phush", "command"),
        ("url: https://me:hush@web:8443/hush?pw=hush", "https://(hidden)@web:8443/(hidden)"),
        ("target: http://web?hush", "http://web/(hidden)"),
        ("url: http://me:hush/hush@web/", "http://(hidden)"),
        ("url: http://web/?mail=me@hush", "http://(hidden)"),
        ("services: [{name: db, parameters: {name: hush, pin: 4711}}]", "pin"),
        ("stonith: {nodes: {node1: {options: {ip: hush}, agents: {ipmi: {user: hush}}}}}", "ipmi"),
        ("stonith: {proxmox: {token_id: a@pam!b, token_secret: 4711}}", "a@pam!b"),
        ("stonith: {webhook: {fence_url: 'https://hush/', headers: {host: hush}, timeout: 9s}}", "9s"),
        ("hooks: [{name: chat, webhook: 'https://x/hush', body_template: hush}]", "chat"),
        ("providers: {ovh: {api_url: 'https://x/hush', token_file: /etc/t, new: hush}}", "/etc/t"),
        ("name: prod # hush\n# token_secret: hush", "prod"),
        ("a_later_setting: [hush, !tag hush]", "a_later_setting"),
        ("proxmox: {token_secret:hush, password hush, pass: a,hush, pve_node: pve}", "pve"),
        ("name: prod\ncommand: [/bin/x, hush\nvips: [", "cannot be parsed, line"),
    ] {
        let shown = redacted(text, Format::Yaml);
        assert!(
            !shown.contains("hush") && !shown.contains("4711") && shown.contains(stays),
            "{text}: {shown}"
        );
    }
}

#[test]
fn the_state_keeps_its_numbers_and_names() {
    let state = r#"{"epoch": 7, "services": {"options": {"unit": "db.service", "parameters": {"pw": "hush"}}},
        "checks": {"db": {"probe": {"type": "program", "command": ["/bin/x", "hush"]}}},
        "stonith": {"agents": {"ipmi": {"program": "fence_ipmilan", "parameters": {"ip": "hush"}}}},
        "corosync": {"certificate": {"private_key": "hush"}}}"#;
    let shown = redacted(state, Format::Json);
    assert!(!shown.contains("hush"), "{shown}");
    for stays in ["\"epoch\": 7", "db.service", "/bin/x", "fence_ipmilan"] {
        assert!(shown.contains(stays), "{stays} not in {shown}");
    }
}

/// A new key of `config.yml` has to be listed as public, or here.
#[test]
fn every_key_of_the_example_is_either_public_or_hidden_on_purpose() {
    let config = sfha_config::check(EXAMPLE, &Context::default()).config.unwrap();
    let state = serde_json::json!({
        "vips": config.shared.vips, "checks": config.shared.checks, "stonith": config.shared.stonith,
        "constraints": config.shared.constraints, "services": {"nginx": config.shared.services["nginx"].service},
    });
    let mut values = Values::default();
    values.redact(EXAMPLE, Format::Yaml);
    values.redact(&state.to_string(), Format::Json);
    assert_eq!(
        values.hidden().collect::<Vec<_>>().join(" "),
        "--quick /srv 1 192.168.1.21 http://127.0.0.1/health https://chat.example.com/hooks/sfha ok onoff welcome"
    );
    let keys = sfha_config::sections().into_iter().flat_map(|(_, keys)| keys).map(|key| key.name);
    let secret = keys.filter(|key| sfha_config::secret_names::is_secret_key(key));
    assert_eq!(secret.filter(|key| is_public(key)).collect::<Vec<_>>(), Vec::<&str>::new());
}

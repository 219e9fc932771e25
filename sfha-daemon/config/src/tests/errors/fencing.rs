//! Errors and warnings in `stonith:`.

use super::*;

#[test]
fn invalid_fencing_levels_and_drivers_are_reported() {
    assert_findings(&[
        ("stonith: {enabled: true, provider: webhook}", &["missing-key stonith.webhook 3:10 name=webhook"]),
        (
            "stonith: {webhook: {fence_url: 'nonsense secret'}}",
            &["bad-url stonith.webhook.fence_url 3:32 value=…"],
        ),
        (
            "stonith: {proxmox: {api_url: 'https://x', token_id: a, token_secret_file: hush}}",
            &["bad-path stonith.proxmox.token_secret_file 3:75 value=…"],
        ),
        ("stonith: {enabled: true}", &["missing-key stonith.provider 3:10 name=provider"]),
        ("stonith: {enabled: true, levels: []}", &["missing-key stonith.provider 3:10 name=provider"]),
        (
            "stonith: {provider: watchdog, levels: [watchdog]}",
            &["conflicting-keys stonith.provider 3:21 name=levels other=provider"],
        ),
        (
            "stonith:\n  levels: [watchdgo, ipmi, watchdog, watchdog]",
            &[
                "not-allowed stonith.levels[0] 4:12 suggestion=watchdog value=watchdgo",
                "not-allowed stonith.levels[1] 4:22 value=ipmi",
                "duplicate-name stonith.levels[3] 4:38 first=4 name=watchdog",
            ],
        ),
        (
            "stonith:\n  enabled: true\n  provider: fence_agents",
            &["missing-key stonith.fence_agents 4:3 name=fence_agents"],
        ),
        (
            "stonith:\n  fence_agents:\n    webhook: {agent: fence_x}\n    ipmi: {agent: reboot}\n    apc: {}",
            &[
                "bad-name stonith.fence_agents 5:5 value=webhook",
                "bad-agent stonith.fence_agents.ipmi.agent 6:19 value=reboot",
                "missing-key stonith.fence_agents.apc.agent 7:5 name=agent",
            ],
        ),
    ]);
}

#[test]
fn invalid_groups_of_fencing_devices_are_reported() {
    let agents = "fence_agents: {a: {agent: fence_x}, b: {agent: fence_x}}";
    let levels = |levels: &str| found(&format!("stonith:\n  {agents}\n  levels: {levels}"));
    assert_eq!(levels("[[a, b], watchdog]"), Vec::<String>::new());
    assert_eq!(levels("[[a, b], a]"), ["duplicate-name stonith.levels[1] 5:20 first=5 name=a"]);
    assert_eq!(levels("[[a, watchdog]]"), ["not-allowed stonith.levels[0][1] 5:16 value=watchdog"]);
    assert_eq!(levels("[[]]"), ["wrong-type stonith.levels[0] 5:12 found=list wanted=text"]);
    assert_eq!(levels("[[a, [b]]]"), ["wrong-type stonith.levels[0][1] 5:16 found=list wanted=text"]);
    assert_findings(&[(
        "stonith:\n  fence_agents: {ipmi: {agent: fence_x}}\n  nodes: {n1: {agents: {impi: {plug: 3}, ipmi: {password: hush}}}}",
        &[
            "unknown-key stonith.nodes.n1.agents.impi 5:25 name=impi suggestion=ipmi",
            "shared-secret stonith.nodes.n1.agents.ipmi 5:48 name=ipmi",
        ],
    )]);
}

#[test]
fn a_webhook_needs_proof_and_a_value_for_each_placeholder() {
    let webhook =
        |rest: &str| format!("stonith:\n  enabled: true\n  provider: webhook\n  webhook: {{{rest}}}");
    let unproven = "nothing-proves-off stonith.webhook 6:12";
    assert_eq!(found(&webhook("fence_url: 'http://x/{{node}}'")), [unproven]);
    assert_eq!(found(&webhook("fence_url: 'http://x', answer_is_proof: true")), Vec::<String>::new());
    let with =
        webhook("fence_url: 'http://{{ip}}', status_url: 'http://{{ip}}', body_template: '{{action}}{{id}}'");
    assert_eq!(
        found(&with),
        [
            "unknown-placeholder stonith.webhook.fence_url 6:12 name=ip",
            "unknown-placeholder stonith.webhook.status_url 6:12 name=ip",
            "unknown-placeholder stonith.webhook.body_template 6:12 name=id",
        ]
    );
    let nodes = "\n  nodes: {n1: {options: {ip: 10.0.0.1, id: 7}}, n2: {options: {ip: 10.0.0.2}}, n3: {levels: [watchdog]}}";
    assert_eq!(
        found(&(with + nodes)),
        ["unknown-placeholder stonith.webhook.body_template 6:12 name=id nodes=n2"]
    );
    let words =
        webhook("fence_url: 'http://x', status_url: 'http://x', on_values: [1, ''], off_values: [0, 1]");
    assert_eq!(
        found(&words),
        [
            "not-allowed stonith.webhook.on_values 6:75 value=",
            "not-allowed stonith.webhook.off_values 6:96 value=1"
        ]
    );
}

#[test]
fn invalid_fencing_settings_are_reported() {
    assert_findings(&[
        (
            "stonith:\n  fence_agents:\n    ipmi: {agent: fence_ipmilan, options: {username: a, password: hush}, options_file: /etc/x}",
            &[
                "conflicting-keys stonith.fence_agents.ipmi.options 5:43 name=options_file other=options",
                "secret-in-file stonith.fence_agents.ipmi.options 5:43 name=options",
            ],
        ),
        (
            "stonith:\n  provider: watchdog\n  watchdog: {device: watchdog, timeout: 1}\n  nodes:\n    node1: {plug: 3, options: {plug: 4, passwd: hush}}",
            &[
                "bad-path stonith.watchdog.device 5:22 value=watchdog",
                "duration-range stonith.watchdog.timeout 5:41 least=2s most=10m value=1",
                "conflicting-keys stonith.nodes.node1.plug 7:19 name=options.plug other=plug",
                "shared-secret stonith.nodes.node1.options 7:31 name=options",
            ],
        ),
        (
            "stonith:\n  provider: proxmox\n  proxmox: {api_urls: ['https://a', nonsense], token_id: a, token_secret_file: /a, fingerprint: AA, ca_file: /b, verify_ssl: false}\n  nodes: {node1: {levels: [watchdog]}, node2: {}}",
            &[
                "bad-url stonith.proxmox.api_urls 5:37 value=…",
                "bad-fingerprint stonith.proxmox.fingerprint 5:97 value=AA",
                "conflicting-keys stonith.proxmox.ca_file 5:110 name=fingerprint other=ca_file",
                "conflicting-keys stonith.proxmox.verify_ssl 5:126 name=fingerprint other=verify_ssl",
                "missing-key stonith.nodes.node2.vmid 6:40 name=vmid",
            ],
        ),
        (
            "stonith:\n  provider: proxmox\n  proxmox: {api_url: 'https://a', token_id: a, token_secret_file: /a, fingerprint: [AA, [b]]}",
            &[
                "bad-fingerprint stonith.proxmox.fingerprint[0] 5:85 value=AA",
                "wrong-type stonith.proxmox.fingerprint[1] 5:89 found=list wanted=text",
            ],
        ),
        (
            "stonith: {on_stop_failure: reboot, test_interval: soon, safety: {attempts: 0, backoff: 0, power_on: 1}}",
            &[
                "not-allowed stonith.on_stop_failure 3:28 value=reboot",
                "bad-duration stonith.test_interval 3:51 value=soon",
                "out-of-range stonith.safety.attempts 3:76 least=1 most=100 value=0",
                "duration-range stonith.safety.backoff 3:88 least=100ms most=1day value=0",
                "wrong-type stonith.safety.power_on 3:101 found=number wanted=bool",
            ],
        ),
    ]);
}

#[test]
fn a_watchdog_timeout_that_would_reset_healthy_machines_is_reported() {
    let file = |timeout: &str, stop: &str, level: &str| {
        format!(
            "cluster: {{name: c}}\nnode: {{name: n1}}\nservices:\n  - {{name: db, restarts: 2, stop_timeout: {stop}}}\n\
             stonith:\n  enabled: true\n  levels: [{level}]\n  watchdog: {{timeout: {timeout}}}\n  webhook: \
             {{fence_url: \"https://x/{{{{node}}}}\", status_url: \"https://x\"}}\n"
        )
    };
    let found = |timeout: &str, stop: &str, level: &str| {
        let checked = check(&file(timeout, stop, level), &Context::default());
        assert!(checked.valid().is_some(), "{:?}", checked.findings);
        format_findings(&checked.findings)
    };
    assert_eq!(found("20s", "10s", "watchdog"), [] as [&str; 0]);
    assert_eq!(
        found("19s", "10s", "watchdog"),
        ["watchdog-before-stop stonith.watchdog.timeout 8:13 least=20 name=db seconds=19 stop=10"]
    );
    assert_eq!(found("9s", "1s", "webhook"), [] as [&str; 0], "no node uses its watchdog");
    let short = found("9s", "1s", "webhook, watchdog");
    assert_eq!(short[0], "watchdog-short stonith.watchdog.timeout 8:13 least=10 seconds=9");
}

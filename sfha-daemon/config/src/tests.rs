use proptest::prelude::*;
use serde_json::json;
use sfha_core::config::fencing_settings::{Level, Trust};
use sfha_core::config::resources::{Constraint, Elsewhere, Gateway, HealthCheck, Probe};
use sfha_proto::config::FindingCode;

use super::*;
use crate::stonith::PROXMOX_SECRET;

mod errors;
mod exported;
mod for_all_nodes;
mod forms;
mod limits;
mod settings;
mod spellings;

const HEAD: &str = "cluster: {name: prod}\nnode: {name: node1}\n";

/// The findings of a file with `rest` after `HEAD`, as `code key line:column details`.
fn found(rest: &str) -> Vec<String> {
    format_findings(&check(&format!("{HEAD}{rest}"), &Context::default()).findings)
}

/// The content of a valid file with `rest` after `HEAD`.
#[track_caller]
fn shared_of(rest: &str) -> Shared {
    let checked = check(&format!("{HEAD}{rest}"), &Context::default());
    assert_eq!(checked.errors().next(), None);
    checked.config.unwrap().shared
}

fn format_findings(findings: &[Finding]) -> Vec<String> {
    let one = |finding: &Finding| {
        let code = serde_json::to_value(finding.code).unwrap();
        let details: Vec<String> = finding
            .details
            .iter()
            .filter(|(name, _)| name.as_str() != "allowed")
            .map(|(name, value)| {
                format!("{name}={}", value.as_str().map_or(value.to_string(), str::to_owned))
            })
            .collect();
        let place = format!("{}:{}", finding.line, finding.column);
        let parts = [code.as_str().unwrap(), &finding.key, &place, &details.join(" ")];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
    };
    findings.iter().map(one).collect()
}

#[test]
fn the_example_has_no_findings() {
    let checked = check(EXAMPLE, &Context::default()).in_file(0o600);
    assert_eq!(format_findings(&checked.findings), Vec::<String>::new());
    let config = checked.valid().unwrap();
    assert_eq!(
        (config.cluster.as_str(), config.node.as_str(), config.priority),
        ("prod", "node1", Some(100))
    );
    let nginx = &config.shared.services["nginx"];
    assert_eq!((nginx.service.restarts, nginx.service.failure_expiry_s), (2, 600));
    assert_eq!(nginx.check.as_ref().unwrap().start_grace_ms, 10_000);
    assert_eq!(config.shared.stonith.nodes["node2"].vmid, Some(211));
}

#[test]
fn what_a_vip_needs_is_read_with_names_as_ip_link_prints_them() {
    let read = |vip: &str| {
        let text = format!("{HEAD}vips: [{{name: a, ip: 10.0.0.9, {vip}}}]\n");
        check(&text, &Context::default()).valid().unwrap().shared.vips["a"].clone()
    };
    let vip = read("interface: eth0@if5, track: [eth1@if7, eth0, eth1, br-lan], gateway: auto");
    assert_eq!((vip.interface.as_deref(), vip.gateway), (Some("eth0"), Some(Gateway::Auto)));
    assert_eq!(vip.track, ["eth1", "br-lan"]);
    let address = "10.0.0.1".parse().unwrap();
    assert_eq!(read("gateway: 10.0.0.1").gateway, Some(Gateway::Address(address)));
    for (wrong, finding) in [
        ("track: [eth/1]", "bad-interface vips[0].track 3:40 value=eth/1"),
        ("gateway: default", "bad-gateway vips[0].gateway 3:41 value=default"),
        ("gateway: 10.0.0.9", "bad-gateway vips[0].gateway 3:41 value=10.0.0.9"),
    ] {
        assert_eq!(found(&format!("vips: [{{name: a, ip: 10.0.0.9, {wrong}}}]")), [finding]);
    }
}

/// Including keys in comments, which have to be valid when their comment sign is removed.
#[test]
fn the_example_contains_every_key() {
    let mut missing = Vec::new();
    let sections = sections();
    // It does not show all providers.
    for (map, keys) in sections.iter().filter(|(map, _)| !map.starts_with("providers")) {
        for key in keys.iter().map(|key| key.name) {
            let shown = EXAMPLE.lines().any(|line| {
                line.trim_start()
                    .trim_start_matches("- ")
                    .trim_start_matches("# ")
                    .trim_start()
                    .starts_with(&format!("{key}:"))
            });
            if !shown {
                missing.push(format!("{map}.{key}"));
            }
        }
    }
    assert_eq!(missing, Vec::<String>::new());
    let without_signs: Vec<String> = EXAMPLE
        .lines()
        .map(|line| {
            let sign = line.trim_start().strip_prefix("# ").filter(|rest| {
                let key = rest.trim_start().split(':').next().unwrap();
                sections.iter().flat_map(|(_, keys)| keys).any(|it| it.name == key)
                    || ["Content-Type"].contains(&key)
            });
            match sign {
                Some(rest) => format!("{}{rest}", &line[..line.len() - line.trim_start().len()]),
                None => line.to_owned(),
            }
        })
        .collect();
    let checked = check(&without_signs.join("\n"), &Context::default());
    assert!(
        checked.findings.iter().all(|finding| finding.code != FindingCode::UnknownKey),
        "{:?}",
        format_findings(&checked.findings)
    );
    assert!(checked.config.is_some());
}

/// The file that the original program ships.
const ORIGINAL: &str = r#"
cluster:
  name: mon-cluster
  quorum_required: false
  failover_delay_ms: 3000
  poll_interval_ms: 2000
node:
  name: node1
  priority: 100
vips:
  - name: vip-main
    ip: 192.168.1.250/25
    interface: eth0
  - {name: second, ip: 192.168.1.251}
services:
  - name: nginx
    type: systemd
    unit: nginx
    critical: true
    restart_service: true
    healthcheck:
      type: http
      target: "http://127.0.0.1/health"
      interval_ms: 4000
      failures_before_unhealthy: 4
constraints:
  - {type: colocation, resource: nginx, with: vip-main}
  - {type: order, first: vip-main, then: nginx}
health_checks:
  - name: ssh
    type: tcp
    target: 127.0.0.1:22
    interval: 15
    critical: true
    restart_service: ssh
stonith:
  enabled: true
  provider: proxmox
  proxmox:
    api_url: https://proxmox:8006
    token_id: root@pam!sfha
    token_secret: hush
    verify_ssl: false
    pve_node: pve01
  nodes:
    node1: {type: lxc, vmid: 210}
logging:
  level: info
"#;

#[test]
fn a_file_of_the_original_program_is_accepted_with_warnings() {
    let checked = check(ORIGINAL, &Context::default());
    assert_eq!(
        format_findings(&checked.findings),
        [
            "quorum-always cluster.quorum_required 4:20",
            "ignored cluster.failover_delay_ms 5:22 name=failover_delay_ms",
            "ignored cluster.poll_interval_ms 6:21 name=poll_interval_ms",
            "secret-in-file stonith.proxmox.token_secret 42:19 name=token_secret",
            "unverified stonith.proxmox.verify_ssl 43:17",
        ]
    );
    let config = checked.valid().unwrap();
    let shared = &config.shared;
    assert_eq!(shared.vips["vip-main"].address.to_string(), "192.168.1.250/25");
    assert_eq!(shared.vips["second"].address.to_string(), "192.168.1.251/24");
    let nginx = &shared.services["nginx"];
    assert_eq!((nginx.service.unit.as_str(), nginx.service.restarts), ("nginx.service", 1));
    let check = nginx.check.as_ref().unwrap();
    assert_eq!((check.interval_ms, check.timeout_ms, check.fall, check.rise), (4000, 2000, 4, 2));
    assert!(matches!(&check.probe, Probe::Http { url, .. } if url == "http://127.0.0.1/health"));
    let ssh = &shared.checks["ssh"];
    assert_eq!((ssh.interval_ms, ssh.timeout_ms, ssh.critical), (15_000, 5000, true));
    assert_eq!(ssh.restart_unit.as_deref(), Some("ssh.service"));
    assert_eq!(shared.constraints.len(), 2);
    let stonith = &config.shared.stonith;
    assert!(stonith.enabled && stonith.levels == [Level::Proxmox]);
    let proxmox = stonith.proxmox.as_ref().unwrap();
    assert_eq!((&proxmox.trust, proxmox.host.as_deref()), (&Trust::Any, Some("pve01")));
    // The secret is not shared with other nodes.
    assert_eq!(proxmox.token_secret_file.to_str(), Some(PROXMOX_SECRET));
    assert_eq!(config.secrets.0[PROXMOX_SECRET].reveal(), "hush");
    assert!(!serde_json::to_string(shared).unwrap().contains("hush"));
    assert!(!format!("{config:?}").contains("hush"));
    assert!(!serde_json::to_string(&checked.findings).unwrap().contains("hush"));
}

#[test]
fn a_failure_has_the_position_of_the_first_error_and_all_findings() {
    let checked = check("cluster: {name: prod}\nnode: {nam: a}\n", &Context::default());
    let failure = checked.failure("/x.yml").unwrap();
    assert_eq!(failure.details["path"], "/x.yml");
    assert_eq!((failure.details["line"].clone(), failure.details["column"].clone()), (json!(2), json!(7)));
    assert_eq!(failure.details["reason"], "node.name: missing-key");
    assert_eq!(failure.details["findings"].as_array().unwrap().len(), 2);
    assert!(check(EXAMPLE, &Context::default()).failure("x").is_none());
}

#[test]
fn all_notations_of_values_are_read() {
    let text = "services:\n- {name: a, unit: x@1.timer, elsewhere: report, stop_timeout_ms: 1500, failure_expiry: 1h 30m, cut_off_timeout: 2500ms}\n\
                - {name: 'true', prefer: [\"node2\"]}\nhealth_checks:\n- {name: t, target: '[fd00::1]:80', service: a, start_grace: 0}\n\
                constraints:\n- {type: order, first: a, then: 'true'}\n";
    let checked = check(&format!("{HEAD}{text}"), &Context::default());
    let shared =
        &checked.valid().unwrap_or_else(|| panic!("{:?}", format_findings(&checked.findings))).shared;
    let a = &shared.services["a"].service;
    assert_eq!((a.unit.as_str(), a.elsewhere), ("x@1.timer", Elsewhere::Report));
    assert_eq!((a.stop_timeout_ms, a.failure_expiry_s, a.cut_off_timeout_ms), (1500, 5400, 2500));
    assert_eq!(shared.services["true"].service.prefer, ["node2"]);
    assert_eq!(shared.checks["t"].service.as_deref(), Some("a"));
    let order = Constraint::Order { first: "a".into(), then: "true".into() };
    assert!(shared.constraints.contains(&order));
}

#[test]
fn write_access_is_a_warning_and_leaves_the_file_valid() {
    let text = "access: {write: [root, alice, '@ops']}\n";
    assert_eq!(found(text), ["write-is-root access.write 3:17 names=alice, @ops"]);
    assert!(check(&format!("{HEAD}{text}"), &Context::default()).strict().valid().is_some());
    assert_eq!(found("access: {read: [alice], write: [root]}\n"), Vec::<String>::new());
}

#[test]
fn settings_of_this_node_alone_are_read() {
    let text = "access: {read: [alice, '@ops'], write: []}\nmetrics: {listen: '[::1]:9777'}\nhooks:\n\
                - {name: a, on: [vip-moved], program: [/bin/x, y], user: ops, timeout: 500ms, retries: 0, everywhere: true}\n\
                - {name: b, webhook: 'https://x.example/hush', headers_file: /h}\n";
    let checked = check(&format!("{HEAD}{text}"), &Context::default());
    let local = &checked.valid().unwrap_or_else(|| panic!("{:?}", format_findings(&checked.findings))).local;
    let who = vec![local::Principal::User("alice".into()), local::Principal::Group("ops".into())];
    assert_eq!(local.access, local::Access { read: Some(who), ..local::Access::default() });
    assert_eq!(local.metrics, Some(local::Listen::Address("[::1]:9777".parse().unwrap())));
    let (program, webhook) = (&local.hooks[0], &local.hooks[1]);
    assert_eq!(
        program.target,
        local::HookTarget::Program { command: vec!["/bin/x".into(), "y".into()], user: Some("ops".into()) }
    );
    assert_eq!((program.timeout_ms, program.retries, program.everywhere), (500, 0, true));
    assert!(program.on.as_ref().is_some_and(|on| on.len() == 1) && webhook.on.is_none());
    assert!(!format!("{webhook:?}").contains("hush"), "a URL may be a secret: {webhook:?}");
    let nothing = check(HEAD, &Context::default());
    assert_eq!(nothing.valid().unwrap().local, local::Local::default());
}

#[test]
fn a_secret_in_the_file_is_reported_only_if_others_can_read_it() {
    let text = format!(
        "{HEAD}hooks:\n- {{name: a, webhook: 'https://x.example/hush'}}\n- {{name: b, webhook: 'https://x.example'}}\n"
    );
    let in_file = |mode| check(&text, &Context::default()).in_file(mode).findings;
    let found = in_file(0o644);
    assert_eq!(format_findings(&found), ["secret-in-file hooks[0].webhook 4:22 name=webhook"]);
    assert!(!serde_json::to_string(&found).unwrap().contains("hush"));
    assert_eq!(in_file(0o640), []);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn no_text_causes_a_panic(text in "\\PC{0,200}") {
        let _ = check(&text, &Context::default());
    }

    /// Damages a valid file: removes a part of it and inserts some characters.
    #[test]
    fn no_damaged_file_causes_a_panic(at in 0usize..7000, lost in 0usize..60, put in "[\\[\\]{}:,\\-#&*!|>'\"%@`\\n\\t a]{0,6}") {
        let cut: String = EXAMPLE.chars().take(at).chain(put.chars()).chain(EXAMPLE.chars().skip(at + lost)).collect();
        let _ = check(&cut, &Context::default());
        let _ = edit::edit(&cut, &Shared::default().changes_to(&check(EXAMPLE, &Context::default()).config.unwrap().shared));
    }
}

#[test]
fn an_agent_checks_its_service_unless_the_file_says_otherwise() {
    let read = |rest: &str| {
        let service = "name: fs, type: ocf, agent: 'ocf:heartbeat:Filesystem', critical: true";
        let text =
            format!("{HEAD}services: [{{{service}, parameters: {{device: /dev/x, fast_stop: 1}}{rest}}}]\n");
        check(&text, &Context::default()).valid().unwrap().shared.services["fs"].clone()
    };
    let managed = read("");
    assert_eq!(managed.service.unit, "ocf:heartbeat:Filesystem@fs.service");
    assert_eq!(managed.service.parameters["fast_stop"], "1");
    let monitor = managed.check.unwrap();
    assert_eq!(monitor.probe, Probe::Ocf { unit: managed.service.unit });
    assert_eq!((monitor.service.as_deref(), monitor.fall), (Some("fs"), 1));
    let slower = read(", healthcheck: {type: ocf, interval: 1m}").check.unwrap();
    assert_eq!(slower, HealthCheck { interval_ms: 60_000, ..monitor });
    let other = read(", healthcheck: {type: tcp, target: 'h:1'}").check.unwrap();
    assert_eq!(other.probe.kind(), "tcp");
}

//! The file of `sfha config-export`.

use sfha_proto::config::FindingCode;

use super::shared_of;
use crate::{Context, EXAMPLE, Shared, check, check_if_shared, check_shared, export};

const ALL_KINDS: &str = "
corosync: {qdevice: {host: 192.0.2.9}}
vips:
  - {name: web, ip: 10.0.0.9, check: 'http://127.0.0.1/?key=hush1'}
  - {name: far, ip: 203.0.113.7, via: webhook}
providers: {webhook: {assign_url: 'https://x.example/hush2', holder_url: 'https://x.example/hush3'}}
services:
  - {name: app, with: web, standby_unit: other, check: 'tcp:[::1]:80'}
  - {name: wiki, unit: 'compose:/srv/my wiki', replicas: {driver: volume, folders: [/srv/my wiki], size: 3G}}
  - {name: fs, unit: ocf:heartbeat:Filesystem, parameters: {device: /dev/a, passwd: hush4, options: 'ro,pass=hush5'}}
  - {name: db, unit: postgresql:15/main, replicas: {source: n, options: {port: 5433}, async: [m]}}
  - {name: cache, unit: redis:default}
  - {name: own, replicas: {driver: /bin/own, options: {token: hush6}}}
health_checks: [{name: sql, type: program, command: [/bin/mysqladmin, -phush7]}]
constraints: [{apart: [db, cache]}]
stonith:
  levels: [webhook, pdu]
  webhook: {fence_url: 'https://x.example/hush8', headers: {X-Id: hush9, Authorization: hush}, body_template: hush10}
  fence_agents: {pdu: {agent: fence_apc_snmp, options: {ip: 10.0.0.8, community: hush11}}}
";

#[test]
fn applied_again_it_changes_nothing() {
    let context = Context::default();
    for shared in [shared_of(ALL_KINDS), check(EXAMPLE, &context).config.unwrap().shared, Shared::default()] {
        let text = export("prod", &shared).text;
        assert_eq!(check_if_shared(&text, &context).unwrap().strict().errors().next(), None, "{text}");
        let checked = check_shared(&text, &context, &shared).strict();
        assert_eq!(checked.valid().unwrap().shared, shared);
        assert_eq!(checked.warnings().find(|it| it.code == FindingCode::SecretInFile), None);
    }
}

#[test]
fn secrets_are_neither_exported_nor_reported_as_changes() {
    let exported = export("prod", &shared_of(ALL_KINDS));
    assert!(
        exported.masked.len() == 11 && exported.masked.contains(&"services[fs].parameters.passwd".into())
    );
    let changes =
        Vec::from_iter(Shared::default().changes_to(&shared_of(ALL_KINDS)).iter().map(|it| it.report()));
    for text in [exported.text, format!("{changes:?}")] {
        assert!(text.contains("/dev/a") && !text.contains("hush"), "{text}");
    }
}

#[test]
fn a_mask_without_its_secret_is_refused() {
    let (shared, context) = (shared_of(ALL_KINDS), Context::default());
    let text = export("prod", &shared).text;
    for (checked, count) in [
        (check_shared(&text, &context, &Shared::default()), 11),
        (check_shared(&text.replace("name: fs", "name: disk"), &context, &shared), 2),
        (check(&format!("node: {{name: n}}\n{text}"), &context), 11),
    ] {
        assert_eq!(Vec::from_iter(checked.errors().map(|it| it.code)), vec![FindingCode::Masked; count]);
    }
}

//! Errors and warnings with their codes and positions.

use super::*;

mod fencing;

#[test]
fn all_errors_are_reported_at_once_with_their_positions() {
    let text = "\
vipz: []
vips:
  - name: web
    ip: 10.0.0.300
    cidr: many
    intreface: eth0
  - name: web
    ip: 10.0.0.2
    name: web
services:
  - name: nginx
    unit: n ginx
    critical: maybe
    start_timeout: soon
    restarts: -1
  - {name: other, elsewhere: stopp, stop_timeout: 90000000, cut_off_timeout: 500ms}
health_checks: none
constraints:
  - {type: order, first: wbe, then: nginx}
  - {type: colocation, first: web}
  - {type: anti}
";
    assert_eq!(
        found(text),
        [
            "unknown-key vipz 3:1 name=vipz suggestion=vips",
            "bad-address vips[0].ip 6:9 value=10.0.0.300",
            "unknown-key vips[0].intreface 8:5 name=intreface suggestion=interface",
            "duplicate-name vips 9:11 first=5 name=web",
            "duplicate-key vips[1].name 11:5 first=9 name=name",
            "bad-unit services[0].unit 14:11 value=n ginx",
            "wrong-type services[0].critical 15:15 found=text wanted=bool",
            "bad-duration services[0].start_timeout 16:20 value=soon",
            "out-of-range services[0].restarts 17:15 least=0 most=1000 value=-1",
            "not-allowed services[1].elsewhere 18:30 suggestion=stop value=stopp",
            "duration-range services[1].stop_timeout 18:51 least=100ms most=10m value=90000000",
            "duration-range services[1].cut_off_timeout 18:78 least=1s most=10m value=500ms",
            "wrong-type health_checks 19:16 found=text wanted=list",
            "unknown-resource constraints 21:26 name=wbe suggestion=web",
            "missing-key constraints[1].resource 22:5 name=resource",
            "missing-key constraints[1].with 22:5 name=with",
            "not-for-type constraints[1].first 22:31 kind=colocation name=first",
            "not-allowed constraints[2].type 23:12 value=anti",
        ]
    );
}

type Cases<'a> = &'a [(&'a str, &'a [&'a str])];

/// Compares the findings for each text.
fn assert_findings(cases: Cases<'_>) {
    for (rest, wanted) in cases {
        assert_eq!(found(rest), *wanted, "{rest}");
    }
}

#[test]
fn unsupported_yaml_is_reported() {
    assert_findings(&[
        ("vips: [", &["syntax 4:1 cause=while parsing a node, did not find expected node content"]),
        ("vips:\n\t- name: a\n", &["tab 4:1"]),
        ("vips: &a []\nservices: *a\n", &["alias 3:7", "alias 4:11"]),
        ("vips: !!seq []\n", &["tag 3:7"]),
        ("---\nx: 1\n", &["second-document 3:1"]),
        ("vips: [[[[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]]]]\n", &["too-deep 3:22 limit=16"]),
    ]);
}

#[test]
fn invalid_vips_are_reported() {
    assert_findings(&[
        ("vips: [{name: a, ip: 10.0.0.0/24}]", &["not-a-host vips[0].ip 3:22 value=10.0.0.0/24"]),
        ("vips: [{name: a, ip: 127.0.0.1}]", &["not-a-host vips[0].ip 3:22 value=127.0.0.1"]),
        ("vips: [{name: a, ip: 10.0.0.1/33}]", &["bad-address vips[0].ip 3:22 value=10.0.0.1/33"]),
        (
            "vips: [{name: a, ip: 10.0.0.1, cidr: 33}]",
            &["out-of-range vips[0].cidr 3:38 least=0 most=32 value=33"],
        ),
        ("vips: [{name: a b, ip: 10.0.0.1}]", &["bad-name vips[0].name 3:15 value=a b"]),
        (
            "vips: [{name: a, ip: 10.0.0.1, interface: a/b}]",
            &["bad-interface vips[0].interface 3:43 value=a/b"],
        ),
        (
            "vips: [{name: a, ip: 10.0.0.1}, {name: b, ip: 10.0.0.1/16}]",
            &["duplicate-address vips 3:40 first=3 value=10.0.0.1"],
        ),
        (
            "vips: [{name: a, ip: 10.0.0.1, prefer: [n, n]}]",
            &["duplicate-name vips[0].prefer 3:44 first=3 name=n"],
        ),
    ]);
}

#[test]
fn invalid_checks_of_vips_are_reported() {
    assert_findings(&[
        (
            "vips: [{name: a, ip: 10.0.0.1, check: {type: http, url: 'ftp://x/'}}]",
            &["bad-url vips[0].check.url 3:57 value=ftp://x/"],
        ),
        (
            "vips: [{name: a, ip: 10.0.0.1, check: {target: 'x:1', critical: true}}]",
            &["unknown-key vips[0].check.critical 3:55 name=critical"],
        ),
        (
            "vips: [{name: a, ip: 10.0.0.1, routes: [default, default via fe80::1]}]",
            &["bad-route vips[0].routes 3:50 value=default via fe80::1"],
        ),
        (
            "vips: [{name: a, ip: 10.0.0.1, label: eth0:web-server-1}]",
            &["bad-name vips[0].label 3:39 value=eth0:web-server-1"],
        ),
        (
            "vips: [{name: a, ip: 10.0.0.1, when_unhealthy: stay}]",
            &["not-allowed vips[0].when_unhealthy 3:48 value=stay"],
        ),
        // The own check of a VIP has its name.
        (
            "vips: [{name: a, ip: 10.0.0.1, check: {target: 'x:1'}}]\nhealth_checks: [{name: a, target: 'x:1'}]",
            &["duplicate-name health_checks 4:24 first=3 name=a"],
        ),
        (
            "vips: [{name: web, ip: 10.0.0.1}]\nhealth_checks: [{name: a, target: 'x:1', vip: wbe}]",
            &["unknown-resource health_checks[0].vip 4:47 name=wbe suggestion=web"],
        ),
        (
            "vips: [{name: a, ip: 10.0.0.1}]\nservices: [{name: b}]\n\
             health_checks: [{name: a, target: 'x:1', vip: a, service: b}]",
            &["conflicting-keys health_checks[0].vip 5:47 name=service other=vip"],
        ),
    ]);
}

#[test]
fn invalid_services_checks_and_constraints_are_reported() {
    assert_findings(&[
        (
            "services: [{name: a}, {name: b, unit: a}]",
            &["duplicate-unit services 3:30 first=3 value=a.service"],
        ),
        (
            "services: [{name: a, standby_unit: b}, {name: b}]",
            &["duplicate-unit services 3:47 first=3 value=b.service"],
        ),
        ("services: [{name: a, standby_unit: a b}]", &["bad-unit services[0].standby_unit 3:36 value=a b"]),
        (
            "services: [{name: a, replicas: {driver: pg}}]",
            &["bad-driver services[0].replicas.driver 3:41 value=pg"],
        ),
        (
            "services: [{name: a, replicas: {driver: postgresql}}]",
            &["bad-replicas services[0].replicas 3:32 parameter=unit value=a.service"],
        ),
        (
            "services: [{name: redis-server, replicas: {driver: redis, min_copies: 2}}]",
            &["bad-replicas services[0].replicas 3:43 parameter=min_copies value=2"],
        ),
        (
            "vips: [{name: a, ip: 10.0.0.1}]\nservices: [{name: a}]",
            &["duplicate-name services 4:19 first=3 name=a"],
        ),
        (
            "services: [{name: a, restarts: 1, restart_service: true}]",
            &["conflicting-keys services[0].restart_service 3:52 name=restarts other=restart_service"],
        ),
        (
            "services: [{name: a, healthcheck: {type: http, url: 'ftp://x/'}}]",
            &["bad-url services[0].healthcheck.url 3:53 value=ftp://x/"],
        ),
        (
            "health_checks: [{name: a, type: http, url: 'http://u:p@x/'}]",
            &["bad-url health_checks[0].url 3:44 value=http://u:p@x/"],
        ),
        ("health_checks: [{name: a, target: 'x:0'}]", &["bad-target health_checks[0].target 3:35 value=x:0"]),
        (
            "health_checks: [{name: a, type: program, command: [x]}]",
            &["bad-path health_checks[0].command 3:52 value=x"],
        ),
        (
            "health_checks: [{name: a, type: program, command: []}]",
            &["empty-command health_checks[0].command 3:51"],
        ),
        (
            "health_checks: [{name: a, target: 'x:1', url: 'http://x'}]",
            &["not-for-type health_checks[0].url 3:47 kind=tcp name=url"],
        ),
        (
            "health_checks: [{name: a, target: 'x:1', service: b}]",
            &["unknown-service health_checks[0].service 3:51 name=b"],
        ),
        (
            "services: [{name: a}]\nconstraints: [{type: order, first: a, then: a}]",
            &["tied-to-itself constraints 4:15 name=a"],
        ),
        (
            "services: [{name: a}, {name: b}]\nconstraints:\n- &x {type: order, first: a, then: b}",
            &["alias 5:3"],
        ),
        (
            "services: [{name: a}, {name: b}]\nconstraints:\n- {type: order, first: a, then: b}\n- {type: order, first: a, then: b}",
            &["duplicate-constraint constraints 6:3 first=5"],
        ),
        (
            "services: [{name: a, with: b}, {name: c, with: [a, c, a]}]",
            &[
                "unknown-resource services[0].with 3:28 name=b suggestion=a",
                "tied-to-itself services[1].with 3:52 name=c",
                "duplicate-name services[1].with 3:55 first=3 name=a",
            ],
        ),
        (
            "services: [{name: a}, {name: b, with: a}]\nconstraints:\n- {group: [a]}\n- {group: [b, a]}\n\
             - {apart: [a, b], ordered: false}",
            &[
                "too-few constraints[0].group 5:11",
                "cycle constraints 6:3 names=a → b → a",
                "apart-together constraints 7:3 name=a other=b",
                "not-for-type constraints[2].ordered 7:28 kind=apart name=ordered",
            ],
        ),
    ]);
}

#[test]
fn invalid_quorum_devices_and_log_levels_are_reported() {
    assert_findings(&[
        ("corosync: {qdevice: {}}", &["missing-key corosync.qdevice.host 3:21 name=host"]),
        (
            "corosync: {qdevice: {host: 'a b', port: 0, algorithm: lsm}}",
            &[
                "bad-host corosync.qdevice.host 3:28 value=a b",
                "out-of-range corosync.qdevice.port 3:41 least=1 most=65535 value=0",
                "not-allowed corosync.qdevice.algorithm 3:55 suggestion=lms value=lsm",
            ],
        ),
        ("logging: {level: loud}", &["not-allowed logging.level 3:18 value=loud"]),
    ]);
}

#[test]
fn a_cycle_of_constraints_is_reported() {
    let text = "services: [{name: a}, {name: b}, {name: c}, {name: d}]\nconstraints:\n\
                - {type: order, first: d, then: a}\n- {type: order, first: a, then: b}\n\
                - {type: order, first: b, then: c}\n- {type: order, first: c, then: a}\n\
                - {type: colocation, resource: a, with: b}\n- {type: colocation, resource: b, with: c}\n";
    assert_eq!(found(text), ["cycle constraints 8:3 names=a → b → c → a"]);
    // The longest possible chain causes no stack overflow.
    let mut long = String::from("services:\n");
    (0..256).for_each(|n| long.push_str(&format!("- {{name: s{n}, restarts: 2}}\n")));
    long.push_str("constraints:\n");
    (0..255).for_each(|n| long.push_str(&format!("- {{type: order, first: s{n}, then: s{}}}\n", n + 1)));
    assert_eq!(found(&long), Vec::<String>::new());
}

#[test]
fn a_file_of_another_cluster_or_node_is_reported() {
    let nodes = ["node1".to_owned(), "node2".to_owned()];
    let context = Context { cluster: Some("prod"), node: Some("node1"), nodes: Some(&nodes), addresses: &[] };
    let text =
        "cluster: {name: test}\nnode: {name: node7}\nvips: [{name: a, ip: 10.0.0.1, prefer: [nod2]}]\n";
    assert_eq!(
        format_findings(&check(text, &context).findings),
        [
            "other-cluster cluster.name 1:17 value=test wanted=prod",
            "other-node node.name 2:14 value=node7 wanted=node1",
            "unknown-node vips[0].prefer 3:41 name=nod2 suggestion=node2",
        ]
    );
}

#[test]
fn empty_and_too_large_files_are_reported() {
    let missing = ["missing-key cluster 1:1 name=cluster", "missing-key node 1:1 name=node"];
    assert_eq!(format_findings(&check("", &Context::default()).findings), missing);
    assert_eq!(format_findings(&check("# only a comment\n", &Context::default()).findings), missing);
    let large = format!("{HEAD}#{}", "x".repeat(MAX_TEXT));
    assert_eq!(
        format_findings(&check(&large, &Context::default()).findings),
        ["too-large 1:1 limit=1048576"]
    );
    let mut many = String::from("vips:\n");
    (0..257)
        .for_each(|n| many.push_str(&format!("- {{name: v{n}, ip: 10.0.{}.{}}}\n", n / 200, n % 200 + 1)));
    assert_eq!(found(&many), ["too-many vips 260:3 limit=256 what=vips"]);
    let flood: String = (0..1000).map(|n| format!("k{n}: 1\n")).collect();
    assert_eq!(check(&flood, &Context::default()).findings.len(), 100);
}
#[test]
fn invalid_settings_of_this_node_alone_are_reported() {
    for (text, wanted) in [
        ("access: {read: alice}", "wrong-type access.read 3:16 found=text wanted=list"),
        ("access: {write: ['a:b']}", "bad-name access.write 3:18 value=a:b"),
        ("metrics: {listen: '9777'}", "bad-listen metrics.listen 3:19 value=9777"),
        ("metrics: {listen: localhost:9777}", "bad-listen metrics.listen 3:19 value=localhost:9777"),
        ("hooks: [{name: a}]", "missing-key hooks[0].program 3:9 name=program"),
        ("hooks: [{name: a, program: [x]}]", "bad-path hooks[0].program 3:29 value=x"),
        ("hooks: [{name: a, program: []}]", "empty-command hooks[0].program 3:28"),
        ("hooks: [{name: a, webhook: hush}]", "bad-url hooks[0].webhook 3:28 value=…"),
        (
            "hooks: [{name: a, program: [/x], webhook: 'http://x'}]",
            "conflicting-keys hooks[0].webhook 3:43 name=program other=webhook",
        ),
        (
            "hooks: [{name: a, program: [/x], on: [vip-move]}]",
            "not-allowed hooks[0].on 3:39 suggestion=vip-moved value=vip-move",
        ),
        (
            "hooks: [{name: a, program: [/x], headers_file: /x}]",
            "not-for-type hooks[0].headers_file 3:48 kind=program name=headers_file",
        ),
        (
            "hooks: [{name: a, webhook: 'http://x', user: ops}]",
            "not-for-type hooks[0].user 3:46 kind=webhook name=user",
        ),
        (
            "hooks: [{name: a, program: [/x], body_template: 'on {{nod}}'}]",
            "bad-placeholder hooks[0].body_template 3:49 name=nod",
        ),
        (
            "hooks: [{name: a, program: [/x], body_template: '{\"text\": {{text}}}'}]",
            "bad-json hooks[0].body_template 3:49 cause=1:10",
        ),
        ("hooks: [{name: a, program: [/x], user: 'a:b'}]", "bad-name hooks[0].user 3:40 value=a:b"),
        (
            "hooks: [{name: a, program: [/x]}, {name: a, program: [/x]}]",
            "duplicate-name hooks[1].name 3:42 first=3 name=a",
        ),
    ] {
        assert_eq!(found(text), [wanted], "{text}");
    }
}

#[test]
fn a_service_without_a_remedy_and_a_check_that_asks_a_vip_cause_warnings() {
    let vip = "vips: [{name: web, ip: 10.0.0.9}, {name: six, ip: 'fd00::9'}]\n";
    let check = |what: &str| format!("{vip}health_checks:\n- {{name: ask, critical: true, {what}}}\n");
    let no_remedy = "no-remedy services[0] 3:19 name=a";
    for (text, wanted) in [
        ("services: [{name: a}]".to_owned(), vec![no_remedy]),
        ("services: [{name: a, critical: false}]".to_owned(), vec![]),
        ("services: [{name: a, restarts: 0}]".to_owned(), vec![]),
        (
            check("type: http, url: 'http://10.0.0.9:80/x'"),
            vec!["asks-vip health_checks 5:10 value=10.0.0.9"],
        ),
        (check("type: http, url: 'https://[fd00::9]'"), vec!["asks-vip health_checks 5:10 value=fd00::9"]),
        (check("target: '[fd00::9]:80'"), vec!["asks-vip health_checks 5:10 value=fd00::9"]),
        (check("target: 10.0.0.8:80"), vec![]),
        (check("target: web:80"), vec![]),
        (
            vip.replace("10.0.0.9}", "10.0.0.9, check: {target: '10.0.0.9:80'}}"),
            vec!["asks-vip vips 3:41 value=10.0.0.9"],
        ),
        // Only displayed: it may well ask the VIP.
        (check("target: 10.0.0.9:80").replace("critical: true", "critical: false"), vec![]),
    ] {
        assert_eq!(found(&text), wanted, "{text}");
    }
}

#[test]
fn a_service_has_a_unit_or_an_agent() {
    assert_findings(&[
        (
            "services: [{name: fs, type: ocf, critical: true}]",
            &["missing-key services[0].agent 3:12 name=agent"],
        ),
        (
            "services: [{name: fs, type: ocf, agent: Filesystem, critical: true}]",
            &["bad-resource-agent services[0].agent 3:41 value=Filesystem"],
        ),
        (
            "services: [{name: fs, type: ocf, agent: 'heartbeat:Filesystem', unit: fs, critical: true}]",
            &["not-for-type services[0].unit 3:71 kind=ocf name=unit"],
        ),
        (
            "services: [{name: fs, parameters: {a: 1}, critical: true}]",
            &["not-for-type services[0].parameters 3:35 kind=systemd name=parameters"],
        ),
        (
            "services: [{name: fs, healthcheck: {type: ocf}, critical: true}]",
            &["not-allowed services[0].healthcheck.type 3:43 value=ocf"],
        ),
        (
            "services:\n  - {name: fs, type: ocf, agent: 'ocf:heartbeat:Dummy', critical: true,\n     \
             parameters: {a b: 1}}",
            &["bad-name services[0].parameters 5:18 value=a b"],
        ),
    ]);
}

//! The command line's spellings in a file.

use super::{found, shared_of};
use crate::{Context, check_shared};

fn service(keys: &str) -> String {
    format!("services: [{{name: a, {keys}}}]")
}

#[test]
fn they_stand_for_the_long_keys_with_the_defaults_of_the_command() {
    for (short, long) in [
        ("unit: compose:/srv/wiki", "type: compose, folder: /srv/wiki"),
        (
            "unit: compose:/srv/a, replicas: {folders: /srv/a}",
            "type: compose, folder: /srv/a, replicas: {driver: volume, folders: /srv/a}",
        ),
        (
            "unit: 'docker:', replicas: {folders: /var/lib/docker}",
            "type: docker, replicas: {driver: volume, folders: /var/lib/docker}",
        ),
        ("unit: ocf:heartbeat:Dummy", "type: ocf, agent: heartbeat:Dummy"),
        ("unit: redis:default", "unit: redis-server, replicas: {driver: redis}"),
        (
            "unit: postgresql:15/main, replicas: {source: n}",
            "unit: postgresql@15-main, replicas: {driver: postgresql, source: n}",
        ),
    ] {
        assert_eq!(
            shared_of(&service(short)),
            shared_of(&service(&format!("{long}, critical: true, restarts: 2")))
        );
        assert_eq!(
            shared_of(&service(&format!("{short}, critical: no, restarts: 0"))),
            shared_of(&service(long))
        );
    }
    assert_eq!(
        shared_of(&service("check: tcp:h:1")),
        shared_of(&service("healthcheck: {target: h:1, start_grace: 1m}"))
    );
}

#[test]
fn a_unit_of_systemd_keeps_its_meaning() {
    for keys in ["unit: redis:a.service", "type: systemd, unit: redis:a"] {
        let read = &shared_of(&service(keys)).services["a"].service;
        assert_eq!((read.unit.as_str(), read.critical, &read.replicas), ("redis:a.service", false, &None));
    }
}

#[test]
fn a_mistake_is_reported_where_it_was_written() {
    for (keys, wanted) in [
        ("unit: compose:wiki", "bad-path services[0].folder 3:28"),
        ("unit: postgresql:main", "bad-replicas services[0].replicas 3:28"),
        ("check: tcp:80", "bad-target services[0].check 3:29"),
        ("check: localhost", "bad-url services[0].check 3:29"),
        ("check: tcp:h:1, healthcheck: {target: h:1}", "conflicting-keys services[0].check 3:29"),
    ] {
        let found = found(&service(keys));
        assert!(found.len() == 1 && found[0].starts_with(wanted), "{found:?}");
    }
}

#[test]
fn a_database_keeps_the_source_and_the_port_that_the_command_found() {
    let current =
        shared_of(&service("unit: postgresql:15/main, replicas: {source: n, options: {port: 5433}}"));
    let checked = check_shared(&service("unit: postgresql:15/main"), &Context::default(), &current);
    assert_eq!(checked.valid().unwrap().shared, current);
}

#[test]
fn another_source_does_not_change_a_service_that_the_cluster_has() {
    let with = |node| service(&format!("replicas: {{driver: volume, folders: /srv/a, source: {node}}}"));
    let current = shared_of(&with("n"));
    assert_eq!(check_shared(&with("m"), &Context::default(), &current).valid().unwrap().shared, current);
}

#[test]
fn the_port_of_the_mesh_is_only_a_warning() {
    assert_eq!(found("mesh: {port: 51820}"), ["ignored mesh.port 3:14 name=port"]);
}

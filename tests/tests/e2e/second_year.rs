//! What changes while a cluster runs: its secrets, the addresses of its nodes, and who wants to reach it.

use std::collections::BTreeSet;
use std::fs;

use serde_json::Value;
use sfha_core::state::token::Token;
use sfha_proto::mesh::PeerState;
use sfha_proto::message::SecretsRotated;
use sfha_tests::cluster::{CLUSTER, Cluster, MAX_WAIT};
use sfha_tests::lab::{LabOptions, wait_until};

use crate::common::{Watched, diagnosis};
use crate::contract::error_code;
use crate::recipes::{follow, on_all, page_at};

/// The cluster's secret and Corosync's key.
fn keys(cluster: &Cluster, node: usize) -> [Vec<u8>; 2] {
    ["etc/sfha/cluster.key", "etc/corosync/authkey"]
        .map(|file| fs::read(cluster.node(node).disk().join(file)).unwrap())
}

/// Waits until these nodes are one cluster, with the same keys, none of which was used before.
fn assert_renewed(cluster: &Cluster, nodes: &[usize], used: &mut BTreeSet<Vec<u8>>) {
    let is_done = |node: &usize| cluster.look(*node).is_some_and(|status| status.rotating_secrets.is_none());
    wait_until("the end of the renewal", 2 * MAX_WAIT, || {
        cluster.agreed(nodes).is_some() && nodes.iter().all(is_done)
    })
    .unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
    let new = keys(cluster, nodes[0]);
    assert!(nodes.iter().all(|node| keys(cluster, *node) == new), "the keys differ");
    assert!(new.into_iter().all(|key| used.insert(key)), "a key is as before");
}

fn journal(cluster: &Cluster, node: usize, unit: &str) -> String {
    cluster.node(node).journal(&["-u", unit, "-o", "cat"]).unwrap()
}

/// On a LAN, where a removed node still reaches Corosync.
#[test]
#[ignore = "needs the lab"]
fn new_secrets_interrupt_nothing_and_the_old_ones_open_nothing() {
    let cluster = Cluster::fresh(LabOptions::unique("renew").nodes(4)).unwrap();
    let _: Value = cluster.ask(0, &["init", "--cluster", CLUSTER]).unwrap();
    for node in 1..4 {
        cluster.join(node, &cluster.token(0).unwrap().token).unwrap();
    }
    let watched = Watched::over(cluster);
    let (cluster, members) = (&watched.cluster, [0, 1, 2]);
    cluster.node(3).cut().unwrap();
    cluster.wait_in_step(&members, MAX_WAIT).unwrap();
    let said = cluster.sfha(0, &["node", "remove", "node4", "--yes"]).unwrap().ok().unwrap();
    assert!(said.contains("sfha rotate-secrets"), "{said}");
    let (token, mut used) = (cluster.token(0).unwrap().token, BTreeSet::from(keys(cluster, 3)));
    let holder = watched.served_by_one_of(&members);

    // Corosync does not wait for a late member when it switches keys, so such a member may leave the ring for a second.
    let corosync = || cluster.unit_pid(holder, "corosync.service").unwrap();
    let (before, moves) = (corosync(), watched.watcher.report().holdings.len());
    let prober = cluster.lab().client().probe(crate::common::vip()).unwrap();
    prober.wait_answered(MAX_WAIT).unwrap();
    let done: SecretsRotated = cluster.ask(1, &["rotate-secrets"]).unwrap();
    assert_eq!((done.away, done.not_renewed), (vec![], vec![]));
    assert_renewed(cluster, &members, &mut used);
    prober.wait_answered_again(MAX_WAIT).unwrap();
    println!("longest silence: {:?}", prober.finish().unwrap().gap);
    assert_eq!(
        (corosync(), watched.watcher.report().holdings.len(), watched.holder()),
        (before, moves, holder)
    );
    let secret = cluster.node(0).read_file("/etc/sfha/cluster.key").unwrap();
    for node in members {
        assert!(!journal(cluster, node, "sfha").contains(secret.trim()));
        assert!(!cluster.node(node).read_file("/var/lib/sfha/state.json").unwrap().contains(secret.trim()));
    }

    // Only this shows that each Corosync has switched: it may lose the lines that it logs during a reload.
    let refusals = |node| journal(cluster, node, "corosync").matches("Unable to decrypt").count();
    let before = members.map(refusals);
    cluster.node(3).boot().unwrap();
    wait_until("the old key to fail on every member", MAX_WAIT, || {
        members.iter().all(|node| refusals(*node) > before[*node])
    })
    .unwrap();
    assert!(!cluster.status(3).unwrap().quorum.quorate && used.contains(&keys(cluster, 3)[0]));
    assert_ne!(keys(cluster, 3), keys(cluster, 0));
    let _: Value = cluster.ask(3, &["leave", "--force", "--yes"]).unwrap();
    let refused = cluster.sfha(3, &["join", &token, "--json"]).unwrap().json().unwrap();
    assert_eq!(error_code(&refused), "token-foreign");
    cluster.join(3, &cluster.token(2).unwrap().token).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    watched.never_two_holders();
}

#[test]
#[ignore = "needs the lab"]
fn a_renewal_ends_well_after_a_power_cut_in_any_stage_and_reaches_nodes_that_were_away() {
    let watched = Watched::new("renew-cut", 3);
    let (cluster, all) = (&watched.cluster, [0, 1, 2]);
    let mut used = BTreeSet::from(keys(cluster, 0));
    // A folder in the place of a file holds node3 in that stage, and the last one needs no file.
    for (stage, file) in [
        ("fetching", "/etc/sfha/cluster.next.key"),
        ("writing", "/etc/corosync/authkey"),
        ("reloading", "/root/none"),
    ] {
        let node3 = cluster.node(2);
        node3.sh(&format!("[ ! -e {file} ] || mv {file} /root/kept; mkdir {file}")).unwrap();
        let freeze = format!(
            "daemon=$(pidof sfhad); until [[ $(</var/lib/sfha/state.json) == *'\"{stage}\"'* ]]; do :; done; kill -STOP $daemon"
        );
        let mut frozen = cluster.node(1).spawn(&["bash", "-c", &freeze]).unwrap();
        let _command = cluster.node(0).spawn(&["sfha", "rotate-secrets"]).unwrap();
        assert_eq!(frozen.wait(MAX_WAIT).unwrap(), Some(0), "{stage}");
        if stage != "reloading" {
            let waits = || cluster.look(0).and_then(|status| status.rotating_secrets);
            wait_until("the status to name node3", MAX_WAIT, || {
                waits().is_some_and(|names| names.contains(&node3.name()))
            })
            .unwrap();
        }
        all.iter().for_each(|node| cluster.node(*node).cut().unwrap());
        let on_disk = node3.disk().join(&file[1..]);
        fs::remove_dir(&on_disk).unwrap();
        drop(fs::rename(node3.disk().join("root/kept"), on_disk));
        cluster.lab().boot_all().unwrap();
        assert_renewed(cluster, &all, &mut used);
    }

    // A node that drops out of the ring during the renewal is not reported as away.
    let crash =
        r#"until [[ $(</var/lib/sfha/state.json) == *'"writing"'* ]]; do :; done; pkill -KILL -x corosync"#;
    let mut crashed = cluster.node(2).spawn(&["bash", "-c", crash]).unwrap();
    assert_eq!(cluster.ask::<SecretsRotated>(0, &["rotate-secrets"]).unwrap().away, [""; 0]);
    assert_eq!(crashed.wait(MAX_WAIT).unwrap(), Some(0));
    assert_renewed(cluster, &all, &mut used);

    cluster.node(2).unplug().unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    assert_eq!(cluster.ask::<SecretsRotated>(0, &["rotate-secrets"]).unwrap().away, ["node3"]);
    cluster.node(2).plug().unwrap();
    assert_renewed(cluster, &all, &mut used);
    cluster.node(0).cut().unwrap();
    cluster.wait_in_step(&[1, 2], MAX_WAIT).unwrap();
    (0..2).for_each(|_| drop(cluster.ask::<SecretsRotated>(1, &["rotate-secrets"]).unwrap()));
    cluster.node(0).boot().unwrap();
    assert_renewed(cluster, &all, &mut used);
    watched.served_by_one_of(&all);
    watched.never_two_holders();
}

#[test]
#[ignore = "needs the lab"]
fn a_new_endpoint_is_set_or_noticed_and_reaches_the_other_nodes_and_new_tokens() {
    let cluster = Cluster::formed("endpoint", 2).unwrap();
    let in_token = || Token::decode(&cluster.token(0).unwrap().token).unwrap().claims.initiator.endpoint;
    let node = cluster.node(0);
    node.sh("sysctl -qw net.ipv4.conf.eth0.promote_secondaries=1; ip addr add 10.77.0.51/24 dev eth0")
        .unwrap();
    let _: Value = cluster.ask(0, &["mesh", "set-endpoint", "10.77.0.51"]).unwrap();
    assert_eq!(in_token(), "10.77.0.51:51820");
    node.sh("ip addr add 10.77.0.52/24 dev eth0; ip addr del 10.77.0.51/24 dev eth0; ip addr del 10.77.0.1/24 dev eth0").unwrap();
    let is_known = |node: usize| {
        cluster.node(node).read_file("/etc/sfha/mesh.yml").unwrap().contains("10.77.0.52:51820")
    };
    wait_until("the new endpoint", 2 * MAX_WAIT, || is_known(0) && is_known(1)).unwrap();
    assert_eq!(in_token(), "10.77.0.52:51820");
}

/// node3 is the laptop, with sfha's WireGuard device.
#[test]
#[ignore = "needs the lab"]
fn a_laptop_reaches_a_vip_in_the_mesh_wherever_it_is() {
    let cluster = Cluster::fresh(LabOptions::unique("laptop").nodes(3)).unwrap();
    let (laptop, nodes) = (cluster.node(2), [0, 1]);
    let token = cluster.init(0).unwrap().token;
    // No node hears node1 yet, and it has no default route.
    let alone: Value = cluster.ask(0, &["mesh", "add-peer", "--name", "phone"]).unwrap();
    assert!(alone["config"].as_str().unwrap().contains("Endpoint=10.77.0.1:51820"));
    cluster.join(1, &token).unwrap();
    let _: Value = cluster.ask(0, &["vip", "add", "db", "10.100.0.50/24"]).unwrap();
    let added: Value = cluster.ask(0, &["mesh", "add-peer", "--name", "laptop"]).unwrap();
    let config = added["config"].as_str().unwrap();
    let connect = |config: &str| {
        laptop.write_file("/root/wg-sfha.conf", config).unwrap();
        laptop
            .sh("systemctl restart sfha-wg; wg-quick strip /root/wg-sfha.conf | wg setconf wg-sfha /dev/stdin
                 ip addr add 10.100.0.253/24 dev wg-sfha; ip link set wg-sfha up")
            .unwrap();
    };
    let reaches = |ip: &str| laptop.exec(&["ping", "-c", "1", "-W", "1", ip]).unwrap().success();
    connect(config);
    for _ in nodes {
        let holder = cluster.wait_active("db", &nodes, MAX_WAIT).unwrap();
        wait_until(&format!("the VIP on {holder}"), MAX_WAIT, || {
            reaches("10.100.0.50") && reaches("10.100.0.2")
        })
        .unwrap();
        let _: Value = cluster.ask(0, &["failover", "db"]).unwrap();
    }

    let warned = cluster.sfha(0, &["mesh", "rotate-keys", "--json"]).unwrap();
    assert!(warned.success() && warned.stderr.contains("laptop"), "{warned:?}");
    let state = || cluster.mesh(0).unwrap().peers.remove(0).state;
    assert_eq!(state(), PeerState::Stale);
    let again: Value = cluster.ask(0, &["mesh", "peer-config", "laptop"]).unwrap();
    let key = config.lines().find(|line| line.starts_with("PrivateKey=")).unwrap();
    connect(&again["config"].as_str().unwrap().replace("PrivateKey=PRIVATE_KEY", key));
    wait_until("the new tunnel", MAX_WAIT, || reaches("10.100.0.50")).unwrap_or_else(|_| panic!("{again}"));
    wait_until("the peer to count as connected", MAX_WAIT, || state() == PeerState::Connected).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_public_proxy_follows_a_vip_in_the_mesh_and_names_follow_the_cluster() {
    let cluster = Cluster::formed("names", 3).unwrap();
    let hosts = |node: usize| cluster.node(node).read_file("/etc/hosts").unwrap();
    let before = [0, 1, 2].map(hosts);
    cluster.lab().client().exec(&["ip", "addr", "add", "192.0.2.250/24", "dev", "eth0"]).unwrap();
    on_all(&cluster, |node| {
        node.sh(&format!("ip addr add 192.0.2.{}/24 dev eth0", node.index() + 1)).unwrap();
        node.sh("mkdir /srv/pages; hostname >/srv/pages/index.html; systemd-run busybox httpd -f -p 8080 -h /srv/pages").unwrap();
    });
    follow(&cluster, "Une adresse publique devant des serveurs à la maison");
    for _ in 0..2 {
        let holder = cluster.node(cluster.wait_active("app", &cluster.all(), MAX_WAIT).unwrap()).name();
        wait_until("a page from home", MAX_WAIT, || page_at(&cluster, "192.0.2.12").contains(&holder))
            .unwrap();
        let _: Value = cluster.ask(0, &["failover", "app"]).unwrap();
    }

    let _: Value = cluster.ask(0, &["mesh", "hosts", "on"]).unwrap();
    let resolves = |node: usize, name: &str, ip: &str| {
        let found =
            || cluster.node(node).exec(&["getent", "hosts", &format!("{name}.{CLUSTER}.internal")]).unwrap();
        wait_until(name, MAX_WAIT, || {
            hosts(node).contains(&format!("{name}.")) && found().stdout.starts_with(ip)
        })
        .unwrap();
    };
    cluster.all().into_iter().for_each(|node| resolves(node, "node2", "10.100.0.2"));
    resolves(1, "app", "10.100.0.60");
    cluster.node(1).sh("grep -v sfha /etc/hosts >/etc/hosts.new; mv /etc/hosts.new /etc/hosts").unwrap();
    resolves(1, "app", "10.100.0.60");
    assert!(diagnosis(&cluster, 1, "names-").is_empty());
    cluster.node(1).sh("mount --bind -o ro /etc/hosts /etc/hosts").unwrap();
    let _: Value = cluster.ask(0, &["vip", "remove", "app", "--yes"]).unwrap();
    wait_until("the warning", MAX_WAIT, || diagnosis(&cluster, 1, "names-") == ["names-outdated"]).unwrap();
    cluster.node(1).sh("umount --lazy /etc/hosts").unwrap();
    let _: Value = cluster.ask(2, &["leave", "--yes"]).unwrap();
    wait_until("the names to follow", MAX_WAIT, || hosts(2) == before[2] && !hosts(0).contains("node3."))
        .unwrap();
    let _: Value = cluster.ask(0, &["mesh", "hosts", "off"]).unwrap();
    wait_until("the files as before", MAX_WAIT, || [0, 1, 2].map(hosts) == before).unwrap();
}

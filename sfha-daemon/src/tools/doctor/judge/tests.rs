use std::path::PathBuf;

use serde_json::json;
use sfha_proto::ErrorCode;

use super::super::facts::{Daemon, Fencing, Kernel, Peers, Ports, Watchdog};
use super::super::packets::Reached;
use super::*;
use crate::tools::firewall::databases::Databases;
use crate::tools::firewall::nftables::Ruleset;

/// A healthy member of a mesh of three nodes.
fn member() -> Facts {
    let unit = |name: &str, active: &str, at_boot: &str| Unit {
        name: name.to_owned(),
        active: active.to_owned(),
        at_boot: Some(at_boot.to_owned()),
    };
    let peer = |name: &str, ip: &str, endpoint: &str| {
        json!({"name": name, "ip": ip, "public_key": "k", "endpoint": endpoint, "state": "connected",
               "path": "direct", "latest_handshake": null, "rx_bytes": 1, "tx_bytes": 1, "rtt_ms": 0.8,
               "loss": 0.0, "heard_at": "192.0.2.1:51820", "keepalive": 25})
    };
    let mesh = json!({"schema": 1, "interface": "wg-sfha", "address": "10.100.0.1/24", "port": 51820,
                      "public_key": "k", "backend": "kernel", "mtu": 1420,
                      "peers": [peer("node2", "10.100.0.2", "192.0.2.2:51820"), peer("node3", "10.100.0.3", "192.0.2.3:51820")]});
    let node = |name: &str, id: u32| {
        json!({"name": name, "id": id, "online": true, "daemon": true, "standby": false, "leader": id == 1,
               "address": format!("10.100.0.{id}")})
    };
    let status = json!({"schema": 1, "cluster": "prod", "node": "node1", "version": "1.0.0", "maintenance": false,
                        "quorum": {"quorate": true, "votes": 3, "expected": 3, "needed": 2}, "leader": "node1",
                        "phase": "operational",
                        "nodes": [node("node1", 1), node("node2", 2), node("node3", 3)], "vips": [], "services": [], "health": [],
                        "mesh": {"enabled": true, "peers": 2, "connected": 2},
                        "fencing": {"enabled": false, "provider": null, "pending": []},
                        "detection": {"profile": "lan", "token_ms": 850, "consensus_ms": 250,
                                      "detection_ms": 1100, "takeover_delay_ms": 100}});
    Facts {
        version: "1.0.0".to_owned(),
        root: true,
        node: Some("node1".to_owned()),
        configured: true,
        corosync: Some("3.1.7".to_owned()),
        kernel: Kernel {
            release: "6.1.0-40-amd64".to_owned(),
            address_tags: true,
            wireguard: true,
            tun: true,
        },
        files: vec![
            own("/etc/sfha/config.yml", false, Some((0o100_644, 0))),
            own("/etc/sfha/cluster.key", true, Some((0o100_600, 0))),
        ],
        config_errors: Some((PathBuf::from("/etc/sfha/config.yml"), 0)),
        open_config: None,
        foreign_corosync_conf: None,
        disks: vec![Disk { path: "/var/lib/sfha".into(), free_mib: 5000, read_only: false }],
        units: Ok(vec![
            unit(SFHA, "active", "enabled"),
            unit(COROSYNC, "active", "disabled"),
            unit(WG_DEVICE, "inactive", "static"),
            unit("keepalived.service", "inactive", "disabled"),
        ]),
        open_programs: Default::default(),
        services: Vec::new(),
        networkd: None,
        daemon: Some(Daemon {
            version: "1.0.0".to_owned(),
            status: Some(serde_json::from_value(status).unwrap()),
            mesh: Some(serde_json::from_value(mesh).unwrap()),
        }),
        socket: "/run/sfha/sfhad.sock".into(),
        ports: Some(Ports {
            udp: vec!["0.0.0.0:51820".parse().unwrap()],
            tcp: vec!["10.100.0.1:7777".parse().unwrap()],
            taken: Vec::new(),
        }),
        firewall: Some(Ruleset::default()),
        outdated_hosts: None,
        mesh: Some(Mesh {
            ip: "10.100.0.1".parse().unwrap(),
            network: "10.100.0.0/24".parse().unwrap(),
            port: 51820,
            mtu: 1420,
            endpoint: Some("192.0.2.1:51820".to_owned()),
            is_isolated: Some(false),
        }),
        addresses: vec!["192.0.2.1".parse().unwrap()],
        clock_synchronised: Some(true),
        fencing: Some(fencing()),
        peers: Peers {
            reached: vec![Reached {
                node: "node2".to_owned(),
                tcp: true,
                udp: Some(true),
                corosync: true,
                silent_databases: Vec::new(),
            }],
            databases: Databases::default(),
            path_mtus: vec![("node2".to_owned(), 1500), ("node3".to_owned(), 1500)],
            lan_rtts: Vec::new(),
            clock_offsets: vec![("node2".to_owned(), 0), ("node3".to_owned(), -1)],
        },
    }
}

/// Proxmox for the other two nodes and a watchdog for this one.
fn fencing() -> Fencing {
    let test =
        |node: &str| json!({"node": node, "level": "proxmox", "power": "on", "error": null, "elapsed_ms": 9});
    Fencing {
        without_levels: Vec::new(),
        gaps: Vec::new(),
        tests: vec![
            serde_json::from_value(test("node2")).unwrap(),
            serde_json::from_value(test("node3")).unwrap(),
        ],
        certificates: vec![("https://pve:8006".to_owned(), 400)],
        watchdog: Some(Watchdog {
            path: "/dev/watchdog".into(),
            exists: true,
            timeout_ms: 15_000,
            failure: None,
        }),
    }
}

fn own(path: &str, secret: bool, found: Option<(u32, u32)>) -> OwnFile {
    OwnFile { path: path.into(), secret, needed: true, found }
}

/// Everything except `Level::Ok`.
fn problems(facts: &Facts) -> Vec<(Level, Symptom)> {
    judge(facts).iter().filter(|o| o.level != Level::Ok).map(|o| (o.level, o.code)).collect()
}

fn only_problem(facts: &Facts) -> Observation {
    let found: Vec<Observation> = judge(facts).into_iter().filter(|o| o.level != Level::Ok).collect();
    assert_eq!(found.len(), 1, "{found:?}");
    found[0].clone()
}

#[test]
fn a_healthy_member_passes_every_check() {
    let facts = member();
    assert_eq!(problems(&facts), []);
    let codes: Vec<String> = judge(&facts).iter().map(|o| o.code.as_str()).collect();
    assert_eq!(
        codes.join(" "),
        "corosync kernel wireguard-kernel files config disk units daemon quorum port-ours port-ours firewall-open \
         ports-answer mtu endpoint-own nat-none paths-direct latency fence-tested fence-certificate fence-watchdog \
         survives clock clocks-agree"
    );
}

fn with(facts: &mut Facts) -> &mut Fencing {
    facts.fencing.as_mut().unwrap()
}

fn watchdog(facts: &mut Facts) -> &mut Watchdog {
    with(facts).watchdog.as_mut().unwrap()
}

#[test]
fn a_readable_secret_is_reported_once() {
    let mut facts = member();
    facts.files.push(own("/etc/sfha/proxmox.secret", true, Some((0o100_644, 0))));
    for test in &mut with(&mut facts).tests {
        test.error = Some(ErrorCode::FileMode.into());
    }
    let found = only_problem(&facts);
    assert_eq!((found.code, &found.details["path"]), (Symptom::FileOpen, &json!("/etc/sfha/proxmox.secret")));
}

type Case = (fn(&mut Facts), Level, Symptom);

#[test]
fn the_profile_metal_needs_the_kernels_wireguard_or_no_mesh() {
    let mut facts = member();
    let status = facts.daemon.as_mut().unwrap().status.as_mut().unwrap();
    status.detection.as_mut().unwrap().profile = "metal".into();
    assert_eq!(problems(&facts), []);
    facts.kernel.wireguard = false;
    assert_eq!(problems(&facts), [(Level::Warning, Symptom::WireguardTooSlow)]);
    facts.mesh = None;
    assert!(!problems(&facts).contains(&(Level::Warning, Symptom::WireguardTooSlow)));
}

#[test]
fn each_problem_is_reported_once() {
    use Level::{Error, Unknown, Warning};
    use Symptom as S;
    let cases: Vec<Case> = vec![
        (|f| f.root = false, Unknown, S::NotRoot),
        (|f| f.corosync = None, Error, S::CorosyncMissing),
        (|f| f.corosync = Some("3.0.4".into()), Warning, S::CorosyncOld),
        (|f| (f.kernel.wireguard, f.kernel.tun) = (false, false), Error, S::WireguardNone),
        (|f| f.files[1].found = Some((0o100_640, 0)), Error, S::FileOpen),
        (|f| f.files[0].found = Some((0o100_666, 0)), Error, S::FileOpen),
        (|f| f.files[0].found = Some((0o100_644, 1000)), Error, S::FileOwner),
        (|f| f.files[1].found = None, Error, S::FileMissing),
        (|f| f.config_errors = Some(("/c".into(), 2)), Error, S::ConfigFaulty),
        (|f| f.open_config = Some(("/c".into(), 0o644)), Warning, S::FileOpen),
        (|f| f.foreign_corosync_conf = Some("/c".into()), Warning, S::ForeignCorosyncConf),
        (|f| f.disks[0].free_mib = 3, Error, S::DiskFull),
        (|f| with(f).without_levels.push("node3".into()), Warning, S::FenceNobody),
        (|f| with(f).gaps.push("node3".into()), Warning, S::FenceGap),
        (|f| with(f).tests[1].error = Some(ErrorCode::FenceDenied.into()), Error, S::FenceFails),
        (|f| with(f).tests[1].ha_name = Some("vm:103".into()), Warning, S::FenceHaManaged),
        (|f| with(f).certificates[0].1 = 29, Warning, S::FenceCertificateEnds),
        (|f| watchdog(f).exists = false, Error, S::FenceWatchdogMissing),
        (|f| watchdog(f).failure = Some(ErrorCode::WatchdogUnusable.into()), Error, S::FenceWatchdogFails),
        (|f| watchdog(f).timeout_ms = 9_000, Warning, S::FenceWatchdogShort),
        (|f| f.disks[0].free_mib = 100, Warning, S::DiskTight),
        (|f| f.disks[0].read_only = true, Error, S::DiskReadOnly),
        (|f| f.units = Err("no bus".into()), Unknown, S::NoSystemd),
        (|f| unit(f, 0).active = "failed".into(), Error, S::UnitFailed),
        (|f| unit(f, 0).active = "inactive".into(), Error, S::UnitStopped),
        (|f| unit(f, 1).active = "inactive".into(), Error, S::UnitStopped),
        (|f| unit(f, 1).at_boot = Some("masked".into()), Error, S::UnitMasked),
        (|f| unit(f, 0).at_boot = Some("disabled".into()), Warning, S::NotAtBoot),
        (|f| unit(f, 1).at_boot = Some("enabled".into()), Warning, S::CorosyncAtBoot),
        (|f| unit(f, 2).active = "failed".into(), Error, S::UnitFailed),
        (|f| unit(f, 3).active = "active".into(), Warning, S::ForeignManager),
        (|f| f.networkd = Some(None), Warning, S::NetworkdDrops),
        (|f| status(f).phase = sfha_proto::status::Phase::Disconnected, Error, S::CorosyncSilent),
        (|f| f.daemon = None, Error, S::DaemonSilent),
        (|f| f.version = "1.1.0".into(), Warning, S::DaemonOld),
        (|f| status(f).quorum.quorate = false, Error, S::NoQuorum),
        (|f| f.ports.as_mut().unwrap().udp.clear(), Error, S::PortClosed),
        (|f| f.ports.as_mut().unwrap().tcp.clear(), Error, S::PortClosed),
        (|f| f.firewall = closed_but("iifname \"wg-sfha\" accept"), Warning, S::FirewallDrops),
        (|f| f.firewall = closed_but("udp dport 51820 accept"), Warning, S::FirewallDropsTunnel),
        (|f| f.peers.path_mtus[1].1 = 1492, Warning, S::MtuTight),
        (|f| peer(f).path = "node3".into(), Warning, S::PathRelayed),
        (|f| peer(f).state = PeerState::Stale, Error, S::PathLost),
        (|f| peer(f).loss = Some(0.05), Warning, S::Loss),
        (|f| move_away(f, 170.0), Warning, S::LatencyHigh),
        (|f| f.clock_synchronised = Some(false), Warning, S::ClockAlone),
        (|f| f.peers.clock_offsets[1].1 = -3, Warning, S::ClockSkew),
    ];
    for (break_it, level, symptom) in cases {
        let mut facts = member();
        break_it(&mut facts);
        assert_eq!(problems(&facts), [(level, symptom)], "{symptom:?}");
    }
}

fn report_long_round_trip(facts: &mut Facts) {
    let latency = json!({"between": ["node1", "node2"], "round_trip_ms": 170, "profile": "lan", "fits": false, "takeover_ms": 1});
    status(facts).latency = Some(serde_json::from_value(latency).unwrap());
}

fn move_away(facts: &mut Facts, rtt_ms: f64) {
    peer(facts).rtt_ms = Some(rtt_ms);
    report_long_round_trip(facts);
}

#[test]
fn no_advice_contradicts_the_status() {
    let mut facts = member();
    peer(&mut facts).rtt_ms = Some(473.0);
    assert_eq!(problems(&facts), []);

    status(&mut facts).nodes[1].narrow_paths.insert("node3".to_owned(), 1360);
    assert!(judge(&facts).iter().all(|it| it.code != Symptom::Mtu));
    facts.peers.path_mtus[0].1 = 1492;
    assert_eq!(only_problem(&facts).details["fitting"], 1360);
}

#[test]
fn without_a_mesh_corosync_measures_the_latency() {
    let mut facts = member();
    facts.mesh = None;
    facts.daemon.as_mut().unwrap().mesh = None;
    facts.addresses.push("10.100.0.1".parse().unwrap());
    let latency = |facts: &Facts| judge(facts).into_iter().find(|o| o.details.contains_key("token"));
    assert_eq!(latency(&facts), None, "nothing measured");
    facts.peers.lan_rtts = vec![("node2".to_owned(), 0.3), ("node3".to_owned(), 0.42)];
    let found = latency(&facts).unwrap();
    assert_eq!((found.code, &found.details["milliseconds"]), (Symptom::Latency, &json!("0.4")));
    // Four turns of three hops of half a round trip each: 870 ms of a token of 850.
    facts.peers.lan_rtts[0].1 = 145.0;
    report_long_round_trip(&mut facts);
    let found = only_problem(&facts);
    assert_eq!((found.code, &found.details["node"]), (Symptom::LatencyHigh, &json!("node2")));
}

/// The observation about NAT if the peers see this node at these addresses.
fn nat_seen_at(at: &[&str]) -> Observation {
    let mut facts = member();
    let peers = &mut facts.daemon.as_mut().unwrap().mesh.as_mut().unwrap().peers;
    for (peer, at) in peers.iter_mut().zip(at) {
        peer.heard_at = Some((*at).to_owned()).filter(|at| !at.is_empty());
    }
    judge(&facts).into_iter().find(|o| o.code.as_str().starts_with("nat-")).unwrap()
}

#[test]
fn two_peers_reveal_the_kind_of_nat() {
    let own = nat_seen_at(&["192.0.2.1:51820", "192.0.2.1:51820"]);
    assert_eq!((own.code, &own.details["count"]), (Symptom::NatNone, &json!(2)));
    let same = nat_seen_at(&["203.0.113.7:4000", "203.0.113.7:4000"]);
    assert_eq!((same.code, same.level), (Symptom::NatSame, Level::Ok));
    assert_eq!(serde_json::Value::Object(same.details), json!({"endpoint": "203.0.113.7:4000", "count": 2}));
    let differs = nat_seen_at(&["203.0.113.7:4000", "203.0.113.7:4001"]);
    assert_eq!(
        (differs.code, differs.level),
        (Symptom::NatDiffers, Level::Ok),
        "every node has a direct path"
    );
    assert_eq!(
        serde_json::Value::Object(differs.details),
        json!({"node": "node2", "endpoint": "203.0.113.7:4000", "other": "node3",
               "other_endpoint": "203.0.113.7:4001", "port": 51820})
    );
    let once = nat_seen_at(&["203.0.113.7:4000", ""]);
    assert_eq!((once.code, once.level), (Symptom::NatUnclear, Level::Unknown));
    // Only one peer is beyond the router.
    let one = nat_seen_at(&["192.0.2.1:51820", "203.0.113.7:51820"]);
    assert_eq!((one.code, &one.details["node"]), (Symptom::NatUnclear, &json!("node3")));
    // NAT on this machine.
    assert_eq!(nat_seen_at(&["192.0.2.1:4000", "192.0.2.1:4001"]).code, Symptom::NatDiffers);
    let families = nat_seen_at(&["203.0.113.7:4000", "[2001:db8::7]:51820"]);
    assert_eq!(families.code, Symptom::NatUnclear, "each family has its own NAT");
}

#[test]
fn two_peers_at_one_address_count_as_one() {
    let mut facts = member();
    let mesh = facts.daemon.as_mut().unwrap().mesh.as_mut().unwrap();
    mesh.peers.iter_mut().for_each(|peer| {
        peer.endpoint = Some("192.0.2.2:51820".to_owned());
        peer.heard_at = Some("203.0.113.7:4000".to_owned());
    });
    assert_eq!(only_problem(&facts).code, Symptom::NatUnclear);
    remove_seen_addresses(&mut facts);
    assert_eq!(problems(&facts), []);
    assert!(!judge(&facts).iter().any(|o| o.code.as_str().starts_with("nat-")));
}

fn remove_seen_addresses(facts: &mut Facts) {
    let mesh = facts.daemon.as_mut().unwrap().mesh.as_mut().unwrap();
    mesh.peers.iter_mut().for_each(|peer| peer.heard_at = None);
}

#[test]
fn a_port_for_each_destination_is_a_warning_if_a_node_has_no_direct_path() {
    let mut facts = member();
    let mesh = facts.daemon.as_mut().unwrap().mesh.as_mut().unwrap();
    let mut third = mesh.peers[0].clone();
    (third.name, third.path) = ("node4".to_owned(), "node2".to_owned());
    third.heard_at = None;
    for (peer, port) in mesh.peers.iter_mut().zip([4000, 4001]) {
        peer.heard_at = Some(format!("203.0.113.7:{port}"));
    }
    mesh.peers.push(third);
    assert_eq!(
        problems(&facts),
        [(Level::Warning, Symptom::NatDiffers), (Level::Warning, Symptom::PathRelayed)]
    );
}

fn unit(facts: &mut Facts, at: usize) -> &mut Unit {
    &mut facts.units.as_mut().unwrap()[at]
}

fn status(facts: &mut Facts) -> &mut ClusterStatus {
    facts.daemon.as_mut().unwrap().status.as_mut().unwrap()
}

fn peer(facts: &mut Facts) -> &mut PeerStatus {
    &mut facts.daemon.as_mut().unwrap().mesh.as_mut().unwrap().peers[0]
}

#[test]
fn observations_have_the_details_for_their_messages() {
    let mut facts = member();
    facts.files[1].found = Some((0o100_644, 0));
    let found = only_problem(&facts);
    assert_eq!(
        serde_json::Value::Object(found.details),
        json!({"path": "/etc/sfha/cluster.key", "mode": "0644", "wanted": "0600"})
    );
    let mut facts = member();
    facts.peers.path_mtus[0].1 = 1400;
    let found = only_problem(&facts);
    assert_eq!(
        serde_json::Value::Object(found.details),
        json!({"node": "node2", "mtu": 1420, "path_mtu": 1400, "fitting": 1320})
    );
    let mut facts = member();
    move_away(&mut facts, 300.04);
    let found = only_problem(&facts);
    assert_eq!(
        serde_json::Value::Object(found.details),
        json!({"node": "node2", "milliseconds": "300.0", "token": 850, "profile": "lan"})
    );
}

fn closed_but(rules: &str) -> Option<Ruleset> {
    let chain = "chain input {\ntype filter hook input priority filter; policy drop;";
    Some(Ruleset::parse(&format!("table inet filter {{\n{chain}\n{rules}\n}}\n}}\n")))
}

#[test]
fn the_firewall_has_to_allow_the_ports_of_this_kind_of_cluster() {
    let closed = |facts: &Facts| -> Vec<String> {
        let found = firewall::judge(facts).into_iter().filter(|found| found.level != Level::Ok);
        let ports = |found: Observation| found.details.get("ports").or(found.details.get("port")).cloned();
        found.filter_map(ports).map(|ports| ports.to_string().replace('"', "")).collect()
    };
    let mut facts = member();
    facts.firewall = closed_but("udp dport 51820 accept\niifname \"wg-sfha\" udp dport 7777 accept");
    assert_eq!(closed(&facts), ["7777/tcp, 5405/udp"]);
    facts.firewall = closed_but("udp dport 51820 accept\niifname \"wg-sfha\" accept");
    assert!(closed(&facts).is_empty());
    let link = |name, number| json!({"name": name, "number": number, "connected": 2, "peers": 2, "down": []});
    let links = serde_json::from_value(json!([link("mesh", 0), link("lan", 1)])).unwrap();
    facts.daemon.as_mut().unwrap().mesh.as_mut().unwrap().links = links;
    assert_eq!(closed(&facts), ["7777", "5406"]);
    facts.mesh = None;
    assert_eq!(closed(&facts), ["7777", "7777", "5405"]);
    facts.firewall = None;
    assert_eq!(firewall::judge(&facts), [Observation::new(Level::Unknown, Symptom::FirewallUnread)]);
}

#[test]
fn what_others_can_reach_and_what_this_node_cannot_is_reported() {
    type Fault = fn(&mut Facts);
    let cases: [(Fault, Symptom); 6] = [
        (|facts| facts.peers.reached[0].tcp = false, Symptom::PortSilent),
        (|facts| facts.peers.reached[0].udp = Some(false), Symptom::PortSilent),
        (|facts| facts.peers.reached[0].corosync = false, Symptom::PortSilent),
        (|facts| facts.mesh.as_mut().unwrap().is_isolated = None, Symptom::MeshExposed),
        (|facts| facts.mesh.as_mut().unwrap().is_isolated = Some(true), Symptom::MeshIsolationFails),
        (|facts| facts.outdated_hosts = Some("/etc/hosts".into()), Symptom::NamesOutdated),
    ];
    for (fault, code) in cases {
        let mut facts = member();
        fault(&mut facts);
        assert_eq!(only_problem(&facts).code, code);
    }
    let mut facts = Facts { mesh: None, ..member() };
    assert_eq!(only_problem(&facts).code, Symptom::AddressGone);
    facts.addresses.push("10.100.0.1".parse().unwrap());
    assert_eq!(problems(&facts), []);
}

#[test]
fn a_program_on_the_port_of_the_daemon_is_named() {
    let mut facts = member();
    let taken = |address: &str| Taken {
        address: address.parse().unwrap(),
        protocol: "TCP",
        program: Some("perl".to_owned()),
    };
    facts.ports.as_mut().unwrap().taken = vec![taken("192.0.2.1:7777")];
    assert_eq!(problems(&facts), [], "on another address");
    for address in ["10.100.0.1:7777", "0.0.0.0:7777"] {
        facts.ports.as_mut().unwrap().taken = vec![taken(address)];
        let found = only_problem(&facts);
        assert_eq!((found.code, &found.details["program"]), (Symptom::PortTaken, &json!("perl")));
    }
    // Without a mesh, the daemon uses the node's own address.
    facts.mesh = None;
    facts.ports.as_mut().unwrap().taken = vec![taken("10.100.0.1:7777")];
    assert!(problems(&facts).contains(&(Level::Error, Symptom::PortTaken)));
}

#[test]
fn a_node_without_a_cluster_reports_conflicts_with_a_new_one() {
    let mut facts = member();
    (facts.configured, facts.node, facts.mesh, facts.daemon) = (false, None, None, None);
    facts.files.iter_mut().for_each(|file| file.found = None);
    facts.config_errors = None;
    facts.peers.path_mtus.clear();
    facts.peers.clock_offsets.clear();
    unit(&mut facts, 0).active = "inactive".into();
    facts.ports = Some(Ports::default());
    assert_eq!(problems(&facts), []);
    assert!(judge(&facts).iter().any(|o| o.code == Symptom::Unconfigured));
    let ports = facts.ports.as_mut().unwrap();
    ports.udp = vec!["192.0.2.1:51820".parse().unwrap(), "0.0.0.0:53".parse().unwrap()];
    ports.tcp = vec!["127.0.0.1:7777".parse().unwrap()];
    assert_eq!(only_problem(&facts).details["port"], 51820);
    (facts.kernel.wireguard, facts.kernel.tun) = (false, false);
    assert_eq!(problems(&facts)[0], (Level::Error, Symptom::WireguardNone));
}

#[test]
fn an_endpoint_that_is_no_local_address_means_nat() {
    let mut facts = member();
    facts.addresses = vec!["10.0.0.5".parse().unwrap()];
    let endpoints =
        |facts: &Facts| judge(facts).iter().filter(|o| o.code.as_str().starts_with("endpoint-")).count();
    assert_eq!(endpoints(&facts), 0, "the peers report the address");
    remove_seen_addresses(&mut facts);
    assert!(judge(&facts).iter().any(|o| o.code == Symptom::EndpointNat && o.level == Level::Ok));
    facts.mesh.as_mut().unwrap().endpoint = Some("node1.example.org:51820".into());
    assert!(!judge(&facts).iter().any(|o| matches!(o.code, Symptom::EndpointNat | Symptom::EndpointOwn)));
}

//! Meshes of `sfha-wg` processes, configured through sfhad's code and checked with `wg`.

#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

mod common;

use std::io::ErrorKind;
use std::net::UdpSocket;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use common::*;
use nix::sys::signal::Signal;
use sfha_daemon::io::wireguard::{AllowedIps, Backend, Device, PrivateKey, WireguardError};

const VIP: &str = "10.100.0.200";

/// Sends requests to an echo server every few milliseconds and records the longest gap without an answer.
struct Probe {
    stop: Arc<AtomicBool>,
    thread: std::thread::JoinHandle<Duration>,
}

impl Probe {
    /// From node 1 of `nodes` to a UDP echo server on node 2.
    fn start(nodes: &[Node]) -> Self {
        let [from, to] = [&nodes[0], &nodes[1]];
        let inside = to.inside();
        let echo = to.namespace.run(move || UdpSocket::bind((inside, 0)).unwrap());
        let address = echo.local_addr().unwrap();
        std::thread::spawn(move || {
            let mut buffer = [0; 8];
            while let Ok((length, source)) = echo.recv_from(&mut buffer) {
                let _ = echo.send_to(&buffer[..length], source);
            }
        });
        let socket = from.namespace.run(move || {
            let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
            socket.connect(address).unwrap();
            socket.set_read_timeout(Some(Duration::from_millis(4))).unwrap();
            socket
        });
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let thread = std::thread::spawn(move || {
            let (mut last, mut longest) = (Instant::now(), Duration::ZERO);
            while !stopped.load(Ordering::Relaxed) {
                let _ = socket.send(b"?");
                match socket.recv(&mut [0; 8]) {
                    Ok(_) => {
                        longest = longest.max(last.elapsed());
                        last = Instant::now();
                        std::thread::sleep(Duration::from_millis(2));
                    }
                    Err(error) => assert!(
                        matches!(
                            error.kind(),
                            ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::ConnectionRefused
                        ),
                        "{error}"
                    ),
                }
            }
            longest.max(last.elapsed())
        });
        std::thread::sleep(Duration::from_millis(200));
        Self { stop, thread }
    }

    fn longest_silence(self) -> Duration {
        std::thread::sleep(Duration::from_millis(200));
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().unwrap()
    }
}

#[test]
#[ignore = "needs the lab"]
fn two_nodes_are_connected_and_wg_shows_the_same_status() {
    let (_switch, nodes) = nodes(2);
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
    for (node, other) in [(&nodes[0], &nodes[1]), (&nodes[1], &nodes[0])] {
        assert_eq!(node.device.backend(), Backend::Userspace);
        let status = node.status();
        assert_eq!(status.public_key, Some(node.key.public()));
        assert_eq!(status.port, Some(PORT));
        let peer = &status.peers[0];
        let dump = node.namespace.run(|| run("wg", "show wg-sfha dump"));
        let lines: Vec<Vec<&str>> = dump.lines().map(|line| line.split('\t').collect()).collect();
        let own = [node.key.to_base64().to_string(), node.key.public().to_string(), PORT.to_string()];
        assert_eq!(lines[0][..3], own);
        let handshake = peer.latest_handshake.unwrap().duration_since(std::time::UNIX_EPOCH).unwrap();
        let expected = [
            other.key.public().to_string(),
            "(none)".to_owned(),
            other.outside().to_string(),
            format!("{}/32", other.inside()),
            handshake.as_secs().to_string(),
        ];
        assert_eq!(lines[1][..5], expected);
        assert!(peer.rx_bytes > 0 && peer.tx_bytes > 0, "{peer:?}");
        assert_eq!(lines[1][7], "25");
    }
}

#[test]
#[ignore = "needs the lab"]
fn repeated_configuration_changes_nothing() {
    let (_switch, nodes) = nodes(2);
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
    let before = nodes[0].status();
    assert_eq!(nodes[0].sync(&[nodes[1].peer()]), None);
    assert!(!nodes[0].set_key(&nodes[0].key, PORT));
    assert_eq!(nodes[0].status().peers[0].latest_handshake, before.peers[0].latest_handshake);

    // As after a restart of the daemon, which remembers nothing.
    let adopted = nodes[0].namespace.run(|| block_on(Device::ensure(INTERFACE, 1420, no_start)).unwrap());
    let (device, peers) = (adopted.clone(), [nodes[1].peer()]);
    assert_eq!(nodes[0].namespace.run(move || block_on(device.sync_peers(&peers))).unwrap(), None);
    assert_eq!(adopted.backend(), Backend::Userspace);
}

#[test]
#[ignore = "needs the lab"]
fn changing_a_peer_keeps_its_session_and_counters() {
    let (_switch, nodes) = nodes(2);
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
    let probe = Probe::start(&nodes);
    // A new handshake would have another time (in seconds), and new counters would be lower.
    std::thread::sleep(Duration::from_millis(1100));
    let before = nodes[0].status().peers[0].clone();
    let mut peer = nodes[1].peer();
    for host in 210..240 {
        peer.keepalive = Some(host);
        peer.allowed_ips.push(format!("10.100.0.{host}/32").parse().unwrap());
        assert!(nodes[0].sync(std::slice::from_ref(&peer)).is_some());
    }
    peer.allowed_ips.truncate(1);
    assert!(nodes[0].sync(&[peer]).is_some());
    let after = nodes[0].status().peers[0].clone();
    assert_eq!(after.latest_handshake, before.latest_handshake);
    assert!(after.rx_bytes >= before.rx_bytes && after.tx_bytes >= before.tx_bytes, "{before:?} {after:?}");
    let silence = probe.longest_silence();
    assert!(silence < Duration::from_millis(500), "{silence:?}");
}

#[test]
#[ignore = "needs the lab"]
fn a_vip_of_the_mesh_moves_between_peers() {
    let (_switch, nodes) = nodes(3);
    connect(&nodes);
    let vip: std::net::IpAddr = VIP.parse().unwrap();
    let network = format!("{VIP}/32").parse().unwrap();
    let [client, holders @ ..] = nodes.as_slice() else { unreachable!() };
    for holder in holders {
        holder.ip(&format!("addr add {VIP}/32 dev {INTERFACE}"));
    }
    let (mut two, mut three) = (holders[0].peer(), holders[1].peer());
    two.allowed_ips.push(network);
    client.sync(&[two.clone(), three.clone()]);
    client.wait_for_ping(vip);
    for round in 0..4 {
        let (gains, loses) = if round % 2 == 0 { (&mut three, &mut two) } else { (&mut two, &mut three) };
        loses.allowed_ips.pop();
        gains.allowed_ips.push(network);
        let (gains, loses) = (gains.public_key, loses.public_key);
        let changes = client.sync(&[two.clone(), three.clone()]).unwrap();
        // The network moves in one step, by adding it to the new peer.
        assert_eq!(changes.set.len(), 1);
        assert_eq!(changes.set[0].public_key, gains);
        assert_eq!(changes.set[0].allowed_ips, AllowedIps::Add([network].into()));
        // A later change of the old peer does not take it back.
        let loser = if loses == two.public_key { &mut two } else { &mut three };
        loser.keepalive = Some(30 + round);
        client.sync(&[two.clone(), three.clone()]);
        let has = |key| {
            let status = client.status();
            status.peers.iter().find(|peer| peer.public_key == key).unwrap().allowed_ips.contains(&network)
        };
        assert!(has(gains) && !has(loses));
        client.wait_for_ping(vip);
    }
    let wg = client.namespace.run(|| run("wg", "show wg-sfha allowed-ips"));
    assert_eq!(wg.matches(VIP).count(), 1, "{wg}");
}

#[test]
#[ignore = "needs the lab"]
fn a_key_is_rotated_repeatedly_under_traffic() {
    let (_switch, mut nodes) = nodes(2);
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
    for _ in 0..10 {
        let probe = Probe::start(&nodes);
        let (old, new) = (nodes[1].key.clone(), PrivateKey::generate().unwrap());
        let (outside, network) = (nodes[1].outside(), format!("{}/32", nodes[1].inside()));
        // Prepare: the new key is known as a peer without networks.
        let mut prepared = peer(new.public(), outside, &[]);
        prepared.keepalive = None;
        nodes[0].sync(&[peer(old.public(), outside, &[&network]), prepared]);
        // Commit: first the key is changed, then, after a handshake with the new key, the networks move.
        assert!(nodes[1].set_key(&new, PORT));
        let (device, key) = (nodes[0].device.clone(), new.public());
        let limit = Duration::from_secs(2);
        let done = nodes[0].namespace.run(move || block_on(device.wait_for_handshake(key, limit)));
        assert!(done.unwrap(), "no handshake with the new key");
        let retired = peer(old.public(), outside, &[]);
        let changes = nodes[0].sync(&[retired, peer(new.public(), outside, &[&network])]).unwrap();
        assert_eq!(changes.set.len(), 1);
        nodes[0].wait_for_ping(nodes[1].inside());
        let silence = probe.longest_silence();
        // A lost handshake is retried after 5 s.
        assert!(silence < Duration::from_secs(2), "{silence:?}");
        // Cleanup.
        nodes[1].key = new;
        let changes = nodes[0].sync(&[nodes[1].peer()]).unwrap();
        assert_eq!(changes.removed, [old.public()]);
        assert!(nodes[0].ping(nodes[1].inside()));
    }
}

#[test]
#[ignore = "needs the lab"]
fn the_handshake_with_a_new_key_is_retried_quickly() {
    let (_switch, nodes) = nodes(2);
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
    let new = PrivateKey::generate().unwrap();
    let network = format!("{}/32", nodes[1].inside());
    // Without keepalive and traffic, the other node does not initiate a handshake.
    let known = peer(new.public(), nodes[1].outside(), &[&network]);
    nodes[0].sync(&[sfha_daemon::io::wireguard::Peer { keepalive: None, ..known }]);
    // A handshake response has 92 bytes (WireGuard paper, § 5.4.3), and the UDP header 8.
    let drop_responses = "add rule inet lost in udp length 100 counter drop";
    nodes[1].namespace.run(move || {
        run("nft", "add table inet lost");
        run("nft", "add chain inet lost in { type filter hook input priority 0 ; }");
        run("nft", drop_responses);
    });
    let started = Instant::now();
    assert!(nodes[1].set_key(&new, PORT));
    let lost = || nodes[1].namespace.run(|| run("nft", "list table inet lost"));
    wait_for("a response to be dropped", || !lost().contains("packets 0 "));
    nodes[1].namespace.run(|| run("nft", "delete table inet lost"));
    nodes[0].wait_for_ping(nodes[1].inside());
    // Less than WireGuard's own retry interval.
    assert!(started.elapsed() < Duration::from_secs(4), "{:?}", started.elapsed());
}

#[test]
#[ignore = "needs the lab"]
fn a_key_changed_before_there_are_peers_works() {
    let (_switch, mut nodes) = nodes(2);
    let new = PrivateKey::generate().unwrap();
    assert!(nodes[1].set_key(&new, PORT));
    nodes[1].key = new;
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
    assert!(nodes[0].namespace.run({
        let (device, unknown) = (nodes[0].device.clone(), PrivateKey::generate().unwrap().public());
        move || !block_on(device.wait_for_handshake(unknown, Duration::from_millis(50))).unwrap()
    }));
}

#[test]
#[ignore = "needs the lab"]
fn the_time_of_a_handshake_is_kept_after_the_session_has_ended() {
    let (_switch, mut nodes) = nodes(2);
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
    let before = nodes[0].status().peers[0].latest_handshake.unwrap();
    nodes[1].process.take().unwrap().signal(Signal::SIGKILL);
    // The change of the key ends the session, and the other node is down.
    nodes[0].set_key(&PrivateKey::generate().unwrap(), PORT);
    assert_eq!(nodes[0].status().peers[0].latest_handshake, Some(before));
}

#[test]
#[ignore = "needs the lab"]
fn the_device_still_receives_after_many_key_changes() {
    let (_switch, nodes) = nodes(2);
    for _ in 0..30 {
        assert!(nodes[1].set_key(&PrivateKey::generate().unwrap(), PORT));
    }
    nodes[1].set_key(&nodes[1].key, PORT);
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
}

#[test]
#[ignore = "needs the lab"]
fn a_port_in_use_is_an_error_and_changes_nothing() {
    let (_switch, nodes) = nodes(2);
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
    let _socket = nodes[0].namespace.run(|| UdpSocket::bind("0.0.0.0:6000").unwrap());
    let (device, key) = (nodes[0].device.clone(), PrivateKey::generate().unwrap());
    let refused = nodes[0].namespace.run(move || block_on(device.set_private_key(&key, 6000)));
    std::assert_matches!(refused, Err(WireguardError::PortBusy(6000)));
    let status = nodes[0].status();
    assert_eq!((status.public_key, status.port), (Some(nodes[0].key.public()), Some(PORT)));
    assert!(nodes[0].ping(nodes[1].inside()));
    // A free port is used, and the peer follows.
    assert!(nodes[0].set_key(&nodes[0].key, 6001));
    nodes[0].wait_for_ping(nodes[1].inside());
    assert_eq!(nodes[1].status().peers[0].endpoint.unwrap().port(), 6001);
}

#[test]
#[ignore = "needs the lab"]
fn the_new_address_of_a_peer_is_kept() {
    let (_switch, nodes) = nodes(2);
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
    nodes[1].set_key(&nodes[1].key, 7000);
    nodes[1].wait_for_ping(nodes[0].inside());
    let followed = || nodes[0].status().peers[0].endpoint.unwrap();
    assert_eq!(followed().port(), 7000);
    assert_eq!(nodes[0].sync(&[nodes[1].peer()]), None);
    assert_eq!(followed().port(), 7000);
    // `set_endpoint` overrides it.
    let (device, key, outside) = (nodes[0].device.clone(), nodes[1].key.public(), nodes[1].outside());
    nodes[0].namespace.run(move || block_on(device.set_endpoint(key, outside))).unwrap();
    assert_eq!(followed().port(), PORT);
}

#[test]
#[ignore = "needs the lab"]
fn a_killed_device_is_reported_as_gone_and_can_be_created_again() {
    let (_switch, mut nodes) = nodes(2);
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
    nodes[0].process.take().unwrap().signal(Signal::SIGKILL);
    let device = nodes[0].device.clone();
    let gone = || {
        let device = device.clone();
        let status = nodes[0].namespace.run(move || block_on(device.status()));
        matches!(status, Err(WireguardError::Gone { .. }))
    };
    wait_for("the end of the device", gone);
    assert!(nodes[0].namespace.run(exists(SOCKET)), "the stale socket is part of this test");

    let (key, peers) = (nodes[0].key.clone(), [nodes[1].peer()]);
    let (process, device) = nodes[0].namespace.run(move || {
        let process = std::cell::Cell::new(None);
        let device = block_on(async {
            let start = async |interface: String, mtu: u16| {
                process.set(Some(Process::spawn(&["--mtu", &mtu.to_string(), &interface])));
                Ok::<(), std::io::Error>(())
            };
            let device = Device::ensure(INTERFACE, 1380, start).await.unwrap();
            device.set_private_key(&key, PORT).await.unwrap();
            device.sync_peers(&peers).await.unwrap().unwrap();
            device
        });
        ip(&format!("addr add 10.100.0.1/24 dev {INTERFACE}"));
        (process.take(), device)
    });
    nodes[0].process = process;
    nodes[0].device = device;
    nodes[0].wait_for_ping(nodes[1].inside());
    assert!(nodes[0].ip("link show dev wg-sfha").contains("mtu 1380"));
}

#[test]
#[ignore = "needs the lab"]
fn a_device_can_be_removed_twice() {
    let (_switch, mut nodes) = nodes(1);
    let device = nodes[0].device.clone();
    nodes[0].namespace.run(move || {
        block_on(device.remove()).unwrap();
        block_on(device.remove()).unwrap();
    });
    let process = nodes[0].process.take().unwrap();
    // The process exits because its interface was deleted.
    assert_eq!(process.end().0.code(), Some(4));
    assert!(!nodes[0].namespace.run(exists(SOCKET)));
}

#[test]
#[ignore = "needs the lab"]
fn an_interface_that_was_down_works_again() {
    let (_switch, nodes) = nodes(2);
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
    for _ in 0..3 {
        nodes[0].ip(&format!("link set {INTERFACE} down"));
        // Packets that arrive meanwhile cannot be delivered.
        assert!(!nodes[1].ping(nodes[0].inside()));
        nodes[0].ip(&format!("link set {INTERFACE} up"));
        nodes[0].wait_for_ping(nodes[1].inside());
    }
}

#[test]
#[ignore = "needs the lab"]
fn faulty_clients_do_not_affect_the_traffic() {
    let (_switch, nodes) = nodes(2);
    connect(&nodes);
    nodes[0].wait_for_ping(nodes[1].inside());
    let probe = Probe::start(&nodes);
    nodes[0].namespace.run(|| {
        let mut stalled: Vec<Client> = Vec::new();
        for round in 0..60u8 {
            let mut client = Client::connect();
            match round % 5 {
                0 => client.send(b"set=1\nprivate_key="),
                1 => client.send(b"get=1\n\nget=1\n\nget=1\n\n"),
                2 => client.send(&[round; 4096]),
                3 => client.send(b"set=1\npublic_key=00\n\n"),
                _ => drop(Client::connect()),
            }
            stalled.push(client);
        }
        // The oldest clients were disconnected.
        assert_eq!(stalled[0].answer(), "");
        let mut flood = Client::connect();
        flood.send(&vec![b'a'; (1 << 20) - 1]);
        assert_eq!(Client::connect().ask("set=1\nprivate_key=\n\n"), "errno=-22\n\n");
        assert!(run("wg", "show wg-sfha").contains("latest handshake"));
    });
    let silence = probe.longest_silence();
    assert!(silence < Duration::from_millis(500), "{silence:?}");
}

//! TCP streams through two `sfha-wg` processes, which split and merge their segments.

use std::io::{Read as _, Write as _};
use std::net::{IpAddr, TcpListener, TcpStream};
use std::time::Duration;

use crate::common::*;

const BYTES: usize = 4 << 20;
const TIMEOUT: Duration = Duration::from_secs(20);

fn pair() -> (Switch, Vec<Node>) {
    let (switch, nodes) = nodes(2);
    for (node, other) in [(&nodes[0], &nodes[1]), (&nodes[1], &nodes[0])] {
        node.ip(&format!("addr add fd00::{}/64 dev {INTERFACE} nodad", node.number));
        let mut peer = peer(other.key.public(), other.outside(), &["10.100.0.0/24", "fd00::/64"]);
        peer.keepalive = None;
        node.sync(&[peer]);
    }
    nodes[0].wait_for_ping(nodes[1].inside());
    (switch, nodes)
}

/// Sends a stream from the first node to an address of the second, and compares what arrives.
fn copy(nodes: &[Node], to: IpAddr) {
    let listener = nodes[1].namespace.run(move || TcpListener::bind((to, 0)).unwrap());
    let address = listener.local_addr().unwrap();
    let mut sender = nodes[0].namespace.run(move || TcpStream::connect_timeout(&address, TIMEOUT).unwrap());
    let data = || (0..BYTES).map(|index| (index % 251) as u8).collect::<Vec<_>>();
    std::thread::spawn(move || sender.write_all(&data()));
    let (mut receiver, mut received) = (listener.accept().unwrap().0, Vec::new());
    receiver.set_read_timeout(Some(TIMEOUT)).unwrap();
    receiver.read_to_end(&mut received).unwrap();
    assert!(received == data());
}

/// The mean size of the packets that the interface has counted, as `RX:` or `TX:`.
fn mean_size(node: &Node, direction: &str) -> usize {
    let shown = node.ip(&format!("-s link show {INTERFACE}"));
    let words = shown.split_once(direction).unwrap().1.split_whitespace();
    let numbers: Vec<usize> = words.filter_map(|word| word.parse().ok()).collect();
    numbers[0] / numbers[1]
}

#[test]
#[ignore = "needs root"]
fn a_stream_passes_both_interfaces_in_packets_larger_than_the_mtu() {
    for to in ["10.100.0.2", "fd00::2"] {
        let (_switch, nodes) = pair();
        copy(&nodes, to.parse().unwrap());
        let sizes = [mean_size(&nodes[0], "TX:"), mean_size(&nodes[1], "RX:")];
        assert!(sizes.iter().all(|size| *size > 1420), "{to}: {sizes:?}");
    }
}

#[test]
#[ignore = "needs root"]
fn the_largest_mtu_works_over_links_that_need_fragments() {
    let (_switch, nodes) = pair();
    for node in &nodes {
        node.ip(&format!("link set {INTERFACE} mtu 9000"));
    }
    copy(&nodes, nodes[1].inside());
}

#[test]
#[ignore = "needs root"]
fn a_stream_of_tiny_segments_arrives() {
    let (_switch, nodes) = pair();
    nodes[1].ip(&format!("route add 10.100.0.1 dev {INTERFACE} advmss 100"));
    copy(&nodes, nodes[1].inside());
}

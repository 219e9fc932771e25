//! Addresses of the mesh that lead to no machine. If the kernel fails a send to one of them, Corosync repeats it
//! without a pause, and its node stops answering.

use serde_json::Value;
use sfha_proto::mesh::{Backend, EndpointProblem, PeerState, PeerStatus};
use sfha_tests::cluster::{Cluster, MAX_WAIT, MESH_IP};
use sfha_tests::lab::{Lab, LabOptions, Node, wait_for, wait_until};

/// The node whose sends are watched.
const SENDER: usize = 0;

/// The node whose endpoint is a host name.
const NAMED: usize = 1;
const NAME: &str = "second.invalid";

/// A peer outside the cluster, which never connects.
const LAPTOP_IP: &str = "10.100.0.200";

/// Counts WireGuard's packets for peers without an endpoint, by where they go.
const COUNTERS: &str = "nft -f - <<END
table inet nowhere {
    counter stayed {}
    counter left {}
    chain out {
        type filter hook output priority 0
        udp sport 51820 oifname lo counter name stayed
        udp sport 51820 oifname != lo udp dport != 51820 counter name left
    }
}
END";

/// The number of sends that the node's interface has failed since it was created.
pub fn failed_sends(node: &Node) -> u64 {
    let links: Value = node.exec(&["ip", "-s", "-j", "link", "show", "wg-sfha"]).unwrap().json().unwrap();
    links[0]["stats64"]["tx"]["errors"].as_u64().unwrap()
}

/// Two members with kernel WireGuard, and a laptop.
pub struct Pair(Cluster);

impl Pair {
    pub fn formed() -> Self {
        let cluster = Cluster::on(Lab::up(&LabOptions::named("nowhere").nodes(2)).unwrap());
        cluster.form_as(MESH_IP, &["--profile", "wan"]).unwrap();
        assert_eq!(cluster.mesh(SENDER).unwrap().backend, Backend::Kernel);
        let _: Value =
            cluster.ask(SENDER, &["mesh", "add-peer", "--name", "laptop", "--ip", LAPTOP_IP]).unwrap();
        println!("two nodes are a cluster");
        Self(cluster)
    }

    fn sender(&self) -> &Node {
        self.0.node(SENDER)
    }

    fn peer(&self, name: &str) -> Option<PeerStatus> {
        self.0.mesh(SENDER).ok()?.peers.into_iter().find(|peer| peer.name == name)
    }

    fn send_to(&self, address: &str) {
        self.sender().exec_ok(&["bash", "-c", &format!("echo >/dev/udp/{address}/9")]).unwrap();
        assert_eq!(failed_sends(self.sender()), 0, "after a send to {address}");
    }

    fn packets_that(&self, counter: &str) -> u64 {
        let list = ["nft", "-j", "list", "counter", "inet", "nowhere", counter];
        let listed: Value = self.sender().exec(&list).unwrap().json().unwrap();
        listed["nftables"][1]["counter"]["packets"].as_u64().unwrap()
    }

    /// A node starts while the other cannot be reached, and has neither an address for its name nor a remembered one.
    pub fn a_node_starts_without_the_endpoint_of_another(&self) {
        let (cluster, named) = (&self.0, self.0.node(NAMED));
        let resolve = format!("echo {} {NAME} >>/etc/hosts", named.ip());
        named.sh(&resolve).unwrap();
        let _: Value = cluster.ask(NAMED, &["mesh", "set-endpoint", NAME]).unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
        // Its own packets would give its endpoint away.
        named.sh("nft 'add table inet mute; add chain inet mute out { type filter hook output priority 0; }; add rule inet mute out udp sport 51820 drop'").unwrap();
        let restart = "systemctl stop sfha corosync; ip link del wg-sfha; rm -f /var/lib/sfha/endpoints.json
            systemctl start sfha";
        self.sender().sh(&format!("set -e; {COUNTERS}\n{restart}")).unwrap();
        let peer = wait_for("the name to be reported", MAX_WAIT, || {
            assert_eq!(failed_sends(self.sender()), 0);
            self.peer(&named.name()).filter(|it| it.endpoint_problem == Some(EndpointProblem::Unresolved))
        });
        let peer = peer.unwrap();
        assert_eq!((peer.endpoint, peer.stored_endpoint), (Some(format!("{NAME}:51820")), None));
        self.send_to(&peer.ip);
        println!("Corosync's sends to a node without an endpoint do not fail");

        self.sender().sh(&resolve).unwrap();
        wait_until("the name's address on the device", MAX_WAIT, || {
            let endpoints = self.sender().exec_ok(&["wg", "show", "wg-sfha", "endpoints"]).unwrap();
            endpoints.contains(&format!("{}:51820", named.ip()))
        })
        .unwrap();
        named.sh("nft delete table inet mute").unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
        let is_connected = || self.peer(&named.name()).is_some_and(|it| it.state == PeerState::Connected);
        wait_until("the node to be connected", MAX_WAIT, is_connected).unwrap();
        println!("the name resolves, and the nodes meet");
    }

    /// The device is left as 0.5.0 leaves it: only real peers, and the laptop without an endpoint.
    pub fn a_device_without_placeholders_is_adopted(&self) {
        let key = self.peer("laptop").unwrap().public_key;
        let script = format!(
            "set -e; systemctl stop sfha
            wg set wg-sfha peer $(wg show wg-sfha peers | grep ^sfha+) remove peer {key} remove
            wg set wg-sfha peer {key} allowed-ips {LAPTOP_IP}/32
            systemctl start sfha"
        );
        self.sender().sh(&script).unwrap();
        self.0.wait_in_step(&self.0.all(), MAX_WAIT).unwrap();
        self.send_to(LAPTOP_IP);
        self.send_to("10.100.0.99");
        self.sender().sh("ip address add fd00:5f::1/64 dev wg-sfha").unwrap();
        self.send_to("fd00:5f::99");
        let laptop = wait_for("the laptop in the status", MAX_WAIT, || self.peer("laptop")).unwrap();
        assert_eq!((laptop.endpoint, laptop.tx_bytes), (None, 0));
        assert_eq!(self.0.mesh(SENDER).unwrap().peers.len(), 2);
        println!("an older device gets its placeholders");
    }

    /// As in a removal that outlasts the peer, or in which the daemon stops.
    pub fn corosync_lists_a_node_without_a_peer(&self) {
        let peer = self.peer(&self.0.node(NAMED).name()).unwrap();
        let script = format!("set -e; systemctl stop sfha; wg set wg-sfha peer {} remove", peer.public_key);
        self.sender().sh(&script).unwrap();
        wait_until("Corosync to be alone", MAX_WAIT, || {
            let members = self.sender().exec(&["corosync-quorumtool", "-l"]).unwrap().stdout;
            members.contains(&self.sender().name()) && !members.contains(&peer.name)
        })
        .unwrap();
        self.send_to(&peer.ip);
        println!("Corosync's sends to a node without a peer do not fail");
    }

    /// Not even if the default route is the only one for the addresses of the loopback interface.
    pub fn nothing_leaves_the_node(&self) {
        let script = "set -e; ip route replace default dev eth0; ip -4 address flush lo; ip link set lo down";
        self.sender().sh(script).unwrap();
        let before = self.packets_that("stayed");
        wait_until("more handshakes", MAX_WAIT, || {
            self.send_to(LAPTOP_IP);
            self.packets_that("stayed") > before
        })
        .unwrap();
        assert_eq!(self.packets_that("left"), 0);
    }
}

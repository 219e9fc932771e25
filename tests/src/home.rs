//! Two nodes at home behind one router, and a rented one 30 ms away.

use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use crate::cluster::{CLUSTER, Cluster, MAX_WAIT, MESH_IP};
use crate::lab::{LabOptions, Line, Nat, Node, wait_until};

/// The nodes at home. The first node of the lab is the rented one.
pub const HOME: [usize; 2] = [1, 2];

/// The address of the VIP `web`, on the LAN.
pub const VIP: Ipv4Addr = Ipv4Addr::new(192, 168, 2, 100);

/// What the nodes at home name as their endpoints.
#[derive(Debug, Clone, Copy)]
pub enum Endpoints {
    /// No endpoint is named, and the router lets nothing in.
    Detected,
    /// Forwarded ports.
    Forwarded,
    /// Public IPv6 addresses.
    Ipv6,
}

/// Adds the home and its line to a lab of three nodes.
pub fn with_home(options: LabOptions, nat: Nat) -> LabOptions {
    options.home(&HOME, nat).site(&HOME[..1], Line::round_trip(Duration::from_millis(30)))
}

/// Forms the cluster, with a VIP that only the nodes at home may hold.
pub fn form(cluster: &Cluster, endpoints: Endpoints, profile: &str) -> Result<()> {
    let _: Value =
        cluster.ask(0, &["init", "--cluster", CLUSTER, "--mesh", "--ip", MESH_IP, "--profile", profile])?;
    for index in HOME {
        let (node, token) = (cluster.node(index), cluster.token(0)?.token);
        let endpoint = match endpoints {
            Endpoints::Detected => None,
            Endpoints::Forwarded => Some(format!("--endpoint={}", node.forward_port()?)),
            Endpoints::Ipv6 => {
                node.sh(&format!("ip address add 2001:db8:7::{index}/64 dev eth0 nodad"))?;
                Some(format!("--endpoint=2001:db8:7::{index}"))
            }
        };
        let _: Value =
            cluster.ask(index, &Vec::from_iter(["join", &token].into_iter().chain(endpoint.as_deref())))?;
    }
    cluster.wait_in_step(&cluster.all(), MAX_WAIT)?;
    cluster.node(HOME[0]).sh(&format!("sfha vip add web {VIP}/24 --only node2,node3")).map(drop)
}

/// Waits until each node at home sends to the other's address on the LAN.
pub fn wait_for_lan(cluster: &Cluster) -> Result<()> {
    let uses_lan = |from: usize, to: usize| {
        let lan = Some(format!("{}:51820", cluster.node(to).ip()));
        cluster
            .mesh(from)
            .is_ok_and(|mesh| mesh.peers.iter().any(|it| it.endpoint == lan && it.path == "direct"))
    };
    wait_until("the path on the LAN", MAX_WAIT, || uses_lan(1, 2) && uses_lan(2, 1))
        .map(drop)
        .with_context(|| format!("{:?}", HOME.map(|it| cluster.mesh(it))))
}

/// Sets the clock of sfha and its WireGuard to an offset, such as `-30m`.
/// The first call only takes effect at the next boot.
pub fn set_clock(node: &Node, offset: &str) -> Result<()> {
    let environment = "[Service]\nEnvironment=LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1 \
        FAKETIME_TIMESTAMP_FILE=/etc/clock FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 SFHA_WIREGUARD=userspace\n";
    for unit in ["sfha", "sfha-wg"] {
        node.write_file(&format!("/etc/systemd/system/{unit}.service.d/clock.conf"), environment)?;
    }
    node.write_file("/etc/clock", offset)
}

/// Takes the line and the IPv6 prefix away for `time`, and checks that the VIP stays where it is.
pub fn outlive_break(cluster: &Cluster, time: Duration) -> Result<()> {
    let holder = cluster.wait_active("web", &cluster.all(), MAX_WAIT)?;
    let watcher = cluster.lab().watch_address(VIP.into())?;
    watcher.wait_holders(&[holder], MAX_WAIT)?;
    cluster.node(holder).set_online(false)?;
    for node in HOME {
        cluster.node(node).sh("ip -6 address flush dev eth0 scope global")?;
    }
    std::thread::sleep(time);
    cluster.node(holder).set_online(true)?;
    cluster.wait_in_step(&cluster.all(), MAX_WAIT)?;
    let (holders, report) = (watcher.holders(), watcher.finish()?);
    ensure!(holders == [holder] && report.holdings.len() == 1, "the VIP was interrupted: {report:?}");
    Ok(())
}

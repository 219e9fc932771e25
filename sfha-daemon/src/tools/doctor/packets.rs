//! Tests the ports of the other nodes with packets: rules do not show what a router or a provider drops.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use sfha_proto::doctor::{Level, Observation, Symptom};
use sfha_proto::status::{ClusterStatus, NodeStatus, Phase};
use tokio::net::TcpStream;

use crate::io::echo;
use crate::storage::paths::MESH_API_PORT;
use crate::tools::firewall::databases::Databases;
use crate::tools::firewall::needs::COROSYNC_PORT;

const CONNECT_TIMEOUT: Duration = Duration::from_millis(1500);

/// Which ports of another node answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reached {
    pub node: String,
    pub tcp: bool,
    /// `None` if its version is unknown, or answers no test.
    pub udp: Option<bool>,
    /// The other node is in this node's ring, or this node has no ring.
    pub corosync: bool,
    /// The ports of its copies that neither accept a connection nor refuse it, as that of a stopped server does.
    pub silent_databases: Vec<u16>,
}

/// Tests the nodes whose daemon is known to run, by the group or by an answer.
pub async fn gather(status: &ClusterStatus, databases: &Databases) -> Vec<Reached> {
    let others = status.nodes.iter().filter(|node| node.name != status.node);
    join_all(others.map(|node| reach(node, status.phase, databases))).await.into_iter().flatten().collect()
}

async fn reach(node: &NodeStatus, phase: Phase, databases: &Databases) -> Option<Reached> {
    let address = SocketAddr::new(node.address.parse().ok()?, MESH_API_PORT);
    let connection = tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await;
    let tcp = connection.is_ok_and(|connection| connection.is_ok());
    let udp = match node.program.is_some() {
        true => Some(echo::answers(address).await),
        false => None,
    };
    let mut silent_databases = Vec::new();
    for &(_, port) in databases.copies.iter().filter(|(id, _)| tcp && *id == node.id) {
        match tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect((address.ip(), port))).await {
            Ok(Ok(_)) => {}
            Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => {}
            _ => silent_databases.push(port),
        }
    }
    (tcp || node.daemon).then(|| Reached {
        node: node.name.clone(),
        tcp,
        udp,
        corosync: node.online || phase == Phase::Disconnected,
        silent_databases,
    })
}

pub fn judge(all: &[Reached]) -> Vec<Observation> {
    let mut found = Vec::new();
    for Reached { node, tcp, udp, corosync, silent_databases } in all {
        let ports = [
            (MESH_API_PORT, "TCP", *tcp),
            (MESH_API_PORT, "UDP", *udp != Some(false)),
            (COROSYNC_PORT, "UDP", *corosync),
        ];
        let databases = silent_databases.iter().map(|port| (*port, "TCP", false));
        for (port, protocol, _) in ports.into_iter().chain(databases).filter(|(.., answers)| !answers) {
            let silent = Observation::new(Level::Warning, Symptom::PortSilent).with("node", node.as_str());
            found.push(silent.with("port", port).with("protocol", protocol));
        }
    }
    let count = all.iter().filter(|reached| reached.udp.is_some()).count();
    if found.is_empty() && count > 0 {
        found.push(Observation::new(Level::Ok, Symptom::PortsAnswer).with("count", count));
    }
    found
}

//! The rule about containers that clients reach at a VIP, and that a move of that VIP would leave behind.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use super::{Fault, Findings, Subject};
use crate::readiness::Obstacle;
use crate::status::{ClusterStatus, NodeStatus, VipStatus};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Uncovered<'a> {
    pub container: &'a str,
    pub node: &'a str,
    /// The VIPs whose move would make some of its `ports` unreachable.
    pub vips: BTreeSet<&'a str>,
    pub ports: BTreeSet<u16>,
}

impl Uncovered<'_> {
    /// The ports, separated by commas.
    #[must_use]
    pub fn port_list(&self) -> String {
        Vec::from_iter(self.ports.iter().map(u16::to_string)).join(", ")
    }
}

pub(super) fn find<'a>(status: &'a ClusterStatus, found: &mut Findings<'a>) {
    for node in &status.nodes {
        for (container, published) in &node.uncovered_containers {
            let (mut vips, mut ports) = (BTreeSet::new(), BTreeSet::new());
            for vip in status.vips.iter().filter(|it| it.holder.as_ref() == Some(&node.name)) {
                for socket in
                    published.iter().filter(|it| is_at(vip, it) && is_lost_by_move(status, vip, it.port()))
                {
                    vips.insert(vip.name.as_str());
                    ports.insert(socket.port());
                }
            }
            if !ports.is_empty() {
                let uncovered = Uncovered { container, node: &node.name, vips, ports };
                found.warning(&Subject::Container(container.clone()), Fault::ContainerUncovered(uncovered));
            }
        }
    }
}

fn is_at(vip: &VipStatus, socket: &SocketAddr) -> bool {
    let address = vip.address.split('/').next().and_then(|it| it.parse::<IpAddr>().ok());
    socket.ip().is_unspecified() || Some(socket.ip()) == address
}

/// A port is not lost if each node that may take the VIP has a container of its own for it.
fn is_lost_by_move(status: &ClusterStatus, vip: &VipStatus, port: u16) -> bool {
    let may_take = |node: &&NodeStatus| {
        let is_excluded =
            vip.not_ready.iter().any(|it| it.node == node.name && it.reason == Obstacle::Excluded);
        node.daemon && !node.witness && !is_excluded
    };
    let serves = |node: &NodeStatus| {
        node.uncovered_containers.values().flatten().any(|it| it.port() == port && is_at(vip, it))
    };
    !status.nodes.iter().filter(may_take).all(serves)
}

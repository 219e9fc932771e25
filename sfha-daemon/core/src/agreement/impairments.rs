//! What nodes lack to serve VIPs: the link of an interface, an answer of the gateway, or a check that passes.
//!
//! Nodes report links and gateways as lacks, and checks as verdicts. [`Ledger::impairment`] combines them.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use sfha_proto::status::LackCode;

use crate::agreement::ledger::Ledger;
use crate::agreement::placement::Constraints;
use crate::config::resources::WhenUnhealthy;
use crate::ids::NodeId;
use crate::state::ClusterState;

/// The worst thing that a node lacks to serve a VIP.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Impairment {
    /// No interface suits the VIP.
    Interface,
    /// The VIP's interface has no link.
    Link(String),
    /// A tracked interface has no link or does not exist.
    Tracked(String),
    /// The gateway does not answer.
    Gateway(IpAddr),
    /// A check of the VIP fails.
    Check(String),
    /// A check of the VIP has no result yet.
    Unchecked(String),
    /// Nothing any more, but not for long enough. Counts like what it lacked before: its severity.
    Recovering(u8),
}

impl Impairment {
    /// How badly the VIP is served: not at all, not reachable, not by what is checked, or not from everywhere. A check
    /// can itself be wrong on all nodes, so a dead link is worse.
    #[must_use]
    pub fn severity(&self) -> u8 {
        match self {
            Self::Interface => 4,
            Self::Link(_) => 3,
            Self::Check(_) | Self::Unchecked(_) => 2,
            Self::Tracked(_) | Self::Gateway(_) => 1,
            Self::Recovering(before) => *before,
        }
    }

    /// Code and name, as in the status.
    #[must_use]
    pub fn shown(&self) -> (LackCode, Option<String>) {
        match self {
            Self::Interface => (LackCode::NoInterface, None),
            Self::Link(interface) | Self::Tracked(interface) => (LackCode::NoLink, Some(interface.clone())),
            Self::Gateway(address) => (LackCode::NoGateway, Some(address.to_string())),
            Self::Check(name) => (LackCode::CheckFailed, Some(name.clone())),
            Self::Unchecked(name) => (LackCode::Unchecked, Some(name.clone())),
            Self::Recovering(_) => (LackCode::Recovering, None),
        }
    }
}

/// [`Impairment::severity`]; 0 if nothing is lacking.
#[must_use]
pub fn severity(impairment: Option<&Impairment>) -> u8 {
    impairment.map_or(0, Impairment::severity)
}

/// What the members lack, by VIP and node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Impairments(BTreeMap<String, BTreeMap<NodeId, Impairment>>);

impl Impairments {
    pub fn set(&mut self, vip: &str, node: NodeId, impairment: Option<Impairment>) {
        match impairment {
            Some(impairment) => drop(self.0.entry(vip.to_owned()).or_default().insert(node, impairment)),
            None => {
                if let Some(nodes) = self.0.get_mut(vip) {
                    nodes.remove(&node);
                }
                self.0.retain(|_, nodes| !nodes.is_empty());
            }
        }
    }

    /// An operator moves a VIP to a node that lacks nothing any more: it need not wait longer.
    pub fn recovered(&mut self, vip: &str, node: NodeId) {
        if matches!(self.get(vip, node), Some(Impairment::Recovering(_))) {
            self.set(vip, node, None);
        }
    }

    #[must_use]
    pub fn get(&self, vip: &str, node: NodeId) -> Option<&Impairment> {
        self.0.get(vip)?.get(&node)
    }

    /// Everything that one node lacks.
    pub fn of_node(&self, node: NodeId) -> impl Iterator<Item = (&String, &Impairment)> + '_ {
        self.0.iter().filter_map(move |(vip, nodes)| Some((vip, nodes.get(&node)?)))
    }
}

impl Ledger {
    /// The worst thing that a node lacks to serve a VIP.
    #[must_use]
    pub fn impairment(&self, order: &Constraints, vip: &str, node: NodeId) -> Option<Impairment> {
        let reported = self.impairments.get(vip, node).cloned();
        reported.into_iter().chain(self.check_lack(order, vip, node)).max_by_key(Impairment::severity)
    }

    /// Without a result, a check passes on the holder of the VIP and on no other node: a new check moves nothing before
    /// it fails.
    fn check_lack(&self, order: &Constraints, vip: &str, node: NodeId) -> Option<Impairment> {
        let healthy = |check: &String| self.verdicts.get(check)?.get(&node)?.healthy;
        let checks = order.vip_checks(vip);
        if let Some(failing) = checks.iter().find(|check| healthy(check) == Some(false)) {
            return Some(Impairment::Check(failing.clone()));
        }
        let unchecked = checks.iter().find(|check| healthy(check).is_none());
        unchecked.filter(|_| !self.is_held_by(vip, node)).cloned().map(Impairment::Unchecked)
    }

    /// The VIP must not be on that node, even if no other can have it.
    #[must_use]
    pub fn is_barred(&self, state: &ClusterState, order: &Constraints, vip: &str, node: NodeId) -> bool {
        let is_strict = state.vips.get(vip).is_some_and(|vip| vip.when_unhealthy == WhenUnhealthy::Nowhere);
        is_strict && self.check_lack(order, vip, node).is_some()
    }

    /// Keeps the nodes that lack least for these resources. Returns how much that is: 0 is nothing.
    pub fn keep_best<N>(&self, order: &Constraints, group: &[String], nodes: &mut N) -> u8
    where
        N: Default + Extend<NodeId> + IntoIterator<Item = NodeId>,
    {
        if self.impairments.0.is_empty() && group.iter().all(|name| order.vip_checks(name).is_empty()) {
            return 0;
        }
        let impairment = |name: &String, node| severity(self.impairment(order, name, node).as_ref());
        let worst = |node| group.iter().map(|name| impairment(name, node)).max().unwrap_or_default();
        let rated: Vec<(u8, NodeId)> =
            std::mem::take(nodes).into_iter().map(|node| (worst(node), node)).collect();
        let least = rated.iter().map(|(worst, _)| *worst).min().unwrap_or_default();
        nodes.extend(rated.into_iter().filter(|(worst, _)| *worst == least).map(|(_, node)| node));
        least
    }
}

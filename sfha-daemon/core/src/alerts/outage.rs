//! Recognises that the whole cluster was down: no node could send an alert meanwhile.
//!
//! A node that gains quorum for the first time after a boot writes that into the book. If every member of that quorum
//! was down between an earlier epoch and this one, no node has carried the cluster through. No clocks are compared.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sfha_proto::status::ClusterStatus;

use super::troubles::is_planned;

/// The return of a node after a boot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Comeback {
    /// The epoch in which the node has first had quorum.
    pub epoch: u64,
    /// The epoch of the state with which its daemon has started.
    pub earlier_epoch: u64,
    /// When it last had quorum before the boot, as a Unix time.
    pub last_seen: i64,
}

/// Returns when the outage began that has ended with this `status`; `None` if there was none, or if it was planned.
/// `status` is the first one with quorum since this node has booted.
pub(super) fn began(status: &ClusterStatus, comebacks: &BTreeMap<String, Comeback>) -> Option<i64> {
    let epoch = comebacks.get(&status.node)?.epoch;
    let members = Vec::from_iter(status.nodes.iter().filter(|it| it.daemon));
    if members.iter().all(|it| it.witness || is_planned(status, &it.name)) {
        return None;
    }
    let was_down = |it: &&Comeback| it.earlier_epoch < epoch && epoch <= it.epoch;
    let last_seen = members.iter().map(|node| Some(comebacks.get(&node.name).filter(was_down)?.last_seen));
    last_seen.collect::<Option<Vec<i64>>>()?.into_iter().max()
}

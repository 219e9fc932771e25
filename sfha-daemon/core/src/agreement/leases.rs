//! How soon a service certainly ends on a node that is cut off.
//!
//! Each node's guard is a process that ends a service some time after its daemon last renewed the service's lease. The
//! holder reports the services that its guard covers. If it is lost, the others need not wait for anything else.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::ids::NodeId;

/// Lengths of leases in milliseconds, by unit.
pub type UnitLeases = BTreeMap<String, u64>;

/// What the holders of services have reported, by service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leases(BTreeMap<String, Lease>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Lease {
    node: NodeId,
    /// From the last renewal to the end, in milliseconds.
    ms: u64,
}

impl Leases {
    /// A node reports whether its guard covers a service that it holds.
    pub fn set(&mut self, service: &str, node: NodeId, ms: Option<u64>) {
        match ms {
            Some(ms) => drop(self.0.insert(service.to_owned(), Lease { node, ms })),
            None => self.end(service, node),
        }
    }

    /// The service no longer runs there.
    pub fn end(&mut self, service: &str, node: NodeId) {
        if self.get(service, node).is_some() {
            self.0.remove(service);
        }
    }

    /// The daemon of that node has died: what it reported is void.
    pub fn end_all_of(&mut self, node: NodeId) {
        self.0.retain(|_, lease| lease.node != node);
    }

    /// All leases in milliseconds, by service.
    pub fn iter(&self) -> impl Iterator<Item = (&String, u64)> {
        self.0.iter().map(|(name, lease)| (name, lease.ms))
    }

    /// The lease of a service on that node, in milliseconds.
    #[must_use]
    pub fn get(&self, service: &str, node: NodeId) -> Option<u64> {
        self.0.get(service).filter(|lease| lease.node == node).map(|lease| lease.ms)
    }
}

//! The floor of the record: a position that every copy in sync has had on disk.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::replication::CopyState;

use crate::cluster::grants::GrantContext;
use crate::ids::NodeId;
use crate::state::in_sync::Record;
use crate::time::Time;

/// Shortest time between two records that differ in their floor alone.
const INTERVAL: Duration = Duration::from_secs(30);

#[derive(Debug, Clone, Default)]
pub(super) struct Floor {
    /// What each copy has stored since it follows.
    stored: BTreeMap<NodeId, u64>,
    due: Time,
}

impl Floor {
    /// The primary's own position comes from the ledger, too: the members must know it before they know the floor.
    pub fn observe(&mut self, cx: &GrantContext<'_>, name: &str) {
        for node in cx.state.data_nodes(name) {
            let copy = cx.ledger.copy(name, node);
            let copy = copy.filter(|it| matches!(it.state, CopyState::Primary | CopyState::Following));
            match copy.and_then(|it| it.position.as_ref()) {
                Some(position) => self.stored.extend(position.stored.map(|stored| (node, stored))),
                None => drop(self.stored.remove(&node)),
            }
        }
    }

    /// The floor of a record with these nodes. Only a node that joins can lower it.
    pub fn next(&self, old: &Record, in_sync: &BTreeSet<NodeId>) -> Option<u64> {
        let of = |node: &NodeId| {
            let stored = self.stored.get(node).copied();
            if old.in_sync.contains(node) { stored.max(old.floor) } else { stored.or(old.floor) }
        };
        in_sync.iter().map(of).min()?
    }

    pub fn is_due(&self, now: Time) -> bool {
        self.due <= now
    }

    pub fn written(&mut self, now: Time) {
        self.due = now + INTERVAL;
    }
}

//! Nodes that only vote and relay.

use sfha_proto::Failure;

use super::ClusterState;
use crate::ids::NodeId;
use crate::refusal::{already, invalid, not_found};

impl ClusterState {
    #[must_use]
    pub fn is_witness(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|it| it.witness)
    }

    /// Makes a node a witness, or an ordinary node again. A node cannot become a witness while a resource or its data
    /// depends on that node alone.
    pub(super) fn set_witness(&mut self, node: NodeId, witness: bool) -> Result<(), Failure> {
        let (mut next, node_name) = (self.clone(), self.node_name(node));
        let entry = next.nodes.get_mut(&node).ok_or_else(|| not_found("node", &node_name))?;
        if std::mem::replace(&mut entry.witness, witness) == witness {
            return Err(already("witness"));
        }
        if next.nodes.values().all(|it| it.witness) {
            return Err(invalid("node", &node_name, "all-witnesses"));
        }
        for name in self.vips.keys().chain(self.services.keys()).filter(|name| self.allows(name, node)) {
            let left = next.data_nodes(name).filter(|id| !next.is_async(name, *id)).count();
            if left < self.replicas_of(name).map_or(1, |it| it.min_copies) || self.is_async(name, node) {
                return Err(invalid("node", &node_name, "witness-needed").with("name", name.as_str()));
            }
            // A witness stops its copies at once, so a primary could not send its last writes.
            if self.copies.get(name).is_some_and(|record| record.primary == node) {
                return Err(invalid("node", &node_name, "witness-primary").with("name", name.as_str()));
            }
            if self.has_current_copy(name) && !next.has_current_copy(name) {
                return Err(invalid("node", &node_name, "last-copy"));
            }
        }
        next.revision += 1;
        *self = next;
        Ok(())
    }
}

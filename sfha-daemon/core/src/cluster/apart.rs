//! Resources that have no node, or cannot move to one, because of others that they are kept apart from.

use sfha_proto::{ErrorCode, Failure};

use crate::cluster::Cluster;
use crate::ids::NodeId;

impl Cluster {
    /// What has the nodes that this resource could use, if it has none for that reason alone.
    pub(crate) fn apart_from(&self, name: &str) -> Vec<String> {
        let order = self.state.order();
        if order.never_with(name).next().is_none()
            || !self.is_operational()
            || self.state.is_maintained(name)
            || self.state.stopped.contains(name)
            || self.ledger.target(name).is_some()
        {
            return Vec::new();
        }
        let works = |node: &NodeId| self.ledger.can_take(&self.state, order, name, *node);
        let nodes: Vec<NodeId> = self.candidates().into_iter().filter(works).collect();
        let has_one = |other: &&String| {
            let node = self.ledger.holder(other).or(self.ledger.target(other));
            node.is_some_and(|node| nodes.contains(&node))
        };
        order.never_with(name).filter(has_one).cloned().collect()
    }

    /// Refuses to move a group to a node where something is, or moves to, that it is kept apart from. `moves` returns the
    /// new node of a resource that moves, too.
    pub(crate) fn check_apart(
        &self,
        group: &[String],
        node: NodeId,
        moves: impl Fn(&String) -> Option<NodeId>,
    ) -> Result<(), Failure> {
        let place = |name: &String| moves(name).or(self.ledger.holder(name));
        for name in group {
            let mut others = self.state.order().never_with(name);
            if let Some(other) = others.find(|other| place(other) == Some(node)) {
                let failure = Failure::new(ErrorCode::KeptApart).with("name", name.as_str());
                return Err(failure.with("by", other.as_str()).with("node", self.state.node_name(node)));
            }
        }
        Ok(())
    }
}

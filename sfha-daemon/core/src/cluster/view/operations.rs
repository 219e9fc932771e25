//! The operations that are under way. Adding, removing and growing need no record of their own: the state has their
//! goal, and each node works towards it.

use sfha_proto::operation::{OperationKind as Kind, OperationStatus, OperationStep as Step};
use sfha_proto::replication::CopyState;

use super::View;
use crate::agreement::replication::CopyReport;
use crate::ids::NodeId;

impl View<'_> {
    pub(super) fn operations(&self) -> Vec<OperationStatus> {
        let mut all =
            Vec::from_iter(self.state.operations.iter().map(|(name, it)| it.status(name, self.state)));
        for (name, record) in &self.state.copies {
            let volume = self.state.volume_of(name);
            let source = self.ledger.copy(name, record.primary);
            if record.generation == 0 && volume.is_some() && source.is_none_or(|it| it.position.is_none()) {
                let import = OperationStatus::new(
                    name,
                    Kind::Add,
                    Step::Import,
                    vec![self.state.node_name(record.primary)],
                );
                all.push(OperationStatus { percent: source.and_then(|it| it.percent), ..import });
            }
            if let Some(transfer) = source.and_then(|it| it.volume()?.precopy) {
                let nodes = vec![self.state.node_name(record.primary)];
                all.push(
                    OperationStatus::new(name, Kind::Add, Step::Precopy, nodes).with_transfer(Some(transfer)),
                );
            }
            let is_first_copy = |node, copy: &CopyReport| {
                record.generation == 1
                    && copy.state == CopyState::Rebuilding
                    && record.must_keep(node)
                    && record.request(node).is_none()
            };
            all.extend(self.on_copies(name, Kind::Add, Step::Replicate, is_first_copy));
            let is_smaller = |_, copy: &CopyReport| {
                copy.volume().zip(volume).is_some_and(|(own, wanted)| own.size_bytes < wanted.size.0)
            };
            all.extend(self.on_copies(name, Kind::Grow, Step::Grow, is_smaller));
        }
        for (name, retired) in &self.state.retired {
            let nodes = retired.nodes.iter().map(|node| self.state.node_name(*node)).collect();
            let percent = retired
                .nodes
                .iter()
                .filter_map(|node| self.ledger.handed_back.get(name)?.get(node))
                .min()
                .copied();
            all.push(OperationStatus {
                percent,
                ..OperationStatus::new(name, Kind::Remove, Step::HandBack, nodes)
            });
        }
        all
    }

    /// The status of an operation whose `step` the copies carry out, with the progress of the slowest copy.
    /// `None` if no copy is at that step.
    fn on_copies(
        &self,
        name: &str,
        kind: Kind,
        step: Step,
        is_at_it: impl Fn(NodeId, &CopyReport) -> bool,
    ) -> Option<OperationStatus> {
        let copies =
            self.state.data_nodes(name).filter_map(|node| Some((node, self.ledger.copy(name, node)?)));
        let copies = Vec::from_iter(copies.filter(|(node, copy)| is_at_it(*node, copy)));
        let percent = copies.iter().map(|(_, copy)| copy.percent).min()?;
        let nodes = copies.iter().map(|(node, _)| self.state.node_name(*node)).collect();
        Some(OperationStatus { percent, ..OperationStatus::new(name, kind, step, nodes) })
    }
}

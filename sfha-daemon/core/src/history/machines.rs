//! Events about nodes that run and are impaired: a broken path, a bad disk, a clone, an old state, no other node to
//! replace them.

use std::time::Duration;

use sfha_proto::history::{EventKind, HistoryEvent};
use sfha_proto::safety::SinglePointCause;
use sfha_proto::status::ClusterStatus;

use super::{Condition, Draft, Moment, Tracker};

impl Tracker {
    pub(super) fn machines(&mut self, status: &ClusterStatus) {
        for node in &status.nodes {
            let name = node.name.as_str();
            // The node's return is reported as that of any lost node.
            let stepped_out = Draft::new(EventKind::NodeSteppedOut).detail(node.stepped_out.join(", "));
            self.report_once(Condition::SteppedOut, name, !node.stepped_out.is_empty(), stepped_out);
            self.report_once(Condition::Cloned, name, node.cloned, Draft::new(EventKind::NodeCloned));
            match &node.disk {
                Some(fault) => {
                    let failed = Draft::new(EventKind::DiskFailed).detail(fault.as_str());
                    self.report_once(Condition::DiskBad, name, true, failed);
                }
                None if node.daemon
                    && let Some(begin) = self.end(Condition::DiskBad, name) =>
                {
                    self.emit(
                        Draft::new(EventKind::DiskRecovered).node(name).ending(Some(&begin), self.now.at),
                    );
                }
                None => {}
            }
        }
        let outdated = Draft::new(EventKind::NodeOutdated);
        self.report_once(Condition::Outdated, &status.node, status.outdated, outdated);
    }

    /// This node has stood still while it held something.
    pub fn paused(&mut self, length: Duration, now: Moment) -> Vec<HistoryEvent> {
        self.now = now;
        self.emit(Draft { duration: Some(length), ..Draft::new(EventKind::NodePaused).node(&self.me) });
        std::mem::take(&mut self.events)
    }

    pub(super) fn single_points(&mut self, status: &ClusterStatus) {
        let safety = status.assess_safety();
        for point in &safety.single_points {
            let found = Draft::new(EventKind::SinglePoint).detail(point.cause.as_str());
            let resource = point.names.first().filter(|_| point.cause == SinglePointCause::Resource).cloned();
            self.report_once(Condition::SinglePoint, &point.node, true, Draft { resource, ..found });
        }
        // A cluster that survives no failure at all names no node.
        for node in status.nodes.iter().filter(|_| safety.failures_survived > Some(0)) {
            if let Some(begin) = self.end(Condition::SinglePoint, &node.name) {
                let over = Draft::new(EventKind::SinglePointOver).node(&node.name);
                self.emit(over.ending(Some(&begin), self.now.at));
            }
        }
    }

    /// Emits the event when the condition begins.
    fn report_once(&mut self, condition: Condition, node: &str, holds: bool, event: Draft) {
        if !holds {
            self.end(condition, node);
        } else if !self.has_begun(condition, node) {
            let id = self.emit(event.node(node));
            self.begin(condition, node, Some(id), None, None);
        }
    }
}

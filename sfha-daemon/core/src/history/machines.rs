//! Events about nodes that run and are impaired: a broken path, a bad disk, a clone, an old state.

use sfha_proto::history::EventKind;
use sfha_proto::status::ClusterStatus;

use super::{Condition, Draft, Tracker};

impl Tracker {
    pub(super) fn machines(&mut self, status: &ClusterStatus) {
        for node in &status.nodes {
            let name = node.name.as_str();
            // Its return is reported as that of any lost node.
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

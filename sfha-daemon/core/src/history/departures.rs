//! How nodes have left, which their status does not show.

use std::time::Duration;

use sfha_proto::history::{EventKind, Level};

use super::{Departures, Draft, Tracker};

/// `detail` of the loss of a daemon that stopped in order, and of its node afterwards.
const STOPPED: &str = "stopped";

/// `detail` of the loss of a node that was back before it was missed.
const UNNOTICED: &str = "unnoticed";

/// For so long such a loss is the cause of what the node gives up.
const UNNOTICED_CAUSE_AGE: Duration = Duration::from_secs(10);

impl Tracker {
    /// Reports the loss of a node or its daemon.
    pub(super) fn departed(&mut self, kind: EventKind, node: &str) -> u64 {
        let is_orderly = self.departures.stopped.contains(node);
        let detail = is_orderly.then(|| STOPPED.to_owned());
        let id = self.emit(Draft { detail, ..Draft::new(kind).node(node) });
        if let Some(event) = self.events.last_mut().filter(|_| is_orderly) {
            event.level = Level::Warning;
        }
        id
    }

    /// Reports the holders that were cut off while every status showed them online.
    pub(super) fn report_departures(&mut self, departures: Departures) {
        let before = std::mem::replace(&mut self.departures, departures).unnoticed;
        let (Some(group), Some(resources)) = (self.group.clone(), self.resources.clone()) else { return };
        for node in group.nodes.iter().filter(|node| node.online).map(|node| &node.name) {
            let holds = || resources.readiness().any(|resource| resource.holder == Some(node));
            if self.departures.unnoticed.get(node) > before.get(node) && holds() {
                let id = self.emit(Draft::new(EventKind::NodeLost).node(node).detail(UNNOTICED));
                self.emit(Draft::new(EventKind::NodeBack).node(node).cause(Some(id)));
                self.unnoticed_losses.insert(node.clone(), (id, self.now.at));
            }
        }
    }

    pub(super) fn unnoticed_loss(&self, node: &str) -> Option<u64> {
        let (id, at) = self.unnoticed_losses.get(node)?;
        (self.now.at.since(*at) <= UNNOTICED_CAUSE_AGE).then_some(*id)
    }

    /// No node knows when such a loss began.
    pub(super) fn is_unnoticed_loss(&self, event: u64) -> bool {
        self.unnoticed_losses.values().any(|(id, _)| *id == event)
    }
}

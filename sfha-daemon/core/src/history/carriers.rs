//! Events about the providers of VIPs.

use std::time::Duration;

use sfha_proto::carrier::{CarrierError, CarrierErrorKind, CarrierReport};

use super::{Draft, EventKind, Tracker, VipStatus};

/// A lock is part of an ordinary move.
fn error(report: &CarrierReport) -> Option<&CarrierError> {
    report.error.as_ref().filter(|error| error.kind != CarrierErrorKind::Locked)
}

impl Tracker {
    pub(super) fn carrier(&mut self, was: Option<&VipStatus>, vip: &VipStatus) {
        for (node, report) in &vip.carrier {
            let before = was.and_then(|was| was.carrier.get(node));
            let draft = |kind| Draft::new(kind).resource(&vip.name).node(node).detail(vip.via.as_str());
            match (before.and_then(error), error(report)) {
                (old, Some(new)) if old.map(|old| old.kind) != Some(new.kind) => {
                    self.emit(draft(EventKind::CarrierFailed).detail(new.to_text()));
                }
                (Some(_), None) => drop(self.emit(draft(EventKind::CarrierRecovered))),
                _ => {}
            }
            // The first report that this node sees may contain old moves.
            let Some(before) = before else { continue };
            let is_diverted = report.diversions > before.diversions;
            if is_diverted {
                self.emit(draft(EventKind::CarrierDiverted).moved(None, report.diverted_to.as_deref()));
            }
            if let Some(ms) = report.moved_in_ms.filter(|_| is_diverted || before.moved_in_ms.is_none()) {
                let cause = self.recent_event(|event| event.resource.as_ref() == Some(&vip.name));
                let moved = draft(EventKind::CarrierMoved).cause(cause);
                self.emit(Draft { duration: Some(Duration::from_millis(ms)), ..moved });
            }
        }
    }
}

//! Events about the copies of replicated services.

use std::time::Duration;

use sfha_proto::readiness::Obstacle;
use sfha_proto::replication::{CopyState, CopyStatus, DriverProblem};

use super::{Draft, EventKind, ServiceStatus, Tracker};
use crate::driver::MAX_WARNINGS;
use crate::time::Time;

/// A trouble is reported again if the copy has worked without it for this long.
const QUIET_TIME: Duration = Duration::from_secs(30);

/// A problem or a warning that was reported.
#[derive(Debug)]
pub(super) struct Trouble {
    what: (EventKind, String),
    over_since: Option<Time>,
}

fn troubles(copy: &CopyStatus) -> Vec<(EventKind, String)> {
    use DriverProblem::{Incomplete, NotConnected, NotRunning, Receiving, Recovering, Saving};
    let is_routine = |it: &DriverProblem| {
        matches!(it, Incomplete | NotConnected | NotRunning | Receiving | Recovering | Saving)
    };
    let problem =
        copy.problem.iter().filter(|it| !is_routine(it)).map(|it| (EventKind::CopyProblem, it.to_string()));
    let warnings =
        copy.warnings.iter().map(|it| (EventKind::CopyWarning, format!("{} {}", it.code, it.names)));
    problem.chain(warnings).collect()
}

impl Tracker {
    pub(super) fn copies(&mut self, was: &ServiceStatus, service: &ServiceStatus) {
        for copy in &service.copies {
            let before = was.copies.iter().find(|it| it.node == copy.node);
            let resumed = |it: &CopyStatus| it.volume.as_ref().map(|volume| volume.resumed_from);
            if let (Some(None), Some(Some(at))) = (before.and_then(resumed), resumed(copy)) {
                self.emit(
                    Draft::new(EventKind::VolumeResumed)
                        .resource(&service.name)
                        .node(&copy.node)
                        .detail(at.to_string()),
                );
            }
            // Each large upload puts the copies of a volume behind.
            let counted = was.is_in_sync(&copy.node) || before.is_some_and(|it| it.behind);
            let draft = match (counted, service.is_in_sync(&copy.node) || copy.behind) {
                (true, false) if copy.replay_late => {
                    Draft::new(EventKind::CopyStale).detail(Obstacle::ReplayLate.as_str())
                }
                (true, false) => Draft::new(EventKind::CopyStale).detail(copy.state.as_str()),
                (false, true) => Draft::new(EventKind::CopyInSync),
                _ => continue,
            };
            self.emit(draft.resource(&service.name).node(&copy.node));
        }
    }

    /// Only the newest path counts: an older one enters the list when an operator deletes another.
    pub(super) fn kept_data(&mut self, was: &ServiceStatus, service: &ServiceStatus) {
        for copy in was.copies.iter().chain(&service.copies) {
            let Some(kept) = &copy.kept else { continue };
            let known = self.kept.insert((service.name.clone(), copy.node.clone()), kept.clone());
            if let Some(path) = kept.last().filter(|path| known.is_some_and(|known| !known.contains(path))) {
                self.emit(
                    Draft::new(EventKind::CopyKept).resource(&service.name).node(&copy.node).detail(path),
                );
            }
        }
    }

    pub(super) fn deleted_snapshots(&mut self, was: &ServiceStatus, service: &ServiceStatus) {
        for copy in was.copies.iter().chain(&service.copies) {
            let Some(reported) = copy.volume.as_ref().map(|it| &it.deletions) else { continue };
            let known = self
                .deletions
                .entry((service.name.clone(), copy.node.clone()))
                .or_insert_with(|| reported.clone());
            let new = Vec::from_iter(reported.iter().filter(|it| !known.contains(it)));
            // A report without deletions must not erase the known ones.
            if !new.is_empty() {
                known.clone_from(reported);
            }
            for deletion in new {
                let detail = format!("{} {}", deletion.reason, deletion.snapshot);
                self.emit(
                    Draft::new(EventKind::SnapshotsDeleted)
                        .resource(&service.name)
                        .node(&copy.node)
                        .detail(detail),
                );
            }
        }
    }

    pub(super) fn copy_troubles(&mut self, service: &ServiceStatus) {
        let now = self.now.at;
        for copy in &service.copies {
            let (key, present) = ((service.name.clone(), copy.node.clone()), troubles(copy));
            let works =
                matches!(copy.state, CopyState::Primary | CopyState::Following) && copy.problem.is_none();
            let mut known = self.troubles.remove(&key).unwrap_or_default();
            known.retain(|it| it.over_since.is_none_or(|since| now.since(since) < QUIET_TIME));
            for trouble in &mut known {
                let is_over = works && !present.contains(&trouble.what);
                trouble.over_since = is_over.then(|| trouble.over_since.unwrap_or(now));
            }
            for what in present {
                // A text may differ each time, by a time or a process.
                let has_room = known.iter().filter(|it| it.what.0 == what.0).count() < MAX_WARNINGS;
                if has_room && known.iter().all(|it| it.what != what) {
                    self.emit(Draft::new(what.0).resource(&service.name).node(&copy.node).detail(&what.1));
                    known.push(Trouble { what, over_since: None });
                }
            }
            self.troubles.extend((!known.is_empty()).then_some((key, known)));
        }
    }
}

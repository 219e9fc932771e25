//! Events about recorded operations.

use sfha_proto::operation::OperationStatus;
use sfha_proto::status::ClusterStatus;

use super::{Draft, EventKind, Tracker};

impl Tracker {
    pub(super) fn operations(&mut self, before: &ClusterStatus, status: &ClusterStatus) {
        for operation in status.operations.iter().filter(|it| it.id.is_some()) {
            let was = before.operations.iter().find(|it| it.id == operation.id && it.name == operation.name);
            if was.is_none() {
                self.operation(EventKind::OperationBegun, operation, operation.snapshot.as_slice());
            }
            match &operation.problem {
                _ if !operation.has_ended() => {}
                // An addition that is done still fails if its import does.
                problem if was.is_some_and(|it| it.has_ended() && it.problem == *problem) => {}
                None => self.operation(EventKind::OperationDone, operation, operation.snapshot.as_slice()),
                Some(problem) => {
                    let words = [&[problem.to_string()], operation.nodes.as_slice()].concat();
                    self.operation(EventKind::OperationFailed, operation, &words);
                }
            }
        }
    }

    fn operation(&mut self, kind: EventKind, operation: &OperationStatus, words: &[String]) {
        let detail = [&[operation.kind.to_string()], words].concat().join(" ");
        self.emit(Draft::new(kind).resource(&operation.name).detail(detail));
        if let Some(event) = self.events.last_mut().filter(|_| kind == EventKind::OperationBegun) {
            event.by.clone_from(&operation.by);
        }
    }
}

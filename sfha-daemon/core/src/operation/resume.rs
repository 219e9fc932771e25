//! Gives a running Compose project back to Docker when its service is removed.

use sfha_proto::operation::OperationProblem::{Cancelled, NotResumed};
use sfha_proto::status::ServiceState;

use super::{Facts, Order, Runner, TROUBLE_TIMEOUT, Verdict};
use crate::cluster::Cluster;
use crate::config::ServiceKind;
use crate::ids::NodeId;
use crate::state::operation::{Conversion, Operation, Task};

/// Whether this daemon runs `operation`. That is usually the coordinator, but the last holder resumes or converts a project: only
/// that node knows when its own containers have stopped.
#[must_use]
pub fn is_run_by(core: &Cluster, operation: &Operation) -> bool {
    match operation.task {
        Task::Resume { node, .. } | Task::Convert(Conversion { node, .. }) if core.has_daemon(node) => {
            node == core.me()
        }
        _ => core.is_coordinator(),
    }
}

/// The task that resumes a running project after its removal.
pub(super) fn task(facts: &Facts<'_>) -> Option<Task> {
    let service = facts.service().filter(|it| it.state == ServiceState::Active)?;
    ServiceKind::of(&service.unit).project()?;
    Some(Task::Resume { node: facts.state.node_id(service.holder.as_ref()?)?, unit: service.unit.clone() })
}

impl Runner {
    pub(super) fn resume(&mut self, facts: &Facts<'_>, node: NodeId, unit: &str) -> Verdict {
        let is_releasing = facts.state.retired.get(facts.name).is_some_and(|it| it.nodes.contains(&node));
        if self.answer.is_some() {
            Verdict::Finish(None)
        } else if facts.state.services.values().any(|it| it.unit == unit) {
            Verdict::Fail(Cancelled, Vec::new())
        } else if node != facts.core.me() {
            self.wait(
                facts,
                true,
                TROUBLE_TIMEOUT,
                Verdict::Fail(NotResumed, vec![facts.state.node_name(node)]),
            )
        } else if is_releasing || facts.core.local_services().contains(facts.name) {
            Verdict::Wait
        } else {
            Verdict::Do(Order::Resume { unit: unit.to_owned() })
        }
    }
}

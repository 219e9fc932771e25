//! Adds a service once its new VIP works. Added at once, it would stop, and wait for an address that may never come.

use sfha_proto::operation::OperationProblem::{Cancelled, NoAddress};
use sfha_proto::status::VipState;

use super::{Facts, IDLE_TIMEOUT, Runner, STEP_TIMEOUT, Verdict};
use crate::ids::NodeId;
use crate::state::ClusterState;
use crate::state::command::Command;
use crate::state::operation::{Addition, Precopy, Task};

/// The node that has the files for the volume of that new service.
fn source_of(state: &ClusterState, name: &str, command: &Command) -> Option<NodeId> {
    let next = state.after(command).ok()?;
    next.volume_of(name).and(next.copies.get(name)).map(|it| it.primary)
}

impl Runner {
    pub(super) fn add(&mut self, facts: &Facts<'_>, task: &Addition) -> Verdict {
        let advance = |precopy| Task::Add(Addition { precopy: Some(precopy), ..task.clone() });
        if let Some(precopy) = &task.precopy {
            return self.precopy(facts, precopy, (&task.command, &task.origins), advance);
        }
        let next = match source_of(facts.state, facts.name, &task.command) {
            Some(node) => {
                Verdict::Advance(advance(Precopy { nodes: [node].into(), ..Precopy::default() }), None)
            }
            None => Verdict::Finish(Some((*task.command).clone())),
        };
        let Some(name) = &task.vip else { return next };
        let Some(vip) = facts.status.vips.iter().find(|it| it.name == *name) else {
            return Verdict::Fail(Cancelled, Vec::new());
        };
        if vip.state == VipState::Active && vip.problem.is_none() {
            return next;
        }
        let is_tried = vip.state == VipState::Acquiring && facts.elapsed < STEP_TIMEOUT;
        self.wait(facts, !is_tried, IDLE_TIMEOUT, Verdict::Fail(NoAddress, Vec::new()))
    }
}

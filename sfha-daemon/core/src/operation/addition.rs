//! Adds a service once its new VIP works.
//! If the service were added at once, it would stop and wait for an address that may never come.

use std::time::Duration;

use sfha_proto::operation::OperationProblem::{Cancelled, NoAddress, NoDependency};
use sfha_proto::replication::{CopyState, CopyStatus};
use sfha_proto::status::{ServiceState, ServiceStatus, VipState};

use super::{Facts, IDLE_TIMEOUT, Runner, STEP_TIMEOUT, Verdict};
use crate::ids::NodeId;
use crate::state::ClusterState;
use crate::state::command::Command;
use crate::state::operation::{Addition, Precopy, Task};

/// How long a queued addition waits for a service that neither runs nor copies files.
const TURN_TIMEOUT: Duration = Duration::from_secs(120);

/// Whether the task is an addition that follows another one which is still under way.
pub(super) fn is_queued(state: &ClusterState, task: &Task) -> bool {
    let Task::Add(Addition { follows: Some(before), .. }) = task else { return false };
    state.operations.get(before).is_some_and(|it| it.end.is_none())
}

/// Whether the addition of any service other than `except` still needs the new VIP `vip`.
pub(super) fn is_awaited(state: &ClusterState, vip: &str, except: &str) -> bool {
    let mut others = state.operations.iter().filter(|(name, it)| *name != except && it.end.is_none());
    others.any(|(_, it)| matches!(&it.task, Task::Add(task) if task.vip.as_deref() == Some(vip)))
}

/// The node that has the files for the volume of the service that `command` adds.
fn source_of(state: &ClusterState, name: &str, command: &Command) -> Option<NodeId> {
    let next = state.after(command).ok()?;
    next.volume_of(name).and(next.copies.get(name)).map(|it| it.primary)
}

impl Runner {
    /// Waits for the service `before`, and for the resources that the new service goes with. If one of those resources
    /// does not come up, the addition fails: the application then goes on without sfha, instead of stopping and waiting
    /// for a folder that is not there.
    fn await_turn(&mut self, facts: &Facts<'_>, task: &Addition, before: &String) -> Verdict {
        let next = Verdict::Advance(Task::Add(Addition { follows: None, ..task.clone() }), None);
        let Command::AddService { service, .. } = &*task.command else { return next };
        let down = || facts.status.services.iter().filter(|it| it.state != ServiceState::Active);
        let needed = down().find(|it| service.with.contains(&it.name));
        let has_failed = |it: &ServiceStatus| {
            let cannot_import =
                |copy: &CopyStatus| copy.state == CopyState::Failed && it.is_in_sync(&copy.node);
            it.state == ServiceState::Failed || it.copies.iter().any(cannot_import)
        };
        let starting = down().find(|it| it.name == *before && !has_failed(it));
        let failure = Verdict::Fail(NoDependency, Vec::new());
        match needed.or(starting) {
            _ if service.with.iter().any(|it| !facts.status.readiness().any(|known| known.name == it)) => {
                failure
            }
            Some(awaited) => {
                let is_stuck = awaited.copies.iter().all(|it| it.percent.is_none());
                self.wait(facts, is_stuck, TURN_TIMEOUT, if needed.is_some() { failure } else { next })
            }
            None => next,
        }
    }

    pub(super) fn add(&mut self, facts: &Facts<'_>, task: &Addition) -> Verdict {
        if let Some(before) = &task.follows {
            return self.await_turn(facts, task, before);
        }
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

//! Restores a volume to a snapshot:
//! stops the service, restores on the primary, starts the service, and waits for a replica.

use sfha_proto::Failure;
use sfha_proto::operation::OperationProblem::{Cancelled, NotStopped, PrimaryLost, Unconfirmed};
use sfha_proto::replication::CopyState;
use sfha_proto::status::{ServiceState, ServiceStatus, WaitCause};

use super::{Facts, IDLE_TIMEOUT, Order, Runner, STEP_TIMEOUT, TROUBLE_TIMEOUT, Verdict};
use crate::ids::NodeId;
use crate::state::ClusterState;
use crate::state::command::Command;
use crate::state::operation::{Restore, RestoreStep as Step, Task};

/// Returns the task of a restore, and the command that stops the service. Called when `node` has pinned the snapshot. A
/// service that an operator has stopped stays stopped.
///
/// # Errors
/// `maintenance`
pub fn begin(
    state: &ClusterState,
    name: &str,
    node: NodeId,
    snapshot: String,
) -> Result<(Task, Option<Command>), Failure> {
    state.check_unmaintained(name)?;
    let must_start = !state.stopped.contains(name);
    let task = Task::Restore(Restore { snapshot, node, must_start, step: Step::Stop });
    Ok((task, must_start.then(|| set_stopped(name, true))))
}

pub(super) fn set_stopped(name: &str, stopped: bool) -> Command {
    Command::SetStopped { name: name.to_owned(), stopped }
}

fn advance(task: &Restore, step: Step) -> Verdict {
    Verdict::Advance(Task::Restore(Restore { step, ..task.clone() }), None)
}

impl Runner {
    pub(super) fn restore(&mut self, facts: &Facts<'_>, task: &Restore) -> Verdict {
        let fail = |problem| Verdict::Fail(problem, vec![facts.state.node_name(task.node)]);
        let (Some(service), Some(record)) = (facts.service(), facts.state.copies.get(facts.name)) else {
            return fail(Cancelled);
        };
        let lost = fail(if task.step == Step::Stop { PrimaryLost } else { Unconfirmed });
        if record.primary != task.node {
            return lost;
        }
        let Some(position) = facts.copy(task.node).and_then(|copy| copy.position) else {
            return self.wait(facts, true, TROUBLE_TIMEOUT, lost);
        };
        let is_late = facts.elapsed > STEP_TIMEOUT;
        let verdict = match task.step {
            // Until the others know that the primary is ahead, one of them could start with the earlier files.
            Step::Restore { from } if self.answer.is_some() && position <= from && !is_late => Verdict::Wait,
            Step::Restore { .. } if self.answer.is_some() && task.must_start => {
                let next = Restore { step: Step::Start, must_start: false, ..task.clone() };
                Verdict::Advance(Task::Restore(next), service.stopped.then(|| set_stopped(facts.name, false)))
            }
            Step::Restore { .. } if self.answer.is_some() => Verdict::Finish(None),
            Step::Stop if !service.stopped => fail(Cancelled),
            Step::Stop if is_at_rest(service) => advance(task, Step::Restore { from: position }),
            Step::Stop if is_late || !service.remains.is_empty() => fail(NotStopped),
            Step::Restore { .. } if is_late || !service.stopped => lost,
            Step::Restore { .. } if is_at_rest(service) => {
                Verdict::Do(Order::Restore { node: task.node, snapshot: task.snapshot.clone() })
            }
            Step::Stop | Step::Restore { .. } => Verdict::Wait,
            Step::Start if service.state == ServiceState::Active => {
                advance(task, Step::Replicate { position })
            }
            // The files are restored, so a failed start still ends the operation as done.
            // The status tells why the service does not run.
            Step::Start => {
                return self.wait(
                    facts,
                    is_late || !is_starting(service),
                    IDLE_TIMEOUT,
                    Verdict::Finish(None),
                );
            }
            Step::Replicate { position } => {
                // Only the copies in sync count, because one of them would take over with the earlier files. If there
                // is none, the other copies get some time to rejoin.
                let has_successor = record.in_sync.iter().any(|node| *node != task.node);
                let may_rejoin = !has_successor && facts.elapsed < TROUBLE_TIMEOUT;
                let counts = |(node, reached): &(NodeId, Option<u64>)| {
                    record.in_sync.contains(node) || (reached.is_some() && may_rejoin)
                };
                let others = facts.state.data_nodes(facts.name).filter(|node| *node != task.node);
                let others = others.map(|node| (node, facts.copy(node).and_then(|copy| copy.position)));
                let is_safe = others
                    .filter(counts)
                    .map(|(_, reached)| reached)
                    .max()
                    .is_none_or(|best| best >= Some(position));
                if is_safe || service.stopped || is_late { Verdict::Finish(None) } else { Verdict::Wait }
            }
        };
        self.stuck_since = None;
        verdict
    }
}

/// Whether the service is stopped and no copy is receiving.
/// A lost node is not waited for, because only the primary could run the service.
fn is_at_rest(service: &ServiceStatus) -> bool {
    let mut copies = service.copies.iter().filter(|it| it.position.is_some());
    service.state == ServiceState::Stopped
        && copies.all(|it| matches!(it.state, CopyState::Stopped | CopyState::Foreign))
}

fn is_starting(service: &ServiceStatus) -> bool {
    use WaitCause::{Agreement, NodeMayStillRunIt, Probe, Promotion};
    service.state == ServiceState::Starting
        || service
            .waits_for
            .as_ref()
            .is_some_and(|it| matches!(it.code, Agreement | NodeMayStillRunIt | Probe | Promotion))
}

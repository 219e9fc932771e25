//! Restarts all copies of a service: one at a time, the replicas first.

use std::collections::BTreeSet;

use sfha_proto::Failure;
use sfha_proto::operation::OperationProblem::{BadSettings, Cancelled, CopyDown, SettingsMissing};
use sfha_proto::replication::{CopyState, CopyStatus, CopyTask, CopyWarningCode, DriverProblem};
use sfha_proto::status::{ServiceState, ServiceStatus};

use super::{Facts, Order, Runner, STEP_TIMEOUT, TROUBLE_TIMEOUT, Verdict};
use crate::agreement::replication::CopyReport;
use crate::cluster::Cluster;
use crate::ids::NodeId;
use crate::refusal::invalid;
use crate::state::command::Command;
use crate::state::in_sync::{CopyCommand, Record};
use crate::state::operation::{Rolling, RollingStep as Step, Task};

/// How many of the primary's rounds of driver calls must be seen. The first may have begun before the operation, the
/// second passes the settings on, and only the third reports that.
const ROUNDS: usize = 3;

/// # Errors
/// `invalid-parameter`: the service is not replicated, or does not run. `maintenance`.
pub fn begin(core: &Cluster, name: &str) -> Result<(Task, Option<Command>), Failure> {
    let state = core.state();
    state.replicas_of(name).ok_or_else(|| invalid("name", name, "not-replicated"))?;
    state.check_unmaintained(name)?;
    if !core.status().services.iter().any(|it| it.name == name && it.holder.is_some()) {
        return Err(invalid("name", name, "no-primary"));
    }
    Ok((Task::RestartCopies(Rolling { left: state.data_nodes(name).collect(), step: Step::Settings }), None))
}

fn advance(left: BTreeSet<NodeId>, step: Step, command: Option<Command>) -> Verdict {
    Verdict::Advance(Task::RestartCopies(Rolling { left, step }), command)
}

fn warns(copy: &CopyStatus, codes: &[CopyWarningCode]) -> bool {
    copy.warnings.iter().any(|it| codes.contains(&it.code))
}

fn nodes_where(service: &ServiceStatus, is_so: impl Fn(&CopyStatus) -> bool) -> Vec<String> {
    service.copies.iter().filter(|it| is_so(it)).map(|it| it.node.clone()).collect()
}

impl Runner {
    pub(super) fn restart_copies(&mut self, facts: &Facts<'_>, task: &Rolling) -> Verdict {
        let service =
            facts.service().filter(|it| !it.stopped && facts.state.check_unmaintained(facts.name).is_ok());
        let (Some(service), Some(record)) = (service, facts.state.copies.get(facts.name)) else {
            return Verdict::Fail(Cancelled, Vec::new());
        };
        let mut left =
            BTreeSet::from_iter(facts.state.data_nodes(facts.name).filter(|node| task.left.contains(node)));
        let verdict = match task.step {
            _ if service.state != ServiceState::Active => None,
            Step::Settings => match self.lacking_settings(facts, record.primary) {
                nodes if nodes.is_empty() => next_copy(facts, service, record, left),
                nodes => {
                    return self.wait(facts, true, TROUBLE_TIMEOUT, Verdict::Fail(SettingsMissing, nodes));
                }
            },
            Step::Replica { node } if facts.copy(node).is_some_and(|it| !service.works(it)) => None,
            Step::Replica { node } => {
                // The node stays in `left` if it has been promoted, because a promotion cancels the restart request.
                left.retain(|it| *it != node || node == record.primary);
                next_copy(facts, service, record, left)
            }
            Step::Primary { generation, .. } if generation != record.generation => {
                let step = if left.is_empty() { Step::CatchUp } else { Step::Settings };
                Some(advance(left, step, None))
            }
            Step::Primary { moves, .. } => {
                (self.answer.is_none() && facts.elapsed < STEP_TIMEOUT && all_work(service))
                    .then_some(Verdict::Do(if moves { Order::MovePrimary } else { Order::RestartPrimary }))
            }
            Step::CatchUp => all_work(service).then_some(Verdict::Finish(None)),
        };
        verdict.unwrap_or_else(|| self.wait_for_copies(facts, service))
    }

    /// The nodes that have not shown that they have the primary's present settings.
    /// A copy that is down cannot show this, and is left out.
    fn lacking_settings(&mut self, facts: &Facts<'_>, primary: NodeId) -> Vec<String> {
        let report = |node| facts.core.copy_report(facts.name, node);
        let carried = |report: &CopyReport| report.position.as_ref()?.carried.clone();
        self.rounds.retain(|it| it.by == primary);
        self.rounds
            .extend(report(primary).and_then(|it| it.asks).filter(|it| self.rounds.last() != Some(it)));
        if self.rounds.len() < ROUNDS {
            return vec![facts.state.node_name(primary)];
        }
        let lacks = |replica: &CopyReport| {
            let is_fresh = replica.answers.is_some_and(|it| self.rounds[ROUNDS - 1..].contains(&it));
            let differs = carried(replica)
                .zip(report(primary).and_then(carried))
                .is_some_and(|(own, sent)| own != sent);
            replica.state == CopyState::Following && (!is_fresh || differs)
        };
        let nodes = facts.state.data_nodes(facts.name).filter(|node| report(*node).is_some_and(lacks));
        nodes.map(|node| facts.state.node_name(node)).collect()
    }

    fn wait_for_copies(&mut self, facts: &Facts<'_>, service: &ServiceStatus) -> Verdict {
        let is_early = facts.elapsed < STEP_TIMEOUT;
        let advances = |copy: &CopyStatus| {
            copy.state == CopyState::Rebuilding
                || copy.problem == Some(DriverProblem::Recovering)
                || (is_early && (copy.lag_ms > Some(0) || copy.replay_late))
        };
        let is_moving = matches!(service.state, ServiceState::Starting | ServiceState::Stopping)
            || service.waits_for.is_some();
        let has_hope =
            (is_early && is_moving) || service.copies.iter().any(|it| !service.works(it) && advances(it));
        let down = nodes_where(service, |it| !service.works(it));
        self.wait(facts, !has_hope, TROUBLE_TIMEOUT, Verdict::Fail(CopyDown, down))
    }
}

fn all_work(service: &ServiceStatus) -> bool {
    service.copies.iter().all(|it| service.works(it))
}

/// Chooses the next copy to restart.
/// `None` while none may restart: a working copy is not stopped while another is down.
fn next_copy(
    facts: &Facts<'_>,
    service: &ServiceStatus,
    record: &Record,
    mut left: BTreeSet<NodeId>,
) -> Option<Verdict> {
    let broken =
        nodes_where(service, |it| warns(it, &[CopyWarningCode::BadLines, CopyWarningCode::OtherPort]));
    if !broken.is_empty() {
        return Some(Verdict::Fail(BadSettings, broken));
    }
    let works = |node: NodeId| facts.copy(node).is_some_and(|it| service.works(it));
    let Some(node) = left.iter().copied().min_by_key(|node| (*node == record.primary, works(*node))) else {
        return Some(advance(left, Step::CatchUp, None));
    };
    if works(node) && !all_work(service) {
        return None;
    }
    if node != record.primary {
        let ask = Command::Copies {
            service: facts.name.to_owned(),
            command: CopyCommand::Ask(node, CopyTask::Restart),
        };
        return Some(advance(left, Step::Replica { node }, Some(ask)));
    }
    // A replica can only lower a limit after the primary has, so the replicas then restart once more.
    let primary = facts.copy(node)?;
    let is_lowering = warns(primary, &[CopyWarningCode::LoweringPending]);
    left = facts.state.data_nodes(facts.name).filter(|it| is_lowering && *it != node).collect();
    let moves = !is_lowering && service.ready_on.iter().any(|it| *it != primary.node);
    Some(advance(left, Step::Primary { node, generation: record.generation, moves }, None))
}

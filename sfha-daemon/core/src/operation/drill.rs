//! A drill moves each group to each other node that may take it, and back.
//! A failure on such a node ends the drill, once the group is back.

use std::collections::BTreeSet;
use std::time::Duration;

use sfha_proto::drill::{Trial, TrialOutcome};
use sfha_proto::operation::OperationProblem;
use sfha_proto::readiness::Obstacle;
use sfha_proto::status::{ClusterStatus, ServiceState};
use sfha_proto::{ErrorCode, Failure};

use super::{Facts, Order, Runner, STEP_TIMEOUT, TROUBLE_TIMEOUT, Verdict};
use crate::agreement::placement::Constraints;
use crate::refusal::not_found;
use crate::state::ClusterState;
use crate::state::operation::{Drill, DrillStep, Task};
use crate::time::Time;

/// Time between two requests for the same move.
const ORDER_INTERVAL: Duration = Duration::from_secs(1);

/// What a runner has seen of one step.
#[derive(Debug, Clone, Default)]
pub(super) struct Memory {
    ordered_at: Option<Time>,
    /// Since when the group has not worked as a whole.
    down_since: Option<Time>,
}

/// # Errors
/// `not-found`, `maintenance`, `operation-running`, or `invalid-parameter` if there is nothing to move.
pub fn plan(
    state: &ClusterState,
    status: &ClusterStatus,
    names: &BTreeSet<String>,
) -> Result<Drill, Failure> {
    if let Some(name) = names.iter().find(|it| !exists(state, it)) {
        return Err(not_found("resource", name));
    }
    if let Some(running) = status.operations.iter().find(|it| !it.has_ended()) {
        return Err(Failure::new(ErrorCode::OperationRunning).with("name", running.name.as_str()));
    }
    let (order, mut trials) = (Constraints::of(state), Vec::new());
    let is_checked = |name: &String| state.checks.values().any(|it| it.service.as_ref() == Some(name));
    for group in order.groups() {
        if !names.is_empty() && !group.iter().any(|it| names.contains(it)) {
            continue;
        }
        group.iter().try_for_each(|it| state.check_unmaintained(it))?;
        let is_meant =
            |name: &&String| holder(status, name).is_some() || !order.is_stopped_on_purpose(state, name);
        let mut resources = Vec::from_iter(group.iter().filter(is_meant).cloned());
        resources.sort_by_key(|it| !state.vips.contains_key(it));
        let home = resources.iter().find_map(|it| holder(status, it));
        let unchecked = Vec::from_iter(
            resources.iter().filter(|it| state.services.contains_key(*it) && !is_checked(it)).cloned(),
        );
        for (id, node) in state.nodes.iter().filter(|(_, it)| home != Some(&it.name) && !resources.is_empty())
        {
            let may_take = |name: &String| {
                state.allows(name, *id)
                    && state.services.get(name).is_none_or(|it| !it.async_nodes().contains(&node.name))
                    && order.never_with(name).all(|other| holder(status, other) != Some(&node.name))
            };
            trials.extend(group.iter().all(may_take).then(|| Trial {
                resources: resources.clone(),
                home: home.map(str::to_owned),
                node: node.name.clone(),
                outcome: TrialOutcome::NotTried,
                culprit: None,
                reason: None,
                down_ms: 0,
                unchecked: unchecked.clone(),
            }));
        }
    }
    if trials.is_empty() {
        return Err(Failure::new(ErrorCode::InvalidParameter)
            .with("parameter", "names")
            .with("reason", "drill-nothing"));
    }
    Ok(Drill { trials, at: 0, step: DrillStep::Leave })
}

fn exists(state: &ClusterState, name: &str) -> bool {
    state.vips.contains_key(name) || state.services.contains_key(name)
}

fn holder<'a>(status: &'a ClusterStatus, name: &str) -> Option<&'a str> {
    status.readiness().find(|it| it.name == name)?.holder
}

/// The node that has a resource, or is about to get it.
fn destination<'a>(status: &'a ClusterStatus, name: &str) -> Option<&'a str> {
    let vips = status.vips.iter().map(|it| (&it.name, &it.target));
    let mut all = vips.chain(status.services.iter().map(|it| (&it.name, &it.target)));
    all.find(|(other, _)| *other == name)?.1.as_deref().or_else(|| holder(status, name))
}

fn is_present(status: &ClusterStatus, node: &str) -> bool {
    status.nodes.iter().any(|it| it.name == node && it.is_in_service())
}

/// The first resource of the trial that does not work on `node`.
fn unwell<'a>(status: &ClusterStatus, trial: &'a Trial, node: Option<&String>) -> Option<&'a String> {
    trial.resources.iter().find(|it| node.is_none() || status.works_on(it) != node)
}

fn ended(trial: &Trial, outcome: TrialOutcome, culprit: Option<&String>, reason: Option<String>) -> Trial {
    Trial { outcome, culprit: culprit.cloned(), reason, ..trial.clone() }
}

/// Returns the ended trial if its group must not leave home.
/// A drill never interrupts a group for a node that is known to lack something.
fn hindrance(status: &ClusterStatus, trial: &Trial) -> Option<Trial> {
    if let Some(name) = unwell(status, trial, trial.home.as_ref()) {
        return Some(ended(trial, TrialOutcome::NotRunning, Some(name), None));
    }
    trial.resources.iter().find_map(|name| {
        let all = status.readiness().find(|it| it.name == name)?.not_ready;
        // The operator may have mended the cause of an earlier failure.
        let found = all.iter().find(|it| it.node == trial.node && it.reason != Obstacle::Failed)?;
        Some(ended(trial, TrialOutcome::NotReady, Some(name), Some(found.to_text())))
    })
}

/// Returns the ended trial if something has gone wrong for good on its node.
fn failure(status: &ClusterStatus, trial: &Trial) -> Option<Trial> {
    if !is_present(status, &trial.node) {
        return Some(ended(trial, TrialOutcome::Interrupted, None, None));
    }
    trial.resources.iter().find_map(|name| {
        let mut checks =
            status.health.iter().filter(|it| it.service.iter().chain(&it.vip).any(|it| it == name));
        if let Some(check) = checks.find(|it| it.nodes.get(&trial.node) == Some(&Some(false))) {
            return Some(ended(
                trial,
                TrialOutcome::CheckFailed,
                Some(name),
                check.last_error.clone().map(Into::into),
            ));
        }
        let reason = match status.services.iter().find(|it| it.name == *name) {
            Some(it) => {
                let has_left =
                    it.not_ready.iter().any(|it| it.node == trial.node && it.reason == Obstacle::Failed);
                let reason = it.exit_reasons.get(&trial.node).cloned().or(it.problem.clone().map(Into::into));
                (it.state == ServiceState::Failed || has_left).then_some(reason)?
            }
            None => Some(status.vips.iter().find(|it| it.name == *name)?.problem.clone()?.into()),
        };
        Some(ended(trial, TrialOutcome::Failed, Some(name), reason))
    })
}

/// Returns the ended trial if something is wrong on its node that may still pass, such as a container that restarts
/// until its database is up.
fn doubt(status: &ClusterStatus, trial: &Trial) -> Option<Trial> {
    trial.resources.iter().find_map(|name| {
        if destination(status, name) != Some(&trial.node) {
            return Some(ended(trial, TrialOutcome::Interrupted, Some(name), None));
        }
        let service = status.services.iter().find(|it| it.name == *name)?;
        let (container, problem) = service.container_problems.first_key_value()?;
        Some(ended(trial, TrialOutcome::Failed, Some(name), Some(format!("{container}: {problem}"))))
    })
}

impl Runner {
    pub(super) fn drill(&mut self, facts: &Facts<'_>, task: &Drill) -> Verdict {
        let Some(trial) = task.trials.get(task.at) else {
            let failed = task
                .trials
                .iter()
                .filter(|it| !matches!(it.outcome, TrialOutcome::Worked | TrialOutcome::NotTried));
            return match Vec::from_iter(BTreeSet::from_iter(failed.map(|it| it.node.clone()))) {
                nodes if nodes.is_empty() => Verdict::Finish(None),
                nodes => Verdict::Fail(OperationProblem::TrialFailed, nodes),
            };
        };
        let state = facts.state;
        if trial.resources.iter().any(|it| {
            !exists(state, it) || state.stopped.contains(it) || state.check_unmaintained(it).is_err()
        }) {
            return Verdict::Fail(OperationProblem::Cancelled, Vec::new());
        }
        let is_down = [trial.home.as_ref(), Some(&trial.node)]
            .iter()
            .all(|node| unwell(&facts.status, trial, *node).is_some());
        if is_down && task.step != DrillStep::Leave {
            self.drill.down_since.get_or_insert(facts.now);
        }
        match task.step {
            DrillStep::Leave => self.leave(facts, task, trial),
            DrillStep::Arrive | DrillStep::Observe => self.observe(facts, task, trial),
            DrillStep::Return => self.go_home(facts, task, trial),
        }
    }

    fn leave(&mut self, facts: &Facts<'_>, task: &Drill, trial: &Trial) -> Verdict {
        if trial.home.is_some()
            && trial.resources.iter().any(|it| destination(&facts.status, it) == Some(&trial.node))
        {
            return self.advance(facts, task, trial.clone(), task.at, DrillStep::Arrive);
        }
        // The copies may have to catch up after the last trial.
        match (hindrance(&facts.status, trial), facts.elapsed >= TROUBLE_TIMEOUT) {
            (Some(_), false) => Verdict::Wait,
            (Some(trial), true) => self.advance(facts, task, trial, task.at + 1, DrillStep::Leave),
            (None, _) if facts.elapsed < 2 * TROUBLE_TIMEOUT => self.order(facts, trial, &trial.node),
            (None, _) => {
                let reason = self.answer.clone().and_then(Result::err).map(|it| it.code.as_str().to_string());
                self.advance(
                    facts,
                    task,
                    ended(trial, TrialOutcome::Refused, None, reason),
                    task.at,
                    DrillStep::Return,
                )
            }
        }
    }

    fn observe(&mut self, facts: &Facts<'_>, task: &Drill, trial: &Trial) -> Verdict {
        let (status, node) = (&facts.status, facts.state.node_id(&trial.node));
        let is_unproven = |name: &&String| {
            facts.state.services.contains_key(*name)
                && !node.and_then(|id| facts.core.proof(name, id)).is_some_and(|it| it.lasts)
        };
        let unwell = unwell(status, trial, Some(&trial.node));
        let back = |trial| self.advance(facts, task, trial, task.at, DrillStep::Return);
        match (failure(status, trial), unwell.or_else(|| trial.resources.iter().find(is_unproven))) {
            (Some(failed), _) => back(failed),
            _ if unwell.is_none() && task.step == DrillStep::Arrive => {
                self.advance(facts, task, trial.clone(), task.at, DrillStep::Observe)
            }
            (None, None) => back(ended(trial, TrialOutcome::Worked, None, None)),
            (None, late) if facts.elapsed >= STEP_TIMEOUT => {
                back(ended(trial, TrialOutcome::TimedOut, late, None))
            }
            _ => {
                let then = doubt(status, trial).map(back);
                self.wait(facts, then.is_some(), TROUBLE_TIMEOUT, then.unwrap_or(Verdict::Wait))
            }
        }
    }

    fn go_home(&mut self, facts: &Facts<'_>, task: &Drill, trial: &Trial) -> Verdict {
        let (status, home) = (&facts.status, trial.home.clone().unwrap_or_default());
        let stranded = Verdict::Fail(OperationProblem::NotReturned, vec![home.clone()]);
        if unwell(status, trial, Some(&home)).is_none() {
            let next = if trial.outcome == TrialOutcome::Worked { task.at + 1 } else { task.trials.len() };
            return self.advance(facts, task, trial.clone(), next, DrillStep::Leave);
        }
        // After a failure at home, no further move is ordered:
        // each would clear the failures there, and interrupt the group again.
        let has_failed_at_home =
            status.services.iter().filter(|it| trial.resources.contains(&it.name)).any(|it| {
                let stays = it.state == ServiceState::Failed && !it.retrying && it.target == trial.home;
                stays || it.not_ready.iter().any(|it| it.node == home && it.reason == Obstacle::Failed)
            });
        let is_hopeless = has_failed_at_home || !is_present(status, &home);
        if facts.elapsed >= STEP_TIMEOUT {
            stranded
        } else if is_hopeless || trial.resources.iter().all(|it| destination(status, it) == Some(&home)) {
            self.wait(facts, is_hopeless, TROUBLE_TIMEOUT, stranded)
        } else {
            self.order(facts, trial, &home)
        }
    }

    fn order(&mut self, facts: &Facts<'_>, trial: &Trial, to: &str) -> Verdict {
        if self.drill.ordered_at.is_some_and(|at| facts.now.since(at) < ORDER_INTERVAL) {
            return Verdict::Wait;
        }
        self.drill.ordered_at = Some(facts.now);
        Verdict::Do(Order::Move { names: trial.resources.clone(), to: to.to_owned() })
    }

    /// Records `trial` as the result of the present trial, and goes on with `step` of the trial at index `at`.
    fn advance(
        &self,
        facts: &Facts<'_>,
        task: &Drill,
        mut trial: Trial,
        at: usize,
        step: DrillStep,
    ) -> Verdict {
        trial.down_ms += self.drill.down_since.map_or(0, |since| facts.now.since(since).as_millis() as u64);
        let mut trials = task.trials.clone();
        trials[task.at] = trial;
        Verdict::Advance(Task::Drill(Drill { trials, at, step }), None)
    }
}

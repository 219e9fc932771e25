//! Decides the next step of an operation, from its [record](crate::state::operation) and from what the nodes report.
//!
//! The coordinator runs one [`Runner`] for each operation. A runner only remembers timers and its last answer, so
//! another daemon can take over at any moment. It may then repeat the last [`Order`].

mod addition;
mod conversion;
mod drill;
mod failed_trials;
mod precopy;
mod restore;
mod resume;
mod rolling;

use std::collections::BTreeMap;
use std::time::Duration;

use sfha_proto::history::Author;
use sfha_proto::operation::OperationProblem;
use sfha_proto::replication::{CopyStatus, DriverProblem};
use sfha_proto::status::{ClusterStatus, Phase, ServiceStatus};
use sfha_proto::{ErrorCode, Failure};

pub use self::drill::plan as plan_drill;
pub use self::failed_trials::FailedTrials;
pub use self::restore::begin as begin_restore;
pub use self::resume::is_run_by;
pub use self::rolling::begin as begin_rolling;
use crate::agreement::replication::Question;
use crate::cluster::Cluster;
use crate::ids::NodeId;
use crate::state::ClusterState;
use crate::state::command::Command;
use crate::state::operation::{Change, Conversion, End, Operation, Precopy, Task};
use crate::time::Time;

/// An operation gives up when it has seen nothing but trouble for this long.
const TROUBLE_TIMEOUT: Duration = Duration::from_secs(30);

/// The longest start or stop of a service, and a margin.
const STEP_TIMEOUT: Duration = Duration::from_secs(620);

/// A resource that no node has tried to start for this long will not start by itself.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3);

/// How long the status shows an operation that is done. `FAILURE_SHOWN` is the same for one that has failed.
const DONE_SHOWN: Duration = Duration::from_secs(60);
const FAILURE_SHOWN: Duration = Duration::from_secs(600);

/// What the daemon has to do next. It reports the result to [`Runner::answered`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Order {
    Record(Box<Change>),
    /// Restore the volume of the stopped service to `snapshot`, on `node`.
    Restore {
        node: NodeId,
        snapshot: String,
    },
    /// Have the nodes copy in advance the files that `command` would copy.
    /// Their progress goes to [`Runner::precopied`].
    Precopy {
        command: Box<Command>,
        origins: BTreeMap<String, String>,
    },
    /// As `Precopy`, out of the volumes that a conversion replaces, and into the new one.
    PrecopyBoth(Box<Conversion>),
    /// Create the containers of these Compose projects on this node, as Compose would without sfha. Unless this order
    /// `starts` them, the service `docker` will.
    CreateContainers {
        units: Vec<String>,
        starts: bool,
    },
    /// Start the Compose project of `unit` on this node, as Compose would without sfha.
    Resume {
        unit: String,
    },
    /// Begin a planned move, without waiting for its end.
    Move {
        names: Vec<String>,
        to: String,
    },
    MovePrimary,
    RestartPrimary,
}

/// Returns the change that begins a task, together with its first command.
/// `last` is the previous operation on the same service.
///
/// # Errors
/// `operation-running`, or why that command would be refused.
pub fn begin(
    state: &ClusterState,
    service: &str,
    last: Option<&Operation>,
    by: Option<Author>,
    (task, command): (Task, Option<Command>),
) -> Result<Change, Failure> {
    if last.is_some_and(|it| it.end.is_none()) {
        return Err(Failure::new(ErrorCode::OperationRunning).with("name", service));
    }
    command.iter().try_for_each(|it| state.after(it).map(drop))?;
    let after = last.map(|it| it.version);
    let id = state.version.max(after.unwrap_or(0)) + 1;
    let operation = Some(Operation { id, version: id, by, task, end: None });
    Ok(Change { service: service.to_owned(), after, operation, command })
}

/// Returns the change that cancels an addition or a removal which has not touched the service yet.
#[must_use]
pub fn cancel(state: &ClusterState, service: &str, operation: &Operation) -> Change {
    let end = Some(End::Failed { problem: OperationProblem::Cancelled, nodes: Vec::new(), error: None });
    Change {
        service: service.to_owned(),
        after: Some(operation.version),
        operation: Some(Operation { version: operation.version + 1, end, ..operation.clone() }),
        command: undo(state, service, &operation.task).filter(|it| state.after(it).is_ok()),
    }
}

/// What a daemon has seen of the present step of one operation.
#[derive(Debug, Clone, Default)]
pub struct Runner {
    /// The version of the record, and since when this daemon has watched it with quorum.
    step: Option<(u64, Time)>,
    /// Since when the step has not advanced.
    stuck_since: Option<Time>,
    /// The result of the last order.
    answer: Option<Result<(), Failure>>,
    /// The rounds of driver calls that the primary has been seen to begin during this step.
    rounds: Vec<Question>,
    progress: Option<Precopy>,
    drill: drill::Memory,
}

enum Verdict {
    Wait,
    Do(Order),
    Advance(Task, Option<Command>),
    Finish(Option<Command>),
    /// The problem, and the names of the nodes that cause it.
    Fail(OperationProblem, Vec<String>),
}

struct Facts<'a> {
    name: &'a str,
    core: &'a Cluster,
    state: &'a ClusterState,
    status: ClusterStatus,
    now: Time,
    /// How long the present step has lasted.
    elapsed: Duration,
}

impl Facts<'_> {
    fn service(&self) -> Option<&ServiceStatus> {
        self.status.services.iter().find(|it| it.name == self.name)
    }

    fn copy(&self, node: NodeId) -> Option<&CopyStatus> {
        self.service()?.copies.iter().find(|it| self.state.node_id(&it.node) == Some(node))
    }
}

impl Runner {
    /// Returns the next order for the operation, or `None` while the operation waits.
    pub fn next(&mut self, core: &Cluster, name: &str, operation: &Operation, now: Time) -> Option<Order> {
        if self.step.is_none_or(|(version, _)| version != operation.version) {
            *self = Self { step: Some((operation.version, now)), ..Self::default() };
        }
        let (state, elapsed) = (core.state(), now.since(self.step?.1));
        let record = |next: Option<Operation>, command| {
            let after = Some(operation.version);
            Order::Record(Box::new(Change { service: name.to_owned(), after, operation: next, command }))
        };
        if let Some(end) = &operation.end {
            return (elapsed >= if *end == End::Done { DONE_SHOWN } else { FAILURE_SHOWN })
                .then(|| record(None, None));
        }
        // A queued addition returns before the status is computed: that takes time, and many may be queued.
        if addition::is_queued(state, &operation.task) {
            self.step = Some((operation.version, now));
            return None;
        }
        let facts = Facts { name, core, state, status: core.status(), now, elapsed };
        // A restore pauses during maintenance, because its service could not be started again.
        let is_suspended =
            matches!(operation.task, Task::Restore(_)) && state.check_unmaintained(name).is_err();
        if facts.status.phase != Phase::Operational || is_suspended {
            (self.step, self.stuck_since) = (Some((operation.version, now)), None);
            return None;
        }
        let refusal = self.answer.clone().and_then(Result::err);
        let verdict = match &operation.task {
            // A refusal does not end a drill, which still has to move its group back.
            Task::Drill(task) => self.drill(&facts, task),
            // Nor does it end a conversion, which still has to start its containers.
            Task::Convert(task) => self.convert(&facts, task),
            _ if refusal.is_some() => Verdict::Fail(OperationProblem::Refused, Vec::new()),
            Task::Add(task) => self.add(&facts, task),
            Task::Remove(precopy) => self.remove(&facts, precopy),
            Task::Resume { node, unit } => self.resume(&facts, *node, unit),
            Task::Restore(task) => self.restore(&facts, task),
            Task::RestartCopies(task) => self.restart_copies(&facts, task),
        };
        let next = Operation { version: operation.version + 1, ..operation.clone() };
        Some(match verdict {
            Verdict::Wait => return None,
            Verdict::Do(order) => order,
            Verdict::Advance(task, command) => record(Some(Operation { task, ..next }), command),
            Verdict::Finish(command) => record(Some(Operation { end: Some(End::Done), ..next }), command),
            Verdict::Fail(problem, nodes) => {
                let error = refusal.and_then(|it| serde_json::to_string(&it).ok());
                // The undo is skipped if it would be refused: an operator may have done it, or may use the VIP.
                let undo = undo(state, name, &operation.task).filter(|it| state.after(it).is_ok());
                record(Some(Operation { end: Some(End::Failed { problem, nodes, error }), ..next }), undo)
            }
        })
    }

    /// Takes the result of the last order. A failure that leaves the outcome unknown is ignored, so the order is given
    /// again for as long as its step allows.
    pub fn answered(&mut self, result: Result<(), Failure>) {
        if !result.as_ref().is_err_and(is_transient) {
            self.answer = Some(result);
        }
    }

    /// Returns `then` once the step has been stuck for `limit`, and waits until then.
    fn wait(&mut self, facts: &Facts<'_>, is_stuck: bool, limit: Duration, then: Verdict) -> Verdict {
        self.stuck_since = is_stuck.then(|| self.stuck_since.unwrap_or(facts.now));
        if self.stuck_since.is_some_and(|since| facts.now.since(since) >= limit) {
            then
        } else {
            Verdict::Wait
        }
    }
}

fn undo(state: &ClusterState, name: &str, task: &Task) -> Option<Command> {
    match task {
        Task::Add(task) => task
            .vip
            .clone()
            .filter(|vip| !addition::is_awaited(state, vip, name))
            .map(|name| Command::RemoveVip { name }),
        Task::Restore(task) => task.must_start.then(|| restore::set_stopped(name, false)),
        Task::Remove(_) | Task::Resume { .. } | Task::RestartCopies(_) | Task::Drill(_) => None,
        Task::Convert(_) => None,
    }
}

/// Whether the failure says nothing about the order itself:
/// a node or the group was in trouble, or another change came first.
fn is_transient(failure: &Failure) -> bool {
    use ErrorCode::{
        AlreadySo, ConfigChanged, FileWrite, Maintenance, NoDaemon, NoQuorum, Synchronising, TimedOut,
        Unreachable,
    };
    let problem = failure.details.get("problem").and_then(|it| it.as_str()).map(DriverProblem::from);
    matches!(
        failure.code,
        AlreadySo
            | ConfigChanged
            | FileWrite
            | Maintenance
            | NoDaemon
            | NoQuorum
            | Synchronising
            | TimedOut
            | Unreachable
    ) || matches!(problem, Some(DriverProblem::Killed | DriverProblem::NotRunning))
}

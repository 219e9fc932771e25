//! Gives up the first import of a volume. The application has stopped for it, and would otherwise stay stopped.
//!
//! The service is removed again. The volume then puts the folders back, and starts what ran before.

use std::time::Duration;

use sfha_proto::operation::OperationProblem::NotImported;
use sfha_proto::replication::DriverProblem;
use sfha_proto::{ErrorCode, Failure};

use crate::cluster::grants::GrantContext;
use crate::state::command::Command;
use crate::state::operation::{Addition, Change, End, Operation, Task};
use crate::time::Time;

/// How long an import is tried again whose problem says nothing about the folders, as just after a boot.
const PATIENCE: Duration = Duration::from_secs(30);

/// The attempts of this node that have failed in a row.
#[derive(Debug, Clone, Default)]
pub(super) struct Attempts {
    failing_since: Option<Time>,
    /// The problem of the last attempt, if no other should follow.
    last: Option<DriverProblem>,
}

/// Whether to give up after an attempt with that problem, when the first one has failed `failing_for` ago.
fn is_hopeless(problem: &DriverProblem, failing_for: Duration) -> bool {
    match problem.parts().0 {
        // The application would start without these files.
        DriverProblem::NoFolder => false,
        DriverProblem::Killed | DriverProblem::NotRunning | DriverProblem::NoProject => {
            failing_for >= PATIENCE
        }
        _ => true,
    }
}

impl Attempts {
    /// Takes the outcome of a start of the copy.
    pub fn note(&mut self, problem: Option<&DriverProblem>, now: Time) {
        self.failing_since = problem.map(|_| self.failing_since.unwrap_or(now));
        let failing_for = now.since(self.failing_since.unwrap_or(now));
        self.last = problem.filter(|it| is_hopeless(it, failing_for)).cloned();
    }

    /// Returns the command that removes the service and records why, once for each hopeless attempt.
    pub fn give_up(&mut self, cx: &GrantContext<'_>, name: &str) -> Option<Command> {
        let (problem, node) = (self.last.take()?, cx.state.node_name(cx.me));
        let (service, record) = cx.state.services.get(name).zip(cx.state.copies.get(name))?;
        let (last, removal) =
            (cx.state.operations.get(name), Command::RemoveService { name: name.to_owned() });
        let is_first_import = record.generation == 0
            && record.primary == cx.me
            && service.volume().is_some()
            && service.replicas.as_ref()?.source.as_ref() == Some(&node);
        let is_left_alone = cx.state.is_maintained(name) || last.is_some_and(|it| it.end.is_none());
        if !is_first_import || is_left_alone || cx.state.after(&removal).is_err() {
            return None;
        }
        let error = Failure::new(ErrorCode::VolumeFailed)
            .with("node", node.as_str())
            .with("problem", problem.as_str());
        let end = End::Failed {
            problem: NotImported,
            nodes: vec![node],
            error: serde_json::to_string(&error).ok(),
        };
        let version = cx.state.version.max(last.map_or(0, |it| it.version)) + 1;
        // A client may still be watching the addition under its number.
        let addition = last.filter(|it| matches!(it.task, Task::Add(_))).cloned().unwrap_or_else(|| {
            let command = Command::AddService {
                name: name.to_owned(),
                service: Box::new(service.clone()),
                check: None,
            };
            let task = Addition {
                vip: None,
                command: Box::new(command),
                origins: [].into(),
                precopy: None,
                follows: None,
            };
            Operation { id: version, version, by: None, task: Task::Add(task), end: None }
        });
        let change = Change {
            service: name.to_owned(),
            after: last.map(|it| it.version),
            operation: Some(Operation { version, end: Some(end), ..addition }),
            command: Some(removal),
        };
        Some(Command::Operation { change: Box::new(change) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_import_is_given_up_unless_its_trouble_may_pass_or_its_files_are_gone() {
        for (problem, verdicts) in [
            ("folder-in-use: sh (PID 7)", [true, true]),
            ("volume-full", [true, true]),
            ("cannot rename /data/a: Device or resource busy", [true, true]),
            ("killed", [false, true]),
            ("no-project", [false, true]),
            ("no-folder: /srv/a", [false, false]),
        ] {
            assert_eq!(
                [Duration::ZERO, PATIENCE].map(|it| is_hopeless(&problem.into(), it)),
                verdicts,
                "{problem}"
            );
        }
    }
}

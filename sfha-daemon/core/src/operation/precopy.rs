//! Holds back the command that adds or removes a service until most of its files are copied.
//! The application keeps running meanwhile.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Facts, Order, Runner, Verdict};
use crate::state::command::Command;
use crate::state::operation::{Precopy, Task};

/// The least time between two records of the progress.
/// Each record is written to all disks, so there is also at most one for each percent.
const RECORD_INTERVAL: Duration = Duration::from_secs(2);

impl Runner {
    /// Takes the progress that the nodes have reported in answer to [`Order::Precopy`].
    pub fn precopied(&mut self, progress: Precopy) {
        self.progress = Some(progress);
    }

    pub(super) fn remove(&mut self, facts: &Facts<'_>, recorded: &Precopy) -> Verdict {
        let command = Command::RemoveService { name: facts.name.to_owned() };
        match facts.service() {
            None => Verdict::Finish(None),
            Some(service) if service.stopped => Verdict::Finish(Some(command)),
            Some(_) => match self.precopy(facts, recorded, (&command, &BTreeMap::new()), Task::Remove) {
                Verdict::Finish(command) if let Some(task) = super::resume::task(facts) => {
                    Verdict::Advance(task, command)
                }
                verdict => verdict,
            },
        }
    }

    pub(super) fn precopy(
        &mut self,
        facts: &Facts<'_>,
        recorded: &Precopy,
        (command, origins): (&Command, &BTreeMap<String, String>),
        advance: impl FnOnce(Precopy) -> Task,
    ) -> Verdict {
        let is_news =
            |it: &Precopy| it.transfer.percent() != recorded.transfer.percent() || it.nodes != recorded.nodes;
        match self.progress.take() {
            Some(progress) if progress.nodes.is_empty() => Verdict::Finish(Some(command.clone())),
            Some(progress) if is_news(&progress) && facts.elapsed >= RECORD_INTERVAL => {
                Verdict::Advance(advance(progress), None)
            }
            Some(_) => Verdict::Wait,
            None => {
                Verdict::Do(Order::Precopy { command: Box::new(command.clone()), origins: origins.clone() })
            }
        }
    }
}

//! Where the record of an operation is kept.

use sfha_core::Command;
use sfha_core::state::operation::{Change, End, Operations};
use sfha_proto::Failure;

use crate::control::precopy;
use crate::lifecycle::runtime::Runtime;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Book {
    /// In the shared state. The coordinator runs the operation, whichever node that is.
    State,
    /// In this daemon's memory, because a node may run an older release.
    /// The operation outlives its client, but not this daemon.
    Memory,
}

impl Book {
    pub fn read(self, runtime: &Runtime) -> Operations {
        match self {
            Self::State => runtime.core.state().operations.clone(),
            Self::Memory => runtime.unrecorded.borrow().clone(),
        }
    }

    pub async fn write(self, runtime: &Runtime, change: Box<Change>) -> Result<(), Failure> {
        let failed = change.operation.as_ref().filter(|it| matches!(it.end, Some(End::Failed { .. })));
        let (unwanted, name) = (failed.and_then(|it| it.task.precopy().cloned()), change.service.clone());
        self.store(runtime, change).await?;
        if let Some(unwanted) = unwanted {
            precopy::give_up(runtime, &name, &unwanted).await;
        }
        Ok(())
    }

    async fn store(self, runtime: &Runtime, change: Box<Change>) -> Result<(), Failure> {
        if self == Self::State {
            return runtime.core.propose(Command::Operation { change }).await;
        }
        if let Some(command) = change.command.clone() {
            runtime.core.propose(command).await?;
        }
        let mut outcome = Ok(());
        runtime.unrecorded.send_modify(|all| outcome = change.apply_to(all));
        outcome
    }
}

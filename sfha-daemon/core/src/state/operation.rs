//! The record of each operation. [`crate::operation`] decides its steps.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sfha_proto::drill::Trial;
use sfha_proto::history::Author;
use sfha_proto::operation::{OperationKind, OperationProblem, OperationStatus, OperationStep, Transfer};
use sfha_proto::{ErrorCode, Failure};

use super::ClusterState;
use super::command::Command;
use crate::ids::NodeId;

/// The operations, by the name of their service.
pub type Operations = BTreeMap<String, Operation>;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operation {
    pub id: u64,
    /// Begins at `id`, and rises with each step.
    pub version: u64,
    pub by: Option<Author>,
    pub task: Task,
    pub end: Option<End>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Task {
    Add(Addition),
    /// Removes a service once most of its files have been copied out of its volume.
    Remove(Precopy),
    /// Starts the Compose project of a removed service without sfha, once its last holder has plain folders again.
    Resume {
        node: NodeId,
        unit: String,
    },
    Convert(Conversion),
    Restore(Restore),
    RestartCopies(Rolling),
    Drill(Drill),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Drill {
    pub trials: Vec<Trial>,
    /// The index of the present trial. It is past the last trial when the drill is about to end.
    pub at: usize,
    pub step: DrillStep,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DrillStep {
    Leave,
    Arrive,
    Observe,
    Return,
}

/// A service that is added once its new VIP works, and most of its files are in its volume.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addition {
    pub vip: Option<String>,
    pub command: Box<Command>,
    /// For each folder whose files are still elsewhere, in an anonymous Docker volume: where they are.
    pub origins: BTreeMap<String, String>,
    /// `None` until the precopy begins.
    pub precopy: Option<Precopy>,
    /// The service that is added before this one, so that one application at a time is copied and restarted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follows: Option<String>,
}

/// The service `docker` takes the place of the services of single projects.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conversion {
    /// The node that has the projects.
    pub node: NodeId,
    pub replaced: BTreeSet<String>,
    /// The command that adds the service `docker`.
    pub command: Box<Command>,
    /// The units of the projects that ran when their services were removed.
    pub projects: Vec<String>,
    pub step: ConversionStep,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ConversionStep {
    Precopy(Precopy),
    /// The services are removed. Once the node has plain folders, it creates the containers as their owner would.
    Create,
    /// Waits until the other nodes have plain folders, too.
    HandBack,
    /// The service `docker` cannot be added, so the node starts the containers without sfha.
    GiveUp,
}

/// The progress of the slowest node, and the nodes that are not done.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Precopy {
    pub nodes: BTreeSet<NodeId>,
    pub transfer: Transfer,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restore {
    pub snapshot: String,
    /// The primary, which has pinned the snapshot.
    pub node: NodeId,
    /// This operation has stopped the service, and has yet to start it.
    pub must_start: bool,
    pub step: RestoreStep,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RestoreStep {
    Stop,
    /// The primary restores the snapshot. `from` is its position before the restore.
    Restore {
        from: u64,
    },
    Start,
    /// Waits until another copy has reached `position`.
    Replicate {
        position: u64,
    },
}

/// The copies of a service restart one at a time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rolling {
    /// The nodes whose copies have yet to restart.
    pub left: BTreeSet<NodeId>,
    pub step: RollingStep,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RollingStep {
    Settings,
    Replica {
        node: NodeId,
    },
    /// The primary of `generation` moves to another node, or restarts where it is.
    Primary {
        node: NodeId,
        generation: u64,
        moves: bool,
    },
    CatchUp,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum End {
    Done,
    Failed {
        problem: OperationProblem,
        nodes: Vec<String>,
        /// A [`Failure`] as JSON text, so that a node that does not know the error code still stores the same state.
        error: Option<String>,
    },
}

/// Begins, advances or forgets an operation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    pub service: String,
    /// The version of the operation that this change replaces; `None` if the service has no operation.
    pub after: Option<u64>,
    pub operation: Option<Operation>,
    /// A command that takes effect together with the step, so that no crash separates the two.
    pub command: Option<Command>,
}

impl Change {
    /// # Errors
    /// `config-changed`: another daemon has taken a step meanwhile.
    pub fn apply_to(&self, operations: &mut Operations) -> Result<(), Failure> {
        if operations.get(&self.service).map(|it| it.version) != self.after {
            return Err(ErrorCode::ConfigChanged.into());
        }
        operations.remove(&self.service);
        operations.extend(self.operation.clone().map(|it| (self.service.clone(), it)));
        Ok(())
    }
}

impl ClusterState {
    pub(super) fn change_operations(&mut self, changes: &[Change]) -> Result<(), Failure> {
        let mut next = self.clone();
        changes.iter().try_for_each(|change| next.change_operation(change))?;
        *self = next;
        Ok(())
    }

    pub(super) fn change_operation(&mut self, change: &Change) -> Result<(), Failure> {
        let mut operations = self.operations.clone();
        change.apply_to(&mut operations)?;
        change.command.iter().try_for_each(|command| self.carry_out(command))?;
        self.operations = operations;
        Ok(())
    }
}

impl Task {
    /// Whether it adds a service, and can still be cancelled without a trace.
    #[must_use]
    pub fn is_addition(&self) -> bool {
        matches!(self, Self::Add(_) | Self::Convert(Conversion { step: ConversionStep::Precopy(_), .. }))
    }

    #[must_use]
    pub fn precopy(&self) -> Option<&Precopy> {
        match self {
            Self::Add(task) => task.precopy.as_ref(),
            Self::Remove(precopy)
            | Self::Convert(Conversion { step: ConversionStep::Precopy(precopy), .. }) => Some(precopy),
            _ => None,
        }
    }
}

impl Operation {
    #[must_use]
    pub fn status(&self, name: &str, state: &ClusterState) -> OperationStatus {
        let (kind, (step, node), snapshot) = match &self.task {
            Task::Add(Addition { precopy: Some(_), .. }) => {
                (OperationKind::Add, (OperationStep::Precopy, None), None)
            }
            Task::Remove(_) => (OperationKind::Remove, (OperationStep::Precopy, None), None),
            Task::Add(Addition { follows: Some(_), .. }) => {
                (OperationKind::Add, (OperationStep::Queued, None), None)
            }
            Task::Add(_) => (OperationKind::Add, (OperationStep::Address, None), None),
            Task::Resume { node, .. } => (OperationKind::Remove, (OperationStep::Resume, Some(*node)), None),
            Task::Convert(it) => (OperationKind::Add, it.shown_step(state), None),
            Task::Restore(it) => (OperationKind::Restore, it.shown_step(), Some(it.snapshot.clone())),
            Task::RestartCopies(it) => (OperationKind::RestartCopies, it.shown_step(), None),
            Task::Drill(it) => (OperationKind::Drill, it.shown_step(state), None),
        };
        let precopy = self.task.precopy();
        let nodes = node
            .iter()
            .chain(precopy.iter().flat_map(|it| &it.nodes))
            .map(|node| state.node_name(*node))
            .collect();
        let status = OperationStatus {
            id: Some(self.id),
            by: self.by.clone(),
            trials: if let Task::Drill(it) = &self.task { it.trials.clone() } else { Vec::new() },
            snapshot,
            ..OperationStatus::new(name, kind, step, nodes)
        };
        match self.end.clone() {
            None => status.with_transfer(precopy.map(|it| it.transfer)),
            Some(End::Done) => OperationStatus { step: OperationStep::Done, nodes: Vec::new(), ..status },
            Some(End::Failed { problem, nodes, error }) => {
                let error = error.and_then(|text| serde_json::from_str(&text).ok());
                OperationStatus {
                    step: OperationStep::Failed,
                    nodes,
                    problem: Some(problem),
                    error,
                    ..status
                }
            }
        }
    }
}

impl Conversion {
    fn shown_step(&self, state: &ClusterState) -> (OperationStep, Option<NodeId>) {
        match &self.step {
            ConversionStep::Precopy(it) => (OperationStep::Precopy, it.nodes.is_empty().then_some(self.node)),
            ConversionStep::Create => (OperationStep::HandBack, Some(self.node)),
            ConversionStep::HandBack => (OperationStep::HandBack, self.releasing(state).next()),
            ConversionStep::GiveUp => (OperationStep::Resume, Some(self.node)),
        }
    }

    /// The nodes that still have the volume of a replaced service.
    pub fn releasing(&self, state: &ClusterState) -> impl Iterator<Item = NodeId> {
        self.replaced.iter().filter_map(|it| state.retired.get(it)).flat_map(|it| it.nodes.iter().copied())
    }
}

impl Restore {
    fn shown_step(&self) -> (OperationStep, Option<NodeId>) {
        match self.step {
            RestoreStep::Stop => (OperationStep::Stop, Some(self.node)),
            RestoreStep::Restore { .. } => (OperationStep::Restore, Some(self.node)),
            RestoreStep::Start => (OperationStep::Start, Some(self.node)),
            RestoreStep::Replicate { .. } => (OperationStep::Replicate, None),
        }
    }
}

impl Rolling {
    fn shown_step(&self) -> (OperationStep, Option<NodeId>) {
        match self.step {
            RollingStep::Settings => (OperationStep::Settings, None),
            RollingStep::Replica { node } => (OperationStep::RestartReplica, Some(node)),
            RollingStep::Primary { node, moves: true, .. } => (OperationStep::MovePrimary, Some(node)),
            RollingStep::Primary { node, .. } => (OperationStep::RestartPrimary, Some(node)),
            RollingStep::CatchUp => (OperationStep::CatchUp, None),
        }
    }
}

impl Drill {
    fn shown_step(&self, state: &ClusterState) -> (OperationStep, Option<NodeId>) {
        let trial = self.trials.get(self.at).or(self.trials.last());
        let node = trial.and_then(|it| state.node_id(&it.node));
        match self.step {
            DrillStep::Leave | DrillStep::Arrive if self.at < self.trials.len() => {
                (OperationStep::Move, node)
            }
            DrillStep::Observe => (OperationStep::Observe, node),
            _ => (OperationStep::Return, trial.and_then(|it| state.node_id(it.home.as_ref()?))),
        }
    }
}

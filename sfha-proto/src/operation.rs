//! Work of several steps on one service. The daemons carry it out; clients ask and watch.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Failure;
use crate::code::codes;
use crate::history::Author;

/// An operation that is under way, or has just ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OperationStatus {
    /// Name of the service; `(drill)` for a drill.
    pub name: String,
    pub kind: OperationKind,
    pub step: OperationStep,
    /// As returned by an `operation.*` method. An operation without one leaves the list as soon as it is done.
    pub id: Option<u64>,
    pub by: Option<Author>,
    /// The nodes on which this step runs, or has failed.
    pub nodes: Vec<String>,
    /// Progress of the slowest of them.
    pub percent: Option<u8>,
    /// The same in bytes, while files are copied beside the application.
    pub transfer: Option<Transfer>,
    /// The snapshot to which a volume returns.
    pub snapshot: Option<String>,
    /// Why it has failed.
    pub problem: Option<OperationProblem>,
    /// What was refused.
    pub error: Option<Failure>,
    /// Those of a drill.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub trials: Vec<crate::drill::Trial>,
}

/// How far a copy of files is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Transfer {
    pub bytes: u64,
    /// 0 until the files are counted.
    pub total_bytes: u64,
    pub elapsed_ms: u64,
}

impl Transfer {
    /// Files that change are copied again, so it stays below 100.
    #[must_use]
    pub fn percent(self) -> u8 {
        self.bytes.saturating_mul(100).checked_div(self.total_bytes).unwrap_or(0).min(99) as u8
    }
}

impl OperationStatus {
    #[must_use]
    pub fn new(name: &str, kind: OperationKind, step: OperationStep, nodes: Vec<String>) -> Self {
        let (id, by, percent, transfer, snapshot, problem, error, trials) = Default::default();
        Self {
            name: name.to_owned(),
            kind,
            step,
            id,
            by,
            nodes,
            percent,
            transfer,
            snapshot,
            problem,
            error,
            trials,
        }
    }

    #[must_use]
    pub fn with_transfer(self, transfer: Option<Transfer>) -> Self {
        Self { percent: transfer.map(Transfer::percent), transfer, ..self }
    }

    #[must_use]
    pub fn has_ended(&self) -> bool {
        matches!(self.step, OperationStep::Done | OperationStep::Failed)
    }
}

codes! {
    /// What an operation does to its service.
    OperationKind {
        Add = "add",
        Remove = "remove",
        Restore = "restore",
        Grow = "grow",
        RestartCopies = "restart-copies",
        Drill = "drill",
    }
}

codes! {
    /// How far an operation is.
    OperationStep {
        /// Other services are added first.
        Queued = "queued",
        /// The new VIP has to work before the service is added.
        Address = "address",
        /// The files are copied into or out of the volume while the application runs.
        Precopy = "precopy",
        /// The application has stopped, and the rest is copied into the volume.
        Import = "import",
        /// The other nodes receive the data.
        Replicate = "replicate",
        /// The nodes turn their copies into plain folders or servers.
        HandBack = "hand-back",
        /// The Compose project starts without sfha, once its files are handed back.
        Resume = "resume",
        Grow = "grow",
        Stop = "stop",
        Restore = "restore",
        Start = "start",
        /// The primary's settings have to reach the replicas.
        Settings = "settings",
        RestartReplica = "restart-replica",
        MovePrimary = "move-primary",
        RestartPrimary = "restart-primary",
        /// All copies have to be in sync again.
        CatchUp = "catch-up",
        /// A group of a drill moves to that node.
        Move = "move",
        /// It has to keep working there.
        Observe = "observe",
        /// It moves back to that node.
        Return = "return",
        Done = "done",
        Failed = "failed",
    }
}

codes! {
    /// Why an operation has failed.
    OperationProblem {
        /// A step was refused; `error` says why.
        Refused = "refused",
        /// An operator has started, stopped or removed the service, or begun a maintenance.
        Cancelled = "cancelled",
        /// No node could serve the new VIP.
        NoAddress = "no-address",
        /// A resource that the new service goes with does not run.
        NoDependency = "no-dependency",
        /// The service is removed, but its last holder was lost before it had started the project.
        NotResumed = "not-resumed",
        NotStopped = "not-stopped",
        /// The primary was lost before its files were changed.
        PrimaryLost = "primary-lost",
        /// The primary was lost before a copy was known to have the restored files.
        Unconfirmed = "unconfirmed",
        /// The copies would not work after a restart.
        BadSettings = "bad-settings",
        /// A replica has not received the primary's settings.
        SettingsMissing = "settings-missing",
        /// A copy is not back in sync.
        CopyDown = "copy-down",
        /// A trial of a drill has not worked on these nodes.
        TrialFailed = "trial-failed",
        /// The group of a drill does not work again on the node that it came from.
        NotReturned = "not-returned",
    }
}

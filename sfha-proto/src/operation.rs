//! Operations: work of several steps on one service. The daemons carry it out; clients only request and watch it.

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
    /// The number that the `operation.*` method returned for this operation; `null` if the cluster keeps no record of
    /// the operation, as when a volume grows. Such an operation leaves the list as soon as it is done.
    pub id: Option<u64>,
    /// The operator who requested the operation; `null` if unknown.
    pub by: Option<Author>,
    /// The nodes on which the current step runs, or on which the operation has failed. May be empty.
    pub nodes: Vec<String>,
    /// The progress of the current step on the slowest of `nodes`, in percent; `null` if unknown.
    pub percent: Option<u8>,
    /// The progress of the step `precopy`, in bytes; `null` during any other step.
    pub transfer: Option<Transfer>,
    /// The name of the snapshot that is restored; `null` unless `kind` is `restore`.
    pub snapshot: Option<String>,
    /// Why the operation has failed; `null` unless `step` is `failed`.
    pub problem: Option<OperationProblem>,
    /// The error with which the last step of a failed operation was refused; `null` if that step was not refused.
    pub error: Option<Failure>,
    /// The trials of a drill, with their results so far. Absent unless `kind` is `drill`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub trials: Vec<crate::drill::Trial>,
}

/// The progress of copying files into or out of a volume.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Transfer {
    /// The bytes copied so far; never more than `total_bytes`.
    pub bytes: u64,
    /// The bytes to copy; 0 until the files have been counted.
    pub total_bytes: u64,
    /// The time since the files were counted, in milliseconds.
    pub elapsed_ms: u64,
}

impl Transfer {
    /// Returns the progress in percent. The result is at most 99, because files that change are copied again.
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
    /// The current step of an operation.
    OperationStep {
        /// The addition waits for other services to be added first.
        Queued = "queued",
        /// The addition waits until the new VIP works.
        Address = "address",
        /// The files are copied into or out of the volume while the application runs.
        Precopy = "precopy",
        /// The application is stopped while the remaining files are copied into the volume.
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
        /// The operation waits until the replicas have the primary's settings.
        Settings = "settings",
        RestartReplica = "restart-replica",
        MovePrimary = "move-primary",
        RestartPrimary = "restart-primary",
        /// The operation waits until all copies are in sync again.
        CatchUp = "catch-up",
        /// A drill moves a group to the node in `nodes`.
        Move = "move",
        /// A drill checks that the group keeps working on the node in `nodes`.
        Observe = "observe",
        /// A drill moves the group back to the node that it came from, which is in `nodes`.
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
        /// An operator has started, stopped or removed the service, or has enabled maintenance.
        Cancelled = "cancelled",
        /// No node could serve the new VIP.
        NoAddress = "no-address",
        /// A resource that the new service goes with does not run.
        NoDependency = "no-dependency",
        /// The files could not be imported into the volume; `error` says why. The service is removed again, and what
        /// ran of the application is started without sfha.
        NotImported = "not-imported",
        /// The service was removed, but its last holder was lost before that node had started the Compose project
        /// again.
        NotResumed = "not-resumed",
        /// The services of the projects were removed, but the service `docker` could not take their place. The projects
        /// run without sfha.
        NotConverted = "not-converted",
        NotStopped = "not-stopped",
        /// The primary was lost before its files were changed.
        PrimaryLost = "primary-lost",
        /// The restore was interrupted, so it is unknown whether the service has the restored files. The primary was
        /// lost or did not answer in time, or an operator started the service meanwhile.
        Unconfirmed = "unconfirmed",
        /// The copies would not work after a restart.
        BadSettings = "bad-settings",
        /// A replica has not received the primary's settings.
        SettingsMissing = "settings-missing",
        /// A copy is not back in sync. `nodes` says which.
        CopyDown = "copy-down",
        /// A drill has a failed trial on each node in `nodes`.
        TrialFailed = "trial-failed",
        /// After a trial of a drill, the group did not resume working on the node that it came from.
        NotReturned = "not-returned",
    }
}

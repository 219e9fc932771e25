//! `sfha drill`: planned moves prove that each group of resources works on each of its nodes.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::code::codes;
use crate::status::{ClusterStatus, ServiceState, VipState};

/// The name of its operation. No service has that name.
pub const DRILL: &str = "(drill)";

/// Parameters of `operation.drill`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DrillParams {
    /// Only the groups of these resources; default: all.
    pub names: BTreeSet<String>,
    pub dry_run: bool,
}

/// The plan or the report of a drill.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrillReport {
    /// The `id` of its operation; `null` for a dry run.
    pub operation: Option<u64>,
    /// Whether all trials have worked.
    pub worked: bool,
    pub trials: Vec<Trial>,
}

/// One group moves to one node, and back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Trial {
    /// VIPs first.
    pub resources: Vec<String>,
    /// Where they run before and afterwards; `null` if they run nowhere.
    pub home: Option<String>,
    pub node: String,
    pub outcome: TrialOutcome,
    /// The resource to which a failure is due.
    pub culprit: Option<String>,
    /// For `not-ready`, the obstacle as `REASON` or `REASON:NAME`. Otherwise a code, or the words of Docker or of an agent.
    pub reason: Option<String>,
    /// From each move until all of them worked again, added up.
    pub down_ms: u64,
    /// The services that have no health check of sfha.
    pub unchecked: Vec<String>,
}

codes! {
    /// How a trial has ended.
    TrialOutcome {
        /// It is still to come, or the drill has ended before it.
        NotTried = "not-tried",
        Worked = "worked",
        /// The group did not work before the trial, and was not moved.
        NotRunning = "not-running",
        /// The node could not take the group, which was not moved.
        NotReady = "not-ready",
        /// The cluster has refused the move.
        Refused = "refused",
        /// A resource has failed on that node.
        Failed = "failed",
        /// A health check has failed on that node.
        CheckFailed = "check-failed",
        /// The group did not work there in time.
        TimedOut = "timed-out",
        /// That node was lost, or something else has moved the group.
        Interrupted = "interrupted",
    }
}

impl ClusterStatus {
    /// The node on which a resource is active, without any known problem, and with all its checks passed.
    #[must_use]
    pub fn works_on(&self, name: &str) -> Option<&String> {
        let node = match self.services.iter().find(|it| it.name == name) {
            Some(it) => {
                let is_well = it.problem.is_none() && it.container_problems.is_empty();
                it.holder.as_ref().filter(|_| it.state == ServiceState::Active && is_well)?
            }
            None => {
                let it = self.vips.iter().find(|it| it.name == name && it.state == VipState::Active)?;
                let is_routed = !it.via.has_provider() || it.holder_report()?.routed_here;
                it.holder
                    .as_ref()
                    .filter(|node| is_routed && it.lacking.iter().all(|it| it.node != **node))?
            }
        };
        let mut checks = self.health.iter().filter(|it| it.service.as_deref() == Some(name));
        checks.all(|it| it.healthy == Some(true)).then_some(node)
    }
}

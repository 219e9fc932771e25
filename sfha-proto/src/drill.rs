//! `sfha drill`: planned moves prove that each group of resources works on each of its nodes.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::code::codes;
use crate::status::{ClusterStatus, ServiceState, VipState};

/// The name under which a drill is listed among the operations. No service can have this name.
pub const DRILL: &str = "(drill)";

/// Parameters of `operation.drill`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DrillParams {
    /// Limits the drill to the groups of these resources; default: all groups.
    pub names: BTreeSet<String>,
    pub dry_run: bool,
}

/// The plan or the report of a drill.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DrillReport {
    /// The `id` of the drill in the `operations` of the status; `null` for a dry run.
    pub operation: Option<u64>,
    /// Whether all trials have passed; `false` for a dry run.
    pub worked: bool,
    pub trials: Vec<Trial>,
}

/// One trial of a drill: a group of resources moves to one node, and then back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Trial {
    /// The names of the group's resources, with the VIPs first.
    pub resources: Vec<String>,
    /// The node that holds the group before the trial, and to which the group returns; `null` if it runs nowhere.
    pub home: Option<String>,
    /// The node on which the group is tried.
    pub node: String,
    pub outcome: TrialOutcome,
    /// The resource that made the trial fail; `null` if the trial has not failed, or if no resource is to blame.
    pub culprit: Option<String>,
    /// Why the trial failed; `null` if it has not failed, or if only `outcome` is known. For the outcome `not-ready`,
    /// this is the obstacle, as `REASON` or `REASON:NAME`. Otherwise it is a code, or a message from Docker or an
    /// agent.
    pub reason: Option<String>,
    /// How long the group was down during the trial, in milliseconds. For each move, the time counts until all
    /// resources of the group work again.
    pub down_ms: u64,
    /// The services of the group that have no health check in sfha.
    pub unchecked: Vec<String>,
}

codes! {
    /// How a trial has ended.
    TrialOutcome {
        /// The trial has no result yet, or the drill ended before the trial had one.
        NotTried = "not-tried",
        Worked = "worked",
        /// The group did not work before the trial, and was not moved.
        NotRunning = "not-running",
        /// The trial's node was not ready for the group, so the group was not moved.
        NotReady = "not-ready",
        /// The cluster has refused the move.
        Refused = "refused",
        /// A resource failed on the trial's node.
        Failed = "failed",
        /// A health check failed on the trial's node.
        CheckFailed = "check-failed",
        /// The group did not work on the trial's node within the time limit.
        TimedOut = "timed-out",
        /// The trial's node was lost, or something other than the drill moved the group.
        Interrupted = "interrupted",
    }
}

impl ClusterStatus {
    /// Returns the holder of a resource if the resource is active, has no known problem, and passes all its checks.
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

//! The status of a service.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ResourceProblem, ServiceState, StandbyUnitState, WaitCause, WaitsFor};
use crate::readiness::NotReady;
use crate::replication::{CopyState, CopyStatus};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceStatus {
    pub name: String,
    /// Systemd unit.
    pub unit: String,
    pub state: ServiceState,
    /// The node that runs it.
    pub holder: Option<String>,
    /// Result of its health check; `null` if there is none yet.
    pub healthy: Option<bool>,
    /// Number of recent failures.
    pub failures: u32,
    /// The node on which it should run, while it does not.
    #[serde(default)]
    pub target: Option<String>,
    /// The problem that prevents it from running.
    #[serde(default)]
    pub problem: Option<ResourceProblem>,
    /// Nodes on which its unit was started by something other than sfha.
    #[serde(default)]
    pub elsewhere: Vec<String>,
    /// What a failed stop has left, by node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub remains: BTreeMap<String, Remains>,
    /// An operator has stopped it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stopped: bool,
    /// It has failed, and `target` is trying again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retrying: bool,
    /// Why it has failed, in the words of its OCF agent or of Docker, by node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub exit_reasons: BTreeMap<String, String>,
    /// The containers of its Compose project that are in trouble, by their service in the project.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub container_problems: BTreeMap<String, ContainerProblem>,
    /// Present if the service's Compose project shares a folder, a network or a container with another service, and no
    /// setting keeps the two on the same node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing_tie: Option<crate::readiness::MissingTie>,
    /// Nodes that do not have its unit, or have it masked. It never runs there.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without_unit: Vec<String>,
    /// The nodes that could run it now; empty without quorum.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_3))]
    pub ready_on: Vec<String>,
    /// The other nodes, each with its reason; empty without quorum.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_3))]
    pub not_ready: Vec<NotReady>,
    /// Preferred nodes, best first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prefer: Vec<String>,
    /// The only nodes that may have it; all if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<String>,
    /// It is in a maintenance of its own, or is a service that such a resource needs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub maintenance: bool,
    /// It has no node because these resources, from which it is kept apart, have all that it could use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub apart_from: Vec<String>,
    /// The unit that runs on the other nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standby_unit: Option<String>,
    /// The standby unit, by node: where it runs, has failed or cannot be stopped.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub standby: BTreeMap<String, StandbyUnitStatus>,
    /// Nodes that get it last, because they were away or their standby unit failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub behind: Vec<String>,
    /// Only of a replicated service: the nodes that have every acknowledged write, the primary included. Beside an
    /// active primary, only those that could take over now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_sync: Option<Vec<String>>,
    /// The copies of a replicated service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<CopyStatus>,
    /// The folders that its volume replicates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub folders: Vec<String>,
    /// When the service last ran well with its current version on each node (RFC 3339), by node name. A node is left
    /// out if it is offline or has no such run. While the service keeps running, the time is updated once an hour.
    #[serde(default)]
    pub proven_on: BTreeMap<String, String>,
    /// The nodes on which it has failed a drill, and has not run well since. A node is left out while it is offline.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed_drill_on: Vec<String>,
    /// What it waits for before it starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<WaitsFor>,
    /// Until when, as Unix time in milliseconds; absent if that does not depend on time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_until: Option<i64>,
}

crate::code::codes! {
    /// What sfha itself puts into the reason why a Compose project has failed. A reason has parts, separated by `: `.
    /// These codes are English phrases, because scripts and older consoles show them as they are.
    ProjectFailure {
        NoDocker = "Docker does not answer",
        NoCompose = "cannot run Compose",
        Unreadable = "Compose is missing or cannot read the project; in its folder, run",
        TimedOut = "timed out",
        OldControlGroups = "Compose projects need version 2 of the control groups",
        NameTaken = "another project has the same name",
        NothingRuns = "no container of the project runs",
        Escaped = "runs outside of its slice, where sfha could not end it",
        DataElsewhere = "this folder is not replicated, and its files are on",
        NoSymlink = "this path has to be a symbolic link to",
        NotMounted = "Docker's volume does not have the replicated files",
        DamagedApproval = "the record of the project's approved version is damaged",
        DamagedRecord = "the record of the project's images is damaged",
        NoControlGroup = "cannot write to the project's control group",
    }
}

crate::code::codes! {
    /// What is wrong with a container of a project that runs.
    ContainerProblem {
        /// It has ended, and has not run for ten seconds since.
        Restarting = "restarting",
        /// Its `healthcheck` fails.
        Unhealthy = "unhealthy",
        /// It has ended with an error, and has no restart policy.
        Failed = "failed",
        /// Docker cannot start it. sfha tries again.
        NotStarted = "not-started",
        /// Its owner or a tool has stopped or paused it. sfha leaves it so.
        Stopped = "stopped",
        /// Its owner or a tool has removed it. sfha leaves it so.
        Removed = "removed",
        /// It has ended because its owner or a tool has stopped Docker. It starts again with Docker.
        DockerStopped = "docker-stopped",
        /// It runs, but the project's files alone do not start it, as after `--profile`. A move leaves it out.
        NotInProject = "not-in-project",
        /// It waits for a container that it depends on.
        Waiting = "waiting",
        /// It waits for a folder or a Docker volume whose files are not on this node.
        NoData = "no-data",
        /// It waits for the image that has last written its files.
        NoImage = "no-image",
        /// It writes to a folder that the service `docker` neither replicates nor excludes.
        WritesOutside = "writes-outside",
    }
}

impl ContainerProblem {
    /// Whether the container's owner has caused it.
    #[must_use]
    pub fn is_meant(&self) -> bool {
        matches!(self, Self::Stopped | Self::Removed | Self::DockerStopped)
    }

    /// Whether the start of its project has left the container out.
    #[must_use]
    pub fn has_not_started(&self) -> bool {
        matches!(self, Self::NotStarted | Self::Waiting | Self::NoData | Self::NoImage)
    }
}

/// The lag from which a far copy does not count as keeping up. The alert `SfhaCopyStale` has the same limit.
const MAX_ASYNC_LAG_MS: u64 = 60_000;

impl ServiceStatus {
    /// Whether the copy is as current as it is meant to be: in sync or, for a far copy, less than a minute behind. A
    /// far copy of a stopped service also counts. A copy with a pending task does not.
    #[must_use]
    pub fn keeps_up(&self, copy: &CopyStatus) -> bool {
        let follows = copy.state == CopyState::Following
            && copy.lag_ms.max(copy.replay_lag_ms).is_none_or(|ms| ms < MAX_ASYNC_LAG_MS);
        copy.pending.is_none()
            && (self.is_in_sync(&copy.node) || (copy.is_async && (follows || self.stopped)))
    }

    /// Whether the copy is the primary or follows it, and also keeps up.
    #[must_use]
    pub fn works(&self, copy: &CopyStatus) -> bool {
        matches!(copy.state, CopyState::Primary | CopyState::Following) && self.keeps_up(copy)
    }

    /// Whether the service is not active, and that node has writes that no other copy has received.
    #[must_use]
    pub fn waits_for_writes_of(&self, node: &str) -> bool {
        let (own, others): (Vec<_>, Vec<_>) = self.copies.iter().partition(|it| it.node == node);
        let receives = |it: &&&CopyStatus| {
            matches!(it.state, CopyState::Primary | CopyState::Following | CopyState::Waiting)
                || self.is_in_sync(&it.node)
        };
        let received = others.iter().filter(receives).filter_map(|it| it.position).max();
        let is_ahead = |own: &&CopyStatus| own.state == CopyState::Primary || own.position > received;
        self.state != ServiceState::Active && self.is_in_sync(node) && own.iter().any(is_ahead)
    }

    /// Whether the writes of that node can still reach another copy without an operator. A database that has stopped
    /// sends nothing more. A volume goes on sending, also while its service is stopped.
    #[must_use]
    pub fn can_pass_on_writes_of(&self, node: &str) -> bool {
        use CopyState::{Following, Primary, Starting, Stopped, Waiting};
        let runs = |it: &CopyStatus| {
            matches!(it.state, Primary | Starting | Following | Waiting)
                || (it.state == Stopped && it.volume.is_some() && (it.behind || self.is_in_sync(&it.node)))
        };
        let is_ahead = |it: &WaitsFor| it.code == WaitCause::CopyAhead && it.name.as_deref() == Some(node);
        self.copies.iter().any(|it| it.node != node && runs(it))
            && !(self.folders.is_empty() && self.waits_for.as_ref().is_some_and(is_ahead))
    }

    /// Whether the service cannot start because no copy is fit to become the primary.
    #[must_use]
    pub fn waits_for_copy(&self) -> bool {
        use WaitCause::{BelowFloor, CopyAhead, CurrentCopy, IntactDisks};
        self.waits_for
            .as_ref()
            .is_some_and(|it| matches!(it.code, CurrentCopy | IntactDisks | BelowFloor | CopyAhead))
    }

    /// A node on which the service has failed, with the reason, as long as that failure matters.
    #[must_use]
    pub fn exit_reason(&self) -> Option<(&String, &String)> {
        let is_barred =
            |node: &str| self.not_ready.iter().any(|it| it.node == node && !it.reason.is_expected());
        self.exit_reasons.iter().find(|(node, _)| self.problem.is_some() || is_barred(node))
    }

    /// The nodes on which the standby unit has a problem.
    pub fn standby_unit_problems(&self) -> impl Iterator<Item = (&str, &ResourceProblem)> {
        self.standby.iter().filter_map(|(node, it)| Some((node.as_str(), it.problem.as_ref()?)))
    }

    #[must_use]
    pub fn is_in_sync(&self, node: &str) -> bool {
        self.in_sync.iter().flatten().any(|other| other == node)
    }
}

/// What may still run of a service after a failed stop.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Remains {
    /// The service's unit, or one that has to stop with it.
    pub unit: String,
    pub reason: RemainsReason,
    /// The first few processes that are left.
    #[serde(default)]
    pub processes: Vec<Process>,
}

/// Why a stop does not count.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = crate::code::allow_others)]
pub enum RemainsReason {
    /// The unit is still active, or processes of it are left.
    Running,
    /// Its stop command has not ended yet.
    Stopping,
    /// Its stop command has failed. Only an operator can confirm the stop.
    CommandFailed,
    /// The client of a container was killed, and no stop command ran. Only an operator can confirm the stop.
    ClientKilled,
    /// Its OCF agent cannot stop it.
    Agent,
    /// systemd does not answer, or a reason of a newer version.
    #[serde(other)]
    Unknown,
}

/// A process on a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Process {
    pub pid: u32,
    /// Its name, without arguments.
    pub name: String,
}

/// The standby unit of a service on one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StandbyUnitStatus {
    pub state: StandbyUnitState,
    pub problem: Option<ResourceProblem>,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_status_shows_who_alone_has_the_last_writes_and_whether_they_can_still_arrive() {
        let (volume, database): (&[&str], &[&str]) = (&["/srv/app"], &[]);
        // n1 is at position 5. Then: the copy on n2, whether n1 alone has writes, and whether they can arrive.
        for (case, state, folders, other, position, expected) in [
            ("a replica of an active service", "active", volume, "primary", Some(4), (false, true)),
            ("a transfer", "stopped", volume, "waiting", Some(4), (true, true)),
            ("a finished transfer", "stopped", volume, "waiting", Some(5), (false, true)),
            ("edits of a stopped service", "stopped", volume, "stopped", Some(4), (true, false)),
            ("a stopped service", "stopped", volume, "stopped", Some(5), (false, false)),
            ("a dead second server", "stopped", volume, "unknown", None, (true, false)),
            ("a database that is ahead", "stopped", database, "waiting", Some(4), (true, false)),
        ] {
            let service: ServiceStatus = serde_json::from_value(json!({
                "name": "app", "unit": "app.service", "state": state, "failures": 0, "folders": folders,
                "in_sync": ["n1", "n2"],
                "waits_for": {"code": "copy-ahead", "name": "n1"},
                "copies": [
                    {"node": "n1", "state": "waiting", "position": 5},
                    {"node": "n2", "state": other, "position": position},
                ],
            }))
            .unwrap();
            assert_eq!(
                (service.waits_for_writes_of("n1"), service.can_pass_on_writes_of("n1")),
                expected,
                "{case}"
            );
        }
    }
}

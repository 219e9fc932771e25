//! Where each service with two roles last ran. It is on disk so that it outlasts the loss of quorum and of all power.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use sfha_proto::Failure;

use super::ClusterState;
use crate::ids::NodeId;
use crate::refusal::not_found;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastRun {
    /// The node that runs the service, is about to, or did last.
    pub node: NodeId,
    /// Nodes that were away or whose standby unit failed while the service ran, and that have not caught up since.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub behind: BTreeSet<NodeId>,
}

impl ClusterState {
    /// Whether that is a service with a standby unit.
    #[must_use]
    pub fn has_two_roles(&self, name: &str) -> bool {
        self.services.get(name).is_some_and(|service| service.standby_unit.is_some())
    }

    /// The same record again is not refused: its sender learns from the acknowledgements that it is on disk.
    pub(super) fn record_run(&mut self, service: &str, run: &LastRun) -> Result<(), Failure> {
        if !self.has_two_roles(service) {
            return Err(not_found("service", service));
        }
        self.last_runs.insert(service.to_owned(), run.clone());
        Ok(())
    }

    /// Drops the records of services that were removed or have lost their standby unit.
    pub(super) fn tidy_last_runs(&mut self) {
        let mut runs = std::mem::take(&mut self.last_runs);
        runs.retain(|name, _| self.has_two_roles(name));
        self.last_runs = runs;
    }
}

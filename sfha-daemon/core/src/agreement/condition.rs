//! What a node finds out about itself without being asked to do anything.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sfha_proto::readiness::{MissingTie, Obstacle};
use sfha_proto::status::{ContainerProblem, DiskFault, PublishedPorts};

/// It goes into the status; only its [`Weakness`] counts in placement. The default is a node on which all is well.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Condition {
    /// The cluster has services, and `sfha-guard` does not run.
    pub is_guard_down: bool,
    pub disk: Option<DiskFault>,
    /// The relay to each node that it has no direct path to, by their names.
    pub relayed: BTreeMap<String, String>,
    /// The largest packet that reaches a node, where that is less than the mesh's MTU.
    pub narrow_paths: BTreeMap<String, u32>,
    /// The nodes that are behind the same router as this node, but only answer at a public address.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub needs_line_for: Vec<String>,
    /// The round trip to each distant node, in milliseconds.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub round_trips: BTreeMap<String, u32>,
    /// What it lacks for a Compose project, by service: the reason, and what that is about.
    pub lacks: BTreeMap<String, (Obstacle, Option<String>)>,
    /// The volumes and folders that a Compose project would leave behind on this node, by service.
    pub local_data: BTreeMap<String, Vec<String>>,
    /// The tie to another service that a Compose project needs and lacks, by service.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub missing_ties: BTreeMap<String, MissingTie>,
    /// The containers that are in trouble, by service and by their name in its Compose project.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub containers: BTreeMap<String, BTreeMap<String, ContainerProblem>>,
    /// The Compose projects of which the owner has stopped a container, or has just started one.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub with_owner: BTreeSet<String>,
    /// The containers that publish ports, and that no service covers.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub uncovered_containers: PublishedPorts,
    /// The services that have run well on this node with their present version.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub proofs: BTreeMap<String, Proof>,
    /// The services that have failed a drill on this node, and have not run well here since.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub failed_drills: BTreeSet<String>,
    /// The services that it holds in maintenance, and whose unit is down. The core finds them itself.
    pub stopped: BTreeSet<String>,
    /// Why OCF agents could not start their services, in their words. The core keeps them itself.
    pub exit_reasons: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proof {
    /// When the service last ran well, as a Unix time.
    pub at: i64,
    /// The service is still running well.
    pub lasts: bool,
}

impl Condition {
    #[must_use]
    pub fn weakness(&self) -> Option<Weakness> {
        let all = self.is_guard_down || self.disk.is_some();
        Some(Weakness { all, services: self.lacks.keys().cloned().collect() })
            .filter(|it| *it != Weakness::default())
    }
}

/// The services that a node only gets if no other can take them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Weakness {
    pub all: bool,
    pub services: BTreeSet<String>,
}

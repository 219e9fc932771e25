//! What a node finds out about itself without being asked to do anything.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sfha_proto::status::DiskFault;

/// It only goes into the status, and places nothing. The default is a node on which all is well.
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
}

//! The settings of one service, VIP or health check, as `settings` reports them and `*.set` changes them.
//!
//! In a request, an absent field stays as it is, and an empty text or list removes the setting. A *target* is what a
//! health check asks: a URL, or `tcp:HOST:PORT`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::status::CheckError;

/// Result of `settings`. It has no secrets. A field is absent if it cannot be changed for that entry.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    pub services: BTreeMap<String, ServiceSettings>,
    pub vips: BTreeMap<String, VipSettings>,
    pub checks: BTreeMap<String, CheckSettings>,
}

/// Parameters of `service.set`, `vip.set` and `check.set`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetParams<T> {
    pub name: String,
    pub settings: T,
    /// Only report the changes.
    #[serde(default)]
    pub dry_run: bool,
}

/// The settings of a service. These fields are also parameters of `service.add`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ServiceSettings {
    /// Names of preferred nodes, the best first.
    pub prefer: Option<Vec<String>>,
    /// Names of the only nodes that may hold the service.
    pub only: Option<Vec<String>>,
    /// Names of the VIPs and services that this service goes with.
    pub with: Option<Vec<String>>,
    /// Whether the service moves to another node after repeated failures.
    pub critical: Option<bool>,
    /// How often the service is restarted on the same node before it moves.
    pub restarts: Option<u32>,
    pub start_timeout_ms: Option<u64>,
    pub stop_timeout_ms: Option<u64>,
    /// The longest time that the service keeps running on a node that is cut off.
    pub cut_off_timeout_ms: Option<u64>,
    /// Parameters for the service's OCF agent or driver. A request only changes the parameters that it names. They are
    /// never reported, because they may be secret.
    pub parameters: BTreeMap<String, String>,
    /// The unit that runs on all nodes that do not hold the service.
    pub standby_unit: Option<String>,
    /// The nodes with a far copy, for which the primary never waits.
    #[serde(rename = "async")]
    pub async_nodes: Option<Vec<String>>,
    /// Confirms that each node is meant to have its own Docker volumes and folders for this Compose project.
    pub local_data: Option<bool>,
    /// Folders of a Compose project that are deliberately not replicated: each node has its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exclude: Option<Vec<String>>,
    /// The folders of its volume. A request adds to them.
    pub folders: Option<Vec<String>>,
    pub size_bytes: Option<u64>,
    pub max_lag_ms: Option<u64>,
    /// The target of its health check.
    pub check: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct VipSettings {
    /// `ADDRESS/PREFIX`
    pub address: Option<String>,
    pub interface: Option<String>,
    pub prefer: Option<Vec<String>>,
    pub only: Option<Vec<String>>,
    /// The target of its health check.
    pub check: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckSettings {
    /// Required for a new check.
    pub target: Option<String>,
    /// The service or VIP for which it counts. Empty: the whole node.
    pub resource: Option<String>,
    /// Of a check of the whole node: its resources move when it fails.
    pub critical: Option<bool>,
    pub interval_ms: Option<u64>,
    pub timeout_ms: Option<u64>,
    /// Failures in a row after which it is unhealthy.
    pub fall: Option<u32>,
    /// Failures do not count for this long after the start of its service.
    pub start_grace_ms: Option<u64>,
}

/// Parameters of `check.test`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckTestParams {
    pub target: String,
    /// The holder of this service or VIP asks; default, or if there is none: the node that serves the request.
    #[serde(default)]
    pub resource: Option<String>,
    /// If this check exists, its other settings apply, such as `ca_file` and `timeout`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check: Option<String>,
    /// Replaces the timeout of that check. A trial ends after 10 s in any case.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
}

/// Result of `check.test`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckTested {
    /// The node that asked.
    pub node: String,
    /// `null` if it passed.
    pub error: Option<CheckError>,
}

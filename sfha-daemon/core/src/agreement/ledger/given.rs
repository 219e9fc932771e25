//! The address, unit or record that a slot of the ledger stands for.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::agreement::placement::Constraints;
use crate::config::resources::Vip;
use crate::state::ClusterState;

/// What must not be on two nodes, under any name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ResourceKey {
    /// An address.
    Address(IpAddr),
    /// A systemd unit.
    Unit(String),
    /// A DNS record.
    Record(String),
}

impl ResourceKey {
    #[must_use]
    pub fn of_vip(vip: &Vip) -> Self {
        vip.record().cloned().map_or(Self::Address(vip.address.addr()), Self::Record)
    }

    /// The address or unit of a configured resource.
    #[must_use]
    pub fn of(state: &ClusterState, name: &str) -> Option<Self> {
        let vip = state.vips.get(name).map(Self::of_vip);
        vip.or_else(|| state.services.get(name).map(|service| Self::Unit(service.unit.clone())))
    }
}

/// What a slot was given out for. It does not change while a node may have it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Given {
    /// The address or unit.
    #[serde(rename = "thing")]
    pub key: ResourceKey,
    /// Stop timeout in milliseconds: after it, the unit is killed.
    pub stop_ms: u64,
    /// Longest time in milliseconds that it runs on a node that has lost quorum.
    pub gone_ms: u64,
}

impl Given {
    /// As a resource is configured now.
    #[must_use]
    pub fn of(state: &ClusterState, order: &Constraints, name: &str) -> Option<Self> {
        let stop_ms = state.services.get(name).map_or(0, |service| service.stop_timeout_ms);
        let key = ResourceKey::of(state, name)?;
        Some(Self { key, stop_ms, gone_ms: order.stops_within_ms(name) })
    }

    /// Known only from the report of its holder, which knows the times.
    pub(super) fn unknown(key: ResourceKey) -> Self {
        Self { key, stop_ms: u64::MAX, gone_ms: 0 }
    }
}

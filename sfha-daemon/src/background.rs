//! Background tasks that follow the replicated state.

pub mod boot;
pub mod condition;
pub mod config_sync;
pub mod corosync;
pub mod endpoint;
pub mod expiry;
pub mod fencing_test;
pub mod holder;
pub mod homing;
pub mod latency;
pub mod links;
pub mod members;
pub(crate) mod proofs;
pub mod qdevice;
pub mod shutdown;
pub mod sysctl;
pub(crate) mod uncovered;

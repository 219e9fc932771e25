//! Interfaces for operators and monitoring: socket, metrics, hooks.

mod access;
mod carrier_requests;
mod cluster_requests;
mod connections;
pub mod control_socket;
pub mod daemon;
mod device_requests;
mod docker_nodes;
#[cfg(test)]
mod documented_limits;
mod endpoint_requests;
mod examine;
mod fencing_requests;
mod group;
pub mod hooks;
pub mod hosts;
mod identity;
mod inspect_requests;
pub mod isolation;
mod load;
mod local;
pub mod log_feed;
pub mod metrics;
mod new_service;
pub mod operations;
mod precopy;
mod protect;
mod settings_requests;
mod shared_networks;
mod simulate;
mod volume_requests;

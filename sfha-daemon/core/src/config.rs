//! The configuration, as set by operators.

pub mod compose;
pub mod fencing_settings;
pub mod ocf;
pub mod placeholders;
pub mod provider;
pub mod qdevice;
pub mod replicas;
pub mod resources;
pub mod route;

/// Whether a service can run while its unit does not, so that every node has to look for it.
#[must_use]
pub fn is_probed(unit: &str) -> bool {
    ocf::agent_of(unit).is_some() || compose::folder_of(unit).is_some()
}

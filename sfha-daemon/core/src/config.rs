//! The configuration, as set by operators.

pub mod alerts;
pub mod compose;
pub mod docker;
pub mod fencing_settings;
pub mod ocf;
pub mod placeholders;
pub mod provider;
pub mod qdevice;
pub mod replicas;
pub mod resources;
pub mod route;
mod service_kind;
pub mod volume;

pub use service_kind::{ServiceKind, is_probed, spelled};

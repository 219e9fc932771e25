//! The actuators: they carry out what the core decides.

pub(crate) mod alerts;
pub mod carriers;
pub mod child;
pub mod compose;
pub(crate) mod describe;
pub mod disk;
pub mod dockerd;
pub mod driver;
pub mod fencing;
pub mod keeper;
pub mod metadata;
pub mod nonlocal;
pub mod notices;
pub mod ocf;
pub mod port;
pub mod probes;
pub mod services;
pub mod vips;
pub mod volume;

//! Commands that run without the daemon.

pub mod archive;
pub mod bootstrap;
mod client;
pub mod doctor;
pub mod firewall;
pub mod hand_over;
pub mod install;
pub mod replay;
pub mod report;

//! Work that takes several requests, or a program of this machine. Commands and wizards share it.
//!
//! A job neither asks nor prints. It reports its progress to its [`Session`], and returns sentences.

pub mod alerts;
pub mod archives;
pub mod checks;
pub mod copies;
pub mod doctor;
pub mod drill;
pub mod edit;
pub mod firewall;
pub mod input;
mod job;
pub mod leave;
pub mod new_service;
mod operation;
pub mod programs;
pub mod protect;
pub mod qdevice;
pub mod removal;
pub mod secrets;
pub mod server;
mod session;
pub mod start;
pub mod volumes;
pub mod watch;

pub use job::Job;
pub use session::{CHANGE_TIMEOUT, Daemon, MOVE_TIMEOUT, READ_TIMEOUT, SURVEY_TIMEOUT, Session};

//! The protocol between `sfhad` and `sfha` on `/run/sfha/sfhad.sock`.
//!
//! One JSON object per line, UTF-8, at most [`MAX_LINE`] bytes ([`codec`]); requests of users who may only read are
//! limited to 64 KiB. The daemon starts with a [`message::Greeting`]. Each [`message::Request`] gets one
//! [`message::Response`] with the same id. After `subscribe` the daemon sends [`message::Notification`]s; long-running
//! commands (`init`, `join`) send `progress` notifications before their response.
//!
//! Compatibility: within one [`PROTOCOL`] number fields and methods are only added, readers ignore unknown fields,
//! and an unknown value is `null`, never zero. The daemon sends codes and values; `sfha` turns an
//! [`error::ErrorCode`] and its details into a sentence.

#![allow(missing_docs, reason = "a comment that only repeats a name costs more than it gives")]

pub mod alert;
pub mod bootstrap;
pub mod carrier;
mod code;
pub mod codec;
pub mod compat;
pub mod config;
pub mod credit;
pub mod doctor;
pub mod documents;
pub mod drill;
pub mod error;
pub mod fencing;
pub mod findings;
pub mod firewall;
pub mod history;
pub mod inspect;
pub mod mesh;
pub mod message;
pub mod operation;
pub mod prospect;
pub mod protect;
pub mod readiness;
pub mod replication;
pub mod safety;
pub mod secret;
pub mod settings;
pub mod simulate;
pub mod status;
mod tolerance;
pub mod volume;

pub use error::{ErrorCode, Failure};
pub use secret::Secret;

/// Version of the protocol, incremented only for incompatible changes.
pub const PROTOCOL: u32 = 1;

/// Version of the JSON documents printed by `sfha` (`"schema"`).
pub const SCHEMA: u32 = 1;

/// Maximum length of a line on the socket, in bytes, including its newline.
pub const MAX_LINE: usize = 1024 * 1024;

pub const SOCKET_PATH: &str = "/run/sfha/sfhad.sock";

/// Path of `sfha` or `sfhad`: that of the package, unless only `sfhad install` has put the program on this machine.
#[must_use]
pub fn program_path(name: &str) -> String {
    let (packaged, local) = (format!("/usr/bin/{name}"), format!("/usr/local/bin/{name}"));
    let exists = |path: &str| std::path::Path::new(path).exists();
    if !exists(&packaged) && exists(&local) { local } else { packaged }
}

/// The command that installs packages on this machine.
#[must_use]
pub fn package_manager() -> &'static str {
    let has = |program: &str| std::path::Path::new("/usr/bin").join(program).exists();
    if has("dnf") && !has("apt") { "dnf" } else { "apt" }
}

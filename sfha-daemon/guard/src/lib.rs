//! Ends the services of a node that is cut off, even if its daemon hangs.
//!
//! ```text
//!  sfhad ──grants, renews, clears──▶ /run/sfha/leases ◀──reads── sfha-guard ──▶ cgroup.kill, systemctl stop
//! ```
//!
//! The daemon renews the lease of every service it runs while this node has quorum. The guard ends a service whose lease
//! is over. Other nodes know how long that takes at most, and start the service no earlier.

#![forbid(unsafe_op_in_unsafe_fn)]

pub mod clock;
pub mod groups;
pub mod lease;
pub mod process;
pub mod table;
pub mod watch;

//! Tests of the daemon that need no Corosync.

#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

mod control_socket;
mod floors;

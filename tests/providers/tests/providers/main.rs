//! The drivers against the stand-ins and BIND, and the stand-ins against public clients. All on the loopback interface.
#![allow(clippy::unwrap_used, reason = "helpers of tests")]

mod answers;
mod clients;
mod common;
mod dns;
mod drivers;
mod quirks;
mod settings;

//! The drivers against the stand-ins, name servers and moto, and the stand-ins against public clients. All on loopback.
#![allow(clippy::unwrap_used, reason = "helpers of tests")]

mod answers;
mod clients;
mod common;
mod dns;
mod drivers;
mod quirks;
mod settings;

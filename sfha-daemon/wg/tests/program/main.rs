//! Tests of the built program `sfha-wg`.

#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

#[path = "../common/mod.rs"]
mod common;
mod process;
mod streams;

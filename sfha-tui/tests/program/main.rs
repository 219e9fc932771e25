//! Tests of the built program `sfha`.

#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

mod cli;
#[path = "../common/mod.rs"]
mod common;
mod console;
mod files;
mod history;
mod man;
mod manual;
mod schemas;
mod security_pages;
mod stonith;
mod stonith_terminal;
mod terminal;
mod typing;

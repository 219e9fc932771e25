//! Tests that read files: those of keepalived, and the pages of the reference.

#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

mod keepalived;
mod reference;

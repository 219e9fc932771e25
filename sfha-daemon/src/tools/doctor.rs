//! `sfhad doctor`: checks this node, with or without a running daemon.
//!
//! ```text
//! files, /proc, netlink, systemd, the daemon's socket ──gather──▶ Facts ──judge──▶ observations
//! ```
//!
//! It changes nothing. It contacts only this machine, the other nodes through the mesh, and the fencing devices, which
//! are only asked for the power state.

use sfha_proto::SCHEMA;
use sfha_proto::doctor::{Diagnosis, Level, Observation};

use crate::storage::paths::Paths;

pub(super) mod ask;
mod clocks;
mod cluster;
mod facts;
mod fencing;
mod firewall;
mod gather;
mod judge;
mod nat;
mod network;
mod packets;
mod programs;
mod services;
mod volumes;

/// Runs all checks; takes a few seconds.
pub async fn diagnose(paths: &Paths) -> Diagnosis {
    let facts = gather::gather(paths).await;
    let mut findings = judge::judge(&facts);
    findings.extend(volumes::gather("/".as_ref()).into_iter().map(|it| Observation::new(Level::Warning, it)));
    Diagnosis { schema: SCHEMA, version: facts.version, node: facts.node, findings }
}

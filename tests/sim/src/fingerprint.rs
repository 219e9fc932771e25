//! A hash of all actions of a run, with their nodes and times. If it stays the same, a change has changed no decision.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use sfha_core::{Action, NodeId};

/// Only computed with `SFHA_SIM_HASH`.
#[derive(Debug)]
pub(super) struct Fingerprint(Option<DefaultHasher>);

impl Default for Fingerprint {
    fn default() -> Self {
        Self(std::env::var_os("SFHA_SIM_HASH").map(|_| DefaultHasher::new()))
    }
}

impl Fingerprint {
    pub(super) fn add(&mut self, now: u64, node: NodeId, actions: &[Action]) {
        if let Some(hasher) = self.0.as_mut().filter(|_| !actions.is_empty()) {
            (now, node, sfha_core::record::line(&actions).expect("actions are JSON")).hash(hasher);
        }
    }

    pub(super) fn print(&self, test: &str, seed: u64) {
        if let Some(hasher) = &self.0 {
            println!("hash {test} {seed} {:016x}", hasher.finish());
        }
    }
}

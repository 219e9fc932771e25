//! Positions of entries in the text, for the checks that compare entries with each other.

use std::collections::BTreeSet;

use sfha_core::config::resources::Constraint;

use crate::yaml::Mark;

/// A constraint in the text.
#[derive(Debug)]
pub struct Placed {
    pub constraint: Constraint,
    pub key: String,
    pub at: Mark,
    /// Positions of its names.
    pub names: Vec<Mark>,
}

#[derive(Debug, Default)]
pub struct Places {
    /// In the order of the text.
    pub vips: Vec<(String, Mark)>,
    pub services: Vec<(String, Mark)>,
    /// The entries of `health_checks`.
    pub checks: Vec<(String, Mark)>,
    /// VIPs with a check of their own.
    pub vip_checks: Vec<(String, Mark)>,
    pub constraints: Vec<Placed>,
    /// What services go with.
    pub ties: Vec<Placed>,
    /// References to nodes: key, name, position.
    pub nodes: Vec<(String, String, Mark)>,
    /// References to services: key, name, position.
    pub references: Vec<(String, String, Mark)>,
    /// References of checks to VIPs: key, name, position.
    pub vip_references: Vec<(String, String, Mark)>,
    /// Services without a setting for failures: key, name, position.
    pub without_remedy: Vec<(String, String, Mark)>,
    /// Offsets of the values that are masked in the text.
    pub masks: BTreeSet<usize>,
    /// Position of the cluster's name.
    pub cluster: Option<Mark>,
    /// Position of the node's name.
    pub node: Option<Mark>,
}

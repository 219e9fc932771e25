//! Which resources have to be checked again. A cluster can have hundreds of resources, and most events concern one.
//!
//! Every change marks its resource ([`Dirty::mark`]) or all of them ([`Dirty::mark_all`]). A turn checks
//! those, and all that depend on them or on which they depend. Conditions of the whole node, such as quorum, need no
//! mark: if they have changed since the last turn, everything is checked. The simulation verifies with
//! [`overlooked`](crate::Cluster::overlooked) that no mark is missing.
//!
//! If every turn checked everything, a takeover of 300 resources would take more than a second longer.

use std::collections::BTreeSet;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Names {
    All,
    These(BTreeSet<String>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Dirty {
    /// Resources that may belong on another node now.
    pub(crate) plan: Names,
    /// Resources that may have to be taken, released or reported.
    pub(crate) held: Names,
}

impl Default for Dirty {
    fn default() -> Self {
        Self { plan: Names::All, held: Names::All }
    }
}

impl Names {
    fn add(&mut self, name: &str) {
        if let Self::These(names) = self
            && !names.contains(name)
        {
            names.insert(name.to_owned());
        }
    }

    pub(super) fn take(&mut self) -> Self {
        std::mem::replace(self, Self::These(BTreeSet::new()))
    }
}

impl Dirty {
    pub(super) fn mark(&mut self, name: &str) {
        self.held.add(name);
    }

    /// The resource may also belong on another node now.
    pub(super) fn mark_misplaced(&mut self, name: &str) {
        self.plan.add(name);
        self.held.add(name);
    }

    pub(super) fn mark_all(&mut self) {
        self.plan = Names::All;
        self.held = Names::All;
    }
}

//! The resources that a turn checks: the [marked](crate::cluster::dirty) ones, and those that are ordered with them.

use std::collections::BTreeSet;

use crate::cluster::Cluster;
use crate::cluster::dirty::{Dirty, Names};
use crate::time::Time;

/// What affects all resources of a node at once.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Circumstances {
    quorate: bool,
    interrupted: bool,
    leaving: bool,
    operational: bool,
    acquires: bool,
    maintenance: bool,
    revision: u64,
}

impl Cluster {
    /// The resources that this turn checks.
    pub(crate) fn take_dirty(&mut self, now: Time) -> BTreeSet<String> {
        let conditions = Circumstances {
            quorate: self.is_quorate(),
            interrupted: self.membership.group.was_interrupted(),
            leaving: self.membership.leaving.is_announced(),
            operational: self.is_operational(),
            acquires: self.grants.may_acquire(group_context!(self)),
            maintenance: self.state.maintenance,
            revision: self.state.revision,
        };
        let same = std::mem::replace(&mut self.checked_in, conditions) == conditions;
        // Time alone changes what may be done without quorum, and after a split.
        let timed = self.held.waits_for_time() || !self.grants.ledger.stale.is_empty();
        match self.outbox.dirty.held.take() {
            Names::These(mut names) if same && !timed => {
                self.add_dependencies(&mut names);
                let due = self.held.iter().filter(|(_, hold)| hold.is_release_due(now));
                names.extend(due.map(|(name, _)| name.clone()));
                names
            }
            _ => self.all_names(),
        }
    }

    /// Adds the resources that were marked during this turn. They stay marked for the next one.
    pub(crate) fn extend_dirty(&self, dirty: &Dirty, names: &mut BTreeSet<String>) {
        if let Names::These(more) = &dirty.held {
            names.extend(more.iter().cloned());
            self.add_dependencies(names);
        }
    }

    pub(crate) fn add_dependencies(&self, names: &mut BTreeSet<String>) {
        let chains = names.iter().flat_map(|name| self.state.order().chain(name));
        let more: Vec<String> = chains.filter(|name| !names.contains(*name)).cloned().collect();
        names.extend(more);
    }

    pub(crate) fn all_names(&self) -> BTreeSet<String> {
        let configured = self.state.vips.keys().chain(self.state.services.keys());
        let local = self.held.iter().map(|(name, _)| name).chain(self.services.names());
        configured.chain(local).chain(self.grants.ledger.slots.keys()).cloned().collect()
    }
}

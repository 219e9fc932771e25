//! Which resources have to be checked again. A cluster can have hundreds of resources, and most events concern one.
//!
//! Every change marks its resource ([`Dirty::mark`]) or all of them ([`Dirty::mark_all`]). A turn checks
//! those, and all that depend on them or on which they depend. Conditions of the whole node, such as quorum, need no
//! mark: if they have changed since the last turn, everything is checked. The simulation verifies with
//! [`Cluster::overlooked`] that no mark is missing.
//!
//! If every turn checked everything, a takeover of 300 resources would take more than a second longer.

use std::collections::BTreeSet;

use crate::agreement::message::{GroupMessage, Outcome};
use crate::cluster::Cluster;
use crate::ids::{Member, NodeId};
use crate::state::last_run::LastRun;
use crate::time::Time;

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

/// Everything in the state that affects the plan: revision, maintenance, where services last ran, the versions of the
/// records of copies, and for each node its name, priority, standby, and whether it is known to be harmless.
pub(crate) type PlanInputs = (u64, bool, Vec<LastRun>, Vec<u64>, Vec<(NodeId, String, u32, [bool; 2])>);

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

    pub(crate) fn take(&mut self) -> Self {
        std::mem::replace(self, Self::These(BTreeSet::new()))
    }
}

impl Dirty {
    pub(crate) fn mark(&mut self, name: &str) {
        self.held.add(name);
    }

    /// The resource may also belong on another node now.
    pub(crate) fn mark_misplaced(&mut self, name: &str) {
        self.plan.add(name);
        self.held.add(name);
    }

    pub(crate) fn mark_all(&mut self) {
        self.plan = Names::All;
        self.held = Names::All;
    }
}

impl Cluster {
    /// Marks what a message changes in the ledger.
    pub(crate) fn mark_changed(&mut self, from: Member, message: &GroupMessage) {
        // Messages about unknown resources, or from unknown nodes, may leave something to be removed.
        let known = self.state.nodes.contains_key(&from.node);
        match message {
            GroupMessage::Report { name, outcome: Outcome::Failed(_) }
            | GroupMessage::Released { name, .. }
            | GroupMessage::Take { name }
            | GroupMessage::Failures { name, .. }
            | GroupMessage::Impaired { name, .. }
                if known && self.state.has_resource(name) =>
            {
                self.outbox.dirty.mark_misplaced(name);
            }
            GroupMessage::Copy { name, .. } if known && self.state.is_replicated(name) => {
                self.outbox.dirty.mark_misplaced(name)
            }
            GroupMessage::Report { name, .. }
            | GroupMessage::StandbyUnit { name, .. }
            | GroupMessage::Followers { name, .. }
                if known && self.state.has_two_roles(name) =>
            {
                self.outbox.dirty.mark_misplaced(name);
            }
            GroupMessage::Report { name, .. }
            | GroupMessage::Stray { name, .. }
            | GroupMessage::Conflict { name, .. }
            | GroupMessage::Guarded { name, .. }
                if known && self.state.has_resource(name) =>
            {
                self.outbox.dirty.mark(name);
            }
            GroupMessage::Checked { name, .. } if known => match self.state.checks.get(name) {
                Some(check) => match (check.service.clone(), check.vip.clone()) {
                    (Some(service), _) => self.outbox.dirty.mark(&service),
                    (None, Some(vip)) => self.outbox.dirty.mark_misplaced(&vip),
                    (None, None) if check.critical => self.outbox.dirty.mark_all(),
                    (None, None) => {}
                },
                None => self.outbox.dirty.mark_all(),
            },
            GroupMessage::StandbyUnit { .. } => {}
            _ => self.outbox.dirty.mark_all(),
        }
    }

    pub(crate) fn plan_inputs(&self) -> PlanInputs {
        let harmless = |id| self.state.fencing.is_known_harmless(id);
        let nodes = self.state.nodes.iter();
        let nodes =
            nodes.map(|(id, node)| (*id, node.name.clone(), node.priority, [node.standby, harmless(*id)]));
        let runs = self.state.last_runs.values().cloned().collect();
        let copies = self.state.copies.values().map(|record| record.version).collect();
        (self.state.revision, self.state.maintenance, runs, copies, nodes.collect())
    }

    /// Decides where marked resources belong, and gives out what is free.
    pub(crate) fn place(&mut self) {
        if !self.rounds.is_in_step() {
            return;
        }
        match self.outbox.dirty.plan.take() {
            Names::All => {
                self.ledger.place_all(&self.state, self.rounds.members());
                self.outbox.dirty.held = Names::All;
            }
            Names::These(names) if names.is_empty() => return,
            Names::These(names) => {
                for name in self.ledger.place(&names, &self.state) {
                    self.outbox.dirty.mark(&name);
                }
            }
        }
        if self.rounds.is_confirmed() {
            // A resource that was just given out may draw colocated ones along.
            for name in self.ledger.give_out(&self.state) {
                self.outbox.dirty.mark_misplaced(&name);
            }
        }
    }

    /// The resources that this turn checks.
    pub(crate) fn take_dirty(&mut self, now: Time) -> BTreeSet<String> {
        let conditions = Circumstances {
            quorate: self.is_quorate(),
            interrupted: self.group.was_interrupted(),
            leaving: self.leaving.is_announced(),
            operational: self.is_operational(),
            acquires: self.may_acquire(),
            maintenance: self.state.maintenance,
            revision: self.state.revision,
        };
        let same = std::mem::replace(&mut self.checked_in, conditions) == conditions;
        // Time alone changes what may be done without quorum, and after a split.
        let timed = self.held.waits_for_time() || !self.ledger.stale.is_empty();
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
        configured.chain(local).chain(self.ledger.slots.keys()).cloned().collect()
    }
}

//! The resources that a turn checks: the [marked](crate::cluster::dirty) ones, and those that are ordered with them.

use std::collections::BTreeSet;

use super::Local;
use crate::cluster::dirty::{Dirty, Names};
use crate::cluster::grants::GrantContext;
use crate::cluster::grants::fencing::awaits_power_off;
use crate::cluster::outbox::Outbox;
use crate::time::Time;

/// What affects all resources of a node at once.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Circumstances {
    quorate: bool,
    holds: bool,
    between_rounds: bool,
    interrupted: bool,
    leaving: bool,
    operational: bool,
    acquires: bool,
    /// The number of nodes that a device may be about to power off.
    power_offs: usize,
    maintenance: bool,
    revision: u64,
}

impl Local {
    /// The resources that this turn checks.
    pub(super) fn take_dirty(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        now: Time,
    ) -> BTreeSet<String> {
        let conditions = Circumstances {
            quorate: cx.membership.is_quorate(),
            holds: cx.membership.may_hold(),
            between_rounds: cx.membership.is_between_rounds(),
            interrupted: cx.membership.group.was_interrupted(),
            leaving: cx.membership.leaving.is_announced(),
            operational: cx.membership.is_operational(),
            acquires: cx.grants.may_acquire(cx),
            power_offs: cx
                .state
                .fencing
                .records
                .keys()
                .filter(|node| awaits_power_off(cx.state, **node))
                .count(),
            maintenance: cx.state.maintenance,
            revision: cx.state.revision,
        };
        let same = std::mem::replace(&mut self.checked_in, conditions) == conditions;
        // Time alone changes what may be done without quorum, and after a split.
        let timed = self.held.waits_for_time() || !cx.ledger.stale.is_empty();
        match out.dirty.held.take() {
            Names::These(mut names) if same && !timed => {
                add_dependencies(cx, &mut names);
                let due = self.held.iter().filter(|(_, hold)| hold.is_release_due(now));
                names.extend(due.map(|(name, _)| name.clone()));
                names
            }
            _ => self.all_names(cx),
        }
    }

    fn all_names(&self, cx: &GrantContext<'_>) -> BTreeSet<String> {
        let configured = cx.state.vips.keys().chain(cx.state.services.keys());
        let local = self.held.iter().map(|(name, _)| name).chain(self.services.names());
        configured.chain(local).chain(cx.ledger.slots.keys()).cloned().collect()
    }
}

/// Adds the resources that were marked during this turn. They stay marked for the next one.
pub(super) fn extend_dirty(cx: &GrantContext<'_>, dirty: &Dirty, names: &mut BTreeSet<String>) {
    if let Names::These(more) = &dirty.held {
        names.extend(more.iter().cloned());
        add_dependencies(cx, names);
    }
}

fn add_dependencies(cx: &GrantContext<'_>, names: &mut BTreeSet<String>) {
    let chains = names.iter().flat_map(|name| cx.state.order().chain(name));
    let more: Vec<String> = chains.filter(|name| !names.contains(*name)).cloned().collect();
    names.extend(more);
}

//! Records that a missing node holds nothing, once every wait for it is over. With fencing, this only concerns a node
//! that is left running because it may hold no resource.
//!
//! The record is the one that fencing keeps for a node that stopped in order. It outlasts a restart of all other nodes,
//! which then need not wait again. A node that returns takes nothing until most disks have dropped the record.

use std::time::Duration;

use super::Grants;
use crate::agreement::ledger::Slot;
use crate::cluster::log::proposals::Proposals;
use crate::cluster::membership::GroupContext;
use crate::cluster::outbox::Outbox;
use crate::ids::NodeId;
use crate::state::command::Command;
use crate::state::fencing_command::FencingCommand;
use crate::time::Time;

impl Grants {
    /// Nodes are missing, and the state says of each that it holds nothing.
    pub(super) fn are_absences_recorded(&self, cx: &GroupContext<'_>) -> bool {
        let is_excused = |node: &NodeId| {
            cx.state.fencing.excused.contains(node) && self.fencing.view(cx).is_harmless(*node)
        };
        let missing = cx.membership.missing_nodes(cx);
        !missing.is_empty() && missing.iter().all(is_excused)
    }

    /// The next missing node to record as holding nothing, and when to do so. A cluster without leases and without
    /// services needs no record, because the wait for VIPs is short.
    fn next_absence(&self, cx: &GroupContext<'_>, proposals: &Proposals) -> Option<(NodeId, Time)> {
        if cx.membership.rounds.members().len() >= cx.state.nodes.len() {
            return None;
        }
        let is_fencing = |command: &Command| matches!(command, Command::Fencing { .. });
        let may_propose = cx.membership.is_established()
            && cx.membership.is_coordinator()
            && !proposals.has_own(is_fencing);
        if !may_propose {
            return None;
        }
        let fencing = &cx.state.fencing;
        let is_unrecorded =
            |node: &NodeId| !fencing.excused.contains(node) && !fencing.records.contains_key(node);
        let missing = match cx.state.stonith.enabled {
            true => self.bystanders(cx),
            false => cx.membership.missing_nodes(cx),
        };
        let node = missing.into_iter().find(is_unrecorded)?;
        if self.ledger.slots.values().any(|slot| matches!(slot, Slot::Lost { .. })) {
            return None;
        }
        let longest = cx.state.services.keys().map(|name| self.unit_delay(name)).max();
        let returns_cautiously = cx.membership.lease.is_in_use();
        let longest = longest.or(returns_cautiously.then_some(Duration::ZERO))?;
        let lease_end = self.last_lease_end(cx).ok()?.unwrap_or_default();
        // With fencing, no timed wait protects against a node that returns without asking for its record.
        if cx.state.stonith.enabled && !returns_cautiously {
            return None;
        }
        Some((node, self.takeovers.nothing_runs_elsewhere_from(cx)?.max(lease_end) + longest))
    }

    pub(super) fn record_absences(
        &mut self,
        cx: &GroupContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        now: Time,
    ) {
        let next = self.next_absence(cx, proposals);
        self.takeovers.next_absence = next.map(|(_, at)| at).filter(|at| now < *at);
        if let Some((node, _)) = next.filter(|(_, at)| *at <= now) {
            proposals.propose(
                cx,
                out,
                None,
                Command::Fencing { command: Box::new(FencingCommand::Excuse { node }) },
                now,
            );
        }
    }

    pub(crate) fn absence_deadline(&self) -> Option<(Time, &'static str)> {
        self.takeovers.next_absence.map(|at| (at, "long-absent"))
    }
}

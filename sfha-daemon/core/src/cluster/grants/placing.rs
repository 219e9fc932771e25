//! When resources are placed again, and given out.

use std::time::Duration;

use super::Grants;
use crate::agreement::message::{GroupMessage, Outcome};
use crate::cluster::dirty::Names;
use crate::cluster::membership::GroupContext;
use crate::cluster::outbox::Outbox;
use crate::ids::{Member, NodeId};
use crate::state::last_run::LastRun;
use crate::time::Time;

/// Everything in the state that affects the plan: revision, maintenance, where services last ran, the versions of the
/// records of copies, and for each node its name, priority, standby, and whether it is known to be harmless.
pub(crate) type PlanInputs = (u64, bool, Vec<LastRun>, Vec<u64>, Vec<(NodeId, String, u32, [bool; 2])>);

/// Time between two attempts to take VIPs that no node could take.
const UNABLE_RETRY: Duration = Duration::from_secs(10);

impl Grants {
    /// Decides where marked resources belong, and gives out what is free.
    pub(crate) fn place(&mut self, cx: &GroupContext<'_>, out: &mut Outbox) {
        if !cx.membership.rounds.is_in_step() {
            return;
        }
        match out.dirty.plan.take() {
            Names::All => {
                self.ledger.place_all(cx.state, cx.membership.rounds.members());
                out.dirty.held = Names::All;
            }
            Names::These(names) if names.is_empty() => return,
            Names::These(names) => {
                for name in self.ledger.place(&names, cx.state) {
                    out.dirty.mark(&name);
                }
            }
        }
        if cx.membership.rounds.is_confirmed() && !self.ledger.is_disputed {
            // A resource that was just given out may draw colocated ones along.
            for name in self.ledger.give_out(cx.state) {
                out.dirty.mark_misplaced(&name);
            }
        }
    }

    /// The coordinator has VIPs tried again that no node could take.
    pub(crate) fn retry_unable(
        &mut self,
        cx: &GroupContext<'_>,
        out: &mut Outbox,
        coordinates: bool,
        now: Time,
    ) {
        let waiting = coordinates && !self.ledger.waiting_for_a_node(cx.state).is_empty();
        self.retry_unable_at = match self.retry_unable_at.filter(|_| waiting) {
            Some(at) if at <= now => {
                out.multicast(GroupMessage::Retry);
                Some(now + UNABLE_RETRY)
            }
            Some(at) => Some(at),
            None => waiting.then(|| now + UNABLE_RETRY),
        };
    }
}

/// Marks what a message changes in the ledger.
pub(crate) fn mark_changed(cx: &GroupContext<'_>, out: &mut Outbox, from: Member, message: &GroupMessage) {
    // Messages about unknown resources, or from unknown nodes, may leave something to be removed.
    let known = cx.state.nodes.contains_key(&from.node);
    match message {
        GroupMessage::Report { name, outcome: Outcome::Failed(_) }
        | GroupMessage::Released { name, .. }
        | GroupMessage::Take { name }
        | GroupMessage::Failures { name, .. }
        | GroupMessage::Impaired { name, .. }
            if known && cx.state.has_resource(name) =>
        {
            out.dirty.mark_misplaced(name);
        }
        GroupMessage::Copy { name, .. } if known && cx.state.is_replicated(name) => {
            out.dirty.mark_misplaced(name)
        }
        GroupMessage::Report { name, .. }
        | GroupMessage::StandbyUnit { name, .. }
        | GroupMessage::Followers { name, .. }
            if known && cx.state.has_two_roles(name) =>
        {
            out.dirty.mark_misplaced(name);
        }
        GroupMessage::Report { name, .. }
        | GroupMessage::Stray { name, .. }
        | GroupMessage::Conflict { name, .. }
        | GroupMessage::Guarded { name, .. }
            if known && cx.state.has_resource(name) =>
        {
            out.dirty.mark(name);
        }
        GroupMessage::Checked { name, .. } if known => match cx.state.checks.get(name) {
            Some(check) => match (check.service.clone(), check.vip.clone()) {
                (Some(service), _) => out.dirty.mark(&service),
                (None, Some(vip)) => out.dirty.mark_misplaced(&vip),
                (None, None) if check.critical => out.dirty.mark_all(),
                (None, None) => {}
            },
            None => out.dirty.mark_all(),
        },
        GroupMessage::StandbyUnit { .. } => {}
        _ => out.dirty.mark_all(),
    }
}

pub(crate) fn plan_inputs(cx: &GroupContext<'_>) -> PlanInputs {
    let harmless = |id| cx.state.fencing.is_known_harmless(id);
    let nodes = cx.state.nodes.iter();
    let nodes =
        nodes.map(|(id, node)| (*id, node.name.clone(), node.priority, [node.standby, harmless(*id)]));
    let runs = cx.state.last_runs.values().cloned().collect();
    let copies = cx.state.copies.values().map(|record| record.version).collect();
    (cx.state.revision, cx.state.maintenance, runs, copies, nodes.collect())
}

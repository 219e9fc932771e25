//! The second half of every turn: what follows from the present situation.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Cluster;
use crate::agreement::message::GroupMessage;
use crate::state::command::Command;
use crate::time::Time;

/// Time between two attempts to take VIPs that no node could take.
const UNABLE_RETRY: Duration = Duration::from_secs(10);

/// Invites that the coordinator has proposed to close in this view.
#[derive(Debug, Clone, Default)]
pub(super) struct Invites {
    closing: BTreeSet<String>,
}

impl Invites {
    pub(super) fn reset(&mut self) {
        self.closing.clear();
    }
}

impl Cluster {
    pub(super) fn settle(&mut self, now: Time) {
        self.follow_notices(now);
        if self.review_standing(now) {
            self.step_out(now);
        }
        self.check_round_timeouts(now);
        self.prepare(now);
        self.reconcile(now);
        self.follow_up(now);
        self.repeat_announcements();
        self.coordinate(now);
        self.reload_corosync(now);
        self.notify_excluded(now);
        self.follow_losses(now);
        if self.needs_round() {
            self.ask_round();
        }
        self.follow_commands(now);
        self.answer_moves(now);
        let late = self.answer_commands(now);
        self.fencing.refused(late, &self.state, now);
        self.leave_when_done(self.unfinished(), now);
        self.follow_survey(now);
    }

    /// When to send [`crate::Event::Tick`] if no other event comes before, and why.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<(Time, &'static str)> {
        self.deadlines().min()
    }

    /// Whether this node waits for nothing, holds nothing that others could take over, and has no watchdog. If its
    /// daemon stood still, nothing would depend on it, so the daemon need not check itself as often.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.held.is_empty()
            && !self.state.stonith.enabled
            && !self.heartbeat.has_left()
            && self.waits().next().is_none()
    }

    pub(crate) fn deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> + '_ {
        self.waits().chain(self.survey_deadlines())
    }

    /// All deadlines but those of the survey, which gives no node a right to anything.
    fn waits(&self) -> impl Iterator<Item = (Time, &'static str)> + '_ {
        let single = [
            self.takeover_deadline(),
            self.absence_deadline(),
            self.last_lease_deadline(),
            self.heartbeat_deadline(),
            self.removal_deadline(),
            self.fencing.deadline(),
            self.carriers.deadline(),
            self.retry_unable_at.map(|at| (at, "retry-unable")),
        ];
        single
            .into_iter()
            .flatten()
            .chain(self.write_deadlines())
            .chain(self.holding_deadlines())
            .chain(self.impairment_deadlines())
            .chain(self.service_deadlines())
            .chain(self.standby_unit_deadlines())
            .chain(self.run_deadlines())
            .chain(self.copy_deadlines())
            .chain(self.request_deadlines())
            .chain(self.move_deadlines())
            .chain(self.excluded_deadlines())
            .chain(self.leaving_deadlines(self.unfinished()))
            .chain(self.round_deadlines())
    }

    /// The work that one member does for all.
    fn coordinate(&mut self, now: Time) {
        let active = self.is_coordinator()
            && self.rounds.is_in_step()
            && !self.leaving.has_left()
            && !self.is_removed();
        if active && self.confirm_quorum() {
            self.propose_epoch(now);
        }
        let is_due = active && self.rounds.is_confirmed() && !self.leaving.has_begun();
        if is_due && self.rounds.is_established() {
            self.close_invites(now);
        }
        self.retry_unable(is_due, now);
    }

    /// Sends and writes what is due.
    fn follow_commands(&mut self, now: Time) {
        self.end_restore();
        self.send_proposals();
        self.check_writes(now);
    }

    /// The coordinator has VIPs tried again that no node could take.
    fn retry_unable(&mut self, coordinates: bool, now: Time) {
        let waiting = coordinates && !self.ledger.waiting_for_a_node(&self.state).is_empty();
        self.retry_unable_at = match self.retry_unable_at.filter(|_| waiting) {
            Some(at) if at <= now => {
                self.outbox.multicast(GroupMessage::Retry);
                Some(now + UNABLE_RETRY)
            }
            Some(at) => Some(at),
            None => waiting.then(|| now + UNABLE_RETRY),
        };
    }

    /// The key of an invite is no longer accepted once the node that used it is a member.
    fn close_invites(&mut self, now: Time) {
        let daemons = self.daemons();
        let invites = self.state.invites.iter().filter(|(id, invite)| {
            let joined = invite.redeemed.as_ref().is_some_and(|redeemed| daemons.contains(&redeemed.node));
            !invite.closed && joined && !self.invites.closing.contains(*id)
        });
        for id in invites.map(|(id, _)| id.clone()).collect::<Vec<_>>() {
            self.invites.closing.insert(id.clone());
            self.propose(None, Command::CloseInvite { id }, now);
        }
    }

    /// Follows the passing of time. Returns whether this node has to step out.
    fn review_standing(&mut self, now: Time) -> bool {
        self.end_eviction(now);
        self.follow_own_removal(now);
        self.check_leaving_timeout(now);
        self.end_ring_check();
        self.end_interruption();
        self.check_heartbeat(now)
    }

    /// What has to come before this node releases and takes resources in a turn.
    fn prepare(&mut self, now: Time) {
        self.end_handovers();
        self.follow_carriers(now);
        self.note_stored_runs(now);
        self.note_stored_copies();
    }

    /// What follows from the resources that this node holds now.
    fn follow_up(&mut self, now: Time) {
        self.follow_roles(now);
        self.follow_runs(now);
        self.follow_copies(now);
        self.report_impairments(now);
        self.report_leases();
        self.report_condition();
    }

    /// Fences lost nodes, and asks for their resources once these are free.
    fn follow_losses(&mut self, now: Time) {
        self.fence(now);
        self.take_lost(now);
        self.record_absences(now);
    }
}

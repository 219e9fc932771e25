//! The second half of every turn: what follows from the present situation.

use std::time::Duration;

use crate::agreement::message::GroupMessage;
use crate::cluster::Cluster;
use crate::time::Time;

/// Time between two attempts to take VIPs that no node could take.
const UNABLE_RETRY: Duration = Duration::from_secs(10);

impl Cluster {
    /// All deadlines but those of the survey, which gives no node a right to anything.
    pub(crate) fn waits(&self) -> impl Iterator<Item = (Time, &'static str)> + '_ {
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

    /// The coordinator has VIPs tried again that no node could take.
    pub(crate) fn retry_unable(&mut self, coordinates: bool, now: Time) {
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

    /// What has to come before this node releases and takes resources in a turn.
    pub(crate) fn prepare(&mut self, now: Time) {
        self.end_handovers();
        self.follow_carriers(now);
        self.note_stored_runs(now);
        self.note_stored_copies();
    }

    /// What follows from the resources that this node holds now.
    pub(crate) fn follow_up(&mut self, now: Time) {
        self.follow_roles(now);
        self.follow_runs(now);
        self.follow_copies(now);
        self.report_impairments(now);
        self.report_leases();
        self.report_condition();
    }

    /// Fences lost nodes, and asks for their resources once these are free.
    pub(crate) fn follow_losses(&mut self, now: Time) {
        self.fence(now);
        self.take_lost(now);
        self.record_absences(now);
    }
}

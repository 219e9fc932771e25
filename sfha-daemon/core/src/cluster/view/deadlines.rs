//! What this node waits for.

use super::View;
use crate::cluster::local::lingering::stays_for;
use crate::cluster::membership::leaving::Unfinished;
use crate::time::Time;

impl View<'_> {
    /// All deadlines but those of the survey, which gives no node a right to anything.
    pub(crate) fn waits(&self) -> impl Iterator<Item = (Time, &'static str)> {
        let single = [
            self.grants.takeovers.deadline(),
            self.grants.absence_deadline(),
            self.grants.last_leases.deadline(),
            self.membership.heartbeat_deadline(self, self.local.held.len()),
            self.log.removal_deadline(),
            self.grants.fencing.deadline(),
            self.local.carriers.deadline(),
            self.grants.retry_unable_at.map(|at| (at, "retry-unable")),
        ];
        single
            .into_iter()
            .flatten()
            .chain(self.log.disk.deadlines())
            .chain(self.membership.lease.deadlines())
            .chain(self.local.holding_deadlines())
            .chain(self.local.impairments.deadlines(self, &self.local.held))
            .chain(self.local.service_deadlines(self))
            .chain(self.local.standby_unit_deadlines(self))
            .chain(self.local.runs.deadlines())
            .chain(self.local.copy_deadlines(self))
            .chain(self.log.proposals.deadlines())
            .chain(self.requests.moves.deadlines())
            .chain(self.membership.excluded.deadlines())
            .chain(self.membership.leaving_deadlines(self, self.unfinished()))
            .chain(self.membership.round_deadlines(self))
    }

    pub(crate) fn unfinished(&self) -> Unfinished {
        let stays = self.membership.leaving.has_begun()
            && self.state.services.keys().any(|name| stays_for(self, name));
        Unfinished {
            resources: stays || !self.local.has_stopped_everything(),
            releases: self.local.held.has_releases_in_flight(),
            commands: !self.log.proposals.is_empty(),
        }
    }
}

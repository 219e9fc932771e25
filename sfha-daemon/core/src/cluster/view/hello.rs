//! What this node reports in a round.

use std::collections::BTreeMap;

use sfha_proto::compat::Release;

use super::View;
use crate::agreement::impairments::Impairments;
use crate::agreement::ledger::Ledger;
use crate::agreement::message::Hello;
use crate::cluster::log::restored::is_accept_loss;
use crate::ids::Round;
use crate::time::Time;

impl View<'_> {
    pub(crate) fn hello(&self, round: Round, guarded: BTreeMap<String, u64>, now: Time) -> Hello {
        let unfenced = self.grants.fencing.unfenced(self);
        Hello {
            round,
            program: self.program.to_owned(),
            format: Release::CURRENT.format(),
            state_format: Some(self.state.format),
            age: self.state.age(),
            hash: self.state.hash(),
            holds: self.local.held.keys(self, now),
            active: self.local.held.active(),
            // Each member reports what its own node lacks.
            ledger: (self.ledger.is_agreed() && !self.ledger.is_disputed).then(|| Ledger {
                impairments: Impairments::default(),
                followers: BTreeMap::new(),
                ..Ledger::clone(self.ledger)
            }),
            unbroken: self.membership.is_quorate_throughout()
                && (self.membership.group.ring_agrees() || self.membership.group.ring_keeps_quorum()),
            broken: self.membership.group.was_interrupted(),
            waits: self.grants.takeovers.waits(now),
            strayed: self.grants.takeovers.strayed_until().map(|until| until.ms_from(now)),
            watched_ms: self.grants.takeovers.watched_since().map(|since| now.ms_from(since)),
            last_leases: self.grants.last_leases.report(),
            gone: self.grants.takeovers.unannounced().intersection(&unfenced).copied().collect(),
            unfenced,
            failures: self.local.services.failures(),
            verdicts: self.local.services.verdicts().clone(),
            strays: self.local.services.strays().clone(),
            leaving: self.membership.wants_nothing(self.local.held.len()),
            hands_over: true,
            impairments: self.local.impairments.reported(),
            guarded,
            standby_units: self.local.standby_units.reported().clone(),
            weakness: self.local.conditions.own().weakness(),
            copies: self.local.replication.reported(),
            restored: self.log.restored.is_own,
            accepts_loss: self.log.proposals.has_unapplied(is_accept_loss),
            mute: self.membership.rounds.muted().clone(),
            lease: self.membership.lease.report(
                self,
                self.local.held.owned().clone(),
                self.grants.missing_leases.report(now),
                self.grants.fencing.harmless(self),
            ),
        }
    }
}

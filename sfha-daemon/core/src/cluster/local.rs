//! What this node runs, and what keeps it from starting a resource that is given to it.

pub(super) mod as_member;
pub(super) mod carriers;
pub(super) mod checking;
pub(super) mod conditions;
pub(super) mod expecting;
pub(super) mod findings;
pub(super) mod handover;
pub(super) mod holding;
pub(super) mod impairments;
pub(super) mod leases;
pub(super) mod order;
pub(super) mod replication;
pub(super) mod roles;
pub(super) mod runs;
pub(super) mod services;

use std::collections::BTreeSet;

use crate::agreement::message::GroupMessage;
use crate::cluster::Cluster;
use crate::ids::NodeId;
use crate::time::Time;

impl Cluster {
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

    /// A message is about to change the ledger. Returns the resources whose failures this node is to forget afterwards.
    pub(crate) fn follow_message(
        &mut self,
        from: NodeId,
        message: &GroupMessage,
        confirmed: bool,
    ) -> BTreeSet<String> {
        if let GroupMessage::Move { names, to } = message
            && confirmed
            && *to == self.settings.me
        {
            names.iter().for_each(|name| self.impairments.recovered(name));
        }
        if let GroupMessage::Restart { name } = message
            && confirmed
        {
            self.restart_on_request(name);
        }
        self.follow_findings(from, message, confirmed);
        match message {
            GroupMessage::Move { names, to } if confirmed && *to == self.settings.me => names.clone(),
            GroupMessage::CleanUp { name } if confirmed => BTreeSet::from([name.clone()]),
            _ => BTreeSet::new(),
        }
    }

    /// The members have agreed anew, and some have missed this node's reports.
    pub(crate) fn report_again(&mut self) {
        self.carriers.new_round();
        self.conditions.new_round(self.membership.rounds.members());
        self.runs.new_round();
        self.services.findings.new_round();
    }

    pub(crate) fn has_stopped_everything(&self) -> bool {
        self.held.is_empty() && self.standby_units.are_stopped() && self.replication.are_stopped()
    }
}

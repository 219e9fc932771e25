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
pub(super) mod lingering;
pub(super) mod order;
pub(super) mod replication;
pub(super) mod roles;
pub(super) mod runs;
pub(super) mod services;

use std::collections::BTreeSet;

use crate::agreement::message::GroupMessage;
use crate::agreement::replication::CleanStops;
use crate::cluster::grants::GrantContext;
use crate::cluster::log::proposals::Proposals;
use crate::cluster::outbox::Outbox;
use crate::ids::NodeId;
use crate::time::Time;

use carriers::Carriers;
use checking::Circumstances;
use conditions::Conditions;
use expecting::Expected;
use handover::Handovers;
use holding::Held;
use impairments::OwnImpairments;
use leases::OwnLeases;
use replication::Replication;
use roles::StandbyUnits;
use runs::Runs;
use services::LocalServices;

#[derive(Debug, Clone, Default)]
pub(crate) struct Local {
    pub(crate) held: Held,
    pub(crate) expected: Expected,
    pub(crate) carriers: Carriers,
    pub(crate) impairments: OwnImpairments,
    pub(crate) leases: OwnLeases,
    pub(crate) handovers: Handovers,
    pub(crate) services: LocalServices,
    pub(crate) standby_units: StandbyUnits,
    pub(crate) runs: Runs,
    pub(crate) replication: Replication,
    pub(crate) clean_stops: CleanStops,
    pub(crate) conditions: Conditions,
    /// The circumstances in which all resources were checked last.
    pub(crate) checked_in: Circumstances,
}

impl Local {
    /// What has to come before this node releases and takes resources in a turn.
    pub(super) fn prepare(
        &mut self,
        cx: &GrantContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        now: Time,
    ) {
        self.handovers.end(cx, &self.held, out);
        self.follow_carriers(cx, out, now);
        self.runs.note_stored(cx, &self.held, proposals, out, now);
        self.replication.note_stored(proposals);
    }

    /// What follows from the resources that this node holds now.
    pub(super) fn follow_up(
        &mut self,
        cx: &GrantContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        now: Time,
    ) {
        self.follow_roles(cx, out, now);
        self.runs.follow(cx, &self.held, proposals, out, now);
        self.follow_copies(cx, proposals, out, now);
        self.impairments.report(cx, &self.held, out, now);
        self.leases.report(cx, &self.held, out);
        self.report_condition(cx, out);
    }

    /// A message is about to change the ledger. Returns the resources whose failures this node is to forget afterwards.
    pub(super) fn follow_message(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        from: NodeId,
        message: &GroupMessage,
        confirmed: bool,
    ) -> BTreeSet<String> {
        if let GroupMessage::Move { names, to } = message
            && confirmed
            && *to == cx.me
        {
            names.iter().for_each(|name| self.impairments.recovered(name));
        }
        if let GroupMessage::Restart { name } = message
            && confirmed
        {
            self.suspect_change(cx, name);
            self.held.restart_on_request(cx, out, name);
        }
        self.follow_findings(out, from, message, confirmed);
        match message {
            GroupMessage::Move { names, to } if confirmed && *to == cx.me => names.clone(),
            GroupMessage::CleanUp { name } if confirmed => BTreeSet::from([name.clone()]),
            _ => BTreeSet::new(),
        }
    }

    /// The members have agreed anew, and some have missed this node's reports.
    pub(super) fn report_again(&mut self, cx: &GrantContext<'_>) {
        self.carriers.new_round();
        self.conditions.new_round(cx);
        self.runs.new_round();
        self.services.findings.new_round();
    }

    pub(super) fn has_stopped_everything(&self) -> bool {
        self.held.is_empty() && self.standby_units.are_stopped() && self.replication.are_stopped()
    }
}

//! What may run on a node although systemd reports the unit as stopped: the resource of an OCF agent, or what a failed
//! stop has left.
//!
//! ```text
//!   daemon starts, service is added or changed ──▶ probe ──▶ result to the group ──▶ all members have answered: it may start
//!                                                    └─ found: a stray, like a unit that was started by hand
//! ```
//!
//! Results travel in [`GroupMessage::Stray`], which all versions know. Each member sends them again after a round.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::status::Remains;

use super::Local;
use crate::action::Action;
use crate::agreement::message::GroupMessage;
use crate::cluster::grants::GrantContext;
use crate::cluster::outbox::Outbox;
use crate::config::resources::{Elsewhere, Service};
use crate::ids::{ActionId, NodeId};
use crate::time::Time;

/// Time between two probes of a resource that was found where it should not run.
const PROBE_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, Default)]
pub(crate) struct Findings {
    /// The services with an OCF agent.
    agents: BTreeMap<String, Service>,
    /// Revision of the configuration that `agents` is from.
    revision: Option<u64>,
    probing: BTreeMap<String, ActionId>,
    /// When the last probe of each service ended.
    probed: BTreeMap<String, Time>,
    /// Services that may run here although this node does not hold them.
    found: BTreeSet<String>,
    /// What the last stop of a service has left on this node.
    remains: BTreeMap<String, Remains>,
    /// Services about which the group has yet to hear from this node.
    unreported: BTreeSet<String>,
    /// What members have reported since the last round, by service and node.
    reports: BTreeMap<String, BTreeMap<NodeId, Option<Remains>>>,
}

impl Findings {
    /// The members have agreed anew. Some may have missed earlier reports.
    pub(super) fn new_round(&mut self) {
        self.revision = None;
        self.reports.clear();
        self.unreported = self.agents.keys().chain(self.remains.keys()).cloned().collect();
    }

    pub(super) fn is_found(&self, name: &str) -> bool {
        self.found.contains(name)
    }

    pub(super) fn stop_failed(&mut self, name: &str) {
        self.found.insert(name.to_owned());
    }

    pub(crate) fn set_remains(&mut self, name: String, remains: Remains) {
        if self.remains.insert(name.clone(), remains.clone()) != Some(remains) {
            self.unreported.insert(name);
        }
    }

    /// This node has started or stopped the service: earlier findings are void.
    pub(super) fn forget(&mut self, name: &str) {
        self.found.remove(name);
        if self.remains.remove(name).is_some() {
            self.unreported.insert(name.to_owned());
        }
    }

    pub(crate) fn message(&self, name: &str, runs: bool) -> GroupMessage {
        GroupMessage::Stray { name: name.to_owned(), runs, remains: self.remains.get(name).cloned() }
    }

    /// What failed stops of a service have left, on all members.
    pub(crate) fn reported_remains(&self, name: &str) -> impl Iterator<Item = (NodeId, &Remains)> {
        let reports = self.reports.get(name).into_iter().flatten();
        reports.filter_map(|(node, remains)| Some((*node, remains.as_ref()?)))
    }

    fn next_probe(&self, name: &str) -> Option<Time> {
        let last = self.probed.get(name).filter(|_| self.is_found(name) && !self.probing.contains_key(name));
        last.map(|last| *last + PROBE_INTERVAL)
    }

    /// A member that has yet to report whether the service runs there.
    pub(super) fn unprobed_node(&self, cx: &GrantContext<'_>, name: &str) -> Option<NodeId> {
        self.agents.get(name)?;
        if self.probing.contains_key(name) {
            return Some(cx.me);
        }
        let has_answered =
            |node: &NodeId| self.reports.get(name).is_some_and(|reports| reports.contains_key(node));
        cx.membership.daemons().iter().copied().find(|node| !has_answered(node))
    }
}

impl Local {
    /// Probes the resources that this node does not hold and knows nothing about, or has found before.
    pub(super) fn probe_services(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, now: Time) {
        self.refresh_probed_services(cx);
        let findings = &mut self.services.findings;
        for (name, service) in &findings.agents {
            let is_new = !findings.probed.contains_key(name) && !findings.probing.contains_key(name);
            let is_due = is_new || findings.next_probe(name).is_some_and(|at| at <= now);
            if is_due && !self.held.contains(name) {
                let id = out.new_id();
                findings.probing.insert(name.clone(), id);
                out.push(Action::ProbeService { id, name: name.clone(), service: service.clone() });
            }
        }
    }

    /// The last probe may be out of date. What was found is probed regularly anyway.
    pub(crate) fn probe_again(&mut self, name: &str) {
        if !self.held.contains(name) && !self.services.findings.is_found(name) {
            self.services.findings.probed.remove(name);
        }
    }

    /// Results count only for the agent and the parameters that were probed.
    fn refresh_probed_services(&mut self, cx: &GrantContext<'_>) {
        let (findings, services) = (&mut self.services.findings, &cx.state.services);
        if findings.revision.replace(cx.state.revision) == Some(cx.state.revision) {
            return;
        }
        let with_agent = services.iter().filter(|(_, service)| crate::config::is_probed(&service.unit));
        let agents = with_agent.map(|(name, service)| (name.clone(), service.clone())).collect();
        let before = std::mem::replace(&mut findings.agents, agents);
        for name in before.keys().chain(findings.agents.keys()) {
            let [old, new] =
                [&before, &findings.agents].map(|all| all.get(name).map(|it| (&it.unit, &it.parameters)));
            if old != new {
                findings.probing.remove(name);
                findings.probed.remove(name);
                findings.found.remove(name);
                findings.reports.remove(name);
            }
        }
        // Only a probe or a stop can show that it has ended.
        let is_stopped = |name: &String| services.get(name).is_some_and(|it| it.elsewhere == Elsewhere::Stop);
        findings.found.retain(|name| findings.agents.contains_key(name) || is_stopped(name));
    }

    /// Handles the end of a probe. Returns false if it was another action.
    pub(super) fn probe_finished(
        &mut self,
        out: &mut Outbox,
        id: ActionId,
        is_stopped: bool,
        now: Time,
    ) -> bool {
        let findings = &mut self.services.findings;
        let probe = findings.probing.iter().find(|(_, own)| **own == id);
        let Some(name) = probe.map(|(name, _)| name.clone()) else { return false };
        findings.probing.remove(&name);
        if findings.probed.insert(name.clone(), now).is_none() {
            findings.unreported.insert(name.clone());
        }
        match is_stopped {
            true => findings.forget(&name),
            false => drop(findings.found.insert(name.clone())),
        }
        out.dirty.mark(&name);
        true
    }

    /// Must follow the search for strays: a result is sent together with whether it is one.
    pub(super) fn report_findings(&mut self, cx: &GrantContext<'_>, out: &mut Outbox) {
        if !cx.membership.rounds.is_in_step() {
            return;
        }
        for name in std::mem::take(&mut self.services.findings.unreported) {
            let findings = &self.services.findings;
            let lacks_result = findings.agents.contains_key(&name) && !findings.probed.contains_key(&name);
            if !lacks_result || self.held.contains(&name) {
                cx.send(out, findings.message(&name, self.services.strays().contains(&name)));
            }
        }
    }

    /// Takes note of a message that has changed the ledger.
    pub(super) fn follow_findings(
        &mut self,
        out: &mut Outbox,
        from: NodeId,
        message: &GroupMessage,
        confirmed: bool,
    ) {
        match message {
            GroupMessage::Stray { name, remains, .. } => {
                self.services.findings.reports.entry(name.clone()).or_default().insert(from, remains.clone());
            }
            GroupMessage::CleanUp { name } if confirmed => self.clean_up_findings(out, name),
            _ => {}
        }
    }

    /// An operator confirms that a failed stop has left nothing. What this node can check, it checks again.
    fn clean_up_findings(&mut self, out: &mut Outbox, name: &str) {
        self.services.findings.probed.remove(name);
        if self.services.findings.remains.contains_key(name) || self.services.is_blocked(name) {
            out.push(Action::ConfirmStopped { name: name.to_owned() });
            self.held.retry_release(name);
            self.services.retry_stray_stop(name);
        }
    }

    pub(super) fn probe_deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> {
        let findings = &self.services.findings;
        let found = findings.found.iter().filter(|name| !self.held.contains(name));
        found.filter_map(|name| Some((findings.next_probe(name)?, "probe")))
    }
}

/// Another member than `holder` on which the service runs, unless the operator tolerates that (`elsewhere: report`).
pub(super) fn stray_node(cx: &GrantContext<'_>, name: &str, holder: NodeId) -> Option<NodeId> {
    cx.state.services.get(name).filter(|service| service.elsewhere != Elsewhere::Report)?;
    cx.ledger.strays.iter().find(|(stray, node)| stray == name && *node != holder).map(|(_, node)| *node)
}

//! Services and health checks on this node.
//!
//! ```text
//!   active ──dies, or a check fails──▶ a failure is counted
//!      ▲                                  ├─ up to `restarts` failures: restarted on this node
//!      └──────────────────────────────────┘
//!                                         ├─ critical: given back, with everything colocated, and not taken here again
//!                                         │  before the failures have expired
//!                                         └─ not critical: reported; if it died, it rests until then
//! ```
//!
//! A unit that systemd restarts by itself (`Restart=`) is left to systemd as long as it need not move.
//!
//! In maintenance no failure is judged. What has died by its end counts then.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use sfha_proto::status::ResourceProblem;

use super::findings::Findings;
use super::holding::{Fault, Hold, Next, Resource};
use crate::action::Action;
use crate::agreement::ledger::CheckVerdict;
use crate::agreement::message::{Failures, GroupMessage, Outcome};
use crate::cluster::Cluster;
use crate::config::resources::{Elsewhere, Service};
use crate::event::UnitState;
use crate::ids::ActionId;
use crate::time::Time;

/// Time between two attempts to stop a unit that was started outside sfha.
const STRAY_STOP_RETRY: Duration = Duration::from_secs(10);

/// Failures of one service on this node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct RecentFailures {
    pub(crate) times: VecDeque<Time>,
    pub(crate) unable: bool,
}

impl RecentFailures {
    fn summary(&self) -> Failures {
        Failures { count: u32::try_from(self.times.len()).unwrap_or(u32::MAX), unable: self.unable }
    }
}

/// Stopping a unit that runs here and should not.
#[derive(Debug, Clone, PartialEq, Eq)]
struct StrayStop {
    id: Option<ActionId>,
    retry: Time,
}

/// What this node knows about services and checks on itself.
#[derive(Debug, Clone, Default)]
pub(crate) struct LocalServices {
    /// State of each service's unit in systemd.
    units: BTreeMap<String, UnitState>,
    verdicts: BTreeMap<String, CheckVerdict>,
    failures: BTreeMap<String, RecentFailures>,
    /// Services whose unit this node does not have, or has masked. Another node takes them.
    without_unit: BTreeSet<String>,
    /// Services whose standby unit cannot be stopped on this node. Another node takes them.
    blocked: BTreeSet<String>,
    /// Services that failed here and do not start before their failures have expired.
    resting: BTreeSet<String>,
    /// Services that keep running although a check fails.
    tolerated: BTreeSet<String>,
    /// Services whose unit runs here and should not.
    strays: BTreeSet<String>,
    stray_stops: BTreeMap<String, StrayStop>,
    pub(crate) findings: Findings,
    /// Revision of the configuration for which all verdicts were checked.
    checked_revision: Option<u64>,
}

impl LocalServices {
    /// What another node has reported about itself: the units that run as they should, and those that should not.
    /// A failed check of a running service has been dealt with already.
    pub(crate) fn reported(
        running: BTreeSet<String>,
        strays: BTreeSet<String>,
        verdicts: BTreeMap<String, CheckVerdict>,
        failures: BTreeMap<String, RecentFailures>,
        resting: BTreeSet<String>,
    ) -> Self {
        let tolerated: BTreeSet<String> = running.union(&strays).cloned().collect();
        let units = tolerated.iter().map(|name| (name.clone(), UnitState::Active)).collect();
        Self { units, verdicts, failures, resting, tolerated, strays, ..Self::default() }
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        self.units.keys().chain(&self.strays)
    }

    pub(crate) fn rest(&mut self, name: &str) {
        self.resting.insert(name.to_owned());
    }

    pub(crate) fn failures(&self) -> BTreeMap<String, Failures> {
        let names = self.failures.keys().chain(&self.without_unit).chain(&self.blocked);
        names.map(|name| (name.clone(), self.summary(name))).collect()
    }

    fn summary(&self, name: &str) -> Failures {
        if self.without_unit.contains(name) {
            return Failures::NO_UNIT;
        }
        let summary = self.failures.get(name).map(RecentFailures::summary).unwrap_or_default();
        match self.blocked.contains(name) {
            true => Failures { count: summary.count.max(1), unable: true },
            false => summary,
        }
    }

    /// This node does not have the service's unit.
    pub(crate) fn lacks_unit(&self, name: &str) -> bool {
        self.without_unit.contains(name)
    }

    /// The service's standby unit cannot be stopped on this node.
    pub(crate) fn is_blocked(&self, name: &str) -> bool {
        self.blocked.contains(name)
    }

    /// A stray that could not be stopped is tried again at once.
    pub(crate) fn retry_stray_stop(&mut self, name: &str) {
        if let Some(stop) = self.stray_stops.get_mut(name) {
            stop.retry = Time::BEGIN;
        }
    }

    fn is_stopping_stray(&self, name: &str) -> bool {
        self.stray_stops.get(name).is_some_and(|stop| stop.id.is_some())
    }

    fn is_dead(&self, name: &str) -> bool {
        match self.units.get(name) {
            Some(UnitState::Inactive | UnitState::Failed | UnitState::Missing) => true,
            Some(UnitState::Active | UnitState::Changing | UnitState::Done | UnitState::Died) | None => false,
        }
    }

    /// The service's unit is certain not to run on this node.
    pub(crate) fn is_stopped(&self, name: &str) -> bool {
        let state = self.units.get(name);
        matches!(state, Some(UnitState::Inactive | UnitState::Failed | UnitState::Missing | UnitState::Done))
            && !self.findings.is_found(name)
    }

    pub(crate) fn verdicts(&self) -> &BTreeMap<String, CheckVerdict> {
        &self.verdicts
    }

    pub(crate) fn strays(&self) -> &BTreeSet<String> {
        &self.strays
    }
}

impl Cluster {
    /// Names of the services that this node has or may have now.
    #[must_use]
    pub fn local_services(&self) -> BTreeSet<String> {
        let held = self.held.iter().filter(|(_, hold)| !hold.is_vip()).map(|(name, _)| name);
        let given = self.state.services.keys();
        let given = given.filter(|name| self.grants.ledger.is_held_by(name, self.settings.me));
        held.chain(given).cloned().collect()
    }

    /// Names of the health checks that run on this node now: those of services that run here, and those without a
    /// service.
    #[must_use]
    pub fn local_checks(&self) -> BTreeSet<String> {
        let here = |service: &Option<String>| service.as_ref().is_none_or(|name| self.runs_here(name));
        let checks = self.state.checks.iter().filter(|(_, check)| here(&check.service));
        checks.map(|(name, _)| name.clone()).collect()
    }

    pub(crate) fn runs_here(&self, service: &str) -> bool {
        self.held.get(service).is_some_and(|hold| !hold.is_vip() && hold.is_active())
    }

    /// The services of this node that are down, which nothing judges.
    pub(crate) fn stopped_in_maintenance(&self) -> BTreeSet<String> {
        if !self.state.maintenance && self.state.maintained.is_empty() {
            return BTreeSet::new();
        }
        let held = self.held.iter().map(|(name, _)| name);
        held.filter(|name| {
            self.state.is_maintained(name) && self.runs_here(name) && self.services.is_dead(name)
        })
        .cloned()
        .collect()
    }

    /// systemd reports the state of a service's unit.
    pub(crate) fn unit_changed(&mut self, name: &str, state: UnitState) {
        self.set_unit(name, state);
        self.replication.look_again(name);
        let missing = state == UnitState::Missing;
        if missing && self.state.services.contains_key(name) {
            if self.services.without_unit.insert(name.to_owned()) {
                self.report_failures(name);
            }
        } else if !missing && self.services.without_unit.remove(name) {
            // It has been installed: what failed without it no longer counts.
            self.forget_failures(name);
            self.send_failures(name);
        }
    }

    /// An operator has a service tried again on this node, whatever failed before.
    pub(crate) fn forget_failures(&mut self, name: &str) {
        self.outbox.dirty.mark(name);
        self.services.failures.remove(name);
        self.services.resting.remove(name);
        self.services.tolerated.remove(name);
        // All members have forgotten that, too.
        self.report_failures(name);
    }

    /// The standby unit of a service cannot be stopped, so the unit cannot start here; or it has stopped after all.
    pub(crate) fn block_service(&mut self, name: &str, is_blocked: bool) {
        let changed = match is_blocked {
            true => self.services.blocked.insert(name.to_owned()),
            false => self.services.blocked.remove(name),
        };
        if changed && is_blocked && self.grants.ledger.is_held_by(name, self.settings.me) {
            self.report_failed(name, ResourceProblem::StandbyUnitRuns.as_str());
        } else if changed {
            self.send_failures(name);
        }
    }

    pub(crate) fn set_unit(&mut self, name: &str, state: UnitState) {
        self.outbox.dirty.mark(name);
        self.services.units.insert(name.to_owned(), state);
    }

    /// An action has ended; systemd has yet to report the unit's new state.
    pub(crate) fn unit_runs(&mut self, name: &str, runs: bool) {
        self.services.findings.forget(name);
        if runs {
            self.conditions.forget_exit_reason(name);
        }
        if self.state.services.contains_key(name) {
            self.set_unit(name, if runs { UnitState::Active } else { UnitState::Inactive });
        }
    }

    pub(crate) fn check_changed(&mut self, name: &str, verdict: CheckVerdict) {
        let Some(check) = self.state.checks.get(name) else { return };
        if check.service.as_ref().is_some_and(|service| !self.runs_here(service)) {
            return;
        }
        if let Some(service) = check.service.clone() {
            self.outbox.dirty.mark(&service);
        }
        let before = self.services.verdicts.insert(name.to_owned(), verdict.clone());
        if before.as_ref() != Some(&verdict) {
            self.membership.send(
                &mut self.outbox,
                GroupMessage::Checked { name: name.to_owned(), verdict: Some(verdict) },
            );
        }
    }

    /// Counts new failures, and forgets expired ones.
    pub(crate) fn judge_services(&mut self, names: &BTreeSet<String>, now: Time) {
        for name in names.iter().filter(|name| !self.state.services.contains_key(*name)) {
            self.services.units.remove(name);
            self.services.without_unit.remove(name);
            self.conditions.forget_exit_reason(name);
        }
        self.expire_failures(now);
        self.drop_verdicts(names);
        let is_judged = |name: &&String| self.runs_here(name) && !self.state.is_maintained(name);
        let running: Vec<&String> = names.iter().filter(is_judged).collect();
        for name in running {
            let dead = self.services.is_dead(name);
            let unhealthy = self.is_unhealthy(name);
            if !unhealthy {
                self.services.tolerated.remove(name);
            }
            if dead {
                self.fail(name, ResourceProblem::UnitFailed.as_str(), now);
            } else if unhealthy && !self.services.tolerated.contains(name) {
                self.fail(name, ResourceProblem::Unhealthy.as_str(), now);
            }
        }
        self.drop_verdicts(names);
    }

    pub(crate) fn is_unhealthy(&self, service: &str) -> bool {
        let fails = |check: &String| {
            self.services.verdicts.get(check).is_some_and(|verdict| verdict.healthy == Some(false))
        };
        self.state.order().checks(service).iter().any(fails)
    }

    pub(crate) fn fail(&mut self, name: &str, code: &str, now: Time) {
        self.outbox.dirty.mark(name);
        // While systemd restarts a unit, a failing check adds nothing: the unit's death has been counted.
        let counted = self.services.units.get(name) == Some(&UnitState::Changing)
            && self.services.failures.contains_key(name);
        let next = self.count_failure(name, (!counted).then_some(now));
        if next == Next::Rest && code == ResourceProblem::Unhealthy.as_str() {
            // It keeps running as well as it can.
            self.services.tolerated.insert(name.to_owned());
            return self.report_failures(name);
        }
        self.held.fail(name, Fault { code: code.to_owned(), next });
        self.report_failed(name, code);
    }

    /// A unit has died, and systemd restarts it. Each death counts, and with too many of them the service moves. The
    /// first one never moves it.
    pub(crate) fn unit_died(&mut self, name: &str, now: Time) {
        if self.state.is_maintained(name) || !self.runs_here(name) {
            return;
        }
        if self.state.is_replicated(name) {
            // It comes back read-only, and perhaps with less data.
            return self.fail(name, ResourceProblem::UnitFailed.as_str(), now);
        }
        self.outbox.dirty.mark(name);
        let first = !self.services.failures.contains_key(name);
        if self.count_failure(name, Some(now)) == Next::GiveBack && !first {
            self.held
                .fail(name, Fault { code: ResourceProblem::UnitFailed.to_string(), next: Next::GiveBack });
            return self.report_failed(name, ResourceProblem::UnitFailed.as_str());
        }
        if let Some(record) = self.services.failures.get_mut(name) {
            record.unable = false;
        }
        self.report_failures(name);
    }

    /// Reports that a resource is not active and why, then the count of its failures.
    pub(crate) fn report_failed(&mut self, name: &str, code: &str) {
        let outcome = Outcome::Idle(Some(code.to_owned()));
        self.membership.send(&mut self.outbox, GroupMessage::Report { name: name.to_owned(), outcome });
        self.report_failures(name);
    }

    /// Reports the failures of a service, if there are any.
    pub(crate) fn report_failures(&mut self, name: &str) {
        if self.services.summary(name) != Failures::default() {
            self.send_failures(name);
        }
    }

    pub(crate) fn send_failures(&mut self, name: &str) {
        let failures = self.services.summary(name);
        self.membership.send(&mut self.outbox, GroupMessage::Failures { name: name.to_owned(), failures });
    }

    /// Counts a `new` failure, if there is one, and returns what follows. A VIP that fails is given back.
    pub(crate) fn count_failure(&mut self, name: &str, new: Option<Time>) -> Next {
        let Some(Hold { what: Resource::Service { service: held, .. }, .. }) = self.held.get(name) else {
            return Next::GiveBack;
        };
        let Service { restarts, critical, .. } = self.state.services.get(name).unwrap_or(held);
        let (restarts, critical) = (*restarts, *critical || self.state.is_replicated(name));
        let record = self.services.failures.entry(name.to_owned()).or_default();
        record.times.extend(new);
        let next = match (record.summary().count <= restarts, critical) {
            (true, _) => Next::Restart,
            (false, true) => Next::GiveBack,
            (false, false) => Next::Rest,
        };
        record.unable = next == Next::GiveBack;
        next
    }

    pub(crate) fn expire_failures(&mut self, now: Time) {
        let LocalServices { failures, resting, .. } = &mut self.services;
        let mut changed = Vec::new();
        failures.retain(|name, record| {
            let Some(service) = self.state.services.get(name) else { return false };
            let before = record.summary();
            let expiry = Duration::from_secs(service.failure_expiry_s);
            while record.times.front().is_some_and(|at| *at + expiry <= now) {
                record.times.pop_front();
            }
            if record.summary() == before {
                return true;
            }
            if record.summary().count <= service.restarts {
                record.unable = false;
                resting.remove(name);
            }
            changed.push(name.clone());
            !record.times.is_empty()
        });
        resting.retain(|name| failures.contains_key(name));
        for name in changed {
            self.outbox.dirty.mark(&name);
            self.send_failures(&name);
        }
    }

    /// The verdicts on a service are void once it no longer runs here.
    pub(crate) fn drop_verdicts(&mut self, names: &BTreeSet<String>) {
        let stopped = names.iter().filter(|service| !self.runs_here(service));
        let checks = stopped.flat_map(|service| self.state.order().checks(service));
        let mut void: BTreeSet<String> =
            checks.filter(|name| self.services.verdicts.contains_key(*name)).cloned().collect();
        if self.services.checked_revision != Some(self.state.revision) {
            let is_void = |name: &&String| match self.state.checks.get(*name) {
                Some(check) => check.service.as_ref().is_some_and(|service| !self.runs_here(service)),
                None => true,
            };
            void.extend(self.services.verdicts.keys().filter(is_void).cloned());
            self.services.checked_revision = Some(self.state.revision);
        }
        for name in void {
            self.services.verdicts.remove(&name);
            self.membership.send(&mut self.outbox, GroupMessage::Checked { name, verdict: None });
        }
    }

    /// Nothing on this node prevents the start of that service.
    pub(crate) fn may_start(&self, name: &str) -> bool {
        let stopping = self.services.is_stopping_stray(name);
        !self.state.is_maintained(name) && !self.services.resting.contains(name) && !stopping
    }

    /// Reports units that run here and should not, and stops them if configured.
    pub(crate) fn stop_strays(&mut self, names: &BTreeSet<String>, now: Time) {
        let is_stray = |name: &&String| {
            let active = self.services.units.get(*name) == Some(&UnitState::Active);
            // It is one until its stop is proven.
            let may_run = self.services.findings.is_found(name) || self.services.is_stopping_stray(name);
            (active || may_run)
                && !self.state.is_replicated(name)
                && !self.held.contains(name)
                && !self.is_about_to_start(name)
        };
        let unchecked = self.services.strays.iter().filter(|name| !names.contains(*name));
        let strays: BTreeSet<String> = names.iter().filter(is_stray).chain(unchecked).cloned().collect();
        for name in strays.symmetric_difference(&self.services.strays.clone()) {
            self.membership
                .send(&mut self.outbox, self.services.findings.message(name, strays.contains(name)));
        }
        self.services.stray_stops.retain(|name, stop| stop.id.is_some() || strays.contains(name));
        self.services.strays.clone_from(&strays);
        for name in strays {
            let waits = |stop: &StrayStop| stop.id.is_some() || stop.retry > now;
            let Some(service) = self.state.services.get(&name).cloned() else { continue };
            let stops = service.elsewhere == Elsewhere::Stop && !self.state.is_maintained(&name);
            if !stops || self.services.stray_stops.get(&name).is_some_and(waits) {
                continue;
            }
            let id = self.outbox.new_id();
            self.services.stray_stops.insert(name.clone(), StrayStop { id: Some(id), retry: now });
            self.outbox.push(Action::StopService { id, name, service });
        }
    }

    pub(crate) fn is_about_to_start(&self, name: &str) -> bool {
        self.may_start(name) && self.may_be_taken(name) && self.dependencies_are_active(name)
    }

    /// Handles the end of an attempt to stop a stray unit. Returns false if it was another action.
    pub(crate) fn stray_stopped(&mut self, id: ActionId, done: bool, now: Time) -> bool {
        let found = self.services.stray_stops.iter_mut().find(|(_, stop)| stop.id == Some(id));
        let Some((name, stop)) = found else { return false };
        (stop.id, stop.retry) = (None, now + STRAY_STOP_RETRY);
        let name = name.clone();
        self.outbox.dirty.mark(&name);
        if done {
            self.unit_runs(&name, false);
        } else if self.state.services.contains_key(&name) {
            self.services.findings.stop_failed(&name);
        }
        true
    }

    pub(crate) fn service_deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> + '_ {
        let expiry = self.services.failures.iter().filter_map(|(name, record)| {
            let expiry = Duration::from_secs(self.state.services.get(name)?.failure_expiry_s);
            Some((*record.times.front()? + expiry, "failure-expiry"))
        });
        let is_stopped = |name: &String| {
            let service = self.state.services.get(name);
            service.is_some_and(|service| service.elsewhere == Elsewhere::Stop)
        };
        let strays = self.services.stray_stops.iter().filter(move |(name, stop)| {
            let waits = stop.id.is_none() && self.services.strays.contains(*name);
            waits && !self.state.is_maintained(name) && is_stopped(name)
        });
        expiry.chain(strays.map(|(_, stop)| (stop.retry, "stray"))).chain(self.probe_deadlines())
    }

    /// The holder restarts it as after a failure, but counts none.
    pub(crate) fn restart_on_request(&mut self, name: &str) {
        if self.held.is_active(name) && !self.state.is_maintained(name) {
            self.held.fail(name, Fault { code: String::new(), next: Next::Restart });
            // Its report of the last start may still be under way.
            self.membership.send(
                &mut self.outbox,
                GroupMessage::Report { name: name.to_owned(), outcome: Outcome::Idle(None) },
            );
        }
    }
}

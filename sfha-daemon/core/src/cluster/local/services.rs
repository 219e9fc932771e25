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
//! A service also rests if another node would not help, or if its move would do more harm than good ([`blame`]).
//!
//! A unit that systemd restarts by itself (`Restart=`) is left to systemd as long as it need not move.
//!
//! A check that fails while the owner is at work on the containers of a project counts only after it has passed again.
//!
//! In maintenance no failure is judged. What has died by its end counts then.

mod blame;
mod strays;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use sfha_proto::status::ResourceProblem;

use super::Local;
use super::findings::Findings;
use super::holding::{Fault, Held, Hold, Next, Resource};
use crate::agreement::ledger::CheckVerdict;
use crate::agreement::message::{Failures, GroupMessage, Outcome};
use crate::cluster::grants::GrantContext;
use crate::cluster::outbox::Outbox;
use crate::config::resources::Elsewhere;
use crate::event::UnitState;
use crate::ids::ActionId;
use crate::time::Time;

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
    suspicions: BTreeMap<String, blame::Suspicion>,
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
    pub(super) fn is_blocked(&self, name: &str) -> bool {
        self.blocked.contains(name)
    }

    /// A stray that could not be stopped is tried again at once.
    pub(super) fn retry_stray_stop(&mut self, name: &str) {
        if let Some(stop) = self.stray_stops.get_mut(name) {
            stop.retry = Time::BEGIN;
        }
    }

    pub(super) fn is_resting(&self, name: &str) -> bool {
        self.resting.contains(name)
    }

    pub(super) fn is_stopping_stray(&self, name: &str) -> bool {
        self.stray_stops.get(name).is_some_and(|stop| stop.id.is_some())
    }

    fn is_dead(&self, name: &str) -> bool {
        match self.units.get(name) {
            Some(UnitState::Inactive | UnitState::Failed | UnitState::Missing) => true,
            Some(UnitState::Active | UnitState::Changing | UnitState::Done | UnitState::Died) | None => false,
        }
    }

    /// The service's unit is certain not to run on this node.
    pub(super) fn is_stopped(&self, name: &str) -> bool {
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

    /// An operator has a service tried again on this node, whatever failed before.
    pub(crate) fn forget_failures(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str) {
        out.dirty.mark(name);
        self.failures.remove(name);
        self.resting.remove(name);
        self.tolerated.remove(name);
        // All members have forgotten that, too.
        self.report_failures(cx, out, name);
    }

    /// After [`Local::fail_over`], only the number of its failures rules this node out.
    pub(super) fn end_fail_over(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str) {
        let restarts = cx.state.services.get(name).map(|service| service.restarts);
        if let Some(record) =
            self.failures.get_mut(name).filter(|it| it.unable && Some(it.summary().count) <= restarts)
        {
            record.unable = false;
            self.send_failures(cx, out, name);
        }
    }

    /// The standby unit of a service cannot be stopped, so the unit cannot start here; or it has stopped after all.
    pub(super) fn block_service(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        name: &str,
        is_blocked: bool,
    ) {
        let changed = match is_blocked {
            true => self.blocked.insert(name.to_owned()),
            false => self.blocked.remove(name),
        };
        if changed && is_blocked && cx.ledger.is_held_by(name, cx.me) {
            self.report_failed(cx, out, name, &ResourceProblem::StandbyUnitRuns);
        } else if changed {
            self.send_failures(cx, out, name);
        }
    }

    fn set_unit(&mut self, out: &mut Outbox, name: &str, state: UnitState) {
        out.dirty.mark(name);
        self.units.insert(name.to_owned(), state);
    }

    fn is_unhealthy(&self, cx: &GrantContext<'_>, service: &str) -> bool {
        let fails =
            |check: &String| self.verdicts.get(check).is_some_and(|verdict| verdict.healthy == Some(false));
        cx.state.order().checks(service).iter().any(fails)
    }

    /// Reports that a resource is not active and why, then the count of its failures.
    pub(super) fn report_failed(
        &self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        name: &str,
        code: &ResourceProblem,
    ) {
        let outcome = Outcome::Idle(Some(code.clone()));
        cx.send(out, GroupMessage::Report { name: name.to_owned(), outcome });
        self.report_failures(cx, out, name);
    }

    /// A service that is given back rules this node out, although its failures may have ended while it stopped.
    pub(super) fn report_if_able(&self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str) {
        if !self.summary(name).unable {
            self.send_failures(cx, out, name);
        }
    }

    /// Reports the failures of a service, if there are any.
    fn report_failures(&self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str) {
        if self.summary(name) != Failures::default() {
            self.send_failures(cx, out, name);
        }
    }

    fn send_failures(&self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str) {
        let failures = self.summary(name);
        cx.send(out, GroupMessage::Failures { name: name.to_owned(), failures });
    }

    fn expire_failures(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, now: Time) {
        let LocalServices { failures, resting, .. } = self;
        let mut changed = Vec::new();
        failures.retain(|name, record| {
            let Some(service) = cx.state.services.get(name) else { return false };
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
            out.dirty.mark(&name);
            self.send_failures(cx, out, &name);
        }
    }

    /// Nothing on this node prevents the start of that service.
    pub(super) fn may_start(&self, cx: &GrantContext<'_>, name: &str) -> bool {
        let stopping = self.is_stopping_stray(name);
        !cx.state.is_maintained(name) && !self.resting.contains(name) && !stopping
    }
}

impl Held {
    pub(crate) fn local_services(&self, cx: &GrantContext<'_>) -> BTreeSet<String> {
        let held = self.iter().filter(|(_, hold)| !hold.is_vip()).map(|(name, _)| name);
        let given = cx.state.services.keys();
        let given = given.filter(|name| cx.ledger.is_held_by(name, cx.me));
        held.chain(given).cloned().collect()
    }

    pub(crate) fn local_checks(&self, cx: &GrantContext<'_>) -> BTreeSet<String> {
        let here = |service: &Option<String>| {
            service.as_ref().map_or(!cx.state.is_witness(cx.me), |name| self.runs_here(name))
        };
        let checks = cx.state.checks.iter().filter(|(_, check)| here(&check.service));
        checks.map(|(name, _)| name.clone()).collect()
    }

    /// The holder restarts it as after a failure, but counts none.
    pub(super) fn restart_on_request(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str) {
        if self.is_active(name) && !cx.state.is_maintained(name) {
            // The code of a restart is never reported.
            self.fail(name, Fault { code: ResourceProblem::UnitFailed, next: Next::Restart });
            // Its report of the last start may still be under way.
            cx.send(out, GroupMessage::Report { name: name.to_owned(), outcome: Outcome::Idle(None) });
        }
    }
}

impl Local {
    /// The services of this node that are down, which nothing judges.
    pub(super) fn stopped_in_maintenance(&self, cx: &GrantContext<'_>) -> BTreeSet<String> {
        if !cx.state.maintenance && cx.state.maintained.is_empty() {
            return BTreeSet::new();
        }
        let held = self.held.iter().map(|(name, _)| name);
        held.filter(|name| self.held.runs_here(name) && self.is_down_in_maintenance(cx, name))
            .cloned()
            .collect()
    }

    /// The ledger calls that service active, and its holder knows better.
    pub(super) fn is_down_in_maintenance(&self, cx: &GrantContext<'_>, name: &str) -> bool {
        let reported =
            || self.conditions.condition_of(cx, cx.ledger.holder(name).filter(|node| *node != cx.me)?);
        cx.state.is_maintained(name)
            && match self.held.runs_here(name) {
                true => self.services.is_dead(name),
                false => reported().is_some_and(|condition| condition.stopped.contains(name)),
            }
    }

    /// systemd reports the state of a service's unit.
    pub(crate) fn unit_changed(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        name: &str,
        state: UnitState,
    ) {
        self.services.set_unit(out, name, state);
        if cx.state.volume_of(name).is_none() {
            self.replication.unit_changed(name, self.services.is_dead(name));
        }
        let missing = state == UnitState::Missing;
        if missing && cx.state.services.contains_key(name) {
            if self.services.without_unit.insert(name.to_owned()) {
                self.services.report_failures(cx, out, name);
            }
        } else if !missing && self.services.without_unit.remove(name) {
            // It has been installed: what failed without it no longer counts.
            self.services.forget_failures(cx, out, name);
            self.services.send_failures(cx, out, name);
        }
    }

    /// An action has ended; systemd has yet to report the unit's new state.
    pub(super) fn unit_runs(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str, runs: bool) {
        self.services.findings.forget(name);
        if runs {
            self.conditions.forget_exit_reason(name);
        }
        if cx.state.services.contains_key(name) {
            self.services.set_unit(out, name, if runs { UnitState::Active } else { UnitState::Inactive });
        }
    }

    pub(crate) fn check_changed(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        name: &str,
        verdict: CheckVerdict,
    ) {
        let Some(check) = cx.state.checks.get(name) else { return };
        if check.service.as_ref().is_some_and(|service| !self.held.runs_here(service)) {
            return;
        }
        if let Some(service) = check.service.clone() {
            out.dirty.mark(&service);
        }
        let before = self.services.verdicts.insert(name.to_owned(), verdict.clone());
        if before.as_ref() != Some(&verdict) {
            cx.send(out, GroupMessage::Checked { name: name.to_owned(), verdict: Some(verdict) });
        }
    }

    /// What the guard does to a service is no failure of that service.
    fn is_judged(&self, cx: &GrantContext<'_>, name: &str) -> bool {
        self.held.runs_here(name) && !cx.state.is_maintained(name) && !self.leases.is_over(name)
    }

    /// Counts new failures, and forgets expired ones.
    pub(super) fn judge_services(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        names: &BTreeSet<String>,
        now: Time,
    ) {
        for name in names.iter().filter(|name| !cx.state.services.contains_key(*name)) {
            self.services.units.remove(name);
            self.services.without_unit.remove(name);
            self.conditions.forget_exit_reason(name);
        }
        names.iter().for_each(|name| self.follow_suspicion(cx, name, now));
        self.services.expire_failures(cx, out, now);
        self.drop_verdicts(cx, out, names);
        let is_judged = |name: &&String| self.is_judged(cx, name);
        let running: Vec<&String> = names.iter().filter(is_judged).collect();
        for name in running {
            let dead = self.services.is_dead(name);
            let unhealthy = self.services.is_unhealthy(cx, name);
            if !unhealthy {
                self.services.tolerated.remove(name);
            } else if self.conditions.own().with_owner.contains(name) {
                self.services.tolerated.insert(name.clone());
            }
            if dead {
                self.fail(cx, out, name, &ResourceProblem::UnitFailed, now);
            } else if unhealthy && !self.services.tolerated.contains(name) {
                self.fail(cx, out, name, &ResourceProblem::Unhealthy, now);
            }
        }
        self.drop_verdicts(cx, out, names);
    }

    pub(crate) fn fail(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        name: &str,
        code: &ResourceProblem,
        now: Time,
    ) {
        out.dirty.mark(name);
        // While systemd restarts a unit, a failing check adds nothing: the unit's death has been counted.
        let counted = self.services.units.get(name) == Some(&UnitState::Changing)
            && self.services.failures.contains_key(name);
        let next = self.count_failure(cx, name, (!counted).then_some(now));
        if next == Next::Rest && *code == ResourceProblem::Unhealthy {
            // It keeps running as well as it can.
            self.services.tolerated.insert(name.to_owned());
            return self.services.report_failures(cx, out, name);
        }
        self.held.fail(name, Fault { code: code.clone(), next });
        self.services.report_failed(cx, out, name, code);
    }

    /// Counts a failure, and leaves the service to another node even if it may still be restarted here.
    pub(super) fn fail_over(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        name: &str,
        code: &ResourceProblem,
        now: Time,
    ) {
        out.dirty.mark(name);
        let record = self.services.failures.entry(name.to_owned()).or_default();
        record.times.push_back(now);
        record.unable = true;
        self.held.fail(name, Fault { code: code.clone(), next: Next::GiveBack });
        self.services.report_failed(cx, out, name, code);
    }

    /// A unit has died, and systemd restarts it. Each death counts, and with too many of them the service moves. The
    /// first one never moves it.
    pub(crate) fn unit_died(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str, now: Time) {
        if !self.is_judged(cx, name) {
            return;
        }
        if cx.state.is_database(name) {
            // It comes back read-only, and perhaps with less data.
            return self.fail(cx, out, name, &ResourceProblem::UnitFailed, now);
        }
        out.dirty.mark(name);
        self.follow_suspicion(cx, name, now);
        let first = !self.services.failures.contains_key(name);
        if self.count_failure(cx, name, Some(now)) == Next::GiveBack && !first {
            self.held.fail(name, Fault { code: ResourceProblem::UnitFailed, next: Next::GiveBack });
            return self.services.report_failed(cx, out, name, &ResourceProblem::UnitFailed);
        }
        if let Some(record) = self.services.failures.get_mut(name) {
            record.unable = false;
        }
        self.services.report_failures(cx, out, name);
    }

    /// Counts a `new` failure, if there is one, and returns what follows. A VIP that fails is given back.
    pub(super) fn count_failure(&mut self, cx: &GrantContext<'_>, name: &str, new: Option<Time>) -> Next {
        let Some(Hold { what: Resource::Service { service: held, .. }, .. }) = self.held.get(name) else {
            return Next::GiveBack;
        };
        let service = cx.state.services.get(name).unwrap_or(held).clone();
        let mut record = self.services.failures.remove(name).unwrap_or_default();
        record.times.extend(new);
        let next = if record.summary().count <= service.restarts {
            Next::Restart
        } else if self.must_leave(cx, name, &service) {
            Next::GiveBack
        } else {
            Next::Rest
        };
        record.unable = next == Next::GiveBack;
        self.services.failures.insert(name.to_owned(), record);
        next
    }

    /// The verdicts on a service are void once it no longer runs here.
    fn drop_verdicts(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, names: &BTreeSet<String>) {
        if names.is_empty() && self.services.checked_revision == Some(cx.state.revision) {
            return;
        }
        let stopped = names.iter().filter(|service| !self.held.runs_here(service));
        let checks = stopped.flat_map(|service| cx.state.order().checks(service));
        let mut void: BTreeSet<String> =
            checks.filter(|name| self.services.verdicts.contains_key(*name)).cloned().collect();
        if self.services.checked_revision != Some(cx.state.revision) {
            let is_void = |name: &&String| match cx.state.checks.get(*name) {
                Some(check) => check
                    .service
                    .as_ref()
                    .map_or(cx.state.is_witness(cx.me), |service| !self.held.runs_here(service)),
                None => true,
            };
            void.extend(self.services.verdicts.keys().filter(is_void).cloned());
            self.services.checked_revision = Some(cx.state.revision);
        }
        for name in void {
            self.services.verdicts.remove(&name);
            cx.send(out, GroupMessage::Checked { name, verdict: None });
        }
    }

    pub(crate) fn service_deadlines(
        &self,
        cx: &GrantContext<'_>,
    ) -> impl Iterator<Item = (Time, &'static str)> {
        let expiry = self.services.failures.iter().filter_map(|(name, record)| {
            let expiry = Duration::from_secs(cx.state.services.get(name)?.failure_expiry_s);
            Some((*record.times.front()? + expiry, "failure-expiry"))
        });
        let is_stopped = |name: &String| {
            let service = cx.state.services.get(name);
            service.is_some_and(|service| service.elsewhere == Elsewhere::Stop)
        };
        let strays = self.services.stray_stops.iter().filter(move |(name, stop)| {
            let waits = stop.id.is_none() && self.services.strays.contains(*name);
            waits && !cx.state.is_maintained(name) && is_stopped(name)
        });
        expiry.chain(strays.map(|(_, stop)| (stop.retry, "stray"))).chain(self.probe_deadlines())
    }
}

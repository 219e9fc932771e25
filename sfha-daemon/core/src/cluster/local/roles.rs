//! Standby units: what this node runs of a service while another node runs the service itself.
//!
//! ```text
//!   the service runs elsewhere ──▶ Starting ──▶ Running ──dies──▶ Failed ──▶ Starting …
//!   the service comes here ──▶ Stopping ──▶ Stopped ──▶ the unit starts
//! ```
//!
//! | situation | standby unit on this node |
//! |---|---|
//! | the service is active on another node, or cannot run | runs, once the unit is certain to be stopped here |
//! | the service is starting on another node | stays as it is |
//! | this node has the service | stopped |
//! | the service comes here from a node that is releasing it, or is lost | stays as it is until it has ended there |
//! | this node is in standby, leaves, or does not have the unit | stopped |
//! | maintenance, a stop by an operator, no quorum, or the members do not agree yet | stays as it is |
//!
//! A standby unit that fails moves nothing. If it cannot be stopped, this node cannot take the service.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::status::ResourceProblem;

use super::Local;
use crate::action::Action;
use crate::agreement::ledger::Ledger;
use crate::agreement::message::{GroupMessage, StandbyUnit};
use crate::cluster::grants::GrantContext;
use crate::cluster::outbox::Outbox;
use crate::config::resources::Service;
use crate::event::UnitState;
use crate::ids::{ActionId, NodeId};
use crate::state::ClusterState;
use crate::time::Time;

/// Time until the first attempt to start or stop a standby unit again. It doubles with each failure.
const FIRST_RETRY: Duration = Duration::from_secs(1);

const MAX_RETRY: Duration = Duration::from_secs(60);

/// The standby units of this node, by service.
#[derive(Debug, Clone, Default)]
pub(crate) struct StandbyUnits {
    units: BTreeMap<String, LocalUnit>,
    reported: BTreeMap<String, StandbyUnit>,
}

#[derive(Debug, Clone)]
struct LocalUnit {
    /// The standby unit with the timeouts of its service, as they were when it was started.
    service: Service,
    phase: Phase,
    /// Recent failures to start, run or stop.
    failures: u32,
    last_failure: Time,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Phase {
    /// It may run, although this node has not started it.
    Unknown,
    Starting(ActionId),
    Running,
    /// It has died or did not start.
    Failed {
        code: ResourceProblem,
        retry: Time,
    },
    Stopping(ActionId),
    /// It may still run.
    Stuck {
        code: ResourceProblem,
        retry: Time,
    },
    Stopped,
}

/// What should become of a standby unit on this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Wanted {
    Running,
    Stopped,
    AsItIs,
}

impl LocalUnit {
    fn new(service: Service) -> Self {
        Self { service, phase: Phase::Unknown, failures: 0, last_failure: Time::BEGIN }
    }

    /// Counts a failure, and returns when to try again.
    fn count_failure(&mut self, now: Time) -> Time {
        if self.last_failure + Duration::from_secs(self.service.failure_expiry_s) <= now {
            self.failures = 0;
        }
        let wait = FIRST_RETRY.saturating_mul(1 << self.failures.min(6)).min(MAX_RETRY);
        (self.failures, self.last_failure) = (self.failures.saturating_add(1), now);
        now + wait
    }

    fn fail(&mut self, code: &ResourceProblem, now: Time) {
        let retry = self.count_failure(now);
        self.phase = Phase::Failed { code: code.clone(), retry };
    }

    fn retry_at(&self) -> Option<Time> {
        match &self.phase {
            Phase::Failed { retry, .. } | Phase::Stuck { retry, .. } => Some(*retry),
            _ => None,
        }
    }
}

impl StandbyUnits {
    /// What that node has reported.
    pub(crate) fn of(node: NodeId, ledger: &Ledger, state: &ClusterState) -> Self {
        let reported = ledger.standby_units.iter();
        let reported: BTreeMap<String, StandbyUnit> =
            reported.filter_map(|(name, nodes)| Some((name.clone(), nodes.get(&node)?.clone()))).collect();
        let unit = |(name, seen): (&String, &StandbyUnit)| {
            let unit = LocalUnit::new(state.services.get(name)?.standby()?);
            let phase = if *seen == StandbyUnit::Active { Phase::Running } else { Phase::Unknown };
            Some((name.clone(), LocalUnit { phase, ..unit }))
        };
        Self { units: reported.iter().filter_map(unit).collect(), reported }
    }

    pub(crate) fn reported(&self) -> &BTreeMap<String, StandbyUnit> {
        &self.reported
    }

    /// None of them can run.
    pub(super) fn are_stopped(&self) -> bool {
        self.units.values().all(|unit| unit.phase == Phase::Stopped)
    }

    /// What the other members are to know about a standby unit.
    fn shown(&self, name: &str) -> Option<StandbyUnit> {
        match &self.units.get(name)?.phase {
            Phase::Running => Some(StandbyUnit::Active),
            Phase::Failed { code, .. } | Phase::Stuck { code, .. } => Some(StandbyUnit::Failed(code.clone())),
            Phase::Starting(_) | Phase::Stopping(_) => self.reported.get(name).cloned(),
            Phase::Unknown | Phase::Stopped => None,
        }
    }

    /// The standby unit of that service cannot run on this node, so the unit may start.
    pub(super) fn is_stopped(&self, cx: &GrantContext<'_>, name: &str) -> bool {
        match self.units.get(name) {
            Some(unit) => unit.phase == Phase::Stopped,
            None => cx.state.services.get(name).is_none_or(|service| service.standby_unit.is_none()),
        }
    }

    fn start_standby_unit(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str, now: Time) {
        let Some(service) = cx.state.services.get(name).and_then(Service::standby) else { return };
        let unit = self.units.entry(name.to_owned()).or_insert_with(|| LocalUnit::new(service.clone()));
        match &unit.phase {
            Phase::Unknown | Phase::Stopped => {}
            Phase::Failed { retry, .. } if *retry <= now => {}
            // It is not used again before it has stopped once.
            Phase::Stuck { .. } => return self.stop_standby_unit(cx, out, name, now),
            _ => return,
        }
        let id = out.new_id();
        (unit.phase, unit.service) = (Phase::Starting(id), service.clone());
        out.push(Action::StartStandbyUnit { id, name: name.to_owned(), service });
    }

    fn stop_standby_unit(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str, now: Time) {
        if !self.units.contains_key(name) {
            // This node does not know whether it runs.
            let me = Some(cx.me);
            let comes_here = cx.ledger.holder(name) == me || cx.ledger.target(name) == me;
            let service = cx.state.services.get(name).and_then(Service::standby);
            let Some(service) = service.filter(|_| comes_here) else { return };
            self.units.insert(name.to_owned(), LocalUnit::new(service));
        }
        let Some(unit) = self.units.get_mut(name) else { return };
        match &unit.phase {
            Phase::Stopping(_) | Phase::Stopped => return,
            Phase::Stuck { retry, .. } if *retry > now => return,
            _ => {}
        }
        let id = out.new_id();
        unit.phase = Phase::Stopping(id);
        let service = unit.service.clone();
        out.push(Action::StopStandbyUnit { id, name: name.to_owned(), service });
    }

    /// systemd reports the state of a standby unit.
    pub(crate) fn standby_unit_changed(
        &mut self,
        cx: &GrantContext<'_>,
        name: &str,
        state: UnitState,
        now: Time,
    ) {
        let Some(service) = cx.state.services.get(name).and_then(Service::standby) else { return };
        let is_dead = matches!(state, UnitState::Inactive | UnitState::Failed | UnitState::Missing);
        let Some(unit) = self.units.get_mut(name) else {
            if state == UnitState::Active {
                self.units.insert(name.to_owned(), LocalUnit::new(service));
            }
            return;
        };
        match &mut unit.phase {
            // One that systemd restarts has missed something, too.
            Phase::Running if is_dead || state == UnitState::Died => {
                unit.fail(&ResourceProblem::UnitFailed, now)
            }
            // It was started by something other than sfha.
            Phase::Stopped if state == UnitState::Active => unit.phase = Phase::Unknown,
            Phase::Failed { .. } if state == UnitState::Active => unit.phase = Phase::Running,
            // It has been installed.
            Phase::Failed { code, retry }
                if *code == ResourceProblem::NoSuchUnit && state == UnitState::Inactive =>
            {
                *retry = now;
            }
            _ => {}
        }
    }

    fn report_standby_units(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, names: &BTreeSet<String>) {
        let gone = self.reported.keys().filter(|name| !names.contains(*name));
        for name in names.iter().chain(gone.cloned().collect::<Vec<_>>().iter()) {
            let shown = self.shown(name);
            if self.reported.get(name) == shown.as_ref() {
                continue;
            }
            match shown.clone() {
                Some(shown) => drop(self.reported.insert(name.clone(), shown)),
                None => drop(self.reported.remove(name)),
            }
            cx.send(out, GroupMessage::StandbyUnit { name: name.clone(), state: shown });
        }
    }
}

impl Local {
    /// Starts and stops standby units. Must follow everything in a turn that changes what this node holds.
    pub(super) fn follow_roles(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, now: Time) {
        // One that was removed or replaced by another one is forgotten once it has stopped.
        let StandbyUnits { units, .. } = &mut self.standby_units;
        units.retain(|name, unit| unit.phase != Phase::Stopped || is_configured(cx.state, name, unit));
        let configured = cx.state.services.iter().filter(|(_, service)| service.standby_unit.is_some());
        let names: BTreeSet<String> = configured.map(|(name, _)| name).chain(units.keys()).cloned().collect();
        for name in &names {
            match self.wanted_standby_unit(cx, name) {
                Wanted::Running => {
                    assert!(!self.held.contains(name), "{name} gets both roles on one node");
                    self.standby_units.start_standby_unit(cx, out, name, now);
                }
                Wanted::Stopped => self.standby_units.stop_standby_unit(cx, out, name, now),
                Wanted::AsItIs => {}
            }
        }
        self.standby_units.report_standby_units(cx, out, &names);
    }

    fn wanted_standby_unit(&self, cx: &GrantContext<'_>, name: &str) -> Wanted {
        let me = cx.me;
        let unit = self.standby_units.units.get(name);
        if cx.membership.leaving.has_begun() || unit.is_some_and(|unit| !is_configured(cx.state, name, unit))
        {
            return Wanted::Stopped;
        }
        if cx.state.is_maintained(name) || cx.state.stopped.contains(name) || !cx.grants.may_acquire(cx) {
            return Wanted::AsItIs;
        }
        let is_able = cx.grants.candidates(cx).contains(&me)
            && !self.services.lacks_unit(name)
            && cx.state.allows(name, me);
        let holder = cx.ledger.holder(name);
        if !is_able || self.held.contains(name) || holder == Some(me) {
            return Wanted::Stopped;
        }
        let target = cx.ledger.target(name);
        let has_problem = cx.ledger.problems.contains_key(name);
        let comes_here = target == Some(me) && !cx.ledger.stuck.contains_key(name);
        // The service starts first: its standby units may need it.
        let may_start = cx.ledger.is_active(name) || has_problem || target.is_none();
        // One that runs goes on until the service has ended: it has to receive the last writes.
        if !comes_here && may_start && self.services.is_stopped(name) {
            Wanted::Running
        } else {
            Wanted::AsItIs
        }
    }

    /// Handles the end of an action on a standby unit. Returns false if it was another action.
    pub(crate) fn standby_unit_finished(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        id: ActionId,
        outcome: &Result<(), ResourceProblem>,
        now: Time,
    ) -> bool {
        let is_mine =
            |unit: &LocalUnit| matches!(unit.phase, Phase::Starting(of) | Phase::Stopping(of) if of == id);
        let found = self.standby_units.units.iter_mut().find(|(_, unit)| is_mine(unit));
        let Some((name, unit)) = found else { return false };
        let name = name.clone();
        match (&unit.phase, outcome) {
            (Phase::Starting(_), Ok(())) => unit.phase = Phase::Running,
            (Phase::Starting(_), Err(code)) => unit.fail(code, now),
            (_, Ok(())) => {
                unit.phase = Phase::Stopped;
                out.dirty.mark(&name);
                self.services.block_service(cx, out, &name, false);
            }
            (_, Err(code)) => {
                let retry = unit.count_failure(now);
                unit.phase = Phase::Stuck { code: code.clone(), retry };
                self.services.block_service(cx, out, &name, true);
            }
        }
        true
    }

    pub(crate) fn standby_unit_deadlines(
        &self,
        cx: &GrantContext<'_>,
    ) -> impl Iterator<Item = (Time, &'static str)> {
        self.standby_units.units.iter().filter_map(|(name, unit)| {
            let retry = unit.retry_at()?;
            let is_tried = match self.wanted_standby_unit(cx, name) {
                Wanted::Running => true,
                // A dead one is stopped for certain at once.
                Wanted::Stopped => matches!(unit.phase, Phase::Stuck { .. }),
                Wanted::AsItIs => false,
            };
            is_tried.then_some((retry, "standby-unit"))
        })
    }
}

/// The service still has this standby unit.
fn is_configured(state: &ClusterState, name: &str, unit: &LocalUnit) -> bool {
    let service = state.services.get(name);
    service.is_some_and(|service| service.standby_unit.as_ref() == Some(&unit.service.unit))
}

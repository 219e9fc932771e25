//! What follows when an action on a held resource ends, and when the next one is due.

use std::time::Duration;

use sfha_proto::status::ResourceProblem;

use super::{Fault, Held, Phase};
use crate::agreement::message::{GroupMessage, Outcome};
use crate::cluster::grants::GrantContext;
use crate::cluster::local::Local;
use crate::cluster::outbox::Outbox;
use crate::ids::ActionId;
use crate::time::Time;

/// Time between two attempts to release an address.
const VIP_RELEASE_RETRY: Duration = Duration::from_millis(200);

/// Time between the first two attempts to stop a service. It doubles each time.
const STOP_RETRY: Duration = Duration::from_secs(1);

/// Longest time between two attempts to stop a service.
const MAX_STOP_RETRY: Duration = Duration::from_secs(60);

impl Held {
    fn release_failed(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        name: &str,
        code: &ResourceProblem,
        now: Time,
    ) {
        let Some(hold) = self.resources.get_mut(name) else { return };
        let is_vip = hold.is_vip();
        let Phase::Releasing { id, retry, tries, .. } = &mut hold.phase else { return };
        let wait = if is_vip {
            VIP_RELEASE_RETRY
        } else {
            STOP_RETRY.saturating_mul(1 << (*tries).min(6)).min(MAX_STOP_RETRY)
        };
        (*id, *retry, *tries) = (None, now + wait, tries.saturating_add(1));
        if !is_vip {
            let outcome = Outcome::Stuck(code.clone());
            cx.send(out, GroupMessage::Report { name: name.to_owned(), outcome });
        }
    }
}

impl Local {
    /// Handles the end of an action on a held resource. Returns false if it was another action.
    pub(crate) fn holding_finished(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        id: ActionId,
        outcome: &Result<(), ResourceProblem>,
        now: Time,
    ) -> bool {
        for (name, hold) in &mut self.held.resources {
            let is_vip = hold.is_vip();
            if let Phase::Releasing { certain, acquiring, .. } = &mut hold.phase
                && *acquiring == Some(id)
            {
                (*certain, *acquiring) = (is_vip.then(|| now + cx.state.timing().daemon_lost_delay()), None);
                let name = name.clone();
                out.dirty.mark(&name);
                return true;
            }
        }
        let found = self.held.iter().find_map(|(name, hold)| match &hold.phase {
            Phase::Acquiring(own) if *own == id => Some((name.clone(), true)),
            Phase::Releasing { id: Some(own), .. } if *own == id => Some((name.clone(), false)),
            _ => None,
        });
        let Some((name, acquiring)) = found else {
            return self.stray_stopped(cx, out, id, outcome.is_ok(), now)
                || self.probe_finished(out, id, outcome.is_ok(), now);
        };
        out.dirty.mark(&name);
        match (acquiring, outcome) {
            (true, Ok(())) => {
                if let Some(hold) = self.held.resources.get_mut(&name) {
                    hold.phase = Phase::Active;
                }
                self.unit_runs(cx, out, &name, true);
                self.handovers.report_active(out, name);
            }
            (true, Err(_)) if self.leases.is_over(&name) => self.held.release(cx, out, &name, None, now),
            (true, Err(ResourceProblem::StartTimedOut)) if self.replication.excuse_timeout(&name) => {
                self.held.release(cx, out, &name, None, now)
            }
            (true, Err(code)) => {
                let next = self.count_failure(cx, &name, Some(now));
                if self.held.get(&name).is_some_and(|hold| !hold.is_vip()) {
                    self.services.report_failed(cx, out, &name, code);
                }
                self.held.release(cx, out, &name, Some(Fault { code: code.clone(), next }), now);
            }
            (false, Ok(())) => {
                self.unit_runs(cx, out, &name, false);
                self.released(cx, out, &name);
            }
            (false, Err(code)) => self.held.release_failed(cx, out, &name, code, now),
        }
        true
    }

    pub(crate) fn holding_deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> {
        let acquire = self.held.next_acquire.map(|at| (at, "strayed"));
        let held = self.held.iter().filter_map(|(name, hold)| match &hold.phase {
            Phase::Releasing { id: None, retry, certain, .. } => {
                Some((certain.map_or(*retry, |certain| certain.min(*retry)), "release-retry"))
            }
            Phase::Releasing { certain, .. } => certain.map(|certain| (certain, "lease-over")),
            Phase::Acquiring(_) | Phase::Active | Phase::Failed(_) => {
                self.must_release_at(name).map(|at| (at, "stop"))
            }
        });
        held.chain(acquire).chain(self.held.moving.values().map(|until| (*until, "next-holder")))
    }
}

//! Units that run on this node although it does not hold their service.

use std::collections::BTreeSet;
use std::time::Duration;

use super::StrayStop;
use crate::action::Action;
use crate::cluster::grants::GrantContext;
use crate::cluster::local::Local;
use crate::cluster::outbox::Outbox;
use crate::config::resources::Elsewhere;
use crate::event::UnitState;
use crate::ids::ActionId;
use crate::time::Time;

/// Time between two attempts to stop a unit that was started outside sfha.
const STRAY_STOP_RETRY: Duration = Duration::from_secs(10);

impl Local {
    /// Reports units that run here and should not, and stops them if configured.
    pub(crate) fn stop_strays(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        names: &BTreeSet<String>,
        now: Time,
    ) {
        let is_stray = |name: &&String| {
            let active = self.services.units.get(*name) == Some(&UnitState::Active);
            // It is one until its stop is proven.
            let may_run = self.services.findings.is_found(name) || self.services.is_stopping_stray(name);
            (active || may_run)
                && !cx.state.is_database(name)
                && !self.held.contains(name)
                && !self.is_about_to_start(cx, name)
        };
        let unchecked = self.services.strays.iter().filter(|name| !names.contains(*name));
        let strays: BTreeSet<String> = names.iter().filter(is_stray).chain(unchecked).cloned().collect();
        for name in strays.symmetric_difference(&self.services.strays.clone()) {
            cx.send(out, self.services.findings.message(name, strays.contains(name)));
        }
        self.services.stray_stops.retain(|name, stop| stop.id.is_some() || strays.contains(name));
        self.services.strays.clone_from(&strays);
        for name in strays {
            let waits = |stop: &StrayStop| stop.id.is_some() || stop.retry > now;
            let Some(service) = cx.state.services.get(&name).cloned() else { continue };
            let stops = service.elsewhere == Elsewhere::Stop && !cx.state.is_maintained(&name);
            if !stops || self.services.stray_stops.get(&name).is_some_and(waits) {
                continue;
            }
            let id = out.new_id();
            self.services.stray_stops.insert(name.clone(), StrayStop { id: Some(id), retry: now });
            out.push(Action::StopService { id, name, service });
        }
    }

    fn is_about_to_start(&self, cx: &GrantContext<'_>, name: &str) -> bool {
        self.services.may_start(cx, name)
            && self.may_be_taken(cx, name)
            && self.dependencies_are_active(cx, name)
    }

    /// Handles the end of an attempt to stop a stray unit. Returns false if it was another action.
    pub(crate) fn stray_stopped(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        id: ActionId,
        done: bool,
        now: Time,
    ) -> bool {
        let found = self.services.stray_stops.iter_mut().find(|(_, stop)| stop.id == Some(id));
        let Some((name, stop)) = found else { return false };
        (stop.id, stop.retry) = (None, now + STRAY_STOP_RETRY);
        let name = name.clone();
        out.dirty.mark(&name);
        if done {
            self.unit_runs(cx, out, &name, false);
        } else if cx.state.services.contains_key(&name) {
            self.services.findings.stop_failed(&name);
        }
        true
    }
}

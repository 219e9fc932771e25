//! Decides whether a service that keeps failing should move to another node.
//! A move interrupts the service's whole group.

use std::time::Duration;

use sfha_proto::readiness::Obstacle;

use crate::cluster::grants::GrantContext;
use crate::cluster::local::Local;
use crate::config::resources::Service;
use crate::time::Time;

/// A service has proven itself once it has run for its start timeout plus this time. The start timeout is added because
/// a restarting container, or a check that never passes, only counts as a failure after it.
const PROVING_TIME: Duration = Duration::from_secs(120);

/// Marks a service whose failures are blamed on the service itself, not on its node, until it has proven itself.
#[derive(Debug, Clone, Default)]
pub(super) struct Suspicion {
    runs_since: Option<Time>,
}

impl Local {
    /// Puts a service under suspicion if this node is the primary of its volume. Called when an operator stops or
    /// restarts the service: its files may have changed, and replication would carry a mistake to every node.
    pub(crate) fn suspect_change(&mut self, cx: &GrantContext<'_>, name: &str) {
        let record = cx.state.files_of(name).volume.and_then(|volume| cx.state.copies.get(&volume));
        if record.is_some_and(|it| it.primary == cx.me) {
            self.services.suspicions.insert(name.to_owned(), Suspicion::default());
        }
    }

    /// Begins, updates or ends the suspicion of a service. Must be called before the failures of a turn are counted.
    pub(super) fn follow_suspicion(&mut self, cx: &GrantContext<'_>, name: &str, now: Time) {
        if cx.state.stopped.contains(name) {
            return self.suspect_change(cx, name);
        }
        let Some(suspicion) = self.services.suspicions.get_mut(name) else { return };
        let ran = suspicion.runs_since.map(|since| now.since(since));
        suspicion.runs_since = self.held.runs_here(name).then(|| suspicion.runs_since.unwrap_or(now));
        let is_proven = |it: &Service| ran >= Some(Duration::from_millis(it.start_timeout_ms) + PROVING_TIME);
        let has_left = cx.ledger.holder(name).is_some_and(|node| node != cx.me);
        if has_left || cx.state.services.get(name).is_none_or(is_proven) {
            self.services.suspicions.remove(name);
        }
    }

    /// Whether a service that has used up its restarts leaves this node.
    pub(super) fn must_leave(&mut self, cx: &GrantContext<'_>, name: &str, service: &Service) -> bool {
        let has_copies = cx.state.files_of(name).volume.is_some();
        let lack = self.conditions.own().lacks.get(name);
        if service.is_database() || (has_copies && lack.is_some_and(|it| it.0 == Obstacle::NoDocker)) {
            return true;
        }
        let disturbs = self.would_disturb(cx, name);
        if disturbs && has_failed_elsewhere(cx, name) {
            self.services.suspicions.entry(name.to_owned()).or_default();
        }
        // In config.yml, a replicated service has always moved without `critical` and `restarts`.
        let moves = service.critical || (has_copies && (service.restarts == 0 || !disturbs));
        moves && !self.services.suspicions.contains_key(name)
    }

    /// Whether a move would interrupt another service of the group: one that works here, is not ordered with this
    /// service, and does not merely support other resources.
    fn would_disturb(&self, cx: &GrantContext<'_>, name: &str) -> bool {
        let order = cx.state.order();
        let ordered = order.ordered_with(name);
        let works = |other: &String| self.held.runs_here(other) && !self.services.is_unhealthy(cx, other);
        order
            .group_of(name)
            .iter()
            .any(|it| works(it) && order.thens(it).is_empty() && !ordered.contains(it.as_str()))
    }
}

/// Whether there are other nodes that could take the service's group now, and the service has failed on all of them.
fn has_failed_elsewhere(cx: &GrantContext<'_>, name: &str) -> bool {
    let group = cx.state.order().group_of(name);
    let others = cx.state.nodes.keys().filter(|node| **node != cx.me && cx.ledger.ranks().contains(**node));
    let mut others = others.filter(|node| group.iter().all(|it| cx.state.allows(it, **node))).peekable();
    others.peek().is_some() && others.all(|node| cx.ledger.is_unable(name, *node))
}

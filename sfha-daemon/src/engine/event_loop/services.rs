//! What the event loop derives from the configured services: the units to watch and the health checks to run.

use std::collections::BTreeMap;

use sfha_core::config::resources::Service;
use sfha_core::{ActionId, Cluster, ClusterState, Event};
use tokio::sync::watch;

use crate::actuators::probes::Wanted;

/// Counts the starts of each service: its health checks begin anew with every start.
#[derive(Default)]
pub(super) struct ServiceStarts {
    in_progress: BTreeMap<ActionId, String>,
    finished: BTreeMap<String, u64>,
}

impl ServiceStarts {
    pub fn begin(&mut self, id: ActionId, service: String) {
        self.in_progress.insert(id, service);
    }

    /// Counts a start when it has succeeded.
    pub fn observe(&mut self, event: &Event) {
        if let Event::Batch { events } = event {
            events.iter().for_each(|event| self.observe(event));
        }
        if let Event::ActionFinished { id, outcome } = event
            && let Some(name) = self.in_progress.remove(id)
            && outcome.is_ok()
        {
            *self.finished.entry(name).or_default() += 1;
        }
    }

    /// The health checks that this node has to run.
    pub fn checks(&self, core: &Cluster) -> BTreeMap<String, Wanted> {
        let wanted = |name: String| {
            let check = core.state().checks.get(&name)?.clone();
            let starts = check.service.as_ref().and_then(|service| self.finished.get(service));
            Some((name, Wanted { starts: starts.copied().unwrap_or_default(), check }))
        };
        core.local_checks().into_iter().filter_map(wanted).collect()
    }
}

/// Sets the units to watch to this one of every service.
pub(super) fn watch_units(
    units: &watch::Sender<BTreeMap<String, String>>,
    state: &ClusterState,
    unit: fn(&Service) -> Option<&String>,
) {
    let wanted = || state.services.iter().filter_map(|(name, service)| Some((name, unit(service)?)));
    units.send_if_modified(|old| {
        let mut pairs = wanted().zip(&*old);
        let same = pairs.all(|((name, unit), (watched, known))| name == watched && unit == known);
        let changed = !same || wanted().count() != old.len();
        if changed {
            *old = wanted().map(|(name, unit)| (name.clone(), unit.clone())).collect();
        }
        changed
    });
}

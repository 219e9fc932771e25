//! Tells the [safekeeping](super::super::safekeeping) which Docker volumes belong to containers that wait.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::super::standing::Standing;
use super::super::{data, safekeeping};
use super::Run;
use super::launch::Slot;

/// The pause between two looks at volumes that are still awaited. It also limits the warnings about a full volume.
const INTERVAL: Duration = Duration::from_secs(10);

/// The last task of the safekeeping. A start never waits for it.
pub struct Keeping {
    /// Whether each replicated folder is awaited.
    volumes: BTreeMap<String, bool>,
    begun: Instant,
    task: JoinHandle<()>,
}

impl Run<'_> {
    /// The replicated folders of the Docker volumes of the services whose slot `counts`.
    fn volumes_of(&self, counts: impl Fn(&Slot) -> bool) -> BTreeSet<String> {
        let services = self.slots.iter().filter(|(_, slot)| counts(slot));
        let volumes = |(it, _): (&String, _)| {
            data::replicated_volumes(&self.prepared.model, it, &self.settings.replicated)
        };
        services.flat_map(volumes).collect()
    }

    /// Comes before each start, so that no container meets a volume that a prune has emptied.
    pub(super) async fn refill_volumes(&self) {
        for folder in self.volumes_of(|it| matches!(it, Slot::Waiting(..))) {
            safekeeping::refill(&folder).await;
        }
    }

    /// A service that is only pending starts within moments. A volume that another container has is in use.
    pub(super) fn keep_volumes(&mut self) {
        let waiting = self.volumes_of(|it| matches!(it, Slot::Waiting(why, _) if *why != Standing::Pending));
        let others = self.volumes_of(|it| !matches!(it, Slot::Waiting(..)));
        let mut volumes = BTreeMap::from_iter(waiting.into_iter().map(|it| (it, true)));
        volumes.extend(others.into_iter().map(|it| (it, false)));
        let is_due = |last: &Keeping| {
            let is_repeated = volumes.values().any(|it| *it) && last.begun.elapsed() >= INTERVAL;
            last.task.is_finished() && (last.volumes != volumes || is_repeated)
        };
        if self.keeping.as_ref().is_none_or(is_due) {
            let all = volumes.clone();
            let task = tokio::spawn(async move {
                for (folder, is_awaited) in all {
                    safekeeping::follow(&folder, is_awaited).await;
                }
            });
            self.keeping = Some(Keeping { volumes, begun: Instant::now(), task });
        }
    }
}

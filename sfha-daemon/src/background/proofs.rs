//! Notes when each service last ran well on this node, and forgets that once the service has another version.
//! Also notes which services have failed a drill here since.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sfha_core::agreement::condition::Proof;
use sfha_core::operation::FailedTrials;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::actuators::compose::{Project, Version, Versions};
use crate::clock::{self, unix_now};
use crate::engine::event_loop::CoreHandle;
use crate::storage::paths::Paths;
use crate::storage::remembered;

const INTERVAL: Duration = Duration::from_secs(1);

/// How long a service must run well to count as proven.
/// An application that lacks something often ends in its first seconds.
const PROVING_TIME: Duration = Duration::from_secs(10);

/// How often the proof of a running service is renewed, in seconds.
/// Each renewal is written to disk, and sent to all nodes.
const RENEWAL_S: i64 = 3600;

#[derive(Default, PartialEq)]
pub struct Proofs {
    pub by_service: BTreeMap<String, Proof>,
    pub failed_drills: BTreeSet<String>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Run {
    at: i64,
    unit: String,
    version: Option<Version>,
    #[serde(skip)]
    lasts: bool,
}

/// Keeps the proofs up to date until the event loop has ended. `wanted` has the versions that other nodes run.
pub async fn keep(
    core: CoreHandle,
    paths: Paths,
    mut wanted: watch::Receiver<Versions>,
    proofs: watch::Sender<Proofs>,
) {
    let mut runs: BTreeMap<String, Run> = remembered::load_aside(paths.proofs()).await;
    let mut failed: FailedTrials = remembered::load_aside(paths.failed_drills()).await;
    let (mut well_since, mut statuses) = (BTreeMap::<String, Instant>::new(), core.watch_status());
    loop {
        let (status, now) = (statuses.borrow_and_update().clone(), unix_now());
        let (state, failed_before) = (core.state(), failed.clone());
        if let Some(name) = failed.note(&status) {
            runs.remove(name);
            well_since.remove(name);
        }
        runs.retain(|name, run| {
            let is_outdated = run
                .version
                .as_ref()
                .zip(wanted.borrow().get(name))
                .is_some_and(|(own, other)| !own.is_same(other));
            state.services.get(name).is_some_and(|it| it.unit == run.unit) && !is_outdated
        });
        let well = status
            .services
            .iter()
            .filter(|it| it.holder.as_ref() == Some(&status.node) && status.works_on(&it.name).is_some());
        well_since = well
            .map(|it| (it.name.clone(), well_since.get(&it.name).copied().unwrap_or_else(Instant::now)))
            .collect();
        for (name, run) in runs.iter_mut().filter(|(_, it)| it.lasts) {
            run.lasts = well_since.contains_key(name);
            if !run.lasts || now / RENEWAL_S != run.at / RENEWAL_S {
                run.at = now;
            }
        }
        let mut is_proving = false;
        for (name, since) in &well_since {
            let Some(service) =
                state.services.get(name).filter(|_| runs.get(name).is_none_or(|it| !it.lasts))
            else {
                continue;
            };
            is_proving = true;
            if since.elapsed() >= PROVING_TIME {
                runs.extend(prove(&service.unit, now).await.map(|run| (name.clone(), run)));
            }
        }
        failed.services.retain(|name| state.services.contains_key(name) && !runs.contains_key(name));
        let by_service =
            runs.iter().map(|(name, it)| (name.clone(), Proof { at: it.at, lasts: it.lasts })).collect();
        let found = Proofs { by_service, failed_drills: failed.services.clone() };
        if proofs.send_if_modified(|it| std::mem::replace(it, found) != *it) {
            remembered::save_aside(paths.proofs(), runs.clone()).await;
        }
        if failed != failed_before {
            remembered::save_aside(paths.failed_drills(), failed.clone()).await;
        }
        tokio::select! {
            changed = statuses.changed() => if changed.is_err() { return },
            Ok(()) = wanted.changed() => {}
            () = clock::pause(if is_proving { INTERVAL } else { 60 * INTERVAL }) => {}
        }
        // Let changes accumulate: a takeover changes the status many times.
        tokio::time::sleep(INTERVAL / 5).await;
    }
}

/// Returns the record of a good run of this unit. For a project, it is `None` until Docker's health checks have passed.
async fn prove(unit: &str, at: i64) -> Option<Run> {
    let version = match Project::of(unit) {
        Some(project) if project.is_healthy().await => Some(project.running_version()?),
        Some(_) => return None,
        None => None,
    };
    Some(Run { at, unit: unit.to_owned(), version, lasts: true })
}

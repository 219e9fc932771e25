//! Keeps systemd from stopping the units of services at shutdown before the daemon has done so, in their order.
//!
//! ```text
//!   shutdown:  sfha.service ─▶ sfha-order-HASH.service ─▶ the units of all services, and what they are ordered after
//! ```
//!
//! The unit in between is transient, so systemd need not reload. It cannot be changed: other services get a new one.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Duration;

use sfha_core::config::docker::UNIT as DOCKER_SERVICE;
use sfha_core::config::resources::Service;
use tokio::sync::watch;
use tracing::warn;

use crate::engine::event_loop::CoreHandle;
use crate::error::describe;
use crate::io::docker;
use crate::io::systemd::{Systemd, SystemdError};

const PREFIX: &str = "sfha-order-";

/// Stands in for a timer, which stops after it. systemd remembers when a timer was last started for as long as another
/// unit names it, and at the next start runs the job that was due since, although another node has run it.
const TIMERS: &str = "timers.target";

const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// How often the units that use Docker are looked for, while it is a service. Its owner may add one at any time.
const DOCKER_INTERVAL: Duration = Duration::from_secs(30);

/// A unit and what stops with it, each with its `After=`.
type Parts = Vec<(String, Vec<String>)>;

/// By the unit of a service, as it was when the service was added or the daemon started.
type Inspected = BTreeMap<String, Parts>;

/// Runs until the event loop has ended. Reports to `done` the units that may start.
pub async fn order_units(systemd: Systemd, core: CoreHandle, done: watch::Sender<BTreeSet<String>>) {
    let mut states = core.watch_state();
    let (mut ordered, mut known) = (None, Inspected::new());
    loop {
        let units: BTreeSet<String> =
            states.borrow_and_update().services.values().flat_map(Service::units).cloned().collect();
        let has_docker = units.contains(DOCKER_SERVICE);
        if has_docker || ordered.as_ref() != Some(&units) {
            known.remove(DOCKER_SERVICE);
            let outcome = order(&systemd, &units, &mut known).await;
            // After a failure too: a service that runs matters more than its order at shutdown.
            done.send_replace(units.clone());
            if let Err(error) = outcome {
                warn!(error = describe(&error), "cannot set the order in which services stop at shutdown");
                tokio::time::sleep(RETRY_INTERVAL).await;
                continue;
            }
            ordered = Some(units);
        }
        tokio::select! {
            changed = states.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(DOCKER_INTERVAL), if has_docker => {}
        }
    }
}

async fn order(
    systemd: &Systemd,
    units: &BTreeSet<String>,
    known: &mut Inspected,
) -> Result<(), SystemdError> {
    let units = orderable(systemd, units, known).await?;
    let mut hasher = DefaultHasher::new();
    units.hash(&mut hasher);
    let name = format!("{PREFIX}{:016x}.service", hasher.finish());
    if !units.is_empty() {
        systemd.order_before_daemon(&name, units.into_iter().collect()).await?;
    }
    for old in systemd.running_units(&format!("{PREFIX}*")).await? {
        if old != name {
            systemd.stop(&old).await?;
        }
    }
    Ok(())
}

/// These units, what stops with them and what they need, except those that are ordered after the daemon: that would be a
/// cycle, which systemd breaks by dropping any of its jobs.
async fn orderable(
    systemd: &Systemd,
    units: &BTreeSet<String>,
    known: &mut Inspected,
) -> Result<BTreeSet<String>, SystemdError> {
    known.retain(|unit, _| units.contains(unit));
    let mut all = BTreeSet::new();
    if units.is_empty() {
        return Ok(all);
    }
    let later = systemd.daemon_and_later_units().await?;
    let is_timer = |unit: &String| unit.ends_with(".timer");
    let mut are_timers_later = later.contains(TIMERS);
    for unit in units {
        if !known.contains_key(unit) {
            known.insert(unit.clone(), inspect(systemd, unit).await?);
        }
        for (part, earlier) in known[unit].clone() {
            if !later.contains(&part) && !earlier.iter().any(|other| later.contains(other)) {
                // The daemon's stop of a unit ignores systemd's order, and so does all that would wait for that stop.
                all.extend(earlier.into_iter().filter(|it| !is_timer(it)).chain([part]));
                continue;
            }
            // `later` lacks a timer that was not loaded.
            are_timers_later |= is_timer(&part);
            if part == *unit {
                warn!(
                    unit,
                    "ordered after sfha.service: at shutdown, systemd stops this unit before sfha can"
                );
            }
        }
    }
    for timer in all.extract_if(.., is_timer).collect::<Vec<_>>() {
        if are_timers_later {
            warn!(
                unit = timer,
                "another timer is ordered after sfha.service: at shutdown, systemd stops this one before sfha can"
            );
        } else {
            all.insert(TIMERS.to_owned());
        }
    }
    Ok(all)
}

async fn inspect(systemd: &Systemd, unit: &str) -> Result<Parts, SystemdError> {
    let (mut parts, mut others) = (Parts::new(), systemd.triggered(unit).await?);
    if unit == DOCKER_SERVICE {
        // Such a unit may run `docker compose down` as it stops. The next holder would then lack its containers.
        others.extend(
            systemd
                .later_units(docker::UNIT)
                .await?
                .into_iter()
                .chain(systemd.wanted_by(docker::UNIT).await?),
        );
        others.retain(|it| it.ends_with(".service") && !it.starts_with("sfha"));
    }
    for part in systemd.parts(unit).await?.into_iter().map(|part| part.unit).chain(others) {
        let earlier = systemd.earlier_units(&part).await?;
        parts.push((part, earlier));
    }
    Ok(parts)
}

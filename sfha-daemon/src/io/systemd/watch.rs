//! Reports every state change of units, from signals and without polling.
//!
//! The signals have a D-Bus connection of their own, on which no calls are made: while a call waits for its reply the
//! signals are not read, and a zbus connection with one full stream reads no replies either.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::num::NonZeroUsize;
use std::time::Duration;

use futures_util::StreamExt as _;
use sfha_core::UnitState;
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::watch;
use tracing::{debug, warn};
use zbus::proxy::CacheProperties;
use zbus::{MatchRule, MessageStream, Variant};
use zbus_systemd::systemd1::ManagerProxy;

use super::properties::UNITS;
use super::{Run, SERVICE, Systemd, Unit};

/// The interface that all unit objects have.
const UNIT_INTERFACE: &str = "org.freedesktop.systemd1.Unit";

/// So many signals are taken together.
const MAX_SIGNALS: NonZeroUsize = NonZeroUsize::new(1024).unwrap();

/// Pause before connecting to the bus again.
const RECONNECT_DELAY: Duration = Duration::from_secs(1);

fn state_of(unit: &Unit) -> UnitState {
    let state = match unit.active.as_str() {
        "active" | "reloading" | "refreshing" => UnitState::Active,
        "inactive" if unit.is_done => UnitState::Done,
        "inactive" => UnitState::Inactive,
        "failed" => UnitState::Failed,
        _ => UnitState::Changing,
    };
    match (state, unit.load.as_str()) {
        (UnitState::Inactive | UnitState::Failed, "not-found" | "masked" | "bad-setting" | "error") => {
            UnitState::Missing
        }
        (state, _) => state,
    }
}

/// The last run of a unit that was seen, to count the runs after which systemd restarts the unit.
#[derive(Debug, Default)]
struct LastRun {
    run: Run,
    /// Its end was counted.
    counted: bool,
}

impl LastRun {
    /// Returns how many runs have ended since the last call. A restart can be too quick (`RestartSec=0`) to be seen as
    /// such: then only the next run and systemd's counter show it.
    fn deaths(&mut self, now: Run) -> usize {
        let mut deaths = 0;
        if now.id != self.run.id {
            let known = !self.run.id.is_empty() && !self.counted;
            deaths += usize::from(known && now.restarts > self.run.restarts);
            *self = Self { run: now.clone(), counted: false };
        }
        if now.awaits_restart && !self.counted {
            self.counted = true;
            deaths += 1;
        }
        deaths
    }
}

/// Reports the state of the units in `wanted` (name → unit): once at first, then after every change. Ends when the
/// sender of `wanted` is dropped.
///
/// The state is read when the signal arrives, not taken from the signal: after a quick restart, an outdated
/// "inactive" could otherwise be reported after the restart's result.
pub async fn watch_units(
    systemd: Systemd,
    mut wanted: watch::Receiver<BTreeMap<String, String>>,
    report: impl Fn(String, UnitState),
) {
    let mut runs = BTreeMap::new();
    loop {
        // Without units to watch, no connection is needed.
        if wanted.wait_for(|wanted| !wanted.is_empty()).await.is_err() {
            return;
        }
        let mut watcher =
            Watcher { systemd: &systemd, report: &report, units: BTreeMap::new(), runs: &mut runs };
        match watcher.run(&mut wanted).await {
            Ok(()) => return,
            Err(failure) => warn!(%failure, "cannot watch units, retrying"),
        }
        tokio::time::sleep(RECONNECT_DELAY).await;
    }
}

struct Watcher<'a, T> {
    systemd: &'a Systemd,
    report: &'a T,
    /// Unit and object path of every unit read so far, by name.
    units: BTreeMap<String, (String, String)>,
    /// The last run of each service unit, by name.
    runs: &'a mut BTreeMap<String, LastRun>,
}

impl<T: Fn(String, UnitState)> Watcher<'_, T> {
    /// Returns `Ok` when the sender of `wanted` is dropped.
    async fn run(&mut self, wanted: &mut watch::Receiver<BTreeMap<String, String>>) -> Result<(), Failure> {
        let failed = |error: zbus::Error| failure(&error);
        let connection = zbus::Connection::system().await.map_err(failed)?;
        let manager = ManagerProxy::builder(&connection)
            .cache_properties(CacheProperties::No)
            .build()
            .await
            .map_err(failed)?;
        let mut restarts = manager.inner().receive_owner_changed().await.map_err(failed)?;
        let mut reloads = manager.receive_reloading().await.map_err(failed)?;
        let rule = MatchRule::builder()
            .msg_type(zbus::message::Type::Signal)
            .sender("org.freedesktop.systemd1")
            .interface("org.freedesktop.DBus.Properties")
            .member("PropertiesChanged")
            .path_namespace(UNITS)
            .arg(0, UNIT_INTERFACE)
            .build()
            .map_err(failed)?;
        let changes =
            MessageStream::for_match_rule(rule, &connection, Some(MAX_SIGNALS)).await.map_err(failed)?;
        let mut changes = changes.ready_chunks(MAX_SIGNALS.get());
        manager.subscribe().await.map_err(failed)?;
        // Subscribe before reading, so that no change is missed.
        let units = wanted.borrow_and_update().clone();
        self.read_all(&units).await?;
        loop {
            tokio::select! {
                change = changes.next() => match change {
                    Some(signals) => self.read_changed(signals).await?,
                    None => return Err(failure(&"the bus connection closed")),
                },
                reload = reloads.next() => {
                    // Emitted twice: when the reload starts and when it is done.
                    let done = reload.is_some_and(|it| it.args().is_ok_and(|args| !args.active));
                    if done {
                        let units = wanted.borrow().clone();
                        self.read_all(&units).await?;
                    }
                }
                // After re-executing itself, systemd may have lost its subscribers.
                restarted = restarts.next() => match restarted {
                    Some(Some(_)) => {
                        // It refuses if it has kept them.
                        let _ = manager.subscribe().await;
                        let units = wanted.borrow().clone();
                        self.read_all(&units).await?;
                    }
                    Some(None) => {}
                    None => return Err(failure(&"the bus connection closed")),
                },
                changed = wanted.changed() => {
                    if changed.is_err() {
                        return Ok(());
                    }
                    let units = wanted.borrow_and_update().clone();
                    self.read_new(&units).await?;
                }
            }
        }
    }

    /// Reads all units again.
    async fn read_all(&mut self, wanted: &BTreeMap<String, String>) -> Result<(), Failure> {
        self.units.clear();
        self.read_new(wanted).await
    }

    /// Reads the units that have not been read yet.
    async fn read_new(&mut self, wanted: &BTreeMap<String, String>) -> Result<(), Failure> {
        self.units.retain(|name, (unit, _)| wanted.get(name) == Some(unit));
        for (name, unit) in wanted {
            if !self.units.contains_key(name) {
                self.read(name.clone(), unit.clone()).await?;
            }
        }
        Ok(())
    }

    async fn read(&mut self, name: String, unit: String) -> Result<(), Failure> {
        let (path, now) = self.systemd.unit_with_path(&unit).await.map_err(|error| failure(&error))?;
        let state = state_of(&now);
        // A unit that waits for its automatic restart is "activating", like one that starts for the first time.
        if matches!(state, UnitState::Active | UnitState::Changing) && unit.ends_with(SERVICE) {
            let run = self.systemd.last_run(&unit, &path).await.map_err(|error| failure(&error))?;
            for _ in 0..self.runs.entry(name.clone()).or_default().deaths(run) {
                debug!(service = name, "unit died, systemd restarts it");
                (self.report)(name.clone(), UnitState::Died);
            }
        }
        self.units.insert(name.clone(), (unit, path));
        debug!(service = name, ?state, "unit state");
        (self.report)(name, state);
        Ok(())
    }

    /// A start or stop sends several signals. Those that have queued up cost one reading.
    async fn read_changed(&mut self, signals: Vec<zbus::Result<zbus::Message>>) -> Result<(), Failure> {
        let mut changed = BTreeSet::new();
        for signal in signals {
            let signal = signal.map_err(|error| failure(&error))?;
            let header = signal.header();
            let Some(path) = header.path() else { continue };
            for (name, (unit, _)) in self.units.iter().filter(|(_, (_, it))| it == path.as_str()) {
                let entry = (name.clone(), unit.clone());
                if !changed.contains(&entry) && has_active_state(&signal) {
                    changed.insert(entry);
                }
            }
        }
        for (name, unit) in changed {
            self.read(name, unit).await?;
        }
        Ok(())
    }
}

fn has_active_state(signal: &zbus::Message) -> bool {
    let body = signal.body();
    let changes = body.deserialize::<(&str, HashMap<&str, Variant<'_>>, Vec<&str>)>();
    changes.is_ok_and(|(_, properties, _)| properties.contains_key("ActiveState"))
}

fn failure(cause: &dyn std::fmt::Display) -> Failure {
    Failure::new(ErrorCode::Internal).with("what", "systemd").with("cause", cause.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_states_are_mapped() {
        for (load, active, state) in [
            ("loaded", "active", UnitState::Active),
            ("loaded", "reloading", UnitState::Active),
            ("loaded", "inactive", UnitState::Inactive),
            ("loaded", "failed", UnitState::Failed),
            ("loaded", "activating", UnitState::Changing),
            ("loaded", "deactivating", UnitState::Changing),
            ("loaded", "unknown", UnitState::Changing),
            ("not-found", "inactive", UnitState::Missing),
            ("masked", "inactive", UnitState::Missing),
            ("bad-setting", "failed", UnitState::Missing),
            // Its unit file was removed while it runs.
            ("not-found", "active", UnitState::Active),
        ] {
            let unit = Unit { load: load.to_owned(), active: active.to_owned(), is_done: false };
            assert_eq!(state_of(&unit), state, "{load}, {active}");
        }
        let done = |active: &str| Unit { load: "loaded".into(), active: active.into(), is_done: true };
        assert_eq!(state_of(&done("inactive")), UnitState::Done);
        assert_eq!(state_of(&done("failed")), UnitState::Failed);
    }

    #[test]
    fn every_run_after_which_systemd_restarts_a_unit_is_counted_once() {
        let run = |id: u8, restarts, awaits_restart| Run { id: vec![id], restarts, awaits_restart };
        let mut last = LastRun::default();
        for (now, deaths) in [
            (run(1, 0, false), 0),
            (run(1, 0, true), 1),
            (run(1, 0, true), 0),
            // systemd 252 counts a restart before the new run begins.
            (run(1, 1, true), 0),
            (run(2, 1, false), 0),
            // Restarted between two readings.
            (run(3, 2, false), 1),
            (run(4, 3, true), 2),
            // Started by sfha or an operator, which resets the counter.
            (run(5, 0, false), 0),
            (run(6, 0, false), 0),
            (run(7, 1, false), 1),
        ] {
            assert_eq!(last.deaths(now.clone()), deaths, "{now:?}");
        }
    }
}

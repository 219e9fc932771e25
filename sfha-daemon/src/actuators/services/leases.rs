//! The leases of this node's services. `sfha-guard` ends a service whose lease is no longer renewed.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use sfha_core::Event;
use sfha_core::config::resources::Service;
use sfha_core::timing::MAX_RENEWAL_DELAY;
use sfha_guard::table::{Leased, Table};
use tokio::sync::mpsc;
use tracing::{info, warn};

use crate::clock::since_boot;
use crate::error::describe;
use crate::io::systemd::{GUARD, Systemd};
use crate::lock::lock;

/// How much longer leases are on the only node of a cluster, whose services may outlast any pause of the daemon.
const SINGLE_NODE_EXTENSION: Duration = Duration::from_secs(24 * 3600);

const _: () = assert!(sfha_guard::table::MAX_LEASES > sfha_core::config::resources::MAX_SERVICES);

/// The leases, and what was reported about them to the core.
#[derive(Debug, Clone)]
pub struct Leases(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    table: Option<Table>,
    /// How often all leases were ended.
    ends: AtomicU64,
    reported: Mutex<Reported>,
    guard_wanted: AtomicBool,
    alone: AtomicBool,
    events: mpsc::UnboundedSender<Event>,
}

#[derive(Debug, Default)]
struct Reported {
    guard_runs: bool,
    /// The services that the guard can end, and the lengths of their leases in milliseconds.
    guarded: BTreeMap<String, u64>,
}

impl Leases {
    /// Opens the table. Without it, services run without leases.
    pub fn open(path: &Path, events: mpsc::UnboundedSender<Event>) -> Self {
        let table = Table::create(path)
            .inspect_err(|error| warn!(%error, path = %path.display(), "services have no leases"))
            .ok();
        Self(Arc::new(Inner {
            table,
            ends: AtomicU64::new(0),
            reported: Mutex::default(),
            guard_wanted: AtomicBool::new(false),
            alone: AtomicBool::new(false),
            events,
        }))
    }

    /// Starts the guard on a node whose cluster has services. One that runs is restarted: it may be of an earlier version,
    /// and no service runs yet.
    pub fn want_guard(&self, systemd: &Systemd) {
        if self.0.table.is_some() && !self.0.guard_wanted.swap(true, Ordering::AcqRel) {
            let systemd = systemd.clone();
            tokio::spawn(async move {
                if let Err(error) = systemd.restart(GUARD).await {
                    warn!(error = describe(&error), "services are not guarded");
                }
            });
        }
    }

    /// The guard was started, and gives no sign of life.
    pub fn lacks_guard(&self) -> bool {
        let is_wanted = self.0.guard_wanted.load(Ordering::Acquire);
        is_wanted && self.0.table.as_ref().is_some_and(|table| !table.is_guarded(since_boot()))
    }

    /// Sets whether this is the only node of its cluster.
    pub fn set_alone(&self, alone: bool) {
        self.0.alone.store(alone, Ordering::Release);
    }

    /// Changes whenever all leases are ended.
    pub fn ends(&self) -> u64 {
        self.0.ends.load(Ordering::Acquire)
    }

    /// Grants a lease to a service that is about to start. It is not renewed if all leases were ended since `ends`.
    pub fn grant(&self, service: &Service, groups: Vec<PathBuf>, ends: u64) {
        let Some(table) = &self.0.table else { return };
        let leased = Leased { unit: service.unit.clone(), groups };
        let length = Duration::from_millis(service.cut_off_timeout_ms);
        if let Err(error) = table.grant(&leased, length, since_boot(), ends == self.ends()) {
            warn!(%error, unit = service.unit, "no lease for this service");
        }
    }

    /// Ends the guard's lease of a service, so that the guard kills it at once.
    /// Returns false if the guard cannot do so.
    pub fn revoke(&self, name: &str, unit: &str, groups: Vec<PathBuf>) -> bool {
        let (leased, now) = (Leased { unit: unit.to_owned(), groups }, since_boot());
        let table = self.0.table.as_ref().filter(|it| it.is_guarded(now) && self.is_guarded(name));
        table.is_some_and(|it| it.grant(&leased, Duration::ZERO, now, false).is_ok())
    }

    /// Removes the lease of a unit that has certainly stopped, or that the guard cannot end.
    pub fn clear(&self, name: &str, unit: &str) {
        self.set_unguarded(name);
        if let Some(table) = &self.0.table {
            table.clear(unit);
        }
    }

    /// The guard can end all of a service that runs, whose control groups are these.
    pub fn set_guarded(&self, name: &str, service: &Service, groups: Vec<PathBuf>) {
        let leased = Leased { unit: service.unit.clone(), groups };
        let is_leased = self.0.table.as_ref().is_some_and(|table| table.set_groups(&leased));
        // Look for the guard first: after a boot, a service can be active before the first renewal of the leases.
        self.notice_guard();
        self.update_guarded(name, is_leased.then_some(service.cut_off_timeout_ms));
    }

    /// What was set last for that service.
    pub fn is_guarded(&self, name: &str) -> bool {
        lock(&self.0.reported).guarded.contains_key(name)
    }

    /// The guard cannot end a service for now.
    pub fn set_unguarded(&self, name: &str) {
        self.update_guarded(name, None);
    }

    fn update_guarded(&self, name: &str, lease_ms: Option<u64>) {
        let mut reported = lock(&self.0.reported);
        let before = match lease_ms {
            Some(ms) => reported.guarded.insert(name.to_owned(), ms),
            None => reported.guarded.remove(name),
        };
        if reported.guard_runs && before != lease_ms {
            self.report(name, lease_ms);
        }
    }

    /// Renews all leases. `delay` is how late this happens, `grace` how much longer they last.
    pub fn renew(&self, delay: Duration, grace: Duration) {
        let Some(table) = &self.0.table else { return };
        let now = since_boot();
        if self.0.alone.load(Ordering::Acquire) {
            table.renew(now, SINGLE_NODE_EXTENSION);
        } else if delay <= MAX_RENEWAL_DELAY {
            table.renew(now, grace);
        }
        self.notice_guard();
    }

    /// Tells the core if the guard has started or ended.
    fn notice_guard(&self) {
        let mut reported = lock(&self.0.reported);
        let runs = self.0.table.as_ref().is_some_and(|table| table.is_guarded(since_boot()));
        if std::mem::replace(&mut reported.guard_runs, runs) != runs {
            match runs {
                true => info!("the guard of services runs"),
                false => warn!("the guard of services does not run"),
            }
            for (name, ms) in &reported.guarded {
                self.report(name, runs.then_some(*ms));
            }
        }
    }

    /// The units whose lease is over.
    pub fn over(&self) -> Vec<String> {
        self.0.table.iter().flat_map(|table| table.over(since_boot())).map(|leased| leased.unit).collect()
    }

    /// Renews none of the current leases any more.
    pub fn end_all(&self) {
        self.0.ends.fetch_add(1, Ordering::AcqRel);
        if let Some(table) = &self.0.table {
            // A single node keeps its extension: no other one waits.
            if !self.0.alone.load(Ordering::Acquire) {
                table.end_extras(since_boot());
            }
            table.end_all();
        }
    }

    fn report(&self, name: &str, lease_ms: Option<u64>) {
        // Fails once the event loop has ended.
        let _ = self.0.events.send(Event::Guarded { name: name.to_owned(), lease_ms });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Lab {
        folder: tempfile::TempDir,
        leases: Leases,
        events: mpsc::UnboundedReceiver<Event>,
    }

    impl Lab {
        fn new() -> Self {
            let folder = tempfile::tempdir().unwrap();
            let (sender, events) = mpsc::unbounded_channel();
            let leases = Leases::open(&folder.path().join("leases"), sender);
            Self { folder, leases, events }
        }

        /// The table as the guard sees it.
        fn table(&self) -> Table {
            Table::open(&self.folder.path().join("leases")).unwrap()
        }

        fn reported(&mut self) -> Vec<(String, Option<u64>)> {
            let next = || match self.events.try_recv().ok()? {
                Event::Guarded { name, lease_ms } => Some((name, lease_ms)),
                other => panic!("{other:?}"),
            };
            std::iter::from_fn(next).collect()
        }
    }

    fn app() -> Service {
        Service { cut_off_timeout_ms: 3_600_000, ..Service::new("app.service") }
    }

    #[test]
    fn the_core_is_told_what_the_guard_can_end_while_it_runs() {
        let mut lab = Lab::new();
        let (leases, table) = (lab.leases.clone(), lab.table());
        let all = vec!["/g/app".into()];
        leases.grant(&app(), all.clone(), leases.ends());
        leases.set_guarded("app", &app(), all.clone());
        leases.renew(Duration::ZERO, Duration::ZERO);
        assert_eq!(lab.reported(), []);
        table.beat(1, since_boot());
        leases.renew(Duration::ZERO, Duration::ZERO);
        leases.set_guarded("app", &app(), all.clone());
        assert_eq!(lab.reported(), [("app".to_owned(), Some(3_600_000))]);
        table.beat(1, Duration::from_nanos(1));
        leases.renew(Duration::ZERO, Duration::ZERO);
        assert_eq!(lab.reported(), [("app".to_owned(), None)]);
        table.beat(0, since_boot());
        leases.renew(Duration::ZERO, Duration::ZERO);
        leases.clear("app", "app.service");
        // Without a lease there is nothing that the guard could end.
        leases.set_guarded("app", &app(), all);
        assert_eq!(lab.reported(), [("app".to_owned(), Some(3_600_000)), ("app".to_owned(), None)]);
    }

    #[test]
    fn a_service_that_starts_before_the_first_renewal_is_reported_as_guarded() {
        let mut lab = Lab::new();
        lab.table().beat(1, since_boot());
        lab.leases.grant(&app(), Vec::new(), lab.leases.ends());
        lab.leases.set_guarded("app", &app(), Vec::new());
        assert_eq!(lab.reported(), [("app".to_owned(), Some(3_600_000))]);
    }

    #[test]
    fn late_renewals_and_those_after_a_loss_of_quorum_change_nothing() {
        let lab = Lab::new();
        let (leases, table) = (&lab.leases, lab.table());
        leases.grant(&app(), Vec::new(), leases.ends());
        let granted = table.first_end();
        leases.renew(MAX_RENEWAL_DELAY + Duration::from_millis(1), Duration::ZERO);
        assert_eq!(table.first_end(), granted);
        leases.renew(MAX_RENEWAL_DELAY, Duration::ZERO);
        let renewed = table.first_end();
        assert!(renewed > granted);
        let before = leases.ends();
        leases.end_all();
        let ended = table.first_end();
        leases.renew(Duration::ZERO, Duration::ZERO);
        assert_eq!(table.first_end(), ended);
        // Ordered before the loss, begun after it.
        leases.grant(&app(), Vec::new(), before);
        let late = table.first_end();
        leases.renew(Duration::ZERO, Duration::ZERO);
        assert_eq!(table.first_end(), late);
        leases.grant(&app(), Vec::new(), leases.ends());
        let new = table.first_end();
        leases.renew(Duration::ZERO, Duration::ZERO);
        assert!(table.first_end() > new);
    }

    #[test]
    fn no_pause_of_the_daemon_ends_services_that_no_other_node_could_start() {
        let lab = Lab::new();
        let (leases, table) = (&lab.leases, lab.table());
        leases.grant(&app(), Vec::new(), leases.ends());
        leases.set_alone(true);
        leases.renew(MAX_RENEWAL_DELAY * 10, Duration::ZERO);
        assert!(table.first_end() > Some(since_boot() + SINGLE_NODE_EXTENSION));
        leases.set_alone(false);
        leases.renew(Duration::ZERO, Duration::ZERO);
        assert!(table.first_end() < Some(since_boot() + SINGLE_NODE_EXTENSION));
    }
}

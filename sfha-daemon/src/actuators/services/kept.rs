//! The list of services that this node has started, in a file: after the daemon's death others know what to stop.
//!
//! A standby unit is on it under a name of its own ([`standby`]).

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sfha_core::config::resources::Service;
use sfha_proto::Failure;
use tracing::warn;

use super::proof::Evidence;
use super::stop::KILL_DEADLINE;
use crate::actuators::ocf;
use crate::lock::lock;
use crate::storage::files;

/// The name under which the standby unit of a service is started, stopped and listed. No service can have it.
#[must_use]
pub fn standby(service: &str) -> String {
    format!("{service}{STANDBY}")
}

/// Whether this is the name of a standby unit.
#[must_use]
pub fn is_standby(name: &str) -> bool {
    name.ends_with(STANDBY)
}

const STANDBY: &str = " (standby)";

/// A service that was started.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Started {
    /// Its unit.
    pub unit: String,
    /// Its stop timeout, in milliseconds.
    pub stop_timeout_ms: u64,
    #[serde(default)]
    pub(super) evidence: Evidence,
}

impl Started {
    fn new(service: &Service) -> Self {
        Self {
            unit: service.unit.clone(),
            stop_timeout_ms: service.stop_timeout_ms,
            evidence: Evidence::default(),
        }
    }

    /// Its stop timeout.
    pub fn stop_timeout(&self) -> Duration {
        Duration::from_millis(self.stop_timeout_ms)
    }
}

/// The list. A service is added before it is started, and removed once it has stopped for certain.
#[derive(Debug, Clone)]
pub struct Kept {
    path: PathBuf,
    started: Arc<Mutex<BTreeMap<String, Started>>>,
}

impl Kept {
    /// Reads the file. If it is damaged, that is logged, and the list is empty.
    pub fn load(path: &Path) -> Self {
        let read = files::read_text(path).and_then(|text| match text {
            None => Ok(BTreeMap::new()),
            Some(text) => {
                serde_json::from_str(&text).map_err(|error| files::invalid(path, &error.to_string()))
            }
        });
        let started = read.unwrap_or_else(|failure| {
            warn!(%failure, "the list of started services cannot be read");
            BTreeMap::new()
        });
        Self { path: path.to_owned(), started: Arc::new(Mutex::new(started)) }
    }

    /// The folder with what OCF agents need.
    pub fn ocf_folder(&self) -> PathBuf {
        self.path.with_file_name("ocf")
    }

    /// The services that may run, by name.
    pub fn started(&self) -> BTreeMap<String, Started> {
        lock(&self.started).clone()
    }

    /// Longest time for stopping them one after the other.
    pub fn stop_time(&self) -> Duration {
        self.started().values().map(|started| started.stop_timeout() + KILL_DEADLINE).sum()
    }

    /// Adds a service that is about to be started.
    ///
    /// # Errors
    /// `file-write`: the service must not be started.
    pub fn add(&self, name: &str, service: &Service) -> Result<(), Failure> {
        ocf::write_environment(&self.ocf_folder(), name, service)?;
        self.set(name, Some(Started::new(service)))
    }

    /// Adds a service that is about to be stopped, unless it is on the list: sfha may not have started it.
    pub(super) fn add_for_stop(&self, name: &str, service: &Service) -> Started {
        let is_listed = lock(&self.started).get(name).is_some_and(|started| started.unit == service.unit);
        if !is_listed && let Err(failure) = self.add(name, service) {
            warn!(service = name, %failure, "cannot write the list of started services");
            lock(&self.started).insert(name.to_owned(), Started::new(service));
        }
        Started::new(service)
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        lock(&self.started).contains_key(name)
    }

    pub(super) fn evidence(&self, name: &str) -> Evidence {
        lock(&self.started).get(name).map(|started| started.evidence.clone()).unwrap_or_default()
    }

    /// Changes what is known about a service on the list. This daemon knows it even if the file cannot be written.
    pub(super) fn note<T>(&self, name: &str, change: impl FnOnce(&mut Evidence) -> T) -> T {
        let mut list = lock(&self.started);
        let Some(started) = list.get_mut(name) else { return change(&mut Evidence::default()) };
        let before = started.evidence.clone();
        let result = change(&mut started.evidence);
        if started.evidence != before
            && let Err(failure) = self.write(&list)
        {
            warn!(service = name, %failure, "cannot write the list of started services");
        }
        result
    }

    /// Removes a service that has stopped for certain. If the file cannot be written, the service is stopped once more
    /// after a restart, which does no harm.
    pub fn remove(&self, name: &str) {
        if let Err(failure) = self.set(name, None) {
            warn!(service = name, %failure, "cannot remove the service from the list of started services");
        }
        ocf::forget_environment(&self.ocf_folder(), name);
    }

    /// Nothing changes unless the file can be written.
    fn set(&self, name: &str, entry: Option<Started>) -> Result<(), Failure> {
        let replace = |list: &mut BTreeMap<String, Started>, entry| match entry {
            Some(entry) => list.insert(name.to_owned(), entry),
            None => list.remove(name),
        };
        let mut list = lock(&self.started);
        let old = replace(&mut list, entry);
        if old.as_ref() == list.get(name) {
            return Ok(());
        }
        self.write(&list).inspect_err(|_| drop(replace(&mut list, old)))
    }

    fn write(&self, list: &BTreeMap<String, Started>) -> Result<(), Failure> {
        let text = serde_json::to_vec(list).map_err(|error| crate::error::internal("encode", &error))?;
        // In the event loop's thread: the file is small, and in memory (tmpfs).
        files::write_atomic(&self.path, &text, 0o600)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_outlives_the_process() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("services.json");
        let kept = Kept::load(&path);
        assert!(kept.started().is_empty());
        kept.add("web", &Service::new("nginx.service")).unwrap();
        kept.add("db", &Service { stop_timeout_ms: 60_000, ..Service::new("postgresql.service") }).unwrap();
        kept.remove("web");
        let later = Kept::load(&path).started();
        assert_eq!(later.keys().collect::<Vec<_>>(), ["db"]);
        assert_eq!(later["db"].unit, "postgresql.service");
        assert_eq!(later["db"].stop_timeout(), Duration::from_secs(60));
        assert!(kept.stop_time() > Duration::from_secs(60));
    }

    #[test]
    fn a_service_and_its_standby_unit_are_listed_apart() {
        let folder = tempfile::tempdir().unwrap();
        let kept = Kept::load(&folder.path().join("services.json"));
        let service = Service { standby_unit: Some("replica.service".into()), ..Service::new("db.service") };
        kept.add(&standby("db"), &service.standby().unwrap()).unwrap();
        kept.add("db", &service).unwrap();
        kept.remove("db");
        let units: Vec<String> = kept.started().into_values().map(|started| started.unit).collect();
        assert_eq!(units, ["replica.service"]);
        assert!(sfha_core::state::command::check_name("name", &standby("db")).is_err());
    }

    #[test]
    fn a_service_that_cannot_be_listed_is_not_added() {
        let folder = tempfile::tempdir().unwrap();
        let in_the_way = folder.path().join("file");
        std::fs::write(&in_the_way, "").unwrap();
        let kept = Kept::load(&in_the_way.join("services.json"));
        assert!(kept.add("web", &Service::new("nginx.service")).is_err());
        assert!(kept.started().is_empty());
    }

    #[test]
    fn a_failed_stop_is_added_to_the_list_of_an_older_version_and_stays_there() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("services.json");
        std::fs::write(&path, r#"{"web":{"unit":"nginx.service","stop_timeout_ms":20000}}"#).unwrap();
        Kept::load(&path).note("web", |evidence| evidence.has_failed = true);
        let later = Kept::load(&path);
        later.add_for_stop("web", &Service::new("nginx.service"));
        assert!(later.evidence("web").has_failed);
    }

    #[test]
    fn a_damaged_list_is_empty() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("services.json");
        std::fs::write(&path, "{\"web\":").unwrap();
        let kept = Kept::load(&path);
        assert!(kept.started().is_empty());
        kept.add("web", &Service::new("nginx.service")).unwrap();
        assert_eq!(Kept::load(&path).started().len(), 1);
    }
}

//! The files in `/run` through which the daemon and the unit of a project inform each other. Only root reads them.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sfha_proto::status::{ClusterStatus, ContainerProblem};
use tokio::sync::watch;
use tracing::warn;

use super::{Project, Version};
use crate::storage::files;
use crate::storage::paths::Paths;

#[derive(Debug, Clone, Copy)]
pub enum Note {
    /// What Compose read last.
    Model,
    /// [`Settings`].
    Settings,
    /// The version that runs.
    Version,
    /// The version of the last run on this node.
    LastVersion,
    /// The networks of the last run, on any node.
    Networks,
    /// The version that another node has run since the last run on this node.
    Wanted,
    /// [`Report`].
    Report,
    /// The [`Record`](super::record::Record) of the last run on this node.
    Record,
    /// The control groups of the adopted containers that run.
    Adopted,
    /// When an operator has asked for a start, as a Unix time in milliseconds.
    Asked,
    /// It exists while the service is in maintenance.
    Maintenance,
    /// The IDs of the containers whose health check has ever passed.
    Passed,
    /// The digest of the model that an operator has approved for the next start.
    Approved,
    /// Where the project has its unreplicated data, for [the rule](super::absence) that keeps it from starting without.
    Book,
    /// The Docker volumes that its [keeper](super::keeper) has.
    Keeper,
    /// A stop of Docker leaves it while the project runs. Docker's next start waits until the unit has brought the
    /// containers back, and removed it (`assets/systemd/docker.conf`).
    Docker,
    /// Why the last run has failed.
    Failure,
}

/// By service of the project.
pub type Problems = BTreeMap<String, ContainerProblem>;

/// How a project is that runs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub problems: Problems,
    /// Its owner has stopped a container, or has just started one.
    pub is_with_owner: bool,
}

/// What the unit has to know of its service.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Settings {
    pub start_timeout: Duration,
    pub stop_timeout: Duration,
    pub replicated: Vec<String>,
    /// The file that holds the [approved](super::approval) version.
    pub approval_file: Option<PathBuf>,
    /// For a project with a volume, the file that records the [links](super::unreplicated) that lead into it.
    pub hosts_file: Option<PathBuf>,
    /// For a project with a volume, the file of its [record](super::record).
    pub record_file: Option<PathBuf>,
    /// For a project with a volume, the file that has the last version that Compose could read.
    pub readable_file: Option<PathBuf>,
    /// The folder `live` of its volume, unless that volume is another service's.
    pub own_volume: Option<PathBuf>,
    /// The folders of that volume.
    #[serde(default)]
    pub own_folders: Vec<String>,
    #[serde(default)]
    pub local_data: bool,
}

impl Settings {
    /// Whether a replicated folder is still a plain one, because its import has failed. The volume only lets the service
    /// start like that on the node that has used the folder until then.
    pub fn is_unimported(&self, folder: &String) -> bool {
        let lacks = |live: &PathBuf| {
            live.is_dir() && live.join(folder.trim_start_matches('/')).try_exists().is_ok_and(|has| !has)
        };
        self.own_folders.contains(folder) && self.own_volume.as_ref().is_some_and(lacks)
    }
}

/// Tells the units of projects whether their services are in maintenance. Runs until the event loop has ended.
pub async fn follow_maintenance(mut statuses: watch::Receiver<Arc<ClusterStatus>>) {
    loop {
        let status = Arc::clone(&statuses.borrow_and_update());
        for service in &status.services {
            let is_maintained = status.is_maintained(&service.name);
            match Project::of(&service.unit).filter(|it| it.is_maintained() != is_maintained) {
                Some(project) if is_maintained => project.note(Note::Maintenance, &true),
                Some(project) => project.forget(Note::Maintenance),
                None => {}
            }
        }
        if statuses.changed().await.is_err() {
            return;
        }
    }
}

impl Project {
    pub(super) fn is_maintained(&self) -> bool {
        self.file_of(Note::Maintenance).exists()
    }

    /// Takes note of the version that another node runs. What this node knows of its own last run is out of date.
    pub fn runs_elsewhere(&self, version: &Version) {
        self.note(Note::Wanted, version);
        self.forget(Note::Record);
    }

    /// The version that another node has run since the last run on this node.
    #[must_use]
    pub fn version_elsewhere(&self) -> Option<Version> {
        self.noted(Note::Wanted)
    }

    fn notes(&self) -> PathBuf {
        Paths::system().run().join("projects").join(&self.slice)
    }

    fn file_of(&self, note: Note) -> PathBuf {
        self.notes().join(format!("{note:?}.json").to_lowercase())
    }

    /// Whether Docker has been stopped since the project's containers last ran.
    pub(super) fn awaits_docker(&self) -> bool {
        self.file_of(Note::Docker).exists()
    }

    pub(super) fn noted<T: DeserializeOwned>(&self, note: Note) -> Option<T> {
        serde_json::from_slice(&fs::read(self.file_of(note)).ok()?).ok()
    }

    /// A project also runs without its notes.
    pub(super) fn note(&self, note: Note, value: &impl Serialize) {
        if let Err(failure) =
            files::write_atomic(&self.file_of(note), &serde_json::to_vec(value).unwrap_or_default(), 0o600)
        {
            warn!(%failure, "cannot write a note about a project");
        }
    }

    pub(super) fn forget(&self, note: Note) {
        // Fails if there is none.
        let _ = fs::remove_file(self.file_of(note));
    }
}

//! The files in `/run` through which the daemon and the unit of a project inform each other. Only root reads them.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sfha_proto::status::ContainerProblem;
use tracing::warn;

use super::Project;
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
    /// [`Problems`].
    Problems,
    /// The IDs of the containers whose health check has ever passed.
    Passed,
    /// The digest of the model that an operator has approved for the next start.
    Approved,
    /// Where the project has its unreplicated data, for [the rule](super::absence) that keeps it from starting without.
    Book,
    /// Why the last run has failed.
    Failure,
}

/// By service of the project.
pub type Problems = BTreeMap<String, ContainerProblem>;

/// What the unit has to know of its service.
#[derive(Debug, Serialize, Deserialize)]
pub struct Settings {
    pub start_timeout: Duration,
    pub stop_timeout: Duration,
    pub replicated: Vec<String>,
    /// The file that holds the [approved](super::approval) version.
    pub approval_file: Option<PathBuf>,
    /// For a project with a volume, the file that records which host has each
    /// [unreplicated](super::unreplicated) folder.
    pub hosts_file: Option<PathBuf>,
    #[serde(default)]
    pub local_data: bool,
    #[serde(default)]
    pub excluded: Vec<String>,
}

impl Project {
    fn notes(&self) -> PathBuf {
        Paths::system().run().join("projects").join(&self.slice)
    }

    fn file_of(&self, note: Note) -> PathBuf {
        self.notes().join(format!("{note:?}.json").to_lowercase())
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

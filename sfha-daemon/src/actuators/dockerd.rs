//! The service that is Docker itself ([`sfha_core::config::docker`]).
//!
//! ```text
//!  sfha-docker.service         `sfhad docker-service run`: lets Docker start, starts what ran, and notes what runs
//!  docker.service, containerd  the operator's own units, which only start while that one runs
//!  sfha-docker-end@.service    `sfhad docker-service end`: stops them, and removes what a reboot would
//! ```
//!
//! Containers stay in the control groups that Docker gives them. The lease names these groups by patterns.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sfha_drivers::volume::dockerd::{end_unit, is_managed};
use tracing::warn;

use crate::error::describe;
use crate::io::cgroups;
use crate::io::systemd::Systemd;

mod admission;
mod end;
mod library;
mod needs;
mod projects;
mod readiness;
mod run;
mod setup;
mod spares;
mod tracker;

pub use admission::{RUNTIME, is_held, stand_in_for_runtime};
pub use needs::{Bind, Needs, Uses};
pub use projects::take_projects;
pub use readiness::{Findings, Survey, survey, watch};
pub use setup::Setup;

/// The units of Docker, in the order in which they stop.
const UNITS: [&str; 3] = ["docker.socket", "docker.service", "containerd.service"];

/// The control groups of Docker, and those that its two cgroup drivers give to containers, builds and plugins.
/// Docker's own come first: once they are killed, no other container can start.
const GROUPS: [&str; 6] = [
    "system.slice/docker.service",
    "system.slice/containerd.service",
    "system.slice/docker-*.scope",
    "system.slice/system.slice:docker:*",
    "docker",
    "plugins.moby",
];

/// These files have [`Needs::groups`]. The unit writes the first one as soon as a container starts. The daemon writes the
/// second one from its copy, so that the lease of a takeover has them before Docker starts.
const GROUPS_OF_RUN: &str = "/run/sfha/docker-groups.json";
const GROUPS_OF_COPY: &str = "/run/sfha/docker-groups-of-copy.json";

/// Exists while the service is in maintenance.
const MAINTAINED: &str = "/run/sfha/docker-maintained";

/// The part of a stop's time that is kept for killing what has not stopped.
const KILL_TIME: Duration = Duration::from_secs(3);

/// What the units of the service run.
#[derive(Debug, Clone, Copy, clap::Subcommand)]
pub enum Step {
    /// Start Docker and the containers that ran, and end when Docker no longer answers.
    Run,
    /// Stop Docker and its containers, and kill them after that time.
    End {
        /// The time.
        seconds: u64,
    },
}

/// # Errors
/// Docker does not start, does not answer, or does not end.
pub async fn execute(step: Step) -> anyhow::Result<()> {
    match step {
        Step::Run => run::run().await,
        Step::End { seconds } => end::end(Duration::from_secs(seconds)).await,
    }
}

/// The folders of the control groups that end with the service. The last part of each may be a pattern.
#[must_use]
pub fn group_folders() -> Vec<PathBuf> {
    let files = [GROUPS_OF_RUN, GROUPS_OF_COPY].into_iter().filter_map(|it| noted(it.as_ref()));
    let others = BTreeSet::from_iter(files.flat_map(BTreeMap::<String, String>::into_values));
    GROUPS.into_iter().chain(others.iter().map(String::as_str)).filter_map(cgroups::folder).collect()
}

/// Ends Docker after the unit of the service has stopped. Returns whether no process of it or of a container is left.
pub async fn finish_stop(systemd: &Systemd, limit: Duration) -> bool {
    // Until the volume has taken Docker over, and after it has given it back, Docker is not sfha's to stop.
    if !is_managed() {
        return true;
    }
    let unit = end_unit(limit.saturating_sub(KILL_TIME).as_secs());
    let status = systemd.run(&unit, limit + KILL_TIME).await;
    status.inspect_err(|error| warn!(error = describe(error), "cannot end Docker")).is_ok_and(|it| it == 0)
}

fn unless_absent(outcome: io::Result<()>) -> io::Result<()> {
    outcome.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

fn noted<T: for<'a> Deserialize<'a>>(file: &Path) -> Option<T> {
    serde_json::from_slice(&std::fs::read(file).ok()?).ok()
}

/// An error is only logged: Docker has to go on when a disk is full.
fn note(file: &Path, value: &impl Serialize) {
    let text = serde_json::to_vec(value).unwrap_or_default();
    if let Err(failure) = crate::storage::files::write_if_changed(file, &text, 0o600) {
        warn!(%failure, "cannot write a note about Docker");
    }
}

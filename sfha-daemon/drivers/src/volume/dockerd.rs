//! Takes Docker over for the volume of the service `docker`, and gives it back.
//!
//! | node | while the service exists | afterwards |
//! |---|---|---|
//! | the last primary | Docker's folders are mounts of the volume | they are plain folders, and what ran runs again |
//! | any other | the same; its own data is beside them, as `*.sfha-own` | it has its own data again, so nothing runs twice |

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use sfha_core::config::docker::DEFAULT_ROOT;
use sfha_proto::replication::DriverProblem::FolderInUse;

use super::{containers, folders};
use crate::plan::volume::folder::Content;
use crate::{discard, system};

/// While this file exists, systemd only starts Docker through the [`GATE`] (`assets/systemd/docker-gate.conf`).
const MANAGED: &str = "/var/lib/sfha/docker-moves";

/// This folder exists while the unit of the service runs.
pub const GATE: &str = "/run/sfha-docker";

/// The file in Docker's `data-root` that has the IDs of the containers that are meant to run, the oldest first.
const RUNNING: &str = "sfha-running.json";

/// The daemon cannot write to Docker's folder, so the record of the projects that the service replaces waits in this one.
pub const OF_PROJECTS: &str = "/var/lib/sfha";

/// The file in Docker's `data-root` that says what its containers need of a node.
pub const NEEDS: &str = "sfha-needs.json";

/// The file in Docker's `data-root` that describes the containers that a prune would delete while they wait.
pub const SPARES: &str = "sfha-spares.json";

/// Docker has this long to stop its containers for an import. It keeps their own limits.
const STOP_SECONDS: u64 = 600;

/// Whether the cluster decides where this node's Docker runs.
#[must_use]
pub fn is_managed() -> bool {
    Path::new(MANAGED).exists()
}

/// The unit that stops Docker and all its containers, and kills them after that time.
#[must_use]
pub fn end_unit(seconds: u64) -> String {
    format!("sfha-docker-end@{seconds}.service")
}

/// The content of `daemon.json`; `null` if there is none.
///
/// # Errors
/// The file cannot be read. Docker would not start either.
pub fn settings() -> Result<Value> {
    let file = "/etc/docker/daemon.json";
    match system::read(file.as_ref())?.trim_start_matches('\u{feff}').trim() {
        "" => Ok(Value::Null),
        text => serde_json::from_str(text).context(file),
    }
}

/// Where this node's Docker and its containerd keep their data, without symbolic links.
///
/// # Errors
/// Their settings cannot be read.
pub fn roots() -> Result<[String; 2]> {
    let (docker, containerd) = (settings()?, system::read("/etc/containerd/config.toml".as_ref())?);
    let mut general = containerd.lines().take_while(|line| !line.trim_start().starts_with('['));
    let of_containerd =
        general.find_map(|line| line.trim_start().strip_prefix("root")?.split(['"', '\'']).nth(1));
    let real = |path: &str| {
        let plain = PathBuf::from_iter(Path::new(path).components());
        fs::canonicalize(path).unwrap_or(plain).display().to_string()
    };
    Ok([docker["data-root"].as_str().unwrap_or(DEFAULT_ROOT), of_containerd.unwrap_or("/var/lib/containerd")]
        .map(real))
}

/// The containers that are meant to run, by the record in that `data-root`.
///
/// # Errors
/// The record cannot be read.
pub fn recall_running(root: &str) -> Result<Vec<String>> {
    let file = Path::new(root).join(RUNNING);
    match system::read_bytes(&file)?.as_slice() {
        [] => Ok(Vec::new()),
        noted => serde_json::from_slice(noted).with_context(|| file.display().to_string()),
    }
}

/// # Errors
/// The record cannot be written.
pub fn note_running(root: &str, ids: &[String]) -> Result<()> {
    system::write(&Path::new(root).join(RUNNING), serde_json::to_vec(ids)?, 0o600).map(drop)
}

/// # Errors
/// The record cannot be removed.
pub fn forget_running(root: &str) -> Result<()> {
    system::remove(&Path::new(root).join(RUNNING))
}

/// What the data of this node's Docker is to the volume.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LocalData {
    /// The volume imports it.
    Source,
    /// The volume has no files yet, and gets them from another node.
    Own,
    /// The volume has its files.
    Replaced,
}

/// Stops Docker, and keeps it from starting without sfha. Only the source may have containers that run.
pub(super) fn take(replicated: &[String], data: LocalData) -> Result<()> {
    let roots = roots()?;
    if !is_managed() {
        let mut running = containers::running()?;
        let names = Vec::from_iter(running.iter().map(|it| it.name())).join(", ");
        ensure!(data == LocalData::Source || running.is_empty(), FolderInUse.about(&names));
        running.retain(|it| !it.is_one_off());
        running.sort_by_key(|it| it.started_at);
        let mut ids = Vec::from_iter(running.into_iter().map(|it| it.id));
        for id in [recall_running(&roots[0])?, recall_running(OF_PROJECTS)?].concat() {
            if !ids.contains(&id) {
                ids.push(id);
            }
        }
        if !ids.is_empty() {
            note_running(&roots[0], &ids)?;
        }
        system::write(MANAGED.as_ref(), "", 0o600)?;
    }
    forget_running(OF_PROJECTS)?;
    system::systemctl(&["start", &end_unit(STOP_SECONDS)])?;
    // Data with a record has been the service's, and may be a backup that an operator is about to choose.
    let is_own = data == LocalData::Own && !Path::new(&roots[0]).join(RUNNING).exists();
    for root in roots.iter().filter(|it| is_own && replicated.contains(it)) {
        if folders::content(root)? == Content::Files && !own(root).exists() {
            system::rename(root.as_ref(), &own(root))?;
        }
    }
    Ok(())
}

fn own(root: &str) -> PathBuf {
    system::beside(root.as_ref(), "own")
}

/// Starts Docker without sfha, once its volume is gone. This can be repeated after an interruption.
pub(super) fn give_back() -> Result<()> {
    if !is_managed() {
        // A conversion has stopped these containers, and its volume has failed before it could take Docker over.
        if !recall_running(OF_PROJECTS)?.is_empty() {
            start_all(OF_PROJECTS);
        }
        return forget_running(OF_PROJECTS);
    }
    let roots = roots()?;
    for root in &roots {
        // The volume is unmounted by now, so a mount is the operator's.
        if folders::mount_on(root.as_ref()).is_none() && folders::content(root)? != Content::Files {
            folders::remove_placeholder(root.as_ref(), root)?;
        }
        if !fs::exists(root)? && own(root).exists() {
            system::rename(&own(root), root.as_ref())?;
        }
        discard::move_aside(&own(root))?;
    }
    fs::create_dir_all(GATE)?;
    start_all(&roots[0]);
    [RUNNING, NEEDS, SPARES].iter().try_for_each(|it| system::remove(&Path::new(&roots[0]).join(it)))?;
    system::remove(MANAGED.as_ref())?;
    match fs::remove_dir(GATE) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => Ok(removed?),
    }
}

/// Starts Docker, and the containers of the record in that folder. The service is gone, so a failure is left to their owner.
fn start_all(root: &str) {
    let start = || -> Result<()> {
        system::systemctl(&["start", "docker.service"])?;
        let ids = recall_running(root)?;
        if !ids.is_empty() {
            containers::docker(&Vec::from_iter(["start"].into_iter().chain(ids.iter().map(String::as_str))))?;
        }
        Ok(())
    };
    start().unwrap_or_else(|error| eprintln!("{error:#}"));
}

/// Unmounts what Docker has mounted for containers in these folders. A mount directly in one is a disk of the operator.
pub fn detach_containers(roots: &[String]) {
    folders::detach_where(|point| {
        roots.iter().any(|it| point.strip_prefix(it).is_ok_and(|it| it.iter().count() > 1))
    });
}

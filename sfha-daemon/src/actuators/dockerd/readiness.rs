//! What the daemon finds out about this node's Docker: whether it could run the service, and how the containers are.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sfha_core::ClusterState;
use sfha_core::config::volume::is_inside;
use sfha_drivers::volume::dockerd::GATE;
use sfha_proto::Failure;
use sfha_proto::readiness::Obstacle;
use sfha_proto::status::{ClusterStatus, ContainerProblem};
use tokio::sync::watch;

use super::{GROUPS_OF_COPY, MAINTAINED, Needs, Setup, note, noted};
use crate::actuators::compose::{Looks, on_host};
use crate::io::docker;
use crate::storage::files;

const INTERVAL: Duration = Duration::from_millis(500);

/// What this node lacks is only looked at in one of this many rounds.
const LACK_ROUNDS: u32 = 6;

/// These keep their layers as plain files, which any file system can carry.
const STORAGE_DRIVERS: [&str; 4] = ["overlay2", "overlayfs", "fuse-overlayfs", "vfs"];

/// What the unit of the service tells the daemon. Containers have their names.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Report {
    pub problems: BTreeMap<String, ContainerProblem>,
    /// The containers that write to a path that is not replicated, each with that path.
    pub written_outside: BTreeSet<(String, String)>,
}

impl Report {
    pub fn file() -> PathBuf {
        Path::new(GATE).join("report.json")
    }
}

/// By the name of the service; empty if the cluster has none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Findings {
    /// The first thing that this node lacks.
    pub lacks: BTreeMap<String, (Obstacle, Option<String>)>,
    /// The containers that are in trouble.
    pub containers: BTreeMap<String, BTreeMap<String, ContainerProblem>>,
}

fn vips(state: &ClusterState) -> Vec<IpAddr> {
    state.vips.values().map(|it| it.address.addr()).collect()
}

/// Runs until the event loop has ended.
pub async fn watch(
    mut states: watch::Receiver<Arc<ClusterState>>,
    statuses: watch::Receiver<Arc<ClusterStatus>>,
    findings: watch::Sender<Findings>,
) {
    let (mut looks, mut lack) = (Looks::default(), None);
    for round in (0..LACK_ROUNDS).cycle() {
        let state = Arc::clone(&states.borrow_and_update());
        let Some((name, service)) = state.docker() else {
            findings.send_replace(Findings::default());
            if states.changed().await.is_err() {
                return;
            }
            continue;
        };
        let (is_maintained, me) = {
            let status = statuses.borrow();
            (status.is_maintained(name), state.node_id(&status.node))
        };
        match is_maintained {
            true => note(MAINTAINED.as_ref(), &true),
            // Mostly there is none.
            false => drop(std::fs::remove_file(MAINTAINED)),
        }
        if round == 0 {
            let has_copy = me.is_some_and(|it| state.allows(name, it));
            lack = if has_copy {
                first_lack(&state, service.replicated_folders(), &mut looks).await
            } else {
                None
            };
        }
        let Report { mut problems, written_outside } = noted(&Report::file()).unwrap_or_default();
        for (container, _) in written_outside.into_iter().filter(|(_, it)| !is_inside(it, &service.exclude)) {
            problems.entry(container).or_insert(ContainerProblem::WritesOutside);
        }
        findings.send_replace(Findings {
            lacks: lack.iter().map(|it| (name.clone(), it.clone())).collect(),
            containers: (!problems.is_empty()).then(|| (name.clone(), problems)).into_iter().collect(),
        });
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Reads the needs from this node's copy. The first of the replicated `folders` is Docker's `data-root`.
async fn first_lack(
    state: &ClusterState,
    folders: &[String],
    looks: &mut Looks,
) -> Option<(Obstacle, Option<String>)> {
    let root = folders.first()?.clone();
    let (own, needs) = files::off_loop(move || Ok((Setup::read().ok(), Needs::recall(&root)))).await.ok()?;
    let Some(own) = own else { return Some((Obstacle::NoDocker, None)) };
    let needs = needs?;
    note(GROUPS_OF_COPY.as_ref(), &needs.groups);
    let (obstacle, name) = needs.lacks(&own, &vips(state), looks).await.into_iter().next()?;
    Some((obstacle, Some(name)))
}

/// A node's Docker, before it becomes a service.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Survey {
    /// `None` if Docker is not installed, or if its settings cannot be read.
    pub setup: Option<Setup>,
    /// The names of the containers that run.
    pub running: Vec<String>,
    /// Why this Docker cannot be a service: the reason of the refusal, and what it is about.
    pub unfit: Option<(String, String)>,
    /// What the node lacks.
    pub lacks: Vec<(Obstacle, String)>,
}

/// Compares this node with what the containers of another one need.
///
/// # Errors
/// `internal`
pub async fn survey(needs: &Needs, state: &ClusterState) -> Result<Survey, Failure> {
    let Some(setup) = files::off_loop(|| Ok(Setup::read().ok())).await? else { return Ok(Survey::default()) };
    let lacks = needs.lacks(&setup, &vips(state), &mut Looks::default()).await;
    // A Docker that does not run has nothing against it. The volume looks again before it stops one.
    let mut running = docker::list_of_running().await.unwrap_or_default();
    running.retain(|it| !it.is_keeper());
    let disks = Vec::from_iter(on_host().into_iter().filter(|it| !it.is_of_volume).map(|it| it.point));
    let on_a_disk = setup.roots.iter().find(|root| disks.iter().any(|it| it == Path::new(root)));
    let unfit = docker::info().await.ok().and_then(|it| {
        let (reason, subject) = match () {
            () if it.is_in_swarm() => ("docker-swarm", String::new()),
            () if !STORAGE_DRIVERS.contains(&it.driver.as_str()) => ("docker-driver", it.driver),
            () if it.docker_root_dir != setup.roots[0] => ("docker-root-option", it.docker_root_dir),
            () => ("docker-root-mount", on_a_disk?.clone()),
        };
        Some((reason.to_owned(), subject))
    });
    Ok(Survey {
        setup: Some(setup),
        running: running.iter().map(|it| it.name().to_owned()).collect(),
        unfit,
        lacks,
    })
}

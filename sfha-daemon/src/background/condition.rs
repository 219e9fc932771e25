//! Keeps the core informed of this node's condition: its guard, its disk, its paths and its containers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use nix::sys::statvfs::{FsFlags, statvfs};
use sfha_core::agreement::condition::Condition;
use sfha_proto::mesh::{MeshStatus, PeerState};
use sfha_proto::status::{DiskFault, PublishedPorts, ServiceState, ServiceStatus};
use tokio::sync::watch;
use tracing::info;

use crate::actuators::compose::Findings;
use crate::actuators::dockerd;
use crate::actuators::services::Leases;
use crate::background::latency::RoundTrips;
use crate::clock;
use crate::engine::event_loop::CoreHandle;

const INTERVAL: Duration = Duration::from_secs(1);

/// The disk is only looked at in one of this many rounds.
const DISK_ROUNDS: u32 = 5;

/// The guard is down if it is missing in this many rounds in a row. It takes a moment to start.
const GUARD_ROUNDS: u32 = 4;

/// A disk is full with less than this, or than a hundredth of its size.
const FULL_BYTES: u64 = 16 << 20;

/// What other tasks find out about this node.
pub(crate) struct Sources {
    pub projects: watch::Receiver<Findings>,
    pub docker: watch::Receiver<dockerd::Findings>,
    pub proofs: watch::Receiver<super::proofs::Proofs>,
    pub uncovered: watch::Receiver<PublishedPorts>,
    pub round_trips: watch::Receiver<RoundTrips>,
    pub mesh: Option<watch::Receiver<Arc<MeshStatus>>>,
}

/// `folder` has the state.
pub(crate) async fn report(core: CoreHandle, leases: Leases, folder: PathBuf, sources: Sources) {
    let Sources { mut projects, docker, proofs, uncovered, round_trips, mesh } = sources;
    let (mut reported, mut without_guard) = (Condition::default(), 0_u32);
    let mut of_projects = BTreeMap::new();
    for round in (0..DISK_ROUNDS).cycle() {
        // An operator may move a project right after its restart with a new version.
        let is_early = tokio::select! {
            () = clock::pause(INTERVAL) => false,
            Ok(_) = projects.wait_for(|it| it.lacks != of_projects) => true,
        };
        let Findings { lacks, local_data, missing_ties, reports, foreign } = projects.borrow().clone();
        of_projects.clone_from(&lacks);
        for name in foreign {
            // An owner who starts a failed project has repaired it. What a failed stop has left is never confirmed here.
            let is_down = |it: &ServiceStatus| {
                it.name == name
                    && it.state == ServiceState::Failed
                    && it.remains.is_empty()
                    && it.standby_unit.is_none()
            };
            let status = Arc::clone(&core.watch_status().borrow());
            if status.services.iter().any(is_down) && !status.is_maintained(&name) {
                // It is refused without quorum.
                let _ = core.clean_up(name.clone()).await;
            }
            core.found_running(name).await;
        }
        let with_owner =
            reports.iter().filter(|(_, it)| it.is_with_owner).map(|(name, _)| name.clone()).collect();
        let containers = reports.into_iter().map(|(name, it)| (name, it.problems));
        let mut found = Condition {
            disk: reported.disk.clone(),
            lacks,
            local_data,
            missing_ties,
            containers: containers.filter(|(_, it)| !it.is_empty()).collect(),
            with_owner,
            ..Condition::default()
        };
        found.lacks.extend(docker.borrow().lacks.clone());
        found.containers.extend(docker.borrow().containers.clone());
        if round == 0 {
            let folder = folder.clone();
            found.disk = tokio::task::spawn_blocking(move || disk_fault(&folder)).await.unwrap_or_default();
        }
        without_guard =
            if leases.lacks_guard() { without_guard.saturating_add((!is_early).into()) } else { 0 };
        found.is_guard_down = without_guard >= GUARD_ROUNDS;
        found.proofs.clone_from(&proofs.borrow().by_service);
        found.failed_drills.clone_from(&proofs.borrow().failed_drills);
        found.uncovered_containers.clone_from(&uncovered.borrow());
        found.round_trips.clone_from(&round_trips.borrow());
        if let Some(mesh) = &mesh {
            add_paths(&mut found, &mesh.borrow());
        }
        if found != reported {
            let [now, before] = [&found, &reported].map(|it| Condition { proofs: [].into(), ..it.clone() });
            if now != before {
                info!(found = ?now, "condition of this node");
            }
            reported.clone_from(&found);
            core.condition_changed(found).await;
        }
    }
}

fn add_paths(condition: &mut Condition, mesh: &MeshStatus) {
    for peer in mesh.peers.iter().filter(|peer| peer.member && peer.state == PeerState::Connected) {
        if peer.path != "direct" {
            condition.relayed.insert(peer.name.clone(), peer.path.clone());
        }
        condition.needs_line_for.extend(peer.needs_line.then(|| peer.name.clone()));
        if let Some(largest) = peer.path_mtu.filter(|largest| *largest < mesh.mtu) {
            condition.narrow_paths.insert(peer.name.clone(), largest);
        }
    }
}

fn disk_fault(folder: &Path) -> Option<DiskFault> {
    let disk = statvfs(folder).ok()?;
    if disk.flags().contains(FsFlags::ST_RDONLY) {
        return Some(DiskFault::ReadOnly);
    }
    let [size, free] =
        [disk.blocks(), disk.blocks_available()].map(|blocks| blocks.saturating_mul(disk.fragment_size()));
    // Some file systems have no fixed number of files.
    let is_out_of_files = disk.files() > 0 && disk.files_available() == 0;
    (free < FULL_BYTES.min(size / 100) || is_out_of_files).then_some(DiskFault::Full)
}

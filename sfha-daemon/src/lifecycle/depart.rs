//! Leaving a cluster: the steps, which survive a restart, and the cleanup.
//!
//! ```text
//!   sfha leave ─▶ Asked ─standby, RemoveNode─▶ Out ─▶ Corosync and mesh down, files gone ─▶ no marker
//!   removed by others ─────────────────────────▲
//!   sfha leave --force, the last node ─────────┘
//! ```
//!
//! The marker (`leaving.json`) is written before each arrow. After a restart the daemon goes on from there.

use std::path::{Path, PathBuf};
use std::time::Duration;

use sfha_core::cluster::may_stop_first;
use sfha_proto::Failure;
use tracing::{info, warn};

use crate::actuators::compose::remove_keepers;
use crate::background::qdevice::certificate;
use crate::error::describe;
use crate::io::netlink::Netlink;
use crate::io::systemd::{COROSYNC, GUARD, Systemd};
use crate::mesh::take_down;
use crate::storage::leaving::{Marker, Removed};
use crate::storage::node_files::{node_files, put_back};
use crate::storage::paths::Paths;
use crate::storage::{corosync_conf, files};

/// How long a node whose vote the others need keeps Corosync running. They remove it from their node list meanwhile.
const OTHERS_RELOAD_TIME: Duration = Duration::from_secs(4);

/// The other nodes, whose quorum may depend on this node's Corosync.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rest {
    /// There are none.
    None,
    /// Unknown: the daemon has restarted since.
    Unknown,
    /// Some.
    Nodes {
        /// How many there are.
        all: usize,
        /// How many are online.
        online: usize,
    },
}

/// Cleans up after a node that was removed. Failures are logged and the rest is still done, except for files that make
/// the node a member or hold secrets.
///
/// # Errors
/// `file-write` if such a file cannot be removed. The marker stays, and the next start tries again.
pub async fn clean_up(marker: &Marker, rest: Rest, paths: &Paths, systemd: &Systemd) -> Result<(), Failure> {
    info!(cluster = marker.cluster, node = marker.node, "leaving the cluster for good");
    let needed = match rest {
        Rest::None => false,
        Rest::Unknown => systemd.active_state(COROSYNC).await.is_ok_and(|state| state == "active"),
        Rest::Nodes { all, online } => !may_stop_first(all, online),
    };
    if needed {
        tokio::time::sleep(OTHERS_RELOAD_TIME).await;
    }
    let ours = files::read_text(&paths.corosync_conf())
        .is_ok_and(|text| text.is_none_or(|text| corosync_conf::is_ours(&text)));
    if ours && let Err(error) = systemd.stop(COROSYNC).await {
        warn!(error = describe(&error), "corosync not stopped");
    }
    if let Err(error) = systemd.stop(GUARD).await {
        warn!(error = describe(&error), "the guard of services is not stopped");
    }
    if paths.project_data().exists()
        && let Err(error) = remove_keepers().await
    {
        warn!(%error, "the containers that keep Docker volumes from a prune stay");
    }
    files::remove(&paths.leases())?;
    if let Err(failure) = files::remove(&paths.sysctl()) {
        warn!(%failure, "nonlocal_bind stays set at boot");
    }
    // In a cluster without a mesh, an interface of that name is not ours.
    let had_mesh = paths.mesh().exists() || paths.wg_conf().exists();
    match Netlink::open().await {
        Ok(_) if !had_mesh => {}
        Ok((netlink, _)) => take_down(&netlink, systemd).await,
        Err(error) => warn!(%error, "cannot take the mesh down"),
    }
    if marker.removed {
        Removed { cluster: marker.cluster.clone(), node: marker.node.clone() }.save(paths)?;
    }
    wipe(paths, ours)?;
    certificate::uninstall(paths)?;
    files::remove(&paths.leaving())?;
    info!("this node has no cluster any more");
    Ok(())
}

/// Removes every file of the cluster, copies with a suffix included. `leaving.json` and `removed.json` stay, and so
/// does what operators put into `/etc/sfha`.
fn wipe(paths: &Paths, corosync_is_ours: bool) -> Result<(), Failure> {
    // First: without it this node has no cluster, whatever else is left.
    files::remove(&paths.config())?;
    // Volumes outlast the cluster, and `sfhad hand-back` needs their settings.
    let kept = [vec![paths.leaving(), paths.removed()], files_in(&paths.lib().join("volumes"))].concat();
    let known = node_files(paths);
    let is_ours = |file: &PathBuf| {
        let text = file.to_string_lossy();
        known.iter().any(|known| text.starts_with(&*known.path.to_string_lossy()))
    };
    let own = files_in(paths.etc()).into_iter().filter(is_ours);
    let keys = files_below(&paths.etc().join("wireguard"));
    for file in own.chain(keys).chain(files_below(paths.lib())).filter(|file| !kept.contains(file)) {
        files::remove(&file)?;
    }
    if corosync_is_ours {
        // Last: corosync.conf shows whose files they are.
        for path in [paths.corosync_authkey(), paths.corosync_conf()] {
            if !put_back(&path)? {
                files::remove(&path)?;
            }
        }
    }
    Ok(())
}

/// The files in a folder and in those below it.
fn files_below(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(folder) else { return Vec::new() };
    let folders = entries.flatten().filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    let below = folders.flat_map(|entry| files_below(&entry.path()));
    files_in(folder).into_iter().chain(below).collect()
}

fn files_in(folder: &Path) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(folder) else { return Vec::new() };
    entries.flatten().map(|entry| entry.path()).filter(|path| !path.is_dir()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::leaving::Stage;
    use crate::storage::node_files::replaced;

    #[test]
    fn all_files_of_the_cluster_are_removed_and_replaced_ones_are_restored() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::under(root.path());
        let marker = Marker::new(Stage::Out, "prod", "n1");
        marker.save(&paths).unwrap();
        for path in [
            paths.config(),
            paths.mesh(),
            paths.cluster_key(),
            paths.private_key(),
            paths.public_key(),
            replaced(&paths.private_key()),
            paths.wg_conf(),
            paths.state(),
            paths.lib().join("backup/state.json"),
            paths.joining(),
            paths.corosync_conf(),
            paths.corosync_authkey(),
            paths.etc().join("theirs.sh"),
        ] {
            files::write_atomic(&path, b"ours", 0o600).unwrap();
        }
        let before = replaced(&paths.corosync_conf());
        files::write_atomic(&before, b"theirs", 0o644).unwrap();
        wipe(&paths, true).unwrap();
        assert_eq!(std::fs::read(paths.corosync_conf()).unwrap(), b"theirs");
        let mut left: Vec<PathBuf> = [paths.etc().to_owned()]
            .into_iter()
            .chain([paths.lib().to_owned(), paths.corosync_conf().parent().unwrap().to_owned()])
            .flat_map(|folder| files_below(&folder))
            .collect();
        left.sort();
        let mut wanted = vec![paths.corosync_conf(), paths.etc().join("theirs.sh"), paths.leaving()];
        wanted.sort();
        assert_eq!(left, wanted);
        assert_eq!(Marker::load(&paths).unwrap(), Some(marker));
        // Again, as after an interruption.
        wipe(&paths, true).unwrap();
    }
}

//! The files of a node, in one table. Backup, restore, `leave`, the undo of a failed `init` or `join`, `doctor` and
//! `report` take their lists from it.
//!
//! `/var/lib/sfha` also has two folders: `record/` ([`Paths::recordings`]) and `backup/` ([`super::backup`]).

use std::path::{Path, PathBuf};

use sfha_proto::Failure;

use crate::storage::files;
use crate::storage::paths::Paths;

/// When a node with a cluster cannot run without a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Needed {
    /// It can always run without it.
    Never,
    /// Only if the cluster has a mesh.
    InMesh,
    /// It never can.
    Always,
}

/// A row of the table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeFile {
    /// Its path.
    pub path: PathBuf,
    /// The mode it is written with. An operator may change that of `config.yml`.
    pub mode: u32,
    /// Holds a key. `report` removes its content from everything it collects.
    pub secret: bool,
    /// Whether the node can run without it.
    pub needed: Needed,
    /// Part of `sfha backup`. The others are generated, or belong to a join or leave in progress.
    pub in_backup: bool,
    /// The last good version is kept in `backup/`.
    pub has_copy: bool,
    /// Written by `init` and `join`, and removed if they fail. The others outlive the attempt: `joining.key` for the
    /// next attempt with the same token, the history to show what failed.
    pub set_up: bool,
}

/// The table. `config.yml` is first: files are removed in this order, and without it a node has no cluster.
#[rustfmt::skip]
pub fn node_files(paths: &Paths) -> Vec<NodeFile> {
    use Needed::{Always, InMesh, Never};
    const NO: bool = false;
    const YES: bool = true;
    let rows = [
        //                          mode   secret needed  backup copy set up
        (paths.config(),           0o600,  NO,   Never,   YES,  YES,  YES),
        (paths.mesh(),             0o644,  NO,   Never,   YES,  YES,  YES),
        (paths.cluster_key(),      0o600,  YES,  Always,  YES,  NO,   YES),
        (paths.next_cluster_key(), 0o600,  YES,  Never,   YES,  NO,   YES),
        (paths.private_key(),      0o600,  YES,  InMesh,  YES,  NO,   YES),
        (paths.next_key(),         0o600,  YES,  Never,   YES,  NO,   YES),
        (paths.public_key(),       0o644,  NO,   Never,   YES,  NO,   YES),
        (paths.wg_conf(),          0o600,  NO,   Never,   NO,   NO,   YES),
        (paths.state(),            0o600,  NO,   Always,  YES,  YES,  YES),
        (paths.state_reserve(),    0o600,  NO,   Never,   NO,   NO,   YES),
        (paths.config_base(),      0o600,  NO,   Never,   YES,  NO,   YES),
        (paths.endpoints(),        0o644,  NO,   Never,   YES,  NO,   YES),
        (paths.last_leases(),      0o600,  NO,   Never,   NO,   NO,   YES),
        (paths.clean_stops(),      0o600,  NO,   Never,   NO,   NO,   YES),
        (paths.alerts(),           0o600,  NO,   Never,   NO,   NO,   YES),
        (paths.last_sign(),        0o600,  NO,   Never,   NO,   NO,   YES),
        (paths.proofs(),           0o600,  NO,   Never,   NO,   NO,   YES),
        (paths.failed_drills(),    0o600,  NO,   Never,   NO,   NO,   YES),
        (paths.project_data(),     0o600,  NO,   Never,   NO,   NO,   YES),
        (paths.upgraded(),         0o600,  NO,   Never,   NO,   NO,   YES),
        (paths.restored(),         0o600,  NO,   Never,   NO,   NO,   YES),
        (paths.joining(),          0o600,  YES,  Never,   NO,   NO,   NO),
        (paths.leaving(),          0o600,  NO,   Never,   NO,   NO,   NO),
        (paths.removed(),          0o600,  NO,   Never,   NO,   NO,   NO),
        (paths.history(),          0o640,  NO,   Never,   NO,   NO,   NO),
        (paths.corosync_conf(),    0o644,  NO,   Always,  YES,  NO,   YES),
        (paths.corosync_authkey(), 0o400,  YES,  Always,  YES,  NO,   YES),
    ];
    rows.into_iter()
        .map(|(path, mode, secret, needed, in_backup, has_copy, set_up)| {
            NodeFile { path, mode, secret, needed, in_backup, has_copy, set_up }
        })
        .collect()
}

/// Where `init` and `join` keep a file that they replace.
pub fn replaced(path: &Path) -> PathBuf {
    let name = path.file_name().map(|name| name.to_string_lossy()).unwrap_or_default();
    path.with_file_name(format!("{name}.before-sfha"))
}

/// Puts back a file that `init` or `join` replaced; `false` if there was none.
///
/// # Errors
/// `file-write`.
pub fn put_back(path: &Path) -> Result<bool, Failure> {
    let replaced = replaced(path);
    if !replaced.exists() {
        return Ok(false);
    }
    files::rename(&replaced, path)?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_of_0_1_0_holds_no_file_that_is_not_restored() {
        let in_0_1_0 = "etc/sfha/config.yml etc/sfha/mesh.yml etc/sfha/cluster.key etc/sfha/wireguard/private.key \
                        etc/sfha/wireguard/next.key etc/sfha/wireguard/public.key var/lib/sfha/state.json \
                        var/lib/sfha/config-base.json var/lib/sfha/endpoints.json etc/corosync/corosync.conf \
                        etc/corosync/authkey";
        let rows = node_files(&Paths::system());
        for path in in_0_1_0.split_whitespace() {
            let row = rows.iter().find(|row| row.path == Path::new("/").join(path));
            assert!(row.is_some_and(|row| row.in_backup), "{path}");
        }
    }

    #[test]
    fn keys_are_private_and_config_yml_is_removed_first() {
        let rows = node_files(&Paths::system());
        assert!(rows.iter().all(|row| !row.secret || row.mode & 0o077 == 0));
        assert_eq!(rows[0].path, Paths::system().config());
    }
}

//! `sfha backup` and `sfha restore`: all files that a cluster member needs, in one archive.
//!
//! The archive of any node contains the shared state and keys of the cluster. A restored node reconnects to the other
//! nodes; restored with `alone` it becomes a cluster of one node, which new nodes can join. Only the files in [`Paths`]
//! are written.

use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use sfha_core::Command;
use sfha_core::fencing::FencingSettings;
use sfha_proto::fencing::SECRETS_DIR;
use sfha_proto::secret::{self, Secret};
use sfha_proto::{ErrorCode, Failure};
use tracing::info;
use zeroize::Zeroizing;

use crate::error::internal;
use crate::io::systemd::{COROSYNC, Systemd};
use crate::storage::files;
use crate::storage::leaving::Marker;
use crate::storage::node_files::node_files;
use crate::storage::paths::Paths;
use crate::storage::store::{self, Node};

const FORMAT: u32 = 1;

/// Largest archive that is read, in bytes.
pub const MAX_ARCHIVE_BYTES: u64 = 64 * 1024 * 1024;

/// An archive. It contains secrets.
#[derive(Serialize, Deserialize)]
pub struct Archive {
    /// Version of the archive format: 1.
    pub format: u32,
    /// Version of the program that created it.
    pub sfha: String,
    /// Time of creation, RFC 3339.
    pub made: String,
    /// Name of the cluster.
    pub cluster: String,
    /// Name of the node.
    pub node: String,
    files: Vec<Entry>,
    /// Fencing secrets that are not included, because they are outside the configuration folder.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    left_out: Vec<PathBuf>,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    /// Relative to the root.
    path: String,
    /// Octal.
    mode: String,
    /// Base64.
    #[serde(serialize_with = "secret::reveal")]
    content: Secret<String>,
}

/// Result of a restore.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Restored {
    /// Name of the cluster.
    pub cluster: String,
    /// Name of this node.
    pub node: String,
    /// Names of the nodes in the restored cluster.
    pub nodes: Vec<String>,
}

/// Every file that can be in it, with its mode.
fn contents(paths: &Paths) -> Vec<(PathBuf, u32)> {
    let in_backup = node_files(paths).into_iter().filter(|file| file.in_backup);
    in_backup.map(|file| (file.path, file.mode)).collect()
}

/// Files in the fencing settings: those in the configuration folder with their modes, and all others.
fn fencing_files(paths: &Paths, settings: &FencingSettings) -> (Vec<(PathBuf, u32)>, Vec<PathBuf>) {
    let own: Vec<PathBuf> = contents(paths).into_iter().map(|(path, _)| path).collect();
    let (mut included, mut left_out) = (Vec::new(), Vec::new());
    for (file, mode) in settings.files() {
        let name = file.strip_prefix(SECRETS_DIR).ok().filter(|name| name.components().count() == 1);
        match name.and_then(Path::file_name).map(|name| paths.etc().join(name)) {
            Some(path) if !own.contains(&path) => included.push((path, mode)),
            _ => left_out.push(file),
        }
    }
    (included, left_out)
}

/// Creates an archive of this node.
///
/// # Errors
/// `not-configured`; `file-invalid` or `file-mode` if a file of the node cannot be used.
pub fn make(paths: &Paths) -> Result<Archive, Failure> {
    let node = Node::load(paths)?.ok_or(ErrorCode::NotConfigured)?;
    let mut entries = Vec::new();
    let (fencing, left_out) = fencing_files(paths, &node.state.stonith);
    for (path, mode) in contents(paths).into_iter().chain(fencing) {
        // An operator may have restricted a file further.
        let mode = files::mode(&path).map_or(mode, |found| found & mode);
        if let Some(bytes) = files::read_bytes(&path)? {
            let content = STANDARD.encode(&*bytes).into();
            let path = path.strip_prefix(paths.root()).unwrap_or(&path).display().to_string();
            entries.push(Entry { path, mode: format!("{mode:04o}"), content });
        }
    }
    Ok(Archive {
        format: FORMAT,
        sfha: env!("CARGO_PKG_VERSION").to_owned(),
        made: Timestamp::now().strftime("%Y-%m-%dT%H:%M:%SZ").to_string(),
        cluster: node.state.cluster.clone(),
        node: node.config.node.name.clone(),
        files: entries,
        left_out,
    })
}

/// Parses an archive.
///
/// # Errors
/// `file-invalid` if it is damaged or has a newer format.
pub fn read(name: &str, text: &str) -> Result<Archive, Failure> {
    #[derive(Deserialize)]
    struct Head {
        format: u32,
    }
    let path = Path::new(name);
    let wrong = |error: serde_json::Error| files::invalid_at(path, error.line(), &error.to_string());
    let Head { format } = serde_json::from_str(text).map_err(wrong)?;
    if format != FORMAT {
        return Err(files::unknown_version(path, text, "format", format));
    }
    serde_json::from_str(text).map_err(wrong)
}

/// Restores a node. Stops its daemon and Corosync, and does not start them again.
///
/// # Errors
/// `already-configured` if this machine is another node; `file-invalid` if the archive is incomplete; `file-write`;
/// `internal` if systemd cannot stop a unit.
pub async fn restore(
    paths: &Paths,
    systemd: &Systemd,
    name: &str,
    archive: &Archive,
    alone: bool,
) -> Result<Restored, Failure> {
    if let Ok(Some(here)) = Node::load(paths)
        && (here.state.cluster != archive.cluster || here.config.node.name != archive.node)
    {
        return Err(Failure::new(ErrorCode::AlreadyConfigured)
            .with("cluster", here.state.cluster)
            .with("node", here.config.node.name));
    }
    // Unpacked and checked in /run first, so that no keys reach the disk.
    let run = paths.run();
    let staging = std::fs::create_dir_all(run)
        .and_then(|()| tempfile::Builder::new().prefix("restore-").tempdir_in(run))
        .map_err(|error| files::write_failed(run, &error))?;
    let staged = Paths::under(staging.path());
    unpack(name, archive, &staged)?;
    let node = unpacked(name, &staged, alone)?;

    for unit in ["sfha.service", COROSYNC] {
        systemd.stop(unit).await.map_err(|error| internal(&format!("stop {unit}"), &error))?;
    }
    // First, so that the old state is never there without it.
    files::write_atomic(&paths.restored(), b"", 0o600)?;
    for ((from, mode), (to, _)) in contents(&staged).into_iter().zip(contents(paths)) {
        match files::read_bytes(&from)? {
            Some(bytes) => {
                let mode = files::mode(&from).map_or(mode, |found| found & mode);
                files::write_atomic(&to, &bytes, mode)?;
            }
            None => files::remove(&to)?,
        }
    }
    let (staged_files, _) = fencing_files(&staged, &node.state.stonith);
    let (files, _) = fencing_files(paths, &node.state.stonith);
    for ((from, mode), (to, _)) in staged_files.into_iter().zip(files) {
        // A file that is not in the archive may have been created by an operator.
        if let Some(bytes) = files::read_bytes(&from)? {
            files::write_atomic(&to, &bytes, mode)?;
        }
    }
    Marker::clear(paths)?;
    info!(cluster = archive.cluster, node = archive.node, made = archive.made, alone, "restored");
    let nodes = node.state.nodes.values().map(|node| node.name.clone()).collect();
    Ok(Restored { cluster: node.state.cluster.clone(), node: node.config.node.name.clone(), nodes })
}

/// The unpacked node, ready to start.
fn unpacked(name: &str, staged: &Paths, alone: bool) -> Result<Node, Failure> {
    let mut node = Node::load(staged)
        .map_err(|failure| in_archive(name, staged, failure))?
        .ok_or_else(|| files::invalid(Path::new(name), "config.yml is not in it"))?;
    // Some of these tokens may have been used or revoked since. The other nodes know which are still valid.
    node.state.invites.clear();
    node.state.distrust_copies();
    if alone {
        make_alone(&mut node)?;
    }
    store::persist(staged, &node.state, node.me)?;
    Ok(node)
}

/// Names the archive and the file in it, since the unpacked copy is gone when the operator reads the error.
fn in_archive(name: &str, staged: &Paths, mut failure: Failure) -> Failure {
    failure.details.remove("backup");
    let path = failure.details.get("path").and_then(|path| path.as_str()).map(Path::new);
    let inner = path.and_then(|path| path.strip_prefix(staged.root()).ok());
    let shown = inner.map_or_else(|| name.to_owned(), |inner| format!("{name}:{}", inner.display()));
    failure.with("path", shown)
}

fn unpack(name: &str, archive: &Archive, staged: &Paths) -> Result<(), Failure> {
    let own = contents(staged);
    let is_node_file =
        |entry: &&Entry| own.iter().any(|(known, _)| *known == staged.root().join(&entry.path));
    let (own_entries, others): (Vec<&Entry>, Vec<&Entry>) = archive.files.iter().partition(is_node_file);
    unpack_entries(name, &own_entries, &own, staged)?;
    // The unpacked state names the files of fencing.
    let node = Node::load(staged).ok().flatten();
    let fencing = node.map(|node| fencing_files(staged, &node.state.stonith).0).unwrap_or_default();
    unpack_entries(name, &others, &fencing, staged)
}

fn unpack_entries(
    name: &str,
    entries: &[&Entry],
    known: &[(PathBuf, u32)],
    staged: &Paths,
) -> Result<(), Failure> {
    for entry in entries {
        let wrong = |reason: &str| files::invalid(Path::new(name), &format!("{}: {reason}", entry.path));
        let path = staged.root().join(&entry.path);
        let (path, most) =
            known.iter().find(|(known, _)| *known == path).ok_or_else(|| wrong("no file of a node"))?;
        let mode = u32::from_str_radix(&entry.mode, 8).map_err(|_| wrong("no mode"))?;
        let bytes = STANDARD.decode(entry.content.reveal()).map(Zeroizing::new);
        files::write_atomic(path, &bytes.map_err(|_| wrong("not base64"))?, mode & most)?;
    }
    Ok(())
}

/// Removes all other nodes and makes the state newer than any state they have.
fn make_alone(node: &mut Node) -> Result<(), Failure> {
    let state = &mut node.state;
    let others: Vec<_> = state.nodes.keys().copied().filter(|id| *id != node.me).collect();
    for id in others {
        // Corosync is stopped and reads the new list at its next start.
        state.removing.clear();
        state.apply(&Command::RemoveNode { node: id })?;
    }
    state.removing.clear();
    state.apply(&Command::BeginEpoch { after: state.epoch })?;
    state.keep_epoch();
    Ok(())
}

#[cfg(test)]
mod tests;

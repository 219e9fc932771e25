//! Loads a node from its files, and writes its state before a command is acknowledged.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sfha_core::probing::packet::MAX_PACKET;
use sfha_core::{ClusterState, NodeId};
use sfha_proto::compat::Release;
use sfha_proto::{Failure, Secret};
use tracing::warn;
use zeroize::Zeroizing;

use crate::error::internal;
use crate::io::wireguard::PrivateKey;
use crate::storage::backup;
use crate::storage::config_file::{self, ConfigFile};
use crate::storage::corosync_conf::{ConfNode, CorosyncConf, node_name, render};
use crate::storage::files;
use crate::storage::keyring::Keyring;
use crate::storage::leaving::Marker;
use crate::storage::mesh_file::MeshFile;
use crate::storage::paths::Paths;

mod keys;

pub use keys::{committed_key, load_next_key, load_private_key, own_key, save_keys, save_next_key};

/// Length of the cluster's secret, in bytes.
pub const SECRET_BYTES: usize = 32;

/// A node that has a cluster, as loaded from disk.
pub struct Node {
    /// Where its files are.
    pub paths: Paths,
    /// This node's id.
    pub me: NodeId,
    /// `config.yml`.
    pub config: ConfigFile,
    /// `mesh.yml` and the private key; `None` for a cluster on the LAN.
    pub mesh: Option<(MeshFile, PrivateKey)>,
    /// The key that authenticates this node on the LAN; `None` in a mesh, where the tunnel does.
    pub lan_key: Option<PrivateKey>,
    /// The secret that signs tokens and datagrams.
    pub secret: Keyring,
    /// The replicated state.
    pub state: ClusterState,
}

impl Node {
    /// Loads all files; `None` if this node has no cluster. If all are valid, they are copied to [`backup`].
    ///
    /// # Errors
    /// `file-invalid` or `file-mode` for the first file that cannot be used.
    pub fn load(paths: &Paths) -> Result<Option<Self>, Failure> {
        let node = Self::read(paths).map_err(|failure| backup::mention(paths, failure))?;
        if node.is_some() {
            backup::keep(paths);
        }
        Ok(node)
    }

    fn read(paths: &Paths) -> Result<Option<Self>, Failure> {
        if !has_cluster(paths) {
            return Ok(None);
        }
        let Some(config) = ConfigFile::load(paths)? else { return Ok(None) };
        let missing = |path: std::path::PathBuf| files::invalid(&path, "missing");
        let state = load_state(paths)?.ok_or_else(|| missing(paths.state()))?;
        // The key tells which node this is, also if another node's file was copied here.
        if let Some(key) = load_private_key(paths)?
            && let Some(own) = state.node_of_key(&key.public().to_string())
            && own.name != config.node.name
        {
            config_file::check_names(paths, &state.cluster, &own.name)?;
        }
        let me = state.node_id(&config.node.name).ok_or_else(|| {
            let text = files::read_text(&paths.config()).ok().flatten().unwrap_or_default();
            files::invalid_at(
                &paths.config(),
                files::line_of(&text, &["node", "name"]),
                &format!("node.name: the cluster has no node {:?}", config.node.name),
            )
        })?;
        let mesh = match &state.mesh {
            None => None,
            Some(_) => {
                let file = MeshFile::load(paths)?.ok_or_else(|| missing(paths.mesh()))?;
                let key = own_key(paths, &state.nodes[&me])?;
                Some((file, key))
            }
        };
        let lan_key = match &state.mesh {
            None => load_private_key(paths)?,
            Some(_) => None,
        };
        let secret = load_secret(paths)?.ok_or_else(|| missing(paths.cluster_key()))?.into();
        Ok(Some(Self { paths: paths.clone(), me, config, mesh, lan_key, secret, state }))
    }
}

/// A `config.yml` alone makes no member: an operator may write one before `init` or `join`.
pub fn has_cluster(paths: &Paths) -> bool {
    let is_set_up = paths.state().exists() || paths.cluster_key().exists() && !paths.joining().exists();
    paths.config().exists() && is_set_up
}

#[derive(serde::Deserialize)]
struct Head {
    format: u32,
}

/// Reads the replicated state; `None` if it does not exist.
///
/// # Errors
/// `file-invalid` with the line.
pub fn load_state(paths: &Paths) -> Result<Option<ClusterState>, Failure> {
    let path = paths.state();
    let Some(text) = files::read_text(&path)? else { return Ok(None) };
    // First: later formats may have other fields.
    if let Ok(Head { format }) = serde_json::from_str(&text)
        && !(Release::FIRST..=Release::CURRENT).contains(&Release::of_format(format))
    {
        return Err(files::unknown_version(&path, &text, "format", format));
    }
    serde_json::from_str(&text).map(Some).map_err(|error| {
        files::invalid_at(&path, error.line(), &error.to_string()).with("column", error.column())
    })
}

/// Reads the secret that signs tokens; `None` if it does not exist.
///
/// # Errors
/// `file-mode`, `file-invalid`.
pub fn load_secret(paths: &Paths) -> Result<Option<Secret<Vec<u8>>>, Failure> {
    read_secret(&paths.cluster_key())
}

pub(super) fn read_secret(path: &Path) -> Result<Option<Secret<Vec<u8>>>, Failure> {
    let Some(bytes) = files::read_secret(path)? else { return Ok(None) };
    let wrong = |reason| files::invalid_at(path, 1, reason);
    let text = files::secret_text(path, &bytes).map_err(|_| wrong("not base64"))?;
    let secret: Secret<_> = STANDARD.decode(text.trim()).map_err(|_| wrong("not base64"))?.into();
    if secret.reveal().len() < SECRET_BYTES {
        return Err(wrong("too short"));
    }
    Ok(Some(secret))
}

/// Writes the secret that signs tokens.
///
/// # Errors
/// `file-write`.
pub fn save_secret(paths: &Paths, secret: &[u8]) -> Result<(), Failure> {
    write_secret(&paths.cluster_key(), secret)
}

pub(super) fn write_secret(path: &Path, secret: &[u8]) -> Result<(), Failure> {
    let text = Zeroizing::new(format!("{}\n", STANDARD.encode(secret)));
    files::write_atomic(path, text.as_bytes(), 0o600)
}

/// Random bytes from the kernel.
///
/// # Errors
/// `internal` if that fails.
pub fn random(length: usize) -> Result<Zeroizing<Vec<u8>>, Failure> {
    let mut bytes = Zeroizing::new(vec![0; length]);
    getrandom::fill(&mut bytes).map_err(|error| internal("getrandom", &error))?;
    Ok(bytes)
}

/// Writes the state, after `corosync.conf` and `mesh.yml`, which are generated from it: a state on disk always has its
/// `corosync.conf`.
///
/// # Errors
/// `file-write`.
pub fn persist(paths: &Paths, state: &ClusterState, me: NodeId) -> Result<(), Failure> {
    if !state.nodes.contains_key(&me) {
        // This node was removed. It needs no newer state than that.
        let config = ConfigFile::load(paths).ok().flatten();
        let node = config.map(|config| config.node.name).unwrap_or_default();
        return Marker::out(paths, &state.cluster, &node).map(drop);
    }
    let conf = corosync_conf(state, me, &host_name())?;
    files::write_if_changed(&paths.corosync_conf(), conf.as_bytes(), 0o644)?;
    if state.mesh.is_some() {
        match MeshFile::load(paths) {
            Ok(Some(mut file)) => {
                file.set_peers(state, me);
                file.save(paths)?;
            }
            Ok(None) => {}
            // An operator may be editing it. It is not replaced.
            Err(failure) => warn!(%failure, "mesh.yml cannot be read and stays as it is"),
        }
    }
    let text = serde_json::to_vec_pretty(state)
        .map_err(|error| files::invalid(&paths.state(), &error.to_string()))?;
    super::reserve::write(&paths.state(), &paths.state_reserve(), &text, 0o600)
}

/// The host name (`uname -n`); empty if it is not UTF-8.
pub fn host_name() -> String {
    nix::unistd::gethostname().ok().and_then(|name| name.into_string().ok()).unwrap_or_default()
}

/// Renders the `corosync.conf` of a state for the node `me` on the host `host`.
///
/// # Errors
/// `internal` if the state has a value that the file cannot hold.
pub fn corosync_conf(state: &ClusterState, me: NodeId, host: &str) -> Result<String, Failure> {
    let node = |(id, node): (&NodeId, &sfha_core::state::Node)| ConfNode {
        id: *id,
        name: node_name(&node.name, *id == me, host),
        ring0: node.address,
        ring1: node.lan_address.filter(|_| state.links().contains(&sfha_core::state::links::Link::Lan)),
    };
    let conf = CorosyncConf {
        cluster_name: state.cluster.clone(),
        config_version: state.corosync.config_version,
        nodes: state.nodes.iter().map(node).collect(),
        profile: state.timing().profile,
        mtu: Some(MAX_PACKET),
        device: state.corosync.qdevice.clone(),
    };
    render(&conf).map_err(|error| internal("corosync.conf", &error))
}

#[cfg(test)]
mod tests;

//! `/etc/sfha/mesh.yml`: the settings of this node in the mesh, and the last known endpoint of every peer.

use std::net::IpAddr;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use sfha_core::state::mesh::MTU;
use sfha_core::{ClusterState, NodeId};
use sfha_proto::Failure;

use crate::storage::files;
use crate::storage::paths::Paths;

/// Version of the format.
const FORMAT: u32 = 1;

/// The file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MeshFile {
    /// Version of the format: 1.
    pub version: u32,
    /// Name of the interface.
    pub interface: String,
    /// This node's address, with the prefix length of the network.
    pub address: IpNet,
    /// UDP port.
    pub port: u16,
    /// MTU, in bytes, until `sfha mesh set-mtu` has put one into the state.
    pub mtu: u32,
    /// The endpoint at which other nodes reach this one, `HOST:PORT`. Rewritten by the daemon.
    #[serde(default)]
    pub endpoint: Option<String>,
    /// The other nodes and peers. Rewritten by the daemon.
    #[serde(default)]
    pub peers: Vec<MeshFilePeer>,
}

#[derive(Deserialize)]
struct Head {
    version: u32,
}

/// One peer in the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MeshFilePeer {
    /// Name of the node.
    pub name: String,
    /// Its address in the mesh.
    pub ip: IpAddr,
    /// Its public key, base64.
    pub public_key: String,
    /// Its endpoint.
    #[serde(default)]
    pub endpoint: Option<String>,
}

impl MeshFile {
    /// The file of a node without peers.
    pub fn new(interface: &str, address: IpNet, port: u16, mtu: u32, endpoint: Option<String>) -> Self {
        Self {
            version: FORMAT,
            interface: interface.to_owned(),
            address,
            port,
            mtu,
            endpoint,
            peers: Vec::new(),
        }
    }

    /// Reads it; `None` if it does not exist.
    ///
    /// # Errors
    /// `file-invalid` with the line. A damaged file is never replaced.
    pub fn load(paths: &Paths) -> Result<Option<Self>, Failure> {
        let path = paths.mesh();
        let Some(text) = files::read_text(&path)? else { return Ok(None) };
        // First: later versions may have other fields.
        if let Ok(Head { version }) = files::parse_yaml(&path, &text)
            && version != FORMAT
        {
            return Err(files::unknown_version(&path, &text, "version", version));
        }
        let file: Self = files::parse_yaml(&path, &text)?;
        // A file that was cut off in the middle of a number can still be parsed.
        let wrong = match file {
            Self { port: 0, .. } => Some(("port", "port 0 is none".to_owned())),
            Self { mtu, .. } if !MTU.contains(&mtu) => {
                Some(("mtu", format!("mtu {mtu} is not between {} and {}", MTU.start(), MTU.end())))
            }
            _ => None,
        };
        match wrong {
            Some((key, reason)) => Err(files::invalid_at(&path, files::line_of(&text, &[key]), &reason)),
            None => Ok(Some(file)),
        }
    }

    /// Sets the peers of node `me`, and its own endpoint, to those in the state.
    pub fn set_peers(&mut self, state: &ClusterState, me: NodeId) {
        if let Some(endpoint) = state.nodes.get(&me).and_then(|node| node.endpoint.clone()) {
            self.endpoint = Some(endpoint);
        }
        let peer = |node: &sfha_core::state::Node| {
            let public_key = node.public_key.clone()?;
            Some(MeshFilePeer {
                name: node.name.clone(),
                ip: node.address,
                public_key,
                endpoint: node.endpoint.clone(),
            })
        };
        let other = |(name, peer): (&String, &sfha_core::state::ExtraPeer)| MeshFilePeer {
            name: name.clone(),
            ip: peer.address,
            public_key: peer.public_key.clone(),
            endpoint: peer.endpoint.clone(),
        };
        let nodes = state.nodes.iter().filter(|(id, _)| **id != me).filter_map(|(_, node)| peer(node));
        self.peers = nodes.chain(state.peers.iter().map(other)).collect();
    }

    /// Writes it if it differs.
    ///
    /// # Errors
    /// `file-write`.
    pub fn save(&self, paths: &Paths) -> Result<(), Failure> {
        let body =
            serde_yaml::to_string(self).map_err(|error| files::invalid(&paths.mesh(), &error.to_string()))?;
        let text = format!("# sfha: this node's mesh. `peers` is rewritten by sfhad.\n{body}");
        files::write_if_changed(&paths.mesh(), text.as_bytes(), 0o644).map(|_| ())
    }
}

//! The ports of replicated databases. Only the other nodes need them, so peers of the mesh and machines on the LAN stay out.

use std::collections::BTreeSet;

use sfha_core::NodeId;

use super::nftables::Ends;
use crate::actuators::driver;
use crate::storage::config_file::ConfigFile;
use crate::storage::paths::Paths;
use crate::storage::store;

/// The databases of which this node has a copy.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Databases {
    pub ports: BTreeSet<u16>,
    /// From each other node to this one.
    pub ends: Vec<Ends>,
    /// The other copies, and their ports.
    pub copies: BTreeSet<(NodeId, u16)>,
}

impl Databases {
    /// `None` if this node has no cluster, or its files cannot be read.
    pub async fn read(paths: &Paths) -> Option<Self> {
        let state = store::load_state(paths).ok()??;
        let me = state.node_id(&ConfigFile::load(paths).ok()??.node.name)?;
        let to = state.nodes.get(&me)?.address;
        let others = || state.nodes.iter().filter(|(id, _)| **id != me);
        let ends = others().map(|(_, node)| Ends { from: node.address, to }).collect();
        let mut found = Self { ends, ..Self::default() };
        for (name, service) in state.services.iter().filter(|(name, _)| state.allows(name, me)) {
            let Some(port) = driver::port(service).await else { continue };
            found.ports.insert(port);
            found
                .copies
                .extend(others().filter(|(id, _)| state.allows(name, **id)).map(|(id, _)| (*id, port)));
        }
        Some(found)
    }
}

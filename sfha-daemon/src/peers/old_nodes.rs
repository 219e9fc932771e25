//! Nodes without [`Feature::Authentication`]. In a mesh, such a node sends and answers requests as plain HTTP, which
//! any program on its machine could do. This is allowed with these nodes only, and to admit a new one.
//!
//! To remove this module once no such node is left, also remove `Connection::Http` and `Token::channel`, and let `sfha
//! doctor` read the clocks of other nodes in another way: it uses the `Date` header of an HTTP response.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use sfha_core::state::token::{is_proven, prove};
use sfha_core::{ClusterState, NodeId};
use sfha_proto::Failure;
use sfha_proto::compat::Feature;
use sfha_proto::message::RotateStep;
use sfha_proto::status::NodeStatus;
use tokio::sync::watch;
use tracing::warn;

use crate::engine::event_loop::CoreHandle;
use crate::storage::files;
use crate::storage::paths::Paths;

pub mod client;
pub mod server;

/// `POST /v1/rotate-key`. The answer is the node's new public key.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RotateRequest {
    /// Do only this step.
    pub step: Option<RotateStep>,
    /// Proves that a daemon sends the request: signature of its text with the cluster's secret.
    pub proof: String,
}

impl RotateRequest {
    /// A request to the node `name`.
    #[must_use]
    pub fn new(name: &str, step: Option<RotateStep>, secret: &[u8]) -> Self {
        Self { step, proof: prove(&Self::text(name, step), secret) }
    }

    fn is_for(&self, name: &str, secret: &[u8]) -> bool {
        is_proven(&Self::text(name, self.step), &self.proof, secret)
    }

    fn text(name: &str, step: Option<RotateStep>) -> String {
        format!("rotate-key {name} {step:?}")
    }
}

/// The other nodes that run the first release, as far as known. Without the file, this node was just upgraded, and all
/// other nodes count as old.
#[must_use]
pub fn load(paths: &Paths, state: &ClusterState, me: NodeId) -> BTreeSet<NodeId> {
    let others: BTreeSet<NodeId> = state.nodes.keys().copied().filter(|id| *id != me).collect();
    let path = paths.old_nodes();
    let text = match files::read_text(&path) {
        Ok(None) => return others,
        Ok(Some(text)) => text,
        Err(failure) => {
            warn!(%failure, "cannot read the list of old nodes, assuming none");
            return BTreeSet::new();
        }
    };
    let known: BTreeSet<NodeId> = serde_json::from_str(&text).unwrap_or_else(|error| {
        warn!(path = %path.display(), %error, "cannot read the list of old nodes, assuming none");
        BTreeSet::new()
    });
    known.intersection(&others).copied().collect()
}

/// Writes the list.
pub fn save(paths: &Paths, old: &BTreeSet<NodeId>) -> Result<(), Failure> {
    let text = serde_json::to_vec(old).unwrap_or_default();
    files::write_if_changed(&paths.old_nodes(), &text, 0o600).map(drop)
}

/// Keeps the list up to date with the versions reported in the CPG group, to which only root has access, and passes it
/// on to `known`.
pub async fn follow(core: CoreHandle, paths: Paths, me: NodeId, known: watch::Sender<BTreeSet<NodeId>>) {
    let mut status = core.watch_status();
    let mut old = load(&paths, &core.state(), me);
    let mut saved = None;
    loop {
        update(&mut old, &status.borrow_and_update().nodes);
        if saved.as_ref() != Some(&old) {
            known.send_replace(old.clone());
            let (paths, list) = (paths.clone(), old.clone());
            match files::off_loop(move || save(&paths, &list)).await {
                Ok(()) => saved = Some(old.clone()),
                Err(failure) => warn!(%failure, "cannot save the list of old nodes"),
            }
        }
        if status.changed().await.is_err() {
            return;
        }
    }
}

/// A node that is away keeps its last known version.
fn update(old: &mut BTreeSet<NodeId>, nodes: &[NodeStatus]) {
    old.retain(|id| nodes.iter().any(|node| node.id == *id));
    for node in nodes {
        match node.program.as_deref() {
            Some(program) if !Feature::Authentication.is_in(program) => _ = old.insert(node.id),
            Some(_) => _ = old.remove(&node.id),
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(id: NodeId, program: Option<&str>) -> NodeStatus {
        NodeStatus {
            site: None,
            witness: false,
            name: format!("node{id}"),
            id,
            online: program.is_some(),
            daemon: program.is_some(),
            standby: false,
            leader: false,
            address: String::new(),
            program: program.map(str::to_owned),
            state: None,
            stepped_out: Vec::new(),
            disk: None,
            cloned: false,
            relayed: Default::default(),
            narrow_paths: Default::default(),
            needs_line_for: Vec::new(),
        }
    }

    #[test]
    fn a_node_counts_as_old_until_it_reports_another_version() {
        let mut old = BTreeSet::from([1, 3, 4, 5]);
        update(
            &mut old,
            &[seen(1, Some("0.2.0")), seen(2, Some("0.2.0")), seen(3, Some("0.1.0")), seen(4, None)],
        );
        assert_eq!(old, BTreeSet::from([3, 4]), "4 is away, 5 was removed");
        update(&mut old, &[seen(1, Some("0.1.0")), seen(2, None), seen(3, Some("0.3.0")), seen(4, None)]);
        assert_eq!(old, BTreeSet::from([1, 4]), "1 was downgraded");
    }
}

//! A node asks the others for a newer state before it starts Corosync. With an older `corosync.conf` than theirs,
//! Corosync exits, and can hang their group (corosync pull request 828).

use std::time::Duration;

use sfha_core::{ClusterState, NodeId};
use sfha_proto::status::Phase;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tracing::{debug, info, warn};

use crate::io::wireguard::PrivateKey;
use crate::peers::api::Api;
use crate::peers::client::{NotOpened, Server};
use crate::peers::server::Service as _;
use crate::storage::store::Node;

/// Time for all nodes to answer.
const ANSWER_DEADLINE: Duration = Duration::from_millis(1500);

/// Asks all other nodes for their state and adopts the newest.
pub async fn catch_up(node: &mut Node) {
    let Some(own) = node.mesh.as_ref().map(|(_, key)| key).or(node.lan_key.as_ref()) else { return };
    if let Some(state) = newer_state(node, &node.state, own, |_| true).await {
        info!(epoch = state.epoch, version = state.version, "a peer has a newer state");
        let epoch = node.state.epoch;
        node.state = state;
        node.state.raise_epoch(epoch);
    }
}

/// For a node that runs: the newest state of the nodes outside its group, if it is newer than its own.
pub async fn newer_outside_group(api: Api) -> Option<ClusterState> {
    let status = api.core.watch_status().borrow().clone();
    let is_outside = |id| {
        !status.nodes.iter().any(|node| node.id == id && node.daemon && status.phase == Phase::Inquorate)
    };
    newer_state(&api.node, &api.core.state(), &api.key()?, is_outside).await
}

async fn newer_state(
    node: &Node,
    state: &ClusterState,
    own: &PrivateKey,
    is_asked: impl Fn(NodeId) -> bool,
) -> Option<ClusterState> {
    let deadline = Instant::now() + ANSWER_DEADLINE;
    let mut requests = JoinSet::new();
    for (_, peer) in state.nodes.iter().filter(|(id, _)| **id != node.me && is_asked(**id)) {
        let (server, own, name) = (Server::node(peer), own.clone(), peer.name.clone());
        requests.spawn(async move {
            let connection = match server.open(&own, deadline).await {
                Ok(connection) => connection,
                Err(NotOpened::NoResponse) => return Ok(None),
                Err(NotOpened::OtherProgram) => {
                    warn!(
                        name,
                        port = server.address.port(),
                        "another program uses the port of this node's daemon"
                    );
                    return Ok(None);
                }
            };
            connection.state(deadline).await.map(Some)
        });
    }
    let mut answers = Vec::new();
    while let Some(done) = requests.join_next().await {
        match done {
            Ok(Ok(answer)) => answers.extend(answer),
            Ok(Err(failure)) => debug!(%failure, "no state from another node"),
            Err(error) => warn!(%error, "cannot ask another node for its state"),
        }
    }
    newest(state, node.me, answers)
}

/// The newest state in the answers, if it is newer than this node's.
fn newest(own: &ClusterState, me: NodeId, answers: Vec<ClusterState>) -> Option<ClusterState> {
    let accepted =
        answers.into_iter().filter(|state| state.cluster == own.cluster && state.nodes.contains_key(&me));
    let newest = accepted.max_by_key(ClusterState::rank)?;
    (newest.rank() > own.rank()).then_some(newest)
}

#[cfg(test)]
mod tests {
    use sfha_core::state::Node as StateNode;

    use super::*;

    #[test]
    fn the_newest_state_of_this_cluster_is_adopted() {
        let state = ClusterState::new("prod", "lan", None, StateNode::new("node1", [10, 0, 0, 1].into()));
        let answer = |version| ClusterState { version, ..state.clone() };
        let version = |answers| newest(&state, 1, answers).map(|state| state.version);
        assert_eq!(version(vec![answer(80), answer(90)]), Some(90));
        assert_eq!(version(vec![answer(state.version)]), None, "not newer");
        let mut foreign = answer(90);
        foreign.cluster = "other".to_owned();
        let mut without_this_node = answer(90);
        without_this_node.nodes.clear();
        assert_eq!(version(vec![foreign, without_this_node]), None);
    }
}

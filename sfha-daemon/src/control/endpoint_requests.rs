//! `sfha mesh set-endpoint`.
//!
//! A router drops the packets of a node that has changed its address, so the nodes behind the router have to call that
//! node. They call before the new endpoint is stored, because the change of address may have cost the quorum.

use std::time::Duration;

use sfha_core::{Command, NodeId};
use sfha_proto::message::EndpointParams;
use sfha_proto::{ErrorCode, Failure};
use tokio::time::{Instant, sleep};

use super::cluster_requests::{find_node, no_mesh};
use crate::lifecycle::runtime::Runtime;
use crate::mesh::{self, own_endpoint};

/// How long this node keeps calling the other one while there is no quorum. The client's timeout is longer.
const CALL_TIME: Duration = Duration::from_secs(20);

/// Time between two calls. The call is repeated because the search for a path may go back to an earlier endpoint.
const CALL_INTERVAL: Duration = Duration::from_millis(500);

pub async fn set(runtime: &Runtime, params: EndpointParams) -> Result<(), Failure> {
    let (file, _) = runtime.node.mesh.as_ref().ok_or_else(no_mesh)?;
    let endpoint = own_endpoint::complete(&params.endpoint, file.port)?;
    let node = params.node.map_or(Ok(runtime.node.me), |name| find_node(runtime, &name))?;
    let outcome = if node == runtime.node.me {
        store(runtime, node, &endpoint).await
    } else {
        call_and_store(runtime, node, &endpoint).await
    };
    outcome.map_err(|failure| match failure.code {
        ErrorCode::NoQuorum => failure
            .with("kind", if node == runtime.node.me { "own-endpoint" } else { "endpoint" })
            .with("name", runtime.core.state().node_name(node))
            .with("endpoint", endpoint),
        _ => failure,
    })
}

async fn store(runtime: &Runtime, node: NodeId, endpoint: &str) -> Result<(), Failure> {
    runtime.core.propose(Command::SetEndpoint { node, endpoint: Some(endpoint.to_owned()) }).await
}

async fn call_and_store(runtime: &Runtime, node: NodeId, endpoint: &str) -> Result<(), Failure> {
    let deadline = Instant::now() + CALL_TIME;
    let key = runtime.core.state().nodes.get(&node).and_then(|it| it.public_key.clone());
    let address = mesh::lookup(endpoint).await;
    loop {
        if let (Some(mesh), Some(key), Some(address)) = (&runtime.mesh, &key, address) {
            mesh.call(key, address).await?;
        }
        let outcome = store(runtime, node, endpoint).await;
        match outcome.as_ref().map_err(|failure| failure.code) {
            Err(ErrorCode::NoQuorum | ErrorCode::Synchronising) if Instant::now() < deadline => {
                sleep(CALL_INTERVAL).await;
            }
            // The same command on another node has already stored the endpoint.
            Err(ErrorCode::AlreadySo) => return Ok(()),
            _ => return outcome,
        }
    }
}

//! Proves that the nodes of a new database reach each other on its port.
//!
//! ```text
//!   service add ──TestPort──▶ each node: listens, unless its server does ──Connect──▶ each other node: connects back
//! ```
//!
//! A refused connection would prove nothing, since firewalls refuse too. A node that is away, or too old to understand
//! the request, is not tested.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use sfha_core::config::resources::Service;
use sfha_core::{ClusterState, NodeId};
use sfha_proto::status::NodeStatus;
use sfha_proto::{ErrorCode, Failure};
use tokio::net::TcpListener;
use tokio::time::Instant;
use tracing::info;

use crate::actuators::driver;
use crate::io::wireguard::PrivateKey;
use crate::peers::api::Request;
use crate::peers::client::{self, Server};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// This node's part in a test.
pub struct PortTest {
    /// Has the addresses and keys of the nodes.
    pub state: Arc<ClusterState>,
    /// This node.
    pub me: NodeId,
    /// Its key.
    pub key: Option<PrivateKey>,
}

impl PortTest {
    /// Tests all paths between the nodes of a service, if it has a built-in driver.
    ///
    /// # Errors
    /// `unreachable` of the `kind` `database`, with the `port` and the `nodes` that are not reached.
    pub async fn prove(&self, service: &Service, nodes: &[NodeStatus]) -> Result<(), Failure> {
        let Some(port) = driver::port(service).await else { return Ok(()) };
        let has_copy = |node: &&NodeStatus| {
            !node.witness && (service.only.is_empty() || service.only.contains(&node.name))
        };
        let nodes: Vec<&NodeStatus> = nodes.iter().filter(has_copy).filter(|node| node.daemon).collect();
        let from = &nodes.iter().map(|node| node.id).collect();
        let tests = nodes.iter().map(|node| async move {
            let is_reached = match node.id == self.me {
                true => self.is_reached(port, from).await,
                false => {
                    self.ask(node.id, Request::TestPort { port, from: from.clone() }, 3 * CONNECT_TIMEOUT)
                        .await
                }
            };
            (is_reached == Some(false)).then_some(node.name.as_str())
        });
        let closed: Vec<&str> = join_all(tests).await.into_iter().flatten().collect();
        if closed.is_empty() {
            return Ok(());
        }
        let failure = Failure::new(ErrorCode::Unreachable).with("kind", "database");
        Err(failure.with("port", port).with("nodes", closed.join(", ")))
    }

    /// Whether these nodes reach this one. The port is free again before the answer.
    pub(super) async fn is_reached(&self, port: u16, from: &BTreeSet<NodeId>) -> Option<bool> {
        let listener = TcpListener::bind(self.address(self.me, port)?).await;
        if listener.as_ref().is_err_and(|error| error.kind() != ErrorKind::AddrInUse) {
            return None;
        }
        let others = from.iter().filter(|node| **node != self.me);
        let asks =
            others.map(|node| self.ask(*node, Request::Connect { port, to: self.me }, 2 * CONNECT_TIMEOUT));
        Some(!join_all(asks).await.contains(&Some(false)))
    }

    pub(super) async fn reaches(&self, port: u16, node: NodeId) -> Option<bool> {
        Some(client::connect(self.address(node, port)?, Instant::now() + CONNECT_TIMEOUT).await.is_ok())
    }

    fn address(&self, node: NodeId, port: u16) -> Option<SocketAddr> {
        Some(SocketAddr::new(self.state.nodes.get(&node)?.address, port))
    }

    async fn ask(&self, node: NodeId, request: Request, limit: Duration) -> Option<bool> {
        let server = Server::node(self.state.nodes.get(&node)?);
        let deadline = Instant::now() + limit;
        let answer = match server.open(self.key.as_ref()?, deadline).await {
            Ok(mut connection) => connection.ask(&request, deadline).await.ok().flatten(),
            Err(_) => None,
        };
        if answer.is_none() {
            info!(node, "the database's port is not tested with this node");
        }
        answer
    }
}

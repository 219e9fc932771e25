//! The client of the [`api`](crate::peers::api).

use std::net::SocketAddr;
use std::time::Duration;

use serde::de::DeserializeOwned;
use sfha_core::ClusterState;
use sfha_core::state::Node as StateNode;
use sfha_proto::history::{Author, HistoryEvent};
use sfha_proto::message::RotateStep;
use sfha_proto::{ErrorCode, Failure, Secret};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tracing::debug;
use zeroize::Zeroizing;

use crate::actuators::compose::{Shared, Versions};
use crate::error::describe;
use crate::io::wireguard::{PrivateKey, PublicKey};
use crate::peers::api::{Admission, JoinRequest, Request};
use crate::peers::channel::Channel;
use crate::storage::files::MAX_FILE_BYTES;
use crate::storage::paths::MESH_API_PORT;

/// Time limit for a connection attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(1500);

/// Delay before the second attempt; doubled for each further one, up to [`ATTEMPT_TIMEOUT`]. So at most four attempts
/// run at the same time, which is the server's limit for a source.
const MIN_ATTEMPT_INTERVAL: Duration = Duration::from_millis(150);

/// A node that answers requests.
#[derive(Debug, Clone)]
pub struct Server {
    /// Its address in the mesh, or on the LAN.
    pub address: SocketAddr,
    /// Its key. During a rotation it may use any of several.
    pub keys: Vec<PublicKey>,
}

/// Why a node cannot be asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NotOpened {
    /// No connection before the deadline.
    NoResponse,
    /// The program that listens there does not have the node's key.
    OtherProgram,
}

impl NotOpened {
    /// The failure with the details that all callers know.
    #[must_use]
    pub fn failure(self, name: &str, endpoint: &str, timeout: Duration) -> Failure {
        let failure = Failure::new(ErrorCode::Unreachable)
            .with("name", name)
            .with("endpoint", endpoint)
            .with("seconds", timeout.as_secs());
        match self {
            Self::NoResponse => failure,
            Self::OtherProgram => failure.with("kind", "other-program").with("port", MESH_API_PORT),
        }
    }
}

/// A connection for one request, to a daemon that has authenticated itself.
pub struct Connection(pub(super) Box<Channel<TcpStream>>);

impl Server {
    /// A node of the cluster.
    #[must_use]
    pub fn node(node: &StateNode) -> Self {
        let keys = [&node.public_key, &node.rotation.next_key, &node.rotation.old_key];
        Self {
            address: SocketAddr::new(node.address, MESH_API_PORT),
            keys: keys.into_iter().flatten().filter_map(|key| key.parse().ok()).collect(),
        }
    }

    /// Connects to the node.
    ///
    /// # Errors
    /// Why the node cannot be asked.
    pub async fn open(&self, own: &PrivateKey, deadline: Instant) -> Result<Connection, NotOpened> {
        for key in &self.keys {
            let stream = connect(self.address, deadline).await?;
            if let Err(error) = stream.set_nodelay(true) {
                debug!(address = %self.address, %error, "cannot set TCP_NODELAY");
            }
            match tokio::time::timeout_at(deadline, Channel::ask(stream, own, key)).await {
                Ok(Ok(channel)) => return Ok(Connection(Box::new(channel))),
                Ok(Err(error)) => debug!(address = %self.address, %key, %error, "not the owner of this key"),
                Err(_) => return Err(NotOpened::NoResponse),
            }
        }
        Err(NotOpened::OtherProgram)
    }
}

/// Connects through the tunnel; retries until the deadline. A tunnel that is just being established loses the first
/// packet, which TCP would resend only after a second (RFC 6298, § 2.1). So further attempts start earlier, while the
/// previous ones continue, because the round trip may be long.
///
/// # Errors
/// [`NotOpened::NoResponse`].
pub async fn connect(address: SocketAddr, deadline: Instant) -> Result<TcpStream, NotOpened> {
    let mut attempts = JoinSet::new();
    let mut pause = MIN_ATTEMPT_INTERVAL;
    let connected = async {
        loop {
            attempts.spawn(tokio::time::timeout(ATTEMPT_TIMEOUT, TcpStream::connect(address)));
            let next = tokio::time::sleep(pause);
            tokio::pin!(next);
            pause = (pause * 2).min(ATTEMPT_TIMEOUT);
            loop {
                tokio::select! {
                    Some(ended) = attempts.join_next() => if let Ok(Ok(Ok(stream))) = ended { return stream },
                    () = &mut next => break,
                }
            }
        }
    };
    tokio::time::timeout_at(deadline, connected).await.map_err(|_| NotOpened::NoResponse)
}

impl Connection {
    /// Asks for admission.
    ///
    /// # Errors
    /// The other node's error, `timed-out`, or `internal` if the connection was lost.
    pub async fn join(mut self, request: &JoinRequest, deadline: Instant) -> Result<Admission, Failure> {
        self.ask(&Request::Join(Box::new(request.clone())), deadline).await
    }

    /// Reads the state.
    ///
    /// # Errors
    /// As [`Connection::join`].
    pub async fn state(mut self, deadline: Instant) -> Result<ClusterState, Failure> {
        self.ask(&Request::State, deadline).await
    }

    /// Reads the node's wall clock, in seconds since 1970.
    ///
    /// # Errors
    /// As [`Connection::join`].
    pub async fn clock(mut self, deadline: Instant) -> Result<i64, Failure> {
        self.ask(&Request::Clock, deadline).await
    }

    /// Reads the events that `node` has missed in epochs after `after`.
    ///
    /// # Errors
    /// As [`Connection::join`].
    pub async fn missed(
        mut self,
        node: String,
        after: Option<u64>,
        deadline: Instant,
    ) -> Result<Vec<HistoryEvent>, Failure> {
        self.ask(&Request::Missed { node, after }, deadline).await
    }

    /// Reads the cluster's secret with this id, in base64; `None` if the node does not have it.
    ///
    /// # Errors
    /// As [`Connection::join`].
    pub async fn secret(mut self, id: String, deadline: Instant) -> Result<Option<Secret<String>>, Failure> {
        self.ask(&Request::Secret { id }, deadline).await
    }

    /// Reads the versions of the Compose projects that run there.
    pub(super) async fn projects(mut self, deadline: Instant) -> Result<Versions, Failure> {
        self.ask(&Request::Projects, deadline).await
    }

    /// Reads what the node knows of the unreplicated data of the Compose projects.
    pub(super) async fn books(mut self, deadline: Instant) -> Result<Shared, Failure> {
        self.ask(&Request::Books, deadline).await
    }

    /// Reads the node's endpoint on its LAN.
    pub(super) async fn lan_endpoint(mut self, deadline: Instant) -> Result<Option<SocketAddr>, Failure> {
        self.ask(&Request::LanEndpoint, deadline).await
    }

    /// Has the node's key rotated. Returns its public key after that.
    ///
    /// # Errors
    /// As [`Connection::join`].
    pub async fn rotate_key(
        mut self,
        step: Option<RotateStep>,
        by: Option<Author>,
        deadline: Instant,
    ) -> Result<String, Failure> {
        self.ask(&Request::RotateKey { step, by }, deadline).await
    }

    pub(super) async fn ask<T: DeserializeOwned>(
        &mut self,
        request: &Request,
        deadline: Instant,
    ) -> Result<T, Failure> {
        let exchange = async {
            self.0.send(&Zeroizing::new(serde_json::to_vec(request)?)).await?;
            let answer = self.0.receive(usize::try_from(MAX_FILE_BYTES).unwrap_or(usize::MAX)).await?;
            Ok(serde_json::from_slice::<Result<T, Failure>>(&answer)?)
        };
        tokio::time::timeout_at(deadline, exchange)
            .await
            .map_err(|_| timed_out())?
            .map_err(|error: std::io::Error| lost(&error))?
    }
}

pub(super) fn timed_out() -> Failure {
    Failure::new(ErrorCode::TimedOut).with("what", "mesh-api")
}

pub(super) fn lost(error: &dyn std::error::Error) -> Failure {
    Failure::new(ErrorCode::Internal).with("what", "mesh-api").with("cause", describe(error))
}

#[cfg(test)]
mod tests {
    use sfha_netns::in_namespace;
    use socket2::{SockFilter, SockRef};
    use tokio::net::TcpListener;

    use super::*;

    #[test]
    #[ignore = "needs root"]
    fn a_lost_packet_does_not_delay_the_connection() {
        in_own_network(async |address| {
            let listener = TcpListener::bind(address).await.unwrap();
            // Drops all packets, like a tunnel that is not established yet: BPF_RET, 0 bytes.
            SockRef::from(&listener).attach_filter(&[SockFilter::new(0x06, 0, 0, 0)]).unwrap();
            let deadline = Instant::now() + Duration::from_secs(30);
            let connecting = tokio::spawn(connect(address, deadline));
            while attempts() < 2 {
                assert!(Instant::now() < deadline, "no second attempt while the first one runs");
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            SockRef::from(&listener).detach_filter().unwrap();
            assert!(connecting.await.unwrap().is_ok());
        });
    }

    #[test]
    #[ignore = "needs root"]
    fn a_port_that_opens_late_is_reached() {
        in_own_network(async |address| {
            let deadline = Instant::now() + Duration::from_secs(30);
            let connecting = tokio::spawn(connect(address, deadline));
            // The first attempts are refused at once, so that there are times without a pending one.
            tokio::time::sleep(MIN_ATTEMPT_INTERVAL * 2).await;
            let _listener = TcpListener::bind(address).await.unwrap();
            assert!(connecting.await.unwrap().is_ok());
        });
    }

    /// In a network namespace, where the port is free.
    fn in_own_network(test: impl AsyncFnOnce(SocketAddr) + Send) {
        in_namespace(|| test(SocketAddr::from(([127, 0, 0, 1], MESH_API_PORT))));
    }

    /// Connections in this namespace in state SYN_SENT (02 in proc_net_tcp).
    fn attempts() -> usize {
        let table = std::fs::read_to_string("/proc/thread-self/net/tcp").unwrap();
        table.lines().filter(|line| line.split_whitespace().nth(3) == Some("02")).count()
    }
}

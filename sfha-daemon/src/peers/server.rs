//! The server of the [`api`](crate::peers::api), on TCP port 7777 of the node's address in the mesh, or on the LAN
//! without one.
//!
//! ```text
//! accept ─▶ handshake and request: 5 s, Waiting ─▶ permitted: one of 16 slots, 25 s ─▶ answer
//!                                               └▶ refusal
//! ```

use std::future::Future;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;
use sfha_core::probing::packet::MAX_TCP_SEGMENT;
use sfha_proto::{ErrorCode, Failure};
use socket2::Type;
use tokio::net::{TcpListener, TcpStream, UnixStream};
use tokio::sync::{Semaphore, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, info, warn};
use zeroize::Zeroizing;

use crate::io::wireguard::{PrivateKey, PublicKey};
use crate::io::{freebind, sockets};
use crate::peers::api::{Request, encode};
use crate::peers::channel::Channel;
use crate::peers::limits::Waiting;
use crate::peers::stream::{self, Purpose};

/// Length of the listen queue.
const BACKLOG: i32 = 64;

/// Time between two attempts to open the port.
const REBIND_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum size of a request, in bytes.
pub(crate) const MAX_REQUEST_BYTES: usize = 16 * 1024;

/// Time limit for the handshake and the request. TCP resends a lost packet several times in it.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// Time limit for a permitted request and its answer.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(25);

/// Time between two checks that the other end of a stream is still a member.
const MEMBER_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Maximum number of permitted requests at the same time.
pub(crate) const MAX_REQUESTS: usize = 16;

/// What the server serves: the [`Api`](crate::peers::api::Api), or a stand-in for tests.
pub trait Service: Send + Sync + 'static {
    /// The key that authenticates this node.
    fn key(&self) -> Option<PrivateKey>;

    /// Checks whether the owner of a key may send a request.
    fn authorise(&self, from: &PublicKey, request: &Request) -> Result<(), Failure>;

    /// Carries out a permitted request and returns the answer.
    fn carry_out(&self, request: Request) -> impl Future<Output = Zeroizing<Vec<u8>>> + Send;

    /// Connects to this node's end of a permitted stream.
    fn open_stream(&self, _: Purpose) -> impl Future<Output = Result<UnixStream, Failure>> + Send {
        async { Err(ErrorCode::UnknownMethod.into()) }
    }
}

struct Server<S> {
    service: S,
    handshake_timeout: Duration,
    slots: Semaphore,
}

/// Serves until dropped. While another program uses the port, it tries again every second.
pub async fn serve(address: SocketAddr, service: impl Service) {
    let mut listener = open(address).await;
    let server = Arc::new(Server::new(service));
    let mut waiting = Waiting::default();
    // Dropping this task ends the open connections.
    let mut connections = JoinSet::new();
    loop {
        let (stream, from) = tokio::select! {
            accepted = axum::serve::Listener::accept(&mut listener) => accepted,
            Some(_) = connections.join_next() => continue,
        };
        let Some(replaced) = waiting.add(from.ip(), Instant::now()) else {
            debug!(%from, "too many connections, closing");
            continue;
        };
        let server = Arc::clone(&server);
        connections.spawn(async move {
            if let Err(error) = server.handle(stream, replaced).await {
                debug!(%from, %error, "connection failed");
            }
        });
    }
}

async fn open(address: SocketAddr) -> TcpListener {
    let mut warned = false;
    loop {
        match listen(address) {
            Ok(listener) => {
                if warned {
                    info!(%address, "the port is free again, other nodes can reach this one");
                }
                return listener;
            }
            Err(error) if !std::mem::replace(&mut warned, true) => {
                let user = tokio::task::spawn_blocking(move || sockets::tcp_user(address)).await;
                let (program, uid) = user.ok().flatten().map(|user| (user.program, user.uid)).unzip();
                let program = program.flatten();
                warn!(
                    %error, %address, program, uid,
                    "cannot listen for other nodes, retrying; sfha doctor shows the remedy"
                );
            }
            Err(_) => {}
        }
        tokio::time::sleep(REBIND_INTERVAL).await;
    }
}

fn listen(address: SocketAddr) -> std::io::Result<TcpListener> {
    let socket = freebind::bind(address, Type::STREAM)?;
    socket.set_tcp_mss(MAX_TCP_SEGMENT.into())?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}

/// A request that its sender may send.
struct Permitted {
    channel: Channel<TcpStream>,
    request: Request,
    from: PublicKey,
}

impl<S: Service> Server<S> {
    fn new(service: S) -> Self {
        Self { service, handshake_timeout: HANDSHAKE_TIMEOUT, slots: Semaphore::new(MAX_REQUESTS) }
    }

    async fn handle(&self, stream: TcpStream, replaced: oneshot::Receiver<()>) -> std::io::Result<()> {
        let received = tokio::select! {
            received = timeout(self.handshake_timeout, self.receive(stream)) => received??,
            _ = replaced => return Err(std::io::Error::other("replaced by a newer connection")),
        };
        let Some(Permitted { mut channel, request, from }) = received else { return Ok(()) };
        if let Request::Stream(purpose) = request {
            return self.stream(channel, purpose, &from).await;
        }
        let answer = async {
            let _slot = self.slots.acquire().await;
            channel.send(&self.service.carry_out(request).await).await
        };
        timeout(REQUEST_TIMEOUT, answer).await?
    }

    async fn stream(
        &self,
        mut channel: Channel<TcpStream>,
        purpose: Purpose,
        from: &PublicKey,
    ) -> std::io::Result<()> {
        let opened = timeout(REQUEST_TIMEOUT, self.service.open_stream(purpose.clone())).await?;
        channel.send(&encode(&opened.as_ref().map(drop).map_err(Failure::clone))).await?;
        let Ok(socket) = opened else { return Ok(()) };
        let mut carried = AbortOnDropHandle::new(stream::carry(channel, socket, stream::SERVER_SILENCE)?);
        while self.service.authorise(from, &Request::Stream(purpose.clone())).is_ok() {
            if let Ok(ended) = timeout(MEMBER_CHECK_INTERVAL, &mut carried).await {
                return ended?;
            }
        }
        Ok(())
    }

    /// `None` if the request was refused.
    async fn receive(&self, stream: TcpStream) -> std::io::Result<Option<Permitted>> {
        stream.set_nodelay(true)?;
        let key = self.service.key().ok_or(std::io::ErrorKind::NotFound)?;
        let (mut channel, from) = Channel::answer(stream, &key).await?;
        let request: Request = serde_json::from_slice(&channel.receive(MAX_REQUEST_BYTES).await?)?;
        if let Err(failure) = self.service.authorise(&from, &request) {
            channel.send(&encode::<Value>(&Err(failure))).await?;
            return Ok(None);
        }
        Ok(Some(Permitted { channel, request, from }))
    }
}

#[cfg(test)]
pub(crate) mod stand_in;
#[cfg(test)]
mod tests;

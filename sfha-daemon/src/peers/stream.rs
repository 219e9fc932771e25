//! Streams of bytes between two daemons, inside their [`Channel`]. Each end gets a Unix socket.
//!
//! A message is data, which is empty at the end, or the acknowledgement of one such message. All streams share a thread
//! with an ordinary priority, so that none delays the event loop.

mod window;

use std::io;
use std::sync::{LazyLock, Mutex};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use sfha_core::{ClusterState, NodeId};
use sfha_proto::{ErrorCode, Failure};
use snow::TransportState;
use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpStream, UnixStream};
use tokio::runtime::{Builder, Handle};
use tokio::sync::Notify;
use tokio::task::JoinHandle;

use super::api::Request;
use super::channel::{self, Channel, MAX_NOISE_BYTES};
use super::client::{self, Server};
use crate::io::wireguard::PrivateKey;
use crate::lock::lock;
use window::Window;

const OPEN_TIMEOUT: Duration = Duration::from_secs(10);

/// An idle stream is probed at this interval.
const PROBE_INTERVAL: Duration = Duration::from_secs(4);

/// The end that has opened a stream gives it up after this silence.
const SILENCE: Duration = Duration::from_secs(12);

/// The other end sends the data, and may have to wait for a slow disk.
pub(super) const SERVER_SILENCE: Duration = Duration::from_secs(300);

const DATA: u8 = 0;
const ACKNOWLEDGED: u8 = 1;

/// What is at the other end.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Purpose {
    /// The unit of the volume with this name.
    Volume(String),
    /// The archive of the Docker image with this ID.
    Image(String),
}

/// Opens a stream to another node. It ends with the socket.
///
/// # Errors
/// `unreachable`, or the refusal of that node.
pub async fn open(
    state: &ClusterState,
    key: Option<PrivateKey>,
    to: NodeId,
    purpose: Purpose,
) -> Result<UnixStream, Failure> {
    let (own, other) = UnixStream::pair().map_err(|error| client::lost(&error))?;
    attach(state, key, to, purpose, other).await.map(|()| own)
}

/// The same for a socket that exists.
pub(super) async fn attach(
    state: &ClusterState,
    key: Option<PrivateKey>,
    to: NodeId,
    purpose: Purpose,
    socket: UnixStream,
) -> Result<(), Failure> {
    let (node, key) = state.nodes.get(&to).zip(key).ok_or(ErrorCode::NotConfigured)?;
    let (server, deadline) = (Server::node(node), tokio::time::Instant::now() + OPEN_TIMEOUT);
    let opened = server.open(&key, deadline).await;
    let mut connection =
        opened.map_err(|why| why.failure(&node.name, &server.address.to_string(), OPEN_TIMEOUT))?;
    connection.ask::<()>(&Request::Stream(purpose), deadline).await?;
    carry(*connection.0, socket, SILENCE).map(drop).map_err(|error| client::lost(&error))
}

static THREAD: LazyLock<io::Result<Handle>> = LazyLock::new(|| {
    let runtime = Builder::new_current_thread().enable_io().build()?;
    let handle = runtime.handle().clone();
    std::thread::Builder::new().name("streams".to_owned()).spawn(move || {
        // SAFETY: takes numbers. On Linux, 0 names the calling thread.
        unsafe { libc::setpriority(libc::PRIO_PROCESS, 0, 0) };
        runtime.block_on(std::future::pending::<()>());
    })?;
    Ok(handle)
});

/// Connects a channel and a socket until both directions have ended.
pub(super) fn carry(
    channel: Channel<TcpStream>,
    socket: UnixStream,
    silence: Duration,
) -> io::Result<JoinHandle<io::Result<()>>> {
    let (line, noise) = channel.into_parts();
    let (line, socket) = (line.into_std()?, socket.into_std()?);
    let probes = TcpKeepalive::new().with_time(PROBE_INTERVAL).with_interval(PROBE_INTERVAL);
    SockRef::from(&line).set_tcp_keepalive(&probes)?;
    SockRef::from(&line).set_tcp_user_timeout(Some(silence))?;
    Ok(THREAD.as_ref().map_err(io::Error::kind)?.spawn(async move {
        let (mut line, mut socket) = (TcpStream::from_std(line)?, UnixStream::from_std(socket)?);
        let ((from_line, to_line), (from_socket, to_socket)) = (line.split(), socket.split());
        let flow = Mutex::new(Flow { noise, window: Window::default(), owed: 0, has_other_ended: false });
        let pump = Pump { flow, news: Notify::new() };
        tokio::select! {
            ended = pump.send(from_socket, to_line) => ended,
            ended = pump.receive(from_line, to_socket) => ended,
        }
    }))
}

struct Pump {
    flow: Mutex<Flow>,
    news: Notify,
}

struct Flow {
    noise: TransportState,
    window: Window,
    /// Acknowledgements.
    owed: usize,
    has_other_ended: bool,
}

impl Pump {
    async fn send(
        &self,
        mut socket: impl AsyncRead + Unpin,
        mut line: impl AsyncWrite + Unpin,
    ) -> io::Result<()> {
        let (mut plain, mut encrypted, mut has_ended) =
            (vec![DATA; 1 + window::MAX_PIECE], vec![0; MAX_NOISE_BYTES], false);
        loop {
            let (must_acknowledge, room, is_over) = {
                let flow = lock(&self.flow);
                (
                    flow.owed > 0,
                    flow.window.room(),
                    has_ended && flow.has_other_ended && flow.window.is_empty(),
                )
            };
            let message = if must_acknowledge {
                lock(&self.flow).owed -= 1;
                &[ACKNOWLEDGED]
            } else if is_over {
                return Ok(());
            } else {
                let count = tokio::select! {
                    () = self.news.notified() => continue,
                    count = socket.read(&mut plain[1..=room]), if room > 0 && !has_ended => count?,
                };
                has_ended = count == 0;
                lock(&self.flow).window.sent(count, Instant::now());
                &plain[..=count]
            };
            let length =
                lock(&self.flow).noise.write_message(message, &mut encrypted).map_err(io::Error::other)?;
            channel::write(&mut line, &encrypted[..length]).await?;
            // An acknowledgement that is read late would look like a queue.
            tokio::task::yield_now().await;
        }
    }

    async fn receive(
        &self,
        mut line: impl AsyncRead + Unpin,
        mut socket: impl AsyncWrite + Unpin,
    ) -> io::Result<()> {
        let mut plain = vec![0; MAX_NOISE_BYTES];
        loop {
            let encrypted = channel::read(&mut line, MAX_NOISE_BYTES).await?;
            let length =
                lock(&self.flow).noise.read_message(&encrypted, &mut plain).map_err(io::Error::other)?;
            match &plain[..length] {
                [ACKNOWLEDGED] => lock(&self.flow).window.acknowledged(Instant::now()),
                [DATA, data @ ..] => {
                    if data.is_empty() {
                        socket.shutdown().await?
                    } else {
                        socket.write_all(data).await?
                    }
                    let mut flow = lock(&self.flow);
                    flow.owed += 1;
                    flow.has_other_ended = data.is_empty();
                }
                _ => return Err(io::ErrorKind::InvalidData.into()),
            }
            self.news.notify_one();
            tokio::task::yield_now().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn more_than_any_buffer_arrives_whole_after_the_asker_has_ended_its_direction() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let line = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (key, accepted) = (PrivateKey::generate().unwrap(), listener.accept().await.unwrap().0);
        let public = key.public();
        let (left, right) = tokio::join!(Channel::ask(line, &key, &public), Channel::answer(accepted, &key));
        let [mut asker, mut server] = [left.unwrap(), right.unwrap().0].map(|channel| {
            let (own, other) = UnixStream::pair().unwrap();
            drop(carry(channel, other, SERVER_SILENCE).unwrap());
            own
        });
        let (sent, mut question, mut received) =
            ((0..=250).collect::<Vec<u8>>().repeat(8000), Vec::new(), Vec::new());
        asker.write_all(b"all").await.unwrap();
        asker.shutdown().await.unwrap();
        server.read_to_end(&mut question).await.unwrap();
        let serve = async { server.write_all(&sent).await.map(|()| drop(server)) };
        tokio::try_join!(serve, asker.read_to_end(&mut received)).unwrap();
        assert!(question == b"all" && received == sent);
    }
}

//! The device's UDP socket.
//!
//! When the private key changes, gotatun opens a new socket before it has closed the old one. In tests, this left the
//! device without any socket after 30 to 50 % of key changes. So [`Sockets`] keeps the socket open and returns the
//! same one again while the port stays the same. A new port is opened by [`Sockets::prepare`] *before* the device is
//! changed, so that a port in use changes nothing.
//!
//! gotatun does not wait for the old task to stop reading from the socket either, and packets that this task receives
//! are lost, for example the answer to the first handshake with the new key. So only one receiver can exist at a
//! time.

mod offload;

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use gotatun::packet::{Packet, PacketBufPool};
use gotatun::udp::socket::{UdpSocket, UdpSocketFactory};
use gotatun::udp::{UdpRecv, UdpSend, UdpTransportFactory, UdpTransportFactoryParams};
use tokio::sync::{Mutex as ReceiverMutex, OwnedMutexGuard};
use tokio::time::{Instant, sleep, timeout};

/// How long to wait for a port in use to become free: a process that is being stopped needs some milliseconds to
/// close its socket.
const BIND_TIMEOUT: Duration = Duration::from_millis(500);
const BIND_RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// Requested size of `SO_RCVBUF`; the kernel limits it to `net.core.rmem_max`.
const RECEIVE_BUFFER_BYTES: usize = 1 << 20;

/// Delay after a failed receive, to avoid a busy loop.
const RECEIVE_RETRY_DELAY: Duration = Duration::from_millis(10);

/// How long to wait until the task of the previous receiver has ended. It was cancelled already.
const RECEIVER_TIMEOUT: Duration = Duration::from_millis(500);

/// Keeps the open socket. Clones share it.
#[derive(Clone, Default)]
pub struct Sockets(Arc<Mutex<Option<Bound>>>);

struct Bound {
    socket: UdpSocket,
    port: u16,
    /// Locked while a receiver exists.
    receiver_lock: Arc<ReceiverMutex<()>>,
}

impl Sockets {
    /// Opens a socket on `port` (0: any) and keeps it for the device. Returns its port.
    ///
    /// # Errors
    /// As bind(2), usually `EADDRINUSE`. The previous socket stays open.
    pub async fn prepare(&self, port: u16) -> io::Result<u16> {
        if port != 0 && self.port() == Some(port) {
            return Ok(port);
        }
        let bound = bind(port).await?;
        let port = bound.port;
        *self.slot() = Some(bound);
        Ok(port)
    }

    /// The port of the open socket.
    pub fn port(&self) -> Option<u16> {
        self.slot().as_ref().map(|bound| bound.port)
    }

    fn slot(&self) -> MutexGuard<'_, Option<Bound>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn bind(port: u16) -> io::Result<Bound> {
    let deadline = Instant::now() + BIND_TIMEOUT;
    let mut factory =
        UdpSocketFactory { recv_buffer_size: Some(RECEIVE_BUFFER_BYTES), send_buffer_size: None };
    let params = UdpTransportFactoryParams { addr: None, port, fwmark: None };
    loop {
        match factory.bind(&params).await {
            Ok((socket, _)) => {
                let port = socket.local_addr()?.port();
                return Ok(Bound { socket, port, receiver_lock: Arc::default() });
            }
            Err(error) if may_become_free(&error) && Instant::now() < deadline => {
                sleep(BIND_RETRY_INTERVAL).await
            }
            Err(error) => return Err(error),
        }
    }
}

/// A dual-stack bind returns `EINVAL` while an IPv4 socket on the port is being closed.
fn may_become_free(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::AddrInUse | io::ErrorKind::InvalidInput)
}

impl UdpTransportFactory for Sockets {
    type Send = Sender;
    type Recv = Receiver;

    async fn bind(&mut self, params: &UdpTransportFactoryParams) -> io::Result<(Sender, Receiver)> {
        let kept = self
            .slot()
            .as_ref()
            .filter(|bound| [0, bound.port].contains(&params.port))
            .map(|bound| (bound.socket.clone(), Arc::clone(&bound.receiver_lock)));
        let (socket, receiver_lock) = match kept {
            Some(kept) => kept,
            None => {
                let bound = bind(params.port).await?;
                let new = (bound.socket.clone(), Arc::clone(&bound.receiver_lock));
                *self.slot() = Some(bound);
                new
            }
        };
        socket.set_fwmark(params.fwmark.unwrap_or(0))?;
        let guard = timeout(RECEIVER_TIMEOUT, receiver_lock.lock_owned()).await.ok();
        Ok((Sender(socket.clone()), Receiver { socket, _guard: guard }))
    }
}

/// The sending half.
#[derive(Clone)]
pub struct Sender(UdpSocket);

impl UdpSend for Sender {
    type SendManyBuf = ();

    async fn send_to(&self, packet: Packet, destination: SocketAddr) -> io::Result<()> {
        UdpSend::send_to(&self.0, packet, destination).await
    }

    fn max_number_of_packets_to_send(&self) -> usize {
        self.0.max_number_of_packets_to_send()
    }

    /// A batch contains datagrams to several peers. If one fails (`ENETUNREACH`, `EPERM` from a firewall), the others
    /// are still sent. A run that the kernel refuses is sent as single datagrams.
    async fn send_many_to(&self, (): &mut (), packets: &mut Vec<(Packet, SocketAddr)>) -> io::Result<()> {
        let socket = self.0.socket();
        let mut rest = packets.as_slice();
        while !rest.is_empty() {
            let run;
            (run, rest) = rest.split_at(offload::run_length(rest));
            if run.len() == 1 || offload::send(socket, run).await.is_err() {
                for (packet, destination) in run {
                    let _ = socket.send_to(packet, destination).await;
                }
            }
        }
        packets.clear();
        Ok(())
    }

    fn local_addr(&self) -> io::Result<Option<SocketAddr>> {
        self.0.local_addr().map(Some)
    }

    fn set_fwmark(&self, mark: u32) -> io::Result<()> {
        self.0.set_fwmark(mark)
    }
}

/// The receiving half. It retries after errors, because the device would stop receiving for good.
pub struct Receiver {
    socket: UdpSocket,
    _guard: Option<OwnedMutexGuard<()>>,
}

impl UdpRecv for Receiver {
    type RecvManyBuf = offload::Reader;

    async fn recv_from(&mut self, pool: &mut PacketBufPool) -> io::Result<(Packet, SocketAddr)> {
        loop {
            match self.socket.recv_from(pool).await {
                Ok(received) => return Ok(received),
                Err(error) => pause(&error).await,
            }
        }
    }

    async fn recv_many_from(
        &mut self,
        reader: &mut Self::RecvManyBuf,
        _: &mut PacketBufPool,
        packets: &mut Vec<(Packet, SocketAddr)>,
    ) -> io::Result<()> {
        while let Err(error) = reader.read(self.socket.socket(), packets).await {
            pause(&error).await;
        }
        crate::keep_pace(packets.len()).await;
        Ok(())
    }

    fn enable_udp_gro(&self) -> io::Result<()> {
        self.socket.enable_udp_gro()
    }
}

async fn pause(error: &io::Error) {
    tracing::debug!(%error, "receive failed, retrying");
    sleep(RECEIVE_RETRY_DELAY).await;
}

#[cfg(test)]
mod tests;

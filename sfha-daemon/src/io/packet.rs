//! Packet sockets that are closed by a separate thread.
//!
//! Closing a packet socket blocks until an RCU grace period has passed (`packet_release` in Linux's
//! net/packet/af_packet.c calls `synchronize_net`): 16 ms on an idle machine, measured. The event loop opens and
//! closes such sockets whenever a VIP moves and must not wait for that.

use std::io;
use std::mem::ManuallyDrop;
use std::ops::Deref;
use std::os::fd::{AsFd, AsRawFd, RawFd};
use std::sync::{LazyLock, mpsc};

use nix::sys::socket::setsockopt;
use nix::sys::socket::sockopt::{RcvBuf, RcvBufForce, SndBuf, SndBufForce};
use socket2::{Domain, Protocol, Socket, Type};

/// Room for the announcements of all VIPs while they wait for the card, and for the answers about them.
const BUFFER_BYTES: usize = 1 << 20;

/// Makes room for a datagram or two about each VIP. Only the host's root may exceed the system's limits.
pub(super) fn enlarge_buffers(socket: &impl AsFd) {
    let _ =
        setsockopt(socket, SndBufForce, &BUFFER_BYTES).or_else(|_| setsockopt(socket, SndBuf, &BUFFER_BYTES));
    let _ =
        setsockopt(socket, RcvBufForce, &BUFFER_BYTES).or_else(|_| setsockopt(socket, RcvBuf, &BUFFER_BYTES));
}

/// Sockets to close. If the thread cannot be started, the sender closes them itself.
static CLOSER: LazyLock<mpsc::Sender<Socket>> = LazyLock::new(|| {
    let (closer, sockets) = mpsc::channel();
    let close = move || sockets.into_iter().for_each(drop::<Socket>);
    if let Err(error) = std::thread::Builder::new().name("closing".to_owned()).spawn(close) {
        tracing::warn!(%error, "cannot start the thread that closes packet sockets");
    }
    closer
});

/// A non-blocking raw packet socket (packet(7)) that receives nothing until it is bound.
#[derive(Debug)]
pub struct PacketSocket(ManuallyDrop<Socket>);

impl PacketSocket {
    /// Opens a socket.
    ///
    /// # Errors
    /// `EPERM` without `CAP_NET_RAW`.
    pub fn open() -> io::Result<Self> {
        // Protocol 0: nothing is received (packet(7)).
        let socket = Socket::new(Domain::PACKET, Type::RAW.nonblocking(), Some(Protocol::from(0)))?;
        enlarge_buffers(&socket);
        Ok(Self(ManuallyDrop::new(socket)))
    }
}

impl Deref for PacketSocket {
    type Target = Socket;

    fn deref(&self) -> &Socket {
        &self.0
    }
}

impl AsRawFd for PacketSocket {
    fn as_raw_fd(&self) -> RawFd {
        self.0.as_raw_fd()
    }
}

impl Drop for PacketSocket {
    fn drop(&mut self) {
        // SAFETY: `self.0` is not used after this.
        let socket = unsafe { ManuallyDrop::take(&mut self.0) };
        // If the thread is gone, the error contains the socket, which is closed here.
        let _ = CLOSER.send(socket);
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    fn threads() -> Vec<String> {
        let all = std::fs::read_dir("/proc/self/task").unwrap();
        all.map(|task| std::fs::read_to_string(task.unwrap().path().join("comm")).unwrap()).collect()
    }

    #[test]
    #[ignore = "needs root"]
    fn dropped_sockets_are_closed_by_the_other_thread() {
        let open = || std::fs::read_dir("/proc/self/fd").unwrap().count();
        let sockets: Vec<PacketSocket> = (0..20).map(|_| PacketSocket::open().unwrap()).collect();
        let all = open();
        drop(sockets);
        let deadline = Instant::now() + Duration::from_secs(60);
        while open() + 20 > all {
            assert!(Instant::now() < deadline, "{} of {all} are open", open());
            std::thread::sleep(Duration::from_millis(10));
        }
        assert!(threads().contains(&"closing\n".to_owned()), "{:?}", threads());
    }
}

//! UDP port 7777 of one address. A real-time thread reads it, answers for the [keeper](super::keeper) at once, and passes all
//! other datagrams on. A port of its own for leases would be closed in the firewalls of existing clusters.

use std::io;
use std::net::{Shutdown, SocketAddr, UdpSocket};
use std::os::fd::AsRawFd as _;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use nix::sys::socket::{SockaddrStorage, recvfrom};
use sfha_core::lease::Datagram;
use sfha_core::probing::path::wire::MAX_DATAGRAM;
use socket2::{SockRef, Socket};
use tokio::sync::mpsc;

use super::keeper::SharedKeeper;
use crate::io::realtime;
use crate::storage::paths::MESH_API_PORT;

/// Datagrams that can wait for their task, such as the handovers of all VIPs. Further ones are lost.
const QUEUE: usize = 512;

/// The thread rests after this many datagrams, so that a flood leaves the processor to others, too.
const BURST: u32 = 64;
const REST: Duration = Duration::from_millis(1);

type Received = (Vec<u8>, SocketAddr);

/// The port is free again once this is dropped.
pub struct Port {
    socket: Arc<UdpSocket>,
    queue: mpsc::Receiver<Received>,
    thread: Option<JoinHandle<()>>,
}

impl Port {
    pub(super) fn open(socket: Socket, keeper: Arc<SharedKeeper>) -> io::Result<Self> {
        socket.set_nonblocking(false)?;
        let socket = Arc::new(UdpSocket::from(socket));
        let (own, (sender, queue)) = (Arc::clone(&socket), mpsc::channel(QUEUE));
        let thread = realtime::spawn("datagrams", move || read(&own, &keeper, &sender))?;
        Ok(Self { socket, queue, thread: Some(thread) })
    }

    /// The next datagram and its sender; `None` if the socket has failed.
    pub async fn receive(&mut self) -> Option<Received> {
        self.queue.recv().await
    }

    /// Does not block.
    ///
    /// # Errors
    /// There is no route, or no room in the socket.
    pub fn send(&self, bytes: &[u8], to: SocketAddr) -> io::Result<usize> {
        send(&self.socket, bytes, to)
    }
}

impl Drop for Port {
    fn drop(&mut self) {
        self.queue.close();
        // Linux reports that the socket is not connected, and wakes its reader all the same.
        let _ = SockRef::from(&*self.socket).shutdown(Shutdown::Read);
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn send(socket: &UdpSocket, bytes: &[u8], to: SocketAddr) -> io::Result<usize> {
    SockRef::from(socket).send_to_with_flags(bytes, &to.into(), libc::MSG_DONTWAIT)
}

/// After a shutdown the call succeeds without a sender, on which `UdpSocket::recv_from` may panic.
fn receive<'a>(socket: &UdpSocket, buffer: &'a mut [u8]) -> io::Result<(&'a [u8], SocketAddr)> {
    let (length, from) = recvfrom::<SockaddrStorage>(socket.as_raw_fd(), buffer)?;
    let v4 = from.and_then(|from| from.as_sockaddr_in().copied()).map(SocketAddr::from);
    let v6 = from.and_then(|from| from.as_sockaddr_in6().copied()).map(SocketAddr::from);
    Ok((&buffer[..length], v4.or(v6).ok_or(io::ErrorKind::NotConnected)?))
}

fn read(socket: &UdpSocket, keeper: &SharedKeeper, queue: &mpsc::Sender<Received>) {
    let mut buffer = [0; MAX_DATAGRAM + 1];
    for count in (1..=BURST).cycle().take_while(|_| !queue.is_closed()) {
        // What cannot be sent or queued counts as lost.
        match receive(socket, &mut buffer) {
            Ok((bytes, from)) if bytes.starts_with(Datagram::PREFIX) => {
                if let Some(vote) = keeper.receive(bytes, from.ip()) {
                    let _ = send(socket, &vote, SocketAddr::new(from.ip(), MESH_API_PORT));
                }
            }
            Ok((bytes, from)) => drop(queue.try_send((bytes.to_vec(), from))),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(_) => return,
        }
        if count == BURST {
            std::thread::sleep(REST);
        }
    }
}

#[cfg(test)]
mod tests {
    use sfha_core::lease::{Terms, Ticket};
    use sfha_core::state::Node;
    use sfha_core::{ClusterState, NodeId};
    use socket2::Type;

    use super::*;
    use crate::io::freebind;

    fn address(node: NodeId) -> SocketAddr {
        SocketAddr::from(([127, 7, 8, u8::try_from(node).unwrap()], MESH_API_PORT))
    }

    fn node(me: NodeId) -> (Arc<SharedKeeper>, Port) {
        let mut state = ClusterState::new("prod", "lan", None, Node::new("n1", address(1).ip()));
        state.nodes.insert(2, Node::new("n2", address(2).ip()));
        let keeper = SharedKeeper::new(me, b"secret".to_vec().into());
        let tickets = [(3 - me, Ticket { issuer: 7, round: 1 })].into();
        keeper.set_terms(
            Terms { nodes: 3, issuer: Some(7), tickets, is_wanted: true, ..Terms::default() },
            &state,
        );
        keeper.attend();
        (Arc::clone(&keeper), Port::open(freebind::bind(address(me), Type::DGRAM).unwrap(), keeper).unwrap())
    }

    #[test]
    fn a_shutdown_after_a_datagram_is_an_error() {
        let (socket, mut buffer) = (UdpSocket::bind("127.0.0.1:0").unwrap(), [0; 8]);
        let own = socket.local_addr().unwrap();
        socket.send_to(b"x", own).unwrap();
        assert_eq!(receive(&socket, &mut buffer).unwrap(), (&b"x"[..], own));
        let _ = SockRef::from(&socket).shutdown(Shutdown::Read);
        assert_eq!(receive(&socket, &mut buffer).unwrap_err().kind(), io::ErrorKind::NotConnected);
    }

    #[tokio::test]
    async fn asks_are_answered_without_a_task_and_other_datagrams_wait_for_one() {
        drop(node(2));
        let ((holder, own), (_, mut other)) = (node(1), node(2));
        let _asking = holder.start().unwrap();
        holder.news().await;
        assert!(holder.report(false).is_some());
        own.send(b"probe", address(2)).unwrap();
        assert_eq!(other.receive().await, Some((b"probe".to_vec(), address(1))));
    }
}

//! Sends and receives a run of datagrams as one packet: `UDP_SEGMENT` and `UDP_GRO` of udp(7).

use std::io::{self, IoSlice, IoSliceMut};
use std::net::SocketAddr;
use std::os::fd::AsRawFd;

use gotatun::packet::Packet;
use nix::sys::socket::{ControlMessage, ControlMessageOwned, MsgFlags, SockaddrStorage, recvmsg, sendmsg};
use tokio::io::Interest;
use tokio::net::UdpSocket;

/// The largest payload of UDP over IPv4.
const MAX_RUN_BYTES: usize = 65507;

/// The encrypted size of a full packet at the smallest MTU. Corosync's packets are smaller and form no run, so they get
/// through a path that loses runs.
const FULL_BYTES: usize = 1280 + 32;

/// The encrypted size of a full segment of a stream between two daemons, which is as small as Corosync's fragments. A
/// run of this size stays within the kernel's limit of 64 segments.
const STREAM_BYTES: usize = 1180 + 32;

/// Packets smaller than `FULL_BYTES` only form a run if there are this many, which shows that they are a stream. A
/// message of Corosync has at most eight fragments.
const MIN_STREAM_RUN: usize = 12;

/// How many of the first `packets` can be sent as one: they have one destination and one size, but the last may be
/// smaller.
pub fn run_length(packets: &[(Packet, SocketAddr)]) -> usize {
    let Some((first, destination)) = packets.first() else { return 0 };
    let size = first.len();
    if size < STREAM_BYTES {
        return 1;
    }
    let following = packets.array_windows().take_while(|[(before, _), (packet, to)]| {
        before.len() == size && packet.len() <= size && to == destination
    });
    let length = (1 + following.count()).min(MAX_RUN_BYTES / size).max(1);
    if size < FULL_BYTES && length < MIN_STREAM_RUN { 1 } else { length }
}

/// Sends what [`run_length`] has counted.
///
/// # Errors
/// Also if the datagrams would need fragments, or if the route has IPsec or no checksum offload.
pub async fn send(socket: &UdpSocket, run: &[(Packet, SocketAddr)]) -> io::Result<()> {
    let Some((first, destination)) = run.first() else { return Ok(()) };
    let size = u16::try_from(first.len()).map_err(io::Error::other)?;
    let parts: Vec<_> = run.iter().map(|(packet, _)| IoSlice::new(packet)).collect();
    let to = SockaddrStorage::from(*destination);
    let send = || {
        let control = [ControlMessage::UdpGsoSegments(&size)];
        sendmsg(socket.as_raw_fd(), &parts, &control, MsgFlags::empty(), Some(&to))?;
        Ok(())
    };
    socket.async_io(Interest::WRITABLE, send).await
}

/// The buffers for receiving. gotatun's own are a hundred, which runs would fill with 6 MiB.
pub struct Reader {
    data: Vec<u8>,
    control: Vec<u8>,
}

impl Default for Reader {
    fn default() -> Self {
        Self { data: vec![0; u16::MAX.into()], control: nix::cmsg_space!(i32) }
    }
}

impl Reader {
    /// Waits for a datagram or a run, and adds it to `packets`.
    pub async fn read(
        &mut self,
        socket: &UdpSocket,
        packets: &mut Vec<(Packet, SocketAddr)>,
    ) -> io::Result<()> {
        let receive = || {
            let mut parts = [IoSliceMut::new(&mut self.data)];
            let message =
                recvmsg(socket.as_raw_fd(), &mut parts, Some(&mut self.control), MsgFlags::empty())?;
            let size = message.cmsgs()?.find_map(|control| match control {
                ControlMessageOwned::UdpGroSegments(size) => usize::try_from(size).ok(),
                _ => None,
            });
            Ok((message.bytes, size, message.address.as_ref().and_then(address)))
        };
        if let (length, size, Some(source)) = socket.async_io(Interest::READABLE, receive).await? {
            let datagrams = self.data[..length].chunks(size.unwrap_or(length).max(1));
            packets.extend(datagrams.map(|datagram| (Packet::copy_from(datagram), source)));
        }
        Ok(())
    }
}

/// An IPv4 address as such, also from a dual-stack socket.
fn address(raw: &SockaddrStorage) -> Option<SocketAddr> {
    let ipv4 = raw.as_sockaddr_in().map(|address| SocketAddr::from(*address));
    let mut address = ipv4.or_else(|| raw.as_sockaddr_in6().map(|address| (*address).into()))?;
    address.set_ip(address.ip().to_canonical());
    Some(address)
}

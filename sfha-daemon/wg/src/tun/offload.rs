//! Reads and writes many segments of a TCP stream at once, so that the kernel handles them as one packet. tun-rs splits
//! and merges them, if the interface has offloads.

use std::io;
use std::sync::Arc;

use gotatun::packet::{Ip, Packet};
use tokio::sync::mpsc;
use tun_rs::{AsyncDevice, ExpandBuffer, GROTable, IDEAL_BATCH_SIZE, VIRTIO_NET_HDR_LEN};

/// The largest IP packet.
const MAX_PACKET_BYTES: usize = u16::MAX as usize;

/// The largest MTU.
const MAX_SEGMENT_BYTES: usize = 9000;

/// Enough for segments of 512 bytes. A packet with more is dropped, and TCP then sends fewer at once.
const MAX_SEGMENTS: usize = 128;

/// Less than this is not merged. The table for merging takes 1 MiB, which a node at rest does not need.
const MIN_MERGED_BYTES: usize = 8192;

/// The buffers for reading. Only the pages in use take memory.
pub struct Reader {
    packet: Vec<u8>,
    segments: Vec<u8>,
}

impl Default for Reader {
    fn default() -> Self {
        Self {
            packet: vec![0; VIRTIO_NET_HDR_LEN + MAX_PACKET_BYTES],
            segments: vec![0; MAX_SEGMENTS * MAX_SEGMENT_BYTES],
        }
    }
}

impl Reader {
    /// Waits for a packet and returns its segments.
    pub async fn read(&mut self, device: &AsyncDevice) -> io::Result<Vec<Packet<Ip>>> {
        let mut segments: Vec<_> = self.segments.chunks_mut(MAX_SEGMENT_BYTES).collect();
        let mut lengths = [0; MAX_SEGMENTS];
        let count = device.recv_multiple(&mut self.packet, &mut segments, &mut lengths, 0).await?;
        let filled = segments.iter().zip(lengths).take(count).map(|(segment, length)| &segment[..length]);
        Ok(filled.filter_map(|segment| Packet::copy_from(segment).try_into_ip().ok()).collect())
    }
}

/// Starts a task that writes all queued packets at once, and never waits for more. It ends with the last sender.
pub fn start_writer(device: Arc<AsyncDevice>) -> mpsc::Sender<Packet<Ip>> {
    let (sender, mut queue) = mpsc::channel::<Packet<Ip>>(IDEAL_BATCH_SIZE);
    tokio::spawn(async move {
        let (mut table, mut packets) = (None, Vec::new());
        while queue.recv_many(&mut packets, IDEAL_BATCH_SIZE).await > 0 {
            let mut frames: Vec<_> =
                packets.drain(..).map(|packet| Frame::new(&packet.into_bytes())).collect();
            write(&device, &mut table, &mut frames).await;
        }
    });
    sender
}

/// If the interface is down, the packets are dropped, as for any interface.
async fn write(device: &AsyncDevice, table: &mut Option<GROTable>, frames: &mut [Frame]) {
    if frames.iter().map(|frame| frame.0.len()).sum::<usize>() >= MIN_MERGED_BYTES {
        let _ = device.send_multiple(table.get_or_insert_default(), frames, VIRTIO_NET_HDR_LEN).await;
        return;
    }
    let start = if device.tcp_gso() { 0 } else { VIRTIO_NET_HDR_LEN };
    for frame in frames {
        let _ = device.send(&frame.0[start..]).await;
    }
}

/// A packet after room for the kernel's header. It grows when others are merged into it.
struct Frame(Vec<u8>);

impl Frame {
    fn new(packet: &[u8]) -> Self {
        Self([&[0; VIRTIO_NET_HDR_LEN], packet].concat())
    }

    fn is_tcp(&self) -> bool {
        let packet = &self.0[VIRTIO_NET_HDR_LEN..];
        let is_ipv6 = packet.first().is_some_and(|byte| byte >> 4 == 6);
        let protocol = packet.get(if is_ipv6 { 6 } else { 9 });
        protocol.is_some_and(|protocol| i32::from(*protocol) == libc::IPPROTO_TCP)
    }
}

impl ExpandBuffer for Frame {
    /// Only TCP is merged: Corosync's datagrams shall not depend on an offload that only recent kernels have.
    fn buf_capacity(&self) -> usize {
        if self.is_tcp() { MAX_PACKET_BYTES } else { self.0.len() }
    }

    fn buf_resize(&mut self, length: usize, value: u8) {
        self.0.resize(length, value);
    }

    fn buf_extend_from_slice(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }
}

impl AsRef<[u8]> for Frame {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl AsMut<[u8]> for Frame {
    fn as_mut(&mut self) -> &mut [u8] {
        &mut self.0
    }
}

//! Messages of any size over CPG, each delivered in the membership in which it was sent.
//!
//! Between two membership changes, CPG delivers the same messages to all members (extended virtual synchrony). Two
//! cases are not covered by CPG and are handled here:
//!
//! - *A CPG message is limited to 1 MiB.* Larger messages are split into frames. A process that joins between two
//!   frames could not complete a message that the others complete. So when a process joins, all members discard their
//!   incomplete messages, and the sender, which notices this by its own discarded message, starts again. To keep its
//!   messages in order, it sends nothing else until a message of several frames has been delivered back.
//! - *The guarantee holds for packets, not for messages.* The packets of a frame may end up on both sides of a ring
//!   change: Corosync holds back what was not sent before the synchronisation (`waiting_trans_ack` in its
//!   exec/totemsrp.c, 3.1.7). The old members then complete the frame after the change, while the new ones discard
//!   its second half. This was found by reading the code; it did not occur in a hundred heals under traffic, since
//!   the old members usually form a ring of their own first and finish there. So a frame contains the ring it was
//!   sent in, members discard frames of any other ring, and the sender resends everything that was not delivered back
//!   before the ring changed.
//!
//! Frame format: `"SF"`, version 1, 0, ring (node u32, sequence u64), id (u64), offset (u32), total length (u32), all
//! little endian, then the data.

use std::collections::{BTreeMap, VecDeque};

use super::{Member, RingId};

/// Maximum size of a message, in bytes.
pub const MAX_PAYLOAD_BYTES: usize = 4 << 20;

/// Maximum payload of a frame, in bytes.
pub(super) const MAX_FRAME_PAYLOAD_BYTES: usize = 32 << 10;

/// Maximum number of frames sent but not yet delivered back. Corosync would accept more, until its own queue is full;
/// then it answers no requests of any client, and messages of other members have to wait.
const MAX_FRAMES_IN_FLIGHT: usize = 8;

const MAGIC: [u8; 4] = [b'S', b'F', 1, 0];
const HEADER_BYTES: usize = 32;

/// The data is not a frame, or has an unsupported version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not a frame of this version")]
pub(super) struct BadFrame;

/// The sending side.
#[derive(Debug, Default)]
pub(super) struct Outgoing {
    /// Messages not yet delivered back, in order. Only the last one can have several frames.
    pending: VecDeque<Pending>,
    /// Number of pending messages that have been sent completely.
    sent: usize,
    /// Bytes sent of the next message.
    offset: usize,
    /// Frames sent but not yet delivered back.
    in_flight: usize,
    last_id: u64,
}

#[derive(Debug)]
struct Pending {
    id: u64,
    payload: Vec<u8>,
}

impl Outgoing {
    /// Whether the next message can be loaded.
    pub(super) fn can_load(&self) -> bool {
        self.sent == self.pending.len()
            && self.pending.back().is_none_or(|last| last.payload.len() <= MAX_FRAME_PAYLOAD_BYTES)
    }

    pub(super) fn load(&mut self, payload: Vec<u8>) {
        let id = self.next_id();
        self.pending.push_back(Pending { id, payload });
    }

    fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    /// The next frame to send, if any.
    pub(super) fn frame(&self, ring: RingId) -> Option<Vec<u8>> {
        if self.in_flight >= MAX_FRAMES_IN_FLIGHT {
            return None;
        }
        let message = self.pending.get(self.sent)?;
        let data = message.payload.get(self.offset..)?;
        let data = data.get(..MAX_FRAME_PAYLOAD_BYTES).unwrap_or(data);
        let mut frame = Vec::with_capacity(HEADER_BYTES + data.len());
        frame.extend_from_slice(&MAGIC);
        frame.extend_from_slice(&ring.node.to_le_bytes());
        frame.extend_from_slice(&ring.seq.to_le_bytes());
        frame.extend_from_slice(&message.id.to_le_bytes());
        // Both fit: a payload is at most MAX_PAYLOAD_BYTES long.
        frame.extend_from_slice(&u32::try_from(self.offset).ok()?.to_le_bytes());
        frame.extend_from_slice(&u32::try_from(message.payload.len()).ok()?.to_le_bytes());
        frame.extend_from_slice(data);
        Some(frame)
    }

    /// Corosync accepted the frame.
    pub(super) fn sent(&mut self) {
        let Some(message) = self.pending.get(self.sent) else { return };
        self.in_flight += 1;
        self.offset += MAX_FRAME_PAYLOAD_BYTES;
        if self.offset >= message.payload.len() {
            self.offset = 0;
            self.sent += 1;
        }
    }

    /// One of this node's own frames was delivered.
    pub(super) fn frame_delivered(&mut self) {
        self.in_flight = self.in_flight.saturating_sub(1);
    }

    /// One of this node's own messages was delivered completely.
    pub(super) fn message_delivered(&mut self, id: u64) {
        if self.pending.front().is_some_and(|first| first.id == id) {
            self.pending.pop_front();
            self.sent = self.sent.saturating_sub(1);
        }
    }

    /// All members discarded the incomplete message.
    pub(super) fn restart(&mut self) {
        let id = self.next_id();
        if let Some(last) = self.pending.back_mut() {
            last.id = id;
            self.sent = self.sent.min(self.pending.len() - 1);
            self.offset = 0;
        }
    }

    /// The ring changed: all members discard the frames in flight.
    pub(super) fn new_ring(&mut self) {
        for message in &mut self.pending {
            self.last_id += 1;
            message.id = self.last_id;
        }
        self.sent = 0;
        self.offset = 0;
        self.in_flight = 0;
    }

    /// Number of messages loaded but not yet delivered back.
    pub(super) fn undelivered(&self) -> usize {
        self.pending.len()
    }
}

/// A complete message.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Complete {
    pub(super) id: u64,
    pub(super) payload: Vec<u8>,
}

#[derive(Debug)]
struct Partial {
    id: u64,
    total: usize,
    data: Vec<u8>,
}

/// The receiving side. Holds at most one message per member.
#[derive(Debug, Default)]
pub(super) struct Incoming {
    partial: BTreeMap<Member, Partial>,
}

impl Incoming {
    /// Adds a frame that was delivered in `ring`; returns the message if it is complete.
    pub(super) fn frame(
        &mut self,
        from: Member,
        ring: RingId,
        frame: &[u8],
    ) -> Result<Option<Complete>, BadFrame> {
        let Frame { sent_in, id, offset, total, data } = parse(frame).ok_or(BadFrame)?;
        if sent_in != ring {
            return Ok(None);
        }
        if offset == 0 {
            self.partial.insert(from, Partial { id, total, data: Vec::with_capacity(total) });
        }
        // The first frame was sent before this process joined, or was discarded because another process joined.
        let Some(partial) = self.partial.get_mut(&from) else { return Ok(None) };
        if partial.id != id {
            return Ok(None);
        }
        if partial.total != total || partial.data.len() != offset {
            self.partial.remove(&from);
            return Err(BadFrame);
        }
        partial.data.extend_from_slice(data);
        if partial.data.len() < total {
            return Ok(None);
        }
        Ok(self.partial.remove(&from).map(|p| Complete { id, payload: p.data }))
    }

    /// Discards the incomplete message of a member that left.
    pub(super) fn member_left(&mut self, member: Member) {
        self.partial.remove(&member);
    }

    /// Discards all incomplete messages because a member joined or the ring changed. Returns whether one was from
    /// `local`.
    pub(super) fn discard_all(&mut self, local: Member) -> bool {
        let restart = self.partial.contains_key(&local);
        self.partial.clear();
        restart
    }
}

/// For fuzzing: the messages completed by these frames, all sent by one member and delivered in `ring`.
#[doc(hidden)]
#[must_use]
pub fn reassemble(ring: RingId, frames: &[&[u8]]) -> Vec<Vec<u8>> {
    let mut incoming = Incoming::default();
    let from = Member { node: 1, pid: 1 };
    let complete = frames.iter().filter_map(|frame| incoming.frame(from, ring, frame).ok().flatten());
    complete.map(|complete| complete.payload).collect()
}

struct Frame<'a> {
    sent_in: RingId,
    id: u64,
    offset: usize,
    total: usize,
    data: &'a [u8],
}

/// Parses a frame; `None` if it is malformed.
fn parse(frame: &[u8]) -> Option<Frame<'_>> {
    let rest = frame.strip_prefix(&MAGIC)?;
    let (node, rest) = rest.split_first_chunk::<4>()?;
    let (seq, rest) = rest.split_first_chunk::<8>()?;
    let (id, rest) = rest.split_first_chunk::<8>()?;
    let (offset, rest) = rest.split_first_chunk::<4>()?;
    let (total, data) = rest.split_first_chunk::<4>()?;
    let offset = usize::try_from(u32::from_le_bytes(*offset)).ok()?;
    let total = usize::try_from(u32::from_le_bytes(*total)).ok()?;
    let fits = total <= MAX_PAYLOAD_BYTES && offset.checked_add(data.len())? <= total;
    let not_empty = !data.is_empty() || total == 0;
    let sent_in = RingId { node: u32::from_le_bytes(*node), seq: u64::from_le_bytes(*seq) };
    (fits && not_empty).then_some(Frame { sent_in, id: u64::from_le_bytes(*id), offset, total, data })
}

#[cfg(test)]
mod tests;

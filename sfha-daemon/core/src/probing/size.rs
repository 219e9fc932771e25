//! Measures the largest packet that reaches each node through the tunnel.
//!
//! A probe as large as the mesh's MTU goes to each node every [`INTERVAL`]. While it is not answered, smaller ones go
//! with it. The cluster's own traffic is smaller than all of them, so nothing else would notice.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use super::packet::MAX_PACKET;
use crate::ids::NodeId;
use crate::time::{LONG_TICK, Time};

const INTERVAL: Duration = Duration::from_secs(4);

/// A path is narrow if probes of full size are lost for this many rounds while smaller ones arrive.
const LOST_ROUNDS: u32 = 3;

/// WireGuard pads packets to a multiple of this.
const PADDING: u32 = 16;

/// Most smaller sizes that are tried in one round.
const STEPS: u32 = 16;

const PROBE: &[u8] = b"sfha-size?";
const ANSWER: &[u8] = b"sfha-size!";

/// A datagram, with the size of the probe's whole IP packet. It has no proof: at worst, a false answer from a member's
/// own address hides a warning.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Datagram {
    Probe(u32),
    Answer(u32),
}

impl Datagram {
    /// A probe is filled up to its size, given the bytes of the headers of IP and UDP.
    #[must_use]
    pub fn encode(self, headers: u32) -> Vec<u8> {
        let (mark, size, length) = match self {
            Self::Probe(size) => (PROBE, size, size.saturating_sub(headers)),
            Self::Answer(size) => (ANSWER, size, 0),
        };
        let mut bytes = [mark, &size.to_be_bytes()].concat();
        bytes.resize(bytes.len().max(usize::try_from(length).unwrap_or_default()), 0);
        bytes
    }

    /// The answer to these bytes, if they are a probe. It is never longer.
    #[must_use]
    pub fn answer(bytes: &[u8]) -> Option<Vec<u8>> {
        let Self::Probe(size) = Self::parse(bytes)? else { return None };
        Some(Self::Answer(size).encode(0))
    }

    /// The first bytes are enough.
    #[must_use]
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let size = |mark| Some(u32::from_be_bytes(*bytes.strip_prefix(mark)?.first_chunk()?));
        size(PROBE).map(Self::Probe).or_else(|| size(ANSWER).map(Self::Answer))
    }
}

/// Bytes of the headers of IP and UDP in a packet to that address.
#[must_use]
pub fn headers(address: IpAddr) -> u32 {
    if address.is_ipv4() { 28 } else { 48 }
}

#[derive(Debug, Clone, Default)]
pub struct Sizes {
    mtu: u32,
    paths: BTreeMap<NodeId, Path>,
}

#[derive(Debug, Clone, Default)]
struct Path {
    next: Time,
    /// Rounds since a probe of full size was answered.
    rounds: u32,
    /// The largest smaller one that was answered since the last result.
    answered: Option<u32>,
    result: Option<u32>,
}

impl Sizes {
    /// The probes to send now, as nodes and sizes. What was measured for other nodes or another MTU is forgotten.
    pub fn due(&mut self, nodes: &BTreeSet<NodeId>, mtu: u32, now: Time) -> Vec<(NodeId, u32)> {
        let is_same = std::mem::replace(&mut self.mtu, mtu) == mtu;
        self.paths.retain(|node, _| is_same && nodes.contains(node));
        let mut probes = Vec::new();
        for node in nodes {
            let path = self.paths.entry(*node).or_default();
            if now < path.next {
                continue;
            }
            if path.rounds > LOST_ROUNDS {
                path.result = path.answered.take().or(path.result);
            }
            probes.push((*node, mtu));
            if path.rounds > 0 {
                // Again at the end: a queue that waits for a handshake drops its oldest packets.
                probes.extend(smaller(mtu).chain([mtu]).map(|size| (*node, size)));
            }
            path.next = now + if path.rounds > LOST_ROUNDS { INTERVAL } else { LONG_TICK / 2 };
            path.rounds = path.rounds.saturating_add(1);
        }
        probes
    }

    pub fn answered(&mut self, node: NodeId, size: u32, now: Time) {
        let Some(path) = self.paths.get_mut(&node) else { return };
        if size == self.mtu {
            *path = Path { next: now + INTERVAL, result: Some(size), ..Path::default() };
        } else if size < self.mtu && path.rounds > 0 {
            path.answered = path.answered.max(Some(size));
        }
    }

    /// The largest packet that is known to reach a node.
    #[must_use]
    pub fn largest(&self, node: NodeId) -> Option<u32> {
        self.paths.get(&node)?.result
    }
}

/// The sizes below `mtu` that are tried, in ascending order.
pub fn smaller(mtu: u32) -> impl Iterator<Item = u32> {
    let least = u32::from(MAX_PACKET);
    let step = mtu.saturating_sub(least).div_ceil(STEPS).next_multiple_of(PADDING).max(PADDING);
    (0..STEPS).map(move |number| least + number * step).filter(move |size| *size < mtu)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A path to node 2, which is looked at once a second.
    #[derive(Default)]
    struct Net {
        sizes: Sizes,
        now: Time,
    }

    impl Net {
        /// Packets up to `passing` arrive. Returns the number of probes.
        fn run(&mut self, seconds: u32, mtu: u32, passing: u32) -> usize {
            let mut sent = 0;
            for _ in 0..seconds {
                self.now = self.now + Duration::from_secs(1);
                for (node, size) in self.sizes.due(&[2].into(), mtu, self.now) {
                    sent += 1;
                    if size <= passing {
                        self.sizes.answered(node, size, self.now);
                    }
                }
            }
            sent
        }
    }

    #[test]
    fn a_path_that_loses_large_packets_is_measured_and_recovers() {
        let mut net = Net::default();
        assert_eq!((net.run(20, 1420, 1420), net.sizes.largest(2)), (5, Some(1420)));
        net.run(9, 1420, 1340);
        assert_eq!(net.sizes.largest(2), Some(1328));
        net.run(5, 1420, 1420);
        assert_eq!(net.sizes.largest(2), Some(1420));
        net.run(9, 8920, 1440);
        assert_eq!(net.sizes.largest(2), Some(1200), "the steps are wider");
        net.run(1, 1328, 1340);
        assert_eq!(net.sizes.largest(2), Some(1328));
    }

    #[test]
    fn a_short_loss_of_large_packets_and_a_dead_path_are_not_narrow() {
        let mut net = Net::default();
        net.run(4, 1420, 1420);
        for (seconds, passing) in [(3, 1300), (4, 1420), (60, 0)] {
            net.run(seconds, 1420, passing);
            assert_eq!(net.sizes.largest(2), Some(1420), "{passing}");
        }
    }

    proptest! {
        #[test]
        fn a_probe_has_its_size_and_any_bytes_are_read_without_a_panic(size in 1200_u32..9000, other: Vec<u8>) {
            let bytes = Datagram::Probe(size).encode(28);
            prop_assert_eq!(u32::try_from(bytes.len()).unwrap() + 28, size);
            prop_assert_eq!(Datagram::parse(&bytes[..100]), Some(Datagram::Probe(size)));
            prop_assert_eq!(Datagram::parse(&Datagram::Answer(size).encode(28)), Some(Datagram::Answer(size)));
            prop_assert_eq!(Datagram::parse(&[PROBE, &other].concat()).is_some(), other.len() >= 4);
        }
    }
}

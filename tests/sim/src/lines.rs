//! The line of each node: delay that differs by direction, jitter, loss, and a queue that fills.
//!
//! Datagrams cross the lines of both ends. Of Corosync's packets, only the effects are modelled: a node learns late of
//! messages, rings and quorum, and a ring with a round trip above the consensus timeout delivers nothing.

use std::time::Duration;

use sfha_core::{Event, NodeId};

use crate::corosync::Net;
use crate::world::{MS, Scheduled, World, micros};

/// What happens to the packets of one node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Line {
    /// Delay towards the node.
    pub down: Duration,
    /// Delay away from it.
    pub up: Duration,
    /// Each datagram takes up to this much longer.
    pub jitter: Duration,
    /// Of a thousand datagrams.
    pub lost: u64,
    /// Corosync's ring works all the same, which is the worst case for safety.
    pub spares_ring: bool,
}

impl Net {
    pub(crate) fn line(&self, node: NodeId) -> Line {
        self.lines.get(&node).copied().unwrap_or_default()
    }

    pub(crate) fn is_too_slow(&self, node: NodeId) -> bool {
        self.lines
            .get(&node)
            .is_some_and(|line| !line.spares_ring && line.down + line.up > self.timing().consensus())
    }
}

impl World {
    pub(super) fn set_line(&mut self, node: NodeId, line: Line) {
        self.log(|| format!("-- node {node} has {line:?}"));
        self.net.lines.insert(node, line);
        self.net.drops_surveys = false;
        self.replan();
    }

    /// How long a datagram takes; `None` if it is lost.
    pub(super) fn transit(&mut self, from: NodeId, to: NodeId) -> Option<u64> {
        let (out, into) = (self.net.line(from), self.net.line(to));
        let arrives = self.net.reach(from, to) && !self.rng.chance(out.lost + into.lost);
        arrives.then(|| {
            micros(out.up + into.down) + self.rng.range(100, 5 * MS + micros(out.jitter + into.jitter))
        })
    }

    pub(super) fn send_datagram(&mut self, from: NodeId, to: NodeId, event: Event) {
        if let Some(wait) = self.transit(from, to) {
            self.after(wait, Scheduled::Datagram(to, Box::new(event)));
        }
    }

    /// One node, or a site of two, gets another line. Its queues fill in steps.
    pub(super) fn draw_line(&mut self) {
        let longest = micros(self.net.timing().lease()) * self.rng.range(1, 8) / 2;
        let mut delay =
            || Duration::from_micros(if self.rng.chance(600) { self.rng.below(longest) } else { 0 });
        let (down, up, jitter) = (delay(), delay(), delay() / 4);
        let lost = self.rng.pick(&[0, 0, 30, 300, 1000]).unwrap_or_default();
        let (spares_ring, steps) = (self.rng.chance(700), self.rng.pick(&[1, 4]).unwrap_or(1));
        for _ in 0..self.rng.range(1, 2) {
            let Some(node) = self.rng.pick(&self.nodes()) else { return };
            for step in 1..=steps {
                let line =
                    Line { down: down * step / steps, up: up * step / steps, jitter, lost, spares_ring };
                self.after(u64::from(step - 1) * 400 * MS, Scheduled::Line(node, line));
            }
        }
    }
}

//! Finds the nodes that keep the others from forming a ring: those that some members reach and others do not.
//!
//! Corosync needs a path between any two members, for packets of full size and in time. While the group is in trouble, the daemons
//! test these paths with datagrams of their own (docs/decisions/0018). Each sends its [`Row`] to all others, with the
//! rows that it has received: the ends of a broken path learn of each other through a third node.
//!
//! ```text
//!   rows ─▶ paths that stay broken while both ends report ─▶ the arbiter chooses a majority without any ─▶ evicts the rest
//! ```
//!
//! The survey gives no node a right to anything. At worst it makes a node release its resources.

pub mod wire;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::ids::NodeId;
use crate::time::Time;

/// A datagram counts for this many rounds.
const VALID_ROUNDS: u32 = 3;

/// A path is broken after this many rounds without it. The row of a node that has died is passed on for one round less,
/// at most, so its death is not taken for a broken path.
const BROKEN_ROUNDS: u32 = VALID_ROUNDS + 2;

/// A row is forgotten after this many rounds.
const KEPT_ROUNDS: u32 = 16;

/// A verdict counts if it repeats a row of the evicted node that is no older. It has to cross the slow line.
const MAX_VERDICT_AGE: Duration = Duration::from_secs(10);

/// What a node reports about itself.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    pub node: NodeId,
    /// The time on its own clock.
    pub sent: Time,
    /// The nodes whose datagrams of full size it receives in time.
    pub hears: BTreeSet<NodeId>,
    /// The number of its ring, if that has quorum.
    pub ring: Option<u64>,
    /// Number of resources on it.
    pub holds: usize,
    /// It asks the others to take part.
    pub is_troubled: bool,
    /// It stays out of the ring because of its paths to these nodes.
    pub avoids: BTreeSet<NodeId>,
    /// As the arbiter: the nodes that have to stay out.
    pub evicts: BTreeSet<NodeId>,
}

/// The content of a datagram.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub own: Row,
    /// The rows that the sender has just received from their own nodes.
    pub heard: Vec<Row>,
    /// The nodes that the sender hears from two machines.
    pub clones: BTreeSet<NodeId>,
}

/// A datagram that has arrived.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Datagram {
    pub report: Report,
    /// The number that the sender's daemon drew at its start.
    pub instance: u32,
    /// It had the full size.
    pub is_full: bool,
}

/// Two nodes, the lower id first.
type Pair = (NodeId, NodeId);

/// What one node knows of the paths between all nodes.
#[derive(Debug, Clone, Default)]
pub struct Survey {
    /// The last row of each other node, and when it arrived.
    rows: BTreeMap<NodeId, (Row, Time)>,
    /// When the last datagram of each node arrived.
    heard: BTreeMap<NodeId, Time>,
    /// The same for datagrams of full size that came in time.
    heard_full: BTreeMap<NodeId, Time>,
    /// When a datagram last came over a path that is too slow to form a ring.
    last_slow: Option<Time>,
    /// Paths that do not work, and for how many rounds in a row.
    failing: BTreeMap<Pair, u32>,
    /// A verdict on an earlier row of this node is about its busy daemon, not about its paths.
    judged_from: Time,
    evicts: BTreeSet<NodeId>,
}

/// The time between two rounds, the limit for a path, and the present.
#[derive(Debug, Clone, Copy)]
pub struct Pace {
    pub interval: Duration,
    /// Corosync forms no ring over a path with a longer round trip.
    pub round_trip: Duration,
    pub now: Time,
}

impl Pace {
    fn is_within(self, rounds: u32, at: Time) -> bool {
        self.now < at + self.interval * rounds
    }

    /// How long it takes to find a broken path.
    #[must_use]
    pub fn time_to_judge(self) -> Duration {
        self.interval * (VALID_ROUNDS + BROKEN_ROUNDS)
    }
}

impl Survey {
    /// Takes a datagram. Returns whether it evicts `me`. One that does not repeat a recent row of `me` may be a replay,
    /// and does not.
    pub fn receive(&mut self, me: NodeId, report: Report, is_full: bool, pace: Pace) -> bool {
        let Report { own, heard, .. } = report;
        let echo = heard.iter().find(|row| row.node == me && row.sent <= pace.now);
        let age = echo.map(|row| pace.now.since(row.sent));
        let is_current = age.is_some_and(|age| age < MAX_VERDICT_AGE)
            && echo.is_some_and(|row| row.sent >= self.judged_from);
        // The sender has kept that row until its next round, or the one after if a datagram was lost.
        let is_slow = age.is_some_and(|age| age > pace.round_trip + pace.interval * 2);
        if age.is_some_and(|age| age > pace.round_trip) {
            self.last_slow = Some(pace.now);
        }
        let evicts = is_current && heard.iter().chain([&own]).any(|row| row.evicts.contains(&me));
        self.heard.insert(own.node, pace.now);
        if is_slow {
            // At once: the paths of a slow node have to be found broken together, or the wrong end may go.
            self.heard_full.remove(&own.node);
        } else if is_full {
            self.heard_full.insert(own.node, pace.now);
        }
        self.rows.insert(own.node, (own, pace.now));
        for row in heard {
            if row.node != me
                && !self.heard.get(&row.node).is_some_and(|at| pace.is_within(VALID_ROUNDS, *at))
            {
                self.rows.insert(row.node, (row, pace.now));
            }
        }
        evicts
    }

    /// This daemon was kept from running. What it has missed or read late says nothing about the paths, so it starts anew.
    pub fn forget(&mut self, pace: Pace) {
        self.heard_full = self.rows.keys().map(|node| (*node, pace.now)).collect();
        self.heard.clear();
        self.failing.clear();
        self.judged_from = pace.now + pace.interval * VALID_ROUNDS;
    }

    /// Judges the paths, and returns what to send. Fills in `hears` and `evicts` of this node's row. `ring` has the
    /// members of this node's ring; `None` if a holder outside of it keeps its resources, so that it does not matter.
    pub fn round(
        &mut self,
        mut own: Row,
        ring: Option<&BTreeSet<NodeId>>,
        nodes: usize,
        pace: Pace,
    ) -> Report {
        self.rows.retain(|_, (_, at)| pace.is_within(KEPT_ROUNDS, *at));
        self.heard.retain(|_, at| pace.is_within(VALID_ROUNDS, *at));
        self.heard_full.retain(|_, at| pace.is_within(VALID_ROUNDS, *at));
        own.hears = self.heard_full.keys().copied().collect();
        let valid = self.rows.values().filter(|(_, at)| pace.is_within(VALID_ROUNDS, *at));
        let rows: BTreeMap<NodeId, &Row> =
            valid.map(|(row, _)| row).chain([&own]).map(|row| (row.node, row)).collect();
        let pairs = rows.values().flat_map(|a| rows.range(a.node..).skip(1).map(move |(_, b)| (a, b)));
        self.failing = pairs
            .filter(|(a, b)| !a.hears.contains(&b.node) || !b.hears.contains(&a.node))
            .map(|(a, b)| (a.node, b.node))
            .map(|pair| (pair, self.failing.get(&pair).map_or(1, |rounds| rounds.saturating_add(1))))
            .collect();
        // The paths of one node are not found broken in the same round.
        if !self.failing.values().any(|rounds| (BROKEN_ROUNDS - 2..BROKEN_ROUNDS).contains(rounds)) {
            self.evicts = self.verdict(&own, ring, &rows, nodes);
        }
        own.evicts.clone_from(&self.evicts);
        let heard = self.heard.keys().filter_map(|node| Some(self.rows.get(node)?.0.clone())).collect();
        Report { own, heard, clones: BTreeSet::new() }
    }

    /// The nodes to evict, if this node is the arbiter: the node with the fewest broken paths. One node decides for all, since
    /// the ends of a path may each take the other for the one that has to go.
    fn verdict(
        &self,
        own: &Row,
        ring: Option<&BTreeSet<NodeId>>,
        rows: &BTreeMap<NodeId, &Row>,
        nodes: usize,
    ) -> BTreeSet<NodeId> {
        let broken: Vec<Pair> = self
            .failing
            .iter()
            .filter(|(_, rounds)| **rounds >= BROKEN_ROUNDS)
            .map(|(pair, _)| *pair)
            .collect();
        let broken_paths = |node: NodeId| broken.iter().filter(|(a, b)| node == *a || node == *b).count();
        if rows.keys().min_by_key(|node| broken_paths(**node)) != Some(&own.node) {
            return BTreeSet::new();
        }
        let newest_ring = rows.values().filter_map(|row| row.ring).max();
        // Other rows may be older than this node's ring. A ring with both ends of a broken path is about to end.
        let sound = ring.filter(|ring| !broken.iter().any(|(a, b)| ring.contains(a) && ring.contains(b)));
        let is_in_ring = |row: &Row| match (newest_ring, sound) {
            (Some(_), Some(ring)) if own.ring == newest_ring => ring.contains(&row.node),
            (Some(_), _) => row.ring == newest_ring,
            (None, _) => false,
        };
        // The largest group. Of equal ones, that which changes least and moves least.
        let rank = |group: &BTreeSet<NodeId>| {
            let members = || group.iter().filter_map(|node| rows.get(node));
            let staying = members().filter(|row| row.avoids.is_empty() && !self.evicts.contains(&row.node));
            let in_ring = members().filter(|row| is_in_ring(row));
            let holds: usize = members().map(|row| row.holds).sum();
            let leased = if ring.is_none() { holds } else { 0 };
            (group.len(), staying.count(), leased, in_ring.count(), holds, Reverse(group.clone()))
        };
        let all: BTreeSet<NodeId> = rows.keys().copied().collect();
        let best = groups(all.clone(), &broken, nodes / 2 + 1).into_iter().max_by_key(rank);
        best.map(|best| &all - &best).unwrap_or_default()
    }

    /// The nodes to which the path of `me` does not work, although they run.
    #[must_use]
    pub fn unreachable(&self, me: NodeId) -> BTreeSet<NodeId> {
        let other = |&(a, b): &Pair| (a == me).then_some(b).or((b == me).then_some(a));
        self.failing.keys().filter_map(other).collect()
    }

    /// Whether a path of this node has been slow lately. Verdicts still arrive for a while after its queue has drained.
    #[must_use]
    pub fn was_slow(&self, pace: Pace) -> bool {
        self.last_slow.is_some_and(|at| pace.is_within(KEPT_ROUNDS, at))
    }

    /// The last row of another node.
    #[must_use]
    pub fn row(&self, node: NodeId) -> Option<&Row> {
        self.rows.get(&node).map(|(row, _)| row)
    }

    /// The last rows of the other nodes.
    pub fn rows(&self) -> impl Iterator<Item = &Row> {
        self.rows.values().map(|(row, _)| row)
    }

    /// Whether another node has quorum; `None` if none is heard.
    #[must_use]
    pub fn have_others_quorum(&self, pace: Pace) -> Option<bool> {
        self.rows
            .values()
            .filter(|(_, at)| pace.is_within(VALID_ROUNDS, *at))
            .map(|(row, _)| row.ring.is_some())
            .max()
    }

    /// The nodes in trouble that this one only hears of through others, and that have not stepped out.
    pub fn rivals(&self) -> impl Iterator<Item = NodeId> {
        let is_rival =
            |row: &&Row| row.is_troubled && row.avoids.is_empty() && !self.heard.contains_key(&row.node);
        self.rows().filter(is_rival).map(|row| row.node)
    }
}

/// Groups of at least `least` of these nodes without a broken path, among them all that no node can be added to.
fn groups(nodes: BTreeSet<NodeId>, broken: &[Pair], least: usize) -> Vec<BTreeSet<NodeId>> {
    if nodes.len() < least {
        return Vec::new();
    }
    match broken.iter().find(|(a, b)| nodes.contains(a) && nodes.contains(b)) {
        Some((a, b)) => {
            let without = |node: &NodeId| groups(&nodes - &BTreeSet::from([*node]), broken, least);
            [a, b].into_iter().flat_map(without).collect()
        }
        None => vec![nodes],
    }
}

#[cfg(test)]
mod tests;

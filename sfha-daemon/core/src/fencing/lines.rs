//! Tracks whether the line to a fencing device has just come back.
//! If so, the lost node may have been cut off by the same break.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::ids::NodeId;
use crate::time::Time;

/// A connection that takes this long suggests a break: TCP repeats a lost connection request after a second.
const SLOW_CONNECTION: Duration = Duration::from_millis(900);

/// Once its line is back, a node is heard within this time. WireGuard repeats a handshake every 5 s.
const HEARING_TIME: Duration = Duration::from_secs(6);

#[derive(Debug, Clone, Default)]
pub(super) struct Lines {
    /// For each node: the episodes and levels whose device has not accepted a connection.
    failed: BTreeMap<NodeId, BTreeSet<(u64, usize)>>,
    /// For each node: the connection that the present attempt has made to its device.
    reached: BTreeMap<NodeId, Connection>,
}

#[derive(Debug, Clone, Copy)]
struct Connection {
    at: Time,
    was_broken: bool,
}

impl Lines {
    pub(super) fn failed(&mut self, node: NodeId, episode: u64, level: usize) {
        self.failed.entry(node).or_default().insert((episode, level));
    }

    pub(super) fn reached(&mut self, node: NodeId, episode: u64, level: usize, begun: Time, now: Time) {
        let has_failed = self.failed.get_mut(&node).is_some_and(|all| all.remove(&(episode, level)));
        let was_broken = has_failed || now.since(begun) >= SLOW_CONNECTION;
        self.reached.insert(node, Connection { at: now, was_broken });
    }

    /// When the order to power `node` off may be sent; `None` until its device has been reached. After a break the
    /// order waits for `HEARING_TIME`, or for `time_to_return` if the node has been heard and that is longer.
    pub(super) fn order_at(&self, node: NodeId, time_to_return: Option<Duration>) -> Option<Time> {
        let Connection { at, was_broken } = *self.reached.get(&node)?;
        Some(if was_broken { at + time_to_return.unwrap_or_default().max(HEARING_TIME) } else { at })
    }

    /// Forgets the connection, and the failures of other episodes. Called when the fencing of `node` changes its phase;
    /// `episode` is that of the node's record, if it still has one.
    pub(super) fn next_phase(&mut self, node: NodeId, episode: Option<u64>) {
        self.reached.remove(&node);
        self.failed.entry(node).or_default().retain(|(of, _)| Some(*of) == episode);
    }

    pub(super) fn forget_connections(&mut self) {
        self.reached.clear();
    }
}

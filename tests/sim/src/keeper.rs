//! The keeper of each daemon's lease, driven as the daemon does.

use std::time::Duration;

use sfha_core::lease::{Clocks, Closing, Datagram, Keeper, Terms};
use sfha_core::{Event, NodeId};

use crate::machine::Daemon;
use crate::world::{MS, Scheduled, World};

/// The keeper, and its timer.
#[derive(Debug)]
pub struct KeeperThread {
    keeper: Keeper,
    wakes_at: Option<u64>,
}

impl KeeperThread {
    pub(super) fn new(node: NodeId) -> Self {
        Self { keeper: Keeper::new(node), wakes_at: None }
    }
}

impl Daemon {
    fn clocks(&self, now: u64) -> Clocks {
        Clocks { lease: self.clock(now), promise: self.clock(now) }
    }

    /// How much longer than usual a renewal lasts.
    pub(super) fn grace(&self, now: u64) -> Duration {
        self.core.grace(self.clock(now))
    }
}

impl World {
    fn with_keeper<T>(&mut self, node: NodeId, work: impl FnOnce(&mut Keeper, Clocks) -> T) -> Option<T> {
        let now = self.now;
        let daemon = self.daemon_mut(node)?;
        let clocks = daemon.clocks(now);
        Some(work(&mut daemon.thread.keeper, clocks))
    }

    /// Of daemons that stand still, every other one only hangs in its event loop.
    fn keeper_stands_still(&self, node: NodeId) -> bool {
        self.machines
            .get(&node)
            .is_some_and(|machine| machine.frozen || (machine.stands_still() && node.is_multiple_of(2)))
    }

    /// Before each turn and each renewal.
    pub(super) fn attend_keeper(&mut self, node: NodeId) {
        if self.daemon(node).is_some_and(|daemon| daemon.core.is_in_group()) {
            self.with_keeper(node, Keeper::attend);
        }
        let news = self
            .with_keeper(node, |keeper, now| keeper.has_news(now).then(|| now.lease + keeper.report(now)));
        if let Some(until) = news.flatten() {
            self.feed(node, Event::Leased { until });
        }
    }

    pub(super) fn set_terms(&mut self, node: NodeId, terms: Terms) {
        self.with_keeper(node, |keeper, now| keeper.set_terms(terms, now));
        self.ask(node);
    }

    pub(super) fn close(&mut self, node: NodeId, closing: &Closing) {
        let promises = self.with_keeper(node, |keeper, now| keeper.close(closing, now)).unwrap_or_default();
        self.push(node, 3, 10, Event::Closed { round: closing.round, promises });
    }

    pub(super) fn wake_keeper(&mut self, node: NodeId) {
        if self.daemon(node).is_some_and(|daemon| daemon.thread.wakes_at == Some(self.now))
            && !self.keeper_stands_still(node)
        {
            self.ask(node);
        }
    }

    pub(super) fn ask(&mut self, node: NodeId) {
        for ask in self.with_keeper(node, Keeper::asks).unwrap_or_default() {
            self.send_for_keeper(node, ask);
        }
        let Some(daemon) = self.daemon_mut(node) else { return };
        let next = daemon.thread.keeper.next_ask().map(|at| daemon.when(at));
        if let Some(at) = next.filter(|at| daemon.thread.wakes_at.replace(*at) != Some(*at)) {
            self.after(at - self.now, Scheduled::WakeKeeper(node));
        }
    }

    fn send_for_keeper(&mut self, from: NodeId, datagram: Datagram) {
        if let Some(wait) = self.transit(from, datagram.receiver()) {
            self.after(wait, Scheduled::ForKeeper(datagram));
        }
    }

    pub(super) fn keeper_receives(&mut self, datagram: Datagram) {
        let node = datagram.receiver();
        if self.keeper_stands_still(node) {
            // It waits in the socket, unless that overflows.
            if self.rng.chance(800) {
                self.after(200 * MS, Scheduled::ForKeeper(datagram));
            }
        } else if let Some(vote) =
            self.with_keeper(node, |keeper, now| keeper.receive(datagram, now)).flatten()
        {
            self.send_for_keeper(node, vote);
        } else if !self.stands_still(node) {
            self.attend_keeper(node);
        }
    }

    /// Holders need a lease, and nothing else.
    pub(super) fn has_leases(&self) -> bool {
        self.has_leases_among(self.machines.len())
    }

    /// The same for a node that counts that many: it may have missed a removal.
    pub(super) fn has_leases_among(&self, nodes: usize) -> bool {
        let are_upgraded = self
            .machines
            .values()
            .all(|machine| machine.version.has_leases() || !self.net.configured.contains(&machine.id));
        self.scenario.leased && !self.scenario.device && nodes > 2 && are_upgraded
    }
}

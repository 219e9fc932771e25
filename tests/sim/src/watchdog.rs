//! Watchdogs: feeding them as the daemon does, and the reset of a node that does not.

use sfha_core::{Event, NodeId};

use super::world::{MS, Scheduled, World};

/// Time between two signs of life.
const FEED_INTERVAL: u64 = 1000 * MS;

impl World {
    /// Feeds the watchdog if the node may be trusted; opens it first.
    pub(super) fn feed_watchdog(&mut self, node: NodeId) {
        let Some(timeout) = self.scenario.fencing.and_then(|fencing| fencing.watchdog) else { return };
        let now = self.now;
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let Some(daemon) = &mut machine.daemon else { return };
        let armed = std::mem::replace(&mut daemon.armed, true);
        let due =
            machine.watchdog.fed.is_none_or(|fed| now - fed >= FEED_INTERVAL) && daemon.core.is_trustworthy();
        if !armed || due {
            (machine.watchdog.fed, machine.watchdog.last_fed) = (Some(now), now);
            self.after(timeout, Scheduled::WatchdogReset(node, now));
        }
        if !armed {
            self.feed(node, Event::Watchdog { timeout_ms: Some(timeout / MS) });
        }
    }

    /// No sign of life since then: the machine is reset.
    pub(super) fn reset_by_watchdog(&mut self, node: NodeId, fed: u64) {
        if self.machines.get(&node).is_none_or(|machine| machine.watchdog.fed != Some(fed)) {
            return;
        }
        self.log(|| format!("-- the watchdog resets node {node}"));
        self.observer.watchdog_resets += 1;
        self.power_cut(node);
        let wait = self.rng.millis(200, 4000);
        self.after(wait, Scheduled::Boot(node));
    }
}

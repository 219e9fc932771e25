//! A replicated database, a client that writes all the time, and the writes that must not be lost.
//!
//! A copy is a log of distinct writes. It only receives from a primary whose log begins with its own.

mod checks;
mod data;
mod driver;
mod faults;

use std::collections::{BTreeMap, BTreeSet};

use sfha_core::config::replicas::{Driver, Replicas};
use sfha_core::config::resources::Service;
use sfha_core::state::in_sync::Record;
use sfha_core::{ClusterState, NodeId};

use self::data::{Data, Server};
pub(super) use self::driver::DriverCall;
pub use self::faults::Mishap;
use super::rng::Rng;
use super::scenario::{Fault, Scenario};
use super::world::{MS, Scheduled, World};

pub(super) const NAME: &str = "db";
const UNIT: &str = "postgresql@15-main.service";

const WRITE_INTERVAL: u64 = 40 * MS;

/// The client stops this long before the end, so that all nodes show the same positions.
const QUIET_TIME: u64 = 8000 * MS;

/// When the database acknowledges a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Commit {
    /// Once all nodes have it that the primary waits for.
    Synchronous,
    /// At once. A primary that crashes takes those writes with it that no other copy has.
    Asynchronous,
    /// At once, and a crash may cost a copy its position or all its data. A takeover loses about `max_lag` at most.
    Volatile,
}

#[derive(Debug, Default)]
pub(super) struct Database {
    copies: BTreeMap<NodeId, Data>,
    acknowledged: Vec<u64>,
    /// The nodes that an operator has chosen since the last promotion, and in which generation.
    accepted: BTreeMap<NodeId, u64>,
    /// Of the last promotion.
    generation: u64,
    /// The acknowledged writes that this has cost.
    given_up: BTreeSet<u64>,
    /// What rebuilds have moved aside.
    kept: BTreeSet<u64>,
    /// Copies lose data at random times, so also while no other is there. Never in a script.
    may_forget_unseen: bool,
    backup: Option<ClusterState>,
    pub promotions: u64,
    pub rebuilds: u64,
    /// Nodes whose state comes from a backup, until their daemons end that.
    pub restored: BTreeSet<NodeId>,
    /// Until when a primary refuses the login of its driver.
    pub refuses_until: u64,
    /// Until then no copy starts.
    pub starts_fail_until: u64,
}

impl Database {
    pub fn starts(&self, node: NodeId) -> u64 {
        self.copies.get(&node).map_or(0, |data| data.starts)
    }

    pub fn is_running(&self, node: NodeId) -> bool {
        self.copies.get(&node).is_some_and(|data| data.server.runs())
    }

    pub fn has_all_writes(&self, node: NodeId) -> bool {
        self.copies.get(&node).is_some_and(|it| it.log.starts_with(&self.acknowledged))
    }

    pub fn is_lagging(&self, node: NodeId, now: u64) -> bool {
        self.copies.get(&node).is_some_and(|data| data.lags_until > now)
    }
}

/// The database of a script.
pub(super) fn service() -> Service {
    let replicas = Replicas { max_lag_ms: 3000, ..Replicas::new(Driver::Program("/d".into())) };
    Service { replicas: Some(Box::new(replicas)), stop_timeout_ms: 1000, ..Service::new(UNIT) }
}

pub(super) fn configure(state: &mut ClusterState, scenario: &Scenario, rng: &mut Rng) {
    let is_synchronous = scenario.database == Some(Commit::Synchronous);
    let may_shrink = scenario.faults.iter().any(|(fault, _)| *fault == Fault::Remove);
    let min_copies = 1 + usize::from(is_synchronous && !may_shrink && rng.chance(250));
    // The core knows of PostgreSQL alone that it loses nothing.
    let driver =
        if is_synchronous && rng.chance(600) { Driver::Postgresql } else { Driver::Program("/d".into()) };
    let mut replicas = Replicas { min_copies, max_lag_ms: rng.range(1000, 3000), ..Replicas::new(driver) };
    if scenario.is_volume {
        (replicas.driver, replicas.volume.folders) = (Driver::Volume, vec!["/srv/db".into()]);
    }
    let service = Service {
        unit: UNIT.to_owned(),
        replicas: Some(Box::new(replicas)),
        only: if rng.chance(400) { vec!["node1".into(), "node2".into()] } else { Vec::new() },
        with: state.vips.keys().take(1).cloned().collect(),
        ..super::services::service(rng, 0)
    };
    state.services.insert(NAME.to_owned(), service);
}

impl World {
    /// As that node's daemon knows it.
    fn record(&self, node: NodeId) -> Option<&Record> {
        self.daemon(node)?.core.state().copies.get(NAME)
    }

    /// A node has a floor that is not on its disk yet.
    pub(crate) fn is_writing_floor(&self) -> bool {
        self.machines.values().any(|machine| {
            let records = self.record(machine.id).zip(machine.disk.copies.get(NAME));
            records.is_some_and(|(known, written)| known.floor != written.floor)
        })
    }

    fn data(&mut self, node: NodeId) -> &mut Data {
        let runs = self.machines.get(&node).is_some_and(|machine| machine.units.contains(UNIT));
        let data = self.database.copies.entry(node).or_default();
        if matches!(data.server, Server::Primary(_)) && !runs {
            data.crash(self.scenario.database, self.now);
        }
        data
    }

    pub(super) fn crash_copy(&mut self, node: NodeId) {
        self.database.copies.entry(node).and_modify(|data| data.crash(self.scenario.database, self.now));
        if self.scenario.database == Some(Commit::Asynchronous) {
            let others = self.database.copies.iter().filter(|(other, _)| **other != node);
            self.database.acknowledged.truncate(others.map(|(_, data)| data.log.len()).max().unwrap_or(0));
        }
    }

    pub(super) fn is_driver_idle(&self, node: NodeId) -> bool {
        self.database.copies.get(&node).is_some_and(|data| data.step.is_none())
            && self.daemon(node).is_some_and(|daemon| daemon.inbox.is_empty())
    }

    /// The holder is about to stop the unit.
    pub(super) fn cancel_step(&mut self, node: NodeId) {
        self.database.copies.entry(node).and_modify(|data| data.step = None);
    }

    /// Must come before the machine forgets the unit.
    pub(super) fn primary_stopped(&mut self, node: NodeId, unit: &str) {
        if unit == UNIT {
            self.replicate();
            let now = self.now;
            let data = self.data(node);
            if data.hangs(now) {
                self.crash_copy(node);
            } else if data.server.runs() {
                data.server = Server::Stopped;
            }
        }
    }

    fn is_awake(&self, node: NodeId) -> bool {
        self.machines.get(&node).is_some_and(|machine| machine.powered && !machine.frozen)
            && !self
                .database
                .copies
                .get(&node)
                .is_some_and(|it| it.hangs(self.now) || self.now < it.errs_until)
    }

    fn log_of_primary(&mut self, from: NodeId, primary: NodeId) -> Option<Vec<u64>> {
        let is_reached = self.is_awake(from) && self.is_awake(primary) && self.net.reach(from, primary);
        let data = self.data(primary);
        (is_reached && matches!(data.server, Server::Primary(_))).then(|| data.log.clone())
    }

    fn replicate(&mut self) {
        for node in self.machines.keys().copied().collect::<Vec<_>>() {
            let Server::Replica(Some(primary)) = self.data(node).server else { continue };
            let is_late = self.database.is_lagging(node, self.now) || self.rng.chance(300);
            let Some(log) = self.log_of_primary(node, primary).filter(|_| !is_late) else { continue };
            let name = self.machines[&node].disk.node_name(node);
            if log.starts_with(&self.data(node).log)
                && let Server::Primary(waits) = &mut self.data(primary).server
            {
                waits.entry(name).and_modify(|count| *count = log.len());
                let data = self.data(node);
                (data.log, data.has_forgotten, data.has_lost_position) = (log, false, false);
            }
        }
    }

    /// The client writes to every node that accepts it.
    pub(super) fn write(&mut self) {
        self.after(WRITE_INTERVAL, Scheduled::Write);
        self.replicate();
        let (now, settling) = (self.now, self.settling);
        let writes = !settling || now + QUIET_TIME < self.observer.end;
        let is_synchronous = self.scenario.database == Some(Commit::Synchronous);
        for node in self.machines.keys().copied().filter(|node| self.is_awake(*node)).collect::<Vec<_>>() {
            let data = self.data(node);
            data.replay(now);
            if settling && data.is_foreign {
                (data.is_foreign, data.server) = (false, Server::Down);
            }
            let Server::Primary(waits) = &data.server else { continue };
            data.log.extend(writes.then_some(now * 100 + u64::from(node)));
            let count = waits.values().copied().min().filter(|_| is_synchronous).unwrap_or(data.log.len());
            let acknowledged = data.log[..count].to_vec();
            if acknowledged.starts_with(&self.database.acknowledged) {
                self.database.acknowledged = acknowledged;
            } else if !self.database.acknowledged.starts_with(&acknowledged) {
                self.violate(|| format!("node {node} acknowledges writes beside those of another primary"));
            }
        }
        if is_synchronous {
            self.check_records();
        }
    }
}

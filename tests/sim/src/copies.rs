//! A replicated database, a client that writes all the time, and the writes that must not be lost.
//!
//! A copy is a log of distinct writes. It only receives from a primary whose log begins with its own.

use std::collections::{BTreeMap, BTreeSet};

use sfha_core::config::replicas::{Driver, Replicas};
use sfha_core::config::resources::Service;
use sfha_core::driver::{Answer, Context, Position, Step};
use sfha_core::{ActionId, ClusterState, Event, NodeId};
use sfha_proto::replication::DriverProblem;

use super::rng::Rng;
use super::world::{MS, Scheduled, World};

pub(super) const NAME: &str = "db";
const UNIT: &str = "db.service";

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
}

#[derive(Debug, Default)]
pub(super) struct Database {
    copies: BTreeMap<NodeId, Data>,
    acknowledged: Vec<u64>,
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
    pub fn is_lagging(&self, node: NodeId, now: u64) -> bool {
        self.copies.get(&node).is_some_and(|data| data.lags_until > now)
    }
}

#[derive(Debug, Clone, Default)]
struct Data {
    log: Vec<u64>,
    server: Server,
    is_incomplete: bool,
    /// It has lost its log in a restart, and has received nothing since.
    was_emptied: bool,
    /// Another disk is mounted in its place.
    is_foreign: bool,
    lags_until: u64,
    step: Option<ActionId>,
}

#[derive(Debug, Clone, Default, PartialEq)]
enum Server {
    #[default]
    Down,
    /// It was the primary, and knows its last position.
    Stopped,
    Replica(Option<NodeId>),
    /// The names of those that it waits for, and how much each has confirmed.
    Primary(BTreeMap<String, usize>),
}

impl Server {
    fn runs(&self) -> bool {
        matches!(self, Self::Replica(_) | Self::Primary(_))
    }

    fn leading(context: &Context) -> Self {
        Self::Primary(context.wait_for.iter().map(|node| (node.clone(), 0)).collect())
    }
}

/// A step in progress.
#[derive(Debug)]
pub(super) struct DriverCall {
    pub node: NodeId,
    pub pid: u32,
    pub id: ActionId,
    pub step: Step,
    pub context: Box<Context>,
}

/// The database of a script.
pub(super) fn service() -> Service {
    let replicas = Replicas { max_lag_ms: 3000, ..Replicas::new(Driver::Program("/d".into())) };
    Service { replicas: Some(Box::new(replicas)), stop_timeout_ms: 1000, ..Service::new(UNIT) }
}

pub(super) fn configure(state: &mut ClusterState, commit: Commit, rng: &mut Rng) {
    let min_copies = 1 + usize::from(commit == Commit::Synchronous && rng.chance(250));
    let replicas = Replicas {
        min_copies,
        max_lag_ms: rng.range(1000, 3000),
        ..Replicas::new(Driver::Program("/d".into()))
    };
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
    fn data(&mut self, node: NodeId) -> &mut Data {
        let runs = self.machines.get(&node).is_some_and(|machine| machine.units.contains(UNIT));
        let data = self.database.copies.entry(node).or_default();
        if matches!(data.server, Server::Primary(_)) && !runs {
            data.server = Server::Down;
        }
        data
    }

    pub(super) fn crash_copy(&mut self, node: NodeId) {
        self.database.copies.entry(node).and_modify(|data| data.server = Server::Down);
        if self.scenario.database == Some(Commit::Asynchronous) {
            let others = self.database.copies.iter().filter(|(other, _)| **other != node);
            self.database.acknowledged.truncate(others.map(|(_, data)| data.log.len()).max().unwrap_or(0));
        }
    }

    pub(super) fn is_driver_idle(&self, node: NodeId) -> bool {
        self.database.copies.get(&node).is_some_and(|data| data.step.is_none())
            && self.daemon(node).is_some_and(|daemon| daemon.inbox.is_empty())
    }

    pub(super) fn restart_empty(&mut self, node: NodeId) {
        self.log(|| format!("-- node {node}'s copy restarts without its data"));
        let data = self.data(node);
        (data.log, data.was_emptied, data.server) = (Vec::new(), true, Server::Replica(None));
    }

    /// The holder is about to stop the unit.
    pub(super) fn cancel_step(&mut self, node: NodeId) {
        self.database.copies.entry(node).and_modify(|data| data.step = None);
    }

    /// Must come before the machine forgets the unit.
    pub(super) fn primary_stopped(&mut self, node: NodeId, unit: &str) {
        if unit == UNIT {
            self.replicate();
            let data = self.data(node);
            data.server = if data.server.runs() { Server::Stopped } else { Server::Down };
        }
    }

    pub(super) fn lag(&mut self, node: NodeId, until: u64) {
        self.data(node).lags_until = until;
    }

    /// A replica crashes, and its node gets another disk or its own one back. Before the first promotion, no data is foreign.
    pub(super) fn swap_disk(&mut self, node: NodeId) {
        if self.database.promotions == 0 {
            return;
        }
        let data = self.data(node);
        if !matches!(data.server, Server::Primary(_)) && !data.is_incomplete && data.step.is_none() {
            (data.is_foreign, data.server) = (!data.is_foreign, Server::Down);
        }
    }

    pub(super) fn promote(&mut self, node: NodeId, context: &Context) {
        let data = self.data(node).clone();
        if !data.server.runs() {
            return;
        }
        if data.is_foreign || !data.log.starts_with(&self.database.acknowledged) {
            self.violate(|| format!("node {node} is promoted without all acknowledged writes"));
        }
        self.database.promotions += 1;
        self.data(node).server = Server::leading(context);
    }

    pub(super) fn begin_step(&mut self, call: DriverCall) {
        let (node, step) = (call.node, call.step);
        let data = self.data(node);
        data.step = Some(call.id);
        if step == Step::Rebuild && !data.is_foreign {
            data.is_incomplete = true;
        }
        if step == Step::Rebuild && data.server.runs() {
            self.violate(|| format!("node {node} rebuilds a copy that runs"));
        }
        let is_slow = matches!(step, Step::Start | Step::Rebuild) || (!self.settling && self.rng.chance(50));
        let wait = self.rng.millis(1, if is_slow { 800 } else { 60 });
        self.after(wait, Scheduled::Driver(Box::new(call)));
    }

    pub(super) fn end_step(&mut self, call: DriverCall) {
        let DriverCall { node, pid, id, .. } = call;
        if self.data(node).step != Some(id) || self.process(node, pid).is_none() {
            return;
        }
        if self.machines.get(&node).is_some_and(|machine| machine.frozen) {
            return self.after(10 * MS, Scheduled::Driver(Box::new(call)));
        }
        self.data(node).step = None;
        let mut fails = || self.scenario.bad_units && !self.settling && self.rng.chance(20);
        let (fails_before, fails_after) = (fails(), fails());
        let answer = if fails_before { None } else { self.carry_out(&call).filter(|_| !fails_after) };
        let answer = answer.unwrap_or(Answer::Failed(DriverProblem::NotRunning));
        self.push(node, 3, 100, Event::CopyAnswered { id, name: NAME.to_owned(), answer });
    }

    /// `None`: it fails.
    fn carry_out(&mut self, DriverCall { node, step, context, .. }: &DriverCall) -> Option<Answer> {
        let nodes = &self.machines.get(node)?.disk.nodes;
        let primary =
            nodes.iter().find(|(_, it)| Some(it.address) == context.primary_address).map(|(id, _)| *id);
        let source = primary.and_then(|primary| self.log_of_primary(*node, primary));
        if *step == Step::Lead && matches!(self.data(*node).server, Server::Replica(_)) {
            self.violate(|| format!("node {node} leads without a lease"));
        }
        if *step == Step::Start && self.now < self.database.starts_fail_until {
            return None;
        }
        if self.now < self.database.refuses_until && matches!(self.data(*node).server, Server::Primary(_)) {
            return Some(Answer::Failed(DriverProblem::PrimaryRefusesLogin));
        }
        let data = self.data(*node);
        match step {
            Step::Stop | Step::Release => data.server = Server::Down,
            Step::Follow if data.is_foreign => return Some(Answer::Foreign),
            Step::Follow if data.is_incomplete => return Some(Answer::Outdated),
            Step::Rebuild => {
                (data.log, data.is_incomplete) = (source.filter(|_| !data.is_foreign)?, false);
                self.database.rebuilds += 1;
            }
            _ if data.is_incomplete => return None,
            Step::Start if data.server.runs() => {}
            Step::Start => data.server = Server::Replica(None),
            Step::Position if data.server != Server::Down => {
                let (data_id, number) =
                    if data.is_foreign { ("other", u64::MAX) } else { ("own", data.log.len() as u64) };
                return Some(Answer::At(Position::new(data_id, number)));
            }
            Step::Lead if data.server.runs() => data.server = Server::leading(context),
            Step::Follow if data.server.runs() => match source?.starts_with(&data.log) {
                true => data.server = Server::Replica(primary),
                false => return Some(Answer::Outdated),
            },
            Step::Position | Step::Lead | Step::Follow => return None,
        }
        Some(Answer::Done)
    }

    fn is_awake(&self, node: NodeId) -> bool {
        self.machines.get(&node).is_some_and(|machine| machine.powered && !machine.frozen)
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
            if log.starts_with(&self.data(node).log)
                && let Server::Primary(waits) = &mut self.data(primary).server
            {
                waits.entry(format!("node{node}")).and_modify(|count| *count = log.len());
                let data = self.data(node);
                (data.log, data.was_emptied) = (log, false);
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

    /// If all nodes lost power now, the newest disk of any majority of intact ones would decide.
    fn check_records(&mut self) {
        let intact = self.machines.values().filter(|machine| !self.database.restored.contains(&machine.id));
        let mut disks: Vec<&ClusterState> = intact.map(|machine| &machine.disk).collect();
        disks.sort_by_key(|disk| disk.age());
        let records = disks.iter().skip(self.machines.len() / 2).filter_map(|disk| disk.copies.get(NAME));
        let Database { copies, acknowledged, .. } = &self.database;
        let lacks = |node: &NodeId| {
            copies
                .get(node)
                .is_some_and(|it| !it.is_incomplete && !it.was_emptied && !it.log.starts_with(acknowledged))
        };
        if let Some(node) = records.flat_map(|record| record.in_sync.iter().copied()).find(lacks) {
            self.violate(|| format!("node {node} is recorded as in sync, and lacks an acknowledged write"));
        }
    }

    /// At the end all copies are in sync, and no write waits.
    pub(super) fn check_copies_at_the_end(&self, state: &ClusterState) -> Result<(), String> {
        let Database { copies, acknowledged, .. } = &self.database;
        let is_current = |node: &NodeId| {
            state.is_in_sync(NAME, *node)
                && !acknowledged.is_empty()
                && copies.get(node).is_some_and(|it| it.log == *acknowledged)
        };
        let behind = state.data_nodes(NAME).find(|node| state.is_replicated(NAME) && !is_current(node));
        behind
            .map_or(Ok(()), |node| Err(format!("at the end node {node} is not in sync: {:?}", state.copies)))
    }
}

//! Replicated services. Every node in their [record](crate::state::in_sync) has every acknowledged write:
//!
//! | rule | where |
//! |---|---|
//! | 1. Only a node in sync is promoted, once the old primary has stopped: the most advanced, read afresh | [`promotion`] |
//! | 2. The primary waits for all others in sync, from its promotion on | [`primary`] |
//! | 3. A node leaves the record on disk first; then the primary stops waiting for it | [`primary`] |
//! | 4. A node joins once the primary waits for it, and it has reached a position that was read after that | [`primary`] |
//! | 5. A copy with another identity is unfit | [`copy`], [`may_lead`](crate::agreement::ledger::Ledger::may_lead) |
//! | 6. After a clean stop, the next primary needs the last position of the old one, which otherwise starts again | [`promotion`] |
//!
//! The ledger gives the service out like any other. To start it is to promote the unit that already runs, and to stop it
//! stops the unit, which then starts again as a replica.

mod copy;
mod primary;
mod promotion;

use std::collections::{BTreeMap, BTreeSet};

use sfha_proto::replication::CopyState;

use crate::action::Action;
use crate::agreement::message::GroupMessage;
use crate::agreement::replication::{CopyReport, Question};
use crate::cluster::Cluster;
use crate::config::resources::Service;
use crate::driver::{Answer, Context, Step};
use crate::ids::{ActionId, NodeId};
use crate::state::command::Command;
use crate::state::in_sync::{CopyCommand, Record};
use crate::time::Time;

use copy::{LocalCopy, Situation, Wanted};
use primary::Primary;
use promotion::Candidate;

/// The replicated services of this node, by name.
#[derive(Debug, Clone, Default)]
pub(crate) struct Replication(BTreeMap<String, Database>);

#[derive(Debug, Clone)]
struct Database {
    name: String,
    service: Service,
    copy: LocalCopy,
    role: Role,
    /// It stays known while the copy has no position: a rebuild may wait for the room that this data takes.
    kept: Option<Vec<String>>,
    /// What the group was told.
    reported: Option<CopyReport>,
    /// There is one at a time.
    change: Option<Change>,
}

#[derive(Debug, Clone)]
enum Role {
    Replica,
    /// The ledger has given it the service.
    Candidate(Candidate),
    /// From the promotion until the unit has stopped.
    Primary(Primary),
}

/// A command of this node.
#[derive(Debug, Clone)]
enum Change {
    Proposed(CopyCommand),
    /// It is on most disks.
    Stored(CopyCommand),
}

impl Database {
    fn new(name: &str, service: Service) -> Self {
        let copy = LocalCopy::default();
        Self {
            name: name.to_owned(),
            service,
            copy,
            role: Role::Replica,
            kept: None,
            reported: None,
            change: None,
        }
    }

    fn report(&self) -> CopyReport {
        let mut report = CopyReport { kept: self.kept.clone(), ..self.copy.report.clone() };
        match &self.role {
            Role::Replica => {}
            Role::Candidate(candidate) => {
                (report.asks, report.behind) = (Some(candidate.question), candidate.behind)
            }
            Role::Primary(primary) => (report.asks, report.lags) = primary.report(),
        }
        report
    }
}

impl Replication {
    /// For [`Hello::copies`](crate::agreement::message::Hello::copies).
    pub(crate) fn reported(&self) -> BTreeMap<String, CopyReport> {
        self.0
            .iter()
            .filter_map(|(name, database)| Some((name.clone(), database.reported.clone()?)))
            .collect()
    }

    pub(crate) fn are_stopped(&self) -> bool {
        self.0.values().all(|database| database.copy.is_stopped())
    }

    /// systemd reports a change of the unit.
    pub(crate) fn look_again(&mut self, name: &str) {
        if let Some(database) =
            self.0.get_mut(name).filter(|database| database.copy.report.position.is_some())
        {
            database.copy.look_again();
        }
    }
}

fn change_of<'a>(command: &'a Command, name: &str) -> Option<&'a CopyCommand> {
    match command {
        Command::Copies { service, command } if service == name => Some(command),
        _ => None,
    }
}

impl Cluster {
    /// Learns what has become of this node's commands. Must come before everything in a turn that starts services.
    pub(crate) fn note_stored_copies(&mut self) {
        for (name, database) in &mut self.replication.0 {
            let Some(Change::Proposed(proposed)) = database.change.clone() else { continue };
            let is_it = |command: &Command| change_of(command, name) == Some(&proposed);
            if self.log.proposals.stored().any(is_it) {
                self.log.proposals.drop_own(is_it);
                database.change = Some(Change::Stored(proposed));
            } else if !self.log.proposals.has_own(is_it) {
                database.change = None;
            }
        }
    }

    /// Must follow everything in a turn that changes what this node holds.
    pub(crate) fn follow_copies(&mut self, now: Time) {
        let replicated =
            self.state.services.iter().filter(|(_, it)| it.replicas.is_some()).map(|(name, _)| name);
        let names = replicated.chain(self.state.retired.keys()).chain(self.replication.0.keys());
        for name in names.cloned().collect::<BTreeSet<String>>() {
            let configured = self.copy_here(&name).cloned();
            let is_over = |database: &Database| {
                configured.as_ref().is_none_or(|service| service.unit != database.service.unit)
                    && database.copy.is_stopped()
            };
            let known = self.replication.0.remove(&name).filter(|database| !is_over(database));
            let Some(mut database) = known.or_else(|| Some(Database::new(&name, configured.clone()?))) else {
                continue;
            };
            if let Some(service) = configured.filter(|service| service.unit == database.service.unit) {
                database.service = service;
            }
            self.follow_copy(&mut database, now);
            let report = self.state.is_replicated(&name).then(|| database.report());
            if let Some(report) = report.clone().filter(|report| database.reported.as_ref() != Some(report)) {
                self.membership.send(
                    &mut self.outbox,
                    GroupMessage::Copy { name: name.clone(), report: Box::new(report) },
                );
            }
            database.reported = report;
            self.replication.0.insert(name, database);
        }
    }

    /// The service, if this node is to have a copy of it, or has to release one.
    fn copy_here(&self, name: &str) -> Option<&Service> {
        match self.state.retired.get(name) {
            Some(retired) => retired.nodes.contains(&self.me()).then_some(&retired.service),
            None => self
                .state
                .services
                .get(name)
                .filter(|it| it.replicas.is_some() && self.state.allows(name, self.me())),
        }
    }

    fn follow_copy(&mut self, database: &mut Database, now: Time) {
        database.copy.due.take_if(|at| *at <= now);
        if self.held.contains(&database.name) {
            return self.lead(database, now);
        }
        if matches!(database.role, Role::Primary(_)) {
            (database.role, database.change) = (Role::Replica, None);
            database.copy.demoted();
        }
        self.stand_for_primary(database, now);
        if self.state.retired.contains_key(&database.name) {
            self.retire(database, now);
        } else if database.change.is_some() && !database.copy.is_busy() {
            // It is promoted as it was read.
            return;
        }
        let situation = self.situation(database);
        if let Some(step) = database.copy.next_step(&situation, now) {
            self.begin_step(database, step);
        }
    }

    /// The removal has to be on most disks before a node makes its copy a plain server.
    fn retire(&mut self, database: &mut Database, now: Time) {
        let command = if database.copy.is_released() {
            CopyCommand::Released(self.me())
        } else {
            CopyCommand::ConfirmRemoval
        };
        let is_sent =
            matches!(&database.change, Some(Change::Proposed(it) | Change::Stored(it)) if *it == command);
        if !is_sent && self.is_established() && self.copy_here(&database.name).is_some() {
            self.propose_change(database, command, now);
        }
    }

    fn situation(&self, database: &Database) -> Situation {
        let (name, me) = (database.name.as_str(), self.me());
        let record = self.state.copies.get(name);
        let holder = self.grants.ledger.holder(name);
        let of_holder = holder.and_then(|node| self.grants.ledger.copy(name, node));
        let leads = |record: &&Record| {
            holder == Some(record.primary) && record.primary != me && self.grants.ledger.is_active(name)
        };
        let primary = record.filter(leads).filter(|_| self.is_quorate());
        let is_moving = !self.grants.ledger.is_active(name)
            && self.grants.ledger.target(name).is_some_and(|node| node != me);
        let is_leaving =
            self.grants.ledger.is_held_by(name, me) && self.grants.ledger.target(name) != Some(me);
        let has_last_position =
            database.copy.report.state == CopyState::Stopped && database.copy.report.position.is_some();
        let wanted = match self.copy_here(name) {
            service
                if service.is_none_or(|it| it.unit != database.service.unit)
                    || self.membership.leaving.has_begun() =>
            {
                Wanted::Gone
            }
            _ if matches!(database.change, Some(Change::Stored(CopyCommand::ConfirmRemoval))) => {
                Wanted::Released
            }
            // The state on this node's disk may be old.
            _ if !self.state.is_replicated(name)
                || !self.is_operational()
                || self.state.is_maintained(name) =>
            {
                Wanted::AsItIs
            }
            // The replicas stop last, so that they receive everything.
            _ if self.state.stopped.contains(name) => {
                if holder.is_none() {
                    Wanted::Stopped
                } else {
                    Wanted::AsItIs
                }
            }
            // The next primary asks for its last position, and would have to wait for its start.
            _ if (is_moving || is_leaving) && has_last_position => Wanted::Stopped,
            _ => Wanted::Running,
        };
        let ahead = self.grants.ledger.copies.get(name).into_iter().flatten();
        let ahead = ahead.filter(|(node, copy)| match primary {
            Some(record) => **node == record.primary,
            None => holder == Some(me) && copy.state == CopyState::Stopped,
        });
        Situation {
            wanted,
            generation: primary.map(|record| record.generation),
            question: of_holder.and_then(|copy| copy.asks),
            goal: ahead.filter_map(|(_, copy)| copy.number()).max(),
            data_id: record.and_then(|record| record.data_id.clone()),
            is_in_sync: self.state.is_in_sync(name, me),
            may_replace: record.is_some_and(|record| record.replace.contains(&me)),
        }
    }

    fn begin_step(&mut self, database: &mut Database, step: Step) {
        let id = self.outbox.new_id();
        database.copy.begun(id, step);
        let (name, service, context) =
            (database.name.clone(), database.service.clone(), self.context(database));
        self.outbox.push(Action::Copy { id, name, service, step, context });
    }

    fn context(&self, database: &Database) -> Box<Context> {
        let (name, me) = (database.name.as_str(), self.me());
        let record = self.state.copies.get(name).or_else(|| Some(&self.state.retired.get(name)?.record));
        let address = |node: NodeId| self.state.nodes.get(&node).map(|node| node.address);
        Box::new(Context {
            node: self.state.node_name(me),
            address: address(me),
            addresses: self.state.data_nodes(name).filter_map(address).collect(),
            generation: record.map_or(0, |record| record.generation),
            primary_address: record.and_then(|record| address(record.primary)),
            data_id: record.and_then(|record| record.data_id.clone()),
            wait_for: match &database.role {
                Role::Primary(primary) => self.wait_for(name, primary),
                Role::Replica | Role::Candidate(_) => Vec::new(),
            },
            replace: record.is_some_and(|record| record.replace.contains(&me)),
            keep: record.is_none_or(|record| record.must_keep(me)),
        })
    }

    pub(crate) fn copy_answered(&mut self, id: ActionId, name: &str, mut answer: Answer, now: Time) {
        let Some(mut database) = self.replication.0.remove(name) else { return };
        if let Answer::At(position) = &mut answer {
            database.kept = Some(std::mem::take(&mut position.kept));
        }
        match database.copy.step_of(id, &answer) {
            Some(_) if matches!(database.role, Role::Primary(_)) => {
                self.primary_answered(&mut database, answer, now)
            }
            Some(step) => {
                let situation = self.situation(&database);
                database.copy.answered(step, answer, &situation, now);
            }
            None => {}
        }
        self.replication.0.insert(name.to_owned(), database);
    }

    fn propose_change(&mut self, database: &mut Database, command: CopyCommand, now: Time) {
        database.change = Some(Change::Proposed(command.clone()));
        self.log.proposals.propose(
            group_context!(self),
            &mut self.outbox,
            None,
            Command::Copies { service: database.name.clone(), command },
            now,
        );
    }

    pub(crate) fn copy_deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> + '_ {
        self.replication.0.iter().flat_map(|(name, database)| {
            let deadline = match &database.role {
                Role::Replica => None,
                Role::Candidate(candidate) => candidate.deadline,
                Role::Primary(primary) => primary.deadline,
            };
            let joins = |(node, copy): (&NodeId, &CopyReport)| {
                matches!(copy.state, CopyState::Waiting | CopyState::Following)
                    && !self.state.is_in_sync(name, *node)
            };
            let admits = self.held.is_active(name)
                && database.service.replicas.as_ref().is_some_and(|it| it.max_lag_ms > 0);
            let why = if admits && self.grants.ledger.copies.get(name).into_iter().flatten().any(joins) {
                "copy-joins"
            } else {
                "copy-check"
            };
            deadline.map(|at| (at, "max-lag")).into_iter().chain(database.copy.due.map(|at| (at, why)))
        })
    }

    fn new_question(&mut self) -> Question {
        Question { by: self.me(), epoch: self.state.epoch, id: self.outbox.new_id() }
    }

    /// What that node has reported.
    pub(crate) fn replication_of(&self, node: NodeId) -> Replication {
        let database = |(name, service): (&String, &Service)| {
            let report = self.grants.ledger.copy(name, node)?;
            let leads = self.grants.ledger.is_held_by(name, node) && self.grants.ledger.is_active(name);
            let record = self.state.copies.get(name).filter(|_| leads);
            let role = record.map_or(Role::Replica, |record| Role::Primary(Primary::new(record)));
            let (copy, reported) = (LocalCopy::reported(report), Some(report.clone()));
            Some((name.clone(), Database { copy, role, reported, ..Database::new(name, service.clone()) }))
        };
        Replication(self.state.services.iter().filter_map(database).collect())
    }
}

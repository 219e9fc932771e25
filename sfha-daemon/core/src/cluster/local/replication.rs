//! Replicated services. Every node in their [record](crate::state::in_sync) has every acknowledged write:
//!
//! | rule | where |
//! |---|---|
//! | 1. Only a node in sync is promoted, once the old primary has stopped: the most advanced, read afresh | [`promotion`], [`choice`] |
//! | 2. The primary waits for all others in sync, from its promotion on | [`primary`] |
//! | 3. A node leaves the record on disk first; then the primary stops waiting for it | [`primary`] |
//! | 4. A node joins once the primary waits for it, and it has reached a position that was read after that | [`primary`] |
//! | 5. A copy with another identity is unfit | [`copy`], [`may_lead`](crate::agreement::ledger::Ledger::may_lead) |
//! | 6. After a clean stop, the next primary needs the last position of the old one, which otherwise starts again | [`choice`], [`clean_stop`] |
//! | 7. No copy is promoted that has less than it once had on disk | [`floor`] |
//!
//! The ledger gives the service out like any other. To start it is to promote the unit that already runs, and to stop it
//! stops the unit, which then starts again as a replica. With a volume, the copy is promoted and then the unit starts.

mod choice;
mod clean_stop;
mod copy;
mod edits;
mod floor;
mod import;
mod primary;
mod promotion;
mod replay;

use std::collections::{BTreeMap, BTreeSet};

use sfha_proto::replication::CopyState;

use super::Local;
use super::lingering::stays_for;
use crate::action::Action;
use crate::agreement::message::GroupMessage;
use crate::agreement::replication::{CopyReport, Question};
use crate::cluster::grants::GrantContext;
use crate::cluster::log::majority::can_record_copies;
use crate::cluster::log::proposals::Proposals;
use crate::cluster::outbox::Outbox;
use crate::config::resources::Service;
use crate::driver::{Answer, Context, Step};
use crate::ids::{ActionId, NodeId};
use crate::state::command::Command;
use crate::state::in_sync::{CopyCommand, Record};
use crate::time::Time;

use copy::{LocalCopy, Situation, Wanted};
use edits::Edits;
use import::Attempts;
use primary::{Primary, wait_for};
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
    /// How far the copies were behind the last primary, in milliseconds.
    last_lags: Vec<(NodeId, u64)>,
    /// What it had replayed before its last promotion that timed out.
    timed_out_at: Option<u64>,
    import: Attempts,
    edits: Edits,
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
            last_lags: Vec::new(),
            timed_out_at: None,
            import: Attempts::default(),
            edits: Edits::default(),
        }
    }

    /// Updates `last_lags`. Called when this node does not hold the service, or has just stopped it.
    fn remember_lags(&mut self, cx: &GrantContext<'_>, now: Time) {
        let lags = match &self.role {
            Role::Primary(primary) => primary.final_lags(now),
            Role::Replica | Role::Candidate(_) => {
                let holder = cx.ledger.holder(&self.name).filter(|node| *node != cx.me);
                let report = holder.and_then(|node| cx.ledger.copy(&self.name, node));
                report
                    .filter(|it| it.state == CopyState::Primary && it.asks.is_some())
                    .map(|it| it.lags.clone())
            }
        };
        if let Some(lags) = lags {
            self.last_lags = lags;
        }
    }

    fn report(&self) -> CopyReport {
        let mut report =
            CopyReport { kept: self.kept.clone(), done: self.copy.done, ..self.copy.report.clone() };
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

    pub(super) fn are_stopped(&self) -> bool {
        self.0.values().all(|database| database.copy.is_stopped())
    }

    /// systemd reports a change of the unit.
    pub(super) fn unit_changed(&mut self, name: &str, is_dead: bool) {
        if let Some(database) = self.0.get_mut(name) {
            database.copy.unit_changed(is_dead);
        }
    }

    /// Learns what has become of this node's commands. Must come before everything in a turn that starts services.
    pub(super) fn note_stored(&mut self, proposals: &mut Proposals) {
        for (name, database) in &mut self.0 {
            let Some(Change::Proposed(proposed)) = database.change.clone() else { continue };
            let is_it = |command: &Command| change_of(command, name) == Some(&proposed);
            if proposals.stored().any(is_it) {
                proposals.drop_own(is_it);
                database.change = Some(Change::Stored(proposed));
            } else if !proposals.has_own(is_it) {
                database.change = None;
            }
        }
    }
}

fn change_of<'a>(command: &'a Command, name: &str) -> Option<&'a CopyCommand> {
    match command {
        Command::Copies { service, command } if service == name => Some(command),
        _ => None,
    }
}

impl Local {
    /// Must follow everything in a turn that changes what this node holds.
    pub(super) fn follow_copies(
        &mut self,
        cx: &GrantContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        now: Time,
    ) {
        self.remember_clean_stops(cx, out);
        let replicated =
            cx.state.services.iter().filter(|(_, it)| it.replicas.is_some()).map(|(name, _)| name);
        let names = replicated.chain(cx.state.retired.keys()).chain(self.replication.0.keys());
        for name in names.cloned().collect::<BTreeSet<String>>() {
            let configured = copy_here(cx, &name).cloned();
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
            self.follow_copy(cx, proposals, out, &mut database, now);
            let has_progress = database.copy.is_releasing() && database.copy.report.percent.is_some();
            let report = (cx.state.is_replicated(&name) || has_progress).then(|| database.report());
            if let Some(report) = report.clone().filter(|report| database.reported.as_ref() != Some(report)) {
                cx.send(out, GroupMessage::Copy { name: name.clone(), report: Box::new(report) });
            }
            database.reported = report;
            self.replication.0.insert(name, database);
        }
    }

    fn follow_copy(
        &mut self,
        cx: &GrantContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        database: &mut Database,
        now: Time,
    ) {
        database.copy.due.take_if(|at| *at <= now);
        follow_edits(cx, proposals, out, database, now);
        if self.held.contains(&database.name) {
            return self.lead(cx, proposals, out, database, now);
        }
        database.remember_lags(cx, now);
        if matches!(database.role, Role::Primary(_)) {
            (database.role, database.change) = (Role::Replica, None);
            database.copy.demoted();
        }
        if database.copy.report.state == CopyState::Following
            || (cx.ledger.target(&database.name).is_none() && database.copy.is_started())
        {
            self.services.end_fail_over(cx, out, &database.name);
        }
        self.stand_for_primary(cx, proposals, out, database, now);
        if cx.state.retired.contains_key(&database.name) {
            retire(cx, proposals, out, database, now);
        } else if database.change.is_some() && !database.copy.is_busy() {
            // It is promoted as it was read.
            return;
        } else if let Some(removal) = database.import.give_up(cx, &database.name) {
            proposals.propose(cx, out, None, removal, now);
        }
        let situation = situation(cx, database);
        if let Some(step) = database.copy.next_step(&situation, now) {
            begin_step(cx, out, database, step);
        }
    }

    pub(crate) fn copy_answered(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        id: ActionId,
        name: &str,
        mut answer: Answer,
        now: Time,
    ) {
        let Some(mut database) = self.replication.0.remove(name) else { return };
        if let Answer::At(position) = &mut answer {
            database.kept = Some(std::mem::take(&mut position.kept));
        }
        match database.copy.step_of(id, &answer) {
            Some(_) if matches!(database.role, Role::Primary(_)) => {
                self.primary_answered(cx, out, &mut database, answer, now)
            }
            Some(step) => {
                if step == Step::Start {
                    database.import.note(answer.problem(), now);
                } else if step == Step::Stop && answer == Answer::Done {
                    self.services.findings.forget(name);
                }
                let situation = situation(cx, &database);
                database.copy.answered(step, answer, &situation, now);
            }
            None => {}
        }
        self.replication.0.insert(name.to_owned(), database);
    }

    pub(crate) fn copy_deadlines(&self, cx: &GrantContext<'_>) -> impl Iterator<Item = (Time, &'static str)> {
        self.replication.0.iter().flat_map(|(name, database)| {
            let deadline = match &database.role {
                Role::Replica => None,
                Role::Candidate(candidate) => candidate.deadline,
                Role::Primary(primary) => primary.deadline,
            };
            let joins = |(node, copy): (&NodeId, &CopyReport)| {
                matches!(copy.state, CopyState::Waiting | CopyState::Following)
                    && !cx.state.is_in_sync(name, *node)
            };
            let admits = self.held.is_active(name)
                && database.service.replicas.as_ref().is_some_and(|it| it.max_lag_ms > 0);
            let why = if admits && cx.ledger.copies.get(name).into_iter().flatten().any(joins) {
                "copy-joins"
            } else {
                "copy-check"
            };
            deadline.map(|at| (at, "max-lag")).into_iter().chain(database.copy.due.map(|at| (at, why)))
        })
    }
}

/// The service, if this node is to have a copy of it, or has to release one.
fn copy_here<'a>(cx: &GrantContext<'a>, name: &str) -> Option<&'a Service> {
    match cx.state.retired.get(name) {
        Some(retired) => retired.nodes.contains(&cx.me).then_some(&retired.service),
        None => {
            cx.state.services.get(name).filter(|it| it.replicas.is_some() && cx.state.allows(name, cx.me))
        }
    }
}

/// Keeps the record of a volume whose service is idle on this node.
fn follow_edits(
    cx: &GrantContext<'_>,
    proposals: &mut Proposals,
    out: &mut Outbox,
    database: &mut Database,
    now: Time,
) {
    let name = database.name.as_str();
    if !is_idle(cx, database) {
        database.edits = Edits::default();
    } else if let Some(record) = database.edits.next_record(cx, name, now)
        && can_record_copies(cx)
        && !proposals.has_own(|it| change_of(it, name).is_some())
    {
        let command = Command::Copies { service: name.to_owned(), command: CopyCommand::Record(record) };
        proposals.propose(cx, out, None, command, now);
    }
}

/// Whether this node is the last primary of a volume, and no node is about to start the service.
fn is_idle(cx: &GrantContext<'_>, database: &Database) -> bool {
    let name = database.name.as_str();
    let rests = || matches!(database.role, Role::Replica) && cx.ledger.rests_on(cx.state, name, cx.me);
    cx.state.volume_of(name).is_some()
        && cx.membership.is_operational()
        && cx.state.copies.get(name).is_some_and(|record| record.primary == cx.me && record.generation > 0)
        && (rests() || cx.ledger.holder(name).or(cx.ledger.target(name)).is_none())
}

/// The removal has to be on most disks before a node makes its copy a plain server.
fn retire(
    cx: &GrantContext<'_>,
    proposals: &mut Proposals,
    out: &mut Outbox,
    database: &mut Database,
    now: Time,
) {
    let command =
        if database.copy.is_released() { CopyCommand::Released(cx.me) } else { CopyCommand::ConfirmRemoval };
    let is_sent =
        matches!(&database.change, Some(Change::Proposed(it) | Change::Stored(it)) if *it == command);
    if !is_sent && cx.membership.is_established() && copy_here(cx, &database.name).is_some() {
        propose_change(cx, proposals, out, database, command, now);
    }
}

fn situation(cx: &GrantContext<'_>, database: &Database) -> Situation {
    let (name, me) = (database.name.as_str(), cx.me);
    let record = cx.state.copies.get(name);
    let holder = cx.ledger.holder(name);
    let of_holder = holder.and_then(|node| cx.ledger.copy(name, node));
    // An application may write for long before it counts as started.
    let is_promoted = cx.ledger.is_active(name)
        || (database.service.volume().is_some()
            && of_holder.is_some_and(|it| it.state == CopyState::Primary));
    let leads = |record: &&Record| holder == Some(record.primary) && record.primary != me && is_promoted;
    let primary = record.filter(leads).filter(|_| cx.membership.is_quorate());
    let is_moving = !is_promoted && cx.ledger.target(name).is_some_and(|node| node != me);
    let is_leaving = cx.ledger.is_held_by(name, me) && cx.ledger.target(name) != Some(me);
    let has_last_position =
        database.copy.report.state == CopyState::Stopped && database.copy.report.position.is_some();
    let wanted = match copy_here(cx, name) {
        service if service.is_none_or(|it| it.unit != database.service.unit) => Wanted::Gone,
        _ if cx.membership.leaving.has_begun() => {
            if stays_for(cx, name) && database.copy.is_started() {
                Wanted::AsItIs
            } else {
                Wanted::Gone
            }
        }
        _ if matches!(database.change, Some(Change::Stored(CopyCommand::ConfirmRemoval))) => Wanted::Released,
        // The state on this node's disk may be old.
        _ if !cx.state.is_replicated(name)
            || !cx.membership.is_operational()
            || cx.grants.outside_holder(name).is_some()
            || cx.state.is_maintained(name) =>
        {
            Wanted::AsItIs
        }
        // The replicas stop last, so that they receive everything.
        _ if cx.state.stopped.contains(name) => {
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
    let ahead = cx.ledger.copies.get(name).into_iter().flatten();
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
        is_in_sync: cx.state.is_in_sync(name, me),
        may_replace: record.is_some_and(|record| record.may_replace(me)),
        request: record.and_then(|record| record.request(me).cloned()),
        needs_last_position: cx.state.replicas_of(name).is_some_and(|it| !it.is_durable()),
    }
}

fn begin_step(cx: &GrantContext<'_>, out: &mut Outbox, database: &mut Database, step: Step) {
    let id = out.new_id();
    database.copy.begun(id, step);
    let (name, service, context) = (database.name.clone(), database.service.clone(), context(cx, database));
    out.push(Action::Copy { id, name, service, step, context });
}

fn context(cx: &GrantContext<'_>, database: &Database) -> Box<Context> {
    let (name, me) = (database.name.as_str(), cx.me);
    let record = cx.state.copies.get(name).or_else(|| Some(&cx.state.retired.get(name)?.record));
    let address = |node: NodeId| cx.state.nodes.get(&node).map(|node| node.address);
    let is_at_rest = |primary: NodeId| {
        let copy = cx.ledger.copy(name, primary).filter(|it| it.volume().is_some());
        primary != me && copy.is_some_and(|it| matches!(it.state, CopyState::Stopped | CopyState::Waiting))
    };
    Box::new(Context {
        node: cx.state.node_name(me),
        address: address(me),
        addresses: cx.state.data_nodes(name).filter_map(address).collect(),
        generation: record.map_or(0, |record| record.generation),
        primary_address: record.and_then(|record| address(record.primary)),
        data_id: record.and_then(|record| record.data_id.clone()),
        wait_for: match &database.role {
            Role::Primary(primary) => wait_for(cx, name, primary),
            Role::Replica | Role::Candidate(_) => Vec::new(),
        },
        replace: record.is_some_and(|record| record.may_replace(me)),
        keep: record.is_none_or(|record| record.must_keep(me)),
        is_idle: is_idle(cx, database),
        follows_edits: matches!(database.role, Role::Replica | Role::Candidate(_))
            && record.is_some_and(|record| is_at_rest(record.primary)),
    })
}

fn propose_change(
    cx: &GrantContext<'_>,
    proposals: &mut Proposals,
    out: &mut Outbox,
    database: &mut Database,
    command: CopyCommand,
    now: Time,
) {
    database.change = Some(Change::Proposed(command.clone()));
    proposals.propose(cx, out, None, Command::Copies { service: database.name.clone(), command }, now);
}

fn new_question(cx: &GrantContext<'_>, out: &mut Outbox) -> Question {
    Question { by: cx.me, epoch: cx.state.epoch, id: out.new_id() }
}

/// What that node has reported.
pub(super) fn replication_of(cx: &GrantContext<'_>, node: NodeId) -> Replication {
    let database = |(name, service): (&String, &Service)| {
        let report = cx.ledger.copy(name, node)?;
        let leads = cx.ledger.is_held_by(name, node) && cx.ledger.is_active(name);
        let record = cx.state.copies.get(name).filter(|_| leads);
        let role = record.map_or(Role::Replica, |record| Role::Primary(Primary::new(record)));
        let (copy, reported) = (LocalCopy::reported(report), Some(report.clone()));
        Some((name.clone(), Database { copy, role, reported, ..Database::new(name, service.clone()) }))
    };
    Replication(cx.state.services.iter().filter_map(database).collect())
}

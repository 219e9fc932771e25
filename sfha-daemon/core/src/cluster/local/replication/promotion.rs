//! From the moment at which this node may start a replicated service until its promotion.
//!
//! ```text
//!   asks all copies ──none is ahead──▶ records the next generation ──on most disks──▶ promoted
//!                   └─one is ahead───▶ moves the service there; if that is impossible, a copy that has restarted waits
//! ```
//!
//! The record keeps all nodes in sync, so a promotion that fails leaves the choice as it was.

use std::collections::BTreeSet;
use std::time::Duration;

use sfha_proto::replication::CopyState;

use super::primary::Primary;
use super::{Change, Database, Role};
use crate::action::Action;
use crate::agreement::message::GroupMessage;
use crate::agreement::replication::Question;
use crate::cluster::Cluster;
use crate::cluster::log::majority::can_record_copies;
use crate::config::resources::Service;
use crate::ids::{ActionId, NodeId};
use crate::state::in_sync::{CopyCommand, Record};
use crate::time::Time;

/// A node that still has the service this long after it has moved it asks again.
const MOVE_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug, Clone)]
pub(super) struct Candidate {
    pub question: Question,
    /// Until when it waits for the others; `None` once that is over.
    pub deadline: Option<Time>,
    /// The node that it waits for, because that is ahead and cannot take the service.
    pub behind: Option<NodeId>,
    has_moved_it: bool,
}

enum Choice {
    Wait,
    Lead,
    Move(GroupMessage),
}

impl Cluster {
    /// Whether a resource may start as far as its copies go. If not, this node asks them.
    pub(crate) fn is_promotion_recorded(&mut self, name: &str, now: Time) -> bool {
        let Some(max_lag) = self.state.replicas_of(name).map(|replicas| replicas.max_lag()) else {
            return true;
        };
        let Some(mut database) = self.replication.0.remove(name) else { return false };
        if matches!(database.role, Role::Replica) && can_record_copies(group_context!(self)) {
            let (question, deadline) = (self.new_question(), Some(now + max_lag));
            (database.role, database.change) =
                (Role::Candidate(Candidate { question, deadline, behind: None, has_moved_it: false }), None);
        }
        let is_recorded = self.is_candidate(&database) && matches!(database.change, Some(Change::Stored(_)));
        self.replication.0.insert(name.to_owned(), database);
        is_recorded
    }

    /// The action that starts a service.
    pub(crate) fn start_or_promote(&mut self, id: ActionId, name: String, service: Service) -> Action {
        let record = self.state.copies.get(&name);
        let Some((record, mut database)) =
            record.and_then(|record| Some((record, self.replication.0.remove(&name)?)))
        else {
            return Action::StartService { id, name, service };
        };
        (database.role, database.change) = (Role::Primary(Primary::new(record)), None);
        (database.copy.report.state, database.copy.report.problem, database.copy.due) =
            (CopyState::Primary, None, None);
        let context = self.context(&database);
        self.replication.0.insert(name.clone(), database);
        Action::Promote { id, name, service, context }
    }

    fn is_candidate(&self, database: &Database) -> bool {
        let Role::Candidate(candidate) = &database.role else { return false };
        let is_overtaken = matches!(&database.change, Some(Change::Stored(CopyCommand::Record(stored)))
            if self.state.copies.get(&database.name).is_none_or(|record| record.generation != stored.generation));
        can_record_copies(group_context!(self))
            && self.may_be_taken(&database.name)
            && self.may_start(&database.name)
            && candidate.question.epoch == self.state.epoch
            && !is_overtaken
    }

    pub(super) fn stand_for_primary(&mut self, database: &mut Database, now: Time) {
        let is_candidate = self.is_candidate(database);
        let Role::Candidate(candidate) = &mut database.role else {
            database.change.take_if(|_| self.state.is_replicated(&database.name));
            return;
        };
        candidate.deadline.take_if(|at| *at <= now);
        if !is_candidate || (candidate.has_moved_it && candidate.deadline.is_none()) {
            (database.role, database.change) = (Role::Replica, None);
            return self.outbox.dirty.mark(&database.name);
        }
        // Placement has judged what the group was told.
        let told = self
            .grants
            .ledger
            .copy(&database.name, self.me())
            .filter(|told| told.position == database.copy.report.position);
        let fresh = told.filter(|told| told.answers == Some(candidate.question));
        let is_idle = database.copy.is_started()
            && !database.copy.is_busy()
            && database.change.is_none()
            && !candidate.has_moved_it;
        let Some(position) = fresh.and_then(|told| told.position.clone()).filter(|_| is_idle) else { return };
        let choice = self.choose(&database.name, candidate, position.number);
        let may_be_behind = matches!(choice, Choice::Lead) && !database.copy.has_followed;
        candidate.behind = self.copy_ahead(&database.name, position.number).filter(|_| may_be_behind);
        match choice {
            Choice::Wait => {}
            Choice::Lead if candidate.behind.is_some() => {}
            Choice::Move(message) => {
                (candidate.has_moved_it, candidate.deadline) = (true, Some(now + MOVE_TIMEOUT));
                self.membership.send(&mut self.outbox, message);
            }
            Choice::Lead => {
                let old =
                    self.state.copies.get(&database.name).cloned().unwrap_or_else(|| Record::only(self.me()));
                let (generation, data_id) = (old.generation + 1, Some(position.data_id));
                let record = Record { generation, primary: self.me(), data_id, ..old };
                self.propose_change(database, CopyCommand::Record(record), now);
            }
        }
    }

    fn choose(&self, name: &str, candidate: &Candidate, position: u64) -> Choice {
        let counts = |node: &NodeId| {
            let is_in_sync = self.state.is_in_sync(name, *node) || !self.state.copies.contains_key(name);
            *node != self.me() && is_in_sync && !self.grants.ledger.is_unable(name, *node)
        };
        let mut ahead = Vec::new();
        for node in self.state.data_nodes(name).filter(counts) {
            let Some(copy) = self.grants.ledger.copy(name, node) else { continue };
            let has_answered = copy.answers == Some(candidate.question);
            let (is_ahead, is_awaited) = match copy.state {
                CopyState::Starting => (false, true),
                _ if !self.grants.ledger.may_lead(&self.state, name, node) => (false, false),
                // The old primary has not read its last position yet.
                CopyState::Primary => (true, true),
                // Its last writes may still be on their way.
                CopyState::Stopped => (copy.number() > Some(position), copy.number() > Some(position)),
                _ => (has_answered && copy.number() > Some(position), !has_answered),
            };
            if is_awaited && candidate.deadline.is_some() {
                return Choice::Wait;
            }
            ahead.extend(is_ahead.then_some((copy.number(), node)));
        }
        ahead.sort_unstable();
        ahead.iter().rev().find_map(|(_, node)| self.move_to(name, *node)).map_or(Choice::Lead, Choice::Move)
    }

    /// A node in sync that is known to have more, unless a restart cannot cost an acknowledged write.
    fn copy_ahead(&self, name: &str, position: u64) -> Option<NodeId> {
        self.state.replicas_of(name).filter(|replicas| !replicas.is_durable())?;
        let others = self.state.data_nodes(name).filter(|node| *node != self.me());
        let fit = others.filter(|node| self.grants.ledger.may_lead(&self.state, name, *node));
        let (number, node) =
            fit.filter_map(|node| Some((self.grants.ledger.copy(name, node)?.number()?, node))).max()?;
        (number > position).then_some(node)
    }

    /// The message that moves the service and what goes with it, unless they would not go to that node.
    fn move_to(&self, name: &str, to: NodeId) -> Option<GroupMessage> {
        let group = self.state.order().groups().find(|group| group.iter().any(|other| other == name))?;
        let names: BTreeSet<String> = group.iter().cloned().collect();
        let (message, mut ledger) =
            (GroupMessage::Move { names: names.clone(), to }, self.grants.ledger.clone());
        ledger.apply(self.me(), message.clone(), &self.state, self.membership.rounds.members(), true);
        ledger.place(&names, &self.state);
        (ledger.target(name) == Some(to)).then_some(message)
    }
}

//! From the moment at which this node may start a replicated service until its promotion.
//!
//! ```text
//!   asks all copies ──none is ahead──▶ records the next generation ──on most disks──▶ promoted
//!                   └─one is ahead───▶ moves the service there; if that is impossible, a copy that has restarted waits
//! ```
//!
//! The record keeps all nodes in sync, so a promotion that fails leaves the choice as it was.

use std::time::Duration;

use sfha_proto::replication::CopyState;

use super::choice::{Choice, choose, copy_ahead};
use super::primary::Primary;
use super::{Change, Database, Replication, Role, context, new_question, propose_change};
use crate::action::Action;
use crate::agreement::replication::Question;
use crate::cluster::grants::GrantContext;
use crate::cluster::local::Local;
use crate::cluster::log::majority::can_record_copies;
use crate::cluster::log::proposals::Proposals;
use crate::cluster::outbox::Outbox;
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

impl Replication {
    /// The action that starts a service.
    pub(crate) fn start_or_promote(
        &mut self,
        cx: &GrantContext<'_>,
        id: ActionId,
        name: String,
        service: Service,
    ) -> Action {
        let record = cx.state.copies.get(&name);
        let Some((record, mut database)) = record.and_then(|record| Some((record, self.0.remove(&name)?)))
        else {
            return Action::StartService { id, name, service };
        };
        (database.role, database.change) = (Role::Primary(Primary::new(record)), None);
        (database.copy.report.state, database.copy.report.problem, database.copy.due) =
            (CopyState::Primary, None, None);
        database.copy.report.replay_lag_ms = None;
        let context = context(cx, &database);
        self.0.insert(name.clone(), database);
        Action::Promote { id, name, service, context }
    }

    /// A promotion has timed out. Returns whether it spent its time on a replay, which is further than at the last one.
    pub(crate) fn excuse_timeout(&mut self, name: &str) -> bool {
        let Some(database) = self.0.get_mut(name) else { return false };
        let replayed =
            database.copy.report.position.as_ref().filter(|it| it.backlog() > 0).and_then(|it| it.replayed);
        let is_further = replayed > database.timed_out_at;
        database.timed_out_at = database.timed_out_at.max(replayed);
        is_further
    }

    /// Asks all copies for their positions, unless this node has done so.
    pub(crate) fn ask_copies(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str, now: Time) {
        let (Some(replicas), Some(database)) = (cx.state.replicas_of(name), self.0.get_mut(name)) else {
            return;
        };
        if matches!(database.role, Role::Replica) && can_record_copies(cx) {
            let (question, deadline) = (new_question(cx, out), Some(now + replicas.patience()));
            database.role =
                Role::Candidate(Candidate { question, deadline, behind: None, has_moved_it: false });
            database.change = None;
        }
    }
}

impl Local {
    /// Whether a resource may start as far as its copies go.
    pub(crate) fn is_promotion_recorded(&self, cx: &GrantContext<'_>, name: &str) -> bool {
        let is_recorded = |database: &Database| {
            self.is_candidate(cx, database) && matches!(database.change, Some(Change::Stored(_)))
        };
        cx.state.replicas_of(name).is_none() || self.replication.0.get(name).is_some_and(is_recorded)
    }

    fn is_candidate(&self, cx: &GrantContext<'_>, database: &Database) -> bool {
        let Role::Candidate(candidate) = &database.role else { return false };
        let is_overtaken = matches!(&database.change, Some(Change::Stored(CopyCommand::Record(stored)))
            if cx.state.copies.get(&database.name).is_none_or(|record| record.generation != stored.generation));
        can_record_copies(cx)
            && self.may_be_taken(cx, &database.name)
            && self.services.may_start(cx, &database.name)
            && candidate.question.epoch == cx.state.epoch
            && !is_overtaken
    }

    pub(super) fn stand_for_primary(
        &self,
        cx: &GrantContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        database: &mut Database,
        now: Time,
    ) {
        let is_candidate = self.is_candidate(cx, database);
        let Role::Candidate(candidate) = &mut database.role else {
            database.change.take_if(|_| cx.state.is_replicated(&database.name));
            return;
        };
        candidate.deadline.take_if(|at| *at <= now);
        if !is_candidate || (candidate.has_moved_it && candidate.deadline.is_none()) {
            (database.role, database.change) = (Role::Replica, None);
            return out.dirty.mark(&database.name);
        }
        // Placement has judged what the group was told.
        let told = cx
            .ledger
            .copy(&database.name, cx.me)
            .filter(|told| told.position == database.copy.report.position);
        let fresh = told.filter(|told| told.answers == Some(candidate.question));
        let is_idle = database.copy.is_started()
            && !database.copy.is_busy()
            && database.change.is_none()
            && !candidate.has_moved_it;
        let Some(position) = fresh.and_then(|told| told.position.clone()).filter(|_| is_idle) else { return };
        let choice = choose(cx, &database.name, candidate, &database.copy.report);
        let may_be_behind = !database.copy.report.has_followed;
        let ahead = copy_ahead(cx, &database.name, position.number).filter(|_| may_be_behind);
        let stop = self.clean_stops.get(&database.name);
        let stopped = stop.and_then(|it| it.ahead_of(cx, &database.name, position.number));
        candidate.behind = ahead.or(stopped).filter(|_| matches!(choice, Choice::Lead));
        match choice {
            Choice::Wait => {}
            Choice::Lead if candidate.behind.is_some() => {}
            Choice::Lead if database.copy.needs_time() => {}
            Choice::Move(message) => {
                (candidate.has_moved_it, candidate.deadline) = (true, Some(now + MOVE_TIMEOUT));
                cx.send(out, message);
            }
            Choice::Lead => {
                let old = cx.state.copies.get(&database.name).cloned().unwrap_or_else(|| Record::only(cx.me));
                let (generation, data_id) = (old.generation + 1, Some(position.data_id));
                let record = Record { generation, primary: cx.me, data_id, ..old };
                propose_change(cx, proposals, out, database, CopyCommand::Record(record), now);
            }
        }
    }
}

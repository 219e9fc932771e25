//! The end of this daemon: it was asked to stop, or its node was removed.
//!
//! ```text
//!   asked to stop ──Leaving──▶ all members know ──▶ releases everything ──▶ its messages are delivered ──▶ leaves
//! ```

use std::time::Duration;

use super::{Membership, is_removed};
use crate::action::Action;
use crate::agreement::message::GroupMessage;
use crate::cluster::local_state::NodeContext;
use crate::cluster::outbox::Outbox;
use crate::time::Time;

/// A stopping daemon waits this long for its last messages to be delivered.
const LAST_MESSAGES_TIMEOUT: Duration = Duration::from_millis(500);

/// A stopping daemon keeps its resources this long while its `Leaving` is not delivered.
///
/// An idle Corosync ring slows down. This message wakes it, so that the following ones, which let other nodes take the
/// VIPs, take half the time.
const LEAVING_TIMEOUT: Duration = Duration::from_millis(100);

/// A stopping daemon [stays](crate::cluster::local::lingering) this long at most for a holder that is not stopping.
const PATIENCE: Duration = Duration::from_secs(5);

/// A removed node waits this long for the answer to its own request.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, Default)]
pub(crate) struct Leaving {
    since: Option<Time>,
    /// All members know, or this node has waited long enough: it releases everything.
    announced: bool,
    patient_until: Option<Time>,
    /// This node has left the group.
    left: bool,
}

/// What a daemon waits for before it leaves.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Unfinished {
    /// Something has not stopped, or another node [needs this one](crate::cluster::local::lingering).
    pub(crate) resources: bool,
    /// The group has not received a release.
    pub(crate) releases: bool,
    /// A command has no answer.
    pub(crate) commands: bool,
}

impl Leaving {
    /// For a node that has announced its end already.
    pub(super) fn announced_at(since: Option<Time>) -> Self {
        Self { since, announced: since.is_some(), ..Self::default() }
    }

    pub(crate) fn has_begun(&self) -> bool {
        self.since.is_some()
    }

    pub(crate) fn is_announced(&self) -> bool {
        self.announced
    }

    pub(crate) fn is_patient(&self) -> bool {
        self.patient_until.is_some()
    }

    pub(crate) fn has_left(&self) -> bool {
        self.left
    }

    pub(crate) fn delivered(&mut self) {
        self.announced = true;
    }

    fn announced_by(&self) -> Option<Time> {
        self.since.filter(|_| !self.announced).map(|since| since + LEAVING_TIMEOUT)
    }
}

impl Membership {
    /// Ends this daemon once its node was removed. Requests continue: one of them may have asked for the removal.
    pub(super) fn follow_own_removal(&mut self, cx: &NodeContext<'_>, out: &mut Outbox, now: Time) {
        if is_removed(cx) && !self.leaving.has_begun() {
            self.begin_to_leave(out, now);
        }
    }

    pub(crate) fn begin_to_leave(&mut self, out: &mut Outbox, now: Time) {
        (self.leaving.since, self.leaving.patient_until) = (Some(now), Some(now + PATIENCE));
        self.send(out, GroupMessage::Leaving);
    }

    pub(super) fn check_leaving_timeout(&mut self, now: Time) {
        self.leaving.patient_until.take_if(|at| *at <= now);
        let connected = self.group.member().is_some();
        if self.leaving.announced_by().is_some_and(|at| at <= now || !connected) {
            self.leaving.announced = true;
        }
    }

    /// Until when a removed node that holds nothing any more waits for answers to its requests.
    pub(crate) fn answers_until(&self, cx: &NodeContext<'_>, unfinished: Unfinished) -> Option<Time> {
        let waits = is_removed(cx)
            && self.group.member().is_some()
            && unfinished.commands
            && !unfinished.resources
            && !self.leaving.left;
        self.leaving.since.filter(|_| waits).map(|since| since + ANSWER_TIMEOUT)
    }

    /// Leaves the group once everything is released and the group knows it.
    pub(crate) fn leave_when_done(
        &mut self,
        cx: &NodeContext<'_>,
        out: &mut Outbox,
        unfinished: Unfinished,
        now: Time,
    ) {
        let ready = !self.leaving.left && !unfinished.resources;
        let Some(since) = self.leaving.since.filter(|_| ready) else { return };
        if self.answers_until(cx, unfinished).is_some_and(|until| until > now) {
            return;
        }
        let delivered = !unfinished.releases || self.group.member().is_none();
        if delivered || now.since(since) >= LAST_MESSAGES_TIMEOUT {
            self.leaving.left = true;
            out.push(Action::Leave);
        }
    }

    pub(crate) fn leaving_deadlines(
        &self,
        cx: &NodeContext<'_>,
        unfinished: Unfinished,
    ) -> impl Iterator<Item = (Time, &'static str)> {
        let answers = self.answers_until(cx, unfinished);
        let leaves = !self.leaving.left && !unfinished.resources && answers.is_none();
        let leave = self.leaving.since.filter(|_| leaves).map(|at| (at + LAST_MESSAGES_TIMEOUT, "leave"));
        let announced = self.leaving.announced_by().map(|at| (at, "notice"));
        let patience = self.leaving.patient_until.filter(|_| unfinished.resources).map(|at| (at, "leave"));
        leave.into_iter().chain(announced).chain(patience).chain(answers.map(|at| (at, "farewell")))
    }
}

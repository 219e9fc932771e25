//! What the parts ask for: actions that the daemon has yet to take out, and resources to be checked again.

use std::collections::VecDeque;

use sfha_proto::Failure;

use crate::action::{Action, Answered};
use crate::agreement::message::GroupMessage;
use crate::cluster::dirty::Dirty;
use crate::ids::ActionId;

#[derive(Debug, Clone, Default)]
pub(crate) struct Outbox {
    last_id: u64,
    actions: VecDeque<Action>,
    pub(crate) dirty: Dirty,
}

impl Outbox {
    pub(super) fn new_id(&mut self) -> ActionId {
        self.last_id += 1;
        ActionId(self.last_id)
    }

    pub(super) fn push(&mut self, action: Action) {
        self.actions.push_back(action);
    }

    pub(super) fn multicast(&mut self, message: GroupMessage) {
        self.push(Action::Multicast(message));
    }

    pub(super) fn answer(&mut self, request: u64, result: Result<Answered, Failure>) {
        self.push(Action::Answer { request, result });
    }

    pub(super) fn pop(&mut self) -> Option<Action> {
        self.actions.pop_front()
    }

    /// Drops all actions; ids are not used again.
    pub(super) fn reset(&mut self) {
        self.actions.clear();
        self.dirty.mark_all();
    }

    pub(super) fn has_same_actions(&self, other: &Self) -> bool {
        (self.last_id, &self.actions) == (other.last_id, &other.actions)
    }
}

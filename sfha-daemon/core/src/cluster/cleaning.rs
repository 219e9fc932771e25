//! Forgetting the failures of a service when an operator asks for it: it is tried again where it belongs.

use std::collections::BTreeMap;

use sfha_proto::{ErrorCode, Failure};

use super::Cluster;
use crate::action::Answered;
use crate::agreement::message::{Asked, GroupMessage};
use crate::refusal::not_found;
use crate::state::EXTENDED_STATE_FORMAT;

/// Services that operators have cleaned up, by request, until the group has received it.
#[derive(Debug, Clone, Default)]
pub(super) struct Cleanings(BTreeMap<u64, String>);

impl Cluster {
    pub(super) fn begin_cleaning(&mut self, request: u64, name: String) {
        match self.cannot_clean(&name) {
            Some(failure) => self.outbox.answer(request, Err(failure)),
            None => {
                self.name_author(Asked::CleanUp { name: name.clone() });
                self.outbox.multicast(GroupMessage::CleanUp { name: name.clone() });
                self.requests.cleanings.0.insert(request, name);
            }
        }
    }

    fn cannot_clean(&self, name: &str) -> Option<Failure> {
        if let Some(failure) = self.refusal() {
            return Some(failure);
        }
        if !self.is_operational() {
            return Some(ErrorCode::Synchronising.into());
        }
        // A service that was removed can still fail to stop.
        if !self.state.services.contains_key(name) && !self.ledger.stuck.contains_key(name) {
            return Some(not_found("service", name));
        }
        // It would keep its failures, and know another ledger than the others.
        self.outdated_node(EXTENDED_STATE_FORMAT)
    }

    /// All members have received it. Unless they agree, it changes nothing.
    pub(super) fn cleaning_delivered(&mut self, name: &str, confirmed: bool) {
        let found = self.requests.cleanings.0.iter().find(|(_, requested)| *requested == name);
        if let Some(request) = found.map(|(request, _)| *request) {
            self.requests.cleanings.0.remove(&request);
            let result = if confirmed { Ok(Answered::Cleaned) } else { Err(ErrorCode::Synchronising.into()) };
            self.outbox.answer(request, result);
        }
    }

    /// The group may never receive what was sent before a change of its members.
    pub(super) fn fail_cleanings(&mut self, code: ErrorCode) {
        for request in std::mem::take(&mut self.requests.cleanings.0).into_keys() {
            self.outbox.answer(request, Err(code.into()));
        }
    }
}

//! An operator has a service restarted, or its failures forgotten: it is then tried again where it belongs.

use std::collections::BTreeMap;

use sfha_proto::{ErrorCode, Failure};

use crate::action::Answered;
use crate::agreement::message::{Asked, GroupMessage};
use crate::cluster::Cluster;
use crate::cluster::log::majority::refusal;
use crate::refusal::{already, not_found};
use crate::state::{EXTENDED_STATE_FORMAT, ONE_RESOURCE_FORMAT};

/// The message of each request, until the group has received it.
#[derive(Debug, Clone, Default)]
pub(crate) struct ServiceRequests(BTreeMap<u64, GroupMessage>);

impl Cluster {
    pub(crate) fn begin_cleaning(&mut self, request: u64, name: String) {
        // A node with 0.1.0 would keep its failures, and know another ledger than the others.
        let refusal = self.cannot_ask(&name, EXTENDED_STATE_FORMAT);
        self.ask_group(
            request,
            refusal,
            Asked::CleanUp { name: name.clone() },
            GroupMessage::CleanUp { name },
        );
    }

    pub(crate) fn begin_restart(&mut self, request: u64, name: String) {
        let refusal = (self.cannot_ask(&name, ONE_RESOURCE_FORMAT))
            .or_else(|| self.state.check_unmaintained(&name).err())
            .or_else(|| {
                (!self.grants.ledger.is_active(&name))
                    .then(|| already("not-running").with("name", name.as_str()))
            });
        self.ask_group(
            request,
            refusal,
            Asked::Restart { name: name.clone() },
            GroupMessage::Restart { name },
        );
    }

    pub(crate) fn ask_group(
        &mut self,
        request: u64,
        refusal: Option<Failure>,
        asked: Asked,
        message: GroupMessage,
    ) {
        if let Some(failure) = refusal {
            return self.outbox.answer(request, Err(failure));
        }
        self.log.proposals.name_author(&mut self.outbox, asked);
        self.outbox.multicast(message.clone());
        self.of_services.0.insert(request, message);
    }

    pub(crate) fn cannot_ask(&self, name: &str, format: u32) -> Option<Failure> {
        if let Some(failure) = refusal(group_context!(self)) {
            return Some(failure);
        }
        if !self.is_operational() {
            return Some(ErrorCode::Synchronising.into());
        }
        // A service that was removed can still fail to stop.
        if !self.state.services.contains_key(name) && !self.grants.ledger.stuck.contains_key(name) {
            return Some(not_found("service", name));
        }
        self.membership.outdated_node(node_context!(self), format)
    }

    /// All members have received it. Unless they agree, it changes nothing.
    pub(crate) fn service_request_delivered(&mut self, message: &GroupMessage, confirmed: bool) {
        let found = self.of_services.0.iter().find(|(_, sent)| *sent == message);
        if let Some(request) = found.map(|(request, _)| *request) {
            self.of_services.0.remove(&request);
            let result =
                if confirmed { Ok(Answered::Delivered) } else { Err(ErrorCode::Synchronising.into()) };
            self.outbox.answer(request, result);
        }
    }

    /// The group may never receive what was sent before a change of its members.
    pub(crate) fn fail_service_requests(&mut self, code: ErrorCode) {
        for request in std::mem::take(&mut self.of_services.0).into_keys() {
            self.outbox.answer(request, Err(code.into()));
        }
    }
}

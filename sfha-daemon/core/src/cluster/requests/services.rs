//! An operator has a service restarted, or its failures forgotten: it is then tried again where it belongs.

use std::collections::BTreeMap;

use sfha_proto::{ErrorCode, Failure};

use crate::action::Answered;
use crate::agreement::message::{Asked, GroupMessage};
use crate::cluster::grants::GrantContext;
use crate::cluster::log::majority::refusal;
use crate::cluster::log::proposals::Proposals;
use crate::cluster::outbox::Outbox;
use crate::refusal::{already, not_found};

/// The message of each request, until the group has received it.
#[derive(Debug, Clone, Default)]
pub(crate) struct ServiceRequests(BTreeMap<u64, GroupMessage>);

impl ServiceRequests {
    pub(crate) fn begin_cleaning(
        &mut self,
        cx: &GrantContext<'_>,
        proposals: &Proposals,
        out: &mut Outbox,
        request: u64,
        name: String,
    ) {
        let refusal = cannot_ask(cx, &name);
        self.ask_group(
            proposals,
            out,
            request,
            refusal,
            Asked::CleanUp { name: name.clone() },
            GroupMessage::CleanUp { name },
        );
    }

    pub(crate) fn begin_restart(
        &mut self,
        cx: &GrantContext<'_>,
        proposals: &Proposals,
        out: &mut Outbox,
        request: u64,
        name: String,
    ) {
        let refusal =
            cannot_ask(cx, &name).or_else(|| cx.state.check_unmaintained(&name).err()).or_else(|| {
                (!cx.ledger.is_active(&name)).then(|| already("not-running").with("name", name.as_str()))
            });
        self.ask_group(
            proposals,
            out,
            request,
            refusal,
            Asked::Restart { name: name.clone() },
            GroupMessage::Restart { name },
        );
    }

    fn ask_group(
        &mut self,
        proposals: &Proposals,
        out: &mut Outbox,
        request: u64,
        refusal: Option<Failure>,
        asked: Asked,
        message: GroupMessage,
    ) {
        if let Some(failure) = refusal {
            return out.answer(request, Err(failure));
        }
        proposals.name_author(out, asked);
        out.multicast(message.clone());
        self.0.insert(request, message);
    }

    /// All members have received it. Unless they agree, it changes nothing.
    pub(crate) fn delivered(&mut self, out: &mut Outbox, message: &GroupMessage, confirmed: bool) {
        let found = self.0.iter().find(|(_, sent)| *sent == message);
        if let Some(request) = found.map(|(request, _)| *request) {
            self.0.remove(&request);
            let result =
                if confirmed { Ok(Answered::Delivered) } else { Err(ErrorCode::Synchronising.into()) };
            out.answer(request, result);
        }
    }

    /// The group may never receive what was sent before a change of its members.
    pub(crate) fn fail(&mut self, out: &mut Outbox, code: ErrorCode) {
        for request in std::mem::take(&mut self.0).into_keys() {
            out.answer(request, Err(code.into()));
        }
    }
}

fn cannot_ask(cx: &GrantContext<'_>, name: &str) -> Option<Failure> {
    if let Some(failure) = refusal(cx) {
        return Some(failure);
    }
    if !cx.membership.is_operational() {
        return Some(ErrorCode::Synchronising.into());
    }
    // A service that was removed can still fail to stop.
    (!cx.state.services.contains_key(name) && !cx.ledger.stuck.contains_key(name))
        .then(|| not_found("service", name))
}

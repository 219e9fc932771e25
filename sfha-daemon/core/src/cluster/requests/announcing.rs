//! Announcing VIPs that stay where they are: after the group has grown, and when an operator asks for it.

use std::collections::{BTreeMap, BTreeSet};

use sfha_proto::{ErrorCode, Failure};

use crate::action::{Action, Answered};
use crate::agreement::message::GroupMessage;
use crate::cluster::grants::GrantContext;
use crate::cluster::local::holding::Held;
use crate::cluster::log::majority::refusal;
use crate::cluster::outbox::Outbox;
use crate::ids::Member;
use crate::refusal::not_found;

#[derive(Debug, Clone, Default)]
pub(crate) struct Announcements {
    /// Names of the VIPs that operators want announced, by request, until the group has received it.
    requested: BTreeMap<u64, BTreeSet<String>>,
    /// Nodes joined: they may have announced the same addresses on the other side of a split.
    repeat: bool,
}

impl Announcements {
    pub(crate) fn repeat(&mut self) {
        self.repeat = true;
    }

    /// Once the members agree after the group has grown.
    pub(crate) fn repeat_if_due(&mut self, cx: &GrantContext<'_>, held: &Held, out: &mut Outbox) {
        if self.repeat && cx.membership.is_operational() {
            self.repeat = false;
            announce(cx, held, out, &cx.state.vips.keys().cloned().collect());
        }
    }

    /// An operator wants VIPs announced, all active ones if none are named. Every holder announces its own.
    pub(crate) fn begin(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        request: u64,
        names: &BTreeSet<String>,
    ) {
        match announceable(cx, names) {
            Err(failure) => out.answer(request, Err(failure)),
            Ok(names) => {
                out.multicast(GroupMessage::Announce { names: names.clone(), note: None });
                self.requested.insert(request, names);
            }
        }
    }

    pub(crate) fn received(
        &mut self,
        cx: &GrantContext<'_>,
        held: &Held,
        out: &mut Outbox,
        from: Member,
        names: &BTreeSet<String>,
    ) {
        announce(cx, held, out, names);
        if !cx.membership.is_from_me(from) {
            return;
        }
        let requested = self.requested.iter().find(|(_, requested)| *requested == names);
        if let Some(request) = requested.map(|(request, _)| *request) {
            self.requested.remove(&request);
            let vips = names.iter().cloned().collect();
            out.answer(request, Ok(Answered::Announced { vips }));
        }
    }

    /// The group may never receive what was sent before a change of its members.
    pub(crate) fn fail(&mut self, out: &mut Outbox, code: ErrorCode) {
        for request in std::mem::take(&mut self.requested).into_keys() {
            out.answer(request, Err(code.into()));
        }
    }
}

fn announceable(cx: &GrantContext<'_>, names: &BTreeSet<String>) -> Result<BTreeSet<String>, Failure> {
    if let Some(failure) = refusal(cx) {
        return Err(failure);
    }
    if !cx.membership.is_operational() {
        return Err(ErrorCode::Synchronising.into());
    }
    if names.is_empty() {
        let vips = cx.state.vips.keys();
        return Ok(vips.filter(|name| cx.ledger.is_active(name)).cloned().collect());
    }
    if let Some(name) = names.iter().find(|name| !cx.state.vips.contains_key(*name)) {
        return Err(not_found("vip", name));
    }
    match names.iter().find(|name| !cx.ledger.is_active(name)) {
        Some(name) => Err(Failure::new(ErrorCode::NotServed).with("name", name.as_str())),
        None => Ok(names.clone()),
    }
}

/// Announces those of these VIPs that are active on this node.
pub(crate) fn announce(cx: &GrantContext<'_>, held: &Held, out: &mut Outbox, names: &BTreeSet<String>) {
    let is_ours = |name: &&String| held.is_active(name) && cx.state.vips.contains_key(*name);
    for name in names.iter().filter(is_ours) {
        out.push(Action::Announce { name: name.clone() });
    }
}

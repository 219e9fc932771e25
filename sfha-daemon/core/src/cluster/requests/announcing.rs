//! Announcing VIPs that stay where they are: after the group has grown, and when an operator asks for it.

use std::collections::{BTreeMap, BTreeSet};

use sfha_proto::{ErrorCode, Failure};

use crate::action::{Action, Answered};
use crate::agreement::message::GroupMessage;
use crate::cluster::Cluster;
use crate::cluster::log::majority::refusal;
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
}

impl Cluster {
    /// Once the members agree after the group has grown.
    pub(crate) fn repeat_announcements(&mut self) {
        if self.announcements.repeat && self.is_operational() {
            self.announcements.repeat = false;
            self.announce(&self.state.vips.keys().cloned().collect());
        }
    }

    /// An operator wants VIPs announced, all active ones if none are named. Every holder announces its own.
    pub(crate) fn begin_announcement(&mut self, request: u64, names: &BTreeSet<String>) {
        match self.announceable(names) {
            Err(failure) => self.outbox.answer(request, Err(failure)),
            Ok(names) => {
                self.outbox.multicast(GroupMessage::Announce { names: names.clone(), note: None });
                self.announcements.requested.insert(request, names);
            }
        }
    }

    pub(crate) fn announceable(&self, names: &BTreeSet<String>) -> Result<BTreeSet<String>, Failure> {
        if let Some(failure) = refusal(group_context!(self)) {
            return Err(failure);
        }
        if !self.is_operational() {
            return Err(ErrorCode::Synchronising.into());
        }
        if names.is_empty() {
            let vips = self.state.vips.keys();
            return Ok(vips.filter(|name| self.grants.ledger.is_active(name)).cloned().collect());
        }
        if let Some(name) = names.iter().find(|name| !self.state.vips.contains_key(*name)) {
            return Err(not_found("vip", name));
        }
        match names.iter().find(|name| !self.grants.ledger.is_active(name)) {
            Some(name) => Err(Failure::new(ErrorCode::NotServed).with("name", name.as_str())),
            None => Ok(names.clone()),
        }
    }

    pub(crate) fn announcement_received(&mut self, from: Member, names: &BTreeSet<String>) {
        self.announce(names);
        if !self.membership.is_from_me(from) {
            return;
        }
        let requested = self.announcements.requested.iter().find(|(_, requested)| *requested == names);
        if let Some(request) = requested.map(|(request, _)| *request) {
            self.announcements.requested.remove(&request);
            let vips = names.iter().cloned().collect();
            self.outbox.answer(request, Ok(Answered::Announced { vips }));
        }
    }

    /// The group may never receive what was sent before a change of its members.
    pub(crate) fn fail_announcements(&mut self, code: ErrorCode) {
        for request in std::mem::take(&mut self.announcements.requested).into_keys() {
            self.outbox.answer(request, Err(code.into()));
        }
    }

    /// Announces those of these VIPs that are active on this node.
    pub(crate) fn announce(&mut self, names: &BTreeSet<String>) {
        let is_ours = |name: &&String| self.local.held.is_active(name) && self.state.vips.contains_key(*name);
        for name in names.iter().filter(is_ours) {
            self.outbox.push(Action::Announce { name: name.clone() });
        }
    }
}

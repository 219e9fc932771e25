//! The coordinator closes the invites of nodes that have joined.

use std::collections::BTreeSet;

use super::Log;
use crate::cluster::membership::GroupContext;
use crate::cluster::outbox::Outbox;
use crate::state::command::Command;
use crate::time::Time;

/// Invites that the coordinator has proposed to close in this view.
#[derive(Debug, Clone, Default)]
pub(crate) struct Invites {
    closing: BTreeSet<String>,
}

impl Invites {
    pub(crate) fn reset(&mut self) {
        self.closing.clear();
    }
}

impl Log {
    /// The key of an invite is no longer accepted once the node that used it is a member.
    pub(crate) fn close_invites(&mut self, cx: &GroupContext<'_>, out: &mut Outbox, now: Time) {
        let daemons = cx.membership.daemons();
        let invites = cx.state.invites.iter().filter(|(id, invite)| {
            let joined = invite.redeemed.as_ref().is_some_and(|redeemed| daemons.contains(&redeemed.node));
            !invite.closed && joined && !self.invites.closing.contains(*id)
        });
        for id in invites.map(|(id, _)| id.clone()).collect::<Vec<_>>() {
            self.invites.closing.insert(id.clone());
            self.proposals.propose(cx, out, None, Command::CloseInvite { id }, now);
        }
    }
}

//! What each member has found out about its own node.

use std::collections::BTreeMap;

use super::Local;
use crate::agreement::condition::Condition;
use crate::agreement::message::GroupMessage;
use crate::cluster::grants::GrantContext;
use crate::cluster::outbox::Outbox;
use crate::ids::{Member, NodeId};

/// The conditions of this node and of the other members.
#[derive(Debug, Clone, Default)]
pub(crate) struct Conditions {
    own: Condition,
    /// Something was wrong since this daemon started. Until then it reports nothing.
    was_impaired: bool,
    is_unreported: bool,
    reported: BTreeMap<Member, Condition>,
}

impl Conditions {
    pub(crate) fn own(&self) -> &Condition {
        &self.own
    }

    /// Takes what the daemon has found.
    pub(crate) fn set_own(&mut self, condition: Condition) {
        let Condition { stopped, exit_reasons, .. } = std::mem::take(&mut self.own);
        *self.change_own() = Condition { stopped, exit_reasons, ..condition };
    }

    pub(crate) fn set_exit_reason(&mut self, name: String, reason: String) {
        self.change_own().exit_reasons.insert(name, reason);
    }

    pub(super) fn forget_exit_reason(&mut self, name: &str) {
        if self.own.exit_reasons.contains_key(name) {
            self.change_own().exit_reasons.remove(name);
        }
    }

    fn change_own(&mut self) -> &mut Condition {
        (self.was_impaired, self.is_unreported) = (true, true);
        &mut self.own
    }

    /// Those of another member, which has reported `own`.
    pub(crate) fn as_member(&self, own: Option<&Condition>) -> Self {
        Self { own: own.cloned().unwrap_or_default(), reported: self.reported.clone(), ..Self::default() }
    }

    pub(crate) fn received(&mut self, from: Member, condition: Condition) {
        self.reported.insert(from, condition);
    }

    /// New members know no reports, and one may have been lost.
    pub(super) fn new_round(&mut self, cx: &GrantContext<'_>) {
        self.reported.retain(|member, _| cx.membership.rounds.members().contains(member));
        self.is_unreported = self.was_impaired;
    }

    pub(crate) fn condition_of(&self, cx: &GrantContext<'_>, node: NodeId) -> Option<&Condition> {
        if node == cx.me {
            return Some(&self.own);
        }
        let member = cx.membership.rounds.members().iter().find(|member| member.node == node)?;
        self.reported.get(member)
    }
}

impl Local {
    pub(super) fn report_condition(&mut self, cx: &GrantContext<'_>, out: &mut Outbox) {
        let stopped = self.stopped_in_maintenance(cx);
        if stopped != self.conditions.own.stopped {
            self.conditions.change_own().stopped = stopped;
        }
        if self.conditions.is_unreported && cx.membership.rounds.is_in_step() {
            self.conditions.is_unreported = false;
            cx.send(out, GroupMessage::Condition(Box::new(self.conditions.own.clone())));
        }
    }
}

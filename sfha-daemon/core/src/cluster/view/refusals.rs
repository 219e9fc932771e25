//! Why an operator's command is refused. Each floor has its own reasons.

use sfha_proto::replication::DriverProblem;
use sfha_proto::{ErrorCode, Failure};

use super::View;
use crate::cluster::log::majority::{cannot_change_profile, refusal};
use crate::refusal::{already, invalid};
use crate::state::command::Command;
use crate::state::in_sync::CopyCommand;

impl View<'_> {
    /// Why an operator's command is not even sent.
    pub(crate) fn refusal_of(&self, command: &Command) -> Option<Failure> {
        refusal(self)
            .or_else(|| self.log.restored.cannot_trust_disks(self, command))
            .or_else(|| self.log.cannot_be_kept(self, command))
            .or_else(|| self.grants.fencing.cannot_fence(self, command))
            .or_else(|| self.cannot_accept_loss(command))
            .or_else(|| self.lacks_primary(command))
            .or_else(|| cannot_change_profile(self, command))
    }

    fn lacks_primary(&self, command: &Command) -> Option<Failure> {
        let Command::Copies { service, command: CopyCommand::Ask(..) } = command else { return None };
        (self.state.is_replicated(service) && !self.ledger.is_active(service))
            .then(|| invalid("name", service, "no-primary"))
    }

    /// Whether no node has a copy of the service's volume, as when the state comes from a backup. The node that an
    /// operator chooses then imports its own folders.
    fn awaits_backup(&self, service: &str) -> bool {
        let lacks_data = |node| self.ledger.copy(service, node).is_some_and(|it| it.position.is_none());
        self.state.volume_of(service).is_some()
            && self
                .state
                .data_nodes(service)
                .all(|node| lacks_data(node) && !self.state.is_in_sync(service, node))
    }

    /// Data is only given up for a copy that can start, and only if that helps.
    fn cannot_accept_loss(&self, command: &Command) -> Option<Failure> {
        let Command::Copies { service, command: CopyCommand::AcceptLoss(node) } = command else {
            return None;
        };
        self.state.replicas_of(service)?;
        let is_in_sync =
            self.state.is_in_sync(service, *node) && self.log.restored.doubted_nodes(self).is_none();
        if is_in_sync
            && self.copy_ahead(service).is_none()
            && self.ledger.may_lead(self.state, service, *node)
        {
            return Some(already("in-sync"));
        }
        // A copy that only lacks a folder counts too:
        // once the record names it as the primary, it imports that folder from its own node.
        let lacks_folder = |it: &DriverProblem| {
            it.parts().0 == DriverProblem::LacksFolder && !self.ledger.is_active(service)
        };
        let has_data = self
            .ledger
            .copy(service, *node)
            .is_some_and(|copy| copy.position.is_some() || copy.problem.as_ref().is_some_and(lacks_folder));
        let is_able = (has_data || self.awaits_backup(service))
            && self.grants.candidates(self).contains(node)
            && !self.ledger.is_unable(service, *node);
        let failure = Failure::new(ErrorCode::NoCandidate).with("name", self.state.node_name(*node));
        (!is_able).then(|| failure.with("resource", service.as_str()))
    }
}

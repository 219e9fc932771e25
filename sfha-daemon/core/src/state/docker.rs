//! What the service `docker` means for the rest of the state.

use std::collections::BTreeSet;

use sfha_proto::Failure;
use sfha_proto::compat::Release;

use super::ClusterState;
use super::command::Command;
use super::operation::Task;
use crate::config::resources::Service;
use crate::config::{ServiceKind, docker};
use crate::refusal::invalid;

impl ClusterState {
    /// The service that is Docker itself, with its name. No two services have the same unit.
    #[must_use]
    pub fn docker(&self) -> Option<(&String, &Service)> {
        self.services.iter().find(|(_, it)| it.is_docker())
    }

    /// The oldest release that can run a node of this cluster. The state is stored in its format.
    #[must_use]
    pub fn needed_release(&self) -> Release {
        let has_docker = self.docker().is_some()
            || self.retired.values().any(|it| it.service.is_docker())
            || self.operations.values().any(|it| matches!(it.task, Task::Convert(_)));
        if has_docker { Release::WITH_DOCKER } else { Release::PREVIOUS }
    }

    /// The services of single projects, and those of the folders that they share.
    #[must_use]
    pub fn project_services(&self) -> BTreeSet<String> {
        let is_meant = |it: &Service| ServiceKind::of(&it.unit).project().is_some() || it.is_shared_folder();
        self.services.iter().filter(|(_, it)| is_meant(it)).map(|(name, _)| name.clone()).collect()
    }

    /// The command that removes these services together, and the state once all nodes have handed their data back.
    ///
    /// # Errors
    /// `still-needed`: another service goes with one of them.
    pub fn without(&self, names: &BTreeSet<String>) -> Result<(Command, Self), Failure> {
        let mut next = self.clone();
        for (_, service) in next.services.iter_mut().filter(|(name, _)| names.contains(*name)) {
            service.with.clear();
        }
        for name in names.iter().filter(|it| self.services.contains_key(*it)) {
            next.apply(&Command::RemoveService { name: name.clone() })?;
            next.retired.remove(name);
        }
        Ok((Command::Configure { revision: self.revision, configured: Box::new(next.configured()) }, next))
    }

    /// After the removal of the service `name`, its containers only run on its last primary. Its VIPs have to prefer that
    /// node, or they would return to one that has nothing to answer with.
    pub(super) fn leave_vips_with_docker(&mut self, name: &str) {
        let Some(retired) = self.retired.get(name).filter(|it| it.service.is_docker()) else { return };
        let node = self.node_name(retired.record.primary);
        for (_, vip) in self.vips.iter_mut().filter(|(vip, _)| retired.service.with.contains(vip)) {
            vip.prefer.retain(|it| *it != node);
            vip.prefer.insert(0, node.clone());
        }
    }

    /// Docker only runs on its holder, and only with its data. A project of its own would need Docker on each node.
    pub(super) fn check_docker(&self) -> Result<(), Failure> {
        let Some((_, service)) = self.docker() else { return Ok(()) };
        if service.volume().is_none() {
            return Err(invalid("unit", docker::TYPED, "docker-volume"));
        }
        match self.services.iter().find(|(_, it)| ServiceKind::of(&it.unit).project().is_some()) {
            Some((project, _)) => Err(invalid("name", project, "docker-beside-project")),
            None => Ok(()),
        }
    }
}

//! What the service `docker` means for the rest of the state.

use sfha_proto::Failure;
use sfha_proto::compat::Release;

use super::ClusterState;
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
        let has_docker = self.docker().is_some() || self.retired.values().any(|it| it.service.is_docker());
        if has_docker { Release::WITH_DOCKER } else { Release::PREVIOUS }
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

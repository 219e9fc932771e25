//! Commands that change the configured resources and settings.

use sfha_proto::{ErrorCode, Failure};

use super::validate::check_needs;
use super::{Command, check_name};
use crate::config::ocf;
use crate::config::resources::{
    Configured, Constraint, HealthCheck, MAX_CHECKS, MAX_CONSTRAINTS, MAX_SERVICES, Service, Vip,
};
use crate::ids::NodeId;
use crate::refusal::{already, invalid, not_found};
use crate::state::mesh_vips::is_mesh_vip;
use crate::state::{ClusterState, MAX_VIPS};

impl ClusterState {
    /// Replaces the whole configuration; each resource has to pass the same checks as when it is added alone.
    pub(super) fn configure(&mut self, revision: u64, configured: &Configured) -> Result<(), Failure> {
        if revision != self.revision {
            return Err(Failure::new(ErrorCode::ConfigChanged).with("revision", self.revision));
        }
        if *configured == self.configured() {
            return Err(already("configured"));
        }
        let counts = [
            ("vips", configured.vips.len(), MAX_VIPS),
            ("services", configured.services.len(), MAX_SERVICES),
            ("health_checks", configured.checks.len(), MAX_CHECKS),
            ("constraints", configured.constraints.len(), MAX_CONSTRAINTS),
        ];
        if let Some((what, ..)) = counts.iter().find(|(_, count, limit)| count > limit) {
            return Err(invalid("config", what, "too-many"));
        }
        let (mut next, removed) = (self.clone(), self.removed_but_named());
        next.vips.clear();
        next.services.clear();
        // If two VIPs conflict, the refusal is about the one that has changed.
        let (kept, changed): (Vec<_>, Vec<_>) =
            configured.vips.iter().partition(|(name, vip)| self.vips.get(*name) == Some(vip));
        for (name, vip) in kept.into_iter().chain(changed) {
            match vip.record() {
                Some(record) => next.add_record(name, record, vip)?,
                None => next.add_vip(name, vip.address, vip.interface.as_deref())?,
            }
            if !vip.via.is_default() && is_mesh_vip(&next, vip) {
                return Err(invalid("via", vip.via.as_str(), "in-mesh"));
            }
            next.check_nodes(&vip.prefer, &vip.only, &removed)?;
            check_needs(vip)?;
            if let Some(added) = next.vips.get_mut(name) {
                *added = Vip { address: added.address, interface: added.interface.take(), ..vip.clone() };
            }
        }
        self.check_links_stay(&next)?;
        for (name, service) in &configured.services {
            next.add_service(name, service)?;
            next.check_nodes(&service.prefer, &service.only, &removed)?;
        }
        for (name, check) in &configured.checks {
            check_name("name", name)?;
            next.check_check(check)?;
        }
        next.policy.clone_from(&configured.policy);
        next.checks.clone_from(&configured.checks);
        next.constraints.clone_from(&configured.constraints);
        next.check_constraints()?;
        next.stonith.clone_from(&configured.stonith);
        next.providers.clone_from(&configured.providers);
        next.alerts.clone_from(&configured.alerts);
        next.set_device(configured)?;
        next.adopt_copies(self, false)?;
        next.revision += 1;
        *self = next;
        Ok(())
    }

    /// Whether `node` may hold the resource: the node is no witness, and the resource's `only` does not exclude it.
    #[must_use]
    pub fn allows(&self, name: &str, node: NodeId) -> bool {
        let only = self.vips.get(name).map(|vip| &vip.only).or_else(|| Some(&self.services.get(name)?.only));
        let is_named =
            |only: &Vec<String>| self.nodes.get(&node).is_some_and(|node| only.contains(&node.name));
        !self.is_witness(node) && only.is_none_or(|only| only.is_empty() || is_named(only))
    }

    /// The command that adds a VIP for some nodes. [`Command::AddVip`] has no such field in any released version.
    ///
    /// # Errors
    /// As that command.
    pub fn with_only(&self, add: Command, only: Vec<String>) -> Result<Command, Failure> {
        let (Command::AddVip { name, .. }, false) = (&add, only.is_empty()) else { return Ok(add) };
        let mut next = self.clone();
        next.apply(&add)?;
        next.vips.entry(name.clone()).and_modify(|vip| vip.only = only);
        Ok(Command::Configure { revision: self.revision, configured: Box::new(next.configured()) })
    }

    /// The ledger does not tell the links of one address apart. If a VIP changed its link, another one could take its
    /// place before it has left.
    fn check_links_stay(&self, next: &Self) -> Result<(), Failure> {
        let has_moved = |(name, vip): &(&String, &Vip)| {
            let before = self.vips.get(*name).filter(|before| before.address.addr() == vip.address.addr());
            next.is_on_several_links(vip) && before.is_some_and(|before| before.link() != vip.link())
        };
        next.vips
            .iter()
            .find(has_moved)
            .map_or(Ok(()), |(name, _)| Err(invalid("interface", name, "shared-address")))
    }

    fn add_record(&mut self, name: &str, record: &String, vip: &Vip) -> Result<(), Failure> {
        check_name("name", name)?;
        if let Some((other, _)) = self.vips.iter().find(|(_, other)| other.record() == Some(record)) {
            let failure = Failure::new(ErrorCode::AlreadyExists).with("kind", "address").with("name", name);
            return Err(failure.with("by", other.as_str()));
        }
        self.vips.insert(name.to_owned(), vip.clone());
        Ok(())
    }

    pub(super) fn add_service(&mut self, name: &str, service: &Service) -> Result<(), Failure> {
        check_name("name", name)?;
        self.check_service(service)?;
        ocf::check(name, service)?;
        let taken = |by: &str, what: &str| {
            Failure::new(ErrorCode::AlreadyExists).with("kind", what).with("name", name).with("by", by)
        };
        if self.services.contains_key(name) {
            return Err(taken(name, "service"));
        }
        if self.vips.contains_key(name) {
            return Err(taken(name, "vip"));
        }
        let shares_a_unit =
            |other: &Service| other.units().any(|unit| service.units().any(|own| own == unit));
        if let Some((other, _)) = self.services.iter().find(|(_, other)| shares_a_unit(other)) {
            return Err(taken(other, "unit"));
        }
        if self.services.len() >= MAX_SERVICES {
            return Err(invalid("name", name, "too-many"));
        }
        self.services.insert(name.to_owned(), service.clone());
        Ok(())
    }

    pub(super) fn add_own_check(
        &mut self,
        service: &str,
        check: Option<&HealthCheck>,
    ) -> Result<(), Failure> {
        let Some(check) = check else { return Ok(()) };
        if self.checks.contains_key(service) {
            return Err(Failure::new(ErrorCode::AlreadyExists).with("kind", "check").with("name", service));
        }
        self.check_check(check)?;
        self.checks
            .insert(service.to_owned(), HealthCheck { service: Some(service.to_owned()), ..check.clone() });
        Ok(())
    }

    pub(super) fn remove_service(&mut self, name: &str) -> Result<(), Failure> {
        self.check_unneeded(name)?;
        self.retired.extend(self.as_retired(name));
        self.leave_vips_with_docker(name);
        self.services.remove(name).ok_or_else(|| not_found("service", name))?;
        self.checks.retain(|_, check| check.service.as_deref() != Some(name));
        self.remove_constraints_of(name);
        self.revision += 1;
        Ok(())
    }

    /// A resource stays as long as services go with it.
    pub(super) fn check_unneeded(&self, name: &str) -> Result<(), Failure> {
        let goes_with = |service: &Service| service.with.iter().any(|with| with == name);
        let services = self.services.iter().filter(|(_, service)| goes_with(service));
        let names: Vec<&str> = services.map(|(name, _)| name.as_str()).collect();
        if names.is_empty() {
            return Ok(());
        }
        let failure = Failure::new(ErrorCode::StillNeeded).with("name", name);
        Err(failure.with("by", names.join(", ")))
    }

    pub(super) fn remove_constraints_of(&mut self, name: &str) {
        let mut left: Vec<Constraint> = Vec::new();
        for constraint in std::mem::take(&mut self.constraints) {
            // Two groups can become the same. Equal pairs stay, as in the previous release.
            let is_new = |constraint: &Constraint| constraint.is_pair() || !left.contains(constraint);
            if let Some(constraint) = constraint.without(name).filter(is_new) {
                left.push(constraint);
            }
        }
        self.constraints = left;
    }
}

//! The status that `sfha status` and the socket report.

use sfha_proto::carrier::Via;
use sfha_proto::status::{
    ClusterStatus, ConstraintStatus, Lacking, MeshSummary, NodeStatus, Phase, QuorumDevice, QuorumStatus,
    ResourceProblem, StateVersion, VipState, VipStatus,
};

use super::View;
use crate::agreement::impairments::Impairment;
use crate::agreement::ledger::{ResourceKey, Slot};
use crate::cluster::membership::standing::{Cause, Doubt, Standing};
use crate::config::resources::{Constraint, Vip};
use crate::ids::NodeId;
use crate::probing::latency;
use crate::state::mesh_vips::{Holders, is_mesh_vip};

impl View<'_> {
    pub(crate) fn status(&self) -> ClusterStatus {
        let state = &**self.state;
        let leader = self.grants.leader(self);
        let online = self.membership.online();
        let daemons = self.membership.daemons();
        let version = StateVersion { epoch: state.epoch, version: state.version, hash: self.state.hash() };
        let agree = self.membership.rounds.is_in_step();
        let reported = |id: &NodeId| self.membership.rounds.version(*id).filter(|_| daemons.contains(id));
        let condition = |id: &NodeId| self.local.conditions.condition_of(self, *id);
        let node = |(id, node): (&NodeId, &crate::state::Node)| NodeStatus {
            name: node.name.clone(),
            id: *id,
            online: online.contains(id),
            daemon: daemons.contains(id) && online.contains(id),
            standby: node.standby,
            witness: node.witness,
            leader: leader == Some(*id),
            address: node.address.to_string(),
            site: node.site.clone(),
            program: reported(id).map(|own| own.program.clone()),
            stepped_out: self
                .membership
                .stepping_out
                .avoided_by(self, *id)
                .into_iter()
                .map(|other| state.node_name(other))
                .collect(),
            disk: self.log.disk.fault(*id).or_else(|| condition(id)?.disk.clone()),
            relayed: condition(id).map(|it| it.relayed.clone()).unwrap_or_default(),
            narrow_paths: condition(id).map(|it| it.narrow_paths.clone()).unwrap_or_default(),
            needs_line_for: condition(id).map(|it| it.needs_line_for.clone()).unwrap_or_default(),
            uncovered_containers: condition(id).map(|it| it.uncovered_containers.clone()).unwrap_or_default(),
            cloned: self.membership.stepping_out.is_cloned(*id),
            // A member that agrees has applied the same commands as this node.
            state: reported(id).map(|own| if agree { version.clone() } else { own.state.clone() }),
        };
        let votes = self.membership.votes();
        let mut status = ClusterStatus {
            schema: sfha_proto::SCHEMA,
            cluster: state.cluster.clone(),
            node: state.node_name(self.me),
            version: self.program.to_owned(),
            maintenance: state.maintenance,
            maintenance_until: state.maintenance_until,
            quorum: QuorumStatus {
                quorate: self.membership.is_quorate(),
                votes: votes.map(|votes| votes.present),
                expected: votes.map(|votes| votes.expected),
                needed: votes.map(|votes| votes.needed),
                device: state.corosync.qdevice.as_ref().map(|device| QuorumDevice {
                    host: device.host.clone(),
                    votes: self.membership.group.device_vote(),
                    problem: None,
                    without: Vec::new(),
                    too_far: None,
                }),
                holds_by: Some(self.membership.hold_rule(self)),
            },
            leader: leader.map(|id| state.node_name(id)),
            nodes: state.nodes.iter().map(node).collect(),
            vips: state.vips.iter().map(|(name, vip)| self.vip_status(name, vip)).collect(),
            services: self.service_statuses(),
            health: self.health_statuses(),
            mesh: MeshSummary { enabled: state.mesh.is_some(), peers: 0, connected: 0 },
            fencing: self.grants.fencing.view(self).summary(None),
            phase: self.phase(),
            left_ring: self.membership.heartbeat.has_left(),
            outdated: self.membership.excluded.is_outdated(self),
            releasing: self.releasing(),
            operations: self.operations(),
            alerts: Vec::new(),
            rotating_secrets: (state.secret_waits_for(|id| self.membership.group.is_online(id)))
                .map(|nodes| nodes.into_iter().map(|id| state.node_name(id)).collect()),
            detection: None,
            latency: None,
            state: Some(version.clone()),
            config_file: None,
            safety: None,
            links: Vec::new(),
            constraints: state.rules().into_iter().filter_map(rule).collect(),
            load: None,
            mesh_detail: None,
        };
        status.latency = latency::summary(state.timing(), &status.nodes, |from, to| {
            self.local.conditions.condition_of(self, from.id)?.round_trips.get(&to.name).copied()
        });
        self.add_readiness(&mut status);
        status
    }

    pub(crate) fn holders(&self) -> Option<Holders> {
        if !self.membership.is_operational() {
            return None;
        }
        let holder = |(name, vip): (&String, &Vip)| {
            // A VIP may have been removed and added again with another address.
            let key = ResourceKey::of_vip(vip);
            let current = self.ledger.given.get(name).is_some_and(|given| given.key == key);
            Some((
                name.clone(),
                self.ledger.holder(name).or(self.grants.outside_holder(name)).filter(|_| current)?,
            ))
        };
        Some(self.state.vips.iter().filter_map(holder).collect())
    }

    /// The node that serves a resource although the ledger does not show it.
    pub(super) fn served_by_lease(&self, name: &str) -> Option<NodeId> {
        let is_here = self.membership.is_between_rounds() && self.local.held.is_active(name);
        is_here
            .then_some(self.me)
            .or(self.grants.outside_holder(name).filter(|_| self.membership.is_quorate()))
    }

    fn phase(&self) -> Phase {
        match self.membership.standing() {
            _ if self.membership.leaving.has_begun() => Phase::Leaving,
            Standing::Out(Cause::Disconnected) => Phase::Disconnected,
            Standing::Out(Cause::Interrupted) | Standing::Keep(Doubt::Round) => Phase::Synchronising,
            Standing::Out(_) => Phase::Inquorate,
            Standing::Keep(_) | Standing::Take => Phase::Operational,
        }
    }

    /// What nodes lack to serve a VIP.
    pub(crate) fn lacking(&self, name: &str) -> Vec<Lacking> {
        let members = self.membership.daemons().iter().copied().filter(|_| self.membership.is_quorate());
        let members = members.filter(|node| self.state.nodes.contains_key(node));
        let impairments =
            members.filter_map(|node| Some((node, self.ledger.impairment(self.state.order(), name, node)?)));
        impairments.map(|(node, impairment)| lacking_of(self.state.node_name(node), &impairment)).collect()
    }

    /// No node has that VIP because none passes its check.
    pub(super) fn is_unhealthy_everywhere(&self, vip: &str) -> bool {
        let barred = |node: &NodeId| self.ledger.is_barred(self.state, self.state.order(), vip, *node);
        let candidates = self.grants.candidates(self);
        self.membership.is_operational()
            && self.ledger.slots.get(vip) == Some(&Slot::Free)
            && !candidates.is_empty()
            && candidates.iter().all(barred)
    }

    fn vip_status(&self, name: &str, vip: &Vip) -> VipStatus {
        let named = |id: &NodeId| self.state.node_name(*id);
        let (slot, leased) = (self.ledger.slots.get(name), self.served_by_lease(name));
        let (mut state, mut holder, mut target) = match slot {
            _ if leased.is_some() => (VipState::Active, leased.as_ref().map(named), None),
            _ if !self.membership.is_quorate() => (VipState::Stopped, None, None),
            Some(Slot::Held { node, to: Some(to), .. }) => {
                (VipState::Releasing, Some(named(node)), Some(named(to)))
            }
            Some(Slot::Held { node, active: true, .. }) => (VipState::Active, Some(named(node)), None),
            Some(Slot::Held { node, .. }) => (VipState::Acquiring, None, Some(named(node))),
            Some(Slot::Lost { .. }) => (VipState::Waiting, None, None),
            Some(Slot::Free) => (VipState::Stopped, None, None),
            None => (VipState::Unknown, None, None),
        };
        let mut problem = self.ledger.problems.get(name).cloned();
        if state == VipState::Stopped && problem.is_some() && self.membership.is_quorate() {
            state = VipState::Failed;
        }
        if state == VipState::Stopped && self.is_unhealthy_everywhere(name) {
            problem = Some(ResourceProblem::Unhealthy);
        }
        let conflict_with = self.ledger.conflicts.get(name).filter(|_| self.membership.is_quorate()).cloned();
        if conflict_with.is_some() && matches!(state, VipState::Active | VipState::Failed) {
            state = VipState::Conflict;
        }
        if self.local.held.contains(name) && holder.is_none() && target.is_none() {
            // Even without quorum this node knows what it is releasing.
            (state, holder, target) = (VipState::Releasing, Some(named(&self.me)), None);
        }
        VipStatus {
            name: name.to_owned(),
            address: vip.record().cloned().unwrap_or_else(|| vip.address.to_string()),
            via: if is_mesh_vip(self.state, vip) { Via::Mesh } else { vip.via },
            carrier_state: self.local.carriers.carrier_state(self, name),
            carrier: self.local.carriers.carrier_reports(self, name),
            interface: vip.interface.clone(),
            state,
            holder,
            target,
            problem,
            conflict_with,
            prefer: vip.prefer.clone(),
            only: vip.only.clone(),
            maintenance: self.state.order().maintained_by(name).is_some(),
            lacking: self.lacking(name),
            ready_on: Vec::new(),
            not_ready: Vec::new(),
            apart_from: self.apart_from(name),
            waits_for: self.waits_for(name),
            waits_until: None,
        }
    }
}

fn lacking_of(node: String, impairment: &Impairment) -> Lacking {
    let (code, name) = impairment.shown();
    Lacking { node, code, name }
}

fn rule(rule: Constraint) -> Option<ConstraintStatus> {
    Some(match rule {
        Constraint::Colocation { resource, with } => ConstraintStatus::Colocation { resource, with },
        Constraint::Order { first, then } => ConstraintStatus::Order { first, then },
        Constraint::Apart { resources, strict } => ConstraintStatus::Apart { resources, strict },
        Constraint::Group { .. } => return None,
    })
}

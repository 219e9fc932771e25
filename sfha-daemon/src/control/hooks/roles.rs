//! The role of this node for each VIP and service, for hooks that follow it.

use std::collections::BTreeMap;
use std::sync::Arc;

use sfha_core::ClusterState;
use sfha_proto::history::{EventKind, HistoryEvent};
use sfha_proto::status::{ClusterStatus, Phase, ServiceState, VipState};

use super::Message;

/// Role by resource.
pub(super) type RolesByName = BTreeMap<String, Role>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// The resource is active here.
    Primary,
    /// It is, or should be, on another node.
    Backup,
    /// This node may have nothing: it has no quorum, or its daemon stops.
    Stopped,
}

impl Role {
    fn name(self) -> &'static str {
        match self {
            Self::Primary => "primary",
            Self::Backup => "backup",
            Self::Stopped => "stopped",
        }
    }

    /// As keepalived names it.
    fn vrrp_state(self) -> &'static str {
        match self {
            Self::Primary => "MASTER",
            Self::Backup => "BACKUP",
            Self::Stopped => "FAULT",
        }
    }
}

#[derive(Debug, Clone, Default)]
pub(super) struct Roles {
    now: RolesByName,
    cluster: String,
    node: String,
    priority: u32,
}

impl Roles {
    pub fn follow(&mut self, status: &ClusterStatus, state: &ClusterState) {
        (self.cluster, self.node) = (status.cluster.clone(), status.node.clone());
        self.priority =
            state.nodes.values().find(|node| node.name == status.node).map_or(0, |node| node.priority);
        match status.phase {
            Phase::Operational => self.now = in_group(status),
            Phase::Inquorate => {
                self.now = in_group(status).into_keys().map(|name| (name, Role::Stopped)).collect()
            }
            Phase::Disconnected | Phase::Leaving | Phase::Unconfigured => self.stop(),
            // What it has is about to be agreed on.
            Phase::Synchronising => {}
        }
    }

    /// Only for resources that have a role. After the daemon has started, none has.
    pub fn stop(&mut self) {
        self.now.values_mut().for_each(|role| *role = Role::Stopped);
    }

    /// The changes since `sent`, which is brought up to date.
    pub fn changes(&self, sent: &mut RolesByName) -> Vec<Message> {
        let changed = self.now.iter().filter(|(name, role)| sent.get(*name) != Some(*role));
        let changes = changed.map(|(name, role)| self.message(name, *role)).collect();
        sent.clone_from(&self.now);
        changes
    }

    fn message(&self, name: &str, role: Role) -> Message {
        let time = jiff::Timestamp::now().round(jiff::Unit::Millisecond).unwrap_or_default().to_string();
        let event = HistoryEvent {
            node: Some(self.node.clone()),
            resource: Some(name.to_owned()),
            to: Some(role.name().to_owned()),
            ..HistoryEvent::new(0, time, EventKind::RoleChanged, self.node.clone())
        };
        let arguments = ["INSTANCE", name, role.vrrp_state(), &self.priority.to_string()].map(str::to_owned);
        Message { event: Arc::new(event), cluster: self.cluster.clone(), arguments: arguments.to_vec() }
    }
}

fn in_group(status: &ClusterStatus) -> RolesByName {
    let me = Some(&status.node);
    let role = |active: bool, holder: Option<&String>| {
        if active && holder == me { Role::Primary } else { Role::Backup }
    };
    let active = |state| matches!(state, VipState::Active | VipState::Conflict);
    let vips = status.vips.iter().map(|vip| (vip.name.clone(), role(active(vip.state), vip.holder.as_ref())));
    let services = status.services.iter().map(|service| {
        (service.name.clone(), role(service.state == ServiceState::Active, service.holder.as_ref()))
    });
    vips.chain(services).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(phase: &str, holder: Option<&str>) -> ClusterStatus {
        let fixture = include_str!("../../../../sfha-tui/tests/fixtures/failing-over.json");
        let mut status: serde_json::Value = serde_json::from_str(fixture).unwrap();
        status["phase"] = phase.into();
        status["services"] = serde_json::json!([]);
        status["node"] = "node1".into();
        let vip = status["vips"][0].take();
        status["vips"] = serde_json::json!([vip]);
        status["vips"][0]["name"] = "web".into();
        status["vips"][0]["state"] = if holder.is_some() { "active" } else { "waiting" }.into();
        status["vips"][0]["holder"] = holder.into();
        serde_json::from_value(status).unwrap()
    }

    #[test]
    fn a_hook_is_told_each_role_once() {
        let node = sfha_core::state::Node::new("node1", "10.0.0.1".parse().unwrap());
        let state = ClusterState::new("prod", "lan", None, node);
        let (mut roles, mut sent) = (Roles::default(), RolesByName::new());
        let mut next = |phase: &str, holder| {
            roles.follow(&status(phase, holder), &state);
            let changes = roles.changes(&mut sent);
            assert!(changes.len() < 2);
            changes.first().map(|message| message.arguments.join(" "))
        };
        let said = |role: &str| Some(format!("INSTANCE web {role} 100"));
        assert_eq!(next("disconnected", None), None, "it has just started");
        assert_eq!(next("synchronising", None), None);
        assert_eq!(next("operational", Some("node2")), said("BACKUP"));
        assert_eq!(next("operational", Some("node2")), None);
        assert_eq!(next("operational", None), None, "no node has it yet");
        assert_eq!(next("operational", Some("node1")), said("MASTER"));
        assert_eq!(next("synchronising", None), None, "a node has joined");
        assert_eq!(next("inquorate", None), said("FAULT"));
        assert_eq!(next("leaving", None), None);
        assert_eq!(next("operational", Some("node2")), said("BACKUP"));
        assert_eq!(next("disconnected", None), said("FAULT"));
    }
}

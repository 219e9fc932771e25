//! The cluster's replicated state, which every node stores on disk.
//!
//! It changes only by [`ClusterState::apply`](crate::state::command), in the order in which CPG delivers the
//! commands, so that it is the same on all members of a quorate group.
//!
//! [`ClusterState::age`] decides which of two states is newer. A quorate group begins a new epoch after every change
//! of its membership, so that anything a minority did in the meantime is older. Within an epoch the state with more
//! commands is newer: no command is applied before the epoch's beginning is on a majority of the disks, so of two
//! epochs with the same number, begun by groups that did not know of each other, at most one has commands. Until then
//! the epoch does not make its state newer, since the nodes whose disks lack it may be the ones that continue, with a
//! lower epoch number. (In Raft's terms the number is a term, and writing it to a majority is the vote; see § 5.4 of
//! Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm".)

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use sfha_proto::compat::Release;
use sha2::{Digest, Sha256};

use crate::config::alerts::AlertSettings;
use crate::config::fencing_settings::FencingSettings;
use crate::config::provider::{Providers, Target, evicts};
use crate::config::qdevice::{DeviceCertificate, Qdevice};
use crate::config::resources::{Configured, Constraint, DEFAULT_PRIORITY, HealthCheck, Policy, Service, Vip};
use crate::ids::NodeId;
use crate::state::fencing_state::FencingState;
use crate::state::in_sync::{Record, Retired};
use crate::state::last_run::LastRun;
use crate::state::operation::Operations;
use crate::state::rotation::Rotation;
use crate::state::secrets::Secrets;
use crate::timing::{Profile, Timing};

pub mod absence;
pub mod bootstrap_secret;
pub mod command;
pub mod device;
mod docker;
pub mod fencing_command;
pub mod fencing_state;
pub mod in_sync;
pub mod last_run;
pub mod links;
pub mod mesh;
pub mod mesh_vips;
pub mod names;
pub mod operation;
pub mod own_endpoint;
pub mod rotation;
pub mod secrets;
pub mod sharing;
pub mod token;
mod witness;

pub const MAX_NODES: usize = 16;

pub const MAX_VIPS: usize = 256;

pub const MAX_INVITES: usize = 64;

/// Maximum number of WireGuard peers that are not nodes.
pub const MAX_PEERS: usize = 1024;

/// Order of states: the greater one is newer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Age {
    /// The newest epoch known to be on a majority of the disks.
    pub epoch: u64,
    /// Number of commands since that epoch began.
    pub commands: u64,
    /// The newest epoch that was begun.
    #[serde(default)]
    pub begun: u64,
    pub version: u64,
}

impl Age {
    /// Orders states like their age, with one exception. A release that is too old drops the settings that it does not
    /// know, so of two states with the same commands, the one that `is_whole` wins.
    #[must_use]
    pub fn rank(self, is_whole: bool) -> impl Ord {
        (self.epoch, self.commands, is_whole, self)
    }
}

/// An epoch whose successor, as far as a node knows, is not on a majority of the disks yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastEpoch {
    pub epoch: u64,
    /// Number of commands since it began.
    pub commands: u64,
}

/// The replicated state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterState {
    /// The format in which the last command has left this state.
    pub format: u32,
    /// Incremented when a quorate group has agreed on its state.
    pub epoch: u64,
    /// Incremented by every command.
    pub version: u64,
    /// Version at which the epoch began.
    #[serde(default)]
    pub begun: u64,
    /// The previous epoch, until the current one is known to be on a majority of the disks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_epoch: Option<LastEpoch>,
    pub cluster: String,
    /// `None` for a cluster on the LAN.
    pub mesh: Option<MeshSettings>,
    pub corosync: CorosyncSettings,
    pub next_node_id: NodeId,
    pub nodes: BTreeMap<NodeId, Node>,
    pub vips: BTreeMap<String, Vip>,
    pub invites: BTreeMap<String, Invite>,
    /// While on, the cluster neither moves nor restarts anything.
    pub maintenance: bool,
    /// When maintenance ends automatically, in seconds since 1970.
    #[serde(default)]
    pub maintenance_until: Option<i64>,
    /// Resources that are in maintenance on their own.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub maintained: BTreeSet<String>,
    /// Services that an operator has stopped.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub stopped: BTreeSet<String>,
    /// WireGuard peers that are not nodes, by name.
    #[serde(default)]
    pub peers: BTreeMap<String, ExtraPeer>,
    /// Seconds after which an absent node is removed; `None`: never.
    #[serde(default)]
    pub auto_remove_after_s: Option<u64>,
    /// The MTU that an operator has set for all nodes. Until then, each has the one in its `mesh.yml`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mesh_mtu: Option<u32>,
    /// Absent nodes, and since when (seconds since 1970); maintained only while automatic removal is on.
    #[serde(default)]
    pub away: BTreeMap<NodeId, i64>,
    /// Nodes that were removed, but are still in Corosync's configuration.
    #[serde(default)]
    pub removing: BTreeSet<NodeId>,
    #[serde(default)]
    pub policy: Policy,
    #[serde(default)]
    pub services: BTreeMap<String, Service>,
    #[serde(default)]
    pub checks: BTreeMap<String, HealthCheck>,
    #[serde(default)]
    pub constraints: Vec<Constraint>,
    /// Incremented by every change of the configured resources and settings.
    #[serde(default)]
    pub revision: u64,
    #[serde(default, skip_serializing_if = "FencingSettings::is_default")]
    pub stonith: FencingSettings,
    #[serde(default, skip_serializing_if = "FencingState::is_default")]
    pub fencing: FencingState,
    #[serde(default, skip_serializing_if = "Providers::is_empty")]
    pub providers: Providers,
    #[serde(default, skip_serializing_if = "AlertSettings::is_default")]
    pub alerts: AlertSettings,
    /// By service.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub last_runs: BTreeMap<String, LastRun>,
    /// By replicated service.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub copies: BTreeMap<String, Record>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub retired: BTreeMap<String, Retired>,
    /// For each removed service: the node that was its last primary, and so has its newest data.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub last_primaries: BTreeMap<String, NodeId>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub operations: Operations,
    #[serde(default, skip_serializing_if = "Secrets::is_default")]
    pub secrets: Secrets,
    /// Nodes keep the cluster's [`names`] in `/etc/hosts`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hosts: bool,
}

/// A WireGuard peer that is not a node: an administrator's laptop, a monitoring host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExtraPeer {
    pub address: IpAddr,
    /// Base64.
    pub public_key: String,
    /// `HOST:PORT`; `None`: the peer connects to the nodes.
    pub endpoint: Option<String>,
}

/// Mesh settings that are common to all nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MeshSettings {
    /// The network from which nodes get their addresses.
    pub network: IpNet,
    /// Default UDP port of the nodes.
    pub port: u16,
    /// MTU of `wg-sfha`, in bytes.
    pub mtu: u32,
    /// Corosync's links; the index is the link number.
    #[serde(default = "crate::state::links::mesh_only")]
    pub links: Vec<crate::state::links::Link>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CorosyncSettings {
    /// `metal`, `fast`, `lan` or `wan`.
    pub profile: String,
    /// An operator has named the default profile, so no join changes it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_profile_pinned: bool,
    /// `config_version` of `corosync.conf`: incremented by every change of its node list and of the quorum device.
    pub config_version: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub qdevice: Option<Qdevice>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<DeviceCertificate>,
    /// Nodes whose corosync-qdevice(8) may still use the previous quorum device. No node uses the new one before this
    /// is empty.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub old_device: BTreeSet<NodeId>,
}

impl CorosyncSettings {
    fn new(profile: &str) -> Self {
        let (qdevice, certificate, old_device) = (None, None, BTreeSet::new());
        Self {
            profile: profile.to_owned(),
            is_profile_pinned: false,
            config_version: 1,
            qdevice,
            certificate,
            old_device,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    pub name: String,
    /// Address on Corosync's link 0.
    pub address: IpAddr,
    /// Base64. In a mesh the WireGuard public key; otherwise the key that authenticates the node to the others.
    pub public_key: Option<String>,
    /// `HOST:PORT`; `None`: the node connects to the others.
    pub endpoint: Option<String>,
    /// A node in standby runs no resources.
    pub standby: bool,
    /// Further keys during a key rotation.
    #[serde(default, skip_serializing_if = "Rotation::is_none")]
    pub rotation: Rotation,
    /// Address on Corosync's LAN link, if the cluster has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lan_address: Option<IpAddr>,
    /// Nodes with a higher priority are preferred.
    #[serde(default = "crate::state::default_priority")]
    pub priority: u32,
    /// Nodes of one site may be lost together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// The node is a witness: it votes and relays, but gets no resource and no copy.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub witness: bool,
}

impl Node {
    /// All addresses that the cluster knows it by.
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> + use<> {
        let endpoint = self.endpoint.as_ref().and_then(|it| it.parse::<std::net::SocketAddr>().ok());
        [Some(self.address), self.lan_address, endpoint.map(|it| it.ip())].into_iter().flatten()
    }

    /// A node with default settings, without key and endpoint.
    pub fn new(name: impl Into<String>, address: IpAddr) -> Self {
        Self {
            name: name.into(),
            address,
            public_key: None,
            endpoint: None,
            standby: false,
            rotation: Rotation::default(),
            lan_address: None,
            priority: DEFAULT_PRIORITY,
            site: None,
            witness: false,
        }
    }
}

/// Default for state files written before nodes had a priority.
#[must_use]
pub fn default_priority() -> u32 {
    DEFAULT_PRIORITY
}

/// An invitation to join the cluster, for which a token was created.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invite {
    /// Public half of the token's one-time key, base64.
    pub public_key: String,
    /// Address reserved for the new node; `None` on a LAN, where the node has one already.
    #[serde(default)]
    pub ip: Option<IpAddr>,
    /// Expiry, in seconds since 1970.
    pub expires: i64,
    /// `HOST:PORT` at which the members call the new node until it is admitted.
    /// If absent, the new node calls the members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// The node that has made the token.
    pub initiator: NodeId,
    pub redeemed: Option<Redeemed>,
    /// The new node has become a member: the one-time key is no longer accepted.
    pub closed: bool,
}

/// The node that joined with an invite.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Redeemed {
    pub node: NodeId,
    /// The node's own public key, base64.
    pub public_key: String,
}

impl ClusterState {
    /// A cluster of one node, with id 1.
    #[must_use]
    pub fn new(cluster: &str, profile: &str, mesh: Option<MeshSettings>, first: Node) -> Self {
        Self {
            format: Release::PREVIOUS.format(),
            epoch: 0,
            version: 1,
            begun: 1,
            last_epoch: None,
            cluster: cluster.to_owned(),
            mesh,
            corosync: CorosyncSettings::new(profile),
            next_node_id: 2,
            nodes: BTreeMap::from([(1, first)]),
            vips: BTreeMap::new(),
            invites: BTreeMap::new(),
            maintenance: false,
            maintenance_until: None,
            maintained: BTreeSet::new(),
            stopped: BTreeSet::new(),
            peers: BTreeMap::new(),
            auto_remove_after_s: None,
            mesh_mtu: None,
            away: BTreeMap::new(),
            removing: BTreeSet::new(),
            policy: Policy::default(),
            services: BTreeMap::new(),
            checks: BTreeMap::new(),
            constraints: Vec::new(),
            revision: 0,
            stonith: FencingSettings::off(),
            fencing: FencingState::default(),
            providers: Providers::new(),
            alerts: AlertSettings::default(),
            last_runs: BTreeMap::new(),
            copies: BTreeMap::new(),
            retired: BTreeMap::new(),
            secrets: Secrets::default(),
            last_primaries: BTreeMap::new(),
            operations: Operations::new(),
            hosts: false,
        }
    }

    #[must_use]
    pub fn configured(&self) -> Configured {
        Configured {
            policy: self.policy.clone(),
            vips: self.vips.clone(),
            services: self.services.clone(),
            checks: self.checks.clone(),
            constraints: self.constraints.clone(),
            stonith: self.stonith.clone(),
            providers: self.providers.clone(),
            alerts: self.alerts.clone(),
            qdevice: self.corosync.qdevice.clone(),
            certificate: None,
        }
    }

    /// How a node calls the provider of a VIP; `None` if the VIP has none.
    #[must_use]
    pub fn target(&self, vip: &Vip, node: NodeId) -> Option<Target> {
        vip.via.has_provider().then(|| {
            let provider = self.providers.get(&vip.via).cloned().unwrap_or_default();
            let vips = self.vips.values().filter(|other| other.via == vip.via);
            let (address, node) = (vip.address.addr(), self.node_name(node));
            let mut target =
                Target::new(vip.via, address, &vip.via_options, &provider, &node, vips.clone().count());
            if evicts(vip.via, &target.options) {
                target.rivals = vips.map(|other| other.address.addr()).collect();
            }
            target
        })
    }

    /// All rules for the placement and the start order: the constraints, and what services go with. Groups are replaced
    /// by rules for two resources each.
    #[must_use]
    pub fn rules(&self) -> Vec<Constraint> {
        let ties = self.services.iter().flat_map(|(name, service)| service.ties(name));
        self.constraints.iter().cloned().chain(ties).flat_map(|constraint| constraint.in_pairs()).collect()
    }

    #[must_use]
    pub fn age(&self) -> Age {
        let LastEpoch { epoch, commands } = self.agreed_epoch();
        Age { epoch, commands, begun: self.epoch, version: self.version }
    }

    /// Of two states, the one with the higher rank replaces the other.
    #[must_use]
    pub fn rank(&self) -> impl Ord + use<> {
        self.age().rank(!Release::of_format(self.format).is_too_old())
    }

    fn agreed_epoch(&self) -> LastEpoch {
        let commands = self.version.saturating_sub(self.begun);
        self.last_epoch.unwrap_or(LastEpoch { epoch: self.epoch, commands })
    }

    /// Records that an epoch with this number exists somewhere, so that the next one gets a higher number.
    pub fn raise_epoch(&mut self, epoch: u64) {
        if epoch > self.epoch {
            self.last_epoch = Some(self.agreed_epoch());
            (self.epoch, self.begun) = (epoch, self.version);
        }
    }

    /// Records that the epoch's beginning is on a majority of the disks. Returns whether this was unknown.
    pub fn keep_epoch(&mut self) -> bool {
        self.last_epoch.take().is_some()
    }

    fn vips_with(&self, ip: IpAddr) -> impl Iterator<Item = &Vip> {
        self.vips.values().filter(move |vip| vip.address.addr() == ip)
    }

    /// Whether another VIP has the same link-local address.
    fn is_on_several_links(&self, vip: &Vip) -> bool {
        vip.link().is_some() && self.vips_with(vip.address.addr()).count() > 1
    }

    /// First 16 hexadecimal digits of the SHA-256 of the state as JSON.
    #[must_use]
    pub fn hash(&self) -> String {
        let text = serde_json::to_vec(self).unwrap_or_default();
        Sha256::digest(&text).iter().take(8).map(|byte| format!("{byte:02x}")).collect()
    }

    #[must_use]
    pub fn node_id(&self, name: &str) -> Option<NodeId> {
        self.nodes.iter().find(|(_, node)| node.name == name).map(|(id, _)| *id)
    }

    /// The times of this cluster.
    #[must_use]
    pub fn timing(&self) -> Timing {
        let profile = Profile::named(&self.corosync.profile).unwrap_or_default();
        Timing { profile, nodes: self.nodes.len(), has_device: self.corosync.qdevice.is_some() }
    }

    /// The name of a node; its id if the node is unknown.
    #[must_use]
    pub fn node_name(&self, id: NodeId) -> String {
        self.nodes.get(&id).map_or_else(|| id.to_string(), |node| node.name.clone())
    }

    #[must_use]
    pub fn is_standby(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|it| it.standby)
    }

    /// Whether a notice from that address on the LAN counts. A node that has missed a join needs those of nodes that it
    /// does not know. But a removed node still has the cluster's secret.
    #[must_use]
    pub fn may_notify(&self, ip: IpAddr) -> bool {
        let is_none_removed = (1..self.next_node_id).all(|id| self.nodes.contains_key(&id));
        is_none_removed || self.nodes.values().any(|node| node.address == ip || node.lan_address == Some(ip))
    }

    /// The lowest free address of the mesh network.
    #[must_use]
    pub fn free_address(&self) -> Option<IpAddr> {
        let mesh = self.mesh.as_ref()?;
        // A /64 is too large to search: checking one address more than can be in use is enough.
        let taken = MAX_NODES + MAX_INVITES + MAX_VIPS + MAX_PEERS;
        // In IPv6 the first address is the subnet-router anycast address (RFC 4291, § 2.6.1).
        let usable = mesh.network.hosts().filter(|ip| *ip != mesh.network.network());
        usable.take(taken + 1).find(|ip| self.address_user(*ip).is_none())
    }

    /// The user of an address: the name of a node, VIP or peer, or the id of an invite.
    #[must_use]
    pub fn address_user(&self, ip: IpAddr) -> Option<String> {
        let has = |node: &&Node| node.address == ip || node.lan_address == Some(ip);
        let node = self.nodes.values().find(has).map(|node| node.name.clone());
        let vip = self.vips.iter().find(|(_, vip)| vip.address.addr() == ip).map(|(name, _)| name.clone());
        let peer = self.peers.iter().find(|(_, peer)| peer.address == ip).map(|(name, _)| name.clone());
        node.or(vip).or(peer).or_else(|| {
            self.invites
                .iter()
                .find(|(_, invite)| invite.ip == Some(ip) && !invite.closed)
                .map(|(id, _)| id.clone())
        })
    }
}

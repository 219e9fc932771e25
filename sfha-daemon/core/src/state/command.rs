//! Commands, the only way to change the replicated state.
//!
//! [`ClusterState::apply`] is pure. Every member applies the commands in the same order; a refused command changes
//! nothing on any member.

use std::net::IpAddr;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use sfha_proto::{ErrorCode, Failure};

use crate::config::resources::{Configured, HealthCheck, Service, Vip};
use crate::config::volume::Size;
use crate::ids::NodeId;
use crate::refusal::{already, invalid, not_found};
use crate::state::fencing_command::FencingCommand;
use crate::state::in_sync::CopyCommand;
use crate::state::last_run::LastRun;
use crate::state::operation::Change;
use crate::state::secrets::SecretCommand;
use crate::state::{ClusterState, MAX_VIPS, Node};
use crate::timing::Profile;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "do")]
pub enum Command {
    /// A quorate group has agreed on its state. Changes made elsewhere without quorum are older from then on.
    BeginEpoch {
        /// The epoch that ends; any other is refused, so that two concurrent commands begin one epoch.
        after: u64,
    },
    /// Creates an invite and reserves its address.
    AddInvite {
        id: String,
        /// Public half of the one-time key, base64.
        public_key: String,
        /// If absent: the next free address of the mesh or, on a LAN, the address that the new node has.
        ip: Option<IpAddr>,
        /// Expiry, in seconds since 1970.
        expires: i64,
        /// `HOST:PORT` at which the members call the new node.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        endpoint: Option<String>,
        /// The node that makes the token.
        initiator: NodeId,
    },
    /// Deletes an unused invite.
    RevokeInvite {
        id: String,
    },
    /// Deletes the invites that have expired.
    ExpireInvites {
        /// Seconds since 1970.
        now: i64,
    },
    /// Adds a node that joins with an invite.
    AddNode {
        invite: String,
        name: String,
        /// Base64.
        public_key: String,
        endpoint: Option<String>,
        #[serde(default)]
        lan_address: Option<IpAddr>,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        witness: bool,
        /// Seconds since 1970.
        now: i64,
    },
    /// The node that joined with the invite is a member: the one-time key is no longer accepted.
    CloseInvite {
        id: String,
    },
    SetEndpoint {
        node: NodeId,
        /// `HOST:PORT`.
        endpoint: Option<String>,
    },
    AddVip {
        name: String,
        address: IpNet,
        interface: Option<String>,
    },
    RemoveVip {
        name: String,
    },
    /// Replaces the whole cluster-wide configuration.
    Configure {
        /// The revision that is replaced; refused if it has changed in the meantime.
        revision: u64,
        configured: Box<Configured>,
    },
    AddService {
        name: String,
        service: Box<Service>,
        /// Its own health check, which gets its name.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        check: Option<Box<HealthCheck>>,
    },
    RemoveService {
        name: String,
    },
    GrowVolume {
        name: String,
        size: Size,
    },
    SetPriority {
        node: NodeId,
        priority: u32,
    },
    SetSite {
        node: NodeId,
        site: Option<String>,
    },
    SetWitness {
        node: NodeId,
        witness: bool,
    },
    /// Changes the timeouts of failure detection.
    SetProfile {
        profile: String,
    },
    /// Keeps joins from changing the profile, or allows it again.
    PinProfile {
        on: bool,
    },
    SetStandby {
        node: NodeId,
        standby: bool,
    },
    /// Step 1 of a key rotation: a node has created a new key, which the others store. The four commands take keys in
    /// base64.
    PrepareKey {
        node: NodeId,
        public_key: String,
    },
    /// Step 2: every node has the new key on disk.
    ConfirmKey {
        node: NodeId,
        public_key: String,
    },
    /// Step 3: the node starts to use the new key.
    CommitKey {
        node: NodeId,
        public_key: String,
    },
    /// Step 4: the old key, named here, is deleted.
    CleanupKey {
        node: NodeId,
        public_key: String,
    },
    SetMaintenance {
        on: bool,
        /// When maintenance ends automatically, in seconds since 1970.
        #[serde(default)]
        until: Option<i64>,
    },
    /// Ends maintenance automatically.
    EndMaintenance {
        /// The scheduled end; refused if it has been changed in the meantime.
        until: i64,
    },
    /// Begins or ends the maintenance of one resource.
    SetMaintained {
        name: String,
        on: bool,
    },
    /// Stops a service until an operator starts it again, or does that.
    SetStopped {
        name: String,
        stopped: bool,
    },
    /// Removes a node permanently. Its id is never reused; its name and address can be.
    RemoveNode {
        node: NodeId,
    },
    /// Corosync has removed the nodes in `removing` from its configuration.
    RemovalTold,
    /// Adds a WireGuard peer that is not a node.
    AddPeer {
        name: String,
        address: IpAddr,
        /// Base64.
        public_key: String,
        /// `HOST:PORT`.
        endpoint: Option<String>,
    },
    RemovePeer {
        name: String,
    },
    /// Sets the MTU of the mesh on all nodes.
    SetMtu {
        mtu: u32,
    },
    /// Sets when absent nodes are removed automatically.
    SetAutoRemove {
        /// Seconds of absence; `None`: never.
        after_s: Option<u64>,
    },
    /// Records that a node is absent or has returned.
    MarkAway {
        node: NodeId,
        /// Seconds since 1970; `None`: it has returned.
        since: Option<i64>,
    },
    /// The node's corosync-qdevice(8) has ended, and will not use the previous quorum device again.
    LeaveOldDevice {
        node: NodeId,
        /// The version that brought the new device; refused if there is a newer one.
        config_version: u64,
    },
    /// The holder of a service with two roles is about to start it, or finds other nodes behind.
    RecordRun {
        service: String,
        run: LastRun,
    },
    /// Changes the record of a replicated service.
    Copies {
        service: String,
        command: CopyCommand,
    },
    Operation {
        change: Box<Change>,
    },
    /// Several changes of operations. Either all of them take effect, or none does.
    Operations {
        changes: Vec<Change>,
    },
    /// A step of the renewal of the cluster's secret.
    Secret {
        command: SecretCommand,
    },
    SetHosts {
        on: bool,
    },
    /// A step of a node's fencing.
    Fencing {
        command: Box<FencingCommand>,
    },
}

impl ClusterState {
    /// Applies one command.
    ///
    /// # Errors
    /// The command is refused, and the state unchanged.
    pub fn apply(&mut self, command: &Command) -> Result<(), Failure> {
        self.carry_out(command)?;
        if !matches!(command, Command::BeginEpoch { .. }) {
            self.keep_epoch();
        }
        self.tidy_last_runs();
        self.tidy_copies();
        self.tidy_suspensions();
        self.format = self.needed_release().format();
        self.version += 1;
        Ok(())
    }

    pub(super) fn carry_out(&mut self, command: &Command) -> Result<(), Failure> {
        match command {
            Command::BeginEpoch { after } => self.begin_epoch(*after)?,
            Command::AddInvite { id, public_key, ip, expires, endpoint, initiator } => {
                self.add_invite(id, public_key, *ip, *expires, endpoint.clone(), *initiator)?;
            }
            Command::RevokeInvite { id } => self.revoke_invite(id)?,
            Command::ExpireInvites { now } => self.expire_invites(*now)?,
            Command::AddNode { invite, name, public_key, endpoint, lan_address, witness, now } => {
                self.add_node(invite, name, public_key, endpoint.as_deref(), *lan_address, *now)?;
                self.node_mut(self.next_node_id - 1)?.witness = *witness;
            }
            Command::CloseInvite { id } => self.close_invite(id)?,
            Command::SetEndpoint { node, endpoint } => {
                change(&mut self.node_mut(*node)?.endpoint, endpoint, "endpoint")?;
            }
            Command::AddVip { name, address, interface } => {
                self.add_vip(name, *address, interface.as_deref())?;
                self.revision += 1;
            }
            Command::RemoveVip { name } => self.remove_vip(name)?,
            Command::Configure { revision, configured } => self.configure(*revision, configured)?,
            Command::AddService { name, service, check } => {
                let mut next = self.clone();
                next.add_service(name, service)?;
                next.check_nodes(&service.prefer, &service.only, &[])?;
                next.add_own_check(name, check.as_deref())?;
                next.adopt_copies(self, true)?;
                // A constraint that an old state contains need not pass.
                if !service.with.is_empty() {
                    next.check_constraints()?;
                }
                next.revision += 1;
                *self = next;
            }
            Command::RemoveService { name } => self.remove_service(name)?,
            Command::GrowVolume { name, size } => self.grow_volume(name, *size)?,
            Command::SetPriority { node, priority } => {
                change(&mut self.node_mut(*node)?.priority, priority, "priority")?;
            }
            Command::SetSite { node, site } => self.set_site(*node, site.as_deref())?,
            Command::SetWitness { node, witness } => self.set_witness(*node, *witness)?,
            Command::SetProfile { profile } => self.set_profile(profile)?,
            Command::PinProfile { on } => change(&mut self.corosync.is_profile_pinned, on, "profile")?,
            Command::SetStandby { node, standby } => {
                change(&mut self.node_mut(*node)?.standby, standby, "standby")?;
            }
            Command::PrepareKey { node, public_key } => self.prepare_key(*node, public_key)?,
            Command::ConfirmKey { node, public_key } => self.confirm_key(*node, public_key)?,
            Command::CommitKey { node, public_key } => self.commit_key(*node, public_key)?,
            Command::CleanupKey { node, public_key } => self.cleanup_key(*node, public_key)?,
            Command::SetMaintenance { on, until } => self.set_maintenance(*on, until.filter(|_| *on))?,
            Command::EndMaintenance { until } => {
                if self.maintenance_until != Some(*until) {
                    return Err(already("maintenance"));
                }
                self.set_maintenance(false, None)?;
            }
            Command::SetMaintained { name, on } => self.set_maintained(name, *on)?,
            Command::SetStopped { name, stopped } => self.set_stopped(name, *stopped)?,
            Command::RemoveNode { node } => self.remove_node(*node)?,
            Command::RemovalTold if self.removing.is_empty() => return Err(already("told")),
            Command::RemovalTold => self.removing.clear(),
            Command::AddPeer { name, address, public_key, endpoint } => {
                self.add_peer(name, *address, public_key, endpoint.as_deref())?;
            }
            Command::RemovePeer { name } => {
                self.peers.remove(name).ok_or_else(|| not_found("peer", name))?;
            }
            Command::SetMtu { mtu } => self.set_mtu(*mtu)?,
            Command::SetAutoRemove { after_s } => self.set_auto_remove(*after_s)?,
            Command::MarkAway { node, since } => self.mark_away(*node, *since)?,
            Command::LeaveOldDevice { node, config_version } => {
                self.leave_old_device(*node, *config_version)?;
            }
            Command::RecordRun { service, run } => self.record_run(service, run)?,
            Command::Copies { service, command } => self.change_copies(service, command)?,
            Command::Operation { change } => self.change_operation(change)?,
            Command::Operations { changes } => self.change_operations(changes)?,
            Command::Secret { command } => self.change_secret(command)?,
            Command::SetHosts { on } => change(&mut self.hosts, on, "hosts")?,
            Command::Fencing { command } => {
                self.node_mut(command.node())?;
                self.fencing.apply(command)?;
            }
        }
        Ok(())
    }

    /// The state that a command would lead to.
    ///
    /// # Errors
    /// The command would be refused.
    pub fn after(&self, command: &Command) -> Result<Self, Failure> {
        let mut next = self.clone();
        next.apply(command).map(|()| next)
    }

    fn set_mtu(&mut self, mtu: u32) -> Result<(), Failure> {
        self.mesh.as_ref().ok_or_else(|| not_found("mesh", "mesh"))?;
        if !super::mesh::MTU.contains(&mtu) {
            return Err(invalid("mtu", &mtu.to_string(), "mtu"));
        }
        change(&mut self.mesh_mtu, &Some(mtu), "mtu")
    }

    fn begin_epoch(&mut self, after: u64) -> Result<(), Failure> {
        if after != self.epoch {
            return Err(already("epoch"));
        }
        self.raise_epoch(self.epoch + 1);
        self.begun = self.version + 1;
        Ok(())
    }

    fn set_maintenance(&mut self, on: bool, until: Option<i64>) -> Result<(), Failure> {
        if (self.maintenance, self.maintenance_until) == (on, until) {
            return Err(already("maintenance"));
        }
        (self.maintenance, self.maintenance_until) = (on, until);
        Ok(())
    }

    fn set_site(&mut self, node: NodeId, site: Option<&str>) -> Result<(), Failure> {
        site.map_or(Ok(()), |site| check_name("site", site))?;
        change(&mut self.node_mut(node)?.site, &site.map(str::to_owned), "site")?;
        self.revision += 1;
        Ok(())
    }

    fn set_profile(&mut self, profile: &String) -> Result<(), Failure> {
        if Profile::named(profile).is_none() {
            return Err(invalid("profile", profile, "profile"));
        }
        // corosync-qdevice(8) keeps the timeouts that it started with.
        if self.corosync.qdevice.is_some() && *profile != self.corosync.profile {
            return Err(invalid("profile", profile, "has-qdevice"));
        }
        change(&mut self.corosync.profile, profile, "profile")?;
        self.corosync.is_profile_pinned = false;
        self.corosync.config_version += 1;
        Ok(())
    }

    fn node_mut(&mut self, id: NodeId) -> Result<&mut Node, Failure> {
        self.nodes.get_mut(&id).ok_or_else(|| not_found("node", &id.to_string()))
    }

    fn add_vip(&mut self, name: &str, address: IpNet, interface: Option<&str>) -> Result<(), Failure> {
        check_name("name", name)?;
        if let Some(interface) = interface {
            check_interface(interface)?;
        }
        let ip = address.addr();
        if ip.is_unspecified() || ip.is_multicast() || ip.is_loopback() {
            return Err(invalid("address", &address.to_string(), "not-a-host-address"));
        }
        if let IpNet::V4(net) = address
            && net.prefix_len() < 31
            && (net.addr() == net.network() || net.addr() == net.broadcast())
        {
            return Err(invalid("address", &address.to_string(), "network-address"));
        }
        let taken = |by: &str, what: &str| {
            Failure::new(ErrorCode::AlreadyExists).with("kind", what).with("name", name).with("by", by)
        };
        if self.vips.contains_key(name) {
            return Err(taken(name, "vip"));
        }
        let new = Vip { interface: interface.map(str::to_owned), ..Vip::new(address) };
        if let Some((other, _)) = self.vips.iter().find(|(_, vip)| vip.collides_with(&new)) {
            return Err(taken(other, "address"));
        }
        // A VIP that has the address is on another link, and has passed this check.
        if let Some(by) = self.address_user(ip).filter(|_| self.vips_with(ip).next().is_none()) {
            return Err(taken(&by, "address"));
        }
        let interface = crate::state::mesh_vips::interface_of(self, address, interface)?;
        if self.vips.len() >= MAX_VIPS {
            return Err(invalid("name", name, "too-many"));
        }
        self.vips.insert(name.to_owned(), Vip { interface, ..Vip::new(address) });
        Ok(())
    }

    fn remove_vip(&mut self, name: &str) -> Result<(), Failure> {
        self.check_unneeded(name)?;
        self.vips.remove(name).ok_or_else(|| not_found("vip", name))?;
        self.checks.retain(|_, check| check.vip.as_deref() != Some(name));
        self.remove_constraints_of(name);
        self.revision += 1;
        Ok(())
    }
}

/// Sets a field; refused if it has that value already.
fn change<T: Clone + PartialEq>(field: &mut T, value: &T, what: &str) -> Result<(), Failure> {
    if field == value {
        return Err(already(what));
    }
    field.clone_from(value);
    Ok(())
}

/// Checks the name of a cluster, node or resource: 1 to 63 letters, digits, `-`, `_` and `.`, of which the first is a
/// letter or digit. Such names are valid in `corosync.conf`, as file names and as labels.
///
/// # Errors
/// `invalid-parameter`, for `parameter`.
pub fn check_name(parameter: &str, name: &str) -> Result<(), Failure> {
    let fits = (1..=63).contains(&name.len())
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    if fits { Ok(()) } else { Err(invalid(parameter, name, "name")) }
}

/// An interface's name without the interface below it, which `ip link` adds to some: `eth0@if5`.
#[must_use]
pub fn bare_interface(text: &str) -> &str {
    text.split_once('@').map_or(text, |(name, _)| name)
}

/// Checks the name of a network interface (at most 15 bytes: `IFNAMSIZ`, netdevice(7)).
///
/// # Errors
/// `invalid-parameter`.
pub fn check_interface(name: &str) -> Result<(), Failure> {
    let fits = (1..=15).contains(&name.len())
        && name != "."
        && name != ".."
        && name.chars().all(|c| c.is_ascii_graphic() && c != '/' && c != ':');
    if fits { Ok(()) } else { Err(invalid("interface", name, "interface")) }
}

/// `seconds` since 1970 as RFC 3339 in UTC.
#[must_use]
pub fn rfc3339(seconds: i64) -> String {
    jiff::Timestamp::from_second(seconds).map_or_else(|_| seconds.to_string(), |time| time.to_string())
}

mod admission;
mod configure;
mod members;
mod suspend;
mod validate;

pub use validate::{contradiction, is_gateway};

#[cfg(test)]
mod tests;

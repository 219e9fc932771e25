//! Requests, responses and notifications with their parameters and results.

mod line;
mod request;

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::code::codes;
use crate::settings::ServiceSettings;

pub use crate::mesh::RotateStep;
pub use line::{Greeting, Notification, NotificationKind, Outcome, Response, Right, ServerLine};
pub use request::{Params, Request, RequestLine, method};

/// Progress of a long request, sent before its response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// Id of the request.
    pub id: u64,
    /// The step that has begun.
    pub step: Step,
    /// Name of the node the step runs on; default: the node that serves the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// Milliseconds since the request.
    pub elapsed_ms: u64,
}

/// Steps of `init` and `join` in their order, then those of `mesh.rotate-keys`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Step {
    /// Checking the requirements.
    Checking,
    /// Generating this node's key pair.
    Keys,
    /// Setting up `wg-sfha`.
    Interface,
    /// Connecting to the initiator through the tunnel.
    Contacting,
    /// Requesting admission; every member must agree.
    Admission,
    /// Writing configuration and state.
    Files,
    /// Starting Corosync.
    Corosync,
    /// Waiting for membership, quorum and the replicated state.
    Membership,
    /// Generating a new key and distributing its public key to every node.
    KeyPrepare,
    /// Switching to the new key.
    KeyCommit,
    /// Removing the old key from every node.
    KeyCleanup,
    /// A step of a newer daemon.
    #[serde(other)]
    Other,
}

/// One line of the daemon's log, for the console.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogLine {
    /// RFC 3339, with milliseconds.
    pub time: String,
    pub level: LogLevel,
    /// Module that wrote it.
    pub target: String,
    /// Message and fields.
    pub message: String,
}

codes! {
    /// Severity of a line of the log.
    LogLevel {
        Error = "ERROR",
        Warn = "WARN",
        Info = "INFO",
        Debug = "DEBUG",
        Trace = "TRACE",
    }
}

/// What a client can subscribe to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Topic {
    /// The complete status, at once and after every change.
    Status,
    /// Lines of the daemon's log.
    Log,
    /// Events of the history.
    History,
    /// A topic of a newer client.
    #[serde(other)]
    Other,
}

/// Parameters of `subscribe`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SubscribeParams {
    /// Default: `status` and `log`.
    pub topics: Option<Vec<Topic>>,
    /// `history` starts after the event with this id; default: with the next new event.
    pub after: Option<u64>,
}

/// Parameters of `init`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InitParams {
    /// Name of the cluster.
    pub cluster: String,
    /// Name of this node; default: its host name.
    #[serde(default)]
    pub name: Option<String>,
    /// Settings of the mesh; without them the cluster uses the LAN.
    #[serde(default)]
    pub mesh: Option<InitMesh>,
    /// Corosync profile: `metal`, `fast`, `lan` or `wan`. Default: `lan`, until a distant node joins.
    #[serde(default)]
    pub profile: Option<String>,
    /// Replaces a `corosync.conf` that sfha did not write, after a backup.
    #[serde(default)]
    pub force: bool,
}

/// The mesh in [`InitParams`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InitMesh {
    /// Mesh address of this node with its prefix length: `10.100.0.1/24`.
    pub ip: String,
    /// UDP port; default: 51820.
    #[serde(default)]
    pub port: Option<u16>,
    /// `HOST[:PORT]` at which other nodes reach this node; detected by default.
    #[serde(default)]
    pub endpoint: Option<String>,
    /// MTU of `wg-sfha`; derived from the underlying network by default.
    #[serde(default)]
    pub mtu: Option<u32>,
    /// Corosync links: `mesh` (default), or `mesh` and `lan`.
    #[serde(default)]
    pub links: Option<Vec<String>>,
    /// Address of this node on the LAN link; detected by default.
    #[serde(default)]
    pub lan_ip: Option<String>,
}

/// Result of `init`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Initialised {
    /// The first join token; `null` if no endpoint of this node is reachable for other nodes.
    pub token: Option<crate::mesh::TokenMade>,
    /// Name of the cluster.
    pub cluster: String,
    /// Name of this node.
    pub node: String,
}

/// Parameters of `join`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinParams {
    /// The join token.
    pub token: String,
    /// Name of this node; default: its host name.
    #[serde(default)]
    pub name: Option<String>,
    /// `HOST[:PORT]` at which other nodes reach this node; detected by the initiator by default.
    #[serde(default)]
    pub endpoint: Option<String>,
    /// Address of this node on the LAN link, if the cluster has one; detected by default.
    #[serde(default)]
    pub lan_ip: Option<String>,
    /// Timeout of the whole join, in milliseconds.
    #[serde(default)]
    pub timeout_ms: Option<u64>,
    /// Replaces a `corosync.conf` that sfha did not write, after a backup.
    #[serde(default)]
    pub force: bool,
    /// Whether this node joins as a witness, which only votes and relays.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub witness: bool,
}

impl std::fmt::Debug for JoinParams {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("JoinParams").field("token", &"…").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Parameters of `mesh.token`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TokenParams {
    /// Validity of the token, in seconds; default: 3600.
    pub expires_s: Option<u64>,
    /// Mesh address of the joining node; default: the next free one.
    pub ip: Option<String>,
    /// `HOST[:PORT]` at which the members call the joining node. By default, the joining node calls the members.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
}

/// Parameters of `mesh.rotate-keys`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RotateParams {
    /// Run only this step; default: all remaining steps.
    pub step: Option<RotateStep>,
    /// Name of the node; default: the node that serves the request.
    pub node: Option<String>,
    /// Rotate the keys of every node, one after the other.
    pub all: bool,
}

/// Result of `mesh.rotate-keys`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RotateDone {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// The nodes in the order of their rotation.
    pub nodes: Vec<RotatedNode>,
}

/// One node of [`RotateDone`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RotatedNode {
    /// Its name.
    pub node: String,
    /// Its new public key, base64.
    pub public_key: String,
    /// Duration, in milliseconds.
    pub elapsed_ms: u64,
}

/// Parameters of requests about one object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameParams {
    /// Its name or id.
    pub name: String,
}

/// Parameters of `node.remove`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeRemoveParams {
    pub name: String,
    /// Removes a running node at once, without waiting for its services and their last writes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub force: bool,
}

/// Parameters of `node.set-site`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteParams {
    pub node: String,
    /// `null` removes its site.
    pub site: Option<String>,
}

/// Parameters of `node.set-witness`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WitnessParams {
    pub node: String,
    pub witness: bool,
}

/// Parameters of `leave` and `mesh.down`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ForceParams {
    /// Skips the checks; see [`Request::Leave`] and [`Request::MeshDown`].
    pub force: bool,
}

/// Parameters of `mesh.add-peer`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerAddParams {
    /// Name of the peer.
    pub name: String,
    /// Its address in the mesh.
    pub ip: String,
    /// Its public key, base64.
    pub public_key: String,
    /// `HOST[:PORT]` at which it is reachable; without it only the peer can open the connection.
    #[serde(default)]
    pub endpoint: Option<String>,
}

/// Parameters of `mesh.auto-remove`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AutoRemoveParams {
    /// Seconds a node may be offline before it is removed; default: never.
    #[serde(default)]
    pub after_s: Option<u64>,
}

/// Parameters of `mesh.set-endpoint`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndpointParams {
    /// `HOST[:PORT]`
    pub endpoint: String,
    /// The node whose endpoint is set; default: this node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
}

/// Parameters of `mesh.hosts`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostsParams {
    pub on: bool,
}

/// Result of `rotate-secrets`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SecretsRotated {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// Nodes that are offline. They get the new secrets when they are back.
    pub away: Vec<String>,
    /// Credentials that a node has, and that only their issuer can renew.
    pub not_renewed: Vec<Credentials>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Credentials {
    Fencing,
    Providers,
    Qdevice,
}

/// Parameters of `mesh.set-mtu`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MtuParams {
    /// In bytes.
    pub mtu: u32,
}

/// Parameters of `vip.add`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VipAddParams {
    /// Name of the VIP.
    pub name: String,
    /// `ADDRESS/PREFIX`.
    pub address: String,
    /// Interface; default: the one whose network contains the address.
    #[serde(default)]
    pub interface: Option<String>,
    /// Names of the only nodes that may have it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<String>,
}

/// Parameters of `vip.announce`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct VipAnnounceParams {
    /// Names of VIPs; empty: all served VIPs.
    pub names: BTreeSet<String>,
}

/// Result of `vip.announce`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VipsAnnounced {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// Names of the announced VIPs.
    pub announced: Vec<String>,
}

/// Result of `qdevice.request`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QdeviceRequest {
    /// Name of the cluster, which the certificate has to carry.
    pub cluster: String,
    /// Certificate request: DER, base64.
    pub request: String,
}

/// Parameters of `qdevice.set`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QdeviceParams {
    /// Address or name of the machine with corosync-qnetd.
    pub host: String,
    /// Its TCP port; default: 5403.
    #[serde(default)]
    pub port: Option<u16>,
    /// The certificate of the device's authority, then the signed one of the cluster, both in PEM.
    pub certificates: String,
}

/// Parameters of `service.add`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceAddParams {
    /// Name of the service.
    pub name: String,
    /// Its systemd unit; `.service` is the default suffix.
    pub unit: String,
    /// Required for `postgresql:` and `redis:`: what the other nodes have of that database may be moved aside.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replace_copies: bool,
    /// Its files follow it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicate: Option<crate::volume::Replicate>,
    /// The settings that differ from the defaults.
    #[serde(flatten, serialize_with = "without_absent")]
    pub settings: ServiceSettings,
}

/// A request only names the settings that have a value.
fn without_absent<S: serde::Serializer>(
    settings: &ServiceSettings,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let all = serde_json::to_value(settings).map_err(serde::ser::Error::custom)?;
    let fields = all.as_object().into_iter().flatten();
    serializer
        .collect_map(fields.filter(|(_, it)| !it.is_null() && it.as_object().is_none_or(|it| !it.is_empty())))
}

/// Parameters of `operation.add`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdditionParams {
    /// The service to add. If `vip` is given, the VIP is added to the service's `with`, and gets the service's
    /// `prefer`.
    pub service: ServiceAddParams,
    pub vip: Option<VipAddParams>,
}

/// Result of the `operation.*` methods.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Begun {
    /// The `id` of the operation in the status; `null` for a dry run, or if the request needed no operation.
    pub id: Option<u64>,
}

/// Result of `service.check`: what an operator should know before the service is added.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ServiceChecked {
    /// Tables of PostgreSQL that each start empties, as `DATABASE.SCHEMA.TABLE`. `+N` stands for N more.
    pub unlogged_tables: Vec<String>,
    /// The volumes and folders of a Compose project that stay on one node.
    pub local_data: Vec<String>,
    /// The other services whose volumes contain folders of the project. They are added to the new service's `with`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lenders: Vec<String>,
    /// A file or folder through which a user other than root can change what that project runs.
    pub writable_by_others: Option<String>,
    /// A mount through which the project's own containers can change what the project runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub writable_by_containers: Option<String>,
    /// Another node, on which a service with this name last ran: it may have newer data than this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_holder: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume: Option<crate::volume::VolumePlan>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub shared_networks: Vec<crate::protect::SharedNetwork>,
}

/// Parameters of `standby` and `unstandby`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeParams {
    /// Name of the node; default: the node that serves the request.
    pub node: Option<String>,
}

/// Parameters of `maintenance`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MaintenanceParams {
    /// On or off.
    pub on: bool,
    /// Time at which maintenance ends automatically, in seconds since 1970.
    #[serde(default)]
    pub until: Option<i64>,
}

/// Parameters of `resource.maintenance`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResourceMaintenanceParams {
    /// Name of the VIP or service.
    pub name: String,
    /// On or off.
    pub on: bool,
}

/// Parameters of `failover`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FailoverParams {
    /// Name of the node whose resources move; default, unless `names` has some: the leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// Name of the new node; default: the best other node for each resource.
    pub to: Option<String>,
    /// Names of the resources to move together with colocated ones; empty: all of the node.
    pub names: BTreeSet<String>,
}

impl FailoverParams {
    /// The same as an event of `simulate`.
    #[must_use]
    pub fn event(&self) -> String {
        let parts: Vec<String> = (self.from.iter().map(|from| format!("from={from}")))
            .chain(self.to.iter().map(|to| format!("to={to}")))
            .chain(self.names.iter().map(|name| format!("name={name}")))
            .collect();
        match &self.to {
            // These are the forms of the manual.
            None if parts.is_empty() => "failover".to_owned(),
            Some(to) if parts.len() == 1 => format!("failover:{to}"),
            _ => format!("failover:{}", parts.join(",")),
        }
    }
}

/// Result of `failover`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FailoverDone {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// Names of the moved VIPs and services.
    pub moved: Vec<String>,
    /// Name of the new node; if there are several, that of the first resource.
    pub to: String,
    /// Duration, in milliseconds.
    pub elapsed_ms: u64,
    /// The move of each resource.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_2))]
    pub moves: Vec<Moved>,
}

/// A resource that was moved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Moved {
    /// Its name.
    pub name: String,
    /// Name of the previous node; `null` if no node had it.
    pub from: Option<String>,
    /// Name of the new node.
    pub to: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_never_in_debug_output() {
        let params = JoinParams {
            token: "sfha-join://secret".into(),
            name: None,
            endpoint: None,
            lan_ip: None,
            timeout_ms: None,
            force: false,
            witness: false,
        };
        assert!(!format!("{params:?}").contains("secret"));
    }
}

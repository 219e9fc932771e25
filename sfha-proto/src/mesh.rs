//! Status of the mesh, and join tokens.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::code::codes;

/// The smallest MTU of a mesh, in bytes. IPv6 needs that much (RFC 8200 § 5).
pub const MIN_MTU: u32 = 1280;

/// The mesh as seen by one node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MeshStatus {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    pub interface: String,
    /// This node's address in the mesh, with the prefix length of the network.
    pub address: String,
    /// UDP port.
    pub port: u16,
    /// This node's endpoint as the cluster has stored it: `host:port`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// Base64.
    pub public_key: String,
    pub backend: Backend,
    /// MTU of the interface, in bytes.
    pub mtu: u32,
    /// All other nodes, by name.
    pub peers: Vec<PeerStatus>,
    /// Whether the interface is up.
    #[serde(default)]
    pub up: bool,
    /// Corosync's links, by number, if there is more than one.
    #[serde(default)]
    pub links: Vec<LinkStatus>,
    /// Seconds after which an absent node is removed; `null`: never.
    #[serde(default)]
    pub auto_remove_after_s: Option<u64>,
    /// Nodes with a key rotation in progress, including this one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rotating: Vec<Rotating>,
    /// Paths between other nodes, as reported by them. The paths of the node that answers are in `peers`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pairs: Vec<PairStatus>,
}

/// A node's report about its path to another one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PairStatus {
    /// Name of the reporting node.
    pub from: String,
    /// Name of the other end.
    pub to: String,
    /// `direct`, or the name of the relay.
    pub path: String,
    /// Round-trip time, in milliseconds; `null` if there is no answer.
    pub rtt_ms: Option<f64>,
}

/// A link of Corosync.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LinkStatus {
    /// `mesh` or `lan`.
    pub name: String,
    /// Link number in Corosync.
    pub number: u8,
    /// Number of connected nodes.
    pub connected: u32,
    /// Number of other nodes that are online.
    pub peers: u32,
    /// Names of the online nodes that are not connected over this link.
    pub down: Vec<String>,
}

/// A node with a key rotation in progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Rotating {
    pub node: String,
    /// The next step.
    pub next: RotateStep,
}

/// Steps of a key rotation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RotateStep {
    /// Generate a new key and distribute its public key.
    Prepare,
    /// Switch to the new key.
    Commit,
    /// Remove the old key.
    Cleanup,
}

/// Implementation of the WireGuard device.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Backend {
    /// The kernel's.
    Kernel,
    /// The process `sfha-wg`.
    Userspace,
}

/// A WireGuard peer.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PeerStatus {
    pub name: String,
    /// Address in the mesh.
    pub ip: String,
    /// Base64.
    pub public_key: String,
    /// Current endpoint, `address:port`; `null` if unknown.
    pub endpoint: Option<String>,
    pub state: PeerState,
    /// `direct`, or the name of the relay.
    pub path: String,
    /// RFC 3339; `null` if there was none.
    #[schemars(extend("format" = "date-time"))]
    pub latest_handshake: Option<String>,
    /// Since the interface came up.
    pub rx_bytes: u64,
    /// Since the interface came up.
    pub tx_bytes: u64,
    /// Round-trip time inside the tunnel, in milliseconds; `null` if not measured.
    pub rtt_ms: Option<f64>,
    /// Share of unanswered probes among the last sixty, from 0 to 1; `null` before the first answer.
    #[serde(default)]
    #[schemars(range(min = 0, max = 1))]
    pub loss: Option<f64>,
    /// Largest packet that is known to reach it through the tunnel, in bytes, up to the mesh's MTU.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path_mtu: Option<u32>,
    /// `true` if the peer is behind the same router as this node, but only answers at a public address. The path then
    /// depends on the line to the Internet. Absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_line: bool,
    /// `true` if the peer has a private address at which this node does not reach it, as behind NAT. Absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub behind_nat: bool,
    /// Why there is no direct path; `null` if there is one.
    #[serde(default)]
    pub endpoint_problem: Option<EndpointProblem>,
    /// This node's endpoint as seen by the peer, `address:port`; `null` while the path is not direct.
    #[serde(default)]
    pub heard_at: Option<String>,
    /// The endpoint that the cluster has stored for the peer, such as a forwarded port. Absent if none is stored, or if
    /// it is the same as `endpoint`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stored_endpoint: Option<String>,
    /// Persistent keepalive, in seconds; `null` if off.
    pub keepalive: Option<u16>,
    /// Whether the peer is a node of the cluster; `false` for peers added with `sfha mesh add-peer`.
    #[serde(default = "yes")]
    pub member: bool,
}

fn yes() -> bool {
    true
}

/// Why there is no direct path to a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = crate::code::allow_others)]
pub enum EndpointProblem {
    /// Its endpoint's host name cannot be resolved.
    Unresolved,
    /// It does not answer at any known endpoint.
    Unreachable,
    /// It has no known endpoint and has to connect first.
    Unknown,
}

/// Whether a peer answers probes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PeerState {
    Connected,
    /// It does not answer, but did before or had a handshake.
    Stale,
    /// It has never answered.
    Never,
}

/// A new join token: `sfha mesh token --json`, and part of `sfha init --json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TokenMade {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// The token, `sfha-join://…`. A secret: anyone who has it can join until it expires.
    pub token: String,
    /// Id for `sfha mesh revoke`.
    pub id: String,
    /// Address reserved for the new node; `null` on a LAN, where the node has one already.
    pub ip: Option<String>,
    /// Expiry, RFC 3339.
    #[schemars(extend("format" = "date-time"))]
    pub expires: String,
}

/// Entry of `sfha mesh tokens --json`. The token itself is not stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TokenListed {
    pub id: String,
    /// Reserved address, if any.
    pub ip: Option<String>,
    /// Expiry, RFC 3339.
    #[schemars(extend("format" = "date-time"))]
    pub expires: String,
    /// Name of the node that created the token and admits the new node.
    pub initiator: String,
    pub state: TokenState,
    /// Name of the node that joined with the token.
    pub node: Option<String>,
}

codes! {
    /// State of a join token.
    TokenState {
        Open = "open",
        Redeemed = "redeemed",
        Expired = "expired",
    }
}

/// Document of `sfha join --json`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Joined {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    pub cluster: String,
    pub node: String,
    pub id: u32,
    /// Address in the mesh.
    pub ip: String,
    /// Time from the command until this node was a member with quorum, in milliseconds.
    pub elapsed_ms: u64,
    /// The largest packet that reached the cluster, in bytes. Absent unless it is less than the MTU of the mesh.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path_mtu: Option<u32>,
    /// The longest round trip to a member, and the profile after the join. Absent below 5 ms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latency: Option<crate::status::RoundTrip>,
}

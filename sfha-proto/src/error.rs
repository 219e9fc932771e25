//! Error codes. The daemon sends codes, never sentences.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Reasons why a request is refused or fails.
///
/// The meaning of a code never changes; new codes may be added. Unknown codes are read as [`ErrorCode::Unknown`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ErrorCode {
    // --- protocol ---
    /// The line is not a valid request.
    Malformed,
    /// The line exceeds the maximum length. Details: `limit` (bytes).
    TooLong,
    /// The user has reached the maximum number of connections. Details: `limit`.
    TooManyConnections,
    /// Another simulation is running on this node.
    SimulatorBusy,
    /// Details: `method`.
    UnknownMethod,
    /// A parameter is missing or invalid. Details: `parameter`, `value`, `reason`.
    InvalidParameter,
    /// The user may not change anything, or has no access at all. Details: `user`.
    NotPermitted,
    /// The daemon cannot be reached. Details: `socket`. Reported by the client.
    NoDaemon,
    /// Details: `what`, `seconds`.
    TimedOut,
    /// Any other failure. Details: `what`, `cause` (English, technical).
    Internal,

    // --- state of the cluster ---
    /// This node has no cluster.
    NotConfigured,
    /// This node was removed from its cluster. Details: `cluster`, `node`.
    Removed,
    /// This node is leaving its cluster.
    Leaving,
    /// This node has a cluster already. Details: `cluster`, `node`.
    AlreadyConfigured,
    /// Details: `votes`, `needed`, `kind` (`join`: a new node would cost quorum while the nodes in the detail of that
    /// name are away; `joining`: these have not finished joining).
    NoQuorum,
    /// The members are agreeing on the state after a membership change; try again.
    Synchronising,
    /// Maintenance is on.
    Maintenance,
    /// The requested state is already the current one. Details: `what`.
    AlreadySo,
    /// The configuration was changed in the meantime; read it again. Details: `revision`.
    ConfigChanged,
    /// Details: `kind` (`node`, `peer`, `vip`, `token`, `service`, `interface`), `name`.
    NotFound,
    /// The unit of a service is missing or masked on a node. Details: `name` (the service), `node`.
    UnitMissing,
    /// A replicated service needs three nodes. Details: `name`.
    NeedsThreeNodes,
    /// Nodes were restored from a backup, and have not met enough other nodes since. Details: `nodes`.
    DiskRestored,
    /// The service cannot move: the other copy may lack writes. Details: `resource`.
    NotInSync,
    /// A driver cannot take a database over. Details: `name` (its unit), `problem`.
    NotReplicable,
    /// A node cannot have, or cannot change, a volume. Details: `node`, `problem`, `path`.
    VolumeFailed,
    /// The operation on `name` is still under way, and has to end first. Details: `name`.
    OperationRunning,
    /// The Compose project in another folder has the same name, and a service of the same name. Details: `name`, `path`.
    ProjectNameTaken,
    /// The name or address is already in use. Details: `kind`, `name`, `by`.
    AlreadyExists,
    /// Services go with the resource. Details: `name`, `by` (names, separated by commas).
    StillNeeded,
    /// No other node can run the resource. Details: `name` (of the node that was to get it, or to be fenced),
    /// `resource` (if it has failed there), `what` (`fencing`, or `only` if that rules the nodes out for `resource`).
    NoCandidate,
    /// The node runs a resource from which this one is kept apart. Details: `name`, `by`, `node`.
    KeptApart,
    /// A service may still run on a node, so it starts on no other. Details: `name`, `node`.
    StopFailed,
    /// No node currently serves the VIP. Details: `name`.
    NotServed,
    /// Required nodes are offline. Details: `nodes` (names, separated by commas).
    NodesAway,
    /// Another step has to come first. Details: `node`, `wanted` (`prepare`, `commit`, `cleanup`).
    WrongStep,
    /// The remaining nodes would have no quorum without this node, or it would have none without them. Details:
    /// `name`, `votes` (remaining), `needed`.
    WouldLoseQuorum,
    /// The node is the only one of its cluster. Details: `name`.
    LastNode,
    /// On this node Corosync is running, but not the daemon. Details: `name`.
    DaemonMissing,
    /// The node was not removed, because its services have not moved with all their writes. Details: `name`, `reason`
    /// (`cancelled`, `offline`, `maintenance`, `stop-failed`, `stopped`, `copies-behind` or `timed-out`), `resource` (for
    /// all but the first two).
    NotHandedOver,
    /// The change needs the daemons of all nodes. Details: `nodes`.
    NeedsAllNodes,
    /// A node runs a version of sfha that is too old for this cluster. Details: `name`, `program`.
    NodeOutdated,
    /// An operator has disabled the mesh on this node.
    MeshDown,

    // --- init and join ---
    /// Corosync is not installed. Details: `program`.
    CorosyncMissing,
    /// Corosync did not start, or stopped again. Details: `cause`.
    CorosyncFailed,
    /// There is a `corosync.conf` that was not written by sfha. Details: `path`.
    ForeignCorosyncConf,
    /// This is a host of Proxmox VE, whose own cluster uses Corosync. Details: `path`.
    ProxmoxHost,
    /// There is an interface with this name that was not created by sfha. Details: `interface`.
    ForeignInterface,
    /// Another program uses the UDP port. Details: `port`, `by` (name of the program, if known).
    PortBusy,
    /// The mesh network overlaps with an existing network of this node. Details: `network`, `with`, `interface`,
    /// `kind` (`join` if the cluster has chosen the network).
    NetworkOverlap,
    /// Neither the kernel nor the userspace device can create a WireGuard interface. Details: `cause`.
    NoWireguard,
    /// The token is damaged, truncated or not a join token. Details: `reason` (`prefix`, `encoding`, `json`,
    /// `checksum`, `field`), `field`.
    TokenDamaged,
    /// The token has expired. Details: `expired` (RFC 3339).
    TokenExpired,
    /// The token was already used by another node or with another key. Details: `node`.
    TokenUsed,
    /// The token was revoked, or belongs to another cluster.
    TokenUnknown,
    /// The token was signed by another cluster.
    TokenForeign,
    /// The text is not a whole secret of `sfha secret new`.
    SecretDamaged,
    /// Details: `expired` (RFC 3339).
    SecretExpired,
    /// `bootstrap` has run out of time. Details: `names` (of the hosts that it waited for), `port`, `other` (addresses
    /// whose messages have another secret or other options), `kind` (`unlisted`: no message was for this host;
    /// `member`: this host is a member, those are not; `not-admitted`: all have answered).
    HostsMissing,
    /// The renewal of the secrets has not ended yet, and goes on. Details: `nodes` (that it waits for).
    SecretsPending,
    /// The cluster already has a node with this host's address or name. Details: `name`.
    KnownHost,
    /// The other node does not answer. Details: `endpoint`, `seconds`, `kind` (`lan`; `in-tunnel` if the tunnel works but
    /// its daemon is not reached; otherwise absent in a mesh).
    Unreachable,
    /// The mesh network has no free address. Details: `network`.
    NoAddressLeft,
    /// The cluster uses the LAN for Corosync, and this node has no address there.
    NoLanAddress,
    /// The cluster has the maximum number of nodes, including nodes that can still join. Details: `limit`, `nodes`
    /// (current number), `open` (number of unused tokens), `invites` (their ids, separated by commas).
    TooManyNodes,

    /// A command of the firewall has failed. Details: `program`, `cause`.
    FirewallFailed,

    // --- quorum device ---
    /// A program that a node needs for the quorum device is not installed. Details: `program`.
    DeviceProgramMissing,
    /// The certificates for the quorum device cannot be used. Details: `reason` (`format`: there are not two of them;
    /// `authority`: the first did not sign the second; `request`: signed for another node's request; `no-request`:
    /// this node has requested none).
    DeviceCertificate,

    // --- fencing ---
    /// The node is a member of the cluster. Details: `name`.
    NodeOnline,
    /// The node is offline and, with fencing on, not confirmed to be off. Details: `name`.
    NotFenced,
    /// The node was switched off, but its status is not confirmed. Details: `name`.
    FenceUnconfirmed,
    /// A test shows that the fencing device cannot prove that a node is off. Details: `driver`, `reason` (`status-url`:
    /// the webhook has none; `no-status`: the agent cannot be asked; `answer`: the answer is neither "on" nor "off";
    /// `exit-status`: the agent exits as for "off", but does not reach its device; `running`: a running node is
    /// reported as off).
    FenceUnproven,
    /// The fencing device cannot be reached. Details: `driver`, `endpoint`, `cause`.
    FenceUnreachable,
    /// The fencing device refuses the credentials, or they have no permission. Details: `driver`, `status` (HTTP).
    FenceDenied,
    /// The certificate of the fencing device is not trusted. Details: `driver`, `endpoint`, `fingerprint` (SHA-256 of
    /// the certificate), `reason` (`fingerprint`, `issuer`, `name`, `expired`), `expected` (the configured
    /// fingerprint, if any).
    FenceCertificate,
    /// The fencing device does not know the node. Details: `driver`, `name`, `value` (the identifier that was
    /// searched for).
    FenceTarget,
    /// The fencing device reports a failure. Details: `driver`, `cause`.
    FenceFailed,
    /// The fence agent or OCF agent is not installed. Details: `program`, `package` (absent for fence agents).
    AgentMissing,
    /// The fence agent or OCF agent does not accept a parameter. Details: `program`, `parameter`, `reason` (`unknown`,
    /// `missing`, `value`, `reserved`), `manual` (its manual page; absent for fence agents).
    AgentParameter,
    /// The watchdog cannot be used. Details: `path`, `cause`.
    WatchdogUnusable,

    // --- providers ---
    /// A node cannot use the provider of a VIP. Details: `driver`, `node`, `carrier_error`.
    CarrierFailed,

    // --- files ---
    /// A file of sfha is invalid. Details: `path`, `line`, `column`, `reason`, `backup` (path of the last valid
    /// version; `config.yml` has `findings`, too).
    FileInvalid,
    /// Other users can read a secret file. Details: `path`, `mode`, `wanted`.
    FileMode,
    /// Details: `path`, `cause`.
    FileWrite,

    /// A code of a newer version.
    #[serde(other)]
    Unknown,
}

impl ErrorCode {
    /// The code as in JSON, for example `no-quorum`.
    #[must_use]
    pub fn as_str(self) -> String {
        match serde_json::to_value(self) {
            Ok(Value::String(text)) => text,
            _ => "unknown".to_owned(),
        }
    }

    /// The code with this name in JSON; [`ErrorCode::Unknown`] if there is none.
    #[must_use]
    pub fn named(name: &str) -> Self {
        serde_json::from_value(name.into()).unwrap_or(Self::Unknown)
    }

    /// Exit status of `sfha`: 1 failed, 2 usage, 3 no daemon, 4 refused in the current state, 5 not permitted, 6
    /// timed out.
    #[must_use]
    pub fn exit_status(self) -> u8 {
        match self {
            Self::InvalidParameter | Self::UnknownMethod => 2,
            Self::NoDaemon => 3,
            Self::NotConfigured
            | Self::Removed
            | Self::Leaving
            | Self::AlreadyConfigured
            | Self::NoQuorum
            | Self::Synchronising
            | Self::Maintenance
            | Self::AlreadySo
            | Self::ConfigChanged
            | Self::AlreadyExists
            | Self::OperationRunning
            | Self::ProjectNameTaken
            | Self::StillNeeded
            | Self::NoCandidate
            | Self::NeedsThreeNodes
            | Self::DiskRestored
            | Self::NotInSync
            | Self::KeptApart
            | Self::NotServed
            | Self::NeedsAllNodes
            | Self::NodesAway
            | Self::WrongStep
            | Self::NoLanAddress
            | Self::WouldLoseQuorum
            | Self::LastNode
            | Self::DaemonMissing
            | Self::NotHandedOver
            | Self::NodeOutdated
            | Self::MeshDown
            | Self::NodeOnline
            | Self::NotFenced
            | Self::SimulatorBusy
            | Self::KnownHost
            | Self::TooManyNodes => 4,
            Self::NotPermitted => 5,
            Self::TimedOut | Self::HostsMissing | Self::SecretsPending => 6,
            Self::Malformed
            | Self::TooLong
            | Self::TooManyConnections
            | Self::Internal
            | Self::NotFound
            | Self::UnitMissing
            | Self::NotReplicable
            | Self::VolumeFailed
            | Self::StopFailed
            | Self::CorosyncMissing
            | Self::CorosyncFailed
            | Self::ForeignCorosyncConf
            | Self::ProxmoxHost
            | Self::ForeignInterface
            | Self::PortBusy
            | Self::NetworkOverlap
            | Self::NoWireguard
            | Self::TokenDamaged
            | Self::TokenExpired
            | Self::TokenUsed
            | Self::TokenUnknown
            | Self::TokenForeign
            | Self::SecretDamaged
            | Self::SecretExpired
            | Self::Unreachable
            | Self::NoAddressLeft
            | Self::FirewallFailed
            | Self::DeviceProgramMissing
            | Self::DeviceCertificate
            | Self::FenceUnconfirmed
            | Self::FenceUnproven
            | Self::FenceUnreachable
            | Self::FenceDenied
            | Self::FenceCertificate
            | Self::FenceTarget
            | Self::FenceFailed
            | Self::AgentMissing
            | Self::AgentParameter
            | Self::WatchdogUnusable
            | Self::CarrierFailed
            | Self::FileInvalid
            | Self::FileMode
            | Self::FileWrite
            | Self::Unknown => 1,
        }
    }
}

/// An error code with its details.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema, thiserror::Error)]
#[error("{} {}", code.as_str(), loggable(details))]
pub struct Failure {
    /// Stable; new codes may be added.
    #[schemars(with = "String")]
    pub code: ErrorCode,
    /// The details listed for the code.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub details: Map<String, Value>,
}

/// The details without `findings`, which quote lines of `config.yml`: these can hold passwords.
fn loggable(details: &Map<String, Value>) -> Value {
    details.clone().into_iter().filter(|(name, _)| name != "findings").collect()
}

impl Failure {
    #[must_use]
    pub fn new(code: ErrorCode) -> Self {
        Self { code, details: Map::new() }
    }

    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.details.insert(name.to_owned(), value.into());
        self
    }
}

impl From<ErrorCode> for Failure {
    fn from(code: ErrorCode) -> Self {
        Self::new(code)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lines_of_an_invalid_file_are_not_logged() {
        let failure = Failure::new(ErrorCode::FileInvalid).with("line", 3).with("findings", "-phush");
        assert_eq!(failure.to_string(), r#"file-invalid {"line":3}"#);
    }

    #[test]
    fn codes_are_kebab_case_and_unknown_ones_are_recognised() {
        assert_eq!(ErrorCode::NoQuorum.as_str(), "no-quorum");
        assert_eq!(serde_json::from_str::<ErrorCode>("\"from-the-future\"").unwrap(), ErrorCode::Unknown);
    }

    #[test]
    fn exit_statuses_are_the_documented_ones() {
        assert_eq!(ErrorCode::NoDaemon.exit_status(), 3);
        assert_eq!(ErrorCode::NoQuorum.exit_status(), 4);
        assert_eq!(ErrorCode::NotPermitted.exit_status(), 5);
        assert_eq!(ErrorCode::TimedOut.exit_status(), 6);
        assert_eq!(ErrorCode::TokenDamaged.exit_status(), 1);
    }
}

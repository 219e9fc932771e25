//! Results of `sfha doctor` as codes and values: `sfhad doctor` prints a [`Diagnosis`], and `sfha` turns it into
//! sentences.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Results for one node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Diagnosis {
    /// [`crate::SCHEMA`].
    pub schema: u32,
    /// Version of the installed programs.
    pub version: String,
    /// Name of this node; `null` if it has no cluster.
    pub node: Option<String>,
    /// In the order of the checks, prerequisites first.
    pub findings: Vec<Observation>,
}

/// Result of one check.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Observation {
    pub level: Level,
    pub code: Symptom,
    /// The details listed for the code.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub details: Map<String, Value>,
}

impl Observation {
    /// A result without details.
    #[must_use]
    pub fn new(level: Level, code: Symptom) -> Self {
        Self { level, code, details: Map::new() }
    }

    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.details.insert(name.to_owned(), value.into());
        self
    }
}

/// Severity of a result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Level {
    Ok,
    /// The check could not be carried out.
    Unknown,
    /// It works, but may fail later.
    Warning,
    /// It does not work.
    Error,
}

/// Types of results.
///
/// The meaning of a code never changes; new codes may be added. Unknown codes are read as [`Symptom::Unknown`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Symptom {
    /// Some checks were incomplete because the user is not root.
    NotRoot,

    // --- programs ---
    /// Corosync is installed. Details: `version`.
    Corosync,
    /// Corosync is not installed. Details: `program`.
    CorosyncMissing,
    /// Corosync is older than the oldest tested version. Details: `version`, `wanted`.
    CorosyncOld,
    /// The kernel supports tags on addresses. Details: `version`.
    Kernel,
    /// The kernel does not support tags on addresses; sfha records its addresses in a file instead. Details:
    /// `version`.
    KernelUntagged,
    /// The kernel supports WireGuard.
    WireguardKernel,
    /// The kernel does not support WireGuard, but the userspace device is available.
    WireguardUserspace,
    /// The profile `metal` over the userspace device, which a busy machine delays for longer than that profile allows.
    WireguardTooSlow,
    /// Neither is available: `/dev/net/tun` is missing.
    WireguardNone,

    // --- files ---
    /// All files of sfha have the correct mode. Details: `count`.
    Files,
    /// Other users can read a secret file. Details: `path`, `mode`, `wanted`.
    FileOpen,
    /// A file of sfha does not belong to root. Details: `path`, `user` (number).
    FileOwner,
    /// A file that a member needs is missing. Details: `path`.
    FileMissing,
    /// `config.yml` has no errors. Details: `path`.
    Config,
    /// `config.yml` has errors. Details: `path`, `count`.
    ConfigFaulty,
    /// `corosync.conf` was not written by sfha. Details: `path`.
    ForeignCorosyncConf,

    // --- disk ---
    /// There is enough free space. Details: `path`, `mebibytes`.
    Disk,
    /// There is little free space. Details: `path`, `mebibytes`.
    DiskTight,
    /// There is no free space. Details: `path`, `mebibytes`.
    DiskFull,
    /// The file system is read-only. Details: `path`.
    DiskReadOnly,

    // --- units ---
    /// All units are in the correct state.
    Units,
    /// systemd does not answer. Details: `cause`.
    NoSystemd,
    /// A unit has failed. Details: `unit`.
    UnitFailed,
    /// A required unit is not running. Details: `unit`.
    UnitStopped,
    /// A required unit is masked. Details: `unit`.
    UnitMasked,
    /// `sfha.service` is not enabled.
    NotAtBoot,
    /// `corosync.service` is enabled, but at boot its address does not exist yet.
    CorosyncAtBoot,
    /// Corosync is running, but does not answer the daemon.
    CorosyncSilent,
    /// The units of all services of the cluster can run on this node. Details: `count`.
    ServiceUnits,
    /// The unit of a service does not exist on this node. Details: `name` (of the service), `unit`.
    ServiceUnitMissing,
    /// The unit of a service is masked on this node. Details: `name` (of the service), `unit`.
    ServiceUnitMasked,
    /// The unit of a service is enabled at boot, before sfha decides where it runs. Details: `name` (of the service),
    /// `unit`.
    ServiceUnitAtBoot,
    /// The same for a unit that a generator makes, from `/etc/fstab` or a Quadlet file: it cannot be disabled. Details:
    /// `name` (of the service), `unit`.
    ServiceUnitGenerated,
    /// Other users can change a program or a Compose project that sfha runs as root. Details: `path`.
    ProgramOpen,
    /// `sfha-guard` runs and can end services of this node. Details: `count`.
    ServiceGuard,
    /// `sfha-guard` does not run although the cluster has services.
    ServiceGuardStopped,
    /// `sfha-guard` cannot end a service. Details: `name` (of the service), `unit`, `why` (`kind`, `oneshot`,
    /// `container`, `escaped`, `no-processes`, `kernel`).
    ServiceUnguarded,
    /// This node has a QEMU guest agent that may freeze the disk of the volumes before the volumes themselves. A volume
    /// cannot be flushed once its disk is frozen.
    VolumeGuestAgent,
    /// `updatedb` indexes each snapshot of the volumes.
    VolumeIndexed,
    /// All members can use the provider of a VIP. Details: `name`, `driver`.
    Carrier,
    /// A node cannot. Details: `name`, `driver`, `node`, `carrier_error`.
    CarrierFailed,
    /// The failure of any node would be survived. Details: `count` (of failures).
    Survives,
    /// No other node could run these resources. Details: `node`, `names` (separated by commas).
    OnlyNode,
    /// These nodes have no other path to each other. Details: `node`, `names` (separated by commas).
    OnlyRelay,
    /// A node could not take resources over. Details: `node`, `names` (separated by commas), `obstacle`.
    NotReady,
    /// A service has failed a drill on a node, and has not run well there since. Details: `name`, `node`.
    DrillFailed,
    /// Clients can reach a container at a VIP, but no service moves it. Details: `name`, `node`, `ports`.
    ContainerUncovered,
    /// Another manager of addresses or clusters is running. Details: `unit`.
    ForeignManager,
    /// systemd-networkd keeps addresses that it did not configure. Details: `path`.
    NetworkdKeeps,
    /// systemd-networkd removes such addresses whenever it restarts.
    NetworkdDrops,

    // --- daemon ---
    /// This node has no cluster yet.
    Unconfigured,
    /// The daemon answers. Details: `version`.
    Daemon,
    /// The daemon does not answer. Details: `socket`.
    DaemonSilent,
    /// The running daemon is not the installed version. Details: `version` (installed), `running`.
    DaemonOld,
    /// This node has quorum. Details: `votes`, `needed`.
    Quorum,
    /// This node has no quorum. Details: `votes`, `needed`.
    NoQuorum,
    /// The quorum device votes for all nodes. Details: `host`.
    Qdevice,
    /// Nodes do not have the vote of the quorum device. Details: `host`, `problem` (a code of the status), `nodes`
    /// (their names, separated by commas).
    QdeviceSilent,
    /// Two nodes without fencing and without a third vote: both continue if they lose each other.
    TwoVotes,
    /// An even number of nodes without a quorum device: two equal halves both stop. Details: `count`.
    EvenVotes,

    // --- network ---
    /// A port is used by sfha. Details: `port`, `protocol` (`UDP`, `TCP`).
    PortOurs,
    /// No program listens on a port of sfha. Details: `port`, `protocol`.
    PortClosed,
    /// Another program uses a port that sfha needs. Details: `port`, `protocol`, `program` if known.
    PortTaken,
    /// The firewall drops no incoming packets.
    FirewallOpen,
    /// The firewall drops incoming packets, but allows sfha's ports. Details: `chain`, `port`.
    FirewallMentions,
    /// The firewall drops incoming packets for a port outside the tunnel. Details: `chain`, `port`, `protocol`, `tool`
    /// (`ufw`, `firewalld`, `nftables`).
    FirewallDrops,
    /// The firewall drops packets for sfha's ports on the mesh interface. Details: `chain`, `ports` (separated by
    /// commas), `tool`.
    FirewallDropsTunnel,
    /// The firewall drops the packets that this node would relay, and other nodes need a relay. Details: `chain`.
    FirewallDropsRelay,
    /// Packets reach all ports of other nodes. Details: `count`.
    PortsAnswer,
    /// A node runs, and does not answer on a port. Details: `node`, `port`, `protocol`.
    PortSilent,
    /// Without a mesh: this node no longer has the address at which the others expect it. Details: `value`.
    AddressGone,
    /// The firewall's rules cannot be read: nft is missing or fails.
    FirewallUnread,
    /// The mesh's MTU fits the paths to all other nodes. Details: `mtu`, `least` (path MTU).
    Mtu,
    /// The mesh's MTU is too large for a path. Details: `node`, `mtu`, `path_mtu`, `fitting`.
    MtuTight,
    /// Probes as large as the mesh's MTU do not arrive. Details: `node`, `mtu`, `fitting`.
    MtuLoses,

    // --- mesh ---
    /// The addresses of the mesh can only be reached through it.
    MeshIsolated,
    /// They can be reached from the LAN, and `config.yml` does not say whether that is intended.
    MeshExposed,
    /// They should be isolated, and the rules for that are missing.
    MeshIsolationFails,
    /// The cluster's names in the hosts file are missing or outdated. Details: `path`.
    NamesOutdated,
    /// This node's endpoint is one of its own addresses. Details: `endpoint`.
    EndpointOwn,
    /// This node's endpoint is the address of a router. Details: `endpoint`, `port`.
    EndpointNat,
    /// This node has no endpoint: it has to connect to the others.
    EndpointNone,
    /// All directly connected nodes see this node at its own address. Details: `count`.
    NatNone,
    /// They all see it at the same address of a router. Details: `endpoint`, `count`.
    NatSame,
    /// They see it at different addresses (symmetric NAT). Details: `node`, `endpoint`, `other`, `other_endpoint`,
    /// `port`.
    NatDiffers,
    /// This node is behind NAT, with too few direct connections to determine its type. Details: `node`, `endpoint`.
    NatUnclear,
    /// All nodes are connected directly. Details: `count`.
    PathsDirect,
    /// A node is connected through a relay. Details: `node`, `via`.
    PathRelayed,
    /// A node is unreachable. Details: `node`.
    PathLost,
    /// The latency is low enough for Corosync's token. Details: `milliseconds`, `token`.
    Latency,
    /// The latency is too high for Corosync's token. Details: `node`, `milliseconds`, `token`, `profile`.
    LatencyHigh,
    /// Packet loss to a node. Details: `node`, `percent`.
    Loss,

    // --- fencing ---
    /// All fencing levels of all other nodes work. Details: `count`.
    FenceTested,
    /// A node has no fencing level. Details: `node`.
    FenceNobody,
    /// One failure is enough to leave the resources of these nodes stopped. Details: `node`.
    FenceGap,
    /// A fencing level does not work. Details: `node`, `level`, `error` (a code with its own details).
    FenceFails,
    /// Proxmox's HA manager looks after a node. Details: `node`, `name` (in the HA manager, such as `vm:101`).
    FenceHaManaged,
    /// The certificate of a fencing device is valid. Details: `endpoint`, `days`.
    FenceCertificate,
    /// The certificate of a fencing device expires soon. Details: `endpoint`, `days`.
    FenceCertificateEnds,
    /// The watchdog device exists. Details: `path`, `seconds`.
    FenceWatchdog,
    /// The watchdog device is missing. Details: `path`.
    FenceWatchdogMissing,
    /// The watchdog cannot be used. Details: `path`, `error` (a code with its own details).
    FenceWatchdogFails,
    /// The watchdog timeout is too short to restart the daemon. Details: `seconds`, `least`.
    FenceWatchdogShort,

    // --- clock ---
    /// The clock is synchronised.
    Clock,
    /// The clock is not synchronised.
    ClockAlone,
    /// The clocks of all nodes agree. Details: `count`.
    ClocksAgree,
    /// A node's clock differs. Details: `node`, `seconds` (positive: it is ahead).
    ClockSkew,

    /// A code of a newer version.
    #[serde(other)]
    Unknown,
}

impl Symptom {
    /// The code as in JSON, for example `clock-skew`.
    #[must_use]
    pub fn as_str(self) -> String {
        match serde_json::to_value(self) {
            Ok(Value::String(text)) => text,
            _ => "unknown".to_owned(),
        }
    }
}

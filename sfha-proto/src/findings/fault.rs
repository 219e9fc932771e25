//! All that can be wrong with a cluster, each with the part of the status that shows it.

use std::fmt;

use super::Uncovered;
use crate::alert::AlertStatus;
use crate::mesh::{LinkStatus, MIN_MTU};
use crate::operation::OperationStatus;
use crate::prospect::Prospect;
use crate::readiness::{MissingTie, NotReady, Readiness};
use crate::replication::{CopyStatus, CopyWarning};
use crate::safety::{CriticalSite, SinglePoint};
use crate::status::{
    DeviceProblem, HealthStatus, Lacking, Latency, NodeStatus, QuorumDevice, ResourceProblem, RoundTrip,
    ServiceStatus, VipStatus,
};

/// Declares each fault together with its code.
macro_rules! faults {
    ($($(#[doc = $doc:literal])* $variant:ident $(($($detail:ty),*))? = $code:literal,)*) => {
        #[derive(Debug, Clone, PartialEq)]
        pub enum Fault<'a> {
            $($(#[doc = $doc])* $variant $(($($detail),*))?,)*
        }

        crate::code::codes! {
            /// What has been found.
            FindingCode { $($(#[doc = $doc])* $variant = $code,)* }
        }

        impl Fault<'_> {
            #[must_use]
            pub fn code(&self) -> FindingCode {
                match self {
                    $(Self::$variant { .. } => FindingCode::$variant,)*
                }
            }
        }
    };
}

faults! {
    /// Nodes that this one does not know have quorum.
    Outdated = "outdated",
    Cloned(&'a NodeStatus) = "cloned",
    SteppedOut(&'a NodeStatus) = "stepped-out",
    /// A member runs a release that is too old. The others take nothing over, and refuse all changes.
    TooOld(&'a NodeStatus) = "too-old",
    LeftRing = "left-ring",
    NoQuorum = "no-quorum",
    /// This node is in another phase than `operational` or `inquorate`.
    NotOperational = "not-operational",
    /// This node has no quorum, and serves nothing.
    CutOff = "cut-off",
    /// This node has no quorum, but keeps its resources while a majority answers it.
    ServesByLease = "serves-by-lease",
    /// This node is cut off, and cannot tell the state of the subject.
    Unseen = "unseen",
    DeviceSilent(&'a QuorumDevice, &'a DeviceProblem) = "device-silent",
    NoLeader = "no-leader",
    RotatingSecrets(&'a [String]) = "rotating-secrets",
    Maintenance = "maintenance",
    /// Some resources are in a maintenance of their own.
    Maintained = "maintained",
    OperationRuns(&'a OperationStatus) = "operation-runs",
    OperationFailed(&'a OperationStatus) = "operation-failed",
    MixedVersions = "mixed-versions",
    AlertsFail(&'a AlertStatus) = "alerts-fail",
    ConfigInvalid = "config-invalid",

    Offline(&'a NodeStatus) = "offline",
    NoDaemon(&'a NodeStatus) = "no-daemon",
    DiskFull(&'a NodeStatus) = "disk-full",
    DiskFailed(&'a NodeStatus) = "disk-failed",
    DiskStalled(&'a NodeStatus) = "disk-stalled",
    Standby = "standby",
    /// All other nodes are witnesses.
    OnlyServer = "only-server",

    PeersSilent = "peers-silent",
    LinkDown(&'a LinkStatus) = "link-down",
    /// A node needs its line to the Internet to reach a node behind the same router.
    NeedsLine(&'a NodeStatus, &'a str) = "needs-line",
    /// Large packets from one node to another are lost.
    NarrowPath(&'a NodeStatus, &'a str, u32) = "narrow-path",

    /// The watchdog is about to reset this node.
    WatchdogExpires(u64) = "watchdog-expires",
    FencingFailed(Vec<&'a str>) = "fencing-failed",
    FencingStorm = "fencing-storm",
    FencingPending = "fencing-pending",
    FencingTestFails = "fencing-test-fails",
    FencingDryRun = "fencing-dry-run",

    VipDown(&'a VipStatus, Prospect) = "vip-down",
    VipConflict(&'a VipStatus, &'a str) = "vip-conflict",
    /// Another machine has the VIP of a cluster of one node, which may have been restored from a snapshot.
    AloneInConflict = "alone-in-conflict",
    /// The holder of a VIP lacks a link or a gateway, or fails its check.
    VipDegraded(&'a VipStatus, &'a Lacking) = "vip-degraded",
    /// The provider does not confirm that it routes a VIP to its holder.
    NotRouted(&'a VipStatus) = "not-routed",
    ProviderFails(&'a VipStatus) = "provider-fails",

    /// An operator has stopped a service.
    ServiceStopped(&'a ServiceStatus) = "service-stopped",
    ServiceDown(&'a ServiceStatus, Prospect) = "service-down",
    WritesWait(&'a ServiceStatus) = "writes-wait",
    /// A project runs, but some of its containers do not work.
    ContainersDown(&'a ServiceStatus) = "containers-down",
    /// A service runs, but has another problem, such as a second instance that sfha has not started.
    ServiceProblem(&'a ServiceStatus) = "service-problem",
    StopFailed(&'a ServiceStatus) = "stop-failed",
    StandbyUnitFailed(&'a ServiceStatus, &'a str, &'a ResourceProblem) = "standby-unit-failed",
    /// A copy is behind, or does not work.
    CopyUnfit(&'a ServiceStatus, &'a CopyStatus) = "copy-unfit",
    CopyWarns(&'a ServiceStatus, &'a CopyStatus, &'a CopyWarning) = "copy-warns",
    CheckFails(&'a HealthStatus) = "check-fails",
    /// A health check has no result yet.
    CheckPending(&'a HealthStatus) = "check-pending",

    /// A move could separate two services that share something.
    MissingTie(&'a ServiceStatus, &'a MissingTie) = "missing-tie",
    /// A service has failed a drill on a node, and has not run well there since.
    DrillFailed(&'a ServiceStatus, &'a str) = "drill-failed",
    /// Clients can reach a container at a VIP, but no service moves the container with that VIP.
    ContainerUncovered(Uncovered<'a>) = "container-uncovered",
    SinglePoint(SinglePoint) = "single-point",
    /// A node could not take a resource over.
    NotReady(Readiness<'a>, &'a NotReady) = "not-ready",
    OneNode = "one-node",
    /// Everything stops if one more node fails.
    LastNode = "last-node",
    TwoVotes = "two-votes",
    EvenVotes = "even-votes",
    /// One failure can leave resources stopped in spite of fencing.
    FencingGap(Vec<&'a str>) = "fencing-gap",
    CriticalSite(CriticalSite) = "critical-site",
    NodesTooFar(&'a Latency) = "nodes-too-far",
    DeviceTooFar(&'a QuorumDevice, &'a RoundTrip) = "device-too-far",
}

/// What mends a fault. It is displayed as a command that can be typed as it stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remedy<'a> {
    StartService(&'a str),
    Drill(&'a str),
    SetMtu(u32),
    InviteNode,
}

impl<'a> Fault<'a> {
    #[must_use]
    pub fn remedy(&self) -> Option<Remedy<'a>> {
        match *self {
            Self::ServiceStopped(service) => Some(Remedy::StartService(&service.name)),
            Self::DrillFailed(service, _) => Some(Remedy::Drill(&service.name)),
            Self::NarrowPath(_, _, mtu @ MIN_MTU..) => Some(Remedy::SetMtu(mtu)),
            Self::OnlyServer => Some(Remedy::InviteNode),
            _ => None,
        }
    }
}

impl fmt::Display for Remedy<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::StartService(name) => write!(f, "sfha service start {name}"),
            Self::Drill(name) => write!(f, "sfha drill {name}"),
            Self::SetMtu(mtu) => write!(f, "sfha mesh set-mtu {mtu}"),
            Self::InviteNode => write!(f, "sfha mesh token"),
        }
    }
}

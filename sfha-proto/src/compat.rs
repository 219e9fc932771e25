//! What each release of sfha understands. No other file of the programs names a version: it asks for a [`Feature`].
//!
//! All releases mix while a cluster is upgraded. An older one drops the fields that it does not know, skips such commands,
//! and reports such messages as faults. So the members only use what the oldest of them has.

pub const V0_1: &str = "0.1.0";
pub const V0_2: &str = "0.2.0";
pub const V0_3: &str = "0.3.0";
pub const V0_4: &str = "0.4.0";
pub const V0_5: &str = "0.5.0";

/// A release, known by the newest format of the state that it reads. A release that adds a feature raises the format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Release(u32);

/// What the first release lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Feature {
    /// The settings that `docs/architecture.md` lists for format 2, and the change of the profile.
    ExtendedSettings,
    /// It reports the links and gateways that it lacks, and places VIPs by them.
    Impairments,
    StandbyUnits,
    /// `sfha-guard` ends its services, and it reports their leases.
    Guard,
    /// It forgets the failures of a service on request.
    CleanUp,
    /// Outside the ring, it answers the notices of the members.
    Presence,
    /// It sends the events that another node has missed.
    SharedHistory,
    /// It moves the resources of one named node.
    MoveFrom,
    /// It answers the probes for the largest packet.
    SizeProbes,
    /// It announces its format. Members without this take all later releases for their equals.
    AnnouncedFormat,
    /// It records where a service with two roles last ran, and places it by that.
    LastRuns,
    /// It gives nothing to a node that is recorded as absent, also without fencing.
    Absences,
    /// It reports the condition of its node, and places services by it.
    Conditions,
    /// It looks for OCF resources and Compose projects that run outside sfha.
    Probes,
    /// It fences while too few disks work.
    ProvisionalFencing,
    /// `only`, and the stop, restart and maintenance of one resource.
    OneResource,
    /// OpenStack, Cloudflare, Route 53, private addresses at AWS and blocks at Hetzner Robot.
    MoreProviders,
    /// An MTU for all nodes, names in `/etc/hosts`, and renewed secrets.
    MeshSettings,
    Compose,
    Replicas,
    /// `replicas.async`.
    AsyncCopies,
    /// `local_data` of a Compose project.
    LocalData,
    /// It tells other daemons which version of its Compose projects it runs.
    ProjectVersions,
    /// Nodes have sites, and a takeover prefers that of the lost holder.
    Sites,
    /// It reports its round trips, and chooses the profile by them unless an operator has pinned it.
    RoundTrips,
    /// The disk of a restored node does not count at once.
    RestoredDisks,
    /// It reads a list of messages in one.
    Batches,
    /// It watches the replay of copies, keeps the floor of their record, and restarts or rebuilds one on request.
    WatchedCopies,
    /// Services whose files are replicated.
    Volumes,
    /// It changes single settings, adds a service with its check, and sends the log of a service.
    ServiceTools,
    /// When a folder is added to a volume, a copy waits until it has received the folder. An older release creates the
    /// folder empty instead.
    AddedFolders,
    /// The state remembers the last primary of a removed service.
    LastPrimaries,
    /// The state records the steps of operations.
    Operations,
    /// A volume can grow by itself (`replicas.auto_grow`).
    GrowingVolumes,
    /// The daemon calls a joining node at the endpoint that its token names, and can set the endpoint of another node.
    NamedEndpoints,
    /// After an absence, a node takes no resource until it has met the daemons of most nodes.
    CautiousReturn,
    /// The daemon tells other daemons its endpoint on the LAN, so that they can pass it on to a joining node.
    LanEndpoints,
    /// A fencing that ends before any order was sent to a device does not count towards the limits.
    UnorderedFencings,
    /// A node can be a witness, which holds nothing.
    Witnesses,
    /// A Compose project can have `exclude`, and can use folders in the volume of another service.
    SharedFolders,
    /// A group does not fail back while one of its services has failed on all nodes.
    KeptFailures,
    /// The state can contain `alerts`, and the daemon answers the requests of other daemons about alerts.
    Alerts,
}

impl Feature {
    /// The first release that has it.
    #[must_use]
    pub const fn since(self) -> Release {
        match self {
            Self::ExtendedSettings
            | Self::Impairments
            | Self::StandbyUnits
            | Self::Guard
            | Self::CleanUp
            | Self::Presence
            | Self::SharedHistory
            | Self::MoveFrom => Release::V0_2,
            Self::SizeProbes
            | Self::AnnouncedFormat
            | Self::LastRuns
            | Self::Absences
            | Self::Conditions
            | Self::Probes
            | Self::ProvisionalFencing
            | Self::OneResource
            | Self::MoreProviders
            | Self::MeshSettings
            | Self::Compose
            | Self::Replicas => Release::V0_3,
            Self::AsyncCopies
            | Self::LocalData
            | Self::ProjectVersions
            | Self::Sites
            | Self::RoundTrips
            | Self::RestoredDisks
            | Self::Batches
            | Self::WatchedCopies
            | Self::Volumes
            | Self::ServiceTools => Release::V0_4,
            Self::AddedFolders
            | Self::LastPrimaries
            | Self::Operations
            | Self::GrowingVolumes
            | Self::LanEndpoints
            | Self::UnorderedFencings
            | Self::NamedEndpoints
            | Self::Witnesses
            | Self::SharedFolders
            | Self::KeptFailures
            | Self::Alerts
            | Self::CautiousReturn => Release::V0_5,
        }
    }

    /// The program with this version has it.
    #[must_use]
    pub fn is_in(self, program: &str) -> bool {
        Release::named(program).has(self)
    }

    /// The format of a state that uses it.
    #[must_use]
    pub const fn format(self) -> u32 {
        self.since().format()
    }
}

impl Release {
    pub const FIRST: Self = Self(1);
    const V0_2: Self = Self(2);
    const V0_3: Self = Self(3);
    const V0_4: Self = Self(4);
    const V0_5: Self = Self(5);
    pub const CURRENT: Self = Self::V0_5;

    /// The release of a program with this version. One that is not older has all that this one knows.
    #[must_use]
    fn named(program: &str) -> Self {
        match program {
            V0_1 => Self::FIRST,
            V0_2 => Self::V0_2,
            V0_3 => Self::V0_3,
            V0_4 => Self::V0_4,
            _ => Self::CURRENT,
        }
    }

    #[must_use]
    pub const fn of_format(format: u32) -> Self {
        Self(format)
    }

    /// It is older than the previous release, so this one cannot run beside it.
    #[must_use]
    pub fn is_too_old(self) -> bool {
        self < Self::V0_5
    }

    #[must_use]
    pub fn has(self, feature: Feature) -> bool {
        self >= feature.since()
    }

    /// The newest format of the state that it reads.
    #[must_use]
    pub const fn format(self) -> u32 {
        self.0
    }
}

/// Until the members are known, nothing new is used.
impl Default for Release {
    fn default() -> Self {
        Self::FIRST
    }
}

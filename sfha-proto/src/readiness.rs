//! Which nodes could take a resource over now.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::code::codes;
use crate::status::ClusterStatus;

/// A node that could not take a resource now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NotReady {
    pub node: String,
    pub reason: Obstacle,
    /// The interface, gateway, check, unit or resource that the reason is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The node does take the service over, but some of its containers wait.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub starts_partly: bool,
}

/// Says that a Compose project has to run on the same node as another service, although no setting ensures that.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MissingTie {
    /// The name of the other service.
    pub service: String,
    pub kind: SharedKind,
    /// The path of the shared folder, or the name of the shared network or container.
    pub shared: String,
    /// The complete value for the project's setting `with` that would keep the two services together.
    pub with: Vec<String>,
}

codes! {
    /// What two projects share.
    SharedKind {
        Folder = "folder",
        Network = "network",
        Container = "container",
    }
}

codes! {
    /// Why a node could not take a resource now.
    Obstacle {
        Offline = "offline",
        NoDaemon = "no-daemon",
        Standby = "standby",
        /// `only` of the resource does not name it.
        Excluded = "excluded",
        /// The node is a witness, which holds no resource.
        Witness = "witness",
        /// No interface fits the VIP.
        NoInterface = "no-interface",
        NoLink = "no-link",
        NoGateway = "no-gateway",
        /// A check of the VIP, or a critical check of the node, fails there.
        CheckFailed = "check-failed",
        /// A check of a VIP with `when_unhealthy: nowhere` has no result there yet.
        CheckPending = "check-pending",
        /// Its last call to the provider of the VIP has failed.
        Provider = "provider",
        /// The unit or the agent of the service is missing or masked.
        NoUnit = "no-unit",
        /// Docker does not answer.
        NoDocker = "no-docker",
        /// Compose is missing, or cannot read the project in that folder.
        NoProject = "no-project",
        /// An image of the project has not been pulled.
        NoImage = "no-image",
        /// Compose did not read the project in that folder in time.
        SlowCompose = "slow-compose",
        /// The project in that folder differs from the one that runs.
        OtherProject = "other-project",
        /// Its image of that name is not the one that runs.
        OtherImage = "other-image",
        /// Docker's disk has no room to fetch that image from the holder.
        NoRoom = "no-room",
        /// A network of the project is missing or unfit, and sfha cannot create it.
        NoNetwork = "no-network",
        /// An external volume of the project is missing.
        NoVolume = "no-volume",
        /// A file or folder that the project reads is missing.
        NoPath = "no-path",
        /// A folder of the project is empty or not mounted, so its containers would wait for their data.
        NoData = "no-data",
        /// The project has last written that Docker volume on another node. The containers that mount it would wait.
        VolumeElsewhere = "volume-elsewhere",
        /// Version 1 of Compose cannot replace containers with this node's Docker.
        OldCompose = "old-compose",
        /// A container asks for that many processors, and the node has fewer.
        TooFewProcessors = "too-few-processors",
        /// Docker does not have the runtime of that name.
        NoRuntime = "no-runtime",
        /// The Compose service of that name reserves a GPU, and the node has no driver or no toolkit for one.
        NoGpu = "no-gpu",
        /// A device of the project is missing.
        NoDevice = "no-device",
        /// A symbolic link into a replicated folder is missing. `name` gives the link as `PATH -> TARGET`.
        NoSymlink = "no-symlink",
        /// The project publishes a port on the address in `name`, which is neither an address of the node nor a VIP.
        NoAddress = "no-address",
        /// Its Docker would not find a volume in that replicated folder.
        OtherDockerRoot = "other-docker-root",
        /// Its Docker is older than the release in `name`, which has written the data of the service `docker`.
        OldDocker = "old-docker",
        /// That setting of its Docker differs from the holder's.
        OtherDockerSetting = "other-docker-setting",
        /// The project in another folder has the same name, and Compose would replace its containers.
        NameTaken = "name-taken",
        /// The named volumes and folders of the project would stay on the node that runs it.
        LocalData = "local-data",
        /// The standby unit of the service has failed there.
        StandbyUnit = "standby-unit",
        /// Its copy of a replicated service may lack writes, or does not work.
        NotInSync = "not-in-sync",
        /// Its copy has every write, and has yet to replay them or to restart.
        ReplayLate = "replay-late",
        /// `replicas.async` names it: only an operator promotes its copy.
        Async = "async",
        /// Its copy admits other clients than the primary does.
        OtherSettings = "other-settings",
        /// Without the primary, too few nodes would be left to record a promotion, or too few copies for `min_copies`.
        TooFewNodes = "too-few-nodes",
        /// The resource has failed there, and is not tried again yet.
        Failed = "failed",
        /// Its disk is full, read-only or stalled.
        Disk = "disk",
        /// `sfha-guard` does not run.
        NoGuard = "no-guard",
        /// It was away, and too few disks work to record its return.
        NotRecorded = "not-recorded",
    }
}

impl Obstacle {
    /// The node is out of service, or is not meant to have the resource: there is nothing to repair for it.
    #[must_use]
    pub fn is_expected(&self) -> bool {
        matches!(
            self,
            Self::Offline | Self::NoDaemon | Self::Standby | Self::Excluded | Self::Witness | Self::Async
        )
    }

    /// Whether only some containers of a service wait because of this obstacle. A single project fails as a whole for
    /// lack of hardware, but Docker itself starts all other containers.
    #[must_use]
    pub fn is_partial(&self, is_docker: bool) -> bool {
        match self {
            Self::NoData | Self::VolumeElsewhere => true,
            Self::NoDevice | Self::NoInterface | Self::NoAddress => is_docker,
            _ => false,
        }
    }
}

impl NotReady {
    /// `REASON` or `REASON:NAME`, as in the details of doctor.
    #[must_use]
    pub fn to_text(&self) -> String {
        self.name.as_ref().map_or_else(|| self.reason.to_string(), |name| format!("{}:{name}", self.reason))
    }
}

/// The readiness of a VIP or a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Readiness<'a> {
    pub name: &'a str,
    pub holder: Option<&'a str>,
    pub ready_on: &'a [String],
    pub not_ready: &'a [NotReady],
}

impl Readiness<'_> {
    /// False without quorum.
    #[must_use]
    pub fn is_known(&self) -> bool {
        !self.ready_on.is_empty() || !self.not_ready.is_empty()
    }

    /// Whether the obstacle is something to repair. On the holder, only what keeps containers waiting is.
    #[must_use]
    pub fn is_hindered_by(&self, found: &NotReady) -> bool {
        !found.reason.is_expected() && (self.holder != Some(&found.node) || found.starts_partly)
    }

    /// Whether the node holds the resource or could take it over. A replica that is late with its replay counts,
    /// because it takes over once it has replayed its log.
    #[must_use]
    pub fn can_be_on(&self, node: &str) -> bool {
        self.holder == Some(node)
            || self.ready_on.iter().any(|ready| ready == node)
            || self.not_ready.iter().any(|it| it.node == node && it.reason == Obstacle::ReplayLate)
    }
}

impl ClusterStatus {
    /// The resources that are in a maintenance of their own.
    pub fn maintained(&self) -> impl Iterator<Item = &str> {
        let vips = self.vips.iter().filter(|it| it.maintenance).map(|it| it.name.as_str());
        vips.chain(self.services.iter().filter(|it| it.maintenance).map(|it| it.name.as_str()))
    }

    /// Whether the cluster is in maintenance, or that resource.
    #[must_use]
    pub fn is_maintained(&self, name: &str) -> bool {
        self.maintenance || self.maintained().any(|other| other == name)
    }

    /// The readiness of all VIPs, then of all services.
    pub fn readiness(&self) -> impl Iterator<Item = Readiness<'_>> {
        let vips = self.vips.iter().map(|it| (&it.name, &it.holder, &it.ready_on, &it.not_ready));
        let services = self.services.iter().map(|it| (&it.name, &it.holder, &it.ready_on, &it.not_ready));
        vips.chain(services).map(|(name, holder, ready_on, not_ready)| Readiness {
            name,
            holder: holder.as_deref(),
            ready_on,
            not_ready,
        })
    }
}

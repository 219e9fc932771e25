//! What the containers need of their node. The holder notes it in Docker's `data-root`, so each copy has it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, UdpSocket};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use sfha_core::config::volume::is_inside;
use sfha_drivers::volume::dockerd::NEEDS;
use sfha_proto::readiness::Obstacle;

use super::library::Library;
use super::{Setup, note, noted};
use crate::actuators::compose::{Look, Looks, Storage, may_hold_data, on_host, resolved, storage_of};
use crate::io::docker::{self, Container};

/// Containers mount these to use the programs, certificates and logs of their node, with or without `:ro`.
const OF_THE_SYSTEM: [&str; 10] = [
    "/bin",
    "/lib",
    "/sbin",
    "/usr/bin",
    "/usr/lib",
    "/usr/sbin",
    "/usr/share",
    "/etc/pki",
    "/etc/ssl/certs",
    "/var/log",
];

/// This exists while the driver of NVIDIA is loaded.
const NVIDIA: &str = "/proc/driver/nvidia";

/// A path of the node that a container mounts for its data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bind {
    /// What Docker mounts into the container.
    pub source: String,
    /// Where the files are. It differs for a Docker volume that stands for a folder.
    pub path: String,
    /// The container may write there.
    pub is_written: bool,
}

/// A container, and what it mounts.
#[derive(Debug, Clone)]
pub struct Uses {
    /// As Docker describes it.
    pub container: Container,
    /// Its mounts, except those of the node itself and those in Docker's `data-root`.
    pub binds: Vec<Bind>,
    /// The interfaces of the node on which its networks lie, as with macvlan.
    pub interfaces: Vec<String>,
}

impl Uses {
    /// # Errors
    /// Docker does not answer.
    pub async fn of(container: Container, root: &str) -> io::Result<Self> {
        let mut binds = Vec::new();
        for mount in container.mounts.iter().flatten() {
            let path = match &mount.name {
                None => mount.source.clone(),
                Some(name) => {
                    match docker::volume(name).await?.map(|it| storage_of(&it["Driver"], &it["Options"])) {
                        Some(Storage::Folder(path)) => path,
                        // An owner may have moved it to a larger disk, and left a symbolic link.
                        Some(Storage::Docker) => {
                            let source = mount.source.clone();
                            tokio::task::spawn_blocking(move || resolved(&source)).await?
                        }
                        Some(Storage::Elsewhere) | None => continue,
                    }
                }
            };
            let path = PathBuf::from_iter(Path::new(&path).components());
            let is_of_node = path.starts_with(root) || OF_THE_SYSTEM.iter().any(|it| path.starts_with(it));
            if let Some(path) =
                path.to_str().filter(|it| it.starts_with('/') && !is_of_node && may_hold_data(it, root))
            {
                binds.push(Bind {
                    source: mount.source.clone(),
                    path: path.to_owned(),
                    is_written: mount.is_written,
                });
            }
        }
        let mut interfaces = Vec::new();
        for name in container.networks() {
            interfaces.extend(docker::networks::parent_of(name).await?);
        }
        Ok(Self { container, binds, interfaces })
    }
}

/// What a node needs to run the containers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Needs {
    /// That of the last holder.
    pub setup: Option<Setup>,
    /// The storage driver that has the images.
    pub driver: String,
    /// By the ID of a container that is in no usual control group, the pattern that a lease has to name for it.
    pub groups: BTreeMap<String, String>,
    /// By the source of a mount: its folder and the disks inside it, unless they are replicated.
    libraries: BTreeMap<String, BTreeMap<String, Library>>,
    /// The sources of the containers that are meant to run.
    wanted: BTreeSet<String>,
    /// The devices of these containers.
    devices: BTreeSet<String>,
    interfaces: BTreeSet<String>,
    /// The addresses on which they publish ports.
    addresses: BTreeSet<IpAddr>,
}

fn machine() -> String {
    std::fs::read_to_string("/etc/machine-id").unwrap_or_default().trim().to_owned()
}

/// A disk that sleeps takes its time, and a share that hangs counts as unreadable in the end.
async fn look(looks: &mut Looks, path: &str) -> Look {
    loop {
        if let Some(found) = looks.at(path).await {
            return found;
        }
    }
}

impl Needs {
    /// This function blocks. `None` before the first start of the service.
    #[must_use]
    pub fn recall(root: &str) -> Option<Self> {
        noted(&Path::new(root).join(NEEDS))
    }

    pub(super) fn store(&self, root: &str) {
        note(&Path::new(root).join(NEEDS), self);
    }

    /// Learns from all containers that exist. `is_wanted` tells those that are meant to run. Only the folders of containers
    /// that run are looked at, and only if they are new or had no files, or if the container `has_started`.
    /// The folders that are or will be `replicated` are left out.
    pub async fn learn(
        &mut self,
        all: &[&Uses],
        replicated: &[String],
        is_wanted: impl Fn(&Container) -> bool,
        has_started: impl Fn(&Container) -> bool,
        looks: &mut Looks,
    ) {
        self.libraries.retain(|source, parts| {
            parts.retain(|path, _| !is_inside(path, replicated));
            !parts.is_empty() && all.iter().flat_map(|it| &it.binds).any(|it| it.source == *source)
        });
        for Uses { container, binds, .. } in all.iter().copied().filter(|it| it.container.state.running) {
            for bind in binds.iter().filter(|it| !is_inside(&it.path, replicated)) {
                let is_known =
                    self.libraries.get(&bind.source).is_some_and(|it| it.values().all(|it| it.had_files));
                if is_known && !has_started(container) {
                    continue;
                }
                let found = look(looks, &bind.path).await;
                if is_inside(&found.sight.site.real, replicated) {
                    self.libraries.remove(&bind.source);
                    continue;
                }
                let mut parts = self.libraries.remove(&bind.source).unwrap_or_default();
                let mut sights = vec![(bind.path.clone(), found.sight)];
                for path in found.inner.iter().map(|it| format!("{}/{it}", bind.path)) {
                    sights.push((path.clone(), look(looks, &path).await.sight));
                }
                for (path, sight) in sights {
                    // A disk that has gone under a running container is still needed.
                    if parts.get(&path).is_none_or(|it| it.is_there(&sight, &machine())) {
                        parts.insert(path, Library::seen(&sight, &machine()));
                    }
                }
                self.libraries.insert(bind.source.clone(), parts);
            }
        }
        let wanted = || all.iter().filter(|it| is_wanted(&it.container));
        self.wanted = wanted().flat_map(|it| &it.binds).map(|it| it.source.clone()).collect();
        self.wanted.retain(|it| self.libraries.contains_key(it));
        self.devices = wanted()
            .flat_map(|it| it.container.devices().chain(it.container.asks_for_gpu().then_some(NVIDIA)))
            .map(str::to_owned)
            .collect();
        self.interfaces = wanted().flat_map(|it| it.interfaces.clone()).collect();
        self.addresses = wanted().flat_map(|it| it.container.published_addresses()).collect();
    }

    /// Whether the mount with that source is outside the replicated folders.
    #[must_use]
    pub fn is_library(&self, source: &str) -> bool {
        self.libraries.contains_key(source)
    }

    /// The folders behind these sources of mounts that this node lacks.
    pub(super) async fn absent(
        &self,
        sources: impl IntoIterator<Item = &String>,
        looks: &mut Looks,
    ) -> Vec<String> {
        let mut absent = Vec::new();
        let all = Vec::from_iter(sources.into_iter().filter_map(|it| self.libraries.get(it)).flatten());
        for (path, library) in all {
            if !absent.contains(path) && !library.is_there(&look(looks, path).await.sight, &machine()) {
                absent.push(path.clone());
            }
        }
        absent
    }

    pub(super) fn absent_interfaces(&self) -> BTreeSet<String> {
        self.interfaces.iter().filter(|it| !has_interface(it)).cloned().collect()
    }

    /// All that this node lacks, the worst first. `own` is its Docker.
    pub(super) async fn lacks(
        &self,
        own: &Setup,
        vips: &[IpAddr],
        looks: &mut Looks,
    ) -> Vec<(Obstacle, String)> {
        let mut all = self.setup.as_ref().map(|it| own.lacks(it)).unwrap_or_default();
        all.extend(self.absent(&self.wanted, looks).await.into_iter().map(|it| (Obstacle::NoData, it)));
        all.extend(
            self.devices
                .iter()
                .filter(|it| !Path::new(it).exists())
                .map(|it| (Obstacle::NoDevice, it.clone())),
        );
        all.extend(self.absent_interfaces().into_iter().map(|it| (Obstacle::NoInterface, it)));
        let is_foreign = |it: &&IpAddr| {
            !vips.contains(it)
                && UdpSocket::bind((**it, 0)).is_err_and(|it| it.kind() == io::ErrorKind::AddrNotAvailable)
        };
        all.extend(self.addresses.iter().filter(is_foreign).map(|it| (Obstacle::NoAddress, it.to_string())));
        all
    }
}

/// Docker makes the interface of a VLAN itself, so its parent is enough.
pub(super) fn has_interface(name: &str) -> bool {
    Path::new("/sys/class/net").join(name.split('.').next().unwrap_or(name)).exists()
}

/// The folders of this node that are mounts of a volume.
pub(super) fn replicated_folders() -> Vec<String> {
    on_host().iter().filter(|it| it.is_of_volume).map(|it| it.point.display().to_string()).collect()
}

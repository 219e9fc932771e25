//! The volumes and folders that a project writes to on its node.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::{MetadataExt as _, chown};
use std::path::Path;
use std::{fs, io};

use serde_json::json;
use sfha_core::refusal::invalid;
use sfha_core::state::sharing::Paths;
use sfha_proto::Failure;
use sfha_proto::status::ProjectFailure;

use super::model::Model;
use super::mounts::{self, Mount, Storage, is_inside, list, storage_of};
use super::notes::Settings;
use super::{Project, docker_root, local_image};
use crate::io::docker::{self, Container, Info};

/// No folder is replicated that has one of these in it: they belong to the node.
const OF_THE_NODE: [&str; 11] = [
    "/boot",
    "/etc/sfha",
    "/etc/hosts",
    "/etc/passwd",
    "/etc/group",
    "/etc/resolv.conf",
    "/tmp",
    "/usr/bin/docker",
    "/var/lib/sfha",
    "/var/log",
    "/var/tmp",
];

/// Monitoring reads these, and all that is in them. Each node has its own, and Docker's folder is one of them.
const DESCRIBING_THE_NODE: [&str; 15] = [
    "/boot",
    "/etc/hostname",
    "/etc/machine-id",
    "/etc/os-release",
    "/usr/lib/modules",
    "/usr/lib/os-release",
    "/usr/share/zoneinfo",
    "/var/lib/containerd",
    "/var/lib/dbus",
    "/var/lib/docker",
    "/var/log/auth.log",
    "/var/log/journal",
    "/var/log/kern.log",
    "/var/log/messages",
    "/var/log/syslog",
];

/// Where a project keeps its data on this node, and what else it uses there.
#[derive(Debug, Default)]
pub struct Data {
    /// The paths that the project uses. They need not exist yet.
    pub paths: Paths,
    /// For each path that replaces an anonymous Docker volume, the folder in which that Docker volume
    /// still has the data.
    pub origins: BTreeMap<String, String>,
    /// The mounted paths that belong to the node. They need no step, but may be excluded.
    pub of_node: Vec<String>,
    /// The anonymous volumes that no folder can replace.
    pub unmovable: Vec<String>,
    /// Where the host has mounted disks and shares.
    pub mounts: Vec<String>,
    /// The containers of other projects whose network, processes or Docker volumes this project uses.
    pub joined: BTreeSet<String>,
    /// The names by which other projects can join the containers of this one.
    pub container_names: BTreeSet<String>,
}

/// Something on this node that a project writes to.
#[derive(Debug)]
pub struct Store {
    kind: Kind,
    /// `None` for the anonymous volumes of a service with several containers: one folder cannot replace them.
    path: Option<String>,
}

#[derive(Debug)]
enum Kind {
    Bind {
        source: String,
    },
    Named {
        key: String,
        name: String,
    },
    /// The volume `name` replaces it once its folder exists.
    Anonymous {
        service: String,
        target: String,
        name: String,
    },
}

impl Project {
    /// # Errors
    /// `invalid-parameter`: Compose cannot read it, Docker does not answer, or an image is missing, which may declare volumes.
    pub async fn data(&self) -> Result<Data, Failure> {
        let model = self.checked_model().await?;
        let silent = |_| invalid("folder", &self.folder, "project-docker");
        for image in model.images() {
            if local_image(&image).await.map_err(silent)?.is_none() {
                return Err(invalid("image", &image, "project-image"));
            }
        }
        self.data_of(&model).await.map_err(silent)
    }

    async fn data_of(&self, model: &Model) -> io::Result<Data> {
        let (info, containers) = (docker::info().await?, docker::containers_of_name(model.name()).await?);
        let stores = stores(model, &info, &[]).await?;
        let origin = |it: &Store| Some((it.path.clone()?, it.kind.unnamed(&containers).next()?.1.to_owned()));
        let sources = model.mounts().filter_map(|it| it.source);
        Ok(Data {
            paths: self.paths(model, &info, &stores).await?,
            origins: stores.iter().filter_map(origin).collect(),
            of_node: sources.filter(|it| is_of_node(it, &info.docker_root_dir)).map(str::to_owned).collect(),
            unmovable: left_behind(stores.iter().filter(|it| it.path.is_none()), &[], &[]),
            mounts: mounts::of_host(),
            joined: &model.joined_containers() - &model.containers(),
            container_names: model.containers(),
        })
    }

    pub(super) async fn paths(&self, model: &Model, info: &Info, stores: &[Store]) -> io::Result<Paths> {
        let path_of = |source: &str| match source.starts_with('/') {
            true => source.replace("$$", "$"),
            false => info.folder_of_volume(&model.volume_name(source)),
        };
        let (folder, read) = (self.folder.clone(), Vec::from_iter(model.read_sources().map(path_of)));
        let (written, root) =
            (stores.iter().filter_map(|it| it.path.clone()).collect(), info.docker_root_dir.clone());
        let resolve = move || {
            let table = mounts::table();
            let read = read
                .iter()
                .filter_map(|it| mounts::local_path(it, &table))
                .filter(|it| !is_of_node(it, &root))
                .collect();
            Paths { folder: mounts::resolved(&folder), written, read }
        };
        Ok(tokio::task::spawn_blocking(resolve).await?)
    }
}

/// An anonymous volume that a container has in the place of a replicated folder.
pub struct Fresh {
    pub service: String,
    /// The folder of the anonymous volume.
    pub source: String,
    /// The replicated folder, and the name of its Docker volume.
    pub folder: String,
    pub name: String,
}

pub async fn fresh_volumes(
    model: &Model,
    info: &Info,
    replicated: &[String],
    container: &Container,
) -> io::Result<Vec<Fresh>> {
    let fresh = |Store { kind, path }| {
        let source = kind.unnamed(std::slice::from_ref(container)).next()?.1.to_owned();
        let Kind::Anonymous { service, name, .. } = kind else { return None };
        Some(Fresh { service, source, folder: path.filter(|it: &String| is_inside(it, replicated))?, name })
    };
    Ok(stores(model, info, replicated).await?.into_iter().filter_map(fresh).collect())
}

/// The replicated folder of a Docker volume. Docker may have another `data-root` on the node where it was imported.
pub fn replicated_volume<'a>(name: &str, replicated: &'a [String]) -> Option<&'a String> {
    replicated.iter().find(|it| it.ends_with(&format!("/volumes/{name}/_data")))
}

/// Whether a folder has no entry, or cannot be read.
pub async fn is_empty(folder: String) -> bool {
    let has_entry = || fs::read_dir(folder).is_ok_and(|mut it| it.next().is_some());
    matches!(tokio::task::spawn_blocking(has_entry).await, Ok(false))
}

/// Whether a path belongs to the node, so that it is neither copied nor missed. `docker_root` is Docker's folder.
pub fn is_of_node(path: &str, docker_root: &str) -> bool {
    let path = Path::new(path);
    let is_in_volume = [docker_root, "/var/lib/docker"]
        .iter()
        .any(|root| path.strip_prefix(Path::new(root).join("volumes")).is_ok_and(|it| it.iter().count() > 0));
    OF_THE_NODE.iter().any(|it| Path::new(it).starts_with(path))
        || (DESCRIBING_THE_NODE.iter().chain([&docker_root]).any(|it| path.starts_with(it)) && !is_in_volume)
}

/// Whether a project may miss files at a path. A boot empties the folders for temporary files.
pub fn may_hold_data(path: &str, docker_root: &str) -> bool {
    let is_temporary = ["/tmp", "/var/tmp"].iter().any(|it| Path::new(path).starts_with(it));
    !is_of_node(path, docker_root) && !mounts::is_of_host(path.as_ref()) && !is_temporary
}

impl Store {
    /// The folder by which it is replicated, or would be.
    pub fn folder(&self) -> Option<&str> {
        self.path.as_deref()
    }

    /// The service and the target of an anonymous volume, and the folder that has its files.
    pub fn anonymous<'a>(&'a self, containers: &'a [Container]) -> Option<(&'a str, &'a str, &'a str)> {
        let (Kind::Anonymous { service, target, .. }, Some(named)) = (&self.kind, &self.path) else {
            return None;
        };
        let unnamed = self.kind.unnamed(containers).next().filter(|_| !Path::new(named).is_dir());
        Some((service, target, unnamed.map_or(named, |(_, folder)| folder)))
    }
}

impl Kind {
    /// The containers that still have this anonymous volume, with its folder.
    fn unnamed<'a>(&self, all: &'a [Container]) -> impl Iterator<Item = (&'a Container, &'a str)> {
        all.iter().filter_map(move |container| {
            let Self::Anonymous { service, target, name } = self else { return None };
            let volume = container.volume_at(target).filter(|it| it.name.as_ref() != Some(name))?;
            (container.service() == service).then_some((container, volume.source.as_str()))
        })
    }
}

pub async fn stores(model: &Model, info: &Info, replicated: &[String]) -> io::Result<Vec<Store>> {
    let mut all = Vec::new();
    let bind = |source: &str| Store {
        kind: Kind::Bind { source: source.to_owned() },
        path: Some(source.replace("$$", "$")),
    };
    for (service, entry) in model.services() {
        let mut anonymous = local_image(&model.image_of(service)).await?.unwrap_or_default().volumes;
        // The image may be missing, or may not list its volumes. The names of the replicated folders record them.
        let recorded = replicated.iter().filter_map(|folder| anonymous_in(model, folder));
        for (_, target) in recorded.filter(|(owner, _)| *owner == service) {
            anonymous.retain(|it| key_of_anonymous(service, it) != key_of_anonymous(service, &target));
            anonymous.push(target);
        }
        anonymous.retain(|target| !is_covered(model, service, target));
        for mount in list(&entry["volumes"]).filter_map(Mount::read).filter(|it| it.is_written) {
            match mount.source {
                None => anonymous.push(mount.target.to_owned()),
                Some(path) if path.starts_with('/') => all.push(bind(path)),
                Some(key) => match storage(model, key).await? {
                    Storage::Docker => {
                        let name = model.volume_name(key);
                        all.push(Store {
                            path: Some(info.folder_of_volume(&name)),
                            kind: Kind::Named { key: key.to_owned(), name },
                        });
                    }
                    Storage::Folder(path) => all.push(bind(&path)),
                    Storage::Elsewhere => {}
                },
            }
        }
        let is_single =
            [&entry["scale"], &entry["deploy"]["replicas"]].iter().all(|it| it.as_u64().unwrap_or(1) <= 1);
        for target in anonymous {
            let name = model.volume_name(&key_of_anonymous(service, &target));
            let path = is_single.then(|| info.folder_of_volume(&name));
            all.push(Store { kind: Kind::Anonymous { service: service.clone(), target, name }, path });
        }
    }
    let links = docker_root::missing_links(model, info, replicated).await?;
    let root = info.docker_root_dir.clone();
    let resolve = move || {
        let table = mounts::table();
        let real = |path: String| {
            let link = links.iter().find(|it| it.own == path && it.hides_nothing());
            mounts::resolved(link.map_or(&path, |it| &it.replicated))
        };
        let local = |Store { kind, path }| match kind {
            Kind::Bind { .. } => {
                let real = mounts::local_path(&path?, &table).filter(|it| !is_of_node(it, &root))?;
                Some(Store { path: Some(real), kind })
            }
            _ => Some(Store { path: path.map(real), kind }),
        };
        all.into_iter().filter_map(local).collect()
    };
    Ok(tokio::task::spawn_blocking(resolve).await?)
}

/// Whether the project puts something where the image of a service declares a volume.
fn is_covered(model: &Model, service: &str, target: &str) -> bool {
    let entry = model.service(service);
    let lenders = list(&entry["volumes_from"])
        .filter_map(|it| it.as_str()?.trim_start_matches("service:").split(':').next());
    let lenders: Vec<&str> = lenders.collect();
    let mounted = lenders.iter().chain([&service]).flat_map(|it| list(&model.service(it)["volumes"]));
    let in_memory = list(&entry["tmpfs"]).filter_map(|it| it.as_str()?.split(':').next());
    mounted
        .filter_map(Mount::read)
        .map(|it| it.target)
        .chain(in_memory)
        .any(|it| Path::new(it) == Path::new(target))
        || lenders.iter().any(|it| model.image_of(it) == model.image_of(service))
}

fn key_of_anonymous(service: &str, target: &str) -> String {
    let one = |byte: u8| match byte {
        b'/' => ".".to_owned(),
        _ if byte == b'-' || byte.is_ascii_alphanumeric() => char::from(byte).into(),
        _ => format!("_{byte:02x}"),
    };
    format!("sfha_{service}_{}", target.trim_matches('/').bytes().map(one).collect::<String>())
}

/// The service and the path of the anonymous volume that a folder replaces: the reverse of [`key_of_anonymous`].
pub fn anonymous_in<'a>(model: &'a Model, folder: &str) -> Option<(&'a String, String)> {
    let name = folder.strip_suffix("/_data")?.rsplit('/').next()?;
    let target_for = |service: &str| {
        let escaped =
            name.strip_prefix(&model.volume_name(&key_of_anonymous(service, "")))?.replace('.', "/");
        let mut parts = escaped.split('_');
        let mut bytes = format!("/{}", parts.next()?).into_bytes();
        for part in parts {
            let (code, rest) = part.split_at_checked(2)?;
            bytes.push(u8::from_str_radix(code, 16).ok()?);
            bytes.extend(rest.bytes());
        }
        String::from_utf8(bytes).ok()
    };
    let owners = model.services().filter_map(|(service, _)| Some((service, target_for(service)?)));
    owners.max_by_key(|(service, _)| service.len())
}

/// Docker keeps a volume as it was created, whatever the file says by now.
pub async fn storage(model: &Model, key: &str) -> io::Result<Storage> {
    Ok(match docker::volume(&model.volume_name(key)).await? {
        Some(volume) => storage_of(&volume["Driver"], &volume["Options"]),
        None => storage_of(&model.volume(key)["driver"], &model.volume(key)["driver_opts"]),
    })
}

/// Names the stores that are neither `replicated` nor `excluded`: by path, by the name of the Docker volume, or as
/// `SERVICE:PATH` for an anonymous one.
pub fn left_behind<'a>(
    stores: impl IntoIterator<Item = &'a Store>,
    replicated: &[String],
    excluded: &[String],
) -> Vec<String> {
    let is_settled = |path: &String| is_inside(path, replicated) || is_inside(path, excluded);
    let left = stores.into_iter().filter(|it| !it.path.as_ref().is_some_and(is_settled));
    let names = left.map(|store| match &store.kind {
        // As `replicas.folders` needs it.
        _ if let Some(path) = &store.path
            && !replicated.is_empty() =>
        {
            path.clone()
        }
        Kind::Bind { source: name } | Kind::Named { key: name, .. } => name.clone(),
        Kind::Anonymous { service, target, .. } => format!("{service}:{target}"),
    });
    names.collect::<BTreeSet<_>>().into_iter().collect()
}

/// Finds a replicated folder whose Docker volume lies elsewhere on this node, or that several containers would need.
pub fn misplaced<'a>(stores: &[Store], replicated: &'a [String]) -> Option<&'a String> {
    stores.iter().find_map(|Store { kind, path }| {
        let (Kind::Named { name, .. } | Kind::Anonymous { name, .. }) = kind else { return None };
        if path.as_ref().is_some_and(|path| is_inside(path, replicated)) {
            return None;
        }
        replicated.iter().find(|it| it.ends_with(&format!("/{name}/_data")))
    })
}

/// Makes the project use the volumes whose folders replication has made. Fails if it would start without replicated data.
pub async fn adopt_volumes(model: &mut Model, info: &Info, settings: &Settings) -> io::Result<()> {
    let replicated = &settings.replicated;
    let (stores, table) = (stores(model, info, replicated).await?, mounts::table());
    // Docker 23 unmounts the folders of all volumes when it starts.
    let is_unmounted = |it: &&String| {
        it.ends_with("/_data")
            && !table.contains(&format!(" {} ", mounts::resolved(it).replace(' ', "\\040")))
            && !settings.is_unimported(it)
    };
    if let Some(folder) = misplaced(&stores, replicated).or_else(|| replicated.iter().find(is_unmounted)) {
        return Err(io::Error::other(format!("{folder}: {}", ProjectFailure::NotMounted)));
    }
    for link in docker_root::missing_links(model, info, replicated).await? {
        link.create().map_err(|error| io::Error::other(format!("{}: {error}", link.own)))?;
    }
    let containers = docker::containers_of_name(model.name()).await?;
    for Store { kind, path } in stores {
        let Some(path) = path.filter(|it| !matches!(kind, Kind::Bind { .. }) && Path::new(it).is_dir())
        else {
            continue;
        };
        match &kind {
            Kind::Bind { .. } => {}
            Kind::Named { key, name } => register(model, key, name, &path).await?,
            Kind::Anonymous { service, target, name } => {
                register(model, name, name, &path).await?;
                model.name_volume(service, target, name);
                // Version 1 of Compose would hand the anonymous volume on to the new container.
                for (container, _) in kind.unnamed(&containers) {
                    docker::remove(&container.id).await?;
                }
            }
        }
    }
    Ok(())
}

/// Docker resets the owner and the mode of the folder when it creates a volume.
async fn register(model: &Model, key: &str, name: &str, folder: &str) -> io::Result<()> {
    if docker::volume(name).await?.is_some() {
        return Ok(());
    }
    let before = fs::metadata(folder)?;
    let labels = json!({"com.docker.compose.project": model.name(), "com.docker.compose.volume": key});
    let created = docker::create_volume(&json!({"Name": name, "Labels": labels})).await;
    chown(folder, Some(before.uid()), Some(before.gid()))?;
    fs::set_permissions(folder, before.permissions()).and(created)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replicated_folder_names_the_anonymous_volume_that_it_replaces() {
        let model = Model::of(json!({"services": {"db": {}, "db_old": {}}}));
        for (service, target) in [("db", "/var/lib/a.b_é"), ("db_old", "/2e"), ("db", "/data")] {
            let folder =
                format!("/d/volumes/{}/_data", model.volume_name(&key_of_anonymous(service, target)));
            assert_eq!(anonymous_in(&model, &folder), Some((&service.into(), target.into())));
        }
        assert_eq!(anonymous_in(&model, "/d/volumes/_db/_data"), None);
    }

    #[test]
    fn what_monitoring_mounts_belongs_to_the_node_but_a_docker_volume_does_not() {
        let of_node = "/ /etc /etc/machine-id /var/log /var/log/journal/a /var/lib/docker /var/lib/docker/containers \
                       /data/docker /data/docker/volumes";
        let data =
            "/data /etc/nginx /var/log/nginx /var/lib/docker/volumes/a/_data /data/docker/volumes/a /srv";
        for (paths, expected) in [(of_node, true), (data, false)] {
            paths.split(' ').for_each(|it| assert_eq!(is_of_node(it, "/data/docker"), expected, "{it}"));
        }
    }

    #[test]
    fn each_target_has_a_volume_of_its_own() {
        let keys = ["/a/b/", "/a.b", "/a_b"].map(|target| key_of_anonymous("db", target));
        assert_eq!(keys, ["sfha_db_a.b", "sfha_db_a_2eb", "sfha_db_a_5fb"]);
    }
}

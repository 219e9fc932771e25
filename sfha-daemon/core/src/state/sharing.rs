//! Which volume gets each folder of a Compose project. A folder is replicated once, however many projects use it.
//!
//! A project that uses a folder in the volume of another service, its *lender*, goes `with` that service.

use std::collections::BTreeSet;
use std::path::Path;

use super::ClusterState;
use crate::config::ServiceKind;
use crate::config::volume::{is_inside, may_be_replicated};

/// The paths on its node that a project uses.
#[derive(Debug, Clone, Default)]
pub struct Paths {
    pub folder: String,
    pub written: Vec<String>,
    pub read: Vec<String>,
}

impl Paths {
    pub fn all(&self) -> impl Iterator<Item = &String> {
        [&self.folder].into_iter().chain(&self.written).chain(&self.read)
    }
}

/// The files that follow a service to another node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Files {
    /// The folders of the service's own volume, and of the volumes of the services that it goes with.
    pub replicated: Vec<String>,
    /// The service whose volume has this service's files: the service itself if it has a volume, or else the one whose
    /// volume contains the project's folder.
    pub volume: Option<String>,
}

impl ClusterState {
    #[must_use]
    pub fn files_of(&self, name: &str) -> Files {
        let Some(service) = self.services.get(name) else { return Files::default() };
        let project = ServiceKind::of(&service.unit).project();
        let names = [name].into_iter().chain(service.with.iter().map(String::as_str));
        let mut volumes = names.filter_map(|owner| Some((owner, &self.volume_of(owner)?.folders)));
        let replicated = volumes.clone().flat_map(|(_, folders)| folders.clone()).collect();
        let found = volumes.find(|(owner, folders)| {
            *owner == name || project.iter().any(|it| is_inside(&it.folder, folders))
        });
        Files { replicated, volume: found.map(|(owner, _)| owner.to_owned()) }
    }

    /// The services whose volumes contain any of `paths`, each with the first such path.
    pub fn lenders<'a>(&'a self, paths: &'a Paths) -> impl Iterator<Item = (&'a String, &'a String)> {
        self.services.iter().filter_map(|(name, service)| {
            Some((name, paths.all().find(|path| is_inside(path, service.replicated_folders()))?))
        })
    }
}

/// What keeps a folder out of a new volume.
pub struct Limits<'a> {
    pub state: &'a ClusterState,
    /// Where the node has mounted disks and shares.
    pub mounts: &'a [String],
    pub excluded: &'a [String],
}

impl Limits<'_> {
    fn is_replicated(&self, path: &str) -> bool {
        self.state.services.values().any(|it| is_inside(path, it.replicated_folders()))
    }

    /// Whether `path` can follow a service to another node:
    /// a volume contains it already, or could be mounted in its place.
    #[must_use]
    pub fn can_follow(&self, path: &str) -> bool {
        let volumes = self.state.services.values().flat_map(|it| it.replicated_folders());
        let has_mount = self.mounts.iter().chain(volumes).any(|it| Path::new(it).starts_with(path));
        self.is_replicated(path) || (may_be_replicated(path) && !has_mount)
    }

    /// The folders that a project has to add to its own volume.
    /// The project's folder comes first, and is not left out even if it is excluded.
    #[must_use]
    pub fn folders(&self, project: &Paths) -> Vec<String> {
        let data = project.written.iter().filter(|it| self.can_follow(it) && !is_inside(it, self.excluded));
        let new = [&project.folder].into_iter().chain(data).filter(|it| !self.is_replicated(it));
        outermost(&Vec::from_iter(new.cloned()))
    }

    /// The paths that a project would write to outside of any volume, although no operator has excluded them.
    #[must_use]
    pub fn left_behind(&self, project: &Paths) -> Vec<String> {
        let left = project.written.iter().filter(|it| !self.can_follow(it) && !is_inside(it, self.excluded));
        outermost(&Vec::from_iter(left.cloned()))
    }

    /// The folders that several of `projects` use. Each gets a volume of its own, so that the failure of one project
    /// does not stop that volume.
    #[must_use]
    pub fn shared(&self, projects: &[&Paths]) -> Vec<String> {
        let mut all = outermost(&Vec::from_iter(projects.iter().flat_map(|it| self.folders(it))));
        all.retain(|folder| {
            projects.iter().filter(|it| it.all().any(|path| Path::new(path).starts_with(folder))).count() > 1
        });
        all
    }
}

/// Drops the paths that lie inside another one. Each remaining folder takes the position of the first path in it.
#[must_use]
pub fn outermost(paths: &[String]) -> Vec<String> {
    let around =
        |inner: &String| paths.iter().filter(|it| Path::new(inner).starts_with(it)).min_by_key(|it| it.len());
    let mut seen = BTreeSet::new();
    paths.iter().filter_map(around).filter(|it| seen.insert(*it)).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::compose;
    use crate::config::replicas::{Driver, Replicas};
    use crate::config::resources::Service;
    use crate::state::Node;

    fn words(text: &str) -> Vec<String> {
        text.split_whitespace().map(str::to_owned).collect()
    }

    /// Parses `FOLDER WRITTEN… | READ…`.
    fn paths(text: &str) -> Paths {
        let (written, read) = text.split_once('|').unwrap_or((text, ""));
        let mut written = words(written);
        Paths { folder: written.remove(0), written, read: words(read) }
    }

    /// The service `old` replicates `/data/old`.
    fn state() -> ClusterState {
        let mut state = ClusterState::new("prod", "lan", None, Node::new("n1", [10, 0, 0, 1].into()));
        let mut replicas = Box::new(Replicas::new(Driver::Volume));
        replicas.volume.folders = words("/data/old");
        state
            .services
            .insert("old".into(), Service { replicas: Some(replicas), ..Service::new("old.service") });
        state
    }

    #[test]
    fn each_written_folder_is_replicated_once_or_named_as_left_behind() {
        let limits =
            Limits { state: &state(), mounts: &words("/ /mnt/disk"), excluded: &words("/cache /opt") };
        for (project, own, left, lenders) in [
            ("/srv/a/docker /b /srv/a /b/c /bc /b | /r", "/srv/a /b /bc", "", 0),
            ("/opt/a /cache/a /opt/b", "/opt/a", "", 0),
            ("/srv/a /mnt/disk /mnt/disk/db /home", "/srv/a /mnt/disk/db", "/mnt/disk /home", 0),
            ("/srv/a /data /data/new", "/srv/a /data/new", "/data", 0),
            ("/srv/a /data/old/films", "/srv/a", "", 1),
            ("/srv/a | /data/old", "/srv/a", "", 1),
            ("/data/old/a", "", "", 1),
        ] {
            let it = paths(project);
            let found = (limits.folders(&it), limits.left_behind(&it), limits.state.lenders(&it).count());
            assert_eq!(found, (words(own), words(left), lenders), "{project}");
        }
    }

    #[test]
    fn a_folder_is_shared_if_one_project_writes_it_and_another_uses_a_part() {
        let limits = Limits { state: &state(), mounts: &words("/mnt/disk"), excluded: &words("/cache") };
        for (one, other, shared) in [
            ("/a /media", "/b /media", "/media"),
            ("/a /media/films", "/b /media", "/media"),
            ("/a /media/films", "/b /media/music", ""),
            ("/a", "/b | /a/public", "/a"),
            ("/stacks/a", "/b /stacks", "/stacks"),
            ("/a | /certs", "/b | /certs /", ""),
            ("/a /cache /mnt/disk /data/old", "/b /cache /mnt/disk /data/old", ""),
        ] {
            assert_eq!(limits.shared(&[&paths(one), &paths(other)]), words(shared), "{one}, {other}");
        }
    }

    #[test]
    fn only_the_volumes_of_the_services_that_it_goes_with_follow_a_project() {
        for (folder, with, replicated, volume) in [
            ("/data/old/a", "old", "/data/old", Some("old")),
            ("/a", "old", "/data/old", None),
            ("/data/old/a", "", "", None),
        ] {
            let mut state = state();
            state.services.insert(
                "a".into(),
                Service { with: words(with), ..Service::new(&compose::unit(folder).unwrap()) },
            );
            assert_eq!(
                state.files_of("a"),
                Files { replicated: words(replicated), volume: volume.map(Into::into) }
            );
        }
    }
}

//! What keeps this node from starting a project as its holder runs it.

use std::io;
use std::net::{IpAddr, UdpSocket};
use std::path::Path;

use sfha_proto::readiness::Obstacle;

use super::data::{self, Store};
use super::model::Model;
use super::mounts::{self, is_inside};
use super::namesakes::Namesakes;
use super::{Project, Version, docker_root, hardware, has_room_for, local_image};
use crate::io::docker::{self, Info};

/// A reason, and what it is about.
pub type Lack = (Obstacle, Option<String>);

/// A project on this node.
pub struct Candidate<'a> {
    pub project: &'a Project,
    pub model: &'a Model,
    pub info: &'a Info,
    pub stores: &'a [Store],
    pub replicated: &'a [String],
    pub excluded: &'a [String],
    pub vips: Vec<IpAddr>,
    /// The project's Compose files and images come from the holder.
    pub follows: bool,
    /// What another node runs, or ran last.
    pub wanted: Option<&'a Version>,
    /// The data that its containers would wait for.
    pub absent: Option<(Obstacle, String)>,
}

impl Candidate<'_> {
    pub async fn lack(&self) -> io::Result<Option<Lack>> {
        // Leave the networks of a stopped project alone: an operator may be replacing one.
        // The next start creates what is missing.
        let network = match self.wanted.is_some() || self.project.networks().is_empty() {
            true => self.project.provide_networks(self.model, false).await?,
            false => None,
        };
        if self.model.is_too_old_for(self.info) {
            return Ok(Some((Obstacle::OldCompose, None)));
        }
        let found = if let Some(found) = hardware::lack(self.model, self.info, |it| Path::new(it).exists()) {
            Some(found)
        } else if let Some(found) = self.image().await? {
            Some(found)
        } else if let Namesakes::Clash(other) = self.project.namesakes(self.model).await? {
            Some((Obstacle::NameTaken, other))
        } else if let Some(folder) = self.misplaced().await? {
            Some((Obstacle::OtherDockerRoot, folder))
        } else if let Some(name) = network {
            Some((Obstacle::NoNetwork, name))
        } else if let Some(found) = self.external_volume().await? {
            Some(found)
        } else if let Some(found) = self.surroundings().await? {
            Some(found)
        } else if let Some(path) = self.missing_path().await?
            // Where containers wait, the status has to say for what.
            && (self.absent.is_none() || self.project.running_version().is_none())
        {
            Some((Obstacle::NoPath, path))
        } else if let Some(found) = self.absent.clone() {
            Some(found)
        } else if let Some(address) = self.foreign_address() {
            Some((Obstacle::NoAddress, address.to_string()))
        } else {
            let differs = !self.follows && self.wanted.is_some_and(|it| !it.has_files_of(self.model));
            differs.then(|| (Obstacle::OtherProject, self.project.folder.clone()))
        };
        Ok(found.map(|(obstacle, name)| (obstacle, Some(name))))
    }

    async fn image(&self) -> io::Result<Option<(Obstacle, String)>> {
        for name in self.model.images() {
            let wanted = self.wanted.and_then(|it| it.images.get(&name));
            let obstacle = match (local_image(&name).await?, wanted) {
                (Some(own), _) if wanted.is_none_or(|it| it.is_same(&own)) => continue,
                (_, Some(wanted)) if self.follows && !has_room_for(wanted, self.info).await? => {
                    Obstacle::NoRoom
                }
                (Some(_), _) => Obstacle::OtherImage,
                (None, _) => Obstacle::NoImage,
            };
            return Ok(Some((obstacle, name)));
        }
        Ok(None)
    }

    /// Finds a replicated folder that this node's Docker cannot be made to use.
    async fn misplaced(&self) -> io::Result<Option<String>> {
        let links = docker_root::missing_links(self.model, self.info, self.replicated).await?;
        let blocked =
            tokio::task::spawn_blocking(|| links.into_iter().find(|it| !it.hides_nothing())).await?;
        Ok(blocked.map(|it| it.replicated).or_else(|| data::misplaced(self.stores, self.replicated).cloned()))
    }

    fn foreign_address(&self) -> Option<IpAddr> {
        let is_foreign = |it: IpAddr| {
            UdpSocket::bind((it, 0)).is_err_and(|it| it.kind() == io::ErrorKind::AddrNotAvailable)
        };
        self.model.published_addresses().find(|it| !self.vips.contains(it) && is_foreign(*it))
    }

    async fn external_volume(&self) -> io::Result<Option<(Obstacle, String)>> {
        for (key, volume) in self.model.section("volumes") {
            let name = self.model.volume_name(key);
            let is_replicated = is_inside(&self.info.folder_of_volume(&name), self.replicated)
                || data::replicated_volume(&name, self.replicated).is_some();
            if volume["external"] == true && !is_replicated && docker::volume(&name).await?.is_none() {
                return Ok(Some((Obstacle::NoVolume, name)));
            }
        }
        Ok(None)
    }

    async fn surroundings(&self) -> io::Result<Option<(Obstacle, String)>> {
        let Some(wanted) = self.wanted.map(|it| it.surroundings.clone()) else { return Ok(None) };
        let excluded = self.excluded.to_vec();
        Ok(tokio::task::spawn_blocking(move || wanted.difference(&excluded)).await?)
    }

    /// A file or folder that the project only reads. Docker would make an empty folder in its place.
    async fn missing_path(&self) -> io::Result<Option<String>> {
        let written = self.model.mounts().filter(|it| it.is_written).filter_map(|it| it.source);
        let provided =
            Vec::from_iter(written.map(str::to_owned).chain([self.replicated, self.excluded].concat()));
        let paths: Vec<String> = self
            .model
            .read_sources()
            .filter(|it| it.starts_with('/') && !is_inside(it, &provided))
            .filter(|it| !data::is_of_node(it, &self.info.docker_root_dir))
            .map(|it| it.replace("$$", "$"))
            .collect();
        let find = move || {
            let table = mounts::table();
            paths
                .into_iter()
                .find(|it| mounts::local_path(it, &table).is_some_and(|real| !Path::new(&real).exists()))
        };
        Ok(tokio::task::spawn_blocking(find).await?)
    }
}

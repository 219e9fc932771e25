//! The version of a project that its holder runs, and how this node differs from it.

use std::collections::BTreeMap;
use std::{fmt, io};

use nix::sys::statvfs::statvfs;
use serde::{Deserialize, Serialize};

use super::inputs::Digest;
use super::model::Model;
use super::networks;
use super::record::Record;
use super::surroundings::Surroundings;
use crate::io::docker::Info;
use crate::io::docker::images::{self, Image};
use crate::io::docker::networks::Network;

/// What a transfer of an image leaves free on Docker's disk.
const RESERVE_BYTES: u64 = 256 << 20;

/// The image store of containerd reports the size of compressed layers.
/// Unpacked, they are usually larger by up to this factor.
const COMPRESSION: u64 = 3;

/// By service of the cluster.
pub type Versions = BTreeMap<String, Version>;

/// It only travels in the daemons' encrypted channel, and is never shown: a digest would confirm a guessed password.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    resolved: Digest,
    /// Two versions of Compose resolve the same files differently.
    files: Option<Digest>,
    /// By the names that the project gives them.
    pub(crate) images: BTreeMap<String, Image>,
    #[serde(default)]
    pub(super) networks: Vec<Network>,
    #[serde(default)]
    pub(super) surroundings: Surroundings,
    /// The owner has removed all its containers, so a node needs nothing to take it over.
    #[serde(default)]
    pub(super) is_removed: bool,
}

impl fmt::Debug for Version {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Version").finish_non_exhaustive()
    }
}

impl Version {
    pub(super) async fn of(model: &Model, info: &Info, surroundings: Surroundings, record: &Record) -> Self {
        Self {
            resolved: model.digest(),
            files: model.inputs.is_complete.then_some(model.inputs.digest),
            images: images_of(record, info),
            networks: networks::of_holder(model).await,
            surroundings,
            is_removed: record.is_removed(),
        }
    }

    /// Whether it still says what the record of its run says.
    pub(super) fn is_of(&self, record: &Record, info: &Info) -> bool {
        self.is_removed == record.is_removed() && self.images == images_of(record, info)
    }

    /// Whether two nodes have run the same files with the same images.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        (self.resolved == other.resolved || (self.files.is_some() && self.files == other.files))
            && self.images.values().all(|own| other.images.values().any(|it| it.is_same(own)))
    }

    pub(super) fn has_files_of(&self, model: &Model) -> bool {
        self.files == Some(model.inputs.digest) || self.resolved == model.digest()
    }
}

/// Of two images with one name, the newer one counts: it may meet the files of both. That of a removed container counts,
/// too, because its owner may bring it back on another node.
fn images_of(record: &Record, info: &Info) -> BTreeMap<String, Image> {
    let mut all = Vec::from_iter(record.images.values().map(|it| (it.name.clone(), it.image.clone())));
    all.sort_by_key(|(_, image)| image.built);
    if info.uses_containerd_store() {
        all.iter_mut().for_each(|(_, it)| it.bytes = it.bytes.saturating_mul(COMPRESSION));
    }
    all.into_iter().collect()
}

/// The name for an image from another node. Only a registry can give it one with a digest.
pub(crate) fn fetched_name(name: &str) -> String {
    name.split_once("@sha256:")
        .map_or_else(|| name.to_owned(), |(_, digest)| format!("localhost/sfha-pinned:{digest}"))
}

/// The image that this node would start for that name.
pub(crate) async fn local_image(name: &str) -> io::Result<Option<Image>> {
    match images::inspect(name).await? {
        None if name.contains('@') => images::inspect(&fetched_name(name)).await,
        found => Ok(found),
    }
}

/// Puts fetched images in the place of those that the project names by their digest.
pub(super) async fn use_fetched(model: &mut Model) -> io::Result<()> {
    let all: Vec<_> =
        model.services().map(|(service, _)| (service.clone(), model.image_of(service))).collect();
    for (service, name) in all.iter().filter(|(_, name)| name.contains('@')) {
        if images::inspect(&fetched_name(name)).await?.is_some() {
            model.set_image(service, fetched_name(name));
        }
    }
    Ok(())
}

/// Docker needs room for the image and for its archive.
pub(crate) async fn has_room_for(image: &Image, info: &Info) -> io::Result<bool> {
    let (info, bytes) = (info.clone(), image.bytes.max(1));
    let measure = move || {
        info.image_folders().iter().try_fold(true, |fits, folder| {
            let disk = statvfs(folder.as_str())?;
            let free = disk.blocks_available().saturating_mul(disk.fragment_size());
            Ok(fits && free.saturating_sub(RESERVE_BYTES) / 2 >= bytes)
        })
    };
    tokio::task::spawn_blocking(measure).await?
}

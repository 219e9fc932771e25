//! Reads a project's [`Record`] in the snapshots of its volume, to tell what a restore would bring back.

use std::fs;
use std::path::Path;

use sfha_core::ClusterState;

use super::record::Record;
use super::record_file;
use crate::io::docker::images::Image;

/// The record that a snapshot has in the place of `record_file`. The snapshot is named as `sfha volume list` shows it.
fn record_in(snapshot: &str, record_file: &Path) -> Option<Record> {
    let is_named = |it: &fs::DirEntry| {
        it.file_name().to_str().and_then(|it| it.rsplit_once('-')).is_some_and(|it| it.0 == snapshot)
    };
    let folder =
        fs::read_dir(record_file.parent()?.with_file_name("snapshots")).ok()?.flatten().find(is_named)?;
    serde_json::from_slice(&fs::read(folder.path().join(record_file.file_name()?)).ok()?).ok()
}

/// The images that a restore of `volume` to `snapshot` would start, and that no registry has. Each comes with its name.
#[must_use]
pub fn built_images(state: &ClusterState, volume: &str, snapshot: &str) -> Vec<(String, Image)> {
    let projects = state.services.keys().map(|name| (name, state.files_of(name)));
    let files = projects
        .filter(|(_, files)| files.volume.as_deref() == Some(volume))
        .filter_map(|(name, files)| record_file(name, &files));
    let mut images = Vec::new();
    for record in files.filter_map(|it| record_in(snapshot, &it)) {
        let built = record.needed_images().filter(|it| it.image.digests.is_empty());
        images.extend(built.map(|it| (it.name.clone(), it.image.clone())));
    }
    images
}

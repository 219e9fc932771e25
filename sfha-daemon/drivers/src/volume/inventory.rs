//! The list of this node's volumes, stored on its system disk. Without the list, a disk that is not mounted would look
//! like one that has no volumes yet.

use std::path::PathBuf;

use anyhow::{Context as _, Result, ensure};
use sfha_proto::replication::DriverProblem::NoImage;

use super::image::Image;
use crate::plan::volume::memory::Settings;
use crate::system;

const FOLDER: &str = "/var/lib/sfha/volumes";

fn file(name: &str) -> PathBuf {
    format!("{FOLDER}/{name}.json").into()
}

pub fn names() -> Vec<String> {
    system::names_in(FOLDER).iter().filter_map(|it| Some(it.strip_suffix(".json")?.to_owned())).collect()
}

/// Adds a volume to the list, or updates its settings. An error is only logged: a full system disk must
/// not stop a volume.
pub fn note(name: &str, settings: &Settings) {
    if let Err(error) = system::write(&file(name), serde_json::to_vec(settings).unwrap_or_default(), 0o600) {
        eprintln!("{error:#}");
    }
}

pub fn settings(name: &str) -> Result<Settings> {
    serde_json::from_slice(&system::read_bytes(&file(name))?)
        .with_context(|| file(name).display().to_string())
}

pub fn forget(name: &str) -> Result<()> {
    system::remove(&file(name))
}

/// Fails if this node has had the volume, and its image is gone.
pub fn check(name: &str) -> Result<()> {
    ensure!(Image::of(name).file.try_exists()? || !file(name).try_exists()?, NoImage.about(name));
    Ok(())
}

/// Fails if the image file of any volume is missing. A new one would then probably be created on the wrong disk.
pub fn check_all() -> Result<()> {
    names().iter().try_for_each(|name| check(name))
}

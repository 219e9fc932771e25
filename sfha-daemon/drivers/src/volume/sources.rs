//! Remembers where the files of a new volume are, until its first import has succeeded. Only a container names an
//! anonymous Docker volume, so after `docker compose down` the project would look as if it had never had any files.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context as _, Result, ensure};
use sfha_proto::replication::DriverProblem::NoFolder;

use crate::plan::volume::folder::source_of;
use crate::system;

/// For each folder whose files are still at another path, that path.
pub type Origins = BTreeMap<String, String>;

fn file(name: &str) -> PathBuf {
    format!("/var/lib/sfha/import-{name}.json").into()
}

fn noted(name: &str) -> Result<Origins> {
    match system::read_bytes(&file(name))?.as_slice() {
        [] => Ok(Origins::new()),
        noted => serde_json::from_slice(noted).with_context(|| file(name).display().to_string()),
    }
}

/// Whether all the sources that were noted still exist.
pub fn are_present(name: &str) -> bool {
    noted(name).is_ok_and(|all| all.values().all(|it| fs::exists(it).unwrap_or(false)))
}

/// Notes the sources of the `folders`, and returns the `current` origins together with those that were noted earlier.
/// Fails if a source has gone.
pub fn recall(name: &str, folders: &[String], current: &Origins) -> Result<Origins> {
    let seen = noted(name)?;
    let mut sources = Origins::new();
    for folder in folders {
        let [origin, seen] = [current, &seen].map(|it| it.get(folder).map(String::as_str));
        if let Some(source) = source_of(folder, fs::exists(folder)?, origin, seen) {
            ensure!(fs::exists(source)?, NoFolder.about(source));
            sources.insert(folder.clone(), source.to_owned());
        }
    }
    system::write(&file(name), serde_json::to_vec(&sources)?, 0o600)?;
    sources.retain(|folder, source| folder != source);
    Ok(sources)
}

/// Called when the import has succeeded or was given up. An error is only logged: a read-only system disk must not
/// stop a volume.
pub fn forget(name: &str) {
    if let Err(error) = system::remove(&file(name)) {
        eprintln!("{error:#}");
    }
}

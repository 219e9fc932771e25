//! Reads a project's [`Record`] in the snapshots of its volume, to tell what a restore would bring back.

use std::fs;
use std::path::Path;

use sfha_core::ClusterState;

use super::record::Record;
use super::record_file;
use crate::io::docker::images::Image;

struct Snapshot {
    /// As `sfha volume list` shows it.
    name: String,
    record: Record,
}

/// The snapshots of the volume that has `record_file`, the oldest first.
fn all(record_file: &Path) -> Vec<Snapshot> {
    let read = |entry: fs::DirEntry| {
        let text = fs::read(entry.path().join(record_file.file_name()?)).unwrap_or_default();
        Some(Snapshot {
            name: entry.file_name().to_str()?.rsplit_once('-')?.0.to_owned(),
            record: serde_json::from_slice(&text).unwrap_or_default(),
        })
    };
    let entries = record_file.parent().and_then(|it| fs::read_dir(it.with_file_name("snapshots")).ok());
    let mut all = Vec::from_iter(entries.into_iter().flatten().flatten().filter_map(read));
    all.sort_by(|one, other| one.name.cmp(&other.name));
    all
}

/// The last snapshot from before `service` began to wait. A later one may be from the middle of a prune, and expires
/// within seconds.
pub fn before_wait(record_file: &Path, service: &str) -> Option<String> {
    all(record_file).into_iter().rfind(|it| !it.record.awaited.contains_key(service)).map(|it| it.name)
}

/// The images that a restore of `volume` to `snapshot` would start, and that no registry has. Each comes with its name.
#[must_use]
pub fn built_images(state: &ClusterState, volume: &str, snapshot: &str) -> Vec<(String, Image)> {
    let projects = state.services.keys().map(|name| (name, state.files_of(name)));
    let files = projects
        .filter(|(_, files)| files.volume.as_deref() == Some(volume))
        .filter_map(|(name, files)| record_file(name, &files));
    let mut images = Vec::new();
    for Snapshot { record, .. } in files.flat_map(|it| all(&it)).filter(|it| it.name == snapshot) {
        let built = record.needed_images().filter(|it| it.image.digests.is_empty());
        images.extend(built.map(|it| (it.name.clone(), it.image.clone())));
    }
    images
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_snapshot_before_a_wait_is_found_among_those_that_are_left() {
        let top = tempfile::tempdir().unwrap();
        let waits = |service| format!(r#"{{"awaited": {{"{service}": ["data"]}}}}"#);
        for (name, record) in [("1", "{}".to_owned()), ("2-stop", waits("other")), ("3", waits("web"))] {
            let snapshot = top.path().join(format!("snapshots/{name}-era"));
            fs::create_dir_all(&snapshot).unwrap();
            fs::write(snapshot.join("record.json"), record).unwrap();
        }
        let found = || before_wait(&top.path().join("live/record.json"), "web");
        for name in ["2-stop", "1"] {
            assert_eq!(found().as_deref(), Some(name));
            fs::remove_dir_all(top.path().join(format!("snapshots/{name}-era"))).unwrap();
        }
        assert_eq!(found(), None);
    }
}

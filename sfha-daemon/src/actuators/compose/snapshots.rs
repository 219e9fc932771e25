//! Reads a project's [`Record`] in the snapshots of its volume, to tell what a restore would bring back.

use std::fs;
use std::path::{Path, PathBuf};

use sfha_core::ClusterState;
use sfha_drivers::volume::measure;

use super::record::Record;
use super::record_file;
use crate::io::docker::images::Image;

struct Snapshot {
    /// As `sfha volume list` shows it.
    name: String,
    path: PathBuf,
    record: Record,
}

/// The snapshots of the volume that has `record_file`, the oldest first.
fn all(record_file: &Path) -> Vec<Snapshot> {
    let read = |entry: fs::DirEntry| {
        let text = fs::read(entry.path().join(record_file.file_name()?)).unwrap_or_default();
        Some(Snapshot {
            name: entry.file_name().to_str()?.rsplit_once('-')?.0.to_owned(),
            path: entry.path(),
            record: serde_json::from_slice(&text).unwrap_or_default(),
        })
    };
    let entries = record_file.parent().and_then(|it| fs::read_dir(it.with_file_name("snapshots")).ok());
    let mut all = Vec::from_iter(entries.into_iter().flatten().flatten().filter_map(read));
    all.sort_by(|one, other| one.name.cmp(&other.name));
    all
}

/// The last snapshot in which `folder` has all that it had when `service` began to wait. A later one may be from the
/// middle of a prune.
pub fn last_with_files(record_file: &Path, service: &str, folder: &str) -> Option<String> {
    let all = all(record_file);
    let entries = |it: &Snapshot| measure(&it.path.join(folder.trim_start_matches('/'))).1;
    let before_wait = all.iter().rfind(|it| !it.record.awaited.contains_key(service)).or(all.first())?;
    // The folder itself counts as an entry.
    let whole = entries(before_wait).max(2);
    all.into_iter().rfind(|it| entries(it) >= whole).map(|it| it.name)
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
        let started = record.images.into_iter().filter(|(service, _)| !record.stops.contains_key(service));
        images.extend(started.map(|(_, it)| (it.name, it.image)).filter(|(_, it)| it.digests.is_empty()));
    }
    images
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_snapshot_with_all_files_of_an_emptied_folder_is_found() {
        const RAN: &str = "{}";
        const WAITED: &str = r#"{"awaited": {"web": ["data"]}}"#;
        // For each snapshot, its record and the number of files in the folder.
        let cases: [(&[_], _); _] = [
            (&[(RAN, 3), (RAN, 2), (WAITED, 2), (WAITED, 2), (WAITED, 0)], Some("3")),
            (&[(RAN, 2), (WAITED, 2), (WAITED, 1), (WAITED, 0)], Some("1")),
            (&[(RAN, 2), (WAITED, 0)], Some("0")),
            (&[(WAITED, 2), (WAITED, 2), (WAITED, 1)], Some("1")),
            (&[(WAITED, 0), (WAITED, 0)], None),
        ];
        for (snapshots, expected) in cases {
            let top = tempfile::tempdir().unwrap();
            for (number, (record, files)) in snapshots.iter().enumerate() {
                let snapshot = top.path().join(format!("snapshots/{number}-era"));
                fs::create_dir_all(snapshot.join("srv/data")).unwrap();
                fs::write(snapshot.join("record.json"), record).unwrap();
                (0..*files).for_each(|it| fs::write(snapshot.join(format!("srv/data/{it}")), "").unwrap());
            }
            let found = last_with_files(&top.path().join("live/record.json"), "web", "/srv/data");
            assert_eq!(found.as_deref(), expected, "{snapshots:?}");
        }
    }
}

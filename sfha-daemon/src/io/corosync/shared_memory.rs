//! The files that a killed Corosync leaves in `/dev/shm`: 3 MiB for each client that was killed with it, and 8 MiB for
//! its black box if that was on. Nothing else removes them before the next boot.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::{fs, io};

/// Removes the shared memory of Corosync processes that have ended.
///
/// # Errors
/// The folder cannot be read, or an entry cannot be removed.
pub fn remove_leftovers() -> io::Result<()> {
    remove_in(Path::new("/dev/shm"), |pid| Path::new("/proc").join(pid).exists())
}

/// libqb names them `qb-corosync-PID-blackbox-…` and `qb-PID-CLIENT-…`.
fn remove_in(folder: &Path, runs: impl Fn(&str) -> bool) -> io::Result<()> {
    // Any user can create files there.
    let is_ours =
        |entry: &fs::DirEntry| entry.metadata().is_ok_and(|it| it.uid() == nix::unistd::geteuid().as_raw());
    for entry in fs::read_dir(folder)?.flatten().filter(is_ours) {
        let (name, path) = (entry.file_name(), entry.path());
        let has_ended = |prefix| pid_after(&name.to_string_lossy(), prefix).is_some_and(|pid| !runs(pid));
        if has_ended("qb-corosync-") {
            fs::remove_file(path)?;
        } else if has_ended("qb-") && is_of_corosync(&path) {
            fs::remove_dir_all(path)?;
        }
    }
    Ok(())
}

/// Whether a libqb connection is Corosync's, since other programs use libqb too. The files of a connection name its
/// service, as in `qb-event-cpg-data`.
fn is_of_corosync(connection: &Path) -> bool {
    let names_service = |file: fs::DirEntry| {
        matches!(
            file.file_name().to_string_lossy().split('-').nth(2),
            Some("cfg" | "cmap" | "cpg" | "quorum" | "votequorum")
        )
    };
    fs::read_dir(connection).is_ok_and(|files| files.flatten().all(names_service))
}

fn pid_after<'a>(name: &'a str, prefix: &str) -> Option<&'a str> {
    let (pid, _) = name.strip_prefix(prefix)?.split_once('-')?;
    pid.parse::<u32>().is_ok().then_some(pid)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn only_what_an_ended_corosync_has_left_is_removed() {
        let folder = tempfile::tempdir().unwrap();
        let kept = ["other", "qb-380-9-1-x", "qb-77-5-1-x", "qb-corosync-77-blackbox-data"];
        for file in [
            "other",
            "qb-380-9-1-x/qb-event-usbguard-data",
            "qb-77-5-1-x/qb-event-cpg-data",
            "qb-corosync-77-blackbox-data",
            "qb-corosync-38-blackbox-data",
            "qb-39-31-28-dY6UGA/qb-event-cpg-data",
        ] {
            let path = folder.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }
        remove_in(folder.path(), |pid| pid == "77").unwrap();
        let names = fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().file_name());
        assert_eq!(names.collect::<BTreeSet<_>>(), kept.map(Into::into).into());
    }
}

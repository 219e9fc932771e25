//! What a Corosync that was killed leaves in `/dev/shm`: 8 MiB for its black box, and 3 MiB for each client that was
//! killed with it. Nothing else removes them before the next boot.

use std::collections::BTreeSet;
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
    let entries = fs::read_dir(folder)?.flatten().filter(is_ours);
    let names: Vec<String> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    let pids = names.iter().filter_map(|name| pid_after(name, "qb-corosync-"));
    let ended: BTreeSet<&str> = pids.filter(|pid| !runs(pid)).collect();
    for name in &names {
        let pid = pid_after(name, "qb-corosync-").or_else(|| pid_after(name, "qb-"));
        if pid.is_some_and(|pid| ended.contains(pid)) {
            let path = folder.join(name);
            if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }?;
        }
    }
    Ok(())
}

fn pid_after<'a>(name: &'a str, prefix: &str) -> Option<&'a str> {
    let (pid, _) = name.strip_prefix(prefix)?.split_once('-')?;
    pid.parse::<u32>().is_ok().then_some(pid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_an_ended_corosync_has_left_is_removed() {
        let folder = tempfile::tempdir().unwrap();
        let kept = ["other", "qb-380-9-1-x", "qb-77-5-1-x", "qb-corosync-77-blackbox-data"];
        for name in kept.iter().chain(&["qb-corosync-38-blackbox-data", "qb-corosync-38-blackbox-header"]) {
            fs::write(folder.path().join(name), "").unwrap();
        }
        fs::create_dir_all(folder.path().join("qb-38-31-28-dY6UGA/inside")).unwrap();
        remove_in(folder.path(), |pid| pid == "77").unwrap();
        let names = fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().file_name());
        assert_eq!(names.collect::<BTreeSet<_>>(), kept.map(Into::into).into());
    }
}

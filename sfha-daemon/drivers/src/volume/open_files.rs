//! Finds the processes that can reach a folder without its path. Neither a mount on that path nor a rename
//! stops their writes.

use std::collections::{BTreeSet, HashSet};
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use rustix::fs::{AtFlags, CWD, FileType, StatxFlags, makedev, statx};
use sfha_proto::replication::DriverProblem;

use super::containers::KEEPER_MARK;
use super::mounts::mounts_of;
use super::{folders, tree};
use crate::plan::volume::state::Handle;
use crate::system;

const MAX_NAMED: usize = 5;

/// How often one scan lists `/proc` at most. A busy host never stops starting processes.
const MAX_LISTINGS: usize = 20;

impl Handle {
    /// Returns the handle behind a link in `/proc`, if it leads to a file or folder. Never waits for a file server.
    fn at(pid: u32, link: PathBuf) -> Option<Self> {
        let flags = AtFlags::STATX_DONT_SYNC | AtFlags::NO_AUTOMOUNT;
        let found = statx(CWD, &link, flags, StatxFlags::INO | StatxFlags::TYPE).ok()?;
        let kind = FileType::from_raw_mode(found.stx_mode.into());
        let target = (makedev(found.stx_dev_major, found.stx_dev_minor), found.stx_ino);
        (kind.is_dir() || kind.is_file()).then_some(Self { pid, link, target, is_folder: kind.is_dir() })
    }

    /// The root folder of a process.
    pub fn root_of(pid: u32) -> Option<Self> {
        Self::at(pid, format!("/proc/{pid}/root").into())
    }

    pub fn is_mount(&self) -> bool {
        self.link.starts_with(format!("/proc/{}/root", self.pid))
    }

    pub fn is_open(&self) -> bool {
        Self::at(self.pid, self.link.clone()).as_ref() == Some(self)
    }

    fn read(&self, file: &str) -> String {
        system::read(format!("/proc/{}/{file}", self.pid).as_ref()).unwrap_or_default()
    }

    pub fn program(&self) -> String {
        format!("{} (PID {})", self.read("comm").trim(), self.pid)
    }

    /// Whether the path of the process's control group contains one of `groups`.
    pub fn is_of(&self, groups: &[String]) -> bool {
        let own = self.read("cgroup");
        groups.iter().any(|it| own.contains(it))
    }
}

/// Yields the PIDs of all other processes, including those that start during the scan. A process that ends before its
/// turn may have left its handles to a child.
fn other_processes() -> impl Iterator<Item = u32> {
    let mut seen = HashSet::from([std::process::id()]);
    let unseen = move || {
        let all = system::names_in("/proc").into_iter().flat_map(|it| it.parse());
        Some(Vec::from_iter(all.filter(|pid| seen.insert(*pid)))).filter(|it| !it.is_empty())
    };
    std::iter::from_fn(unseen).take(MAX_LISTINGS).flatten()
}

/// The handles of all other processes. Of their mounts, only those from the disk of `root` are looked at.
fn all_handles(root: &Path) -> Vec<Handle> {
    let (mut all, mut namespaces, disk) = (Vec::new(), HashSet::new(), folders::disk_of(root));
    for pid in other_processes() {
        let process = PathBuf::from(format!("/proc/{pid}"));
        let mut add = |link: PathBuf, is_writable: bool| {
            all.extend(Handle::at(pid, link).filter(|it| it.is_folder || is_writable))
        };
        add(process.join("cwd"), false);
        // The mode of a link in `/proc` tells how its file was opened.
        let is_writable = |link: &fs::DirEntry| link.metadata().is_ok_and(|it| it.mode() & 0o200 != 0);
        let links = |name| fs::read_dir(process.join(name)).into_iter().flatten().flatten();
        links("fd").for_each(|it| add(it.path(), is_writable(&it)));
        links("map_files").filter(is_writable).for_each(|it| add(it.path(), true));
        if fs::read_link(process.join("ns/mnt")).is_ok_and(|it| namespaces.insert(it)) {
            for mount in mounts_of(&process).into_iter().filter(|it| it.device == disk) {
                add(
                    folders::inside(&process.join("root"), &mount.point.to_string_lossy()),
                    mount.is_writable,
                );
            }
        }
    }
    all
}

/// Finds the files of a subvolume that are open for writing. btrfs accepts writes to them even once the subvolume is
/// read-only or deleted.
pub fn writers_in(subvolume: &Path) -> Result<Vec<Handle>> {
    let device = fs::metadata(subvolume)?.dev();
    // A file that is only mounted is not open yet, so it does not count.
    Ok(all_handles(subvolume)
        .into_iter()
        .filter(|it| !it.is_folder && it.target.0 == device && !it.is_mount())
        .collect())
}

/// The handles of all other processes on a folder and on what is in it.
pub fn find(root: &Path) -> Vec<Handle> {
    let mut all = all_handles(root);
    let mut elsewhere: HashSet<(u64, u64)> = all.iter().map(|it| it.target).collect();
    for found in tree::with_inodes(root, all.iter().map(|it| it.target.1).collect()) {
        elsewhere.remove(&(found.dev(), found.ino()));
    }
    // Ignore `sfha` itself: the command that waits for an import may have been typed in this folder.
    let is_command = |it: &Handle| it.is_folder && it.read("comm").trim() == "sfha";
    let is_keeper =
        |it: &Handle| it.read("comm").trim() == "sleep" && it.read("environ").contains(KEEPER_MARK);
    all.retain(|it| !elsewhere.contains(&it.target) && !is_command(it) && !is_keeper(it));
    all
}

/// Waits until the files among `handles` are closed. Fails if one is still open after `limit`.
pub fn wait_closed(handles: &[Handle], limit: Duration) -> Result<()> {
    wait_for(&Vec::from_iter(handles.iter().filter(|it| !it.is_folder).cloned()), limit)
}

/// Waits until `find` returns no handle. Fails if it still returns one after `limit`.
pub fn wait_for_writers(find: impl Fn() -> Result<Vec<Handle>>, limit: Duration) -> Result<()> {
    let end = Instant::now() + limit;
    // Search again after each wait: a program that closes a handle may have gone to a subfolder, or have left
    // a child behind.
    while let writers @ [_, ..] = find()?.as_slice() {
        ensure!(Instant::now() < end, in_use(writers.iter()));
        wait_for(writers, end.saturating_duration_since(Instant::now()))?;
    }
    Ok(())
}

fn wait_for(handles: &[Handle], limit: Duration) -> Result<()> {
    let open = || handles.iter().filter(|it| it.is_open());
    ensure!(system::soon(limit, || Ok(open().next().is_none()))?, in_use(open()));
    Ok(())
}

fn in_use<'a>(handles: impl Iterator<Item = &'a Handle>) -> DriverProblem {
    let names = BTreeSet::from_iter(handles.map(Handle::program)).into_iter().take(MAX_NAMED);
    DriverProblem::FolderInUse.about(&Vec::from_iter(names).join(", "))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_process_that_starts_during_the_scan_is_looked_at() {
        let mut processes = super::other_processes();
        processes.next();
        let mut child = std::process::Command::new("true").spawn().unwrap();
        assert!(processes.any(|pid| pid == child.id()));
        child.wait().unwrap();
    }
}

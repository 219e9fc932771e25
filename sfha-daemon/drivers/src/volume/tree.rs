//! Measures and locks a folder that other programs may be changing.

use std::collections::HashSet;
use std::fs::Metadata;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use nix::sys::statfs::{BTRFS_SUPER_MAGIC, EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, statfs};
use rustix::fs::{IFlags, SeekFrom, ioctl_getflags, ioctl_setflags, seek};
use walkdir::os::unix::DirEntryExt as _;
use walkdir::{DirEntry, WalkDir};

use super::direct::Direct;

pub const BLOCK_BYTES: u64 = 4096;

/// A walk that keeps few folders open. By default it would need a file descriptor for each level, so that one very
/// deep tree could take all those of the daemon.
pub fn walker(root: &Path) -> WalkDir {
    WalkDir::new(root).max_open(10)
}

/// Yields all entries of a tree, each folder before its contents. Entries that vanish during the walk are left out.
pub fn walk(root: &Path) -> impl Iterator<Item = Result<(PathBuf, Metadata)>> {
    walk_where(root, |_| true)
}

/// Yields at least the entries that have one of these inode numbers. Most other entries are not looked at.
pub fn with_inodes(root: &Path, inodes: HashSet<u64>) -> impl Iterator<Item = Metadata> {
    // On other file systems, and for a subvolume, a folder may list an entry under another inode number
    // than its real one.
    let exact = [EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC];
    let lists_inodes = statfs(root).is_ok_and(|it| exact.contains(&it.filesystem_type()));
    let may_match =
        move |it: &DirEntry| !lists_inodes || it.file_type().is_dir() || inodes.contains(&it.ino());
    walk_where(root, may_match).flatten().map(|(_, found)| found)
}

fn walk_where(
    root: &Path,
    is_wanted: impl FnMut(&DirEntry) -> bool,
) -> impl Iterator<Item = Result<(PathBuf, Metadata)>> {
    let is_gone = |error: &anyhow::Error| {
        error.downcast_ref().is_some_and(|it: &io::Error| it.kind() == ErrorKind::NotFound)
    };
    let all = walker(root).follow_root_links(false).into_iter().filter_entry(is_wanted);
    all.map(|entry| {
        let path = entry.map_err(io::Error::from)?.into_path();
        let found = path.symlink_metadata().with_context(|| path.display().to_string())?;
        Ok((path, found))
    })
    .filter(move |it| !it.as_ref().is_err_and(is_gone))
}

/// Returns the bytes that a copy of the tree would take, and the number of its entries.
pub fn measure(root: &Path) -> (u64, u64) {
    let mut linked = HashSet::new();
    let once =
        walk(root).flatten().filter(|(_, it)| it.is_dir() || it.nlink() == 1 || linked.insert(it.ino()));
    once.fold((0, 0), |(bytes, count), (path, found)| (bytes + size(&path, &found), count + 1))
}

/// Estimates the bytes of the copy of one entry. A file with few blocks may have holes, or be on a disk
/// that compresses.
fn size(path: &Path, found: &Metadata) -> u64 {
    let stored = (found.blocks() * 512).max(if found.is_dir() { BLOCK_BYTES } else { 0 });
    let first_hole = || seek(Direct::open(path).ok()?.file, SeekFrom::Hole(0)).ok();
    if found.is_file() && stored < found.len() { stored.max(first_hole().unwrap_or(0)) } else { stored }
}

/// Whether a tree has more than `limit` bytes. This stops at the limit, so a whole disk of films takes no time.
#[must_use]
pub fn is_larger(root: &Path, limit: u64) -> bool {
    let add = |sum: u64, (path, found): (PathBuf, Metadata)| {
        Some(sum + size(&path, &found)).filter(|it| *it <= limit)
    };
    walk(root).flatten().try_fold(0, add).is_none()
}

pub fn bytes(root: &Path) -> u64 {
    measure(root).0
}

/// Locks or unlocks an entry, as `chattr +i` and `chattr -i` do. Not even root can change a locked file, or the entries
/// of a locked folder.
pub fn set_locked(entry: &Direct, is_locked: bool) -> Result<()> {
    let mut flags = ioctl_getflags(&entry.file)?;
    if flags.contains(IFlags::IMMUTABLE) != is_locked {
        flags.toggle(IFlags::IMMUTABLE);
        ioctl_setflags(&entry.file, flags)?;
    }
    Ok(())
}

pub fn is_locked(entry: &Direct) -> bool {
    ioctl_getflags(&entry.file).is_ok_and(|it| it.contains(IFlags::IMMUTABLE))
}

/// Locks or unlocks an entry if its file system can. A file with several names is left alone, because one of them may
/// be outside the folder.
pub fn try_lock(path: &Path, found: &Metadata, is_locked: bool) {
    if found.is_dir() || (found.is_file() && found.nlink() == 1) {
        let _ = Direct::open(path).and_then(|it| set_locked(&it, is_locked));
    }
}

/// Whether [`set_all_locked`] would leave no file writable.
pub fn is_lockable(root: &Path) -> bool {
    Direct::open(root).is_ok_and(|it| ioctl_getflags(&it.file).is_ok())
        && walk(root).flatten().all(|(_, it)| !it.is_file() || it.nlink() == 1)
}

pub fn set_all_locked(root: &Path, is_locked: bool) {
    walk(root).flatten().for_each(|(path, found)| try_lock(&path, &found, is_locked));
}

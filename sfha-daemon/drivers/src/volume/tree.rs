//! Measures, copies and locks a folder that other programs may be changing.

use std::collections::HashSet;
use std::fs::{self, Metadata};
use std::hash::{BuildHasher as _, RandomState};
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use rustix::fs::{AtFlags, IFlags, StatxFlags, ioctl_getflags, ioctl_setflags, statx};
use walkdir::WalkDir;

use super::direct::Direct;
use crate::plan::Reason;
use crate::{discard, system};

const BLOCK_BYTES: u64 = 4096;

/// Two changes within this time may give a file the same ctime. Some file systems only count seconds.
const TICK: Duration = Duration::from_millis(20);

/// What `cp` says about a file that comes or goes while it works.
const CHANGED: [&str; 2] = ["No such file or directory", "replaced while being copied"];

const TAR_OPTIONS: [&str; 5] = ["--file=-", "--numeric-owner", "--acls", "--xattrs", "--xattrs-include=*"];

/// Each folder comes before its entries. What vanishes meanwhile is left out.
pub fn walk(root: &Path) -> impl Iterator<Item = walkdir::Result<(PathBuf, Metadata)>> {
    let is_gone =
        |error: &walkdir::Error| error.io_error().is_some_and(|it| it.kind() == ErrorKind::NotFound);
    let all = WalkDir::new(root).follow_root_links(false).into_iter();
    all.map(|entry| entry.and_then(|it| it.metadata().map(|found| (it.into_path(), found))))
        .filter(move |it| !it.as_ref().is_err_and(is_gone))
}

/// What a copy of it takes.
pub fn bytes(root: &Path) -> u64 {
    let mut linked = HashSet::new();
    let once =
        walk(root).flatten().filter(|(_, it)| it.is_dir() || it.nlink() == 1 || linked.insert(it.ino()));
    once.map(|(_, it)| (it.blocks() * 512).max(if it.is_dir() { BLOCK_BYTES } else { 0 })).sum()
}

pub fn cp(from: &Path, to: &Path) -> Command {
    let mut command = Command::new("cp");
    command
        .args(["--archive", "--reflink=auto", "--no-target-directory"])
        .args([from, to])
        .env("LC_ALL", "C");
    command
}

/// As `chattr +i` and `chattr -i`: not even root can change a locked file, or the entries of a locked folder.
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

/// A file with several names is left alone: one of them may be outside the folder. Some file systems cannot lock.
fn try_lock(path: &Path, found: &Metadata, is_locked: bool) {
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

/// A copy that lacks what was written while it was made.
pub struct Draft {
    path: PathBuf,
    /// Of each entry of the source, from before the copy.
    stamps: HashSet<u64>,
    hasher: RandomState,
}

impl Draft {
    pub fn copy(from: &Path, to: &Path) -> Result<Self> {
        let mut draft = Self { path: to.to_owned(), stamps: HashSet::new(), hasher: RandomState::new() };
        let (source, mut counts_seconds) = (Direct::entry(from)?, true);
        for entry in walk(&source) {
            let (path, found) = entry?;
            draft.stamps.insert(draft.stamp(path.strip_prefix(&*source)?, &found));
            counts_seconds &= found.ctime_nsec() == 0;
        }
        // A write to a mapped page only changes the ctime if the page was clean.
        system::sync_disk(&Direct::open(from)?)?;
        std::thread::sleep(TICK + Duration::from_secs(counts_seconds.into()));
        fs::create_dir_all(to.parent().unwrap_or(to))?;
        let ended = cp(&source, to).output()?;
        let said = String::from_utf8_lossy(&ended.stderr);
        let fault = said.lines().find(|line| !CHANGED.iter().any(|it| line.ends_with(it)));
        let has_only_changed = ended.status.code() == Some(1) && !said.is_empty() && fault.is_none();
        ensure!(
            ended.status.success() || has_only_changed,
            "{}: {}",
            from.display(),
            fault.unwrap_or("cp has failed")
        );
        Ok(draft)
    }

    fn stamp(&self, name: &Path, found: &Metadata) -> u64 {
        self.hasher.hash_one((
            name,
            found.ino(),
            found.len(),
            found.modified().ok(),
            found.ctime(),
            found.ctime_nsec(),
        ))
    }

    /// Locks each entry of the source, which is at `from` by now. Returns this draft with the stamps that the locks have changed.
    pub fn lock_source(&self, from: &Path) -> Result<Self> {
        let mut stamps = HashSet::new();
        for entry in walk(from) {
            let (path, before) = entry?;
            let name = path.strip_prefix(from)?;
            try_lock(&path, &before, true);
            let after = path.symlink_metadata()?;
            if self.stamps.contains(&self.stamp(name, &before)) && after.modified()? == before.modified()? {
                stamps.insert(self.stamp(name, &after));
            }
        }
        Ok(Self { path: self.path.clone(), stamps, hasher: self.hasher.clone() })
    }

    /// Copies the difference from the source, which is at `from` by now, and which no program can write to.
    pub fn finish(&self, from: &Path) -> Result<()> {
        let source = Direct::open(from)?;
        if !source.is_dir() {
            // FUSE may have cached the size from before the last writes, which went through another name of this file.
            statx(&source.file, "", AtFlags::EMPTY_PATH | AtFlags::STATX_FORCE_SYNC, StatxFlags::SIZE)?;
            return system::output(cp(&Direct::entry(from)?, &self.path).arg("--remove-destination"), "")
                .map(drop);
        }
        let mut changed = tempfile::NamedTempFile::new()?;
        for entry in walk(from) {
            let (path, found) = entry?;
            let name = path.strip_prefix(from)?;
            let is_same = self.stamps.contains(&self.stamp(name, &found));
            let copy = self.path.join(name);
            if !is_same || copy.symlink_metadata().is_err() {
                if found.is_dir() && copy.is_dir() {
                    remove_vanished(&path, &copy)?;
                }
                changed.write_all(&[b"./", name.as_os_str().as_encoded_bytes(), b"\0"].concat())?;
            }
        }
        copy_listed(&source, &self.path, changed.path())
    }
}

/// Removes the entries of a copied folder that its source no longer has, or has as another type.
fn remove_vanished(source: &Path, copy: &Path) -> Result<()> {
    for entry in fs::read_dir(copy)? {
        let entry = entry?;
        if source.join(entry.file_name()).symlink_metadata().map(|it| it.file_type()).ok()
            != Some(entry.file_type()?)
        {
            discard::files(&entry.path(), Reason::Scratch)?;
        }
    }
    Ok(())
}

/// Unlike `cp`, `tar` can copy the attributes of a folder without its entries.
fn copy_listed(from: &Path, to: &Path, list: &Path) -> Result<()> {
    let tar = |folder: &Path| {
        let mut command = Command::new("tar");
        command.args(TAR_OPTIONS).arg("--directory").arg(folder).env("LC_ALL", "C");
        command
    };
    let create = ["--create", "--format=posix", "--sparse", "--no-recursion", "--null", "--files-from"];
    let mut reader = tar(from).args(create).arg(list).stdout(Stdio::piped()).spawn().context("tar")?;
    let written =
        tar(to).args(["--extract", "--warning=none"]).stdin(reader.stdout.take().context("tar")?).output()?;
    let (read, said) = (reader.wait()?, String::from_utf8_lossy(&written.stderr));
    ensure!(
        read.success() && written.status.success(),
        "{}",
        said.lines().next().unwrap_or("tar has failed")
    );
    Ok(())
}

//! Copies a folder that programs are changing. Later passes copy only what has changed since.
//!
//! `cp` cannot update a copy, `rsync` misses a change that keeps size and mtime, and both can be led out of the folder
//! by a link that takes the place of a subfolder. This code reaches each entry through its open parent. Only root can
//! enter the copy.

mod entry;
#[cfg(test)]
mod tests;

use std::collections::{HashMap, HashSet};
use std::fs::{self, DirEntry, File, Metadata};
use std::hash::{BuildHasher as _, RandomState};
use std::io;
use std::io::ErrorKind::{NotFound, StaleNetworkFileHandle};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use nix::sys::statfs::{self, BTRFS_SUPER_MAGIC, EXT4_SUPER_MAGIC, OVERLAYFS_SUPER_MAGIC, XFS_SUPER_MAGIC};
use sfha_proto::operation::Transfer;
use sfha_proto::replication::DriverProblem::Killed;

use super::direct::Direct;
use super::tree;
use crate::system;

/// Two changes within this time may give a file the same ctime. Some file systems only count seconds.
const TICK: Duration = Duration::from_millis(20);

/// Lets another thread watch the progress of the copying, and cancel it.
#[derive(Default)]
pub struct Meter {
    /// The number of bytes to copy, and when the copying began.
    total: OnceLock<(u64, Instant)>,
    pub is_cancelled: AtomicBool,
    copied_bytes: AtomicU64,
}

impl Meter {
    /// Measures what is to be copied, unless an earlier pass has.
    pub fn begin(&self, measure: impl FnOnce() -> u64) {
        self.total.get_or_init(|| (measure(), Instant::now()));
    }

    pub fn transfer(&self) -> Transfer {
        self.total.get().map_or_else(Transfer::default, |(total_bytes, begun)| Transfer {
            bytes: self.copied_bytes.load(Relaxed).min(*total_bytes),
            total_bytes: *total_bytes,
            elapsed_ms: begun.elapsed().as_millis() as u64,
        })
    }

    fn advance(&self, bytes: u64) -> Result<()> {
        self.copied_bytes.fetch_add(bytes.next_multiple_of(tree::BLOCK_BYTES), Relaxed);
        ensure!(!self.is_cancelled.load(Relaxed), Killed);
        Ok(())
    }
}

/// Whether each write changes the ctime of its file. On tmpfs, a write to a mapped page does not.
pub fn has_reliable_times(path: &Path) -> bool {
    let reliable = [EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC, OVERLAYFS_SUPER_MAGIC];
    statfs::statfs(path).is_ok_and(|it| reliable.contains(&it.filesystem_type()))
}

/// Tells whether a program has changed a folder since a given moment. It does not see writes to files that were
/// already mapped at that moment.
pub struct Fingerprint<'a> {
    pub folder: &'a Path,
    hasher: RandomState,
    sum: u64,
}

impl<'a> Fingerprint<'a> {
    pub fn take(folder: &'a Path) -> Result<Self> {
        let hasher = RandomState::new();
        let sum = sum_of_stamps(&hasher, folder)?;
        await_next_tick(folder.metadata()?.ctime_nsec() == 0);
        Ok(Self { folder, hasher, sum })
    }

    pub fn is_current(&self) -> Result<bool> {
        Ok(sum_of_stamps(&self.hasher, self.folder)? == self.sum)
    }
}

fn sum_of_stamps(hasher: &RandomState, folder: &Path) -> Result<u64> {
    tree::walk(folder).try_fold(0_u64, |sum, entry| {
        let (path, found) = entry?;
        Ok(sum.wrapping_add(stamp(hasher, &path, &found)))
    })
}

/// A number that changes with each change of an entry.
fn stamp(hasher: &RandomState, name: &Path, found: &Metadata) -> u64 {
    let times = (found.mtime(), found.mtime_nsec(), found.ctime(), found.ctime_nsec());
    hasher.hash_one((name.as_os_str(), found.ino(), found.len(), times))
}

/// Waits until a change gives a file another ctime than any earlier change did.
fn await_next_tick(counts_seconds: bool) {
    std::thread::sleep(TICK + Duration::from_secs(counts_seconds.into()));
}

/// What is known about the copy of one folder. Entries that are not known to be equal are compared with their source.
#[derive(Default)]
pub struct Mirror {
    /// An entry of the source that still has one of these stamps is equal to its copy.
    stamps: HashSet<u64>,
    hasher: RandomState,
    is_complete: bool,
}

impl Mirror {
    /// Whether at least one pass has run to its end.
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// Updates the copy while programs write to the source. The copy may lack any of their recent writes afterwards.
    pub fn catch_up(&mut self, from: &Path, to: &Path, meter: &Meter) -> Result<()> {
        let (mut settled, mut counts_seconds) = (HashSet::new(), true);
        for (path, found) in tree::walk(from).flatten() {
            meter.advance(0)?;
            settled.insert(self.stamp(path.strip_prefix(from)?, &found));
            counts_seconds &= found.ctime_nsec() == 0;
        }
        // A write to a mapped page only changes the ctime if the page was clean.
        system::sync_disk(&Direct::open(from)?)?;
        await_next_tick(counts_seconds);
        self.pass(from, to, Some(settled), meter).inspect(|()| self.is_complete = true)
    }

    /// Makes the copy equal to a source that no program can write to. The source may have been renamed.
    pub fn finish(&mut self, from: &Path, to: &Path, meter: &Meter) -> Result<()> {
        self.pass(from, to, None, meter)
    }

    /// Locks each entry of the source. Locking changes the stamp of an entry, so the known stamps are updated to match.
    pub fn lock_source(&mut self, from: &Path) -> Result<()> {
        let known = std::mem::take(&mut self.stamps);
        for entry in tree::walk(from) {
            let (path, before) = entry?;
            let name = path.strip_prefix(from)?;
            tree::try_lock(&path, &before, true);
            let after = path.symlink_metadata()?;
            if known.contains(&self.stamp(name, &before)) && after.modified()? == before.modified()? {
                self.stamps.insert(self.stamp(name, &after));
            }
        }
        Ok(())
    }

    fn stamp(&self, name: &Path, found: &Metadata) -> u64 {
        stamp(&self.hasher, name, found)
    }

    fn pass(&mut self, from: &Path, to: &Path, settled: Option<HashSet<u64>>, meter: &Meter) -> Result<()> {
        if !has_reliable_times(from) {
            self.stamps.clear();
        }
        let known = std::mem::take(&mut self.stamps);
        let source = Direct::entry(from)?;
        let found = source.symlink_metadata().with_context(|| from.display().to_string())?;
        fs::create_dir_all(to.parent().unwrap_or(to))?;
        let mut pass = Pass { mirror: self, from, known, settled, links: HashMap::new(), meter };
        let has_copy = to.symlink_metadata().is_ok();
        pass.visit(
            &Place { source: source.to_path_buf(), name: PathBuf::new(), copy: to.into(), has_copy },
            &found,
        )
        .map(drop)
    }
}

/// The paths of one entry.
struct Place {
    /// The path of the source, through its open parent.
    source: PathBuf,
    /// The path relative to the folder that is being copied.
    name: PathBuf,
    copy: PathBuf,
    /// Whether the copy exists. An operator who needs room may have deleted it.
    has_copy: bool,
}

struct Pass<'a> {
    mirror: &'a mut Mirror,
    from: &'a Path,
    /// The stamps from the previous pass.
    known: HashSet<u64>,
    /// The stamps that any later write is certain to change; `None` in the last pass, when no program writes.
    settled: Option<HashSet<u64>>,
    /// By device and inode, the first copy of each file that has several names.
    links: HashMap<(u64, u64), PathBuf>,
    meter: &'a Meter,
}

impl Pass<'_> {
    /// Updates the copy of one entry. Returns whether that touched the copy, which may have changed the
    /// mtime of its parent.
    fn visit(&mut self, place: &Place, found: &Metadata) -> Result<bool> {
        self.meter.advance(0)?;
        let (from, stamp) = (self.from, self.mirror.stamp(&place.name, found));
        let named = || PathBuf::from_iter(from.iter().chain(&place.name)).display().to_string();
        let inode = (!found.is_dir() && found.nlink() > 1).then(|| (found.dev(), found.ino()));
        if let Some(first) = inode.and_then(|it| self.links.get(&it)) {
            return entry::link(first, &place.copy).with_context(named);
        }
        let is_known = self.known.contains(&stamp) && place.has_copy;
        if found.is_dir() || !is_known {
            let Some(source) = self.unless_gone(entry::open(&place.source, found)).with_context(named)?
            else {
                return Ok(false);
            };
            if !is_known {
                entry::copy(&source, found, &place.copy, self.meter).with_context(named)?;
            }
            let has_new_entries = found.is_dir() && self.visit_entries(&source, place, is_known)?;
            if has_new_entries || !is_known {
                entry::copy_attributes(&source, found, &place.copy).with_context(named)?;
            }
        }
        self.links.extend(inode.map(|it| (it, place.copy.clone())));
        if self.settled.as_ref().is_some_and(|it| it.contains(&stamp)) {
            self.mirror.stamps.insert(stamp);
        }
        Ok(!is_known)
    }

    fn visit_entries(&mut self, folder: &File, place: &Place, is_known: bool) -> Result<bool> {
        let listed = fs::read_dir(entry::path_of(folder)).and_then(Iterator::collect);
        let mut entries: Vec<DirEntry> = self.unless_gone(listed)?.unwrap_or_default();
        // Sorting by inode lets the disk read the entries in order.
        entries.sort_by_key(std::os::unix::fs::DirEntryExt::ino);
        let copied: HashSet<_> =
            fs::read_dir(&place.copy)?.map(|it| it.map(|it| it.file_name())).collect::<Result<_, _>>()?;
        if !is_known {
            let names = entries.iter().map(DirEntry::file_name).collect();
            copied.difference(&names).try_for_each(|gone| entry::remove(&place.copy.join(gone)))?;
        }
        let mut has_touched = false;
        for entry in entries {
            let name = entry.file_name();
            let place = Place {
                source: entry.path(),
                name: place.name.join(&name),
                copy: place.copy.join(&name),
                has_copy: copied.contains(&name),
            };
            if let Some(found) = self.unless_gone(entry.metadata())? {
                has_touched |= self.visit(&place, &found)?;
            }
        }
        Ok(has_touched)
    }

    /// Returns `None` for an entry that has vanished or was replaced while programs write. That changes the stamp of
    /// its parent, so the next pass notices.
    fn unless_gone<T>(&self, outcome: io::Result<T>) -> io::Result<Option<T>> {
        match outcome {
            Err(error)
                if self.settled.is_some() && matches!(error.kind(), NotFound | StaleNetworkFileHandle) =>
            {
                Ok(None)
            }
            outcome => outcome.map(Some),
        }
    }
}
